//! Generates histories and accidents, and compares each recovery with the tree before the accident.
//! `RECOVERY_SEED` is the first seed, whose edits a failure shows.

use std::collections::{BTreeMap, BTreeSet, HashSet};

use itertools::Itertools;
use rand::seq::IndexedRandom;
use rand::{Rng, SeedableRng};
use rand_chacha::ChaCha8Rng;

use super::super::Plan;
use super::namespace::{Inode, Namespace, TRASH, Tree};
use super::{choose, plan_for};
use crate::archive::{is_within, lineage, split_path};
use crate::types::TxId;

const SEEDS: u64 = 4000;
const REPLAYED_HISTORIES: usize = 8;

/// With few names, paths are often reused, and a child often has the name of its parent.
const NAMES: [&str; 4] = ["a", "b", "c", "ab"];

/// The last directory has no snapshots.
const ROOTS: [&str; 3] = ["/data", "/more", "/plain"];

struct Generator {
    hdfs: Namespace,
    random: ChaCha8Rng,
}

/// An accident, as only the model knows it.
struct Accident {
    pattern: String,
    before: Tree,
    /// The removed paths.
    paths: Vec<String>,
    txids: Vec<TxId>,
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
        let (old, kind) = (self.hdfs.children(&table), self.random.random_range(0..3));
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
            names.iter().for_each(|name| hdfs.create(&format!("{scratch}/{name}")))
        };
        let commit = |hdfs: &mut Namespace| {
            names.iter().for_each(|name| {
                hdfs.rename(&format!("{scratch}/{name}"), &format!("{table}/{name}"))
            })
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
                    this.hdfs.delete(path)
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
        let (uses_trash, before) = (self.random.random(), self.hdfs.tree.clone());
        let remove = |this: &mut Self, path: &str| this.remove(path, uses_trash);
        let (path, directory) = (self.entry()?, self.directory()?);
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

/// Returns a namespace after an accident, and whether other removals surround the accident. If
/// `is_replayed`, the whole history is in the edits.
fn generate(seed: u64, is_replayed: bool) -> Option<(Namespace, Accident, bool)> {
    let mut random = ChaCha8Rng::seed_from_u64(seed);
    let mut generator = Generator { hdfs: Namespace::new(random.random_ratio(1, 3)), random };
    generator.hdfs.run("mkdir /data; mkdir /more; mkdir /plain");
    if !is_replayed {
        (0..generator.random.random_range(0..40)).for_each(|_| _ = generator.change());
        generator.hdfs.snapshots.clear();
        generator.hdfs.run("archive");
    }
    (0..generator.random.random_range(0..60)).for_each(|_| _ = generator.change());
    let is_busy = is_replayed || generator.random.random();
    if !is_busy {
        generator.hdfs.run("pause");
    }
    let accident = generator.accident().filter(|one| !one.paths.is_empty())?;
    for _ in 0..generator.random.random_range(0..15) {
        let _ = if is_busy { generator.change() } else { generator.add() };
    }
    Some((generator.hdfs, accident, is_busy))
}

/// Recovers from an accident, and returns the outcomes that it has exercised.
async fn check(
    seed: u64,
    hdfs: &mut Namespace,
    accident: &Accident,
    is_busy: bool,
) -> Vec<&'static str> {
    let context = format!("seed {seed}, {} at {:?}", accident.pattern, accident.txids);
    // Amid other removals, only the operator can know the accident.
    let candidates = choose(hdfs, &accident.pattern, if is_busy { &accident.txids } else { &[] });
    let txids =
        candidates.iter().map(|group| group.iter().map(|one| one.txid).collect_vec()).collect_vec();
    assert_eq!(txids, [accident.txids.clone()], "{context}");
    let (plan, unrecovered) =
        (plan_for(hdfs, &accident.pattern, &candidates[0]).await, hdfs.clone());
    plan.placement.steps.iter().for_each(|step| hdfs.perform(step));
    let mut outcomes = compare(accident, &unrecovered, hdfs, &plan, &context);
    let again = plan_for(hdfs, &accident.pattern, &candidates[0]).await;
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
    outcomes.extend(plan.placement.diversion.map(|_| "diverted"));
    outcomes
}

