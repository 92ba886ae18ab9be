//! A node that has missed a failover must not serve the old writer's uncommitted edits.

use std::path::Path;

use anyhow::{Context, Result, ensure};
use hadoop_conf::HostPort;
use hadoop_ipc::client::{ClientError, Identity, Target};
use hadoop_peers::file_system::FileSystemClient;
use hadoop_peers::journal_client::{Caller, JournalNodeClient};
use system_tests::bench::JournalWriter;
use system_tests::cluster::{Cluster, Load, NAMESERVICE};
use system_tests::hadoop::{NameNode, jmx_bean};
use system_tests::process::{WorkDir, wait_until};
use test_support::proxy::Proxy;
use tokio::runtime::Runtime;

use super::fixture::{REQUEST_ROLL, WAIT_TIMEOUT, builder, ensure_all, start_load};

const IN_PROGRESS_TAILING: &str = "dfs.ha.tail-edits.in-progress";
const UNCOMMITTED: &str = "/uncommitted";

#[test]
fn a_restarted_node_serves_no_uncommitted_edits() {
    WorkDir::run("restarts.stale_segment.restarted", |root| {
        let mut failover = MissedFailover::create(root, Tailing::Rpc)?;
        failover.cluster.journalnodes[0].terminate()?;
        failover.cluster.journalnodes[0].start()?;
        failover.tail_from_stale_node()?;
        let before = failover.ensure_not_served().context("before the heartbeat");
        failover.deliver_heartbeat()?;
        ensure_all([before, failover.ensure_not_served(), failover.fail_back()])
    });
}

#[test]
fn a_node_that_has_received_a_heartbeat_serves_no_uncommitted_edits() {
    WorkDir::run("restarts.stale_segment.heartbeat", |root| {
        let mut failover = MissedFailover::create(root, Tailing::Streaming)?;
        failover.deliver_heartbeat()?;
        let served = failover.ensure_not_served();
        ensure_all([served, failover.tail_from_stale_node().and_then(|()| failover.fail_back())])
    });
}

/// No NameNode tells jn1 about the failover, so it has to find out from its peers.
#[test]
fn a_node_that_no_writer_reaches_serves_no_uncommitted_edits() {
    WorkDir::run("restarts.stale_segment.uninformed", |root| {
        let mut failover = MissedFailover::create(root, Tailing::Rpc)?;
        failover.tail_from_stale_node()?;
        ensure_all([failover.ensure_not_served(), failover.fail_back()])
    });
}

/// The way in which a standby reads the in-progress segment from jn1 and jn2.
#[derive(PartialEq)]
enum Tailing {
    /// The standby calls `getJournaledEdits`, and applies either node's response.
    Rpc,
    /// jn2 refuses that call, as it does after a cache miss, so the standby streams the segments.
    Streaming,
}

/// A cluster in which nn1's last batch has reached only jn1, and nn2 has taken over without jn1.
struct MissedFailover {
    cluster: Cluster,
    /// The link from nn1 to each JournalNode.
    nn1_links: Vec<Proxy>,
    /// The link from nn2 to each JournalNode.
    nn2_links: Vec<Proxy>,
    /// The transaction ID that both NameNodes have used.
    reused_txid: u64,
    /// The writes that nn2 has acknowledged.
    load: Load,
}

impl MissedFailover {
    fn create(root: &Path, tailing: Tailing) -> Result<Self> {
        let mut cluster = builder(root)
            .set(IN_PROGRESS_TAILING, true)
            .set("dfs.ha.tail-edits.period", "200ms")
            .set(REQUEST_ROLL, false)
            // The syncer would race with the standby to replace the stale segment.
            .set("dfs.journalnode.enable.sync", false)
            .build()?;
        if tailing == Tailing::Streaming {
            let mut site = cluster.site().clone();
            cluster.journalnodes[1].configure(site.set(IN_PROGRESS_TAILING, false))?;
        }
        let nn1_links = route_through_proxies(&cluster, 0)?;
        let nn2_links = route_through_proxies(&cluster, 1)?;
        cluster.bring_up()?;
        cluster.mkdirs("/committed")?;
        cluster.await_all_equal()?;
        let reused_txid = cluster.namenodes[0].last_txid()? + 1;

        for link in [&nn1_links[1], &nn1_links[2], &nn2_links[0]] {
            link.block();
        }
        // Unlike Hadoop's client, this client does not retry.
        let address = HostPort::parse(&cluster.namenodes[0].rpc_address().to_string(), 0)?;
        let superuser = Identity::Claimed(Some("root".to_owned()));
        let client = FileSystemClient::new(&address, superuser, WAIT_TIMEOUT);
        let written = Runtime::new()?.block_on(client.create_private_directory(UNCOMMITTED));
        ensure!(written.is_err(), "nn1 acknowledged a write without a quorum");
        cluster.namenodes[0].daemon()?.await_exit(WAIT_TIMEOUT)?;
        wait_until("jn1 to have the uncommitted edit", WAIT_TIMEOUT, || {
            let files = cluster.journal_dirs()[0].contents()?;
            Ok(files.values().any(|bytes| has_uncommitted_edit(bytes)).then_some(()))
        })?;

        cluster.activate(1)?;
        let load = start_load(&cluster, "nn2")?;
        load.stop_without_failures()?;
        await_exclusion(&cluster.namenodes[1])?;
        Ok(Self { cluster, nn1_links, nn2_links, reused_txid, load })
    }

