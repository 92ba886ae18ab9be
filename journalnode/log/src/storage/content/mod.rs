//! Encodes and decodes individual storage files in memory, for tests that generate file contents.

use std::path::Path;
use std::time::SystemTime;

use hadoop_proto::Bytes;

use super::{StorageError, paxos_file, version_file};
use crate::types::{PaxosRecord, StorageInfo};

/// Decodes the content of a `VERSION` file.
pub fn decode_version(content: &[u8]) -> Result<StorageInfo, StorageError> {
    version_file::parse(content, Path::new("."), Path::new("VERSION"))
}

/// Encodes a `VERSION` file, written at `now`.
pub fn encode_version(info: &StorageInfo, now: SystemTime) -> Vec<u8> {
    version_file::encode(info, now).into_bytes()
}

/// Decodes a record from the `paxos/` directory. If the record is corrupt, the error says why.
pub fn decode_paxos_record(content: &[u8]) -> Result<PaxosRecord, String> {
    paxos_file::parse(Bytes::copy_from_slice(content))
}

/// Encodes a record for the `paxos/` directory.
pub fn encode_paxos_record(record: &PaxosRecord) -> Vec<u8> {
    paxos_file::encode(record)
}
