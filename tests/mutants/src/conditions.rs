//! Finds the conditions in the decision code and in the code that holds the edits.
//!
//! A condition is an operand of `&&` or `||`, a comparison, a `matches!`, the test of an `if`, a
//! `while` or a match guard, or the predicate of a filter. Code inside other macros is not parsed.

use std::ops::Range;

use anyhow::{Context, Result};
use syn::spanned::Spanned;
use syn::visit::{self, Visit};
use syn::{Attribute, BinOp, Expr, Signature, UnOp};

use crate::copy;
use crate::edit::{self, Edit};

/// The prefixes of the paths of the decision code.
const DECISION_CODE: [&str; 10] = [
    "failover/src/election/controller/",
    "failover/src/self_fencing/",
    "failover/src/zookeeper/lease_",
    "failover/src/runtime/takeover_delay.rs",
    "failover/src/runtime/fence_attempt",
    "failover/src/runtime/peer/mod.rs",
    "failover/src/fence/fencer.rs",
    "journalnode/src/restart/",
    "proto/peers/src/restart/",
    "proto/health/src/stop/",
];

/// The prefixes of the paths of the code that holds the edits.
const JOURNAL_CODE: [&str; 3] =
    ["journalnode/log/src/editlog/", "journalnode/log/src/engine/", "journalnode/log/src/storage/"];

/// A file is test code if its path contains one of these texts.
const TEST_CODE: [&str; 2] = ["tests", "/engine/fixture/"];

/// The call that tells a simulation from a real host. A mutant of such a condition would start real
/// processes, each of which would run the simulation again, so these conditions are never mutated.
const HOST_CHECK: &str = "simulation::host()";

/// The methods that take a predicate, but do not return its value.
const FILTERS: [&str; 5] = ["filter", "find", "position", "retain", "take_if"];

#[derive(Debug)]
pub(crate) struct Condition {
    pub(crate) file: String,
    /// The function and the source text. Unlike a line number, these survive other changes.
    text: String,
    /// The number of earlier conditions in the file with the same `text`.
    repetition: usize,
    range: Range<usize>,
    /// Whether this is a `let` pattern, which cannot be forced to match.
    is_pattern: bool,
}

impl Condition {
    /// Returns the edit that makes the condition switchable. It is still evaluated, so its side
    /// effects remain.
    pub(crate) fn edit(&self, index: usize) -> Edit {
        let call = format!("hadoop_process::mutant::condition({index}, ");
        let range = self.range.clone();
        match self.is_pattern {
            true => Edit { range, before: String::new(), after: format!(" && {call}true)") },
            false => Edit { range, before: call, after: ")".to_owned() },
        }
    }

    /// Returns the values to which the condition can be forced.
    pub(crate) fn values(&self) -> &'static [bool] {
        if self.is_pattern { &[false] } else { &[false, true] }
    }

    /// Returns the name of the mutant that forces this value. The name is unique in the file.
    pub(crate) fn mutant_name(&self, forced: bool) -> String {
        match self.repetition {
            0 => format!("{} => {forced}", self.text),
            earlier => format!("{} #{} => {forced}", self.text, earlier + 1),
        }
    }
}

/// Returns the file and the edit that run each step of the election engine as a pure step.
pub(crate) fn engine_edit() -> Result<(String, Edit)> {
    const FILE: &str = "failover/src/election/controller/mod.rs";
    const SIGNATURE: &str = "(&mut self, now: Time, event: Event) -> Step {";
    let found = edit::find(&copy::read(FILE)?, &format!("fn handle{SIGNATURE}")).pop();
    let range =
        found.with_context(|| format!("cannot find `handle` in {FILE}; update this tool"))?;
    let after = format!(
        "hadoop_process::mutant::pure_step(self, |it| it.handle_once(now, event.clone())) }} \
         fn handle_once{SIGNATURE}"
    );
    Ok((FILE.to_owned(), Edit { range, before: String::new(), after }))
}

pub(crate) fn is_journal_code(file: &str) -> bool {
    JOURNAL_CODE.iter().any(|path| file.starts_with(path))
}

/// Returns all conditions that are mutated.
pub(crate) fn all() -> Result<Vec<Condition>> {
    let mut conditions = Vec::new();
    for file in copy::files()? {
        let is_decision_code = DECISION_CODE.iter().any(|path| file.starts_with(path));
        let is_test_code = TEST_CODE.iter().any(|text| file.contains(text));
        if (is_decision_code || is_journal_code(&file)) && !is_test_code {
            conditions.extend(find(&file, &copy::read(&file)?)?);
        }
    }
    Ok(conditions)
}

fn find(file: &str, source: &str) -> Result<Vec<Condition>> {
    let mut finder = Finder { file, source, function: String::new(), found: Vec::new() };
    finder.visit_file(&syn::parse_file(source).with_context(|| format!("cannot parse {file}"))?);
    Ok(finder.found)
}

struct Finder<'a> {
    file: &'a str,
    source: &'a str,
    function: String,
    found: Vec<Condition>,
}

