//! The controller's process, as its lease watchdog sees it.

use procfs::process::Process;
use rustix::process::{Pid, Signal, getppid, kill_process};

use crate::simulation;

/// The variable that passes the controller's PID to the watchdog.
pub(super) const PID_VARIABLE: &str = "ZKFC_RS_WATCHDOG_PARENT";

/// Kills the controller, unless its exit would also terminate this process. Returns whether the
/// signal was sent.
pub(super) fn kill() -> bool {
    if let Some(host) = simulation::host() {
        return host.kill_controller();
    }
    let pid = std::env::var(PID_VARIABLE).ok().and_then(|pid| Pid::from_raw(pid.parse().ok()?));
    // The PID cannot have been reused while it is still the parent's.
    let parent = pid.filter(|pid| getppid() == Some(*pid) && !is_in_container_of_controller());
    parent.is_some_and(|pid| kill_process(pid, Signal::KILL).is_ok())
}

/// Whether the controller belongs to the main process of a container. A container runtime starts
/// that process in a new session, either as PID 1 or with a parent outside the PID namespace. A pod
/// may share the host's PID namespace, and is recognized by its environment.
fn is_in_container_of_controller() -> bool {
    let Ok(own) = Process::myself().and_then(|it| it.stat()) else { return true };
    let leader = Process::new(own.session).and_then(|it| it.stat());
    std::env::var_os("KUBERNETES_SERVICE_HOST").is_some()
        || own.session == 0
        || leader.is_ok_and(|leader| leader.ppid == 0)
}
