//! Two nameservices and a Router, as an ordinary HDFS user sees them through the tools.

mod cluster_id;
mod fixture;

use std::fs;
use std::io::{BufRead, BufReader};
use std::net::SocketAddrV4;
use std::process::Stdio;

use anyhow::{Context, Result, ensure};
use fixture::{RoutedCluster, WAIT_TIMEOUT};
use serde_json::Value;
use system_tests::hadoop::{HdfsClient, http_body};
use system_tests::inspect::JournalDir;
use system_tests::process::{Daemon, PortLease, WorkDir, wait_until};

const ROUTER_NOTE: &str = "its servers are Routers";

const ONLY_LOGIN_TESTED: &str = "Whether nn2 can fence nn1. The test has found: only the SSH login \
                                 was tested, not the tools or the permission to kill.";

#[test]
fn two_nameservices_share_a_cluster_id_and_are_judged_separately() {
    WorkDir::run("failover.federation", |root| {
        let mut cluster = RoutedCluster::configure(root)?;
        cluster.start()?;
        cluster_id::check_agreement(&cluster).context("cluster ID")?;
        let client = &cluster.federation.client;
        ["hdfs://ns1", "hdfs://ns2"].into_iter().try_for_each(|uri| client.mkdirs(uri, "/data"))?;
        let port = PortLease::take()?;
        let observer = port.address();
        let observe = cluster.alice().command(&format!("zkfc-rs observe --listen {observer}"))?;
        let _observe = Daemon::spawn("observe", observe, &root.join("observe.log"))?;

        check_status(&cluster).context("status")?;
        check_observer(observer).context("observe")?;
        check_controller_tools(&cluster).context("tools of zkfc-rs")?;
        check_journal_tools(&cluster).context("tools of journalnode")?;
        check_archive(&cluster).context("archive")?;
        check_pause(&cluster).context("pause")?;
        check_safe_mode(&cluster, client, observer).context("safe mode")?;
        check_denied_health(&mut cluster).context("denied health check")?;
        check_failover(&cluster).context("failover")?;
        cluster_id::check_adoption(&cluster).context("further nameservices")?;
        check_lost_quorum(&mut cluster).context("lost quorum")
    });
}

fn check_status(cluster: &RoutedCluster) -> Result<()> {
    // Until a standby's controller has tested fencing, the verdict is unknown.
    for host in [&cluster.hosts[1], &cluster.hosts[3]] {
        wait_until("a fencing test", WAIT_TIMEOUT, || {
            ensure_contains(&host.controller.logged()?, &["fencing test passed"]).map(Some)
        })?;
    }
    let alice = cluster.alice();
    // Exit status 0 is not enough, because an unknown verdict also exits with 0.
    wait_until("a healthy cluster", WAIT_TIMEOUT, || {
        ensure_healthy(&alice.json(0, "zkfc-rs status --json")?, &[]).map(Some)
    })?;
    let text = alice.run(0, "zkfc-rs status")?;
    ensure_contains(&text, &["ns1", "ns2", ROUTER_NOTE])?;
    ensure_no_false_alarm(&text)
}

