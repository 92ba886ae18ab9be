//! Searches the timelines of the archive for the accident, and prints each operation that it finds.

use std::ops::{ControlFlow, RangeInclusive};

use anyhow::Result;
use hadoop_common::tools::report;
use itertools::Itertools;

use super::planner::{Choice, Edits, Pattern, Removal, Search};
use super::report::print_removal;
use crate::archive::{Edit, EditReader, Found, Restorer};
use crate::tools::restore::console::say;
use crate::types::TxId;

/// The operations that a recovery undoes.
pub(super) struct Accident<'a> {
    pub(super) pattern: Pattern,
    /// The operations in transaction order.
    pub(super) operations: Vec<Removal>,
    pub(super) edits: EditReader<'a>,
    /// Whether every archived edit since the accident is readable, and is in the same timeline.
    pub(super) has_all_edits: bool,
}

impl Edits for EditReader<'_> {
    async fn forward(&self, first: TxId, visit: impl FnMut(Edit)) -> Result<()> {
        EditReader::forward(*self, first, visit).await
    }

    async fn backward(&self, visit: impl FnMut(Found) -> ControlFlow<()>) -> Result<()> {
        EditReader::backward(*self, visit).await.map(drop)
    }
}

/// Returns the candidates from the newest timeline that has any, and whether edits were unreadable.
pub(super) async fn search<'a>(
    restorer: &'a Restorer,
    pattern: &Pattern,
    only: &[RangeInclusive<TxId>],
    is_exhaustive: bool,
) -> Result<(Option<(EditReader<'a>, Choice)>, bool)> {
    let mut chosen = None;
    let mut has_gaps = false;
    let mut has_stopped = false;
    for edits in restorer.edit_readers() {
        if chosen.is_some() && !is_exhaustive {
            has_stopped = true;
            break;
        }
        let mut search = Search::new(pattern, only);
        let mut printed = 0;
        let mut print = |search: &Search<'_>| {
            let new = &search.found()[printed..];
            new.iter()
                .dedup_by(|one, next| one.txid == next.txid)
                .for_each(|one| print_removal(edits.timeline(), one));
            printed += new.len();
        };
        let visit = |found| match found {
            Found::Edit(edit) if search.observe(&edit).is_break() && !is_exhaustive => {
                ControlFlow::Break(())
            }
            Found::Edit(_) => {
                print(&search);
                ControlFlow::Continue(())
            }
            Found::Gap(damage) => {
                has_gaps = true;
                if let Some(damage) = damage {
                    report("journalnode", format_args!("skipped a damaged segment: {damage:#}"));
                }
                ControlFlow::Continue(())
            }
        };
        has_stopped = edits.backward(visit).await?.is_break();
        if !has_stopped {
            search.finish();
            print(&search);
        }
        let choice = search.choose();
        if chosen.is_none() && !choice.candidates.is_empty() {
            chosen = Some((edits, choice));
        }
    }
    if has_stopped {
        say("The search stopped here. Use --all to show older operations as well.");
    }
    if has_gaps {
        say("Some edits are missing or damaged, so this search is incomplete.");
    }
    Ok((chosen, has_gaps))
}
