use std::io::{BufReader, ErrorKind, Read, Write};
use std::net::{Ipv4Addr, SocketAddr, TcpListener, TcpStream};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;
use std::{fs, thread};

use anyhow::{Context, Result};
use hadoop_ipc::client::Target;
use hadoop_ipc::frame::{PREAMBLE_BYTES, put_delimited};
use hadoop_proto::Message;
use hadoop_proto::common::{RequestHeaderProto, RpcRequestHeaderProto, RpcResponseHeaderProto};
use hadoop_proto::qjournal::{
    GetEditLogManifestResponseProto, GetJournalStateResponseProto, IsFormattedResponseProto,
};
use parking_lot::Mutex;
use rustix::thread::gettid;

use super::machine::cpu_of_thread;
use super::{Floor, Who};
use crate::hadoop::{JournalNode, JournalNodeKind, Jvm, Site};

/// A JournalNode under test, with its own folder.
pub struct Server {
    /// The server to which the measured values are attributed.
    pub who: Who,
    /// The process, its ports and its directory.
    pub node: JournalNode,
    root: PathBuf,
}

impl Server {
    /// Creates a server without starting it.
    pub fn new(who: Who, name: &str, root: &Path, site: &Site) -> Result<Self> {
        let kind = match who {
            Who::Java => JournalNodeKind::Java,
            _ => JournalNodeKind::Rust,
        };
        let mut node = JournalNode::new(name, kind, root)?;
        node.run_on(Jvm::AsInstalled);
        node.configure(site)?;
        Ok(Self { who, node, root: root.join(name) })
    }

    /// Starts Hadoop's JournalNode and two instances of `journalnode`, in turn order, and waits
    /// until they serve.
    pub fn start_all(root: &Path, site: &Site) -> Result<Vec<Self>> {
        let mut servers = Self::all(root, site)?;
        for server in &mut servers {
            server.node.start()?;
        }
        Ok(servers)
    }

    /// Creates the servers of [`Self::start_all`] without starting them.
    pub fn all(root: &Path, site: &Site) -> Result<Vec<Self>> {
        let all = [(Who::Java, "java"), (Who::Ours, "ours"), (Who::Again, "again")];
        all.into_iter().map(|(who, name)| Self::new(who, name, root, site)).collect()
    }

    /// Kills the servers and removes their files.
    pub fn end_all(servers: Vec<Self>) -> Result<()> {
        servers.into_iter().try_for_each(Self::end)
    }

    fn end(mut self) -> Result<()> {
        // Its final writes do not matter.
        self.node.kill()?;
        Ok(fs::remove_dir_all(&self.root)?)
    }

    /// Returns the address for clients.
    pub fn target(&self) -> Target {
        let address = SocketAddr::from(self.node.rpc_address());
        Target::new(address.ip().to_string(), address.port())
    }

    /// Returns the folder with all of the server's files.
    pub fn root(&self) -> &Path {
        &self.root
    }
}

/// The size of each connection's file, in bytes.
const FILE_BYTES: u64 = 4 << 20;

const JOURNAL: &str = "journal";

/// A server that a JournalNode can hardly outperform with a few connections: it writes the data of
/// each `journal()` call into a prefilled file, syncs, and answers every call with success. It
/// keeps no promises.
///
/// Each connection has its own thread, which lives until the client disconnects.
pub struct BareServer {
    address: SocketAddr,
    threads: Threads,
}

type Threads = Arc<Mutex<Vec<i32>>>;

impl BareServer {
    /// Listens until this process exits. The server's files are stored in the given folder.
    pub fn start(folder: &Path) -> Result<Self> {
        fs::create_dir_all(folder)?;
        Self::listen(Some(folder.to_owned()))
    }

    /// Like [`Self::start`], but the server acknowledges each batch without storing it.
    pub fn start_discarding() -> Result<Self> {
        Self::listen(None)
    }

    fn listen(folder: Option<PathBuf>) -> Result<Self> {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
        let (address, threads) = (listener.local_addr()?, Threads::default());
        let known = threads.clone();
        thread::spawn(move || {
            for (number, socket) in listener.incoming().flatten().enumerate() {
                let file = folder.as_ref().map(|folder| folder.join(format!("bare-{number}")));
                let known = known.clone();
                thread::spawn(move || {
                    let own = gettid().as_raw_nonzero().get();
                    known.lock().push(own);
                    if let Err(error) = serve(socket, file.as_deref()) {
                        eprintln!("bare server: {error:#}");
                    }
                });
            }
        });
        Ok(Self { address, threads })
    }

    /// Returns the address for clients.
    pub fn target(&self) -> Target {
        Target::new(self.address.ip().to_string(), self.address.port())
    }

    /// Returns the CPU time since the start, excluding closed connections.
    pub fn cpu(&self) -> Duration {
        let threads = self.threads.lock();
        threads
            .iter()
            .map(|thread| cpu_of_thread(Path::new(&format!("/proc/self/task/{thread}"))))
            .sum()
    }
}

fn serve(mut socket: TcpStream, path: Option<&Path>) -> Result<()> {
    socket.set_nodelay(true)?;
    let mut input = BufReader::new(socket.try_clone()?);
    input.read_exact(&mut [0; PREAMBLE_BYTES])?;
    let (mut file, mut packet, mut answer) = (None, Vec::new(), Vec::new());
    while next_packet(&mut input, &mut packet)? {
        let mut rest = &packet[..];
        let header = RpcRequestHeaderProto::decode_length_delimited(&mut rest)?;
        // The context of the connection, or a ping.
        if header.call_id < 0 {
            continue;
        }
        let method = RequestHeaderProto::decode_length_delimited(&mut rest)?.method_name;
        if let Some(path) = path.filter(|_| method == JOURNAL) {
            let file = match &mut file {
                Some(file) => file,
                none => none.insert(Floor::file(path, FILE_BYTES.max(4 * packet.len() as u64))?),
            };
            file.write(&packet)?;
        }
        encode_yes(&mut answer, header.call_id, &method);
        socket.write_all(&answer)?;
    }
    Ok(())
}

/// Reads the next packet. Returns false if the client has disconnected.
fn next_packet(input: &mut impl Read, packet: &mut Vec<u8>) -> Result<bool> {
    let mut length = [0; 4];
    match input.read_exact(&mut length) {
        Err(error) if error.kind() == ErrorKind::UnexpectedEof => return Ok(false),
        read => read?,
    }
    packet.resize(u32::from_be_bytes(length) as usize, 0);
    input.read_exact(packet).context("truncated packet")?;
    Ok(true)
}

fn encode_yes(answer: &mut Vec<u8>, call_id: i32, method: &str) {
    answer.clear();
    answer.extend([0; 4]);
    let header = RpcResponseHeaderProto { call_id: call_id as u32, ..Default::default() };
    put_delimited(answer, &header);
    match method {
        // These responses have required fields.
        "getJournalState" => put_delimited(answer, &GetJournalStateResponseProto::default()),
        "isFormatted" => put_delimited(answer, &IsFormattedResponseProto::default()),
        "getEditLogManifest" => put_delimited(answer, &GetEditLogManifestResponseProto::default()),
        _ => answer.push(0),
    }
    let length = answer.len() as u32 - 4;
    answer[..4].copy_from_slice(&length.to_be_bytes());
}
