//! The archiver repairs, prunes and uploads without an operator.

use std::collections::{BTreeSet, HashMap};
use std::fs::{self, File};
use std::os::unix::fs::PermissionsExt;
use std::process::Command;
use std::sync::{Arc, Mutex};
use std::time::{Duration, SystemTime};

use axum::http::{HeaderMap, Method, StatusCode, Uri};
use bytes::Bytes;
use md5::{Digest, Md5};
use tokio::net::TcpListener;
use tokio::runtime::Runtime;

use super::site::{Site, await_text};
use super::{assert_ended, finalize, restored_ops, written};
use crate::support::quorum::ALL;
use crate::support::{requests, run_to_the_end, unprivileged};

fn segment(first: u64, last: u64) -> String {
    format!("CID-test.12345/timeline-1/edits/{first:020}-{last:020}.zst")
}

fn fsimage(txid: u64) -> String {
    let md5 = hex::encode(Md5::digest(format!("fsimage_{txid:019}")));
    format!("CID-test.12345/timeline-1/images/{txid:020}-{md5}.zst")
}

fn with_three_archived_segments() -> Site {
    let mut site = Site::start();
    (0..3).for_each(|roll| site.quorum.segment(&ALL, 1 + 2 * roll, 2 + 2 * roll));
    site.archive_up_to(6);
    site
}

/// Returns a site whose archive has a directory in the place of the second segment.
fn with_unwritable_segment() -> Site {
    let site = with_three_archived_segments();
    let blocked = site.place().join(segment(3, 4));
    fs::remove_file(&blocked).unwrap();
    fs::create_dir(&blocked).unwrap();
    site
}

#[test]
fn missing_and_damaged_segments_are_copied_again() {
    let mut site = Site::start();
    (0..20).for_each(|roll| site.quorum.segment(&ALL, 1 + 2 * roll, 2 + 2 * roll));
    site.archive_up_to(40);
    let spoil = || {
        fs::remove_file(site.place().join(segment(3, 4))).unwrap();
        fs::write(site.place().join(segment(1, 2)), "rotten").unwrap();
        assert_ended(&site.archive("--verify"), 1, "--repair");
    };
    spoil();
    assert_ended(&site.restore(&["--dry-run"]), 2, "transactions 3 to 40 cannot be restored");
    assert_ended(&site.archive("--repair"), 0, "copied the segment again");
    assert_eq!(restored_ops(&site, &[]), requests::records(1, 40));
    spoil();
    let archiver = site.service("one");
    archiver.await_logged(&segment(1, 2));
    assert_ended(&site.archive("--verify"), 0, "transactions verified: 40");
}

#[test]
fn status_names_an_archiver_that_has_never_completed_a_pass() {
    let mut site = Site::start();
    site.quorum.segment(&ALL, 1, 2);
    let blocked = site.place().join("CID-test.12345");
    fs::write(&blocked, "").unwrap();
    let archiver = site.service("one");
    site.await_status("in the archiver, the backup is not working");
    site.await_status(blocked.to_str().unwrap());
    fs::remove_file(blocked).unwrap();
    archiver.await_logged("archiving has resumed");
    assert!(!site.status().contains("is not working"));
}

#[test]
fn status_names_the_failed_parts_of_an_archiver() {
    let site = with_unwritable_segment();
    *site.namenode.image.lock().unwrap() = Some(4);
    site.archive("--once");
    *site.namenode.image.lock().unwrap() = Some(6);
    fs::create_dir(site.place().join(fsimage(6))).unwrap();
    fs::create_dir(site.config.path().join("one.prom")).unwrap();
    let _archiver = site.service("one");
    site.await_status("the archiving of fsimages is not working: cannot write");
    site.await_status("the export of metrics is not working");
    site.await_status("the check of archived segments is not working");
}

#[test]
fn a_repair_that_cannot_copy_a_segment_fails() {
    let site = with_unwritable_segment();
    assert_ended(&site.archive("--repair"), 2, "the repair is incomplete");
}

#[test]
fn a_repair_fails_if_an_fsimage_is_not_copied_or_damage_remains() {
    let mut site = with_three_archived_segments();
    *site.namenode.image.lock().unwrap() = Some(4);
    let blocked = site.place().join(fsimage(4));
    fs::create_dir(&blocked).unwrap();
    assert_ended(&site.archive("--repair"), 2, "a newer fsimage was not");
    fs::remove_dir(blocked).unwrap();
    (3..20).for_each(|roll| site.quorum.segment(&ALL, 1 + 2 * roll, 2 + 2 * roll));
    site.archive_up_to(40);
    fs::write(site.place().join(segment(1, 2)), "rotten").unwrap();
    site.quorum.purge(3);
    assert_ended(&site.archive("--repair"), 1, "the JournalNodes cannot replace this data");
}

/// Returns a site whose first segment is needed only for fsimages that are two hours old.
fn with_expired_backups() -> Site {
    let site = written();
    site.archive_up_to(5);
    *site.namenode.image.lock().unwrap() = Some(3);
    site.archive_up_to(5);
    let timeline = site.place().join("CID-test.12345/timeline-1");
    for image in fs::read_dir(timeline.join("images")).unwrap() {
        let old = SystemTime::now() - Duration::from_secs(7200);
        File::open(image.unwrap().path()).unwrap().set_modified(old).unwrap();
    }
    site
}

