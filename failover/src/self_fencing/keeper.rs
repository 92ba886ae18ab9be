use std::fmt::Display;
use std::sync::Arc;
use std::time::{Duration, Instant};
use std::{io, thread};

use hadoop_common::conf::QuorumJournalUri;
use hadoop_common::journal_nodes::SharedJournal;
use hadoop_ipc::client::Target;
use rustix::process::Signal;
use tokio::sync::watch;
use tokio::task::spawn_blocking;
use tokio::time::{sleep, timeout};
use tracing::{debug, error, warn};

use super::GuardedNameNode;
use super::guard::{Epochs, GuardDecision, SERVES_FOR, is_majority};
use crate::coordination::LockSession;
use crate::evidence::JournalQuorum;
use crate::namenode::{CallOptions, NameNode, NameNodeProcess};
use crate::settings::ControllerSettings;
use crate::types::{ActiveNode, ServiceState};

/// The longest time in which a lost proof stays unnoticed.
const TICK: Duration = Duration::from_millis(250);

/// The pause between two questions to the JournalNodes while the lock is lost.
const PAUSE: Duration = Duration::from_millis(500);

/// The longest wait for an answer.
const PATIENCE: Duration = Duration::from_secs(1);

/// The longest wait for answers before the NameNode is stopped.
const LAST_CHECK: Duration = Duration::from_millis(500);

/// The time between two renewals while the lock is held.
const RENEWAL: Duration = Duration::from_secs(10);

/// The number of failed renewals after which a NameNode is not guarded any more: the JournalNodes
/// may refuse this controller, and then an outage of ZooKeeper alone would stop the NameNode.
const FAILED_RENEWALS: u32 = 3;

/// The time limit for ending it.
const END: Duration = Duration::from_millis(500);

/// The controller of the NameNode.
pub(crate) trait LockHolder: Send + Sync {
    /// Returns the lock that certainly belongs to the active local NameNode.
    fn held_lock(&self) -> Option<HeldLock>;
}

/// The lock for an active NameNode.
pub(crate) struct HeldLock {
    /// The session that holds it.
    pub(crate) session: Arc<dyn LockSession>,
    /// The time at which the NameNode was ordered to become active. Each time it may have a new
    /// epoch, and there is a new breadcrumb.
    pub(crate) activated: Option<Instant>,
}

impl HeldLock {
    fn is_same(&self, other: &Self) -> bool {
        self.session.id() == other.session.id() && self.activated == other.activated
    }
}

/// Guards the local NameNode while it is active. It has a thread of its own, so that nothing that
/// the controller does can delay it.
pub(crate) struct Keeper {
    settings: Arc<ControllerSettings>,
    own: ActiveNode,
    controller: Arc<dyn LockHolder>,
    namenode: Arc<NameNode>,
    journal: JournalQuorum,
    guarded: GuardedNameNode,
    failed: u32,
}

impl Keeper {
    /// Creates it without calling any server.
    pub(crate) fn new(
        settings: Arc<ControllerSettings>,
        own: ActiveNode,
        controller: Arc<dyn LockHolder>,
        journal: &QuorumJournalUri,
        options: &CallOptions,
        guarded: GuardedNameNode,
    ) -> Self {
        // Connections last from one renewal to the next: a name server may be away with the rest.
        let options = CallOptions { max_idle: RENEWAL * 6, ..options.clone().without_retries() };
        let address = &settings.local.service_address;
        let target = Target::new(address.host.clone(), address.port);
        let journal = SharedJournal::new(&settings.conf, journal.clone());
        Self {
            namenode: Arc::new(NameNode::new(own.id.clone(), target, &options)),
            journal: JournalQuorum::new(&journal, &own.id.nameservice, &options),
            settings,
            own,
            controller,
            guarded,
            failed: 0,
        }
    }

    /// Kills a NameNode that an earlier process has stopped: no other process would continue it.
    pub(crate) async fn recover(&self, session: &dyn LockSession) {
        if session.ledger().is_self_fencing(&self.own).await != Ok(true) {
            return;
        }
        if let Ok(process) = self.find_process().await
            && process.is_stopped()
        {
            error!("the NameNode was stopped when the last controller ended: killing it");
            let _ = process.signal(Signal::KILL);
        }
    }

    /// Starts the thread.
    pub(crate) fn start(self) -> io::Result<RunningKeeper> {
        let (stop, stopped) = watch::channel(false);
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
        let thread = thread::Builder::new().name("keeper".to_owned());
        thread.spawn(move || runtime.block_on(self.run(stopped)))?;
        Ok(RunningKeeper { stop })
    }

    async fn run(mut self, mut stopped: watch::Receiver<bool>) {
        let (guarded, controller) = (self.guarded.clone(), self.controller.clone());
        let namenode = Arc::clone(&self.namenode);
        let tick = async {
            let mut checked = Instant::now();
            loop {
                let stood_still = checked.elapsed() >= SERVES_FOR;
                checked = Instant::now();
                if guarded.check(controller.held_lock().is_some()) {
                    // While this process stood still, no JournalNode was asked, and another
                    // controller may have made the NameNode standby.
                    let answers = sleep(if stood_still { LAST_CHECK } else { Duration::ZERO });
                    let (is_standby, ()) = tokio::join!(stands_by(&namenode, LAST_CHECK), answers);
                    if !is_standby {
                        guarded.stop();
                    }
                }
                sleep(TICK).await;
            }
        };
        let check = async {
            loop {
                self.check().await;
            }
        };
        tokio::select! {
            () = tick => {}
            () = check => {}
            _ = stopped.wait_for(|stopped| *stopped) => {}
        }
        self.end().await;
    }

