//! Polls all nameservices, and adds the state of ZooKeeper and of local processes to the shared
//! poller's results.

use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;
use std::time::{Duration, Instant};

use futures_util::future::join_all;
use futures_util::stream::FuturesOrdered;
use futures_util::{FutureExt, StreamExt};
use hadoop_conf::keys::NAMESERVICE_ID;
use hadoop_conf::{Configuration, HostPort};
use hadoop_health::model::{
    ClusterInfo, Condition, EnsembleInfo, NameNodeInfo, NameserviceInfo, OngoingFailover, Phases,
};
use hadoop_health::poll::{
    ControllerPoller, NameservicePoller, confirmation_time, judge_cluster, with_progress,
};
use hadoop_ipc::net::{is_local_address, resolve};
use hadoop_peers::journal_client::Caller;
use hadoop_peers::namenode::UserCalls;
use hadoop_peers::poller::{ClusterAccess, Reader};
use hadoop_peers::state::{PollError, PollErrorKind, Polled, Suspension, Text, record_poll};
use hadoop_peers::web::Credentials;
use hadoop_process::tools::time::now_ms;
use tokio::time::sleep;

use super::election::{self, KeptSession, SessionPool};
use crate::monitor::cluster::{
    ElectionView, Members, MembershipQueries, NameserviceSnapshot, Voters,
};
use crate::namenode::{CallOptions, NameNodeProcess};
use crate::settings::{NameserviceSettings, timing};

/// A health check timeout above this value is treated as unlimited.
const MAX_HEALTH_TIMEOUT: Duration = Duration::from_secs(24 * 3600);

/// How long a standby under Hadoop's ZKFC may take to become active after its ZKFC has taken the
/// lock.
const TAKEOVER_TIMEOUT_MS: u64 = 60_000;

/// The time in which DataNodes find a new NameNode.
const DATANODE_TIMEOUT: Duration = Duration::from_secs(12);

const CONFIRMATION_INTERVAL: Duration = Duration::from_millis(300);

/// Collects the overview. Connections stay open between polls.
pub(crate) struct Collector {
    by: Text,
    reader: Reader,
    access: ClusterAccess,
    nameservices: Vec<NameserviceClient>,
}

/// The result of one poll, including the health summaries.
pub(crate) struct ClusterSnapshot {
    pub(crate) cluster: ClusterInfo,
    /// The nameservices of `cluster`, each with its ZooKeeper details.
    pub(crate) nameservices: Vec<NameserviceSnapshot>,
}

struct NameserviceClient {
    timeout: Duration,
    health_timeout_ms: Option<u64>,
    settings: NameserviceSettings,
    poller: NameservicePoller,
    session: KeptSession,
    /// The memberships that pages and metrics reuse. A command queries them in every poll.
    kept_memberships: Option<MembershipQueries>,
    /// Whether the last successful check found no znode, as for Routers or a remote cluster.
    lacks_znode: AtomicBool,
}

impl Collector {
    /// Creates the clients without calling any server. `files` is the unmodified configuration from
    /// the site files, because the local NameNode's values must not apply to other nameservices.
    pub(crate) fn new(
        files: &Configuration,
        local_nameservice: Option<&str>,
        nameservices: Vec<NameserviceSettings>,
        calls: &CallOptions,
        credentials: &Credentials,
        reader: Reader,
    ) -> Self {
        let mut conf = files.clone();
        if let Some(local) = local_nameservice {
            conf.set(NAMESERVICE_ID, local, "this host's NameNode");
        }
        let access = ClusterAccess {
            to_journalnodes: (Caller::NameNode, calls.to_journalnodes.clone()),
            to_namenodes: calls.identity.clone(),
            credentials: credentials.clone(),
        };
        let health_timeout = timing::health(&conf).ok().map(|health| health.rpc_timeout);
        let health_timeout = health_timeout.filter(|timeout| *timeout < MAX_HEALTH_TIMEOUT);
        let mut sessions = SessionPool::default();
        let client = |settings: NameserviceSettings| NameserviceClient {
            timeout: reader.timeout(),
            health_timeout_ms: health_timeout.map(|timeout| timeout.as_millis() as u64),
            poller: NameservicePoller::new(&conf, &settings.name, &access, reader),
            // A tool reports for each nameservice why a session cannot be opened.
            session: match reader {
                Reader::Page => sessions.session_for(&settings),
                _ => KeptSession::default(),
            },
            kept_memberships: (reader == Reader::Page).then(MembershipQueries::default),
            lacks_znode: AtomicBool::default(),
            settings,
        };
        let by = rustix::system::uname().nodename().to_string_lossy().into_owned();
        let nameservices = nameservices.into_iter().map(client).collect();
        Self { by: by.into(), reader, access, nameservices }
    }

