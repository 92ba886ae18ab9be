//! `scripts/chaos --soak`: runs a cluster under load for any length of time, with log rolls, checkpoints,
//! purges and failovers. The resource usage of `journalnode` and `zkfc-rs` is measured throughout,
//! and must not grow.

mod figures;
mod run;

use std::collections::BTreeMap;

use serde::Serialize;

pub use figures::{Bound, Figure, Series, Usage};
pub use run::Run;

/// One metric of one daemon.
#[derive(Debug, Clone, Serialize)]
pub struct Row {
    /// The name of the daemon.
    pub daemon: String,
    /// The name of the metric.
    pub figure: String,
    /// The first value.
    pub first: f64,
    /// The median.
    pub median: f64,
    /// The last value.
    pub last: f64,
    /// The maximum.
    pub max: f64,
    /// The growth per hour, after the first quarter.
    pub slope_per_hour: f64,
    /// The growth from the second quarter to the last.
    pub growth: f64,
    /// A description of how the metric exceeds its bound, if it does.
    pub exceeds: Option<String>,
}

/// The result of a soak.
#[derive(Debug, Default, Serialize)]
pub struct Report {
    /// The duration of the load.
    pub minutes: f64,
    /// Number of samples.
    pub samples: usize,
    /// Operations that were acknowledged.
    pub acknowledged: usize,
    /// Operations with an unknown outcome.
    pub unknown: usize,
    /// The longest time without an acknowledgement.
    pub longest_pause_ms: u64,
    /// Requested, graceful failovers.
    pub failovers_planned: usize,
    /// Failovers after a kill.
    pub failovers_unplanned: usize,
    /// The last transaction in the journals.
    pub last_txid: u64,
    /// The first transaction that the journals still have. All earlier transactions were purged.
    pub first_txid: u64,
    /// One row for each metric of each daemon.
    pub rows: Vec<Row>,
    /// Violations of the guarantees, and metrics that grew too much.
    pub faults: Vec<String>,
}

impl Report {
    /// Adds the metrics, and records a fault for each metric that exceeds its bound.
    pub fn add_figures(&mut self, figures: &BTreeMap<(String, Figure), Series>) {
        for ((daemon, figure), series) in figures {
            let exceeds = figure.bound().exceeded_by(series);
            self.faults.extend(exceeds.iter().map(|why| format!("{daemon}: {figure} {why}")));
            self.rows.push(Row {
                daemon: daemon.clone(),
                figure: figure.to_string(),
                first: series.first(),
                median: series.median(),
                last: series.last(),
                max: series.max(),
                slope_per_hour: series.slope_per_hour(),
                growth: series.growth(),
                exceeds,
            });
        }
    }

    /// Returns a table with a line for each metric.
    pub fn table(&self) -> String {
        let head = ["daemon", "metric", "first", "median", "last", "max", "per hour", "growth"];
        let [daemon, figure, numbers @ ..] = head;
        let mut text = format!("{daemon:<18}{figure:<13}");
        numbers.iter().for_each(|name| text += &format!("{name:>10}"));
        for row in &self.rows {
            text += &format!("\n{:<18}{:<13}", row.daemon, row.figure);
            for value in [row.first, row.median, row.last, row.max, row.slope_per_hour, row.growth]
            {
                text += &format!("{value:>10.0}");
            }
            text += if row.exceeds.is_some() { "  OVER LIMIT" } else { "" };
        }
        text
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_daemon_that_leaks_descriptors_is_reported() {
        let mut figures = BTreeMap::new();
        for (daemon, step) in [("leaky", 1), ("sound", 0)] {
            let mut series = Series::default();
            (0..80u32).for_each(|at| series.add(at.into(), (30 + at * step).into()));
            figures.insert((daemon.to_owned(), Figure::Descriptors), series);
        }
        let mut report = Report::default();
        report.add_figures(&figures);
        assert_eq!(report.faults.len(), 1, "{:?}", report.faults);
        assert!(report.faults[0].starts_with("leaky: descriptors grew by 40"));
        assert!(report.table().lines().nth(1).unwrap().ends_with("OVER LIMIT"));
        assert!(report.table().lines().nth(2).unwrap().starts_with("sound"));
    }
}
