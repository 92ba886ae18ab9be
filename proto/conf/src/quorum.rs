//! The size of a quorum, for JournalNodes and for ZooKeeper.

/// Returns the smallest number of servers that is more than half of `servers`.
pub const fn majority(servers: usize) -> usize {
    servers / 2 + 1
}

/// Whether the other servers are too few for a majority if `lost` of all `servers` cannot be used.
pub const fn is_majority_lost(lost: usize, servers: usize) -> bool {
    servers.saturating_sub(lost) < majority(servers)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_majority_is_lost_with_half_of_the_servers() {
        let least_loss = |servers| (0..=servers).find(|lost| is_majority_lost(*lost, servers));
        assert_eq!([1, 2, 3, 4, 5].map(least_loss), [1, 1, 2, 2, 3].map(Some));
    }
}
