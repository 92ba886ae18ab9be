//! Tests of the controller that combine each state with each election event, health event and
//! request.

mod activation;
mod data_loss;
mod divergence;
mod elector;
mod graceful;
mod guards;
mod health;
mod leaving;
mod lock_check;
mod lock_takeover;
mod outage;
mod pause;
mod races;
mod scripts;
mod stopping;
mod takeover_checks;
mod unresponsive;

use std::time::Duration;

use bytes::Bytes;

use super::{
    Answer, Breadcrumb, Call, CallId, Command, Controller, ElectorState, Event, FenceOutcome,
    LockError, Reason, RequestId, SessionEvent, SessionId, SessionSeq, Settings, Survey, Time,
    Timer,
};
use crate::types::{ActiveNode, Health, NameNodeId, ServiceState};

const US: SessionId = SessionId(1);
const OTHER: SessionId = SessionId(99);
const SECOND: Duration = Duration::from_secs(1);
const SESSION_TIMEOUT: Duration = Duration::from_secs(10);

fn node(name: &str) -> ActiveNode {
    ActiveNode {
        id: NameNodeId::new("ns1", name),
        hostname: format!("{name}.example.com"),
        port: 8020,
        zkfc_port: 8019,
    }
}

fn crumb(node: &ActiveNode, version: i32) -> Breadcrumb {
    Breadcrumb { data: Bytes::from(node.encode()), version }
}

/// A simulated controller for nn1, with the peers nn2 and nn3. It records its latest decisions.
struct Sim {
    controller: Controller,
    now: Time,
    /// The commands that the last event produced, in short form.
    did: Vec<String>,
    logged: Vec<String>,
    replies: Vec<(RequestId, Result<(), String>)>,
    calls: Vec<(CallId, Call)>,
    /// The number of requests to mark the lock.
    marks: usize,
    survey: Option<CallId>,
    takeover_request: Option<CallId>,
    /// Whether the test answers surveys. If false, the simulation reports a healthy cluster.
    has_manual_surveys: bool,
    session: SessionSeq,
    /// Whether the test answers the query for an active NameNode after an outage. If false, the
    /// simulation answers that no NameNode is active.
    knows_active: bool,
}

impl Sim {
    fn with(settings: Settings) -> Self {
        let mut sim = Self {
            controller: Controller::new(settings),
            now: Time::from_start(Duration::from_secs(1000)),
            did: Vec::new(),
            logged: Vec::new(),
            replies: Vec::new(),
            calls: Vec::new(),
            marks: 0,
            survey: None,
            takeover_request: None,
            has_manual_surveys: false,
            session: SessionSeq::FIRST,
            knows_active: false,
        };
        sim.opened();
        sim
    }

    fn settings() -> Settings {
        let peers = ["nn2", "nn3"].map(|name| node(name).id).to_vec();
        Settings::new(node("nn1"), peers)
    }

    /// Returns a controller in INIT: with a session, but not in the election.
    fn init() -> Self {
        Self::with(Self::settings())
    }

    /// Returns a controller in the election that has requested the lock.
    fn joining() -> Self {
        let mut sim = Self::init();
        sim.joins();
        sim
    }

    fn joins(&mut self) {
        self.on(Event::Reported(ServiceState::Standby));
        self.on(Event::Health(Health::Healthy));
    }

    fn standby() -> Self {
        let mut sim = Self::joining();
        sim.created(Err(LockError::NodeExists));
        sim.transitioned(Ok(()));
        sim.owner(Ok(Some(OTHER)));
        assert_eq!(sim.state(), ElectorState::Standby);
        sim
    }

    fn active() -> Self {
        let mut sim = Self::joining();
        sim.activates();
        sim
    }

    /// Returns a new controller that has requested the lock for a NameNode that is already active.
    fn restarted() -> Self {
        let mut sim = Self::init();
        sim.on(Event::Reported(ServiceState::Active));
        sim.on(Event::Health(Health::Healthy)).does(["create"]);
        sim
    }

    /// Returns a standby's controller that has asked the controller of the active nn2 to cede.
    fn failing_over(mut self) -> Self {
        self.on(graceful::failover_request(1));
        self.lock_data(Ok(Some(node("nn2").encode().into())));
        self.ceded("nn3", Ok(())).does(["cede ns1/nn2 10000"]);
        self
    }

    fn pauses(&mut self) -> &mut Self {
        self.on(Event::Pause { caller: "root".to_owned() })
    }

    fn resumes(&mut self) -> &mut Self {
        self.on(Event::Resume { caller: "root".to_owned() })
    }

    /// Runs an activation from the request for the lock to ACTIVE, without fencing.
    fn activates(&mut self) {
        self.created(Ok(()));
        self.crumb(Ok(None));
        self.wrote(Ok(()));
        self.transitioned(Ok(()));
        self.owner(Ok(Some(US)));
        assert_eq!(self.state(), ElectorState::Active);
    }

