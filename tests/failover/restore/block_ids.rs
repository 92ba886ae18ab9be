//! Procedures that discard edits must not let a new file get the ID of a discarded block, because a
//! DataNode's replica of that block would then count as a replica of the new file.

use std::fs;

use anyhow::{Result, ensure};
use system_tests::cluster::{NAMENODES, UserProcess};
use system_tests::hadoop::{FailoverControllerKind, JournalNodeKind, Release, Site, Version};
use system_tests::process::WorkDir;

use super::fixture::Accident;
use super::rolling_upgrade::prepare_upgrade;

const FILES: usize = 20;
const HADOOP_2_7: Release = Release { hadoop: Version(2, 7, 7), zookeeper: Version(3, 4, 13) };

#[test]
fn new_files_are_intact_after_a_rolling_upgrade_is_rolled_back_on_hadoop_2_7() {
    check("failover.restore.block_ids.rolling_2_7", HADOOP_2_7, roll_back_and_reserve);
}

#[test]
fn new_files_are_intact_after_a_rolling_upgrade_is_rolled_back_on_hadoop_3_4() {
    check("failover.restore.block_ids.rolling_3_4", Release::UNDER_TEST, roll_back_and_reserve);
}

#[test]
fn new_files_are_intact_after_an_upgrade_with_downtime_is_rolled_back() {
    check("failover.restore.block_ids.downtime", Release::UNDER_TEST, |cluster| {
        cluster.stop()?;
        cluster.site.hosts.start_namenode_with("nn01", &["-upgrade"])?;
        cluster.site.hosts.await_state("nn1", "active")?;
        cluster.start_datanodes(&["node1", "node2"], &[])?;
        cluster.write("node2", "old1 old2")?;
        cluster.stop()?;
        cluster.site.hosts.namenode_command("nn01", &["-rollback"])?;
        cluster.start_namenode("nn01", &[], "active")?;
        cluster.replace_standby(&["-rollback"])
    });
}

#[test]
fn new_files_are_intact_after_a_recovery_that_has_lost_edits() {
    check("failover.restore.block_ids.lost_edits", Release::UNDER_TEST, |cluster| {
        cluster.site.save_namespace()?;
        cluster.site.expect("nn01", "cd /var/hadoop/dfs; cp -a name remaining", 0, "")?;
        cluster.write("node2", "old1 old2")?;
        cluster.stop()?;
        cluster.site.expect("nn01", "cd /var/hadoop/dfs; rm -r name; mv remaining name", 0, "")?;
        cluster.site.hosts.namenode_command("nn01", &["-initializeSharedEdits", "-force"])?;
        cluster.start_namenode("nn01", &[], "active")?;
        cluster.reserve_block_ids(&[])
    });
}

/// This control shows that the other scenarios can fail, and that the cause is in Hadoop.
#[test]
fn hadoops_own_rollback_gives_new_files_the_data_of_discarded_files() {
    WorkDir::run("failover.restore.block_ids.control", |root| {
        let controllers = FailoverControllerKind::Java;
        let settings = settings(Release::of_this_run()?);
        let site = Accident::prepare(root, settings, controllers, JournalNodeKind::Java)?;
        let mut cluster = TwoDataNodes::start(site, controllers)?;
        cluster.roll_back()?;
        cluster.replace_standby(&["-rollback"])?;
        let read = cluster.write_and_read_new_files(&["-rollback"])?;
        ensure!(read.iter().any(|line| line.starts_with("old")), "{read:?}");
        Ok(())
    });
}

fn roll_back_and_reserve(cluster: &mut TwoDataNodes) -> Result<()> {
    cluster.roll_back()?;
    cluster.reserve_block_ids(&["-rollback"])
}

fn settings(release: Release) -> Site {
    let mut settings = Site::new();
    settings.with_release(release).set("dfs.ha.tail-edits.period", 1);
    settings.set("dfs.namenode.safemode.extension", 0);
    settings
}

/// `procedure` discards files on node2, and starts all daemons except the DataNode of node2.
fn check(name: &str, release: Release, procedure: fn(&mut TwoDataNodes) -> Result<()>) {
    WorkDir::run(name, |root| {
        let controllers = FailoverControllerKind::Rust;
        let site = Accident::prepare(root, settings(release), controllers, JournalNodeKind::Rust)?;
        let mut cluster = TwoDataNodes::start(site, controllers)?;
        procedure(&mut cluster)?;
        let read = cluster.write_and_read_new_files(&["-rollback"])?;
        let written: Vec<_> = ["new1", "new2"].into_iter().flat_map(contents).collect();
        ensure!(read == written, "the new files contain {read:?}");
        ensure!(!cluster.site.dfs("-ls /")?.contains("/old"), "no file was discarded");
        cluster.site.ensure_content("/before", 1)
    });
}

