//! The evidence that an active NameNode does not finish a sync of its edit log, for example because
//! its local disk hangs. The controller and the monitoring apply their own thresholds to it.
//!
//! A NameNode syncs to the JournalNodes first, and then to its own disks. If the JournalNodes have a
//! transaction that the NameNode does not report as synced, a local sync is therefore pending. An
//! edit that needs no sync, such as an access time on Hadoop 2, has not reached the JournalNodes.
//!
//! The calls go to the service address and need no namespace lock, so they also work while all
//! client handlers are blocked, and while a roll waits for an earlier sync. They do need the lock of
//! the edit log, which a roll holds during its own disk operations. A blocked call occupies a
//! handler, so a probe has only one such call in flight.

use std::future::pending;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use hadoop_conf::HostPort;
use hadoop_ipc::client::{ClientError, Identity};
use hadoop_process::task;
use parking_lot::Mutex;
use tokio::sync::watch;
use tokio::time::{sleep, timeout};

use crate::file_system::FileSystemClient;
use crate::poll_error::of_call;
use crate::poller::DenialCache;

/// The timeout of a call. It is meant to expire only if the NameNode's host has disappeared.
const CALL_TIMEOUT: Duration = Duration::from_secs(900);

/// The time after which the probe finds out whether its call is waiting for the edit log.
const LOCK_TEST_DELAY: Duration = Duration::from_secs(1);

/// How long the probe waits to learn whether the NameNode is in safe mode.
const SAFE_MODE_TIMEOUT: Duration = Duration::from_secs(10);

/// The state of an active NameNode's edit log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum EditLogState {
    /// The edit log accepts edits.
    Open {
        /// The last transaction in memory.
        written: u64,
        /// The last transaction that is synced to the JournalNodes and to all local disks.
        synced: u64,
    },
    /// A call is waiting for the lock of the edit log, so the NameNode cannot log any edit. The
    /// NameNode has answered a later call, so the first call is not merely queued.
    Locked,
}

impl EditLogState {
    /// Whether a sync is pending, given the last transaction of a majority of JournalNodes. That
    /// transaction must have been read before this state, or must not have changed since.
    pub fn is_sync_pending(self, journal_txid: u64) -> bool {
        self.synced_txid().is_none_or(|synced| synced < journal_txid)
    }

    /// Returns the last synced transaction, unless the edit log is locked.
    pub fn synced_txid(self) -> Option<u64> {
        match self {
            Self::Open { synced, .. } => Some(synced),
            Self::Locked => None,
        }
    }
}

/// Reads the [`EditLogState`] of one NameNode. The caller must be a superuser.
pub struct EditLogProbe {
    calls: Arc<ProbeCalls>,
    /// The result of the latest calls. The channel is open while they are in flight.
    latest: Mutex<Option<watch::Receiver<Option<EditLogState>>>>,
}

type StateSender = watch::Sender<Option<EditLogState>>;

struct ProbeCalls {
    client: FileSystemClient,
    denials: DenialCache,
    last_synced: AtomicU64,
}

impl EditLogProbe {
    /// Creates a probe for the NameNode's service address.
    pub fn new(address: &HostPort, identity: Identity) -> Self {
        let client = FileSystemClient::new(address, identity, CALL_TIMEOUT);
        let calls = ProbeCalls { client, denials: DenialCache::default(), last_synced: 0.into() };
        Self { calls: Arc::new(calls), latest: Mutex::default() }
    }

    /// Returns the current state, or `None` if the NameNode has not revealed it within `limit`.
    pub async fn read(&self, limit: Duration) -> Option<EditLogState> {
        let mut result = {
            let mut latest = self.latest.lock();
            latest.take_if(|result| result.has_changed().is_err());
            latest.get_or_insert_with(|| self.send()).clone()
        };
        *timeout(limit, result.wait_for(Option::is_some)).await.ok()?.ok()?
    }

    /// Whether the NameNode reports in time that it is in safe mode.
    pub async fn is_in_safe_mode(&self) -> bool {
        self.calls.is_in_safe_mode().await
    }

    fn send(&self) -> watch::Receiver<Option<EditLogState>> {
        let (sender, result) = watch::channel(None);
        let calls = Arc::clone(&self.calls);
        task::spawn(async move {
            let txids = async { calls.read_txids(&sender).await.map_err(|error| of_call(&error)) };
            tokio::select! {
                biased;
                state = calls.denials.call(txids) => drop(sender.send_replace(state.ok().flatten())),
                () = sender.closed() => {}
            }
        });
        result
    }
}

impl ProbeCalls {
    async fn read_txids(&self, interim: &StateSender) -> Result<Option<EditLogState>, ClientError> {
        let written = self.reporting_lock(self.client.last_txid(), interim).await?;
        // An idle NameNode needs only one call.
        let synced = match self.last_synced.load(Relaxed) {
            synced if synced == written => synced,
            _ => self.reporting_lock(self.client.synced_txid(), interim).await?,
        };
        self.last_synced.store(synced, Relaxed);
        // During a transition, the NameNode reports -1 as written, or 0 as synced.
        Ok((written.cast_signed() > 0 && synced > 0)
            .then_some(EditLogState::Open { written, synced }))
    }

    /// Hadoop 3 writes this call to its audit log, which may be on the hung disk.
    async fn is_in_safe_mode(&self) -> bool {
        matches!(timeout(SAFE_MODE_TIMEOUT, self.client.is_in_safe_mode()).await, Ok(Ok(true)))
    }

    /// Waits for a call, and publishes [`EditLogState::Locked`] while a later call has overtaken it.
    /// In safe mode, the lock keeps no edit waiting, and `saveNamespace` may hold it for a long purge.
    async fn reporting_lock<T>(&self, call: impl Future<Output = T>, interim: &StateSender) -> T {
        let test_lock = async {
            sleep(LOCK_TEST_DELAY).await;
            if self.client.trash_interval().await.is_ok() {
                // After a GC pause, the blocked call may return a moment later.
                let (is_on, ()) = tokio::join!(self.is_in_safe_mode(), sleep(LOCK_TEST_DELAY));
                if !is_on {
                    interim.send_replace(Some(EditLogState::Locked));
                }
            }
            pending().await
        };
        let result = tokio::select! { biased; result = call => result, never = test_lock => never };
        interim.send_replace(None);
        result
    }
}
