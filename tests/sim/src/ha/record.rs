//! What happened in one run. The checks read only this record and the schedule.

use std::cell::RefCell;
use std::fmt::Display;
use std::time::Duration;

use test_support::fault::Role;
use tokio::time::Instant;

use super::kernel;
use crate::Violation;

/// The interval at which the state of the cluster is sampled.
pub(super) const SAMPLE_INTERVAL: Duration = Duration::from_millis(100);

thread_local! {
    static RECORD: RefCell<Record> = RefCell::default();
}

/// The reason why a NameNode has exited, although the schedule did not stop it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Loss {
    KilledOverSsh,
    /// SSH killed a NameNode that was still starting, or not listening yet, at the graceful step.
    KilledAtStartup,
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
    /// A NameNode completed its transition to standby.
    Demoted(Role),
    /// Self-fencing suspended a NameNode.
    Suspended(Role),
    Lost(Role, Loss),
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
    /// A controller's periodic check found a change of the lock that ZooKeeper had not reported.
    UnreportedLockChange(Role),
    /// A controller learned that it has created the lock.
    LockCreated(Role),
    /// A controller checked the lock, and found that it is the holder.
    LockConfirmed(Role),
    /// A controller found the lock free.
    LockFree(Role),
    SessionOpened(Role),
    /// A controller has raised the epoch, and waits for the old active NameNode's lease to expire.
    EpochRaised(Role),
    /// The active NameNode began to roll its edit log.
    Rolling {
        /// The JournalNode that requested the roll.
        requester: Option<usize>,
    },
    Rolled,
    /// The active NameNode called all JournalNodes to read an edit.
    Reading,
    /// A NameNode aborted while its connection to this JournalNode waited for a retransmission.
    AbortedBeforeRetransmission(usize),
    /// The first call of a promotion failed, after the standby had kept a connection to a
    /// JournalNode process that has exited.
    AbortedOnStaleConnection,
    /// A standby applied an uncommitted edit from the cache of a node that did not know of the new
    /// writer.
    AppliedFromUninformedNode,
    /// A reverted disk has left an acknowledged edit on fewer than a majority of the disks.
    RevertedAcknowledgedEdit,
    StopRefused,
    /// `journalnode ok-to-stop` said yes, after running for this long.
    StopAllowed {
        node: usize,
        took: Duration,
    },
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
    /// The NameNode serves reads, but a write is waiting for the JournalNodes.
    ReadsOnly,
    Serving,
}

impl Service {
    pub(super) fn serves_reads(self) -> bool {
        matches!(self, Self::ReadsOnly | Self::Serving)
    }
}

/// The state of the cluster at one time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Sample {
    pub(super) at: Duration,
    pub(super) services: [Service; 3],
    pub(super) lock_holder: Option<Role>,
    /// For each host, whether its controller is in the election without a watch on the lock, although
    /// no notification was lost.
    pub(super) lacks_watch: [bool; 3],
}

impl Sample {
    pub(super) fn is_available(&self) -> bool {
        self.services.contains(&Service::Serving)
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
        self.samples.iter().rfind(|sample| sample.at < time)
    }

    /// Returns the times of the events that match.
    pub(super) fn times(&self, matches: impl Fn(Event) -> bool) -> impl Iterator<Item = Duration> {
        self.events.iter().filter(move |(_, event)| matches(*event)).map(|(at, _)| *at)
    }
}

pub(super) fn with<T>(access: impl FnOnce(&mut Record) -> T) -> T {
    RECORD.with_borrow_mut(access)
}

/// Adds a line to the trace.
pub(super) fn note(text: impl Display) {
    let process = kernel::current_name().unwrap_or_else(|| "*".to_owned());
    with(|record| {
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
