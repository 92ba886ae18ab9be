//! One run: applies a schedule to two NameNodes and three JournalNodes, and then checks the log.

use std::time::Duration;

use hadoop_conf::HostPort;
use hadoop_ipc::client::{Client, ClientError, ClientOptions, Target};
use hadoop_proto::client_protocol::EmptyProto;
use journalnode::simulation::is_ok_to_stop;
use journalnode_test_support::quorum::WriterStatus;
use test_support::fault::{Fault, JournalEvent, Role};
use test_support::schedule::{Schedule, TimedFault};
use tokio::time::{Instant, sleep, sleep_until};

use crate::ha::cluster::Cluster;
use crate::ha::hosts::{edits, namenode};
use crate::ha::kernel::{self, Link, ProcessId, Routes};
use crate::ha::record::{self, Event, Record, SAMPLE_INTERVAL};
use crate::ha::run::{Action, RunPlan, actions, apply, run_simulation, set_up};
use crate::ha::topology::{
    self, Daemons, NAMENODE_PORT, journalnode_address, namenode_host, operator_host, quorum_host,
};
use crate::hosts::{self, NODES, RPC_PORT};

/// The time within which all nodes must be in sync after the last fault. TCP may take a minute to
/// retransmit, and the back-off between roll requests reaches two minutes.
const RECOVERY_TIMEOUT: Duration = Duration::from_secs(200);

/// Longer than the timeout of a write, so that a doomed NameNode has aborted by then.
const ABORT_DELAY: Duration = Duration::from_secs(25);

/// The time for which a NameNode keeps an unused connection.
pub(super) const MAX_IDLE: Duration = Duration::from_secs(11);

const ROLES: [Role; 2] = [Role::Active, Role::Standby];

struct RestartRun<'a> {
    plan: &'a RunPlan,
    cluster: Cluster<'a>,
    tools: Vec<ProcessId>,
}

/// Executes a plan on this thread. The same plan always produces the same record.
pub fn run(plan: &RunPlan) -> Record {
    run_simulation(plan.order, async {
        let cluster = Cluster::for_restarts(&plan.schedule, plan.daemons);
        let mut run = RestartRun { plan, cluster, tools: Vec::new() };
        run.set_up().await;
        run.follow(&plan.schedule).await;
        run.await_fresh_connections().await;
        // The failover writes an edit, and the promotion checks that no acknowledged edit is lost.
        let has_failed_over = matches!(run.writer(), Some((Role::Standby, ..)));
        run.apply(Action::Begin(Fault::FailoverTo(ROLES[usize::from(!has_failed_over)])));
        sleep(ABORT_DELAY).await;
        edits::check_applied();
    })
}

