use std::ops::RangeInclusive;

use anyhow::{Context, Result};
use journalnode_log::editlog::Op;
use journalnode_log::types::TxId;
use tracing::info;

use super::catalog::{Catalog, Image, Piece};
use super::edits::OpStream;
use super::namespace::Namespace;
use super::retention::surplus_images;
use super::store::{Store, is_damage};

/// A linear history of a namespace in the archive. A restore or a rollback starts a new timeline,
/// which reuses transaction IDs.
pub(crate) struct Timeline {
    /// The namespace's folder, which contains all timelines.
    parent: Store,
    pub(crate) number: u64,
    /// The number of the first timeline that a restore treats as the beginning of this timeline.
    pub(crate) first_number: u64,
    pub(crate) store: Store,
    pub(crate) catalog: Catalog,
}

fn timeline_name(number: u64) -> String {
    format!("timeline-{number}")
}

impl Timeline {
    /// Returns the numbers of the timelines in a namespace's folder, the oldest first.
    pub(crate) async fn numbers(parent: &Store) -> Result<Vec<u64>> {
        let names = parent.folders().await?;
        let numbers = names.iter().filter_map(|name| name.strip_prefix("timeline-")?.parse().ok());
        let mut numbers: Vec<u64> = numbers.collect();
        numbers.sort_unstable();
        Ok(numbers)
    }

    /// Reads the catalog of a timeline. The catalog is empty if the timeline does not exist yet.
    pub(crate) async fn read(parent: &Store, number: u64) -> Result<Self> {
        let store = parent.folder(&timeline_name(number));
        let catalog = Catalog::read(&store).await?;
        Ok(Self { parent: parent.clone(), number, first_number: number, catalog, store })
    }

    /// Returns the newest timeline that is not empty.
    pub(crate) async fn newest(parent: &Store) -> Result<Option<Self>> {
        for number in Self::numbers(parent).await?.into_iter().rev() {
            let timeline = Self::read(parent, number).await?;
            if timeline.catalog != Catalog::default() {
                return Ok(Some(timeline));
            }
        }
        Ok(None)
    }

    /// Whether another archiver has started the next timeline.
    pub(crate) async fn has_successor(&self) -> Result<bool> {
        Ok(!Self::read(&self.parent, self.number + 1).await?.catalog.images.is_empty())
    }

    /// Returns this timeline with the objects that other archivers have stored since its listing.
    pub(crate) async fn list_again(&self) -> Result<Self> {
        Self::read(&self.parent, self.number).await
    }

    /// Whether any archiver has stored another operation under the transaction ID of one of `ops`,
    /// which must be consecutive.
    pub(crate) async fn contradicts(&self, ops: &[Op]) -> Result<bool> {
        let Some((first, last)) = ops.first().zip(ops.last()) else { return Ok(false) };
        let (current, mut differs) = (self.list_again().await?, false);
        let compare = |archived: &Op| {
            differs |= *archived != ops[archived.txid.0.abs_diff(first.txid.0) as usize];
        };
        current.scan(first.txid..=last.txid, compare).await?;
        Ok(differs)
    }

    pub(crate) fn newest_image(&self) -> Result<&Image> {
        self.catalog
            .images
            .last()
            .with_context(|| format!("{} has no complete fsimage", self.store))
    }

    /// Returns the namespace information that was stored with an fsimage.
    pub(crate) async fn namespace(&self, image: &Image) -> Result<Namespace> {
        let name = image.description();
        let description = serde_json::from_slice(&self.store.get(&name).await?);
        description.with_context(|| format!("{}/{name} is damaged", self.store))
    }

    /// Returns the last archived transaction.
    pub(crate) fn last_txid(&self) -> TxId {
        let of_image = self.catalog.images.last().map(|image| image.txid);
        self.catalog.newest().map(|piece| piece.last).max(of_image).unwrap_or(TxId(0))
    }

    /// Visits the operations of a range in order. Returns false if any are missing or damaged.
    pub(crate) async fn scan(
        &self,
        txids: RangeInclusive<TxId>,
        mut visit: impl FnMut(&Op),
    ) -> Result<bool> {
        let ((mut next, last), mut is_complete) = (txids.into_inner(), true);
        for piece in self.catalog.current().take_while(|piece| piece.first <= last) {
            if piece.last < next || next > last {
                continue;
            }
            is_complete &= piece.first <= next;
            let read = async {
                let mut ops = OpStream::of_piece(&self.store, piece).await?;
                ops.skip_to(next).await?;
                while let Some(op) = ops.next_op().await?.filter(|op| op.txid <= last) {
                    visit(&op);
                }
                anyhow::Ok(())
            };
            match read.await {
                Err(error) if is_damage(&error) => is_complete = false,
                read => read?,
            }
            next = piece.last.next();
        }
        Ok(is_complete && next > last)
    }

    /// Adds an uploaded fsimage to the timeline by storing its metadata object.
    pub(crate) async fn add_image(&mut self, image: Image, namespace: &Namespace) -> Result<()> {
        self.store.put(&image.description(), serde_json::to_vec_pretty(namespace)?).await?;
        info!(target: crate::LOG_TARGET, "archived the fsimage at transaction {}", image.txid);
        let at = self.catalog.images.partition_point(|one| one.txid <= image.txid);
        self.catalog.images.insert(at, image);
        Ok(())
    }

    /// Deletes up to `most` partial segments that have been superseded by finalized segments.
    pub(crate) async fn remove_replaced(&mut self, most: usize) -> Result<()> {
        let replaced = self.catalog.with_replaced().filter(|(_, is_replaced)| *is_replaced);
        self.remove(replaced.take(most).map(|(part, _)| part.clone()).collect()).await
    }

