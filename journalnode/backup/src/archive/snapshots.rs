//! Maintains rolling HDFS snapshots. Only a snapshot preserves the blocks of a deleted file.

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::{Result, anyhow, bail};
use futures_util::future::join_all;
use hadoop_ipc::client::ClientError;
use hadoop_peers::file_system::{DirectoryEntry, FileSystemClient};
use hadoop_peers::reason;
use hadoop_peers::snapshots::{SNAPSHOT_PREFIX, snapshot_bug_warning};
use hadoop_process::tools::time::{compact_utc, now_ms, parse_utc};
use itertools::Itertools;
use tracing::info;

use super::cluster::Cluster;
use crate::archive::hdfs_path::is_within;

/// The maximum number of directories that an error message lists.
const LISTED_DIRECTORIES: usize = 10;

/// The reason for each directory that has no current snapshot.
pub(crate) type SnapshotFailures = BTreeMap<String, String>;

/// The release that each NameNode has last reported.
pub(crate) type Releases = BTreeMap<String, String>;

/// The snapshots that the operator has requested.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct SnapshotPolicy {
    pub(crate) directories: Vec<String>,
    pub(crate) interval: Duration,
    pub(crate) keep: Duration,
}

impl SnapshotPolicy {
    /// Returns the start of the interval that contains `at_ms`. Snapshots are named after this
    /// time, so concurrent archivers choose the same name.
    pub(crate) fn slot_ms(&self, at_ms: u64) -> u64 {
        at_ms - at_ms % (self.interval.as_secs().max(1) * 1000)
    }

    /// Creates the snapshots for the current interval, and deletes expired snapshots.
    pub(crate) async fn apply(
        &self,
        cluster: &Cluster,
        releases: &mut Releases,
    ) -> SnapshotFailures {
        let hdfs = safe_active(cluster, releases).await;
        let mut names = cluster.namenodes.iter().map(|namenode| namenode.name.as_str());
        let silent = names.find(|name| !releases.contains_key(*name));
        let (name, mut failures) = (snapshot_name(self.slot_ms(now_ms())), SnapshotFailures::new());
        for directory in &self.directories {
            // A snapshot covers the directories below its root, and HDFS forbids nesting.
            let roots = self.directories.iter().filter(|root| is_within(directory, root));
            let failure = match &hdfs {
                Ok(hdfs) => self
                    .apply_to(hdfs, roots.min().unwrap_or(directory), &name, silent)
                    .await
                    .err()
                    .map(|error| error.to_string()),
                Err(error) => Some(error.to_string()),
            };
            failures.extend(failure.map(|why| (directory.clone(), why)));
        }
        failures
    }

    /// `silent` is a NameNode that has never reported its release. That NameNode will replay each
    /// deletion, so nothing is deleted. Creating a snapshot is safe in every release.
    async fn apply_to(
        &self,
        hdfs: &FileSystemClient,
        directory: &str,
        name: &str,
        silent: Option<&str>,
    ) -> Result<()> {
        let explain = |error: ClientError| anyhow!(reason(&error));
        let list = async || hdfs.snapshots(directory).await.map_err(explain);
        let has = |listed: &[DirectoryEntry]| listed.iter().any(|snapshot| snapshot.name == name);
        // `/.snapshot` can be listed even if snapshots of the root are not allowed.
        let allowed = hdfs.snapshottable_directories().await.map_err(explain)?;
        if !allowed.iter().any(|root| root == directory) {
            ensure_not_nested(directory, &allowed)?;
            hdfs.allow_snapshots(directory).await.map_err(explain)?;
            info!(target: crate::LOG_TARGET, "enabled snapshots on {directory}");
        }
        let created = match has(&list().await?.unwrap_or_default()) {
            true => Ok(()),
            false => hdfs.create_snapshot(directory, name).await,
        };
        // Another archiver may have created or deleted the same snapshot meanwhile.
        let snapshots = list().await?.unwrap_or_default();
        if !has(&snapshots) {
            return Err(created.err().map_or_else(
                || anyhow!("the directory or its new snapshot does not exist"),
                explain,
            ));
        }
        for old in expired(&snapshots, name, self.keep) {
            if let Some(silent) = silent {
                bail!(
                    "new snapshots are created, but expired snapshots are not deleted, because \
                     the Hadoop release of {silent} is unknown. Start that NameNode, or remove it \
                     from the configuration"
                );
            }
            if let Err(error) = hdfs.delete_snapshot(directory, &old.name).await
                && list().await?.unwrap_or_default().contains(old)
            {
                return Err(explain(error));
            }
        }
        Ok(())
    }
}

