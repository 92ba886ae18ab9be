//! The findings of a tool that checks for faults: a table with remedies, or JSON.

use std::io::{self, Write as _};
use std::{fmt, iter};

use hadoop_process::tools::ToolExit;
use hadoop_process::tools::table::{self, Cell};
use hadoop_process::tools::terminal::{OutputStyle, Tone, line, printable};
use itertools::Itertools;
use serde_json::{Value, json};

use crate::model::Step;

/// One row of the table.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Finding {
    /// The area that the finding belongs to, such as `ports`.
    pub area: &'static str,
    /// The checked item.
    pub subject: String,
    /// The result of the check.
    pub verdict: Verdict,
    /// A description of the finding.
    pub found: String,
    /// The remedy.
    pub remedy: Option<String>,
    /// The steps that end an outage. `remedy` has the same steps in one line.
    pub steps: Vec<Step>,
    /// The properties that the remedy tells the operator to paste into a site file.
    pub properties: Vec<(&'static str, String)>,
}

/// The result of a check.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Verdict {
    /// The check passed.
    Good,
    /// The check could not be made from this host.
    Unknown,
    /// The item works, but could be better or safer.
    Doubtful,
    /// The item does not work, or will fail when it is needed.
    Bad,
}

impl Finding {
    /// Creates a finding for a check that passed.
    pub fn good(area: &'static str, subject: impl ToString, found: impl ToString) -> Self {
        Self::new(area, &subject, Verdict::Good, &found, None)
    }

    /// Creates a finding for a check that could not be made.
    pub fn unknown(area: &'static str, subject: impl ToString, found: impl ToString) -> Self {
        Self::new(area, &subject, Verdict::Unknown, &found, None)
    }

    /// Creates a finding for an item that works, but could be better.
    pub fn doubtful(
        area: &'static str,
        subject: impl ToString,
        found: impl ToString,
        remedy: impl ToString,
    ) -> Self {
        Self::new(area, &subject, Verdict::Doubtful, &found, Some(remedy.to_string()))
    }

    /// Creates a finding for an item that does not work.
    pub fn bad(
        area: &'static str,
        subject: impl ToString,
        found: impl ToString,
        remedy: impl ToString,
    ) -> Self {
        Self::new(area, &subject, Verdict::Bad, &found, Some(remedy.to_string()))
    }

    /// Replaces the remedy with the steps that end an outage.
    #[must_use]
    pub fn with_steps(self, steps: &[Step]) -> Self {
        let mut parts = steps.iter().zip(1..).map(|(step, number)| {
            let commands =
                step.placed_commands().into_iter().map(|(at, command)| match step.host {
                    Some(_) => format!(" `{command}` on {at}."),
                    None => format!(" `{command}`."),
                });
            format!("({number}) {}{}", step.text, commands.collect::<String>())
        });
        Self { remedy: Some(parts.join(" ")), steps: steps.to_vec(), ..self }
    }

    /// Lowers the severity of the finding to `verdict` if it is higher.
    #[must_use]
    pub fn at_most(self, verdict: Verdict) -> Self {
        Self { verdict: self.verdict.min(verdict), ..self }
    }

    fn one_line_remedy(&self) -> Option<String> {
        let properties = self.properties.iter().map(|(key, value)| format!("{key}={value}"));
        Some(iter::once(self.remedy.clone()?).chain(properties).join(" "))
    }

    fn new(
        area: &'static str,
        subject: &impl ToString,
        verdict: Verdict,
        found: &impl ToString,
        remedy: Option<String>,
    ) -> Self {
        // The text comes from files and remote hosts, so escape it for the terminal.
        let plain = |text: String| {
            printable(&hadoop_process::logging::without_error_codes(&text)).into_owned()
        };
        let (subject, found) = (plain(subject.to_string()), plain(found.to_string()));
        Self {
            area,
            subject,
            verdict,
            found,
            remedy: remedy.map(plain),
            steps: Vec::new(),
            properties: Vec::new(),
        }
    }
}

impl fmt::Display for Verdict {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(match self {
            Self::Good => "ok",
            Self::Unknown => "unknown",
            Self::Doubtful => "doubtful",
            Self::Bad => "BAD",
        })
    }
}

/// Prints the findings to standard output. The exit status shows whether any finding is bad.
pub fn report(program: &str, findings: &[Finding], as_json: bool) -> ToolExit {
    let is_bad = findings.iter().any(|finding| finding.verdict == Verdict::Bad);
    let exit = if is_bad { ToolExit::Found } else { ToolExit::Clean };
    exit.after_output(program, print(findings, as_json))
}

fn print(findings: &[Finding], as_json: bool) -> io::Result<()> {
    let mut out = io::stdout().lock();
    match as_json {
        true => writeln!(out, "{}", to_json(findings))?,
        false => write!(out, "{}", render(findings, OutputStyle::of_stdout()))?,
    }
    out.flush()
}

