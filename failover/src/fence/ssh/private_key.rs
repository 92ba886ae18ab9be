//! Prepares key files for `ssh`, and diagnoses why `ssh` cannot use a key file.

use std::fs::File;
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::process::Stdio;
use std::time::Duration;

use rustix::process::geteuid;
use tempfile::NamedTempFile;
use tokio::process::Command;
use tokio::time::timeout;

/// The timeout for reading a key, which normally takes milliseconds.
const READ_TIMEOUT: Duration = Duration::from_secs(5);

/// The group and other permission bits. ssh refuses a key file that has any of them set.
const GROUP_AND_OTHER_BITS: u32 = 0o077;

/// The places for temporary files if the usual directory is full or read-only.
pub(super) const SPARE_DIRECTORIES: [&str; 2] = ["/dev/shm", "/var/tmp"];

/// A key file in a form that ssh accepts. Hadoop's `sshfence` ignores the file's mode, so a key that
/// other users can access is passed to ssh as a private copy, which is deleted on drop.
#[derive(Debug)]
pub(super) struct UsableKey<'a> {
    original: &'a Path,
    copy: Option<NamedTempFile>,
}

impl<'a> UsableKey<'a> {
    /// If no copy can be made in `directory` or a spare directory, ssh gets the original.
    pub(super) fn new(original: &'a Path, directory: &Path) -> Self {
        // ssh checks the mode only if the current user owns the file.
        let is_exposed = original.metadata().is_ok_and(|found| {
            found.is_file()
                && found.uid() == geteuid().as_raw()
                && found.mode() & GROUP_AND_OTHER_BITS != 0
        });
        let copy = is_exposed.then(|| {
            tracing::warn!(
                "other users can access the SSH key {}; run chmod 600 on it",
                original.display()
            );
            let copy_into = |directory: &Path| {
                let mut copy = NamedTempFile::new_in(directory).ok()?;
                std::io::copy(&mut File::open(original).ok()?, &mut copy).ok().map(|_| copy)
            };
            std::iter::once(directory).chain(SPARE_DIRECTORIES.map(Path::new)).find_map(copy_into)
        });
        Self { original, copy: copy.flatten() }
    }

    pub(super) fn path(&self) -> &Path {
        self.copy.as_ref().map_or(self.original, NamedTempFile::path)
    }
}

/// Returns the public key as one line, or `None` if `ssh-keygen` has timed out. If ssh cannot use the
/// key file, the error gives the reason and a suggested fix.
pub(super) async fn public_key(path: &Path) -> Result<Option<String>, String> {
    check_file(path)?;
    let key = UsableKey::new(path, &std::env::temp_dir());
    let mut keygen = Command::new("ssh-keygen");
    keygen.args(["-y", "-P", "", "-f"]).arg(key.path());
    keygen.stdin(Stdio::null()).kill_on_drop(true);
    let invalid = |why: &str| format!("ssh cannot read the key: {why}");
    let Ok(output) = timeout(READ_TIMEOUT, keygen.output()).await else { return Ok(None) };
    let output = output.map_err(|error| invalid(&format!("cannot start ssh-keygen: {error}")))?;
    if output.status.success() {
        return Ok(Some(String::from_utf8_lossy(&output.stdout).trim().to_owned()));
    }
    let message = String::from_utf8_lossy(&output.stderr);
    if message.contains("passphrase") {
        let why = "the key needs a passphrase; use a key without one, or remove the passphrase \
                   with ssh-keygen -p -N ''";
        return Err(why.to_owned());
    }
    // OpenSSH 6.6 gives no further reason.
    if message.contains("load failed") {
        return Err(invalid(
            "load failed; the key needs a passphrase or has an unsupported format",
        ));
    }
    Err(invalid(message.lines().last().unwrap_or("ssh-keygen failed").trim()))
}

fn check_file(path: &Path) -> Result<(), String> {
    let remedy =
        "correct dfs.ha.fencing.ssh.private-key-files, or make the file readable by this user";
    let metadata = File::open(path).and_then(|file| file.metadata());
    let metadata = metadata.map_err(|error| format!("{error}; {remedy}"))?;
    if !metadata.is_file() {
        return Err(format!("the path is not a regular file; {remedy}"));
    }
    Ok(())
}
