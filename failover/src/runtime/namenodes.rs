use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use hadoop_ipc::call::class_name;
use hadoop_ipc::client::Target;
use hadoop_peers::edit_sync::EditLogProbe;
use hadoop_peers::web::Credentials;
use hadoop_process::task;
use parking_lot::Mutex;
use tokio::time::Instant;
use tokio_util::task::AbortOnDropHandle;

use super::outage::Activity;
use super::peer::Peer;
use super::surveyor::{QuorumCheck, survey};
use crate::election::{Answer, Fault, Observed, Survey, SurveyPurpose};
use crate::namenode::{
    self, CallOptions, NameNode, NameNodeProcess, ThreadDump, longest_transition, rpc_target,
    transition_deadline,
};
use crate::rpc::{CallFailure, PeerController};
use crate::self_fencing::LeaseEnforcer;
use crate::settings::{ControllerSettings, NameNodeSettings};
use crate::types::{NameNodeId, ServiceState};
use crate::zookeeper::{ZooKeeperSession, confirm_session};

/// The upper limit on the timeout for another NameNode to report its state. It applies even if the
/// configured timeout is unlimited.
const MAX_STATE_TIMEOUT: Duration = Duration::from_secs(60);

/// How long a starting controller waits for its NameNode before it secures the lock.
const SILENCE_TIMEOUT: Duration = Duration::from_millis(500);

/// The clients for the NameNodes of the nameservice and for their controllers.
pub struct NameNodes {
    pub(super) settings: Arc<ControllerSettings>,
    pub(super) options: CallOptions,
    /// The credentials for the NameNodes' web servers.
    pub(crate) web_credentials: Credentials,
    own: NameNode,
    /// A second client for the local NameNode. A call that times out closes its connection, so a
    /// slow promotion must not share a connection with calls that have shorter timeouts.
    promoted: NameNode,
    peers: Peers,
    /// The NameNodes that a breadcrumb has named but that are not in the configuration.
    former: Mutex<Vec<Arc<Peer>>>,
    /// Enforces self-fencing for the local NameNode.
    pub(crate) enforcer: LeaseEnforcer,
    /// Reads the state of the local NameNode's edit log.
    pub(crate) edit_log: Arc<EditLogProbe>,
    quorum: Option<QuorumCheck>,
}

/// The reason why the local NameNode was not promoted.
pub(super) enum PromotionError {
    /// A check just before the call failed, so the NameNode's state is unchanged.
    NotSent(String),
    /// The NameNode refused, or the call was interrupted.
    Failed(String),
    /// The NameNode did not respond in time, and may still be in the transition.
    TimedOut(String),
}

impl From<namenode::Fault> for PromotionError {
    fn from(fault: namenode::Fault) -> Self {
        match fault.is_silence() {
            true => Self::TimedOut(fault.to_string()),
            false => Self::Failed(fault.to_string()),
        }
    }
}

/// The other NameNodes.
#[derive(Clone)]
pub(crate) struct Peers(Arc<[Arc<Peer>]>);

impl Peers {
    /// Keeps an SSH login open on the host of each NameNode while it is needed. Runs until the
    /// future is dropped.
    pub(crate) async fn keep_logins(self, is_needed: impl Fn() -> bool) {
        join_all(self.0.iter().map(|peer| peer.keep_login(&is_needed))).await;
    }

    /// Whether the polls have found a NameNode newly active after `time`.
    pub(super) fn has_new_active_after(&self, time: Instant) -> bool {
        self.0.iter().any(|peer| peer.activity().active_since > Some(time))
    }

    async fn watch(self) {
        join_all(self.0.iter().map(|peer| peer.watch())).await;
    }
}

impl NameNodes {
    /// Creates the clients without calling any NameNode. `options` apply to every call.
    pub fn new(settings: Arc<ControllerSettings>, options: CallOptions) -> Self {
        let local = &settings.local;
        // Refused connections are not retried: a NameNode that refuses connections is not active,
        // and the health monitor checks it again.
        let once = options.clone().without_retries();
        let own = || NameNode::new(local.id.clone(), rpc_target(&local.service_address), &once);
        let peers = settings.peers.iter().map(|peer| Peer::new(&settings, peer.clone(), &options));
        Self {
            peers: Peers(peers.collect()),
            quorum: QuorumCheck::new(&settings, &options),
            edit_log: Arc::new(EditLogProbe::new(&local.service_address, options.identity.clone())),
            own: own(),
            promoted: own(),
            settings,
            options,
            web_credentials: Credentials::default(),
            former: Mutex::default(),
            enforcer: LeaseEnforcer::default(),
        }
    }

    pub(super) async fn survey(
        &self,
        purpose: SurveyPurpose,
        session: Option<&ZooKeeperSession>,
    ) -> Survey {
        let health_timeout = self.settings.health.rpc_timeout;
        survey(purpose, session, self.quorum.as_ref(), &self.own, health_timeout, &self.peers.0)
            .await
    }

