//! The items of `coordination` in `failover`.

mod coordination {
    use std::sync::Arc;
    use std::time::{Duration, Instant};

    use bytes::Bytes;
    use failover::coordination::ledger::Ledger;
    use failover::coordination::{
        AclEntry, AuthEntry, BadAcl, BadAuth, Breadcrumb, LockError, LockOwner, LockService,
        LockSession, SessionEvent, SessionId,
    };
    use futures_util::future::BoxFuture;
    use tokio::sync::mpsc::UnboundedReceiver;

    use crate::any;

    fields!(AclEntry { scheme: String, id: String, permissions: u8 });
    fields!(AuthEntry { scheme: String, credentials: String });
    variants!(BadAcl: Form, Permission);
    fields!(BadAcl::Form { entry: String });
    fields!(BadAcl::Permission { letter: char, entry: String });
    fields!(BadAuth { number: usize });
    fields!(LockOwner { session: SessionId, version: i32, czxid: i64 });
    variants!(SessionEvent:
        Disconnected, Connected, Expired, AuthFailed, LockDeleted, LockChanged, LockCreated,
    );
    signatures! {
        AclEntry::creator_all() -> AclEntry;
        AclEntry::parse_list(&str) -> Result<Vec<AclEntry>, BadAcl>;
        AuthEntry::parse_list(&str) -> Result<Vec<AuthEntry>, BadAuth>;
        SessionEvent::is_final(SessionEvent) -> bool;
    }

    struct CustomLockService;

    impl LockService for CustomLockService {
        fn open(&self) -> BoxFuture<'_, Result<Arc<dyn LockSession>, LockError>> {
            any()
        }
    }

    struct CustomLockSession;

    impl LockSession for CustomLockSession {
        fn id(&self) -> SessionId {
            any()
        }

        fn timeout(&self) -> Duration {
            any()
        }

        fn last_contact(&self) -> Instant {
            any()
        }

        fn lease_left(&self) -> Duration {
            any()
        }

        fn parent_exists(&self) -> BoxFuture<'_, Result<bool, LockError>> {
            any()
        }

        fn create_lock(&self, _: Bytes) -> BoxFuture<'_, Result<(), LockError>> {
            any()
        }

        fn restore_lock(&self, _: Bytes) -> BoxFuture<'_, Result<(), LockError>> {
            any()
        }

        fn stat_lock(&self) -> BoxFuture<'_, Result<Option<LockOwner>, LockError>> {
            any()
        }

        fn read_lock(&self) -> BoxFuture<'_, Result<Option<Bytes>, LockError>> {
            any()
        }

        fn read_breadcrumb(&self) -> BoxFuture<'_, Result<Option<Breadcrumb>, LockError>> {
            any()
        }

        fn write_breadcrumb(
            &self,
            _: Bytes,
            _: Option<i32>,
        ) -> BoxFuture<'_, Result<(), LockError>> {
            any()
        }

        fn delete_breadcrumb(&self, _: i32) -> BoxFuture<'_, Result<(), LockError>> {
            any()
        }

        fn mark_lock(&self, _: Bytes) -> BoxFuture<'_, Result<(), LockError>> {
            any()
        }

        fn take_over(&self, _: Bytes, _: i32) -> BoxFuture<'_, Result<(), LockError>> {
            any()
        }

        fn events(&self) -> UnboundedReceiver<SessionEvent> {
            any()
        }

        fn ledger(&self) -> Arc<dyn Ledger> {
            any()
        }

        fn close(&self) -> BoxFuture<'_, ()> {
            any()
        }
    }
}

mod coordination_ledger {
    use failover::coordination::ledger::{
        Confirmation, FailoverRecord, History, Ledger, LedgerError, NameNodeFailure,
        OperatorRequests, Outcome, Pause, Paused, Phases, Standing, ZooKeeperLedger,
    };
    use failover::engine::LockError;
    use failover::types::{ActiveNode, NameNodeId};
    use futures_util::future::BoxFuture;

