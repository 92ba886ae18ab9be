//! Checks the manual's links and code blocks, and the files, tests and messages that it cites.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use regex::Regex;

use super::{files_below, root, shown};

/// The short names that `tests/behaviours.md` explains.
const SHORT: [(&str, &str); 13] = [
    ("rpc/", "proto/ipc/tests/rpc/"),
    ("ipc/", "proto/ipc/src/"),
    ("conf/", "proto/conf/src/"),
    ("security/", "proto/security/src/"),
    ("log/", "journalnode/log/src/"),
    ("jn/", "journalnode/src/"),
    ("compat/", "tests/compat/"),
    ("zk/", "failover/src/"),
    ("fo/", "failover/tests/"),
    ("sys/", "tests/failover/"),
    ("fence/", "tests/fence/"),
    ("tests/", "tests/"),
    ("failover/", "failover/"),
];

/// The hosts on which `tests/failover/manual.rs` can run a block.
const HOSTS: [&str; 6] = ["client", "node1", "node2", "node3", "nn01", "nn02"];

/// The pages and headings that released binaries, playbooks, packages and examples name.
const RELEASED_LINKS: [&str; 15] = [
    "changelog.md",
    "containers.md#managed-clusters",
    "failover.md",
    "hdfs-upgrade.md#repair-a-diverged-standby",
    "install.md#upgrade",
    "monitoring.md",
    "reconfiguration.md",
    "recovery.md#fill-a-gap-in-the-journal",
    "recovery.md#recover-from-the-loss-of-a-majority",
    "recovery.md#repair-a-namenode-with-another-namespace",
    "restore.md",
    "security.md",
    "swap.md#decide-on-self-fencing",
    "swap.md#disable-the-old-services",
    "swap.md#turn-on-autopurge-in-zookeeper",
];

pub(crate) fn documents() -> Vec<PathBuf> {
    let mut found = files_below(&root().join("docs"), ".md");
    let others = [
        "README.md",
        "CONTRIBUTING.md",
        "SECURITY.md",
        "proto/README.md",
        "tests/README.md",
        "tests/behaviours.md",
        "tests/fixtures/README.md",
        "tests/keys.md",
        "tests/mutants/README.md",
        "tests/sim/README.md",
        "tests/src/bench/README.md",
        "tests/src/bench/results.md",
    ];
    found.extend(others.map(|name| root().join(name)));
    found
}

/// Returns the text without its blocks of code, and the mark of each block.
fn without_blocks(text: &str) -> (String, Vec<&str>) {
    let (mut plain, mut marks, mut is_inside) = (String::new(), Vec::new(), false);
    for line in text.lines() {
        if let Some(mark) = line.strip_prefix("```") {
            is_inside = !is_inside;
            marks.extend(is_inside.then_some(mark));
        } else if !is_inside {
            plain.extend([line, "\n"]);
        }
    }
    (plain, marks)
}

/// Returns the anchor that GitHub makes of a heading.
fn anchor(heading: &str) -> String {
    let kept = heading.trim().chars().filter(|c| c.is_alphanumeric() || " -_".contains(*c));
    kept.collect::<String>().to_lowercase().replace(' ', "-")
}

fn anchors(document: &Path) -> BTreeSet<String> {
    let text = fs::read_to_string(document).unwrap();
    let (plain, _) = without_blocks(&text);
    let headings = plain.lines().filter(|line| line.starts_with('#'));
    headings.map(|line| anchor(line.trim_start_matches('#'))).collect()
}

/// Returns the file and the anchor that a link points to.
fn target<'a>(document: &Path, link: &'a str) -> (PathBuf, &'a str) {
    match link.split_once('#').unwrap_or((link, "")) {
        ("", heading) => (document.to_owned(), heading),
        (file, heading) => (document.parent().unwrap().join(file), heading),
    }
}

fn is_broken(document: &Path, link: &str) -> bool {
    let (target, heading) = target(document, link);
    !target.exists() || !heading.is_empty() && !anchors(&target).contains(heading)
}

/// Returns the links of a document that point into the repository.
fn local_links(document: &Path) -> Vec<String> {
    let link = Regex::new(r"\]\(([^()\s]+)\)").unwrap();
    let (plain, _) = without_blocks(&fs::read_to_string(document).unwrap());
    let links = link.captures_iter(&plain).map(|found| found[1].to_owned());
    links.filter(|link| !link.contains("://")).collect()
}

