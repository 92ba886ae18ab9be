//! The reports of controllers and JournalNodes, and the overview.

use std::fs;

use serde_json::{Value, json};
use test_support::fixtures::{assert_has_keys, assert_has_values, json_fixture, record_json};
use test_support::scripted_server::{ZKFC_PROTOCOL, json_reply, serve};

use super::cluster::{Cluster, await_json, until};

const CONTROLLER_REPORT: &str = "rpc/controller-report.json";

/// The keys whose values are names that programs compare.
const NAMES: [&str; 7] = ["state", "health", "outcome", "id", "from", "to", "nameservice"];

#[track_caller]
fn assert_is_overview(name: &str, overview: &Value) {
    record_json(name, overview);
    let mut released = json_fixture(name);
    // The keys of this map are addresses with random ports.
    released["clocks_ahead_ms"] = json!({});
    assert_has_keys(&released, overview, &NAMES);
}

/// Lets nn1 crash while it is active. Fencing fails until an operator confirms that nn1 is down.
#[tokio::test(flavor = "multi_thread")]
async fn writes_the_report_and_the_overview_during_and_after_a_failover() {
    let mut cluster = Cluster::start(true).await;
    let current = cluster.name_directory().join("current");
    fs::create_dir_all(&current).unwrap();
    let version = "namespaceID=12345\nclusterID=CID-test\ncTime=0\nblockpoolID=BP-test\n\
        layoutVersion=-67\nstorageType=NAME_NODE\n";
    fs::write(current.join("VERSION"), version).unwrap();
    fs::write(current.join("seen_txid"), "4\n").unwrap();
    fs::write(current.join("fsimage_0000000000000000000"), "").unwrap();
    let _first = cluster.spawn(0, &[]);
    until("nn1 is active", || cluster.namenodes[0].is_active()).await;
    let _second = cluster.spawn(1, &[]);
    let read_report = async |cluster: &Cluster| cluster.call("getControllerReport", "").await;
    await_json(&["/health"], async || read_report(&cluster).await).await;
    cluster.kill(0).await;

    let parts = ["/failover/reason", "/host_faults/namespace", "/host_faults/journalnodes/0"];
    let report = await_json(&parts, async || read_report(&cluster).await).await;
    record_json(CONTROLLER_REPORT, &report);
    assert_has_keys(&json_fixture(CONTROLLER_REPORT), &report, &NAMES);
    let parts = ["/nameservices/0/failover/reason", "/nameservices/0/namenodes/0/fencing/0"];
    let overview = await_json(&parts, async || cluster.overview().await).await;
    assert_is_overview("overview-failing.json", &overview);

    cluster.tool(&["confirm-fenced", "nn1", "--yes"]).await;
    let is_recorded = || {
        let history = cluster.zookeeper.data("/hadoop-ha/ns1/zkfc-rs/history");
        String::from_utf8_lossy(&history.unwrap_or_default()).matches("activated").count() == 2
    };
    until("the activation of nn2 is recorded too", is_recorded).await;
    cluster.tool(&["pause", "--reason", "new disks"]).await;
    let parts = ["/nameservices/0/election/paused", "/nameservices/0/election/lock"];
    let overview = await_json(&parts, async || cluster.call("getOverview", "").await).await;
    assert_is_overview("overview-paused.json", &overview);

    for request in ["exports", "scraped-exports"] {
        assert!(cluster.call("getControllerReport", request).await.unwrap().is_array());
    }
}

/// A report that does not parse counts as an empty report, so only its values can show a failure.
#[tokio::test(flavor = "multi_thread")]
async fn reads_the_reports_of_a_controller_and_a_journalnode() {
    let mut cluster = Cluster::start(true).await;
    // The report is from the controller of nn2, and here the controller of nn1 sends it.
    let text = json_fixture(CONTROLLER_REPORT).to_string();
    let text = text.replace("nn1", "OTHER").replace("nn2", "nn1").replace("OTHER", "nn2");
    let controller: Value = serde_json::from_str(&text).unwrap();
    let reply = json_reply(&controller);
    let server = serve(ZKFC_PROTOCOL, move |call| {
        (call.method == "getControllerReport").then(|| reply.clone())
    });
    cluster.controller_ports[0] = server.await.port();
    cluster.kill(1).await;
    let _controller = cluster.spawn(1, &[]);
    let parts = ["/nameservices/0/failover", "/nameservices/0/journal/nodes/0/last_txid"];
    let overview = await_json(&parts, async || cluster.overview().await).await;

    let journal = json_fixture("rpc/journal-report.json");
    let expected = json!({
        "failover": controller["failover"],
        "namenodes": [
            {"id": "nn1", "self_fencing": controller["self_fencing"]},
            {"id": "nn2", "fencing": [controller["fencing"]["nn2"]]},
        ],
        "journal": {"nodes": [journal["node"]], "archive": journal["archive"]},
        "hours": {"nodes": journal["hours"]["nodes"], "step_ms": journal["hours"]["step_ms"]},
    });
    // The reader fills in these keys.
    let varying = ["by", "address", "web_address", "lag_txns"];
    assert_has_values(&expected, &overview["nameservices"][0], &varying);
}
