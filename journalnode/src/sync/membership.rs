use std::net::SocketAddr;
use std::sync::Weak;
use std::time::Duration;

use hadoop_conf::Configuration;
use hadoop_conf::journal_nodes::SharedJournal;
use hadoop_conf::nameservices::{SharedEditsError, shared_journal};
use journalnode_log::types::JournalId;
use tokio::time::sleep;
use tracing::{info, warn};

use super::QuorumMembers;
use crate::journal::Journal;

/// The interval between DNS lookups when a single name stands for all JournalNodes. The lookup is
/// retried until the name resolves to at least one peer.
const LOOKUP_INTERVAL: Duration = Duration::from_secs(10);

/// The name under which a syncer that cannot start is reported.
pub(super) const SYNCER_PART: &str = "the syncer";

/// Finds the nodes that host a journal. The set can change if one DNS name resolves to all of them.
pub(super) struct Membership {
    pub(super) conf: Configuration,
    pub(super) journal: Weak<Journal>,
    pub(super) id: JournalId,
    pub(super) nameservice: Option<String>,
    /// The address of this node.
    pub(super) own: SocketAddr,
    /// The nodes found by the last lookup.
    pub(super) known: Option<QuorumMembers>,
}

impl Membership {
    /// Waits until this node has a peer, and returns the nodes. Returns `None` if there will never
    /// be a peer.
    pub(super) async fn find(&mut self) -> Option<QuorumMembers> {
        let mut is_logged = false;
        while self.journal.strong_count() > 0 {
            let members = self.resolve_members().await;
            self.journal.upgrade()?.failed_parts.record(SYNCER_PART, members.as_ref().err());
            match members {
                Ok(Some(found)) if !found.others.is_empty() => {
                    self.known = Some(found.clone());
                    return Some(found);
                }
                _ if is_logged => {}
                Ok(_) => {
                    info!(journal = %self.id, "no other JournalNode is configured for this journal \
                        (dfs.namenode.shared.edits.dir); missing segments will not be fetched");
                }
                Err(error) => {
                    warn!(journal = %self.id, "cannot find the peers to sync with: {error}");
                }
            }
            if !self.can_change() {
                return None;
            }
            is_logged = true;
            sleep(LOOKUP_INTERVAL).await;
        }
        None
    }

    /// Whether a later lookup may return a different set of nodes.
    pub(super) fn can_change(&self) -> bool {
        let written = shared_journal(&self.conf, self.nameservice.as_deref()).ok().flatten();
        let own = written.filter(|uri| uri.journal_id == self.id.as_str());
        own.is_some_and(|uri| SharedJournal::new(&self.conf, uri).has_group_names)
    }

    /// Whether the set of nodes has changed since it was last found.
    pub(super) async fn has_changed(&self) -> bool {
        self.can_change() && self.resolve_members().await.is_ok_and(|now| now != self.known)
    }

    async fn resolve_members(&self) -> Result<Option<QuorumMembers>, SharedEditsError> {
        let nameservice = self.nameservice.as_deref();
        QuorumMembers::of(&self.conf, self.id.as_str(), nameservice, self.own).await
    }
}
