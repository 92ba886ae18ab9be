//! Copies the daemons' logs into the trace of the current run.

use std::fmt::{Debug, Write};

use hadoop_process::task::simulated::current_process;
use tracing::Subscriber;
use tracing::field::{Field, Visit};
use tracing_subscriber::filter::Targets;
use tracing_subscriber::layer::{Context, Layer, SubscriberExt};
use tracing_subscriber::util::SubscriberInitExt;

use super::record;

const TARGETS: &str = "failover=info,journalnode::restart=info,journalnode::backup=info,\
    journalnode::simulation=info";

/// Starts copying the logs of the simulated components, and any logs that `RUST_LOG` selects.
pub fn capture_logs() {
    let targets = match std::env::var("RUST_LOG") {
        Ok(more) => format!("{TARGETS},{more}"),
        Err(_) => TARGETS.to_owned(),
    };
    let targets: Targets = targets.parse().expect("RUST_LOG must be a list of TARGET=LEVEL");
    // The subscriber is global, so only the first call installs it.
    let _ = tracing_subscriber::registry().with(targets).with(TraceLayer).try_init();
}

struct TraceLayer;

impl<S: Subscriber> Layer<S> for TraceLayer {
    fn on_event(&self, event: &tracing::Event<'_>, _: Context<'_, S>) {
        if current_process().is_none() {
            return;
        }
        let mut message = Message::default();
        event.record(&mut message);
        record::note(&message.0);
    }
}

#[derive(Default)]
struct Message(String);

impl Visit for Message {
    fn record_debug(&mut self, field: &Field, value: &dyn Debug) {
        if field.name() == "message" {
            let _ = write!(self.0, "{value:?}");
        }
    }
}
