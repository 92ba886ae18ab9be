//! A model of the namespace over a window of edits. It contains only the inodes that the edits
//! name. Any other entry of an old directory was there, unchanged, throughout the window.

use std::collections::{BTreeMap, HashMap, HashSet};

use journalnode_log::editlog::operation::{AttributeChange, Change, split_path};
use journalnode_log::types::TxId;

use super::names::{final_path, staged_digest};
use crate::archive::{Edit, Effect, PathMap};
use crate::restore::deleted::attributes::INCOMPLETE_MARK_MS;

/// The time before the first edit of the window.
pub(super) const BEGINNING: TxId = TxId(0);

/// The time after the last edit.
pub(super) const NOW: TxId = TxId(i64::MAX);

/// A file or a directory, whatever its path.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct InodeId(usize);

pub(super) const ROOT: InodeId = InodeId(0);

/// What is known about the beginning of an inode.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Origin {
    /// The inode is older than the window.
    #[default]
    Old,
    /// The inode was overwritten, if it existed at all. The log does not say whether it did.
    Uncertain,
    NewFile,
    NewDirectory,
}

/// The values of something, each with the transaction from which it holds.
type Timeline<T> = Vec<(TxId, T)>;

/// Most timelines have a single value, but the first push into a vector reserves room for four.
fn record<T>(timeline: &mut Timeline<T>, txid: TxId, value: T) {
    timeline.reserve_exact(usize::from(timeline.is_empty()));
    timeline.push((txid, value));
}

/// Returns the part of a timeline up to and including a transaction.
fn until<T>(timeline: &Timeline<T>, txid: TxId) -> &[(TxId, T)] {
    &timeline[..timeline.partition_point(|(since, _)| *since <= txid)]
}

fn value_at<T>(timeline: &Timeline<Option<T>>, txid: TxId) -> Option<&T> {
    until(timeline, txid).last()?.1.as_ref()
}

#[derive(Default)]
pub(super) struct Inode {
    pub(super) origin: Origin,
    places: Timeline<Option<(InodeId, String)>>,
    entries: BTreeMap<String, Timeline<Option<InodeId>>>,
    /// The transactions that extended or closed the file, with the length after a close.
    pub(super) writes: Timeline<Option<u64>>,
    /// Those of `writes` that opened the file for appending.
    reopenings: Vec<TxId>,
    pub(super) truncations: Vec<TxId>,
    pub(super) attributes: Timeline<AttributeChange>,
}

impl Inode {
    /// Returns the transaction that gave the inode the place that it had after `txid`.
    pub(super) fn placed_at(&self, txid: TxId) -> TxId {
        until(&self.places, txid).last().map_or(BEGINNING, |(since, _)| *since)
    }

    /// Returns the first transaction from `txid` on that gave the directory an entry `name`.
    pub(super) fn refilled_at(&self, name: &str, txid: TxId) -> Option<TxId> {
        let timeline = self.entries.get(name)?;
        let later = &timeline[timeline.partition_point(|(at, _)| *at < txid)..];
        later.iter().find_map(|(at, entry)| entry.map(|_| *at))
    }

    /// Whether the edits show that the file was open for writing after `txid`.
    pub(super) fn is_open_at(&self, txid: TxId) -> bool {
        let last = self.writes.iter().rfind(|(at, _)| *at <= txid);
        last.map_or(self.origin == Origin::NewFile, |(at, _)| self.reopenings.contains(at))
    }

    /// Whether the edits up to and including `txid` show that the file is closed.
    pub(super) fn is_closed_at(&self, txid: TxId) -> bool {
        !until(&self.writes, txid).is_empty() && !self.is_open_at(txid)
    }

    /// Whether a recovery has given the inode the modification time [`INCOMPLETE_MARK_MS`].
    pub(super) fn has_mark(&self) -> bool {
        self.attributes.iter().any(|(_, change)| {
            matches!(change, AttributeChange::Times { modified_ms: Some(INCOMPLETE_MARK_MS), .. })
        })
    }

    pub(super) fn length_at(&self, txid: TxId) -> Option<u64> {
        value_at(&self.writes, txid).copied()
    }
}

