use std::fmt::Write as _;

use super::{SharedLog, Throughput, WORKLOADS};

/// The division of the cost of HA, in microseconds per operation.
#[derive(Debug, PartialEq)]
struct HaCost {
    with_hadoop: f64,
    quorum_client: f64,
    disk: f64,
    journalnode: f64,
}

impl HaCost {
    fn new(elapsed: impl Fn(SharedLog) -> f64) -> Self {
        Self {
            with_hadoop: elapsed(SharedLog::Java) - elapsed(SharedLog::None),
            quorum_client: elapsed(SharedLog::Discarding) - elapsed(SharedLog::None),
            disk: elapsed(SharedLog::Bare) - elapsed(SharedLog::Discarding),
            journalnode: elapsed(SharedLog::Rust) - elapsed(SharedLog::Bare),
        }
    }

    fn remaining(&self) -> f64 {
        self.quorum_client + self.disk + self.journalnode
    }

    fn removed_percent(&self) -> f64 {
        100.0 * (1.0 - self.remaining() / self.with_hadoop)
    }
}

/// Returns a table for each workload, followed by the division of the cost of HA.
pub fn table(throughput: &Throughput) -> String {
    let mut text = String::new();
    for workload in WORKLOADS {
        let title = format!("{}, {} threads", workload.operation, workload.clients);
        let _ = writeln!(
            text,
            "{title:34}{:>8}{:>26}{:>18}{:>18}",
            "ops/s", "µs/op: min/median/max", "NameNode CPU µs", "journal CPU µs"
        );
        let timings = |log| &throughput.0[&(workload, log)];
        for log in SharedLog::ALL {
            let timings = timings(log);
            let elapsed = &timings.elapsed;
            let (min, median, max) = (elapsed.min(), elapsed.median(), elapsed.max());
            let _ = writeln!(
                text,
                "  {:32}{:>8.0}{:>26}{:>18.0}{:>18.0}",
                log.label(),
                1e6 / median,
                format!("{min:.0} / {median:.0} / {max:.0}"),
                timings.namenode_cpu.median(),
                timings.journal_cpu.median(),
            );
        }
        let cost = HaCost::new(|log| timings(log).elapsed.median());
        let _ = writeln!(
            text,
            "  HA costs {:.0} µs with Hadoop's JournalNodes and {:.0} µs with journalnode: \
             {:.0} % less\n  \
             the quorum client takes {:.0} µs, the disk {:.0} µs, and journalnode {:.0} µs\n",
            cost.with_hadoop,
            cost.remaining(),
            cost.removed_percent(),
            cost.quorum_client,
            cost.disk,
            cost.journalnode,
        );
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cost_of_ha_is_divided_by_the_differences_between_setups() {
        let cost = HaCost::new(|log| match log {
            SharedLog::None => 100.0,
            SharedLog::Discarding => 300.0,
            SharedLog::Bare => 370.0,
            SharedLog::Rust => 400.0,
            SharedLog::Java => 500.0,
        });
        let expected =
            HaCost { with_hadoop: 400.0, quorum_client: 200.0, disk: 70.0, journalnode: 30.0 };
        assert_eq!(cost, expected);
        assert_eq!(cost.removed_percent(), 25.0);
    }
}
