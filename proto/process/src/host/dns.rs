//! Confirms that a name does not exist.
//!
//! glibc reports the result of the last source in `/etc/nsswitch.conf`. With `hosts: files dns
//! myhostname`, the default of RHEL, or with `hosts: dns files`, a DNS outage is therefore reported
//! as "no such name". Only the response code of a DNS server distinguishes an outage from a
//! nonexistent name.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, UdpSocket};
use std::time::Duration;
use std::{fs, io};

use itertools::Itertools;
use simple_dns::{CLASS, Name, Packet, PacketFlag, Question, RCODE, TYPE, header_buffer};

const REPLY_TIMEOUT: Duration = Duration::from_secs(2);
const DNS_PORT: u16 = 53;

/// The maximum number of name servers that glibc uses.
const MAX_SERVERS: usize = 3;

/// Whether a "no such name" result for a host name is definitive, rather than caused by a DNS
/// outage. Blocks.
pub fn is_name_absent(name: &str) -> bool {
    is_absent(name, TYPE::A)
}

/// Whether a "no such name" result for a reverse lookup is definitive. Blocks.
pub(crate) fn is_reverse_name_absent(address: IpAddr) -> bool {
    is_absent(&reverse_name(address), TYPE::PTR)
}

fn is_absent(name: &str, record_type: TYPE) -> bool {
    let read = |path| fs::read_to_string(path).unwrap_or_default();
    if !hides_dns_failures(&read("/etc/nsswitch.conf")) {
        return true;
    }
    let own_name = rustix::system::uname().nodename().to_string_lossy().into_owned();
    let conf = ResolverConf::parse(&read("/etc/resolv.conf"), &own_name);
    conf.candidates(name).iter().all(|candidate| {
        let mut replies = conf.servers.iter().map(|server| query(*server, candidate, record_type));
        replies.find_map(Result::ok) == Some(Reply::Absent)
    })
}

/// Whether another source of host names follows `dns`.
fn hides_dns_failures(nsswitch: &str) -> bool {
    let sources = lines(nsswitch).filter_map(|line| line.strip_prefix("hosts:"));
    sources.flat_map(str::split_whitespace).skip_while(|source| *source != "dns").count() > 1
}

fn lines(text: &str) -> impl Iterator<Item = &str> {
    text.lines().filter_map(|line| line.split(['#', ';']).next()).map(str::trim)
}

fn reverse_name(address: IpAddr) -> String {
    match address {
        IpAddr::V4(address) => format!("{}.in-addr.arpa.", address.octets().iter().rev().join(".")),
        IpAddr::V6(address) => {
            format!("{}.ip6.arpa.", format!("{:032x}", address.to_bits()).chars().rev().join("."))
        }
    }
}

/// The name servers and the search domains of `/etc/resolv.conf`.
struct ResolverConf {
    servers: Vec<SocketAddr>,
    domains: Vec<String>,
}

impl ResolverConf {
    /// Parses `resolv.conf`. The name server defaults to the local host, and the search domain
    /// defaults to the domain of `own_name`.
    fn parse(text: &str, own_name: &str) -> Self {
        let (conf, _) = resolv_conf::Config::parse_with_errors(text.as_bytes());
        let mut servers: Vec<IpAddr> = conf.nameservers.iter().map(Into::into).collect();
        let mut domains: Vec<_> = conf.get_last_search_or_domain().map(String::as_str).collect();
        if domains.is_empty() {
            domains.extend(own_name.split_once('.').map(|(_, domain)| domain));
        }
        if servers.is_empty() {
            servers.push(Ipv4Addr::LOCALHOST.into());
        }
        let servers = servers.into_iter().take(MAX_SERVERS).map(|one| (one, DNS_PORT).into());
        let domains = domains.into_iter().filter(|domain| *domain != ".").map(str::to_owned);
        Self { servers: servers.collect(), domains: domains.collect() }
    }

    /// Returns the fully qualified names that a name may stand for.
    fn candidates(&self, name: &str) -> Vec<String> {
        let domains = self.domains.iter().filter(|_| !name.ends_with('.'));
        let mut names: Vec<_> = domains.map(|domain| format!("{name}.{domain}")).collect();
        // Some name servers always fail a query for a single label.
        if name.contains('.') || names.is_empty() {
            names.push(name.to_owned());
        }
        names
    }
}

