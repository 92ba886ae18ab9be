//! The directories of the local NameNode (`NNStorage`).

use std::fs::{self, File};
use std::io::{self, ErrorKind, Read};
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, bail, ensure};
use hadoop_conf::Configuration;
use hadoop_conf::keys::{NAMENODE_EDITS_DIR, NAMENODE_NAME_DIR};
use hadoop_conf::storage_directories::storage_directories;
use hadoop_process::host::files;
use md5::{Digest, Md5};
use rustix::io::{FdFlags, fcntl_setfd};

pub(super) const DIRECTORY_KEYS: [&str; 2] = [NAMENODE_NAME_DIR, NAMENODE_EDITS_DIR];

/// The directories left behind by a rollback, a finalization or an import. The NameNode handles
/// them.
const TRANSITIONS: [&str; 4] =
    ["removed.tmp", "finalized.tmp", "lastcheckpoint.tmp", "previous.checkpoint"];

/// The directory that holds the pre-upgrade state. While an upgrade is not finalized,
/// `-bootstrapStandby` creates `previous.tmp` without an fsimage, downloads the fsimage, writes
/// VERSION, and then renames the directory to `previous`. So `previous` and `previous.tmp` indicate
/// an existing namespace only if they contain data.
const PREVIOUS: &str = "previous";
const PREVIOUS_TMP: &str = "previous.tmp";

/// The contents of a storage directory. With several directories, the variant that sorts last
/// applies.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Content {
    Nothing,
    /// The files of an interrupted `-format` or `-bootstrapStandby`.
    Beginning,
    /// The NameNode cannot start from the directory, but the named file may contain data.
    Remains(PathBuf),
    Namespace,
}

pub(super) struct Directories(Vec<PathBuf>);

impl Directories {
    pub(super) fn from_conf(conf: &Configuration) -> Result<Self> {
        let mut paths = Vec::new();
        for key in DIRECTORY_KEYS {
            paths.extend(storage_directories(conf, key)?);
        }
        Ok(Self(paths))
    }

    /// Opens the lock file that prevents concurrent `bootstrap` runs on this host. Hadoop's
    /// commands inherit the descriptor, because they may keep running after `bootstrap` is killed.
    pub(super) fn open_lock(&self) -> Result<File> {
        let path = self.0.first().with_context(|| format!("{} is empty", DIRECTORY_KEYS[0]))?;
        let file = fs::create_dir_all(path).and_then(|()| File::open(path));
        let file = file.with_context(|| {
            format!(
                "cannot create or open {} (run this command as the NameNode's user)",
                path.display()
            )
        })?;
        fcntl_setfd(&file, FdFlags::empty())?;
        Ok(file)
    }

    pub(super) fn content(&self) -> Result<Content> {
        self.0.iter().try_fold(Content::Nothing, |most, path| Ok(most.max(content(path)?)))
    }

    /// Removes each `previous` directory that contains no data. `-bootstrapStandby` refuses to run
    /// during an upgrade if an earlier attempt has left that directory.
    pub(super) fn remove_empty_previous(&self) -> Result<()> {
        for previous in self.0.iter().map(|path| path.join(PREVIOUS)) {
            if previous.exists() && names(&previous)?.iter().all(|name| holds_no_data(name)) {
                fs::remove_dir_all(&previous)
                    .with_context(|| format!("cannot remove {}", previous.display()))?;
            }
        }
        Ok(())
    }

    /// Verifies the newly written fsimage files against their MD5 files. A corrupt fsimage is
    /// renamed to `fsimage.ckpt_*`, the name of an unfinished fsimage, so that the next run
    /// replaces it.
    pub(super) fn check_new_images(&self) -> Result<()> {
        ensure!(self.content()? == Content::Namespace, "Hadoop did not write an fsimage");
        let mut currents: Vec<_> = self.0.iter().map(|path| path.join("current")).collect();
        currents.sort();
        currents.dedup();
        for current in currents {
            for name in names(&current)?.iter().filter(|name| is_image(name)) {
                let image = current.join(name);
                let digest =
                    files::read_small_text(image.with_extension("md5")).unwrap_or_default();
                if !digest.starts_with(&md5_of(&image)?) {
                    fs::rename(&image, current.join(name.replace('_', ".ckpt_")))?;
                    bail!("{} does not match its MD5 checksum; check the disk", image.display());
                }
            }
        }
        Ok(())
    }
}

fn md5_of(path: &Path) -> io::Result<String> {
    const CHUNK_BYTES: u64 = 64 * 1024;
    let (file, mut hasher, mut chunk) = (File::open(path)?, Md5::new(), Vec::new());
    while (&file).take(CHUNK_BYTES).read_to_end(&mut chunk)? > 0 {
        hasher.update(&chunk);
        chunk.clear();
    }
    Ok(hex::encode(hasher.finalize()))
}

