use std::net::SocketAddr;
use std::time::Duration;

use hadoop_ipc::net::Destination;

use crate::fence::methods::SSH_PORT;

/// An SSH target and the address at which it is reachable. Without this address, ssh would resolve
/// the name again and try each address in sequence, with the full login timeout for each.
#[derive(Debug)]
pub(super) struct SshTarget<'a> {
    pub(super) host: &'a str,
    pub(super) port: u16,
    /// `None` if ssh resolves the host itself.
    address: Option<SocketAddr>,
}

/// The name under which ssh looks up the host key in `known_hosts`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum KnownAs {
    /// `[host]:port`, or just `host` if the port is the default.
    HostAndPort,
    /// The host name without the port. On a nonstandard port, ssh normally falls back to this form,
    /// but not if `HostKeyAlias` is set.
    Host,
}

impl<'a> SshTarget<'a> {
    /// Lets ssh resolve the host, because its configuration may name another host or a proxy.
    pub(super) fn found_by_ssh(host: &'a str, port: u16) -> Self {
        Self { host, port, address: None }
    }

    /// Finds an address that accepts connections. If the host has only one address, it is not
    /// tested.
    pub(super) async fn reach(
        host: &'a str,
        there: &Destination,
        port: u16,
        limit: Duration,
    ) -> Result<Self, String> {
        let address = match there.addresses() {
            [only] => Ok(*only),
            _ => there.connect(limit).await.and_then(|stream| stream.peer_addr()),
        };
        let address = address.map_err(|error| error.to_string())?;
        Ok(Self { host, port, address: Some(address).filter(|address| is_other(host, *address)) })
    }

    /// Whether the host key may also be listed under the plain host name, without the port.
    pub(super) fn has_second_name(&self) -> bool {
        self.address.is_some() && self.port != SSH_PORT
    }

    /// Returns the settings for `ssh -o`. The host key is still looked up by host name, not by
    /// address.
    pub(super) fn settings(&self, known_as: KnownAs) -> Vec<String> {
        let Some(address) = self.address else { return Vec::new() };
        let host = self.host.to_lowercase();
        let name = match known_as {
            KnownAs::HostAndPort if self.port != SSH_PORT => format!("[{host}]:{}", self.port),
            _ => host,
        };
        vec![format!("HostName={}", address.ip()), format!("HostKeyAlias={name}")]
    }
}

/// Whether ssh should connect to `address` instead of `host`. Returns false if `host` already is
/// that address, or if the address is link-local (`fe80::1%eth0`) and would lose its scope.
fn is_other(host: &str, address: SocketAddr) -> bool {
    let is_of_link = matches!(address, SocketAddr::V6(address) if address.scope_id() != 0);
    !is_of_link && host != address.ip().to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn host_key_is_looked_up_by_name_when_connecting_by_address() {
        let place = |host, port| SshTarget {
            host,
            port,
            address: Some(([10, 0, 0, 1], port).into()).filter(|at| is_other(host, *at)),
        };
        let settings = |place: &SshTarget<'_>, known_as| place.settings(known_as).join(" ");
        let (standard, other) = (place("NN01", 22), place("nn01", 2222));
        let expected = "HostName=10.0.0.1 HostKeyAlias=nn01";
        assert_eq!(settings(&standard, KnownAs::HostAndPort), expected);
        assert_eq!(settings(&other, KnownAs::Host), expected);
        let with_port = "HostName=10.0.0.1 HostKeyAlias=[nn01]:2222";
        assert_eq!(settings(&other, KnownAs::HostAndPort), with_port);
        assert_eq!((standard.has_second_name(), other.has_second_name()), (false, true));
        let literal = place("10.0.0.1", 2222);
        assert!(literal.settings(KnownAs::Host).is_empty() && !literal.has_second_name());
    }
}
