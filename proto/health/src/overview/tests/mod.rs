//! Tests the health assessments of the sample cluster states and of randomly corrupted states.

mod journal_reports;
mod rules;

use std::collections::BTreeSet;

use hadoop_peers::ha_service::NameNodeState;
use hadoop_peers::state::Text;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use rand::{Rng, SeedableRng};
use serde_json::{Value, json};

use super::Overview;
use crate::model::Level;

impl Overview {
    fn to_text(&self) -> String {
        let judged = self.nameservices.iter().filter_map(|nameservice| {
            Some(format!("{}: {}", nameservice.nameservice, nameservice.verdict.as_ref()?))
        });
        judged.collect()
    }
}

/// Parses a cluster state and assesses its health.
fn state(json: &str) -> Overview {
    let overview: Overview = serde_json::from_str(json).unwrap();
    overview.judge()
}

/// Defines a test for each file in `testdata` that compares its verdicts with the expected text.
macro_rules! states {
    ($($name:ident $file:literal $expected:literal)*) => {
        $(#[test]
        fn $name() {
            assert_eq!(state(include_str!(concat!("../testdata/", $file))).to_text(), $expected);
        })*

        #[test]
        fn every_state_survives_a_json_round_trip() {
            for json in [$(include_str!(concat!("../testdata/", $file))),*] {
                let overview = state(json);
                let written = serde_json::to_string(&overview).unwrap();
                assert_eq!(serde_json::from_str::<Overview>(&written).unwrap(), overview);
                let converted = Overview::from(&crate::model::ClusterInfo::from(&overview));
                assert_eq!(converted.judge().to_text(), overview.to_text());
            }
        }
    };
}

states! {
    all_well "all-well.json" "\
nsd1907: nn1 is active. Based on the checks that could be run, HDFS can tolerate the loss of one more NameNode, JournalNode or ZooKeeper server. Writes to DataNodes are not tested.
"
    a_silent_holder_of_the_lock_may_be_active "active-unknown.json" "\
nsd1907: WARNING: nn1 may be active. This NameNode holds the election lock but is not responding to nn02.
  1. Check the status from a host other than nn02:
     on any host:  zkfc-rs status
"
    a_failover_in_progress_advises_waiting "failover-in-progress.json" "\
nsd1907: WARNING: No NameNode is active yet. nn2 is taking over from nn1.
  since 2026-11-25 03:14:05Z or earlier
  1. Wait for the failover to complete.
  2. If the failover takes longer than a minute, check the status again:
     on any host:  zkfc-rs status
"
    a_standby_that_cannot_fence_is_no_margin "fencing-would-fail.json" "\
nsd1907: WARNING: nn1 is active. If the active NameNode fails, no standby will take over: nn2 cannot fence nn1.
  1. Put the public key of hdfs@nn02 into authorized_keys of hdfs on nn01. Then test fencing again:
     on nn02:  zkfc-rs check-fence
"
    a_journalnode_that_was_left_out_comes_back_with_a_roll "journalnode-left-out.json" "\
nsd1907: WARNING: nn1 is active. Losing one more JournalNode would make HDFS unavailable.
  1. The active NameNode has excluded jn3 from writes until the next segment. If `journalnode ok-to-stop` succeeds for an excluded node, the other nodes form a quorum. Then start a new segment as the HDFS superuser:
     on any host:  hdfs dfsadmin -rollEdits
"
    hadoops_daemons_get_a_verdict_on_what_can_be_checked "mixed-with-java.json" "\
nsd1907: nn1 is active. Based on the checks that could be run, HDFS can tolerate the loss of one more NameNode, JournalNode or ZooKeeper server. Writes to DataNodes are not tested.
"
    an_old_active_that_cannot_be_fenced_needs_a_person "no-active.json" "\
nsd1907: TROUBLE: No NameNode is active. nn2 is waiting to take over because nn1 may still be running and cannot be fenced.
  since 2026-11-25 03:09:49Z or earlier
  1. Power off nn01 to make sure that it is down.
  2. Only after you have verified that nn1 is down, mark it as fenced:
     on any host:  zkfc-rs confirm-fenced nn1
"
    a_pause_leaves_no_margin "paused.json" "\
nsd1907: WARNING: nn1 is active. If the active NameNode fails, no standby will take over: automatic failover is paused.
  1. ann@nn01 paused automatic failover at 2026-11-25 02:27:07Z. To resume automatic failover:
     on any host:  zkfc-rs resume
"
    under_a_pause_a_killed_active_is_certainly_lost "killed-under-a-pause.json" "\
nsd1907: TROUBLE: No NameNode is active. Automatic failover is paused, so no standby will take over.
  1. ann@nn01 paused automatic failover at 2025-11-25 02:27:07Z. To resume automatic failover:
     on any host:  zkfc-rs resume
  2. nn1 refuses connections at nn01:8020. If it exits after a start, run `zkfc-rs bootstrap` on its host to find the reason. If it is not running, start it:
     on nn01, with Hadoop's scripts:  hdfs --daemon start namenode || hadoop-daemon.sh start namenode
     on nn01, with systemd:  systemctl start hdfs-ha-namenode
"
    a_full_disk_is_named_and_no_roll_advised "disk-full.json" "\
nsd1907: WARNING: nn1 is active. Losing one more JournalNode would make HDFS unavailable.
  1. The disk on jn2 is full (0 B free, 64.0 MiB required). Free up disk space:
     on jn2:  df -h
"
    each_nameservice_has_its_own_verdict "several-nameservices.json" "\
archive: nn1 is active. Based on the checks that could be run, HDFS can tolerate the loss of one more NameNode, JournalNode or ZooKeeper server. Writes to DataNodes are not tested.
events: WARNING: nn1 is active. If the active NameNode fails, no standby will take over: nn2 cannot fence nn1.
  1. Put the public key of hdfs@events-nn2 into authorized_keys of hdfs on events-nn1. Then test fencing again:
     on events-nn2.hdfs.fra1.example.com:  zkfc-rs check-fence
warehouse: nn1 is active. Based on the checks that could be run, HDFS can tolerate the loss of one more NameNode, JournalNode or ZooKeeper server. Writes to DataNodes are not tested.
"
    a_silent_journalnode_may_have_failed "source-silent.json" "\
nsd1907: WARNING: nn1 is active. Losing one more JournalNode could make HDFS unavailable.
  1. jn2 does not respond to nn01. If the host is off, power it on, and check the status again. Otherwise, check its network, its firewall and its daemons.
"
}

