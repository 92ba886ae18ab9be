//! A connection that its session has lent to the [call threads](super::call_threads). The session
//! takes the connection back when the client pauses or sends anything other than a call, when a
//! call is slow, or when the server stops or hands over.

use std::net::TcpStream;
use std::os::fd::OwnedFd;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::time::{Duration, Instant};
use std::{io, mem};

use parking_lot::{Mutex, MutexGuard};
use tokio::runtime::{Handle, RuntimeFlavor};
use tokio::sync::{Notify, OwnedSemaphorePermit};
use tokio::time::sleep;

use super::call_threads::{BusyConnection, CallThreads};
use super::execute::Answered;
use super::gate::Mode;
use super::session::{Loan, Session, SessionState, Shared};
use super::writer::{Writer, is_timeout, write_blocking};
use super::{Connection, IncomingCall};
use crate::net::{Passed, adopt};

/// The time after which a session takes back a connection that is idle or whose call is still
/// running.
const RETURN_TIMEOUT: Duration = Duration::from_millis(100);

/// The time that a thread waits for its socket before it checks for other events.
const SOCKET_TIMEOUT: Duration = Duration::from_millis(10);

/// The number of back-to-back reads after which a connection is lent to the call threads. A call
/// takes twice as much CPU time on an async worker as on a call thread, and lending a connection
/// costs about as much as one call.
const STEADY_READS: u32 = 4;

/// A connection whose socket is in blocking mode.
struct BlockingConnection {
    socket: TcpStream,
    connection: Connection,
}

struct LentConnection {
    id: u64,
    shared: Arc<Shared>,
    state: Arc<SessionState>,
    slot: Mutex<Slot>,
    returned: Notify,
    /// Limits the number of lent connections, and therefore the number of stuck threads.
    _permit: OwnedSemaphorePermit,
}

struct Slot {
    owner: Owner,
    /// The time at which the owner last changed.
    since: Instant,
    /// Whether a replacement has been started for the thread that serves this connection.
    is_thread_replaced: bool,
}

/// The owner of the socket. It moves with the `BlockingConnection`, so there is always exactly one.
enum Owner {
    /// The slot holds the connection until a thread finds data on the socket.
    Queue(Box<BlockingConnection>),
    /// A thread holds the connection while it reads or replies.
    Thread,
    /// The slot holds the connection while a thread runs a call. If the call is slow, the session
    /// takes the connection back, so that other calls do not wait for a hung disk.
    Parked(Box<BlockingConnection>),
    /// The slot holds the connection until the session takes it back.
    Returned(Box<BlockingConnection>),
    /// The session holds the connection. A thread sends its reply through this writer, which is
    /// `None` if the client has disconnected.
    Session(Option<Arc<Writer>>),
}

/// The next action of a call thread on its connection.
enum Step {
    Run(IncomingCall),
    Requeue,
    Return,
}

impl BlockingConnection {
    fn new(socket: OwnedFd, connection: Connection) -> io::Result<Box<Self>> {
        let socket = TcpStream::from(socket);
        socket.set_nonblocking(false)?;
        socket.set_read_timeout(Some(SOCKET_TIMEOUT))?;
        socket.set_write_timeout(Some(SOCKET_TIMEOUT))?;
        Ok(Box::new(Self { socket, connection }))
    }
}

impl Slot {
    fn pass_to(&mut self, owner: Owner) -> Owner {
        self.since = Instant::now();
        mem::replace(&mut self.owner, owner)
    }
}

impl BusyConnection for LentConnection {
    fn serve(&self, threads: &CallThreads, runtime: &Handle) -> bool {
        let Some(mut blocking) = self.take_from_queue() else { return true };
        let mut may_read = true;
        loop {
            let call = match self.next_step(&mut blocking, threads, may_read) {
                Step::Run(call) => call,
                Step::Requeue => return self.release(blocking, Some(threads)),
                Step::Return => return self.release(blocking, None),
            };
            may_read = false;
            let Some(queued) = runtime.block_on(self.shared.admit(&self.state, call)) else {
                return self.release(blocking, None);
            };
            self.slot().pass_to(Owner::Parked(blocking));
            let answered = runtime.block_on(self.shared.executor.answer(queued));
            threads.record_call(answered.processing_time());
            let owner = self.slot().pass_to(Owner::Thread);
            blocking = match owner {
                Owner::Parked(blocking) => blocking,
                Owner::Session(Some(writer)) => {
                    runtime.block_on(self.shared.executor.reply(answered, &writer));
                    return false;
                }
                _ => return false,
            };
            self.reply(&mut blocking.socket, answered);
        }
    }
}

