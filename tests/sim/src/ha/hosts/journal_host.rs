//! The JournalNode of a quorum host: its process, and the faults of its disk.

use std::cell::RefCell;
use std::future::pending;
use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::sync::Arc;

use futures_util::FutureExt;
use hadoop_conf::Configuration;
use journalnode::journal::JournalStatus;
use journalnode_log::editlog::HEADER_BYTES;
use journalnode_log::storage::JournalFiles;
use journalnode_log::storage::disk::{Disk, EntryKind, OpenMode};
use journalnode_log::types::{Epoch, SegmentFile, TxId};
use journalnode_test_support::faulty_disk::FaultyDisk;
use test_support::fault::{Fault, JournalEvent, Outage, Role};
use test_support::schedule::Schedule;
use tokio::sync::oneshot;
use tokio::task::{AbortHandle, spawn_local};

use super::edits::{self, EDIT_BYTES, Edit};
use super::unit::Unit;
use crate::ha::kernel::{self, Freeze};
use crate::ha::record::{self, Event};
use crate::ha::topology::{self, Daemons, quorum_host};
use crate::hosts::{EDITS, NODES, Node, ROOT};

/// The settings with which `journalnode` restarts as Hadoop's JournalNode does.
const REFERENCE_SETTINGS: [(&str, &str); 3] = [
    ("dfs.journalnode.restart.request-roll", "false"),
    ("dfs.journalnode.restart.resume-segment", "false"),
    ("dfs.journalnode.restart.shutdown-wait", "0"),
];

/// More than the edits of a whole run need.
const MAX_LOG_BYTES: usize = 32 * 1024;

/// The paths of a journal, each with its content unless the path is a directory.
type Snapshot = Vec<(PathBuf, Option<Vec<u8>>)>;

thread_local! {
    static ALL_NODES: RefCell<Vec<Rc<Node>>> = RefCell::default();
}

/// Forgets the nodes of a run that has ended.
pub(in crate::ha) fn reset() {
    drop(ALL_NODES.take());
}

pub(super) fn node(index: usize) -> Rc<Node> {
    ALL_NODES.with_borrow(|all| Rc::clone(&all[index]))
}

pub(in crate::ha) struct JournalHost {
    node: Rc<Node>,
    unit: Unit,
    /// The site files of a node that runs its restart logic.
    conf: Option<Configuration>,
    /// Dropping the sender delivers SIGTERM.
    signal: Option<oneshot::Sender<()>>,
    /// The task that blocks all changes to the journal while the disk stalls.
    stall: Option<AbortHandle>,
    snapshot: Option<Snapshot>,
    /// The first transaction of the segment that has lost a block.
    damaged_segment: Option<TxId>,
    /// The last segment on the disk when the process started, and the epoch that a majority had
    /// promised by then.
    inherited_segment: Option<(TxId, Epoch)>,
}

impl JournalHost {
    /// Creates the next host. Without `restarts`, the node runs no restart logic.
    pub(in crate::ha) fn new(index: usize, schedule: &Schedule, restarts: Option<Daemons>) -> Self {
        let disk = FaultyDisk::new(0);
        disk.create_dir_all(Path::new(EDITS)).expect("a new disk has no faults");
        let cache_bytes = schedule.tails_in_progress.then_some(MAX_LOG_BYTES);
        let is_hadoop = topology::is_hadoop_node(schedule, index);
        let mut node = Node::new(index, disk, false, cache_bytes);
        node.is_testable = !is_hadoop;
        let node = Rc::new(node);
        ALL_NODES.with_borrow_mut(|all| all.push(Rc::clone(&node)));
        let conf = restarts.map(|daemons| {
            let mut conf = topology::site(schedule, Role::Active);
            if daemons == Daemons::Reference || is_hadoop {
                for (key, value) in REFERENCE_SETTINGS {
                    conf.set(key, value, "simulation");
                }
            }
            conf
        });
        Self {
            node,
            unit: Unit::default(),
            conf,
            signal: None,
            stall: None,
            snapshot: None,
            damaged_segment: None,
            inherited_segment: None,
        }
    }

    /// Whether the process is alive, and has received no signal to stop.
    pub(in crate::ha) fn is_serving(&self) -> bool {
        self.signal.is_some() && self.unit.alive().is_some()
    }

