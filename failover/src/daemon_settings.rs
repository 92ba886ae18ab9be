//! The settings that only the running controller reads, apart from those that Hadoop validates.
//!
//! To add a key, define and parse the key in this file, and describe it in `docs/reference/configuration.md`.

use std::sync::Arc;
use std::time::Duration;

use hadoop_conf::nameservices::shared_journal;
use hadoop_conf::{ConfError, Configuration, Environment, QuorumJournalUri};
use hadoop_health::model::{FailedParts, PartFailure};

use crate::fence::Fencer;
use crate::settings::{
    ControllerSettings, NameNodeSettings, SiteFiles, are_pages_local, fencing_test_interval, timing,
};
use crate::settings::{FenceConfigError, FenceOptions};

/// Whether the controller suspends its active NameNode in a network partition, so that another
/// controller can take over without fencing it.
pub(crate) const SELF_FENCING: &str = "dfs.ha.zkfc.rs.self-fencing";

/// Whether a standby's controller keeps SSH connections open to the other NameNode hosts.
const KEEP_LOGIN: &str = "dfs.ha.zkfc.rs.fencing.ssh.keep-login";

/// The time after which a NameNode that is becoming active gives up on the JournalNodes.
const START_SEGMENT_TIMEOUT: &str = "dfs.qjournal.start-segment.timeout.ms";

/// Hadoop's default for [`START_SEGMENT_TIMEOUT`].
const MIN_JOURNAL_TIMEOUT: Duration = Duration::from_secs(20);

/// The name under which a failure of the HTTP server is reported.
pub(crate) const HTTP_PART: &str = "the HTTP server";

/// The name under which a failure to run the fencing test is reported.
pub(crate) const FENCING_TEST_PART: &str = "the periodic fencing test";

/// All settings of a controller, parsed once at startup, so that a failover parses nothing.
#[derive(derive_more::Debug, derive_more::Deref)]
pub(crate) struct DaemonSettings {
    #[debug(skip)]
    #[deref(forward)]
    base: Arc<ControllerSettings>,
    /// The JournalNodes; `None` if the edits are shared in another way.
    pub(crate) journal: Option<QuorumJournalUri>,
    /// The timeout for a JournalNode's response before a takeover.
    pub(crate) journal_timeout: Duration,
    /// The timeout for connecting to the old active NameNode if a fencing script may follow.
    // Setting the key changes this timeout even if the value is the key's documented default.
    #[debug(skip)]
    pub(crate) connect_timeout_before_script: Duration,
    is_self_fencing_enabled: bool,
    fence_options: Result<FenceOptions, FenceConfigError>,
    /// Whether logins are kept open for `sshfence`.
    pub(crate) keeps_logins: bool,
    /// The interval between fencing tests; `None` if the tests are disabled.
    pub(crate) fencing_test_interval: Option<Duration>,
    /// Whether the pages are served at their default address, because no address is configured.
    pub(crate) are_pages_local: bool,
    /// The files from which the settings were read.
    #[debug(skip)]
    pub(crate) site_files: Arc<SiteFiles>,
}

/// The invalid values that [`DaemonSettings::parse`] has found.
#[derive(Debug, Default)]
pub(crate) struct InvalidValues {
    /// A message for each optional feature that an invalid value has disabled.
    pub(crate) warnings: Vec<String>,
    /// The disabled features, for the controller's report.
    pub(crate) failed_parts: FailedParts,
}

