use hadoop_process::tools::progress::Progress;
use journalnode_log::editlog::ReadAt;

/// A file that reports its reads to the progress line.
pub(crate) struct ProgressReader<'a, S: ReadAt + ?Sized> {
    source: &'a S,
    progress: &'a Progress,
    /// The number of bytes that were read before this file.
    before: u64,
}

impl<'a, S: ReadAt + ?Sized> ProgressReader<'a, S> {
    pub(crate) fn new(source: &'a S, progress: &'a Progress) -> Self {
        Self { source, progress, before: progress.done_bytes() }
    }
}

impl<S: ReadAt + ?Sized> ReadAt for ProgressReader<'_, S> {
    type Error = S::Error;

    fn read_at(&self, buffer: &mut [u8], offset: u64) -> Result<usize, S::Error> {
        let read = self.source.read_at(buffer, offset)?;
        // After damage, a reader scans ahead and then seeks back, so progress can decrease.
        self.progress.reached(self.before + offset + read as u64);
        Ok(read)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn file_progress_follows_the_latest_read_offset() {
        let progress = Progress::hidden();
        let content = [0_u8; 8];
        let read = |offsets: &[u64]| {
            let reader = ProgressReader::new(&content[..], &progress);
            offsets.iter().for_each(|offset| _ = reader.read_at(&mut [0; 4], *offset).unwrap());
            progress.done_bytes()
        };
        assert_eq!((read(&[0]), read(&[0, 6]), read(&[4, 2])), (4, 12, 18));
    }
}
