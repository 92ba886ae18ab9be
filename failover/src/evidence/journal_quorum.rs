use std::collections::BTreeMap;
use std::time::Duration;

use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use hadoop_common::conf::{HostPort, QuorumJournalUri};
use hadoop_common::journal_nodes::SharedJournal;
use hadoop_ipc::net::resolve;
use hadoop_proto::Required;
use hadoop_proto::hdfs::{NamespaceInfoProto, VersionRequestProto, VersionResponseProto};
use hadoop_proto::qjournal::{
    GetJournalStateRequestProto, GetJournalStateResponseProto, JournalIdProto,
    NewEpochRequestProto, NewEpochResponseProto,
};
use tokio::time::{Instant, sleep, timeout_at};

use crate::engine::JournalNodeCount;
use crate::namenode::{BoundedClient, CallOptions, Fault, FaultKind, rpc_target};
use crate::settings::{Host, SystemHost};

const PROTOCOL: &str = "org.apache.hadoop.hdfs.qjournal.protocol.QJournalProtocol";

/// The timeout of each call.
/// If the epoch cannot be raised in time, the attempt uses neither the lease nor evidence. The
/// configured fencing methods still run.
const CALL_TIMEOUT: Duration = Duration::from_secs(10);

/// The pause before an unreachable JournalNode is called again, while the quorum is undecided.
const RETRY_INTERVAL: Duration = Duration::from_millis(500);

/// The substring of an error message that indicates that the JournalNode has already promised the
/// requested epoch or a higher one (`Journal.newEpoch`).
const STALE_EPOCH_ERROR: &str = "<= last promise";

/// The maximum number of attempts to obtain a higher epoch when racing with another writer.
const MAX_EPOCH_ATTEMPTS: usize = 3;

/// The JournalNodes of a shared journal, used to fence the journal's writer.
pub(crate) struct JournalQuorum {
    uri: SharedJournal,
    options: CallOptions,
    clients: Vec<BoundedClient>,
    journal: JournalIdProto,
    nameservice: String,
}

impl JournalQuorum {
    /// Creates a quorum that has no clients yet. `moved` resolves the JournalNodes and creates the
    /// clients.
    pub(crate) fn new(uri: &SharedJournal, nameservice: &str, options: &CallOptions) -> Self {
        Self {
            uri: uri.clone(),
            options: options.clone().without_retries().for_journalnodes(),
            clients: Vec::new(),
            journal: JournalIdProto { identifier: uri.written.journal_id.clone() },
            nameservice: nameservice.to_owned(),
        }
    }

    /// Returns a quorum with clients for the same journal on other JournalNodes.
    pub(crate) async fn relocated(&self, uri: SharedJournal) -> Option<Self> {
        let options = self.options.clone();
        let journal = self.journal.clone();
        let nameservice = self.nameservice.clone();
        Self { uri, options, clients: Vec::new(), journal, nameservice }.moved().await.ok()?
    }

