//! The overview of the cluster, as a controller and `zkfc-rs status` put it together.
//!
//! A [`Collector`] asks NameNodes, controllers, JournalNodes and ZooKeeper when the overview is
//! read, and only then. [`FencingTests`] tests in advance whether another NameNode could be fenced.

mod election;
mod fencing_checks;
mod namenodes;
mod observer;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use election::KeptSession;
use futures_util::FutureExt;
use futures_util::future::{BoxFuture, join_all};
use hadoop_cluster::journal::{Caller, JournalReader};
use hadoop_cluster::web::{Credentials, KerberosLogin};
use hadoop_common::conf::Configuration;
use hadoop_common::conf::nameservices::shared_journal;
use hadoop_common::journal_nodes::SharedJournal;
use hadoop_common::overview::{
    ControllerReport, Nameservice, OngoingFailover, Overview, Phases, Response, SharedOverview,
    Sources, Text, ZooKeeper,
};
use hadoop_common::tools::time::now_ms;
use hadoop_ipc::kerberos::Login;
use namenodes::{NameNodeAnswer, NameNodeClient};

use crate::cluster::{
    ElectionView, Members, NameNodeView, NameserviceView, PATIENCE, port_in_lock,
};
use crate::controller::ControllerHandle;
use crate::namenode::{CallOptions, HealthSettings, Suspension};
use crate::rpc::Reports;
use crate::self_fencing::LeaseEnforcer;
use crate::settings::NameserviceSettings;
use crate::types::NameNodeId;

pub(crate) use fencing_checks::FencingTests;
pub(crate) use namenodes::Condition;
pub(crate) use observer::Observer;

/// The kind of reader of the state of a cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Reader {
    /// Pages and metrics. They ask all the time, and wait 5 s for all answers together.
    Page,
    /// A person at a terminal. Fencing is tested before the first report.
    Tool,
}

impl Reader {
    /// Returns the longest wait for one answer.
    fn patience(self) -> Duration {
        match self {
            Self::Page => Duration::from_secs(2),
            Self::Tool => PATIENCE,
        }
    }
}

/// Returns the credentials towards web servers. A login without which they answer all the same is
/// not worth an error.
pub(crate) fn credentials(conf: &Configuration, login: Option<Login>) -> Credentials {
    let credentials = Credentials::from_conf(conf);
    match login.and_then(|login| KerberosLogin::from_conf(conf, login).ok()) {
        Some(login) => credentials.logged_in(login),
        None => credentials,
    }
}

/// No NameNode is waited for as long as this.
const LONGEST_SILENCE: Duration = Duration::from_secs(24 * 3600);

/// The time for a standby with the lock and a Java controller to become active before this counts
/// as a problem.
const TAKEOVER_MS: u64 = 60_000;

/// The collector of the overview. It keeps its connections, and the last reports of silent servers.
pub(crate) struct Collector {
    by: Text,
    nameservices: Vec<NameserviceClient>,
    sources: Sources,
}

/// The state of a cluster: each server was asked once for all of it.
pub(crate) struct Picture {
    /// The judged overview.
    pub(crate) overview: Overview,
    /// The same with what only a terminal shows, in the same order.
    pub(crate) views: Vec<NameserviceView>,
    pub(crate) conditions: Conditions,
}

/// The NameNodes that do not respond for a known reason.
pub(crate) type Conditions = BTreeMap<NameNodeId, Condition>;

impl Picture {
    /// Returns both halves of each nameservice.
    pub(crate) fn both(&self) -> impl Iterator<Item = (&NameserviceView, &Nameservice)> {
        self.views.iter().zip(&self.overview.nameservices)
    }
}

/// The clients for one nameservice.
struct NameserviceClient {
    patience: Duration,
    silence_limit_ms: Option<u64>,
    settings: NameserviceSettings,
    namenodes: Vec<NameNodeClient>,
    journal: Option<JournalReader>,
    session: KeptSession,
}

