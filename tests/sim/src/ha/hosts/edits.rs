//! The edits of the simulated NameNodes, and the checks that all NameNodes share one history.

use std::cell::RefCell;
use std::collections::BTreeMap;

use journalnode_log::editlog::{HEADER_BYTES, MIN_OP_BYTES, encode_op};
use journalnode_log::types::{Epoch, TxId};
use test_support::fault::Role;

use crate::ha::kernel::{self, ProcessId};
use crate::ha::record::{self, Event, LostEdit};

const OP_MKDIR: u8 = 3;
const CHECKSUM_BYTES: usize = 4;
pub(super) const EDIT_BYTES: usize = MIN_OP_BYTES + size_of::<i64>();

const NO_LOSS: &str = "no acknowledged edit is lost";

/// An edit, whose only content is the epoch of its writer. The first edit of a segment has epoch 0,
/// because every NameNode writes the same `OP_START_LOG_SEGMENT`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Edit {
    pub(super) txid: TxId,
    pub(super) epoch: Epoch,
}

impl Edit {
    pub(super) fn encode(self) -> Vec<u8> {
        encode_op(OP_MKDIR, self.txid, &self.epoch.0.to_be_bytes())
    }

    /// Decodes an edit log that starts at `first`, up to its end or its first damaged edit.
    pub(super) fn decode_all(first: TxId, log: &[u8]) -> Vec<Self> {
        let decode = |(bytes, txid): (&[u8; EDIT_BYTES], i64)| {
            let body = bytes[..EDIT_BYTES - CHECKSUM_BYTES].last_chunk()?;
            let edit = Self { txid: TxId(txid), epoch: Epoch(i64::from_be_bytes(*body)) };
            (edit.encode() == bytes[..]).then_some(edit)
        };
        let ops = log.get(HEADER_BYTES..).unwrap_or_default();
        ops.as_chunks().0.iter().zip(first.0..).map_while(decode).collect()
    }
}

/// The place from which a NameNode has read an edit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum EditSource {
    FinalizedSegment,
    /// The cache of a node that wrote the edit, and has heard of no exclusion or higher epoch
    /// since.
    UninformedCache,
    Other,
}

#[derive(Default)]
struct History {
    /// The edits that were acknowledged, or were read from a finalized segment.
    committed: BTreeMap<TxId, Edit>,
    applied: Vec<(Edit, EditSource)>,
    /// The edits for which a NameNode has reported success to a retry before it committed them.
    uncommitted: Vec<(Edit, ProcessId, LostEdit)>,
    /// The epoch of each completed recovery, and the transaction at which the log continued.
    recoveries: Vec<(Epoch, TxId)>,
    /// The highest epoch in which a NameNode has completed a recovery.
    latest_epoch: Epoch,
    /// The highest value that `latest_epoch` has had.
    highest_epoch: Epoch,
    /// The edits that a reverted disk has left on a minority of the disks.
    reverted: Vec<Edit>,
    /// The reverted edits whose fate the next recovery decides.
    undecided: Vec<Edit>,
    /// Whether a reverted disk has left the promise of the latest epoch on a minority.
    is_epoch_forgotten: bool,
}

thread_local! {
    static HISTORY: RefCell<History> = RefCell::default();
}

/// Forgets the edits of a run that has ended.
pub(in crate::ha) fn reset() {
    HISTORY.take();
}

pub(in crate::ha) fn latest_epoch() -> Epoch {
    HISTORY.with_borrow(|history| history.latest_epoch)
}

/// Whether a writer had this epoch before a reverted disk let the latest writer get a lower one.
pub(in crate::ha) fn is_forgotten(epoch: Epoch) -> bool {
    HISTORY.with_borrow(|history| history.latest_epoch < epoch && epoch <= history.highest_epoch)
}

/// Records a recovery after which the log continues at `next`. `known_end` is the result of
/// [`committed_end`] from before the recovery.
pub(super) fn record_recovery(epoch: Epoch, next: TxId, known_end: TxId) {
    // A majority that has forgotten the latest writer may grant a lower epoch, and may not know of
    // that writer's recovery. `record_committed` still reports any edit that is then overwritten.
    let is_uninformed = HISTORY.with_borrow_mut(|history| {
        let is_uninformed = std::mem::take(&mut history.is_epoch_forgotten);
        history.latest_epoch = if is_uninformed { epoch } else { history.latest_epoch.max(epoch) };
        history.highest_epoch = history.highest_epoch.max(epoch);
        history.undecided.clear();
        history.recoveries.push((epoch, next));
        is_uninformed
    });
    // A disk may have been reverted during the recovery.
    if next < known_end.min(committed_end()) && !is_uninformed {
        record::violation(NO_LOSS, format!("the log continues at {next} instead of {known_end}"));
    }
}

