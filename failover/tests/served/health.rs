use std::time::Duration;

use failover::namenode::{CallOptions, HealthMonitor, HealthReport, NameNode};
use failover::settings::HealthSettings;
use failover::types::{Health, NameNodeId, ServiceState};
use hadoop_ipc::call::class_name;
use hadoop_ipc::client::Target;
use test_support::namenode::{Answer, FakeNameNode};
use test_support::proxy::{Cut, Proxy};
use tokio::io::copy_bidirectional;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::mpsc::Receiver;
use tokio::task::JoinHandle;
use tokio::time::Instant;

use crate::{name_node, soon};

/// An interval far longer than these tests, so that no result comes from a repeated check.
const LONG_INTERVAL: Duration = Duration::from_secs(3600);
const SHORT_INTERVAL: Duration = Duration::from_millis(20);
/// The longest delay that still counts as immediate on a busy machine.
const MAX_DETECTION_DELAY: Duration = Duration::from_secs(2);

struct Watched {
    reports: Receiver<HealthReport>,
    task: JoinHandle<()>,
}

impl Watched {
    fn start(address: std::net::SocketAddr, settings: HealthSettings) -> Self {
        let (monitor, reports) = HealthMonitor::new(name_node(address), settings);
        Self { reports, task: tokio::spawn(monitor.run()) }
    }

    async fn next(&mut self) -> HealthReport {
        soon(self.reports.recv()).await.expect("the monitor ended")
    }

    async fn next_change(&mut self) -> HealthReport {
        loop {
            let report = self.next().await;
            if report.changed {
                return report;
            }
        }
    }
}

fn frequent_checks() -> HealthSettings {
    HealthSettings {
        check_interval: SHORT_INTERVAL,
        sleep_after_disconnect: SHORT_INTERVAL,
        connect_retry_interval: SHORT_INTERVAL,
        ..HealthSettings::default()
    }
}

/// Returns settings with which the monitor checks once, and checks again only after an event.
fn rare_checks() -> HealthSettings {
    HealthSettings { check_interval: LONG_INTERVAL, ..frequent_checks() }
}

#[tokio::test]
async fn fc_081_state_and_health_are_polled_alternately_on_one_connection() {
    let server = FakeNameNode::standby().await;
    server.answer(Answer::SafeMode);
    let mut watched = Watched::start(server.address, frequent_checks());
    for _ in 0..3 {
        let report = watched.next().await;
        assert_eq!((report.health, report.state), (Health::Healthy, Some(ServiceState::Standby)));
        assert_eq!(report.not_ready_reason.as_deref(), Some("in safemode"));
    }
    let methods: Vec<String> = server.calls().into_iter().map(|(method, _)| method).collect();
    for pair in methods.as_chunks::<2>().0 {
        assert_eq!(pair, &["getServiceStatus", "monitorHealth"]);
    }
    assert_eq!(server.metrics.snapshot().open_connections, 1);
}

#[tokio::test]
async fn fc_082_unhealthy_namenode_still_reports_its_state() {
    let server = FakeNameNode::standby().await;
    let mut watched = Watched::start(server.address, frequent_checks());
    watched.next().await;
    server.answer(Answer::FailExceptStatus(class_name::HEALTH_CHECK_FAILED, "no space\n\tat Java"));
    let report = watched.next_change().await;
    assert_eq!((report.health, report.state), (Health::Unhealthy, Some(ServiceState::Standby)));
    assert_eq!(report.why, "HealthCheckFailedException: no space");
    // The connection stays open, as with Hadoop's ZKFC.
    assert!(!watched.next().await.changed);
}

