//! The JMX beans of this process, collected for each request.

use std::collections::BTreeMap;
use std::fs;
use std::sync::Arc;
use std::time::UNIX_EPOCH;

use itertools::Itertools;
use journalnode_log::types::StorageInfo;
use serde_json::json;
use tokio::task::spawn_blocking;

use super::bean::{Bean, Value};
use super::process_beans;
use crate::http::Site;
use crate::http::journal_metrics::{JournalMetric, Reading, counters, gauges};
use crate::http::site::Shared;
use crate::journal::Journal;
use crate::metrics::{MachineStatistics, ProcessStatistics};
use crate::version;

/// Returns all beans. Reads `/proc` and queries the file systems of the journals, so it runs on a
/// thread that may block.
pub(in crate::http) async fn all(shared: Arc<Shared>) -> Vec<Bean> {
    spawn_blocking(move || collect(&shared)).await.unwrap_or_default()
}

fn collect(shared: &Shared) -> Vec<Bean> {
    let (machine, process) = (MachineStatistics::now(), ProcessStatistics::now());
    let host = machine.hostname.as_str();
    let rpc = shared.site.rpc.snapshot();
    let port = shared.site.rpc_address.port();
    let journals = shared.site.node.loaded();
    let mut beans = vec![
        node_info_bean(&shared.site),
        process_beans::rpc_activity_bean(shared, &rpc, host),
        process_beans::rpc_detailed_bean(port, &rpc, host),
        process_beans::jvm_metrics(&machine, &process),
        process_beans::ugi_metrics(host),
        http_server_bean(shared, host),
    ];
    beans.extend(journals.iter().map(|journal| journal_bean(journal, host)));
    beans.push(process_beans::metrics_stats(beans.len() - 1, host));
    beans.push(process_beans::metrics_control());
    beans.extend(process_beans::java_lang_beans(&shared.site, &machine, &process));
    beans
}

/// Builds the `Journal-<jid>` bean (`JournalMetrics`). The attributes that Hadoop lacks come last.
/// They report the segments closed after a disk failure, whether the journal accepts changes, free
/// space, cache size, damaged segments, stall time, and the writer and its state.
fn journal_bean(journal: &Journal, host: &str) -> Bean {
    let (status, metrics) = (journal.reported_status(), journal.metrics());
    let mut journal_bean = Bean::hadoop(&format!("Journal-{}", status.id), Some("JournalNode"))
        .tag("Context", "dfs")
        .tag("JournalId", status.id.as_str())
        .tag("Hostname", host);
    for (seconds, quantiles) in metrics.sync_quantiles() {
        journal_bean = journal_bean.gauge(&format!("Syncs{seconds}sNumOps"), quantiles.count);
        for (percentile, micros) in quantiles.by_percentile() {
            let name = format!("Syncs{seconds}s{percentile}thPercentileLatencyMicros");
            journal_bean = journal_bean.gauge(&name, micros);
        }
    }
    for JournalMetric { bean, value, .. } in counters(journal) {
        if let Some(name) = bean {
            journal_bean = journal_bean.counter(name, value);
        }
    }
    journal_bean = journal_bean
        .gauge("RpcRequestCacheMissAmountAvgTxns", metrics.cache_misses().average_txns())
        .gauge("LastJournalTimestamp", metrics.last_journal_timestamp_ms());
    for JournalMetric { bean, value, .. } in gauges(journal, &status) {
        if let Some(name) = bean {
            journal_bean = journal_bean.gauge(name, attribute(value, status.is_formatted()));
        }
    }
    let writer = status.writer.map(|writer| format!("{} epoch {}", writer.address, writer.epoch));
    journal_bean
        .added_text("Standing", status.standing.label())
        .added_text("LastWriter", writer.unwrap_or_default())
}

/// Converts a gauge to a bean attribute. Hadoop shows -1 for unknown values.
fn attribute(reading: Reading, is_formatted: bool) -> Value {
    match reading {
        Reading::OfFormatted(_) if !is_formatted => Value::Integer(-1),
        Reading::Number(value) | Reading::OfFormatted(value) | Reading::Absent { bean: value } => {
            value.into()
        }
        Reading::Flag(flag) => flag.into(),
        Reading::Age(age) => (age.as_millis() as u64).into(),
    }
}

/// `JournalNodeInfo` (`JournalNodeMXBean`), with additional attributes for the index.
fn node_info_bean(site: &Site) -> Bean {
    let name = [("service", "JournalNode"), ("name", "JournalNodeInfo")];
    let index = site.node.index().state();
    let [rebuilt, needed] = index.rebuilt();
    let left = site.node.index().rebuild_left().map_or(-1, |left| left.as_secs() as i64);
    let started = site.started.duration_since(UNIX_EPOCH).unwrap_or_default();
    Bean::named("Hadoop", &name, "org.apache.hadoop.hdfs.qjournal.server.JournalNode", None)
        .plain("Version", version())
        .plain("JournalsStatus", journals_status(site))
        .plain("HostAndPort", site.rpc_address.to_string())
        .plain("ClusterIds", cluster_ids(site))
        .plain("JNStartedTimeInMillis", started.as_millis() as u64)
        .plain("StorageInfos", storage_infos(site))
        .added_text("IndexState", index.name())
        .plain("IndexSegmentsRebuilt", rebuilt)
        .plain("IndexSegmentsToRebuild", needed)
        .plain("IndexRebuildSecondsLeft", left)
}

