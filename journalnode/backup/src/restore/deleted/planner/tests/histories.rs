//! Generates histories and accidents, and compares each recovery with the tree before the accident.
//! `RECOVERY_SEED` is the first seed, whose edits a failure shows.

use std::collections::{BTreeMap, BTreeSet, HashSet};

use itertools::Itertools;
use journalnode_log::editlog::operation::split_path;
use journalnode_log::types::TxId;
use rand::seq::IndexedRandom;
use rand::{Rng, SeedableRng};
use rand_chacha::ChaCha8Rng;

use super::super::{Plan, Selection};
use super::namespace::{Inode, Namespace, TRASH, Tree};
use super::plan_for;
use crate::archive::{is_within, lineage};

pub(super) const SEEDS: u64 = 4000;
const REPLAYED_HISTORIES: usize = 8;

/// With few names, paths are often reused, and a child often has the name of its parent.
const NAMES: [&str; 4] = ["a", "b", "c=1", "ab"];

/// The last directory has no snapshots.
const ROOTS: [&str; 3] = ["/data", "/more", "/plain"];

struct Generator {
    hdfs: Namespace,
    random: ChaCha8Rng,
}

/// An accident, as only the model knows it.
pub(super) struct Accident {
    pub(super) pattern: String,
    pub(super) before: Tree,
    /// The removed paths.
    pub(super) paths: Vec<String>,
    pub(super) txids: Vec<TxId>,
}

impl Generator {
    fn existing(&mut self, is_wanted: impl Fn(&str, &Inode) -> bool) -> Option<String> {
        let all = ROOTS.iter().flat_map(|root| self.hdfs.tree.within(root));
        let paths =
            all.filter(|(path, inode)| is_wanted(path, inode)).map(|(path, _)| path).collect_vec();
        paths.choose(&mut self.random).map(|path| (*path).clone())
    }

    fn entry(&mut self) -> Option<String> {
        self.existing(|path, _| !ROOTS.contains(&path))
    }

    fn file(&mut self) -> Option<String> {
        self.existing(|_, inode| inode.content.is_some())
    }

    fn directory(&mut self) -> Option<String> {
        self.existing(|_, inode| inode.content.is_none())
    }

    fn free_path(&mut self) -> Option<String> {
        let path = format!("{}/{}", self.directory()?, NAMES.choose(&mut self.random)?);
        self.hdfs.is_free(&path).then_some(path)
    }

    fn remove(&mut self, path: &str, uses_trash: bool) {
        if uses_trash { self.hdfs.trash(path) } else { self.hdfs.delete(path) }
    }

    /// Makes a change that removes nothing from the roots.
    fn add(&mut self) -> Option<()> {
        let script = match self.random.random_range(0..12) {
            0..=2 => format!("mkdir {}", self.free_path()?),
            3..=5 => format!("create {}", self.free_path()?),
            6 => format!("put {}", self.free_path()?),
            7 => format!("append {}", self.file()?),
            8 => format!("chmod {} {}", ["700", "750"].choose(&mut self.random)?, self.entry()?),
            9 if self.hdfs.exists(TRASH) => {
                format!("mv {TRASH} {}/{}", split_path(TRASH).0, self.hdfs.now_ms)
            }
            _ => format!("snapshot {}", ROOTS[..2].choose(&mut self.random)?),
        };
        self.hdfs.run(&script);
        Some(())
    }

    fn change(&mut self) -> Option<()> {
        let script = match self.random.random_range(0..40) {
            0 => format!("rm {}", self.entry()?),
            1 => format!("trash {}", self.entry()?),
            2 => format!("create {}", self.file()?),
            3 => format!("put {}", self.file()?),
            4 => format!("truncate {}", self.file()?),
            5 => format!("create /plain/.new; replace /plain/.new {}", self.file()?),
            6..=9 => return self.rename().map(drop),
            10 if self.hdfs.exists("/user") => "rm /user".to_owned(),
            11 => {
                let snapshot = self
                    .hdfs
                    .snapshots
                    .keys()
                    .cloned()
                    .collect_vec()
                    .choose(&mut self.random)?
                    .clone();
                self.hdfs.delete_snapshot(&snapshot);
                return Some(());
            }
            12 => return self.job().map(drop),
            _ => return self.add(),
        };
        self.hdfs.run(&script);
        Some(())
    }

