//! Tests that the verdict neither waits for nor promises a feature that is turned off.

use hadoop_peers::state::{Implementation, SyncState};

use super::{commands, judged};
use crate::model::{FencingTest, Level, SelfFencing};

#[test]
fn a_disabled_fencing_test_is_listed_but_needs_no_action() {
    for self_fencing in [None, Some(SelfFencing::On)] {
        let ns = judged(|ns| {
            let found = Some("turned off".into());
            let active = &mut ns.namenodes[0];
            active.controller.self_fencing = self_fencing;
            active.fencing = vec![FencingTest { by: "nn2".into(), found, ..Default::default() }];
        });
        assert_eq!(ns.verdict.level, Some(Level::Ok), "{}", ns.verdict);
        assert!(commands(&ns.verdict).is_empty(), "{}", ns.verdict);
        assert!(format!("{ns:?}").contains("test of fencing is turned off"), "{ns:?}");
    }
}

#[test]
fn an_excluded_node_that_requests_no_roll_needs_a_manual_roll() {
    let ns = judged(|ns| {
        let node = &mut ns.journal.nodes[2];
        (node.state, node.accepts_edits) = (Ok(SyncState::Excluded), Some(false));
        node.implementation = Some(Implementation::Rust);
        node.failed_parts.are_roll_requests_off = true;
    });
    assert!(commands(&ns.verdict).concat().ends_with("-rollEdits"), "{}", ns.verdict);
}

#[test]
fn an_empty_node_that_does_not_rejoin_needs_a_copy() {
    for (is_off, expected) in [(true, "copy the journal"), (false, "recovers automatically")] {
        let ns = judged(|ns| {
            let node = &mut ns.journal.nodes[2];
            node.state = Ok(SyncState::NotFormatted);
            node.implementation = Some(Implementation::Rust);
            node.failed_parts.is_rejoin_off = is_off;
        });
        assert!(ns.verdict.to_string().contains(expected), "{}", ns.verdict);
    }
}

#[test]
fn an_empty_node_needs_a_check_of_its_mount_and_then_the_rejoin_command() {
    let ns = judged(|ns| {
        let node = &mut ns.journal.nodes[2];
        node.state = Ok(SyncState::NotFormatted);
        node.implementation = Some(Implementation::Rust);
        (node.failed_parts.is_rejoin_off, node.failed_parts.awaits_rejoin_command) = (true, true);
    });
    assert_eq!(commands(&ns.verdict), ["df -h", "journalnode rejoin"], "{}", ns.verdict);
}