fn content(directory: &Path) -> Result<Content> {
    let current = directory.join("current");
    let files = names(&current)?;
    let is_whole =
        files.iter().any(|name| name == "VERSION") && files.iter().any(|name| is_image(name));
    if is_whole || names(directory)?.iter().any(|name| TRANSITIONS.contains(&name.as_str())) {
        return Ok(Content::Namespace);
    }
    let (previous, previous_tmp) =
        (names(&directory.join(PREVIOUS))?, names(&directory.join(PREVIOUS_TMP))?);
    if !previous.iter().chain(&previous_tmp).all(|name| holds_no_data(name)) {
        return Ok(Content::Namespace);
    }
    // Hadoop discards a downloaded fsimage if it finds `previous.tmp` and no VERSION.
    let is_download = |name: &str| !previous_tmp.is_empty() && is_image(name);
    Ok(match files.iter().find(|name| !holds_no_data(name) && !is_download(name)) {
        Some(name) => Content::Remains(current.join(name)),
        None if files.is_empty() && previous_tmp.is_empty() => Content::Nothing,
        None => Content::Beginning,
    })
}

fn holds_no_data(name: &str) -> bool {
    ["VERSION", "seen_txid", "fsimage.ckpt_"].iter().any(|begin| name.starts_with(begin))
        || name.contains(".md5")
}

fn is_image(name: &str) -> bool {
    name.strip_prefix("fsimage_").is_some_and(|txid| txid.parse::<u64>().is_ok())
}

fn names(directory: &Path) -> Result<Vec<String>> {
    let names = fs::read_dir(directory).and_then(|entries| {
        entries.map(|entry| Ok(entry?.file_name().to_string_lossy().into_owned())).collect()
    });
    match names {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(Vec::new()),
        names => names.with_context(|| format!("cannot read {}", directory.display())),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn with(files: &str) -> (tempfile::TempDir, Directories) {
        let root = tempfile::tempdir().unwrap();
        fs::create_dir(root.path().join("current")).unwrap();
        for name in files.split_whitespace() {
            let file = root.path().join("current").join(name);
            fs::create_dir_all(file.parent().unwrap()).unwrap();
            fs::write(file, "").unwrap();
        }
        let directories = Directories(vec![root.path().join("new disk"), root.path().to_owned()]);
        (root, directories)
    }

    #[test]
    fn only_directories_known_to_hold_no_data_may_be_replaced() {
        for (files, expected) in [
            ("../lost+found ../in_use.lock", "Nothing"),
            ("VERSION seen_txid fsimage.ckpt_0 fsimage_0.md5.tmp", "Beginning"),
            ("VERSION edits_1-2", "Remains"),
            ("VERSION fsimage_rollback_7", "Remains"),
            ("fsimage_7", "Remains"),
            ("VERSION fsimage_7", "Namespace"),
            ("../removed.tmp/VERSION", "Namespace"),
            // An upgrade of this NameNode was interrupted.
            ("../previous.tmp/VERSION ../previous.tmp/fsimage_7", "Namespace"),
            ("../previous.tmp/VERSION ../previous.tmp/edits_1-2", "Namespace"),
            ("VERSION ../previous/VERSION ../previous/fsimage_7", "Namespace"),
            // The states of `-bootstrapStandby` while an upgrade is not finalized.
            ("../previous.tmp/VERSION ../previous.tmp/seen_txid", "Beginning"),
            ("../previous.tmp/VERSION fsimage.ckpt_7", "Beginning"),
            ("../previous.tmp/VERSION fsimage_7 fsimage_7.md5 seen_txid", "Beginning"),
            ("../previous.tmp/VERSION fsimage_7 VERSION", "Namespace"),
            ("../previous/VERSION fsimage_7 VERSION", "Namespace"),
            ("../previous/VERSION fsimage.ckpt_7 VERSION", "Beginning"),
            ("../previous.tmp/VERSION edits_1-2", "Remains"),
            ("../previous/VERSION fsimage_7", "Remains"),
        ] {
            let (_root, directories) = with(files);
            assert!(
                format!("{:?}", directories.content().unwrap()).starts_with(expected),
                "{files}"
            );
        }
    }

    #[test]
    fn a_previous_folder_is_removed_only_if_it_contains_no_data() {
        for (file, is_kept) in [("seen_txid", false), ("fsimage_7", true), ("edits_1-2", true)] {
            let (root, directories) = with(&format!("../previous/VERSION ../previous/{file}"));
            directories.remove_empty_previous().unwrap();
            assert_eq!(root.path().join(PREVIOUS).exists(), is_kept, "{file}");
        }
    }

    #[test]
    fn incomplete_new_fsimage_is_fetched_again() {
        let (root, directories) = with("VERSION fsimage_7");
        fs::write(root.path().join("current/fsimage_7.md5"), hex::encode(Md5::digest(b"")))
            .unwrap();
        directories.check_new_images().unwrap();
        fs::write(root.path().join("current/fsimage_7"), "other").unwrap();
        assert!(
            directories
                .check_new_images()
                .unwrap_err()
                .to_string()
                .contains("does not match its MD5")
        );
        assert_eq!(directories.content().unwrap(), Content::Beginning);
    }
}
