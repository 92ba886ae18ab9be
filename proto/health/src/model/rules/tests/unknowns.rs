//! Tests that missing information becomes neither an outage nor a claim.

use hadoop_peers::ha_service::NameNodeState;
use hadoop_peers::state::PollErrorKind::{Busy, LateTicket, Refused, Silent};
use hadoop_peers::state::Suspension;

use super::{commands, failed, judged};
use crate::model::{Condition, Fact, LateRole, Level, SafeMode, ServiceCheck};

#[test]
fn nobody_is_told_to_stop_a_slow_namenode() {
    for for_ms in [5000, 10_000, 30_000] {
        let check = ServiceCheck::Waiting { for_ms };
        let verdict = judged(|ns| ns.namenodes[0].service_check = Ok(check)).verdict;
        assert_eq!(verdict.level, Some(Level::Warning));
        assert_eq!(commands(&verdict), ["zkfc-rs status --watch"]);
    }
}

#[test]
fn only_a_namenode_that_responds_to_nobody_counts_as_not_active() {
    for (late_role, expected) in [
        (Some(LateRole::Active), Some(1)),
        (Some(LateRole::Unknown), None),
        (Some(LateRole::NotActive), Some(0)),
        (None, Some(0)),
    ] {
        let mut ns = judged(|ns| {
            ns.namenodes[0].role = failed(Silent);
            ns.namenodes[0].late_role = late_role;
        });
        assert_eq!(ns.active_count(), expected, "{late_role:?}");
        ns.namenodes[1].role = Ok(NameNodeState::Active);
        assert_eq!(ns.active_count(), Some(1));
        ns.namenodes[1].role = failed(Refused);
        ns.namenodes[0].explain_silence(Condition::Suspended(Suspension::by_other_program(7)));
        assert_eq!(ns.active_count(), Some(0));
    }
}

#[test]
fn the_safe_mode_of_a_slow_namenode_is_reported() {
    let ns = judged(|ns| {
        ns.namenodes[0].role = failed(Silent);
        ns.namenodes[0].late_role = Some(LateRole::Active);
        ns.namenodes[0].safe_mode = Ok(Some(SafeMode::from_explanation("")));
    });
    assert!(ns.verdict.sentence.contains("is in safe mode"), "{}", ns.verdict);
}

#[test]
fn a_late_ticket_is_not_blamed_on_the_standby() {
    let verdict = judged(|ns| ns.namenodes[1].role = failed(LateTicket)).verdict;
    let text = format!("{verdict:?}");
    assert!(text.contains("Check the KDC") && !text.contains("not respond"), "{text}");
    assert_eq!(verdict.margins.namenodes.spare, None, "{text}");
}

#[test]
fn a_late_ticket_does_not_hide_the_presumed_active_namenode() {
    let ns = judged(|ns| {
        ns.namenodes[0].role = failed(LateTicket);
        ns.namenodes[0].late_role = Some(LateRole::Active);
    });
    assert!(ns.verdict.headline.contains("may be active"), "{}", ns.verdict);
}

#[test]
fn a_slow_standby_is_not_called_unhealthy() {
    for kind in [Silent, Busy] {
        let verdict = judged(|ns| ns.namenodes[1].health = failed(kind)).verdict;
        assert_eq!(verdict.margins.namenodes.spare, None, "{verdict}");
        assert_eq!(verdict.level, Some(Level::Warning), "{verdict}");
    }
}

#[test]
fn a_loopback_address_is_reported_but_prevents_no_takeover() {
    let ns = judged(|ns| {
        for (node, kind) in ns.namenodes.iter_mut().zip(["a network address", "a loopback address"])
        {
            node.progress.as_mut().unwrap().facts.values.insert(Fact::Listener, kind.into());
        }
    });
    assert_eq!(ns.verdict.margins.namenodes.spare, Some(1));
    assert!(ns.verdict.sentence.contains("is a loopback address for nn2"), "{}", ns.verdict);
}

#[test]
fn a_host_that_refuses_all_connections_is_not_said_to_be_inactive() {
    for (index, expected) in [
        (0, "known to be active. nn1 holds the election lock, but nn01:8020 refuses connections"),
        (1, "no standby is known to be able to take over"),
    ] {
        let ns = judged(|ns| {
            ns.namenodes[index].role = failed(Refused);
            ns.namenodes[index].controller.listens = failed(Refused);
        });
        assert!(ns.verdict.to_string().contains(expected), "{}", ns.verdict);
    }
}
