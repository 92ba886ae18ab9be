use std::io::ErrorKind;
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use futures_util::future::join_all;
use hadoop_cluster::internal::HA_PROTOCOL;
use hadoop_cluster::journal::{Caller, JournalReader};
use hadoop_cluster::namenode::{NameNodeFigures, NameNodePages};
use hadoop_cluster::{JAVA_LASTS, is_unknown_method, reason};
use hadoop_common::conf::nameservices::{
    NameNodeAddress, effective_key, internal_nameservices, namenode_rpc_addresses,
    namenode_web_servers, shared_journal,
};
use hadoop_common::conf::{Configuration, HostPort};
use hadoop_common::journal_nodes::SharedJournal;
use hadoop_common::overview::{NameNode, NameNodeState, Nameservice, Overview, Sources};
use hadoop_ipc::client::{Client, ClientError, ClientOptions, Identity, Target};
use hadoop_proto::JsonProto;
use hadoop_proto::common::{
    GetServiceStatusRequestProto, GetServiceStatusResponseProto, HaServiceStateProto,
};

use crate::fetch::Credentials;

const ZKFC_PROTOCOL: &str = "org.apache.hadoop.ha.ZKFCProtocol";

const ZKFC_PORT: i32 = 8019;

/// Longest wait for one answer. Pages wait 5 s for all of them together.
const PATIENCE: Duration = Duration::from_secs(2);

/// A controller asks others before it answers.
const CONTROLLER_PATIENCE: Duration = Duration::from_millis(4500);

/// The clients for the servers of one nameservice.
pub(super) struct NameserviceClient {
    name: String,
    pub(super) namenodes: Vec<NameNodeClient>,
    journal: Option<JournalReader>,
}

impl NameserviceClient {
    /// Creates the clients of the configured nameservices. Unreadable ones are left out: the page
    /// must not stop a node.
    pub(super) fn all(
        conf: &Configuration,
        to_namenodes: &Identity,
        to_journalnodes: &Identity,
        credentials: &Credentials,
    ) -> Vec<Self> {
        let addresses = namenode_rpc_addresses(conf).unwrap_or_default();
        let names = internal_nameservices(conf).unwrap_or_default().into_iter();
        let nameservice = |name: String| {
            let of_name = addresses.iter().filter(|one| one.nameservice.as_ref() == Some(&name));
            let namenode = |one| NameNodeClient::new(conf, &name, one, to_namenodes, credentials);
            let journal = shared_journal(conf, Some(&name)).ok().flatten();
            let caller = (Caller::JournalNode, to_journalnodes.clone());
            Self {
                namenodes: of_name.map(namenode).collect(),
                journal: journal
                    .map(|uri| SharedJournal::new(conf, uri))
                    .map(|it| JournalReader::new(it, &name, caller, credentials, PATIENCE)),
                name,
            }
        };
        names.map(nameservice).collect()
    }

    /// Returns the part of the overview that is visible without a controller.
    pub(super) async fn ask(&self, sources: &Sources) -> Nameservice {
        let journal = async {
            match &self.journal {
                Some(journal) => journal.read(sources).await,
                None => Default::default(),
            }
        };
        let namenodes = self.namenodes.iter().map(|namenode| namenode.ask(sources));
        let ((journal, hours), answers) = tokio::join!(journal, join_all(namenodes));
        let active = answers.iter().find(|answer| answer.is_active());
        let namenodes = self.namenodes.iter().zip(&answers);
        let namenodes = namenodes.map(|(client, answer)| client.shown(answer, active)).collect();
        Nameservice {
            nameservice: self.name.as_str().into(),
            namenodes,
            journal,
            hours,
            ..Nameservice::default()
        }
    }
}

/// The clients for one NameNode and its controller.
pub(super) struct NameNodeClient {
    id: String,
    address: HostPort,
    zkfc: HostPort,
    service: Client,
    pages: NameNodePages,
    controller: Client,
    seen: Mutex<ControllerSeen>,
}

/// The answers of a NameNode.
struct NameNodeAnswer {
    status: Result<GetServiceStatusResponseProto, ClientError>,
    figures: NameNodeFigures,
}

impl NameNodeAnswer {
    fn is_active(&self) -> bool {
        self.status.as_ref().is_ok_and(|status| state(status.state) == NameNodeState::Active)
    }
}

/// The result of the last question to a controller.
#[derive(Clone, Debug, Default)]
struct ControllerSeen {
    java_since: Option<Instant>,
    error: Option<String>,
}