#[test]
fn every_link_leads_somewhere() {
    let mut wrong = Vec::new();
    for document in documents() {
        let broken = local_links(&document).into_iter().filter(|link| is_broken(&document, link));
        wrong.extend(broken.map(|link| format!("{}: {link}", shown(&document))));
    }
    assert!(wrong.is_empty(), "links that lead nowhere:\n{}", wrong.join("\n"));
}

/// The packages contain only `docs/` and `tests/behaviours.md`.
#[test]
fn no_link_leaves_the_packaged_manual() {
    let manual = root().join("docs").canonicalize().unwrap();
    let is_packaged =
        |file: PathBuf| file.starts_with(&manual) || file.ends_with("tests/behaviours.md");
    let mut wrong = Vec::new();
    for document in files_below(&manual, ".md") {
        let outside = local_links(&document)
            .into_iter()
            .filter(|link| !target(&document, link).0.canonicalize().is_ok_and(is_packaged));
        wrong.extend(outside.map(|link| format!("{}: {link}", document.display())));
    }
    assert!(wrong.is_empty(), "links to files that are not packaged:\n{}", wrong.join("\n"));
}

#[test]
fn every_source_path_in_a_document_exists() {
    let path =
        Regex::new(r"`((?:proto|journalnode|failover|tests|scripts|docs)/[\w./-]+)[ `]").unwrap();
    let mut wrong = Vec::new();
    for document in documents() {
        let text = fs::read_to_string(&document).unwrap();
        let named = path.captures_iter(&text).map(|found| found[1].to_owned());
        let gone = named.filter(|path| !root().join(path).exists());
        wrong.extend(gone.map(|path| format!("{}: {path}", shown(&document))));
    }
    assert!(wrong.is_empty(), "there is no such file:\n{}", wrong.join("\n"));
}

/// Messages, comments and scripts name pages of the manual.
#[test]
fn every_page_that_the_sources_name_exists() {
    let page = Regex::new(r"\bdocs/[\w./-]+\.md\b").unwrap();
    let mut wrong = Vec::new();
    for folder in ["journalnode", "failover", "proto", "scripts", "docs/examples"] {
        for file in files_below(&root().join(folder), "") {
            // Some files are data.
            let Ok(text) = fs::read_to_string(&file) else { continue };
            let gone = page.find_iter(&text).filter(|page| !root().join(page.as_str()).exists());
            wrong.extend(gone.map(|page| format!("{}: {}", shown(&file), page.as_str())));
        }
    }
    assert!(wrong.is_empty(), "there is no such page:\n{}", wrong.join("\n"));
}

