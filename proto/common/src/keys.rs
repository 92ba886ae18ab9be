//! The configuration keys that more than one module reads.

/// The URI of the journal that the NameNodes share.
pub const SHARED_EDITS_DIR: &str = "dfs.namenode.shared.edits.dir";
