//! Kept for programs that were written against earlier releases. `scripts/mutants` plants its bugs
//! in a copy of the source, so no build of this crate contains one.

/// Always returns `false`.
pub const fn is(_name: &str) -> bool {
    false
}