    /// Returns the identities with which the servers are called.
    pub(crate) fn access(&self) -> &ClusterAccess {
        &self.access
    }

    /// Returns the most frequent recent users and calls of a NameNode. Only for commands.
    pub(crate) async fn top_calls(
        &self,
        nameservice: &str,
        namenode: &str,
    ) -> Option<Vec<UserCalls>> {
        let client = self.nameservices.iter().find(|one| one.settings.name == nameservice)?;
        client.poller.top_calls(namenode).await
    }

    /// Polls all servers at the same time.
    pub(crate) async fn poll(&self) -> ClusterSnapshot {
        self.poll_only(self.nameservices.iter().collect()).await
    }

    /// Like [`Self::poll`], but polls again if the first poll may have straddled a transition.
    pub(crate) async fn poll_settled(&self) -> ClusterSnapshot {
        let snapshot = self.poll().await;
        let is_doubtful = snapshot.cluster.nameservices.iter().any(|ns| ns.may_be_in_transition);
        if is_doubtful { self.poll().await } else { snapshot }
    }

    /// Polls the nameservices whose metrics a controller of the first nameservice exports.
    ///
    /// The nameservices form a ring in the order of their names. A controller exports its own
    /// nameservice and the following nameservices, up to the next whose controllers continue the
    /// ring. If all site files list the same nameservices, every NameNode is therefore polled by the
    /// controllers of exactly one nameservice, whichever nameservices Prometheus scrapes.
    pub(crate) async fn poll_exported(&self) -> ClusterInfo {
        let mut ring: Vec<_> = self.nameservices.iter().collect();
        let own = ring.first().map(|own| &own.settings.name);
        ring.sort_by_key(|one| (Some(&one.settings.name) < own, &one.settings.name));
        let adopted = count_adopted(&ring).await;
        ring.truncate(1 + adopted);
        self.poll_only(ring).await.cluster
    }

    async fn poll_only(&self, nameservices: Vec<&NameserviceClient>) -> ClusterSnapshot {
        let memberships = MembershipQueries::default();
        // Pages and metrics show only the ZooKeeper servers of the first nameservice.
        let polls: Vec<_> = (0..)
            .zip(&nameservices)
            .map(|(index, one)| one.poll(index == 0 || self.reader != Reader::Page, &memberships))
            .collect();
        let (polled, ensembles): (Vec<_>, Vec<_>) = join_all(polls).await.into_iter().unzip();
        let cluster = judge_cluster(
            self.by.clone(),
            polled.iter().map(|snapshot| snapshot.info.clone()).collect(),
            ensembles.into_iter().next().unwrap_or_default(),
            nameservices.iter().map(|one| &one.poller),
        );
        let judged = polled.into_iter().filter_map(|snapshot| {
            let info =
                cluster.nameservices.iter().find(|judged| judged.name == snapshot.info.name)?;
            Some(NameserviceSnapshot { info: info.clone(), ..snapshot })
        });
        ClusterSnapshot { nameservices: judged.collect(), cluster }
    }

    /// Like [`Self::poll_until_certain`], but shows the first responses if the poll is slow.
    pub(crate) async fn poll_with_progress(&self) -> ClusterSnapshot {
        let sources = self.nameservices.iter().map(|client| client.poller.sources());
        with_progress(sources, self.poll_until_certain()).await
    }

    /// Polls until each fault that may be transient is confirmed or cleared. A tool needs this
    /// because, unlike a daemon, it has no earlier polls to compare with.
    pub(crate) async fn poll_until_certain(&self) -> ClusterSnapshot {
        let begun = Instant::now();
        self.nameservices.iter().for_each(|client| client.poller.forget_facts());
        let snapshot = self.poll_until_confirmed(begun).await;
        let differs = |client: &&NameserviceClient| {
            let mut all = snapshot.cluster.nameservices.iter();
            all.any(|ns| *ns.name == *client.settings.name && ns.has_missing_datanodes())
        };
        let differing: Vec<_> = self.nameservices.iter().filter(differs).collect();
        if differing.is_empty() {
            return snapshot;
        }
        // Listing its DataNodes is expensive for a NameNode, so the lists are read only once more.
        sleep(DATANODE_TIMEOUT.saturating_sub(begun.elapsed())).await;
        differing.iter().for_each(|client| client.poller.forget_facts());
        self.poll_until_confirmed(begun).await
    }

