//! Reads what the local NameNode would find in its directories.

use std::collections::BTreeSet;
use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use hadoop_conf::keys::{NAMENODE_EDITS_DIR, NAMENODE_NAME_DIR};
use hadoop_conf::storage_directories::storage_directories;
use hadoop_conf::{Configuration, properties};
use hadoop_health::model::{HostFaults, StoredNamespace};
use hadoop_process::host::files;
use hadoop_process::host::inodes::is_out_of_inodes;
use hadoop_process::host::mounts::Mounts;
use rustix::fs::{Access, access, major, minor};
use rustix::io::Errno;
use rustix::process::geteuid;

/// The directories of the local NameNode, and what earlier reads have shown about them.
///
/// A controller may run as another user than its NameNode, in a sandbox, or in a container without
/// these directories. Most errors therefore count only if the same operation has worked before.
pub(crate) struct NameDirectories {
    images: Vec<PathBuf>,
    edits: Vec<PathBuf>,
    was_formatted: bool,
    were_writable: BTreeSet<PathBuf>,
}

/// The result of reading the directories.
#[derive(Debug, Default)]
pub(crate) struct DirectoryState {
    /// Only the fields that concern the directories are set.
    pub(crate) faults: HostFaults,
    /// The `storageInfo` parameter with which the NameNode downloads segments.
    pub(crate) storage_info: Option<String>,
}

impl NameDirectories {
    pub(crate) fn from_conf(conf: &Configuration) -> Self {
        let images = storage_directories(conf, NAMENODE_NAME_DIR).unwrap_or_default();
        let edits = storage_directories(conf, NAMENODE_EDITS_DIR).ok();
        let edits = edits.filter(|edits| !edits.is_empty()).unwrap_or_else(|| images.clone());
        Self { images, edits, was_formatted: false, were_writable: BTreeSet::new() }
    }

    /// Declares that this process has the NameNode's permissions, so that every error counts.
    pub(crate) fn with_namenodes_permissions(self) -> Self {
        let were_writable = self.images.iter().chain(&self.edits).cloned().collect();
        Self { were_writable, ..self }
    }

    /// Reads the directories. This call blocks if a disk hangs.
    pub(crate) fn read(&mut self, is_namenode_down: bool) -> DirectoryState {
        let versions =
            self.images.iter().map(|path| path.join("current/VERSION").try_exists().ok());
        let versions: Vec<_> = versions.collect();
        self.was_formatted |= versions.contains(&Some(true));
        let is_visible =
            self.was_formatted || is_namenode_down && self.images.iter().any(|path| path.is_dir());
        let all: BTreeSet<_> = self.images.iter().chain(&self.edits).cloned().collect();
        // A start needs no inode if the lock file remains from a crash.
        let lacks_inodes = |path: &Path| {
            is_out_of_inodes(path) && !(is_namenode_down && path.join("in_use.lock").exists())
        };
        let in_use = all.iter().map(|path| path.join("current"));
        let in_use = in_use.filter(|path| !matches!(path.try_exists(), Ok(false)));
        let directories = in_use.map(|path| path.display().to_string().into()).collect();
        let read_only: Vec<_> =
            all.into_iter().filter(|path| self.is_read_only(path) || lacks_inodes(path)).collect();
        let newest = self.images.iter().filter_map(|path| read_namespace(&path.join("current")));
        let (namespace, storage_info) = newest.max_by_key(|(stored, _)| stored.image_txid).unzip();
        let faults = HostFaults {
            lacks_namespace: is_visible && versions.iter().all(|exists| *exists == Some(false)),
            namespace: namespace.map(|stored| StoredNamespace { directories, ..stored }),
            read_only_directory: read_only.first().map(|path| path.display().to_string().into()),
            lacks_writable_directory: !read_only.is_empty()
                && self.edits.iter().all(|path| read_only.contains(path)),
            ..HostFaults::default()
        };
        DirectoryState { faults, storage_info: storage_info.flatten() }
    }

