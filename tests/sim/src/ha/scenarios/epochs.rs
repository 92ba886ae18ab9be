//! Tests of the epoch that ends a lease. The controller queries fake JournalNodes, whose epochs the
//! NameNodes do not change.

use std::net::SocketAddr;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};

use bytes::Bytes;
use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use hadoop_ipc::call::class_name;
use hadoop_ipc::server::{
    Call, CallError, Protocol, ProtocolDescriptor, RpcException, Server, ServerOptions,
};
use hadoop_proto::qjournal::{
    GetJournalStateResponseProto, NewEpochRequestProto, NewEpochResponseProto,
};
use hadoop_proto::{Message, decode};

use super::*;
use crate::ha::topology::{any_address, quorum_host};
use crate::hosts::namespace;

/// The epoch that every JournalNode has promised to the old active.
const OLD_EPOCH: u64 = 7;
const FAKE_JOURNAL_PORT: u16 = 18485;

/// An old active NameNode that cannot be fenced, and the JournalNodes that store its edits.
struct LostActive {
    world: World,
    journal: Vec<FakeJournalNode>,
}

impl LostActive {
    /// Returns a world in which nn2 has an address that never responds.
    fn silent(world: World) -> Self {
        world.partition(NN2, SCENARIO_TIMEOUT);
        Self::of(world)
    }

    fn of(world: World) -> Self {
        let journal: Vec<_> =
            (0..3).map(|index| FakeJournalNode::start(index, OLD_EPOCH)).collect();
        let nodes: Vec<_> = journal.iter().map(|node| node.address.to_string()).collect();
        let uri = format!("qjournal://{}/journal1", nodes.join(";"));
        world.leave_breadcrumb_of_nn2();
        let world = world.set("dfs.namenode.shared.edits.dir", uri);
        Self { world, journal }
    }

    fn with_lease(self) -> Self {
        let record = format!(
            r#"{{"namenode":"ns1/nn2","hostname":"{}","breadcrumb_mzxid":{}}}"#,
            namenode_host(NN2),
            self.world.breadcrumb().unwrap().mzxid
        );
        self.world.ensemble.put("/hadoop-ha/ns1/zkfc-rs/self-fencing", record.as_bytes());
        self
    }

    fn epochs(&self) -> Vec<u64> {
        self.journal.iter().map(FakeJournalNode::epoch).collect()
    }

    /// Waits until the reason for the stuck fencing contains `expected`. nn1 must not be active.
    async fn stays_stuck(&self, node: &ControllerProcess, expected: &str) {
        let reason = || node.status().stuck_fencing.map(|stuck| stuck.reason).unwrap_or_default();
        until(expected, || reason().contains(expected)).await;
        assert!(!self.world.nn1.is_active());
        assert!(
            self.world
                .nn1
                .transitions()
                .iter()
                .all(|transitions| transitions != "transitionToActive")
        );
    }
}

#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn fc_042_a_lease_expires_once_a_majority_has_promised_a_higher_epoch() {
    scenario(async |world| {
        let lost = LostActive::silent(world).with_lease();
        lost.journal[0].kill();
        let node = lost.world.run_until(NN1, "ACTIVE").await;
        assert_eq!(lost.epochs()[1..], [OLD_EPOCH + 1; 2]);
        assert_eq!(node.fenced_by().as_deref(), Some("self-fencing"));
    });
}

#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn without_a_lease_silence_counts_for_nothing() {
    scenario(async |world| {
        let world = world.set("dfs.ha.zkfc.rs.fencing.evidence.silence", "10s");
        let lost = LostActive::silent(world);
        let node = lost.world.run(NN1).await;
        lost.stays_stuck(&node, "sshfence").await;
        assert_eq!(lost.epochs(), [OLD_EPOCH; 3]);
    });
}

#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn a_lease_does_not_expire_without_a_majority_of_journalnodes() {
    scenario(async |world| {
        let lost = LostActive::silent(world).with_lease();
        // The JournalNodes stay reachable, because the survey would otherwise prevent fencing.
        lost.journal[0].fail_calls();
        lost.journal[1].fail_calls();
        let node = lost.world.run(NN1).await;
        lost.stays_stuck(&node, "sshfence").await;
        assert_eq!(lost.epochs()[2], OLD_EPOCH);
    });
}

#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn a_lost_race_for_the_epoch_is_run_again() {
    scenario(async |world| {
        let lost = LostActive::silent(world).with_lease();
        lost.journal.iter().for_each(|node| node.expect_rival(20));
        lost.world.run_until(NN1, "ACTIVE").await;
        assert!(lost.epochs().iter().filter(|epoch| **epoch == 21).count() >= 2);
    });
}

