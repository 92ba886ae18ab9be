//! Runs `zkfc-rs` and its lease watchdog as simulated processes, and provides their host.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::net::IpAddr;
use std::time::Duration;

use failover::cli::{run_simulated, watch_lease};
use failover::daemon::Exit;
use failover::simulation::{
    ControllerEvent, SimulatedHost, SimulatedLogin, SimulatedProcess, install_host,
};
use futures_util::future::BoxFuture;
use hadoop_conf::Configuration;
use rustix::process::Signal;
use test_support::fault::Role;
use tokio::sync::mpsc;

use super::{fencing_script, namenode, ssh, zookeeper};
use crate::ha::kernel::{self, Clock, Freeze, ProcessId};
use crate::ha::record::{self, Event, Loss};
use crate::ha::topology::{namenode_host, namenode_id, role_of};

/// The channels of the controllers and the watchdogs, by process.
#[derive(Default)]
struct Channels {
    signal_handlers: BTreeMap<ProcessId, mpsc::UnboundedSender<Exit>>,
    watchdogs: BTreeMap<ProcessId, ProcessId>,
    /// For each role, whether the controller is the main process of a container.
    is_containerized: [bool; 3],
    to_watchdog: BTreeMap<ProcessId, mpsc::WeakUnboundedSender<String>>,
    from_controller: BTreeMap<ProcessId, mpsc::UnboundedReceiver<String>>,
}

thread_local! {
    static CHANNELS: RefCell<Channels> = RefCell::default();
}

/// Forgets the controllers of a run that has ended.
pub(in crate::ha) fn reset() {
    drop(CHANNELS.take());
}

pub(in crate::ha) fn start(role: Role, conf: Configuration) -> ProcessId {
    install_host(&Host);
    kernel::start(namenode_host(role), format!("{} zkfc-rs", namenode_id(role)), async move {
        start_watchdog(role, conf.clone());
        let stop_signal = || {
            let (handler, mut signals) = mpsc::unbounded_channel();
            CHANNELS.with_borrow_mut(|all| all.signal_handlers.insert(kernel::current(), handler));
            async move { signals.recv().await.unwrap_or(Exit::Failed) }
        };
        match run_simulated(&conf, stop_signal).await {
            Ok(status) if status == Exit::Failed.status() => {
                record::violation("no controller exits with a fatal error", namenode_id(role));
            }
            Ok(_) => {}
            Err(failure) => record::note(format_args!("failed to start: {failure}")),
        }
    })
}

fn start_watchdog(role: Role, conf: Configuration) {
    let name = format!("{} watchdog", namenode_id(role));
    // Without self-fencing the watchdog refuses to start, and the controller does not need it.
    let watchdog =
        kernel::start(namenode_host(role), name, async move { drop(watch_lease(&conf).await) });
    let (pipe, input) = mpsc::unbounded_channel();
    CHANNELS.with_borrow_mut(|all| {
        all.watchdogs.insert(kernel::current(), watchdog);
        all.to_watchdog.insert(kernel::current(), pipe.downgrade());
        all.from_controller.insert(watchdog, input);
    });
    kernel::hold_until_exit(pipe);
}

pub(in crate::ha) fn set_containerized(role: Role, is_containerized: bool) {
    CHANNELS.with_borrow_mut(|all| all.is_containerized[role as usize] = is_containerized);
}

pub(in crate::ha) fn kill_watchdog_of(controller: ProcessId) {
    if let Some(watchdog) = CHANNELS.with_borrow_mut(|all| all.watchdogs.remove(&controller)) {
        kernel::kill(watchdog);
    }
}

/// Sends a stop signal to a controller. The signal kills a process that has no handler for it, such
/// as Hadoop's ZKFC, which exits without closing its session.
pub(in crate::ha) fn signal(controller: ProcessId, signal: Exit) {
    match CHANNELS.with_borrow(|all| all.signal_handlers.get(&controller).cloned()) {
        Some(handler) => drop(handler.send(signal)),
        None => kernel::kill(controller),
    }
}

pub(in crate::ha) struct Host;

impl SimulatedHost for Host {
    fn address(&self) -> IpAddr {
        kernel::current_host()
    }

    fn record(&self, event: ControllerEvent) {
        let role = role_of(kernel::current_host()).expect("controllers run on NameNode hosts");
        record::silent_event(Event::Controller(role, event));
        if event == ControllerEvent::PromotionDecided && !zookeeper::allows_promotion_of(role) {
            record::event(Event::PromotionWithoutLock(role));
        }
    }

    fn since_boot(&self) -> Duration {
        Clock::of(kernel::current_host()).since_boot()
    }

    fn namenode_at(&self, port: u16) -> Option<i32> {
        kernel::port_owner(port).map(|process| process.0 as i32)
    }

    fn process(&self, pid: i32) -> Option<SimulatedProcess> {
        let process = ProcessId(pid as usize);
        Some(namenode::in_process(process)?.as_process(process))
    }

    fn signal(&self, pid: i32, signal: Signal) {
        let process = ProcessId(pid as usize);
        let Some(namenode) = namenode::in_process(process) else { return };
        match signal {
            Signal::KILL => {
                if !namenode.is_superseded() {
                    record::event(Event::KilledWithoutRival(namenode.role()));
                }
                namenode::lose(process, Loss::KilledByOwnController);
            }
            Signal::STOP => {
                record::event(Event::Suspended(namenode.role()));
                kernel::set_frozen(process, Freeze::Signal, true);
            }
            _ => {
                record::silent_event(Event::Continued(namenode.role()));
                kernel::set_frozen(process, Freeze::Signal, false);
            }
        }
    }

    fn kill_controller(&self) -> bool {
        let role = role_of(kernel::current_host()).expect("watchdogs run on NameNode hosts");
        let controller = CHANNELS.with_borrow(|all| {
            let found = all.watchdogs.iter().find(|(_, watchdog)| **watchdog == kernel::current());
            found
                .map(|(controller, _)| *controller)
                .filter(|_| !all.is_containerized[role as usize])
        });
        controller.map(kernel::kill).is_some()
    }

    fn log_in(
        &self,
        host: &str,
        timeout: Duration,
    ) -> BoxFuture<'static, Result<Box<dyn SimulatedLogin>, String>> {
        Box::pin(ssh::log_in(host.to_owned(), timeout))
    }

    fn start_script(&self, command: &str, host: &str) -> BoxFuture<'static, Result<(), String>> {
        fencing_script::start(command, host)
    }

    fn send_to_watchdog(&self, line: String) {
        if let Some(pipe) =
            CHANNELS.with_borrow(|all| all.to_watchdog[&kernel::current()].upgrade())
        {
            let _ = pipe.send(line);
        }
    }

    fn watchdog_input(&self) -> mpsc::UnboundedReceiver<String> {
        let input = CHANNELS.with_borrow_mut(|all| all.from_controller.remove(&kernel::current()));
        input.expect("only a watchdog reads heartbeats")
    }
}
