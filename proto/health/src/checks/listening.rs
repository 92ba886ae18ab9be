//! Checks whether a daemon can listen on its configured addresses.

use std::io::ErrorKind::{AddrInUse, AddrNotAvailable, PermissionDenied};
use std::net::SocketAddr;

use hadoop_conf::Configuration;
use hadoop_process::host::ports::{Daemon, Kind, Obstacle, try_bind};

use super::finding::Finding;

const AREA: &str = "ports";

/// Checks the address that `key` sets. It is not a problem if the daemon itself listens there.
pub fn check(daemon: Daemon, conf: &Configuration, key: &str, address: SocketAddr) -> Finding {
    let Err(error) = try_bind(address) else {
        return Finding::good(AREA, key, format!("{address} is free"));
    };
    let Obstacle { owner, reason, remedy } = Obstacle::of(daemon, address, &error);
    let found = match error.kind() {
        AddrInUse | AddrNotAvailable | PermissionDenied => format!("{address}: {reason}"),
        _ => format!("{address}: {reason} ({error})"),
    };
    match owner.as_ref().map(|owner| owner.kind(daemon)) {
        Some(Some(Kind::Ours)) => Finding::good(AREA, key, found),
        // The owner of the port may be this daemon, running as another user.
        Some(None) => Finding::unknown(AREA, key, found),
        // Do not suggest another port, because this daemon would then run alongside Hadoop's
        // daemon.
        Some(Some(Kind::Javas)) => Finding::bad(AREA, key, found, remedy),
        _ => {
            let remedy = format!("{remedy}, or change {key}; {}", conf.advice_on(key));
            Finding::bad(AREA, key, found, remedy)
        }
    }
}

#[cfg(test)]
mod tests {
    use std::net::TcpListener;

    use hadoop_conf::Environment;
    use hadoop_process::host::ports::JOURNALNODE;

    use super::*;
    use crate::checks::finding::Verdict;

    #[test]
    fn a_port_used_by_another_process_is_an_error() {
        let conf = Configuration::empty(Environment::empty());
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = listener.local_addr().unwrap();
        let check = |address| check(JOURNALNODE, &conf, "dfs.journalnode.rpc-address", address);
        let taken = check(address);
        assert_eq!(taken.verdict, Verdict::Bad, "{taken:?}");
        let remedy = taken.remedy.unwrap();
        assert!(remedy.contains("or change dfs.journalnode.rpc-address; "), "{remedy}");
        assert_eq!(check(([127, 0, 0, 2], address.port()).into()).verdict, Verdict::Good);
    }
}
