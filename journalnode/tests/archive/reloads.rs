//! What a restore says about files that were written after a deletion, or after the restore point.

use std::fs;
use std::path::Path;

use journalnode_log::editlog::encode_op;
use journalnode_log::editlog::operation::split_path;
use journalnode_log::types::TxId;

use super::site::Site;
use super::{assert_ended, write};
use crate::support::Ended;
use crate::support::quorum::ALL;
use crate::support::served::names;

/// A real fsimage of an empty namespace.
const EMPTY_IMAGE: &str = "tests/archive/fixtures/1aeaab30/\
    CID-3e473347-d0d0-4548-b2d2-0bb4da9a4f2d.914607645/timeline-1/images/\
    00000000000000000000-4c8db23c0196ce8aa9f4e24291eab875.zst";

/// Encodes commands as Hadoop 2.7 logs them, one minute apart. `!` marks a deletion to undo.
/// Adjacent deletions to undo happen at the same time.
#[derive(Default)]
struct Log {
    ops: Vec<(u8, Vec<u8>)>,
    marked: Vec<String>,
}

fn text(path: &str) -> Vec<u8> {
    [&(path.len() as u16).to_be_bytes(), path.as_bytes()].concat()
}

impl Log {
    fn of(script: &str) -> Self {
        let mut log = Self::default();
        let (mut minute, mut follows_accident) = (0, false);
        for command in script.split("; ") {
            let is_accident = command.starts_with('!');
            minute += u64::from(!is_accident || !follows_accident);
            follows_accident = is_accident;
            if is_accident {
                log.marked.push((log.ops.len() + 1).to_string());
            }
            let words: Vec<_> = command.trim_start_matches('!').split(' ').collect();
            log.add(&words, minute);
        }
        log
    }

    fn add(&mut self, words: &[&str], minute: u64) {
        let (id, time) = ((20_000 + minute).to_be_bytes(), (minute * 60_000).to_be_bytes());
        let path = text(words[1]);
        let file = [&id[..], &path, &[0, 1], &time, &time, &[0; 8]].concat();
        // Each block is given as ID:LENGTH.
        let blocks = || {
            let pairs = words[2..].iter().map(|word| word.split_once(':').unwrap());
            pairs.map(|(id, length)| (id.parse::<i64>().unwrap(), length.parse::<i64>().unwrap()))
        };
        let op = match words[0] {
            "put" => {
                self.add(&["open", words[1]], minute);
                let length = if split_path(words[1]).1 == "_SUCCESS" { "0:0" } else { "0:100" };
                return self.add(&["close", words[1], length], minute);
            }
            "open" => (0, [&file[..], &[0; 4]].concat()),
            "close" => {
                let encoded = blocks().flat_map(|(id, length)| [id, length, 1]);
                let count = (blocks().count() as u32).to_be_bytes();
                let encoded: Vec<_> = encoded.flat_map(i64::to_be_bytes).collect();
                (9, [&file[..], &count, &encoded].concat())
            }
            "mv" => (1, [&path[..], &text(words[2]), &time].concat()),
            "rm" => (2, [&path[..], &time].concat()),
            "mkdir" => (3, [&id[..], &path, &time].concat()),
            "allocate" => (32, words[1].parse::<i64>().unwrap().to_be_bytes().to_vec()),
            kind => {
                // A compact list has the difference from the previous length, which must be small.
                let (mut fields, mut previous) = ([path, vec![blocks().count() as u8]].concat(), 0);
                for (id, length) in blocks() {
                    fields.extend(id.to_be_bytes());
                    fields.extend([(length - previous) as u8, 0]);
                    previous = length;
                }
                (if kind == "add-block" { 33 } else { 25 }, fields)
            }
        };
        self.ops.push(op);
    }
}

struct Archived {
    site: Site,
    without: String,
}

