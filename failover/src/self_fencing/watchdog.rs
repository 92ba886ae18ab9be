//! A child process that withdraws or enforces the lease when the controller crashes or hangs.
//!
//! Another controller cannot tell a dead controller from a partitioned host, so it would rely on a
//! lease that nobody enforces. The controller therefore sends the lease to the watchdog's standard
//! input at every tick.
//!
//! - If these heartbeats pause, the watchdog withdraws the lease record from ZooKeeper.
//! - If that has not succeeded by the end of the lease, the watchdog kills the controller, because
//!   two processes must not signal the NameNode. It then continues as if the pipe had closed.
//! - If the pipe closes, the watchdog also enforces the lease, until the record is withdrawn or the
//!   NameNode has stepped down or exited. Then the watchdog exits.
//!
//! The watchdog writes one message to its standard output: [`READY`], or why it cannot start.

use std::future::pending;
use std::io::{self, BufRead, Read, Write};
use std::os::unix::process::CommandExt;
use std::process::{Child, Command, Stdio};
use std::sync::Arc;
use std::thread;
use std::time::Duration;

use hadoop_peers::state::FailedParts;
use hadoop_process::task;
use rustix::fs::{OFlags, fcntl_setfl};
use tokio::sync::watch;
use tokio::time::{Instant, sleep};
use tracing::{debug, info, warn};

use super::enforcer::LeasedNameNode;
use super::keeper::start_ticker;
use super::{LeaseEnforcer, LeaseKeeper, parent};
use crate::clock::since_boot;
use crate::simulation;
use crate::zookeeper::ZooKeeperLock;

/// The process name of the watchdog. It does not overlap with the controller's name, so that
/// `pkill` and process monitors match only the controller.
pub(crate) const PROGRAM_NAME: &str = "hdfs-lease-watchdog";

/// The variable that passes Hadoop's generic options to the watchdog, as a JSON array.
const OPTIONS_VARIABLE: &str = "ZKFC_RS_WATCHDOG_OPTIONS";

/// The name under which a failure of the watchdog is reported.
const PART: &str = "the lease watchdog";

/// The message of a watchdog that has started.
const READY: &str = "ready";

/// The shortest interval between two starts of the watchdog.
const RESTART_INTERVAL: Duration = Duration::from_secs(10);

/// The interval between two attempts to withdraw the lease record.
const RETRY_INTERVAL: Duration = Duration::from_secs(1);

/// The pause in the heartbeats after which the watchdog begins to withdraw the lease record.
const WITHDRAWAL_DELAY: Duration = Duration::from_secs(1);

/// The steps in which the watchdog measures a pause in the heartbeats.
const STEP_INTERVAL: Duration = Duration::from_millis(100);

/// The controller's handle to the watchdog. The watchdog process starts when the first lease
/// begins.
struct WatchdogProcess {
    generic_options: String,
    child: Option<Child>,
    started: Option<Instant>,
    has_sent_lease: bool,
    /// The message of the current child.
    start_message: Option<String>,
    failed_parts: FailedParts,
}

/// Makes the enforcer send its lease to a watchdog that reads its configuration with these options.
pub(crate) fn attach(enforcer: &LeaseEnforcer, generic_options: &[String]) {
    let generic_options = serde_json::Value::from(generic_options).to_string();
    let mut process = WatchdogProcess {
        generic_options,
        child: None,
        started: None,
        has_sent_lease: false,
        start_message: None,
        failed_parts: enforcer.failed_parts.clone(),
    };
    enforcer.on_heartbeat(Box::new(move |leased| process.send(leased)));
}

