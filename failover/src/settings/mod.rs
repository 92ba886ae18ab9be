//! The settings of the daemon, read from its configuration, typed and checked before anything
//! starts.
//!
//! [`ControllerSettings::from_conf`] reads the settings. A [`StartFailure`] maps to the exit status
//! that Hadoop's ZKFC would return.
//!
//! To add a key, define it in `keys`, parse it in [`ControllerSettings::from_conf_on`], list it in
//! [`hadoop_conf::suffixes`], and describe it in `docs/reference/configuration.md`.

pub(crate) mod acl;
pub(crate) mod client_timeouts;
mod controller_settings;
pub(crate) mod fence_options;
mod host;
mod jaas;
mod kerberos;
pub(crate) mod keys;
mod namenodes;
mod nameservice;
mod site_files;
mod start_failure;
mod status_pages;
pub(crate) mod timing;
mod zookeeper;

use hadoop_conf::{ConfError, Configuration};

pub use controller_settings::{ControllerSettings, UnknownNode};
pub(crate) use controller_settings::{FENCING_TEST_PART, is_self_fencing_enabled};
pub use fence_options::{
    CommaRule, FenceConfigError, FenceOptions, KnownHosts, ShellOptions, SshOptions,
};
pub use host::{Host, local_namenode};
pub(crate) use host::{SystemHost, local_controller_conf};
pub use kerberos::local_kerberos_options;
pub(crate) use keys::SELF_FENCING;
pub use keys::{ACL, AUTH, KERBEROS_PRINCIPAL, STATUS_HTTP_ADDRESS, ZKFC_PORT};
pub use namenodes::NameNodeSettings;
pub use nameservice::NameserviceSettings;
pub(crate) use site_files::SiteFiles;
pub use start_failure::StartFailure;
pub use status_pages::{
    LOCAL_PAGES, OPEN_PAGES, PagesAddress, fencing_test_interval, pages_for_others,
};
pub(crate) use status_pages::{are_reports_restricted, pages_for_local_users};
pub use timing::{HealthSettings, TransitionSettings};
pub use zookeeper::{SaslLogin, TlsFiles, ZooKeeperSettings};
pub(crate) use zookeeper::{ZOOKEEPER_PORT, parse_server};

/// Returns the trimmed value of a key. An empty value counts as not set.
pub(crate) fn non_empty(conf: &Configuration, key: &str) -> Result<Option<String>, ConfError> {
    Ok(conf.trimmed(key)?.filter(|value| !value.is_empty()))
}

/// Like `non_empty`, for a required key. `why` explains the requirement in the error.
fn required(conf: &Configuration, key: &'static str, why: &str) -> Result<String, StartFailure> {
    non_empty(conf, key)?.ok_or_else(|| StartFailure::value(key, "", why))
}
