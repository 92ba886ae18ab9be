//! The effects of operations that are relevant to a restore.

use std::fmt;

use hadoop_proto::client_protocol::{AclEntry, TypeQuota, XAttr, ZoneInfo};

use super::decode::field;
use super::opcodes::*;
use super::{Key, Op, Operation, Text, Value};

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

impl Bookkeeping {
    /// Returns `None` if the operation has no such effect.
    pub fn of(op: &Op) -> Option<Self> {
        let path = || text(op, Key::Path);
        Some(match opcode(op) {
            CLOSE => {
                let Value::Blocks(blocks) = field(&op.bytes, Key::Blocks)? else { return None };
                let blocks = blocks.iter().map(|it| Some((it.id, it.size.try_into().ok()?)));
                Self::FileClosed(blocks.collect::<Option<_>>()?)
            }
            CREATE_SNAPSHOT => {
                Self::SnapshotCreated(snapshot_path(&path()?, &text(op, Key::Snapshot)?))
            }
            ALLOW_SNAPSHOT => Self::SnapshottableSet(path()?, true),
            DISALLOW_SNAPSHOT => Self::SnapshottableSet(path()?, false),
            SET_XATTR => {
                let Value::XAttrs(xattrs) = field(&op.bytes, Key::XAttrs)? else { return None };
                Self::ZoneSet(path()?, xattrs.zone()?)
            }
            SET_GENSTAMP_V2 => Self::GenerationStampSet(number(op, Key::GenerationStamp)?),
            ALLOCATE_BLOCK_ID => Self::BlockAllocated(number(op, Key::BlockId)?),
            ROLLING_UPGRADE_START => Self::RollingUpgradeStarted,
            ROLLING_UPGRADE_FINALIZE => Self::RollingUpgradeFinalized,
            _ => return None,
        })
    }
}

