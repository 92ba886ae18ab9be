use std::fmt::Write as _;
use std::time::Duration;

use serde_json::{Value, json};

use super::{Fault, Fencing};

/// The times at which the steps of one failover were observed, measured from the fault.
#[derive(Debug, Clone, Copy)]
pub struct Marks {
    /// Another session holds the lock.
    pub lock: Duration,
    /// The new active's NameNode received the transition.
    pub transition: Duration,
    /// The NameNode has completed the transition, and reports that it is active.
    pub active: Duration,
    /// The first client operation after the transition was acknowledged.
    pub acknowledged: Duration,
}

/// A controller's startup time and resource usage.
#[derive(Debug, Clone, Copy)]
pub struct Cost {
    /// From exec until its port is open.
    pub exec_to_port: Duration,
    /// Resident memory after the failovers of this run.
    pub resident_kib: u64,
    /// Number of threads after the failovers of this run.
    pub threads: u64,
}

/// Everything measured with one kind of controller.
#[derive(Debug, Default)]
pub struct Figures {
    /// The rounds of each case, in the order in which they ran.
    pub cases: Vec<(Fault, Fencing, Vec<Marks>)>,
    /// One measurement for each restart of a controller.
    pub costs: Vec<Cost>,
}

/// A row of the table: its name, and the values for Hadoop's ZKFC and for `zkfc-rs`.
struct Row {
    /// The name in JSON, which must not change.
    name: String,
    /// The name in the printed table.
    label: String,
    java: Vec<f64>,
    rust: Vec<f64>,
}

/// Names of values, and how to read each from a `T`.
type Columns<T, const N: usize> = [(&'static str, fn(&T) -> f64); N];

/// Returns the text that the table shows for a value with this JSON name.
fn label_of(name: &str) -> &str {
    match name {
        "lock moved" => "lock taken over",
        "first acknowledged" => "first write",
        "exec to port, ms" => "time from start until the port is open, ms",
        other => other,
    }
}

fn rows(java: &Figures, rust: &Figures) -> Vec<Row> {
    let marks: Columns<Marks, 4> = [
        ("lock moved", |marks| marks.lock.as_secs_f64() * 1e3),
        ("transitionToActive", |marks| marks.transition.as_secs_f64() * 1e3),
        ("active", |marks| marks.active.as_secs_f64() * 1e3),
        ("first acknowledged", |marks| marks.acknowledged.as_secs_f64() * 1e3),
    ];
    let costs: Columns<Cost, 3> = [
        ("exec to port, ms", |cost| cost.exec_to_port.as_secs_f64() * 1e3),
        ("resident memory, MiB", |cost| cost.resident_kib as f64 / 1024.0),
        ("threads", |cost| cost.threads as f64),
    ];
    let mut rows = Vec::new();
    for (index, ours) in rust.cases.iter().enumerate() {
        let theirs = java.cases.get(index).map_or(&[][..], |(_, _, marks)| marks);
        for (name, value) in marks {
            rows.push(Row {
                name: format!("{}, {}: {name}, ms", ours.0.json_name(), ours.1),
                label: format!("{}, {}: {}, ms", ours.0, ours.1, label_of(name)),
                java: theirs.iter().map(value).collect(),
                rust: ours.2.iter().map(value).collect(),
            });
        }
    }
    for (name, value) in costs {
        rows.push(Row {
            name: name.to_owned(),
            label: label_of(name).to_owned(),
            java: java.costs.iter().map(value).collect(),
            rust: rust.costs.iter().map(value).collect(),
        });
    }
    rows
}

/// Returns a table with the medians, quartiles and extremes of both controllers.
pub fn table(java: &Figures, rust: &Figures) -> String {
    let mut text = String::new();
    let _ = writeln!(text, "{:66}{:>38}{:>38}{:>8}", "", "Hadoop 3.4.3", "zkfc-rs", "ratio");
    let columns = "min / 25 % / median / 75 % / max";
    let _ = writeln!(text, "{:66}{columns:>38}{columns:>38}", "");
    for Row { label, java, rust, .. } in rows(java, rust) {
        let (java, rust) = (spread(java), spread(rust));
        let ratio = rust[2] / java[2];
        let ratio = if ratio.is_nan() { String::new() } else { format!("{ratio:.3}") };
        let _ = writeln!(text, "{label:66}{:>38}{:>38}{ratio:>8}", show(java), show(rust));
    }
    text
}

/// Returns every value.
pub fn json(java: &Figures, rust: &Figures) -> Value {
    let rows = rows(java, rust).into_iter().map(|row| {
        let (theirs, ours) = (spread(row.java.clone())[2], spread(row.rust.clone())[2]);
        json!({
            "name": row.name,
            "java": row.java,
            "zkfc-rs": row.rust,
            "medians": { "java": theirs, "zkfc-rs": ours, "ratio": ours / theirs },
        })
    });
    Value::Array(rows.collect())
}

/// Minimum, lower quartile, median, upper quartile, maximum.
fn spread(mut values: Vec<f64>) -> [f64; 5] {
    values.sort_by(f64::total_cmp);
    let last = values.len().saturating_sub(1) as f64;
    [0.0, 0.25, 0.5, 0.75, 1.0].map(|part| {
        let (place, at) = (last * part, |index: f64| values.get(index as usize).copied());
        let (below, above) = (at(place.floor()), at(place.ceil()));
        let between = |below: f64, above: f64| below + (above - below) * place.fract();
        below.zip(above).map_or(f64::NAN, |(below, above)| between(below, above))
    })
}

fn show(values: [f64; 5]) -> String {
    if values[0].is_nan() {
        return "not measured".to_owned();
    }
    values.map(|value| format!("{value:.0}")).join(" / ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quantiles_are_interpolated() {
        assert_eq!(spread(vec![4.0, 1.0, 2.0, 10.0]), [1.0, 1.75, 3.0, 5.5, 10.0]);
        assert_eq!(spread(vec![3.0, 1.0, 2.0]), [1.0, 1.5, 2.0, 2.5, 3.0]);
    }
}
