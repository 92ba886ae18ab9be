//! The hosts on which no server responds. No command can run on such a host, so one step replaces
//! the steps for all their servers.

use hadoop_peers::state::{PollErrorKind, Polled, error_kind};
use itertools::Itertools;

use super::Situation;
use super::names::{advice, brief, host};
use crate::model::nameservice::NameserviceInfo;
use crate::model::short_names::label;
use crate::model::verdict::Step;
use crate::model::zookeeper::{EnsembleInfo, ZooKeeperRole};

/// Returns the silent hosts. A host is known to be up if it is `own_host`, or if a controller has
/// reached its JournalNode.
pub(super) fn find(ns: &NameserviceInfo, ensemble: &EnsembleInfo, own_host: &str) -> Vec<String> {
    fn is_silent<T>(polled: &Polled<T>) -> bool {
        error_kind(polled) == Some(PollErrorKind::Silent)
    }
    let journalnodes = ns.journal.nodes.iter().map(|node| {
        (&node.address, is_silent(&node.state) && ns.journalnode_witness(&node.address).is_none())
    });
    let zookeeper = ensemble.servers.iter().filter(|_| !ns.has_manual_failover()).map(|server| {
        (&server.address, server.role == ZooKeeperRole::Unreachable(PollErrorKind::Silent))
    });
    let namenodes = ns
        .namenodes
        .iter()
        .map(|node| (&node.address, is_silent(&node.role) && is_silent(&node.controller.listens)));
    let servers: Vec<_> = journalnodes.chain(zookeeper).chain(namenodes).collect();
    let are_all_silent = |name: &&str| {
        servers.iter().all(|(address, is_silent)| *is_silent || host(address) != *name)
    };
    let hosts = servers.iter().map(|(address, _)| host(address)).unique();
    hosts
        .filter(are_all_silent)
        .filter(|name| label(name) != label(own_host))
        .map(str::to_owned)
        .collect()
}

/// Replaces the steps that would run on a silent host. The new step comes first if a quorum may
/// depend on those hosts, and otherwise takes the place of the first replaced step.
pub(super) fn merge_steps(situation: &Situation<'_>, steps: &mut Vec<Step>) {
    let ns = situation.ns;
    let Some(hosts) = ns.describe_silent_hosts() else { return };
    let is_replaced = |step: &Step| step.host.as_ref().is_some_and(|it| ns.is_on_silent_host(it));
    let position = match situation.may_have_journal_quorum() && !situation.lacks_zookeeper_quorum()
    {
        true => steps.iter().take_while(|step| !is_replaced(step)).count(),
        false => 0,
    };
    steps.retain(|step| !is_replaced(step));
    let which = if ns.silent_hosts.len() == 1 { "the host" } else { "a host" };
    let text = format!(
        "{hosts} to {}. If {which} is off, power it on, and check the status again. Otherwise, \
         check its network, its firewall and its daemons.",
        brief(&situation.cluster.by)
    );
    steps.insert(position, advice(text));
}
