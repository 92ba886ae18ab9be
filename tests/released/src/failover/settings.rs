//! The items of `settings` in `failover`.

use std::net::{IpAddr, SocketAddr};
use std::path::PathBuf;
use std::time::Duration;

use failover::coordination::{AclEntry, AuthEntry};
use failover::settings::{
    ACL, AUTH, ControllerSettings, EvidenceSettings, HealthSettings, Host, KERBEROS_PRINCIPAL,
    LOCAL_PAGES, NameNodeSettings, NameserviceSettings, OPEN_PAGES, STATUS_HTTP_ADDRESS, SaslLogin,
    StartFailure, StrangeNode, SystemHost, TlsFiles, TransitionSettings, UnknownNode, ZKFC_PORT,
    ZooKeeperSettings, are_pages_local, fencing_test_interval, local_kerberos_options,
    local_namenode, pages_for_others,
};
use failover::types::{ActiveNode, NameNodeId};
use hadoop_common::conf::{ConfError, Configuration, HostPort, QuorumJournalUri};
use hadoop_common::security::{KerberosError, SecurityError};
use hadoop_ipc::kerberos::KerberosOptions;

use crate::any;

constant!(ACL: &str);
constant!(AUTH: &str);
fields!(ControllerSettings {
    local: NameNodeSettings, local_host_name: String, peers: Vec<NameNodeSettings>,
    rpc_bind: HostPort, http_address: Option<HostPort>, kerberos: Option<KerberosOptions>,
    zookeeper: ZooKeeperSettings, health: HealthSettings, transitions: TransitionSettings,
    evidence: Option<EvidenceSettings>, administrators: String, exit_without_zookeeper: bool,
    format_ancestor_acls: bool, conf: Configuration,
});
fields!(EvidenceSettings { silent_for: Duration, journal: QuorumJournalUri });
fields!(HealthSettings {
    check_interval: Duration, sleep_after_disconnect: Duration, connect_retry_interval: Duration,
    connect_retries: u32, rpc_timeout: Duration, thread_dump_timeout: Option<Duration>,
});
constant!(KERBEROS_PRINCIPAL: &str);
constant!(LOCAL_PAGES: SocketAddr);
fields!(NameNodeSettings {
    id: NameNodeId, service_address: HostPort, lifeline_address: Option<HostPort>,
    http_address: HostPort, addresses: Vec<HostPort>, https: bool, zkfc_port: u16,
    fencing_methods: Option<String>, principal: Option<String>, properties: Vec<(String, String)>,
});
fields!(NameserviceSettings {
    name: String, namenodes: Vec<(NameNodeId, Result<NameNodeSettings, StartFailure>)>,
    zookeeper: Vec<(NameNodeId, Result<ZooKeeperSettings, StartFailure>)>,
    automatic_failover: Vec<(NameNodeId, Result<bool, ConfError>)>,
    evidence: Vec<(NameNodeId, Result<Option<EvidenceSettings>, StartFailure>)>,
});
constant!(OPEN_PAGES: &str);
constant!(STATUS_HTTP_ADDRESS: &str);
variants!(SaslLogin: Password, Kerberos);
fields!(SaslLogin::Password { user: String, password: String });
fields!(SaslLogin::Kerberos { principal: String, keytab: PathBuf, servers: String });
variants!(StartFailure:
    Conf, Value, File, NoNameservice, NotHighlyAvailable, NoNameNode, NoAddress,
    AutomaticFailoverOff, Login, Security, NoZooKeeper, ZooKeeper, NoParentZnode, NoFencer, Bind,
    Authorization, Signals, Usage,
);
fields!(StartFailure::Value { key: &'static str, value: String, reason: String });
fields!(StartFailure::File { key: &'static str, path: PathBuf, reason: String });
fields!(StartFailure::NoNameservice { reason: String });
fields!(StartFailure::NotHighlyAvailable { nameservice: String });
fields!(StartFailure::NoNameNode { nameservice: String, reason: String });
fields!(StartFailure::NoAddress { nameservice: String, namenode: String });
fields!(StartFailure::AutomaticFailoverOff { nameservice: String });
fields!(StartFailure::NoZooKeeper { quorum: String, reason: String });
fields!(StartFailure::ZooKeeper { quorum: String, reason: String });
fields!(StartFailure::NoParentZnode { parent: String });
fields!(StartFailure::NoFencer { namenode: String, reason: String });
fields!(StartFailure::Bind { address: String, key: &'static str, reason: String });
fields!(StartFailure::Usage { argument: String });
fields!(TlsFiles { keystore: PathBuf, truststore: PathBuf });
fields!(TransitionSettings {
    new_active_timeout: Duration,
    graceful_fence_timeout: Duration,
    graceful_fence_retries: u32,
    graceful_connect_timeout: Duration,
    connect_timeout: Duration,
    connect_retries_on_timeouts: u32,
    connect_retry_pause: Duration,
});
variants!(UnknownNode: Unknown, Elsewhere);
fields!(UnknownNode::Unknown { node: ActiveNode });
fields!(UnknownNode::Elsewhere { node: ActiveNode, configured: HostPort });
constant!(ZKFC_PORT: &str);
fields!(ZooKeeperSettings {
    quorum: String, session_timeout: Duration, parent: String, acl: Vec<AclEntry>,
    auth: Vec<AuthEntry>, operation_retries: u32, tls: Option<TlsFiles>, sasl: Option<SaslLogin>,
});
signatures! {
    ControllerSettings::from_conf(&Configuration) -> Result<ControllerSettings, StartFailure>;
    ControllerSettings::from_conf_on(&Configuration, &dyn Host)
        -> Result<ControllerSettings, StartFailure>;
    ControllerSettings::active_node(&ControllerSettings, u16) -> ActiveNode;
    ControllerSettings::target(&ControllerSettings, &ActiveNode, &dyn Host)
        -> Result<NameNodeSettings, UnknownNode>;
    ControllerSettings::is_this_host(&ControllerSettings, &str, &dyn Host) -> bool;
    ControllerSettings::warning(&ControllerSettings) -> Option<String>;
    ControllerSettings::changed_default(&ControllerSettings) -> Option<String>;
    ControllerSettings::namenode(&ControllerSettings, &NameNodeId) -> Option<&NameNodeSettings>;
    NameNodeSettings::health_address(&NameNodeSettings) -> &HostPort;
    NameNodeSettings::zkfc_address(&NameNodeSettings) -> HostPort;
    NameserviceSettings::all(&Configuration) -> Result<Vec<NameserviceSettings>, ConfError>;
    NameserviceSettings::first_zookeeper(&NameserviceSettings)
        -> Result<&ZooKeeperSettings, String>;
    StartFailure::Conf(ConfError) -> StartFailure;
    StartFailure::Login(KerberosError) -> StartFailure;
    StartFailure::Security(SecurityError) -> StartFailure;
    StartFailure::Authorization(SecurityError) -> StartFailure;
    StartFailure::Signals(String) -> StartFailure;
    StartFailure::explain(&StartFailure, &Configuration) -> String;
    StartFailure::exit_code(&StartFailure) -> u8;
    StartFailure::key(&StartFailure) -> Option<String>;
    are_pages_local(&Configuration) -> Result<bool, ConfError>;
    fencing_test_interval(&Configuration) -> Result<Option<Duration>, ConfError>;
    local_kerberos_options(&Configuration) -> Option<KerberosOptions>;
    local_namenode(&Configuration) -> Option<NameNodeId>;
    pages_for_others(&Configuration) -> Result<Option<Vec<String>>, ConfError>;
}

#[derive(Debug)]
struct CustomHost;

impl Host for CustomHost {
    fn addresses_of(&self, _: &str) -> Vec<IpAddr> {
        any()
    }

    fn name_of(&self, _: IpAddr) -> String {
        any()
    }

    fn is_local(&self, _: IpAddr) -> bool {
        any()
    }
}

fn name_node_settings_web_addresses(this: &NameNodeSettings) -> impl Iterator<Item = &HostPort> {
    NameNodeSettings::web_addresses(this)
}

fn nameservice_settings_good_namenodes(
    this: &NameserviceSettings,
) -> impl Iterator<Item = &NameNodeSettings> {
    NameserviceSettings::good_namenodes(this)
}
