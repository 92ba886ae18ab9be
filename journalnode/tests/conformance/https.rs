//! JN-130: the port with TLS, and segments that travel over it from one node to the other.

use std::fs;

use super::served::*;
use super::support::{Authority, Vouched};

/// A node with the HTTPS port only, unless the settings say otherwise.
async fn serving(vouched: &Vouched, more: &[(&str, &str)]) -> Served {
    let own = vouched.https();
    let mut settings = vec![("dfs.http.policy", "HTTPS_ONLY")];
    settings.extend(own.iter().map(|(key, value)| (*key, value.as_str())));
    settings.extend(more);
    Served::with_writer_and(&settings).await
}

/// The URL of the segment that starts with 1.
async fn segment_url(served: &Served, host: &str) -> String {
    let from_url = served.state().await.from_url.unwrap();
    let base = from_url.replace("127.0.0.1", host);
    format!("{base}/getJournal?jid={J}&segmentTxId=1")
}

#[tokio::test(flavor = "multi_thread")]
async fn jn_130_peers_get_the_https_port_and_fetch_from_it() {
    let authority = Authority::new();
    let source = serving(&authority.vouch_for("one"), &[]).await;
    source.segment(1, 3).await;
    let state = source.state().await;
    let url = state.from_url.unwrap();
    assert_eq!(url, format!("https://127.0.0.1:{}", source.http_port()));
    assert_eq!(state.http_port, u32::from(source.http_port()));

    let target = serving(&authority.vouch_for("other"), &[]).await;
    target.accept((1, 3), &segment_url(&source, "127.0.0.1").await).await.unwrap();
    assert_eq!(target.read(&in_progress(1)), source.read(&finalized(1, 3)));
}

#[tokio::test(flavor = "multi_thread")]
async fn jn_130_with_both_ports_peers_get_the_http_port() {
    let authority = Authority::new();
    let vouched = authority.vouch_for("one");
    let served = serving(&vouched, &[("dfs.http.policy", "HTTP_AND_HTTPS")]).await;
    let url = served.state().await.from_url.unwrap();
    assert_eq!(url, format!("http://127.0.0.1:{}", served.http_port()));
    let shown = vouched.page(&format!("{url}/conf?name=dfs.journalnode.https-address")).await;
    let shown = shown.unwrap();
    let (_, port) = shown.split_once("<value>127.0.0.1:").unwrap();
    let port: u16 = port.split_once('<').unwrap().0.parse().unwrap();
    assert!(port != 0 && port != served.http_port());
}

#[tokio::test(flavor = "multi_thread")]
async fn an_unverifiable_peer_is_not_fetched_from() {
    let (authority, other) = (Authority::new(), Authority::new());
    let target = serving(&authority.vouch_for("target"), &[]).await;
    for (stranger, text) in [
        (other.vouch_for("stranger"), "invalid peer certificate"),
        (authority.vouch("named", "/CN=jn7", "subjectAltName=DNS:jn8"), "not valid for name"),
    ] {
        let source = serving(&stranger, &[]).await;
        source.segment(1, 3).await;
        let answer = target.accept((1, 3), &segment_url(&source, "127.0.0.1").await).await;
        assert_refused(answer, "java.net.ConnectException", text);
    }
}

/// By default `keytool` puts the host only into the common name.
#[tokio::test(flavor = "multi_thread")]
async fn a_host_may_be_named_by_the_common_name_alone() {
    let authority = Authority::new();
    let named = authority.vouch("named", "/CN=localhost", "keyUsage=digitalSignature");
    let source = serving(&named, &[]).await;
    source.segment(1, 3).await;
    let target = serving(&authority.vouch_for("target"), &[]).await;
    target.accept((1, 3), &segment_url(&source, "localhost").await).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn callers_need_a_certificate_where_the_configuration_says_so() {
    let (authority, other) = (Authority::new(), Authority::new());
    let vouched = authority.vouch_for("one");
    let served = serving(&vouched, &[("dfs.client.https.need-auth", "true")]).await;
    let url = format!("{}/live", served.state().await.from_url.unwrap());
    assert!(vouched.page(&url).await.is_ok());
    let stranger = Vouched { authority: vouched.authority.clone(), ..other.vouch_for("stranger") };
    assert!(stranger.page(&url).await.is_err());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_renewed_certificate_is_presented_without_a_restart() {
    let (authority, next) = (Authority::new(), Authority::new());
    let vouched = authority.vouch_for("one");
    let at_once = ("ssl.{0}.stores.reload.interval", "1");
    let served = serving(&vouched, &[at_once]).await;
    let url = format!("{}/live", served.state().await.from_url.unwrap());
    assert!(vouched.page(&url).await.is_ok());
    let renewed = next.vouch_for("one");
    assert!(renewed.page(&url).await.unwrap_err().contains("invalid peer certificate"));
    fs::copy(&renewed.certificate, &vouched.certificate).unwrap();
    // A certificate without its key is not used: the node keeps the previous pair.
    assert!(renewed.page(&url).await.is_err());
    fs::copy(&renewed.key, &vouched.key).unwrap();
    assert!(renewed.page(&url).await.is_ok());
}
