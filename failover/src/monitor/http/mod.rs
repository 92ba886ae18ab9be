//! The controller's HTTP endpoints for operators and monitoring: `/live`, `/ready`, `/metrics`,
//! `/status`, role-based health checks, and the cluster overview. Hadoop's ZKFC has no equivalent.
//! Unless an address is configured, the server listens only on the loopback interface.

mod metrics;
mod readiness;
mod role;

use std::net::SocketAddr;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;
use std::{fmt, io};

use axum::Router;
use axum::body::Body;
use axum::extract::{Request, State};
use axum::http::header::{CACHE_CONTROL, CONTENT_TYPE, X_CONTENT_TYPE_OPTIONS};
use axum::http::{Method, Response, StatusCode};
use axum::middleware::{Next, from_fn_with_state};
use axum::response::{IntoResponse, Redirect};
use axum::routing::get;
use hadoop_health::model::ClusterInfo;
use hadoop_health::overview;
use hadoop_ipc::kerberos::{Login, ticket_end_seconds};
use hadoop_ipc::net::{TcpListener, TcpStream, listen};
use hadoop_process::host::acceptor::{Acceptor, Overflow, Slot};
use hadoop_process::logging::without_error_codes;
use hadoop_security::{is_whitelisted, whitelist_entry_for};
use hyper::server::conn::http1;
use hyper::service::{Service, service_fn};
use hyper_util::rt::{TokioIo, TokioTimer};
use hyper_util::service::TowerToHyperService;
use readiness::Readiness;
use role::{ROLE_PATHS, Role};
use serde::Serialize;
use tokio::time::timeout;
use tracing::{debug, info};

use crate::rpc::Reports;
use crate::runtime::status::{ControllerStatus, StatusSource};
use crate::settings::{LOCAL_PAGES, OPEN_PAGES, STATUS_HTTP_ADDRESS};

/// The maximum number of connections waiting to be accepted.
const BACKLOG: u32 = 64;

/// The maximum number of concurrent connections, enough for monitoring and a few operators.
const MAX_CONNECTIONS: usize = 64;

/// The timeout for reading request headers, which is also the idle timeout between requests.
const IDLE_TIMEOUT: Duration = Duration::from_secs(30);

/// How long a connection may stay open while the server is at its connection limit. This is short
/// because a load balancer treats a late response as a dead NameNode.
const CONTENDED_SLOT_TIMEOUT: Duration = Duration::from_millis(500);

/// How long a probe or a scrape waits for a cluster poll. Kubernetes allows a probe one second.
const OVERVIEW_TIMEOUT: Duration = Duration::from_millis(500);

/// The maximum lifetime of a connection, so that a client that never reads cannot hold it forever.
const CONNECTION_TTL: Duration = Duration::from_secs(600);

/// The maximum size of the request line and headers, in bytes. This is the minimum that hyper
/// allows.
const MAX_HEADER_BYTES: usize = 8 << 10;

/// The HTTP server of a controller, bound and not yet serving.
pub struct StatusServer {
    listener: TcpListener,
    address: SocketAddr,
    /// The pages that other hosts may read; `None` allows all pages.
    for_others: Option<Vec<String>>,
    /// Whether callers on this host may read all pages, regardless of `for_others`.
    trusts_local_users: bool,
    reports: Option<Arc<dyn Reports>>,
    login: Option<Login>,
}

impl fmt::Debug for StatusServer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("StatusServer").field("address", &self.address).finish_non_exhaustive()
    }
}

impl StatusServer {
    /// Binds and listens.
    pub fn bind(address: SocketAddr) -> io::Result<Self> {
        let listener = listen(address, BACKLOG, true)?;
        let address = listener.local_addr()?;
        Ok(Self {
            listener,
            address,
            for_others: None,
            trusts_local_users: true,
            reports: None,
            login: None,
        })
    }

    /// Restricts other hosts to the given pages.
    #[must_use]
    pub(crate) fn open_to_others(self, pages: Vec<String>) -> Self {
        Self { for_others: Some(pages), ..self }
    }

