//! With in-progress tailing, a NameNode cancels the slowest call of each read. With Kerberos, that
//! call may still be in its SASL handshake, so a healthy node may never receive the read.

use anyhow::Context;
use system_tests::kerberos::Kdc;
use system_tests::process::WorkDir;

use super::fixture::{WAIT_TIMEOUT, await_in_sync, builder, ensure_all, ensure_ok_to_stop};

#[test]
fn an_idle_cluster_allows_each_stop_and_takes_a_killed_node_back() {
    WorkDir::run("restarts.secure_tailing", |root| {
        let kdc = Kdc::start(root)?;
        let mut cluster = builder(root)
            .secure(&kdc)?
            .set("hadoop.user.group.static.mapping.overrides", "jn=supergroup")
            .set("dfs.ha.tail-edits.in-progress", true)
            .build()?;
        cluster.format_and_bring_up()?;
        cluster.mkdirs("/before")?;
        cluster.await_all_equal()?;
        let mut checks = Vec::new();
        for (index, node) in cluster.journalnodes.iter().enumerate() {
            checks.push(ensure_ok_to_stop(&cluster, index, "").context(node.name().to_owned()));
        }
        let node = &mut cluster.journalnodes[2];
        node.kill()?;
        node.start()?;
        let waited = await_in_sync(node, WAIT_TIMEOUT);
        checks.push(waited.map(|time| println!("jn3 was in sync after {time:.1?}")));
        ensure_all(checks)?;
        cluster.mkdirs("/after")?;
        cluster.await_all_equal()
    });
}
