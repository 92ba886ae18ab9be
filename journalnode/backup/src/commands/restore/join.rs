//! `journalnode restore --join`: copies the restored namespace to another NameNode.

use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::process::Command;

use anyhow::{Context, Result, bail, ensure};
use hadoop_conf::Configuration;
use hadoop_peers::reason;
use hadoop_process::tools::time::now_ms;

use super::console::{say, say_moved};
use crate::restore::local_namenode::{LocalNameNode, move_current_aside};
use crate::restore::site::Site;

/// Moves the old directories aside, and runs `hdfs namenode -bootstrapStandby`.
pub(crate) async fn run(
    site: &Site,
    local: &LocalNameNode,
    hdfs: &Path,
    is_forced: bool,
) -> Result<()> {
    let _lock = local.lock()?;
    local.ensure_stopped()?;
    let directory = &local.directories[0];
    ensure!(
        fs::metadata(directory)?.uid() == rustix::process::geteuid().as_raw(),
        "run this command as the owner of {}, because the NameNode must own the new files",
        directory.display()
    );
    let active = local.cluster.active().await.context(
        "start the restored NameNode and its controller first. If the controller does not start \
         because ZooKeeper is empty, run `zkfc-rs -formatZK`",
    )?;
    let hold_files = active.hold_files().await.map_err(|error| anyhow::anyhow!(reason(&error)))?;
    ensure!(
        is_forced || !hold_files.is_empty(),
        "no restore is in progress on the active NameNode. To copy its namespace to {} anyway, add \
         --force",
        local.name
    );
    let restore_ms = now_ms();
    local
        .directories
        .iter()
        .try_for_each(|directory| move_current_aside(directory, restore_ms, say_moved))?;
    say("Running hdfs namenode -bootstrapStandby");
    bootstrap_standby(site.conf()?, hdfs)?;
    say(format_args!(
        "{} now has the restored namespace. Start the NameNode and the controller on this host.",
        local.name
    ));
    say(format_args!(
        "Once all NameNodes are running and you have checked your files, run `journalnode restore \
         --finish{}`.",
        site.options()
    ));
    Ok(())
}

fn bootstrap_standby(conf: &Configuration, hdfs: &Path) -> Result<()> {
    let mut command = Command::new(hdfs);
    command.args(["namenode", "-bootstrapStandby", "-force"]);
    command.envs(conf.conf_dir().map(|directory| ("HADOOP_CONF_DIR", directory)));
    let output = command.output().with_context(|| {
        format!(
            "cannot run {}; specify the path to Hadoop's `hdfs` command with --hdfs",
            hdfs.display()
        )
    })?;
    if !output.status.success() {
        let log = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
        let lines: Vec<_> = log.lines().filter(|line| !line.starts_with("\tat ")).collect();
        let end = lines[lines.len().saturating_sub(15)..].join("\n");
        bail!(
            "hdfs namenode -bootstrapStandby failed ({}). The last lines of its output \
             were:\n{end}",
            output.status
        );
    }
    Ok(())
}
