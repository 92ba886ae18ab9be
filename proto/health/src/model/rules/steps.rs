//! The repair steps that are suggested to an operator for each problem.

mod missing_journal;

use std::time::Duration;

use hadoop_conf::keys::{HA_ZKFC_PORT, HA_ZOOKEEPER_QUORUM};
use hadoop_conf::{is_majority_lost, majority};
use hadoop_peers::ha_service::NameNodeState;
use hadoop_peers::state::{
    Implementation, JournalNodeInfo, JournalQuorum, PollErrorKind, Supervision, Suspension,
    SyncState, error_kind, list,
};
use hadoop_process::tools::shell::quote;
use hadoop_process::tools::size;
use hadoop_process::tools::time::{span, utc};

use super::commands::{Daemon, Verb};
use super::names::{advice, argument, brief, distinct, host, step};
use super::{Situation, edit_log, following, namespace, safe_mode, starting, takeover};
use crate::model::election::FencingTest;
use crate::model::namenode::{Condition, Health, NameNodeInfo, Readiness};
use crate::model::verdict::Step;
use crate::model::zookeeper::ZooKeeperRole;

/// A disk with less free space than this is reported as almost full.
const LOW_BYTES: u64 = 1 << 30;

/// The latency at which a sync is reported as slow. The writer times out after 20 s.
const SLOW_MICROS: u64 = 1_000_000;

/// Strips the trailing period from a server's reason, for use inside a sentence.
pub(super) fn stated_reason(reason: &str) -> &str {
    if reason.is_empty() { "no reason was given" } else { reason.trim_end_matches('.') }
}

/// Returns the steps that repair a nameservice with an active NameNode.
pub(super) fn repairs(situation: &Situation<'_>, active: &NameNodeInfo) -> Vec<Step> {
    let mut steps = servers(situation, Some(active));
    // If another controller started before the active NameNode's controller, it would fail over.
    let mut nodes: Vec<_> = situation.ns.namenodes.iter().collect();
    nodes.sort_by_key(|node| !(node.is_active() && node.controller.is_down()));
    steps.extend(nodes.into_iter().flat_map(|node| namenode_and_host(situation, node)));
    steps.extend(
        situation.ns.namenodes.iter().filter_map(|node| outdated_controller(situation, node)),
    );
    steps.extend(situation.ns.namenodes.iter().filter_map(edit_log::lagging_observer));
    // Resuming before the active NameNode's controller is running again would cause a failover.
    let resume = resume(situation);
    steps.sort_by_key(|step| Some(step) == resume.as_ref());
    steps
}

/// Returns the repair steps for everything except the NameNodes and their controllers.
pub(super) fn servers(situation: &Situation<'_>, active: Option<&NameNodeInfo>) -> Vec<Step> {
    let mut steps = journalnodes(situation, active);
    if !situation.ns.has_manual_failover() {
        steps.extend(election(situation));
        steps.extend(zookeeper(situation));
    }
    steps.extend(backup(situation));
    steps
}

/// Returns the steps of [`servers`] that do nothing to end an outage.
pub(super) fn unrelated_to_outage(situation: &Situation<'_>) -> Vec<Step> {
    let nodes = &situation.ns.journal.nodes;
    let mut steps = Vec::from_iter(backup(situation));
    for (node, name) in nodes.iter().zip(distinct(nodes.iter().map(|node| &node.address))) {
        steps.extend(damage(situation, node, &name));
        if situation.journal_quorum == JournalQuorum::Present {
            steps.extend(disk(node, &name));
            steps.push(unresponsive_journalnode(situation, node, &name));
        }
    }
    if situation.election().is_some() {
        steps.extend(zookeeper(situation));
    }
    steps
}

/// The age above which a backup is reported as stale. The archiver normally updates the backup
/// every few seconds.
pub(super) const OLD_BACKUP_MS: u64 = 900_000;

