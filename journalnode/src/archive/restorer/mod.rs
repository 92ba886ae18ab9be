//! The restorer: lists and verifies an archive, and rebuilds a NameNode directory for a restore
//! point.

mod epilogue;
mod fsimage;
mod loss;
mod name_directory;
mod new_op;
mod plan;
mod point_in_time;
mod search;
mod undo;

use anyhow::{Context, Result, bail, ensure};

use self::name_directory::copy_image;
use super::catalog::Catalog;
use super::edits::OpStream;
use super::namespace::Namespace;
use super::store::{Store, is_damage};
use super::timeline::Timeline;
use crate::types::TxId;

pub(crate) use self::epilogue::Hold;
#[cfg(feature = "testing")]
pub(super) use self::fsimage::ImageFacts;
pub(crate) use self::loss::Loss;
pub(crate) use self::name_directory::{CURRENT, NameDirectory, UNFINISHED, ensure_free};
pub(crate) use self::plan::{RestorePlan, RestoreRequest, RollingUpgrade};
pub(crate) use self::search::{Disappearance, PathQuery, SearchEvent, SearchResult};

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
    /// The timelines, the oldest first.
    timelines: Vec<Timeline>,
    /// The timelines that are newer than the selected timeline.
    later_timelines: Vec<Timeline>,
}

/// A range of transactions that can be restored, with the times that `--to-time` accepts for it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct RestoreWindow {
    pub(crate) timeline: u64,
    pub(crate) transactions: (TxId, TxId),
    pub(crate) times_ms: (u64, u64),
    /// The transactions after the range that cannot be restored because edits are missing.
    pub(crate) gap: Option<(TxId, TxId)>,
}

/// The result of verifying the whole archive.
#[derive(Debug, Default)]
pub(crate) struct Verification {
    pub(crate) txns: u64,
    pub(crate) problems: Vec<String>,
}

impl Restorer {
    /// Opens every namespace in the archive. Other folders, such as `lost+found`, are ignored.
    pub(crate) async fn open_all(archive: &Store) -> Result<Vec<Self>> {
        let mut all = Vec::new();
        for name in archive.folders().await?.into_iter().filter(|name| Namespace::is_folder(name)) {
            let (parent, mut timelines) = (archive.folder(&name), Vec::new());
            for number in Timeline::numbers(&parent).await? {
                timelines.push(Timeline::read(&parent, number).await?);
            }
            // A timeline is empty while its first fsimage is being uploaded.
            timelines.retain(|timeline| timeline.catalog != Catalog::default());
            if !timelines.is_empty() {
                all.push(Self { name, timelines, later_timelines: Vec::new() });
            }
        }
        ensure!(
            !all.is_empty(),
            "no archive was found in {archive}; specify the location that `journalnode archive \
             --to` writes to"
        );
        Ok(all)
    }

    /// Opens one namespace. `name` is required if the archive has several.
    pub(crate) async fn open(archive: &Store, name: Option<&str>) -> Result<Self> {
        let mut all = Self::open_all(archive).await?;
        let names = all.iter().map(|one| one.name.as_str()).collect::<Vec<_>>().join(", ");
        all.retain(|one| name.is_none_or(|name| one.name == name));
        all.pop().filter(|_| all.is_empty()).with_context(|| {
            format!(
                "--namespace must be one of {names}; use --list to see when each namespace was \
                 archived"
            )
        })
    }

    /// Restricts the restorer to one timeline.
    pub(crate) fn choose_timeline(&mut self, number: u64) -> Result<()> {
        self.later_timelines = self.timelines.extract_if(.., |one| one.number > number).collect();
        self.timelines.retain(|timeline| timeline.number == number);
        ensure!(
            !self.timelines.is_empty(),
            "namespace {} has no timeline {number}; see --list",
            self.name
        );
        Ok(())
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
                    times_ms: (from_ms, range.until_ms.max(from_ms)),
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
        let ends = timelines.flat_map(|Timeline { catalog, .. }| {
            [
                catalog.newest().map(|piece| piece.last),
                catalog.images.last().map(|image| image.txid),
            ]
        });
        ends.flatten().max().unwrap_or(TxId(0))
    }

    /// Reads and verifies all fsimages and edits. Returns an error only if the store cannot be
    /// read.
    pub(crate) async fn verify(&self) -> Result<Verification> {
        let mut found = Verification::default();
        for timeline in &self.timelines {
            let Timeline { store, catalog, .. } = timeline;
            found.problems.extend(timeline.newest_image().err().map(|error| error.to_string()));
            for image in &catalog.images {
                let read = async {
                    timeline.namespace(image).await?;
                    copy_image(store, image, &mut std::io::sink()).await
                };
                found.problems.extend(damage(store, &image.description(), read.await).await?);
            }
            for piece in catalog.pieces.iter().filter(|piece| catalog.replacement(piece).is_none())
            {
                let read = async { OpStream::of_piece(store, piece).await?.check().await };
                found.problems.extend(damage(store, &piece.name(), read.await).await?);
            }
            let ranges = catalog.ranges().into_iter();
            found.txns +=
                ranges.map(|range| range.last.0.abs_diff(range.image.txid.0)).sum::<u64>();
            found.problems.extend(catalog.gaps().into_iter().map(|gap| gap_text(store, gap)));
        }
        Ok(found)
    }

    /// Finds the restore point, and checks that all edits up to it are intact.
    pub(crate) async fn plan(&self, request: &RestoreRequest) -> Result<RestorePlan<'_>> {
        let (timeline, last) = self.find(request.target).await?;
        RestorePlan::new(timeline, last, request).await
    }

    /// Returns the changes that a restore discards, for each affected timeline.
    pub(crate) async fn losses(&self, plan: &RestorePlan<'_>) -> Result<Vec<Loss>> {
        let mut losses = vec![Loss::count(plan.timeline, Some(plan.last)).await?];
        for timeline in self.timelines.iter().chain(&self.later_timelines) {
            if timeline.number > plan.timeline.number {
                losses.push(Loss::count(timeline, None).await?);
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

/// Describes the damage to an object, if any. An object that `--keep` has deleted in the meantime
/// is not reported as damaged.
async fn damage(store: &Store, name: &str, read: Result<()>) -> Result<Option<String>> {
    match read {
        Err(error) if is_damage(&error) => Ok(Some(format!("{error:#}"))),
        Err(error) if store.has(name).await.unwrap_or(true) => Err(error),
        _ => Ok(None),
    }
}

fn gap_text(store: &Store, (first, last): (TxId, TxId)) -> String {
    format!("edits are missing from {store}, so transactions {first} to {last} cannot be restored")
}
