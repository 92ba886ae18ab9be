//! A failover needs no segment download if all JournalNodes have the same edits.

use anyhow::{Result, ensure};
use system_tests::cluster::Cluster;
use system_tests::process::{WorkDir, wait_until};

use super::fixture::{WAIT_TIMEOUT, builder, start_load, times_logged};

const DOWNLOADED: &str = "installed the segment downloaded for recovery";

#[test]
fn an_ordinary_failover_downloads_no_segment() {
    WorkDir::run("restarts.ordinary_failover", |root| {
        let mut cluster = builder(root).build()?;
        cluster.bring_up()?;
        // The segment of an idle NameNode has only the transaction that starts it.
        kill_and_fail_over(&mut cluster, 0)?;
        ensure_no_download(&mut cluster, "an idle NameNode has crashed")?;

        cluster.namenodes[0].start(&[])?;
        let before = start_load(&cluster, "before")?;
        before.stop_without_failures()?;
        kill_and_fail_over(&mut cluster, 1)?;
        ensure_no_download(&mut cluster, "a NameNode has crashed after many edits")?;

        cluster.namenodes[1].start(&[])?;
        let during = start_load(&cluster, "during")?;
        cluster.deactivate(0)?;
        cluster.activate(1)?;
        during.await_more(10)?;
        during.stop()?;
        cluster.await_all_equal()?;
        ensure_no_download(&mut cluster, "a busy NameNode has stepped down")?;
        [before, during].iter().try_for_each(|it| it.ensure_all_there(&cluster.namenodes[1].uri()))
    });
}

/// A node that lacks the last batch has to download the segment, so the crash waits for that batch.
fn kill_and_fail_over(cluster: &mut Cluster, active: usize) -> Result<()> {
    cluster.await_all_equal()?;
    cluster.namenodes[active].kill()?;
    let segment = cluster.journal_dirs()[0].in_progress()?.pop();
    cluster.activate(1 - active)?;
    wait_until("every node to finalize the recovered segment", WAIT_TIMEOUT, || {
        let dirs = cluster.journal_dirs();
        let ranges = dirs.iter().map(|dir| dir.ranges()).collect::<Result<Vec<_>>>()?;
        let has_segment = |all: &Vec<(u64, u64)>| all.iter().any(|it| Some(it.0) == segment);
        Ok(ranges.iter().all(has_segment).then_some(()))
    })
}

fn ensure_no_download(cluster: &mut Cluster, event: &str) -> Result<()> {
    for node in &mut cluster.journalnodes {
        ensure!(times_logged(node, DOWNLOADED)? == 0, "{} downloaded after {event}", node.name());
    }
    Ok(())
}
