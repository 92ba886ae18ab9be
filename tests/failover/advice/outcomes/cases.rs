//! Generates the single faults: each blocked port between two roles, and each bad state of a
//! directory.

use std::fmt;
use std::time::Duration;

/// The hosts that play one part. The NameNodes swap their roles in every case.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Role {
    Active,
    Standby,
    /// The three hosts with a JournalNode and a ZooKeeper server each.
    Quorum,
    DataNode,
    /// The host on which `status` and `doctor` run.
    Operator,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Directory {
    Active,
    Standby,
    JournalNode,
    ZooKeeper,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum State {
    Empty,
    Foreign,
    Outdated,
    ReadOnly,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Case {
    /// A firewall drops or rejects the connections from one role to a port of another.
    Port {
        from: Role,
        to: Role,
        port: u16,
    },
    Directory(Directory, State),
    /// The standby is started with a wrong value, and the site files are corrected afterwards.
    Setting {
        key: &'static str,
        wrong: &'static str,
        right: &'static str,
    },
}

impl Role {
    const ALL: [Self; 5] =
        [Self::Active, Self::Standby, Self::Quorum, Self::DataNode, Self::Operator];

    /// Returns the ports on which the role's hosts listen.
    fn ports(self) -> &'static [u16] {
        match self {
            Self::Active | Self::Standby => &[22, 8019, 8020, 50070],
            Self::Quorum => &[2181, 2888, 3888, 8480, 8485],
            Self::DataNode => &[9864, 9866, 9867],
            Self::Operator => &[],
        }
    }
}

pub(super) fn all() -> Vec<Case> {
    let mut cases = Vec::new();
    for from in Role::ALL {
        for to in Role::ALL.into_iter().filter(|to| *to != from || *to == Role::Quorum) {
            cases.extend(to.ports().iter().map(|&port| Case::Port { from, to, port }));
        }
    }
    for directory in
        [Directory::Active, Directory::Standby, Directory::JournalNode, Directory::ZooKeeper]
    {
        let states = [State::Empty, State::Foreign, State::Outdated, State::ReadOnly];
        cases.extend(states.map(|state| Case::Directory(directory, state)));
    }
    cases.push(Case::Setting {
        key: "dfs.ha.automatic-failover.enabled",
        wrong: "false",
        right: "true",
    });
    cases.push(Case::Setting {
        key: "dfs.namenode.shared.edits.dir",
        wrong: "qjournal://node1:8485;node2:8485;node3:8485/typo",
        right: "qjournal://node1:8485;node2:8485;node3:8485/nsd1907",
    });
    cases
}

impl Case {
    /// Returns the time after which the tools must know the fault, as docs/monitoring.md states it.
    pub(super) fn detection_time(self) -> Duration {
        match self {
            Self::Port { from: Role::DataNode, to: Role::Standby, port: 8020 } => {
                Duration::from_secs(185)
            }
            // The restarted standby has to leave safe mode.
            Self::Setting { .. } => Duration::from_secs(60),
            // The time in which a ZooKeeper session expires, and a failover follows.
            _ => Duration::from_secs(15),
        }
    }

    /// Whether the tools may say that they do not know, because the fault hides a server from them.
    pub(super) fn may_be_unknown(self) -> bool {
        matches!(self, Self::Port { from: Role::Operator, .. })
    }

    /// Whether the firewall may reject connections. The tools cannot tell a rejected connection to
    /// a standby's controller from a stopped controller, as docs/monitoring.md says.
    pub(super) fn may_reject(self) -> bool {
        self != Self::Port { from: Role::Operator, to: Role::Standby, port: 8019 }
    }
}

impl fmt::Display for Case {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Port { from, to, port } => write!(f, "{from:?}-{to:?}-{port}"),
            Self::Directory(directory, state) => write!(f, "{directory:?}-{state:?}"),
            Self::Setting { key, .. } => write!(f, "Setting-{key}"),
        }
    }
}
