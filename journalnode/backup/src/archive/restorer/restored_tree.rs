//! The contents of selected directories after a restore that undoes deletions.

use anyhow::Result;
use journalnode_log::editlog::Op;
use journalnode_log::editlog::operation::{Change, Meaning};
use journalnode_log::types::TxId;

use super::edit::{Edit, Effect};
use super::paths::{NameFilter, PathIndex};
use super::undo::UndoneDeletion;
use crate::archive::catalog::Image;
use crate::archive::timeline::Timeline;

/// Selected directories with everything below them, and the history of their entries.
pub(crate) struct RestoredTree {
    /// The entries at the restore point, including the recovered entries.
    pub(crate) index: PathIndex,
    /// The original edits since the fsimage that create, move or delete those entries.
    pub(crate) edits: Vec<Edit>,
}

impl RestoredTree {
    pub(super) async fn read(
        timeline: &Timeline,
        image: &Image,
        last: TxId,
        undone: &[UndoneDeletion],
        filter: NameFilter,
    ) -> Result<Self> {
        let index = PathIndex::load(timeline, image, last, filter).await?;
        let mut tree = Self { index, edits: Vec::new() };
        timeline.scan(image.txid.next()..=last, |op| tree.apply(op, undone)).await?;
        Ok(tree)
    }

    fn apply(&mut self, op: &Op, undone: &[UndoneDeletion]) {
        let position = undone.binary_search_by_key(&op.txid, |deletion| deletion.txid).ok();
        let replacement = position.and_then(|position| undone[position].replacement(op).ok());
        let applied = self.index.apply(replacement.as_ref().unwrap_or(op));
        let Meaning { at_ms, change, made, .. } =
            if replacement.is_some() { Meaning::of(op) } else { applied };
        let mut paths = change.iter().flat_map(Change::paths).chain(&made);
        if paths.any(|path| self.index.follows(path))
            && let Some(effect) = change.map(Effect::Changed).or(made.map(Effect::DirectoryMade))
        {
            self.edits.push(Edit { txid: op.txid, at_ms, effect, may_move_inside: false });
        }
    }
}
