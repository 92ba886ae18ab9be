use std::time::Duration;

use futures_util::StreamExt;
use futures_util::future::try_join_all;
use futures_util::stream::FuturesUnordered;
use hadoop_conf::journal_nodes::SharedJournal;
use hadoop_conf::{HostPort, QuorumJournalUri, majority};
use hadoop_ipc::client::ClientError;
use hadoop_ipc::net::resolve;
use hadoop_peers::journal_client::{JournalNodeClient, Q_JOURNAL_PROTOCOL};
use hadoop_peers::refusal::{is_not_formatted, is_stale_epoch};
use hadoop_peers::state::TEST_DISK_METHOD;
use hadoop_proto::hdfs::NamespaceInfoProto;
use tokio::time::{Instant, sleep, sleep_until, timeout_at};

use super::node_report::{HadoopNodes, NodeReport};
use super::node_status::{NodeStatus, judge_quorum};
use crate::election::JournalNodeCount;
use crate::namenode::{CallOptions, Fault, FaultKind, rpc_target};
use crate::settings::{Host, SystemHost};

/// The timeout of each call.
/// If the epoch cannot be raised in time, the attempt does not use the lease. The
/// configured fencing methods still run.
const CALL_TIMEOUT: Duration = Duration::from_secs(10);

/// The pause before an unavailable JournalNode is called again, while the quorum is undecided.
const RETRY_INTERVAL: Duration = Duration::from_millis(500);

/// How long a test write waits for the responses of the other JournalNodes. If all nodes respond, no
/// test is needed, and a test on a slow disk would delay the new active NameNode's first call.
const TEST_WRITE_DELAY: Duration = Duration::from_millis(50);

/// The maximum number of attempts to obtain a higher epoch when racing with another writer.
const MAX_EPOCH_ATTEMPTS: usize = 3;

/// A call that has failed on so many JournalNodes that no majority has responded.
struct NoMajority {
    message: String,
    /// Whether a node has refused the call because it has promised the same or a higher epoch.
    is_epoch_stale: bool,
}

/// The end of a JournalNode's log. A later end compares as greater.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct JournalEnd {
    pub(crate) txid: u64,
    pub(crate) is_finalized: bool,
}

/// The JournalNodes of a shared journal, used to fence the journal's writer.
pub(crate) struct JournalQuorum {
    uri: SharedJournal,
    options: CallOptions,
    clients: Vec<JournalNodeClient>,
    journal_id: String,
    nameservice: String,
}

impl JournalQuorum {
    /// Creates a quorum that has no clients yet. `moved` resolves the JournalNodes and creates the
    /// clients.
    pub(crate) fn new(uri: &SharedJournal, nameservice: &str, options: &CallOptions) -> Self {
        Self {
            uri: uri.clone(),
            options: options.clone().for_journalnodes(),
            clients: Vec::new(),
            journal_id: uri.written.journal_id.clone(),
            nameservice: nameservice.to_owned(),
        }
    }

    /// Returns a quorum with clients for the same journal on other JournalNodes.
    pub(crate) async fn relocated(&self, uri: SharedJournal) -> Option<Self> {
        let options = self.options.clone();
        let journal_id = self.journal_id.clone();
        let nameservice = self.nameservice.clone();
        Self { uri, options, clients: Vec::new(), journal_id, nameservice }.moved().await.ok()?
    }

    /// Resolves the JournalNodes again, and returns a quorum with clients for the current nodes.
    /// Returns `None` if the nodes have not changed.
    pub(crate) async fn moved(&self) -> Result<Option<Self>, String> {
        let uri = self.uri.resolve_apart().await.map_err(|why| why.to_string())?;
        let targets: Vec<_> = uri.journal_nodes.iter().map(rpc_target).collect();
        if self.clients.iter().map(JournalNodeClient::target).eq(&targets) {
            return Ok(None);
        }
        let client = |target| {
            let nameservice = Some(self.nameservice.clone());
            let options = self.options.client(Q_JOURNAL_PROTOCOL);
            JournalNodeClient::with_options(target, &self.journal_id, nameservice, options)
                .within(CALL_TIMEOUT)
        };
        Ok(Some(Self {
            clients: targets.into_iter().map(client).collect(),
            uri: self.uri.clone(),
            options: self.options.clone(),
            journal_id: self.journal_id.clone(),
            nameservice: self.nameservice.clone(),
        }))
    }

    /// Returns the address of the journal, as it was configured.
    pub(crate) fn uri(&self) -> &QuorumJournalUri {
        &self.uri.written
    }

    /// Returns the addresses of the JournalNodes, in the order in which their epochs are returned.
    pub(crate) fn nodes(&self) -> Vec<String> {
        self.clients.iter().map(|client| client.target().to_string()).collect()
    }

