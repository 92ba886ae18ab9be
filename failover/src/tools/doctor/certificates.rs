use std::path::Path;

use hadoop_common::tls::{IdentitySource, TrustSource, Weakness};

use super::Finding;
use crate::settings::{TlsFiles, ZooKeeperSettings};

/// Checks the TLS certificates for ZooKeeper. Java accepts many certificates that other TLS
/// libraries reject as too weak. Unusable certificates are reported by the check of the ZooKeeper
/// servers.
pub(super) fn check(zookeeper: &ZooKeeperSettings) -> Vec<Finding> {
    let Some(TlsFiles { keystore, truststore }) = &zookeeper.tls else { return Vec::new() };
    let passwords = Default::default;
    let identity = IdentitySource::KeyStore { path: keystore.clone(), passwords: passwords() };
    let trust = TrustSource { path: truststore.clone(), passwords: passwords() };
    let identity = identity.weakness().map(|weakness| finding(keystore, weakness));
    let trust = trust.weakness().map(|weakness| finding(truststore, weakness));
    identity.into_iter().chain(trust).collect()
}

fn finding(path: &Path, weakness: Option<Weakness>) -> Finding {
    const AREA: &str = "security";
    match weakness {
        Some(Weakness { found, remedy }) => Finding::doubtful(AREA, path.display(), found, remedy),
        None => Finding::good(AREA, path.display(), "no weak certificates found"),
    }
}
