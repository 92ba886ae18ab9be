//! Tells a slow NameNode from a hung NameNode, with one call at a time that outlasts the polls.

use std::sync::Arc;
use std::time::{Duration, Instant};

use futures_util::FutureExt;
use hadoop_conf::HostPort;
use hadoop_ipc::client::Identity;
use hadoop_peers::file_system::FileSystemClient;
use hadoop_peers::poll_error::of_call;
use hadoop_peers::refusal::is_busy;
use parking_lot::Mutex;
use tokio::task::JoinHandle;
use tokio::time::sleep;

use crate::model::LateRole;

const BUSY_RETRY_INTERVAL: Duration = Duration::from_secs(5);

/// The probe of one NameNode.
pub(super) struct RoleProbe {
    client: Arc<FileSystemClient>,
    timeout: Duration,
    call: Mutex<Option<RoleCall>>,
}

struct RoleCall {
    task: JoinHandle<Option<LateRole>>,
    previous_result: Option<LateRole>,
}

impl RoleProbe {
    /// Creates a probe for the RPC address that clients use.
    pub(super) fn new(address: &HostPort, identity: Identity, timeout: Duration) -> Self {
        let client = Arc::new(FileSystemClient::new(address, identity, timeout));
        Self { client, timeout, call: Mutex::default() }
    }

    /// Sends a call unless one is in flight. Returns the result of the last completed call, which is
    /// `None` if that call has failed.
    pub(super) fn poll(&self) -> Option<LateRole> {
        let mut call = self.call.lock();
        let call = call.get_or_insert_with(|| self.send(Some(LateRole::Unknown)));
        if let Some(result) = (&mut call.task).now_or_never() {
            *call = self.send(result.ok().flatten());
        }
        call.previous_result
    }

    /// Discards the pending call and the last result.
    pub(super) fn reset(&self) {
        if let Some(call) = self.call.lock().take() {
            call.task.abort();
        }
    }

    fn send(&self, previous_result: Option<LateRole>) -> RoleCall {
        let client = Arc::clone(&self.client);
        let deadline = Instant::now() + self.timeout;
        let task = tokio::spawn(async move {
            loop {
                match client.is_active().await {
                    Ok(true) => return Some(LateRole::Active),
                    Ok(false) => return Some(LateRole::NotActive),
                    Err(error) if is_busy(&error) && Instant::now() < deadline => {}
                    Err(error) => {
                        return of_call(&error).is_restriction().then_some(LateRole::Unknown);
                    }
                }
                sleep(BUSY_RETRY_INTERVAL).await;
            }
        });
        RoleCall { task, previous_result }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_hung_namenode_is_unknown_only_until_the_first_timeout() {
        let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let address =
            HostPort { host: "127.0.0.1".to_owned(), port: listener.local_addr().unwrap().port() };
        let probe = RoleProbe::new(&address, Identity::Claimed(None), Duration::from_millis(100));
        assert_eq!(probe.poll(), Some(LateRole::Unknown));
        let expiry = async {
            while probe.poll().is_some() {
                sleep(Duration::from_millis(10)).await;
            }
        };
        tokio::time::timeout(Duration::from_secs(30), expiry).await.unwrap();
        assert_eq!(probe.poll(), None, "the next call must not hide the outage again");
    }
}
