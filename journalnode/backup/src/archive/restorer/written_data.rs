//! Measures the data that was written after a restore point.

use std::collections::{HashMap, HashSet};

use journalnode_log::editlog::Op;
use journalnode_log::editlog::opcodes::{ADD_BLOCK, ALLOCATE_BLOCK_ID, CLOSE, UPDATE_BLOCKS};
use journalnode_log::editlog::operation::{Bookkeeping, opcode};

use super::file_fields::FileFields;

/// The edit log has the final length of a block only once its file has got another block, or has
/// been closed.
#[derive(Default)]
pub(super) struct WrittenData {
    /// The logged lengths of the blocks that were allocated after the restore point.
    new_blocks: HashMap<i64, u64>,
    /// The blocks that have grown by an unknown amount: the last blocks of open files, and the old
    /// blocks to which a client has appended.
    unmeasured: HashSet<i64>,
    /// The latest block of each open file, by the path under which the block was added.
    added: HashMap<Vec<u8>, i64>,
}

impl WrittenData {
    pub(super) fn observe(&mut self, op: &Op) {
        match opcode(op) {
            ALLOCATE_BLOCK_ID
                if let Some(Bookkeeping::BlockAllocated(id)) = Bookkeeping::of(op) =>
            {
                self.new_blocks.insert(id, 0);
            }
            opcode @ (ADD_BLOCK | UPDATE_BLOCKS | CLOSE) => {
                self.update(opcode, &FileFields::of(op));
            }
            _ => {}
        }
    }

    fn update(&mut self, opcode: u8, fields: &FileFields<'_>) {
        let Some((path, blocks)) = fields.path.zip(fields.blocks) else { return };
        for block in blocks.iter() {
            if let Some(length) = self.new_blocks.get_mut(&block.id) {
                *length = block.size.try_into().unwrap_or(0);
                self.unmeasured.remove(&block.id);
            }
        }
        let last = blocks.iter().last().map(|block| block.id);
        let added = self.added.remove(path.0);
        // A client abandons a block whose DataNodes it cannot reach.
        if let Some(id) = added.filter(|id| opcode == UPDATE_BLOCKS && last != Some(*id)) {
            self.unmeasured.remove(&id);
        } else if let Some(id) = last.filter(|_| opcode != CLOSE) {
            self.unmeasured.insert(id);
            self.added.extend((opcode == ADD_BLOCK).then(|| (path.0.to_vec(), id)));
        }
    }

    /// Returns the amount that the edit log records.
    pub(super) fn bytes(&self) -> u64 {
        self.new_blocks.values().copied().fold(0, u64::saturating_add)
    }

    /// Returns the number of blocks with further data, which [`Self::bytes`] lacks.
    pub(super) fn unmeasured_blocks(&self) -> usize {
        self.unmeasured.len()
    }
}
