//! The directories of a test: those it makes, and copies of those that Hadoop wrote (`tests/golden`).

use std::fmt::Write as _;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use tempfile::TempDir;

/// A configuration directory and an edits directory, both gone at the end.
pub struct ConfigDir {
    directory: TempDir,
}

impl ConfigDir {
    /// Writes an `hdfs-site.xml` with ephemeral loopback ports and a private edits directory. The
    /// given settings override these defaults.
    pub fn new(settings: &[(&str, &str)]) -> Self {
        let config = Self { directory: fast_directory() };
        let edits = config.edits();
        let defaults = [
            ("dfs.journalnode.edits.dir", edits.to_str().unwrap()),
            ("dfs.journalnode.rpc-address", "127.0.0.1:0"),
            ("dfs.journalnode.http-address", "127.0.0.1:0"),
        ];
        config.write("hdfs-site.xml", &site_file(defaults.iter().chain(settings)));
        config
    }

    pub fn path(&self) -> &Path {
        self.directory.path()
    }

    /// `dfs.journalnode.edits.dir`, unless the settings say otherwise.
    pub fn edits(&self) -> PathBuf {
        self.path().join("edits")
    }

    /// The `current` directory of a journal.
    pub fn current(&self, journal: &str) -> PathBuf {
        self.edits().join(journal).join("current")
    }

    pub fn write(&self, name: &str, text: &str) {
        fs::write(self.path().join(name), text).unwrap();
    }

    /// `journalnode --config <here>`, in an environment without anything of Hadoop's.
    pub fn command(&self) -> Command {
        let mut command = bare_command();
        command.arg("--config").arg(self.path());
        command
    }

    /// Asserts that `journalnode scrub` reaches the daemon that runs with these site files.
    #[track_caller]
    pub fn assert_scrubs(&self) {
        let output = self.command().arg("scrub").output().unwrap();
        assert!(output.status.success(), "{output:?}");
    }

    /// Asserts that `journalnode scrub` reaches the daemon, and that the daemon has no journal.
    #[track_caller]
    pub fn assert_has_nothing_to_scrub(&self) {
        let output = self.command().arg("scrub").output().unwrap();
        let is_empty = String::from_utf8_lossy(&output.stderr).contains("nothing was checked");
        assert!(is_empty && output.status.code() == Some(2), "{output:?}");
    }
}

/// Uses an in-memory file system if there is one, because these tests are not about disks.
fn fast_directory() -> TempDir {
    TempDir::new_in("/dev/shm").or_else(|_| TempDir::new()).unwrap()
}

/// `journalnode` without arguments, in an environment without anything of Hadoop's.
/// `JOURNALNODE_BIN` selects another build.
pub fn bare_command() -> Command {
    let built = || env!("CARGO_BIN_EXE_journalnode").into();
    let mut command = Command::new(std::env::var_os("JOURNALNODE_BIN").unwrap_or_else(built));
    command.env_clear().env("PATH", std::env::var_os("PATH").unwrap_or_default());
    // `scripts/mutants` switches a planted bug on with this variable.
    command.envs(std::env::vars_os().filter(|(name, _)| name == "HDFS_HA_QUORUM_MUTANT"));
    command
}

/// A Hadoop configuration file.
pub fn site_file<'a>(settings: impl IntoIterator<Item = &'a (&'a str, &'a str)>) -> String {
    let mut text = "<configuration>\n".to_owned();
    for (key, value) in settings {
        let _ = writeln!(text, "<property><name>{key}</name><value>{value}</value></property>");
    }
    text + "</configuration>\n"
}

/// Length of a segment file that was preallocated once, in bytes.
pub(crate) const PREALLOCATED_BYTES: usize = 1024 * 1024;

/// A file or directory of `tests/golden`.
pub(crate) fn golden(path: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/golden").join(path)
}

/// Copies a golden directory, with the padding that was left out.
pub(crate) fn unpack(from: &Path, to: &Path) {
    fs::create_dir_all(to).unwrap();
    for entry in fs::read_dir(from).unwrap().map(Result::unwrap) {
        let name = entry.file_name().into_string().unwrap();
        if entry.file_type().unwrap().is_dir() {
            unpack(&entry.path(), &to.join(name));
        } else {
            let mut content = fs::read(entry.path()).unwrap();
            if name.ends_with(".padded") {
                content.resize(PREALLOCATED_BYTES, 0xFF);
            }
            fs::write(to.join(name.trim_end_matches(".padded")), content).unwrap();
        }
    }
}

/// Makes file permissions apply to the command even if the tests run as root.
pub fn unprivileged(command: Command) -> Command {
    if !rustix::process::geteuid().is_root() {
        return command;
    }
    let mut wrapped = Command::new("setpriv");
    wrapped.arg("--bounding-set=-all").arg(command.get_program()).args(command.get_args());
    wrapped.env_clear().envs(command.get_envs().filter_map(|(key, value)| Some((key, value?))));
    wrapped
}
