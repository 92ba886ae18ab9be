use std::fs::{File, OpenOptions};
use std::io::{Read, Write};
use std::path::Path;
use std::time::{Duration, Instant};
use std::{fs, thread};

use anyhow::{Context, Result};
use nix::time::clock_getcpuclockid;
use nix::unistd::Pid;
use rustix::fs::{Advice, fadvise};

use super::measurements::journals::BATCH_BYTES;
use super::{Floor, Server};
use crate::process::{Daemon, Launcher};

const LATENCY_REQUEST: &str = "/dev/cpu_dma_latency";

/// Number of batches used to measure the disk's latency.
const BATCHES: usize = 500;

/// The speedup that justifies busy loops. Waking a core costs milliseconds, many times the disk's
/// latency. A smaller factor is normal variation of the disk.
const MIN_SPEEDUP: f64 = 3.0;

/// A guard that keeps every core awake, if the machine needs it. On some idle virtual machines, a
/// completed disk request waits milliseconds for a sleeping core. On other machines, the busy loops
/// only take an occasional clock tick of CPU time from the measured processes. The servers, the
/// clients and the raw disk are all measured under the same conditions.
pub struct Awake {
    spinners: Vec<Daemon>,
    /// The sleep state request, which stays in effect while this file is open.
    request: Option<File>,
    disk_us: f64,
    disk_us_with_loops: f64,
}

impl Awake {
    /// Requests the lightest sleep state where the kernel supports that. If the disk below this
    /// folder answers much faster with busy cores, starts an endless loop on each core that runs
    /// only when the core is idle.
    pub fn keep_if_needed(folder: &Path) -> Result<Self> {
        let request = request();
        let mut disk = Floor::prepare(folder)?;
        let mut median_us = || anyhow::Ok(disk.window(BATCHES, BATCH_BYTES)?.quantile_us(0.5));
        let disk_us = median_us()?;
        let cores = thread::available_parallelism()?.get();
        let log = folder.join("spinner.log");
        let mut spinners = (0..cores).map(|core| spin(core, &log)).collect::<Result<Vec<_>>>()?;
        let disk_us_with_loops = median_us()?;
        if disk_us < MIN_SPEEDUP * disk_us_with_loops {
            spinners.clear();
        }
        Ok(Self { spinners, request, disk_us, disk_us_with_loops })
    }

    /// Describes the settings, for the report.
    pub fn describe(&self) -> String {
        let done = match self.spinners.len() {
            0 => "cores may sleep".to_owned(),
            cores => format!("{cores} cores kept awake by SCHED_IDLE busy loops"),
        };
        let request = match self.request {
            Some(_) => format!(", {LATENCY_REQUEST} held at 0"),
            None => String::new(),
        };
        let (without, with) = (self.disk_us, self.disk_us_with_loops);
        format!(
            "{done}{request}: disk latency {without:.0} µs without busy loops, {with:.0} µs with them"
        )
    }
}

/// Starts a busy loop that makes system calls continuously, so that the kernel can preempt it
/// promptly. A loop without system calls sometimes delays other processes by a clock tick.
fn spin(core: usize, log: &Path) -> Result<Daemon> {
    let core = core.to_string();
    let launcher = Launcher::through(["chrt", "--idle", "0", "taskset", "--cpu-list", &core]);
    let mut command = launcher.command("sh");
    command.args(["-c", "exec yes > /dev/null"]);
    Daemon::spawn("spinner", command, log)
}

fn request() -> Option<File> {
    let mut file = OpenOptions::new().write(true).open(LATENCY_REQUEST).ok()?;
    file.write_all(&0_i32.to_ne_bytes()).ok()?;
    Some(file)
}

/// Size of a read.
const READ_BYTES: usize = 1 << 20;

/// Evicts every file in a folder from the page cache. Dirty pages must be written to disk first.
pub fn drop_pages(folder: &Path) -> Result<()> {
    for entry in fs::read_dir(folder).with_context(|| format!("list {}", folder.display()))? {
        let path = entry?.path();
        if path.is_dir() {
            drop_pages(&path)?;
        } else if path.is_file() {
            let file = File::open(&path).with_context(|| format!("open {}", path.display()))?;
            file.sync_all()?;
            fadvise(&file, 0, None, Advice::DontNeed)?;
        }
    }
    Ok(())
}

/// Reads a file once from its beginning to its end.
pub fn read_once(path: &Path) -> Result<Duration> {
    let mut buffer = vec![0; READ_BYTES];
    let begun = Instant::now();
    let mut file = File::open(path).with_context(|| format!("open {}", path.display()))?;
    while file.read(&mut buffer)? > 0 {}
    Ok(begun.elapsed())
}

/// The resource usage of a process, as counted by the kernel.
#[derive(Debug, Clone, Copy)]
pub struct Usage {
    /// CPU time since the process started.
    pub cpu: Duration,
    /// Resident memory.
    pub resident_mib: f64,
    /// Number of threads.
    pub threads: f64,
}

impl Usage {
    /// Reads a server's current usage.
    pub fn of(server: &mut Server) -> Result<Self> {
        let daemon = server.node.daemon()?;
        let status = fs::read_to_string(format!("/proc/{}/status", daemon.pid()))?;
        Ok(Self {
            cpu: cpu_of(daemon)?,
            resident_mib: field(&status, "VmRSS:")? / 1024.0,
            threads: field(&status, "Threads:")?,
        })
    }
}

/// Returns a daemon's CPU time so far, including threads that have exited. The process's CPU clock
/// is exact, whereas `/proc` counts hundredths of a second.
pub fn cpu_of(daemon: &Daemon) -> Result<Duration> {
    let pid = Pid::from_raw(daemon.pid().as_raw_nonzero().get());
    Ok(clock_getcpuclockid(pid)?.now()?.into())
}

/// Returns the CPU time of the thread with this `/proc` folder, or zero if it has exited.
pub fn cpu_of_thread(thread: &Path) -> Duration {
    let schedstat = fs::read_to_string(thread.join("schedstat")).unwrap_or_default();
    let nanos = schedstat.split(' ').next().and_then(|nanos| nanos.parse().ok());
    Duration::from_nanos(nanos.unwrap_or_default())
}

fn field(status: &str, name: &str) -> Result<f64> {
    let line = status
        .lines()
        .find_map(|line| line.strip_prefix(name))
        .context("a field is missing in /proc")?;
    Ok(line.split_whitespace().next().context("a field in /proc has no value")?.parse()?)
}
