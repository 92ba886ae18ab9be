//! Plans a restore, and writes the resulting NameNode directory.

use std::path::Path;

use anyhow::{Context, Result, anyhow};
use hadoop_process::tools::time::now_ms;
use journalnode_log::editlog::Op;
use journalnode_log::editlog::operation::{Bookkeeping, Meaning};
use journalnode_log::types::{LayoutVersion, TxId};

use super::Target;
use super::epilogue::{Epilogue, Hold};
use super::fsimage::ImageFacts;
use super::name_directory::NameDirectory;
use super::paths::{NameFilter, PathIndex, PathMap};
use super::restored_tree::RestoredTree;
use super::undo::{UndoRequest, UndoneDeletion};
use crate::archive::catalog::{Image, Piece};
use crate::archive::edits::OpStream;
use crate::archive::namespace::Namespace;
use crate::archive::reservation::{choose_id, sequence_number};
use crate::archive::store::is_damage;
use crate::archive::timeline::Timeline;

/// The restore that the operator has requested.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct RestoreRequest {
    pub(crate) target: Target,
    pub(crate) without: UndoRequest,
}

/// A restore point, and the objects that are needed to restore it.
pub(crate) struct RestorePlan<'a> {
    pub(super) timeline: &'a Timeline,
    pub(crate) last: TxId,
    pub(crate) undone: Vec<UndoneDeletion>,
    /// The renames that follow the restore point, in their order. They replace newer files.
    pub(crate) renames: Vec<(String, String)>,
    /// The reason why the renames that replace deletions could not be checked.
    pub(crate) unchecked: Option<String>,
    /// Problems that do not prevent the restore.
    pub(crate) warnings: Vec<String>,
    route: Route<'a>,
}

/// An fsimage, the edits that follow it, and values collected from those edits.
struct Route<'a> {
    image: &'a Image,
    pieces: Vec<&'a Piece>,
    /// The timestamp of the last operation that has a timestamp.
    at_ms: Option<u64>,
    highest_id: i64,
    allocated_blocks: u64,
    /// Whether the last rolling upgrade operation in the edits starts an upgrade; `None` if the
    /// edits contain no rolling upgrade operation.
    starts_upgrade: Option<bool>,
}

/// The state of a rolling upgrade at the restore point.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub(crate) enum RollingUpgrade {
    None,
    /// The directory has the rollback image, or the NameNodes will create it.
    InProgress,
    /// The archive lacks the rollback image, so the NameNodes will lose the rolling upgrade state.
    /// The upgrade may also have been rolled back, because a rollback only renames its fsimage.
    WithoutRollback,
}

/// A complete directory that has not been renamed to `current` yet.
pub(crate) struct Written {
    pub(crate) directory: NameDirectory,
    pub(crate) namespace: Namespace,
    pub(crate) rolling_upgrade: RollingUpgrade,
}

impl<'a> RestorePlan<'a> {
    /// Builds the plan by reading the edits that the restore needs. Writes nothing.
    pub(super) async fn new(
        timeline: &'a Timeline,
        last: TxId,
        request: &RestoreRequest,
    ) -> Result<Self> {
        // An fsimage that already includes one of the deletions cannot be used.
        let before =
            request.without.txids.iter().map(|range| range.start().previous()).fold(last, Ord::min);
        let route = Route::read(timeline, last, before).await?;
        let (undone, unchecked) = request.without.plan(timeline, route.image, last).await?;
        let (renames, warnings) = Default::default();
        Ok(Self { timeline, last, undone, renames, unchecked, warnings, route })
    }

    /// Returns the contents of these directories and of the recovered paths, before the `renames`.
    pub(crate) async fn restored_tree(&self, directories: &[String]) -> Result<RestoredTree> {
        let mut filter = NameFilter::default();
        let deleted = self.undone.iter().map(|deletion| &deletion.path);
        directories.iter().chain(deleted).for_each(|path| filter.add_subtree(path));
        RestoredTree::read(self.timeline, self.route.image, self.last, &self.undone, filter).await
    }

    /// Returns the undone deletions, each with the path of its entry after the `renames`.
    pub(crate) fn recovered_paths(&self) -> impl Iterator<Item = (&UndoneDeletion, String)> {
        let renames = PathMap(self.renames.iter().map(|(from, to)| (from.clone(), to)).collect());
        self.undone.iter().map(move |deletion| {
            let path = &deletion.restored_path;
            let moved = renames.above(path).next();
            let moved = moved.map(|(from, to)| format!("{to}{}", &path[from.len()..]));
            (deletion, moved.unwrap_or_else(|| path.clone()))
        })
    }

    /// Returns the selected paths that exist at the restore point, before any deletion is undone.
    pub(super) async fn index(&self, filter: NameFilter) -> Result<PathIndex> {
        let image = self.route.image;
        let mut index = PathIndex::load(self.timeline, image, self.last, filter).await?;
        self.timeline.scan(image.txid.next()..=self.last, |op| drop(index.apply(op))).await?;
        Ok(index)
    }

    pub(crate) fn timeline_number(&self) -> u64 {
        self.timeline.number
    }

    /// Returns the last timestamp in the edits or, if there is none, the time of the fsimage.
    pub(crate) fn at_ms(&self) -> u64 {
        self.route.at_ms.unwrap_or(self.route.image.written_ms)
    }

    /// Returns the compressed size of the objects that [`Self::write`] reads.
    pub(crate) fn download_bytes(&self) -> u64 {
        self.route.image.bytes + self.route.pieces.iter().map(|piece| piece.bytes).sum::<u64>()
    }

