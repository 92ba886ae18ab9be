use std::iter;

use super::Action::*;
use super::Contact::{Refused, Silent};
use super::Progress::*;
use super::Step::*;
use super::*;

const SSH: MethodKind = MethodKind::Ssh;
const SCRIPT: MethodKind = MethodKind::Script;
const TRUE: MethodKind = MethodKind::True;

fn fenced(by: &str) -> FenceOutcome {
    FenceOutcome::Fenced { by: by.to_owned() }
}

fn due_actions(sequence: &mut Sequence) -> Vec<Action> {
    let first = sequence.next_action();
    let next =
        |last: &Action| if matches!(last, Finish(_)) { None } else { sequence.next_action() };
    iter::successors(first, next).collect()
}

/// Checks the actions that follow each result, beginning with that of the graceful step.
#[track_caller]
fn assert_course(methods: &[MethodKind], course: &[(Progress, &[Action])]) {
    let mut sequence = Sequence::new(methods.to_vec());
    assert_eq!(due_actions(&mut sequence), [Run(Graceful)]);
    for (progress, actions) in course {
        sequence.record(progress.clone());
        assert_eq!(due_actions(&mut sequence), *actions, "after {progress:?}");
    }
}

#[test]
fn a_free_port_ends_the_attempt_and_needs_no_new_epoch() {
    assert_course(
        &[SSH, SCRIPT],
        &[
            (GracefulFailed(Refused), &[Run(CheckPort)]),
            (Decided(fenced("sshfence")), &[Finish(Some(fenced("sshfence")))]),
        ],
    );
}

#[test]
fn a_refusal_alone_gets_hadoops_retry_before_sshfence_and_only_one_retry() {
    assert_course(
        &[SSH, SCRIPT],
        &[
            (GracefulFailed(Refused), &[Run(CheckPort)]),
            (PortMayBeInUse, &[Run(DelayedGraceful)]),
            (GracefulFailed(Refused), &[Run(Ssh(0))]),
            (Failed, &[ReserveLease]),
            (ReservationEnded, &[Run(Script(1))]),
        ],
    );
}

#[test]
fn the_lease_of_a_silent_host_makes_true_unnecessary() {
    assert_course(
        &[TRUE],
        &[
            (GracefulFailed(Silent), &[ClaimLease, Run(AwaitConnection)]),
            (LeaseClaimed, &[AwaitExpiry]),
            (Failed, &[]),
            (LeaseExpired, &[Finish(Some(fenced("self-fencing")))]),
        ],
    );
}

#[test]
fn a_silent_host_gets_hadoops_steps_before_the_lease_is_claimed() {
    assert_course(
        &[SSH, SCRIPT],
        &[
            (GracefulFailed(Silent), &[ReserveLease, Run(AwaitConnection)]),
            (ReservationEnded, &[]),
            (Failed, &[Run(Ssh(0))]),
            (Slow(0), &[]),
            (Failed, &[Run(Script(1))]),
            (Failed, &[ClaimLease]),
            (LeaseUnusable, &[Finish(None)]),
        ],
    );
}

#[test]
fn the_loss_of_the_journal_quorum_ends_the_wait_for_a_silent_host() {
    assert_course(
        &[SSH],
        &[
            (GracefulFailed(Silent), &[ClaimLease, Run(Ssh(0))]),
            (QuorumLost("down".into()), &[Finish(Some(FenceOutcome::Failed("down".into())))]),
        ],
    );
}

#[test]
fn true_alone_follows_a_crash_without_the_lease() {
    assert_course(
        &[TRUE],
        &[
            (GracefulFailed(Refused), &[Run(DelayedGraceful)]),
            (GracefulFailed(Refused), &[Run(True(0))]),
        ],
    );
}

#[test]
fn the_lease_comes_between_a_failed_script_and_true() {
    assert_course(
        &[SCRIPT, TRUE],
        &[
            (GracefulFailed(Refused), &[Run(DelayedGraceful)]),
            (GracefulFailed(Refused), &[ReserveLease]),
            (ReservationEnded, &[Run(Script(0))]),
            (Failed, &[ClaimLease]),
            (LeaseClaimed, &[AwaitExpiry]),
            (LeaseUnusable, &[Run(True(1))]),
        ],
    );
}