/// A rename of Hadoop 2 whose target was assumed to be free, although it may have been a directory.
pub(super) struct AssumedRename {
    pub(super) txid: TxId,
    pub(super) at_ms: Option<u64>,
    pub(super) moved: InodeId,
    pub(super) old_name: String,
    pub(super) parent: InodeId,
    pub(super) new_name: String,
}

/// The transaction with which an inode has left a directory.
pub(super) struct Departure {
    pub(super) txid: TxId,
    pub(super) parent: InodeId,
    pub(super) child: InodeId,
}

pub(super) struct ExpiredSnapshot {
    pub(super) top: InodeId,
    pub(super) path: String,
    /// `None` if the snapshot is older than the window.
    pub(super) created: Option<TxId>,
}

#[derive(Default)]
pub(super) struct History {
    inodes: Vec<Inode>,
    /// The creation of each snapshot, by its directory and its latest name.
    pub(super) snapshots: HashMap<(InodeId, String), TxId>,
    /// The copies of earlier runs, by the digest of the source's directory and by the source's
    /// name. Each copy has its target, and the transaction that moved the copy there.
    pub(super) copies: HashMap<String, BTreeMap<String, (String, TxId)>>,
    /// The keys of `copies`, by the directory to which the copies belong.
    pub(super) copy_targets: PathMap<HashSet<String>>,
    /// The snapshots that were deleted after the first copy.
    pub(super) expired_snapshots: Vec<ExpiredSnapshot>,
    pub(super) assumed_renames: Vec<AssumedRename>,
    times_ms: Timeline<Option<u64>>,
}

impl History {
    /// `moves_inside` lists the renames whose logged target is known to have been a directory.
    pub(super) fn replay(edits: &[Edit], moves_inside: &HashSet<TxId>) -> Self {
        let mut history = Self { inodes: vec![Inode::default()], ..Self::default() };
        for edit in edits {
            history.times_ms.extend(edit.at_ms.map(|at_ms| (edit.txid, Some(at_ms))));
            history.apply(edit, moves_inside.contains(&edit.txid));
        }
        history
    }

    pub(super) fn inode(&self, id: InodeId) -> &Inode {
        &self.inodes[id.0]
    }

    /// Returns the entry of a directory after a transaction. An old directory is assumed to have
    /// any entry that no edit names.
    pub(super) fn entry(&mut self, directory: InodeId, name: &str, txid: TxId) -> Option<InodeId> {
        match self.inode(directory).entries.get(name) {
            Some(timeline) => value_at(timeline, txid).copied(),
            None if self.inode(directory).origin == Origin::Old => {
                Some(self.create(directory, name, BEGINNING, Origin::Old))
            }
            None => None,
        }
    }

    /// Returns the inode at a path after a transaction.
    pub(super) fn find(&mut self, path: &str, txid: TxId) -> Option<InodeId> {
        let mut names = path.split('/').filter(|name| !name.is_empty());
        names.try_fold(ROOT, |directory, name| self.entry(directory, name, txid))
    }

    /// Returns the names that any edit has used in a directory.
    pub(super) fn names(&self, directory: InodeId) -> impl Iterator<Item = &String> {
        self.inode(directory).entries.keys()
    }

    /// Returns the known entries of a directory after a transaction.
    pub(super) fn children(
        &self,
        id: InodeId,
        txid: TxId,
    ) -> impl Iterator<Item = (&str, InodeId)> {
        let entries = self.inode(id).entries.iter();
        entries.filter_map(move |(name, all)| Some((name.as_str(), *value_at(all, txid)?)))
    }

    /// Returns the path of an inode below `top` after a transaction; `None` if it was not there.
    pub(super) fn path_below(&self, top: InodeId, mut id: InodeId, txid: TxId) -> Option<String> {
        let mut names = Vec::new();
        while id != top {
            let (parent, name) = value_at(&self.inode(id).places, txid)?;
            // Missing edits could make a directory appear inside itself.
            if names.len() > self.inodes.len() {
                return None;
            }
            names.push(name);
            id = *parent;
        }
        Some(names.iter().rev().flat_map(|name| ["/", name]).collect())
    }

