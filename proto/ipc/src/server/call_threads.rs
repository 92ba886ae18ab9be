//! Threads that read a call, run it and write its reply, so that no thread has to wake another one.
//! They serve the busy connections: those whose clients send one call after the other, as writers do.
//!
//! While there are few busy connections, each thread stays with one of them and blocks on its socket.
//! With more, the threads take the connections from an epoll set in the order in which their calls
//! arrive. A thread then finds its next call without sleeping, and no connection is starved.

use std::{
    collections::HashMap,
    io,
    os::fd::OwnedFd,
    sync::{
        Arc, Mutex, MutexGuard, OnceLock, PoisonError,
        atomic::{AtomicBool, Ordering::Relaxed},
    },
    time::Duration,
};

use rustix::{
    event::{
        Timespec,
        epoll::{self, CreateFlags, Event, EventData, EventFlags},
    },
    io::Errno,
};
use tokio::{runtime::Handle, task::spawn_blocking};

/// The number of threads, without those that are stuck in a slow call. More threads compete for the
/// CPU, and some connections then wait several times as long as others.
const THREADS: usize = 8;

/// The interval at which an idle thread checks whether it is still needed.
const IDLE_CHECK_INTERVAL: Duration = Duration::from_millis(100);

/// A connection as the threads see it.
pub(super) trait BusyConnection: Send + Sync {
    /// Serves the calls that have arrived. Returns false if the thread has been replaced meanwhile.
    fn serve(&self, threads: &CallThreads, runtime: &Handle) -> bool;
}

/// The threads of one server.
#[derive(Default)]
pub(super) struct CallThreads {
    epoll: OnceLock<OwnedFd>,
    state: Mutex<PoolState>,
    /// Whether there are more connections than threads.
    is_shared: AtomicBool,
}

#[derive(Default)]
struct PoolState {
    connections: HashMap<u64, Arc<dyn BusyConnection>>,
    threads: usize,
}

impl CallThreads {
    /// Returns the epoll set, which is created at the first call.
    pub(super) fn epoll(&self) -> io::Result<&OwnedFd> {
        if let Some(epoll) = self.epoll.get() {
            return Ok(epoll);
        }
        let epoll = epoll::create(CreateFlags::CLOEXEC)?;
        Ok(self.epoll.get_or_init(|| epoll))
    }

    /// Whether a thread has to move on after each call, because other connections may be waiting.
    pub(super) fn is_shared(&self) -> bool {
        self.is_shared.load(Relaxed)
    }

    /// Registers a connection. No thread serves it before its socket is [watched](Self::watch).
    pub(super) fn add(self: &Arc<Self>, id: u64, connection: Arc<dyn BusyConnection>) {
        self.change(|state| drop(state.connections.insert(id, connection)));
    }

    pub(super) fn remove(self: &Arc<Self>, id: u64) {
        self.change(|state| drop(state.connections.remove(&id)));
    }

    /// Starts another thread in place of one that is stuck. That one exits when it is done.
    pub(super) fn replace_thread(self: &Arc<Self>) {
        self.change(|state| state.threads -= 1);
    }

    fn change(self: &Arc<Self>, change: impl FnOnce(&mut PoolState)) {
        let mut state = self.state();
        change(&mut state);
        self.is_shared.store(state.connections.len() > THREADS, Relaxed);
        while state.threads < state.connections.len().min(THREADS) {
            state.threads += 1;
            let (threads, runtime) = (Arc::clone(self), Handle::current());
            spawn_blocking(move || threads.run(&runtime));
        }
    }

    /// Makes a thread serve a new connection at once: its first call has already been read, so this
    /// does not wait for the socket to become readable.
    pub(super) fn watch(&self, id: u64, socket: &std::net::TcpStream) -> io::Result<()> {
        let flags = EventFlags::IN | EventFlags::OUT | EventFlags::ONESHOT;
        Ok(epoll::add(self.epoll()?, socket, EventData::new_u64(id), flags)?)
    }

    /// Makes a thread serve a connection when more of its data arrives.
    pub(super) fn watch_again(&self, id: u64, socket: &std::net::TcpStream) -> io::Result<()> {
        let flags = EventFlags::IN | EventFlags::ONESHOT;
        Ok(epoll::modify(self.epoll()?, socket, EventData::new_u64(id), flags)?)
    }

    pub(super) fn unwatch(&self, socket: &std::net::TcpStream) -> io::Result<()> {
        Ok(epoll::delete(self.epoll()?, socket)?)
    }

    fn run(&self, runtime: &Handle) {
        loop {
            let ready = self.next_ready();
            let mut state = self.state();
            if let Some(connection) = ready.and_then(|id| state.connections.get(&id)).cloned() {
                drop(state);
                if !connection.serve(self, runtime) {
                    return;
                }
            } else if state.threads > state.connections.len() {
                state.threads -= 1;
                return;
            }
        }
    }

    /// Waits for a connection with data, and returns its ID.
    fn next_ready(&self) -> Option<u64> {
        let mut events = [Event { flags: EventFlags::empty(), data: EventData::new_u64(0) }];
        let timeout = Timespec::try_from(IDLE_CHECK_INTERVAL).ok()?;
        match epoll::wait(self.epoll.get()?, &mut events, Some(&timeout)) {
            Ok(1) => Some(events[0].data.u64()),
            Ok(_) | Err(Errno::INTR) => None,
            // The sessions take their connections back. Do not spin meanwhile.
            Err(_) => {
                std::thread::sleep(IDLE_CHECK_INTERVAL);
                None
            }
        }
    }

    fn state(&self) -> MutexGuard<'_, PoolState> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
