use std::collections::BTreeSet;
use std::fs;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use axum::body::Body;
use axum::extract::State;
use axum::http::{Response, StatusCode};
use axum::response::IntoResponse;
use hadoop_peers::state::Standing;
use hadoop_process::logging::without_error_codes;
use journalnode_log::storage::disk::RealDisk;
use journalnode_log::storage::{JournalFiles, StorageError};
use journalnode_log::types::JournalId;
use rustix::fs::{Access, access};
use serde::Serialize;
use tokio::time::timeout;

use super::page::{TEXT, page};
use super::site::Shared;
use crate::journal::{JournalStatus, WriterSigns};

/// A roll aborts a NameNode that lacks a quorum, which `ok-to-stop` for this node rules out.
const ROLL_ADVICE: &str = "Unless dfs.journalnode.restart.request-roll is false, the node \
    requests a roll as soon as that is safe, and logs any obstacle. \
    Run hdfs dfsadmin -rollEdits only if `journalnode ok-to-stop` succeeds on this host";

/// The response body of `/ready`.
#[derive(Debug, Default, PartialEq, Eq, Serialize)]
pub(super) struct Readiness {
    ready: bool,
    /// Journals that are ready: those in `in_step` and those in `idle`.
    journals: Vec<String>,
    /// Journals in service that have an in-progress segment and a recent request from the writer.
    in_step: Vec<String>,
    /// Journals in service that have no active writer, on this node or any other.
    idle: Vec<String>,
    /// Journals that are not formatted yet. Normal in a new cluster.
    waiting: Vec<String>,
    /// The reasons for not being ready.
    reasons: Vec<String>,
    /// All journals that are loaded or have failed to load.
    #[serde(skip)]
    seen: BTreeSet<String>,
}

impl Readiness {
    pub(super) fn new(statuses: &[JournalStatus]) -> Self {
        let mut readiness = Self::default();
        for status in statuses {
            let id = status.id.to_string();
            readiness.seen.insert(id.clone());
            match fault(status) {
                Some(reason) => readiness.reasons.push(reason),
                None if status.is_formatted() => {
                    readiness.add_journal(id, status.standing, status.idle_in);
                }
                None => readiness.waiting.push(id),
            }
        }
        readiness
    }

    fn add_journal(&mut self, id: String, standing: Standing, idle_in: Duration) {
        match standing {
            Standing::InSync => self.in_step.push(id.clone()),
            Standing::Idle => self.idle.push(id.clone()),
            Standing::AwaitingWriter => return self.reasons.push(format!(
                "journal {id} is waiting for the writer: no segment has been started on this node \
                 since the node started or the writer changed, so the writer may be writing a \
                 segment without this node. {ROLL_ADVICE}. The journal will be \
                 considered idle if no request arrives in the next {}s",
                idle_in.as_secs() + 1
            )),
            Standing::Excluded => {
                return self.reasons.push(format!(
                    "journal {id} is excluded: the writer skips this node until the next edit log \
                     roll. {ROLL_ADVICE}"
                ));
            }
        }
        self.journals.push(id);
    }

    /// Adds journals that were requested but failed to load.
    pub(super) fn failed(&mut self, journals: Vec<(JournalId, String)>) {
        for (id, why) in journals {
            self.seen.insert(id.to_string());
            self.reasons.push(format!("journal {id} cannot be loaded: {why}"));
        }
    }

    /// Adds journals that exist on the peers but are missing or incomplete on this node, each with
    /// the reason to report.
    fn add_missing(&mut self, journals: Vec<(String, String)>) {
        for (id, reason) in journals {
            for list in [&mut self.waiting, &mut self.journals, &mut self.in_step, &mut self.idle] {
                list.retain(|listed| *listed != id);
            }
            self.reasons.push(reason);
        }
    }

    /// Adds journals that were written before this process started but are not loaded. No writer
    /// has contacted them since, because any request from a writer would have loaded them.
    pub(super) fn add_unloaded(&mut self, directory: &Path, signs: WriterSigns) {
        for id in written_before(directory) {
            if self.seen.contains(&id) {
                continue;
            }
            match no_cluster_id(&directory.join(&id)) {
                Some(why) => self.reasons.push(format!("journal {id} cannot be loaded: {why}")),
                None => self.add_journal(id, signs.standing(), signs.idle_in()),
            }
        }
    }

    pub(super) fn check_directory(&mut self, directory: &Path) {
        let needed = Access::READ_OK | Access::WRITE_OK | Access::EXEC_OK;
        if let Err(error) = access(directory, needed) {
            let error = std::io::Error::from(error);
            self.reasons
                .push(format!("cannot access edits directory {}: {error}", directory.display()));
        }
    }

    pub(super) fn is_ready(&self) -> bool {
        self.ready
    }

    pub(super) fn finish(mut self) -> Self {
        self.ready = self.reasons.is_empty();
        self.reasons = self.reasons.iter().map(|reason| without_error_codes(reason)).collect();
        self
    }
}