impl WatchdogProcess {
    fn send(&mut self, leased: Option<&LeasedNameNode>) {
        if leased.is_none() && !self.has_sent_lease {
            return;
        }
        self.has_sent_lease = leased.is_some();
        let line = serde_json::to_string(&leased).unwrap_or_default() + "\n";
        if let Some(host) = simulation::host() {
            return host.send_to_watchdog(line);
        }
        self.keep_running();
        if leased.is_none() {
            // Without a lease, the watchdog is neither needed nor restarted.
            self.failed_parts.clear(PART);
        }
        let Some(pipe) = self.child.as_mut().and_then(|child| child.stdin.as_mut()) else { return };
        // The pipe is non-blocking. If it is full or broken, the watchdog cannot help anyway.
        if let Err(problem) = pipe.write_all(line.as_bytes()) {
            debug!("cannot send a heartbeat to the lease watchdog: {problem}");
        }
    }

    /// Reads the child's message, if it has arrived. Never blocks.
    fn read_start_message(&mut self) {
        let pipe = self.child.as_mut().and_then(|child| child.stdout.as_mut());
        let Some(pipe) = pipe.filter(|_| self.start_message.is_none()) else { return };
        let mut buffer = [0; 1024];
        let Ok(length @ 1..) = pipe.read(&mut buffer) else { return };
        let message = String::from_utf8_lossy(&buffer[..length]).trim().to_owned();
        if message == READY {
            self.failed_parts.clear(PART);
        }
        self.start_message = Some(message);
    }

    fn keep_running(&mut self) {
        let exit = self.child.as_mut().map(Child::try_wait);
        self.read_start_message();
        if let Some(Ok(Some(status))) = exit {
            let cause = self.start_message.take().filter(|message| message != READY);
            let cause = cause.unwrap_or_else(|| format!("its process has exited ({status})"));
            self.failed_parts.set(PART, cause);
            warn!("the lease watchdog has exited ({status}); restarting it");
            self.child = None;
        }
        if self.child.is_some() || self.started.is_some_and(|at| at.elapsed() < RESTART_INTERVAL) {
            return;
        }
        self.started = Some(Instant::now());
        match self.spawn() {
            Ok(child) => self.child = Some(child),
            Err(problem) => {
                self.failed_parts.set(PART, format!("cannot start its process: {problem}"));
                warn!(
                    "cannot start the lease watchdog: {problem}. If this controller crashes \
                     during a network partition, the NameNode may serve stale reads"
                );
            }
        }
    }

    fn spawn(&self) -> io::Result<Child> {
        // This path works even after an upgrade has replaced the binary.
        let mut command = Command::new("/proc/self/exe");
        command.arg0(PROGRAM_NAME).env(OPTIONS_VARIABLE, &self.generic_options);
        command.env(parent::PID_VARIABLE, std::process::id().to_string());
        // A signal to the controller's process group must not reach the watchdog.
        let child =
            command.process_group(0).stdin(Stdio::piped()).stdout(Stdio::piped()).spawn()?;
        if let Some(pipe) = &child.stdin {
            fcntl_setfl(pipe, OFlags::NONBLOCK)?;
        }
        if let Some(pipe) = &child.stdout {
            fcntl_setfl(pipe, OFlags::NONBLOCK)?;
        }
        Ok(child)
    }
}

/// Returns the generic options that the controller has passed to this watchdog.
pub(crate) fn generic_options() -> Vec<String> {
    let options = std::env::var(OPTIONS_VARIABLE).unwrap_or_default();
    serde_json::from_str(&options).unwrap_or_default()
}

/// Tells the controller the result of this watchdog's start.
pub(crate) fn send_start_message(message: &str) {
    // The controller may have exited already.
    let _ = io::stdout().write_all(format!("{message}\n").as_bytes());
}