impl Archived {
    /// The mock NameNode's own fsimage cannot be read.
    fn with_unreadable_image(script: &str) -> Self {
        let (mut site, log) = (Site::start(), Log::of(script));
        let ops = log.ops.iter().zip(1..);
        let ops: Vec<_> = ops
            .flat_map(|((opcode, fields), txid)| encode_op(*opcode, TxId(txid), fields))
            .collect();
        site.quorum.start_segment(&ALL, 1);
        write(&mut site, &ALL, (1, 1, log.ops.len() as u32), &ops);
        site.archive_up_to(log.ops.len() as u64);
        Self { site, without: log.marked.join(",") }
    }

    fn new(script: &str) -> Self {
        let archived = Self::with_unreadable_image(script);
        let images = archived.site.place().join("CID-test.12345/timeline-1/images");
        let real = Path::new(env!("CARGO_MANIFEST_DIR")).join(EMPTY_IMAGE);
        let target = images.join(real.file_name().unwrap());
        for name in names(&images) {
            let old = images.join(name);
            fs::rename(&old, target.with_extension(old.extension().unwrap())).unwrap();
        }
        fs::copy(real, target).unwrap();
        archived
    }

    fn restore(&self, options: &str) -> Ended {
        let into = tempfile::tempdir().unwrap();
        let line = format!("--without {} --into {} {options}", self.without, into.path().display());
        let ended = self.site.restore(&line.split_whitespace().collect::<Vec<_>>());
        assert_eq!(into.path().join("current").exists(), ended.status == Some(0), "{}", ended.log);
        ended
    }
}

/// Returns the files that `--all` lists.
fn listed(ended: &Ended) -> String {
    let files = ended.log.lines().filter(|line| line.starts_with("    ") && line.contains('@'));
    let paths = files.map(|line| line.rsplit(' ').next().unwrap().trim_matches('\''));
    paths.collect::<Vec<_>>().join(" ")
}

fn printed_replacement(ended: &Ended) -> &str {
    let line = ended.log.lines().find(|line| line.contains("--move-aside ")).unwrap();
    &line[line.find("--newer replace").unwrap()..]
}

const TABLES: &str = "mkdir /d; mkdir /d/t; put /d/t/a; put /d/t/b; mkdir /d/p; mkdir /d/p/k=1; \
    put /d/p/k=1/a; mkdir /d/p/k=2; put /d/p/k=2/a";

#[test]
fn no_deletion_is_undone_next_to_newer_files_without_a_choice() {
    for (script, newer) in [
        ("!rm /d/t/a; !rm /d/t/b; put /d/t/c; put /d/t/_SUCCESS", "/d/t/c"),
        ("!rm /d/t/a; !rm /d/t/b; put /d/t/a", "/d/t/a"),
        ("put /d/t/compacted; !rm /d/t/a; !rm /d/t/b", "/d/t/compacted"),
        ("!rm /d/t; mkdir /d/t; put /d/t/c", "/d/t/c"),
        ("!rm /d/p/k=2/a; mv /d/t/a /d/p/k=2", "/d/p/k=2/a"),
        ("!rm /d/p/k=2; mkdir /d/p/k=3; put /d/p/k=3/a", "/d/p/k=3/a"),
        ("!rm /d/p/k=2; mkdir /s; mv /d/t/b /s/b; mv /s /d/p/k=02", "/d/p/k=02/b"),
        ("!rm /d/t/b; mv /d/t /d/u; put /d/u/c", "/d/u/c"),
        ("mv /d/t /d/[x]{; !rm /d/[x]{/b; put /d/[x]{/c", "/d/[x]{/c"),
        ("mkdir /d/b-1; put /d/b-1/a; !rm /d/b-1; mkdir /d/x; put /d/x/c", "/d/x/c"),
        ("!rm /d/t; mkdir /d/other; put /d/other/c; put /d/c; put /c", ""),
        ("!rm /d; mkdir /other; put /other/c; put /c", ""),
        ("!rm /d/t/b; put /d/t/c; rm /d/t/c; put /d/t/_SUCCESS; put /d/p/k=1/c", ""),
        ("!rm /d/t/b; put /d/t/c; rm /d/t", ""),
        ("mkdir /d/t/_delta_log; put /d/t/_delta_log/0; put /d/t/c; !rm /d/t/a", ""),
    ] {
        let archived = Archived::new(&format!("{TABLES}; {script}"));
        let first = archived.restore("");
        assert_eq!(first.status, Some((!newer.is_empty()).into()), "{script}: {}", first.log);
        if !newer.is_empty() {
            assert_eq!(listed(&archived.restore("--all")), newer, "{script}: {}", first.log);
            assert_ended(&archived.restore("--newer keep"), 0, "Newer files to keep: 1.");
            let replaced = archived.restore(printed_replacement(&first));
            assert_ended(&replaced, 0, "Newer files to move aside: 1.");
            assert!(!replaced.log.contains(".recovered-"), "{script}: {}", replaced.log);
        }
    }
}

