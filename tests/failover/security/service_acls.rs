//! Calls every RPC method of both daemons on a connection for every protocol name. Only the ACLs of
//! the daemons' own protocols are restricted, so all other ACLs admit every user.

use std::net::SocketAddrV4;
use std::path::Path;

use anyhow::{Result, ensure};
use system_tests::cluster::{Cluster, ClusterBuilder, Loopback};
use system_tests::hadoop::FailoverControllerKind::Rust;
use system_tests::process::WorkDir;

use super::callers::{
    Caller, INTER_Q_JOURNAL, META_INFO, Q_JOURNAL, ZKFC, protocol_names, with_kerberos_client,
};
use crate::fixture::block_on;

/// A protocol and its methods, which are separated by spaces.
type Service = (&'static str, &'static str);

const META_SERVICE: Service = (META_INFO, "getProtocolVersions getProtocolSignature");

const JOURNALNODE_SERVICES: [Service; 3] = [
    (
        Q_JOURNAL,
        "newEpoch journal heartbeat startLogSegment finalizeLogSegment purgeLogs prepareRecovery \
         acceptRecovery getEditLogManifest getJournaledEdits getJournalState getJournalCTime \
         isFormatted format discardSegments doPreUpgrade doUpgrade doFinalize canRollBack \
         doRollback reportArchive keepJournal getJournalReport testDisk delayWriterReads",
    ),
    (
        INTER_Q_JOURNAL,
        "getEditLogManifestFromJournal getStorageInfo getJournalReport testDisk delayWriterReads",
    ),
    META_SERVICE,
];

const CONTROLLER_SERVICES: [Service; 2] =
    [(ZKFC, "cedeActive gracefulFailover getControllerReport getOverview"), META_SERVICE];

/// Each user, and the protocols whose ACLs admit that user.
const USERS: [(&str, &[&str]); 3] =
    [("eve", &[]), ("nn", &[Q_JOURNAL, ZKFC]), ("jn", &[INTER_Q_JOURNAL])];

#[test]
fn without_kerberos() {
    WorkDir::run("security.service_acls.without_kerberos", |root| {
        check_daemons(builder(root).build()?, |address, user| Ok(Caller::simple(address, user)))
    });
}

#[test]
fn with_kerberos() {
    with_kerberos_client("security::service_acls::with_kerberos", |root| {
        let mut cluster = builder(root).with_own_realm().build()?;
        cluster.kdc()?.keytab("eve", &["eve/localhost"])?;
        check_daemons(cluster, |address, user| Caller::kerberos(address, user, root))
    });
}

fn builder(root: &Path) -> ClusterBuilder<Loopback> {
    Cluster::builder(root)
        .controllers([Rust, Rust])
        .set("ha.zookeeper.session-timeout.ms", 15_000)
        .set("dfs.ha.zkfc.rs.http-address", "127.0.0.1:0")
        .set("hadoop.security.authorization", true)
        .set("security.qjournal.service.protocol.acl", "nn")
        .set("security.interqjournal.service.protocol.acl", "jn")
        .set("security.zkfc.protocol.acl", "nn")
}

fn check_daemons(
    mut cluster: Cluster,
    log_in: impl Fn(SocketAddrV4, &str) -> Result<Caller>,
) -> Result<()> {
    cluster.journalnodes[0].start()?;
    cluster.format_zookeeper(&[])?;
    cluster.controllers[0].start()?;
    let daemons = [
        ("journalnode", cluster.journalnodes[0].rpc_address(), &JOURNALNODE_SERVICES[..]),
        ("zkfc-rs", cluster.controllers[0].rpc_address(), &CONTROLLER_SERVICES[..]),
    ];
    let mut failures = Vec::new();
    for (daemon, address, services) in daemons {
        for (user, admitted) in USERS {
            if let Err(error) = block_on(check_caller(&log_in(address, user)?, services, admitted))
            {
                failures.push(format!("{daemon}, user {user}: {error:#}"));
            }
        }
    }
    ensure!(failures.is_empty(), "{}", failures.join("\n"));
    Ok(())
}

async fn check_caller(caller: &Caller, services: &[Service], admitted: &[&str]) -> Result<()> {
    for connection in protocol_names() {
        let is_served = services.iter().any(|(protocol, _)| *protocol == connection);
        let is_allowed = is_served && admitted.contains(&connection);
        for (protocol, methods) in services {
            for method in methods.split(' ') {
                let is_accepted = caller.try_call(connection, protocol, method).await?;
                let outcome = if is_accepted { "accepted" } else { "refused" };
                ensure!(
                    is_accepted == is_allowed,
                    "{method} was {outcome} on a connection for {connection}"
                );
            }
        }
    }
    Ok(())
}
