//! The archiver: chooses the timeline, and copies edits and fsimages into it concurrently.

mod follower;
mod journal_source;
mod namenode_source;
mod open_segment;
mod repair;

use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use hadoop_peers::state::{Archive, ArchiverStatus, FailedParts, Text};
use hadoop_process::logging::without_error_codes;
use hadoop_process::task;
use hadoop_process::tools::time::now_ms;
use journalnode_log::types::TxId;
use tokio::time::Instant;
use tokio_util::task::AbortOnDropHandle;
use tracing::{debug, info, warn};

use self::follower::Follower;
use self::namenode_source::NameNodeSource;
use self::repair::Repair;
use super::catalog::Image;
use super::cluster::Cluster;
use super::generation::{Generation, is_epoch_of_restore};
use super::namespace::Namespace;
use super::store::{Store, StoreError};
use super::timeline::Timeline;

pub(crate) use self::journal_source::{JournalSource, SegmentCopy};
pub(crate) use self::open_segment::{OpenSegment, Position, Wanted};

/// The minimum interval between two requests for a newer fsimage.
const IMAGE_INTERVAL: Duration = Duration::from_secs(600);

/// The interval between status reports to the JournalNodes.
const ANNOUNCEMENT_INTERVAL: Duration = Duration::from_secs(10);

/// The maximum number of superseded partial segments that a continuously running archiver deletes
/// in one pass. The limit keeps the cleanup after a roll from delaying new edits.
const MAX_REMOVALS_PER_PASS: usize = 8;

/// The interval at which expired backups are deleted.
const CLEAN_UP_INTERVAL: Duration = Duration::from_secs(600);

/// The name under which a failure of [`Repair`] is reported.
const REPAIR_PART: &str = "the check of archived segments";

/// The settings of an archiver.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct ArchiverOptions {
    /// The retention period of restore points; `None` to keep them forever.
    pub(crate) keep: Option<Duration>,
    /// Whether the archiver runs a single pass, which must not defer any work.
    pub(crate) is_once: bool,
    /// The number of archived segments that a pass may check in order to replace missing and
    /// damaged segments.
    pub(crate) checked_segments: usize,
}

/// Copies fsimages and edits to an archive.
pub(crate) struct Archiver {
    archive: Store,
    options: ArchiverOptions,
    cluster: Cluster,
    journal: JournalSource,
    namenodes: Arc<NameNodeSource>,
    follower: Option<Follower>,
    /// The namespace folder and the timeline number that the archiver last followed.
    followed: Option<(String, u64)>,
    /// The fsimage upload in progress for the followed timeline. The upload may take minutes, and
    /// does not delay the archiving of edits.
    image: Option<ImageUpload>,
    image_requested_at: Option<Instant>,
    /// The folder of the cluster's last known namespace.
    folder: Option<String>,
    cleaned_up: Option<Instant>,
    repair: Repair,
    shown: Archive,
    announced: Option<Instant>,
    has_image_failed: bool,
    /// The failures that do not stop the archiving of edits.
    pub(crate) failed_parts: FailedParts,
}

type ImageUpload = AbortOnDropHandle<Result<Option<(Image, Namespace)>>>;

/// The result of a pass.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Progress {
    /// The last transaction that can be restored.
    pub(crate) last: TxId,
    /// The time that Hadoop's JournalNodes took to resend the already archived part of the
    /// in-progress segment.
    pub(crate) reading: Duration,
}

impl Archiver {
    pub(crate) fn new(cluster: &Cluster, archive: Store, options: ArchiverOptions) -> Self {
        let shown = Archive { place: archive.to_string().into(), ..Archive::default() };
        Self {
            archive,
            options,
            cluster: cluster.clone(),
            journal: JournalSource::new(cluster),
            namenodes: Arc::new(NameNodeSource::new(cluster)),
            follower: None,
            followed: None,
            image: None,
            image_requested_at: None,
            folder: None,
            cleaned_up: None,
            repair: Repair::default(),
            shown,
            announced: None,
            has_image_failed: false,
            failed_parts: FailedParts::default(),
        }
    }

