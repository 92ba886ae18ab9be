//! Access to one nameservice, for the archiver and the restore commands.

use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use hadoop_conf::keys::{
    JOURNALNODE_KERBEROS_PRINCIPAL, NAMENODE_KERBEROS_PRINCIPAL, NAMENODE_KEYTAB_FILE,
};
use hadoop_conf::nameservices::{NameNodeAddress, namenode_rpc_addresses, namenode_web_servers};
use hadoop_conf::{Configuration, QuorumJournalUri};
use hadoop_ipc::client::{Client, ClientOptions, Identity, Target};
use hadoop_ipc::kerberos::Login;
use hadoop_peers::file_system::FileSystemClient;
use hadoop_peers::journal_client::{Caller, JournalNodeClient};
use hadoop_peers::reason;
use hadoop_peers::web::{Credentials, KerberosLogin};
use hadoop_process::host::names::{HostNames, SystemHostNames};
use hadoop_proto::client_protocol::{EmptyProto, TxIdResponse};
use hadoop_proto::hdfs::{VersionRequestProto, VersionResponseProto};
use hadoop_security::{Authentication, PrincipalPattern, SecurityError};
use journalnode_log::types::TxId;

use super::namespace::{Namespace, Owner};

const NAMENODE_PROTOCOL: &str = "org.apache.hadoop.hdfs.server.protocol.NamenodeProtocol";

/// The timeout for file system calls. A namespace change waits for the NameNode's lock, which a
/// large deletion can hold for a long time.
const FILE_SYSTEM_TIMEOUT: Duration = Duration::from_secs(60);

/// The daemons of a nameservice, and the credentials used to call them.
#[derive(Clone)]
pub(crate) struct Cluster {
    pub(crate) nameservice: Option<String>,
    pub(crate) journal: QuorumJournalUri,
    pub(crate) namenodes: Vec<ClusterNameNode>,
    pub(crate) to_journalnodes: Identity,
    pub(crate) to_namenodes: Identity,
    pub(crate) credentials: Credentials,
}

/// A NameNode of the nameservice.
#[derive(Clone)]
pub(crate) struct ClusterNameNode {
    /// The NameNode's ID, or its address if it has no ID.
    pub(crate) name: String,
    pub(crate) configured: NameNodeAddress,
    /// The candidate URLs of the NameNode's web server.
    pub(crate) servers: Vec<String>,
    identity: Identity,
}

/// Returns the credentials for downloads from NameNodes and JournalNodes.
pub(crate) fn download_credentials(conf: &Configuration, login: Option<&Login>) -> Credentials {
    let credentials = Credentials::from_conf(conf);
    let Some(login) = login else { return credentials };
    // Hadoop's JournalNodes recognize a NameNode by its full Kerberos principal.
    credentials.logged_in(KerberosLogin::new(login.clone(), login.principal()))
}

impl Cluster {
    pub(crate) fn new(
        conf: &Configuration,
        nameservice: Option<&str>,
        journal: &QuorumJournalUri,
    ) -> Result<Self> {
        let login = login(conf)?;
        let credentials = download_credentials(conf, login.as_ref());
        let to_namenodes = Identity::of(conf, login.clone(), NAMENODE_KERBEROS_PRINCIPAL)?;
        let addresses = namenode_rpc_addresses(conf)?.into_iter();
        let own = addresses.filter(|one| one.nameservice.as_deref() == nameservice);
        let namenodes = own.map(|configured| {
            let name =
                configured.namenode.clone().unwrap_or_else(|| configured.address.to_string());
            let servers = namenode_web_servers(conf, &configured)?;
            Ok(ClusterNameNode { name, configured, servers, identity: to_namenodes.clone() })
        });
        let namenodes = namenodes.collect::<Result<Vec<_>>>()?;
        ensure!(
            !namenodes.is_empty(),
            "no NameNode is configured; specify the configuration directory with --config DIR"
        );
        Ok(Self {
            nameservice: nameservice.map(str::to_owned),
            journal: journal.clone(),
            namenodes,
            to_journalnodes: Identity::of(conf, login, JOURNALNODE_KERBEROS_PRINCIPAL)?,
            to_namenodes,
            credentials,
        })
    }

    /// Returns the URI with which Hadoop's commands address the nameservice.
    pub(crate) fn uri(&self) -> String {
        match (&self.nameservice, &self.namenodes[..]) {
            (Some(nameservice), [_, _, ..]) => format!("hdfs://{nameservice}"),
            _ => format!("hdfs://{}", self.namenodes[0].configured.address),
        }
    }

    pub(crate) fn owner(&self) -> Owner {
        let journal = self.journal.journal_id.clone();
        Owner { nameservice: self.nameservice.clone().unwrap_or_else(|| journal.clone()), journal }
    }

