use std::net::{Ipv4Addr, Shutdown, SocketAddrV4, TcpListener, TcpStream};
use std::path::Path;
use std::sync::{Arc, Mutex, PoisonError};
use std::{io, thread};

use anyhow::{Context, Result};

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

/// A proxy that forwards connections to a server while it is open. When shut, it closes existing
/// connections and refuses new ones, while the server keeps running.
#[derive(Debug)]
pub struct Gate {
    address: String,
    state: Arc<Mutex<State>>,
}

#[derive(Debug, Default)]
struct State {
    is_shut: bool,
    passing: Vec<TcpStream>,
}

impl Gate {
    /// Creates an open gate in front of a server, whose address may have a chroot. Its thread ends
    /// with the process.
    pub fn before(server: impl ToString) -> Result<Self> {
        let server = server.to_string();
        let (server, chroot) = server.split_at(server.find('/').unwrap_or(server.len()));
        let server: SocketAddrV4 = server.parse().with_context(|| server.to_owned())?;
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
        let port = listener.local_addr().context("a bound listener has an address")?.port();
        let state = Arc::<Mutex<State>>::default();
        let shared = state.clone();
        thread::spawn(move || {
            for client in listener.incoming().flatten() {
                // A failed connection to the server looks like a shut gate.
                let _ = admit(&shared, client, server);
            }
        });
        Ok(Self { address: format!("{}:{port}{chroot}", Ipv4Addr::LOCALHOST), state })
    }

    /// Returns the address for clients.
    pub fn address(&self) -> &str {
        &self.address
    }

    /// Cuts all connections off, and those to come.
    pub fn shut(&self) {
        let mut state = self.state.lock().unwrap_or_else(PoisonError::into_inner);
        state.is_shut = true;
        for stream in state.passing.drain(..) {
            let _ = stream.shutdown(Shutdown::Both);
        }
    }

    /// Lets connections pass again.
    pub fn open(&self) {
        self.state.lock().unwrap_or_else(PoisonError::into_inner).is_shut = false;
    }
}

fn admit(state: &Mutex<State>, client: TcpStream, server: SocketAddrV4) -> io::Result<()> {
    let mut state = state.lock().unwrap_or_else(PoisonError::into_inner);
    if state.is_shut {
        return Ok(());
    }
    let server = TcpStream::connect(server)?;
    forward(client.try_clone()?, server.try_clone()?);
    forward(server.try_clone()?, client.try_clone()?);
    state.passing.extend([client, server]);
    Ok(())
}

fn forward(mut from: TcpStream, mut to: TcpStream) {
    thread::spawn(move || {
        let _ = io::copy(&mut from, &mut to);
        let _ = to.shutdown(Shutdown::Both);
        let _ = from.shutdown(Shutdown::Both);
    });
}
