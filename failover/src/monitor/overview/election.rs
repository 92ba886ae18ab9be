use std::sync::Arc;
use std::time::{Duration, Instant};

use futures_util::future::join_all;
use hadoop_health::model::{
    Election, EnsembleInfo, Failover, Lock, Outcome, Pause, Phases, ZooKeeperRole,
    ZooKeeperServerInfo,
};
use hadoop_peers::poller::DenialCache;
use hadoop_peers::state::{FirstResponses, PollError, PollErrorKind, Polled};
use tokio::sync::Mutex;
use tokio::time::{sleep, timeout};

use crate::monitor::cluster::{
    ElectionView, Member, MemberFault, Members, MembershipQueries, NodeRecord, Role, Voters,
    error_kind, open, query_member, read, servers_of,
};
use crate::settings::{NameserviceSettings, ZooKeeperSettings};
use crate::zookeeper::ledger::{self, FailoverRecord, LedgerError};
use crate::zookeeper::{Ensemble, SessionId, Znodes, ZooKeeperSession};

/// The time after which an unused session is closed. It exceeds the usual scrape intervals.
const IDLE_TIMEOUT: Duration = Duration::from_secs(150);

/// The number of failovers shown on the page. ZooKeeper stores up to 100.
const SHOWN_FAILOVERS: usize = 10;

/// The state of the election in ZooKeeper.
#[derive(Clone)]
pub(super) struct ElectionAnswer {
    pub(super) view: ElectionView,
    /// The recorded failovers, newest first.
    pub(super) failovers: Vec<FailoverRecord>,
    /// The voters of the ensemble.
    pub(super) voters: Option<Voters>,
}

/// A ZooKeeper session that stays open while the overview has readers, because opening a session is
/// a write to the ensemble.
#[derive(Clone, Debug, Default)]
pub(super) struct KeptSession {
    open: Arc<Mutex<Option<OpenSession>>>,
    denials: Arc<DenialCache>,
}

#[derive(Debug)]
struct OpenSession {
    session: Arc<ZooKeeperSession>,
    used: Instant,
}

/// Shares a session among the nameservices whose ZooKeeper settings differ only in the znode,
/// because a server accepts only 60 connections from a host by default.
#[derive(Default)]
pub(super) struct SessionPool(Vec<(ZooKeeperSettings, KeptSession)>);

impl SessionPool {
    pub(super) fn session_for(&mut self, settings: &NameserviceSettings) -> KeptSession {
        let mut session = KeptSession::default();
        let Ok(zookeeper) = settings.first_zookeeper() else { return session };
        let key = ZooKeeperSettings { parent: String::new(), ..zookeeper.clone() };
        match self.0.iter().find(|(known, _)| *known == key) {
            Some((_, shared)) => session.open = Arc::clone(&shared.open),
            None => self.0.push((key, session.clone())),
        }
        session
    }
}

impl KeptSession {
    /// Whether the nameservice has a znode; `None` if ZooKeeper cannot be read.
    pub(super) async fn has_znode(
        &self,
        settings: &NameserviceSettings,
        request_timeout: Duration,
    ) -> Option<bool> {
        let check = async {
            let session = self.session(settings).await?;
            let znodes = znodes_of(&session, settings);
            let acl = znodes.acl(&znodes.paths().parent).await;
            acl.map_err(|error| PollError::new(error_kind(&error), error.to_string()))
        };
        let acl = timeout(request_timeout, self.denials.call(check)).await.ok()?.ok()?;
        Some(acl.is_some())
    }

    /// Reads the state of the election from ZooKeeper.
    pub(super) async fn read(
        &self,
        settings: &NameserviceSettings,
        request_timeout: Duration,
    ) -> Polled<ElectionAnswer> {
        let read = timeout(request_timeout, self.denials.call(self.read_unbounded(settings))).await;
        let read = read.unwrap_or_else(|_| {
            Err(PollError::new(
                PollErrorKind::Silent,
                format!("no response within {request_timeout:?}"),
            ))
        });
        // The ACL of one nameservice must not close the session that the others share.
        if read.as_ref().is_err_and(|error| !error.is_restriction()) {
            // Dropping the session closes it. The next reader opens a new session.
            *self.open.lock().await = None;
        }
        read
    }

