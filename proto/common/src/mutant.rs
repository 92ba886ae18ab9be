//! Deliberate bugs that can be enabled one at a time, so that `scripts/mutants` can show that a
//! test fails for each. They are compiled in only with the feature `mutants`, which production
//! binaries never have. Without that feature, [`is`] is always false.

/// The environment variable that names the bug to switch on. Bugs that are harmful only together
/// are joined with `+`.
#[cfg(feature = "mutants")]
const VARIABLE: &str = "HDFS_HA_QUORUM_MUTANT";

/// Whether the named bug is enabled in this process.
#[cfg(feature = "mutants")]
pub fn is(name: &str) -> bool {
    use std::sync::LazyLock;
    static CHOSEN: LazyLock<Option<String>> = LazyLock::new(|| std::env::var(VARIABLE).ok());
    CHOSEN.as_deref().is_some_and(|names| names.split('+').any(|chosen| chosen == name))
}

/// Returns `false`, because no bug can be switched on without the feature `mutants`.
#[cfg(not(feature = "mutants"))]
pub const fn is(_name: &str) -> bool {
    false
}
