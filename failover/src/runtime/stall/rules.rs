//! Decides whether a pending sync of the active NameNode causes a failover. All times are measured
//! from boot.
#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

use std::time::Duration;

use hadoop_peers::edit_sync::EditLogState;

use crate::journals::JournalEnd;

/// The pause between two queries of the JournalNodes, while the unsynced edits are waiting for no
/// sync. Hadoop 2 leaves access times unsynced for minutes.
const RECHECK_INTERVAL: Duration = Duration::from_secs(8);

/// The times that the controller's settings determine.
#[derive(Clone, Copy, Debug)]
pub(super) struct StallLimits {
    /// How long one sync must have been pending.
    pub(super) threshold: Duration,
    /// The age of a stall after which fencing might finish later than the clients retry.
    pub(super) latest_start: Duration,
}

/// One poll of the active NameNode.
#[derive(Clone, Copy, Debug)]
pub(super) struct StallPoll {
    pub(super) began: Duration,
    /// The end of the log on a majority of JournalNodes, which was read before `log`.
    pub(super) journal: Option<JournalEnd>,
    pub(super) log: Option<EditLogState>,
}

/// What a failover would find while a sync is pending.
#[derive(Clone, Copy, Debug)]
pub(super) struct StallSurvey {
    /// The total time for which the NameNode has responded to health checks.
    pub(super) running_time: Duration,
    pub(super) can_journal_write: bool,
    pub(super) has_ready_standby: bool,
    /// Whether the site files show no client timeout that is too short.
    pub(super) is_timeout_safe: bool,
    pub(super) is_in_safe_mode: bool,
}

/// Why a stall causes no failover.
#[derive(Clone, Copy, Debug, PartialEq, Eq, derive_more::Display)]
pub(super) enum StallObstacle {
    #[display("the site files show an unsafe client timeout, which `zkfc-rs doctor` explains")]
    UnsafeTimeout,
    #[display("it has not seen when the stall began")]
    UnknownStart,
    #[display("fencing could no longer finish before the clients retry")]
    TooLate,
    #[display("automatic failover is paused, or the controller does not hold the lock")]
    NotInControl,
    #[display("the NameNode is in safe mode, which a failover could end")]
    SafeMode,
    #[display("no majority of the JournalNodes is known to be able to write")]
    NoJournalQuorum,
    #[display("no standby is ready to take over")]
    NoStandby,
}

/// The state of a sync that two polls have found pending.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum StallVerdict {
    /// A failover follows if the sync stays pending.
    Waiting,
    FailOver,
    Blocked(StallObstacle),
}

/// The polls of one term of an active NameNode.
#[derive(Debug, Default)]
pub(super) struct StallHistory {
    /// The start of the latest poll that has read the state of the edit log.
    last_read_at: Option<Duration>,
    last_synced: Option<u64>,
    /// A time before which no pending sync can have begun.
    healthy_at: Option<Duration>,
    /// Whether the next poll must read the JournalNodes.
    is_suspected: bool,
    /// The time before which unsynced edits raise no new suspicion.
    recheck_at: Duration,
    pending: Option<PendingSync>,
}

#[derive(Debug)]
struct PendingSync {
    journal: JournalEnd,
    is_confirmed: bool,
    /// The time in which the NameNode has run, and the JournalNodes could write.
    counted: Duration,
    survey: Option<StallSurvey>,
    has_begun_failover: bool,
}

impl StallHistory {
    /// Returns the transaction from which the next poll must read the JournalNodes, if it must.
    pub(super) fn journal_query(&self) -> Option<u64> {
        self.is_suspected.then(|| self.last_synced.unwrap_or(0))
    }

    /// Whether the latest poll must be followed by a survey.
    pub(super) fn needs_survey(&self) -> bool {
        self.pending.is_some()
    }

    /// Whether the next survey must ask for safe mode. That request can block a handler, so it is
    /// repeated only while safe mode is on.
    pub(super) fn may_be_in_safe_mode(&self) -> bool {
        self.pending.as_ref().is_some_and(|it| it.survey.is_none_or(|it| it.is_in_safe_mode))
    }

