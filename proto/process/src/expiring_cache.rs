//! A small cache for the results of slow lookups.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use parking_lot::Mutex;

/// A cache of at most `limit` entries, each with a TTL. When it is full, the expired entries are
/// evicted. If that frees no room, all entries are evicted.
#[derive(derive_more::Debug)]
pub struct ExpiringCache<K, V> {
    #[debug(skip)]
    entries: Mutex<BTreeMap<K, (Instant, V)>>,
    limit: usize,
}

impl<K: Ord + Clone, V: Clone> ExpiringCache<K, V> {
    /// Creates an empty cache.
    pub fn new(limit: usize) -> ExpiringCache<K, V> {
        ExpiringCache { entries: Mutex::new(BTreeMap::new()), limit }
    }

    /// Returns the cached value if it is still valid at `now`. Otherwise calls `ask` with the
    /// expired value, and caches the result for the TTL that `ask` returns. No lock is held during
    /// `ask`, so two callers may look up the same key concurrently.
    pub fn find_or_ask(
        &self,
        key: &K,
        now: Instant,
        ask: impl FnOnce(Option<V>) -> (V, Duration),
    ) -> V {
        let expired = match self.kept(key) {
            Some((until, value)) if until > now => return value,
            kept => kept.map(|(_, value)| value),
        };
        let (value, ttl) = ask(expired);
        let mut entries = self.entries.lock();
        if entries.len() >= self.limit {
            entries.retain(|_, (until, _)| *until > now);
        }
        if entries.len() >= self.limit {
            entries.clear();
        }
        entries.insert(key.clone(), (now + ttl, value.clone()));
        value
    }

    fn kept(&self, key: &K) -> Option<(Instant, V)> {
        self.entries.lock().get(key).cloned()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_entry_is_cached_until_it_expires() {
        let cache = ExpiringCache::new(8);
        let start = Instant::now();
        let ask = |at: u64, answer: i32| {
            let now = start + Duration::from_secs(at);
            cache.find_or_ask(&"k", now, |expired| {
                (answer + expired.unwrap_or(0), Duration::from_secs(10))
            })
        };
        assert_eq!(ask(0, 1), 1);
        assert_eq!(ask(9, 2), 1);
        assert_eq!(ask(10, 30), 31);
    }

    #[test]
    fn the_cache_never_exceeds_its_limit() {
        let cache = ExpiringCache::new(4);
        for i in 0..100 {
            cache.find_or_ask(&i, Instant::now(), |_| (i, Duration::from_secs(60)));
            assert!(cache.entries.lock().len() <= 4);
        }
    }
}
