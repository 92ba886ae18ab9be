use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::future::pending;
use std::net::{Ipv4Addr, SocketAddr};
use std::rc::Rc;
use std::sync::{Arc, Weak};
use std::time::{Duration, SystemTime};

use futures_util::FutureExt;
use hadoop_conf::{Configuration, Environment};
use hadoop_ipc::client::Identity;
use hadoop_ipc::server::{Protocol, Server, ServerOptions};
use hadoop_process::task;
use hadoop_security::NoGroups;
use journalnode::http::{Access, HttpOptions, HttpServer, Site};
use journalnode::journal::{Blocking, Journal, JournalOptions, JournalStatus};
use journalnode::node::{EditsDirectories, JournalNode};
use journalnode::rpc::{HttpAddress, InterQJournalProtocol, QJournalProtocol};
use journalnode::simulation::coordinate_restarts;
use journalnode::sync::{SyncOptions, Syncers};
use journalnode_client::fetch::SegmentFetcher;
use journalnode_log::storage::StorageOptions;
use journalnode_test_support::faulty_disk::FaultyDisk;
use tokio::sync::oneshot;

use super::clients::{HTTP_PORT, JOURNAL, NODES, RPC_PORT};
use super::untestable::UntestableProtocol;
use super::{Clock, Host, wall_clock};

/// The edits directory of every node.
pub(crate) const EDITS: &str = "/tmp";
/// The space that downloads leave free, in bytes.
const RESERVE_BYTES: u64 = 3 * 1024 * 1024;
/// A transfer fails if the peer sends nothing for this long.
const TRANSFER_TIMEOUT: Duration = Duration::from_secs(2);
const SYNC_INTERVAL: Duration = Duration::from_secs(2);
/// Longer than any writer's request timeout.
const SETTLE: Duration = Duration::from_secs(10);

/// A machine with a JournalNode on it: the disk and the settings outlive the process.
#[derive(Debug)]
pub(crate) struct Node {
    pub(crate) index: usize,
    pub(crate) disk: FaultyDisk,
    pub(crate) clock: Clock,
    sync_on_write: bool,
    cache_bytes: Option<usize>,
    running: RefCell<Weak<JournalNode>>,
    /// The number of times that the process has started.
    pub(crate) starts: Cell<u64>,
    /// Whether peers can test the node's disk and its connection from the writer.
    pub(crate) is_testable: bool,
}

impl Node {
    pub(crate) fn new(
        index: usize,
        disk: FaultyDisk,
        sync_on_write: bool,
        cache_bytes: Option<usize>,
    ) -> Self {
        let clock = Clock::default();
        let running = RefCell::default();
        let starts = Cell::new(0);
        Self { index, disk, clock, sync_on_write, cache_bytes, running, starts, is_testable: true }
    }

    /// The current state of its journal; `None` while it is down or the journal is not loaded yet.
    pub(crate) fn status(&self) -> Option<JournalStatus> {
        Some(self.journal()?.status())
    }

    /// Forgets a process that has exited, although the simulation keeps its tasks.
    pub(crate) fn forget_process(&self) {
        self.disk.kill();
        self.running.take();
    }

    pub(crate) fn journal(&self) -> Option<Arc<Journal>> {
        let node = self.running.borrow().upgrade()?;
        node.loaded().into_iter().find(|journal| journal.id().as_str() == JOURNAL)
    }

    /// The simulated process: all parts of a JournalNode that serve writers, readers and peers.
    pub(crate) async fn serve(self: Rc<Self>) -> turmoil::Result {
        let (rpc, http, site) = self.bind(sync_options()).await?;
        tokio::join!(rpc.serve(pending()), http.serve(site, pending()), self.clock.follow());
        Ok(())
    }

    /// Like [`Self::serve`], for a simulation in which waiting costs no real time.
    pub(crate) async fn serve_with_default_timeouts(self: Rc<Self>) -> turmoil::Result {
        let (rpc, http, site) = self.bind(default_sync_options()).await?;
        tokio::join!(rpc.serve(pending()), http.serve(site, pending()));
        Ok(())
    }

