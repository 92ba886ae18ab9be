use journalnode_log::types::{Epoch, LayoutVersion, PaxosRecord, TxId};

use super::{Finding, Problem, SegmentFacts};

/// The information that could be read from a journal's directory.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct JournalFacts {
    /// The version in VERSION; `None` if the file is missing or damaged.
    pub layout_version: Option<LayoutVersion>,
    /// The value in `last-promised-epoch`; 0 if the file is missing or damaged.
    pub promised_epoch: Epoch,
    /// The value in `last-writer-epoch`; 0 if the file is missing or damaged.
    pub writer_epoch: Epoch,
    /// The value in `committed-txid`; `None` if the file is missing, empty or damaged.
    pub committed: Option<TxId>,
    /// The segments, not sorted.
    pub segments: Vec<SegmentFacts>,
    /// The accepted recoveries.
    pub paxos: Vec<PaxosRecord>,
}

impl JournalFacts {
    /// Returns the lowest transaction ID in any segment.
    pub fn first(&self) -> Option<TxId> {
        self.segments.iter().map(|segment| segment.file.first).min()
    }

    /// Returns the highest transaction ID in any segment.
    pub fn last(&self) -> Option<TxId> {
        self.segments.iter().filter_map(|segment| segment.last.max(segment.file.last)).max()
    }
}

/// Checks the files of a journal against each other.
pub fn check_journal(facts: &JournalFacts) -> Vec<Finding> {
    let mut findings = check(&facts.segments);
    findings.extend(layouts(facts));
    findings.extend(epochs(facts));
    findings.extend(committed(facts));
    findings.extend(facts.paxos.iter().flat_map(|record| paxos(facts, record)));
    findings
}

fn layouts(facts: &JournalFacts) -> impl Iterator<Item = Finding> {
    facts.segments.iter().filter_map(|segment| {
        let (found, expected) = (segment.layout_version?, facts.layout_version?);
        let path = format!("current/{}", segment.name);
        (found != expected).then(|| Finding::new(path, Problem::OtherLayout { found, expected }))
    })
}

fn epochs(facts: &JournalFacts) -> Option<Finding> {
    let (writer, promised) = (facts.writer_epoch, facts.promised_epoch);
    let problem = Problem::WriterAbovePromise { writer, promised };
    (writer > promised).then(|| Finding::new("current/last-writer-epoch", problem))
}

fn committed(facts: &JournalFacts) -> Option<Finding> {
    let committed = facts.committed.filter(|txid| *txid > TxId(0))?;
    let (first, last) = (facts.first(), facts.last());
    let problem = match first {
        _ if Some(committed) > last => Problem::CommittedAhead { committed, last },
        Some(first) if committed < first.previous() => {
            Problem::CommittedBehind { committed, first }
        }
        _ => return None,
    };
    Some(Finding::new("current/committed-txid", problem))
}

fn paxos(facts: &JournalFacts, record: &PaxosRecord) -> Vec<Finding> {
    let path = format!("current/paxos/{}", record.segment.start);
    let (accepted, promised) = (record.accepted_in, facts.promised_epoch);
    let mut problems = Vec::new();
    if accepted > promised {
        problems.push(Problem::PaxosAbovePromise { accepted, promised });
    }
    let mut about = facts.segments.iter().filter(|s| s.file.first == record.segment.start);
    match about.clone().next() {
        None => problems.push(Problem::PaxosWithoutSegment),
        Some(_) if about.any(|segment| segment.last == Some(record.segment.end)) => {}
        Some(segment) => problems
            .push(Problem::PaxosMismatch { accepted: record.segment.end, found: segment.last }),
    }
    problems.into_iter().map(|problem| Finding::new(path.clone(), problem)).collect()
}

/// Checks for gaps and overlaps between the segments of a journal.
pub(super) fn check(segments: &[SegmentFacts]) -> Vec<Finding> {
    let mut sorted: Vec<&SegmentFacts> = segments.iter().collect();
    sorted.sort_by(|a, b| (a.file, &a.name).cmp(&(b.file, &b.name)));
    let newest = newest_in_progress(segments);
    let mut findings = Vec::new();
    let mut end: Option<(TxId, &str)> = None;
    for segment in sorted {
        let first = segment.file.first;
        match segment.file.last {
            None if newest != Some(first) => findings.push(at(segment, Problem::LeftInProgress)),
            None => findings.extend(check_continuity(end, segment)),
            Some(last) if last < first => findings.push(at(segment, Problem::Backwards)),
            Some(last) => {
                findings.extend(check_continuity(end, segment));
                end = end.filter(|(end, _)| *end >= last).or(Some((last, &segment.name)));
            }
        }
    }
    findings
}

/// Returns the first transaction of the newest segment, if that segment is in progress.
pub(super) fn newest_in_progress(segments: &[SegmentFacts]) -> Option<TxId> {
    let newest = segments.iter().max_by_key(|segment| segment.file.first)?.file.first;
    let is_finalized = |s: &&SegmentFacts| s.file.first == newest && !s.file.is_in_progress();
    (!segments.iter().any(|segment| is_finalized(&segment))).then_some(newest)
}

