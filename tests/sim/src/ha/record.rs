//! What happened in one run. The checks read only this record and the schedule.

use std::cell::RefCell;
use std::fmt::Display;
use std::ops::Range;
use std::time::Duration;

use failover::simulation::ControllerEvent;
use test_support::fault::Role;
use tokio::time::Instant;

use super::kernel::{self, ProcessId};
use crate::Violation;

/// The interval at which the state of the cluster is sampled.
pub(super) const SAMPLE_INTERVAL: Duration = Duration::from_millis(100);

const MAX_TRACE_LINES: usize = 100_000;

thread_local! {
    static RECORD: RefCell<Record> = RefCell::default();
}

/// The reason why a NameNode has exited, although the schedule did not stop it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Loss {
    KilledOverSsh,
    /// SSH killed a NameNode that was still starting, or not listening yet, at the graceful step.
    KilledAtStartup,
    KilledByScript,
    KilledByOwnController,
    /// The JournalNodes rejected the NameNode's epoch.
    Superseded,
    /// The NameNode could not write to a majority of JournalNodes.
    NoQuorum,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Event {
    /// A standby NameNode began its transition to active.
    Promoting(Role),
    /// A NameNode completed its transition to active.
    Promoted(Role),
    /// An active NameNode began its transition to standby.
    Demoting(Role),
    /// The transition to standby that begins now was forced by an operator.
    DemotedByOperator(Role),
    /// A NameNode completed its transition to standby.
    Demoted(Role),
    /// Self-fencing suspended a NameNode.
    Suspended(Role),
    /// Self-fencing resumed a NameNode.
    Continued(Role),
    Lost(Role, Loss),
    /// The controller of this host sends a kill command through SSH.
    KillSent(Role),
    /// This controller process has started a fencing script on this host.
    ScriptStarted(Role, ProcessId),
    ScriptEnded(Role, ProcessId),
    /// Self-fencing is about to kill a NameNode that is standby, or that can still write.
    KilledWithoutRival(Role),
    /// An operator started `zkfc-rs pause`.
    PauseRequested,
    /// `zkfc-rs pause` reported success.
    Paused,
    /// An operator started `zkfc-rs resume`.
    ResumeRequested,
    /// `zkfc-rs resume` reported success.
    Resumed,
    FailoverRequested,
    FailoverReturned,
    /// The target's controller has reported that a planned failover has failed.
    FailoverRefused,
    /// `hdfs haadmin -failover` reported success.
    FailoverSucceeded(Role),
    /// `zkfc-rs confirm-fenced` reported success.
    FencingConfirmed(Role),
    Controller(Role, ControllerEvent),
    /// The model of Hadoop's ZKFC begins an activation.
    ReferenceHoldsLock(Role),
    /// A controller decided on a promotion although the lock or the breadcrumb was not its own.
    PromotionWithoutLock(Role),
    /// The active NameNode began to roll its edit log.
    Rolling {
        /// The JournalNode that requested the roll.
        requester: Option<usize>,
    },
    Rolled,
    /// A NameNode has reported success to a retry, although the edit is not committed.
    AcknowledgedFromMemory(Role),
    /// The active NameNode called all JournalNodes to read an edit.
    Reading,
    /// A NameNode aborted while its connection to this JournalNode waited for a retransmission.
    AbortedBeforeRetransmission(usize),
    /// The first call of a promotion failed, after the standby had kept a connection to a
    /// JournalNode process that has exited.
    AbortedOnStaleConnection,
    /// A recovery failed because it lacks an edit that a reverted disk left on a minority.
    AbortedOnRevertedEdit,
    /// A standby applied an uncommitted edit from the cache of a node that did not know of the new
    /// writer.
    AppliedFromUninformedNode,
    /// A reverted disk has left an acknowledged edit on fewer than a majority of the disks.
    RevertedAcknowledgedEdit,
    /// A reverted disk has left the promise of the latest epoch on a minority of the disks.
    RevertedPromise,
    /// A node refuses the writer, which got its epoch from a majority with a reverted disk.
    RefusedLowerEpoch,
    /// A JournalNode exited after a signal.
    JournalNodeExited(usize),
    /// `journalnode ok-to-stop` said no, after running for this long.
    StopRefused {
        took: Duration,
    },
    /// `journalnode ok-to-stop` said yes, after running for this long.
    StopAllowed {
        node: usize,
        took: Duration,
    },
}

/// An edit that is not in the final history, although a client has received its success.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct LostEdit {
    /// The NameNode that has reported the success.
    pub(super) role: Role,
    pub(super) acknowledged_at: Duration,
}