#[tokio::test]
async fn fc_083_and_084_other_exceptions_count_as_not_responding_until_recovery() {
    let server = FakeNameNode::standby().await;
    server.answer(Answer::Throw(class_name::RETRIABLE, "starting"));
    let mut watched = Watched::start(server.address, frequent_checks());
    for class in [class_name::RETRIABLE, class_name::ACCESS_CONTROL, class_name::IO] {
        server.answer(Answer::Throw(class, "text"));
        let report = watched.next_change().await;
        assert_eq!((report.health, report.state), (Health::NotResponding, None), "{class}");
        server.answer(Answer::Normal);
        assert_eq!(watched.next_change().await.health, Health::Healthy);
    }
    server.answer(Answer::FailExceptStatus(class_name::SERVICE_FAILED, "not the one for health"));
    let report = watched.next_change().await;
    assert_eq!((report.health, report.state), (Health::NotResponding, None));
}

#[tokio::test]
async fn killed_namenode_is_detected_before_the_next_check() {
    let server = FakeNameNode::standby().await;
    let mut watched = Watched::start(server.address, rare_checks());
    watched.next().await;
    let killed = Instant::now();
    server.kill().await;
    let report = watched.next().await;
    assert!(killed.elapsed() < MAX_DETECTION_DELAY, "{:?}", killed.elapsed());
    assert_eq!(report.health, Health::NotResponding);
    assert!(report.why.contains("the process has exited"), "{}", report.why);
    assert!(report.detected_after < MAX_DETECTION_DELAY);
}

#[tokio::test]
async fn namenode_killed_during_a_call_is_detected_immediately() {
    let server = FakeNameNode::standby().await;
    let mut watched = Watched::start(server.address, frequent_checks());
    watched.next().await;
    server.answer(Answer::Hang);
    let seen = server.calls().len();
    soon(async {
        while server.calls().len() <= seen {
            tokio::task::yield_now().await;
        }
    })
    .await;
    let killed = Instant::now();
    server.kill().await;
    let report = watched.next_change().await;
    assert!(killed.elapsed() < MAX_DETECTION_DELAY, "{:?}", killed.elapsed());
    assert!(report.why.contains("the process has exited"), "{}", report.why);
}

/// The kernel closes the sockets of a killed process one at a time. The listening socket can close
/// before, during or after each of the monitor's next connection attempts.
#[tokio::test]
async fn killed_namenode_is_detected_whenever_its_listening_socket_closes() {
    let server = FakeNameNode::standby().await;
    for polls in 0..4 {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let mut watched = Watched::start(listener.local_addr().unwrap(), rare_checks());
        let (mut connection, _) = soon(listener.accept()).await.unwrap();
        let mut upstream = TcpStream::connect(server.address).await.unwrap();
        tokio::select! {
            report = watched.next() => assert_eq!(report.health, Health::Healthy),
            ended = copy_bidirectional(&mut connection, &mut upstream) => panic!("{ended:?}"),
        }
        drop(connection);
        // A plain `accept` would return only after the monitor has seen its probe succeed.
        let listener = listener.into_std().unwrap();
        soon(async {
            while listener.accept().is_err() {
                tokio::task::yield_now().await;
            }
        })
        .await;
        // The monitor runs on this thread, and advances by one network event at a time.
        for _ in 0..polls {
            tokio::task::yield_now().await;
        }
        drop(listener);
        let report = watched.next().await;
        assert!(report.why.ends_with("the process has exited"), "{polls}: {report:?}");
    }
}

#[tokio::test]
async fn fc_085_hung_namenode_gets_exactly_the_rpc_timeout() {
    let server = FakeNameNode::standby().await;
    let limit = Duration::from_millis(400);
    let mut watched =
        Watched::start(server.address, HealthSettings { rpc_timeout: limit, ..frequent_checks() });
    watched.next().await;
    server.answer(Answer::Hang);
    let report = watched.next_change().await;
    assert_eq!(report.health, Health::NotResponding);
    assert!(report.detected_after >= limit, "{report:?}");
    assert!(report.detected_after < limit + MAX_DETECTION_DELAY, "{report:?}");
    assert!(report.why.contains("no response within 400ms"), "{}", report.why);
}

