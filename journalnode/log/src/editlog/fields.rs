//! The encodings of the values in an operation. All values borrow from the operation's bytes.

use std::borrow::Cow;

use hadoop_proto::client_protocol::{AclEntry, XAttr, ZoneInfo};
use prost::Message;

/// A string as it is stored: in UTF-8, or in Java's variant that encodes each UTF-16 code unit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Text<'a>(pub &'a [u8]);

impl<'a> Text<'a> {
    /// Decodes the string. Invalid bytes become U+FFFD.
    pub fn to_str(self) -> Cow<'a, str> {
        cesu8::from_java_cesu8(self.0).unwrap_or_else(|_| String::from_utf8_lossy(self.0))
    }

    /// Returns a path without the prefix `/.reserved/raw`. Hadoop logs concatenations and the
    /// operations on snapshots under the path that the client gave.
    #[inline(always)]
    pub fn without_raw_prefix(self) -> Self {
        match self.0.strip_prefix(b"/.reserved/raw") {
            Some([]) => Self(b"/"),
            Some(rest @ [b'/', ..]) => Self(rest),
            _ => self,
        }
    }

    /// Whether a path names its file by an inode ID, so that the ordinary path is unknown.
    #[inline]
    pub fn is_by_inode(self) -> bool {
        self.0.starts_with(b"/.reserved/.inodes/")
    }
}

/// A list of strings.
#[derive(Clone, Copy, Debug)]
pub struct Texts<'a>(&'a [u8]);

impl<'a> Texts<'a> {
    /// Returns the strings in their stored order.
    pub fn iter(self) -> impl Iterator<Item = Text<'a>> {
        let mut fields = Fields(self.0);
        std::iter::from_fn(move || fields.text())
    }
}

/// A block of a file.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Block {
    /// A negative ID denotes an erasure-coded block group.
    pub id: i64,
    /// The number of bytes of the file that are in this block.
    pub size: i64,
    /// The version of the block's content.
    pub generation_stamp: i64,
}

/// A list of blocks.
#[derive(Clone, Copy, Debug)]
pub struct Blocks<'a> {
    bytes: &'a [u8],
    /// Whether each size and generation stamp is stored as the difference from the previous block.
    is_compact: bool,
}

impl Blocks<'_> {
    /// Returns the blocks in their order in the file.
    pub fn iter(self) -> impl Iterator<Item = Block> {
        let mut fields = Fields(self.bytes);
        let mut block = Block::default();
        std::iter::from_fn(move || {
            block.id = fields.long()?;
            if self.is_compact {
                block.size = block.size.wrapping_add(fields.varint()?);
                block.generation_stamp = block.generation_stamp.wrapping_add(fields.varint()?);
            } else {
                block.size = fields.long()?;
                block.generation_stamp = fields.long()?;
            }
            Some(block)
        })
    }

    /// Returns the sum of the sizes.
    pub fn size(self) -> i64 {
        self.iter().map(|block| block.size).fold(0, i64::saturating_add)
    }
}

/// A complete ACL, including the entries that the mode represents.
#[derive(Clone, Copy, Debug)]
pub struct Acl<'a> {
    bytes: &'a [u8],
    is_protobuf: bool,
}

/// The entries of `AclEditLogProto`.
#[derive(Clone, PartialEq, Message)]
struct AclEdit {
    #[prost(message, repeated, tag = "2")]
    entries: Vec<AclEntry>,
}

impl Acl<'_> {
    /// Returns the entries. There are none if the ACL was removed.
    pub fn entries(self) -> Vec<AclEntry> {
        if self.is_protobuf {
            return AclEdit::decode(self.bytes).unwrap_or_default().entries;
        }
        let mut fields = Fields(self.bytes);
        let entries = std::iter::from_fn(|| fields.acl_entry()).map(|(bits, name)| AclEntry {
            kind: i32::from(bits >> 3 & 3),
            is_default: bits >> 5 & 1 == 1,
            permissions: i32::from(bits & 7),
            name: name.map(|name| name.to_str().into_owned()),
        });
        entries.collect()
    }
}

/// Extended attributes. Their values may be secret, so this type does not reveal them.
#[derive(Clone, Copy, derive_more::Debug)]
pub struct XAttrs<'a>(#[debug(skip)] &'a [u8]);

/// The attributes of `XAttrEditLogProto`.
#[derive(Clone, PartialEq, Message)]
struct XAttrEdit {
    #[prost(message, repeated, tag = "2")]
    xattrs: Vec<XAttr>,
}

impl XAttrs<'_> {
    /// Returns the names as `hdfs dfs -getfattr` shows them, such as `user.colour`.
    pub fn names(self) -> Vec<String> {
        const NAMESPACES: [&str; 5] = ["user", "trusted", "security", "system", "raw"];
        let name = |xattr: XAttr| {
            let namespace = NAMESPACES.get(xattr.namespace as usize).unwrap_or(&"unknown");
            format!("{namespace}.{}", xattr.name)
        };
        self.decoded().into_iter().map(name).collect()
    }

    pub(super) fn zone(self) -> Option<ZoneInfo> {
        self.decoded().iter().find_map(XAttr::zone)
    }

    pub(super) fn decoded(self) -> Vec<XAttr> {
        XAttrEdit::decode(self.0).unwrap_or_default().xattrs
    }
}

