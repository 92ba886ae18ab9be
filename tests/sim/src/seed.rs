use std::time::Duration;

use clap::ValueEnum;
use journalnode_test_support::faulty_disk::Lie;
use rand::{Rng, SeedableRng};
use rand_chacha::ChaCha8Rng;

/// A deterministic source of random choices.
#[derive(Clone, Debug)]
pub(crate) struct Seed(ChaCha8Rng);

impl Seed {
    /// A source of choices; each `stream` of a seed is independent of the others.
    pub(crate) fn new(seed: u64, stream: u64) -> Self {
        let mut rng = ChaCha8Rng::seed_from_u64(seed);
        rng.set_stream(stream);
        Self(rng)
    }

    /// Returns a random number in `low..high`.
    pub(crate) fn within(&mut self, low: u64, high: u64) -> u64 {
        self.0.random_range(low..high)
    }

    /// Returns a random duration of `low..high` milliseconds.
    pub(crate) fn millis(&mut self, low: u64, high: u64) -> Duration {
        Duration::from_millis(self.within(low, high))
    }

    /// Returns a random index below `len`.
    pub(crate) fn index(&mut self, len: usize) -> usize {
        self.0.random_range(0..len)
    }

    /// Returns one of the choices.
    pub(crate) fn pick<T: Copy>(&mut self, choices: &[T]) -> T {
        choices[self.index(choices.len())]
    }

    /// Returns one of the choices, with a probability that is proportional to its weight.
    pub(crate) fn pick_weighted<T: Copy>(&mut self, choices: &[(usize, T)]) -> T {
        let repeated = choices.iter().flat_map(|(weight, choice)| vec![*choice; *weight]);
        self.pick(&repeated.collect::<Vec<_>>())
    }

    /// True with this probability, in percent.
    pub(crate) fn percent(&mut self, percent: u32) -> bool {
        self.0.random_ratio(percent, 100)
    }
}

/// A known bug, injected to prove that the checks find it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Flaw {
    /// Replies are sent before their data is on disk: no file is ever synced.
    ReplyBeforeSync,
    /// Directories are not synced, so a crash can undo a rename.
    SkipDirectorySync,
}

impl Flaw {
    /// Returns the disk misbehaviour that gives a correct program this bug.
    pub(crate) fn lie(self) -> Lie {
        match self {
            Self::ReplyBeforeSync => Lie::FilesAreSynced,
            Self::SkipDirectorySync => Lie::DirectoriesAreSynced,
        }
    }
}
