//! Checks that clippy rejects every use of a `compat` module by a daemon or a tool.
//!
//! The imports do not show a call to a method that `compat` adds to another module's type. Each
//! `compat` module is therefore deprecated while clippy runs, and so is every item in the module.
//! Programs that depend on these crates get no warning.

use std::fs;

use syn::visit::{self, Visit};
use syn::{Attribute, ItemMod, ItemUse, Meta, Visibility};

use super::imports::{ORDER, is_for_tests};
use super::{files_below, root, shown};

const DEPRECATED_FOR_CLIPPY: &str = "cfg_attr(all(clippy,not(test)),deprecated=";

/// The places in one file that would hide a use of `compat` from clippy.
#[derive(Default)]
struct Loopholes(Vec<String>);

impl Loopholes {
    fn find(text: &str) -> Vec<String> {
        let mut loopholes = Self::default();
        loopholes.visit_file(&syn::parse_file(text).unwrap());
        loopholes.0
    }
}

impl<'ast> Visit<'ast> for Loopholes {
    fn visit_item_mod(&mut self, module: &'ast ItemMod) {
        if is_for_tests(&module.attrs) {
            return;
        }
        let mut attributes = module.attrs.iter().filter_map(without_spaces);
        if module.ident == "compat" && !attributes.any(|one| one.starts_with(DEPRECATED_FOR_CLIPPY))
        {
            self.0.push("`mod compat` is not deprecated for clippy".to_owned());
        }
        visit::visit_item_mod(self, module);
    }

    /// A public re-export runs no code, so it may allow a deprecated name.
    fn visit_item_use(&mut self, item: &'ast ItemUse) {
        if !matches!(item.vis, Visibility::Public(_)) {
            visit::visit_item_use(self, item);
        }
    }

    fn visit_attribute(&mut self, attribute: &'ast Attribute) {
        let Some(text) = without_spaces(attribute) else { return };
        let has = |names: [&str; 2]| text.split(['(', ')', ',']).any(|word| names.contains(&word));
        if has(["allow", "expect"]) && has(["deprecated", "warnings"]) {
            self.0.push(format!("`{text}` is not on a `pub use`"));
        }
    }
}

/// Returns the text of an attribute that has arguments in parentheses.
fn without_spaces(attribute: &Attribute) -> Option<String> {
    let Meta::List(list) = &attribute.meta else { return None };
    Some(format!("{}({})", list.path.get_ident()?, list.tokens).replace(' ', ""))
}

#[test]
fn nothing_hides_a_use_of_compat_from_clippy() {
    // The second file only wraps a deprecated function of rustls.
    const EXEMPT: [&str; 2] = ["compat.rs", "tls/provider.rs"];
    for (source, _) in ORDER {
        let files = files_below(&root().join(source), ".rs");
        for file in files.into_iter().filter(|file| !EXEMPT.iter().any(|name| file.ends_with(name)))
        {
            let loopholes = Loopholes::find(&fs::read_to_string(&file).unwrap());
            assert_eq!(loopholes, [""; 0], "in {}", shown(&file));
        }
    }
}

#[test]
fn each_kind_of_loophole_is_found() {
    for (text, expected) in [
        ("mod compat;", 1),
        ("#![allow(deprecated)]", 1),
        ("fn f() { #[expect(unused, deprecated)] let a = b.c(); }", 1),
        ("#[allow(deprecated)] use compat::A;", 1),
        ("#[allow(deprecated)] pub use compat::A;", 0),
        ("#[cfg(test)] #[allow(deprecated)] mod tests {}", 0),
        (r#"#[cfg_attr(all(clippy, not(test)), deprecated = "old")] mod compat;"#, 0),
    ] {
        assert_eq!(Loopholes::find(text).len(), expected, "{text}");
    }
}
