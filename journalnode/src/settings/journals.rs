use std::collections::BTreeMap;
use std::ffi::OsString;
use std::path::{Component, Path, PathBuf};
use std::time::Duration;

use hadoop_conf::nameservices::check_journal_addresses;
use hadoop_conf::{ConfError, Configuration, Fallbacks, TimeUnit};

use super::{SettingsError, bandwidth, keys, socket_timeout};
use crate::index::IndexOptions;
use crate::scrub::ScrubOptions;
use crate::sync::SyncOptions;

/// The default size of the edits cache. Hadoop uses half the JVM heap. This daemon has no JVM heap,
/// and a small cache is enough because older edits are read from the segment files.
const DEFAULT_BYTES: usize = 64 << 20;

/// The largest cache size to advise. Older Hadoop releases hold both the size and the usage of the
/// cache in an `int`, so the size must leave room for one more batch below 2 GiB.
const MAX_ADVISED_BYTES: i64 = 2_000_000_000;

/// Returns the size of each journal's edits cache in bytes, or `None` if in-progress tailing is
/// disabled.
pub(super) fn cache_bytes(conf: &Configuration) -> Result<Option<usize>, ConfError> {
    if !conf.boolean(keys::TAIL_IN_PROGRESS)? {
        return Ok(None);
    }
    if conf.trimmed(keys::CACHE_SIZE)?.is_some() {
        let bytes = conf.long_bytes(keys::CACHE_SIZE)?;
        if conf.long(keys::CACHE_SIZE).is_err() {
            let advice = if bytes > MAX_ADVISED_BYTES {
                format!("write {MAX_ADVISED_BYTES}, because older releases need less than 2 GiB")
            } else {
                format!("write {bytes}")
            };
            let message = format!(
                "{} has a unit, so Hadoop's JournalNode would fail after a rollback; {advice}",
                keys::CACHE_SIZE
            );
            conf.note_ignored(keys::CACHE_SIZE, message);
        }
        let negative = |_| conf.bad_value(keys::CACHE_SIZE, &bytes.to_string(), "0 or more");
        return usize::try_from(bytes).map(Some).map_err(negative);
    }
    Ok(Some(DEFAULT_BYTES))
}

/// The default edit log roll period from `DFSConfigKeys`, used if no configuration file sets one.
const LOG_ROLL_PERIOD_SECONDS: u64 = 120;

/// The number of roll periods after which a journal counts as idle. A roll can be late, because the
/// standby checks the clock only about once a minute.
const PERIODS: u32 = 2;

/// Returns how long a journal must go without writer requests before it counts as idle. If periodic
/// rolls by the standby are disabled, the value is derived from Hadoop's default roll period.
pub(super) fn idle_after(conf: &Configuration) -> Result<Duration, ConfError> {
    let set = conf.trimmed(keys::LOG_ROLL_PERIOD)?.filter(|text| !text.is_empty());
    let seconds = match set {
        Some(_) => conf.duration_in(keys::LOG_ROLL_PERIOD, TimeUnit::Seconds)?,
        None => 0,
    };
    let seconds = u64::try_from(seconds).ok().filter(|seconds| *seconds > 0);
    let period = Duration::from_secs(seconds.unwrap_or(LOG_ROLL_PERIOD_SECONDS));
    conf.duration_or(keys::IDLE_AFTER, TimeUnit::Milliseconds, period.saturating_mul(PERIODS))
}

/// The default writer timeout from `DFSConfigKeys`, used if no configuration file sets one.
const DEFAULT_WRITER_TIMEOUT: Duration = Duration::from_secs(120);

const DEFAULT_SYNC_INTERVAL: Duration = Duration::from_secs(120);

const TRANSFER_TIMEOUT: Duration = Duration::from_secs(30);

/// The minimum interval. Anything shorter would amount to a busy loop.
const SHORTEST_INTERVAL: Duration = Duration::from_millis(10);

