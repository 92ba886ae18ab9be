//! Decides how to undo each accidental deletion while keeping all later work.
//!
//! A deleted path stays in its directory, where it keeps the protection of its parents. If a later
//! operation needs the name, the deletion becomes a rename to `.NAME.recovered-TXID`. If a later
//! operation deletes an ancestor, that deletion becomes such a rename too. The resulting edit log is
//! then replayed on a model of the namespace, because a NameNode cannot start from a log that
//! contains an invalid operation.

use std::ops::RangeInclusive;

use anyhow::{Context, Result, bail, ensure};
use journalnode_log::editlog::Op;
use journalnode_log::editlog::operation::{Change, Meaning};
use journalnode_log::types::TxId;

use super::new_op::NewOp;
use super::paths::{NameFilter, PathIndex, PathMap};
use crate::archive::catalog::Image;
use crate::archive::hdfs_path::recovered_path;
use crate::archive::timeline::Timeline;

/// The deletions that the operator wants to undo.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct UndoRequest {
    pub(crate) txids: Vec<RangeInclusive<TxId>>,
    /// The directory that receives a recovered path if its original location is not available.
    pub(crate) recover_into: Option<String>,
}

/// A deletion that a restore undoes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct UndoneDeletion {
    pub(crate) txid: TxId,
    pub(crate) at_ms: Option<u64>,
    pub(crate) path: String,
    /// False if the fsimage cannot be read.
    pub(crate) is_directory: bool,
    /// The path of the file or directory in the restored namespace.
    pub(crate) restored_path: String,
    /// Whether the deletion is undone only because the directory contains a recovered path.
    pub(crate) is_implied: bool,
    /// Whether the entry is recovered in the directory of `--recover-into`.
    pub(crate) is_moved_out: bool,
    /// The target of the rename that replaces the deletion.
    renamed_to: Option<String>,
}

impl UndoneDeletion {
    /// Returns the operation that takes the place of the deletion.
    pub(super) fn replacement(&self, deletion: &Op) -> Result<Op> {
        let op = match &self.renamed_to {
            Some(target) => NewOp::rename_instead_of(deletion, target)
                .context("the deletion cannot be decoded")?,
            None => NewOp::nothing(),
        };
        Ok(Op { txid: self.txid, bytes: op.encode(self.txid).into() })
    }
}

impl UndoRequest {
    /// Returns the deletions in transaction order and, if the result could not be checked, the
    /// reason.
    pub(super) async fn plan(
        &self,
        timeline: &Timeline,
        image: &Image,
        last: TxId,
    ) -> Result<(Vec<UndoneDeletion>, Option<String>)> {
        if self.txids.is_empty() {
            return Ok((Vec::new(), None));
        }
        let (txids, mut filter) = (image.txid.next()..=last, NameFilter::default());
        filter.has_all_directories = self.recover_into.is_some();
        let select = |op: &Op| match Meaning::of(op).change {
            Some(Change::Deleted(path)) if self.contains(op.txid) => {
                filter.add(&path);
                filter.add(&self.target(&path, op.txid));
            }
            _ => {}
        };
        timeline.scan(txids.clone(), select).await?;
        let index = PathIndex::load(timeline, image, last, filter).await?;
        let mut planner = UndoPlanner::new(self, index.clone());
        timeline.scan(txids.clone(), |op| planner.observe(op)).await?;
        let undone = planner.finish()?;
        let has_renames = undone.iter().any(|deletion| deletion.renamed_to.is_some());
        let unchecked = index.failure.clone().filter(|_| has_renames);
        if let (Some(why), Some(_)) = (&unchecked, &self.recover_into) {
            bail!("cannot check the directory of --recover-into: {why}. Omit --recover-into");
        }
        let mut replay = Replay::new(undone, index);
        timeline.scan(txids, |op| replay.observe(op)).await?;
        Ok((replay.finish(self)?, unchecked))
    }

    fn contains(&self, txid: TxId) -> bool {
        self.txids.iter().any(|range| range.contains(&txid))
    }

    fn target(&self, path: &str, txid: TxId) -> String {
        match &self.recover_into {
            Some(directory) => format!("{}/recovered-{txid}", directory.trim_end_matches('/')),
            None => recovered_path(path, txid),
        }
    }
}

/// Follows the original edits, and decides which deletions become renames.
struct UndoPlanner<'a> {
    request: &'a UndoRequest,
    index: PathIndex,
    undone: Vec<UndoneDeletion>,
    /// The recovered paths that later operations can affect, with their positions in `undone`.
    exposed: PathMap<usize>,
}

impl<'a> UndoPlanner<'a> {
    fn new(request: &'a UndoRequest, index: PathIndex) -> Self {
        Self { request, index, undone: Vec::new(), exposed: PathMap::default() }
    }

