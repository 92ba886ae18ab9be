use std::{
    fmt, io,
    net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, ToSocketAddrs},
    str::FromStr,
};

use itertools::Itertools;

use super::advice::look_alike;
use super::values::java_trim;

/// An unresolved host and a port. An IPv6 address is stored without brackets.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct HostPort {
    /// Host name or address.
    pub host: String,
    /// The port. An omitted port takes the caller's default, which may be 0 (any free port).
    pub port: u16,
}

/// An address that Hadoop's `NetUtils.createSocketAddr` would reject.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{text:?} is not a valid host:port address: {}", visible_reason(.text, .reason))]
pub struct HostPortError {
    /// The text that was read.
    pub text: String,
    /// Why the text was rejected.
    pub reason: &'static str,
}

/// Returns the reason, or describes a look-alike character if the text contains one.
fn visible_reason(text: &str, reason: &str) -> String {
    look_alike(text)
        .map_or_else(|| reason.to_owned(), |found| format!("the address contains {found}"))
}

impl HostPort {
    /// Reads `host`, `host:port`, `[v6]:port` or `scheme://host:port/path`; nothing is resolved.
    /// Without a port, or with an empty one, the port is `default_port`.
    /// Java: `NetUtils.createSocketAddr`.
    pub fn parse(text: &str, default_port: u16) -> Result<HostPort, HostPortError> {
        let trimmed = java_trim(text);
        let reject = |reason| HostPortError { text: trimmed.to_owned(), reason };
        let authority = authority_of(trimmed)
            .ok_or_else(|| reject("an address with a path must also have a scheme"))?;
        let address = authority.rsplit_once('@').map_or(authority, |(_user, address)| address);
        let (host, port) = split_port(address).map_err(reject)?;
        let port = match port {
            "" => default_port,
            digits => parse_port(digits)
                .ok_or_else(|| reject("the port is not a number from 0 to 65535"))?,
        };
        let host = ipv4_address(host).map_or_else(|| host.to_owned(), |ip| ip.to_string());
        Ok(HostPort { host, port })
    }

    /// Whether this is a wildcard address (`0.0.0.0` or `::`).
    pub fn is_wildcard(&self) -> bool {
        IpAddr::from_str(&self.host).is_ok_and(|ip| ip.is_unspecified())
    }

    /// Resolves the address to the socket address on which a server should listen. Blocks.
    pub fn listen_address(&self) -> io::Result<SocketAddr> {
        let addresses = (self.host.as_str(), self.port).to_socket_addrs()?;
        prefer_ipv4(addresses)
            .ok_or_else(|| io::Error::other("the host name does not resolve to any address"))
    }
}

/// Prefers the first IPv4 address. Hadoop's scripts start Java with IPv4 only, so `hdfs haadmin`
/// would not find a server on an IPv6 address. Java: `InetAddress.getByName`.
fn prefer_ipv4(addresses: impl Iterator<Item = SocketAddr>) -> Option<SocketAddr> {
    addresses.min_by_key(SocketAddr::is_ipv6)
}

impl fmt::Display for HostPort {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.host.contains(':') {
            true => write!(f, "[{}]:{}", self.host, self.port),
            false => write!(f, "{}:{}", self.host, self.port),
        }
    }
}

fn authority_of(text: &str) -> Option<&str> {
    match text.split_once("://") {
        Some((_scheme, rest)) => rest.split(['/', '?', '#']).next(),
        None => (!text.contains('/')).then_some(text),
    }
}

fn split_port(address: &str) -> Result<(&str, &str), &'static str> {
    if let Some(rest) = address.strip_prefix('[') {
        let (host, after) = rest.split_once(']').ok_or("the closing ']' is missing")?;
        Ipv6Addr::from_str(host).map_err(|_| "the text in brackets is not an IPv6 address")?;
        let port = if after.is_empty() { Some("") } else { after.strip_prefix(':') };
        return Ok((host, port.ok_or("the closing ']' may only be followed by :port")?));
    }
    let (host, port) = address.split_once(':').unwrap_or((address, ""));
    match is_host(host) {
        true => Ok((host, port)),
        false => {
            Err("the host must be an IPv6 address in brackets, or contain only letters, digits, \
                 '-' and '.' (no '_')")
        }
    }
}

/// Whether the text is a `host` as defined by RFC 2396, which `java.net.URI` implements. Labels
/// must not begin or end with `-`. If there are several labels, the last must begin with a letter,
/// unless the host is an IPv4 address.
fn is_host(host: &str) -> bool {
    if ipv4_address(host).is_some() {
        return true;
    }
    let labels: Vec<&str> = host.strip_suffix('.').unwrap_or(host).split('.').collect();
    let top_is_alphabetic =
        labels.last().is_some_and(|top| top.starts_with(|c: char| c.is_ascii_alphabetic()));
    labels.iter().all(|label| is_label(label)) && (labels.len() == 1 || top_is_alphabetic)
}

