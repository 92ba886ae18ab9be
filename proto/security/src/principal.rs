use std::collections::HashSet;
use std::net::IpAddr;
use std::path::{Path, PathBuf};
use std::{fmt, fs};

use globset::{GlobBuilder, GlobMatcher};
use hadoop_conf::{Configuration, Environment};
use hadoop_process::host::files;
use hadoop_process::host::names::HostNames;
use itertools::Itertools;

use super::SecurityError;
use super::error::NameError;

/// A parsed Kerberos principal, `service/host@REALM`. The host and the realm are optional. Java:
/// `KerberosName`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct KerberosName {
    /// The first component, or the whole string if it is not a principal.
    pub service: String,
    /// Second component.
    pub host: Option<String>,
    /// The part after the `@`.
    pub realm: Option<String>,
}

impl KerberosName {
    /// Parses a principal. Any other string is treated as a plain name, or is an error if it
    /// contains an `@`.
    pub fn parse(text: &str) -> Result<KerberosName, NameError> {
        match split(text) {
            Some(name) => Ok(name),
            None if text.contains('@') => Err(NameError::Malformed(text.to_owned())),
            None => Ok(KerberosName { service: text.to_owned(), host: None, realm: None }),
        }
    }
}

fn split(text: &str) -> Option<KerberosName> {
    let (components, realm) = match text.split_once('@') {
        Some((components, realm)) => (components, Some(realm)),
        None => (text, None),
    };
    let (service, host) = match components.split_once('/') {
        Some((service, host)) => (service, Some(host)),
        None => (components, None),
    };
    let is_part = |part: &str| !part.is_empty() && !part.contains(['/', '@']);
    let all_are = [Some(service), host, realm].into_iter().flatten().all(is_part);
    let owned = |part: Option<&str>| part.map(str::to_owned);
    all_are.then(|| KerberosName {
        service: service.to_owned(),
        host: owned(host),
        realm: owned(realm),
    })
}

impl fmt::Display for KerberosName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.service)?;
        if let Some(host) = &self.host {
            write!(f, "/{host}")?;
        }
        match &self.realm {
            Some(realm) => write!(f, "@{realm}"),
            None => Ok(()),
        }
    }
}

/// A configured principal in which `_HOST` may be a placeholder for a host name. The placeholder is
/// recognized only in the form `service/_HOST@REALM`, and is literal text anywhere else. Java:
/// `SecurityUtil.getServerPrincipal`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PrincipalPattern {
    text: String,
}

const HOST: &str = "_HOST";

impl PrincipalPattern {
    /// Accepts any text, and does not trim it.
    pub fn new(text: &str) -> PrincipalPattern {
        PrincipalPattern { text: text.to_owned() }
    }

    /// Whether the pattern contains the `_HOST` placeholder.
    pub(crate) fn has_host_variable(&self) -> bool {
        self.parts().is_some()
    }

    /// Returns the principal of a service on `host`, with the host name in lower case. An empty
    /// name or the wildcard address means the local host. Any other IP address is replaced by its
    /// name, as with `InetSocketAddress.getHostName` in Hadoop.
    pub fn on_host(&self, host: &str, names: &dyn HostNames) -> String {
        let Some((service, realm)) = self.parts() else { return self.text.clone() };
        let host = match host.parse::<IpAddr>() {
            Ok(address) if address.is_unspecified() => names.local_name(),
            Ok(address) => names.name_of(address),
            Err(_) if host.is_empty() => names.local_name(),
            Err(_) => host.to_owned(),
        };
        format!("{service}/{}@{realm}", host.to_lowercase())
    }

    /// Returns the principal of a service at this address. The reverse lookup is made only if
    /// needed.
    pub(crate) fn at_address(&self, address: IpAddr, names: &dyn HostNames) -> String {
        match self.has_host_variable() {
            true => self.on_host(&names.name_of(address), names),
            false => self.text.clone(),
        }
    }

    /// Returns the service and the realm if the pattern is `service/_HOST@realm`. Hadoop treats `/`
    /// and `@` as equivalent separators.
    fn parts(&self) -> Option<(&str, &str)> {
        let parts: Vec<&str> = self.text.split(['/', '@']).collect();
        match parts.as_slice() {
            [service, HOST, realm] if !realm.is_empty() => Some((service, realm)),
            _ => None,
        }
    }
}

