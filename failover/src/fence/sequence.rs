//! Decides the order of the steps that fence an old active NameNode.
//!
//! The steps run one at a time, in Hadoop's order: the graceful step, and then each fencing method.
//! An operator's script cannot be cancelled, so it starts only after all of Hadoop's attempts to
//! connect to the NameNode. A refusal may come from a firewall, so `sshfence` too waits for Hadoop's
//! retry, unless the host itself shows that no process listens on the port.
//!
//! The self-fencing lease is the last real method. It is claimed only when no script is left to run,
//! because a suspended NameNode keeps its clients waiting, and a script may do more than fencing.
//! The wait for the lease runs next to the steps that can be cancelled, and a literal `true` waits
//! for its end.
#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

#[cfg(test)]
mod tests;

use crate::election::FenceOutcome;
use crate::fence::MethodKind;

/// How far a failed graceful step has got.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Contact {
    /// The NameNode has had its chance to step down, or its address is unknown.
    Failed,
    /// The host, or a firewall, has refused the connection.
    Refused,
    /// The host has neither accepted nor refused the connection.
    Silent,
}

/// A step of fencing. The numbers are indexes of fencing methods.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Step {
    /// Ask the NameNode to step down.
    Graceful,
    /// Ask the host, through the SSH login that was kept open, whether the NameNode's port is free.
    /// A free port is all that `sshfence` would establish.
    CheckPort,
    /// Repeat the graceful step after Hadoop's pause between refused connections.
    DelayedGraceful,
    /// Repeat the graceful step for a NameNode that has become reachable.
    LastGraceful,
    /// Try to connect to the NameNode for as long as Hadoop's graceful step does.
    AwaitConnection,
    /// Run `sshfence`, or a method that always fails.
    Ssh(usize),
    Script(usize),
    /// Run a literal `true`.
    True(usize),
}

/// What the caller must do next.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Action {
    Run(Step),
    /// Only mark the lease as relied on. If this attempt is interrupted, an unmarked lease record
    /// would be too old for the next attempt.
    ReserveLease,
    /// Mark the lease as relied on, and raise the epoch.
    ClaimLease,
    AwaitExpiry,
    /// Cancel whatever is running. The outcome is `None` if all steps have failed.
    Finish(Option<FenceOutcome>),
}

/// The result of an [`Action`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Progress {
    /// A step has made all further steps unnecessary or useless.
    Decided(FenceOutcome),
    GracefulFailed(Contact),
    /// The failure of the graceful step is outdated, usually because the NameNode has returned.
    Reachable,
    /// The port is in use, or its state is unknown.
    PortMayBeInUse,
    /// Any other step has failed.
    Failed,
    /// This `sshfence` method has taken longer than it does on a healthy host.
    Slow(usize),
    /// The reservation has ended. If it has failed, the claim tries again.
    ReservationEnded,
    LeaseClaimed,
    LeaseExpired,
    LeaseUnusable,
    /// The claim has failed because a majority of JournalNodes is unreachable.
    QuorumLost(String),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Lease {
    Unneeded,
    Needed,
    Reserving,
    Reserved,
    Claiming,
    Claimed,
    Expiring,
    Unusable,
}

/// The state of one fencing attempt.
#[derive(Clone, Debug)]
pub(crate) struct Sequence {
    /// The methods that have not failed yet.
    methods: Vec<Step>,
    /// `None` if the graceful step is due.
    contact: Option<Contact>,
    /// The steps that have been started.
    started: Vec<Step>,
    running: Option<Step>,
    /// Whether the NameNode has become reachable during this attempt.
    has_returned: bool,
    lease: Lease,
    outcome: Option<FenceOutcome>,
}

impl Sequence {
    /// Starts an attempt with these fencing methods.
    pub(crate) fn new(methods: impl IntoIterator<Item = MethodKind>) -> Self {
        let step = |(index, kind)| match kind {
            MethodKind::Ssh => Step::Ssh(index),
            MethodKind::Script => Step::Script(index),
            MethodKind::True => Step::True(index),
        };
        Self {
            methods: methods.into_iter().enumerate().map(step).collect(),
            contact: None,
            started: Vec::new(),
            running: None,
            has_returned: false,
            lease: Lease::Unneeded,
            outcome: None,
        }
    }

    /// Returns how far the last graceful step has got.
    pub(crate) fn contact(&self) -> Contact {
        self.contact.unwrap_or(Contact::Failed)
    }

