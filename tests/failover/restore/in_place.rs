//! Restores of the whole cluster, from an archive on a real S3 server.

use std::fs;

use anyhow::{Context, Result, ensure};
use hadoop_process::tools::time::{now_ms, utc_with_ms};
use system_tests::cluster::{Load, QUORUM, UserProcess};
use system_tests::hadoop::FailoverControllerKind::Java;
use system_tests::hadoop::{JournalNodeKind, Site};
use system_tests::object_server::ObjectServer;
use system_tests::process::{Daemon, WorkDir, wait_until};

use super::fixture::{Accident, URI, WAIT_TIMEOUT};

const RESTORE: &str = "journalnode restore --from $PLACE";

/// One archiver runs through all four accidents. The cluster starts with only Hadoop's daemons.
#[test]
fn the_namespace_comes_back_after_wrong_deletions_a_format_and_a_lost_quorum() {
    WorkDir::run("failover.restore", |root| {
        let mut site = Accident::prepare(root, Site::new(), Java, JournalNodeKind::Java)?;
        let objects = ObjectServer::start(&site.hosts.lab, "client")?;
        for host in ["client", "nn01", "nn02"] {
            objects.configure(site.hosts.lab.host(host)?)?;
        }
        ObjectServer::FOLDER.clone_into(&mut site.place);
        site.put("/data/a/file", 1)?;
        site.put("/data/b/file", 2)?;
        site.expect(
            "nn01",
            "journalnode archive --to $PLACE --once --snapshot /data",
            0,
            "archived",
        )?;
        let _archiver = start_with_outdated_keys(&site, &objects)?;
        undo_deletions(&mut site).context("--without")?;
        go_back_in_time(&mut site).context("--to-txid")?;
        let namespace = undo_a_format(&mut site).context("-format")?;
        replace_a_lost_quorum(&mut site, &namespace).context("lost quorum")?;
        site.expect("nn01", "journalnode archive --to $PLACE --verify", 0, "are intact").map(drop)
    });
}

/// The archiver has to pick up the rotated keys by itself.
fn start_with_outdated_keys(site: &Accident, objects: &ObjectServer) -> Result<Daemon> {
    let host = site.hosts.lab.host("client")?;
    let outdated = "[default]\naws_access_key_id = old\naws_secret_access_key = old\n";
    fs::write(host.home().join(".aws/credentials"), outdated)?;
    let archiver = site.start_archiver("")?;
    let log = format!("cat {}", archiver.log().display());
    site.await_output("client", &log, "InvalidAccessKeyId")?;
    objects.configure(host)?;
    site.await_output("client", &log, "archiving has resumed")?;
    Ok(archiver)
}

/// Restores on nn02, and leaves nn02 active.
fn undo_deletions(site: &mut Accident) -> Result<()> {
    site.dfs("-rm -r -skipTrash /data/*")?;
    site.put("/data/b/new", 3)?;
    site.save_namespace()?;
    site.expect("nn02", &format!("{RESTORE} --in-place --yes"), 2, "is running")?;
    site.stop_namenodes()?;
    let advice = site.await_output(
        "nn02",
        &format!("{RESTORE} --deleted '/data/*'"),
        "/data/b was deleted",
    )?;
    let dry_run = advice.lines().find(|line| line.contains("--without")).context("no advice")?;
    site.expect("nn02", dry_run, 0, "Nothing was changed")?;
    let restore = dry_run.replace("--dry-run", "--in-place --yes");
    site.expect("nn02", &restore, 1, "together with 1 newer file")?;
    let restore = dry_run.replace("--dry-run", "--in-place --yes --newer keep");
    let output =
        site.expect("nn02", &restore, 0, "/data/b will be recovered as /data/.b.recovered-")?;
    ensure!(output.contains("No archived transactions will be discarded"), "{output}");
    site.start_namenode("nn02", &[], "active")?;
    ensure_refused_until_joined(site, "nn01")?;
    site.join_and_finish("nn01", &[])?;
    site.ensure_content("/data/a/file", 1)?;
    site.ensure_content("/data/.b.recovered-*/file", 2)?;
    site.ensure_content("/data/b/new", 3)
}

/// Restores on nn01, and leaves nn01 active.
fn go_back_in_time(site: &mut Accident) -> Result<()> {
    site.put("/kept", 4)?;
    let moved = site.await_output(
        "nn01",
        &format!("{RESTORE} --deleted /kept._COPYING_"),
        "was moved to /kept",
    )?;
    let txid = moved
        .split([' ', ':'])
        .skip_while(|word| *word != "transaction")
        .nth(1)
        .context("no txid")?;
    site.put("/given-up", 5)?;
    let load = Load::start(site.hosts.client(), "more", URI, &site.root.join("more.acked"))?;
    // These 3,000 operations can take longer than the timeout of a single wait.
    (0..6).try_for_each(|_| load.await_more(500))?;
    load.stop()?;
    // The DataNode takes this command only after it has seen the NameNode's transaction ID.
    site.put("/seen", 6)?;
    site.dfs("-rm -skipTrash /seen")?;
    site.await_replica_deleted(6)?;
    site.save_namespace()?;
    site.stop_namenodes()?;
    let restore = format!("{RESTORE} --timeline 2 --to-txid {txid} --in-place");
    site.expect("nn01", &restore, 2, "; data: 603.3 KiB")?;
    site.expect("nn01", &format!("{restore} --yes"), 0, "The namespace has been restored")?;
    site.start_namenode("nn01", &[], "active")?;
    ensure_refused_until_joined(site, "nn02")?;
    ensure!(site.has_replica(5)?, "a later block was deleted before --finish");
    site.join_and_finish("nn02", &[])?;
    ensure!(!site.hosts.client().exists(URI, "/given-up")?, "a later file was restored");
    site.ensure_content("/kept", 4)?;
    site.dfs("-rm -skipTrash /kept")?;
    site.await_replica_deleted(4).context("the DataNode ignores the restored NameNode")
}