fn check_continuity(end: Option<(TxId, &str)>, segment: &SegmentFacts) -> Option<Finding> {
    let (last, other) = end?;
    let first = segment.file.first;
    if first <= last {
        return Some(at(segment, Problem::Overlap { other: other.to_owned(), last }));
    }
    let gap = Problem::Gap { first: last.next(), last: first.previous() };
    (first != last.next()).then(|| at(segment, gap))
}

fn at(segment: &SegmentFacts, problem: Problem) -> Finding {
    Finding::new(format!("current/{}", segment.name), problem)
}

#[cfg(test)]
mod tests {
    use journalnode_log::types::{SegmentFile, SegmentState};

    use super::*;

    fn healthy() -> JournalFacts {
        let file = SegmentFile::finalized(TxId(4), TxId(6));
        let segment = SegmentFacts {
            name: file.to_string(),
            file,
            layout_version: Some(LayoutVersion::CURRENT),
            first: Some(TxId(4)),
            last: Some(TxId(6)),
            operations: 3,
        };
        JournalFacts {
            layout_version: Some(LayoutVersion::CURRENT),
            promised_epoch: Epoch(2),
            writer_epoch: Epoch(1),
            committed: Some(TxId(6)),
            segments: vec![segment],
            paxos: vec![recovery(4, 6, 2)],
        }
    }

    fn recovery(start: i64, end: i64, epoch: i64) -> PaxosRecord {
        let segment = SegmentState { start: TxId(start), end: TxId(end), in_progress: true };
        PaxosRecord { segment, accepted_in: Epoch(epoch) }
    }

    fn codes(change: impl FnOnce(&mut JournalFacts)) -> Vec<&'static str> {
        let mut facts = healthy();
        change(&mut facts);
        check_journal(&facts).iter().map(|finding| finding.problem.code()).collect()
    }

    #[test]
    fn files_that_agree_are_clean() {
        assert_eq!(codes(|_| {}), [""; 0]);
        assert_eq!(codes(|f| f.committed = None), [""; 0]);
        assert_eq!(codes(|f| f.committed = Some(TxId(3))), [""; 0]);
    }

    #[test]
    fn files_that_contradict_each_other_are_found() {
        assert_eq!(codes(|f| f.writer_epoch = Epoch(3)), ["writer-above-promise"]);
        assert_eq!(codes(|f| f.committed = Some(TxId(7))), ["committed-ahead"]);
        assert_eq!(codes(|f| f.committed = Some(TxId(2))), ["committed-behind"]);
        assert_eq!(codes(|f| f.paxos[0] = recovery(4, 6, 3)), ["paxos-above-promise"]);
        assert_eq!(codes(|f| f.paxos[0] = recovery(4, 7, 2)), ["paxos-mismatch"]);
        assert_eq!(codes(|f| f.paxos[0] = recovery(7, 9, 2)), ["paxos-without-segment"]);
        let older = Some(LayoutVersion(-66));
        assert_eq!(codes(|f| f.segments[0].layout_version = older), ["other-layout"]);
    }

    fn facts(file: SegmentFile) -> SegmentFacts {
        let (first, last) = (Some(file.first), file.last);
        SegmentFacts {
            name: file.to_string(),
            file,
            layout_version: None,
            first,
            last,
            operations: 1,
        }
    }

    fn problems(finalized: &[(i64, i64)], in_progress: &[i64]) -> Vec<Problem> {
        let finalized =
            finalized.iter().map(|(first, last)| SegmentFile::finalized(TxId(*first), TxId(*last)));
        let open = in_progress.iter().map(|first| SegmentFile::in_progress(TxId(*first)));
        let segments: Vec<_> = open.chain(finalized).map(facts).collect();
        check(&segments).into_iter().map(|finding| finding.problem).collect()
    }

    fn gap(first: i64, last: i64) -> Problem {
        Problem::Gap { first: TxId(first), last: TxId(last) }
    }

    #[test]
    fn segments_without_a_gap_are_clean() {
        assert_eq!(problems(&[(1, 3), (4, 4), (5, 9)], &[10]), []);
        assert_eq!(problems(&[(100, 103)], &[]), [], "older ones were purged");
        assert_eq!(problems(&[], &[1]), []);
    }

    #[test]
    fn gaps_and_overlaps_are_found() {
        assert_eq!(problems(&[(1, 3), (7, 9)], &[15]), [gap(4, 6), gap(10, 14)]);
        let overlap = |problems: Vec<Problem>| matches!(problems[..], [Problem::Overlap { .. }]);
        assert!(overlap(problems(&[(1, 5), (5, 9)], &[10])));
        assert!(overlap(problems(&[(1, 9), (3, 4), (10, 11)], &[])));
        assert!(overlap(
            problems(&[(1, 5), (6, 9)], &[]).into_iter().chain(problems(&[(1, 5)], &[3])).collect()
        ));
    }

    #[test]
    fn in_progress_segment_with_successors_is_reported_as_leftover() {
        assert_eq!(problems(&[(1, 3), (9, 12)], &[4, 13]), [Problem::LeftInProgress, gap(4, 8)]);
        assert_eq!(problems(&[(1, 3)], &[1]), [Problem::LeftInProgress], "and its own twin");
        assert_eq!(problems(&[(9, 3)], &[]), [Problem::Backwards]);
    }
}
