//! Uses a JournalNode as the NameNodes do.

use std::path::Path;
use std::time::Duration;

use anyhow::{Result, ensure};
use hadoop_process::host::ports::JOURNALNODE;
use system_tests::bench::{JournalWriter, LongLog};
use system_tests::hadoop::{JournalNode, JournalNodeKind, Site, http_body};
use tokio::runtime::{Builder, Runtime};
use tokio::time::timeout;

use crate::cases::{Case, NO_NEW_THREADS};
use crate::host::{HOST_DIR, Host, Kind};
use crate::trial::{CHECK_TIMEOUT, Subject, Workload};

const JOURNAL: &str = "ns";
const LOG: LongLog = LongLog { txns_per_segment: 0, body_bytes: 0 };

pub(crate) struct Journal {
    host: Host,
    clients: Clients,
    /// Whether the case prevents new threads, which only concurrent calls need.
    lacks_threads: bool,
    runtime: Runtime,
}

struct Clients {
    /// Only provides the ports.
    node: JournalNode,
    writer: JournalWriter,
    epoch: u64,
    segment: u64,
    /// The last transaction that was sent. A NameNode continues even if one node fails.
    sent: u64,
    acknowledged: u64,
    acknowledged_segment: u64,
}

impl Subject for Journal {
    const NAME: &str = "journalnode";

    fn create(kind: Kind, case: &Case, folder: &Path) -> Result<Self> {
        let node = JournalNode::new("ports", JournalNodeKind::Rust, folder)?;
        let mut site = Site::new();
        site.set("dfs.journalnode.rpc-address", node.rpc_address())
            .set("dfs.journalnode.http-address", node.http_address())
            .set("dfs.journalnode.edits.dir", format!("{HOST_DIR}/data/edits"))
            .set("dfs.ha.tail-edits.in-progress", true);
        let host = Host::create(JOURNALNODE, kind, &site, node.rpc_address().port(), folder)?;
        let writer = JournalWriter::new(&node, JOURNAL);
        let clients = Clients {
            node,
            writer,
            epoch: 1,
            segment: 0,
            sent: 0,
            acknowledged: 0,
            acknowledged_segment: 0,
        };
        // The worker notices closed connections between the checks.
        let runtime = Builder::new_multi_thread().worker_threads(1).enable_all().build()?;
        Ok(Self { host, clients, lacks_threads: case.name == NO_NEW_THREADS, runtime })
    }

    fn host(&mut self) -> &mut Host {
        &mut self.host
    }

    fn warm_up(&mut self) -> Result<()> {
        ["format", "roll", "finalize", "roll", "write"]
            .into_iter()
            .try_for_each(|name| self.check(name, CHECK_TIMEOUT))?;
        // The index opens in the background. Without this wait, a habit would hit a random step.
        self.host.run("await_index").map(drop)
    }

    fn checks(&mut self, workload: Workload) -> &'static [&'static str] {
        match workload {
            Workload::Steady => &["write", "tail", "list", "download"],
            Workload::Full if self.lacks_threads => &["concurrent", "finalize", "roll", "recover"],
            // After a restart within a habit, a node need not accept edits before the next roll.
            Workload::Full if self.host.run("was_restarted").is_err() => {
                &["write", "tail", "list", "download", "finalize", "roll", "recover", "resume"]
            }
            Workload::Full | Workload::Restarted => {
                &["list", "download", "roll", "recover", "resume"]
            }
        }
    }

    fn check(&mut self, name: &str, limit: Duration) -> Result<()> {
        self.host.run("is_running")?;
        self.runtime.block_on(async { timeout(limit, self.clients.run(name)).await? })
    }
}

impl Clients {
    async fn run(&mut self, name: &str) -> Result<()> {
        match name {
            "format" => {
                self.writer.format().await?;
                self.writer.new_epoch(self.epoch).await?;
            }
            "write" => self.write().await?,
            "tail" => ensure!(self.writer.edits(self.acknowledged, 1).await?.txn_count == 1),
            "list" => ensure!(self.writer.finalized_segments().await?.contains(&1)),
            "download" => {
                let storage = JournalWriter::storage_info();
                let path = format!("/getJournal?jid={JOURNAL}&segmentTxId=1&storageInfo={storage}");
                ensure!(http_body(self.node.http_address(), &path)?.ends_with(&LOG.records(1, 1)));
            }
            "finalize" => self.writer.finalize(self.segment, self.sent).await?,
            "roll" | "resume" => {
                self.sent += 1;
                self.segment = self.sent;
                self.writer.start_segment(self.segment).await?;
                self.send().await?;
            }
            "concurrent" => self.list_while_writing().await?,
            "recover" => self.recover().await?,
            _ => unreachable!("unknown check {name}"),
        }
        Ok(())
    }

    async fn write(&mut self) -> Result<()> {
        self.sent += 1;
        self.send().await
    }

    async fn list_while_writing(&mut self) -> Result<()> {
        let reader = JournalWriter::new(&self.node, JOURNAL);
        // Calls without a pause make `journalnode` dedicate a thread to the writer.
        for _ in 0..100 {
            self.write().await?;
        }
        let listing = tokio::spawn(async move { reader.finalized_segments().await });
        while !listing.is_finished() {
            self.write().await?;
        }
        ensure!(listing.await??.contains(&1));
        Ok(())
    }

    async fn send(&mut self) -> Result<()> {
        self.writer.write(LOG, self.segment, self.sent, 1).await?;
        self.acknowledged = self.sent;
        self.acknowledged_segment = self.segment;
        Ok(())
    }

    async fn recover(&mut self) -> Result<()> {
        let segment = self.acknowledged_segment;
        self.epoch += 1;
        self.writer.new_epoch(self.epoch).await?;
        let last = self.writer.prepare_recovery(segment).await?;
        ensure!(last >= self.acknowledged, "the acknowledged edits after {last} are missing");
        let source = format!("http://{}/", self.node.http_address());
        self.writer.accept_recovery(segment, last, source).await?;
        Ok(self.writer.finalize(segment, last).await?)
    }
}