#[tokio::test]
async fn namenode_that_closes_the_connection_but_keeps_running_stays_healthy() {
    let server = FakeNameNode::standby().await;
    let proxy = Proxy::start(server.address).unwrap();
    let mut watched = Watched::start(proxy.address(), rare_checks());
    watched.next().await;
    for cut in [Cut::EndOfStream, Cut::Reset] {
        let before = proxy.accepted();
        proxy.cut(cut);
        let report = watched.next().await;
        assert_eq!((report.health, report.changed), (Health::Healthy, false), "{cut:?}");
        // The proxy has accepted a probe that only connects, and the new RPC connection.
        assert_eq!(proxy.accepted(), before + 2);
    }
}

#[tokio::test]
async fn reset_and_two_refused_connections_prove_that_the_process_is_gone() {
    let server = FakeNameNode::standby().await;
    let mut proxy = Proxy::start(server.address).unwrap();
    let mut watched = Watched::start(proxy.address(), rare_checks());
    watched.next().await;
    proxy.refuse().await;
    proxy.cut(Cut::Reset);
    let report = watched.next().await;
    assert_eq!(report.health, Health::NotResponding);
    let confirmed = Duration::from_millis(200);
    assert!(report.detected_after >= confirmed, "{report:?}");
    assert!(report.detected_after < confirmed + MAX_DETECTION_DELAY, "{report:?}");
}

#[tokio::test]
async fn fc_086_absent_namenode_is_tried_twice_and_detected_when_it_starts() {
    let gone = FakeNameNode::standby().await.kill().await;
    let pause = Duration::from_millis(300);
    let settings = HealthSettings { connect_retry_interval: pause, ..frequent_checks() };
    let begun = Instant::now();
    let mut watched = Watched::start(gone, settings);
    let report = watched.next().await;
    assert_eq!((report.health, report.changed), (Health::NotResponding, true));
    assert!(begun.elapsed() >= pause);
    let _server = FakeNameNode::standby_at(gone).await;
    assert_eq!(watched.next().await.health, Health::Healthy);
}

#[tokio::test]
async fn fc_086_unreachable_namenode_is_tried_twice() {
    let pause = Duration::from_millis(300);
    let settings = HealthSettings { connect_retry_interval: pause, ..frequent_checks() };
    // TCP has no route to the broadcast address of the loopback network.
    let report = Watched::start(([127, 255, 255, 255], 1).into(), settings).next().await;
    assert!(report.why.contains("unreachable"), "{report:?}");
    assert!(report.detected_after >= pause, "{report:?}");
}

#[tokio::test]
async fn fc_086_refused_connection_is_retried_after_the_client_closed_an_idle_connection() {
    let server = FakeNameNode::standby().await;
    let mut proxy = Proxy::start(server.address).unwrap();
    // If the port closes late, the monitor sees a reset instead, which takes 200 ms to confirm.
    let (max_idle, pause) = (Duration::from_millis(300), Duration::from_millis(150));
    let options = CallOptions { max_idle, ..CallOptions::new(None).without_retries() };
    let target = Target::new("127.0.0.1", proxy.address().port());
    let namenode = NameNode::new(NameNodeId::new("ns1", "nn1"), target, &options);
    let settings = HealthSettings { connect_retry_interval: pause, ..rare_checks() };
    let (monitor, reports) = HealthMonitor::new(namenode, settings);
    let mut watched = Watched { reports, task: tokio::spawn(monitor.run()) };
    watched.next().await;
    proxy.refuse().await;
    let report = watched.next_change().await;
    assert!(report.detected_after >= pause, "{report:?}");
}

#[tokio::test]
async fn monitor_stops_when_its_receiver_is_dropped() {
    let server = FakeNameNode::standby().await;
    let mut watched = Watched::start(server.address, rare_checks());
    watched.next().await;
    drop(watched.reports);
    soon(watched.task).await.unwrap();
}
