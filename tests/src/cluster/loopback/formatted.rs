//! The files that `hdfs namenode -format` leaves on disk, made once and copied for every cluster
//! that needs formatted daemons and not the formatting.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use parking_lot::Mutex;

use super::{Cluster, NAMESERVICE};
use crate::cluster::startup;
use crate::hadoop::{JournalNode, JournalNodeKind, NameNode, Release, Version};

/// The lock file, which exists only while a daemon runs.
const LOCK: &str = "in_use.lock";

/// The folders of one cluster that was formatted and never started.
#[derive(Debug)]
struct Formatted {
    namenode: Folder,
    journals: Vec<(JournalNodeKind, Folder)>,
}

/// Gives all of these nodes the folders of a formatted cluster. None may run.
pub(super) fn lay_out(
    release: Release,
    namenodes: &[NameNode],
    journalnodes: &[JournalNode],
) -> Result<()> {
    static MADE: Mutex<BTreeMap<Version, Formatted>> = Mutex::new(BTreeMap::new());
    let mut made = MADE.lock();
    let formatted = match made.entry(release.hadoop) {
        Entry::Occupied(formatted) => formatted.into_mut(),
        Entry::Vacant(none) => {
            none.insert(Formatted::make(release).context("format once for all")?)
        }
    };
    for namenode in namenodes {
        formatted.namenode.write(&namenode.name_dir())?;
    }
    for node in journalnodes {
        let journal = formatted.journals.iter().find(|(kind, _)| *kind == node.kind());
        let (_, journal) = journal.context("a journal of each kind")?;
        journal.write(node.journal_dir(NAMESERVICE).root())?;
    }
    Ok(())
}

impl Formatted {
    /// Formats a NameNode with a JournalNode of each kind.
    fn make(release: Release) -> Result<Self> {
        let root = tempfile::tempdir()?;
        let kinds = [JournalNodeKind::Java, JournalNodeKind::Rust];
        let mut cluster =
            Cluster::builder(root.path()).journalnodes(kinds).release(release).build()?;
        startup::format_namespace(&mut cluster)?;
        let mut journals = Vec::new();
        for node in &mut cluster.journalnodes {
            node.terminate()?;
            journals.push((node.kind(), Folder::read(node.journal_dir(NAMESERVICE).root())?));
        }
        Ok(Self { namenode: Folder::read(&cluster.namenodes[0].name_dir())?, journals })
    }
}

/// The contents of a folder: relative paths, with the bytes of each file and `None` for a folder.
#[derive(Debug, Default)]
struct Folder(Vec<(PathBuf, Option<Vec<u8>>)>);

impl Folder {
    fn read(root: &Path) -> Result<Self> {
        let mut found = Self::default();
        found.add(root, Path::new("")).with_context(|| format!("read {}", root.display()))?;
        Ok(found)
    }

    fn add(&mut self, root: &Path, inside: &Path) -> Result<()> {
        self.0.push((inside.to_owned(), None));
        for entry in fs::read_dir(root.join(inside))? {
            let entry = entry?;
            let path = inside.join(entry.file_name());
            if entry.file_type()?.is_dir() {
                self.add(root, &path)?;
            } else if entry.file_name() != LOCK {
                let bytes = fs::read(root.join(&path))?;
                self.0.push((path, Some(bytes)));
            }
        }
        Ok(())
    }

    fn write(&self, root: &Path) -> Result<()> {
        for (path, content) in &self.0 {
            let path = root.join(path);
            match content {
                Some(bytes) => fs::write(&path, bytes),
                None => fs::create_dir_all(&path),
            }
            .with_context(|| format!("write {}", path.display()))?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_copy_has_everything_but_the_lock() {
        let (from, to) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
        fs::create_dir_all(from.path().join("current/paxos")).unwrap();
        fs::write(from.path().join("current/VERSION"), "v").unwrap();
        fs::write(from.path().join(LOCK), "1@here").unwrap();
        let copy = to.path().join("deep/ns1");
        Folder::read(from.path()).unwrap().write(&copy).unwrap();
        assert_eq!(fs::read(copy.join("current/VERSION")).unwrap(), b"v");
        assert!(copy.join("current/paxos").is_dir() && !copy.join(LOCK).exists());
    }
}
