use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use hadoop_ipc::net::{TcpStream, connect_within};
use hadoop_process::task;
use http_body_util::{BodyExt, Empty, Limited};
use hyper::body::{Bytes, Incoming};
use hyper::header::{ACCEPT, AUTHORIZATION, HeaderMap, HeaderValue, RANGE};
use hyper::http::uri::Scheme;
use hyper::rt::Executor;
use hyper::{Request, Response, StatusCode, Uri};
use hyper_util::client::legacy::Client;
use hyper_util::client::legacy::connect::{Connected, Connection};
use hyper_util::rt::{TokioExecutor, TokioIo};
use parking_lot::Mutex;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::task::spawn_blocking;
use tokio::time::timeout;
use tower_service::Service;
use tracing::debug;

use super::{ClientLogin, ClientTls, Credentials};

/// An HTTP and HTTPS client for other nodes. By default, each request uses a new connection.
#[derive(Debug)]
pub struct HttpClient {
    client: Client<Connector, Empty<Bytes>>,
    tls: ClientTls,
    introduction: Option<Arc<dyn ClientLogin>>,
    io_timeout: Duration,
}

/// The maximum size of a page, in bytes.
const PAGE_LIMIT_BYTES: usize = 16 << 20;

/// How long an idle connection may be reused. Servers keep an idle connection open for longer, so
/// that a request does not meet a connection that is being closed.
const IDLE_CONNECTION_TTL: Duration = Duration::from_secs(1);

impl HttpClient {
    /// Creates a client. `io_timeout` applies to connecting, to the TLS handshake, and to the whole
    /// request in `page`.
    pub fn new(io_timeout: Duration, credentials: &Credentials) -> Self {
        let Credentials { tls, introduction } = credentials.clone();
        let client = Client::builder(TokioExecutor::new())
            .pool_max_idle_per_host(0)
            .build(Connector { io_timeout, tls: tls.clone(), opened: Arc::default() });
        Self { client, tls, introduction, io_timeout }
    }

    /// Like [`Self::new`], but requests that follow each other closely share a connection.
    pub fn with_keep_alive(io_timeout: Duration, credentials: &Credentials) -> Self {
        let Credentials { tls, introduction } = credentials.clone();
        let client = Client::builder(TokioExecutor::new())
            .pool_idle_timeout(IDLE_CONNECTION_TTL)
            .build(Connector { io_timeout, tls: tls.clone(), opened: Arc::default() });
        Self { client, tls, introduction, io_timeout }
    }

    /// Creates a client without credentials for one request over a plain connection that is already
    /// open. The caller can then handle a failure to connect apart from the request.
    pub fn over(stream: TcpStream, io_timeout: Duration) -> Self {
        let tls = ClientTls::default();
        let opened = Arc::new(Mutex::new(Some(stream)));
        let client = Client::builder(TaskExecutor).pool_max_idle_per_host(0).build(Connector {
            io_timeout,
            tls: tls.clone(),
            opened,
        });
        Self { client, tls, introduction: None, io_timeout }
    }

    pub(crate) fn is_anonymous(&self) -> bool {
        self.introduction.is_none()
    }

    /// Sends a GET request and returns the response, whatever its status.
    pub async fn get(&self, url: Uri) -> io::Result<Response<Incoming>> {
        self.get_from(url, 0).await
    }

    /// Requests the content starting at `first_byte`. A server without support for ranges responds
    /// with 200 and the whole content.
    pub async fn get_from(&self, url: Uri, first_byte: u64) -> io::Result<Response<Incoming>> {
        let mut headers = HeaderMap::new();
        if first_byte > 0 {
            let range = format!("bytes={first_byte}-").try_into().map_err(io::Error::other)?;
            headers.insert(RANGE, range);
        }
        self.get_with(url, headers).await
    }

    async fn get_with(&self, url: Uri, headers: HeaderMap) -> io::Result<Response<Incoming>> {
        let request = match &self.introduction {
            Some(introduction) => authenticated(url, Arc::clone(introduction)).await,
            None => Request::get(url).body(Empty::new()),
        };
        let mut request = request.map_err(io::Error::other)?;
        request.headers_mut().extend(headers);
        let answer = self.client.request(request).await;
        answer.map_err(|error| io::Error::other(causes(&error)))
    }

    /// Downloads a small page. The client's timeout applies to the whole request.
    pub async fn page(&self, url: &str) -> io::Result<Bytes> {
        self.page_with(url, HeaderMap::new()).await
    }

    /// Downloads a small page that the server offers in several formats, and requests JSON.
    pub(crate) async fn json_page(&self, url: &str) -> io::Result<Bytes> {
        let json = HeaderValue::from_static("application/json");
        self.page_with(url, HeaderMap::from_iter([(ACCEPT, json)])).await
    }

