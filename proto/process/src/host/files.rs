//! Reads small files within a limit, and explains permission errors on files and directories.

use std::{
    fs,
    io::{self, Read},
    os::unix::fs::MetadataExt,
    path::{Path, PathBuf},
};

use rustix::{
    fs::{Access, access},
    io::Errno,
    process::geteuid,
};

use super::user_name;
use crate::tools::size;

/// The maximum size of a file that is read into memory. Hadoop's own hdfs-default.xml has 0.25 MB.
pub const MAX_FILE_BYTES: u64 = 16 << 20;

/// Reads a whole file, unless it is larger than [`MAX_FILE_BYTES`]. The size is counted while
/// reading, because a device such as `/dev/zero` reports none.
pub fn read_small(path: impl AsRef<Path>) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    fs::File::open(path)?.take(MAX_FILE_BYTES + 1).read_to_end(&mut bytes)?;
    if bytes.len() as u64 > MAX_FILE_BYTES {
        let limit = size(MAX_FILE_BYTES);
        let message = format!("the file is larger than {limit}; check that it is the right file");
        return Err(io::Error::new(io::ErrorKind::FileTooLarge, message));
    }
    Ok(bytes)
}

/// Like [`read_small`], for UTF-8 text.
pub fn read_small_text(path: impl AsRef<Path>) -> io::Result<String> {
    io::read_to_string(read_small(path)?.as_slice())
}

/// Adds to a permission error what an operator needs to fix it: the owner of the path, the user of
/// this process, and a command that grants access.
pub fn explain(path: &Path, error: io::Error) -> io::Error {
    let reason = match error.kind() {
        io::ErrorKind::PermissionDenied => Obstacle::before(path).map(|found| found.reason(path)),
        io::ErrorKind::ReadOnlyFilesystem => Some(
            "the path is read-only for this process; under systemd, add the directory to \
             `ReadWriteDirectories=` in the unit"
                .to_owned(),
        ),
        _ => None,
    };
    match reason {
        Some(reason) => io::Error::new(error.kind(), format!("{error}: {reason}")),
        None => error,
    }
}

/// The owner and mode of a file, as in `hdfs, mode 700`.
pub fn ownership(path: &Path) -> io::Result<String> {
    let found = fs::metadata(path)?;
    Ok(format!("{}, mode {:03o}", user_name(found.uid()), found.mode() & 0o7777))
}

/// The innermost existing directory that holds a path, or would hold it.
pub fn existing_parent(path: &Path) -> Option<&Path> {
    path.ancestors().skip(1).find(|parent| parent.exists())
}

/// The reason why this process cannot use a path.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Denial {
    /// Access to the path itself is denied.
    Use,
    /// A parent directory cannot be entered.
    Enter,
    /// The path does not exist and cannot be created.
    Make,
}

/// The file or directory whose owner or mode needs to be changed.
struct Obstacle {
    path: PathBuf,
    denial: Denial,
    owner: u32,
    mode: u32,
}

impl Obstacle {
    /// Finds the outermost file or directory that blocks access to `path`.
    fn before(path: &Path) -> Option<Self> {
        let on_the_way: Vec<_> = path.ancestors().skip(1).collect();
        let closed = on_the_way.into_iter().rev().find(|parent| {
            access(*parent, Access::EXEC_OK).is_err_and(|error| error == Errno::ACCESS)
        });
        let (at, denial) = match closed {
            Some(closed) => (closed, Denial::Enter),
            None if path.exists() => (path, Denial::Use),
            None => (existing_parent(path)?, Denial::Make),
        };
        let found = fs::metadata(at).ok()?;
        let (owner, mode) = (found.uid(), found.mode() & 0o7777);
        Some(Self { path: at.to_owned(), denial, owner, mode })
    }

    fn reason(&self, wanted: &Path) -> String {
        let own = geteuid().as_raw();
        let (at, wanted, mode) = (self.path.display(), wanted.display(), self.mode);
        let (owner, user) = (user_name(self.owner), user_name(own));
        let remedy = match self.denial {
            _ if self.owner == own => format!("run `chmod u+rwx {at}`"),
            Denial::Use => format!("run `chown -R {user} {at}`, or start the process as {owner}"),
            Denial::Enter => format!("run `chmod o+x {at}`, or start the process as {owner}"),
            Denial::Make => {
                format!(
                    "run `install -d -o {user} {wanted}` as {owner}, or start the process as \
                     {owner}"
                )
            }
        };
        format!(
            "{at} belongs to {owner} and has mode {mode:03o}, but this process is running as \
             {user}; {remedy}"
        )
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt;

    use super::*;

    #[test]
    fn an_endless_file_is_refused() {
        assert_eq!(read_small("/dev/zero").unwrap_err().kind(), io::ErrorKind::FileTooLarge);
        assert_eq!(read_small_text("/dev/null").unwrap(), "");
    }

    fn denied(path: &Path) -> String {
        explain(path, io::ErrorKind::PermissionDenied.into()).to_string()
    }

    #[test]
    fn owner_mode_and_remedy_are_named() {
        let parent = tempfile::tempdir().unwrap();
        let directory = parent.path().join("journal");
        fs::create_dir(&directory).unwrap();
        fs::set_permissions(&directory, fs::Permissions::from_mode(0o500)).unwrap();
        let (user, shown) = (user_name(geteuid().as_raw()), directory.display());
        let expected = format!(
            "{shown} belongs to {user} and has mode 500, but this process is running as {user}; \
             run `chmod u+rwx {shown}`"
        );
        // A missing directory would have to be created inside `directory`.
        for path in [directory.clone(), directory.join("a/b")] {
            assert!(denied(&path).ends_with(&expected), "{}", denied(&path));
        }
        assert_eq!(ownership(&directory).unwrap(), format!("{user}, mode 500"));
    }

    #[test]
    fn the_remedy_for_another_users_directory_is_chown_or_running_as_that_user() {
        let user = user_name(geteuid().as_raw());
        for (denial, command) in [
            (Denial::Use, format!("`chown -R {user} /data`, or")),
            (Denial::Enter, "`chmod o+x /data`, or".to_owned()),
            (Denial::Make, format!("`install -d -o {user} /data/jn` as 4294967294, or")),
        ] {
            let found = Obstacle { path: "/data".into(), denial, owner: u32::MAX - 1, mode: 0o700 };
            let message = found.reason(Path::new("/data/jn"));
            let remedy = format!("{command} start the process as 4294967294");
            assert!(message.ends_with(&remedy), "{message}");
        }
    }

    #[test]
    fn other_errors_stay_as_they_are() {
        let error = explain(Path::new("/"), io::ErrorKind::NotFound.into());
        assert_eq!(error.to_string(), io::Error::from(io::ErrorKind::NotFound).to_string());
    }
}