    async fn poll_until_confirmed(&self, begun: Instant) -> ClusterSnapshot {
        loop {
            let snapshot = self.poll().await;
            if begun.elapsed() >= confirmation_time(&snapshot.cluster) {
                return snapshot;
            }
            sleep(CONFIRMATION_INTERVAL).await;
        }
    }
}

/// Counts the nameservices between the first and the next that continues the ring.
async fn count_adopted(ring: &[&NameserviceClient]) -> usize {
    let [_, next, others @ ..] = ring else { return 0 };
    if next.continues(ring).await {
        return 0;
    }
    // Check the others at the same time, so that the timeouts of dead hosts do not add up.
    let mut checks: FuturesOrdered<_> = others.iter().map(|one| one.continues(ring)).collect();
    let mut count = 1;
    while checks.next().await == Some(false) {
        count += 1;
    }
    count
}

impl NameserviceClient {
    /// Whether the nameservice belongs to this cluster, and has a `zkfc-rs` that
    /// can export the metrics of every nameservice in the ring.
    async fn continues(&self, ring: &[&Self]) -> bool {
        let replies = self.poller.controllers().map(ControllerPoller::exportable_nameservices);
        // A wrong address can lead to the controller of another nameservice.
        let has_all = |names: &Vec<String>| {
            names.first() == Some(&self.settings.name)
                && ring.iter().all(|one| names.contains(&one.settings.name))
        };
        if !join_all(replies).await.iter().flatten().any(has_all) {
            return false;
        }
        if let Some(has_znode) = self.session.has_znode(&self.settings, self.timeout).await {
            self.lacks_znode.store(!has_znode, Relaxed);
        }
        !self.lacks_znode.load(Relaxed)
    }

    async fn poll(
        &self,
        includes_ensemble: bool,
        memberships: &MembershipQueries,
    ) -> (NameserviceSnapshot, EnsembleInfo) {
        let memberships = self.kept_memberships.as_ref().unwrap_or(memberships);
        let poll_servers = || async {
            match includes_ensemble {
                true => {
                    let responses = &self.poller.sources().responses;
                    election::servers(&self.settings, self.timeout, responses, memberships).await
                }
                false => Default::default(),
            }
        };
        let read = self.session.read(&self.settings, self.timeout).boxed().shared();
        let lock_holder = read.clone().map(|read| lock_holder(&read.ok()?.view));
        let voters = read.clone().map(|read| read.ok()?.voters);
        let servers = async {
            match (tokio::join!(poll_servers(), voters), &self.kept_memberships) {
                ((_, Some(voters)), Some(kept)) if kept.discard_outdated(&voters) => {
                    Box::pin(poll_servers()).await
                }
                ((servers, _), _) => servers,
            }
        };
        let (mut info, read, (seen, answers)) =
            tokio::join!(self.poller.poll(lock_holder), read, servers);
        record_poll(self.poller.sources(), format!("ZooKeeper for {}", self.settings.name), &read);
        let read = read.and_then(|read| check_same_election(&read.view, &info).map(|()| read));
        join_all(info.namenodes.iter_mut().map(explain_local_suspension)).await;
        info.is_failover_manual = self.settings.is_failover_manual();
        info.health_timeout_ms = self.health_timeout_ms;
        info.election =
            read.as_ref().map(|read| election::election(&read.view)).map_err(Clone::clone);
        let reported_voters =
            read.as_ref().ok().and_then(|it| it.voters.as_ref()).map(Voters::count);
        let election = read.map_err(|error| error.to_string()).map(|read| {
            let responsive = info.namenodes.iter().filter(|node| node.role.is_ok());
            let are_active: Vec<_> = responsive.map(NameNodeInfo::is_active).collect();
            info.to_be_fenced = read.view.to_be_fenced(&are_active).map(Into::into);
            info.failover = info.failover.take().or_else(|| taking_over(&read.view, &info));
            info.failovers = election::failovers(read.failovers);
            read.view
        });
        let members = Members { seen, reported_voters };
        let ensemble = election::ensemble(&members, &answers);
        (NameserviceSnapshot { info, election, members }, ensemble)
    }
}

