//! What other crates of this workspace need beyond the public API. Unsupported: it may change in any
//! release.

use crate::overview::OngoingFailover;

/// Returns the time at which `transitionToActive` was sent, if the failover has come that far.
pub fn transition_began_ms(failover: &OngoingFailover) -> Option<u64> {
    failover.transition_began_ms()
}
