//! The restorer: lists and verifies an archive, and rebuilds a NameNode directory for a restore
//! point.

mod edit;
mod edit_reader;
mod epilogue;
mod file_fields;
mod fsimage;
mod loss;
mod lost_data;
mod name_directory;
mod new_op;
mod paths;
mod plan;
mod point_in_time;
mod restored_tree;
mod split;
mod undo;
mod verification;
mod written_data;

use anyhow::{Context, Result, bail, ensure};
use journalnode_log::types::TxId;

use super::catalog::Catalog;
use super::generation::Generation;
use super::namespace::{Namespace, Owner};
use super::store::{Store, is_damage};
use super::timeline::Timeline;

pub(crate) use self::edit::{Edit, Effect};
pub(crate) use self::edit_reader::{EditReader, Found};
pub(crate) use self::epilogue::Hold;
#[cfg(feature = "testing")]
pub(super) use self::fsimage::ImageFacts;
pub(crate) use self::loss::Loss;
pub(crate) use self::name_directory::{CURRENT, NameDirectory, UNFINISHED, ensure_free};
pub(crate) use self::paths::{Inode, PathIndex, PathMap};
pub(crate) use self::plan::{RestorePlan, RestoreRequest, RollingUpgrade};
pub(crate) use self::restored_tree::RestoredTree;
pub(crate) use self::undo::{UndoRequest, UndoneDeletion};

/// The requested restore point.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Target {
    /// The last archived transaction.
    Newest,
    /// The last transaction as of this time, according to the clock of the active NameNode.
    Time(u64),
    /// The transaction with this ID.
    Transaction(TxId),
}

/// Read-only access to one namespace in an archive.
pub(crate) struct Restorer {
    /// The name of the namespace's folder.
    pub(crate) name: String,
    /// The nameservice, once the caller has determined it.
    pub(crate) owner: Option<Owner>,
    /// The timelines, the oldest first.
    timelines: Vec<Timeline>,
    /// The timelines that are newer than the selected timeline.
    later_timelines: Vec<Timeline>,
}

/// A range of transactions that can be restored, with the times of its first and last change.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct RestoreWindow {
    pub(crate) timeline: u64,
    pub(crate) transactions: (TxId, TxId),
    pub(crate) times_ms: (u64, u64),
    /// The transactions after the range that cannot be restored because edits are missing.
    pub(crate) gap: Option<(TxId, TxId)>,
}

impl Restorer {
    /// Opens every namespace in the archive. Other folders, such as `lost+found`, are ignored.
    pub(crate) async fn open_all(archive: &Store) -> Result<Vec<Self>> {
        let mut all = Vec::new();
        for name in archive.folders().await?.into_iter().filter(|name| Namespace::is_folder(name)) {
            let parent = archive.folder(&name);
            let mut timelines = Vec::new();
            for number in Timeline::numbers(&parent).await? {
                timelines.push(Timeline::read(&parent, number).await?);
            }
            // A timeline is empty while its first fsimage is being uploaded.
            timelines.retain(|timeline| timeline.catalog != Catalog::default());
            let timelines = split::join(timelines).await?;
            if !timelines.is_empty() {
                all.push(Self { name, owner: None, timelines, later_timelines: Vec::new() });
            }
        }
        ensure!(
            !all.is_empty(),
            "no archive was found in {archive}; specify the location that `journalnode archive \
             --to` writes to"
        );
        Ok(all)
    }

    pub(crate) fn nameservice(&self) -> &str {
        self.owner.as_ref().map_or("unknown", |owner| &owner.nameservice)
    }

    /// Names the namespace and its nameservice in a message.
    pub(crate) fn title(&self) -> String {
        format!("namespace {} (nameservice {})", self.name, self.nameservice())
    }

    /// Returns the newest readable description of the namespace.
    pub(crate) async fn namespace(&self) -> Result<Option<Namespace>> {
        for timeline in self.timelines.iter().rev() {
            for image in timeline.catalog.images.iter().rev() {
                match timeline.namespace(image).await {
                    Err(error) if is_damage(&error) => {}
                    read => return read.map(Some),
                }
            }
        }
        Ok(None)
    }

    /// Returns the highest generation that any timeline records. A restore must not use it again.
    pub(crate) async fn highest_generation(&self) -> Result<Generation> {
        let mut highest = None;
        for timeline in self.timelines.iter().chain(&self.later_timelines) {
            let mut recorded = Ok(None);
            for image in timeline.catalog.images.iter().rev() {
                match timeline.namespace(image).await {
                    Ok(namespace) => {
                        recorded = Ok(namespace.generation);
                        break;
                    }
                    Err(error) if is_damage(&error) => {}
                    Err(error) => recorded = Err(error),
                }
            }
            highest = highest.max(recorded?);
        }
        Ok(highest.unwrap_or_default())
    }

    /// Returns the number and the last transaction of the newest timeline, whichever is selected.
    pub(crate) fn end(&self) -> (u64, TxId) {
        let newest = self.timelines.iter().chain(&self.later_timelines).next_back();
        newest.map_or((0, TxId(0)), |timeline| (timeline.number, timeline.last_txid()))
    }

