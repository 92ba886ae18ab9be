//! Joins timelines that have one history. Archivers before version 0.2.0 could take a failover for a
//! restore, and then started a new timeline at the latest checkpoint.

use std::hash::{DefaultHasher, Hasher};
use std::ops::RangeInclusive;

use anyhow::Result;
use journalnode_log::types::TxId;

use crate::archive::catalog::Piece;
use crate::archive::reservation::reveals_restore;
use crate::archive::store::is_damage;
use crate::archive::timeline::Timeline;

/// Returns the timelines as the archiver should have written them. Changes nothing in the archive.
pub(super) async fn join(timelines: Vec<Timeline>) -> Result<Vec<Timeline>> {
    let mut joined = Vec::<Timeline>::new();
    for mut timeline in timelines {
        if let Some(earlier) = joined.pop() {
            match continues(&earlier, &timeline).await {
                Ok(true) => prepend(earlier, &mut timeline),
                Err(error) if !is_damage(&error) => return Err(error),
                _ => joined.push(earlier),
            }
        }
        joined.push(timeline);
    }
    Ok(joined)
}

/// Whether `later` repeats the end of `earlier`, with neither a restore nor an upgrade in between.
async fn continues(earlier: &Timeline, later: &Timeline) -> Result<bool> {
    let (end, Some(image)) = (earlier.last_txid(), later.catalog.images.first()) else {
        return Ok(false);
    };
    let old = earlier.namespace(earlier.newest_image()?).await?;
    let new = later.namespace(image).await?;
    let is_same = old.is_same(&new) && old.generation.is_some() && old.generation == new.generation;
    if !is_same || image.txid >= end {
        return Ok(false);
    }
    // A restore before version 0.1.2 starts no generation.
    let (next, mut is_restored) = (end.next()..=end.next().next(), false);
    later.scan(next.clone(), |op| is_restored |= reveals_restore(op, &next)).await?;
    // After a rollback, the overlap can span days, and its last operation usually differs.
    for overlap in [end..=end, image.txid.next()..=end] {
        let own = digest(earlier, overlap.clone()).await?;
        if is_restored || own.is_none() || own != digest(later, overlap).await? {
            return Ok(false);
        }
    }
    Ok(true)
}

/// Returns `None` if any of the operations is missing or damaged.
async fn digest(timeline: &Timeline, txids: RangeInclusive<TxId>) -> Result<Option<u64>> {
    let mut hasher = DefaultHasher::new();
    let is_complete = timeline.scan(txids, |op| hasher.write(&op.bytes)).await?;
    Ok(is_complete.then(|| hasher.finish()))
}

/// Gives `later` the objects from before its first fsimage.
fn prepend(earlier: Timeline, later: &mut Timeline) {
    let (own, mut older) = (&mut later.catalog, earlier.catalog);
    older.images.retain(|image| image.txid < own.images[0].txid);
    older.pieces.retain(|piece| own.pieces.first().is_some_and(|first| piece.last < first.first));
    let images = older.images.iter().flat_map(|image| [image.name(), image.description()]);
    later.store.link(&earlier.store, images.chain(older.pieces.iter().map(Piece::name)));
    own.images.splice(..0, older.images);
    own.pieces.splice(..0, older.pieces);
    later.first_number = earlier.first_number;
}
