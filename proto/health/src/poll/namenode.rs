//! Polls one NameNode and its controller.

use std::sync::Arc;
use std::time::Duration;

use hadoop_conf::keys::{
    HA_ZKFC_PORT, NAMENODE_LIFELINE_RPC_ADDRESS, NAMENODE_RPC_ADDRESS, NAMENODE_SERVICERPC_ADDRESS,
};
use hadoop_conf::nameservices::{
    NAMENODE_RPC_PORT, NameNodeAddress, effective_key, namenode_web_servers, suffixed_key,
};
use hadoop_conf::{Configuration, HostPort};
use hadoop_ipc::call::class_name::HEALTH_CHECK_FAILED;
use hadoop_ipc::client::{Client, ClientError};
use hadoop_peers::edit_sync::{EditLogProbe, EditLogState};
use hadoop_peers::file_system::FileSystemClient;
use hadoop_peers::ha_service::{
    HA_PROTOCOL, NameNodeState, ServiceStatus, monitor_health, service_status,
};
use hadoop_peers::namenode::{
    MissingBlocks, NameNodeIdentity, NameNodePages, PolledPages, StartState, UserCalls,
};
use hadoop_peers::poll_error::of_call;
use hadoop_peers::poller::{ClusterAccess, DenialCache, Reader};
use hadoop_peers::reason;
use hadoop_peers::refusal::retry_while_busy;
use hadoop_peers::state::{
    PollError, PollErrorKind, Polled, Sources, error_kind, is_restricted, record_poll,
};
use hadoop_process::tools::time::now_ms;
use parking_lot::Mutex;

use super::controller::{ControllerPoller, PolledController};
use super::role_probe::RoleProbe;
use super::vitals::{self, VitalsWatch};
use super::{ServiceProbe, facts, rpc_client};
use crate::model::{
    Condition, ControllerReport, Health, LateRole, MIN_TOLERANCE_MS, NameNodeFacts, NameNodeInfo,
    NameNodeProgress, NameNodeSettings, OngoingFailover, Pressure, Readiness, SafeMode,
    SafeModeCause, ServiceCheck, Stall,
};

const ZKFC_PORT: i32 = 8019;

/// A new active NameNode counts the blocks of the last writes as missing until the DataNodes have
/// sent their next heartbeats.
const BLOCK_REPORT_TIMEOUT_MS: u64 = 30_000;

/// The difference between two estimates of a process's start that the duration of a poll explains.
const START_TOLERANCE_MS: u64 = 3000;

const SLOW_REPLY_TIMEOUT: Duration = Duration::from_millis(Stall::SLOW_REPLY_TIMEOUT_MS);

/// The addresses of one NameNode.
#[derive(Clone, Debug)]
pub struct NameNodeAddresses {
    /// The RPC address for clients.
    pub client: HostPort,
    service: HostPort,
    lifeline: Option<HostPort>,
    controller: HostPort,
    /// The candidate URLs of the web server.
    pub web_servers: Vec<String>,
}

impl NameNodeAddresses {
    /// Reads the addresses; `None` if the NameNode has no valid RPC address. The daemons and
    /// `doctor` report invalid values.
    pub fn from_conf(conf: &Configuration, nameservice: &str, id: Option<&str>) -> Option<Self> {
        let address = |key| {
            conf.optional_address(&suffixed_key(key, Some(nameservice), id), NAMENODE_RPC_PORT)
                .ok()?
        };
        let client = address(NAMENODE_RPC_ADDRESS);
        let service = address(NAMENODE_SERVICERPC_ADDRESS).or_else(|| client.clone())?;
        let port = conf.int_or(&effective_key(conf, HA_ZKFC_PORT, nameservice, id), ZKFC_PORT);
        let port = u16::try_from(port.ok()?).ok()?;
        let nameservice = Some(nameservice.to_owned());
        let namenode = id.map(str::to_owned);
        let namenode = NameNodeAddress { nameservice, namenode, address: service.clone() };
        Some(Self {
            client: client.unwrap_or_else(|| service.clone()),
            lifeline: address(NAMENODE_LIFELINE_RPC_ADDRESS),
            controller: HostPort { host: service.host.clone(), port },
            web_servers: namenode_web_servers(conf, &namenode).unwrap_or_default(),
            service,
        })
    }
}

