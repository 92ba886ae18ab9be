//! `scripts/bench outages`: what clients and operators feel during each kind of fault.

use anyhow::{Context, Result, bail, ensure};
use system_tests::bench::outages::{Outage, Setup, measure, tables};
use system_tests::hadoop::{Release, Version};

const USAGE: &str = "usage: scripts/bench outages [2.7.7 | 3.4.3]... [SETUP]... [FAULT]...";

/// Each release, with the faults that run on it unless the command line names some.
const RELEASES: [(Release, &[Outage]); 2] = [
    (Release { hadoop: Version(2, 7, 7), zookeeper: Version(3, 4, 13) }, &Outage::ALL),
    (Release::UNDER_TEST, &[Outage::Crash, Outage::Hang, Outage::PowerLoss]),
];

fn main() -> Result<()> {
    let (mut releases, mut setups, mut outages) = (Vec::new(), Vec::new(), Vec::new());
    for word in std::env::args().skip(1) {
        if let Some(release) = RELEASES.into_iter().find(|(it, _)| it.hadoop.to_string() == word) {
            releases.push(release);
        } else if let Some(setup) = Setup::ALL.into_iter().find(|it| it.name() == word) {
            setups.push(setup);
        } else if let Some(outage) = Outage::ALL.into_iter().find(|it| it.name() == word) {
            outages.push(outage);
        } else {
            let (setups, faults) = (Setup::ALL.map(Setup::name), Outage::ALL.map(Outage::name));
            bail!("{USAGE}\nset-ups: {}\nfaults: {}", setups.join(" "), faults.join(" "));
        }
    }
    let mut failures = 0;
    for (release, usual) in chosen_or(&releases, &RELEASES) {
        let mut measurements = Vec::new();
        for result in measure(*release, chosen_or(&setups, &Setup::ALL), chosen_or(&outages, usual))
        {
            match result.context("a cluster has failed") {
                Ok(measurement) => measurements.push(measurement),
                Err(error) => {
                    eprintln!("{error:#}");
                    failures += 1;
                }
            }
        }
        println!("## Hadoop {}\n\n{}", release.hadoop, tables(&measurements));
    }
    ensure!(failures == 0, "{failures} clusters have failed, so the tables are incomplete");
    Ok(())
}

fn chosen_or<'a, T>(chosen: &'a [T], all: &'a [T]) -> &'a [T] {
    if chosen.is_empty() { all } else { chosen }
}
