//! Checks that imports form no cycles, so that the modules can be read in dependency order.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;

use regex::Regex;
use syn::visit::{self, Visit};
use syn::{Attribute, ItemMod, ItemUse, UseTree};

use super::{files_below, root, shown};

/// The top-level modules of each crate. A module may only import those to its left.
/// `backup` must stay between `daemon` and `tools`, so that the daemon cannot use the backup code.
const ORDER: [(&str, &str); 5] = [
    (
        "proto/common/src",
        "keys plural task process host mutant keystore conf tls security journal_nodes logging \
         supervisor daemon storage_directories prometheus tools command_line poll_cache cluster \
         overview compat internal",
    ),
    (
        "proto/ipc/src",
        "class_name exception frame call sasl kerberos net client server compat internal",
    ),
    (
        "proto/cluster/src",
        "web refusal snapshots poll_error journal_client namenode file_system poll compat \
         journal internal",
    ),
    (
        "journalnode/src",
        "types editlog throttle engine wire storage tls fetch metrics journal index sync node \
         restart logging overview http scrub quorum inspect rpc settings slow_disk daemon \
         backup progress_bar tools simulation compat",
    ),
    (
        "failover/src",
        "types engine simulation clock settings coordination namenode rpc fence daemon_settings \
         http evidence self_fencing cluster controller overview logging daemon cli tools internal \
         compat",
    ),
];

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

/// Returns the module at the top of the crate through which a path leads.
fn top_module<'a>(module: &[String], path: &'a [String]) -> Option<&'a str> {
    let supers = path.iter().take_while(|name| *name == "super").count();
    let top = match path.first()?.as_str() {
        "crate" => path.get(1),
        _ => path.get(supers).filter(|_| supers == module.len()),
    };
    top.map(String::as_str)
}

#[test]
fn a_module_imports_only_earlier_modules() {
    let mut wrong = BTreeSet::new();
    for (source, order) in ORDER {
        let source = root().join(source);
        let order = order.split(' ').collect::<Vec<_>>();
        for (module, paths) in Crate::read(&source).0 {
            let file = shown(&source.join(module.join("/")));
            let Some(place) = order.iter().position(|name| *name == module[0]) else {
                wrong.insert(format!("{file}: its module has no place in the order"));
                continue;
            };
            let all = paths.imported.values().chain(&paths.in_code);
            let tops = all.filter_map(|path| top_module(&module, path));
            let later = tops.filter(|top| order[place + 1..].contains(top));
            wrong.extend(later.map(|top| format!("{file}: imports {top}")));
        }
    }
    assert!(wrong.is_empty(), "against the order of the modules: {wrong:#?}");
}

/// The order above covers only the `compat` module at the top of a crate.
#[test]
fn only_the_parent_of_a_compat_module_imports_it() {
    for (source, _) in ORDER {
        for (module, paths) in Crate::read(&root().join(source)).0 {
            let mut all = paths.imported.values().chain(&paths.in_code);
            let foreign = all.find(|path| path.iter().skip(1).any(|name| name == "compat"));
            assert_eq!(foreign, None, "in {source}/{}", module.join("/"));
        }
    }
}

#[test]
fn files_have_no_import_cycles() {
    for (source, _) in ORDER {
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

/// The order of the modules already keeps `tools` and `progress_bar` out of `backup`.
#[test]
fn the_backup_module_leaves_the_terminal_and_the_arguments_to_the_tools() {
    let banned = r"\be?print(ln)?!|\bstd(in|out|err)\(\)|\bclap\b|\bToolExit\b|\btools::(\{[^;]*)?\b(report|terminal|table)\b";
    let banned = Regex::new(banned).unwrap();
    let source = root().join("journalnode/src");
    let files = files_below(&source.join("backup"), ".rs");
    for file in files.iter().filter(|file| module(&source, file).is_some()) {
        let text = fs::read_to_string(file).unwrap();
        let code = text.split("#[cfg(test)]\nmod tests {").next().unwrap();
        let found = banned.find(code).map(|found| found.as_str());
        assert_eq!(found, None, "{}: move this code to journalnode/src/tools", shown(file));
    }
}
