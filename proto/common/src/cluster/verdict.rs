use std::fmt;

use serde::{Deserialize, Serialize};

use super::text::Text;
use crate::tools::time::utc;

/// The meaning of a nameservice's state, in the words that page, tools and alerts share.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Verdict {
    /// `None` if the figures are missing that it would stand on.
    pub level: Option<Level>,
    /// The active NameNode, or its absence, in a sentence.
    pub headline: Text,
    /// The number of failures that the service survives, or the reason why it does not serve.
    pub sentence: Text,
    /// Since when no NameNode is active.
    pub since_ms: Option<u64>,
    /// The number of servers of each kind that may still fail.
    pub margins: Margins,
    /// The steps to take, in this order.
    pub steps: Vec<Step>,
}

/// The urgency of a verdict.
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
    /// The service survives one more failure of any kind, and there is nothing to do.
    Ok,
    /// It serves, and needs attention.
    Warning,
    /// It does not serve, or is about to stop.
    Trouble,
}

/// The number of servers of each kind that may still fail.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Margins {
    /// NameNodes that could take over.
    pub namenodes: Margin,
    /// JournalNodes.
    pub journalnodes: Margin,
    /// Servers of ZooKeeper that vote.
    pub zookeeper: Margin,
}

/// The number of servers of one kind that may still fail. What is silent does not count as working.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Margin {
    /// The number that may still fail; if negative, the number that is missing. `None` if that is not known.
    pub spare: Option<i64>,
    /// All that count.
    pub total: u64,
    /// Those that work.
    pub working: u64,
    /// Those of which nothing is known.
    pub silent: u64,
    /// Those that must work.
    pub needed: u64,
    /// `spare` in words.
    pub summary: Text,
    /// The counts in words.
    pub detail: Text,
}

/// Something to do.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Step {
    /// The fault and its remedy.
    pub text: Text,
    /// The command that does it.
    pub command: Option<Text>,
    /// The host to run it on; `None` if any will do.
    pub host: Option<Text>,
}

impl Verdict {
    /// Whether something is to be done. What is only not known does not count.
    pub fn asks_for_action(&self) -> bool {
        self.level > Some(Level::Ok)
    }
}

/// For terminals: a line of the verdict, then each step with its command below it.
impl fmt::Display for Verdict {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.level {
            Some(Level::Ok) => {}
            Some(level) => write!(f, "{}: ", level.to_string().to_uppercase())?,
            None => write!(f, "UNKNOWN: ")?,
        }
        writeln!(f, "{} {}", self.headline, self.sentence)?;
        if let Some(since_ms) = self.since_ms {
            writeln!(f, "  since {}", utc(since_ms))?;
        }
        for (at, step) in self.steps.iter().enumerate() {
            writeln!(f, "  {}. {}", at + 1, step.text)?;
            if let Some(command) = &step.command {
                let host = step.host.as_deref().unwrap_or("any host");
                writeln!(f, "     on {host}:  {command}")?;
            }
        }
        Ok(())
    }
}
