//! Polls the failover controller of one NameNode.

use std::sync::Arc;
use std::time::Duration;

use hadoop_conf::HostPort;
use hadoop_ipc::client::{Client, ClientError, Identity};
use hadoop_ipc::net::connect_within;
use hadoop_peers::is_unknown_method;
use hadoop_peers::poll_error::{kind_of_connect, of_call};
use hadoop_peers::poller::{DenialCache, HadoopDaemonCache, Reader};
use hadoop_peers::state::{Implementation, PollError, PollErrorKind, Polled, Sources, record_poll};
use hadoop_process::tools::time::now_ms;
use hadoop_proto::JsonProto;
use parking_lot::Mutex;

use super::rpc_client;
use crate::model::{ControllerInfo, ControllerReport, Health, SelfFencing};
use crate::overview::Overview;

const ZKFC_PROTOCOL: &str = "org.apache.hadoop.ha.ZKFCProtocol";

/// The timeout for an overview. A controller polls other servers before it returns its overview.
const OVERVIEW_TIMEOUT: Duration = Duration::from_millis(4500);

/// The client for one controller.
pub struct ControllerPoller {
    address: HostPort,
    identity: Identity,
    reader: Reader,
    /// The client, cached so that its connection is reused.
    client: Mutex<Option<Arc<Client>>>,
    hadoop: HadoopDaemonCache,
    denials: DenialCache,
    last_report: Mutex<Option<ControllerReport>>,
    last_implementation: Mutex<Option<Implementation>>,
}

/// The result of one poll.
pub(super) struct PolledController {
    pub(super) info: ControllerInfo,
    /// The report that the controller sent in this poll.
    pub(super) report: Option<ControllerReport>,
    /// The last report of a controller that no longer responds.
    pub(super) outdated_report: Option<ControllerReport>,
}

impl ControllerPoller {
    /// The request for the nameservices whose metrics a controller can export, beginning with its
    /// own. The controller calls no other server for the reply.
    const EXPORTS_REQUEST: &str = "exports";

    /// A second name for `EXPORTS_REQUEST`. Only the controllers of release 0.2.0 send it.
    const SCRAPED_EXPORTS_REQUEST: &str = "scraped-exports";

    /// Whether a request is for the list of nameservices.
    pub fn is_exports_request(request: &str) -> bool {
        [Self::EXPORTS_REQUEST, Self::SCRAPED_EXPORTS_REQUEST].contains(&request)
    }

    pub(super) fn new(address: HostPort, identity: Identity, reader: Reader) -> Self {
        Self {
            address,
            identity,
            reader,
            client: Mutex::default(),
            hadoop: HadoopDaemonCache::default(),
            denials: DenialCache::default(),
            last_report: Mutex::default(),
            last_implementation: Mutex::default(),
        }
    }

    /// Returns the nameservices whose metrics the controller is known to be able to export, or `None`
    /// unless the controller is `zkfc-rs` and responds.
    pub async fn exportable_nameservices(&self) -> Option<Vec<String>> {
        let client = self.client(Some(self.address.port).filter(|port| *port != 0)?);
        let timeout = self.reader.timeout();
        let reply = self.call(&client, ControllerReport::METHOD, Self::EXPORTS_REQUEST, timeout);
        Some(serde_json::from_str(&reply.await.ok()??).unwrap_or_default())
    }

    /// Returns the JSON of the controller's overview; `None` if it is Hadoop's ZKFC or does not
    /// respond.
    pub async fn overview(&self) -> Option<String> {
        let json = self
            .call(&self.client(self.address.port), Overview::METHOD, "", OVERVIEW_TIMEOUT)
            .await;
        json.ok()?.filter(|json| serde_json::from_str::<Overview>(json).is_ok())
    }

