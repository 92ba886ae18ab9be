//! The callers that may download segments in a secure cluster.

use std::collections::BTreeSet;

use super::authentication::Caller;

/// Callers that may fetch segments on a secure cluster: NameNodes and other JournalNodes
/// (`GetJournalEditServlet.isValidRequestor`).
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Requestors {
    /// Principals of the NameNodes.
    pub principals: BTreeSet<String>,
    /// The user of this JournalNode. The other JournalNodes run as the same user.
    pub own_user: String,
}

impl Requestors {
    /// Whether the caller may fetch segments. With simple authentication, a NameNode sends its full
    /// principal as its user name.
    pub(super) fn admit(&self, caller: &Caller) -> bool {
        let is_namenode = match caller {
            Caller::Proven { principal, .. } | Caller::Claimed(principal) => {
                self.principals.contains(principal)
            }
            Caller::Anonymous => false,
        };
        is_namenode || caller.user() == Some(&self.own_user)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_namenodes_and_journalnodes_are_admitted() {
        let principals = BTreeSet::from(["nn/nn1@R".to_owned()]);
        let requestors = Requestors { principals, own_user: "hdfs".to_owned() };
        let proven = |user: &str, principal: &str| {
            let (user, principal) = (user.to_owned(), principal.to_owned());
            requestors.admit(&Caller::Proven { user, principal })
        };
        assert!(proven("nn", "nn/nn1@R") && proven("hdfs", "jn/jn2@R"));
        assert!(!proven("nn", "nn/nn2@R") && !proven("ann", "ann@R"));
        assert!(requestors.admit(&Caller::Claimed("hdfs".to_owned())));
        assert!(requestors.admit(&Caller::Claimed("nn/nn1@R".to_owned())));
        assert!(!requestors.admit(&Caller::Claimed("nn/nn2@R".to_owned())));
        assert!(!requestors.admit(&Caller::Anonymous));
    }
}
