mod histories;
mod later_work;
mod many_moves;
mod moments;
mod namespace;
mod newer_files;
mod partitions;
mod reports;

use itertools::Itertools;

use self::namespace::Namespace;
use super::{Listings, Loss, Pattern, Plan, Planner, Selection, select};
use crate::restore::deleted::copy_jobs::divide;

fn parse(paths: &str) -> Pattern {
    Pattern::parse(&paths.split(' ').map(str::to_owned).collect_vec()).unwrap()
}

async fn losses(hdfs: &Namespace, paths: &str) -> Vec<Loss> {
    let planner =
        Planner { edits: hdfs, files: &Listings::new(Some(hdfs)), pattern: &parse(paths) };
    planner.losses(false).await.unwrap().rows
}

async fn plan_for(hdfs: &Namespace, paths: &str, selection: &Selection) -> Plan {
    let planner =
        Planner { edits: hdfs, files: &Listings::new(Some(hdfs)), pattern: &parse(paths) };
    planner.plan(selection, "0").await.unwrap()
}

/// Returns the files that a recovery adds, the paths that it names as missing, and the newer
/// files. Each added file must have the content that it had at `mark`.
async fn recover(is_hadoop_2: bool, script: &str, paths: &str) -> String {
    let (before, after) = script.split_once("; mark; ").unwrap();
    let mut hdfs = Namespace::new(is_hadoop_2);
    hdfs.run(before);
    let marked = hdfs.tree.clone();
    hdfs.run(after);
    let rows = losses(&hdfs, paths).await;
    let [loss] = &rows[..] else { return format!("{} losses", rows.len()) };
    let plan = plan_for(&hdfs, paths, &select(loss)).await;
    let unrecovered = hdfs.clone();
    plan.placement.steps.iter().for_each(|step| hdfs.perform(step));
    let files = hdfs.tree.0.iter().filter(|(_, inode)| inode.content.is_some());
    let added = files.filter(|(path, _)| !unrecovered.exists(path)).map(|(path, inode)| {
        let old = marked.0.get(&path.replace("/.recovered-0", ""));
        assert_eq!(old.map(|old| &old.content), Some(&inode.content), "{script}: {path}");
        path.replace(".recovered-0", "~")
    });
    let lost = plan.inventory.losses().map(|(path, _)| format!("lost:{path}"));
    added.chain(lost).chain(newer(&plan).map(|path| format!("new:{path}"))).join(" ")
}

fn newer(plan: &Plan) -> impl Iterator<Item = &String> {
    plan.placement.newer.files.iter().map(|file| &file.path).sorted()
}

