//! A model of Hadoop's NameNode. As in Hadoop, all HA calls wait while a transition runs, and the
//! process aborts if a call to a majority of JournalNodes fails.

mod client_calls;
mod operations;
mod syncs;
mod tailer;

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::future::pending;
use std::sync::{Arc, Mutex, MutexGuard, OnceLock};
use std::time::Duration;

use bytes::Bytes;
use failover::simulation::SimulatedProcess;
use futures_util::future::BoxFuture;
use hadoop_ipc::call::class_name;
use hadoop_ipc::net::listen;
use hadoop_ipc::server::{
    Call, CallError, Protocol, ProtocolDescriptor, RpcException, Server, ServerOptions,
};
use hadoop_process::task;
use hadoop_proto::Message;
use hadoop_proto::client_protocol::TxIdResponse;
use hadoop_proto::common::{GetServiceStatusResponseProto, HaServiceStateProto};
use hadoop_proto::hdfs::{NamespaceInfoProto, StorageInfoProto, VersionResponseProto};
use journalnode_test_support::quorum::QuorumError;
use journalnode_test_support::quorum::engine::{self, RecoveryContradiction};
use journalnode_test_support::quorum::simulated::WriterHandle;
use tailer::Tailer;
use test_support::fault::Role;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::sync::Semaphore;
use tokio::time::{Instant, sleep};

use super::edit_log::{self, EditLog};
use super::edits::Edit;
use super::journal_host::promise_of_majority;
use crate::ha::kernel::{self, Freeze, Link, ProcessId};
use crate::ha::record::{self, Event, Health, Loss, SAMPLE_INTERVAL, Service};
use crate::ha::topology::{
    NAMENODE_HTTP_PORT, NAMENODE_PORT, any_address, journalnode_address, namenode_host, namenode_id,
};
use crate::hosts::{NODES, namespace};

pub(super) use operations::Operation;
pub(in crate::ha) use tailer::enable_tailer;

/// The time from the start of the process until it opens its ports.
const JVM_START_DURATION: Duration = Duration::from_secs(2);
/// The time for which a starting NameNode rejects all calls.
const STARTING_DURATION: Duration = Duration::from_secs(1);
/// `dfs.namenode.safemode.extension`.
const SAFE_MODE_EXTENSION: Duration = Duration::from_secs(30);
/// The longest time that the model of SSH needs for a login and a kill.
const SSH_KILL_DURATION: Duration = Duration::from_millis(500);
const WRITE_INTERVAL: Duration = Duration::from_secs(1);
/// `dfs.namenode.handler.count`, and `dfs.namenode.service.handler.count`.
const HANDLERS: usize = 10;

static PROTOCOLS: [ProtocolDescriptor; 3] = [
    protocol("org.apache.hadoop.hdfs.protocol.ClientProtocol"),
    protocol("org.apache.hadoop.ha.HAServiceProtocol"),
    protocol("org.apache.hadoop.hdfs.server.protocol.NamenodeProtocol"),
];

const fn protocol(name: &'static str) -> ProtocolDescriptor {
    ProtocolDescriptor { name, version: 1, pb_class: name, method_hashes: &[] }
}

thread_local! {
    static NAMENODES: RefCell<BTreeMap<ProcessId, Arc<NameNode>>> = RefCell::default();
}

/// Forgets the NameNodes of a run that has ended.
pub(in crate::ha) fn reset() {
    drop(NAMENODES.take());
}

/// Returns the NameNode that runs in this process, unless the process has exited.
pub(in crate::ha) fn in_process(process: ProcessId) -> Option<Arc<NameNode>> {
    NAMENODES.with_borrow(|all| all.get(&process).cloned()).filter(|_| kernel::is_alive(process))
}

/// Kills a NameNode, and records the loss.
pub(super) fn lose(process: ProcessId, loss: Loss) {
    if let Some(namenode) = in_process(process) {
        if !namenode.state().conditions.is_terminating {
            let is_race = loss == Loss::KilledOverSsh
                && !namenode.has_listened_for(STARTING_DURATION + SSH_KILL_DURATION);
            record::event(Event::Lost(
                namenode.role,
                if is_race { Loss::KilledAtStartup } else { loss },
            ));
        }
        kernel::kill(process);
    }
}

