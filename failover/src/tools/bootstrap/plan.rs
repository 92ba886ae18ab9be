//! Decides the next step for a NameNode without a namespace. It does no I/O.

/// The lock on formatting. It outlives sessions: a holder that stands still, or is killed just after its
/// format, must not find that another NameNode has formatted too.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum FormatLock {
    Free,
    Ours,
    /// With the id of the NameNode that holds it.
    Held(String),
    /// A format is complete, or a NameNode was active.
    Spent,
}

/// The most that any JournalNode has.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Journals {
    Unformatted,
    /// Formatted, and no NameNode has ever been its writer.
    Unused,
    /// With the reason.
    Unknown(String),
    Used,
}

/// The state of the cluster.
#[derive(Clone, Debug)]
pub(super) struct Facts {
    /// Whether the local directories have a VERSION without an image.
    pub(super) was_interrupted: bool,
    /// Another NameNode that runs.
    pub(super) peer: Option<String>,
    pub(super) lock: FormatLock,
    pub(super) journals: Journals,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Step {
    Lock,
    Format,
    CopyFrom(String),
    /// With what it waits for.
    Wait(String),
}

pub(super) fn next_step(facts: Facts) -> Step {
    let copy_later = || {
        let why = "a NameNode that has the namespace: the cluster was formatted before, and never is \
                   again. If no NameNode has it any more, see docs/restore.md";
        Step::Wait(why.to_owned())
    };
    if let Some(peer) = facts.peer {
        return Step::CopyFrom(peer);
    }
    match (facts.lock, facts.journals) {
        (FormatLock::Spent, _) | (_, Journals::Used) => copy_later(),
        (FormatLock::Held(holder), _) => Step::Wait(format!("{holder} to format and start")),
        (_, Journals::Unknown(why)) => Step::Wait(format!("all JournalNodes: {why}")),
        (FormatLock::Ours, _) => Step::Format,
        // Formatted by hand on another host.
        (FormatLock::Free, Journals::Unused) if !facts.was_interrupted => copy_later(),
        (FormatLock::Free, _) => Step::Lock,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_holder_formats_and_only_what_is_known_to_be_empty() {
        use FormatLock::{Free, Held, Ours, Spent};
        use Journals::{Unformatted, Unknown, Unused, Used};
        let mut changes = Vec::new();
        for lock in [Free, Ours, Held("nn2".to_owned()), Spent] {
            for journals in [Unformatted, Unused, Unknown(String::new()), Used] {
                for was_interrupted in [false, true] {
                    let facts = Facts {
                        was_interrupted,
                        peer: None,
                        lock: lock.clone(),
                        journals: journals.clone(),
                    };
                    let beside_peer = Facts { peer: Some("nn2".to_owned()), ..facts.clone() };
                    assert_eq!(next_step(beside_peer), Step::CopyFrom("nn2".to_owned()));
                    match next_step(facts) {
                        Step::Wait(_) => {}
                        step => changes
                            .push(format!("{lock:?} {journals:?} {was_interrupted}: {step:?}")),
                    }
                }
            }
        }
        let expected = [
            "Free Unformatted false: Lock",
            "Free Unformatted true: Lock",
            "Free Unused true: Lock",
            "Ours Unformatted false: Format",
            "Ours Unformatted true: Format",
            "Ours Unused false: Format",
            "Ours Unused true: Format",
        ];
        assert_eq!(changes, expected);
    }
}
