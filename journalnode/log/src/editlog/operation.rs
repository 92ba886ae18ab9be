//! Decodes the fields of operations.

use std::fmt;

use hadoop_proto::client_protocol::{AclEntry, XAttr, ZoneInfo};
use prost::Message;

use crate::editlog::Op;

/// The effect of an operation (`FSEditLogOp`) on paths. Only effects that can make files disappear
/// are represented.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Change {
    /// A path was deleted, with everything below it.
    Deleted(String),
    /// A path was renamed. Moving a path to the trash is also a rename.
    Renamed(String, String),
    /// A path was renamed, overwriting the target if that was a file or an empty directory.
    Replaced(String, String),
    /// A snapshot was deleted, together with the files that only this snapshot retained.
    SnapshotDeleted(String),
    /// A file was created, possibly overwriting another file.
    Created(String),
    /// Files were concatenated into a target file.
    Merged(Vec<String>, String),
    /// A file was truncated.
    Truncated(String),
}

impl Change {
    /// Returns all paths that the change names, the source first.
    pub fn paths(&self) -> Vec<&String> {
        match self {
            Self::Deleted(path)
            | Self::SnapshotDeleted(path)
            | Self::Created(path)
            | Self::Truncated(path) => vec![path],
            Self::Renamed(from, to) | Self::Replaced(from, to) => vec![from, to],
            Self::Merged(paths, target) => paths.iter().chain([target]).collect(),
        }
    }
}

/// Returns the parent and the name of a path. The root directory is the empty string.
pub fn split_path(path: &str) -> (&str, &str) {
    path.rsplit_once('/').unwrap_or_default()
}

impl fmt::Display for Change {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Deleted(path) => write!(f, "{path} was deleted"),
            Self::Renamed(from, to) => write!(f, "{from} was moved to {to}"),
            Self::Replaced(from, to) => {
                write!(f, "{from} was moved to {to}, overwriting the destination")
            }
            Self::SnapshotDeleted(path) => write!(f, "the snapshot {path} was deleted"),
            Self::Created(path) => write!(f, "{path} was created or overwritten"),
            Self::Merged(paths, target) => {
                write!(f, "{target} was concatenated with {}", paths.join(", "))
            }
            Self::Truncated(path) => write!(f, "{path} was truncated"),
        }
    }
}

/// The decoded effects of an operation.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Meaning {
    /// The time of the operation, by the clock of the active NameNode. Some operations have no
    /// timestamp.
    pub at_ms: Option<u64>,
    /// The effect of the operation on paths.
    pub change: Option<Change>,
    /// The path that the operation created.
    pub made: Option<String>,
    /// The path that the operation created if `made` was an existing directory. Hadoop 2 logs the
    /// target of a rename exactly as the client specified it, so the target may be the parent of
    /// the new path.
    pub made_inside: Option<String>,
}

/// The effects of an operation, other than path changes, that are relevant to a restore.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Bookkeeping {
    /// A block was allocated. A negative ID denotes an erasure-coded block group.
    BlockAllocated(i64),
    /// The generation stamp of new blocks was raised to this value.
    GenerationStampSet(i64),
    /// A file was closed. Holds each block's ID and length.
    FileClosed(Vec<(i64, u64)>),
    /// The snapshot with this path was created.
    SnapshotCreated(String),
    /// Snapshots of this directory were allowed or disallowed.
    SnapshottableSet(String, bool),
    /// This directory became an encryption zone, or the state of its re-encryption changed.
    ZoneSet(String, ZoneInfo),
    /// A rolling upgrade began.
    RollingUpgradeStarted,
    /// A rolling upgrade was finalized.
    RollingUpgradeFinalized,
}

/// `XAttrEditLogProto`.
#[derive(Clone, PartialEq, Message)]
struct XAttrEdit {
    #[prost(string, tag = "1")]
    path: String,
    #[prost(message, repeated, tag = "2")]
    xattrs: Vec<XAttr>,
}

