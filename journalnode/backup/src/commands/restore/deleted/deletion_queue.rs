//! Tells the operator how to stop the DataNodes from deleting the blocks of a loss.
//!
//! The NameNode hands out the replicas to delete in batches, so a large table survives its deletion
//! for minutes. Safe mode stops that queue. It also stops all writes, so only the operator enters it.

use std::time::Duration;

use hadoop_peers::namenode::{DeletionQueue, NameNodePages};
use hadoop_process::tools::shell::quote;
use hadoop_process::tools::time::now_ms;
use itertools::Itertools;
use journalnode_log::editlog::operation::Change;

use super::remaining_blocks::{DeletionState, LossTimes, Outlook};
use super::report;
use crate::archive::{Cluster, common_ancestor};
use crate::commands::restore::console::{say, time_and_age};
use crate::restore::deleted::hdfs::{RunningHdfs, or_root};
use crate::restore::deleted::planner::{Amount, Removal, RemovalKind};

/// The DataNodes keep deleting while the tool waits for the NameNode's web server.
const PAGE_TIMEOUT: Duration = Duration::from_secs(4);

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

/// The running cluster, and the commands that the advice names.
pub(super) struct Advisor<'a> {
    pub(super) cluster: &'a Cluster,
    pub(super) hdfs: &'a RunningHdfs,
    pub(super) hdfs_program: &'a str,
    /// The command line of a restore, without the restore point.
    pub(super) restore: &'a str,
}

impl Advisor<'_> {
    /// Advises on the latest of these losses whose blocks may still exist. Returns the position of
    /// that loss if the advice is to enter safe mode.
    pub(super) async fn advise(&self, losses: &[&[Removal]]) -> Option<usize> {
        let state = self.read_state().await;
        let mut conditional = None;
        for (position, operations) in losses.iter().enumerate().rev() {
            let times = LossTimes::of(operations.iter().map(|one| one.at_ms));
            match state.outlook(times) {
                Outlook::MayExist(cause) => {
                    say(format_args!("URGENT: {}", describe(operations)));
                    say(format_args!("Its blocks may still exist ({cause})."));
                    self.print_steps(operations, state.is_in_safe_mode);
                    return Some(position);
                }
                Outlook::MayExistAfterOutage => conditional = conditional.or(Some(operations)),
                Outlook::Gone => {}
            }
        }
        say(describe(conditional?));
        say(
            "If HDFS was stopped or in safe mode for most of the time since, its blocks may still exist.",
        );
        say("In that case, follow \"Stop the deletion of blocks\" in docs/restore.md NOW.");
        say("");
        None
    }

    fn print_steps(&self, operations: &[Removal], is_in_safe_mode: bool) {
        // A failover to a NameNode that is not in safe mode would resume the deletion.
        say(match is_in_safe_mode {
            true => {
                "Safe mode has stopped the deletion. Make sure that every NameNode is in safe mode:"
            }
            false => "If this loss is your accident, stop the deletion NOW:",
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
    }

    async fn read_state(&self) -> DeletionState {
        let (queue, safe_mode) =
            tokio::join!(self.read_queue(), self.hdfs.client.is_in_safe_mode());
        DeletionState { queue, is_in_safe_mode: safe_mode.unwrap_or(false), now_ms: now_ms() }
    }

    async fn read_queue(&self) -> Option<DeletionQueue> {
        let mut namenodes = self.cluster.namenodes.iter();
        let active = namenodes.find(|it| it.configured.address == *self.hdfs.client.address())?;
        let pages =
            NameNodePages::new(active.servers.clone(), PAGE_TIMEOUT, &self.cluster.credentials);
        pages.deletion_queue().await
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

fn describe(operations: &[Removal]) -> String {
    let place = quote(or_root(common_ancestor(operations.iter().map(|one| &*one.path))));
    let at_ms = operations.iter().filter_map(|one| one.at_ms).max();
    let at = at_ms.map_or_else(|| "an unknown time".to_owned(), time_and_age);
    format!("{place} lost data at {at} that is neither in the trash nor in a snapshot.")
}