#[test]
fn a_recovered_directory_stays_hidden_while_a_kept_file_has_its_name() {
    let script = format!("{TABLES}; !rm /d/t; mkdir /d/t; put /d/t/wrong; put /d/t/good");
    let archived = Archived::new(&script);
    let question = archived.restore("");
    let first_group = printed_replacement(&question).split(',').next().unwrap();
    let replaced = archived.restore(first_group);
    assert_ended(&replaced, 0, "/d/t will be recovered as /d/.t.recovered-");
    assert_ended(&replaced, 0, "such as /d/t/.replaced-20012-wrong.");
    assert_ended(&archived.restore(&format!("{first_group}0")), 1, "the newer files have changed");
    assert_ended(&archived.restore("--move-aside 1-2@0"), 1, "has no newer file");
    assert_ended(&archived.restore("--newer replace"), 1, "Nothing was changed");
}

#[test]
fn an_entry_that_is_recovered_inside_a_replaced_directory_leaves_with_it() {
    let reload = "!rm /d/t; mkdir /d/t; put /d/t/c; mkdir /d/t/p; !rm /d/t/p; mkdir /d/t/p";
    for ending in ["", "; rm /d/t/p"] {
        let archived = Archived::new(&format!("{TABLES}; {reload}{ending}"));
        let question = archived.restore("--force");
        let replaced = archived.restore(&format!("--force {}", printed_replacement(&question)));
        assert_ended(&replaced, 0, "Newer files to move aside: 1.");
    }
}

#[test]
fn a_job_a_second_version_and_an_unreadable_fsimage_need_a_choice_too() {
    let job = "!rm /d/t/b; mkdir /d/t/_temporary; put /d/t/_temporary/c";
    assert_ended(&Archived::new(&format!("{TABLES}; {job}")).restore(""), 1, "A job is writing");

    let versions = Archived::new(&format!("{TABLES}; !rm /d/t/b; put /d/t/c; !rm /d/t/c"));
    assert_ended(&versions.restore("--newer keep"), 1, "/d/t/c may have replaced the data");
    assert_ended(&versions.restore("--force"), 0, "both come back");

    let unknown = Archived::with_unreadable_image("!rm /d/t/b; put /d/t/c");
    assert_ended(&unknown.restore(""), 1, "Not checked: whether newer files");
    assert_ended(&unknown.restore("--newer keep"), 0, "contains the namespace");
}

#[test]
fn the_discarded_amount_includes_open_and_appended_files() {
    let first_block = "open /f; allocate 1; add-block /f 1:0";
    for (script, amount) in [
        ("close /f 1:70", "70 B\n"),
        ("update /f 1:30", "30 B, plus an unknown amount in 1 block of"),
        ("allocate 2; add-block /f 1:100 2:0", "100 B, plus an unknown amount in 1 block of"),
        ("allocate 2; add-block /f 1:100 2:0; update /f 1:100; close /f 1:100", "100 B\n"),
        ("mv /f /g; open /f; allocate 2; add-block /f 2:0", "0 B, plus an unknown amount in 2"),
        ("close /f 1:70; update /old 9:5; close /old 9:8", "70 B, plus an unknown amount in 1"),
    ] {
        let archived = Archived::new(&format!("mkdir /d; {first_block}; {script}"));
        let ended = archived.site.restore(&["--to-txid", "1", "--dry-run"]);
        assert_ended(&ended, 0, &format!("; data: {amount}"));
    }
}