impl Collector {
    /// Creates the clients without querying any server. The credentials are for web servers.
    pub(crate) fn new(
        conf: &Configuration,
        nameservices: Vec<NameserviceSettings>,
        (calls, credentials): (&CallOptions, &Credentials),
        reader: Reader,
    ) -> Self {
        let (calls, patience) = (calls.clone().without_retries(), reader.patience());
        let limit = HealthSettings::from_conf(conf).ok().map(|health| health.rpc_timeout);
        // Without a limit the key has 0.
        let limit = limit.filter(|limit| *limit < LONGEST_SILENCE);
        let silence_limit_ms = limit.map(|limit| limit.as_millis() as u64);
        let client = |settings: NameserviceSettings| {
            let journal = shared_journal(conf, Some(&settings.name)).ok().flatten();
            let caller = (Caller::NameNode, calls.to_journalnodes.clone());
            let journal = journal
                .map(|uri| SharedJournal::new(conf, uri))
                .map(|it| JournalReader::new(it, &settings.name, caller, credentials, patience));
            let namenodes = settings.good_namenodes();
            let namenodes =
                namenodes.map(|one| NameNodeClient::new(one, (&calls, credentials), reader));
            NameserviceClient {
                namenodes: namenodes.collect(),
                journal,
                patience,
                session: KeptSession::default(),
                silence_limit_ms,
                settings,
            }
        };
        let by = rustix::system::uname().nodename().to_string_lossy().into_owned();
        let nameservices = nameservices.into_iter().map(client).collect();
        Self { by: by.into(), nameservices, sources: Sources::default() }
    }

    /// Queries all servers at the same time.
    pub(crate) async fn collect(&self) -> Overview {
        self.ask().await.overview
    }

    /// The same with all details.
    pub(crate) async fn collect_picture(&self) -> Picture {
        let picture = self.ask().await;
        Picture { overview: picture.overview.judge(), ..picture }
    }

    async fn ask(&self) -> Picture {
        let asked = self.nameservices.iter().map(|one| one.ask(&self.sources));
        let (mut nameservices, mut views, mut zookeeper) = (Vec::new(), Vec::new(), None);
        let mut conditions = Conditions::new();
        for (nameservice, view, ensemble, known) in join_all(asked).await {
            conditions.extend(known);
            nameservices.push(nameservice);
            views.push(view);
            zookeeper.get_or_insert(ensemble);
        }
        let overview = Overview {
            at_ms: now_ms(),
            by: self.by.clone(),
            silent: self.sources.silent(),
            zookeeper: zookeeper.unwrap_or_default(),
            nameservices,
            clocks_ahead_ms: self.sources.clocks_ahead_ms(),
        };
        Picture { overview, views, conditions }
    }
}

impl NameserviceClient {
    async fn ask(
        &self,
        sources: &Sources,
    ) -> (Nameservice, NameserviceView, ZooKeeper, Conditions) {
        let journal = async {
            match &self.journal {
                Some(journal) => journal.read(sources).await,
                None => Default::default(),
            }
        };
        let namenodes = async {
            let read = self.session.read(&self.settings, self.patience).await;
            sources.note(format!("ZooKeeper for {}", self.settings.name), &read);
            let (view, failovers, votes) = match read {
                Ok(read) => (Ok(read.view), read.failovers, read.voters_and_observers),
                Err(why) => (Err(why), Vec::new(), None),
            };
            let asked = self
                .namenodes
                .iter()
                .map(|namenode| namenode.ask(port_in_lock(&view, &namenode.settings), sources));
            (join_all(asked).await, view, failovers, votes)
        };
        let ((journal, hours), (answers, view, failovers, votes), (seen, servers)) =
            tokio::join!(journal, namenodes, election::servers(&self.settings, self.patience));
        let view = NameserviceView {
            name: self.settings.name.clone(),
            namenodes: answers.iter().map(|answer| answer.view.clone()).collect(),
            election: view,
            members: Members { seen, voters_and_observers: votes },
        };
        let nameservice = Nameservice {
            nameservice: view.name.as_str().into(),
            verdict: None,
            to_be_fenced: view.to_be_fenced().map(Into::into),
            election: view.election.as_ref().ok().map(election::election),
            namenodes: answers.iter().map(|answer| answer.shown(&answers)).collect(),
            silence_limit_ms: self.silence_limit_ms,
            failover: answers
                .iter()
                .find_map(NameNodeAnswer::failover)
                .or_else(|| taking_over(&view)),
            journal,
            failovers: election::failovers(failovers),
            hours,
        };
        let zookeeper = election::zookeeper(&view.members, servers);
        let conditions =
            answers.into_iter().filter_map(|answer| Some((answer.view.id, answer.condition?)));
        (nameservice, view, zookeeper, conditions.collect())
    }
}

