//! The advice for a JournalNode that has lost its journal.

use crate::cluster::journal::JournalNodeInfo;
use crate::cluster::namenode::Implementation;

/// Explains how the node gets its journal back. The text introduces a check of the mounts.
pub(super) fn advice(node: &JournalNodeInfo, name: &str) -> String {
    if node.implementation == Some(Implementation::Hadoop) {
        return format!(
            "The journal is missing on {name}. If the disk is mounted, copy the journal directory \
             from another JournalNode. First, check that the disk is mounted:"
        );
    }
    if node.failed_parts.is_rejoin_off {
        return format!(
            "The journal is missing on {name}, and the automatic rejoin is turned off. If the disk \
             is mounted, copy the journal as described under \"New or empty disk\" in \
             docs/recovery.md. First, check that the disk is mounted:"
        );
    }
    let how = node.reason.as_deref().map(|how| format!(" ({how})")).unwrap_or_default();
    format!(
        "The journal is missing on {name}{how}. The JournalNode recovers automatically while the \
         other JournalNodes form a quorum and a NameNode accepts writes. Check that the disk is \
         mounted:"
    )
}
