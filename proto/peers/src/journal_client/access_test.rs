//! Tests whether a NameNode on this host could read from a JournalNode.

use std::time::Duration;

use hadoop_conf::HostPort;
use hadoop_ipc::net::connect_within;
use hadoop_process::logging::without_error_codes;
use http_body_util::{BodyExt, Limited};
use hyper::StatusCode;
use tokio::time::timeout;
use url::Url;

use super::JournalNodeClient;
use crate::poll_error::of_call;
use crate::state::{AccessResult, JournalAccess, PollErrorKind};
use crate::web::HttpClient;

/// The maximum size of an error page, in bytes.
const PAGE_LIMIT_BYTES: usize = 64 << 10;

/// Part of the message with which both kinds of JournalNode refuse another namespace.
const OTHER_NAMESPACE: &str = "This node has namespaceId";

/// The error for a web server that refuses the NameNodes on every host.
const NEEDS_LOGIN: &str = "its web server refuses anonymous requests, and a NameNode \
    logs in only with Kerberos; see hadoop.http.authentication.* in its site files";

/// A step that has failed before the web server responded.
type Failure = (AccessResult, String);

/// The result of a test.
struct Attempt {
    address: HostPort,
    /// The meaning of the web server's response. `NoDownload` means that it requires a login.
    response: Result<AccessResult, Failure>,
}

/// Takes the steps with which a standby reads a segment, but requests a segment that cannot exist.
/// `namespace` is the NameNode's `storageInfo` parameter, and `limit` applies to each step.
pub async fn test_access(
    node: &JournalNodeClient,
    http: &HttpClient,
    namespace: Option<&str>,
    limit: Duration,
) -> JournalAccess {
    attempt(node, http, namespace, limit).await.into()
}

/// Like [`test_access`], but returns only the failure that affects the NameNodes on every host: a
/// web server that requires a login.
pub(crate) async fn test_login(
    node: &JournalNodeClient,
    http: &HttpClient,
    limit: Duration,
) -> JournalAccess {
    let mut attempt = attempt(node, http, None, limit).await;
    if attempt.response != Ok(AccessResult::NoDownload) {
        attempt.response = Err((AccessResult::Unknown, "not tested".to_owned()));
    }
    attempt.into()
}

async fn attempt(
    node: &JournalNodeClient,
    http: &HttpClient,
    namespace: Option<&str>,
    limit: Duration,
) -> Attempt {
    let address = HostPort { host: node.target().host.clone(), port: node.target().port };
    let steps = async {
        let url = download_url(node, &address, namespace).await?;
        connect(&url, limit).await?;
        let response = timeout(limit, request(http, &url)).await;
        let result = response.unwrap_or_else(|_| Err("no response".to_owned()));
        result.map_err(|why| {
            (AccessResult::Unknown, format!("{}: {why}", url.origin().ascii_serialization()))
        })
    };
    let response = steps.await;
    Attempt { address, response }
}

impl From<Attempt> for JournalAccess {
    fn from(Attempt { address, response }: Attempt) -> Self {
        let (result, error) = match response {
            Ok(result @ AccessResult::OtherNamespace) => {
                (result, format!("{address} refuses the namespace on this host"))
            }
            Ok(result @ AccessResult::NoDownload) => (result, format!("{address}: {NEEDS_LOGIN}")),
            Ok(result) => (result, String::new()),
            Err(failure) => failure,
        };
        let error = without_error_codes(&error).into();
        Self { address: address.to_string().into(), result, error }
    }
}

async fn download_url(
    node: &JournalNodeClient,
    address: &HostPort,
    namespace: Option<&str>,
) -> Result<Url, Failure> {
    use PollErrorKind::{Refused, Silent, Unresolved};
    let state = node.state().await.map_err(|error| {
        let error = of_call(&error);
        let is_unreachable = matches!(error.kind, Refused | Silent | Unresolved);
        let result = if is_unreachable { AccessResult::NoRpc } else { AccessResult::Unknown };
        (result, format!("{address}: {error}"))
    })?;
    let web = node.web_address(state.from_url.as_deref(), state.http_port);
    let parameters = [("jid", node.journal_id()), ("segmentTxId", "0")];
    let parameters = parameters.into_iter().chain(namespace.map(|own| ("storageInfo", own)));
    Url::parse_with_params(&format!("{web}/getJournal"), parameters)
        .map_err(|error| (AccessResult::Unknown, format!("{web}: {error}")))
}

/// Connects separately, because only a network failure is certain to affect the NameNode too. This
/// process has its own TLS library, and may have other credentials.
async fn connect(url: &Url, limit: Duration) -> Result<(), Failure> {
    let host = url.host_str().unwrap_or_default();
    let port = url.port_or_known_default().unwrap_or_default();
    let connection = connect_within(limit, host.trim_matches(['[', ']']), port).await;
    let failure = |kind| (AccessResult::NoDownload, format!("{host}:{port}: {kind}"));
    connection.map(drop).map_err(|error| failure(error.kind()))
}

async fn request(http: &HttpClient, url: &Url) -> Result<AccessResult, String> {
    let uri = url.as_str().parse().map_err(|_| "invalid URL".to_owned())?;
    let response = http.get(uri).await.map_err(|error| error.to_string())?;
    let status = response.status();
    let body = Limited::new(response.into_body(), PAGE_LIMIT_BYTES).collect().await;
    let page = body.map(|body| body.to_bytes()).unwrap_or_default();
    match status {
        StatusCode::NOT_FOUND => Ok(AccessResult::Works),

        StatusCode::FORBIDDEN if String::from_utf8_lossy(&page).contains(OTHER_NAMESPACE) => {
            Ok(AccessResult::OtherNamespace)
        }
        StatusCode::UNAUTHORIZED | StatusCode::FORBIDDEN if http.is_anonymous() => {
            Ok(AccessResult::NoDownload)
        }
        other => Err(other.to_string()),
    }
}
