//! The rules of the verdict. What is not known is never taken for good.

mod active;
mod margins;
mod names;
mod none_active;
mod steps;
mod takeover;

use names::{argument, brief, host, list, namenode};
use steps::step;

use super::verdict::{Level, Margin, Margins, Step, Verdict};
use crate::overview::model::{NameNode, NameNodeState, Nameservice, Overview};

/// Judges a nameservice of this overview.
pub(crate) fn judge(overview: &Overview, ns: &Nameservice) -> Verdict {
    let zookeeper = margins::of_zookeeper(&overview.zookeeper, ns.election.is_some());
    let situation = Situation { overview, ns, journal: margins::of_journalnodes(ns), zookeeper };
    let is_active = |node: &&NameNode| node.state == Some(NameNodeState::Active);
    let active: Vec<_> = ns.namenodes.iter().filter(is_active).collect();
    let opinion = match active.as_slice() {
        [] => none_active::judge(&situation),
        [one] => active::judge(&situation, one),
        several => several_active(&situation, several),
    };
    opinion.verdict(situation)
}

/// The input of the rules.
struct Situation<'a> {
    overview: &'a Overview,
    ns: &'a Nameservice,
    journal: Margin,
    zookeeper: Margin,
}

impl<'a> Situation<'a> {
    /// The name of the NameNode that holds the lock.
    fn holder(&self) -> Option<&'a str> {
        let lock = self.ns.election.as_ref()?.lock.as_ref()?;
        lock.namenode.as_deref().map(namenode)
    }

    /// A JournalNode does not ask it, and relies on controllers.
    fn has_asked_zookeeper(&self) -> bool {
        !self.overview.zookeeper.servers.is_empty()
    }

    fn find(&self, id: &str) -> Option<&'a NameNode> {
        self.ns.namenodes.iter().find(|node| *node.id == *id)
    }

    /// The host of a NameNode.
    fn host_of(&self, id: &str) -> Option<&'a str> {
        self.find(id).map(|node| host(&node.address)).filter(|host| !host.is_empty())
    }

    /// NameNodes that could be active.
    fn members(&self) -> u64 {
        let is_member = |node: &&NameNode| node.state != Some(NameNodeState::Observer);
        margins::count(self.ns.namenodes.iter().filter(is_member))
    }

    /// An option of zkfc-rs, where one is needed to tell nameservices apart.
    fn option(&self, option: &str) -> String {
        match self.overview.nameservices.len() {
            0 | 1 => String::new(),
            _ => format!(" {option}{}", argument(&self.ns.nameservice, "NAMESERVICE")),
        }
    }

    /// Too few JournalNodes in step, in words.
    fn quorum(&self) -> String {
        let Margin { working, total, needed, .. } = &self.journal;
        let are = if *working == 1 { "is" } else { "are" };
        format!("{working} of {total} JournalNodes {are} in step, {needed} are needed")
    }
}

/// The result of the rules, without the margins that they all share.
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
    fn verdict(mut self, situation: Situation<'_>) -> Verdict {
        if self.level != Some(Level::Ok) && self.steps.is_empty() {
            self.steps.push(step("Find out more:", "zkfc-rs doctor", None));
        }
        Verdict {
            level: self.level,
            headline: self.headline.into(),
            sentence: self.sentence.into(),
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

/// Only one of them can write: the JournalNodes take nothing from the others.
fn several_active(situation: &Situation<'_>, active: &[&NameNode]) -> Opinion {
    let names: Vec<_> = active.iter().map(|node| brief(&node.id)).collect();
    let holder = situation.holder().filter(|holder| active.iter().any(|node| *node.id == **holder));
    let sentence = match holder {
        Some(holder) => format!(
            "{} holds the lock. Clients that read from another may get old data.",
            brief(holder)
        ),
        None => "None of them holds the lock. Only one can write; clients that read from \
                 another may get old data."
            .to_owned(),
    };
    let stop = |node: &&NameNode| {
        let text = format!("Stop {}:", brief(&node.id));
        step(text, "hdfs --daemon stop namenode", Some(host(&node.address)))
    };
    let steps = match holder {
        Some(holder) => active.iter().filter(|node| *node.id != *holder).map(stop).collect(),
        None => {
            let text = "Find out which one writes, and stop the others:";
            vec![step(text, "journalnode status", None)]
        }
    };
    Opinion {
        level: Some(Level::Trouble),
        headline: format!("{} say that they are active.", list(&names, "and")),
        sentence,
        namenodes: Margin {
            spare: Some(0),
            total: situation.members(),
            working: names.len() as u64,
            needed: 1,
            summary: format!("{} are active", names.len()).into(),
            detail: "only one may be".into(),
            ..Margin::default()
        },
        steps,
        ..Opinion::default()
    }
}
