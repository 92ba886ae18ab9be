use std::cell::OnceCell;
use std::path::{Path, PathBuf};

use anyhow::Result;

use super::{Coordination, HaCluster};
use crate::cluster::{Cluster, ClusterBuilder, NAMESERVICE, secure_site};
use crate::hadoop::{
    FailoverController, FailoverControllerKind, JournalNodeKind, Release, Site, Version,
};
use crate::kerberos::{Kdc, REALM};
use crate::ssh::{KeyKind, KeyPair, Sshd};
use crate::zookeeper::{Chroot, Logins, ZooKeeperServer};

const JOURNALNODES: usize = 3;

/// The settings of a cluster with automatic failover before its ports and files exist.
#[derive(Debug)]
pub struct HaBuilder {
    cluster: ClusterBuilder,
    controllers: Vec<FailoverControllerKind>,
    has_ensemble: bool,
    has_own_zookeeper: bool,
    is_secure: bool,
    credentials: Option<String>,
}

impl HaBuilder {
    pub(super) fn new(root: &Path, controllers: &[FailoverControllerKind]) -> Self {
        Self {
            cluster: Cluster::builder(root).namenodes(controllers.len()),
            controllers: controllers.to_owned(),
            has_ensemble: false,
            has_own_zookeeper: false,
            is_secure: false,
            credentials: None,
        }
    }

    /// Leaves all of Hadoop's timeouts and intervals at their defaults, in daemons and clients.
    pub fn with_default_timeouts(mut self) -> Self {
        self.cluster.is_accelerated = false;
        self
    }

    /// Uses three ZooKeeper voters and an observer.
    pub fn with_ensemble(mut self) -> Self {
        self.has_ensemble = true;
        self
    }

    /// Uses a ZooKeeper server that the scenario may stop, instead of a part of the shared one.
    pub fn with_own_zookeeper(mut self) -> Self {
        self.has_own_zookeeper = true;
        self
    }

    /// Uses JournalNodes of this kind. The default is `journalnode`.
    pub fn journalnodes(mut self, kind: JournalNodeKind) -> Self {
        self.cluster = self.cluster.journalnodes([kind; JOURNALNODES]);
        self
    }

    /// Uses Kerberos everywhere, including ZooKeeper.
    pub fn secure(mut self) -> Self {
        self.is_secure = true;
        self.credentials("hdfs:secret")
    }

    /// Sets the harness's own credentials for ZooKeeper, `user:password`, where an ACL asks for
    /// them.
    pub fn credentials(mut self, credentials: &str) -> Self {
        self.credentials = Some(credentials.to_owned());
        self
    }

    /// Sets the release of Hadoop's daemons, client and ZooKeeper.
    pub fn release(mut self, release: Release) -> Self {
        self.cluster = self.cluster.release(release);
        self
    }

    /// Sets a property for every daemon and client.
    pub fn set(mut self, name: &str, value: impl ToString) -> Self {
        self.cluster = self.cluster.set(name, value);
        self
    }

    /// Takes ports, writes configuration, starts ZooKeeper and sshd, and nothing else.
    pub fn build(self) -> Result<HaCluster> {
        let root = self.cluster.root.clone();
        let realm = match self.is_secure {
            true => Some(Realm::start(&root)?),
            false => None,
        };
        let release = self.cluster.chosen_release()?;
        let coordination = match &realm {
            Some(realm) => realm.coordination(&root)?,
            None if self.has_ensemble => Coordination::ensemble(&root, release)?,
            None if self.has_own_zookeeper || release != Release::of_this_run()? => {
                Coordination::single(&root, release)?
            }
            None => Coordination::Chroot(Chroot::create()?),
        };
        let key = KeyPair::generate(&root.join("ssh"), "id", KeyKind::EcdsaPem)?;
        let sshd = Sshd::start(&root.join("sshd"), &[&key])?;
        let mut site = if self.cluster.is_accelerated { failover_pace() } else { Site::new() };
        site.set("dfs.ha.automatic-failover.enabled", true)
            .set("ha.zookeeper.quorum", coordination.quorum())
            .set("dfs.ha.fencing.methods", format!("sshfence({}:{})", user(), sshd.port()))
            .set("dfs.ha.fencing.ssh.private-key-files", key.private().display());
        let mut controllers = Vec::new();
        for (index, kind) in self.controllers.iter().enumerate() {
            let namenode = format!("nn{}", index + 1);
            let mut controller = FailoverController::new(&namenode, *kind, &root)?;
            let port = controller.rpc_address().port();
            site.set(format!("dfs.ha.zkfc.port.{NAMESERVICE}.{namenode}"), port);
            if let Some(realm) = &realm {
                controller.log_in_by(realm.login());
            }
            controllers.push(controller);
        }
        if let Some(realm) = &realm {
            site.extend(realm.site());
            // The ZooKeeper client of Hadoop 2.7 puts an IP address into the server's principal.
            if release.hadoop < Version(3, 0, 0) {
                let quorum = coordination.quorum().replace("127.0.0.1", "localhost");
                site.set("ha.zookeeper.quorum", quorum);
            }
        }
        let cluster = self.cluster.defaults(site).build()?;
        controllers.iter().try_for_each(|node| node.configure(cluster.site()))?;
        Ok(HaCluster {
            cluster,
            witness: None,
            znodes: OnceCell::new(),
            credentials: self.credentials,
            realm,
            controllers,
            coordination,
            sshd,
        })
    }
}

/// Returns Hadoop's failover timeouts, shortened for a test on one machine.
fn failover_pace() -> Site {
    let mut site = Site::new();
    site.set("ha.zookeeper.session-timeout.ms", 4000)
        .set("ha.health-monitor.rpc-timeout.ms", 4000)
        .set("dfs.ha.fencing.ssh.connect-timeout", 5000)
        // Hadoop's ZKFC waits for a thread dump before it leaves the election, and a suspended
        // NameNode never sends one.
        .set("dfs.ha.zkfc.nn.http.timeout.ms", 2000);
    site
}

pub(crate) fn user() -> String {
    std::env::var("USER").unwrap_or_else(|_| "root".to_owned())
}

/// ZooKeeper's ACL entry for the harness, which reads the znodes, beside the NameNodes' principal.
const WATCHER: &str = "digest:hdfs:Rqc/eU/YLg4bkzNvY5214ox3UMs=:r";

/// The security of a cluster: a KDC and all identities, including those for ZooKeeper.
#[derive(Debug)]
pub struct Realm {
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
    pub fn kdc(&mut self) -> &mut Kdc {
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