    pub(in crate::ha) fn is_running(&self) -> bool {
        self.unit.process.is_some_and(kernel::is_running)
    }

    /// Whether the node has a segment open, still has what it has `acknowledged`, and has a disk
    /// that would take a batch.
    pub(in crate::ha) fn can_append(&self, acknowledged: Option<TxId>) -> bool {
        self.stall.is_none()
            && self.status().is_some_and(|status| {
                status.open_segment.is_some() && Some(status.highest_written) >= acknowledged
            })
    }

    pub(in crate::ha) fn status(&self) -> Option<JournalStatus> {
        self.unit.alive().and_then(|_| self.node.status())
    }

    pub(in crate::ha) fn kill(&self) {
        self.unit.kill();
    }

    pub(in crate::ha) fn terminate(&mut self) {
        self.signal = None;
        if self.conf.is_none() {
            self.kill();
        }
    }

    /// Starts the process if it should be running, and applies the current faults.
    pub(in crate::ha) fn supervise(&mut self, faults: &[Fault]) {
        let index = self.node.index;
        let has = |fault| faults.contains(&fault);
        let is_stopped =
            |fault: &_| matches!(fault, Fault::JournalNodeDown(down, _) if *down == index);
        let is_down = has(Fault::JournalNodesDown(Outage::Killed)) || faults.iter().any(is_stopped);
        // A starting node syncs its files before it serves anything.
        let is_stalled = has(Fault::Journal(JournalEvent::DiskStalled(index)));
        let mut unit = self.unit;
        unit.supervise(!is_down && !is_stalled, || {
            self.node.forget_process();
            if has(Fault::Journal(JournalEvent::BlockLost(index))) {
                self.lose_block();
            }
            if has(Fault::Journal(JournalEvent::DiskReverted(index))) {
                self.snapshot.get_or_insert_with(|| snapshot(&self.node.disk, ROOT.into()));
            }
            if self.unit.process.is_some() {
                let last = segments(&self.node.disk).pop();
                self.inherited_segment = last.map(|file| (file.first, promise_of_majority()));
            }
            self.start()
        });
        self.unit = unit;
        let is_frozen =
            has(Fault::JournalNodesDown(Outage::Frozen)) || has(Fault::JournalNodeFrozen(index));
        self.unit.set_frozen(Freeze::Signal, is_frozen);
        self.set_stalled(is_stalled);
        self.check_damaged_segment();
        // A peer whose disk is reverted forgets its promise, and can then confirm an old epoch.
        if (0..NODES)
            .any(|peer| peer != index && has(Fault::Journal(JournalEvent::DiskReverted(peer))))
        {
            self.inherited_segment = None;
        }
        self.check_inherited_segment();
    }

    fn start(&mut self) -> kernel::ProcessId {
        let (sender, receiver) = oneshot::channel();
        self.signal = Some(sender);
        let node = Rc::clone(&self.node);
        let conf = self.conf.clone();
        let index = node.index;
        kernel::start(quorum_host(index), format!("jn{}", index + 1), async move {
            record::note("** started");
            let served = match conf {
                Some(conf) => node.serve_until(conf, receiver.map(drop)).await,
                None => node.serve_with_default_timeouts().await,
            };
            served.expect("the JournalNode starts");
            record::event(Event::JournalNodeExited(index));
        })
    }

    /// The simulated disk cannot block, so a stall holds the lock under which the journal syncs.
    fn set_stalled(&mut self, is_stalled: bool) {
        if !is_stalled {
            self.stall.take().inspect(AbortHandle::abort);
        } else if self.stall.is_none()
            && let Some(journal) = self.node.journal()
        {
            let stall = spawn_local(async move {
                let _frozen = journal.freeze().await;
                pending::<()>().await;
            });
            self.stall = Some(stall.abort_handle());
        }
    }

    fn lose_block(&mut self) {
        let disk = &self.node.disk;
        let Some(file) = segments(disk).pop().filter(|file| file.is_in_progress()) else { return };
        let count = read_segment(disk, file).len();
        if count > 1 {
            let lost = kernel::choose(|seed| seed.index(count - 1));
            let offset = (HEADER_BYTES + lost * EDIT_BYTES) as u64;
            let opened = disk.open(&path_of(file), OpenMode::Update).expect("the file is listed");
            opened.write_all_at(&[0; EDIT_BYTES], offset).expect("the disk works");
            record::note(format_args!("** {file} has lost edit {lost} of {count}"));
            self.damaged_segment = Some(file.first);
        }
    }

