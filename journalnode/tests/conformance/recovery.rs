//! `acceptRecovery` with a peer that answers correctly, badly or not at all.

use std::time::Duration;

use md5::{Digest, Md5};
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::{TcpListener, TcpStream},
    sync::oneshot,
    task::JoinHandle,
};

use super::served::*;

const HTTP_FAILED: &str = "org.apache.hadoop.hdfs.server.common.HttpGetFailedException";

/// Much shorter than the timeout of a segment download.
const SOON: Duration = Duration::from_secs(10);

/// Transactions 1 to 3 are written, and a new writer recovers them in epoch 2.
async fn recovering() -> Served {
    recovering_with(&[]).await
}

async fn recovering_with(settings: &[(&str, &str)]) -> Served {
    let served = Served::with_writer_and(settings).await;
    served.start_segment(1).await.unwrap();
    served.write(1, 1, 3).await.unwrap();
    served.new_epoch(2).await.unwrap();
    served
}

/// Asserts that a failed recovery left nothing behind.
async fn assert_unchanged(served: &Served) {
    assert_eq!(served.segments(), [in_progress(1)]);
    assert!(names(&served.file("paxos")).is_empty());
    let prepared = served.prepare(1).await.unwrap();
    assert_eq!(prepared.segment_state.unwrap().end_tx_id, 3);
    assert_eq!(prepared.accepted_in_epoch, None);
}

