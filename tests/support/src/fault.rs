//! The faults and operator actions that a [`Schedule`](crate::schedule::Schedule) can contain.

use std::time::Duration;

/// A NameNode's host, by its role at the start of the schedule.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    /// The host of the active NameNode.
    Active,
    /// The host of the standby.
    Standby,
    /// The host of the second standby, in a cluster with three NameNodes.
    Third,
}

impl Role {
    /// All roles, in the order of their hosts.
    pub const ALL: [Self; 3] = [Self::Active, Self::Standby, Self::Third];
}

/// The way in which all servers of a service fail.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Outage {
    /// The servers are killed, and started again afterwards.
    Killed,
    /// The servers get SIGSTOP, and SIGCONT afterwards.
    Frozen,
}

/// The way in which a daemon stops.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Shutdown {
    /// SIGTERM.
    Stop,
    /// SIGKILL.
    Crash,
    /// SIGUSR2 for `zkfc-rs`, and SIGTERM for Hadoop's ZKFC, which cannot reload. Controllers only.
    Reload,
}

/// The servers from which a NameNode's host is partitioned. Clients still reach the host.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Peers {
    /// All other servers.
    All,
    /// All ZooKeeper servers.
    ZooKeeper,
    /// All JournalNodes.
    JournalNodes,
    /// The hosts of the other NameNodes.
    NameNodeHosts,
    /// The host with this index, which runs one ZooKeeper server and one JournalNode.
    QuorumHost(usize),
}

/// What happens to the packets during a partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Packets {
    /// Packets are dropped in both directions.
    Dropped,
    /// Only the packets to the NameNode's host are dropped, so its requests still arrive.
    InboundDropped,
    /// Only the packets from the NameNode's host are dropped.
    OutboundDropped,
    /// A firewall answers every packet with a TCP reset, so connections are refused.
    Rejected,
}

/// A server that can be slow, but alive.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Server {
    /// The disks of all ZooKeeper servers, which delay every sync of the transaction log.
    ZooKeeperDisks,
    /// The ZooKeeper server with this index, which delays every request.
    ZooKeeper(usize),
    /// All JournalNodes.
    JournalNodes,
    /// The JournalNode with this index.
    JournalNode(usize),
    /// The RPC server of a NameNode.
    NameNode(Role),
    /// The local disk of a NameNode, which delays every sync of the edit log.
    NameNodeDisk(Role),
    /// The sshd of a NameNode's host, which delays every login.
    Sshd(Role),
}

impl Server {
    /// Whether the server is part of the ZooKeeper ensemble.
    pub fn is_zookeeper(self) -> bool {
        matches!(self, Self::ZooKeeperDisks | Self::ZooKeeper(_))
    }

    /// Returns the servers of a cluster whose NameNode hosts have these roles.
    pub fn all(roles: &[Role]) -> Vec<Self> {
        let mut servers = vec![Self::ZooKeeperDisks, Self::JournalNodes];
        servers.extend((0..3).flat_map(|index| [Self::ZooKeeper(index), Self::JournalNode(index)]));
        servers.extend(roles.iter().flat_map(|role| [Self::NameNode(*role), Self::Sshd(*role)]));
        servers.extend(roles.iter().copied().map(Self::NameNodeDisk));
        servers
    }
}

/// A change to the site files of one controller.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Setting {
    /// Self-fencing is disabled.
    NoSelfFencing,
    /// The controller keeps no SSH login open.
    NoKeptLogin,
    /// The ZooKeeper session timeout is 20 s.
    LongSession,
    /// The third NameNode is not configured, as if it were being added or removed.
    NoThirdNameNode,
}