/// Parses an IPv4 address as Java does: a number with a leading zero is decimal.
fn ipv4_address(host: &str) -> Option<Ipv4Addr> {
    let octet = |digits| u8::try_from(parse_port(digits)?).ok();
    let [a, b, c, d] = host.split('.').collect_array()?;
    Some(Ipv4Addr::new(octet(a)?, octet(b)?, octet(c)?, octet(d)?))
}

fn is_label(label: &str) -> bool {
    !label.is_empty()
        && !label.starts_with('-')
        && !label.ends_with('-')
        && label.bytes().all(|b| b.is_ascii_alphanumeric() || b == b'-')
}

fn parse_port(digits: &str) -> Option<u16> {
    digits.bytes().all(|b| b.is_ascii_digit()).then(|| digits.parse().ok()).flatten()
}

/// The default JournalNode port in a `qjournal://` address.
const DEFAULT_PORT: u16 = 8485;

/// An address of a shared edit log: `qjournal://node1:8485;node2:8485;node3:8485/journal`. Names
/// are not resolved here. Java: `Util.getAddressesList`, `QuorumJournalManager.parseJournalId`.
#[derive(Debug, Clone, PartialEq, Eq, derive_more::Display)]
#[display("qjournal://{}/{journal_id}", journal_nodes.iter().join(";"))]
pub struct QuorumJournalUri {
    /// The JournalNodes, in the order written. Hadoop only warns if their number is even.
    pub journal_nodes: Vec<HostPort>,
    /// The journal ID, which by convention is the name of the nameservice.
    pub journal_id: String,
}

/// The reason why a string is not a valid `qjournal://` address.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum QuorumJournalUriError {
    /// The scheme is missing or is not `qjournal`.
    #[error("{text:?} does not begin with qjournal://")]
    Scheme {
        /// The text that was read.
        text: String,
    },
    /// There is no JournalNode between `//` and `/`.
    #[error(
        "{text:?} does not list any JournalNodes: expected \
         qjournal://host1:8485;host2:8485;host3:8485/journal"
    )]
    NoJournalNodes {
        /// The text that was read.
        text: String,
    },
    /// One of the semicolon-separated addresses is invalid.
    #[error("invalid JournalNode address in {text:?}: {source} (separate JournalNodes with ';')")]
    Address {
        /// The text that was read.
        text: String,
        /// The invalid address and the reason why it was rejected.
        source: HostPortError,
    },
    /// There is no journal ID after the addresses.
    #[error("{text:?} does not include a journal ID: expected qjournal://…/journal")]
    NoJournalId {
        /// The text that was read.
        text: String,
    },
    /// The journal ID is invalid, so JournalNodes would reject it.
    #[error(
        "invalid journal ID {journal_id:?} in {text:?}: the ID must not contain '/' or '%' or \
         begin with '.'"
    )]
    BadJournalId {
        /// The text that was read.
        text: String,
        /// The invalid journal ID.
        journal_id: String,
    },
}

impl QuorumJournalUri {
    /// Reads the value of `dfs.namenode.shared.edits.dir`.
    pub fn parse(text: &str) -> Result<QuorumJournalUri, QuorumJournalUriError> {
        let text = java_trim(text);
        let owned = || text.to_owned();
        let rest =
            after_scheme(text).ok_or_else(|| QuorumJournalUriError::Scheme { text: owned() })?;
        let rest = rest.split(['?', '#']).next().unwrap_or_default();
        let (authority, path) = rest.split_once('/').unwrap_or((rest, ""));
        let journal_nodes = parse_authority(authority)
            .map_err(|source| QuorumJournalUriError::Address { text: owned(), source })?;
        if journal_nodes.is_empty() {
            return Err(QuorumJournalUriError::NoJournalNodes { text: owned() });
        }
        let journal_id = check_journal_id(path, text)?;
        Ok(QuorumJournalUri { journal_nodes, journal_id })
    }
}

fn after_scheme(text: &str) -> Option<&str> {
    let (scheme, rest) = text.split_once("://")?;
    scheme.eq_ignore_ascii_case("qjournal").then_some(rest)
}

fn parse_authority(authority: &str) -> Result<Vec<HostPort>, HostPortError> {
    let addresses = authority.split(';').map(java_trim).filter(|address| !address.is_empty());
    addresses.map(|address| HostPort::parse(address, DEFAULT_PORT)).collect()
}

