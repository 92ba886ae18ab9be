//! The controller's Kerberos login. The controller uses the identity of its NameNode.

use std::path::PathBuf;

use hadoop_conf::Configuration;
use hadoop_ipc::kerberos::KerberosOptions;
use hadoop_ipc::sasl::QopMask;
use hadoop_process::host::names::SystemHostNames;
use hadoop_security::{
    Authentication, PrincipalPattern, RpcService, SecurityError, port_protection,
};

use super::{StartFailure, keys, local_namenode, namenodes, required};

/// Returns the Kerberos options of a controller's NameNode, from the configuration of that
/// NameNode; `None` in a cluster without Kerberos (`DFSZKFailoverController.loginAsFCUser`).
pub(super) fn kerberos_options(
    conf: &Configuration,
) -> Result<Option<KerberosOptions>, StartFailure> {
    if !is_secure(conf)? {
        return Ok(None);
    }
    let why = "hadoop.security.authentication is kerberos, so the controller must log in with the \
               NameNode's credentials; set this key to the value that the NameNode uses";
    let principal = required(conf, keys::KERBEROS_PRINCIPAL, why)?;
    // Hadoop takes the host from the client RPC address, even if there is a service RPC address.
    let address = conf.optional_address(keys::RPC_ADDRESS, 0)?;
    let host = address.map(|address| address.host).unwrap_or_default();
    Ok(Some(KerberosOptions {
        principal: PrincipalPattern::new(&principal).on_host(&host, &SystemHostNames::new()),
        keytab: PathBuf::from(required(conf, keys::KEYTAB, why)?),
        protections: QopMask::from_configuration(conf).map_err(StartFailure::Security)?,
    }))
}

/// Returns the protection levels that the controller offers on its RPC port.
pub(super) fn port_protections(conf: &Configuration, port: u16) -> Result<QopMask, StartFailure> {
    let levels = port_protection(conf, RpcService::Controller, port)?.levels;
    QopMask::parse(&levels).map_err(|error| StartFailure::Security(error.into()))
}

/// Returns the Kerberos options of this host's NameNode, for tools that run on the same host.
pub fn local_kerberos_options(conf: &Configuration) -> Option<KerberosOptions> {
    let own = namenodes::promoted(conf, &local_namenode(conf)?).ok()?;
    kerberos_options(&own).ok()?
}

fn is_secure(conf: &Configuration) -> Result<bool, StartFailure> {
    match Authentication::from_configuration(conf) {
        Ok(authentication) => Ok(authentication.is_secure()),
        Err(SecurityError::UnknownAuthentication { value }) => {
            Err(StartFailure::value(keys::AUTHENTICATION, value, "must be simple or kerberos"))
        }
        Err(other) => Err(StartFailure::Security(other)),
    }
}
