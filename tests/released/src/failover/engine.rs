//! The items of `engine` in `failover`.

use std::time::Duration;

use bytes::Bytes;
use failover::engine::{
    Answer, Breadcrumb, Call, CallId, CallNo, Command, Controller, ElectorState, Event, Evidence,
    EvidencePolicy, Fault, FenceOutcome, FlapGuard, LeaveReason, Leaving, LockError, LockFault,
    OwnerId, Reason, Refusal, RequestId, RequestNo, SessionEvent, SessionId, SessionNo, SessionSeq,
    Settings, Status, Step, Stop, Stuck, Time, Timer,
};
use failover::types::{ActiveNode, Health, NameNodeId, ServiceState};

variants!(Answer:
    LockCreated, LockOwner, LockData, Breadcrumb, BreadcrumbWritten, BreadcrumbDeleted, OtherActive,
    Fence, Transition, Ceded,
);
fields!(Breadcrumb { data: Bytes, version: i32 });
variants!(Call:
    CreateLock, StatLock, ReadLock, ReadBreadcrumb, WriteBreadcrumb, DeleteBreadcrumb, Fence,
    FindActive, RestoreLock, TransitionToActive, TransitionToStandby, CedeActive,
);
fields!(Call::WriteBreadcrumb { session: SessionSeq, data: Bytes, expected: Option<i32> });
fields!(Call::DeleteBreadcrumb { session: SessionSeq, version: i32 });
fields!(Call::Fence { node: ActiveNode, force_starting: bool });
fields!(Call::CedeActive { peer: NameNodeId, zkfc_port: Option<i32>, period_ms: i32 });
fields!(CallId { 0: u64 });
variants!(Command:
    OpenSession, CloseSession, DetachSession, Call, AbortFence, DumpStacks, SetTimer, Reply, Exit,
);
fields!(Command::Exit { code: u8, text: String });
variants!(ElectorState: Init, Active, Standby, Neutral);
variants!(Event:
    SessionOpened, SessionNotOpened, Contact, Session, Answered, Health, HealthMonitorFailed,
    Reported, CedeActive, GracefulFailover, Timer, Tick, Pause, Resume, ConfirmFenced, Stop,
);
fields!(Event::SessionOpened {
    session: SessionSeq,
    owner: SessionId,
    timeout: Duration,
    contact: Time,
    resumed: bool,
});
fields!(Event::SessionNotOpened { session: SessionSeq, fault: LockError });
fields!(Event::Contact { session: SessionSeq, at: Time });
fields!(Event::CedeActive { request: RequestId, period_ms: i32, caller: String });
fields!(Event::GracefulFailover { request: RequestId, caller: String });
fields!(Event::Pause { caller: String });
fields!(Event::Resume { caller: String });
fields!(Event::ConfirmFenced { request: RequestId, node: NameNodeId, caller: String });
fields!(Evidence { silent_for: Duration, written_epoch: i64, promised_epoch: i64 });
fields!(EvidencePolicy { silent_for: Duration });
fields!(Fault { java_class: String, message: String });
variants!(FenceOutcome: Fenced, Ourselves, Harmless, StillStarting, Evident, Failed, Mismatched);
fields!(FenceOutcome::Fenced { by: String });
fields!(FlapGuard {
    activations: usize,
    window: Duration,
    first_wait: Duration,
    longest_wait: Duration,
});
variants!(LeaveReason: Health, Observer, Mismatch, Ceding, Stopping);
variants!(LockError:
    NodeExists, NoNode, BadVersion, ConnectionLoss, SessionExpired, AuthFailed, NoAuth, Other,
);
variants!(Reason:
    SessionOpened, SessionNotOpened, Disconnected, Reconnected, Expired, StaleSession, StaleAnswer,
    HealthChanged, Joining, AlreadyJoined, JoinDelayed, ObserverStaysOut, StateUnknown, Leaving,
    BreadcrumbKept, BreadcrumbDeleted, LockTaken, LockOurs, LockElsewhere, LockFree, LockUnknown,
    RestoringLock, ParentMissing, OtherActive, Flapping, NoBreadcrumb, OwnBreadcrumb, Namesake,
    ForeignBreadcrumb, BadBreadcrumb, UnreadableBreadcrumb, Fenced, Harmless, StillStarting,
    NotFenced, Stuck, FencingAborted, Confirmed, Evident, WritingBreadcrumb, BreadcrumbFailed,
    Activating, Activated, ActivationFailed, LeaseOut, LostWhileActivating, Demoting, Demoted,
    NotDemoted, Rejoining, Stalled, Mismatch, CedeAsked, FailoverAsked, FailoverNotNeeded,
    AskingToCede, PeerNotCeded, ActiveCeded, FailoverEnded, Paused, Resumed, IdleWhilePaused,
    Stopping, StopTimedOut, Detached, Fatal,
);
fields!(Reason::SessionOpened { owner: SessionId, timeout: Duration, resumed: bool });
fields!(Reason::SessionNotOpened { fault: LockError, again_in: Duration });
fields!(Reason::HealthChanged { from: Health, to: Health });
fields!(Reason::JoinDelayed { left: Duration });
fields!(Reason::Leaving { why: LeaveReason, fence: bool });
fields!(Reason::LockUnknown { fault: LockError, again_in: Duration });
fields!(Reason::ParentMissing { again_in: Duration });
fields!(Reason::OtherActive { node: NameNodeId, again_in: Duration });
fields!(Reason::Flapping { recent: usize, wait: Duration });
fields!(Reason::OwnBreadcrumb { differs: bool });
fields!(Reason::BadBreadcrumb { mismatch: String, again_in: Duration });
fields!(Reason::UnreadableBreadcrumb { why: String, again_in: Duration });
fields!(Reason::Fenced { node: ActiveNode, by: String });
fields!(Reason::Harmless { node: ActiveNode, state: ServiceState });
fields!(Reason::StillStarting { node: ActiveNode, patience: Duration });
fields!(Reason::NotFenced { node: ActiveNode, why: String, attempts: u32 });
fields!(Reason::Stuck { node: ActiveNode, stuck_for: Duration, attempts: u32 });
fields!(Reason::Confirmed { node: NameNodeId, caller: String });
fields!(Reason::Evident { node: ActiveNode });
fields!(Reason::Activated { took: Duration });
fields!(Reason::Rejoining { wait: Duration });
fields!(Reason::Stalled { gap: Duration });
fields!(Reason::Mismatch { expected: ServiceState, reported: ServiceState, again: bool });
fields!(Reason::CedeAsked { caller: String, period_ms: i32 });
fields!(Reason::FailoverAsked { caller: String });
fields!(Reason::AskingToCede { active: NameNodeId, others: usize });
fields!(Reason::PeerNotCeded { peer: NameNodeId, why: String });
fields!(Reason::Paused { caller: String });
fields!(Reason::Resumed { caller: String });
fields!(Reason::Stopping { hand_over: bool });
variants!(Refusal:
    NotHealthy, Observer, NobodyActive, LockUnreadable, BadLock, NotCeded, NotActivated, TimedOut,
    Paused, Stopping, NothingToConfirm,
);
fields!(Refusal::NotHealthy { node: NameNodeId, health: Health });
fields!(Refusal::NotCeded { peer: NameNodeId, fault: Fault });
fields!(Refusal::NotActivated { node: NameNodeId, why: String });
fields!(Refusal::TimedOut { node: NameNodeId, after: Duration });
fields!(Refusal::NothingToConfirm { node: NameNodeId, waiting: Option<NameNodeId> });
fields!(RequestId { 0: u64 });
variants!(SessionEvent: Connected, Disconnected, Expired, AuthFailed, LockDeleted, LockChanged);
fields!(SessionId { 0: i64 });
fields!(SessionSeq { 0: u64 });
constant!(SessionSeq::FIRST: SessionSeq);
fields!(Settings {
    own: ActiveNode, peers: Vec<NameNodeId>, lock_retries: u32, graceful_fence_timeout: Duration,
    new_active_timeout: Duration, stop_timeout: Duration, start_patience: Duration,
    stuck_after: u32, flap_guard: FlapGuard, evidence: Option<EvidencePolicy>,
});
fields!(Status {
    elector: ElectorState, in_election: bool, session: Option<SessionId>, connected: bool,
    health: Health, service_state: ServiceState, reported: Option<ServiceState>,
    delay_left: Duration, paused: bool, stuck: Option<Stuck>, recent_activations: usize,
});
fields!(Step { commands: Vec<Command>, reasons: Vec<Reason> });
variants!(Stop: HandOver, Detach);
fields!(Stuck { node: ActiveNode, stuck_for: Duration, attempts: u32, alarm: bool });
variants!(Timer: Recheck, Rejoin, Reopen, RetryLock, FlapGuard, CedePeers, Graceful, Stop);
signatures! {
    Answer::LockCreated(Result<(), LockError>) -> Answer;
    Answer::LockOwner(Result<Option<SessionId>, LockError>) -> Answer;
    Answer::LockData(Result<Option<Bytes>, LockError>) -> Answer;
    Answer::Breadcrumb(Result<Option<Breadcrumb>, LockError>) -> Answer;
    Answer::BreadcrumbWritten(Result<(), LockError>) -> Answer;
    Answer::BreadcrumbDeleted(Result<(), LockError>) -> Answer;
    Answer::OtherActive(Option<NameNodeId>) -> Answer;
    Answer::Fence(FenceOutcome) -> Answer;
    Answer::Transition(Result<(), String>) -> Answer;
    Answer::Ceded(Result<(), Fault>) -> Answer;
    Call::CreateLock(SessionSeq, Bytes) -> Call;
    Call::StatLock(SessionSeq) -> Call;
    Call::ReadLock(SessionSeq) -> Call;
    Call::ReadBreadcrumb(SessionSeq) -> Call;
    Call::RestoreLock(SessionSeq, Bytes) -> Call;
    Command::OpenSession(SessionSeq) -> Command;
    Command::CloseSession(SessionSeq) -> Command;
    Command::DetachSession(SessionSeq) -> Command;
    Command::Call(CallId, Call) -> Command;
    Command::AbortFence(CallId) -> Command;
    Command::SetTimer(Timer, Time) -> Command;
    Command::Reply(RequestId, Result<(), Refusal>) -> Command;
    Controller::new(Settings) -> Controller;
    Controller::step(&mut Controller, Time, Event) -> Step;
    Controller::status(&Controller) -> Status;
    Event::Session(SessionSeq, SessionEvent) -> Event;
    Event::Answered(CallId, Answer) -> Event;
    Event::Health(Health) -> Event;
    Event::HealthMonitorFailed(String) -> Event;
    Event::Reported(ServiceState) -> Event;
    Event::Timer(Timer) -> Event;
    Event::Stop(Stop) -> Event;
    FenceOutcome::Harmless(ServiceState) -> FenceOutcome;
    FenceOutcome::Evident(Evidence) -> FenceOutcome;
    FenceOutcome::Failed(String) -> FenceOutcome;
    FenceOutcome::Mismatched(String) -> FenceOutcome;
    FlapGuard::wait(&FlapGuard, usize) -> Duration;
    LeaveReason::Health(Health) -> LeaveReason;
    LockError::Other(String) -> LockError;
    LockError::is_worth_a_retry(&LockError) -> bool;
    Reason::StaleSession(SessionSeq) -> Reason;
    Reason::StaleAnswer(CallId) -> Reason;
    Reason::BreadcrumbKept(String) -> Reason;
    Reason::Namesake(ActiveNode) -> Reason;
    Reason::ForeignBreadcrumb(ActiveNode) -> Reason;
    Reason::FencingAborted(ActiveNode) -> Reason;
    Reason::BreadcrumbFailed(LockError) -> Reason;
    Reason::ActivationFailed(String) -> Reason;
    Reason::NotDemoted(String) -> Reason;
    Reason::ActiveCeded(NameNodeId) -> Reason;
    Reason::FailoverEnded(Result<(), String>) -> Reason;
    Reason::Fatal(String) -> Reason;
    Refusal::Observer(NameNodeId) -> Refusal;
    Refusal::LockUnreadable(String) -> Refusal;
    Refusal::BadLock(String) -> Refusal;
    Refusal::Paused(NameNodeId) -> Refusal;
    Refusal::Stopping(NameNodeId) -> Refusal;
    Refusal::java_class(&Refusal) -> &str;
    Settings::new(ActiveNode, Vec<NameNodeId>) -> Settings;
    Settings::cede_period(&Settings) -> Duration;
    Time::from_start(Duration) -> Time;
    Time::after(Time, Duration) -> Time;
    Time::since(Time, Time) -> Duration;
}
