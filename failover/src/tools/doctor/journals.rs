use hadoop_conf::keys::SHARED_EDITS_DIR;
use hadoop_conf::nameservices::{SharedEditsError, shared_journal};
use hadoop_conf::{Configuration, QuorumJournalUriError};
use hadoop_health::model::NameserviceInfo;
use hadoop_peers::state::{JournalInfo, JournalNodeInfo, PollError, PollErrorKind, SyncState};

use super::{Finding, SEE_STATUS};

const AREA: &str = "journalnodes";

/// Checks each JournalNode, and whether a new active NameNode would reach a quorum. `login` is an
/// error if this user cannot authenticate, for example because the keytab is not readable.
pub(super) fn check(
    conf: &Configuration,
    nameservice: &str,
    login: Result<(), &String>,
    journal: &JournalInfo,
) -> Vec<Finding> {
    if let Some(why) = journal.mismatch() {
        let remedy = "compare this key and the JournalNodes' addresses with the other hosts";
        return vec![Finding::bad(AREA, SHARED_EDITS_DIR, why, remedy)];
    }
    match shared_journal(conf, Some(nameservice)) {
        Ok(Some(_)) if journal.configuration_error.is_some() => {
            let why = journal.configuration_error.clone().unwrap_or_default();
            vec![Finding::unknown(AREA, format!("journal of {nameservice}"), why)]
        }
        Ok(Some(uri)) => check_nodes(&uri.journal_id, login, journal),
        Err(SharedEditsError::Uri(QuorumJournalUriError::Scheme { text }))
            if text.starts_with('/') || text.starts_with("file:") =>
        {
            vec![Finding::unknown(
                AREA,
                SHARED_EDITS_DIR,
                "the edits are shared through a directory, which was not checked",
            )]
        }
        Ok(None) => {
            let remedy = "set this key to qjournal://host:8485;host:8485;host:8485/NAME, unless \
                          the edits are shared by other means";
            vec![Finding::doubtful(AREA, SHARED_EDITS_DIR, "not set on this host", remedy)]
        }
        Err(why) => {
            let remedy =
                "correct the value; the format is qjournal://host:8485;host:8485;host:8485/NAME";
            vec![Finding::bad(AREA, SHARED_EDITS_DIR, why, remedy)]
        }
    }
}

/// Reports transactions that are needed, but that no JournalNode has.
pub(super) fn check_gap(info: &NameserviceInfo) -> Option<Finding> {
    let (first, last) = info.needed_gap()?.into_inner();
    let found = format!("transactions {first} to {last} are missing on every JournalNode");
    let remedy = "see \"Fill a gap in the journal\" in docs/recovery.md";
    Some(Finding::doubtful(AREA, format!("journal of {}", info.name), found, remedy))
}

fn check_nodes(name: &str, login: Result<(), &String>, journal: &JournalInfo) -> Vec<Finding> {
    let nodes = &journal.nodes;
    if let Err(why) = login {
        let remedy = "fix the reported error, or run this command as the controller's user";
        let not_asked =
            nodes.iter().map(|node| Finding::doubtful(AREA, &node.address, why, remedy));
        let majority = Finding::unknown(AREA, majority_of(name), "no JournalNode was queried");
        return not_asked.chain([majority]).collect();
    }
    if let Some(denial) = nodes
        .iter()
        .filter_map(|node| node.state.as_ref().err())
        .find(|error| PollError::is_restriction(error))
    {
        let found =
            format!("{denial}. To check the JournalNodes, run this command as the NameNode user");
        return vec![Finding::unknown(AREA, majority_of(name), found)];
    }
    let newest = nodes.iter().filter_map(|node| node.promised_epoch).max();
    let found = nodes.iter().map(|node| check_node(node, newest));
    found.chain([majority(name, journal)]).collect()
}

fn check_node(node: &JournalNodeInfo, newest: Option<u64>) -> Finding {
    let why = || node.reason.as_deref().unwrap_or("no reason was reported").to_owned();
    let doubtful = |found: String, remedy| Finding::doubtful(AREA, &node.address, found, remedy);
    match (&node.state, node.promised_epoch) {
        (Err(error), _) if error.kind == PollErrorKind::Refused => doubtful(
            error.to_string(),
            "if the JournalNode is not running, read its log, then start the JournalNode",
        ),
        (Err(error), _) => doubtful(
            error.to_string(),
            "check whether the JournalNode is running and reachable, and read its log",
        ),
        (Ok(SyncState::NotFormatted), _) => {
            let how = node.reason.as_deref().map(|how| format!(": {how}")).unwrap_or_default();
            let remedy =
                "check that the JournalNode's disk is mounted, and run `journalnode status`";
            doubtful(format!("not formatted{how}"), remedy)
        }
        _ if node.has_foreign_namespace => doubtful(why(), SEE_STATUS),
        (Ok(SyncState::OutOfService), _) => doubtful(
            why(),
            "repair the JournalNode's disk or free up space; see `journalnode status`",
        ),
        (_, Some(epoch)) if Some(epoch) < newest => doubtful(
            format!(
                "promised epoch {epoch}, but the highest promised epoch is {}",
                newest.unwrap_or(0)
            ),
            SEE_STATUS,
        ),
        (Ok(state @ (SyncState::Excluded | SyncState::Lagging)), _) => {
            doubtful(state.to_string(), SEE_STATUS)
        }
        _ if node.damaged_segments > Some(0) => {
            doubtful("has a damaged segment".to_owned(), SEE_STATUS)
        }
        (_, Some(epoch)) => Finding::good(AREA, &node.address, format!("promised epoch {epoch}")),
        (_, None) => Finding::good(AREA, &node.address, "responding"),
    }
}

