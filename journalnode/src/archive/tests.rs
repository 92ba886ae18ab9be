//! An archive as an archiver writes it, and what is made of it.

use std::fs;
use std::path::Path;

use hadoop_common::tools::time::now_ms;
use md5::{Digest, Md5};

use super::catalog::{Image, Piece};
use super::edits::PieceWriter;
use super::namespace::Namespace;
use super::reservation;
use super::restorer::{Restored, Restorer, Target};
use super::store::Store;
use crate::editlog::{encode_header, encode_op, verify};
use crate::types::{LayoutVersion, TxId};

const SECOND: i64 = 1000;

/// An archive in a directory that the test deletes.
struct Archive {
    directory: tempfile::TempDir,
    timeline: Store,
}

impl Archive {
    async fn new() -> Self {
        let directory = tempfile::tempdir().unwrap();
        let store = Store::open(directory.path().to_str().unwrap()).unwrap();
        Self { timeline: store.folder("CID-a.7").folder("timeline-1000"), directory }
    }

    async fn add_image(&self, txid: i64, content: &[u8]) {
        let image = Image {
            txid: TxId(txid),
            md5: hex::encode(Md5::digest(content)),
            bytes: content.len() as u64,
            written_ms: 0,
        };
        let mut upload = self.timeline.upload(&image.name()).unwrap();
        upload.write(content).await.unwrap();
        upload.finish().await.unwrap();
        let namespace = Namespace {
            namespace_id: 7,
            cluster_id: "CID-a".to_owned(),
            block_pool_id: "BP-1".to_owned(),
            layout_version: -67,
            ..Namespace::default()
        };
        let namespace = serde_json::to_vec(&namespace).unwrap();
        self.timeline.put(&image.description(), namespace).await.unwrap();
    }

    /// Adds edits of one deletion each second, so that the time tells the transaction.
    async fn add_edits(&self, first: i64, last: i64, is_finished: bool) {
        let piece =
            Piece { first: TxId(first), last: TxId(last), is_finished, bytes: 0, written_ms: 0 };
        let layout_version = LayoutVersion::CURRENT;
        let mut writer = PieceWriter::begin(&self.timeline, &piece, layout_version).await.unwrap();
        for txid in first..=last {
            writer.add(&deletion(txid)).await.unwrap();
        }
        writer.finish().await.unwrap();
    }

    async fn restorer(&self) -> Restorer {
        let store = Store::open(self.directory.path().to_str().unwrap()).unwrap();
        Restorer::open(&store, None).await.unwrap()
    }

    async fn whole() -> Self {
        let archive = Self::new().await;
        archive.add_image(10, b"ten").await;
        archive.add_edits(11, 20, true).await;
        archive.add_edits(21, 30, true).await;
        archive.add_image(30, b"thirty").await;
        archive.add_edits(31, 33, false).await;
        archive.add_edits(34, 36, false).await;
        archive
    }
}

fn deletion(txid: i64) -> Vec<u8> {
    let path = format!("/d/{txid}");
    let length = (path.len() as u16).to_be_bytes();
    let body = [&length, path.as_bytes(), &(txid * SECOND).to_be_bytes(), &[0; 21][..]].concat();
    encode_op(2, TxId(txid), &body)
}

/// Returns the ranges of the edits in a NameNode's directory, each checked as a peer's segment is.
fn edits(directory: &Path) -> Vec<(i64, i64)> {
    let mut found: Vec<_> = fs::read_dir(directory.join("current"))
        .unwrap()
        .filter_map(|entry| {
            let name = entry.unwrap().file_name().into_string().unwrap();
            let (first, last) = name.strip_prefix("edits_")?.split_once('-')?;
            let (first, last) = (first.parse().unwrap(), last.parse().unwrap());
            let content = fs::read(directory.join("current").join(&name)).unwrap();
            verify(content.as_slice(), TxId(first), TxId(last)).unwrap();
            Some((first, last))
        })
        .collect();
    found.sort_unstable();
    found
}

