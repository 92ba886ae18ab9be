//! Accidents with later work, and what `--apply` does if the operator has chosen nothing.

use itertools::Itertools;

use super::super::{Listings, Planner, has_unarchived_changes};
use super::namespace::Namespace;
use super::{losses, parse, plan_for, select};

const PARTITIONS: &str = "create /w/t/d=1/a; create /w/t/d=2/b; touch /w/t/_SUCCESS; snapshot /w";
const FILES: &str = "put /w/t/a; put /w/t/b; put /w/t/c; snapshot /w";
const DELTA: &str = "create /w/t/d=1/a; create /w/t/_delta_log/0; snapshot /w";
const ICEBERG: &str = "create /w/t/data/a; create /w/t/metadata/1.metadata.json; snapshot /w";

/// `T` stands for the table. `load PATH` appends a file to the table as a Spark job does.
fn run(setup: &str, script: &str) -> Namespace {
    let mut hdfs = Namespace::new(false);
    hdfs.run(setup);
    for command in script.split("; ") {
        let command = command.strip_prefix("load ").map_or(command.to_owned(), |path| {
            let directory = path.rsplit_once('/').unwrap().0;
            format!("create T/_temporary/f; mkdir {directory}; mv T/_temporary/f {path}; rm T/_temporary; touch T/_SUCCESS")
        });
        hdfs.run(&command.replace('T', "/w/t"));
    }
    hdfs
}

fn visible_files(hdfs: &Namespace) -> String {
    let files = hdfs.tree.within("/w/t").filter(|(_, inode)| inode.content.is_some());
    let paths = files.map(|(path, _)| path).filter(|it| !it.contains("/.") && !it.contains("/_"));
    paths.map(|path| &path["/w/t/".len()..]).join(" ")
}

#[tokio::test]
async fn an_exchange_can_be_interrupted_after_any_step() {
    for (setup, script, expected) in [
        (
            PARTITIONS,
            "rm T/d=1; load T/d=1/x; load T/d=3/y; load T/d=1/z",
            "d=1/a d=1/z d=2/b d=3/y",
        ),
        (PARTITIONS, "rm T; load T/d=3/x; load T/d=3/y; load T/d=1/z", "d=1/a d=1/z d=2/b d=3/y"),
        (
            PARTITIONS,
            "chmod 750 T; rm T; load T/d=3/x; load T/d=3/y; load T/d=1/z",
            "d=1/a d=1/z d=2/b d=3/y",
        ),
        (
            PARTITIONS,
            "rm T; load T/d=1/x; pause; load T/d=2/y; rm T/d=2; load T/d=2/z",
            "d=1/a d=2/b",
        ),
        (PARTITIONS, "rm T; put T/d=1/x; wait; put T/d=2/y", "d=1/a d=2/b"),
        (FILES, "rm T; mkdir T; pause; rm T; load T/x; load T/y", "a b c y"),
        (FILES, "rm T; load T/x; pause; rm T; load T/y", "a b c"),
        (FILES, "rm T/a; put T/b; mkdir T/n; mv T/c T/n; put T/x", "a b n/c x"),
        (FILES, "rm T/a; night; put T/b", "a b c"),
        (FILES, "load T/x; append T/x; rm T/a; rm T/b; rm T/c; load T/y", "a b c y"),
        (DELTA, "rm T/d=1/a; create T/d=1/x; create T/_delta_log/1", "d=1/a d=1/x"),
        (DELTA, "rm T; create T/d=1/x; create T/_delta_log/0; pause; create T/d=1/y", "d=1/a"),
        (ICEBERG, "rm T/data/a; create T/data/x", "data/a data/x metadata/1.metadata.json"),
    ] {
        for paths in ["/w", "/w/t", "/w/t/*"] {
            let mut hdfs = run(setup, script);
            let selection = select(&losses(&hdfs, paths).await[0]);
            let plan = plan_for(&hdfs, paths, &selection).await;
            // The files that the expected result lacks are wrong, and so is a new log.
            let is_wrong = |path: &str| !expected.split(' ').contains(&&path["/w/t/".len()..]);
            let exchange = hdfs.exchange(&plan, is_wrong).await;
            plan.placement.steps.iter().for_each(|step| hdfs.perform(step));
            let steps = exchange.phases().concat();
            for done in 0..=steps.len() {
                let mut interrupted = hdfs.clone();
                steps[..done].iter().for_each(|step| interrupted.perform(step));
                let rest = plan_for(&interrupted, paths, &selection).await;
                interrupted.recover(&rest, is_wrong).await;
                assert_eq!(visible_files(&interrupted), expected, "{script}: {paths}, {done}");
            }
        }
    }
}