#[tokio::test]
async fn the_accidents_of_jobs_are_undone_without_a_mixture() {
    let setup = "create /w/n/e; touch /w/n/_SUCCESS; create /w/t/d=1/a; create /w/t/d=2/b; \
                 touch /w/t/_SUCCESS; create /w/u/c; snapshot /w";
    let append = "create /w/n/_temporary/f; mv /w/n/_temporary/f /w/n/f; rm /w/n/_temporary; \
                  touch /w/n/_SUCCESS";
    for (accident, paths, expected) in [
        ("rm /w/u/c; create /w/u/x", &["/w/u", "/w/u/*", "/w"][..], "/w/u/~/c new:/w/u/x"),
        (
            "create /w/t/d=1/x; rm /w/t/d=1/a; rm /w/t/d=2/b",
            &["/w/t", "/w/*"],
            "/w/t/d=1/~/a /w/t/d=2/~/b new:/w/t/d=1/x",
        ),
        (
            "create /w/t/.spark-staging-1/d=1/x; create /w/t/.spark-staging-1/d=3/y; \
             mv /w/t/.spark-staging-1/d=3 /w/t/d=3; rm /w/t/d=1; \
             mv /w/t/.spark-staging-1/d=1 /w/t/d=1; rm /w/t/.spark-staging-1",
            &["/w/t"],
            "/w/t/~/d=1/a new:/w/t/d=1/x new:/w/t/d=2/b new:/w/t/d=3/y",
        ),
        ("rm /w/u/c; mv /w/n/e /w/u/e", &["/w"], "/w/u/~/c new:/w/u/e"),
        ("rm /w/t/d=2; create /w/t/d=2/x", &["/w/t", "/w/t/d=2"], "/w/t/~/d=2/b new:/w/t/d=2/x"),
        ("rm /w/t/d=2; create /w/t/d=3/x", &["/w/t", "/w"], "/w/t/~/d=2/b new:/w/t/d=3/x"),
        ("rm /w/t/d=1", &["/w/t"], "/w/t/~/d=1/a new:/w/t/d=2/b"),
        ("rm /w/t/d=1; create /w/t/d=3/x", &["/w/t/d=1"], "/w/t/d=1/a"),
        ("rm /w/t/d=2; create /w/t/d=1/x", &["/w/t"], "/w/t/d=2/b"),
        ("rm /w/t/d=2; create /w/t/_temporary/d=2/x", &["/w/t", "/w/t/d=2"], "/w/t/~/d=2/b"),
        ("rm /w/u; mkdir /w/u; night; rm /w/u", &["/w/u", "/w"], "/w/u/c"),
        ("rm /w/u; mkdir /w/u; snapshot /w; rm /w/u; mkdir /w/u", &["/w/u"], "/w/~/u/c"),
        ("create /w/u/_temporary/x; rm /w/u", &["/w/u", "/w/u/*"], "/w/u/c"),
        ("create /w/u/_log/x; rm /w/u", &["/w/u"], "/w/u/c lost:/w/u/_log/x"),
        ("rm /w/u; create /w/u/x; create /w/new/y", &["/w"], "/w/~/u/c new:/w/new/y new:/w/u/x"),
        ("create /w/merged/y; rm /w/u", &["/w"], "/w/~/u/c new:/w/merged/y"),
        ("trash /w/u/c; trash /w/u", &["/w/u"], "/w/u/c"),
        ("rm /w/t/d=1; rm /w/t/d=2", &["/w/*", "/w/t/d=1 /w/t/d=2"], "/w/t/d=1/a /w/t/d=2/b"),
        ("rm /w/t/_SUCCESS", &["/w/t"], "/w/t/_SUCCESS"),
        ("mv /w/u /w/v", &["/w/u", "/w/*"], "/w/u/c"),
        ("rm /w/t/d=2; create /w/t/batch/x", &["/w/t", "/w/t/*"], "/w/t/~/d=2/b new:/w/t/batch/x"),
    ] {
        for (paths, is_hadoop_2) in paths.iter().cartesian_product([false, true]) {
            let script = format!("{setup}; mark; {accident}; {append}");
            assert_eq!(recover(is_hadoop_2, &script, paths).await, expected, "{accident}: {paths}");
        }
    }
}

