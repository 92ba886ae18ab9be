use std::time::Duration;

use hadoop_ipc::client::HowClosed;

use crate::settings::HealthSettings;
use crate::types::Health;

/// After a connection reset, two connection attempts must be refused, this far apart. A firewall
/// can produce both a reset and a refusal, and does so for a few milliseconds while it reloads.
const PAUSE_AFTER_RESET: Duration = Duration::from_millis(200);

/// The maximum number of consecutive broken connections without a complete check in between. A
/// dying process may accept another connection before its listening socket closes, so this must
/// exceed 1.
const MAX_BREAKS: u32 = 3;

/// A state machine that derives a NameNode's health from observations. It does no I/O; it returns
/// the next step to the monitor.
///
/// Two observations together prove at once that the process is gone: the server's kernel closed the
/// open connection (end of stream), and the same address then refuses a new connection. Neither
/// observation is enough alone:
/// - A server may close a connection and keep running. It then accepts the next connection, and a
///   full check decides.
/// - A full listen queue drops connection attempts, or resets them after the handshake
///   (`tcp_abort_on_overflow`). It never refuses them, and does not affect open connections.
/// - A firewall may refuse or reset connections on the server's behalf, but does not close them
///   cleanly. A reset therefore needs a second refusal shortly afterwards.
/// - A connection attempt that is refused, is reset or finds no route proves nothing on its own. As
///   in Hadoop, one retry follows a second later.
///
/// A restarting NameNode also counts as gone, because the new process starts as standby. A silent
/// NameNode never counts as gone before the RPC timeout, because a GC pause looks the same.
#[derive(Debug)]
pub(super) struct HealthWatch {
    settings: HealthSettings,
    health: Health,
    /// The number of broken connections since the last complete check. The first break counts twice
    /// if it needed a second probe.
    breaks: u32,
    /// The number of refused probes and of checks that need a retry, since the last complete check.
    refusals: u32,
    /// The broken connection that is being checked.
    broken: Option<(HowClosed, String)>,
}

impl HealthWatch {
    pub(super) fn new(settings: HealthSettings) -> Self {
        let (breaks, refusals) = (0, 0);
        Self { settings, health: Health::Initializing, breaks, refusals, broken: None }
    }

    /// Handles an observation and returns the next step.
    pub(super) fn step(&mut self, seen: Observation) -> WatchStep {
        match seen {
            Observation::Passed => self.answered(Health::Healthy, String::new()),
            Observation::Unhealthy(why) => self.answered(Health::Unhealthy, why),
            Observation::Failed(Failure::Unconnected, why) => self.unconnected(why),
            Observation::Failed(Failure::Busy, why) => self.retry_later(why),
            Observation::Failed(Failure::Broken(how), why) => self.broke(how, why),
            Observation::Failed(Failure::Other, why) => self.gone(why),
            Observation::TimeoutPassedOn => {
                (self.breaks, self.refusals, self.broken) = (0, 0, None);
                check_now()
            }
            // The client closed the connection because it was idle.
            Observation::Disconnected(HowClosed::Here, _) => check_now(),
            Observation::Disconnected(how, why) => self.broke(how, why),
            Observation::Probed(probe) => self.probed(probe),
        }
    }

    fn answered(&mut self, health: Health, why: String) -> WatchStep {
        let then = NextCheck::After(self.settings.check_interval);
        self.settle(health, why, then)
    }

    fn gone(&mut self, why: String) -> WatchStep {
        let then = NextCheck::After(self.settings.sleep_after_disconnect);
        self.settle(Health::NotResponding, why, then)
    }

    fn settle(&mut self, health: Health, why: String, then: NextCheck) -> WatchStep {
        let changed = std::mem::replace(&mut self.health, health) != health;
        (self.breaks, self.refusals, self.broken) = (0, 0, None);
        WatchStep { settled: Some(HealthConclusion { health, changed, why }), then }
    }

    /// Whether no check has reached a conclusion yet.
    pub(super) fn is_initializing(&self) -> bool {
        self.health == Health::Initializing
    }

