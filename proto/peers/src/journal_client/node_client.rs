use std::sync::Arc;
use std::time::Duration;

use hadoop_conf::HostPort;
use hadoop_ipc::call::class_name::{AUTHORIZATION, RPC_NO_SUCH_PROTOCOL};
use hadoop_ipc::client::{
    Client, ClientError, ClientOptions, Identity, Target, connect_with_sasl_timeouts,
};
use hadoop_proto::hdfs::{NamespaceInfoProto, StorageInfoProto};
use hadoop_proto::qjournal::{
    GetEditLogManifestRequestProto, GetEditLogManifestResponseProto, GetJournalCTimeRequestProto,
    GetJournalCTimeResponseProto, GetJournalStateRequestProto, GetJournalStateResponseProto,
    GetJournaledEditsRequestProto, GetJournaledEditsResponseProto, GetStorageInfoRequestProto,
    IsFormattedRequestProto, IsFormattedResponseProto, JournalIdProto, NewEpochRequestProto,
    NewEpochResponseProto,
};
use hadoop_proto::{JsonProto, Message, Required};
use hyper::header::{HeaderMap, HeaderName, HeaderValue};

use super::JournalBeans;
use crate::is_unknown_method;
use crate::poll_error::of_page;
use crate::state::JournalReport;
use crate::state::{
    ArchiveReport, ArchiverStartReport, ArchiverStatus, KEEP_JOURNAL_METHOD, KeepJournalRequest,
    PollError, PollErrorKind, Polled, Text,
};
use crate::web::HttpClient;

/// The protocol of a journal's writer and readers.
pub const Q_JOURNAL_PROTOCOL: &str = "org.apache.hadoop.hdfs.qjournal.protocol.QJournalProtocol";
const INTER_Q_JOURNAL_PROTOCOL: &str =
    "org.apache.hadoop.hdfs.qjournal.protocol.InterQJournalProtocol";

/// The kind of client that calls a JournalNode. With Kerberos and service-level authorization, each
/// kind is authorized for a different protocol.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Caller {
    /// A NameNode, a controller or an operator.
    NameNode,
    /// Another JournalNode.
    JournalNode,
}

/// A client for one journal on one JournalNode. Its callers choose the timeouts and the identity,
/// and decide whether to repeat a call. Clones share their connections.
#[derive(Clone)]
pub struct JournalNodeClient {
    journal: JournalIdProto,
    nameservice: Option<String>,
    /// `QJournalProtocol`.
    writers: Arc<Client>,
    /// The additional clients that are used if the caller is a JournalNode.
    peers: Option<Arc<PeerClients>>,
    rpc_timeout: Duration,
}

struct PeerClients {
    /// `InterQJournalProtocol`.
    inter: Client,
    /// `QJournalProtocol` on a separate connection, for Hadoop 2, which lacks
    /// `InterQJournalProtocol`.
    hadoop_2: Client,
}

impl JournalNodeClient {
    /// Creates a client that applies the given timeout to each call. It connects on the first call.
    pub fn new(
        target: Target,
        journal: &str,
        nameservice: Option<String>,
        (caller, identity): (Caller, Identity),
        rpc_timeout: Duration,
    ) -> Self {
        let client = |protocol: &str, connection_protocol: &str| {
            let options = ClientOptions {
                connect_timeout: rpc_timeout,
                call_timeout: rpc_timeout,
                connection_protocol: connection_protocol.to_owned(),
                ..ClientOptions::new(protocol, 1, identity.clone())
            };
            Client::new(target.clone(), options)
        };
        let (writers, peers) = match caller {
            Caller::NameNode => (client(Q_JOURNAL_PROTOCOL, Q_JOURNAL_PROTOCOL), None),
            Caller::JournalNode => {
                let peers = PeerClients {
                    inter: client(INTER_Q_JOURNAL_PROTOCOL, INTER_Q_JOURNAL_PROTOCOL),
                    hadoop_2: client(Q_JOURNAL_PROTOCOL, Q_JOURNAL_PROTOCOL),
                };
                (client(Q_JOURNAL_PROTOCOL, INTER_Q_JOURNAL_PROTOCOL), Some(Arc::new(peers)))
            }
        };
        let journal = JournalIdProto { identifier: journal.to_owned() };
        Self { journal, nameservice, writers: Arc::new(writers), peers, rpc_timeout }
    }

