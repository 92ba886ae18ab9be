//! The names of the private directories in which copies are prepared. A later run finds the same
//! names.

use md5::{Digest, Md5};

use super::planner::{STAGING_PREFIX, Step};
use crate::backup::archive::{common_ancestor, lineage, split_path};

/// Returns a short name that stands for a path.
pub(super) fn digest(path: &str) -> String {
    hex::encode(&Md5::digest(path)[..6])
}

/// Returns the directory in which the copy of a step is prepared. It is next to the target, so that
/// the copy inherits the same policies. Steps that come from one directory share it.
pub(super) fn staging_directory(step: &Step) -> String {
    format!("{}/{STAGING_PREFIX}{}", split_path(&step.to).0, digest(split_path(&step.from).0))
}

/// Whether `path` is in a staging directory, and is the place for the copy of `source`.
pub(super) fn is_staged_copy(path: &str, source: &str) -> bool {
    path.rsplit_once(STAGING_PREFIX).is_some_and(|(_, staged)| {
        lineage(source).any(|parent| staged == digest(parent) + &source[parent.len()..])
    })
}

/// Returns the directory into which `hdfs dfs` copies the files of all these steps.
pub(super) fn mirror_directory(steps: &[&Step]) -> String {
    let parent = common_ancestor(steps.iter().map(|step| split_path(&step.to).0));
    format!(
        "{parent}/{STAGING_PREFIX}{}-mirror",
        digest(steps.first().map_or("", |step| &step.from))
    )
}
