//! Decides which loss `--apply` recovers if the operator has selected none. Released scripts depend
//! on these rules.

use std::ops::RangeInclusive;

use itertools::Itertools;

use super::losses::Loss;
use super::pattern::Pattern;
use super::removal::RemovalKind::{Deleted, MovedAway, Renamed};
use super::window::LOOKBACK_MS;
use crate::backup::archive::{is_within, lineage, split_path};
use crate::types::TxId;

/// A loss that is this much older than the next loss does not compete with that loss.
const ACCIDENT_GAP_MS: u64 = 300_000;

/// One slow command may pause this long between two removals.
const COMMAND_GAP_MS: u64 = 30_000;

pub(crate) struct DefaultChoice {
    pub(crate) txids: Vec<RangeInclusive<TxId>>,
    /// Whether there are other recent losses. The choice then holds only if the files can return in
    /// place, because an overwrite is usually deliberate.
    pub(crate) has_rivals: bool,
}

pub(super) fn choose(rows: &[Loss], pattern: &Pattern) -> Option<DefaultChoice> {
    let (latest, older) = rows.split_last()?;
    // Jobs move their input out of a directory on purpose.
    let is_routine = matches!(latest.first().kind, MovedAway | Renamed)
        && !(older.is_empty() && latest.operations.iter().any(|one| one.is_direct(pattern)));
    let since_ms = latest.first().at_ms.map(|at_ms| at_ms.saturating_sub(LOOKBACK_MS));
    if !is_routine && older.iter().all(|row| row.first().at_ms < since_ms) {
        return Some(DefaultChoice { txids: latest.txids.clone(), has_rivals: false });
    }
    let direct = rows.iter().filter(|row| !row.direct_paths.is_empty()).collect_vec();
    let mut run =
        direct.chunk_by(|one, next| one.gap_ms(next) <= ACCIDENT_GAP_MS).next_back()?.to_vec();
    let has_deletion = run.iter().any(|row| row.first().kind == Deleted);
    run.retain(|row| {
        row.first().kind != MovedAway || !has_deletion && pattern.is_exactly(&row.first().path)
    });
    let last = run.pop()?;
    let is_cleanup =
        |path: &String| last.direct_paths.iter().any(|it| is_within(split_path(path).0, it));
    run.retain(|row| !row.direct_paths.iter().all(is_cleanup));
    run.push(last);
    let shape = |row: &Loss| (row.first().kind, lineage(&row.direct_paths[0]).count());
    let is_one_command = run.iter().tuple_windows().all(|(one, next)| {
        shape(one) == shape(next)
            && one.gap_ms(next) <= COMMAND_GAP_MS
            && next.complete_since <= run[0].first().moment
    });
    let txids = run.iter().flat_map(|row| row.txids.clone()).collect();
    is_one_command.then_some(DefaultChoice { txids, has_rivals: true })
}
