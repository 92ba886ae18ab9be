use super::cache::CachedEdits;
use super::{Effect, Failure, Fault, Refusal, State, Tail};
use crate::types::{Epoch, PaxosRecord, SegmentFile, SegmentState, StorageInfo, TxId};

/// The next step that the engine requests.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Decision<R> {
    /// The caller must run this query, add the result to the facts, and call the engine again.
    Ask(Query),
    /// The caller must apply these effects in order, and then respond.
    Act {
        /// The changes that must become durable first. They apply even if the answer is a failure,
        /// because Hadoop's checks change the state one by one: a promise remains even if a later
        /// check refuses the request.
        effects: Vec<Effect>,
        /// The response to send if all effects succeed.
        answer: Result<R, Failure>,
    },
}

impl Decision<()> {
    /// Returns a decision that succeeds without any effects.
    pub fn nothing() -> Self {
        Self::Act { effects: Vec::new(), answer: Ok(()) }
    }
}

/// The reason why the engine stopped processing a request early.
#[derive(Debug)]
pub(super) enum Stop {
    Ask(Query),
    Fail(Failure),
}

impl From<Refusal> for Stop {
    fn from(refusal: Refusal) -> Self {
        Self::Fail(refusal.into())
    }
}

impl From<Fault> for Stop {
    fn from(fault: Fault) -> Self {
        Self::Fail(fault.into())
    }
}

/// The state as it will be once the effects collected so far have been applied.
#[derive(Debug)]
pub(super) struct Draft<'a> {
    pub(super) state: &'a State,
    pub(super) promised: Epoch,
    pub(super) serial: i64,
    pub(super) committed: Option<TxId>,
    effects: Vec<Effect>,
}

impl<'a> Draft<'a> {
    pub(super) fn push(&mut self, effect: Effect) {
        match &effect {
            Effect::PromiseEpoch(epoch) => {
                if *epoch > self.promised {
                    self.serial = State::NO_SERIAL;
                }
                self.promised = *epoch;
            }
            Effect::NoteIpcSerial(serial) => self.serial = *serial,
            Effect::SetCommittedTxId(txid) => self.committed = Some(*txid),
            _ => {}
        }
        self.effects.push(effect);
    }

    /// Closes the open segment, if any, and leaves its file in progress.
    pub(super) fn abort_segment(&mut self) {
        if self.state.open.is_some() {
            self.push(Effect::AbortSegment);
        }
    }
}

/// Makes a decision on a draft of the state, which collects the effects.
pub(super) fn decide<R>(
    state: &State,
    body: impl FnOnce(&mut Draft<'_>) -> Result<R, Stop>,
) -> Decision<R> {
    let mut draft = Draft {
        state,
        promised: state.last_promised_epoch,
        serial: state.ipc_serial,
        committed: state.committed_txid,
        effects: Vec::new(),
    };
    let answer = match body(&mut draft) {
        Ok(reply) => Ok(reply),
        Err(Stop::Ask(query)) => return Decision::Ask(query),
        Err(Stop::Fail(failure)) => Err(failure),
    };
    match &state.out_of_service {
        Some(reason) if draft.effects.iter().any(Effect::is_durable) => Decision::Act {
            effects: Vec::new(),
            answer: Err(Refusal::OutOfService { reason: reason.clone() }.into()),
        },
        _ => Decision::Act { effects: draft.effects, answer },
    }
}

/// A request from the engine for information from the disk or from a peer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Query {
    /// The last transaction in an edits file.
    Scan(ScanTarget),
    /// The content of `paxos/<first>`.
    Paxos(TxId),
    /// Free space of the file system, in bytes.
    FreeSpace,
    /// Whether `edits_inprogress_<first>.epoch=<epoch>` exists.
    Download {
        /// First transaction of the segment.
        first: TxId,
        /// The epoch of the recovery that downloaded the file.
        epoch: Epoch,
    },
    /// Fetches a segment from a peer into `edits_inprogress_<first>.epoch=<epoch>` and syncs it.
    /// This is the only query that uses the network.
    Fetch(Fetch),
    /// Reads transactions that are not in the cache from the edits files.
    Edits(EditsQuery),
    /// Whether `previous` exists, and if so, the content of its VERSION file.
    PreviousVersion,
    /// The VERSION in `current`, as it is on disk now.
    CurrentVersion,
}