/// The state of a NameNode, as a client would find it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Service {
    #[default]
    Down,
    Standby,
    /// The NameNode is in a transition.
    Changing,
    /// The NameNode is active, but its process is not running.
    Frozen,
    /// The NameNode serves reads, but its disk is full or a write is waiting for a sync.
    ReadsOnly,
    Serving,
}

impl Service {
    pub(super) fn serves_reads(self) -> bool {
        matches!(self, Self::ReadsOnly | Self::Serving)
    }
}

/// How a NameNode responds to health checks.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Health {
    #[default]
    Down,
    /// SIGSTOP has suspended the process.
    Stopped,
    /// The JVM is at a safepoint, or calls occupy all handlers that a health check could use.
    Hung,
    /// The NameNode is starting, or rejects calls because it is overloaded.
    Busy,
    Unhealthy,
    Healthy,
}

/// The true state of a NameNode's host. No field depends on what a controller believes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct HostState {
    /// Whether the host has power, and is not shutting down.
    pub(super) is_up: bool,
    pub(super) health: Health,
    /// The time for which the NameNode's current write to its local disk has been pending.
    pub(super) disk_wait: Duration,
    pub(super) is_in_safe_mode: bool,
    pub(super) is_observer: bool,
    pub(super) accepts_promotion: bool,
    pub(super) accepts_demotion: bool,
    /// Whether a fencing method can terminate the NameNode, provided that the host is reachable.
    pub(super) is_killable: bool,
    /// The controller's process, unless it is down or frozen.
    pub(super) controller: Option<ProcessId>,
    /// Whether the controller is `zkfc-rs`, and has not been asked to stop.
    pub(super) runs_zkfc_rs: bool,
    /// Whether self-fencing is enabled, and all NameNodes are configured.
    pub(super) supports_leases: bool,
    pub(super) watches_lock: bool,
    pub(super) reaches_zookeeper: bool,
    /// Whether a majority of JournalNodes is running and reachable.
    pub(super) reaches_journal: bool,
    pub(super) reaches_host: [bool; 3],
}

impl HostState {
    /// Whether the controller has every reason to take part in the election.
    pub(super) fn is_candidate(&self) -> bool {
        self.runs_zkfc_rs && self.health == Health::Healthy && self.accepts_promotion
    }

    pub(super) fn can_become_active(&self) -> bool {
        self.is_candidate() && self.reaches_zookeeper && self.reaches_journal
    }
}

/// The state of the cluster at one time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Sample {
    pub(super) at: Duration,
    pub(super) services: [Service; 3],
    pub(super) hosts: [HostState; 3],
    pub(super) lock_holder: Option<Role>,
    pub(super) breadcrumb: Option<Role>,
    pub(super) is_formatted: bool,
    /// For each host, whether its controller is in the election without a watch on the lock,
    /// although no notification was lost.
    pub(super) lacks_watch: [bool; 3],
}

impl Sample {
    pub(super) fn host(&self, role: Role) -> &HostState {
        &self.hosts[role as usize]
    }

    pub(super) fn service(&self, role: Role) -> Service {
        self.services[role as usize]
    }

    pub(super) fn is_available(&self) -> bool {
        self.services.contains(&Service::Serving)
    }

    /// Whether a NameNode that has been replaced accepts connections, but does not respond.
    pub(super) fn blocks_new_clients(&self) -> bool {
        self.is_available() && self.services.contains(&Service::Frozen)
    }

    /// Whether the lock holder's NameNode serves, so that no failover is running.
    pub(super) fn is_settled(&self) -> bool {
        self.lock_holder.is_some_and(|holder| self.services[holder as usize] == Service::Serving)
    }
}

/// The record of one run. Times count from the start of the schedule.
#[derive(Debug, Default)]
pub struct Record {
    /// The start of the schedule, or `None` while the cluster is being set up.
    pub(super) start: Option<Instant>,
    /// The duration of a run that takes no samples.
    pub(super) uptime: Duration,
    pub(super) events: Vec<(Duration, Event)>,
    pub(super) samples: Vec<Sample>,
    /// For each sample interval of a restart simulation, the JournalNodes that would accept the
    /// writer's next batch if it reached them. Without a writer, all nodes count.
    pub(super) usable_nodes: Vec<[bool; 3]>,
    /// Like `usable_nodes`, without the nodes that are frozen or partitioned from the writer.
    pub(super) writable_nodes: Vec<[bool; 3]>,
    /// For each sample, the JournalNodes that have received the last acknowledged edit.
    pub(super) complete_nodes: Vec<[bool; 3]>,
    /// The longest outage that the failover history in ZooKeeper reports at the end of the run.
    pub(super) longest_recorded_outage: Option<Duration>,
    pub(super) lost_edits: Vec<LostEdit>,
    /// The violations that were noticed during the run.
    pub(super) violations: Vec<Violation>,
    /// The faults, the events and the daemons' logs, line by line.
    pub trace: Vec<String>,
}

