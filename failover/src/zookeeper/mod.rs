//! The lock and the breadcrumb in ZooKeeper.
//!
//! [`Client`] implements the protocol and keeps a session alive. Three types build on it:
//! [`ZooKeeperSession`] for the election, [`Znodes`] for access to other znodes, and
//! [`Administration`] for `-formatZK`.

mod administration;
mod client;
mod lease_age;
pub(crate) mod lease_store;
pub mod ledger;
mod sasl;
mod session;
#[cfg(feature = "tls")]
mod tls;
mod znodes;

use std::io;
use std::sync::Arc;
use std::time::Duration;

use client::Transport;
use hadoop_ipc::net::{self, TcpStream};
use lease_age::RecordSightings;
use parking_lot::Mutex;
use sasl::Sasl;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::sync::mpsc;
use tracing::{debug, warn};

use crate::settings::{StartFailure, ZooKeeperSettings};

pub use crate::election::{Breadcrumb, LockError, SessionEvent, SessionId};
pub use crate::settings::acl::{AclEntry, AuthEntry, BadAcl, BadAuth};
pub use administration::Administration;
pub use client::{Client, CreateMode, Operation, Stat};
pub use session::{LockOwner, ZooKeeperSession};
pub(crate) use session::{confirm_session, with_retries};
pub use znodes::{ElectionPaths, Znode, Znodes};

/// The connection settings of an ensemble.
#[derive(Clone, Debug)]
pub struct Ensemble {
    quorum: String,
    session_timeout: Duration,
    auth: Vec<AuthEntry>,
    sasl: Option<Sasl>,
    #[cfg(feature = "tls")]
    tls: Option<tls::Tls>,
    /// Collects the servers' refusals until a session is open. If this is `None`, refusals are
    /// logged instead.
    refusals: Option<Refusals>,
    /// The reads of the lease record, which all sessions share.
    sightings: Arc<Mutex<RecordSightings>>,
}

/// The reasons why servers refused a session, for the error message if startup fails.
#[derive(Clone, Debug, Default)]
pub struct Refusals(Arc<Mutex<Vec<String>>>);

impl Refusals {
    fn add(&self, refusal: String) {
        self.0.lock().push(refusal);
    }

    /// Returns all refusals in chronological order.
    pub fn text(&self) -> String {
        self.0.lock().join("; ")
    }
}

impl Ensemble {
    /// Returns the configured ensemble. Reads the certificates and the keytab, if they are
    /// configured.
    pub fn new(settings: &ZooKeeperSettings) -> Result<Self, StartFailure> {
        #[cfg(not(feature = "tls"))]
        if let Some(files) = &settings.tls {
            return Err(StartFailure::File {
                key: hadoop_conf::keys::ZK_SSL_ENABLED,
                path: files.keystore.clone(),
                reason: "this zkfc-rs binary was built without TLS support; rebuild it with \
                         --features tls"
                    .to_owned(),
            });
        }
        Ok(Self {
            quorum: settings.quorum.clone(),
            session_timeout: settings.session_timeout,
            auth: settings.auth.clone(),
            sasl: settings.sasl.as_ref().map(Sasl::new).transpose()?,
            #[cfg(feature = "tls")]
            tls: settings.tls.as_ref().map(tls::Tls::read).transpose()?,
            refusals: None,
            sightings: Arc::default(),
        })
    }

    /// Returns the response of a server to a four-letter command. The request has no timeout, and
    /// uses TLS if TLS is configured.
    pub async fn ask(&self, host: &str, port: u16, word: &'static str) -> io::Result<String> {
        let asked = async {
            let stream = net::connect(host, port).await?;
            ask(self.open_transport(host, stream).await?, word).await
        };
        asked.await.map_err(Self::explain)
    }

    /// Opens a new session, in one attempt that may take one session timeout. Changes of its state
    /// are reported as events.
    pub async fn open(
        &self,
        events: mpsc::UnboundedSender<SessionEvent>,
    ) -> Result<Client, LockError> {
        let client = Client::open(self.clone(), events).await?;
        let id = client.id();
        let asked = self.session_timeout;
        let negotiated = client.timeout();
        if asked == negotiated {
            debug!("ZooKeeper session {id} has a timeout of {asked:?}");
        } else {
            warn!(
                "ZooKeeper session {id} has a timeout of {negotiated:?} instead of the {asked:?} \
                 set in ha.zookeeper.session-timeout.ms, because of the servers' tickTime and \
                 min/maxSessionTimeout settings. This affects how long a failover takes"
            );
        }
        Ok(client)
    }

