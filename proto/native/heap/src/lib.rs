//! Limits the number of arenas in glibc's malloc.
//!
//! By default, malloc creates an arena for nearly every thread, and each arena retains a megabyte
//! or more of freed memory. After a few large packets, a daemon with a thread per writer holds tens
//! of unused megabytes.
//!
//! Even two arenas are too many for a large cache. If a thread of the other arena takes over the
//! writes, that thread cannot reuse the evicted memory, and the cache takes twice its size.
//!
//! Another allocator is not needed: a batch of edits makes about ten allocations, and is no faster
//! with jemalloc or mimalloc.

/// Makes all threads share one arena. Call this at program start, because threads that have
/// already allocated keep their arenas. Does nothing without glibc.
pub fn limit_malloc_arenas() {
    #[cfg(all(target_os = "linux", target_env = "gnu"))]
    // SAFETY: `mallopt` takes malloc's locks, and only sets a limit that is read to choose an
    // arena.
    let _ = unsafe { libc::mallopt(libc::M_ARENA_MAX, 1) };
}

#[cfg(all(test, target_os = "linux", target_env = "gnu"))]
mod tests {
    use std::hint::black_box;
    use std::sync::{Barrier, Mutex};
    use std::thread;

    use super::*;

    const THREADS: usize = 32;
    const PACKET_BYTES: usize = 1 << 20;

    fn resident_bytes() -> Option<usize> {
        let status = std::fs::read_to_string("/proc/self/status").ok()?;
        let kib = status.split_whitespace().skip_while(|word| *word != "VmRSS:").nth(1)?;
        Some(kib.parse::<usize>().ok()? << 10)
    }

    #[test]
    fn freed_memory_is_not_retained_per_thread() {
        limit_malloc_arenas();
        // malloc raises both thresholds like this once a large block has been freed. The test sets
        // them, because the tests' environment disables that adjustment.
        for (threshold, bytes) in
            [(libc::M_MMAP_THRESHOLD, 2 << 20), (libc::M_TRIM_THRESHOLD, 4 << 20)]
        {
            // SAFETY: `mallopt` takes malloc's locks, and only sets a threshold.
            assert_eq!(unsafe { libc::mallopt(threshold, bytes) }, 1);
        }
        // Packets that exist at the same time would grow the heap with any number of arenas.
        let one_at_a_time = Mutex::new(());
        let before = resident_bytes();
        let all_there = Barrier::new(THREADS + 1);
        thread::scope(|scope| {
            for _ in 0..THREADS {
                scope.spawn(|| {
                    all_there.wait();
                    let turn = one_at_a_time.lock();
                    drop(black_box(vec![1_u8; PACKET_BYTES]));
                    drop(turn);
                    all_there.wait();
                    all_there.wait();
                });
            }
            all_there.wait();
            all_there.wait();
            let after = resident_bytes();
            all_there.wait();
            let limit = before.map(|bytes| bytes + THREADS / 4 * PACKET_BYTES);
            assert!(after.is_some() && after < limit, "{before:?}, {after:?}");
        });
    }
}
