//! Tests a client with slow and dead DNS servers, a server address that drops packets, and a
//! deleted name. Each test re-executes itself in its own network namespace, where it acts as the
//! DNS server.

use std::net::{Ipv4Addr, SocketAddr, UdpSocket};
use std::process::Command;
use std::sync::atomic::{AtomicU8, Ordering};
use std::time::{Duration, Instant};
use std::{env, fs, io, thread};

use hadoop_ipc::client::{Client, ClientOptions, Target};
use hadoop_ipc::net::{connect_within, is_local_address, listen, resolve};
use hadoop_ipc::server::ServerOptions;
use hadoop_proto::common::GetProtocolVersionsRequestProto;
use tokio::net::TcpStream;
use tokio::time::{sleep, timeout};

use crate::server::{NAME, start};

/// Set in the process that runs in the private network namespace.
const INSIDE: &str = "HADOOP_IPC_TEST_OF_NAMES";
/// Sets up the network and the resolver's files, then executes the command.
const ENTER: &str = r#"ip link set lo up && mount --bind "$1/resolv.conf" /etc/resolv.conf &&
    mount --bind "$1/nsswitch.conf" /etc/nsswitch.conf && shift && exec "$@""#;

const SILENT: Ipv4Addr = Ipv4Addr::new(127, 0, 0, 52);
const ANSWERING: Ipv4Addr = Ipv4Addr::new(127, 0, 0, 53);
/// The time after which the system resolver queries the next DNS server.
const NEXT_SERVER: Duration = Duration::from_secs(2);
/// The timeout of a call, which is shorter than `NEXT_SERVER`.
const CALL_TIMEOUT: Duration = Duration::from_millis(1500);

/// The dead address of the server, and the live one.
const ADDRESSES: [[u8; 4]; 2] = [[127, 0, 0, 2], [127, 0, 0, 1]];

/// Answers a query for the addresses of any name: those of the server if they may be IPv4.
fn answer_to(query: &[u8]) -> Vec<u8> {
    const HEADER: usize = 12;
    let name = query[HEADER..].iter().position(|byte| *byte == 0).unwrap();
    let question = &query[HEADER..HEADER + name + 5];
    let is_ipv4 = question[name + 1..name + 3] == [0, 1];
    let answers = if is_ipv4 { &ADDRESSES[..] } else { &[] };
    let count = u8::try_from(answers.len()).unwrap();
    let mut answer = [&query[..2], &[0x81, 0x80, 0, 1, 0, count, 0, 0, 0, 0], question].concat();
    for address in answers {
        // The name of the question, A, IN, to be kept for 0 s, 4 bytes.
        answer.extend([0xc0, 12, 0, 1, 0, 1, 0, 0, 0, 0, 0, 4]);
        answer.extend(address);
    }
    answer
}

/// Replies to queries until the name `last` is queried, and then stops replying.
fn serve_names(socket: UdpSocket, last: &'static str) {
    let mut query = [0; 512];
    while let Ok((length, client)) = socket.recv_from(&mut query) {
        if query[..length].windows(last.len()).any(|part| part == last.as_bytes()) {
            return thread::sleep(Duration::from_secs(600));
        }
        socket.send_to(&answer_to(&query[..length]), client).unwrap();
    }
}

fn start_again(test: &str, sources: &str) {
    let dir = tempfile::tempdir().unwrap();
    let timeout = NEXT_SERVER.as_secs();
    let text = format!(
        "nameserver {SILENT}\nnameserver {ANSWERING}\noptions timeout:{timeout} attempts:1\n"
    );
    fs::write(dir.path().join("resolv.conf"), text).unwrap();
    fs::write(dir.path().join("nsswitch.conf"), format!("hosts: {sources}\n")).unwrap();
    let mut command = Command::new("unshare");
    command.args(["--net", "--mount"]);
    if !rustix::process::geteuid().is_root() {
        command.arg("--map-root-user");
    }
    command.args(["--", "sh", "-c", ENTER, "enter"]).arg(dir.path());
    command.arg(env::current_exe().unwrap()).args([
        test,
        "--exact",
        "--include-ignored",
        "--nocapture",
    ]);
    assert!(command.env(INSIDE, "1").status().unwrap().success(), "hosts: {sources}");
}