    /// Whether the NameNode was responding until now.
    fn was_up(&self) -> bool {
        matches!(self.health, Health::Healthy | Health::Unhealthy)
    }

    /// The listening socket of a dying process may close just after the first probe, so a second
    /// probe follows. Otherwise the check gets Hadoop's retry, unless a probe was refused already.
    fn unconnected(&mut self, why: String) -> WatchStep {
        match self.broken.take() {
            Some((how, cause)) if self.breaks == 1 => self.broke(how, cause),
            _ => self.retry_later(why),
        }
    }

    fn retry_later(&mut self, why: String) -> WatchStep {
        self.broken = None;
        self.refusals += 1;
        if self.health == Health::NotResponding || self.refusals > self.settings.connect_retries {
            return self.gone(why);
        }
        WatchStep { settled: None, then: NextCheck::After(self.settings.connect_retry_interval) }
    }

    fn broke(&mut self, how: HowClosed, why: String) -> WatchStep {
        self.breaks += 1;
        if !self.was_up() || self.breaks > MAX_BREAKS {
            return self.gone(why);
        }
        self.broken = Some((how, why));
        WatchStep { settled: None, then: NextCheck::Probe(Duration::ZERO) }
    }

    fn probed(&mut self, probe: Probe) -> WatchStep {
        match (probe, self.broken.take()) {
            (Probe::Refused, Some((HowClosed::HungUp, why))) => self.gone(format!(
                "{why}, and the NameNode's address refuses connections, so the process has exited"
            )),
            (Probe::Refused, Some((_, why))) if self.refusals > 0 => self.gone(format!(
                "{why}, and the NameNode's address refuses connections, so either a firewall \
                 rejects them or the process has exited"
            )),
            (Probe::Refused, Some(broken)) => {
                self.refusals += 1;
                self.broken = Some(broken);
                WatchStep { settled: None, then: NextCheck::Probe(PAUSE_AFTER_RESET) }
            }
            (_, broken) => {
                self.broken = broken;
                check_now()
            }
        }
    }
}

fn check_now() -> WatchStep {
    WatchStep { settled: None, then: NextCheck::After(Duration::ZERO) }
}

/// The next step of the health monitor.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct WatchStep {
    /// The conclusion; `None` if more checks are needed.
    pub(super) settled: Option<HealthConclusion>,
    pub(super) then: NextCheck,
}

/// The NameNode's health state, and the reason for that state.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct HealthConclusion {
    pub(super) health: Health,
    pub(super) changed: bool,
    pub(super) why: String,
}

/// The next check.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum NextCheck {
    /// A complete check, after this pause.
    After(Duration),
    /// A plain TCP connection attempt, after this delay.
    Probe(Duration),
}

/// An observation of the health monitor.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Observation {
    /// Both calls succeeded.
    Passed,
    /// The NameNode reports that it is unhealthy.
    Unhealthy(String),
    /// The check failed.
    Failed(Failure, String),
    /// The check timed out, and the timeout was passed to the engine to interpret.
    TimeoutPassedOn,
    /// The connection ended between two checks.
    Disconnected(HowClosed, String),
    /// The result of a plain TCP connection attempt to the address of the broken connection.
    Probed(Probe),
}

/// The kinds of check failure that the state machine distinguishes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Failure {
    /// The connection attempt failed for a reason other than a timeout or a DNS failure.
    Unconnected,
    /// The NameNode has asked the caller to retry later.
    Busy,
    /// The connection broke during the call.
    Broken(HowClosed),
    /// Any other failure, such as a timeout or an exception. The NameNode counts as not responding
    /// without another check.
    Other,
}

/// The result of a plain TCP connection attempt.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Probe {
    Refused,
    Accepted,
    /// The attempt timed out, or failed in another way.
    Unclear,
}

#[cfg(test)]
mod tests {
    use super::*;

    fn watch() -> HealthWatch {
        HealthWatch::new(HealthSettings::default())
    }

