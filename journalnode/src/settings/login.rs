use std::path::PathBuf;

use hadoop_conf::Configuration;
use hadoop_ipc::client::Identity;
use hadoop_ipc::kerberos::{KerberosOptions, Login};
use hadoop_ipc::sasl::QopMask;
use hadoop_peers::journal_client::Caller;
use hadoop_peers::web::{Credentials, KerberosLogin};
use hadoop_process::host::names::HostNames;
use hadoop_security::{
    Authentication, PrincipalPattern, RpcService, SecurityError, port_protection, simple_user,
};

use super::access::local_users;
use super::{SettingsError, keys};
use crate::restart::ClusterAccess;

/// Returns the configured credentials with which a node or a tool connects to JournalNodes.
pub fn credentials(conf: &Configuration) -> Credentials {
    Credentials::from_conf(conf)
}

/// Returns `credentials` with this process's Kerberos login added, if it has one.
pub fn introduced(
    conf: &Configuration,
    credentials: &Credentials,
    login: Option<&Login>,
) -> Result<Credentials, SettingsError> {
    let Some(login) = login else { return Ok(credentials.clone()) };
    let user = local_users(conf)?.short_name(login.principal())?;
    Ok(credentials.clone().logged_in(KerberosLogin::new(login.clone(), &user)))
}

/// Returns the credentials of the user who runs a tool. On a secure cluster, these are the tickets
/// obtained with `kinit`.
fn user_credentials(conf: &Configuration) -> Result<Credentials, SettingsError> {
    let is_secure = Authentication::from_configuration(conf)?.is_secure();
    let login = is_secure.then(Login::from_ticket_cache).transpose();
    introduced(conf, &credentials(conf), login.map_err(SecurityError::from)?.as_ref())
}

/// Returns the identities with which a JournalNode calls its peers and the NameNodes, and its user
/// name.
pub(crate) fn node_access(
    conf: &Configuration,
    credentials: &Credentials,
    login: Option<&Login>,
) -> Result<(ClusterAccess, String), SettingsError> {
    let identity = Identity::of(conf, login.cloned(), keys::PRINCIPAL)?;
    let user = login.map(|login| login.principal().to_owned()).or_else(|| simple_user(conf));
    let access = ClusterAccess {
        to_namenodes: to_namenodes(conf, login, &identity),
        to_journalnodes: (Caller::JournalNode, identity),
        credentials: credentials.clone(),
    };
    Ok((access, user.unwrap_or_default()))
}

/// Returns the identities with which a tool's user calls the JournalNodes and the NameNodes.
pub(crate) fn user_access(conf: &Configuration) -> Result<ClusterAccess, SettingsError> {
    let identity = Identity::of_user(conf, keys::PRINCIPAL)?;
    let to_namenodes = Identity::of_user(conf, keys::NAMENODE_PRINCIPAL);
    Ok(ClusterAccess {
        to_namenodes: to_namenodes.unwrap_or_else(|_| identity.clone()),
        to_journalnodes: (Caller::NameNode, identity),
        credentials: user_credentials(conf)?,
    })
}

/// Returns the identity for calls to NameNodes. A node can serve without these calls, so an invalid
/// NameNode principal must not prevent it from starting.
fn to_namenodes(conf: &Configuration, login: Option<&Login>, own: &Identity) -> Identity {
    Identity::of(conf, login.cloned(), keys::NAMENODE_PRINCIPAL).unwrap_or_else(|_| own.clone())
}

/// Returns the identity of a JournalNode in a secure cluster; `None` in a cluster without Kerberos
/// (`SecurityUtil.login`).
pub(super) fn kerberos_options(
    conf: &Configuration,
    names: &dyn HostNames,
) -> Result<Option<KerberosOptions>, SettingsError> {
    if !Authentication::from_configuration(conf)?.is_secure() {
        return Ok(None);
    }
    let required = |key| conf.trimmed(key)?.ok_or(SettingsError::Missing { key });
    let principal = required(keys::PRINCIPAL)?;
    let principal = PrincipalPattern::new(&principal);
    // Hadoop uses the configured host, not the bind host.
    let address = conf.socket_address(keys::RPC_ADDRESS, 0)?;
    let protection = port_protection(conf, RpcService::Journal, address.port)?.levels;
    Ok(Some(KerberosOptions {
        principal: principal.on_host(&address.host, names),
        keytab: PathBuf::from(required(keys::KEYTAB)?),
        protections: QopMask::parse(&protection).map_err(SecurityError::from)?,
    }))
}

#[cfg(test)]
mod tests {
    use hadoop_process::host::names::SystemHostNames;

    use super::*;

    fn options(pairs: &[(&str, &str)]) -> Result<Option<KerberosOptions>, String> {
        let conf = hadoop_conf::Configuration::of_pairs(pairs);
        kerberos_options(&conf, &SystemHostNames::new()).map_err(|error| error.to_string())
    }

    #[test]
    fn a_sasl_resolver_narrows_the_protection() {
        for (resolver, port, configured, offered) in [
            ("WhitelistBasedResolver", "", "authentication,privacy", "privacy"),
            ("WhitelistBasedResolver", "", "authentication", "privacy"),
            ("IngressPortBasedResolver", "8485", "authentication,Integrity", "integrity"),
            ("IngressPortBasedResolver", "8020", "integrity,privacy", "integrity,privacy"),
            ("SiteResolver", "", "integrity,privacy", "privacy"),
        ] {
            let class = format!("org.apache.hadoop.security.{resolver}");
            let read = options(&[
                ("hadoop.security.authentication", "kerberos"),
                (keys::KEYTAB, "/jn.keytab"),
                (keys::PRINCIPAL, "jn@EX.COM"),
                (keys::RPC_ADDRESS, "jn1:8485"),
                ("hadoop.security.saslproperties.resolver.class", &class),
                ("hadoop.rpc.protection", configured),
                ("ingress.port.sasl.configured.ports", port),
                ("ingress.port.sasl.prop.8485", "integrity"),
            ]);
            let expected = QopMask::parse(offered).unwrap();
            assert_eq!(read.unwrap().unwrap().protections, expected, "{resolver}, {configured}");
        }
    }

    #[test]
    fn jn_149_the_host_of_the_rpc_address_is_put_into_the_principal() {
        assert_eq!(options(&[]), Ok(None));
        let secure = ("hadoop.security.authentication", "kerberos");
        let keytab = (keys::KEYTAB, "/etc/security/keytabs/jn.keytab");
        let principal = (keys::PRINCIPAL, "jn/_HOST@EX.COM");
        let address = (keys::RPC_ADDRESS, "JN1.ex.com:8485");
        let read = options(&[secure, keytab, principal, address]).unwrap().unwrap();
        assert_eq!(read.principal, "jn/jn1.ex.com@EX.COM");
        let error = options(&[secure, principal, address]).unwrap_err();
        assert!(error.contains(keys::KEYTAB), "{error}");
        let error = options(&[secure, keytab, address]).unwrap_err();
        assert!(error.contains(keys::PRINCIPAL), "{error}");
    }
}
