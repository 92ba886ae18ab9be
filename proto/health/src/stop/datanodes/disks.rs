//! Finds the disks that a DataNode has lost, but whose replicas the NameNode still counts. This
//! module does no I/O.
//!
//! A DataNode formats an empty mount point as a new volume, and reports no failure. The NameNode
//! keeps the old volume in its storage report until it has queued that volume's blocks. The report
//! does not mark the volume, but the node's capacity covers only the volumes of its last heartbeat.
#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

use hadoop_proto::client_protocol::{DataNodeStorageReport, StorageReport};

/// The `StorageTypeProto` of external storage, which the node's capacity does not include.
const PROVIDED: i32 = 5;

/// Whether the NameNode lists a volume that the DataNode's heartbeats no longer mention.
pub(super) fn has_missing_disk(report: &DataNodeStorageReport) -> bool {
    let is_local = |volume: &&StorageReport| volume.storage.storage_type != PROVIDED;
    let capacities = report.volumes.iter().filter(is_local).map(|volume| volume.capacity);
    let listed = capacities.clone().fold(0, u64::saturating_add);
    let excess = listed.saturating_sub(report.node.capacity);
    // The capacity of some file systems varies, and a heartbeat can arrive during the report.
    capacities.filter(|capacity| *capacity > 0).min().is_some_and(|smallest| excess > smallest / 2)
}

#[cfg(test)]
mod tests {
    use hadoop_proto::client_protocol::{DataNodeInfo, Storage};

    use super::*;

    fn is_missing(capacity: u64, volumes: &[(u64, i32)]) -> bool {
        let volume = |&(capacity, storage_type)| StorageReport {
            capacity,
            storage: Storage { storage_type },
        };
        has_missing_disk(&DataNodeStorageReport {
            node: DataNodeInfo { capacity, ..DataNodeInfo::default() },
            volumes: volumes.iter().map(volume).collect(),
        })
    }

    #[test]
    fn a_disk_is_missing_if_the_volumes_exceed_the_capacity_of_the_node() {
        assert!(is_missing(1000, &[(1000, 1), (1000, 1)]));
        assert!(is_missing(1050, &[(1000, 1), (1000, 1), (50, 1)]));
        assert!(is_missing(1000, &[(1000, 1), (50, 2)]));
        assert!(!is_missing(2000, &[(1000, 1), (1000, 1)]));
        assert!(!is_missing(1990, &[(1000, 1), (1000, 1), (0, 1)]));
        assert!(!is_missing(1000, &[(1000, 1), (9000, PROVIDED)]));
        assert!(!is_missing(0, &[]));
    }
}