    /// Fails if [`judge_quorum`] finds that no majority can write. A JournalNode counts as available
    /// if it denies access to this caller or its name does not resolve, because the NameNode may have
    /// different credentials or may still have the address. Without a `write_timeout`, no node is
    /// asked for a test write.
    pub(crate) async fn check_available(
        self,
        limit: Duration,
        write_timeout: Option<Duration>,
        hadoop_nodes: &HadoopNodes,
    ) -> Result<(), String> {
        let this = self.moved().await.ok().flatten().unwrap_or(self);
        let advance = async |index: usize, known: NodeStatus, delay: Duration| {
            if !delay.is_zero() {
                sleep(delay).await;
            }
            let node = &this.clients[index];
            let mut has_journal = false;
            let status = match (known, write_timeout) {
                (NodeStatus::Untested, Some(timeout)) => this.await_write(node, timeout).await,
                (NodeStatus::Untested, None) => Ok(NodeStatus::Writable),
                _ => this.report_within(node, limit, hadoop_nodes).await.map(|report| {
                    has_journal = report.has_journal == Some(true);
                    report.status(node.target())
                }),
            };
            let status = status.unwrap_or_else(|fault| match is_unreachable(&fault) {
                true => NodeStatus::Missing(fault.to_string()),
                false => NodeStatus::Writable,
            });
            (index, status, has_journal)
        };
        let mut is_journal_found = false;
        let mut nodes = vec![NodeStatus::Pending; this.clients.len()];
        let first_call = |index| advance(index, NodeStatus::Pending, Duration::ZERO);
        let mut calls: FuturesUnordered<_> = (0..nodes.len()).map(first_call).collect();
        while let Some((index, status, has_journal)) = calls.next().await {
            nodes[index] = status.clone();
            is_journal_found |= has_journal;
            if let Some(verdict) = judge_quorum(&nodes, is_journal_found) {
                return verdict;
            }
            let may_skip_test =
                write_timeout.is_some() && !nodes.iter().any(|it| it.is_missing(is_journal_found));
            let delay = match status {
                // This node may return long before the call to a hung node times out.
                NodeStatus::Missing(_) => RETRY_INTERVAL,
                NodeStatus::Untested if may_skip_test => TEST_WRITE_DELAY,
                NodeStatus::Untested => Duration::ZERO,
                _ => continue,
            };
            calls.push(advance(index, status, delay));
        }
        Ok(())
    }

    /// Counts the JournalNodes that show in time that they can write, until the count allows a
    /// failover at a stop. A node that denies access to this caller counts too.
    pub(crate) async fn count_available(self, limit: Duration) -> JournalNodeCount {
        let deadline = Instant::now() + limit;
        let Ok(Ok(Some(this))) = timeout_at(deadline, self.moved()).await else {
            let configured = self.uri().journal_nodes.len();
            return JournalNodeCount { configured, ..JournalNodeCount::default() };
        };
        let addresses_if_available = async |node: &JournalNodeClient| {
            let target = node.target();
            match tokio::join!(this.can_write(node, limit), resolve(&target.host, target.port)) {
                (Ok(false), _) => None,
                (Err(fault), _) if fault.kind != FaultKind::AccessDenied => None,
                (_, addresses) => addresses.ok(),
            }
        };
        let mut calls = FuturesUnordered::new();
        for node in &this.clients {
            calls.push(addresses_if_available(node));
        }
        let mut count = JournalNodeCount { configured: calls.len(), ..JournalNodeCount::default() };
        let host = SystemHost::default();
        while !count.allows_failover_at_stop()
            && let Ok(Some(addresses)) = timeout_at(deadline, calls.next()).await
        {
            match addresses {
                Some(all) if all.iter().any(|it| host.is_local(it.ip())) => count.on_this_host += 1,
                Some(_) => count.on_other_hosts += 1,
                None => {}
            }
        }
        count
    }

    /// Whether the node shows in time that it can write the journal.
    async fn can_write(&self, node: &JournalNodeClient, limit: Duration) -> Result<bool, Fault> {
        match self.report_within(node, limit, &HadoopNodes::default()).await?.status(node.target())
        {
            NodeStatus::Untested => self.test_write(node, limit).await.map(|()| true),
            status => Ok(status == NodeStatus::Writable),
        }
    }

    async fn report_within(
        &self,
        node: &JournalNodeClient,
        limit: Duration,
        hadoop_nodes: &HadoopNodes,
    ) -> Result<NodeReport, Fault> {
        let report = self.report(&node.within(limit), hadoop_nodes).await;
        report.map_err(|error| Fault::new(node.target(), error))
    }

    /// Makes the node write and sync. A node of a release without that test passes.
    async fn test_write(&self, node: &JournalNodeClient, limit: Duration) -> Result<(), Fault> {
        let node = node.within(limit);
        let result = self.probe(&node, || node.call_extension(TEST_DISK_METHOD)).await;
        result.map(drop).map_err(|error| Fault::new(node.target(), error))
    }

