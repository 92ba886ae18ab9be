use std::path::Path;

use hadoop_security::tls::{IdentitySource, TrustSource, Weakness};

use super::Finding;
use crate::settings::{ControllerSettings, StorePasswords, TlsFiles};

/// Checks the TLS certificates for ZooKeeper. Java accepts many certificates that other TLS
/// libraries reject as too weak. Unusable certificates are reported by the check of the ZooKeeper
/// servers.
pub(super) fn check(settings: &ControllerSettings) -> Vec<Finding> {
    let Some(TlsFiles { keystore, truststore }) = &settings.zookeeper.tls else {
        return Vec::new();
    };
    let passwords = StorePasswords::from_conf(&settings.conf);
    let identity =
        IdentitySource::KeyStore { path: keystore.clone(), passwords: passwords.keystore };
    let trust = TrustSource { path: truststore.clone(), passwords: passwords.truststore };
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