#[tokio::test]
async fn a_directory_holds_the_namespace_of_the_moment_and_no_more() {
    let archive = Archive::whole().await;
    let restorer = archive.restorer().await;
    for (target, image, expected) in [
        (Target::Newest, "fsimage_0000000000000000030", vec![(31, 33), (34, 36), (37, 41)]),
        (
            Target::Transaction(TxId(25)),
            "fsimage_0000000000000000010",
            vec![(11, 20), (21, 25), (26, 30)],
        ),
        (Target::Transaction(TxId(30)), "fsimage_0000000000000000030", vec![(31, 35)]),
        (Target::Time(22_500), "fsimage_0000000000000000010", vec![(11, 20), (21, 22), (23, 27)]),
        (Target::Time(33_000), "fsimage_0000000000000000030", vec![(31, 33), (34, 38)]),
    ] {
        let directory = tempfile::tempdir().unwrap();
        restorer.restore(target, None, directory.path()).await.unwrap();
        assert_eq!(edits(directory.path()), expected, "{target:?}");
        let current = directory.path().join("current");
        assert!(current.join(image).exists(), "{target:?}");
        let sum = fs::read_to_string(current.join(format!("{image}.md5"))).unwrap();
        assert!(sum.ends_with(&format!(" *{image}\n")), "{sum}");
        let seen: i64 =
            fs::read_to_string(current.join("seen_txid")).unwrap().trim().parse().unwrap();
        assert_eq!(seen, expected.last().unwrap().1);
        let version = fs::read_to_string(current.join("VERSION")).unwrap();
        for line in
            ["namespaceID=7", "clusterID=CID-a", "storageType=NAME_NODE", "blockpoolID=BP-1"]
        {
            assert!(version.lines().any(|one| one == line), "{version}");
        }
    }
}

#[tokio::test]
async fn a_namespace_is_never_overwritten_and_an_interrupted_restore_is_repeated() {
    let archive = Archive::whole().await;
    let restorer = archive.restorer().await;
    let directory = tempfile::tempdir().unwrap();
    fs::create_dir(directory.path().join("restoring")).unwrap();
    fs::write(directory.path().join("restoring/seen_txid"), "half").unwrap();
    restorer.restore(Target::Newest, None, directory.path()).await.unwrap();
    let again = restorer.restore(Target::Newest, None, directory.path()).await.unwrap_err();
    assert!(again.to_string().contains("move it aside"), "{again}");
    let taken = directory.path().join("current/VERSION");
    let refused = restorer.restore(Target::Newest, None, &taken).await.unwrap_err();
    let reason = format!("cannot restore to {}: Not a directory (os error 20)", taken.display());
    assert_eq!(format!("{refused:#}"), reason);
}

#[tokio::test]
async fn damage_and_gaps_are_found() {
    let archive = Archive::whole().await;
    let whole = archive.restorer().await.verify().await.unwrap();
    assert_eq!((whole.txns, whole.problems), (26, vec![]));
    let piece = "edits/00000000000000000021-00000000000000000030.zst";
    let path = archive.directory.path().join("CID-a.7/timeline-1000").join(piece);
    let mut content = fs::read(&path).unwrap();
    let middle = content.len() / 2;
    content[middle] ^= 1;
    fs::write(&path, content).unwrap();
    let problems = archive.restorer().await.verify().await.unwrap().problems;
    assert!(matches!(&problems[..], [only] if only.contains(piece)), "{problems:?}");
    let directory = tempfile::tempdir().unwrap();
    let restorer = archive.restorer().await;
    assert!(restorer.restore(Target::Transaction(TxId(29)), None, directory.path()).await.is_err());
    assert!(!directory.path().join("current").exists(), "half of it is nothing");
    restorer.restore(Target::Newest, None, directory.path()).await.unwrap();
    fs::remove_file(path).unwrap();
    let problems = archive.restorer().await.verify().await.unwrap().problems;
    assert!(matches!(&problems[..], [only] if only.contains("21 to 29 cannot be")), "{problems:?}");
}

