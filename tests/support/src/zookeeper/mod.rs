//! A deterministic ZooKeeper ensemble that speaks the real protocol, so that the real client runs.
//!
//! All servers share one tree, so no server ever lags. ACLs are stored but not enforced. SASL and
//! sequential znodes are not supported.

mod connection;
mod ensemble;
mod requests;
mod transaction_log;
mod tree;
mod wire;

use std::collections::BTreeSet;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures_util::stream::{FuturesUnordered, StreamExt};
use hadoop_ipc::net::TcpListener;
use parking_lot::{Mutex, MutexGuard};
use tokio::sync::Notify;
use tokio::time::{Instant, timeout_at};

use ensemble::EnsembleState;

/// The data and the metadata of a znode.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ZnodeSnapshot {
    /// The data of the znode.
    pub data: Bytes,
    /// The session that owns the znode, if the znode is ephemeral.
    pub session: Option<i64>,
    /// The number of changes of the data.
    pub version: i32,
    /// The transaction that last changed the data.
    pub mzxid: i64,
}

/// A handle to an ensemble. Run [`lead`](Self::lead) once, and [`serve`](Self::serve) per server.
#[derive(Clone, Debug)]
pub struct SimulatedEnsemble {
    state: Arc<Mutex<EnsembleState>>,
    /// Wakes the leader.
    leader: Arc<Notify>,
}

impl SimulatedEnsemble {
    /// Returns an empty ensemble with a quorum. Session timeouts are limited to 2 to 20 ticks.
    pub fn new(tick: Duration) -> Self {
        Self { state: Arc::new(Mutex::new(EnsembleState::new(tick))), leader: Arc::default() }
    }

    /// Runs one server forever. It spawns no tasks, so it is frozen while it is not polled.
    pub async fn serve(self, listener: TcpListener) {
        let mut connections = FuturesUnordered::new();
        loop {
            tokio::select! {
                biased;
                Some(()) = connections.next() => {}
                accepted = listener.accept() => if let Ok((stream, peer)) = accepted {
                    connections.push(connection::relay(&self, stream, peer.ip()));
                },
            }
        }
    }

    /// Runs the leader forever. The leader executes the requests of all servers, and expires
    /// sessions at every tick while there is a quorum.
    ///
    /// Only the leader reads the clock, because the instants of different simulated hosts are not
    /// comparable. The other methods can therefore be called on any host, or outside a runtime.
    pub async fn lead(self) {
        let started = Instant::now();
        let offset = self.state().now;
        loop {
            let next_step = self.state().step(offset + started.elapsed());
            let deadline = started + next_step.saturating_sub(offset);
            let _ = timeout_at(deadline, self.leader.notified()).await;
        }
    }

    /// Without a quorum, the servers close all connections and no session times out. When the
    /// quorum returns, every session's timeout restarts, as it does under a new leader.
    pub fn set_quorum(&self, has_quorum: bool) {
        let mut state = self.state();
        if state.has_quorum != has_quorum {
            state.has_quorum = has_quorum;
            state.connections.clear();
            state.sessions.values_mut().for_each(|session| session.deadline = None);
            self.leader.notify_one();
        }
    }

    /// A frozen leader does nothing, but time passes. When the leader runs again, it expires all
    /// overdue sessions.
    pub fn set_frozen(&self, is_frozen: bool) {
        if std::mem::replace(&mut self.state().is_frozen, is_frozen) != is_frozen {
            self.leader.notify_one();
        }
    }

    /// Sets the time that the servers need to sync their transaction logs.
    pub fn set_sync_duration(&self, duration: Duration) {
        self.state().log.sync_duration = duration;
    }

    /// Whether the ensemble responds to requests.
    pub fn is_serving(&self) -> bool {
        let state = self.state();
        state.has_quorum && !state.is_frozen
    }

    /// Replaces the leader with a server whose clock is ahead by `clock_offset`.
    pub fn elect_leader(&self, clock_offset: Duration) {
        self.set_quorum(false);
        self.state().clock_offset = clock_offset;
        self.state().tree.begin_epoch();
        self.set_quorum(true);
    }

    /// Expires the host's sessions immediately.
    pub fn expire_sessions_of(&self, host: IpAddr) {
        self.state().expire(|session| session.host == host);
    }

