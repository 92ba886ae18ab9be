//! Steps that mend each trouble.

use std::time::Duration;

use super::margins::{has_answered, is_in_step};
use super::names::{brief, distinct, host, list};
use super::{Situation, takeover};
use crate::cluster::verdict::Step;
use crate::overview::model::{FencingTest, JournalNode, JournalNodeState, NameNode, NameNodeState};
use crate::tools::time::{span, utc};

/// A disk with less free space is about to fill up.
const LOW_BYTES: u64 = 1 << 30;

/// A writer waits for a sync; it gives up after 20 s.
const SLOW_MICROS: u64 = 1_000_000;

pub(super) fn step(
    text: impl Into<String>,
    command: impl Into<String>,
    host: Option<&str>,
) -> Step {
    Step {
        text: text.into().into(),
        command: Some(command.into().into()),
        host: host.filter(|host| !host.is_empty()).map(Into::into),
    }
}

/// Steps that mend what is broken.
pub(super) fn repairs(situation: &Situation<'_>, active: Option<&NameNode>) -> Vec<Step> {
    let mut steps = servers(situation, active);
    for node in &situation.ns.namenodes {
        let is_to_be_fenced = situation.ns.to_be_fenced.as_deref().map(super::namenode);
        // Starting an old active does not replace its fencing.
        if active.is_some() || is_to_be_fenced != Some(&*node.id) {
            steps.extend(namenode(node));
        }
    }
    steps
}

/// The same but for the NameNodes.
pub(super) fn servers(situation: &Situation<'_>, active: Option<&NameNode>) -> Vec<Step> {
    let mut steps = journalnodes(situation, active);
    steps.extend(election(situation));
    steps.extend(zookeeper(situation));
    steps.extend(backup(situation));
    steps
}

/// A backup gets on every few seconds.
const OLD_BACKUP_MS: u64 = 600_000;

fn backup(situation: &Situation<'_>) -> Option<Step> {
    let archive = situation.ns.journal.archive.as_ref()?;
    let old_ms = situation.overview.at_ms.saturating_sub(archive.at_ms);
    if old_ms <= OLD_BACKUP_MS {
        // The only error that does not stop the copy of the edits is that of a snapshot.
        let why = archive.error.as_deref()?.strip_prefix("cannot keep snapshots")?;
        let text =
            format!("The archiver cannot keep snapshots{}. Check:", why.trim_end_matches('.'));
        return Some(step(text, "hdfs lsSnapshottableDir", None));
    }
    let old = span(Duration::from_millis(old_ms));
    let why = archive.error.as_deref().unwrap_or("its archiver does not run");
    let text = format!("The backup is {old} old: {}. Try it:", why.trim_end_matches('.'));
    Some(step(text, format!("journalnode archive --to {} --once", archive.place), None))
}

fn journalnodes(situation: &Situation<'_>, active: Option<&NameNode>) -> Vec<Step> {
    let nodes = &situation.ns.journal.nodes;
    let names = distinct(nodes.iter().map(|node| &node.address));
    let mut steps: Vec<_> =
        nodes.iter().zip(&names).filter_map(|(node, name)| journalnode(node, name)).collect();
    let is_left_out = |node: &JournalNode| {
        use JournalNodeState::{NotFormatted, OutOfService};
        let waits_for_more = matches!(node.state, Some(NotFormatted | OutOfService));
        has_answered(node) && !is_in_step(node) && !waits_for_more
    };
    let left_out = nodes.iter().zip(&names).filter(|(node, _)| is_left_out(node));
    let left_out: Vec<_> = left_out.map(|(_, name)| name.clone()).collect();
    if active.is_some() && !left_out.is_empty() {
        let filesystem = situation.option("-fs hdfs://");
        let text = format!(
            "The writer continues without {} until it begins a new segment. Have it do so now, \
             as HDFS's superuser:",
            list(&left_out, "and")
        );
        steps.push(step(text, format!("hdfs dfsadmin{filesystem} -rollEdits"), None));
    }
    steps.extend(nodes.iter().zip(&names).flat_map(|(node, name)| disk(node, name)));
    steps
}

fn journalnode(node: &JournalNode, name: &str) -> Option<Step> {
    let at = Some(host(&node.address));
    let is_java = node.java == Some(true);
    match node.state? {
        JournalNodeState::Unreachable => {
            let command = match is_java {
                true => "hdfs --daemon status journalnode",
                false => "systemctl status journalnode",
            };
            Some(step(
                format!("{name} does not answer. See whether its JournalNode runs:"),
                command,
                at,
            ))
        }
        JournalNodeState::OutOfService if node.full_disk().is_some() => {
            let why = node.full_disk().unwrap_or_default();
            let why = why.trim_start_matches("its disk is ");
            Some(step(format!("The disk of {name} is {why}. Make room:"), "df -h", at))
        }
        JournalNodeState::OutOfService => {
            Some(step(format!("The disk of {name} failed. See what the kernel says:"), "dmesg", at))
        }
        JournalNodeState::NotFormatted if is_java => Some(step(
            format!(
                "{name} has no journal. If its disk is mounted, copy the directory of another \
                 JournalNode. Look first:"
            ),
            "df -h",
            at,
        )),
        JournalNodeState::NotFormatted => {
            let how = node.reason.as_deref().map(|how| format!(" ({how})")).unwrap_or_default();
            let text = format!(
                "{name} has no journal{how}. It comes back by itself, unless its disk is not mounted:"
            );
            Some(step(text, "df -h", at))
        }
        _ => None,
    }
}