async fn restored(restorer: &Restorer, target: Target) -> Result<Restored, String> {
    let directory = tempfile::tempdir().unwrap();
    restorer.restore(target, None, directory.path()).await.map_err(|error| format!("{error:#}"))
}

#[tokio::test]
async fn a_time_is_restored_exactly_or_refused() {
    let archive = Archive::whole().await;
    archive.add_image(50, b"fifty").await;
    archive.add_edits(51, 60, true).await;
    // A `chmod` has no time.
    let piece =
        Piece { first: TxId(61), last: TxId(61), is_finished: false, bytes: 0, written_ms: 0 };
    let mut writer =
        PieceWriter::begin(&archive.timeline, &piece, LayoutVersion::CURRENT).await.unwrap();
    writer.add(&encode_op(7, TxId(61), b"")).await.unwrap();
    writer.finish().await.unwrap();
    let restorer = archive.restorer().await;
    for (at_ms, last) in [(11_000, 11), (36_000, 36), (55_500, 55), (70_000, 60), (now_ms(), 61)] {
        assert_eq!(restored(&restorer, Target::Time(at_ms)).await.unwrap().last, TxId(last));
    }
    for (at_ms, text) in [(5_000, "begins after"), (45_000, "--to-txid 36"), (u64::MAX, "future")] {
        let refused = restored(&restorer, Target::Time(at_ms)).await.unwrap_err();
        assert!(refused.contains(text), "{refused}");
    }
}

#[tokio::test]
async fn a_time_after_a_restore_is_of_the_new_timeline_even_before_that_is_archived() {
    let mut archive = Archive::whole().await;
    let store = Store::open(archive.directory.path().to_str().unwrap()).unwrap();
    archive.timeline = store.folder("CID-a.7").folder("timeline-1001");
    archive.add_image(10, b"ten").await;
    archive.add_edits(11, 20, true).await;
    let layout = LayoutVersion::CURRENT;
    let (content, last) = reservation::segment(TxId(21), layout, 50_500);
    let piece = Piece { first: TxId(21), last, is_finished: true, bytes: 0, written_ms: 0 };
    let mut writer = PieceWriter::begin(&archive.timeline, &piece, layout).await.unwrap();
    writer.add(&content[encode_header(layout).len()..]).await.unwrap();
    writer.finish().await.unwrap();
    let restorer = archive.restorer().await;
    for (at_ms, expected) in [(15_000, (1000, 15)), (50_000, (1000, 36)), (51_000, (1001, 25))] {
        let found = restored(&restorer, Target::Time(at_ms)).await.unwrap();
        assert_eq!((found.timeline, found.last.0), expected, "{at_ms}");
    }
}

#[tokio::test]
async fn an_older_image_stands_in_for_a_damaged_one() {
    let archive = Archive::whole().await;
    let name = format!("images/{:020}-{}.zst", 30, hex::encode(Md5::digest(b"thirty")));
    archive.timeline.put(&name, b"rotten".to_vec()).await.unwrap();
    let restored = restored(&archive.restorer().await, Target::Newest).await.unwrap();
    assert_eq!((restored.last, restored.at_ms), (TxId(36), Some(36_000)));
    assert!(restored.warnings[0].contains(&name), "{restored:?}");
}

#[tokio::test]
async fn a_part_that_an_archiver_replaces_meanwhile_is_read_from_its_segment() {
    let archive = Archive::whole().await;
    fs::create_dir(archive.directory.path().join("lost+found")).unwrap();
    let restorer = archive.restorer().await;
    archive.add_edits(31, 40, true).await;
    fs::remove_dir_all(archive.directory.path().join("CID-a.7/timeline-1000/open")).unwrap();
    assert!(restorer.verify().await.unwrap().problems.is_empty());
    let directory = tempfile::tempdir().unwrap();
    restorer.restore(Target::Newest, None, directory.path()).await.unwrap();
    assert_eq!(edits(directory.path()), [(31, 33), (34, 36), (37, 41)]);
}

