use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::ops::Range;
use std::path::{Component, Path, PathBuf};

use super::Lie;
use super::content::Content;

pub(super) const ROOT: NodeId = 0;

/// The free space of a fresh disk, in bytes.
const FREE_BYTES: u64 = 1 << 40;

#[derive(Clone, Debug)]
pub(super) enum Node {
    File(FileNode),
    Dir(DirNode),
}

/// The complete state of the simulated disk.
#[derive(Clone, Debug)]
pub(super) struct State {
    pub(super) nodes: BTreeMap<NodeId, Node>,
    next_node: NodeId,
    pub(super) plan: Plan,
    pub(super) free_bytes: u64,
    pub(super) lie: Option<Lie>,
    pub(super) refuses_no_replace: bool,
    /// Increases with every crash, which invalidates the files opened earlier.
    pub(super) generation: u64,
    pub(super) locked: BTreeSet<PathBuf>,
    /// Files with bad sectors, each with the offset from which reads fail.
    pub(super) unreadable: BTreeMap<NodeId, u64>,
}

pub(super) fn failed() -> io::Error {
    io::Error::other("injected failure")
}

pub(super) fn off() -> io::Error {
    io::Error::other("the power is off")
}

impl State {
    pub(super) fn new(seed: u64) -> Self {
        let nodes = BTreeMap::from([(ROOT, Node::Dir(DirNode::default()))]);
        let plan = Plan::new(seed);
        Self {
            nodes,
            next_node: ROOT + 1,
            plan,
            free_bytes: FREE_BYTES,
            lie: None,
            refuses_no_replace: false,
            generation: 0,
            locked: BTreeSet::new(),
            unreadable: BTreeMap::new(),
        }
    }

    /// Runs a change according to the fault plan. A failed change has no effect.
    pub(super) fn run<T>(
        &mut self,
        change: impl FnOnce(&mut Self) -> io::Result<T>,
    ) -> io::Result<T> {
        match self.plan.next() {
            PlannedResult::Works => change(self),
            PlannedResult::Fails => Err(failed()),
            PlannedResult::LastOne => change(self).and(Err(off())),
            PlannedResult::Off => Err(off()),
        }
    }

    pub(super) fn check_power(&self) -> io::Result<()> {
        if self.plan.is_off { Err(off()) } else { Ok(()) }
    }

    pub(super) fn crash(&mut self) {
        let random = &mut self.plan.random;
        for node in self.nodes.values_mut() {
            match node {
                Node::File(file) => file.crash(random),
                Node::Dir(dir) => dir.crash(random),
            }
        }
        self.restart();
    }

    /// Simulates the start of a new process, without losing data.
    pub(super) fn restart(&mut self) {
        self.plan.is_off = false;
        (self.plan.crash_at, self.plan.fail_at) = (None, None);
        self.generation += 1;
        self.locked.clear();
        self.forget_unnamed();
    }

    /// Drops unlinked files, which no process has open any more.
    fn forget_unnamed(&mut self) {
        let mut named = BTreeSet::from([ROOT]);
        for node in self.nodes.values() {
            if let Node::Dir(dir) = node {
                named.extend(dir.named());
            }
        }
        self.nodes.retain(|id, _| named.contains(id));
        self.unreadable.retain(|id, _| named.contains(id));
    }

    pub(super) fn find(&self, path: &Path) -> io::Result<NodeId> {
        let mut at = ROOT;
        for component in path.components() {
            if let Component::Normal(name) = component {
                let name = name.to_str().ok_or(io::ErrorKind::InvalidInput)?;
                at = *self.dir(at)?.seen.get(name).ok_or(io::ErrorKind::NotFound)?;
            }
        }
        Ok(at)
    }

    /// Returns the parent directory of a path, and the path's last component.
    pub(super) fn parent(&self, path: &Path) -> io::Result<(NodeId, String)> {
        let parent = path.parent().ok_or(io::ErrorKind::InvalidInput)?;
        let name = path.file_name().and_then(|name| name.to_str());
        Ok((self.find(parent)?, name.ok_or(io::ErrorKind::InvalidInput)?.to_owned()))
    }

    pub(super) fn dir(&self, id: NodeId) -> io::Result<&DirNode> {
        match self.nodes.get(&id) {
            Some(Node::Dir(dir)) => Ok(dir),
            _ => Err(io::ErrorKind::NotADirectory.into()),
        }
    }

    pub(super) fn dir_mut(&mut self, id: NodeId) -> io::Result<&mut DirNode> {
        match self.nodes.get_mut(&id) {
            Some(Node::Dir(dir)) => Ok(dir),
            _ => Err(io::ErrorKind::NotADirectory.into()),
        }
    }

