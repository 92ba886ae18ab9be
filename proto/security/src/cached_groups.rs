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
    /// `source` provides the operating system's groups. It is used only if
    /// `hadoop.security.group.mapping` selects those groups, because a local group need not have the
    /// members of the LDAP group of the same name.
    pub fn from_configuration(
        conf: &Configuration,
        source: Arc<dyn GroupMapping>,
    ) -> Result<CachedGroups, ConfError> {
        let source = match MappingKind::of_class(&mapping_class(conf)) {
            MappingKind::System | MappingKind::SystemAndNetgroups => source,
            MappingKind::Null | MappingKind::Unsupported => Arc::new(NoGroups),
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

    /// Returns the users that have a static mapping.
    pub(super) fn statically_mapped_users(&self) -> impl Iterator<Item = &String> {
        self.fixed.keys()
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

/// Where a mapping class finds the groups of a user.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum MappingKind {
    /// The operating system's groups.
    System,
    /// The operating system's groups, and netgroups, whose names begin with `@`.
    SystemAndNetgroups,
    /// No user has a group.
    Null,
    /// A class that the daemons cannot run, such as `LdapGroupsMapping`.
    Unsupported,
}

impl MappingKind {
    /// Classifies a result of [`mapping_class`]. Only an exact name counts, because sites and
    /// vendors add classes with similar names.
    pub(super) fn of_class(class: &str) -> Self {
        match class {
            ""
            | "JniBasedUnixGroupsMapping"
            | "JniBasedUnixGroupsMappingWithFallback"
            | "ShellBasedUnixGroupsMapping" => Self::System,
            "JniBasedUnixGroupsNetgroupMapping"
            | "JniBasedUnixGroupsNetgroupMappingWithFallback"
            | "ShellBasedUnixGroupsNetgroupMapping" => Self::SystemAndNetgroups,
            "NullGroupsMapping" => Self::Null,
            _ => Self::Unsupported,
        }
    }

    /// Whether Hadoop may find members of this group that the daemons cannot find.
    pub(super) fn hides_members_of(self, group: &str) -> bool {
        self == Self::Unsupported || (self == Self::SystemAndNetgroups && group.starts_with('@'))
    }
}

/// Returns the class of the configured mapping, without the package of Hadoop's own mappings. A
/// value whose variables cannot be replaced is returned as written.
pub(super) fn mapping_class(conf: &Configuration) -> String {
    let class = conf.trimmed(MAPPING).unwrap_or_else(|_| conf.raw(MAPPING).map(str::to_owned));
    class.unwrap_or_default().trim_start_matches("org.apache.hadoop.security.").to_owned()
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

    #[test]
    fn only_hadoops_system_mappings_use_the_systems_groups() {
        for (class, uses_system) in [
            ("org.apache.hadoop.security.JniBasedUnixGroupsMapping", true),
            ("org.apache.hadoop.security.JniBasedUnixGroupsMappingWithFallback", true),
            ("org.apache.hadoop.security.JniBasedUnixGroupsNetgroupMapping", true),
            ("org.apache.hadoop.security.JniBasedUnixGroupsNetgroupMappingWithFallback", true),
            ("\n org.apache.hadoop.security.ShellBasedUnixGroupsMapping ", true),
            ("org.apache.hadoop.security.ShellBasedUnixGroupsNetgroupMapping", true),
            ("org.apache.hadoop.security.NullGroupsMapping", false),
            ("org.apache.hadoop.security.LdapGroupsMapping", false),
            ("org.apache.hadoop.security.RuleBasedLdapGroupsMapping", false),
            ("org.apache.hadoop.security.CompositeGroupsMapping", false),
            ("org.apache.hadoop.security.ShellBasedUnixGroupsMappingOfSite", false),
            ("org.example.ShellBasedUnixGroupsMapping", false),
            ("${undefined}", false),
            ("${a}", false),
        ] {
            let mut conf = Configuration::empty(Environment::empty());
            let fixed = ("hadoop.user.group.static.mapping.overrides", "al=x");
            for (key, value) in [(MAPPING, class), fixed, ("a", "${b}"), ("b", "${a}")] {
                conf.set(key, value, "test");
            }
            let source = Arc::new(Counting::default());
            let groups = CachedGroups::from_configuration(&conf, source).unwrap();
            assert_eq!(!groups.groups("bob").is_empty(), uses_system, "{class}");
            assert_eq!(groups.groups("al"), ["x"], "{class}");
        }
    }
}
