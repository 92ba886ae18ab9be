//! The work of the planner must grow linearly with the number of moves.

use itertools::Itertools;
use rand::seq::IndexedRandom;
use rand::{Rng, SeedableRng};
use rand_chacha::ChaCha8Rng;

use super::super::{Listings, Planner, select};
use super::namespace::Namespace;
use super::{losses, parse};
use crate::archive::is_within;

/// The commands before and after the start of the archive, for a number of files or moves.
type Workload = fn(usize) -> [String; 2];

fn each(count: usize, command: impl Fn(usize) -> String) -> String {
    (0..count).map(command).join("; ")
}

/// Moves all entries of `/w/0` through the directories `/w/1` to `/w/{hops}`.
fn hops(count: usize, hops: usize, file: &str) -> [String; 2] {
    let directories = each(hops + 1, |hop| format!("mkdir /w/{hop}"));
    let files = each(count, |n| format!("create /w/0/e{n}{file}"));
    let moves = each(hops, |hop| each(count, |n| format!("mv /w/{hop}/e{n} /w/{}", hop + 1)));
    [format!("{directories}; {files}"), format!("{moves}; trash /w/{hops}")]
}

/// Moves directories into random other directories.
fn shuffle(count: usize) -> [String; 2] {
    let setup = each(count, |n| format!("create /w/0/d{n}/f{n}"));
    let mut hdfs = Namespace::new(true);
    hdfs.run(&setup);
    let random = &mut ChaCha8Rng::seed_from_u64(1);
    let mut moves = Vec::new();
    while moves.len() < count {
        let directories = hdfs.tree.within("/w/0").filter(|(_, it)| it.content.is_none());
        let directories = directories.map(|(path, _)| path.clone()).collect_vec();
        let from = &directories[random.random_range(1..directories.len())];
        let to = directories.choose(random).unwrap();
        let name = from.rsplit('/').next().unwrap();
        if !is_within(to, from) && !hdfs.exists(&format!("{to}/{name}")) {
            hdfs.rename(from, to);
            moves.push(format!("mv {from} {to}"));
        }
    }
    [setup, format!("{}; trash /w/0", moves.join("; "))]
}

const WORKLOADS: [(&str, Workload); 10] = [
    ("files move twice", |count| hops(count, 2, "")),
    ("files move five times", |count| hops(count, 5, "")),
    ("directories move three times", |count| hops(count, 3, "/f")),
    ("one file moves through many directories", |count| hops(1, count, "")),
    ("a full directory is renamed many times", |count| {
        let renames = each(count, |n| format!("mv /w/{n} /w/{}", n + 1));
        [each(count, |n| format!("create /w/0/e{n}")), format!("{renames}; trash /w/{count}")]
    }),
    ("a directory is renamed many times after its files were deleted", |count| {
        let deletions = each(count, |n| format!("trash /w/0/e{n}"));
        let renames = each(count, |n| format!("mv /w/{n} /w/{}", n + 1));
        [each(count, |n| format!("create /w/0/e{n}")), format!("{deletions}; {renames}")]
    }),
    ("files move into directories of their own, and those move too", |count| {
        let setup = each(count, |n| format!("create /w/0/e{n}; mkdir /w/1/d{n}; mkdir /w/2/p{n}"));
        let moves = each(count, |n| format!("mv /w/0/e{n} /w/1/d{n}; mv /w/1/d{n} /w/2/p{n}"));
        [setup, format!("{moves}; trash /w/2")]
    }),
    ("files move up to their grandparent", |count| {
        let moves = each(count, |n| format!("mv /w/0/a/e{n} /w/0; mv /w/0/e{n} /w"));
        [
            each(count, |n| format!("create /w/0/a/e{n}; create /w/0/a/k")),
            format!("{moves}; trash /w/0"),
        ]
    }),
    ("each directory passes through the next one", |count| {
        let setup = each(count + 1, |n| format!("create /w/0/m{n}/f; mkdir /w/1/p{n}"));
        let moves =
            each(count, |n| format!("mv /w/0/m{n} /w/0/m{0}/x; mv /w/0/m{0}/x /w/1/p{n}", n + 1));
        [setup, format!("{moves}; trash /w/1")]
    }),
    ("directories move at random", shuffle),
];

/// Lists the losses and plans the last one. Returns the number of lookups.
async fn count_work(workload: Workload, count: usize, has_snapshot: bool) -> usize {
    let [before, after] = workload(count);
    let mut hdfs = Namespace::new(true);
    hdfs.run(&format!("{before}; archive"));
    if has_snapshot {
        hdfs.run("snapshot /w");
    }
    hdfs.run(&after);
    let files = &Listings::new(Some(&hdfs));
    let planner = Planner { edits: &hdfs, files, pattern: &parse("/w") };
    let rows = planner.losses(false).await.unwrap().rows;
    let plan = planner.plan(&select(rows.last().unwrap()), "0").await.unwrap();
    let amount = plan.inventory.verdict();
    assert!(!has_snapshot || amount.is_complete() && amount.has_data(), "{after}: {amount:?}");
    files.count_lookups()
}

#[tokio::test]
async fn four_times_the_moves_take_about_four_times_the_work() {
    for ((name, workload), has_snapshot) in WORKLOADS.into_iter().cartesian_product([false, true]) {
        let few = count_work(workload, 25, has_snapshot).await;
        let many = count_work(workload, 100, has_snapshot).await;
        assert!(many <= 7 * few, "{name}, {has_snapshot}: {few} and {many} lookups");
    }
}

#[tokio::test]
async fn a_second_rename_does_not_join_the_row_of_the_first() {
    let mut hdfs = Namespace::new(true);
    hdfs.run("create /w/a/f; create /w/b/f; archive; mv /w/a /w/a1; mv /w/b /w/b1; mv /w/a1 /w/a2");
    let rows = losses(&hdfs, "/w/*").await;
    let paths = rows.iter().map(|row| row.operations.iter().map(|it| &it.path).join(" "));
    assert_eq!(paths.collect_vec(), ["/w/a1"]);
}

#[tokio::test]
async fn an_overwritten_file_is_lost_even_if_its_successor_is_renamed_again() {
    let mut hdfs = Namespace::new(false);
    hdfs.run("create /w/a; create /w/b; snapshot /w; archive; replace /w/a /w/b; mv /w/b /w/c");
    let rows = losses(&hdfs, "/w").await;
    let lost = rows.iter().filter(|row| row.has_lost_data()).flat_map(|row| &row.operations);
    assert_eq!(lost.map(|it| it.path.as_str()).collect_vec(), ["/w/b"]);
}
