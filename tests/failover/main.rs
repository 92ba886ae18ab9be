//! `zkfc-rs` and its parts beside real ZooKeeper, and with Hadoop's own daemons and tools.
//!
//! A missing `zkfc-rs` binary fails the tests of the command line: `cargo build -p failover`.
//! `HADOOP_RELEASE=2.10.2 ZOOKEEPER_RELEASE=3.4.14` runs them with others than Hadoop 3.4.3 and its
//! ZooKeeper.

mod fixture;
mod kinds;
mod namenode;
mod zkfc;

/// The lock, the breadcrumb and the ledger in real ZooKeeper, also while it fails.
mod coordination {
    pub(crate) mod access;
    mod breadcrumb;
    mod format;
    pub(crate) mod ledger;
    mod lock;
    mod outage;
    mod tls;
    mod zookeeper_loss;
}

/// The process `zkfc-rs` and its tools.
mod process {
    mod daemon;
    mod doctor;
    pub(crate) mod health;
    pub(crate) mod tools;
}

/// The active NameNode, its controller or its host is gone, or seems to be.
mod lost_active {
    pub(crate) mod faults;
    mod javas_fencing;
    mod user_hosts;
}

/// Situations in which the controller must leave a healthy NameNode alone, with default timeouts.
mod no_harm {
    mod fixture;
    mod outages;
    mod partitions;
    mod pauses;
    mod slow_transitions;
    mod upgrade;
}

/// The accidents of docs/restore.md, with default settings and a running DataNode.
mod restore {
    mod deletions;
    mod fixture;
    mod in_place;
    mod rolling_upgrade;
}

mod federation;
mod first_start;
mod haadmin;
mod ladder;
mod manual;
mod not_serving;
mod overview;
mod planned;
mod setups;