    use crate::any;

    fields!(Confirmation {
        by: String,
        at_ms: u64,
        why: String,
        namenode: NameNodeId,
        breadcrumb_version: i32,
        breadcrumb_mzxid: i64,
    });
    fields!(FailoverRecord {
        at_ms: u64, from: Option<NameNodeId>, to: NameNodeId, why: String, outcome: Outcome,
        by: String, phases: Phases, fencing: Option<String>,
    });
    constant!(History::MAX_RECORDS: usize);
    constant!(History::MAX_BYTES: usize);
    constant!(History::MAX_TEXT_BYTES: usize);
    variants!(LedgerError: NotFormatted, Znode, Contended, BreadcrumbChanged);
    fields!(LedgerError::NotFormatted { parent: String });
    fields!(LedgerError::Znode { what: &'static str, path: String, source: LockError });
    fields!(LedgerError::Contended { path: String });
    fields!(NameNodeFailure { namenode: NameNodeId, why: String, noticed_ms: u64 });
    fields!(OperatorRequests { paused: Option<Pause>, confirmation: Option<Confirmation> });
    variants!(Outcome: Activated, Failed);
    fields!(Pause { by: String, at_ms: u64, why: String });
    fields!(Phases {
        lock_ms: Option<u64>, fence_ms: Option<u64>, breadcrumb_ms: Option<u64>,
        transition_ms: Option<u64>, total_ms: u64,
    });
    signatures! {
        FailoverRecord::is_own(&FailoverRecord) -> bool;
        History::read(&[u8]) -> History;
        History::text(&History) -> String;
        History::add(&mut History, FailoverRecord) -> bool;
        History::latest_first(&History) -> Vec<FailoverRecord>;
        LedgerError::is_lost_contact(&LedgerError) -> bool;
        Outcome::Failed(String) -> Outcome;
        Outcome::is_activated(&Outcome) -> bool;
    }

    struct CustomLedger;

    impl Ledger for CustomLedger {
        fn record(&self, _: FailoverRecord) -> BoxFuture<'_, Result<(), LedgerError>> {
            any()
        }

        fn history(&self) -> BoxFuture<'_, Result<Vec<FailoverRecord>, LedgerError>> {
            any()
        }

        fn pause(&self, _: Pause) -> BoxFuture<'_, Result<(), LedgerError>> {
            any()
        }

        fn resume(&self) -> BoxFuture<'_, Result<bool, LedgerError>> {
            any()
        }

        fn paused(&self) -> BoxFuture<'_, Result<Option<Pause>, LedgerError>> {
            any()
        }

        fn confirm_fenced(&self, _: Confirmation) -> BoxFuture<'_, Result<(), LedgerError>> {
            any()
        }

        fn confirmation(&self) -> BoxFuture<'_, Result<Option<Confirmation>, LedgerError>> {
            any()
        }

        fn take_confirmation(
            &self,
            _: i32,
        ) -> BoxFuture<'_, Result<Option<Confirmation>, LedgerError>> {
            any()
        }

        fn note_failure(
            &self,
            _: Option<NameNodeFailure>,
        ) -> BoxFuture<'_, Result<(), LedgerError>> {
            any()
        }

        fn promise_self_fencing(&self, _: &ActiveNode) -> BoxFuture<'_, Result<(), LedgerError>> {
            any()
        }

        fn withdraw_self_fencing(&self) -> BoxFuture<'_, Result<(), LedgerError>> {
            any()
        }

        fn is_self_fencing(&self, _: &ActiveNode) -> BoxFuture<'_, Result<bool, LedgerError>> {
            any()
        }

        fn rely_on_self_fencing(&self, _: &ActiveNode) -> BoxFuture<'_, Result<bool, LedgerError>> {
            any()
        }

        fn changed(
            &self,
            _: OperatorRequests,
        ) -> BoxFuture<'_, Result<OperatorRequests, LedgerError>> {
            any()
        }
    }
}

