//! The rules that assess the health of a nameservice. An unresponsive server is never assumed to be
//! working. A value that the poller is not allowed to read raises no alarm, and is listed as not
//! checked.

mod active;
mod agreement;
mod block_reports;
mod blocks;
mod checkpoints;
mod commands;
mod edit_log;
mod following;
mod foreign;
mod host;
mod margins;
mod names;
mod namespace;
mod none_active;
mod not_serving;
mod outage_steps;
mod prediction;
mod pressure;
mod safe_mode;
mod silent_hosts;
mod starting;
mod steps;
mod takeover;
#[cfg(test)]
mod tests;
mod unchecked;
mod writes;

use hadoop_peers::ha_service::NameNodeState;
use hadoop_peers::state::{JournalQuorum, Text, list};
use itertools::Itertools;

use commands::{Daemon, Verb};
use names::{argument, brief, host, step};

use super::election::Election;
use super::namenode::NameNodeInfo;
use super::nameservice::{ClusterInfo, NameserviceInfo};
use super::prediction::Prediction;
use super::skipped_check::SkippedCheck;
use super::verdict::{Level, Margin, Margins, Step, Verdict};

impl ClusterInfo {
    /// Separates out the nameservices of other clusters, and assesses the remaining nameservices.
    #[must_use]
    pub fn judge(mut self) -> Self {
        foreign::set_aside(&mut self);
        self.judge_all()
    }

    /// Assesses every nameservice, regardless of which cluster it belongs to.
    pub(crate) fn judge_all(mut self) -> Self {
        for ns in &mut self.nameservices {
            ns.silent_hosts = silent_hosts::find(ns, &self.zookeeper, &self.by);
        }
        let verdicts: Vec<_> = self.nameservices.iter().map(|ns| judge(&self, ns)).collect();
        for (nameservice, judged) in self.nameservices.iter_mut().zip(verdicts) {
            nameservice.verdict = judged.verdict;
            nameservice.prediction = judged.prediction;
            nameservice.unchecked = judged.unchecked;
            for (node, obstacle) in nameservice.namenodes.iter_mut().zip(judged.obstacles) {
                node.obstacle = obstacle;
            }
        }
        self
    }
}

/// The result of the rules for one nameservice.
struct Judgement {
    verdict: Verdict,
    unchecked: Vec<SkippedCheck>,
    /// An entry for each NameNode.
    obstacles: Vec<Option<Text>>,
    prediction: Option<Prediction>,
}

fn judge(cluster: &ClusterInfo, ns: &NameserviceInfo) -> Judgement {
    let zookeeper = match ns.has_manual_failover() {
        true => margins::of_unused_zookeeper(),
        false => margins::of_zookeeper(&cluster.zookeeper, ns.election.is_ok()),
    };
    let unchecked = unchecked::list_all(cluster, ns);
    let journal = margins::of_journalnodes(ns);
    let journal_quorum = ns.journal_quorum(margins::may_have_writer(ns));
    let situation = Situation { cluster, ns, journal, journal_quorum, zookeeper };
    let active: Vec<_> = ns.namenodes.iter().filter(|node| node.is_active()).collect();
    let opinion = match active.as_slice() {
        [] => edit_log::overrule_without_active(&situation, none_active::judge(&situation)),
        several if ns.may_be_in_transition => none_active::in_transition(&situation, several),
        [one] => not_serving::overrule(&situation, one, active::judge(&situation, one)),
        several => several_active(&situation, several),
    };
    let obstacles = ns.namenodes.iter().map(|node| {
        let found = takeover::own_obstacle(&situation, node).filter(|found| found.is_known);
        found.filter(|_| node.is(NameNodeState::Standby)).map(|found| found.why.into())
    });
    let obstacles = obstacles.collect();
    let prediction = prediction::predict(&situation, &opinion.namenodes);
    Judgement { obstacles, prediction, verdict: opinion.verdict(situation), unchecked }
}

/// The input to the rules.
struct Situation<'a> {
    cluster: &'a ClusterInfo,
    ns: &'a NameserviceInfo,
    journal: Margin,
    /// The quorum for the present writer or, without one, for the next writer.
    journal_quorum: JournalQuorum,
    zookeeper: Margin,
}

impl<'a> Situation<'a> {
    fn election(&self) -> Option<&'a Election> {
        self.ns.election.as_ref().ok()
    }

    fn holder(&self) -> Option<&'a str> {
        names::holder(self.ns)
    }

    /// Returns the lock holder if neither the NameNode nor its controller accepts connections. The
    /// lock shows that the controller ran moments ago, so both may be listening on another address.
    fn unreachable_holder(&self) -> Option<&'a NameNodeInfo> {
        let holder = self.ns.namenode(self.holder()?)?;
        let is_paused = self.election()?.paused.is_some();
        (holder.is_stopped() && holder.controller.is_down() && !is_paused).then_some(holder)
    }

    /// Whether the poller contacted ZooKeeper. The poller in a JournalNode relies on the
    /// controllers instead.
    fn has_asked_zookeeper(&self) -> bool {
        !self.cluster.zookeeper.servers.is_empty()
    }

    /// The host of a NameNode.
    fn host_of(&self, id: &str) -> Option<&'a str> {
        self.ns.namenode(id).map(|node| host(&node.address)).filter(|host| !host.is_empty())
    }

    /// Returns the number of NameNodes that could be active, which excludes observers.
    fn members(&self) -> u64 {
        let is_member = |node: &&NameNodeInfo| !node.is(NameNodeState::Observer);
        margins::count(self.ns.namenodes.iter().filter(is_member))
    }

    /// Returns `option` followed by the nameservice's name, or nothing if there is only one
    /// nameservice.
    fn option(&self, option: &str) -> String {
        match self.has_several_nameservices() {
            true => format!(" {option}{}", argument(&self.ns.name, "NAMESERVICE")),
            false => String::new(),
        }
    }

    fn has_several_nameservices(&self) -> bool {
        self.cluster.nameservices.len() + self.cluster.foreign.len() > 1
    }

    /// Returns a `dfsadmin` command for this nameservice.
    fn dfsadmin(&self, arguments: &str) -> String {
        format!("hdfs dfsadmin{} {arguments}", self.option("-fs hdfs://"))
    }

    fn may_have_journal_quorum(&self) -> bool {
        self.journal.spare.is_none_or(|spare| spare >= 0)
    }

    fn lacks_zookeeper_quorum(&self) -> bool {
        self.zookeeper.spare.is_some_and(|spare| spare < 0)
    }

    /// Describes a shortage of JournalNodes: how many work, and how many a quorum needs.
    fn quorum(&self) -> String {
        let Margin { working, total, needed, .. } = &self.journal;
        let are = if *working == 1 { "is" } else { "are" };
        let state = margins::working_state(self.ns);
        format!("{working} of {total} JournalNodes {are} {state}, but a quorum requires {needed}")
    }
}

