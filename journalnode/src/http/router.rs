use std::sync::Arc;

use axum::Router;
use axum::body::{Body, HttpBody};
use axum::extract::{Request, State};
use axum::http::header::{
    ALLOW, CONTENT_LENGTH, HeaderName, X_CONTENT_TYPE_OPTIONS, X_XSS_PROTECTION,
};
use axum::http::{HeaderValue, Method, Response, StatusCode, Uri};
use axum::middleware::{Next, from_fn_with_state};
use axum::routing::get;
use hadoop_conf::Configuration;
use hadoop_conf::keys::{
    HTTP_AUTHENTICATION_KERBEROS_ENDPOINT_WHITELIST, SECURITY_AUTHORIZATION,
    SECURITY_INSTRUMENTATION_REQUIRES_ADMIN,
};
use hadoop_health::overview;
use hadoop_security::{
    AccessControlList, AuthToLocal, GroupMapping, default_realm, is_whitelisted,
};
use tokio::task::spawn_blocking;

use super::activity::Activity;
use super::authentication::{Admission, Caller};
use super::conf_page::conf;
use super::diagnostics::{log_level, stacks};
use super::get_journal::get_journal;
use super::jmx::jmx;
use super::page::{Query, TEXT, error_page, page, plain_error};
use super::prometheus::{metrics, prom};
use super::readiness::{live, ready};
use super::site::Shared;
use super::ui::{asset, overview_data, overview_page, root};

/// Headers added to every response, unless `hadoop.http.header.*` overrides them.
const SECURITY_HEADERS: [(HeaderName, &str); 2] =
    [(X_CONTENT_TYPE_OPTIONS, "nosniff"), (X_XSS_PROTECTION, "1; mode=block")];

/// Returns the handlers of all paths.
pub(super) fn router(shared: Arc<Shared>) -> Router {
    Router::new()
        .route("/getJournal", get(get_journal))
        .route("/jmx", get(jmx))
        .route("/conf", get(conf))
        .route("/logLevel", get(log_level))
        .route("/stacks", get(stacks))
        .route("/prom", get(prom))
        .route("/metrics", get(metrics))
        .route("/live", get(live))
        .route("/ready", get(ready))
        .route(overview::Response::PAGE_PATH, get(overview_page))
        .route(overview::Response::DATA_PATH, get(overview_data))
        .route("/", get(root))
        .fallback(file)
        .method_not_allowed_fallback(method_not_allowed)
        .layer(from_fn_with_state(Arc::clone(&shared), around))
        .with_state(shared)
}

/// Applies the checks and the response headers that are common to all requests.
async fn around(State(shared): State<Arc<Shared>>, request: Request, next: Next) -> Response<Body> {
    let ongoing = Activity::begin(&shared.activity);
    let mut response = match *request.method() {
        Method::TRACE => method_not_allowed(request).await,
        _ if head_bytes(&request) > shared.options.max_header_bytes => {
            plain_error(StatusCode::REQUEST_HEADER_FIELDS_TOO_LARGE, request.uri())
        }
        _ => admitted(&shared, request, next).await,
    };
    let headers = response.headers_mut();
    for (name, value) in SECURITY_HEADERS {
        headers.insert(name, HeaderValue::from_static(value));
    }
    for (name, value) in &shared.options.extra_headers {
        headers.insert(name, value.clone());
    }
    ongoing.answered(response.status().as_u16(), length(&response));
    response
}

/// Authenticates and authorizes a request, then handles it.
async fn admitted(shared: &Arc<Shared>, request: Request, next: Next) -> Response<Body> {
    let (head, body) = request.into_parts();
    let admission = match &shared.site.access.filter {
        Some(filter) => match filter.admit(&head).await {
            Ok(admission) => admission,
            Err(refusal) => return *refusal,
        },
        None => Admission::default(),
    };
    let (Admission { caller, headers }, mut request) = (admission, Request::from_parts(head, body));
    let mut response = match *request.method() {
        Method::OPTIONS => options(),
        _ if is_forbidden(shared, request.uri().clone(), caller.clone()).await => {
            error_page(StatusCode::FORBIDDEN, REFUSAL, request.uri().path())
        }
        _ => {
            request.extensions_mut().insert(caller);
            next.run(request).await
        }
    };
    response.headers_mut().extend(headers);
    response
}