/// Returns `default_realm` from the files in `KRB5_CONFIG`, or from `/etc/krb5.conf` if that
/// variable is not set. DNS is not consulted.
pub fn default_realm(environment: &Environment) -> Option<String> {
    let paths = environment.variable("KRB5_CONFIG").unwrap_or("/etc/krb5.conf");
    paths.split(':').find_map(|path| {
        realm_in(&with_includes(Path::new(path), MAX_KRB5_DEPTH, &mut HashSet::new()))
    })
}

/// The maximum nesting of Kerberos configuration files.
const MAX_KRB5_DEPTH: usize = 5;

/// Returns the text of a Kerberos configuration file, followed by the files that it includes.
/// Each file is read once, so that repeated includes cannot multiply the work.
fn with_includes(path: &Path, depth: usize, seen: &mut HashSet<PathBuf>) -> String {
    let is_new = depth > 0 && path.canonicalize().is_ok_and(|path| seen.insert(path));
    if !is_new {
        return String::new();
    }
    let text = files::read_small_text(path).unwrap_or_default();
    let is_included = |name: &str| {
        let is_plain = name.chars().all(|c| c.is_ascii_alphanumeric() || "-_".contains(c));
        is_plain || (name.ends_with(".conf") && !name.starts_with('.'))
    };
    let included = text.lines().flat_map(|line| match line.trim().split_once(' ') {
        Some(("include", file)) => vec![file.trim().into()],
        Some(("includedir", directory)) => {
            let entries = fs::read_dir(directory.trim()).into_iter().flatten().flatten();
            let entries = entries.filter(|entry| is_included(&entry.file_name().to_string_lossy()));
            entries.map(|entry| entry.path()).sorted().collect()
        }
        _ => Vec::new(),
    });
    let included = included.map(|path| with_includes(&path, depth - 1, seen)).join("\n");
    format!("{text}\n{included}")
}

fn realm_in(text: &str) -> Option<String> {
    let mut in_libdefaults = false;
    for line in text.lines().map(str::trim) {
        if line.starts_with('[') {
            in_libdefaults = line == "[libdefaults]";
        } else if in_libdefaults
            && let Some((key, value)) = line.split_once('=')
            && key.trim() == "default_realm"
        {
            let realm = value.trim().trim_matches(['"', '\'']);
            return Some(realm.to_owned()).filter(|realm| !realm.is_empty());
        }
    }
    None
}

/// The principal that a server must have: the value of a key such as
/// `dfs.journalnode.kerberos.principal`, or any match of `<key>.pattern`. Java:
/// `SaslRpcClient.getServerPrincipal`.
#[derive(Debug, Clone)]
pub struct ServerPrincipal {
    key: String,
    configured: Option<PrincipalPattern>,
    pattern: Option<GlobMatcher>,
    default_realm: Option<String>,
}

impl ServerPrincipal {
    /// Reads the key and its pattern.
    pub fn from_configuration(
        conf: &Configuration,
        key: &str,
        default_realm: Option<String>,
    ) -> Result<Self, SecurityError> {
        let pattern_key = format!("{key}.pattern");
        let pattern = conf.string(&pattern_key)?.filter(|text| !text.is_empty());
        let pattern = pattern.map(|text| {
            matcher(&text).ok_or(SecurityError::BadPattern { key: pattern_key, pattern: text })
        });
        let configured = conf.string(key)?.filter(|text| !text.is_empty());
        Ok(Self {
            key: key.to_owned(),
            configured: configured.map(|text| PrincipalPattern::new(&text)),
            pattern: pattern.transpose()?,
            default_realm,
        })
    }

    /// Verifies a server that claims to be `service/host`. Returns the server's full principal, or
    /// the reason for rejecting the server. Performs a reverse lookup if the principal contains
    /// `_HOST`.
    pub fn check(
        &self,
        advertised: &str,
        address: IpAddr,
        names: &dyn HostNames,
    ) -> Result<String, String> {
        if let Some(pattern) = &self.pattern {
            return self.check_pattern(pattern, advertised);
        }
        let Some(configured) = &self.configured else {
            return Err(format!("{} must name the principal of the server", self.key));
        };
        let expected = configured.at_address(address, names);
        match KerberosName::parse(&expected) {
            Ok(KerberosName { service, host: Some(host), .. }) => {
                if format!("{service}/{host}") == advertised {
                    return Ok(expected);
                }
                Err(format!(
                    "Server has invalid Kerberos principal: {advertised}, expecting: {expected} \
                     (from {})",
                    self.key
                ))
            }
            _ => Err(format!(
                "Kerberos principal name does NOT have the expected hostname part: {expected} \
                 (from {})",
                self.key
            )),
        }
    }

