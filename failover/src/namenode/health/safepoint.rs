//! The additional time that a NameNode gets after a health check has timed out.
//!
//! After a health check has timed out, the ZKFC of Hadoop 2.8 and later fetches a thread dump before it
//! releases the lock. A JVM at a safepoint cannot respond, so a GC pause may outlast the health check's timeout by
//! the thread dump's timeout without the NameNode being killed.

use std::time::Duration;

use hadoop_conf::HostPort;

use crate::namenode::{
    NameNode, NameNodeProcess, ThreadDump, ThreadDumpError, longest_transition, transition_deadline,
};

/// The timeout of the health check that follows the wait.
const LAST_CHECK_TIMEOUT: Duration = Duration::from_millis(250);

/// The time by which the default timeout of a transition exceeds that of a health check.
const TRANSITION_TIMEOUT: Duration = Duration::from_secs(15);

/// Waits for as long as the NameNode appears to work on a transition, and returns whether it then passes
/// a health check. A new controller cannot know whether the previous process has begun a transition.
pub(super) async fn completes_transition(namenode: &NameNode, process: Option<&HostPort>) -> bool {
    let Some(address) = process else { return false };
    let is_running =
        NameNodeProcess::find(address).await.is_ok_and(|process| !process.is_stopped());
    if !is_running {
        return false;
    }
    tokio::select! {
        biased;
        health = namenode.monitor_health(longest_transition(TRANSITION_TIMEOUT)) => health.is_ok(),
        _ = transition_deadline(address, TRANSITION_TIMEOUT) => false,
    }
}

/// Waits until the NameNode's web server reacts in any way or the request times out, and returns
/// whether the NameNode then passes a health check. That check also passes if the timeout was caused
/// by a stall of the controller.
pub(super) async fn recovers_after_timeout(
    namenode: &NameNode,
    web_servers: &[ThreadDump],
) -> bool {
    for server in web_servers {
        if !matches!(server.fetch().await, Err(ThreadDumpError::Connect(_))) {
            break;
        }
    }
    namenode.monitor_health(LAST_CHECK_TIMEOUT).await.is_ok()
}
