//! One run: sets up a healthy cluster, applies a schedule, and waits until the cluster has settled.

use std::collections::VecDeque;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::time::Duration;

use failover::simulation::ControllerEvent::UnreportedLockChange;
use test_support::fault::{Fault, Role, Shutdown};
use test_support::schedule::{Schedule, TimedFault};
use tokio::runtime::Builder;
use tokio::task::LocalSet;
use tokio::time::{Instant, sleep, sleep_until};

use super::cluster::Cluster;
use super::hosts::{clients, controller, edits, journal_host, namenode, zookeeper};
use super::kernel::{self, Clock, Routes, SHUTDOWN_DURATION};
use super::record::{self, Event, Record, SAMPLE_INTERVAL, Sample, Service};
use super::topology::{
    Daemons, LOCK_ZNODE, longest_session_timeout, namenode_host, namenode_id, operator_host,
    quorum_host,
};
use crate::seed::Seed;
use crate::{Violation, hosts, process};

const SETUP_TIMEOUT: Duration = Duration::from_secs(30);

/// The time within which a cluster must settle after the last fault, apart from slow transitions.
/// It is long because TCP may take a minute to retransmit after a long partition.
const RECOVERY_TIMEOUT: Duration = Duration::from_secs(120);

/// Everything that determines a run.
#[derive(Clone, Debug)]
pub struct RunPlan {
    pub(super) schedule: Schedule,
    pub(super) daemons: Daemons,
    /// The seed for the order of tasks, the latencies and the phases of all timers.
    pub(super) order: u64,
    pub(super) first_active: Role,
    /// The NameNodes that are down when the schedule begins.
    pub(super) dead: Vec<Role>,
    /// The time at which the run ends even if the cluster has not settled.
    pub(super) cutoff: Duration,
}

impl RunPlan {
    /// Plans a run on a healthy cluster. `order` is the seed for the order of tasks.
    pub fn new(schedule: &Schedule, daemons: Daemons, order: u64) -> Self {
        Self {
            schedule: schedule.clone(),
            daemons,
            order,
            first_active: Role::Active,
            dead: Vec::new(),
            cutoff: Duration::MAX,
        }
    }
}

/// Executes a plan on this thread. The same plan always produces the same record.
pub fn run(plan: &RunPlan) -> Record {
    run_simulation(plan.order, async {
        simulate(plan).await;
        edits::find_lost_edits();
    })
}

/// Boots a kernel with this seed for the order of tasks, and runs `main` to completion.
pub(super) fn run_simulation(order: u64, main: impl Future<Output = ()>) -> Record {
    let main = async {
        kernel::boot(Seed::new(order, 20));
        main.await;
        assert!(!kernel::has_busy_loop(), "a task is in a busy loop");
        record::with(|record| record.uptime = kernel::uptime());
    };
    process::watch();
    let mut builder = Builder::new_current_thread();
    builder.enable_time().start_paused(true);
    // `select!` and `watch` channels make random choices. `scripts/sim` sets this flag.
    #[cfg(tokio_unstable)]
    builder.rng_seed(tokio::runtime::RngSeed::from_bytes(&order.to_le_bytes()));
    let runtime = builder.build().expect("a runtime without I/O needs no resources");
    let tasks = LocalSet::new();
    // The panic hook records the panics of all tasks, including this one.
    let _ = catch_unwind(AssertUnwindSafe(|| tasks.block_on(&runtime, main)));
    let mut record = record::with(std::mem::take);
    record.violations.extend(process::take().map(|panic| Violation::new("nothing panics", panic)));
    let context = runtime.enter();
    drop(tasks);
    namenode::reset();
    controller::reset();
    edits::reset();
    journal_host::reset();
    drop(context);
    record
}

async fn simulate(plan: &RunPlan) {
    let schedule = &plan.schedule;
    let mut clocks = Seed::new(plan.order, 23);
    let servers = (0..hosts::NODES).map(quorum_host).chain(Role::ALL.map(namenode_host));
    servers.chain([operator_host()]).for_each(|host| Clock::skew(host, &mut clocks));
    let mut cluster = Cluster::new(schedule, plan.daemons);
    set_up(plan, &mut cluster).await;
    let start = Instant::now();
    record::with(|record| record.start = Some(start));
    kernel::set_routes(Routes { start, faults: schedule.faults.clone() });
    if let Some(writers) = schedule.clients {
        clients::start(writers, schedule.roles(), plan.order);
    }
    let mut actions = actions(schedule);
    let transitions = cluster.transition_duration + cluster.demotion_duration;
    let deadline = schedule.end() + RECOVERY_TIMEOUT + transitions * 3;
    // An abandoned session expires while the cluster must stay settled.
    let settle_time = longest_session_timeout(schedule) + Duration::from_secs(4);
    let mut quiet_since = schedule.end();
    let mut now = Duration::ZERO;
    while now < plan.cutoff.min(quiet_since + settle_time) {
        while let Some((at, action)) = actions.pop_front_if(|(at, _)| *at <= now) {
            sleep_until(start + at).await;
            apply(&mut cluster, action);
        }
        sleep_until(start + now).await;
        cluster.supervise();
        let sample = cluster.sample(now);
        record::with(|record| record.samples.push(sample));
        if now >= schedule.end()
            && let Some(problem) = unsettled(&cluster, &sample, plan.daemons)
        {
            quiet_since = now;
            if now >= deadline {
                return record::violation("the cluster recovers after the faults", problem);
            }
        }
        now += SAMPLE_INTERVAL;
    }
    check_notifications(&cluster);
    record::with(|record| record.longest_recorded_outage = zookeeper::longest_recorded_outage());
}

