//! `scripts/bench overview`: measures the CPU time that the overview page costs the daemons.

use std::net::SocketAddrV4;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::thread::{scope, sleep};
use std::time::{Duration, Instant};

use anyhow::{Result, bail};
use system_tests::bench::cpu_of;
use system_tests::ha::HaCluster;
use system_tests::hadoop::{FailoverControllerKind::Rust, http_body};
use system_tests::process::WorkDir;

const DEFAULT_SECONDS: u64 = 60;

const VIEWERS: usize = 10;

/// Time between two requests of an open page.
const REFRESH: Duration = Duration::from_secs(2);

fn main() -> Result<()> {
    let seconds = match std::env::args().nth(1).map(|word| word.parse()) {
        None => DEFAULT_SECONDS,
        Some(Ok(seconds)) if seconds > 0 => seconds,
        Some(_) => bail!("usage: scripts/bench overview [SECONDS]"),
    };
    WorkDir::run("overview-bench", |root| measure(root, Duration::from_secs(seconds)));
    Ok(())
}

fn measure(root: &Path, length: Duration) -> Result<()> {
    let builder = HaCluster::builder(root, &[Rust, Rust]);
    let mut cluster = builder.set("dfs.ha.zkfc.rs.http-address", "127.0.0.1:0").build()?;
    cluster.bring_up()?;
    let controller = cluster.controllers[1].http_address()?;
    let journalnode = cluster.journalnodes[0].http_address();

    println!("CPU usage in percent of one core, measured for {} s per row", length.as_secs());
    println!("{:<30}{:>12}{:>12}", "", "journalnode", "zkfc-rs");
    for (title, viewed) in [
        ("no viewers", None),
        ("10 viewers of the JournalNode", Some(journalnode)),
        ("10 viewers of the controller", Some(controller)),
    ] {
        let before = cpu(&mut cluster)?;
        watch(viewed, length)?;
        let after = cpu(&mut cluster)?;
        let share =
            |at: usize| 100.0 * (after[at] - before[at]).as_secs_f64() / length.as_secs_f64();
        println!("{title:<30}{:>12.2}{:>12.2}", share(0), share(1));
    }
    Ok(())
}

/// Simulates ten open pages for `length`. Without an address, it only waits.
fn watch(address: Option<SocketAddrV4>, length: Duration) -> Result<()> {
    let Some(address) = address else {
        sleep(length);
        return Ok(());
    };
    let (end, has_failed) = (Instant::now() + length, AtomicBool::new(false));
    scope(|scope| {
        for _ in 0..VIEWERS {
            scope.spawn(|| {
                while Instant::now() < end {
                    has_failed.fetch_or(http_body(address, "/overview.json").is_err(), Relaxed);
                    sleep(REFRESH);
                }
            });
        }
    });
    if has_failed.into_inner() {
        bail!("{address} did not respond to every request");
    }
    Ok(())
}

/// Returns the CPU time of the first JournalNode and of the second controller so far.
fn cpu(cluster: &mut HaCluster) -> Result<[Duration; 2]> {
    Ok([cpu_of(cluster.journalnodes[0].daemon()?)?, cpu_of(cluster.controllers[1].daemon()?)?])
}
