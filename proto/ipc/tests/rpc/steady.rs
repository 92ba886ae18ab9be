//! Clients that send calls back to back are served directly by the call threads, transparently.

use std::{collections::BTreeSet, time::Duration};

use bytes::Bytes;
use futures_util::future::join_all;
use hadoop_ipc::server::ServerOptions;
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::TcpStream,
};

use super::{
    server::{TestServer, start, start_resuming},
    wire::*,
};

const LONG: Duration = Duration::from_secs(20);

/// Sends calls until the same task, which belongs to a call thread, answers two in a row. Returns
/// the next call ID.
async fn until_steady(stream: &mut TcpStream) -> i32 {
    let mut before = Bytes::new();
    for id in 0..10_000 {
        stream.write_all(&call(id, "task", b"")).await.unwrap();
        let task = parts(&read_frame(stream).await.unwrap())[1].clone();
        if task == std::mem::replace(&mut before, task.clone()) {
            return id + 1;
        }
    }
    panic!("it never got a thread");
}

async fn steady(options: ServerOptions) -> (TestServer, TcpStream, i32) {
    let server = start(options).await;
    let mut stream = server.open().await;
    let next = until_steady(&mut stream).await;
    (server, stream, next)
}

async fn expect(stream: &mut TcpStream, id: i32, body: &[u8]) {
    assert!(read_frame(stream).await.unwrap() == success((id, CLIENT_ID, 0), body), "call {id}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_call_that_hangs_holds_up_no_other_of_its_connection() {
    let (server, mut stream, next) = steady(ServerOptions::default()).await;
    stream.write_all(&call(next, "slow", b"x")).await.unwrap();
    server.stub.entered.acquire().await.unwrap().forget();
    for id in next + 1..next + 10 {
        stream.write_all(&call(id, "echo", b"y")).await.unwrap();
        expect(&mut stream, id, b"y").await;
    }
    server.stub.gate.add_permits(1);
    expect(&mut stream, next, b"x").await;
    until_steady(&mut stream).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn calls_that_hang_hold_up_no_other_connection() {
    let server = start(ServerOptions::default()).await;
    let mut clients = Vec::new();
    for _ in 0..12 {
        let mut stream = server.open().await;
        let next = until_steady(&mut stream).await;
        clients.push((stream, next));
    }
    let (hanging, others) = clients.split_at_mut(10);
    for (stream, next) in hanging.iter_mut() {
        stream.write_all(&call(*next, "slow", b"x")).await.unwrap();
    }
    server.stub.entered.acquire_many(10).await.unwrap().forget();
    for (stream, next) in others {
        for id in *next..*next + 100 {
            stream.write_all(&call(id, "echo", b"y")).await.unwrap();
            expect(stream, id, b"y").await;
        }
    }
    server.stub.gate.add_permits(10);
    for (stream, next) in hanging {
        expect(stream, *next, b"x").await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn large_and_refused_calls_are_answered_normally() {
    let (_server, mut stream, next) = steady(ServerOptions::default()).await;
    for (id, length) in (next..).zip([0, 1, 16_000, 16_384, 70_000, 3_000_000, 5]) {
        let body = vec![id as u8; length];
        stream.write_all(&call(id, "echo", &body)).await.unwrap();
        expect(&mut stream, id, &body).await;
    }
    stream.write_all(&call(0, "panic", b"")).await.unwrap();
    let class = "java.lang.RuntimeException";
    let failed = (1, class, "the handler for panic failed unexpectedly");
    assert_eq!(read_frame(&mut stream).await.unwrap(), error((0, CLIENT_ID, 0), failed));
    // Calls that are sent together, and something else than a call among them.
    let all = [call(1, "echo", b"a"), ping(), call(2, "echo", b"b"), call(3, "echo", b"c")];
    stream.write_all(&all.concat()).await.unwrap();
    let mut replies = BTreeSet::new();
    for _ in 0..3 {
        replies.insert(read_frame(&mut stream).await.unwrap());
    }
    let expected = [(1, b"a"), (2, b"b"), (3, b"c")];
    assert_eq!(replies, expected.map(|(id, body)| success((id, CLIENT_ID, 0), body)).into());
    // A client that breaks the rules gets an error, and its connection is closed.
    stream.write_all(&context(Some("hdfs"))).await.unwrap();
    let text = String::from_utf8_lossy(&read_frame(&mut stream).await.unwrap()).into_owned();
    assert!(text.contains("Connection context already processed"), "{text}");
    assert_eq!(stream.read(&mut [0]).await.unwrap(), 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_client_that_reads_its_reply_late_gets_all_of_it() {
    let (server, mut stream, next) = steady(ServerOptions::default()).await;
    stream.write_all(&call(next, "big", b"")).await.unwrap();
    server.wait_until(|metrics| metrics.snapshot().calls_in_flight == 1).await;
    tokio::time::sleep(Duration::from_millis(50)).await;
    expect(&mut stream, next, &vec![1; 4 << 20]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_client_that_never_reads_is_disconnected() {
    let purge_interval = Duration::from_millis(50);
    let options = ServerOptions { purge_interval, ..Default::default() };
    let (server, mut lazy, next) = steady(options).await;
    let calls: Vec<u8> = (next..next + 8).flat_map(|id| call(id, "big", b"")).collect();
    lazy.write_all(&calls).await.unwrap();
    server.wait_until(|metrics| metrics.snapshot().open_connections == 0).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_busy_connection_can_be_handed_over_at_any_time() {
    let (server, mut stream, mut next) = steady(ServerOptions::default()).await;
    for _ in 0..20 {
        let (control, calls) = (server.control.clone(), 50);
        let halting = tokio::spawn(async move {
            assert_eq!(control.halt(LONG).await.unwrap().len(), 1);
            control.resume();
        });
        for id in next..next + calls {
            stream.write_all(&call(id, "echo", b"x")).await.unwrap();
            expect(&mut stream, id, b"x").await;
        }
        next += calls;
        halting.await.unwrap();
    }
    until_steady(&mut stream).await;
    let connections = server.control.halt(LONG).await.unwrap();
    stream.write_all(&call(1, "echo", b"z")).await.unwrap();
    server.control.leave();
    server.task.await.unwrap();
    let [(passed, _)] = <[_; 1]>::try_from(connections).ok().unwrap();
    let _next = start_resuming(passed).await;
    expect(&mut stream, 1, b"z").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn server_shutdown_and_client_disconnect_are_both_noticed() {
    let (server, stream, _) = steady(ServerOptions::default()).await;
    drop(stream);
    server.wait_until(|metrics| metrics.snapshot().open_connections == 0).await;
    assert!(server.metrics.snapshot().open_connections_per_user.is_empty());
    let mut stream = server.open().await;
    until_steady(&mut stream).await;
    server.stop.send(()).unwrap();
    server.task.await.unwrap();
    assert_eq!(stream.read(&mut [0]).await.unwrap_or(0), 0);
}

/// More connections than threads, which then share the threads.
#[tokio::test(flavor = "multi_thread")]
async fn many_busy_connections_are_all_served_beside_stuck_ones_and_hand_overs() {
    let server = start(ServerOptions::default()).await;
    let mut stuck = Vec::new();
    for method in ["slow", "big"].repeat(9) {
        let mut stream = server.open().await;
        let next = until_steady(&mut stream).await;
        stream.write_all(&call(next, method, b"")).await.unwrap();
        stuck.push((stream, next, method));
    }
    let write = async |mut stream: TcpStream| {
        for id in 0..300 {
            let body = vec![id as u8; if id % 100 == 99 { 200_000 } else { 10 }];
            stream.write_all(&call(id, "echo", &body)).await.unwrap();
            expect(&mut stream, id, &body).await;
        }
    };
    let open_all = async || join_all((0..40).map(|_| server.open())).await;
    join_all(open_all().await.into_iter().map(write)).await;
    server.stub.gate.add_permits(9);
    for (mut stream, id, method) in stuck {
        expect(&mut stream, id, &vec![1; if method == "big" { 4 << 20 } else { 0 }]).await;
    }

    let writing = join_all(open_all().await.into_iter().map(write));
    let halt_repeatedly = async {
        loop {
            server.control.halt(LONG).await.unwrap();
            server.control.resume();
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    };
    tokio::select! {
        _ = writing => {}
        () = halt_repeatedly => {}
    }
}
