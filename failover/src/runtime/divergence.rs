//! Finds out whether the local NameNode has another history than the journal, as a standby has that
//! has missed the rollback of an HDFS upgrade.
//!
//! There are two kinds of evidence. The NameNode has applied transactions that no JournalNode has, or
//! it is still in a rolling upgrade that has ended ([`rollback_evidence`]). The first kind ends when
//! the journal has grown past the standby's last transaction, and the second needs an active NameNode.
//! A finding therefore holds until the NameNode restarts, or until an operator makes it active. The
//! NameNode's process is identified by the inode of its listening socket, which is visible to every
//! user, and from every container of a pod.

mod rollback_evidence;
mod rollback_watch;

use std::fs::{self, File};
use std::os::unix::fs::MetadataExt;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use hadoop_conf::journal_nodes::SharedJournal;
use hadoop_process::host::ports::listener_inode;
use hadoop_process::task;
use hadoop_proto::client_protocol::{EmptyProto, TxIdResponse};
use parking_lot::Mutex;
use rustix::process::geteuid;
use tokio::sync::OnceCell;
use tokio::time::{Instant, timeout};
use tokio_util::task::AbortOnDropHandle;
use tracing::warn;

use self::rollback_watch::RollbackWatch;
use super::handle::{Input, Inputs};
use super::namenodes::NameNodes;
use crate::election::{Event, SurveyPurpose};
use crate::journals::JournalQuorum;
use crate::namenode::{BoundedClient, CallOptions, NAMENODE_PROTOCOL, NameNode, rpc_target};
use crate::settings::ControllerSettings;
use crate::simulation;
use crate::types::ServiceState;

/// The interval between two checks. A check of the journal costs the NameNode and each JournalNode one
/// call.
const CHECK_INTERVAL: Duration = Duration::from_secs(15);

/// The interval while a missed rollback is suspected. The active NameNode has to confirm the
/// suspicion before it fails.
const SUSPICION_INTERVAL: Duration = Duration::from_secs(2);

/// How long a takeover waits for a check. The takeover then proceeds with the previous result.
const TAKEOVER_TIMEOUT: Duration = Duration::from_secs(5);

/// The timeout for the NameNode's response. It is long, so that the regular checks cannot occupy
/// one RPC handler after another.
const NAMENODE_TIMEOUT: Duration = Duration::from_secs(900);

/// The directory in which a finding outlasts the controller's process. systemd empties the run
/// directory at each reload, whereas this directory lasts until the host or the pod restarts.
const MARKER_DIRECTORY: &str = "/dev/shm";

/// Runs the checks, and reports each change of the result to the engine.
pub(super) struct DivergenceWatch {
    /// `None` if the edits are not shared through JournalNodes.
    check: Option<Arc<DivergenceCheck>>,
    journal_checks: RegularTask,
    /// A takeover does not wait for these checks, because they need an active NameNode.
    rollback_checks: RegularTask,
}

impl DivergenceWatch {
    pub(super) fn new(namenodes: &NameNodes, inputs: &Inputs) -> Self {
        let settings = &namenodes.settings;
        let options = namenodes.options.clone().without_retries();
        let check = settings.journal.clone().map(|uri| DivergenceCheck {
            journal: SharedJournal::new(&settings.conf, uri),
            settings: Arc::clone(settings),
            rollback: RollbackWatch::new(namenodes, &options),
            options,
            inputs: inputs.clone(),
            finding: Mutex::default(),
            restored: OnceCell::new(),
            may_have_restarted: AtomicBool::new(false),
        });
        Self {
            check: check.map(Arc::new),
            journal_checks: RegularTask::default(),
            rollback_checks: RegularTask::default(),
        }
    }