mod coordination_memory {
    use std::time::Duration;

    use bytes::Bytes;
    use failover::coordination::memory::{MemoryEnsemble, MemoryLedger, MemorySession, Request};
    use failover::engine::{Breadcrumb, LockError, SessionId};

    variants!(Request:
        Open, ParentExists, CreateLock, MarkLock, TakeOver, StatLock, ReadLock, ReadBreadcrumb,
        WriteBreadcrumb, DeleteBreadcrumb, Ledger,
    );
    signatures! {
        MemoryEnsemble::new(Duration) -> MemoryEnsemble;
        MemoryEnsemble::expire(&MemoryEnsemble, SessionId) -> ();
        MemoryEnsemble::report_expiry(&MemoryEnsemble, SessionId) -> ();
        MemoryEnsemble::disconnect(&MemoryEnsemble, SessionId) -> ();
        MemoryEnsemble::reconnect(&MemoryEnsemble, SessionId) -> ();
        MemoryEnsemble::lose_data(&MemoryEnsemble) -> ();
        MemoryEnsemble::format(&MemoryEnsemble) -> ();
        MemoryEnsemble::refuse_credentials(&MemoryEnsemble, SessionId) -> ();
        MemoryEnsemble::fail_next(&MemoryEnsemble, Request, LockError) -> ();
        MemoryEnsemble::lose_next_answer(&MemoryEnsemble, Request) -> ();
        MemoryEnsemble::set_parent_exists(&MemoryEnsemble, bool) -> ();
        MemoryEnsemble::delete_lock(&MemoryEnsemble) -> ();
        MemoryEnsemble::is_marked(&MemoryEnsemble) -> bool;
        MemoryEnsemble::lock(&MemoryEnsemble) -> Option<(SessionId, Bytes)>;
        MemoryEnsemble::breadcrumb(&MemoryEnsemble) -> Option<Breadcrumb>;
        MemoryEnsemble::breadcrumb_mzxid(&MemoryEnsemble) -> Option<i64>;
        MemoryEnsemble::sessions(&MemoryEnsemble) -> Vec<SessionId>;
    }

    fn memory_ensemble_set_breadcrumb(this: &MemoryEnsemble, data: impl Into<Bytes>) {
        MemoryEnsemble::set_breadcrumb(this, data);
    }
}

mod coordination_zookeeper {
    use std::io;
    use std::time::{Duration, Instant};

    use bytes::Bytes;
    use failover::coordination::zookeeper::{
        Administration, AncestorAcls, Client, CreateMode, ElectionPaths, Ensemble, Operation,
        Refusals, Stat, Znode, Znodes, ZooKeeperLock, ZooKeeperSession,
    };
    use failover::coordination::{AclEntry, LockOwner, LockSession, SessionEvent};
    use failover::engine::{LockError, SessionId};
    use failover::settings::{StartFailure, ZooKeeperSettings};
    use tokio::sync::mpsc::UnboundedSender;

