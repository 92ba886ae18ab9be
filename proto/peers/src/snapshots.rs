//! Facts about HDFS snapshots that the archiver and `zkfc-rs doctor` share.

/// The name prefix of the archiver's snapshots.
pub const SNAPSHOT_PREFIX: &str = "journalnode-";

/// Returns a warning if deleting a snapshot can corrupt the namespace in this release of Hadoop.
///
/// The fix for HDFS-13101 introduced HDFS-15012 and HDFS-15313. The ranges follow the published
/// sources of `DirectoryWithSnapshotFeature`. A vendor's release may have the fixes earlier.
///
/// The archiver's deletions trigger HDFS-16972 if an older snapshot remains, such as an operator's.
/// On 3.3.6, this history marks the live file `/f` as deleted: take that older snapshot, rename
/// `a/b`, take the archiver's snapshot, rename `a`, move `a/b/c/f` to `/f`, delete `a`, and delete
/// the archiver's snapshot.
pub fn snapshot_bug_warning(version: &str) -> Option<String> {
    let mut numbers = version.split(['.', '-']).map_while(|number| number.parse::<u32>().ok());
    let Some(((major, minor), patch)) = numbers.next().zip(numbers.next()).zip(numbers.next())
    else {
        return Some(format!(
            "it is unknown whether Hadoop {version:?} can delete snapshots safely"
        ));
    };
    let bug = match (major, minor, patch) {
        (2, ..=9, _) | (3, 0, _) | (3, 1, ..=2) | (3, 2, 0) => {
            "can corrupt the fsimage (HDFS-13101)"
        }
        (2, 10, 0) | (3, 1, 3) | (3, 2, 1) => {
            "can produce an edit log that no NameNode loads (HDFS-15012)"
        }
        (3, 3, 0) => "can remove files that are still in use (HDFS-15313)",
        (2, _, _) | (3, ..=3, _) => "can treat files that are in use as deleted (HDFS-16972)",
        _ => return None,
    };
    Some(format!(
        "in Apache Hadoop {version}, deleting a snapshot {bug}; Hadoop 3.4.0 has the fixes"
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_releases_without_the_fixes_get_a_warning() {
        for (version, issue) in [
            ("2.7.7", "13101"),
            ("3.1.1.3.1.5.0-152", "13101"),
            ("3.2.1", "15012"),
            ("3.3.0", "15313"),
            ("2.10.2", "16972"),
            ("3.1.4", "16972"),
            ("3.2.4", "16972"),
            ("3.3.6", "16972"),
            ("Unknown", "unknown whether"),
        ] {
            assert!(snapshot_bug_warning(version).unwrap().contains(issue), "{version}");
        }
        for version in ["3.4.0", "3.4.3", "3.5.0", "4.0.0-SNAPSHOT"] {
            assert_eq!(snapshot_bug_warning(version), None);
        }
    }
}