    /// Repeats the test write until `timeout` has passed. A node rejects the test while an earlier
    /// disk operation is running, whereas a NameNode's call would wait for that operation.
    async fn await_write(
        &self,
        node: &JournalNodeClient,
        timeout: Duration,
    ) -> Result<NodeStatus, Fault> {
        let deadline = Instant::now() + timeout;
        loop {
            let begun = Instant::now();
            let fault = match self.test_write(node, deadline - begun).await {
                Ok(()) => return Ok(NodeStatus::Writable),
                Err(fault) if matches!(fault.kind, FaultKind::Remote | FaultKind::TimedOut) => {
                    fault
                }
                Err(fault) => return Err(fault),
            };
            sleep_until(deadline.min(begun + RETRY_INTERVAL)).await;
            if Instant::now() >= deadline {
                let Fault { target, message, .. } = fault;
                return Ok(NodeStatus::Unwritable(format!(
                    "{target}: the node has not completed a test write within {timeout:?}: \
                     {message}"
                )));
            }
        }
    }

    /// Returns what the node reports about itself. Hadoop's JournalNode shows only that it responds
    /// and has the journal.
    async fn report(
        &self,
        node: &JournalNodeClient,
        hadoop_nodes: &HadoopNodes,
    ) -> Result<NodeReport, ClientError> {
        if !hadoop_nodes.contains(node.target()) {
            match self.probe(node, || node.report()).await? {
                Some(report) => return Ok(report.into()),
                None => hadoop_nodes.insert(node.target()),
            }
        }
        let has_journal = match self.probe(node, || node.state()).await {
            Ok(_) => Some(true),
            Err(error) if is_not_formatted(&error) => Some(false),
            Err(error) => return Err(error),
        };
        Ok(NodeReport { obstacle: None, has_journal, is_from_hadoop: true })
    }

    async fn probe<T, F: Future<Output = Result<T, ClientError>>>(
        &self,
        node: &JournalNodeClient,
        call: impl Fn() -> F,
    ) -> Result<T, ClientError> {
        let call_once = async || {
            // Connecting has its own short timeout, so that a healed partition is noticed soon.
            // A late ticket counts as denied access, so a slow KDC does not block a failover.
            node.connect(self.options.connect_timeout).await?;
            call().await
        };
        // A node that closes the connection may have denied access or crashed. A second call shows
        // which.
        match call_once().await {
            Err(ClientError::Closed(_)) => call_once().await,
            result => result,
        }
    }

    /// Whether every JournalNode confirms that its log ends before `txid`. The first node that has the
    /// transaction or fails decides, so a silent node causes no delay for a healthy standby.
    pub(crate) async fn ends_before(self, txid: u64) -> bool {
        let Ok(Some(this)) = self.moved().await else { return false };
        let confirm = async |node| Self::node_ends_before(node, txid).await.then_some(()).ok_or(());
        try_join_all(this.clients.iter().map(confirm)).await.is_ok()
    }

    /// Returns the latest end that a majority of JournalNodes is known to have reached, if that end
    /// is not before `since`. Hadoop's JournalNode reads its in-progress segment for this call.
    pub(crate) async fn majority_end(self, since: u64) -> Option<JournalEnd> {
        let this = self.moved().await.ok()??;
        let read = async |node: &JournalNodeClient| {
            let logs = node.manifest(since, true).await.ok()?.manifest.logs;
            let ends = logs.iter().map(|log| JournalEnd {
                txid: log.end_tx_id.max(log.start_tx_id.saturating_sub(1)),
                is_finalized: !log.is_in_progress(),
            });
            // Hadoop lists an empty segment with a negative end.
            ends.filter(|end| end.txid.cast_signed() > 0).max()
        };
        let mut calls = FuturesUnordered::new();
        for node in &this.clients {
            calls.push(read(node));
        }
        let last_needed = majority(calls.len()) - 1;
        let mut ends = Vec::new();
        while let Some(end) = calls.next().await {
            ends.extend(end);
            ends.sort_unstable_by(|one, other| other.cmp(one));
            // If a majority agrees, the remaining nodes cannot change the result.
            if ends.get(last_needed).is_some_and(|end| *end == ends[0]) {
                break;
            }
        }
        ends.get(last_needed).copied()
    }

    /// A node without edits confirms nothing, because a new journal continues from any fsimage.
    async fn node_ends_before(node: &JournalNodeClient, txid: u64) -> bool {
        let mut end = 0;
        // The cheapest list comes first. Hadoop's JournalNode reads its in-progress segment in order
        // to list it. Only the last list shows where the log ends.
        for (since, in_progress_ok) in [(txid, false), (txid, true), (0, true)] {
            let Ok(listed) = node.manifest(since, in_progress_ok).await else { return false };
            let logs = listed.manifest.logs.iter();
            let ends = logs.map(|log| log.end_tx_id.max(log.start_tx_id.saturating_sub(1)));
            end = ends.max().unwrap_or(0);
            if end >= txid {
                return false;
            }
        }
        end > 0
    }

