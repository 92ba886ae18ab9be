//! Checks whether anything protects the data from an accidental `rm`.

use std::time::Duration;

use hadoop_cluster::internal::{FileSystemClient, NameNodeAddresses};
use hadoop_cluster::reason;
use hadoop_common::conf::Configuration;
use hadoop_common::internal::cluster::NameserviceInfo;
use hadoop_ipc::client::Identity;

use super::Finding;

const AREA: &str = "deletions";

const CALL_TIMEOUT: Duration = Duration::from_secs(2);

/// The protections against accidental deletion that are enabled in a nameservice.
#[derive(Clone, Copy, Debug, Default)]
struct Protections {
    has_trash: bool,
    has_snapshots: bool,
    has_protected_directories: bool,
}

/// Checks the protections against deletion. Returns no finding unless a NameNode is serving
/// clients.
pub(super) async fn check(
    conf: &Configuration,
    info: &NameserviceInfo,
    identity: Identity,
) -> Option<Finding> {
    let active = info.active().filter(|active| active.stall().is_none())?;
    let addresses = NameNodeAddresses::from_conf(conf, &info.name, Some(&active.id))?;
    let client = FileSystemClient::new(&addresses.client, identity, CALL_TIMEOUT);
    Some(check_namenode(conf, &info.name, client).await)
}

async fn check_namenode(
    conf: &Configuration,
    nameservice: &str,
    active: FileSystemClient,
) -> Finding {
    let (trash, snapshots) =
        match tokio::try_join!(active.trash_interval(), active.count_snapshots()) {
            Ok(found) => found,
            Err(error) => return Finding::unknown(AREA, nameservice, reason(&error)),
        };
    // If the trash is disabled on the NameNode, the client's own setting applies.
    let has_client_trash = conf.float("fs.trash.interval").is_ok_and(|minutes| minutes > 0.0);
    let protected = conf.strings("fs.protected.directories").unwrap_or_default();
    let protections = Protections {
        has_trash: has_client_trash || !trash.is_zero(),
        has_snapshots: snapshots > 0,
        has_protected_directories: !protected.is_empty(),
    };
    judge(nameservice, protections)
}

fn judge(nameservice: &str, protections: Protections) -> Finding {
    let all = [
        (protections.has_trash, "trash"),
        (protections.has_snapshots, "snapshots"),
        (protections.has_protected_directories, "protected directories"),
    ];
    let present: Vec<_> = all.into_iter().filter_map(|(has, name)| has.then_some(name)).collect();
    if !present.is_empty() {
        return Finding::good(AREA, nameservice, format!("protected by: {}", present.join(", ")));
    }
    Finding::doubtful(
        AREA,
        nameservice,
        "trash is disabled, no directories are protected, and no snapshots are visible to this \
         user, so an accidental `rm` would destroy data within seconds",
        "set fs.trash.interval, and run `journalnode archive` with --snapshot DIRECTORY (see \
         docs/restore.md)",
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tools::doctor::Verdict;

    #[test]
    fn only_a_nameservice_without_any_protection_gets_a_warning() {
        for bits in 0..8 {
            let [has_trash, has_snapshots, has_protected_directories] =
                [1, 2, 4].map(|bit| bits & bit > 0);
            let found =
                judge("ns", Protections { has_trash, has_snapshots, has_protected_directories });
            assert_eq!(found.verdict == Verdict::Doubtful, bits == 0, "{found:?}");
        }
    }
}
