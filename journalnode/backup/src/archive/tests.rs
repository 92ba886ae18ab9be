//! Tests the archive operations on a directory that has the layout of a real archive.

use std::fs;
use std::ops::ControlFlow;
use std::path::Path;

use hadoop_process::tools::time::now_ms;
use hadoop_proto::client_protocol::{Reencryption, XAttr, ZoneInfo};
use journalnode_log::editlog::operation::{body, opcode};
use journalnode_log::editlog::{Op, encode_header, encode_op, verify};
use journalnode_log::types::{LayoutVersion, TxId};
use md5::{Digest, Md5};
use prost::Message;

use super::catalog::{Image, Piece};
use super::edits::PieceWriter;
use super::generation::Generation;
use super::namespace::Namespace;
use super::reservation;
use super::restorer::{
    Found, NameDirectory, RestoreRequest, Restorer, Target, UndoRequest, ensure_free,
};
use super::store::Store;

const SECOND: i64 = 1000;

/// An archive in a temporary directory.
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
        self.add_image_of(None, txid, content).await;
    }

    async fn add_image_of(&self, generation: Option<Generation>, txid: i64, content: &[u8]) {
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
            generation,
            ..Namespace::default()
        };
        let namespace = serde_json::to_vec(&namespace).unwrap();
        self.timeline.put(&image.description(), namespace).await.unwrap();
    }

    /// Adds edits with one deletion per second, so that each timestamp identifies a transaction.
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

    /// Archives a range of operations, each given as its opcode and its encoded fields.
    async fn add_ops(&self, first: i64, ops: &[(u8, Vec<u8>)]) {
        let last = TxId(first + ops.len() as i64 - 1);
        let piece = Piece { first: TxId(first), last, is_finished: false, bytes: 0, written_ms: 0 };
        let mut writer =
            PieceWriter::begin(&self.timeline, &piece, LayoutVersion::CURRENT).await.unwrap();
        for ((opcode, fields), txid) in ops.iter().zip(first..) {
            writer.add(&encode_op(*opcode, TxId(txid), fields)).await.unwrap();
        }
        writer.finish().await.unwrap();
    }

    /// Returns an archive in which each script is an object that starts at transaction 1.
    async fn of_scripts(scripts: &[&str]) -> Self {
        let archive = Self::new().await;
        archive.add_image(0, b"empty").await;
        for text in scripts {
            let fields = |op: &Op| (opcode(op), body(op).unwrap().to_vec());
            archive.add_ops(1, &script(text).iter().map(fields).collect::<Vec<_>>()).await;
        }
        archive
    }

    async fn restorer(&self) -> Restorer {
        let store = Store::open(self.directory.path().to_str().unwrap()).unwrap();
        Restorer::open_all(&store).await.unwrap().remove(0)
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

/// The outcome of a restore.
#[derive(Debug)]
struct Restored {
    timeline: u64,
    last: TxId,
    at_ms: u64,
    warnings: Vec<String>,
}

fn request(target: Target, without: Option<TxId>) -> RestoreRequest {
    let txids = without.map(|txid| txid..=txid).into_iter().collect();
    RestoreRequest { target, without: UndoRequest { txids, recover_into: None } }
}

impl Restorer {
    async fn restore(
        &self,
        target: Target,
        without: Option<TxId>,
        into: &Path,
    ) -> anyhow::Result<Restored> {
        ensure_free(into)?;
        let mut plan = self.plan(&request(target, without)).await?;
        plan.write(into, super::Hold::REHEARSAL).await?;
        NameDirectory::activate(into)?;
        let timeline = plan.timeline_number();
        let at_ms = plan.at_ms();
        Ok(Restored { timeline, last: plan.last, at_ms, warnings: plan.warnings })
    }

    /// Reads the edits backwards. Returns their transactions, with 0 for damage and -1 for a gap.
    async fn read_backward(&self) -> Vec<i64> {
        let mut txids = Vec::new();
        let note = |found| {
            txids.push(match found {
                Found::Edit(edit) => edit.txid.0,
                Found::Gap(damage) => i64::from(damage.is_some()) - 1,
            });
            ControlFlow::Continue(())
        };
        let _ = self.edit_readers().next().unwrap().backward(note).await.unwrap();
        txids
    }
}

/// Encodes operations such as `mkdir /a; mv /a /b; rm /b` as transactions 1, 2 and so on.
pub(super) fn script(text: &str) -> Vec<Op> {
    let encode = |(command, txid): (&str, TxId)| {
        let words: Vec<_> = command.trim_start_matches('!').split(' ').collect();
        let text = |word: &&str| [&(word.len() as u16).to_be_bytes(), word.as_bytes()].concat();
        let paths = words[1..].iter().flat_map(text).collect::<Vec<_>>();
        let number = [0; 8].as_slice();
        let (opcode, fields) = match words[0] {
            "put" => (0, [number, &paths, number, number].concat()),
            "mv" => (1, [&paths, number].concat()),
            "rm" => (2, [&paths, number].concat()),
            "mkdir" => (3, [number, &paths, number].concat()),
            "require" => (8, [&paths[..], &[0; 4]].concat()),
            "close" => (9, [number, &paths, number, number].concat()),
            "replace" => (15, [&paths, number, &[0, 0, 0, 1, 1]].concat()),
            "start" => (24, paths),
            "snapshot" => (26, paths),
            "allow" => (29, paths),
            "reserve" => (32, number.to_vec()),
            zone => (43, zone_edit(words[1], zone == "reencrypt")),
        };
        Op { txid, bytes: encode_op(opcode, txid, &fields).into() }
    };
    text.split("; ").zip((1..).map(TxId)).map(encode).collect()
}

fn zone_edit(path: &str, is_reencrypting: bool) -> Vec<u8> {
    let zone = ZoneInfo {
        key_name: "key".into(),
        reencryption: is_reencrypting.then(Reencryption::default),
    };
    let name = "hdfs.crypto.encryption.zone".into();
    let xattr = XAttr { namespace: 4, name, value: Some(zone.encode_to_vec()) };
    let edit =
        [path.to_owned().encode_to_vec(), vec![0x12], xattr.encode_length_delimited_to_vec()]
            .concat();
    [vec![edit.len() as u8], edit].concat()
}

fn deletion(txid: i64) -> Vec<u8> {
    let path = format!("/d/{txid}");
    let length = (path.len() as u16).to_be_bytes();
    let body = [&length, path.as_bytes(), &(txid * SECOND).to_be_bytes(), &[0; 21][..]].concat();
    encode_op(2, TxId(txid), &body)
}

/// Returns the transaction ranges of the segments in a NameNode directory, except those of the hold
/// files. Each segment is verified like a segment fetched from a peer.
fn edits(directory: &Path) -> Vec<(i64, i64)> {
    let mut found: Vec<_> = fs::read_dir(directory.join("current"))
        .unwrap()
        .filter_map(|entry| {
            let name = entry.unwrap().file_name().into_string().unwrap();
            let (first, last) = name.strip_prefix("edits_")?.split_once('-')?;
            let first = first.parse().unwrap();
            let last = last.parse().unwrap();
            let content = fs::read(directory.join("current").join(&name)).unwrap();
            verify(content.as_slice(), TxId(first), TxId(last)).unwrap();
            let has_hold_file = String::from_utf8_lossy(&content).contains("/restore-in-progress-");
            (!has_hold_file).then_some((first, last))
        })
        .collect();
    found.sort_unstable();
    found
}

#[tokio::test]
async fn restored_directory_ends_exactly_at_the_restore_point() {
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
        assert_eq!(seen, expected.last().unwrap().1 + 3, "three transactions create the hold file");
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
    // A `chmod` has no timestamp.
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
async fn a_time_that_occurred_twice_is_refused() {
    // Each segment covers 40 s, and the clock goes back at the start of one of them.
    for (step, first_late) in itertools::iproduct!([20, 100], [13, 21]) {
        let seconds = |txid: i64| 1000 + txid * 10 - if txid >= first_late { step } else { 0 };
        let archive = Archive::new().await;
        archive.add_image(0, b"empty").await;
        for first in (1..40).step_by(4) {
            let deletion = |txid| {
                let at = (seconds(txid) * SECOND).to_be_bytes();
                (2, [&[0, 2, b'/', b'a'], &at[..], &[0; 21]].concat())
            };
            archive.add_ops(first, &(first..first + 4).map(deletion).collect::<Vec<_>>()).await;
        }
        let restorer = archive.restorer().await;
        for at in (seconds(1) + 5..seconds(40)).step_by(10) {
            let found = restored(&restorer, Target::Time((at * SECOND) as u64)).await;
            if (seconds(first_late)..seconds(first_late - 1)).contains(&at) {
                assert!(found.is_err_and(|why| why.contains("occurred twice")), "{step} {at}");
            } else {
                let last = (1..=40).rfind(|txid| seconds(*txid) <= at);
                assert_eq!(Some(found.unwrap().last.0), last, "{step} {at}");
            }
        }
    }
}

#[tokio::test]
async fn time_after_a_restore_belongs_to_the_new_timeline_even_if_unarchived() {
    let mut archive = Archive::whole().await;
    let store = Store::open(archive.directory.path().to_str().unwrap()).unwrap();
    archive.timeline = store.folder("CID-a.7").folder("timeline-1001");
    archive.add_image(10, b"ten").await;
    archive.add_edits(11, 20, true).await;
    let layout = LayoutVersion::CURRENT;
    let (content, last) = reservation::segment(TxId(21), layout, reservation::choose_id(50_500, 0));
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
async fn older_fsimage_is_used_if_the_newer_is_damaged() {
    let archive = Archive::whole().await;
    let name = format!("images/{:020}-{}.zst", 30, hex::encode(Md5::digest(b"thirty")));
    archive.timeline.put(&name, b"rotten".to_vec()).await.unwrap();
    let restored = restored(&archive.restorer().await, Target::Newest).await.unwrap();
    assert_eq!((restored.last, restored.at_ms), (TxId(36), 36_000));
    assert!(restored.warnings[0].contains(&name), "{restored:?}");
}

#[tokio::test]
async fn part_replaced_during_a_restore_is_read_from_its_segment() {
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
async fn each_edit_is_read_once_where_pieces_overlap() {
    let archive = Archive::whole().await;
    archive.add_edits(15, 25, false).await;
    let restorer = archive.restorer().await;
    let mut forward = Vec::new();
    assert_eq!(restorer.read_backward().await, Vec::from_iter((11..=36).rev()));
    let edits = restorer.edit_readers().next().unwrap();
    edits.forward(TxId(17), |edit| forward.push(edit.txid.0)).await.unwrap();
    assert_eq!(forward, Vec::from_iter(17..=36));
}

#[tokio::test]
async fn a_damaged_or_missing_segment_hides_no_other_edit() {
    let archive = Archive::whole().await;
    archive.add_image(500, b"later").await;
    archive.add_edits(501, 503, true).await;
    let name = format!("edits/{:020}-{:020}.zst", 21, 30);
    archive.timeline.put(&name, b"rotten".to_vec()).await.unwrap();
    let expected = (11..=20).chain([0]).chain(31..=36).chain([-1]).chain(501..=503);
    assert_eq!(archive.restorer().await.read_backward().await, Vec::from_iter(expected.rev()));
}

#[tokio::test]
async fn loss_report_counts_later_files_and_only_their_new_blocks() {
    let archive = Archive::whole().await;
    let file = |blocks: &[(i64, i64)]| {
        let listed =
            blocks.iter().flat_map(|(id, bytes)| [*id, *bytes, 1001].map(i64::to_be_bytes));
        let at = (40 * SECOND).to_be_bytes();
        let count = (blocks.len() as u32).to_be_bytes();
        [
            &[0; 8][..],
            b"\0\x02/f\0\x01",
            &at,
            &[0; 16],
            &count,
            &listed.flatten().collect::<Vec<_>>(),
        ]
        .concat()
    };
    let allocation = (32, 8_i64.to_be_bytes().to_vec());
    let closes = [(9, file(&[(7, 500), (8, 10)])), (9, file(&[(7, 500), (8, 30)]))];
    archive.add_ops(37, &[&[(0, file(&[])), allocation][..], &closes].concat()).await;
    let restorer = archive.restorer().await;
    let plan = restorer.plan(&request(Target::Transaction(TxId(34)), None)).await.unwrap();
    let [loss] = &restorer.losses(&plan).await.unwrap()[..] else { panic!("one timeline") };
    assert_eq!((loss.transactions, loss.span_ms), (6, Some((35_000, 40_000))));
    assert_eq!((loss.files, loss.bytes, loss.is_incomplete), (1, 30, false));
}

#[tokio::test]
async fn reserved_ids_are_above_those_of_a_restore_with_a_wrong_clock() {
    let archive = Archive::whole().await;
    let directory = tempfile::tempdir().unwrap();
    let future = reservation::choose_id(2 * now_ms(), 0);
    archive.add_ops(37, &[(31, (future + 5).to_be_bytes().to_vec())]).await;
    archive.restorer().await.restore(Target::Newest, None, directory.path()).await.unwrap();
    let segment = directory.path().join(format!("current/edits_{:019}-{:019}", 38, 42));
    let expected = reservation::segment(TxId(38), LayoutVersion::CURRENT, future + (1 << 20));
    assert_eq!(fs::read(segment).unwrap(), expected.0);
}

#[tokio::test]
async fn undone_deletion_is_omitted_or_becomes_a_rename_if_its_path_is_reused() {
    let archive = Archive::whole().await;
    let directory = tempfile::tempdir().unwrap();
    let restorer = archive.restorer().await;
    let restored =
        restorer.restore(Target::Newest, Some(TxId(25)), directory.path()).await.unwrap();
    assert_eq!((restored.last, restored.warnings), (TxId(36), vec![]));
    let current = directory.path().join("current");
    // The fsimage at transaction 30 already includes the deletion.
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
    let directory = tempfile::tempdir().unwrap();
    let target = Target::Transaction(TxId(38));
    let refused = restorer.restore(target, Some(TxId(38)), directory.path()).await.unwrap_err();
    assert!(refused.to_string().contains("does not match any deletion of a file"), "{refused}");
    restorer.restore(target, Some(TxId(37)), directory.path()).await.unwrap();
    let segment = directory.path().join(format!("current/edits_{:019}-{:019}", 37, 38));
    let renamed = b"\0\x05/d/37\0\x13/d/.37.recovered-37";
    assert!(fs::read(segment).unwrap().windows(renamed.len()).any(|window| window == renamed));
}

#[tokio::test]
async fn undone_deletion_is_omitted_once_where_pieces_overlap() {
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
async fn failed_upload_reports_its_cause_once_and_leaves_no_file() {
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

#[tokio::test]
async fn a_timeline_with_only_part_of_a_restore_is_reported_as_mixed() {
    for (scripts, is_mixed) in [
        (&["mkdir /a; rm /a", "mkdir /a; rm /a; mkdir /b"][..], false),
        (&["mkdir /a; require /; start; reserve; require /a"], false),
        (&["mkdir /a; rm /a", "mkdir /a; mkdir /c; mkdir /b"], true),
        (&["mkdir /a; rm /a; reserve; require /a"], true),
        (&["mkdir /a; close /restore-in-progress-0"], true),
        (&["mkdir /a; require /; mkdir /b"], true),
        (&["mkdir /a; start; mkdir /b"], true),
    ] {
        let archive = Archive::of_scripts(scripts).await;
        let problems = archive.restorer().await.verify().await.unwrap().problems;
        assert_eq!(problems.len(), usize::from(is_mixed), "{scripts:?}: {problems:?}");
        assert!(problems.iter().all(|problem| problem.contains("timeline-1000 mixes")));
    }
}

#[tokio::test]
async fn part_of_a_restore_is_no_mixture_if_every_fsimage_has_a_restored_generation() {
    let archive = Archive::of_scripts(&["mkdir /a; require /; mkdir /b"]).await;
    let restored = Some(Generation::default().next());
    for (txid, problems) in [(1, 1), (0, 0)] {
        archive.add_image_of(restored, txid, b"empty").await;
        let restorer = archive.restorer().await;
        assert_eq!(restorer.verify().await.unwrap().problems.len(), problems);
        assert_eq!(restorer.highest_generation().await.ok(), restored);
    }
}

#[tokio::test]
async fn a_segment_is_read_once_for_all_of_its_parts() {
    let archive = Archive::new().await;
    archive.add_image(0, b"empty").await;
    archive.add_edits(1, 2000, true).await;
    for first in (1..1990).step_by(10) {
        archive.add_edits(first, first + 14, false).await;
    }
    let restorer = archive.restorer().await;
    assert_eq!(restorer.verify().await.unwrap().problems, Vec::<String>::new());
    assert!(restorer.store().unwrap().downloaded_bytes() < 3 * restorer.size().1);
}

#[tokio::test]
async fn a_long_operation_opens_only_if_its_checksum_is_correct() {
    let archive = Archive::new().await;
    archive.add_image(0, b"empty").await;
    archive.add_ops(1, &[(3, vec![]), (3, vec![7; 9 << 20]), (3, vec![])]).await;
    assert_eq!(archive.restorer().await.verify().await.unwrap().problems, Vec::<String>::new());

    let piece = Piece { first: TxId(4), last: TxId(4), is_finished: true, bytes: 0, written_ms: 0 };
    let layout = LayoutVersion::CURRENT;
    let mut writer = PieceWriter::begin(&archive.timeline, &piece, layout).await.unwrap();
    writer.add(&[3, 0x7F, 0, 0, 0]).await.unwrap();
    writer.add(&vec![0; 9 << 20]).await.unwrap();
    writer.finish().await.unwrap();
    let problems = archive.restorer().await.verify().await.unwrap().problems;
    assert!(problems[0].ends_with("exceeds the rest of the file, at byte 8"), "{problems:?}");
}

#[tokio::test]
async fn huge_metadata_is_damage() {
    let archive = Archive::whole().await;
    let restorer = archive.restorer().await;
    let name = format!("images/{:020}-{}.json", 30, hex::encode(Md5::digest(b"thirty")));
    let path = archive.directory.path().join("CID-a.7/timeline-1000").join(name);
    fs::File::create(path).unwrap().set_len(4 << 30).unwrap();
    let problems = restorer.verify().await.unwrap().problems;
    assert!(problems[0].ends_with("is larger than 16.0 MiB"), "{problems:?}");
}