    /// Like [`Self::find`], but assumes no further entries.
    pub(super) fn known(&self, path: &str, txid: TxId) -> Option<InodeId> {
        let mut names = path.split('/').filter(|name| !name.is_empty());
        names.try_fold(ROOT, |id, name| value_at(self.inode(id).entries.get(name)?, txid).copied())
    }

    /// Returns the transaction that gave an inode the path that it had after `txid`, and the inode
    /// or ancestor that this transaction has moved or created.
    pub(super) fn last_move(&self, id: InodeId, txid: TxId) -> (TxId, InodeId) {
        let parent = |id: &InodeId| Some(value_at(&self.inode(*id).places, txid)?.0);
        let ancestors = std::iter::successors(Some(id), parent).take(self.inodes.len());
        let moves = ancestors.map(|id| (self.inode(id).placed_at(txid), id));
        moves.min_by_key(|(at, _)| std::cmp::Reverse(*at)).unwrap_or((BEGINNING, id))
    }

    /// Returns the inodes that were in a directory after `txid`, or that entered it later.
    pub(super) fn children_since(&self, id: InodeId, txid: TxId) -> impl Iterator<Item = InodeId> {
        let timelines = self.inode(id).entries.values();
        let since = timelines.flat_map(move |all| &all[until(all, txid).len().saturating_sub(1)..]);
        since.filter_map(|(_, child)| *child)
    }

    /// Returns each time that an inode has left a directory, in transaction order.
    pub(super) fn departures(&self) -> Vec<Departure> {
        let mut departures = Vec::new();
        for (position, inode) in self.inodes.iter().enumerate() {
            departures.extend(inode.places.array_windows().filter_map(
                |[(_, place), (txid, _)]| {
                    Some(Departure {
                        txid: *txid,
                        parent: place.as_ref()?.0,
                        child: InodeId(position),
                    })
                },
            ));
        }
        departures.sort_by_key(|departure| departure.txid);
        departures
    }

    /// Returns the time of a transaction, or 0 if the transaction precedes the window.
    pub(super) fn time_ms(&self, txid: TxId) -> u64 {
        value_at(&self.times_ms, txid).copied().unwrap_or(0)
    }

    fn apply(&mut self, edit: &Edit, is_move_inside: bool) {
        let txid = edit.txid;
        match &edit.effect {
            Effect::Changed(change) => self.change(edit, change, is_move_inside),
            Effect::DirectoryMade(path) => {
                let (parent, name) = self.parent_of(path, txid);
                self.create(parent, name, txid, Origin::NewDirectory);
            }
            Effect::Written(path, size) => {
                let inode = self.existing_mut(path, txid);
                record(&mut inode.writes, txid, *size);
                inode.reopenings.extend(size.is_none().then_some(txid));
            }
            Effect::AttributeSet(path, change) => {
                self.existing_mut(path, txid).attributes.push((txid, change.clone()));
            }
            Effect::SnapshotCreated(path) => {
                let key = self.snapshot_key(path, txid);
                self.snapshots.insert(key, txid);
            }
            Effect::SnapshotRenamed(from, to) => {
                let [from, to] = [from, to].map(|path| self.snapshot_key(path, txid));
                let created = self.snapshots.remove(&from);
                self.snapshots.extend(created.map(|created| (to, created)));
            }
        }
    }

    fn change(&mut self, edit: &Edit, change: &Change, is_move_inside: bool) {
        let txid = edit.txid;
        match change {
            Change::Deleted(path) => _ = self.take(path, txid),
            Change::Renamed(from, to) => self.rename(edit, from, to, is_move_inside),
            Change::Replaced(from, to) => {
                let moved = self.take(from, txid);
                let (parent, name) = self.overwritten(to, txid);
                self.put(moved, parent, name, txid);
            }
            Change::Created(path) => {
                let (parent, name) = self.overwritten(path, txid);
                self.create(parent, name, txid, Origin::NewFile);
            }
            Change::Truncated(path) => self.existing_mut(path, txid).truncations.push(txid),
            Change::Merged(paths, target) => {
                paths.iter().for_each(|path| _ = self.take(path, txid));
                self.existing_mut(target, txid).writes.push((txid, None));
            }
            Change::SnapshotDeleted(path) => {
                let key = self.snapshot_key(path, txid);
                let created = self.snapshots.remove(&key);
                let expired = ExpiredSnapshot { top: key.0, path: path.clone(), created };
                self.expired_snapshots.extend((!self.copies.is_empty()).then_some(expired));
            }
        }
    }

