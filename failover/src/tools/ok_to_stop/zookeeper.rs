//! Decides whether ZooKeeper keeps its quorum without a host.
//! This module does no I/O. Unlike `status`, it counts a server only if its membership is known.

use hadoop_conf::majority;
use hadoop_health::stop::RoleVerdict;
use itertools::Itertools;

use crate::monitor::cluster::{Member, Members, Membership, Voters};

/// Judges the loss of the servers on the host.
pub(super) fn judge(members: &Members, is_on_host: impl Fn(&Member) -> bool) -> RoleVerdict {
    let others = || members.seen.iter().filter(|member| !is_on_host(member));
    let faults: Vec<_> = others().filter_map(describe_fault).collect();
    if members.has_old_voter() || members.seen.iter().all(|member| member.membership.is_none()) {
        let remaining = others().filter(|member| member.is_in_ensemble()).count();
        return counted(remaining, members.voters(), members.seen.len(), faults);
    }
    let known = || members.seen.iter().filter_map(|member| Some((member, member.identity()?)));
    // Two addresses may lead to one server.
    let lost: Vec<_> = known().filter(|(it, _)| is_on_host(it)).map(|(_, it)| it.id).collect();
    let count = |voters: &Voters| {
        let (voting, removed): (Vec<_>, Vec<_>) = known()
            .filter(|(member, it)| member.claims_vote() && !lost.contains(&it.id))
            .partition(|(_, it)| voters.include(it));
        let removed = removed
            .iter()
            .map(|(it, _)| format!("{}: /zookeeper/config gives it no vote", it.address));
        let remaining = voting.iter().unique_by(|(_, it)| it.id).count();
        let problems = faults.iter().cloned().chain(removed).collect();
        counted(remaining, voters.count(), members.seen.len(), problems)
    };
    let judge_by_config_of = |server: &Membership| {
        let voters = server.voters.as_ref().ok_or("/zookeeper/config lists no valid voters")?;
        voters.check_countable().map(|()| count(voters))
    };
    // After a change to zoo.cfg, the leader may still publish the old configuration from its
    // snapshot. Different configurations therefore matter only if they give different results.
    let verdicts: Result<Vec<_>, _> = known().map(|(_, it)| judge_by_config_of(it)).collect();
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

fn describe_fault(member: &Member) -> Option<String> {
    match (&member.role, &member.membership) {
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
    use hadoop_peers::state::{PollError, PollErrorKind};
    use itertools::iproduct;

    use super::*;
    use crate::monitor::cluster::tests::healthy;
    use crate::monitor::cluster::{MemberFault, Role, Version};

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
        let mut members = members.clone();
        for (member, id) in members.seen.iter_mut().zip(0..) {
            member.membership = membership(id).filter(|_| member.role.is_ok());
        }
        judge(&members, |it| it.address == members.seen[host].address)
    }

    fn server(id: u8, config: &str) -> Membership {
        Membership { id, voters: Voters::parse(config) }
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
            let verdict = judge_loss(&members, host, |id| Some(Ok(server(id, &config(voters)))));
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
            let membership = |id| Some(config(id).map(|config| server(id, &config)));
            let verdict = judge_loss(&healthy().members, 0, membership);
            assert!(verdict.unknown && !verdict.ok_to_stop, "{verdict:?}");
        }
    }

    #[test]
    fn an_outdated_configuration_does_not_matter_if_the_result_is_the_same() {
        let membership = |id| Some(Ok(server(id, &config(if id == 0 { 0b110 } else { 0b111 }))));
        assert!(judge_loss(&healthy().members, 0, membership).ok_to_stop);
        assert!(judge_loss(&healthy().members, 1, membership).unknown);
    }

    #[test]
    fn a_rolling_upgrade_from_3_4_can_continue() {
        for (upgraded, host) in iproduct!(1..3, 0..3) {
            let membership = |id| (id < upgraded).then(|| Ok(server(id, &config(7))));
            assert!(judge_loss(&healthy().members, host, membership).ok_to_stop);
        }
    }

    #[test]
    fn a_standalone_server_does_not_count_for_an_ensemble() {
        let mut members = healthy().members;
        members.seen[2].role = Ok(Role::Standalone);
        let membership = |id| (id != 2).then(|| Ok(server(id, &config(7))));
        assert!(!judge_loss(&members, 0, membership).ok_to_stop);
        assert!(!judge_loss(&members, 0, |_| None).ok_to_stop);
    }

    #[test]
    fn a_server_with_two_addresses_counts_once() {
        for ids in [[0, 1, 1, 9], [0, 0, 1, 9]] {
            let membership = |at| Some(Ok(server(ids[usize::from(at)], &config(7))));
            assert!(!judge_loss(&healthy().members, 0, membership).ok_to_stop);
        }
    }

    /// The ensemble has three voters, and an observer on the fourth host.
    #[test]
    fn without_a_published_configuration_two_other_voters_must_be_serving() {
        let silent = MemberFault::Unreachable(PollError::new(PollErrorKind::Silent, "why"));
        let faults = [silent, MemberFault::NotServing, MemberFault::Disabled];
        for (down, host, fault) in iproduct!(0..16_u8, 0..4, faults) {
            let mut members = Members { reported_voters: None, ..healthy().members };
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
            assert_eq!(member.publishes_config(), expected);
        }
    }
}