impl Setting {
    /// Returns the changed key and its value.
    pub fn property(self, nameservice: &str) -> (String, &'static str) {
        match self {
            Self::NoSelfFencing => ("dfs.ha.zkfc.rs.self-fencing".to_owned(), "false"),
            Self::NoKeptLogin => ("dfs.ha.zkfc.rs.fencing.ssh.keep-login".to_owned(), "false"),
            Self::LongSession => ("ha.zookeeper.session-timeout.ms".to_owned(), "20000"),
            Self::NoThirdNameNode => (format!("dfs.ha.namenodes.{nameservice}"), "nn1,nn2"),
        }
    }
}

/// A fault, or an action of an operator.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fault {
    /// All ZooKeeper servers fail.
    ZooKeeperDown(Outage),
    /// The ZooKeeper server with this index is killed, and started again afterwards.
    ZooKeeperServerDown(usize),
    /// ZooKeeper loses all znodes and sessions. Afterwards, an operator formats ZooKeeper if no
    /// controller has restored the znodes.
    ZooKeeperDataLost,
    /// ZooKeeper expires the sessions of the host.
    SessionExpired(Role),
    /// ZooKeeper reports the sessions of the host as expired, but keeps their znodes until the
    /// sessions time out. A leader does this if it loses its quorum during the expiry.
    FalseExpiry(Role),
    /// ZooKeeper executes the host's next write, and closes the connection instead of responding.
    ResponseLost(Role),
    /// The host's connections to ZooKeeper are closed once. The sessions survive.
    Reconnection(Role),
    /// The next notification about the lock does not reach the host.
    NotificationLost(Role),
    /// All JournalNodes fail.
    JournalNodesDown(Outage),
    /// The JournalNode with this index stops, and is started again afterwards or when it has
    /// exited.
    JournalNodeDown(usize, Shutdown),
    /// The JournalNode with this index gets SIGSTOP.
    JournalNodeFrozen(usize),
    /// The controller stops, and is started again afterwards or when it has exited.
    ControllerDown(Role, Shutdown),
    /// The controller gets SIGSTOP.
    ControllerFrozen(Role),
    /// The controller is the main process of a container, so its watchdog dies when it exits.
    Containerized(Role),
    /// The controller is reloaded with site files that swap the IDs of the first two NameNodes. The
    /// new files stay in place.
    Renamed(Role),
    /// The controller is reloaded with a changed setting, and afterwards with the original setting.
    Reconfigured(Role, Setting),
    /// The controller is replaced by Hadoop's ZKFC, and is put back afterwards.
    HadoopController(Role),
    /// The NameNode's JVM stays at a safepoint, as in a full GC.
    GcPause(Role),
    /// The NameNode gets SIGSTOP.
    NameNodeFrozen(Role),
    /// The NameNode is killed, and started again afterwards.
    NameNodeDown(Role),
    /// The NameNode rejects some calls, because its call queue is full.
    NameNodeBusy(Role),
    /// The NameNode fails its health checks, as it does if its disk is full.
    NameNodeUnhealthy(Role),
    /// Writes and syncs on the NameNode's local disk hang. Health checks still succeed.
    NameNodeDiskStalled(Role),
    /// The NameNode rejects transitions from standby to active.
    PromotionFails(Role),
    /// A transition from standby to active hangs without using the CPU.
    PromotionHangs(Role),
    /// The NameNode rejects transitions from active to standby.
    DemotionFails(Role),
    /// The host's sshd is killed, and started again afterwards.
    SshDown(Role),
    /// An operator makes the NameNode an observer if it is a standby, and a standby afterwards.
    Observer(Role),
    /// An operator runs `hdfs haadmin -transitionToStandby --forcemanual`.
    ManualDemotion(Role),
    /// An operator runs `zkfc-rs confirm-fenced` if the NameNode in the breadcrumb is down.
    FencingConfirmed,
    /// An operator puts the NameNode into safe mode.
    SafeMode(Role),
    /// The active NameNode is killed, and stays down.
    ActiveKilled,
    /// An operator requests a graceful failover to this NameNode.
    FailoverTo(Role),
    /// An operator runs `zkfc-rs pause`, and `zkfc-rs resume` afterwards.
    Paused,
    /// The host cannot reach some other servers.
    Partitioned(Role, Peers, Packets),
    /// Every packet to or from the host is delayed by up to 200 ms.
    SlowNetwork(Role),
    /// The server needs this many additional milliseconds for its work.
    Slow(Server, u16),
    /// The host loses power, and boots afterwards.
    PowerLoss(Role),
    /// All services on the host get SIGTERM together, and the power goes off 3 s later. The host
    /// boots afterwards.
    HostShutdown(Role),
    /// An event of the restart simulation. The cluster simulation supports only the partitions, the
    /// reverted disk and the roll.
    Journal(JournalEvent),
    /// A fault that no simulation supports.
    Machine(MachineFault),
}

