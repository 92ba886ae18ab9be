//! Paths, and glob patterns as `hdfs dfs` accepts them.

use anyhow::{Context, Result, ensure};
use journalnode_log::editlog::Text;
use regex::Regex;

/// The maximum number of paths to which braces may expand.
const MAX_ALTERNATIVES: usize = 10_000;

/// A pattern without braces, as the names between its slashes.
pub type Glob = Vec<Component>;

/// One name of a pattern. A name that contains special characters also stands for itself.
#[derive(Clone, Debug)]
pub struct Component {
    pub(crate) text: String,
    glob: Option<Regex>,
}

/// Where a path is in relation to the paths that a pattern matches.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Relation {
    /// The path is unrelated.
    Outside,
    /// The path may be an ancestor of a match.
    Above,
    /// The path is a match, or is below a match.
    Inside,
}

pub(crate) fn names(path: &str) -> impl Iterator<Item = &str> {
    path.split('/').filter(|name| !["", "."].contains(name))
}

/// Returns where `path` is in relation to the matches of `glob`.
pub(crate) fn relation(glob: &Glob, path: &str) -> Relation {
    logged_relation(glob, Text(path.as_bytes()))
}

/// Like `relation`, for a path in the edit log. Only the names that need it are decoded.
pub fn logged_relation(glob: &Glob, path: Text<'_>) -> Relation {
    let mut names = path.0.split(|byte| *byte == b'/').filter(|name| !matches!(name, [] | [b'.']));
    for component in glob {
        match names.next() {
            None => return Relation::Above,
            Some(name) if !component.matches(Text(name)) => return Relation::Outside,
            Some(_) => {}
        }
    }
    Relation::Inside
}

/// Returns an ASCII text with which all matches of `glob` begin.
pub fn fixed_prefix(glob: &Glob) -> String {
    let path = glob.iter().flat_map(|component| ["/", &component.text]).flat_map(str::chars);
    path.take_while(|c| c.is_ascii() && !"*?[\\".contains(*c)).collect()
}

/// Parses a path or a URI. Returns the text as it was given, followed by its expanded braces.
pub fn parse(text: &str) -> Result<Vec<Glob>> {
    let path = match text.split_once("://") {
        Some((scheme, rest)) if !scheme.contains('/') => rest.trim_start_matches(|c| c != '/'),
        _ => text,
    };
    ensure!(path.starts_with('/'), "expected an absolute path, such as /user/anna");
    // Hadoop resolves `..` in the text, before it expands any pattern.
    let mut resolved = Vec::new();
    for name in names(path) {
        match name {
            ".." => _ = resolved.pop().context("the root directory has no parent")?,
            name => resolved.push(name),
        }
    }
    let mut paths = vec![resolved.join("/")];
    let mut unexpanded = expand_braces(&paths[0]).unwrap_or_default();
    while let Some(next) = unexpanded.pop() {
        match expand_braces(&next) {
            Some(expanded) => unexpanded.extend(expanded),
            None => paths.push(next),
        }
        ensure!(
            paths.len() + unexpanded.len() <= MAX_ALTERNATIVES,
            "the braces expand to more than {MAX_ALTERNATIVES} paths; use * instead"
        );
    }
    Ok(paths.iter().map(|path| names(path).map(Component::new).collect()).collect())
}

impl Component {
    fn new(text: &str) -> Self {
        let glob = text.contains(['*', '?', '[', '\\']).then(|| compile(text)).flatten();
        Self { text: text.to_owned(), glob }
    }

    pub(crate) fn is_special(&self) -> bool {
        self.glob.is_some() || self.text.contains(['{', '}'])
    }

    pub(crate) fn spells(&self, name: &str) -> bool {
        name != "*" && self.text == name || self.text == "\\*" && name == "*"
    }

    fn matches(&self, name: Text<'_>) -> bool {
        if self.text == "*" || self.glob.is_none() && self.text.is_ascii() {
            return self.text == "*" || self.text.as_bytes() == name.0;
        }
        let name = name.to_str();
        self.text == name || self.glob.as_ref().is_some_and(|glob| glob.is_match(&name))
    }
}

/// Translates one name of a pattern; `None` if it is not a valid glob.
fn compile(glob: &str) -> Option<Regex> {
    let escaped = |c: char| regex::escape(c.encode_utf8(&mut [0; 4]));
    let mut regex = String::from("^(?s:");
    let mut chars = glob.chars().peekable();
    while let Some(c) = chars.next() {
        match c {
            '*' => regex += ".*",
            '?' => regex += ".",
            '\\' => regex += &escaped(chars.next()?),
            '[' => {
                regex += if chars.next_if(|c| "!^".contains(*c)).is_some() { "[^" } else { "[" };
                loop {
                    match chars.next()? {
                        ']' => break regex += "]",
                        '-' => regex += "-",
                        '\\' => regex += &escaped(chars.next()?),
                        other => regex += &escaped(other),
                    }
                }
            }
            other => regex += &escaped(other),
        }
    }
    Regex::new(&(regex + ")$")).ok()
}

/// Expands the first pair of braces; `None` if there is none.
fn expand_braces(path: &str) -> Option<Vec<String>> {
    let mut depth = 0;
    let mut cuts = Vec::new();
    let mut chars = path.char_indices();
    while let Some((at, c)) = chars.next() {
        match (c, depth) {
            ('\\', _) => drop(chars.next()),
            ('{', 0) | (',' | '}', 1) => cuts.push(at),
            _ => {}
        }
        match (c, depth) {
            ('{', _) => depth += 1,
            ('}', 1) => {
                let before = &path[..cuts[0]];
                let after = &path[at + 1..];
                let choices = cuts.windows(2).map(|pair| &path[pair[0] + 1..pair[1]]);
                return Some(choices.map(|choice| format!("{before}{choice}{after}")).collect());
            }
            ('}', 2..) => depth -= 1,
            _ => {}
        }
    }
    None
}
