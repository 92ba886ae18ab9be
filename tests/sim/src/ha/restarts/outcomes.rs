//! Checks what the manual promises for each restart. The comparison with Hadoop's JournalNodes
//! cannot do this, because they neither delay a shutdown nor get back in sync by themselves.

use std::ops::Range;
use std::time::Duration;

use test_support::fault::JournalEvent::{
    Backoff, DiskReverted, DiskStalled, IsolatedWithActive, NameNodesUnreachable, NotSuperuser,
    OkToStop, Roll, Write, WriterHidden,
};
use test_support::fault::{Fault, Peers, Shutdown};
use test_support::schedule::{Schedule, TimedFault};

use crate::ha::Verdict;
use crate::ha::record::{Event, Record, SAMPLE_INTERVAL, Sample, Service};
use crate::ha::topology::is_hadoop_node;
use crate::hosts::NODES;

pub(super) const WAITS: &str = "a node that the quorum needs delays its shutdown";
pub(super) const GETS_ROLL: &str = "a stopping node gets the roll that it is waiting for";
pub(super) const EXITS: &str = "a node that the quorum does not need exits at once";
pub(super) const NO_WRITER: &str = "a stopping node exits as soon as there is no writer";
pub(super) const REJOINS: &str = "a restarted node is in sync within seconds";
pub(super) const TRUE_NO: &str = "ok-to-stop says yes in a healthy cluster that is not idle";
pub(super) const NEEDED_ROLL: &str = "a roll is requested only for a node that needs it";
pub(super) const SAFE_ROLL: &str = "a roll is requested only if the writer can use a majority";
pub(super) const RESUMES: &str = "a node that has missed nothing resumes without a roll";
pub(super) const STAYING: &str = "ok-to-stop does not count on a node that is shutting down";

/// `dfs.journalnode.restart.shutdown-wait`.
const SHUTDOWN_WAIT: Duration = Duration::from_secs(20);

/// The time within which a node exits if it has no reason to wait.
const EXIT_TIMEOUT: Duration = Duration::from_secs(1);

/// The time within which a node has noticed the state of its peers.
const NOTICE_TIMEOUT: Duration = Duration::from_secs(3);

/// The time that a test of an idle writer takes, and after which an earlier fault has no effect.
const TEST_DURATION: Duration = Duration::from_secs(16);

pub(super) fn check(schedule: &Schedule, record: &Record, verdict: &mut Verdict) {
    let run = Run { schedule, record };
    for timed in &schedule.faults {
        if let Fault::JournalNodeDown(node, _) = timed.0
            && !is_hadoop_node(schedule, node)
        {
            run.check_awaited_roll(timed, node, verdict);
            run.check_exit_without_writer(timed, node, verdict);
            run.check_restart(timed, node, verdict);
        }
    }
    for &(at, event) in &record.events {
        match event {
            Event::JournalNodeExited(node) if !is_hadoop_node(schedule, node) => {
                run.check_exit(node, at, verdict)
            }
            Event::StopRefused { took } => {
                run.check_answer(at.saturating_sub(took)..at, false, verdict)
            }
            Event::StopAllowed { node, took } => {
                run.check_answer(at.saturating_sub(took)..at, true, verdict);
                run.check_stopping_peers(node, at, verdict);
            }
            Event::Rolling { requester: Some(node) } => run.check_roll(node, at, verdict),
            _ => {}
        }
    }
}

#[derive(Clone, Copy)]
struct Run<'a> {
    schedule: &'a Schedule,
    record: &'a Record,
}