    /// Moves a path to a new name or into a directory, and returns its old path.
    fn rename(&mut self) -> Option<String> {
        let from = self.entry()?;
        let to = if self.random.random() { self.free_path()? } else { self.directory()? };
        let is_taken = self.hdfs.exists(&format!("{to}/{}", split_path(&from).1));
        (!is_taken && !is_within(&to, &from)).then(|| self.hdfs.rename(&from, &to))?;
        Some(from)
    }

    /// Rewrites a directory as Hive, Spark or a compaction of HBase does.
    fn job(&mut self) -> Option<Accident> {
        let table =
            self.existing(|path, inode| inode.content.is_none() && !ROOTS.contains(&path))?;
        let old = self.hdfs.children(&table);
        let kind = self.random.random_range(0..3);
        let scratch = match kind {
            0 => format!("{table}/.hive-staging_hive_1/-ext-10000"),
            1 => format!("{table}/_temporary/0"),
            _ => "/tmp/region".to_owned(),
        };
        let names = if kind == 2 {
            vec![self.hdfs.now_ms.to_string()]
        } else {
            vec!["a".into(), "b".into()]
        };
        let write = |hdfs: &mut Namespace| {
            names.iter().for_each(|name| hdfs.create(&format!("{scratch}/{name}")));
        };
        let commit = |hdfs: &mut Namespace| {
            names.iter().for_each(|name| {
                hdfs.rename(&format!("{scratch}/{name}"), &format!("{table}/{name}"));
            });
        };
        let pattern = format!("{table}/*");
        let accident = match kind {
            0 => {
                let uses_trash = self.random.random();
                write(&mut self.hdfs);
                let accident =
                    self.record(pattern, old, |this, path| this.remove(path, uses_trash));
                commit(&mut self.hdfs);
                self.hdfs.delete(split_path(&scratch).0);
                accident
            }
            1 => {
                let accident = self.record(table.clone(), vec![table.clone()], |this, path| {
                    this.hdfs.delete(path);
                });
                write(&mut self.hdfs);
                commit(&mut self.hdfs);
                self.hdfs.delete(split_path(&scratch).0);
                accident
            }
            _ => {
                write(&mut self.hdfs);
                commit(&mut self.hdfs);
                let archive = format!("/archive/{}", self.hdfs.now_ms);
                self.hdfs.mkdirs(&archive);
                let accident =
                    self.record(pattern, old, |this, path| this.hdfs.rename(path, &archive));
                if self.random.random() {
                    self.hdfs.delete(&archive);
                }
                accident
            }
        };
        Some(accident)
    }

    /// Removes each path with a command whose last edit is the removal.
    fn record(
        &mut self,
        pattern: String,
        paths: Vec<String>,
        remove: impl Fn(&mut Self, &str),
    ) -> Accident {
        let before = self.hdfs.tree.clone();
        let txids = paths.iter().map(|path| {
            remove(self, path);
            self.hdfs.txid
        });
        Accident { pattern, before, txids: txids.collect(), paths }
    }