/// The conditions that the schedule imposes on a NameNode.
#[derive(Clone, Copy, Debug, Default)]
pub(in crate::ha) struct Conditions {
    pub(in crate::ha) has_writing_client: bool,
    pub(in crate::ha) has_synchronous_log: bool,
    pub(in crate::ha) has_service_port: bool,
    pub(in crate::ha) has_stalled_disk: bool,
    pub(in crate::ha) transition_duration: Duration,
    pub(in crate::ha) demotion_duration: Duration,
    pub(in crate::ha) is_overloaded: bool,
    pub(in crate::ha) rejects_half_of_calls: bool,
    /// For each JournalNode, whether its user is not an HDFS superuser.
    pub(in crate::ha) denied_nodes: [bool; NODES],
    pub(in crate::ha) is_unhealthy: bool,
    pub(in crate::ha) is_in_safe_mode: bool,
    pub(in crate::ha) rejects_promotion: bool,
    pub(in crate::ha) hangs_in_promotion: bool,
    pub(in crate::ha) rejects_demotion: bool,
    /// Whether the process has received SIGTERM.
    pub(in crate::ha) is_terminating: bool,
}

#[derive(Default)]
struct State {
    conditions: Conditions,
    /// The time at which the ports open, or `None` for a NameNode that started long ago.
    listening_since: Option<Instant>,
    is_active: bool,
    is_observer: bool,
    is_in_transition: bool,
    writing_since: Option<Instant>,
    cpu_time: Duration,
    writer: Option<WriterHandle>,
    /// The start of the pending write to the local disk.
    on_disk_since: Option<Instant>,
    /// The last transaction that the NameNode has read, or has synced to a majority and to its disk.
    last_applied: i64,
    /// The last transaction that an active NameNode has logged in memory.
    last_written: i64,
    /// The changes that the NameNode has made in memory since its promotion.
    operations: BTreeMap<Operation, Edit>,
}

pub(in crate::ha) struct NameNode {
    role: Role,
    state: Mutex<State>,
    /// The monitor of Hadoop's `NameNode` object.
    monitor: tokio::sync::Mutex<()>,
    /// The write lock of `FSNamesystem`.
    namespace_lock: tokio::sync::Mutex<()>,
    /// The monitor of `FSEditLog`, which an ordinary sync does not hold.
    edit_log_monitor: tokio::sync::Mutex<()>,
    /// The edit log is locked while a sync or a roll runs.
    edit_log: tokio::sync::Mutex<Option<EditLog>>,
    /// The handlers of the port that the controllers call.
    handlers: Semaphore,
    /// The handlers of the clients' port, if the controllers call a service port.
    client_handlers: Semaphore,
    tailer: OnceLock<Tailer>,
    #[cfg(test)]
    pub(in crate::ha) script: super::script::Script,
}

/// Starts a NameNode. A warm NameNode is a ready standby at once.
pub(in crate::ha) fn start(role: Role, is_warm: bool) -> ProcessId {
    let listening_since = (!is_warm).then(|| Instant::now() + JVM_START_DURATION);
    let namenode = Arc::new(NameNode {
        role,
        state: Mutex::new(State { listening_since, ..State::default() }),
        monitor: Default::default(),
        namespace_lock: Default::default(),
        edit_log_monitor: Default::default(),
        edit_log: Default::default(),
        handlers: Semaphore::new(HANDLERS),
        client_handlers: Semaphore::new(HANDLERS),
        tailer: OnceLock::new(),
        #[cfg(test)]
        script: Default::default(),
    });
    let process =
        kernel::start(namenode_host(role), namenode_id(role), Arc::clone(&namenode).run(is_warm));
    NAMENODES.with_borrow_mut(|all| all.insert(process, namenode));
    process
}