/// Returns the active NameNode, unless a snapshot could damage the namespace. A standby replays the
/// deletion of a snapshot too, and any NameNode can be downgraded between two passes.
async fn safe_active(cluster: &Cluster, releases: &mut Releases) -> Result<FileSystemClient> {
    let calls = cluster.namenodes.iter().map(async |one| (one, one.namespace().await));
    let (responses, active) = tokio::join!(join_all(calls), cluster.active());
    let mut unknown = None;
    for (namenode, response) in responses {
        let name = &namenode.name;
        let is_active =
            active.as_ref().is_ok_and(|it| *it.address() == namenode.configured.address);
        match response {
            Ok(namespace) => drop(releases.insert(name.clone(), namespace.software_version)),
            Err(error) if is_active => {
                unknown = Some(anyhow!("the Hadoop release of {name} is unknown: {error}"));
            }
            // A standby that restarts will replay the deletions, probably with the same release.
            Err(_) => {}
        }
    }
    for (name, release) in releases {
        if let Some(bug) = snapshot_bug_warning(release) {
            bail!(
                "the release of {name} is unsafe, so no snapshot is created or deleted: {bug}. \
                 Remove --snapshot, enable the trash, and keep the existing snapshots until Hadoop \
                 is upgraded"
            );
        }
    }
    unknown.map_or(active, Err)
}

fn ensure_not_nested(directory: &str, snapshottable: &[String]) -> Result<()> {
    const RULE: &str = "HDFS does not allow nested snapshottable directories";
    if let Some(above) = snapshottable.iter().find(|root| is_within(directory, root)) {
        bail!("{RULE}, and {above} is snapshottable. Pass that directory to --snapshot instead");
    }
    let below = snapshottable.iter().filter(|root| is_within(root, directory));
    match below.take(LISTED_DIRECTORIES).join(", ").as_str() {
        "" => Ok(()),
        below => bail!(
            "{RULE}, and snapshots are allowed for {below}. Pass the snapshottable directories and \
             the other subdirectories that you want to protect to --snapshot instead"
        ),
    }
}

/// Returns a name such as `journalnode-20261224T091500Z`.
fn snapshot_name(at_ms: u64) -> String {
    format!("{SNAPSHOT_PREFIX}{}", compact_utc(at_ms))
}

/// Parses the timestamp in the name of a snapshot that was created by an archiver.
pub(super) fn time_of(name: &str) -> Option<u64> {
    let time = name.strip_prefix(SNAPSHOT_PREFIX)?;
    let part = |from: usize, to: usize| time.get(from..to);
    let date = [part(0, 4)?, part(4, 6)?, part(6, 8)?].join("-");
    let clock = [part(9, 11)?, part(11, 13)?, part(13, 15)?].join(":");
    parse_utc(&format!("{date} {clock}")).filter(|at_ms| snapshot_name(*at_ms) == name)
}

/// Returns the archiver's snapshots that are more than `keep` older than the `present` snapshot. A
/// snapshot must be expired by both the archiver's clock and the NameNode's clock, so that a single
/// wrong clock cannot cause a deletion.
fn expired<'a>(
    snapshots: &'a [DirectoryEntry],
    present: &str,
    keep: Duration,
) -> Vec<&'a DirectoryEntry> {
    let times = |snapshot: &DirectoryEntry| Some([time_of(&snapshot.name)?, snapshot.modified_ms]);
    let present = snapshots.iter().find(|snapshot| snapshot.name == present).and_then(times);
    let is_expired = |(now, then): ([u64; 2], [u64; 2])| {
        now.iter()
            .zip(then)
            .all(|(now, then)| Duration::from_millis(now.saturating_sub(then)) > keep)
    };
    snapshots
        .iter()
        .filter(|snapshot| present.zip(times(snapshot)).is_some_and(is_expired))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    const HOUR_MS: u64 = 3_600_000;

    fn snapshot(name: &str, hour: u64) -> DirectoryEntry {
        DirectoryEntry { name: name.to_owned(), bytes: 0, modified_ms: hour * HOUR_MS }
    }

    #[test]
    fn only_old_snapshots_of_the_archiver_expire() {
        let name = |hour| snapshot_name(hour * HOUR_MS);
        assert_eq!(name(25), "journalnode-19700102T010000Z");
        let snapshots = [
            snapshot(&name(1), 1),
            snapshot("monday", 1),
            snapshot(&format!("{}-keep", name(1)), 1),
            snapshot("journalnode-名前名前名前名前", 1),
            snapshot(&name(2), 29),
            snapshot(&name(6), 6),
            snapshot(&name(30), 30),
        ];
        let day = Duration::from_secs(86_400);
        assert_eq!(expired(&snapshots, &name(30), day), [&snapshots[0]]);
        assert!(expired(&snapshots, &name(31), day).is_empty(), "there is no new snapshot");
    }
}
