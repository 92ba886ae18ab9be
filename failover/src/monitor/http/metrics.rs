use hadoop_health::model::{
    ClusterInfo, Condition, ControllerReport, Margins, NameNodeInfo, NameserviceInfo, Pressure,
    ServiceCheck,
};
use hadoop_peers::ha_service::NameNodeState;
use hadoop_peers::state::PollError;
use hadoop_process::prometheus::{Exposition, Labels};

use crate::rpc::Reports;
use crate::runtime::status::ControllerStatus;
use crate::types::{Health, ServiceState};

const ELECTOR_STATES: [&str; 4] = ["INIT", "ACTIVE", "STANDBY", "NEUTRAL"];
const HEALTH: [Health; 4] =
    [Health::Initializing, Health::Healthy, Health::Unhealthy, Health::NotResponding];
const SERVICE_STATES: [ServiceState; 4] = [
    ServiceState::Initializing,
    ServiceState::Active,
    ServiceState::Standby,
    ServiceState::Observer,
];

/// Renders the metrics in the OpenMetrics text format. Values use base units, and each quantity has
/// one name. A state is exported as one series per possible value, of which exactly one is 1.
pub(super) fn render(
    status: Option<&ControllerStatus>,
    reports: Option<&dyn Reports>,
    ticket_end: f64,
    unreported_lock_changes: u64,
) -> String {
    let mut page = Page(Exposition::default());
    let help = "Expiry time of the Kerberos ticket, as Unix time; 0 if there is no ticket. The \
                ticket is renewed well before it expires.";
    page.gauge("ticket_end_timestamp_seconds", help, &[], ticket_end);
    if let Some(reports) = reports {
        page.fencing_tests(&reports.last_report());
        page.overview(reports.last_poll().as_deref());
    }
    if let Some(status) = status {
        page.states(status);
        page.session(status);
        page.election(status);
        page.counters(status);
        let help = "Number of changes of the lock for which ZooKeeper sent no notification.";
        page.counter("unreported_lock_changes", help, unreported_lock_changes);
    }
    format!("{}# EOF\n", page.0.text())
}

struct Page(Exposition);

impl Page {
    fn gauge(&mut self, name: &str, help: &str, labels: Labels<'_>, value: f64) {
        self.0.add((&format!("zkfc_{name}"), ""), ("gauge", help), labels, value);
    }

    fn counter(&mut self, name: &str, help: &str, value: u64) {
        self.0.add((&format!("zkfc_{name}"), "_total"), ("counter", help), &[], value as f64);
    }

    fn states(&mut self, status: &ControllerStatus) {
        for state in ELECTOR_STATES {
            let is = bit(state == status.elector);
            self.gauge(
                "elector_state",
                "State of the elector: 1 for the current state, 0 for the others.",
                &[("state", state)],
                is,
            );
        }
        for health in HEALTH {
            let name = health.to_string();
            let is = bit(health == status.health);
            let help = "Health of the local NameNode: 1 for the current state, 0 for the others.";
            self.gauge("namenode_health", help, &[("health", &name)], is);
        }
        for state in SERVICE_STATES {
            let name = state.to_string();
            let is = bit(state == status.service_state);
            let help = "HA state that the local NameNode should have: 1 for that state, 0 for the \
                 others.";
            self.gauge("service_state", help, &[("state", &name)], is);
        }
    }

    fn session(&mut self, status: &ControllerStatus) {
        let session = status.session.as_ref();
        let connected = bit(session.is_some_and(|session| session.connected));
        self.gauge(
            "session_connected",
            "1 if the controller is connected to ZooKeeper.",
            &[],
            connected,
        );
        let age = session.map_or(0.0, |session| session.age_seconds);
        self.gauge(
            "session_age_seconds",
            "Age of the ZooKeeper session; 0 if there is no session.",
            &[],
            age,
        );
        let validity = session.map_or(0.0, |session| session.lease_remaining_seconds);
        let help = "Minimum time until the ZooKeeper session can expire if ZooKeeper stops \
                    responding.";
        self.gauge("session_lease_remaining_seconds", help, &[], validity);
    }

