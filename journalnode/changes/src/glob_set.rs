//! Compares a logged path with all patterns at once, in a time that does not depend on their number.
//!
//! One automaton reads the path for all patterns. It is a lazy DFA, which builds only the states
//! that the logged paths reach, because a complete DFA for many wildcards can be exponentially
//! large. Reading a path byte by byte takes longer than decoding its operation, so the set
//! remembers the last path, and the automaton's state after each recent directory.

use std::ops::ControlFlow::{self, Break, Continue};

use anyhow::{Context, Result};
use foldhash::HashMap;
use journalnode_backup::input::glob::{Glob, Relation, fixed_prefix, to_regex};
use journalnode_log::editlog::Text;
use regex_automata::Anchored;
use regex_automata::hybrid::LazyStateID;
use regex_automata::hybrid::dfa::{Cache, DFA};
use regex_automata::nfa::thompson::{self, WhichCaptures};
use regex_automata::util::{start, syntax};

/// The memory for the states of the automaton. When it is full, the states are built again.
const MAX_STATE_BYTES: usize = 32 << 20;

/// The total length of the remembered directories, above which they are all forgotten.
const MAX_DIRECTORY_BYTES: usize = 1 << 20;

/// The state after some names of a path, or the result if those names have decided it.
type Progress = ControlFlow<Relation, LazyStateID>;

/// The path patterns of a search.
#[derive(Debug)]
pub(crate) struct GlobSet {
    /// The text with which the matches of all patterns begin.
    prefix: Vec<u8>,
    automaton: Automaton,
    directories: HashMap<Box<[u8]>, Progress>,
    directory_bytes: usize,
    /// The generation of the automaton to which the states in `directories` belong.
    generation: usize,
    last_path: Vec<u8>,
    last_relation: Relation,
}

impl GlobSet {
    pub(crate) fn new(globs: &[Glob]) -> Result<Self> {
        Self::with_memory(globs, MAX_STATE_BYTES)
    }

    fn with_memory(globs: &[Glob], state_bytes: usize) -> Result<Self> {
        let common = |one: Vec<u8>, other: Vec<u8>| {
            one.into_iter().zip(other).map_while(|(a, b)| (a == b).then_some(a)).collect()
        };
        let prefixes = globs.iter().map(|glob| fixed_prefix(glob).into_bytes());
        let mut set = Self {
            prefix: prefixes.reduce(common).unwrap_or_default(),
            automaton: Automaton::new(globs, state_bytes)?,
            directories: HashMap::default(),
            directory_bytes: 0,
            generation: 0,
            last_path: Vec::new(),
            last_relation: Relation::Outside,
        };
        set.last_relation = set.compare(&[]);
        Ok(set)
    }

    /// Returns the closest relation that `path` has to the matches of any pattern.
    #[inline(always)]
    pub(crate) fn relation(&mut self, Text(path): Text<'_>) -> Relation {
        let common = self.prefix.len().min(path.len());
        if self.prefix[..common] != path[..common] {
            return Relation::Outside;
        }
        if self.last_path != path {
            self.last_relation = self.compare(path);
            path.clone_into(&mut self.last_path);
        }
        self.last_relation
    }

    fn compare(&mut self, path: &[u8]) -> Relation {
        let (directory, name) = path.split_at(memchr::memrchr(b'/', path).map_or(0, |at| at + 1));
        let progress = match self.read_directory(directory) {
            Continue(state) => self.automaton.read_name(state, name),
            decided => decided,
        };
        match progress {
            Continue(state) => self.automaton.finish(state),
            Break(relation) => relation,
        }
    }

    fn read_directory(&mut self, directory: &[u8]) -> Progress {
        let generation = self.automaton.generation();
        if self.generation != generation || self.directory_bytes > MAX_DIRECTORY_BYTES {
            self.directories.clear();
            self.directory_bytes = 0;
            self.generation = generation;
        }
        if let Some(progress) = self.directories.get(directory) {
            return *progress;
        }
        let start = self.automaton.start();
        let mut names = directory.split(|byte| *byte == b'/');
        let progress = names.try_fold(start, |state, name| self.automaton.read_name(state, name));
        self.directories.insert(directory.into(), progress);
        self.directory_bytes += directory.len();
        progress
    }
}

/// Reads a path name by name.
#[derive(Debug)]
struct Automaton {
    dfa: DFA,
    cache: Cache,
}

impl Automaton {
    fn new(globs: &[Glob], state_bytes: usize) -> Result<Self> {
        let patterns: Vec<_> = globs.iter().map(to_regex).collect();
        let dfa = DFA::builder()
            .syntax(syntax::Config::new().utf8(false))
            .thompson(thompson::Config::new().utf8(false).which_captures(WhichCaptures::None))
            .configure(DFA::config().cache_capacity(state_bytes).skip_cache_capacity_check(true))
            .build_many(&patterns)
            .context("cannot compile the path patterns; use fewer or shorter patterns")?;
        Ok(Self { cache: dfa.create_cache(), dfa })
    }

    /// Returns a number that changes whenever the earlier states become invalid.
    fn generation(&self) -> usize {
        self.cache.clear_count()
    }

    fn start(&mut self) -> LazyStateID {
        let anchored = start::Config::new().anchored(Anchored::Yes);
        infallible(self.dfa.start_state(&mut self.cache, &anchored))
    }

    fn read_name(&mut self, state: LazyStateID, name: &[u8]) -> Progress {
        let state = match name {
            [] | [b'.'] => return Continue(state),
            _ if name.is_ascii() => self.read(state, name)?,
            _ => self.read(state, Text(name).to_str().as_bytes())?,
        };
        self.read(state, b"/")
    }

