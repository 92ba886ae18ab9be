//! Injects a power cut or a disk failure at every operation of every effect, and checks that all
//! acknowledged data survives (JN-148).

mod clean_shutdown;
mod model;
mod run;
mod script;

use run::{Journal, operations_of};
use script::{
    Step, continuation, format_again, installed_again, rejoined, replaced, rolled_back, synced,
    upgraded, writing,
};

/// The number of ways to lose unsynced data that are tried for every operation.
const SEEDS: u64 = 3;

fn crash_everywhere(script: &[Step], sync_on_write: bool) {
    crash_everywhere_of(|seed| Journal::new(seed, sync_on_write), script);
}

fn crash_everywhere_of(new: impl Fn(u64) -> Journal, script: &[Step]) {
    let operations = operations_of(new(0), script);
    for seed in 0..SEEDS {
        for at in 1..=operations {
            let mut journal = new(seed);
            journal.disk.crash_at(at);
            journal.run(script);
            journal.restart(&format!("seed {seed}, power cut at operation {at} of {operations}"));
            journal.run(&continuation());
            assert!(!journal.failed(), "the journal serves again, seed {seed}, operation {at}");
            journal.restart(&format!("seed {seed}, second cut, first at {at}"));
        }
    }
}

fn fail_everywhere(script: &[Step], sync_on_write: bool) {
    let operations = operations_of(Journal::new(0, sync_on_write), script);
    for seed in 0..SEEDS {
        for at in 1..=operations {
            let context = format!("seed {seed}, operation {at} of {operations} failed");
            let mut journal = Journal::new(seed, sync_on_write);
            journal.disk.fail_at(at);
            journal.run(script);
            if seed % 2 == 0 {
                journal.continue_if_usable(&continuation());
            }
            journal.restart(&context);
            journal.run(&continuation());
            assert!(!journal.failed(), "the journal serves again, {context}");
            journal.restart(&format!("then power cut, {context}"));
        }
    }
}

#[test]
fn jn_148_writing_survives_a_power_cut_at_every_operation() {
    crash_everywhere(&writing(), false);
}

#[test]
fn jn_148_writing_with_o_dsync_survives_a_power_cut_at_every_operation() {
    crash_everywhere(&writing(), true);
}

/// ZFS before 2.2 and GlusterFS are such file systems.
#[test]
fn a_file_system_without_rename_noreplace_loses_nothing() {
    let new = |seed| {
        let journal = Journal::new(seed, false);
        journal.disk.refuse_no_replace();
        journal
    };
    crash_everywhere_of(new, &writing());
    crash_everywhere_of(new, &synced());
    let mut journal = new(0);
    journal.run(&synced());
    journal.run(&installed_again());
    assert!(journal.failed(), "a finished segment was replaced");
}

#[test]
fn jn_075_writing_survives_the_failure_of_any_one_operation() {
    fail_everywhere(&writing(), false);
    fail_everywhere(&writing(), true);
}

#[test]
fn jn_055_formatting_again_leaves_the_old_the_new_or_no_journal() {
    crash_everywhere(&format_again(), false);
    fail_everywhere(&format_again(), false);
}

#[test]
fn jn_106_jn_117_an_upgrade_survives_a_power_cut_at_every_operation() {
    crash_everywhere(&upgraded(), false);
    fail_everywhere(&upgraded(), false);
}

#[test]
fn jn_106_jn_117_a_rollback_survives_a_power_cut_at_every_operation() {
    crash_everywhere(&rolled_back(), false);
    fail_everywhere(&rolled_back(), false);
}

#[test]
fn jn_139_installing_a_peers_segment_survives_a_power_cut_at_every_operation() {
    crash_everywhere(&synced(), false);
    fail_everywhere(&synced(), false);
}

#[test]
fn a_damaged_segment_is_the_old_file_or_the_whole_copy_after_a_power_cut_at_every_operation() {
    crash_everywhere(&replaced(), false);
    fail_everywhere(&replaced(), false);
}

#[test]
fn a_rejoining_node_is_formatted_with_its_epoch_promise_or_not_at_all() {
    crash_everywhere(&rejoined(), false);
    fail_everywhere(&rejoined(), false);
}
