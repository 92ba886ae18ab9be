//! The file of `--cursor-file`.

use std::fs::{self, File, TryLockError};
use std::io::{ErrorKind, Read, Write};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};
use journalnode_backup::reader::Bookmark;
use serde::{Deserialize, Serialize};

const FORMAT: u32 = 1;

/// A cursor has about 200 bytes, so a longer file is something else.
const MAX_BYTES: u64 = 64 << 10;

/// The interval between two saves while edits keep arriving.
const SAVE_INTERVAL: Duration = Duration::from_secs(1);

#[derive(Serialize, Deserialize)]
struct Content {
    format: u32,
    position: Bookmark,
}

/// A file that holds the position up to which the output is complete.
pub(crate) struct Cursor {
    pub(crate) path: PathBuf,
    pub(crate) saved: Option<Bookmark>,
    saved_at: Instant,
    _lock: File,
}

impl Cursor {
    /// Reads the file. A missing or empty file has no position.
    pub(crate) fn open(path: &Path) -> Result<Self> {
        let read = || {
            read(path).with_context(|| {
                format!(
                    "cannot read the cursor file {}; specify a file that this command has written, \
                     or a new file",
                    path.display()
                )
            })
        };
        // No lock file is left beside a file that is not a cursor.
        read()?;
        let _lock = lock(path)?;
        Ok(Self { path: path.to_owned(), saved: read()?, saved_at: Instant::now(), _lock })
    }

    pub(crate) fn is_due(&self) -> bool {
        self.saved_at.elapsed() >= SAVE_INTERVAL
    }

    /// Replaces the file atomically. The output up to `position` must have been flushed.
    pub(crate) fn save(&mut self, position: Bookmark) -> Result<()> {
        if self.saved == Some(position) {
            return Ok(());
        }
        // After a power loss, the cursor must not be ahead of a file that holds the output. A pipe
        // or a terminal cannot be synced.
        match rustix::fs::fdatasync(std::io::stdout()) {
            Ok(()) | Err(rustix::io::Errno::INVAL) => {}
            Err(error) => return Err(error).context("cannot write the output"),
        }
        write(&self.path, position)
            .with_context(|| format!("cannot write the cursor file {}", self.path.display()))?;
        self.saved = Some(position);
        self.saved_at = Instant::now();
        Ok(())
    }
}

/// Whether the output is a file in which a crash or a full disk has left a part of a line. A line
/// that was appended to that part could not be parsed.
pub(crate) fn has_incomplete_line() -> bool {
    const OUTPUT: &str = "/proc/self/fd/1";
    let last_byte = || {
        let length = fs::metadata(OUTPUT).ok().filter(fs::Metadata::is_file)?.len();
        let mut byte = [0];
        File::open(OUTPUT).ok()?.read_exact_at(&mut byte, length.checked_sub(1)?).ok()?;
        Some(byte[0])
    };
    last_byte().is_some_and(|byte| byte != b'\n')
}

/// Locks a second file, because each save replaces the cursor file.
fn lock(path: &Path) -> Result<File> {
    let lock = path.with_added_extension("lock");
    let file = File::options().append(true).create(true).open(&lock);
    let file = file.with_context(|| format!("cannot create {}", lock.display()))?;
    match file.try_lock() {
        Err(TryLockError::WouldBlock) => bail!(
            "another process uses the cursor file {}; stop that process, or specify another file",
            path.display()
        ),
        locked => locked.map(|()| file).with_context(|| format!("cannot lock {}", lock.display())),
    }
}

fn read(path: &Path) -> Result<Option<Bookmark>> {
    let file = match File::open(path) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
        opened => opened?,
    };
    // The file is replaced by a rename, which would destroy a device such as /dev/null.
    ensure!(file.metadata()?.is_file(), "it is not a regular file");
    let text = std::io::read_to_string(file.take(MAX_BYTES))?;
    if text.is_empty() {
        return Ok(None);
    }
    let Content { format, position } = serde_json::from_str(text.trim_start_matches('\u{feff}'))?;
    ensure!(format == FORMAT, "it has format {format}, which needs a newer release");
    Ok(Some(position))
}

fn write(path: &Path, position: Bookmark) -> Result<()> {
    let temporary = path.with_added_extension("tmp");
    let mut file = File::create(&temporary)?;
    writeln!(file, "{}", serde_json::to_string(&Content { format: FORMAT, position })?)?;
    file.sync_all()?;
    fs::rename(temporary, path)?;
    // A first cursor that a power loss removes would let the next run begin at a later edit.
    Ok(File::open(std::path::absolute(path)?.with_file_name("."))?.sync_all()?)
}
