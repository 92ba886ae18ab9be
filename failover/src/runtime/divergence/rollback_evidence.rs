//! Decides whether a standby has missed the rollback of a rolling upgrade.
//!
//! A rolling upgrade ends in one of two ways. `finalize` writes an edit, which ends the upgrade on
//! every NameNode that applies the edit. A rollback writes none. If the active NameNode has left an
//! upgrade by transaction T, a standby that is still in that upgrade after T has therefore missed a
//! rollback. This evidence does not end when the journal grows.

use hadoop_peers::namenode::RollingUpgradeStatus;

/// The rolling upgrade and the last transaction of one NameNode.
#[derive(Clone, Debug)]
pub(super) struct UpgradeReport {
    pub(super) status: RollingUpgradeStatus,
    pub(super) txid: u64,
}

/// What the reports so far show about the upgrade that the local NameNode is in.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum RollbackEvidence {
    /// The NameNode is in no upgrade, or the upgrade is not known to have ended.
    #[default]
    Absent,
    /// The active NameNode had left the upgrade by transaction `txid`. The standby may only lag.
    Suspected { started_ms: u64, txid: u64 },
    /// The standby has missed the rollback of the upgrade.
    Confirmed { started_ms: u64 },
    /// The active NameNode has never known of the upgrade, so its reports say nothing about the
    /// upgrade's end. Hadoop ignores an upgrade on a NameNode that was bootstrapped during it.
    Unobtainable { started_ms: u64 },
}

impl RollbackEvidence {
    /// Adds one round of reports. `active` is `None` if no active NameNode has responded.
    ///
    /// The values must have been read in this order: the standby's transaction, the standby's
    /// status, the active NameNode's status, and the active NameNode's transaction. Otherwise an
    /// upgrade that begins or is finalized between two readings could look like a rollback.
    pub(super) fn add(self, standby: &UpgradeReport, active: Option<&UpgradeReport>) -> Self {
        let Some(started_ms) = standby.status.started_ms else { return Self::Absent };
        let earlier = if self.upgrade() == Some(started_ms) { self } else { Self::Absent };
        let pool = &standby.status.block_pool_id;
        let Some(active) = active.filter(|active| active.status.block_pool_id == *pool) else {
            return earlier;
        };
        match earlier {
            // The edit of an earlier `finalize` may never have been committed.
            _ if active.status.started_ms == Some(started_ms) => Self::Absent,
            Self::Absent => Self::Suspected { started_ms, txid: active.txid },
            // A NameNode leaves the upgrade just before it logs that, so the edit may follow `txid`.
            Self::Suspected { txid, .. } if standby.txid > txid => Self::Confirmed { started_ms },
            Self::Suspected { .. } | Self::Confirmed { .. } | Self::Unobtainable { .. } => earlier,
        }
    }

    /// Reinterprets the first report of a NameNode to which the local NameNode has just handed
    /// over. A rollback needs a restart, so that NameNode cannot have rolled anything back.
    pub(super) fn after_step_down(self) -> Self {
        match self {
            Self::Suspected { started_ms, .. } => Self::Unobtainable { started_ms },
            other => other,
        }
    }

    fn upgrade(self) -> Option<u64> {
        match self {
            Self::Absent => None,
            Self::Suspected { started_ms, .. }
            | Self::Confirmed { started_ms }
            | Self::Unobtainable { started_ms } => Some(started_ms),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::RollbackEvidence::{Absent, Confirmed, Suspected};
    use super::*;

    const UPGRADE: Option<u64> = Some(7);

    fn report(started_ms: Option<u64>, txid: u64) -> UpgradeReport {
        let block_pool_id = "BP-1".to_owned();
        UpgradeReport { status: RollingUpgradeStatus { block_pool_id, started_ms }, txid }
    }

    #[test]
    fn a_standby_that_passes_the_end_of_its_upgrade_has_missed_a_rollback() {
        // The active NameNode may have begun the next upgrade.
        for current in [None, Some(8)] {
            let active = report(current, 500);
            let suspected = Absent.add(&report(UPGRADE, 60), Some(&report(current, 200)));
            assert_eq!(suspected, Suspected { started_ms: 7, txid: 200 });
            assert_eq!(suspected.add(&report(UPGRADE, 200), Some(&active)), suspected);
            assert_eq!(suspected.add(&report(UPGRADE, 201), None), suspected);
            let confirmed = suspected.add(&report(UPGRADE, 201), Some(&active));
            assert_eq!(confirmed, Confirmed { started_ms: 7 });
            // A restart is no repair, but a new namespace is.
            assert_eq!(confirmed.add(&report(UPGRADE, 60), None), confirmed);
            assert_eq!(confirmed.add(&report(current, 500), None), Absent);
        }
    }

    #[test]
    fn neither_another_nameservice_nor_an_uncommitted_finalize_is_evidence() {
        let standby = report(UPGRADE, 60);
        let mut foreign = report(None, 10);
        foreign.status.block_pool_id = "BP-2".to_owned();
        assert_eq!(Absent.add(&standby, Some(&foreign)), Absent);
        let suspected = Absent.add(&standby, Some(&report(None, 61)));
        assert_eq!(suspected.add(&report(UPGRADE, 70), Some(&report(UPGRADE, 71))), Absent);
    }

    #[test]
    fn a_successor_that_never_knew_of_the_upgrade_is_no_evidence() {
        let (unaware, aware) = (report(None, 200), report(UPGRADE, 200));
        let first = Absent.add(&report(UPGRADE, 60), Some(&unaware)).after_step_down();
        let later =
            |evidence: RollbackEvidence| evidence.add(&report(UPGRADE, 201), Some(&unaware));
        assert_eq!(later(later(first)), first);
        // A NameNode that has known of the upgrade can roll it back.
        let informed = first.add(&report(UPGRADE, 60), Some(&aware)).after_step_down();
        assert_eq!(later(later(informed)), Confirmed { started_ms: 7 });
    }

    /// The history has two upgrades. Each round may see any progress of both NameNodes, and may miss
    /// the active NameNode.
    #[test]
    fn a_standby_that_only_lags_is_never_refused() {
        const LAST_TXID: u64 = 12;
        let upgrade_at = |txid| match txid {
            2..5 => Some(7),
            7..10 => Some(8),
            _ => None,
        };
        let mut states = vec![(Absent, 0, 0)];
        let mut explored = 0;
        while let Some(&(evidence, applied, written)) = states.get(explored) {
            explored += 1;
            for written in written..=LAST_TXID {
                for applied in applied..=written {
                    // A status can be one edit ahead of the transaction ID on both NameNodes.
                    let statuses = [applied, written.min(applied + 1)].map(upgrade_at);
                    let actives = [written, written + 1].map(|at| report(upgrade_at(at), written));
                    for status in statuses {
                        for active in [None, Some(&actives[0]), Some(&actives[1])] {
                            let next = evidence.add(&report(status, applied), active);
                            assert!(!matches!(next, Confirmed { .. }), "{evidence:?} {active:?}");
                            if !states.contains(&(next, applied, written)) {
                                states.push((next, applied, written));
                            }
                        }
                    }
                }
            }
        }
        assert!(states.iter().any(|(evidence, ..)| matches!(evidence, Suspected { .. })));
    }
}