/// Formats the journal, and waits until the controllers have made a NameNode active.
pub(super) async fn set_up(plan: &RunPlan, cluster: &mut Cluster<'_>) {
    let hold = |role: Role| Fault::ControllerDown(role, Shutdown::Crash);
    Role::ALL.into_iter().for_each(|role| cluster.begin(hold(role)));
    cluster.supervise();
    kernel::start(operator_host(), "format".to_owned(), async {
        hosts::format().await.expect("the journal is formatted")
    });
    sleep(kernel::choose(|seed| seed.millis(500, 2500))).await;
    cluster.end(hold(plan.first_active));
    cluster.supervise();
    while !cluster.sample(Duration::ZERO).is_settled() {
        assert!(kernel::uptime() < SETUP_TIMEOUT, "no NameNode became active in a new cluster");
        sleep(kernel::choose(|seed| seed.millis(100, 1000))).await;
    }
    Role::ALL.into_iter().for_each(|role| cluster.end(hold(role)));
    cluster.supervise();
    // The other controllers join the election, and the active NameNode gets its lease.
    sleep(kernel::choose(|seed| seed.millis(2500, 4500))).await;
    plan.dead.iter().for_each(|role| cluster.kill_namenode(*role));
    cluster.transition_duration = Duration::from_secs(plan.schedule.transition_seconds);
    cluster.demotion_duration = Duration::from_secs(plan.schedule.demotion_seconds);
}

#[derive(Clone, Copy, Debug)]
pub(super) enum Action {
    Begin(Fault),
    PowerOff(Role),
    End(Fault),
}

pub(super) fn actions(schedule: &Schedule) -> VecDeque<(Duration, Action)> {
    let mut actions = Vec::new();
    for TimedFault(fault, span) in &schedule.faults {
        actions.push((span.start, Action::Begin(*fault)));
        if let Fault::HostShutdown(role) = fault {
            actions.push((span.end.min(span.start + SHUTDOWN_DURATION), Action::PowerOff(*role)));
        }
        actions.push((span.end, Action::End(*fault)));
    }
    actions.sort_by_key(|(at, _)| *at);
    actions.into()
}

pub(super) fn apply(cluster: &mut Cluster<'_>, action: Action) {
    record::note(format_args!("** {action:?}"));
    match action {
        Action::Begin(fault) => cluster.begin(fault),
        Action::PowerOff(role) => kernel::power_off(namenode_host(role)),
        Action::End(fault) => cluster.end(fault),
    }
    cluster.supervise();
}

/// Returns the reason why a cluster without faults has not settled yet.
fn unsettled(cluster: &Cluster<'_>, sample: &Sample, daemons: Daemons) -> Option<String> {
    let alive =
        || Role::ALL.into_iter().filter(|role| sample.services[*role as usize] != Service::Down);
    alive().next()?;
    let not_standby = alive().filter(|role| sample.services[*role as usize] != Service::Standby);
    if !sample.is_settled() || not_standby.count() > 1 {
        return Some(format!(
            "the NameNodes are {:?}, and the lock holder is {:?}",
            sample.services, sample.lock_holder
        ));
    }
    let watchers = cluster.ensemble.watchers(LOCK_ZNODE);
    let blind = alive().find(|role| !watchers.contains(&namenode_host(*role)))?;
    (daemons == Daemons::Shipped)
        .then(|| format!("the controller of {} has no watch on the lock", namenode_id(blind)))
}

/// Checks that the periodic check of the lock has not hidden a bug in the handling of watches.
fn check_notifications(cluster: &Cluster<'_>) {
    for role in Role::ALL {
        let found = record::with(|record| {
            record.times(|event| event == Event::Controller(role, UnreportedLockChange)).count()
        });
        if found > cluster.ensemble.lost_notifications(namenode_host(role)) {
            let detail = format!("the controller of {} missed a change", namenode_id(role));
            record::violation("only a lost notification hides a change of the lock", detail);
        }
    }
}