    /// Reports the result of the pass that began at `begun_ms` to the JournalNodes. If the pass
    /// succeeded, the report carries the snapshot failure, if any.
    pub(crate) async fn announce(
        &mut self,
        begun_ms: u64,
        done: &Result<Progress>,
        snapshot_failure: Option<String>,
    ) {
        let error = done.as_ref().err().map(|error| format!("{error:#}"));
        let readable = |text: String| Text::from(without_error_codes(&text));
        let snapshot_failure = snapshot_failure.filter(|_| done.is_ok()).map(readable);
        // `/overview.json` has no key for a snapshot failure, and shows only the error.
        let error = error.map(readable).or_else(|| snapshot_failure.clone());
        let has_changed = error != self.shown.error;
        self.shown.error = error;
        if let Ok(progress) = done {
            self.shown.at_ms = begun_ms;
            self.shown.last_txid = u64::try_from(progress.last.0).ok();
        }
        let is_due = self.announced.is_none_or(|at| at.elapsed() >= ANNOUNCEMENT_INTERVAL);
        if has_changed || is_due {
            self.announced = Some(Instant::now());
            let status = ArchiverStatus {
                archive: self.shown.clone(),
                snapshot_failure,
                failed_parts: self.failed_parts.list(),
            };
            self.journal.announce(&status).await;
        }
    }

    /// Copies new edits and fsimages, and deletes expired backups.
    pub(crate) async fn copy(&mut self) -> Result<Progress> {
        let mut copied = self.copy_new_data().await;
        let store_failure = copied.as_ref().err().filter(|error| error.is::<StoreError>());
        let mut is_worth_retrying =
            store_failure.is_some_and(|error| self.archive.reconnect(error));
        // Clean up even after a failure, because the backup location may be full.
        if self.folder.is_some()
            && self.cleaned_up.is_none_or(|at| at.elapsed() >= CLEAN_UP_INTERVAL)
        {
            self.cleaned_up = Some(Instant::now());
            is_worth_retrying |= store_failure.is_some() && self.options.keep.is_some();
            let cleaned = self.clean_up().await;
            self.failed_parts.record("the deletion of old backups", cleaned.as_ref().err());
            match cleaned {
                Err(error) if self.options.is_once && copied.is_ok() => return Err(error),
                Err(error) => {
                    warn!(target: crate::LOG_TARGET, "cannot delete old backups: {error:#}");
                }
                Ok(()) => {}
            }
        }
        if is_worth_retrying {
            copied = self.copy_new_data().await;
        }
        copied
    }

    async fn clean_up(&mut self) -> Result<()> {
        let Some(folder) = &self.folder else { return Ok(()) };
        let parent = self.archive.folder(folder);
        if let Err(error) = parent.remove_abandoned_uploads() {
            debug!(target: crate::LOG_TARGET, "cannot search {parent} for interrupted uploads: {error}");
        }
        let Some(keep) = self.options.keep else { return Ok(()) };
        let mut listed = match self.follower {
            Some(_) => None,
            None => Timeline::newest(&parent).await?,
        };
        let followed = self.follower.as_mut().map(|follower| &mut follower.timeline);
        let Some(timeline) = followed.or(listed.as_mut()) else { return Ok(()) };
        timeline.prune(now_ms().saturating_sub(keep.as_millis() as u64)).await?;
        timeline.thin_out_images(now_ms()).await
    }

