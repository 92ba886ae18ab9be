//! Finds out whether the ZKFC of the local NameNode's release would wait for a thread dump.

use std::time::Duration;

use hadoop_conf::HostPort;
use hadoop_process::task;
use tokio::sync::oneshot;
use tokio_util::task::AbortOnDropHandle;

use crate::namenode::{CallOptions, namespace_info};

/// The first release whose ZKFC fetches a thread dump (HDFS-6184).
const FIRST_WITH_THREAD_DUMPS: [u32; 3] = [2, 8, 0];

const QUERY_TIMEOUT: Duration = Duration::from_secs(45);

/// The release that the NameNode's current process has reported.
pub(crate) struct ReportedRelease {
    address: HostPort,
    options: CallOptions,
    query: Option<(oneshot::Receiver<String>, AbortOnDropHandle<()>)>,
    version: Option<String>,
}

impl ReportedRelease {
    pub(crate) fn new(address: HostPort, options: CallOptions) -> Self {
        Self { address, options, query: None, version: None }
    }

    /// Forgets the release, because the NameNode may have been upgraded, and requests it again. The
    /// request runs in the background, so that it delays no health check.
    pub(super) fn refresh(&mut self) {
        let (address, options) = (self.address.clone(), self.options.clone());
        let (sender, receiver) = oneshot::channel();
        let query = task::spawn(async move {
            if let Ok(info) = namespace_info(&address, &options, QUERY_TIMEOUT).await {
                let _ = sender.send(info.software_version);
            }
        });
        (self.query, self.version) = (Some((receiver, AbortOnDropHandle::new(query))), None);
    }

    /// Whether the release is known to have a ZKFC that fetches no thread dump.
    pub(super) fn lacks_thread_dumps(&mut self) -> bool {
        let received = self.query.as_mut().and_then(|(receiver, _)| receiver.try_recv().ok());
        self.version = received.or(self.version.take());
        self.version.as_deref().is_some_and(predates_thread_dumps)
    }
}

/// A vendor may have backported the thread dump, so only Apache's own version numbers count.
fn predates_thread_dumps(version: &str) -> bool {
    let numbers: Result<Vec<u32>, _> = version.split('.').map(str::parse).collect();
    let release = numbers.ok().and_then(|numbers| <[u32; 3]>::try_from(numbers).ok());
    release.is_some_and(|release| release < FIRST_WITH_THREAD_DUMPS)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_apache_releases_before_2_8_lack_the_thread_dump() {
        for version in ["2.7.7", "2.7.0", "2.6.5"] {
            assert!(predates_thread_dumps(version), "{version}");
        }
        let vendors = ["2.6.0-cdh5.16.2", "2.7.3.2.6.5.0-292", "2.7.3-amzn-6", "2.7.3.2"];
        for version in ["2.8.0", "2.10.2", "3.4.3", "2.7", "Unknown", ""].into_iter().chain(vendors)
        {
            assert!(!predates_thread_dumps(version), "{version}");
        }
    }
}
