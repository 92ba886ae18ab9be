//! Recovers the generated histories to the moment before the accident, with all later changes.

use std::collections::HashSet;

use itertools::Itertools;
use journalnode_log::editlog::operation::split_path;

use super::super::{Pattern, Plan, Selection};
use super::histories::{Accident, SEEDS, generate};
use super::namespace::{Inode, Namespace, Tree};
use super::{losses, parse, plan_for};
use crate::archive::is_within;

/// Returns the files that a query reads, each with its first write, which identifies its data.
fn data<'a>(tree: &'a Tree, pattern: &Pattern) -> Vec<(&'a String, u64)> {
    let files = tree.0.iter().filter(|(path, _)| pattern.covers(path));
    files.filter_map(|(path, inode)| Some((path, first_write(inode)?))).collect()
}

fn first_write(inode: &Inode) -> Option<u64> {
    inode.content.as_ref()?.first().copied()
}

fn assert_no_mixture(old: &Tree, unrecovered: &Tree, now: &Tree, pattern: &Pattern) {
    let old_data: HashSet<_> = data(old, pattern).into_iter().map(|(_, it)| it).collect();
    let old_inodes: HashSet<_> = old.0.values().map(|inode| inode.id).collect();
    let present = data(unrecovered, pattern);
    let (kept, returned): (Vec<_>, Vec<_>) =
        data(now, pattern).into_iter().partition(|file| present.contains(file));
    for ((returned, _), (kept, write)) in returned.iter().cartesian_product(&kept) {
        let is_old = old_data.contains(write) || old_inodes.contains(&now.0[*kept].id);
        assert!(is_old || split_path(returned).0 != split_path(kept).0, "{returned} and {kept}");
    }
}

fn assert_back_or_named(old: &Tree, hdfs: &Namespace, pattern: &Pattern, plan: &Plan) {
    let inventory = &plan.inventory;
    let mut now = data(&hdfs.tree, pattern);
    // A file that has moved in from another table counts as newer there.
    let replaced = hdfs.tree.0.iter().filter(|(path, inode)| {
        let place = path.replace("/.replaced-0", "");
        place != **path && old.0.get(&place).is_none_or(|it| it.id != inode.id)
    });
    now.extend(replaced.filter_map(|(path, inode)| Some((path, first_write(inode)?))));
    for (path, write) in data(old, pattern) {
        let is_back = now.iter().any(|(place, found)| {
            *found == write && (*place == path || hdfs.tree.0[*place].id == old.0[path].id)
        });
        let mut inodes = hdfs.trees().flat_map(|tree| tree.0.values());
        let has_survived = inodes.any(|inode| first_write(inode) == Some(write));
        let mut named = (inventory.losses().map(|(lost, _)| lost))
            .chain(inventory.paths_with(|source| source.is_incomplete))
            .chain(&inventory.unchecked);
        let is_named = named.any(|lost| is_within(path, lost));
        assert!(is_back || is_named && !has_survived, "{path} is missing; named: {is_named}");
    }
}

async fn check(mut hdfs: Namespace, accident: &Accident) -> &'static str {
    let Accident { pattern: paths, before, txids, .. } = accident;
    let pattern = parse(paths);
    let selection = Selection::Moment(txids[0].previous());
    let plan = plan_for(&hdfs, paths, &selection).await;
    if plan.inventory.amount("").recoverable_files > 0 {
        let rows = losses(&hdfs, paths).await;
        assert!(rows.iter().flat_map(|row| &row.operations).any(|one| one.txid >= txids[0]));
    }
    let unrecovered = hdfs.tree.clone();
    // The operator keeps only the files that were in place at the moment.
    let is_later = |path: &str| before.0.get(path).is_none_or(|it| it.id != unrecovered.0[path].id);
    let is_in_the_way = |path: &str| plan.inventory.items.0.contains_key(path);
    let exchange = hdfs.exchange(&plan, |path| is_later(path) || is_in_the_way(path)).await;
    plan.placement.steps.iter().for_each(|step| hdfs.perform(step));
    assert_no_mixture(before, &unrecovered, &hdfs.tree, &pattern);
    if !exchange.impossible.is_empty() || !plan.inventory.unclear_moves.is_empty() {
        return "manual";
    }
    hdfs.finish(&exchange);
    assert_no_mixture(before, &unrecovered, &hdfs.tree, &pattern);
    assert_back_or_named(before, &hdfs, &pattern, &plan);
    let again = plan_for(&hdfs, paths, &selection).await.placement;
    assert!(!again.has_work(), "a second run has work: {again:?}");
    if plan.placement.waiting.is_empty() { "direct" } else { "swapped" }
}

#[tokio::test]
async fn all_data_of_a_moment_comes_back_or_is_named_and_is_never_mixed() {
    let first = std::env::var("RECOVERY_SEED").map_or(0, |seed| seed.parse().unwrap());
    let mut outcomes = Vec::new();
    for seed in first..first + SEEDS {
        if let Some((hdfs, accident)) = generate(seed, false) {
            if seed == first {
                hdfs.edits.iter().for_each(|edit| println!("{} {:?}", edit.txid, edit.effect));
            }
            println!("seed {seed}: {} at {:?}", accident.pattern, accident.txids);
            outcomes.push(check(hdfs, &accident).await);
        }
    }
    let counts = outcomes.into_iter().counts();
    assert!(counts["swapped"] > 200 && counts.get("manual") < Some(&80), "{counts:?}");
}
