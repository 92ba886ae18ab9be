//! What the planner reads from the running HDFS.

use std::cell::RefCell;
use std::collections::{BTreeMap, HashMap, HashSet};
use std::rc::Rc;

use anyhow::{Context, Result, bail};
use hadoop_proto::client_protocol::FileStatus;
use journalnode_log::editlog::operation::{AttributeChange, split_path};

use crate::archive::lineage;

/// The number of lookups in a directory after which the directory is listed instead.
const MAX_SINGLE_LOOKUPS: usize = 100;

/// The place where a file or a directory has survived.
#[derive(Clone, Debug, Default)]
pub(crate) struct Source {
    pub(crate) location: String,
    /// The status is shared with the listing, because a plan can have millions of sources. Its
    /// replication, policies and times include `attribute_changes`.
    pub(crate) status: Rc<FileStatus>,
    /// The snapshot that contains `location`; `None` if the inode is still in the namespace.
    pub(crate) snapshot: Option<Rc<Snapshot>>,
    /// The changes of the attributes between the snapshot and the moment.
    pub(crate) attribute_changes: Vec<AttributeChange>,
    /// Whether the file has grown between the snapshot and the moment, or was still open.
    pub(crate) is_incomplete: bool,
    /// Whether the source is a copy from a run that set no marks, and no edit shows that its original
    /// was closed. This is false if the copy is known to be incomplete.
    pub(crate) may_be_incomplete: bool,
    /// Whether the file was written, or its attributes were changed, between the moment and the
    /// source.
    pub(crate) has_later_changes: bool,
    /// Whether the archive lacks the edits that followed the snapshot.
    pub(crate) is_unchecked: bool,
    /// If the source is a copy from an expired snapshot, the entries that were copied into it.
    pub(crate) copied_names: Option<Vec<String>>,
    /// Whether the directory in the expired snapshot may have had further entries.
    pub(crate) may_lack_entries: bool,
}

/// A snapshot that exists now.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct Snapshot {
    /// The snapshottable directory. The root directory is the empty string.
    pub(crate) root: String,
    pub(crate) created_ms: u64,
    pub(crate) name: String,
}

impl Snapshot {
    pub(crate) fn path(&self) -> String {
        format!("{}/.snapshot/{}", self.root, self.name)
    }
}

/// The namespace as it is now, including its snapshots. The root directory is the empty string.
pub(crate) trait Files {
    async fn find(&self, path: &str) -> Result<Option<FileStatus>>;
    async fn list(&self, directory: &str) -> Result<Vec<FileStatus>>;
    /// Whether `path` has the owner, the mode, the ACL and the encryption key of `model`.
    async fn protects_like(&self, path: &str, model: &Source) -> Result<bool>;
    async fn snapshots(&self, removed: &[&str]) -> Result<Vec<Snapshot>>;
    async fn is_zone_root(&self, directory: &str) -> Result<bool>;
    /// Returns whether each file is closed. A file that was deleted while it was open stays open.
    async fn are_closed(&self, files: &[&str]) -> Result<Vec<bool>>;
}

/// The entries of a directory by name.
pub(crate) type Listing = Rc<BTreeMap<String, Rc<FileStatus>>>;

/// Remembers listings, so that a plan needs one call for each directory instead of one for each
/// file.
pub(crate) struct Listings<'a, F> {
    /// `None` if HDFS cannot be read. No source is found then.
    files: Option<&'a F>,
    listed: RefCell<HashMap<String, Listing>>,
    lookups: RefCell<HashMap<String, usize>>,
    closed_files: RefCell<HashSet<String>>,
}

impl<'a, F: Files> Listings<'a, F> {
    pub(crate) fn new(files: Option<&'a F>) -> Self {
        let (listed, lookups, closed_files) = Default::default();
        Self { files, listed, lookups, closed_files }
    }

    /// Returns how many paths have been looked up, which is a measure of the planner's work.
    #[cfg(test)]
    pub(super) fn count_lookups(&self) -> usize {
        self.lookups.borrow().values().sum()
    }

    pub(crate) fn hdfs(&self) -> Result<&'a F> {
        self.files.context("HDFS is not available")
    }

    pub(super) async fn snapshots(&self, removed: &[&str]) -> Result<Vec<Snapshot>> {
        let Some(files) = self.files else { return Ok(Vec::new()) };
        files.snapshots(removed).await
    }

    pub(super) async fn open_files<'p>(
        &self,
        paths: impl Iterator<Item = &'p str>,
    ) -> Result<HashSet<String>> {
        let paths: Vec<_> = paths.filter(|it| !self.closed_files.borrow().contains(*it)).collect();
        let mut open = HashSet::new();
        let Some(files) = self.files else { return Ok(open) };
        for (path, is_closed) in paths.iter().zip(files.are_closed(&paths).await?) {
            match is_closed {
                true => self.closed_files.borrow_mut().insert((*path).to_owned()),
                false => open.insert((*path).to_owned()),
            };
        }
        Ok(open)
    }

    pub(crate) async fn list(&self, directory: &str) -> Result<Listing> {
        if let Some(listing) = self.listed.borrow().get(directory) {
            return Ok(Rc::clone(listing));
        }
        let named = |status: FileStatus| {
            (String::from_utf8_lossy(&status.name).into_owned(), Rc::new(status))
        };
        let listing = Rc::new(self.hdfs()?.list(directory).await?.into_iter().map(named).collect());
        self.listed.borrow_mut().insert(directory.to_owned(), Rc::clone(&listing));
        Ok(listing)
    }

    /// Returns `path` or its nearest ancestor that exists.
    pub(super) async fn find_nearest<'p>(
        &self,
        path: &'p str,
    ) -> Result<(&'p str, Rc<FileStatus>)> {
        for ancestor in lineage(path).rev() {
            if let Some(status) = self.find(ancestor).await? {
                return Ok((ancestor, status));
            }
        }
        bail!("HDFS is not available")
    }

    pub(super) async fn find(&self, path: &str) -> Result<Option<Rc<FileStatus>>> {
        let Some(files) = self.files else { return Ok(None) };
        let (directory, name) = split_path(path);
        let is_listed = self.listed.borrow().contains_key(directory);
        let is_frequent = {
            let mut lookups = self.lookups.borrow_mut();
            let count = lookups.entry(directory.to_owned()).or_default();
            *count += 1;
            *count > MAX_SINGLE_LOOKUPS
        };
        // The list of snapshots does not have the attributes of their root directories.
        if path.is_empty() || directory.ends_with("/.snapshot") || !is_listed && !is_frequent {
            return Ok(files.find(path).await?.map(Rc::new));
        }
        Ok(self.list(directory).await?.get(name).cloned())
    }
}