#[tokio::test(flavor = "multi_thread")]
async fn jn_089_the_free_space_reserve_does_not_block_a_recovery() {
    let reserve = ("dfs.journalnode.free-space.reserve.bytes", "1000000g");
    let served = Served::with_writer_and(&[reserve]).await;
    let mut padded = segment(1, 3);
    padded.resize(1 << 20, 0xff);
    let peer = Peer::answering(segment_answer(&padded)).await;
    served.accept((1, 3), &peer.url).await.unwrap();
    assert!(served.read(&in_progress(1)) == padded);
    served.finalize(1, 3).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn jn_090_a_peer_that_refuses_changes_nothing() {
    let served = recovering().await;
    for status in ["404 Not Found", "403 Forbidden", "500 Server Error", "204 No Content"] {
        let peer = Peer::answering(answer(status, &[("Content-Length", "0")], b"")).await;
        let code = format!("failed with status code {}", &status[..3]);
        assert_refused(served.accept((1, 5), &peer.url).await, HTTP_FAILED, &code);
        assert_unchanged(&served).await;
    }
}

/// Stricter than JN-091: Hadoop's JournalNode would accept a different segment.
#[tokio::test(flavor = "multi_thread")]
async fn jn_091_a_body_that_is_not_the_segment_changes_nothing() {
    let body = segment(1, 5);
    let length = body.len().to_string();
    let longer = (body.len() + 1).to_string();
    let length = ("Content-Length", length.as_str());
    let md5 = ("X-MD5-Digest", "00000000000000000000000000000000");
    let served = recovering().await;
    for (what, bytes, text) in [
        ("short", answer("200 OK", &[("Content-Length", &longer)], &body), "received length"),
        ("no length", answer("200 OK", &[], &body), "Content-Length"),
        (
            "chunked",
            answer("200 OK", &[("Transfer-Encoding", "chunked")], b"1\r\nx\r\n0\r\n\r\n"),
            "Content-Length",
        ),
        ("digest", answer("200 OK", &[length, md5], &body), "digest"),
        ("other segment", segment_answer(&segment(1, 4)), "instead of 5"),
        ("header only", segment_answer(&HEADER), "instead of 5"),
        ("junk", segment_answer(&[0xff; 100]), "instead of 5"),
        ("nothing", segment_answer(b""), ""),
    ] {
        let peer = Peer::answering(bytes).await;
        let answer = served.accept((1, 5), &peer.url).await;
        println!("{what}");
        assert_refused(answer, IO, text);
        assert_unchanged(&served).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn jn_089_jn_091_a_longer_segment_is_fetched_and_replaces_the_local_one() {
    let served = recovering().await;
    let body = segment(1, 5);
    let digest = Md5::digest(&body).iter().map(|byte| format!("{byte:02x}")).collect::<String>();
    let length = body.len().to_string();
    let headers = [("Content-Length", length.as_str()), ("X-MD5-Digest", &digest)];
    let peer = Peer::answering(answer("200 OK", &headers, &body)).await;
    served.accept((1, 5), &peer.url).await.unwrap();
    assert_eq!(served.segments(), [in_progress(1)]);
    assert_eq!(served.read(&in_progress(1)), body);
}

#[tokio::test(flavor = "multi_thread")]
async fn jn_091_anything_but_http_is_refused() {
    let served = recovering().await;
    for junk in [&b""[..], b"hello\r\n\r\n", b"HTTP/1.1 abc\r\n\r\n", &[0xff; 64]] {
        let peer = Peer::answering(junk.to_vec()).await;
        assert!(served.accept((1, 5), &peer.url).await.is_err());
        assert_unchanged(&served).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn jn_025_readers_do_not_wait_for_a_recovery_that_hangs() {
    let served = recovering_with(&[TAILED]).await;
    let mut peer = Peer::hanging().await;
    let url = peer.url.clone();
    let hanging = served.accept((1, 5), &url);
    let reading = async {
        (&mut peer.asked).await.unwrap();
        assert_eq!(served.manifest(1, true).await.manifest.logs.len(), 1);
        // The recovery may still replace the old writer's edits.
        let refusal = served.edits_from(1, 9).await.unwrap_err().to_string();
        assert!(refusal.contains("Cache is empty"), "{refusal}");
    };
    tokio::select! {
        _ = hanging => panic!("it should hang"),
        read = tokio::time::timeout(SOON, reading) => read.unwrap(),
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_download_from_an_unresponsive_peer_times_out() {
    let served = recovering_with(&[("dfs.image.transfer.timeout", "100")]).await;
    let peer = Peer::hanging().await;
    let answer = served.accept((1, 5), &peer.url).await;
    assert_refused(answer, "java.net.SocketTimeoutException", "dfs.image.transfer.timeout");
    assert_unchanged(&served).await;
}

/// Longer than any test.
const FOREVER: Duration = Duration::from_secs(600);

/// An HTTP server that gives one fixed answer.
struct Peer {
    url: String,
    /// Completes when a request has arrived.
    asked: oneshot::Receiver<()>,
    serving: JoinHandle<()>,
}

impl Peer {
    /// Answers with these bytes and hangs up.
    async fn answering(answer: Vec<u8>) -> Self {
        Self::start(Some(answer)).await
    }

    /// Reads the request and never answers.
    async fn hanging() -> Self {
        Self::start(None).await
    }

    async fn start(answer: Option<Vec<u8>>) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}/getJournal?jid=j", listener.local_addr().unwrap());
        let (tell, asked) = oneshot::channel();
        let serving = tokio::spawn(async move {
            let (mut stream, _) = listener.accept().await.unwrap();
            read_request(&mut stream).await;
            let _ = tell.send(());
            match answer {
                Some(answer) => stream.write_all(&answer).await.unwrap(),
                None => tokio::time::sleep(FOREVER).await,
            }
        });
        Self { url, asked, serving }
    }
}

impl Drop for Peer {
    fn drop(&mut self) {
        self.serving.abort();
    }
}

async fn read_request(stream: &mut TcpStream) {
    let mut request = Vec::new();
    while !request.ends_with(b"\r\n\r\n") {
        request.push(stream.read_u8().await.unwrap());
    }
}

/// An answer with these headers besides the status line.
fn answer(status: &str, headers: &[(&str, &str)], body: &[u8]) -> Vec<u8> {
    let mut head = format!("HTTP/1.1 {status}\r\nConnection: close\r\n");
    for (name, value) in headers {
        head += &format!("{name}: {value}\r\n");
    }
    [head.as_bytes(), b"\r\n", body].concat()
}

/// The answer of a JournalNode that sends a segment.
fn segment_answer(body: &[u8]) -> Vec<u8> {
    answer("200 OK", &[("Content-Length", &body.len().to_string())], body)
}

/// The first block holds the header, and the third block holds the end of the log.
#[tokio::test(flavor = "multi_thread")]
async fn a_corrupt_copy_requires_every_edit_that_the_node_has_acknowledged() {
    futures_util::future::join_all([0, 4096, 8192].map(async |block| {
        let mut served = Served::with_writer().await;
        served.start_segment(1).await.unwrap();
        served.write(1, 1, 400).await.unwrap();
        served.write(1, 401, 1).await.unwrap();
        served.heartbeat(served.info_committed(400)).await.unwrap();
        let mut content = served.read(&in_progress(1));
        content[block..block + 4096].fill(0);
        std::fs::write(served.file(&in_progress(1)), content).unwrap();
        served.restart().await;
        // Neither a failed recovery nor another restart may remove the evidence.
        served.new_epoch(2).await.unwrap();
        served.accept((1, 401), "http://127.0.0.1:1/").await.unwrap_err();
        served.restart().await;

        assert_eq!(served.new_epoch(3).await.unwrap(), Some(1), "{block}");
        let prepared = served.prepare(1).await.unwrap();
        assert_eq!(prepared.last_committed_tx_id, Some(401), "{block}");
        assert!(prepared.segment_state.unwrap().end_tx_id < 400, "{block}");
    }))
    .await;
}