#[test]
fn status_names_an_archiver_that_cannot_delete_old_backups() {
    let site = with_expired_backups();
    let segments = site.place().join(segment(1, 3)).with_file_name("");
    fs::set_permissions(&segments, fs::Permissions::from_mode(0o555)).unwrap();
    let _archiver = site.service_with("one", |mut command| {
        command.args(["--keep", "1h"]);
        unprivileged(command)
    });
    site.await_status("the deletion of old backups is not working");
    site.await_status("Permission denied");
    fs::set_permissions(&segments, fs::Permissions::from_mode(0o755)).unwrap();
}

#[test]
fn a_destination_that_rejects_writes_is_still_pruned() {
    let mut site = with_expired_backups();
    let timeline = site.place().join("CID-test.12345/timeline-1");
    // The next part cannot be written.
    fs::create_dir(timeline.join(format!("open/{:020}-{:020}.zst", 6, 6))).unwrap();
    site.quorum.write(&ALL, 4, 6, 1);
    let once = site.command(["archive", "--to"], &["--once", "--keep", "1h"]);
    assert_ended(&run_to_the_end(once), 2, "cannot write");
    assert_eq!(fs::read_dir(timeline.join("images")).unwrap().count(), 2);
    assert!(!site.place().join(segment(1, 3)).exists());
    assert_eq!(restored_ops(&site, &[]), requests::records(4, 2));
}

type Objects = Arc<Mutex<HashMap<String, Bytes>>>;

/// Answers a `ListObjectsV2` request with a single page.
fn list(objects: &HashMap<String, Bytes>, query: &str) -> String {
    let prefix = query.split('&').find_map(|pair| pair.strip_prefix("prefix="));
    let prefix = prefix.unwrap_or_default().replace("%2F", "/");
    let entries = objects.iter().filter_map(|(path, content)| {
        let name = path.strip_prefix("/locked/")?.strip_prefix(&prefix)?;
        Some(match name.split_once('/').filter(|_| query.contains("delimiter=")) {
            Some((folder, _)) => {
                format!("<CommonPrefixes><Prefix>{prefix}{folder}/</Prefix></CommonPrefixes>")
            }
            None => format!(
                "<Contents><Key>{prefix}{name}</Key><Size>{}</Size>\
                 <LastModified>2026-12-24T09:11:05Z</LastModified></Contents>",
                content.len()
            ),
        })
    });
    format!(
        "<ListBucketResult>{}</ListBucketResult>",
        String::from_iter(BTreeSet::from_iter(entries))
    )
}

/// Starts a stand-in for a bucket with Object Lock, which rejects an upload without a checksum. It
/// also answers a bulk deletion with 404. Returns the command of an archiver.
fn archiver_of_bucket(site: &Site, runtime: &Runtime, objects: Objects) -> Command {
    const REFUSAL: &str = "<Error><Code>InvalidRequest</Code><Message>Content-MD5 OR x-amz-checksum- \
        HTTP header is required for Put Object requests with Object Lock parameters</Message></Error>";
    let serve = move |method: Method, uri: Uri, headers: HeaderMap, content: Bytes| async move {
        let mut objects = objects.lock().unwrap();
        let (status, body) = match method {
            Method::PUT if !headers.contains_key("x-amz-checksum-sha256") => {
                (StatusCode::BAD_REQUEST, REFUSAL.into())
            }
            Method::PUT => {
                (StatusCode::OK, objects.insert(uri.path().into(), content).unwrap_or_default())
            }
            Method::POST => (StatusCode::NOT_FOUND, Bytes::new()),
            Method::DELETE => {
                objects.remove(uri.path());
                (StatusCode::NO_CONTENT, Bytes::new())
            }
            _ if let Some(query) = uri.query() => (StatusCode::OK, list(&objects, query).into()),
            _ => (StatusCode::OK, objects[uri.path()].clone()),
        };
        (status, [("etag", "1"), ("last-modified", "Thu, 24 Dec 2026 09:11:05 GMT")], body)
    };
    let listener = runtime.block_on(TcpListener::bind("127.0.0.1:0")).unwrap();
    let mut command = site.config.command();
    command.args(["archive", "--to", "s3://locked/hdfs"]);
    command.env("AWS_ENDPOINT_URL", format!("http://{}", listener.local_addr().unwrap()));
    command.env("AWS_ACCESS_KEY_ID", "a").env("AWS_SECRET_ACCESS_KEY", "b");
    command.env("NO_PROXY", "127.0.0.1");
    runtime.spawn(axum::serve(listener, axum::Router::new().fallback(serve)).into_future());
    command
}

#[test]
fn a_bucket_with_object_lock_gets_checksums() {
    let (site, runtime) = (written(), Runtime::new().unwrap());
    let mut command = archiver_of_bucket(&site, &runtime, Objects::default());
    command.arg("--once");
    assert_ended(&run_to_the_end(command), 0, "archived up to transaction");
}

#[test]
fn objects_are_deleted_from_a_server_that_lacks_bulk_deletion() {
    let (mut site, runtime, objects) = (written(), Runtime::new().unwrap(), Objects::default());
    let command = archiver_of_bucket(&site, &runtime, Arc::clone(&objects));
    let _archiver = site.service_with("one", |_| command);
    let has_part =
        || objects.lock().unwrap().keys().any(|name| name.contains("/open/")).to_string();
    await_text("true", has_part);
    finalize(&mut site, 4, 5);
    await_text("false", has_part);
}
