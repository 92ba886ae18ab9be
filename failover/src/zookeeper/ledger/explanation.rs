//! Why a failover took place, and what is known about the duration of its outage.

use std::fmt;

use serde::{Deserialize, Serialize};

/// The end of the sentence if the total time is only a lower bound. It is part of the stored format,
/// because releases up to 0.2.0 read and write no other flag.
const LOWER_BOUND_SUFFIX: &str = "; the outage may have begun earlier";

/// The explanation of a failover. The `Display` text is a clause that can follow "because".
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "StoredExplanation", into = "StoredExplanation")]
pub struct Explanation {
    /// The cause of the failover. In a record of 0.2.0 or earlier, it includes the delays.
    pub cause: String,
    /// The conditions that prolonged the outage.
    pub delays: Vec<String>,
    /// Whether the outage may have been longer than the total time, because its start is unknown.
    pub is_lower_bound: bool,
}

impl Explanation {
    /// Returns the part of the sentence that follows the cause.
    fn remarks(&self) -> String {
        let delays = match self.delays.is_empty() {
            true => String::new(),
            false => format!(" (delayed by {})", self.delays.join(", ")),
        };
        delays + if self.is_lower_bound { LOWER_BOUND_SUFFIX } else { "" }
    }
}

impl From<&str> for Explanation {
    fn from(cause: &str) -> Self {
        Self { cause: cause.to_owned(), ..Self::default() }
    }
}

impl fmt::Display for Explanation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}{}", self.cause, self.remarks())
    }
}

/// The keys in ZooKeeper and in the JSON outputs.
#[derive(Serialize, Deserialize)]
struct StoredExplanation {
    /// The whole sentence.
    why: String,
    #[serde(default)]
    delays: Vec<String>,
    /// Releases up to 0.2.0 do not store this key.
    is_lower_bound: Option<bool>,
}

impl From<Explanation> for StoredExplanation {
    fn from(explanation: Explanation) -> Self {
        let why = explanation.to_string();
        Self { why, delays: explanation.delays, is_lower_bound: Some(explanation.is_lower_bound) }
    }
}

impl From<StoredExplanation> for Explanation {
    fn from(StoredExplanation { why, delays, is_lower_bound }: StoredExplanation) -> Self {
        let is_lower_bound = is_lower_bound.unwrap_or_else(|| why.ends_with(LOWER_BOUND_SUFFIX));
        let explanation = Self { cause: String::new(), delays, is_lower_bound };
        let cause = why.strip_suffix(&explanation.remarks()).unwrap_or(&why).to_owned();
        Self { cause, ..explanation }
    }
}

#[cfg(test)]
mod tests {
    use itertools::iproduct;
    use serde_json::json;

    use super::*;

    #[test]
    fn a_record_without_the_flag_keeps_its_meaning_and_its_sentence() {
        for (suffix, is_lower_bound) in [("", false), (LOWER_BOUND_SUFFIX, true)] {
            let why = format!("nn1 failed (delayed by 2 failed attempts){suffix}");
            let read: Explanation = serde_json::from_value(json!({ "why": why })).unwrap();
            assert_eq!((read.is_lower_bound, read.to_string()), (is_lower_bound, why));
        }
    }

    /// A cause may quote any error message.
    #[test]
    fn the_words_of_a_cause_do_not_change_the_other_fields() {
        let causes = ["", "x (delayed by y)", LOWER_BOUND_SUFFIX];
        let delays = [vec![], vec!["y".to_owned()]];
        for (cause, delays, is_lower_bound) in iproduct!(causes, delays, [false, true]) {
            let written = Explanation { cause: cause.to_owned(), delays, is_lower_bound };
            assert_eq!(serde_json::from_value::<Explanation>(json!(written)).unwrap(), written);
        }
    }
}