    /// Returns a client for each JournalNode.
    pub(crate) fn journalnodes(&self, timeout: Duration) -> Vec<JournalNodeClient> {
        journalnodes(&self.journal, self.nameservice.as_deref(), &self.to_journalnodes, timeout)
    }

    /// Returns a client of the active NameNode.
    pub(crate) async fn active(&self) -> Result<FileSystemClient> {
        let calls = self.namenodes.iter().map(async |namenode| {
            let client = namenode.file_system();
            match client.is_active().await {
                Ok(true) => Ok(client),
                Ok(false) => Err(format!("{} is not active", namenode.name)),
                Err(error) => Err(format!("{}: {}", namenode.name, reason(&error))),
            }
        });
        first_success(calls, "no active NameNode was found").await
    }

    /// Fetches the namespace information from the first NameNode that responds.
    pub(crate) async fn namespace(&self) -> Result<Namespace> {
        let calls = self.namenodes.iter().map(async |namenode| {
            namenode.namespace().await.map_err(|error| format!("{}: {error}", namenode.name))
        });
        first_success(calls, "no NameNode is responding").await
    }
}

/// Returns a client for each JournalNode of a journal.
pub(super) fn journalnodes(
    uri: &QuorumJournalUri,
    nameservice: Option<&str>,
    identity: &Identity,
    timeout: Duration,
) -> Vec<JournalNodeClient> {
    let clients = uri.journal_nodes.iter().map(|node| {
        let caller = (Caller::NameNode, identity.clone());
        let target = Target::new(&node.host, node.port);
        let nameservice = nameservice.map(str::to_owned);
        JournalNodeClient::new(target, &uri.journal_id, nameservice, caller, timeout)
    });
    clients.collect()
}

async fn first_success<T>(
    calls: impl Iterator<Item = impl Future<Output = Result<T, String>>>,
    failure: &str,
) -> Result<T> {
    let mut calls: FuturesUnordered<_> = calls.collect();
    let mut failures = Vec::new();
    while let Some(result) = calls.next().await {
        match result {
            Ok(found) => return Ok(found),
            Err(error) => failures.push(error),
        }
    }
    // Sort the errors so that a recurring failure produces identical text and is logged only once.
    failures.sort();
    bail!("{failure}: {}", failures.join("; "))
}

impl ClusterNameNode {
    pub(crate) fn file_system(&self) -> FileSystemClient {
        FileSystemClient::new(&self.configured.address, self.identity.clone(), FILE_SYSTEM_TIMEOUT)
    }

    pub(crate) fn target(&self) -> Target {
        Target::new(&self.configured.address.host, self.configured.address.port)
    }

    pub(super) async fn namespace(&self) -> Result<Namespace> {
        let response = self.client().call("versionRequest", &VersionRequestProto {}).await;
        let VersionResponseProto { info } =
            response.map_err(|error| anyhow::anyhow!(reason(&error)))?;
        Ok(Namespace::of(info))
    }

    /// Returns the last transaction in the newest fsimage, which may be the rollback image of an
    /// upgrade.
    pub(super) async fn checkpoint_txid(&self) -> Result<TxId> {
        let response = self.client().call("getMostRecentCheckpointTxId", &EmptyProto {}).await;
        let TxIdResponse { txid } = response.map_err(|error| anyhow::anyhow!(reason(&error)))?;
        Ok(TxId(txid.cast_signed()))
    }

    fn client(&self) -> Client {
        let options = ClientOptions {
            connect_timeout: Duration::from_secs(5),
            call_timeout: Duration::from_secs(10),
            ..ClientOptions::new(NAMENODE_PROTOCOL, 1, self.identity.clone())
        };
        Client::new(self.target(), options)
    }
}

/// Logs in with the keytab of this host's NameNode, because a keytab does not expire. Falls back to
/// the user's ticket cache.
fn login(conf: &Configuration) -> Result<Option<Login>> {
    if !Authentication::from_configuration(conf)?.is_secure() {
        return Ok(None);
    }
    let of_namenode = || -> Option<Login> {
        let names = SystemHostNames::new();
        let principal = PrincipalPattern::new(&conf.trimmed(NAMENODE_KERBEROS_PRINCIPAL).ok()??);
        let keytab = conf.trimmed(NAMENODE_KEYTAB_FILE).ok()??;
        let principal = principal.on_host(&names.local_name(), &names);
        Login::from_keytab(&principal, keytab.as_ref()).ok()
    };
    let login = of_namenode().map_or_else(Login::from_ticket_cache, Ok);
    let login = login.map_err(SecurityError::from);
    login.map(Some).context(
        "no Kerberos credentials are available; run this command on a NameNode host as the \
         NameNode's user, or run kinit as that user first",
    )
}
