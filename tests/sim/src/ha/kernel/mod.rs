//! Simulated processes and TCP connections on one tokio runtime whose clock is paused.
//!
//! The clock jumps to the next timer whenever all tasks wait, so Hadoop's default timeouts cost no
//! real time. Turmoil, on which the journal simulation runs, advances every host in fixed steps,
//! and has only one process per host.
//!
//! A task runs only while its process is running. The tasks of a killed process are never polled
//! again and are not dropped, because SIGKILL runs no destructors.

mod clock;
mod routes;
mod socket;
mod state;
mod tcp;

use std::net::{IpAddr, SocketAddr};
use std::task::{Context, Poll};
use std::time::{Duration, SystemTime};

use hadoop_process::task::simulated::{self, Scheduled, Scheduler};
use state::{Kernel, Process, with};
use test_support::fault::Server;
use tokio::time::{Instant, sleep};

use crate::seed::Seed;

pub(super) use clock::Clock;
pub(super) use hadoop_process::task::simulated::ProcessId;
pub(super) use routes::{Routes, SHUTDOWN_DURATION};
pub(super) use tcp::Link;

/// The wall-clock time at which a run begins: the start of 2025.
const EPOCH: Duration = Duration::from_secs(1_735_689_600);

/// The number of polls after which no task runs any more. A busy loop would otherwise keep the
/// simulated time from advancing. The longest runs need a fraction of this number.
const MAX_POLLS: u64 = 3_000_000;

/// The reason why a process that is alive does not run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Freeze {
    /// SIGSTOP.
    Signal,
    /// A JVM safepoint, which other processes cannot see.
    Safepoint,
}

/// Starts a new simulation on this thread.
pub(super) fn boot(seed: Seed) {
    state::reset(Kernel::new(seed));
    simulated::install(&SeededScheduler);
    hadoop_ipc::net::install_network(&socket::SimulatedNetwork);
}

pub(super) fn set_routes(routes: Routes) {
    with(|kernel| kernel.tcp.routes = routes);
}

/// Returns the current delay of a server, which is zero unless the server is slow.
pub(super) fn delay_of(server: Server) -> Duration {
    with(|kernel| kernel.tcp.routes.delay(|slow| slow == server))
}

/// Whether packets currently travel in both directions between a host and a server.
pub(super) fn has_route(host: IpAddr, server: SocketAddr, now: Instant) -> bool {
    let client = (host, 0).into();
    with(|kernel| {
        let routes = &kernel.tcp.routes;
        routes.fate(client, server, now).max(routes.fate(server, client, now))
            <= routes::Fate::Delayed
    })
}

/// Makes a choice with the seed of the run.
pub(super) fn choose<T>(choose: impl FnOnce(&mut Seed) -> T) -> T {
    with(|kernel| choose(&mut kernel.seed))
}

pub(super) fn has_busy_loop() -> bool {
    with(|kernel| kernel.polls > MAX_POLLS)
}

pub(super) fn uptime() -> Duration {
    with(|kernel| kernel.booted.elapsed())
}

/// Starts a process, which exits when `main` completes.
pub(super) fn start(
    host: IpAddr,
    name: String,
    main: impl Future<Output = ()> + 'static,
) -> ProcessId {
    let (process, main) = new_process(host, name, main);
    tokio::task::spawn_local(main);
    process
}

/// Like [`start`], for callers that do not run in the local task set.
pub(super) fn spawn(host: IpAddr, name: String, main: impl Future<Output = ()> + Send + 'static) {
    tokio::spawn(new_process(host, name, main).1);
}

fn new_process(
    host: IpAddr,
    name: String,
    main: impl Future<Output = ()>,
) -> (ProcessId, impl Future<Output = ()>) {
    let process = with(|kernel| {
        kernel.processes.push(Process::new(host, name));
        ProcessId(kernel.processes.len() - 1)
    });
    let main = Scheduled::new(Some(process), async move {
        main.await;
        kill(process);
    });
    (process, main)
}

pub(super) fn current() -> ProcessId {
    state::current()
}