    /// Deletes the objects that are not needed for any restore point since `oldest_ms`. The newest
    /// restore point is always kept.
    pub(crate) async fn prune(&mut self, oldest_ms: u64) -> Result<()> {
        // A restore point within the retention period needs the fsimage that precedes it.
        let images = &self.catalog.images;
        let needed = images.iter().rposition(|image| image.written_ms <= oldest_ms).unwrap_or(0);
        let expired = images[..needed].to_vec();
        for image in &expired {
            self.remove_image(image).await?;
        }
        let Some(first) = self.catalog.images.first().map(|image| image.txid) else {
            return Ok(());
        };
        let old = self.catalog.pieces.iter().filter(|piece| piece.last <= first);
        self.remove(old.cloned().collect()).await?;
        self.prune_earlier_timelines(oldest_ms).await
    }

    /// Deletes surplus fsimages, which would only make a restore slightly faster.
    pub(crate) async fn thin_out_images(&mut self, now_ms: u64) -> Result<()> {
        for image in surplus_images(&self.catalog, now_ms) {
            match self.namespace(&image).await {
                Ok(namespace) if namespace.is_rollback_image => {}
                Err(error) if !is_damage(&error) => return Err(error),
                _ => self.remove_image(&image).await?,
            }
        }
        Ok(())
    }

    async fn remove_image(&mut self, image: &Image) -> Result<()> {
        // Deleting the metadata object removes the fsimage from the catalog.
        self.store.delete(&image.description()).await?;
        self.catalog.images.retain(|other| other != image);
        self.store.delete(&image.name()).await
    }

    async fn prune_earlier_timelines(&self, oldest_ms: u64) -> Result<()> {
        for number in
            Self::numbers(&self.parent).await?.into_iter().filter(|one| *one < self.number)
        {
            let store = self.parent.folder(&timeline_name(number));
            let objects = store.objects().await?;
            if objects.iter().all(|object| object.written_ms < oldest_ms) {
                info!(target: crate::LOG_TARGET, "deleting {store}, which is older than the retention period");
                for object in objects {
                    store.delete(&object.name).await?;
                }
            }
        }
        Ok(())
    }

    /// Deletes `pieces`, which must be in catalog order.
    async fn remove(&mut self, pieces: Vec<Piece>) -> Result<()> {
        let mut removed = pieces.iter().peekable();
        self.catalog.pieces.retain(|piece| removed.next_if_eq(&piece).is_none());
        for piece in &pieces {
            self.store.delete(&piece.name()).await?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use std::fs::File;
    use std::path::Path;
    use std::time::{Duration, SystemTime};

    use journalnode_log::types::TxId;

    use super::*;

    const OLDEST_MS: u64 = 50_000;

    async fn add(timeline: &Store, directory: &Path, name: &str, written_ms: u64) {
        timeline.put(name, b"content".to_vec()).await.unwrap();
        let file = File::options().append(true).open(directory.join(name)).unwrap();
        file.set_modified(SystemTime::UNIX_EPOCH + Duration::from_millis(written_ms)).unwrap();
    }

    fn image(txid: i64) -> Image {
        Image { txid: TxId(txid), md5: "0".repeat(32), bytes: 7, written_ms: 0 }
    }

    fn piece(first: i64, last: i64) -> Piece {
        Piece { first: TxId(first), last: TxId(last), is_finished: true, bytes: 7, written_ms: 0 }
    }

    #[tokio::test]
    async fn pruning_keeps_the_retention_period_restorable_and_deletes_the_rest() {
        let directory = tempfile::tempdir().unwrap();
        let namespace = Store::open(directory.path().to_str().unwrap()).unwrap();
        let name = timeline_name(3);
        let (store, path) = (namespace.folder(&name), directory.path().join(&name));
        for (txid, written_ms) in [(10, 20_000), (20, 40_000), (30, 60_000)] {
            add(&store, &path, &image(txid).name(), written_ms).await;
            add(&store, &path, &image(txid).description(), written_ms).await;
            add(&store, &path, &piece(txid + 1, txid + 10).name(), written_ms + 20_000).await;
        }
        // Timeline 2 was written to within the retention period, and timeline 4 is newer than the
        // pruned timeline.
        for (number, last_ms) in [(1, 45_000), (2, 55_000), (4, 45_000)] {
            let name = timeline_name(number);
            let (store, path) = (namespace.folder(&name), directory.path().join(&name));
            add(&store, &path, &piece(1, 5).name(), 10_000).await;
            add(&store, &path, &piece(6, 9).name(), last_ms).await;
        }
        let mut timeline = Timeline::read(&namespace, 3).await.unwrap();
        timeline.prune(OLDEST_MS).await.unwrap();

        let left = Catalog::read(&store).await.unwrap();
        assert_eq!(left, timeline.catalog);
        let images: Vec<_> = left.images.iter().map(|image| image.txid.0).collect();
        let pieces: Vec<_> = left.pieces.iter().map(|one| (one.first.0, one.last.0)).collect();
        // The fsimage at 20 is needed for the restore points between the retention limit and the
        // fsimage at 30.
        assert_eq!((images, pieces), (vec![20, 30], vec![(21, 30), (31, 40)]));
        let timelines: Vec<_> = [2, 3, 4].map(timeline_name).into();
        assert_eq!(namespace.folders().await.unwrap(), timelines);
        assert_eq!(namespace.folder(&timelines[0]).objects().await.unwrap().len(), 2);
    }
}
