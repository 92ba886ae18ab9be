//! Shortens the names of hosts for use in sentences.

use std::collections::BTreeMap;

use hadoop_peers::state::Text;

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

/// The host of `host:port`.
pub(super) fn host(address: &str) -> &str {
    match address.rsplit_once(':') {
        // An IPv6 address contains colons, and is enclosed in brackets if a port follows.
        Some((host, _)) if !host.contains(':') || host.ends_with(']') => host,
        _ => address,
    }
}

/// Returns a short name for each address: the first label of the host if that label is unique, and
/// otherwise the whole address.
pub(super) fn distinct<'a>(addresses: impl Iterator<Item = &'a Text> + Clone) -> Vec<String> {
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

/// Returns the first DNS label of a host, or its whole IP address.
pub(super) fn label(address: &str) -> &str {
    let host = host(address);
    let is_number = host.starts_with(|first: char| first.is_ascii_digit() || first == '[');
    if is_number { host } else { host.split('.').next().unwrap_or(host) }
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
}