fn majority_of(name: &str) -> String {
    format!("majority of {name}")
}

fn majority(name: &str, journal: &JournalInfo) -> Finding {
    let nodes = &journal.nodes;
    // A JournalNode whose journal is not formatted accepts no edits.
    let answers = |node: &&JournalNodeInfo| node.state.is_ok() && !node.is(SyncState::NotFormatted);
    let all = nodes.len();
    let up = nodes.iter().filter(answers).count();
    let needed = hadoop_conf::majority(all);
    let empty = journal.count(SyncState::NotFormatted);
    let formatted = if empty > 0 { format!(", {up} with the journal") } else { String::new() };
    let subject = majority_of(name);
    let found = format!("{} of {all} responding{formatted}, {needed} needed", up + empty);
    if journal.has_empty_majority() {
        let remedy = "run `zkfc-rs status` for the steps; after a conversion to HA, \
            `hdfs namenode -initializeSharedEdits` creates the journal";
        return Finding::bad(AREA, subject, found, remedy);
    }
    if up < needed {
        let remedy = "start the missing JournalNodes, or check the network if they are running; \
            no NameNode can become active without a quorum of JournalNodes";
        return Finding::bad(AREA, subject, found, remedy);
    }
    if up - journal.count(SyncState::OutOfService) < needed {
        return Finding::bad(
            AREA,
            subject,
            format!("{found}, but too few are in service"),
            SEE_STATUS,
        );
    }
    if all < 3 {
        let remedy =
            "run at least three JournalNodes; a smaller quorum cannot tolerate any failure";
        return Finding::doubtful(AREA, subject, found, remedy);
    }
    Finding::good(AREA, subject, found)
}

#[cfg(test)]
mod tests {
    use hadoop_conf::Environment;

    use super::*;
    use crate::tools::doctor::Verdict;

    fn journal(epochs: &[Option<u64>]) -> JournalInfo {
        let node = |epoch: &Option<u64>| JournalNodeInfo {
            state: epoch.map(|_| SyncState::InSync).ok_or_else(PollError::not_polled),
            promised_epoch: *epoch,
            ..JournalNodeInfo::default()
        };
        JournalInfo { nodes: epochs.iter().map(node).collect(), ..JournalInfo::default() }
    }

    fn verdicts(epochs: &[Option<u64>]) -> Vec<Verdict> {
        check_nodes("j", Ok(()), &journal(epochs)).iter().map(|finding| finding.verdict).collect()
    }

    #[test]
    fn majority_is_required_and_a_lagging_journalnode_is_reported() {
        use Verdict::*;
        assert_eq!(verdicts(&[Some(3), Some(3), Some(3)]), [Good; 4]);
        assert_eq!(verdicts(&[Some(3), None, Some(2)]), [Good, Doubtful, Doubtful, Good]);
        assert_eq!(verdicts(&[Some(3), None, None]), [Good, Doubtful, Doubtful, Bad]);
        assert_eq!(verdicts(&[Some(3)]), [Good, Doubtful]);
    }

    /// The JournalNodes are not queried if, for example, the user may not read the keytab.
    #[test]
    fn remedy_does_not_suggest_starting_journalnodes_that_were_not_queried() {
        let findings = check_nodes("j", Err(&"no ticket".to_owned()), &journal(&[None; 3]));
        assert_eq!(findings[3].verdict, Verdict::Unknown);
        let remedies: Vec<_> = findings.iter().filter_map(|found| found.remedy.as_ref()).collect();
        assert!(remedies.iter().all(|remedy| !remedy.contains("start")), "{remedies:?}");
    }

    #[test]
    fn no_journal_and_a_bad_one_are_distinguished() {
        let verdict = |uri: Option<&str>| {
            let mut conf = Configuration::empty(Environment::empty());
            uri.iter().for_each(|uri| conf.set(SHARED_EDITS_DIR, uri, "test"));
            check(&conf, "ns", Ok(()), &JournalInfo::default())[0].verdict
        };
        assert_eq!([None, Some("qjournal://n1")].map(verdict), [Verdict::Doubtful, Verdict::Bad]);
        let others = ["file:///mnt/edits", "/mnt/edits", "n1:8485/j"].map(Some).map(verdict);
        assert_eq!(others, [Verdict::Unknown, Verdict::Unknown, Verdict::Bad]);
    }
}