impl Query {
    /// Returns a description of the query for log messages; `None` if it is not a disk query.
    pub fn of_disk(&self) -> Option<&'static str> {
        Some(match self {
            Self::Scan(_) => "scanning a segment",
            Self::Edits(_) => "reading edits",
            Self::Paxos(_) => "reading a recovery record",
            Self::FreeSpace => "checking free space",
            Self::Download { .. } => "checking for a downloaded segment",
            Self::PreviousVersion | Self::CurrentVersion => "reading VERSION",
            Self::Fetch(_) => return None,
        })
    }
}

/// The edits file to scan.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ScanTarget {
    /// A segment of `current/`.
    Segment(SegmentFile),
    /// `edits_inprogress_<first>.epoch=<epoch>`.
    Download {
        /// First transaction of the segment.
        first: TxId,
        /// The epoch of the recovery that downloaded the file.
        epoch: Epoch,
    },
}

/// A segment to fetch from a peer, for `acceptRecovery`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Fetch {
    /// The segment that the fetched file must hold.
    pub segment: SegmentState,
    /// Epoch of the recovery, part of the temporary file's name.
    pub epoch: Epoch,
    /// The URL of the file.
    pub url: String,
}

/// The query results collected for a request so far, including failures.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Facts {
    known: Vec<(Query, Result<Answer, Fault>)>,
}

/// The result of a [`Query`]. The variant matches the kind of query.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Answer {
    /// The answer to [`Query::Scan`].
    Tail(Tail),
    /// The answer to [`Query::Paxos`].
    Paxos(Option<PaxosRecord>),
    /// The answer to [`Query::FreeSpace`], in bytes.
    FreeSpace(u64),
    /// The answer to [`Query::Download`].
    Download(bool),
    /// The answer to [`Query::Fetch`]: the file exists, is synced, and holds the requested segment.
    Fetched,
    /// The answer to [`Query::Edits`]: the transactions that could be read, possibly none.
    Edits(CachedEdits),
    /// The answer to [`Query::PreviousVersion`] and [`Query::CurrentVersion`].
    Version(Option<StorageInfo>),
}

impl Facts {
    /// Records the result of a query.
    pub fn learn(&mut self, query: Query, answer: Result<Answer, Fault>) {
        self.known.push((query, answer));
    }

    /// Returns the result of a query, or stops the decision to request it.
    fn require_answer(&self, query: Query) -> Result<Answer, Stop> {
        match self.known.iter().find(|(known, _)| *known == query) {
            Some((_, Ok(answer))) => Ok(answer.clone()),
            Some((_, Err(fault))) => Err(fault.clone().into()),
            None => Err(Stop::Ask(query)),
        }
    }

    pub(super) fn tail(&self, target: ScanTarget) -> Result<Tail, Stop> {
        match self.require_answer(Query::Scan(target))? {
            Answer::Tail(tail) => Ok(tail),
            other => Err(mismatch(&other)),
        }
    }

    pub(super) fn paxos(&self, first: TxId) -> Result<Option<PaxosRecord>, Stop> {
        match self.require_answer(Query::Paxos(first))? {
            Answer::Paxos(record) => Ok(record),
            other => Err(mismatch(&other)),
        }
    }

    pub(super) fn download(&self, first: TxId, epoch: Epoch) -> Result<bool, Stop> {
        match self.require_answer(Query::Download { first, epoch })? {
            Answer::Download(exists) => Ok(exists),
            other => Err(mismatch(&other)),
        }
    }

    pub(super) fn fetched(&self, fetch: Fetch) -> Result<(), Stop> {
        match self.require_answer(Query::Fetch(fetch))? {
            Answer::Fetched => Ok(()),
            other => Err(mismatch(&other)),
        }
    }