    async fn check(&mut self) {
        match self.controller.held_lock() {
            Some(lock) => {
                self.renew(&lock).await;
                let renewed = Instant::now();
                while self.holds(&lock) && renewed.elapsed() < RENEWAL {
                    sleep(TICK).await;
                }
            }
            None if self.guarded.exists() => {
                self.ask().await;
                sleep(PAUSE).await;
            }
            None => sleep(TICK).await,
        }
    }

    /// Reads the epochs while this controller holds the lock, and notes in ZooKeeper that the
    /// NameNode is guarded.
    async fn renew(&mut self, lock: &HeldLock) {
        let session = lock.session.as_ref();
        let moved = timeout(PATIENCE, self.journal.moved()).await.ok().and_then(Result::ok);
        let moved = moved.flatten();
        let journal = moved.as_ref().unwrap_or(&self.journal);
        let (epochs, process) =
            tokio::join!(journal.promised_epochs(PATIENCE, |_| false), self.find_process());
        if !self.holds(lock) {
            return;
        }
        if let Some(moved) = moved {
            self.journal = moved;
        }
        let process = match process {
            Ok(process) if is_majority(&epochs) => process,
            Ok(_) => return self.fail(session, "too few JournalNodes answer").await,
            Err(why) => return self.fail(session, why).await,
        };
        // Before it is promised, so that no promise is broken.
        self.guarded.guard(process, epochs);
        match session.ledger().promise_self_fencing(&self.own).await {
            Ok(()) => self.failed = 0,
            Err(problem) => {
                debug!("the NameNode is guarded, and ZooKeeper does not know: {problem}");
            }
        }
    }

    /// Notes why the NameNode cannot be guarded, and gives up after some time.
    async fn fail(&mut self, session: &dyn LockSession, why: impl Display) {
        self.failed += 1;
        if self.guarded.exists() {
            if self.failed < FAILED_RENEWALS {
                return;
            }
            self.release(session).await;
        }
        if self.guarded.note_obstacle(&why.to_string()) {
            warn!(
                "the NameNode is not stopped if this host is cut off, so another one may have to \
                 wait for an operator: {why}"
            );
        }
    }

    /// Ends the guard, unless another controller may rely on it by now: then ZooKeeper refuses.
    async fn release(&self, session: &dyn LockSession) {
        match session.ledger().withdraw_self_fencing().await {
            Ok(()) => self.guarded.forget(),
            Err(problem) => debug!("the NameNode is guarded still: {problem}"),
        }
    }

    /// Asks the JournalNodes, and the NameNode whether it is still active: another controller may
    /// have made it standby.
    async fn ask(&self) {
        let asked = self.guarded.now();
        let journal = async {
            let enough = |epochs: &Epochs| self.guarded.judge(epochs) == GuardDecision::Unchanged;
            let answers = self.journal.promised_epochs(PATIENCE, enough).await;
            self.guarded.hear(asked, &answers);
        };
        let state = async {
            if !self.guarded.is_stopped() && stands_by(&self.namenode, PATIENCE).await {
                self.guarded.forget();
            }
        };
        tokio::join!(journal, state);
    }

    async fn end(&self) {
        if self.guarded.is_stopped() {
            // No process would continue it.
            return self.guarded.kill("this controller ends, and cannot tell whether it may serve");
        }
        if let Some(lock) = self.controller.held_lock() {
            let _ = timeout(END, self.release(lock.session.as_ref())).await;
        }
    }

    fn holds(&self, lock: &HeldLock) -> bool {
        self.controller.held_lock().is_some_and(|now| now.is_same(lock))
    }

    async fn find_process(&self) -> Result<NameNodeProcess, String> {
        let address = self.settings.local.service_address.clone();
        let found = spawn_blocking(move || NameNodeProcess::find(&address)).await;
        found.map_err(|died| died.to_string())?
    }
}

/// Whether the NameNode reports that it is not active.
async fn stands_by(namenode: &NameNode, limit: Duration) -> bool {
    let status = namenode.get_service_status(limit).await;
    matches!(status.map(|one| one.state), Ok(ServiceState::Standby | ServiceState::Observer))
}

/// A keeper in its thread.
pub(crate) struct RunningKeeper {
    stop: watch::Sender<bool>,
}

impl RunningKeeper {
    /// Ends it, before the controller gives up the lock. Does nothing the second time.
    pub(crate) async fn stop(&self) {
        let _ = self.stop.send(true);
        // The thread drops the receiver at its end.
        if timeout(END * 2, self.stop.closed()).await.is_err() {
            warn!("the keeper of the NameNode does not end");
        }
    }
}
