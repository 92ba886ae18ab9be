//! A backup right after `-rollingUpgrade prepare`, and a restore point inside the upgrade.

use anyhow::ensure;
use system_tests::hadoop::FailoverControllerKind::Rust;
use system_tests::hadoop::{JournalNodeKind, Release, Site, Version};
use system_tests::process::{WorkDir, wait_until};

use super::fixture::{Accident, WAIT_TIMEOUT};

const STARTED: [&str; 2] = ["-rollingUpgrade", "started"];
const ARCHIVE: &str = "journalnode archive --to $PLACE --once";

#[test]
fn a_point_inside_a_rolling_upgrade_from_hadoop_2_7_is_restored() {
    WorkDir::run("failover.restore.rolling_upgrade", |root| {
        let mut old = Site::new();
        old.with_release(Release { hadoop: Version(2, 7, 7), zookeeper: Version(3, 4, 13) });
        let mut site = Accident::prepare(root, old, Rust, JournalNodeKind::Rust)?;
        site.put("/before", 1)?;
        site.hosts.client().dfsadmin(&["-rollingUpgrade", "prepare"])?;
        let query = |site: &Accident| site.hosts.client().dfsadmin(&["-rollingUpgrade", "query"]);
        wait_until("the rollback image", WAIT_TIMEOUT, || {
            Ok(query(&site)?.contains("Proceed").then_some(()))
        })?;
        site.expect("nn01", ARCHIVE, 0, "archived up to")?;

        site.stop_namenodes()?;
        Release::of_this_run()?.write(site.hosts.conf())?;
        site.install_commands()?;
        site.start_namenode("nn01", &STARTED, "active")?;
        site.dfsadmin("nn01", "-safemode leave")?;
        site.dfs("-mkdir /during")?;
        site.save_namespace()?;
        site.expect("nn01", ARCHIVE, 0, "archived the fsimage")?;

        site.stop_namenodes()?;
        let restore = "journalnode restore --from $PLACE --in-place --yes";
        let output = site.expect("nn01", restore, 0, "-rollingUpgrade started")?;
        ensure!(output.contains("saved the old journal in"), "{output}");
        site.start_namenode("nn01", &STARTED, "active")?;
        site.join_and_finish("nn02", &STARTED)?;
        site.ensure_content("/before", 1)?;
        site.dfs("-test -d /during")?;
        ensure!(query(&site)?.contains("Proceed"), "the rollback image is forgotten");
        let finalized = site.hosts.client().dfsadmin(&["-rollingUpgrade", "finalize"])?;
        ensure!(finalized.contains("Rolling upgrade is finalized"), "{finalized}");
        Ok(())
    });
}