#[tokio::test]
async fn reported_accidents_are_undone() {
    for (script, pattern, expected) in [
        (
            "create /t/a; create /t/c; create /t/_log; snapshot /t; mark; rm /t/a; rm /t/_log",
            "/t",
            "/t/~/_log /t/~/a new:/t/c",
        ),
        (
            "create /c/2/i; create /c/1/h/f; create /c/2/h/f; snapshot /c; mark; rm /c/1/h; rm \
             /c/2/h",
            "/c/*",
            "/c/1/h/f /c/2/h/f",
        ),
        ("snapshot /; create /t/a; create /t/b; night; mark; trash /t/a", "/t", "/t/~/a new:/t/b"),
        ("create /l/a[1]; create /l/a1; mark; trash /l", "/l/a[1]", "/l/a[1]"),
        (
            "create /t/a; create /t/_new/b; mark; trash /t/a; mv /t/_new/b /t/b",
            "/t",
            "/t/~/a new:/t/b",
        ),
        ("create /l/11-1; create /l/12-1; snapshot /l; mark; rm /l/12-1", "/l/12-*", "/l/12-1"),
        (
            "create /l/a[1]; create /l/a1; snapshot /l; mark; rm /l/a[1]; rm /l/a1",
            "/l/a[1]",
            "/l/a[1]",
        ),
        (
            "put /d/f; snapshot /d; put /d/f; snapshot /d; night; mark; create /d/f",
            "/d/f",
            "/d/~/f new:/d/f",
        ),
        ("put /d/f; snapshot /d; pause; put /d/f; night; mark; create /d/f", "/d/f", "lost:/d/f"),
        (
            "create /w/t/0; create /w/t/2; mark; create /w/t/.hive-staging_1/0; trash /w/t/0; \
             trash /w/t/2; mv /w/t/.hive-staging_1/0 /w/t/0; rm /w/t/.hive-staging_1",
            "/w/t/*",
            "/w/t/~/0 /w/t/~/2 new:/w/t/0",
        ),
        (
            "create /d/s/s/f; create /d/s/g; archive; mark; mv /d/s /d/old",
            "/d/s",
            "/d/s/g /d/s/s/f",
        ),
        (
            "create /d/t/1; create /d/t/2; create /d/t/3; mkdir /p; snapshot /d; mv /d/t/1 /p; \
             rm /d/t/2; night; mark; rm /d/t",
            "/d/t",
            "/d/t/3",
        ),
        ("create /d/t/1; snapshot /d; create /d/t/2; mark; rm /d/t", "/d/t", "/d/t/1 lost:/d/t/2"),
        ("create /d/t/1; snapshot /d; archive; mark; rm /d/t", "/d/t", "/d/t/1"),
        (
            "create /d/a; create /d/b; snapshot /d; archive; mark; create /d/a; create /d/b",
            "/d/*",
            "/d/~/a /d/~/b new:/d/a new:/d/b",
        ),
        ("create /d/a; create /d/b; snapshot /d; mark; create /d/a; rm /d/b", "/d/*", "2 losses"),
        ("create /d/a; mark; trash /d/a; snapshot /d; create /d/a; trash /d/a", "/d/*", "2 losses"),
        ("create /d/t/1; snapshot /d; mark; rm /d/t; create /d/t/2; rm /d/t", "/d/t", "2 losses"),
    ] {
        for is_hadoop_2 in [false, true] {
            assert_eq!(
                recover(is_hadoop_2, script, pattern).await,
                expected,
                "{is_hadoop_2}: {script}"
            );
        }
    }
}

#[tokio::test]
async fn the_loss_of_a_recovered_copy_points_to_the_snapshot() {
    let mut hdfs = Namespace::new(false);
    hdfs.run("create /d/f; snapshot /d; rm /d/f");
    let plan = plan_for(&hdfs, "/d", &select(&losses(&hdfs, "/d").await[0])).await;
    hdfs.perform(&plan.placement.steps[0]);
    hdfs.run("rm /d/f");
    let plan = plan_for(&hdfs, "/d", &select(&losses(&hdfs, "/d").await[1])).await;
    assert_eq!(plan.inventory.items.0["/d/f"].remains.as_deref(), Some("/d/.snapshot/s4/f"));
}

#[tokio::test]
async fn a_table_that_a_job_has_published_by_renaming_it_stays() {
    let mut hdfs = Namespace::new(false);
    hdfs.run("create /w/stage/a; create /w/stage/b; snapshot /w");
    let txid = hdfs.txid;
    hdfs.run("rm /w/stage/a; mv /w/stage /w/final");
    let plan = plan_for(&hdfs, "/w/stage", &Selection::Moment(txid)).await;
    plan.placement.steps.iter().for_each(|step| hdfs.perform(step));
    assert!(hdfs.exists("/w/final/b") && hdfs.exists("/w/stage/a"));
}

