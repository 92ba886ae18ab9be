//! Checks that imports form no cycles, so that the modules can be read in dependency order.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;

use regex::Regex;
use syn::visit::{self, Visit};
use syn::{Attribute, ItemMod, ItemUse, UseTree};

use super::{CRATES, files_below, root, shown};

type Names = Vec<String>;

/// The paths in one file, without those of its tests.
#[derive(Default)]
struct Paths {
    /// The imported paths, keyed by their local name.
    imported: BTreeMap<String, Names>,
    in_code: Vec<Names>,
    /// The number of `mod NAME {` around the present place.
    depth: usize,
}

impl Paths {
    fn parse(text: &str) -> Self {
        let mut paths = Self::default();
        paths.visit_file(&syn::parse_file(text).unwrap());
        paths
    }

    /// Returns the path as it would stand at the top of the file.
    fn unnest(&self, mut path: Names) -> Names {
        let steps = path.iter().take(self.depth).take_while(|name| *name == "super").count();
        path.split_off(steps)
    }

    fn import(&mut self, mut path: Names, tree: &UseTree) {
        let (leaf, alias) = match tree {
            UseTree::Path(inner) => {
                path.push(inner.ident.to_string());
                return self.import(path, &inner.tree);
            }
            UseTree::Group(group) => {
                return group.items.iter().for_each(|tree| self.import(path.clone(), tree));
            }
            UseTree::Name(name) => (name.ident.to_string(), None),
            UseTree::Rename(rename) => (rename.ident.to_string(), Some(rename.rename.to_string())),
            UseTree::Glob(_) => ("*".to_owned(), Some(path.join("::"))),
        };
        path.extend((leaf != "self").then_some(leaf));
        let name = alias.unwrap_or_else(|| path.last().unwrap().clone());
        let path = self.unnest(path);
        if path != [name.as_str()] {
            self.imported.insert(name, path);
        }
    }
}

impl<'ast> Visit<'ast> for Paths {
    fn visit_item_mod(&mut self, module: &'ast ItemMod) {
        if !is_for_tests(&module.attrs) {
            self.depth += 1;
            visit::visit_item_mod(self, module);
            self.depth -= 1;
        }
    }

    fn visit_item_use(&mut self, item: &'ast ItemUse) {
        if !is_for_tests(&item.attrs) {
            self.import(Vec::new(), &item.tree);
        }
    }

    fn visit_path(&mut self, path: &'ast syn::Path) {
        let names = path.segments.iter().map(|part| part.ident.to_string()).collect();
        self.in_code.push(self.unnest(names));
        visit::visit_path(self, path);
    }
}

fn is_for_tests(attributes: &[Attribute]) -> bool {
    attributes.iter().any(|attribute| {
        attribute.path().is_ident("cfg")
            && matches!(&attribute.meta, syn::Meta::List(list) if list.tokens.to_string() == "test")
    })
}

/// Returns the module of a file; `None` for the root of the crate and for tests in files of their
/// own.
fn module(source: &Path, file: &Path) -> Option<Vec<String>> {
    let path = file.strip_prefix(source).unwrap().with_extension("");
    let mut names: Vec<_> = path.iter().map(|name| name.to_str().unwrap().to_owned()).collect();
    if names.last().is_some_and(|name| name == "mod") {
        names.pop();
    }
    let is_root = names.len() == 1 && ["lib", "main"].contains(&names[0].as_str());
    (!is_root && !names.iter().any(|name| name.ends_with("tests"))).then_some(names)
}

/// The files of a crate, by their module.
struct Crate(BTreeMap<Names, Paths>);

impl Crate {
    fn read(source: &Path) -> Self {
        let parse = |file: &Path| Paths::parse(&fs::read_to_string(file).unwrap());
        let files = files_below(source, ".rs");
        Self(files.iter().filter_map(|file| Some((module(source, file)?, parse(file)))).collect())
    }

    /// Returns the module that defines a path, following all re-exports. An item of another crate
    /// is attributed to the module that imports it.
    fn resolve(&self, from: &[String], path: &[String]) -> Names {
        let Some((first, rest)) = path.split_first() else { return from.to_vec() };
        let child = [from, &path[..1]].concat();
        let imported = self.0.get(from).and_then(|paths| paths.imported.get(first));
        match (first.as_str(), imported) {
            ("crate", _) => self.resolve(&[], rest),
            ("super", _) => self.resolve(&from[..from.len() - 1], rest),
            ("self", _) => self.resolve(from, rest),
            _ if !rest.is_empty() && self.0.contains_key(&child) => self.resolve(&child, rest),
            (_, Some(to)) if to[0] != *first || self.0.contains_key(&child) => {
                self.resolve(from, &[to, rest].concat())
            }
            _ => from.to_vec(),
        }
    }