    /// Restricts all callers to the given pages, including the callers on this host.
    #[must_use]
    pub(crate) fn serving_only(self, pages: Vec<String>) -> Self {
        Self { trusts_local_users: false, ..self.open_to_others(pages) }
    }

    /// Adds the overview page, and the metrics of fencing tests.
    #[must_use]
    pub fn showing(self, reports: Arc<dyn Reports>) -> Self {
        Self { reports: Some(reports), ..self }
    }

    /// Sets the Kerberos login whose ticket expiry is exported as a metric. Without a login, the
    /// metric is 0.
    #[must_use]
    pub fn logged_in(self, login: Option<Login>) -> Self {
        Self { login, ..self }
    }

    /// Returns the address on which the server listens.
    pub fn local_addr(&self) -> SocketAddr {
        self.address
    }

    /// Serves until `shutdown`, then closes all connections. It does not wait for responses.
    pub async fn serve(self, source: Arc<dyn StatusSource>, shutdown: impl Future<Output = ()>) {
        self.serve_pages(Some(source), shutdown).await;
    }

    /// Like `serve`, but the controller is optional. Without a controller, only the pages added by
    /// [`Self::showing`] are served.
    pub(crate) async fn serve_pages(
        self,
        controller: Option<Arc<dyn StatusSource>>,
        shutdown: impl Future<Output = ()>,
    ) {
        info!("HTTP server listening on {}", self.address);
        let open =
            router(Source { controller, reports: self.reports.clone(), login: self.login.clone() });
        let pages = Arc::new(self.for_others.clone().unwrap_or_default());
        let allowed = AllowList { pages, trusts_local_users: self.trusts_local_users };
        let closed = open.clone().layer(from_fn_with_state(allowed, refuse_others));
        let serve = |stream, slot| {
            let is_served =
                self.for_others.is_none() || (self.trusts_local_users && self.is_own(&stream));
            serve_connection(stream, slot, if is_served { open.clone() } else { closed.clone() })
        };
        let acceptor = Acceptor::new("HTTP server", MAX_CONNECTIONS, Overflow::Wait);
        acceptor.run(|| self.listener.accept(), serve, shutdown).await;
    }

    /// Whether the caller is on this host.
    fn is_own(&self, stream: &TcpStream) -> bool {
        let peer = stream.peer_addr().map(|peer| peer.ip().to_canonical());
        peer.is_ok_and(|peer| peer.is_loopback() || peer == self.address.ip().to_canonical())
    }
}

async fn serve_connection(stream: TcpStream, slot: Slot, router: Router) {
    let has_request = AtomicBool::new(false);
    let router = TowerToHyperService::new(router);
    let service = service_fn(|request| {
        has_request.store(true, Relaxed);
        router.call(request)
    });
    let connection = http1::Builder::new()
        .timer(TokioTimer::new())
        .header_read_timeout(IDLE_TIMEOUT)
        .max_buf_size(MAX_HEADER_BYTES)
        .serve_connection(TokioIo::new(stream), service);
    let served = async {
        let mut connection = pin!(connection);
        tokio::select! {
            ended = connection.as_mut() => return ended,
            () = slot.wanted(CONTENDED_SLOT_TIMEOUT) => {}
        }
        // A graceful shutdown would wait for the rest of a connection's first request.
        if !has_request.load(Relaxed) {
            return Ok(());
        }
        connection.as_mut().graceful_shutdown();
        connection.await
    };
    match timeout(CONNECTION_TTL, served).await {
        Ok(Ok(())) => {}
        Ok(Err(error)) => debug!("HTTP connection ended: {error}"),
        Err(_) => debug!("closed an HTTP connection that reached its maximum lifetime"),
    }
}

const TEXT: &str = "text/plain;charset=utf-8";

const JSON: &str = "application/json;charset=utf-8";

const OPEN_METRICS: &str = "application/openmetrics-text; version=1.0.0; charset=utf-8";

