//! Decides which operations are shown.

use anyhow::{Context, Result, ensure};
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
    excluded: Option<Exclusions>,
    opcodes: [bool; 256],
    client: Option<String>,
}

/// The patterns of `--exclude`.
#[derive(Debug)]
struct Exclusions {
    paths: Option<GlobSet>,
    /// The patterns for single names, each with a leading slash.
    names: Option<GlobSet>,
}

impl Exclusions {
    fn new(patterns: &[String]) -> Result<Self> {
        let patterns = patterns.iter().map(|it| match it.split_once('/') {
            Some((name, "")) if !name.is_empty() => name.to_owned(),
            _ => it.clone(),
        });
        let (paths, names): (Vec<_>, Vec<_>) = patterns.partition(|it| it.contains('/'));
        let is_name = |name: &String| !["", ".", ".."].contains(&name.as_str());
        ensure!(
            names.iter().all(is_name),
            "--exclude needs an absolute path, or a name such as '_temporary'"
        );
        let names: Vec<_> = names.iter().map(|name| format!("/{name}")).collect();
        Ok(Self { paths: compile(&paths)?, names: compile(&names)? })
    }

    /// A rename out of an excluded directory is kept, because it creates a path of interest.
    fn cover(&mut self, operation: &Operation<'_>) -> bool {
        let mut paths =
            operation.path.into_iter().chain(operation.destination).chain(operation.sources());
        operation.path.is_some() && paths.all(|path| self.contain(path))
    }

    fn contain(&mut self, Text(path): Text<'_>) -> bool {
        let is_inside = |globs: &mut GlobSet, path| globs.relation(Text(path)) == Relation::Inside;
        self.paths.as_mut().is_some_and(|globs| is_inside(globs, path))
            || self.names.as_mut().is_some_and(|globs| {
                path.chunk_by(|_, next| *next != b'/').any(|name| is_inside(globs, name))
            })
    }
}

fn compile(paths: &[String]) -> Result<Option<GlobSet>> {
    let mut globs = Vec::new();
    for path in paths {
        globs.extend(glob::parse(path).with_context(|| format!("invalid path {path:?}"))?);
    }
    (!globs.is_empty()).then(|| GlobSet::new(&globs)).transpose()
}

impl Selection {
    pub(crate) fn new(
        paths: &[String],
        excluded: &[String],
        ops: &[Opcodes],
        client: Option<String>,
    ) -> Result<Self> {
        let globs = compile(paths)?;
        let excluded = (!excluded.is_empty()).then(|| Exclusions::new(excluded)).transpose()?;
        let mut opcodes = [ops.is_empty(); 256];
        ops.iter().flat_map(|op| &op.0).for_each(|opcode| opcodes[usize::from(*opcode)] = true);
        Ok(Self { globs, excluded, opcodes, client })
    }

    #[inline]
    pub(crate) fn selects(&mut self, change: &Change<'_>) -> bool {
        self.opcodes[usize::from(change.opcode())]
            && self.globs.as_mut().is_none_or(|globs| has_path(change, globs))
            && self.has_client(change)
            && !self.excluded.as_mut().is_some_and(|excluded| excluded.cover(&change.operation))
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