impl NameNode {
    pub(in crate::ha) fn role(&self) -> Role {
        self.role
    }

    pub(in crate::ha) fn set_conditions(&self, conditions: Conditions) {
        self.state().conditions = conditions;
    }

    pub(in crate::ha) fn service(&self, process: ProcessId) -> Service {
        let state = self.state();
        let is_late =
            |since: Option<Instant>| since.is_some_and(|it| it.elapsed() > WRITE_INTERVAL);
        match state.is_active {
            _ if state.is_in_transition => Service::Changing,
            false => Service::Standby,
            true if !kernel::is_running(process) => Service::Frozen,
            // A NameNode whose disk is full enters safe mode.
            true if state.conditions.is_unhealthy => Service::ReadsOnly,
            true if is_late(state.writing_since) || is_late(state.on_disk_since) => {
                Service::ReadsOnly
            }
            true => Service::Serving,
        }
    }

    pub(in crate::ha) fn health(&self, process: ProcessId) -> Health {
        let is_starting = !self.has_listened_for(STARTING_DURATION);
        let conditions = self.state().conditions;
        if kernel::is_frozen_by(process, Freeze::Signal) {
            Health::Stopped
        } else if !kernel::is_running(process) || self.handlers.available_permits() == 0 {
            Health::Hung
        } else if is_starting || conditions.is_overloaded {
            Health::Busy
        } else if conditions.is_unhealthy {
            Health::Unhealthy
        } else {
            Health::Healthy
        }
    }

    pub(in crate::ha) fn accepts_promotion(&self) -> bool {
        let state = self.state();
        state.is_active || !state.is_observer && !state.conditions.rejects_promotion
    }

    pub(in crate::ha) fn is_observer(&self) -> bool {
        self.state().is_observer
    }

    /// Whether the NameNode is active, but a majority of the JournalNodes rejects its epoch.
    pub(super) fn is_superseded(&self) -> bool {
        self.writer().is_some_and(|writer| writer.status().epoch < Some(promise_of_majority()))
    }

    /// Makes a standby an observer, or an observer a standby.
    pub(in crate::ha) fn set_observer(&self, is_observer: bool) {
        let mut state = self.state();
        state.is_observer = is_observer && !state.is_active && !state.is_in_transition;
    }

    pub(super) fn as_process(&self, process: ProcessId) -> SimulatedProcess {
        let state = self.state();
        let is_stopped = kernel::is_frozen_by(process, Freeze::Signal);
        SimulatedProcess { is_stopped, cpu_time: state.cpu_time, has_open_segment: state.is_active }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap()
    }

    fn has_listened_for(&self, duration: Duration) -> bool {
        self.state().listening_since.is_none_or(|since| since.elapsed() >= duration)
    }

    pub(in crate::ha) fn is_in_safe_mode(&self) -> bool {
        !self.has_listened_for(SAFE_MODE_EXTENSION) || self.state().conditions.is_in_safe_mode
    }

    async fn run(self: Arc<Self>, is_warm: bool) {
        if !is_warm {
            sleep(JVM_START_DURATION).await;
            self.state().listening_since = Some(Instant::now());
        }
        let endpoint =
            |descriptor| Arc::new(Endpoint(Arc::clone(&self), descriptor)) as Arc<dyn Protocol>;
        let protocols = PROTOCOLS.iter().map(endpoint).collect();
        let server =
            Server::bind(any_address(NAMENODE_PORT), ServerOptions::default(), protocols).await;
        task::spawn(server.expect("the NameNode's port is free").serve(pending()));
        task::spawn(serve_thread_dumps());
        task::spawn(Arc::clone(&self).tail(is_warm));
        loop {
            sleep(WRITE_INTERVAL).await;
            let conditions = self.state().conditions;
            if conditions.has_writing_client {
                self.write().await;
            } else if conditions.has_synchronous_log {
                self.log_access_time();
            }
        }
    }

    /// Returns the writer of an active NameNode.
    pub(in crate::ha) fn writer(&self) -> Option<WriterHandle> {
        self.state().writer.clone()
    }

