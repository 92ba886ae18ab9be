//! A simple HDFS: whole copies of the tree as snapshots, and a list of edits.

use std::collections::BTreeMap;
use std::ops::ControlFlow;

use anyhow::Result;
use hadoop_proto::client_protocol::{FileStatus, Permission};
use itertools::Itertools;
use journalnode_log::editlog::operation::{AttributeChange, Change, split_path};
use journalnode_log::types::TxId;

use super::super::{Action, Edits, Exchange, Files, Listings, Plan, Snapshot, Source, Step};
use crate::archive::{Edit, Effect, Found, PathMap, is_within, lineage};
use crate::restore::deleted::attributes::INCOMPLETE_MARK_MS;
use crate::restore::deleted::work_paths::staging_directory;

pub(super) const TRASH: &str = "/user/anna/.Trash/Current";

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Inode {
    pub(super) id: u64,
    /// One unique number for each write; `None` for a directory.
    pub(super) content: Option<Vec<u64>>,
    pub(super) mode: u32,
    pub(super) modified_ms: u64,
}

pub(super) type Tree = PathMap<Inode>;

#[derive(Clone)]
pub(super) struct Namespace {
    pub(super) tree: Tree,
    pub(super) snapshots: BTreeMap<Snapshot, Tree>,
    pub(super) edits: Vec<Edit>,
    pub(super) is_hadoop_2: bool,
    /// Whether a recovery omits the marks, as version 0.2.0 does.
    pub(super) omits_marks: bool,
    /// Also the source of IDs.
    pub(super) now_ms: u64,
    pub(super) txid: TxId,
}

impl Namespace {
    pub(super) fn new(is_hadoop_2: bool) -> Self {
        let root = Inode { id: 0, content: None, mode: 0o755, modified_ms: 0 };
        let tree = PathMap([(String::new(), root)].into());
        Self {
            tree,
            snapshots: BTreeMap::new(),
            edits: Vec::new(),
            is_hadoop_2,
            omits_marks: false,
            now_ms: 1,
            txid: TxId(0),
        }
    }

    /// Runs commands that are separated by semicolons.
    pub(super) fn run(&mut self, script: &str) {
        for command in script.split(';') {
            match command.split_whitespace().collect::<Vec<_>>()[..] {
                ["mkdir", path] => self.mkdirs(path),
                ["create", path] => self.create(path),
                ["touch", path] => self.touch(path),
                ["put", path] => self.put(path),
                ["append", path] => self.append(path),
                ["reopen", path] => self.log(Effect::Written(path.to_owned(), None)),
                ["truncate", path] => self.truncate(path),
                ["chmod", mode, path] => self.chmod(path, u32::from_str_radix(mode, 8).unwrap()),
                ["read", path] => self.set_times(path, None),
                ["retime", path] => self.set_times(path, Some(self.now_ms)),
                ["rm", path] => self.delete(path),
                ["trash", path] => self.trash(path),
                ["mv", from, to] => self.rename(from, to),
                ["replace", from, to] => self.replace(from, to),
                ["snapshot", root] => self.snapshot(root.trim_end_matches('/')),
                ["wait"] => self.now_ms += 20_000,
                ["pause"] => self.now_ms += 600_000,
                ["night"] => self.now_ms += 36_000_000,
                ["archive"] => self.edits.clear(),
                _ => panic!("unknown command: {command}"),
            }
        }
    }

    pub(super) fn exists(&self, path: &str) -> bool {
        self.tree.0.contains_key(path)
    }

    pub(super) fn is_directory(&self, path: &str) -> bool {
        self.tree.0.get(path).is_some_and(|inode| inode.content.is_none())
    }

    /// Whether the path could be created, together with its parents.
    pub(super) fn is_free(&self, path: &str) -> bool {
        !self.exists(path) && self.tree.above(path).all(|(_, inode)| inode.content.is_none())
    }

    pub(super) fn children(&self, directory: &str) -> Vec<String> {
        let within = self.tree.within(directory).skip(1).map(|(path, _)| path);
        within.filter(|path| split_path(path).0 == directory).cloned().collect()
    }

    fn log(&mut self, effect: Effect) {
        self.txid = self.txid.next();
        let is_rename = matches!(effect, Effect::Changed(Change::Renamed(..)));
        let has_time = !matches!(effect, Effect::AttributeSet(..) | Effect::SnapshotCreated(_));
        let at_ms = has_time.then_some(self.now_ms);
        let may_move_inside = is_rename && self.is_hadoop_2;
        self.edits.push(Edit { txid: self.txid, at_ms, effect, may_move_inside });
        self.now_ms += 1;
    }

