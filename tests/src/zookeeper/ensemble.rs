use std::net::SocketAddr;
use std::path::Path;

use anyhow::{Context, Result};
use test_support::proxy::Proxy;

use super::ZooKeeperServer;
use crate::hadoop::Release;
use crate::process::PortLease;

const VOTERS: usize = 3;

/// Three voters, and an observer that has no vote.
#[derive(Debug)]
pub struct ZooKeeperEnsemble {
    servers: Vec<ZooKeeperServer>,
    _quorum_ports: Vec<PortLease>,
}

impl ZooKeeperEnsemble {
    /// Starts the ensemble under `root` and waits until all four servers serve.
    pub fn start(root: &Path) -> Result<Self> {
        Self::start_release(root, Release::of_this_run()?)
    }

    /// Like [`Self::start`], with servers of the given release.
    pub fn start_release(root: &Path, release: Release) -> Result<Self> {
        let mut ports = Vec::new();
        let mut members = String::new();
        for id in 1..=VOTERS + 1 {
            let (quorum, election) = (PortLease::take()?, PortLease::take()?);
            let role = if id > VOTERS { ":observer" } else { "" };
            members +=
                &format!("server.{id}=127.0.0.1:{}:{}{role}\n", quorum.port(), election.port());
            ports.extend([quorum, election]);
        }
        let mut servers = Vec::new();
        for id in 1..=VOTERS + 1 {
            let mut server = ZooKeeperServer::member(id, root, &members, id > VOTERS)?;
            server.run_release(release);
            servers.push(server);
        }
        servers.iter_mut().try_for_each(ZooKeeperServer::spawn)?;
        servers.iter_mut().try_for_each(ZooKeeperServer::await_serving)?;
        Ok(Self { servers, _quorum_ports: ports })
    }

    /// Returns all servers as a client lists them.
    pub fn quorum(&self) -> String {
        let addresses = self.servers.iter().map(|server| server.address().to_string());
        addresses.collect::<Vec<_>>().join(",")
    }

    /// Returns one of the servers; the observer is the last.
    pub fn server(&mut self, index: usize) -> &mut ZooKeeperServer {
        &mut self.servers[index]
    }

    /// Returns the index of the leader.
    pub fn leader(&self) -> Result<usize> {
        let leads = |server: &ZooKeeperServer| server.mode().is_ok_and(|mode| mode == "leader");
        self.servers.iter().position(leads).context("no server leads")
    }

    /// Starts those again that were killed, and waits until all serve.
    pub fn heal(&mut self) -> Result<()> {
        let killed = self.servers.iter_mut().filter(|server| !server.is_started());
        for server in killed {
            server.spawn()?;
        }
        self.servers.iter_mut().try_for_each(ZooKeeperServer::await_serving)
    }
}

/// Starts a proxy in front of one server. Returns the proxy and its connect string, which keeps the
/// chroot of `connect_string`.
pub fn start_proxy(connect_string: impl ToString) -> Result<(Proxy, String)> {
    let text = connect_string.to_string();
    let (server, chroot) = text.split_at(text.find('/').unwrap_or(text.len()));
    let server: SocketAddr = server.parse().with_context(|| server.to_owned())?;
    let proxy = Proxy::start(server)?;
    let proxied = format!("{}{chroot}", proxy.address());
    Ok((proxy, proxied))
}
