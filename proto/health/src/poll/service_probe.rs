//! Checks whether an active NameNode serves clients, with `getFileInfo("/")`, and how far it has
//! synced its edit log.
//!
//! A call that waits for the namespace lock occupies one of the NameNode's RPC handlers. Further
//! calls would exhaust the handlers, block health checks and cause a failover. A probe therefore
//! has at most one call in flight, with a very long timeout.

use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

use hadoop_conf::HostPort;
use hadoop_ipc::client::{ClientError, Identity};
use hadoop_peers::file_system::FileSystemClient;
use hadoop_peers::poll_error::{is_access_denied, of_call};
use hadoop_peers::poller::DenialCache;
use hadoop_peers::refusal::is_busy;
use hadoop_peers::state::Polled;
use parking_lot::Mutex;
use tokio::sync::watch;
use tokio::time::timeout;

use crate::model::{ServiceCheck, Stall};

/// The timeout of the call. It is meant to expire only if the NameNode's host has disappeared.
const CALL_TIMEOUT: Duration = Duration::from_secs(900);

/// How long a check waits for the reply before it reports the call as pending.
const REPLY_TIMEOUT: Duration = Duration::from_millis(700);

/// The time for which a reply is reused. Each call adds a line to the NameNode's audit log.
const REPLY_TTL: Duration = Duration::from_secs(2);

/// A NameNode that replies within this time counts as serving.
const STALL_TIMEOUT: Duration = Duration::from_millis(Stall::NO_REPLY_THRESHOLD_MS);

/// The probe of one NameNode.
pub struct ServiceProbe {
    /// The client, and the denials of each of the two methods.
    client: Arc<(FileSystemClient, [DenialCache; 2])>,
    latest: Mutex<Option<ProbeCall>>,
}

#[derive(Clone)]
struct ProbeCall {
    sent: Instant,
    /// When `getFileInfo` returned, and the request for the synced transaction was sent.
    replied: Arc<OnceLock<Instant>>,
    /// The reply, with the last synced transaction if the caller may read it.
    result: watch::Receiver<Option<Polled<Option<u64>>>>,
}

impl ServiceProbe {
    /// Creates a probe for the RPC address that clients use.
    pub fn new(address: &HostPort, identity: Identity) -> Self {
        let client = FileSystemClient::new(address, identity, CALL_TIMEOUT);
        Self { client: Arc::new((client, Default::default())), latest: Mutex::default() }
    }

    /// Sends a call unless one is in flight or recent, and waits briefly for its reply.
    pub async fn check(&self) -> Polled<ServiceCheck> {
        let ProbeCall { sent, replied, mut result } = self.current_call();
        let _ = timeout(REPLY_TIMEOUT, result.wait_for(Option::is_some)).await;
        let result = result.borrow().clone();
        let replied = replied.get().copied();
        let wait = replied.unwrap_or(sent).elapsed();
        match result {
            Some(result) => result.map(|_| ServiceCheck::Replied),
            None if replied.is_some_and(|at| wait.max(at - sent) < STALL_TIMEOUT) => {
                Ok(ServiceCheck::Replied)
            }
            None => Ok(ServiceCheck::Waiting { for_ms: wait.as_millis() as u64 }),
        }
    }

    /// Returns the last synced transaction, as of the latest [`Self::check`].
    pub fn synced_txid(&self) -> Option<u64> {
        self.latest.lock().as_ref()?.result.borrow().clone()?.ok()?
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
        let call = ProbeCall { sent: Instant::now(), replied: Arc::default(), result };
        let replied = Arc::clone(&call.replied);
        tokio::spawn(async move {
            let (client, [denials, sync_denials]) = &*shared;
            let synced = async { client.synced_txid().await.map_err(|error| of_call(&error)) };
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
                    Err(_) => Ok(None),
                    Ok(_) => {
                        replied.get_or_init(Instant::now);
                        Ok(sync_denials.call(synced).await.ok().filter(|txid| *txid > 0))
                    }
                }
            };
            tokio::select! {
                result = denials.call(call) => drop(sender.send(Some(result))),
                () = sender.closed() => {}
            }
        });
        call
    }
}

#[cfg(test)]
mod tests {
    use std::io::Read;

    use super::*;

    #[tokio::test]
    async fn a_namenode_that_does_not_reply_gets_one_call_only() {
        let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let address =
            HostPort { host: "127.0.0.1".to_owned(), port: listener.local_addr().unwrap().port() };
        let probe = ServiceProbe::new(&address, Identity::Claimed(None));
        let mut waited_ms = 0;
        while waited_ms <= REPLY_TTL.as_millis() as u64 + 1000 {
            let Ok(ServiceCheck::Waiting { for_ms }) = probe.check().await else { panic!() };
            assert!(for_ms > waited_ms);
            waited_ms = for_ms;
        }
        let mut received = vec![0; 4096];
        let length = listener.accept().unwrap().0.read(&mut received).unwrap();
        assert_eq!(String::from_utf8_lossy(&received[..length]).matches("getFileInfo").count(), 1);
    }
}