    async fn copy_new_data(&mut self) -> Result<Progress> {
        // An uploaded fsimage is added only after a later pass has confirmed that the journal still
        // continues this timeline.
        let is_image_ready = self.image.as_ref().is_some_and(ImageUpload::is_finished);
        let (mut follower, reading) = self.copy_edits().await?;
        if is_image_ready {
            self.finish_image(&mut follower).await?;
        }
        self.begin_image(&follower)?;
        if self.options.is_once {
            self.finish_image(&mut follower).await?;
        }
        let follower = self.follower.insert(follower);
        if self.repair.is_listing_due() {
            self.failed_parts.clear(REPAIR_PART);
        }
        if self.options.checked_segments > 0
            && let Err(error) =
                self.repair.run(follower, &self.journal, self.options.checked_segments).await
        {
            if self.options.checked_segments == usize::MAX {
                // A retry has to check all segments again.
                self.repair = Repair::default();
                return Err(error.context("the repair is incomplete"));
            }
            warn!(target: crate::LOG_TARGET, "cannot check the archived segments: {error:#}");
            // `status` reports an outage of the JournalNodes separately.
            if error.is::<StoreError>() {
                self.failed_parts.set(REPAIR_PART, error);
            }
        }
        let timeline = &mut follower.timeline;
        let most = if self.options.is_once { usize::MAX } else { MAX_REMOVALS_PER_PASS };
        // A bucket may forbid deletions, which does not make the backup invalid.
        if let Err(error) = timeline.remove_replaced(most).await {
            warn!(target: crate::LOG_TARGET, "{error:#}");
        }
        let last = timeline.catalog.range_after(timeline.newest_image()?).last;
        if timeline.catalog.newest().is_some_and(|newest| newest.last > last) {
            self.image_requested_at = None;
            bail!(
                "edits are missing after transaction {last}; new restore points will be available \
                 once the next NameNode checkpoint has been archived"
            );
        }
        Ok(Progress { last, reading })
    }

    async fn copy_edits(&mut self) -> Result<(Follower, Duration)> {
        if let Some(mut follower) = self.follower.take() {
            match follower.copy_edits(&self.journal).await {
                Ok(reading) => return Ok((follower, reading)),
                Err(error) if error.is::<StoreError>() => return Err(error),
                Err(error) => {
                    debug!(target: crate::LOG_TARGET,
                        "comparing the journal with the archive again after an error: {error:#}"
                    );
                }
            }
        }
        let mut follower = self.open().await?;
        let followed = Some((follower.namespace.folder(), follower.timeline.number));
        if self.followed != followed {
            info!(target: crate::LOG_TARGET, "archiving to {}", follower.timeline.store);
            (self.followed, self.image, self.repair) = (followed, None, Repair::default());
        }
        self.folder = Some(follower.namespace.folder());
        let reading = follower.copy_edits(&self.journal).await?;
        Ok((follower, reading))
    }

    /// Finds the timeline that matches the journal's history, or starts a new timeline.
    async fn open(&mut self) -> Result<Follower> {
        let mut folders = self.archive.folders().await?;
        folders.retain(|name| Namespace::is_folder(name));
        ensure!(
            self.followed.as_ref().is_none_or(|(folder, _)| folders.contains(folder)),
            "the backup location {} no longer contains the archive; mount its disk, or restart the \
             archiver to start a new archive",
            self.archive
        );
        let epoch = self.journal.epoch().await?;
        let c_time = self.journal.c_time().await?;
        let namespace = match self.cluster.namespace().await {
            Ok(namespace) => namespace,
            Err(namenode_error) => {
                let follower = self.open_without_namenodes(&folders, c_time, epoch).await?;
                return follower
                    .ok_or(namenode_error)
                    .context("the journal does not match any archived timeline");
            }
        };
        self.journal.ensure_serves(&namespace).await?;
        // Until a NameNode has accepted the restored journal, an fsimage may be of the old history.
        ensure!(!is_epoch_of_restore(epoch), "no NameNode has become active since the restore");
        let parent = self.archive.folder(self.folder.insert(namespace.folder()));
        let newest = Timeline::newest(&parent).await?;
        // Concurrent archivers choose the same number.
        let number = newest.as_ref().map_or(1, |timeline| timeline.number + 1);
        if let Some(timeline) = newest {
            let why = match Follower::open(timeline, c_time, epoch).await {
                Ok(old) if !old.namespace.is_same(&namespace) => {
                    "HDFS was upgraded or rolled back".to_owned()
                }
                Ok(old) if old.is_continued(&self.journal).await? => return Ok(old),
                Ok(_) => "the namespace was restored or rolled back".to_owned(),
                Err(error) if error.is::<StoreError>() => return Err(error),
                Err(damage) => format!("{damage:#}"),
            };
            warn!(target: crate::LOG_TARGET, "{why}; starting timeline {number} and keeping the old timeline");
        } else if !folders.is_empty() && !folders.contains(&namespace.folder()) {
            warn!(target: crate::LOG_TARGET,
                "namespace {} is new to this archive, possibly because the NameNode was \
                 reformatted; the existing namespaces are kept",
                namespace.folder()
            );
        }
        let timeline = Timeline::read(&parent, number).await?;
        Follower::open(self.start(timeline, &namespace, epoch).await?, c_time, epoch).await
    }

