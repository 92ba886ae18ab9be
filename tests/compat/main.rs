//! Real NameNodes of Hadoop 3.4.3 on our JournalNodes, on Java's, and on both together.
//!
//! A missing `journalnode` binary fails these tests. `COMPAT_KINDS=java` runs them all on Java's
//! JournalNodes, to separate faults of a scenario from ours. `HADOOP_RELEASE=2.10.2` selects
//! another Hadoop.

mod kinds;

/// The work of a NameNode with its journals, from format to upgrade.
mod namenode {
    mod maintenance;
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
    mod excluded;
    mod fixture;
    mod rolling;
}

/// Tools, clients and scanners beside a NameNode that writes.
mod readers {
    mod inspect;
    mod quorum_client;
    mod scanner;
    mod status;
    mod tools;
}
