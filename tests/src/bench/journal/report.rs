use std::fmt::Write as _;
use std::path::Path;
use std::{fs, thread};

use anyhow::Result;
use serde_json::{Map, Value, json};

use super::figures::Series;
use super::{Awake, Extent, Figures, Goal, LINES, Line, Section, Verdict, Who};

/// Returns a table with one row per goal of these sections: the goal, the measurements and the
/// verdict.
pub fn table(figures: &Figures, sections: &[Section]) -> String {
    let mut text = String::new();
    let _ = writeln!(
        text,
        "{:46}{:>10} {:>27} {:>13} {:>27} {:>9} {:>12} {:>7}  verdict",
        "", "unit", "journalnode", "baseline", "", "ratio", "limit", "noise"
    );
    let spread = "min / median / max";
    let _ = writeln!(text, "{:46}{:>10} {spread:>27} {:>13} {spread:>27}", "", "", "");
    for line in LINES.iter().filter(|line| sections.contains(&line.section)) {
        for goal in line.goals {
            row(&mut text, figures, line, *goal);
        }
    }
    text
}

/// Returns the keys of the lines that have exceeded a limit by more than the noise.
pub fn regressions(figures: &Figures) -> Vec<&'static str> {
    let is_missed =
        |line: &Line, goal: &Goal| figures.compare(line, *goal).verdict == Verdict::Missed;
    let regressed = LINES.iter().filter(|line| line.goals.iter().any(|goal| is_missed(line, goal)));
    regressed.map(|line| line.key).collect()
}

fn row(text: &mut String, figures: &Figures, line: &Line, goal: Goal) {
    let compared = figures.compare(line, goal);
    let beside = goal.beside().map(|who| who.to_string()).unwrap_or_default();
    let ratio = goal.beside().map(|_| number(compared.ratio)).unwrap_or_default();
    let _ = writeln!(
        text,
        "{:46}{:>10} {:>27} {beside:>13} {:>27} {ratio:>9} {:>12} {:>7}  {}",
        line.label(),
        line.unit,
        spread(&figures.series(line.key, Who::Ours)),
        theirs(figures, line, goal),
        goal.label(),
        number(compared.noise),
        compared.verdict.label(),
    );
}

fn theirs(figures: &Figures, line: &Line, goal: Goal) -> String {
    let Some(who) = goal.beside() else { return String::new() };
    match figures.failure(line.key, who) {
        Some(class) => class.rsplit('.').next().unwrap_or(class).to_owned(),
        None => spread(&figures.series(line.key, who)),
    }
}

fn spread(series: &Series) -> String {
    let [min, median, max] = [series.min(), series.median(), series.max()].map(number);
    format!("{min} / {median} / {max}")
}

/// Formats three significant digits, or the whole integer part if that is longer.
fn number(value: f64) -> String {
    match value.abs() {
        _ if value.is_nan() => "-".to_owned(),
        large if large >= 100.0 => format!("{value:.0}"),
        middle if middle >= 10.0 => format!("{value:.1}"),
        small if small >= 1.0 => format!("{value:.2}"),
        _ => format!("{value:.3}"),
    }
}

const ALL: [Who; 6] = [Who::Java, Who::Ours, Who::Again, Who::Floor, Who::Bare, Who::Empty];

/// Returns every value and verdict of these sections, with the conditions of the run.
pub fn json(figures: &Figures, sections: &[Section], circumstances: &[String]) -> Value {
    let lines = LINES.iter().filter(|line| sections.contains(&line.section));
    json!({
        "circumstances": circumstances,
        "lines": lines.map(|line| one(figures, line)).collect::<Vec<_>>(),
    })
}

fn one(figures: &Figures, line: &Line) -> Value {
    let mut values = Map::new();
    for who in ALL {
        let series = figures.series(line.key, who);
        if !series.values().is_empty() {
            let min = series.min();
            let median = series.median();
            let max = series.max();
            let rounds = series.values();
            let value = json!({ "min": min, "median": median, "max": max, "rounds": rounds });
            values.insert(who.key().to_owned(), value);
        }
    }
    json!({
        "key": line.key,
        "what": line.what,
        "unit": line.unit,
        "section": line.section.name(),
        "values": values,
        "java_error": figures.failure(line.key, Who::Java),
        "goals": goals(figures, line),
    })
}

fn goals(figures: &Figures, line: &Line) -> Vec<Value> {
    let one = |goal: &super::Goal| {
        let compared = figures.compare(line, *goal);
        json!({
            "goal": goal.to_string(),
            "beside": goal.beside().map(Who::key),
            "ratio": compared.ratio,
            "noise": compared.noise,
            "verdict": compared.verdict.to_string(),
        })
    };
    line.goals.iter().map(one).collect()
}