    /// Serves with default timeouts and the daemon's restart logic, and shuts down after `signal`.
    pub(crate) async fn serve_until(
        self: Rc<Self>,
        conf: Configuration,
        signal: impl Future<Output = ()>,
    ) -> turmoil::Result {
        let (rpc, http, site) = self.bind(default_sync_options()).await?;
        let node = Arc::clone(&site.node);
        let address = (Host::Node(self.index).address(), RPC_PORT).into();
        let (stop, stopped) = oneshot::channel::<()>();
        let rpc = task::spawn(rpc.serve(stopped.map(drop)));
        task::spawn(http.serve(site, pending()));
        let stop_servers = async {
            drop(stop);
            let _ = rpc.await;
        };
        Ok(coordinate_restarts(&conf, node, address, signal, stop_servers).await?)
    }

    async fn bind(&self, sync: SyncOptions) -> turmoil::Result<(Server, HttpServer, Arc<Site>)> {
        let transfer_timeout = sync.transfer_timeout;
        self.starts.set(self.starts.get() + 1);
        let syncers = Arc::new(Syncers::new(peers(), sync, Identity::Claimed(None)));
        let node = Arc::new(self.journal_node(transfer_timeout).with_syncers(Arc::clone(&syncers)));
        *self.running.borrow_mut() = Arc::downgrade(&node);
        let any = |port| SocketAddr::from((Ipv4Addr::UNSPECIFIED, port));
        let http = HttpServer::bind(any(HTTP_PORT), HttpOptions::default()).await?;
        let address = HttpAddress::http(http.local_addr());
        let mut protocols: Vec<Arc<dyn Protocol>> = vec![
            Arc::new(QJournalProtocol::new(Arc::clone(&node), address.clone())),
            Arc::new(InterQJournalProtocol::new(Arc::clone(&node), address)),
        ];
        if !self.is_testable {
            for protocol in &mut protocols {
                *protocol = Arc::new(UntestableProtocol(Arc::clone(protocol)));
            }
        }
        let rpc = Server::bind(any(RPC_PORT), ServerOptions::default(), protocols).await?;
        syncers.serve_at(SocketAddr::from((Host::Node(self.index).address(), RPC_PORT)));
        let site = Arc::new(site(node, &rpc));
        Ok((rpc, http, site))
    }

    fn journal_node(&self, transfer_timeout: Duration) -> JournalNode {
        let directories = EditsDirectories::new(EDITS.into(), BTreeMap::new());
        let fetcher = SegmentFetcher::new(transfer_timeout).with_reserve(RESERVE_BYTES);
        let storage = StorageOptions {
            sync_on_write: self.sync_on_write,
            now: wall_clock,
            ..StorageOptions::default()
        };
        let options = JournalOptions {
            storage,
            reserve_bytes: RESERVE_BYTES,
            cache_bytes: self.cache_bytes,
            tail_period: Duration::from_secs(1),
            blocking: Blocking::Inline,
            idle_after: Duration::from_secs(60),
            temporary_dir: None,
        };
        JournalNode::new(directories, Arc::new(self.disk.clone()), Arc::new(fetcher), options)
    }
}

/// The addresses of the other nodes, as they are configured.
fn peers() -> Configuration {
    let node = |index| format!("{}:{RPC_PORT}", Host::Node(index).address());
    let nodes: Vec<String> = (0..NODES).map(node).collect();
    let mut conf = Configuration::empty(Environment::empty());
    let uri = format!("qjournal://{}/{JOURNAL}", nodes.join(";"));
    conf.set("dfs.namenode.shared.edits.dir", &uri, "simulation");
    conf
}

fn default_sync_options() -> SyncOptions {
    let interval = Duration::from_secs(120);
    let settle = Duration::from_secs(120);
    SyncOptions { interval, settle, transfer_timeout: Duration::from_secs(60), ..sync_options() }
}

fn sync_options() -> SyncOptions {
    SyncOptions {
        enabled: true,
        interval: SYNC_INTERVAL,
        transfer_timeout: TRANSFER_TIMEOUT,
        bandwidth: None,
        reserve_bytes: RESERVE_BYTES,
        // Every empty disk in a simulation is a replacement, for which an operator would run
        // `journalnode rejoin` at once.
        rejoin: true,
        settle: SETTLE,
    }
}

fn site(node: Arc<JournalNode>, rpc: &Server) -> Site {
    Site {
        node,
        rpc: rpc.metrics(),
        rpc_address: rpc.local_addr(),
        conf: Configuration::empty(Environment::empty()),
        groups: Arc::new(NoGroups),
        logging: Arc::default(),
        started: SystemTime::UNIX_EPOCH,
        bandwidth: None,
        access: Access::default(),
    }
}
