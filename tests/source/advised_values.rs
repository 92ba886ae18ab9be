//! Checks that `advised_values.txt` has the values that pages, messages, playbooks and examples
//! advise for Hadoop's keys. The scenario `settings::advised_values` starts Hadoop with that list.
//!
//! The scan is lexical. It misses a key that a message calls "this key", and a value that a program
//! computes or that stands in another sentence than its key.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;

use regex::{Captures, Regex};

use super::advice::passages;
use super::root;

const KEY: &str = r"(?<key>(?:dfs|ha|hadoop|ipc|fs|ssl|security|io|net)\.[\w.-]*\w)";
const QUOTED: &str = r"`(?<value>[^`]+)`";
/// A word that looks like a value even without backticks.
const BARE: &str = r"(?<value>(?:-?\d|/|org\.|true|false|[A-Z]{2})(?:[\w/.,:-]*\w)?)";

/// Returns the patterns of advice. A pattern without a value requires only that the key is listed.
fn patterns() -> Vec<Regex> {
    let link = r"`?(?: and `[^`]+`| (?:in|on) [^|;]{1,50}?)? (?:to|to be|at|=)";
    let patterns = [
        format!(r"<name>{KEY}</name> ?<value> ?(?<value>[^<]*?) ?</value>"),
        format!(r#"(?:-D|[ `"]){KEY}=(?<value>[^ `"\]{{]+)"#),
        format!(r#"[ `"]{KEY}{link} (?:`[^`]+` or )?{QUOTED}"#),
        format!(r#"[ `"]{KEY}{link} {QUOTED}"#),
        format!(r#"[ `"]{KEY}{link} {BARE}"#),
        format!(r"\| `{KEY}`[^|]* \| {QUOTED}"),
        format!(r"\| `{KEY}`[^|]* \| {BARE} \|"),
        format!(r"(?-u:\b)[Aa]dd {QUOTED} to `?{KEY}"),
        format!(r"(?-u:\b)[Aa]dd {BARE} to `?{KEY}"),
        format!(r"\| `{KEY}`[^|]* \|[^|]* [Aa]dd {QUOTED}"),
        format!(
            r"(?-u:\b)(?i:set|raise|lower|increase|reduce|enable|add [^.|]{{1,40}} to) `?{KEY}"
        ),
    ];
    patterns.iter().map(|pattern| Regex::new(pattern).unwrap()).collect()
}

/// Returns each key in a text with its advised value, which is empty if the text names no value.
fn advice_in(text: &str, patterns: &[Regex]) -> BTreeSet<(String, String)> {
    let text = text.split_ascii_whitespace().collect::<Vec<_>>().join(" ");
    let pair = |found: Captures<'_>| {
        let value = found.name("value").map_or("", |value| value.as_str());
        (found["key"].to_owned(), value.to_owned())
    };
    patterns.iter().flat_map(|pattern| pattern.captures_iter(&text)).map(pair).collect()
}

fn is_listed(list: &str, key: &str, value: &str) -> bool {
    list.lines().any(|line| match line.split_once(" = ") {
        Some((listed, values)) => {
            let values = format!(",{},", values.replace("\\n", " "));
            listed == key && (value.is_empty() || values.contains(&format!(",{value},")))
        }
        None => line == key || line.strip_suffix('*').is_some_and(|start| key.starts_with(start)),
    })
}

#[test]
fn every_advised_value_is_tested_with_hadoop() {
    let list = fs::read_to_string(root().join("tests/source/advised_values.txt")).unwrap();
    let reference = fs::read_to_string(root().join("docs/reference/configuration.md")).unwrap();
    let passages = passages();
    let definition = Regex::new(&format!(r#"const (\w+): &str =\s*"{KEY}""#)).unwrap();
    let definitions = passages.iter().flat_map(|passage| definition.captures_iter(&passage.text));
    let constants: BTreeMap<_, _> =
        definitions.map(|found| (format!("{{{}}}", &found[1]), found["key"].to_owned())).collect();
    let placeholder = Regex::new(r"\{[A-Z_]+\}").unwrap();
    let patterns = patterns();
    let mut unlisted = BTreeSet::new();
    let any_key = Regex::new(&format!(r#"(?:-D|[\s`">]){KEY}"#)).unwrap();
    for passage in &passages {
        let mut text = placeholder.replace_all(&passage.text, |found: &Captures<'_>| {
            constants.get(&found[0]).cloned().unwrap_or_else(|| found[0].to_owned())
        });
        if !any_key.is_match(&text) {
            continue;
        }
        // The second column of these pages has defaults and differences, and no advice.
        if ["docs/reference/configuration.md", "docs/reference/compatibility.md"]
            .contains(&passage.file.as_str())
        {
            text = text.replace("| `", "| | ").into();
        }
        for (key, value) in advice_in(&text, &patterns) {
            if !reference.contains(&format!("`{key}` †")) && !is_listed(&list, &key, &value) {
                unlisted.insert(format!("{key} = {value} in {}", passage.file));
            }
        }
    }
    assert!(unlisted.is_empty(), "add these to tests/source/advised_values.txt: {unlisted:#?}");
}

#[test]
fn the_scan_finds_each_form_of_advice() {
    let patterns = patterns();
    for text in [
        "Set `dfs.a` to\n`10s`.",
        "set dfs.a in hdfs-site.xml to 10s, and restart",
        "Keep `dfs.a` at `5` or `10s`.",
        "hdfs namenode -Ddfs.a=10s",
        "<name>dfs.a</name>\n  <value>10s</value>",
        "| `dfs.a`, on Hadoop 2.7 | 10s |",
        "| `dfs.a` = `5` | Add `10s` for the page. |",
        "add 10s to dfs.a.",
    ] {
        assert!(advice_in(text, &patterns).contains(&("dfs.a".into(), "10s".into())), "{text}");
    }
    assert!(!is_listed("dfs.a = 10", "dfs.a", "10s"));
}
