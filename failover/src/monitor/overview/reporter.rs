//! The reports of a running controller.

use std::sync::Arc;
use std::time::{Duration, Instant};

use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use hadoop_conf::HostPort;
use hadoop_health::model::{self as cluster, ClusterInfo, ControllerReport, OngoingFailover};
use hadoop_health::overview::{Overview, Response};
use hadoop_health::poll::{NameNodeAddresses, ServiceProbe};
use hadoop_health::poll_cache::PollCache;
use hadoop_peers::edit_sync::EditLogState;
use hadoop_peers::poller::Reader;
use hadoop_peers::state::{FailedParts, PartFailure, Supervision};
use hadoop_peers::web::Credentials;
use hadoop_process::tools::time::now_ms;
use parking_lot::Mutex;
use tokio::time::timeout;

use super::collector::Collector;
use super::fencing_checks::FencingTests;
use super::host_check::HostCheck;
use super::local_namenode::LocalNameNodeWatch;
use super::scrapes::ScrapeHistory;
use crate::namenode::{CallOptions, NameNodeProcess, Suspension};
use crate::rpc::Reports;
use crate::runtime::status::StatusSource;
use crate::runtime::{ControllerHandle, NameNodes};
use crate::self_fencing::LeaseEnforcer;
use crate::settings::{ControllerSettings, SiteFiles};
use crate::types::{Health, NameNodeId, ServiceState};

/// The age above which an overview is not used for metrics.
const METRICS_TTL: Duration = Duration::from_secs(180);

/// The time without a health report after which the state of the NameNode's process is read.
const SILENCE_TIMEOUT: Duration = Duration::from_secs(5);

/// The timeout for finding that process, which includes a DNS lookup.
const PROCESS_TIMEOUT: Duration = Duration::from_secs(1);

/// The reports of a running controller.
pub(crate) struct Reporter {
    controller: ControllerHandle,
    fencing: FencingTests,
    enforcer: LeaseEnforcer,
    failed_parts: FailedParts,
    own: NameNodeId,
    namenode_address: HostPort,
    collector: Collector,
    /// The probe of the local NameNode.
    probe: Option<ServiceProbe>,
    site_files: Arc<SiteFiles>,
    host_check: HostCheck,
    pub(crate) local_namenode: LocalNameNodeWatch,
    nameservice_names: Vec<String>,
    scrapes: Mutex<ScrapeHistory>,
    /// The latest poll of the nameservices whose metrics this controller exports.
    exported: PollCache<ClusterInfo>,
    /// The latest poll of all nameservices; `None` if there is only one nameservice.
    federation: Option<PollCache<ClusterInfo>>,
}

impl Reporter {
    pub(crate) fn new(
        controller: ControllerHandle,
        fencing: FencingTests,
        namenodes: &NameNodes,
        failed_parts: FailedParts,
        settings: &ControllerSettings,
        calls: &CallOptions,
        credentials: &Credentials,
    ) -> Self {
        let (files, NameNodeId { nameservice, namenode }) =
            (settings.conf.base(), &settings.local.id);
        let nameservices = settings.nameservices();
        let nameservice_names = nameservices.iter().map(|one| one.name.clone()).collect();
        let federation = (nameservices.len() > 1).then(PollCache::default);
        let collector = Collector::new(
            files,
            Some(nameservice),
            nameservices,
            calls,
            credentials,
            Reader::Page,
        );
        let addresses = NameNodeAddresses::from_conf(files, nameservice, Some(namenode));
        let probe = addresses.map(|addresses| {
            let edit_log = Arc::clone(&namenodes.edit_log);
            ServiceProbe::new(&addresses.client, calls.identity.clone(), edit_log)
        });
        let site_files = Arc::clone(&settings.site_files);
        Self {
            controller,
            fencing,
            enforcer: namenodes.enforcer.clone(),
            failed_parts,
            own: settings.local.id.clone(),
            namenode_address: settings.local.service_address.clone(),
            collector,
            probe,
            site_files,
            host_check: HostCheck::new(settings, calls, credentials),
            local_namenode: LocalNameNodeWatch::default(),
            nameservice_names,
            scrapes: Mutex::default(),
            exported: PollCache::default(),
            federation,
        }
    }

    /// Returns the suspension of the local NameNode, if another program has sent it SIGSTOP.
    async fn foreign_suspension(&self) -> Option<Suspension> {
        if self.controller.health_report_age() < SILENCE_TIMEOUT
            || self.enforcer.suspension().is_some()
        {
            return None;
        }
        let process = timeout(PROCESS_TIMEOUT, NameNodeProcess::find(&self.namenode_address)).await;
        let process = process.ok()?.ok().filter(NameNodeProcess::is_stopped)?;
        Some(Suspension::by_other_program(process.identity().0))
    }

    fn has_gc_pressure(&self) -> bool {
        let NameNodeId { nameservice, namenode } = &self.own;
        self.last_poll().is_some_and(|cluster| {
            let own = cluster.nameservices.iter().find(|ns| *ns.name == **nameservice);
            own.and_then(|ns| ns.namenode(namenode)?.vitals.pressure?.gc_percent).is_some()
        })
    }