/// The NameNode of this host has a checkpoint of the abandoned timeline.
fn ensure_refused_until_joined(site: &mut Accident, host: &str) -> Result<()> {
    site.hosts.start_namenode(host)?;
    site.hosts.await_namenode_end(host, "FileNotFoundException")?;
    site.expect(host, "zkfc-rs status", 1, "journalnode restore --join")?;
    site.expect(host, "journalnode restore --finish --yes", 2, "is not responding").map(drop)
}

/// Returns the name of the restored namespace. From now on the archive has two namespaces.
fn undo_a_format(site: &mut Accident) -> Result<String> {
    let before = utc_with_ms(now_ms());
    site.put("/left-over", 7)?;
    site.await_output("nn01", &format!("{RESTORE} --deleted /left-over._COPYING_"), "was moved")?;
    site.stop_namenodes()?;
    site.hosts.namenode_command("nn01", &["-format", "-force"])?;
    // A DataNode that meets the new namespace exits, and keeps its blocks.
    site.hosts.start_namenode("nn01")?;
    let two = format!("{RESTORE} --list | tee /dev/stderr | grep -c 'archive size for'");
    let list = site.await_output("nn01", &two, "\n2\n")?;
    site.stop_namenodes()?;
    let namespace = list.split([' ', ',']).nth(1).context("no namespace")?;
    let restore =
        format!("{RESTORE} --namespace {namespace} --to-time '{before}' --in-place --yes");
    site.expect("nn01", &restore, 0, "The namespace has been restored")?;
    site.start_namenode("nn01", &[], "active")?;
    site.restart_datanode()?;
    site.join_and_finish("nn02", &[])?;
    ensure!(!site.hosts.client().exists(URI, "/left-over")?, "a later file was restored");
    // The new file must not reuse the block ID of `/left-over`, whose replica has the same length.
    site.put("/new", 8)?;
    site.ensure_content("/new", 8)?;
    Ok(namespace.to_owned())
}

/// All JournalNodes and NameNodes lose their disks while a client writes, and ZooKeeper its data.
fn replace_a_lost_quorum(site: &mut Accident, namespace: &str) -> Result<()> {
    let restore = format!("{RESTORE} --namespace {namespace}");
    let load = Load::start(site.hosts.client(), "last", URI, &site.root.join("last.acked"))?;
    load.await_more(200)?;
    let safe = load.acked()?;
    site.put("/mark", 9)?;
    site.await_output("nn01", &format!("{restore} --deleted /mark._COPYING_"), "was moved")?;
    load.await_more(200)?;
    QUORUM.into_iter().try_for_each(|name| site.hosts.kill(name, UserProcess::JournalNode))?;
    site.stop_namenodes()?;
    let acked = load.acked_at_ms()?;
    for name in QUORUM {
        fs::remove_dir_all(site.hosts.journal_dir(name)?.root())?;
    }
    for name in ["nn01", "nn02"] {
        fs::remove_dir_all(site.hosts.lab.host(name)?.var_hadoop().join("dfs/name"))?;
    }
    site.expect("nn01", &format!("{restore} --in-place --yes"), 2, "requires all JournalNodes")?;
    // The new JournalNodes run `journalnode`.
    QUORUM.into_iter().try_for_each(|name| site.hosts.start_journalnode(name))?;
    QUORUM.into_iter().try_for_each(|name| site.hosts.await_journalnode(name))?;
    site.expect("nn01", &format!("{restore} --in-place --yes"), 0, "zkfc-rs -formatZK")?;
    // A controller that was stopped before it noticed the NameNode's exit leaves its lock until the
    // session expires, and -formatZK refuses while the lock is held.
    wait_until("-formatZK to succeed", WAIT_TIMEOUT, || {
        let initialized = "initialized /hadoop-ha/nsd1907";
        site.expect("nn01", "zkfc-rs -formatZK -force", 0, initialized).map(Some)
    })?;
    site.start_namenode("nn01", &[], "active")?;
    site.join_and_finish("nn02", &[])?;
    load.stop()?;
    site.ensure_content("/new", 8)?;
    let lost = load.missing(URI)?.split_whitespace().count();
    let last_ms = |index: usize| acked.get(index).copied().unwrap_or_default();
    let lost_ms = last_ms(acked.len() - 1) - last_ms(acked.len() - lost.max(1));
    println!("lost with everything: {lost} of {} operations, {lost_ms} ms", acked.len());
    ensure!(
        lost as u64 + safe <= acked.len() as u64,
        "{lost} were lost, of which some were archived"
    );
    Ok(())
}
