use hadoop_proto::Message;
use hadoop_proto::qjournal::{PurgeLogsRequestProto, RequestInfoProto};

use super::{ConfigDir, Node, RpcWriter};

/// Three JournalNodes of the journal `j`, and their writer.
pub struct Quorum {
    pub configs: Vec<ConfigDir>,
    pub nodes: Vec<Option<Node>>,
    writers: Vec<RpcWriter>,
}

pub const ALL: [usize; 3] = [0, 1, 2];

impl Quorum {
    pub fn start(settings: &[(&str, &str)]) -> Self {
        let configs: Vec<_> = ALL.iter().map(|_| ConfigDir::new(settings)).collect();
        let nodes: Vec<_> = configs.iter().map(|c| Some(Node::start(c.command()))).collect();
        let addresses = nodes.iter().flatten().map(|node| node.rpc);
        let writers = addresses.map(|address| RpcWriter::connect(address, "j")).collect();
        Self { configs, nodes, writers }
    }

    /// Starts the nodes with the journal formatted and epoch 1 promised.
    pub fn formatted(settings: &[(&str, &str)]) -> Self {
        let mut quorum = Self::start(settings);
        quorum.format(&ALL);
        quorum
    }

    /// Starts a stopped node again at the RPC address that it had.
    pub fn start_again(&mut self, node: usize, rpc: std::net::SocketAddr) {
        let mut command = self.configs[node].command();
        command.args(["-D", &format!("dfs.journalnode.rpc-address={rpc}")]);
        self.nodes[node] = Some(Node::start(command));
        self.writers[node] = RpcWriter::connect(rpc, "j");
    }

    /// Formats the given nodes, and then obtains their promises of epoch 1.
    pub fn format(&mut self, which: &[usize]) {
        self.on_nodes(which, RpcWriter::format);
        self.on_nodes(which, RpcWriter::new_epoch);
    }

    /// Writes a finalized, fully committed segment. Each step reaches all given nodes before the
    /// next step begins, so that no node syncs the segment from a peer.
    pub fn segment(&mut self, which: &[usize], first: u64, last: u64) {
        self.start_segment(which, first);
        self.write(which, first, first, (last - first + 1) as u32);
        self.on_nodes(which, |writer| writer.finalize(first, last));
    }

    pub fn start_segment(&mut self, which: &[usize], first: u64) {
        self.on_nodes(which, |writer| writer.start_segment(first));
    }

    /// Writes `count` transactions to some nodes, and reports the earlier ones as committed.
    pub fn write(&mut self, which: &[usize], segment: u64, first: u64, count: u32) {
        self.on_nodes(which, |writer| writer.write(segment, first, count));
    }

    pub fn purge(&mut self, min_tx_id_to_keep: u64) {
        let purge = |req_info| PurgeLogsRequestProto { req_info, min_tx_id_to_keep };
        self.send_as_writer(&ALL, "purgeLogs", purge);
    }

    pub fn send(&mut self, which: &[usize], method: &str, request: &impl Message) {
        self.on_nodes(which, |writer| writer.send(method, request));
    }

    /// Sends a request that needs a serial number. The request reports no commit.
    pub fn send_as_writer<M: Message>(
        &mut self,
        which: &[usize],
        method: &str,
        request: impl Fn(RequestInfoProto) -> M,
    ) {
        self.on_nodes(which, |writer| {
            let info = writer.next_info(0);
            writer.send(method, &request(info));
        });
    }

    fn on_nodes(&mut self, which: &[usize], step: impl Fn(&mut RpcWriter)) {
        for node in which {
            step(&mut self.writers[*node]);
        }
    }

    /// `KEY=VALUE` of the quorum.
    pub fn uri(&self) -> String {
        let addresses: Vec<_> =
            self.nodes.iter().flatten().map(|node| node.rpc.to_string()).collect();
        format!("dfs.namenode.shared.edits.dir=qjournal://{}/j", addresses.join(";"))
    }

    /// A configuration directory.
    pub fn config(&self) -> String {
        self.configs[0].path().to_str().unwrap().to_owned()
    }
}
