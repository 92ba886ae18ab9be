//! Checks whether a NameNode that has a namespace can start with it.

use anyhow::{Result, bail};
use hadoop_health::model::StartObstacle;
use hadoop_peers::journal_client::Caller;
use hadoop_peers::poller::{ClusterAccess, JournalPoller, Reader};
use hadoop_peers::state::{AccessResult, Sources};
use hadoop_peers::web::Credentials;

use super::inventory::Survey;
use crate::monitor::cluster::{LocalHost, NameDirectories, TOOL_REQUEST_TIMEOUT};
use crate::namenode::rpc_target;
use crate::rpc::PeerController;

/// Describes the failed starts that the local controller has seen. They must not prevent the next
/// start, because the operator may have raised the heap.
pub(super) async fn failed_starts(survey: &Survey<'_>) -> Option<String> {
    let local = &survey.settings.local;
    let controller = PeerController::new(rpc_target(&local.zkfc_address()), &survey.calls);
    let report = controller.report(TOOL_REQUEST_TIMEOUT).await?;
    let image_txid = report.host_faults.image_txid();
    Some(
        report
            .failed_starts
            .filter(|it| !it.is_superseded_by(image_txid))?
            .describe(&local.id.namenode),
    )
}

/// Fails if the NameNode is known to be unable to start. Otherwise returns whether every
/// JournalNode could be checked; an outage of the journal must not prevent a start.
pub(super) async fn check(survey: &Survey<'_>, credentials: Credentials) -> Result<bool> {
    let id = &survey.settings.local.id;
    let directories =
        NameDirectories::from_conf(&survey.settings.conf).with_namenodes_permissions();
    let host = LocalHost::new(&id.nameservice, directories, &survey.calls, &credentials);
    let access = ClusterAccess {
        to_journalnodes: (Caller::NameNode, survey.calls.to_journalnodes.clone()),
        to_namenodes: survey.calls.identity.clone(),
        credentials,
    };
    let poller =
        JournalPoller::new(survey.journal.clone(), Some(&id.nameservice), &access, Reader::Tool);
    let sources = Sources::default();
    let (faults, journal) =
        tokio::join!(host.check(Some(survey.journal.clone()), true), poller.poll(&sources));
    let journal = journal.compare(false);
    let needs_download = journal.last_finalized().map(|last| last.last_txid) > faults.image_txid();
    let Some(obstacle) = faults.start_obstacle(journal.first_txid()) else {
        return Ok(faults.journalnodes.iter().all(|access| access.result == AccessResult::Works));
    };
    let remedy = match &obstacle {
        StartObstacle::NoDownload(_) if !needs_download => return Ok(false),
        StartObstacle::NoDownload(_) => "Unless the error names another cause, check the firewalls",
        StartObstacle::ReadOnly(_) => {
            "Make the directory writable for the NameNode's user, and check `df -i`"
        }
        StartObstacle::OtherNamespace => {
            "Follow \"Repair a NameNode with another namespace\" in docs/recovery.md"
        }
        StartObstacle::Outdated { .. } => {
            "If another NameNode is active, follow \"Replace a NameNode's namespace\" in \
             docs/recovery.md. Otherwise, follow \"Fill a gap in the journal\" in docs/recovery.md"
        }
    };
    bail!("{id} cannot start, because {obstacle}. {remedy}")
}
