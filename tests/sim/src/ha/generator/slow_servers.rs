//! Schedules in which one server is slow for a long time, by any delay that Hadoop tolerates.

use std::time::Duration;

use test_support::fault::{Fault, Role, Server, Shutdown};
use test_support::schedule::{Schedule, TimedFault};

use crate::ha::topology::session_timeout;
use crate::seed::Seed;

/// The events that the cluster must handle despite the slow server.
const EVENTS: [Fault; 7] = [
    Fault::NameNodeDown(Role::Active),
    Fault::NameNodeDown(Role::Active),
    Fault::NameNodeDown(Role::Active),
    Fault::NameNodeUnhealthy(Role::Active),
    Fault::PowerLoss(Role::Active),
    Fault::ControllerDown(Role::Active, Shutdown::Crash),
    Fault::FailoverTo(Role::Standby),
];

pub(super) fn add_slow_server(seed: &mut Seed, schedule: &mut Schedule) {
    schedule.transition_seconds = schedule.transition_seconds.min(3);
    let mut servers = Server::all(schedule.roles());
    // A slow local disk is one of the stalls.
    servers.retain(|server| !matches!(server, Server::NameNodeDisk(_)));
    let any = seed.pick(&servers);
    let on_critical_path = seed.pick(&[Server::JournalNodes, Server::NameNode(Role::Standby)]);
    let server = seed.pick(&[Server::ZooKeeperDisks, on_critical_path, any]);
    let delay = seed.millis(100, hadoop_timeout(schedule, server).as_millis() as u64 * 19 / 20);
    let start = seed.millis(0, 20_000);
    // The delay outlasts the failover, whose transitions call the JournalNodes many times.
    let calls = if server == Server::JournalNodes { 16 } else { 7 };
    let end = start + Duration::from_secs(45) + delay * calls;
    let slow = Fault::Slow(server, delay.as_millis() as u16);
    schedule.faults.push(TimedFault(slow, Duration::ZERO..end));
    if seed.percent(85) {
        schedule.faults.push(TimedFault(seed.pick(&EVENTS), start..end));
    }
}

/// Returns the delay at which Hadoop's daemons give up on a server.
fn hadoop_timeout(schedule: &Schedule, server: Server) -> Duration {
    match server {
        Server::ZooKeeperDisks | Server::ZooKeeper(_) => session_timeout(schedule) * 2 / 3,
        Server::JournalNodes | Server::JournalNode(_) => Duration::from_secs(20),
        Server::NameNode(_) | Server::NameNodeDisk(_) => Duration::from_secs(45),
        Server::Sshd(_) => Duration::from_secs(30),
    }
}
