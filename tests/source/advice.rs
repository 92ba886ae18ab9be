//! Checks that the installed scripts and units, and the manual's code blocks, use only the commands and unit
//! settings in `advice.txt`, which exist in the oldest supported version of each program.
//!
//! The scan is lexical. It misses options that a program assembles at run time, and an unlisted
//! program that has no option, unless that program is in a code block of the manual.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;

use regex::Regex;

use super::{files_below, root, shown};

const CHECKED: &str = include_str!("advice.txt");
const REMEDY: &str = "check these uses against \"Oldest supported versions\" in tests/README.md, \
                      and then add them to tests/source/advice.txt";

/// These pages describe earlier releases, or commands for a developer's machine.
const SKIPPED_PAGES: [&str; 3] = ["changelog.md", "performance.md", "testing.md"];
const PROGRAMS_WITH_SUBCOMMANDS: [&str; 6] =
    ["systemctl", "hdfs", "openssl", "yum", "ip", "zkCli.sh"];
/// These programs run or print a command that is among their arguments.
const WRAPPERS: [&str; 8] = ["echo", "sudo", "timeout", "env", "xargs", "nice", "runuser", "sh"];
const KEYWORDS: [&str; 10] =
    ["if", "then", "elif", "else", "while", "until", "do", "!", "{", "exec"];

#[derive(Clone, Copy, PartialEq)]
enum TextKind {
    /// The text is not scanned for commands.
    Prose,
    /// A command may call a function of the script.
    Script,
    /// Every command runs a program.
    CodeBlock,
}

struct Scanner {
    /// The checked options and subcommands of each program.
    checked: BTreeMap<&'static str, BTreeSet<&'static str>>,
    option: Regex,
    name: Regex,
}

impl Scanner {
    fn new() -> Self {
        let mut checked = BTreeMap::<_, BTreeSet<_>>::new();
        let lines = CHECKED.lines().filter(|line| !line.starts_with('#'));
        for (programs, words) in lines.filter_map(|line| line.split_once(':')) {
            for program in programs.split_whitespace() {
                checked.entry(program).or_default().extend(words.split_whitespace());
            }
        }
        let option = Regex::new("^--?[A-Za-z][A-Za-z0-9-]*").unwrap();
        let name = Regex::new(r"^[a-z][A-Za-z0-9-]*(\.sh)?$").unwrap();
        Self { checked, option, name }
    }

    fn is_checked(&self, program: &str, word: &str) -> bool {
        self.checked.get(program).is_some_and(|words| words.contains(word) || words.contains("*"))
    }

    fn unchecked_uses(&self, text: &str, kind: TextKind) -> Vec<String> {
        let commands = text.split(|c| "\n|;&()`".contains(c));
        commands.flat_map(|command| self.unchecked_in_command(command, kind)).collect()
    }

    fn unchecked_in_command(&self, command: &str, kind: TextKind) -> Vec<String> {
        let words = command.split_whitespace().map(|word| word.trim_end_matches(['.', '"']));
        let words = words.map(|word| word.strip_prefix("/usr/bin/").unwrap_or(word));
        let words: Vec<_> = words.skip_while(|word| KEYWORDS.contains(word)).collect();
        let mut unchecked = Vec::new();
        let mut program = None;
        for (index, &word) in words.iter().enumerate() {
            let next = words.get(index + 1).copied().unwrap_or_default();
            let previous = words[..index].last().copied();
            let is_first = matches!(previous, None | Some("sudo"));
            let has_option = self.option.is_match(next);
            let may_start = program.is_none_or(|program| WRAPPERS.contains(&program));
            if let (Some(program), Some(option)) = (program, self.option.find(word)) {
                if !self.is_checked(program, option.as_str()) {
                    unchecked.push(format!("{program} {}", option.as_str()));
                }
            } else if !may_start || previous == Some("-u") {
                // The word is an argument, such as the user in `sudo -u hdfs`.
            } else if self.checked.contains_key(word) {
                let has_subcommand =
                    PROGRAMS_WITH_SUBCOMMANDS.contains(&word) && self.name.is_match(next);
                if has_subcommand && !self.is_checked(word, next) {
                    unchecked.push(format!("{word} {next}"));
                } else {
                    program = Some(word);
                }
            } else if is_first
                && (has_option || kind == TextKind::CodeBlock)
                && self.name.is_match(word)
            {
                unchecked.push(word.to_owned());
            }
        }
        unchecked
    }
}

pub(super) struct Passage {
    pub(super) file: String,
    kind: TextKind,
    pub(super) text: String,
}

fn without_comments(text: &str, marker: &str) -> String {
    let lines = text.lines().map(str::trim_start).filter(|line| !line.starts_with(marker));
    lines.collect::<Vec<_>>().join("\n").replace("\\\n", "")
}

/// Omits the comments of a code block, and the output if the block shows a prompt.
fn commands_in(block: &str) -> String {
    let prompt = if block.starts_with("$ ") { "$ " } else { "" };
    let block = without_comments(block, "#");
    let lines = block.lines().filter_map(|line| line.strip_prefix(prompt)?.split(" # ").next());
    lines.collect::<Vec<_>>().join("\n")
}

