use std::fmt::Write as _;
use std::fs;
use std::io::{Read, Write};
use std::net::{Shutdown, SocketAddrV4, TcpStream};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use anyhow::{Context, Result, bail};
use failover::settings::ZooKeeperSettings;
use failover::zookeeper::{AclEntry, CreateMode, Ensemble};
use rustix::process::Signal;
use tokio::sync::mpsc::unbounded_channel;

use super::Authority;
use crate::hadoop::{Release, write_log4j, zookeeper};
use crate::process::{Daemon, Launcher, PortLease, Shared};

/// Timeout for a server to start serving.
const START_TIMEOUT: Duration = Duration::from_secs(60);

/// ZooKeeper's unit of time: sessions may be as short as two of it, and expire on a multiple.
pub const TICK: Duration = Duration::from_millis(200);

/// A ZooKeeper server: its ports and directory, and its process while it runs.
#[derive(Debug)]
pub struct ZooKeeperServer {
    name: String,
    root: PathBuf,
    client: PortLease,
    daemon: Option<Daemon>,
    config: String,
    secure: Option<PortLease>,
    jvm_options: Vec<String>,
    release: Release,
}

impl ZooKeeperServer {
    /// Creates a server that is an ensemble by itself and keeps everything under `root`; not
    /// started.
    pub fn new(name: &str, root: &Path) -> Result<Self> {
        let client = PortLease::take()?;
        Ok(Self {
            name: name.into(),
            root: root.join(name),
            client,
            daemon: None,
            config: String::new(),
            secure: None,
            jvm_options: Vec::new(),
            release: Release::of_this_run()?,
        })
    }

    /// Creates a server with another port that takes TLS only, from those whose certificate it
    /// trusts.
    pub fn with_tls(root: &Path, authority: &Authority) -> Result<Self> {
        let mut server = Self::new("zookeeper", root)?;
        let secure = PortLease::take()?;
        let (identity, trusted) = (authority.issue("zookeeper")?, authority.certificate());
        server.config = format!(
            "secureClientPort={}\nsecureClientPortAddress=127.0.0.1\n\
             serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory\n\
             ssl.keyStore.location={}\nssl.trustStore.location={}\n",
            secure.port(),
            identity.display(),
            trusted.display()
        );
        server.secure = Some(secure);
        Ok(server)
    }

    /// Creates a server to which clients may log in by SASL; `login` is its own login
    /// configuration.
    pub fn with_sasl(root: &Path, login: &Path) -> Result<Self> {
        let mut server = Self::new("zookeeper", root)?;
        server.config =
            "authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider\n"
                .to_owned();
        let login = format!("-Djava.security.auth.login.config={}", login.display());
        server.jvm_options.push(login);
        Ok(server)
    }

    /// Refuses clients that do not log in.
    pub fn refuse_strangers(&mut self) -> &mut Self {
        self.config.push_str(
            "requireClientAuthScheme=sasl\nenforce.auth.enabled=true\nenforce.auth.schemes=sasl\n",
        );
        self
    }

    /// Adds an option for its JVM, such as `-Dname=value`.
    pub fn jvm_option(&mut self, option: String) -> &mut Self {
        self.jvm_options.push(option);
        self
    }

    /// Runs that ZooKeeper from the next start on.
    pub fn run_release(&mut self, release: Release) -> &mut Self {
        self.release = release;
        self
    }

    /// Creates a member of an ensemble: `id` is its number, `members` the lines that name all of
    /// them.
    pub(super) fn member(id: usize, root: &Path, members: &str, is_observer: bool) -> Result<Self> {
        let mut server = Self::new(&format!("zookeeper{id}"), root)?;
        server.config.push_str(members);
        if is_observer {
            server.config.push_str("peerType=observer\n");
        }
        fs::create_dir_all(server.data_dir())?;
        fs::write(server.data_dir().join("myid"), id.to_string())?;
        Ok(server)
    }

    /// Starts the server and waits until it serves.
    pub fn start(&mut self) -> Result<()> {
        self.spawn()?;
        self.await_serving()
    }

    /// Starts the server without waiting, because a member serves only once a majority runs.
    pub(super) fn spawn(&mut self) -> Result<()> {
        let conf_dir = self.root.join("conf");
        fs::create_dir_all(&conf_dir)?;
        fs::create_dir_all(self.data_dir())?;
        write_log4j(&conf_dir)?;
        self.release.write(&conf_dir)?;
        let file = conf_dir.join("zoo.cfg");
        fs::write(&file, self.zoo_cfg()?)?;
        let mut command = zookeeper(&Launcher::here(), &conf_dir)?;
        command.arg(&file).env("JDK_JAVA_OPTIONS", self.jvm_options.join(" "));
        let log = self.root.join("server.log");
        self.daemon = Some(Daemon::spawn(&self.name, command, &log)?);
        Ok(())
    }

