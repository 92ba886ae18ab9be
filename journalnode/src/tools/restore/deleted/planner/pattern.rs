//! The argument of `--deleted`: a path, or a glob pattern as `hdfs dfs` accepts it.

use anyhow::{Result, ensure};
use regex::Regex;

/// The maximum number of paths to which braces may expand.
const MAX_ALTERNATIVES: usize = 10_000;

/// A path or a pattern. A name that contains special characters also stands for itself.
#[derive(Clone, Debug)]
pub(crate) struct Pattern {
    /// The first alternative is the text as it was given. The others are its expanded braces.
    alternatives: Vec<Vec<Component>>,
}

#[derive(Clone, Debug)]
struct Component {
    text: String,
    glob: Option<Regex>,
}

/// Where a path is in relation to the paths that a pattern matches.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Relation {
    Outside,
    Above,
    Inside,
    Match,
}

fn names(path: &str) -> impl Iterator<Item = &str> {
    path.split('/').filter(|name| !["", "."].contains(name))
}

impl Pattern {
    /// Parses a path or a URI.
    pub(crate) fn parse(text: &str) -> Result<Self> {
        let path = match text.split_once("://") {
            Some((scheme, rest)) if !scheme.contains('/') => rest.trim_start_matches(|c| c != '/'),
            _ => text,
        };
        ensure!(
            path.starts_with('/'),
            "--deleted {text}: expected an absolute path, such as /user/anna"
        );
        let mut paths = vec![path.to_owned()];
        let mut unexpanded = paths.clone();
        while let Some(next) = unexpanded.pop() {
            match expand_braces(&next) {
                Some(expanded) => unexpanded.extend(expanded),
                None => paths.extend((next != path).then_some(next)),
            }
            ensure!(
                paths.len() + unexpanded.len() <= MAX_ALTERNATIVES,
                "--deleted {text}: the braces expand to more than {MAX_ALTERNATIVES} paths; use * \
                 instead"
            );
        }
        let components = |path: &String| names(path).map(Component::new).collect();
        Ok(Self { alternatives: paths.iter().map(components).collect() })
    }

    pub(super) fn relation(&self, path: &str) -> Relation {
        let depth = names(path).count();
        let relation = |components: &Vec<Component>| match depth.cmp(&components.len()) {
            _ if !names(path).zip(components).all(|(name, one)| one.matches(name)) => {
                Relation::Outside
            }
            std::cmp::Ordering::Less => Relation::Above,
            std::cmp::Ordering::Equal => Relation::Match,
            std::cmp::Ordering::Greater => Relation::Inside,
        };
        self.alternatives.iter().map(relation).max().unwrap_or(Relation::Outside)
    }

    /// Returns how many names of `path` are spelled out in the pattern although they look like a
    /// glob. Among several matches, only those with the highest number are meant.
    pub(super) fn literalness(&self, path: &str) -> usize {
        let is_literal = |(name, one): &(&str, &Component)| one.is_special() && one.spells(name);
        names(path).zip(&self.alternatives[0]).filter(is_literal).count()
    }

    /// Whether the pattern has `name` at this depth without a wildcard.
    pub(super) fn spells(&self, depth: usize, name: &str) -> bool {
        self.alternatives.iter().any(|all| all.get(depth).is_some_and(|one| one.spells(name)))
    }

    /// Returns the longest ancestor of `path`, or `path` itself, that the pattern spells out.
    pub(super) fn fixed_part<'a>(&self, path: &'a str) -> &'a str {
        let fixed =
            names(path).zip(&self.alternatives[0]).take_while(|(name, one)| one.spells(name));
        &path[..fixed.map(|(name, _)| name.len() + 1).sum()]
    }

    /// Whether the pattern names exactly this path.
    pub(super) fn is_exactly(&self, path: &str) -> bool {
        self.fixed_part(path) == path && names(path).count() == self.alternatives[0].len()
    }

    /// Appends the names that every match below `path` has.
    pub(super) fn descend(&self, path: &str) -> String {
        let rest = self.alternatives[0].iter().skip(names(path).count());
        let fixed = rest.take_while(|one| !one.is_special());
        fixed.fold(path.trim_end_matches('/').to_owned(), |path, one| path + "/" + &one.text)
    }

    /// Whether the pattern ends with `/*`, which also finds what was removed further down.
    pub(crate) fn is_content(&self) -> bool {
        self.alternatives[0].last().is_some_and(|last| last.text == "*")
    }
}

impl Component {
    fn new(text: &str) -> Self {
        let glob = text.contains(['*', '?', '[', '\\']).then(|| compile(text)).flatten();
        Self { text: text.to_owned(), glob }
    }

    fn is_special(&self) -> bool {
        self.glob.is_some() || self.text.contains(['{', '}'])
    }

    fn spells(&self, name: &str) -> bool {
        name != "*" && self.text == name || self.text == "\\*" && name == "*"
    }

    fn matches(&self, name: &str) -> bool {
        self.text == name || self.glob.as_ref().is_some_and(|glob| glob.is_match(name))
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

#[cfg(test)]
mod tests {
    use super::Relation::{Above, Inside, Match, Outside};
    use super::*;

    #[test]
    fn the_patterns_of_hdfs_dfs_are_understood() {
        for (pattern, path, expected) in [
            ("hdfs://ns//a/./b/", "/a/b", Match),
            ("/logs/2026-12-*", "/logs/2026-12-01", Match),
            ("/logs/2026-12-*", "/logs/2026-11-01", Outside),
            ("/a/*/hour=0", "/a/day=1", Above),
            ("/a/*", "/a/b/c", Inside),
            ("/a/?", "/a/é", Match),
            ("/a/[b-d]", "/a/c", Match),
            ("/a/[!b-d]", "/a/c", Outside),
            ("/a/[^b-d]", "/a/e", Match),
            ("/a/{b,c{d,e}}", "/a/ce", Match),
            ("/a/{b/c,d}/e", "/a/b/c/e", Match),
            (r"/a/\*", "/a/b", Outside),
            (r"/a/\{b,c\}", "/a/{b,c}", Match),
            ("/a/b.c", "/a/bxc", Outside),
            ("/a/b[1]", "/a/b[1]", Match),
            ("/a/{b,c}", "/a/{b,c}", Match),
            ("/a/b[{", "/a/b[{", Match),
            ("/a/b\\", "/a/b\\", Match),
            ("/a", "/", Above),
        ] {
            assert_eq!(
                Pattern::parse(pattern).unwrap().relation(path),
                expected,
                "{pattern} {path}"
            );
        }
    }

    #[test]
    fn a_relative_path_and_a_huge_expansion_are_refused() {
        for text in ["a/b", "hdfs://ns", "", &"/{a,b}".repeat(64)] {
            assert!(Pattern::parse(text).is_err(), "{text}");
        }
    }
}
