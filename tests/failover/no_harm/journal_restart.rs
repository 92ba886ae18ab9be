//! A JournalNode restarts just after the loss of another JournalNode and the active NameNode.

use system_tests::cluster::{UserHosts, UserProcess};
use system_tests::hadoop::{JournalNodeKind, Site};
use system_tests::inspect::JournalDir;
use system_tests::process::{WorkDir, wait_until};

use crate::reverted_disk::{WAIT_TIMEOUT, partition};

#[test]
#[ignore = "starts two clusters; the restart simulation has the same case"]
fn the_next_active_namenode_keeps_its_quorum() {
    for kind in [JournalNodeKind::Rust, JournalNodeKind::Java] {
        WorkDir::run(&format!("no_harm.journal_restart.{kind:?}"), |root| {
            let mut hosts = UserHosts::builder(root)
                .with_default_ticks()
                .journalnodes([kind; 3])
                .set_all(&Site::with_self_fencing())
                .build()?;
            hosts.bring_up()?;
            JournalDir::await_in_sync(&hosts.journal_dirs()?)?;
            wait_until("a lease", WAIT_TIMEOUT, || Ok(hosts.has_lease("nn01")?.then_some(())))?;
            let _partition = partition(&hosts.lab, &[None])?;
            hosts.end("node3", UserProcess::JournalNode)?;
            hosts.start_journalnode("node3")?;
            hosts.await_journalnode("node3")?;
            hosts.await_state("nn2", "active")?;
            hosts.client().mkdirs("hdfs://nn02:8020", "/by-nn2")
        });
    }
}