/// Returns `{"<jid>":{"Formatted":"true"}}`. As in Hadoop, a directory counts as formatted until
/// the first request for it.
fn journals_status(site: &Site) -> String {
    let mut formatted: BTreeMap<String, bool> =
        directories(site).map(|name| (name, true)).collect();
    for journal in site.node.loaded() {
        formatted.insert(journal.id().to_string(), journal.status().is_formatted());
    }
    let shown = formatted.into_iter().map(|(id, is)| (id, json!({ "Formatted": is.to_string() })));
    serde_json::Value::from_iter(shown).to_string()
}

fn directories(site: &Site) -> impl Iterator<Item = String> {
    let bases = site.node.directories().used();
    let entries = bases.into_iter().filter_map(|base| fs::read_dir(base).ok()).flatten().flatten();
    entries
        .filter(|entry| entry.path().is_dir())
        .filter_map(|entry| entry.file_name().into_string().ok())
}

fn cluster_ids(site: &Site) -> Vec<String> {
    let infos = site.node.loaded().into_iter().filter_map(|journal| journal.status().info);
    infos.map(|info| info.cluster_id).filter(|id| !id.is_empty()).unique().collect()
}

fn storage_infos(site: &Site) -> Vec<String> {
    site.node.loaded().iter().map(|journal| map_text(journal.status().info.as_ref())).collect()
}

/// Formats the storage info like a Java map, as `StorageInfo.toMapString` does.
fn map_text(info: Option<&StorageInfo>) -> String {
    let (cluster, c_time, id, layout) = info.map_or(("", 0, 0, 0), |info| {
        (info.cluster_id.as_str(), info.c_time, info.namespace_id, info.layout_version.0)
    });
    format!(
        "{{ClusterId={cluster}, CreationTime={c_time}, NamespaceId={id}, LayoutVersion={layout}}}"
    )
}

/// `HttpServer2-<port>`: Jetty's statistics. This server dispatches each request once and never
/// suspends a request.
fn http_server_bean(shared: &Shared, host: &str) -> Bean {
    let stats = shared.activity.stats();
    let [informed, succeeded, redirected, refused, failed] = stats.responses;
    Bean::hadoop(&format!("HttpServer2-{}", shared.address.port()), Some("HttpServer2"))
        .tag("Context", "http")
        .tag("Hostname", host)
        .gauge("Expires", 0_u64)
        .gauge("Requests", stats.requests)
        .gauge("Dispatched", stats.requests)
        .gauge("AsyncDispatches", 0_u64)
        .gauge("AsyncRequests", 0_u64)
        .gauge("AsyncRequestsWaiting", 0_u64)
        .gauge("AsyncRequestsWaitingMax", 0_u64)
        .gauge("DispatchedActive", stats.active)
        .gauge("DispatchedActiveMax", stats.active_max)
        .gauge("DispatchedTimeMax", stats.time_max)
        .gauge("DispatchedTimeMean", stats.time_mean())
        .gauge("DispatchedTimeStdDev", stats.time_deviation())
        .gauge("DispatchedTimeTotal", stats.time_total)
        .gauge("RequestsActive", stats.active)
        .gauge("RequestsActiveMax", stats.active_max)
        .gauge("RequestTimeMax", stats.time_max)
        .gauge("RequestTimeMean", stats.time_mean())
        .gauge("RequestTimeStdDev", stats.time_deviation())
        .gauge("RequestTimeTotal", stats.time_total)
        .gauge("Responses1xx", informed)
        .gauge("Responses2xx", succeeded)
        .gauge("Responses3xx", redirected)
        .gauge("Responses4xx", refused)
        .gauge("Responses5xx", failed)
        .gauge("ResponsesBytesTotal", stats.response_bytes)
        .gauge("StatsOnMs", shared.activity.age().as_millis() as u64)
}

#[cfg(test)]
mod tests {
    use journalnode_log::types::LayoutVersion;

    use super::*;

    #[test]
    fn jn_134_storage_infos_are_formatted_like_java_maps() {
        let info = StorageInfo {
            layout_version: LayoutVersion(-67),
            namespace_id: 1_711_363_522,
            cluster_id: "CID-b561e103-89fe-47ce-bd1c-9afd327b4bb5".into(),
            c_time: 1_795_397_546_541,
        };
        assert_eq!(
            map_text(Some(&info)),
            "{ClusterId=CID-b561e103-89fe-47ce-bd1c-9afd327b4bb5, CreationTime=1795397546541, \
         NamespaceId=1711363522, LayoutVersion=-67}"
        );
    }
}
