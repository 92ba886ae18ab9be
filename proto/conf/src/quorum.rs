//! The size of a quorum, for JournalNodes and for ZooKeeper.

/// Returns the smallest number of servers that is more than half of `servers`.
pub const fn majority(servers: usize) -> usize {
    servers / 2 + 1
}
