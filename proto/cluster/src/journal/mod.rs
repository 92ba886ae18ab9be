//! Read-only clients for the JournalNodes of a journal.

mod beans;
mod node_client;

use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use futures_util::future::join_all;
use hadoop_common::conf::HostPort;
use hadoop_common::internal::ExpectedTxids;
use hadoop_common::journal_nodes::SharedJournal;
use hadoop_common::overview::{
    Hours, Journal, JournalNode, JournalNodeState, JournalReport, Sources, Text,
};
use hadoop_common::tools::time::now_ms;
use hadoop_ipc::client::{ClientError, Identity, Target};
use tokio::time::sleep;

use crate::web::{Credentials, HttpClient};
use crate::{JAVA_LASTS, reason};

pub use beans::JournalBeans;
pub use node_client::{Caller, JournalNodeClient};

/// The time after which a node that is up to date has a transaction that another one reports as
/// committed.
const RECHECK_DELAY: Duration = Duration::from_millis(300);

/// The clients for the JournalNodes of a journal. They keep their connections, and the last reports
/// of silent nodes.
pub struct JournalReader {
    journal: SharedJournal,
    nameservice: String,
    caller: (Caller, Identity),
    http: Arc<HttpClient>,
    patience: Duration,
    nodes: Mutex<Arc<Vec<Node>>>,
}

impl JournalReader {
    /// Creates the clients without sending anything. Each waits this long for one answer.
    pub fn new(
        journal: SharedJournal,
        nameservice: &str,
        caller: (Caller, Identity),
        credentials: &Credentials,
        patience: Duration,
    ) -> Self {
        Self {
            journal,
            nameservice: nameservice.to_owned(),
            caller,
            http: Arc::new(HttpClient::new(patience / 2, credentials)),
            patience,
            nodes: Mutex::default(),
        }
    }

    /// Returns the clients of the nodes: new ones only if the nodes are others than before.
    async fn nodes(&self) -> Arc<Vec<Node>> {
        let resolved = self.journal.resolve_apart().await;
        // A name without an address is shown as a node that does not answer.
        let nodes = resolved.unwrap_or_else(|_| self.journal.written.clone()).journal_nodes;
        let mut known = self.nodes.lock().unwrap_or_else(PoisonError::into_inner);
        if !known.iter().map(|node| &node.address).eq(&nodes) {
            *known = Arc::new(nodes.into_iter().map(|address| self.node(address)).collect());
        }
        Arc::clone(&known)
    }

    fn node(&self, address: HostPort) -> Node {
        let client = JournalNodeClient::new(
            Target::new(address.host.clone(), address.port),
            &self.journal.written.journal_id,
            Some(self.nameservice.clone()),
            self.caller.clone(),
            self.patience,
        );
        Node { address, client, http: Arc::clone(&self.http), memory: Mutex::default() }
    }

    /// Queries all nodes. Their answers arrive at different times while a NameNode writes, so nodes
    /// that seem to be behind are queried again.
    pub async fn read(&self, sources: &Sources) -> (Journal, Option<Hours>) {
        let nodes = self.nodes().await;
        let mut reports = join_all(nodes.iter().map(|node| node.ask(0, sources))).await;
        let expected = ExpectedTxids::of(&reports);
        let committed = expected.highest();
        let is_behind =
            |report: &JournalReport| committed.is_some_and(|committed| report.is_behind(committed));
        if reports.iter().any(is_behind) {
            sleep(RECHECK_DELAY).await;
            let again = nodes.iter().zip(&mut reports).filter(|(_, report)| is_behind(report));
            let ask = async |(node, report): (&Node, &mut JournalReport)| {
                *report = node.ask(committed.unwrap_or(0), sources).await;
            };
            join_all(again.map(ask)).await;
        }
        let committed = expected.committed(&reports);
        Journal::of_reports(reports, committed)
    }
}

/// One JournalNode.
struct Node {
    address: HostPort,
    client: JournalNodeClient,
    http: Arc<HttpClient>,
    memory: Mutex<Memory>,
}

#[derive(Default)]
struct Memory {
    java_since: Option<Instant>,
    /// The last report, with its time.
    last: Option<(u64, JournalReport)>,
}

impl Node {
    /// Queries the node. `committed` is a transaction that it should have.
    async fn ask(&self, committed: u64, sources: &Sources) -> JournalReport {
        let asked_ms = now_ms();
        let answer = self.report(committed, sources).await.map_err(|error| reason(&error));
        sources.note(format!("JournalNode {}", self.address), &answer);
        let address: Text = self.address.to_string().into();
        self.memory(|memory| match answer {
            Ok(mut report) => {
                if report.at_ms > 0 {
                    sources.note_clock(&address, report.at_ms, asked_ms);
                }
                report.node.address = address;
                memory.last = Some((now_ms(), report.clone()));
                report
            }
            Err(why) => {
                let last = memory.last.clone();
                let as_of_ms = last.as_ref().map(|(at_ms, _)| *at_ms);
                let JournalReport { node, hours, .. } =
                    last.map_or_else(JournalReport::default, |(_, report)| report);
                let state = Some(JournalNodeState::Unreachable);
                let reason = Some(why.into());
                let node = JournalNode { address, state, reason, lag_txns: None, as_of_ms, ..node };
                JournalReport { node, hours, ..JournalReport::default() }
            }
        })
    }

    fn memory<T>(&self, access: impl FnOnce(&mut Memory) -> T) -> T {
        access(&mut self.memory.lock().unwrap_or_else(PoisonError::into_inner))
    }

    async fn report(
        &self,
        committed: u64,
        sources: &Sources,
    ) -> Result<JournalReport, ClientError> {
        let is_java = self.memory(|memory| memory.java_since);
        if is_java.is_none_or(|since| since.elapsed() >= JAVA_LASTS) {
            if let Some(mut report) = self.client.report().await? {
                let web = report.node.web_address.as_deref();
                let web = web.map(|web| self.client.web_address(Some(web), 0).into());
                report.node.web_address = web;
                return Ok(report);
            }
            self.memory(|memory| memory.java_since = Some(Instant::now()));
        }
        let node = JournalNode { java: Some(true), ..self.ask_java(committed, sources).await? };
        Ok(JournalReport { node, ..JournalReport::default() })
    }

    /// Queries Java's JournalNode. It reports the address of its web server, which has all other
    /// data; without that, only its last transaction is known.
    async fn ask_java(
        &self,
        committed: u64,
        sources: &Sources,
    ) -> Result<JournalNode, ClientError> {
        let state = match self.client.state().await {
            Err(ClientError::Remote(remote))
                if remote.exception.simple_name() == "JournalNotFormattedException" =>
            {
                let state = Some(JournalNodeState::NotFormatted);
                return Ok(JournalNode { state, ..JournalNode::default() });
            }
            state => state?,
        };
        let web = self.client.web_address(state.from_url.as_deref(), state.http_port);
        let beans = self.client.beans(&self.http, &web).await;
        sources.note(format!("web server of JournalNode {}", self.address), &beans);
        let node = match beans {
            Ok(beans) => beans.shown(),
            Err(_) => {
                let answer = self.client.manifest(committed, true).await?;
                let last = answer.manifest.logs.iter().map(|log| log.end_tx_id).max();
                JournalNode {
                    state: Some(JournalNodeState::Ok),
                    last_txid: last.filter(|txid| i64::try_from(*txid).is_ok()),
                    ..JournalNode::default()
                }
            }
        };
        let promised_epoch = Some(state.last_promised_epoch);
        Ok(JournalNode { promised_epoch, web_address: Some(web.into()), ..node })
    }
}
