//! `GET /getJournal`: returns a segment of a journal as a file, for NameNodes that read edits and
//! for peers that recover. Source: `GetJournalEditServlet`.

mod transfer;

use std::sync::Arc;

use axum::Extension;
use axum::body::Body;
use axum::extract::State;
use axum::http::header::{CONTENT_DISPOSITION, CONTENT_LENGTH, CONTENT_RANGE, HeaderName, RANGE};
use axum::http::{HeaderMap, Response, StatusCode, Uri};
use axum::response::IntoResponse;
use hadoop_ipc::class_name::{ILLEGAL_ARGUMENT, IO};
use journalnode_log::engine::Failure;
use journalnode_log::storage::OpenedSegment;
use journalnode_log::types::{StorageInfo, TxId};
use tracing::{debug, warn};
use transfer::Transfer;

use super::authentication::{Caller, Filter};
use super::page::{ErrorPage, Query, TEXT, page};
use super::requestors::Requestors;
use super::site::Shared;
use crate::node::{DirectoryError, NodeError};

pub(super) use transfer::{FileQueue, FileSocket};

/// The header in which Hadoop's clients expect the file name.
const NAME_HEADER: HeaderName = HeaderName::from_static("x-image-edits-name");

const UNAUTHENTICATED: &str = "Security enabled but user not authenticated by filter";

const NOT_PERMITTED: &str = "Only Namenode and another JournalNode may access this servlet";

/// Handles `GET` and `HEAD`.
pub(super) async fn get_journal(
    State(shared): State<Arc<Shared>>,
    Extension(caller): Extension<Caller>,
    files: Option<Extension<FileQueue>>,
    uri: Uri,
    headers: HeaderMap,
) -> Response<Body> {
    let query = Query::parse(uri.query());
    match open(&shared, &SegmentRequest(&query), &caller).await {
        Ok(segment) => {
            send(&shared, segment, first_byte(&headers), files.map(|Extension(files)| files))
        }
        Err(refusal) => {
            let (status, message) = (refusal.status(), &refusal.to_string());
            match refusal {
                DownloadRefusal::NoSegment(_) => debug!("{message}"),
                // The message may contain line breaks sent by the client.
                _ => warn!("refused the request for {uri}: {message:?}"),
            }
            ErrorPage { status, message, path: uri.path(), servlet: "getJournal" }.response()
        }
    }
}

/// Opens a segment after running the same checks as Hadoop, in the same order.
async fn open(
    shared: &Shared,
    request: &SegmentRequest<'_>,
    caller: &Caller,
) -> Result<OpenedSegment, DownloadRefusal> {
    let journal = shared.site.node.find_journal(request.journal()?).await?;
    if let Some(requestors) = &shared.site.access.requestors {
        check_requestor(requestors, caller, shared.site.access.filter.as_ref())?;
    }
    let status = journal.status();
    request.check_storage(status.info.as_ref())?;
    let first = request.first_txid()?;
    if !status.is_formatted() {
        let current = status.directory.join("current");
        return Err(DownloadRefusal::failed(
            IO,
            format!("Invalid directory or I/O error occurred for dir: {}", current.display()),
        ));
    }
    journal.open_segment(first, request.in_progress_ok())?.ok_or(DownloadRefusal::NoSegment(first))
}

/// Returns `N` from `Range: bytes=N-`, which readers use to follow a growing segment. Other ranges
/// are ignored; Hadoop ignores all ranges.
fn first_byte(headers: &HeaderMap) -> Option<u64> {
    headers.get(RANGE)?.to_str().ok()?.strip_prefix("bytes=")?.strip_suffix('-')?.parse().ok()
}