    fn inode_mut(&mut self, path: &str) -> &mut Inode {
        self.tree.0.get_mut(path).unwrap_or_else(|| panic!("{path} does not exist"))
    }

    fn touch_parent(&mut self, path: &str) {
        self.inode_mut(split_path(path).0).modified_ms = self.now_ms;
    }

    fn insert(&mut self, path: &str, content: Option<Vec<u64>>) {
        let inode = Inode { id: self.now_ms, content, mode: 0o755, modified_ms: self.now_ms };
        self.tree.0.insert(path.to_owned(), inode);
        self.touch_parent(path);
    }

    pub(super) fn mkdirs(&mut self, path: &str) {
        for directory in lineage(path) {
            if !self.exists(directory) {
                self.insert(directory, None);
                self.log(Effect::DirectoryMade(directory.to_owned()));
            }
        }
    }

    pub(super) fn create(&mut self, path: &str) {
        self.mkdirs(split_path(path).0);
        self.insert(path, Some(vec![self.now_ms]));
        self.log(Effect::Changed(Change::Created(path.to_owned())));
        self.log(Effect::Written(path.to_owned(), Some(1)));
    }

    fn touch(&mut self, path: &str) {
        self.create(path);
        self.inode_mut(path).content = Some(Vec::new());
        self.edits.last_mut().unwrap().effect = Effect::Written(path.to_owned(), Some(0));
    }

    /// `hdfs dfs -put -f`.
    pub(super) fn put(&mut self, path: &str) {
        let temporary = format!("{path}._COPYING_");
        self.create(&temporary);
        if self.exists(path) {
            self.delete(path);
        }
        self.rename(&temporary, path);
    }

    pub(super) fn append(&mut self, path: &str) {
        let now_ms = self.now_ms;
        let inode = self.inode_mut(path);
        inode.content.as_mut().unwrap().push(now_ms);
        inode.modified_ms = now_ms;
        let length = inode.content.as_ref().map(|content| content.len() as u64);
        self.log(Effect::Written(path.to_owned(), length));
    }

    pub(super) fn truncate(&mut self, path: &str) {
        let now_ms = self.now_ms;
        let inode = self.inode_mut(path);
        (inode.content, inode.modified_ms) = (Some(Vec::new()), now_ms);
        self.log(Effect::Changed(Change::Truncated(path.to_owned())));
    }

    pub(super) fn chmod(&mut self, path: &str, mode: u32) {
        self.inode_mut(path).mode = mode;
        self.log(Effect::AttributeSet(path.to_owned(), AttributeChange::Mode(mode)));
    }

    fn set_times(&mut self, path: &str, modified_ms: Option<u64>) {
        let inode = self.inode_mut(path);
        inode.modified_ms = modified_ms.unwrap_or(inode.modified_ms);
        let change = AttributeChange::Times { modified_ms, accessed_ms: Some(self.now_ms) };
        self.log(Effect::AttributeSet(path.to_owned(), change));
    }

    pub(super) fn delete(&mut self, path: &str) {
        assert!(!self.tree.delete(path).is_empty(), "{path} does not exist");
        self.touch_parent(path);
        self.log(Effect::Changed(Change::Deleted(path.to_owned())));
    }

    pub(super) fn trash(&mut self, path: &str) {
        let mut to = format!("{TRASH}{path}");
        if !self.is_free(&to) {
            to = format!("{TRASH}/{}{path}", self.now_ms);
        }
        self.mkdirs(split_path(&to).0);
        self.rename(path, &to);
    }

    fn relocate(&mut self, from: &str, to: &str) {
        assert!(self.exists(from) && self.is_free(to) && !is_within(to, from), "mv {from} {to}");
        self.tree.rename(from, to);
        self.touch_parent(from);
        self.touch_parent(to);
    }

    /// Moves `from` into `to` if that is a directory.
    pub(super) fn rename(&mut self, from: &str, to: &str) {
        let target = if self.is_directory(to) {
            format!("{to}/{}", split_path(from).1)
        } else {
            to.to_owned()
        };
        self.relocate(from, &target);
        let logged = if self.is_hadoop_2 { to.to_owned() } else { target };
        self.log(Effect::Changed(Change::Renamed(from.to_owned(), logged)));
    }

