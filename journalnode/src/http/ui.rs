//! The web UI. Its static files are built into the binary, and the browser fills them with data
//! from `/jmx`.

use std::sync::Arc;

use axum::Extension;
use axum::body::Body;
use axum::extract::State;
use axum::http::header::{HOST, LOCATION};
use axum::http::uri::Scheme;
use axum::http::{HeaderMap, Response, StatusCode, Uri};
use axum::response::IntoResponse;
use hadoop_health::overview;

use super::page::{TEXT, page};
use super::site::Shared;

/// The static files with their paths and content types. The paths match Hadoop's, so that bookmarks
/// keep working.
const ASSETS: [(&str, &str, &str); 5] = [
    ("/index.html", "text/html", include_str!("assets/index.html")),
    ("/journalnode.html", "text/html", include_str!("assets/journalnode.html")),
    ("/jn.js", "application/javascript", include_str!("assets/jn.js")),
    ("/static/journalnode.css", "text/css", include_str!("assets/journalnode.css")),
    ("/robots.txt", "text/plain", include_str!("assets/robots.txt")),
];

/// Redirects `/` to the start page. Like Hadoop, returns an absolute URL with the host that the
/// client used.
pub(super) async fn root(
    Extension(scheme): Extension<Scheme>,
    headers: HeaderMap,
) -> Response<Body> {
    let host = headers.get(HOST).and_then(|host| host.to_str().ok());
    let server = host.map(|host| format!("{scheme}://{host}")).unwrap_or_default();
    let location = [(LOCATION, server + "/index.html")];
    (StatusCode::FOUND, location, page(TEXT, Body::empty())).into_response()
}

/// Serves the overview page.
pub(super) async fn overview_page() -> Response<Body> {
    shown(overview::Response::page())
}

/// Serves the data of the overview page.
pub(super) async fn overview_data(State(shared): State<Arc<Shared>>) -> Response<Body> {
    match &shared.overview {
        Some(overview) => shown(overview.read().await),
        None => shown(overview::Response::data(&overview::Overview::default())),
    }
}

fn shown(overview: overview::Response) -> Response<Body> {
    (overview.headers, overview.body).into_response()
}

/// Returns the static file at this path, if there is one.
pub(super) fn asset(uri: &Uri) -> Option<Response<Body>> {
    let (_, content_type, content) = ASSETS.into_iter().find(|(path, ..)| *path == uri.path())?;
    Some(page(content_type, content))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pages_reference_no_external_resources() {
        let links = regex::Regex::new(r#"(?:href|src)="([^"]+)""#).unwrap();
        for (page, _, content) in ASSETS {
            assert!(!content.contains("://"), "{page} refers to another site");
            for link in links.captures_iter(content) {
                let path = &link[1];
                let served = [
                    "/jmx",
                    "/conf",
                    "/logLevel",
                    "/stacks",
                    "/metrics",
                    "/prom",
                    "/ready",
                    "/overview",
                ];
                assert!(
                    asset(&path.parse().unwrap()).is_some() || served.contains(&path),
                    "{path}"
                );
            }
        }
    }
}