#[test]
fn a_namenode_that_returns_is_asked_to_step_down_before_it_is_killed() {
    assert_course(
        &[SSH],
        &[
            (GracefulFailed(Silent), &[ClaimLease, Run(Ssh(0))]),
            (Reachable, &[Run(LastGraceful)]),
            (GracefulFailed(Contact::Failed), &[Run(Ssh(0))]),
        ],
    );
}

#[test]
fn a_namenode_behind_a_flapping_link_is_not_killed_without_a_request() {
    let mut sequence = Sequence::new([SSH]);
    for progress in
        [GracefulFailed(Silent), LeaseUnusable, Reachable, GracefulFailed(Silent), Reachable]
    {
        due_actions(&mut sequence);
        sequence.record(progress);
    }
    assert!(matches!(sequence.next_action(), Some(Finish(Some(FenceOutcome::Failed(_))))));
}

/// Returns every result that an action can have.
fn results(action: &Action, contact: Contact) -> Vec<Progress> {
    let reachable = (contact != Contact::Failed).then_some(Reachable);
    match action {
        Run(Graceful | DelayedGraceful | LastGraceful) => {
            let decided = [fenced("graceful"), FenceOutcome::StillStarting].map(Decided);
            [Contact::Failed, Refused, Silent]
                .map(GracefulFailed)
                .into_iter()
                .chain(decided)
                .chain((*action != Run(LastGraceful)).then_some(Reachable))
                .collect()
        }
        Run(CheckPort) => vec![Decided(fenced("sshfence")), PortMayBeInUse],
        Run(AwaitConnection) => vec![Failed, Reachable],
        Run(_) => [Failed, Decided(fenced("method"))].into_iter().chain(reachable).collect(),
        ReserveLease => vec![ReservationEnded],
        ClaimLease => vec![LeaseClaimed, LeaseUnusable, QuorumLost(String::new())],
        AwaitExpiry => vec![LeaseExpired, LeaseUnusable],
        Finish(_) => Vec::new(),
    }
}

/// Follows every order of results to its end. `past` holds the results so far.
fn explore(mut sequence: Sequence, mut running: Vec<Action>, past: &[Progress]) {
    running.extend(due_actions(&mut sequence));
    let steps = running.iter().filter(|action| matches!(action, Run(_))).count();
    assert!(steps <= 1 && !running.is_empty() && past.len() < 20, "{running:?} after {past:?}");
    if running.iter().any(|action| matches!(action, Run(Script(_) | True(_)))) {
        assert_eq!(running.len(), 1, "a script overlaps: {running:?} after {past:?}");
    }
    let is_method = |action: &Action| matches!(action, Run(Ssh(_) | Script(_) | True(_)));
    if running.iter().any(is_method) && sequence.contact() == Refused {
        let is_retried = sequence.started.contains(&DelayedGraceful);
        assert!(is_retried, "no retry: {past:?}");
    }
    if running.contains(&ClaimLease) {
        assert!(!sequence.methods.iter().any(|it| matches!(it, Script(_))), "{past:?}");
    }
    if let Some(Finish(outcome)) = running.last() {
        let is_proof =
            |it: &Progress| matches!(it, LeaseExpired | Decided(FenceOutcome::Fenced { .. }));
        let is_fenced = matches!(outcome, Some(FenceOutcome::Fenced { .. }));
        assert_eq!(is_fenced, past.iter().any(is_proof), "{past:?}");
        let has_tried_lease = past.iter().any(|it| matches!(it, LeaseUnusable | QuorumLost(_)));
        assert!(outcome.is_some() || has_tried_lease, "{past:?}");
        return assert!(!running.contains(&ClaimLease), "{past:?}");
    }
    let follow = |progress: Progress, running| {
        let mut sequence = sequence.clone();
        sequence.record(progress.clone());
        explore(sequence, running, &[past, &[progress]].concat());
    };
    if !past.contains(&Slow(0)) {
        follow(Slow(0), running.clone());
    }
    for action in &running {
        for progress in results(action, sequence.contact()) {
            follow(progress, running.iter().filter(|it| *it != action).cloned().collect());
        }
    }
}

#[test]
fn every_attempt_ends_and_nothing_overlaps_with_a_script() {
    for first in [&[][..], &[SSH], &[SCRIPT]] {
        for last in [SSH, SCRIPT, TRUE] {
            explore(Sequence::new([first, &[last]].concat()), Vec::new(), &[]);
        }
    }
}
