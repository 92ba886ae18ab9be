use std::fs;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use rustix::process::{Pid, Signal, kill_process};
use tokio::io::{AsyncBufReadExt, BufReader};
use tokio::process::{Child, Command};
use tokio::signal::unix::{SignalKind, signal};

use crate::hadoop::{ClassPath, Release};
use crate::lab::Lab;
use crate::process::{start_time, wait_until};

/// The process in the foreground: it starts the owner of the cluster, prints its output, and ends
/// everything when it is interrupted.
#[derive(Debug)]
pub struct Front {
    folder: PathBuf,
    owner: Owner,
}

/// The result of the owner's part.
enum End {
    Done,
    Stays,
    Failed,
    Interrupted,
}

impl Front {
    /// The owner's first argument.
    pub const OWNER: &str = "--owner";
    /// The line with which the owner reports that the tour is over and the cluster keeps running.
    pub const STAYS: &str = "\u{4}";

    /// Returns the front of the cluster in this folder.
    pub fn of(folder: &Path) -> Self {
        Self { folder: folder.to_owned(), owner: Owner::of(folder) }
    }

    /// Stops the cluster that an earlier run left behind.
    pub fn stop(&self) -> Result<()> {
        let was_running = self.owner.running().is_some();
        self.owner.stop()?;
        println!("{}", if was_running { "Stopped and cleaned up." } else { "Nothing is running." });
        Ok(())
    }

    /// Runs the tour to its end, or to a cluster that is kept.
    pub fn run(&self, option: Option<&str>) -> Result<()> {
        self.make_room()?;
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
        match runtime.block_on(self.show(option))? {
            End::Stays => return Ok(()),
            End::Done => {
                self.owner.stop()?;
                println!(
                    "\nStopped and cleaned up. To keep the cluster running, use \
                     `scripts/quickstart --keep`."
                );
                return Ok(());
            }
            End::Interrupted => self.owner.stop()?,
            End::Failed => self.owner.end()?,
        }
        match self.folder.exists() {
            true => bail!(
                "the quickstart failed and has stopped the cluster; the logs are kept in {} until \
                 the next run",
                self.folder.display()
            ),
            false => bail!("interrupted; the cluster has been stopped and removed"),
        }
    }

    fn make_room(&self) -> Result<()> {
        ensure!(
            rustix::process::geteuid().is_root(),
            "run the quickstart as root, because it creates a network namespace for each host"
        );
        if let Some(pid) = self.owner.running() {
            bail!(
                "a quickstart cluster is already running (PID {pid}); inspect it with `{} \
                 status`, or stop it with `scripts/quickstart --stop`",
                self.folder.join("bin/zkfc-rs").display(),
            );
        }
        self.owner.stop().context("cannot clean up after an earlier run")?;
        fs::create_dir_all(&self.folder)?;
        // The first run downloads Hadoop and prints a notice.
        ClassPath::of_hadoop(Release::of_this_run()?.hadoop).map(drop)
    }

    async fn show(&self, option: Option<&str>) -> Result<End> {
        let mut interrupt = signal(SignalKind::interrupt())?;
        let mut terminate = signal(SignalKind::terminate())?;
        let mut hang_up = signal(SignalKind::hangup())?;
        let mut owner = self.start_owner(option)?;
        let end = tokio::select! {
            end = relay(&mut owner) => end?,
            _ = interrupt.recv() => End::Interrupted,
            _ = terminate.recv() => End::Interrupted,
            _ = hang_up.recv() => End::Interrupted,
        };
        if let End::Interrupted = end {
            owner.kill().await?;
        }
        Ok(end)
    }

    fn start_owner(&self, option: Option<&str>) -> Result<Child> {
        let mut command = Command::new(std::env::current_exe()?);
        command.arg(Self::OWNER).args(option);
        // Use a separate process group, so that only the front process receives Ctrl-C.
        command.process_group(0).stdin(Stdio::null()).stdout(Stdio::piped());
        command.stderr(fs::File::create(self.folder.join("owner.log"))?);
        let child = command.spawn().context("cannot start the process that runs the cluster")?;
        let pid = child.id().and_then(|pid| Pid::from_raw(pid.cast_signed()));
        self.owner.note(pid.context("the process that runs the cluster exited immediately")?)?;
        Ok(child)
    }
}

/// Prints the owner's output until the owner exits or reports that it keeps running.
async fn relay(owner: &mut Child) -> Result<End> {
    let stdout = owner.stdout.take().context("its output was piped")?;
    let mut lines = BufReader::new(stdout).lines();
    while let Some(line) = lines.next_line().await? {
        if line == Front::STAYS {
            return Ok(End::Stays);
        }
        println!("{line}");
    }
    Ok(if owner.wait().await?.success() { End::Done } else { End::Failed })
}

const EXIT_TIMEOUT: Duration = Duration::from_secs(20);

/// The process that a cluster belongs to, as noted in the cluster's folder: `pid start-time`.
#[derive(Debug)]
pub struct Owner {
    folder: PathBuf,
}

impl Owner {
    /// Returns the owner of the cluster in this folder, if there is one.
    pub fn of(folder: &Path) -> Self {
        Self { folder: folder.to_owned() }
    }

    /// Records the owner's process.
    pub fn note(&self, pid: Pid) -> Result<()> {
        let started = start_time(pid).context("the owner of the cluster is not running")?;
        let note = format!("{} {started}", pid.as_raw_nonzero());
        fs::write(self.file(), note).with_context(|| format!("write {}", self.file().display()))
    }

    /// Returns the owner's PID if it is running. Ignores another process that has reused the PID.
    pub fn running(&self) -> Option<Pid> {
        let note = fs::read_to_string(self.file()).ok()?;
        let (pid, started) = note.split_once(' ')?;
        let pid = Pid::from_raw(pid.parse().ok()?)?;
        (start_time(pid)? == started).then_some(pid)
    }

    /// Kills the owner and all processes of the cluster, and removes the namespaces and the folder.
    pub fn stop(&self) -> Result<()> {
        self.end()?;
        if self.folder.exists() {
            fs::remove_dir_all(&self.folder)
                .with_context(|| format!("remove {}", self.folder.display()))?;
        }
        Ok(())
    }

    /// Like [`Self::stop`], but keeps the folder with its logs.
    pub fn end(&self) -> Result<()> {
        if let Some(pid) = self.running() {
            // The kernel kills the owner's daemons when the owner exits.
            kill_process(pid, Signal::KILL).context("end the owner of the cluster")?;
            wait_until("the owner of the cluster to end", EXIT_TIMEOUT, || {
                Ok(self.running().is_none().then_some(()))
            })?;
        }
        Lab::remove_left_overs()
    }

    fn file(&self) -> PathBuf {
        self.folder.join("owner")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn process_with_a_reused_pid_is_not_killed() {
        let folder = tempfile::tempdir().unwrap();
        let owner = Owner::of(folder.path());
        assert_eq!(owner.running(), None);
        let own = rustix::process::getpid();
        owner.note(own).unwrap();
        assert_eq!(owner.running(), Some(own));
        fs::write(owner.file(), format!("{} 1", own.as_raw_nonzero())).unwrap();
        assert_eq!(owner.running(), None);
    }
}
