//! A nameservice with automatic failover: ZooKeeper, three JournalNodes of ours, NameNodes of
//! Hadoop with a failover controller each, an sshd for `sshfence`, and a witness that no two
//! NameNodes were ever active at once.

mod builder;
mod cluster;
mod coordination;
mod host_faults;
mod slow_disk;
mod user_hosts;
mod user_processes;
mod witness;

pub(crate) use builder::user;
pub use builder::{HaBuilder, Realm};
pub use cluster::HaCluster;
pub use coordination::{Coordination, ElectorZnodes};
pub use host_faults::{HostClock, JournalDisk};
pub(crate) use slow_disk::ZooKeeperDisk;
pub use slow_disk::compile_sync_delay;
pub use user_hosts::{JOURNALS, NAMENODES, QUORUM, UserHosts};
pub(crate) use user_hosts::{ZOOKEEPER_PORT, ZOOKEEPERS};
pub use user_processes::{Restart, UserProcess};
pub use witness::Witness;
