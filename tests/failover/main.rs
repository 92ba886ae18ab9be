//! Tests `zkfc-rs` and its components with a real ZooKeeper and Hadoop's own daemons and tools.
//!
//! The command-line tests need the `zkfc-rs` binary: run `cargo build -p failover` first. The
//! default is Hadoop 3.4.3 with its ZooKeeper. To select other releases, set for example
//! `HADOOP_RELEASE=2.10.2 ZOOKEEPER_RELEASE=3.4.14`.

mod fixture;
mod kinds;
mod namenode;
mod zkfc;

/// The lock, the breadcrumb and the ledger in a real ZooKeeper, including ZooKeeper failures.
mod coordination {
    pub(crate) mod access;
    mod breadcrumb;
    mod format;
    pub(crate) mod ledger;
    mod lock;
    mod outage;
    mod tls;
    mod unreadable_pause;
    mod zookeeper_loss;
}

/// The process `zkfc-rs` and its tools.
mod process {
    mod busy_namenodes;
    mod check_fence;
    mod daemon;
    mod doctor;
    pub(crate) mod health;
    mod reference;
    pub(crate) mod tools;
}

/// The active NameNode, its controller or its host is gone, or seems to be.
mod lost_active {
    pub(crate) mod faults;
    mod fencing_login;
    mod javas_fencing;
    mod open_login;
    mod retries;
    mod user_hosts;
    mod waiting_clients;
}

/// Situations in which the controller must leave a healthy NameNode alone, with default timeouts.
mod no_harm {
    mod costs;
    mod fencing_script;
    mod firewall;
    mod fixture;
    mod journal_restart;
    mod lease;
    mod maintenance;
    mod outages;
    mod partitions;
    mod pauses;
    mod power_scripts;
    mod refused_failover;
    mod scripts;
    mod slow_transitions;
    mod slow_zookeeper;
    mod stops;
    mod upgrade;
}

/// The accidents of docs/restore.md, with default settings and a running DataNode.
mod restore {
    mod archiver;
    mod block_ids;
    mod deletions;
    mod fixture;
    mod in_place;
    mod newer_files;
    mod recorded;
    mod rehearsal;
    mod rolling_upgrade;
    mod skipped_trash;
    mod spark;
}

/// Follows the advice of `zkfc-rs status` and the procedures of the manual.
mod advice {
    mod broken_hadoop;
    mod console;
    mod datanodes;
    mod failed_parts;
    mod faults;
    mod following;
    mod gates;
    mod healthy;
    mod hidden_faults;
    mod journal_procedures;
    mod model;
    mod namenode_procedures;
    mod namenode_states;
    mod operator;
    mod outages;
    mod outcomes;
    mod patch_night;
    mod proof;
    mod repairs;
    mod slow_commands;
    mod transitions;
    mod write_verdicts;
}

/// The service-level ACLs, and the checklist of docs/security.md.
mod security {
    mod callers;
    mod checklist;
    mod claimed_principal;
    mod local_pages;
    mod mixed_cluster;
    mod sasl_whitelist;
    mod service_acls;
}

mod centos_7;
mod federation;
mod first_start;
mod haadmin;
mod hardened_host;
mod ladder;
mod manual;
mod not_serving;
mod overview;
mod planned;
mod reverted_disk;
mod secrets;
mod setups;
