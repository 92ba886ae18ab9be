//! The operations that the recovery of deleted files follows.

use journalnode_log::editlog::Op;
use journalnode_log::editlog::operation::{
    AttributeChange, Bookkeeping, Change, Meaning, renamed_snapshot, written_path,
};
use journalnode_log::types::{LayoutVersion, TxId};

/// The layout of Hadoop 2.7 to 2.10. Later layouts have lower numbers.
const HADOOP_2_LAYOUT: i32 = -63;

/// An operation that changes a path, its content, its attributes or a snapshot.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Edit {
    pub(crate) txid: TxId,
    /// The time by the clock of the active NameNode. Some operations have no timestamp.
    pub(crate) at_ms: Option<u64>,
    pub(crate) effect: Effect,
    /// Whether the target of a rename may be the directory into which the path was moved. Hadoop
    /// 2.7 logs the target as the client gave it.
    pub(crate) may_move_inside: bool,
}

/// The kinds of [`Edit`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Effect {
    Changed(Change),
    DirectoryMade(String),
    /// A file was closed with this length, or was opened for appending.
    Written(String, Option<u64>),
    AttributeSet(String, AttributeChange),
    SnapshotCreated(String),
    SnapshotRenamed(String, String),
}

impl Edit {
    /// Decodes an operation; `None` if a recovery does not depend on it.
    pub(super) fn of(op: &Op, layout: LayoutVersion) -> Option<Self> {
        let Meaning { at_ms, change, made, made_inside } = Meaning::of(op);
        let effect = (change.map(Effect::Changed))
            .or_else(|| made.map(Effect::DirectoryMade))
            .or_else(|| written_path(op).map(|path| Effect::Written(path, closed_length(op))))
            .or_else(|| attribute_effect(op))
            .or_else(|| renamed_snapshot(op).map(|(from, to)| Effect::SnapshotRenamed(from, to)))
            .or_else(|| match Bookkeeping::of(op)? {
                Bookkeeping::SnapshotCreated(path) => Some(Effect::SnapshotCreated(path)),
                _ => None,
            })?;
        let may_move_inside = made_inside.is_some() && layout.0 >= HADOOP_2_LAYOUT;
        Some(Self { txid: op.txid, at_ms, effect, may_move_inside })
    }
}

/// Hadoop logs a quota under the path that the client gave, which may be a raw path.
fn attribute_effect(op: &Op) -> Option<Effect> {
    let (path, change) = AttributeChange::of(op)?;
    let plain = path.strip_prefix("/.reserved/raw").map(str::to_owned);
    Some(Effect::AttributeSet(plain.unwrap_or(path), change))
}

fn closed_length(op: &Op) -> Option<u64> {
    let Bookkeeping::FileClosed(blocks) = Bookkeeping::of(op)? else { return None };
    Some(blocks.into_iter().map(|(_, bytes)| bytes).fold(0, u64::saturating_add))
}
