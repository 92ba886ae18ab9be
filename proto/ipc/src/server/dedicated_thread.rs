use std::{
    io, mem,
    net::TcpStream,
    os::fd::OwnedFd,
    sync::{Arc, Mutex, MutexGuard, PoisonError, atomic::Ordering::Relaxed},
    time::{Duration, Instant},
};

use tokio::{
    runtime::{Handle, RuntimeFlavor},
    sync::OwnedSemaphorePermit,
    task::spawn_blocking,
    time::sleep,
};

use super::{
    Connection, IncomingCall,
    execute::Answered,
    session::{Session, SessionState, Shared},
    writer::{Writer, is_timeout, write_blocking},
};
use crate::net::{Passed, adopt};

/// The time that a thread waits for the next call of its connection, and a connection for the call
/// that its thread runs. After that the workers continue with it.
const PATIENCE: Duration = Duration::from_millis(100);

/// The time that a thread waits for its socket before it checks for other events.
const SOCKET_TIMEOUT: Duration = Duration::from_millis(10);

/// A connection on a thread of its own, which reads a call, runs it and writes its reply. No other
/// thread has to wake up for that.
struct DedicatedThread {
    shared: Arc<Shared>,
    state: Arc<SessionState>,
    slot: Arc<ConnectionSlot>,
    runtime: Handle,
}

/// A connection whose socket blocks.
struct BlockingConnection {
    socket: TcpStream,
    connection: Connection,
}

/// The place of a connection while its thread runs a call. If that takes long, its session takes it
/// from here, so that other calls do not wait for a hanging disk.
#[derive(Default)]
struct ConnectionSlot(Mutex<SlotState>);

/// The owner of the socket. It moves with the `BlockingConnection`, so there is always exactly one.
#[derive(Default)]
enum SlotState {
    /// The thread, which reads or replies.
    #[default]
    WithThread,
    /// The slot, since this time, while the thread runs a call. The first to take it out has it.
    Parked(Box<BlockingConnection>, Instant),
    /// The session. The thread writes its reply here; nowhere if the client is gone.
    WithSession(Option<Arc<Writer>>),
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

impl DedicatedThread {
    /// Serves the connection until its client pauses or sends anything but a call, or the session
    /// has taken it. Returns the connection if the session is to continue with it.
    fn run(&self, mut blocking: Box<BlockingConnection>) -> Option<Box<BlockingConnection>> {
        while let Some(call) = self.next_call(&mut blocking) {
            let admitted = self.runtime.block_on(self.shared.admit(&self.state, call));
            let Some(queued) = admitted else { return Some(blocking) };
            self.slot.park(blocking);
            let answered = self.runtime.block_on(self.shared.executor.answer(queued));
            blocking = match self.slot.take_back() {
                SlotState::Parked(blocking, _) => blocking,
                SlotState::WithSession(Some(writer)) => {
                    self.runtime.block_on(self.shared.executor.reply(answered, &writer));
                    return None;
                }
                SlotState::WithSession(None) | SlotState::WithThread => return None,
            };
            self.reply(&mut blocking.socket, answered);
        }
        Some(blocking)
    }

    fn next_call(&self, blocking: &mut BlockingConnection) -> Option<IncomingCall> {
        let begun = Instant::now();
        loop {
            let BlockingConnection { socket, connection } = &mut *blocking;
            let call = connection.next_call();
            if call.is_some() || connection.has_actions() || self.shared.interrupts(&self.state) {
                return call;
            }
            match connection.read_from(socket) {
                Ok(read @ 1..) => {
                    self.shared.touch(&self.state, read);
                }
                Err(error) if is_timeout(&error) && begun.elapsed() < PATIENCE => {}
                // The session finds an end or a failure again.
                _ => return None,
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
}

impl ConnectionSlot {
    fn park(&self, blocking: Box<BlockingConnection>) {
        *self.state() = SlotState::Parked(blocking, Instant::now());
    }

    fn take_back(&self) -> SlotState {
        mem::take(&mut *self.state())
    }

    /// The session that `resume` makes of a connection that has been here for too long.
    fn take_overdue(
        &self,
        resume: impl FnOnce(Box<BlockingConnection>) -> io::Result<Session>,
    ) -> Option<io::Result<Session>> {
        let mut state = self.state();
        let blocking = match mem::take(&mut *state) {
            SlotState::Parked(blocking, since) if since.elapsed() >= PATIENCE => blocking,
            other => {
                *state = other;
                return None;
            }
        };
        let session = resume(blocking);
        // Before the thread can read the slot again: it must find where its reply goes.
        *state =
            SlotState::WithSession(session.as_ref().ok().map(|session| session.writer.clone()));
        Some(session)
    }

    fn state(&self) -> MutexGuard<'_, SlotState> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Number of consecutive prompt reads after which a connection gets a dedicated thread.
const STEADY_READS: u32 = 32;

/// Sessions whose clients ask one call after the other, as writers do.
impl Session {
    pub(super) fn touch(&mut self, read: usize) {
        let paused = self.shared.touch(&self.state, read);
        self.steady_reads = if paused < PATIENCE { self.steady_reads + 1 } else { 0 };
    }

    /// A second descriptor and a place for a thread, if this connection has earned one and no
    /// call is in flight.
    pub(super) fn try_dedicated_thread(&mut self) -> Option<(OwnedFd, OwnedSemaphorePermit)> {
        let all_free = self.state.free_calls.available_permits()
            == self.shared.max_calls_per_connection as usize;
        if self.steady_reads < STEADY_READS || !all_free || self.connection.is_wrapped() {
            return None;
        }
        self.steady_reads = 0;
        if Handle::current().runtime_flavor() == RuntimeFlavor::CurrentThread {
            return None;
        }
        let thread = self.shared.threads.clone().try_acquire_owned().ok()?;
        Some((self.reader.duplicate().ok()?, thread))
    }

    /// Lets a thread serve the connection as long as its client asks one call after the other.
    pub(super) async fn serve_on_thread(
        self,
        socket: OwnedFd,
        permit: OwnedSemaphorePermit,
    ) -> io::Result<Self> {
        let Self { id, shared, state, reader, writer, connection, user, .. } = self;
        // The socket stays open by its other descriptor.
        writer.leave().await;
        drop(reader);
        let blocking = BlockingConnection::new(socket, connection)?;
        let slot = Arc::new(ConnectionSlot::default());
        let runtime = Handle::current();
        let dedicated = DedicatedThread {
            shared: shared.clone(),
            state: state.clone(),
            slot: slot.clone(),
            runtime,
        };
        let resume = |blocking: Box<BlockingConnection>| {
            let BlockingConnection { socket, connection } = *blocking;
            let (stream, _) = adopt(socket.into())?;
            Ok(Self::new(id, shared.clone(), state.clone(), stream, connection))
        };
        let mut thread = spawn_blocking(move || {
            let _permit = permit;
            dedicated.run(blocking)
        });
        let mut session = loop {
            let overdue = tokio::select! {
                biased;
                left = &mut thread => {
                    let blocking = left.ok().flatten().ok_or(io::ErrorKind::NotConnected)?;
                    Some(resume(blocking))
                }
                () = sleep(PATIENCE) => slot.take_overdue(resume),
            };
            if let Some(session) = overdue {
                break session?;
            }
        };
        session.user = user;
        Ok(session)
    }
}