/// Any host of the cluster's servers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Host {
    /// A NameNode's host.
    NameNode(Role),
    /// The host with this index, which runs one ZooKeeper server and one JournalNode.
    Quorum(usize),
}

/// The direction in which a clock jumps by an hour.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Jump {
    /// Into the future.
    Forward,
    /// Into the past.
    Back,
}

/// A fault that needs a real kernel or real processes. The numbers are indexes of JournalNodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MachineFault {
    /// The host is partitioned from all other hosts, including the clients.
    Isolated(Host),
    /// A share of the packets to and from the host is lost.
    PacketLoss(Host),
    /// Every packet to or from this node's host is delayed by up to 200 ms.
    SlowQuorumHost(usize),
    /// The wall clock of the host's HDFS daemons jumps, and is corrected afterwards.
    ClockJump(Host, Jump),
    /// The journal's file system is full. The node is restarted afterwards.
    DiskFull(usize),
    /// The journal's file system aborts and becomes read-only. The node is restarted afterwards.
    DiskError(usize),
    /// The node hands over to a new process, or is restarted if it cannot.
    JournalNodeReloaded(usize),
}

impl MachineFault {
    /// Returns every possible fault of a cluster whose NameNode hosts have these roles.
    pub fn all(roles: &[Role]) -> Vec<Self> {
        let mut faults = Vec::new();
        for host in roles.iter().copied().map(Host::NameNode).chain((0..3).map(Host::Quorum)) {
            faults.extend([Self::Isolated(host), Self::PacketLoss(host)]);
            faults.extend([Jump::Forward, Jump::Back].map(|jump| Self::ClockJump(host, jump)));
        }
        let of_node =
            [Self::SlowQuorumHost, Self::DiskFull, Self::DiskError, Self::JournalNodeReloaded];
        faults.extend((0..3).flat_map(|index| of_node.map(|fault| fault(index))));
        faults
    }
}

/// An event around the restart of a JournalNode. The numbers are indexes of JournalNodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum JournalEvent {
    /// A client writes once.
    Write,
    /// A standby makes the active NameNode roll its edit log.
    Roll,
    /// The NameNodes reject half of all calls, as they do with `ipc.PORT.backoff.enable`.
    Backoff,
    /// An operator runs `journalnode ok-to-stop` for this node.
    OkToStop(usize),
    /// Packets between this node and the other JournalNodes are dropped.
    PeersUnreachable(usize),
    /// Packets between this node and the NameNodes' RPC port are dropped.
    NameNodesUnreachable(usize),
    /// A firewall blocks this node's host from the RPC port of the first active NameNode.
    /// `ok-to-stop` runs on that host.
    WriterHidden(usize, Packets),
    /// This node's host and the host of the first active NameNode reach only each other, like one
    /// partitioned machine that runs both. Clients still reach both hosts.
    IsolatedWithActive(usize),
    /// The NameNodes deny this node the calls that need an HDFS superuser.
    NotSuperuser(usize),
    /// Writes and syncs on this node's disk hang. Reads still work.
    DiskStalled(usize),
    /// If this node starts during the fault, an edit before the end of its in-progress segment has
    /// been overwritten with zeros.
    BlockLost(usize),
    /// The disk is snapshotted before this node's next start. At the end of the fault, the node is
    /// killed, and its disk is reverted to the snapshot.
    DiskReverted(usize),
}

