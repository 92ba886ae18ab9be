//! `scripts/versions`: formats one cluster for each Hadoop release, and then runs administrative
//! operations and faults against it.

mod trial;

use std::fmt::Write as _;
use std::time::Instant;

use anyhow::{Result, ensure};
use serde::Serialize;

pub use trial::{Trial, try_release, try_upgrade};

/// The result of one cluster.
#[derive(Debug, Serialize)]
pub struct Row {
    /// The releases that the cluster ran.
    pub name: String,
    /// The steps, in the order in which they ran.
    pub steps: Vec<Step>,
}

/// The result of one step.
#[derive(Debug, Serialize)]
pub struct Step {
    /// The name of the step.
    pub name: &'static str,
    /// The duration; `None` if an earlier step failed.
    pub took_ms: Option<u128>,
    /// The reason for the failure, if it failed.
    pub failure: Option<String>,
}

/// The function that performs a step.
type Take<T> = fn(&mut T) -> Result<()>;

impl Row {
    /// Runs the steps in order until one fails.
    fn of<T>(name: String, on: &mut T, steps: &[(&'static str, Take<T>)]) -> Self {
        let mut row = Self { name, steps: Vec::new() };
        for (name, take) in steps {
            let mut step = Step { name, took_ms: None, failure: None };
            if row.passed() {
                let started = Instant::now();
                step.failure = take(on).err().map(|error| format!("{error:#}"));
                step.took_ms = Some(started.elapsed().as_millis());
                let reason = step.failure.as_deref().unwrap_or_default();
                eprintln!("{}: {name}: {} {reason}", row.name, step.outcome());
            }
            row.steps.push(step);
        }
        row
    }

    /// Whether no step failed.
    pub fn passed(&self) -> bool {
        self.steps.iter().all(|step| step.failure.is_none())
    }

    /// Fails with the reason of the step that failed, if one did.
    pub fn ensure_passed(&self) -> Result<()> {
        for Step { name, failure, .. } in &self.steps {
            let reason = failure.as_deref().unwrap_or_default();
            ensure!(failure.is_none(), "{}: {name}: {reason}", self.name);
        }
        Ok(())
    }
}

impl Step {
    /// Returns the column heading for the table. JSON uses `name`, which must not change.
    fn label(&self) -> &'static str {
        match self.name {
            "freeze NameNode" => "suspend NameNode",
            "beside Java's" => "mixed with Hadoop",
            "format again" => "reformat",
            "bring up" => "start",
            "down" => "downgrade",
            "up" => "upgrade",
            "up again" => "upgrade again",
            other => other,
        }
    }

    /// Returns `ok`, `FAILED`, or `-` if the step did not run.
    pub fn outcome(&self) -> &'static str {
        match (self.took_ms, &self.failure) {
            (None, _) => "-",
            (Some(_), None) => "ok",
            (Some(_), Some(_)) => "FAILED",
        }
    }
}

/// Returns a table with a row for each cluster and a column for each step. The header is repeated
/// whenever the columns change.
pub fn table(rows: &[Row]) -> String {
    let width = rows.iter().map(|row| row.name.chars().count()).max().unwrap_or_default();
    let mut text = String::new();
    let mut columns = Vec::new();
    for row in rows {
        let names: Vec<_> = row.steps.iter().map(|step| step.name).collect();
        if names != columns {
            line(&mut text, width, "", &row.steps, Step::label);
            columns = names;
        }
        line(&mut text, width, &row.name, &row.steps, Step::outcome);
    }
    text
}

fn line(text: &mut String, width: usize, name: &str, steps: &[Step], cell: fn(&Step) -> &str) {
    let _ = write!(text, "{name:width$}");
    for step in steps {
        let width = step.label().chars().count().max("FAILED".len());
        let _ = write!(text, "  {:width$}", cell(step));
    }
    text.truncate(text.trim_end_matches(' ').len());
    text.push('\n');
}

#[cfg(test)]
mod tests {
    use anyhow::bail;

    use super::*;

    #[test]
    fn after_a_failure_no_step_is_taken() {
        let mut taken = 0;
        let row = Row::of(
            "row".to_owned(),
            &mut taken,
            &[
                ("one", |taken| {
                    *taken += 1;
                    Ok(())
                }),
                ("two", |_| bail!("the reason")),
                ("three", |taken| {
                    *taken += 1;
                    Ok(())
                }),
            ],
        );
        let outcomes: Vec<_> = row.steps.iter().map(Step::outcome).collect();
        assert_eq!((taken, outcomes), (1, vec!["ok", "FAILED", "-"]));
        assert!(row.ensure_passed().unwrap_err().to_string().contains("two: the reason"));
    }

    #[test]
    fn columns_are_named_where_they_change() {
        let row = |name: &str, step| Row {
            name: name.to_owned(),
            steps: vec![Step { name: step, took_ms: Some(1), failure: None }],
        };
        let rows =
            [row("3.4.3", "kill -9 NameNode"), row("3.5.0", "kill -9 NameNode"), row("up", "up")];
        let expected = "       kill -9 NameNode\n3.4.3  ok\n3.5.0  ok\n       upgrade\nup     ok\n";
        assert_eq!(table(&rows), expected);
    }
}
