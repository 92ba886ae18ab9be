//! Prints the measurements as Markdown tables.

use std::time::Duration;

use super::run::{Measurement, Pause};
use super::{Outage, Setup};

/// Returns a table for each kind of result, with a row for each fault and a column for each set-up.
pub fn tables(measurements: &[Measurement]) -> String {
    let pauses = table(measurements, |one| one.pauses.map(show).join(" / "));
    let repairs = table(measurements, |one| {
        let seconds = format!("{:.0} s", one.standby_after.as_secs_f32());
        [&[seconds][..], &one.operator_steps].concat().join("; ")
    });
    let damage = table(measurements, |one| {
        format!("{} / {} / {}", one.failed_writes, one.lost_writes, one.stale_reads)
    });
    let sums = setups(measurements).map(|setup| {
        format!("{} {:.1} s", setup.name(), avoidable_pause(measurements, setup).as_secs_f32())
    });
    format!(
        "The longest pause in seconds, for a default / a configured / a new client. \
         * marks a pause that lasted until the host had returned.\n\n{pauses}\n\
         The avoidable pause of a configured client, in all: {}.\n\n\
         The time until a standby is ready, and the operator's steps.\n\n{repairs}\n\
         Failed writes / lost writes / stale reads.\n\n{damage}",
        sums.collect::<Vec<_>>().join(", ")
    )
}

fn setups(measurements: &[Measurement]) -> impl Iterator<Item = Setup> {
    Setup::ALL.into_iter().filter(|setup| measurements.iter().any(|one| one.setup == *setup))
}

fn table(measurements: &[Measurement], cell: impl Fn(&Measurement) -> String) -> String {
    let names: Vec<_> = setups(measurements).map(Setup::name).collect();
    let mut lines =
        vec![format!("| fault | {} |", names.join(" | ")), "|---".repeat(names.len() + 1) + "|"];
    for outage in
        Outage::ALL.into_iter().filter(|it| measurements.iter().any(|one| one.outage == *it))
    {
        let cells = setups(measurements).map(|setup| {
            let found = measurements.iter().find(|one| (one.setup, one.outage) == (setup, outage));
            found.map_or_else(|| "not measured".to_owned(), &cell)
        });
        lines.push(format!("| {} | {} |", outage.title(), cells.collect::<Vec<_>>().join(" | ")));
    }
    lines.join("\n") + "\n"
}

fn show(pause: Pause) -> String {
    let seconds = pause.length.as_secs_f32();
    let mark = if pause.needed_return { "*" } else { "" };
    format!("{seconds:.*}{mark}", usize::from(seconds < 100.0))
}

fn avoidable_pause(measurements: &[Measurement], setup: Setup) -> Duration {
    let own = measurements.iter().filter(|one| one.setup == setup);
    own.filter_map(|one| Some(one.pauses[1].length.saturating_sub(one.outage.unavoidable_pause()?)))
        .sum()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn measured(outage: Outage, seconds: f32) -> Measurement {
        let pause =
            Pause { length: Duration::from_secs_f32(seconds), needed_return: seconds > 100.0 };
        Measurement {
            setup: Setup::Hadoop,
            outage,
            pauses: [pause; 3],
            failed_writes: 0,
            lost_writes: 0,
            stale_reads: 0,
            standby_after: Duration::ZERO,
            operator_steps: Vec::new(),
        }
    }

    #[test]
    fn the_sum_omits_unavoidable_pauses_and_the_additional_faults() {
        let text = tables(&[
            measured(Outage::Crash, 2.5),
            measured(Outage::Hang, 54.0),
            measured(Outage::Partition, 20.0),
            measured(Outage::ClientsOnly, 121.0),
        ]);
        assert!(text.contains("in all: hadoop 6.5 s."), "{text}");
        assert!(text.contains("clients for 120 s | 121* / 121* / 121* |"), "{text}");
    }
}