fn disk(node: &JournalNode, name: &str) -> Vec<Step> {
    let at = Some(host(&node.address));
    let is_low = |bytes: &u64| *bytes < LOW_BYTES && node.full_disk().is_none();
    let low = node.free_bytes.filter(is_low).map(|bytes| {
        let text =
            format!("The disk of {name} is almost full: {} MiB are free. Make room:", bytes >> 20);
        step(text, "df -h", at)
    });
    let slow = node.sync_p99_micros.filter(|micros| *micros >= SLOW_MICROS).map(|micros| {
        let text =
            format!("The disk of {name} is slow: a sync takes {} ms. See why:", micros / 1000);
        step(text, "iostat -x 1", at)
    });
    low.into_iter().chain(slow).collect()
}

fn election(situation: &Situation<'_>) -> Vec<Step> {
    let Some(election) = &situation.ns.election else { return Vec::new() };
    let format = (election.formatted == Some(false)).then(|| {
        let text = "ZooKeeper has nothing about this nameservice. If every NameNode that does not \
                    answer is certainly off, prepare it:";
        step(
            text,
            "zkfc-rs -formatZK",
            situation.ns.namenodes.first().map(|node| host(&node.address)),
        )
    });
    let pause = election.paused.as_ref().map(|pause| {
        let why = if pause.why.is_empty() { String::new() } else { format!(" ({})", pause.why) };
        let (by, at) = (brief(&pause.by), utc(pause.at_ms));
        let text = format!("{by} paused automatic failover at {at}{why}. To end that:");
        step(text, format!("zkfc-rs resume{}", situation.option("--nameservice ")), None)
    });
    format.into_iter().chain(pause).collect()
}

fn zookeeper(situation: &Situation<'_>) -> Vec<Step> {
    let servers = &situation.overview.zookeeper.servers;
    let names = distinct(servers.iter().map(|server| &server.address));
    let broken = servers.iter().zip(&names).filter_map(|(server, name)| {
        let error = server.error.as_ref()?;
        let text = format!("ZooKeeper on {name}: {}. Ask it:", error.trim_end_matches('.'));
        Some(step(text, "zkServer.sh status", Some(host(&server.address))))
    });
    broken.collect()
}

/// The first thing that is wrong with a NameNode or its controller.
fn namenode(node: &NameNode) -> Option<Step> {
    let (id, at) = (brief(&node.id), Some(host(&node.address)));
    if node.state.is_none() {
        node.state_error.as_ref()?;
        let text = match node.is_stopped {
            Some(true) => format!("{id} does not run. Start it:"),
            _ => format!("{id} does not answer. If it does not run, start it:"),
        };
        return Some(step(text, "hdfs --daemon start namenode", at));
    }
    if node.healthy == Some(false) {
        let why = node.health_error.as_deref().unwrap_or("it does not say why");
        let text =
            format!("{id} is not healthy: {}. Look at its disks:", why.trim_end_matches('.'));
        return Some(step(text, "df -h", at));
    }
    if node.controller_listens == Some(false) {
        let command = match node.controller_java {
            Some(true) => "hdfs --daemon start zkfc",
            _ => "systemctl start zkfc-rs",
        };
        return Some(step(
            format!("The controller of {id} does not answer. Start it:"),
            command,
            at,
        ));
    }
    if node.state == Some(NameNodeState::Standby) && node.ready == Some(false) {
        let why = node.not_ready_reason.as_deref().unwrap_or("it does not say why");
        let text = format!("{id} is not ready: {}. Look again:", why.trim_end_matches('.'));
        return Some(step(text, "zkfc-rs status", None));
    }
    None
}

/// Steps that are left to make sure that the active NameNode can be fenced.
pub(super) fn fencing_tests(situation: &Situation<'_>, active: &NameNode) -> Vec<Step> {
    let is_standby = |node: &&NameNode| node.state == Some(NameNodeState::Standby);
    let standbys = situation.ns.namenodes.iter().filter(is_standby);
    let steps = standbys.filter_map(|standby| {
        let obstacle = takeover::fencing(situation, active, standby)?;
        if !obstacle.is_known && takeover::waits_for_self_fencing(active, standby) {
            return None;
        }
        let mut tests = active.fencing.iter().filter(|test| test.by == standby.id);
        tests.find_map(|test| remedy(situation, test)).or_else(|| {
            let (id, active_id) = (brief(&standby.id), brief(&active.id));
            let text = match standby.controller_java {
                _ if obstacle.is_known => format!("{}. See why:", obstacle.why),
                Some(true) => format!(
                    "Java's controller of {id} never tests that it can fence {active_id}. Do it by \
                     hand:"
                ),
                _ => format!("Test that {id} can fence {active_id}:"),
            };
            Some(step(text, "zkfc-rs check-fence", Some(host(&standby.address))))
        })
    });
    steps.collect()
}

/// The remedy for a fencing test that failed, if it reported one.
pub(super) fn remedy(situation: &Situation<'_>, test: &FencingTest) -> Option<Step> {
    let remedy = test.remedy.as_deref().filter(|_| test.ok == Some(false))?;
    let mut letters = remedy.trim_end_matches('.').chars();
    let first = letters.next()?.to_uppercase();
    let text = format!("{}{}. Then test it again:", first, letters.as_str());
    Some(step(text, "zkfc-rs check-fence", situation.host_of(&test.by)))
}
