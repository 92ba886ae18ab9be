use std::collections::BTreeMap;
use std::fs::File;
use std::io::ErrorKind;
use std::net::{Ipv4Addr, SocketAddr, TcpListener};
use std::ops::Range;
use std::os::fd::AsFd;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::sync_channel;
use std::thread::{JoinHandle, sleep, spawn};
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use nfq::{Message, Queue, Verdict};
use rand::{Rng, SeedableRng};
use rand_chacha::ChaCha8Rng;
use rustix::thread::{LinkNameSpaceType, move_into_link_name_space};
use test_support::proxy::Proxy;

use super::LabHost;

impl LabHost {
    /// Forwards a loopback address to a port of the host until this process exits, so that a
    /// browser outside the lab can reach it. Returns the loopback address.
    pub fn forward(&self, port: u16) -> Result<SocketAddr> {
        let there: SocketAddr = format!("{}:{port}", self.address).parse()?;
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
        self.inside(|| Ok(Proxy::start_on(listener, there)?.address()))
    }
}

/// The netfilter queue that holds what a host sends.
pub(super) const QUEUE: u16 = 7;

/// Packets that may be on their way at once; more are lost, as on a real link.
const MAX_IN_FLIGHT: u32 = 20_000;

/// The interval at which new and due packets are checked.
const TICK: Duration = Duration::from_millis(1);

/// Delays each packet that a host sends by its own random time, which also reorders packets.
/// Dropping the link releases all held packets.
#[derive(Debug)]
pub struct SlowLink {
    ended: Arc<AtomicBool>,
    thread: Option<JoinHandle<()>>,
}

impl SlowLink {
    /// Starts to hold the packets in the host's queue, which is still empty.
    pub(super) fn of(host: &LabHost, delay_ms: Range<u64>, seed: u64) -> Result<Self> {
        let ended = Arc::new(AtomicBool::new(false));
        let (until, namespace) = (ended.clone(), host.namespace.clone());
        let (opened, ready) = sync_channel(1);
        // Only this thread is in the host's network.
        let thread = spawn(move || {
            let queue = open(&namespace);
            let waiting = queue.map(|queue| Waiting::new(queue, delay_ms, seed));
            let (queue, output) = match waiting {
                Ok(waiting) => (Some(waiting), Ok(())),
                Err(error) => (None, Err(error)),
            };
            let _ = opened.send(output);
            if let Some(mut waiting) = queue
                && let Err(error) = waiting.carry(&until)
            {
                eprintln!("slow link of {namespace}: {error:#}");
            }
        });
        ready.recv().context("the link's thread ended")??;
        Ok(Self { ended, thread: Some(thread) })
    }
}

impl Drop for SlowLink {
    fn drop(&mut self) {
        self.ended.store(true, Ordering::Relaxed);
        if let Some(thread) = self.thread.take() {
            // The thread has already reported its error.
            let _ = thread.join();
        }
    }
}

fn open(namespace: &str) -> Result<Queue> {
    let space = File::open(format!("/var/run/netns/{namespace}"))?;
    move_into_link_name_space(space.as_fd(), Some(LinkNameSpaceType::Network))?;
    let mut queue =
        Queue::open().context("netfilter queues need CONFIG_NETFILTER_NETLINK_QUEUE")?;
    queue.bind(QUEUE)?;
    queue.set_copy_range(QUEUE, 0)?;
    queue.set_queue_max_len(QUEUE, MAX_IN_FLIGHT)?;
    queue.set_recv_enobufs(false)?;
    queue.set_nonblocking(true);
    Ok(queue)
}

/// Held packets, ordered by due time and then by arrival.
struct Waiting {
    queue: Queue,
    packets: BTreeMap<(Instant, u64), Message>,
    count: u64,
    delay_ms: Range<u64>,
    rng: ChaCha8Rng,
}

impl Waiting {
    fn new(queue: Queue, delay_ms: Range<u64>, seed: u64) -> Self {
        let rng = ChaCha8Rng::seed_from_u64(seed);
        Self { queue, packets: BTreeMap::new(), count: 0, delay_ms, rng }
    }

    fn carry(&mut self, ended: &AtomicBool) -> Result<()> {
        while !ended.load(Ordering::Relaxed) {
            self.receive_packets()?;
            self.release_packets(Some(Instant::now()))?;
            sleep(TICK);
        }
        self.receive_packets()?;
        self.release_packets(None)
    }

    fn receive_packets(&mut self) -> Result<()> {
        loop {
            match self.queue.recv() {
                Ok(packet) => {
                    let delay = Duration::from_millis(self.rng.random_range(self.delay_ms.clone()));
                    self.count += 1;
                    self.packets.insert((Instant::now() + delay, self.count), packet);
                }
                Err(error) if error.kind() == ErrorKind::WouldBlock => return Ok(()),
                Err(error) => return Err(error).context("take a packet"),
            }
        }
    }

    /// Releases all packets that are due by then, or all.
    fn release_packets(&mut self, due: Option<Instant>) -> Result<()> {
        while let Some(first) = self.packets.first_entry() {
            if due.is_some_and(|due| first.key().0 > due) {
                break;
            }
            let mut packet = first.remove();
            packet.set_verdict(Verdict::Accept);
            self.queue.verdict(packet).context("let a packet go")?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use std::io::{Read, Write};
    use std::net::{Shutdown, TcpStream};

    use super::*;
    use crate::lab::Lab;

    #[test]
    #[ignore = "needs root: `scripts/test all`"]
    fn a_port_of_a_host_answers_on_the_loopback_of_the_machine() {
        let root = tempfile::tempdir().unwrap();
        let lab = Lab::create(root.path(), &["server"]).unwrap();
        let host = lab.host("server").unwrap();
        let there = host.inside(|| Ok(TcpListener::bind((Ipv4Addr::UNSPECIFIED, 0))?)).unwrap();
        let address = host.forward(there.local_addr().unwrap().port()).unwrap();
        let mut client = TcpStream::connect(address).unwrap();
        client.write_all(b"question").unwrap();
        client.shutdown(Shutdown::Write).unwrap();
        let (mut server, _) = there.accept().unwrap();
        let mut asked = String::new();
        server.read_to_string(&mut asked).unwrap();
        assert_eq!(asked, "question");
        server.write_all(b"answer").unwrap();
        drop(server);
        let mut answered = String::new();
        client.read_to_string(&mut answered).unwrap();
        assert_eq!(answered, "answer");
    }
}