impl DaemonSettings {
    /// Parses the remaining keys of `base.conf`. A feature whose value is invalid is disabled.
    pub(crate) fn parse(base: Arc<ControllerSettings>) -> (Arc<Self>, InvalidValues) {
        let (conf, nameservice) = (&base.conf, &base.local.id.nameservice);
        let mut invalid = InvalidValues::default();
        let settings = Self {
            // Ignore invalid settings of the journal here, because the NameNode reports them.
            journal: shared_journal(conf, Some(nameservice)).ok().flatten(),
            journal_timeout: timing::millis(conf, START_SEGMENT_TIMEOUT, 0)
                .unwrap_or_default()
                .max(MIN_JOURNAL_TIMEOUT),
            connect_timeout_before_script: base.transitions.connect_timeout_before_script(conf),
            is_self_fencing_enabled: invalid.or_warning(
                conf.boolean_or(SELF_FENCING, false),
                PartFailure::SELF_FENCING,
                "self-fencing is off",
            ),
            fence_options: FenceOptions::from_conf(conf),
            keeps_logins: invalid.or_warning(
                conf.boolean_or(KEEP_LOGIN, true),
                "the kept SSH login",
                "cannot keep an SSH connection open for fencing",
            ),
            fencing_test_interval: invalid.or_warning(
                fencing_test_interval(conf),
                FENCING_TEST_PART,
                "periodic fencing tests are disabled",
            ),
            are_pages_local: invalid.or_warning(
                are_pages_local(conf),
                HTTP_PART,
                "the HTTP server is off",
            ),
            site_files: Arc::new(SiteFiles::new(conf, nameservice)),
            base,
        };
        (Arc::new(settings), invalid)
    }

    /// Returns the JournalNodes that show whether an active NameNode is partitioned. Returns `None`
    /// if self-fencing is disabled, or if the shared edits are not on JournalNodes.
    pub(crate) fn self_fencing_journal(&self) -> Option<QuorumJournalUri> {
        self.journal.clone().filter(|_| self.is_self_fencing_enabled)
    }

    /// Returns the fencer with the methods that are configured for a NameNode.
    pub(crate) fn fencer(&self, namenode: &NameNodeSettings) -> Result<Fencer, FenceConfigError> {
        Fencer::for_namenode(namenode, self.fence_options.clone()?)
    }
}

/// Whether the site files turn self-fencing on for the controller of this NameNode.
pub(crate) fn is_self_fencing_enabled(namenode: &NameNodeSettings) -> bool {
    let mut conf = Configuration::empty(Environment::empty());
    namenode.properties.iter().for_each(|(key, value)| conf.set(key, value, "the site files"));
    matches!(conf.boolean_or(SELF_FENCING, false), Ok(true))
}

impl InvalidValues {
    fn or_warning<T: Default>(
        &mut self,
        value: Result<T, ConfError>,
        part: &'static str,
        consequence: &str,
    ) -> T {
        value.unwrap_or_else(|error| {
            self.warnings.push(format!("{consequence}: {error}"));
            self.failed_parts.set(part, error);
            T::default()
        })
    }
}

#[cfg(test)]
mod tests {
    use hadoop_conf::HostPort;
    use test_support::manual::defaults::{DefaultsCheck, Pairs, Zero};

    use super::*;
    use crate::settings::LOCAL_PAGES;

    fn parse(pairs: Pairs<'_>) -> Result<(Arc<DaemonSettings>, InvalidValues), String> {
        let cluster = [
            ("dfs.nameservices", "ns"),
            ("dfs.ha.namenodes.ns", "nn1,nn2"),
            ("dfs.ha.namenode.id", "nn1"),
            ("dfs.namenode.rpc-address.ns.nn1", "localhost:8020"),
            ("dfs.namenode.rpc-address.ns.nn2", "localhost:8021"),
            ("dfs.namenode.shared.edits.dir", "qjournal://localhost:8485/ns"),
            ("dfs.ha.automatic-failover.enabled", "true"),
            ("ha.zookeeper.quorum", "localhost:2181"),
        ];
        let mut conf = Configuration::empty(Environment::empty());
        cluster.iter().chain(pairs).for_each(|(key, value)| conf.set(key, value, "test"));
        let base = ControllerSettings::from_conf(&conf).map_err(|error| error.to_string())?;
        Ok(DaemonSettings::parse(Arc::new(base)))
    }

    fn describe(pairs: Pairs<'_>) -> Result<String, String> {
        let (settings, invalid) = parse(pairs)?;
        let mut settings = Arc::into_inner(settings).unwrap();
        if !invalid.warnings.is_empty() || settings.fence_options.is_err() {
            return Err(format!("{invalid:?} {:?}", settings.fence_options));
        }
        // Compare the parsed values, without the configurations from which they come.
        let mut base = ControllerSettings::clone(&settings.base);
        base.conf = Configuration::default();
        base.peers.iter_mut().chain([&mut base.local]).for_each(|one| one.properties.clear());
        if std::mem::take(&mut settings.are_pages_local) {
            base.http_address = HostPort::parse(&LOCAL_PAGES.to_string(), 0).ok();
        }
        Ok(format!("{settings:?} {base:?}"))
    }