    async fn read_unbounded(&self, settings: &NameserviceSettings) -> Polled<ElectionAnswer> {
        let session = self.session(settings).await?;
        let members = session.znodes().members().await.ok().flatten();
        let (view, failovers) = read(znodes_of(&session, settings)).await.map_err(|error| {
            let kind = match &error {
                LedgerError::Znode { source, .. } => error_kind(source),
                _ => PollErrorKind::Failed,
            };
            PollError::new(kind, error.to_string())
        })?;
        let voters = members.as_deref().and_then(Voters::parse);
        Ok(ElectionAnswer { view, failovers, voters })
    }

    async fn session(&self, settings: &NameserviceSettings) -> Polled<Arc<ZooKeeperSession>> {
        let mut kept = self.open.lock().await;
        // The session may have expired since the last poll.
        kept.take_if(|open| open.session.last_contact().elapsed() >= open.session.timeout());
        if let Some(open) = &mut *kept {
            open.used = Instant::now();
            return Ok(Arc::clone(&open.session));
        }
        let session = Arc::new(open(settings).await?);
        *kept = Some(OpenSession { session: Arc::clone(&session), used: Instant::now() });
        tokio::spawn(self.clone().close_when_idle(session.id()));
        Ok(session)
    }

    async fn close_when_idle(self, id: SessionId) {
        loop {
            sleep(IDLE_TIMEOUT).await;
            let mut kept = self.open.lock().await;
            kept.take_if(|open| open.used.elapsed() >= IDLE_TIMEOUT);
            if kept.as_ref().is_none_or(|open| open.session.id() != id) {
                return;
            }
        }
    }
}

/// Returns the znodes of a nameservice. The session may have been opened for another nameservice.
fn znodes_of(session: &ZooKeeperSession, settings: &NameserviceSettings) -> Znodes {
    match settings.first_zookeeper() {
        Ok(zookeeper) => session.znodes().below(&zookeeper.parent),
        Err(_) => session.znodes(),
    }
}

/// Returns the state that the ZooKeeper servers report, and the text of each response.
pub(super) async fn servers(
    settings: &NameserviceSettings,
    request_timeout: Duration,
    responses: &FirstResponses,
    memberships: &MembershipQueries,
) -> (Vec<Member>, Vec<String>) {
    let Ok(zookeeper) = settings.first_zookeeper() else { return Default::default() };
    let addresses = servers_of(&zookeeper.quorum);
    let mut answers = match Ensemble::new(zookeeper) {
        Ok(ensemble) => {
            let describe = |(member, _): &(Member, String)| match &member.role {
                Err(MemberFault::Unreachable(error)) => Err(error.clone()),
                Ok(_) | Err(MemberFault::NotServing) => Ok(format!("is {}", member.word())),
                Err(_) => Ok("responds".to_owned()),
            };
            let asked = addresses.iter().map(async |address| {
                let query = query_member(&ensemble, address, request_timeout);
                let (mut member, answer) =
                    responses.record(&address.host, "ZooKeeper", query, describe).await;
                if member.publishes_config() {
                    let query = Box::pin(memberships.query(zookeeper, address, request_timeout));
                    member.membership = Some(query.await);
                }
                (member, answer)
            });
            join_all(asked).await
        }
        Err(why) => {
            let role = || Err(MemberFault::NotAsked(why.to_string()));
            let unasked = |address| (Member::new(address, role()), String::new());
            addresses.into_iter().map(unasked).collect()
        }
    };
    discount_standalone_servers(&mut answers);
    answers.into_iter().unzip()
}

/// A standalone server has data of its own, and does not vote with the other servers.
fn discount_standalone_servers(answers: &mut [(Member, String)]) {
    let has_several = answers.iter().filter(|(member, _)| member.role.is_ok()).count() > 1;
    for (member, _) in
        answers.iter_mut().filter(|(it, _)| has_several && it.role == Ok(Role::Standalone))
    {
        member.role = Err(MemberFault::Standalone);
    }
}