    fn election(&mut self, status: &ControllerStatus) {
        self.gauge(
            "in_election",
            "1 if the controller is taking part in the election.",
            &[],
            bit(status.in_election),
        );
        self.gauge("paused", "1 if automatic failover is paused.", &[], bit(status.paused));
        let delay = status.delay_remaining_seconds;
        let help = "Time until the controller is allowed to rejoin the election.";
        self.gauge("delay_remaining_seconds", help, &[], delay);
        if let Some(owner) = &status.lock_owner {
            let labels = [("namenode", owner.id.namenode.as_str())];
            self.gauge(
                "lock_owner",
                "1 if the NameNode in the label holds the election \
                 lock.",
                &labels,
                1.0,
            );
        }
        let stuck = status.stuck_fencing.as_ref();
        let help = "How long fencing of the old active NameNode has been failing while no NameNode \
                    is active; 0 if fencing is not failing.";
        let seconds = stuck.map_or(0.0, |stuck| stuck.since_seconds);
        self.gauge("fencing_stuck_seconds", help, &[], seconds);
        if let Some(age) = status.breadcrumb_age_seconds {
            let help = "Time since this controller wrote the breadcrumb; exported only while the \
                        local NameNode is active.";
            self.gauge("breadcrumb_age_seconds", help, &[], age);
        }
        if let Some(last) = status.failovers.first() {
            let help = "End time of the last failover, as Unix time.";
            self.gauge("last_failover_timestamp_seconds", help, &[], last.at_ms as f64 / 1e3);
            self.gauge(
                "last_failover_seconds",
                "Duration of the last failover.",
                &[],
                last.seconds,
            );
            self.gauge("last_failover_ok", "1 if the last failover succeeded.", &[], bit(last.ok));
        }
    }

    fn fencing_tests(&mut self, report: &ControllerReport) {
        if let Some(works) = report.self_fencing {
            let help = "1 if the active NameNode would be suspended in a network partition.";
            self.gauge("self_fencing", help, &[], bit(works));
        }
        for (namenode, test) in &report.fencing {
            let labels = [("namenode", &**namenode)];
            let help = "1 if the last fencing test found no fault; it tests only the SSH login and \
                the syntax of scripts. Missing if the test had no clear result.";
            if let Some(is_ok) = test.ok {
                self.gauge("fencing_test_ok", help, &labels, bit(is_ok));
            }
            let Some(tested_ms) = test.tested_ms else { continue };
            let tested = tested_ms as f64 / 1e3;
            let help = "Time of the last fencing test, as Unix time.";
            self.gauge("fencing_test_timestamp_seconds", help, &labels, tested);
        }
    }

    /// Adds the metrics of the overview page.
    fn overview(&mut self, overview: Option<&ClusterInfo>) {
        let Some(overview) = overview else { return };
        for (server, ahead_ms) in &overview.clocks_ahead_ms {
            let help =
                "Offset of a server's clock from this host's clock; positive if it is ahead.";
            let labels = [("server", &**server)];
            self.gauge("clock_ahead_seconds", help, &labels, *ahead_ms as f64 / 1e3);
        }
        for nameservice in &overview.nameservices {
            self.namenodes(nameservice);
            if let Some(archive) = &nameservice.journal.archive {
                let help = "Time at which the backup was last up to date, as Unix time.";
                let labels = [("nameservice", &*nameservice.name)];
                self.gauge("backup_timestamp_seconds", help, &labels, archive.at_ms as f64 / 1e3);
                let help = "1 if the archiver cannot maintain the snapshots of a directory.";
                self.gauge(
                    "backup_snapshot_failing",
                    help,
                    &labels,
                    f64::from(nameservice.journal.snapshot_failure.is_some()),
                );
            }
            let verdict = &nameservice.verdict;
            let name = &*nameservice.name;
            let level = verdict.level.map_or("unknown".to_owned(), |level| level.to_string());
            let sentence = format!("{} {}", verdict.headline, verdict.sentence);
            let labels = [("nameservice", name), ("level", &level), ("sentence", &sentence)];
            self.gauge(
                "verdict",
                "Always 1; the labels contain the verdict of the overview page. The level is `ok`, \
                 `warning`, `trouble` or `unknown`.",
                &labels,
                1.0,
            );
            let Margins { namenodes, journalnodes, zookeeper } = &verdict.margins;
            let kinds =
                [("namenode", namenodes), ("journalnode", journalnodes), ("zookeeper", zookeeper)];
            for (kind, margin) in kinds {
                let Some(spare) = margin.spare else { continue };
                let labels = [("nameservice", name), ("kind", kind)];
                let help = "Number of additional server failures that can be tolerated; negative \
                            if too few servers are up. The kind is `namenode`, `journalnode` or \
                            `zookeeper`.";
                self.gauge("spare_servers", help, &labels, spare as f64);
            }
        }
    }

