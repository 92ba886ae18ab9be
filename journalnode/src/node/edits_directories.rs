use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::{Path, PathBuf};

use hadoop_process::host::files::{self, existing_parent};
use hadoop_process::host::mounts::Mounts;
use hadoop_process::logging::without_error_codes;
use journalnode_log::types::JournalId;
use parking_lot::Mutex;
use rustix::fs::{Access, access};
use rustix::io::Errno;
use thiserror::Error;

use crate::journal::DiskTurns;

/// The directories of the journals: `dfs.journalnode.edits.dir`, and
/// `dfs.journalnode.edits.dir.<nameservice>` for nameservices that have their own directory.
#[derive(Debug)]
pub struct EditsDirectories {
    default: PathBuf,
    by_nameservice: BTreeMap<String, PathBuf>,
    used: Mutex<BTreeMap<PathBuf, DiskTurns>>,
}

/// An edits directory that cannot be used.
#[derive(Debug, Error)]
pub enum DirectoryError {
    /// The path is relative, which Hadoop's JournalNode also rejects.
    #[error("Journal dir '{0}' should be an absolute path; correct dfs.journalnode.edits.dir")]
    NotAbsolute(PathBuf),
    /// The directory is in systemd's private `/tmp`. Hadoop's default directory is in `/tmp`.
    #[error(
        "Edits directory {0} is in the private /tmp of this service, so systemd would delete all \
         edits when the service stops; set dfs.journalnode.edits.dir to a persistent directory, \
         such as /var/hadoop/journal"
    )]
    Vanishing(PathBuf),
    /// The directory could not be created or accessed.
    #[error(
        "Edits directory {directory} cannot be used: {}. Make sure that it is a directory on which \
         this user has read, write and execute permission, or change dfs.journalnode.edits.dir",
        without_error_codes(&source.to_string())
    )]
    Unusable {
        /// The path of the directory.
        directory: PathBuf,
        /// The error reported by the system.
        source: io::Error,
    },
}

impl DirectoryError {
    /// Returns the directory that caused the error.
    pub fn directory(&self) -> &Path {
        match self {
            Self::NotAbsolute(directory)
            | Self::Vanishing(directory)
            | Self::Unusable { directory, .. } => directory,
        }
    }
}

impl EditsDirectories {
    /// Creates the set of configured directories, without accessing any of them.
    pub fn new(default: PathBuf, by_nameservice: BTreeMap<String, PathBuf>) -> Self {
        Self { default, by_nameservice, used: Mutex::default() }
    }

    /// Returns the directory for the journals of this nameservice. The directory is created and
    /// checked on first use. A missing nameservice and an empty nameservice are equivalent.
    pub fn base(&self, nameservice: Option<&str>) -> Result<&Path, DirectoryError> {
        let own = nameservice.and_then(|name| self.by_nameservice.get(name));
        let base = own.unwrap_or(&self.default);
        // The check runs without the lock, so that a hung disk does not block other directories.
        if !self.used().contains(base) {
            check(base)?;
            self.turns(base);
        }
        Ok(base)
    }

    /// Returns every directory that was used so far.
    pub fn used(&self) -> BTreeSet<PathBuf> {
        self.used.lock().keys().cloned().collect()
    }

    /// Returns the write permits that the journals of an edits directory share.
    pub(crate) fn turns(&self, base: &Path) -> DiskTurns {
        let mut used = self.used.lock();
        used.entry(base.to_owned()).or_default().clone()
    }

    /// Whether a request for journal `id` would resolve to `directory`. If so, the edits directory
    /// is marked as used.
    pub fn adopts(&self, directory: &Path, id: &JournalId) -> bool {
        let Some(base) = self.existing(id).filter(|base| base.join(id.as_str()) == directory)
        else {
            return false;
        };
        self.turns(base);
        true
    }

    /// Searches all edits directories for this journal, and returns the directory in which it
    /// already exists. The search is needed because HTTP requests do not specify a nameservice.
    pub fn existing(&self, id: &JournalId) -> Option<&Path> {
        std::iter::once(&self.default)
            .chain(self.by_nameservice.values())
            .find(|base| base.join(id.as_str()).is_dir())
            .map(PathBuf::as_path)
    }
}

fn check(directory: &Path) -> Result<(), DirectoryError> {
    check_path(directory)?;
    // If the path is a regular file, the system reports "File exists", but the real problem is that
    // the path is not a directory.
    std::fs::create_dir_all(directory).map_err(|error| match error.kind() {
        io::ErrorKind::AlreadyExists => unusable(directory, Errno::NOTDIR.into()),
        _ => unusable(directory, error),
    })?;
    let denied = |error: Errno| unusable(directory, error.into());
    access(directory, Access::READ_OK | Access::WRITE_OK | Access::EXEC_OK).map_err(denied)
}

