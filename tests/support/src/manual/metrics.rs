//! Generates the sections of `docs/reference/metrics.md`. `UPDATE_EXPECT=1` rewrites them.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io;

use itertools::Itertools;

const PAGE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/reference/metrics.md");
const UPDATE: &str = "UPDATE_EXPECT=1 cargo test -p journalnode -p failover metrics_reference";
const END: &str = "<!-- End of the generated section -->";

/// The labels whose values are all present in every scrape.
const ENUMERATED_LABELS: [&str; 5] = ["health", "quantile", "standing", "state", "window"];

/// The description of a metric family.
#[derive(Debug, Default)]
pub struct Family {
    /// The text of the `TYPE` line.
    pub kind: String,
    /// The text of the `HELP` line.
    pub help: String,
    /// The name and the value of every label of every sample.
    labels: Vec<(String, String)>,
}

/// Returns the families of a Prometheus exposition, keyed by the name that a query uses.
pub fn families(exposition: &str) -> BTreeMap<String, Family> {
    let family = |text: &str| {
        let mut lines = text.lines();
        let (name, help) = lines.next()?.split_once(' ')?;
        let kind = lines.next()?.rsplit(' ').next()?;
        let samples: Vec<_> = lines.filter(|line| !line.starts_with('#')).collect();
        let name =
            if kind == "counter" { samples.first()?.split(['{', ' ']).next()? } else { name };
        let labels = samples.into_iter().flat_map(labels).unique().collect();
        Some((name.to_owned(), Family { kind: kind.to_owned(), help: help.to_owned(), labels }))
    };
    exposition.split("# HELP ").filter_map(family).collect()
}

fn labels(sample: &str) -> Vec<(String, String)> {
    let inside = sample.split_once('{').and_then(|(_, rest)| rest.rsplit_once("\"}"));
    let pairs = inside.into_iter().flat_map(|(inside, _)| inside.split("\","));
    let pairs = pairs.filter_map(|pair| pair.split_once("=\""));
    pairs.map(|(name, value)| (name.to_owned(), value.to_owned())).collect()
}

/// Returns a Markdown table with one row for each family.
pub fn table(families: &BTreeMap<String, Family>) -> String {
    let mut table = "| Metric | Type | Labels | Description |\n|---|---|---|---|\n".to_owned();
    for (name, Family { kind, help, labels }) in families {
        let describe = |label: &String| {
            if !ENUMERATED_LABELS.contains(&label.as_str()) {
                return format!("`{label}`");
            }
            let values = labels.iter().filter(|(name, _)| name == label);
            format!("`{label}` ({})", values.map(|(_, value)| format!("`{value}`")).join(", "))
        };
        let labels = labels.iter().map(|(name, _)| name).unique().map(describe).join(", ");
        table += &format!("| `{name}` | {kind} | {labels} | {help} |\n");
    }
    table
}

/// Fails unless the generated section `name` of the page has this content.
pub fn check_section(name: &str, content: &str) -> io::Result<()> {
    // Several tests may rewrite their sections at the same time.
    let lock = File::open(PAGE)?;
    lock.lock()?;
    let page = fs::read_to_string(PAGE)?;
    let start = format!("<!-- Generated section: {name} -->\n");
    let parts =
        page.split_once(&start).and_then(|(head, rest)| Some((head, rest.split_once(END)?)));
    let (head, (_, tail)) = parts.ok_or_else(|| {
        io::Error::other(format!("docs/reference/metrics.md has no section {name}"))
    })?;
    let current = format!("{head}{start}\n{content}\n{END}{tail}");
    if current == page {
        Ok(())
    } else if std::env::var_os("UPDATE_EXPECT").is_some() {
        fs::write(PAGE, current)
    } else {
        Err(io::Error::other(format!(
            "section {name} of docs/reference/metrics.md is stale; run: {UPDATE}"
        )))
    }
}
