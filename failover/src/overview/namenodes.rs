use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use hadoop_cluster::JAVA_LASTS;
use hadoop_cluster::namenode::{NameNodeFigures, NameNodePages};
use hadoop_cluster::web::Credentials;
use hadoop_common::conf::HostPort;
use hadoop_common::host::ports::try_bind;
use hadoop_common::internal::transition_began_ms;
use hadoop_common::overview::{
    ControllerReport, FencingTest, NameNode, NameNodeState, OngoingFailover, Sources, without_code,
};
use hadoop_common::tools::time::now_ms;
use hadoop_ipc::net::resolve;

use super::Reader;
use crate::cluster::{NameNodeView, probe_port};
use crate::namenode::{
    self, CallOptions, Fault, FaultKind, NameNodeProcess, Suspension, rpc_target,
};
use crate::rpc::{FullReport, PeerController};
use crate::settings::NameNodeSettings;
use crate::types::{NameNodeId, ServiceState, locked};

/// The clients for one NameNode and its controller.
pub(super) struct NameNodeClient {
    patience: Duration,
    pub(super) settings: NameNodeSettings,
    service: namenode::NameNode,
    health: namenode::NameNode,
    pages: NameNodePages,
    controller: ControllerClient,
}

/// The answers of a NameNode and its controller.
pub(super) struct NameNodeAnswer {
    /// The state of the NameNode, as the tools show it.
    pub(super) view: NameNodeView,
    figures: NameNodeFigures,
    status_kind: Option<FaultKind>,
    health_kind: Option<FaultKind>,
    controller_java: Option<bool>,
    /// The last report of its controller, and whether it came just now.
    report: Option<(ControllerReport, bool)>,
    pub(super) condition: Option<Condition>,
}

/// A known reason why a NameNode does not respond.
#[derive(Clone, Debug, PartialEq, Eq, derive_more::Display)]
pub(crate) enum Condition {
    #[display("{_0}")]
    Suspended(Suspension),
    #[display("becoming active ({seconds} s so far)")]
    BecomingActive { seconds: u64 },
}

impl NameNodeClient {
    pub(super) fn new(
        settings: &NameNodeSettings,
        (calls, credentials): (&CallOptions, &Credentials),
        reader: Reader,
    ) -> Self {
        let client = |address: &HostPort| {
            namenode::NameNode::new(settings.id.clone(), rpc_target(address), calls)
        };
        Self {
            service: client(&settings.service_address),
            health: client(settings.health_address()),
            pages: NameNodePages::new(
                settings.web_servers().collect(),
                reader.patience(),
                credentials,
            ),
            controller: ControllerClient { reader, calls: calls.clone(), memory: Mutex::default() },
            patience: reader.patience(),
            settings: settings.clone(),
        }
    }

    /// Queries both, and stores which one is silent.
    pub(super) async fn ask(&self, zkfc_port: Option<u16>, sources: &Sources) -> NameNodeAnswer {
        let zkfc = self.settings.zkfc_address();
        let zkfc = HostPort { port: zkfc_port.unwrap_or(zkfc.port), ..zkfc };
        let controller = async {
            let asked_ms = now_ms();
            let answer = self.controller.ask(&zkfc).await;
            if let Some((report, true)) = &answer.report {
                sources.note_clock(&zkfc.to_string(), report.at_ms, asked_ms);
            }
            answer
        };
        let (status, health, figures, controller) = tokio::join!(
            self.service.get_service_status(self.patience),
            self.health.monitor_health(self.patience),
            self.pages.figures(),
            controller,
        );
        let status_kind = status.as_ref().err().map(|fault| fault.kind);
        let (id, address) = (&self.settings.id, &self.settings.service_address);
        let name = &id.namenode;
        let is_silent = status.as_ref().is_err_and(Fault::is_silence);
        let condition = if is_silent { self.condition(&controller).await } else { None };
        let explain = |fault: Fault| match &condition {
            Some(condition) if fault.is_silence() => condition.to_string(),
            _ => fault.message,
        };
        let status = status.map_err(explain);
        sources.note(format!("NameNode {name}, {address}"), &status);
        let figures = NameNodeFigures::noted(figures, name, status.is_ok(), sources);
        let ControllerAnswer { listens, is_java, report, .. } = controller;
        sources.note(format!("controller of {name}, {zkfc}"), &listens);
        NameNodeAnswer {
            health_kind: health.as_ref().err().map(|fault| fault.kind),
            view: NameNodeView {
                id: id.clone(),
                address: address.clone(),
                status,
                health: health.map_err(explain),
                controller: listens,
            },
            figures,
            status_kind,
            controller_java: is_java,
            report,
            condition,
        }
    }

