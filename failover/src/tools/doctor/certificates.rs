use std::path::Path;

use hadoop_security::tls::{IdentitySource, TrustSource, Weakness};

use super::Finding;
use crate::settings::{ControllerSettings, TlsFiles};

/// Checks the TLS certificates for ZooKeeper. Java accepts many certificates that other TLS
/// libraries reject as too weak. Unusable certificates are reported by the check of the ZooKeeper
/// servers.
pub(super) fn check(settings: &ControllerSettings) -> Vec<Finding> {
    let Some(files) = &settings.zookeeper.tls else { return Vec::new() };
    let TlsFiles { keystore, keystore_passwords, truststore, truststore_passwords } = files;
    let identity =
        IdentitySource::KeyStore { path: keystore.clone(), passwords: keystore_passwords.clone() };
    let trust = TrustSource { path: truststore.clone(), passwords: truststore_passwords.clone() };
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