#[tokio::test]
async fn what_removed_a_path_is_shown_once() {
    let archive = Archive::whole().await;
    archive.add_edits(15, 25, false).await;
    let found = archive.restorer().await.changes("/d/17").await.unwrap();
    assert_eq!(found.len(), 1, "{found:?}");
    assert_eq!((found[0].txid, found[0].at_ms), (TxId(17), Some(17_000)));
}

#[tokio::test]
async fn a_star_finds_what_was_deleted_in_a_directory() {
    let archive = Archive::whole().await;
    let restorer = archive.restorer().await;
    assert!(restorer.changes("/d").await.unwrap().is_empty());
    let found = restorer.changes("/d/*").await.unwrap();
    assert!(found.iter().map(|one| one.txid.0).eq(11..=36), "{found:?}");
}

#[tokio::test]
async fn one_deletion_is_left_out_if_nothing_later_depends_on_it() {
    let archive = Archive::whole().await;
    let directory = tempfile::tempdir().unwrap();
    let restorer = archive.restorer().await;
    let restored =
        restorer.restore(Target::Newest, Some(TxId(25)), directory.path()).await.unwrap();
    assert_eq!((restored.last, restored.warnings), (TxId(36), vec![]));
    let current = directory.path().join("current");
    // The image of transaction 30 has the deletion.
    assert!(current.join("fsimage_0000000000000000010").exists());
    assert_eq!(edits(directory.path()), [(11, 20), (21, 30), (31, 33), (34, 36), (37, 41)]);
    let segment = current.join("edits_0000000000000000021-0000000000000000030");
    let segment = fs::read(segment).unwrap();
    let has = |path: &[u8]| segment.windows(path.len()).any(|window| window == path);
    assert!(has(b"/d/24") && !has(b"/d/25") && has(b"/d/26"));

    let again =
        [deletion(37), encode_op(3, TxId(38), &[&[0; 8][..], &[0, 5], b"/d/37", &[1; 8]].concat())];
    let piece =
        Piece { first: TxId(37), last: TxId(38), is_finished: false, bytes: 0, written_ms: 0 };
    let mut writer =
        PieceWriter::begin(&archive.timeline, &piece, LayoutVersion::CURRENT).await.unwrap();
    for op in again {
        writer.add(&op).await.unwrap();
    }
    writer.finish().await.unwrap();
    let restorer = archive.restorer().await;
    for (without, text) in [(37, "transaction 38 makes"), (38, "deletes no file")] {
        let directory = tempfile::tempdir().unwrap();
        let target = Target::Transaction(TxId(38));
        let refused = restorer.restore(target, Some(TxId(without)), directory.path()).await;
        let refused = refused.unwrap_err().to_string();
        assert!(refused.contains(text), "{refused}");
    }
}

#[tokio::test]
async fn a_deletion_is_left_out_once_where_pieces_overlap() {
    let archive = Archive::new().await;
    archive.add_image(10, b"ten").await;
    archive.add_edits(11, 20, false).await;
    archive.add_edits(15, 30, false).await;
    let directory = tempfile::tempdir().unwrap();
    let restorer = archive.restorer().await;
    restorer.restore(Target::Newest, Some(TxId(16)), directory.path()).await.unwrap();
    assert_eq!(edits(directory.path()), [(11, 20), (21, 30), (31, 35)]);
}

#[tokio::test]
async fn what_cannot_be_written_is_said_once_and_leaves_nothing() {
    let directory = tempfile::tempdir().unwrap();
    let store = Store::open(directory.path().to_str().unwrap()).unwrap();
    fs::write(directory.path().join("taken"), "").unwrap();
    let mut upload = store.upload("taken/image").unwrap();
    upload.write(b"content").await.unwrap();
    let uploaded = upload.finish().await.unwrap_err();
    let put = store.put("taken/image", b"content".to_vec()).await.unwrap_err();
    let reason = format!("cannot write: {store}/taken/image: Not a directory (os error 20)");
    assert_eq!([format!("{uploaded:#}"), format!("{put:#}")], [reason.clone(), reason]);
    assert_eq!(fs::read_dir(directory.path()).unwrap().count(), 1);
}