fn server(members: &Members, member: &Member, answer: &str) -> ZooKeeperServerInfo {
    let (latency_avg_ms, latency_max_ms) = latency(answer).unzip();
    ZooKeeperServerInfo {
        address: member.address.to_string().into(),
        role: match &member.role {
            Ok(role) => ZooKeeperRole::Serving(role.word().into()),
            Err(MemberFault::Unreachable(error)) => ZooKeeperRole::Unreachable(error.kind),
            Err(MemberFault::NotServing) => ZooKeeperRole::NotServing,
            Err(MemberFault::Disabled | MemberFault::NotAsked(_)) => ZooKeeperRole::Restricted,
            Err(MemberFault::Standalone | MemberFault::Odd(_)) => ZooKeeperRole::Unknown,
        },
        has_vote: members.has_vote(member),
        error: member.role.as_ref().err().map(|fault| fault.to_string().into()),
        latency_avg_ms,
        latency_max_ms,
    }
}

/// Parses the average and maximum latency from a line such as `Latency min/avg/max: 0/0.3/14`.
fn latency(answer: &str) -> Option<(f64, u64)> {
    let line = answer.lines().find_map(|line| line.strip_prefix("Latency min/avg/max:"))?;
    let mut values = line.trim().split('/').skip(1);
    Some((values.next()?.parse().ok()?, values.next()?.parse().ok()?))
}

/// Returns the state of the ensemble, including the numbers of voters and the size of a majority.
/// `answers` has the text of each server's response.
pub(super) fn ensemble(members: &Members, answers: &[String]) -> EnsembleInfo {
    if members.seen.is_empty() {
        return EnsembleInfo::default();
    }
    let servers = members.seen.iter().zip(answers);
    let servers = servers.map(|(member, answer)| server(members, member, answer)).collect();
    EnsembleInfo {
        voters: Some(members.voters() as u64),
        voters_up: Some(members.voters_up() as u64),
        majority: Some(members.majority() as u64),
        servers,
    }
}

pub(super) fn election(view: &ElectionView) -> Election {
    let lock = |lock: &NodeRecord| Lock {
        namenode: lock.node.as_ref().ok().map(|node| node.id.to_string().into()),
        written_ms: lock.written_ms,
    };
    Election {
        formatted: Some(view.is_formatted),
        lock: view.lock.as_ref().map(lock),
        paused: view.paused.as_ref().map(pause),
    }
}

pub(super) fn pause(pause: &ledger::Pause) -> Pause {
    Pause { by: pause.by.as_str().into(), at_ms: pause.at_ms, why: pause.why.as_str().into() }
}

pub(super) fn failovers(records: Vec<FailoverRecord>) -> Vec<Failover> {
    let real = records.into_iter().filter(|record| !record.is_own());
    real.take(SHOWN_FAILOVERS).map(failover).collect()
}

fn failover(record: FailoverRecord) -> Failover {
    let ledger::Phases { lock_ms, fence_ms, breadcrumb_ms, transition_ms, total_ms } =
        record.phases;
    Failover {
        at_ms: record.at_ms,
        from: record.from.map(|from| from.to_string().into()),
        to: record.to.to_string().into(),
        why: record.why.to_string().into(),
        outcome: match record.outcome {
            ledger::Outcome::Activated => Outcome::Activated,
            ledger::Outcome::Failed(why) => Outcome::Failed(why.into()),
        },
        by: record.by.into(),
        phases: Phases {
            // The history does not store the detection time separately; `lock_ms` includes it.
            noticed_ms: None,
            lock_ms,
            fence_ms,
            breadcrumb_ms,
            transition_ms,
            total_ms: Some(total_ms),
        },
        cause: None,
        fencing: record.fencing.map(Into::into),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_standalone_server_is_a_voter_only_if_it_is_alone() {
        for (roles, voters) in
            [(vec![Role::Standalone], 1), (vec![Role::Leader, Role::Follower, Role::Standalone], 2)]
        {
            let member = |role| Member::new(servers_of("zk").remove(0), Ok(role));
            let mut answers: Vec<_> =
                roles.into_iter().map(|role| (member(role), String::new())).collect();
            discount_standalone_servers(&mut answers);
            assert_eq!(answers.iter().filter(|(member, _)| member.role.is_ok()).count(), voters);
        }
    }

    #[test]
    fn the_latency_is_read_as_each_release_writes_it() {
        assert_eq!(latency("x\nLatency min/avg/max: 0/0.3077/14\nMode: x"), Some((0.3077, 14)));
        assert_eq!(latency("Latency min/avg/max: 0/1/3"), Some((1.0, 3)));
        assert_eq!(latency("Mode: leader"), None);
        assert_eq!(latency("Latency min/avg/max: 0"), None);
    }
}
