//! Tells the operator how to stop the DataNodes from deleting the blocks of a loss.
//!
//! The NameNode hands out the replicas to delete in batches, so a large table survives its deletion
//! for minutes. Safe mode stops that queue. It also stops all writes, so only the operator enters it.

use std::time::Duration;

use hadoop_peers::namenode::NameNodePages;
use hadoop_process::plural::counted;
use hadoop_process::tools::shell::quote;
use hadoop_process::tools::time::now_ms;
use itertools::Itertools;
use journalnode_log::editlog::operation::Change;

use super::report;
use crate::archive::{Cluster, common_ancestor};
use crate::commands::restore::console::{say, time_and_age};
use crate::restore::deleted::hdfs::{RunningHdfs, or_root};
use crate::restore::deleted::planner::{Amount, Removal, RemovalKind};

/// The DataNodes keep deleting while the tool waits for the NameNode's web server.
const PAGE_TIMEOUT: Duration = Duration::from_secs(4);

/// If the queue cannot be read, the blocks of an older loss are assumed to be gone.
const MAX_UNCHECKED_AGE_MS: u64 = 6 * 3_600_000;

/// Whether some of the data is neither in the trash nor in a snapshot, and has lost its blocks.
pub(super) fn has_released_blocks(operations: &[Removal], amount: Amount) -> bool {
    // A move keeps the blocks, and so does the target of a concatenation.
    let releases = |one: &Removal| {
        matches!(one.kind, RemovalKind::Deleted | RemovalKind::Overwritten)
            && !matches!(one.change, Change::Merged(..))
    };
    amount.recoverable_files < amount.files + amount.unknown_paths
        && operations.iter().any(releases)
}

/// Whether the blocks of a loss may still exist. `queued` is `None` if the queue cannot be read.
fn may_have_blocks(queued: Option<u64>, age_ms: Option<u64>) -> bool {
    queued.map_or(age_ms <= Some(MAX_UNCHECKED_AGE_MS), |queued| queued > 0)
}

/// The running cluster, and the commands that the advice names.
pub(super) struct Advisor<'a> {
    pub(super) cluster: &'a Cluster,
    pub(super) hdfs: &'a RunningHdfs,
    pub(super) hdfs_program: &'a str,
    /// The command line of a restore, without the restore point.
    pub(super) restore: &'a str,
}

impl Advisor<'_> {
    /// Prints the advice, and returns true, if the blocks of these operations may still exist.
    pub(super) async fn advise(&self, operations: &[Removal]) -> bool {
        let at_ms = operations.iter().filter_map(|one| one.at_ms).max();
        let queued = self.count_queued().await;
        if !may_have_blocks(queued, at_ms.map(|at_ms| now_ms().saturating_sub(at_ms))) {
            return false;
        }
        let place = quote(or_root(common_ancestor(operations.iter().map(|one| &*one.path))));
        let at = at_ms.map_or_else(|| "an unknown time".to_owned(), time_and_age);
        say(format_args!(
            "URGENT: {place} lost data at {at} that is neither in the trash nor in a snapshot."
        ));
        let queue = queued.map_or_else(
            || "the NameNode's queue of deletions cannot be read".to_owned(),
            |queued| {
                format!("the NameNode's queue of deletions has {}", counted(queued, "replica"))
            },
        );
        say(format_args!("Its blocks may still exist ({queue})."));
        // A failover to a NameNode that is not in safe mode would resume the deletion.
        say(match self.hdfs.client.is_in_safe_mode().await {
            Ok(true) => {
                "Safe mode has stopped the deletion. Make sure that every NameNode is in safe mode:"
            }
            _ => "If this loss is your accident, stop the deletion NOW:",
        });
        self.print_safe_mode_commands("enter");
        say(
            "In safe mode, every write to HDFS fails. Only a restore of the cluster, which stops HDFS,",
        );
        say("brings back the files whose blocks remain. To see its effect, run:");
        report::print_restore_commands(operations, self.restore);
        say(
            "Stay in safe mode until you stop the NameNodes for that restore. To give up the data instead, run:",
        );
        self.print_safe_mode_commands("leave");
        say("");
        true
    }

    async fn count_queued(&self) -> Option<u64> {
        let mut namenodes = self.cluster.namenodes.iter();
        let active = namenodes.find(|it| it.configured.address == *self.hdfs.client.address())?;
        let pages =
            NameNodePages::new(active.servers.clone(), PAGE_TIMEOUT, &self.cluster.credentials);
        pages.queued_deletions().await
    }

    /// Prints one command for each NameNode, the active NameNode first. With the nameservice's URI,
    /// Hadoop 2.7 would give up at the first NameNode that is down.
    fn print_safe_mode_commands(&self, action: &str) {
        let addresses = self.cluster.namenodes.iter().map(|namenode| &namenode.configured.address);
        for address in addresses.sorted_by_key(|address| *address != self.hdfs.client.address()) {
            let (program, uri) = (quote(self.hdfs_program), quote(&format!("hdfs://{address}")));
            say(format_args!("  {program} dfsadmin -fs {uri} -safemode {action}"));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_empty_queue_or_an_unknown_queue_after_hours_rules_out_the_blocks() {
        let (recent, old) = (Some(60_000), Some(MAX_UNCHECKED_AGE_MS + 1));
        for (queued, expected) in
            [(Some(1), [true; 3]), (Some(0), [false; 3]), (None, [true, true, false])]
        {
            assert_eq!([None, recent, old].map(|age_ms| may_have_blocks(queued, age_ms)), expected);
        }
    }
}
