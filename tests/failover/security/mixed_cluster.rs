//! A cluster with Kerberos and the policy file of docs/security.md migrates under load from Hadoop's
//! daemons to the latest release, and then to this build. Finally, the cluster rolls back to
//! Hadoop's daemons.

use std::fs;
use std::os::unix::fs::symlink;
use std::path::Path;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use system_tests::cluster::{Cluster, Load, NAMESERVICE};
use system_tests::hadoop::FailoverControllerKind::{Java, Rust};
use system_tests::hadoop::{
    FENCE_BY_COMMAND, FailoverController, JournalNode, JournalNodeKind, NameNode, Release, Site,
    Version,
};
use system_tests::process::{Launcher, built_binary, released_binary, wait_until};

use super::callers::{
    CLIENT, Caller, PROTOCOLS_WITH_ACL, Q_JOURNAL, ZKFC, protocol_names, with_kerberos_client,
};
use crate::fixture::block_on;

const POLICY_FILE: &str = "ha-policy.xml";
const REJOIN_TIMEOUT: Duration = Duration::from_secs(60);

#[test]
fn migrates_and_refuses_other_users() {
    with_kerberos_client("security::mixed_cluster::migrates_and_refuses_other_users", migrate);
}

fn migrate(root: &Path) -> Result<()> {
    let old_journalnode = released_binary("journalnode")?;
    let new_journalnode = built_binary("journalnode")?;
    let mut cluster = secured_cluster(root)?;
    cluster.bring_up()?;
    let load = cluster.start_and_await_load("secured")?;

    install_journalnode(&mut cluster, 0, &old_journalnode, &load)?;
    install_journalnode(&mut cluster, 1, &new_journalnode, &load)?;
    install_controller(&mut cluster.controllers[1], &released_binary("zkfc-rs")?)?;
    check_access(root, &cluster).context("during the migration")?;
    cluster.await_logged(1, "another node holds the lock")?;
    cluster.client()?.fail_over("nn1", "nn2")?;
    cluster.await_active(1)?;
    install_controller(&mut cluster.controllers[0], &built_binary("zkfc-rs")?)?;

    // With Kerberos, Hadoop 2 has no protocol that another JournalNode may call.
    if Release::of_this_run()?.hadoop < Version(3, 0, 0) {
        install_journalnode(&mut cluster, 2, &old_journalnode, &load)?;
    }
    rejoin_empty(&mut cluster, 1)?;
    cluster.namenodes[1].kill()?;
    cluster.await_active(0)?;

    install_journalnode(&mut cluster, 0, &new_journalnode, &load)?;
    install_journalnode(&mut cluster, 2, &new_journalnode, &load)?;
    install_controller(&mut cluster.controllers[1], &built_binary("zkfc-rs")?)?;
    check_access(root, &cluster).context("after the upgrade")?;

    for index in 0..cluster.journalnodes.len() {
        install_journalnode(&mut cluster, index, &old_journalnode, &load)?;
    }
    roll_back(&mut cluster, &load)?;
    check_access(root, &cluster).context("after the rollback")?;
    cluster.conclude(&load, 1)
}

/// Returns to Hadoop's daemons, and fails over from nn1 to nn2 on the way. nn2 must be down.
fn roll_back(cluster: &mut Cluster, load: &Load) -> Result<()> {
    for index in 0..cluster.journalnodes.len() {
        let node = &mut cluster.journalnodes[index];
        node.terminate()?;
        node.become_kind(JournalNodeKind::Java);
        node.start()?;
        load.await_more(20)?;
        roll(cluster)?;
        cluster.await_all_in_sync()?;
    }
    cluster.namenodes[1].start(&[])?;
    restore_controller(&mut cluster.controllers[1])?;
    cluster.client()?.fail_over("nn1", "nn2")?;
    cluster.await_active(1)?;
    restore_controller(&mut cluster.controllers[0])
}

fn restore_controller(controller: &mut FailoverController) -> Result<()> {
    controller.terminate()?;
    controller.become_kind(Java);
    controller.start()
}

