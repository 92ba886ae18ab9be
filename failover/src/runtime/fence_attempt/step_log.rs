//! The steps of one fencing attempt and their durations, for the failover history.

use tokio::time::Instant;

/// The results of an attempt, in the order in which the steps have begun.
#[derive(Default)]
pub(super) struct StepLog {
    entries: Vec<String>,
    /// The step that is running or has ended last. The steps run one at a time.
    latest: Option<LatestStep>,
}

struct LatestStep {
    entry: usize,
    name: String,
    begun: Instant,
    is_running: bool,
}

impl StepLog {
    pub(super) fn note(&mut self, result: String) {
        self.entries.push(result);
    }

    pub(super) fn begin(&mut self, name: String) {
        let entry = self.entries.len();
        self.entries.push(String::new());
        self.latest = Some(LatestStep { entry, name, begun: Instant::now(), is_running: true });
    }

    /// Continues the latest step, whose result and duration are replaced when it ends again.
    pub(super) fn resume(&mut self) {
        if let Some(step) = &mut self.latest {
            step.is_running = true;
        }
    }

    /// Ends the running step, if there is one, and returns its entry.
    pub(super) fn end(&mut self, result: &str) -> Option<String> {
        let step = self.latest.as_mut().filter(|step| step.is_running)?;
        step.is_running = false;
        let entry = self.entries.get_mut(step.entry)?;
        *entry = format!("{} ({} ms): {result}", step.name, step.begun.elapsed().as_millis());
        Some(entry.clone())
    }

    pub(super) fn report(&self) -> String {
        self.entries.join("; ")
    }
}
