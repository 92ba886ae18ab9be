use std::path::{Path, PathBuf};
use std::sync::Arc;

use hadoop_process::logging::without_error_codes;
use hadoop_process::plural::counted;
use journalnode_log::storage::disk::{Disk, DiskError, Entry, EntryKind, OpenMode, RealDisk};
use journalnode_log::storage::layout::{segment, txid};
use journalnode_log::storage::{JournalFiles, StorageError};
use journalnode_log::types::{Epoch, SegmentFile, TxId};

use super::journal::newest_in_progress;
use super::progress_reader::ProgressReader;
use super::{Finding, JournalFacts, Problem, Progress, check_journal, check_segment};

/// The size limit for reading a metadata file, in bytes. Valid files are much smaller.
const SMALL_FILE_LIMIT_BYTES: usize = 4096;

const INTERRUPTED: [&str; 4] =
    ["previous.tmp", "removed.tmp", "finalized.tmp", "lastcheckpoint.tmp"];

/// The result for one journal.
#[derive(Clone, Debug)]
pub struct JournalReport {
    /// The journal's directory.
    pub directory: PathBuf,
    /// The PID of the process that holds the journal's lock.
    pub holder: Option<i32>,
    /// The journal's content.
    pub facts: JournalFacts,
    /// The problems found.
    pub findings: Vec<Finding>,
}

/// Reads the whole directory of a journal, which contains `current`.
pub fn verify_journal(root: &Path, holder: Option<i32>, progress: &Progress) -> JournalReport {
    let mut reading = Reading::new(root, holder.is_some());
    reading.check_sibling_files();
    reading.version();
    reading.small_files();
    reading.current(progress);
    reading.paxos();
    let Reading { mut findings, facts, .. } = reading;
    findings.extend(holder.map(|pid| Finding::new("in_use.lock", Problem::InUse { pid })));
    findings.extend(check_journal(&facts));
    let newest = newest_in_progress(&facts.segments).map(SegmentFile::in_progress);
    let findings = findings.into_iter().map(|finding| {
        let name = finding.path.strip_prefix("current/").map(FileName::parse);
        finding.while_written(holder.is_some() && name == newest.map(FileName::Segment))
    });
    let findings = findings.collect();
    JournalReport { directory: root.to_owned(), holder, facts, findings }
}

struct Reading<'a> {
    root: &'a Path,
    current: PathBuf,
    files: JournalFiles,
    in_use: bool,
    facts: JournalFacts,
    findings: Vec<Finding>,
}

impl<'a> Reading<'a> {
    fn new(root: &'a Path, in_use: bool) -> Self {
        let files = JournalFiles::new(Arc::new(RealDisk), root.to_owned());
        let (facts, findings) = Default::default();
        Self { root, current: root.join("current"), files, in_use, facts, findings }
    }

    fn add(&mut self, path: impl Into<String>, problem: Problem) {
        self.findings.push(Finding::new(path, problem));
    }

    fn unreadable(&mut self, path: impl Into<String>, error: &DiskError) {
        let gone = self.in_use && error.is_not_found();
        let problem = if gone {
            Problem::Vanished
        } else {
            Problem::Unreadable(without_error_codes(&error.to_string()))
        };
        self.add(path, problem);
    }

    fn list(&mut self, directory: &Path, path: &str) -> Vec<Entry> {
        match RealDisk.read_dir(directory) {
            Ok(mut entries) => {
                entries.sort_by(|a, b| a.name.cmp(&b.name));
                entries
            }
            Err(error) if error.is_not_found() => Vec::new(),
            Err(error) => {
                self.unreadable(path, &error);
                Vec::new()
            }
        }
    }

    /// Checks the files next to `current`.
    fn check_sibling_files(&mut self) {
        for entry in self.list(self.root, "") {
            if INTERRUPTED.contains(&entry.name.as_str()) {
                self.add(entry.name, Problem::UpgradeInterrupted);
            } else if entry.name == "previous" {
                self.add(entry.name, Problem::UpgradePending);
            }
        }
    }

    fn version(&mut self) {
        match self.files.current_version() {
            Ok(info) => self.facts.layout_version = Some(info.layout_version),
            // Whether a missing VERSION file is a problem depends on the segments.
            Err(StorageError::Disk(error)) if error.is_not_found() => {}
            Err(StorageError::Disk(error)) => self.unreadable("current/VERSION", &error),
            Err(StorageError::NoClusterId { rest, .. }) => {
                self.facts.layout_version = Some(rest.layout_version);
                self.add("current/VERSION", Problem::ClusterIdMissing);
            }
            Err(error) => self.add("current/VERSION", Problem::VersionFile(error.to_string())),
        }
    }

