use std::{
    io::ErrorKind,
    net::{Ipv4Addr, Ipv6Addr},
    time::Instant,
};

use tokio::time::timeout;

use super::*;

const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);

fn free_listener(host: [u8; 4]) -> (TcpListener, SocketAddr) {
    let listener = listen((host, 0).into(), 8, true).unwrap();
    let address = listener.local_addr().unwrap();
    (listener, address)
}

/// Fills a listener's accept queue, so that further connection attempts are dropped.
async fn fill(address: SocketAddr) -> Vec<TcpStream> {
    let mut queued = Vec::new();
    while let Ok(Ok(stream)) =
        timeout(Duration::from_millis(200), TcpStream::connect(address)).await
    {
        queued.push(stream);
    }
    queued
}

#[tokio::test]
async fn a_name_without_an_address_is_not_found() {
    let error = connect("no-such-host.invalid", 1).await.unwrap_err();
    assert_eq!(error.kind(), ErrorKind::NotFound);
    assert!(error.to_string().starts_with("cannot resolve no-such-host.invalid"), "{error}");
}

#[tokio::test]
async fn a_connection_binds_to_the_address_of_its_principals_host() {
    let (listener, address) = free_listener([127, 0, 0, 1]);
    // The last two rows use addresses that do not belong to this host.
    let rows = [
        ("127.0.0.2", "127.0.0.2"),
        ("192.168.255.254", "127.0.0.1"),
        ("no-such-host.invalid", "127.0.0.1"),
    ];
    for (own_name, expected) in rows {
        let destination =
            Destination::look_up_as(own_name, "127.0.0.1", address.port()).await.unwrap();
        let (stream, accepted) = tokio::join!(destination.connect(NO_TIMEOUT), listener.accept());
        let from = accepted.unwrap().1.ip().to_string();
        assert_eq!((from.as_str(), stream.is_ok()), (expected, true), "{own_name}");
    }
}

#[tokio::test]
async fn a_dead_address_does_not_hide_a_live_one() {
    let (_full, dead) = free_listener([127, 0, 0, 3]);
    let _queued = fill(dead).await;
    let (_listener, live) = free_listener([127, 0, 0, 1]);
    let begun = Instant::now();
    let race = connect_any(&[dead, live], CONNECT_TIMEOUT).await;
    assert_eq!(race.winner.unwrap().1.peer_addr().unwrap(), live);
    assert!(begun.elapsed() < CONNECT_TIMEOUT / 4, "{:?}", begun.elapsed());
    let limit = Duration::from_millis(300);
    let failures = connect_any(&[dead], limit).await.failures;
    assert_eq!((failures[0].0, failures[0].1.kind()), (dead, ErrorKind::TimedOut));
    let error = connect_within(limit, "127.0.0.3", dead.port()).await.unwrap_err();
    assert_eq!(error.to_string(), "no response within 300ms");
}

#[tokio::test]
async fn an_error_names_host_address_cause_and_remedy() {
    let error = connect("localhost", 1).await.unwrap_err();
    assert_eq!(error.kind(), ErrorKind::ConnectionRefused);
    let text = error.to_string();
    assert!(text.starts_with("localhost at ") && text.contains("at 127.0.0.1: Conn"), "{text}");
    assert!(text.ends_with("; either the server is not running or its address is wrong"), "{text}");
}

#[tokio::test]
async fn a_literal_address_needs_no_lookup() {
    let found = resolve("::1", 7).await.unwrap();
    assert_eq!(found, [SocketAddr::from((Ipv6Addr::LOCALHOST, 7))]);
    assert_eq!(resolve("127.0.0.1", 7).await.unwrap()[0].ip(), Ipv4Addr::LOCALHOST);
}
