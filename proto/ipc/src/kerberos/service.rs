use std::net::IpAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use hadoop_conf::Configuration;
use hadoop_process::host::names::SystemHostNames;
use hadoop_security::{
    KerberosName, PortProtection, RpcService, SaslWhitelist, SecurityError, port_protection,
};
use tokio::task::{JoinError, spawn_blocking};
use tokio::time::timeout;
use tracing::{info, warn};

use super::{Acceptor, KerberosError, Login, Mech};
use crate::sasl::{
    Auth, ExportedContext, GssMechanism, GssWrapper, Mechanism, MechanismFactory, Offer, QopMask,
    SaslError, Wrapper,
};

/// How long startup waits for the KDC.
const STARTUP_KDC_TIMEOUT: Duration = Duration::from_secs(5);

/// The Kerberos settings of a daemon.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KerberosOptions {
    /// The principal, with the host name filled in.
    pub principal: String,
    /// The file with the principal's key.
    pub keytab: PathBuf,
    /// `hadoop.rpc.protection`.
    pub protections: QopMask,
}

/// The Kerberos identity of a daemon, for its outgoing and its incoming calls.
#[derive(Clone, Debug)]
pub struct Service {
    login: Login,
    mechanism: Arc<KerberosMechanism>,
}

impl Service {
    /// Checks the keytab, and then obtains tickets. A wrong key or principal is an error. Unlike in
    /// Hadoop, an unreachable KDC is not an error, because clients can be authenticated without the
    /// KDC, and outgoing calls succeed once it responds.
    pub async fn log_in(options: KerberosOptions) -> Result<Self, KerberosError> {
        let KerberosOptions { principal, keytab, protections } = options;
        let mechanism = KerberosMechanism::new(&principal, &keytab, protections)?;
        let login = Login::from_keytab(&principal, &keytab)?;
        let asking = login.clone();
        let mut asked = spawn_blocking(move || asking.check());
        match timeout(STARTUP_KDC_TIMEOUT, &mut asked).await {
            Ok(answer) => judge(&principal, answer)?,
            Err(_) => {
                warn!(
                    principal,
                    "no response from the KDC within {STARTUP_KDC_TIMEOUT:?}; starting anyway"
                );
                // The KDC may still respond, in which case the result is logged.
                tokio::spawn(async move {
                    if let Err(error) = judge(&principal, asked.await) {
                        warn!("{error}");
                    }
                });
            }
        }
        Ok(Self { login, mechanism: Arc::new(mechanism) })
    }

    /// The login for outgoing calls.
    pub fn login(&self) -> &Login {
        &self.login
    }
}

fn judge(
    principal: &str,
    answer: Result<Result<(), KerberosError>, JoinError>,
) -> Result<(), KerberosError> {
    match answer {
        Ok(Ok(())) => info!("logged in as {principal}"),
        Ok(Err(error)) if !error.may_pass() => return Err(error),
        Ok(Err(error)) => {
            warn!("{error}. Starting anyway; outgoing calls will fail until the KDC responds");
        }
        Err(panic) => warn!("Kerberos login failed: {panic}"),
    }
    Ok(())
}

/// The Kerberos mechanism that an RPC server offers.
#[derive(Debug)]
pub struct KerberosMechanism {
    acceptor: Acceptor,
    offer: Offer,
    protections: QopMask,
}

impl KerberosMechanism {
    /// Creates the mechanism for a principal `service/host@REALM` that has a key in the keytab.
    pub fn new(
        principal: &str,
        keytab: &Path,
        protections: QopMask,
    ) -> Result<Self, KerberosError> {
        // Clients ask for a ticket by service and host.
        let name = KerberosName::parse(principal).ok();
        let Some(KerberosName { service, host: Some(host), .. }) = name else {
            return Err(KerberosError::NoHost { principal: principal.to_owned() });
        };
        let offer = Offer {
            method: "KERBEROS".to_owned(),
            mechanism: "GSSAPI".to_owned(),
            protocol: service,
            server_id: host,
        };
        let acceptor = Acceptor::new(principal, keytab, Mech::Krb5)?;
        Ok(Self { acceptor, offer, protections })
    }
}

impl MechanismFactory for KerberosMechanism {
    fn offer(&self) -> &Offer {
        &self.offer
    }

