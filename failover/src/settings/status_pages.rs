use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::time::Duration;

use hadoop_conf::keys::{
    self as shared, SECURITY_AUTHORIZATION, SECURITY_INSTRUMENTATION_REQUIRES_ADMIN,
};
use hadoop_conf::nameservices::is_https_only;
use hadoop_conf::{ConfError, Configuration, HostPort, TimeUnit, trimmed_strings};
use hadoop_security::pages_need_credentials;

use super::{StartFailure, keys, non_empty};

/// Hadoop's key for the pages that probes and scrapers can read without a Kerberos ticket.
pub const OPEN_PAGES: &str = shared::HTTP_AUTHENTICATION_KERBEROS_ENDPOINT_WHITELIST;

/// Returns the pages that other hosts may read, or `None` if they may read all pages. The
/// controller's HTTP port has no authentication and no TLS. So if the cluster's web pages require
/// either, or if its metrics are restricted to administrators, other hosts can read only the pages
/// listed in [`OPEN_PAGES`].
pub fn pages_for_others(conf: &Configuration) -> Result<Option<Vec<String>>, ConfError> {
    let is_closed =
        pages_need_credentials(conf) || is_https_only(conf)? || are_reports_restricted(conf)?;
    let open = conf.trimmed(OPEN_PAGES)?.unwrap_or_default();
    Ok(is_closed.then(|| trimmed_strings(&open)))
}

/// Returns the pages that the users of this host may read at the default address, or `None` if they
/// may read all pages. The site has not asked for that port, so the port must not admit a user whom
/// the cluster's other pages exclude.
pub(crate) fn pages_for_local_users(conf: &Configuration) -> Option<Vec<String>> {
    let is_closed = pages_need_credentials(conf) || are_reports_restricted(conf).unwrap_or(true);
    is_closed.then(|| conf.strings(OPEN_PAGES).unwrap_or_default())
}

/// Whether the cluster restricts its metrics and status reports to administrators.
pub(crate) fn are_reports_restricted(conf: &Configuration) -> Result<bool, ConfError> {
    Ok(conf.boolean_or(SECURITY_AUTHORIZATION, false)?
        && conf.boolean_or(SECURITY_INSTRUMENTATION_REQUIRES_ADMIN, false)?)
}

/// The default address of the controller's pages, which only this host can read.
pub const LOCAL_PAGES: SocketAddr = SocketAddr::new(IpAddr::V4(Ipv4Addr::LOCALHOST), 8029);

/// Where the controller serves its pages.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PagesAddress {
    /// The pages are not served.
    Off,
    /// No address is configured, so the pages are served at [`LOCAL_PAGES`].
    Default,
    /// The pages are served at the configured address.
    Configured(HostPort),
}

impl PagesAddress {
    pub(super) fn from_conf(conf: &Configuration) -> Result<Self, StartFailure> {
        Ok(match non_empty(conf, keys::STATUS_HTTP_ADDRESS)? {
            None => Self::Default,
            Some(value) if value.eq_ignore_ascii_case("off") => Self::Off,
            Some(_) => conf
                .optional_address(keys::STATUS_HTTP_ADDRESS, 0)?
                .map_or(Self::Off, Self::Configured),
        })
    }
}

/// The default interval between fencing tests.
const FENCING_TEST_INTERVAL: Duration = Duration::from_secs(600);

/// Returns the interval at which the controller tests whether it could fence the other NameNodes,
/// or `None` if the tests are disabled.
pub fn fencing_test_interval(conf: &Configuration) -> Result<Option<Duration>, ConfError> {
    let key = keys::FENCING_TEST_INTERVAL;
    let interval = conf.duration_or(key, TimeUnit::Seconds, FENCING_TEST_INTERVAL)?;
    Ok((!interval.is_zero()).then_some(interval))
}

#[cfg(test)]
mod tests {
    use hadoop_conf::Environment;
    use hadoop_conf::keys::HTTP_AUTHENTICATION_TYPE;

    use super::*;

    #[test]
    fn restricted_hadoop_web_pages_also_restrict_the_controllers_pages() {
        let pages = |settings: &[(&str, &str)]| {
            let mut conf = Configuration::empty(Environment::empty());
            settings.iter().for_each(|(key, value)| conf.set(key, value, "test"));
            pages_for_others(&conf).unwrap()
        };
        assert_eq!(pages(&[]), None);
        assert_eq!(pages(&[("hadoop.security.authorization", "true")]), None);
        assert_eq!(pages(&[("dfs.http.policy", "HTTPS_ONLY")]), Some(vec![]));
        assert_eq!(pages(&[("dfs.http.policy", "https_only")]), Some(vec![]));
        for kind in ["ldap", "Kerberos", "org.example.Handler"] {
            assert_eq!(pages(&[(HTTP_AUTHENTICATION_TYPE, kind)]), Some(vec![]), "{kind}");
        }
        let filters = shared::HTTP_FILTER_INITIALIZERS;
        assert_eq!(pages(&[(filters, "org.example.Login")]), Some(vec![]));
        assert_eq!(pages(&[(filters, "org.apache.hadoop.http.lib.StaticUserWebFilter")]), None);
        assert_eq!(pages(&[(shared::HTTP_ANONYMOUS_ALLOWED, "false")]), None);
        let kerberos = ("hadoop.http.authentication.type", "kerberos");
        let open = pages(&[kerberos, (OPEN_PAGES, "/live, /metrics")]);
        assert_eq!(open, Some(vec!["/live".to_owned(), "/metrics".to_owned()]));
    }

    #[test]
    fn pages_are_local_only_if_no_address_is_set() {
        let is_local = |address: Option<&str>| {
            let mut conf = Configuration::empty(Environment::empty());
            let key = keys::STATUS_HTTP_ADDRESS;
            address.iter().for_each(|address| conf.set(key, address, "test"));
            PagesAddress::from_conf(&conf).unwrap() == PagesAddress::Default
        };
        assert!(is_local(None) && is_local(Some(" ")));
        assert!(!is_local(Some("off")) && !is_local(Some("0.0.0.0:8029")));
        assert!(LOCAL_PAGES.ip().is_loopback());
    }

    #[test]
    fn fencing_is_tested_every_ten_minutes_or_as_often_as_configured() {
        let mut conf = Configuration::empty(Environment::empty());
        assert_eq!(fencing_test_interval(&conf).unwrap(), Some(Duration::from_secs(600)));
        for (text, seconds) in [("30", Some(30)), ("5m", Some(300)), ("0", None)] {
            conf.set(keys::FENCING_TEST_INTERVAL, text, "test");
            let interval = seconds.map(Duration::from_secs);
            assert_eq!(fencing_test_interval(&conf).unwrap(), interval);
        }
    }
}
