//! One run: applies a schedule to two NameNodes and three JournalNodes, and then checks the log.

use std::path::Path;
use std::rc::Rc;
use std::time::Duration;

use futures_util::FutureExt;
use hadoop_common::conf::{Configuration, HostPort};
use hadoop_ipc::client::{Client, ClientError, ClientOptions, Target};
use hadoop_proto::internal::EmptyProto;
use journalnode::simulation::is_ok_to_stop;
use journalnode::storage::disk::Disk;
use journalnode::storage::disk::faulty::FaultyDisk;
use test_support::fault::{Fault, JournalEvent, Role, Shutdown};
use test_support::schedule::Schedule;
use tokio::sync::oneshot;
use tokio::time::{Instant, sleep, sleep_until};

use crate::ha::cluster::Unit;
use crate::ha::hosts::namenode::{self, Conditions};
use crate::ha::kernel::{self, Freeze, ProcessId, Routes};
use crate::ha::record::{self, Event, Record, SAMPLE_INTERVAL};
use crate::ha::run::{Action, RunPlan, actions, run_simulation};
use crate::ha::topology::{
    self, Daemons, NAMENODE_PORT, namenode_host, operator_host, quorum_host,
};
use crate::hosts::{self, EDITS, NODES, Node, RPC_PORT};

/// The time within which all nodes must be in sync after the last fault. TCP may take a minute to
/// retransmit, and the back-off between roll requests reaches two minutes.
const RECOVERY_TIMEOUT: Duration = Duration::from_secs(200);

/// Longer than the timeout of a write, so that a doomed NameNode has aborted by then.
const ABORT_DELAY: Duration = Duration::from_secs(25);

const ROLES: [Role; 2] = [Role::Active, Role::Standby];

/// The settings with which `journalnode` restarts as Hadoop's JournalNode does.
const REFERENCE_SETTINGS: [(&str, &str); 3] = [
    ("dfs.journalnode.restart.request-roll", "false"),
    ("dfs.journalnode.restart.resume-segment", "false"),
    ("dfs.journalnode.restart.shutdown-wait", "0"),
];

struct JournalHost {
    node: Rc<Node>,
    unit: Unit,
    /// Dropping the sender delivers SIGTERM.
    signal: Option<oneshot::Sender<()>>,
}

struct Cluster<'a> {
    plan: &'a RunPlan,
    conf: Configuration,
    namenodes: [ProcessId; 2],
    hosts: Vec<JournalHost>,
    tools: Vec<ProcessId>,
}

/// Executes a plan on this thread. The same plan always produces the same record.
pub fn run(plan: &RunPlan) -> Record {
    run_simulation(plan.order, async {
        let mut cluster = Cluster::new(plan);
        cluster.set_up().await;
        cluster.follow(&plan.schedule).await;
        // The failover writes an edit, and the promotion checks that no acknowledged edit is lost.
        let has_failed_over = cluster.writer() == Some(cluster.namenodes[1]);
        fail_over_to(ROLES[usize::from(!has_failed_over)]);
        sleep(ABORT_DELAY).await;
    })
}

impl<'a> Cluster<'a> {
    fn new(plan: &'a RunPlan) -> Self {
        let mut conf = topology::site(&plan.schedule, Role::Active);
        if plan.daemons == Daemons::Reference {
            REFERENCE_SETTINGS.iter().for_each(|(key, value)| conf.set(key, value, "simulation"));
        }
        let host = |index| {
            let disk = FaultyDisk::new(0);
            disk.create_dir_all(Path::new(EDITS)).expect("a new disk has no faults");
            let node = Rc::new(Node::new(index, disk, false, None));
            JournalHost { node, unit: Unit::default(), signal: None }
        };
        let namenodes = ROLES.map(|role| namenode::start(role, true));
        namenodes.into_iter().for_each(kernel::ignore_idle_connections);
        Self { plan, conf, namenodes, hosts: (0..NODES).map(host).collect(), tools: Vec::new() }
    }

    async fn set_up(&mut self) {
        self.supervise(&[]);
        sleep(Duration::from_secs(1)).await;
        kernel::start(operator_host(), "format".to_owned(), async {
            hosts::format().await.expect("the journal is formatted");
            fail_over_to(Role::Active);
        });
        // An idle NameNode may or may not have closed its connections when the schedule begins.
        let longest_ms = if self.plan.schedule.is_busy { 3000 } else { 20_000 };
        sleep(kernel::choose(|seed| seed.millis(2000, longest_ms))).await;
    }

    async fn follow(&mut self, schedule: &Schedule) {
        let start = Instant::now();
        record::with(|record| record.start = Some(start));
        kernel::set_routes(Routes { start, faults: schedule.faults.clone() });
        let mut actions = actions(schedule);
        for now in (0..).map(|index| SAMPLE_INTERVAL * index) {
            while let Some((at, action)) = actions.pop_front_if(|(at, _)| *at <= now) {
                sleep_until(start + at).await;
                record::note(format_args!("** {action:?}"));
                if let Action::Begin(fault) = action {
                    self.begin(fault);
                }
                self.supervise(&schedule.faults_at(at).collect::<Vec<_>>());
            }
            sleep_until(start + now).await;
            self.supervise(&schedule.faults_at(now).collect::<Vec<_>>());
            // A node that has missed a write during a partition finds out at the next write.
            if (now..now + SAMPLE_INTERVAL).contains(&(schedule.end() + RECOVERY_TIMEOUT / 2))
                && schedule.faults.iter().any(|timed| matches!(timed.0, Fault::Partitioned(..)))
            {
                call_namenodes("mkdirs");
            }
            let usable = [0, 1, 2].map(|index| self.is_usable(index));
            record::with(|record| record.usable_nodes.push(usable));
            if now.checked_sub(schedule.end()).is_some_and(|quiet| self.has_settled(quiet, usable))
            {
                return;
            }
        }
    }

