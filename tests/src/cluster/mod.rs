//! Real clusters: Hadoop's NameNodes, with JournalNodes and failover controllers of either kind.
//!
//! A [`ClusterBuilder`] describes a cluster, and creates it on one of two backends:
//!
//! - On [`Loopback`], all daemons share this machine's network, and have generated site files and
//!   leased ports. The result is a [`Cluster`], which addresses its daemons by index.
//! - On [`Namespaces`], each host has its own network namespace, and all hosts have a user's site
//!   files. The result is [`UserHosts`], which addresses its daemons by host name. This backend
//!   needs root, and can partition hosts and cut their power.
//!
//! `build` starts no HDFS daemon, so that a scenario can prepare files or faults first. `bring_up`
//! then starts the daemons, with the steps in `startup.rs`.

mod builder;
mod load;
mod loopback;
mod namespaces;
mod startup;
mod znodes;

pub use builder::ClusterBuilder;
pub use load::Load;
pub use loopback::{
    Cluster, Loopback, NAMESERVICE, describe_nameservice, journal_uri, secure_site,
};
pub(crate) use loopback::{base_site, user};
pub use namespaces::{
    FrozenDisk, HostClock, JOURNALS, JournalDisk, NAMENODES, Namespaces, QUORUM, Restart, SlowDisk,
    UserHosts, UserProcess, compile_sync_delay,
};
pub(crate) use namespaces::{ZOOKEEPER_PORT, ZOOKEEPERS};
pub use znodes::ElectorZnodes;
