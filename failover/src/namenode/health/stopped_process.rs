use std::time::Duration;

use hadoop_common::conf::HostPort;
use tokio::time::{Instant, sleep};

use crate::namenode::NameNodeProcess;

/// The time in the stopped state after which a NameNode counts as not responding.
const STOPPED_TIMEOUT: Duration = Duration::from_secs(8);

/// The interval between two samples of the process's state.
const SAMPLE_INTERVAL: Duration = Duration::from_secs(1);

/// Completes when the local NameNode has been in the stopped state (`T`) for some time.
///
/// No other state shortens the configured timeout. CPU time cannot tell a hang from a safepoint: a
/// deadlocked JVM still uses a little, and a JVM that writes a heap dump may use none.
pub(super) async fn await_stopped_process(address: Option<&HostPort>) -> NameNodeProcess {
    let Some(address) = address else { return std::future::pending().await };
    let mut since = Instant::now();
    sleep(SAMPLE_INTERVAL).await;
    let Ok(process) = NameNodeProcess::find(address).await else {
        return std::future::pending().await;
    };
    let mut last_sample = Instant::now();
    loop {
        // A gap between samples may mean that this process was frozen together with the NameNode.
        if !process.is_stopped() || last_sample.elapsed() > SAMPLE_INTERVAL * 2 {
            since = Instant::now();
        } else if since.elapsed() >= STOPPED_TIMEOUT {
            return process;
        }
        last_sample = Instant::now();
        sleep(SAMPLE_INTERVAL).await;
    }
}