    fn observe(&mut self, op: &Op) {
        let (txid, meaning) = (op.txid, self.index.apply(op));
        meaning.made.iter().chain(&meaning.made_inside).for_each(|made| self.vacate(made));
        let moves_out = self.request.recover_into.is_some();
        match &meaning.change {
            Some(Change::Deleted(path)) if self.request.contains(txid) => self.undo(txid, path),
            Some(Change::Deleted(path) | Change::Renamed(path, _)) if moves_out => {
                self.move_out(path);
            }
            Some(Change::Replaced(from, to)) if moves_out => {
                self.move_out(from);
                self.move_out(to);
            }
            Some(Change::Deleted(path)) if self.exposed.within(path).next().is_some() => {
                self.undo(txid, path);
                self.vacate(path);
            }
            Some(Change::Renamed(from, to) | Change::Replaced(from, to)) => {
                self.exposed.rename(from, to);
            }
            _ => {}
        }
    }

    fn undo(&mut self, txid: TxId, path: &str) {
        // Recovered paths inside this directory share its fate from now on.
        self.exposed.delete(path);
        self.exposed.0.insert(path.to_owned(), self.undone.len());
        self.undone.push(UndoneDeletion {
            txid,
            at_ms: None,
            path: path.to_owned(),
            is_directory: false,
            restored_path: path.to_owned(),
            is_implied: !self.request.contains(txid),
            is_moved_out: false,
            renamed_to: None,
        });
    }

    /// Frees `path` if a recovered file or directory occupies it.
    fn vacate(&mut self, path: &str) {
        let Some(position) = self.exposed.0.remove(path) else { return };
        self.turn_into_rename(position);
        if self.request.recover_into.is_none() {
            self.exposed.0.insert(recovered_path(path, self.undone[position].txid), position);
        }
    }

    fn move_out(&mut self, directory: &str) {
        for (_, position) in self.exposed.delete(directory) {
            self.turn_into_rename(position);
        }
    }

    fn turn_into_rename(&mut self, position: usize) {
        let deletion = &mut self.undone[position];
        deletion.renamed_to = Some(self.request.target(&deletion.path, deletion.txid));
        deletion.is_moved_out = self.request.recover_into.is_some();
    }

    fn finish(self) -> Result<Vec<UndoneDeletion>> {
        for range in &self.request.txids {
            let from = self.undone.partition_point(|deletion| deletion.txid < *range.start());
            let (first, last) = (range.start(), range.end());
            let named = if first == last { first.to_string() } else { format!("{first}-{last}") };
            ensure!(
                self.undone.get(from).is_some_and(|deletion| range.contains(&deletion.txid)),
                "--without {named} does not match any deletion of a file or directory up to the \
                 restore point; use --deleted PATH to find the transaction that deleted a path. \
                 --without cannot undo an overwrite or a move to the trash"
            );
        }
        Ok(self.undone)
    }
}

/// Replays the edited log, checks each operation that involves a recovered path, and finds out where
/// the recovered paths end up.
struct Replay {
    undone: Vec<UndoneDeletion>,
    index: PathIndex,
    /// The current locations of the recovered paths, with their positions in `undone`.
    recovered: PathMap<usize>,
    failure: Option<(TxId, anyhow::Error)>,
}

impl Replay {
    fn new(undone: Vec<UndoneDeletion>, index: PathIndex) -> Self {
        Self { undone, index, recovered: PathMap::default(), failure: None }
    }

    fn observe(&mut self, op: &Op) {
        if self.failure.is_none() {
            let replayed = match self.undone.binary_search_by_key(&op.txid, |one| one.txid) {
                Ok(position) => self.replay_replacement(op, position),
                Err(_) => self.replay(op),
            };
            self.failure = replayed.err().map(|error| (op.txid, error));
        }
    }

    fn replay_replacement(&mut self, op: &Op, position: usize) -> Result<()> {
        let deletion = &mut self.undone[position];
        deletion.at_ms = Meaning::of(op).at_ms;
        deletion.is_directory = self.index.is_directory(&deletion.path);
        self.recovered.0.insert(deletion.path.clone(), position);
        if let (Some(target), None) = (&deletion.renamed_to, &self.index.failure) {
            self.index.check_rename(&deletion.path, target)?;
        }
        let replacement = deletion.replacement(op)?;
        self.replay(&replacement)
    }

    fn replay(&mut self, op: &Op) -> Result<()> {
        let Meaning { change, made, made_inside, .. } = self.index.decode(op);
        let affects = |path: &str| self.recovered.within(path).next().is_some();
        match (&change, &made) {
            (Some(Change::Deleted(path) | Change::Replaced(_, path)), _) if affects(path) => {
                bail!("it removes {path}, which would contain recovered files")
            }
            (_, Some(path)) if self.recovered.0.contains_key(path) => {
                bail!("it creates {path}, which would already exist")
            }
            (Some(Change::Renamed(from, to) | Change::Replaced(from, to)), _) if affects(from) => {
                ensure!(
                    made_inside.is_none(),
                    "it moves {from}, and the fsimage is needed to tell where, but cannot be read"
                );
                self.index.check_nesting(from, to)?;
                self.recovered.rename(from, to);
            }
            _ => {}
        }
        self.index.apply(op);
        Ok(())
    }

