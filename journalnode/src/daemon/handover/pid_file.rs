//! Keeps the PID file of `hadoop-daemon.sh` right, whoever has requested the hand-over.

use std::fs::File;
use std::io::{self, Read};
use std::os::unix::fs::{FileExt, OpenOptionsExt};
use std::path::Path;

use rustix::fs::OFlags;
use tracing::warn;

/// The environment variable in which the script passes the path of its PID file.
const PID_FILE: &str = "JOURNALNODE_PID_FILE";

/// Writes the PID of the new process into the PID file, if that file names this process.
pub(super) fn pass_to(successor: u32) {
    let Some(path) = std::env::var_os(PID_FILE) else { return };
    if let Err(error) = replace(Path::new(&path), std::process::id(), successor) {
        warn!("cannot update the PID file {}: {error}; write {successor} into it", path.display());
    }
}

/// The file is usually in `/tmp`, so it is changed in place, and a symbolic link is not followed.
fn replace(path: &Path, old: u32, new: u32) -> io::Result<()> {
    let flags = (OFlags::NOFOLLOW | OFlags::NONBLOCK).bits().cast_signed();
    let file = File::options().read(true).write(true).custom_flags(flags).open(path)?;
    let content = io::read_to_string((&file).take(32))?;
    if content.trim() == old.to_string() {
        // The padding keeps a concurrent reader from seeing digits of the old PID.
        let line = format!("{new}\n");
        file.write_all_at(format!("{line:width$}", width = content.len()).as_bytes(), 0)?;
        file.set_len(line.len() as u64)?;
    }
    Ok(())
}
