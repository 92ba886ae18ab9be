//! Real Hadoop 3.4.3 NameNodes with `journalnode`, with Hadoop's JournalNode, and with both mixed.
//!
//! These tests need the `journalnode` binary. `COMPAT_KINDS=java` runs them all with Hadoop's
//! JournalNodes, to tell a bug in a scenario from a bug in `journalnode`. `HADOOP_RELEASE=2.10.2`
//! selects another Hadoop release.

mod kinds;
mod surface;

/// The work of a NameNode with its journals, from format to upgrade.
mod namenode {
    mod maintenance;
    mod observer_latency;
    mod qjm_suites;
    mod secure;
    mod tailing;
}

/// Writers and JournalNodes that are killed, replaced, fenced or left behind.
mod faults {
    mod fencing;
    mod hand_over;
    mod kill;
    mod lock;
    mod sync;
}

/// JournalNodes that restart in any order, without an operator who rolls the edit log.
mod restarts {
    mod before_failover;
    mod damaged_segment;
    mod excluded;
    mod fixture;
    mod hindered;
    mod idle_gate;
    mod idle_shutdown;
    mod old_copy;
    mod ordinary_failover;
    mod rolling;
    mod secure_tailing;
    mod stale_segment;
    mod stalled_sync;
}

/// The recovery of deleted files by an ordinary user, in a cluster with two nameservices.
mod recovery {
    mod later_changes;
    mod random_tree;
}

/// Tools, clients and scanners beside a NameNode that writes.
mod readers {
    mod changes;
    mod globs;
    mod inspect;
    mod oev;
    mod quorum_client;
    mod scanner;
    mod status;
    mod tools;
}

/// Site files that Hadoop's daemons accept.
mod settings {
    mod advised_values;
    mod endpoint_whitelist;
    mod restrictions;
    mod spellings;
    mod web_access;
}
