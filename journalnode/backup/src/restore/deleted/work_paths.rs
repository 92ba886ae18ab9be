//! The names of the private directories in which copies are prepared. A later run finds the same
//! names.

use journalnode_log::editlog::operation::split_path;

use super::planner::{STAGING_PREFIX, Step, digest};
use crate::archive::common_ancestor;

/// Returns the directory in which the copy of a step is prepared. It is next to the target, so that
/// the copy inherits the same policies. Steps that come from one directory share it.
pub(crate) fn staging_directory(step: &Step) -> String {
    format!("{}/{STAGING_PREFIX}{}", split_path(&step.to).0, digest(split_path(&step.from).0))
}

/// Returns the directory into which `hdfs dfs` copies the files of all these steps.
pub(crate) fn mirror_directory(steps: &[&Step]) -> String {
    let parent = common_ancestor(steps.iter().map(|step| split_path(&step.to).0));
    format!(
        "{parent}/{STAGING_PREFIX}{}-mirror",
        digest(steps.first().map_or("", |step| &step.from))
    )
}
