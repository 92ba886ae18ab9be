use std::sync::Arc;

use hadoop_conf::{Configuration, Fallbacks, keys};
use hadoop_security::{
    ADMINISTRATORS, AccessControlList, AuthToLocal, Authentication, GroupMapping, NameError,
    SecurityError, default_realm,
};
use tracing::{info, warn};

use super::{CallFailure, Requester};
use crate::settings::are_reports_restricted;

/// The users that may call a controller: `dfs.cluster.administrators` and the controller's own
/// user.
#[derive(Debug)]
pub struct Admins {
    listed: AccessControlList,
    /// The short name of the user that this controller runs as.
    own: String,
    names: AuthToLocal,
    groups: Arc<dyn GroupMapping>,
    authentication: Authentication,
    /// Whether only administrators and the cluster's daemons may read the reports.
    pub(super) are_reports_restricted: bool,
    /// The principals of the daemons that read the reports for their own overview pages.
    daemon_principals: Vec<String>,
}

impl Admins {
    /// Reads the administrator list from the configuration. `own` is the principal or user of this
    /// controller.
    pub fn from_conf(
        conf: &Configuration,
        own: &str,
        groups: Arc<dyn GroupMapping>,
    ) -> Result<Self, SecurityError> {
        let realm = default_realm(conf.environment());
        let names = AuthToLocal::from_configuration(conf, realm.as_deref())?;
        if let Err(error @ NameError::BadReplacement { .. }) = names.short_name(own) {
            let message =
                format!("planned failovers are denied, because {own} cannot be mapped: {error}");
            conf.note_broken(keys::SECURITY_AUTH_TO_LOCAL, message);
        }
        let principals = [keys::NAMENODE_KERBEROS_PRINCIPAL, keys::JOURNALNODE_KERBEROS_PRINCIPAL];
        let principals = principals.iter().filter_map(|key| conf.trimmed(key).ok().flatten());
        let with_realm = |principal: String| match &realm {
            Some(realm) if !principal.contains('@') => format!("{principal}@{realm}"),
            _ => principal,
        };
        Ok(Self {
            are_reports_restricted: are_reports_restricted(conf).unwrap_or(true),
            daemon_principals: principals.map(with_realm).collect(),
            listed: AccessControlList::of_administrators(conf)?,
            own: names.short_name(own).unwrap_or_else(|_| own.to_owned()),
            names,
            groups,
            authentication: Authentication::from_configuration(conf)?,
        })
    }

    /// Returns the authentication method of callers.
    pub fn authentication(&self) -> &'static str {
        self.authentication.label()
    }

    /// Fails unless the caller is an administrator. Blocks on group lookups, and logs each
    /// decision.
    pub fn check(&self, requester: &Requester) -> Result<(), CallFailure> {
        if self.admits(requester) {
            info!("Allowed RPC access from {requester}");
            return Ok(());
        }
        let refusal =
            format!("Disallowed RPC access from {requester}. Not listed in {ADMINISTRATORS}");
        warn!("{refusal}");
        Err(CallFailure::AccessDenied(refusal))
    }

    /// Fails unless the caller may read restricted reports. Blocks on group lookups. The decision is
    /// not logged, because overview pages poll the reports.
    pub(super) fn check_reader(&self, requester: &Requester) -> Result<(), CallFailure> {
        if requester.user.as_deref().is_some_and(|user| self.is_daemon(user))
            || self.admits(requester)
        {
            return Ok(());
        }
        Err(CallFailure::AccessDenied(format!(
            "{requester} cannot read the controller's reports, because {} is true; use an account \
             that is listed in {ADMINISTRATORS}",
            keys::SECURITY_INSTRUMENTATION_REQUIRES_ADMIN
        )))
    }

    /// Whether the user is a daemon's principal on any host. `PrincipalPattern` does not fit here,
    /// because it changes the case of the host name and may query DNS.
    fn is_daemon(&self, user: &str) -> bool {
        let host = user.split(['/', '@']).nth(1).unwrap_or_default();
        self.daemon_principals.iter().any(|principal| principal.replace("_HOST", host) == user)
    }

    /// Whether a caller is allowed. A principal that no `auth_to_local` rule maps could belong to
    /// any user, so it is allowed only if all users are.
    fn admits(&self, requester: &Requester) -> bool {
        let user = requester.user.as_deref();
        let short = user.and_then(|user| self.names.short_name(user).ok()).unwrap_or_default();
        self.listed.admits(&short, self.groups.as_ref()) || (!short.is_empty() && short == self.own)
    }
}

#[cfg(test)]
mod tests {
    use std::net::{IpAddr, Ipv4Addr};

    use hadoop_conf::Environment;

    use super::*;

    #[derive(Debug)]
    struct OpsHasAnn;

    impl GroupMapping for OpsHasAnn {
        fn groups(&self, user: &str) -> Vec<String> {
            if user == "ann" { vec!["ops".to_owned()] } else { Vec::new() }
        }
    }

    fn check(list: Option<&str>, user: Option<&str>) -> Result<(), CallFailure> {
        let mut conf = Configuration::empty(Environment::empty());
        if let Some(list) = list {
            conf.set(ADMINISTRATORS, list, "test");
        }
        let admins = Admins::from_conf(&conf, "hdfs", Arc::new(OpsHasAnn)).unwrap();
        admins.check(&Requester {
            user: user.map(str::to_owned),
            authentication: admins.authentication(),
            address: IpAddr::V4(Ipv4Addr::LOCALHOST),
        })
    }

    #[test]
    fn fc_068_only_the_controllers_own_user_is_admitted_by_default() {
        assert_eq!(check(None, Some("hdfs")), Ok(()));
        assert!(check(None, Some("eve")).is_err());
        assert!(check(None, None).is_err());
    }

    #[test]
    fn fc_068_listed_users_and_groups_are_admitted() {
        assert_eq!(check(Some("bob ops"), Some("bob")), Ok(()));
        assert_eq!(check(Some("bob ops"), Some("ann")), Ok(()));
        assert!(check(Some("bob ops"), Some("eve")).is_err());
        assert_eq!(check(Some("*"), Some("eve")), Ok(()));
    }

    #[test]
    fn fc_068_the_refusal_names_user_address_and_key() {
        let refusal = check(Some("bob"), Some("eve")).unwrap_err().to_string();
        assert_eq!(
            refusal,
            "Disallowed RPC access from eve (auth:SIMPLE) at 127.0.0.1. \
             Not listed in dfs.cluster.administrators"
        );
    }
}
