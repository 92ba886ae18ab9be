use std::fmt;

use hadoop_peers::state::Text;
use hadoop_process::tools::time::utc;
use serde::{Deserialize, Serialize};

/// The assessment of a nameservice's state. Its text is shared by the overview page, the tools and
/// the alerts.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Verdict {
    /// The severity; `None` if there is not enough information to determine it.
    pub level: Option<Level>,
    /// One sentence that names the active NameNode, or states that there is none.
    pub headline: Text,
    /// How many failures the service can tolerate, or why it is unavailable.
    pub sentence: Text,
    /// Whether clients can write.
    #[serde(default)]
    pub writes: Writes,
    /// The start of the current write outage, during which no NameNode is active or the active
    /// NameNode is stalled or in safe mode.
    pub since_ms: Option<u64>,
    /// The number of servers of each kind that may still fail.
    pub margins: Margins,
    /// The steps to take, in this order.
    pub steps: Vec<Step>,
}

/// Whether clients can change the namespace.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Writes {
    /// One NameNode is active, is not in safe mode, and has a quorum of JournalNodes.
    Possible,
    /// The servers' responses rule out a write.
    Impossible,
    /// The responses that this host has received do not decide the question.
    #[default]
    #[serde(other)]
    Unknown,
}

/// The severity of a health assessment.
#[derive(
    Clone,
    Copy,
    Debug,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Hash,
    Serialize,
    Deserialize,
    derive_more::Display,
)]
#[display(rename_all = "lowercase")]
#[serde(rename_all = "lowercase")]
pub enum Level {
    /// The checks that could be run have found no problem, and a spare server of every kind.
    Ok,
    /// The service is available, but needs attention.
    Warning,
    /// The service is unavailable, is about to be, or shows this host no sign of being available.
    Trouble,
}

/// The number of servers of each kind that may still fail.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Margins {
    /// How many more NameNodes may fail, counting only standbys that could take over.
    pub namenodes: Margin,
    /// How many more JournalNodes may fail.
    pub journalnodes: Margin,
    /// How many more voting ZooKeeper servers may fail.
    pub zookeeper: Margin,
}

/// The number of servers of one kind that may still fail. An unresponsive server does not count as
/// working.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Margin {
    /// How many servers may still fail or, if negative, how many are missing. `None` if unknown.
    pub spare: Option<i64>,
    /// The number of servers that count toward the margin.
    pub total: u64,
    /// The number of working servers.
    pub working: u64,
    /// The number of servers whose state is unknown.
    pub silent: u64,
    /// The number of servers that must work.
    pub needed: u64,
    /// A human-readable form of `spare`.
    pub summary: Text,
    /// A human-readable form of the counts.
    pub detail: Text,
}

/// An action that the operator should take.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Step {
    /// The fault and its remedy.
    pub text: Text,
    /// The command to run.
    pub command: Option<Text>,
    /// The host on which to run the command; `None` means any host.
    pub host: Option<Text>,
    /// The forms of the command, if it is unknown how the daemon is started on its host. `command`
    /// is the first form.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub forms: Vec<CommandForm>,
}

/// The command for one kind of host.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct CommandForm {
    /// The kind of host, such as "with systemd".
    pub label: Text,
    /// The command to run.
    pub command: Text,
}

impl Step {
    /// Returns the step of a verdict for which no rule knows a remedy.
    pub fn fallback() -> Self {
        Self {
            text: "For more details, run the diagnostic checks:".into(),
            command: Some("zkfc-rs doctor".into()),
            ..Self::default()
        }
    }

    /// Returns each form of the command, after the place where it applies, as in "nn01, with systemd".
    pub fn placed_commands(&self) -> Vec<(String, &Text)> {
        let host = self.host.as_deref().unwrap_or("any host");
        if self.forms.is_empty() {
            return self.command.iter().map(|command| (host.to_owned(), command)).collect();
        }
        self.forms.iter().map(|form| (format!("{host}, {}", form.label), &form.command)).collect()
    }
}

impl Verdict {
    /// Whether an operator has to act. Missing information alone does not count.
    pub fn asks_for_action(&self) -> bool {
        self.level > Some(Level::Ok)
    }
}

/// Formats the verdict for a terminal: one summary line, then each step with its command below it.
impl fmt::Display for Verdict {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.level {
            Some(Level::Ok) => {}
            Some(level) => write!(f, "{}: ", level.to_string().to_uppercase())?,
            None => write!(f, "UNKNOWN: ")?,
        }
        writeln!(f, "{} {}", self.headline, self.sentence)?;
        if let Some(since_ms) = self.since_ms {
            writeln!(f, "  since {} or earlier", utc(since_ms))?;
        }
        f.write_str(&Step::list(&self.steps))
    }
}

impl Step {
    /// Formats steps for a terminal, as a numbered list with each command below its step.
    pub fn list(steps: &[Self]) -> String {
        let item = |(step, number): (&Self, usize)| {
            let commands = step.placed_commands().into_iter();
            let commands: String =
                commands.map(|(at, line)| format!("     on {at}:  {line}\n")).collect();
            format!("  {number}. {}\n{commands}", step.text)
        };
        steps.iter().zip(1..).map(item).collect()
    }
}
