//! The lock and the breadcrumb of an election, and the session through which they are stored.
//!
//! A session that has taken the lock holds it until the session ends.

pub(crate) mod history;
pub mod ledger;
mod ledger_api;
pub mod zookeeper;

use std::time::Duration;

use self::zookeeper::ZooKeeperSession;

pub use crate::engine::{Breadcrumb, LockError, SessionEvent, SessionId};
pub use crate::settings::acl::{AclEntry, AuthEntry, BadAcl, BadAuth};

/// Formats an ACL without its password hashes, which are unsalted and therefore easy to crack.
pub(crate) fn redact_acl(acl: &[AclEntry]) -> String {
    let redact = |entry: &AclEntry| match entry.id.split_once(':') {
        Some((user, _)) if entry.scheme != "ip" => {
            AclEntry { id: format!("{user}:…"), ..entry.clone() }.to_string()
        }
        _ => entry.to_string(),
    };
    acl.iter().map(redact).collect::<Vec<_>>().join(",")
}

/// Returns whether a session is valid. If the last confirmation is too old, this first waits for
/// one more response, because a slow ensemble leaves gaps between its confirmations.
pub(crate) async fn confirm_session(session: Option<&ZooKeeperSession>) -> bool {
    let Some(session) = session else { return false };
    let is_valid = || !session.validity_left().is_zero();
    is_valid()
        || with_retries(session.timeout(), || session.read_lock()).await.is_ok() && is_valid()
}

/// Repeats an idempotent request that has failed, so that the loss of one server does not end a
/// failover. No attempt starts later than one session timeout after the first attempt.
pub(crate) async fn with_retries<T, E, R: Future<Output = Result<T, E>>>(
    session_timeout: Duration,
    request: impl Fn() -> R,
) -> Result<T, E> {
    const RETRIES: u32 = 2;
    let begun = tokio::time::Instant::now();
    for _ in 0..RETRIES {
        let result = request().await;
        if result.is_ok() || begun.elapsed() >= session_timeout {
            return result;
        }
    }
    request().await
}

/// The owner of the lock.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct LockOwner {
    /// The session that owns the lock.
    pub session: SessionId,
    /// The version of the lock: the number of writes since its creation.
    pub version: i32,
    /// The transaction that created the lock. It distinguishes successive locks of one session.
    pub czxid: i64,
}

impl LockOwner {
    /// The data version of a lock znode that has been marked for takeover. A new znode has version
    /// 0, and marking it is the only write.
    pub(crate) const MARKED: i32 = 1;
}

impl SessionEvent {
    /// Whether this is the last event of the session.
    pub fn is_final(self) -> bool {
        matches!(self, Self::Expired | Self::AuthFailed)
    }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_request_is_repeated_after_a_lost_server_but_not_throughout_an_outage() {
        for (failures, seconds, expected) in
            [(0, 0, Ok(1)), (1, 7, Ok(2)), (2, 0, Ok(3)), (9, 0, Err(3)), (9, 10, Err(1))]
        {
            let attempts = Cell::new(0);
            let request = || async {
                tokio::time::sleep(Duration::from_secs(seconds)).await;
                attempts.set(attempts.get() + 1);
                if attempts.get() > failures { Ok(attempts.get()) } else { Err(attempts.get()) }
            };
            assert_eq!(with_retries(Duration::from_secs(10), request).await, expected);
        }
    }
}