impl<'a> Run<'a> {
    /// Returns the faults that were in effect during a period, without the harmless commands.
    fn faults_in(self, period: Range<Duration>) -> impl Iterator<Item = &'a TimedFault> {
        self.schedule.faults.iter().filter(move |TimedFault(fault, span)| {
            !matches!(fault, Fault::Journal(Write | Roll | OkToStop(_)))
                && span.start <= period.end
                && period.start < span.end
        })
    }

    fn usable_in(self, period: Range<Duration>) -> &'a [[bool; NODES]] {
        samples_in(&self.record.usable_nodes, period)
    }

    fn is_whole(self, period: Range<Duration>) -> bool {
        self.usable_in(period).iter().all(|usable| !usable.contains(&false))
    }

    fn check_answer(self, run_time: Range<Duration>, is_yes: bool, verdict: &mut Verdict) {
        let period = run_time.start.saturating_sub(TEST_DURATION)..run_time.end;
        // After a long partition, the writer's calls to a node may wait for TCP for even longer.
        let samples = samples_in(&self.record.complete_nodes, period.clone());
        let has_lagged = |node: usize| samples.iter().all(|complete| !complete[node]);
        let is_lagging = !samples.is_empty() && (0..NODES).any(has_lagged);
        // An idle writer's connections are untested, so the result is unknown.
        let is_idle = !self.schedule.is_busy
            && self.record.samples.iter().any(|it| period.contains(&it.at) && !has_no_writer(it));
        let is_healthy = self.faults_in(period.clone()).next().is_none() && self.is_whole(period);
        if is_healthy && !is_lagging && !is_idle {
            verdict.require(TRUE_NO, is_yes, || format!("it said no at {:?}", run_time.end));
        }
    }

    fn check_stopping_peers(self, node: usize, at: Duration, verdict: &mut Verdict) {
        let is_stopping = |TimedFault(fault, span): &TimedFault| {
            matches!(fault, Fault::JournalNodeDown(other, Shutdown::Stop) if *other != node)
                && (span.start + NOTICE_TIMEOUT..span.end).contains(&at)
        };
        let holds = !self.schedule.faults.iter().any(is_stopping);
        verdict.require(STAYING, holds, || format!("yes for node {node} at {at:?}"));
    }

    fn check_roll(self, node: usize, at: Duration, verdict: &mut Verdict) {
        let detail = || format!("node {node} at {at:?}");
        let recently = at.saturating_sub(NOTICE_TIMEOUT)..at;
        let is_restart = |it: &TimedFault| matches!(it.0, Fault::JournalNodeDown(..));
        if self.faults_in(Duration::ZERO..at).all(is_restart) {
            verdict.require(NEEDED_ROLL, !self.is_whole(recently.clone()), detail);
        }
        // These faults delay a request after the decision to send it.
        let is_delay = |TimedFault(fault, _): &TimedFault| match fault {
            Fault::GcPause(_) | Fault::NameNodeBusy(_) | Fault::Journal(Backoff) => true,
            Fault::JournalNodeFrozen(other) | Fault::Journal(NameNodesUnreachable(other)) => {
                *other == node
            }
            _ => false,
        };
        // The next sample shows a fault that has only just ended. It must not be from within the
        // roll, when no node has an open segment.
        let rolled_at = self.record.last(Event::Rolled, at + SAMPLE_INTERVAL).unwrap_or(at).max(at);
        let period = recently.start..rolled_at + SAMPLE_INTERVAL;
        let samples = samples_in(&self.record.writable_nodes, period);
        let is_sampled = !self.usable_in(at..at + SAMPLE_INTERVAL).is_empty();
        if is_sampled && !self.faults_in(at.saturating_sub(TEST_DURATION)..at).any(is_delay) {
            // A roll may rely on Hadoop's node, which cannot be tested, only if a node of the
            // quorum is stopping. With Hadoop's JournalNodes, that stop would doom the writer.
            let is_safe = |writable: &[bool; NODES]| {
                let is_urgent = (0..NODES).any(|node| writable[node] && self.is_stopping(node, at));
                let is_trusted = |node| is_urgent && is_hadoop_node(self.schedule, node);
                is_majority(&std::array::from_fn(|node| writable[node] || is_trusted(node)))
            };
            verdict.require(SAFE_ROLL, samples.iter().any(is_safe), detail);
        }
    }

    /// Whether a node has received a signal, and has not exited yet.
    fn is_stopping(self, node: usize, at: Duration) -> bool {
        let exited_at = self.record.last(Event::JournalNodeExited(node), at);
        self.schedule.faults.iter().any(|TimedFault(fault, span)| {
            *fault == Fault::JournalNodeDown(node, Shutdown::Stop)
                && (span.start..span.start + SHUTDOWN_WAIT).contains(&at)
                && exited_at < Some(span.start)
        })
    }

    /// Checks that a shutdown does not outlast a second in which all NameNodes are stopped or
    /// standby. Only faults that delay neither a NameNode's response nor the exit are covered.
    fn check_exit_without_writer(self, timed: &TimedFault, node: usize, verdict: &mut Verdict) {
        let is_covered = |TimedFault(fault, _): &TimedFault| match *fault {
            Fault::JournalNodeFrozen(peer) | Fault::JournalNodeDown(peer, Shutdown::Crash) => {
                peer != node
            }
            Fault::JournalNodeDown(..)
            | Fault::NameNodeDown(_)
            | Fault::FailoverTo(_)
            | Fault::SafeMode(_) => true,
            _ => false,
        };
        let signalled_at = timed.1.start;
        let wait = signalled_at..signalled_at + SHUTDOWN_WAIT;
        let count = (EXIT_TIMEOUT.as_millis() / SAMPLE_INTERVAL.as_millis()) as usize;
        let mut periods = self.record.samples.windows(count + 1);
        let period = periods.find(|it| wait.contains(&it[0].at) && it.iter().all(has_no_writer));
        let mut exits = self.record.times(|event| event == Event::JournalNodeExited(node));
        let is_only_signal = self.schedule.faults.iter().filter(|it| it.0 == timed.0).count() == 1;
        if let Some([.., last]) = period
            && is_only_signal
            && self.faults_in(Duration::ZERO..last.at).all(is_covered)
        {
            let detail = || format!("node {node} was still waiting at {:?}", last.at);
            verdict.require(NO_WRITER, exits.any(|at| at <= last.at), detail);
        }
    }

    /// Whether a fault kept a node from connecting to the writer just before `at`, and the node
    /// received no edits meanwhile. The node cannot tell such a writer from a lost host.
    fn is_writer_unreachable(self, node: usize, at: Duration) -> bool {
        let faults = || self.faults_in(at.saturating_sub(NOTICE_TIMEOUT)..at).map(|it| it.0);
        let is_writing = self.schedule.is_busy
            && !faults().any(|fault| matches!(fault, Fault::SafeMode(_) | Fault::GcPause(_)));
        faults().any(|fault| match fault {
            Fault::Partitioned(_, Peers::QuorumHost(host), _) => host == node,
            Fault::Journal(IsolatedWithActive(companion)) => companion != node,
            Fault::Journal(NameNodesUnreachable(host) | WriterHidden(host, _)) => {
                host == node && !is_writing
            }
            _ => false,
        })
    }

    /// Checks that a node does not wait to the end for a peer that only needs a roll.
    fn check_awaited_roll(self, timed: &TimedFault, node: usize, verdict: &mut Verdict) {
        let signalled_at = timed.1.start;
        let deadline = signalled_at + SHUTDOWN_WAIT - SAMPLE_INTERVAL;
        let period = signalled_at + SHUTDOWN_WAIT / 2..deadline;
        let is_obstacle = |other: &TimedFault| match other.0 {
            Fault::Journal(NotSuperuser(peer) | NameNodesUnreachable(peer)) if peer != node => {
                false
            }
            // TCP may delay the writer's calls for long after a partition.
            Fault::Partitioned(..) | Fault::Journal(IsolatedWithActive(_)) => true,
            _ => !std::ptr::eq(other, timed) && period.start < other.1.end,
        };
        let samples = self.usable_in(period.clone());
        let is_left_out =
            |peer: usize| !samples.is_empty() && samples.iter().all(|usable| !usable[peer]);
        let has_peer_exited =
            |peer| self.record.last(Event::JournalNodeExited(peer), deadline) > Some(period.start);
        if self.is_stopping(node, signalled_at + SAMPLE_INTERVAL)
            && !self.faults_in(Duration::ZERO..deadline).any(is_obstacle)
        {
            let is_in_vain = self.is_stopping(node, deadline)
                && samples.iter().all(|usable| usable[node] && is_majority(usable))
                && (0..NODES).any(|peer| is_left_out(peer) && !has_peer_exited(peer));
            let detail = || format!("node {node} waited in vain from {signalled_at:?}");
            verdict.require(GETS_ROLL, !is_in_vain, detail);
        }
    }

    fn check_restart(self, timed: &TimedFault, node: usize, verdict: &mut Verdict) {
        let TimedFault(fault, span) = timed;
        let before = span.start.saturating_sub(TEST_DURATION);
        let is_alone = |end| self.faults_in(before..end).all(|other| std::ptr::eq(other, timed));
        if !self.is_whole(span.start.saturating_sub(NOTICE_TIMEOUT)..span.start) {
            return;
        }
        let detail = || format!("{fault:?} at {:?}", span.start);
        let deadline = span.start + EXIT_TIMEOUT;
        if *fault == Fault::JournalNodeDown(node, Shutdown::Stop) && is_alone(deadline) {
            let exited_at = self.record.last(Event::JournalNodeExited(node), deadline);
            verdict.require(EXITS, exited_at >= Some(span.start), detail);
        }
        let deadline = span.end + TEST_DURATION;
        let can_test_peers = self.schedule.is_busy || !self.schedule.is_mixed;
        if is_alone(deadline) && can_test_peers {
            verdict.require(REJOINS, self.is_whole(deadline..deadline + SAMPLE_INTERVAL), detail);
        }
        let is_write = |it: &TimedFault| matches!(it.0, Fault::Journal(Write | Roll));
        let is_safe_mode = |it: &TimedFault| matches!(it.0, Fault::SafeMode(_));
        if *fault == Fault::JournalNodeDown(node, Shutdown::Stop)
            && !self.schedule.is_busy
            && !self.schedule.faults.iter().any(|it| {
                is_write(it)
                    && (span.start.saturating_sub(NOTICE_TIMEOUT)..deadline).contains(&it.1.start)
            })
            && self
                .faults_in(before..deadline)
                .all(|it| std::ptr::eq(it, timed) || is_safe_mode(it))
        {
            let is_roll = |event| matches!(event, Event::Rolling { .. });
            let has_rolled =
                self.record.times(is_roll).any(|at| (span.start..deadline).contains(&at));
            let soon = span.end + NOTICE_TIMEOUT;
            verdict.require(
                RESUMES,
                !has_rolled && self.is_whole(soon..soon + SAMPLE_INTERVAL),
                detail,
            );
        }
    }

    fn check_exit(self, node: usize, at: Duration, verdict: &mut Verdict) {
        let stop = Fault::JournalNodeDown(node, Shutdown::Stop);
        let previous_exit =
            self.record.last(Event::JournalNodeExited(node), at - Duration::from_nanos(1));
        let signals = self.schedule.faults.iter().filter(|it| it.0 == stop).map(|it| it.1.start);
        let Some(signalled_at) = signals.filter(|it| Some(*it) > previous_exit).min() else {
            return;
        };
        // The shutdown delay tests neither the disks nor the connections of a silent writer.
        let is_hidden = |TimedFault(fault, _): &TimedFault| {
            matches!(
                fault,
                Fault::Partitioned(..)
                    | Fault::GcPause(_)
                    | Fault::Journal(DiskStalled(_) | DiskReverted(_) | IsolatedWithActive(_))
            )
        };
        let samples =
            self.usable_in(at.saturating_sub(NOTICE_TIMEOUT)..at.saturating_sub(SAMPLE_INTERVAL));
        let is_needed = |usable: &[bool; NODES]| usable[node] && usable.contains(&false);
        let is_peer_down = self.schedule.faults.iter().any(|TimedFault(fault, span)| {
            matches!(fault, Fault::JournalNodeDown(_, Shutdown::Crash))
                && (span.start + NOTICE_TIMEOUT..span.end).contains(&at)
        });
        let is_excused = self.is_writer_unreachable(node, at)
            || self.faults_in(Duration::ZERO..at).any(is_hidden) && !is_peer_down;
        if !samples.is_empty()
            && samples.iter().all(is_needed)
            && !self.usable_in(at..at + SAMPLE_INTERVAL * 3).iter().any(is_majority)
            && !is_excused
        {
            let holds = at >= signalled_at + SHUTDOWN_WAIT;
            verdict.require(WAITS, holds, || format!("node {node} exited at {at:?}"));
        }
    }
}

/// Returns the samples of a period. The samples end once a run has settled.
pub(super) fn samples_in(all: &[[bool; NODES]], period: Range<Duration>) -> &[[bool; NODES]] {
    let index =
        |at: Duration| all.len().min(at.as_millis().div_ceil(SAMPLE_INTERVAL.as_millis()) as usize);
    &all[index(period.start)..index(period.end)]
}

fn has_no_writer(sample: &Sample) -> bool {
    sample.services.iter().all(|it| matches!(it, Service::Down | Service::Standby))
}

fn is_majority(nodes: &[bool; NODES]) -> bool {
    nodes.iter().filter(|is_counted| **is_counted).count() > NODES / 2
}