#[derive(Debug, PartialEq, Eq)]
enum Reply {
    Exists,
    Absent,
}

/// Sends one query, and reads only the header of the reply. A response code such as `SERVFAIL` is
/// an error.
fn query(server: SocketAddr, name: &str, record_type: TYPE) -> io::Result<Reply> {
    let mut message = Packet::new_query(rand::random());
    message.set_flags(PacketFlag::RECURSION_DESIRED);
    let name = Name::new(name).map_err(io::Error::other)?;
    message.questions.push(Question::new(name, record_type.into(), CLASS::IN.into(), false));
    let any: IpAddr =
        if server.is_ipv4() { Ipv4Addr::UNSPECIFIED.into() } else { Ipv6Addr::UNSPECIFIED.into() };
    let socket = UdpSocket::bind((any, 0))?;
    socket.connect(server)?;
    socket.set_read_timeout(Some(REPLY_TIMEOUT))?;
    socket.send(&message.build_bytes_vec().map_err(io::Error::other)?)?;
    let mut header = [0; 12];
    let length = socket.recv(&mut header)?;
    parse_reply(&header[..length], message.id()).ok_or_else(|| io::ErrorKind::InvalidData.into())
}

fn parse_reply(header: &[u8], id: u16) -> Option<Reply> {
    let has_answers = header_buffer::answers(header).ok()? > 0;
    let is_truncated = header_buffer::has_flags(header, PacketFlag::TRUNCATION).ok()?;
    match header_buffer::rcode(header).ok().filter(|_| header_buffer::id(header) == Ok(id))? {
        RCODE::NoError if has_answers || is_truncated => Some(Reply::Exists),
        RCODE::NoError | RCODE::NameError => Some(Reply::Absent),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_source_after_dns_hides_its_failures() {
        for (text, hides) in [
            ("hosts:      files dns myhostname\n", true),
            ("passwd: files\nhosts: dns files\n", true),
            ("hosts: files dns # myhostname\nnetworks: files\n", false),
            ("#hosts: dns files\nhosts: files\n", false),
            ("", false),
        ] {
            assert_eq!(hides_dns_failures(text), hides, "{text}");
        }
    }

    #[test]
    fn a_name_is_searched_in_every_domain() {
        let conf = ResolverConf::parse("domain old\nsearch a b\nnameserver ::1\n", "host.own");
        assert_eq!(conf.servers, ["[::1]:53".parse().unwrap()]);
        assert_eq!(conf.candidates("nn1"), ["nn1.a", "nn1.b"]);
        assert_eq!(conf.candidates("nn1.c"), ["nn1.c.a", "nn1.c.b", "nn1.c"]);
        assert_eq!(conf.candidates("nn1.c."), ["nn1.c."]);
        assert_eq!(ResolverConf::parse("", "host.own").candidates("nn1"), ["nn1.own"]);
        assert_eq!(ResolverConf::parse("search .", "host.own").candidates("nn1"), ["nn1"]);
    }

    #[test]
    fn only_a_negative_reply_confirms_that_a_name_is_absent() {
        let reply = |flags, code, answers| {
            parse_reply(&[7, 7, flags, code, 0, 1, 0, answers, 0, 0, 0, 0], 0x0707)
        };
        assert_eq!(reply(0x81, 0x83, 0), Some(Reply::Absent));
        assert_eq!(reply(0x81, 0x80, 0), Some(Reply::Absent));
        assert_eq!(reply(0x81, 0x80, 1), Some(Reply::Exists));
        assert_eq!(reply(0x83, 0x80, 0), Some(Reply::Exists));
        assert_eq!(reply(0x81, 0x82, 0), None);
        assert_eq!(parse_reply(&[7, 8, 0x81, 0x83, 0, 1, 0, 0, 0, 0, 0, 0], 0x0707), None);
        assert_eq!(parse_reply(&[7, 7, 0x81], 0x0707), None);
    }

    #[test]
    fn reverse_names_begin_with_the_last_digit() {
        assert_eq!(reverse_name("10.0.0.1".parse().unwrap()), "1.0.0.10.in-addr.arpa.");
        let expected = format!("1.{}d.f.ip6.arpa.", "0.".repeat(29));
        assert_eq!(reverse_name("fd00::1".parse().unwrap()), expected);
    }
}