    fn check_damaged_segment(&mut self) {
        let Some(first) = self.damaged_segment else { return };
        let Some(status) = self.status().filter(|it| it.open_segment == Some(first)) else {
            return;
        };
        let intact = read_segment(&self.node.disk, SegmentFile::in_progress(first)).len();
        if status.highest_written.0 >= first.0 + intact as i64 {
            self.damaged_segment = None;
            let detail = format!("node {} has segment {first} open", self.node.index);
            record::violation("no node extends a damaged segment", detail);
        }
    }

    fn check_inherited_segment(&mut self) {
        let Some((first, promised)) = self.inherited_segment else { return };
        if self
            .status()
            .is_some_and(|it| it.open_segment == Some(first) && it.last_writer_epoch < promised)
        {
            self.inherited_segment = None;
            let detail = format!("node {} has segment {first} open", self.node.index);
            record::violation("no node resumes the segment of a superseded writer", detail);
        }
    }

    pub(in crate::ha) fn revert_disk(&mut self) {
        let Some(snapshot) = self.snapshot.take() else { return };
        self.kill();
        let disk = &self.node.disk;
        disk.kill();
        let before = stored_edits(disk);
        disk.remove_dir_all(Path::new(ROOT)).expect("the disk works");
        for (path, content) in snapshot {
            let restored = match content {
                Some(bytes) => {
                    disk.open(&path, OpenMode::Create).and_then(|file| file.write_all_at(&bytes, 0))
                }
                None => disk.create_dir(&path),
            };
            restored.expect("the disk works");
        }
        let after: Vec<_> = (0..NODES).map(|index| stored_edits(&node(index).disk)).collect();
        edits::record_promise_of_majority(promise_of_majority());
        for edit in before {
            if after.iter().filter(|stored| stored.contains(&edit)).count() <= NODES / 2 {
                edits::record_reverted(edit);
            }
        }
    }
}

fn snapshot(disk: &FaultyDisk, directory: PathBuf) -> Snapshot {
    let mut all = vec![(directory.clone(), None)];
    for entry in disk.read_dir(&directory).expect("the journal is formatted") {
        let path = directory.join(entry.name);
        if entry.kind == EntryKind::Directory {
            all.extend(snapshot(disk, path));
        } else {
            let content = read(disk, &path, usize::MAX);
            all.push((path, Some(content)));
        }
    }
    all
}

fn read(disk: &FaultyDisk, path: &Path, max_bytes: usize) -> Vec<u8> {
    let content = disk.open(path, OpenMode::Read).and_then(|file| file.read_to_limit(max_bytes));
    content.unwrap_or_default()
}

fn path_of(file: SegmentFile) -> PathBuf {
    format!("{ROOT}/current/{file}").into()
}

/// Returns the segments on a disk, oldest first.
fn segments(disk: &FaultyDisk) -> Vec<SegmentFile> {
    let files = JournalFiles::new(Arc::new(disk.clone()), ROOT.into());
    files.segments().expect("the journal is formatted").into_iter().collect()
}

/// Returns the edits of a segment, up to the first damaged edit.
pub(super) fn read_segment(disk: &FaultyDisk, file: SegmentFile) -> Vec<Edit> {
    Edit::decode_all(file.first, &read(disk, &path_of(file), MAX_LOG_BYTES))
}

fn stored_edits(disk: &FaultyDisk) -> Vec<Edit> {
    segments(disk).into_iter().flat_map(|file| read_segment(disk, file)).collect()
}

/// Returns the highest epoch that a majority of the disks has promised.
pub(super) fn promise_of_majority() -> Epoch {
    let mut promised: Vec<_> = (0..NODES).map(|index| promised_epoch(&node(index).disk)).collect();
    promised.sort();
    promised[NODES / 2]
}

fn promised_epoch(disk: &FaultyDisk) -> Epoch {
    let mut files = snapshot(disk, ROOT.into()).into_iter();
    let file = files.find(|(path, _)| path.ends_with("last-promised-epoch"));
    let text = String::from_utf8(file.and_then(|(_, content)| content).unwrap_or_default());
    Epoch(text.unwrap_or_default().trim().parse().unwrap_or(0))
}
