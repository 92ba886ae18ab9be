//! Information that was collected before the log changed must not be trusted.

use std::time::Duration;

use crate::engine::cache::CachedEdits;
use crate::engine::fixture::{Given, decided, file, records};
use crate::engine::{Answer, Decision, Facts, TailPeriod, journaled_edits};
use crate::types::TxId;

#[test]
fn edits_that_were_read_before_a_new_epoch_are_not_served() {
    let before = Given::written_by(1).open(1, 4).cached(4, 4).committed(4).state();
    let pace = TailPeriod(Duration::ZERO);
    let mut facts = Facts::default();
    let Decision::Ask(query) = journaled_edits(&before, &facts, TxId(1), 3, pace, None) else {
        panic!("the edits are not read from the disk");
    };
    facts.learn(query, Ok(Answer::Edits(CachedEdits { count: 3, edit_log: records(1..=3, 1) })));
    let rewritten = Given::written_by(2).open(1, 4).cached(4, 4).committed(4).state();
    decided(&rewritten, journaled_edits(&rewritten, &facts, TxId(1), 3, pace, None))
        .fails("JournaledEditsCache$CacheMissException", "Cache started at");
}

#[test]
fn a_segment_is_resumed_only_if_the_log_still_ends_at_the_same_edit() {
    let memory = Given::written_by(2).open(5, 9).state().memory().unwrap();
    let loaded = || Given::written_by(2).files([file(5, None)]).highest(9);
    assert!(loaded().state().check_resumable(&memory).is_ok());
    assert!(loaded().highest(8).state().check_resumable(&memory).is_err());
    assert!(loaded().files([file(5, 9)]).state().check_resumable(&memory).is_err());
}