impl NameNodeClient {
    fn new(
        conf: &Configuration,
        nameservice: &str,
        namenode: &NameNodeAddress,
        identity: &Identity,
        credentials: &Credentials,
    ) -> Self {
        let (id, address) =
            (namenode.namenode.clone().unwrap_or_default(), namenode.address.clone());
        let servers = namenode_web_servers(conf, namenode).unwrap_or_default();
        let key = effective_key(conf, "dfs.ha.zkfc.port", nameservice, Some(&id));
        let port = conf.int_or(&key, ZKFC_PORT).ok().and_then(|port| u16::try_from(port).ok());
        let zkfc = HostPort { host: address.host.clone(), port: port.unwrap_or(0) };
        Self {
            service: client(HA_PROTOCOL, &address, identity, PATIENCE),
            controller: client(ZKFC_PROTOCOL, &zkfc, identity, CONTROLLER_PATIENCE),
            pages: NameNodePages::new(servers, PATIENCE, credentials),
            seen: Mutex::default(),
            id,
            address,
            zkfc,
        }
    }

    /// Returns the overview that its controller collected; `None` if that is Java's, or does not
    /// answer.
    pub(super) async fn overview(&self, sources: &Sources) -> Option<Overview> {
        let is_java = self.seen(|seen| seen.java_since);
        if is_java.is_some_and(|since| since.elapsed() < JAVA_LASTS) {
            return None;
        }
        let request = JsonProto::default();
        let answer = self.controller.call::<_, JsonProto>(Overview::METHOD, &request).await;
        let source = format!("controller of {}, {}", self.id, self.zkfc);
        match answer {
            Ok(JsonProto { json }) => {
                let overview = serde_json::from_str(&json).map_err(|error| error.to_string());
                sources.note(source, &overview);
                self.seen(|seen| *seen = ControllerSeen::default());
                overview.ok()
            }
            Err(error) if is_unknown_method(&error) => {
                sources.note::<_, String>(source, &Ok(()));
                self.seen(|seen| {
                    *seen = ControllerSeen { java_since: Some(Instant::now()), error: None };
                });
                None
            }
            Err(error) => {
                let error = reason(&error);
                sources.note::<(), _>(source, &Err(&error));
                self.seen(|seen| seen.error = Some(error));
                None
            }
        }
    }

    /// Queries the NameNode itself.
    async fn ask(&self, sources: &Sources) -> NameNodeAnswer {
        let request = GetServiceStatusRequestProto {};
        let (status, figures) =
            tokio::join!(self.service.call("getServiceStatus", &request), self.pages.figures());
        sources.note(
            format!("NameNode {}, {}", self.id, self.address),
            &status.as_ref().map_err(reason),
        );
        let figures = NameNodeFigures::noted(figures, &self.id, status.is_ok(), sources);
        NameNodeAnswer { status, figures }
    }

    fn shown(&self, answer: &NameNodeAnswer, active: Option<&NameNodeAnswer>) -> NameNode {
        let NameNodeAnswer { status, figures } = answer;
        let ControllerSeen { java_since, error } = self.seen(|seen| seen.clone());
        let standby = status.as_ref().ok().filter(|one| state(one.state) == NameNodeState::Standby);
        NameNode {
            id: self.id.as_str().into(),
            address: self.address.to_string().into(),
            state: status.as_ref().ok().map(|status| state(status.state)),
            state_error: status.as_ref().err().map(|error| reason(error).into()),
            is_stopped: status.as_ref().err().map(is_refused),
            ready: standby.and_then(|status| status.ready_to_become_active),
            not_ready_reason: standby
                .and_then(|status| status.not_ready_reason.as_deref())
                .filter(|why| !why.is_empty())
                .map(Into::into),
            controller_listens: Some(error.is_none()),
            controller_error: error.map(Into::into),
            controller_java: java_since.map(|_| true),
            ..figures.shown(answer.is_active(), active.map(|active| &active.figures))
        }
    }

    fn seen<T>(&self, access: impl FnOnce(&mut ControllerSeen) -> T) -> T {
        access(&mut self.seen.lock().unwrap_or_else(PoisonError::into_inner))
    }
}

fn is_refused(error: &ClientError) -> bool {
    matches!(error, ClientError::Connect { source, .. } if source.kind() == ErrorKind::ConnectionRefused)
}

fn state(state: i32) -> NameNodeState {
    match HaServiceStateProto::try_from(state) {
        Ok(HaServiceStateProto::Active) => NameNodeState::Active,
        Ok(HaServiceStateProto::Standby) => NameNodeState::Standby,
        Ok(HaServiceStateProto::Observer) => NameNodeState::Observer,
        _ => NameNodeState::Initializing,
    }
}

fn client(protocol: &str, to: &HostPort, identity: &Identity, patience: Duration) -> Client {
    let options = ClientOptions {
        connect_timeout: patience.min(Duration::from_secs(1)),
        call_timeout: patience,
        ..ClientOptions::new(protocol, 1, identity.clone())
    };
    Client::new(Target::new(to.host.clone(), to.port), options)
}