/// Returns the lines of a directory's files. All files have the same length, as full blocks do.
fn contents(directory: &str) -> impl Iterator<Item = String> {
    (0..FILES).map(move |file| format!("{directory}-{file:02}"))
}

/// A client prefers the DataNode on its own host, so a scenario can choose the replica that it uses.
struct TwoDataNodes {
    site: Accident,
    controllers: FailoverControllerKind,
}

impl TwoDataNodes {
    fn start(mut site: Accident, controllers: FailoverControllerKind) -> Result<Self> {
        site.put("/before", 1)?;
        site.hosts.start_datanode("node2")?;
        Ok(Self { site, controllers })
    }

    fn write(&self, host: &str, directories: &str) -> Result<()> {
        for directory in directories.split(' ') {
            let local = self.site.root.join(directory);
            fs::create_dir(&local)?;
            for line in contents(directory) {
                fs::write(local.join(&line), format!("{line}\n"))?;
            }
        }
        let put = format!("cd {}; hdfs dfs -put {directories} /", self.site.root.display());
        self.site.expect(host, &put, 0, "").map(drop)
    }

    fn stop(&mut self) -> Result<()> {
        for host in NAMENODES.into_iter().rev() {
            self.site.hosts.end(host, UserProcess::Controller)?;
        }
        self.site.stop_namenodes()?;
        self.site.hosts.kill_datanodes()
    }

    fn start_namenode(&mut self, host: &str, arguments: &[&str], state: &str) -> Result<()> {
        self.site.hosts.start_namenode_with(host, arguments)?;
        self.site.hosts.start_controller(host, self.controllers)?;
        self.site.hosts.await_state(&host.replace("nn0", "nn"), state)
    }

    fn start_datanodes(&mut self, hosts: &[&str], arguments: &[&str]) -> Result<()> {
        hosts.iter().try_for_each(|host| self.site.hosts.start_datanode_with(host, arguments))?;
        self.site.dfsadmin("nn01", "-safemode wait").map(drop)
    }

    /// Takes the first two steps of "Roll back a rolling upgrade".
    fn roll_back(&mut self) -> Result<()> {
        prepare_upgrade(&self.site)?;
        self.write("node2", "old1 old2")?;
        self.stop()?;
        self.start_namenode("nn01", &["-rollingUpgrade", "rollback"], "active")
    }

    fn replace_standby(&mut self, datanode_arguments: &[&str]) -> Result<()> {
        self.site.hosts.namenode_command("nn02", &["-bootstrapStandby", "-force"])?;
        self.start_namenode("nn02", &[], "standby")?;
        self.start_datanodes(&["node1"], datanode_arguments)
    }

    /// Follows "Prevent the reuse of block IDs".
    fn reserve_block_ids(&mut self, datanode_arguments: &[&str]) -> Result<()> {
        self.site.expect("nn01", "journalnode archive --to $PLACE --once", 0, "archived")?;
        self.stop()?;
        let restore = "journalnode restore --from $PLACE --in-place --yes";
        self.site.expect("nn01", restore, 0, "has been restored")?;
        self.start_namenode("nn01", &[], "active")?;
        self.site.expect("nn02", "journalnode restore --join", 0, "has the restored namespace")?;
        self.start_namenode("nn02", &[], "standby")?;
        self.site.hosts.start_datanode_with("node1", datanode_arguments)?;
        self.site.await_output("nn01", "journalnode restore --finish --yes", "is finished")?;
        let query = self.site.hosts.client().dfsadmin(&["-rollingUpgrade", "query"])?;
        ensure!(query.contains("no rolling upgrade in progress"), "{query}");
        Ok(())
    }

    /// Writes files before and after node2 returns, fails over, and reads the files on node2.
    fn write_and_read_new_files(&mut self, datanode_arguments: &[&str]) -> Result<Vec<String>> {
        self.write("node1", "new1")?;
        self.start_datanodes(&["node2"], datanode_arguments)?;
        self.write("node1", "new2")?;
        self.site.dfsadmin("nn02", "-safemode wait")?;
        self.site.await_output("client", "hdfs haadmin -failover nn1 nn2", "successful")?;
        let read = self.site.expect("node2", "hdfs dfs -cat '/new?/*' 2>/dev/null", 0, "")?;
        Ok(read.lines().map(str::to_owned).collect())
    }
}
