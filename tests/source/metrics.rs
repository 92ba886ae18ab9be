//! `docs/reference/metrics.md` is generated from scrapes in the daemons' tests. These checks find a metric
//! that those scrapes miss because it is exported only in some states, and a misspelled name.

use std::fs;

use regex::Regex;

use super::documents::documents;
use super::{files_below, root, shown};

fn page() -> String {
    fs::read_to_string(root().join("docs/reference/metrics.md")).unwrap()
}

#[test]
fn every_metric_in_the_sources_is_in_the_reference() {
    let definition = Regex::new(
        r#"\b(?:gauge|counter|histogram|metric)\(\s*"([a-z_]+)"|\("(?:journalnode|zkfc)_([a-z_]+)", ""#,
    )
    .unwrap();
    let (page, mut found, mut missing) = (page(), 0, Vec::new());
    for folder in ["journalnode/src", "failover/src"] {
        for file in files_below(&root().join(folder), ".rs") {
            let text = fs::read_to_string(&file).unwrap();
            let product = text.split("#[cfg(test)]\nmod tests").next().unwrap();
            for (_, [name]) in definition.captures_iter(product).map(|found| found.extract()) {
                found += 1;
                let row = Regex::new(&format!(r"\| `(journalnode|zkfc)_{name}(_total)?` \|"));
                if !row.unwrap().is_match(&page) {
                    missing.push(format!("{}: {name}", shown(&file)));
                }
            }
        }
    }
    assert!(
        missing.is_empty(),
        "no scrape for docs/reference/metrics.md has:\n{}",
        missing.join("\n")
    );
    assert!(found > 100, "{found}");
}

#[test]
fn every_metric_in_the_manual_is_in_the_reference() {
    let metric = Regex::new(r"`((?:journalnode|zkfc)_[a-z_]+)`").unwrap();
    let (page, mut unknown) = (page(), Vec::new());
    for document in documents().iter().filter(|path| path.starts_with(root().join("docs"))) {
        let text = fs::read_to_string(document).unwrap();
        let names = metric.find_iter(&text).map(|name| name.as_str());
        let absent = names.filter(|name| !page.contains(&format!("| {name} |")));
        unknown.extend(absent.map(|name| format!("{}: {name}", shown(document))));
    }
    assert!(unknown.is_empty(), "there is no such metric:\n{}", unknown.join("\n"));
}
