//! Reads the settings that decide how often a healthy standby loads edits.

use hadoop_conf::keys::{HA_LOG_ROLL_PERIOD, HA_TAIL_EDITS_PERIOD};
use hadoop_conf::{Configuration, TimeUnit};

use crate::model::TailingPolicy;

const TAIL_BACKOFF_MAX: &str = "dfs.ha.tail-edits.period.backoff-max";
const CHECKPOINT_PERIOD: &str = "dfs.namenode.checkpoint.period";
const CHECKPOINT_TXNS: &str = "dfs.namenode.checkpoint.txns";

/// An invalid value counts as the default, because it also keeps the NameNodes from starting.
pub(super) fn tailing_policy(conf: &Configuration) -> TailingPolicy {
    let default = TailingPolicy::default();
    let millis = |key| Some(conf.duration(key, TimeUnit::Seconds).ok()?.as_millis() as u64);
    let never_rolls =
        conf.duration_in(HA_LOG_ROLL_PERIOD, TimeUnit::Seconds).is_ok_and(|period| period < 0);
    let tail_period_ms = millis(HA_TAIL_EDITS_PERIOD).unwrap_or(default.tail_period_ms);
    let txns = conf.trimmed(CHECKPOINT_TXNS).ok().flatten().and_then(|txns| txns.parse().ok());
    TailingPolicy {
        tail_period_ms: tail_period_ms.max(millis(TAIL_BACKOFF_MAX).unwrap_or(0)),
        roll_period_ms: millis(HA_LOG_ROLL_PERIOD)
            .or(default.roll_period_ms)
            .filter(|_| !never_rolls),
        checkpoint_period_ms: millis(CHECKPOINT_PERIOD).unwrap_or(default.checkpoint_period_ms),
        checkpoint_txns: txns.unwrap_or(default.checkpoint_txns),
    }
}

#[cfg(test)]
mod tests {
    use hadoop_conf::Environment;

    use super::*;

    #[test]
    fn the_longest_sleep_and_a_disabled_roll_are_read() {
        let mut conf = Configuration::empty(Environment::empty());
        assert_eq!(tailing_policy(&conf), TailingPolicy::default());
        conf.set(HA_TAIL_EDITS_PERIOD, "0ms", "test");
        conf.set(TAIL_BACKOFF_MAX, "10s", "test");
        conf.set(HA_LOG_ROLL_PERIOD, "-1", "test");
        let policy = tailing_policy(&conf);
        assert_eq!((policy.tail_period_ms, policy.roll_period_ms), (10_000, None));
    }
}