    /// `rename2`, whose target is always exact.
    fn rename_exactly(&mut self, from: &str, to: &str) {
        self.relocate(from, to);
        self.log(Effect::Changed(Change::Renamed(from.to_owned(), to.to_owned())));
        self.edits.last_mut().unwrap().may_move_inside = false;
    }

    pub(super) fn replace(&mut self, from: &str, to: &str) {
        self.tree.delete(to);
        self.relocate(from, to);
        self.log(Effect::Changed(Change::Replaced(from.to_owned(), to.to_owned())));
    }

    pub(super) fn snapshot(&mut self, root: &str) {
        let snapshot = Snapshot {
            root: root.to_owned(),
            created_ms: self.now_ms,
            name: format!("s{}", self.now_ms),
        };
        self.log(Effect::SnapshotCreated(snapshot.path()));
        let entries = self
            .tree
            .within(root)
            .map(|(path, inode)| (path.replacen(root, &snapshot.path(), 1), inode.clone()));
        self.snapshots.insert(snapshot.clone(), PathMap(entries.collect()));
    }

    pub(super) fn delete_snapshot(&mut self, snapshot: &Snapshot) {
        self.snapshots.remove(snapshot);
        self.log(Effect::Changed(Change::SnapshotDeleted(snapshot.path())));
    }

    /// Returns the tree and the snapshots.
    pub(super) fn trees(&self) -> impl Iterator<Item = &Tree> {
        [&self.tree].into_iter().chain(self.snapshots.values())
    }

    fn inode(&self, path: &str) -> Option<&Inode> {
        self.trees().find_map(|tree| tree.0.get(path))
    }

    /// Returns the edits as the commands of `tests/java/src/Workloads.java`.
    pub(super) fn script(&self, accident: &[TxId]) -> String {
        let commands = self.edits.iter().tuple_windows().filter_map(|(previous, edit)| {
            let content = edit.at_ms.unwrap_or(0);
            let command = match &edit.effect {
                Effect::DirectoryMade(path) => format!("mkdir {path}"),
                Effect::Changed(Change::Created(path)) => format!("create {path} {content}"),
                Effect::Written(path, _)
                    if previous.effect == Effect::Changed(Change::Created(path.clone())) =>
                {
                    return None;
                }
                Effect::Written(path, _) => format!("append {path} {content}"),
                Effect::Changed(Change::Truncated(path)) => format!("truncate {path}"),
                Effect::Changed(Change::Deleted(path)) => format!("rm {path}"),
                Effect::Changed(Change::Renamed(from, to)) => format!("mv {from} {to}"),
                Effect::Changed(Change::Replaced(from, to)) => format!("replace {from} {to}"),
                Effect::AttributeSet(path, AttributeChange::Mode(mode)) => {
                    format!("chmod {path} {mode:o}")
                }
                Effect::SnapshotCreated(path) => format!("snapshot {path}"),
                Effect::Changed(Change::SnapshotDeleted(path)) => format!("unsnapshot {path}"),
                other => unreachable!("{other:?}"),
            };
            Some(format!("{}{command}", if accident.contains(&edit.txid) { "!" } else { "" }))
        });
        ["mkdir /data".to_owned()].into_iter().chain(commands).join("; ")
    }

    /// Returns each path with its mode and its content.
    pub(super) fn describe(&self) -> String {
        let mut entries = self.tree.0.iter().skip(1).map(|(path, Inode { content, mode, .. })| {
            format!(
                "{path}:{mode:o}:{}",
                content.iter().flatten().map(|write| format!("{write},")).join("")
            )
        });
        entries.join(" ")
    }

    /// Plans the exchange that moves the newer files aside for which `is_wrong` holds.
    pub(super) async fn exchange(&self, plan: &Plan, is_wrong: impl Fn(&str) -> bool) -> Exchange {
        let newer = plan.placement.newer.files.iter().map(|file| file.path.as_str());
        let replaced = newer.filter(|path| is_wrong(path)).collect();
        Exchange::plan(&Listings::new(Some(self)), plan, &replaced).await.unwrap()
    }

    /// Does what `--apply` does after the operator's choice.
    pub(super) async fn recover(
        &mut self,
        plan: &Plan,
        is_wrong: impl Fn(&str) -> bool,
    ) -> Exchange {
        let exchange = self.exchange(plan, is_wrong).await;
        plan.placement.steps.iter().for_each(|step| self.perform(step));
        self.finish(&exchange);
        exchange
    }