/// Returns a failover of Java's controllers, as far as it is visible from outside.
fn taking_over(view: &NameserviceView) -> Option<OngoingFailover> {
    let ElectionView { lock, breadcrumb, .. } = view.election.as_ref().ok()?;
    let lock = lock.as_ref()?;
    let next = lock.node.as_ref().ok()?;
    let is_late = now_ms().saturating_sub(lock.written_ms) > TAKEOVER_MS;
    let is_standby =
        |one: &NameNodeView| one.id == next.id && one.status.is_ok() && !one.is_active();
    if is_late || view.namenodes.iter().any(|one| one.is_active()) {
        return None;
    }
    let old = breadcrumb.as_ref().and_then(|breadcrumb| breadcrumb.node.as_ref().ok());
    view.namenodes.iter().any(is_standby).then(|| OngoingFailover {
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

/// The age above which an overview is not used for metrics.
const TOO_OLD: Duration = Duration::from_secs(180);

/// The reports of a running controller.
pub(crate) struct Reporter {
    controller: ControllerHandle,
    fencing: FencingTests,
    enforcer: LeaseEnforcer,
    collector: Collector,
    latest: SharedOverview,
}

impl Reporter {
    pub(crate) fn new(
        controller: ControllerHandle,
        fencing: FencingTests,
        enforcer: LeaseEnforcer,
        collector: Collector,
    ) -> Self {
        Self { controller, fencing, enforcer, collector, latest: SharedOverview::default() }
    }

    /// Returns the suspension of the local NameNode, whoever has caused it.
    pub(crate) fn suspension(&self) -> Option<Suspension> {
        self.enforcer.suspension().or_else(|| self.controller.foreign_suspension())
    }
}

impl Reports for Reporter {
    fn report(&self) -> ControllerReport {
        let (at_ms, failover) = (now_ms(), self.controller.ongoing_failover());
        let mut fencing = self.fencing.latest();
        // A real attempt is more reliable than any test.
        if let Some(OngoingFailover { from: Some(from), reason: Some(reason), .. }) = &failover {
            let name = from.split('/').next_back().unwrap_or(from);
            let test = fencing.entry(name.into()).or_default();
            (test.ok, test.tested_ms) = (Some(false), Some(at_ms));
            test.found = Some(reason.clone());
        }
        let guarded = self.enforcer.status();
        ControllerReport {
            at_ms,
            failover,
            fencing,
            self_fencing: guarded.as_ref().map(Result::is_ok),
            self_fencing_error: guarded.and_then(Result::err).map(Into::into),
        }
    }

    fn tested_report(&self) -> BoxFuture<'_, ControllerReport> {
        async move {
            // A failover suspends the tests, and no caller must wait for them then.
            if self.controller.ongoing_failover().is_none() {
                self.fencing.renew().await;
            }
            self.report()
        }
        .boxed()
    }

    fn overview(&self) -> BoxFuture<'_, Response> {
        self.latest.read(self.collector.collect()).boxed()
    }

    fn last_overview(&self) -> Option<Arc<Overview>> {
        let last = self.latest.last_read();
        last.filter(|(_, age)| *age < TOO_OLD).map(|(overview, _)| overview)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::tests::healthy;
    use crate::types::ServiceState;

    #[test]
    fn a_standby_that_took_the_lock_lately_is_taking_over() {
        let mut view = healthy();
        assert_eq!(taking_over(&view), None, "one is active");
        view.namenodes[0].status.as_mut().unwrap().state = ServiceState::Standby;
        assert_eq!(taking_over(&view), None, "it has had the lock for long");
        let lock = view.election.as_mut().unwrap().lock.as_mut().unwrap();
        lock.written_ms = now_ms();
        lock.node.as_mut().unwrap().id.namenode = "nn2".to_owned();
        let failover = taking_over(&view).unwrap();
        assert_eq!((&*failover.to, failover.from.as_deref()), ("nsd1907/nn2", Some("nsd1907/nn1")));
    }
}