/// Returns the transaction that follows the last committed edit.
pub(in crate::ha) fn committed_end() -> TxId {
    HISTORY.with_borrow(|history| {
        history.committed.keys().next_back().map_or(TxId(1), |last| last.next())
    })
}

pub(super) fn record_committed(edit: Edit) {
    // The writer may count an acknowledgement from before the revert, and a standby may read the
    // edit from the minority. Neither puts the edit on a majority again.
    if HISTORY.with_borrow(|history| history.undecided.contains(&edit)) {
        return record::silent_event(Event::RevertedAcknowledgedEdit);
    }
    let earlier = HISTORY.with_borrow_mut(|history| history.committed.insert(edit.txid, edit));
    if let Some(earlier) = earlier.filter(|earlier| *earlier != edit) {
        record::violation(NO_LOSS, format!("{edit:?} has replaced {earlier:?}"));
    }
}

/// Records that a client has received the success of an edit from this NameNode.
pub(super) fn record_acknowledged(edit: Edit, role: Role, process: ProcessId) {
    if HISTORY.with_borrow(|history| history.committed.get(&edit.txid) != Some(&edit)) {
        record::event(Event::AcknowledgedFromMemory(role));
        let acknowledged_at = record::now();
        let entry = (edit, process, LostEdit { role, acknowledged_at });
        HISTORY.with_borrow_mut(|history| history.uncommitted.push(entry));
    }
}

/// Records each edit that was acknowledged from memory, and that did not reach the final history.
pub(in crate::ha) fn find_lost_edits() {
    let History { committed, uncommitted, recoveries, .. } = HISTORY.take();
    for (edit, process, lost) in uncommitted {
        let is_lost = match recoveries.iter().find(|(epoch, _)| *epoch > edit.epoch) {
            Some((_, next)) => *next <= edit.txid,
            None => committed.get(&edit.txid) != Some(&edit) && !kernel::is_alive(process),
        };
        if is_lost {
            record::note(format_args!("** {lost:?}: transaction {}", edit.txid));
            record::with(|record| record.lost_edits.push(lost));
        }
    }
}

pub(super) fn record_applied(edit: Edit, source: EditSource) {
    match source {
        EditSource::FinalizedSegment => record_committed(edit),
        _ => HISTORY.with_borrow_mut(|history| history.applied.push((edit, source))),
    }
}

/// Stops checking an edit that a reverted disk has left on a minority of the disks. No quorum
/// protocol can guarantee that such an edit survives.
pub(super) fn record_reverted(edit: Edit) {
    HISTORY.with_borrow_mut(|history| {
        history.reverted.push(edit);
        history.undecided.push(edit);
        if history.committed.get(&edit.txid) == Some(&edit) {
            history.committed.remove(&edit.txid);
            record::silent_event(Event::RevertedAcknowledgedEdit);
        }
    });
}

/// Records the epoch that a majority of the disks has promised after one disk was reverted.
pub(super) fn record_promise_of_majority(epoch: Epoch) {
    if epoch < latest_epoch() {
        HISTORY.with_borrow_mut(|history| history.is_epoch_forgotten = true);
        record::silent_event(Event::RevertedPromise);
    }
}

/// Compares the edits that the standbys have applied with the final history.
pub(in crate::ha) fn check_applied() {
    let History { committed, mut applied, reverted, .. } = HISTORY.take();
    applied.retain(|(edit, _)| !reverted.contains(edit));
    for (edit, source) in applied {
        match committed.get(&edit.txid).filter(|kept| **kept != edit) {
            None => {}
            Some(_) if source == EditSource::UninformedCache => {
                record::event(Event::AppliedFromUninformedNode)
            }
            Some(kept) => record::violation(
                "no NameNode applies an edit that is not in the final history",
                format!("a standby applied {edit:?} instead of {kept:?}"),
            ),
        }
    }
}

/// Whether a reverted disk has left the edit with this txid on a minority.
pub(super) fn is_undecided(txid: TxId) -> bool {
    HISTORY.with_borrow(|history| history.undecided.iter().any(|edit| edit.txid == txid))
}