    /// Creates a client for a [`Caller::NameNode`] that has its own options for
    /// [`Q_JOURNAL_PROTOCOL`].
    pub fn with_options(
        target: Target,
        journal: &str,
        nameservice: Option<String>,
        options: ClientOptions,
    ) -> Self {
        Self {
            journal: JournalIdProto { identifier: journal.to_owned() },
            nameservice,
            rpc_timeout: options.call_timeout,
            writers: Arc::new(Client::new(target, options)),
            peers: None,
        }
    }

    /// Returns a client that uses the same connections, with another timeout for each call.
    #[must_use]
    pub fn within(&self, rpc_timeout: Duration) -> Self {
        Self { rpc_timeout, ..self.clone() }
    }

    /// Connects within the connect timeout, unless a connection is open. Each SASL response may take
    /// as long as a call, and the Kerberos ticket has its own timeout.
    pub async fn connect(&self, ticket_timeout: Duration) -> Result<(), ClientError> {
        connect_with_sasl_timeouts(&self.writers, self.rpc_timeout, ticket_timeout).await
    }

    /// Returns the address of the JournalNode.
    pub fn target(&self) -> &Target {
        self.writers.target()
    }

    pub(super) fn journal_id(&self) -> &str {
        &self.journal.identifier
    }

    /// Whether the journal is formatted on this JournalNode.
    pub async fn is_formatted(&self) -> Result<bool, ClientError> {
        let request = IsFormattedRequestProto {
            jid: self.journal.clone(),
            name_service_id: self.nameservice.clone(),
        };
        let answer: IsFormattedResponseProto = self.call("isFormatted", &request).await?;
        Ok(answer.is_formatted)
    }

    /// Returns the promised epoch and the address of the web server.
    pub async fn state(&self) -> Result<GetJournalStateResponseProto, ClientError> {
        self.call("getJournalState", &self.state_request()).await
    }

    /// Makes the node promise `epoch`. From then on, the node rejects all earlier writers.
    pub async fn new_epoch(
        &self,
        namespace: &NamespaceInfoProto,
        epoch: u64,
    ) -> Result<NewEpochResponseProto, ClientError> {
        let request = NewEpochRequestProto {
            jid: self.journal.clone(),
            ns_info: namespace.clone(),
            epoch,
            name_service_id: self.nameservice.clone(),
        };
        self.call("newEpoch", &request).await
    }

    /// Returns at most `max_txns` edits from the node's cache, starting with transaction `since`.
    pub async fn journaled_edits(
        &self,
        since: u64,
        max_txns: u32,
    ) -> Result<GetJournaledEditsResponseProto, ClientError> {
        let request = GetJournaledEditsRequestProto {
            jid: self.journal.clone(),
            since_tx_id: since,
            max_txns,
            name_service_id: self.nameservice.clone(),
        };
        self.call("getJournaledEdits", &request).await
    }

    /// Returns the report of a `journalnode`; `None` for Hadoop's JournalNode.
    pub async fn report(&self) -> Result<Option<JournalReport>, ClientError> {
        let json = self.call_extension(JournalReport::METHOD).await?;
        Ok(json.map(|json| serde_json::from_str(&json).unwrap_or_default()))
    }

    /// Calls a method that only `journalnode` has; `None` if the node does not know the method.
    pub async fn call_extension(&self, method: &str) -> Result<Option<String>, ClientError> {
        let request = self.state_request();
        let client = self.peers.as_ref().map_or(&*self.writers, |peers| &peers.inter);
        match client.call_within(self.rpc_timeout, method, &request).await {
            Ok(JsonProto { json }) => Ok(Some(json)),
            Err(error) if is_unknown_method(&error) => Ok(None),
            Err(error) if self.peers.is_some() && is_hadoop_2_error(&error) => Ok(None),
            Err(error) => Err(error),
        }
    }

