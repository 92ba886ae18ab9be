//! Decides which operations are shown.

use anyhow::{Context, Result};
use journalnode_backup::input::glob::{self, Relation};
use journalnode_log::editlog::opcodes::{DELETE, RENAME, RENAME_OLD};
use journalnode_log::editlog::operation::snapshot_path;
use journalnode_log::editlog::{Operation, Text};

use crate::change::Change;
use crate::format::uuid;
use crate::glob_set::GlobSet;
use crate::operations::Opcodes;

/// The filters of a search, other than its time range. An operation must pass all of them.
#[derive(Debug)]
pub(crate) struct Selection {
    /// `None` selects all operations, including those without a path.
    globs: Option<GlobSet>,
    opcodes: [bool; 256],
    client: Option<String>,
}

impl Selection {
    pub(crate) fn new(paths: &[String], ops: &[Opcodes], client: Option<String>) -> Result<Self> {
        let mut globs = Vec::new();
        for path in paths {
            globs.extend(glob::parse(path).with_context(|| format!("invalid path {path:?}"))?);
        }
        let globs = (!globs.is_empty()).then(|| GlobSet::new(&globs)).transpose()?;
        let mut opcodes = [ops.is_empty(); 256];
        ops.iter().flat_map(|op| &op.0).for_each(|opcode| opcodes[usize::from(*opcode)] = true);
        Ok(Self { globs, opcodes, client })
    }

    #[inline]
    pub(crate) fn selects(&mut self, change: &Change<'_>) -> bool {
        self.opcodes[usize::from(change.opcode())]
            && self.globs.as_mut().is_none_or(|globs| has_path(change, globs))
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
}

#[inline]
fn has_path(change: &Change<'_>, globs: &mut GlobSet) -> bool {
    use Relation::{Above, Inside};
    let Operation { path: Some(path), destination, snapshot, new_snapshot, .. } = change.operation
    else {
        return false;
    };
    let has_snapshot = |globs: &mut GlobSet, name: Text<'_>| {
        let path = snapshot_path(&path.to_str(), &name.to_str());
        globs.relation(Text(path.as_bytes())) >= Above
    };
    let moves_tree = matches!(change.opcode(), DELETE | RENAME | RENAME_OLD);
    globs.relation(path) >= if moves_tree { Above } else { Inside }
        || destination.is_some_and(|path| globs.relation(path) >= Above)
        || change.operation.sources().any(|path| globs.relation(path) == Inside)
        || snapshot.is_some_and(|name| has_snapshot(globs, name))
        || new_snapshot.is_some_and(|name| has_snapshot(globs, name))
}

fn is_by(operation: &Operation<'_>, client: &str) -> bool {
    let is_named = |text: Text<'_>| text.0 == client.as_bytes();
    operation.client_name.is_some_and(is_named)
        || operation.client_host.is_some_and(is_named)
        || operation
            .rpc_client_id
            .is_some_and(|id| uuid(id).eq_ignore_ascii_case(client.as_bytes()))
}