#[tokio::test]
async fn a_running_job_keeps_its_scratch_directory() {
    let mut hdfs = run(FILES, "rm T; pause; create T/_temporary/x");
    let plan = plan_for(&hdfs, "/w/t", &select(&losses(&hdfs, "/w/t").await[0])).await;
    hdfs.recover(&plan, |_| false).await;
    assert!(hdfs.exists("/w/t/_temporary/x") && hdfs.exists("/w/t/a"));
}

/// Returns the result of `--apply` without a selection.
async fn apply_default(mut hdfs: Namespace, paths: &str, is_exhaustive: bool) -> String {
    let planner =
        Planner { edits: &hdfs, files: &Listings::new(Some(&hdfs)), pattern: &parse(paths) };
    let Some(default) = planner.losses(is_exhaustive).await.unwrap().default else {
        return "no default".to_owned();
    };
    let plan = plan_for(&hdfs, paths, &default).await;
    if plan.placement.needs_choice() {
        return "choice".to_owned();
    }
    plan.placement.steps.iter().for_each(|step| hdfs.perform(step));
    let is_clean = plan.inventory.verdict().is_complete();
    format!("{}: {}", u8::from(!is_clean), visible_files(&hdfs))
}

#[tokio::test]
async fn without_a_choice_only_an_unambiguous_loss_is_recovered() {
    let days = ["night"; 10].join("; ");
    let pointer = "create T/_delta_log/_last_checkpoint";
    for (setup, script, paths, expected) in [
        (PARTITIONS, "rm T/d=1; rm T/d=2; load T/d=3/x", "/w/t/*", "choice"),
        (PARTITIONS, "rm T/d=1; create T/_temporary/0/x", "/w/t/d=1", "0: d=1/a d=2/b"),
        (PARTITIONS, "rm T/d=2; create T/_temporary/0/d=3/x", "/w/t/*", "0: d=1/a d=2/b"),
        (PARTITIONS, "rm T/d=2; create T/_temporary/0/d=2/x", "/w/t/*", "choice"),
        (PARTITIONS, "create T/_temporary/0/d=2/x; rm T/d=2", "/w/t/*", "choice"),
        (PARTITIONS, "rm T/d=1; wait; rm T/d=2", "/w/t/*", "no default"),
        (PARTITIONS, "rm T/d=1; wait; rm T/d=2; rm T", "/w/t", "no default"),
        (PARTITIONS, "load T/all=1/x; rm T/d=1; rm T/d=2", "/w/t", "choice"),
        (PARTITIONS, "load T/d=1/x; load T/d=2/y; rm T/d=1/a; rm T/d=2/y", "/w/t", "choice"),
        (FILES, "mv T/a /w/a", "/w/t", "no default"),
        (FILES, "mv T/c /w/c", "/w/t/c", "0: a b c"),
        (FILES, "rm T/a; mv T/b /w/b", "/w/t/*", "no default"),
        (FILES, "rm T/a; pause; rm T/b", "/w/t/*", "no default"),
        (FILES, "rm T/b; rm T/c", "/w/t/*", "0: a b c"),
        (FILES, "rm T/a; rm T/b", "/w/t/*", "choice"),
        (FILES, "trash T/c; night; put T/x", "/w/t/c", "choice"),
        (FILES, "rm T/c; mkdir T/_impala_insert_staging", "/w/t", "0: a b c"),
        (FILES, "rm T/c; create T/x._COPYING_", "/w/t", "choice"),
        (FILES, "rm T/a; night; mv T/b /w/b", "/w/t/*", "no default"),
        (FILES, "put T/x; rm T/c", "/w/t", "choice"),
        (FILES, "rm T/a; night; rm T/c", "/w/t", "0: b c"),
        (FILES, "trash T/a; truncate T/b; snapshot /w; rm T", "/w/t", "no default"),
        (DELTA, "rm T/d=1/a; create T/d=1/x; create T/_delta_log/1", "/w/t", "0: d=1/a d=1/x"),
        (DELTA, "rm T; create T/d=1/x; create T/_delta_log/0", "/w/t", "choice"),
        (
            ICEBERG,
            "rm T/data/a; create T/data/x",
            "/w/t",
            "0: data/a data/x metadata/1.metadata.json",
        ),
        (FILES, &format!("put T/x; {days}; rm T"), "/w/t", "1: a b c"),
        (FILES, &format!("{days}; create /x; {days}; rm T"), "/w/t", "0: a b c"),
        (FILES, "archive; rm T", "/w/t", "1: a b c"),
        (DELTA, &format!("{pointer}; rm T/d=1/a; {pointer}"), "/w/t", "0: d=1/a"),
    ] {
        for is_exhaustive in [false, true] {
            let result = apply_default(run(setup, script), paths, is_exhaustive).await;
            assert_eq!(result, expected, "{script}: {paths}");
        }
    }
}

