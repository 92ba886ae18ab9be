//! The ZooKeeper ensemble on the user's hosts.

use std::fs;
use std::net::SocketAddrV4;

use anyhow::Result;

use super::{QUORUM, STEP_TIMEOUT, SlowDisk, UserHosts};
use crate::cluster::ElectorZnodes;
use crate::hadoop::zookeeper;
use crate::lab::Lab;
use crate::zookeeper::mode;

/// The ZooKeeper hosts, ordered by server ID. The last one is an observer.
pub(crate) const ZOOKEEPERS: [&str; 4] = ["node1", "node2", "node3", "nn01"];

pub(crate) const ZOOKEEPER_PORT: u16 = 2181;

/// ZooKeeper's timing, short enough for sessions of a few seconds.
pub(super) const SHORT_TICKS: &str = "tickTime=200\ninitLimit=50\nsyncLimit=10\n";

/// The timing of `zoo_sample.cfg`.
pub(super) const DEFAULT_TICKS: &str = "tickTime=2000\ninitLimit=10\nsyncLimit=5\n";

impl UserHosts {
    /// Configures and starts all servers, and waits until they have a quorum.
    pub(super) fn set_up_zookeeper(&mut self, ticks: &str) -> Result<()> {
        for (index, name) in ZOOKEEPERS.into_iter().enumerate() {
            let host = self.lab.host(name)?;
            let data = host.var_hadoop().join("zookeeper");
            fs::create_dir_all(&data)?;
            fs::write(data.join("myid"), (index + 1).to_string())?;
            fs::write(host.var_hadoop().join("zoo.cfg"), zoo_cfg(&ZOOKEEPERS, ticks))?;
        }
        ZOOKEEPERS.into_iter().try_for_each(|name| self.start_zookeeper_server(name))?;
        for (name, daemon) in &mut self.zookeepers {
            // A server listens before it has a leader, and a controller tries to connect once.
            let role = || zookeeper_role(&self.lab, name).map(Some);
            daemon.await_ready("in the quorum", STEP_TIMEOUT, role)?;
        }
        Ok(())
    }

    pub(super) fn start_zookeeper_server(&mut self, name: &str) -> Result<()> {
        let launcher = SlowDisk::of(self.lab.host(name)?).prepare_launcher()?;
        let mut command = zookeeper(&launcher, &self.conf)?;
        command.arg("/var/hadoop/zoo.cfg");
        self.zookeepers.insert(name.to_owned(), self.spawn(name, "zookeeper", command)?);
        Ok(())
    }

    /// Whether any ZooKeeper server serves clients.
    pub(crate) fn has_zookeeper(&self) -> bool {
        QUORUM.into_iter().any(|name| zookeeper_role(&self.lab, name).is_ok())
    }

    /// Returns the role of each ZooKeeper server by its host: `leader`, `follower` or `observer`.
    pub fn zookeeper_roles(&self) -> Result<Vec<(&'static str, String)>> {
        ZOOKEEPERS.into_iter().map(|name| Ok((name, self.zookeeper_role(name)?))).collect()
    }

    /// Returns the role of one ZooKeeper server. Fails as long as the server has no quorum.
    pub fn zookeeper_role(&self, name: &str) -> Result<String> {
        zookeeper_role(&self.lab, name)
    }

    /// Opens a ZooKeeper session from the client's host.
    pub fn look_at_znodes(&self) -> Result<ElectorZnodes> {
        let address = |name| Ok(format!("{}:2181", self.lab.host(name)?.address()));
        let quorum = QUORUM.into_iter().map(address).collect::<Result<Vec<_>>>()?.join(",");
        self.lab.host("client")?.inside(|| ElectorZnodes::connect(&quorum, "nsd1907", None))
    }
}

/// Asks a server for its role from the client's host. Fails as long as the server has no quorum.
fn zookeeper_role(lab: &Lab, name: &str) -> Result<String> {
    let address = SocketAddrV4::new(lab.host(name)?.address().parse()?, ZOOKEEPER_PORT);
    lab.host("client")?.inside(|| mode(address))
}

/// Returns the user's lines with this timing. The last of `hosts` observes.
fn zoo_cfg(hosts: &[&str], ticks: &str) -> String {
    let mut text = format!(
        "{ticks}maxSessionTimeout=60000\n\
         dataDir=/var/hadoop/zookeeper\nadmin.enableServer=false\nclientPort=2181\n",
    );
    for (index, name) in hosts.iter().enumerate() {
        let role = if index + 1 == hosts.len() { ":observer" } else { "" };
        text += &format!("server.{}={name}:2888:3888{role}\n", index + 1);
    }
    text
}
