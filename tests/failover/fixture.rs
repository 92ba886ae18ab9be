use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use bytes::Bytes;
use failover::settings::ZooKeeperSettings;
use failover::types::{ActiveNode, NameNodeId};
use failover::zookeeper::{
    AclEntry, AuthEntry, Client, CreateMode, Ensemble, LockError, SessionEvent, ZooKeeperLock,
    ZooKeeperSession,
};
use system_tests::process::WorkDir;
use system_tests::zookeeper::{Chroot, TICK, start_proxy};
use test_support::zookeeper::SimulatedEnsemble;
use tokio::sync::mpsc::{UnboundedReceiver, unbounded_channel};
use tokio::time::timeout;

/// The lock data of nn1, as written by Hadoop's ZKFC.
pub const JAVA_NN1: Bytes = Bytes::from_static(
    b"\x0a\x07nsd1907\x12\x03nn1\x1a\x0a127.0.0.11\x20\x85\x9d\x01\x28\x99\x9d\x01",
);
/// The session timeout of these tests.
pub const TIMEOUT: Duration = Duration::from_secs(2);
/// Time limit for any expected event.
pub const EVENT_TIMEOUT: Duration = Duration::from_secs(30);
/// `hdfs:secret` as ZooKeeper stores it.
pub const ACL: &str = "digest:hdfs:Rqc/eU/YLg4bkzNvY5214ox3UMs=:rwcda";
pub const AUTH: &str = "digest:hdfs:secret";
pub const PARENT: &str = "/hadoop-ha/nsd1907";

/// Returns the data that identifies a NameNode in the lock and the breadcrumb.
pub fn node(nameservice: &str, id: &str, address: SocketAddr, zkfc_port: u16) -> Bytes {
    let (hostname, port) = (address.ip().to_string(), address.port().into());
    let id = NameNodeId::new(nameservice, id);
    ActiveNode { id, hostname, port, zkfc_port: zkfc_port.into() }.encode().into()
}

/// Returns settings for an ensemble.
pub fn settings(quorum: impl ToString) -> ZooKeeperSettings {
    ZooKeeperSettings {
        quorum: quorum.to_string(),
        session_timeout: TIMEOUT,
        parent: PARENT.to_owned(),
        acl: world(),
        auth: Vec::new(),
        operation_retries: 3,
        tls: None,
        sasl: None,
    }
}

/// Returns settings for an ensemble, with an ACL and credentials.
pub fn secured(quorum: impl ToString, acl: &str, auth: &str) -> Result<ZooKeeperSettings> {
    let (acl, auth) = (AclEntry::parse_list(acl)?, AuthEntry::parse_list(auth)?);
    Ok(ZooKeeperSettings { acl, auth, ..settings(quorum) })
}

/// Returns settings with which only `hdfs` may do anything.
pub fn protected(quorum: impl ToString) -> Result<ZooKeeperSettings> {
    secured(quorum, ACL, AUTH)
}

/// Returns the lock of these settings.
pub fn lock(settings: &ZooKeeperSettings) -> Result<ZooKeeperLock> {
    Ok(ZooKeeperLock::new(settings)?)
}

/// Creates the parent of the lock and returns the lock.
pub async fn formatted(settings: &ZooKeeperSettings) -> Result<ZooKeeperLock> {
    let lock = lock(settings)?;
    let administration = lock.administer().await?;
    administration.create().await?;
    administration.close().await;
    Ok(lock)
}

/// A session together with the receiver of its events.
pub struct ObservedSession {
    pub session: Arc<ZooKeeperSession>,
    pub events: UnboundedReceiver<SessionEvent>,
}

impl ObservedSession {
    pub async fn open(lock: &ZooKeeperLock) -> Result<Self> {
        let session = lock.open().await?;
        let events = session.events();
        Ok(Self { session, events })
    }

    /// Waits for the next event, and checks that it is `expected`.
    pub async fn expect(&mut self, expected: SessionEvent) -> Result<()> {
        let event = self.next().await?;
        ensure!(event == expected, "{event} instead of {expected}");
        Ok(())
    }

