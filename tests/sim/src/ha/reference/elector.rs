//! The election of Hadoop's ZKFC. One loop handles one thing at a time, which models the elector's
//! mutex.

use std::convert::Infallible;
use std::time::Duration;

use bytes::Bytes;
use failover::settings::ControllerSettings;
use failover::types::{ActiveNode, ServiceState};
use failover::zookeeper::{LockError, SessionEvent, ZooKeeperLock, ZooKeeperSession};
use tokio::sync::{mpsc, oneshot, watch};
use tokio::time::{Instant, sleep, sleep_until};

use super::calls::{self, PROMOTION_TIMEOUT};
use crate::ha::kernel;
use crate::ha::record::{self, Event};
use crate::ha::topology::{CONTROLLER_PORT, role_of};

const RETRIES: u32 = 3;
const REJOIN_DELAY: Duration = Duration::from_secs(1);
const REOPEN_DELAY: Duration = Duration::from_secs(5);

pub(super) enum Request {
    HealthChanged {
        is_healthy: bool,
    },
    Reported(ServiceState),
    Cede(Duration),
    /// Reads the lock. The reply is the host of the lock's holder.
    LockHolder,
}

pub(super) type Call = (Request, oneshot::Sender<Option<String>>);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Mode {
    Neutral,
    Standby,
    Active,
}

/// The next step in the election.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Step {
    Idle,
    Join,
    Create { retries: u32 },
    Monitor { retries: u32 },
    Activate,
}

const MONITOR: Step = Step::Monitor { retries: 0 };

pub(super) struct Elector {
    lock: ZooKeeperLock,
    own: ActiveNode,
    fencing_methods: String,
    session: Option<ZooKeeperSession>,
    events: mpsc::UnboundedReceiver<SessionEvent>,
    mode: Mode,
    is_in_election: bool,
    is_healthy: bool,
    expected_state: ServiceState,
    has_seen_mismatch: bool,
    delayed_until: Option<Instant>,
    /// Whether the latest attempt to become active succeeded.
    attempts: watch::Sender<bool>,
}

impl Elector {
    pub(super) async fn connect(settings: &ControllerSettings) -> Result<Self, String> {
        let lock = ZooKeeperLock::new(&settings.zookeeper).map_err(|error| error.to_string())?;
        let session = lock.session().await.map_err(|error| error.to_string())?;
        Ok(Self {
            lock,
            own: settings.active_node(CONTROLLER_PORT),
            fencing_methods: settings.local.fencing_methods.clone().unwrap_or_default(),
            events: session.events(),
            session: Some(session),
            mode: Mode::Neutral,
            is_in_election: false,
            is_healthy: false,
            expected_state: ServiceState::Initializing,
            has_seen_mismatch: false,
            delayed_until: None,
            attempts: watch::Sender::new(false),
        })
    }

    pub(super) fn attempts(&self) -> watch::Receiver<bool> {
        self.attempts.subscribe()
    }

    /// Runs until a fatal error occurs.
    pub(super) async fn run(
        mut self,
        mut calls: mpsc::UnboundedReceiver<Call>,
    ) -> Result<Infallible, String> {
        loop {
            let delay = self.delayed_until;
            let mut step = tokio::select! {
                Some(event) = self.events.recv(), if self.session.is_some() => {
                    self.handle_event(event).await
                }
                Some(call) = calls.recv() => self.handle_call(call).await?,
                () = sleep_until(delay.unwrap_or_else(Instant::now)), if delay.is_some() => {
                    self.recheck().await
                }
            };
            while step != Step::Idle {
                step = self.execute(step).await?;
            }
        }
    }

    async fn handle_event(&mut self, event: SessionEvent) -> Step {
        record::note(event);
        if matches!(event, SessionEvent::Connected | SessionEvent::Expired) {
            // ZooKeeper's Java client sleeps for a random time before each connection attempt.
            calls::jitter().await;
        }
        match event {
            SessionEvent::Disconnected => {
                self.mode = Mode::Neutral;
                Step::Idle
            }
            SessionEvent::Expired | SessionEvent::AuthFailed => {
                let was_in_election = self.is_in_election;
                self.quit().await;
                if was_in_election { Step::Join } else { Step::Idle }
            }
            _ if !self.is_in_election => Step::Idle,
            SessionEvent::LockDeleted => {
                if self.mode == Mode::Active {
                    self.mode = Mode::Neutral;
                }
                Step::Join
            }
            _ => MONITOR,
        }
    }

    async fn handle_call(&mut self, (request, reply): Call) -> Result<Step, String> {
        match request {
            Request::HealthChanged { is_healthy } => self.is_healthy = is_healthy,
            Request::Reported(ServiceState::Observer) => {
                self.quit().await;
                self.expected_state = ServiceState::Observer;
            }
            Request::Reported(state) => {
                let is_mismatch =
                    ![ServiceState::Initializing, state].contains(&self.expected_state);
                if std::mem::replace(&mut self.has_seen_mismatch, is_mismatch) && is_mismatch {
                    self.stay_out_for(REJOIN_DELAY).await;
                }
                return Ok(Step::Idle);
            }
            Request::Cede(Duration::ZERO) => self.delayed_until = None,
            Request::Cede(period) => {
                if calls::demote(&self.own.hostname).await && self.mode == Mode::Active {
                    self.delete_own_breadcrumb().await;
                }
                self.stay_out_for(period).await;
            }
            Request::LockHolder => {
                let data = self.session().await?.read_lock().await.ok().flatten();
                let holder = data.and_then(|data| ActiveNode::decode(&data).ok());
                let _ = reply.send(holder.map(|node| node.hostname));
                return Ok(Step::Idle);
            }
        }
        Ok(self.recheck().await)
    }