    /// Restricts the restorer to one timeline.
    pub(crate) fn choose_timeline(&mut self, number: u64) -> Result<()> {
        let later = self.timelines.extract_if(.., |one| one.first_number > number);
        self.later_timelines.splice(..0, later);
        self.timelines.retain(|timeline| timeline.number >= number);
        ensure!(
            !self.timelines.is_empty(),
            "namespace {} has no timeline {number}; see --list",
            self.name
        );
        Ok(())
    }

    /// Returns a folder of the archive.
    pub(crate) fn store(&self) -> Result<&Store> {
        Ok(&self.timelines.last().context("the archive is empty")?.store)
    }

    /// Returns the newest of the selected timelines, and the others.
    pub(crate) fn into_newest(mut self) -> Result<(Timeline, Vec<Timeline>)> {
        Ok((self.timelines.pop().context("the archive is empty")?, self.timelines))
    }

    /// Returns the transaction of a target, and restricts the restorer to its timeline. Unlike a
    /// restore point, such a moment needs no fsimage, but it needs the edits that follow.
    pub(crate) async fn choose_moment(&mut self, target: Target) -> Result<TxId> {
        let (timeline, txid) = self.find(target).await?;
        let first = timeline.catalog.pieces.first().map_or(txid, |piece| piece.first.previous());
        let last = timeline.last_txid();
        ensure!(
            (first..=last).contains(&txid),
            "the archive covers only transactions {first} to {last}; choose a moment in that range"
        );
        self.choose_timeline(timeline.number)?;
        Ok(txid)
    }

    /// Returns the restorable ranges, the oldest first.
    pub(crate) async fn windows(&self) -> Vec<RestoreWindow> {
        let mut windows = Vec::new();
        for timeline in &self.timelines {
            let gaps = timeline.catalog.gaps();
            for range in timeline.catalog.ranges() {
                let from_ms = point_in_time::earliest(timeline, &range).await;
                windows.push(RestoreWindow {
                    timeline: timeline.number,
                    transactions: (range.image.txid, range.last),
                    times_ms: (from_ms, point_in_time::latest(timeline, &range).await.max(from_ms)),
                    gap: gaps.iter().copied().find(|(first, _)| *first == range.last.next()),
                });
            }
        }
        windows
    }

    /// Returns the number of fsimages, and the size of all objects.
    pub(crate) fn size(&self) -> (usize, u64) {
        let catalogs = || self.timelines.iter().map(|timeline| &timeline.catalog);
        let images = || catalogs().flat_map(|catalog| &catalog.images);
        let edits = catalogs().flat_map(|catalog| &catalog.pieces).map(|piece| piece.bytes);
        (images().count(), images().map(|image| image.bytes).chain(edits).sum())
    }

    /// Returns the highest transaction that the cluster is known to have reached.
    pub(crate) fn highest_txid(&self) -> TxId {
        let timelines = self.timelines.iter().chain(&self.later_timelines);
        timelines.map(Timeline::last_txid).max().unwrap_or(TxId(0))
    }

    /// Finds the restore point, and checks that all edits up to it are intact.
    pub(crate) async fn plan(&self, request: &RestoreRequest) -> Result<RestorePlan<'_>> {
        let (timeline, last) = self.find(request.target).await?;
        RestorePlan::new(timeline, last, request).await
    }

    /// Returns the changes that a restore discards, for each affected timeline.
    pub(crate) async fn losses(&self, plan: &RestorePlan<'_>) -> Result<Vec<Loss>> {
        let mut losses = Vec::new();
        for timeline in self.timelines.iter().chain(&self.later_timelines) {
            if timeline.number >= plan.timeline.number {
                losses.push(Loss::count(timeline, plan).await?);
            }
        }
        losses.retain(|loss| loss.transactions > 0 || loss.is_incomplete);
        Ok(losses)
    }

    async fn find(&self, target: Target) -> Result<(&Timeline, TxId)> {
        let newest = self.timelines.last().context("the archive is empty")?;
        match target {
            Target::Newest => {
                let last = newest.catalog.range_after(newest.newest_image()?).last;
                if let Some(end) = newest.catalog.newest().filter(|piece| piece.last > last) {
                    bail!(
                        "{}. If the JournalNodes still have these edits, run `journalnode archive \
                         --repair` to copy them again. To restore without these edits, use \
                         --to-txid {last}",
                        gap_text(&newest.store, (last.next(), end.last))
                    );
                }
                Ok((newest, last))
            }
            Target::Transaction(txid) => {
                let has = |timeline: &&Timeline| timeline.catalog.route_to(txid, txid).is_ok();
                let mut found = self.timelines.iter().filter(has);
                let first = found.next().unwrap_or(newest);
                if let Some(other) = found.next_back() {
                    bail!(
                        "timelines {} and {} both contain transaction {txid}; select one with \
                         --timeline (see --list)",
                        first.number,
                        other.number
                    );
                }
                Ok((first, txid))
            }
            Target::Time(at_ms) => point_in_time::find(&self.timelines, at_ms).await,
        }
    }
}

fn gap_text(store: &Store, (first, last): (TxId, TxId)) -> String {
    format!("edits are missing from {store}, so transactions {first} to {last} cannot be restored")
}
