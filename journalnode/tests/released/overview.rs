//! A JournalNode relays a controller's overview only if it can parse the overview.

use hadoop_peers::state::{JournalNodeInfo, JournalReport, Standing, SyncState};
use serde_json::{Value, json};
use test_support::fixtures::json_fixture;
use test_support::scripted_server::{ZKFC_PROTOCOL, json_reply, serve};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpSocket, TcpStream};

use crate::support::served::Served;

#[tokio::test(flavor = "multi_thread")]
async fn relays_the_overview_of_a_controller() {
    let closed = TcpSocket::new_v4().unwrap();
    closed.bind(([127, 0, 0, 1], 0).into()).unwrap();
    let namenode = closed.local_addr().unwrap().to_string();
    for name in ["overview-failing.json", "overview-paused.json"] {
        let overview = json_fixture(name);
        let reply = json_reply(&overview);
        let controller =
            serve(ZKFC_PROTOCOL, move |call| (call.method == "getOverview").then(|| reply.clone()));
        let port = controller.await.port().to_string();
        let mut node = Served::start_with(&[
            ("dfs.nameservices", "j"),
            ("dfs.ha.namenodes.j", "nn1"),
            ("dfs.namenode.rpc-address.j.nn1", &namenode),
            ("dfs.namenode.http-address.j.nn1", &namenode),
            ("dfs.ha.automatic-failover.enabled", "true"),
            ("dfs.ha.zkfc.port", &port),
        ])
        .await;
        let mut stream = TcpStream::connect(("127.0.0.1", node.http_port())).await.unwrap();
        stream.write_all(b"GET /overview.json HTTP/1.0\r\n\r\n").await.unwrap();
        let mut response = String::new();
        stream.read_to_string(&mut response).await.unwrap();
        let (_, body) = response.split_once("\r\n\r\n").unwrap();
        assert_eq!(serde_json::from_str::<Value>(body).unwrap(), overview, "{name}");
        node.stop().await;
    }
}

#[test]
fn reads_the_state_in_the_report_of_a_journalnode() {
    let sent = json_fixture("rpc/journal-report.json");
    let report: JournalReport = serde_json::from_value(sent.clone()).unwrap();
    for key in ["state", "standing"] {
        assert_eq!(json!(report.node)[key], sent["node"][key]);
    }
    let node = JournalNodeInfo::from(report);
    assert_eq!((node.state, node.standing), (Ok(SyncState::InSync), Some(Standing::InSync)));
    assert!(node.snapshot_failure.is_some());
}