fn backup(situation: &Situation<'_>) -> Option<Step> {
    let archive = situation.ns.journal.archive.as_ref()?;
    let old_ms = situation.cluster.at_ms.saturating_sub(archive.at_ms);
    if old_ms <= OLD_BACKUP_MS {
        // A snapshot error is the only error that does not stop the archiving of edits.
        let why = situation.ns.journal.snapshot_failure.as_ref()?;
        let text = format!(
            "The archiver {}. List the snapshottable directories:",
            why.trim_end_matches('.')
        );
        return Some(step(
            text,
            format!("hdfs lsSnapshottableDir{}", situation.option("-fs hdfs://")),
            None,
        ));
    }
    let old = span(Duration::from_millis(old_ms));
    let why = archive.error.as_deref().unwrap_or("the archiver has stopped reporting");
    let text = format!(
        "The backup was last up to date {old} ago: {}. Run the archiver once to find the fault, \
         and then restart its service:",
        why.trim_end_matches('.')
    );
    let place = quote(&archive.place);
    let journal = situation.option("--journal ");
    Some(step(text, format!("journalnode archive --to {place} --once{journal}"), None))
}

fn journalnodes(situation: &Situation<'_>, active: Option<&NameNodeInfo>) -> Vec<Step> {
    let nodes = &situation.ns.journal.nodes;
    let names = distinct(nodes.iter().map(|node| &node.address));
    let has_empty_majority = situation.ns.journal.has_empty_majority();
    let others = nodes
        .iter()
        .zip(&names)
        .filter(|(node, _)| !(has_empty_majority && node.is(SyncState::NotFormatted)));
    let repair = |(node, name): (&JournalNodeInfo, &String)| match node.state {
        Ok(SyncState::NotFormatted) => missing_journal::steps(situation, node, name),
        _ => Vec::from_iter(journalnode(situation, node, name)),
    };
    let mut steps: Vec<_> = others.flat_map(repair).collect();
    // The recovery of a majority needs the other nodes, so they are repaired first.
    if has_empty_majority {
        steps.extend(edit_log::empty_majority(situation));
    }
    steps.extend(edit_log::gap(situation));
    if let Some(active) = active.filter(|_| !has_empty_majority) {
        steps.extend(excluded(situation, active, &names));
        let epoch = nodes.iter().filter_map(|node| node.promised_epoch).max();
        steps.extend(
            nodes
                .iter()
                .zip(&names)
                .filter_map(|(node, name)| lagging(situation, node, name, epoch)),
        );
    }
    steps.extend(nodes.iter().zip(&names).flat_map(|(node, name)| disk(node, name)));
    steps.extend(nodes.iter().zip(&names).filter_map(|(node, name)| damage(situation, node, name)));
    steps
}

/// Returns the steps for the JournalNodes that the writer has excluded.
fn excluded(situation: &Situation<'_>, active: &NameNodeInfo, names: &[String]) -> Vec<Step> {
    let journal = &situation.ns.journal;
    if journal.has_lost_writer_quorum() {
        if let Some(failing) = situation.ns.failing_beside_active() {
            return vec![advice(format!(
                "Too many JournalNodes are excluded or empty, so the next write, edit log roll, \
                 `-saveNamespace` or graceful failover will abort {}. Stop the clients, and do not \
                 save the namespace. Get {} to start, and then run `zkfc-rs status` again.",
                brief(&active.id),
                brief(&failing.id)
            ))];
        }
        let text = format!(
            "Too many JournalNodes are excluded or empty, so the next write, edit log roll or \
             graceful failover will abort {}. Only a new active NameNode can use those nodes \
             again. If nothing has changed after 30 seconds, make sure that a majority of the \
             JournalNodes is running, and restart this NameNode, which also ends a manual safe \
             mode:",
            brief(&active.id)
        );
        return vec![step(
            text,
            situation.command(Daemon::NameNode(active), Verb::Restart),
            Some(host(&active.address)),
        )];
    }
    // No segment can start in safe mode, which has its own step.
    let nodes = journal.nodes.iter().zip(names).filter(|_| active.known_safe_mode().is_none());
    let excluded = nodes.filter(|(node, _)| node.is(SyncState::Excluded));
    let (self_healing, others): (Vec<_>, Vec<_>) =
        excluded.partition(|(node, _)| node.requests_roll());
    let logs = self_healing.into_iter().map(|(node, name)| {
        let text = format!(
            "The active NameNode has excluded {name} from writes. An excluded JournalNode normally \
             rejoins within seconds. If {name} does not, check its log for the reason:"
        );
        step(
            text,
            situation.command(Daemon::JournalNode(node), Verb::ShowLog),
            Some(host(&node.address)),
        )
    });
    let others: Vec<_> = others.into_iter().map(|(_, name)| name.clone()).collect();
    // A roll without a quorum would abort the NameNode.
    let has_quorum = journal.in_sync() >= majority(journal.nodes.len());
    let roll = (!others.is_empty() && has_quorum).then(|| {
        let text = format!(
            "The active NameNode has excluded {} from writes until the next segment. If \
             `journalnode ok-to-stop` succeeds for an excluded node, the other nodes form a \
             quorum. Then start a new segment as the HDFS superuser:",
            list(&others, "and")
        );
        step(text, situation.dfsadmin("-rollEdits"), None)
    });
    logs.chain(roll).collect()
}

