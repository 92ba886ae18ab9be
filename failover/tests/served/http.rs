use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use failover::monitor::http::StatusServer;
use failover::namenode::{ThreadDump, ThreadDumpError};
use failover::rpc::Reports;
use failover::runtime::status::{ControllerStatus, Counters, StatusSource};
use failover::types::{Health, NameNodeId, ServiceState};
use futures_util::future::BoxFuture;
use hadoop_health::model::{ClusterInfo, ControllerReport};
use hadoop_health::overview::{Overview, Response};
use hadoop_health::poll_cache::PollCache;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::Instant;

use crate::{soon, target};

struct DisconnectedController;

impl StatusSource for DisconnectedController {
    fn status(&self) -> ControllerStatus {
        ControllerStatus {
            namenode: NameNodeId::new("ns1", "nn1"),
            elector: "INIT",
            in_election: false,
            paused: false,
            session: None,
            lock_owner: None,
            health: Health::NotResponding,
            health_reason: "connection refused".to_owned(),
            service_state: ServiceState::Initializing,
            reported_state: None,
            delay_remaining_seconds: 0.0,
            stuck_fencing: None,
            breadcrumb_age_seconds: None,
            failovers: Vec::new(),
            counters: Counters::default(),
        }
    }
}

async fn http_get(address: SocketAddr, path: &str) -> (String, String) {
    let mut stream = TcpStream::connect(address).await.unwrap();
    let request = format!("GET {path} HTTP/1.0\r\n\r\n");
    stream.write_all(request.as_bytes()).await.unwrap();
    let mut answer = String::new();
    stream.read_to_string(&mut answer).await.unwrap();
    let (head, body) = answer.split_once("\r\n\r\n").unwrap();
    (head.lines().next().unwrap().to_owned(), body.to_owned())
}

struct Paused;

impl StatusSource for Paused {
    fn status(&self) -> ControllerStatus {
        ControllerStatus {
            namenode: NameNodeId::new("nsd1907", "nn1"),
            paused: true,
            ..DisconnectedController.status()
        }
    }
}

/// A cluster without an active NameNode. Its state is unknown until it is polled.
#[derive(Default)]
struct Outage {
    shared: PollCache<Overview>,
    is_silent: bool,
}

impl Reports for Outage {
    fn last_report(&self) -> ControllerReport {
        ControllerReport::default()
    }

    fn overview(&self) -> BoxFuture<'_, Response> {
        let poll = async {
            if self.is_silent {
                std::future::pending::<()>().await;
            }
            let state = "../proto/health/src/overview/testdata/killed-under-a-pause.json";
            serde_json::from_slice::<Overview>(&std::fs::read(state).unwrap()).unwrap().judge()
        };
        Box::pin(async { Response::data(&*self.shared.read(poll).await) })
    }

    fn last_poll(&self) -> Option<Arc<ClusterInfo>> {
        self.shared.latest().map(|(overview, _)| Arc::new(ClusterInfo::from(&*overview)))
    }
}

async fn ask_first(outage: Outage, path: &str) -> (String, String) {
    let server = StatusServer::bind(SocketAddr::from(([127, 0, 0, 1], 0))).unwrap();
    let address = server.local_addr();
    tokio::spawn(server.showing(Arc::new(outage)).serve(Arc::new(Paused), std::future::pending()));
    soon(http_get(address, path)).await
}

#[tokio::test]
async fn the_first_probe_and_the_first_scrape_show_an_outage_during_a_pause() {
    let (status, body) = ask_first(Outage::default(), "/ready").await;
    assert!(status.contains("503") && body.contains("No NameNode is active."), "{status} {body}");
    let (_, metrics) = ask_first(Outage::default(), "/metrics").await;
    assert!(metrics.contains("zkfc_active_namenodes{nameservice=\"nsd1907\"} 0\n"), "{metrics}");
}

#[tokio::test]
async fn unresponsive_cluster_does_not_block_a_scrape() {
    let (_, metrics) = ask_first(Outage { is_silent: true, ..Outage::default() }, "/metrics").await;
    assert!(
        metrics.contains("zkfc_elector_state") && !metrics.contains("zkfc_verdict"),
        "{metrics}"
    );
}

#[tokio::test]
async fn idle_connections_do_not_delay_health_checks() {
    let server = StatusServer::bind(SocketAddr::from(([127, 0, 0, 1], 0))).unwrap();
    let address = server.local_addr();
    tokio::spawn(server.serve(Arc::new(DisconnectedController), std::future::pending()));
    let mut idle = Vec::new();
    for _ in 0..64 {
        idle.push(TcpStream::connect(address).await.unwrap());
    }
    assert_eq!(soon(http_get(address, "/live")).await.1, "ok");
}

#[tokio::test]
async fn incomplete_requests_do_not_delay_health_checks() {
    let server = StatusServer::bind(SocketAddr::from(([127, 0, 0, 1], 0))).unwrap();
    let address = server.local_addr();
    tokio::spawn(server.serve(Arc::new(DisconnectedController), std::future::pending()));
    let mut stalled = Vec::new();
    for sent in ["GET /li", "GET /live HTTP/1.1\r\n\r\nGET /li"].repeat(70) {
        let mut stream = TcpStream::connect(address).await.unwrap();
        stream.write_all(sent.as_bytes()).await.unwrap();
        stalled.push(stream);
    }
    assert_eq!(soon(http_get(address, "/live")).await.1, "ok");
}