    /// Returns a standby's controller that is disconnected from ZooKeeper.
    fn neutral() -> Self {
        let mut sim = Self::standby();
        sim.session(SessionEvent::Disconnected);
        sim
    }

    /// Returns a controller that is fencing the old active nn2.
    fn fencing() -> Self {
        let mut sim = Self::joining();
        sim.created(Ok(()));
        sim.crumb(Ok(Some(crumb(&node("nn2"), 4))));
        assert_eq!(sim.did, ["fence ns1/nn2"]);
        sim
    }

    fn promoting() -> Self {
        let mut sim = Self::joining();
        sim.created(Ok(()));
        sim.crumb(Ok(None));
        sim.wrote(Ok(()));
        assert_eq!(sim.did, ["to active"]);
        sim
    }

    fn state(&self) -> ElectorState {
        self.controller.status().elector
    }

    fn on(&mut self, event: Event) -> &mut Self {
        self.logged.clear();
        self.did.clear();
        self.deliver(event);
        self
    }

    fn deliver(&mut self, event: Event) {
        let output = self.controller.handle(self.now, event);
        self.logged.extend(output.reasons.iter().map(Reason::to_string));
        let mut surveys = Vec::new();
        for command in output.commands {
            match command {
                Command::Call(call, Call::Survey(_)) if !self.has_manual_surveys => {
                    surveys.push(call);
                }
                command => self.note(command),
            }
        }
        for call in surveys {
            self.deliver(Event::Answered(call, Answer::Survey(Survey::healthy(node("nn2").id))));
        }
    }

    fn note(&mut self, command: Command) {
        let text = match command {
            Command::OpenSession(no) => {
                self.session = no;
                format!("open {}", no.0)
            }
            Command::CloseSession(no) => format!("close {}", no.0),
            Command::DetachSession(no) => format!("detach {}", no.0),
            Command::AbortFence(_) => "abort fence".to_owned(),
            Command::Cancel(cancelled) => return self.calls.retain(|(call, _)| *call != cancelled),
            Command::MarkLock(_) => return self.marks += 1,
            Command::MeasureWait(_) => return,
            Command::DumpStacks => "dump stacks".to_owned(),
            Command::SetTimer(timer, at) => {
                format!("{timer:?} in {} ms", at.since(self.now).as_millis())
            }
            Command::Reply(request, result) => {
                let result = result.map_err(|refusal| {
                    let class = refusal.java_class().rsplit('.').next().unwrap_or_default();
                    format!("{class}: {refusal}")
                });
                self.replies.push((request, result));
                "reply".to_owned()
            }
            Command::Exit { code, .. } => format!("exit {code}"),
            Command::Call(no, call) => {
                let text = short(&call);
                match call {
                    Call::Survey(_) => self.survey = Some(no),
                    Call::RequestTakeover(_) => self.takeover_request = Some(no),
                    call => self.calls.push((no, call)),
                }
                text
            }
        };
        self.did.push(text);
    }

    fn answer(&mut self, wanted: &str, answer: Answer) -> &mut Self {
        let place = self.calls.iter().rposition(|(_, call)| short(call).starts_with(wanted));
        let place = place.unwrap_or_else(|| panic!("no {wanted} is waited for"));
        let (no, _) = self.calls.remove(place);
        self.on(Event::Answered(no, answer))
    }

    fn opened(&mut self) -> &mut Self {
        let event = Event::SessionOpened {
            session: self.session,
            owner: US,
            timeout: SESSION_TIMEOUT,
            contact: self.now,
        };
        self.on(event).unless_active()
    }

    /// Responds to the query for an active NameNode that precedes the lock request after an outage.
    fn unless_active(&mut self) -> &mut Self {
        if self.did == ["find active"] && !self.knows_active {
            let logged = std::mem::take(&mut self.logged);
            self.found(None);
            self.logged.splice(0..0, logged);
        }
        self
    }

    fn not_opened(&mut self) -> &mut Self {
        let (session, fault) = (self.session, LockError::ConnectionLoss);
        self.on(Event::SessionNotOpened { session, fault })
    }

    fn session(&mut self, event: SessionEvent) -> &mut Self {
        self.on(Event::Session(self.session, event)).unless_active()
    }

    fn contact(&mut self) -> &mut Self {
        self.on(Event::Contact { session: self.session, at: self.now })
    }

    fn created(&mut self, result: Result<(), LockError>) -> &mut Self {
        self.answer("create", Answer::LockCreated(result))
    }

    fn owner(&mut self, result: Result<Option<SessionId>, LockError>) -> &mut Self {
        self.answer("stat", Answer::LockOwner(result)).unless_active()
    }

