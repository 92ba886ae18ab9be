use std::sync::Arc;
use std::time::Duration;

use hadoop_common::journal_nodes::SharedJournal;

use super::super::namenodes::NameNodes;
use super::super::peer::Peer;
use crate::coordination::LockSession;
use crate::engine::Evidence;
use crate::evidence::{EpochPromise, HostWatch, JournalQuorum, Silence, namespace_info};
use crate::fence::Fencer;
use crate::settings::{EvidenceSettings, NameNodeSettings};
use crate::simulation::{self, ControllerEvent};

/// Collects evidence that an old active NameNode is down, if this is configured.
///
/// Probing of the host starts no later than the failure of the graceful step, and continues
/// during and after the fencing methods. Call [`EvidenceCollector::conclude`] when all methods have
/// failed.
pub(super) struct EvidenceCollector {
    settings: EvidenceSettings,
    watch: Arc<HostWatch>,
}

impl EvidenceCollector {
    /// Starts collecting. Returns `None` if evidence is not enabled.
    pub(super) fn begin(
        namenodes: &NameNodes,
        peer: &Peer,
        namenode: &NameNodeSettings,
        fencer: &Fencer,
    ) -> Option<Self> {
        let settings = namenodes.settings.evidence.clone()?;
        Some(Self { settings, watch: peer.watch_host(namenode, fencer) })
    }

    /// Returns the evidence, or an error that says which part of it is missing.
    pub(super) async fn conclude(
        &self,
        namenodes: &NameNodes,
        session: Option<&dyn LockSession>,
    ) -> Result<Evidence, String> {
        let silence = self.watch.await_silence(self.settings.silent_for).await;
        let silent_for = silence.lasted();
        if silent_for < self.settings.silent_for {
            return Err(not_silent(&silence, self.settings.silent_for));
        }
        let silent =
            format!("the NameNode's host has been unreachable for {} s", silent_for.as_secs());
        let journal = SharedJournal::new(&namenodes.settings.conf, self.settings.journal.clone());
        let promise = raise_epoch(namenodes, &journal, session).await;
        let promise = promise.map_err(|why| format!("{silent}, but {why}"))?;
        let written_epoch = promise.before;
        let promised_epoch = promise.epoch;
        Ok(Evidence { silent_for, written_epoch, promised_epoch })
    }
}

/// Makes a majority of JournalNodes promise a new epoch, so that they reject edits from every
/// earlier writer. The caller must hold the lock with a valid session; otherwise the new epoch
/// could fence the NameNode of another lock holder.
pub(super) async fn raise_epoch(
    namenodes: &NameNodes,
    journal: &SharedJournal,
    session: Option<&dyn LockSession>,
) -> Result<EpochPromise, String> {
    let local = &namenodes.settings.local;
    let limit = namenodes.settings.transitions.graceful_fence_timeout;
    let options = &namenodes.options;
    let namespace = namespace_info(&local.service_address, options, limit).await;
    let namespace = namespace
        .map_err(|fault| format!("cannot read the namespace of the local NameNode: {fault}"))?;
    let quorum = JournalQuorum::new(journal, &local.id.nameservice, options);
    let holds_lock = || match session {
        Some(session) if !session.lease_left().is_zero() => Ok(()),
        _ => Err("ZooKeeper has not confirmed the session recently enough".to_owned()),
    };
    let promise = quorum.promise(&namespace, holds_lock).await?;
    simulation::report(ControllerEvent::EpochRaised);
    Ok(promise)
}

fn not_silent(silence: &Silence, needed: Duration) -> String {
    let lasted = silence.lasted().as_secs();
    let needed = needed.as_secs();
    let progress = format!(
        "the NameNode's host has been unreachable for only {lasted} s of the required {needed} s"
    );
    match silence.broken() {
        Some(why) => format!("{progress}; {why}"),
        None => progress,
    }
}