    /// Returns the epoch that each JournalNode has promised, if the node responds in time. Calls
    /// `on_response` with the epochs so far whenever a call completes.
    pub(crate) async fn promised_epochs(
        &self,
        limit: Duration,
        on_response: impl Fn(&Vec<Option<u64>>),
    ) -> Vec<Option<u64>> {
        let ask = async |(index, node): (usize, &JournalNodeClient)| {
            let state = node.within(limit).state().await;
            (index, state.ok().map(|state| state.last_promised_epoch))
        };
        let mut calls: FuturesUnordered<_> = self.clients.iter().enumerate().map(ask).collect();
        let mut epochs = vec![None; self.clients.len()];
        while let Some((index, epoch)) = calls.next().await {
            epochs[index] = epoch;
            on_response(&epochs);
        }
        epochs
    }

    /// Makes a majority of JournalNodes promise an epoch that no writer uses
    /// (`QuorumJournalManager.createNewUniqueEpoch`). From then on, no earlier writer can reach a
    /// majority. The next active NameNode chooses an even higher epoch. `check_lease` is called in
    /// each round, immediately before the promises are requested.
    pub(crate) async fn promise<F: Future<Output = Result<(), String>>>(
        self,
        namespace: &NamespaceInfoProto,
        check_lease: impl Fn() -> F,
    ) -> Result<i64, String> {
        let this = self.moved().await?.unwrap_or(self);
        let mut failure = String::new();
        for _ in 0..MAX_EPOCH_ATTEMPTS {
            let before = this.highest_promise().await?;
            let epoch = before.checked_add(1).ok_or("the epoch has reached its maximum value")?;
            check_lease().await?;
            let new_epoch =
                |node| JournalNodeClient::new_epoch(node, namespace, epoch.unsigned_abs());
            match this.majority("newEpoch", new_epoch).await {
                Ok(_) => return Ok(epoch),
                Err(NoMajority { message, is_epoch_stale: true }) => failure = message,
                Err(NoMajority { message, .. }) => return Err(message),
            }
        }
        Err(failure)
    }

    async fn highest_promise(&self) -> Result<i64, String> {
        let states = self.majority("getJournalState", JournalNodeClient::state).await;
        let states = states.map_err(|failure| failure.message)?;
        let highest = states.iter().map(|state| state.last_promised_epoch).max();
        i64::try_from(highest.unwrap_or(0))
            .map_err(|_| "the epoch has reached its maximum value".to_owned())
    }

    /// Returns the responses of a majority as soon as they have arrived.
    async fn majority<'a, T, F: Future<Output = Result<T, ClientError>>>(
        &'a self,
        method: &str,
        call: impl Fn(&'a JournalNodeClient) -> F,
    ) -> Result<Vec<T>, NoMajority> {
        let needed = majority(self.clients.len());
        let mut calls = FuturesUnordered::new();
        for node in &self.clients {
            let response = call(node);
            calls.push(async move { (node.target(), response.await) });
        }
        let mut answers = Vec::new();
        let mut faults = Vec::new();
        let mut is_epoch_stale = false;
        while let Some((target, answer)) = calls.next().await {
            match answer {
                Ok(answer) => answers.push(answer),
                Err(error) => {
                    is_epoch_stale |= is_stale_epoch(&error);
                    faults.push(Fault::new(target, error).to_string());
                }
            }
            if answers.len() == needed {
                return Ok(answers);
            }
        }
        let message = format!(
            "{method} succeeded on {} of {} JournalNodes, but a quorum requires {needed}: {}",
            answers.len(),
            self.clients.len(),
            faults.join("; ")
        );
        Err(NoMajority { message, is_epoch_stale })
    }
}

/// Returns the journal on the JournalNodes that a lease lists; `None` if it lists no valid nodes.
pub(crate) fn journal_of_lease(
    configured: &QuorumJournalUri,
    nodes: &[String],
) -> Option<SharedJournal> {
    let parse = |node: &String| {
        let (host, port) = node.rsplit_once(':')?;
        Some(HostPort { host: host.to_owned(), port: port.parse().ok()? })
    };
    let journal_nodes: Vec<_> = nodes.iter().map(parse).collect::<Option<_>>()?;
    let written = QuorumJournalUri { journal_nodes, ..configured.clone() };
    (!nodes.is_empty()).then_some(SharedJournal { written, has_group_names: false })
}

fn is_unreachable(fault: &Fault) -> bool {
    fault.is_silence() || fault.kind == FaultKind::Refused
}

#[cfg(test)]
mod tests;