/// The effect of an operation on the attributes of a file or directory.
#[derive(Clone, derive_more::Debug, PartialEq, Eq)]
pub enum AttributeChange {
    /// The permission bits.
    Mode(u32),
    /// The user and the group. An empty name means no change.
    Owner(String, String),
    /// The complete ACL, including the entries that the mode represents; empty if it was removed.
    Acl(Vec<AclEntry>),
    /// The replication factor.
    Replication(u32),
    /// The ID of the storage policy; `None` if the path inherits the policy again.
    StoragePolicy(Option<u32>),
    /// The name of the erasure coding policy; `None` if the directory inherits the policy again.
    ErasureCoding(Option<String>),
    /// The times in milliseconds. `None` means no change.
    Times {
        /// The modification time.
        modified_ms: Option<u64>,
        /// The access time, which a read also sets.
        accessed_ms: Option<u64>,
    },
    /// The name quota and the space quota. A negative quota is not set.
    Quotas(i64, i64),
    /// The space quota of a storage type. A negative quota is not set.
    TypeQuota(TypeQuota),
    /// Extended attributes were created or replaced. Their values may be secret.
    XAttrsSet(#[debug(skip)] Vec<XAttr>),
    /// Extended attributes were removed.
    XAttrsRemoved(#[debug(skip)] Vec<XAttr>),
}

impl AttributeChange {
    /// Returns the path and the change.
    pub fn of(op: &Op) -> Option<(String, Self)> {
        let name = |key| text(op, key).unwrap_or_default();
        let change = match opcode(op) {
            SET_PERMISSIONS => {
                let Value::Mode(bits) = field(&op.bytes, Key::Mode)? else { return None };
                Self::Mode(bits.into())
            }
            SET_OWNER => Self::Owner(name(Key::Owner), name(Key::Group)),
            SET_ACL => {
                let Value::Acl(acl) = field(&op.bytes, Key::Acl)? else { return None };
                Self::Acl(acl.entries())
            }
            SET_REPLICATION => Self::Replication(number(op, Key::Replication)?.try_into().ok()?),
            SET_STORAGE_POLICY => {
                let id = number(op, Key::StoragePolicyId)?.try_into().ok();
                Self::StoragePolicy(id.filter(|id| *id > 0))
            }
            TIMES => Self::Times {
                modified_ms: number(op, Key::ModificationTime)?.try_into().ok(),
                accessed_ms: number(op, Key::AccessTime)?.try_into().ok(),
            },
            SET_QUOTA => Self::Quotas(number(op, Key::NameQuota)?, number(op, Key::SpaceQuota)?),
            SET_QUOTA_BY_STORAGETYPE => {
                let logged = name(Key::StorageType);
                let (storage_type, _) = (1..).zip(STORAGE_TYPES).find(|(_, it)| *it == logged)?;
                Self::TypeQuota(TypeQuota { storage_type, quota: number(op, Key::SpaceQuota)? })
            }
            SET_XATTR | REMOVE_XATTR => {
                let Value::XAttrs(xattrs) = field(&op.bytes, Key::XAttrs)? else { return None };
                Self::of_xattrs(xattrs.decoded(), opcode(op) == SET_XATTR)?
            }
            _ => return None,
        };
        Some((text(op, Key::Path)?, change))
    }

    /// Clients cannot see the namespace `system`, in which a directory has its erasure coding policy.
    fn of_xattrs(xattrs: Vec<XAttr>, is_set: bool) -> Option<Self> {
        const SYSTEM: i32 = 3;
        const LENGTH_BYTES: usize = 4;
        match xattrs.iter().find(|xattr| xattr.namespace == SYSTEM) {
            None if is_set => Some(Self::XAttrsSet(xattrs)),
            None => Some(Self::XAttrsRemoved(xattrs)),
            Some(xattr) if xattr.name != "hdfs.erasurecoding.policy" => None,
            Some(xattr) if is_set => {
                let name = xattr.value.as_ref()?.get(LENGTH_BYTES..)?;
                Some(Self::ErasureCoding(Some(String::from_utf8_lossy(name).into_owned())))
            }
            Some(_) => Some(Self::ErasureCoding(None)),
        }
    }

    /// Whether the change sets only the access time, as a read does.
    pub fn is_read(&self) -> bool {
        matches!(self, Self::Times { modified_ms: None, .. })
    }
}

/// The storage types in the order of `StorageTypeProto`, whose values begin at 1.
const STORAGE_TYPES: [&str; 6] = ["DISK", "SSD", "ARCHIVE", "RAM_DISK", "PROVIDED", "NVDIMM"];

fn number(op: &Op, key: Key) -> Option<i64> {
    match field(&op.bytes, key)? {
        Value::Number(number) => Some(number),
        _ => None,
    }
}

fn text(op: &Op, key: Key) -> Option<String> {
    match field(&op.bytes, key)? {
        Value::Text(path) if key == Key::Path => Some(owned(path.without_raw_prefix())),
        Value::Text(text) => Some(owned(text)),
        _ => None,
    }
}

fn owned(text: Text<'_>) -> String {
    text.to_str().into_owned()
}

/// Returns the path of a snapshot of the directory `root`.
pub fn snapshot_path(root: &str, name: &str) -> String {
    format!("{}/.snapshot/{name}", root.trim_end_matches('/'))
}

/// Returns the path of the file that an operation closed or opened for appending.
pub fn written_path(op: &Op) -> Option<String> {
    matches!(opcode(op), CLOSE | APPEND).then(|| text(op, Key::Path))?
}

/// Returns the old and the new path of a snapshot that an operation renamed.
pub fn renamed_snapshot(op: &Op) -> Option<(String, String)> {
    let root = (opcode(op) == RENAME_SNAPSHOT).then(|| text(op, Key::Path))??;
    let path = |key| Some(snapshot_path(&root, &text(op, key)?));
    path(Key::Snapshot).zip(path(Key::NewSnapshot))
}

/// Returns the path of a `chown` that changes nothing. Only a restore writes such an operation.
pub fn required_path(op: &Op) -> Option<String> {
    match (opcode(op) == SET_OWNER).then(|| AttributeChange::of(op))?? {
        (path, AttributeChange::Owner(user, group)) if user.is_empty() && group.is_empty() => {
            Some(path)
        }
        _ => None,
    }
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
        read(op).unwrap_or_default()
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

fn read(op: &Op) -> Option<Meaning> {
    let operation = Operation::of(&op.bytes);
    let path = || operation.path.map(owned);
    if opcode(op) == DELETE_SNAPSHOT {
        // The timestamp is ignored, because only newer layouts include it.
        let path = snapshot_path(&path()?, &operation.snapshot?.to_str());
        return Some(Meaning { change: Some(Change::SnapshotDeleted(path)), ..Meaning::default() });
    }
    let mut meaning = Meaning { at_ms: operation.at_ms, ..Meaning::default() };
    if operation.at_ms.is_none() {
        // An operation that ends before its timestamp has no meaning. A timestamp of 0 is valid.
        field(&op.bytes, Key::Time)?;
    }
    match opcode(op) {
        ADD => {
            meaning.made = path();
            meaning.change = path().map(Change::Created);
        }
        CLOSE => {}
        MKDIR | SYMLINK => meaning.made = path(),
        DELETE => meaning.change = path().map(Change::Deleted),
        TRUNCATE => meaning.change = path().map(Change::Truncated),
        CONCAT_DELETE => {
            let sources = operation.sources().map(owned).collect();
            meaning.change = Some(Change::Merged(sources, path()?));
        }
        RENAME_OLD | RENAME => {
            let from = path()?;
            let to = owned(operation.destination?);
            if opcode(op) == RENAME_OLD {
                let name = split_path(&from).1;
                meaning.made_inside = Some(format!("{}/{name}", to.trim_end_matches('/')));
            }
            meaning.made = Some(to.clone());
            meaning.change = Some(match field(&op.bytes, Key::Overwrite) {
                Some(Value::Flag(true)) => Change::Replaced(from, to),
                _ => Change::Renamed(from, to),
            });
        }
        _ => return None,
    }
    Some(meaning)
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
