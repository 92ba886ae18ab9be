use std::fs::{self, File};
use std::io::ErrorKind;
use std::net::{Ipv4Addr, SocketAddrV4, TcpListener};
use std::ops::Range;
use std::os::linux::net::SocketAddrExt;
use std::os::unix::net::{SocketAddr, UnixDatagram};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::mpsc::channel;
use std::thread;

use anyhow::{Context, Result, bail};
use parking_lot::Mutex;
use rustix::fs::{FlockOperation, flock};

use super::target_dir;

/// A process that all scenarios of a test program use, started by the first one that needs it.
///
/// Starting the process takes longer than most scenarios use it. It exits with the test program.
#[derive(Debug)]
pub struct Shared<T> {
    running: Mutex<Option<Arc<T>>>,
}

impl<T: Send + Sync + 'static> Shared<T> {
    /// Creates the place for a process that is not started yet.
    #[allow(clippy::new_without_default, reason = "the constant initializes a static")]
    pub const fn new() -> Self {
        Self { running: Mutex::new(None) }
    }

    /// Returns the existing process if it still `serves`. Otherwise calls `start` with an empty
    /// folder.
    pub fn get(
        &self,
        serves: impl FnOnce(&T) -> bool,
        start: impl FnOnce(&Path) -> Result<T> + Send + 'static,
    ) -> Result<Arc<T>> {
        let mut running = self.running.lock();
        if let Some(there) = running.as_ref().filter(|there| serves(there)) {
            return Ok(there.clone());
        }
        // A daemon dies with the thread that started it, and a test's thread exits with the test.
        let (sender, started) = channel();
        thread::spawn(move || {
            let made = shared_folder().and_then(|(folder, lock)| Ok((start(&folder)?, lock)));
            let (result, _lock) = match made {
                Ok((started, lock)) => (Ok(started), Some(lock)),
                Err(error) => (Err(error), None),
            };
            let _ = sender.send(result);
            loop {
                thread::park();
            }
        });
        let started = started.recv().context("the thread that starts it has ended")??;
        Ok(running.insert(Arc::new(started)).clone())
    }
}

/// Returns an empty folder under `target/shared`, and the lock that keeps it. What ended processes
/// have left there is removed.
fn shared_folder() -> Result<(PathBuf, File)> {
    let all = target_dir()?.join("shared");
    fs::create_dir_all(&all)?;
    let one_at_a_time = File::open(&all)?;
    flock(&one_at_a_time, FlockOperation::LockExclusive)?;
    for entry in fs::read_dir(&all)? {
        let left = entry?.path();
        if flock(File::open(&left)?, FlockOperation::NonBlockingLockExclusive).is_ok() {
            fs::remove_dir_all(&left)?;
        }
    }
    let folder = tempfile::tempdir_in(&all)?.keep();
    let lock = File::open(&folder)?;
    flock(&lock, FlockOperation::LockExclusive)?;
    Ok((folder, lock))
}

/// Below the kernel's ephemeral range, so that no outgoing connection takes a leased port.
const PORTS: Range<u16> = 20_000..30_000;

/// The start of the search for the next port. A port that is free again comes last, because clients
/// may still call the server that had it before.
static NEXT: AtomicU32 = AtomicU32::new(0);

/// A loopback port that no other test, in this process or another, is given while the lease lives.
///
/// Binding port 0 and letting go again would leave a gap in which a parallel test gets the same
/// number; a daemon that is killed and started again must find its port free.
#[derive(Debug)]
pub struct PortLease {
    port: u16,
    _lock: UnixDatagram,
}

impl PortLease {
    /// Takes any free port.
    pub fn take() -> Result<Self> {
        let count = PORTS.len() as u32;
        let start = std::process::id().wrapping_mul(97) % count;
        for _ in 0..count {
            let step = NEXT.fetch_add(1, Ordering::Relaxed) % count;
            let port = PORTS.start + ((start + step) % count) as u16;
            if let Some(lock) = try_lock(port)?
                && is_free(port)
            {
                return Ok(Self { port, _lock: lock });
            }
        }
        bail!("no free port in {PORTS:?}")
    }

    /// Returns the port number.
    pub fn port(&self) -> u16 {
        self.port
    }

    /// Returns `127.0.0.1:port`.
    pub fn address(&self) -> SocketAddrV4 {
        SocketAddrV4::new(Ipv4Addr::LOCALHOST, self.port)
    }
}

/// Locks a port number, or returns `None` if another lease holds the lock.
///
/// The lock is an abstract socket, because a lock file from a run as root would block other users.
fn try_lock(port: u16) -> Result<Option<UnixDatagram>> {
    let name = SocketAddr::from_abstract_name(format!("hdfs-ha-quorum-port-{port}"))?;
    match UnixDatagram::bind_addr(&name) {
        Err(error) if error.kind() == ErrorKind::AddrInUse => Ok(None),
        bound => bound.map(Some).with_context(|| format!("cannot lock port {port}")),
    }
}

fn is_free(port: u16) -> bool {
    TcpListener::bind((Ipv4Addr::LOCALHOST, port)).is_ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_leased_port_cannot_be_locked_again() {
        let lease = PortLease::take().unwrap();
        assert!(try_lock(lease.port()).unwrap().is_none());
    }

    #[test]
    fn two_leases_differ_even_if_one_was_given_back() {
        let one = PortLease::take().unwrap();
        let two = PortLease::take().unwrap();
        assert_ne!(one.port(), two.port());
        let before = one.port();
        drop(one);
        assert_ne!(PortLease::take().unwrap().port(), before);
    }
}