    fn accident(&mut self) -> Option<Accident> {
        let uses_trash = self.random.random();
        let before = self.hdfs.tree.clone();
        let remove = |this: &mut Self, path: &str| this.remove(path, uses_trash);
        let path = self.entry()?;
        let directory = self.directory()?;
        let mut paths = self.hdfs.children(&directory);
        Some(match self.random.random_range(0..8) {
            0 => self.record(path.clone(), vec![path], remove),
            1 => self.record(format!("{directory}/*"), paths, remove),
            2 => {
                paths.retain(|path| split_path(path).1.starts_with('a'));
                self.record(format!("{directory}/a*"), paths, remove)
            }
            3 => {
                paths = paths
                    .iter()
                    .map(|path| format!("{path}/b"))
                    .filter(|path| self.hdfs.exists(path))
                    .collect();
                let pattern = format!("{directory}/*{}", ["", "/b"].choose(&mut self.random)?);
                self.record(pattern, paths, remove)
            }
            // The operator wants only a part of what was removed.
            4 => {
                let pattern = self.existing(|one, _| is_within(one, &path))?;
                Accident {
                    paths: vec![pattern.clone()],
                    ..self.record(pattern, vec![path], remove)
                }
            }
            5 => {
                let path = self.rename()?;
                Accident {
                    pattern: path.clone(),
                    before,
                    paths: vec![path],
                    txids: vec![self.hdfs.txid],
                }
            }
            6 => {
                let file = self.file()?;
                let mut accident =
                    self.record(file.clone(), vec![file], |this, path| this.hdfs.create(path));
                accident.txids[0] = accident.txids[0].previous();
                accident
            }
            _ => self.job()?,
        })
    }
}

fn generate_past(seed: u64, is_replayed: bool) -> Generator {
    let mut random = ChaCha8Rng::seed_from_u64(seed);
    let mut generator = Generator { hdfs: Namespace::new(random.random_ratio(1, 3)), random };
    generator.hdfs.run("mkdir /data; mkdir /more; mkdir /plain");
    if !is_replayed {
        (0..generator.random.random_range(0..40)).for_each(|_| _ = generator.change());
        generator.hdfs.snapshots.clear();
        generator.hdfs.run("archive");
    }
    (0..generator.random.random_range(0..60)).for_each(|_| _ = generator.change());
    generator
}

/// Returns a namespace whose last change is an accident that followed a pause.
pub(super) fn generate_isolated(seed: u64) -> Option<(Namespace, Accident)> {
    let mut generator = generate_past(seed, false);
    // This draw makes the accident equal to the accident of `generate`.
    let _: bool = generator.random.random();
    generator.hdfs.run("pause");
    let accident = generator.accident().filter(|one| !one.paths.is_empty())?;
    Some((generator.hdfs, accident))
}

/// Returns a namespace after an accident. If `is_replayed`, the whole history is in the edits.
pub(super) fn generate(seed: u64, is_replayed: bool) -> Option<(Namespace, Accident)> {
    let mut generator = generate_past(seed, is_replayed);
    let is_busy = is_replayed || generator.random.random();
    if !is_busy {
        generator.hdfs.run("pause");
    }
    let accident = generator.accident().filter(|one| !one.paths.is_empty())?;
    for _ in 0..generator.random.random_range(0..15) {
        let _ = if is_busy { generator.change() } else { generator.add() };
    }
    Some((generator.hdfs, accident))
}

/// Recovers from an accident and keeps all newer files. Returns the outcomes that it has exercised.
async fn check(seed: u64, hdfs: &mut Namespace, accident: &Accident) -> Vec<&'static str> {
    let context = format!("seed {seed}, {} at {:?}", accident.pattern, accident.txids);
    let selection = Selection::Only(accident.txids.iter().map(|txid| *txid..=*txid).collect());
    let plan = plan_for(hdfs, &accident.pattern, &selection).await;
    let exchange = hdfs.exchange(&plan, |_| false).await;
    let unrecovered = hdfs.clone();
    plan.placement.steps.iter().for_each(|step| hdfs.perform(step));
    let recovery = Recovery {
        accident,
        unrecovered: &unrecovered,
        recovered: hdfs,
        plan: &plan,
        context: &context,
    };
    recovery.check_other_paths();
    let mut outcomes = recovery.check_removed_paths();
    let again = plan_for(hdfs, &accident.pattern, &selection).await;
    assert!(
        again.placement.steps.is_empty(),
        "{context}: a second run has work: {:?}",
        again.placement
    );
    let is_unclear = [&plan, &again].iter().any(|one| !one.inventory.unclear_moves.is_empty());
    let missing = [&plan, &again].map(|one| one.inventory.count_missing());
    assert!(is_unclear || missing[0] == missing[1], "{context}: a second run misses {missing:?}");
    outcomes.extend(is_unclear.then_some("unclear"));
    outcomes.extend((missing[0] > 0).then_some("missing"));
    outcomes.extend(plan.placement.waiting.first().map(|_| "diverted"));
    hdfs.finish(&exchange);
    outcomes.extend(exchange.impossible.iter().chain(&exchange.withheld).map(|_| "hidden"));
    outcomes
}