#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn controller_that_may_have_lost_the_lock_does_not_raise_the_epoch() {
    scenario(async |world| {
        let lost = LostActive::silent(world).with_lease();
        // The record is marked at once, and the JournalNodes respond after the session's validity.
        lost.journal.iter().for_each(|node| node.delay_states(Duration::from_secs(9)));
        let node = lost.world.run(NN1).await;
        let record = || lost.world.ensemble.data("/hadoop-ha/ns1/zkfc-rs/self-fencing").unwrap();
        until("the record is marked", || String::from_utf8_lossy(&record()).contains("true")).await;
        lost.world.ensemble.set_quorum(false);
        sleep(Duration::from_secs(30)).await;
        assert!(node.fenced_by().is_none());
        assert_eq!(lost.epochs(), [OLD_EPOCH; 3]);
    });
}

static DESCRIPTOR: ProtocolDescriptor = ProtocolDescriptor {
    name: "org.apache.hadoop.hdfs.qjournal.protocol.QJournalProtocol",
    version: 1,
    pb_class: "org.apache.hadoop.hdfs.qjournal.protocolPB.QJournalProtocolPB",
    method_hashes: &[],
};

struct Journal {
    /// The last promised epoch, and an epoch that a competing writer obtains before the next
    /// `newEpoch`.
    epochs: Mutex<(u64, Option<u64>)>,
    is_failing: AtomicBool,
    state_delay: Mutex<Duration>,
}

/// A fake JournalNode that only promises epochs, and the server that runs it.
struct FakeJournalNode {
    address: SocketAddr,
    journal: Arc<Journal>,
    process: kernel::ProcessId,
}

impl FakeJournalNode {
    fn start(index: usize, epoch: u64) -> Self {
        let journal = Arc::new(Journal {
            epochs: Mutex::new((epoch, None)),
            is_failing: false.into(),
            state_delay: Mutex::default(),
        });
        let protocols: Vec<Arc<dyn Protocol>> = vec![journal.clone()];
        let process = kernel::start(quorum_host(index), "fake JournalNode".to_owned(), async {
            let server =
                Server::bind(any_address(FAKE_JOURNAL_PORT), ServerOptions::default(), protocols);
            server.await.unwrap().serve(std::future::pending()).await;
        });
        Self { address: (quorum_host(index), FAKE_JOURNAL_PORT).into(), journal, process }
    }

    fn epoch(&self) -> u64 {
        self.journal.epochs.lock().unwrap().0
    }

    /// Makes a competing writer obtain `epoch` just before the next `newEpoch` call.
    fn expect_rival(&self, epoch: u64) {
        self.journal.epochs.lock().unwrap().1 = Some(epoch);
    }

    /// Makes the JournalNode respond to every call with an exception.
    fn fail_calls(&self) {
        self.journal.is_failing.store(true, Ordering::Relaxed);
    }

    /// Delays each response to `getJournalState`.
    fn delay_states(&self, delay: Duration) {
        *self.journal.state_delay.lock().unwrap() = delay;
    }

    fn kill(&self) {
        kernel::kill(self.process);
    }
}

impl Journal {
    fn new_epoch(&self, request: &NewEpochRequestProto) -> Result<Bytes, CallError> {
        let mut journal = self.epochs.lock().unwrap();
        if let Some(rival) = journal.1.take() {
            journal.0 = rival;
        }
        assert_eq!(request.ns_info.storage_info.cluster_id, namespace().storage.cluster_id);
        assert_eq!(request.jid.identifier, "journal1");
        if request.epoch <= journal.0 {
            let text = format!("Proposed epoch {} <= last promise {}", request.epoch, journal.0);
            return Err(RpcException::new(class_name::IO, text).into());
        }
        journal.0 = request.epoch;
        Ok(NewEpochResponseProto { last_segment_tx_id: None }.encode_to_vec().into())
    }
}

impl Protocol for Journal {
    fn descriptor(&self) -> &ProtocolDescriptor {
        &DESCRIPTOR
    }

    fn call(self: Arc<Self>, call: Call) -> BoxFuture<'static, Result<Bytes, CallError>> {
        async move {
            if self.is_failing.load(Ordering::Relaxed) {
                return Err(RpcException::new(class_name::IO, "the disk has failed").into());
            }
            if call.method == "getJournalState" {
                let delay = *self.state_delay.lock().unwrap();
                sleep(delay).await;
            }
            match call.method.as_str() {
                "getJournalState" => Ok(GetJournalStateResponseProto {
                    last_promised_epoch: self.epochs.lock().unwrap().0,
                    http_port: 0,
                    from_url: None,
                }
                .encode_to_vec()
                .into()),
                "newEpoch" => self.new_epoch(&decode(call.request).unwrap()),
                "getJournalReport" | "getEditLogManifest" => Err(CallError::NoSuchMethod),
                other => panic!("{other} is not asked for"),
            }
        }
        .boxed()
    }
}
