//! Recovers files that were changed between their snapshot and their deletion.

use std::path::Path;

use anyhow::{Context, Result, ensure};
use system_tests::federation::{Federation, URI};
use system_tests::hadoop::{Release, Site, Version};
use system_tests::process::WorkDir;

const ARCHIVE: &str = r#"journalnode archive --to "$PLACE" --journal ns2 --once"#;
const DELETED: &str = r#"journalnode restore --from "$PLACE" --journal ns2 --deleted"#;

#[test]
fn attributes_and_open_files() {
    WorkDir::run("recovery.later-changes", |root| run(root, Site::new()));
}

#[test]
#[ignore = "slow: see tests/release-steps.txt"]
fn attributes_and_open_files_on_hadoop_2_7() {
    let mut site = Site::new();
    site.with_release(Release { hadoop: Version(2, 7, 7), zookeeper: Version(3, 4, 13) });
    WorkDir::run("recovery.later-changes.2.7", |root| run(root, site));
}

fn run(root: &Path, mut site: Site) -> Result<()> {
    // An append can precede the report of the third replica, and there is no spare DataNode.
    site.set("dfs.client.block.write.replace-datanode-on-failure.policy", "NEVER");
    let cluster = Federation::start(root, site)?;
    let attributes = recover_attributes(&cluster).context("attributes");
    attributes.and(recover_open_file(&cluster).context("open file"))
}

fn recover_attributes(cluster: &Federation) -> Result<()> {
    let client = &cluster.client;
    client.call(&["tree-build", URI, "/data/tree", "1", "3"])?;
    client.call(&["replay", URI, "/data", "snapshot /.snapshot/s"])?;
    client.call(&["tree-change", URI, "/data/tree", "1"])?;
    let expected = client.call(&["tree-describe", URI, "/data/tree"])?;
    cluster.dfs("-rm -r -skipTrash /data/tree")?;
    cluster.expect("client", ARCHIVE, 0, "archived up to")?;
    let apply = format!("{DELETED} /data/tree --apply --yes");
    cluster.expect("client", &apply, 0, "Recovered 1 path")?;
    let found = client.call(&["tree-describe", URI, "/data/tree"])?;
    let pairs = expected.lines().zip(found.lines()).filter(|(expected, found)| expected != found);
    let wrong: String = pairs.map(|(expected, found)| format!("-{expected}\n+{found}\n")).collect();
    ensure!(expected == found, "the attributes differ:\n{wrong}");
    cluster.expect("client", ARCHIVE, 0, "archived up to")?;
    cluster.expect("client", &apply, 0, "already been recovered").map(drop)
}

/// The archive begins after the file was opened, so only the snapshot shows that the file was open.
fn recover_open_file(cluster: &Federation) -> Result<()> {
    let replay = |steps| cluster.client.call(&["replay", URI, "/logs", steps]);
    replay("create /day/closed 1; create /day/open 1; reopen /day/open 2")?;
    let key = "dfs.namenode.rpc-address.ns2.nn1";
    let address = format!("grep -Po '{key}.*<value>\\K[^<]*' client/hdfs-site.xml");
    let active = format!("hdfs://{}", cluster.expect("client", &address, 0, "")?.trim());
    for step in ["-safemode enter", "-saveNamespace", "-safemode leave"] {
        let words: Vec<_> = ["-fs", &active].into_iter().chain(step.split(' ')).collect();
        cluster.client.dfsadmin(&words)?;
    }
    let run = |line: &str, status, text| {
        cluster.expect("client", &format!("mkdir -p later; PLACE=later; {line}"), status, text)
    };
    run(ARCHIVE, 0, "archived up to")?;
    replay("snapshot /.snapshot/s; rm /day")?;
    let apply = format!("{ARCHIVE}; {DELETED} /logs/day --apply --yes");
    run(&apply, 1, "Recovered 1 path")?;
    replay("unsnapshot /.snapshot/s")?;
    let output = run(&apply, 1, "Missing or incomplete: 1 path")?;
    ensure!(output.contains("RECOVERED:\n  /logs/day/open\n"), "the open file is not named");
    Ok(())
}