fn fault(status: &JournalStatus) -> Option<String> {
    let id = &status.id;
    if let Some(reason) = &status.out_of_service {
        return Some(format!("journal {id} is out of service: {reason}"));
    }
    // Report a full disk ahead of the problems that it causes, because rolling the edit log would
    // not free any space.
    if let Some(full) = status.full_disk() {
        return Some(format!(
            "journal {id} cannot start a new segment: {full}; free some disk space"
        ));
    }
    if status.is_excluded() && !status.is_formatted() {
        return Some(format!(
            "journal {id} is not formatted on this node, and the writer has excluded this node"
        ));
    }
    let (first, reason) = status.failed_segments.last()?;
    // The writer has started another segment, so the disk works again.
    if status.open_segment.is_some() {
        return None;
    }
    Some(format!("segment {first} of journal {id} was closed because the disk failed: {reason}"))
}

/// If the journal has no cluster ID, returns the error that loading it would produce.
fn no_cluster_id(journal: &Path) -> Option<StorageError> {
    let files = JournalFiles::new(Arc::new(RealDisk), journal.to_owned());
    let error = files.current_version().err()?;
    let is_in_previous = matches!(files.previous_version(), Ok(Some(_)));
    (matches!(error, StorageError::NoClusterId { .. }) && !is_in_previous).then_some(error)
}

/// Returns the journals in an edits directory that have promised an epoch to a writer.
fn written_before(directory: &Path) -> Vec<String> {
    let entries = fs::read_dir(directory).into_iter().flatten().flatten();
    let journals = entries.filter(|entry| {
        let current = entry.path().join("current");
        let promised = fs::read_to_string(current.join("last-promised-epoch"));
        current.join("VERSION").is_file() && promised.is_ok_and(|epoch| epoch.trim() != "0")
    });
    let names = journals.filter_map(|entry| entry.file_name().into_string().ok());
    let mut names: Vec<String> = names.filter(|name| JournalId::new(name).is_ok()).collect();
    names.sort();
    names
}

/// The timeout for each step of `/ready` that reads the disks.
const DISK_TIMEOUT: Duration = Duration::from_secs(3);

const JSON: &str = "application/json;charset=utf-8";

/// Serves `/live`, which succeeds whenever the process responds.
pub(super) async fn live() -> Response<Body> {
    page(TEXT, "ok")
}

/// Serves `/ready`: 200 if every journal is in sync with its writer, is known to be idle, or is
/// waiting to be formatted, and otherwise 503 with the reasons.
pub(super) async fn ready(State(shared): State<Arc<Shared>>) -> Response<Body> {
    let readiness = check(&shared).await.unwrap_or_else(|| {
        let reason = format!(
            "the journals could not be read in {DISK_TIMEOUT:?}; a journal is still being loaded, \
             or a disk is slow or hung"
        );
        Readiness { reasons: vec![reason], ..Readiness::default() }
    });
    // Serializing strings and lists cannot fail.
    let page = page(JSON, serde_json::to_string(&readiness).unwrap_or_default());
    let status =
        if readiness.is_ready() { StatusCode::OK } else { StatusCode::SERVICE_UNAVAILABLE };
    (status, page).into_response()
}

/// Determines the readiness. Returns `None` if a disk does not respond in time.
async fn check(shared: &Shared) -> Option<Readiness> {
    let node = Arc::clone(&shared.site.node);
    let refresh = async move {
        node.await_loading().await;
        for journal in node.loaded() {
            journal.detect_changes().await;
        }
    };
    read_disks(shared, refresh).await?;
    let missing = match &shared.restarts {
        Some(restarts) => {
            let (missing, lagging) =
                tokio::join!(restarts.missing_journals(), restarts.lagging_journals());
            [missing, lagging].concat()
        }
        None => Vec::new(),
    };
    let node = Arc::clone(&shared.site.node);
    let reading = async move {
        let statuses: Vec<JournalStatus> =
            node.loaded().iter().map(|journal| journal.reported_status()).collect();
        let mut readiness = Readiness::new(&statuses);
        readiness.failed(node.failed());
        readiness.add_missing(missing);
        let signs = node.signs_of_unloaded();
        for directory in node.directories().used() {
            readiness.check_directory(&directory);
            readiness.add_unloaded(&directory, signs);
        }
        readiness.finish()
    };
    read_disks(shared, reading).await
}

/// Runs `work` on another thread, and returns `None` after a timeout.
async fn read_disks<T: Send + 'static>(
    shared: &Shared,
    work: impl Future<Output = T> + Send + 'static,
) -> Option<T> {
    let reading = async {
        let guard = Arc::clone(&shared.readiness_check).lock_owned().await;
        let guarded = async move {
            let _guard = guard;
            work.await
        };
        shared.site.node.blocking().offload(guarded).await
    };
    timeout(DISK_TIMEOUT, reading).await.ok()
}

#[cfg(test)]
mod tests {
    use journalnode_log::types::{Epoch, LayoutVersion, StorageInfo, TxId};

    use super::*;