    /// The server does not send its realm, so the realm of the pattern is used. If the pattern has
    /// no literal realm, the default realm is used.
    fn check_pattern(&self, pattern: &GlobMatcher, advertised: &str) -> Result<String, String> {
        let text = pattern.glob().glob();
        let named = text.rsplit_once('@').map(|(_, realm)| realm.to_owned());
        let named = named.filter(|realm| !realm.contains(['*', '?', '[', '{']));
        let realm = named.or(self.default_realm.clone());
        let principal = match realm {
            Some(realm) => format!("{advertised}@{realm}"),
            None => advertised.to_owned(),
        };
        if pattern.is_match(&principal) {
            return Ok(principal);
        }
        Err(format!(
            "Server has invalid Kerberos principal: {principal}, doesn't match the pattern: {text}"
        ))
    }
}

/// Compiles a glob with shell-style sets and groups. Java: `GlobPattern`.
fn matcher(glob: &str) -> Option<GlobMatcher> {
    Some(GlobBuilder::new(glob).empty_alternates(true).build().ok()?.compile_matcher())
}

/// Returns the user as Hadoop determines it without Kerberos.
pub fn simple_user(conf: &Configuration) -> Option<String> {
    let environment = conf.environment();
    let named = environment.variable("HADOOP_USER_NAME").filter(|name| !name.is_empty());
    named.or_else(|| environment.property("user.name")).map(str::to_owned)
}

#[cfg(test)]
mod tests {
    use hadoop_conf::Environment;
    use proptest::prelude::*;

    use super::*;
    use crate::hosts::tests::Names;

    #[test]
    fn principals_are_parsed_and_formatted() {
        for text in ["nn/h@R", "u@R", "nn/h", "u"] {
            assert_eq!(KerberosName::parse(text).unwrap().to_string(), text);
        }
        for text in ["a/b/c@R", "@R", "u@", "a@b@c", "a//b@R"] {
            assert_eq!(KerberosName::parse(text), Err(NameError::Malformed(text.to_owned())));
        }
        assert_eq!(KerberosName::parse("a/b/c").unwrap().service, "a/b/c");
    }

    proptest! {
        #[test]
        fn no_text_makes_it_panic(text in "[a/@é.]{0,12}") {
            let _ = KerberosName::parse(&text);
        }
    }

    /// The expected values come from Hadoop 3.4.3's `SecurityUtil`.
    #[test]
    fn the_host_is_substituted_as_in_hadoop() {
        let rows = [
            ("nn/_HOST@R", "nn/host.ex@R"),
            ("nn/_HOST", "nn/_HOST"),
            ("nn/h@R", "nn/h@R"),
            ("_HOST/h@R", "_HOST/h@R"),
            ("nn/_HOST@R/x", "nn/_HOST@R/x"),
            ("nn/_HOST@", "nn/_HOST@"),
            ("nn/_host@R", "nn/_host@R"),
            ("nn@_HOST@R", "nn/host.ex@R"),
            ("u", "u"),
        ];
        for (text, principal) in rows {
            let pattern = PrincipalPattern::new(text);
            assert_eq!(pattern.on_host("Host.EX", &Names::default()), principal, "{text}");
        }
    }

    #[test]
    fn a_wildcard_is_this_host() {
        for host in ["", "0.0.0.0", "::"] {
            let pattern = PrincipalPattern::new("jn/_HOST@R");
            assert_eq!(pattern.on_host(host, &Names::default()), "jn/local.example@R");
        }
    }

    #[test]
    fn an_address_is_resolved_to_its_host_name() {
        let address = "10.0.0.1".parse().unwrap();
        let names = Names([("NN01.ex".to_owned(), address)].into());
        assert_eq!(PrincipalPattern::new("nn/_HOST@R").at_address(address, &names), "nn/nn01.ex@R");
        assert_eq!(PrincipalPattern::new("nn/_HOST@R").on_host("10.0.0.1", &names), "nn/nn01.ex@R");
        assert_eq!(PrincipalPattern::new("nn@R").at_address(address, &names), "nn@R");
    }