pub(super) fn current_host() -> IpAddr {
    with(|kernel| kernel.processes[current().0].host)
}

pub(super) fn current_name() -> Option<String> {
    simulated::current_process()
        .map(|process| with(|kernel| kernel.processes[process.0].name.clone()))
}

pub(super) fn is_alive(process: ProcessId) -> bool {
    with(|kernel| kernel.processes[process.0].is_alive)
}

pub(super) fn is_running(process: ProcessId) -> bool {
    with(|kernel| kernel.processes[process.0].is_running())
}

pub(super) fn is_frozen_by(process: ProcessId, freeze: Freeze) -> bool {
    with(|kernel| kernel.processes[process.0].freezes[freeze as usize])
}

/// Returns the process that listens on a port of the current host.
pub(super) fn port_owner(port: u16) -> Option<ProcessId> {
    port_owner_on(current_host(), port)
}

pub(super) fn port_owner_on(host: IpAddr, port: u16) -> Option<ProcessId> {
    with(|kernel| kernel.tcp.port_owner((host, port).into()))
}

/// Makes a process behave like Hadoop's RPC client, which does not read from an idle connection. If
/// the server has exited, the client finds out only when its next call fails.
pub(super) fn ignore_idle_connections(process: ProcessId) {
    with(|kernel| kernel.processes[process.0].ignores_idle_connections = true);
}

/// Returns the state of a client's connection to a server.
pub(super) fn link(client: ProcessId, server: SocketAddr) -> Link {
    with(|kernel| kernel.tcp.link(client, server))
}

/// Keeps a resource open until the current process exits, like a file descriptor.
pub(super) fn hold_until_exit(resource: impl std::any::Any) {
    with(|kernel| kernel.processes[current().0].resources.push(Box::new(resource)));
}

pub(super) fn set_frozen(process: ProcessId, freeze: Freeze, is_frozen: bool) {
    with(|kernel| {
        let process = &mut kernel.processes[process.0];
        process.freezes[freeze as usize] = is_frozen;
        process.waiting.drain(..).for_each(std::task::Waker::wake);
    });
}

/// Terminates a process. Its host closes the sockets of the process.
pub(super) fn kill(process: ProcessId) {
    let resources = with(|kernel| {
        kernel.tcp.close_all_of(process);
        let process = &mut kernel.processes[process.0];
        process.is_alive = false;
        std::mem::take(&mut process.resources)
    });
    drop(resources);
}

/// Terminates all processes of a host without notifying their peers.
pub(super) fn power_off(host: IpAddr) {
    with(|kernel| {
        kernel.tcp.power_off(host, Instant::now());
        let processes = kernel.processes.iter_mut().filter(|process| process.host == host);
        processes.for_each(|process| process.is_alive = false);
    });
}

struct SeededScheduler;

impl Scheduler for SeededScheduler {
    /// Lets the seed defer a task, because tokio alone would always run the ready tasks in the
    /// order in which they were woken.
    fn poll_turn(&self, process: ProcessId, cx: &mut Context<'_>) -> Poll<()> {
        with(|kernel| {
            let process = &mut kernel.processes[process.0];
            kernel.polls += 1;
            if !process.is_running() || kernel.polls > MAX_POLLS {
                process.waiting.push(cx.waker().clone());
            } else if !kernel.seed.percent(kernel.deferral_percent) {
                return Poll::Ready(());
            } else if kernel.seed.percent(10) {
                // A thread that has lost its CPU is overtaken even by messages from other hosts.
                let waker = cx.waker().clone();
                let delay = kernel.seed.millis(1, 6);
                tokio::spawn(async move {
                    sleep(delay).await;
                    waker.wake();
                });
            } else {
                cx.waker().wake_by_ref();
            }
            Poll::Pending
        })
    }

    fn random(&self) -> u64 {
        choose(|seed| seed.within(0, u64::MAX))
    }

    fn wall_clock(&self) -> SystemTime {
        let offset = simulated::current_process().map(|_| Clock::of(current_host()).offset);
        SystemTime::UNIX_EPOCH + EPOCH + uptime() + offset.unwrap_or_default()
    }
}
