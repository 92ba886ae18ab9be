//! Accidents in a small partitioned table that stays in use.

use itertools::{Itertools, iproduct};

use super::namespace::Namespace;
use super::{Loss, Plan, losses, newer, plan_for, select};

fn table_after(script: &str) -> Namespace {
    let mut hdfs = Namespace::new(false);
    hdfs.run("create /d/t/p=1/a; create /d/t/p=1/b; create /d/t/p=2/c; snapshot /d");
    hdfs.run(script);
    hdfs
}

async fn plan_row(hdfs: &Namespace, row: usize) -> Plan {
    plan_for(hdfs, "/d/t", &select(&losses(hdfs, "/d/t").await[row])).await
}

#[tokio::test]
async fn a_copy_stays_recovered_after_an_append_but_not_after_an_overwrite() {
    for (later, is_recovered) in
        [("wait", true), ("truncate /d/t/p=1/a", false), ("put /d/t/p=1/a", false)]
    {
        let mut hdfs = table_after("rm /d/t/p=1");
        hdfs.recover(&plan_row(&hdfs, 0).await, |_| false).await;
        hdfs.run(&format!("{later}; append /d/t/p=1/a"));
        let placement = plan_row(&hdfs, 0).await.placement;
        assert_eq!(placement.recovered == ["/d/t/p=1"], is_recovered, "{later}");
        assert_eq!(placement.waiting.is_empty(), is_recovered, "{later}");
    }
}

#[tokio::test]
async fn an_appended_copy_counts_only_for_its_own_version() {
    let mut hdfs = table_after("rm /d/t/p=1/a; create /d/t/p=1/a; snapshot /d; rm /d/t/p=1/a");
    hdfs.recover(&plan_row(&hdfs, 1).await, |_| false).await;
    hdfs.run("append /d/t/p=1/a");
    assert!(plan_row(&hdfs, 0).await.placement.recovered.is_empty());
    assert_eq!(plan_row(&hdfs, 1).await.placement.recovered, ["/d/t/p=1/a"]);
}

#[tokio::test]
async fn a_file_with_a_lost_name_is_listed_whatever_its_age() {
    let hdfs = table_after("rm /d/t/p=1/b; mv /d/t/p=1/a /d/t/p=1/b");
    assert_eq!(newer(&plan_row(&hdfs, 0).await).collect_vec(), ["/d/t/p=1/b", "/d/t/p=2/c"]);
}

#[tokio::test]
async fn a_move_to_the_trash_and_a_compaction_elsewhere_are_separate_rows() {
    for (script, rows) in [
        ("trash /d/t/p=1/a; create /d/t/p=2/compact; rm /d/t/p=2/c", 2),
        ("create /d/t/p=2/compact; rm /d/t/p=2/c; trash /d/t/p=1/a", 2),
        ("trash /d/t/p=1/a; rm /d/t/p=2/c", 1),
    ] {
        assert_eq!(losses(&table_after(script), "/d/t").await.len(), rows, "{script}");
    }
}

#[tokio::test]
async fn a_table_that_was_renamed_after_the_loss_is_reported() {
    let hdfs = table_after("rm /d/t/p=1; mv /d/t /d/u; create /d/u/p=3/n");
    let inventory = plan_row(&hdfs, 0).await.inventory;
    assert_eq!(inventory.moved_parents().0, [("/d/t".to_owned(), "/d/u")].into());
    assert!(plan_row(&hdfs, 1).await.inventory.moved_parents().0.is_empty());
}

#[tokio::test]
async fn a_partly_recoverable_file_is_counted_with_its_bytes() {
    let amount = losses(&table_after("append /d/t/p=1/a; rm /d/t/p=1"), "/d/t").await[0].amount;
    assert_eq!(
        (amount.recoverable_files, amount.partial_files, amount.recoverable_bytes),
        (1, 1, 2)
    );
}

#[tokio::test]
async fn a_file_that_was_open_at_its_deletion_is_incomplete_even_if_it_seems_empty() {
    for verb in ["create", "touch"] {
        let hdfs = table_after(&format!("{verb} /d/t/f.open; night; snapshot /d; rm /d/t/f.open"));
        let rows = losses(&hdfs, "/d/t").await;
        assert!(rows[0].has_lost_data() && rows[0].amount.missing_paths == 1, "{rows:?}");
    }
}

#[tokio::test]
async fn a_file_that_was_reopened_stays_incomplete_after_its_snapshot_has_expired() {
    let mut hdfs = table_after("create /d/t/f; reopen /d/t/f; night; snapshot /d; rm /d/t/f");
    plan_row(&hdfs, 0).await.placement.steps.iter().for_each(|step| hdfs.perform(step));
    hdfs.snapshots.clone().keys().for_each(|snapshot| hdfs.delete_snapshot(snapshot));
    let rows = losses(&hdfs, "/d/t").await;
    assert!(hdfs.exists("/d/t/f") && rows[0].amount.missing_paths == 1, "{rows:?}");
}

