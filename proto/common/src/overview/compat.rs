//! The public methods of the overview types. Each method converts to the cluster model and back.

use std::sync::Arc;
use std::time::Duration;

use crate::cluster::{ClusterInfo, ExpectedTxids, Hours, JournalInfo, JournalNodeInfo};
use crate::overview::full_overview::FullOverview;
use crate::overview::{Journal, JournalReport, Overview, Response};
use crate::poll_cache::{POLL_TTL, PollCache};
use crate::tools::time::now_ms;

impl Overview {
    /// Assesses the health of each nameservice, replacing any earlier assessment.
    #[must_use]
    pub fn judge(self) -> Self {
        self.judge_with_model().0
    }

    fn judge_with_model(mut self) -> (Self, ClusterInfo) {
        let cluster = ClusterInfo::from(&self).judge_all();
        for (released, judged) in self.nameservices.iter_mut().zip(&cluster.nameservices) {
            released.verdict = Some(judged.verdict.clone());
        }
        (self, cluster)
    }

    /// Formats the health assessments and repair steps for a terminal. Nameservices that have not
    /// been assessed are omitted.
    pub fn to_text(&self) -> String {
        let judged = self.nameservices.iter().filter_map(|nameservice| {
            Some(format!("{}: {}", nameservice.nameservice, nameservice.verdict.as_ref()?))
        });
        judged.collect()
    }
}

impl Response {
    /// Returns the data for the overview page, with a health assessment for each nameservice.
    pub fn data(overview: Overview) -> Self {
        let (overview, cluster) = overview.judge_with_model();
        FullOverview::new(&overview, &cluster).to_response()
    }
}

impl JournalReport {
    /// Returns the highest transaction that any node reports as committed. If no node reports one,
    /// returns the highest transaction that is stored on a majority.
    pub fn committed(reports: &[Self]) -> Option<u64> {
        let nodes: Vec<_> = reports.iter().cloned().map(JournalNodeInfo::from).collect();
        ExpectedTxids::of(&nodes).reported()
    }
}

impl Journal {
    /// Compares the JournalNodes of a journal with each other and with a transaction ID that was
    /// already committed when they responded.
    pub fn of_reports(
        reports: Vec<JournalReport>,
        committed: Option<u64>,
    ) -> (Self, Option<Hours>) {
        let nodes = reports.into_iter().map(JournalNodeInfo::from).collect();
        let journal = JournalInfo::compare(nodes, committed, false, now_ms());
        (Self::from(&journal), journal.hours)
    }
}

/// A daemon's latest overview. The overview is collected on demand and shared by all readers.
#[derive(Debug, Default)]
pub struct SharedOverview(PollCache<(Arc<Overview>, Response)>);

impl SharedOverview {
    /// The TTL of the cached overview. The page reloads its data every 2 s.
    pub const LIFETIME: Duration = POLL_TTL;

    /// Returns the cached data, after refreshing it with `collect` if it has expired.
    pub async fn read(&self, collect: impl Future<Output = Overview>) -> Response {
        let judged = async {
            let overview = collect.await.judge();
            (Arc::new(overview.clone()), Response::data(overview))
        };
        self.0.read(judged).await.1.clone()
    }

    /// Returns the latest assessed overview and its age, without waiting.
    pub fn last_read(&self) -> Option<(Arc<Overview>, Duration)> {
        self.0.latest().map(|(latest, age)| (Arc::clone(&latest.0), age))
    }
}
