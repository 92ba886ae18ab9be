use std::time::SystemTime;

use journalnode_log::editlog::{self, Extent, HeaderFault, SegmentError};
use journalnode_log::engine::SegmentDamage;
use journalnode_log::storage::disk::DiskError;
use journalnode_log::storage::paced_file::{Content, PacedFile, PacedReadError, ReadPace};
use journalnode_log::storage::{JournalFiles, OpenedSegment, StorageError};
use journalnode_log::types::{SegmentFile, TxId};
use rustix::io::Errno;

use super::SegmentRecord;

/// The result of reading a finalized segment from end to end.
#[derive(Clone, Debug)]
pub(super) struct Checked {
    pub(super) bytes: u64,
    pub(super) verdict: ScrubVerdict,
}

#[derive(Clone, Debug)]
pub(super) enum ScrubVerdict {
    /// The segment is intact. Contains the segment's new scrub record.
    Sound(SegmentRecord),
    /// The segment is damaged. The content is included only if all checksums are valid and the
    /// segment merely differs from its scrub record.
    Damaged(SegmentDamage, Option<Content>),
    /// The segment could not be verified, for example because it is temporarily unreadable or its
    /// layout is too old. This does not indicate damage.
    Unknown(String),
    /// The process is shutting down.
    Stopped,
}

/// Reads a segment, verifies every checksum and the sequence of transaction IDs, and compares the
/// segment with its scrub record. Blocks the thread, and sleeps as needed to respect the bandwidth
/// limit.
pub(super) fn check(
    files: &JournalFiles,
    segment: SegmentFile,
    record: Option<&SegmentRecord>,
    pace: &ReadPace,
) -> Checked {
    match files.open_segment(segment) {
        Ok(opened) => check_opened(&opened, segment, record, pace),
        Err(StorageError::Disk(error)) => Checked { bytes: 0, verdict: unreadable(&error) },
        Err(error) => Checked { bytes: 0, verdict: ScrubVerdict::Unknown(error.to_string()) },
    }
}

fn check_opened(
    opened: &OpenedSegment,
    segment: SegmentFile,
    record: Option<&SegmentRecord>,
    pace: &ReadPace,
) -> Checked {
    let file = PacedFile::new(opened.file.as_ref(), pace);
    let (first, last) = segment.bounds();
    let verdict = match editlog::verify(&file, first, last) {
        Ok(extent) => compare((first, last), extent, &file, record),
        Err(SegmentError::Read(PacedReadError::Stopped)) => ScrubVerdict::Stopped,
        Err(SegmentError::Read(PacedReadError::Disk(error))) => unreadable(&error),
        // Segments from before Hadoop 2.3 cannot be verified.
        Err(SegmentError::Header(fault @ HeaderFault::NotFramed(_))) => {
            ScrubVerdict::Unknown(fault.to_string())
        }
        Err(flaw) => damaged(flaw.to_string(), None),
    };
    Checked { bytes: file.bytes_read(), verdict }
}

/// Compares a segment with its scrub record. The digest also detects a corrupt header and missing
/// transactions, which the checksums do not.
fn compare(
    (first, last): (TxId, TxId),
    extent: Extent,
    file: &PacedFile<'_>,
    record: Option<&SegmentRecord>,
) -> ScrubVerdict {
    let Some(digest) = file.digest() else {
        return ScrubVerdict::Unknown("the segment was not read in one sequential pass".to_owned());
    };
    let len_bytes = file.bytes_read();
    let found = SegmentRecord { first, last, len_bytes, digest, checked_at: SystemTime::now() };
    let Some(record) = record else { return ScrubVerdict::Sound(found) };
    if (record.len_bytes, record.digest) == (len_bytes, digest) {
        return ScrubVerdict::Sound(found);
    }
    let content = match Content::read(file, extent.content_bytes) {
        Ok(content) => content,
        Err(PacedReadError::Stopped) => return ScrubVerdict::Stopped,
        Err(PacedReadError::Disk(error)) => return unreadable(&error),
    };
    // A different amount of padding is not corruption, because a recovery preserves the padding
    // whereas a writer truncates it.
    if extent.stray.is_none() && content.is_recorded_as(record) {
        return ScrubVerdict::Sound(found);
    }
    let what = format!(
        "all checksums are valid, but the segment has changed: it now has {len_bytes} bytes with \
         MD5 {digest}, and previously had {} bytes with MD5 {}",
        record.len_bytes, record.digest
    );
    damaged(what, Some(content))
}

/// A damaged segment is served until a peer's copy replaces it, as Hadoop's JournalNode would serve
/// it. Every node may have reached the same verdict, and a NameNode can read up to the damage.
fn damaged(what: String, content: Option<Content>) -> ScrubVerdict {
    ScrubVerdict::Damaged(SegmentDamage { what }, content)
}