#[tokio::test]
async fn every_page_answers() {
    let server = StatusServer::bind(SocketAddr::from(([127, 0, 0, 1], 0))).unwrap();
    let address = server.local_addr();
    let (stop, stopped) = tokio::sync::oneshot::channel::<()>();
    let task = tokio::spawn(server.serve(Arc::new(DisconnectedController), async {
        let _ = stopped.await;
    }));
    let (line, body) = soon(http_get(address, "/live")).await;
    assert_eq!((line.as_str(), body.as_str()), ("HTTP/1.0 200 OK", "ok"));
    for path in ["/primary", "/replica", "/health"] {
        let (line, body) = soon(http_get(address, path)).await;
        assert!(line.contains("503") && body.contains(r#""role": "unavailable""#), "{line} {body}");
    }
    let (line, body) = soon(http_get(address, "/ready")).await;
    assert_eq!(line, "HTTP/1.0 503 Service Unavailable");
    assert!(body.contains("has no ZooKeeper session"), "{body}");
    let (line, body) = soon(http_get(address, "/status")).await;
    assert_eq!(line, "HTTP/1.0 200 OK");
    let status: serde_json::Value = serde_json::from_str(&body).unwrap();
    assert_eq!(status["namenode"], "ns1/nn1");
    assert_eq!(status["health"], "SERVICE_NOT_RESPONDING");
    let (line, body) = soon(http_get(address, "/metrics")).await;
    assert_eq!(line, "HTTP/1.0 200 OK");
    assert!(body.contains("zkfc_session_connected 0\n"), "{body}");
    let (line, _) = soon(http_get(address, "/other")).await;
    assert_eq!(line, "HTTP/1.0 404 Not Found");
    stop.send(()).unwrap();
    soon(task).await.unwrap();
}

/// Starts a web server that reads one request, sends `answer` and closes the connection. If
/// `answer` is empty, the server hangs indefinitely.
async fn web_server(answer: Vec<u8>) -> SocketAddr {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    tokio::spawn(async move {
        let (mut stream, _) = listener.accept().await.unwrap();
        let mut request = vec![0; 4096];
        let read = stream.read(&mut request).await.unwrap();
        assert!(request[..read].starts_with(b"GET /stacks HTTP/1.1\r\n"));
        if answer.is_empty() {
            return std::future::pending().await;
        }
        // The client may have closed the connection.
        let _ = stream.write_all(&answer).await;
    });
    address
}

fn dump(address: SocketAddr, timeout: Duration) -> ThreadDump {
    ThreadDump { address: target(address), timeout }
}

#[tokio::test]
async fn fc_059_thread_dump_is_the_namenodes_response_body() {
    let answer = b"HTTP/1.1 200 OK\r\nContent-Length: 8\r\n\r\nThread 1".to_vec();
    let address = web_server(answer).await;
    let output = soon(dump(address, Duration::from_secs(5)).fetch()).await.unwrap();
    assert_eq!(output, "Thread 1");
}

#[tokio::test]
async fn fc_059_thread_dump_from_a_hung_web_server_times_out() {
    let address = web_server(Vec::new()).await;
    let limit = Duration::from_millis(200);
    let begun = Instant::now();
    let error = soon(dump(address, limit).fetch()).await.unwrap_err();
    assert!(matches!(error, ThreadDumpError::TimedOut(_)), "{error}");
    assert!(begun.elapsed() >= limit && begun.elapsed() < limit * 5);
}

#[tokio::test]
async fn endless_thread_dump_is_truncated() {
    let head = b"HTTP/1.1 200 OK\r\n\r\n".to_vec();
    let address = web_server([head, vec![b'x'; 5 << 20]].concat()).await;
    let output = soon(dump(address, Duration::from_secs(5)).fetch()).await.unwrap();
    assert!(output.ends_with("x\n(truncated)"));
    assert!(output.len() < (4 << 20) + 100);
}

#[tokio::test]
async fn http_error_is_not_a_thread_dump() {
    let address = web_server(b"HTTP/1.1 403 Forbidden\r\n\r\n".to_vec()).await;
    let error = soon(dump(address, Duration::from_secs(5)).fetch()).await.unwrap_err();
    assert_eq!(error.to_string(), "the server responded with 403 Forbidden");
}

/// Hadoop 2 uses a different default HTTP port.
#[tokio::test]
async fn fc_059_the_dump_comes_from_the_address_where_something_listens() {
    let closed = "127.0.0.1:1".parse().unwrap();
    let (asked, was_asked) = tokio::sync::oneshot::channel();
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let open = listener.local_addr().unwrap();
    tokio::spawn(async move {
        listener.accept().await.unwrap();
        asked.send(()).unwrap();
    });
    let servers = [closed, open].map(|address| dump(address, Duration::from_secs(5)));
    soon(ThreadDump::log_first(&servers)).await;
    soon(was_asked).await.unwrap();
}