/// All daemons get the same files, as if they shared a configuration directory.
fn secured_cluster(root: &Path) -> Result<Cluster> {
    let mut cluster = Cluster::builder(root)
        .controllers([Java, Java])
        .journalnodes([JournalNodeKind::Java; 3])
        .with_own_realm()
        .set("hadoop.policy.file", POLICY_FILE)
        .set("dfs.journalnode.kerberos.internal.spnego.principal", "HTTP/_HOST@HADOOP.TEST")
        .set("ha.zookeeper.session-timeout.ms", 15_000)
        .set("ha.health-monitor.rpc-timeout.ms", 45_000)
        .set("dfs.ha.fencing.methods", FENCE_BY_COMMAND)
        .set("dfs.ha.zkfc.rs.http-address", "127.0.0.1:0")
        .set("dfs.journalnode.sync.interval", 1000)
        .set("dfs.journalnode.sync.format.wait", 1000)
        .build()?;
    cluster.kdc()?.keytab("eve", &["eve/localhost"])?;
    let mut open = Site::new();
    for (_, service) in PROTOCOLS_WITH_ACL {
        open.set(format!("security.{service}.protocol.acl"), "*");
    }
    let mut restricted = Site::new();
    restricted.set("security.service.authorization.default.acl", "nn,jn");
    let namenodes = cluster.namenodes.iter().map(NameNode::conf_dir);
    let journalnodes = cluster.journalnodes.iter().map(JournalNode::conf_dir);
    let controllers = cluster.controllers.iter().map(FailoverController::conf_dir);
    for conf_dir in namenodes.chain(journalnodes).chain(controllers) {
        fs::write(conf_dir.join("hadoop-policy.xml"), open.xml())?;
        fs::write(conf_dir.join(POLICY_FILE), restricted.xml())?;
    }
    let option = format!("JAVA_TOOL_OPTIONS=-Dhadoop.policy.file={POLICY_FILE}");
    let launcher = Launcher::through(["env", &option]);
    cluster.journalnodes.iter_mut().for_each(|node| node.launch_through(launcher.clone()));
    cluster.controllers.iter_mut().for_each(|node| node.launch_through(launcher.clone()));
    Ok(cluster)
}

/// Replaces Hadoop's JournalNode by a restart, or a `journalnode` by a reload.
fn install_journalnode(
    cluster: &mut Cluster,
    index: usize,
    binary: &Path,
    load: &Load,
) -> Result<()> {
    let node = &mut cluster.journalnodes[index];
    let installed = node.conf_dir().with_file_name("journalnode");
    let staged = installed.with_extension("new");
    symlink(binary, &staged)?;
    fs::rename(staged, &installed)?;
    if node.kind() == JournalNodeKind::Rust {
        node.hand_over()?;
    } else {
        node.terminate()?;
        node.become_kind(JournalNodeKind::Rust);
        node.use_binary(&installed);
        node.start()?;
    }
    load.await_more(20)?;
    roll(cluster)?;
    cluster.await_all_in_sync()
}

fn install_controller(controller: &mut FailoverController, binary: &Path) -> Result<()> {
    controller.terminate()?;
    controller.become_kind(Rust);
    controller.use_binary(binary);
    controller.start()
}

fn roll(cluster: &Cluster) -> Result<()> {
    cluster.client()?.dfsadmin(&["-fs", &cluster.active()?.uri(), "-rollEdits"]).map(drop)
}

fn rejoin_empty(cluster: &mut Cluster, index: usize) -> Result<()> {
    let node = &mut cluster.journalnodes[index];
    let journal = node.journal_dir(NAMESERVICE);
    node.kill()?;
    fs::remove_dir_all(journal.root())?;
    node.start()?;
    node.allow_rejoin()?;
    // The node waits until the segment that it may have written to is finalized.
    wait_until("the empty node to rejoin", REJOIN_TIMEOUT, || {
        roll(cluster)?;
        Ok(journal.current().join("VERSION").exists().then_some(()))
    })?;
    roll(cluster)?;
    cluster.await_all_in_sync()
}

/// Checks that an ordinary user can call the active NameNode, but no JournalNode and no controller.
fn check_access(root: &Path, cluster: &Cluster) -> Result<()> {
    block_on(async {
        for node in &cluster.journalnodes {
            let eve = Caller::kerberos(node.rpc_address(), "eve", root)?;
            ensure_refused(&eve, Q_JOURNAL, "isFormatted").await.context(node.name().to_owned())?;
        }
        for (index, controller) in cluster.controllers.iter().enumerate() {
            let eve = Caller::kerberos(controller.rpc_address(), "eve", root)?;
            let name = format!("the controller of nn{}", index + 1);
            ensure_refused(&eve, ZKFC, "cedeActive").await.context(name)?;
        }
        let eve = Caller::kerberos(cluster.active()?.rpc_address(), "eve", root)?;
        let is_accepted = eve.try_call(CLIENT, CLIENT, "getServerDefaults").await?;
        ensure!(is_accepted, "the NameNode refuses an ordinary user");
        Ok(())
    })
}

async fn ensure_refused(caller: &Caller, protocol: &str, method: &str) -> Result<()> {
    for connection in protocol_names() {
        let is_accepted = caller.try_call(connection, protocol, method).await?;
        ensure!(!is_accepted, "{method} was accepted on a connection for {connection}");
    }
    Ok(())
}
