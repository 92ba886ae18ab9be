use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use hadoop_conf::{ConfError, Configuration, trimmed_strings};
use hadoop_process::expiring_cache::ExpiringCache;

use super::groups::{GroupMapping, NoGroups};

/// The maximum number of users whose groups are cached.
const MAX_CACHED_USERS: usize = 10_000;

/// A cache in front of another mapping. The static mappings in
/// `hadoop.user.group.static.mapping.overrides` take precedence. Java: `Groups`.
#[derive(Debug)]
pub struct CachedGroups {
    source: Arc<dyn GroupMapping>,
    fixed: BTreeMap<String, Vec<String>>,
    cache: ExpiringCache<String, Vec<String>>,
    ttl: Duration,
    /// How long an empty result is cached.
    negative_ttl: Duration,
}

impl CachedGroups {
    /// Reads `hadoop.security.groups.cache.secs`, `.negative-cache.secs` and the static mappings.
    /// `source` stands in for any `hadoop.security.group.mapping` that grants groups.
    pub fn from_configuration(
        conf: &Configuration,
        source: Arc<dyn GroupMapping>,
    ) -> Result<CachedGroups, ConfError> {
        let source = if mapping_class(conf) == NULL_MAPPING { Arc::new(NoGroups) } else { source };
        let seconds = |key, default| {
            let value = conf.long_or(key, default)?;
            Ok::<_, ConfError>(Duration::from_secs(u64::try_from(value).unwrap_or(0)))
        };
        let fixed = conf.string("hadoop.user.group.static.mapping.overrides")?;
        Ok(CachedGroups {
            source,
            fixed: parse_fixed(fixed.as_deref().unwrap_or("dr.who=;")),
            cache: ExpiringCache::new(MAX_CACHED_USERS),
            ttl: seconds("hadoop.security.groups.cache.secs", 300)?,
            negative_ttl: seconds("hadoop.security.groups.negative-cache.secs", 30)?,
        })
    }
}

impl GroupMapping for CachedGroups {
    fn groups(&self, user: &str) -> Vec<String> {
        if let Some(groups) = self.fixed.get(user) {
            return groups.clone();
        }
        self.cache.find_or_ask(&user.to_owned(), Instant::now(), |_| {
            let groups = self.source.groups(user);
            let ttl = if groups.is_empty() { self.negative_ttl } else { self.ttl };
            (groups, ttl)
        })
    }
}

/// The key that names the class of the group mapping.
pub const MAPPING: &str = "hadoop.security.group.mapping";
pub(super) const NULL_MAPPING: &str = "NullGroupsMapping";

/// Returns the class of the configured mapping, without the package of Hadoop's own mappings.
pub(super) fn mapping_class(conf: &Configuration) -> String {
    let class = conf.trimmed(MAPPING).ok().flatten().unwrap_or_default();
    class.trim_start_matches("org.apache.hadoop.security.").to_owned()
}

/// Parses static mappings of the form `user1=group1,group2;user2=;`.
fn parse_fixed(text: &str) -> BTreeMap<String, Vec<String>> {
    let entries = text.split(';').map(str::trim).filter(|entry| !entry.is_empty());
    let pairs = entries.map(|entry| entry.split_once('=').unwrap_or((entry, "")));
    pairs.map(|(user, groups)| (user.trim().to_owned(), trimmed_strings(groups))).collect()
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicUsize, Ordering};

    use hadoop_conf::Environment;

    use super::*;

    #[derive(Debug, Default)]
    struct Counting(AtomicUsize);

    impl GroupMapping for Counting {
        fn groups(&self, user: &str) -> Vec<String> {
            self.0.fetch_add(1, Ordering::Relaxed);
            vec![format!("g-{user}")]
        }
    }

    #[test]
    fn the_system_is_queried_once_and_never_for_statically_mapped_users() {
        let mut conf = Configuration::empty(Environment::empty());
        conf.set("hadoop.user.group.static.mapping.overrides", "dr.who=;al = x, y ;", "test");
        let source = Arc::new(Counting::default());
        let groups = CachedGroups::from_configuration(&conf, source.clone()).unwrap();
        assert_eq!(groups.groups("bob"), ["g-bob"]);
        assert_eq!(groups.groups("bob"), ["g-bob"]);
        assert_eq!(groups.groups("al"), ["x", "y"]);
        assert!(groups.groups("dr.who").is_empty());
        assert_eq!(source.0.load(Ordering::Relaxed), 1);
    }
}
