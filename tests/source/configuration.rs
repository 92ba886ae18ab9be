//! `docs/reference/configuration.md` has every key that the daemons read, and no other, with its default.

use std::collections::BTreeSet;
use std::fs;

use hadoop_conf::suffixes::{OF_ZKFC_RS, Scope};
use hadoop_conf::{Environment, GenericOptions};
use regex::Regex;

use super::{root, shown, source_files};

/// These files name keys that they do not read: tables of defaults, older names, examples, what
/// only gets the name of a NameNode appended, and properties of a JVM.
const NOT_READ: [&str; 5] = [
    "conf/src/defaults.rs",
    "conf/src/configuration.rs",
    "conf/src/advice.rs",
    "conf/src/environment.rs",
    "conf/src/suffixes.rs",
];

/// The table of access rules has all protocols of HDFS. These are served by our daemons.
const RULES: [&str; 4] =
    ["qjournal.service", "interqjournal.service", "zkfc", "service.authorization"];

/// Names that look like keys: a cookie, and the principal of a protocol that is not served.
const NO_KEYS: [&str; 2] = ["hadoop.auth", "dfs.datanode.kerberos.principal"];

const KEY: &str = r"(?:dfs|ha|hadoop|ipc|fs|ssl|security)\.[\w{}.*-]+";

