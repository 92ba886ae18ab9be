//! `journalnode set-cluster-id`: repairs a VERSION file without a clusterID.

use std::path::PathBuf;

use clap::Args;
use hadoop_process::tools::ToolExit;
use hadoop_process::tools::terminal::line;
use journalnode_log::storage::JournalStorage;
use journalnode_log::storage::disk::RealDisk;

/// Restore a missing clusterID in a journal's VERSION file.
///
/// A Hadoop 2 JournalNode drops the clusterID when the NameNodes upgrade to a later release. After
/// that, no JournalNode of a later release can open the journal. Run this command for each affected
/// journal, as the JournalNode's user. A running daemon opens the repaired journal on the next
/// request.
///
/// Exit status: 0 if VERSION now contains the clusterID, 2 otherwise.
#[derive(Clone, Debug, Args)]
#[command(after_help = "\
Example:
  journalnode set-cluster-id /var/hadoop/journal/nsd1907 /var/hadoop/dfs/name/current")]
pub(crate) struct SetClusterIdArgs {
    /// The journal directory (the parent of `current`).
    directory: PathBuf,
    /// Another VERSION file of the same namespace, from the `current` directory of a NameNode
    /// (dfs.namenode.name.dir) or of another JournalNode.
    version: PathBuf,
}

/// Repairs the file and prints the result to standard output.
pub(super) fn run(options: &SetClusterIdArgs) -> ToolExit {
    let SetClusterIdArgs { directory, version } = options;
    let from = if version.is_dir() { version.join("VERSION") } else { version.clone() };
    match JournalStorage::restore_cluster_id(&RealDisk, directory.clone(), &from) {
        Ok(info) => {
            let path = directory.join("current/VERSION");
            print!("{}", line(format_args!("{}: clusterID={}", path.display(), info.cluster_id)));
            ToolExit::Clean
        }
        Err(error) => ToolExit::failed("journalnode", error),
    }
}