fn send(
    shared: &Shared,
    segment: OpenedSegment,
    first_byte: Option<u64>,
    files: Option<FileQueue>,
) -> Response<Body> {
    let first_byte = first_byte.filter(|first| *first < segment.len);
    let range =
        |first| [(CONTENT_RANGE, format!("bytes {first}-{}/{}", segment.len - 1, segment.len))];
    let (range, offset) = (first_byte.map(range), first_byte.unwrap_or(0));
    let headers = [
        (CONTENT_LENGTH, (segment.len - offset).to_string()),
        (NAME_HEADER, segment.name.clone()),
        (CONTENT_DISPOSITION, format!("attachment; filename={}", segment.name)),
    ];
    let limits = Arc::clone(&shared.transfers);
    let blocking = shared.site.node.blocking();
    let transfer = Transfer::new(segment, offset, files, shared.site.bandwidth, limits, blocking);
    let status = if range.is_some() { StatusCode::PARTIAL_CONTENT } else { StatusCode::OK };
    (status, range, headers, page(TEXT, transfer.into_body())).into_response()
}

/// The reason for not sending a segment.
#[derive(Debug, PartialEq, Eq, derive_more::Display)]
enum DownloadRefusal {
    /// This caller is not allowed to fetch segments.
    Forbidden(String),
    /// No segment starts at this transaction, except possibly an in-progress segment that the
    /// caller did not ask for.
    #[display("No edit log found starting at txid {_0}")]
    NoSegment(TxId),
    /// Any other error. Hadoop handles all exceptions in the same way.
    #[display("getedit failed. {class}: {message}")]
    Failed { class: &'static str, message: String },
}

impl DownloadRefusal {
    fn failed(class: &'static str, message: impl Into<String>) -> Self {
        Self::Failed { class, message: message.into() }
    }

    fn status(&self) -> StatusCode {
        match self {
            Self::Forbidden(_) => StatusCode::FORBIDDEN,
            Self::NoSegment(_) => StatusCode::NOT_FOUND,
            Self::Failed { .. } => StatusCode::INTERNAL_SERVER_ERROR,
        }
    }
}

impl From<Failure> for DownloadRefusal {
    fn from(failure: Failure) -> Self {
        Self::failed(failure.java_class(), failure.to_string())
    }
}

impl From<NodeError> for DownloadRefusal {
    fn from(error: NodeError) -> Self {
        let class = match &error {
            NodeError::BadId(_) | NodeError::Directory(DirectoryError::NotAbsolute(_)) => {
                ILLEGAL_ARGUMENT
            }
            NodeError::Directory(_) | NodeError::TooMany | NodeError::Left => IO,
            NodeError::Journal(failure) => failure.java_class(),
        };
        Self::failed(class, error.to_string())
    }
}

/// The parameters of a request. They are read in the same order as in Hadoop, because the order
/// determines which error is reported if several parameters are invalid.
struct SegmentRequest<'a>(&'a Query);

impl SegmentRequest<'_> {
    /// Returns the `jid` parameter without validating it.
    fn journal(&self) -> Result<&str, DownloadRefusal> {
        let missing = || DownloadRefusal::failed(ILLEGAL_ARGUMENT, "bad journal id: null");
        self.0.value("jid").ok_or_else(missing)
    }

    /// Whether an in-progress segment is acceptable: true unless the parameter is `false`.
    fn in_progress_ok(&self) -> bool {
        !self.0.value("inProgressOk").is_some_and(|value| value.eq_ignore_ascii_case("false"))
    }

    /// Rejects callers from another namespace. The layout version and creation time may differ, as
    /// they do during an upgrade.
    fn check_storage(&self, ours: Option<&StorageInfo>) -> Result<(), DownloadRefusal> {
        let Some(theirs) = self.0.value("storageInfo") else { return Ok(()) };
        let fields: Vec<&str> = theirs.split(':').collect();
        let id = fields.get(1).ok_or_else(|| index_out_of_bounds(1, &fields))?;
        let expected_id: i32 = id.parse().map_err(|_| number_format(id))?;
        let expected_cluster = fields.get(3).filter(|field| !field.is_empty());
        let expected_cluster = expected_cluster.ok_or_else(|| index_out_of_bounds(3, &fields))?;
        let (id, cluster) =
            ours.map_or((0, ""), |info| (info.namespace_id, info.cluster_id.as_str()));
        if id == expected_id && cluster == *expected_cluster {
            return Ok(());
        }
        Err(DownloadRefusal::Forbidden(format!(
            "This node has namespaceId '{id} and clusterId '{cluster}' but the requesting node \
             expected '{expected_id}' and '{expected_cluster}'"
        )))
    }

    /// Returns the `segmentTxId` parameter.
    fn first_txid(&self) -> Result<TxId, DownloadRefusal> {
        let missing = "Invalid request has no segmentTxId parameter";
        let value = self.0.value("segmentTxId").ok_or(DownloadRefusal::failed(IO, missing))?;
        value.parse().map(TxId).map_err(|_| number_format(value))
    }
}

