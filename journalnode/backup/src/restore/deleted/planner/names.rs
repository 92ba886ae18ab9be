//! The naming conventions of Hadoop's jobs and tables, and the names of the tool's own directories.

use hadoop_proto::client_protocol::FileStatus;
use journalnode_log::editlog::operation::split_path;
use md5::{Digest, Md5};

use crate::archive::lineage;

/// The name prefix of the directories in which `--apply` prepares its copies.
pub(crate) const STAGING_PREFIX: &str = ".journalnode-recovery-";

/// The name prefix of the directories in which recovered files wait until they can become visible.
pub(crate) const RECOVERED_PREFIX: &str = ".recovered-";

/// The name prefix of the directories into which newer files are moved aside.
pub(crate) const REPLACED_PREFIX: &str = ".replaced-";

/// `hdfs dfs -put` and `-cp` append this to the name of a file until the file is complete.
pub(super) const UPLOAD_SUFFIX: &str = "._COPYING_";

pub(super) const DELTA_LOG: &str = "_delta_log";
pub(super) const ICEBERG_SUFFIX: &str = ".metadata.json";

/// The scratch directory of Hadoop's `FileOutputCommitter`.
const COMMITTER_SCRATCH: &str = "_temporary";

/// This directory is permanent, and has a subdirectory for each job.
const IMPALA_SCRATCH: &str = "_impala_insert_staging";

const SCRATCH_PREFIXES: [&str; 6] =
    [".hive-staging", "_SCRATCH", "_tmp.", ".spark-staging-", IMPALA_SCRATCH, ".distcp.tmp."];

/// Whether Hive, Spark, MapReduce, Impala, DistCp or `hdfs dfs` keeps uncommitted output under this
/// name. Other hidden names are data, because table formats use such names for their logs.
pub(super) fn is_scratch(name: &str) -> bool {
    name == COMMITTER_SCRATCH
        || name.ends_with(UPLOAD_SUFFIX)
        || SCRATCH_PREFIXES.iter().any(|prefix| name.starts_with(prefix))
}

/// Whether an entry with this name is not part of the data in its directory.
pub(super) fn is_auxiliary(name: &str) -> bool {
    is_scratch(name)
        || [".snapshot", ".Trash"].contains(&name)
        || [STAGING_PREFIX, RECOVERED_PREFIX, REPLACED_PREFIX].iter().any(|it| name.starts_with(it))
}

/// Returns the path that an entry of a directory `.recovered-…` has once the entry is in place.
pub(super) fn final_path(path: &str) -> String {
    path.split('/').filter(|name| !name.starts_with(RECOVERED_PREFIX)).collect::<Vec<_>>().join("/")
}

/// If `path` is the root of a staged copy, returns the digest of the directory of its source.
pub(super) fn staged_digest(path: &str) -> Option<&str> {
    split_path(split_path(path).0).1.strip_prefix(STAGING_PREFIX)
}

/// Whether Hadoop's input formats skip this name.
pub(super) fn is_hidden(name: &str) -> bool {
    name.starts_with(['.', '_'])
}

/// Returns the scratch directory of the job that has written a file.
pub(super) fn job_directory(file: &str) -> Option<&str> {
    lineage(split_path(file).0).find(|directory| {
        let (parent, name) = split_path(directory);
        is_scratch(name) && name != IMPALA_SCRATCH || parent.ends_with(IMPALA_SCRATCH)
    })
}

/// Whether an entry is an empty hidden file, such as `_SUCCESS`.
pub(crate) fn is_marker(name: &str, status: &FileStatus) -> bool {
    is_hidden(name) && !status.is_directory() && status.length == 0
}

/// Whether Delta Lake or Iceberg rewrites this file to point to the latest version of a table.
pub(super) fn is_pointer(path: &str) -> bool {
    ["_last_checkpoint", "version-hint.text"].contains(&split_path(path).1)
}

/// Whether a file describes one version of a table.
pub(super) fn is_log_entry(path: &str) -> bool {
    let directory = split_path(split_path(path).0).1;
    path.ends_with(ICEBERG_SUFFIX) || is_hidden(directory) && !is_pointer(path)
}

pub(super) fn is_in_trash(path: &str) -> bool {
    path.contains("/.Trash/")
}

/// Whether a directory is a partition or the metadata of the table above it.
pub(super) fn is_part_of_table(path: &str) -> bool {
    let name = split_path(path).1;
    name.contains('=') || is_hidden(name)
}

/// Returns the directory whose files a query may read together with this entry.
pub(super) fn table_of(path: &str) -> &str {
    table_at(split_path(path).0)
}

/// Returns the table to which the entries of a directory belong.
pub(super) fn table_at(directory: &str) -> &str {
    lineage(directory).rfind(|it| !is_part_of_table(it)).unwrap_or_default()
}

/// Returns a short name that stands for a path.
pub(crate) fn digest(path: &str) -> String {
    hex::encode(&Md5::digest(path)[..6])
}

/// Whether `path` is in a staging directory, and is the place for the copy of `source`.
pub(super) fn is_staged_copy(path: &str, source: &str) -> bool {
    path.rsplit_once(STAGING_PREFIX).is_some_and(|(_, staged)| {
        lineage(source).any(|parent| staged == digest(parent) + &source[parent.len()..])
    })
}
