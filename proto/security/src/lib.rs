//! Authorization of callers: Hadoop's principals, their mapping to local names and groups, and
//! service-level authorization.
//!
//! [`ServiceAuthorization`] makes the single decision that a server needs for each connection. Its
//! building blocks can also be used on their own: [`AccessControlList`], [`AuthToLocal`] and
//! [`PrincipalPattern`]. System lookups of groups and host names are abstracted by the traits
//! [`GroupMapping`] and [`HostNames`](hadoop_process::host::names::HostNames).
//!
//! The corresponding Hadoop classes are `ServiceAuthorizationManager`, `AccessControlList`,
//! `MachineList`, `KerberosName`, `HadoopKerberosName`, `SecurityUtil` and `Groups`.

mod auth_to_local;
mod cached_groups;
mod endpoint_whitelist;
mod error;
mod group_check;
mod groups;
mod hosts;
mod principal;
mod replacement;
mod restrictions;
mod service_authorization;
pub mod tls;
mod whitelist;

pub use auth_to_local::{AuthToLocal, Mechanism};
pub use cached_groups::{CachedGroups, MAPPING as GROUP_MAPPING};
pub use endpoint_whitelist::{is_accepted_by_hadoop, is_whitelisted, whitelist_entry_for};
pub use error::{
    Authentication, KerberosCause, KerberosError, NameError, SecurityError, UnknownProtection,
};
pub use group_check::{check_daemon_groups, note_group_mapping};
pub use groups::{GroupMapping, NoGroups, SystemGroups};
pub use principal::{KerberosName, PrincipalPattern, ServerPrincipal, default_realm, simple_user};
pub use restrictions::{
    PortProtection, RpcService, check_sasl_whitelist, custom_filters, pages_need_credentials,
    port_protection,
};
pub use service_authorization::{ADMINISTRATORS, AccessControlList, ServiceAuthorization};
pub use whitelist::SaslWhitelist;