impl Finder<'_> {
    /// Adds a Boolean expression, unless it only combines other conditions.
    fn add(&mut self, expr: &Expr) {
        match expr {
            Expr::Binary(it) if matches!(it.op, BinOp::And(_) | BinOp::Or(_)) => return,
            Expr::Paren(it) => return self.add(&it.expr),
            Expr::Unary(it) if matches!(it.op, UnOp::Not(_)) => return self.add(&it.expr),
            _ => {}
        }
        let range = expr.span().byte_range();
        if self.found.iter().any(|known| known.range == range)
            || self.source[range.clone()].contains(HOST_CHECK)
        {
            return;
        }
        let words: Vec<_> = self.source[range.clone()].split_whitespace().collect();
        let text = format!("{}: {}", self.function, words.join(" ").replace(" .", "."));
        self.found.push(Condition {
            file: self.file.to_owned(),
            repetition: self.found.iter().filter(|known| known.text == text).count(),
            text,
            range,
            is_pattern: matches!(expr, Expr::Let(_)),
        });
    }

    fn visit_function(
        &mut self,
        attributes: &[Attribute],
        signature: &Signature,
        body: &syn::Block,
    ) {
        if signature.constness.is_none() && !is_for_tests(attributes) {
            self.function = signature.ident.to_string();
            self.visit_block(body);
        }
    }
}

impl Visit<'_> for Finder<'_> {
    fn visit_item(&mut self, item: &syn::Item) {
        match item {
            syn::Item::Fn(it) => self.visit_function(&it.attrs, &it.sig, &it.block),
            syn::Item::Impl(it) if !is_for_tests(&it.attrs) => self.visit_item_impl(it),
            syn::Item::Mod(it) if !is_for_tests(&it.attrs) => self.visit_item_mod(it),
            _ => {}
        }
    }

    fn visit_impl_item_fn(&mut self, function: &syn::ImplItemFn) {
        self.visit_function(&function.attrs, &function.sig, &function.block);
    }

    fn visit_arm(&mut self, arm: &syn::Arm) {
        if let syn::Pat::Guard(guarded) = &arm.pat {
            self.add(&guarded.guard);
        }
        visit::visit_arm(self, arm);
    }

    fn visit_expr(&mut self, expr: &Expr) {
        use BinOp::{And, Eq, Ge, Gt, Le, Lt, Ne, Or};
        match expr {
            Expr::If(it) => self.add(&it.cond),
            Expr::While(it) => self.add(&it.cond),
            Expr::Match(it) if it.arms.iter().any(|arm| is_boolean(&arm.pat)) => self.add(&it.expr),
            Expr::Macro(it) if it.mac.path.is_ident("matches") => self.add(expr),
            Expr::Binary(it) if matches!(it.op, And(_) | Or(_)) => {
                self.add(&it.left);
                self.add(&it.right);
            }
            Expr::Binary(it) if matches!(it.op, Eq(_) | Ne(_) | Lt(_) | Le(_) | Gt(_) | Ge(_)) => {
                self.add(expr);
            }
            Expr::MethodCall(it) if it.method == "then_some" => self.add(&it.receiver),
            Expr::MethodCall(it) if FILTERS.iter().any(|name| it.method == name) => {
                if let Some(Expr::Closure(predicate)) = it.args.first()
                    && !matches!(*predicate.body, Expr::Block(_))
                {
                    self.add(&predicate.body);
                }
            }
            _ => {}
        }
        visit::visit_expr(self, expr);
    }
}

fn is_boolean(pattern: &syn::Pat) -> bool {
    match pattern {
        syn::Pat::Guard(guarded) => is_boolean(&guarded.pat),
        syn::Pat::Lit(literal) => matches!(literal.lit, syn::Lit::Bool(_)),
        _ => false,
    }
}

fn is_for_tests(attributes: &[Attribute]) -> bool {
    attributes.iter().any(|attribute| {
        attribute.path().is_ident("cfg")
            && attribute.parse_args::<syn::Ident>().is_ok_and(|option| option == "test")
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_mutant_can_leave_the_simulation() {
        let source = "fn f() { if let Some(host) = simulation::host() { return; } }";
        assert!(find("f.rs", source).unwrap().is_empty());
    }

    #[test]
    fn each_operand_gets_one_switch_and_tests_get_none() {
        let source = "fn f() { if !(a || b < 1) && let Some(c) = d && a {} } \
                      #[cfg(test)] fn g() { if a {} }";
        let found = find("f.rs", source).unwrap();
        let edits = found.iter().map(|condition| condition.edit(0)).collect();
        assert_eq!(
            edit::apply(source, edits).replace("hadoop_process::mutant::condition(0, ", "s("),
            "fn f() { if !(s(a) || s(b < 1)) && let Some(c) = d && s(true) && s(a) {} } \
             #[cfg(test)] fn g() { if a {} }"
        );
        assert!(found.iter().any(|condition| condition.mutant_name(true) == "f: a #2 => true"));
    }
}