    /// Lets nn2 reach jn1. The heartbeat carries nn2's epoch and nn2's committed transaction ID.
    fn deliver_heartbeat(&self) -> Result<()> {
        self.nn2_links[0].unblock();
        let dirs = self.cluster.journal_dirs();
        let load = start_load(&self.cluster, "heartbeat")?;
        wait_until("jn1 to promise the epoch of nn2", WAIT_TIMEOUT, || {
            Ok((dirs[0].last_promised_epoch()? == dirs[1].last_promised_epoch()?).then_some(()))
        })?;
        load.stop_without_failures()?;
        ensure!(dirs[0].finalized()?.is_empty(), "jn1 has not missed the recovery");
        Ok(())
    }

    /// Starts nn1 as a standby that cannot reach jn3, so that each read needs the response of jn1.
    fn tail_from_stale_node(&mut self) -> Result<()> {
        self.nn1_links[1].unblock();
        self.cluster.namenodes[0].start(&[])?;
        let calls = |method| {
            let metric = format!(r#"journalnode_rpc_calls_total{{method="{method}"}}"#);
            self.cluster.journalnodes[0].metric(&metric).unwrap_or_default()
        };
        // The metric omits refused calls, after which the standby requests a manifest.
        let reads = || calls("getJournaledEdits") + calls("getEditLogManifest");
        let goal = reads() + 3.0;
        let standby = self.cluster.namenodes[0].daemon()?;
        standby.await_ready(
            "reading from jn1",
            WAIT_TIMEOUT,
            || Ok((reads() >= goal).then_some(())),
        )
    }

    fn ensure_not_served(&self) -> Result<()> {
        Runtime::new()?.block_on(async {
            ensure_all([self.ensure_not_in_edits().await, self.ensure_not_in_manifest().await])
        })
    }

    async fn ensure_not_in_edits(&self) -> Result<()> {
        let client = JournalWriter::new(&self.cluster.journalnodes[0], NAMESERVICE);
        for since in [self.reused_txid - 1, self.reused_txid] {
            let edits = match client.edits(since, 100).await {
                Err(ClientError::Remote(_)) => continue,
                response => response?.edit_log.unwrap_or_default(),
            };
            ensure!(!has_uncommitted_edit(&edits), "getJournaledEdits returns {UNCOMMITTED}");
        }
        Ok(())
    }

    /// A standby streams an in-progress segment up to the manifest's committed transaction.
    async fn ensure_not_in_manifest(&self) -> Result<()> {
        let address = self.cluster.journalnodes[0].rpc_address();
        let target = Target::new(address.ip().to_string(), address.port());
        let caller = (Caller::NameNode, Identity::Claimed(Some("root".to_owned())));
        let client = JournalNodeClient::new(target, NAMESERVICE, None, caller, WAIT_TIMEOUT);
        let manifest = client.manifest(1, true).await?.manifest;
        let committed = manifest.committed_txn_id.unwrap_or_default().cast_signed();
        let mut old_segments = manifest.logs.iter().filter(|it| it.start_tx_id < self.reused_txid);
        let is_offered = committed >= self.reused_txid.cast_signed()
            && old_segments.any(|segment| segment.end_tx_id >= self.reused_txid);
        ensure!(!is_offered, "getEditLogManifest offers txid {}: {manifest:?}", self.reused_txid);
        Ok(())
    }

    /// Makes nn1 active again, and checks that its namespace has exactly the acknowledged writes.
    fn fail_back(&self) -> Result<()> {
        self.nn1_links[2].unblock();
        self.cluster.deactivate(1)?;
        self.cluster.activate(0)?;
        ensure!(!self.cluster.exists(UNCOMMITTED)?, "nn1 has applied {UNCOMMITTED}");
        ensure!(self.cluster.exists("/committed")?, "nn1 has lost /committed");
        self.load.ensure_all_there(&self.cluster.namenodes[0].uri())
    }
}

/// Configures a NameNode to reach each JournalNode through a proxy.
fn route_through_proxies(cluster: &Cluster, namenode: usize) -> Result<Vec<Proxy>> {
    let proxies = cluster.journalnodes.iter().map(|node| Ok(Proxy::start(node.rpc_address())?));
    let proxies = proxies.collect::<Result<Vec<_>>>()?;
    let addresses: Vec<_> = proxies.iter().map(|proxy| proxy.address().to_string()).collect();
    let uri = format!("qjournal://{}/{NAMESERVICE}", addresses.join(";"));
    let mut site = cluster.site().clone();
    cluster.namenodes[namenode].configure(site.set("dfs.namenode.shared.edits.dir", uri))?;
    Ok(proxies)
}

/// Waits until the writer has excluded a node. Until then, the calls of the recovery may still be
/// queued for that node, and would repair its segment when the link is restored.
fn await_exclusion(writer: &NameNode) -> Result<()> {
    wait_until("the writer to exclude a node", WAIT_TIMEOUT, || {
        let bean = jmx_bean(writer.http_address(), "Hadoop:service=NameNode,name=NameNodeInfo")?;
        let status = bean["NameJournalStatus"].as_str().context("no journal status")?;
        Ok(status.contains("re-sync").then_some(()))
    })
}

fn has_uncommitted_edit(edits: &[u8]) -> bool {
    edits.windows(UNCOMMITTED.len()).any(|bytes| bytes == UNCOMMITTED.as_bytes())
}
