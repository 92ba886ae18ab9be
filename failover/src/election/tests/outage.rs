//! Tests of responses that are missing after an outage.

use super::*;

impl Sim {
    /// Reports that a NameNode has not responded to the query for an active NameNode.
    fn found_silence(&mut self) -> &mut Self {
        let (id, call) = self.calls.pop().unwrap();
        assert!(matches!(call, Call::FindActive | Call::FindHealthyActive), "{call:?}");
        self.on(Event::ActiveUnknown(id))
    }
}

/// Returns a standby's controller that finds the lock free after it has been disconnected.
fn reconnected_after(outage: Duration) -> Sim {
    let mut sim = Sim::neutral();
    sim.knows_active = true;
    sim.is_cut_off(outage).contact().session(SessionEvent::Connected).owner(Ok(None));
    sim
}

#[test]
fn after_a_partition_a_silent_namenode_gets_one_session_timeout() {
    let mut expired = Sim::standby();
    expired.knows_active = true;
    expired.session(SessionEvent::Expired).opened();
    for mut sim in [expired, reconnected_after(SECOND * 9)] {
        for _ in 0..SESSION_TIMEOUT.as_secs() {
            sim.found_silence().does(["HeadStart in 1000 ms"]);
            sim.fires(Timer::HeadStart, SECOND).owner(Ok(None));
        }
        sim.does(["create"]);
    }
}

#[test]
fn after_a_partition_there_is_no_wait_if_all_namenodes_report_standby() {
    reconnected_after(SECOND * 9).found(None).does(["create"]);
}

#[test]
fn a_move_to_another_zookeeper_server_does_not_delay_a_failover() {
    reconnected_after(SECOND).found_silence().does(["create"]);

    // A server without power may be noticed only when the session has just lost its validity.
    let mut sim = Sim::standby();
    sim.knows_active = true;
    sim.is_cut_off(SECOND * 7).session(SessionEvent::Disconnected);
    sim.contact().session(SessionEvent::Connected).owner(Ok(None));
    sim.found_silence().does(["create"]);
}

#[test]
fn without_a_breadcrumb_a_silent_namenode_does_not_block_the_activation() {
    let mut sim = Sim::joining();
    sim.created(Ok(())).answer("read crumb", Answer::Breadcrumb(Ok(None)));
    sim.found_silence().does(["write crumb"]);
}

#[test]
fn a_conflict_after_a_lost_response_is_resolved_by_reading_the_breadcrumb() {
    for conflict in [LockError::BadVersion, LockError::NodeExists] {
        for (writer, next) in [("nn1", "to active"), ("nn3", "fence ns1/nn3")] {
            let mut sim = Sim::fencing();
            sim.fenced(FenceOutcome::Fenced { by: "sshfence".to_owned() });
            sim.wrote(Err(LockError::ConnectionLoss)).does(["write crumb 4"]);
            sim.wrote(Err(conflict.clone())).does(["read crumb"]);
            sim.crumb(Ok(Some(crumb(&node(writer), 5)))).does([next]);
        }
    }
}

#[test]
fn a_node_that_has_fenced_the_old_namenode_does_not_wait_for_it_after_an_expiry() {
    let mut sim = Sim::fencing();
    sim.knows_active = true;
    sim.fenced(FenceOutcome::Fenced { by: "sshfence".to_owned() });
    sim.session(SessionEvent::Expired).opened();
    sim.found_silence().does(["create"]);
}