    fn rename(&mut self, edit: &Edit, from: &str, to: &str, is_move_inside: bool) {
        let txid = edit.txid;
        let old_name = split_path(from).1;
        if let Some(digest) = staged_digest(from) {
            let copies = self.copies.entry(digest.to_owned()).or_default();
            copies.insert(old_name.to_owned(), (to.to_owned(), txid));
            let directory = final_path(split_path(to).0);
            self.copy_targets.0.entry(directory).or_default().insert(digest.to_owned());
        }
        let moved = self.take(from, txid);
        let (parent, name) = self.parent_of(to, txid);
        let known = self.inode(parent).entries.get(name);
        let is_taken = name.is_empty() || known.is_some_and(|all| value_at(all, txid).is_some());
        if edit.may_move_inside && (is_move_inside || is_taken) {
            let directory = self.existing(to, txid);
            return self.put(moved, directory, old_name, txid);
        }
        if edit.may_move_inside && known.is_none() && self.inode(parent).origin == Origin::Old {
            self.assumed_renames.push(AssumedRename {
                txid,
                at_ms: edit.at_ms,
                moved,
                old_name: old_name.to_owned(),
                parent,
                new_name: name.to_owned(),
            });
        }
        self.put(moved, parent, name, txid);
    }

    /// Returns the inode at a path that an edit shows to exist.
    fn existing(&mut self, path: &str, txid: TxId) -> InodeId {
        path.split('/').filter(|name| !name.is_empty()).fold(ROOT, |directory, name| {
            // The window lacks the edits of paths that are of no interest.
            let known = self.entry(directory, name, txid);
            known.unwrap_or_else(|| self.create(directory, name, txid, Origin::Old))
        })
    }

    fn existing_mut(&mut self, path: &str, txid: TxId) -> &mut Inode {
        let id = self.existing(path, txid);
        &mut self.inodes[id.0]
    }

    fn parent_of<'a>(&mut self, path: &'a str, txid: TxId) -> (InodeId, &'a str) {
        let (parent, name) = split_path(path);
        (self.existing(parent, txid), name)
    }

    /// Like [`Self::parent_of`], and records that the path may have existed until now.
    fn overwritten<'a>(&mut self, path: &'a str, txid: TxId) -> (InodeId, &'a str) {
        let (parent, name) = self.parent_of(path, txid);
        let directory = self.inode(parent);
        if directory.origin == Origin::Old && !directory.entries.contains_key(name) {
            self.create(parent, name, BEGINNING, Origin::Uncertain);
        }
        (parent, name)
    }

    fn snapshot_key(&mut self, path: &str, txid: TxId) -> (InodeId, String) {
        let (root, name) = path.rsplit_once("/.snapshot/").unwrap_or_default();
        (self.existing(root, txid), name.to_owned())
    }

    fn create(&mut self, parent: InodeId, name: &str, txid: TxId, origin: Origin) -> InodeId {
        let id = InodeId(self.inodes.len());
        self.inodes.push(Inode { origin, ..Inode::default() });
        self.put(id, parent, name, txid);
        id
    }

    fn take(&mut self, path: &str, txid: TxId) -> InodeId {
        let id = self.existing(path, txid);
        let (parent, name) = self.parent_of(path, txid);
        self.set_entry(parent, name, txid, None);
        id
    }

    fn put(&mut self, id: InodeId, parent: InodeId, name: &str, txid: TxId) {
        self.set_entry(parent, name, txid, Some(id));
        record(&mut self.inodes[id.0].places, txid, Some((parent, name.to_owned())));
    }

    fn set_entry(&mut self, parent: InodeId, name: &str, txid: TxId, id: Option<InodeId>) {
        let timeline = self.inodes[parent.0].entries.entry(name.to_owned()).or_default();
        let previous = value_at(timeline, txid).copied();
        record(timeline, txid, id);
        if let Some(previous) = previous {
            self.inodes[previous.0].places.push((txid, None));
        }
    }
}
