//! `journalnode changes`, compared with `hdfs oev` and with inotify.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use system_tests::cluster::Cluster;
use system_tests::hadoop::JournalNodeKind::{Java, Rust};
use system_tests::hadoop::{Release, Version, add_tickets, java};
use system_tests::kerberos::Kdc;
use system_tests::process::{Daemon, Launcher, WorkDir, built_binary, wait_until};

use super::oev;

const WAIT_TIMEOUT: Duration = Duration::from_secs(60);

/// All opcodes, without the two of Hadoop 0.x and three that Hadoop 2.7 no longer writes.
const CURRENT_OPERATIONS: usize = 48;
const ERASURE_CODING_OPERATIONS: usize = 4;

#[test]
fn every_field_matches_oev() {
    compare_with_oev(Release::UNDER_TEST, CURRENT_OPERATIONS);
}

#[test]
fn every_field_matches_oev_of_hadoop_2_7() {
    let release = Release { hadoop: Version(2, 7, 7), zookeeper: Version(3, 4, 13) };
    compare_with_oev(release, CURRENT_OPERATIONS - ERASURE_CODING_OPERATIONS);
}

#[test]
fn every_field_matches_oev_of_hadoop_3_5() {
    let release = Release { hadoop: Version(3, 5, 0), zookeeper: Version(3, 9, 7) };
    compare_with_oev(release, CURRENT_OPERATIONS);
}

fn changes(cluster: &Cluster, arguments: &[&str]) -> Result<Command> {
    let conf_dir = cluster.namenodes[0].conf_dir();
    let mut command = Launcher::here().command(built_binary("journalnode")?);
    command.arg("changes").args(arguments).arg("--config").arg(&conf_dir);
    add_tickets(&mut command, &conf_dir);
    Ok(command)
}

fn printed(mut command: Command) -> Result<String> {
    let output = command.output()?;
    ensure!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    Ok(String::from_utf8(output.stdout)?)
}

fn parse(lines: &str) -> Result<Vec<Value>> {
    lines.lines().map(|line| serde_json::from_str(line).context(line.to_owned())).collect()
}

fn compare_with_oev(release: Release, operations: usize) {
    WorkDir::run(&format!("changes-{}", release.hadoop), |root| {
        let mut cluster = Cluster::builder(root)
            .release(release)
            .journalnodes([Java, Rust, Rust])
            .set("dfs.namenode.delegation.token.always-use", true)
            .set("dfs.namenode.plugins", "SymlinkPlugin")
            .set("dfs.namenode.acls.enabled", true)
            .set("dfs.namenode.num.extra.edits.retained", 1_000_000)
            .build()?;
        cluster.format_and_bring_up()?;
        let mut datanode = java(&Launcher::here(), &cluster.namenodes[0].conf_dir(), "DataNodes")?;
        datanode.arg(root.join("data"));
        let _datanode = Daemon::spawn("datanode", datanode, &root.join("datanode.log"))?;
        let client = cluster.client()?;
        wait_until("the DataNode", WAIT_TIMEOUT, || {
            let report = client.dfsadmin(&["-report", "-live"])?;
            Ok((report.contains("Live datanodes (1)") && !report.contains("DFS Remaining: 0 "))
                .then_some(()))
        })?;
        client.call(&["every-operation", &cluster.uri()])?;
        cluster.roll()?;

        let lines = printed(changes(&cluster, &["--json"])?)?;
        let mut found = parse(&lines)?.into_iter();
        let (mut seen, mut secrets) = (BTreeSet::new(), vec!["hunter2".to_owned()]);
        let xml = root.join("edits.xml");
        for segment in cluster.journal_dirs()[1].finalized()? {
            client.call(&[
                "oev",
                &segment.path.display().to_string(),
                &xml.display().to_string(),
            ])?;
            let xml = fs::read_to_string(&xml)?;
            let keys = xml.split("<KEY>").skip(1).filter_map(|rest| rest.split('<').next());
            secrets.extend(keys.filter(|key| key.len() >= 16).map(str::to_owned));
            for expected in oev::records(&xml)? {
                let ours = comparable(found.next().context("an operation is missing")?);
                ensure!(ours == expected, "\nchanges: {ours}\n    oev: {expected}");
                seen.insert(expected["operation"].to_string());
            }
        }
        ensure!(seen.len() == operations, "{} operations were provoked: {seen:?}", seen.len());
        let all = lines + &printed(changes(&cluster, &[])?)?;
        ensure!(secrets.len() > 1 && !secrets.iter().any(|secret| all.contains(secret)));
        Ok(())
    });
}