/// The clients for one NameNode.
pub(super) struct NameNodePoller {
    pub(super) id: String,
    reader: Reader,
    address: HostPort,
    service: Client,
    lifeline: Option<Client>,
    pub(super) file_system: FileSystemClient,
    probe: ServiceProbe,
    role_probe: RoleProbe,
    pages: NameNodePages,
    pub(super) controller: ControllerPoller,
    pub(super) denials: NameNodeDenials,
    /// The values that do not change while the NameNode runs.
    process: Mutex<Option<KnownProcess>>,
    /// The settings in the polling host's site files, which apply if the NameNode hides its own.
    configured: NameNodeSettings,
    client_port: u16,
    vitals: VitalsWatch,
    /// The facts from an earlier poll. They are reused, because a list of DataNodes has megabytes.
    facts: Mutex<Option<NameNodeFacts>>,
}

#[derive(Clone)]
struct KnownProcess {
    /// The start of the process, by this host's clock.
    started_ms: u64,
    identity: NameNodeIdentity,
    settings: Polled<NameNodeSettings>,
}

#[derive(Default)]
pub(super) struct NameNodeDenials {
    status: DenialCache,
    health: DenialCache,
    pages: DenialCache,
    client_calls: DenialCache,
    pub(super) listing: DenialCache,
}

/// The result of one poll.
pub(super) struct PolledNameNode {
    pub(super) info: NameNodeInfo,
    pub(super) controller: PolledController,
    pub(super) checkpoint_txid: Option<u64>,
    pub(super) edit_log: Option<EditLogState>,
}

type Status = (NameNodeState, Polled<Readiness>);

impl NameNodePoller {
    pub(super) fn new(
        id: String,
        addresses: NameNodeAddresses,
        conf: &Configuration,
        access: &ClusterAccess,
        reader: Reader,
    ) -> Self {
        let identity = &access.to_namenodes;
        let timeout = reader.timeout();
        let client = |address| rpc_client(HA_PROTOCOL, address, identity, timeout);
        let edit_log = Arc::new(EditLogProbe::new(&addresses.service, identity.clone()));
        Self {
            id,
            reader,
            service: client(&addresses.service),
            lifeline: addresses.lifeline.as_ref().map(client),
            file_system: FileSystemClient::new(&addresses.client, identity.clone(), timeout),
            probe: ServiceProbe::new(&addresses.client, identity.clone(), edit_log),
            role_probe: RoleProbe::new(&addresses.client, identity.clone(), SLOW_REPLY_TIMEOUT),
            pages: NameNodePages::new(addresses.web_servers, timeout, &access.credentials),
            controller: ControllerPoller::new(addresses.controller, identity.clone(), reader),
            denials: NameNodeDenials::default(),
            process: Mutex::default(),
            configured: vitals::settings(conf),
            client_port: addresses.client.port,
            vitals: VitalsWatch::default(),
            facts: Mutex::default(),
            address: addresses.service,
        }
    }

