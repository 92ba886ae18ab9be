//! The ssh connection that was prepared for a failover breaks in the middle of fencing.

use std::fs;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering::SeqCst};

use system_tests::ssh::Victim;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::tcp::{OwnedReadHalf, OwnedWriteHalf};
use tokio::net::{TcpListener, TcpStream};

use crate::fixture::{Case, proof, sshfence_at, target};

/// The distance in bytes between the break points. It is less than one message of the shell.
const STEP_BYTES: i64 = 200;

/// A TCP proxy to an sshd. It breaks after a number of bytes, counted over both directions.
struct Way {
    port: u16,
    left_bytes: Arc<AtomicI64>,
}

impl Way {
    async fn to(port: u16) -> Self {
        let listener = TcpListener::bind(("127.0.0.1", 0)).await.unwrap();
        let left_bytes = Arc::new(AtomicI64::new(i64::MAX));
        let way = Self { port: listener.local_addr().unwrap().port(), left_bytes };
        let left = Arc::clone(&way.left_bytes);
        tokio::spawn(async move {
            while let Ok((client, _)) = listener.accept().await {
                let server = TcpStream::connect(SocketAddr::from(([127, 0, 0, 1], port)));
                let (client, server) = (client.into_split(), server.await.unwrap().into_split());
                let there = pass(client.0, server.1, Arc::clone(&left));
                let back = pass(server.0, client.1, Arc::clone(&left));
                // The end of one direction closes both.
                tokio::spawn(async move {
                    tokio::select! { _ = there => {}, _ = back => {} }
                });
            }
        });
        way
    }
}

async fn pass(
    mut from: OwnedReadHalf,
    mut to: OwnedWriteHalf,
    left: Arc<AtomicI64>,
) -> io::Result<()> {
    let mut buffer = [0; STEP_BYTES as usize];
    loop {
        let read = from.read(&mut buffer).await?;
        let allowed = left.fetch_sub(read as i64, SeqCst).clamp(0, read as i64) as usize;
        to.write_all(&buffer[..allowed]).await?;
        if allowed < read || read == 0 {
            return Ok(());
        }
    }
}

/// New logins are refused at first, so the result depends only on the prepared login.
#[tokio::test]
async fn a_ready_login_that_dies_at_any_step_neither_fakes_a_death_nor_delays_one() {
    let case = Case::new();
    let sshd = case.sshd();
    let way = Way::to(sshd.port()).await;
    let fencer = sshfence_at(way.port, case.options());
    let keys = case.path().join("authorized_keys");
    let accepted = fs::read(&keys).unwrap();
    let mut cuts = 0;
    loop {
        let mut victim = Victim::start().unwrap();
        let target = target(victim.port());
        let ready = fencer.begin_ahead(&target).await;
        fs::write(&keys, "").unwrap();
        way.left_bytes.store(cuts * STEP_BYTES, SeqCst);
        let report = fencer.fence_with(Some(ready), fencer.begin(&target), &target).await;
        let was_cut = way.left_bytes.swap(i64::MAX, SeqCst) < 0;
        fs::write(&keys, &accepted).unwrap();
        if report.fenced_by.is_some() {
            assert!(!victim.answers(), "cut {cuts}: {report}");
        }
        proof(&fencer.fence(&target).await);
        assert_eq!(victim.killed_by().unwrap(), Some(9), "cut {cuts}");
        if !was_cut {
            break;
        }
        cuts += 1;
    }
    assert!(cuts > 3, "{cuts}");
}
