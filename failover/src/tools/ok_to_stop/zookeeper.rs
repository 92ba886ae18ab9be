//! Decides whether ZooKeeper keeps its quorum without a host.
//!
//! A server that `reconfig` has removed still calls itself a follower, so only the voters in
//! `/zookeeper/config` count. That znode lists the addresses between the servers, which may belong to
//! another network than those in `ha.zookeeper.quorum`. A server is therefore identified by a
//! session, whose ID begins with the ID of the server that created it.

use std::collections::BTreeSet;

use futures_util::future::join_all;
use hadoop_conf::majority;
use itertools::Itertools;
use tokio::time::timeout;

use super::rules::RoleVerdict;
use crate::monitor::cluster::{Member, Members, Role, TOOL_REQUEST_TIMEOUT, Version};
use crate::settings::ZooKeeperSettings;
use crate::zookeeper::ZooKeeperLock;

/// The first release that publishes its configuration.
const FIRST_WITH_CONFIG: [u32; 2] = [3, 5];

/// What a session with one server has shown.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Membership {
    /// The lowest byte of the server's ID.
    id: u8,
    /// The contents of `/zookeeper/config`.
    config: String,
}

/// A server, with its membership or the reason why that is unknown. A server that is not serving
/// or publishes no configuration is not queried.
type Queried<'a> = (&'a Member, Option<Result<Membership, String>>);

/// Queries the servers, and judges the loss of those on the host.
pub(super) async fn judge(
    settings: &ZooKeeperSettings,
    members: &Members,
    is_on_host: impl Fn(&Member) -> bool,
) -> RoleVerdict {
    let queries = members.seen.iter().map(async |member| match publishes_config(member) {
        true => (member, Some(query(settings, member).await)),
        false => (member, None),
    });
    decide(members, &join_all(queries).await, is_on_host)
}

fn publishes_config(member: &Member) -> bool {
    let is_old = |Version(release): &Version| {
        let numbers = release.split('.').map_while(|number| number.parse().ok());
        numbers.collect::<Vec<u32>>() < FIRST_WITH_CONFIG.to_vec()
    };
    member.role.as_ref().is_ok_and(|role| *role != Role::Standalone)
        && !member.version.as_ref().is_some_and(is_old)
}

async fn query(settings: &ZooKeeperSettings, member: &Member) -> Result<Membership, String> {
    let only_member = ZooKeeperSettings { quorum: member.address.to_string(), ..settings.clone() };
    let read = async {
        let lock = ZooKeeperLock::new(&only_member).map_err(|error| error.to_string())?;
        let session = lock.session().await.map_err(|error| error.to_string())?;
        let config = session.znodes().members().await;
        session.close().await;
        let [id, ..] = session.id().0.to_be_bytes();
        Ok(Membership {
            id,
            config: config.map_err(|error| error.to_string())?.unwrap_or_default(),
        })
    };
    let read = timeout(TOOL_REQUEST_TIMEOUT, read).await;
    read.unwrap_or_else(|_| Err(format!("no response within {TOOL_REQUEST_TIMEOUT:?}")))
}

/// Returns the lowest bytes of the voters' IDs, if a simple majority of them forms a quorum.
fn voters_in(config: &str) -> Result<BTreeSet<u8>, &'static str> {
    const INVALID: &str = "/zookeeper/config lists no valid voters";
    let mut voters = BTreeSet::new();
    for line in config.lines().map(str::trim).filter(|line| !line.is_empty()) {
        let (key, value) = line.split_once('=').ok_or(INVALID)?;
        let id = match key.split_once('.') {
            Some(("server", id)) => id.parse::<i64>().map_err(|_| INVALID)?,
            None if key == "version" => continue,
            _ => {
                return Err("/zookeeper/config has groups, weights or another rule than a simple \
                            majority; check the quorum yourself");
            }
        };
        let [.., id] = id.to_be_bytes();
        let is_observer = value.split(';').next().is_some_and(|it| it.ends_with(":observer"));
        if !is_observer && !voters.insert(id) {
            return Err("two voters cannot be told apart, because their IDs are equal modulo 256");
        }
    }
    if voters.is_empty() { Err(INVALID) } else { Ok(voters) }
}

