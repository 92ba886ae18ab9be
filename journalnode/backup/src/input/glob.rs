//! Paths, and glob patterns as `hdfs dfs` accepts them.

use std::iter::Peekable;
use std::str::Chars;
use std::sync::{LazyLock, OnceLock};

use anyhow::{Context, Result, bail, ensure};
use regex::{Regex, bytes};

/// The maximum number of paths to which braces may expand.
const MAX_ALTERNATIVES: usize = 10_000;

/// A set of characters in brackets. A `]` at its start is a member.
const SET: &str = r"\[[!^]?\]?(?:\\[^/]|[^\]\\/])*\]";

/// The regular expression for `*`.
const ANY_TEXT: &str = "(?-u:[^/])*";

/// A pattern without braces, as the names between its slashes.
pub type Glob = Vec<Component>;

/// One name of a pattern. A name that contains special characters also stands for itself.
#[derive(Clone, Debug)]
pub struct Component {
    pub(crate) text: String,
    /// A regular expression for each character, wildcard and set; `None` if the name is literal.
    parts: Option<Vec<String>>,
    /// The compiled `parts`. The compilation is slow, and most commands never need its result.
    regex: OnceLock<Option<bytes::Regex>>,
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
pub fn relation(glob: &Glob, path: &str) -> Relation {
    let mut names = names(path);
    for component in glob {
        match names.next() {
            None => return Relation::Above,
            Some(name) if !component.matches(name) => return Relation::Outside,
            Some(_) => {}
        }
    }
    Relation::Inside
}

/// Translates `glob` to a regular expression for UTF-8 bytes. The expression matches the beginning
/// of each path that is [`Relation::Inside`], if a slash follows each name of the path instead of
/// preceding it.
pub fn to_regex(glob: &Glob) -> String {
    let translate = |(position, Component { text, parts, .. }): (usize, &Component)| {
        let literal = regex::escape(text);
        match parts.as_deref() {
            None => format!("{literal}/"),
            // An automaton that read the rest of the name would need a state for each combination
            // of the patterns that have matched so far.
            Some([start @ .., end]) if end == ANY_TEXT && position + 1 == glob.len() => {
                format!("(?:{literal}/|{}(?s-u:.))", start.concat())
            }
            Some(parts) => format!("(?:{literal}|{})/", parts.concat()),
        }
    };
    glob.iter().enumerate().map(translate).collect()
}

/// Returns an ASCII text with which all matches of `glob` begin.
pub fn fixed_prefix(glob: &Glob) -> String {
    let path = glob.iter().flat_map(|component| ["/", &component.text]).flat_map(str::chars);
    path.take_while(|c| c.is_ascii() && !"*?[\\".contains(*c)).collect()
}

/// Escapes a literal path. Hadoop's commands treat every path as a glob pattern.
pub(crate) fn escape_glob(path: &str) -> String {
    path.chars()
        .flat_map(|c| r"\*?[]{}".contains(c).then_some('\\').into_iter().chain([c]))
        .collect()
}

/// The parts of a path or a URI, as Hadoop splits them. A missing part is empty.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Location<'a> {
    pub(crate) scheme: &'a str,
    pub(crate) authority: &'a str,
    pub(crate) path: &'a str,
}

impl<'a> Location<'a> {
    pub(crate) fn of(text: &'a str) -> Self {
        let split = text.split_once(':').filter(|(scheme, _)| !scheme.contains('/'));
        let (scheme, rest) = split.unwrap_or(("", text));
        let (authority, path) = match rest.strip_prefix("//") {
            Some(rest) if !rest.is_empty() => rest.split_at(rest.find('/').unwrap_or(rest.len())),
            _ => ("", rest),
        };
        Self { scheme, authority, path }
    }

    /// Returns the authority without its port.
    pub(crate) fn host(&self) -> &'a str {
        self.authority.rsplit_once(':').map_or(self.authority, |(host, _)| host)
    }
}