    /// Polls the controller. `port_in_lock` replaces the configured port. ZooKeeper may be slow, so
    /// the last known port is tried in the meantime.
    pub(super) async fn poll(
        &self,
        namenode: &str,
        port_in_lock: impl Future<Output = Option<u16>>,
        sources: &Sources,
    ) -> PolledController {
        let last_port = self.client.lock().as_ref().map(|client| client.target().port);
        let mut address =
            HostPort { port: last_port.unwrap_or(self.address.port), ..self.address.clone() };
        let mut sent_ms = now_ms();
        let (mut result, port_in_lock) = tokio::join!(self.report(&address), port_in_lock);
        let port = port_in_lock.unwrap_or(self.address.port);
        if port != address.port {
            (address.port, sent_ms) = (port, now_ms());
            result = self.report(&address).await;
        }
        let listens = match &result {
            Err(error) if error.is_fault() => Err(error.clone()),
            // The result may be cached, so it does not prove that the port is still open.
            Ok(None) | Err(_) => self.probe_port(&address).await,
            Ok(Some(_)) => Ok(()),
        };
        record_poll(sources, format!("controller of {namenode}, {address}"), &listens);
        let implementation = self.implementation(&result);
        let report = result.ok().flatten();
        let mut last_report = self.last_report.lock();
        if let Some(report) = &report {
            sources.note_clock(&address.to_string(), report.at_ms, sent_ms);
            *last_report = Some(report.clone());
        } else if listens.is_ok() {
            *last_report = None;
        }
        // Use the last reported self-fencing state. An unresponsive controller may be partitioned
        // from the network, which is exactly when self-fencing applies.
        let self_fencing = last_report.as_ref().and_then(|last| {
            SelfFencing::from_report(last.self_fencing, last.self_fencing_error.clone())
        });
        let outdated_report = last_report.clone().filter(|_| report.is_none());
        let host_faults =
            report.as_ref().map(|report| report.host_faults.clone()).unwrap_or_default();
        let changed_keys = report.iter().flat_map(|report| report.changed_keys.clone()).collect();
        let finds_namenode_healthy =
            report.as_ref().is_some_and(|report| report.health == Some(Health::Healthy));
        PolledController {
            info: ControllerInfo {
                listens,
                implementation,
                version: report.as_ref().and_then(|report| report.version.clone()),
                self_fencing,
                changed_keys,
                host_faults,
                finds_namenode_healthy,
                supervision: last_report.as_ref().and_then(|last| last.supervision),
                namenode_supervision: last_report
                    .as_ref()
                    .and_then(|last| last.namenode_supervision),
            },
            report,
            outdated_report,
        }
    }

    /// Returns the controller's implementation. For a controller that is down, returns the last
    /// known implementation, which determines the advice on how to start it.
    fn implementation(&self, report: &Polled<Option<ControllerReport>>) -> Polled<Implementation> {
        let mut last = self.last_implementation.lock();
        match report {
            Ok(Some(_)) => Ok(*last.insert(Implementation::Rust)),
            Ok(None) => Ok(*last.insert(Implementation::Hadoop)),
            Err(error) => last.filter(|_| error.is_fault()).ok_or_else(|| error.clone()),
        }
    }

    /// Returns the controller's report; `None` if it is Hadoop's ZKFC.
    async fn report(&self, address: &HostPort) -> Polled<Option<ControllerReport>> {
        if address.port == 0 {
            let why = "the controller's port is unknown because dfs.ha.zkfc.port is 0 and the \
                 controller does not hold the election lock";
            return Err(PollError::new(PollErrorKind::Failed, why));
        }
        let wants_test = self.reader == Reader::Tool && self.last_report.lock().is_none();
        let request = if wants_test { ControllerReport::TEST_FENCING } else { "" };
        let client = self.client(address.port);
        let json =
            self.call(&client, ControllerReport::METHOD, request, self.reader.timeout()).await?;
        Ok(json.map(|json| serde_json::from_str(&json).unwrap_or_default()))
    }

    /// Calls a method that only `zkfc-rs` has.
    async fn call(
        &self,
        client: &Client,
        method: &str,
        request: &str,
        timeout: Duration,
    ) -> Polled<Option<String>> {
        if self.hadoop.is_hadoop() {
            return Ok(None);
        }
        let request = JsonProto { json: request.to_owned() };
        let call = async {
            let response: Result<JsonProto, ClientError> =
                client.call_within(timeout, method, &request).await;
            match response {
                Ok(JsonProto { json }) => Ok(Some(json)),
                Err(error) if is_unknown_method(&error) => {
                    self.hadoop.remember(client.target(), self.reader.timeout()).await;
                    Ok(None)
                }
                Err(error) => Err(of_call(&error)),
            }
        };
        self.denials.call(call).await
    }

    fn client(&self, port: u16) -> Arc<Client> {
        let mut kept = self.client.lock();
        kept.take_if(|client| client.target().port != port);
        let address = HostPort { port, ..self.address.clone() };
        let create =
            || Arc::new(rpc_client(ZKFC_PROTOCOL, &address, &self.identity, self.reader.timeout()));
        Arc::clone(kept.get_or_insert_with(create))
    }

    async fn probe_port(&self, address: &HostPort) -> Polled<()> {
        let connection = connect_within(self.reader.timeout(), &address.host, address.port).await;
        connection.map(drop).map_err(|error| {
            self.hadoop.forget();
            PollError::new(kind_of_connect(&error), format!("cannot connect: {error}"))
        })
    }
}
