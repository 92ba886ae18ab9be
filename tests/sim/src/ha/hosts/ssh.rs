//! A model of sshd and of the SSH client, as far as `sshfence` uses them. A request checks a port or
//! kills its owner, and the response says whether the port was in use. Like the real client, the model
//! opens a session, which takes a round trip, before it sends a command.

use std::cell::Cell;
use std::io;
use std::time::Duration;

use failover::simulation::SimulatedLogin;
use futures_util::future::BoxFuture;
use hadoop_ipc::net::{TcpStream, connect, listen};
use hadoop_process::task;
use hadoop_process::task::simulated::Scheduled;
use test_support::fault::Server;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::sync::{mpsc, oneshot};
use tokio::task::JoinHandle;
use tokio::time::{sleep, timeout};

use super::namenode;
use crate::ha::kernel::{self, ProcessId};
use crate::ha::record::{self, Event, Loss};
use crate::ha::topology::{SSH_PORT, any_address, role_of};

const KEEP_ALIVE: Request = Request { port: 0, kills: false };
const KEEP_ALIVE_INTERVAL: Duration = Duration::from_secs(5);
/// The time after which ssh gives up on a server that does not respond.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(15);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Request {
    port: u16,
    kills: bool,
}

/// A request that kills nothing, and the channel for whether the port is in use.
type Query = (Request, oneshot::Sender<bool>);

thread_local! {
    /// The process through which the next login connects. If a partition spares the host of that
    /// process, the partition acts like a firewall that allows only this established connection.
    pub(in crate::ha) static NEXT_LOGIN_RELAY: Cell<Option<ProcessId>> = const { Cell::new(None) };
}

pub(in crate::ha) async fn run_sshd() {
    let listener = listen(any_address(SSH_PORT), 1, true).expect("the SSH port is free");
    while let Ok((stream, _)) = listener.accept().await {
        task::spawn(serve(stream));
    }
}

async fn serve(mut stream: TcpStream) -> io::Result<()> {
    let role = role_of(kernel::current_host()).expect("sshd runs on NameNode hosts");
    let delay = kernel::delay_of(Server::Sshd(role));
    sleep(delay + kernel::choose(|seed| seed.millis(100, 400))).await;
    loop {
        let port = stream.read_u16().await?;
        let request = Request { port, kills: stream.read_u8().await? != 0 };
        if request != KEEP_ALIVE {
            // A command does not run if the connection closes while the login shell is starting.
            let shell_start = kernel::choose(|seed| seed.millis(10, 60));
            if timeout(shell_start, stream.read_u8()).await.is_ok() {
                return Ok(());
            }
        }
        let owner = kernel::port_owner(port);
        if let Some(owner) = owner.filter(|_| request.kills) {
            namenode::lose(owner, Loss::KilledOverSsh);
        }
        stream.write_u8(owner.is_some().into()).await?;
    }
}

async fn request(stream: &mut TcpStream, request: Request) -> io::Result<bool> {
    if request != KEEP_ALIVE {
        timeout(RESPONSE_TIMEOUT, exchange(stream, KEEP_ALIVE)).await??;
    }
    timeout(RESPONSE_TIMEOUT, exchange(stream, request)).await?
}

async fn exchange(stream: &mut TcpStream, request: Request) -> io::Result<bool> {
    let fields = [&request.port.to_be_bytes()[..], &[request.kills.into()]];
    stream.write_all(&fields.concat()).await?;
    Ok(stream.read_u8().await? != 0)
}

pub(in crate::ha) async fn log_in(
    host: String,
    limit: Duration,
) -> Result<Box<dyn SimulatedLogin>, String> {
    let handshake = async {
        let mut stream = match NEXT_LOGIN_RELAY.take() {
            None => connect(&host, SSH_PORT).await?,
            relay => Scheduled::new(relay, connect(&host, SSH_PORT)).await?,
        };
        exchange(&mut stream, KEEP_ALIVE).await.map(|_| stream)
    };
    let stream = timeout(limit, handshake).await.unwrap_or_else(|elapsed| Err(elapsed.into()));
    let stream = stream.map_err(|error| format!("cannot log in to {host}: {error}"))?;
    let (command, commanded) = oneshot::channel();
    let (queries, queried) = mpsc::unbounded_channel();
    Ok(Box::new(Login {
        queries,
        command: Some(command),
        client: task::spawn(run_client(stream, commanded, queried)),
    }))
}

async fn run_client(
    mut stream: TcpStream,
    mut commanded: oneshot::Receiver<u16>,
    mut queried: mpsc::UnboundedReceiver<Query>,
) -> io::Result<()> {
    loop {
        tokio::select! {
            port = &mut commanded => {
                let kill = Request { port: port.map_err(io::Error::other)?, kills: true };
                return request(&mut stream, kill).await.map(drop);
            }
            Some((query, response)) = queried.recv() => {
                let _ = response.send(request(&mut stream, query).await?);
            }
            _ = stream.read_u8() => return Err(io::ErrorKind::ConnectionAborted.into()),
            () = sleep(KEEP_ALIVE_INTERVAL) => request(&mut stream, KEEP_ALIVE).await.map(drop)?,
        }
    }
}

#[derive(Debug)]
struct Login {
    queries: mpsc::UnboundedSender<Query>,
    command: Option<oneshot::Sender<u16>>,
    client: JoinHandle<io::Result<()>>,
}

impl Login {
    /// Returns whether the port is in use, or `None` if the client has exited.
    async fn query(&self, request: Request) -> Option<bool> {
        let (response, responded) = oneshot::channel();
        self.queries.send((request, response)).ok()?;
        responded.await.ok()
    }
}

impl SimulatedLogin for Login {
    fn is_open(&self) -> bool {
        !self.client.is_finished()
    }

    fn ping(&self) -> BoxFuture<'_, ()> {
        Box::pin(async { _ = self.query(KEEP_ALIVE).await })
    }

    fn shows_free_port(&self, port: u16) -> BoxFuture<'_, bool> {
        Box::pin(async move { self.query(Request { port, kills: false }).await == Some(false) })
    }

    fn kill(mut self: Box<Self>, port: u16) -> BoxFuture<'static, Result<String, String>> {
        Box::pin(async move {
            if let Some(role) = role_of(kernel::current_host()).filter(|_| self.is_open()) {
                record::silent_event(Event::KillSent(role));
            }
            // If the client has exited, its result explains why.
            let _ = self.command.take().map(|command| command.send(port));
            let result = (&mut self.client).await.map_err(|error| error.to_string())?;
            result.map(|()| format!("port {port} is free")).map_err(|error| error.to_string())
        })
    }
}

impl Drop for Login {
    fn drop(&mut self) {
        self.client.abort();
    }
}