    /// Checks again that a promotion could succeed, because fencing may have taken a long time
    /// since the survey.
    pub(super) async fn check_journal_quorum(&self) -> Result<(), String> {
        let Some(quorum) = &self.quorum else { return Ok(()) };
        quorum
            .before_takeover()
            .await
            .map_err(|why| format!("the transition to active would fail: {why}"))
    }

    /// Makes the next quorum check contact the JournalNodes, even if the last check was recent.
    pub(super) fn forget_journal_quorum(&self) {
        self.quorum.iter().for_each(QuorumCheck::forget);
    }

    /// Returns the other NameNodes.
    pub(crate) fn peers(&self) -> Peers {
        self.peers.clone()
    }

    /// Polls the other NameNodes until the handle is dropped.
    pub(super) fn watch_peers(&self) -> AbortOnDropHandle<()> {
        AbortOnDropHandle::new(task::spawn(self.peers().watch()))
    }

    /// Returns the poll summary for each of the other NameNodes.
    pub(super) fn activities(&self) -> Vec<(&NameNodeId, Activity)> {
        self.peers.0.iter().map(|peer| (&peer.namenode().id, peer.activity())).collect()
    }

    /// Returns the [`Peer`] for another NameNode. If the NameNode is not configured, its `Peer` is
    /// created when it is first fenced, and is kept from then on.
    pub(super) fn peer(&self, namenode: &NameNodeSettings) -> Arc<Peer> {
        let is_it = |peer: &&Arc<Peer>| peer.namenode().id == namenode.id;
        let mut former = self.former.lock();
        if let Some(known) = self.peers.0.iter().chain(&*former).find(is_it) {
            return Arc::clone(known);
        }
        let peer = Peer::new(&self.settings, namenode.clone(), &self.options);
        former.push(Arc::clone(&peer));
        peer
    }

    /// Promotes the local NameNode, and keeps waiting as long as the NameNode is busy with the
    /// transition. The checks before the call do not count towards the transition's timeout.
    pub(super) async fn activate(
        &self,
        session: Option<Arc<ZooKeeperSession>>,
    ) -> Result<(), PromotionError> {
        let limit = longest_transition(self.settings.transitions.new_active_timeout);
        self.while_working(self.prepare_promotion(session, limit)).await?;
        self.while_working(async { Ok(self.promoted.transition_to_active(limit).await?) }).await
    }

    /// Runs a step until the timeout of a transition has passed and the NameNode is idle.
    async fn while_working(
        &self,
        step: impl Future<Output = Result<(), PromotionError>>,
    ) -> Result<(), PromotionError> {
        let timeout = self.settings.transitions.new_active_timeout;
        tokio::select! {
            biased;
            result = step => result,
            why = transition_deadline(&self.settings.local.service_address, timeout) => {
                Err(PromotionError::TimedOut(why))
            }
        }
    }

    /// Fails if the promotion would abort the NameNode, or if the session may have expired. The
    /// connection is opened before the session is checked, so that only a single message has to be
    /// delivered after the check.
    async fn prepare_promotion(
        &self,
        session: Option<Arc<ZooKeeperSession>>,
        limit: Duration,
    ) -> Result<(), PromotionError> {
        let status = self.promoted.get_service_status(limit).await;
        if status.map_err(|fault| PromotionError::NotSent(fault.to_string()))?.state
            != ServiceState::Active
        {
            self.check_journal_quorum().await.map_err(PromotionError::NotSent)?;
        }
        if !confirm_session(session.as_deref()).await {
            let why = "the transition was not started, because ZooKeeper has not confirmed the \
                       session recently enough";
            return Err(PromotionError::NotSent(why.to_owned()));
        }
        Ok(())
    }

    /// Calls `transitionToStandby` on the local NameNode.
    pub(super) async fn stand_by(&self) -> Answer {
        let limit = self.settings.transitions.graceful_fence_timeout;
        let transition = self.own.transition_to_standby(limit).await;
        Answer::Transition(transition.map_err(|fault| fault.to_string()))
    }

    /// Returns the state of the local NameNode, if it responds.
    pub(super) async fn own_state(&self) -> Option<ServiceState> {
        if self.enforcer.suspension().is_some() {
            return None;
        }
        let limit = self.settings.transitions.graceful_fence_timeout;
        Some(self.own.get_service_status(limit).await.ok()?.state)
    }

    /// Whether the local NameNode accepts a call without responding, although no signal has
    /// suspended it. Only such a NameNode may recover by itself.
    pub(super) async fn is_own_silent(&self) -> bool {
        let is_timeout = |fault: namenode::Fault| fault.kind == namenode::FaultKind::TimedOut;
        self.enforcer.suspension().is_none()
            && self.own.get_service_status(SILENCE_TIMEOUT).await.is_err_and(is_timeout)
            && !NameNodeProcess::find(&self.settings.local.service_address)
                .await
                .is_ok_and(|process| process.is_stopped())
    }