    async fn respond(self: Arc<Self>, call: Call) -> Result<Bytes, CallError> {
        let method = call.method.as_str();
        #[cfg(test)]
        if let Some(response) = self.script.intercept(method).await {
            return response;
        }
        let throw = |class, text: &str| Err(RpcException::new(class, text).into());
        let conditions = self.state().conditions;
        if conditions.is_overloaded
            || conditions.rejects_half_of_calls && kernel::choose(|seed| seed.percent(50))
        {
            return throw(class_name::RETRIABLE, "Server too busy");
        } else if !self.has_listened_for(STARTING_DURATION) {
            return throw(class_name::RETRIABLE, "NameNode still not started");
        }
        // Every call needs a free handler. Only the calls of `ClientProtocol` are numerous enough to
        // occupy them all.
        drop(self.handlers.acquire().await);
        match method {
            "versionRequest" => {
                let mut response = version();
                if conditions.has_synchronous_log {
                    "2.7.7".clone_into(&mut response.info.software_version);
                }
                return Ok(response.encode_to_vec().into());
            }
            "getTransactionId" => {
                let txid = self.state().last_applied.cast_unsigned();
                return Ok(TxIdResponse { txid }.encode_to_vec().into());
            }
            "getServiceStatus" => return Ok(self.status().await.encode_to_vec().into()),
            "monitorHealth" if conditions.is_unhealthy => {
                return throw(
                    class_name::HEALTH_CHECK_FAILED,
                    "The NameNode has no resources available",
                );
            }
            "monitorHealth" => drop(self.monitor.lock().await),
            "transitionToActive" if !self.accepts_promotion() => {
                return throw(class_name::SERVICE_FAILED, "Cannot become active");
            }
            "transitionToStandby" if conditions.rejects_demotion && self.state().is_active => {
                return throw(class_name::SERVICE_FAILED, "Cannot become standby");
            }
            // A transition continues even if its caller disconnects.
            "transitionToActive" => drop(task::spawn(self.promote()).await),
            "transitionToStandby" => drop(task::spawn(self.demote()).await),
            _ => {
                return task::spawn(self.respond_to_client(call))
                    .await
                    .expect("the call completes");
            }
        }
        Ok(Bytes::new())
    }

    async fn status(&self) -> GetServiceStatusResponseProto {
        let _monitor = self.monitor.lock().await;
        let is_active = self.state().is_active;
        let is_ready = is_active || !self.is_in_safe_mode();
        let state = if is_active {
            HaServiceStateProto::Active
        } else if self.state().is_observer {
            HaServiceStateProto::Observer
        } else {
            HaServiceStateProto::Standby
        };
        GetServiceStatusResponseProto {
            state: state as i32,
            ready_to_become_active: Some(is_ready),
            not_ready_reason: (!is_ready).then(|| "The NameNode is in safemode.".to_owned()),
        }
    }

    pub(in crate::ha) async fn promote(self: Arc<Self>) {
        let _monitor = self.monitor.lock().await;
        if self.state().is_active {
            return;
        }
        record::event(Event::Promoting(self.role));
        self.state().is_in_transition = true;
        let mut log = or_abort(self.recover().await).await;
        or_abort(self.catch_up(log.next_txid()).await).await;
        let duration = self.state().conditions.transition_duration;
        for _ in 0..duration.as_secs() {
            sleep(Duration::from_secs(1)).await;
            self.state().cpu_time += Duration::from_secs(1);
        }
        while self.state().conditions.hangs_in_promotion {
            sleep(SAMPLE_INTERVAL).await;
        }
        sleep(kernel::choose(|seed| seed.millis(0, 300))).await;
        self.state().last_written = log.next_txid().previous().0;
        self.start_segment(&mut log, self.edit_log_monitor.lock().await).await;
        self.state().writer = Some(log.handle());
        *self.edit_log.lock().await = Some(log);
        self.end_transition(true);
        record::event(Event::Promoted(self.role));
    }

