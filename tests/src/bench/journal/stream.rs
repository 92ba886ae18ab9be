use std::time::{Duration, Instant};

use anyhow::Result;
use bytes::Bytes;
use hadoop_ipc::client::Target;
use journalnode_log::types::{JournalId, LayoutVersion, StorageInfo, TxId};
use journalnode_test_support::quorum::{NamespaceInfo, QuorumAdmin, QuorumOptions, QuorumWriter};

use crate::bench::LongLog;

/// The size of each operation including its framing: about the size of a mkdir.
pub const OP_BYTES: usize = 100;

/// Opcode, length, transaction id, checksum.
const FRAME_BYTES: usize = 17;

/// Used only to generate operations, so the segment length is irrelevant.
const LOG: LongLog = LongLog { txns_per_segment: 0, body_bytes: OP_BYTES - FRAME_BYTES };

pub const CLUSTER: &str = "CID-bench";

pub const NAMESPACE: i32 = 12345;

/// The transactions of one write.
pub struct Batch {
    first: TxId,
    count: u32,
    records: Bytes,
}

/// A writer that appends to its segment and times each batch. It uses the Rust quorum client, with
/// one or more JournalNodes.
pub struct Stream {
    writer: QuorumWriter,
    first: u64,
    next: u64,
}

impl Stream {
    /// Formats the journal, becomes its writer, and starts a segment.
    pub async fn begin(journal: &str, nodes: &[Target]) -> Result<Self> {
        let journal = JournalId::new(journal)?;
        let (namespace, options) = (namespace(), QuorumOptions::default());
        let admin = QuorumAdmin::new(&journal, nodes, &namespace, options.clone());
        admin.format_all(true).await?;
        let mut writer = QuorumWriter::open(&journal, nodes, &namespace, options).await?;
        writer.start_segment(TxId(1)).await?;
        Ok(Self { writer, first: 1, next: 1 })
    }

    /// Writes this many batches of this size, one after the other.
    pub async fn window(&mut self, batches: usize, batch_bytes: usize) -> Result<Window> {
        let batches = self.prepare(batches, batch_bytes);
        self.write_all(batches).await
    }

    /// Builds batches in advance, so that building them is not timed.
    pub fn prepare(&mut self, batches: usize, batch_bytes: usize) -> Vec<Batch> {
        let count = (batch_bytes / OP_BYTES).max(1) as u64;
        let one = |_| {
            let (first, records) = (TxId(self.next as i64), LOG.records(self.next, count).into());
            self.next += count;
            Batch { first, count: count as u32, records }
        };
        (0..batches).map(one).collect()
    }

    /// Writes the prepared batches sequentially.
    pub async fn write_all(&mut self, batches: Vec<Batch>) -> Result<Window> {
        let mut times = Vec::with_capacity(batches.len());
        for Batch { first, count, records } in batches {
            let begun = Instant::now();
            self.writer.write(first, count, records).await?;
            times.push(begun.elapsed());
        }
        Ok(Window::new(times))
    }

    /// Writes until the segment has grown by this many bytes.
    pub async fn fill(&mut self, bytes: u64) -> Result<()> {
        const BATCH_BYTES: usize = 1_000_000;
        for _ in 0..bytes.div_ceil(BATCH_BYTES as u64) {
            self.window(1, BATCH_BYTES).await?;
        }
        Ok(())
    }

    /// Finalizes the segment.
    pub async fn finalize(&mut self) -> Result<()> {
        Ok(self.writer.finalize(TxId(self.first as i64), TxId(self.next as i64 - 1)).await?)
    }
}

/// Returns the namespace of all journals of the benchmark.
fn namespace() -> NamespaceInfo {
    NamespaceInfo {
        storage: StorageInfo {
            layout_version: LayoutVersion::CURRENT,
            namespace_id: NAMESPACE,
            cluster_id: CLUSTER.to_owned(),
            c_time: 0,
        },
        block_pool_id: "BP-bench".to_owned(),
        software_version: "3.4.3".to_owned(),
    }
}

/// Round trips that were timed one by one.
#[derive(Debug, Clone)]
pub struct Window {
    sorted: Vec<Duration>,
}

impl Window {
    /// Creates a window from round-trip times in any order.
    pub fn new(mut times: Vec<Duration>) -> Self {
        times.sort_unstable();
        Self { sorted: times }
    }

    /// Returns the quantile `part`, from 0 to 1, in µs.
    pub fn quantile_us(&self, part: f64) -> f64 {
        let rank = (part * self.sorted.len() as f64).ceil() as usize;
        let time = self.sorted.get(rank.saturating_sub(1));
        time.map_or(f64::NAN, |time| time.as_secs_f64() * 1e6)
    }

    /// Returns the rate of sequential round trips per second.
    pub fn per_second(&self) -> f64 {
        self.sorted.len() as f64 / self.sorted.iter().sum::<Duration>().as_secs_f64()
    }
}

/// Two windows agree if they differ by at most this factor.
const AGREEMENT: f64 = 1.05;

/// Gives each subject a turn in every round. The order alternates, so that no subject always
/// follows the same neighbour.
pub fn turns<T>(
    rounds: usize,
    all: &mut [T],
    mut turn: impl FnMut(usize, &mut T) -> Result<()>,
) -> Result<()> {
    for round in 0..rounds {
        match round % 2 {
            0 => all.iter_mut().try_for_each(|one| turn(round, one))?,
            _ => all.iter_mut().rev().try_for_each(|one| turn(round, one))?,
        }
    }
    Ok(())
}

/// Repeats a window until two in a row agree, at most `windows` times. The JIT compiler needs
/// several seconds.
pub fn warm_up(windows: usize, mut window: impl FnMut() -> Result<f64>) -> Result<()> {
    let mut before = f64::NAN;
    for _ in 0..windows {
        let now = window()?;
        if now <= before * AGREEMENT && before <= now * AGREEMENT {
            break;
        }
        before = now;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quantile_is_one_of_the_samples() {
        let window = Window::new((1..=100).rev().map(Duration::from_micros).collect());
        assert_eq!(window.quantile_us(0.5).round(), 50.0);
        assert_eq!(window.quantile_us(0.99).round(), 99.0);
        assert_eq!(window.quantile_us(1.0).round(), 100.0);
    }

    #[test]
    fn rate_is_computed_from_the_mean() {
        let window = Window::new(vec![Duration::from_millis(1), Duration::from_millis(3)]);
        assert_eq!(window.per_second().round(), 500.0);
    }

    #[test]
    fn every_other_round_goes_backwards() {
        let mut order = Vec::new();
        turns(2, &mut ['a', 'b', 'c'], |_, who| {
            order.push(*who);
            Ok(())
        })
        .unwrap();
        assert_eq!(order, ['a', 'b', 'c', 'c', 'b', 'a']);
    }

    #[test]
    fn warming_up_ends_with_two_windows_that_agree() {
        let mut times = [9.0, 5.0, 3.0, 2.95, 7.0].into_iter();
        warm_up(9, || Ok(times.next().unwrap())).unwrap();
        assert_eq!(times.next(), Some(7.0));
    }

    #[test]
    fn warm_up_stops_even_if_no_windows_agree() {
        let mut windows = 0;
        warm_up(3, || {
            windows += 1;
            Ok(f64::from(1 << windows))
        })
        .unwrap();
        assert_eq!(windows, 3);
    }
}
