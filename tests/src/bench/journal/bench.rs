use std::path::{Path, PathBuf};

use anyhow::Result;
use tokio::runtime::Runtime;

use super::Figures;
use super::measurements::{
    cpu, download, edits, footprint, hadoop_journals, journals, latency, recovery, segments,
};
use crate::hadoop::Site;

/// Longer than the wait between a server's turns, so that no idle connection is closed.
const CONNECTION_IDLE_MS: u32 = 600_000;

/// The common state of all measurements.
pub struct Bench {
    /// The extent of the measurements.
    pub extent: Extent,
    /// The measurements taken so far.
    pub figures: Figures,
    /// The single-threaded runtime of all Rust clients.
    pub runtime: Runtime,
    root: PathBuf,
}

impl Bench {
    /// Creates a benchmark without measurements. All its files are written under `root`.
    pub fn new(extent: Extent, root: &Path) -> Result<Self> {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
        Ok(Self { extent, figures: Figures::default(), runtime, root: root.to_owned() })
    }

    /// Returns a folder for one measurement.
    pub fn folder(&self, name: &str) -> PathBuf {
        self.root.join(name)
    }

    /// Returns the settings that differ from Hadoop's defaults. Both servers use them.
    pub fn site(&self) -> Site {
        let mut site = Site::new();
        site.set("ipc.client.connection.maxidletime", CONNECTION_IDLE_MS)
            .set("dfs.image.transfer.bandwidthPerSec", 0);
        site
    }
}

/// A part of the benchmark, which may be run alone.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Section {
    /// Round trips of one client to one JournalNode, by the size of a batch.
    Latency,
    /// One client, three JournalNodes.
    Quorum,
    /// Many journals on one JournalNode, written by Hadoop's client.
    HadoopJournals,
    /// The server's CPU time per batch.
    Cpu,
    /// The time from process start to the first response.
    Start,
    /// Resident memory and threads.
    Memory,
    /// Recovery of a long in-progress segment.
    Recovery,
    /// `getJournaledEdits`.
    Edits,
    /// `/getJournal`.
    Download,
    /// A directory with a very large number of segments.
    Segments,
}

impl Section {
    /// All sections, in the order in which they run.
    pub const ALL: [Self; 10] = [
        Self::Latency,
        Self::Quorum,
        Self::HadoopJournals,
        Self::Cpu,
        Self::Start,
        Self::Memory,
        Self::Recovery,
        Self::Edits,
        Self::Download,
        Self::Segments,
    ];

    /// Returns the section's name on the command line.
    pub fn name(self) -> &'static str {
        match self {
            Self::Latency => "latency",
            Self::Quorum => "quorum",
            Self::HadoopJournals => "hadoop-journals",
            Self::Cpu => "cpu",
            Self::Start => "start",
            Self::Memory => "memory",
            Self::Recovery => "recovery",
            Self::Edits => "edits",
            Self::Download => "download",
            Self::Segments => "segments",
        }
    }

    /// Returns the section with this name.
    pub fn named(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|section| section.name() == name)
    }

    /// Runs the measurements of this section.
    pub fn measure(self, bench: &mut Bench) -> Result<()> {
        match self {
            Self::Latency => latency::measure(bench),
            Self::Quorum => journals::measure_quorum(bench),
            Self::HadoopJournals => hadoop_journals::measure(bench),
            Self::Cpu => cpu::measure(bench),
            Self::Start => footprint::measure_start(bench),
            Self::Memory => footprint::measure_memory(bench),
            Self::Recovery => recovery::measure(bench),
            Self::Edits => edits::measure(bench),
            Self::Download => download::measure(bench),
            Self::Segments => segments::measure(bench),
        }
    }
}

/// The size and number of the measurements.
#[derive(Debug, Clone, Copy)]
pub struct Extent {
    /// Number of turns of each server.
    pub rounds: usize,
    /// Number of 1 KB batches per round. For larger batches, the number is reduced in proportion to
    /// their duration.
    pub batches: usize,
    /// Maximum number of warm-up windows. After that, a server is measured even if it is not
    /// steady.
    pub warm_up_windows: usize,
    /// The size of the long segment.
    pub long_segment_bytes: u64,
    /// Number of segments in the full directory.
    pub segments: u64,
    /// Number of process starts, for values that are measured once per start.
    pub starts: usize,
}

impl Extent {
    /// Returns the extent for the published table.
    pub fn full() -> Self {
        Self {
            rounds: 10,
            batches: 2000,
            warm_up_windows: 12,
            long_segment_bytes: 1 << 30,
            segments: 100_000,
            starts: 6,
        }
    }

    /// Returns an extent for a smoke test. Its results are not reliable.
    pub fn quick() -> Self {
        Self {
            rounds: 2,
            batches: 200,
            warm_up_windows: 2,
            long_segment_bytes: 32 << 20,
            segments: 1000,
            starts: 2,
        }
    }

    /// Returns the number of batches of this size in a round.
    pub fn batches_of(&self, batch_bytes: usize) -> usize {
        const KIB: usize = 1024;
        /// A batch's duration grows by one base round trip for each additional this many bytes.
        const STRETCH: usize = 30 * KIB;
        (self.batches * STRETCH / (STRETCH + batch_bytes)).max(20)
    }
}