    /// Resolves the JournalNodes again, and returns a quorum with clients for the current nodes.
    /// Returns `None` if the nodes have not changed.
    pub(crate) async fn moved(&self) -> Result<Option<Self>, String> {
        let uri = self.uri.resolve_apart().await.map_err(|why| why.to_string())?;
        let targets: Vec<_> = uri.journal_nodes.iter().map(rpc_target).collect();
        if self.clients.iter().map(BoundedClient::target).eq(&targets) {
            return Ok(None);
        }
        let client = |target| BoundedClient::new(PROTOCOL, target, &self.options);
        Ok(Some(Self {
            clients: targets.into_iter().map(client).collect(),
            uri: self.uri.clone(),
            options: self.options.clone(),
            journal: self.journal.clone(),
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

    /// Fails if a majority of JournalNodes is definitely unreachable. A JournalNode counts as
    /// reachable if it denies access to this caller or its name does not resolve, because the
    /// NameNode may have different credentials or may still have the address.
    pub(crate) async fn check_reachable(self, limit: Duration) -> Result<(), String> {
        let this = self.moved().await.ok().flatten().unwrap_or(self);
        let call = async |index: usize, delay: Option<Duration>| {
            if let Some(delay) = delay {
                sleep(delay).await;
            }
            (index, this.probe(&this.clients[index], limit).await)
        };
        let total = this.clients.len();
        let mut calls: FuturesUnordered<_> = (0..total).map(|index| call(index, None)).collect();
        let mut reachable = 0;
        let mut faults = BTreeMap::new();
        while let Some((index, result)) = calls.next().await {
            match result {
                Err(fault) if is_unreachable(&fault) => {
                    faults.insert(index, fault.to_string());
                    // This node may return long before the call to a hung node times out.
                    calls.push(call(index, Some(RETRY_INTERVAL)));
                }
                _ => {
                    faults.remove(&index);
                    reachable += 1;
                }
            }
            if reachable > total / 2 {
                break;
            } else if total - faults.len() <= total / 2 {
                let count = faults.len();
                let faults = faults.into_values().collect::<Vec<_>>().join("; ");
                return Err(format!("{count} of {total} JournalNodes are unreachable ({faults})"));
            }
        }
        Ok(())
    }

    /// Counts the JournalNodes that respond in time and without an error, until the count allows a
    /// failover at a stop. A node that denies access to this caller counts too.
    pub(crate) async fn count_available(self, limit: Duration) -> JournalNodeCount {
        let deadline = Instant::now() + limit;
        let Ok(Ok(Some(this))) = timeout_at(deadline, self.moved()).await else {
            let configured = self.uri().journal_nodes.len();
            return JournalNodeCount { configured, ..JournalNodeCount::default() };
        };
        let addresses_if_available = async |node: &BoundedClient| {
            let target = node.target();
            match tokio::join!(this.probe(node, limit), resolve(&target.host, target.port)) {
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

    async fn probe(
        &self,
        node: &BoundedClient,
        limit: Duration,
    ) -> Result<GetJournalStateResponseProto, Fault> {
        let request = self.state_request();
        let call_once = async || {
            // Connecting has its own short timeout, so that a healed partition is noticed soon.
            // A late ticket counts as denied access, so a slow KDC does not block a failover.
            node.connect_with_sasl_timeouts(limit, self.options.connect_timeout).await?;
            node.call(limit, "getJournalState", &request).await
        };
        // A node that closes the connection may have denied access or crashed. A second call shows
        // which.
        match call_once().await {
            Err(Fault { kind: FaultKind::Broken(_), .. }) => call_once().await,
            result => result,
        }
    }

    /// Returns the epoch that each JournalNode has promised, if the node responds in time. Calls
    /// `on_response` with the epochs so far whenever a call completes.
    pub(crate) async fn promised_epochs(
        &self,
        limit: Duration,
        on_response: impl Fn(&Vec<Option<u64>>),
    ) -> Vec<Option<u64>> {
        let request = self.state_request();
        let ask = async |(index, node): (usize, &BoundedClient)| {
            let state = node.call(limit, "getJournalState", &request).await;
            (index, state.ok().map(|state: GetJournalStateResponseProto| state.last_promised_epoch))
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
    ) -> Result<EpochPromise, String> {
        let this = self.moved().await?.unwrap_or(self);
        let mut failure = String::new();
        for _ in 0..MAX_EPOCH_ATTEMPTS {
            let before = this.highest_promise().await?;
            let epoch = before.checked_add(1).ok_or("the epoch has reached its maximum value")?;
            check_lease().await?;
            match this.new_epoch(namespace, epoch).await {
                Ok(()) => return Ok(EpochPromise { before, epoch }),
                Err(why) if why.contains(STALE_EPOCH_ERROR) => failure = why,
                Err(why) => return Err(why),
            }
        }
        Err(failure)
    }

    async fn highest_promise(&self) -> Result<i64, String> {
        let request = self.state_request();
        let states: Vec<GetJournalStateResponseProto> =
            self.majority("getJournalState", &request).await?;
        let highest = states.iter().map(|state| state.last_promised_epoch).max();
        i64::try_from(highest.unwrap_or(0))
            .map_err(|_| "the epoch has reached its maximum value".to_owned())
    }

    fn state_request(&self) -> GetJournalStateRequestProto {
        GetJournalStateRequestProto {
            jid: self.journal.clone(),
            name_service_id: Some(self.nameservice.clone()),
        }
    }

    async fn new_epoch(&self, namespace: &NamespaceInfoProto, epoch: i64) -> Result<(), String> {
        let request = NewEpochRequestProto {
            jid: self.journal.clone(),
            ns_info: namespace.clone(),
            epoch: epoch.unsigned_abs(),
            name_service_id: Some(self.nameservice.clone()),
        };
        self.majority::<_, NewEpochResponseProto>("newEpoch", &request).await.map(drop)
    }

    /// Returns the responses of a majority as soon as they have arrived.
    async fn majority<Req: hadoop_proto::Message, Resp: Required>(
        &self,
        method: &str,
        request: &Req,
    ) -> Result<Vec<Resp>, String> {
        let needed = self.clients.len() / 2 + 1;
        let calls = self.clients.iter().map(|node| node.call(CALL_TIMEOUT, method, request));
        let mut calls: FuturesUnordered<_> = calls.collect();
        let mut answers = Vec::new();
        let mut faults = Vec::<Fault>::new();
        while let Some(answer) = calls.next().await {
            match answer {
                Ok(answer) => answers.push(answer),
                Err(fault) => faults.push(fault),
            }
            if answers.len() == needed {
                return Ok(answers);
            }
        }
        let faults: Vec<_> = faults.iter().map(Fault::to_string).collect();
        Err(format!(
            "{method} succeeded on {} of {} JournalNodes, but a quorum requires {needed}: {}",
            answers.len(),
            self.clients.len(),
            faults.join("; ")
        ))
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

/// An epoch that a majority of JournalNodes has promised.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct EpochPromise {
    /// The highest epoch that the JournalNodes had previously promised.
    pub(crate) before: i64,
    /// The promised epoch.
    pub(crate) epoch: i64,
}

const NAMENODE_PROTOCOL: &str = "org.apache.hadoop.hdfs.server.protocol.NamenodeProtocol";

/// Reads the namespace information from a NameNode, which may be a standby. It is needed because
/// JournalNodes reject requests for another namespace.
pub(crate) async fn namespace_info(
    namenode: &HostPort,
    options: &CallOptions,
    limit: Duration,
) -> Result<NamespaceInfoProto, Fault> {
    let client = BoundedClient::new(NAMENODE_PROTOCOL, rpc_target(namenode), options);
    let answer: VersionResponseProto =
        client.call(limit, "versionRequest", &VersionRequestProto {}).await?;
    Ok(answer.info)
}

#[cfg(test)]
mod tests {
    use std::net::{IpAddr, SocketAddr};
    use std::sync::Arc;

    use hadoop_ipc::server::{Authorize, Server, ServerOptions};

    use super::*;

    struct DenyAll;

    impl Authorize for DenyAll {
        fn authorize(&self, _: Option<&str>, _: Option<&str>, _: IpAddr) -> Result<(), String> {
            Err("User zkfc is not authorized".to_owned())
        }
    }

    fn quorum_at(address: SocketAddr) -> JournalQuorum {
        let written = QuorumJournalUri::parse(&format!("qjournal://{address}/ns")).unwrap();
        let journal = SharedJournal { written, has_group_names: false };
        JournalQuorum::new(&journal, "ns", &CallOptions::new(None))
    }

    /// A proxy behaves like this if its JournalNode is down.
    #[tokio::test]
    async fn a_port_that_closes_every_connection_is_not_available() {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let quorum = quorum_at(listener.local_addr().unwrap());
        tokio::spawn(async move { while listener.accept().await.is_ok() {} });
        let expected = JournalNodeCount { configured: 1, ..JournalNodeCount::default() };
        assert_eq!(quorum.count_available(CALL_TIMEOUT).await, expected);
    }

    #[tokio::test]
    async fn a_journalnode_that_denies_access_counts_as_reachable() {
        let options = ServerOptions { authorize: Some(Arc::new(DenyAll)), ..Default::default() };
        let any_port = SocketAddr::from(([127, 0, 0, 1], 0));
        let server = Server::bind(any_port, options, Vec::new()).await.unwrap();
        let address = server.local_addr();
        let check = || quorum_at(address).check_reachable(CALL_TIMEOUT);
        let (stop, stopped) = tokio::sync::oneshot::channel::<()>();
        let serving = tokio::spawn(server.serve(async { stopped.await.unwrap_or_default() }));
        assert_eq!(check().await, Ok(()));

        drop(stop);
        serving.await.unwrap();
        let problem = check().await.unwrap_err();
        assert!(problem.starts_with("1 of 1 JournalNodes are unreachable"), "{problem}");
    }
}