/// Classifies a failed read. A missing file or a disk error counts as damage. A resource or
/// permission error does not indicate whether the segment is intact.
fn unreadable(error: &DiskError) -> ScrubVerdict {
    const PASSING: [Errno; 8] = [
        Errno::NOMEM,
        Errno::MFILE,
        Errno::NFILE,
        Errno::ACCESS,
        Errno::PERM,
        Errno::AGAIN,
        Errno::INTR,
        Errno::STALE,
    ];
    let passes =
        PASSING.iter().any(|errno| error.source.raw_os_error() == Some(errno.raw_os_error()));
    let text = error.to_string();
    if passes { ScrubVerdict::Unknown(text) } else { damaged(text, None) }
}

/// The result of checking a finalized segment.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Finding {
    /// The segment is intact.
    Sound,
    /// The segment matches a peer's copy, so the local scrub record was wrong.
    NotRecorded,
    /// The segment is damaged.
    Damaged {
        /// A description of the damage.
        what: String,
        /// The reason why the segment was not repaired; `None` if a peer's copy has replaced it.
        not_healed: Option<String>,
    },
    /// The segment could not be verified, for example because it is temporarily unreadable or its
    /// layout is too old. This does not indicate damage.
    Unknown(String),
    /// The segment was purged in the meantime.
    Gone,
    /// The process is shutting down.
    Stopped,
}

impl Finding {
    /// Whether the segment is still damaged and must be checked again.
    pub(super) fn is_open(&self) -> bool {
        matches!(self, Self::Damaged { not_healed: Some(_), .. })
    }
}

#[cfg(test)]
mod tests {
    use std::path::{Path, PathBuf};
    use std::sync::Arc;

    use journalnode_log::editlog::{encode_header, encode_op};
    use journalnode_log::storage::disk::{Disk, OpenMode};
    use journalnode_log::types::LayoutVersion;
    use journalnode_test_support::faulty_disk::FaultyDisk;

    use super::*;

    const FIRST: TxId = TxId(1);

    const LAST: TxId = TxId(3);

    fn found(content: &[u8], record: Option<&SegmentRecord>, readable: bool) -> ScrubVerdict {
        let disk = FaultyDisk::new(1);
        let file = Path::new("/j/current/edits_0000000000000000001-0000000000000000003");
        disk.create_dir_all(Path::new("/j/current")).unwrap();
        let opened = disk.open(file, OpenMode::Truncate { sync_on_write: false }).unwrap();
        opened.write_all_at(content, 0).unwrap();
        if !readable {
            disk.make_unreadable(file).unwrap();
        }
        let files = JournalFiles::new(Arc::new(disk), PathBuf::from("/j"));
        check(&files, SegmentFile::finalized(FIRST, LAST), record, &ReadPace::new(None)).verdict
    }

    fn segment(version: i32) -> Vec<u8> {
        let mut content = encode_header(LayoutVersion(version)).to_vec();
        (1..=3).for_each(|txid| content.extend(encode_op(3, TxId(txid), b"body")));
        content
    }

    fn recorded(content: &[u8]) -> SegmentRecord {
        match found(content, None, true) {
            ScrubVerdict::Sound(record) => record,
            other => panic!("{other:?}"),
        }
    }

    #[test]
    fn intact_segment_is_valid_with_any_padding() {
        let good = segment(-67);
        let record = recorded(&good);
        assert_eq!(record.len_bytes, good.len() as u64);
        let padded = [good.clone(), vec![0xff; 5000]].concat();
        for (content, record) in [(&good, recorded(&padded)), (&padded, record)] {
            assert!(matches!(found(content, Some(&record), true), ScrubVerdict::Sound(_)));
        }
    }

    #[test]
    fn every_flipped_bit_is_detected_once_the_segment_is_recorded() {
        let good = segment(-67);
        let record = recorded(&good);
        for bit in 0..good.len() * 8 {
            let mut bad = good.clone();
            bad[bit / 8] ^= 1 << (bit % 8);
            let verdict = found(&bad, Some(&record), true);
            // If the flipped bit yields a very old layout version, the segment cannot be verified.
            let in_version = bit / 8 < 4 && matches!(verdict, ScrubVerdict::Unknown(_));
            assert!(
                in_version || matches!(verdict, ScrubVerdict::Damaged(..)),
                "{bit}: {verdict:?}"
            );
        }
    }

    #[test]
    fn an_unreadable_segment_is_damaged_and_an_unknown_one_is_not() {
        let unreadable = found(&segment(-67), None, false);
        assert!(matches!(&unreadable, ScrubVerdict::Damaged(_, None)), "{unreadable:?}");
        let ancient = found(&segment(-40), None, true);
        assert!(matches!(ancient, ScrubVerdict::Unknown(_)), "{ancient:?}");
    }
}
