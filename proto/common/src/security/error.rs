use std::{io, path::PathBuf, sync::Arc};

use thiserror::Error;

use crate::conf::{ConfError, Configuration};

/// A security setting that cannot be used. A daemon that meets one must not start.
#[derive(Debug, thiserror::Error)]
pub enum SecurityError {
    /// A value that cannot be read at all.
    #[error(transparent)]
    Conf(#[from] ConfError),
    /// `hadoop.security.authentication` is neither `simple` nor `kerberos`.
    #[error("hadoop.security.authentication = {value:?} is neither simple nor kerberos")]
    UnknownAuthentication {
        /// The value.
        value: String,
    },
    /// `hadoop.security.auth_to_local.mechanism` is neither `hadoop` nor `MIT`.
    #[error("hadoop.security.auth_to_local.mechanism = {value:?} is neither hadoop nor MIT")]
    UnknownMechanism {
        /// The value.
        value: String,
    },
    /// An `auth_to_local` rule that cannot be read.
    #[error("hadoop.security.auth_to_local: bad rule {rule:?}: {reason}")]
    BadRule {
        /// The rule, or all text from it on.
        rule: String,
        /// The reason why it cannot be read.
        reason: String,
    },
    /// A pattern of principals that cannot be read.
    #[error("{key} = {pattern:?} is not a pattern such as jn/*.example.com@EXAMPLE.COM")]
    BadPattern {
        /// The key.
        key: String,
        /// Its value.
        pattern: String,
    },
    /// `hadoop.rpc.protection` contains an unknown word.
    #[error(transparent)]
    UnknownProtection(#[from] UnknownProtection),
    /// Kerberos does not work.
    #[error(transparent)]
    Kerberos(#[from] KerberosError),
    /// An invalid address range.
    #[error("{key}: {entry:?} is not an address range such as 10.1.0.0/16")]
    BadAddressRange {
        /// The key whose list holds it.
        key: String,
        /// The entry.
        entry: String,
    },
}

impl SecurityError {
    /// The key that is to be corrected, if the fault is in a value.
    pub fn key(&self) -> Option<&str> {
        match self {
            SecurityError::Conf(error) => error.key(),
            SecurityError::UnknownAuthentication { .. } => Some("hadoop.security.authentication"),
            SecurityError::UnknownMechanism { .. } => {
                Some("hadoop.security.auth_to_local.mechanism")
            }
            SecurityError::BadRule { .. } => Some("hadoop.security.auth_to_local"),
            SecurityError::BadPattern { key, .. } | SecurityError::BadAddressRange { key, .. } => {
                Some(key)
            }
            SecurityError::UnknownProtection(_) => Some("hadoop.rpc.protection"),
            SecurityError::Kerberos(_) => None,
        }
    }
}

/// An unknown word in `hadoop.rpc.protection`.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("hadoop.rpc.protection: no protection named {0:?}")]
pub struct UnknownProtection(pub String);

/// A principal that has no local name. Java: `NoMatchingRule`, `BadFormatString`.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum NameError {
    /// More than two components, or empty ones.
    #[error("Malformed Kerberos name: {0}")]
    Malformed(String),
    /// No rule applies.
    #[error("No rules applied to {0}")]
    NoMatchingRule(String),
    /// The rule left `/` or `@` in the name.
    #[error("Non-simple name {name} after auth_to_local rule {rule}")]
    NonSimple {
        /// The name that the rule made.
        name: String,
        /// The rule.
        rule: String,
    },
    /// The rule refers to a component the name does not have, or to none.
    #[error("bad format {format:?} in an auth_to_local rule: {parameter:?} is not $0 to ${last}")]
    BadFormat {
        /// The format between the brackets.
        format: String,
        /// The text after the `$`.
        parameter: String,
        /// Number of the name's last component.
        last: usize,
    },
    /// The right side of the rule's substitution cannot be used.
    #[error("bad replacement of s/{pattern}/ in an auth_to_local rule: {reason}")]
    BadReplacement {
        /// The left side.
        pattern: String,
        /// The reason why the right side is refused.
        reason: String,
    },
}

/// The authentication of callers: `hadoop.security.authentication`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Authentication {
    /// Callers claim a name without proof.
    Simple,
    /// Kerberos.
    Kerberos,
}

impl Authentication {
    /// Unlike Java's login code, which reads only the XML files, this honours `-D`: a daemon
    /// configured as secure must never run insecure.
    pub fn from_configuration(conf: &Configuration) -> Result<Authentication, SecurityError> {
        let value = conf.trimmed("hadoop.security.authentication")?;
        match value.as_deref().unwrap_or("simple").to_ascii_lowercase().as_str() {
            "simple" => Ok(Authentication::Simple),
            "kerberos" => Ok(Authentication::Kerberos),
            _ => {
                let value = value.unwrap_or_default();
                Err(SecurityError::UnknownAuthentication { value })
            }
        }
    }