impl RestartRun<'_> {
    async fn set_up(&mut self) {
        if self.plan.schedule.has_controllers {
            set_up(self.plan, &mut self.cluster).await;
        } else {
            self.cluster.supervise();
            sleep(Duration::from_secs(1)).await;
            kernel::start(operator_host(), "format".to_owned(), async {
                hosts::format().await.expect("the journal is formatted");
                fail_over_to(Role::Active);
            });
        }
        sleep(Duration::from_secs(1)).await;
        (0..3).for_each(|_| call_namenodes("mkdirs"));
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
                self.apply(action);
            }
            sleep_until(start + now).await;
            self.cluster.supervise();
            if (now..now + SAMPLE_INTERVAL).contains(&(schedule.end() + RECOVERY_TIMEOUT / 2)) {
                if schedule.is_mixed {
                    call_namenodes("rollEdits");
                } else if schedule.faults.iter().any(lasts_until_next_write) {
                    call_namenodes("mkdirs");
                }
            }
            let usable = [0, 1, 2].map(|index| self.is_usable(index));
            let writable = [0, 1, 2].map(|index| usable[index] && self.is_reached(index));
            let complete = [0, 1, 2].map(|index| self.has_last_edit(index));
            let sample = self.cluster.sample(now);
            record::with(|record| {
                record.usable_nodes.push(usable);
                record.writable_nodes.push(writable);
                record.complete_nodes.push(complete);
                record.samples.push(sample);
            });
            if now.checked_sub(schedule.end()).is_some_and(|quiet| self.has_settled(quiet, usable))
            {
                return;
            }
        }
    }

    /// Waits before a failover, as the manual demands, if most of a standby's connections lead to
    /// exited processes. The writer does not get that time, because a client writes at once.
    async fn await_fresh_connections(&self) {
        let is_stale = |process| {
            let links = (0..NODES).map(|node| kernel::link(process, journalnode_address(node)));
            links.filter(|link| *link == Link::Stale).count() > NODES / 2
        };
        if ROLES.into_iter().filter_map(|role| self.cluster.namenode(role)).any(is_stale) {
            call_namenodes("mkdirs");
            sleep(MAX_IDLE).await;
        }
    }

    fn has_settled(&self, quiet_for: Duration, usable: [bool; 3]) -> bool {
        let count = usable.into_iter().filter(|is_usable| *is_usable).count();
        if quiet_for >= RECOVERY_TIMEOUT {
            let refuses_writer = |index| {
                let status = self.cluster.journalnode(index).status();
                status.is_some_and(|status| edits::is_forgotten(status.last_promised_epoch))
            };
            if (0..NODES).all(|index| usable[index] || refuses_writer(index)) {
                record::event(Event::RefusedLowerEpoch);
            } else {
                record::violation("a quorum brings every node back in sync", format!("{usable:?}"));
            }
            return true;
        }
        let can_recover = self.plan.daemons == Daemons::Shipped && count > NODES / 2;
        (0..NODES).all(|index| self.cluster.journalnode(index).is_serving())
            && !self.tools.iter().any(|tool| kernel::is_alive(*tool))
            && (count == NODES || !can_recover && quiet_for >= ABORT_DELAY)
    }

    /// Returns the active NameNode, unless another NameNode has fenced it.
    fn writer(&self) -> Option<(Role, ProcessId, WriterStatus)> {
        ROLES.into_iter().find_map(|role| {
            let process = self.cluster.namenode(role)?;
            let status = namenode::in_process(process)?.writer()?.status();
            (status.epoch == Some(edits::latest_epoch())).then_some((role, process, status))
        })
    }

    fn is_usable(&self, index: usize) -> bool {
        let Some((_, process, writer)) = self.writer() else { return true };
        writer.nodes[index].in_sync
            && self.cluster.journalnode(index).can_append(writer.nodes[index].acked)
            && kernel::link(process, journalnode_address(index)) != Link::Stale
    }

    fn has_last_edit(&self, index: usize) -> bool {
        let status = self.cluster.journalnode(index).status();
        status.is_some_and(|status| status.highest_written.next() >= edits::committed_end())
    }

    fn is_reached(&self, index: usize) -> bool {
        let Some((role, ..)) = self.writer() else { return true };
        self.cluster.journalnode(index).is_running()
            && kernel::has_route(namenode_host(role), journalnode_address(index), Instant::now())
    }

    fn apply(&mut self, action: Action) {
        apply(&mut self.cluster, action);
        let Action::Begin(fault) = action else { return };
        let RunPlan { schedule, daemons, .. } = self.plan;
        match fault {
            Fault::FailoverTo(role) if !schedule.has_controllers => fail_over_to(role),
            Fault::Journal(JournalEvent::Write) => call_namenodes("mkdirs"),
            Fault::Journal(JournalEvent::Roll) => call_namenodes("rollEdits"),
            Fault::Journal(JournalEvent::OkToStop(node)) if *daemons == Daemons::Shipped => {
                self.tools.push(run_ok_to_stop(schedule, node));
            }
            _ => {}
        }
    }
}

/// Whether a node may need the next write to recover from a fault. That write tells a partitioned
/// node that it is excluded, and makes a node repeat a roll request that was denied. A node with a
/// reverted disk does not know of the writer's last connection, on which a write may fail.
fn lasts_until_next_write(TimedFault(fault, _): &TimedFault) -> bool {
    use JournalEvent::{DiskReverted, IsolatedWithActive, NotSuperuser};
    matches!(
        fault,
        Fault::Partitioned(..)
            | Fault::Journal(IsolatedWithActive(_) | NotSuperuser(_) | DiskReverted(_))
    )
}

fn run_ok_to_stop(schedule: &Schedule, node: usize) -> ProcessId {
    let conf = topology::site(schedule, Role::Active);
    let host = schedule.faults.iter().find_map(|timed| match timed.0 {
        Fault::Journal(JournalEvent::WriterHidden(index, _)) => Some(quorum_host(index)),
        _ => None,
    });
    kernel::start(host.unwrap_or_else(operator_host), "ok-to-stop".to_owned(), async move {
        let address = HostPort { host: quorum_host(node).to_string(), port: RPC_PORT };
        let begun = Instant::now();
        if is_ok_to_stop(&conf, address).await.expect("the site files are valid") {
            record::event(Event::StopAllowed { node, took: begun.elapsed() });
        } else {
            record::event(Event::StopRefused { took: begun.elapsed() });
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
