//! Requests a roll whenever the writer has excluded this node from a journal.

use std::sync::Arc;
use std::time::Duration;

use hadoop_conf::HostPort;
use hadoop_peers::restart::{
    Member, NameNodes, Purpose, QuorumProbe, QuorumState, RollError, TestFinding, WriterReach,
    WriterState,
};
use hadoop_process::task::spawn_blocking;
use tokio::time::{Instant, sleep, sleep_until, timeout};
use tracing::{debug, info, warn};

use super::quorum::RestartRules;
use super::schedule::{RollCheck, RollSchedule};
use crate::journal::Journal;

/// How long to wait for the new segment after a roll. A NameNode tries to connect to a stopped
/// JournalNode once a second, and the new segment is queued behind those attempts.
const NEW_SEGMENT_TIMEOUT: Duration = Duration::from_secs(3);
const NEW_SEGMENT_POLL_INTERVAL: Duration = Duration::from_millis(20);

/// Requests edit log rolls for one journal, with a back-off between requests.
pub(super) struct RollRequester<'a> {
    probe: &'a QuorumProbe,
    namenodes: &'a NameNodes,
    /// The user name with which this process authenticates to the NameNodes.
    user: &'a str,
    schedule: RollSchedule,
    started: Instant,
    has_logged_denial: bool,
    /// The reason why the last check postponed the roll.
    last_obstacle: String,
}

impl<'a> RollRequester<'a> {
    pub(super) fn new(probe: &'a QuorumProbe, namenodes: &'a NameNodes, user: &'a str) -> Self {
        let schedule = RollSchedule::new();
        let started = Instant::now();
        let last_obstacle = String::new();
        Self { probe, namenodes, user, schedule, started, has_logged_denial: false, last_obstacle }
    }

    /// Checks at startup whether a roll is needed, and waits for the new segment. The check cannot
    /// wait for the writer, because an idle NameNode sends no requests that would reveal an
    /// exclusion.
    pub(super) async fn catch_up_after_start(&mut self, journal: &Arc<Journal>) {
        if self.check(journal).await == RollCheck::Requested && !self.has_logged_denial {
            await_new_segment(journal).await;
        }
    }

    /// Checks whether to request a roll each time the node appears to be excluded. Never returns.
    pub(super) async fn follow(&mut self, journal: &Arc<Journal>) {
        loop {
            let check_at = self.schedule.check_at().map(|at| self.started + at);
            tokio::select! {
                biased;
                () = sleep_until(check_at.unwrap_or(self.started)), if check_at.is_some() => {
                    self.check(journal).await;
                }
                () = journal.catch_up.roll_wanted() => {
                    self.schedule.record_exclusion(self.started.elapsed());
                }
            }
        }
    }

    async fn check(&mut self, journal: &Arc<Journal>) -> RollCheck {
        let check = self.request_if_needed(journal).await;
        self.schedule.record_check(self.started.elapsed(), check);
        if check == RollCheck::Requested {
            journal.catch_up.note_roll_requested();
        }
        check
    }

    async fn request_if_needed(&mut self, journal: &Arc<Journal>) -> RollCheck {
        if !needs_roll(journal).await {
            return RollCheck::NotNeeded;
        }
        let writer = self.namenodes.writer().await;
        if !matches!(writer, WriterState::Active(_)) {
            debug!(journal = %journal.id(), "not requesting an edit log roll, because there is not \
                exactly one active NameNode");
            return RollCheck::Postponed;
        }
        let quorum = self.probe.poll().await;
        self.request(&writer, &quorum, || !journal.accepts_edits()).await
    }

    /// Requests a roll if the NameNode would survive the roll. The test of the NameNode can take
    /// seconds, so `is_needed` is called again just before the request.
    pub(super) async fn request(
        &mut self,
        writer: &WriterState,
        quorum: &QuorumState,
        is_needed: impl Fn() -> bool,
    ) -> RollCheck {
        let WriterState::Active(namenode) = writer else { return RollCheck::Postponed };
        if !is_needed() {
            return RollCheck::NotNeeded;
        }
        let verified = if !quorum.allows_roll() {
            Ok(quorum.clone())
        } else if self.namenodes.is_in_safe_mode(writer).await {
            Err(RollError::Unavailable("it is in safe mode".to_owned()))
        } else {
            // The peers are polled last, so that their state is as fresh as possible.
            let quorum = self.probe.confirm(quorum, Member::is_in_sync).await;
            let mut reach = WriterReach::new(self.probe, Purpose::Roll, quorum);
            match reach.test_connections(self.namenodes, namenode).await {
                Ok(()) => Ok(reach.conclude().await),
                Err(error) => Err(error),
            }
        };
        let result = match verified {
            _ if !is_needed() => return RollCheck::NotNeeded,
            Ok(quorum) if quorum.allows_roll() => self.namenodes.roll(namenode).await,
            Ok(quorum) => return self.postpone(describe_obstacle(&quorum)),
            Err(error) => Err(error),
        };
        self.report(namenode, result)
    }

    fn report(&mut self, namenode: &HostPort, result: Result<(), RollError>) -> RollCheck {
        let journal = self.probe.journal.id();
        let user = self.user;
        match result {
            Ok(()) => {
                info!(%journal, "NameNode {namenode} rolled the edit log at this node's request");
            }
            Err(RollError::Unavailable(why)) => {
                return self.postpone(format!(
                    "NameNode {namenode} cannot roll the edit log at the moment: {why}"
                ));
            }
            Err(RollError::Denied(_)) if self.has_logged_denial => {}
            Err(RollError::Denied(why)) => {
                self.has_logged_denial = true;
                warn!(%journal, "user {user} is not allowed to roll the edit log ({why}). Make \
                    that user an HDFS superuser. Until then, run `hdfs dfsadmin -rollEdits` after \
                    each restart of a JournalNode");
            }
            Err(RollError::Failed(why)) => {
                warn!(%journal, "the edit log roll request to NameNode {namenode} failed: {why}");
            }
        }
        self.last_obstacle.clear();
        RollCheck::Requested
    }

    fn postpone(&mut self, obstacle: String) -> RollCheck {
        if obstacle != self.last_obstacle {
            info!(journal = %self.probe.journal.id(), "postponing the edit log roll, because \
                {obstacle}");
            self.last_obstacle = obstacle;
        }
        RollCheck::Postponed
    }
}

fn describe_obstacle(quorum: &QuorumState) -> String {
    let missing = quorum.describe_missing();
    match quorum.members.iter().any(|node| node.test_finding == Some(TestFinding::Untestable)) {
        true => format!(
            "it is unknown whether the NameNode has a quorum: {missing}. This node will be in sync \
             after the standby's next roll"
        ),
        false => format!("the NameNode would abort without a quorum: {missing}"),
    }
}

/// Whether a roll would help this node get back in sync.
async fn needs_roll(journal: &Arc<Journal>) -> bool {
    let status = journal.status();
    if !status.is_formatted() {
        return journal.catch_up.is_rejoin_awaiting_roll();
    }
    if status.out_of_service.is_some() || journal.accepts_edits() {
        return false;
    }
    // Check on a blocking thread, because the disk may hang.
    spawn_blocking(move || status.full_disk().is_none()).await.unwrap_or(false)
}

async fn await_new_segment(journal: &Journal) {
    let opened = async {
        while !journal.accepts_edits() {
            sleep(NEW_SEGMENT_POLL_INTERVAL).await;
        }
    };
    let _ = timeout(NEW_SEGMENT_TIMEOUT, opened).await;
}
