//! Reads from a NameNode's web server why the NameNode is starting, slow or short of blocks.

use std::time::{Duration, Instant};

use hadoop_conf::keys::{
    BLOCK_SIZE, HA_TAIL_EDITS_IN_PROGRESS, IPC_SERVER_HANDLER_QUEUE_SIZE, SAFE_MODE_THRESHOLD,
};
use hadoop_conf::{Configuration, Environment};
use hadoop_peers::namenode::{
    DEFAULT_BLOCK_SIZE, LiveDataNodes, MissingBlocks, NameNodePages, StartState, Startup,
};
use hadoop_peers::state::Polled;
use hadoop_process::tools::time::now_ms;
use parking_lot::Mutex;

use super::tailing::tailing_policy;
use crate::model::{
    FULL_HEAP_PERCENT, FailedStarts, GcTime, LoadSample, NameNodeSettings, Pressure, PressureWatch,
    StartWatch,
};

/// The time for which a sample is reused, however often the NameNode is polled.
const SAMPLE_TTL: Duration = Duration::from_secs(5);

/// The time for which the list of DataNodes is reused, because it can have megabytes.
const DATANODES_TTL: Duration = Duration::from_secs(60);

const HANDLER_COUNT: &str = "dfs.namenode.handler.count";

/// The samples of one NameNode.
#[derive(Default)]
pub(super) struct VitalsWatch {
    starts: Mutex<StartWatch>,
    pressure: Mutex<PressureWatch>,
    latest: Mutex<Option<(Instant, Pressure, Option<MissingBlocks>)>>,
    datanodes: Mutex<Option<(Instant, Option<LiveDataNodes>)>>,
}

impl VitalsWatch {
    /// Records the state of the NameNode's start. Returns its progress, and its failed starts.
    pub(super) fn observe_start(
        &self,
        state: StartState,
    ) -> (Option<Startup>, Option<FailedStarts>) {
        let mut starts = self.starts.lock();
        starts.observe(state, now_ms());
        if matches!(state, StartState::Stopped | StartState::Starting(_)) {
            (*self.pressure.lock(), *self.latest.lock()) = Default::default();
            *self.datanodes.lock() = None;
        }
        let startup = if let StartState::Starting(startup) = state { Some(startup) } else { None };
        (startup, starts.failed_starts())
    }

    /// Returns the pressure on the NameNode, and its missing blocks. `port` is its port for clients.
    pub(super) async fn sample(
        &self,
        pages: &NameNodePages,
        port: u16,
        queue_capacity: Option<u64>,
        uptime_ms: Option<u64>,
    ) -> (Pressure, Option<MissingBlocks>) {
        let latest = *self.latest.lock();
        if let Some((_, pressure, blocks)) = latest.filter(|(at, ..)| at.elapsed() < SAMPLE_TTL) {
            return (pressure, blocks);
        }
        let begun = Instant::now();
        let (heap, paused_ms, queue_length, blocks) = tokio::join!(
            pages.heap_use(FULL_HEAP_PERCENT),
            pages.gc_paused_ms(),
            pages.queue_length(port),
            pages.missing_blocks(),
        );
        let gc =
            paused_ms.zip(uptime_ms).map(|(paused_ms, uptime_ms)| GcTime { paused_ms, uptime_ms });
        // Whether a queue is full is unknown without the settings of the running process.
        let sample = LoadSample { heap, gc, queue_length: queue_capacity.and(queue_length) };
        let pressure = self.pressure.lock().observe(sample, queue_capacity.unwrap_or(0), now_ms());
        *self.latest.lock() = Some((begun, pressure, blocks));
        (pressure, blocks)
    }

    /// Returns the live DataNodes, from a recent reading if there is one.
    pub(super) async fn live_datanodes(
        &self,
        pages: &NameNodePages,
        block_size: u64,
    ) -> Option<LiveDataNodes> {
        let latest = self.datanodes.lock().clone();
        if let Some((_, nodes)) = latest.filter(|(at, _)| at.elapsed() < DATANODES_TTL) {
            return nodes;
        }
        let nodes = pages.live_datanodes(block_size).await;
        *self.datanodes.lock() = Some((Instant::now(), nodes.clone()));
        nodes
    }
}

/// Reads the settings of the running process. The site files of the polling host may differ.
pub(super) async fn running_settings(pages: &NameNodePages) -> Polled<NameNodeSettings> {
    let mut conf = Configuration::empty(Environment::empty());
    for (key, value) in pages.settings().await? {
        conf.set(&key, &value, "the NameNode's /conf");
    }
    Ok(settings(&conf))
}

/// An invalid value counts as the default, because it also keeps the NameNode from starting.
pub(super) fn settings(conf: &Configuration) -> NameNodeSettings {
    let number = |key, default: u64| {
        let value = conf.long_or(key, default.cast_signed());
        value.ok().and_then(|value| u64::try_from(value).ok()).unwrap_or(default)
    };
    let threshold = conf.float(SAFE_MODE_THRESHOLD).map(|threshold| threshold as f32);
    let block_size = conf.long_bytes(BLOCK_SIZE).ok().and_then(|size| size.try_into().ok());
    NameNodeSettings {
        block_size: block_size.unwrap_or(DEFAULT_BLOCK_SIZE),
        tailing: tailing_policy(conf),
        tails_in_progress: conf.boolean_or(HA_TAIL_EDITS_IN_PROGRESS, false).unwrap_or(false),
        safe_mode_threshold: threshold.unwrap_or(MissingBlocks::DEFAULT_THRESHOLD),
        queue_capacity: number(HANDLER_COUNT, 10)
            .saturating_mul(number(IPC_SERVER_HANDLER_QUEUE_SIZE, 100)),
    }
}
