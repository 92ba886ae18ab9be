//! Checks the list of newer files and the operator's choice, while snapshots expire between the steps.

use std::collections::{BTreeMap, BTreeSet};

use itertools::Itertools;
use rand::seq::IndexedRandom;
use rand::{Rng, SeedableRng};
use rand_chacha::ChaCha8Rng;

use super::super::{Action, Listings, Selection};
use super::namespace::Namespace;
use super::{losses, newer, parse, plan_for, select};

const SEEDS: u64 = 1500;
const NAMES: [&str; 6] = ["x.csv", "a b.csv", "it's \"x\"", "[1]*?{a,b}\\", "größe.csv", "_index"];

type Contents = BTreeMap<String, Vec<u64>>;

fn contents(hdfs: &Namespace) -> Contents {
    let files = hdfs.tree.within("/w/t");
    let files = files.filter_map(|(path, inode)| Some((path.clone(), inode.content.clone()?)));
    files.filter(|(_, content)| !content.is_empty()).collect()
}

fn visible(hdfs: &Namespace) -> Contents {
    contents(hdfs).into_iter().filter(|(path, _)| !path.contains("/.")).collect()
}

fn expire(hdfs: &mut Namespace) {
    hdfs.snapshots.clone().keys().for_each(|snapshot| hdfs.delete_snapshot(snapshot));
}

struct Case {
    hdfs: Namespace,
    old: Contents,
    paths: &'static str,
    selection: Selection,
}

fn generate(random: &mut ChaCha8Rng) -> Case {
    let mut hdfs = Namespace::new(random.random());
    let is_flat = random.random();
    let directories = if is_flat { ["/w/t"; 3] } else { ["/w/t/d=1", "/w/t/d=2", "/w/t/d=3"] };
    let files = [0, 1].map(|number| format!("{}/{number}.csv", directories[number]));
    hdfs.run("create /w/other/f");
    if random.random() {
        hdfs.put("/w/t/README");
    }
    files.iter().for_each(|file| hdfs.put(file));
    hdfs.run("touch /w/t/_SUCCESS");
    hdfs.run(["archive", "night", "wait"].choose(random).unwrap());
    hdfs.run("snapshot /w");
    hdfs.run(["night; mkdir /x; night", "pause"].choose(random).unwrap());
    let old = visible(&hdfs);
    let moment = hdfs.txid;
    let mut paths = *["/w", "/w/t", "/w/t/*"].choose(random).unwrap();
    let removed = match random.random_range(0..3) {
        0 => vec!["/w/t"],
        1 if !is_flat => directories[..2].to_vec(),
        kind => {
            paths = if kind == 1 { "/w/t/*.csv" } else { paths };
            files.iter().map(String::as_str).collect()
        }
    };
    let verb = ["rm", "rm", "trash"].choose(random).unwrap();
    removed.iter().for_each(|path| hdfs.run(&format!("{verb} {path}")));
    let selection = match random.random_ratio(1, 4) {
        true => Selection::Moment(moment),
        false => Selection::Only(vec![moment.next()..=hdfs.txid]),
    };
    for job in 0..random.random_range(0..5) {
        hdfs.run(["mkdir /w", "wait", "pause"].choose(random).unwrap());
        let is_staged = random.random();
        let count = random.random_range(1..4);
        for name in NAMES.choose_multiple(random, count) {
            let directory = directories.choose(random).unwrap();
            let path = format!("{directory}/{job}{name}");
            if is_staged {
                hdfs.run(&format!("create /w/t/_temporary/f; mkdir {directory}"));
                hdfs.rename("/w/t/_temporary/f", &path);
            } else {
                hdfs.put(&path);
            }
        }
        if is_staged {
            hdfs.run("rm /w/t/_temporary; touch /w/t/_SUCCESS");
        }
    }
    Case { hdfs, old, paths, selection }
}

/// Moves the newer files aside that were written until `last_ms`, and returns their number.
async fn move_aside(case: &mut Case, last_ms: u64) -> usize {
    let plan = plan_for(&case.hdfs, case.paths, &case.selection).await;
    assert!(!plan.placement.has_work());
    let period = 0..=last_ms;
    let replaced = plan.placement.newer.select(&[period]);
    case.hdfs.recover(&plan, |path| replaced.contains(path)).await;
    replaced.len()
}

/// Replaces the groups whose bit is set in `choice`, and later the others. Returns the number of
/// newer files that stay after the recovery.
async fn check(mut case: Case, choice: u32, expiry_step: u32) -> usize {
    let Case { hdfs, old, paths, selection } = &mut case;
    let before = visible(hdfs);
    let plan = plan_for(hdfs, paths, selection).await;
    let expected = before.keys().filter(|path| !old.contains_key(*path)).collect_vec();
    assert_eq!(newer(&plan).collect_vec(), expected);
    assert!(expected.is_empty() || plan.placement.needs_choice());
    let groups = plan.placement.newer.groups().into_iter().map(|(group, _)| group).collect_vec();
    let chosen = groups.iter().enumerate().filter(|(bit, _)| choice >> bit & 1 == 1);
    let chosen = chosen.map(|(_, group)| group.clone()).collect_vec();
    let replaced = plan.placement.newer.select(&chosen);
    let is_copied = plan.placement.steps.iter().all(|step| step.action != Action::Move);
    plan.placement.steps.iter().for_each(|step| hdfs.perform(step));
    assert!(expected.is_empty() || visible(hdfs) == before, "old files are visible too early");
    if expiry_step == 0 {
        expire(hdfs);
    }
    let rest = plan_for(hdfs, paths, selection).await;
    assert_eq!(rest.placement.newer.list_id(), plan.placement.newer.list_id());
    assert_eq!(rest.inventory.losses().map(|it| it.0).collect_vec(), [""; 0]);
    hdfs.recover(&rest, |path| replaced.contains(path)).await;
    assert!(expected.iter().all(|path| hdfs.exists(path) != replaced.contains(path.as_str())));
    if expiry_step == 1 {
        expire(hdfs);
    }
    let rest = plan_for(hdfs, paths, selection).await;
    assert!(!is_copied || rest.inventory.count_missing() == 0, "{:?}", rest.inventory);
    assert!(groups.iter().all(|group| rest.placement.newer.has_group(group)), "a repetition fails");
    assert_eq!(rest.placement.newer.list_id(), plan.placement.newer.list_id());
    let last_ms = groups.last().map_or(0, |group| *group.end());
    hdfs.put("/w/t/later.csv");
    old.extend(visible(hdfs).remove_entry("/w/t/later.csv"));
    let all: BTreeSet<_> = contents(hdfs).into_values().collect();
    let staying = expected.len() - replaced.len();
    assert_eq!(move_aside(&mut case, last_ms).await, staying);
    assert_eq!(move_aside(&mut case, last_ms).await, 0);
    assert_eq!(visible(&case.hdfs), case.old);
    assert_eq!(all, contents(&case.hdfs).into_values().collect());
    staying
}