    fn lock_data(&mut self, result: Result<Option<Bytes>, LockError>) -> &mut Self {
        self.answer("read lock", Answer::LockData(result))
    }

    fn crumb(&mut self, result: Result<Option<Breadcrumb>, LockError>) -> &mut Self {
        self.answer("read crumb", Answer::Breadcrumb(result));
        match self.did.iter().any(|did| did == "find active") {
            true => self.found(None),
            false => self,
        }
    }

    /// Answers the query for an active NameNode that follows a missing breadcrumb.
    fn found(&mut self, active: Option<&str>) -> &mut Self {
        let active = active.map(|name| node(name).id);
        self.answer("find active", Answer::OtherActive(active))
    }

    fn restored(&mut self, result: Result<(), LockError>) -> &mut Self {
        self.answer("restore", Answer::LockCreated(result))
    }

    fn wrote(&mut self, result: Result<(), LockError>) -> &mut Self {
        self.answer("write crumb", Answer::BreadcrumbWritten(result))
    }

    fn deleted(&mut self, result: Result<(), LockError>) -> &mut Self {
        self.answer("delete crumb", Answer::BreadcrumbDeleted(result))
    }

    fn fenced(&mut self, outcome: FenceOutcome) -> &mut Self {
        self.answer("fence", Answer::Fence(outcome))
    }

    fn transitioned(&mut self, result: Result<(), &str>) -> &mut Self {
        self.answer("to ", Answer::Transition(result.map_err(str::to_owned)))
    }

    /// Answers the older of two pending calls to the NameNode.
    fn answer_active(&mut self, result: Result<(), &str>) -> &mut Self {
        self.answer("to active", Answer::Transition(result.map_err(str::to_owned)))
    }

    fn ceded(&mut self, peer: &str, result: Result<(), super::Fault>) -> &mut Self {
        self.answer(&format!("cede ns1/{peer}"), Answer::Ceded(result))
    }

    /// Advances the time with regular contact to the ensemble, then fires this timer.
    fn fires(&mut self, timer: Timer, after: Duration) -> &mut Self {
        self.passes(after);
        self.on(Event::Timer(timer))
    }

    fn passes(&mut self, time: Duration) -> &mut Self {
        let end = self.now.after(time);
        while self.now < end {
            self.now = self.now.after(Duration::from_secs(1)).min(end);
            self.contact();
        }
        self
    }

    /// Advances the time without contact to the ensemble.
    fn is_cut_off(&mut self, time: Duration) -> &mut Self {
        let end = self.now.after(time);
        while self.now < end {
            self.now = self.now.after(Duration::from_secs(1)).min(end);
            self.on(Event::Tick);
        }
        self
    }

    #[track_caller]
    fn does<const N: usize>(&mut self, did: [&str; N]) -> &mut Self {
        assert_eq!(self.did, did, "said {:#?}", self.logged);
        self
    }

    #[track_caller]
    fn logs(&mut self, text: &str) -> &mut Self {
        assert!(self.logged.iter().any(|said| said.contains(text)), "{:#?}", self.logged);
        self
    }

    #[track_caller]
    fn is(&mut self, state: ElectorState) -> &mut Self {
        assert_eq!(self.state(), state);
        self
    }
}

fn short(call: &Call) -> String {
    match call {
        Call::CreateLock(..) => "create".to_owned(),
        Call::StatLock(_) => "stat".to_owned(),
        Call::ReadLock(_) => "read lock".to_owned(),
        Call::ReadBreadcrumb(_) => "read crumb".to_owned(),
        Call::WriteBreadcrumb { expected: None, .. } => "write crumb".to_owned(),
        Call::WriteBreadcrumb { expected: Some(version), .. } => format!("write crumb {version}"),
        Call::DeleteBreadcrumb { version, .. } => format!("delete crumb {version}"),
        Call::Fence { node, force_starting: false } => format!("fence {}", node.id),
        Call::Fence { node, force_starting: true } => format!("fence {} by force", node.id),
        Call::Survey(purpose) => format!("survey {purpose:?}"),
        Call::RequestTakeover(standby) => format!("ask {standby} to take over"),
        Call::TakeOverLock { breadcrumb_version, .. } => format!("take over {breadcrumb_version}"),
        Call::ListActives(_) => "list actives".to_owned(),
        Call::FindActive | Call::FindHealthyActive => "find active".to_owned(),
        Call::RestoreLock(..) => "restore".to_owned(),
        Call::TransitionToActive => "to active".to_owned(),
        Call::TransitionToStandby => "to standby".to_owned(),
        Call::CedeActive { peer, period_ms, .. } => format!("cede {peer} {period_ms}"),
    }
}
