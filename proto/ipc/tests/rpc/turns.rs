//! Tests the heartbeat that shows that the accept loop is running.

use std::{
    net::SocketAddr,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering::Relaxed},
    },
    time::{Duration, Instant},
};

use hadoop_ipc::server::{Server, ServerOptions};
use tokio::{io::AsyncWriteExt, net::TcpStream};

use crate::{server::Stub, wire::*};

const EVERY: Duration = Duration::from_millis(2);

/// A server that counts its heartbeats; its only thread is the test's.
async fn start() -> (SocketAddr, Arc<Stub>, Arc<AtomicU64>) {
    let stub = Stub::new();
    let loopback = SocketAddr::from(([127, 0, 0, 1], 0));
    let server =
        Server::bind(loopback, ServerOptions::default(), vec![stub.clone()]).await.unwrap();
    let turns = Arc::new(AtomicU64::new(0));
    let shared_turns = Arc::clone(&turns);
    let address = server.local_addr();
    let server = server.with_heartbeat(EVERY, move || {
        shared_turns.fetch_add(1, Relaxed);
    });
    tokio::spawn(server.serve(std::future::pending()));
    (address, stub, turns)
}

async fn await_more(turns: &AtomicU64) {
    let seen = turns.load(Relaxed);
    let more = async {
        while turns.load(Relaxed) < seen + 3 {
            tokio::time::sleep(EVERY).await;
        }
    };
    tokio::time::timeout(WAIT_TIMEOUT, more).await.expect("it does not turn");
}

#[tokio::test]
async fn the_heartbeat_ticks_without_clients_and_during_slow_calls() {
    let (address, stub, turns) = start().await;
    await_more(&turns).await;
    let mut stream = TcpStream::connect(address).await.unwrap();
    let opening = [NONE.to_vec(), context(Some("hdfs")), call(0, "slow", b"x")].concat();
    stream.write_all(&opening).await.unwrap();
    stub.entered.acquire().await.unwrap().forget();
    await_more(&turns).await;
    stub.gate.add_permits(1);
}

/// This holds for any task that never yields its thread.
#[tokio::test]
async fn the_heartbeat_stops_while_the_runtime_is_stuck() {
    let (_, _, turns) = start().await;
    await_more(&turns).await;
    let watched = Arc::clone(&turns);
    let watcher = std::thread::spawn(move || {
        let before = watched.load(Relaxed);
        let end = Instant::now() + 20 * EVERY;
        while Instant::now() < end {
            std::thread::yield_now();
        }
        watched.load(Relaxed) - before
    });
    // The only thread waits here.
    assert_eq!(watcher.join().unwrap(), 0);
    await_more(&turns).await;
}
