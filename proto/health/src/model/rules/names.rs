//! Formats names for use in sentences and commands, and builds steps from them.

use std::collections::BTreeMap;

use crate::model::nameservice::NameserviceInfo;
use crate::model::text::Text;
use crate::model::verdict::Step;

/// The maximum length of a name in a sentence, which is also the maximum length of a DNS label.
const MAX_CHARS: usize = 63;

/// Truncates a name to [`MAX_CHARS`], so that the sentence around it is not cut off.
pub(super) fn brief(name: &str) -> String {
    match name.chars().count() {
        0 => "(no name)".to_owned(),
        1..=MAX_CHARS => name.to_owned(),
        _ => name.chars().take(MAX_CHARS - 1).chain(['…']).collect(),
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

/// The host of `host:port`.
pub(in crate::model) fn host(address: &str) -> &str {
    match address.rsplit_once(':') {
        // An IPv6 address contains colons, and is enclosed in brackets if a port follows.
        Some((host, _)) if !host.contains(':') || host.ends_with(']') => host,
        _ => address,
    }
}

/// Returns a short name for each address: the first label of the host if that label is unique, and
/// otherwise the whole address.
pub(in crate::model) fn distinct<'a>(
    addresses: impl Iterator<Item = &'a Text> + Clone,
) -> Vec<String> {
    let mut uses = BTreeMap::<_, usize>::new();
    for address in addresses.clone() {
        *uses.entry(label(address)).or_default() += 1;
    }
    let name = |address: &'a Text| match uses.get(label(address)) {
        Some(1) => brief(label(address)),
        _ => brief(address),
    };
    addresses.map(name).collect()
}

fn label(address: &str) -> &str {
    let host = host(address);
    let is_number = host.starts_with(|first: char| first.is_ascii_digit() || first == '[');
    if is_number { host } else { host.split('.').next().unwrap_or(host) }
}

/// Returns `name` if it is safe to use as a shell argument, and otherwise `placeholder`.
pub(super) fn argument(name: &str, placeholder: &str) -> String {
    let is_plain = |c: char| c.is_ascii_alphanumeric() || "._-".contains(c);
    let starts_well = name.starts_with(|first: char| first.is_ascii_alphanumeric());
    let is_safe = starts_well && name.chars().all(is_plain);
    if is_safe { name } else { placeholder }.to_owned()
}

/// Joins words as in `nn1`, `nn1 and nn2` or `nn1, nn2 and nn3`.
pub(in crate::model) fn list(words: &[String], last: &str) -> String {
    match words {
        [] => String::new(),
        [only] => only.clone(),
        [rest @ .., end] => format!("{} {last} {end}", rest.join(", ")),
    }
}

/// Returns a step without a command.
pub(super) fn advice(text: impl Into<String>) -> Step {
    Step { text: text.into().into(), ..Step::default() }
}

/// Returns a step with a command, and the host to run it on.
pub(super) fn step(
    text: impl Into<String>,
    command: impl Into<String>,
    host: Option<&str>,
) -> Step {
    Step {
        text: text.into().into(),
        command: Some(command.into().into()),
        host: host.filter(|host| !host.is_empty()).map(Into::into),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn host_names_are_shortened_while_they_stay_distinct() {
        let named = |addresses: &[&str]| {
            let addresses: Vec<_> = addresses.iter().map(|address| Text::from(*address)).collect();
            distinct(addresses.iter())
        };
        assert_eq!(named(&["jn1.a.example:8485", "jn2.a.example:8485"]), ["jn1", "jn2"]);
        assert_eq!(named(&["jn.a:8485", "jn.b:8485", "x:1"]), ["jn.a:8485", "jn.b:8485", "x"]);
        assert_eq!(named(&["10.0.0.1:8485", "[::1]:8485", "::2"]), ["10.0.0.1", "[::1]", "::2"]);
        assert_eq!(named(&["127.0.0.1:1", "127.0.0.1:2"]), ["127.0.0.1:1", "127.0.0.1:2"]);
        assert_eq!(named(&["", ":"]), ["(no name)", ":"]);
        assert_eq!(named(&[&"é".repeat(400)])[0].chars().count(), MAX_CHARS);
    }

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