    fn namenodes(&mut self, nameservice: &NameserviceInfo) {
        let labels = [("nameservice", &*nameservice.name)];
        let nodes = &nameservice.namenodes;
        if let Some(count) = nameservice.active_count() {
            let help = "Number of active NameNodes, including a NameNode that responds slowly. If \
                        the value is 0, HDFS is down or this host cannot reach the active NameNode.";
            self.gauge("active_namenodes", help, &labels, count as f64);
        }
        // In safe mode, only a listing of the root directory rules out a restore.
        let is_restore_checked = nameservice.active().is_some_and(|active| {
            active.known_safe_mode().is_none() || active.service_check == Ok(ServiceCheck::Replied)
        });
        if nameservice.has_unfinished_restore || is_restore_checked {
            let help = "1 if a started restore is waiting for `journalnode restore --finish`.";
            self.gauge(
                "restore_unfinished",
                help,
                &labels,
                bit(nameservice.has_unfinished_restore),
            );
        }
        nodes.iter().for_each(|node| self.namenode(&nameservice.name, node));
    }

    fn namenode(&mut self, nameservice: &str, node: &NameNodeInfo) {
        let role = match node.role {
            Ok(NameNodeState::Active) => "active",
            Ok(NameNodeState::Observer) => "observer",
            _ if node.is_presumed_active() => "active",
            _ => "standby",
        };
        let labels = [("nameservice", nameservice), ("namenode", &*node.id), ("role", role)];
        if let Ok(safe_mode) = &node.safe_mode {
            let help = "1 if the NameNode is in safe mode. Safe mode on the active NameNode \
                        blocks writes. The role is `active`, `standby` or `observer`.";
            self.gauge("namenode_safe_mode", help, &labels, bit(safe_mode.is_some()));
        }
        // An active NameNode that this poller does not probe still gets the series.
        let lacks_check = node.is_active() && node.service_check == Err(PollError::not_polled());
        if node.service_check.is_ok() || node.stall().is_some() || lacks_check {
            let help = "How long the active NameNode has been stalled; 0 while it is serving \
                        requests.";
            let seconds = node.stall().map_or(0.0, |stall| stall.duration_ms as f64 / 1e3);
            self.gauge("namenode_stalled_seconds", help, &labels[..2], seconds);
        }
        let help =
            "1 if the NameNode's process is suspended, by self-fencing or by another program.";
        let is_suspended = matches!(node.condition, Some(Condition::Suspended(_)));
        if is_suspended || node.role.is_ok() {
            self.gauge("namenode_suspended", help, &labels[..2], bit(is_suspended));
        }
        self.vitals(&labels[..2], node);
        let progress = node.known_progress();
        if let Some(lag) = progress.lag_txns {
            let help = "Lag of a standby or observer NameNode, in transactions.";
            self.gauge("namenode_lag_txns", help, &labels, lag as f64);
        }
        if let Some(at) = progress.checkpoint_ms {
            let help = "Time of the last checkpoint, as Unix time. The value advances only if a \
                        standby NameNode creates checkpoints.";
            self.gauge("last_checkpoint_timestamp_seconds", help, &labels[..1], at as f64 / 1e3);
        }
        if let Some(txns) = progress.txns_since_checkpoint {
            let help = "Number of transactions since the last checkpoint.";
            self.gauge("txns_since_checkpoint", help, &labels[..1], txns as f64);
        }
    }