    /// Starts the regular checks that are due, after a health check has found the NameNode in `state`.
    /// While there is a finding, every health check starts one, so that a repair is noticed at once.
    pub(super) fn note_report(&mut self, state: Option<ServiceState>) {
        let Some(check) = &self.check else { return };
        let Some(state) = state else {
            check.rollback.iter().for_each(RollbackWatch::note_failure);
            return check.may_have_restarted.store(true, Relaxed);
        };
        let has_finding = check.finding.lock().is_some();
        if has_finding || is_reader(state) {
            let interval = if has_finding { Duration::ZERO } else { CHECK_INTERVAL };
            let check = Arc::clone(check);
            self.journal_checks.start_if_due(interval, async move { check.run().await });
        }
        let Some(rollback) = &check.rollback else { return };
        if state == ServiceState::Active {
            self.rollback_checks = RegularTask::default();
            rollback.note_active();
        } else if is_reader(state) && rollback.needs_poll() {
            let is_urgent = rollback.is_suspected() && !has_finding;
            let interval = if is_urgent { SUSPICION_INTERVAL } else { CHECK_INTERVAL };
            let check = Arc::clone(check);
            self.rollback_checks.start_if_due(interval, async move { check.poll_rollback().await });
        }
    }

    /// Whether the local NameNode may have missed a rollback. This controller still takes a free
    /// lock, because a suspicion also arises before a standby has read the edit of `finalize`.
    pub(super) fn is_rollback_suspected(&self) -> bool {
        let rollback = self.check.as_ref().and_then(|check| check.rollback.as_ref());
        rollback.is_some_and(RollbackWatch::is_suspected)
    }

    /// Returns the check that belongs to a survey.
    pub(super) fn before(&self, purpose: SurveyPurpose) -> impl Future<Output = ()> + use<> {
        let check = self.check.clone().filter(|_| purpose == SurveyPurpose::Takeover);
        async move {
            if let Some(check) = check {
                let _ = timeout(TAKEOVER_TIMEOUT, Box::pin(check.run())).await;
            }
        }
    }
}

/// The latest run of a regular check, and the time at which it began.
#[derive(Default)]
struct RegularTask(Option<(AbortOnDropHandle<()>, Instant)>);

impl RegularTask {
    fn start_if_due(&mut self, interval: Duration, run: impl Future<Output = ()> + Send + 'static) {
        if self.0.as_ref().is_none_or(|(task, at)| task.is_finished() && at.elapsed() >= interval) {
            self.0 = Some((AbortOnDropHandle::new(task::spawn(run)), Instant::now()));
        }
    }
}

/// A NameNode process that has diverged.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Finding {
    /// The inode of the listening socket. If the NameNode runs in another network namespace, the
    /// finding holds only until a health check fails, because a restart would look the same.
    socket: Option<u64>,
}

struct DivergenceCheck {
    settings: Arc<ControllerSettings>,
    journal: SharedJournal,
    rollback: Option<RollbackWatch>,
    options: CallOptions,
    inputs: Inputs,
    finding: Mutex<Option<Finding>>,
    /// Set once the finding of the previous controller process has been looked for.
    restored: OnceCell<()>,
    /// Whether the NameNode has failed to report its state since the last search for a divergence.
    may_have_restarted: AtomicBool,
}

impl DivergenceCheck {
    async fn run(&self) {
        self.restored.get_or_init(|| self.restore()).await;
        let earlier = *self.finding.lock();
        let is_same_process = match earlier {
            Some(Finding { socket: Some(socket) }) => {
                self.socket().await.is_none_or(|current| current == socket)
            }
            Some(Finding { socket: None }) => !self.may_have_restarted.load(Relaxed),
            None => false,
        };
        if is_same_process {
            if self.state().await == Some(ServiceState::Active) {
                self.replace(earlier, None);
            } else if let Some(Finding { socket: Some(socket) }) = *self.finding.lock() {
                // systemd may have deleted the marker (`RemoveIPC=`). An error was logged earlier.
                let _ = File::create_new(marker(socket));
            }
            return;
        }
        // The next process may have diverged too, so the old finding holds during its check.
        self.may_have_restarted.store(false, Relaxed);
        let found = match self.find().await {
            None if earlier.is_some() => self.find_in_restarted_namenode().await,
            found => found,
        };
        self.replace(earlier, found);
    }

    /// Finds out whether a new process is still in an upgrade whose rollback the last one had missed.
    async fn find_in_restarted_namenode(&self) -> Option<Finding> {
        let socket = self.socket().await;
        self.rollback.as_ref()?.is_still_confirmed().await.then_some(Finding { socket })
    }