    /// Like [`Self::page`], with additional request headers.
    pub(crate) async fn page_with(&self, url: &str, headers: HeaderMap) -> io::Result<Bytes> {
        if url.starts_with("https:") {
            // Load the local keystores first, so that loading does not count against the request
            // timeout.
            self.tls.check().await.map_err(io::Error::other)?;
        }
        let page = async {
            let response = self.get_with(url.parse().map_err(io::Error::other)?, headers).await?;
            if response.status() != StatusCode::OK {
                let kind = match response.status() {
                    StatusCode::UNAUTHORIZED | StatusCode::FORBIDDEN => {
                        io::ErrorKind::PermissionDenied
                    }
                    _ => io::ErrorKind::Other,
                };
                return Err(io::Error::new(kind, response.status().to_string()));
            }
            let body = Limited::new(response.into_body(), PAGE_LIMIT_BYTES).collect().await;
            Ok(body.map_err(io::Error::other)?.to_bytes())
        };
        let late = |_| {
            let why = format!("no response within {:?}", self.io_timeout);
            io::Error::new(io::ErrorKind::TimedOut, why)
        };
        timeout(self.io_timeout, page).await.map_err(late).flatten()
    }
}

/// Sends both the user name and a SPNEGO token with the first request. Hadoop's client negotiates
/// first, and therefore needs two requests.
async fn authenticated(
    url: Uri,
    introduction: Arc<dyn ClientLogin>,
) -> hyper::http::Result<Request<Empty<Bytes>>> {
    let host = url.host().unwrap_or_default().to_owned();
    let request = Request::get(with_user(&url, introduction.user()));
    let token = spawn_blocking(move || introduction.token(&host)).await;
    let request = match token.unwrap_or_else(|panic| Err(panic.to_string())) {
        Ok(token) => request.header(AUTHORIZATION, format!("Negotiate {}", STANDARD.encode(token))),
        Err(reason) => {
            // A missing service ticket is normal if the servers accept a plain user name, because
            // the realm may have no principals for those servers.
            debug!("cannot obtain a Kerberos service ticket for {url}: {reason}");
            request
        }
    };
    request.body(Empty::new())
}

fn with_user(url: &Uri, user: &str) -> String {
    let separator = if url.query().is_some() { '&' } else { '?' };
    let user: String = url::form_urlencoded::byte_serialize(user.as_bytes()).collect();
    format!("{url}{separator}user.name={user}")
}

/// Returns an error's message together with its causes, because hyper's own message says only
/// "client error (Connect)".
pub fn causes(error: &dyn std::error::Error) -> String {
    let chain = std::iter::successors(Some(error), |error| error.source());
    chain.map(ToString::to_string).collect::<Vec<_>>().join(": ")
}

/// Returns the innermost cause of an error, which the messages of hyper and tonic omit.
pub fn root_cause<'a>(
    mut error: &'a (dyn std::error::Error + 'static),
) -> &'a (dyn std::error::Error + 'static) {
    while let Some(source) = error.source() {
        error = source;
    }
    error
}

const HTTP_PORT: u16 = 80;

const HTTPS_PORT: u16 = 443;

/// Connects to the host of a URL through the socket layer that the RPC client uses.
#[derive(Clone, derive_more::Debug)]
struct Connector {
    io_timeout: Duration,
    tls: ClientTls,
    /// The connection for the first request, if the caller has opened it.
    #[debug(skip)]
    opened: Arc<Mutex<Option<TcpStream>>>,
}

/// Runs a connection as a task that a simulation suspends and kills together with its process.
#[derive(Clone, Copy)]
struct TaskExecutor;

impl<F: Future<Output = ()> + Send + 'static> Executor<F> for TaskExecutor {
    fn execute(&self, connection: F) {
        task::spawn(connection);
    }
}

/// An HTTP connection, with or without TLS.
trait Stream: AsyncRead + AsyncWrite + Unpin + Send {}

impl<S: AsyncRead + AsyncWrite + Unpin + Send> Stream for S {}

impl Connection for Box<dyn Stream> {
    fn connected(&self) -> Connected {
        Connected::new()
    }
}

impl Service<Uri> for Connector {
    type Response = TokioIo<Box<dyn Stream>>;
    type Error = io::Error;
    type Future = Pin<Box<dyn Future<Output = io::Result<Self::Response>> + Send>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, uri: Uri) -> Self::Future {
        let Self { io_timeout, tls, opened } = self.clone();
        let opened = opened.lock().take();
        Box::pin(async move {
            let stream: Box<dyn Stream> = match opened {
                Some(stream) => Box::new(stream),
                None => open(&uri, &tls, io_timeout).await?,
            };
            Ok(TokioIo::new(stream))
        })
    }
}

async fn open(uri: &Uri, tls: &ClientTls, io_timeout: Duration) -> io::Result<Box<dyn Stream>> {
    // Strip the brackets that enclose an IPv6 address in a URL.
    let host = uri.host().unwrap_or_default().trim_matches(['[', ']']);
    if uri.scheme() != Some(&Scheme::HTTPS) {
        let port = uri.port_u16().unwrap_or(HTTP_PORT);
        return Ok(Box::new(connect_within(io_timeout, host, port).await?));
    }
    let stream = connect_within(io_timeout, host, uri.port_u16().unwrap_or(HTTPS_PORT)).await?;
    // Loading the local keystores does not count against the timeout.
    tls.check().await.map_err(io::Error::other)?;
    let stream = timeout(io_timeout, tls.connect(host, stream)).await;
    Ok(Box::new(stream.unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into()))?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_name_is_one_more_parameter() {
        let with = |url: &str| with_user(&url.parse().unwrap(), "a b");
        assert_eq!(with("https://jn1:8481/x?y=z"), "https://jn1:8481/x?y=z&user.name=a+b");
        assert_eq!(with("http://jn1:8480/x"), "http://jn1:8480/x?user.name=a+b");
    }
}