/// Removes what the viewer does not show.
fn comparable(mut line: Value) -> Value {
    let (is_dated, is_new_file) = (line["time_exact"] == true, line["operation"] == "OP_ADD");
    line.as_object_mut().into_iter().for_each(|object| {
        object.retain(|key, value| match key.as_str() {
            "opcode" | "time_exact" => false,
            "time" => is_dated,
            "storage_policy_id" => !is_new_file,
            _ => *value != json!([]),
        });
    });
    line
}

#[test]
fn following_matches_inotify_through_a_failover_and_a_crash() {
    WorkDir::run("changes.follow", |root| {
        let kdc = Kdc::start(&root.join("kdc"))?;
        let mut cluster = Cluster::builder(root)
            .journalnodes([Java, Java, Rust])
            .secure(&kdc)?
            .set("dfs.namenode.num.extra.edits.retained", 1_000_000)
            .build()?;
        cluster.bring_up()?;
        follow_a_failover(root, &mut cluster)
    });
}

fn follow_a_failover(root: &Path, cluster: &mut Cluster) -> Result<()> {
    let (output, cursor) = (root.join("changes.json"), root.join("cursor").display().to_string());
    let follow = |cluster: &Cluster| {
        let arguments = ["--follow", "--json", "--txid", "1-", "--cursor-file", &cursor];
        let file = fs::File::options().append(true).create(true).open(&output)?;
        let log = fs::File::options().append(true).create(true).open(root.join("changes.log"))?;
        let mut command = changes(cluster, &arguments)?;
        anyhow::Ok(Follower(command.stdin(Stdio::null()).stdout(file).stderr(log).spawn()?))
    };
    let await_shown = |cluster: &Cluster, path: &str| {
        cluster.mkdirs(path)?;
        wait_until(path, WAIT_TIMEOUT, || {
            Ok(fs::read_to_string(&output)?.contains(path).then_some(()))
        })
    };
    let follower = follow(cluster)?;
    let load = cluster.start_load("changes")?;
    load.await_more(50)?;
    await_shown(cluster, "/before-roll")?;
    cluster.roll()?;
    await_shown(cluster, "/after-roll")?;
    for node in ["jn1", "jn2"] {
        let log = fs::read_to_string(root.join(format!("{node}/{node}-java.log")))?;
        ensure!(!log.contains("getJournaledEdits") && !log.contains("EofException"), "{log}");
    }
    drop(follower);
    load.await_more(50)?;
    let _follower = follow(cluster)?;
    await_shown(cluster, "/after-crash")?;
    cluster.namenodes[0].kill()?;
    cluster.activate(1)?;
    load.await_more(50)?;
    load.stop()?;
    cluster.client()?.dfs(&["-mv", "/after-roll", "/moved"])?;
    cluster.client()?.dfs(&["-rm", "-r", "-skipTrash", "/moved"])?;
    await_shown(cluster, "/the-end")?;
    cluster.client()?.dfsadmin(&["-fs", &cluster.namenodes[1].uri(), "-rollEdits"])?;

    let mut lines = parse(fs::read_to_string(&output)?.rsplit_once('\n').unwrap_or_default().0)?;
    lines.sort_by_key(|line| line["txid"].as_u64());
    lines.dedup();
    ensure!(lines.iter().zip(1..).all(|(line, txid)| line["txid"] == txid), "a gap or a conflict");
    let events = root.join("events");
    cluster.client()?.call(&["inotify", &cluster.uri(), "0", &events.display().to_string()])?;
    let expected = fs::read_to_string(events)?;
    let found: String = lines.iter().filter_map(as_event).collect();
    ensure!(found == expected, "changes:\n{found}\ninotify:\n{expected}");
    Ok(())
}

fn as_event(line: &Value) -> Option<String> {
    let kind = match line["operation"].as_str()? {
        "OP_ADD" | "OP_MKDIR" => "CREATE",
        "OP_CLOSE" => "CLOSE",
        "OP_RENAME" | "OP_RENAME_OLD" => "RENAME",
        "OP_DELETE" => "UNLINK",
        _ => "METADATA",
    };
    Some(format!("{} {kind} {}\n", line["txid"], line["path"].as_str()?))
}

/// A process that is killed when it is dropped.
struct Follower(std::process::Child);

impl Drop for Follower {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}