    pub(super) fn file(&self, id: NodeId) -> io::Result<&FileNode> {
        match self.nodes.get(&id) {
            Some(Node::File(file)) => Ok(file),
            _ => Err(io::ErrorKind::IsADirectory.into()),
        }
    }

    pub(super) fn file_mut(&mut self, id: NodeId) -> io::Result<&mut FileNode> {
        match self.nodes.get_mut(&id) {
            Some(Node::File(file)) => Ok(file),
            _ => Err(io::ErrorKind::IsADirectory.into()),
        }
    }

    pub(super) fn create(&mut self, path: &Path, node: Node) -> io::Result<NodeId> {
        let (parent, name) = self.parent(path)?;
        if self.dir(parent)?.seen.contains_key(&name) {
            return Err(io::ErrorKind::AlreadyExists.into());
        }
        let id = self.next_node;
        self.next_node += 1;
        self.nodes.insert(id, node);
        self.dir_mut(parent)?.change(DirChange { removed: None, added: Some((name, id)) });
        Ok(id)
    }

    pub(super) fn rename(&mut self, from: &Path, to: &Path) -> io::Result<()> {
        let node = self.find(from)?;
        if let Ok(target) = self.find(to)
            && self.dir(target).is_ok_and(|dir| !dir.seen.is_empty())
        {
            return Err(io::ErrorKind::DirectoryNotEmpty.into());
        }
        let (source, removed) = self.parent(from)?;
        let (target, added) = self.parent(to)?;
        let (removed, added) = (Some(removed), Some((added, node)));
        if source == target {
            self.dir_mut(source)?.change(DirChange { removed, added });
        } else {
            self.dir_mut(target)?.change(DirChange { removed: None, added });
            self.dir_mut(source)?.change(DirChange { removed, added: None });
        }
        Ok(())
    }

    pub(super) fn link(&mut self, original: &Path, link: &Path) -> io::Result<()> {
        let node = self.find(original)?;
        let (parent, name) = self.parent(link)?;
        if self.dir(parent)?.seen.contains_key(&name) {
            return Err(io::ErrorKind::AlreadyExists.into());
        }
        self.dir_mut(parent)?.change(DirChange { removed: None, added: Some((name, node)) });
        Ok(())
    }

    pub(super) fn unlink(&mut self, path: &Path) -> io::Result<()> {
        self.find(path)?;
        let (parent, name) = self.parent(path)?;
        self.dir_mut(parent)?.change(DirChange { removed: Some(name), added: None });
        Ok(())
    }
}

pub(super) type NodeId = u64;

/// One atomic change of a directory.
#[derive(Clone, Debug, Default)]
pub(super) struct DirChange {
    pub(super) removed: Option<String>,
    pub(super) added: Option<(String, NodeId)>,
}

/// A directory: the entries that processes see, the entries on disk, and the changes not yet
/// synced.
#[derive(Clone, Debug, Default)]
pub(super) struct DirNode {
    pub(super) seen: BTreeMap<String, NodeId>,
    durable: BTreeMap<String, NodeId>,
    pending: Vec<DirChange>,
}

impl DirChange {
    fn apply(&self, names: &mut BTreeMap<String, NodeId>) {
        if let Some(name) = &self.removed {
            names.remove(name);
        }
        if let Some((name, node)) = &self.added {
            names.insert(name.clone(), *node);
        }
    }
}

impl DirNode {
    pub(super) fn change(&mut self, change: DirChange) {
        change.apply(&mut self.seen);
        self.pending.push(change);
    }

    pub(super) fn sync(&mut self) {
        for change in self.pending.drain(..) {
            change.apply(&mut self.durable);
        }
    }

    /// Simulates a failed sync: some of the changes reach the disk, in order, but all are marked
    /// clean. A later sync does not write the remaining changes.
    pub(super) fn fail_sync(&mut self, random: &mut Random) {
        let kept = random.up_to(self.pending.len());
        for change in self.pending.drain(..).take(kept) {
            change.apply(&mut self.durable);
        }
    }

    /// Returns the inodes that have a directory entry now, or may regain an entry after a crash.
    pub(super) fn named(&self) -> impl Iterator<Item = NodeId> {
        let pending = self.pending.iter().filter_map(|change| change.added.as_ref());
        let pending = pending.map(|(_, node)| *node);
        self.seen.values().chain(self.durable.values()).copied().chain(pending)
    }

    pub(super) fn crash(&mut self, random: &mut Random) {
        match random.up_to(2) {
            0 => self.pending.clear(),
            1 => self.sync(),
            _ => self.fail_sync(random),
        }
        self.seen.clone_from(&self.durable);
    }
}

/// The sector size, in bytes. A disk writes each sector atomically.
const SECTOR_BYTES: usize = 512;

