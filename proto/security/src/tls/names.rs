//! The names in a certificate, and the rules by which Hadoop and ZooKeeper compare them with the
//! host of a connection.

use std::net::IpAddr;

use encoding_rs::UTF_16BE;
use rustls::{
    CertificateError,
    pki_types::{CertificateDer, ServerName},
};
use x509_parser::asn1_rs::Tag;
use x509_parser::parse_x509_certificate;
use x509_parser::{certificate::X509Certificate, extensions::GeneralName, x509::X509Name};

/// Second-level labels of country-code domains under which Hadoop's verifier rejects wildcards, as
/// in `*.co.uk`.
const PUBLIC_SECOND_LEVELS: [&str; 14] =
    ["ac", "co", "com", "ed", "edu", "go", "gouv", "gov", "info", "lg", "ne", "net", "or", "org"];

/// The rule for the host name in a certificate (`hadoop.ssl.hostname.verifier`).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum HostCheck {
    /// The certificate must name the host (`DEFAULT`, `STRICT`, `STRICT_IE6`).
    #[default]
    Named,
    /// The certificate must name the host, unless the host is localhost (`DEFAULT_AND_LOCALHOST`).
    NamedOrLocal,
    /// The host name is not checked (`ALLOW_ALL`).
    Anybody,
}

/// The number of domain levels that a `*` in a certificate matches.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Wildcard {
    /// Any number of levels: `*.example.com` also matches `a.b.example.com`.
    AnyDepth,
    /// Exactly one level (`STRICT`, `STRICT_IE6`).
    OneLevel,
}

/// The names in a certificate.
#[derive(Clone, Debug, Default)]
pub struct Names {
    /// The subjectAltNames that are DNS names.
    hosts: Vec<String>,
    /// The subjectAltNames that are IP addresses.
    addresses: Vec<IpAddr>,
    /// The most specific common name in the certificate's subject.
    common: Option<String>,
}

impl HostCheck {
    pub(super) fn check(
        self,
        names: &Names,
        host: &ServerName<'_>,
        wildcard: Wildcard,
    ) -> Result<(), CertificateError> {
        let text = host.to_str();
        let is_accepted = match self {
            Self::Anybody => true,
            Self::NamedOrLocal if is_local(&text) => true,
            Self::Named | Self::NamedOrLocal => {
                names.fit_hadoop(&text, wildcard == Wildcard::AnyDepth)
            }
        };
        if is_accepted { Ok(()) } else { Err(names.do_not_fit(host)) }
    }
}

impl Names {
    /// Returns the names in a certificate; `None` if the certificate is malformed.
    pub fn read(certificate: &CertificateDer<'_>) -> Option<Self> {
        parse(certificate).ok().map(|parsed| Self::in_certificate(&parsed))
    }

    pub(super) fn in_certificate(certificate: &X509Certificate<'_>) -> Self {
        let mut names = Self { common: common_name(certificate.subject()), ..Self::default() };
        for name in alternative_names(certificate) {
            match name {
                GeneralName::DNSName(name) => names.hosts.push((*name).to_owned()),
                GeneralName::IPAddress(bytes) => names.addresses.extend(address(bytes)),
                _ => {}
            }
        }
        names
    }

    pub(super) fn without_common_name(self) -> Self {
        Self { common: None, ..self }
    }

    /// Whether the common name is the only host name in the certificate.
    pub(super) fn are_common_alone(&self) -> bool {
        self.hosts.is_empty() && self.addresses.is_empty()
    }

    /// Whether the names match `host` by Java's HTTPS rule (`HostnameChecker`) or by Hadoop's rule
    /// (`SSLHostnameVerifier`). `HttpsURLConnection` tries both.
    fn fit_hadoop(&self, host: &str, any_depth: bool) -> bool {
        let host = host.strip_suffix('.').unwrap_or(host);
        let mut names = self.hosts.iter().chain(&self.common);
        self.fit_https(host)
            || names.any(|name| name.eq_ignore_ascii_case(host) || is_below(name, host, any_depth))
    }

    /// Java's own rule: an IP address needs an alternative name of that type, and the common name
    /// counts only if there is no DNS name.
    fn fit_https(&self, host: &str) -> bool {
        match host.parse() {
            Ok(address) => self.addresses.contains(&address),
            Err(_) if self.hosts.is_empty() => self.common.iter().any(|name| matches(name, host)),
            Err(_) => self.hosts.iter().any(|name| matches(name, host)),
        }
    }

    /// Whether the names match `host` by ZooKeeper's rule (`ZKHostnameVerifier`), in which the
    /// common name counts only if there are no other names. `host` may be a DNS name or an IP
    /// address.
    pub fn fit_zookeeper(&self, host: &str) -> bool {
        if self.are_common_alone() {
            return self.common.as_ref().is_some_and(|name| matches(name, host));
        }
        match host.parse() {
            Ok(address) => self.addresses.contains(&address),
            Err(_) => self.hosts.iter().any(|name| matches(name, host)),
        }
    }