    #[test]
    fn the_realm_is_read_from_its_section_only() {
        let text =
            "[realms]\n default_realm = NO\n[libdefaults]\n # c\n\tdefault_realm = EX.COM \n";
        assert_eq!(realm_in(text).as_deref(), Some("EX.COM"));
        assert_eq!(realm_in("default_realm = NO\n"), None);
        let nowhere = Environment::empty().with_variable("KRB5_CONFIG", "/no/such/krb5.conf");
        assert_eq!(default_realm(&nowhere), None);
    }

    const KEY: &str = "dfs.journalnode.kerberos.principal";

    fn check(settings: &[(&str, &str)], advertised: &str) -> Result<String, String> {
        let mut conf = Configuration::empty(Environment::empty());
        for (key, value) in settings {
            conf.set(key, value, "test");
        }
        let server = ServerPrincipal::from_configuration(&conf, KEY, Some("R".into())).unwrap();
        let address = "10.0.0.1".parse().unwrap();
        server.check(advertised, address, &Names([("jn1.ex".to_owned(), address)].into()))
    }

    #[test]
    fn a_server_has_the_identity_configured_for_its_address() {
        let settings = [(KEY, "jn/_HOST@OTHER")];
        assert_eq!(check(&settings, "jn/jn1.ex").unwrap(), "jn/jn1.ex@OTHER");
        let error = check(&settings, "jn/jn2.ex").unwrap_err();
        assert!(error.contains("principal: jn/jn2.ex, expecting: jn/jn1.ex@OTHER"), "{error}");
        assert!(check(&settings, "nn/jn1.ex").is_err());
        assert!(check(&[], "jn/jn1.ex").unwrap_err().contains(KEY));
        assert!(check(&[(KEY, "jn@R")], "jn/jn1.ex").unwrap_err().contains("hostname part"));
    }

    #[test]
    fn a_pattern_takes_the_place_of_the_principal() {
        let pattern = "dfs.journalnode.kerberos.principal.pattern";
        let settings = [(KEY, "jn/_HOST@R"), (pattern, "jn/*.ex@R")];
        assert_eq!(check(&settings, "jn/jn2.ex").unwrap(), "jn/jn2.ex@R");
        assert!(check(&settings, "jn/jn2.com").is_err());
        assert_eq!(check(&[(pattern, "*")], "nn/x").unwrap(), "nn/x@R");
    }

    #[test]
    fn globs_are_those_of_java() {
        let rows = [
            ("*", "jn/h1@R", true),
            ("jn/h?@R", "jn/h1@R", true),
            ("jn/h{,1}@R", "jn/h@R", true),
            ("jn/{a,b}@R", "jn/b@R", true),
            ("jn/{a,b}@R", "jn/c@R", false),
            ("jn/[!a]@R", "jn/b@R", true),
            ("jn/[!a]@R", "jn/a@R", false),
            ("jn/a.b@R", "jn/axb@R", false),
            ("jn/a\\*@R", "jn/a*@R", true),
        ];
        for (glob, text, matches) in rows {
            assert_eq!(matcher(glob).unwrap().is_match(text), matches, "{glob} {text}");
        }
        assert!(matcher("[").is_none());
        assert!(matcher("\\").is_none());
    }

    #[test]
    fn the_default_realm_may_be_quoted_and_in_an_included_file() {
        let directory = tempfile::tempdir().unwrap();
        let path = |name| directory.path().join(name).display().to_string();
        fs::write(path("a.bak"), "[libdefaults]\ndefault_realm = OLD").unwrap();
        fs::write(path("b.conf"), "[libdefaults]\ndefault_realm = \"NEW\"").unwrap();
        let environment = Environment::empty().with_variable("KRB5_CONFIG", &path("krb5.conf"));
        for line in [format!("include {}", path("b.conf")), format!("includedir {}", path(""))] {
            fs::write(path("krb5.conf"), &line).unwrap();
            assert_eq!(default_realm(&environment).as_deref(), Some("NEW"), "{line}");
        }
    }
}