    pub(super) async fn poll(
        &self,
        controller_port: impl Future<Output = Option<u16>>,
        sources: &Sources,
    ) -> PolledNameNode {
        let name = format!("NameNode {}", self.id);
        let describe =
            |status: &Polled<Status>| status.clone().map(|(role, _)| format!("is {role}"));
        let web = async {
            let web = self.denials.pages.call(self.pages.poll()).await;
            let process = self.process(web.as_ref().ok()).await;
            let running = process.as_ref().and_then(|it| it.settings.clone().ok());
            let capacity = running.map(|settings| settings.queue_capacity);
            let (pages, port, settings) =
                (&self.pages, self.client_port, running.unwrap_or(self.configured));
            let load = match &web {
                Ok(web) => Some(self.vitals.sample(pages, port, capacity, web.uptime_ms).await),
                Err(_) => None,
            };
            (web, process, settings, load)
        };
        let (status, health, (web, process, settings, load), controller) = tokio::join!(
            sources.responses.record(&self.address.host, &name, self.status(), describe),
            self.health(),
            web,
            self.controller.poll(&self.id, controller_port, sources),
        );
        let report = controller.report.as_ref();
        let mut info = NameNodeInfo::new(self.id.as_str().into(), self.address.to_string().into());
        (info.role, info.readiness) = match status {
            Ok((role, readiness)) => (Ok(role), readiness),
            Err(error) if error.is_restriction() => {
                (self.role_for_any_user(&error).await, Err(error))
            }
            Err(error) => (Err(error), Err(PollError::not_polled())),
        };
        info.health = health.or_else(|error| {
            report
                .and_then(|report| report.health.clone())
                .filter(|_| error.is_restriction())
                .ok_or(error)
        });
        let is_up = info.role.is_ok();
        self.add_start(&mut info, report, &web).await;
        let explanation = web.as_ref().ok().and_then(|pages| pages.safe_mode.clone());
        // If the NameNode is down, do not report its web server as a separate failure.
        let web = if is_up { web } else { Err(PollError::not_polled()) };
        record_poll(
            sources,
            format!("web server of NameNode {}, {}", self.id, self.address.host),
            &if is_up { web.clone().map(drop) } else { Ok(()) },
        );
        explain_silence(&mut info, report);
        self.add_late_role(&mut info, report);
        let edit_log = self.check_service(&mut info, report).await;
        if is_up || info.is_presumed_active() && explanation.is_some() {
            self.add_safe_mode(&mut info, explanation.as_deref()).await;
        }
        self.record_role(&info, sources);
        let checkpoint_txid = web.as_ref().ok().and_then(|pages| pages.figures.checkpoint_txid);
        info.progress = self.progress(web, process.map(|process| process.identity)).await;
        info.vitals.settings = Some(settings);
        info.vitals.has_reported_gc_pressure = report.is_some_and(|report| report.has_gc_pressure);
        self.add_load(&mut info, load, settings.block_size).await;
        info.controller = controller.info.clone();
        info.discount_replaced_directory();
        // The controller remembers a divergence that the journal no longer shows.
        info.has_diverged = info.controller.host_faults.has_diverged
            && (info.is(NameNodeState::Standby) || info.is(NameNodeState::Observer));
        PolledNameNode { info, controller, checkpoint_txid, edit_log }
    }

    /// Finds out whether a NameNode that refuses connections is still loading its namespace.
    async fn add_start(
        &self,
        info: &mut NameNodeInfo,
        report: Option<&ControllerReport>,
        web: &Polled<PolledPages>,
    ) {
        let state = match &info.role {
            Ok(_) => StartState::Started,
            _ if error_kind(&info.role) == Some(PollErrorKind::Refused) && !is_restricted(web) => {
                self.pages.start_state().await
            }
            Err(_) => StartState::Unknown,
        };
        let (startup, observed) = self.vitals.observe_start(state);
        let image_txid = report.and_then(|report| report.host_faults.image_txid());
        let failed = report.and_then(|report| report.failed_starts).or(observed);
        info.vitals.failed_starts = failed
            .filter(|failed| state != StartState::Started && !failed.is_superseded_by(image_txid));
        info.vitals.startup = startup;
        if startup.is_some() {
            (info.role, info.health) =
                (Ok(NameNodeState::Initializing), Err(PollError::not_polled()));
        }
    }

