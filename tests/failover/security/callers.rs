//! RPC clients that choose their user, and the protocol that their connection names.

use std::net::SocketAddrV4;
use std::path::Path;

use anyhow::{Result, bail};
use hadoop_conf::{Configuration, Environment};
use hadoop_ipc::client::{Client, ClientError, ClientOptions, Identity, Target};
use hadoop_ipc::kerberos::Login;
use hadoop_proto::qjournal::HeartbeatResponseProto;
use system_tests::kerberos::REALM;
use system_tests::process::{Launcher, WorkDir, target_dir};

const PACKAGE: &str = "org.apache.hadoop";
pub(super) const Q_JOURNAL: &str = "hdfs.qjournal.protocol.QJournalProtocol";
pub(super) const INTER_Q_JOURNAL: &str = "hdfs.qjournal.protocol.InterQJournalProtocol";
pub(super) const ZKFC: &str = "ha.ZKFCProtocol";
pub(super) const CLIENT: &str = "hdfs.protocol.ClientProtocol";
pub(super) const META_INFO: &str = "ipc.ProtocolMetaInfoPB";

/// Every protocol that has an ACL in HDFS, with the middle part of the ACL's key.
pub(super) const PROTOCOLS_WITH_ACL: [(&str, &str); 16] = [
    (Q_JOURNAL, "qjournal.service"),
    (INTER_Q_JOURNAL, "interqjournal.service"),
    (ZKFC, "zkfc"),
    (CLIENT, "client"),
    ("hdfs.protocol.ClientDatanodeProtocol", "client.datanode"),
    ("hdfs.protocol.ReconfigurationProtocol", "reconfiguration"),
    ("hdfs.server.protocol.DatanodeProtocol", "datanode"),
    ("hdfs.server.protocol.DatanodeLifelineProtocol", "datanode.lifeline"),
    ("hdfs.server.protocol.InterDatanodeProtocol", "inter.datanode"),
    ("hdfs.server.protocol.NamenodeProtocol", "namenode"),
    ("ha.HAServiceProtocol", "ha.service"),
    ("security.authorize.RefreshAuthorizationPolicyProtocol", "refresh.policy"),
    ("security.RefreshUserMappingsProtocol", "refresh.user.mappings"),
    ("tools.GetUserMappingsProtocol", "get.user.mappings"),
    ("ipc.RefreshCallQueueProtocol", "refresh.callqueue"),
    ("ipc.GenericRefreshProtocol", "refresh.generic"),
];

const PROTOCOLS_WITHOUT_ACL: [&str; 9] = [
    META_INFO,
    "hdfs.qjournal.protocolPB.QJournalProtocolPB",
    "hdfs.qjournal.protocolPB.InterQJournalProtocolPB",
    "hdfs.protocolPB.ClientNamenodeProtocolPB",
    "hdfs.protocolPB.NamenodeProtocolPB",
    "hdfs.server.protocol.JournalProtocol",
    "ha.protocolPB.HAServiceProtocolPB",
    "ha.protocolPB.ZKFCProtocolPB",
    "NoSuchProtocol",
];

pub(super) fn protocol_names() -> impl Iterator<Item = &'static str> {
    PROTOCOLS_WITH_ACL.into_iter().map(|(name, _)| name).chain(PROTOCOLS_WITHOUT_ACL)
}

/// One user's access to one RPC port.
pub(super) struct Caller {
    target: Target,
    identity: Identity,
}

impl Caller {
    pub(super) fn simple(address: SocketAddrV4, user: &str) -> Self {
        let target = Target::new(address.ip().to_string(), address.port());
        Self { target, identity: Some(user.to_owned()).into() }
    }

    /// Logs in with the user's keytab, which the KDC under `root` has written.
    pub(super) fn kerberos(address: SocketAddrV4, user: &str, root: &Path) -> Result<Self> {
        let keytab = root.join(format!("kdc/{user}.keytab"));
        let login = Login::from_keytab(&format!("{user}/localhost@{REALM}"), &keytab)?;
        let key = "dfs.namenode.kerberos.principal";
        let mut conf = Configuration::empty(Environment::of_process());
        conf.set(key, &format!("nn/localhost@{REALM}"), "test");
        conf.set(&format!("{key}.pattern"), "*", "test");
        Ok(Self { identity: Identity::of(&conf, Some(login), key)?, ..Self::simple(address, user) })
    }

    /// Calls a method on a new connection that names the protocol `connection`, and returns whether
    /// the call reached the method. The request is empty, so that it cannot change a journal.
    pub(super) async fn try_call(
        &self,
        connection: &str,
        protocol: &str,
        method: &str,
    ) -> Result<bool> {
        let options = ClientOptions {
            connection_protocol: format!("{PACKAGE}.{connection}"),
            ..ClientOptions::new(format!("{PACKAGE}.{protocol}"), 1, self.identity.clone())
        };
        let client = Client::new(self.target.clone(), options);
        // Any response can be decoded as this message, which has no fields.
        let response: Result<HeartbeatResponseProto, _> = client.call(method, &()).await;
        let Err(error) = response else { return Ok(true) };
        let details = format!("{error:?}");
        match error {
            ClientError::Remote(_) if details.contains(".AuthorizationException") => Ok(false),
            ClientError::Remote(remote) if !remote.fatal && !details.contains(".RpcNoSuch") => {
                Ok(true)
            }
            _ => bail!("{method} at {} on a connection for {connection}: {details}", self.target),
        }
    }
}

/// Runs the scenario of `test` in a child process that can log in to the scenario's KDC. The Kerberos
/// library finds krb5.conf through the environment, which only a parent process can set.
pub(super) fn with_kerberos_client(test: &str, scenario: impl FnOnce(&Path) -> Result<()>) {
    let name = test.replace("::", ".");
    let krb5_conf = target_dir().unwrap().join("work").join(&name).join("kdc/krb5.conf");
    if std::env::var_os("KRB5_CONFIG").is_some_and(|path| path == krb5_conf) {
        return WorkDir::run(&name, scenario);
    }
    let mut command = Launcher::here().command(std::env::current_exe().unwrap());
    command.args(["--exact", test]).env("KRB5_CONFIG", krb5_conf);
    let output = command.stderr(std::io::stderr()).output().unwrap();
    let report = String::from_utf8_lossy(&output.stdout);
    assert!(report.contains("ok. 1 passed"), "{report}");
}
