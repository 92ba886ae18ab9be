//! A module imports only modules to its left. This excludes cycles, and each module can be
//! understood with only those before it.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use syn::visit::{self, Visit};
use syn::{Attribute, ItemMod, ItemUse, UseTree};

use super::{files_below, root, shown};

const ORDER: [(&str, &str); 5] = [
    (
        "proto/common/src",
        "process host mutant keystore conf tls security journal_nodes logging supervisor \
         prometheus tools command_line overview",
    ),
    ("proto/ipc/src", "class_name exception frame call sasl kerberos net client server"),
    ("proto/cluster/src", "web journal namenode"),
    (
        "journalnode/src",
        "types editlog throttle engine storage tls fetch metrics journal index sync node logging \
         overview http scrub wire quorum inspect rpc settings slow_disk archive daemon tools",
    ),
    (
        "failover/src",
        "types engine settings coordination namenode rpc fence http evidence self_fencing cluster \
         controller overview logging daemon cli tools",
    ),
];

/// The imports of one file between modules at the top of its crate.
struct Imports<'a> {
    /// The module of the code.
    module: Vec<String>,
    top: &'a [&'a str],
    found: BTreeSet<String>,
}

impl Imports<'_> {
    fn note(&mut self, path: &[String]) {
        let mut absolute = match path.first().map(String::as_str) {
            Some("crate") => Vec::new(),
            Some("super") => self.module.clone(),
            _ => return,
        };
        for name in path {
            match name.as_str() {
                "crate" => {}
                "super" => drop(absolute.pop()),
                name => absolute.push(name.to_owned()),
            }
        }
        if let Some(top) = absolute.first()
            && self.top.contains(&top.as_str())
            && self.module.first() != Some(top)
        {
            self.found.insert(top.clone());
        }
    }

    fn note_tree(&mut self, path: &mut Vec<String>, tree: &UseTree) {
        let leaf = match tree {
            UseTree::Path(inner) => {
                path.push(inner.ident.to_string());
                self.note_tree(path, &inner.tree);
                path.pop();
                return;
            }
            UseTree::Group(group) => {
                return group.items.iter().for_each(|tree| self.note_tree(path, tree));
            }
            UseTree::Name(name) => name.ident.to_string(),
            UseTree::Rename(rename) => rename.ident.to_string(),
            UseTree::Glob(_) => String::new(),
        };
        path.push(leaf);
        self.note(path);
        path.pop();
    }
}

impl<'ast> Visit<'ast> for Imports<'_> {
    fn visit_item_mod(&mut self, module: &'ast ItemMod) {
        if !is_for_tests(&module.attrs) {
            self.module.push(module.ident.to_string());
            visit::visit_item_mod(self, module);
            self.module.pop();
        }
    }

    fn visit_item_use(&mut self, item: &'ast ItemUse) {
        if !is_for_tests(&item.attrs) {
            self.note_tree(&mut Vec::new(), &item.tree);
        }
    }

    fn visit_path(&mut self, path: &'ast syn::Path) {
        let names: Vec<_> = path.segments.iter().map(|part| part.ident.to_string()).collect();
        self.note(&names);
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
    let tests = |name: &String| name.ends_with("tests") || name == "fixture";
    let is_root = names.len() == 1 && ["lib", "main"].contains(&names[0].as_str());
    (!is_root && !names.iter().any(tests)).then_some(names)
}

#[test]
fn a_module_imports_only_what_stands_before_it() {
    let mut wrong = Vec::new();
    for (source, order) in ORDER {
        let (source, order) = (root().join(source), order.split(' ').collect::<Vec<_>>());
        for file in files_below(&source, ".rs") {
            let Some(module) = module(&source, &file) else { continue };
            let place = order.iter().position(|name| *name == module[0]);
            let Some(place) = place else {
                wrong.push(format!("{}: its module has no place in the order", shown(&file)));
                continue;
            };
            let mut imports = Imports { module, top: &order, found: BTreeSet::new() };
            imports.visit_file(&syn::parse_file(&fs::read_to_string(&file).unwrap()).unwrap());
            let later =
                imports.found.iter().filter(|name| !order[..place].contains(&name.as_str()));
            wrong.extend(later.map(|name| format!("{}: imports {name}", shown(&file))));
        }
    }
    assert!(wrong.is_empty(), "against the order of the modules:\n{}", wrong.join("\n"));
}
