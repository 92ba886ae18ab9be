//! Finds out whether a local JVM is in a GC pause, in which it answers no request.
//!
//! HotSpot keeps its performance counters in a memory-mapped file, which `jstat` also reads. The file
//! does not exist under `-XX:+PerfDisableSharedMem` or `-XX:-UsePerfData`.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::Read;
use std::os::unix::fs::{MetadataExt, OpenOptionsExt};

use rustix::fs::OFlags;

const MAGIC: [u8; 4] = [0xca, 0xfe, 0xc0, 0xc0];

/// The JVM's limit for `-XX:PerfDataMemorySize`.
const MAX_FILE_BYTES: u64 = 2 << 20;

/// Returns `false` if the counters cannot be read.
pub(super) fn is_in_gc_pause(pid: i32) -> bool {
    read_file(pid).and_then(|file| is_collecting(&file)).unwrap_or(false)
}

/// Anyone can create files in `/tmp`, so only a regular file of the JVM's own user counts.
fn read_file(pid: i32) -> Option<Vec<u8>> {
    let owner = fs::metadata(format!("/proc/{pid}")).ok()?.uid();
    let maps = fs::read_to_string(format!("/proc/{pid}/maps")).ok()?;
    let path = maps.lines().find_map(|line| line.find("/tmp/hsperfdata_").map(|at| &line[at..]))?;
    let flags = (OFlags::NOFOLLOW | OFlags::NONBLOCK).bits().cast_signed();
    let file = File::options()
        .read(true)
        .custom_flags(flags)
        .open(format!("/proc/{pid}/root{path}"))
        .ok()?;
    file.metadata().ok().filter(|found| found.is_file() && found.uid() == owner)?;
    let mut bytes = Vec::new();
    file.take(MAX_FILE_BYTES).read_to_end(&mut bytes).ok()?;
    Some(bytes)
}

/// A collector is in a pause if it has entered one since it last left one.
fn is_collecting(file: &[u8]) -> Option<bool> {
    let counters = counters(file)?;
    Some(counters.iter().any(|(name, entered)| {
        let collector =
            name.strip_prefix("sun.gc.collector.").and(name.strip_suffix(".lastEntryTime"));
        let left =
            collector.and_then(|collector| counters.get(&*format!("{collector}.lastExitTime")));
        left.is_some_and(|left| entered > left)
    }))
}

/// Returns the counters of type `long`. The file has the byte order of this machine.
fn counters(file: &[u8]) -> Option<BTreeMap<&str, i64>> {
    let int = |bytes: &[u8], at: usize| {
        usize::try_from(i32::from_ne_bytes(*bytes.get(at..)?.first_chunk()?)).ok()
    };
    file.strip_prefix(&MAGIC)?;
    let mut rest = file.get(int(file, 24)?..)?;
    let mut counters = BTreeMap::new();
    for _ in 0..int(file, 28)? {
        let (entry, next) = rest.split_at_checked(int(rest, 0).filter(|length| *length > 0)?)?;
        if entry.get(12) == Some(&b'J') {
            let name = std::ffi::CStr::from_bytes_until_nul(entry.get(int(entry, 4)?..)?).ok()?;
            let value = i64::from_ne_bytes(*entry.get(int(entry, 16)?..)?.first_chunk()?);
            counters.insert(name.to_str().ok()?, value);
        }
        rest = next;
    }
    Some(counters)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn file(counters: &[(&str, i64)]) -> Vec<u8> {
        let int = |value: usize| (value as i32).to_ne_bytes();
        let mut file = [&MAGIC[..], &[0; 20], &int(32), &int(counters.len())].concat();
        for (name, value) in counters {
            let data = 21 + name.len();
            let head = [int(data + 8), int(20), int(0), *b"J\0\0\0", int(data)].concat();
            file.extend([&head[..], name.as_bytes(), &[0], &value.to_ne_bytes()].concat());
        }
        file
    }

    #[test]
    fn a_pause_lasts_from_a_collectors_entry_to_its_exit() {
        let collector = |entered, left| {
            file(&[
                ("sun.gc.collector.0.lastEntryTime", 1),
                ("sun.gc.collector.0.lastExitTime", 2),
                ("sun.gc.collector.1.lastEntryTime", entered),
                ("sun.gc.collector.1.lastExitTime", left),
            ])
        };
        let pausing = collector(9, 4);
        assert_eq!(is_collecting(&pausing), Some(true));
        assert_eq!(is_collecting(&collector(3, 4)), Some(false));
        assert!((0..pausing.len()).all(|length| is_collecting(&pausing[..length]).is_none()));
    }
}
