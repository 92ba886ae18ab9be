use std::fs::File;
use std::io::{Read, Seek, SeekFrom};
use std::path::{Path, PathBuf};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};
use std::{fmt, fs, thread};

use anyhow::{Context, Result, anyhow, bail};

use super::Marks;
use crate::ha::ElectorZnodes;

/// The polling interval.
const POLL_INTERVAL: Duration = Duration::from_millis(1);

/// Longer than the slowest failover of Hadoop's ZKFC, which is from a suspended NameNode.
const FAILOVER_TIMEOUT: Duration = Duration::from_secs(180);

/// The line that a NameNode logs when it becomes active.
const TRANSITION_BEGINS: &[u8] = b"Starting services required for active state";

/// Observes a failover in three places: the lock in ZooKeeper, the log of the NameNode that takes
/// over, and a client's list of acknowledged operations.
pub struct Stopwatch {
    lock: JoinHandle<Result<Instant>>,
    log: File,
    acked: PathBuf,
}

impl Stopwatch {
    /// Records the state before the fault.
    pub fn arm(znodes: ElectorZnodes, namenode_log: &Path, acked: &Path) -> Result<Self> {
        let mut log =
            File::open(namenode_log).with_context(|| format!("open {}", namenode_log.display()))?;
        log.seek(SeekFrom::End(0))?;
        let before = znodes.lock_session()?.context("the lock is free")?;
        let lock = thread::spawn(move || {
            until("another session to hold the lock", FAILOVER_TIMEOUT, || {
                Ok(znodes.lock_session()?.filter(|session| *session != before))
            })
        });
        Ok(Self { lock, log, acked: acked.to_owned() })
    }

    /// Waits for the end of the failover that `fault` caused.
    pub fn read(self, fault: Instant) -> Result<Marks> {
        self.read_within(fault, FAILOVER_TIMEOUT)
    }

    /// Waits for the end of the failover, and up to `write_timeout` for the client's next write.
    pub fn read_within(mut self, fault: Instant, write_timeout: Duration) -> Result<Marks> {
        let mut seen = Vec::new();
        let promoted = until("the NameNode's transition", FAILOVER_TIMEOUT, || {
            self.log.read_to_end(&mut seen)?;
            Ok(seen
                .windows(TRANSITION_BEGINS.len())
                .any(|part| part == TRANSITION_BEGINS)
                .then_some(()))
        })?;
        let before = fs::metadata(&self.acked)?.len();
        let acknowledged = until("an acknowledged operation", write_timeout, || {
            Ok((fs::metadata(&self.acked)?.len() > before).then_some(()))
        })?;
        let lock = self
            .lock
            .join()
            .map_err(|_| anyhow!("the thread that watches the lock panicked"))??;
        let since = |mark: Instant| mark.duration_since(fault);
        Ok(Marks {
            lock: since(lock),
            transition: since(promoted),
            acknowledged: since(acknowledged),
        })
    }
}

fn until<T>(
    what: &str,
    limit: Duration,
    mut look: impl FnMut() -> Result<Option<T>>,
) -> Result<Instant> {
    let deadline = Instant::now() + limit;
    loop {
        if look()?.is_some() {
            return Ok(Instant::now());
        }
        if Instant::now() > deadline {
            bail!("timed out after {limit:?} waiting for {what}");
        }
        thread::sleep(POLL_INTERVAL);
    }
}

/// Differences up to this factor always count as noise, even on a quiet machine.
const MIN_NOISE: f64 = 1.1;

/// Timings of one operation, taken in two alternating series on the same server. The difference
/// between the two medians is the noise.
#[derive(Debug, Clone, Default)]
pub struct Samples([Vec<f64>; 2]);

/// The result of comparing two measurements.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Verdict {
    /// The difference is no larger than the difference between two series on the same server.
    WithinNoise,
    /// The second is slower.
    Slower,
    /// The second is faster.
    Faster,
}

impl Samples {
    /// Adds a time to the series of this run.
    pub fn add(&mut self, run: usize, time: Duration) {
        self.0[run % 2].push(time.as_secs_f64());
    }

    /// Returns the median of both series in seconds, or NaN without values.
    pub fn median(&self) -> f64 {
        median(self.0.concat())
    }

    /// Returns the factor, at least 1, by which the two series differ.
    pub fn noise(&self) -> f64 {
        let [one, other] = self.0.clone().map(median);
        (one / other).max(other / one)
    }

    /// Compares `other` with these samples.
    pub fn compare(&self, other: &Self) -> Verdict {
        let ratio = other.median() / self.median();
        let known = [self.noise(), other.noise(), ratio];
        // NaN allows no verdict, and `max` would ignore it.
        if !known.iter().all(|number| number.is_finite()) {
            return Verdict::WithinNoise;
        }
        let noise = self.noise().max(other.noise()).max(MIN_NOISE);
        if ratio > noise {
            Verdict::Slower
        } else if ratio < 1.0 / noise {
            Verdict::Faster
        } else {
            Verdict::WithinNoise
        }
    }
}

fn median(mut values: Vec<f64>) -> f64 {
    values.sort_by(f64::total_cmp);
    values.get(values.len() / 2).copied().unwrap_or(f64::NAN)
}

impl fmt::Display for Verdict {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::WithinNoise => "within noise",
            Self::Slower => "slower",
            Self::Faster => "faster",
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn samples(series: [&[u64]; 2]) -> Samples {
        let mut samples = Samples::default();
        for (run, millis) in series.iter().enumerate() {
            for time in *millis {
                samples.add(run, Duration::from_millis(*time));
            }
        }
        samples
    }

    #[test]
    fn difference_within_the_noise_is_not_significant() {
        let calm = samples([&[100, 101, 99], &[102, 100, 101]]);
        let rough = samples([&[100, 100, 100], &[200, 200, 200]]);
        assert_eq!(calm.compare(&samples([&[130], &[131]])), Verdict::Slower);
        assert_eq!(calm.compare(&samples([&[60], &[61]])), Verdict::Faster);
        assert_eq!(calm.compare(&samples([&[105], &[105]])), Verdict::WithinNoise);
        assert_eq!(rough.compare(&samples([&[180], &[180]])), Verdict::WithinNoise);
        assert_eq!(calm.compare(&rough), Verdict::WithinNoise);
    }

    #[test]
    fn single_series_gives_no_verdict() {
        let half = samples([&[100], &[]]);
        assert_eq!(half.compare(&samples([&[900], &[900]])), Verdict::WithinNoise);
    }
}
