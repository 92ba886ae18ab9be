//! Recognizes the exceptions with which Hadoop's servers refuse a call. A NameNode that is not active
//! and a NameNode that is busy use the same two classes, so only the message shows the difference.

use std::time::Duration;

use hadoop_ipc::call::class_name::{RETRIABLE, STANDBY};
use hadoop_ipc::client::ClientError;
use tokio::time::sleep;

const BUSY_RETRIES: usize = 10;
const BUSY_RETRY_INTERVAL: Duration = Duration::from_millis(50);

/// Whether a server has rejected a call without executing it, because its call queue is full.
pub fn is_busy(error: &ClientError) -> bool {
    let ClientError::Remote(remote) = error else { return false };
    [STANDBY, RETRIABLE].contains(&&*remote.exception.class)
        && is_busy_message(&remote.exception.message)
}

/// Whether the message of a `StandbyException` or `RetriableException` reports a full call queue.
pub fn is_busy_message(message: &str) -> bool {
    message.contains("too busy")
}

/// Whether a NameNode has refused a call because it is standby or is starting.
pub fn is_not_active(error: &ClientError) -> bool {
    let ClientError::Remote(remote) = error else { return false };
    match &*remote.exception.class {
        STANDBY => !is_busy(error),
        RETRIABLE => remote.exception.message.contains("still not started"),
        _ => false,
    }
}

/// Whether a JournalNode has refused a call because it lacks the journal.
pub fn is_not_formatted(error: &ClientError) -> bool {
    let ClientError::Remote(remote) = error else { return false };
    remote.exception.simple_name() == "JournalNotFormattedException"
}

/// Whether a JournalNode has already promised the requested epoch or a higher one. Hadoop throws a
/// plain `IOException` (`Journal.newEpoch`).
pub fn is_stale_epoch(error: &ClientError) -> bool {
    let ClientError::Remote(remote) = error else { return false };
    remote.exception.message.contains("<= last promise")
}

/// Makes a call, and repeats it for half a second while the server is busy.
pub async fn retry_while_busy<T, F>(call: impl Fn() -> F) -> Result<T, ClientError>
where
    F: Future<Output = Result<T, ClientError>>,
{
    for _ in 0..BUSY_RETRIES {
        match call().await {
            Err(error) if is_busy(&error) => {}
            result => return result,
        }
        sleep(BUSY_RETRY_INTERVAL).await;
    }
    call().await
}

#[cfg(test)]
mod tests {
    use hadoop_ipc::call::RpcException;
    use hadoop_ipc::client::RemoteException;

    use super::*;

    #[test]
    fn only_a_statement_about_the_role_means_not_active() {
        for (class, message, expected) in [
            (RETRIABLE, "Server too busy", (true, false)),
            (RETRIABLE, "Server is too busy.", (true, false)),
            (STANDBY, "Server too busy - disconnect and failover", (true, false)),
            (RETRIABLE, "SafeModeException: Log not rolled.", (false, false)),
            (RETRIABLE, "NameNode still not started", (false, true)),
            (STANDBY, "Operation category READ is not supported in state standby", (false, true)),
        ] {
            let exception = RpcException::new(class, message);
            let error =
                ClientError::Remote(RemoteException { exception, code: None, fatal: false });
            assert_eq!((is_busy(&error), is_not_active(&error)), expected, "{message}");
        }
    }
}