#[tokio::test]
async fn a_lagging_archive_matters_only_if_the_paths_have_changed() {
    for (later, expected) in [("rm /w/t/d=2/b", true), ("rm /w/t", true), ("put /w/u/x", false)] {
        let archived = run(PARTITIONS, "rm T/d=1");
        let mut hdfs = archived.clone();
        hdfs.run(later);
        let files = Listings::new(Some(&hdfs));
        let found = has_unarchived_changes(&archived, &files, &parse("/w/t/*")).await;
        assert_eq!(found.unwrap(), expected, "{later}");
    }
}

#[tokio::test]
async fn joined_losses_never_bring_two_versions_back() {
    for (script, is_refused) in [
        ("trash T/a; put T/x; pause; trash T/x; put T/y", true),
        ("trash T; put T/x; pause; trash T/x", true),
        ("trash T/a; put T/x; pause; trash T", true),
        ("put T/x; trash T/a; trash T/b; trash T/c; pause; trash T", true),
        ("put T/merged/x; trash T/a; trash T/b; trash T/c; pause; trash T/merged", true),
        ("put T/x; put T/.a.crc; trash T/a; trash T/.a.crc; pause; trash T/x", true),
        ("put T/d/e; put T/d/x; put T/z; trash T/d/e; trash T/z; pause; trash T/d/x", true),
        ("trash T/b; pause; trash T/a", false),
        ("trash T/a; trash T/b", false),
    ] {
        let hdfs = run(FILES, script);
        let ranges = losses(&hdfs, "/w/t").await.into_iter().flat_map(|row| row.txids).collect();
        let plan = plan_for(&hdfs, "/w/t", &super::Selection::Only(ranges)).await;
        assert_eq!(plan.inventory.second_version(&parse("/w/t")).is_some(), is_refused, "{script}");
    }
}

#[tokio::test]
async fn files_that_the_operator_has_not_seen_stop_a_replacement() {
    for later in ["put T/z", "rm T/y; put T/y", "night; put T/z", "mv /w/f T/z", "append T/y"] {
        let mut hdfs = run(FILES, "put /w/f; rm T/a; put T/x; put T/y");
        let selection = select(&losses(&hdfs, "/w/t").await[0]);
        let listed = plan_for(&hdfs, "/w/t", &selection).await;
        hdfs.run(&later.replace('T', "/w/t").replace("put", "create"));
        let plan = plan_for(&hdfs, "/w/t", &selection).await;
        assert_ne!(plan.placement.newer.list_id(), listed.placement.newer.list_id(), "{later}");
        assert!(plan.placement.newer.exceeds(&listed.placement.newer), "{later}");
    }
}

#[tokio::test]
async fn later_work_does_not_move_into_a_more_open_directory() {
    let hdfs = run(FILES, "rm T; put T/x; chmod 700 T");
    let plan = plan_for(&hdfs, "/w/t", &select(&losses(&hdfs, "/w/t").await[0])).await;
    assert!(!hdfs.exchange(&plan, |_| false).await.impossible.is_empty());
}
