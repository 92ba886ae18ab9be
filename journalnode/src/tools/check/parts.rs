//! Asks the running daemon for the parts that it has failed to start.

use std::net::SocketAddr;
use std::time::Duration;

use hadoop_conf::Configuration;
use hadoop_health::checks::finding::Finding;
use hadoop_ipc::client::Target;
use hadoop_ipc::kerberos::Login;
use hadoop_peers::configured::ConfiguredJournal;
use hadoop_peers::journal_client::JournalNodeClient;
use hadoop_peers::state::PartFailure;
use hadoop_process::host::ports::{JOURNALNODE, Kind, PortOwner};
use tokio::time::timeout;

use crate::settings::{Settings, node_access};
use crate::sync::is_self;

const AREA: &str = "daemon";

const REQUEST_TIMEOUT: Duration = Duration::from_secs(2);

/// Returns one row for each failed part, or nothing if `journalnode` is not running.
pub(super) async fn check(
    conf: &Configuration,
    settings: &Settings,
    login: Option<&Login>,
) -> Vec<Finding> {
    let mut findings = Vec::new();
    let is_running = match PortOwner::of(settings.rpc_address) {
        Some(PortOwner::Process(owner)) => owner.kind(JOURNALNODE) == Kind::Ours,
        // The process of another user cannot be identified.
        owner => owner.is_some(),
    };
    if !is_running {
        return findings;
    }
    let Ok((access, _)) = node_access(conf, &settings.credentials, login) else { return findings };
    let mut is_queried = false;
    for journal in ConfiguredJournal::readable(conf).0 {
        let target = timeout(REQUEST_TIMEOUT, own_target(&journal, settings.rpc_address)).await;
        let Ok(Some(target)) = target else { continue };
        is_queried = true;
        let client = JournalNodeClient::new(
            target,
            journal.id(),
            journal.nameservice.clone(),
            access.to_journalnodes.clone(),
            REQUEST_TIMEOUT,
        );
        let subject = format!("journal {}", journal.id());
        let row = |failure| Finding::doubtful(AREA, &subject, failure, PartFailure::REMEDY);
        match client.report().await.map(|report| report.unwrap_or_default().failed_parts.own) {
            Ok(failures) => findings.extend(failures.into_iter().map(row)),
            Err(error) => {
                let found = format!("cannot read the report of the running daemon: {error}");
                findings.push(Finding::unknown(AREA, &subject, found));
            }
        }
    }
    if !is_queried {
        let found = "not checked, because no journal in the site files lists this node's address";
        findings.push(Finding::unknown(AREA, "failed parts", found));
    }
    findings
}

/// Returns this node's name in the journal's address, because Kerberos needs a host name.
async fn own_target(journal: &ConfiguredJournal, own: SocketAddr) -> Option<Target> {
    for node in journal.address.resolve_apart().await.ok()?.journal_nodes {
        if is_self(&node.host, node.port, own).await {
            return Some(Target::new(node.host, node.port));
        }
    }
    None
}