    fn status(name: &str, formatted: bool) -> JournalStatus {
        let info = StorageInfo {
            layout_version: LayoutVersion::CURRENT,
            namespace_id: 1,
            cluster_id: "c".into(),
            c_time: 0,
        };
        JournalStatus {
            id: JournalId::new(name).unwrap(),
            directory: "/nonexistent".into(),
            info: formatted.then_some(info),
            last_promised_epoch: Epoch(0),
            last_writer_epoch: Epoch(0),
            committed_txid: None,
            highest_written: TxId(0),
            lag_txns: 0,
            open_segment: None,
            segments: 0,
            failed_segments: Vec::new(),
            damaged_segments: Vec::new(),
            rejoin: None,
            standing: Standing::Idle,
            idle_in: Duration::ZERO,
            writer: None,
            last_write: None,
            reserve_bytes: 0,
            running: None,
            queued_since: None,
            out_of_service: None,
            cache_bytes: None,
        }
    }

    #[test]
    fn an_unformatted_journal_waits_and_is_not_broken() {
        let readiness = Readiness::new(&[status("new", false), status("old", true)]).finish();
        assert!(readiness.is_ready());
        assert_eq!(
            (readiness.waiting, readiness.journals),
            (vec!["new".into()], vec!["old".into()])
        );
    }

    #[test]
    fn a_failed_disk_makes_the_node_not_ready() {
        let mut failed = status("a", true);
        failed.failed_segments.push((TxId(7), "EIO".into()));
        let mut out = status("b", true);
        out.out_of_service = Some("sync failed".into());
        let readiness = Readiness::new(&[failed, out]).finish();
        assert!(!readiness.is_ready());
        assert_eq!(readiness.reasons.len(), 2);
        assert!(
            readiness.reasons[0].contains("segment 7") && readiness.reasons[1].contains("b is out")
        );
    }

    #[test]
    fn full_disk_is_reported_instead_of_its_consequences() {
        // This file system never has free space.
        let directory = "/proc".into();
        let standing = Standing::Excluded;
        let full =
            JournalStatus { directory, standing, reserve_bytes: u64::MAX, ..status("a", true) };
        let readiness = Readiness::new(&[full]).finish();
        let [reason] = readiness.reasons.as_slice() else { panic!("{readiness:?}") };
        assert!(reason.contains("the disk is full") && !reason.contains("roll"), "{reason}");
    }

    #[test]
    fn a_node_below_its_reserve_is_ready() {
        let directory = std::env::temp_dir();
        let low = JournalStatus { directory, reserve_bytes: u64::MAX, ..status("a", true) };
        assert!(Readiness::new(&[low]).finish().is_ready());
    }

    #[test]
    fn a_possibly_excluded_node_is_not_ready_but_an_idle_node_is() {
        let standing = |name: &str, standing| JournalStatus { standing, ..status(name, true) };
        for (standing, hint) in [
            (standing("a", Standing::Excluded), "is excluded: the writer skips this node"),
            (standing("a", Standing::AwaitingWriter), "in the next 1s"),
        ] {
            let readiness = Readiness::new(&[standing]).finish();
            assert!(!readiness.is_ready());
            assert!(readiness.reasons[0].contains("-rollEdits"), "{:?}", readiness.reasons);
            assert!(readiness.reasons[0].contains(hint), "{:?}", readiness.reasons);
        }
        let written = standing("w", Standing::InSync);
        let readiness = Readiness::new(&[status("idle", true), written]).finish();
        assert!(readiness.is_ready());
        assert_eq!(readiness.journals, ["idle", "w"]);
        assert_eq!((readiness.in_step, readiness.idle), (vec!["w".into()], vec!["idle".into()]));
    }

    #[test]
    fn a_journal_without_requests_since_the_start_may_have_a_writer_elsewhere() {
        let edits = tempfile::tempdir().unwrap();
        for (name, promised) in [("ns1", "7\n"), ("never-written", "0\n"), ("loaded", "3\n")] {
            let current = edits.path().join(name).join("current");
            fs::create_dir_all(&current).unwrap();
            fs::write(current.join("VERSION"), "").unwrap();
            fs::write(current.join("last-promised-epoch"), promised).unwrap();
        }
        fs::create_dir(edits.path().join("lost+found")).unwrap();
        let reading = |silent_seconds| {
            let signs = WriterSigns {
                had_writer: true,
                segment_open: false,
                left_whole: false,
                left_out: false,
                silent_for: Duration::from_secs(silent_seconds),
                idle_after: Duration::from_secs(9),
            };
            let mut readiness = Readiness::new(&[status("loaded", true)]);
            readiness.add_unloaded(edits.path(), signs);
            readiness.finish()
        };
        let early = reading(0);
        assert!(!early.is_ready() && early.reasons[0].contains("ns1 is waiting for the writer"));
        assert_eq!(early.reasons.len(), 1);
        let late = reading(9);
        assert_eq!((late.is_ready(), late.idle), (true, vec!["loaded".into(), "ns1".into()]));
    }

    #[test]
    fn a_directory_that_is_gone_makes_the_node_not_ready() {
        let mut readiness = Readiness::new(&[]);
        readiness.check_directory(Path::new("/nonexistent"));
        assert!(!readiness.finish().is_ready());
    }
}
