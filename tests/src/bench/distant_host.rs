use std::io::{ErrorKind, Read, Write};
use std::net::{Ipv4Addr, Shutdown, SocketAddr, TcpListener, TcpStream};
use std::sync::mpsc::{Receiver, Sender, channel};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::Result;

const CHUNK_BYTES: usize = 64 << 10;

/// A local proxy that simulates a distant server by adding `delay` in both directions. It runs
/// until this process exits.
pub(super) struct DistantHost {
    listener: TcpListener,
    delay: Duration,
}

impl DistantHost {
    pub(super) fn new(delay: Duration) -> Result<Self> {
        Ok(Self { listener: TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?, delay })
    }

    pub(super) fn port(&self) -> Result<u16> {
        Ok(self.listener.local_addr()?.port())
    }

    pub(super) fn lead_to(self, server_port: u16) {
        let (server, delay) = (SocketAddr::from((Ipv4Addr::LOCALHOST, server_port)), self.delay);
        thread::spawn(move || {
            for near in self.listener.incoming().flatten() {
                // A failure closes this connection, which its client notices.
                let _ = join(near, server, delay);
            }
        });
    }
}

fn join(near: TcpStream, server: SocketAddr, delay: Duration) -> Result<()> {
    let far = TcpStream::connect(server)?;
    for (from, to) in [(near.try_clone()?, far.try_clone()?), (far, near)] {
        to.set_nodelay(true)?;
        let (sent, received) = channel();
        thread::spawn(move || read(from, &sent));
        thread::spawn(move || write(to, received, delay));
    }
    Ok(())
}

fn read(mut from: TcpStream, sent: &Sender<(Instant, Vec<u8>)>) {
    let mut chunk = vec![0; CHUNK_BYTES];
    loop {
        match from.read(&mut chunk) {
            Ok(length @ 1..) if sent.send((Instant::now(), chunk[..length].to_vec())).is_ok() => {}
            Err(error) if error.kind() == ErrorKind::Interrupted => {}
            _ => return,
        }
    }
}

fn write(mut to: TcpStream, received: Receiver<(Instant, Vec<u8>)>, delay: Duration) {
    for (at, bytes) in received {
        thread::sleep((at + delay).saturating_duration_since(Instant::now()));
        if to.write_all(&bytes).is_err() {
            return;
        }
    }
    // The socket may already be closed.
    let _ = to.shutdown(Shutdown::Write);
}