    /// Returns the error for a host that matches none of the names.
    pub fn do_not_fit(&self, host: &ServerName<'_>) -> CertificateError {
        let addresses = self.addresses.iter().map(ToString::to_string);
        let names =
            self.hosts.iter().chain(&self.common).map(|name| name.escape_debug().to_string());
        let presented = names.chain(addresses).collect();
        CertificateError::NotValidForNameContext { expected: host.to_owned(), presented }
    }
}

pub(super) fn alternative_names<'a>(
    certificate: &'a X509Certificate<'a>,
) -> impl Iterator<Item = &'a GeneralName<'a>> {
    let names = certificate.subject_alternative_name().ok().flatten();
    names.into_iter().flat_map(|names| &names.value.general_names)
}

/// Returns the most specific common name, whatever its string type is.
pub(super) fn common_name(subject: &X509Name<'_>) -> Option<String> {
    let name = subject.iter_common_name().last()?;
    let bytes = name.as_slice();
    match name.attr_value().tag() {
        Tag::T61String => Some(bytes.iter().copied().map(char::from).collect()),
        Tag::BmpString => Some(UTF_16BE.decode_without_bom_handling(bytes).0.into_owned()),
        _ => name.as_str().ok().map(str::to_owned),
    }
}

fn address(bytes: &[u8]) -> Option<IpAddr> {
    let v4 = <[u8; 4]>::try_from(bytes).map(IpAddr::from);
    v4.or_else(|_| <[u8; 16]>::try_from(bytes).map(IpAddr::from)).ok()
}

fn is_local(host: &str) -> bool {
    matches!(host, "localhost" | "localhost.localdomain" | "127.0.0.1" | "::1")
}

/// Whether a name in a certificate matches a host. A `*` matches any characters within the first
/// label of a DNS name, and never a part of an IP address.
fn matches(name: &str, host: &str) -> bool {
    let (name, host) = (name.to_ascii_lowercase(), host.to_ascii_lowercase());
    let Some((before, after)) = name.split_once('*') else { return name == host };
    let within = host.strip_prefix(before).and_then(|rest| rest.strip_suffix(after));
    after.contains('.')
        && host.parse::<IpAddr>().is_err()
        && within.is_some_and(|within| !format!("{before}{within}").contains('.'))
}

/// Whether a host matches a wildcard by the rule of Hadoop's verifier.
fn is_below(name: &str, host: &str, any_depth: bool) -> bool {
    let (name, host) = (name.to_ascii_lowercase(), host.to_ascii_lowercase());
    let Some(domain) = name.strip_prefix("*.") else { return false };
    let (second_level, top_level) = domain.rsplit_once('.').unwrap_or(("", domain));
    let is_numeric = top_level.starts_with(|first: char| first.is_ascii_digit());
    let is_public = top_level.len() == 2 && PUBLIC_SECOND_LEVELS.contains(&second_level);
    let labels = host.strip_suffix(domain).and_then(|labels| labels.strip_suffix('.'));
    !is_numeric && !is_public && labels.is_some_and(|labels| any_depth || !labels.contains('.'))
}

pub(super) fn parse<'a>(
    certificate: &'a CertificateDer<'_>,
) -> Result<X509Certificate<'a>, CertificateError> {
    let parsed = parse_x509_certificate(certificate);
    parsed.map(|(_, parsed)| parsed).map_err(|_| CertificateError::BadEncoding)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_wildcard_matches_one_name_component() {
        for (name, host) in [
            ("JN1.example.com", "jn1.example.com"),
            ("*.example.com", "jn1.Example.com"),
            ("jn*.example.com", "jn1.example.com"),
        ] {
            assert!(matches(name, host), "{name} {host}");
        }
        for (name, host) in [
            ("*.example.com", "a.jn1.example.com"),
            ("*.example.com", "example.com"),
            ("jn*.example.com", "nn1.example.com"),
            ("a.*.com", "a.example.com"),
            ("*", "jn1"),
            ("*com", "example.com"),
            ("jn1", "jn1.example.com"),
        ] {
            assert!(!matches(name, host), "{name} {host}");
        }
    }

    #[test]
    fn hadoop_and_zookeeper_have_rules_of_their_own() {
        let of = |hosts: &[&str], addresses: &[&str], common: Option<&str>| Names {
            hosts: hosts.iter().map(|name| (*name).to_owned()).collect(),
            addresses: addresses.iter().map(|address| address.parse().unwrap()).collect(),
            common: common.map(str::to_owned),
        };
        let wide = of(&["*.example.com"], &[], None);
        assert!(wide.fit_hadoop("a.b.example.com", true));
        assert!(!wide.fit_hadoop("a.b.example.com", false));
        let both = of(&["jn1"], &["10.0.0.1"], Some("jn2"));
        for (host, hadoop, zookeeper) in [
            ("jn1", true, true),
            ("10.0.0.1", true, true),
            ("jn2", true, false),
            ("jn3", false, false),
            ("10.0.0.2", false, false),
        ] {
            let found = (both.fit_hadoop(host, true), both.fit_zookeeper(host));
            assert_eq!(found, (hadoop, zookeeper), "{host}");
        }
        let common = of(&[], &[], Some("10.0.0.1"));
        assert!(common.fit_hadoop("10.0.0.1", true) && common.fit_zookeeper("10.0.0.1"));
    }
}
