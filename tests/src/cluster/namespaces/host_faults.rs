use std::fs::{self, File, OpenOptions};
use std::io::{Seek, SeekFrom};
use std::os::fd::AsRawFd;
use std::os::unix::fs::{FileExt, MetadataExt};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use rustix::fs::{FallocateFlags, fallocate, fstatvfs};
use rustix::io::Errno;
use rustix::process::Pid;

use crate::lab::LabHost;
use crate::process::{Launcher, compile_c, wait_until};

/// The source of a library that overrides the wall clock and leaves timed waits alone. libfaketime
/// overrides waits too, and an idle JVM under it was seen to use a whole CPU.
const SOURCE: &str = include_str!("clock.c");
/// By how many seconds the clock is wrong.
const OFFSET: &str = "clock";
const LIBRARY: &str = "clock.so";

/// The wall clock of a host's daemons, which can jump. The monotonic clock continues, as it does
/// when an operator sets the time. By default, a host uses the machine's clock.
#[derive(Debug)]
pub struct HostClock<'a> {
    host: &'a LabHost,
}

impl<'a> HostClock<'a> {
    /// Returns the clock of this host.
    pub fn of(host: &'a LabHost) -> Self {
        Self { host }
    }

    /// Creates the clock with no offset. Daemons that are already running do not use it.
    pub fn create(&self) -> Result<()> {
        fs::write(self.file(OFFSET), 0i64.to_ne_bytes())?;
        compile_c(SOURCE, &["-O2", "-shared", "-fPIC"], &self.file(LIBRARY))
    }

    /// Sets the clock ahead or back by this many seconds, also for running daemons.
    pub fn set(&self, seconds: i64) -> Result<()> {
        let file = OpenOptions::new().write(true).open(self.file(OFFSET))?;
        // Write in place, because the daemons have the file mapped.
        Ok(file.write_all_at(&seconds.to_ne_bytes(), 0)?)
    }

    /// Returns a launcher whose daemons use this clock.
    pub fn launcher(&self, launcher: &Launcher) -> Launcher {
        if !self.file(LIBRARY).exists() {
            return launcher.clone();
        }
        let seen = |name: &str| format!("/var/hadoop/{name}");
        let preload = seen(LIBRARY);
        let offset = seen(OFFSET);
        let preload = format!("LD_PRELOAD={preload}");
        launcher.then(["env", &preload, &format!("CLOCK_OFFSET_FILE={offset}")])
    }

    fn file(&self, name: &str) -> PathBuf {
        self.host.var_hadoop().join(name)
    }
}

/// Enough for hours of segments, and for `status` not to report the disk as almost full. The image is
/// sparse, so unused space costs nothing.
const SIZE_BYTES: u64 = 3 << 29;
/// The space left for the last phase of filling the disk, after which not even one block is free.
const REST_BYTES: u64 = 1 << 20;
const MOUNT_POINT: &str = "/var/hadoop/journal";
/// The file that fills the disk.
const BALLAST: &str = "ballast";
const DETACH_TIMEOUT: Duration = Duration::from_secs(20);
/// A script that mounts the file system only in the launched process's mount namespace, so it is
/// unmounted when the process exits. A restart frees the space that was filled.
const MOUNT: &str = r#"set -e
e2fsck -p "$1" >&2 || [ $? -le 1 ]
mkdir -p "$2"
mount -o loop,errors=remount-ro "$1" "$2"
rm -f "$2"/ballast
shift 2
exec "$@""#;

/// A file system that blocks all writes until this value is dropped. The handle keeps it reachable
/// after the process that has mounted it was killed.
#[derive(Debug)]
pub struct FrozenDisk(File);

impl FrozenDisk {
    /// Freezes the file system that is mounted at `root`.
    pub fn freeze(root: &Path) -> Result<Self> {
        // `fsfreeze` must never be applied to the file system that holds the work directory.
        ensure!(root.metadata()?.dev() != root.join("..").metadata()?.dev(), "not a mount point");
        let disk = Self(File::open(root)?);
        disk.fsfreeze("--freeze").map(|()| disk)
    }

    fn fsfreeze(&self, option: &str) -> Result<()> {
        let root = format!("/proc/{}/fd/{}", std::process::id(), self.0.as_raw_fd());
        ensure!(Command::new("fsfreeze").args([option, &root]).status()?.success(), "{option}");
        Ok(())
    }
}

impl Drop for FrozenDisk {
    fn drop(&mut self) {
        drop(self.fsfreeze("--unfreeze"));
    }
}

/// A small file system of its own for a host's journal, which can be filled and broken.
/// A host that was given none keeps its journal with everything else.
#[derive(Debug)]
pub struct JournalDisk<'a> {
    host: &'a LabHost,
}

impl<'a> JournalDisk<'a> {
    /// Its file, in the host's `/var/hadoop`.
    pub const IMAGE: &'static str = "journal.img";

    /// Returns the journal disk of this host.
    pub fn of(host: &'a LabHost) -> Self {
        Self { host }
    }

    /// Creates the file system. The JournalNode must not have been started yet.
    pub fn create(&self) -> Result<()> {
        File::create(self.image())?.set_len(SIZE_BYTES)?;
        let status =
            Command::new("mkfs.ext4").args(["-q", "-F", "-m", "0"]).arg(self.image()).status()?;
        ensure!(status.success(), "mkfs.ext4 {}", self.image().display());
        Ok(())
    }