    /// Reports the state of a backup to a `journalnode`. Hadoop's JournalNode does not have this
    /// method.
    pub async fn report_archive(&self, status: ArchiverStatus) -> Result<(), ClientError> {
        // The age of the archive is unknown until the first pass succeeds.
        if status.archive.at_ms == 0 {
            return self.report_archiver_start(status.archive.error.unwrap_or_default()).await;
        }
        let ArchiverStatus { archive, snapshot_failure, failed_parts } = status;
        let report = ArchiveReport {
            journal: self.journal.identifier.clone(),
            nameservice: self.nameservice.clone(),
            archive,
            snapshot_failure,
            failed_parts,
        };
        let request = JsonProto { json: serde_json::to_string(&report).unwrap_or_default() };
        self.call::<JsonProto>(ArchiveReport::METHOD, &request).await.map(drop)
    }

    async fn report_archiver_start(&self, start_failure: Text) -> Result<(), ClientError> {
        let report = ArchiverStartReport {
            journal: self.journal.identifier.clone(),
            nameservice: self.nameservice.clone(),
            start_failure,
        };
        let request = JsonProto { json: serde_json::to_string(&report).unwrap_or_default() };
        self.call::<JsonProto>(ArchiveReport::METHOD, &request).await.map(drop)
    }

    /// Makes the node save a copy of its journal, and returns the directory of the copy; `None` for
    /// Hadoop's JournalNode.
    pub async fn keep_journal(&self, restore_ms: u64) -> Result<Option<String>, ClientError> {
        let journal = self.journal.identifier.clone();
        let nameservice = self.nameservice.clone();
        let request = KeepJournalRequest { journal, nameservice, restore_ms };
        let request = JsonProto { json: serde_json::to_string(&request).unwrap_or_default() };
        match self.call(KEEP_JOURNAL_METHOD, &request).await {
            Ok(JsonProto { json }) => Ok(Some(serde_json::from_str(&json).unwrap_or_default())),
            Err(error) if is_unknown_method(&error) => Ok(None),
            Err(error) => Err(error),
        }
    }

    /// Returns the segment that contains transaction `since`, and all later segments.
    pub async fn manifest(
        &self,
        since: u64,
        in_progress_ok: bool,
    ) -> Result<GetEditLogManifestResponseProto, ClientError> {
        let request = GetEditLogManifestRequestProto {
            jid: self.journal.clone(),
            since_tx_id: since,
            in_progress_ok: Some(in_progress_ok),
            name_service_id: self.nameservice.clone(),
        };
        if let Some(PeerClients { inter, .. }) = self.peers.as_deref() {
            match inter
                .call_within(self.rpc_timeout, "getEditLogManifestFromJournal", &request)
                .await
            {
                Err(error) if is_hadoop_2_error(&error) => {}
                answer => return answer,
            }
        }
        self.call("getEditLogManifest", &request).await
    }

    /// Returns the journal's storage information; `None` for Hadoop 3.4 or older, which does not
    /// report it, and for a caller that is not a JournalNode.
    pub async fn storage_info(&self) -> Result<Option<StorageInfoProto>, ClientError> {
        let Some(PeerClients { inter, .. }) = self.peers.as_deref() else { return Ok(None) };
        let request = GetStorageInfoRequestProto {
            jid: self.journal.clone(),
            name_service_id: self.nameservice.clone(),
        };
        match inter.call_within(self.rpc_timeout, "getStorageInfo", &request).await {
            Err(error) if is_unknown_method(&error) || is_hadoop_2_error(&error) => Ok(None),
            answer => answer.map(Some),
        }
    }

    /// Returns the time at which the namespace was formatted or upgraded.
    pub async fn c_time(&self) -> Result<i64, ClientError> {
        let request = GetJournalCTimeRequestProto {
            jid: self.journal.clone(),
            name_service_id: self.nameservice.clone(),
        };
        let answer: GetJournalCTimeResponseProto = self.call("getJournalCTime", &request).await?;
        Ok(answer.result_c_time)
    }

    /// Returns the metrics that are available only from the node's web server at the URL `web`.
    pub(crate) async fn beans(&self, http: &HttpClient, web: &str) -> Polled<JournalBeans> {
        let preference = HeaderValue::from_static(JournalBeans::TEXT_PREFERENCE);
        let headers = HeaderMap::from_iter([(HeaderName::from_static("prefer"), preference)]);
        let page = http.page_with(&format!("{web}{}", JournalBeans::PATH), headers).await;
        let page = page.map_err(|error| of_page(&format!("{web}/jmx"), &error))?;
        JournalBeans::in_page(&page, &self.journal.identifier).ok_or_else(|| {
            let why = format!("{web}/jmx has no JMX bean for journal {}", self.journal.identifier);
            PollError::new(PollErrorKind::Failed, why)
        })
    }

