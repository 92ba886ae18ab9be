use std::collections::{BTreeMap, VecDeque};
use std::io;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::{mpsc, oneshot, watch};
use tokio::time::{Instant, sleep_until, timeout};
use tokio_util::sync::CancellationToken;
use tracing::{debug, info, warn};

use super::connection::{ServerMessage, xid};
use super::operation::{code, fault, is_answered_by_leader, is_write};
use super::record::{Fields, Record};
use super::servers::{read_timeout, short_timeout};
use super::session::Session;
use super::{Connection, ServerRefusal};
use crate::zookeeper::{LockError, SessionEvent};

/// The timeout for the ensemble to confirm that a session is closed. It is short because Hadoop's
/// stop script sends SIGKILL 5 s after SIGTERM.
/// A server still executes a request that it has received. Otherwise the session expires.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(2);

/// How long after a timeout the whole ensemble is assumed to be slow if the next server is silent.
const SLOW_ENSEMBLE_TTL: Duration = Duration::from_secs(600);

/// A request on its way to the server.
pub(super) struct Request {
    pub(super) operation: i32,
    /// False for a read, and for a transaction that only checks.
    pub(super) changes_data: bool,
    pub(super) record: Record,
    pub(super) answer: oneshot::Sender<Result<Fields, LockError>>,
    /// If the request sets a watch: the znode's path, and where to report a change.
    pub(super) watch: Option<(String, Watcher)>,
}

/// The state of the connection, which determines whether requests are sent, wait or fail.
#[derive(Clone, Debug)]
pub(super) enum Link {
    Up,
    Down,
    /// The session has ended, and every request fails with this error.
    Over(LockError),
}

/// The state shared by the client and its worker.
#[derive(Clone, Debug)]
pub(super) struct Shared {
    pub(super) link: watch::Sender<Link>,
    /// The send time of the last request that the ZooKeeper leader acknowledged.
    pub(super) contact: Arc<Mutex<Instant>>,
    /// The send time of the last write that a quorum of servers committed.
    pub(super) commit: Arc<Mutex<Option<Instant>>>,
    /// The signal to end the session.
    pub(super) stop: CancellationToken,
    pub(super) events: mpsc::UnboundedSender<SessionEvent>,
}

/// The task of a session. It forwards requests, keeps the session alive and reconnects.
pub(super) struct Worker {
    session: Session,
    shared: Shared,
    requests: mpsc::UnboundedReceiver<Request>,
    watches: Watches,
    /// The last time at which a server was left because it was silent.
    timed_out_at: Option<Instant>,
    xid: i32,
}

/// A request to which the server has not responded yet.
struct Sent {
    xid: i32,
    at: Instant,
    request: Request,
}

impl Worker {
    pub(super) fn new(
        session: Session,
        shared: Shared,
        requests: mpsc::UnboundedReceiver<Request>,
    ) -> Self {
        Self {
            session,
            shared,
            requests,
            watches: Watches::default(),
            timed_out_at: None,
            xid: xid::FIRST,
        }
    }

    /// Runs until the session is over.
    pub(super) async fn run(mut self, connection: Connection) {
        let id = self.session.id;
        let stop = self.shared.stop.clone();
        let mut connection = Some(connection);
        let over = tokio::select! {
            biased;
            () = stop.cancelled() => None,
            over = self.run_session(&mut connection) => Some(over),
        };
        let answer = over.clone().unwrap_or(LockError::SessionExpired);
        self.shared.link.send_replace(Link::Over(answer));
        match over {
            None => self.end(connection).await,
            Some(error) => {
                let last = match error {
                    LockError::AuthFailed => SessionEvent::AuthFailed,
                    _ => SessionEvent::Expired,
                };
                warn!("ZooKeeper session {id} has ended: {last}");
                self.report(last);
            }
        }
    }