    async fn add_load(
        &self,
        info: &mut NameNodeInfo,
        load: Option<(Pressure, Option<MissingBlocks>)>,
        block_size: u64,
    ) {
        let Some((pressure, missing_blocks)) = load.filter(|_| info.vitals.startup.is_none())
        else {
            return;
        };
        info.vitals.pressure = Some(pressure);
        let since_ms = info.known_progress().since_ms.unwrap_or(0);
        let has_counted = info.is_active()
            && now_ms().abs_diff(since_ms) >= BLOCK_REPORT_TIMEOUT_MS
            && info.known_safe_mode().is_none_or(|mode| mode.cause != SafeModeCause::MissingBlocks);
        info.vitals.missing_blocks = missing_blocks.filter(|_| has_counted);
        let is_waiting = info.known_safe_mode().is_some_and(|mode| mode.lacking_blocks().is_some());
        let has_missing = info.vitals.missing_blocks.is_some_and(|missing| missing.count > 0);
        if is_waiting && !info.has_just_started() || has_missing {
            info.vitals.live_datanodes = self.vitals.live_datanodes(&self.pages, block_size).await;
        }
    }

    pub(super) async fn top_calls(&self) -> Option<Vec<UserCalls>> {
        self.pages.top_calls().await
    }

    /// Reads the time of the NameNode's last HA transition.
    pub(super) async fn since_ms(&self) -> Option<u64> {
        self.pages.figures().await.ok()?.since_ms
    }

    /// Finds out whether a NameNode that has not responded in time is merely slow.
    fn add_late_role(&self, info: &mut NameNodeInfo, report: Option<&ControllerReport>) {
        // A slow NameNode does not refuse connections, whatever a controller reports.
        let may_be_slow =
            |error: &&PollError| error.is_fault() && error.kind != PollErrorKind::Refused;
        let error = info.role.as_ref().err().filter(may_be_slow);
        let Some(error) = error.filter(|_| info.condition.is_none()) else {
            return self.role_probe.reset();
        };
        // A controller checks the service only while its health checks find the NameNode active.
        if report.is_some_and(|report| report.service_check.is_some()) {
            self.role_probe.reset();
            info.late_role = Some(LateRole::Active);
        } else if error.may_be_overload() && self.reader == Reader::Page {
            let has_controller_given_up = report.is_some_and(|report| report.health.is_none());
            let role = self.role_probe.poll();
            info.late_role =
                role.filter(|role| *role != LateRole::Unknown || !has_controller_given_up);
        }
    }

    /// Makes the next poll read the DataNodes and the settings again.
    pub(super) fn forget_facts(&self) {
        *self.facts.lock() = None;
    }

    async fn progress(
        &self,
        web: Polled<PolledPages>,
        identity: Option<NameNodeIdentity>,
    ) -> Polled<NameNodeProgress> {
        let facts = async {
            let earlier = self.facts.lock().take();
            if web.is_ok() && self.reader == Reader::Tool {
                let facts = match earlier {
                    Some(facts) => facts,
                    None => facts::read(&self.pages, &self.address).await,
                };
                return self.facts.lock().insert(facts).clone();
            }
            let why = "To compare them, run `zkfc-rs status`.";
            let error = Some(PollError::new(PollErrorKind::Unavailable, why));
            NameNodeFacts { error, ..NameNodeFacts::default() }
        };
        let is_idle = web.as_ref().is_ok_and(|pages| pages.idle_ms > Some(MIN_TOLERANCE_MS));
        let upgrade = async { is_idle && self.pages.may_be_upgrading().await };
        let (facts, may_be_upgrading) = tokio::join!(facts, upgrade);
        let NameNodeIdentity { cluster_id, major_version } = identity.unwrap_or_default();
        let PolledPages { figures, block_pool_id, idle_ms, uptime_ms, .. } = web?;
        Ok(NameNodeProgress {
            since_ms: figures.since_ms,
            last_txid: figures.last_txid,
            checkpoint_ms: figures.checkpoint_ms,
            own_checkpoint: figures.checkpoint_txid.zip(figures.checkpoint_ms),
            cluster_id,
            block_pool_id,
            major_version,
            idle_ms,
            uptime_ms,
            may_be_upgrading,
            facts,
            ..NameNodeProgress::default()
        })
    }