    async fn recheck(&mut self) -> Step {
        self.delayed_until = self.delayed_until.filter(|until| Instant::now() < *until);
        if self.delayed_until.is_some() {
            return Step::Idle;
        } else if !self.is_healthy {
            self.quit().await;
            self.expected_state = ServiceState::Initializing;
        }
        let is_electable = self.is_healthy && self.expected_state != ServiceState::Observer;
        if is_electable && !self.is_in_election { Step::Join } else { Step::Idle }
    }

    async fn execute(&mut self, step: Step) -> Result<Step, String> {
        let data = self.data();
        self.is_in_election = true;
        let session = self.session().await?;
        Ok(match step {
            Step::Idle => Step::Idle,
            Step::Join => Step::Create { retries: 0 },
            Step::Create { retries } => match session.create_lock(data).await {
                Ok(()) => Step::Activate,
                Err(LockError::NodeExists) => {
                    if retries == 0 {
                        self.become_standby().await;
                    }
                    MONITOR
                }
                Err(error) => retry(&error, retries, Step::Create { retries: retries + 1 })?,
            },
            Step::Monitor { retries } => match session.stat_lock().await {
                Ok(Some(owner)) if owner.session != session.id() => {
                    self.become_standby().await;
                    Step::Idle
                }
                Ok(Some(_)) if self.mode == Mode::Active => Step::Idle,
                Ok(Some(_)) => Step::Activate,
                Ok(None) => {
                    self.mode = Mode::Neutral;
                    Step::Join
                }
                Err(error) => retry(&error, retries, Step::Monitor { retries: retries + 1 })?,
            },
            Step::Activate => self.become_active().await,
        })
    }

    async fn become_active(&mut self) -> Step {
        if let Some(role) = role_of(kernel::current_host()) {
            record::silent_event(Event::ReferenceHoldsLock(role));
        }
        let result = self.fence_and_promote().await;
        record::note(format_args!("activation: {result:?}"));
        self.attempts.send_replace(result.is_ok());
        if result.is_ok() {
            (self.mode, self.expected_state) = (Mode::Active, ServiceState::Active);
            return MONITOR;
        }
        self.close().await;
        sleep(REJOIN_DELAY).await;
        // The request that waits for the mutex, if there is one, runs before the next attempt.
        self.delayed_until.get_or_insert_with(Instant::now);
        Step::Idle
    }

    async fn fence_and_promote(&mut self) -> Result<(), String> {
        let data = self.data();
        let namenode = calls::namenode(&self.own.hostname);
        let methods = self.fencing_methods.clone();
        let session = self.session().await?;
        let breadcrumb = with_retries(|| session.read_breadcrumb()).await?;
        if let Some(other) = breadcrumb.as_ref().filter(|found| found.data != data) {
            let old = ActiveNode::decode(&other.data).map_err(|bad| bad.to_string())?;
            calls::fence(&old.hostname, &methods).await?;
        }
        let version = breadcrumb.map(|found| found.version);
        with_retries(|| session.write_breadcrumb(data.clone(), version)).await?;
        namenode.transition_to_active(PROMOTION_TIMEOUT).await.map_err(|fault| fault.to_string())
    }

    async fn become_standby(&mut self) {
        if std::mem::replace(&mut self.mode, Mode::Standby) != Mode::Standby {
            calls::demote(&self.own.hostname).await;
            self.expected_state = ServiceState::Standby;
        }
    }

    async fn delete_own_breadcrumb(&self) {
        if let Some(session) = &self.session
            && let Ok(Some(breadcrumb)) = session.read_breadcrumb().await
            && breadcrumb.data == self.data()
        {
            let _ = with_retries(|| session.delete_breadcrumb(breadcrumb.version)).await;
        }
    }

    async fn stay_out_for(&mut self, period: Duration) {
        self.delayed_until = Some(Instant::now() + period);
        self.expected_state = ServiceState::Initializing;
        self.quit().await;
    }

    async fn quit(&mut self) {
        self.mode = Mode::Neutral;
        self.close().await;
    }

    async fn close(&mut self) {
        self.is_in_election = false;
        if let Some(session) = self.session.take() {
            session.close().await;
        }
    }

    /// Returns the session, and opens one if necessary.
    async fn session(&mut self) -> Result<&ZooKeeperSession, String> {
        for _ in 0..RETRIES {
            if self.session.is_some() {
                break;
            }
            match self.lock.session().await {
                Ok(session) => (self.events, self.session) = (session.events(), Some(session)),
                Err(_) => sleep(REOPEN_DELAY).await,
            }
        }
        self.session.as_ref().ok_or_else(|| "cannot open a ZooKeeper session".to_owned())
    }

    fn data(&self) -> Bytes {
        self.own.encode().into()
    }
}

fn retry(error: &LockError, retries: u32, again: Step) -> Result<Step, String> {
    match error {
        LockError::ConnectionLoss if retries < RETRIES => Ok(again),
        LockError::SessionExpired => Ok(Step::Idle),
        fatal => Err(fatal.to_string()),
    }
}

async fn with_retries<T, F>(request: impl Fn() -> F) -> Result<T, String>
where
    F: Future<Output = Result<T, LockError>>,
{
    for _ in 1..RETRIES {
        match request().await {
            Err(LockError::ConnectionLoss) => {}
            result => return result.map_err(|error| error.to_string()),
        }
    }
    request().await.map_err(|error| error.to_string())
}
