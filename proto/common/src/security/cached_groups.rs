use std::{
    collections::BTreeMap,
    sync::Arc,
    time::{Duration, Instant},
};

use super::expiring_cache::ExpiringCache;
use super::groups::{GroupMapping, NoGroups};
use super::restrictions::NOT_ENFORCED;
use super::service_authorization::groups_in_service_lists;
use crate::conf::{ConfError, Configuration, advice::fallbacks::Fallbacks, trimmed_strings};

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
    /// If `hadoop.security.group.mapping` excludes the operating system's groups, `source` is used
    /// only if a service-level ACL depends on groups.
    pub fn from_configuration(
        conf: &Configuration,
        source: Arc<dyn GroupMapping>,
    ) -> Result<CachedGroups, ConfError> {
        let source = match check_group_mapping(conf) {
            GroupSource::System => source,
            GroupSource::StaticOnly => Arc::new(NoGroups),
        };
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

const MAPPING: &str = "hadoop.security.group.mapping";

/// The source of groups that stands in for the configured mapping.
#[derive(Debug, Clone, Copy)]
pub enum GroupSource {
    /// The static mappings and the operating system.
    System,
    /// Only the static mappings.
    StaticOnly,
}

/// Selects the source of groups, and records how it differs from the configured mapping, for the
/// log and for the checks of the configuration.
pub fn check_group_mapping(conf: &Configuration) -> GroupSource {
    let class = mapping_class(conf, MAPPING);
    let mut groups = groups_in_service_lists(conf).unwrap_or_default();
    let is_system = class.is_empty() || is_system_mapping(&class);
    if is_system {
        groups.retain(|group| class.contains("Netgroup") && group.starts_with('@'));
    }
    if !groups.is_empty() {
        // A NameNode may be admitted only through a group, so the lookup must continue.
        let message = format!(
            "{MAPPING} = {class} is not supported, so {NOT_ENFORCED} as configured: the \
             service-level ACLs look up these groups in the operating system: {}. \
             List users instead of groups, or use Hadoop's default mapping on this host",
            groups.join(", ")
        );
        conf.note_broken(MAPPING, message);
        return GroupSource::System;
    }
    if is_system {
        return GroupSource::System;
    }
    let (source, effect) = match combines_system_mapping(conf, &class) {
        true => (GroupSource::System, "by user name or by a group of the operating system"),
        false => (GroupSource::StaticOnly, "by user name or by a static mapping"),
    };
    let message = format!(
        "{MAPPING} = {class} is not supported, so administrators are recognized only {effect}"
    );
    conf.note_ignored(MAPPING, message);
    source
}

/// Returns the class that `key` names, without the package of Hadoop's own mappings.
fn mapping_class(conf: &Configuration, key: &str) -> String {
    let class = conf.trimmed(key).ok().flatten().unwrap_or_default();
    class.trim_start_matches("org.apache.hadoop.security.").to_owned()
}

fn is_system_mapping(class: &str) -> bool {
    class.starts_with("JniBasedUnixGroups") || class.starts_with("ShellBasedUnixGroups")
}

/// Whether the mapping is a composite whose result always includes the operating system's groups.
fn combines_system_mapping(conf: &Configuration, class: &str) -> bool {
    let mut providers = conf.strings(&format!("{MAPPING}.providers")).unwrap_or_default();
    if !conf.boolean_or(&format!("{MAPPING}.providers.combined"), true).unwrap_or(false) {
        providers.truncate(1);
    }
    let is_system =
        |name| is_system_mapping(&mapping_class(conf, &format!("{MAPPING}.provider.{name}")));
    class == "CompositeGroupsMapping" && providers.iter().any(is_system)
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

    use super::*;
    use crate::conf::Environment;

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
