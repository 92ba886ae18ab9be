mod histories;
mod namespace;

use itertools::Itertools;

use self::namespace::Namespace;
use super::{Listings, Pattern, Plan, Removal, Search, plan};
use crate::tools::restore::deleted::copy_jobs::divide;
use crate::types::TxId;

fn choose(hdfs: &Namespace, pattern: &str, only: &[TxId]) -> Vec<Vec<Removal>> {
    let pattern = Pattern::parse(pattern).unwrap();
    let only = only.iter().map(|one| *one..=*one).collect_vec();
    let mut search = Search::new(&pattern, &only);
    if hdfs.edits.iter().rev().try_for_each(|edit| search.observe(edit)).is_continue() {
        search.finish();
    }
    search.choose().candidates
}

async fn plan_for(hdfs: &Namespace, pattern: &str, accident: &[Removal]) -> Plan {
    let pattern = Pattern::parse(pattern).unwrap();
    let snapshots = hdfs.snapshots.keys().cloned().collect_vec();
    plan(hdfs, &Listings::new(hdfs), &snapshots, &pattern, accident).await.unwrap()
}

/// Returns the files that a recovery adds, each with the path that its content had at `mark`, and
/// the paths that the recovery names as missing.
async fn recover(is_hadoop_2: bool, script: &str, pattern: &str) -> String {
    let ((before, after), mut hdfs) =
        (script.split_once("; mark; ").unwrap(), Namespace::new(is_hadoop_2));
    hdfs.run(before);
    let marked = hdfs.tree.clone();
    hdfs.run(after);
    let candidates = choose(&hdfs, pattern, &[]);
    let [accident] = &candidates[..] else { return format!("{} candidates", candidates.len()) };
    let plan = plan_for(&hdfs, pattern, accident).await;
    let unrecovered = hdfs.tree.clone();
    plan.placement.steps.iter().for_each(|step| hdfs.perform(step));
    let new = hdfs
        .tree
        .0
        .iter()
        .filter(|(path, inode)| inode.content.is_some() && !unrecovered.0.contains_key(*path));
    let new = new.map(|(path, inode)| {
        match marked.0.iter().find(|(_, old)| old.content == inode.content) {
            Some((old, _)) if old == path => path.clone(),
            Some((old, _)) => {
                format!("{}={old}", path.replace(&format!("-{}", accident[0].txid), ""))
            }
            None => format!("{path}=stale"),
        }
    });
    new.chain(plan.inventory.losses().map(|(path, _)| format!("lost:{path}"))).join(" ")
}

#[tokio::test]
async fn reported_accidents_are_undone() {
    for (script, pattern, expected) in [
        (
            "create /c/1/h/f; create /c/2/h/f; create /c/2/i; snapshot /c; mark; rm /c/1/h; rm \
             /c/2/h",
            "/c/*",
            "/c/1/h/f /c/2/h/f",
        ),
        ("create /l/11-1; create /l/12-1; snapshot /l; mark; rm /l/12-1", "/l/12-*", "/l/12-1"),
        (
            "create /l/a[1]; create /l/a1; snapshot /l; mark; rm /l/a[1]; rm /l/a1",
            "/l/a[1]",
            "/l/a[1]",
        ),
        (
            "put /d/f; snapshot /d; put /d/f; snapshot /d; mark; create /d/f",
            "/d/f",
            "/d/f.recovered=/d/f",
        ),
        ("put /d/f; snapshot /d; pause; put /d/f; pause; mark; create /d/f", "/d/f", "lost:/d/f"),
        (
            "create /w/t/0; create /w/t/2; mark; create /w/t/.hive-staging_1/0; trash /w/t/0; \
             trash /w/t/2; \
             mv /w/t/.hive-staging_1/0 /w/t/0; rm /w/t/.hive-staging_1",
            "/w/t/*",
            "/w/t.recovered/0=/w/t/0 /w/t.recovered/2=/w/t/2",
        ),
        (
            "create /d/s/s/f; create /d/s/g; archive; mark; mv /d/s /d/old",
            "/d/s",
            "/d/s/g /d/s/s/f",
        ),
        (
            "create /d/t/1; create /d/t/2; create /d/t/3; mkdir /p; snapshot /d; mv /d/t/1 /p; \
             rm /d/t/2; mark; rm /d/t",
            "/d/t",
            "/d/t/3",
        ),
        ("create /d/t/1; snapshot /d; create /d/t/2; mark; rm /d/t", "/d/t", "/d/t/1 lost:/d/t/2"),
        ("create /d/t/1; snapshot /d; archive; mark; rm /d/t", "/d/t", "/d/t/1"),
        (
            "create /d/a; create /d/b; snapshot /d; archive; mark; create /d/a; create /d/b",
            "/d/*",
            "/d.recovered/a=/d/a /d.recovered/b=/d/b",
        ),
        (
            "create /d/a; create /d/b; snapshot /d; mark; create /d/a; rm /d/b",
            "/d/*",
            "2 candidates",
        ),
        (
            "create /d/a; mark; trash /d/a; snapshot /d; create /d/a; trash /d/a",
            "/d/*",
            "2 candidates",
        ),
        (
            "create /d/t/1; snapshot /d; mark; rm /d/t; create /d/t/2; rm /d/t",
            "/d/t",
            "2 candidates",
        ),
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
async fn a_file_does_not_go_back_into_a_directory_that_may_protect_it_less() {
    let mut hdfs = Namespace::new(false);
    hdfs.run("create /s/f; trash /s/f");
    let accident = choose(&hdfs, "/s/f", &[]).remove(0);
    hdfs.run("rm /s; mkdir /s");
    let steps = plan_for(&hdfs, "/s/f", &accident).await.placement.steps;
    assert!(steps.len() == 2 && steps.iter().all(|step| step.to.starts_with("/s.recovered-")));
}

#[tokio::test]
async fn many_partitions_are_copied_by_one_job_that_skips_their_neighbours() {
    let mut hdfs = Namespace::new(false);
    let long = "x".repeat(249);
    hdfs.run(&format!("create /t/0/h0/{long}; create /t/0/h0/zone/f"));
    (0..300).for_each(|day| hdfs.run(&format!("create /t/{day}/h0/f; create /t/{day}/h1/f")));
    hdfs.run("snapshot /t");
    (0..300).for_each(|day| hdfs.delete(&format!("/t/{day}/h0")));
    let plan = plan_for(&hdfs, "/t/*/h0", &choose(&hdfs, "/t/*/h0", &[])[0]).await;
    let sources =
        plan.placement.steps.iter().flat_map(|step| &step.entries).map(|entry| &entry.source);
    let files = sources.filter(|source| !source.status.is_directory());
    for (share, expected) in [
        (usize::MAX, vec![(1, 0), (300, 300), (1, 0)]),
        (200, vec![(1, 0), (200, 200), (100, 100), (1, 0)]),
    ] {
        let jobs = divide(&Listings::new(&hdfs), files.clone(), "/t/mirror", share).await.unwrap();
        let placeholders = |job: &[String]| job.iter().filter(|path| path.ends_with("/h1")).count();
        assert_eq!(
            jobs.iter().map(|job| (job.files.len(), placeholders(&job.placeholders))).collect_vec(),
            expected
        );
    }
}
