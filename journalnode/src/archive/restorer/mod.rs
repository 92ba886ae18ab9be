//! The way out of the archive: what it has, whether that is whole, and a directory of one moment.

mod name_directory;
mod point_in_time;

use std::path::{Path, PathBuf};

use anyhow::{Context, Result, bail, ensure};

use self::name_directory::{NameDirectory, copy_image, ensure_free};
use super::catalog::{Catalog, Moment, Piece};
use super::edits::OpStream;
use super::namespace::Namespace;
use super::operation::{Change, Meaning, is_within};
use super::store::{Store, StoreError};
use super::timeline::Timeline;
use crate::types::TxId;

/// The moment to restore.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Target {
    /// The last one that was archived.
    Newest,
    /// The last transaction at this time, by the clock of the NameNode that was active.
    Time(u64),
    /// This transaction.
    Transaction(TxId),
}

/// A namespace in an archive, which is only read.
pub(crate) struct Restorer {
    /// Its folder.
    pub(crate) name: String,
    /// The oldest first.
    timelines: Vec<Timeline>,
}

/// The result of a restore.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Restored {
    /// The directory that a NameNode starts from.
    pub(crate) directory: PathBuf,
    pub(crate) timeline: u64,
    /// The last transaction of the namespace as it was.
    pub(crate) last: TxId,
    /// The time of the last operation behind the image that has one.
    pub(crate) at_ms: Option<u64>,
    /// The namespace and its release.
    pub(crate) namespace: Namespace,
    /// Damage that did not prevent it.
    pub(crate) warnings: Vec<String>,
}

/// The result of reading everything.
#[derive(Debug, Default)]
pub(crate) struct Verification {
    pub(crate) txns: u64,
    pub(crate) problems: Vec<String>,
}

/// An operation that made a path disappear.
#[derive(Debug)]
pub(crate) struct Disappearance {
    pub(crate) timeline: u64,
    pub(crate) txid: TxId,
    pub(crate) at_ms: Option<u64>,
    pub(crate) change: Change,
}

impl Restorer {
    /// Reads what the archive has of each namespace. Other folders, such as `lost+found`, are ignored.
    pub(crate) async fn open_all(archive: &Store) -> Result<Vec<Self>> {
        let mut all = Vec::new();
        for name in archive.folders().await?.into_iter().filter(|name| Namespace::is_folder(name)) {
            let (parent, mut timelines) = (archive.folder(&name), Vec::new());
            for number in Timeline::numbers(&parent).await? {
                timelines.push(Timeline::read(&parent, number).await?);
            }
            // The first image of a timeline may be on its way.
            timelines.retain(|timeline| timeline.catalog != Catalog::default());
            all.extend((!timelines.is_empty()).then_some(Self { name, timelines }));
        }
        ensure!(
            !all.is_empty(),
            "{archive} has no archive; see what --to of `journalnode archive` is"
        );
        Ok(all)
    }

    /// Reads what it has of one; `name` is needed if there are several.
    pub(crate) async fn open(archive: &Store, name: Option<&str>) -> Result<Self> {
        let mut all = Self::open_all(archive).await?;
        let names = all.iter().map(|one| one.name.as_str()).collect::<Vec<_>>().join(", ");
        all.retain(|one| name.is_none_or(|name| one.name == name));
        all.pop().filter(|_| all.is_empty()).with_context(|| {
            format!("--namespace takes one of {names}; --list shows when each was archived")
        })
    }

    /// Leaves out all timelines but one.
    pub(crate) fn choose_timeline(&mut self, number: u64) -> Result<()> {
        self.timelines.retain(|timeline| timeline.number == number);
        ensure!(!self.timelines.is_empty(), "{} has no timeline {number}; see --list", self.name);
        Ok(())
    }

    /// Returns what can be restored with the number of its timeline, the oldest first.
    pub(crate) fn moments(&self) -> impl Iterator<Item = (u64, Moment)> {
        self.timelines
            .iter()
            .flat_map(|one| one.catalog.moments().into_iter().map(|range| (one.number, range)))
    }