    /// Returns the reason why the NameNode is silent, from its controller or from this host's `/proc`.
    async fn condition(&self, controller: &ControllerAnswer) -> Option<Condition> {
        if let Some(suspension) = controller.suspension.clone() {
            return Some(Condition::Suspended(suspension));
        }
        let report = controller.report.as_ref().filter(|(_, is_new)| *is_new);
        if let Some(process) = self.local_process().await.filter(NameNodeProcess::is_stopped) {
            return Some(Condition::Suspended(match controller.listens {
                Ok(()) => Suspension::by_other_program(process),
                Err(_) => Suspension::without_controller(process),
            }));
        }
        let (report, _) = report?;
        let began_ms = transition_began_ms(report.failover.as_ref()?)?;
        Some(Condition::BecomingActive { seconds: report.at_ms.saturating_sub(began_ms) / 1000 })
    }

    /// Returns the NameNode's process if it runs on this host.
    async fn local_process(&self) -> Option<NameNodeProcess> {
        let address = &self.settings.service_address;
        let own = resolve(&address.host, 0).await.ok()?;
        own.into_iter().find(|own| try_bind(*own).is_ok())?;
        NameNodeProcess::find(address).await.ok()
    }
}

impl NameNodeAnswer {
    /// Returns the failover that its controller reports as under way.
    pub(super) fn failover(&self) -> Option<OngoingFailover> {
        let (report, _) = self.report.as_ref().filter(|(_, is_new)| *is_new)?;
        report.failover.clone()
    }

    fn fencing_of(&self, target: &NameNodeId) -> Option<FencingTest> {
        let (report, _) = self.report.as_ref()?;
        let test = report.fencing.get(&target.namenode.as_str().into())?;
        Some(FencingTest { by: self.view.id.namenode.as_str().into(), ..test.clone() })
    }

    /// Returns the data for the page. The fencing tests are those of the other controllers.
    pub(super) fn shown(&self, all: &[Self]) -> NameNode {
        let NameNodeView { id, address, status, health, controller } = &self.view;
        let text = |error: &String| without_code(error).into();
        let is_silent = status.is_err() && self.health_kind != Some(FaultKind::HealthCheckFailed);
        // One that no longer answers may have been cut off: then its last word counts.
        let report = self.report.as_ref().map(|(report, _)| report);
        let active = all.iter().find(|one| one.view.is_active());
        NameNode {
            id: id.namenode.as_str().into(),
            address: address.to_string().into(),
            state: status.as_ref().ok().map(|status| state(status.state)),
            state_error: status.as_ref().err().map(text),
            is_stopped: status.is_err().then_some(self.status_kind == Some(FaultKind::Refused)),
            healthy: (!is_silent).then_some(health.is_ok()),
            health_error: health.as_ref().err().map(text),
            ready: self.view.ready_word().map(|word| word == "yes"),
            not_ready_reason: status
                .as_ref()
                .ok()
                .and_then(|status| status.not_ready_reason.as_ref().map(text)),
            controller_listens: Some(controller.is_ok()),
            controller_error: controller.as_ref().err().map(text),
            controller_java: self.controller_java,
            fencing: all.iter().filter_map(|other| other.fencing_of(id)).collect(),
            self_fencing: report.and_then(|report| report.self_fencing),
            self_fencing_error: report.and_then(|report| report.self_fencing_error.clone()),
            ..self.figures.shown(self.view.is_active(), active.map(|active| &active.figures))
        }
    }
}

fn state(state: ServiceState) -> NameNodeState {
    match state {
        ServiceState::Active => NameNodeState::Active,
        ServiceState::Standby => NameNodeState::Standby,
        ServiceState::Observer => NameNodeState::Observer,
        _ => NameNodeState::Initializing,
    }
}

/// The client for one controller.
struct ControllerClient {
    reader: Reader,
    calls: CallOptions,
    memory: Mutex<ControllerMemory>,
}

