//! The daemons read only those named fields of `/proc` that the kernel of CentOS 7 has.
//! `tests/src/lab/old_kernel_uses.h` lists the checked files.

use std::collections::BTreeSet;
use std::fs;

use super::{files_below, root};

/// These fields are in `fs/proc/` of RHEL 7.3's kernel.
const CHECKED_FIELDS: [&str; 11] = [
    "MemFree",
    "MemTotal",
    "ShdPnd",
    "SigIgn",
    "State",
    "SwapFree",
    "SwapTotal",
    "Threads",
    "VmHWM",
    "VmRSS",
    "VmSize",
];

#[test]
fn every_named_field_of_proc_has_been_checked() {
    let read = |path| fs::read_to_string(path).unwrap();
    let this_kernel = read("/proc/self/status") + &read("/proc/meminfo");
    let folders = ["proto", "journalnode/src", "failover/src"];
    let files = folders.iter().flat_map(|folder| files_below(&root().join(folder), ".rs"));
    let readers: String = files
        .map(|file| fs::read_to_string(file).unwrap())
        .map(|text| text.split("#[cfg(test)]\nmod tests {").next().unwrap().to_owned())
        .filter(|text| text.contains("\"/proc/") || text.contains("cat /proc/"))
        .collect();
    let used: BTreeSet<_> = this_kernel
        .lines()
        .filter_map(|line| Some(line.split_once(':')?.0))
        .filter(|name| ['"', ':'].iter().any(|end| readers.contains(&format!("\"{name}{end}"))))
        .collect();
    assert_eq!(used, CHECKED_FIELDS.into());
}
