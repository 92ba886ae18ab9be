//! A JournalNode fetches missed segments from peers of either kind, over HTTP and HTTPS.

use std::fs;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use system_tests::cluster::{Cluster, NAMESERVICE};
use system_tests::hadoop::{KeyStores, Site, StoreKind};
use system_tests::process::{WorkDir, wait_until};

use crate::kinds::two_rust_one_java;

/// Long enough for a few sync rounds with every peer.
const SYNC_TIMEOUT: Duration = Duration::from_secs(60);

// JN-130, JN-137, JN-138, JN-139
#[test]
fn a_node_fetches_missed_segments_from_its_peers() {
    WorkDir::run("sync", |root| {
        let stores = KeyStores::make(root)?;
        let mut cluster = Cluster::builder(root)
            .journalnodes(two_rust_one_java())
            .set("dfs.journalnode.sync.interval", "1000")
            .build()?;
        // The HTTP policy of the NameNodes does not change.
        for namenode in &cluster.namenodes {
            stores.write(&namenode.conf_dir(), StoreKind::Jks)?;
        }
        configure_peer(&cluster, 0, 2, &cluster.site().clone())?;
        cluster.bring_up()?;
        // Hadoop's JournalNode fetches from `journalnode`, and then the other way round.
        for index in [2, 0] {
            miss_segments(&mut cluster, index).context("over HTTP")?;
        }

        serve_https_only(&mut cluster, &stores).context("change to HTTPS")?;
        for index in [2, 0] {
            miss_segments(&mut cluster, index).context("over HTTPS")?;
        }
        cluster.mkdirs("/tailed")?;
        cluster.await_caught_up(1)?;
        ensure!(cluster.client()?.exists(&cluster.namenodes[1].uri(), "/tailed")?, "not tailed");
        let log = fs::read_to_string(cluster.journalnodes[0].daemon()?.log())?;
        ensure!(
            !log.contains(" WARN rustls"),
            "it warns of connections that nothing is wrong with"
        );
        cluster.ensure_segments_whole()
    });
}

/// Finalizes segments while this node is down, restarts it, and waits until it has fetched them.
fn miss_segments(cluster: &mut Cluster, index: usize) -> Result<()> {
    cluster.journalnodes[index].kill()?;
    for path in ["/without", "/still-without"] {
        cluster.mkdirs(&format!("{path}-{index}"))?;
        cluster.roll()?;
    }
    let here = cluster.journal_dirs()[index].ranges()?;
    let mut missed = cluster.journal_dirs()[1].ranges()?;
    missed.retain(|segment| !here.contains(segment));
    ensure!(missed.len() >= 2, "it missed {missed:?}");
    cluster.journalnodes[index].start()?;
    // The syncer only starts with the first request for its journal.
    cluster.roll()?;
    let dir = &cluster.journal_dirs()[index];
    wait_until("the missed segments", SYNC_TIMEOUT, || {
        let found = dir.ranges()?;
        Ok(missed.iter().all(|segment| found.contains(segment)).then_some(()))
    })
}

/// Configures a JournalNode with a single peer.
fn configure_peer(cluster: &Cluster, index: usize, peer: usize, site: &Site) -> Result<()> {
    let [one, other] = [index, peer].map(|index| cluster.journalnodes[index].rpc_address());
    let mut site = site.clone();
    site.set("dfs.namenode.shared.edits.dir", format!("qjournal://{one};{other}/{NAMESERVICE}"));
    cluster.journalnodes[index].configure(&site)
}

/// Switches the JournalNodes to HTTPS one by one.
fn serve_https_only(cluster: &mut Cluster, stores: &KeyStores) -> Result<()> {
    let mut site = cluster.site().clone();
    site.set("dfs.http.policy", "HTTPS_ONLY");
    let kinds = [StoreKind::Pkcs12, StoreKind::Jks, StoreKind::Jks];
    for (index, (kind, peer)) in kinds.into_iter().zip([2, 2, 0]).enumerate() {
        configure_peer(cluster, index, peer, &site)?;
        stores.write(&cluster.journalnodes[index].conf_dir(), kind)?;
        cluster.journalnodes[index].terminate()?;
        cluster.journalnodes[index].start()?;
        cluster.roll()?;
        cluster.await_all_in_sync()?;
    }
    Ok(())
}