/// Runs the watchdog on the heartbeats from standard input.
pub(crate) async fn run(keeper: LeaseKeeper, lock: Arc<ZooKeeperLock>) -> io::Result<()> {
    let mut heartbeats = read_heartbeats()?;
    let leased = loop {
        let mut latest = heartbeats.borrow_and_update().clone();
        tokio::select! {
            biased;
            changed = heartbeats.changed() => if changed.is_ok() { continue },
            () = replace_silent_controller(&keeper, &lock, latest.as_mut()) => {}
        }
        let Some(leased) = latest else { return Ok(()) };
        break leased;
    };
    info!("the controller has exited; the lease watchdog is now enforcing the NameNode's lease");
    keeper.enforcer.adopt(leased);
    let ticker = start_ticker(keeper.enforcer.clone());
    let withdraw = async {
        loop {
            withdraw(&keeper, lock.as_ref()).await;
            sleep(RETRY_INTERVAL).await;
        }
    };
    let ended = async {
        while keeper.enforcer.process().is_some() {
            // The lease must be enforced even if the user's thread limit has been reached.
            if ticker.is_err() {
                keeper.enforcer.tick();
            }
            sleep(RETRY_INTERVAL / 10).await;
        }
    };
    tokio::select! {
        () = keeper.poll_forever() => {}
        () = withdraw => {}
        () = ended => {}
    }
    Ok(())
}

/// Handles a pause in the heartbeats, and completes only after it has killed the controller.
async fn replace_silent_controller(
    keeper: &LeaseKeeper,
    lock: &ZooKeeperLock,
    leased: Option<&mut LeasedNameNode>,
) {
    let Some(leased) = leased else { return pending().await };
    let timeout = leased.lease.silence_timeout(since_boot(), leased.process.is_halted());
    let is_suspended = leased.lease.is_suspended();
    let withdrawn = async {
        run_for(WITHDRAWAL_DELAY).await;
        // Only the enforcer can resume the NameNode, so its lease must not end before the kill.
        if is_suspended {
            return pending().await;
        }
        warn!("the controller is not responding; withdrawing the NameNode's lease");
        while !withdraw(keeper, lock).await {
            sleep(RETRY_INTERVAL).await;
        }
    };
    // The renewal keeps an outage of ZooKeeper alone from suspending the NameNode after the kill.
    let renewed = async {
        run_for(WITHDRAWAL_DELAY).await;
        keeper.renew_copy(leased).await;
        pending::<()>().await;
    };
    let killed = async {
        run_for(timeout).await;
        if !parent::kill() {
            warn!(
                "the controller is not responding, and nothing enforces the NameNode's lease. The \
                 watchdog cannot outlive the controller here, so restart the controller"
            );
            pending::<()>().await;
        }
        warn!("killed the controller, which was not responding when the NameNode's lease ended");
    };
    tokio::select! {
        () = killed => return,
        () = withdrawn => {}
        () = renewed => {}
    }
    pending::<()>().await;
}

/// Waits until this process has been running for a duration. If the whole host or cgroup was
/// paused, the controller has had no chance to send a heartbeat.
async fn run_for(duration: Duration) {
    let mut left = duration;
    while !left.is_zero() {
        let began = Instant::now();
        sleep(left.min(STEP_INTERVAL)).await;
        left = left.saturating_sub(began.elapsed().min(STEP_INTERVAL * 2));
    }
}

/// Tries to withdraw the lease record in a new session, and returns whether the lease has ended.
async fn withdraw(keeper: &LeaseKeeper, lock: &ZooKeeperLock) -> bool {
    let Ok(session) = lock.open().await else { return false };
    let store = session.lease_store();
    let has_ended = keeper.withdraw(&store, "the watchdog has withdrawn the lease").await;
    session.close().await;
    has_ended
}

/// Returns the latest heartbeat. The channel closes when the controller has exited.
fn read_heartbeats() -> io::Result<watch::Receiver<Option<LeasedNameNode>>> {
    let (sender, receiver) = watch::channel(None);
    let publish = move |line: String| {
        if let Ok(leased) = serde_json::from_str(&line) {
            sender.send_replace(leased);
        }
    };
    if let Some(host) = simulation::host() {
        let mut lines = host.watchdog_input();
        task::spawn(async move {
            while let Some(line) = lines.recv().await {
                publish(line);
            }
        });
    } else {
        let read = move || io::stdin().lock().lines().map_while(Result::ok).for_each(publish);
        thread::Builder::new().name("heartbeats".to_owned()).spawn(read)?;
        send_start_message(READY);
    }
    Ok(receiver)
}
