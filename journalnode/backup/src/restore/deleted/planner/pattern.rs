//! The arguments of `--deleted`: paths, or glob patterns as `hdfs dfs` accepts them.

use anyhow::{Context, Result};
use itertools::Itertools;

use super::names::is_auxiliary;
use crate::input::glob::{Component, Glob, Relation, names, parse, relation};

/// Paths and patterns. A name that contains special characters also stands for itself.
#[derive(Clone, Debug)]
pub(crate) struct Pattern {
    /// For each argument, the text as it was given, followed by its expanded braces.
    arguments: Vec<Vec<Glob>>,
}

impl Pattern {
    /// Parses paths or URIs.
    pub(crate) fn parse(texts: &[String]) -> Result<Self> {
        let parse = |text: &String| parse(text).with_context(|| format!("--deleted {text}"));
        Ok(Self { arguments: texts.iter().map(parse).try_collect()? })
    }

    fn globs(&self) -> impl Iterator<Item = &Glob> {
        self.arguments.iter().flatten()
    }

    pub(super) fn relation(&self, path: &str) -> Relation {
        self.globs().map(|glob| relation(glob, path)).max().unwrap_or(Relation::Outside)
    }

    /// Whether `path` has the name of a scratch directory, of the trash or the like, and the pattern
    /// does not spell out that name.
    pub(super) fn excludes(&self, path: &str) -> bool {
        names(path).enumerate().any(|(depth, name)| {
            is_auxiliary(name)
                && !self.globs().any(|glob| glob.get(depth).is_some_and(|one| one.spells(name)))
        })
    }

    pub(super) fn covers(&self, path: &str) -> bool {
        self.relation(path) == Relation::Inside && !self.excludes(path)
    }

    /// Whether the pattern covers `path`, or may cover something below it.
    pub(super) fn concerns(&self, path: &str) -> bool {
        self.relation(path) != Relation::Outside && !self.excludes(path)
    }

    /// Whether `path` is a match or an ancestor of a match, and not merely inside a match.
    pub(super) fn reaches(&self, path: &str) -> bool {
        self.globs().any(|glob| {
            relation(glob, path) != Relation::Outside && names(path).count() <= glob.len()
        })
    }

    /// Whether a pattern that ends with `/*` covers `path`.
    pub(super) fn covers_as_content(&self, path: &str) -> bool {
        let mut globs = self.globs().filter(|glob| glob.last().is_some_and(|it| it.text == "*"));
        globs.any(|glob| relation(glob, path) == Relation::Inside)
    }

    /// Whether the pattern names exactly this path.
    pub(super) fn is_exactly(&self, path: &str) -> bool {
        self.globs().any(|glob| names(path).eq(glob.iter().map(|one| &one.text)))
    }

    /// Keeps the matching items. If some really have the special characters of an argument in their
    /// names, that argument means only those items.
    pub(super) fn prefer_literal<T>(&self, items: &mut Vec<T>, path: fn(&T) -> &str) {
        let matches = |globs: &[Glob], item: &T| {
            globs.iter().any(|glob| relation(glob, path(item)) != Relation::Outside)
        };
        let literals = self.arguments.iter().map(|globs| {
            let is_literal = |(depth, one): &(usize, &Component)| {
                let own = items.iter().filter(|item| matches(globs, item));
                let mut found = own.filter_map(|item| names(path(item)).nth(*depth));
                one.is_special() && found.any(|name| one.spells(name))
            };
            globs[0].iter().enumerate().filter(is_literal).collect_vec()
        });
        let literals = literals.collect_vec();
        items.retain(|item| {
            let name = |depth: &usize| names(path(item)).nth(*depth);
            self.arguments.iter().zip(&literals).any(|(globs, literals)| {
                matches(globs, item)
                    && literals
                        .iter()
                        .all(|(depth, one)| name(depth).is_none_or(|it| one.spells(it)))
            })
        });
    }

    /// For each argument that concerns `path`, appends the names that all of its matches have.
    pub(super) fn descend(&self, path: &str) -> Vec<String> {
        let concerns =
            |globs: &&Vec<Glob>| globs.iter().any(|glob| relation(glob, path) != Relation::Outside);
        let paths = self.arguments.iter().filter(concerns).map(|globs| {
            let fixed = globs[0].iter().skip(names(path).count()).take_while(|it| !it.is_special());
            fixed.fold(path.trim_end_matches('/').to_owned(), |path, one| path + "/" + &one.text)
        });
        paths.unique().collect()
    }
}

#[cfg(test)]
mod tests {
    use super::Relation::{Above, Inside, Outside};
    use super::*;

    #[test]
    fn the_patterns_of_hdfs_dfs_are_understood() {
        for (pattern, path, expected) in [
            ("hdfs://ns//a/./c/../b/", "/a/b", Inside),
            ("/logs/2026-12-*", "/logs/2026-12-01", Inside),
            ("/logs/2026-12-*", "/logs/2026-11-01", Outside),
            ("/a/*/hour=0", "/a/day=1", Above),
            ("/a/*", "/a/b/c", Inside),
            ("/a/?", "/a/é", Inside),
            ("/a/[b-d]", "/a/c", Inside),
            ("/a/[!b-d]", "/a/c", Outside),
            ("/a/[^b-d]", "/a/e", Inside),
            ("/a/{b,c{d,e}}", "/a/ce", Inside),
            ("/a/{b/c,d}/e", "/a/b/c/e", Inside),
            (r"/a/\*", "/a/b", Outside),
            (r"/a/\{b,c\}", "/a/{b,c}", Inside),
            ("/a/b.c", "/a/bxc", Outside),
            ("/a/b[1]", "/a/b[1]", Inside),
            ("/a/{b,c}", "/a/{b,c}", Inside),
            ("/a/b[{", "/a/b[{", Inside),
            ("/a/b\\", "/a/b\\", Inside),
            ("/a", "/", Above),
        ] {
            assert_eq!(
                Pattern::parse(&[pattern.into()]).unwrap().relation(path),
                expected,
                "{pattern} {path}"
            );
        }
    }

    #[test]
    fn a_literal_name_affects_only_its_own_argument() {
        let pattern = Pattern::parse(&["/a/{1,2}".into(), "/b/{1,2}".into()]).unwrap();
        let mut paths = vec!["/a/{1,2}", "/a/1", "/b/1"];
        pattern.prefer_literal(&mut paths, |path| path);
        assert_eq!(paths, ["/a/{1,2}", "/b/1"]);
    }

    #[test]
    fn a_relative_path_and_a_huge_expansion_are_refused() {
        for text in ["a/b", "/..", "hdfs://ns", "", &"/{a,b}".repeat(64)] {
            assert!(Pattern::parse(&[text.into()]).is_err(), "{text}");
        }
    }
}
