//! The state of a cluster as it is seen from outside: ZooKeeper's servers, the election, NameNodes
//! and their controllers, and whether a NameNode could be fenced.

mod fencing;
#[cfg(test)]
pub(crate) mod tests;
mod view;

use std::io::ErrorKind;
use std::time::Duration;

use hadoop_common::conf::HostPort;
use hadoop_ipc::net::{connect_within, resolve};
use tokio::time::timeout;
use view::role_of;

use crate::coordination::LockSession;
use crate::coordination::ledger::{FailoverRecord, LedgerError};
use crate::coordination::zookeeper::{Ensemble, Znodes, ZooKeeperLock, ZooKeeperSession};
use crate::settings::{NameNodeSettings, NameserviceSettings};

pub use fencing::{TargetCheck, check_fencing};
pub(crate) use view::count;
pub use view::{
    ElectionView, Member, MemberFault, Members, NameNodeView, NameserviceView, NodeRecord, Role,
    Version, servers_of,
};

/// Longest wait for one answer to a tool.
pub(crate) const PATIENCE: Duration = Duration::from_secs(5);

/// Opens a session with the ensemble of a nameservice.
pub(crate) async fn open(settings: &NameserviceSettings) -> Result<ZooKeeperSession, String> {
    let zookeeper = settings.first_zookeeper()?;
    let lock = ZooKeeperLock::new(zookeeper).map_err(|error| error.to_string())?;
    let opened = lock.session().await;
    opened.map_err(|error| format!("ZooKeeper at {}: {error}", zookeeper.quorum))
}

/// Returns the port of this NameNode's controller from the lock, if that controller holds it.
pub(crate) fn port_in_lock(
    election: &Result<ElectionView, String>,
    namenode: &NameNodeSettings,
) -> Option<u16> {
    let lock = election.as_ref().ok()?.holder()?;
    let is_its = lock.id == namenode.id;
    u16::try_from(lock.zkfc_port).ok().filter(|port| is_its && *port > 0)
}

/// Returns the election and the recorded failovers, the latest first.
pub(crate) async fn read(
    session: &ZooKeeperSession,
) -> Result<(ElectionView, Vec<FailoverRecord>), LedgerError> {
    let (znodes, ledger) = (session.znodes(), session.ledger());
    let paths = znodes.paths().clone();
    let lock = named(&znodes, &paths.lock).await?;
    let breadcrumb = named(&znodes, &paths.breadcrumb).await?;
    let mut acls = Vec::new();
    for path in [&paths.parent, &paths.lock, &paths.breadcrumb] {
        let acl = znodes
            .acl(path)
            .await
            .map_err(|error| LedgerError::znode("read the ACL of", path, error))?;
        acls.extend(acl.map(|acl| (path.clone(), acl)));
    }
    let failovers = ledger.history().await?;
    let view = ElectionView {
        negotiated_timeout: session.timeout(),
        is_formatted: acls.iter().any(|(path, _)| *path == paths.parent),
        lock,
        breadcrumb,
        paused: ledger.paused().await?,
        confirmation: ledger.confirmation().await?,
        last_failover: failovers.first().cloned(),
        acls,
        paths,
    };
    Ok((view, failovers))
}

async fn named(znodes: &Znodes, path: &str) -> Result<Option<NodeRecord>, LedgerError> {
    let read = znodes.read(path).await.map_err(|error| LedgerError::znode("read", path, error))?;
    Ok(read.as_ref().map(NodeRecord::from_znode))
}

/// Asks a server for its role: by `srvr`, and by `stat` where only that is allowed. Also returns
/// the text of the answer.
pub(crate) async fn ask_member(
    ensemble: &Ensemble,
    address: &HostPort,
    patience: Duration,
) -> (Member, String) {
    let asked = ask_by(ensemble, address, "srvr", patience).await;
    match asked.0.role {
        Err(MemberFault::Disabled) => ask_by(ensemble, address, "stat", patience).await,
        _ => asked,
    }
}

/// Returns the data directory of a server, from `conf`; `None` if it is not reported.
pub(crate) async fn data_dir(ensemble: &Ensemble, address: &HostPort) -> Option<String> {
    let answer =
        timeout(PATIENCE, ensemble.ask(&address.host, address.port, "conf")).await.ok()?.ok()?;
    answer.lines().find_map(|line| line.strip_prefix("dataDir=")).map(|dir| dir.trim().to_owned())
}

async fn ask_by(
    ensemble: &Ensemble,
    address: &HostPort,
    word: &'static str,
    patience: Duration,
) -> (Member, String) {
    let answer = match resolve(&address.host, address.port).await {
        Err(error) => Err(error.to_string()),
        // The limit begins once the name is known.
        Ok(_) => match timeout(patience, ensemble.ask(&address.host, address.port, word)).await {
            Err(_) => Err(format!("no answer within {patience:?}")),
            Ok(answer) => answer.map_err(|error| error.to_string()),
        },
    };
    let version = answer.as_deref().ok().and_then(Version::from_answer);
    let (role, answer) = match answer {
        Ok(answer) => (role_of(&answer), answer),
        Err(why) => (Err(MemberFault::Unreachable(why)), String::new()),
    };
    (Member { address: address.clone(), role, version }, answer)
}

/// Checks whether a process accepts connections there.
pub(crate) async fn probe_port(address: &HostPort, patience: Duration) -> Result<(), String> {
    match connect_within(patience, &address.host, address.port).await {
        Ok(_) => Ok(()),
        Err(error) if error.kind() == ErrorKind::TimedOut => {
            Err(format!("{address} does not answer within {patience:?}"))
        }
        Err(error) => Err(format!("nothing listens at {address}: {error}")),
    }
}
