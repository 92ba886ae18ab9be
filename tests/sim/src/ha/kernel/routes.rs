//! Decides what happens to a packet. The schedule is known in advance, so the fate of a future
//! retransmission is known too.

use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use test_support::fault::{Fault, JournalEvent, Packets, Peers, Role, Server};
use test_support::schedule::TimedFault;
use tokio::time::Instant;

use crate::ha::topology::{
    NAMENODE_PORT, ZOOKEEPER_PORT, namenode_host, operator_host, quorum_host, role_of,
};
use crate::hosts::{HTTP_PORT, NODES, RPC_PORT};

/// The time from the start of an orderly shutdown until the power goes off.
pub(in crate::ha) const SHUTDOWN_DURATION: Duration = Duration::from_secs(3);

/// The time after which the neighbours of a host without power have forgotten its MAC address.
const ARP_TTL: Duration = Duration::from_secs(30);

/// The fate of a packet. If several faults apply, the greatest value wins.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Fate {
    Delivered,
    Delayed,
    Rejected,
    Dropped,
    Unroutable,
}

/// The faults that affect the network.
pub(in crate::ha) struct Routes {
    pub(in crate::ha) start: Instant,
    pub(in crate::ha) faults: Vec<TimedFault>,
}

impl Routes {
    /// Returns the current delay of the slowest server that matches.
    pub(super) fn delay(&self, matches: impl Fn(Server) -> bool) -> Duration {
        let time = self.start.elapsed();
        let current = self.faults.iter().filter(|timed| timed.1.contains(&time));
        current.map(|timed| timed.0.delay(&matches)).max().unwrap_or_default()
    }

    /// Returns the time for which a request to this address waits in the queue of a slow server.
    pub(super) fn queue_time(&self, to: SocketAddr) -> Duration {
        self.delay(|server| match server {
            Server::ZooKeeper(index) => to == (quorum_host(index), ZOOKEEPER_PORT).into(),
            Server::JournalNodes => to.port() == RPC_PORT,
            Server::JournalNode(index) => to == (quorum_host(index), RPC_PORT).into(),
            Server::NameNode(role) => to == (namenode_host(role), NAMENODE_PORT).into(),
            Server::ZooKeeperDisks | Server::NameNodeDisk(_) | Server::Sshd(_) => false,
        })
    }

    pub(super) fn fate(&self, from: SocketAddr, to: SocketAddr, at: Instant) -> Fate {
        let time = at.saturating_duration_since(self.start);
        let current = self.faults.iter().filter(|timed| timed.1.contains(&time));
        let fates =
            current.map(|TimedFault(fault, span)| fate_under(*fault, time - span.start, from, to));
        fates.max().unwrap_or(Fate::Delivered)
    }
}

fn fate_under(fault: Fault, age: Duration, from: SocketAddr, to: SocketAddr) -> Fate {
    let involves = |role| [from.ip(), to.ip()].contains(&namenode_host(role));
    match fault {
        Fault::HostShutdown(_) if age < SHUTDOWN_DURATION => Fate::Delivered,
        Fault::PowerLoss(role) | Fault::HostShutdown(role) if involves(role) => {
            if age < ARP_TTL {
                Fate::Dropped
            } else {
                Fate::Unroutable
            }
        }
        Fault::SlowNetwork(role) if involves(role) => Fate::Delayed,
        Fault::Journal(event) if blocks(event, from, to) || blocks(event, to, from) => {
            match event {
                JournalEvent::WriterHidden(_, Packets::Rejected) => Fate::Rejected,
                _ => Fate::Dropped,
            }
        }
        Fault::Partitioned(role, peers, packets) => {
            let is_outbound = is_between(namenode_host(role), peers, from.ip(), to);
            let is_inbound = is_between(namenode_host(role), peers, to.ip(), from);
            match packets {
                Packets::Dropped if is_outbound || is_inbound => Fate::Dropped,
                Packets::Rejected if is_outbound || is_inbound => Fate::Rejected,
                Packets::InboundDropped if is_inbound => Fate::Dropped,
                Packets::OutboundDropped if is_outbound => Fate::Dropped,
                _ => Fate::Delivered,
            }
        }
        _ => Fate::Delivered,
    }
}

fn blocks(event: JournalEvent, near: SocketAddr, far: SocketAddr) -> bool {
    match event {
        JournalEvent::PeersUnreachable(index) => {
            near.ip() == quorum_host(index) && (0..NODES).any(|peer| far.ip() == quorum_host(peer))
        }
        JournalEvent::NameNodesUnreachable(index) => {
            near.ip() == quorum_host(index) && far.port() == NAMENODE_PORT
        }
        JournalEvent::WriterHidden(index, _) => {
            near.ip() == quorum_host(index)
                && far == (namenode_host(Role::Active), NAMENODE_PORT).into()
        }
        JournalEvent::IsolatedWithActive(index) => {
            let isolated = [quorum_host(index), namenode_host(Role::Active)];
            // The ZooKeeper server on the isolated host has no quorum, and serves nobody.
            isolated.contains(&near.ip())
                && (!isolated.contains(&far.ip()) || far.port() == ZOOKEEPER_PORT)
                && far.ip() != operator_host()
        }
        _ => false,
    }
}

/// Whether a partition of `host` from `peers` lies between the host `near` and the socket `far`.
fn is_between(host: IpAddr, peers: Peers, near: IpAddr, far: SocketAddr) -> bool {
    near == host
        && match peers {
            Peers::All => far.ip() != operator_host(),
            Peers::ZooKeeper => far.port() == ZOOKEEPER_PORT,
            Peers::JournalNodes => [RPC_PORT, HTTP_PORT].contains(&far.port()),
            Peers::NameNodeHosts => role_of(far.ip()).is_some(),
            Peers::QuorumHost(index) => far.ip() == quorum_host(index),
        }
}