/// Parses a path or a URI. Returns the text as it was given, followed by its expanded braces.
pub fn parse(text: &str) -> Result<Vec<Glob>> {
    let path = Location::of(text).path;
    ensure!(path.starts_with('/'), "expected an absolute path, such as /user/anna");
    let path = normalize(path)?;
    ensure_supported(&path)?;
    // Hadoop first expands the braces that contain a slash, and normalizes each result. The other
    // braces only choose between names, and no file has an empty name.
    let mut paths = vec![path.clone()];
    for outer in expand_all(path, true, MAX_ALTERNATIVES)? {
        let room = MAX_ALTERNATIVES.saturating_sub(paths.len() - 1);
        let outer = normalize(&outer)?;
        let has_names = |path: &String| path.split('/').all(|it| !["", ".", ".."].contains(&it));
        let expanded = expand_all(outer.clone(), false, room)?.into_iter();
        paths.extend(expanded.filter(|path| *path == outer || has_names(path)));
    }
    paths.dedup();
    Ok(paths.iter().map(|path| names(path).map(Component::new).collect()).collect())
}

/// Resolves `..` and `/.reserved/raw` in the text, and removes the leading slash.
fn normalize(path: &str) -> Result<String> {
    let mut resolved = Vec::new();
    for name in names(path) {
        match name {
            ".." => _ = resolved.pop().context("the root directory has no parent")?,
            name => resolved.push(name),
        }
    }
    match resolved.strip_prefix(&[".reserved", "raw"]).unwrap_or(&resolved) {
        [".reserved", ".inodes", _, ..] => {
            bail!("most operations are not logged under an inode ID. Use the ordinary path")
        }
        names => Ok(names.join("/")),
    }
}

/// Refuses the forms that Hadoop passes on to its regular expressions, where they have a surprising
/// meaning or one that depends on the release.
fn ensure_supported(path: &str) -> Result<()> {
    static TOKEN: LazyLock<Result<Regex, regex::Error>> =
        LazyLock::new(|| Regex::new(&format!(r"(?s)\\.|{SET}|[{{}}*?]")));
    let tokens = || TOKEN.iter().flat_map(|token| token.find_iter(path)).map(|it| it.as_str());
    let has_wildcard = tokens().any(|token| token.starts_with(['[', '{', '*', '?']));
    let has_slash_in_braces = expand_braces(path, true).is_some();
    let mut depth = 0_usize;
    for token in tokens() {
        let is_set = token.starts_with('[');
        let mut chars = token.chars().skip(is_set.into()).peekable();
        while let Some(c) = chars.next() {
            let is_unsupported = match c {
                '\\' => {
                    let escaped = chars.next().unwrap_or(c);
                    has_wildcard && escaped.is_ascii_alphanumeric()
                        || depth > 0 && has_slash_in_braces
                        || escaped == '[' && chars.peek() == Some(&'!')
                }
                '*' | '?' | '{' | '[' => is_set,
                ',' | '}' => is_set && depth > 0,
                '&' => chars.peek() == Some(&'&'),
                _ => false,
            };
            ensure!(
                !is_unsupported,
                "{token} is not supported in this pattern, because Hadoop does not read it as a \
                 shell does. Put a backslash before each special character of a name, or list the \
                 paths separately"
            );
        }
        depth = match token {
            "{" => depth + 1,
            "}" => depth.saturating_sub(1),
            _ => depth,
        };
    }
    Ok(())
}

impl Component {
    fn new(text: &str) -> Self {
        let parts = text.contains(['*', '?', '[', '\\']).then(|| translate(text)).flatten();
        Self { text: text.to_owned(), parts, regex: OnceLock::new() }
    }

    pub(crate) fn is_special(&self) -> bool {
        self.parts.is_some() || self.text.contains(['{', '}'])
    }

    pub(crate) fn spells(&self, name: &str) -> bool {
        name != "*" && self.text == name || self.text == "\\*" && name == "*"
    }