    fn small_files(&mut self) {
        self.facts.promised_epoch = self.epoch("last-promised-epoch");
        self.facts.writer_epoch = self.epoch("last-writer-epoch");
        if let Some(content) = self.small_file("committed-txid") {
            match committed(&content) {
                Ok(committed) => self.facts.committed = committed,
                Err(problem) => self.add("current/committed-txid", problem),
            }
        }
    }

    fn epoch(&mut self, name: &str) -> Epoch {
        let Some(content) = self.small_file(name) else { return Epoch::default() };
        epoch(&content).unwrap_or_else(|problem| {
            self.add(format!("current/{name}"), problem);
            Epoch::default()
        })
    }

    fn small_file(&mut self, name: &str) -> Option<Vec<u8>> {
        let file = RealDisk.open(&self.current.join(name), OpenMode::Read);
        match file.and_then(|file| file.read_to_limit(SMALL_FILE_LIMIT_BYTES)) {
            Ok(content) => Some(content),
            Err(error) if error.is_not_found() => None,
            Err(error) => {
                self.unreadable(format!("current/{name}"), &error);
                None
            }
        }
    }

    fn current(&mut self, progress: &Progress) {
        let mut segments = Vec::new();
        let current = self.current.clone();
        for entry in self.list(&current, "current") {
            let path = format!("current/{}", entry.name);
            match FileName::parse(&entry.name) {
                FileName::Segment(file) => segments.push((entry.name, file)),
                FileName::Expected if entry.name == SYNC_DIRECTORY => self.syncing(),
                FileName::Expected => {}
                FileName::Temporary => self.add(path, Problem::Temporary),
                FileName::PutAside => self.add(path, Problem::PutAside),
                FileName::Unknown => self.add(path, Problem::UnknownName),
            }
        }
        self.formatted(!segments.is_empty());
        for (name, _) in &segments {
            let length = std::fs::metadata(current.join(name)).map_or(0, |metadata| metadata.len());
            progress.expect(length);
        }
        segments.iter().for_each(|(name, file)| self.segment(name, *file, progress));
    }

    /// Reports the files left by downloads of the journal syncer.
    fn syncing(&mut self) {
        let directory = self.current.join(SYNC_DIRECTORY);
        for entry in self.list(&directory, "current/edits.sync") {
            self.add(format!("current/edits.sync/{}", entry.name), Problem::Temporary);
        }
    }

    fn formatted(&mut self, has_edits: bool) {
        if RealDisk.kind(&self.current.join("VERSION")).is_ok_and(|kind| kind.is_none()) {
            let missing = if has_edits { Problem::VersionMissing } else { Problem::NotFormatted };
            self.add("current/VERSION", missing);
        }
    }

    fn segment(&mut self, name: &str, file: SegmentFile, progress: &Progress) {
        let path = format!("current/{name}");
        let checked = RealDisk.open(&self.current.join(name), OpenMode::Read).and_then(|opened| {
            check_segment(name, file, &ProgressReader::new(opened.as_ref(), progress))
        });
        match checked {
            Ok((facts, problems)) => {
                self.facts.segments.push(facts);
                problems.into_iter().for_each(|problem| self.add(path.clone(), problem));
            }
            Err(error) => self.unreadable(path, &error),
        }
    }

    fn paxos(&mut self) {
        let directory = self.current.join("paxos");
        for entry in self.list(&directory, "current/paxos") {
            let path = format!("current/paxos/{}", entry.name);
            match txid(&entry.name).filter(|_| entry.kind == EntryKind::File) {
                None if entry.name.ends_with(".tmp") => self.add(path, Problem::Temporary),
                None => self.add(path, Problem::UnknownName),
                Some(first) => match self.files.paxos(first) {
                    Ok(record) => self.facts.paxos.extend(record),
                    Err(StorageError::Disk(error)) => self.unreadable(path, &error),
                    Err(error) => self.add(path, Problem::PaxosFile(error.to_string())),
                },
            }
        }
    }
}

