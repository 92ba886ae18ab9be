//! The znodes, and the transactions that change them.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;

use super::wire::{Encoder, ErrorCode, EventType, open_acl};

/// The version that matches every version.
pub(super) const ANY_VERSION: i32 = -1;

#[derive(Clone, Debug, Default)]
pub(super) struct Znode {
    pub(super) data: Bytes,
    pub(super) acl: Bytes,
    /// The session that owns the znode, if the znode is ephemeral.
    pub(super) owner: Option<i64>,
    pub(super) children: BTreeSet<String>,
    pub(super) mzxid: i64,
    pub(super) pzxid: i64,
    czxid: i64,
    ctime: i64,
    mtime: i64,
    pub(super) version: i32,
    cversion: i32,
    aversion: i32,
}

impl Znode {
    pub(super) fn append_stat(&self, record: Encoder) -> Encoder {
        let record = record.long(self.czxid).long(self.mzxid).long(self.ctime).long(self.mtime);
        let record = record.int(self.version).int(self.cversion).int(self.aversion);
        let record = record.long(self.owner.unwrap_or(0)).int(self.data.len() as i32);
        record.int(self.children.len() as i32).long(self.pzxid)
    }
}

/// One step of a transaction.
pub(super) enum Operation {
    Create { data: Bytes, acl: Bytes, owner: Option<i64> },
    Delete { version: i32 },
    SetData { data: Bytes, version: i32 },
    SetAcl { acl: Bytes, version: i32 },
    Check { version: i32 },
}

#[derive(Clone, Debug)]
pub(super) struct Tree {
    znodes: BTreeMap<String, Znode>,
    /// The ID of the latest transaction.
    pub(super) zxid: i64,
    /// The time of the latest transaction, in milliseconds since 1970.
    time: i64,
    /// The changes for which no watches have fired yet.
    pub(super) events: Vec<(EventType, String)>,
}

impl Tree {
    pub(super) fn new() -> Self {
        let root = Znode { acl: open_acl(), ..Znode::default() };
        Self { znodes: [("/".to_owned(), root)].into(), zxid: 0, time: 0, events: Vec::new() }
    }

    pub(super) fn get(&self, path: &str) -> Result<&Znode, ErrorCode> {
        self.znodes.get(path).ok_or(ErrorCode::NoNode)
    }

    fn get_mut(&mut self, path: &str) -> Result<&mut Znode, ErrorCode> {
        self.znodes.get_mut(path).ok_or(ErrorCode::NoNode)
    }

    /// Starts a transaction. As in ZooKeeper, a transaction uses up a zxid even if it fails.
    pub(super) fn begin(&mut self, time: i64) {
        (self.zxid, self.time) = (self.zxid + 1, time);
    }

    /// Starts the epoch of a new leader, which is the upper half of each zxid.
    pub(super) fn begin_epoch(&mut self) {
        self.zxid = ((self.zxid >> 32) + 1) << 32;
    }

    /// Applies the operation, and returns the body of its response. A failure changes nothing.
    pub(super) fn apply(&mut self, path: &str, operation: Operation) -> Result<Encoder, ErrorCode> {
        let zxid = self.zxid;
        let time = self.time;
        let body = Encoder::default();
        match operation {
            Operation::Create { data, acl, owner } => {
                self.create(path, Znode { data, acl, owner, ..Znode::default() })?;
                Ok(body.buffer(path))
            }
            Operation::Delete { version } => self.delete(path, version).map(|()| body),
            Operation::SetData { data, version } => {
                let znode = self.get_mut(path)?;
                check_version(version, znode.version)?;
                (znode.data, znode.mzxid, znode.mtime) = (data, zxid, time);
                znode.version += 1;
                let body = znode.append_stat(body);
                self.events.push((EventType::DataChanged, path.to_owned()));
                Ok(body)
            }
            Operation::SetAcl { acl, version } => {
                let znode = self.get_mut(path)?;
                check_version(version, znode.aversion)?;
                znode.acl = acl;
                znode.aversion += 1;
                Ok(znode.append_stat(body))
            }
            Operation::Check { version } => {
                check_version(version, self.get(path)?.version).map(|()| body)
            }
        }
    }

    /// Creates the znode with its ancestors, or overwrites its data.
    pub(super) fn put(&mut self, path: &str, data: Bytes) -> Result<(), ErrorCode> {
        if self.get(path).is_ok() {
            return self.apply(path, Operation::SetData { data, version: ANY_VERSION }).map(drop);
        }
        let (parent, _) = split(path)?;
        if self.get(parent).is_err() {
            self.put(parent, Bytes::new())?;
        }
        self.create(path, Znode { data, acl: open_acl(), ..Znode::default() })
    }

    /// Deletes the selected znodes, children first. The root and unselected children's parents
    /// stay.
    pub(super) fn delete_all(&mut self, is_selected: impl Fn(&str, &Znode) -> bool) {
        let selected = self.znodes.iter().rev().filter(|(path, znode)| is_selected(path, znode));
        for path in selected.map(|(path, _)| path.clone()).collect::<Vec<_>>() {
            let _ = self.delete(&path, ANY_VERSION);
        }
    }

    fn create(&mut self, path: &str, mut znode: Znode) -> Result<(), ErrorCode> {
        if self.get(path).is_ok() {
            return Err(ErrorCode::NodeExists);
        }
        if self.get(split(path)?.0)?.owner.is_some() {
            return Err(ErrorCode::NoChildrenForEphemerals);
        }
        (znode.czxid, znode.mzxid, znode.pzxid) = (self.zxid, self.zxid, self.zxid);
        (znode.ctime, znode.mtime) = (self.time, self.time);
        self.znodes.insert(path.to_owned(), znode);
        self.update_parent(path, EventType::Created)
    }

    fn delete(&mut self, path: &str, version: i32) -> Result<(), ErrorCode> {
        let znode = self.get(path)?;
        check_version(version, znode.version)?;
        if !znode.children.is_empty() {
            return Err(ErrorCode::NotEmpty);
        }
        self.update_parent(path, EventType::Deleted)?;
        self.znodes.remove(path);
        Ok(())
    }

    fn update_parent(&mut self, path: &str, event: EventType) -> Result<(), ErrorCode> {
        let (parent_path, name) = split(path)?;
        let zxid = self.zxid;
        let parent = self.get_mut(parent_path)?;
        match event {
            EventType::Created => parent.children.insert(name.to_owned()),
            _ => parent.children.remove(name),
        };
        (parent.cversion, parent.pzxid) = (parent.cversion + 1, zxid);
        self.events.push((event, path.to_owned()));
        self.events.push((EventType::ChildrenChanged, parent_path.to_owned()));
        Ok(())
    }
}

/// Splits a path into the parent's path and the znode's name.
fn split(path: &str) -> Result<(&str, &str), ErrorCode> {
    match path.rsplit_once('/') {
        None | Some((_, "" | "." | "..") | ("/", _)) => Err(ErrorCode::BadArguments),
        Some(("", name)) => Ok(("/", name)),
        Some(parts) => Ok(parts),
    }
}

fn check_version(expected: i32, actual: i32) -> Result<(), ErrorCode> {
    [ANY_VERSION, actual].contains(&expected).then_some(()).ok_or(ErrorCode::BadVersion)
}
