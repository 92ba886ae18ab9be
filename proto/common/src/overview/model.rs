//! The format of `/overview.json`, as released. New facts go into the cluster model, and from there into
//! additional keys.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::cluster::{
    Archive, Election, Failover, FencingTest, Hours, NameNodeState, OngoingFailover, SilentSource,
    Text, Verdict, full_disk,
};

/// The state of one or more nameservices at one moment. `…_ms` in `at_ms`, `since_ms` and the like
/// is milliseconds since 1970, by the clock of the host that answers; elsewhere it is a duration.
/// `None` is what is not known.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Overview {
    /// When this was put together. The page takes figures for old whose time stands still.
    pub at_ms: u64,
    /// The host that answers.
    pub by: Text,
    /// The sources that were asked and did not answer.
    pub silent: Vec<SilentSource>,
    /// The ensemble that all nameservices share.
    pub zookeeper: ZooKeeper,
    /// In the order of the configuration.
    pub nameservices: Vec<Nameservice>,
    /// The lead of other hosts' clocks over this one's, in milliseconds, by the server that
    /// reported its time.
    #[serde(default)]
    pub clocks_ahead_ms: BTreeMap<Text, i64>,
}

/// The servers of ZooKeeper.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct ZooKeeper {
    /// The number of servers that have a vote.
    pub voters: Option<u64>,
    /// The number of these that answered that they vote.
    pub voters_up: Option<u64>,
    /// The number that makes a majority.
    pub majority: Option<u64>,
    /// In the order of `ha.zookeeper.quorum`.
    pub servers: Vec<ZooKeeperServer>,
}

/// One server of ZooKeeper.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct ZooKeeperServer {
    /// `host:port`.
    pub address: Text,
    /// `leader`, `follower`, `observer`, `standalone`, `unreachable`, `not serving` or `unknown`.
    pub role: Option<Text>,
    /// The reason why it has none of the first four roles.
    pub error: Option<Text>,
    /// The mean time of its answers.
    pub latency_avg_ms: Option<f64>,
    /// The longest time of an answer.
    pub latency_max_ms: Option<u64>,
}

/// One nameservice.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Nameservice {
    /// Its name.
    pub nameservice: Text,
    /// The meaning of all of this. [`Overview::judge`] fills it in; collectors leave it out.
    #[serde(default)]
    pub verdict: Option<Verdict>,
    /// `nameservice/namenode` of an old active that must be fenced before another takes over.
    pub to_be_fenced: Option<Text>,
    /// The election in ZooKeeper; `None` if it could not be read.
    pub election: Option<Election>,
    /// In the order of the configuration.
    pub namenodes: Vec<NameNode>,
    /// The time for which the active NameNode may be silent before its controller lets another take
    /// over.
    pub silence_limit_ms: Option<u64>,
    /// The failover that is under way.
    pub failover: Option<OngoingFailover>,
    /// The JournalNodes.
    pub journal: Journal,
    /// Those that ended, the latest first.
    pub failovers: Vec<Failover>,
    /// The last hours.
    pub hours: Option<Hours>,
}

/// One NameNode and its controller.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct NameNode {
    /// Its name in the nameservice.
    pub id: Text,
    /// `host:port` of its RPC server.
    pub address: Text,
    /// The state that it reports; `None` if it does not answer, or was not asked.
    pub state: Option<NameNodeState>,
    /// The reason why it reports none. With neither of the two it was not asked.
    pub state_error: Option<Text>,
    /// Whether its host refuses connections to it, since no process listens there.
    pub is_stopped: Option<bool>,
    /// When it came into this state.
    pub since_ms: Option<u64>,
    /// Whether it reports that it is healthy.
    pub healthy: Option<bool>,
    /// The reason why it is not.
    pub health_error: Option<Text>,
    /// Whether a standby reports that it could become active.
    pub ready: Option<bool>,
    /// The reason why it could not.
    pub not_ready_reason: Option<Text>,
    /// The last transaction that it has written or applied.
    pub last_txid: Option<u64>,
    /// The number of transactions that the active one has and this one lacks.
    pub lag_txns: Option<u64>,
    /// When the last checkpoint was made. Only the active one counts.
    pub checkpoint_ms: Option<u64>,
    /// The number of transactions since then.
    pub txns_since_checkpoint: Option<u64>,
    /// Whether its controller listens.
    pub controller_listens: Option<bool>,
    /// The reason why it seems not to.
    pub controller_error: Option<Text>,
    /// Whether its controller is Java's.
    pub controller_java: Option<bool>,
    /// The last attempt of each other controller to fence it, short of killing it.
    pub fencing: Vec<FencingTest>,
    /// Whether its controller stops it if both are cut off. Then it need not be fenced.
    #[serde(default)]
    pub self_fencing: Option<bool>,
    /// The reason why it does not.
    #[serde(default)]
    pub self_fencing_error: Option<Text>,
}

/// The JournalNodes of a nameservice.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Journal {
    /// The number that a writer needs.
    pub needed: Option<u64>,
    /// The highest transaction that is known to be committed.
    pub committed_txid: Option<u64>,
    /// In the order of the configuration.
    pub nodes: Vec<JournalNode>,
    /// The backup of the namespace, if its archiver reported to one of our JournalNodes.
    #[serde(default)]
    pub archive: Option<Archive>,
}

/// One JournalNode.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct JournalNode {
    /// `host:port` of its RPC server.
    pub address: Text,
    /// Its state among the others; `None` if it was not asked.
    pub state: Option<JournalNodeState>,
    /// Its relation to its writer: `in-step`, `idle`, `awaiting-writer` or `out-of-step`. Java's
    /// does not report it.
    pub standing: Option<Text>,
    /// The reason why its state is not `ok`.
    pub reason: Option<Text>,
    /// Whether it is Java's.
    pub java: Option<bool>,
    /// Its last transaction.
    pub last_txid: Option<u64>,
    /// The number of committed transactions that it lacks.
    pub lag_txns: Option<u64>,
    /// Half of its syncs of the last minute took no longer.
    pub sync_p50_micros: Option<u64>,
    /// 99 of 100 of its syncs of the last minute took no longer.
    pub sync_p99_micros: Option<u64>,
    /// The free space on its disk.
    pub free_bytes: Option<u64>,
    /// With less free space it begins no segment.
    pub reserve_bytes: Option<u64>,
    /// When its last batch was written, if one was since it started.
    pub last_write_ms: Option<u64>,
    /// When the figures were read, if not just now.
    #[serde(default)]
    pub as_of_ms: Option<u64>,
    /// The epoch that it promised: no writer with a lower one may write.
    #[serde(default)]
    pub promised_epoch: Option<u64>,
    /// `http://host:port` of its web server, or `https`.
    #[serde(default)]
    pub web_address: Option<Text>,
}

impl JournalNode {
    /// The fault of its disk if that is full: it takes no further segment.
    pub fn full_disk(&self) -> Option<String> {
        full_disk(self.free_bytes, self.reserve_bytes)
    }
}

/// The state of a JournalNode among the others, in the words of `journalnode status --json`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum JournalNodeState {
    /// In step.
    Ok,
    /// It lacks committed transactions.
    Behind,
    /// It has them, but its writer ignores it until the next segment.
    OutOfStep,
    /// Its disk failed, or is full.
    OutOfService,
    /// It does not have the journal.
    NotFormatted,
    /// It did not answer, or not enough; or something newer than this program.
    #[serde(other)]
    Unreachable,
}
