//! Leases the ports of a cluster on loopback, and writes its site files.

use std::cell::OnceCell;
use std::path::Path;

use anyhow::{Result, ensure};

use super::Cluster;
use super::coordination::Coordination;
use super::failover::FailoverServers;
use super::realm::Realm;
use super::site::{NAMESERVICE, base_site, failover_pace, secure_site, test_pace};
use crate::cluster::ClusterBuilder;
use crate::cluster::startup::namenode_id;
use crate::hadoop::{FailoverController, JournalNode, NameNode, Release, Site, Version};
use crate::kerberos::Kdc;
use crate::ssh::{KeyKind, KeyPair, Sshd};
use crate::zookeeper::Chroot;

/// The number of NameNodes in a cluster without controllers.
const MANUAL_NAMENODES: usize = 2;

/// The backend on which all daemons share this machine's network.
#[derive(Debug, Default)]
pub struct Loopback {
    has_default_timeouts: bool,
    has_ensemble: bool,
    has_own_realm: bool,
    credentials: Option<String>,
}

impl Cluster {
    /// Describes a cluster that keeps everything under `root`. By default, it has two NameNodes,
    /// manual failover and shortened timeouts.
    pub fn builder(root: &Path) -> ClusterBuilder<Loopback> {
        ClusterBuilder::new(root, Loopback::default())
    }
}

impl ClusterBuilder<Loopback> {
    /// Leaves all of Hadoop's timeouts and intervals at their defaults, in daemons and clients.
    pub fn with_default_timeouts(mut self) -> Self {
        self.backend.has_default_timeouts = true;
        self
    }

    /// Gives the controllers three ZooKeeper voters and an observer, instead of a part of the server
    /// that all scenarios share.
    pub fn with_ensemble(mut self) -> Self {
        self.backend.has_ensemble = true;
        self
    }

    /// Makes all HDFS processes authenticate to each other, with principals of this KDC and keytabs
    /// as operators have them. The client is the superuser.
    pub fn secure(self, kdc: &Kdc) -> Result<Self> {
        Ok(self.set_all(&secure_site(kdc)?))
    }

    /// Gives a cluster with controllers its own KDC, and uses Kerberos everywhere, including
    /// ZooKeeper.
    pub fn with_own_realm(mut self) -> Self {
        self.backend.has_own_realm = true;
        self.credentials("hdfs:secret")
    }

    /// Sets the harness's own credentials for ZooKeeper, `user:password`, where an ACL asks for
    /// them.
    pub fn credentials(mut self, credentials: &str) -> Self {
        self.backend.credentials = Some(credentials.to_owned());
        self
    }

    /// Leases ports and writes the site files. If the cluster has controllers, also starts
    /// ZooKeeper, sshd and any KDC.
    pub fn build(self) -> Result<Cluster> {
        let root = &self.root;
        let mut journalnodes = Vec::new();
        for (index, kind) in self.journalnodes.iter().enumerate() {
            journalnodes.push(JournalNode::new(&format!("jn{}", index + 1), *kind, root)?);
        }
        let mut controllers = Vec::new();
        for (index, kind) in self.controllers.iter().enumerate() {
            controllers.push(FailoverController::new(&namenode_id(index), *kind, root)?);
        }
        let count = if controllers.is_empty() { MANUAL_NAMENODES } else { controllers.len() };
        let namenodes = (0..count).map(|index| NameNode::new(&namenode_id(index), root));
        let namenodes = namenodes.collect::<Result<Vec<_>>>()?;

        let mut site = base_site(&journalnodes, &namenodes);
        if !self.backend.has_default_timeouts {
            site.extend(&test_pace());
        }
        let servers = if controllers.is_empty() {
            let Loopback { has_ensemble, has_own_realm, .. } = self.backend;
            ensure!(!has_ensemble && !has_own_realm, "an ensemble or a realm needs controllers");
            None
        } else {
            Some(self.set_up_failover(&mut controllers, &mut site)?)
        };
        site.extend(&self.site);

        journalnodes.iter().try_for_each(|node| node.configure(&site))?;
        namenodes.iter().try_for_each(|node| node.configure(&site))?;
        controllers.iter().try_for_each(|node| node.configure(&site))?;
        Ok(Cluster {
            root: self.root,
            site,
            client: None,
            namenodes,
            journalnodes,
            witness: None,
            controllers,
            servers,
        })
    }

    /// Starts the servers that the controllers need, and adds the properties of automatic failover
    /// to `site`.
    fn set_up_failover(
        &self,
        controllers: &mut [FailoverController],
        site: &mut Site,
    ) -> Result<FailoverServers> {
        let root = &self.root;
        let release = self.site.release()?;
        let realm = self.backend.has_own_realm.then(|| Realm::start(root)).transpose()?;
        let coordination = match &realm {
            Some(realm) => realm.coordination(root)?,
            None if self.backend.has_ensemble => Coordination::ensemble(root, release)?,
            None if release != Release::of_this_run()? => Coordination::single(root, release)?,
            None => Coordination::Chroot(Chroot::create()?),
        };
        let key = KeyPair::generate(&root.join("ssh"), "id", KeyKind::EcdsaPem)?;
        let sshd = Sshd::start(&root.join("sshd"), &[&key])?;
        if !self.backend.has_default_timeouts {
            site.extend(&failover_pace());
        }
        site.set("dfs.ha.automatic-failover.enabled", true)
            .set("ha.zookeeper.quorum", coordination.quorum())
            .set("dfs.ha.fencing.methods", format!("sshfence({}:{})", user(), sshd.port()))
            .set("dfs.ha.fencing.ssh.private-key-files", key.private().display());
        for (index, controller) in controllers.iter().enumerate() {
            let key = format!("dfs.ha.zkfc.port.{NAMESERVICE}.{}", namenode_id(index));
            site.set(key, controller.rpc_address().port());
        }
        if let Some(realm) = &realm {
            controllers.iter_mut().for_each(|controller| controller.log_in_by(realm.login()));
            site.extend(realm.site());
            // The ZooKeeper client of Hadoop 2.7 puts an IP address into the server's principal.
            if release.hadoop < Version(3, 0, 0) {
                let quorum = coordination.quorum().replace("127.0.0.1", "localhost");
                site.set("ha.zookeeper.quorum", quorum);
            }
        }
        let credentials = self.backend.credentials.clone();
        Ok(FailoverServers {
            znodes: OnceCell::new(),
            credentials,
            realm,
            coordination,
            _sshd: sshd,
        })
    }
}

/// Returns the user as whom `sshfence` logs in.
pub(crate) fn user() -> String {
    std::env::var("USER").unwrap_or_else(|_| "root".to_owned())
}