#[derive(Default)]
struct ControllerMemory {
    /// The client, kept for its connection.
    client: Option<Arc<PeerController>>,
    java_since: Option<Instant>,
    report: Option<ControllerReport>,
}

/// The answer of a controller, or the lack of one.
struct ControllerAnswer {
    listens: Result<(), String>,
    is_java: Option<bool>,
    /// Its last report, and whether it came just now.
    report: Option<(ControllerReport, bool)>,
    suspension: Option<Suspension>,
}

impl ControllerAnswer {
    fn without_report(listens: Result<(), String>, is_java: Option<bool>) -> Self {
        Self { listens, is_java, report: None, suspension: None }
    }
}

impl ControllerClient {
    async fn ask(&self, address: &HostPort) -> ControllerAnswer {
        if address.port == 0 {
            let why = "dfs.ha.zkfc.port is 0 and it holds no lock that shows the port";
            return ControllerAnswer::without_report(Err(why.to_owned()), None);
        }
        let is_java =
            locked(&self.memory).java_since.is_some_and(|since| since.elapsed() < JAVA_LASTS);
        if is_java {
            let listens = probe_port(address, self.reader.patience()).await;
            return ControllerAnswer::without_report(listens, Some(true));
        }
        let client = self.client(address);
        let wants_test = self.reader == Reader::Tool && locked(&self.memory).report.is_none();
        self.learn(client.report(wants_test, self.reader.patience()).await)
    }

    fn client(&self, address: &HostPort) -> Arc<PeerController> {
        let (target, kept) = (rpc_target(address), &mut locked(&self.memory).client);
        kept.take_if(|client| *client.address() != target);
        Arc::clone(kept.get_or_insert_with(|| Arc::new(PeerController::new(target, &self.calls))))
    }

    fn learn(&self, answer: Result<FullReport, Fault>) -> ControllerAnswer {
        let mut memory = locked(&self.memory);
        match answer {
            Ok(FullReport { report, suspension }) => {
                memory.report = Some(report.clone());
                let report = Some((report, true));
                ControllerAnswer { listens: Ok(()), is_java: Some(false), report, suspension }
            }
            Err(fault) if is_unknown(&fault) => {
                memory.java_since = Some(Instant::now());
                memory.report = None;
                ControllerAnswer::without_report(Ok(()), Some(true))
            }
            // It listens, even if it refuses the call.
            Err(Fault { kind: FaultKind::AccessDenied | FaultKind::Remote, .. }) => {
                ControllerAnswer::without_report(Ok(()), None)
            }
            Err(fault) => {
                let report = memory.report.clone().map(|report| (report, false));
                ControllerAnswer {
                    listens: Err(fault.message),
                    is_java: None,
                    report,
                    suspension: None,
                }
            }
        }
    }
}

/// Whether a server does not know a method that only our daemons have.
fn is_unknown(fault: &Fault) -> bool {
    fault.message.starts_with("RpcNoSuchMethodException")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::tests::nn1_down;

    #[test]
    fn a_silent_namenode_has_no_health_and_still_its_fencing_tests() {
        let answers = nn1_down().namenodes.into_iter().map(|view| NameNodeAnswer {
            condition: None,
            health_kind: view.health.is_err().then_some(FaultKind::Refused),
            report: (view.id.namenode == "nn2").then(|| {
                let test = FencingTest { ok: Some(true), ..FencingTest::default() };
                let fencing = [("nn1".into(), test)].into();
                (ControllerReport { fencing, ..ControllerReport::default() }, true)
            }),
            status_kind: view.status.is_err().then_some(FaultKind::Refused),
            view,
            figures: NameNodeFigures::default(),
            controller_java: None,
        });
        let answers: Vec<_> = answers.collect();
        let [nn1, nn2] = [0, 1].map(|at: usize| answers[at].shown(&answers));
        assert_eq!((nn1.state, nn1.healthy, nn1.controller_listens), (None, None, Some(false)));
        assert_eq!((nn1.is_stopped, nn2.is_stopped), (Some(true), None));
        assert_eq!((nn1.fencing.len(), &*nn1.fencing[0].by), (1, "nn2"));
        assert_eq!((nn2.state, nn2.ready), (Some(NameNodeState::Standby), Some(false)));
        assert!(nn2.fencing.is_empty());
    }
}