fn check_observer(observer: SocketAddrV4) -> Result<()> {
    wait_until("a healthy overview", WAIT_TIMEOUT, || {
        let left_out = "The DataNodes and settings of nn1 and nn2. To compare them, run \
                        `zkfc-rs status`.";
        ensure_healthy(&overview(observer)?, &[left_out]).map(Some)
    })?;
    let metrics = metrics(observer)?;
    ensure_contains(&metrics, &[&safe_mode_metric("ns1", 0), &safe_mode_metric("ns2", 0)])?;
    ensure!(!metrics.contains(r#"nameservice="routers""#), "the Router has metrics:\n{metrics}");
    Ok(())
}

fn check_controller_tools(cluster: &RoutedCluster) -> Result<()> {
    let history = cluster.alice().run(0, "zkfc-rs history")?;
    ensure_contains(&history, &["ns1", "ns2"])?;
    ensure_no_false_alarm(&history)?;
    for host in [&cluster.hosts[1], &cluster.hosts[3]] {
        let alice = cluster.alice().on_host(host.controller.conf_dir());
        let fencing = alice.run(0, "zkfc-rs check-fence")?;
        ensure_contains(&fencing, &[&format!("{}/nn1", host.nameservice)])?;
        let findings = alice.run(0, "zkfc-rs doctor")?;
        ensure_contains(&findings, &["majority of ns1 ok", "majority of ns2 ok", ROUTER_NOTE])?;
        ensure!(!findings.contains("/hadoop-ha/routers"), "the Router was examined: {findings}");
    }
    Ok(())
}

fn check_journal_tools(cluster: &RoutedCluster) -> Result<()> {
    let (alice, node) = (cluster.alice(), &cluster.federation.journalnodes[0]);
    let stop = format!("journalnode ok-to-stop {}", node.rpc_address());
    ensure_contains(&alice.run(1, &stop)?, &["-mkdir -p hdfs://ns1/", "-mkdir -p hdfs://ns2/"])?;
    // One nameservice writes after the other, so the command must remember the first result.
    let mut check = alice.command(&format!("{stop} --wait --timeout 60"))?;
    let mut check = check.stderr(Stdio::piped()).spawn()?;
    let mut errors = BufReader::new(check.stderr.take().context("no pipe")?).lines();
    ensure!(errors.any(|line| line.is_ok_and(|line| line.starts_with("Waiting"))));
    for uri in ["hdfs://ns1", "hdfs://ns2"] {
        cluster.federation.client.dfsadmin(&["-fs", uri, "-rollEdits"])?;
    }
    ensure!(check.wait()?.success(), "a roll of each journal did not settle the result");
    let text = alice.run(0, "journalnode status")?;
    ensure_contains(&text, &["ns1, journal ns1: 3 of 3", "ns2, journal ns2: 3 of 3"])?;
    let json = alice.json(0, "journalnode status --json")?.to_string();
    ensure_contains(&json, &["ns1", "ns2"])?;
    ensure!(!text.contains("routers, journal"), "the Router has a journal: {text}");
    ensure!(!json.contains(r#""routers""#), "the Router has a journal: {json}");
    let alice = alice.on_host(node.conf_dir());
    ensure_contains(&alice.run(0, "journalnode check")?, &["ns1", "ns2"])?;
    for name in ["ns1", "ns2"] {
        let history = alice.run(0, &format!("journalnode history --journal {name}"))?;
        ensure_contains(&history, &["formatted"])?;
        let follow = format!("journalnode changes --follow --json --journal {name} --txid 1");
        ensure_contains(&alice.run(0, &follow)?, &["OP_START_LOG_SEGMENT"])?;
        alice.run(0, &format!("journalnode verify {}", node.journal_dir(name).root().display()))?;
    }
    Ok(())
}

fn check_archive(cluster: &RoutedCluster) -> Result<()> {
    let (alice, folder) = (cluster.alice(), cluster.federation.root.join("archive"));
    fs::create_dir(&folder)?;
    let archive = format!("journalnode archive --to {}", folder.display());
    // An archive of only one nameservice must not look like a backup of the cluster.
    ensure_contains(&alice.run(2, &format!("{archive} --once"))?, &["--journal: ns1, ns2"])?;
    for name in ["ns1", "ns2"] {
        alice.run(0, &format!("{archive} --once --journal {name}"))?;
    }
    alice.run(0, &format!("{archive} --verify"))?;
    let namespaces = fs::read_dir(&folder)?.collect::<Result<Vec<_>, _>>()?;
    ensure!(namespaces.len() == 2, "the archive has {namespaces:?}");
    Ok(())
}

fn check_pause(cluster: &RoutedCluster) -> Result<()> {
    let alice = cluster.alice();
    for line in ["zkfc-rs pause", "zkfc-rs resume"] {
        ensure_contains(&alice.run(2, line)?, &["--nameservice to select one of: ns1, ns2"])?;
    }
    alice.run(0, "zkfc-rs pause --nameservice ns2")?;
    let resumed = alice.json(0, "zkfc-rs resume --nameservice ns1 --json")?;
    ensure!(resumed["was"].is_null(), "the pause of ns2 has paused ns1: {resumed}");
    let resumed = alice.json(0, "zkfc-rs resume --nameservice ns2 --json")?;
    ensure!(!resumed["was"].is_null(), "ns2 was not paused any more: {resumed}");
    Ok(())
}

fn check_safe_mode(
    cluster: &RoutedCluster,
    client: &HdfsClient,
    observer: SocketAddrV4,
) -> Result<()> {
    let (alice, active) = (cluster.alice(), cluster.hosts[0].namenode.uri());
    client.dfsadmin(&["-fs", &active, "-safemode", "enter"])?;
    let text = alice.run(1, "zkfc-rs status")?;
    ensure_contains(&text, &["is active, but in safe mode.", "turned on manually"])?;
    ensure_ok(&alice.json(1, "zkfc-rs status --json")?, "ns2")?;
    for server in [observer, cluster.hosts[0].controller.http_address()?] {
        wait_until("the metric of safe mode", WAIT_TIMEOUT, || {
            ensure_contains(&metrics(server)?, &[&safe_mode_metric("ns1", 1)]).map(Some)
        })?;
    }
    ensure_contains(&metrics(observer)?, &[&safe_mode_metric("ns2", 0)])?;
    client.dfsadmin(&["-fs", &active, "-safemode", "leave"])?;
    wait_until("a healthy cluster", WAIT_TIMEOUT, || {
        alice.run(0, "zkfc-rs status").map(|_| Some(()))
    })
}

/// Without its controller, the health of a NameNode is known only to the superuser.
fn check_denied_health(cluster: &mut RoutedCluster) -> Result<()> {
    cluster.hosts[1].controller.terminate()?;
    let text = cluster.alice().run(1, "zkfc-rs status")?;
    ensure_contains(&text, &["says why): The health of nn2."])?;
    ensure_contains(&text, &["says why): Whether nn2 can fence nn1. Nameservice routers"])?;
    ensure_no_false_alarm(&text)?;
    let report = cluster.alice().json(1, "zkfc-rs status --json")?;
    ensure_contains(&nameservice(&report, "ns1")?["unchecked"].to_string(), &["health of nn2"])?;
    ensure_ok(&report, "ns2")?;
    let report = cluster.superuser().json(1, "zkfc-rs status --json")?;
    let download = ["Whether the host of nn2 can read from every JournalNode. Only a zkfc-rs \
                     controller on that host can test a download."];
    for (name, expected) in [("ns1", download), ("ns2", [ONLY_LOGIN_TESTED])] {
        let unchecked = &nameservice(&report, name)?["unchecked"];
        ensure!(*unchecked == Value::from(expected), "the superuser was denied: {report}");
    }
    cluster.hosts[1].controller.start()
}

fn check_failover(cluster: &RoutedCluster) -> Result<()> {
    let ensure_states = |expected: [&str; 4]| {
        let states = cluster.hosts.iter().map(|host| host.namenode.state());
        let states = states.collect::<Result<Vec<_>>>()?;
        ensure!(states == expected, "the NameNodes are {states:?}");
        Ok(())
    };
    let alice = cluster.alice();
    ensure_contains(&alice.run(2, "zkfc-rs failover nn2")?, &["NAMESERVICE/nn2"])?;
    ensure_contains(&alice.run(1, "zkfc-rs failover ns2/nn2")?, &["alice"])?;
    ensure_states(["active", "standby", "active", "standby"])?;
    cluster.superuser().run(0, "zkfc-rs failover ns2/nn2")?;
    ensure_states(["active", "standby", "standby", "active"])
}

/// Damages the journal of ns1 on two JournalNodes, which go on serving the journal of ns2.
fn check_lost_quorum(cluster: &mut RoutedCluster) -> Result<()> {
    let client = &cluster.federation.client;
    let journals: Vec<_> =
        cluster.federation.journalnodes.iter().map(|node| node.journal_dir("ns2")).collect();
    for node in &mut cluster.federation.journalnodes[..2] {
        node.kill()?;
        fs::write(node.journal_dir("ns1").current().join("VERSION"), "damaged")?;
        node.start()?;
        // The writer uses a restarted JournalNode again from the next segment on.
        client.dfsadmin(&["-fs", "hdfs://ns2", "-rollEdits"])?;
        JournalDir::await_in_sync(&journals)?;
    }
    let controller = cluster.hosts[3].controller.http_address()?;
    wait_until("the controller of ns2 to report the lost quorum of ns1", WAIT_TIMEOUT, || {
        let overview = overview(controller)?;
        let verdict = &nameservice(&overview, "ns1")?["verdict"];
        let is_lost = verdict["margins"]["journalnodes"]["working"].as_u64().is_some_and(|n| n < 2);
        ensure!(is_lost && verdict["level"] != "ok", "ns1: {verdict}");
        ensure_ok(&overview, "ns2").map(Some)
    })?;
    ensure_ok(&cluster.alice().json(1, "zkfc-rs status --json")?, "ns2")?;
    client.mkdirs("hdfs://ns2", "/still-writable")
}

/// `report` is `/overview.json` or the output of `zkfc-rs status --json`, for an ordinary user.
fn ensure_healthy(report: &Value, left_out: &[&str]) -> Result<()> {
    ensure!(report["nameservices"].as_array().map(Vec::len) == Some(2), "{report}");
    for name in ["ns1", "ns2"] {
        ensure_ok(report, name)?;
        let unchecked = &nameservice(report, name)?["unchecked"];
        // The NameNodes deny `monitorHealth`, but their controllers report the health.
        let mut others = unchecked.as_array().context("no list")?.clone();
        let fencing = others.extract_if(.., |text| *text == ONLY_LOGIN_TESTED).count();
        ensure!(fencing == 1 && others == left_out, "{name}: {unchecked}");
    }
    ensure_contains(&report["notes"].to_string(), &["routers", ROUTER_NOTE])
}

fn ensure_ok(report: &Value, name: &str) -> Result<()> {
    let verdict = &nameservice(report, name)?["verdict"];
    ensure!(verdict["level"] == "ok", "{name}: {verdict}");
    Ok(())
}

fn ensure_no_false_alarm(text: &str) -> Result<()> {
    for alarm in ["UNHEALTHY", "TROUBLE", "-formatZK", "df -h"] {
        ensure!(!text.contains(alarm), "{alarm} is in: {text}");
    }
    Ok(())
}

fn ensure_contains(text: &str, parts: &[&str]) -> Result<()> {
    for part in parts {
        ensure!(text.contains(part), "{part:?} is not in: {text}");
    }
    Ok(())
}

fn nameservice<'a>(report: &'a Value, name: &str) -> Result<&'a Value> {
    let mut all = report["nameservices"].as_array().into_iter().flatten();
    all.find(|one| one["nameservice"] == name).with_context(|| format!("no {name} in {report}"))
}

fn overview(server: SocketAddrV4) -> Result<Value> {
    Ok(serde_json::from_slice(&http_body(server, "/overview.json")?)?)
}

fn metrics(server: SocketAddrV4) -> Result<String> {
    Ok(String::from_utf8(http_body(server, "/metrics")?)?)
}

fn safe_mode_metric(nameservice: &str, value: u8) -> String {
    let labels = format!(r#"nameservice="{nameservice}",namenode="nn1",role="active""#);
    format!("zkfc_namenode_safe_mode{{{labels}}} {value}\n")
}