/// Returns the step for a lagging JournalNode, unless [`disk`] already reports a slow disk.
fn lagging(
    situation: &Situation<'_>,
    node: &JournalNodeInfo,
    name: &str,
    newest_epoch: Option<u64>,
) -> Option<Step> {
    if !node.is(SyncState::Lagging) || node.sync_p99_micros >= Some(SLOW_MICROS) {
        return None;
    }
    let at = Some(host(&node.address));
    let has_old_epoch = node.promised_epoch.is_some() && node.promised_epoch < newest_epoch;
    if has_old_epoch && node.implementation == Some(Implementation::Rust) {
        let text = format!(
            "{name} has not accepted the epoch of the active NameNode. If its log shows no disk \
             error, check its network:"
        );
        return Some(step(text, situation.command(Daemon::JournalNode(node), Verb::ShowLog), at));
    }
    let text = format!("{name} is lagging behind the active NameNode. Check its network and disk:");
    Some(step(text, "iostat -x 1", at))
}

fn journalnode(situation: &Situation<'_>, node: &JournalNodeInfo, name: &str) -> Option<Step> {
    let at = Some(host(&node.address));
    if namespace::is_foreign_journal(situation, node) {
        let text = format!(
            "The journal on {name} belongs to another namespace. If the right disk is mounted, \
             stop the JournalNode, move the journal's directory elsewhere, and start the \
             JournalNode. Check the disk:"
        );
        return Some(step(text, "df -h", at));
    }
    match &node.state {
        Err(error) if error.kind == PollErrorKind::Unresolved => Some(restore_name(node, name)),
        Err(error) if error.kind == PollErrorKind::LateTicket => Some(check_kdc(situation)),
        Err(error) if error.is_fault() => Some(unresponsive_journalnode(situation, node, name)),
        // The node has the NameNodes' namespace, and the majority is at fault.
        _ if node.has_foreign_namespace => None,
        Ok(SyncState::Resuming) => Some(step(
            format!(
                "{name} is resuming after a restart, and continues its segment once the other \
                 JournalNodes respond. Check again in 10 seconds:"
            ),
            "journalnode status",
            None,
        )),
        Ok(SyncState::OutOfService) => Some(out_of_service(node, name)),
        _ => None,
    }
}

pub(super) fn check_kdc(situation: &Situation<'_>) -> Step {
    advice(format!(
        "The requests of {} for Kerberos tickets time out. Check the KDC and reverse DNS.",
        brief(&situation.cluster.by)
    ))
}

fn unresponsive_journalnode(situation: &Situation<'_>, node: &JournalNodeInfo, name: &str) -> Step {
    let (address, at) = (brief(&node.address), Some(host(&node.address)));
    let command = |verb| situation.command(Daemon::JournalNode(node), verb);
    if error_kind(&node.state) == Some(PollErrorKind::Refused) {
        let text = format!(
            "{name} refuses connections. If its JournalNode is running, check that no firewall \
             blocks {address}. Otherwise, start it:"
        );
        return step(text, command(Verb::Start), at);
    }
    // The witness's last check may be older than a crash or a suspension of the node.
    if let Some(witness) = situation.ns.journalnode_witness(&node.address) {
        let text = format!(
            "{name} is not responding to {}, although the host of {} has reached it recently. \
             Check whether the JournalNode is running, and is not suspended (state T). If it runs \
             normally, check that no firewall blocks {address}:",
            brief(&situation.cluster.by),
            brief(&witness.id),
        );
        return step(text, "ps -eo pid,stat,args | grep '[j]ournalnode'", at);
    }
    let text = format!(
        "{name} is not responding. Check whether the JournalNode is running, and is not suspended:"
    );
    step(text, command(Verb::Status), at)
}

fn damage(situation: &Situation<'_>, node: &JournalNodeInfo, name: &str) -> Option<Step> {
    let text = format!(
        "{name} has a damaged segment. The JournalNode replaces it automatically if another node \
         has an intact copy. Otherwise, its log names the segment:"
    );
    let step = step(
        text,
        situation.command(Daemon::JournalNode(node), Verb::ShowLog),
        Some(host(&node.address)),
    );
    (node.state.is_ok() && node.damaged_segments > Some(0)).then_some(step)
}

