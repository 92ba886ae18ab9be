//! Runs the script of "Rehearse a restore" beside a running cluster.

use std::fs;

use anyhow::{Result, ensure};
use system_tests::hadoop::FailoverControllerKind::Rust;
use system_tests::hadoop::{JournalNodeKind, Site, install_hadoop};
use system_tests::process::{WorkDir, wait_until};

use super::fixture::{Accident, WAIT_TIMEOUT};

const SCRIPT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../docs/examples/rehearse-restore.sh");

#[test]
fn a_rehearsal_loads_the_copy_and_leaves_the_cluster_alone() {
    WorkDir::run("failover.restore.rehearsal", |root| {
        let cluster = Accident::prepare(root, Site::new(), Rust, JournalNodeKind::Rust)?;
        cluster.put("/data/old", 1)?;
        cluster.expect("nn02", "journalnode archive --to $PLACE --once", 0, "archived up to")?;
        cluster.put("/data/new", 2)?;
        let rehearse = command(&cluster)?;
        let listeners = "ss -Hltn | awk '{ print $4 }' | sort";
        let before = cluster.expect("nn02", listeners, 0, ":8020")?;

        let mut running = cluster
            .command("nn02", &format!("{rehearse} >{}/out 2>&1", root.display()))?
            .spawn()?;
        let status = wait_until("the rehearsal to end", WAIT_TIMEOUT, || {
            Ok(match cluster.try_run("nn02", listeners)?.1 == before {
                true => running.try_wait()?.map(Some),
                false => Some(None),
            })
        })?;
        let printed = fs::read_to_string(root.join("out"))?;
        ensure!(status.is_some(), "the rehearsal has opened a port on the host");
        ensure!(status.is_some_and(|status| status.success()), "{printed}");
        ensure!(printed.contains("has loaded 2 directories and 1 files"), "{printed}");
        ensure!(!printed.contains("Killed"), "{printed}");
        cluster.ensure_content("/data/old", 1)?;
        cluster.ensure_content("/data/new", 2)?;
        cluster.put("/data/later", 3)?;
        cluster.expect("client", "zkfc-rs status", 0, "nn1 is active")?;

        cluster.expect("nn02", &format!("{rehearse} --to-txid 99999"), 1, "has FAILED")?;
        cluster.expect("nn02", &format!("LOAD_TIMEOUT=0.1 {rehearse}"), 1, "has FAILED")?;
        cluster.expect("nn02", &format!("MAX_AGE_HOURS=0 {rehearse}"), 1, "ends 0 hours ago")?;
        // The NameNode refuses to load a record that is longer than this limit.
        let limit = r"s|site_file dfs.namenode.name.dir|site_file dfs.namenode.max.op.size 5 dfs.namenode.name.dir|";
        let broken = root.join("broken.sh").display().to_string();
        let line =
            format!("sed '{limit}' {SCRIPT} >{broken}; {}", rehearse.replace(SCRIPT, &broken));
        cluster.expect("nn02", &line, 1, "EditLogInputException")?;
        ensure!(fs::read_dir(root.join("copies"))?.count() == 0, "a copy was left behind");
        Ok(())
    });
}

/// Returns the command line of the script. The `hdfs` of the other tests ignores `HADOOP_CONF_DIR`,
/// so the script gets one that behaves like Hadoop's.
fn command(cluster: &Accident) -> Result<String> {
    let (bin, copies) = (cluster.root.join("rehearsal-bin"), cluster.root.join("copies"));
    fs::create_dir(&copies)?;
    install_hadoop(&bin, cluster.hosts.conf(), "")?;
    let java = bin.join("hadoop-home/java/bin/java");
    let fixed = format!(":{}'", cluster.hosts.conf().display());
    fs::write(&java, fs::read_to_string(&java)?.replace(&fixed, ":'\"$HADOOP_CONF_DIR\""))?;
    Ok(format!("PATH={}:$PATH TMPDIR={} bash {SCRIPT} $PLACE", bin.display(), copies.display()))
}