#[derive(Clone)]
struct Source {
    controller: Option<Arc<dyn StatusSource>>,
    reports: Option<Arc<dyn Reports>>,
    login: Option<Login>,
}

impl Source {
    fn status(&self) -> Option<ControllerStatus> {
        self.controller.as_ref().map(|controller| controller.status())
    }

    /// Polls the nameservices whose metrics this process exports, and returns their overview. If
    /// the poll is slow, returns the previous overview.
    async fn refresh_overview(&self) -> Option<Arc<ClusterInfo>> {
        let reports = self.reports.as_ref()?;
        let collector = Arc::clone(reports);
        // Poll in a separate task, so that a late result is still cached for the next caller.
        let collected = tokio::spawn(async move { collector.poll_for_metrics().await });
        let _ = timeout(OVERVIEW_TIMEOUT, collected).await;
        reports.last_poll()
    }
}

/// Returns the routes of all pages.
fn router(source: Source) -> Router {
    let pages = Router::new()
        .route("/live", get(live))
        .route("/ready", get(ready))
        .route("/metrics", get(metrics_page));
    let pages = match source.controller {
        None => pages,
        Some(_) => ROLE_PATHS.into_iter().fold(
            pages.route("/status", get(status)),
            |pages, (path, roles)| {
                let answer = move |source| has_role(source, roles);
                // HAProxy checks with OPTIONS unless it is configured otherwise.
                pages.route(path, get(answer).options(answer))
            },
        ),
    };
    let pages = match source.reports {
        None => pages,
        Some(_) => pages
            .route("/", get(async || Redirect::to(overview::Response::PAGE_PATH)))
            .route(overview::Response::PAGE_PATH, get(async || shown(overview::Response::page())))
            .route(overview::Response::DATA_PATH, get(overview_data)),
    };
    pages.with_state(source)
}

/// The pages that untrusted callers may read.
#[derive(Clone)]
struct AllowList {
    pages: Arc<Vec<String>>,
    trusts_local_users: bool,
}

/// Rejects a request of an untrusted caller, unless the requested page is on the allow list.
async fn refuse_others(
    State(AllowList { pages, trusts_local_users }): State<AllowList>,
    request: Request,
    next: Next,
) -> Response<Body> {
    let path = request.uri().path();
    // The root only redirects to the overview page.
    let target = if path == "/" { overview::Response::PAGE_PATH } else { path };
    if is_whitelisted(&pages, path) || is_whitelisted(&pages, target) {
        return next.run(request).await;
    }
    let advice = whitelist_entry_for(target)
        .map(|entry| format!(" To allow access from all hosts, add {entry} to {OPEN_PAGES}."))
        .unwrap_or_default();
    let reason = "the cluster restricts access to its web pages and this port supports neither \
        Kerberos nor TLS";
    let text = match trusts_local_users {
        true => {
            format!("{path} is available only from the local host, because {reason}.{advice}\n")
        }
        false => format!(
            "{path} is closed, because {reason}. To open all pages to every user of this host, set \
             {STATUS_HTTP_ADDRESS} to {LOCAL_PAGES}.\n"
        ),
    };
    page(StatusCode::FORBIDDEN, TEXT, text)
}

/// Responds to `/live` with 200.
async fn live() -> Response<Body> {
    page(StatusCode::OK, TEXT, "ok".to_owned())
}

/// Responds to `/ready` with 200, or with 503 and the reasons.
async fn ready(State(source): State<Source>) -> Response<Body> {
    let status = source.status();
    // Only a paused controller and `observe` need the overview. Other probes must not poll any
    // server.
    let overview = match status.as_ref().is_none_or(|status| status.paused) {
        true => source.refresh_overview().await,
        false => None,
    };
    let readiness = match &status {
        Some(status) => Readiness::of_controller(status, overview.as_deref()),
        None => Readiness::of_observer(overview.as_deref()),
    };
    json(availability(readiness.ready), &readiness)
}

async fn has_role(State(source): State<Source>, roles: &[Role]) -> Response<Body> {
    let role = source.status().as_ref().map_or(Role::Unavailable, Role::from_status);
    json(availability(roles.contains(&role)), &role)
}