    /// Returns the URL of the node's web server, built from the reported scheme and port and the
    /// configured host. The reported host is ignored because it is often 0.0.0.0 (see
    /// `QuorumJournalManager` and `IPCLoggerChannel`).
    pub fn web_address(&self, from_url: Option<&str>, http_port: u32) -> String {
        let own = from_url.and_then(|text| url::Url::parse(text).ok());
        let scheme = own.as_ref().map_or("http", url::Url::scheme);
        let port = own.as_ref().and_then(url::Url::port_or_known_default);
        let port = port.unwrap_or(http_port as u16);
        format!("{scheme}://{}", HostPort { host: self.target().host.clone(), port })
    }

    fn state_request(&self) -> GetJournalStateRequestProto {
        GetJournalStateRequestProto {
            jid: self.journal.clone(),
            name_service_id: self.nameservice.clone(),
        }
    }

    /// Calls any method of `QJournalProtocol`, such as the methods that only a writer needs.
    pub async fn call<Answer: Required>(
        &self,
        method: &str,
        request: &impl Message,
    ) -> Result<Answer, ClientError> {
        let timeout = self.rpc_timeout;
        match (self.writers.call_within(timeout, method, request).await, self.peers.as_deref()) {
            (Err(error), Some(PeerClients { hadoop_2, .. })) if is_hadoop_2_error(&error) => {
                hadoop_2.call_within(timeout, method, request).await.map_err(explained)
            }
            (answer, _) => answer,
        }
    }
}

/// Whether the error shows that a JournalNode lacks `InterQJournalProtocol`. A node without this
/// protocol rejects the call, or the connection if service-level authorization is enabled.
fn is_hadoop_2_error(error: &ClientError) -> bool {
    let ClientError::Remote(error) = error else { return false };
    let exception = &error.exception;
    exception.class == RPC_NO_SUCH_PROTOCOL
        || exception.class == AUTHORIZATION && exception.message.starts_with("Unknown protocol")
}

/// Adds an explanation to an authorization error. With Kerberos and service-level authorization, a
/// Hadoop 2 JournalNode rejects calls from other JournalNodes.
fn explained(mut error: ClientError) -> ClientError {
    if let ClientError::Remote(error) = &mut error
        && error.exception.class == AUTHORIZATION
    {
        error.exception.message += "; if hadoop.security.authorization is enabled, a Hadoop 2 \
             JournalNode allows only NameNodes to list its segments, so no segments can be fetched \
             from that node until it is upgraded";
    }
    error
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncBufReadExt, BufReader};

    use super::*;
    use crate::web::Credentials;

    fn client(host: &str) -> JournalNodeClient {
        let identity = (Caller::NameNode, Identity::Claimed(None));
        JournalNodeClient::new(Target::new(host, 8485), "j", None, identity, Duration::ZERO)
    }

    #[tokio::test]
    async fn the_request_for_beans_suits_this_release_and_the_latest() {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let read_request = async {
            let mut lines = BufReader::new(listener.accept().await.unwrap().0).lines();
            let mut request = Vec::new();
            while let Some(line) = lines.next_line().await.unwrap().filter(|it| !it.is_empty()) {
                request.push(line);
            }
            request
        };
        let http = HttpClient::new(Duration::from_secs(60), &Credentials::default());
        let client = client("jn1");
        let web = format!("http://{address}");
        let (request, _) = tokio::join!(read_request, client.beans(&http, &web));
        let query = "GET /jmx?qry=Hadoop:service=JournalNode,name=Journal* HTTP/1.1";
        assert_eq!(request, [query, "prefer: text-attributes", &format!("host: {address}")]);
    }

    #[test]
    fn a_web_server_is_reached_at_the_configured_host() {
        assert_eq!(client("::1").web_address(Some("nonsense"), 8480), "http://[::1]:8480");
        let client = client("jn1");
        for (from_url, expected) in [
            (Some("http://0.0.0.0:8480"), "http://jn1:8480"),
            (Some("https://0.0.0.0:8481"), "https://jn1:8481"),
            (None, "http://jn1:8479"),
        ] {
            assert_eq!(client.web_address(from_url, 8479), expected);
        }
    }
}
