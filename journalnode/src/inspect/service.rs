use std::sync::Arc;

use hadoop_process::logging::without_error_codes;
use hadoop_process::plural::counted;
use hadoop_proto::inspect::v1::inspect_server::Inspect;
use hadoop_proto::inspect::v1::scrub_finding::Verdict;
use hadoop_proto::inspect::v1::scrub_response::Event;
use hadoop_proto::inspect::v1::{
    HistoryRequest, HistoryResponse, ListJournalsRequest, ListJournalsResponse, ScrubFinding,
    ScrubProgress, ScrubRequest, ScrubResponse, ScrubSummary,
};
use journalnode_log::types::{JournalId, SegmentFile};
use tokio::sync::mpsc;
use tokio_util::sync::CancellationToken;
use tonic::transport::server::UdsConnectInfo;
use tonic::{Request, Response, Status};
use tracing::info;

use super::context::{InspectContext, LongCalls, ResponseSender, ResponseStream};
use super::history;
use crate::journal::Journal;
use crate::scrub::{Finding, ScrubEvent, Scrubber};

/// Implements the gRPC service defined in `proto/inspect/v1`.
pub(super) struct InspectService {
    inspected: InspectContext,
    long_calls: LongCalls,
}

impl InspectService {
    pub(super) fn new(inspected: InspectContext, stopping: CancellationToken) -> Self {
        Self { inspected, long_calls: LongCalls::new(stopping) }
    }
}

#[tonic::async_trait]
impl Inspect for InspectService {
    type ScrubStream = ResponseStream<ScrubResponse>;

    async fn list_journals(
        &self,
        _: Request<ListJournalsRequest>,
    ) -> Result<Response<ListJournalsResponse>, Status> {
        let formatted = self.inspected.formatted_journals();
        let journals = formatted.iter().map(|journal| journal.id().to_string()).collect();
        Ok(Response::new(ListJournalsResponse { journals }))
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
        let caller = request.extensions().get::<UdsConnectInfo>().and_then(|info| info.peer_cred);
        let request = request.into_inner();
        let journals = chosen_journals(&self.inspected, &request).await?;
        info!(
            uid = caller.map(|caller| caller.uid()),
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
        // A scrub of nothing must not pass, because the disk may be empty or unmounted.
        None => Some(inspected.formatted_journals()).filter(|all| !all.is_empty()).ok_or_else(|| {
            Status::not_found(
                "nothing was checked, because the JournalNode has not loaded any formatted journal; \
                 run `journalnode status`, or specify a journal with --journal",
            )
        }),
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
