use std::fmt;

use hadoop_process::tools::time::utc;
use serde::{Deserialize, Serialize};

/// Describes a suspended NameNode process. The displayed text says who suspended the process and
/// how to resume it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Suspension {
    pid: i32,
    by: SuspendedBy,
    /// When the suspension began, in milliseconds since 1970, if known.
    since_ms: Option<u64>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
enum SuspendedBy {
    Controller,
    OtherProgram,
    #[serde(other)]
    Unknown,
}

impl Suspension {
    /// Describes a suspension caused by self-fencing.
    pub fn by_controller(pid: i32, since_ms: u64) -> Self {
        Self { pid, by: SuspendedBy::Controller, since_ms: Some(since_ms) }
    }

    /// Describes a suspension that the running controller did not cause.
    pub fn by_other_program(pid: i32) -> Self {
        Self { pid, by: SuspendedBy::OtherProgram, since_ms: None }
    }

    /// Describes a suspended NameNode whose controller does not respond.
    pub fn without_controller(pid: i32) -> Self {
        Self { pid, by: SuspendedBy::Unknown, since_ms: None }
    }

    /// Whether self-fencing has caused the suspension.
    pub fn is_by_controller(&self) -> bool {
        self.by == SuspendedBy::Controller
    }

    /// Returns a description of the suspension and its cause.
    pub fn description(&self) -> String {
        let since = self.since_ms.map(|at| format!(" at {}", utc(at))).unwrap_or_default();
        match self.by {
            SuspendedBy::Controller => format!(
                "suspended by its controller{since} because the controller can reach neither \
                 ZooKeeper nor a majority of the JournalNodes"
            ),
            SuspendedBy::OtherProgram => {
                "suspended by SIGSTOP from a program other than its controller".to_owned()
            }
            SuspendedBy::Unknown => {
                "suspended either by an operator or by its controller, which is no longer \
                 responding"
                    .to_owned()
            }
        }
    }

    /// Returns the commands for a NameNode that may have been a standby or may have been replaced.
    /// A suspended process does not handle SIGTERM.
    pub fn remedy_by_role(&self) -> String {
        format!(
            "run `kill -CONT {pid}` if the NameNode was a standby or you have verified that no \
             other NameNode is active; otherwise, run `kill -KILL {pid}` and start the NameNode \
             again",
            pid = self.pid
        )
    }

    /// Returns instructions for resuming the NameNode.
    pub fn remedy(&self) -> String {
        let manually = format!(
            "make sure that no other NameNode is active, then run `kill -CONT {}` on the \
             suspended NameNode's host",
            self.pid
        );
        let by_role = format!("on the NameNode's host, {}", self.remedy_by_role());
        match self.by {
            SuspendedBy::Controller => format!(
                "the NameNode will resume automatically once ZooKeeper or the JournalNodes are \
                 reachable; to resume it now, {manually}"
            ),
            SuspendedBy::OtherProgram => by_role,
            SuspendedBy::Unknown => format!(
                "start the controller, which resumes any NameNode that it suspended; \
                 alternatively, {by_role}"
            ),
        }
    }
}

impl fmt::Display for Suspension {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}; {}", self.description(), self.remedy())
    }
}
