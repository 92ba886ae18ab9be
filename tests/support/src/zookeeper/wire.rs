//! ZooKeeper's wire format. It shares no code with the client, so that errors cannot cancel out.

use bytes::{Buf, BufMut, Bytes};

/// Request opcodes (`ZooDefs.OpCode`).
pub(super) mod opcode {
    pub(crate) const CREATE: i32 = 1;
    pub(crate) const DELETE: i32 = 2;
    pub(crate) const EXISTS: i32 = 3;
    pub(crate) const GET_DATA: i32 = 4;
    pub(crate) const SET_DATA: i32 = 5;
    pub(crate) const GET_ACL: i32 = 6;
    pub(crate) const SET_ACL: i32 = 7;
    pub(crate) const GET_CHILDREN: i32 = 8;
    pub(crate) const SYNC: i32 = 9;
    pub(crate) const PING: i32 = 11;
    pub(crate) const CHECK: i32 = 13;
    pub(crate) const MULTI: i32 = 14;
    pub(crate) const AUTH: i32 = 100;
    pub(crate) const SET_WATCHES: i32 = 101;
    pub(crate) const CLOSE_SESSION: i32 = -11;
    /// Marks the end of a `multi`, and each result of a failed `multi`.
    pub(crate) const ERROR: i32 = -1;
}

/// The error of a response (`KeeperException.Code`).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ErrorCode {
    RuntimeInconsistency = -2,
    Marshalling = -5,
    Unimplemented = -6,
    BadArguments = -8,
    NoNode = -101,
    BadVersion = -103,
    NoChildrenForEphemerals = -108,
    NodeExists = -110,
    NotEmpty = -111,
    AuthFailed = -115,
}

/// The change that a notification reports (`Watcher.Event.EventType`).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum EventType {
    Created = 1,
    Deleted = 2,
    DataChanged = 3,
    ChildrenChanged = 4,
}

/// A record to send.
#[derive(Default)]
pub(super) struct Encoder(Vec<u8>);

impl Encoder {
    pub(super) fn int(mut self, value: i32) -> Self {
        self.0.put_i32(value);
        self
    }

    pub(super) fn long(mut self, value: i64) -> Self {
        self.0.put_i64(value);
        self
    }

    pub(super) fn flag(self, value: bool) -> Self {
        self.raw(&[value.into()])
    }

    /// Adds a byte array or a string, with its length.
    pub(super) fn buffer(self, value: impl AsRef<[u8]>) -> Self {
        self.int(value.as_ref().len() as i32).raw(value.as_ref())
    }

    /// Adds fields that are already encoded.
    pub(super) fn raw(mut self, fields: &[u8]) -> Self {
        self.0.extend_from_slice(fields);
        self
    }

    pub(super) fn finish(self) -> Bytes {
        self.0.into()
    }
}

/// The unread fields of a received record.
pub(super) struct Decoder(pub(super) Bytes);

impl Decoder {
    pub(super) fn int(&mut self) -> Result<i32, ErrorCode> {
        self.0.try_get_i32().or(Err(ErrorCode::Marshalling))
    }

    pub(super) fn long(&mut self) -> Result<i64, ErrorCode> {
        self.0.try_get_i64().or(Err(ErrorCode::Marshalling))
    }

    pub(super) fn flag(&mut self) -> Result<bool, ErrorCode> {
        self.0.try_get_u8().map(|value| value != 0).or(Err(ErrorCode::Marshalling))
    }

    /// Reads a byte array. Null counts as an empty array.
    pub(super) fn buffer(&mut self) -> Result<Bytes, ErrorCode> {
        let length = usize::try_from(self.int()?).unwrap_or(0);
        (length <= self.0.len()).then(|| self.0.split_to(length)).ok_or(ErrorCode::Marshalling)
    }

    pub(super) fn text(&mut self) -> Result<String, ErrorCode> {
        String::from_utf8(self.buffer()?.into()).or(Err(ErrorCode::Marshalling))
    }

    pub(super) fn texts(&mut self) -> Result<Vec<String>, ErrorCode> {
        (0..self.int()?).map(|_| self.text()).collect()
    }

    /// Reads an ACL, and returns it in its encoded form.
    pub(super) fn acl(&mut self) -> Result<Bytes, ErrorCode> {
        let start = self.0.clone();
        for _ in 0..self.int()? {
            let (_permissions, _scheme, _id) = (self.int()?, self.buffer()?, self.buffer()?);
        }
        Ok(start.slice(..start.len() - self.0.len()))
    }
}

/// Encodes the ACL `world:anyone:cdrwa`.
pub(super) fn open_acl() -> Bytes {
    Encoder::default().int(1).int(0b11111).buffer("world").buffer("anyone").finish()
}

pub(super) fn response(xid: i32, zxid: i64, result: Result<Encoder, ErrorCode>) -> Bytes {
    let header = Encoder::default().int(xid).long(zxid);
    match result {
        Ok(body) => header.int(0).raw(&body.0).finish(),
        Err(error) => header.int(error as i32).finish(),
    }
}

pub(super) fn notification(event: EventType, path: &str) -> Bytes {
    const SYNC_CONNECTED: i32 = 3;
    response(-1, -1, Ok(Encoder::default().int(event as i32).int(SYNC_CONNECTED).buffer(path)))
}