    /// Returns the edits read from the files, with the query that requested them. A request reads
    /// the files only once, because the end of the log may have moved by the time the engine runs
    /// again.
    pub(super) fn edits(&self) -> Result<Option<(&EditsQuery, CachedEdits)>, Stop> {
        let asked = self.known.iter().find_map(|(query, answer)| match query {
            Query::Edits(query) => Some((query, answer)),
            _ => None,
        });
        match asked {
            None => Ok(None),
            Some((query, Ok(Answer::Edits(edits)))) => Ok(Some((query, edits.clone()))),
            Some((_, Ok(other))) => Err(mismatch(other)),
            Some((_, Err(fault))) => Err(fault.clone().into()),
        }
    }

    pub(super) fn version(&self, query: Query) -> Result<Option<StorageInfo>, Stop> {
        match self.require_answer(query)? {
            Answer::Version(info) => Ok(info),
            other => Err(mismatch(&other)),
        }
    }
}

/// Reports an answer of the wrong kind, which is a bug in the I/O layer. Only the current request
/// fails.
fn mismatch(answer: &Answer) -> Stop {
    let message = format!("internal error: {answer:?} is not a valid result for the query");
    Stop::from(Fault { java_class: "java.io.IOException", message })
}

/// Consecutive transactions to be read from the edits files.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct EditsQuery {
    /// The files that contain the transactions, in order and without gaps.
    pub segments: Vec<SegmentFile>,
    /// The first transaction to read. It is in the first file of `segments`.
    pub since: TxId,
    /// The last transaction that may be read. A later transaction may be only partly written.
    pub up_to: TxId,
    /// The maximum number of transactions.
    pub max: u32,
    /// The maximum length in bytes, including the header. The first transaction may exceed it.
    pub max_bytes: usize,
    /// The promised epoch at the time of the query. A newer writer may replace the content of the
    /// open segment, which invalidates the result.
    pub promised: Epoch,
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::engine::fixture::{Given, decided};

    #[test]
    fn draft_state_reflects_its_pending_effects() {
        let state = Given::formatted().promised(3).serial(9).committed(5).state();
        decided(
            &state,
            decide(&state, |draft| {
                draft.push(Effect::PromiseEpoch(Epoch(3)));
                assert_eq!(draft.serial, 9, "the same promise is not a new writer");
                draft.push(Effect::PromiseEpoch(Epoch(4)));
                assert_eq!((draft.promised, draft.serial), (Epoch(4), State::NO_SERIAL));
                draft.push(Effect::NoteIpcSerial(2));
                draft.push(Effect::SetCommittedTxId(TxId(7)));
                assert_eq!((draft.serial, draft.committed), (2, Some(TxId(7))));
                draft.abort_segment();
                Ok(())
            }),
        )
        .answers(())
        .leaves(|state| {
            state.last_promised_epoch = Epoch(4);
            state.ipc_serial = 2;
            state.committed_txid = Some(TxId(7));
        });
    }

    #[test]
    fn query_drops_effects_collected_so_far() {
        let state = Given::formatted().state();
        let decision: Decision<()> = decide(&state, |draft| {
            draft.push(Effect::PromiseEpoch(Epoch(1)));
            Err(Stop::Ask(Query::FreeSpace))
        });
        assert_eq!(decision, Decision::Ask(Query::FreeSpace));
    }

    #[test]
    fn out_of_service_journal_performs_no_durable_effect() {
        let state = Given::formatted().out_of_service().state();
        for effect in [Effect::PreUpgrade, Effect::SetCommittedTxId(TxId(1)), Effect::AbortSegment]
        {
            let decision = decide(&state, |draft| {
                draft.push(effect);
                Ok(())
            });
            decided(&state, decision).fails("IOException", "out of service").changes_nothing();
        }
    }

    #[test]
    fn mismatched_query_result_is_a_fault_instead_of_a_panic() {
        let mut facts = Facts::default();
        facts.learn(Query::CurrentVersion, Ok(Answer::Fetched));
        facts.learn(Query::Paxos(TxId(1)), Ok(Answer::FreeSpace(1)));
        for stop in
            [facts.version(Query::CurrentVersion).unwrap_err(), facts.paxos(TxId(1)).unwrap_err()]
        {
            assert!(
                matches!(stop, Stop::Fail(failure) if failure.java_class() == "java.io.IOException")
            );
        }
    }
}
