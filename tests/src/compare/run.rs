use std::fs;
use std::path::{Path, PathBuf};
use std::sync::mpsc::{Receiver, Sender, channel};
use std::thread::{self, Scope};

use anyhow::{Context, Result, anyhow};
use parking_lot::Mutex;
use test_support::schedule::Schedule;

use super::{Daemons, Harm, Outcome, Testbed, Verdict, judge};

/// The result of one schedule.
#[derive(Clone, Debug)]
pub struct Comparison {
    /// The seed of the schedule, or its position among the replayed schedules.
    pub seed: u64,
    /// The verdict of the first run.
    pub verdict: Verdict,
    /// The harms that also occurred when the schedule was repeated. Both clusters have races, such as
    /// the one for the lock after an outage, so a single run can differ by chance.
    pub confirmed: Vec<Harm>,
}

/// Compares `ours` with Hadoop's daemons under these schedules, each given with its seed, on `pairs`
/// pairs of clusters at a time, and prints each result. The controllers' logs of every run that shows
/// harm are kept in `root`.
pub fn compare(
    root: &Path,
    seeds: &[(u64, Schedule)],
    ours: Daemons,
    pairs: usize,
) -> Result<Vec<Comparison>> {
    let queue = Mutex::new(seeds.iter());
    let next_seed = || queue.lock().next();
    let results = thread::scope(|scope| {
        let work = |pair| {
            let clusters = [Daemons::Hadoop, ours].map(|daemons| {
                ClusterThread::spawn(scope, root.join(format!("{daemons:?}-{pair}")), daemons)
            });
            scope.spawn(move || {
                let seeds = std::iter::from_fn(next_seed);
                seeds.map(|seed| compare_one(root, &clusters, seed)).collect::<Result<Vec<_>>>()
            })
        };
        let workers: Vec<_> = (0..pairs.min(seeds.len())).map(work).collect();
        let joined =
            workers.into_iter().map(|one| one.join().map_err(|_| anyhow!("a thread panicked"))?);
        joined.collect::<Result<Vec<_>>>()
    })?;
    Ok(results.concat())
}

fn compare_one(
    root: &Path,
    clusters: &[ClusterThread; 2],
    (seed, schedule): &(u64, Schedule),
) -> Result<Comparison> {
    let run = |attempt: &str| -> Result<Verdict> {
        clusters.iter().try_for_each(|cluster| cluster.schedules.send(schedule.clone()))?;
        let [hadoop, ours] = clusters.each_ref().map(|cluster| cluster.outcomes.recv());
        let (hadoop, ours) =
            (hadoop?.context("Hadoop's daemons")?, ours?.context("journalnode and zkfc-rs")?);
        let verdict = judge(schedule, &hadoop, &ours);
        let mut text =
            format!("{seed}{attempt}: {schedule}\n    Hadoop   {hadoop}\n    zkfc-rs  {ours}");
        text.extend(verdict.accepted.iter().map(|why| format!("\n    accepted: {why}")));
        text.extend(verdict.harms.iter().map(|harm| format!("\n    HARM: {harm:?}")));
        if verdict.harms.is_empty() {
            text.push_str("\n    no harm");
        }
        println!("{text}");
        if !verdict.harms.is_empty() {
            let logs = [text, ours.controller_logs, hadoop.controller_logs].join("\n\n");
            fs::write(root.join(format!("harm-{seed}{attempt}.log")), logs)?;
        }
        Ok(verdict)
    };
    let verdict = run("").with_context(|| format!("schedule {seed}"))?;
    let mut confirmed = verdict.harms.clone();
    if !confirmed.is_empty() {
        let again = run("-again").with_context(|| format!("schedule {seed}, repeated"))?;
        confirmed.retain(|harm| again.harms.contains(harm));
    }
    Ok(Comparison { seed: *seed, verdict, confirmed })
}

/// A cluster that runs in its own thread. The cluster's processes are killed when the thread that
/// started them exits.
struct ClusterThread {
    schedules: Sender<Schedule>,
    outcomes: Receiver<Result<Outcome>>,
}

impl ClusterThread {
    fn spawn<'scope>(scope: &'scope Scope<'scope, '_>, root: PathBuf, daemons: Daemons) -> Self {
        let ((schedules, requests), (responses, outcomes)) = (channel(), channel());
        scope.spawn(move || {
            let serve = || -> Result<()> {
                let (mut requests, mut generation) = (requests.iter().peekable(), 0);
                // A schedule with another session timeout gets a new cluster.
                while let Some(first) = requests.peek() {
                    generation += 1;
                    let mut testbed =
                        Testbed::start_for(&root.join(generation.to_string()), daemons, first)?;
                    while let Some(schedule) =
                        requests.next_if(|next| testbed.is_configured_for(next))
                    {
                        testbed.recover()?;
                        let _ = responses.send(Ok(testbed.run(&schedule)?));
                    }
                }
                Ok(())
            };
            if let Err(error) = serve() {
                let _ = responses.send(Err(error.context(root.display().to_string())));
            }
        });
        Self { schedules, outcomes }
    }
}