impl Bookkeeping {
    /// Returns `None` if the operation has no such effect.
    pub fn of(op: &Op) -> Option<Self> {
        let mut fields = Fields(body(op)?);
        Some(match opcode(op) {
            CLOSE => {
                fields.skip(8)?;
                fields.text()?;
                // Skip the replication factor, two timestamps and the block size.
                fields.skip(26)?;
                let blocks = (0..fields.int()?).map(|_| {
                    let block = (fields.long()?, fields.long()?.try_into().ok()?);
                    fields.skip(8).map(|()| block)
                });
                Self::FileClosed(blocks.collect::<Option<_>>()?)
            }
            CREATE_SNAPSHOT => Self::SnapshotCreated(fields.snapshot_path()?),
            ALLOW_SNAPSHOT => Self::SnapshottableSet(fields.text()?, true),
            DISALLOW_SNAPSHOT => Self::SnapshottableSet(fields.text()?, false),
            SET_XATTR => {
                let XAttrEdit { path, xattrs } = Message::decode_length_delimited(fields.0).ok()?;
                Self::ZoneSet(path, xattrs.iter().find_map(XAttr::zone)?)
            }
            SET_GENSTAMP_V2 => Self::GenerationStampSet(fields.long()?),
            ALLOCATE_BLOCK_ID => Self::BlockAllocated(fields.long()?),
            ROLLING_UPGRADE_START => Self::RollingUpgradeStarted,
            ROLLING_UPGRADE_FINALIZE => Self::RollingUpgradeFinalized,
            _ => return None,
        })
    }
}

/// The effect of `chmod`, `chown` or `setfacl`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum AccessChange {
    /// The permission bits.
    Mode(u32),
    /// The user and the group. An empty name means no change.
    Owner(String, String),
    /// The complete ACL, including the entries that the mode represents; empty if it was removed.
    Acl(Vec<AclEntry>),
}

/// `AclEditLogProto`.
#[derive(Clone, PartialEq, Message)]
struct AclEdit {
    #[prost(string, tag = "1")]
    path: String,
    #[prost(message, repeated, tag = "2")]
    entries: Vec<AclEntry>,
}

impl AccessChange {
    /// Returns the path and the change.
    pub fn of(op: &Op) -> Option<(String, Self)> {
        let mut fields = Fields(body(op)?);
        Some(match opcode(op) {
            SET_PERMISSIONS => {
                (fields.text()?, Self::Mode(u16::from_be_bytes(fields.take()?).into()))
            }
            SET_OWNER => (fields.text()?, Self::Owner(fields.text()?, fields.text()?)),
            SET_ACL => {
                let AclEdit { path, entries } = Message::decode_length_delimited(fields.0).ok()?;
                (path, Self::Acl(entries))
            }
            _ => return None,
        })
    }
}

// The values of `FSEditLogOpCodes`.
/// Creates a file, or reopens it in old layouts.
pub const ADD: u8 = 0;
/// Deletes a path.
pub const DELETE: u8 = 2;
const SET_PERMISSIONS: u8 = 7;
/// Changes the owner or the group.
pub const SET_OWNER: u8 = 8;
/// Closes a file.
pub const CLOSE: u8 = 9;
/// Renames a path, with options.
pub const RENAME: u8 = 15;
/// Ends a segment.
pub const END_LOG_SEGMENT: u8 = 23;
/// Begins a segment.
pub const START_LOG_SEGMENT: u8 = 24;
const CREATE_SNAPSHOT: u8 = 26;
const RENAME_SNAPSHOT: u8 = 28;
const ALLOW_SNAPSHOT: u8 = 29;
const DISALLOW_SNAPSHOT: u8 = 30;
/// Raises the generation stamp.
pub const SET_GENSTAMP_V2: u8 = 31;
/// Reserves a block ID.
pub const ALLOCATE_BLOCK_ID: u8 = 32;
const SET_ACL: u8 = 40;
const ROLLING_UPGRADE_START: u8 = 41;
const ROLLING_UPGRADE_FINALIZE: u8 = 42;
const SET_XATTR: u8 = 43;
const APPEND: u8 = 47;

/// Returns the path of the file that an operation closed or opened for appending.
pub fn written_path(op: &Op) -> Option<String> {
    let mut fields = Fields(body(op)?);
    match opcode(op) {
        CLOSE => fields.skip(8)?,
        APPEND => {}
        _ => return None,
    }
    fields.text()
}

/// Returns the old and the new path of a snapshot that an operation renamed.
pub fn renamed_snapshot(op: &Op) -> Option<(String, String)> {
    let mut fields = Fields(body(op).filter(|_| opcode(op) == RENAME_SNAPSHOT)?);
    let old = fields.snapshot_path()?;
    let new = format!("{}/{}", split_path(&old).0, fields.text()?);
    Some((old, new))
}

/// Returns the path of a `chown` that changes nothing. Only a restore writes such an operation.
pub fn required_path(op: &Op) -> Option<String> {
    let mut fields = Fields(body(op).filter(|_| opcode(op) == SET_OWNER)?);
    fields.text().filter(|_| fields.0 == [0; 4])
}