/// Returns the texts that an operator reads, and the scripts that run on a cluster's hosts.
pub(super) fn passages() -> Vec<Passage> {
    let folders =
        ["docs", "proto", "journalnode", "failover", "scripts/ansible", "scripts/package/files"];
    let others = ["README.md", "scripts/package/host.sh", "scripts/package/install.sh"];
    let files = folders.iter().flat_map(|folder| files_below(&root().join(folder), ""));
    let mut found = Vec::new();
    for path in files.chain(others.map(|name| root().join(name))) {
        let file = shown(&path);
        let is_test = file.contains("tests") || file.contains("testdata");
        if is_test || SKIPPED_PAGES.iter().any(|page| path.ends_with(page)) {
            continue;
        }
        let Ok(text) = fs::read_to_string(&path) else { continue };
        let mut add = |kind, text| found.push(Passage { file: file.clone(), kind, text });
        match path.extension().unwrap_or_default().to_str().unwrap() {
            "rs" => {
                let product = text.split("mod tests {").next().unwrap();
                add(TextKind::Prose, without_comments(product, "//"));
            }
            "md" => {
                for part in text.split("```") {
                    match part.split_once('\n') {
                        Some((tag, block)) if tag == "console" || tag.starts_with("sh") => {
                            add(TextKind::CodeBlock, commands_in(block));
                        }
                        _ => add(TextKind::Prose, part.to_owned()),
                    }
                }
            }
            "xml" => add(TextKind::Prose, text),
            "sh" | "" => add(TextKind::Script, without_comments(&text, "#")),
            "yaml" | "yml" | "j2" | "service" | "conf" | "default" => add(TextKind::Prose, text),
            _ => {}
        }
    }
    found
}

#[test]
fn every_command_exists_in_the_oldest_supported_version() {
    let scanner = Scanner::new();
    let mut unchecked = BTreeSet::new();
    for Passage { file, kind, text } in
        passages().into_iter().filter(|it| it.kind != TextKind::Prose)
    {
        let uses = scanner.unchecked_uses(&text, kind);
        unchecked.extend(uses.iter().map(|used| format!("{used} in {file}")));
    }
    assert!(unchecked.is_empty(), "{REMEDY}: {unchecked:#?}");
}

#[test]
fn every_recommended_unit_setting_exists_in_systemd_219() {
    let scanner = Scanner::new();
    let setting = Regex::new(r#"(?m)(^|[ `"])([A-Z]+[a-z][A-Za-z]+)="#).unwrap();
    let mut unchecked = BTreeSet::new();
    for Passage { file, text, .. } in passages() {
        // Other Rust files use the same syntax for cookies, beans and SSH options.
        if file.ends_with(".rs") && !text.contains("systemd") && !text.contains("systemctl") {
            continue;
        }
        for found in setting.captures_iter(&text) {
            let is_in_unit = file.starts_with("scripts/package/files") && found[1].is_empty();
            let is_optional = is_in_unit && scanner.is_checked("OPTIONAL_SETTINGS", &found[2]);
            let lists = ["SETTINGS", "OTHER_KEYS"];
            if !is_optional && !lists.iter().any(|list| scanner.is_checked(list, &found[2])) {
                unchecked.insert(format!("{}= in {file}", &found[2]));
            }
        }
    }
    assert!(unchecked.is_empty(), "{REMEDY}: {unchecked:#?}");
}

/// Without the setting, each command of a unit logs under the name of its own program.
#[test]
fn every_unit_logs_under_its_own_name() {
    for unit in files_below(&root().join("scripts/package/files"), ".service") {
        let setting = format!("SyslogIdentifier={}", unit.file_stem().unwrap().display());
        let text = fs::read_to_string(&unit).unwrap();
        assert!(text.lines().any(|line| line == setting), "{} lacks {setting}", shown(&unit));
    }
}

#[test]
fn the_readme_states_the_versions_that_were_checked() {
    let manual = fs::read_to_string(root().join("tests/README.md")).unwrap();
    for heading in CHECKED.lines().filter_map(|line| line.strip_prefix('[')?.strip_suffix(']')) {
        let (software, version) = heading.rsplit_once(' ').unwrap();
        assert!(manual.contains(&format!("| {software} | {version} |")), "no row for {heading}");
    }
}

#[test]
fn the_scan_finds_newer_options_subcommands_and_programs() {
    let scanner = Scanner::new();
    for (kind, text, expected) in [
        (TextKind::CodeBlock, "systemctl revert zkfc-rs", "systemctl revert"),
        (TextKind::Script, r#"a="$(systemctl show "$unit" --value)""#, "systemctl --value"),
        (TextKind::CodeBlock, "sudo resolvectl status", "resolvectl"),
        (TextKind::CodeBlock, "sudo -u hdfs hdfs dfsadmin -listOpenFiles", "hdfs -listOpenFiles"),
    ] {
        assert_eq!(scanner.unchecked_uses(text, kind), [expected], "{text}");
    }
}