    /// Whether the local NameNode is active. Self-fencing suspends only active NameNodes.
    pub(super) async fn is_own_active(&self) -> bool {
        self.own_state().await == Some(ServiceState::Active) || self.enforcer.suspension().is_some()
    }

    /// Finds another NameNode that reports that it is active.
    pub(super) async fn other_active(&self) -> Observed<Option<NameNodeId>> {
        let limit = self.settings.transitions.graceful_fence_timeout.min(MAX_STATE_TIMEOUT);
        let asked = self.peers.0.iter().map(async |peer| {
            let NameNodeSettings { id, service_address, .. } = peer.namenode();
            let status = peer.state(&peer.client_at(service_address), limit).await;
            status.map(|status| (id, status.state))
        });
        let states = join_all(asked).await;
        match states.iter().flatten().find(|(_, state)| *state == ServiceState::Active) {
            Some((active, _)) => {
                tracing::info!("{active} reports that it is active");
                Observed::Known(Some((*active).clone()))
            }
            None if states.iter().all(Result::is_ok) => Observed::Known(None),
            None => Observed::Unknown,
        }
    }

    /// Whether another NameNode responds that it is unhealthy. Silence is no such response.
    pub(super) async fn reports_bad_health(&self, id: &NameNodeId) -> bool {
        let Some(namenode) = self.settings.namenode(id) else { return false };
        let limit = self.settings.transitions.graceful_fence_timeout.min(MAX_STATE_TIMEOUT);
        let client = self.peer(namenode).client_at(&namenode.service_address);
        let health = client.monitor_health(limit).await;
        health.is_err_and(|fault| fault.kind == namenode::FaultKind::HealthCheckFailed)
    }

    /// Asks another controller to make its NameNode active, and returns why it has not taken over.
    pub(super) async fn ask_to_take_over(&self, peer: &NameNodeId) -> Answer {
        let controller = match self.controller_address(peer, None) {
            Ok(address) => PeerController::new(address, &self.options.clone().without_retries()),
            Err(why) => return Answer::TakeoverRefused(why),
        };
        match controller.graceful_failover(self.settings.transitions.new_active_timeout).await {
            Ok(()) => Answer::TakeoverRefused(format!("{peer} is already active")),
            Err(fault) => Answer::TakeoverRefused(fault.to_string()),
        }
    }

    /// Whether a standby's controller has a reason why that NameNode should not take over.
    pub(super) async fn is_doubted(&self, standby: &NameNodeId, limit: Duration) -> bool {
        // A report examines the real host, which a simulation must not do.
        if crate::simulation::host().is_some() {
            return false;
        }
        let Ok(address) = self.controller_address(standby, None) else { return false };
        let controller = PeerController::new(address, &self.options.clone().without_retries());
        controller.doubts_its_namenode(limit).await
    }

    /// Asks another controller to leave the election, or to rejoin it. No controller is asked to
    /// leave unless this host reaches the JournalNodes, because no NameNode would be active
    /// afterwards.
    pub(super) async fn ask_to_cede(
        &self,
        peer: &NameNodeId,
        zkfc_port: Option<i32>,
        period_ms: i32,
    ) -> Answer {
        if period_ms > 0
            && let Err(message) = self.check_journal_quorum().await
        {
            let java_class = class_name::SERVICE_FAILED.to_owned();
            return Answer::Ceded(Err(Fault { java_class, message }));
        }
        Answer::Ceded(match self.controller_address(peer, zkfc_port) {
            Ok(address) => {
                let controller = PeerController::new(address, &self.options);
                let limit = self.settings.transitions.graceful_fence_timeout * 2;
                let ceded = controller.cede_active(period_ms, limit).await;
                ceded.map_err(|fault| not_ceded(&fault))
            }
            Err(message) => Err(Fault { java_class: "java.io.IOException".to_owned(), message }),
        })
    }

    /// Returns the addresses for thread dumps of the local NameNode; none if dumps are disabled or
    /// the NameNode's web server uses HTTPS.
    pub(super) fn thread_dumps(&self) -> Vec<ThreadDump> {
        if self.settings.local.https { Vec::new() } else { ThreadDump::of_local(&self.settings) }
    }

    fn controller_address(
        &self,
        peer: &NameNodeId,
        zkfc_port: Option<i32>,
    ) -> Result<Target, String> {
        let configured = self.settings.namenode(peer);
        let configured = configured.ok_or_else(|| format!("{peer} is not configured"))?;
        let mut address = configured.zkfc_address();
        if let Some(port) = zkfc_port.and_then(|port| u16::try_from(port).ok()) {
            address.port = port;
        }
        if address.port == 0 {
            return Err(format!("the controller port for {peer} is unknown"));
        }
        Ok(rpc_target(&address))
    }
}

/// Converts the error from a call to another controller into the engine's error type.
fn not_ceded(fault: &namenode::Fault) -> Fault {
    let failure = CallFailure::of_peer(fault);
    Fault { java_class: failure.java_class().to_owned(), message: failure.to_string() }
}