/// Fails if this host reads another election than the controllers. Formatting the znode would then
/// create a second lock.
fn check_same_election(election: &ElectionView, info: &NameserviceInfo) -> Polled<()> {
    let active = info.active().filter(|active| active.controller.listens.is_ok());
    let has_lease = active.and_then(|active| active.controller.has_self_fencing());
    if election.is_formatted || has_lease != Some(true) {
        return Ok(());
    }
    let why = format!(
        "this host finds no znode {}, although the active NameNode's controller reports a lease. \
         Compare the ZooKeeper settings of the two hosts",
        election.paths.parent
    );
    Err(PollError::new(PollErrorKind::Contradicted, why))
}

/// Returns the ID of the NameNode that holds the lock, and the port of its controller.
fn lock_holder(election: &ElectionView) -> Option<(String, u16)> {
    let holder = election.holder()?;
    let port = u16::try_from(holder.zkfc_port).ok().filter(|port| *port > 0)?;
    Some((holder.id.namenode.clone(), port))
}

/// Checks this host's `/proc` for the reason why a NameNode does not respond.
async fn explain_local_suspension(node: &mut NameNodeInfo) {
    if !node.is_silent() || matches!(node.condition, Some(Condition::Suspended(_))) {
        return;
    }
    if let Some(process) = local_process(&node.address).await.filter(NameNodeProcess::is_stopped) {
        let (pid, _) = process.identity();
        node.explain_silence(Condition::Suspended(match node.controller.listens {
            Ok(()) => Suspension::by_other_program(pid),
            Err(_) => Suspension::without_controller(pid),
        }));
    }
}

/// Returns the process of the NameNode at an address, if it runs on this host.
async fn local_process(address: &str) -> Option<NameNodeProcess> {
    let address = HostPort::parse(address, 0).ok()?;
    resolve(&address.host, 0).await.ok()?.into_iter().find(|own| is_local_address(own.ip()))?;
    NameNodeProcess::find(&address).await.ok()
}

/// Returns the failover that Hadoop's ZKFC appears to be performing, inferred from the election and
/// the NameNode states.
fn taking_over(election: &ElectionView, info: &NameserviceInfo) -> Option<OngoingFailover> {
    let lock = election.lock.as_ref()?;
    let next = lock.node.as_ref().ok()?;
    let is_late = now_ms().saturating_sub(lock.written_ms) > TAKEOVER_TIMEOUT_MS;
    let holder = info.namenode(&next.id.namenode)?;
    // A NameNode that steps down keeps the lock for a moment, and is not taking over.
    let last_sign_ms = holder.known_progress().since_ms.max(info.journal.last_write_ms());
    let has_served = last_sign_ms > Some(lock.written_ms);
    let reports_itself = holder.controller.version.is_some();
    if is_late || has_served || reports_itself || info.active().is_some() || holder.role.is_err() {
        return None;
    }
    let old = election.breadcrumb.as_ref().and_then(|breadcrumb| breadcrumb.node.as_ref().ok());
    Some(OngoingFailover {
        from: old.filter(|old| old.id != next.id).map(|old| old.id.to_string().into()),
        to: next.id.to_string().into(),
        why: "the lock was free".into(),
        cause: None,
        began_ms: lock.written_ms,
        phases: Phases::default(),
        attempts: None,
        reason: None,
    })
}

#[cfg(test)]
mod tests {
    use hadoop_peers::ha_service::NameNodeState;

    use super::*;
    use crate::monitor::cluster::tests::healthy;

    #[test]
    fn a_standby_that_took_the_lock_lately_is_taking_over() {
        let mut election = healthy().election.unwrap();
        let mut info = healthy().info;
        assert_eq!(taking_over(&election, &info), None, "a NameNode is active");
        info.namenodes[0].role = Ok(NameNodeState::Standby);
        assert_eq!(taking_over(&election, &info), None, "the lock is old");
        let lock = election.lock.as_mut().unwrap();
        lock.written_ms = now_ms();
        lock.node.as_mut().unwrap().id.namenode = "nn2".to_owned();
        let failover = taking_over(&election, &info).unwrap();
        assert_eq!((&*failover.to, failover.from.as_deref()), ("nsd1907/nn2", Some("nsd1907/nn1")));
        info.namenodes[1].progress.as_mut().unwrap().since_ms = Some(now_ms() + 1);
        assert_eq!(
            taking_over(&election, &info),
            None,
            "nn2 has been active, and has stepped down"
        );
    }
}