    fn is_read_only(&mut self, directory: &Path) -> bool {
        let was_writable = self.were_writable.contains(directory);
        let results = [directory.to_owned(), directory.join("current")].map(|path| {
            let result = access(&path, Access::WRITE_OK);
            let is_fault = match result {
                // The directory is immutable.
                Err(Errno::PERM) => true,
                Err(Errno::ROFS) => was_writable || is_on_read_only_file_system(&path),
                Err(Errno::ACCESS) => {
                    was_writable || path.metadata().is_ok_and(|own| own.uid() == geteuid().as_raw())
                }
                _ => false,
            };
            (result, is_fault)
        });
        if results.iter().all(|(result, _)| result.is_ok()) {
            self.were_writable.insert(directory.to_owned());
        }
        results.iter().any(|(_, is_fault)| *is_fault)
    }
}

/// Whether the file system itself is read-only, and not just this process's mount of it.
fn is_on_read_only_file_system(path: &Path) -> bool {
    let Ok(device) = path.metadata().map(|metadata| metadata.dev()) else { return false };
    Mounts::of_process().is_read_only(major(device), minor(device))
}

fn read_namespace(current: &Path) -> Option<(StoredNamespace, Option<String>)> {
    let version =
        properties::parse(&files::read_small(current.join("VERSION")).ok()?).unwrap_or_default();
    // The values are joined with colons, and compared with a text that a JournalNode reports.
    let is_plain = |c: char| c.is_ascii_graphic() && c != ':';
    let value = |key: &str| {
        version
            .get(key)
            .map(String::as_str)
            .filter(|value| !value.is_empty() && value.chars().all(is_plain))
    };
    let names = fs::read_dir(current).ok()?.flatten().map(|entry| entry.file_name());
    let image_txid = names.filter_map(|name| name.to_str()?.strip_prefix("fsimage_")?.parse().ok());
    let seen_txid = files::read_small_text(current.join("seen_txid")).ok();
    let stored = StoredNamespace {
        block_pool_id: value("blockpoolID").map(Into::into),
        layout_version: value("layoutVersion").and_then(|number| number.parse().ok()),
        image_txid: image_txid.max(),
        seen_txid: seen_txid.and_then(|text| text.trim().parse().ok()),
        directories: Vec::new(),
    };
    let fields = ["layoutVersion", "namespaceID", "cTime", "clusterID"].into_iter().map(value);
    Some((stored, fields.collect::<Option<Vec<_>>>().map(|fields| fields.join(":"))))
}

#[cfg(test)]
mod tests {
    use hadoop_conf::Environment;

    use super::*;

    const VERSION: &str = "#Tue Dec 29 22:54:08 UTC 2026\nnamespaceID=7\nclusterID=CID-1\ncTime=0\n\
                           storageType=NAME_NODE\nblockpoolID=BP-1\nlayoutVersion=-63\n";

    fn read(version: &str) -> (DirectoryState, DirectoryState) {
        let folder = tempfile::tempdir().unwrap();
        let current = folder.path().join("current");
        fs::create_dir(&current).unwrap();
        fs::write(current.join("VERSION"), version).unwrap();
        fs::write(current.join("seen_txid"), "12\n").unwrap();
        for name in ["fsimage_009", "fsimage_004", "fsimage_011.md5", "fsimage.ckpt_020"] {
            fs::write(current.join(name), "").unwrap();
        }
        let mut conf = Configuration::empty(Environment::empty());
        conf.set(NAMENODE_NAME_DIR, &folder.path().display().to_string(), "test");
        let mut directories = NameDirectories::from_conf(&conf);
        let before = directories.read(false);
        fs::remove_dir_all(current).unwrap();
        (before, directories.read(false))
    }

    #[test]
    fn the_newest_complete_fsimage_and_the_loss_of_the_namespace_are_found() {
        for version in [VERSION.to_owned(), VERSION.replace('\n', "\r\n")] {
            let (before, after) = read(&version);
            assert_eq!(before.storage_info.as_deref(), Some("-63:7:0:CID-1"));
            let stored = before.faults.namespace.unwrap();
            assert_eq!((stored.image_txid, stored.seen_txid), (Some(9), Some(12)));
            assert!(!before.faults.lacks_namespace && after.faults.lacks_namespace);
        }
    }

    #[test]
    fn a_version_file_that_is_not_understood_names_no_namespace() {
        for version in ["", "namespaceID=7", &VERSION.replace("CID-1", "caf\\u00e9")] {
            assert_eq!(read(version).0.storage_info, None);
        }
    }
}
