//! Stopping a server, for good or for another process to take over.

use std::time::Duration;

use hadoop_ipc::server::{HaltError, ServerOptions};
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::TcpStream,
};

use crate::{
    server::{start, start_resuming},
    wire::*,
};

const LONG: Duration = Duration::from_secs(20);

#[tokio::test]
async fn a_call_in_flight_is_answered_before_its_connection_is_handed_over() {
    let server = start(ServerOptions::default()).await;
    let mut stream = server.open().await;
    stream.write_all(&call(0, "slow", b"x")).await.unwrap();
    server.stub.entered.acquire().await.unwrap().forget();
    let control = server.control.clone();
    let halt = tokio::spawn(async move { control.halt(LONG).await });
    server.stub.gate.add_permits(1);
    assert_eq!(read_frame(&mut stream).await.unwrap(), success((0, CLIENT_ID, 0), b"x"));
    let connections = halt.await.unwrap().unwrap();
    assert_eq!(connections.len(), 1);
    assert!(connections[0].0.carried.greeted && connections[0].0.carried.caller.is_some());
}

#[tokio::test]
async fn a_hanging_call_cancels_the_halt_and_the_server_continues() {
    let server = start(ServerOptions::default()).await;
    let mut stream = server.open().await;
    stream.write_all(&call(0, "slow", b"x")).await.unwrap();
    server.stub.entered.acquire().await.unwrap().forget();
    let halted = server.control.halt(Duration::from_millis(20)).await;
    assert!(matches!(halted, Err(HaltError::Busy)));
    // It reads and accepts as before.
    stream.write_all(&call(1, "empty", b"")).await.unwrap();
    assert_eq!(read_frame(&mut stream).await.unwrap(), success((1, CLIENT_ID, 0), b""));
    server.open().await.write_all(&call(0, "slow", b"y")).await.unwrap();
    server.stub.entered.acquire().await.unwrap().forget();
}

#[tokio::test]
async fn a_session_parked_for_an_earlier_halt_does_not_count_for_the_next_one() {
    let server = start(ServerOptions::default()).await;
    let mut stream = server.open().await;
    for round in 0..20 {
        stream.write_all(&call(round, "empty", b"")).await.unwrap();
        read_frame(&mut stream).await.unwrap();
        let connections = server.control.halt(LONG).await.unwrap();
        assert_eq!(connections.len(), 1);
        server.control.resume();
        // There is no pause, so that sessions react late to either request.
        assert_eq!(server.control.halt(LONG).await.unwrap().len(), 1);
        server.control.resume();
    }
}

#[tokio::test]
async fn what_is_sent_meanwhile_waits_for_the_next_process() {
    let server = start(ServerOptions::default()).await;
    let mut stream = server.open().await;
    stream.write_all(&call(0, "empty", b"")).await.unwrap();
    read_frame(&mut stream).await.unwrap();
    let connections = server.control.halt(LONG).await.unwrap();
    stream.write_all(&call(1, "empty", b"")).await.unwrap();
    server.control.leave();
    server.task.await.unwrap();
    // The socket stays open and keeps the data that was sent.
    let [(passed, _)] = <[_; 1]>::try_from(connections).ok().unwrap();
    let next = start_resuming(passed).await;
    assert_eq!(read_frame(&mut stream).await.unwrap(), success((1, CLIENT_ID, 0), b""));
    assert_eq!(next.stub.calls.lock().unwrap().len(), 1);
}

#[tokio::test]
async fn a_client_that_does_not_read_its_replies_is_closed_and_delays_no_other() {
    let server = start(ServerOptions::default()).await;
    let mut lazy = server.open().await;
    for id in 0..8 {
        lazy.write_all(&call(id, "big", b"")).await.unwrap();
    }
    let mut stream = server.open().await;
    stream.write_all(&call(0, "empty", b"")).await.unwrap();
    read_frame(&mut stream).await.unwrap();
    let connections = server.control.halt(Duration::from_secs(1)).await.unwrap();
    assert_eq!(connections.len(), 1);
    let mut rest = Vec::new();
    let _ = lazy.read_to_end(&mut rest).await;
    assert!(rest.len() < 8 * (4 << 20), "it was not closed");
}

#[tokio::test]
async fn calls_in_flight_are_answered_before_shutdown() {
    let server = start(ServerOptions::default()).await;
    let mut stream = server.open().await;
    let mut idle = server.open().await;
    stream.write_all(&call(0, "slow", b"x")).await.unwrap();
    server.stub.entered.acquire().await.unwrap().forget();
    server.stop.send(()).unwrap();
    // Idle connections end at once, and new ones are refused.
    assert_eq!(idle.read(&mut [0]).await.unwrap_or(0), 0);
    assert!(TcpStream::connect(server.address).await.is_err());
    server.stub.gate.add_permits(1);
    assert_eq!(read_frame(&mut stream).await.unwrap(), success((0, CLIENT_ID, 0), b"x"));
    assert_eq!(stream.read(&mut [0]).await.unwrap(), 0);
    server.task.await.unwrap();
}

#[tokio::test]
async fn a_hanging_call_is_abandoned_on_shutdown() {
    let shutdown_grace = Duration::from_millis(20);
    let server = start(ServerOptions { shutdown_grace, ..Default::default() }).await;
    let mut stream = server.open().await;
    stream.write_all(&call(0, "slow", b"x")).await.unwrap();
    server.stub.entered.acquire().await.unwrap().forget();
    server.stop.send(()).unwrap();
    server.task.await.unwrap();
    assert_eq!(stream.read(&mut [0]).await.unwrap_or(0), 0);
}

#[tokio::test]
async fn dropping_the_server_closes_its_connections() {
    let server = start(ServerOptions::default()).await;
    let mut stream = server.open().await;
    stream.write_all(&call(0, "empty", b"")).await.unwrap();
    read_frame(&mut stream).await.unwrap();
    server.task.abort();
    assert_eq!(stream.read(&mut [0]).await.unwrap_or(0), 0);
}
