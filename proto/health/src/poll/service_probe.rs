//! Checks whether an active NameNode serves clients, with `getFileInfo("/")`, and how far it has
//! synced its edit log.
//!
//! A call that waits for the namespace lock occupies one of the NameNode's RPC handlers. Further
//! calls would exhaust the handlers, block health checks and cause a failover. A probe therefore
//! has at most one call in flight, with a very long timeout.

use std::sync::Arc;
use std::time::{Duration, Instant};

use hadoop_conf::HostPort;
use hadoop_ipc::client::{ClientError, Identity};
use hadoop_peers::edit_sync::{EditLogProbe, EditLogState};
use hadoop_peers::file_system::FileSystemClient;
use hadoop_peers::poll_error::{is_access_denied, of_call};
use hadoop_peers::poller::DenialCache;
use hadoop_peers::refusal::is_busy;
use hadoop_peers::state::Polled;
use parking_lot::Mutex;
use tokio::sync::watch;
use tokio::time::timeout;

use crate::model::ServiceCheck;

/// The timeout of the call. It is meant to expire only if the NameNode's host has disappeared.
const CALL_TIMEOUT: Duration = Duration::from_secs(900);

/// How long a check waits for the reply before it reports the call as pending.
const REPLY_TIMEOUT: Duration = Duration::from_millis(700);

/// The time for which a reply is reused. Each call adds a line to the NameNode's audit log.
const REPLY_TTL: Duration = Duration::from_secs(2);

/// The probe of one NameNode.
pub struct ServiceProbe {
    client: Arc<(FileSystemClient, DenialCache)>,
    edit_log: Arc<EditLogProbe>,
    latest: Mutex<Option<ProbeCall>>,
}

#[derive(Clone)]
struct ProbeCall {
    sent: Instant,
    result: watch::Receiver<Option<Polled<()>>>,
}

impl ServiceProbe {
    /// Creates a probe for the RPC address that clients use.
    pub fn new(address: &HostPort, identity: Identity, edit_log: Arc<EditLogProbe>) -> Self {
        let client = FileSystemClient::new(address, identity, CALL_TIMEOUT);
        let client = Arc::new((client, DenialCache::default()));
        Self { client, edit_log, latest: Mutex::default() }
    }

    /// Sends a call unless one is in flight or recent, and waits briefly for its reply. Reads the
    /// state of the edit log meanwhile, because a stall can block that call.
    pub async fn check(&self) -> (Polled<ServiceCheck>, Option<EditLogState>) {
        let ProbeCall { sent, mut result } = self.current_call();
        let reply = async { drop(timeout(REPLY_TIMEOUT, result.wait_for(Option::is_some)).await) };
        let ((), edit_log) = tokio::join!(reply, self.edit_log.read(REPLY_TIMEOUT));
        let check = match result.borrow().clone() {
            Some(result) => result.map(|()| ServiceCheck::Replied),
            None => Ok(ServiceCheck::Waiting { for_ms: sent.elapsed().as_millis() as u64 }),
        };
        (check, edit_log)
    }

    /// Discards the pending call. Use this once the NameNode is known not to be active.
    pub fn reset(&self) {
        *self.latest.lock() = None;
    }

    fn current_call(&self) -> ProbeCall {
        let mut latest = self.latest.lock();
        latest.take_if(|call| call.result.borrow().is_some() && call.sent.elapsed() >= REPLY_TTL);
        latest.get_or_insert_with(|| self.send()).clone()
    }

    fn send(&self) -> ProbeCall {
        let (sender, result) = watch::channel(None);
        let shared = Arc::clone(&self.client);
        tokio::spawn(async move {
            let (client, denials) = &*shared;
            let call = async {
                match client.exists("/").await {
                    // An exception also counts as a reply, unless the call was not executed.
                    Err(error)
                        if is_access_denied(&error)
                            || is_busy(&error)
                            || !matches!(error, ClientError::Remote(_)) =>
                    {
                        Err(of_call(&error))
                    }
                    _ => Ok(()),
                }
            };
            tokio::select! {
                result = denials.call(call) => drop(sender.send(Some(result))),
                () = sender.closed() => {}
            }
        });
        ProbeCall { sent: Instant::now(), result }
    }
}

#[cfg(test)]
mod tests {
    use std::io::Read;

    use super::*;

    #[tokio::test]
    async fn a_namenode_that_does_not_reply_gets_each_call_only_once() {
        let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let address =
            HostPort { host: "127.0.0.1".to_owned(), port: listener.local_addr().unwrap().port() };
        let edit_log = Arc::new(EditLogProbe::new(&address, Identity::Claimed(None)));
        let probe = ServiceProbe::new(&address, Identity::Claimed(None), edit_log);
        let mut waited_ms = 0;
        while waited_ms <= REPLY_TTL.as_millis() as u64 + 1000 {
            let Ok(ServiceCheck::Waiting { for_ms }) = probe.check().await.0 else { panic!() };
            assert!(for_ms > waited_ms);
            waited_ms = for_ms;
        }
        let mut received = String::new();
        for mut connection in listener.incoming().take(2).map(Result::unwrap) {
            let mut buffer = vec![0; 4096];
            let length = connection.read(&mut buffer).unwrap();
            received += &String::from_utf8_lossy(&buffer[..length]);
        }
        for method in ["getFileInfo", "getCurrentEditLogTxid", "getServerDefaults"] {
            assert_eq!(received.matches(method).count(), 1, "{method}");
        }
    }
}
