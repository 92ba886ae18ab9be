//! Logging to stderr, as plain text or JSON.

use std::io;

use hadoop_process::daemon::LogOutput;
use hadoop_process::logging::{LogFormat, OneLine};
use hadoop_process::tools::terminal::has_colours;
use tracing_subscriber::filter::{LevelFilter, Targets};
use tracing_subscriber::layer::SubscriberExt;
use tracing_subscriber::util::{SubscriberInitExt, TryInitError};
use tracing_subscriber::{Layer, fmt};

/// Starts logging to stderr: `info`, or the levels in `RUST_LOG` (`info,failover::fence=debug`).
pub fn install(format: LogFormat) -> Result<(), TryInitError> {
    let wanted = std::env::var("RUST_LOG").ok().filter(|wanted| !wanted.is_empty());
    let parsed = wanted.as_deref().map(str::parse::<Targets>);
    let levels = match &parsed {
        Some(Ok(targets)) => targets.clone(),
        _ => Targets::new().with_default(LevelFilter::INFO),
    };
    let colours = format == LogFormat::Text && has_colours(&io::stderr());
    let lines = fmt::layer().with_writer(move || OneLine::new(LogOutput, colours));
    let lines = match format {
        LogFormat::Text => lines.with_ansi(colours).boxed(),
        LogFormat::Json => lines.json().flatten_event(true).boxed(),
    };
    tracing_subscriber::registry().with(levels).with(lines).try_init()?;
    if let Some(Err(error)) = parsed {
        tracing::warn!("cannot parse RUST_LOG; logging at level info: {error}");
    }
    Ok(())
}