/// Returns the strings of each source file, without those in tests and comments.
fn strings_by_file() -> impl Iterator<Item = (String, BTreeSet<String>)> {
    let string = Regex::new(r#""([\w{}.-]+)""#).unwrap();
    let comment = Regex::new("//.*").unwrap();
    let files = source_files().into_iter();
    files.filter(|file| !shown(file).contains("tests")).map(move |file| {
        let text = fs::read_to_string(&file).unwrap();
        let product = text.split("#[cfg(test)]\nmod tests").next().unwrap();
        let product = comment.replace_all(product, "");
        (shown(&file), string.captures_iter(&product).map(|s| s[1].to_owned()).collect())
    })
}

#[test]
fn no_key_is_spelled_out_in_two_files() {
    // The tables of Hadoop's similar keys, defaults, deprecated names and suffixes, and a test.
    const EXEMPT: [&str; 5] = [
        "conf/src/suffixes.rs",
        "conf/src/advice.rs",
        "conf/src/defaults.rs",
        "conf/src/configuration.rs",
        "tests/alerts.rs",
    ];
    let (key, mut seen) = (Regex::new(&format!(r"^{KEY}\w$")).unwrap(), BTreeSet::new());
    let files =
        strings_by_file().filter(|(file, _)| !EXEMPT.iter().any(|name| file.ends_with(name)));
    let keys = files.flat_map(|(_, strings)| strings).filter(|string| key.is_match(string));
    let repeated: Vec<_> = keys.filter(|key| !seen.insert(key.clone())).collect();
    assert!(repeated.is_empty(), "define these in proto/conf/src/keys.rs: {repeated:?}");
}

/// Returns every string in the sources, without tests and comments, and the keys that are read.
fn strings_and_keys() -> (BTreeSet<String>, BTreeSet<String>) {
    let key = Regex::new(&format!("^{KEY}$")).unwrap();
    let (mut strings, mut keys) = (BTreeSet::new(), BTreeSet::new());
    for (file, found) in strings_by_file() {
        if !NOT_READ.iter().any(|other| file.ends_with(other)) {
            keys.extend(found.iter().filter(|string| key.is_match(string)).cloned());
        }
        strings.extend(found);
    }
    keys.retain(|key| {
        let is_rule = key.starts_with("security.");
        let is_served = RULES.iter().any(|rule| key.starts_with(&format!("security.{rule}.")));
        (!is_rule || is_served) && !NO_KEYS.contains(&key.as_str())
    });
    (strings, keys)
}

fn page() -> String {
    fs::read_to_string(root().join("docs/reference/configuration.md")).unwrap()
}

/// Returns the manual's page together with the table of the keys that the page only names.
fn tables() -> String {
    page() + &fs::read_to_string(root().join("tests/keys.md")).unwrap()
}

fn named_keys() -> BTreeSet<String> {
    let key = Regex::new(&format!("`({KEY})`")).unwrap();
    key.captures_iter(&page()).map(|found| found[1].to_owned()).collect()
}

#[test]
fn every_key_that_is_read_is_in_the_manual() {
    let named = named_keys();
    let patterns: Vec<_> = named.iter().filter_map(|key| key.split_once('*')).collect();
    let (_, read) = strings_and_keys();
    // A part of a key is in the manual if a whole one begins with it.
    let is_named = |key: &str| {
        let key = key.trim_end_matches(".{name}").replace("{name}", "*");
        named.iter().any(|named| named.starts_with(&key))
            || patterns.iter().any(|(begin, end)| key.starts_with(begin) && key.ends_with(end))
    };
    let missing: Vec<_> = read.into_iter().filter(|key| !is_named(key)).collect();
    assert!(missing.is_empty(), "not in docs/reference/configuration.md:\n{}", missing.join("\n"));
}

#[test]
fn every_key_in_the_manual_is_in_the_sources() {
    let (strings, _) = strings_and_keys();
    // Some keys are put together from two strings, or end with a name.
    let is_made = |key: &str| {
        key.match_indices('.').any(|(at, _)| {
            let (begin, end) = (&key[..at], &key[at + 1..]);
            let is_name = end == "*" || end.chars().all(|c| c.is_uppercase());
            (strings.contains(begin) || strings.contains(&key[..=at]))
                && (is_name || strings.contains(end))
        })
    };
    let is_there = |key: &str| strings.contains(&key.replace('*', "{name}")) || is_made(key);
    let unknown: Vec<_> = named_keys().into_iter().filter(|key| !is_there(key)).collect();
    assert!(unknown.is_empty(), "no daemon reads:\n{}", unknown.join("\n"));
}

/// Hadoop's defaults are in a table of the sources; those that the manual puts in backticks are the
/// same. The tests of each daemon's settings check the defaults of the keys marked †.
#[test]
fn the_defaults_in_the_manual_are_those_of_the_daemons() {
    let empty = tempfile::tempdir().unwrap();
    let folder = empty.path().to_str().unwrap();
    let environment = Environment::empty().with_variable("HADOOP_CONF_DIR", folder);
    let conf = GenericOptions::parse([]).unwrap().read(environment).unwrap();
    let row =
        Regex::new(&format!(r"(?m)^\| `({KEY})`[ †‡§]* \| `([^`]+)`(?: \(\w+\))? \|")).unwrap();
    let (mut found, mut wrong) = (0, Vec::new());
    for row in row.captures_iter(&tables()) {
        found += 1;
        let default = conf.raw(&row[1]);
        if default != Some(&row[2]) {
            wrong.push(format!("{}: {}, and the daemons have {default:?}", &row[1], &row[2]));
        }
    }
    assert!(wrong.is_empty(), "other defaults:\n{}", wrong.join("\n"));
    assert!(found > 50, "{found}");
}

#[test]
fn the_manual_marks_the_keys_that_take_a_suffix() {
    let row = Regex::new(&format!(r"(?m)^\| `({KEY})`([ †‡§]*)")).unwrap();
    for row in row.captures_iter(&tables()) {
        let marked = match (row[2].contains('‡'), row[2].contains('§')) {
            (true, _) => Scope::NameNode,
            (_, true) => Scope::Nameservice,
            _ => Scope::Global,
        };
        assert_eq!(marked, Scope::of(&row[1]), "{}", &row[1]);
    }
    let listed = Regex::new(&format!(r"(?m)`({KEY})`([‡§]?)(?:,|$)")).unwrap();
    let page = page();
    let (_, list) = page.split_once("## Hadoop's other keys").unwrap();
    for key in listed.captures_iter(list) {
        assert_eq!(key[2].is_empty(), Scope::of(&key[1]) == Scope::Global, "{}", &key[1]);
    }
    let (_, mut own) = strings_and_keys();
    own.retain(|key| key.starts_with("dfs.ha.zkfc.rs."));
    assert_eq!(own, OF_ZKFC_RS.map(str::to_owned).into(), "correct proto/conf/src/suffixes.rs");
}

/// The tests of each daemon's settings check the same for the configuration keys.
#[test]
fn the_manual_says_what_zero_means_for_each_duration_flag() {
    let flags_in = |page: &str, pattern: &str| -> BTreeSet<String> {
        let text = fs::read_to_string(root().join(page)).unwrap();
        Regex::new(pattern).unwrap().captures_iter(&text).map(|flag| flag[1].to_owned()).collect()
    };
    let mut flags =
        flags_in("docs/reference/commands.md", r"(--[\w-]+) \[?<(?:SECONDS|TIME|DURATION)>");
    // These flags take a point in time.
    flags.retain(|flag| !["--to-time", "--since", "--until"].contains(&flag.as_str()));
    assert_eq!(
        flags,
        flags_in("docs/reference/configuration.md", r"(?m)^\| `[\w -]+ (--[\w-]+) 0` \|")
    );
}
