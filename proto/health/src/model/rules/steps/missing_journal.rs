//! The advice for a JournalNode that has lost its journal.

use hadoop_peers::state::{Implementation, JournalNodeInfo};

use crate::model::rules::Situation;
use crate::model::rules::names::{host, step};
use crate::model::verdict::Step;

/// Returns the steps that give the node its journal back. The mounts are always checked first.
pub(super) fn steps(situation: &Situation<'_>, node: &JournalNodeInfo, name: &str) -> Vec<Step> {
    let at = Some(host(&node.address));
    if !node.failed_parts.awaits_rejoin_command {
        return vec![step(advice(node, name), "df -h", at)];
    }
    let check = format!(
        "The journal is missing on {name}. First, check that its disk is mounted. If it is not, \
         mount the disk, restart the JournalNode, and skip the next step:"
    );
    let rejoin = format!(
        "Only if the disk of {name} is mounted, and was replaced or emptied, let the node fetch \
         the journal from its peers. Run this command as the JournalNode's user:"
    );
    let command = format!("journalnode rejoin{}", situation.option("--journal "));
    vec![step(check, "df -h", at), step(rejoin, command, at)]
}

/// Explains how the node gets its journal back. The text introduces a check of the mounts.
fn advice(node: &JournalNodeInfo, name: &str) -> String {
    if node.implementation == Some(Implementation::Hadoop) {
        return format!(
            "The journal is missing on {name}. If the disk is mounted, copy the journal directory \
             from another JournalNode. First, check that the disk is mounted:"
        );
    }
    if node.failed_parts.is_rejoin_off {
        return format!(
            "The journal is missing on {name}, and its settings keep the node from fetching it. \
             Correct them, or copy the journal, as described under \"New or empty disk\" in \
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
