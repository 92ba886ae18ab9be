//! Threads that read a call, run it and write its reply, so that no thread has to wake another.
//! They serve busy connections, whose clients send calls back to back, as a writing NameNode does.
//!
//! While there are few busy connections, each thread is dedicated to one connection and blocks on
//! its socket. With more connections, the threads take them from an epoll set in the order in which
//! their calls arrive. A thread then finds its next call without sleeping, and no connection is
//! starved.

use std::collections::HashMap;
use std::io;
use std::os::fd::OwnedFd;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicU64};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use parking_lot::{Mutex, MutexGuard};
use rustix::event::Timespec;
use rustix::event::epoll::{self, CreateFlags, Event, EventData, EventFlags};
use rustix::io::Errno;
use tokio::runtime::Handle;
use tokio::task::spawn_blocking;

/// The number of threads, excluding threads that are stuck in a call. Additional threads would
/// compete for the CPU, and some connections would then wait several times as long as others.
const THREADS: usize = 4;

/// The number of threads while calls are slow. Slow calls are waiting for a disk, which can serve
/// several syncs at once. Hadoop's JournalNode has five handlers by default.
const THREADS_FOR_SLOW_CALLS: usize = 8;

/// The average duration at which calls start to count as slow.
const SLOW_CALL: Duration = Duration::from_millis(2);

/// The number of recent calls that dominate the average duration.
const AVERAGED_CALLS: u64 = 64;

/// The interval at which an idle thread checks whether it is still needed.
const IDLE_CHECK_INTERVAL: Duration = Duration::from_millis(100);

/// The interface through which the call threads serve a connection.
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
    /// The exponential moving average of call durations.
    average_call_nanos: AtomicU64,
}

#[derive(Default)]
struct PoolState {
    connections: HashMap<u64, Arc<dyn BusyConnection>>,
    threads: usize,
}

impl CallThreads {
    /// Returns the epoll set, which is created on first use.
    pub(super) fn epoll(&self) -> io::Result<&OwnedFd> {
        if let Some(epoll) = self.epoll.get() {
            return Ok(epoll);
        }
        let epoll = epoll::create(CreateFlags::CLOEXEC)?;
        Ok(self.epoll.get_or_init(|| epoll))
    }

    /// Whether threads must switch connections after each call, because other connections may be
    /// waiting.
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

    /// Starts a thread to replace a stuck thread. The stuck thread exits when its call finishes.
    pub(super) fn replace_thread(self: &Arc<Self>) {
        self.change(|state| state.threads -= 1);
    }

    /// Adds a call to the average duration. An update that is lost in a race does no harm.
    pub(super) fn record_call(&self, duration: Duration) {
        let average = self.average_call_nanos.load(Relaxed);
        let share = u64::try_from(duration.as_nanos()).unwrap_or(u64::MAX) / AVERAGED_CALLS;
        self.average_call_nanos.store(average - average / AVERAGED_CALLS + share, Relaxed);
    }

    /// Starts more threads if calls have become slow. Surplus threads exit by themselves.
    pub(super) fn adapt(self: &Arc<Self>) {
        self.change(|_| ());
    }

    fn wanted_threads(&self, state: &PoolState) -> usize {
        let is_slow = Duration::from_nanos(self.average_call_nanos.load(Relaxed)) >= SLOW_CALL;
        state.connections.len().min(if is_slow { THREADS_FOR_SLOW_CALLS } else { THREADS })
    }

    fn change(self: &Arc<Self>, change: impl FnOnce(&mut PoolState)) {
        let mut state = self.state();
        change(&mut state);
        let wanted = self.wanted_threads(&state);
        self.is_shared.store(state.connections.len() > wanted, Relaxed);
        while state.threads < wanted {
            state.threads += 1;
            let (threads, runtime) = (Arc::clone(self), Handle::current());
            spawn_blocking(move || threads.run(&runtime));
        }
    }

    /// Schedules a new connection to be served immediately. Its first call has already been read,
    /// so there is no need to wait for the socket to become readable.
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
            let ready = self.next_ready().and_then(|id| self.state().connections.get(&id).cloned());
            if ready.is_some_and(|connection| !connection.serve(self, runtime)) {
                return;
            }
            let mut state = self.state();
            if state.threads > self.wanted_threads(&state) {
                state.threads -= 1;
                self.is_shared.store(state.connections.len() > state.threads, Relaxed);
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
            // The sessions will reclaim their connections. Sleep to avoid spinning until then.
            Err(_) => {
                std::thread::sleep(IDLE_CHECK_INTERVAL);
                None
            }
        }
    }

    fn state(&self) -> MutexGuard<'_, PoolState> {
        self.state.lock()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    struct IdleConnection;

    impl BusyConnection for IdleConnection {
        fn serve(&self, _: &CallThreads, _: &Handle) -> bool {
            true
        }
    }

    #[test]
    fn slow_calls_get_more_threads_until_they_are_fast_again() {
        let (threads, mut state) = (CallThreads::default(), PoolState::default());
        for id in 0..64 {
            state.connections.insert(id, Arc::new(IdleConnection));
        }
        let threads_after = |calls: usize, micros: u64| {
            (0..calls).for_each(|_| threads.record_call(Duration::from_micros(micros)));
            threads.wanted_threads(&state)
        };
        assert_eq!(threads_after(1000, 500), THREADS);
        assert_eq!(threads_after(1, 20_000), THREADS, "one preempted call changes nothing");
        assert_eq!(threads_after(100, 5000), THREADS_FOR_SLOW_CALLS);
        assert_eq!(threads_after(200, 500), THREADS);
    }
}