/// A sequential reader for the fields of an operation. Each method returns `None` if the bytes end
/// too early.
pub(super) struct Fields<'a>(pub(super) &'a [u8]);

impl<'a> Fields<'a> {
    #[inline(always)]
    fn take<const N: usize>(&mut self) -> Option<[u8; N]> {
        let (first, rest) = self.0.split_first_chunk()?;
        self.0 = rest;
        Some(*first)
    }

    #[inline(always)]
    pub(super) fn bytes(&mut self, length: impl TryInto<usize>) -> Option<&'a [u8]> {
        self.0.split_off(..length.try_into().ok()?)
    }

    #[inline(always)]
    pub(super) fn byte(&mut self) -> Option<u8> {
        self.take().map(u8::from_be_bytes)
    }

    #[inline(always)]
    pub(super) fn short(&mut self) -> Option<u16> {
        self.take().map(u16::from_be_bytes)
    }

    #[inline(always)]
    pub(super) fn int(&mut self) -> Option<i32> {
        self.take().map(i32::from_be_bytes)
    }

    #[inline(always)]
    pub(super) fn long(&mut self) -> Option<i64> {
        self.take().map(i64::from_be_bytes)
    }

    /// Reads a number of `WritableUtils`. The first byte is either a small number, or gives the sign
    /// and the count of the bytes that follow.
    #[inline(always)]
    pub(super) fn varint(&mut self) -> Option<i64> {
        let first = i64::from(self.byte()?.cast_signed());
        if first >= -112 {
            return Some(first);
        }
        let is_negative = first < -120;
        let bytes = self.bytes(if is_negative { -120 - first } else { -112 - first })?;
        let value = bytes.iter().fold(0, |value, byte| value << 8 | i64::from(*byte));
        Some(if is_negative { !value } else { value })
    }

    /// Reads Hadoop's `UTF8`, which has a length of two bytes.
    #[inline(always)]
    pub(super) fn text(&mut self) -> Option<Text<'a>> {
        let length = self.short()?;
        self.bytes(length).map(Text)
    }

    /// Reads Hadoop's `Text`, which has a length of variable size.
    #[inline(always)]
    pub(super) fn name(&mut self) -> Option<Text<'a>> {
        let length = self.varint()?;
        self.bytes(length).map(Text)
    }

    /// Reads `count` items, and returns their bytes.
    #[inline(always)]
    fn list<T>(&mut self, count: i64, item: impl Fn(&mut Self) -> Option<T>) -> Option<&'a [u8]> {
        let begin = self.0;
        (0..u64::try_from(count).ok()?).try_for_each(|_| item(self).map(drop))?;
        Some(&begin[..begin.len() - self.0.len()])
    }

    pub(super) fn texts(&mut self, count: i64) -> Option<Texts<'a>> {
        self.list(count, Self::text).map(Texts)
    }

    #[inline(always)]
    pub(super) fn blocks(&mut self) -> Option<Blocks<'a>> {
        let count = i64::from(self.int()?);
        Some(Blocks { bytes: self.bytes(count * 24)?, is_compact: false })
    }

    #[inline(always)]
    pub(super) fn compact_blocks(&mut self) -> Option<Blocks<'a>> {
        let count = self.varint()?;
        let block = |fields: &mut Self| Some([fields.long()?, fields.varint()?, fields.varint()?]);
        Some(Blocks { bytes: self.list(count, block)?, is_compact: true })
    }

    /// Reads the ACL of a new file or directory, if it has one.
    #[inline(always)]
    pub(super) fn initial_acl(&mut self) -> Option<Option<Acl<'a>>> {
        let count = self.int()?.into();
        let bytes = self.list(count, Self::acl_entry)?;
        Some((count > 0).then_some(Acl { bytes, is_protobuf: false }))
    }

    fn acl_entry(&mut self) -> Option<(u8, Option<Text<'a>>)> {
        let bits = self.byte()?;
        Some((bits, if bits >> 6 & 1 == 1 { Some(self.text()?) } else { None }))
    }

    /// Reads the extended attributes of a new file or directory, if it has any.
    #[inline(always)]
    pub(super) fn initial_xattrs(&mut self) -> Option<Option<XAttrs<'a>>> {
        let bytes = self.delimited()?;
        Some((!bytes.is_empty()).then_some(XAttrs(bytes)))
    }

    pub(super) fn path_and_acl(&mut self) -> Option<(Text<'a>, Acl<'a>)> {
        let (path, bytes) = self.path_and_message()?;
        Some((path, Acl { bytes, is_protobuf: true }))
    }

    pub(super) fn path_and_xattrs(&mut self) -> Option<(Text<'a>, XAttrs<'a>)> {
        let (path, bytes) = self.path_and_message()?;
        Some((path, XAttrs(bytes)))
    }

    /// Reads a protobuf message, and splits off its first field, which is a path.
    fn path_and_message(&mut self) -> Option<(Text<'a>, &'a [u8])> {
        const FIELD_1: &[u8] = &[0x0A];
        let mut message = Self(self.delimited()?.strip_prefix(FIELD_1)?);
        Some((Text(message.delimited()?), message.0))
    }

    #[inline(always)]
    fn delimited(&mut self) -> Option<&'a [u8]> {
        let length = prost::decode_length_delimiter(&mut self.0).ok()?;
        self.bytes(length)
    }
}
