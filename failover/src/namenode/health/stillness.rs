use std::time::Duration;

use hadoop_common::conf::HostPort;
use tokio::task::spawn_blocking;
use tokio::time::{Instant, sleep};

use crate::namenode::NameNodeProcess;

/// The time after which a NameNode that does nothing at all is dead.
const STILL_FOR: Duration = Duration::from_secs(8);

/// The time between two samples of its process. A longer one proves nothing: this process may have
/// stood still, too.
const SAMPLE_INTERVAL: Duration = Duration::from_secs(1);

/// Completes if the local NameNode has done nothing for some time: no thread used a processor or
/// waited for a disk. One that collects garbage, or waits for a slow disk, has all the time of the
/// configured limit. So has one whose process cannot be seen.
pub(super) async fn stillness(address: Option<&HostPort>) {
    let Some(address) = address.cloned() else { return std::future::pending().await };
    sleep(SAMPLE_INTERVAL).await;
    let found = spawn_blocking(move || NameNodeProcess::find(&address)).await;
    let Ok(Ok(process)) = found else { return std::future::pending().await };
    let (mut still_since, mut last_sample, mut work) = (Instant::now(), Instant::now(), None);
    while still_since.elapsed() < STILL_FOR {
        sleep(SAMPLE_INTERVAL).await;
        let now = process.work();
        if now.is_none() || now != work || last_sample.elapsed() > SAMPLE_INTERVAL * 2 {
            (still_since, work) = (Instant::now(), now);
        }
        last_sample = Instant::now();
    }
}
