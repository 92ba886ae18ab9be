use std::sync::Arc;

use tokio::sync::Semaphore;

/// The number of transfers that may use large buffers or zero-copy sending, across all journals.
const MAX_FAST_TRANSFERS: usize = 64;

/// The number of threads that may read for all other transfers together.
const MAX_SMALL_READS: usize = 8;

/// Bounds the memory and the threads of all transfers. No transfer waits for another client, because
/// that client may have stalled.
#[derive(Debug)]
pub(super) struct TransferLimits {
    pub(super) fast: Arc<Semaphore>,
    pub(super) small_reads: Arc<Semaphore>,
}

impl Default for TransferLimits {
    fn default() -> Self {
        let [fast, small_reads] =
            [MAX_FAST_TRANSFERS, MAX_SMALL_READS].map(|permits| Arc::new(Semaphore::new(permits)));
        Self { fast, small_reads }
    }
}