    async fn recover(&self) -> Result<EditLog, QuorumError> {
        let connections = match self.tailer.get() {
            Some(tailer) => tailer.connections.clone(),
            None => edit_log::connections(false),
        };
        let has_stale_connection = nodes_with_link(Link::Stale).next().is_some();
        let recovered = EditLog::recover(&connections).await;
        if let Err(QuorumError::NoQuorum(lost)) = &recovered
            && lost.operation == engine::Operation::JournalState
            && has_stale_connection
        {
            record::event(Event::AbortedOnStaleConnection);
        }
        if let Err(QuorumError::Recovery(contradiction)) = &recovered
            && let RecoveryContradiction::CommittedBeyondEnd { segment, .. } = contradiction
            && super::edits::is_undecided(segment.end.next())
        {
            record::event(Event::AbortedOnRevertedEdit);
        }
        recovered
    }

    pub(in crate::ha) async fn demote(self: Arc<Self>) {
        self.demote_for(None).await;
    }

    /// Like `demote`, but also records the cause if a transition begins.
    pub(in crate::ha) async fn demote_for(self: Arc<Self>, cause: Option<Event>) {
        let _monitor = self.monitor.lock().await;
        if !self.state().is_active {
            return;
        }
        cause.into_iter().for_each(record::event);
        record::event(Event::Demoting(self.role));
        self.state().is_in_transition = true;
        // The transition waits for the namespace lock, and uses no CPU time meanwhile.
        let _namespace = self.namespace_lock.lock().await;
        let duration = self.state().conditions.demotion_duration;
        sleep(duration + kernel::choose(|seed| seed.millis(0, 100))).await;
        if let Some(mut log) = self.edit_log.lock().await.take() {
            drop(self.end_segment(&mut log).await);
        }
        self.state().writer = None;
        self.state().operations.clear();
        self.end_transition(false);
        record::event(Event::Demoted(self.role));
    }

    fn end_transition(&self, is_active: bool) {
        let mut state = self.state();
        (state.is_active, state.is_in_transition) = (is_active, false);
    }
}

/// Returns the JournalNodes to which the current process has a connection in this state.
fn nodes_with_link(link: Link) -> impl Iterator<Item = usize> {
    (0..NODES)
        .filter(move |node| kernel::link(kernel::current(), journalnode_address(*node)) == link)
}

async fn or_abort<T>(result: Result<T, impl ToString>) -> T {
    let error = match result {
        Ok(value) => return value,
        Err(error) => error.to_string(),
    };
    record::note(format_args!("aborting: {error}"));
    for node in nodes_with_link(Link::Retransmitting) {
        record::silent_event(Event::AbortedBeforeRetransmission(node));
    }
    lose(
        kernel::current(),
        if error.contains("last promise") { Loss::Superseded } else { Loss::NoQuorum },
    );
    pending().await
}

pub(super) fn version() -> VersionResponseProto {
    let storage = namespace().storage;
    let storage_info = StorageInfoProto {
        layout_version: storage.layout_version.0 as u32,
        namespce_id: storage.namespace_id as u32,
        cluster_id: storage.cluster_id,
        c_time: 0,
    };
    VersionResponseProto { info: NamespaceInfoProto { storage_info, ..Default::default() } }
}

async fn serve_thread_dumps() {
    let listener = listen(any_address(NAMENODE_HTTP_PORT), 1, true).expect("the web port is free");
    while let Ok((mut stream, _)) = listener.accept().await {
        task::spawn(async move {
            let _request = stream.read(&mut [0; 1024]).await;
            stream.write_all(b"HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n").await
        });
    }
}

/// One RPC protocol of a NameNode.
struct Endpoint(Arc<NameNode>, &'static ProtocolDescriptor);

impl Protocol for Endpoint {
    fn descriptor(&self) -> &ProtocolDescriptor {
        self.1
    }

    fn call(self: Arc<Self>, call: Call) -> BoxFuture<'static, Result<Bytes, CallError>> {
        Box::pin(async move { Arc::clone(&self.0).respond(call).await })
    }
}