#[tokio::test]
async fn later_work_on_other_partitions_and_tables_stays() {
    let mut hdfs = Namespace::new(false);
    hdfs.run("create /w/t/d=1/a; create /w/t/d=2/b; create /w/in/f; mkdir /w/u; snapshot /w");
    hdfs.run("rm /w/t/d=1");
    let txid = hdfs.txid;
    hdfs.run("create /w/t/d=1/x; rm /w/t/d=2; create /w/t/d=2/y; mv /w/in/f /w/u; rm /w/in");
    let plan = plan_for(&hdfs, "/w", &Selection::Only(vec![txid..=txid])).await;
    assert_eq!(newer(&plan).collect_vec(), ["/w/t/d=1/x", "/w/t/d=2/y"]);
    let plan = plan_for(&hdfs, "/w", &Selection::Moment(txid)).await;
    hdfs.recover(&plan, |_| false).await;
    assert!(hdfs.exists("/w/u/f") && hdfs.exists("/w/in/f"));
}

#[tokio::test]
async fn a_file_does_not_go_back_into_a_directory_that_may_protect_it_less() {
    let mut hdfs = Namespace::new(false);
    hdfs.run("create /s/f; trash /s/f");
    let accident = select(&losses(&hdfs, "/s/f").await[0]);
    hdfs.run("rm /s; create /s/other");
    let steps = plan_for(&hdfs, "/s/f", &accident).await.placement.steps;
    assert!(steps.len() == 3 && steps.iter().all(|step| step.to.starts_with("/.recovered-")));
}

#[tokio::test]
async fn many_partitions_are_copied_by_one_job_that_skips_their_neighbours() {
    let mut hdfs = Namespace::new(false);
    let long = "x".repeat(249);
    hdfs.run(&format!("create /t/0/h0/{long}; create /t/0/h0/zone/f"));
    (0..300).for_each(|day| hdfs.run(&format!("create /t/{day}/h0/f; create /t/{day}/h1/f")));
    hdfs.run("snapshot /t");
    (0..300).for_each(|day| hdfs.delete(&format!("/t/{day}/h0")));
    let plan = plan_for(&hdfs, "/t/*/h0", &select(&losses(&hdfs, "/t/*/h0").await[0])).await;
    let sources =
        plan.placement.steps.iter().flat_map(|step| &step.entries).map(|entry| &entry.source);
    let files = sources.filter(|source| !source.status.is_directory());
    for (share, expected) in [
        (usize::MAX, vec![(1, 0), (300, 300), (1, 0)]),
        (200, vec![(1, 0), (200, 200), (100, 100), (1, 0)]),
    ] {
        let jobs =
            divide(&Listings::new(Some(&hdfs)), files.clone(), "/t/mirror", share).await.unwrap();
        let placeholders = |job: &[String]| job.iter().filter(|path| path.ends_with("/h1")).count();
        assert_eq!(
            jobs.iter().map(|job| (job.files.len(), placeholders(&job.placeholders))).collect_vec(),
            expected
        );
    }
}

#[tokio::test]
async fn moves_into_many_directories_are_decided_without_a_replay_for_each() {
    let each = |command: fn(usize) -> String| (0..150).map(command).join("; ");
    let mut hdfs = Namespace::new(true);
    hdfs.run(&each(|n| format!("mkdir /w/d{n}; create /w/in/f{n}")));
    hdfs.run("archive; snapshot /w");
    hdfs.run(&each(|n| format!("mv /w/in/f{n} /w/d{n}")));
    let (files, pattern) = (Listings::new(Some(&hdfs)), parse("/w"));
    let snapshots = files.snapshots(&[]).await.unwrap();
    let history = super::History::replay(&hdfs.edits, &Default::default());
    let mut surveyor = super::Surveyor::new(&files, &pattern, history, &snapshots, true);
    assert_eq!(super::renames::find_moves_inside(&mut surveyor).await.unwrap().len(), 150);
}
