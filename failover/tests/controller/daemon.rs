use std::sync::Arc;

use failover::daemon::Daemon;
use failover::runtime::status::StatusSource;
use failover::types::ActiveNode;
use failover::zookeeper::ZooKeeperLock;

use crate::{BREADCRUMB, LOCK, LONG_SESSION_TIMEOUT, World, until};

#[tokio::test]
async fn fc_005_lock_and_breadcrumb_name_the_port_that_is_really_bound() {
    const ANY: u16 = 0;
    let world = World::new(LONG_SESSION_TIMEOUT).await;
    let settings = Arc::new(world.settings("nn1", ANY));
    let lock = Arc::new(ZooKeeperLock::new(&settings.zookeeper).unwrap());
    let session = lock.open().await.unwrap();
    let daemon = Daemon::start(settings, None, lock, session).await.unwrap();
    let (port, handle) = (daemon.rpc_address().port(), daemon.handle().clone());
    let serving = tokio::spawn(daemon.serve(std::future::pending()));
    until("nn1 is active", || handle.status().elector == "ACTIVE").await;
    for path in [LOCK, BREADCRUMB] {
        let node = ActiveNode::decode(&world.ensemble.data(path).unwrap()).unwrap();
        assert_eq!(node.zkfc_port, i32::from(port));
        assert_ne!(node.zkfc_port, i32::from(ANY));
    }
    serving.abort();
}
