//! Decides which operations are shown.

use anyhow::{Context, Result};
use journalnode_backup::input::glob::{self, Glob, Relation};
use journalnode_log::editlog::opcodes::{DELETE, RENAME, RENAME_OLD};
use journalnode_log::editlog::operation::snapshot_path;
use journalnode_log::editlog::{Operation, Text};

use crate::change::Change;
use crate::format::uuid;
use crate::operations::Opcodes;

/// The filters of a search, other than its time range. An operation must pass all of them.
#[derive(Debug)]
pub(crate) struct Selection {
    /// Each pattern with the text that its matches begin with. No pattern means all operations.
    globs: Vec<(String, Glob)>,
    opcodes: [bool; 256],
    client: Option<String>,
}

impl Selection {
    pub(crate) fn new(paths: &[String], ops: &[Opcodes], client: Option<String>) -> Result<Self> {
        let mut globs = Vec::new();
        for path in paths {
            let parsed = glob::parse(path).with_context(|| format!("invalid path {path:?}"))?;
            globs.extend(parsed.into_iter().map(|glob| (glob::fixed_prefix(&glob), glob)));
        }
        let mut opcodes = [ops.is_empty(); 256];
        ops.iter().flat_map(|op| &op.0).for_each(|opcode| opcodes[usize::from(*opcode)] = true);
        Ok(Self { globs, opcodes, client })
    }

    #[inline]
    pub(crate) fn selects(&self, change: &Change<'_>) -> bool {
        self.opcodes[usize::from(change.opcode())]
            && (self.globs.is_empty() || self.has_path(change))
            && self.has_client(change)
    }

    /// Whether an operation that is not selected might have been, if its fields could be decoded
    /// and its paths did not name their files by inode ID.
    #[inline]
    pub(crate) fn may_miss(&self, change: &Change<'_>) -> bool {
        let operation = &change.operation;
        let is_by_inode = operation.path.is_some_and(Text::is_by_inode)
            || operation.destination.is_some_and(Text::is_by_inode)
            || operation.sources().any(Text::is_by_inode);
        (!operation.is_decoded || is_by_inode && self.has_client(change))
            && self.opcodes[usize::from(change.opcode())]
    }

    #[inline]
    fn has_client(&self, change: &Change<'_>) -> bool {
        self.client.as_ref().is_none_or(|client| is_by(&change.operation, client))
    }

    #[inline]
    fn has_path(&self, change: &Change<'_>) -> bool {
        let Operation { path: Some(path), destination, snapshot, new_snapshot, .. } =
            change.operation
        else {
            return false;
        };
        let has_snapshot = |name: Text<'_>| {
            let path = snapshot_path(&path.to_str(), &name.to_str());
            self.matches(Text(path.as_bytes()), true)
        };
        let moves_tree = matches!(change.opcode(), DELETE | RENAME | RENAME_OLD);
        self.matches(path, moves_tree)
            || destination.is_some_and(|path| self.matches(path, true))
            || change.operation.sources().any(|path| self.matches(path, false))
            || snapshot.is_some_and(has_snapshot)
            || new_snapshot.is_some_and(has_snapshot)
    }

    /// Whether `path` is at or below a match. With `or_above`, an ancestor of a match counts too.
    #[inline(always)]
    fn matches(&self, path: Text<'_>, or_above: bool) -> bool {
        let wanted = if or_above { Relation::Above } else { Relation::Inside };
        self.globs.iter().any(|(prefix, glob)| {
            // Most paths differ in their first bytes, and need not be decoded.
            let common = prefix.len().min(path.0.len());
            prefix.as_bytes()[..common] == path.0[..common]
                && glob::logged_relation(glob, path) >= wanted
        })
    }
}

fn is_by(operation: &Operation<'_>, client: &str) -> bool {
    let is_named = |text: Text<'_>| text.0 == client.as_bytes();
    operation.client_name.is_some_and(is_named)
        || operation.client_host.is_some_and(is_named)
        || operation
            .rpc_client_id
            .is_some_and(|id| uuid(id).eq_ignore_ascii_case(client.as_bytes()))
}
