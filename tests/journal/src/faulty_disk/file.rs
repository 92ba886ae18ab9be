use std::io;
use std::path::PathBuf;
use std::sync::Arc;

use journalnode_log::storage::disk::{DiskError, DiskFile, DiskOperation, HeldLock};
use parking_lot::Mutex;

use super::Lie;
use super::state::{NodeId, PlannedResult, State, failed, off};

/// An open file of a [`FaultyDisk`](super::FaultyDisk). A crash invalidates it.
#[derive(Debug)]
pub(super) struct FaultyFile {
    pub(super) state: Arc<Mutex<State>>,
    pub(super) node: NodeId,
    pub(super) generation: u64,
    pub(super) path: PathBuf,
    pub(super) sync_on_write: bool,
}

impl FaultyFile {
    fn with<T>(
        &self,
        operation: DiskOperation,
        body: impl FnOnce(&mut State) -> io::Result<T>,
    ) -> Result<T, DiskError> {
        let mut state = self.state.lock();
        let result = if state.generation == self.generation && !state.plan.is_off {
            body(&mut state)
        } else {
            Err(off())
        };
        result.map_err(|e| DiskError::new(operation, &self.path, e))
    }

    /// Writes as many bytes as the fault plan and the free space allow.
    fn write(&self, state: &mut State, bytes: &[u8], offset: usize) -> io::Result<()> {
        let fate = state.plan.next();
        let len = match fate {
            PlannedResult::Works => bytes.len(),
            PlannedResult::Fails | PlannedResult::LastOne => state.plan.random.up_to(bytes.len()),
            PlannedResult::Off => return Err(off()),
        };
        let grown = (offset + len).saturating_sub(state.file(self.node)?.seen.len()) as u64;
        let missing = grown.saturating_sub(state.free_bytes);
        let len = len - (missing as usize).min(len);
        state.free_bytes -= grown - missing;
        state.file_mut(self.node)?.write(offset, &bytes[..len]);
        match fate {
            PlannedResult::Works if missing == 0 => Ok(()),
            PlannedResult::Works | PlannedResult::Fails => Err(io::ErrorKind::StorageFull.into()),
            PlannedResult::LastOne | PlannedResult::Off => Err(off()),
        }
    }

    fn sync(&self) -> Result<(), DiskError> {
        self.with(DiskOperation::Sync, |state| match state.plan.next() {
            PlannedResult::Works if state.lie == Some(Lie::FilesAreSynced) => Ok(()),
            PlannedResult::Works => {
                state.file_mut(self.node)?.sync();
                state.plan.file_syncs += 1;
                Ok(())
            }
            PlannedResult::Fails => {
                let mut random = state.plan.random.clone();
                state.file_mut(self.node)?.fail_sync(&mut random);
                state.plan.random = random;
                Err(failed())
            }
            PlannedResult::LastOne => {
                state.file_mut(self.node)?.sync();
                Err(off())
            }
            PlannedResult::Off => Err(off()),
        })
    }
}

impl DiskFile for FaultyFile {
    fn read_at(&self, buffer: &mut [u8], offset: u64) -> Result<usize, DiskError> {
        self.with(DiskOperation::Read, |state| {
            let content = &state.file(self.node)?.seen;
            let read = content.read(offset as usize, buffer);
            if let Some(bad) = state.unreadable.get(&self.node)
                && offset + read as u64 > *bad
            {
                return Err(rustix::io::Errno::IO.into());
            }
            Ok(read)
        })
    }

    fn write_all_at(&self, bytes: &[u8], offset: u64) -> Result<(), DiskError> {
        self.with(DiskOperation::Write, |state| self.write(state, bytes, offset as usize))?;
        if self.sync_on_write { self.sync() } else { Ok(()) }
    }

    fn set_len(&self, len_bytes: u64) -> Result<(), DiskError> {
        self.with(DiskOperation::SetLength, |state| {
            state.run(|state| {
                let file = state.file_mut(self.node)?;
                let freed = (file.seen.len() as u64).saturating_sub(len_bytes);
                file.set_len(len_bytes as usize);
                state.free_bytes += freed;
                Ok(())
            })
        })
    }

    fn len_bytes(&self) -> Result<u64, DiskError> {
        self.with(DiskOperation::Stat, |state| Ok(state.file(self.node)?.seen.len() as u64))
    }

    fn sync_data(&self) -> Result<(), DiskError> {
        self.sync()
    }

    fn sync_all(&self) -> Result<(), DiskError> {
        self.sync()
    }
}

/// A lock on a [`FaultyDisk`](super::FaultyDisk). A crash releases it.
#[derive(Debug)]
pub(super) struct FaultyLock {
    pub(super) state: Arc<Mutex<State>>,
    pub(super) generation: u64,
    pub(super) path: PathBuf,
}

impl HeldLock for FaultyLock {}

impl Drop for FaultyLock {
    fn drop(&mut self) {
        let mut state = self.state.lock();
        if state.generation == self.generation && !state.plan.is_off {
            let _ = state.unlink(&self.path);
            state.locked.remove(&self.path);
        }
    }
}