fn out_of_service(node: &JournalNodeInfo, name: &str) -> Step {
    let at = Some(host(&node.address));
    if node.full_disk().is_some() {
        free_up_space(node, name)
    } else {
        step(format!("{name} cannot write. Check permissions and inodes, and run:"), "dmesg", at)
    }
}

fn restore_name(node: &JournalNodeInfo, name: &str) -> Step {
    step(
        format!(
            "The name of {name} does not resolve here. A NameNode that cannot resolve it aborts \
             when it starts or fails over. Restore the name in DNS or /etc/hosts, and test it:"
        ),
        format!("getent hosts {}", argument(host(&node.address), "HOST")),
        Some("each NameNode host"),
    )
}

/// Returns the step for a JournalNode whose disk has no room for another segment.
fn free_up_space(node: &JournalNodeInfo, name: &str) -> Step {
    let free = size(node.free_bytes.unwrap_or(0));
    let required = size(node.reserve_bytes.unwrap_or(0));
    let text = format!(
        "The disk on {name} is full ({free} free, {required} required). Free up disk space:"
    );
    step(text, "df -h", Some(host(&node.address)))
}

fn disk(node: &JournalNodeInfo, name: &str) -> Vec<Step> {
    let at = Some(host(&node.address));
    let is_low = |bytes: &u64| *bytes < LOW_BYTES && node.full_disk().is_none();
    let low = node.free_bytes.filter(is_low).map(|bytes| {
        let text = format!(
            "The disk on {name} is almost full ({} free). Free up disk space:",
            size(bytes)
        );
        step(text, "df -h", at)
    });
    let slow = node.sync_p99_micros.filter(|micros| *micros >= SLOW_MICROS).map(|micros| {
        let text = format!(
            "The disk on {name} is slow (p99 sync latency: {} ms). Check the load on the disk:",
            micros / 1000
        );
        step(text, "iostat -x 1", at)
    });
    low.into_iter().chain(slow).collect()
}

fn election(situation: &Situation<'_>) -> Vec<Step> {
    let Some(election) = situation.election() else { return Vec::new() };
    let format = (election.formatted == Some(false)).then(|| {
        let foreign =
            match situation.has_several_nameservices() && !situation.ns.is_declared_internal {
                true => {
                    " If the nameservice belongs to another cluster, omit it from \
                     dfs.internal.nameservices."
                }
                false => "",
            };
        let text = format!(
            "ZooKeeper has no znode for this nameservice.{foreign} If you are certain that every \
             unresponsive NameNode is down, format ZooKeeper:"
        );
        step(
            text,
            "zkfc-rs -formatZK",
            situation.ns.namenodes.first().map(|node| host(&node.address)),
        )
    });
    format.into_iter().chain(resume(situation)).collect()
}

/// Returns the step that ends a pause of automatic failover.
fn resume(situation: &Situation<'_>) -> Option<Step> {
    let pause = situation.election()?.paused.as_ref()?;
    let by = brief(&pause.by);
    let at = utc(pause.at_ms);
    let text = format!("{by} paused automatic failover at {at}. To resume automatic failover:");
    Some(step(text, format!("zkfc-rs resume{}", situation.option("--nameservice ")), None))
}

fn zookeeper(situation: &Situation<'_>) -> Vec<Step> {
    let servers = &situation.cluster.zookeeper.servers;
    let names = distinct(servers.iter().map(|server| &server.address));
    let stopped = ZooKeeperRole::Unreachable(PollErrorKind::Refused);
    let unreachable = servers.iter().filter(|it| matches!(it.role, ZooKeeperRole::Unreachable(_)));
    let is_majority_unreachable = is_majority_lost(unreachable.count(), servers.len());
    let broken = servers.iter().zip(&names).filter_map(|(server, name)| {
        let error = server.error.as_ref().filter(|_| server.role != ZooKeeperRole::Restricted)?;
        if server.role == ZooKeeperRole::NotServing && is_majority_unreachable {
            return None;
        }
        if server.role == stopped {
            let text = format!(
                "ZooKeeper server {name} refuses connections. If it is running, check that no \
                 firewall blocks {}. Otherwise, read its log and start it:",
                brief(&server.address)
            );
            return Some(step(text, "zkServer.sh start", Some(host(&server.address))));
        }
        let text = format!(
            "The check of ZooKeeper server {name} has failed: {}. Read its log. If that shows no \
             cause, check that no firewall blocks {} or the ports in the server.N lines of \
             zoo.cfg. Check its status:",
            error.trim_end_matches('.'),
            brief(&server.address)
        );
        Some(step(text, "zkServer.sh status", Some(host(&server.address))))
    });
    broken.collect()
}

