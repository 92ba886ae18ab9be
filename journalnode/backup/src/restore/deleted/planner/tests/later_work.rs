//! Continues each generated accident with ordinary work, and runs the command of the accident's row.

use std::collections::HashSet;

use itertools::Itertools;
use journalnode_log::editlog::operation::split_path;
use rand::seq::IteratorRandom;
use rand::{Rng, SeedableRng};
use rand_chacha::ChaCha8Rng;

use super::super::Action;
use super::histories::{Accident, SEEDS, generate_isolated};
use super::namespace::{Inode, Namespace};
use super::{losses, newer, plan_for, select};
use crate::archive::is_within;

/// Loads files and partitions next to the loss, and updates and tidies the files that have survived.
fn work(hdfs: &mut Namespace, accident: &Accident, seed: u64) {
    let mut random = ChaCha8Rng::seed_from_u64(seed);
    let parent = split_path(&accident.paths[0]).0;
    for round in 0..5 {
        let entries = || accident.before.within(parent);
        let directories = entries().filter(|(_, inode)| inode.content.is_none());
        let (directory, _) = directories.choose(&mut random).unwrap();
        let survivors = entries()
            .filter(|(path, old)| old.content.is_some() && hdfs.tree.0.get(*path) == Some(old));
        let new = format!("{directory}/later{round}");
        let scratch = format!("{directory}/_temporary");
        let script = match (random.random_range(0..6), survivors.choose(&mut random)) {
            _ if !hdfs.is_free(&new) => continue,
            (0, Some((file, _))) => format!("put {file}"),
            (1, Some((file, _))) => format!("mkdir {new}; mv {file} {new}"),
            (2, _) => format!("create {scratch}/f; mv {scratch}/f {new}; rm {scratch}"),
            (3, _) => format!("put {directory}/hour={round}/f"),
            (4, _) => "snapshot /data; snapshot /more".to_owned(),
            _ => format!("put {new}"),
        };
        hdfs.run(&format!("pause; {script}"));
    }
}

fn files(hdfs: &Namespace) -> impl Iterator<Item = (&String, &Inode)> {
    hdfs.tree.0.iter().filter(|(_, inode)| inode.content.is_some())
}

async fn check(mut hdfs: Namespace, accident: &Accident, paths: &str, seed: u64) -> &'static str {
    let Accident { before, txids, .. } = accident;
    let old: HashSet<_> =
        before.0.iter().filter(|(path, _)| !path.contains("/.hive")).map(|(_, it)| it.id).collect();
    let wrong = files(&hdfs).map(|(_, it)| it.id).filter(|id| !old.contains(id)).collect_vec();
    let lost = accident.paths.iter().flat_map(|path| before.within(path)).collect_vec();
    work(&mut hdfs, accident, seed);
    if std::env::var("RECOVERY_SEED") == Ok(seed.to_string()) {
        hdfs.edits.iter().for_each(|edit| println!("{} {:?}", edit.txid, edit.effect));
    }
    let has_survived = |old: &Inode| {
        let mut inodes = hdfs.trees().flat_map(|tree| tree.0.values());
        old.content > Some(Vec::new()) && inodes.any(|it| it.content == old.content)
    };
    let expected = lost.iter().filter(|(_, old)| has_survived(old)).collect_vec();
    let rows = losses(&hdfs, paths).await;
    let row = rows.iter().find(|row| row.operations.iter().any(|one| txids.contains(&one.txid)));
    let Some(row) = row else {
        // A rename within a wider path loses nothing.
        assert!(expected.is_empty() || paths != accident.pattern, "the loss is not listed");
        return "unlisted";
    };
    let plan = plan_for(&hdfs, paths, &select(row)).await;
    assert_eq!(row.amount, plan.inventory.verdict(), "the verdict differs from the plan");
    let exchange = hdfs.exchange(&plan, |path| wrong.contains(&hdfs.tree.0[path].id)).await;
    // The tool does not add files to a directory that may protect them less than the lost directory.
    let has_unknown_directory = plan
        .placement
        .steps
        .iter()
        .any(|step| step.action == Action::CreateParent && hdfs.exists(&step.path));
    if has_unknown_directory && wrong.is_empty()
        || !exchange.impossible.is_empty()
        || !plan.inventory.unclear_moves.is_empty()
    {
        return "manual";
    }
    let unrecovered = hdfs.clone();
    plan.placement.steps.iter().for_each(|step| hdfs.perform(step));
    hdfs.finish(&exchange);
    for (path, old) in &expected {
        assert_eq!(hdfs.tree.0.get(*path).map(|it| &it.content), Some(&old.content), "{path}");
    }
    for (path, inode) in files(&unrecovered) {
        let is_in_place = hdfs.tree.0.get(path) == Some(inode);
        let is_recovered = before.0.iter().any(|(path, old)| {
            old.id == inode.id && row.operations.iter().any(|one| is_within(path, &one.path))
        });
        let is_named = newer(&plan).contains(path);
        assert!(is_in_place || is_recovered || is_named, "{path} was moved aside unnamed");
        if wrong.contains(&inode.id) {
            assert!(!is_in_place || expected.is_empty(), "{path} is mixed with the old files");
        } else {
            assert!(is_in_place || is_recovered, "{path} was moved aside");
        }
    }
    let again = plan_for(&hdfs, paths, &select(row)).await;
    let again = again.placement;
    assert!(!again.has_work(), "a second run has work: {again:?}");
    match (!plan.placement.needs_choice(), wrong.is_empty()) {
        (true, _) => "direct",
        (false, true) => "kept",
        (false, false) => "replaced",
    }
}

#[tokio::test]
async fn the_command_of_a_row_brings_the_data_back_and_keeps_later_work() {
    let first = std::env::var("RECOVERY_SEED").map_or(0, |seed| seed.parse().unwrap());
    let mut outcomes = Vec::new();
    for seed in first..first + SEEDS {
        let Some((hdfs, accident)) = generate_isolated(seed) else { continue };
        let root = accident.pattern.split('/').take(2).join("/");
        for paths in [&accident.pattern, &root] {
            println!("seed {seed}: {paths} at {:?}", accident.txids);
            outcomes.push(check(hdfs.clone(), &accident, paths, seed).await);
        }
    }
    let counts = outcomes.into_iter().counts();
    assert!(["direct", "kept", "replaced"].iter().all(|it| counts[it] > 100), "{counts:?}");
    assert!(counts.get("manual") < Some(&80), "{counts:?}");
}