/// A finished recovery, which is compared with the rule.
struct Recovery<'a> {
    accident: &'a Accident,
    unrecovered: &'a Namespace,
    recovered: &'a Namespace,
    plan: &'a Plan,
    context: &'a str,
}

impl Recovery<'_> {
    fn removed(&self) -> BTreeMap<&String, &Inode> {
        self.accident.paths.iter().flat_map(|path| self.accident.before.within(path)).collect()
    }

    fn target(&self, path: &str) -> String {
        let steps = self.plan.placement.steps.iter();
        let top =
            steps.filter(|step| is_within(path, &step.path)).min_by_key(|step| step.path.len());
        top.map_or_else(|| path.to_owned(), |top| path.replacen(&top.path, &top.to, 1))
    }

    /// Returns the surviving versions of an inode.
    fn versions(&self, id: u64) -> impl Iterator<Item = &Inode> {
        self.unrecovered.trees().flat_map(|tree| tree.0.values()).filter(move |one| one.id == id)
    }

    fn is_named(&self, path: &str) -> bool {
        let inventory = &self.plan.inventory;
        let lost = inventory.losses().map(|(lost, _)| lost);
        lost.chain(&inventory.unclear_moves).any(|lost| is_within(path, lost))
    }

    /// Checks that each path is back or is named, and that nothing is named without a reason.
    fn check_removed_paths(&self) -> Vec<&'static str> {
        let context = self.context;
        let inventory = &self.plan.inventory;
        let mut outcomes = Vec::new();
        let mut is_complete = inventory.unclear_moves.is_empty();
        for (path, inode) in self.removed() {
            let found = self.recovered.tree.0.get(&self.target(path));
            if let Some(content) = &inode.content {
                let outcome = self.check_file(path, inode, content, found);
                is_complete &= ["moved", "copied"].contains(&outcome);
                outcomes.push(outcome);
            } else {
                is_complete &= self.versions(inode.id).count() > 0;
                let has_lost_entry = inventory
                    .losses()
                    .map(|(lost, _)| lost)
                    .chain(&inventory.unclear_moves)
                    .any(|lost| is_within(lost, path));
                let is_back = found.is_some_and(|one| one.content.is_none());
                assert!(is_back || has_lost_entry || self.is_named(path), "{context}: {path}");
            }
        }
        let uncertain = inventory.losses().filter(|(_, item)| item.is_uncertain).count();
        assert!(!is_complete || inventory.count_missing() == uncertain, "{context}: a false alarm");
        outcomes
    }

    fn check_file(
        &self,
        path: &String,
        inode: &Inode,
        content: &[u64],
        found: Option<&Inode>,
    ) -> &'static str {
        let context = self.context;
        let inventory = &self.plan.inventory;
        let shared_writes = |one: &Inode| {
            let other = one.content.as_ref()?;
            (other.first() == content.first()).then(|| other.len().min(content.len()))
        };
        // The model cannot tell the versions of a truncated file apart.
        if content.is_empty() {
            assert!(self.is_named(path) || found.is_some(), "{context}: {path} is lost silently");
            return "empty";
        }
        let best = self.versions(inode.id).filter_map(shared_writes).max();
        if best.is_none() || inventory.unclear_moves.iter().any(|one| is_within(path, one)) {
            let is_incomplete = inventory.paths_with(|source| source.is_incomplete).contains(path);
            assert!(self.is_named(path) || is_incomplete, "{context}: {path} is lost silently");
            return "lost";
        }
        assert_eq!(found.and_then(shared_writes), best, "{context}: {path} has the wrong content");
        let is_incomplete = inventory.paths_with(|source| source.is_incomplete).contains(path);
        assert_eq!(is_incomplete, best < Some(content.len()), "{context}: {path}");
        let found = found.unwrap();
        let source = inventory.items.0[path].source.as_ref().unwrap();
        let is_intact =
            found.mode == inode.mode && found.content.as_ref().unwrap().len() <= content.len();
        assert!(is_intact || source.has_later_changes, "{context}: {path} has changed silently");
        match (is_incomplete, found.id == inode.id) {
            (true, _) => "incomplete",
            (false, true) => "moved",
            (false, false) => "copied",
        }
    }

    /// Checks that nothing else appears, nothing is overwritten, and no new file is among the old
    /// ones.
    fn check_other_paths(&self) {
        let context = self.context;
        let tree = &self.recovered.tree;
        let before = &self.unrecovered.tree.0;
        let removed = self.removed();
        let allowed: HashSet<_> =
            removed.keys().flat_map(|path| lineage(path)).map(|path| self.target(path)).collect();
        let was_there =
            |path: &String, inode: &Inode| before.get(path).is_some_and(|old| old.id == inode.id);
        for (path, inode) in &tree.0 {
            assert!(
                was_there(path, inode) || allowed.contains(path) || path.ends_with("/.recovered-0"),
                "{context}: {path} has appeared"
            );
        }
        let kept: HashSet<_> = tree.0.values().map(|inode| (inode.id, &inode.content)).collect();
        assert!(
            before.values().all(|old| kept.contains(&(old.id, &old.content))),
            "{context}: overwritten"
        );
        let placed = removed.keys().filter(|path| {
            self.plan.placement.steps.iter().any(|step| is_within(path, &step.path))
        });
        for (path, inode) in placed.flat_map(|path| tree.within(&self.target(path)).collect_vec()) {
            let is_mixed =
                !allowed.contains(path) || was_there(path, inode) && inode.content.is_some();
            assert!(!is_mixed, "{context}: {path} is among recovered files");
        }
    }
}

