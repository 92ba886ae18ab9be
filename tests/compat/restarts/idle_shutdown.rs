//! A node is stopped while its peer is excluded. No client writes, the third node is Hadoop's,
//! and the peer requests no roll in time.

use std::fs;
use std::time::Instant;

use anyhow::{Result, ensure};
use system_tests::cluster::{Cluster, ClusterBuilder, Loopback};
use system_tests::hadoop::JournalNodeKind::{Java, Rust};
use system_tests::process::WorkDir;

use super::fixture::{REQUEST_ROLL, builder, rolls};
use super::rolling::HADOOP_2_7;

#[test]
fn a_stopping_node_requests_the_roll_that_it_waits_for() {
    WorkDir::run("restarts.idle", |root| stop_beside_a_passive_peer(builder(root)));
}

#[test]
fn a_stopping_node_requests_the_roll_that_it_waits_for_with_hadoop_2_7() {
    WorkDir::run("restarts.idle.2.7", |root| {
        stop_beside_a_passive_peer(builder(root).release(HADOOP_2_7))
    });
}

fn stop_beside_a_passive_peer(builder: ClusterBuilder<Loopback>) -> Result<()> {
    let mut cluster = start_and_kill_the_peer(builder)?;
    let mut site = cluster.site().clone();
    site.set(REQUEST_ROLL, false);
    cluster.journalnodes[2].configure(&site)?;
    cluster.journalnodes[2].start()?;
    stop_and_write(&mut cluster)
}

fn start_and_kill_the_peer(builder: ClusterBuilder<Loopback>) -> Result<Cluster> {
    let mut cluster = builder.journalnodes([Java, Rust, Rust]).build()?;
    cluster.bring_up()?;
    cluster.mkdirs("/before")?;
    cluster.await_all_equal()?;
    cluster.journalnodes[2].kill()?;
    Ok(cluster)
}

fn stop_and_write(cluster: &mut Cluster) -> Result<()> {
    let log = cluster.journalnodes[1].daemon()?.log().to_owned();
    let begun = Instant::now();
    cluster.journalnodes[1].terminate()?;
    println!("the shutdown took {:.1?}, with {} rolls", begun.elapsed(), rolls(cluster)?);
    cluster.mkdirs("/after")?;
    let log = fs::read_to_string(log)?;
    ensure!(!log.contains("may lose its quorum"), "the node gave up waiting:\n{log}");
    Ok(())
}
