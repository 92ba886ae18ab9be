//! Compares what `doctor` and `status` print for random clusters.

use std::collections::BTreeSet;

use hadoop_health::model::{ClusterInfo, Health, Pause, Readiness, SelfFencing};
use hadoop_peers::ha_service::NameNodeState;
use hadoop_peers::state::{
    AccessResult, Implementation, JournalAccess, PollError, PollErrorKind, Polled, SyncState,
};
use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use rand::{Rng, SeedableRng};

use super::*;
use crate::tools::doctor::tests::{healthy_cluster, nameservice};

const SEEDS: u64 = 5000;

fn failed<T>(random: &mut StdRng) -> Polled<T> {
    use PollErrorKind::{Busy, Denied, NotLoggedIn, Refused, Silent};
    let kind = [Busy, Denied, NotLoggedIn, Refused, Silent].choose(random).unwrap();
    Err(PollError::new(*kind, "why"))
}

fn change_namenode(info: &mut NameserviceInfo, random: &mut StdRng) {
    let index = random.random_range(0..info.namenodes.len());
    let node = &mut info.namenodes[index];
    match random.random_range(0..15) {
        0 => node.role = failed(random),
        1 => {
            node.role =
                Ok(*[NameNodeState::Active, NameNodeState::Observer].choose(random).unwrap());
        }
        2 | 3 => node.health = failed(random),
        4 => node.health = Ok(Health::Unhealthy("the disk is full".into())),
        5 => node.readiness = Ok(Readiness::NotReady("safe mode".into())),
        6 => node.progress = failed(random),
        7 => node.controller.listens = failed(random),
        8 => node.controller.implementation = Ok(Implementation::Hadoop),
        9 => node.controller.finds_namenode_healthy = true,
        10 => node.controller.self_fencing = Some(SelfFencing::On),
        11 => node.fencing.clear(),
        12 => node.fencing.iter_mut().for_each(|test| test.ok = Some(false)),
        13 => node.controller.host_faults.is_rollback_suspected = true,
        _ => {
            let access = info.journal.nodes.iter().map(|one| JournalAccess {
                address: one.address.clone(),
                result: *[AccessResult::Works, AccessResult::NoRpc].choose(random).unwrap(),
                error: "why".into(),
            });
            node.controller.host_faults.journalnodes = access.collect();
        }
    }
}

fn change_nameservice(info: &mut NameserviceInfo, random: &mut StdRng) {
    let index = random.random_range(0..info.journal.nodes.len());
    match random.random_range(0..7) {
        0 => info.journal.nodes[index].state = failed(random),
        1 => info.journal.nodes.iter_mut().for_each(|node| node.state = failed(random)),
        2 => info.journal.nodes[index].state = Ok(SyncState::NotFormatted),
        3 => info.election = failed(random),
        4 => {
            let pause = Pause { by: "ann".into(), at_ms: 0, why: "".into() };
            info.election.iter_mut().for_each(|election| election.paused = Some(pause.clone()));
        }
        5 => info.has_unfinished_restore = true,
        _ => {
            info.is_failover_manual = true;
            info.election = failed(random);
            let refused = PollError::new(PollErrorKind::Refused, "why");
            info.namenodes.iter_mut().for_each(|it| it.controller.listens = Err(refused.clone()));
        }
    }
}

fn random_cluster(seed: u64, healthy: &ClusterInfo) -> ClusterInfo {
    let random = &mut StdRng::seed_from_u64(seed);
    let mut cluster = healthy.clone();
    let info = &mut cluster.nameservices[0];
    if random.random_bool(0.3) {
        let third = NameNodeInfo { id: "nn3".into(), ..info.namenodes[1].clone() };
        info.namenodes.push(third);
        let mut test = info.namenodes[0].fencing[0].clone();
        test.by = "nn3".into();
        info.namenodes[0].fencing.push(test);
    }
    for _ in 0..random.random_range(1..6) {
        match random.random_bool(0.7) {
            true => change_namenode(info, random),
            false => change_nameservice(info, random),
        }
    }
    cluster.judge()
}

/// Reads from the texts of `status` whether a standby would take over.
fn answer_of_status(cluster: &ClusterInfo) -> Option<bool> {
    let margin = &cluster.nameservices[0].verdict.margins.namenodes;
    let is_conditional = margin.detail.contains("can take over if");
    let phrase = match cluster.nameservices[0].has_manual_failover() {
        true => "A standby is ready if",
        false => "would take over if",
    };
    assert_eq!(cluster.to_string().contains(phrase), is_conditional, "{cluster}");
    margin.spare.map(|spare| spare > 0).filter(|_| !is_conditional)
}

#[test]
fn doctor_and_status_agree_on_a_takeover() {
    let (healthy, settings) = (healthy_cluster(), nameservice(&[]));
    let usable = LeasePrediction { after_crash: Ok(()), after_power_loss: Ok(()) };
    let mut seen = BTreeSet::new();
    for seed in 0..SEEDS {
        let cluster = random_cluster(seed, &healthy);
        let info = &cluster.nameservices[0];
        let Some(prediction) = &info.prediction else { continue };
        let answer_of_doctor = |lease| {
            let rows = check(&settings, info, lease);
            // Nothing that stops a takeover after a crash lets one follow the loss of the host.
            assert!(rows.iter().all(|row| row.verdict >= rows[0].verdict.min(Verdict::Doubtful)));
            (rows[0].verdict != Verdict::Unknown).then_some(rows[0].verdict == Verdict::Good)
        };
        let answer = answer_of_status(&cluster);
        assert_eq!(answer_of_doctor(None), answer, "seed {seed}: {cluster}");
        // The dry run through the lease settles only the question that `status` names.
        let is_settled = prediction.takeover.unchecked() == [Precondition::Fencing];
        let with_lease = if is_settled { Some(true) } else { answer };
        assert_eq!(answer_of_doctor(Some(&usable)), with_lease, "seed {seed}: {cluster}");
        seen.insert(answer);
    }
    assert_eq!(seen.len(), 3, "{seen:?}");
}