fn number_format(value: &str) -> DownloadRefusal {
    let message = format!("For input string: \"{value}\"");
    DownloadRefusal::failed("java.lang.NumberFormatException", message)
}

fn index_out_of_bounds(index: usize, fields: &[&str]) -> DownloadRefusal {
    let message = format!("Index {index} out of bounds for length {}", fields.len());
    DownloadRefusal::failed("java.lang.ArrayIndexOutOfBoundsException", message)
}

fn check_requestor(
    requestors: &Requestors,
    caller: &Caller,
    filter: Option<&Filter>,
) -> Result<(), DownloadRefusal> {
    let claimed_user = filter.and_then(|filter| filter.claimed_user(caller));
    match caller {
        Caller::Anonymous => Err(DownloadRefusal::failed(IO, UNAUTHENTICATED)),
        caller if requestors.admit(caller) => Ok(()),
        _ if claimed_user.as_ref() == Some(&requestors.own_user) => Ok(()),
        _ => Err(DownloadRefusal::Forbidden(NOT_PERMITTED.to_owned())),
    }
}

#[cfg(test)]
mod tests {
    use journalnode_log::types::LayoutVersion;

    use super::*;

    fn ours() -> StorageInfo {
        StorageInfo {
            layout_version: LayoutVersion(-67),
            namespace_id: 7,
            cluster_id: "CID-a".into(),
            c_time: 5,
        }
    }

    fn check(query: &str, info: Option<&StorageInfo>) -> Result<(), DownloadRefusal> {
        SegmentRequest(&Query::parse(Some(query))).check_storage(info)
    }

    #[test]
    fn jn_126_only_the_value_false_excludes_in_progress_segments() {
        let ok = |query| SegmentRequest(&Query::parse(Some(query))).in_progress_ok();
        assert!(ok("") && ok("inProgressOk=") && ok("inProgressOk=no") && ok("inProgressOk=true"));
        assert!(!ok("inProgressOk=false") && !ok("inProgressOk=FALSE"));
        assert!(ok("inProgressOk=+false"));
    }

    #[test]
    fn jn_124_namespace_and_cluster_must_match_and_nothing_else() {
        assert!(check("", Some(&ours())).is_ok());
        assert!(check("storageInfo=-1%3A7%3A99%3ACID-a", Some(&ours())).is_ok());
        let wrong = check("storageInfo=-67:1:0:CID-wrong", Some(&ours()));
        assert_eq!(
            wrong,
            Err(DownloadRefusal::Forbidden(
                "This node has namespaceId '7 and clusterId 'CID-a' but the requesting node \
             expected '1' and 'CID-wrong'"
                    .into()
            ))
        );
        assert!(matches!(
            check("storageInfo=-67:7:0:CID-a", None),
            Err(DownloadRefusal::Forbidden(_))
        ));
    }

    #[test]
    fn jn_125_malformed_parameters_are_failures() {
        for query in ["storageInfo=", "storageInfo=1:x:0:C", "storageInfo=1:7:0:"] {
            assert!(
                matches!(check(query, Some(&ours())), Err(DownloadRefusal::Failed { .. })),
                "{query}"
            );
        }
        for query in ["", "segmentTxId=", "segmentTxId=1x", "segmentTxId=9223372036854775808"] {
            let query = Query::parse(Some(query));
            let refusal = SegmentRequest(&query).first_txid().unwrap_err();
            assert!(matches!(refusal, DownloadRefusal::Failed { .. }), "{query:?}");
        }
        let query = Query::parse(Some("segmentTxId=-1"));
        assert_eq!(SegmentRequest(&query).first_txid(), Ok(TxId(-1)));
    }
}