#[test]
fn every_heading_that_a_program_names_exists() {
    let citation = Regex::new(r#"\\"([^"\\]+)\\" in docs/([\w/-]+\.md)"#).unwrap();
    let sources = sources();
    let mut links: Vec<String> = citation
        .captures_iter(&sources)
        .map(|found| format!("{}#{}", &found[2], anchor(&found[1])))
        .collect();
    assert!(links.len() > 5, "{links:?}");
    links.extend(RELEASED_LINKS.map(String::from));
    links.retain(|link| is_broken(&root().join("docs/README.md"), link));
    assert!(links.is_empty(), "programs send their users to:\n{}", links.join("\n"));
}

#[test]
fn every_alert_links_to_the_manual() {
    let rules = fs::read_to_string(root().join("docs/examples/prometheus/alerts.yaml")).unwrap();
    let rules: Vec<_> = rules.split("- alert: ").skip(1).collect();
    assert!(rules.len() > 20, "{rules:?}");
    for rule in rules {
        let link = rule.lines().find_map(|line| line.trim().strip_prefix("manual: "));
        assert!(link.is_some_and(|link| !is_broken(&root().join("README.md"), link)), "{rule}");
    }
}

/// The manual describes the current version. The changelog's headings list the other versions.
#[test]
fn only_the_changelog_names_old_versions() {
    let changelog = root().join("docs/changelog.md");
    let history = fs::read_to_string(&changelog).unwrap();
    let is_old = |version: &str| {
        version != env!("CARGO_PKG_VERSION") && history.contains(&format!("\n## {version}"))
    };
    assert!(is_old("0.2.0"), "the changelog needs a heading for each version");
    let number = Regex::new(r"\d+(?:\.\d+){2,}").unwrap();
    let mut pages = files_below(&root().join("docs"), ".md");
    pages.retain(|page| *page != changelog);
    pages.push(root().join("README.md"));
    let mut wrong = Vec::new();
    for page in pages {
        let text = fs::read_to_string(&page).unwrap();
        let old = number.find_iter(&text).filter(|found| is_old(found.as_str()));
        wrong.extend(old.map(|found| format!("{}: {}", shown(&page), found.as_str())));
    }
    assert!(wrong.is_empty(), "move these to the changelog:\n{}", wrong.join("\n"));
}

/// A code block with an unknown info string would be skipped silently by the test of the manual.
#[test]
fn every_code_block_has_a_known_info_string() {
    let mut wrong = Vec::new();
    for document in documents() {
        let text = fs::read_to_string(&document).unwrap();
        let (_, marks) = without_blocks(&text);
        let is_known = |mark: &str| match mark.split_once(' ') {
            Some((language, host)) => language == "sh" && HOSTS.contains(&host),
            None => ["sh", "console", "text", "json", "xml", "ini"].contains(&mark),
        };
        let unknown = marks.into_iter().filter(|mark| !is_known(mark));
        wrong.extend(unknown.map(|mark| format!("{}: ```{mark}", shown(&document))));
    }
    assert!(wrong.is_empty(), "see CONTRIBUTING.md for the marks:\n{}", wrong.join("\n"));
}

/// `tests/behaviours.md` cites a file, a test name or its prefix, or a quoted case. A leading `…`
/// stands for the previously cited file.
#[test]
fn every_test_cited_in_behaviours_exists() {
    let proof = Regex::new(r#"`([\w/]+\.rs|…)(?:::(\w+))?…?`|"(JN-[^"]+)""#).unwrap();
    let text = fs::read_to_string(root().join("tests/behaviours.md")).unwrap();
    let (mut wrong, mut source) = (Vec::new(), (String::new(), String::new()));
    for found in proof.captures_iter(&text) {
        if let Some(file) = found.get(1).filter(|file| file.as_str() != "…") {
            let path = full_path(file.as_str());
            source = (fs::read_to_string(root().join(&path)).unwrap_or_default(), path);
        }
        let (text, path) = &source;
        let what = found.get(2).or(found.get(3)).map_or("", |what| what.as_str());
        if text.is_empty() || !text.contains(what) {
            wrong.push(format!("{path} has no {what}"));
        }
    }
    assert!(wrong.is_empty(), "proofs that are not there:\n{}", wrong.join("\n"));
}

fn full_path(file: &str) -> String {
    let short = SHORT
        .iter()
        .find_map(|(short, folder)| file.strip_prefix(short).map(|rest| format!("{folder}{rest}")));
    short.unwrap_or_else(|| format!("journalnode/tests/{file}"))
}

/// Returns all sources of the product, with strings that continue on the next line put together.
fn sources() -> String {
    let folders = ["journalnode", "failover/src", "proto"].map(|folder| root().join(folder));
    let files = folders.iter().flat_map(|folder| files_below(folder, ".rs"));
    let text: String = files.map(|file| fs::read_to_string(file).unwrap()).collect();
    Regex::new(r"\\\n\s*").unwrap().replace_all(&text, "").into_owned()
}

/// Operators search for a message exactly as it is logged. `…` stands for a variable part.
#[test]
fn every_message_of_the_troubleshooting_page_is_in_the_sources() {
    let sources = sources();
    let page = fs::read_to_string(root().join("docs/reference/troubleshooting.md")).unwrap();
    let message = Regex::new("`([^`]+)`").unwrap();
    let (mut found, mut wrong) = (0, Vec::new());
    for row in page.lines().filter_map(|line| line.strip_prefix("| `")) {
        let cell = format!("`{}", row.split(" | ").next().unwrap());
        for message in message.captures_iter(&cell) {
            found += 1;
            let mut parts = message[1].split('…').map(str::trim);
            if !parts.all(|part| sources.contains(part)) {
                wrong.push(message[1].to_owned());
            }
        }
    }
    assert!(wrong.is_empty(), "no daemon says this:\n{}", wrong.join("\n"));
    assert!(found > 50, "{found}");
}