/// The findings as text. A terminal shows only the end of a long report, so the most severe rows and
/// remedies come last.
fn render(findings: &[Finding], style: OutputStyle) -> String {
    let findings: Vec<_> = findings.iter().sorted_by_key(|finding| finding.verdict).collect();
    let rows: Vec<_> = findings.iter().copied().map(row).collect();
    let mut text = table::render(2, ["PART", "WHAT", "STATE", "FOUND"], &rows, style);
    let (outages, others): (Vec<&Finding>, Vec<_>) =
        findings.iter().partition(|finding| !finding.steps.is_empty());
    let remedies = remedies(&others);
    if !remedies.is_empty() {
        text += match outages.is_empty() {
            true => "\nWhat to do\n",
            false => "\nOther advice\n",
        };
    }
    for (remedy, subjects) in remedies {
        text += &line(format_args!("  {}: {remedy}", subjects.join("; ")));
        let meant = others.iter().find(|finding| finding.remedy.as_deref() == Some(remedy));
        for (key, value) in meant.iter().flat_map(|finding| &finding.properties) {
            text += &format!("    <property><name>{key}</name><value>{value}</value></property>\n");
        }
    }
    for finding in outages.into_iter().rev().unique_by(|finding| &finding.remedy) {
        text += &format!("\nWhat to do now: {}\n{}", finding.subject, Step::list(&finding.steps));
    }
    text + &summary(&findings)
}

/// Returns each distinct remedy with the subjects that it applies to.
fn remedies<'a>(findings: &[&'a Finding]) -> Vec<(&'a str, Vec<String>)> {
    let subjects = |remedy| {
        let meant = findings.iter().filter(|finding| finding.remedy.as_deref() == Some(remedy));
        meant.map(|Finding { area, subject, .. }| format!("{area}, {subject}")).collect()
    };
    let remedies = findings.iter().filter_map(|finding| finding.remedy.as_deref());
    remedies.unique().map(|remedy| (remedy, subjects(remedy))).collect()
}

fn summary(findings: &[&Finding]) -> String {
    let count = |verdict| findings.iter().filter(|finding| finding.verdict == verdict).count();
    let (bad, doubtful) = (count(Verdict::Bad), count(Verdict::Doubtful));
    let unknown = count(Verdict::Unknown);
    format!("\n{} checked: {bad} bad, {doubtful} doubtful, {unknown} unknown\n", findings.len())
}

fn row(finding: &Finding) -> [Cell; 4] {
    let Finding { area, subject, verdict, found, .. } = finding;
    let tone = match verdict {
        Verdict::Good => Tone::Good,
        Verdict::Unknown | Verdict::Doubtful => Tone::Warning,
        Verdict::Bad => Tone::Bad,
    };
    let state = Cell::state(verdict.to_string(), tone);
    [(*area).into(), subject.as_str().into(), state, found.as_str().into()]
}

/// Returns the findings as JSON, for scripts.
fn to_json(findings: &[Finding]) -> Value {
    let rows = findings.iter().map(|finding| {
        json!({
            "part": finding.area,
            "what": finding.subject,
            "state": finding.verdict.to_string().to_ascii_lowercase(),
            "found": finding.found,
            "remedy": finding.one_line_remedy(),
        })
    });
    let all_well = !findings.iter().any(|finding| finding.verdict == Verdict::Bad);
    json!({ "all_well": all_well, "findings": rows.collect::<Value>() })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_steps_that_end_an_outage_come_last_and_stand_alone() {
        let steps =
            [Step { text: "Start it:".into(), command: Some("start".into()), ..Step::default() }];
        let findings = [
            Finding::bad("znodes", "lock", "free", "").with_steps(&steps),
            Finding::bad("NameNodes", "ns", "none is active", "").with_steps(&steps),
            Finding::doubtful("znodes", "ACL", "open", "run -formatZK"),
            Finding::good("names", "nn01", "10.0.0.1"),
        ];
        let expected = "  PART       WHAT  STATE     FOUND
  names      nn01  ok        10.0.0.1
  znodes     ACL   doubtful  open
  znodes     lock  BAD       free
  NameNodes  ns    BAD       none is active

Other advice
  znodes, ACL: run -formatZK

What to do now: ns
  1. Start it:
     on any host:  start

4 checked: 2 bad, 1 doubtful, 0 unknown
";
        assert_eq!(render(&findings, OutputStyle::default()), expected);
    }

    #[test]
    fn remedies_are_printed_below_the_table() {
        let findings = [
            Finding::good("names", "nn01", "10.0.0.1"),
            Finding::bad("names", "nn02", "no address", "add it to DNS"),
            Finding::bad("names", "nn03", "no address", "add it to DNS"),
        ];
        let expected = "  PART   WHAT  STATE  FOUND
  names  nn01  ok     10.0.0.1
  names  nn02  BAD    no address
  names  nn03  BAD    no address

What to do
  names, nn02; names, nn03: add it to DNS

3 checked: 2 bad, 0 doubtful, 0 unknown
";
        assert_eq!(render(&findings, OutputStyle::default()), expected);
        assert_eq!(to_json(&findings)["all_well"], false);
        assert_eq!(Finding::good("names", "nn\u{1b}[2J", "").subject, "nn\\u{1b}[2J");
    }
}
