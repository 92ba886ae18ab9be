//! The `hadoop.http.authentication.*` keys.

use std::path::PathBuf;
use std::time::Duration;

use hadoop_conf::{ConfError, Configuration};

use super::cookie::CookieRules;

const PREFIX: &str = "hadoop.http.authentication";

/// The default validity of a token: ten hours, as in Hadoop.
const VALIDITY_SECONDS: i64 = 36_000;

/// The handlers that admit every caller with a valid Kerberos ticket, without their package.
const KERBEROS_HANDLERS: [&str; 3] =
    ["kerberos", "kerberosauthenticationhandler", "jwtredirectauthenticationhandler"];
const HANDLER_PACKAGE: &str = "org.apache.hadoop.security.authentication.server.";

/// The paths that can be whitelisted even if the pages are closed. Hadoop has none of these paths,
/// and applies the whitelist only to Kerberos.
pub(super) const OWN_PATHS: [&str; 3] = ["/live", "/ready", "/metrics"];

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
    /// Whether the configured authentication is unavailable, so that no caller can read the pages.
    pub(super) is_closed: bool,
}

impl FilterOptions {
    /// Reads the keys. Returns `None` for an authentication type that only a JVM can provide.
    pub fn from_conf(conf: &Configuration) -> Result<Option<Self>, ConfError> {
        configured_kind(conf)?.map(|kind| Self::of_kind(conf, kind)).transpose()
    }

    /// Returns options that reject every caller, except on the paths that are guarded by Kerberos.
    pub(crate) fn closed(conf: &Configuration) -> Result<Self, ConfError> {
        let mut options = Self::of_kind(conf, Kind::Kerberos)?;
        if configured_kind(conf)? != Some(Kind::Kerberos) {
            options.open_paths.retain(|path| OWN_PATHS.contains(&path.as_str()));
        }
        Ok(Self { is_closed: true, ..options })
    }

    fn of_kind(conf: &Configuration, kind: Kind) -> Result<Self, ConfError> {
        let text = |key: &str| -> Result<Option<String>, ConfError> {
            Ok(conf.trimmed(&full(key))?.filter(|text| !text.is_empty()))
        };
        let seconds = |key: &str, default| -> Result<Option<Duration>, ConfError> {
            let seconds = u64::try_from(conf.long_or(&full(key), default)?).ok();
            Ok(seconds.filter(|seconds| *seconds > 0).map(Duration::from_secs))
        };
        let open_paths = text("kerberos.endpoint.whitelist")?.unwrap_or_default();
        // With another provider, knowing the file's secret must not be enough to forge a cookie.
        let uses_file =
            text("signer.secret.provider").is_ok_and(|name| name.is_none_or(|name| name == "file"));
        Ok(Self {
            kind,
            validity: seconds("token.validity", VALIDITY_SECONDS)?.unwrap_or_default(),
            max_inactive: seconds("token.max-inactive-interval", -1)?,
            secret_file: text("signature.secret.file")?.filter(|_| uses_file).map(PathBuf::from),
            cookie: CookieRules {
                domain: text("cookie.domain")?,
                is_persistent: conf.boolean_or(&full("cookie.persistent"), false)?,
            },
            open_paths: hadoop_conf::trimmed_strings(&open_paths),
            is_closed: false,
        })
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

fn full(key: &str) -> String {
    format!("{PREFIX}.{key}")
}

/// Returns the supported type that admits the same callers as the configured type, or fewer.
fn configured_kind(conf: &Configuration) -> Result<Option<Kind>, ConfError> {
    let name = |key: &str| -> Result<String, ConfError> {
        let name = conf.trimmed(&full(key))?.unwrap_or_default();
        Ok(name.trim_start_matches(HANDLER_PACKAGE).to_ascii_lowercase())
    };
    let mut handler = name("type")?;
    match handler.as_str() {
        "" | "simple" | "pseudoauthenticationhandler" => {
            let anonymous = conf.boolean_or(&full("simple.anonymous.allowed"), false)?;
            return Ok(Some(Kind::Simple { anonymous }));
        }
        "multi-scheme" | "multischemeauthenticationhandler"
            if name("multi-scheme-auth-handler.schemes")?.contains("negotiate") =>
        {
            handler = name("multi-scheme-auth-handler.schemes.negotiate.handler")?;
        }
        _ => {}
    }
    Ok(KERBEROS_HANDLERS.contains(&handler.as_str()).then_some(Kind::Kerberos))
}