/// The reason why a NameNode cannot take over.
struct Obstacle {
    why: String,
    /// `true` for a confirmed fault, `false` if information is missing.
    is_known: bool,
}

impl Obstacle {
    fn known(why: impl Into<String>) -> Self {
        Self { why: why.into(), is_known: true }
    }

    fn missing(why: impl Into<String>) -> Self {
        Self { why: why.into(), is_known: false }
    }
}

/// A fault that keeps a NameNode from starting or from taking over.
struct HostFault {
    why: String,
    step: Step,
    /// Whether starting the NameNode needs no step of its own, because `step` starts it or because
    /// the NameNode would exit again.
    replaces_start: bool,
}

/// The result of the rules, before the margins that all rules share are added.
#[derive(Default)]
struct Opinion {
    level: Option<Level>,
    headline: String,
    sentence: String,
    since_ms: Option<u64>,
    namenodes: Margin,
    steps: Vec<Step>,
}

impl Opinion {
    /// Pressure on a NameNode that is or may be active explains a stall or a silence, so it comes
    /// before the steps for those symptoms.
    fn add_pressure(&mut self, situation: &Situation<'_>) {
        for node in &situation.ns.namenodes {
            let is_slow = node.role.is_err() || node.stall().is_some();
            let position = if is_slow { 0 } else { self.steps.len() };
            let steps = pressure::findings(node).into_iter().map(|(_, step)| step);
            self.steps.splice(position..position, steps);
        }
    }

    fn verdict(mut self, situation: Situation<'_>) -> Verdict {
        if self.level == Some(Level::Trouble) {
            let unrelated = steps::unrelated_to_outage(&situation);
            self.steps.sort_by_key(|step| unrelated.contains(step));
        }
        self.add_pressure(&situation);
        self.steps = starting::warning(&situation).into_iter().chain(self.steps).unique().collect();
        silent_hosts::merge_steps(&situation, &mut self.steps);
        if self.level != Some(Level::Ok) && self.steps.is_empty() {
            self.steps.push(Step::fallback());
        }
        Verdict {
            level: self.level,
            headline: self.headline.into(),
            sentence: self.sentence.into(),
            writes: writes::judge(&situation),
            since_ms: self.since_ms,
            margins: Margins {
                namenodes: self.namenodes,
                journalnodes: situation.journal,
                zookeeper: situation.zookeeper,
            },
            steps: self.steps,
        }
    }
}

/// Assesses a split-brain, in which several NameNodes report that they are active. Only one of them
/// can write, because the JournalNodes reject all other writers.
fn several_active(situation: &Situation<'_>, active: &[&NameNodeInfo]) -> Opinion {
    let names: Vec<_> = active.iter().map(|node| brief(&node.id)).collect();
    let holder = situation.holder().filter(|holder| active.iter().any(|node| *node.id == **holder));
    let sentence = match holder {
        Some(holder) => format!(
            "{} holds the election lock. Clients of the other NameNodes may get stale reads.",
            brief(holder)
        ),
        None => {
            let is_free = situation.election().is_some_and(|election| election.lock.is_none());
            let lock = match is_free || situation.holder().is_some() {
                true => "None of the active NameNodes holds the election lock.",
                false => "The holder of the election lock is unknown.",
            };
            format!(
                "{lock} Only one NameNode can write, and clients of the others may get stale reads."
            )
        }
    };
    let stop = |node: &&NameNodeInfo| {
        let text = format!("Stop {}:", brief(&node.id));
        step(text, situation.command(Daemon::NameNode(node), Verb::Stop), Some(host(&node.address)))
    };
    let steps = match holder {
        Some(holder) => active.iter().filter(|node| *node.id != *holder).map(stop).collect(),
        None => {
            let text = "Find out which NameNode is writing to the journal, then stop the others:";
            vec![step(text, "journalnode status", None)]
        }
    };
    Opinion {
        level: Some(Level::Trouble),
        headline: format!("{} report that they are active (split-brain).", list(&names, "and")),
        sentence,
        namenodes: Margin {
            spare: Some(0),
            total: situation.members(),
            working: names.len() as u64,
            needed: 1,
            summary: format!("{} are active", names.len()).into(),
            detail: "only one NameNode should be active".into(),
            ..Margin::default()
        },
        steps,
        ..Opinion::default()
    }
}
