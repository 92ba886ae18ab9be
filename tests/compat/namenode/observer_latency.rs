//! Measures how soon an observer shows an acknowledged write. Two clusters run side by side and are
//! sampled in turns, so that other load on the machine affects both.

use std::path::Path;
use std::thread::sleep;
use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use hadoop_conf::HostPort;
use hadoop_ipc::client::Identity;
use hadoop_peers::file_system::FileSystemClient;
use system_tests::cluster::Cluster;
use system_tests::hadoop::JournalNodeKind::{self, Java, Rust};
use system_tests::process::{WorkDir, wait_until};
use test_support::proxy::Proxy;
use tokio::runtime::Runtime;

const CALL_TIMEOUT: Duration = Duration::from_secs(60);

/// An observer that lacks a write for this long has stayed behind.
const READ_TIMEOUT: Duration = Duration::from_secs(10);

/// The amount by which the median may exceed the median with Hadoop's JournalNodes.
const TOLERANCE: Duration = Duration::from_millis(10);

/// The number of writes to each cluster, and the pause before each pair of writes.
#[derive(Clone, Copy)]
struct Pace {
    writes: usize,
    pause: Duration,
}

const BUSY: Pace = Pace { writes: 151, pause: Duration::from_millis(10) };
const IDLE: Pace = Pace { writes: 15, pause: Duration::from_millis(2500) };

#[test]
#[ignore = "a measurement that needs two clusters"]
fn an_observer_reads_a_write_as_soon_as_with_hadoops_journalnodes() {
    WorkDir::run("observer_latency", |root| {
        let hadoop = build(&root.join("hadoop"), Java)?;
        let candidate = build(&root.join("journalnode"), Rust)?;
        let links = (0..3).map(|index| candidate.proxy_peers_of(index));
        let links: Vec<_> = links.collect::<Result<Vec<_>>>()?.into_iter().flatten().collect();
        let mut comparison = Comparison {
            clusters: [start(hadoop)?, start(candidate)?],
            runtime: Runtime::new()?,
            directories: 0,
            failed_cases: Vec::new(),
        };
        // The first writes warm up the JVMs.
        comparison.sample(BUSY)?;
        comparison.compare("busy", BUSY)?;
        comparison.compare("idle", IDLE)?;
        links.iter().for_each(Proxy::pause);
        comparison.compare("silent peers", BUSY)?;
        comparison.compare("silent peers, idle", IDLE)?;
        links.iter().for_each(Proxy::resume);
        comparison.kill(2)?;
        comparison.compare("one node down", BUSY)?;
        comparison.start_as_hadoop(2)?;
        comparison.sample(BUSY)?;
        comparison.compare("mixed", BUSY)?;
        comparison.kill(1)?;
        comparison.compare("mixed, one node down", BUSY)?;
        ensure!(comparison.failed_cases.is_empty(), "too slow: {:?}", comparison.failed_cases);
        Ok(())
    });
}

fn build(root: &Path, kind: JournalNodeKind) -> Result<Cluster> {
    Cluster::builder(root)
        .journalnodes([kind; 3])
        .set("dfs.ha.tail-edits.in-progress", true)
        .set("dfs.ha.tail-edits.period", "0ms")
        // A long backoff would hide the JournalNodes' share of the latency.
        .set("dfs.ha.tail-edits.period.backoff-max", "4ms")
        .set("dfs.ha.log-roll.period", -1)
        .build()
}

fn start(mut cluster: Cluster) -> Result<Cluster> {
    cluster.bring_up()?;
    cluster.client()?.haadmin(&["-transitionToObserver", "nn2"])?;
    wait_until("nn2 to be an observer", CALL_TIMEOUT, || {
        Ok((cluster.namenodes[1].state()? == "observer").then_some(()))
    })?;
    Ok(cluster)
}

struct Comparison {
    /// The cluster with Hadoop's JournalNodes, and the cluster with `journalnode`.
    clusters: [Cluster; 2],
    runtime: Runtime,
    directories: usize,
    failed_cases: Vec<&'static str>,
}

impl Comparison {
    fn kill(&mut self, index: usize) -> Result<()> {
        self.clusters.iter_mut().try_for_each(|cluster| cluster.journalnodes[index].kill())
    }

    fn start_as_hadoop(&mut self, index: usize) -> Result<()> {
        for cluster in &mut self.clusters {
            cluster.journalnodes[index].become_kind(Java);
            cluster.journalnodes[index].configure(cluster.site())?;
            cluster.journalnodes[index].start()?;
            cluster.roll()?;
            cluster.await_all_in_sync()?;
        }
        Ok(())
    }

    fn compare(&mut self, case: &'static str, pace: Pace) -> Result<()> {
        let [hadoop, candidate] = self.sample(pace)?;
        println!("{case}: Hadoop {}; journalnode {}", describe(&hadoop), describe(&candidate));
        if median(&candidate) > median(&hadoop) + TOLERANCE || has_stayed_behind(&candidate) {
            self.failed_cases.push(case);
        }
        Ok(())
    }

    /// Returns the sorted latencies of each cluster. Stops early if an observer stays behind.
    fn sample(&mut self, pace: Pace) -> Result<[Vec<Duration>; 2]> {
        let clients = [Clients::new(&self.clusters[0])?, Clients::new(&self.clusters[1])?];
        let mut latencies = [Vec::new(), Vec::new()];
        for round in 0..pace.writes {
            sleep(pace.pause);
            self.directories += 1;
            let path = format!("/d{}", self.directories);
            for side in [round % 2, 1 - round % 2] {
                latencies[side].push(self.runtime.block_on(clients[side].read_after_write(&path))?);
            }
            if latencies.iter().any(|side| has_stayed_behind(side)) {
                break;
            }
        }
        latencies.iter_mut().for_each(|side| side.sort());
        Ok(latencies)
    }
}

struct Clients {
    active: FileSystemClient,
    observer: FileSystemClient,
}

impl Clients {
    fn new(cluster: &Cluster) -> Result<Self> {
        let client = |index: usize| -> Result<_> {
            let address = HostPort::parse(&cluster.namenodes[index].rpc_address().to_string(), 0)?;
            let superuser = Identity::Claimed(Some("root".to_owned()));
            Ok(FileSystemClient::new(&address, superuser, CALL_TIMEOUT))
        };
        Ok(Self { active: client(0)?, observer: client(1)? })
    }

    /// Returns the time from the acknowledgement of a new directory until the observer shows it.
    async fn read_after_write(&self, path: &str) -> Result<Duration> {
        self.active.create_private_directory(path).await?;
        let acknowledged = Instant::now();
        while !self.observer.exists(path).await? && acknowledged.elapsed() < READ_TIMEOUT {
            tokio::task::yield_now().await;
        }
        Ok(acknowledged.elapsed())
    }
}

fn has_stayed_behind(latencies: &[Duration]) -> bool {
    latencies.iter().any(|latency| *latency >= READ_TIMEOUT)
}

fn median(sorted: &[Duration]) -> Duration {
    sorted[sorted.len() / 2]
}

fn describe(sorted: &[Duration]) -> String {
    match has_stayed_behind(sorted) {
        true => format!("stays behind for over {READ_TIMEOUT:?} at write {}", sorted.len()),
        false => format!("{:.1?} (longest {:.1?})", median(sorted), sorted[sorted.len() - 1]),
    }
}