    /// Wraps a TCP connection to a server in TLS, if TLS is configured.
    #[cfg_attr(
        not(feature = "tls"),
        expect(unused_variables, reason = "only TLS needs the host name")
    )]
    async fn open_transport(
        &self,
        host: &str,
        stream: TcpStream,
    ) -> io::Result<Box<dyn Transport>> {
        #[cfg(feature = "tls")]
        if let Some(tls) = &self.tls {
            return Ok(Box::new(tls.connect(host, stream).await?));
        }
        Ok(Box::new(stream))
    }

    /// Appends a suggested fix to a connection error, if the cause is recognized.
    fn explain(error: io::Error) -> io::Error {
        #[cfg(feature = "tls")]
        let error = tls::explain(error);
        error
    }
}

/// The lock of one nameservice in ZooKeeper.
#[derive(Clone, Debug)]
pub struct ZooKeeperLock {
    ensemble: Ensemble,
    paths: ElectionPaths,
    acl: Vec<AclEntry>,
    operation_retries: u32,
}

impl ZooKeeperLock {
    /// Returns the lock of the configured nameservice, without connecting.
    pub fn new(settings: &ZooKeeperSettings) -> Result<Self, StartFailure> {
        Ok(Self {
            ensemble: Ensemble::new(settings)?,
            paths: ElectionPaths::below(&settings.parent),
            acl: settings.acl.clone(),
            operation_retries: settings.operation_retries,
        })
    }

    /// Returns a copy of this lock for opening the first session of the process. The returned
    /// handle collects the servers' refusals until the session is open.
    pub(crate) fn with_refusals(&self) -> (Self, Refusals) {
        let refusals = Refusals::default();
        let ensemble = Ensemble { refusals: Some(refusals.clone()), ..self.ensemble.clone() };
        (Self { ensemble, ..self.clone() }, refusals)
    }

    /// Returns the paths of the election.
    pub fn paths(&self) -> &ElectionPaths {
        &self.paths
    }

    /// Opens a session for `-formatZK`.
    pub async fn administer(&self) -> Result<Administration, LockError> {
        Ok(Administration::new(self.session().await?, self.operation_retries))
    }

    /// Opens a session, within one session timeout.
    ///
    /// This makes a single attempt, and the caller decides whether to retry. `ConnectionLoss` means
    /// that the ensemble was not reached in time.
    pub async fn session(&self) -> Result<ZooKeeperSession, LockError> {
        ZooKeeperSession::open(&self.ensemble, self.paths.clone(), self.acl.clone()).await
    }

    /// Like [`Self::session`], for a session that several tasks share.
    pub async fn open(&self) -> Result<Arc<ZooKeeperSession>, LockError> {
        self.session().await.map(Arc::new)
    }
}

/// The maximum length of a response, in bytes. It is large because `stat` lists every client.
const MAX_RESPONSE_BYTES: u64 = 1 << 20;

/// Returns the response of a server to a four-letter command.
async fn ask(mut server: Box<dyn Transport>, word: &str) -> io::Result<String> {
    server.write_all(word.as_bytes()).await?;
    server.flush().await?;
    let mut answer = Vec::new();
    match server.take(MAX_RESPONSE_BYTES).read_to_end(&mut answer).await {
        // A server may disconnect without a TLS close message.
        Err(error) if answer.is_empty() => Err(error),
        _ => Ok(String::from_utf8_lossy(&answer).into_owned()),
    }
}

/// Formats an ACL without its password hashes, which are unsalted and therefore easy to crack.
pub(crate) fn redact_acl(acl: &[AclEntry]) -> String {
    let redact = |entry: &AclEntry| match entry.id.split_once(':') {
        Some((user, _)) if entry.scheme != "ip" => {
            AclEntry { id: format!("{user}:…"), ..entry.clone() }.to_string()
        }
        _ => entry.to_string(),
    };
    acl.iter().map(redact).collect::<Vec<_>>().join(",")
}
