//! The `hadoop.http.authentication.*` keys.

use std::path::PathBuf;
use std::time::Duration;

use hadoop_common::conf::{ConfError, Configuration};

use super::cookie::CookieRules;

const PREFIX: &str = "hadoop.http.authentication";

/// The default validity of a token: ten hours, as in Hadoop.
const VALIDITY_SECONDS: i64 = 36_000;

/// The authentication type (`hadoop.http.authentication.type`).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// Callers give a name in `user.name`.
    Simple {
        /// Whether the name is optional.
        anonymous: bool,
    },
    /// Callers authenticate by SPNEGO.
    Kerberos,
}

/// `hadoop.http.authentication.*`, except for the keytab and principal.
#[derive(Clone, Debug)]
pub struct FilterOptions {
    pub(super) kind: Kind,
    /// `token.validity`.
    pub(super) validity: Duration,
    /// `token.max-inactive-interval`.
    pub(super) max_inactive: Option<Duration>,
    /// `signature.secret.file`.
    pub(super) secret_file: Option<PathBuf>,
    pub(super) cookie: CookieRules,
    /// `kerberos.endpoint.whitelist`: paths that need no authentication.
    pub(super) open_paths: Vec<String>,
}

impl FilterOptions {
    /// Reads the keys. Returns `None` for a custom authentication type, which only a JVM can load.
    pub fn from_conf(conf: &Configuration) -> Result<Option<Self>, ConfError> {
        let full = |key: &str| format!("{PREFIX}.{key}");
        let text = |key: &str| -> Result<Option<String>, ConfError> {
            Ok(conf.trimmed(&full(key))?.filter(|text| !text.is_empty()))
        };
        let seconds = |key: &str, default| -> Result<Option<Duration>, ConfError> {
            let seconds = u64::try_from(conf.long_or(&full(key), default)?).ok();
            Ok(seconds.filter(|seconds| *seconds > 0).map(Duration::from_secs))
        };
        let anonymous = conf.boolean_or(&full("simple.anonymous.allowed"), false)?;
        let kind = match text("type")?.as_deref() {
            None | Some("simple") => Kind::Simple { anonymous },
            Some("kerberos") => Kind::Kerberos,
            Some(_) => return Ok(None),
        };
        let open_paths = text("kerberos.endpoint.whitelist")?.unwrap_or_default();
        Ok(Some(Self {
            kind,
            validity: seconds("token.validity", VALIDITY_SECONDS)?.unwrap_or_default(),
            max_inactive: seconds("token.max-inactive-interval", -1)?,
            secret_file: text("signature.secret.file")?.map(PathBuf::from),
            cookie: CookieRules {
                domain: text("cookie.domain")?,
                is_persistent: conf.boolean_or(&full("cookie.persistent"), false)?,
            },
            open_paths: hadoop_common::conf::trimmed_strings(&open_paths),
        }))
    }

    /// Whether anonymous callers are accepted.
    pub fn is_open(&self) -> bool {
        self.kind == Kind::Simple { anonymous: true }
    }

    /// Returns the configured authentication type.
    pub fn kind(&self) -> Kind {
        self.kind
    }
}