    /// Returns the siblings that each module needs. A folder counts as one module, which includes
    /// its `mod.rs` and all files below. A file may use the items of its own folder's `mod.rs`,
    /// which holds what the files share, and calls them.
    fn needs(&self) -> BTreeMap<Names, BTreeSet<Names>> {
        let mut needs: BTreeMap<Names, BTreeSet<Names>> =
            self.0.keys().map(|module| (module.clone(), BTreeSet::new())).collect();
        for (module, paths) in &self.0 {
            // Names inside of macros are seen only where they are imported.
            for path in paths.imported.values().chain(&paths.in_code) {
                let other = self.resolve(module, path);
                if let Some(fork) = module.iter().zip(&other).position(|(a, b)| a != b) {
                    let siblings = needs.entry(module[..=fork].to_vec()).or_default();
                    siblings.insert(other[..=fork].to_vec());
                }
            }
        }
        needs
    }

    /// Returns the files and folders of an import cycle, if there is one.
    fn find_cycle(&self) -> Option<Vec<String>> {
        let all = self.needs();
        let mut left: BTreeMap<_, _> =
            all.iter().map(|(one, needs)| (one, needs.clone())).collect();
        while let Some((&leaf, _)) = left.iter().find(|(_, needs)| needs.is_empty()) {
            left.remove(leaf);
            left.values_mut().for_each(|needs| _ = needs.remove(leaf));
        }
        let mut walk = vec![*left.keys().next()?];
        loop {
            let next = left[walk.last()?].first()?;
            if let Some(begin) = walk.iter().position(|module| *module == next) {
                return Some(walk[begin..].iter().map(|module| module.join("/")).collect());
            }
            walk.push(next);
        }
    }
}

#[test]
fn files_have_no_import_cycles() {
    for (_, source) in CRATES {
        assert_eq!(Crate::read(&root().join(source)).find_cycle(), None, "in {source}");
    }
}

fn cycle_in(files: &[(&str, &str)]) -> Option<Vec<String>> {
    let names = |module: &str| module.split('/').map(str::to_owned).collect::<Names>();
    let files = files.iter().map(|&(module, text)| (names(module), Paths::parse(text)));
    Crate(files.collect()).find_cycle()
}

#[test]
fn a_cycle_is_found_through_a_re_export() {
    let cycle_with = |b: &str| {
        cycle_in(&[("f", "pub use a::A as Old;"), ("f/a", "struct A(super::b::B);"), ("f/b", b)])
    };
    assert_eq!(cycle_with("use crate::f::Old; struct B(Old);").unwrap(), ["f/a", "f/b"]);
    assert_eq!(cycle_with("struct B(super::Shared);"), None);
}

#[test]
fn a_cycle_is_found_between_a_folder_and_its_sibling() {
    let cycle_with = |sibling: &str| {
        cycle_in(&[
            ("f", "pub use a::A; struct Own;"),
            ("f/a", "struct A;"),
            ("f/b", "use crate::g::G;"),
            ("g", sibling),
        ])
    };
    for import in ["use crate::f::A;", "use crate::f::Own;", "use super::f::a::A;"] {
        assert_eq!(cycle_with(import).unwrap(), ["f", "g"], "{import}");
    }
    assert_eq!(cycle_with("struct G;"), None);
}

#[test]
fn the_backup_leaves_the_terminal_and_the_arguments_to_its_commands() {
    let banned = r"\be?print(ln)?!|\bstd(in|out|err)\(\)|\bclap\b|\bToolExit\b|\btools::(\{[^;]*)?\b(progress|report|terminal|table)\b";
    let banned = Regex::new(banned).unwrap();
    let source = root().join("journalnode/backup/src");
    let mut files = files_below(&source, ".rs");
    files.retain(|file| {
        !file.starts_with(source.join("commands")) && !file.ends_with("simulation.rs")
    });
    for file in files.iter().filter(|file| module(&source, file).is_some()) {
        let text = fs::read_to_string(file).unwrap();
        let code = text.split("#[cfg(test)]\nmod tests {").next().unwrap();
        let found = banned.find(code).map(|found| found.as_str());
        assert_eq!(found, None, "{}: move this code to the commands", shown(file));
    }
}

/// The manual names the archiver's log target, which is not the name of its crate.
#[test]
fn the_backup_logs_under_its_documented_target() {
    let call = Regex::new(r"\b(error|warn|info|debug|trace)!\(\s*(\S+)").unwrap();
    for file in files_below(&root().join("journalnode/backup/src"), ".rs") {
        let text = fs::read_to_string(&file).unwrap();
        let mut calls = call.captures_iter(&text);
        assert!(calls.all(|found| &found[2] == "target:"), "{}: use LOG_TARGET", shown(&file));
    }
}
