use std::net::{SocketAddrV4, TcpStream};
use std::path::Path;
use std::thread::{self, sleep};
use std::time::{Duration, Instant};
use std::{fmt, fs};

use anyhow::{Context, Result, bail};
use failover::namenode::CallOptions;
use failover::rpc::PeerController;
use hadoop_ipc::client::Target;
use rustix::process::Signal;

use super::stopwatch::Stopwatch;
use super::{Cost, Figures, Marks, lost_host};
use crate::cluster::{Cluster, user};
use crate::hadoop::FailoverControllerKind;

/// All cases, in the order in which they run.
const CASES: [(Fault, Fencing); 6] = [
    (Fault::KillNameNode, Fencing::Ssh),
    (Fault::KillBoth, Fencing::Ssh),
    (Fault::Freeze, Fencing::Ssh),
    (Fault::StopController, Fencing::Ssh),
    (Fault::Switch, Fencing::Ssh),
    (Fault::KillNameNode, Fencing::Shell),
];

/// Hadoop's default for `ha.zookeeper.session-timeout.ms`.
const SESSION_TIMEOUT: Duration = Duration::from_secs(10);

/// The time for both controllers to find their NameNodes healthy and join the election.
pub(super) const SETTLE: Duration = Duration::from_secs(3);

const START_TIMEOUT: Duration = Duration::from_secs(60);

const SWITCH_TIMEOUT: Duration = Duration::from_secs(60);

const LOAD: &str = "bench";

/// The cases to measure, and their settings.
#[derive(Debug, Clone, Default)]
pub struct Selection {
    /// Number of runs of each case.
    pub rounds: usize,
    /// If set, only this fault is measured.
    pub fault: Option<Fault>,
    /// If set, only this fencing method is measured.
    pub fencing: Option<Fencing>,
    /// Keys of the cluster and its clients that differ from Hadoop's defaults.
    pub settings: Vec<(String, String)>,
    /// The settings of the client that writes while a host is lost.
    pub client: ClientSettings,
}

/// The timeouts of the measured client.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum ClientSettings {
    /// Hadoop's defaults.
    #[default]
    Default,
    /// The settings that `zkfc-rs doctor` recommends for the Hadoop release of this run.
    Recommended,
}

/// Runs the selected cases with controllers of one kind.
pub fn measure(
    root: &Path,
    kind: FailoverControllerKind,
    selection: &Selection,
) -> Result<Figures> {
    let rounds = selection.rounds;
    if selection.fault == Some(Fault::LoseHost) {
        return lost_host::measure(root, kind, selection);
    }
    let mut builder = Cluster::builder(root).controllers([kind, kind]).with_default_timeouts();
    for (key, value) in &selection.settings {
        builder = builder.set(key, value);
    }
    let mut cluster = builder.build()?;
    cluster.bring_up()?;
    let load = cluster.start_and_await_load(LOAD)?.at_full_pace()?;
    let mut figures = Figures::default();
    let mut active = 0;
    for (fault, fencing) in CASES {
        if selection.fault.is_some_and(|only| only != fault)
            || selection.fencing.is_some_and(|only| only != fencing)
        {
            continue;
        }
        use_fencing(&mut cluster, fencing, active)?;
        let mut marks = Vec::new();
        for round in 1..=rounds {
            sleep(SETTLE);
            let one = strike(&mut cluster, fault, active, &root.join(format!("{LOAD}.acked")))?;
            eprintln!("{kind}: {fault}, {fencing}, {round} of {rounds}: {one:?}");
            cluster.recover(active)?;
            active = 1 - active;
            cluster.await_active(active)?;
            marks.push(one);
        }
        figures.cases.push((fault, fencing, marks));
    }
    for _ in 0..rounds {
        figures.costs.push(cost(&mut cluster, active, 1 - active)?);
    }
    cluster.conclude(&load, active)?;
    Ok(figures)
}

/// Configures this fencing method on both controllers. The active NameNode's controller starts
/// first, so that no failover happens.
fn use_fencing(cluster: &mut Cluster, fencing: Fencing, active: usize) -> Result<()> {
    let Fencing::Shell = fencing else { return Ok(()) };
    let mut site = cluster.site().clone();
    site.set("dfs.ha.fencing.methods", "shell(/bin/true)");
    let standby = 1 - active;
    for index in [standby, active] {
        cluster.controllers[index].configure(&site)?;
    }
    cluster.controllers[standby].kill()?;
    cluster.controllers[active].kill()?;
    cluster.controllers[active].start()?;
    // The killed controller cannot release the lock, so wait until its session expires.
    sleep(SESSION_TIMEOUT + SETTLE);
    cluster.await_active(active)?;
    cluster.controllers[standby].start()
}