/// Returns a line for each JSON pointer at which `output` differs from `input`.
fn differences(pointer: &str, input: Option<&Value>, output: Option<&Value>) -> String {
    match (input, output) {
        _ if input == output => String::new(),
        (Some(Value::Object(input)), Some(Value::Object(output))) => {
            let keys: BTreeSet<_> = input.keys().chain(output.keys()).collect();
            keys.into_iter()
                .map(|key| {
                    differences(&format!("{pointer}/{key}"), input.get(key), output.get(key))
                })
                .collect()
        }
        (Some(Value::Array(input)), Some(Value::Array(output))) => {
            (0..input.len().max(output.len()))
                .map(|at| differences(&format!("{pointer}/{at}"), input.get(at), output.get(at)))
                .collect()
        }
        (_, Some(value)) => format!("{pointer}: {value:#}\n"),
        (_, None) => format!("{pointer} is missing\n"),
    }
}

/// `/overview.json` must repeat each state exactly, except for the differences in the state's
/// golden file. `UPDATE_EXPECT=1` regenerates the files.
#[test]
fn the_json_of_each_state_matches_its_golden_file() {
    let folder = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("src/overview");
    for file in std::fs::read_dir(folder.join("testdata")).unwrap().map(Result::unwrap) {
        let state = without_hours(&std::fs::read_to_string(file.path()).unwrap());
        let body = super::Response::data(&self::state(&state.to_string())).body;
        let data: Value = serde_json::from_str(&body).unwrap();
        let keys = |json: &str| json.matches("\":").count();
        assert_eq!(keys(&body), keys(&data.to_string()), "a key appears twice");
        let golden = folder.join("tests/golden").join(file.file_name()).with_extension("txt");
        expect_test::expect_file![golden].assert_eq(&differences("", Some(&state), Some(&data)));
    }
}

const STATES: [&str; 4] = [
    include_str!("../testdata/all-well.json"),
    include_str!("../testdata/no-active.json"),
    include_str!("../testdata/failover-in-progress.json"),
    include_str!("../testdata/several-nameservices.json"),
];

const SEEDS: usize = 2_000;