    fn matches(&self, name: &str) -> bool {
        let is_match = |parts: &Vec<String>| {
            let compile = || bytes::Regex::new(&format!("^{}$", parts.concat())).ok();
            self.regex.get_or_init(compile).as_ref().is_some_and(|it| it.is_match(name.as_bytes()))
        };
        self.text == "*" || self.text == name || self.parts.as_ref().is_some_and(is_match)
    }
}

/// Translates one name of a pattern; `None` if it is not a valid glob. No part matches a slash.
fn translate(glob: &str) -> Option<Vec<String>> {
    let mut parts = Vec::new();
    let mut chars = glob.chars().peekable();
    while let Some(c) = chars.next() {
        parts.push(match c {
            '*' => ANY_TEXT.to_owned(),
            '?' => "[^/]".to_owned(),
            '\\' => escaped(chars.next()?),
            '[' => format!("[{}&&[^/]]", translate_set(&mut chars)?),
            other => escaped(other),
        });
    }
    Some(parts)
}

/// Translates a set whose opening bracket has been read; `None` if the set is invalid.
fn translate_set(chars: &mut Peekable<Chars<'_>>) -> Option<String> {
    let is_negated = chars.next_if(|c| "!^".contains(*c)).is_some();
    let mut regex = String::from(if is_negated { "[^" } else { "[" });
    loop {
        let first = member(chars)?;
        regex += &escaped(first);
        let mut ahead = chars.clone();
        if ahead.next() == Some('-') && ahead.peek() != Some(&']') {
            let last = member(&mut ahead).filter(|last| first <= *last)?;
            regex += &format!("-{}", escaped(last));
            *chars = ahead;
        }
        if chars.next_if_eq(&']').is_some() {
            return Some(regex + "]");
        }
    }
}

fn escaped(c: char) -> String {
    // In a nested set, `[:digit:]` would be a POSIX class, which Hadoop does not have.
    if c == ':' { r"\x3A".to_owned() } else { regex::escape(c.encode_utf8(&mut [0; 4])) }
}

/// Reads one character of a set.
fn member(chars: &mut impl Iterator<Item = char>) -> Option<char> {
    chars.next().and_then(|c| if c == '\\' { chars.next() } else { Some(c) })
}

/// Expands all pairs of braces, or only those that contain a slash, to at most `limit` paths.
fn expand_all(path: String, needs_slash: bool, limit: usize) -> Result<Vec<String>> {
    let (mut paths, mut unexpanded) = (Vec::new(), vec![path]);
    while let Some(next) = unexpanded.pop() {
        match expand_braces(&next, needs_slash) {
            Some(expanded) => unexpanded.extend(expanded),
            None => paths.push(next),
        }
        ensure!(
            paths.len() + unexpanded.len() <= limit,
            "the braces expand to more than {MAX_ALTERNATIVES} paths; use * instead"
        );
    }
    Ok(paths)
}

/// Expands the first pair of braces, or the first that contains a slash; `None` if there is none.
fn expand_braces(path: &str, needs_slash: bool) -> Option<Vec<String>> {
    let mut depth = 0;
    let mut cuts = Vec::new();
    let mut chars = path.char_indices();
    while let Some((at, c)) = chars.next() {
        match (c, depth) {
            ('\\', _) => drop(chars.next()),
            ('{', 0) => cuts = vec![at],
            (',' | '}', 1) => cuts.push(at),
            _ => {}
        }
        match (c, depth) {
            ('{', _) => depth += 1,
            ('}', 1) if !needs_slash || path[cuts[0]..at].contains('/') => {
                let before = &path[..cuts[0]];
                let after = &path[at + 1..];
                let choices = cuts.windows(2).map(|pair| &path[pair[0] + 1..pair[1]]);
                return Some(choices.map(|choice| format!("{before}{choice}{after}")).collect());
            }
            ('}', 1..) => depth -= 1,
            _ => {}
        }
    }
    None
}