/// Checks the rule: each file is back with its newest content or is named, and nothing else appears.
fn compare(
    accident: &Accident,
    unrecovered: &Namespace,
    hdfs: &Namespace,
    plan: &Plan,
    context: &str,
) -> Vec<&'static str> {
    let target = |path: &str| match &plan.placement.diversion {
        Some((_, new)) => {
            let old = new.rsplit_once(".recovered-").unwrap().0;
            path.strip_prefix(old)
                .filter(|_| is_within(path, old))
                .map_or(path.to_owned(), |rest| format!("{new}{rest}"))
        }
        None => path.to_owned(),
    };
    let removed: BTreeMap<_, _> =
        accident.paths.iter().flat_map(|path| accident.before.within(path)).collect();
    let (mut outcomes, mut is_complete) = (Vec::new(), true);
    let is_unclear = !plan.inventory.unclear_moves.is_empty();
    let uncertain = plan.inventory.losses().filter(|(_, item)| item.is_uncertain).count();
    for (path, inode) in &removed {
        let is_named = plan.inventory.losses().any(|(lost, _)| is_within(path, lost));
        let versions =
            unrecovered.trees().flat_map(|tree| tree.0.values()).filter(|one| one.id == inode.id);
        let found = hdfs.tree.0.get(&target(path));
        let Some(content) = &inode.content else {
            is_complete &= versions.count() > 0;
            let is_named =
                is_named || plan.inventory.losses().any(|(lost, _)| is_within(lost, path));
            assert!(
                is_named || is_unclear || found.is_some_and(|one| one.content.is_none()),
                "{context}: {path}"
            );
            continue;
        };
        let shared = |one: &Inode| {
            let other = one.content.as_ref()?;
            // An empty file is a version only of an empty file.
            (other.first() == content.first()).then(|| other.len().min(content.len()))
        };
        let best = versions.filter_map(shared).max().filter(|_| !content.is_empty());
        is_complete &= best == Some(content.len());
        if best.is_none() || is_unclear && found.and_then(shared).is_none() {
            assert!(
                is_named
                    || is_unclear
                    || found
                        .is_some_and(|one| content.is_empty() || one.content == Some(Vec::new())),
                "{context}: {path} is lost silently"
            );
            outcomes.push(if is_unclear { "unclear" } else { "lost" });
            continue;
        }
        assert_eq!(found.and_then(shared), best, "{context}: {path} has the wrong content");
        let is_incomplete = plan.inventory.incomplete_files().contains(path);
        assert_eq!(is_incomplete, best < Some(content.len()), "{context}: {path}");
        let (found, is_moved) = (found.unwrap(), found.unwrap().id == inode.id);
        let later_modes = unrecovered
            .trees()
            .flat_map(|tree| tree.0.values())
            .filter(|one| one.id == inode.id && one.mode == found.mode);
        let is_later =
            plan.inventory.items.0[*path].source.as_ref().unwrap().snapshot.as_ref().is_none_or(
                |one| one.created_ms > accident.before.0.values().map(|one| one.id).max().unwrap(),
            );
        assert!(
            found.mode == inode.mode || is_later && later_modes.count() > 0,
            "{context}: {path} has the wrong mode"
        );
        outcomes.push(if is_incomplete {
            "incomplete"
        } else if is_moved {
            "moved"
        } else {
            "copied"
        });
    }
    assert!(
        !is_complete || is_unclear || plan.inventory.count_missing() == uncertain,
        "{context}: a false alarm"
    );
    let allowed: HashSet<_> = removed.keys().flat_map(|path| lineage(path)).map(target).collect();
    for (path, inode) in &hdfs.tree.0 {
        let was_there = unrecovered.tree.0.get(path).is_some_and(|old| old.id == inode.id);
        assert!(was_there || allowed.contains(path), "{context}: {path} has appeared");
    }
    let kept: HashSet<_> = hdfs.tree.0.values().map(|inode| (inode.id, &inode.content)).collect();
    assert!(
        unrecovered.tree.0.values().all(|old| kept.contains(&(old.id, &old.content))),
        "{context}: overwritten"
    );
    for (path, _) in removed.keys().flat_map(|path| hdfs.tree.within(&target(path)).collect_vec()) {
        let is_old = |inode: &Inode| {
            unrecovered
                .tree
                .0
                .get(path)
                .is_some_and(|old| old.id == inode.id && old.content.is_some())
        };
        let is_mixed = !allowed.contains(path) || is_old(&hdfs.tree.0[path]);
        assert!(
            plan.placement.steps.is_empty() || !is_mixed,
            "{context}: {path} is mixed with recovered files"
        );
    }
    outcomes
}

#[tokio::test]
async fn each_file_comes_back_or_is_named_and_nothing_else_appears() {
    let (first, mut outcomes) =
        (std::env::var("RECOVERY_SEED").map_or(0, |seed| seed.parse().unwrap()), Vec::new());
    for seed in first..first + SEEDS {
        if let Some((mut hdfs, accident, is_busy)) = generate(seed, false) {
            if seed == first {
                hdfs.edits.iter().for_each(|edit| println!("{} {:?}", edit.txid, edit.effect));
            }
            outcomes.extend(check(seed, &mut hdfs, &accident, is_busy).await.into_iter().unique());
        }
    }
    let counts = outcomes.into_iter().counts();
    println!("{counts:?}");
    for outcome in ["moved", "copied", "lost", "incomplete", "diverted"] {
        assert!(counts.get(outcome) >= Some(&20), "{outcome} is rare: {counts:?}");
    }
    assert!(counts.get("unclear") < Some(&40), "many renames are undecided: {counts:?}");
}

/// Writes histories with different outcomes for the scenario `recovery::random_tree`. Each has a line
/// with the pattern and the exit status, a line of edits in which `!` marks the accident, and a line
/// with the tree after the recovery.
#[tokio::test]
async fn the_histories_for_real_hadoop_are_up_to_date() {
    let (mut text, mut seen) = (String::new(), HashSet::new());
    for seed in 0.. {
        let Some((mut hdfs, accident, _)) = generate(seed, true) else { continue };
        let script = hdfs.script(&accident.txids);
        let outcomes: BTreeSet<_> =
            check(seed, &mut hdfs, &accident, true).await.into_iter().collect();
        let status = u8::from(outcomes.contains("missing"));
        if outcomes.contains("copied") && seen.insert(outcomes) {
            let tree =
                hdfs.describe().replace(&format!(".recovered-{}", accident.txids[0]), ".recovered");
            text += &format!("{} {status}\n{script}\n{tree}\n", accident.pattern);
        }
        if seen.len() == REPLAYED_HISTORIES {
            break;
        }
    }
    expect_test::expect_file!["replayed.txt"].assert_eq(&text);
}
