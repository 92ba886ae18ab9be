use std::path::PathBuf;

use journalnode_log::engine::fixture::{Directory, Log, namespace, not_found};
use journalnode_log::engine::{
    self, Answer as Fact, Decision, Effect, Facts, Failure, Fault, Fetch, Query, RequestInfo,
    ScanTarget, State,
};
use journalnode_log::types::{LayoutVersion, SegmentFile, TxId};

use crate::quorum::engine::{Answer, Call, NodeFailure};

/// The way in which a node crashes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum Crash {
    /// All written data survives, whether or not it was synced.
    Kill,
    /// All unsynced data is lost.
    PowerCut,
    /// The node shuts down cleanly, and the next process resumes the open segment.
    CleanShutdown,
}

/// A callback that returns the segment content that a peer would serve for a fetch.
pub(super) type Served<'a> = &'a dyn Fn(&Fetch) -> Option<Log>;

/// One node's journal: the real acceptor, running on an in-memory disk.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Node {
    /// The node's name, which is also its address.
    pub(super) name: &'static str,
    pub(super) directory: Directory,
    pub(super) state: State,
    /// Whether the node has ever fetched a segment from a peer.
    pub(super) has_fetched: bool,
    /// Whether this process has resumed a segment.
    pub(super) has_resumed: bool,
}

impl Node {
    pub(super) fn new(name: &'static str, directory: Directory) -> Self {
        let state = State::new(PathBuf::from("/jn"), directory.contents(), 0, None);
        let mut node = Self { name, directory, state, has_fetched: false, has_resumed: false };
        let (effects, _) = node.decide(engine::load, &|_| None);
        node.perform(&effects);
        node
    }

    /// Crashes and restarts the node.
    pub(super) fn restart(&mut self, crash: Crash) {
        self.state.note_settled();
        let memory = self.state.memory().filter(|_| crash == Crash::CleanShutdown);
        match crash {
            Crash::Kill | Crash::CleanShutdown => self.directory.kill(),
            Crash::PowerCut => {
                self.directory.crash();
                // `committed-txid` is never synced, so any older value may reappear. The oldest
                // value is the worst case.
                self.directory.committed = None;
            }
        }
        let restarted = Self::new(self.name, self.directory.clone());
        *self = Self { has_fetched: self.has_fetched, ..restarted };
        if let Some(memory) = memory
            && let Some(open) = memory.open
            && self.state.resume_after_restart(&memory).is_ok()
        {
            self.directory.reopen(open.first);
            self.has_resumed = true;
        }
    }

    /// Returns the content of a segment that this node would serve.
    pub(super) fn log_of(&self, first: TxId) -> Option<&Log> {
        let files = self.directory.edits.range(SegmentFile::in_progress(first)..);
        files.take_while(|(file, _)| file.first == first).last().map(|(_, log)| log)
    }

    /// Handles a call, makes its effects durable, and returns the response.
    pub(super) fn serve(
        &mut self,
        call: &Call,
        info: Option<RequestInfo>,
        served: Served<'_>,
    ) -> Result<Answer, NodeFailure> {
        let (effects, answer) = self.decide_call(call, info, served);
        self.perform(&effects);
        answer
    }

    /// Applies the given number of a call's durable effects, and then crashes without responding.
    pub(super) fn crash_behind(
        &mut self,
        durable: usize,
        crash: Crash,
        (call, info): (&Call, Option<RequestInfo>),
        served: Served<'_>,
    ) {
        let (effects, _) = self.decide_call(call, info, served);
        let durable = effects.iter().filter(|effect| effect.is_durable()).take(durable);
        let durable: Vec<Effect> = durable.cloned().collect();
        for effect in &durable {
            self.directory.apply(effect);
        }
        self.restart(crash);
    }

    /// Returns the number of durable effects of a call, and whether it needs a peer.
    pub(super) fn preview(&self, call: &Call, info: Option<RequestInfo>) -> (usize, bool) {
        let asked = std::cell::Cell::new(false);
        let served = |fetch: &Fetch| {
            asked.set(true);
            let segment = fetch.segment;
            Some(Log::filled(segment.start, segment.end, 0))
        };
        let (effects, _) = self.clone().decide_call(call, info, &served);
        (effects.iter().filter(|effect| effect.is_durable()).count(), asked.get())
    }

    fn perform(&mut self, effects: &[Effect]) {
        for effect in effects {
            let outcome = self.directory.apply(effect);
            self.state.commit(effect, outcome);
        }
    }

