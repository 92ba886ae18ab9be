use std::fs::{self, File, OpenOptions};
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context, Result};

use crate::bench::journal::Window;

/// Measures the raw disk: a write and an fdatasync on a prefilled file.
pub struct Floor {
    file: File,
    length: u64,
    offset: u64,
}

impl Floor {
    /// The maximum amount of data that one round of any measurement writes.
    const LENGTH: u64 = 64 << 20;

    /// Fills a file in this folder.
    pub fn prepare(folder: &Path) -> Result<Self> {
        fs::create_dir_all(folder)?;
        Self::file(&folder.join("floor"), Self::LENGTH)
    }

    /// Prefills a file of this length. Writes wrap around at its end.
    pub fn file(path: &Path, length: u64) -> Result<Self> {
        let mut options = OpenOptions::new();
        let file = options.create(true).truncate(true).write(true).open(path);
        let file = file.with_context(|| format!("open {}", path.display()))?;
        // A large write would create large folios, which slow down later small writes.
        let piece = [0xff; 16 * 1024];
        for offset in (0..length).step_by(piece.len()) {
            file.write_all_at(&piece[..piece.len().min((length - offset) as usize)], offset)?;
        }
        file.sync_all()?;
        Ok(Self { file, length, offset: 0 })
    }

    /// Writes this many batches of this size, one after the other.
    pub fn window(&mut self, batches: usize, batch_bytes: usize) -> Result<Window> {
        let batch = vec![0x5a; batch_bytes];
        let times: Result<_> = (0..batches).map(|_| self.write(&batch)).collect();
        Ok(Window::new(times?))
    }

    /// Writes and syncs one batch, and returns the elapsed time.
    pub fn write(&mut self, batch: &[u8]) -> Result<Duration> {
        if self.offset + batch.len() as u64 > self.length {
            self.offset = 0;
        }
        let begun = Instant::now();
        self.file.write_all_at(batch, self.offset)?;
        self.file.sync_data()?;
        self.offset += batch.len() as u64;
        Ok(begun.elapsed())
    }
}
