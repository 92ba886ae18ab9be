use hadoop_common::overview::{NameNodeState, Nameservice};

use super::Finding;
use crate::overview::{Condition, Conditions};

const AREA: &str = "NameNodes";

/// A standby needs about two seconds to replay this many transactions.
const MAX_LAG_TXNS: u64 = 200_000;

pub(super) fn check_suspensions(conditions: &Conditions) -> impl Iterator<Item = Finding> {
    conditions.iter().filter_map(|(id, condition)| match condition {
        Condition::Suspended(suspension) => {
            Some(Finding::bad(AREA, id, suspension.description(), suspension.remedy()))
        }
        Condition::BecomingActive { .. } => None,
    })
}

/// Warns of standbys whose lag would make an unplanned failover slow.
pub(super) fn check_lag(overview: &Nameservice) -> impl Iterator<Item = Finding> {
    let standbys =
        overview.namenodes.iter().filter(|one| one.state == Some(NameNodeState::Standby));
    standbys.filter_map(|standby| {
        let lag = standby.lag_txns.filter(|lag| *lag > MAX_LAG_TXNS)?;
        Some(Finding::doubtful(
            AREA,
            format!("{}/{}", overview.nameservice, standby.id),
            format!("it lags by {lag} transactions, which it must replay before it can take over"),
            "with Hadoop 3.4 or later, set dfs.ha.tail-edits.in-progress to true and \
             dfs.ha.tail-edits.period to 100ms; with earlier versions, lower dfs.ha.log-roll.period \
             and dfs.ha.tail-edits.period. Use `zkfc-rs failover` for planned failovers",
        ))
    })
}

#[cfg(test)]
mod tests {
    use hadoop_common::overview::NameNode;

    use super::*;
    use crate::tools::doctor::Verdict;

    #[test]
    fn only_a_standby_that_lags_far_behind_is_reported() {
        let findings = |state, lag| {
            let lagging =
                NameNode { state: Some(state), lag_txns: Some(lag), ..NameNode::default() };
            let overview = Nameservice { namenodes: vec![lagging], ..Nameservice::default() };
            check_lag(&overview).collect::<Vec<_>>()
        };
        assert_eq!(findings(NameNodeState::Standby, MAX_LAG_TXNS), []);
        assert_eq!(findings(NameNodeState::Observer, MAX_LAG_TXNS + 1), []);
        let [finding] = &findings(NameNodeState::Standby, MAX_LAG_TXNS + 1)[..] else { panic!() };
        assert_eq!(finding.verdict, Verdict::Doubtful);
        assert!(finding.found.contains("200001 transactions"), "{finding:?}");
    }
}