/// A regular file: the content that processes see, and the content on disk.
#[derive(Clone, Debug, Default)]
pub(super) struct FileNode {
    pub(super) seen: Content,
    durable: Content,
    /// The ranges that the kernel still has to write back. A failed sync clears the list.
    dirty: Vec<Range<usize>>,
    /// Whether `seen` and `durable` may differ.
    differs: bool,
    /// Whether `seen` and `durable` may differ even after a successful sync, because a failed sync
    /// dropped data.
    forgot: bool,
}

impl FileNode {
    pub(super) fn write(&mut self, offset: usize, bytes: &[u8]) {
        self.seen.write(offset, bytes);
        self.dirty.push(offset..offset + bytes.len());
        self.differs = true;
    }

    pub(super) fn set_len(&mut self, len: usize) {
        self.seen.resize(len);
        self.differs = true;
        for range in &mut self.dirty {
            *range = range.start.min(len)..range.end.min(len);
        }
    }

    pub(super) fn sync(&mut self) {
        self.durable.resize(self.seen.len());
        for range in self.dirty.drain(..) {
            self.durable.copy(&self.seen, range);
        }
        self.differs = self.forgot;
    }

    /// Simulates a failed sync: some dirty ranges reach the disk and the others are dropped, but
    /// all are marked clean.
    pub(super) fn fail_sync(&mut self, random: &mut Random) {
        self.forgot = true;
        let kept: Vec<_> = self.dirty.drain(..).filter(|_| random.coin()).collect();
        for range in kept {
            if self.durable.len() < range.end {
                self.durable.resize(range.end);
            }
            self.durable.copy(&self.seen, range);
        }
    }

    pub(super) fn crash(&mut self, random: &mut Random) {
        if !self.differs {
            return;
        }
        match random.up_to(2) {
            0 => {}
            1 => self.sync(),
            _ => self.tear(random),
        }
        self.dirty.clear();
        self.seen.clone_from(&self.durable);
        (self.differs, self.forgot) = (false, false);
    }

    /// Simulates a torn write: any length between the old and the new length, and any subset of the
    /// dirty sectors, reach the disk.
    fn tear(&mut self, random: &mut Random) {
        let (old, new) = (self.durable.len(), self.seen.len());
        let len = old.min(new) + random.up_to(old.abs_diff(new));
        self.durable.resize(len);
        for range in std::mem::take(&mut self.dirty) {
            for sector in range.start / SECTOR_BYTES..range.end.div_ceil(SECTOR_BYTES) {
                let begin = range.start.max(sector * SECTOR_BYTES);
                let end = range.end.min((sector + 1) * SECTOR_BYTES).min(len);
                if begin < end && random.coin() {
                    self.durable.copy(&self.seen, begin..end);
                }
            }
        }
    }
}

/// The fault plan, which specifies the operation that fails and holds the seeded random generator.
#[derive(Clone, Debug)]
pub(super) struct Plan {
    /// The number of changes and syncs so far.
    pub(super) operations: u64,
    pub(super) file_syncs: u64,
    pub(super) fail_at: Option<u64>,
    pub(super) crash_at: Option<u64>,
    /// Set after a power failure. All operations fail until the restart.
    pub(super) is_off: bool,
    pub(super) random: Random,
}

/// The planned result of an operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum PlannedResult {
    /// The operation succeeds.
    Works,
    /// The operation fails, possibly with partial effects.
    Fails,
    /// The power fails after the operation has taken effect.
    LastOne,
    /// The power fails, or has already failed, before the operation has any effect.
    Off,
}

impl Plan {
    pub(super) fn new(seed: u64) -> Self {
        let random = Random::new(seed);
        Self { operations: 0, file_syncs: 0, fail_at: None, crash_at: None, is_off: false, random }
    }

    /// Counts an operation and returns its planned result.
    pub(super) fn next(&mut self) -> PlannedResult {
        if self.is_off {
            return PlannedResult::Off;
        }
        self.operations += 1;
        if self.crash_at == Some(self.operations) {
            self.is_off = true;
            return if self.random.coin() { PlannedResult::LastOne } else { PlannedResult::Off };
        }
        if self.fail_at == Some(self.operations) {
            PlannedResult::Fails
        } else {
            PlannedResult::Works
        }
    }
}

/// SplitMix64: a small random number generator that gives the same results on every platform.
#[derive(Clone, Debug)]
pub(super) struct Random(u64);

impl Random {
    pub(super) fn new(seed: u64) -> Self {
        Self(seed)
    }

    fn next(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut z = self.0;
        z = (z ^ (z >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        z ^ (z >> 31)
    }

    /// Returns a number in `0..=max`.
    pub(super) fn up_to(&mut self, max: usize) -> usize {
        (self.next() % (max as u64 + 1)) as usize
    }

    pub(super) fn coin(&mut self) -> bool {
        self.next() & 1 == 1
    }
}