    pub(super) fn record_poll(&mut self, poll: StallPoll) {
        if self.has_progressed(poll) {
            self.pending = None;
            self.healthy_at = self.last_read_at;
        }
        let Some(log) = poll.log else {
            self.pending.take_if(|pending| !pending.is_confirmed);
            self.is_suspected = self.pending.is_some();
            return;
        };
        let has_stood_still = log.synced_txid() == self.last_synced;
        self.last_read_at = Some(poll.began);
        self.last_synced = log.synced_txid().or(self.last_synced);
        match (&mut self.pending, poll.journal) {
            (Some(pending), _) => pending.is_confirmed = true,
            (None, Some(journal)) if log.is_sync_pending(journal.txid) => {
                self.pending = Some(PendingSync::new(journal));
            }
            (None, Some(journal)) if log.synced_txid() == Some(journal.txid) => {
                self.recheck_at = poll.began + RECHECK_INTERVAL;
                self.healthy_at = Some(poll.began);
            }
            (None, _) => {}
        }
        self.is_suspected = match log {
            EditLogState::Locked => true,
            _ if self.pending.is_some() => false,
            EditLogState::Open { written, synced } if written <= synced => {
                self.healthy_at = Some(poll.began);
                false
            }
            EditLogState::Open { .. } => has_stood_still && poll.began >= self.recheck_at,
        };
    }

    /// Whether the NameNode has finished a sync, or a step of a roll, since the previous poll.
    fn has_progressed(&self, poll: StallPoll) -> bool {
        let pending = self.pending.as_ref().map(|pending| pending.journal);
        match poll.log.and_then(EditLogState::synced_txid) {
            Some(synced) => {
                Some(synced) != self.last_synced || pending.is_some_and(|end| synced >= end.txid)
            }
            None => pending.is_some() && poll.journal > pending,
        }
    }

    pub(super) fn record_survey(&mut self, survey: StallSurvey) {
        let Some(pending) = &mut self.pending else { return };
        if let Some(earlier) = pending.survey.replace(survey)
            && earlier.can_journal_write
            && survey.can_journal_write
        {
            pending.counted += survey.running_time.saturating_sub(earlier.running_time);
        }
    }

    /// Returns how long the stall has lasted at most.
    pub(super) fn age(&self, now: Duration) -> Option<Duration> {
        self.healthy_at.map(|at| now.saturating_sub(at))
    }

    /// Decides about a pending sync, if there is one. A failover that has begun releases the lock,
    /// so it continues without the lock, until it would be too late.
    pub(super) fn decide(
        &mut self,
        now: Duration,
        limits: StallLimits,
        is_in_control: bool,
    ) -> Option<StallVerdict> {
        let age = self.age(now);
        let pending = self.pending.as_mut().filter(|pending| pending.is_confirmed)?;
        let survey = pending.survey?;
        let obstacle = match age {
            _ if !survey.is_timeout_safe => StallObstacle::UnsafeTimeout,
            None => StallObstacle::UnknownStart,
            Some(age) if age > limits.latest_start => StallObstacle::TooLate,
            _ if pending.has_begun_failover => return Some(StallVerdict::FailOver),
            _ if !is_in_control => StallObstacle::NotInControl,
            _ if survey.is_in_safe_mode => StallObstacle::SafeMode,
            _ if !survey.can_journal_write => StallObstacle::NoJournalQuorum,
            _ if !survey.has_ready_standby => StallObstacle::NoStandby,
            _ if pending.counted < limits.threshold => return Some(StallVerdict::Waiting),
            _ => {
                pending.has_begun_failover = true;
                return Some(StallVerdict::FailOver);
            }
        };
        Some(StallVerdict::Blocked(obstacle))
    }
}

impl PendingSync {
    fn new(journal: JournalEnd) -> Self {
        let counted = Duration::ZERO;
        Self { journal, is_confirmed: false, counted, survey: None, has_begun_failover: false }
    }
}

#[cfg(test)]
mod tests;