pub(super) fn sync_options(
    conf: &Configuration,
    reserve_bytes: u64,
) -> Result<SyncOptions, ConfError> {
    let millis =
        |key: &str, default: Duration| conf.duration_or(key, TimeUnit::Milliseconds, default);
    let bandwidth = bandwidth(conf, keys::EDITS_TRANSFER_BANDWIDTH, 0)?;
    let elections = millis(keys::NEW_EPOCH_TIMEOUT, DEFAULT_WRITER_TIMEOUT)?;
    let recoveries = millis(keys::ACCEPT_RECOVERY_TIMEOUT, DEFAULT_WRITER_TIMEOUT)?;
    let enabled = conf.boolean_or(keys::ENABLE_SYNC, true)?;
    if let Err(error) = check_journal_addresses(conf) {
        let message = format!("{error}; this node cannot contact the other nodes of that journal");
        conf.note_ignored(error.key().unwrap_or_default(), message);
    }
    Ok(SyncOptions {
        enabled,
        interval: millis(keys::SYNC_INTERVAL, DEFAULT_SYNC_INTERVAL)?.max(SHORTEST_INTERVAL),
        transfer_timeout: socket_timeout(conf, keys::EDITS_TRANSFER_TIMEOUT, TRANSFER_TIMEOUT)?,
        bandwidth,
        reserve_bytes,
        rejoin: conf.boolean_or(keys::SYNC_FORMAT, false)?,
        settle: millis(keys::SYNC_FORMAT_WAIT, elections.max(recoveries))?,
    })
}

/// One week. Bit rot takes months, and checkpoints purge most segments before they are a week old.
const DEFAULT_SCRUB_INTERVAL: Duration = Duration::from_secs(7 * 24 * 3600);

/// 8 MiB/s does not noticeably slow down edit log writes, and covers 675 GiB per day.
const SCRUB_BANDWIDTH: i64 = 8 << 20;

pub(super) fn scrub_options(conf: &Configuration) -> Result<ScrubOptions, ConfError> {
    let interval =
        conf.duration_or(keys::SCRUB_INTERVAL, TimeUnit::Milliseconds, DEFAULT_SCRUB_INTERVAL)?;
    Ok(ScrubOptions {
        interval: (!interval.is_zero()).then(|| interval.max(SHORTEST_INTERVAL)),
        bandwidth: bandwidth(conf, keys::SCRUB_BANDWIDTH, SCRUB_BANDWIDTH)?,
    })
}

/// At 16 MiB/s, an hour of a busy NameNode's edits is read in seconds, with little effect on edit
/// log writes.
const INDEX_BANDWIDTH: i64 = 16 << 20;
const OFF: &str = "off";
const SUFFIX: &str = "-index";

pub(super) fn index_options(
    conf: &Configuration,
    edits_dir: &Path,
    by_nameservice: &BTreeMap<String, PathBuf>,
) -> Result<IndexOptions, SettingsError> {
    let bandwidth = bandwidth(conf, keys::INDEX_BANDWIDTH, INDEX_BANDWIDTH)?;
    Ok(IndexOptions { directory: index_directory(conf, edits_dir, by_nameservice)?, bandwidth })
}

pub(super) fn index_directory(
    conf: &Configuration,
    edits_dir: &Path,
    by_nameservice: &BTreeMap<String, PathBuf>,
) -> Result<Option<PathBuf>, SettingsError> {
    let directory = match conf.trimmed(keys::INDEX_DIR)? {
        Some(off) if off.eq_ignore_ascii_case(OFF) => None,
        Some(configured) => Some(PathBuf::from(configured)),
        None => beside(edits_dir, SUFFIX),
    };
    if let Some(directory) = &directory {
        check(directory, by_nameservice.values().map(PathBuf::as_path).chain([edits_dir]))?;
    }
    Ok(directory)
}