/// The names of the scheduling policies, indexed by number.
const POLICIES: [&str; 7] = ["other", "fifo", "rr", "batch", "", "idle", "deadline"];

/// Returns the conditions of a run, which a reader needs to repeat it.
pub fn circumstances(root: &Path, awake: &Awake, extent: &Extent) -> Result<Vec<String>> {
    let kernel = fs::read_to_string("/proc/sys/kernel/osrelease")?;
    let cores = thread::available_parallelism()?;
    Ok(vec![
        format!("Linux {}, {cores} cores, {}", kernel.trim(), file_system(root)?),
        awake.describe(),
        format!("scheduling policy of both servers: {}", policy()?),
        format!("{} rounds, {} process starts", extent.rounds, extent.starts),
        format!(
            "long segment: {} MiB; full directory: {} segments",
            extent.long_segment_bytes >> 20,
            extent.segments
        ),
        "all servers are measured with the Rust quorum client, except that the rows for \
         IPCLoggerChannel use Hadoop's client, in one JVM"
            .to_owned(),
        "the JVM uses its default heap size and GC, and is warmed up until its timings are steady"
            .to_owned(),
        "noise: the larger of the difference between two journalnode instances and the \
         uncertainty of any median (rank-based 95 % confidence interval)"
            .to_owned(),
    ])
}

/// Returns the type and mount options of the file system that contains a folder.
fn file_system(folder: &Path) -> Result<String> {
    let mounts = fs::read_to_string("/proc/self/mounts")?;
    let holding = mounts.lines().filter_map(|line| {
        let mut words = line.split(' ').skip(1);
        let at = words.next()?;
        folder.starts_with(at).then(|| (at.len(), words.take(2).collect::<Vec<_>>().join(" ")))
    });
    // If several file systems share a mount point, the last one is visible.
    Ok(holding.max_by_key(|(depth, _)| *depth).map(|(_, named)| named).unwrap_or_default())
}

/// Returns the scheduling policy of this process, which the servers inherit.
fn policy() -> Result<&'static str> {
    /// The field's index, counted from after the process name, which may contain any character.
    const FIELD: usize = 38;
    let stat = fs::read_to_string("/proc/self/stat")?;
    let number = stat.rsplit_once(") ").and_then(|(_, rest)| rest.split(' ').nth(FIELD));
    let policy = number.and_then(|number| POLICIES.get(number.parse::<usize>().ok()?));
    Ok(policy.copied().unwrap_or("unknown"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_row_names_both_medians_the_ratio_and_the_verdict() {
        let mut figures = Figures::default();
        for (who, values) in
            [(Who::Java, [100.0; 3]), (Who::Ours, [20.0; 3]), (Who::Again, [20.0; 3])]
        {
            values.into_iter().for_each(|value| figures.add("journal-1KB-p50", who, value));
        }
        let text = table(&figures, &[Section::Latency]);
        let row = text.lines().find(|row| row.contains("of 1 KB, p50")).unwrap();
        let words: Vec<_> = row.split_whitespace().skip(4).collect();
        let expected = "µs 20.0 / 20.0 / 20.0 Hadoop 3.4.3 100 / 100 / 100 0.200 ≤ 0.9 1.00 met";
        assert_eq!(words.join(" "), format!("p50 {expected}"));
    }

    #[test]
    fn numbers_are_rounded_by_magnitude() {
        let shown = [12345.6, 12.345, 1.2345, 0.0123, f64::NAN].map(number);
        assert_eq!(shown, ["12346", "12.3", "1.23", "0.012", "-"]);
    }

    #[test]
    fn every_round_is_reported() {
        let mut figures = Figures::default();
        figures.add("start", Who::Java, 2000.0);
        figures.add("start", Who::Java, 3000.0);
        figures.add("start", Who::Ours, 10.0);
        let value = json(&figures, &[Section::Start], &["two cores".to_owned()]);
        assert_eq!(value["circumstances"][0], "two cores");
        let line = &value["lines"][0];
        assert_eq!(line["values"]["java"]["rounds"], json!([2000.0, 3000.0]));
        assert_eq!(line["values"]["java"]["median"], 2500.0);
        assert_eq!(line["goals"][0]["ratio"], 0.004);
        assert_eq!(line["goals"][0]["verdict"], "no verdict");
    }

    #[test]
    fn only_a_ratio_beyond_its_limit_is_a_regression() {
        let mut figures = Figures::default();
        for _ in 0..8 {
            for (key, ours) in [("start", 10.0), ("resident-idle", 900.0)] {
                figures.add(key, Who::Java, 1000.0);
                figures.add(key, Who::Ours, ours);
                figures.add(key, Who::Again, ours);
            }
        }
        assert_eq!(regressions(&figures), ["resident-idle"]);
    }
}