    pub(super) fn await_serving(&mut self) -> Result<()> {
        let address = self.address();
        self.running()?.await_ready("serving", START_TIMEOUT, || Ok(Some(mode(address)?)))?;
        Ok(())
    }

    fn zoo_cfg(&self) -> Result<String> {
        let mut text = self.config.clone();
        let tick = TICK.as_millis();
        writeln!(text, "tickTime={tick}\ninitLimit=50\nsyncLimit=10\nmaxSessionTimeout=60000")?;
        writeln!(text, "dataDir={}\nadmin.enableServer=false", self.data_dir().display())?;
        writeln!(text, "clientPort={}\nclientPortAddress=127.0.0.1", self.client.port())?;
        writeln!(text, "4lw.commands.whitelist=*\nmaxClientCnxns=0")?;
        Ok(text)
    }

    /// Returns the address for clients.
    pub fn address(&self) -> SocketAddrV4 {
        self.client.address()
    }

    /// Returns the address for clients with TLS.
    pub fn secure_address(&self) -> Result<SocketAddrV4> {
        Ok(self.secure.as_ref().context("the server has TLS")?.address())
    }

    /// Returns `leader`, `follower`, `observer` or `standalone`.
    pub fn mode(&self) -> Result<String> {
        mode(self.address())
    }

    /// Sends SIGKILL and waits until the process is gone.
    pub fn kill(&mut self) -> Result<()> {
        self.daemon.take().with_context(|| format!("{} runs", self.name))?.kill()
    }

    /// Sends SIGSTOP: it holds its connections and answers nothing.
    pub fn pause(&mut self) -> Result<()> {
        self.running()?.signal(Signal::STOP)
    }

    /// Sends SIGCONT.
    pub fn resume(&mut self) -> Result<()> {
        self.running()?.signal(Signal::CONT)
    }

    /// Whether its process was started and not killed.
    pub fn is_started(&self) -> bool {
        self.daemon.is_some()
    }

    fn running(&mut self) -> Result<&mut Daemon> {
        self.daemon.as_mut().with_context(|| format!("{} runs", self.name))
    }

    fn data_dir(&self) -> PathBuf {
        self.root.join("data")
    }
}

/// Returns `leader`, `follower`, … of the server that clients find there.
pub(crate) fn mode(address: SocketAddrV4) -> Result<String> {
    let answer = four_letter_word(address, "srvr")?;
    match answer.lines().find_map(|line| line.strip_prefix("Mode: ")) {
        Some(mode) => Ok(mode.to_owned()),
        None => bail!("{address} does not serve yet: {answer:?}"),
    }
}

const RESPONSE_TIMEOUT: Duration = Duration::from_secs(5);

/// Returns a server's answer to `srvr`, `stat`, `ruok`, `dump`, ….
pub fn four_letter_word(server: SocketAddrV4, word: &str) -> Result<String> {
    let mut stream = TcpStream::connect_timeout(&server.into(), RESPONSE_TIMEOUT)?;
    stream.set_read_timeout(Some(RESPONSE_TIMEOUT))?;
    stream.write_all(word.as_bytes())?;
    stream.shutdown(Shutdown::Write)?;
    let mut answer = String::new();
    stream.read_to_string(&mut answer)?;
    Ok(answer)
}

const SESSION_TIMEOUT: Duration = Duration::from_secs(10);

/// A private, initially empty chroot on the shared ZooKeeper server, for scenarios that do not
/// disturb the server. Clients that use this address see nothing outside the chroot.
#[derive(Debug)]
pub struct Chroot {
    server: Arc<ZooKeeperServer>,
    path: String,
}

impl Chroot {
    /// Creates a chroot, and starts the shared server on first use.
    pub fn create() -> Result<Self> {
        static SERVER: Shared<ZooKeeperServer> = Shared::new();
        static NEXT: AtomicU32 = AtomicU32::new(1);
        let server = SERVER.get(
            |server| server.mode().is_ok(),
            |folder| {
                let mut server = ZooKeeperServer::new("zookeeper", folder)?;
                server.start()?;
                Ok(server)
            },
        )?;
        let path = format!("/{}", NEXT.fetch_add(1, Ordering::Relaxed));
        let ensemble = Ensemble::new(&ZooKeeperSettings {
            quorum: server.address().to_string(),
            session_timeout: SESSION_TIMEOUT,
            parent: path.clone(),
            acl: Vec::new(),
            auth: Vec::new(),
            operation_retries: 0,
            tls: None,
            sasl: None,
        })?;
        let open_to_all = AclEntry::parse_list("world:anyone:rwcda")?;
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
        runtime.block_on(async {
            let client = ensemble.open(unbounded_channel().0).await?;
            client.create(&path, b"", &open_to_all, CreateMode::Persistent).await
        })?;
        Ok(Self { server, path })
    }

    /// Returns the connection string for clients: `127.0.0.1:port/chroot`.
    pub fn address(&self) -> String {
        format!("{}{}", self.server.address(), self.path)
    }
}
