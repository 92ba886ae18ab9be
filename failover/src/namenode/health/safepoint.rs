//! The additional time that a NameNode gets if its whole JVM is paused.
//!
//! After a health check has timed out, Hadoop's ZKFC fetches a thread dump before it releases the
//! lock. A JVM at a safepoint cannot respond, so a GC pause may outlast the health check's timeout by
//! the thread dump's timeout without the NameNode being killed.

use hadoop_common::conf::HostPort;

use crate::namenode::{NameNodeProcess, ThreadDump, ThreadDumpError};

/// Completes when the NameNode's web server reacts in any way, or when the request has timed out.
/// Completes at once if a signal has suspended the process, because that is not a GC pause.
pub(super) async fn await_end_of_safepoint(process: Option<&HostPort>, web_servers: &[ThreadDump]) {
    if let Some(address) = process
        && NameNodeProcess::find(address).await.is_ok_and(|process| process.is_stopped())
    {
        return;
    }
    for server in web_servers {
        if !matches!(server.fetch().await, Err(ThreadDumpError::Connect(_))) {
            return;
        }
    }
}
