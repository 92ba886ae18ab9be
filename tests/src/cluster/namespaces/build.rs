//! Creates the user's hosts, each in its own network namespace.

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::rc::Rc;

use anyhow::{Result, ensure};

use super::site::{CONTROLLERS_KEY, write_conf};
use super::zookeeper::{DEFAULT_TICKS, SHORT_TICKS};
use super::{HostClock, JOURNALS, JournalDisk, NAMENODES, QUORUM, UserHosts};
use crate::cluster::ClusterBuilder;
use crate::hadoop::{FailoverControllerKind, HdfsClient};
use crate::lab::Lab;
use crate::ssh::{KeyKind, KeyPair, Sshd};

/// The backend on which each host has its own network namespace.
#[derive(Debug)]
pub struct Namespaces {
    key: KeyKind,
    ticks: &'static str,
    spares: Vec<&'static str>,
    has_disks_and_clocks: bool,
}

impl UserHosts {
    /// Describes hosts that keep everything under `root`. By default, both controllers are
    /// `zkfc-rs`, ZooKeeper has short ticks, and the site files are the user's byte for byte.
    pub fn builder(root: &Path) -> ClusterBuilder<Namespaces> {
        let backend = Namespaces {
            key: KeyKind::EcdsaPem,
            ticks: SHORT_TICKS,
            spares: Vec::new(),
            has_disks_and_clocks: false,
        };
        ClusterBuilder::new(root, backend).controllers([FailoverControllerKind::Rust; 2])
    }
}

impl ClusterBuilder<Namespaces> {
    /// Sets the kind of the key `/root/.ssh/id_rsa`. The default is the only kind that both Hadoop's
    /// `sshfence` and a current sshd support.
    pub fn ssh_key(mut self, kind: KeyKind) -> Self {
        self.backend.key = kind;
        self
    }

    /// Gives ZooKeeper its usual tick of two seconds.
    pub fn with_default_ticks(mut self) -> Self {
        self.backend.ticks = DEFAULT_TICKS;
        self
    }

    /// Adds hosts that only run an sshd.
    pub fn with_spares(mut self, names: &[&'static str]) -> Self {
        self.backend.spares = names.to_owned();
        self
    }

    /// Gives each journal its own file system, and each host of the cluster its own clock.
    pub fn with_disks_and_clocks(mut self) -> Self {
        self.backend.has_disks_and_clocks = true;
        self
    }

    /// Creates the hosts, writes the site files, and starts sshd, ZooKeeper and the client.
    pub fn build(self) -> Result<UserHosts> {
        ensure!(
            self.journalnodes.len() == QUORUM.len() && self.controllers.len() == NAMENODES.len(),
            "the user's site files name three JournalNodes and two NameNodes"
        );
        let conf = self.root.join("conf");
        write_conf(&conf, &self.site)?;
        let names = [&QUORUM[..], &NAMENODES, &["client"], &self.backend.spares].concat();
        let lab = Lab::create(&self.root, &names)?;
        lab.name_together(JOURNALS, &QUORUM)?;
        let sshds = self.start_sshds(&lab)?;
        if self.backend.has_disks_and_clocks {
            for name in QUORUM {
                JournalDisk::of(lab.host(name)?).create()?;
            }
            for name in QUORUM.into_iter().chain(NAMENODES) {
                HostClock::of(lab.host(name)?).create()?;
            }
        }
        let client = lab.host("client")?;
        let client = HdfsClient::start(&client.launcher(), &conf, &client.log("client"))?;
        let mut hosts = UserHosts {
            conf,
            journalnode_kinds: self.journalnodes,
            controller_kinds: self.controllers,
            client: Rc::new(client),
            zookeepers: BTreeMap::new(),
            journalnodes: BTreeMap::new(),
            datanodes: Vec::new(),
            namenodes: BTreeMap::new(),
            controllers: BTreeMap::new(),
            sshds,
            lab,
        };
        hosts.set_up_zookeeper(self.backend.ticks)?;
        Ok(hosts)
    }

    /// Gives the NameNodes' hosts and the spare hosts the same key, and an sshd that accepts it.
    fn start_sshds(&self, lab: &Lab) -> Result<BTreeMap<&'static str, Sshd>> {
        let root = &self.root;
        let key = KeyPair::generate(&root.join("ssh"), CONTROLLERS_KEY, self.backend.key)?;
        let mut sshds = BTreeMap::new();
        for &name in NAMENODES.iter().chain(&self.backend.spares) {
            let host = lab.host(name)?;
            let home = host.home().join(".ssh");
            fs::create_dir_all(&home)?;
            fs::set_permissions(&home, fs::Permissions::from_mode(0o700))?;
            fs::copy(key.private(), home.join(CONTROLLERS_KEY))?;
            sshds.insert(
                name,
                Sshd::on_host(&host.launcher(), &root.join(name).join("sshd"), &[&key])?,
            );
        }
        Ok(sshds)
    }
}