fn decide(
    members: &Members,
    queried: &[Queried<'_>],
    is_on_host: impl Fn(&Member) -> bool,
) -> RoleVerdict {
    let others = || queried.iter().filter(|(member, _)| !is_on_host(member));
    let has_vote = |member: &Member| member.role.as_ref().is_ok_and(Role::has_vote);
    let faults: Vec<_> = others().filter_map(describe_fault).collect();
    // `reconfig` needs a newer release on all voters, so none was removed while 3.4 still serves.
    let is_in_ensemble = |member: &Member| matches!(member.role, Ok(Role::Leader | Role::Follower));
    let has_old_voter = queried.iter().any(|(member, it)| it.is_none() && is_in_ensemble(member));
    if has_old_voter || queried.iter().all(|(_, membership)| membership.is_none()) {
        let remaining = others().filter(|(member, _)| is_in_ensemble(member)).count();
        return counted(remaining, members.voters(), members.seen.len(), faults);
    }
    let known =
        || queried.iter().filter_map(|(member, it)| Some((*member, it.as_ref()?.as_ref().ok()?)));
    // Two addresses may lead to one server.
    let lost: Vec<_> = known().filter(|(it, _)| is_on_host(it)).map(|(_, it)| it.id).collect();
    let count = |voters: &BTreeSet<u8>| {
        let (voting, removed): (Vec<_>, Vec<_>) = known()
            .filter(|(member, it)| has_vote(member) && !lost.contains(&it.id))
            .partition(|(_, it)| voters.contains(&it.id));
        let removed = removed
            .iter()
            .map(|(it, _)| format!("{}: /zookeeper/config gives it no vote", it.address));
        let remaining = voting.iter().unique_by(|(_, it)| it.id).count();
        let problems = faults.iter().cloned().chain(removed).collect();
        counted(remaining, voters.len(), members.seen.len(), problems)
    };
    // After a change to zoo.cfg, the leader may still publish the old configuration from its
    // snapshot. Different configurations therefore matter only if they give different results.
    let verdicts: Result<Vec<_>, _> =
        known().map(|(_, it)| voters_in(&it.config).map(|voters| count(&voters))).collect();
    let why = match verdicts {
        Ok(verdicts) if !verdicts.iter().map(|it| it.ok_to_stop).all_equal() => {
            "the servers report different voters in /zookeeper/config"
        }
        Ok(mut verdicts) => match verdicts.pop() {
            Some(verdict) => return verdict,
            None => "/zookeeper/config cannot be read",
        },
        Err(why) => why,
    };
    RoleVerdict {
        role: "zookeeper",
        unknown: true,
        summary: "It is unknown whether ZooKeeper would keep its quorum.".to_owned(),
        problems: [vec![why.to_owned()], faults].concat(),
        ..RoleVerdict::default()
    }
}

fn describe_fault((member, membership): &Queried<'_>) -> Option<String> {
    match (&member.role, membership) {
        (Err(fault), _) => Some(format!("{}: {fault}", member.address)),
        (_, Some(Err(why))) => {
            Some(format!("{}: cannot read its configuration: {why}", member.address))
        }
        _ => None,
    }
}

/// `listed` is the number of servers in `ha.zookeeper.quorum`.
fn counted(
    remaining: usize,
    voters: usize,
    listed: usize,
    mut problems: Vec<String>,
) -> RoleVerdict {
    let needed = majority(voters);
    if listed < voters {
        problems.push("only the voters that ha.zookeeper.quorum lists can be counted".to_owned());
    }
    RoleVerdict {
        role: "zookeeper",
        ok_to_stop: remaining >= needed,
        summary: format!(
            "ZooKeeper would keep {remaining} of {voters} voters, and needs {needed}."
        ),
        problems,
        ..RoleVerdict::default()
    }
}

#[cfg(test)]
mod tests {
    use hadoop_health::model::{PollError, PollErrorKind};
    use itertools::iproduct;

    use super::*;
    use crate::monitor::cluster::MemberFault;
    use crate::monitor::cluster::tests::healthy;

    /// Returns a configuration in which the servers of a bit set vote, and server 9 observes.
    fn config(voters: u8) -> String {
        let ids = (0..4).filter(|id| voters & (1 << id) != 0);
        let servers =
            ids.map(|id| format!("server.{id}=observer:2888:3888:participant;0.0.0.0:2181\n"));
        servers.collect::<String>() + "server.9=h:2888:3888:observer;[::]:2181\nversion=100000002"
    }

    /// Judges the loss of one server. `membership` returns the result of each serving server's query.
    fn judge_loss(
        members: &Members,
        host: usize,
        membership: impl Fn(u8) -> Option<Result<Membership, String>>,
    ) -> RoleVerdict {
        let queried = members.seen.iter().zip(0..);
        let queried: Vec<_> =
            queried.map(|(it, id)| (it, membership(id).filter(|_| it.role.is_ok()))).collect();
        decide(members, &queried, |it| it.address == members.seen[host].address)
    }

    /// All four servers claim a vote, whether or not they have one.
    #[test]
    fn only_the_voters_of_the_configuration_count() {
        for (voters, down, host) in iproduct!(1..16_u8, 0..15_u8, 0..4) {
            let mut members = healthy().members;
            for (index, member) in members.seen.iter_mut().enumerate() {
                let is_up = down & (1 << index) == 0;
                member.role = is_up.then_some(Role::Follower).ok_or(MemberFault::NotServing);
            }
            let verdict = judge_loss(&members, host, |id| {
                Some(Ok(Membership { id, config: config(voters) }))
            });
            let remaining = (voters & !down & !(1 << host)).count_ones();
            assert_eq!(verdict.ok_to_stop, 2 * remaining > voters.count_ones(), "{verdict:?}");
        }
    }

    #[test]
    fn another_rule_or_a_missing_configuration_gives_unknown() {
        let configs: [fn(u8) -> Result<String, String>; 7] = [
            |_| Ok(config(7) + "\ngroup.1=0:1:2"),
            |_| Ok(config(7) + "\nweight.1=0"),
            |_| Ok(config(7) + "\nserver.257=h:1:2:participant"),
            |_| Ok(config(7) + "\noracle=yes"),
            |_| Ok(String::new()),
            |id| Ok(config(if id == 1 { 15 } else { 7 })),
            |_| Err("no permission".to_owned()),
        ];
        for config in configs {
            let membership = |id| Some(config(id).map(|config| Membership { id, config }));
            let verdict = judge_loss(&healthy().members, 0, membership);
            assert!(verdict.unknown && !verdict.ok_to_stop, "{verdict:?}");
        }
    }

    #[test]
    fn an_outdated_configuration_does_not_matter_if_the_result_is_the_same() {
        let membership =
            |id| Some(Ok(Membership { id, config: config(if id == 0 { 0b110 } else { 0b111 }) }));
        assert!(judge_loss(&healthy().members, 0, membership).ok_to_stop);
        assert!(judge_loss(&healthy().members, 1, membership).unknown);
    }

    #[test]
    fn a_rolling_upgrade_from_3_4_can_continue() {
        for (upgraded, host) in iproduct!(1..3, 0..3) {
            let membership = |id| (id < upgraded).then(|| Ok(Membership { id, config: config(7) }));
            assert!(judge_loss(&healthy().members, host, membership).ok_to_stop);
        }
    }

    #[test]
    fn a_standalone_server_does_not_count_for_an_ensemble() {
        let mut members = healthy().members;
        members.seen[2].role = Ok(Role::Standalone);
        let membership = |id| (id != 2).then(|| Ok(Membership { id, config: config(7) }));
        assert!(!judge_loss(&members, 0, membership).ok_to_stop);
        assert!(!judge_loss(&members, 0, |_| None).ok_to_stop);
    }

    #[test]
    fn a_server_with_two_addresses_counts_once() {
        for ids in [[0, 1, 1, 9], [0, 0, 1, 9]] {
            let membership =
                |at| Some(Ok(Membership { id: ids[usize::from(at)], config: config(7) }));
            assert!(!judge_loss(&healthy().members, 0, membership).ok_to_stop);
        }
    }

    /// The ensemble has three voters, and an observer on the fourth host.
    #[test]
    fn without_a_published_configuration_two_other_voters_must_be_serving() {
        let silent = MemberFault::Unreachable(PollError::new(PollErrorKind::Silent, "why"));
        let faults = [silent, MemberFault::NotServing, MemberFault::Disabled];
        for (down, host, fault) in iproduct!(0..16_u8, 0..4, faults) {
            let mut members = Members { voters_and_observers: None, ..healthy().members };
            let is_down = |index: &usize| down & (1 << index) != 0;
            (0..4).filter(is_down).for_each(|at| members.seen[at].role = Err(fault.clone()));
            let remaining = (0..3).filter(|index| *index != host && !is_down(index)).count();
            // A server that does not respond may be a voter.
            let needed = if is_down(&3) { 3 } else { 2 };
            let verdict = judge_loss(&members, host, |_| None);
            assert_eq!(verdict.ok_to_stop, remaining >= needed, "{down:04b} {host}");
        }
        let mut member = healthy().members.seen.remove(0);
        for (release, expected) in [("3.4.13", false), ("3.5.0", true), ("3.10.1", true)] {
            member.version = Some(Version(release.to_owned()));
            assert_eq!(publishes_config(&member), expected);
        }
    }
}