fn strike(cluster: &mut Cluster, fault: Fault, active: usize, acked: &Path) -> Result<Marks> {
    let log = cluster.namenodes[1 - active].log();
    let next = cluster.namenodes[1 - active].rpc_address();
    let next = Target::new(next.ip().to_string(), next.port());
    let watch = Stopwatch::arm(cluster.look_at_znodes()?, next, &log, acked)?;
    let struck = Instant::now();
    match fault {
        Fault::KillNameNode => cluster.namenodes[active].kill()?,
        Fault::KillBoth => {
            cluster.controllers[active].kill()?;
            cluster.namenodes[active].kill()?;
        }
        Fault::Freeze => cluster.namenodes[active].signal(Signal::STOP)?,
        Fault::StopController => cluster.controllers[active].signal(Signal::TERM)?,
        Fault::Switch => switch_to(cluster.controllers[1 - active].rpc_address()),
        Fault::LoseHost => bail!("all daemons of this cluster share one host"),
    }
    watch.read(struck)
}

/// Asks the next active's controller for a failover, as `haadmin -failover` does. Returns at once.
fn switch_to(controller: SocketAddrV4) {
    thread::spawn(move || -> Result<()> {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
        let address = Target::new(controller.ip().to_string(), controller.port());
        let controller = PeerController::new(address, &CallOptions::new(Some(user())));
        if let Err(fault) = runtime.block_on(controller.graceful_failover(SWITCH_TIMEOUT)) {
            eprintln!("haadmin -failover: {fault}");
        }
        Ok(())
    });
}

/// Measures a controller that has run for a while, and restarts the standby's controller.
fn cost(cluster: &mut Cluster, active: usize, standby: usize) -> Result<Cost> {
    let pid = cluster.controllers[active].daemon()?.pid();
    let status = fs::read_to_string(format!("/proc/{pid}/status"))?;
    let controller = &mut cluster.controllers[standby];
    controller.terminate()?;
    let address = controller.rpc_address();
    let started = Instant::now();
    controller.spawn()?;
    while TcpStream::connect(address).is_err() {
        if started.elapsed() > START_TIMEOUT {
            bail!("{address} did not accept connections within {START_TIMEOUT:?}");
        }
        sleep(Duration::from_millis(1));
    }
    Ok(Cost {
        exec_to_port: started.elapsed(),
        resident_kib: field(&status, "VmRSS:")?,
        threads: field(&status, "Threads:")?,
    })
}

fn field(status: &str, name: &str) -> Result<u64> {
    let line = status
        .lines()
        .find_map(|line| line.strip_prefix(name))
        .context("a field is missing in /proc")?;
    Ok(line.split_whitespace().next().context("a field in /proc has no value")?.parse()?)
}

/// The fault that is injected on the active NameNode's side.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Fault {
    /// kill -9 of the NameNode.
    KillNameNode,
    /// kill -9 of the NameNode and of its controller.
    KillBoth,
    /// SIGSTOP of the NameNode.
    Freeze,
    /// SIGTERM of the controller.
    StopController,
    /// `haadmin -failover`.
    Switch,
    /// The host is gone, as after a loss of power.
    LoseHost,
}

impl Fault {
    /// Returns the name used in JSON, which must not change.
    pub(super) fn json_name(self) -> String {
        match self {
            Self::Freeze => "frozen NameNode".to_owned(),
            other => other.to_string(),
        }
    }
}

impl fmt::Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::KillNameNode => "kill -9 of the NameNode",
            Self::KillBoth => "kill -9 of NameNode and controller",
            Self::Freeze => "SIGSTOP of the NameNode",
            Self::StopController => "planned stop of the controller",
            Self::Switch => "haadmin -failover",
            Self::LoseHost => "lost host",
        })
    }
}

/// The method that fences the old active.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Fencing {
    /// `sshfence`, with a real sshd.
    Ssh,
    /// A shell method that succeeds immediately.
    Shell,
}

impl fmt::Display for Fencing {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Ssh => "sshfence",
            Self::Shell => "shell",
        })
    }
}
