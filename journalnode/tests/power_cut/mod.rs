//! Power cuts of real XFS and ext4 file systems under the `journalnode` process.
//!
//! A cut shuts down the file system without flushing its log or the page cache. Each operation is
//! cut before each of its syncs, and after its response. The tests do not simulate a disk's
//! volatile cache: a block that has reached the loop device survives.
//!
//! `POWER_CUT_SEED` selects other batches and another order of operations. To see the tests fail,
//! set `POWER_CUT_SKIP_SYNC` to a pattern such as `fsync */paxos`.

mod host;
mod image;
mod sandbox;
mod writer;

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::time::{Duration, Instant};
use std::{env, fs, thread};

use hadoop_proto::qjournal::IsFormattedResponseProto;
use rand::seq::SliceRandom;
use rand::{Rng, SeedableRng};
use rand_chacha::ChaCha8Rng;
use rustix::process::Signal;

use self::host::{CutPoint, Host, JOURNAL, RPC_ADDRESS, Segment, finalized_name};
use self::sandbox::Sandbox;
use self::writer::Step::{self, Accept, Append, Finalize, NewEpoch, Start};
use self::writer::{EDIT_BYTES, Writer};
use crate::support::directories::PREALLOCATED_BYTES;
use crate::support::quorum::{ALL, Quorum};
use crate::support::requests;

const REJOIN_TIMEOUT: Duration = Duration::from_secs(60);
const POLL_INTERVAL: Duration = Duration::from_millis(5);

#[test]
fn acknowledged_state_survives_on_xfs() {
    Sandbox::run(|sandbox| cut_every_operation(sandbox, "xfs"));
}

#[test]
fn acknowledged_state_survives_on_ext4() {
    Sandbox::run(|sandbox| cut_every_operation(sandbox, "ext4"));
}

/// If a cut kept unsynced data, the other tests would pass without proving anything.
#[test]
fn a_skipped_sync_loses_edits() {
    Sandbox::run(|sandbox| {
        for file_system in ["xfs", "ext4"] {
            let mut trial = Trial::start(Host::new(sandbox, file_system, "fdatasync *"));
            // The kernel may happen to write the batch back before a cut, so try several times.
            let cuts = || (0..5).for_each(|_| trial.cut_last_step(&[Start, Append(2), Append(2)]));
            let failure = catch_unwind(AssertUnwindSafe(cuts)).expect_err("no edit was lost");
            assert!(failure.downcast_ref::<String>().unwrap().starts_with("lost edits"));
        }
    });
}

fn cut_every_operation(sandbox: &Sandbox, file_system: &str) {
    let skipped_syncs = env::var("POWER_CUT_SKIP_SYNC").unwrap_or_default();
    let mut trial = Trial::start(Host::new(sandbox, file_system, &skipped_syncs));
    let mut batch = || Append(trial.random.random_range(2..12));
    let extending_batch = Append((PREALLOCATED_BYTES / EDIT_BYTES) as u32);
    let mut scripts = [
        vec![Start],
        vec![Start, batch()],
        vec![Start, batch(), batch(), batch()],
        vec![Start, batch(), extending_batch],
        vec![Start, batch(), Finalize],
        vec![Start, batch(), Finalize, Start],
        vec![Start, batch(), NewEpoch],
        vec![Start, batch(), NewEpoch, Accept(0)],
        vec![Start, batch(), NewEpoch, Accept(3)],
        vec![Start, batch(), NewEpoch, Accept(-1)],
        vec![Start, batch(), NewEpoch, Accept(3), Finalize],
    ];
    scripts.shuffle(&mut trial.random);
    for script in scripts {
        trial.cut_last_step(&script);
    }
    trial.cut_rejoin();
}

/// A series of power cuts on one file system.
struct Trial {
    host: Host,
    writer: Writer,
    random: ChaCha8Rng,
}

impl Trial {
    fn start(mut host: Host) -> Self {
        let seed = env::var("POWER_CUT_SEED").map_or(1, |seed| seed.parse().unwrap());
        println!("POWER_CUT_SEED={seed}");
        host.start();
        host.call("format", &requests::format(JOURNAL, false)).unwrap();
        println!("cut after the format");
        host.cut_power();
        host.start();
        let mut writer = Writer::default();
        writer.verify_and_recover(&mut host);
        Self { host, writer, random: ChaCha8Rng::seed_from_u64(seed) }
    }

