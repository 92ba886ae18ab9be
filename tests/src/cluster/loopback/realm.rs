use std::path::{Path, PathBuf};

use anyhow::Result;

use super::coordination::Coordination;
use super::site::secure_site;
use crate::hadoop::Site;
use crate::kerberos::{Kdc, REALM};
use crate::zookeeper::{Logins, ZooKeeperServer};

/// ZooKeeper's ACL entry for the harness, which reads the znodes, beside the NameNodes' principal.
const WATCHER: &str = "digest:hdfs:Rqc/eU/YLg4bkzNvY5214ox3UMs=:r";

/// The security of a cluster: a KDC and all identities, including those for ZooKeeper.
#[derive(Debug)]
pub(super) struct Realm {
    kdc: Kdc,
    site: Site,
    logins: Logins,
    login: PathBuf,
}

impl Realm {
    /// Starts a KDC under `root`.
    pub(super) fn start(root: &Path) -> Result<Self> {
        let kdc = Kdc::start(root)?;
        let mut site = secure_site(&kdc)?;
        let logins = Logins::new(&root.join("logins"))?;
        let namenode = format!("nn/localhost@{REALM}");
        let keytab = site.get("dfs.namenode.keytab.file").unwrap_or_default();
        let login = logins.of_keytab("Client", &namenode, Path::new(keytab))?;
        site.set("dfs.ha.zkfc.rs.zookeeper.jaas-file", login.display())
            .set("ha.zookeeper.acl", format!("sasl:{namenode}:rwcda,{WATCHER}"));
        Ok(Self { kdc, site, logins, login })
    }

    /// Returns the KDC.
    pub(super) fn kdc(&mut self) -> &mut Kdc {
        &mut self.kdc
    }

    /// Starts a ZooKeeper that authenticates clients with Kerberos.
    pub(super) fn coordination(&self, root: &Path) -> Result<Coordination> {
        let keytab = self.kdc.keytab("zookeeper", &["zookeeper/localhost"])?;
        let principal = format!("zookeeper/localhost@{REALM}");
        let login = self.logins.of_keytab("Server", &principal, &keytab)?;
        let mut server = ZooKeeperServer::with_sasl(root, &login)?;
        let krb5_conf = self.kdc.krb5_conf();
        server.jvm_option(format!("-Djava.security.krb5.conf={}", krb5_conf.display()));
        server.start()?;
        Ok(Coordination::Single(server))
    }

    /// Returns the properties that every configuration needs.
    pub(super) fn site(&self) -> &Site {
        &self.site
    }

    /// Returns the JAAS configuration for Hadoop's ZKFC.
    pub(super) fn login(&self) -> &Path {
        &self.login
    }
}
