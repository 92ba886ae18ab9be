//! Prometheus metrics in two forms. `/prom` uses the names of Hadoop's sink, for existing
//! dashboards. `/metrics` uses the native names of `journalnode`.

mod hadoop;
mod own;

use std::sync::Arc;

use axum::body::Body;
use axum::extract::State;
use axum::http::{Response, StatusCode, Uri};
use hadoop_conf::Configuration;
use hadoop_ipc::kerberos::ticket_end_seconds;
use tokio::task::spawn_blocking;

use super::jmx::journal_beans;
use super::page::{TEXT, page, plain_error};
use super::site::Shared;

const OPEN_METRICS: &str = "application/openmetrics-text; version=1.0.0; charset=utf-8";

const ENABLED: &str = "hadoop.prometheus.endpoint.enabled";

/// The file in which Hadoop disables `/prom` by default.
const BUILT_IN: &str = "core-default.xml";

/// Serves `/prom`.
pub(super) async fn prom(State(shared): State<Arc<Shared>>, uri: Uri) -> Response<Body> {
    if is_refused(&shared.site.conf) {
        return plain_error(StatusCode::NOT_FOUND, &uri);
    }
    page(TEXT, hadoop::render(&journal_beans::all(shared).await))
}

/// Serves `/metrics`.
pub(super) async fn metrics(State(shared): State<Arc<Shared>>) -> Response<Body> {
    let certificate = match &shared.tls {
        Some(tls) => tls.ends_at().await.map_or(0.0, |at| at as f64),
        None => 0.0,
    };
    let ticket = ticket_end_seconds(shared.login.as_ref()).await;
    let text = spawn_blocking(move || own::render(&shared.site, certificate, ticket)).await;
    page(OPEN_METRICS, text.unwrap_or_default())
}

/// Whether `/prom` is disabled. Hadoop serves it only if it is enabled; this server serves it
/// unless a site file disables it.
fn is_refused(conf: &Configuration) -> bool {
    let explicit = conf.raw(ENABLED).is_some() && conf.origin(ENABLED) != BUILT_IN;
    explicit && !conf.boolean_or(ENABLED, false).unwrap_or(false)
}

#[cfg(test)]
mod tests {
    use hadoop_conf::Environment;

    use super::*;

    #[test]
    fn jn_132_prom_endpoint_is_on_unless_explicitly_disabled() {
        let mut conf = Configuration::empty(Environment::empty());
        assert!(!is_refused(&conf));
        conf.set(ENABLED, "false", BUILT_IN);
        assert!(!is_refused(&conf));
        conf.set(ENABLED, "true", "core-site.xml");
        assert!(!is_refused(&conf));
        conf.set(ENABLED, "false", "core-site.xml");
        assert!(is_refused(&conf));
    }
}
