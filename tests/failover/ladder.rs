//! The migration steps of docs/swap.md and their rollback, under load on an HTTPS-only cluster.
//! After the last step, the active NameNode is killed while automatic failover is paused.

use std::net::SocketAddrV4;
use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use hadoop_health::overview::{Nameservice, Overview};
use hadoop_peers::state::SyncState;
use system_tests::cluster::{Cluster, Load};
use system_tests::hadoop::FailoverControllerKind::{self, Java, Rust};
use system_tests::hadoop::{
    FENCE_BY_COMMAND, FailoverController, JournalNode, JournalNodeKind, KeyStores, NameNode,
    StoreKind, http_body,
};
use system_tests::process::{Daemon, Launcher, PortLease, WorkDir, wait_until};

const WAIT_TIMEOUT: Duration = Duration::from_secs(60);

#[test]
fn each_migration_step_works_and_can_be_rolled_back() {
    WorkDir::run("failover.ladder", |root| {
        let [nn1, nn2] = [PortLease::take()?, PortLease::take()?];
        let mut cluster = Cluster::builder(root)
            .controllers([Java, Java])
            .journalnodes([JournalNodeKind::Java; 3])
            .set("dfs.ha.fencing.methods", FENCE_BY_COMMAND)
            .set("dfs.http.policy", "HTTPS_ONLY")
            .set("dfs.namenode.https-address.ns1.nn1", nn1.address())
            .set("dfs.namenode.https-address.ns1.nn2", nn2.address())
            .set("dfs.ha.zkfc.rs.http-address", "127.0.0.1:0")
            .build()?;
        serve_https(root, &cluster)?;
        cluster.bring_up()?;
        let load = cluster.start_and_await_load("ladder")?;
        let page = PortLease::take()?;
        let _observer = observe(root, &cluster, page.address())?;
        await_seen(page.address(), "nn1 is active.", |seen| {
            let [nn1, nn2] = seen.namenodes.as_slice() else { return false };
            let spare_namenodes =
                seen.verdict.as_ref().map(|verdict| verdict.margins.namenodes.spare);
            nn1.controller_java == Some(true)
                // An ordinary user may not check the health, and Hadoop's ZKFC does not report it.
                && (nn1.healthy, spare_namenodes) == (None, Some(Some(1)))
                && seen.journal.nodes.iter().all(|node| node.state == Some(Ok(SyncState::InSync)))
                && nn1.checkpoint_ms.is_some()
                && nn2.lag_txns.is_some()
                && seen.journal.nodes.iter().all(|node| node.last_write_ms.is_some())
        })?;
        // The archiver reads the site files of nn1, and must also use only HTTPS.
        cluster.namenodes[0].configure(cluster.site())?;
        cluster.archive().context("archive")?;
        serve_both(&cluster)?;
        cluster.namenodes[0].kill()?;
        await_seen(page.address(), "nn2 is active.", |seen| seen.failovers.len() == 1)?;
        cluster.recover(0)?;
        replace_journalnodes(&mut cluster, &load, JournalNodeKind::Rust)?;
        // Without any `zkfc-rs`, a JournalNode's overview page polls the NameNodes itself.
        ensure_journalnode_shows_lag(&cluster)?;
        replace_controllers(&mut cluster, 1, Rust)?;
        // The observer notices the swaps at once, and keeps the failover of Hadoop's ZKFC.
        await_seen(page.address(), "nn1 is active.", |seen| {
            seen.namenodes.iter().all(|node| node.controller_java == Some(false))
                && seen.journal.nodes.iter().all(|node| node.java == Some(false))
                && seen.failovers.iter().map(|failover| &*failover.to).eq(["ns1/nn1", "ns1/nn2"])
        })?;
        under_a_pause(&mut cluster, page.address())?;
        cluster.recover(1)?;
        replace_controllers(&mut cluster, 0, Java)?;
        ensure_status_mentions_unrecorded_failovers(&cluster)?;
        replace_journalnodes(&mut cluster, &load, JournalNodeKind::Java)?;
        let log = cluster.archive()?;
        ensure!(log.contains("timeline-1"), "{log}");
        cluster.conclude(&load, 1)
    });
}

/// Replaces the JournalNodes one by one, and rolls the edit log after each. nn2 must be active.
fn replace_journalnodes(cluster: &mut Cluster, load: &Load, kind: JournalNodeKind) -> Result<()> {
    for index in 0..cluster.journalnodes.len() {
        let node = &mut cluster.journalnodes[index];
        node.terminate()?;
        node.become_kind(kind);
        node.start()?;
        load.await_more(20)?;
        cluster.roll_at(1)?;
        cluster.await_all_in_sync()?;
    }
    Ok(())
}

/// Replaces the standby's controller, fails over, and then replaces the other controller.
fn replace_controllers(
    cluster: &mut Cluster,
    active: usize,
    kind: FailoverControllerKind,
) -> Result<()> {
    let replace = |controller: &mut FailoverController| {
        controller.terminate()?;
        controller.become_kind(kind);
        controller.start()
    };
    replace(&mut cluster.controllers[1 - active])?;
    fail_over(cluster, 1 - active)?;
    replace(&mut cluster.controllers[active])
}