    fn start(&self) -> Result<Box<dyn Mechanism>, SaslError> {
        Ok(Box::new(GssMechanism::new(self.acceptor.accept(), self.protections)))
    }

    fn resume(&self, exported: &ExportedContext) -> Result<Arc<dyn Wrapper>, SaslError> {
        let context = self.acceptor.resume(&exported.token)?;
        Ok(Arc::new(GssWrapper::new(context, exported.confidential)))
    }
}

/// The interval between two lookups of a whitelisted name that does not resolve.
const WHITELIST_RETRY_INTERVAL: Duration = Duration::from_secs(5);

/// Returns the authentication of a controller's port, which follows the SASL properties resolver.
pub fn controller_auth(
    conf: &Configuration,
    secure: Option<&Service>,
    port: u16,
) -> Result<Auth, SecurityError> {
    let Some(secure) = secure else { return Ok(Auth::Simple) };
    let protection = port_protection(conf, RpcService::Controller, port)?;
    // A reloaded controller must not wait for DNS, because its ZooKeeper session would expire.
    if let Some(whitelist) = protection.whitelist.clone() {
        tokio::spawn(resolve_whitelist(whitelist));
    }
    port_auth(conf, secure, protection)
}

/// Returns the authentication of a JournalNode's port, which follows the SASL properties resolver.
pub async fn journal_auth(
    conf: &Configuration,
    secure: Option<&Service>,
    port: u16,
) -> Result<Auth, SecurityError> {
    let Some(secure) = secure else { return Ok(Auth::Simple) };
    let protection = port_protection(conf, RpcService::Journal, port)?;
    // A NameNode may abort if it is refused, so the listed names are resolved before the port opens.
    if let Some(whitelist) = protection.whitelist.clone() {
        resolve_whitelist(whitelist).await;
    }
    port_auth(conf, secure, protection)
}

/// Looks up the listed names once. DNS may start after this daemon, so a background task repeats the
/// lookups that have failed.
async fn resolve_whitelist(whitelist: SaslWhitelist) {
    let look_up = |whitelist: SaslWhitelist| async move {
        spawn_blocking(move || whitelist.resolve(&SystemHostNames::new())).await.unwrap_or_default()
    };
    let unresolved = look_up(whitelist.clone()).await;
    if unresolved.is_empty() {
        return;
    }
    warn!(
        "cannot resolve {} in the SASL whitelist; a host counts as unlisted until its name resolves",
        unresolved.join(", ")
    );
    tokio::spawn(async move {
        while !look_up(whitelist.clone()).await.is_empty() {
            tokio::time::sleep(WHITELIST_RETRY_INTERVAL).await;
        }
    });
}

fn port_auth(
    conf: &Configuration,
    secure: &Service,
    protection: PortProtection,
) -> Result<Auth, SecurityError> {
    Ok(Auth::Sasl(Arc::new(PortMechanism {
        kerberos: Arc::clone(&secure.mechanism),
        protections: QopMask::parse(&protection.levels)?,
        whitelist: protection.whitelist,
        whitelist_protections: QopMask::from_configuration(conf)?,
    })))
}

/// A Kerberos mechanism whose protection levels depend on the client's address.
struct PortMechanism {
    kerberos: Arc<KerberosMechanism>,
    protections: QopMask,
    whitelist: Option<SaslWhitelist>,
    whitelist_protections: QopMask,
}

impl MechanismFactory for PortMechanism {
    fn offer(&self) -> &Offer {
        self.kerberos.offer()
    }

    fn start(&self) -> Result<Box<dyn Mechanism>, SaslError> {
        Ok(Box::new(GssMechanism::new(self.kerberos.acceptor.accept(), self.protections)))
    }

    fn for_client(&self, client: IpAddr) -> Option<Arc<dyn MechanismFactory>> {
        if !self.whitelist.as_ref()?.includes(client) {
            return None;
        }
        let kerberos = Arc::clone(&self.kerberos);
        let protections = self.whitelist_protections;
        Some(Arc::new(Self { kerberos, protections, whitelist: None, ..*self }))
    }

    fn resume(&self, exported: &ExportedContext) -> Result<Arc<dyn Wrapper>, SaslError> {
        self.kerberos.resume(exported)
    }
}
