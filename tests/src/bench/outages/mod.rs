//! `scripts/bench outages`: what clients and operators feel during each kind of fault, on a user's
//! hosts, with Hadoop's default timeouts.

mod cluster;
mod faults;
mod probe;
mod report;
mod run;
mod setup;

use std::sync::{Arc, Weak};
use std::thread::{self, sleep};
use std::time::Duration;

use anyhow::{Context, Result};
use parking_lot::Mutex;

use crate::hadoop::Release;
use crate::process::WorkDir;
use cluster::SupervisedCluster;
pub use faults::Outage;
pub use report::tables;
pub use run::Measurement;
pub use setup::Setup;

/// The delay between the long faults of two clusters, so that their failovers do not coincide.
const STAGGER_INTERVAL: Duration = Duration::from_secs(7);

/// Lets threads wait until each of them has finished a phase, or has failed.
#[derive(Clone, Default)]
struct Phase(Arc<()>);

impl Phase {
    fn finish(self) {
        let others: Weak<()> = Arc::downgrade(&self.0);
        drop(self);
        while others.strong_count() > 0 {
            sleep(Duration::from_millis(100));
        }
    }
}

/// Measures each outage with each set-up. A short outage has the machine to itself. The long outages
/// mostly wait for timeouts, so they run concurrently, on up to two clusters for each set-up.
pub fn measure(release: Release, setups: &[Setup], outages: &[Outage]) -> Vec<Result<Measurement>> {
    let (first, second): (Vec<Outage>, _) = outages.iter().partition(|it| !it.takes_minutes());
    let lists = match outages.len() > 3 {
        true => vec![first, second],
        false => vec![outages.to_vec()],
    };
    let lists = lists.iter().filter(|list| !list.is_empty());
    let lanes = lists.flat_map(|list| setups.iter().map(move |setup| (*setup, list)));
    let (results, machine) = (Mutex::new(Vec::new()), Mutex::new(()));
    let record = |result| results.lock().push(result);
    thread::scope(|scope| {
        let phases = [Phase::default(), Phase::default()];
        for ((setup, list), index) in lanes.zip(0..) {
            let (phases, record, machine) = (phases.clone(), &record, &machine);
            scope.spawn(move || {
                let name = format!("outages.{}.{}.{index}", release.hadoop, setup.name());
                let ran = WorkDir::attempt(&name, |root| {
                    let [starting, short_outages] = phases;
                    let mut cluster = SupervisedCluster::start(root, release, setup)?;
                    starting.finish();
                    let mut run_all = |is_short| {
                        list.iter().filter(|it| it.is_short() == is_short).try_for_each(|outage| {
                            let measured =
                                run::run(&mut cluster, *outage).context(outage.name())?;
                            eprintln!("{name}: {measured:?}");
                            record(Ok(measured));
                            anyhow::Ok(())
                        })
                    };
                    let exclusive = machine.lock();
                    run_all(true)?;
                    drop(exclusive);
                    short_outages.finish();
                    sleep(STAGGER_INTERVAL * index);
                    run_all(false)
                });
                ran.context(name).unwrap_or_else(|error| record(Err(error)));
            });
        }
    });
    results.into_inner()
}