    /// Waits for the next event, whichever it is.
    pub async fn next(&mut self) -> Result<SessionEvent> {
        match timeout(EVENT_TIMEOUT, self.events.recv()).await {
            Ok(Some(event)) => Ok(event),
            Ok(None) => bail!("the session's events have ended"),
            Err(_) => bail!("no event within {EVENT_TIMEOUT:?}"),
        }
    }

    /// Whether this session holds the lock.
    pub async fn owns_lock(&self) -> Result<bool> {
        let owner = self.session.stat_lock().await?;
        Ok(owner.is_some_and(|owner| owner.session == self.session.id()))
    }
}

/// Checks that a session keeps its permission to take the lock after a lost connection.
pub async fn check_auth_after_reconnect(settings: ZooKeeperSettings) -> Result<()> {
    let (proxy, proxied) = start_proxy(&settings.quorum)?;
    let settings = ZooKeeperSettings { quorum: proxied, ..settings };
    let mut known = ObservedSession::open(&formatted(&settings).await?).await?;
    proxy.block();
    known.expect(SessionEvent::Disconnected).await?;
    proxy.unblock();
    known.expect(SessionEvent::Connected).await?;
    known.session.create_lock(JAVA_NN1).await?;
    Ok(())
}

/// Connects a plain client, for requests that the lock service does not have.
pub async fn client(quorum: impl ToString) -> Result<Client> {
    authenticated_client(quorum, "").await
}

/// Connects a plain client that authenticates with `auth`.
pub async fn authenticated_client(quorum: impl ToString, auth: &str) -> Result<Client> {
    let ensemble = Ensemble::new(&secured(quorum, "", auth)?)?;
    Ok(ensemble.open(unbounded_channel().0).await?)
}

/// Creates a znode and its ancestors, all with an open ACL.
pub async fn create_all(client: &Client, path: &str) -> Result<()> {
    let ends = path.match_indices('/').map(|(at, _)| at).skip(1).chain([path.len()]);
    for end in ends {
        match client.create(&path[..end], b"", &world(), CreateMode::Persistent).await {
            Ok(()) | Err(LockError::NodeExists) => {}
            Err(error) => return Err(error.into()),
        }
    }
    Ok(())
}

/// Returns the ACL that lets everyone do everything.
pub fn world() -> Vec<AclEntry> {
    AclEntry::parse_list("world:anyone:rwcda").unwrap_or_default()
}

/// Runs a scenario in an empty ZooKeeper chroot. The scenario must not disturb the server.
pub fn with_server<S, F>(name: &str, scenario: S)
where
    S: FnOnce(Chroot) -> F,
    F: Future<Output = Result<()>>,
{
    WorkDir::run(name, |_| {
        let chroot = Chroot::create()?;
        block_on(scenario(chroot))
    });
}

/// Runs a scenario with the address of real ZooKeeper, and then with that of the simulated
/// ensemble. This checks that the simulation's ZooKeeper behaves like the real server.
pub fn with_both_servers(name: &str, scenario: impl AsyncFn(&str) -> Result<()>) {
    with_server(name, async |real| {
        scenario(&real.address()).await.context("with real ZooKeeper")?;
        let listener = hadoop_ipc::net::listen(([127, 0, 0, 1], 0).into(), 16, false)?;
        let address = listener.local_addr()?.to_string();
        let ensemble = SimulatedEnsemble::new(TICK);
        tokio::spawn(ensemble.clone().lead());
        tokio::spawn(ensemble.serve(listener));
        scenario(&address).await.context("with the simulated ensemble")
    });
}

/// Runs a future as a daemon does: on several threads, with all drivers.
pub fn block_on<T>(future: impl Future<Output = Result<T>>) -> Result<T> {
    let runtime = tokio::runtime::Builder::new_multi_thread().enable_all().build()?;
    runtime.block_on(future)
}