    /// Stores the first fsimage of a timeline.
    async fn start(
        &mut self,
        mut timeline: Timeline,
        namespace: &Namespace,
        epoch: u64,
    ) -> Result<Timeline> {
        let image = self.namenodes.copy_newest(&timeline.store, namespace, None).await?;
        self.add_image(&mut timeline, image.context("no NameNode has an fsimage yet")?, epoch)
            .await?;
        self.image_requested_at = Some(Instant::now());
        Ok(timeline)
    }

    async fn add_image(
        &self,
        timeline: &mut Timeline,
        (image, namespace): (Image, Namespace),
        epoch: u64,
    ) -> Result<()> {
        self.journal.ensure_epoch(epoch).await?;
        let owner = Some(self.cluster.owner());
        let generation = Some(Generation::of_epoch(epoch));
        timeline.add_image(image, &Namespace { owner, generation, ..namespace }).await
    }

    /// Returns the folder of the namespace that the archiver last found in the cluster.
    pub(crate) fn folder(&self) -> Option<&str> {
        self.folder.as_deref()
    }

    /// Finds the timeline without calling a NameNode. After an incident the NameNodes may be
    /// stopped, but the last edits can still be archived.
    async fn open_without_namenodes(
        &self,
        folders: &[String],
        c_time: i64,
        epoch: u64,
    ) -> Result<Option<Follower>> {
        let mut failure = None;
        for folder in folders {
            let continued = async {
                let Some(timeline) = Timeline::newest(&self.archive.folder(folder)).await? else {
                    return Ok(None);
                };
                let follower = Follower::open(timeline, c_time, epoch).await?;
                if follower.namespace.storage_info().c_time != c_time {
                    return Ok(None);
                }
                self.journal.ensure_serves(&follower.namespace).await?;
                Ok(follower.is_continued(&self.journal).await?.then_some(follower))
            };
            match continued.await {
                Ok(None) => {}
                Err(error) => failure = Some(error),
                found => return found,
            }
        }
        failure.map_or(Ok(None), Err)
    }

    fn begin_image(&mut self, Follower { timeline, namespace, .. }: &Follower) -> Result<()> {
        if self.image.is_some()
            || self.image_requested_at.is_some_and(|at| at.elapsed() < IMAGE_INTERVAL)
        {
            return Ok(());
        }
        self.image_requested_at = Some(Instant::now());
        let namenodes = Arc::clone(&self.namenodes);
        let known = timeline.newest_image()?.txid;
        let store = timeline.store.clone();
        let namespace = namespace.clone();
        let upload = async move { namenodes.copy_newest(&store, &namespace, Some(known)).await };
        self.image = Some(AbortOnDropHandle::new(task::spawn(upload)));
        Ok(())
    }

    async fn finish_image(&mut self, follower: &mut Follower) -> Result<()> {
        let Some(upload) = self.image.take() else { return Ok(()) };
        let uploaded = upload.await?;
        // A single failed download may be due to a restart of the NameNodes.
        let is_repeated = std::mem::replace(&mut self.has_image_failed, uploaded.is_err());
        let failure =
            uploaded.as_ref().err().filter(|error| is_repeated || error.is::<StoreError>());
        self.failed_parts.record("the archiving of fsimages", failure);
        match uploaded {
            Ok(Some(image)) => {
                self.add_image(&mut follower.timeline, image, follower.epoch).await?;
            }
            Ok(None) => {}
            Err(error) if self.options.is_once && error.is::<StoreError>() => {
                self.image_requested_at = None;
                return Err(error.context("the edits were archived, but a newer fsimage was not"));
            }
            // Edits are archived without the new fsimage, and the next fsimage may come from
            // another NameNode.
            Err(error) => {
                self.archive.reconnect(&error);
                warn!(target: crate::LOG_TARGET, "cannot archive a newer fsimage: {error:#}");
            }
        }
        Ok(())
    }
}