    /// Returns a `HealthWatch` whose NameNode has just passed a check.
    fn healthy() -> HealthWatch {
        let mut watch = watch();
        watch.step(Observation::Passed);
        watch
    }

    fn failed(how: Failure) -> Observation {
        Observation::Failed(how, "why".to_owned())
    }

    fn disconnected(how: HowClosed) -> Observation {
        Observation::Disconnected(how, "why".to_owned())
    }

    fn health(next: &WatchStep) -> Option<(Health, bool)> {
        next.settled.as_ref().map(|settled| (settled.health, settled.changed))
    }

    const SECOND: Duration = Duration::from_secs(1);
    const GONE: Option<(Health, bool)> = Some((Health::NotResponding, true));

    #[test]
    fn fc_081_response_is_followed_by_the_check_interval() {
        let mut watch = watch();
        let first = watch.step(Observation::Passed);
        assert_eq!(health(&first), Some((Health::Healthy, true)));
        let second = watch.step(Observation::Passed);
        assert_eq!(health(&second), Some((Health::Healthy, false)));
        assert_eq!(second.then, NextCheck::After(SECOND));
    }

    #[test]
    fn fc_082_failed_health_check_counts_as_a_response() {
        let mut watch = healthy();
        let next = watch.step(Observation::Unhealthy("disk".to_owned()));
        assert_eq!(health(&next), Some((Health::Unhealthy, true)));
        assert_eq!(next.settled.unwrap().why, "disk");
    }

    #[test]
    fn fc_083_missing_response_means_not_responding_immediately() {
        assert_eq!(health(&healthy().step(failed(Failure::Other))), GONE);
        assert_eq!(health(&watch().step(failed(Failure::Other))), GONE);
    }

    #[test]
    fn fc_084_health_recovers_with_the_next_response() {
        let mut watch = healthy();
        watch.step(failed(Failure::Other));
        assert_eq!(health(&watch.step(Observation::Passed)), Some((Health::Healthy, true)));
    }

    #[test]
    fn fc_086_unexplained_refused_connection_is_retried_once() {
        for mut watch in [watch(), healthy()] {
            let first = watch.step(failed(Failure::Unconnected));
            assert_eq!((first.settled, first.then), (None, NextCheck::After(SECOND)));
            assert_eq!(health(&watch.step(failed(Failure::Unconnected))), GONE);
            let again = watch.step(failed(Failure::Unconnected));
            assert_eq!(health(&again), Some((Health::NotResponding, false)));
        }
    }

    #[test]
    fn eof_and_a_refused_connection_prove_that_the_process_is_gone() {
        for broken in [disconnected(HowClosed::HungUp), failed(Failure::Broken(HowClosed::HungUp))]
        {
            let mut watch = healthy();
            let next = watch.step(broken);
            assert_eq!((next.settled, next.then), (None, NextCheck::Probe(Duration::ZERO)));
            let next = watch.step(Observation::Probed(Probe::Refused));
            assert_eq!(health(&next), GONE);
            assert!(next.settled.unwrap().why.contains("the process has exited"));
        }
    }

    #[test]
    fn a_reset_needs_a_second_refusal() {
        let mut watch = healthy();
        watch.step(disconnected(HowClosed::Reset));
        let next = watch.step(Observation::Probed(Probe::Refused));
        assert_eq!((next.settled, next.then), (None, NextCheck::Probe(PAUSE_AFTER_RESET)));
        let next = watch.step(Observation::Probed(Probe::Refused));
        assert_eq!(health(&next), GONE);
        assert!(next.settled.unwrap().why.contains("a firewall"), "a reset proves no exit");
    }

    #[test]
    fn briefly_rejecting_firewall_does_not_change_health() {
        let mut watch = healthy();
        watch.step(disconnected(HowClosed::Reset));
        watch.step(Observation::Probed(Probe::Refused));
        let next = watch.step(Observation::Probed(Probe::Accepted));
        assert_eq!((next.settled, next.then), (None, NextCheck::After(Duration::ZERO)));
        assert_eq!(health(&watch.step(Observation::Passed)), Some((Health::Healthy, false)));
    }

