use std::io;
use std::path::PathBuf;
use std::sync::Arc;

use hadoop_conf::keys::{
    RPC_PROTECTION, SECURITY_AUTH_TO_LOCAL, SECURITY_AUTH_TO_LOCAL_MECHANISM,
    SECURITY_AUTHENTICATION,
};
use hadoop_conf::{ConfError, Configuration};
use thiserror::Error;

/// An unusable security setting. A daemon must refuse to start if it encounters this error.
#[derive(Debug, thiserror::Error)]
pub enum SecurityError {
    /// A value cannot be read.
    #[error(transparent)]
    Conf(#[from] ConfError),
    /// `hadoop.security.authentication` is neither `simple` nor `kerberos`.
    #[error("hadoop.security.authentication = {value:?} is not valid: expected simple or kerberos")]
    UnknownAuthentication {
        /// The value.
        value: String,
    },
    /// `hadoop.security.auth_to_local.mechanism` is neither `hadoop` nor `MIT`.
    #[error(
        "hadoop.security.auth_to_local.mechanism = {value:?} is not valid: expected hadoop or MIT"
    )]
    UnknownMechanism {
        /// The value.
        value: String,
    },
    /// An `auth_to_local` rule cannot be parsed.
    #[error("invalid rule {rule:?} in hadoop.security.auth_to_local: {reason}")]
    BadRule {
        /// The rule, or all the text from the start of the rule.
        rule: String,
        /// Why the rule cannot be parsed.
        reason: String,
    },
    /// A principal pattern cannot be parsed.
    #[error(
        "{key} = {pattern:?} is not valid: expected a pattern such as jn/*.example.com@EXAMPLE.COM"
    )]
    BadPattern {
        /// The key.
        key: String,
        /// The key's value.
        pattern: String,
    },
    /// `hadoop.rpc.protection` contains an unknown protection level.
    #[error(transparent)]
    UnknownProtection(#[from] UnknownProtection),
    /// A Kerberos operation failed.
    #[error(transparent)]
    Kerberos(#[from] KerberosError),
    /// An invalid address range.
    #[error("invalid entry {entry:?} in {key}: expected an address range such as 10.1.0.0/16")]
    BadAddressRange {
        /// The key that contains the entry.
        key: String,
        /// The entry.
        entry: String,
    },
}

impl SecurityError {
    /// Returns the key that needs correcting, if the error is about a value.
    pub fn key(&self) -> Option<&str> {
        match self {
            SecurityError::Conf(error) => error.key(),
            SecurityError::UnknownAuthentication { .. } => Some(SECURITY_AUTHENTICATION),
            SecurityError::UnknownMechanism { .. } => Some(SECURITY_AUTH_TO_LOCAL_MECHANISM),
            SecurityError::BadRule { .. } => Some(SECURITY_AUTH_TO_LOCAL),
            SecurityError::BadPattern { key, .. } | SecurityError::BadAddressRange { key, .. } => {
                Some(key)
            }
            SecurityError::UnknownProtection(_) => Some(RPC_PROTECTION),
            SecurityError::Kerberos(_) => None,
        }
    }
}

/// An unknown protection level in `hadoop.rpc.protection`.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error(
    "unknown protection level {0:?} in hadoop.rpc.protection: expected authentication, integrity \
     or privacy"
)]
pub struct UnknownProtection(pub String);

/// A principal that has no local name. Java: `NoMatchingRule`, `BadFormatString`.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum NameError {
    /// The name has more than two components, or an empty component.
    #[error("Malformed Kerberos name: {0}")]
    Malformed(String),
    /// No rule applies.
    #[error("No rules applied to {0}")]
    NoMatchingRule(String),
    /// The rule left `/` or `@` in the name.
    #[error("Non-simple name {name} after auth_to_local rule {rule}")]
    NonSimple {
        /// The name that the rule produced.
        name: String,
        /// The rule.
        rule: String,
    },
    /// The rule has an invalid component reference, or refers to a component that the name does not
    /// have.
    #[error(
        "invalid format {format:?} in an auth_to_local rule: {parameter:?} is not in the range $0 \
         to ${last}"
    )]
    BadFormat {
        /// The format between the brackets.
        format: String,
        /// The text after the `$`.
        parameter: String,
        /// The index of the name's last component.
        last: usize,
    },
    /// The replacement in the rule's substitution is invalid.
    #[error("invalid replacement for s/{pattern}/ in an auth_to_local rule: {reason}")]
    BadReplacement {
        /// The pattern of the substitution.
        pattern: String,
        /// Why the replacement is invalid.
        reason: String,
    },
}

/// How callers are authenticated: `hadoop.security.authentication`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Authentication {
    /// Callers state their user name, which is not verified.
    Simple,
    /// Kerberos.
    Kerberos,
}

impl Authentication {
    /// Reads the setting. Unlike Hadoop's login code, which reads only the XML files, this function
    /// honours `-D`, because a daemon that is configured as secure must never run without security.
    pub fn from_configuration(conf: &Configuration) -> Result<Authentication, SecurityError> {
        let value = conf.trimmed(SECURITY_AUTHENTICATION)?;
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

    /// Returns the name that Hadoop uses in messages, as in `User u (auth:KERBEROS)`.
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
    #[error(
        "this binary was built without Kerberos support; use a binary built with the `kerberos` \
         feature"
    )]
    NotBuiltIn,
    /// A server principal has no host component.
    #[error(
        "principal {principal} has no host component; a server principal must have the form \
         jn/_HOST@REALM"
    )]
    NoHost {
        /// The principal.
        principal: String,
    },
    /// The keytab cannot be read.
    #[error(
        "cannot read the keytab {}: {source}. The keytab must belong to the user that this \
         process runs as",
        path.display()
    )]
    Keytab {
        /// The file.
        path: PathBuf,
        /// The system's error.
        source: Arc<io::Error>,
    },
    /// The keytab has no key for the principal.
    #[error("{}: {reason}. Run `klist -k` on the keytab to list its principals", path.display())]
    NoKey {
        /// The file.
        path: PathBuf,
        /// The library's message, which names the principal.
        reason: String,
    },
    /// This process cannot log in to Kerberos.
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
    /// A service ticket for a server cannot be obtained.
    #[error("cannot obtain a Kerberos ticket for {target}: {reason}{}", trouble.advice())]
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
    /// This process's principal is not in the KDC's database.
    UnknownClient,
    /// The server's principal is not in the KDC's database.
    UnknownServer,
    /// The key in the keytab differs from the key in the KDC.
    WrongKey,
    /// Clocks differ by more than a few minutes.
    ClockSkew,
    /// A ticket has expired and could not be renewed.
    Expired,
    /// Any other cause.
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
                ". Check that the server runs as this principal, and that host names are \
                 consistent across the cluster"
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
    use hadoop_conf::Environment;

    use super::*;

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
