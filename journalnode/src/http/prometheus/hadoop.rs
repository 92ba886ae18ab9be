use hadoop_process::prometheus::Exposition;
use heck::ToSnakeCase;

use crate::http::jmx::{Attribute, Bean, Kind, Value};

/// This tag is omitted, because each new value would create a new time series.
const LEFT_OUT: &str = "NumOpenConnectionsPerUser";

/// Renders the metrics of the beans, as Hadoop's sink writes them (`PrometheusMetricsSink`).
pub(super) fn render(beans: &[Bean]) -> String {
    let mut exposition = Exposition::default();
    for bean in beans {
        add(&mut exposition, bean);
    }
    exposition.text()
}

fn add(exposition: &mut Exposition, bean: &Bean) {
    let Some(record) = bean.record else { return };
    let tags: Vec<(String, String)> = bean.attributes.iter().filter_map(tag).collect();
    let labels: Vec<(&str, &str)> =
        tags.iter().map(|(name, value)| (name.as_str(), value.as_str())).collect();
    for attribute in &bean.attributes {
        let kind = match attribute.kind {
            Kind::Counter => "counter",
            Kind::Gauge => "gauge",
            Kind::Tag | Kind::Plain | Kind::AddedText => continue,
        };
        let Some(value) = number(&attribute.value) else { continue };
        let name = prometheus_name(record, &attribute.name);
        exposition.add((&name, ""), (kind, &attribute.name), &labels, value);
    }
}

fn tag(attribute: &Attribute) -> Option<(String, String)> {
    if attribute.kind != Kind::Tag || attribute.name == LEFT_OUT {
        return None;
    }
    let value = match &attribute.value {
        Value::Text(text) => text.clone(),
        _ => "null".to_owned(),
    };
    Some((attribute.name.to_lowercase(), value))
}

fn number(value: &Value) -> Option<f64> {
    match value {
        Value::Integer(value) => Some(*value as f64),
        Value::Number(value) => Some(*value),
        Value::Boolean(value) => Some(f64::from(u8::from(*value))),
        _ => None,
    }
}

/// Returns a metric's Prometheus name: the record name and the metric name, split into lowercase
/// words and joined by underscores (`PrometheusMetricsSink.prometheusName`).
fn prometheus_name(record: &str, metric: &str) -> String {
    format!("{record} {metric}").to_snake_case()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The first four cases come from Hadoop's own test of its sink.
    #[test]
    fn metric_names_match_hadoops_prometheus_sink() {
        for (record, metric, expected) in [
            ("rpcTime", "some", "rpc_time_some"),
            ("OMRpcTime", "OMInfoKeys", "om_rpc_time_om_info_keys"),
            ("RpcTime", "small", "rpc_time_small"),
            ("RpcTime", "SmallOk", "rpc_time_small_ok"),
            ("JournalNode", "BatchesWritten", "journal_node_batches_written"),
            ("JournalNode", "LastWrittenTxId", "journal_node_last_written_tx_id"),
            ("rpc", "RpcQueueTimeNumOps", "rpc_rpc_queue_time_num_ops"),
            (
                "JournalNode",
                "Syncs60s50thPercentileLatencyMicros",
                "journal_node_syncs60s50th_percentile_latency_micros",
            ),
            ("JvmMetrics", "MemHeapUsedM", "jvm_metrics_mem_heap_used_m"),
            ("rpcdetailed", "GetJournalCTimeAvgTime", "rpcdetailed_get_journal_c_time_avg_time"),
            ("HttpServer2", "Responses1xx", "http_server2_responses1xx"),
            ("rpcdetailed", "OverallIOExceptionNumOps", "rpcdetailed_overall_io_exception_num_ops"),
            ("ugi-metrics", "a.b", "ugi_metrics_a_b"),
        ] {
            assert_eq!(prometheus_name(record, metric), expected);
        }
    }
}