    pub(crate) fn record(&mut self, progress: Progress) {
        match progress {
            Progress::Decided(outcome) => (self.running, self.outcome) = (None, Some(outcome)),
            Progress::GracefulFailed(contact) => {
                (self.running, self.contact) = (None, Some(contact));
                self.need_lease_if(contact == Contact::Silent);
            }
            // Every attempt must end, and the next attempt begins with the graceful step.
            Progress::Reachable if self.has_returned => {
                let why = "the connection to the NameNode keeps failing and recovering".to_owned();
                self.record(Progress::Decided(FenceOutcome::Failed(why)));
            }
            Progress::Reachable => {
                (self.running, self.contact, self.has_returned) = (None, None, true);
            }
            Progress::PortMayBeInUse => self.running = None,
            Progress::Failed => {
                let failed = self.running.take();
                self.methods.retain(|method| Some(*method) != failed);
                self.need_lease_if(self.real_methods().count() == 0);
            }
            Progress::Slow(index) => self.need_lease_if(self.running == Some(Step::Ssh(index))),
            Progress::ReservationEnded => self.lease = Lease::Reserved,
            Progress::LeaseClaimed => self.lease = Lease::Claimed,
            Progress::LeaseUnusable => self.lease = Lease::Unusable,
            // The next attempt claims the lease as soon as the JournalNodes are back, whereas this
            // attempt would wait for the timeout of every step on a silent host.
            Progress::QuorumLost(why) => {
                self.lease = Lease::Unusable;
                if self.contact == Some(Contact::Silent) && self.outcome.is_none() {
                    self.record(Progress::Decided(FenceOutcome::Failed(why)));
                }
            }
            Progress::LeaseExpired => {
                self.outcome = Some(FenceOutcome::Fenced { by: "self-fencing".to_owned() });
            }
        }
    }

    /// Returns an action that is due, or `None` if the attempt waits for a result.
    pub(crate) fn next_action(&mut self) -> Option<Action> {
        let is_fenced =
            matches!(self.outcome, Some(FenceOutcome::Fenced { .. } | FenceOutcome::Harmless(_)));
        // A claim is never cancelled, because an epoch promise that arrives late would fence the
        // next active NameNode.
        if is_fenced && self.lease != Lease::Claiming {
            return Some(Action::Finish(self.outcome.take()));
        }
        let step = self.next_step().filter(|_| self.outcome.is_none());
        self.need_lease_if(self.running.is_none() && matches!(step, Some(Step::Script(_))));
        let has_script = self.real_methods().any(|method| matches!(method, Step::Script(_)));
        let awaits_lease = match self.lease {
            Lease::Needed if has_script => {
                self.lease = Lease::Reserving;
                return Some(Action::ReserveLease);
            }
            Lease::Reserved if has_script => false,
            Lease::Needed | Lease::Reserved => {
                self.lease = Lease::Claiming;
                return Some(Action::ClaimLease);
            }
            Lease::Claimed => {
                self.lease = Lease::Expiring;
                return Some(Action::AwaitExpiry);
            }
            Lease::Reserving | Lease::Claiming | Lease::Expiring => true,
            Lease::Unneeded | Lease::Unusable => false,
        };
        match step {
            _ if self.running.is_some() => None,
            None | Some(Step::Script(_) | Step::True(_)) if awaits_lease => None,
            None => Some(Action::Finish(self.outcome.take())),
            Some(step) => {
                self.running = Some(step);
                self.started.push(step);
                Some(Action::Run(step))
            }
        }
    }

    fn next_step(&self) -> Option<Step> {
        let Some(contact) = self.contact else {
            return Some(if self.has_returned { Step::LastGraceful } else { Step::Graceful });
        };
        let is_shell = |step: &Step| matches!(step, Step::Script(_) | Step::True(_));
        let method = *self.methods.first()?;
        let wait = match contact {
            // An early `sshfence` could fail on a host that returns in time for Hadoop's login.
            Contact::Silent if self.methods.iter().any(is_shell) => Step::AwaitConnection,
            // Only the first method has a login that is kept open.
            Contact::Refused
                if method == Step::Ssh(0) && !self.started.contains(&Step::CheckPort) =>
            {
                Step::CheckPort
            }
            Contact::Refused => Step::DelayedGraceful,
            _ => return Some(method),
        };
        Some(if self.started.contains(&wait) { method } else { wait })
    }

    /// Returns the methods that have yet to run before a literal `true` ends the attempt.
    fn real_methods(&self) -> impl Iterator<Item = &Step> {
        self.methods.iter().take_while(|method| !matches!(method, Step::True(_)))
    }

    fn need_lease_if(&mut self, is_needed: bool) {
        if is_needed && self.lease == Lease::Unneeded {
            self.lease = Lease::Needed;
        }
    }
}