impl Fault {
    /// Returns the delay that the fault gives to a server that matches.
    pub fn delay(self, matches: impl Fn(Server) -> bool) -> Duration {
        match self {
            Self::Slow(server, millis) if matches(server) => Duration::from_millis(millis.into()),
            _ => Duration::ZERO,
        }
    }

    /// Returns every fault that can be simulated in a cluster whose NameNode hosts have these
    /// roles. A slow server appears with only one delay.
    pub fn all(roles: &[Role]) -> Vec<Self> {
        use JournalEvent::*;
        let mut faults =
            vec![Self::ActiveKilled, Self::Paused, Self::ZooKeeperDataLost, Self::FencingConfirmed];
        for outage in [Outage::Killed, Outage::Frozen] {
            faults.extend([Self::ZooKeeperDown(outage), Self::JournalNodesDown(outage)]);
        }
        faults.extend(Server::all(roles).into_iter().map(|server| Self::Slow(server, 1000)));
        faults.extend([Write, Roll, Backoff].map(Self::Journal));
        for index in 0..3 {
            let events = [
                OkToStop,
                PeersUnreachable,
                NameNodesUnreachable,
                |index| WriterHidden(index, Packets::Dropped),
                |index| WriterHidden(index, Packets::Rejected),
                IsolatedWithActive,
                NotSuperuser,
                DiskStalled,
                BlockLost,
                DiskReverted,
            ];
            faults.extend(events.map(|event| Self::Journal(event(index))));
            faults.extend([Self::ZooKeeperServerDown(index), Self::JournalNodeFrozen(index)]);
            let shutdowns = [Shutdown::Stop, Shutdown::Crash];
            faults.extend(shutdowns.map(|shutdown| Self::JournalNodeDown(index, shutdown)));
        }
        faults.extend(roles.iter().flat_map(|role| Self::all_of_host(*role)));
        faults
    }

    fn all_of_host(role: Role) -> Vec<Self> {
        use {Packets::*, Peers::*, Setting::*};
        let simple = [
            Self::SessionExpired,
            Self::FalseExpiry,
            Self::Containerized,
            Self::Renamed,
            Self::PromotionHangs,
            Self::ResponseLost,
            Self::Reconnection,
            Self::NotificationLost,
            Self::ControllerFrozen,
            Self::HadoopController,
            Self::GcPause,
            Self::NameNodeFrozen,
            Self::NameNodeDown,
            Self::NameNodeBusy,
            Self::NameNodeUnhealthy,
            Self::NameNodeDiskStalled,
            Self::PromotionFails,
            Self::DemotionFails,
            Self::SshDown,
            Self::Observer,
            Self::ManualDemotion,
            Self::SafeMode,
            Self::FailoverTo,
            Self::SlowNetwork,
            Self::PowerLoss,
            Self::HostShutdown,
        ];
        let mut faults = simple.map(|fault| fault(role)).to_vec();
        let shutdowns = [Shutdown::Stop, Shutdown::Crash, Shutdown::Reload];
        faults.extend(shutdowns.map(|shutdown| Self::ControllerDown(role, shutdown)));
        let settings = [NoSelfFencing, NoKeptLogin, LongSession, NoThirdNameNode].into_iter();
        let settings =
            settings.filter(|setting| (role, *setting) != (Role::Third, NoThirdNameNode));
        faults.extend(settings.map(|setting| Self::Reconfigured(role, setting)));
        let services = [All, ZooKeeper, JournalNodes, NameNodeHosts];
        for peers in services.into_iter().chain((0..3).map(QuorumHost)) {
            let packets = [Dropped, InboundDropped, OutboundDropped, Rejected];
            faults.extend(packets.map(|packets| Self::Partitioned(role, peers, packets)));
        }
        faults
    }
}
