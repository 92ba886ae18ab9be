//! Collects evidence that an old active NameNode is down, if this is configured.

use std::time::Duration;

use hadoop_conf::journal_nodes::SharedJournal;

use super::steps::Attempt;
use crate::election::{Evidence, FenceOutcome};
use crate::journals::{EpochPromise, HostWatch, JournalQuorum, Silence, namespace_info};
use crate::settings::EvidenceSettings;
use crate::simulation::{self, ControllerEvent};
use crate::zookeeper::confirm_session;

impl Attempt<'_> {
    /// Returns the outcome of an attempt in which all methods have failed.
    pub(super) async fn consider_evidence(&self) -> FenceOutcome {
        let settings = self.namenodes.settings.evidence.as_ref();
        if let Some((settings, watch)) = settings.zip(self.peer.watch_host(&self.old.namenode)) {
            self.begin_step("evidence");
            match self.collect_evidence(settings, &watch).await {
                Ok(evidence) => {
                    self.end_step(&evidence.to_string());
                    return FenceOutcome::Evident(evidence);
                }
                Err(why) => {
                    self.end_step(&format!(
                        "there is no evidence yet that the NameNode is down: {why}"
                    ));
                }
            }
        }
        FenceOutcome::Failed(self.report())
    }

    /// Returns the evidence, or an error that says which part of it is missing.
    async fn collect_evidence(
        &self,
        settings: &EvidenceSettings,
        watch: &HostWatch,
    ) -> Result<Evidence, String> {
        let silence = watch.await_silence(settings.silent_for).await;
        let silent_for = silence.lasted();
        if silent_for < settings.silent_for {
            return Err(not_silent(&silence, settings.silent_for));
        }
        let silent =
            format!("the NameNode's host has been unreachable for {} s", silent_for.as_secs());
        let journal = SharedJournal::new(&self.namenodes.settings.conf, settings.journal.clone());
        let promise = self.raise_epoch(&journal).await;
        let promise = promise.map_err(|why| format!("{silent}, but {why}"))?;
        Ok(Evidence { silent_for, written_epoch: promise.before, promised_epoch: promise.epoch })
    }

    /// Makes a majority of JournalNodes promise a new epoch, so that they reject edits from every
    /// earlier writer. This needs a valid session; otherwise the new epoch could fence the NameNode
    /// of another lock holder.
    pub(super) async fn raise_epoch(
        &self,
        journal: &SharedJournal,
    ) -> Result<EpochPromise, String> {
        let local = &self.namenodes.settings.local;
        let limit = self.namenodes.settings.health.rpc_timeout;
        let options = &self.namenodes.options;
        let namespace = namespace_info(&local.service_address, options, limit).await;
        let namespace = namespace
            .map_err(|fault| format!("cannot read the namespace of the local NameNode: {fault}"))?;
        let quorum = JournalQuorum::new(journal, &local.id.nameservice, options);
        let holds_lock = || async {
            match confirm_session(self.session.as_deref()).await {
                true => Ok(()),
                false => Err("ZooKeeper has not confirmed the session recently enough".to_owned()),
            }
        };
        let promise = quorum.promise(&namespace, holds_lock).await?;
        simulation::report(ControllerEvent::EpochRaised);
        Ok(promise)
    }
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