/// Appends a suffix to the name of an edits directory: `/data/jn-index` for `/data/jn`. Returns
/// `None` for the root directory, which has no siblings, and for a relative edits directory, which
/// is rejected later.
pub(super) fn beside(edits_dir: &Path, suffix: &str) -> Option<PathBuf> {
    let mut name = OsString::from(edits_dir.file_name()?);
    name.push(suffix);
    edits_dir.is_absolute().then(|| edits_dir.with_file_name(name))
}

fn check<'a>(
    directory: &Path,
    mut edits_dirs: impl Iterator<Item = &'a Path>,
) -> Result<(), SettingsError> {
    let plain = without_dots(directory);
    let reason = if !directory.is_absolute() {
        "must be an absolute path or \"off\""
    } else if edits_dirs.any(|edits| plain.starts_with(without_dots(edits))) {
        "the path is inside an edits directory, where Hadoop's JournalNode treats every \
         subdirectory as a journal; choose a different directory, or set the key to off"
    } else {
        return Ok(());
    };
    let value = directory.display().to_string();
    Err(SettingsError::Value { key: keys::INDEX_DIR, value, reason })
}

/// Removes `.` and `..` from a path: `/a/../b/.` is `/b`. Links are not followed.
pub(super) fn without_dots(path: &Path) -> PathBuf {
    path.components().fold(PathBuf::new(), |mut plain, component| {
        match component {
            Component::CurDir => {}
            Component::ParentDir => drop(plain.pop()),
            other => plain.push(other),
        }
        plain
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn seconds(pairs: &[(&str, &str)]) -> u64 {
        let conf = hadoop_conf::Configuration::of_pairs(pairs);
        idle_after(&conf).unwrap().as_secs()
    }

    #[test]
    fn a_journal_is_idle_after_two_roll_periods() {
        assert_eq!(seconds(&[]), 240);
        assert_eq!(seconds(&[(keys::LOG_ROLL_PERIOD, "600")]), 1200);
        assert_eq!(seconds(&[(keys::LOG_ROLL_PERIOD, "3m")]), 360);
        assert_eq!(seconds(&[(keys::LOG_ROLL_PERIOD, "-1")]), 240);
        let own = (keys::IDLE_AFTER, "15s");
        assert_eq!(seconds(&[own, (keys::LOG_ROLL_PERIOD, "600")]), 15);
    }

    fn sync(pairs: &[(&str, &str)]) -> SyncOptions {
        let conf = hadoop_conf::Configuration::of_pairs(pairs);
        sync_options(&conf, 7).unwrap()
    }

    #[test]
    fn jn_140_invalid_journalnode_address_is_reported() {
        let dir = ("dfs.namenode.shared.edits.dir", "qjournal://node1:8485;node2:848S/ns");
        let conf = hadoop_conf::Configuration::of_pairs(&[dir]);
        sync_options(&conf, 7).unwrap();
        let finding = hadoop_health::checks::site_files::check(&conf).pop().unwrap();
        assert!(finding.found.contains("node2:848S") && finding.subject == dir.0, "{finding:?}");
        let off = ("dfs.journalnode.enable.sync", "false");
        assert!(!sync(&[dir, off]).enabled);
    }

    #[test]
    fn jn_140_defaults_match_hadoop() {
        let seconds = Duration::from_secs;
        let expected = SyncOptions {
            enabled: true,
            interval: seconds(120),
            transfer_timeout: seconds(30),
            bandwidth: None,
            reserve_bytes: 7,
            rejoin: false,
            settle: seconds(120),
        };
        assert_eq!(sync(&[]), expected);
        let changed = sync(&[
            ("dfs.journalnode.enable.sync", "false"),
            ("dfs.journalnode.sync.interval", "3000"),
            ("dfs.edit.log.transfer.timeout", "5000"),
            ("dfs.edit.log.transfer.bandwidthPerSec", "1000"),
            ("dfs.journalnode.enable.sync.format", "true"),
            ("dfs.journalnode.sync.format.wait", "1000"),
        ]);
        let expected = SyncOptions {
            enabled: false,
            interval: seconds(3),
            transfer_timeout: seconds(5),
            bandwidth: Some(1000),
            reserve_bytes: 7,
            rejoin: true,
            settle: seconds(1),
        };
        assert_eq!(changed, expected);
    }

    #[test]
    fn an_empty_node_waits_for_the_longest_writer_timeout() {
        let settle = |key, value| sync(&[(key, value)]).settle;
        assert_eq!(settle("dfs.qjournal.new-epoch.timeout.ms", "200000").as_secs(), 200);
        assert_eq!(settle("dfs.qjournal.accept-recovery.timeout.ms", "1000").as_secs(), 120);
    }

    fn scrub(pairs: &[(&str, &str)]) -> ScrubOptions {
        let conf = hadoop_conf::Configuration::of_pairs(pairs);
        scrub_options(&conf).unwrap()
    }

    #[test]
    fn scrub_is_weekly_and_throttled_by_default() {
        let default =
            ScrubOptions { interval: Some(DEFAULT_SCRUB_INTERVAL), bandwidth: Some(8 << 20) };
        assert_eq!(scrub(&[]), default);
        let set = scrub(&[(keys::SCRUB_INTERVAL, "3h"), (keys::SCRUB_BANDWIDTH, "1m")]);
        let hours = Duration::from_secs(3 * 3600);
        assert_eq!(set, ScrubOptions { interval: Some(hours), bandwidth: Some(1 << 20) });
    }

    #[test]
    fn zero_disables_the_scrub_and_its_bandwidth_limit() {
        let off = scrub(&[(keys::SCRUB_INTERVAL, "0"), (keys::SCRUB_BANDWIDTH, "0")]);
        assert_eq!(off, ScrubOptions { interval: None, bandwidth: None });
    }

    fn options(pairs: &[(&str, &str)]) -> Result<IndexOptions, SettingsError> {
        let conf = hadoop_conf::Configuration::of_pairs(pairs);
        let own = BTreeMap::from([("ns1".to_owned(), PathBuf::from("/data/ns1"))]);
        index_options(&conf, Path::new("/data/jn/"), &own)
    }

    fn directory(value: &str) -> Option<PathBuf> {
        options(&[(keys::INDEX_DIR, value)]).unwrap().directory
    }

    #[test]
    fn index_is_next_to_the_edits_directory_by_default() {
        let default = IndexOptions {
            directory: Some(PathBuf::from("/data/jn-index")),
            bandwidth: Some(16 << 20),
        };
        assert_eq!(options(&[]).unwrap(), default);
        assert_eq!(directory("/ssd/index"), Some(PathBuf::from("/ssd/index")));
        assert_eq!((directory("off"), directory(" OFF ")), (None, None));
        let fast = options(&[(keys::INDEX_BANDWIDTH, "0")]).unwrap();
        assert_eq!(fast.bandwidth, None);
        assert_eq!(["/", "edits"].map(|edits| beside(Path::new(edits), SUFFIX)), [None, None]);
    }

    #[test]
    fn index_inside_an_edits_directory_is_refused() {
        for inside in ["/data/jn", "/data/jn/index", "/data/ns1/x", "/ssd/../data/./jn/x"] {
            let refused = options(&[(keys::INDEX_DIR, inside)]).unwrap_err().to_string();
            assert!(refused.contains("inside an edits directory"), "{refused}");
        }
        for beside in ["/data", "/data/jn2", "/data/jn/../index"] {
            assert_eq!(directory(beside), Some(PathBuf::from(beside)));
        }
        let relative = options(&[(keys::INDEX_DIR, "index")]).unwrap_err().to_string();
        assert!(relative.contains("absolute"), "{relative}");
    }

    #[test]
    fn a_transfer_timeout_of_0_means_no_timeout() {
        let timeout = sync(&[(keys::EDITS_TRANSFER_TIMEOUT, "0")]).transfer_timeout;
        assert!(timeout > Duration::from_secs(86_400), "{timeout:?}");
    }
}
