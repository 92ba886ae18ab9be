//! Waits for the old active NameNode's lease to expire. See [`crate::self_fencing`].

use hadoop_conf::journal_nodes::SharedJournal;
use tokio::time::{Instant, sleep};
use tracing::{debug, info};

use super::steps::Attempt;
use crate::fence::sequence::Progress;
use crate::journals::{JournalQuorum, journal_of_lease};
use crate::namenode::namespace_info;
use crate::self_fencing::EXPIRY_WAIT;
use crate::simulation::{self, ControllerEvent};
use crate::zookeeper::{ZooKeeperSession, confirm_session, with_retries};

impl Attempt<'_> {
    pub(super) async fn reserve_lease(&self) -> Progress {
        if let Err(why) = self.rely_on_lease().await {
            debug!("cannot reserve the lease of {}: {why}", self.node);
        }
        Progress::ReservationEnded
    }

    pub(super) async fn claim_lease(&self) -> Progress {
        let journal = match self.rely_on_lease().await {
            Ok(journal) => journal,
            Err(why) => return self.give_up_lease(&why),
        };
        let Err(why) = self.end_renewals(&journal).await else { return Progress::LeaseClaimed };
        self.namenodes.forget_journal_quorum();
        let Err(why) = self.namenodes.check_journal_quorum().await else {
            return self.give_up_lease(&why);
        };
        self.note(why.clone());
        Progress::QuorumLost(why)
    }

    fn give_up_lease(&self, why: &str) -> Progress {
        info!("cannot rely on self-fencing for {}: {why}", self.node);
        Progress::LeaseUnusable
    }

    pub(super) async fn await_expiry(&self) -> Progress {
        let begun = Instant::now();
        sleep(EXPIRY_WAIT).await;
        if !confirm_session(self.session.as_deref()).await {
            return Progress::LeaseUnusable;
        }
        self.note(format!(
            "self-fencing ({} ms): the lease has expired, so the old active NameNode no longer \
             serves",
            begun.elapsed().as_millis()
        ));
        Progress::LeaseExpired
    }

    /// Marks the lease record as relied on, and returns the JournalNodes that renew the lease.
    async fn rely_on_lease(&self) -> Result<SharedJournal, String> {
        let session = self.session.as_deref();
        let settings = &self.namenodes.settings;
        let journal = settings.self_fencing_journal().ok_or("self-fencing is disabled")?;
        let store =
            session.map(ZooKeeperSession::lease_store).ok_or("the ZooKeeper session has ended")?;
        let port = u16::try_from(self.node.zkfc_port).ok();
        if self.peer.has_dead_controller(port).await {
            return Err("the NameNode's host is up, but its controller is not running".to_owned());
        }
        let timeout = session.map(ZooKeeperSession::timeout).unwrap_or_default();
        let rely = || store.rely(&self.node, self.locked_at, self.delay);
        let record = with_retries(timeout, rely).await;
        let record = record.map_err(|error| error.to_string())?;
        let record =
            record.ok_or("the NameNode's controller has no current lease record in ZooKeeper")?;
        let nodes = record.terms.map(|terms| terms.journal_nodes).unwrap_or_default();
        // While the list of JournalNodes is being changed, a majority of this controller's own list
        // need not overlap with a majority of the nodes that renew the lease.
        Ok(journal_of_lease(&journal, &nodes)
            .unwrap_or_else(|| SharedJournal::new(&settings.conf, journal)))
    }

    async fn end_renewals(&self, journal: &SharedJournal) -> Result<(), String> {
        simulation::report(ControllerEvent::LeaseReliedOn);
        let epoch = self.raise_epoch(journal).await?;
        info!(
            "waiting for the lease of {} to expire: a majority of JournalNodes has promised \
             epoch {epoch}",
            self.node
        );
        Ok(())
    }

    /// Makes a majority of JournalNodes promise a new epoch, so that they reject edits from every
    /// earlier writer. This needs a valid session; otherwise the new epoch could fence the NameNode
    /// of another lock holder.
    async fn raise_epoch(&self, journal: &SharedJournal) -> Result<i64, String> {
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
        let epoch = quorum.promise(&namespace, holds_lock).await?;
        simulation::report(ControllerEvent::EpochRaised);
        Ok(epoch)
    }
}
