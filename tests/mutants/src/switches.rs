//! The run-time switches. In the copy of the source, this file replaces `hadoop_common::mutant`.

use std::sync::LazyLock;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;

/// The environment variable that selects the number of a mutant, or bugs joined with `+`.
pub const VARIABLE: &str = "HDFS_HA_QUORUM_MUTANT";

/// The value of [`VARIABLE`] that prints every mutant that would have changed a condition. The
/// printed lines begin with the same word.
pub const REACHED: &str = "reached";

const MAX_MUTANTS: usize = 1 << 14;

static SELECTED: LazyLock<String> = LazyLock::new(|| std::env::var(VARIABLE).unwrap_or_default());

/// Whether the named bug is switched on.
pub fn is(name: &str) -> bool {
    SELECTED.starts_with(char::is_alphabetic) && SELECTED.split('+').any(|bug| bug == name)
}

/// Returns the number of the mutant that forces a condition to a value.
pub fn number(condition: usize, forced: bool) -> usize {
    condition * 2 + usize::from(forced)
}

/// Returns the value of a condition, unless the selected mutant forces the other value.
pub fn condition(index: usize, value: bool) -> bool {
    static NUMBER: LazyLock<Option<usize>> = LazyLock::new(|| SELECTED.parse().ok());
    static IS_REACHED: [AtomicBool; MAX_MUTANTS] = [const { AtomicBool::new(false) }; MAX_MUTANTS];
    let opposite = number(index, !value);
    if !IS_REACHED[opposite].swap(true, Relaxed) && *SELECTED == REACHED {
        println!("{REACHED} {opposite}");
    }
    value != (*NUMBER == Some(opposite))
}