/// Checks whether this process could use or create an edits directory. Creates nothing.
pub fn check_edits_directory(directory: &Path) -> Result<(), DirectoryError> {
    let needed = Access::WRITE_OK | Access::EXEC_OK;
    let (existing, needed) = match existing_parent(directory) {
        Some(parent) if !directory.exists() => (parent, needed),
        _ => (directory, needed | Access::READ_OK),
    };
    check_path(directory)?;
    let found = match existing.is_dir() || !existing.exists() {
        true => access(existing, needed),
        false => Err(Errno::NOTDIR),
    };
    found.map_err(|error| unusable(directory, error.into()))
}

/// Checks that the path is absolute and is not in a private `/tmp`.
fn check_path(directory: &Path) -> Result<(), DirectoryError> {
    if !directory.is_absolute() {
        return Err(DirectoryError::NotAbsolute(directory.to_owned()));
    }
    if is_in_private_tmp(directory) {
        return Err(DirectoryError::Vanishing(directory.to_owned()));
    }
    Ok(())
}

fn unusable(directory: &Path, source: io::Error) -> DirectoryError {
    let source = files::explain(directory, source);
    DirectoryError::Unusable { directory: directory.to_owned(), source }
}

/// Part of the name of the directory that systemd mounts as a service's `/tmp` if the unit sets
/// `PrivateTmp`. systemd deletes that directory when the service stops.
const PRIVATE_TMP_MARKER: &str = "/systemd-private-";

/// Whether a directory is in a private `/tmp`, and so is deleted when this service stops.
pub(crate) fn is_in_private_tmp(directory: &Path) -> bool {
    // Without mount information, Hadoop's default directory is treated like any other.
    is_private(directory, &Mounts::of_process())
}

fn is_private(directory: &Path, mounts: &Mounts) -> bool {
    mounts.containing(directory).is_some_and(|mount| mount.root.contains(PRIVATE_TMP_MARKER))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn jn_043_a_nameservice_has_its_own_directory_if_configured() {
        let root = tempfile::tempdir().unwrap();
        let own = BTreeMap::from([("ns1".to_owned(), root.path().join("one"))]);
        let directories = EditsDirectories::new(root.path().join("plain"), own);
        assert_eq!(directories.base(Some("ns1")).unwrap(), root.path().join("one"));
        for plain in [None, Some(""), Some("ns2")] {
            assert_eq!(directories.base(plain).unwrap(), root.path().join("plain"));
        }
        assert_eq!(directories.used().len(), 2);
    }

    #[test]
    fn a_relative_directory_is_refused() {
        let directories = EditsDirectories::new("edits".into(), BTreeMap::new());
        assert!(matches!(directories.base(None), Err(DirectoryError::NotAbsolute(_))));
    }

    #[test]
    fn file_at_the_directory_path_is_reported() {
        let file = tempfile::NamedTempFile::new().unwrap();
        for directory in [file.path().to_owned(), file.path().join("edits")] {
            let directories = EditsDirectories::new(directory, BTreeMap::new());
            let error = directories.base(None).unwrap_err();
            assert!(matches!(error, DirectoryError::Unusable { .. }));
            assert!(error.to_string().contains("cannot be used: Not a directory"), "{error}");
        }
    }

    #[test]
    fn check_reports_same_errors_and_creates_nothing() {
        let root = tempfile::tempdir().unwrap();
        let (missing, file) = (root.path().join("a/b"), root.path().join("file"));
        check_edits_directory(root.path()).unwrap();
        check_edits_directory(&missing).unwrap();
        assert!(!root.path().join("a").exists());
        std::fs::write(&file, "").unwrap();
        for directory in [file.clone(), file.join("edits"), "edits".into()] {
            let checked = check_edits_directory(&directory).unwrap_err().to_string();
            assert_eq!(checked, check(&directory).unwrap_err().to_string());
        }
    }

    const MOUNTS: &str = "\
21 1 8:1 / / rw,relatime shared:1 - ext4 /dev/sda1 rw
30 21 8:2 / /data rw,relatime - ext4 /dev/sdb1 rw
41 21 8:1 /tmp/systemd-private-4d-journalnode.service-Ab/tmp /tmp rw,relatime - ext4 /dev/sda1 rw
42 21 8:1 /var/tmp/systemd-private-4d-journalnode.service-Cd/tmp /var/tmp rw - ext4 /dev/sda1 rw
50 41 8:3 / /tmp/kept rw,relatime - ext4 /dev/sdc1 rw
";

    #[test]
    fn only_systemd_private_tmp_is_detected_as_private() {
        let is_gone = |directory: &str| is_private(Path::new(directory), &Mounts::parse(MOUNTS));
        for directory in ["/tmp/hadoop/dfs/journalnode", "/tmp", "/var/tmp/edits"] {
            assert!(is_gone(directory), "{directory}");
        }
        for directory in ["/data/tmp", "/tmp/kept/edits", "/tmpfs", "/var/lib/hadoop"] {
            assert!(!is_gone(directory), "{directory}");
        }
        let shared = MOUNTS.lines().next().unwrap();
        assert!(!is_private(Path::new("/tmp/edits"), &Mounts::parse(shared)));
        assert!(!is_private(Path::new("/tmp/edits"), &Mounts::parse("nonsense")));
    }
}
