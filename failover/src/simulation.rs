//! The interface through which a simulation replaces the controller's host: its boot clock, its
//! processes, its SSH client and its fencing scripts. Everything else runs unchanged.

use std::mem::Discriminant;
use std::net::IpAddr;
use std::time::Duration;

use futures_util::future::BoxFuture;
use rustix::process::Signal;
use tokio::sync::mpsc;

use crate::election::Reason;

/// A step of the controller that a simulation cannot see from the outside.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ControllerEvent {
    /// A ZooKeeper session was opened.
    SessionOpened,
    /// The controller learned that it has created the lock.
    LockCreated,
    /// The controller checked the lock, and found that it is the holder.
    LockConfirmed,
    /// The controller found the lock free.
    LockFree,
    /// The periodic check found a change of the lock that ZooKeeper had not reported.
    UnreportedLockChange,
    /// The controller has marked the old NameNode's lease record as relied on.
    LeaseReliedOn,
    /// The controller has raised the epoch, in order to rely on a lease.
    EpochRaised,
    /// The controller decided to promote its NameNode.
    PromotionDecided,
    /// The controller made any other decision.
    Other(Discriminant<Reason>),
}

/// Reports an event, if this thread is part of a simulation.
pub(crate) fn report(event: ControllerEvent) {
    if let Some(host) = host() {
        host.record(event);
    }
}

/// The host of the simulated process whose task is running.
pub trait SimulatedHost: Sync {
    /// Returns the IP address of the host. A simulated host has no name.
    fn address(&self) -> IpAddr;

    /// Records a step of the controller.
    fn record(&self, _event: ControllerEvent) {}

    /// Returns the time since boot.
    fn since_boot(&self) -> Duration;

    /// Returns the PID of the NameNode that listens on a port.
    fn namenode_at(&self, port: u16) -> Option<i32>;

    /// Returns the state of a NameNode's process, or `None` if the process has exited.
    fn process(&self, pid: i32) -> Option<SimulatedProcess>;

    /// Sends a signal to a process.
    fn signal(&self, pid: i32, signal: Signal);

    /// Kills the controller of this lease watchdog, unless the watchdog would die with it. Returns
    /// whether it did.
    fn kill_controller(&self) -> bool;

    /// Logs in to another host over SSH.
    fn log_in(
        &self,
        host: &str,
        timeout: Duration,
    ) -> BoxFuture<'static, Result<Box<dyn SimulatedLogin>, String>>;

    /// Starts a fencing script against another host, and returns its result. The script continues
    /// if the future is dropped.
    fn start_script(&self, _command: &str, _host: &str) -> BoxFuture<'static, Result<(), String>> {
        Box::pin(async { Err("this host cannot run scripts".to_owned()) })
    }

    /// Writes a line to the standard input of this controller's lease watchdog, and starts the
    /// watchdog if necessary.
    fn send_to_watchdog(&self, line: String);

    /// Returns the standard input of this lease watchdog.
    fn watchdog_input(&self) -> mpsc::UnboundedReceiver<String>;
}

/// The state of a simulated NameNode's process.
#[derive(Clone, Copy, Debug)]
pub struct SimulatedProcess {
    /// Whether a signal has suspended the process.
    pub is_stopped: bool,
    /// The CPU time that the process has used.
    pub cpu_time: Duration,
    /// Whether the process has an in-progress segment open.
    pub has_open_segment: bool,
}

/// A simulated SSH connection.
pub trait SimulatedLogin: std::fmt::Debug + Send + Sync {
    /// Whether the connection appears to be open.
    fn is_open(&self) -> bool;

    /// Waits until the target responds or the connection closes.
    fn ping(&self) -> BoxFuture<'_, ()>;

    /// Whether the target reports that no process listens on a port.
    fn shows_free_port(&self, port: u16) -> BoxFuture<'_, bool>;

    /// Kills the process that listens on a port, and confirms that the port is free.
    fn kill(self: Box<Self>, port: u16) -> BoxFuture<'static, Result<String, String>>;
}

#[cfg(feature = "simulation")]
thread_local! {
    static HOST: std::cell::Cell<Option<&'static dyn SimulatedHost>> =
        const { std::cell::Cell::new(None) };
}

/// Makes all controllers on this thread use a simulated host.
#[cfg(feature = "simulation")]
pub fn install_host(host: &'static dyn SimulatedHost) {
    HOST.set(Some(host));
}

/// Returns the simulated host, if this thread is part of a simulation.
#[cfg(feature = "simulation")]
pub(crate) fn host() -> Option<&'static dyn SimulatedHost> {
    HOST.get()
}

/// Returns `None`, because the host can only be replaced with the feature `simulation`.
#[cfg(not(feature = "simulation"))]
pub(crate) const fn host() -> Option<&'static dyn SimulatedHost> {
    None
}
