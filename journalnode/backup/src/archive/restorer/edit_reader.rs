//! Reads the edits of one timeline in either direction.

use std::ops::ControlFlow;

use anyhow::Result;
use journalnode_log::types::TxId;

use super::Restorer;
use super::edit::Edit;
use crate::archive::catalog::Piece;
use crate::archive::edits::OpStream;
use crate::archive::store::is_damage;
use crate::archive::timeline::Timeline;

/// What a backward read finds.
pub(crate) enum Found {
    Edit(Edit),
    /// The transactions before the last edit are missing, or are damaged in the way that the error
    /// describes.
    Gap(Option<anyhow::Error>),
}

/// The edits of one timeline.
#[derive(Clone, Copy)]
pub(crate) struct EditReader<'a>(&'a Timeline);

impl Restorer {
    /// Returns a reader for each timeline, the newest first.
    pub(crate) fn edit_readers(&self) -> impl Iterator<Item = EditReader<'_>> {
        self.timelines.iter().rev().map(EditReader)
    }
}

impl EditReader<'_> {
    pub(crate) fn timeline(self) -> u64 {
        self.0.number
    }

    /// Visits the readable edits from `first` to the end.
    pub(crate) async fn forward(self, first: TxId, mut visit: impl FnMut(Edit)) -> Result<()> {
        let mut next = first;
        for piece in self.pieces() {
            if piece.last >= next {
                let from = std::mem::replace(&mut next, piece.last.next());
                match self.read(piece, |edit| (edit.txid >= from).then(|| visit(edit))).await {
                    Err(error) if is_damage(&error) => {}
                    read => read?,
                }
            }
        }
        Ok(())
    }

    /// Visits the edits from the end, until `visit` breaks. Holds one segment in memory.
    pub(crate) async fn backward(
        self,
        mut visit: impl FnMut(Found) -> ControlFlow<()>,
    ) -> Result<ControlFlow<()>> {
        let mut below = None;
        for piece in self.pieces().into_iter().rev() {
            let mut edits = Vec::new();
            let is_new = |edit: &Edit| below.is_none_or(|below| edit.txid < below);
            let gap = match self.read(piece, |edit| is_new(&edit).then(|| edits.push(edit))).await {
                Err(error) if is_damage(&error) => Some(Found::Gap(Some(error))),
                Err(error) => return Err(error),
                Ok(()) => (below > Some(piece.last.next())).then_some(Found::Gap(None)),
            };
            below = Some(below.map_or(piece.first, |below: TxId| below.min(piece.first)));
            let mut found = gap.into_iter().chain(edits.into_iter().rev().map(Found::Edit));
            if found.try_for_each(&mut visit).is_break() {
                return Ok(ControlFlow::Break(()));
            }
        }
        Ok(ControlFlow::Continue(()))
    }

    fn pieces(&self) -> Vec<&Piece> {
        let mut pieces: Vec<_> = self.0.catalog.current().collect();
        pieces.sort_by_key(|piece| piece.last);
        pieces
    }

    async fn read<T>(self, piece: &Piece, mut visit: impl FnMut(Edit) -> T) -> Result<()> {
        let mut ops = OpStream::of_piece(&self.0.store, piece).await?;
        while let Some(op) = ops.next_op().await? {
            Edit::of(&op, ops.layout_version()).map(&mut visit);
        }
        Ok(())
    }
}