/// Returns the length of the request line and headers. hyper limits only the size of its buffer,
/// which may grow slightly beyond the limit before it is checked.
fn head_bytes(request: &Request) -> usize {
    let uri = request.uri();
    let target = uri.path().len() + uri.query().map_or(0, str::len);
    // Each header has a colon, a space, CR and LF.
    let header = |(name, value): (&HeaderName, &HeaderValue)| name.as_str().len() + value.len() + 4;
    target + request.headers().iter().map(header).sum::<usize>()
}

/// Serves every path without a route: a static file, or 404.
async fn file(request: Request) -> Response<Body> {
    let Some(response) = asset(request.uri()) else {
        return plain_error(StatusCode::NOT_FOUND, request.uri());
    };
    match *request.method() {
        Method::GET | Method::HEAD => response,
        _ => method_not_allowed(request).await,
    }
}

/// Handles `OPTIONS`. Hadoop clients that support authentication, such as `daemonlog`, send this
/// request first and give up on any status other than 200 (`KerberosAuthenticator`).
fn options() -> Response<Body> {
    let mut response = page(TEXT, Body::empty());
    response.headers_mut().insert(ALLOW, HeaderValue::from_static("GET, HEAD, OPTIONS"));
    response
}

async fn is_forbidden(shared: &Arc<Shared>, uri: Uri, caller: Caller) -> bool {
    if !is_guarded(&shared.site.conf, uri.path()) {
        return false;
    }
    let shared = Arc::clone(shared);
    // Group lookups block. If one fails, access is denied.
    let reading = spawn_blocking(move || {
        let site = &shared.site;
        // With Kerberos, a caller on a whitelisted path must not be able to claim a user name.
        let trusts_names = site.access.filter.as_ref().is_none_or(|filter| !filter.is_kerberos());
        let query = uri.query().filter(|_| trusts_names);
        is_refused(&site.conf, site.groups.as_ref(), query, caller.user())
    });
    reading.await.unwrap_or(true)
}

async fn method_not_allowed(request: Request) -> Response<Body> {
    let message = format!("HTTP method {} is not supported by this URL", request.method());
    error_page(StatusCode::METHOD_NOT_ALLOWED, &message, request.uri().path())
}

/// Returns the declared length of a response, in bytes.
fn length(response: &Response<Body>) -> u64 {
    let announced = response.headers().get(CONTENT_LENGTH);
    let announced = announced.and_then(|length| length.to_str().ok()?.parse().ok());
    announced.unwrap_or_else(|| response.body().size_hint().lower())
}

/// The message for users without permission.
const REFUSAL: &str = "Unauthenticated users are not authorized to access this page.";

/// The user name of unauthenticated browsers (`StaticUserWebFilter`).
const STATIC_USER: &str = "hadoop.http.staticuser.user";

/// Whether the caller is denied access to a page that is restricted to administrators
/// (`HttpServer2.hasAdministratorAccess`).
///
/// `caller` is the authenticated user. If there is none, the `user.name` parameter is used, as in
/// Hadoop's pseudo authentication. May block while the system looks up the user's groups.
fn is_refused(
    conf: &Configuration,
    groups: &dyn GroupMapping,
    query: Option<&str>,
    caller: Option<&str>,
) -> bool {
    let query = Query::parse(query);
    let static_user = conf.trimmed(STATIC_USER).ok().flatten().unwrap_or_default();
    let user = caller.or(query.trimmed("user.name")).unwrap_or(&static_user);
    let Ok(administrators) = AccessControlList::of_administrators(conf) else { return true };
    let admits = |name: &str| administrators.admits(name, groups);
    !(admits(user) || user_of_principal(conf, user).is_some_and(|local| admits(&local)))
}