#[tokio::test]
async fn a_file_that_was_opened_long_before_stays_incomplete_after_its_snapshot_has_expired() {
    let days = "night; mkdir /a; night; night; night; night; night; mkdir /b";
    let losses_of_file = ["rm /d/t/p=1/f.open", "rm /d/t/p=1", "rm /d/t/p=1; create /d/t/p=1/x"];
    for (past, loss) in [days, "archive"].into_iter().cartesian_product(losses_of_file) {
        let open = "create /d/t/p=1/f.open; reopen /d/t/p=1/f.open";
        let mut hdfs = table_after(&format!("{open}; {past}; snapshot /d; {loss}"));
        hdfs.recover(&plan_row(&hdfs, 0).await, |_| false).await;
        hdfs.snapshots.clone().keys().for_each(|snapshot| hdfs.delete_snapshot(snapshot));
        let amount = losses(&hdfs, "/d/t").await[0].amount;
        assert_eq!((amount.missing_paths, amount.partial_files), (1, 1), "{past}; {loss}");
    }
}

#[tokio::test]
async fn a_copy_from_an_expired_snapshot_is_complete_only_if_its_file_is_known_to_have_been_closed()
{
    let days = "night; mkdir /a; night; night; night; night; night; mkdir /b";
    let archived = "archive";
    let states =
        [("f", "create /d/t/p=1/f"), ("f.open", "create /d/t/p=1/f.open; reopen /d/t/p=1/f.open")];
    let cases = iproduct!([false, true], states, ["night", days, archived], 0..3);
    for (omits_marks, (name, write), past, loss) in cases {
        let file = format!("rm /d/t/p=1/{name}");
        let loss = [&file, "rm /d/t/p=1", "rm /d/t/p=1; create /d/t/p=1/x"][loss];
        let script = format!("{write}; {past}; snapshot /d; {loss}");
        let mut hdfs = table_after(&script);
        hdfs.omits_marks = omits_marks;
        hdfs.recover(&plan_row(&hdfs, 0).await, |_| false).await;
        hdfs.snapshots.clone().keys().for_each(|snapshot| hdfs.delete_snapshot(snapshot));
        let inventory = plan_row(&hdfs, 0).await.inventory;
        let doubts = inventory.paths_with(|it| it.is_incomplete || it.may_be_incomplete);
        let is_doubted = doubts.into_iter().any(|path| *path == format!("/d/t/p=1/{name}"));
        let is_known_closed = name == "f" && (!omits_marks || past == "night");
        assert_eq!(is_doubted, !is_known_closed, "{omits_marks}: {script}");
        assert!(!is_doubted || !inventory.verdict().is_complete(), "{omits_marks}: {script}");
    }
}

#[tokio::test]
async fn an_unmarked_copy_of_an_open_file_is_doubted_once_whether_its_snapshot_is_older_or_newer() {
    let (snapshot, loss) = ("snapshot /d", "mv /d/t/f.open /d/f.open");
    for (first, second) in [(snapshot, loss), (loss, snapshot)] {
        let open = "create /d/t/f.open; reopen /d/t/f.open";
        let mut hdfs = table_after(&format!("{open}; {first}; {second}; rm /d/f.open"));
        hdfs.omits_marks = true;
        hdfs.recover(&plan_row(&hdfs, 0).await, |_| false).await;
        hdfs.snapshots.clone().keys().for_each(|snapshot| hdfs.delete_snapshot(snapshot));
        let inventory = plan_row(&hdfs, 0).await.inventory;
        let doubts = inventory.paths_with(|it| it.is_incomplete != it.may_be_incomplete);
        assert_eq!(doubts.collect_vec(), ["/d/t/f.open"], "{first}; {second}");
    }
}

#[tokio::test]
async fn a_copy_gets_the_later_modification_time_and_is_recognized_by_it() {
    let mut hdfs = table_after("retime /d/t/p=1/a; read /d/t/p=1/a");
    let modified_ms = hdfs.tree.0["/d/t/p=1/a"].modified_ms;
    hdfs.run("rm /d/t/p=1");
    hdfs.recover(&plan_row(&hdfs, 0).await, |_| false).await;
    assert_eq!(hdfs.tree.0["/d/t/p=1/a"].modified_ms, modified_ms);
    assert_eq!(plan_row(&hdfs, 0).await.placement.recovered, ["/d/t/p=1"]);
}

#[tokio::test]
async fn a_read_is_not_reported_as_a_later_change() {
    for (verb, changed) in [("read", 0), ("retime", 1)] {
        let hdfs = table_after(&format!("mv /d/t/p=1 /p; {verb} /p/a; rm /d/t/p=2"));
        let inventory = plan_row(&hdfs, 0).await.inventory;
        assert_eq!(inventory.paths_with(|source| source.has_later_changes).count(), changed);
    }
}

#[tokio::test]
async fn a_row_says_whether_its_files_are_back() {
    for verb in ["rm", "trash"] {
        let mut hdfs = table_after(&format!("{verb} /d/t/p=1; create /d/t/p=1/x"));
        let plan = plan_row(&hdfs, 0).await;
        let exchange = hdfs.exchange(&plan, |path| path.ends_with('x')).await;
        plan.placement.steps.iter().for_each(|step| hdfs.perform(step));
        assert!(!losses(&hdfs, "/d/t").await[0].is_undone());
        hdfs.finish(&exchange);
        assert_eq!(losses(&hdfs, "/d/t").await.iter().map(Loss::is_undone).collect_vec(), [true]);
    }
}