    #[inline(always)]
    fn read(&mut self, mut state: LazyStateID, bytes: &[u8]) -> Progress {
        for byte in bytes {
            state = infallible(self.dfa.next_state(&mut self.cache, state, *byte));
            if state.is_tagged() {
                // The only tagged states are a match and the dead state.
                return Break(if state.is_match() { Relation::Inside } else { Relation::Outside });
            }
        }
        Continue(state)
    }

    /// Returns the relation of a path whose names have all been read. The automaton reports a match
    /// one step late. If there is no match, then a pattern has further names.
    fn finish(&mut self, state: LazyStateID) -> Relation {
        let end = infallible(self.dfa.next_eoi_state(&mut self.cache, state));
        if end.is_match() { Relation::Inside } else { Relation::Above }
    }
}

#[inline(always)]
fn infallible<E>(state: Result<LazyStateID, E>) -> LazyStateID {
    state.unwrap_or_else(|_| unreachable!("a lazy DFA fails only if it is configured to give up"))
}

#[cfg(test)]
mod tests {
    use itertools::Itertools;
    use journalnode_backup::input::glob::{parse, relation};
    use rand::seq::IndexedRandom;
    use rand::{Rng, SeedableRng};
    use rand_chacha::ChaCha8Rng;

    use super::*;

    const PATTERN_PARTS: &str =
        r"a a b b ab é 😀 . * * ? [ab] [!a] [.-b] [b-a] [é-😀] [ \* \[ {a,b} {a/b,é} + $";

    /// These include an emoji in Java's encoding and in UTF-8, and an invalid byte.
    const NAME_PARTS: [&[u8]; 13] = [
        b"a",
        b"a",
        b"b",
        b"b",
        b"\xC3\xA9",
        b"\xED\xA0\xBD\xED\xB8\x80",
        b"\xF0\x9F\x98\x80",
        b"\xFF",
        b".a",
        b"*",
        b"[ab]",
        b"[b-a]",
        b"\n",
    ];

    /// Compares a path with one pattern after the other.
    fn expected(globs: &[Glob], path: &[u8]) -> Relation {
        let decoded = path.split(|byte| *byte == b'/').map(|name| Text(name).to_str()).join("/");
        let candidates = globs
            .iter()
            .filter(|glob| fixed_prefix(glob).bytes().zip(path).all(|(one, other)| one == *other));
        candidates.map(|glob| relation(glob, &decoded)).max().unwrap_or(Relation::Outside)
    }

    fn random_path(random: &mut ChaCha8Rng, parts: &[&[u8]], min_depth: usize) -> Vec<u8> {
        let mut path = Vec::new();
        for _ in 0..random.random_range(min_depth..5) {
            path.extend(b"/");
            for _ in 0..*[1, 1, 1, 2, 3].choose(random).unwrap() {
                path.extend(*parts.choose(random).unwrap());
            }
        }
        if random.random_ratio(1, 8) {
            path.push(b'/');
        }
        path
    }

    #[test]
    fn the_set_agrees_with_a_comparison_of_each_pattern() {
        let parts = PATTERN_PARTS.split(' ').map(str::as_bytes).collect_vec();
        let mut relations = Vec::new();
        let mut generations = 0;
        for seed in 0..120 {
            let random = &mut ChaCha8Rng::seed_from_u64(seed);
            let top = *["", "", "/a/b"].choose(random).unwrap();
            let texts = (0..*[1, 3, 20].choose(random).unwrap())
                .map(|_| format!("{top}{}", Text(&random_path(random, &parts, 1)).to_str()))
                .collect_vec();
            let globs = texts.iter().flat_map(|text| parse(text)).flatten().collect_vec();
            let state_bytes = *[0, MAX_STATE_BYTES].choose(random).unwrap();
            let mut set = GlobSet::with_memory(&globs, state_bytes).unwrap();
            for _ in 0..200 {
                let top = [top, top, ""].choose(random).unwrap().as_bytes();
                let path = [top, &random_path(random, &NAME_PARTS, 0)].concat();
                let expected = expected(&globs, &path);
                let found = [(); 2].map(|()| set.relation(Text(&path)));
                assert_eq!(found, [expected; 2], "seed {seed}: {texts:?} {}", path.escape_ascii());
                relations.push(expected);
            }
            generations += set.automaton.generation();
        }
        for relation in [Relation::Outside, Relation::Above, Relation::Inside] {
            let count = relations.iter().filter(|it| **it == relation).count();
            assert!(count > relations.len() / 20, "{relation:?} is rare: {count}");
        }
        assert!(generations > 100, "the memory of the automaton is rarely full");
    }

    #[test]
    fn the_root_contains_every_path_and_only_real_names_match_a_wildcard() {
        for (pattern, path, expected) in [
            ("/", "", Relation::Inside),
            ("/", "/a/b", Relation::Inside),
            ("/*", "/", Relation::Above),
            ("/a/*", "/a/.", Relation::Above),
            ("/*/b", "/a//./b", Relation::Inside),
            ("/[:digit:]", "/d", Relation::Inside),
            ("/[:digit:]", "/7", Relation::Outside),
        ] {
            let mut set = GlobSet::new(&parse(pattern).unwrap()).unwrap();
            assert_eq!(set.relation(Text(path.as_bytes())), expected, "{pattern} {path}");
        }
    }

    #[test]
    fn the_memory_for_directories_is_bounded() {
        let mut set = GlobSet::new(&parse("/*/a").unwrap()).unwrap();
        for number in 0..3000 {
            set.relation(Text(format!("/b/c/{number:01000}/f").as_bytes()));
            assert!(set.directories.len() < 2 * MAX_DIRECTORY_BYTES / 1000);
        }
    }
}
