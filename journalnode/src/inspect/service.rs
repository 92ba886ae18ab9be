use std::sync::Arc;

use hadoop_process::logging::without_error_codes;
use hadoop_process::plural::counted;
use hadoop_proto::inspect::v1::inspect_server::Inspect;
use hadoop_proto::inspect::v1::scrub_finding::Verdict;
use hadoop_proto::inspect::v1::scrub_response::Event;
use hadoop_proto::inspect::v1::{
    HistoryRequest, HistoryResponse, ScrubFinding, ScrubProgress, ScrubRequest, ScrubResponse,
    ScrubSummary, StatusRequest, StatusResponse, WatchRequest,
};
use journalnode_log::types::{JournalId, SegmentFile};
use tokio::sync::mpsc;
use tokio_util::sync::CancellationToken;
use tonic::{Request, Response, Status};
use tracing::info;

use super::context::{InspectContext, LongCalls, ResponseSender, ResponseStream};
use super::{history, status};
use crate::journal::Journal;
use crate::scrub::{Finding, ScrubEvent, Scrubber};

/// Implements the gRPC service defined in `proto/inspect/v1`.
pub(super) struct InspectService {
    inspected: Arc<InspectContext>,
    long_calls: LongCalls,
}

impl InspectService {
    pub(super) fn new(inspected: Arc<InspectContext>, stopping: CancellationToken) -> Self {
        Self { inspected, long_calls: LongCalls::new(stopping) }
    }
}

#[tonic::async_trait]
impl Inspect for InspectService {
    type WatchStream = ResponseStream<StatusResponse>;
    type ScrubStream = ResponseStream<ScrubResponse>;

    async fn status(&self, _: Request<StatusRequest>) -> Result<Response<StatusResponse>, Status> {
        status::read(&self.inspected).await.map(Response::new)
    }

    async fn watch(
        &self,
        request: Request<WatchRequest>,
    ) -> Result<Response<Self::WatchStream>, Status> {
        let interval = status::interval(request.get_ref())?;
        let inspected = Arc::clone(&self.inspected);
        self.long_calls.start(|answers| status::watch(inspected, interval, answers))
    }

    async fn history(
        &self,
        request: Request<HistoryRequest>,
    ) -> Result<Response<HistoryResponse>, Status> {
        history::read(&self.inspected, request.get_ref()).await.map(Response::new)
    }

    async fn scrub(
        &self,
        request: Request<ScrubRequest>,
    ) -> Result<Response<Self::ScrubStream>, Status> {
        let peer = request.remote_addr();
        let request = request.into_inner();
        let journals = chosen_journals(&self.inspected, &request).await?;
        info!(
            peer = peer.map(tracing::field::display),
            unpaced = request.unpaced,
            "received a request to scrub {}",
            counted(journals.len(), "journal")
        );
        let scrubber = Arc::clone(&self.inspected.scrubber);
        self.long_calls.start(|answers| run_scrub(scrubber, journals, request.unpaced, answers))
    }
}

/// Returns the journals selected by the request.
async fn chosen_journals(
    inspected: &InspectContext,
    request: &ScrubRequest,
) -> Result<Vec<Arc<Journal>>, Status> {
    match &request.journal {
        Some(name) => Ok(vec![inspected.journal(name).await?]),
        None => Ok(inspected.node.loaded()),
    }
}

/// Runs a scrub and sends its findings. If the caller disconnects, the scrub ends after the current
/// segment.
async fn run_scrub(
    scrubber: Arc<Scrubber>,
    journals: Vec<Arc<Journal>>,
    unpaced: bool,
    answers: ResponseSender<ScrubResponse>,
) -> Result<(), Status> {
    let (sender, mut events) = mpsc::channel(1);
    let check = tokio::spawn(async move { scrubber.check_now(&journals, unpaced, &sender).await });
    while let Some(event) = events.recv().await {
        answers.send(ScrubResponse { event: Some(scrub_event(event)) }).await?;
    }
    let ended = check.await.map_err(|panic| Status::internal(panic.to_string()))?;
    ended.map_err(|busy| Status::failed_precondition(busy.to_string()))
}

fn scrub_event(event: ScrubEvent) -> Event {
    match event {
        ScrubEvent::Progress { done, of, bytes } => {
            Event::Progress(ScrubProgress { segments: done, segments_to_check: of, bytes })
        }
        ScrubEvent::Found(journal, segment, finding) => {
            Event::Finding(scrub_finding(&journal, segment, finding))
        }
        ScrubEvent::Ended(totals) => Event::Summary(ScrubSummary {
            segments: totals.segments,
            bytes: totals.bytes,
            damaged: totals.damaged,
            healed: totals.healed,
            unknown: totals.unknown,
        }),
    }
}

fn scrub_finding(journal: &JournalId, segment: SegmentFile, finding: Finding) -> ScrubFinding {
    let (verdict, what, not_healed) = match finding {
        Finding::Damaged { what, not_healed: None } => (Verdict::Healed, what, None),
        Finding::Damaged { what, not_healed } => (Verdict::Damaged, what, not_healed),
        Finding::Unknown(why) => (Verdict::Unknown, why, None),
        // These findings are not sent to the caller.
        Finding::Sound | Finding::NotRecorded | Finding::Gone | Finding::Stopped => {
            (Verdict::Unspecified, String::new(), None)
        }
    };
    ScrubFinding {
        journal: journal.to_string(),
        first_txid: segment.first.0,
        last_txid: segment.last.unwrap_or(segment.first).0,
        verdict: verdict.into(),
        what: without_error_codes(&what),
        not_healed: not_healed.as_deref().map(without_error_codes),
    }
}
