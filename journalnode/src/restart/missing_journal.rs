//! Detects that this node has lost a journal that its peers still have. Used by the `/ready` check.

use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use hadoop_peers::restart::QuorumProbe;
use hadoop_peers::state::SyncState;
use parking_lot::Mutex;

use crate::sync::RejoinMode;

fn remedy(mode: RejoinMode) -> &'static str {
    match mode {
        RejoinMode::Allowed => "wait until this node has fetched the journal",
        RejoinMode::OnCommand => {
            "check that the disk is mounted. If the disk was replaced or emptied, run \
             `journalnode rejoin`"
        }
        RejoinMode::Unavailable => {
            "check that the disk is mounted, and then see \"New or empty disk\" in docs/recovery.md"
        }
    }
}

/// Remembers the evidence that an unformatted journal was lost rather than newly created. This
/// keeps a wiped node from becoming ready while its peers are briefly unreachable.
#[derive(Debug, Default)]
pub(super) struct MissingJournal(Mutex<Option<String>>);

impl MissingJournal {
    /// Polls the peers of a journal that is not formatted on this node, and returns the reason why
    /// this node is not ready. Returns `None` for a new cluster, in which the peers are unformatted
    /// or not started.
    pub(super) async fn check(&self, probe: &QuorumProbe, mode: RejoinMode) -> Option<String> {
        let remedy = remedy(mode);
        let (journal, addresses) = (probe.journal.id(), probe.addresses().await);
        let mut polls: FuturesUnordered<_> =
            addresses.iter().map(|address| probe.poll_one(address)).collect();
        let (mut doubt, mut are_all_empty) = (None, true);
        while let Some(member) = polls.next().await {
            let Some(member) = member else { continue };
            match member.state {
                Ok(SyncState::NotFormatted) => continue,
                Err(_) if member.is_unreachable() => {}
                Err(_) => doubt = Some(member.describe()),
                Ok(_) => {
                    return self.remember(Some(format!(
                        "journal {journal} is not formatted on this node, but exists on {}; \
                         {remedy}",
                        member.address
                    )));
                }
            }
            are_all_empty = false;
        }
        if are_all_empty {
            return self.remember(None);
        }
        let known = self.0.lock().clone();
        let describe =
            |doubt: String| format!("journal {journal} is not formatted on this node, and {doubt}");
        known.or(doubt.map(describe))
    }

    fn remember(&self, reason: Option<String>) -> Option<String> {
        self.0.lock().clone_from(&reason);
        reason
    }
}