    fn has_settled(&self, quiet_for: Duration, usable: [bool; 3]) -> bool {
        let count = usable.into_iter().filter(|is_usable| *is_usable).count();
        if quiet_for >= RECOVERY_TIMEOUT {
            record::violation("a quorum brings every node back in sync", format!("{usable:?}"));
            return true;
        }
        let can_recover = self.plan.daemons == Daemons::Shipped && count > NODES / 2;
        self.hosts.iter().all(|host| host.signal.is_some() && host.unit.alive().is_some())
            && !self.tools.iter().any(|tool| kernel::is_alive(*tool))
            && (count == NODES || !can_recover && quiet_for >= ABORT_DELAY)
    }

    fn writer(&self) -> Option<ProcessId> {
        let writes =
            |process: &_| namenode::in_process(*process).and_then(|one| one.writer()).is_some();
        self.namenodes.into_iter().find(writes)
    }

    fn is_usable(&self, index: usize) -> bool {
        let Some(process) = self.writer() else { return true };
        let writer = namenode::in_process(process).and_then(|namenode| namenode.writer());
        let JournalHost { node, unit, .. } = &self.hosts[index];
        unit.alive().is_some()
            && writer.is_some_and(|writer| writer.status().nodes[index].in_sync)
            && node.status().is_some_and(|status| status.open_segment.is_some())
            && !kernel::has_stale_connection(process, (quorum_host(index), RPC_PORT).into())
    }

    fn begin(&mut self, fault: Fault) {
        match fault {
            Fault::JournalNodeDown(index, Shutdown::Stop) => self.hosts[index].signal = None,
            Fault::JournalNodeDown(index, _) => self.hosts[index].unit.kill(),
            Fault::FailoverTo(role) => fail_over_to(role),
            Fault::Journal(JournalEvent::Write) => call_namenodes("mkdirs"),
            Fault::Journal(JournalEvent::Roll) => call_namenodes("rollEdits"),
            Fault::Journal(JournalEvent::OkToStop(node))
                if self.plan.daemons == Daemons::Shipped =>
            {
                self.tools.push(run_ok_to_stop(self.conf.clone(), node));
            }
            _ => {}
        }
    }

    /// Starts the processes that should be running, and applies the conditions of the current faults.
    fn supervise(&mut self, faults: &[Fault]) {
        for (index, JournalHost { node, unit, signal }) in self.hosts.iter_mut().enumerate() {
            let is_down =
                |fault: &_| matches!(fault, Fault::JournalNodeDown(down, _) if *down == index);
            unit.supervise(!faults.iter().any(is_down), || {
                node.disk.kill();
                let (sender, receiver) = oneshot::channel();
                *signal = Some(sender);
                let serve = Rc::clone(node).serve_until(self.conf.clone(), receiver.map(drop));
                kernel::start(quorum_host(index), format!("jn{}", index + 1), async {
                    record::note("** started");
                    serve.await.expect("the JournalNode starts");
                    record::note("** exited");
                })
            });
            unit.set_frozen(Freeze::Signal, faults.contains(&Fault::JournalNodeFrozen(index)));
        }
        for (role, process) in ROLES.into_iter().zip(self.namenodes) {
            let Some(namenode) = namenode::in_process(process) else { continue };
            kernel::set_frozen(process, Freeze::Safepoint, faults.contains(&Fault::GcPause(role)));
            namenode.set_conditions(Conditions {
                has_writing_client: self.plan.schedule.is_busy,
                is_overloaded: faults.contains(&Fault::NameNodeBusy(role)),
                rejects_half_of_calls: faults.contains(&Fault::Journal(JournalEvent::Backoff)),
                is_in_safe_mode: faults.contains(&Fault::SafeMode(role)),
                ..Conditions::default()
            });
        }
    }
}

fn run_ok_to_stop(conf: Configuration, node: usize) -> ProcessId {
    kernel::start(operator_host(), "ok-to-stop".to_owned(), async move {
        let address = HostPort { host: quorum_host(node).to_string(), port: RPC_PORT };
        let begun = Instant::now();
        if is_ok_to_stop(&conf, address).await.expect("the site files are valid") {
            record::event(Event::StopAllowed { node, took: begun.elapsed() });
        }
    })
}

fn fail_over_to(role: Role) {
    kernel::start(operator_host(), "haadmin".to_owned(), async move {
        call(ROLES[1 - role as usize], "transitionToStandby").await;
        call(role, "transitionToActive").await;
    });
}

fn call_namenodes(method: &'static str) {
    for role in ROLES {
        kernel::start(operator_host(), "client".to_owned(), call(role, method));
    }
}

/// Calls a NameNode, and repeats the call while the NameNode is busy. The model of the NameNode
/// serves every method on every protocol.
async fn call(role: Role, method: &str) {
    let options = ClientOptions::new("org.apache.hadoop.hdfs.protocol.ClientProtocol", 1, None);
    let client = Client::new(Target::new(namenode_host(role).to_string(), NAMENODE_PORT), options);
    while let Err(ClientError::Remote(remote)) =
        client.call::<_, EmptyProto>(method, &EmptyProto {}).await
        && remote.exception.message.contains("too busy")
    {
        sleep(SAMPLE_INTERVAL).await;
    }
}
