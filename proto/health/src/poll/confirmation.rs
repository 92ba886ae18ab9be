//! Decides how long a tool repeats its poll before it reports a fault that may be transient.

use std::time::Duration;

use hadoop_peers::ha_service::NameNodeState;

use crate::model::{ClusterInfo, Health, NameNodeInfo, NameserviceInfo, StallSign};

/// The longest wait, which covers a stall, pressure and a controller's check of its host.
const MAX_CONFIRMATION: Duration = Duration::from_secs(20);

/// The time in which a controller notices that its NameNode has started or exited.
const HEALTH_CHECK_DELAY: Duration = Duration::from_secs(3);

/// The time in which Hadoop renews its cached metrics.
const METRICS_DELAY: Duration = Duration::from_secs(12);

/// Returns the time, from its first poll, for which a tool should poll again while the cluster
/// stays in this state.
pub fn confirmation_time(cluster: &ClusterInfo) -> Duration {
    let of_nameservice = |ns: &NameserviceInfo| {
        let of_namenodes = ns.namenodes.iter().map(|node| of_namenode(ns, node, cluster.at_ms));
        of_namenodes.chain(ns.may_be_in_transition.then_some(MAX_CONFIRMATION)).max()
    };
    cluster.nameservices.iter().filter_map(of_nameservice).max().unwrap_or_default()
}

fn of_namenode(ns: &NameserviceInfo, node: &NameNodeInfo, now_ms: u64) -> Duration {
    let faults = &node.controller.host_faults;
    // A pending sync also explains a missing reply, and needs other advice.
    let is_stall_suspected = node.is_active()
        && node.stall().is_none_or(|stall| stall.sign == StallSign::NoReply)
        && node.stall_signs().any(|sign| {
            !sign.is_confirmed() && u128::from(sign.threshold_ms) <= MAX_CONFIRMATION.as_millis()
        });
    // The time of the last checkpoint is cached, so a checkpoint may have ended unnoticed.
    let may_have_checkpointed = ns.tailing_delay(node, now_ms).is_some_and(|delay| {
        node.known_progress().own_checkpoint.is_some_and(|(txid, _)| txid == delay.own_txid)
    });
    let may_be_joining = faults.absence.is_some()
        && node.is(NameNodeState::Standby)
        && node.health == Ok(Health::Healthy);
    // An observer that loads edits all the time is healthy, although it is always slightly behind.
    let may_have_stopped = node.vitals.observer_lag.is_some_and(|lag| {
        !lag.is_confirmed()
            && u128::from(lag.tolerance_ms) < MAX_CONFIRMATION.as_millis()
            && node.known_progress().idle_ms > Some(lag.tolerance_ms)
    });
    let may_have_pressure = node.vitals.pressure.is_some_and(|pressure| {
        pressure.is_suspected
            || node.vitals.has_reported_gc_pressure && pressure.gc_percent.is_none()
    });
    if is_stall_suspected || faults.is_checking || may_have_stopped || may_have_pressure {
        MAX_CONFIRMATION
    } else if may_have_checkpointed {
        METRICS_DELAY
    } else if may_be_joining || node.is_hidden() {
        HEALTH_CHECK_DELAY
    } else {
        Duration::ZERO
    }
}
