//! Checks that the host names in a configuration resolve on this host.

use std::{
    collections::BTreeMap,
    io,
    net::{IpAddr, ToSocketAddrs},
    sync::mpsc,
    thread,
    time::{Duration, Instant},
};

use super::finding::Finding;

const AREA: &str = "names";

/// Host names, each with the roles for which the configuration uses it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Hosts(BTreeMap<String, Vec<String>>);

impl Hosts {
    /// Records that the configuration uses a host for the role `what`.
    pub fn add(&mut self, host: &str, what: impl Into<String>) {
        let (uses, what) = (self.0.entry(host.to_owned()).or_default(), what.into());
        if !uses.contains(&what) {
            uses.push(what);
        }
    }

    /// Returns a finding for each host. The lookups run concurrently, and block for at most
    /// `timeout`.
    pub fn check(self, timeout: Duration) -> Vec<Finding> {
        let deadline = Instant::now() + timeout;
        let pending = self.0.into_iter().map(|(host, uses)| {
            let (answer, answered) = mpsc::channel();
            let name = host.clone();
            // A lookup cannot be cancelled, so its thread may outlive this call.
            thread::spawn(move || answer.send(addresses_of(&name)));
            (host, uses.join(", "), answered)
        });
        let pending: Vec<_> = pending.collect();
        let results = pending.into_iter().map(|(host, what, answered)| {
            (host, what, answered.recv_timeout(deadline.saturating_duration_since(Instant::now())))
        });
        let results: Vec<_> = results.collect();
        let mut all = results.iter().flat_map(|(_, _, result)| result).flatten().flatten();
        let has_other_hosts = all.any(|ip| !ip.is_loopback() && !ip.is_unspecified());
        let rows = results.into_iter().map(|(host, what, result)| match result {
            Ok(Ok(addresses))
                if has_other_hosts && addresses.first().is_some_and(IpAddr::is_loopback) =>
            {
                let found = format!(
                    "{} ({what}) is a loopback address; other hosts can connect only if the daemon \
                     binds another address",
                    addresses[0]
                );
                Finding::unknown(AREA, &host, found)
            }
            Ok(Ok(addresses)) => good(&host, &what, &addresses),
            Ok(Err(error)) => bad(&host, &what, &error.to_string()),
            Err(_) => bad(&host, &what, &format!("no response within {timeout:?}")),
        });
        rows.collect()
    }
}

fn addresses_of(host: &str) -> io::Result<Vec<IpAddr>> {
    let mut addresses: Vec<_> = (host, 0).to_socket_addrs()?.map(|found| found.ip()).collect();
    addresses.dedup();
    Ok(addresses)
}

fn good(host: &str, what: &str, addresses: &[IpAddr]) -> Finding {
    let shown: Vec<_> = addresses.iter().map(ToString::to_string).collect();
    Finding::good(AREA, host, format!("{} ({what})", shown.join(", ")))
}

fn bad(host: &str, what: &str, why: &str) -> Finding {
    Finding::bad(
        AREA,
        host,
        format!("does not resolve ({what}): {why}"),
        format!("add {host} to DNS or to /etc/hosts on every host, or correct the name"),
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::checks::finding::Verdict;

    #[test]
    fn each_host_is_a_row_with_its_uses() {
        let mut hosts = Hosts::default();
        for what in ["nn1", "web of nn1", "nn1"] {
            hosts.add("127.0.0.1", what);
        }
        hosts.add("no-such-host.invalid", "JournalNode");
        let rows = hosts.check(Duration::from_secs(10));
        assert_eq!(rows[0].found, "127.0.0.1 (nn1, web of nn1)");
        assert_eq!(rows[1].verdict, Verdict::Bad, "{rows:?}");
        assert!(rows[1].found.starts_with("does not resolve (JournalNode): "), "{rows:?}");
    }
}