#[test]
fn no_state_panics_or_is_ok_without_an_active_namenode() {
    let states = STATES.map(without_hours);
    let mut read = 0;
    let mut well = 0;
    for seed in 0..SEEDS {
        let mut rng = StdRng::seed_from_u64(seed as u64);
        let mut state = states.choose(&mut rng).unwrap().clone();
        for _ in 0..rng.random_range(1..8) {
            spoil(&mut state, &mut rng);
        }
        let Ok(overview) = serde_json::from_value::<Overview>(state) else { continue };
        let overview = overview.judge();
        read += 1;
        well += check(&overview, seed);
    }
    // The test is meaningless unless enough states can be parsed and enough are healthy.
    assert!(read > SEEDS / 4 && well > SEEDS / 50, "{read} were read, {well} are well");
}

/// Parses a cluster state without its metric history, which the rules do not use.
fn without_hours(json: &str) -> Value {
    let mut state: Value = serde_json::from_str(json).unwrap();
    for nameservice in state["nameservices"].as_array_mut().unwrap() {
        nameservice["hours"] = Value::Null;
    }
    state
}

/// Corrupts one randomly chosen part of a JSON value.
fn spoil(value: &mut Value, rng: &mut StdRng) {
    match value {
        Value::Object(fields) if !fields.is_empty() => {
            let at = rng.random_range(0..fields.len());
            spoil(fields.values_mut().nth(at).unwrap(), rng);
        }
        Value::Array(items) if !items.is_empty() => {
            let at = rng.random_range(0..items.len());
            match rng.random_range(0..12) {
                0 => items.clear(),
                1 => drop(items.remove(at)),
                2 => items.push(items[at].clone()),
                _ => spoil(&mut items[at], rng),
            }
        }
        _ => *value = odd(value, rng),
    }
}

/// Returns an unusual value of the same JSON type, or of any type in place of `null`.
fn odd(value: &Value, rng: &mut StdRng) -> Value {
    let numbers = [json!(0), json!(1), json!(u64::MAX), json!(1_795_576_447_412_u64)];
    let words = [
        "",
        "/",
        " ",
        "nn1",
        "nn2",
        "nsd1907/nn1",
        "active",
        "standby",
        "observer",
        "ok",
        "behind",
        "unreachable",
        "out-of-step",
        "<b>x</b>",
        "\"'`$(x);",
        "\u{202e}\u{1b}[2J\n",
        "ä",
    ];
    let word = json!(words.choose(rng).unwrap());
    let number = numbers.choose(rng).unwrap().clone();
    let truth = json!(rng.random_bool(0.5));
    match value {
        _ if rng.random_bool(0.1) => Value::Null,
        Value::Number(_) => number,
        Value::String(_) if rng.random_bool(0.1) => json!("é".repeat(10_000)),
        Value::String(_) => word,
        Value::Bool(_) => truth,
        _ => [word, number, truth].choose(rng).unwrap().clone(),
    }
}

/// Checks the invariants of every state. Returns the number of healthy nameservices.
fn check(overview: &Overview, seed: usize) -> usize {
    let written = serde_json::to_string(overview).unwrap();
    assert_eq!(serde_json::from_str::<Overview>(&written).unwrap(), *overview, "seed {seed}");
    let text = overview.to_text();
    assert!(!text.contains(|c: char| c != '\n' && c.is_control()), "seed {seed}: {text}");
    let mut well = 0;
    for ns in &overview.nameservices {
        let verdict = ns.verdict.as_ref().unwrap();
        assert!(!verdict.headline.is_empty() && !verdict.sentence.is_empty(), "seed {seed}");
        assert!(verdict.headline.chars().count() < Text::MAX_CHARS, "seed {seed}");
        let commands = verdict.steps.iter().filter_map(|step| step.command.as_deref());
        let commands = commands.flat_map(|command| command.split(" || hadoop-daemon.sh "));
        let is_plain = |c: char| c.is_ascii_alphanumeric() || " ./:_-".contains(c);
        commands
            .for_each(|command| assert!(command.chars().all(is_plain), "seed {seed}: {command}"));
        let nodes = ns.namenodes.iter();
        let active = nodes.filter(|node| node.state == Some(NameNodeState::Active)).count();
        if verdict.level == Some(Level::Ok) {
            let margins = &verdict.margins;
            let spare = [&margins.namenodes, &margins.journalnodes, &margins.zookeeper];
            assert_eq!(active, 1, "seed {seed}: {text}");
            assert!(spare.iter().all(|one| one.spare > Some(0)), "seed {seed}: {text}");
            assert!(verdict.steps.is_empty(), "seed {seed}: {text}");
            well += 1;
        } else {
            assert!(!verdict.steps.is_empty(), "seed {seed}: {text}");
        }
    }
    well
}
