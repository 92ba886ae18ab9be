use std::io;

use bytes::{Buf, BufMut, Bytes};

use crate::zookeeper::AclEntry;

/// A record to send. Numbers are big-endian. Byte arrays, strings and lists are prefixed with their
/// length.
#[derive(Default)]
pub(in crate::zookeeper) struct Record(Vec<u8>);

impl Record {
    pub(super) fn int(mut self, value: i32) -> Self {
        self.0.put_i32(value);
        self
    }

    pub(super) fn long(mut self, value: i64) -> Self {
        self.0.put_i64(value);
        self
    }

    pub(super) fn flag(mut self, value: bool) -> Self {
        self.0.put_u8(value.into());
        self
    }

    pub(in crate::zookeeper) fn bytes(self, value: &[u8]) -> Self {
        let mut record = self.length(value.len());
        record.0.extend_from_slice(value);
        record
    }

    pub(super) fn text(self, value: &str) -> Self {
        self.bytes(value.as_bytes())
    }

    pub(super) fn texts(self, values: &[&str]) -> Self {
        values.iter().fold(self.length(values.len()), |record, value| record.text(value))
    }

    pub(super) fn acl(self, acl: &[AclEntry]) -> Self {
        acl.iter().fold(self.length(acl.len()), |record, entry| {
            record.int(entry.permissions.into()).text(&entry.scheme).text(&entry.id)
        })
    }

    pub(super) fn record(mut self, other: &Self) -> Self {
        self.0.extend_from_slice(&other.0);
        self
    }

    pub(super) fn finish(self) -> Bytes {
        self.0.into()
    }

    /// Adds a length prefix. A length that overflows the prefix is clamped, which is harmless
    /// because servers reject requests of that size.
    fn length(self, length: usize) -> Self {
        self.int(i32::try_from(length).unwrap_or(i32::MAX))
    }
}

/// A reader for the fields of a received record. Every length prefix is bounds-checked.
pub(super) struct Fields(pub(super) Bytes);

impl Fields {
    pub(super) fn int(&mut self) -> io::Result<i32> {
        self.0.try_get_i32().map_err(io::Error::other)
    }

    pub(super) fn long(&mut self) -> io::Result<i64> {
        self.0.try_get_i64().map_err(io::Error::other)
    }

    pub(super) fn flag(&mut self) -> io::Result<bool> {
        self.0.try_get_u8().map(|value| value != 0).map_err(io::Error::other)
    }

    /// Reads a byte array. Returns `None` for null, which differs from an empty array.
    pub(super) fn bytes(&mut self) -> io::Result<Option<Bytes>> {
        let Ok(length) = usize::try_from(self.int()?) else { return Ok(None) };
        if length > self.0.len() {
            let has = self.0.len();
            return Err(io::Error::other(format!(
                "field length {length} exceeds the remaining record length {has}"
            )));
        }
        Ok(Some(self.0.split_to(length)))
    }

    pub(super) fn text(&mut self) -> io::Result<String> {
        let bytes = self.bytes()?.unwrap_or_default();
        String::from_utf8(bytes.into()).map_err(io::Error::other)
    }

    /// Reads a list. Fails if the record ends before the declared number of elements has been read.
    pub(super) fn list<T>(
        &mut self,
        element: impl Fn(&mut Self) -> io::Result<T>,
    ) -> io::Result<Vec<T>> {
        let count = self.int()?.max(0);
        (0..count).map(|_| element(self)).collect()
    }

    pub(super) fn acl(&mut self) -> io::Result<Vec<AclEntry>> {
        self.list(|fields| {
            let permissions = fields.int()?.to_be_bytes()[3];
            Ok(AclEntry { permissions, scheme: fields.text()?, id: fields.text()? })
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn records_round_trip() {
        let acl = AclEntry::parse_list("world:anyone:rwcda,digest:u:p:rc,sasl:x:").unwrap();
        let record = Record::default().long(-2).text("zoé").acl(&acl).texts(&["a", ""]).flag(true);
        let mut fields = Fields(record.finish());
        assert_eq!(fields.long().unwrap(), -2);
        assert_eq!(fields.text().unwrap(), "zoé");
        assert_eq!(fields.acl().unwrap(), acl);
        assert_eq!(fields.list(Fields::text).unwrap(), ["a", ""]);
        assert!(fields.flag().unwrap() && fields.flag().is_err());
    }

    #[test]
    fn invalid_lengths_are_errors() {
        let fields = |length: i32| Fields(Record::default().int(length).int(7).finish());
        assert!(fields(5).bytes().is_err());
        assert!(fields(i32::MAX).text().is_err());
        assert!(fields(i32::MAX).list(Fields::text).is_err());
        assert!(fields(i32::MAX).acl().is_err());
        assert_eq!(fields(-1).bytes().unwrap(), None);
        assert!(Fields(Bytes::from_static(b"\0\0\0")).int().is_err());
        assert!(Fields(Bytes::from_static(b"\0\0\0\x01\xff")).text().is_err());
    }
}