    /// Reads the last transaction that the NameNode has written or applied.
    pub(super) async fn last_txid(&self) -> Option<u64> {
        self.pages.figures().await.ok()?.last_txid
    }

    /// Whether the NameNode confirms that it only reads the edit log.
    pub(super) async fn is_standby_or_observer(&self) -> bool {
        matches!(
            self.pages.role().await,
            Ok(Some(NameNodeState::Standby | NameNodeState::Observer))
        )
    }

    fn record_role(&self, info: &NameNodeInfo, sources: &Sources) {
        let is_router = |error: &PollError| error.kind == PollErrorKind::UnknownProtocol;
        let result = info
            .role
            .clone()
            .map(drop)
            .or_else(|error| is_router(&error).then_some(()).ok_or(error));
        record_poll(sources, format!("NameNode {}, {}", self.id, self.address), &result);
    }

    /// Polls the HA status. A NameNode whose service handlers are all busy still responds at its
    /// lifeline address.
    async fn status(&self) -> Polled<Status> {
        let call = async |client: &Client| {
            let response = retry_while_busy(|| service_status(client, self.reader.timeout())).await;
            response.map(status).map_err(|error| of_call(&error))
        };
        let both = async {
            let Some(lifeline) = &self.lifeline else { return call(&self.service).await };
            let (service, lifeline) = tokio::join!(call(&self.service), call(lifeline));
            service.or_else(|error| lifeline.map_err(|_| error))
        };
        self.denials.status.call(both).await
    }

    async fn health(&self) -> Polled<Health> {
        let client = self.lifeline.as_ref().unwrap_or(&self.service);
        let call = async {
            match retry_while_busy(|| monitor_health(client, self.reader.timeout())).await {
                Ok(()) => Ok(Health::Healthy),
                Err(error) if has_failed_check(&error) => {
                    Ok(Health::Unhealthy(reason(&error).into()))
                }
                Err(error) => Err(of_call(&error)),
            }
        };
        self.denials.health.call(call).await
    }

    /// Determines the HA state without `getServiceStatus`, which Hadoop 2 restricts to the
    /// superuser. Falls back to the web server and then to a client RPC, which also reveal whether
    /// the NameNode is still running.
    async fn role_for_any_user(&self, denial: &PollError) -> Polled<NameNodeState> {
        if let Ok(Some(role)) = self.denials.pages.call(self.pages.role()).await {
            return Ok(role);
        }
        let call = async { self.file_system.is_active().await.map_err(|error| of_call(&error)) };
        match self.denials.client_calls.call(call).await {
            Ok(true) => Ok(NameNodeState::Active),
            Ok(false) => Ok(NameNodeState::Standby),
            Err(error) if error.is_fault() => Err(error),
            Err(_) => Err(self
                .service
                .connect()
                .await
                .err()
                .map(|error| of_call(&error))
                .filter(PollError::is_fault)
                .unwrap_or_else(|| denial.clone())),
        }
    }

    /// Checks whether the NameNode serves clients. Reuses the result from the NameNode's controller
    /// if available, so that only one call is waiting in the NameNode. Returns the state of its
    /// edit log.
    async fn check_service(
        &self,
        info: &mut NameNodeInfo,
        report: Option<&ControllerReport>,
    ) -> Option<EditLogState> {
        if !info.is_active() && !info.is_presumed_active() {
            // Do not reset the probe of an unresponsive NameNode, because the pending call may
            // still occupy a handler.
            if !info.is_silent() {
                self.probe.reset();
            }
            return None;
        }
        let (check, edit_log) = match report {
            Some(report @ ControllerReport { service_check: Some(check), .. }) => {
                (Ok(*check), report.edit_log())
            }
            _ => self.probe.check().await,
        };
        info.service_check = check;
        info.stall_outlook = report.and_then(|report| report.stall_outlook.clone());
        edit_log
    }