    /// Whether callers must authenticate. Java: `UserGroupInformation.isSecurityEnabled`.
    pub fn is_secure(self) -> bool {
        self == Authentication::Kerberos
    }

    /// Java's name of it in messages: `User u (auth:KERBEROS)`.
    pub fn label(self) -> &'static str {
        match self {
            Authentication::Simple => "SIMPLE",
            Authentication::Kerberos => "KERBEROS",
        }
    }
}

/// A Kerberos error, with the remedy.
#[derive(Debug, Clone, Error)]
pub enum KerberosError {
    /// The cargo feature `kerberos` is off.
    #[error("this binary was built without Kerberos: use one built with the feature `kerberos`")]
    NotBuiltIn,
    /// A server's principal without a host.
    #[error("{principal} has no host: a server's principal has the form jn/_HOST@REALM")]
    NoHost {
        /// The principal.
        principal: String,
    },
    /// The keytab cannot be read.
    #[error(
        "cannot read the keytab {}: {source}. It must belong to the user that this process runs as",
        path.display()
    )]
    Keytab {
        /// The file.
        path: PathBuf,
        /// The system's error.
        source: Arc<io::Error>,
    },
    /// The keytab has no key of the principal.
    #[error("{}: {reason}. `klist -k` on the file lists the principals in the keytab", path.display())]
    NoKey {
        /// The file.
        path: PathBuf,
        /// The library's message, which names the principal.
        reason: String,
    },
    /// No ticket for this process itself.
    #[error("cannot log in as {principal}: {reason}{}", trouble.advice())]
    Login {
        /// The principal to log in as.
        principal: String,
        /// The library's message.
        reason: String,
        /// The cause, as far as it is known.
        trouble: KerberosCause,
    },
    /// The user has no ticket.
    #[error("no Kerberos ticket: {reason}. Run kinit first")]
    NoTicket {
        /// The library's message.
        reason: String,
    },
    /// No ticket for a server.
    #[error("no ticket for {target}: {reason}{}", trouble.advice())]
    Target {
        /// The server's principal.
        target: String,
        /// The library's message.
        reason: String,
        /// The cause, as far as it is known.
        trouble: KerberosCause,
    },
}

/// The cause of a failure, as far as the KDC or the library reports it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum KerberosCause {
    /// No KDC answered. This may be temporary.
    KdcUnreachable,
    /// The KDC does not know this process's principal.
    UnknownClient,
    /// The KDC does not know the server's principal.
    UnknownServer,
    /// The key in the keytab differs from the key in the KDC.
    WrongKey,
    /// Clocks differ by more than a few minutes.
    ClockSkew,
    /// A ticket has expired and could not be renewed.
    Expired,
    /// Something else.
    Other,
}

impl KerberosError {
    /// Whether a later retry may succeed without any change by an operator.
    pub fn may_pass(&self) -> bool {
        let (Self::Login { trouble, .. } | Self::Target { trouble, .. }) = self else {
            return false;
        };
        *trouble == KerberosCause::KdcUnreachable
    }
}

impl KerberosCause {
    fn advice(self) -> &'static str {
        match self {
            Self::KdcUnreachable => {
                ". Check that the KDCs in krb5.conf are running and reachable from this host"
            }
            Self::UnknownClient => {
                ". Check that the principal exists and that the realm is correct"
            }
            Self::UnknownServer => {
                ". Check that the server runs as this principal, and that host names are the same \
                 everywhere"
            }
            Self::WrongKey => ". The key was changed in the KDC. Export the keytab again",
            Self::ClockSkew => ". Synchronize the clocks of this host and the KDC",
            Self::Expired => ". Run kinit, or check that the KDC is reachable",
            Self::Other => "",
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::conf::Environment;

    #[test]
    fn only_simple_and_kerberos_are_taken() {
        let read = |value: &str| {
            let mut conf = Configuration::empty(Environment::empty());
            conf.set("hadoop.security.authentication", value, "from command line");
            Authentication::from_configuration(&conf).ok()
        };
        assert_eq!(read("simple"), Some(Authentication::Simple));
        assert_eq!(read("KERBEROS"), Some(Authentication::Kerberos));
        assert_eq!(read("kerbros"), None, "a typing mistake must not mean insecure");
    }
}
