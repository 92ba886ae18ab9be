//! X.509 name constraints, which limit the names that a CA may certify
//! (`NameConstraintsExtension`).

use std::mem::discriminant;
use std::net::IpAddr;

use der::Decode;
use url::Url;
use x509_cert::ext::pkix;
use x509_parser::{
    certificate::X509Certificate,
    extensions::{GeneralName, GeneralSubtree, NameConstraints},
    oid_registry::OID_X509_EXT_NAME_CONSTRAINTS,
    x509::X509Name,
};

use super::names::{alternative_names, common_name};

/// A distinguished name, normalized as Java does it: case, whitespace and string types are ignored.
pub(super) type PlainName = Vec<(String, String)>;

pub(super) fn plain(name: &X509Name<'_>) -> PlainName {
    let attributes = name.iter_attributes().map(|attribute| {
        let value = match attribute.as_str() {
            Ok(text) => text.split_whitespace().collect::<Vec<_>>().join(" ").to_lowercase(),
            Err(_) => format!("{:02x?}", attribute.as_slice()),
        };
        (attribute.attr_type().to_id_string(), value)
    });
    attributes.collect()
}

/// Whether the subject equals the issuer, as in a CA's key rollover certificate.
pub(super) fn is_self_issued(certificate: &X509Certificate<'_>) -> bool {
    plain(certificate.subject()) == plain(certificate.issuer())
}

/// Whether the name constraints of a CA use the fields `minimum` or `maximum`, which `x509_parser`
/// skips.
pub(super) fn has_distances(authority: &X509Certificate<'_>) -> bool {
    let extension = authority.get_extension_unique(&OID_X509_EXT_NAME_CONSTRAINTS).ok().flatten();
    let decoded = extension.and_then(|found| pkix::NameConstraints::from_der(found.value).ok());
    let trees = decoded.into_iter().flat_map(|all| [all.permitted_subtrees, all.excluded_subtrees]);
    trees.flatten().flatten().any(|tree| tree.minimum != 0 || tree.maximum.is_some())
}

/// Whether a CA with these constraints may sign this certificate, directly or indirectly.
pub(super) fn allow(constraints: &NameConstraints<'_>, certificate: &X509Certificate<'_>) -> bool {
    let subject = certificate.subject();
    let mut names: Vec<_> = alternative_names(certificate).cloned().collect();
    if names.is_empty() {
        let addresses = subject.iter_email().filter_map(|address| address.as_str().ok());
        names.extend(addresses.map(GeneralName::RFC822Name));
    }
    if subject.iter().next().is_some() {
        names.push(GeneralName::DirectoryName(subject.clone()));
    }
    // The common name replaces a missing subjectAltName if it looks like a host name or address.
    let is_common_name_allowed = common_name(subject).is_none_or(|common| {
        with_host(&common, |host| {
            let is_replaced = names.iter().any(|name| discriminant(name) == discriminant(host));
            let is_host = matches!(host, GeneralName::IPAddress(_)) || is_dns_name(&common);
            is_replaced || !is_host || allow_name(constraints, host)
        })
    });
    is_common_name_allowed && names.iter().all(|name| allow_name(constraints, name))
}

/// Whether the constraints allow the common name of a certificate as the name of a host.
pub(super) fn allow_common_name(
    constraints: &NameConstraints<'_>,
    certificate: &X509Certificate<'_>,
) -> bool {
    common_name(certificate.subject())
        .is_none_or(|common| with_host(&common, |host| allow_name(constraints, host)))
}

/// Calls `check` with `text` as an IP address if it parses as one, and otherwise as a DNS name.
fn with_host(text: &str, check: impl FnOnce(&GeneralName<'_>) -> bool) -> bool {
    match text.parse::<IpAddr>().map(|address| address.to_canonical()) {
        Ok(IpAddr::V4(address)) => check(&GeneralName::IPAddress(&address.octets())),
        Ok(IpAddr::V6(address)) => check(&GeneralName::IPAddress(&address.octets())),
        Err(_) => check(&GeneralName::DNSName(text)),
    }
}

/// Unlike in Java, a wildcard name counts as a DNS name. Otherwise it would bypass the constraints.
fn is_dns_name(text: &str) -> bool {
    text.split('.').all(|label| {
        label.starts_with(|first| first != '-')
            && label.chars().all(|one| one.is_ascii_alphanumeric() || matches!(one, '-' | '*'))
    })
}

fn allow_name(constraints: &NameConstraints<'_>, name: &GeneralName<'_>) -> bool {
    let permitted = constraints.permitted_subtrees.as_deref().unwrap_or_default();
    let excluded = constraints.excluded_subtrees.as_deref().unwrap_or_default();
    let mut own = of_kind(permitted, name).peekable();
    let is_permitted = own.peek().is_none() || own.any(|base| covers(base, name) == Some(true));
    is_permitted && of_kind(excluded, name).all(|base| covers(base, name) == Some(false))
}

fn of_kind<'a>(
    trees: &'a [GeneralSubtree<'a>],
    name: &'a GeneralName<'a>,
) -> impl Iterator<Item = &'a GeneralName<'a>> {
    let bases = trees.iter().map(|tree| &tree.base);
    bases.filter(move |base| discriminant(*base) == discriminant(name))
}

/// Whether a name is within a subtree. Returns `None` if the two cannot be compared, in which case
/// the certificate is rejected.
fn covers(base: &GeneralName<'_>, name: &GeneralName<'_>) -> Option<bool> {
    match (base, name) {
        (GeneralName::DNSName(base), GeneralName::DNSName(name)) => Some(
            base.is_empty() || covers_host(base, name) || covers_host(&format!(".{base}"), name),
        ),
        (GeneralName::RFC822Name(base), GeneralName::RFC822Name(name)) => {
            let host = name.rsplit_once('@').map_or(*name, |(_, host)| host);
            Some(base.eq_ignore_ascii_case(name) || covers_host(base, host))
        }
        (GeneralName::URI(base), GeneralName::URI(name)) => {
            Some(covers_host(base, Url::parse(name).ok()?.host_str()?))
        }
        (GeneralName::RegisteredID(base), GeneralName::RegisteredID(name)) => {
            (base == name).then_some(true)
        }
        (GeneralName::IPAddress(base), GeneralName::IPAddress(name)) => {
            let (network, mask) = base.split_at(base.len() / 2);
            let mut bytes = name.iter().zip(network).zip(mask);
            Some(name.len() == mask.len() && bytes.all(|((a, b), mask)| a & mask == *b))
        }
        (GeneralName::DirectoryName(base), GeneralName::DirectoryName(name)) => {
            Some(plain(name).starts_with(&plain(base)))
        }
        _ => None,
    }
}

/// A base that begins with a dot covers the hosts below that domain. Any other base covers one
/// host.
fn covers_host(base: &str, host: &str) -> bool {
    let (base, host) = (base.to_ascii_lowercase(), host.to_ascii_lowercase());
    if base.starts_with('.') { host.ends_with(&base) } else { host == base }
}
