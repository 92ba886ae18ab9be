use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::Result;
use hadoop_ipc::client::Target;

use super::journals::BATCH_BYTES;
use crate::bench::journal::{BareServer, Bench, Server, Stream, Usage, Who, turns, warm_up};
use crate::hadoop::Site;

const TMPFS: &str = "/dev/shm";

/// Rounds are longer by this factor, because the kernel counts hundredths of a second.
const ROUND_LENGTH_FACTOR: usize = 2;

/// Measures the server's CPU time and the round trip per 1 KB batch, with and without a disk.
/// Without a disk, the round trip is the cost of the client, the server and the socket.
pub fn measure(bench: &mut Bench) -> Result<()> {
    measure_in(bench, &bench.folder("cpu"), "cpu-disk", "cpu-disk-p50")?;
    let folder = TmpfsFolder::create()?;
    measure_in(bench, &folder.0, "cpu-tmpfs", "cpu-tmpfs-p50")
}

fn measure_in(
    bench: &mut Bench,
    folder: &Path,
    cpu: &'static str,
    p50: &'static str,
) -> Result<()> {
    let mut writers = Vec::new();
    for subject in Subject::start_all(folder, &bench.site())? {
        let stream = bench.runtime.block_on(Stream::begin("cpu", &[subject.target()]))?;
        writers.push((subject, stream));
    }
    let batches = bench.extent.batches * ROUND_LENGTH_FACTOR;
    for (_, stream) in &mut writers {
        warm_up(bench.extent.warm_up_windows, || {
            Ok(bench.runtime.block_on(stream.window(batches, BATCH_BYTES))?.quantile_us(0.5))
        })?;
    }
    turns(bench.extent.rounds, &mut writers, |_, (subject, stream)| {
        let before = subject.cpu()?;
        let window = bench.runtime.block_on(stream.window(batches, BATCH_BYTES))?;
        let taken = subject.cpu()? - before;
        bench.figures.add(cpu, subject.who(), taken.as_secs_f64() * 1e6 / batches as f64);
        bench.figures.add(p50, subject.who(), window.quantile_us(0.5));
        Ok(())
    })?;
    Server::end_all(writers.into_iter().filter_map(|(subject, _)| subject.process()).collect())
}

/// The server whose CPU time is measured.
pub(super) enum Subject {
    Server(Server),
    Bare(BareServer),
}

impl Subject {
    /// Starts the JournalNodes and the minimal reference server.
    pub(super) fn start_all(folder: &Path, site: &Site) -> Result<Vec<Self>> {
        let mut subjects: Vec<Self> =
            Server::start_all(folder, site)?.into_iter().map(Self::Server).collect();
        subjects.push(Self::Bare(BareServer::start(folder)?));
        Ok(subjects)
    }

    pub(super) fn who(&self) -> Who {
        match self {
            Self::Server(server) => server.who,
            Self::Bare(_) => Who::Bare,
        }
    }

    pub(super) fn target(&self) -> Target {
        match self {
            Self::Server(server) => server.target(),
            Self::Bare(server) => server.target(),
        }
    }

    pub(super) fn cpu(&mut self) -> Result<Duration> {
        match self {
            Self::Server(server) => Ok(Usage::of(server)?.cpu),
            Self::Bare(server) => Ok(server.cpu()),
        }
    }

    pub(super) fn process(self) -> Option<Server> {
        match self {
            Self::Server(server) => Some(server),
            Self::Bare(_) => None,
        }
    }
}

/// A folder on tmpfs. It is removed on drop, because its files use memory.
pub(super) struct TmpfsFolder(pub(super) PathBuf);

impl TmpfsFolder {
    pub(super) fn create() -> Result<Self> {
        let path = Path::new(TMPFS).join(format!("journal-bench-{}", std::process::id()));
        fs::create_dir_all(&path)?;
        Ok(Self(path))
    }
}

impl Drop for TmpfsFolder {
    fn drop(&mut self) {
        // The servers are gone, and no other process uses the folder.
        let _ = fs::remove_dir_all(&self.0);
    }
}
