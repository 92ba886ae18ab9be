//! A fault schedule, and its text form: `idle; Paused 0..5; ControllerDown(Active, Reload) 1..1.5`.
//! The simulation prints this form, and `scripts/chaos --replay` runs it on real Hadoop.

use std::fmt;
use std::ops::Range;
use std::str::FromStr;
use std::time::Duration;

use crate::fault::{Fault, MachineFault, Role};
use crate::fencing::Fencing;

/// The latest time at which a fault may end, in seconds.
const MAX_SECONDS: f64 = 86_400.0;

/// A fault, and the part of the schedule for which it lasts.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TimedFault(pub Fault, pub Range<Duration>);

impl Fault {
    /// Schedules the fault for a range of whole seconds.
    pub fn during(self, seconds: Range<u64>) -> TimedFault {
        TimedFault(self, Duration::from_secs(seconds.start)..Duration::from_secs(seconds.end))
    }
}

/// Clients that change the namespace, and that send a call again if it fails or times out.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Clients {
    /// The number of clients. Each has one call at a time.
    pub count: u8,
    /// The time for which a client waits for a response; `None` if it waits forever.
    pub timeout: Option<Duration>,
}

impl Clients {
    fn parse(text: &str) -> Option<Self> {
        let (count, timeout) = match parse_length(text) {
            Some((subject, seconds)) => {
                (subject.strip_suffix(" clients with a timeout")?, Some(seconds))
            }
            None => (text.strip_suffix(" clients without a timeout")?, None),
        };
        Some(Self { count: count.parse().ok()?, timeout: timeout.map(Duration::from_secs) })
    }
}

impl fmt::Display for Clients {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.timeout {
            Some(it) => write!(f, "{} clients with a timeout of {} s", self.count, it.as_secs()),
            None => write!(f, "{} clients without a timeout", self.count),
        }
    }
}

/// The faults of one run, and the conditions under which they occur.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Schedule {
    /// Whether a client writes. A client always reads.
    pub is_busy: bool,
    /// The clients that write instead of the single client of `is_busy`, which never retries. Only
    /// the cluster simulation supports them.
    pub clients: Option<Clients>,
    /// Whether the cluster runs Hadoop 2.7, whose handlers sync the edit log themselves, and whose
    /// ZKFC fetches no thread dump. Only the cluster simulation supports this.
    pub is_hadoop_2: bool,
    /// Whether the controllers' calls have their own handlers. Only the cluster simulation supports
    /// this.
    pub has_service_port: bool,
    /// Whether the nameservice has three NameNodes instead of two.
    pub has_third_namenode: bool,
    /// Whether the ZooKeeper session timeout is 5 s, as in Hadoop 2.7, instead of 10 s.
    pub has_short_sessions: bool,
    /// Whether self-fencing is off on all hosts, as it is by default.
    pub has_no_lease: bool,
    /// Whether the restart simulation runs controllers. All other clusters always have them.
    pub has_controllers: bool,
    /// Whether `dfs.ha.tail-edits.in-progress` is on. Only the restart simulation supports this.
    pub tails_in_progress: bool,
    /// Whether JournalNode 0 behaves like Hadoop's. Only the restart simulation supports this.
    pub is_mixed: bool,
    /// The length of every transition to active.
    pub transition_seconds: u64,
    /// The length of every transition to standby. Only the cluster simulation supports this.
    pub demotion_seconds: u64,
    /// The fencing methods. Only the cluster simulation supports scripts.
    pub fencing: Fencing,
    /// The faults, which may overlap.
    pub faults: Vec<TimedFault>,
}

impl Schedule {
    /// Returns the roles of the NameNode hosts.
    pub fn roles(&self) -> &'static [Role] {
        &Role::ALL[..2 + usize::from(self.has_third_namenode)]
    }

    /// Returns the time at which the last fault ends.
    pub fn end(&self) -> Duration {
        self.faults.iter().map(|TimedFault(_, span)| span.end).max().unwrap_or_default()
    }

    /// Whether the schedule can run only on real hosts.
    pub fn has_machine_faults(&self) -> bool {
        self.faults.iter().any(|TimedFault(fault, _)| matches!(fault, Fault::Machine(_)))
    }

    /// Returns the faults that are in effect at this time.
    pub fn faults_at(&self, time: Duration) -> impl Iterator<Item = Fault> + '_ {
        self.faults.iter().filter(move |timed| timed.1.contains(&time)).map(|timed| timed.0)
    }

    fn parse_fault(&self, text: &str) -> Option<TimedFault> {
        let (name, span) = text.rsplit_once(' ')?;
        let compact = |name: &str| name.replace(' ', "");
        let of_machines = MachineFault::all(self.roles()).into_iter().map(Fault::Machine);
        let delay = name.rsplit(',').next()?.trim_matches([' ', ')']).parse().unwrap_or(0);
        let with_delay = |fault| match fault {
            Fault::Slow(server, _) => Fault::Slow(server, delay),
            other => other,
        };
        let mut faults = Fault::all(self.roles()).into_iter().map(with_delay).chain(of_machines);
        let fault = faults.find(|fault| compact(&format!("{fault:?}")) == compact(name))?;
        let (start, end) = span.split_once("..")?;
        let span = parse_seconds(start)?..parse_seconds(end)?;
        (!span.is_empty()).then_some(TimedFault(fault, span))
    }
}

