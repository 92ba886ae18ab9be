use std::net::SocketAddr;
use std::time::Duration;

use failover::namenode::{CallOptions, FaultKind, NameNode};
use failover::types::NameNodeId;
use hadoop_ipc::call::class_name;
use hadoop_ipc::client::{HowClosed, Target};
use hadoop_ipc::net::listen;
use test_support::proxy::{Cut, Proxy};
use tokio::net::TcpStream;
use tokio::time::{Instant, timeout};

use crate::{name_node, soon, target};
use test_support::namenode::{Answer, FakeNameNode};

const CALL_TIMEOUT: Duration = Duration::from_secs(10);

#[tokio::test]
async fn fc_064_transition_requests_match_hadoops_encoding() {
    let server = FakeNameNode::standby().await;
    let namenode = name_node(server.address);
    namenode.transition_to_active(CALL_TIMEOUT).await.unwrap();
    namenode.transition_to_standby(CALL_TIMEOUT).await.unwrap();
    let calls = server.calls();
    let methods = calls.iter().map(|(method, _)| method.as_str());
    assert_eq!(methods.collect::<Vec<_>>(), ["transitionToActive", "transitionToStandby"]);
    assert!(calls.iter().all(|(_, request)| request[..] == [0x0a, 0x02, 0x08, 0x02]));
}

#[tokio::test]
async fn a_namenodes_exceptions_are_distinguished() {
    let server = FakeNameNode::standby().await;
    let namenode = name_node(server.address);
    let cases = [
        (class_name::SERVICE_FAILED, FaultKind::ServiceFailed),
        (class_name::ACCESS_CONTROL, FaultKind::AccessDenied),
        (class_name::RETRIABLE, FaultKind::NotStartedYet),
    ];
    for (class, kind) in cases {
        server.answer(Answer::Throw(class, "first\nsecond"));
        let fault = namenode.transition_to_standby(CALL_TIMEOUT).await.unwrap_err();
        assert_eq!(fault.kind, kind);
        assert!(fault.message.ends_with(": first"), "{}", fault.message);
    }
}

#[tokio::test]
async fn fc_087_refused_connection_is_retried_as_configured() {
    let gone = FakeNameNode::standby().await.kill().await;
    let pause = Duration::from_millis(150);
    let options = CallOptions { connect_retry_interval: pause, ..CallOptions::new(None) };
    let id = NameNodeId::new("ns1", "nn1");
    let begun = Instant::now();
    let once = NameNode::new(id.clone(), target(gone), &options.clone().without_retries());
    assert_eq!(
        once.transition_to_standby(CALL_TIMEOUT).await.unwrap_err().kind,
        FaultKind::Refused
    );
    assert!(begun.elapsed() < pause);
    let begun = Instant::now();
    let twice = NameNode::new(id.clone(), target(gone), &options);
    assert_eq!(
        twice.transition_to_standby(CALL_TIMEOUT).await.unwrap_err().kind,
        FaultKind::Refused
    );
    assert!(begun.elapsed() >= pause);
    // The second attempt would start after the timeout.
    let begun = Instant::now();
    let late = twice.transition_to_standby(pause / 2).await.unwrap_err();
    assert_eq!(late.kind, FaultKind::Refused);
    assert!(begun.elapsed() < pause);
}

#[tokio::test]
async fn connect_to_a_full_listen_queue_ends_at_the_call_timeout() {
    let full = listen(SocketAddr::from(([127, 0, 0, 1], 0)), 1, true).unwrap();
    let address = full.local_addr().unwrap();
    let mut waiting = Vec::new();
    while let Ok(stream) = timeout(Duration::from_millis(200), TcpStream::connect(address)).await {
        waiting.push(stream.unwrap());
    }
    let limit = Duration::from_millis(300);
    let begun = Instant::now();
    let fault = soon(name_node(address).monitor_health(limit)).await.unwrap_err();
    assert_eq!(fault.kind, FaultKind::TimedOut, "{fault}");
    assert!(begun.elapsed() >= limit && begun.elapsed() < limit * 5, "{:?}", begun.elapsed());
}

#[tokio::test]
async fn unresolvable_host_name_is_reported() {
    let options = CallOptions::new(None);
    let nowhere = Target::new("no-such-host.invalid", 8020);
    let namenode = NameNode::new(NameNodeId::new("ns1", "nn1"), nowhere, &options);
    let fault = soon(namenode.get_service_status(CALL_TIMEOUT)).await.unwrap_err();
    assert_eq!(fault.kind, FaultKind::Unresolved);
    assert!(fault.message.contains("cannot resolve no-such-host.invalid"), "{fault}");
}

#[tokio::test]
async fn a_call_that_was_sent_is_never_sent_again() {
    let server = FakeNameNode::standby().await;
    server.answer(Answer::Hang);
    let proxy = Proxy::start(server.address).unwrap();
    let options = CallOptions { connect_retries: 5, ..CallOptions::new(None) };
    let id = NameNodeId::new("ns1", "nn1");
    let namenode = NameNode::new(id, target(proxy.address()), &options);
    let cut = async {
        while server.calls().is_empty() {
            tokio::task::yield_now().await;
        }
        proxy.cut(Cut::Reset);
    };
    let (fault, ()) =
        soon(async { tokio::join!(namenode.transition_to_active(CALL_TIMEOUT), cut) }).await;
    let fault = fault.unwrap_err();
    assert_eq!(fault.kind, FaultKind::Broken(HowClosed::Reset));
    assert_eq!(server.calls().len(), 1);
}
