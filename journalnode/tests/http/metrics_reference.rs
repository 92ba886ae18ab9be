//! Generates the JournalNode's sections of docs/reference/metrics.md from the pages
//! of a running daemon.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use itertools::Itertools;
use serde_json::Value;
use test_support::manual::metrics::{check_section, families, table};

use super::daemon::get;
use crate::support::served::{J, Served, TAILED};

/// The RPC method whose attributes stand for those of all methods.
const EXAMPLE_METHOD: &str = "Heartbeat";

/// Starts a daemon that exports every metric, including those of the cache and the writer.
async fn daemon_with_writer() -> (Served, SocketAddr) {
    let served = Served::with_writer_and(&[TAILED]).await;
    served.segment(1, 3).await;
    let address = SocketAddr::from(([127, 0, 0, 1], served.http_port()));
    (served, address)
}

#[tokio::test(flavor = "multi_thread")]
async fn the_prometheus_metrics_are_current() {
    let (_served, address) = daemon_with_writer().await;
    let metrics = families(&get(address, "/metrics").await.text());
    check_section("journalnode", &table(&metrics)).unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn the_jmx_beans_are_current() {
    let (_served, address) = daemon_with_writer().await;
    // In `/prom`, the help text of a metric is the name of its attribute.
    let mut columns = BTreeMap::new();
    for (name, family) in families(&get(address, "/prom").await.text()) {
        let other = columns.insert(family.help, (family.kind, name));
        assert_eq!(other, None, "two beans have an attribute of the same name");
    }
    let jmx = get(address, "/jmx").await.json();
    let mut beans = jmx["beans"].as_array().unwrap().iter().map(|bean| describe(bean, &columns));
    check_section("jmx", &beans.join("\n")).unwrap();
}

/// Returns a bean's heading, its attributes by type, and examples of their names in `/prom`.
fn describe(bean: &Value, columns: &BTreeMap<String, (String, String)>) -> String {
    let name = bean["name"].as_str().unwrap().replace(&format!("Journal-{J}"), "Journal-JOURNAL");
    let name = match name.trim_end_matches(|c: char| c.is_ascii_digit()) {
        start if start == name => name.clone(),
        start => format!("{start}PORT"),
    };
    let attributes = bean.as_object().unwrap().keys().sorted();
    let attributes = attributes.filter(|key| !["name", "modelerType"].contains(&key.as_str()));
    let (mut metrics, plain): (Vec<_>, Vec<_>) =
        attributes.partition(|key| columns.contains_key(*key));
    let mut text = format!("### `{name}`\n");
    if !plain.is_empty() {
        let list = plain.iter().map(|key| format!("`{key}`")).join(", ");
        text += &format!("\nAttributes that are not metrics in `/prom`: {list}.\n");
    }
    if name.contains("RpcDetailedActivity") {
        let methods =
            metrics.iter().filter_map(|key| key.strip_prefix("Overall")?.strip_suffix("NumOps"));
        text += &format!(
            "\nThe lists show the attributes for `{EXAMPLE_METHOD}`. The bean has the same \
             attributes for each exception that a call has thrown, and for each of these methods: \
             {}.\n",
            methods.map(|method| format!("`{method}`")).join(", ")
        );
        metrics.retain(|key| key.contains(EXAMPLE_METHOD));
    }
    let mut lists: BTreeMap<&str, Vec<String>> = BTreeMap::new();
    for key in metrics {
        let (kind, exported) = &columns[key];
        let list = lists.entry(kind.as_str()).or_default();
        // The word boundaries around a digit are hard to guess.
        if list.is_empty() || key.contains(|c: char| c.is_ascii_digit()) {
            list.push(format!("`{key}` (`{exported}`)"));
        } else {
            list.push(format!("`{key}`"));
        }
    }
    for (kind, list) in lists {
        text += &format!("\nAttributes of type {kind}: {}.\n", list.join(", "));
    }
    text
}