/// Returns the code of an operation, as in `FSEditLogOpCodes`.
pub fn opcode(op: &Op) -> u8 {
    op.bytes.first().copied().unwrap_or(u8::MAX)
}

/// Returns the fields of an operation in layout version -56 or newer.
pub fn body(op: &Op) -> Option<&[u8]> {
    const PREFIX_BYTES: usize = 13;
    const CHECKSUM_BYTES: usize = 4;
    op.bytes.get(PREFIX_BYTES..op.bytes.len().saturating_sub(CHECKSUM_BYTES))
}

impl Meaning {
    /// Decodes an operation in layout version -56 or newer.
    pub fn of(op: &Op) -> Self {
        body(op).and_then(|body| read(opcode(op), &mut Fields(body))).unwrap_or_default()
    }

    /// Chooses between `made` and `made_inside`, given the directories before the operation.
    pub fn resolved(mut self, is_directory: impl FnOnce(&str) -> bool) -> Self {
        if let (Some(inside), Some(Change::Renamed(_, to))) =
            (self.made_inside.take(), &mut self.change)
            && is_directory(to)
        {
            to.clone_from(&inside);
            self.made = Some(inside);
        }
        self
    }
}

/// `Options.Rename.OVERWRITE`.
const OVERWRITE: u8 = 1;

fn read(opcode: u8, fields: &mut Fields<'_>) -> Option<Meaning> {
    let mut made = None;
    let mut made_inside = None;
    let (at, change) = match opcode {
        // OP_ADD and OP_CLOSE
        0 | 9 => {
            fields.skip(8)?;
            let path = fields.text()?;
            fields.skip(2)?;
            let at = fields.long()?;
            made = (opcode == 0).then(|| path.clone());
            (at, made.clone().map(Change::Created))
        }
        // OP_RENAME_OLD and OP_RENAME
        1 | 15 => {
            let from = fields.text()?;
            let to = fields.text()?;
            made = Some(to.clone());
            let name = from.rsplit('/').next().filter(|_| opcode == 1);
            made_inside = name.map(|name| format!("{}/{name}", to.trim_end_matches('/')));
            let at = fields.long()?;
            let overwrites = opcode == 15 && fields.bytes()?.contains(&OVERWRITE);
            (
                at,
                Some(if overwrites {
                    Change::Replaced(from, to)
                } else {
                    Change::Renamed(from, to)
                }),
            )
        }
        // OP_DELETE
        2 => {
            let path = fields.text()?;
            (fields.long()?, Some(Change::Deleted(path)))
        }
        // OP_MKDIR
        3 => {
            fields.skip(8)?;
            made = Some(fields.text()?);
            (fields.long()?, None)
        }
        // OP_SYMLINK
        17 => {
            fields.skip(8)?;
            made = Some(fields.text()?);
            fields.text()?;
            (fields.long()?, None)
        }
        // OP_CONCAT_DELETE
        16 => {
            let target = fields.text()?;
            let count = fields.int()?;
            let merged = (0..count).map(|_| fields.text()).collect::<Option<_>>()?;
            (fields.long()?, Some(Change::Merged(merged, target)))
        }
        // OP_DELETE_SNAPSHOT. The timestamp is not read, because only newer layouts include it.
        27 => (0, Some(Change::SnapshotDeleted(fields.snapshot_path()?))),
        // OP_TRUNCATE
        46 => {
            let path = fields.text()?;
            fields.text()?;
            fields.text()?;
            fields.skip(8)?;
            (fields.long()?, Some(Change::Truncated(path)))
        }
        _ => return None,
    };
    Some(Meaning { at_ms: u64::try_from(at).ok().filter(|at| *at > 0), change, made, made_inside })
}

/// A sequential reader for the fields of an operation (`FSImageSerialization`).
struct Fields<'a>(&'a [u8]);