fn check_journal_id(path: &str, text: &str) -> Result<String, QuorumJournalUriError> {
    let text = text.to_owned();
    if path.is_empty() {
        return Err(QuorumJournalUriError::NoJournalId { text });
    }
    let journal_id = path.to_owned();
    match path.starts_with('.') || path.contains(['/', '%']) {
        true => Err(QuorumJournalUriError::BadJournalId { text, journal_id }),
        false => Ok(journal_id),
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    /// The expected values come from Hadoop 3.4.3's `NetUtils.createSocketAddr(text, 9)`, except
    /// that Java keeps the brackets of an IPv6 host.
    #[test]
    fn addresses_are_read_as_java_reads_them() {
        let rows: [(&str, Option<(&str, u16)>); 25] = [
            ("h:1", Some(("h", 1))),
            ("h", Some(("h", 9))),
            (" h:1 ", Some(("h", 1))),
            ("h:", Some(("h", 9))),
            ("0.0.0.0:0", Some(("0.0.0.0", 0))),
            ("[::1]:8485", Some(("::1", 8485))),
            ("[::1]", Some(("::1", 9))),
            ("::1", None),
            ("h_1:1", None),
            ("h:65535", Some(("h", 65535))),
            ("h:65536", None),
            ("h:-1", None),
            ("hdfs://h:1/p", Some(("h", 1))),
            ("hdfs://h", Some(("h", 9))),
            ("h:1/p", None),
            ("u@h:1", Some(("h", 1))),
            ("", None),
            ("h:x", None),
            ("h h:1", None),
            ("1.2.3:4", None),
            ("h.:1", Some(("h.", 1))),
            ("-h:1", None),
            ("1h:1", Some(("1h", 1))),
            ("h.1:1", None),
            (":1", None),
        ];
        for (text, address) in rows {
            let read = HostPort::parse(text, 9).ok();
            let expected = address.map(|(host, port)| HostPort { host: host.to_owned(), port });
            assert_eq!(read, expected, "{text:?}");
        }
    }

    #[test]
    fn wildcards_are_recognized_and_ipv6_is_shown_in_brackets() {
        let any = HostPort::parse("[::]:8485", 0).unwrap();
        assert!(any.is_wildcard());
        assert_eq!(any.to_string(), "[::]:8485");
        assert!(!HostPort::parse("node1:8485", 0).unwrap().is_wildcard());
    }

    #[test]
    fn a_server_listens_where_java_looks_for_it() {
        let choice = |text: &str| {
            let addresses = text.split(' ').map(|address| address.parse().unwrap());
            prefer_ipv4(addresses).unwrap().to_string()
        };
        assert_eq!(choice("[fd00::1]:1 10.0.0.1:1 10.0.0.2:1"), "10.0.0.1:1");
        assert_eq!(choice("[fd00::1]:1 [fd00::2]:1"), "[fd00::1]:1");
    }

    proptest! {
        #[test]
        fn no_text_makes_it_panic(text in "(://|[\\[\\]:@/.é_ h1-]){0,16}") {
            let _ = HostPort::parse(&text, 1);
        }
    }

    #[test]
    fn addresses_keep_their_order_and_default_to_8485() {
        let text = " qjournal://node1;node2:18485; node3:8485/nsd1907 ";
        let uri = QuorumJournalUri::parse(text).unwrap();
        assert_eq!(uri.to_string(), "qjournal://node1:8485;node2:18485;node3:8485/nsd1907");
        assert_eq!(uri.journal_nodes[1], HostPort { host: "node2".to_owned(), port: 18485 });
    }

    #[test]
    fn each_mistake_has_its_own_error() {
        use QuorumJournalUriError as E;
        let error = |text: &str| QuorumJournalUri::parse(text).unwrap_err();
        assert!(matches!(error("file:///edits"), E::Scheme { .. }));
        assert!(matches!(error("node1:8485/j"), E::Scheme { .. }));
        assert!(matches!(error("qjournal:///j"), E::NoJournalNodes { .. }));
        assert!(matches!(error("qjournal://n1;n2:x/j"), E::Address { .. }));
        assert!(matches!(error("qjournal://n1,n2/j"), E::Address { .. }));
        let full_width = error("qjournal://n1:8485；n2:8485/j").to_string();
        assert!(
            full_width.contains("the address contains '；' (U+FF1B) instead of ';'"),
            "{full_width}"
        );
        assert!(matches!(error("qjournal://n1"), E::NoJournalId { .. }));
        assert!(matches!(error("qjournal://n1/"), E::NoJournalId { .. }));
        assert!(matches!(error("qjournal://n1/a/b"), E::BadJournalId { .. }));
        assert!(matches!(error("qjournal://n1/.."), E::BadJournalId { .. }));
    }

    proptest! {
        #[test]
        fn no_text_makes_a_journal_uri_panic(text in "(qjournal|://|[;:/.%?é h8]){0,16}") {
            let _ = QuorumJournalUri::parse(&text);
        }
    }
}
