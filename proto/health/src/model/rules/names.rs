//! Formats names for use in sentences and commands, and builds steps from them.

pub(super) use crate::model::short_names::{brief, distinct, host};

use crate::model::nameservice::NameserviceInfo;
use crate::model::verdict::{CommandForm, Step};

/// The forms of a command: one form, or one for each way in which a daemon may have been started.
pub(super) struct Commands(pub(super) Vec<CommandForm>);

impl<T: Into<String>> From<T> for Commands {
    fn from(command: T) -> Self {
        Self(vec![CommandForm { command: command.into().into(), ..CommandForm::default() }])
    }
}

/// Extracts the NameNode ID from `nameservice/namenode` or `nameservice/namenode at host:port`.
pub(super) fn namenode(id: &str) -> &str {
    let name = id.split_once('/').map_or(id, |(_, name)| name);
    name.split(' ').next().unwrap_or(name)
}

/// The ID of the NameNode that holds the lock; `None` if the lock is free or its holder is unknown.
pub(super) fn holder(ns: &NameserviceInfo) -> Option<&str> {
    let lock = ns.election.as_ref().ok()?.lock.as_ref()?;
    lock.namenode.as_deref().map(namenode)
}

/// Returns `name` if it is safe to use as a shell argument, and otherwise `placeholder`.
pub(super) fn argument(name: &str, placeholder: &str) -> String {
    let is_plain = |c: char| c.is_ascii_alphanumeric() || "._-".contains(c);
    let starts_well = name.starts_with(|first: char| first.is_ascii_alphanumeric());
    let is_safe = starts_well && name.chars().all(is_plain);
    if is_safe { name } else { placeholder }.to_owned()
}

/// Returns a step without a command.
pub(super) fn advice(text: impl Into<String>) -> Step {
    Step { text: text.into().into(), ..Step::default() }
}

/// Returns a step with a command, and the host to run it on.
pub(super) fn step(
    text: impl Into<String>,
    command: impl Into<Commands>,
    host: Option<&str>,
) -> Step {
    let Commands(forms) = command.into();
    Step {
        text: text.into().into(),
        command: forms.first().map(|form| form.command.clone()),
        host: host.filter(|host| !host.is_empty()).map(Into::into),
        forms: if forms.len() > 1 { forms } else { Vec::new() },
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unsafe_shell_arguments_become_placeholders() {
        assert_eq!(argument("nn1", "NAMENODE"), "nn1");
        for odd in ["", "-x", "a b", "a;reboot", "$(x)", "`x`", "a\"b", "a/b", "é"] {
            assert_eq!(argument(odd, "NAMENODE"), "NAMENODE", "{odd:?}");
        }
    }

    #[test]
    fn a_namenode_is_found_in_each_of_its_forms() {
        assert_eq!(["ns/nn1", "nn1", "ns/nn1 at nn01:8020"].map(namenode), ["nn1"; 3]);
    }
}
