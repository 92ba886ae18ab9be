//! Checks that a test forbids only phrases that the product can print. Otherwise, rewording a
//! message would leave an assertion that cannot fail.

use std::fs;

use regex::Regex;

use super::{files_below, root, shown};

/// Only literals of several plain words count. Other literals are mostly a test's own data.
const NEGATED_CONTAINS: &str = r#"[\s(]!\w[^;&|!{]*?\.contains\("([A-Za-z]+(?: [A-Za-z]+)+)"\)"#;

#[test]
fn every_forbidden_phrase_occurs_in_the_product() {
    let negated = Regex::new(NEGATED_CONTAINS).unwrap();
    let mut product = String::new();
    let mut forbidden = Vec::new();
    let parts = ["proto", "journalnode", "failover", "tests"];
    for file in parts.iter().flat_map(|part| files_below(&root().join(part), ".rs")) {
        let text = fs::read_to_string(&file).unwrap();
        let name = shown(&file);
        let (code, tests) = match name.contains("tests") {
            true => ("", text.as_str()),
            false => text.split_once("mod tests {").unwrap_or((&text, "")),
        };
        let lines = code.lines().map(str::trim_start).filter(|line| !line.starts_with("//"));
        product.extend(lines.map(|line| line.trim_end_matches('\\')));
        let phrases = negated.captures_iter(tests).map(|found| found[1].to_owned());
        forbidden.extend(phrases.map(|phrase| (name.clone(), phrase)));
    }
    assert!(forbidden.len() > 10, "the pattern finds only {forbidden:?}");
    forbidden.retain(|(_, phrase)| !product.contains(phrase));
    assert!(
        forbidden.is_empty(),
        "no message contains these phrases; forbid the current wording, or assert what the output \
         must say: {forbidden:#?}"
    );
}