    variants!(AncestorAcls: Keep, Set);
    variants!(CreateMode: Persistent, Ephemeral);
    fields!(ElectionPaths { parent: String, lock: String, breadcrumb: String });
    variants!(Operation: Create, Delete, SetData, Check);
    fields!(Operation::Create { path: &str, data: &[u8], acl: &[AclEntry], mode: CreateMode });
    fields!(Operation::Delete { path: &str, version: Option<i32> });
    fields!(Operation::SetData { path: &str, data: &[u8], version: Option<i32> });
    fields!(Operation::Check { path: &str, version: i32 });
    fields!(Stat {
        czxid: i64,
        mzxid: i64,
        ctime: i64,
        mtime: i64,
        version: i32,
        cversion: i32,
        aversion: i32,
        ephemeral_owner: i64,
        data_length: i32,
        num_children: i32,
        pzxid: i64,
    });
    fields!(Znode {
        data: Bytes, version: i32, czxid: i64, mzxid: i64, mtime_ms: u64, owner: Option<SessionId>,
    });
    signatures! {
        Administration::session(&Administration) -> &dyn LockSession;
        Administration::paths(&Administration) -> &ElectionPaths;
        Administration::lock_owner(&Administration).await -> Result<Option<LockOwner>, LockError>;
        Administration::clear(&Administration).await -> Result<(), LockError>;
        Administration::create(&Administration, AncestorAcls).await -> Result<(), LockError>;
        Administration::close(Administration).await -> ();
        Client::id(&Client) -> SessionId;
        Client::timeout(&Client) -> Duration;
        Client::last_contact(&Client) -> Instant;
        Client::create(&Client, &str, &[u8], &[AclEntry], CreateMode).await
            -> Result<(), LockError>;
        Client::delete(&Client, &str, Option<i32>).await -> Result<(), LockError>;
        Client::set_data(&Client, &str, &[u8], Option<i32>).await -> Result<(), LockError>;
        Client::multi(&Client, &[Operation<'_>]).await -> Result<(), LockError>;
        Client::get_data(&Client, &str).await -> Result<(Bytes, Stat), LockError>;
        Client::get_config(&Client).await -> Result<Bytes, LockError>;
        Client::exists(&Client, &str).await -> Result<Option<Stat>, LockError>;
        Client::get_children(&Client, &str).await -> Result<Vec<String>, LockError>;
        Client::get_acl(&Client, &str).await -> Result<(Vec<AclEntry>, Stat), LockError>;
        Client::set_acl(&Client, &str, &[AclEntry], Option<i32>).await -> Result<(), LockError>;
        Client::sync(&Client, &str).await -> Result<(), LockError>;
        Client::close(&Client).await -> ();
        ElectionPaths::below(&str) -> ElectionPaths;
        ElectionPaths::ledger(&ElectionPaths) -> String;
        ElectionPaths::components(&ElectionPaths) -> Vec<&str>;
        Ensemble::new(&ZooKeeperSettings) -> Result<Ensemble, StartFailure>;
        Ensemble::ask(&Ensemble, &str, u16, &'static str).await -> io::Result<String>;
        Ensemble::open(&Ensemble, UnboundedSender<SessionEvent>).await -> Result<Client, LockError>;
        Refusals::text(&Refusals) -> String;
        Znodes::paths(&Znodes) -> &ElectionPaths;
        Znodes::read(&Znodes, &str).await -> Result<Option<Znode>, LockError>;
        Znodes::acl(&Znodes, &str).await -> Result<Option<Vec<AclEntry>>, LockError>;
        Znodes::members(&Znodes).await -> Result<Option<String>, LockError>;
        Znodes::create(&Znodes, &str, Bytes).await -> Result<(), LockError>;
        Znodes::write(&Znodes, &str, Bytes, Option<i32>).await -> Result<(), LockError>;
        Znodes::delete(&Znodes, &str, Option<i32>).await -> Result<(), LockError>;
        Znodes::delete_if(&Znodes, &str, i32, (&str, i32)).await -> Result<(), LockError>;
        ZooKeeperLock::new(&ZooKeeperSettings) -> Result<ZooKeeperLock, StartFailure>;
        ZooKeeperLock::with_refusals(&ZooKeeperLock) -> (ZooKeeperLock, Refusals);
        ZooKeeperLock::paths(&ZooKeeperLock) -> &ElectionPaths;
        ZooKeeperLock::administer(&ZooKeeperLock).await -> Result<Administration, LockError>;
        ZooKeeperLock::session(&ZooKeeperLock).await -> Result<ZooKeeperSession, LockError>;
        ZooKeeperSession::znodes(&ZooKeeperSession) -> Znodes;
    }

    async fn znodes_watch(
        this: &Znodes,
        path: &str,
    ) -> Result<impl Future<Output = ()> + Send + Unpin + use<>, LockError> {
        Znodes::watch(this, path).await
    }
}