    async fn poll_rollback(&self) {
        let Some(rollback) = &self.rollback else { return };
        // If the NameNode restarts during the poll, the next check discards the finding.
        let socket = self.socket().await;
        if rollback.poll().await && self.state().await.is_some_and(is_reader) {
            self.replace(None, Some(Finding { socket }));
        }
    }

    async fn find(&self) -> Option<Finding> {
        let txid = self.last_txid().await.filter(|txid| *txid > 0)?;
        if !self.journal_ends_before(txid).await {
            return None;
        }
        let socket = self.socket().await;
        // An active NameNode has transactions that it has not synced yet, but syncs them before it
        // becomes standby. The journal is therefore read again after the state. The second reading
        // also excludes that a roll has hidden a segment from the first one.
        let is_confirmed = self.state().await.is_some_and(is_reader)
            && self.journal_ends_before(txid).await
            && self.last_txid().await == Some(txid);
        is_confirmed.then_some(Finding { socket })
    }

    /// If the site files name other JournalNodes by now, the NameNode may be reading from those.
    async fn journal_ends_before(&self, txid: u64) -> bool {
        let ends_before = |journal: SharedJournal| {
            JournalQuorum::new(&journal, &self.settings.local.id.nameservice, &self.options)
                .ends_before(txid)
        };
        ends_before(self.journal.clone()).await
            && match self.settings.site_files.moved_journal().await {
                Some(written) => {
                    ends_before(SharedJournal { written, ..self.journal.clone() }).await
                }
                None => true,
            }
    }

    async fn last_txid(&self) -> Option<u64> {
        let target = rpc_target(&self.settings.local.service_address);
        let client = BoundedClient::new(NAMENODE_PROTOCOL, target, &self.options);
        let response = client.call(NAMENODE_TIMEOUT, "getTransactionId", &EmptyProto {}).await;
        response.ok().map(|TxIdResponse { txid }| txid)
    }

    async fn state(&self) -> Option<ServiceState> {
        let local = &self.settings.local;
        let namenode =
            NameNode::new(local.id.clone(), rpc_target(&local.service_address), &self.options);
        Some(namenode.get_service_status(NAMENODE_TIMEOUT).await.ok()?.state)
    }

    async fn socket(&self) -> Option<u64> {
        if simulation::host().is_some() {
            return None;
        }
        let address = self.settings.local.service_address.clone();
        task::spawn_blocking(move || listener_inode(address.listen_address().ok()?)).await.ok()?
    }

    async fn restore(&self) {
        if let Some(socket) = self.socket().await.filter(|socket| has_marker(*socket)) {
            self.replace(None, Some(Finding { socket: Some(socket) }));
        }
    }

    /// Stores the result of a check, unless a concurrent check has already replaced `earlier`.
    fn replace(&self, earlier: Option<Finding>, found: Option<Finding>) {
        let mut finding = self.finding.lock();
        if *finding != earlier || found == earlier {
            return;
        }
        *finding = found;
        let _ = self.inputs.send(Input::Event(Event::Diverged(found.is_some())));
        if let Some(socket) = earlier.and_then(|earlier| earlier.socket) {
            let _ = fs::remove_file(marker(socket));
        }
        if let Some(socket) = found.and_then(|found| found.socket)
            && !has_marker(socket)
            && let Err(error) = File::create_new(marker(socket))
        {
            warn!(
                "cannot create {}: {error}. If this controller restarts, it may promote the \
                 diverged NameNode, so stop that NameNode now",
                marker(socket).display()
            );
        }
    }
}

fn is_reader(state: ServiceState) -> bool {
    matches!(state, ServiceState::Standby | ServiceState::Observer)
}

fn marker(socket: u64) -> PathBuf {
    PathBuf::from(MARKER_DIRECTORY).join(format!("zkfc-rs-diverged-{socket}"))
}

/// Every user can create files in the directory, but must not be able to block a failover.
fn has_marker(socket: u64) -> bool {
    let metadata = fs::symlink_metadata(marker(socket));
    metadata.is_ok_and(|file| file.is_file() && file.uid() == geteuid().as_raw())
}