    fn vitals(&mut self, labels: Labels<'_>, node: &NameNodeInfo) {
        let vitals = &node.vitals;
        let help = "Number of consecutive starts that have ended while the NameNode was loading its \
                    namespace; 0 if there are fewer than two.";
        let failed = vitals.failed_starts.map_or(0, |failed| failed.count);
        self.gauge("namenode_failed_starts", help, labels, failed.into());
        if vitals.startup.is_some() || node.role.is_ok() {
            let help = "1 if the NameNode is starting, and does not serve RPC calls yet.";
            self.gauge("namenode_starting", help, labels, bit(vitals.startup.is_some()));
        }
        for (kind, has_lasted) in vitals.pressure.iter().flat_map(Pressure::kinds) {
            let help = "1 if the NameNode has been under pressure for at least 15 s. The kind is \
                        `heap`, `gc` or `rpc-queue`.";
            self.gauge(
                "namenode_pressure",
                help,
                &[labels, &[("kind", kind)]].concat(),
                bit(has_lasted),
            );
        }
        if node.is(NameNodeState::Observer) {
            let help =
                "1 if an observer with in-progress tailing has stopped following the edit log.";
            self.gauge("observer_stopped", help, labels, bit(vitals.has_stopped_following()));
        }
        if let Some(missing) = vitals.missing_blocks {
            let help =
                "Number of blocks without an intact replica, according to the active NameNode.";
            self.gauge("missing_blocks", help, &labels[..1], missing.count as f64);
        }
    }

    fn counters(&mut self, status: &ControllerStatus) {
        let counted = status.counters;
        self.counter(
            "activations",
            "Number of successful transitions to active.",
            counted.activations,
        );
        let failed = counted.failed_activations;
        self.counter("failed_activations", "Number of failed transitions to active.", failed);
        self.counter(
            "fencings",
            "Number of times an old active NameNode was fenced.",
            counted.fencings,
        );
        self.counter(
            "failed_fencings",
            "Number of failed fencing attempts.",
            counted.failed_fencings,
        );
        self.counter(
            "cedes",
            "Number of requests from other controllers to leave the election (cedeActive).",
            counted.cedes,
        );
        let graceful = counted.graceful_failovers;
        self.counter("graceful_failovers", "Number of graceful failover requests.", graceful);
        let expired = counted.expired_sessions;
        self.counter("expired_sessions", "Number of expired ZooKeeper sessions.", expired);
        self.counter(
            "health_changes",
            "Number of times the NameNode's health state changed.",
            counted.health_changes,
        );
        let help = "Number of times the NameNode was not in the expected HA state.";
        self.counter("state_mismatches", help, counted.state_mismatches);
    }
}