    /// Reports the host's sessions as expired, but keeps their znodes until the sessions time out.
    /// A leader does this if it loses its quorum before the expiry is committed.
    pub fn report_expiry_to(&self, host: IpAddr) {
        for session in self.state().sessions.values_mut() {
            session.seems_expired |= session.host == host;
        }
        self.disconnect(host);
    }

    /// Tells the host's connected clients that their authentication has failed.
    pub fn reject_credentials_of(&self, host: IpAddr) {
        const AUTH_XID: i32 = -4;
        let state = self.state();
        for (id, _) in state.connections.iter().filter(|(_, connection)| connection.host == host) {
            state.send(*id, wire::response(AUTH_XID, 0, Err(wire::ErrorCode::AuthFailed)));
        }
    }

    /// Whether the host has a session.
    pub fn has_session_of(&self, host: IpAddr) -> bool {
        self.state().sessions.values().any(|session| session.host == host)
    }

    /// Returns the znode, if it exists.
    pub fn znode(&self, path: &str) -> Option<ZnodeSnapshot> {
        let tree::Znode { data, owner, version, mzxid, .. } =
            self.state().tree.get(path).ok()?.clone();
        Some(ZnodeSnapshot { data, session: owner, version, mzxid })
    }

    /// Closes the host's connections. The sessions survive.
    pub fn disconnect(&self, host: IpAddr) {
        self.state().connections.retain(|_, connection| connection.host != host);
    }

    /// If armed, the ensemble executes the host's next `create`, `delete`, `setData` or `multi`,
    /// and closes the connection instead of responding.
    pub fn lose_next_write_response(&self, host: IpAddr, is_armed: bool) {
        arm(&mut self.state().responses_to_lose, host, is_armed);
    }

    /// If armed, the host's next watch that fires for the path is removed without a notification.
    pub fn lose_next_notification(&self, host: IpAddr, path: &str, is_armed: bool) {
        arm(&mut self.state().notifications_to_lose, (host, path.to_owned()), is_armed);
    }

    /// Returns the number of notifications that were deliberately not sent to the host.
    pub fn lost_notifications(&self, host: IpAddr) -> usize {
        self.state().lost_notifications.get(&host).copied().unwrap_or(0)
    }

    /// Returns the host of each open connection that watches the path. A connection to a frozen
    /// server counts as open until its session moves or expires.
    pub fn watchers(&self, path: &str) -> Vec<IpAddr> {
        let state = self.state();
        let all = state.connections.values();
        all.filter(|connection| connection.watches.iter().any(|(_, watched)| watched == path))
            .map(|connection| connection.host)
            .collect()
    }

    /// Returns the data of the znode, if the znode exists.
    pub fn data(&self, path: &str) -> Option<Bytes> {
        Some(self.state().tree.get(path).ok()?.data.clone())
    }

    /// Returns the host of the session that owns the ephemeral znode.
    pub fn owner(&self, path: &str) -> Option<IpAddr> {
        let state = self.state();
        Some(state.sessions.get(&state.tree.get(path).ok()?.owner?)?.host)
    }

    /// Creates the znode with its ancestors, or overwrites its data, and fires the watches.
    ///
    /// # Panics
    ///
    /// Panics if the path is invalid, or if an ancestor is ephemeral.
    pub fn put(&self, path: &str, data: &[u8]) {
        let result = self.state().transact(|tree| tree.put(path, Bytes::copy_from_slice(data)));
        assert_eq!(result, Ok(()), "cannot write the znode {path}");
    }

    /// Deletes the znode with its descendants, and fires the watches.
    pub fn remove(&self, path: &str) {
        let prefix = format!("{}/", path.trim_end_matches('/'));
        self.state().transact(|tree| {
            tree.delete_all(|other, _| other == path || other.starts_with(&prefix));
        });
    }

    fn state(&self) -> MutexGuard<'_, EnsembleState> {
        self.state.lock()
    }
}

fn arm<T: Ord>(faults: &mut BTreeSet<T>, fault: T, is_armed: bool) {
    if is_armed {
        faults.insert(fault);
    } else {
        faults.remove(&fault);
    }
}