    /// Whether the host was given one.
    pub fn exists(&self) -> bool {
        self.image().exists()
    }

    /// Returns a launcher that runs a JournalNode on this file system.
    pub fn launcher(&self) -> Result<Launcher> {
        let launcher = self.host.launcher();
        if !self.exists() {
            return Ok(launcher);
        }
        // Mounting the image again while it is still being unmounted would corrupt it.
        wait_until("the journal's file system to be unmounted", DETACH_TIMEOUT, || {
            let attached = Command::new("losetup").arg("-j").arg(self.image()).output()?;
            Ok(attached.stdout.is_empty().then_some(()))
        })?;
        Ok(launcher.then(["sh", "-c", MOUNT, "mount", "/var/hadoop/journal.img", MOUNT_POINT]))
    }

    /// Returns the file system's root, as seen through the process that has it mounted.
    pub fn seen_by(process: Pid) -> PathBuf {
        Path::new("/proc")
            .join(process.as_raw_nonzero().to_string())
            .join("root/var/hadoop/journal")
    }

    /// Fills all free space.
    pub fn fill(process: Pid) -> Result<()> {
        let mut ballast = File::create(Self::seen_by(process).join(BALLAST))?;
        let room = fstatvfs(&ballast)?;
        let most_bytes = (room.f_bavail * room.f_frsize).saturating_sub(REST_BYTES);
        match fallocate(&ballast, FallocateFlags::empty(), 0, most_bytes) {
            // The JournalNode has grown its segment meanwhile, so the disk is full earlier.
            Ok(()) | Err(Errno::NOSPC) => {}
            Err(error) => return Err(error.into()),
        }
        ballast.seek(SeekFrom::End(0))?;
        let written = std::io::copy(&mut std::io::repeat(0), &mut ballast);
        ensure!(written.is_err(), "it has no end");
        Ok(())
    }

    /// Simulates a disk error: the file system aborts and refuses all writes, including those to
    /// open files. It is writable again after a remount.
    pub fn abort(process: Pid) -> Result<()> {
        let mounts = fs::read_to_string(format!("/proc/{}/mounts", process.as_raw_nonzero()))?;
        let mut lines = mounts.lines().filter_map(|line| line.strip_prefix("/dev/"));
        let line = lines.find(|line| line.split(' ').nth(1) == Some(MOUNT_POINT));
        let device = line.and_then(|line| line.split(' ').next()).context("it is not mounted")?;
        Ok(fs::write(format!("/sys/fs/ext4/{device}/trigger_fs_error"), "chaos")?)
    }

    fn image(&self) -> PathBuf {
        self.host.var_hadoop().join(Self::IMAGE)
    }
}

#[cfg(test)]
mod tests {
    use std::time::{SystemTime, UNIX_EPOCH};

    use super::*;
    use crate::lab::Lab;
    use crate::process::Daemon;

    const HOUR_SECONDS: i64 = 3600;

    #[test]
    #[ignore = "needs root: `scripts/test all`"]
    fn wall_clock_of_a_running_process_jumps_and_monotonic_clock_does_not() {
        let folder = tempfile::tempdir().unwrap();
        let lab = Lab::create(folder.path(), &["a"]).unwrap();
        let host = lab.host("a").unwrap();
        HostClock::of(host).create().unwrap();
        let mut command = HostClock::of(host).launcher(&host.launcher()).command("perl");
        command.args(["-MTime::HiRes=clock_gettime,CLOCK_MONOTONIC", "-e", SHOW]);
        let log = folder.path().join("log");
        let _daemon = Daemon::spawn("perl", command, &log).unwrap();
        let (_, before) = shown(&log, 0);
        HostClock::of(host).set(HOUR_SECONDS).unwrap();
        let (_, forward) = shown(&log, HOUR_SECONDS);
        HostClock::of(host).set(-HOUR_SECONDS).unwrap();
        let (_, backward) = shown(&log, -HOUR_SECONDS);
        assert!(before <= forward && forward <= backward && backward < before + 60);
    }

    const SHOW: &str = r#"$| = 1; while (1) { print time, " ", int clock_gettime(CLOCK_MONOTONIC), "\n"; select undef, undef, undef, 0.1 }"#;

    /// Waits until the logged wall clock has this offset, and returns the wall-clock and monotonic
    /// seconds.
    fn shown(log: &Path, wrong_seconds: i64) -> (i64, i64) {
        wait_until(
            &format!("a clock that is {wrong_seconds} s wrong"),
            Duration::from_secs(10),
            || {
                let text = fs::read_to_string(log)?;
                let line = text.lines().rev().nth(1).context("nothing yet")?;
                let (wall, monotonic) = line.split_once(' ').context("half a line")?;
                let wall = wall.parse::<i64>()?;
                let monotonic = monotonic.parse()?;
                let now = SystemTime::now().duration_since(UNIX_EPOCH)?.as_secs().cast_signed();
                Ok(((wall - now - wrong_seconds).abs() <= 2).then_some((wall, monotonic)))
            },
        )
        .unwrap()
    }
}