/// Returns the steps for a NameNode. Its host comes first, because the NameNode would fail again.
pub(super) fn namenode_and_host(
    situation: &Situation<'_>,
    node: &NameNodeInfo,
) -> impl Iterator<Item = Step> {
    let (repair, replaces_start) = super::host::steps(situation, node);
    let repair = repair.or_else(|| following::repair(situation, node));
    let own = if replaces_start { Vec::new() } else { namenode(situation, node) };
    repair.into_iter().chain(own)
}

/// Returns the step for a NameNode that responds to its controller, but not to the poller.
pub(super) fn hidden(situation: &Situation<'_>, node: &NameNodeInfo) -> Option<Step> {
    let text = format!(
        "{} does not respond to {}, but has passed the last health check of its controller. If \
         that lasts for a minute, check its load, and check that no firewall blocks {}.",
        brief(&node.id),
        brief(&situation.cluster.by),
        brief(&node.address)
    );
    node.is_hidden().then(|| advice(text))
}

fn start_namenode(situation: &Situation<'_>, node: &NameNodeInfo) -> Step {
    let id = brief(&node.id);
    let is_checked = node.controller.host_faults.namespace.is_some();
    let if_it_exits = match is_checked || situation.ns.has_manual_failover() {
        true => "If it exits after a start, the end of its log gives the reason.",
        false => {
            "If it exits after a start, run `zkfc-rs bootstrap` on its host to find the reason."
        }
    };
    let symptom = if node.is_stopped() { "refuses connections" } else { "is not responding" };
    // A NameNode that missed a rollback may start with the discarded history.
    let caveat =
        ", unless it has missed the rollback of an HDFS upgrade (see docs/hdfs-upgrade.md)";
    let text = format!(
        "{id} {symptom} at {}. {if_it_exits} If it is not running, start it{}:",
        brief(&node.address),
        situation.ns.active().map_or("", |_| caveat)
    );
    step(text, situation.command(Daemon::NameNode(node), Verb::Start), Some(host(&node.address)))
}

pub(super) fn start_controller(situation: &Situation<'_>, node: &NameNodeInfo) -> Step {
    let id = brief(&node.id);
    let at = Some(host(&node.address));
    let port = format!("its port ({HA_ZKFC_PORT}, by default port 8019)");
    if takeover::may_controller_run(situation, node) {
        let state = match situation.holder() == Some(&*node.id) {
            true => "holds the election lock, but is unreachable",
            false => "is unreachable",
        };
        let text = format!(
            "The failover controller for {id} {state}. Planned failovers need {port}, so check \
             that no firewall blocks it. Check whether the controller is running:"
        );
        return step(text, "pgrep -af zkfc", at);
    }
    let text = format!(
        "The failover controller for {id} is not responding. If it is running, check that no \
         firewall blocks {port}. Otherwise, start the controller:"
    );
    step(text, situation.command(Daemon::Controller(node), Verb::Start), at)
}

/// Returns the step for a suspended NameNode. A self-fenced NameNode is left to its controller.
pub(super) fn end_suspension(node: &NameNodeInfo, suspension: &Suspension) -> Step {
    let id = brief(&node.id);
    advice(if suspension.is_by_controller() {
        format!(
            "Make sure that the host of the suspended {id} can reach ZooKeeper and all \
             JournalNodes. Its controller then resumes {id}. If another NameNode has taken over, \
             the controller kills {id} instead, and you must start {id} again."
        )
    } else {
        format!("{id} is suspended. On {}, {}.", host(&node.address), suspension.remedy_by_role())
    })
}