    /// Runs a script once for each point at which its last step can be cut.
    fn cut_last_step(&mut self, script: &[Step]) {
        let mut index = 0;
        while !self.run_script(script, CutPoint::BeforeSync(index)) {
            index += 1;
        }
        assert!(index > 0, "the last step of {script:?} made no sync");
        self.run_script(script, CutPoint::InFlight);
    }

    /// Returns whether the node acknowledged the last step before the cut.
    fn run_script(&mut self, script: &[Step], point: CutPoint) -> bool {
        println!("cut {point:?} in the last step of {script:?}");
        let (last_step, earlier_steps) = script.split_last().unwrap();
        for step in earlier_steps {
            self.writer.send(&mut self.host, *step).unwrap();
        }
        self.host.interrupt_at(point);
        let is_acknowledged = self.writer.send(&mut self.host, *last_step).is_some();
        if !is_acknowledged && point != CutPoint::InFlight {
            self.maybe_commit_metadata();
        }
        self.host.cut_power();
        self.host.start();
        self.writer.verify_and_recover(&mut self.host);
        is_acknowledged
    }

    /// Varies how much of an interrupted operation survives. After a completed operation, this
    /// would hide a missing sync of a directory.
    fn maybe_commit_metadata(&mut self) {
        if self.random.random() {
            self.host.image.commit_metadata().unwrap();
        }
    }

    /// After a cut in a rejoin, the node must have its peers' promise and segments, or else be
    /// unformatted and able to rejoin.
    fn cut_rejoin(&mut self) {
        const EPOCH: u64 = 7;
        let mut peers = Quorum::formatted(&[]);
        let roll = self.random.random_range(2..400);
        let segments = [(1, roll), (roll + 1, 500)].map(|(first, last)| {
            peers.segment(&ALL, first, last);
            let path = peers.configs[0].current(JOURNAL).join(finalized_name(first, last));
            Segment { first, last, content: fs::read(path).unwrap() }
        });
        peers.send(&ALL, "newEpoch", &requests::new_epoch(JOURNAL, EPOCH));
        // The node on the image replaces the third node.
        peers.nodes[2] = None;
        let [a, b] = [0, 1].map(|peer| peers.nodes[peer].as_ref().unwrap().rpc);
        let uri = format!("qjournal://{a};{b};{RPC_ADDRESS}/{JOURNAL}");
        let signal_peers =
            |signal| peers.nodes.iter().flatten().for_each(|peer| peer.signal(signal));

        for point in (0..).map(CutPoint::BeforeSync) {
            println!("cut {point:?} in a rejoin");
            self.host.wipe();
            // The syncer starts a rejoin on its own, so no peer may respond before the cut is armed.
            signal_peers(Signal::STOP);
            self.host.start_with_peers(&uri);
            self.host.interrupt_at(point);
            signal_peers(Signal::CONT);
            let has_rejoined = self.await_rejoin().is_some();
            if !has_rejoined {
                self.maybe_commit_metadata();
            }
            self.host.cut_power();
            self.host.start();
            if !self.is_formatted().unwrap() {
                assert!(!has_rejoined, "lost a completed rejoin");
                self.host.start_with_peers(&uri);
                self.await_rejoin().unwrap();
            }
            self.host.assert_promised(EPOCH);
            self.host.assert_finalized(&segments);
            if has_rejoined {
                assert_ne!(point, CutPoint::BeforeSync(0), "no rejoin was interrupted");
                break;
            }
        }
    }

    /// Returns `None` if the rejoin is interrupted.
    fn await_rejoin(&mut self) -> Option<()> {
        let deadline = Instant::now() + REJOIN_TIMEOUT;
        while !self.is_formatted()? {
            assert!(Instant::now() < deadline, "the node did not rejoin");
            thread::sleep(POLL_INTERVAL);
        }
        Some(())
    }

    fn is_formatted(&mut self) -> Option<bool> {
        let reply = self.host.call("isFormatted", &requests::is_formatted(JOURNAL))?;
        Some(reply.ok::<IsFormattedResponseProto>().is_formatted)
    }
}