    /// Reads all images and edits. Fails if the store does.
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
            let ranges = catalog.moments().into_iter();
            found.txns +=
                ranges.map(|range| range.last.0.abs_diff(range.image.txid.0)).sum::<u64>();
            found.problems.extend(catalog.gaps().into_iter().map(|gap| gap_text(store, gap)));
        }
        Ok(found)
    }

    /// Returns what made a path disappear, the oldest first; for `DIRECTORY/*`, anything in it.
    pub(crate) async fn changes(&self, path: &str) -> Result<Vec<Disappearance>> {
        let directory = path.strip_suffix("/*");
        let is_wanted = |change: &Change| {
            change.concerns(path) || directory.is_some_and(|it| change.takes_from(it))
        };
        let mut found = Vec::new();
        for Timeline { store, catalog, number, .. } in &self.timelines {
            let mut next = TxId(0);
            for piece in &catalog.pieces {
                let mut ops = OpStream::of_piece(store, piece).await?;
                ops.skip_to(next).await?;
                while let Some(op) = ops.next_op().await? {
                    next = op.txid.next();
                    let Meaning { at_ms, change, .. } = Meaning::of(&op);
                    if let Some(change) = change.filter(is_wanted) {
                        found.push(Disappearance {
                            timeline: *number,
                            txid: op.txid,
                            at_ms,
                            change,
                        });
                    }
                }
            }
        }
        Ok(found)
    }

    /// Makes a NameNode's directory of that moment in `into`, which must not have a namespace. One
    /// deletion can be left out.
    pub(crate) async fn restore(
        &self,
        target: Target,
        without: Option<TxId>,
        into: &Path,
    ) -> Result<Restored> {
        ensure_free(into)?;
        let (timeline, last) = self.find(target).await?;
        let Timeline { store, catalog, .. } = timeline;
        // An image that has the deletion is of no use.
        let (mut image, mut pieces) = catalog.way_to(last, without.map_or(last, TxId::previous))?;
        if let Some(without) = without {
            ensure_it_fits(store, &pieces, without, last).await?;
        }
        let later = catalog.gaps().into_iter().filter(|(first, _)| *first == last.next());
        let mut warnings: Vec<_> = later.map(|gap| gap_text(store, gap)).collect();
        let written = async {
            let (mut directory, namespace) = loop {
                let directory = NameDirectory::begin(into)?;
                let added = async {
                    directory.add_image(store, image).await?;
                    timeline.namespace(image).await
                };
                match (added.await, catalog.way_to(last, image.txid.previous())) {
                    (Err(error), Ok(longer)) if is_damage(&error) => {
                        warnings.push(format!("{error:#}; an older image was taken"));
                        (image, pieces) = longer;
                    }
                    (added, _) => break (directory, added?),
                }
            };
            let mut next = image.txid.next();
            for piece in pieces {
                let until = piece.last.min(last);
                let added = directory.add_edits(store, piece, (next, until), without).await;
                added.map_err(|error| match is_damage(&error) {
                    true => {
                        anyhow::anyhow!("{error:#}; --to-txid {} needs none of it", next.previous())
                    }
                    false => error,
                })?;
                next = until.next();
            }
            let at_ms = directory.at_ms;
            directory.finish(last, &namespace)?;
            let (directory, timeline) = (into.to_owned(), timeline.number);
            anyhow::Ok(Restored { directory, timeline, last, at_ms, namespace, warnings })
        };
        written.await.with_context(|| format!("cannot restore to {}", into.display()))
    }

    async fn find(&self, target: Target) -> Result<(&Timeline, TxId)> {
        let newest = self.timelines.last().context("the archive is empty")?;
        match target {
            Target::Newest => {
                Ok((newest, newest.catalog.moments_after(newest.newest_image()?).last))
            }
            Target::Transaction(txid) => {
                let has = |timeline: &&Timeline| timeline.catalog.way_to(txid, txid).is_ok();
                let mut found = self.timelines.iter().filter(has);
                let first = found.next().unwrap_or(newest);
                if let Some(other) = found.next_back() {
                    bail!(
                        "timelines {} and {} both have a transaction {txid}: choose one with --timeline; see --list",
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

/// Whether the content of an object is at fault, and neither the store nor the local disk.
fn is_damage(error: &anyhow::Error) -> bool {
    let of_disk =
        error.root_cause().downcast_ref::<std::io::Error>().and_then(std::io::Error::raw_os_error);
    !error.is::<StoreError>() && of_disk.is_none()
}

/// Returns the damage of an object. One that `--keep` has deleted meanwhile has none.
async fn damage(store: &Store, name: &str, read: Result<()>) -> Result<Option<String>> {
    match read {
        Err(error) if is_damage(&error) => Ok(Some(format!("{error:#}"))),
        Err(error) if store.has(name).await.unwrap_or(true) => Err(error),
        _ => Ok(None),
    }
}

fn gap_text(store: &Store, (first, last): (TxId, TxId)) -> String {
    format!("{store}: edits are missing, so transactions {first} to {last} cannot be restored")
}

/// Checks that what was done after a deletion can also be done without it.
async fn ensure_it_fits(store: &Store, pieces: &[&Piece], without: TxId, last: TxId) -> Result<()> {
    let (mut deleted, mut next) = (None::<String>, without);
    for piece in pieces.iter().filter(|piece| piece.last >= without) {
        let mut ops = OpStream::of_piece(store, piece).await?;
        ops.skip_to(next).await?;
        while let Some(op) = ops.next_op().await?.filter(|op| op.txid <= last) {
            next = op.txid.next();
            let Meaning { change, made, .. } = Meaning::of(&op);
            let Some(path) = &deleted else {
                let Some(Change::Deleted(path)) = change else {
                    bail!(
                        "transaction {without} deletes no file or directory; --deleted PATH finds the one that does"
                    );
                };
                deleted = Some(path);
                continue;
            };
            let is_taken = made.is_some_and(|made| is_within(&made, path));
            let is_gone = change.is_some_and(|change| change.concerns(path));
            ensure!(
                !is_taken && !is_gone,
                "{path} cannot be left alone: transaction {} makes or removes it again. Restore the \
                 moment before {without} instead, with --to-txid {}",
                op.txid,
                without.previous()
            );
        }
    }
    ensure!(deleted.is_some(), "transaction {without} is not before the moment to restore");
    Ok(())
}