/// Returns the steps for the first problem of a NameNode or its controller.
fn namenode(situation: &Situation<'_>, node: &NameNodeInfo) -> Vec<Step> {
    let id = brief(&node.id);
    if let Some(Condition::Suspended(suspension)) = &node.condition {
        return vec![end_suspension(node, suspension)];
    }
    if error_kind(&node.role) == Some(PollErrorKind::LateTicket) {
        return vec![check_kdc(situation)];
    }
    let lacks_controller = node.controller.is_down() && situation.ns.needs_controller(node);
    let controller = lacks_controller.then(|| start_controller(situation, node));
    let starting = starting::steps(situation, node);
    if !starting.is_empty() {
        return starting.into_iter().chain(controller).collect();
    }
    if node.role.as_ref().is_err_and(|error| error.is_fault()) {
        // A NameNode whose web server reports pressure is running.
        if !super::pressure::findings(node).is_empty() {
            return Vec::new();
        }
        return vec![hidden(situation, node).unwrap_or_else(|| start_namenode(situation, node))];
    }
    let in_safe_mode =
        || node.known_safe_mode().map(|mode| safe_mode::steps(situation, node, mode));
    if let Ok(Health::Unhealthy(why)) = &node.health {
        let text = format!("{id} is unhealthy: {}. Check its disks:", stated_reason(why));
        return in_safe_mode()
            .unwrap_or_else(|| vec![step(text, "df -h", Some(host(&node.address)))]);
    }
    match &node.readiness {
        Ok(Readiness::NotReady(why)) if node.is(NameNodeState::Standby) && !lacks_controller => {
            let why = stated_reason(why);
            let text =
                format!("{id} is not ready to become active: {why}. Check the status again:");
            in_safe_mode().unwrap_or_else(|| vec![step(text, "zkfc-rs status", None)])
        }
        _ => Vec::from_iter(controller),
    }
}

/// Returns the step for a controller whose site files have changed since it started.
fn outdated_controller(situation: &Situation<'_>, node: &NameNodeInfo) -> Option<Step> {
    let keys = &node.controller.changed_keys;
    let text = format!(
        "The controller for {} still uses the old value of {}.",
        brief(&node.id),
        keys.first()?
    );
    let may_restart = Daemon::Controller(node).supervision() != Some(Supervision::Systemd);
    let reload = match may_restart && node.is_active() {
        true => {
            "reload the controller. Hadoop's scripts restart it instead, which causes a failover"
        }
        false => "reload the controller",
    };
    Some(
        match keys.iter().any(|key| {
            key.starts_with(HA_ZOOKEEPER_QUORUM) || key.starts_with("ha.zookeeper.parent")
        }) {
            true => advice(format!(
                "{text} Controllers that use different ensembles or znodes can cause \
                 split-brain, so follow \"Change the ZooKeeper servers\" in \
                 docs/reconfiguration.md."
            )),
            false => step(
                format!("{text} When the change is complete, {reload}:"),
                situation.command(Daemon::Controller(node), Verb::Reload),
                Some(host(&node.address)),
            ),
        },
    )
}

/// Returns the steps that are still needed to verify that the active NameNode can be fenced.
pub(super) fn fencing_tests(situation: &Situation<'_>, active: &NameNodeInfo) -> Vec<Step> {
    let is_standby = |node: &&NameNodeInfo| node.is(NameNodeState::Standby);
    let standbys = situation.ns.namenodes.iter().filter(is_standby);
    let steps = standbys.filter_map(|standby| {
        // Skip controllers that are down. They have a separate repair step, and test fencing at
        // startup.
        let obstacle = takeover::fencing(situation, active, standby)
            .filter(|_| !standby.controller.is_down())?;
        if !obstacle.is_known && takeover::waits_for_self_fencing(active, standby) {
            return None;
        }
        let mut tests = active.fencing.iter().filter(|test| test.by == standby.id);
        tests.find_map(|test| remedy(situation, test)).or_else(|| {
            let id = brief(&standby.id);
            let active_id = brief(&active.id);
            let text = match obstacle.is_known {
                true => format!("{}. To find the cause, test fencing:", obstacle.why),
                false => format!("Test whether {id} can fence {active_id}:"),
            };
            Some(step(text, "zkfc-rs check-fence", Some(host(&standby.address))))
        })
    });
    steps.collect()
}

/// Returns the remedy that a failed fencing test reported, if any.
pub(super) fn remedy(situation: &Situation<'_>, test: &FencingTest) -> Option<Step> {
    let remedy = test.remedy.as_deref().filter(|_| test.ok == Some(false))?;
    let mut letters = remedy.trim_end_matches('.').chars();
    let first = letters.next()?.to_uppercase();
    let text = format!("{}{}. Then test fencing again:", first, letters.as_str());
    Some(step(text, "zkfc-rs check-fence", situation.host_of(&test.by)))
}