impl Record {
    /// Returns the simulated time that the run took.
    pub fn duration(&self) -> Duration {
        self.samples.last().map_or(self.uptime, |sample| sample.at)
    }

    /// Returns the last sample before this time.
    pub(super) fn sample_before(&self, time: Duration) -> Option<&Sample> {
        self.samples_in(Duration::ZERO..time).last()
    }

    pub(super) fn samples_in(&self, period: Range<Duration>) -> &[Sample] {
        let index = |time| self.samples.partition_point(|sample| sample.at < time);
        self.samples.get(index(period.start)..index(period.end)).unwrap_or_default()
    }

    /// Whether a condition holds in all samples of a period.
    pub(super) fn holds_in(
        &self,
        period: Range<Duration>,
        holds: impl Fn(&Sample) -> bool,
    ) -> bool {
        self.samples_in(period).iter().all(holds)
    }

    /// Returns the samples of this many seconds, up to and including `end`.
    pub(super) fn recent_samples(&self, end: Duration, seconds: u64) -> &[Sample] {
        self.samples_in(end.saturating_sub(Duration::from_secs(seconds))..end + SAMPLE_INTERVAL)
    }

    /// Returns the last time, up to and including `until`, at which an event occurred.
    pub(super) fn last(&self, event: Event, until: Duration) -> Option<Duration> {
        let earlier = &self.events[..self.events.partition_point(|(at, _)| *at <= until)];
        earlier.iter().rfind(|(_, other)| *other == event).map(|(at, _)| *at)
    }

    /// Whether `start` has occurred more often than `end` by this time.
    pub(super) fn is_between(&self, start: Event, end: Event, at: Duration) -> bool {
        let count = |event| self.times(move |it| it == event).filter(|time| *time <= at).count();
        count(start) > count(end)
    }

    /// Whether a pause is in effect, or an operator is starting or ending one.
    pub(super) fn may_be_paused(&self, at: Duration) -> bool {
        let requested = self.last(Event::PauseRequested, at);
        requested.is_some() && requested >= self.last(Event::Resumed, at)
    }

    /// Whether self-fencing has sent SIGSTOP to the NameNode, and no SIGCONT since.
    pub(super) fn is_suspended(&self, role: Role, at: Duration) -> bool {
        let last = |event: fn(Role) -> Event| self.last(event(role), at);
        last(Event::Suspended) > last(Event::Continued).max(last(Event::Promoting))
    }

    /// Returns the times of the events that match.
    pub(super) fn times(&self, matches: impl Fn(Event) -> bool) -> impl Iterator<Item = Duration> {
        self.events.iter().filter(move |(_, event)| matches(*event)).map(|(at, _)| *at)
    }
}

pub(super) fn with<T>(access: impl FnOnce(&mut Record) -> T) -> T {
    RECORD.with_borrow_mut(access)
}

/// Returns the time since the start of the schedule.
pub(super) fn now() -> Duration {
    with(|record| record.start.map_or(Duration::ZERO, |start| start.elapsed()))
}

/// Adds a line to the trace.
pub(super) fn note(text: impl Display) {
    let process = kernel::current_name().unwrap_or_else(|| "*".to_owned());
    with(|record| {
        assert!(record.trace.len() < MAX_TRACE_LINES, "{process} is in a busy loop: {text}");
        record.trace.push(match record.start {
            Some(start) => format!("{:8.3} {process}: {text}", start.elapsed().as_secs_f64()),
            None => format!("   setup {process}: {text}"),
        });
    });
}

pub(super) fn event(event: Event) {
    note(format_args!("** {event:?}"));
    silent_event(event);
}

/// Records an event that the trace already shows.
pub(super) fn silent_event(event: Event) {
    with(|record| record.events.extend(record.start.map(|start| (start.elapsed(), event))));
}

pub(super) fn violation(property: &'static str, detail: String) {
    note(format_args!("** violated: {property}: {detail}"));
    with(|record| record.violations.push(Violation::new(property, detail)));
}
