//! The run-time switches. In the copy of the source, this file becomes `hadoop_process::mutant`.

use std::cell::{Cell, RefCell};
use std::sync::LazyLock;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicUsize};

/// The environment variable that selects the number of a mutant, or bugs joined with `+`.
pub const VARIABLE: &str = "HDFS_HA_QUORUM_MUTANT";

/// The value of [`VARIABLE`] that prints every mutant that would have changed the run. The
/// printed lines begin with the same word.
pub const REACHED: &str = "reached";

const MAX_MUTANTS: usize = 1 << 14;

/// A mutant that changes its condition more often than this in one process is in an endless loop.
const MAX_CHANGES: usize = 5_000_000;

/// The corresponding limit for one trial of a pure step.
const MAX_TRIAL_CHANGES: usize = 100;

static SELECTED: LazyLock<String> = LazyLock::new(|| std::env::var(VARIABLE).unwrap_or_default());
static IS_LISTING: LazyLock<bool> = LazyLock::new(|| *SELECTED == REACHED);
static IS_REACHED: [AtomicBool; MAX_MUTANTS] = [const { AtomicBool::new(false) }; MAX_MUTANTS];

thread_local! {
    /// The mutants that the running pure step has reached.
    static CANDIDATES: RefCell<Option<Vec<usize>>> = const { RefCell::new(None) };
    /// The mutant with which a pure step is being repeated, and the number of its changes.
    static TRIAL: Cell<Option<(usize, usize)>> = const { Cell::new(None) };
}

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
    static CHANGES: AtomicUsize = AtomicUsize::new(0);
    let opposite = number(index, !value);
    if *NUMBER == Some(opposite) {
        if CHANGES.fetch_add(1, Relaxed) > MAX_CHANGES {
            println!("violated: the mutant causes an endless loop");
            std::process::exit(1);
        }
        return !value;
    }
    if let Some((mutant, changes)) = TRIAL.get() {
        let is_changed = mutant == opposite && changes < MAX_TRIAL_CHANGES;
        TRIAL.set(Some((mutant, changes + usize::from(is_changed))));
        return value != is_changed;
    }
    if *IS_LISTING && !IS_REACHED[opposite].load(Relaxed) {
        CANDIDATES.with_borrow_mut(|candidates| match candidates {
            Some(candidates) => candidates.push(opposite),
            None => report_reached(opposite),
        });
    }
    value
}

/// Runs a step that depends only on `state`. A mutant counts as reached in such a step only if the
/// step then has another result or leaves another state.
pub fn pure_step<S: Clone + PartialEq, T: PartialEq>(
    state: &mut S,
    step: impl Fn(&mut S) -> T,
) -> T {
    if !*IS_LISTING {
        return step(state);
    }
    let before = state.clone();
    CANDIDATES.set(Some(Vec::new()));
    let result = step(state);
    for mutant in CANDIDATES.take().unwrap_or_default() {
        let mut mutated = before.clone();
        TRIAL.set(Some((mutant, 0)));
        if step(&mut mutated) != result || mutated != *state {
            report_reached(mutant);
        }
        TRIAL.set(None);
    }
    result
}

fn report_reached(mutant: usize) {
    if !IS_REACHED[mutant].swap(true, Relaxed) {
        println!("{REACHED} {mutant}");
    }
}