    fn decide_call(
        &mut self,
        call: &Call,
        info: Option<RequestInfo>,
        served: Served<'_>,
    ) -> (Vec<Effect>, Result<Answer, NodeFailure>) {
        let http = self.name.to_owned();
        match (call, info) {
            (Call::JournalState, _) => self.answer(
                |state, _| engine::journal_state(state),
                |promised| Answer::JournalState { promised, http },
                served,
            ),
            (Call::NewEpoch(epoch), _) => {
                let request = engine::NewEpoch { namespace: namespace(), epoch: *epoch };
                let decide =
                    |state: &State, facts: &Facts| engine::new_epoch(state, facts, &request);
                self.answer(decide, Answer::NewEpoch, served)
            }
            (Call::PrepareRecovery(segment), Some(info)) => {
                let request = engine::PrepareRecovery { info, segment: *segment };
                let decide =
                    |state: &State, facts: &Facts| engine::prepare_recovery(state, facts, &request);
                self.answer(decide, Answer::Prepared, served)
            }
            (call, Some(info)) => self.decide_write(call, info, served),
            (call, None) => panic!("{call:?} has no request info"),
        }
    }

    fn decide_write(
        &mut self,
        call: &Call,
        info: RequestInfo,
        served: Served<'_>,
    ) -> (Vec<Effect>, Result<Answer, NodeFailure>) {
        let decide = |state: &State, facts: &Facts| match call {
            Call::AcceptRecovery { segment, source } => {
                let (segment, url) = (*segment, source.clone());
                let request = engine::AcceptRecovery { info, segment, url };
                engine::accept_recovery(state, facts, &request)
            }
            Call::StartSegment(txid) => {
                let layout_version = LayoutVersion::CURRENT;
                let request = engine::StartLogSegment { info, txid: *txid, layout_version };
                engine::start_log_segment(state, facts, &request)
            }
            Call::Journal(batch) => {
                let (segment, first, count) = (batch.segment, batch.first, batch.count);
                let records = batch.records.clone();
                engine::journal(state, &engine::Journal { info, segment, first, count, records })
            }
            Call::Finalize { first, last } => {
                let request = engine::FinalizeLogSegment { info, start: *first, end: *last };
                engine::finalize_log_segment(state, facts, &request)
            }
            _ => engine::heartbeat(state, &info),
        };
        self.answer(decide, |()| Answer::Done, served)
    }

    fn answer<R>(
        &mut self,
        request: impl Fn(&State, &Facts) -> Decision<R>,
        answer: impl FnOnce(R) -> Answer,
        served: Served<'_>,
    ) -> (Vec<Effect>, Result<Answer, NodeFailure>) {
        let (effects, answered) = self.decide(request, served);
        (effects, answered.map(answer).map_err(|failure| refused(&failure)))
    }

    fn decide<R>(
        &mut self,
        request: impl Fn(&State, &Facts) -> Decision<R>,
        served: Served<'_>,
    ) -> (Vec<Effect>, Result<R, Failure>) {
        let mut facts = Facts::default();
        loop {
            match request(&self.state, &facts) {
                Decision::Act { effects, answer } => return (effects, answer),
                Decision::Ask(query) => {
                    let fact = self.answer_query(&query, served);
                    facts.learn(query, fact);
                }
            }
        }
    }

    fn answer_query(&mut self, query: &Query, served: Served<'_>) -> Result<Fact, Fault> {
        if let Query::Fetch(fetch) = query {
            return self.fetch(fetch, served);
        }
        let fact = self.directory.answer(query, false);
        if let (Query::Scan(ScanTarget::Segment(file)), Ok(Fact::Tail(tail))) = (query, &fact) {
            self.state.remember_tail(*file, *tail);
        }
        fact
    }

    /// Fetches like `SegmentFetcher`: copies and syncs the whole file if it ends at the expected
    /// transaction.
    fn fetch(&mut self, fetch: &Fetch, served: Served<'_>) -> Result<Fact, Fault> {
        let log = served(fetch).filter(|log| log.last() == Some(fetch.segment.end));
        let mut log = log.ok_or_else(not_found)?;
        log.sync();
        self.has_fetched = true;
        self.directory.downloads.insert((fetch.segment.start, fetch.epoch), log);
        Ok(Fact::Fetched)
    }
}

/// Converts a failure to the form in which a client receives it.
fn refused(failure: &Failure) -> NodeFailure {
    NodeFailure::Refused { class: failure.java_class().to_owned(), message: failure.to_string() }
}