    async fn add_safe_mode(&self, info: &mut NameNodeInfo, explanation: Option<&str>) {
        info.safe_mode = match (explanation, &info.readiness) {
            (Some(text), _) => Ok((!text.is_empty()).then(|| SafeMode::from_explanation(text))),
            (None, Ok(Readiness::NotReady(why))) if why.contains("safemode") => {
                Ok(Some(SafeMode::from_explanation(why)))
            }
            (None, Ok(_)) => Ok(None),
            // Send no further calls to a stalled NameNode.
            _ if info.service_check == Ok(ServiceCheck::Replied)
                || info.is(NameNodeState::Standby) =>
            {
                let call = async {
                    self.file_system.is_in_safe_mode().await.map_err(|error| of_call(&error))
                };
                let is_on = self.denials.client_calls.call(call).await;
                is_on.map(|is_on| is_on.then(|| SafeMode::from_explanation("")))
            }
            _ => Err(PollError::not_polled()),
        };
        if is_restricted(&info.readiness) && info.is(NameNodeState::Standby) {
            info.readiness = match &info.safe_mode {
                Ok(None) => Ok(Readiness::Ready),
                Ok(Some(safe_mode)) => Ok(Readiness::NotReady(
                    format!("The NameNode is in safemode. {}", safe_mode.explanation).into(),
                )),
                Err(error) => Err(error.clone()),
            };
        }
    }

    /// Returns the values of the running process, and reads them again after a restart.
    async fn process(&self, pages: Option<&PolledPages>) -> Option<KnownProcess> {
        let started_ms = now_ms().saturating_sub(pages?.uptime_ms.unwrap_or(u64::MAX));
        let is_same =
            |known: &KnownProcess| known.started_ms.abs_diff(started_ms) < START_TOLERANCE_MS;
        let known = self.process.lock().take().filter(is_same);
        let (identity, settings) = match known {
            Some(known) => (known.identity, known.settings),
            // The identity is missing until the NameNode has loaded its namespace.
            None => (self.pages.identity().await?, Err(PollError::not_polled())),
        };
        let settings = match settings {
            Err(error) if !error.is_restriction() => vitals::running_settings(&self.pages).await,
            known => known,
        };
        let process = KnownProcess { started_ms, identity, settings };
        Some(self.process.lock().insert(process).clone())
    }
}

fn has_failed_check(error: &ClientError) -> bool {
    matches!(error, ClientError::Remote(remote) if remote.exception.class == HEALTH_CHECK_FAILED)
}

fn status(ServiceStatus { state: role, not_ready_reason }: ServiceStatus) -> Status {
    let readiness = match not_ready_reason {
        _ if matches!(role, NameNodeState::Active | NameNodeState::Observer) => {
            Err(PollError::not_polled())
        }
        Some(why) => Ok(Readiness::NotReady(why.into())),
        None => Ok(Readiness::Ready),
    };
    (role, readiness)
}

/// Replaces a timeout error with its cause, if the NameNode's controller has reported the cause.
fn explain_silence(info: &mut NameNodeInfo, report: Option<&ControllerReport>) {
    let Some(report) = report else { return };
    let transition =
        report.failover.as_ref().and_then(OngoingFailover::transition_began_ms).map(|began_ms| {
            Condition::BecomingActive { seconds: report.at_ms.saturating_sub(began_ms) / 1000 }
        });
    if let Some(condition) = report.suspension.clone().map(Condition::Suspended).or(transition) {
        info.explain_silence(condition);
    }
}