    #[test]
    fn the_manual_has_the_defaults_of_the_keys_that_hadoop_lacks() {
        let jaas = tempfile::NamedTempFile::new().unwrap();
        let section = |name| {
            let module = "org.apache.zookeeper.server.auth.DigestLoginModule";
            format!("{name} {{ {module} required username={name} password=secret; }};\n")
        };
        std::fs::write(&jaas, section("Client") + &section("other")).unwrap();
        let kerberos = [
            ("hadoop.security.authentication", "kerberos"),
            ("dfs.namenode.kerberos.principal", "nn/localhost@EXAMPLE.COM"),
            ("dfs.namenode.keytab.file", "/etc/nn.keytab"),
        ];
        let login = [("dfs.ha.zkfc.rs.zookeeper.kerberos", "true")];
        let check = DefaultsCheck {
            prefix: "dfs.ha.zkfc.",
            describe: &describe,
            contexts: &[
                &kerberos,
                &[&kerberos[..], &login].concat(),
                &[("dfs.ha.zkfc.rs.zookeeper.jaas-file", jaas.path().to_str().unwrap())],
                &[("dfs.ha.zkfc.rs.fencing.ssh.known-hosts", "strict")],
            ],
            values_of_phrases: &[
                ("the default of `ssh`", ""),
                ("part of the command, unless the text could be two commands", ""),
            ],
            never_empty: &[],
        };
        check.run();
        let valid = |manual, setting| Zero { manual, setting };
        check.run_with_zero(&[
            (
                "dfs.ha.zkfc.rs.fencing.test-interval",
                valid("0 disables", "fencing_test_interval: None"),
            ),
            ("dfs.ha.zkfc.rs.fencing.evidence.silence", valid("0 disables", "evidence: None")),
            (
                "dfs.ha.zkfc.rs.fencing.graceful-connect-timeout.ms",
                valid("0 means no timeout", "graceful_connect_timeout: 2147483.647s"),
            ),
            (
                "dfs.ha.zkfc.rs.fencing.ssh.command-timeout",
                valid("0 means no timeout", "command_deadline: 0ns"),
            ),
            (
                "dfs.ha.zkfc.rs.fencing.shell.timeout",
                valid("0 means no timeout", " deadline: None"),
            ),
        ]);
    }

    #[test]
    fn self_fencing_needs_its_key_and_journalnodes() {
        let is_on = |pairs| parse(pairs).unwrap().0.self_fencing_journal().is_some();
        assert!(!is_on(&[]));
        assert!(is_on(&[(SELF_FENCING, "true")]));
        assert!(!is_on(&[
            (SELF_FENCING, "true"),
            ("dfs.namenode.shared.edits.dir", "file:///nfs")
        ]));
    }

    /// Returns an invalid value for a boolean key. Any other text selects the key's default.
    fn with_endless_substitution(key: &str) -> Vec<(&str, &str)> {
        vec![(key, "${a}"), ("a", "${b}"), ("b", "${a}")]
    }

    #[test]
    fn an_invalid_value_for_self_fencing_disables_it_with_a_warning() {
        let (settings, invalid) = parse(&with_endless_substitution(SELF_FENCING)).unwrap();
        assert!(invalid.warnings[0].contains(SELF_FENCING));
        assert_eq!(settings.self_fencing_journal(), None);
    }

    #[test]
    fn invalid_values_for_optional_features_disable_them_with_a_warning() {
        let interval = ("dfs.ha.zkfc.rs.fencing.test-interval", "often");
        let pairs = [with_endless_substitution(KEEP_LOGIN), vec![interval]].concat();
        let (settings, invalid) = parse(&pairs).unwrap();
        assert_eq!(invalid.warnings.len(), 2, "{invalid:?}");
        assert_eq!((settings.keeps_logins, settings.fencing_test_interval), (false, None));
    }
}