    /// Runs until the session is over, and returns the reason.
    async fn run_session(&mut self, connection: &mut Option<Connection>) -> LockError {
        let id = self.session.id;
        loop {
            if let Some(connected) = connection {
                // Dropping these requests wakes their callers. That must come last, or an immediate
                // retry would be dropped with the queue instead of waiting for the next server.
                let mut sent = VecDeque::new();
                let refusal = self.serve(connected, &mut sent).await;
                *connection = None;
                self.shared.link.send_replace(Link::Down);
                // Drop the queued requests, so that their callers stop waiting for a response.
                while self.requests.try_recv().is_ok() {}
                if let ServerRefusal::Final(answer) = refusal {
                    return answer;
                }
                info!("session {id} is disconnected from ZooKeeper: {refusal}");
                self.report(SessionEvent::Disconnected);
            }
            match self.session.connect().await {
                Ok(connected) => *connection = Some(connected),
                Err(answer) => return answer,
            }
            self.shared.link.send_replace(Link::Up);
            info!("session {id} is connected to ZooKeeper");
            self.report(SessionEvent::Connected);
        }
    }

    /// Serves one connection until it is lost.
    async fn serve(
        &mut self,
        connection: &mut Connection,
        sent: &mut VecDeque<Sent>,
    ) -> ServerRefusal {
        if let Some(watches) = self.watches.request(self.session.zxid) {
            let asked = connection.request(xid::SET_WATCHES, code::SET_WATCHES, &watches).await;
            if let Err(error) = asked {
                return error.into();
            }
        }
        loop {
            if let Err(refusal) = self.step(connection, sent).await {
                return refusal;
            }
        }
    }

    async fn step(
        &mut self,
        connection: &mut Connection,
        sent: &mut VecDeque<Sent>,
    ) -> Result<(), ServerRefusal> {
        // Send a ping well before the server could time out the session.
        let ping_at = connection.sent + self.session.timeout * 3 / 20;
        let silent_at = connection.received + self.silence_timeout(sent);
        tokio::select! {
            biased;
            answer = connection.answer() => self.take(answer?, sent),
            request = self.requests.recv() => match request {
                Some(request) => self.send(connection, sent, request).await,
                // The client has been dropped, and has already sent the stop signal.
                None => std::future::pending().await,
            },
            () = sleep_until(silent_at) => {
                self.timed_out_at = Some(Instant::now());
                Err(connection.silence().into())
            }
            () = sleep_until(ping_at) => {
                Ok(connection.request(xid::PING, code::PING, &Record::default()).await?)
            }
        }
    }

    /// Returns how long the server may be silent. One slow server must be left early, because it
    /// would delay every renewal of the lease record. A move cannot help if the whole ensemble is
    /// slow, and would lose the response to a change.
    fn silence_timeout(&self, sent: &VecDeque<Sent>) -> Duration {
        let can_move_help = self.session.has_other_servers()
            && self.timed_out_at.is_none_or(|at| at.elapsed() > SLOW_ENSEMBLE_TTL)
            && !sent.iter().any(|sent| sent.request.changes_data);
        match can_move_help {
            true => short_timeout(self.session.timeout),
            false => read_timeout(self.session.timeout),
        }
    }

    async fn send(
        &mut self,
        connection: &mut Connection,
        sent: &mut VecDeque<Sent>,
        request: Request,
    ) -> Result<(), ServerRefusal> {
        // Skip a request from an earlier connection if its caller is no longer waiting.
        if request.answer.is_closed() {
            return Ok(());
        }
        let at = Instant::now();
        let xid = self.next_xid();
        let result = connection.request(xid, request.operation, &request.record).await;
        sent.push_back(Sent { xid, at, request });
        Ok(result?)
    }

