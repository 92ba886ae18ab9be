use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::time::{SystemTime, UNIX_EPOCH};

use hadoop_peers::state::Standing;
use hadoop_process::prometheus::{Exposition, Labels};

use crate::http::Site;
use crate::http::journal_metrics::{JournalMetric, counters, gauges};
use crate::index::IndexStatus;
use crate::journal::{Journal, JournalStatus};
use crate::metrics::{HistogramFigures, LatencyQuantiles, ProcessStatistics};

/// Renders the native metrics in the OpenMetrics text format: base units, one name per quantity,
/// and the journal as a label. The expiry times of the certificate and the ticket are Unix times,
/// or 0.
pub(super) fn render(site: &Site, certificate_end: f64, ticket_end: f64) -> String {
    let mut own = NativeMetrics(Exposition::default());
    for journal in site.node.loaded() {
        own.journal(&journal);
    }
    own.index(&site.node.index().status());
    own.rpc(site);
    own.process(site, &ProcessStatistics::now());
    let help = "Expiry time of the HTTPS certificate as a Unix timestamp, or 0 if there is no \
        certificate.";
    own.gauge("certificate_end_timestamp_seconds", help, &[], certificate_end);
    let help = "Expiry time of the Kerberos ticket as a Unix timestamp, or 0 if there is no \
        ticket. The ticket is renewed long before it expires.";
    own.gauge("ticket_end_timestamp_seconds", help, &[], ticket_end);
    format!("{}# EOF\n", own.0.text())
}

struct NativeMetrics(Exposition);

impl NativeMetrics {
    fn counter(&mut self, name: &str, help: &str, labels: Labels<'_>, value: u64) {
        let name = format!("journalnode_{name}");
        self.0.add((&name, "_total"), ("counter", help), labels, value as f64);
    }

    fn gauge(&mut self, name: &str, help: &str, labels: Labels<'_>, value: f64) {
        let name = format!("journalnode_{name}");
        self.0.add((&name, ""), ("gauge", help), labels, value);
    }

    /// Adds a histogram, in seconds.
    fn histogram(
        &mut self,
        name: &str,
        help: &str,
        labels: Labels<'_>,
        figures: &HistogramFigures,
    ) {
        let name = format!("journalnode_{name}");
        let mut sample = |suffix, labels: Labels<'_>, value| {
            self.0.add((&name, suffix), ("histogram", help), labels, value);
        };
        let bounds = figures.up_to.iter().map(|(bound, count)| (bound.to_string(), *count));
        for (bound, count) in bounds.chain([("+Inf".to_owned(), figures.count)]) {
            sample("_bucket", &[labels, &[("le", bound.as_str())]].concat(), count as f64);
        }
        sample("_count", labels, figures.count as f64);
        sample("_sum", labels, figures.sum_seconds);
    }

    fn index(&mut self, index: &IndexStatus) {
        for state in ["off", "opening", "rebuilding", "ready"] {
            let labels: Labels<'_> = &[("state", state)];
            let is = bit(index.state.name() == state);
            let help = "State of the index: 1 for the current state, 0 for the others. If the \
                index is off, the log gives the reason; other functions are not affected.";
            self.gauge("index_state", help, labels, is);
        }
        let [done, of] = index.state.rebuilt();
        let mut gauge = |name, help, value: u64| self.gauge(name, help, &[], value as f64);
        gauge(
            "index_rebuild_segments_done",
            "Number of segments read so far by the current index rebuild.",
            done,
        );
        gauge(
            "index_rebuild_segments",
            "Total number of segments in the current index rebuild.",
            of,
        );
        gauge("index_segments", "Number of finalized segments in the index.", index.segments);
        gauge("index_entries", "Approximate number of keys in the index.", index.entries);
        gauge("index_size_bytes", "Approximate size of the index.", index.size_bytes);
        let mut counter = |name, help, value| self.counter(name, help, &[], value);
        counter("index_hits", "Number of index lookups that found an entry.", index.hits);
        counter("index_misses", "Number of index lookups that found no entry.", index.misses);
        counter("index_rebuilds", "Number of times the index was rebuilt.", index.rebuilds);
        let dropped = index.events_dropped;
        counter(
            "index_events_dropped",
            "Number of events that could not be recorded in the history.",
            dropped,
        );
    }

    fn rpc(&mut self, site: &Site) {
        let rpc = site.rpc.snapshot();
        self.counter("rpc_requests", "Number of RPC calls completed.", &[], rpc.total_requests);
        self.counter("rpc_successes", "Number of successful RPC calls.", &[], rpc.call_successes);
        self.counter(
            "rpc_received_bytes",
            "Bytes received by the RPC server.",
            &[],
            rpc.received_bytes,
        );
        self.counter("rpc_sent_bytes", "Bytes sent by the RPC server.", &[], rpc.sent_bytes);
        let help = "Number of RPC connections refused, because clients opened more connections \
            than `ipc.server.max.connections` or `LimitNOFILE` allows.";
        self.counter("rpc_dropped_connections", help, &[], rpc.dropped_connections);
        self.gauge(
            "rpc_connections",
            "Number of open RPC connections.",
            &[],
            rpc.open_connections as f64,
        );
        self.gauge(
            "rpc_calls_in_flight",
            "Number of RPC calls being processed.",
            &[],
            rpc.calls_in_flight as f64,
        );
        self.gauge(
            "rpc_call_queue",
            "Number of queued RPC calls.",
            &[],
            rpc.call_queue_length as f64,
        );
        for (method, rate) in &rpc.detailed {
            let labels: Labels<'_> = &[("method", method)];
            let (count, seconds) = (rate.overall.count, rate.overall.total_ns as f64 / 1e9);
            let help = "Number of RPC calls, by method or exception.";
            self.counter("rpc_calls", help, labels, count);
            let name = ("journalnode_rpc_call_seconds", "_total");
            let help = "Total time from the arrival of an RPC call to its reply, by method or \
                exception.";
            self.0.add(name, ("counter", help), labels, seconds);
        }
    }

    fn process(&mut self, site: &Site, process: &ProcessStatistics) {
        let uptime = SystemTime::now().duration_since(site.started).unwrap_or_default();
        let mut gauge = |name, help, value: f64| self.gauge(name, help, &[], value);
        gauge(
            "process_resident_bytes",
            "Resident memory size in bytes.",
            process.resident_bytes as f64,
        );
        let help = "Number of open file descriptors. If the value approaches \
            `journalnode_process_max_open_files`, raise `LimitNOFILE`.";
        gauge("process_open_files", help, process.open_files as f64);
        gauge(
            "process_max_open_files",
            "Maximum number of open file descriptors.",
            process.max_open_files as f64,
        );
        gauge("process_threads", "Number of threads.", process.threads as f64);
        let help = "1 if the inspection service is listening. If the value is 0, the log gives \
            the reason; other functions are not affected.";
        gauge("inspect_listening", help, bit(site.node.is_inspect_listening.load(Relaxed)));
        gauge("process_uptime_seconds", "Process uptime in seconds.", uptime.as_secs_f64());
        let name = ("journalnode_process_cpu_seconds", "_total");
        self.0.add(
            name,
            ("counter", "Total CPU time used, in seconds."),
            &[],
            process.cpu.as_secs_f64(),
        );
    }
}