    fn finish(mut self, request: &UndoRequest) -> Result<Vec<UndoneDeletion>> {
        if let Some((txid, why)) = self.failure {
            let remedy = match request.recover_into {
                Some(_) => "Omit --recover-into, or choose another directory".to_owned(),
                None => format!(
                    "Move the recovered paths to another directory with --recover-into, or discard \
                     the later changes with --to-txid {}",
                    txid.previous()
                ),
            };
            bail!("cannot undo the deletions, because of transaction {txid}: {why}. {remedy}");
        }
        for (path, position) in self.recovered.0 {
            self.undone[position].restored_path = path;
        }
        Ok(self.undone)
    }
}

#[cfg(test)]
mod tests {
    use itertools::Itertools;

    use super::*;
    use crate::archive::tests::script;

    /// Plans a script, in which the deletions to undo are marked with `!`. `/d` contains `a` and
    /// `b`. Returns the restored paths or the error.
    fn plan(text: &str, recover_into: Option<&str>) -> String {
        let (ops, mut index) = (script(text), PathIndex::empty());
        for op in script("mkdir /d; mkdir /d/a; mkdir /d/b; mkdir /x; mkdir /x/a") {
            index.apply(&op);
        }
        let marked = text.split("; ").zip(&ops).filter(|(text, _)| text.starts_with('!'));
        let txids = marked.map(|(_, op)| op.txid..=op.txid).collect();
        let request = UndoRequest { txids, recover_into: recover_into.map(str::to_owned) };
        let mut planner = UndoPlanner::new(&request, index.clone());
        ops.iter().for_each(|op| planner.observe(op));
        let mut replay = Replay::new(planner.finish().unwrap(), index);
        ops.iter().for_each(|op| replay.observe(op));
        match replay.finish(&request) {
            Ok(undone) => undone.iter().map(|deletion| &deletion.restored_path).join(" "),
            Err(error) => error.to_string(),
        }
    }

    #[test]
    fn undeleted_path_stays_with_its_parent_unless_another_directory_is_given() {
        for (text, by_default, into_root) in [
            ("!rm /d/a; mkdir /d/a2; rm /d/b; mv /d/a2 /d/e", "/d/a", "/d/a"),
            ("!rm /d/a; !rm /d/b; mkdir /d/b", "/d/a /d/.b.recovered-2", "/d/a /recovered-2"),
            ("!rm /d/a; rm /d", "/.d.recovered-2/a /.d.recovered-2", "/recovered-1"),
            ("!rm /d/a; mv /d /e", "/e/a", "/recovered-1"),
            ("!rm /d/a; mv /d /x; mkdir /x/d/a", "/x/d/.a.recovered-1", "/recovered-1"),
            ("!rm /d/a; mv /x /d/a", "/d/.a.recovered-1", "/recovered-1"),
            ("!rm /d/a; mv /x/a /d", "/d/.a.recovered-1", "/recovered-1"),
            ("!rm /d/a; !rm /d", "/d/a /d", "/d/a /d"),
            (
                "!rm /d/a; !rm /d; mkdir /d",
                "/.d.recovered-2/a /.d.recovered-2",
                "/recovered-2/a /recovered-2",
            ),
            ("!rm /d; mkdir /d; !rm /d", "/.d.recovered-1 /d", "/recovered-1 /d"),
            ("zone /d; !rm /d; mkdir /d", "/.d.recovered-2", "/recovered-2"),
        ] {
            assert_eq!(
                [plan(text, None), plan(text, Some("/"))],
                [by_default, into_root],
                "{text}"
            );
        }
    }

    #[test]
    fn a_log_that_a_namenode_would_reject_is_refused() {
        for (text, directory, reason) in [
            ("zone /d; !rm /d/a; mkdir /d/a", Some("/"), "not in the same encryption zone"),
            ("zone /x; !rm /d/a; mkdir /d/a", Some("/x/a"), "not in the same encryption zone"),
            ("!rm /d/a; mkdir /d/a; mkdir /new", Some("/new"), "/new did not exist"),
            ("!rm /d; mkdir /d", Some("/d/a"), "/d/a is inside /d"),
            ("!rm /d/a; mkdir /d/a; rm /x", Some("/x"), "it removes /x"),
            ("allow /x; allow /d/a; !rm /d; mkdir /d", Some("/x"), "would nest"),
            ("allow /x; allow /d/a; !rm /d/a; mv /d /x/d", None, "would nest"),
            ("reencrypt /d; !rm /d/a; mkdir /d/a", None, "re-encrypted"),
            ("!rm /x/a; replace /d /x", None, "it removes /x"),
            ("!rm /d; mkdir /d; mkdir /.d.recovered-1", None, "would already exist"),
        ] {
            let refusal = plan(text, directory);
            assert!(refusal.contains(reason), "{text}: {refusal}");
        }
    }
}