impl Fields<'_> {
    fn take<const N: usize>(&mut self) -> Option<[u8; N]> {
        let (first, rest) = self.0.split_first_chunk()?;
        self.0 = rest;
        Some(*first)
    }

    fn skip(&mut self, bytes: usize) -> Option<()> {
        self.0 = self.0.get(bytes..)?;
        Some(())
    }

    fn long(&mut self) -> Option<i64> {
        self.take().map(i64::from_be_bytes)
    }

    fn int(&mut self) -> Option<u32> {
        self.take().map(u32::from_be_bytes)
    }

    fn snapshot_path(&mut self) -> Option<String> {
        let root = self.text()?;
        let name = self.text()?;
        Some(format!("{}/.snapshot/{name}", root.trim_end_matches('/')))
    }

    /// Hadoop's `BytesWritable`.
    fn bytes(&mut self) -> Option<&[u8]> {
        let length = self.int()?.try_into().ok()?;
        self.0.split_off(..length)
    }

    /// Reads Hadoop's `UTF8`: a two-byte length, then each UTF-16 code unit encoded separately.
    fn text(&mut self) -> Option<String> {
        let length = u16::from_be_bytes(self.take()?).into();
        let text = self.0.split_off(..length)?;
        Some(
            cesu8::from_java_cesu8(text)
                .unwrap_or_else(|_| String::from_utf8_lossy(text))
                .into_owned(),
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::editlog::encode_op;
    use crate::types::TxId;

    fn text(value: &str) -> Vec<u8> {
        [&(value.len() as u16).to_be_bytes()[..], value.as_bytes()].concat()
    }

    fn meaning(opcode: u8, fields: &[&[u8]]) -> Meaning {
        let bytes = encode_op(opcode, TxId(7), &fields.concat()).into();
        Meaning::of(&Op { txid: TxId(7), bytes })
    }

    #[test]
    fn operations_that_remove_a_path_are_recognized() {
        let at = 1_795_397_753_847_i64.to_be_bytes();
        let deleted = meaning(2, &[&text("/user/anna"), &at, &[0; 21]]);
        assert_eq!(deleted.at_ms, Some(1_795_397_753_847));
        assert_eq!(deleted.change, Some(Change::Deleted("/user/anna".to_owned())));
        assert_eq!(deleted.made, None);
        let directory = meaning(3, &[&[0; 8], &text("/user/anna"), &at]);
        assert_eq!((directory.made.as_deref(), directory.change), (Some("/user/anna"), None));
        let moved = meaning(1, &[&text("/a"), &text("/user/x/.Trash/Current/a"), &at]);
        assert_eq!(moved.change.unwrap().paths(), ["/a", "/user/x/.Trash/Current/a"]);
        let merged =
            meaning(16, &[&text("/t"), &2_u32.to_be_bytes(), &text("/a"), &text("/b"), &at]);
        assert_eq!(merged.change.unwrap().paths(), ["/a", "/b", "/t"]);
        assert_eq!(merged.at_ms, deleted.at_ms);
    }

    #[test]
    fn a_rename_removes_its_target_only_if_it_overwrites() {
        let rename = |options: &[u8]| {
            let length = (options.len() as u32).to_be_bytes();
            meaning(15, &[&text("/new"), &text("/a/b"), &[1; 8], &length, options]).change.unwrap()
        };
        for (options, overwrites) in
            [(&[0][..], false), (&[2], false), (&[1], true), (&[2, 1], true)]
        {
            let change = rename(options);
            assert_eq!(change.paths(), ["/new", "/a/b"]);
            assert_eq!(matches!(change, Change::Replaced(..)), overwrites, "{change}");
        }
    }

    #[test]
    fn a_deleted_or_renamed_snapshot_is_named_by_its_path() {
        for (root, path) in [("/a", "/a/.snapshot/monday"), ("/", "/.snapshot/monday")] {
            let change = meaning(27, &[&text(root), &text("monday"), &[0; 21]]).change.unwrap();
            assert_eq!(change, Change::SnapshotDeleted(path.to_owned()));
            let body = [text(root), text("monday"), text("sunday")].concat();
            let op = Op { txid: TxId(7), bytes: encode_op(28, TxId(7), &body).into() };
            assert_eq!(renamed_snapshot(&op), Some((path.into(), path.replace("mon", "sun"))));
        }
    }

    #[test]
    fn path_with_supplementary_unicode_characters_is_found() {
        let path = b"\x00\x07/\xed\xa1\x82\xed\xbe\xb7";
        assert_eq!(meaning(2, &[path, &[1; 8]]).change, Some(Change::Deleted("/𠮷".to_owned())));
    }

    #[test]
    fn truncated_and_unrelated_operations_are_ignored() {
        assert_eq!(meaning(2, &[&text("/user/anna")]), Meaning::default());
        assert_eq!(meaning(16, &[&text("/t"), &u32::MAX.to_be_bytes()]), Meaning::default());
        assert_eq!(meaning(24, &[]), Meaning::default());
    }
}