    #[test]
    fn server_that_closes_the_connection_but_keeps_running_stays_healthy() {
        let mut watch = healthy();
        watch.step(disconnected(HowClosed::HungUp));
        let next = watch.step(Observation::Probed(Probe::Accepted));
        assert_eq!((next.settled, next.then), (None, NextCheck::After(Duration::ZERO)));
        assert_eq!(health(&watch.step(Observation::Passed)), Some((Health::Healthy, false)));
    }

    #[test]
    fn a_dying_process_may_accept_once_more() {
        let mut watch = healthy();
        watch.step(disconnected(HowClosed::HungUp));
        watch.step(Observation::Probed(Probe::Accepted));
        let next = watch.step(failed(Failure::Broken(HowClosed::Reset)));
        assert_eq!((next.settled, next.then), (None, NextCheck::Probe(Duration::ZERO)));
        watch.step(Observation::Probed(Probe::Refused));
        assert_eq!(health(&watch.step(Observation::Probed(Probe::Refused))), GONE);
    }

    #[test]
    fn a_listening_socket_may_close_between_the_probe_and_the_check() {
        for probe in [Probe::Accepted, Probe::Unclear] {
            let mut watch = healthy();
            watch.step(disconnected(HowClosed::HungUp));
            watch.step(Observation::Probed(probe));
            let next = watch.step(failed(Failure::Unconnected));
            assert_eq!((next.settled, next.then), (None, NextCheck::Probe(Duration::ZERO)));
            assert_eq!(health(&watch.step(Observation::Probed(Probe::Refused))), GONE);
        }
    }

    #[test]
    fn fc_086_unreachable_namenode_is_retried_after_a_broken_connection() {
        let mut watch = healthy();
        watch.step(disconnected(HowClosed::Reset));
        watch.step(Observation::Probed(Probe::Unclear));
        watch.step(failed(Failure::Unconnected));
        watch.step(Observation::Probed(Probe::Unclear));
        let next = watch.step(failed(Failure::Unconnected));
        assert_eq!((next.settled, next.then), (None, NextCheck::After(SECOND)));
        assert_eq!(health(&watch.step(failed(Failure::Unconnected))), GONE);
    }

    #[test]
    fn a_response_shows_that_the_process_survived_the_broken_connection() {
        let mut watch = healthy();
        watch.step(disconnected(HowClosed::HungUp));
        watch.step(Observation::Probed(Probe::Accepted));
        assert_eq!(watch.step(failed(Failure::Busy)).then, NextCheck::After(SECOND));
        assert_eq!(watch.step(failed(Failure::Unconnected)).settled.unwrap().why, "why");
    }

    #[test]
    fn a_server_that_only_breaks_connections_is_not_responding() {
        let mut watch = healthy();
        for _ in 0..MAX_BREAKS {
            let next = watch.step(failed(Failure::Broken(HowClosed::Reset)));
            assert_eq!(next.settled, None);
            watch.step(Observation::Probed(Probe::Accepted));
        }
        assert_eq!(health(&watch.step(failed(Failure::Broken(HowClosed::Reset)))), GONE);
    }

    #[test]
    fn a_full_listen_queue_proves_nothing() {
        // The connection attempt is dropped, so the next check runs with the RPC timeout.
        let mut watch = healthy();
        watch.step(disconnected(HowClosed::HungUp));
        let next = watch.step(Observation::Probed(Probe::Unclear));
        assert_eq!((next.settled, next.then), (None, NextCheck::After(Duration::ZERO)));
    }

    #[test]
    fn an_unused_connection_that_this_side_closes_proves_nothing() {
        let next = healthy().step(disconnected(HowClosed::Here));
        assert_eq!((next.settled, next.then), (None, NextCheck::After(Duration::ZERO)));
    }

    #[test]
    fn namenode_that_never_responded_gets_no_retry() {
        let next = watch().step(failed(Failure::Broken(HowClosed::HungUp)));
        assert_eq!(health(&next), GONE);
        assert_eq!(next.then, NextCheck::After(SECOND));
    }
}
