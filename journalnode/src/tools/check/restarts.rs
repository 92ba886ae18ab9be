//! Checks whether this node could bring itself back in sync after a restart.

use hadoop_conf::Configuration;
use hadoop_health::checks::finding::Finding;
use hadoop_ipc::kerberos::Login;
use hadoop_peers::configured::ConfiguredJournal;
use hadoop_peers::restart::{NameNodes, RollError, WriterState};

use crate::restart::RestartOptions;
use crate::settings::{REQUEST_ROLL, Settings, node_access};

const AREA: &str = "restarts";

/// Returns one row for each journal, unless safe restarts are turned off. No roll is requested.
pub(super) async fn check(
    conf: &Configuration,
    settings: &Settings,
    login: Option<&Login>,
) -> Vec<Finding> {
    let RestartOptions { requests_rolls, shutdown_wait, .. } = settings.restart;
    let (journals, errors) = ConfiguredJournal::readable(conf);
    let Ok((access, user)) = node_access(conf, &settings.credentials, login) else {
        return Vec::new();
    };
    let unreadable = |error| {
        let found = format!("cannot coordinate safe restarts for a journal: {error}");
        Finding::doubtful(AREA, "shared edits", found, "correct that setting in the site files")
    };
    let mut findings: Vec<_> = errors.into_iter().map(unreadable).collect();
    for journal in journals {
        let subject = format!("journal {}", journal.id());
        if journal.namenodes.is_empty() && (requests_rolls || !shutdown_wait.is_zero()) {
            let found = "the NameNodes of this journal are unknown, so this JournalNode cannot \
                coordinate safe restarts";
            let remedy = "set dfs.nameservices, dfs.ha.namenodes and dfs.namenode.rpc-address to \
                the same values as on the NameNodes, and give each nameservice its own \
                dfs.namenode.shared.edits.dir";
            findings.push(Finding::doubtful(AREA, subject, found, remedy));
        } else if requests_rolls {
            let namenodes = NameNodes::new(journal.namenodes, access.to_namenodes.clone());
            findings.push(check_permission(&subject, &namenodes, &user).await);
        }
    }
    findings
}

async fn check_permission(subject: &str, namenodes: &NameNodes, user: &str) -> Finding {
    let unknown = |why| {
        Finding::unknown(
            AREA,
            subject,
            format!("cannot check whether {user} is allowed to roll the edit log: {why}"),
        )
    };
    let WriterState::Active(active) = namenodes.writer().await else {
        return unknown("no active NameNode is responding".to_owned());
    };
    match namenodes.check_roll_permission(&active).await {
        Ok(()) => Finding::good(AREA, subject, format!("{user} is allowed to roll the edit log")),
        Err(RollError::Denied(why)) => Finding::doubtful(
            AREA,
            subject,
            format!("{user} is not allowed to roll the edit log: {why}"),
            format!(
                "make {user} an HDFS superuser, or set {REQUEST_ROLL} to false and run `hdfs \
                 dfsadmin -rollEdits` after each JournalNode restart"
            ),
        ),
        Err(error) => unknown(error.to_string()),
    }
}