/// The methods that the call threads use.
impl LentConnection {
    fn take_from_queue(&self) -> Option<Box<BlockingConnection>> {
        let mut slot = self.slot();
        match slot.pass_to(Owner::Thread) {
            Owner::Queue(blocking) => Some(blocking),
            other => {
                slot.owner = other;
                None
            }
        }
    }

    /// Reads until a call is complete. If the threads are shared, it reads at most once, and only
    /// if `may_read` says that data has arrived.
    fn next_step(
        &self,
        blocking: &mut BlockingConnection,
        threads: &CallThreads,
        mut may_read: bool,
    ) -> Step {
        let BlockingConnection { socket, connection } = blocking;
        let mut timeouts = 0;
        loop {
            if let Some(call) = connection.next_call() {
                return Step::Run(call);
            }
            if connection.has_actions() || self.shared.interrupts(&self.state) {
                return Step::Return;
            }
            if !mem::take(&mut may_read) && threads.is_shared() {
                return Step::Requeue;
            }
            match connection.read_from(socket) {
                Ok(read @ 1..) => drop(self.shared.touch(&self.state, read)),
                Err(error) if is_timeout(&error) && SOCKET_TIMEOUT * timeouts < RETURN_TIMEOUT => {
                    timeouts += 1;
                }
                // The session will encounter the same EOF or error when it reads.
                _ => return Step::Return,
            }
        }
    }

    fn reply(&self, socket: &mut TcpStream, answered: Answered<'_>) {
        let closed = &self.state.closed;
        let Shared { executor, purge_interval, .. } = &*self.shared;
        let written = write_blocking(socket, &answered.response, closed, *purge_interval);
        if written.is_ok() {
            executor.metrics.sent_bytes.fetch_add(answered.response.len() as u64, Relaxed);
        }
        executor.finish(answered, written);
    }

    /// Puts the connection into the queue of `threads`, or returns it to the session. Returns false
    /// if the thread has been replaced and must exit.
    fn release(&self, blocking: Box<BlockingConnection>, threads: Option<&CallThreads>) -> bool {
        let mut slot = self.slot();
        // Check for an interruption under the lock, because the session inspects the slot only once
        // after it is interrupted.
        let threads = threads.filter(|_| !self.shared.interrupts(&self.state));
        if threads.is_some_and(|threads| threads.watch_again(self.id, &blocking.socket).is_ok()) {
            slot.pass_to(Owner::Queue(blocking));
        } else {
            slot.pass_to(Owner::Returned(blocking));
            self.returned.notify_one();
        }
        !mem::take(&mut slot.is_thread_replaced)
    }

    fn slot(&self) -> MutexGuard<'_, Slot> {
        self.slot.lock()
    }
}

/// The methods that the session uses.
impl LentConnection {
    async fn await_return(&self, threads: &Arc<CallThreads>) -> io::Result<Session> {
        loop {
            // Align the checks of all sessions in time, so that a single worker wake-up handles
            // them all.
            let elapsed =
                Duration::from_millis(self.shared.now_ms() % RETURN_TIMEOUT.as_millis() as u64);
            threads.adapt();
            let is_interrupted = self.shared.interrupts(&self.state);
            if let Some(session) = self.take_back(threads, is_interrupted) {
                return session;
            }
            tokio::select! {
                biased;
                () = self.returned.notified() => {}
                () = self.interruption(), if !is_interrupted => {}
                () = sleep(RETURN_TIMEOUT.saturating_sub(elapsed)) => {}
            }
        }
    }