fn bit(value: bool) -> f64 {
    f64::from(u8::from(value))
}

/// Metrics of one journal.
impl NativeMetrics {
    fn journal(&mut self, journal: &Arc<Journal>) {
        let labels: Labels<'_> = &[("journal", journal.id().as_str())];
        let status = journal.reported_status();
        for JournalMetric { metric, help, value, .. } in counters(journal) {
            self.counter(metric, help, labels, value);
        }
        for JournalMetric { metric, help, value, .. } in gauges(journal, &status) {
            if let Some(value) = value.in_base_units() {
                self.gauge(metric, help, labels, value);
            }
        }
        self.journal_times(journal, labels);
        self.journal_writer(&status, labels);
        for (seconds, quantiles) in journal.metrics().sync_quantiles() {
            self.syncs(journal.id().as_str(), seconds, &quantiles);
        }
    }

    fn journal_times(&mut self, journal: &Journal, labels: Labels<'_>) {
        let times = journal.metrics().times();
        let help = "Time taken to write and sync a batch on this node, in seconds. Unsynced \
            batches are excluded.";
        self.histogram("sync_duration_seconds", help, labels, &times.syncs.figures());
        let help = "Time that a write request spent queued behind other requests for the same \
            journal, in seconds. This delay is caused by this node, not by the writer.";
        self.histogram("turn_wait_seconds", help, labels, &times.waits.figures());
        let help = "Seconds between a response to the writer and the writer's next request. This \
            measures the writer and the network, not this node. An idle writer sends no requests, \
            so a long gap indicates a slow writer only if it had edits to write.";
        self.histogram("writer_gap_seconds", help, labels, &times.gaps.figures());
    }

    fn journal_writer(&mut self, status: &JournalStatus, labels: Labels<'_>) {
        let written = status.last_write.map_or(0.0, unix_seconds);
        let help = "Unix timestamp of the last batch written, or 0 if no batch has been written \
            since startup.";
        self.gauge("last_write_timestamp_seconds", help, labels, written);
        if let Some(last) = status.last_write {
            let help = "Seconds since the last batch was written.";
            self.gauge("last_write_age_seconds", help, labels, age_seconds(last));
        }
        let help = "State of the journal relative to its writer, the active NameNode: 1 for the \
            current state, 0 for the others. `in-step` means in sync, and `out-of-step` means \
            excluded by the writer.";
        for standing in Standing::ALL {
            let labels = [labels, &[("standing", standing.label())]].concat();
            self.gauge("standing", help, &labels, bit(status.standing == standing));
        }
        let Some(writer) = status.writer else { return };
        let help = "Seconds since the writer's last request.";
        self.gauge("writer_request_age_seconds", help, labels, age_seconds(writer.last_request));
        let address = writer.address.ip().to_string();
        let labels = [labels, &[("address", address.as_str())]].concat();
        let help = "Unix timestamp at which the most recent writer took over the journal.";
        self.gauge("writer_since_timestamp_seconds", help, &labels, unix_seconds(writer.since));
    }

    fn syncs(&mut self, journal: &str, seconds: u64, quantiles: &LatencyQuantiles) {
        let window = format!("{seconds}s");
        let help = "Time taken to write and sync a batch during the last complete window, in \
            seconds.";
        for (percentile, micros) in quantiles.by_percentile() {
            let quantile = (f64::from(percentile) / 100.0).to_string();
            let labels = [("journal", journal), ("window", &window), ("quantile", &quantile)];
            self.gauge("sync_seconds", help, &labels, micros as f64 / 1e6);
        }
        let labels = [("journal", journal), ("window", window.as_str())];
        let count = quantiles.count as f64;
        self.gauge(
            "syncs",
            "Number of batches measured in the last complete window.",
            &labels,
            count,
        );
    }
}

fn unix_seconds(at: SystemTime) -> f64 {
    at.duration_since(UNIX_EPOCH).unwrap_or_default().as_secs_f64()
}

/// Returns the seconds elapsed since `at`; 0 if the system clock was set back.
fn age_seconds(at: SystemTime) -> f64 {
    SystemTime::now().duration_since(at).unwrap_or_default().as_secs_f64()
}