    /// Writes the restored NameNode directory into `parent`. The restored edit log also creates the
    /// files that keep a NameNode in safe mode.
    pub(crate) async fn write(&mut self, parent: &Path, hold: Hold) -> Result<Written> {
        let written = async {
            let (mut directory, facts, mut namespace) = self.write_image(parent).await?;
            let rolling_upgrade =
                self.add_rollback_image(&directory, facts, &mut namespace).await?;
            for piece in &self.route.pieces {
                let (store, until) = (&self.timeline.store, piece.last.min(self.last));
                directory.add_edits(store, piece, until, &self.undone).await?;
            }
            let Route { highest_id, allocated_blocks, .. } = self.route;
            let epilogue = Epilogue {
                now_ms: now_ms(),
                reserved_id: choose_id(now_ms(), highest_id.max(facts.highest_id)),
                max_blocks: facts.max_blocks + allocated_blocks,
                recovered_path: self.undone.first().map(|undone| undone.restored_path.clone()),
                renames: &self.renames,
            };
            epilogue.write(&mut directory, hold)?;
            directory.complete(&namespace)?;
            anyhow::Ok(Written { directory, namespace, rolling_upgrade })
        };
        written.await.with_context(|| format!("cannot restore to {}", parent.display()))
    }

    /// Writes the fsimage, falling back to older fsimages if the newer ones are damaged.
    async fn write_image(
        &mut self,
        parent: &Path,
    ) -> Result<(NameDirectory, ImageFacts, Namespace)> {
        let Timeline { store, catalog, .. } = self.timeline;
        loop {
            let image = self.route.image;
            let written = async {
                let namespace = self.timeline.namespace(image).await?;
                let layout_version = LayoutVersion(namespace.layout_version);
                let directory = NameDirectory::begin(parent, image.txid, layout_version)?;
                let facts = directory.add_image(store, image, "fsimage").await?;
                Ok((directory, facts, namespace))
            };
            let before = image.txid.previous();
            match written.await {
                Err(error) if is_damage(&error) && catalog.route_to(self.last, before).is_ok() => {
                    self.warnings.push(format!("{error:#}; using an older fsimage instead"));
                    self.route = Route::read(self.timeline, self.last, before).await?;
                }
                written => return written,
            }
        }
    }

    /// Adds the rollback image if the fsimage was saved during a rolling upgrade that is still in
    /// progress. A NameNode retains the rolling upgrade state only while it has the rollback image.
    /// Also sets `namespace` to the rollback image's metadata, because VERSION keeps the layout of
    /// the old release until the upgrade is finalized.
    async fn add_rollback_image(
        &self,
        directory: &NameDirectory,
        facts: ImageFacts,
        namespace: &mut Namespace,
    ) -> Result<RollingUpgrade> {
        let starts_inside = facts.rolling_upgrade_start_ms.is_some() || namespace.is_rollback_image;
        match self.route.starts_upgrade {
            Some(true) => return Ok(RollingUpgrade::InProgress),
            None if starts_inside => {}
            _ => return Ok(RollingUpgrade::None),
        }
        let images = self.timeline.catalog.images.iter().rev();
        for image in images.filter(|image| image.txid <= self.route.image.txid) {
            let described = self.timeline.namespace(image).await;
            let Some(old) = described.ok().filter(|old| old.is_rollback_image) else { continue };
            let added = directory.add_image(&self.timeline.store, image, "fsimage_rollback").await;
            // The rollback image of an earlier upgrade would roll back much further than expected.
            if added?.rolling_upgrade_start_ms == facts.rolling_upgrade_start_ms {
                *namespace = old;
                return Ok(RollingUpgrade::InProgress);
            }
            directory.remove_image(image, "fsimage_rollback")?;
            break;
        }
        Ok(RollingUpgrade::WithoutRollback)
    }
}

impl<'a> Route<'a> {
    /// Selects the newest fsimage that contains no transaction after `before`, and reads the edits
    /// that follow it.
    async fn read(timeline: &'a Timeline, last: TxId, before: TxId) -> Result<Self> {
        let (image, pieces) = timeline.catalog.route_to(last, before)?;
        let (at_ms, highest_id, allocated_blocks, starts_upgrade) = Default::default();
        let mut route = Self {
            image,
            pieces: pieces.clone(),
            at_ms,
            highest_id,
            allocated_blocks,
            starts_upgrade,
        };
        let mut next = image.txid.next();
        for piece in pieces {
            let read = async {
                let mut ops = OpStream::of_piece(&timeline.store, piece).await?;
                ops.skip_to(next).await?;
                while let Some(op) = ops.next_op().await?.filter(|op| op.txid <= last) {
                    route.add(&op);
                }
                anyhow::Ok(())
            };
            read.await.map_err(|error| match is_damage(&error) {
                true => anyhow!(
                    "{error:#}; if `journalnode archive --repair` cannot replace it, use --to-txid {} to \
                     stop before the damaged segment",
                    next.previous()
                ),
                false => error,
            })?;
            next = piece.last.next();
        }
        Ok(route)
    }

    fn add(&mut self, op: &Op) {
        self.at_ms = Meaning::of(op).at_ms.or(self.at_ms);
        match Bookkeeping::of(op) {
            Some(Bookkeeping::BlockAllocated(id)) => {
                self.highest_id = self.highest_id.max(sequence_number(id));
                self.allocated_blocks += 1;
            }
            Some(Bookkeeping::GenerationStampSet(stamp)) => {
                self.highest_id = self.highest_id.max(stamp);
            }
            Some(Bookkeeping::RollingUpgradeStarted) => self.starts_upgrade = Some(true),
            Some(Bookkeeping::RollingUpgradeFinalized) => self.starts_upgrade = Some(false),
            _ => {}
        }
    }
}