    async fn interruption(&self) {
        tokio::select! {
            biased;
            () = self.state.closed.cancelled() => {}
            () = self.shared.stopping.cancelled() => {}
            _ = self.shared.gate.leaves(Mode::Serving) => {}
        }
    }

    fn take_back(
        &self,
        threads: &Arc<CallThreads>,
        is_interrupted: bool,
    ) -> Option<io::Result<Session>> {
        let mut slot = self.slot();
        let is_overdue = slot.since.elapsed() >= RETURN_TIMEOUT;
        let is_thread_stuck = is_overdue && matches!(slot.owner, Owner::Thread | Owner::Parked(_));
        if is_thread_stuck && !mem::replace(&mut slot.is_thread_replaced, true) {
            threads.replace_thread();
        }
        let blocking = match mem::replace(&mut slot.owner, Owner::Session(None)) {
            Owner::Returned(blocking) => blocking,
            Owner::Queue(blocking) if is_overdue || is_interrupted => blocking,
            Owner::Parked(blocking) if is_overdue => blocking,
            other => {
                slot.owner = other;
                return None;
            }
        };
        let session = self.resume(*blocking, threads);
        // Set the writer before the lock is released, so that the thread knows where to send its
        // reply.
        slot.owner = Owner::Session(session.as_ref().ok().map(|session| session.writer.clone()));
        Some(session)
    }

    fn resume(&self, blocking: BlockingConnection, threads: &CallThreads) -> io::Result<Session> {
        let BlockingConnection { socket, connection } = blocking;
        threads.unwatch(&socket)?;
        let (stream, _) = adopt(socket.into())?;
        Ok(Session::new(self.id, self.shared.clone(), self.state.clone(), stream, connection))
    }
}

/// A guard that unregisters a connection from the call threads, even if its session is cancelled.
struct Membership<'a>(&'a Arc<CallThreads>, u64);

impl Drop for Membership<'_> {
    fn drop(&mut self) {
        self.0.remove(self.1);
    }
}

impl Session {
    pub(super) fn touch(&mut self, read: usize) {
        let paused = self.shared.touch(&self.state, read);
        self.steady_reads = if paused < RETURN_TIMEOUT { self.steady_reads + 1 } else { 0 };
    }

    /// Prepares to lend this connection to the call threads if it is busy, has no call in flight,
    /// and has no SASL protection.
    pub(super) fn try_loan(&mut self) -> Option<Loan> {
        let all_free = self.state.free_calls.available_permits()
            == self.shared.max_calls_per_connection as usize;
        if self.steady_reads < STEADY_READS || !all_free || self.connection.is_wrapped() {
            return None;
        }
        self.steady_reads = 0;
        if Handle::current().runtime_flavor() == RuntimeFlavor::CurrentThread {
            return None;
        }
        self.shared.call_threads.epoll().ok()?;
        let permit = self.shared.loans.clone().try_acquire_owned().ok()?;
        Some(Loan { socket: self.reader.duplicate().ok()?, permit })
    }

    /// Lets the call threads serve the connection for as long as it is busy.
    pub(super) async fn lend(self, Loan { socket, permit }: Loan) -> io::Result<Self> {
        let Self { id, shared, state, reader, writer, connection, user, .. } = self;
        // The duplicated descriptor keeps the socket open.
        writer.leave().await;
        drop(reader);
        let blocking = BlockingConnection::new(socket, connection)?;
        let threads = Arc::clone(&shared.call_threads);
        let slot = Slot { owner: Owner::Thread, since: Instant::now(), is_thread_replaced: false };
        let (slot, returned) = (Mutex::new(slot), Notify::new());
        let lent = Arc::new(LentConnection { id, shared, state, slot, returned, _permit: permit });
        threads.add(id, lent.clone());
        let _membership = Membership(&threads, id);
        {
            let mut slot = lent.slot();
            threads.watch(id, &blocking.socket)?;
            slot.pass_to(Owner::Queue(blocking));
        }
        let mut session = lent.await_return(&threads).await?;
        session.user = user;
        Ok(session)
    }
}