fn parse_seconds(text: &str) -> Option<Duration> {
    let seconds = text.parse().ok().filter(|seconds| (0.0..=MAX_SECONDS).contains(seconds))?;
    Some(Duration::from_millis((seconds * 1000.0).round() as u64))
}

/// Splits a text such as "transitions of 3 s" into its subject and its seconds.
fn parse_length(text: &str) -> Option<(&str, u64)> {
    let (subject, seconds) = text.strip_suffix(" s")?.split_once(" of ")?;
    Some((subject, seconds.parse::<u16>().ok()?.into()))
}

impl fmt::Display for Schedule {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(if self.is_busy { "busy" } else { "idle" })?;
        if let Some(clients) = self.clients {
            write!(f, "; {clients}")?;
        }
        if self.is_hadoop_2 {
            f.write_str("; Hadoop 2")?;
        }
        if self.has_service_port {
            f.write_str("; service port")?;
        }
        if self.has_third_namenode {
            f.write_str("; three NameNodes")?;
        }
        if self.has_short_sessions {
            f.write_str("; short sessions")?;
        }
        if self.has_no_lease {
            f.write_str("; no lease")?;
        }
        if self.has_controllers {
            f.write_str("; controllers")?;
        }
        if self.tails_in_progress {
            f.write_str("; in-progress tailing")?;
        }
        if self.is_mixed {
            f.write_str("; mixed")?;
        }
        if self.transition_seconds > 0 {
            write!(f, "; transitions of {} s", self.transition_seconds)?;
        }
        if self.demotion_seconds > 0 {
            write!(f, "; demotions of {} s", self.demotion_seconds)?;
        }
        if self.fencing != Fencing::default() {
            write!(f, "; {}", self.fencing)?;
        }
        let seconds = |time: Duration| time.as_millis() as f64 / 1000.0;
        self.faults.iter().try_for_each(|TimedFault(fault, span)| {
            write!(f, "; {fault:?} {}..{}", seconds(span.start), seconds(span.end))
        })
    }
}

impl FromStr for Schedule {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let mut schedule = Self::default();
        for part in text.split(';').map(str::trim).filter(|part| !part.is_empty()) {
            if let Ok(fencing) = part.parse() {
                schedule.fencing = fencing;
                continue;
            }
            if let Some(clients) = Clients::parse(part) {
                schedule.clients = Some(clients);
                continue;
            }
            match (part, parse_length(part)) {
                ("busy" | "idle", _) => schedule.is_busy = part == "busy",
                ("Hadoop 2", _) => schedule.is_hadoop_2 = true,
                ("service port", _) => schedule.has_service_port = true,
                ("three NameNodes", _) => schedule.has_third_namenode = true,
                ("short sessions", _) => schedule.has_short_sessions = true,
                ("no lease", _) => schedule.has_no_lease = true,
                ("controllers", _) => schedule.has_controllers = true,
                ("in-progress tailing", _) => schedule.tails_in_progress = true,
                ("mixed", _) => schedule.is_mixed = true,
                (_, Some(("transitions", seconds))) => schedule.transition_seconds = seconds,
                (_, Some(("demotions", seconds))) => schedule.demotion_seconds = seconds,
                _ => schedule.faults.push(schedule.parse_fault(part).ok_or_else(|| {
                    format!(
                        "{part:?} is not a fault of this cluster with a start and a later end in \
                         seconds. Write, for example, \"GcPause(Active) 0..10\". The faults are \
                         listed in tests/support/src/fault.rs"
                    )
                })?),
            }
        }
        Ok(schedule)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_schedule_with_every_fault_is_read_back_unchanged() {
        let span = Duration::from_millis(1001)..Duration::from_millis(64_370);
        let faults = Fault::all(&Role::ALL).into_iter();
        let schedule = Schedule {
            is_busy: true,
            clients: Some(Clients { count: 3, timeout: Some(Duration::from_secs(30)) }),
            is_hadoop_2: true,
            has_service_port: true,
            has_third_namenode: true,
            has_short_sessions: true,
            has_no_lease: true,
            has_controllers: true,
            tails_in_progress: true,
            is_mixed: true,
            transition_seconds: 20,
            demotion_seconds: 6,
            fencing: "sshfence, shell(PowerOff 15)".parse().unwrap(),
            faults: faults.map(|fault| TimedFault(fault, span.clone())).collect(),
        };
        let clients = Some(Clients { count: 12, timeout: None });
        for schedule in [Schedule { clients, ..schedule.clone() }, schedule] {
            assert_eq!(schedule.to_string().parse(), Ok(schedule));
        }
    }

    #[test]
    fn an_invalid_fault_is_named_in_the_error() {
        for part in ["Paused", "Paused 3..1", "Paused 0..inf", "GcPause(Third) 0..1", "Fire 0..1"] {
            assert!(format!("idle; {part}").parse::<Schedule>().unwrap_err().contains(part));
        }
    }
}