/// The meaning of a file name in `current/`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum FileName {
    /// `edits_…`
    Segment(SegmentFile),
    /// A metadata file or subdirectory that belongs in `current/`.
    Expected,
    /// A file left over from an unfinished write or download.
    Temporary,
    /// A segment that was moved aside: `.empty`, `.stale`, `.corrupt` or `.trash`.
    PutAside,
    /// An unrecognized file name.
    Unknown,
}

const EXPECTED: [&str; 5] =
    ["VERSION", "last-promised-epoch", "last-writer-epoch", "committed-txid", "paxos"];

/// The directory into which Hadoop's syncer downloads segments.
const SYNC_DIRECTORY: &str = "edits.sync";

const PUT_ASIDE: [&str; 4] = [".empty", ".stale", ".corrupt", ".trash"];

impl FileName {
    /// Classifies a file name.
    pub(super) fn parse(name: &str) -> Self {
        if let Some(file) = segment(name) {
            return Self::Segment(file);
        }
        if EXPECTED.contains(&name) || name == SYNC_DIRECTORY {
            return Self::Expected;
        }
        if name.ends_with(".tmp") || name.contains(".epoch=") {
            return Self::Temporary;
        }
        let is_aside =
            name.starts_with("edits_") && PUT_ASIDE.iter().any(|end| name.ends_with(end));
        if is_aside { Self::PutAside } else { Self::Unknown }
    }
}

/// Parses an epoch file, accepting only the exact format of `PersistentLongFile`.
pub(super) fn epoch(content: &[u8]) -> Result<Epoch, Problem> {
    let text = String::from_utf8_lossy(content);
    let value = text.strip_suffix('\n').and_then(|digits| digits.parse::<i64>().ok());
    let value = value.filter(|value| *value >= 0 && text == format!("{value}\n"));
    value.map(Epoch).ok_or_else(|| Problem::EpochFile(text.into_owned()))
}

/// Parses `committed-txid` (`BestEffortLongFile`). As in Hadoop, an empty file has no value.
pub(super) fn committed(content: &[u8]) -> Result<Option<TxId>, Problem> {
    if content.is_empty() {
        return Ok(None);
    }
    let bytes = content.try_into();
    let bytes = bytes.map_err(|_| Problem::CommittedFile(counted(content.len(), "byte")))?;
    match TxId::from_java(i64::from_be_bytes(bytes)) {
        Some(negative) if negative < TxId(0) => Err(Problem::CommittedFile(negative.to_string())),
        txid => Ok(txid),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn jn_118_names_are_read_as_hadoop_reads_them() {
        let segment =
            |first, last| FileName::Segment(SegmentFile::finalized(TxId(first), TxId(last)));
        for (name, expected) in [
            ("edits_0000000000000000001-0000000000000000003", segment(1, 3)),
            ("edits_1-3", segment(1, 3)),
            ("edits_inprogress_7", FileName::Segment(SegmentFile::in_progress(TxId(7)))),
            ("edits_inprogress_7.epoch=2", FileName::Temporary),
            ("last-promised-epoch.tmp", FileName::Temporary),
            ("edits_inprogress_7.empty", FileName::PutAside),
            ("edits_1-3.trash", FileName::PutAside),
            ("paxos", FileName::Expected),
            ("edits.sync", FileName::Expected),
            ("edits_x", FileName::Unknown),
            ("notes.trash", FileName::Unknown),
            ("edits_9223372036854775808-9223372036854775809", FileName::Unknown),
        ] {
            assert_eq!(FileName::parse(name), expected, "{name}");
        }
    }

    #[test]
    fn jn_112_an_epoch_is_a_number_and_a_newline_and_nothing_else() {
        assert_eq!(epoch(b"3\n"), Ok(Epoch(3)));
        for bad in [&b"3"[..], b"", b"-1\n", b"+3\n", b"03\n", b"3\n\n", b"x\n", b" 3\n", b"\xff\n"]
        {
            assert!(epoch(bad).is_err(), "{bad:?}");
        }
    }

    #[test]
    fn jn_113_a_committed_transaction_is_eight_bytes_and_not_negative() {
        assert_eq!(committed(&8255_i64.to_be_bytes()), Ok(Some(TxId(8255))));
        assert_eq!(committed(&(-12345_i64).to_be_bytes()), Ok(None));
        assert_eq!(committed(b""), Ok(None));
        assert!(committed(&(-1_i64).to_be_bytes()).is_err());
        assert!(committed(b"1234567").is_err() && committed(b"123456789").is_err());
    }
}