#[test]
#[ignore = "needs a network namespace: `scripts/test all`"]
fn a_foreign_address_is_not_local_even_if_it_can_be_bound() {
    if env::var_os(INSIDE).is_none() {
        return start_again(
            "names::a_foreign_address_is_not_local_even_if_it_can_be_bound",
            "files",
        );
    }
    let script = "ip address add 10.9.0.1/32 dev lo && ip route add 10.9.0.0/24 dev lo";
    assert!(Command::new("sh").args(["-c", script]).status().unwrap().success());
    fs::write("/proc/sys/net/ipv4/ip_nonlocal_bind", "1").unwrap();
    UdpSocket::bind("10.9.0.2:0").unwrap();
    assert!(!is_local_address([10, 9, 0, 2].into()));
    assert!(is_local_address([10, 9, 0, 1].into()));
}

#[tokio::test]
#[ignore = "needs a network namespace: `scripts/test all`"]
async fn a_call_does_not_wait_for_its_name_servers_or_a_dead_address() {
    if env::var_os(INSIDE).is_none() {
        return start_again(
            "names::a_call_does_not_wait_for_its_name_servers_or_a_dead_address",
            "files dns",
        );
    }
    let _silent = UdpSocket::bind((SILENT, 53)).unwrap();
    let answering = UdpSocket::bind((ANSWERING, 53)).unwrap();
    thread::spawn(move || serve_names(answering, "last"));
    let server = start(ServerOptions::default()).await;
    let port = server.address.port();
    let dead = SocketAddr::from((ADDRESSES[0], port));
    let _full = listen(dead, 0, true).unwrap();
    let mut queued = Vec::new();
    while let Ok(stream) = timeout(Duration::from_millis(200), TcpStream::connect(dead)).await {
        queued.push(stream.unwrap());
    }

    let options = ClientOptions::new(NAME, 1, Some("hdfs".into()));
    let client = Client::new(Target::new("server.test", port), options);
    let call = async || {
        let request = GetProtocolVersionsRequestProto { protocol: "hello".into() };
        let begun = Instant::now();
        let answer = client.call_within(CALL_TIMEOUT, "echo", &request).await;
        let answer: GetProtocolVersionsRequestProto = answer.unwrap();
        assert_eq!(answer.protocol, "hello");
        begun.elapsed()
    };
    assert!(call().await >= NEXT_SERVER);
    assert_eq!(client.peer().await, Some(server.address));

    // The second DNS server fails too.
    let error = resolve("last.test", port).await.unwrap_err().to_string();
    assert!(error.starts_with("cannot resolve last.test: "), "{error}");
    client.disconnect().await;
    assert!(call().await < NEXT_SERVER);
    assert!(connect_within(CALL_TIMEOUT, "server.test", port).await.is_ok());
}

/// The response codes of DNS.
const NOERROR: u8 = 0;
const SERVFAIL: u8 = 2;
const NXDOMAIN: u8 = 3;

/// Replies to every query with this response code.
fn serve_code(socket: &UdpSocket, code: &AtomicU8) {
    let mut query = [0; 512];
    while let Ok((length, client)) = socket.recv_from(&mut query) {
        let reply = match code.load(Ordering::SeqCst) {
            NOERROR => answer_to(&query[..length]),
            code => [&query[..2], &[0x81, 0x80 | code], &query[4..length]].concat(),
        };
        socket.send_to(&reply, client).unwrap();
    }
}

#[tokio::test]
#[ignore = "needs a network namespace: `scripts/test all`"]
async fn an_address_survives_a_failure_of_dns_but_not_the_deletion_of_its_name() {
    static CODE: AtomicU8 = AtomicU8::new(NOERROR);
    if env::var_os(INSIDE).is_none() {
        let test = "names::an_address_survives_a_failure_of_dns_but_not_the_deletion_of_its_name";
        start_again(test, "files dns");
        // With a source after `dns`, glibc reports a failure of DNS as "no such name".
        return start_again(test, "dns files");
    }
    let answering = UdpSocket::bind((ANSWERING, 53)).unwrap();
    thread::spawn(move || serve_code(&answering, &CODE));
    let addresses = resolve("server.test", 22).await.unwrap();

    CODE.store(SERVFAIL, Ordering::SeqCst);
    assert_eq!(resolve("server.test", 22).await.unwrap(), addresses);

    CODE.store(NXDOMAIN, Ordering::SeqCst);
    // After a failure, the resolver returns the known address without waiting for the next reply.
    let forgotten = timeout(Duration::from_secs(60), async {
        loop {
            match resolve("server.test", 22).await {
                Ok(_) => sleep(Duration::from_millis(10)).await,
                Err(error) => break error,
            }
        }
    });
    assert_eq!(forgotten.await.unwrap().kind(), io::ErrorKind::NotFound);

    CODE.store(NOERROR, Ordering::SeqCst);
    assert_eq!(resolve("server.test", 22).await.unwrap(), addresses);
}
