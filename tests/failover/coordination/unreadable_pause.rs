//! The ACL of the pause znode denies access to the controller.

use anyhow::ensure;
use failover::zookeeper::{AclEntry, CreateMode};
use system_tests::hadoop::FailoverControllerKind::Rust;
use system_tests::hadoop::Site;
use system_tests::process::{WorkDir, wait_until};
use system_tests::zookeeper::Chroot;

use crate::fixture::{ACL, EVENT_TIMEOUT, block_on, client, create_all};
use crate::namenode::Controlled;

const LEDGER: &str = "/hadoop-ha/ns1/zkfc-rs";

#[test]
fn an_unreadable_pause_is_ignored_with_a_warning() {
    WorkDir::run("failover.unreadable_pause", |root| {
        let server = Chroot::create()?;
        let mut controlled = Controlled::new(root, server.address(), Rust, &Site::new())?;
        block_on(async {
            let (client, acl) = (client(server.address()).await?, AclEntry::parse_list(ACL)?);
            create_all(&client, LEDGER).await?;
            Ok(client
                .create(&format!("{LEDGER}/paused"), b"", &acl, CreateMode::Persistent)
                .await?)
        })?;
        controlled.controllers[0].start()?;
        controlled.await_active(0)?;
        wait_until("the warning", EVENT_TIMEOUT, || {
            let log = controlled.controllers[0].logged()?;
            ensure!(log.contains("ignoring a possible pause"), "{log}");
            Ok(Some(()))
        })
    });
}