fn bit(value: bool) -> f64 {
    f64::from(u8::from(value))
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use futures_util::future::BoxFuture;
    use hadoop_health::model::{FencingTest, SafeMode};
    use hadoop_health::overview::{Overview, Response};
    use hadoop_peers::namenode::MissingBlocks;
    use hadoop_peers::state::{Archive, PollErrorKind};
    use test_support::manual::metrics::{check_section, families, table};

    use super::*;
    use crate::monitor::http::readiness::tests::standby;
    use crate::runtime::status::FailoverSummary;

    #[test]
    fn exactly_one_state_of_each_kind_is_set() {
        let text = render(Some(&standby()), None, 0.0, 3);
        for line in [
            "zkfc_unreported_lock_changes_total 3",
            "zkfc_elector_state{state=\"STANDBY\"} 1",
            "zkfc_elector_state{state=\"ACTIVE\"} 0",
            "zkfc_namenode_health{health=\"SERVICE_HEALTHY\"} 1",
            "zkfc_service_state{state=\"standby\"} 1",
            "zkfc_lock_owner{namenode=\"nn2\"} 1",
            "zkfc_session_lease_remaining_seconds 9",
            "zkfc_fencing_stuck_seconds 0",
            "zkfc_fencings_total 2",
        ] {
            assert!(text.lines().any(|found| found == line), "{line} is not in\n{text}");
        }
        for family in ["zkfc_elector_state{", "zkfc_namenode_health{", "zkfc_service_state{"] {
            let set = text.lines().filter(|line| line.starts_with(family) && line.ends_with(" 1"));
            assert_eq!(set.count(), 1, "{family}");
        }
        assert!(text.ends_with("# EOF\n"));
    }

    #[test]
    fn every_metric_family_is_described() {
        let text = render(Some(&standby()), None, 0.0, 0);
        let starts = |with| text.lines().filter(|line| line.starts_with(with)).count();
        assert_eq!(starts("# HELP "), starts("# TYPE "));
        assert_eq!(starts("# TYPE "), 22);
    }

    /// A stub report source for a controller that has already collected an overview.
    struct Shown;

    impl Reports for Shown {
        fn last_report(&self) -> ControllerReport {
            let test = FencingTest { ok: Some(false), tested_ms: Some(0), ..Default::default() };
            ControllerReport {
                fencing: [("nn1".into(), test)].into(),
                self_fencing: Some(true),
                ..ControllerReport::default()
            }
        }

        fn overview(&self) -> BoxFuture<'_, Response> {
            unreachable!("metrics never wait for it")
        }

        fn last_poll(&self) -> Option<Arc<ClusterInfo>> {
            let state = include_str!(
                "../../../../proto/health/src/overview/testdata/fencing-would-fail.json"
            );
            let mut overview: Overview = serde_json::from_str(state).unwrap();
            overview.clocks_ahead_ms = [("jn1:8485".into(), -1500)].into();
            let [active, standby] = overview.nameservices[0].namenodes.as_mut_slice() else {
                unreachable!()
            };
            (active.checkpoint_ms, active.txns_since_checkpoint) = (Some(7_000), Some(12));
            standby.lag_txns = Some(3);
            let archive = Archive { at_ms: 9_000, ..Archive::default() };
            overview.nameservices[0].journal.archive = Some(archive);
            let mut cluster = ClusterInfo::from(&overview.judge());
            let failure = "cannot keep snapshots of /user";
            cluster.nameservices[0].journal.snapshot_failure = Some(failure.into());
            let active = &mut cluster.nameservices[0].namenodes[0];
            active.safe_mode = Ok(Some(SafeMode::from_explanation("It was turned on manually.")));
            active.service_check = Ok(ServiceCheck::Waiting { for_ms: 7000 });
            active.vitals.missing_blocks = Some(MissingBlocks { count: 18, total: 40 });
            active.vitals.pressure = Some(Pressure { gc_percent: Some(50), ..Pressure::default() });
            let observer = NameNodeInfo::new("nn3".into(), "nn03:8020".into());
            let observer = NameNodeInfo { role: Ok(NameNodeState::Observer), ..observer };
            cluster.nameservices[0].namenodes.push(observer);
            cluster.nameservices[0].has_unfinished_restore = true;
            Some(Arc::new(cluster))
        }
    }

    #[test]
    fn verdict_and_its_inputs_are_exported_as_metrics() {
        let text = render(Some(&standby()), Some(&Shown), 0.0, 0);
        for line in [
            "zkfc_fencing_test_ok{namenode=\"nn1\"} 0",
            "zkfc_clock_ahead_seconds{server=\"jn1:8485\"} -1.5",
            "zkfc_active_namenodes{nameservice=\"nsd1907\"} 1",
            "zkfc_namenode_lag_txns{nameservice=\"nsd1907\",namenode=\"nn2\",role=\"standby\"} 3",
            "zkfc_last_checkpoint_timestamp_seconds{nameservice=\"nsd1907\"} 7",
            "zkfc_namenode_safe_mode{nameservice=\"nsd1907\",namenode=\"nn1\",role=\"active\"} 1",
            "zkfc_namenode_stalled_seconds{nameservice=\"nsd1907\",namenode=\"nn1\"} 7",
            "zkfc_restore_unfinished{nameservice=\"nsd1907\"} 1",
            "zkfc_txns_since_checkpoint{nameservice=\"nsd1907\"} 12",
            "zkfc_backup_timestamp_seconds{nameservice=\"nsd1907\"} 9",
            "zkfc_backup_snapshot_failing{nameservice=\"nsd1907\"} 1",
            "zkfc_spare_servers{nameservice=\"nsd1907\",kind=\"namenode\"} 0",
            "zkfc_spare_servers{nameservice=\"nsd1907\",kind=\"journalnode\"} 1",
            "zkfc_verdict{nameservice=\"nsd1907\",level=\"warning\",sentence=\"nn1 is active. If \
             the active NameNode fails, no standby will take over: nn2 cannot fence nn1. nn1 receives \
             no checkpoints.\"} 1",
            "zkfc_missing_blocks{nameservice=\"nsd1907\"} 18",
            "zkfc_namenode_pressure{nameservice=\"nsd1907\",namenode=\"nn1\",kind=\"gc\"} 1",
            "zkfc_namenode_pressure{nameservice=\"nsd1907\",namenode=\"nn1\",kind=\"heap\"} 0",
        ] {
            assert!(text.lines().any(|found| found == line), "{line} is not in\n{text}");
        }
    }

    #[test]
    fn a_failed_service_check_is_not_exported_as_zero() {
        for kind in [PollErrorKind::Busy, PollErrorKind::Denied, PollErrorKind::Silent] {
            let mut nameservice = Shown.last_poll().unwrap().nameservices[0].clone();
            nameservice.has_unfinished_restore = false;
            nameservice.namenodes[0].service_check = Err(PollError::new(kind, "no"));
            let mut page = Page(Exposition::default());
            page.namenodes(&nameservice);
            let text = page.0.text();
            assert!(!text.contains("stalled") && !text.contains("restore"), "{text}");
        }
    }

    /// A stub report source that returns the given overview.
    struct Judged(Arc<Overview>);

    impl Reports for Judged {
        fn last_report(&self) -> ControllerReport {
            ControllerReport::default()
        }

        fn overview(&self) -> BoxFuture<'_, Response> {
            unreachable!("metrics never wait for it")
        }

        fn last_poll(&self) -> Option<Arc<ClusterInfo>> {
            Some(Arc::new(ClusterInfo::from(&*self.0)))
        }
    }

    /// To regenerate the file, run `UPDATE_EXPECT=1 cargo test -p failover --lib exit_status`.
    #[test]
    fn metrics_and_exit_status_fit_each_state_of_a_cluster() {
        let root = std::path::Path::new(env!("CARGO_MANIFEST_DIR"));
        let states = root.join("../proto/health/src/overview/testdata");
        let mut files: Vec<_> =
            std::fs::read_dir(states).unwrap().map(|file| file.unwrap().path()).collect();
        files.sort();
        let mut found = String::new();
        for file in files {
            let state = std::fs::read_to_string(&file).unwrap();
            let overview = serde_json::from_str::<Overview>(&state).unwrap().judge();
            let mut verdicts = overview.nameservices.iter().filter_map(|one| one.verdict.as_ref());
            let status = u8::from(verdicts.any(|verdict| verdict.asks_for_action()));
            let text = render(None, Some(&Judged(Arc::new(overview))), 0.0, 0);
            let values = text.lines().filter(|line| !line.starts_with('#') && line.contains('{'));
            let name = file.file_stem().unwrap().to_str().unwrap();
            found += &format!("{name}: zkfc-rs status ends with {status}\n");
            found.extend(values.map(|line| format!("  {line}\n")));
        }
        expect_test::expect_file!["testdata/states.txt"].assert_eq(&found);
    }

    /// Renders the metrics in a state in which every optional metric is present.
    fn render_all() -> String {
        let mut served = ControllerStatus { breadcrumb_age_seconds: Some(1.0), ..standby() };
        served.failovers.push(FailoverSummary {
            at_ms: 0,
            from: None,
            to: String::new(),
            reason: String::new(),
            fenced_by: None,
            seconds: 0.0,
            ok: true,
        });
        render(Some(&served), Some(&Shown), 0.0, 0)
    }

    #[test]
    fn the_metrics_reference_is_current() {
        let mut page = Page(Exposition::default());
        page.overview(Shown.last_poll().as_deref());
        let cluster = families(&page.0.text());
        let mut controller = families(&render_all());
        controller.retain(|name, _| !cluster.contains_key(name));
        check_section("controller", &table(&controller)).unwrap();
        check_section("cluster", &table(&cluster)).unwrap();
    }

    #[test]
    fn alerts_and_dashboard_use_metrics_that_exist() {
        let text = render_all();
        let names: Vec<_> = text.lines().filter_map(|line| line.split(['{', ' ']).next()).collect();
        for file in [
            include_str!("../../../../docs/examples/prometheus/alerts.yaml"),
            include_str!("../../../../docs/examples/prometheus/dashboard.json"),
        ] {
            let words = file.split(|c: char| !c.is_ascii_alphanumeric() && c != '_');
            let used: Vec<_> = words.filter(|word| word.starts_with("zkfc_")).collect();
            assert!(used.len() > 5);
            used.iter().for_each(|name| assert!(names.contains(name), "{name} is not served"));
        }
    }
}