#[tokio::test]
async fn every_newer_file_is_named_and_only_the_chosen_groups_move_aside() {
    let first = std::env::var("RECOVERY_SEED").map_or(0, |seed| seed.parse().unwrap());
    let mut mixtures = 0;
    for seed in first..first + SEEDS {
        let mut random = ChaCha8Rng::seed_from_u64(seed);
        let case = generate(&mut random);
        let choice = *[0, u32::MAX, random.random()].choose(&mut random).unwrap();
        let expiry_step = random.random_range(0..3);
        if seed == first {
            case.hdfs.edits.iter().for_each(|edit| println!("{} {:?}", edit.txid, edit.effect));
        }
        println!("seed {seed}: {} {:?}, {choice}, {expiry_step}", case.paths, case.selection);
        mixtures += u64::from(check(case, choice, expiry_step).await > 0);
    }
    assert!(mixtures > SEEDS / 3, "{mixtures}");
}

async fn scripted(script: &str) -> Case {
    let mut hdfs = Namespace::new(false);
    hdfs.run("create /w/in/f; create /w/t/a; create /w/t/b; archive; snapshot /w; pause");
    let old = visible(&hdfs);
    hdfs.run(script);
    let selection = select(&losses(&hdfs, "/w/t").await[0]);
    Case { hdfs, old, paths: "/w/t", selection }
}

#[tokio::test]
async fn files_that_were_written_before_the_loss_can_be_newer() {
    for script in [
        "put /w/t/x; append /w/t/x; rm /w/t/a; rm /w/t/b",
        "put /w/t/x; night; snapshot /w; night; mkdir /x; night; rm /w/t/a; rm /w/t/b",
        "rm /w/t/b; mv /w/in/f /w/t/f",
        "rm /w/t/b; mv /w/in /w/t/in",
    ] {
        assert_eq!(check(scripted(script).await, 0, 1).await, 1, "{script}");
    }
}

#[tokio::test]
async fn an_old_file_that_was_moved_in_is_newer_even_outside_the_named_paths() {
    let Case { hdfs, selection, .. } = scripted("rm /w/t/b; mv /w/in/f /w/t/f").await;
    assert_eq!(newer(&plan_for(&hdfs, "/w/t/b", &selection).await).collect_vec(), ["/w/t/f"]);
}

#[tokio::test]
async fn a_plan_is_outdated_by_new_files_and_jobs_but_not_by_its_own_steps() {
    for (accident, (later, expected)) in
        ["rm /w/t/b", "trash /w/t", "rm /w/t/b; put /w/t/x"].into_iter().cartesian_product([
            ("put /w/in/g", false),
            ("put /w/t/y", true),
            ("create /w/t/_temporary/y", true),
        ])
    {
        let Case { mut hdfs, paths, selection, .. } = scripted(accident).await;
        let plan = plan_for(&hdfs, paths, &selection).await;
        plan.placement.steps.iter().for_each(|step| hdfs.perform(step));
        hdfs.run(later);
        let found = plan.is_outdated(&Listings::new(Some(&hdfs)), &parse(paths)).await;
        assert_eq!(found.unwrap(), expected, "{accident}; {later}");
    }
}

#[tokio::test]
async fn a_name_can_be_moved_aside_twice() {
    let mut case = scripted("trash /w/t/b").await;
    case.hdfs.perform(&plan_for(&case.hdfs, "/w/t", &case.selection).await.placement.steps[0]);
    for _ in 0..2 {
        case.hdfs.put("/w/t/x");
        assert_eq!(move_aside(&mut case, u64::MAX).await, 1);
    }
    assert_eq!(contents(&case.hdfs).len(), 4);
}

#[tokio::test]
async fn an_unarchived_copy_is_named_after_its_snapshot_has_expired() {
    for (script, expected) in [("rm /w/t", "/w/t"), ("rm /w/t; put /w/t/x", "/w/.recovered-0/t")] {
        let Case { mut hdfs, paths, selection, .. } = scripted(script).await;
        let archived = hdfs.edits.len();
        let plan = plan_for(&hdfs, paths, &selection).await;
        plan.placement.steps.iter().for_each(|step| hdfs.perform(step));
        expire(&mut hdfs);
        hdfs.edits.truncate(archived);
        let plan = plan_for(&hdfs, paths, &selection).await;
        assert_eq!(plan.inventory.items.0["/w/t"].remains.as_deref(), Some(expected));
    }
}
