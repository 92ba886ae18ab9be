//! Absolute HDFS paths, as the edit log has them.

use std::fmt;

use journalnode_log::editlog::operation::split_path;

/// The default of `dfs.namenode.fs-limits.max-component-length`.
pub(crate) const MAX_NAME_BYTES: usize = 255;

/// Whether `path` is equal to `other` or is below it.
pub(crate) fn is_within(path: &str, other: &str) -> bool {
    let rest = path.strip_prefix(other.trim_end_matches('/'));
    rest.is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
}

/// Returns the root directory, all other ancestors of `path`, and `path` itself, in that order.
pub(crate) fn lineage(path: &str) -> impl DoubleEndedIterator<Item = &str> {
    path.match_indices('/').map(|(end, _)| &path[..end]).chain([path])
}

/// Returns the deepest directory that is at or above all of `paths`.
pub(crate) fn common_ancestor<'a>(paths: impl Iterator<Item = &'a str>) -> &'a str {
    let common = |one, other| lineage(one).rfind(|up| is_within(other, up)).unwrap_or_default();
    paths.reduce(common).unwrap_or_default()
}

/// Returns the path next to `path` at which a file or directory is recovered if `path` is in use.
/// The name begins with a dot, so that no query reads both versions.
pub(crate) fn recovered_path(path: &str, label: impl fmt::Display) -> String {
    let (parent, name) = split_path(path);
    let suffix = format!(".recovered-{label}");
    let end = name.floor_char_boundary(MAX_NAME_BYTES - suffix.len() - 1);
    format!("{parent}/.{}{suffix}", &name[..end])
}