    pub(super) fn finish(&mut self, exchange: &Exchange) {
        if !exchange.impossible.is_empty() {
            return;
        }
        exchange.phases().into_iter().flatten().for_each(|step| self.perform(step));
        for hidden in exchange.hidden.iter().filter(|_| exchange.withheld.is_empty()) {
            if self.tree.within(hidden).all(|(_, it)| it.content.as_ref().is_none_or(Vec::is_empty))
            {
                self.delete(hidden);
            }
        }
    }

    /// Does what `--apply` does for a step.
    pub(super) fn perform(&mut self, step: &Step) {
        assert!(self.is_free(&step.to) && self.is_directory(split_path(&step.to).0), "{step:?}");
        match step.action {
            Action::Move => self.rename_exactly(&step.from, &step.to),
            Action::CreateParent => {
                self.mkdirs(&step.to);
                self.chmod(&step.to, 0o700);
            }
            Action::CreateHidden => {
                self.mkdirs(&step.to);
                self.chmod(&step.to, self.tree.0[&step.from].mode);
            }
            Action::Copy | Action::CopyParent => {
                let staging = staging_directory(step);
                let root = format!("{staging}/{}", split_path(&step.from).1);
                self.mkdirs(&staging);
                if !self.omits_marks {
                    self.set_times(&staging, Some(INCOMPLETE_MARK_MS));
                }
                let copies =
                    || step.entries.iter().map(|one| (format!("{root}{}", one.path), &one.source));
                for (copy, source) in copies() {
                    if source.status.is_directory() {
                        self.mkdirs(&copy);
                    } else {
                        self.create(&copy);
                    }
                }
                for (copy, source) in copies() {
                    let original = self.inode(&source.location).unwrap().clone();
                    let mode = mode_of(source);
                    if source.is_incomplete && !self.omits_marks {
                        self.set_times(&copy, Some(INCOMPLETE_MARK_MS));
                    }
                    let id = self.tree.0[&copy].id;
                    let modified_ms = source.status.modification_time;
                    *self.inode_mut(&copy) = Inode { id, mode, modified_ms, ..original };
                }
                self.rename_exactly(&root, &step.to);
                self.delete(&staging);
            }
        }
    }
}

fn mode_of(source: &Source) -> u32 {
    match source.attribute_changes.last() {
        Some(AttributeChange::Mode(mode)) => *mode,
        _ => source.status.mode(),
    }
}

fn status(path: &str, inode: &Inode) -> FileStatus {
    FileStatus {
        file_type: if inode.content.is_none() { 1 } else { 2 },
        name: split_path(path).1.into(),
        length: inode.content.as_ref().map_or(0, Vec::len) as u64,
        permission: Permission { bits: inode.mode },
        modification_time: inode.modified_ms,
        inode_id: inode.id,
        ..FileStatus::default()
    }
}

impl Files for Namespace {
    async fn find(&self, path: &str) -> Result<Option<FileStatus>> {
        Ok(self.inode(path).map(|inode| status(path, inode)))
    }

    async fn list(&self, directory: &str) -> Result<Vec<FileStatus>> {
        let tree = self.trees().find(|tree| tree.0.contains_key(directory));
        let within = tree.into_iter().flat_map(|tree| tree.within(directory).skip(1));
        Ok(within
            .filter(|(path, _)| split_path(path).0 == directory)
            .map(|(path, inode)| status(path, inode))
            .collect())
    }

    async fn protects_like(&self, path: &str, model: &Source) -> Result<bool> {
        Ok(self.tree.0[path].mode == mode_of(model))
    }

    async fn snapshots(&self, _: &[&str]) -> Result<Vec<Snapshot>> {
        Ok(self.snapshots.keys().cloned().collect())
    }

    async fn are_closed(&self, files: &[&str]) -> Result<Vec<bool>> {
        Ok(files.iter().map(|path| !path.ends_with(".open")).collect())
    }

    async fn is_zone_root(&self, directory: &str) -> Result<bool> {
        Ok(directory.ends_with("/zone"))
    }
}

impl Edits for Namespace {
    async fn forward(&self, first: TxId, visit: impl FnMut(Edit)) -> Result<()> {
        self.edits.iter().filter(|edit| edit.txid >= first).cloned().for_each(visit);
        Ok(())
    }

    async fn backward(
        &self,
        visit: impl FnMut(Found) -> ControlFlow<()>,
    ) -> Result<ControlFlow<()>> {
        Ok(self.edits.iter().rev().cloned().map(Found::Edit).try_for_each(visit))
    }
}
