use std::fs::File;
use std::io::{Read, Seek, SeekFrom};
use std::path::{Path, PathBuf};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};
use std::{fs, thread};

use anyhow::{Context, Result, anyhow, bail};
use failover::namenode::{CallOptions, NameNode};
use failover::types::{NameNodeId, ServiceState};
use hadoop_ipc::client::Target;

use super::Marks;
use crate::cluster::{ElectorZnodes, user};

/// The polling interval.
const POLL_INTERVAL: Duration = Duration::from_millis(1);

/// Longer than the slowest failover of Hadoop's ZKFC, which is from a suspended NameNode.
const FAILOVER_TIMEOUT: Duration = Duration::from_secs(180);

/// The line that a NameNode logs when it begins to become active.
const TRANSITION_BEGINS: &[u8] = b"Starting services required for active state";

/// Observes a failover in three places: the lock in ZooKeeper, the NameNode that takes over, and
/// a client's list of acknowledged operations.
pub struct Stopwatch {
    lock: JoinHandle<Result<Instant>>,
    namenode: Target,
    log: File,
    acked: PathBuf,
}

impl Stopwatch {
    /// Records the state before the fault.
    pub fn arm(
        znodes: ElectorZnodes,
        namenode: Target,
        namenode_log: &Path,
        acked: &Path,
    ) -> Result<Self> {
        let mut log =
            File::open(namenode_log).with_context(|| format!("open {}", namenode_log.display()))?;
        log.seek(SeekFrom::End(0))?;
        let before = znodes.lock_session()?.context("the lock is free")?;
        let lock = thread::spawn(move || {
            until("another session to hold the lock", FAILOVER_TIMEOUT, || {
                Ok(znodes.lock_session()?.filter(|session| *session != before))
            })
        });
        Ok(Self { lock, namenode, log, acked: acked.to_owned() })
    }

    /// Waits for the end of the failover that `fault` caused.
    pub fn read(self, fault: Instant) -> Result<Marks> {
        self.read_within(fault, FAILOVER_TIMEOUT)
    }

    /// Waits for the end of the failover, and up to `write_timeout` for the client's next write.
    pub fn read_within(mut self, fault: Instant, write_timeout: Duration) -> Result<Marks> {
        let mut seen = Vec::new();
        let promoted = until("the NameNode's transition", FAILOVER_TIMEOUT, || {
            self.log.read_to_end(&mut seen)?;
            Ok(seen
                .windows(TRANSITION_BEGINS.len())
                .any(|part| part == TRANSITION_BEGINS)
                .then_some(()))
        })?;
        let before = fs::metadata(&self.acked)?.len();
        let active = await_active(self.namenode)?;
        let acknowledged = until("an acknowledged operation", write_timeout, || {
            Ok((fs::metadata(&self.acked)?.len() > before).then_some(()))
        })?;
        let lock = self
            .lock
            .join()
            .map_err(|_| anyhow!("the thread that watches the lock panicked"))??;
        let since = |mark: Instant| mark.duration_since(fault);
        Ok(Marks {
            lock: since(lock),
            transition: since(promoted),
            active: since(active),
            acknowledged: since(acknowledged),
        })
    }
}

/// A NameNode holds back its reply to `getServiceStatus` until its transition is complete.
fn await_active(address: Target) -> Result<Instant> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let namenode =
        NameNode::new(NameNodeId::new("bench", "next"), address, &CallOptions::new(Some(user())));
    until("the NameNode to be active", FAILOVER_TIMEOUT, || {
        let status = runtime.block_on(namenode.get_service_status(FAILOVER_TIMEOUT))?;
        Ok((status.state == ServiceState::Active).then_some(()))
    })
}

fn until<T>(
    what: &str,
    limit: Duration,
    mut look: impl FnMut() -> Result<Option<T>>,
) -> Result<Instant> {
    let deadline = Instant::now() + limit;
    loop {
        if look()?.is_some() {
            return Ok(Instant::now());
        }
        if Instant::now() > deadline {
            bail!("timed out after {limit:?} waiting for {what}");
        }
        thread::sleep(POLL_INTERVAL);
    }
}