    /// Does not wait during a failover, because tests do not run during failovers.
    async fn renew_fencing_test(&self) {
        if self.controller.ongoing_failover().is_none() {
            self.fencing.renew().await;
        }
    }

    async fn check_and_report(&self, wants_test: bool) -> ControllerReport {
        let status = self.controller.status();
        let service_check = async {
            match (&self.probe, status.reported_state) {
                (Some(probe), Some(ServiceState::Active)) => Some(probe.check().await),
                (Some(probe), Some(_)) => {
                    probe.reset();
                    None
                }
                _ => None,
            }
        };
        let unfenced = async {
            if wants_test {
                self.renew_fencing_test().await;
            }
            self.fencing.unfenced_namenodes()
        };
        let (unfenced, service_check, changed_keys, mut faults, foreign_suspension) = tokio::join!(
            unfenced,
            service_check,
            self.site_files.changed_keys(),
            self.host_check.run(&self.controller, wants_test),
            self.foreign_suspension()
        );
        let edit_log = service_check.as_ref().and_then(|(_, edit_log)| *edit_log);
        let stall_outlook = service_check.as_ref().and_then(|_| self.controller.stall_outlook());
        faults.unfenced_namenodes = unfenced;
        faults.has_diverged = self.controller.has_diverged();
        faults.is_rollback_suspected = self.controller.is_rollback_suspected();
        faults.failed_parts = self.enforcer.failed_parts.list();
        faults.failed_parts.extend(self.failed_parts.list());
        faults.failed_parts.extend(PartFailure::of_certificates().await);
        ControllerReport {
            host_faults: faults,
            changed_keys: changed_keys.into_iter().flatten().map(Into::into).collect(),
            suspension: self.enforcer.suspension().or(foreign_suspension),
            health: match status.health {
                Health::Healthy => Some(cluster::Health::Healthy),
                Health::Unhealthy => Some(cluster::Health::Unhealthy(status.health_reason.into())),
                _ => None,
            },
            service_check: service_check.and_then(|(check, _)| check.ok()),
            synced_txid: edit_log.and_then(EditLogState::synced_txid),
            is_edit_log_locked: edit_log == Some(EditLogState::Locked),
            stall_outlook: stall_outlook.map(Into::into),
            no_active_for_ms: self.controller.no_active_for().map(|time| time.as_millis() as u64),
            has_gc_pressure: self.has_gc_pressure(),
            failed_starts: self.local_namenode.failed_starts(),
            paused: self.controller.known_pause().as_ref().map(super::election::pause),
            supervision: Supervision::of_process(),
            namenode_supervision: Some(Supervision::of_local_namenode()),
            ..self.last_report()
        }
    }
}

impl Reports for Reporter {
    fn last_report(&self) -> ControllerReport {
        let at_ms = now_ms();
        let failover = self.controller.ongoing_failover();
        let mut fencing = self.fencing.latest();
        // The result of a real fencing attempt is more reliable than a fencing test.
        if let Some(OngoingFailover { from: Some(from), reason: Some(reason), .. }) = &failover {
            let name = from.split('/').next_back().unwrap_or(from);
            let test = fencing.entry(name.into()).or_default();
            (test.ok, test.tested_ms) = (Some(false), Some(at_ms));
            test.found = Some(reason.clone());
        }
        let guarded = self.enforcer.status();
        ControllerReport {
            at_ms,
            version: Some(env!("CARGO_PKG_VERSION").into()),
            failover,
            fencing,
            self_fencing: guarded.as_ref().map(Result::is_ok),
            self_fencing_error: guarded.and_then(Result::err).map(Into::into),
            ..ControllerReport::default()
        }
    }

    fn report(&self, wants_test: bool) -> BoxFuture<'_, ControllerReport> {
        self.check_and_report(wants_test).boxed()
    }

    fn overview(&self) -> BoxFuture<'_, Response> {
        let poll = self.collector.poll().map(|snapshot| snapshot.cluster);
        let latest = self.federation.as_ref().unwrap_or(&self.exported);
        latest.read(poll).map(|cluster| Response::data(&Overview::from(&*cluster))).boxed()
    }

    fn exportable_nameservices(&self) -> &[String] {
        let is_scraped = self.scrapes.lock().is_regular(Instant::now());
        if is_scraped { &self.nameservice_names } else { &[] }
    }

    fn record_scrape(&self) {
        self.scrapes.lock().record(Instant::now());
    }

    fn poll_for_metrics(&self) -> BoxFuture<'_, ()> {
        self.exported.read(self.collector.poll_exported()).map(drop).boxed()
    }

    fn last_poll(&self) -> Option<Arc<ClusterInfo>> {
        self.exported.latest().filter(|(_, age)| *age < METRICS_TTL).map(|(cluster, _)| cluster)
    }
}
