//! The state of a cluster as it is seen from outside: ZooKeeper's servers, the election, NameNodes
//! and their controllers, and whether a NameNode could be fenced.

mod fence_test;
mod local_host;
mod name_directories;
#[cfg(test)]
pub(crate) mod tests;
mod view;
mod voters;

use std::io;
use std::io::ErrorKind::{BrokenPipe, ConnectionReset};
use std::time::Duration;

use hadoop_conf::HostPort;
use hadoop_ipc::net::resolve;
use hadoop_peers::poll_error::kind_of_connect;
use hadoop_peers::state::{PollError, PollErrorKind, Polled};
use tokio::time::timeout;
use view::role_of;

use crate::settings::{NameserviceSettings, StartFailure};
use crate::zookeeper::ledger::{FailoverRecord, LedgerError, ZooKeeperLedger};
use crate::zookeeper::{AclEntry, Ensemble, LockError, Znodes, ZooKeeperLock, ZooKeeperSession};

pub(crate) use fence_test::{TargetCheck, check_fencing, check_target, fencing_targets};
pub(crate) use local_host::LocalHost;
pub(crate) use name_directories::NameDirectories;
pub(crate) use view::NameserviceSnapshot;
pub use view::{ElectionView, Member, MemberFault, Members, NodeRecord, Role, Version, servers_of};
pub(crate) use voters::MembershipQueries;
pub use voters::{Membership, Voters};

/// The timeout for each request that a tool sends.
pub(crate) const TOOL_REQUEST_TIMEOUT: Duration = Duration::from_secs(5);

/// Opens a session with a nameservice's ensemble. If the user cannot read the controller's
/// credentials, the error is reported as a permission problem, not as a ZooKeeper failure.
pub(crate) async fn open(settings: &NameserviceSettings) -> Polled<ZooKeeperSession> {
    let zookeeper = settings.first_zookeeper().map_err(|why| {
        let mut errors = settings.zookeeper.iter().filter_map(|(_, read)| read.as_ref().err());
        let is_unreadable = errors.any(|error| matches!(error, StartFailure::File { .. }));
        PollError::new(
            if is_unreadable { PollErrorKind::Unavailable } else { PollErrorKind::Failed },
            why,
        )
    })?;
    let lock = ZooKeeperLock::new(zookeeper);
    let lock =
        lock.map_err(|error| PollError::new(PollErrorKind::Unavailable, error.to_string()))?;
    lock.session().await.map_err(|error| {
        PollError::new(error_kind(&error), format!("ZooKeeper at {}: {error}", zookeeper.quorum))
    })
}

/// Classifies a ZooKeeper error for the cluster model.
pub(crate) fn error_kind(error: &LockError) -> PollErrorKind {
    match error {
        LockError::NoAuth | LockError::AuthFailed => PollErrorKind::Denied,
        _ => PollErrorKind::Failed,
    }
}

/// Returns the election state and the recorded failovers, newest first.
pub(crate) async fn read(
    znodes: Znodes,
) -> Result<(ElectionView, Vec<FailoverRecord>), LedgerError> {
    let ledger = ZooKeeperLedger::new(znodes.clone());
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
    // The ACL of the containing znode matters only if the nameservice's znode is protected.
    let is_protected =
        acls.first().is_some_and(|(_, acl)| !acl.iter().any(AclEntry::lets_anyone_write));
    if let Some(path) = paths.container().filter(|_| is_protected) {
        // A client may lack the permission to read that ACL.
        acls.extend(znodes.acl(path).await.ok().flatten().map(|acl| (path.to_owned(), acl)));
    }
    let failovers = ledger.history().await?;
    let view = ElectionView {
        negotiated_timeout: znodes.session_timeout(),
        is_formatted: acls.iter().any(|(path, _)| *path == paths.parent),
        lock,
        breadcrumb,
        paused: ledger.paused().await?,
        confirmation: ledger.confirmation().await?,
        last_failover: failovers.iter().find(|record| !record.is_own()).cloned(),
        acls,
        paths,
    };
    Ok((view, failovers))
}

async fn named(znodes: &Znodes, path: &str) -> Result<Option<NodeRecord>, LedgerError> {
    let read = znodes.read(path).await.map_err(|error| LedgerError::znode("read", path, error))?;
    Ok(read.as_ref().map(NodeRecord::from_znode))
}

/// Queries a server's role with `srvr`, or with `stat` if `srvr` is disabled. Also returns the text
/// of the response.
pub(crate) async fn query_member(
    ensemble: &Ensemble,
    address: &HostPort,
    request_timeout: Duration,
) -> (Member, String) {
    let response = query_with_command(ensemble, address, "srvr", request_timeout).await;
    match response.0.role {
        Err(MemberFault::Disabled) => {
            query_with_command(ensemble, address, "stat", request_timeout).await
        }
        _ => response,
    }
}

/// Returns the data directory of a server, from `conf`; `None` if it is not reported.
pub(crate) async fn data_dir(ensemble: &Ensemble, address: &HostPort) -> Option<String> {
    let answer = timeout(TOOL_REQUEST_TIMEOUT, ensemble.ask(&address.host, address.port, "conf"))
        .await
        .ok()?
        .ok()?;
    answer.lines().find_map(|line| line.strip_prefix("dataDir=")).map(|dir| dir.trim().to_owned())
}

async fn query_with_command(
    ensemble: &Ensemble,
    address: &HostPort,
    command: &'static str,
    request_timeout: Duration,
) -> (Member, String) {
    let failure = |error: io::Error| PollError::new(kind_of_connect(&error), error.to_string());
    let answer = match resolve(&address.host, address.port).await {
        Err(error) => Err(failure(error)),
        // The timeout starts after the DNS lookup.
        Ok(_) => {
            match timeout(request_timeout, ensemble.ask(&address.host, address.port, command)).await
            {
                Err(_) => {
                    let why = format!("no response within {request_timeout:?}");
                    Err(PollError::new(PollErrorKind::Silent, why))
                }
                Ok(Err(error)) if matches!(error.kind(), ConnectionReset | BrokenPipe) => {
                    Ok(String::new())
                }
                Ok(answer) => answer.map_err(failure),
            }
        }
    };
    let version = answer.as_deref().ok().and_then(Version::from_answer);
    let (role, answer) = match answer {
        Ok(answer) => (role_of(&answer), answer),
        Err(why) => (Err(MemberFault::Unreachable(why)), String::new()),
    };
    (Member { version, ..Member::new(address.clone(), role) }, answer)
}