    fn take(
        &mut self,
        mut answer: ServerMessage,
        sent: &mut VecDeque<Sent>,
    ) -> Result<(), ServerRefusal> {
        match answer.error {
            fault::AUTH_FAILED | fault::LOGIN_REQUIRED => {
                return Err(ServerRefusal::Final(LockError::AuthFailed));
            }
            // Reconnect, so that another server can confirm that the session has expired.
            fault::SESSION_EXPIRED => {
                return Err(io::Error::other("the session has expired").into());
            }
            _ => {}
        }
        match answer.xid {
            xid::NOTICE => {
                let change = answer.fields.int()?;
                let _state = answer.fields.int()?;
                let event = self.watches.fire(&answer.fields.text()?, Change::of_code(change));
                if let Some(event) = event {
                    debug!("{event}");
                    self.report(event);
                }
                return Ok(());
            }
            xid::PING => return Ok(()),
            xid::SET_WATCHES if answer.error == 0 => return Ok(()),
            _ => {}
        }
        let Some(Sent { at, request, .. }) = sent.pop_front_if(|sent| sent.xid == answer.xid)
        else {
            let text = format!("unexpected response to request {}", answer.xid);
            return Err(io::Error::other(text).into());
        };
        self.session.zxid = self.session.zxid.max(answer.zxid);
        let is_outcome =
            matches!(answer.error, 0 | fault::NODE_EXISTS | fault::NO_NODE | fault::BAD_VERSION);
        if is_outcome && is_answered_by_leader(request.operation) {
            let mut contact = self.shared.contact.lock();
            *contact = (*contact).max(at);
        }
        // A server can reject a write without the other servers, so an error proves no commit.
        if answer.error == 0 && is_write(request.operation) {
            *self.shared.commit.lock() = Some(at);
        }
        if let Some((path, watcher)) = request.watch.filter(|_| is_outcome) {
            self.watches.add(path, answer.error == 0, watcher);
        }
        let result = match answer.error {
            0 => Ok(answer.fields),
            error => Err(fault::of_code(error)),
        };
        // Ignore a send error: the caller may no longer be waiting.
        let _ = request.answer.send(result);
        Ok(())
    }

    /// Closes the session, over a new connection if necessary. An unclosed session would hold its
    /// lock until it expires.
    async fn end(mut self, connection: Option<Connection>) {
        let id = self.session.id;
        match timeout(CLOSE_TIMEOUT, self.close(connection)).await {
            Ok(()) => debug!("closed ZooKeeper session {id}"),
            Err(_) => warn!(
                "ZooKeeper did not confirm within {CLOSE_TIMEOUT:?} that session {id} is closed; \
                 the session's lock may remain for another {:?}",
                self.session.timeout
            ),
        }
    }

    async fn close(&mut self, mut connection: Option<Connection>) {
        loop {
            let mut connected = match connection.take() {
                Some(connected) => connected,
                None => match self.session.connect().await {
                    Ok(connected) => connected,
                    Err(_it_is_over) => return,
                },
            };
            let xid = self.next_xid();
            if connected.request(xid, code::CLOSE_SESSION, &Record::default()).await.is_err() {
                continue;
            }
            while let Ok(answer) = connected.answer().await {
                if answer.xid == xid {
                    return;
                }
            }
        }
    }

    fn next_xid(&mut self) -> i32 {
        self.xid = self.xid.checked_add(1).unwrap_or(xid::FIRST);
        self.xid
    }

    fn report(&self, event: SessionEvent) {
        // The send fails only if the session's owner has dropped the receiver.
        let _ = self.shared.events.send(event);
    }
}

/// A change to a znode.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::zookeeper) enum Change {
    Created,
    Deleted,
    Written,
}

impl Change {
    /// Converts a code of `Watcher.Event.EventType`. An unknown code counts as a write.
    pub(super) fn of_code(code: i32) -> Self {
        match code {
            1 => Self::Created,
            2 => Self::Deleted,
            _ => Self::Written,
        }
    }
}

/// Receives the next change to a znode. Receiving fails if changes can no longer be reported.
pub(in crate::zookeeper) type Watch = oneshot::Receiver<Change>;

/// The recipient of a znode's next change.
pub(super) enum Watcher {
    /// The sender of a [`Watch`].
    Channel(oneshot::Sender<Change>),
    /// The session's events, which report a change to the lock once, however often the watch was
    /// set.
    LockEvents,
}

/// The watches of a session. A server keeps at most one watch per znode, and removes the watch when
/// it fires. ZooKeeper 3.4 has no other way to remove a watch.
#[derive(Debug, Default)]
struct Watches(BTreeMap<String, Watched>);

#[derive(Debug, Default)]
struct Watched {
    /// Whether the znode existed when the watch was set.
    exists: bool,
    waiting: Vec<oneshot::Sender<Change>>,
    /// Whether the watch was set for [`Watcher::LockEvents`].
    is_lock: bool,
}