fn fail_over(cluster: &Cluster, to: usize) -> Result<()> {
    cluster.client()?.fail_over(cluster.namenodes[1 - to].id(), cluster.namenodes[to].id())?;
    cluster.await_active(to)
}

fn ensure_status_mentions_unrecorded_failovers(cluster: &Cluster) -> Result<()> {
    wait_until("the note on the last failover", WAIT_TIMEOUT, || {
        let mut tool = Rust.command(&Launcher::here(), &cluster.controllers[0].conf_dir())?;
        let status = String::from_utf8(tool.arg("status").output()?.stdout)?;
        ensure!(status.contains("failovers by Hadoop's ZKFC are not recorded"), "{status}");
        Ok(Some(()))
    })
}

fn ensure_journalnode_shows_lag(cluster: &Cluster) -> Result<()> {
    let url = format!("https://{}/overview.json", cluster.journalnodes[0].http_address());
    wait_until("the standby's lag", WAIT_TIMEOUT, || {
        let page = Command::new("curl")
            .args(["--silent", "--insecure", "--noproxy", "*", &url])
            .output()?;
        let overview: Overview = serde_json::from_slice(&page.stdout)?;
        Ok(overview.nameservices[0].namenodes[0].lag_txns.map(drop))
    })
}

/// Gives each daemon a keystore, and a truststore for the other daemons.
fn serve_https(root: &Path, cluster: &Cluster) -> Result<()> {
    let stores = KeyStores::make(root)?;
    serve_both(cluster)?;
    let namenodes = cluster.namenodes.iter().map(NameNode::conf_dir);
    let journalnodes = cluster.journalnodes.iter().map(JournalNode::conf_dir);
    let controllers = cluster.controllers.iter().map(FailoverController::conf_dir);
    let mut folders = namenodes.chain(journalnodes).chain(controllers);
    folders.try_for_each(|folder| stores.write(&folder, StoreKind::Pkcs12))
}

/// Configures the NameNodes to also serve HTTP, which the tests use.
fn serve_both(cluster: &Cluster) -> Result<()> {
    let mut site = cluster.site().clone();
    site.set("dfs.http.policy", "HTTP_AND_HTTPS");
    cluster.namenodes.iter().try_for_each(|namenode| namenode.configure(&site))
}

fn observe(root: &Path, cluster: &Cluster, page: SocketAddrV4) -> Result<Daemon> {
    let mut command = Rust.command(&Launcher::default(), &cluster.controllers[0].conf_dir())?;
    command.env("HADOOP_USER_NAME", "alice").args(["observe", "--listen", &page.to_string()]);
    Daemon::spawn("observer", command, &root.join("observer.log"))
}

/// Waits until the page has this headline and data.
fn await_seen(
    page: SocketAddrV4,
    headline: &str,
    is_whole: impl Fn(&Nameservice) -> bool,
) -> Result<()> {
    wait_until(headline, WAIT_TIMEOUT, || {
        let overview: Overview = serde_json::from_slice(&http_body(page, "/overview.json")?)?;
        let seen = &overview.nameservices[0];
        let verdict = seen.verdict.as_ref().context("no verdict")?;
        ensure!(&*verdict.headline == headline && is_whole(seen), "{seen:#?}");
        Ok(Some(()))
    })
}

/// Pauses automatic failover. A planned failover still works. After the active NameNode is killed,
/// no standby takes over, and the page, `status`, the metrics and `/ready` all report that. The
/// outage is measured from the kill, not from the end of the pause.
fn under_a_pause(cluster: &mut Cluster, page: SocketAddrV4) -> Result<()> {
    let tool = |cluster: &Cluster, arguments: &[&str]| {
        Ok::<_, anyhow::Error>(cluster.controllers[0].run(arguments)?.code())
    };
    ensure!(tool(cluster, &["pause", "--reason", "new disks"])? == Some(0));
    (0..2).try_for_each(|controller| cluster.await_logged(controller, "paused by"))?;
    fail_over(cluster, 1)?;
    cluster.namenodes[1].kill()?;
    let killed = Instant::now();
    await_seen(page, "No NameNode is active.", |seen| {
        let verdict = seen.verdict.as_ref();
        verdict.is_some_and(|verdict| {
            verdict.sentence.contains("is paused, so no standby will take over")
        })
    })?;
    ensure!(tool(cluster, &["status"])? == Some(1));
    let metrics = String::from_utf8(http_body(page, "/metrics")?)?;
    ensure!(metrics.contains("zkfc_active_namenodes{nameservice=\"ns1\"} 0\n"), "{metrics}");
    let controller = cluster.controllers[0].http_address()?;
    wait_until("/ready to say no", WAIT_TIMEOUT, || {
        Ok(http_body(controller, "/ready").is_err().then_some(()))
    })?;
    // The failover can complete before `resume` has exited.
    let outage = killed.elapsed();
    ensure!(tool(cluster, &["resume"])? == Some(0));
    cluster.await_active(0)?;
    await_seen(page, "nn1 is active.", |seen| {
        let last = &seen.failovers[0];
        let total_ms = last.phases.total_ms.unwrap_or(0);
        last.why.contains("nn2 failed") && u128::from(total_ms) >= outage.as_millis()
    })
}
