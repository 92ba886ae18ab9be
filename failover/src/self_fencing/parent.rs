//! The controller's process, as its lease watchdog sees it.

use procfs::process::Process;
use rustix::process::{Pid, Signal, getppid, kill_process};

use crate::simulation;

/// The variable that passes the controller's PID to the watchdog.
pub(super) const PID_VARIABLE: &str = "ZKFC_RS_WATCHDOG_PARENT";

/// The beginnings of the names of the processes that supervise a container for Docker, containerd
/// and Podman.
const CONTAINER_SUPERVISORS: [&str; 3] = ["containerd-shim", "docker-containe", "conmon"];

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
/// that process in a new session. Its parent is outside the PID namespace, or is the runtime's
/// supervisor if the container shares the host's namespace.
fn is_in_container_of_controller() -> bool {
    let stat = |pid| Process::new(pid).and_then(|process| process.stat());
    let is_supervisor = |pid| {
        stat(pid).is_ok_and(|it| CONTAINER_SUPERVISORS.iter().any(|name| it.comm.starts_with(name)))
    };
    let Ok(own) = Process::myself().and_then(|it| it.stat()) else { return true };
    std::env::var_os("KUBERNETES_SERVICE_HOST").is_some()
        || own.session == 0
        || stat(own.session).is_ok_and(|leader| leader.ppid == 0 || is_supervisor(leader.ppid))
}