fn availability(is_available: bool) -> StatusCode {
    if is_available { StatusCode::OK } else { StatusCode::SERVICE_UNAVAILABLE }
}

async fn metrics_page(State(source): State<Source>, method: Method) -> Response<Body> {
    // The route also serves HEAD, which delivers no metrics.
    if let Some(reports) = source.reports.as_ref().filter(|_| method == Method::GET) {
        reports.record_scrape();
    }
    let ticket_end = ticket_end_seconds(source.login.as_ref()).await;
    source.refresh_overview().await;
    let status = source.status();
    let unreported =
        source.controller.as_ref().map_or(0, |controller| controller.unreported_lock_changes());
    let text = metrics::render(status.as_ref(), source.reports.as_deref(), ticket_end, unreported);
    page(StatusCode::OK, OPEN_METRICS, text)
}

async fn status(State(source): State<Source>) -> Response<Body> {
    json(StatusCode::OK, &source.status())
}

/// Returns the data of the overview page, which requests it every 2 s.
async fn overview_data(State(source): State<Source>) -> Response<Body> {
    match &source.reports {
        Some(reports) => shown(reports.overview().await),
        None => page(StatusCode::NOT_FOUND, TEXT, String::new()),
    }
}

fn shown(overview: overview::Response) -> Response<Body> {
    (overview.headers, overview.body).into_response()
}

fn json(code: StatusCode, value: &impl Serialize) -> Response<Body> {
    match serde_json::to_string_pretty(value) {
        Ok(text) => page(code, JSON, without_error_codes(&text)),
        Err(error) => page(StatusCode::INTERNAL_SERVER_ERROR, TEXT, error.to_string()),
    }
}

fn page(code: StatusCode, content_type: &'static str, body: String) -> Response<Body> {
    let headers = [
        (CONTENT_TYPE, content_type),
        (CACHE_CONTROL, "no-cache"),
        (X_CONTENT_TYPE_OPTIONS, "nosniff"),
    ];
    (code, headers, body).into_response()
}

#[cfg(test)]
mod tests {
    use axum::middleware::from_fn_with_state;
    use tower_service::Service;

    use super::*;

    fn allowing(entry: &str) -> AllowList {
        AllowList { pages: Arc::new(vec![entry.to_owned()]), trusts_local_users: true }
    }

    #[tokio::test]
    async fn routes_that_are_not_open_are_forbidden_to_other_clients() {
        let pages = Router::new().route("/live", get(live)).route("/status", get(live));
        let open = allowing("/live");
        let mut closed = pages.layer(from_fn_with_state(open, refuse_others));
        let mut status = async |path: &str| {
            let request = Request::get(path).body(Body::empty()).unwrap();
            closed.call(request).await.unwrap().status()
        };
        assert_eq!(status("/live").await, StatusCode::OK);
        assert_eq!(status("/status").await, StatusCode::FORBIDDEN);
    }

    #[tokio::test]
    async fn a_refusal_advises_only_entries_that_hadoop_accepts() {
        let response = async |entry: &str, path: &str| {
            let guard = from_fn_with_state(allowing(entry), refuse_others);
            let mut pages: Router = Router::new().fallback(live).layer(guard);
            let request = Request::get(path).body(Body::empty()).unwrap();
            let response = pages.call(request).await.unwrap();
            let body = axum::body::to_bytes(response.into_body(), usize::MAX).await.unwrap();
            String::from_utf8(body.to_vec()).unwrap()
        };
        for path in ["/", "/overview", "/overview.json"] {
            assert!(response("/live", path).await.contains("add /overview to"), "{path}");
            assert_eq!(response("/overview", path).await, "ok");
            assert_eq!(response(path, path).await, "ok");
        }
        for path in ["/favicon.ico", "/overview/", "/status.json"] {
            assert!(response("/overview", path).await.ends_with("nor TLS.\n"), "{path}");
        }
    }
}
