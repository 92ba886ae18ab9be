//! The fields of an operation that describe a file.

use journalnode_log::editlog::{Blocks, Key, Op, Text, Value, Visitor, decode};

/// Each field is `None` if the operation does not set it.
#[derive(Default)]
pub(super) struct FileFields<'a> {
    pub(super) path: Option<Text<'a>>,
    pub(super) inode_id: Option<u64>,
    pub(super) modified_ms: Option<u64>,
    pub(super) length: Option<u64>,
    pub(super) blocks: Option<Blocks<'a>>,
}

impl<'a> FileFields<'a> {
    pub(super) fn of(op: &'a Op) -> Self {
        let mut fields = Self::default();
        decode(&op.bytes, &mut fields);
        fields
    }
}

impl<'a> Visitor<'a> for FileFields<'a> {
    fn visit(&mut self, key: Key, value: Value<'a>) {
        match (key, value) {
            (Key::Path, Value::Text(path)) => self.path = Some(path),
            (Key::InodeId, Value::Number(id)) => self.inode_id = id.try_into().ok(),
            (Key::Time | Key::ModificationTime, Value::Number(at_ms)) => {
                self.modified_ms = at_ms.try_into().ok();
            }
            (Key::Size, Value::Number(length)) => self.length = length.try_into().ok(),
            (Key::Blocks, Value::Blocks(blocks)) => self.blocks = Some(blocks),
            _ => {}
        }
    }
}
