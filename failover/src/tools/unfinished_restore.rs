//! Adds a restore that is not finished to the verdict of `status`.

use std::time::Duration;

use futures_util::future::join_all;
use hadoop_cluster::internal::FileSystemClient;
use hadoop_common::overview::{Level, NameNode, NameNodeState, Nameservice, Step};

use super::Context;
use super::cluster::NameserviceView;
use crate::overview::Picture;

const CALL_TIMEOUT: Duration = Duration::from_secs(2);

/// Returns a client of the active NameNode, for the user of the tool.
pub(super) fn active_file_system(
    context: &Context,
    view: &NameserviceView,
) -> Option<FileSystemClient> {
    let active = view.namenodes.iter().find(|namenode| namenode.is_active())?;
    Some(FileSystemClient::new(&active.address, context.calls().ok()?.identity, CALL_TIMEOUT))
}

/// Checks each nameservice for the hold files of a restore. A user who may not list them sees no change.
pub(super) async fn flag(context: &Context, picture: &mut Picture) {
    let checks = picture.views.iter().map(async |view| {
        let hold_files = active_file_system(context, view)?.hold_files().await.ok()?;
        Some(!hold_files.is_empty())
    });
    for (nameservice, is_held) in
        picture.overview.nameservices.iter_mut().zip(join_all(checks).await)
    {
        if is_held == Some(true) {
            describe(nameservice);
        }
    }
}

/// Replaces the usual steps, which would advise starting a NameNode that cannot load.
fn describe(nameservice: &mut Nameservice) {
    let namenodes = &nameservice.namenodes;
    let active = namenodes.iter().find(|one| one.state == Some(NameNodeState::Active));
    let restored_txid = active.and_then(|active| active.last_txid);
    let mut steps: Vec<_> =
        namenodes.iter().filter_map(|one| join_step(one, restored_txid)).collect();
    steps.push(Step {
        text: "Check your files, then let the DataNodes delete what the restore gives up:".into(),
        command: Some("journalnode restore --finish".into()),
        host: None,
    });
    let verdict = nameservice.verdict.get_or_insert_default();
    verdict.level = Some(Level::Trouble);
    verdict.sentence =
        "A restore is not finished. Until it is, the NameNodes start in safe mode.".into();
    verdict.steps = steps;
}

fn join_step(namenode: &NameNode, restored_txid: Option<u64>) -> Option<Step> {
    let id = &namenode.id;
    let text = match namenode.last_txid.zip(restored_txid) {
        Some((own, restored)) if own > restored => {
            format!("{id} has the abandoned timeline. Stop it, run this, and start it:")
        }
        _ if namenode.state.is_none() => format!(
            "{id} does not respond. With a checkpoint of the abandoned timeline it cannot start. Unless \
             it has joined and is loading, run this, and start it:"
        ),
        _ => return None,
    };
    let host = namenode.address.rsplit_once(':').map(|(host, _)| host.into());
    Some(Step { text: text.into(), command: Some("journalnode restore --join".into()), host })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_namenode_that_is_stopped_or_ahead_of_the_restored_one_must_join() {
        let must_join = |state, last_txid| {
            join_step(&NameNode { state, last_txid, ..NameNode::default() }, Some(100)).is_some()
        };
        let standby = Some(NameNodeState::Standby);
        assert!(must_join(None, None) && must_join(standby, Some(101)));
        assert!(!must_join(standby, Some(100)) && !must_join(standby, None));
    }
}