/// Applies `auth_to_local` if the name is a principal. Blocks on reading krb5.conf.
fn user_of_principal(conf: &Configuration, name: &str) -> Option<String> {
    if !name.contains(['/', '@']) {
        return None;
    }
    let realm = default_realm(conf.environment());
    AuthToLocal::from_configuration(conf, realm.as_deref()).ok()?.short_name(name).ok()
}

/// Whether the page at this path is restricted to administrators.
fn is_guarded(conf: &Configuration, path: &str) -> bool {
    let is_closed = || is_on(conf, SECURITY_INSTRUMENTATION_REQUIRES_ADMIN);
    match path {
        _ if !is_on(conf, SECURITY_AUTHORIZATION) => false,
        "/logLevel" => true,
        "/jmx" | "/conf" | "/stacks" => is_closed(),
        // These pages expose the same data as `/jmx`. Scrapers send no user name, so access to
        // these pages can be allowed by path.
        "/metrics" | "/prom" | overview::Response::PAGE_PATH | overview::Response::DATA_PATH => {
            is_closed() && !is_open(conf, path)
        }
        _ => false,
    }
}

fn is_open(conf: &Configuration, path: &str) -> bool {
    let paths = conf.strings(HTTP_AUTHENTICATION_KERBEROS_ENDPOINT_WHITELIST);
    is_whitelisted(&paths.unwrap_or_default(), path)
}

fn is_on(conf: &Configuration, key: &str) -> bool {
    conf.boolean_or(key, false).unwrap_or(true)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A group mapping in which the user `ann` belongs to the group `ops`.
    #[derive(Debug)]
    struct Ops;

    impl GroupMapping for Ops {
        fn groups(&self, user: &str) -> Vec<String> {
            if user == "ann" { vec!["ops".to_owned()] } else { Vec::new() }
        }
    }

    const ON: (&str, &str) = ("hadoop.security.authorization", "true");

    #[test]
    fn without_authorization_everybody_sees_everything() {
        assert!(!is_guarded(&hadoop_conf::Configuration::of_pairs(&[]), "/logLevel"));
    }

    #[test]
    fn with_authorization_log_levels_require_an_administrator() {
        let conf = hadoop_conf::Configuration::of_pairs(&[
            ON,
            ("dfs.cluster.administrators", "hdfs,bob ops"),
            (STATIC_USER, "x"),
        ]);
        assert!(is_guarded(&conf, "/logLevel"));
        assert!(!is_guarded(&conf, "/jmx") && !is_guarded(&conf, "/getJournal"));
        let refused = |query| is_refused(&conf, &Ops, query, None);
        assert!(refused(None) && refused(Some("user.name=ops")) && refused(Some("user.name=")));
        assert!(!refused(Some("log=x&user.name=bob")), "a user of the list");
        assert!(!refused(Some("user.name=ann")), "a member of a group of the list");
        assert!(is_refused(&conf, &Ops, Some("user.name=ann"), Some("eve")), "the caller counts");
        assert!(!is_refused(&conf, &Ops, None, Some("ann")));
    }

    #[test]
    fn process_pages_can_be_restricted_too() {
        let closed = ("hadoop.security.instrumentation.requires.admin", "true");
        let conf = hadoop_conf::Configuration::of_pairs(&[ON, closed]);
        for path in ["/jmx", "/stacks", "/metrics", "/prom", "/overview", "/overview.json"] {
            assert!(is_guarded(&conf, path), "{path}");
        }
        assert!(is_refused(&conf, &Ops, None, None), "there are no administrators by default");
    }

    #[test]
    fn scrapers_are_admitted_by_path() {
        let open =
            ("hadoop.http.authentication.kerberos.endpoint.whitelist", "/ready, /metrics,/jmx");
        let closed = ("hadoop.security.instrumentation.requires.admin", "true");
        let conf = hadoop_conf::Configuration::of_pairs(&[ON, closed, open]);
        assert!(!is_guarded(&conf, "/metrics"));
        assert!(is_guarded(&conf, "/prom") && is_guarded(&conf, "/jmx"), "as in Java");
    }
}
