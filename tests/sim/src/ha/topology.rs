//! The hosts of the simulated cluster, their ports and their site files.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::time::Duration;

use hadoop_conf::{Configuration, Environment};
use test_support::fault::{Fault, Role, Setting};
use test_support::schedule::Schedule;

use crate::hosts::{Host, JOURNAL, NODES, RPC_PORT};

pub(super) const NAMESERVICE: &str = "ns1";
pub(super) const PARENT_ZNODE: &str = "/hadoop-ha/ns1";
pub(super) const LOCK_ZNODE: &str = "/hadoop-ha/ns1/ActiveStandbyElectorLock";
pub(super) const BREADCRUMB_ZNODE: &str = "/hadoop-ha/ns1/ActiveBreadCrumb";
pub(super) const HISTORY_ZNODE: &str = "/hadoop-ha/ns1/zkfc-rs/history";

pub(super) const SSH_PORT: u16 = 22;
pub(super) const ZOOKEEPER_PORT: u16 = 2181;
pub(super) const CONTROLLER_PORT: u16 = 8019;
pub(super) const NAMENODE_PORT: u16 = 8020;
pub(super) const NAMENODE_HTTP_PORT: u16 = 9870;

/// The clients' timeout that `zkfc-rs doctor` advises.
pub(super) const ADVISED_TIMEOUT: Duration = Duration::from_secs(120);

/// The user that runs all daemons and tools.
pub(super) const USER: &str = "hdfs";

/// The implementation of the daemons that a simulation compares.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Daemons {
    /// `zkfc-rs` or `journalnode`, with default timeouts.
    Shipped,
    /// The model of Hadoop's ZKFC, or JournalNodes that restart as Hadoop's do.
    Reference,
}

pub(super) fn namenode_host(role: Role) -> IpAddr {
    Host::Writer(role as usize).address()
}

pub(super) fn namenode_id(role: Role) -> String {
    Host::Writer(role as usize).to_string()
}

/// Returns the ephemeral znode that `zkfc-rs` creates when it joins the election.
pub(super) fn candidate_znode(role: Role) -> String {
    format!("{PARENT_ZNODE}/zkfc-rs/candidate-{}", namenode_id(role))
}

pub(super) fn role_of(host: IpAddr) -> Option<Role> {
    Role::ALL.into_iter().find(|role| namenode_host(*role) == host)
}

/// Returns the address of a host that runs one ZooKeeper server and one JournalNode.
pub(super) fn quorum_host(index: usize) -> IpAddr {
    Host::Node(index).address()
}

/// Whether a JournalNode stands for Hadoop's JournalNode in a mixed cluster.
pub(super) fn is_hadoop_node(schedule: &Schedule, index: usize) -> bool {
    schedule.is_mixed && index == 0
}

pub(super) fn journalnode_address(index: usize) -> SocketAddr {
    (quorum_host(index), RPC_PORT).into()
}

pub(super) fn operator_host() -> IpAddr {
    Host::Operator.address()
}

pub(super) fn any_address(port: u16) -> SocketAddr {
    (Ipv4Addr::UNSPECIFIED, port).into()
}

pub(super) fn session_timeout(schedule: &Schedule) -> Duration {
    Duration::from_secs(if schedule.has_short_sessions { 5 } else { 10 })
}

/// Returns the longest session timeout that any controller has during a schedule.
pub(super) fn longest_session_timeout(schedule: &Schedule) -> Duration {
    let is_long = |fault| matches!(fault, Fault::Reconfigured(_, Setting::LongSession));
    let has_long_sessions = schedule.faults.iter().any(|timed| is_long(timed.0));
    if has_long_sessions { Duration::from_secs(20) } else { session_timeout(schedule) }
}

/// Whether the clients retry earlier than the manual advises.
pub(super) fn has_unsafe_timeout(schedule: &Schedule) -> bool {
    schedule.clients.and_then(|clients| clients.timeout).is_some_and(|it| it < ADVISED_TIMEOUT)
}

/// Returns the site files of a NameNode's host.
pub(super) fn site(schedule: &Schedule, local: Role) -> Configuration {
    site_with_ids(schedule, local, namenode_id)
}

/// Returns site files in which the first two NameNodes have swapped their IDs.
pub(super) fn renamed_site(schedule: &Schedule, local: Role) -> Configuration {
    let swapped = |role| match role {
        Role::Active => namenode_id(Role::Standby),
        Role::Standby => namenode_id(Role::Active),
        Role::Third => namenode_id(role),
    };
    site_with_ids(schedule, local, swapped)
}

fn site_with_ids(schedule: &Schedule, local: Role, id_of: fn(Role) -> String) -> Configuration {
    let mut conf =
        Configuration::empty(Environment::empty().with_variable("HADOOP_USER_NAME", USER));
    let mut set = |key: &str, value: &str| conf.set(key, value, "simulation");
    let servers = |port: u16, separator: &str| {
        let servers = (0..NODES).map(|index| format!("{}:{port}", quorum_host(index)));
        servers.collect::<Vec<_>>().join(separator)
    };
    let ids: Vec<_> = schedule.roles().iter().map(|role| id_of(*role)).collect();
    set("dfs.nameservices", NAMESERVICE);
    set(&format!("dfs.ha.namenodes.{NAMESERVICE}"), &ids.join(","));
    set("dfs.ha.namenode.id", &id_of(local));
    for (role, id) in schedule.roles().iter().zip(&ids) {
        for (kind, port) in [("rpc", NAMENODE_PORT), ("http", NAMENODE_HTTP_PORT)] {
            let address = format!("{}:{port}", namenode_host(*role));
            set(&format!("dfs.namenode.{kind}-address.{NAMESERVICE}.{id}"), &address);
        }
    }
    set(
        "dfs.namenode.shared.edits.dir",
        &format!("qjournal://{}/{JOURNAL}", servers(RPC_PORT, ";")),
    );
    set("dfs.ha.automatic-failover.enabled", "true");
    set("dfs.ha.fencing.methods", &schedule.fencing.to_string().replace(", ", "\n"));
    set("ha.zookeeper.quorum", &servers(ZOOKEEPER_PORT, ","));
    set("ha.zookeeper.session-timeout.ms", &session_timeout(schedule).as_millis().to_string());
    set("dfs.ha.zkfc.rs.self-fencing", &(!schedule.has_no_lease).to_string());
    set("dfs.ha.tail-edits.in-progress", &schedule.tails_in_progress.to_string());
    // Hadoop 2 has no timeout by default, and Hadoop 3.4 has 120 s.
    if let Some(timeout) = schedule.clients.and_then(|clients| clients.timeout) {
        let millis = timeout.as_millis().to_string();
        if schedule.is_hadoop_2 {
            set("ipc.client.ping", "false");
            set("ipc.ping.interval", &millis);
        } else {
            set("ipc.client.rpc-timeout.ms", &millis);
        }
    }
    // The fencing test and the status pages are not simulated. Neither affects a decision.
    set("dfs.ha.zkfc.rs.fencing.test-interval", "0");
    set("dfs.ha.zkfc.rs.http-address", "off");
    conf
}