impl Watches {
    /// Adds a watch that a server has just set.
    pub(super) fn add(&mut self, path: String, exists: bool, watcher: Watcher) {
        let watched = self.0.entry(path).or_default();
        watched.exists = exists;
        watched.waiting.retain(|waiting| !waiting.is_closed());
        match watcher {
            Watcher::Channel(waiting) => watched.waiting.push(waiting),
            Watcher::LockEvents => watched.is_lock = true,
        }
    }

    /// Notifies the receivers of a znode's watch. If the znode is the lock, returns the event to
    /// report.
    fn fire(&mut self, path: &str, change: Change) -> Option<SessionEvent> {
        let watched = self.0.remove(path)?;
        for waiting in watched.waiting {
            // Ignore a send error: the receiver may have been dropped.
            let _ = waiting.send(change);
        }
        watched.is_lock.then_some(match change {
            Change::Created => SessionEvent::LockChanged,
            Change::Deleted => SessionEvent::LockDeleted,
            Change::Written => SessionEvent::LockChanged,
        })
    }

    /// Returns the request that restores all watches after a reconnect. The server then reports the
    /// changes since `zxid`.
    pub(super) fn request(&mut self, zxid: i64) -> Option<Record> {
        self.0.retain(|_, watched| {
            watched.is_lock || watched.waiting.iter().any(|waiting| !waiting.is_closed())
        });
        let paths = |exists| {
            let selected = self.0.iter().filter(move |(_, watched)| watched.exists == exists);
            selected.map(|(path, _)| path.as_str()).collect::<Vec<_>>()
        };
        let record =
            Record::default().long(zxid).texts(&paths(true)).texts(&paths(false)).texts(&[]);
        (!self.0.is_empty()).then_some(record)
    }
}

#[cfg(test)]
mod tests {
    use super::super::record::Fields;
    use super::*;

    fn watch(watches: &mut Watches, path: &str, exists: bool) -> Watch {
        let (sender, receiver) = oneshot::channel();
        watches.add(path.to_owned(), exists, Watcher::Channel(sender));
        receiver
    }

    #[test]
    fn all_watchers_of_a_znode_are_notified_once() {
        let mut watches = Watches::default();
        let mut one = watch(&mut watches, "/a", true);
        let mut other = watch(&mut watches, "/a", true);
        let mut elsewhere = watch(&mut watches, "/b", true);
        assert_eq!(watches.fire("/a", Change::Deleted), None);
        assert_eq!(watches.fire("/a", Change::Created), None);
        assert_eq!((one.try_recv(), other.try_recv()), (Ok(Change::Deleted), Ok(Change::Deleted)));
        assert!(elsewhere.try_recv().is_err());
    }

    #[test]
    fn the_lock_watch_is_restored_and_reports_one_event_each_time_it_fires() {
        let mut watches = Watches::default();
        for (change, event) in [
            (Change::Created, SessionEvent::LockChanged),
            (Change::Written, SessionEvent::LockChanged),
            (Change::Deleted, SessionEvent::LockDeleted),
        ] {
            (0..2).for_each(|_| watches.add("/lock".to_owned(), true, Watcher::LockEvents));
            assert!(watches.request(7).is_some());
            assert_eq!(watches.fire("/lock", change), Some(event));
            assert_eq!(watches.fire("/lock", change), None);
            assert!(watches.request(7).is_none());
        }
    }

    #[test]
    fn only_watches_with_a_receiver_are_restored() {
        let mut watches = Watches::default();
        let _there = watch(&mut watches, "/there", true);
        let _missing = watch(&mut watches, "/missing", false);
        drop(watch(&mut watches, "/dropped", true));
        let mut asked = Fields(watches.request(7).unwrap().finish());
        assert_eq!(asked.long().unwrap(), 7);
        assert_eq!(asked.list(Fields::text).unwrap(), ["/there"]);
        assert_eq!(asked.list(Fields::text).unwrap(), ["/missing"]);
        drop((_there, _missing));
        assert!(watches.request(7).is_none());
    }
}