#[tokio::test]
async fn each_file_comes_back_or_is_named_and_nothing_else_appears() {
    let first = std::env::var("RECOVERY_SEED").map_or(0, |seed| seed.parse().unwrap());
    let mut outcomes = Vec::new();
    for seed in first..first + SEEDS {
        if let Some((mut hdfs, accident)) = generate(seed, false) {
            if seed == first {
                hdfs.edits.iter().for_each(|edit| println!("{} {:?}", edit.txid, edit.effect));
            }
            outcomes.extend(check(seed, &mut hdfs, &accident).await.into_iter().unique());
        }
    }
    let counts = outcomes.into_iter().counts();
    println!("{counts:?}");
    for outcome in ["moved", "copied", "lost", "incomplete", "diverted"] {
        assert!(counts.get(outcome) >= Some(&20), "{outcome} is rare: {counts:?}");
    }
    assert!(counts.get("unclear") < Some(&40), "many renames are undecided: {counts:?}");
}

/// Writes histories with different outcomes for the scenario `recovery::random_tree`. Each has a
/// line with the pattern and the exit status, a line of edits in which `!` marks the accident, and
/// a line with the tree after the recovery.
#[tokio::test]
async fn the_histories_for_real_hadoop_are_up_to_date() {
    let mut text = String::new();
    let mut seen = HashSet::new();
    for seed in 0.. {
        let Some((mut hdfs, accident)) = generate(seed, true) else { continue };
        let script = hdfs.script(&accident.txids);
        let mut outcomes: BTreeSet<_> =
            check(seed, &mut hdfs, &accident).await.into_iter().collect();
        outcomes.remove("empty");
        let status = u8::from(outcomes.contains("missing") || outcomes.contains("hidden"));
        if outcomes.contains("copied") && seen.insert(outcomes) {
            let tree = hdfs.describe();
            text += &format!("{} {status}\n{script}\n{tree}\n", accident.pattern);
        }
        if seen.len() == REPLAYED_HISTORIES {
            break;
        }
    }
    expect_test::expect_file!["replayed.txt"].assert_eq(&text);
}
