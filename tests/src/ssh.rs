//! A throw-away OpenSSH server with its own keys, never the system's, and a victim to kill through
//! it.

use std::fs;
use std::fs::Permissions;
use std::io::{BufRead, BufReader, Read};
use std::net::{Ipv4Addr, SocketAddrV4, TcpStream};
use std::os::unix::fs::{PermissionsExt, symlink};
use std::os::unix::process::ExitStatusExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use anyhow::{Context, Result, ensure};

use crate::process::{Daemon, Launcher, PortLease, wait_until};

/// The kinds of private keys that administrators have.
#[derive(Clone, Copy, Debug)]
pub enum KeyKind {
    /// As `ssh-keygen` writes RSA today.
    RsaOpenSsh,
    /// As it wrote RSA for a long time.
    RsaPem,
    /// As `ssh-keygen` writes ECDSA today.
    EcdsaOpenSsh,
    /// The only kind that Hadoop's own sshfence can use with an OpenSSH of today.
    EcdsaPem,
    /// Ed25519, the kind that administrators make today.
    Ed25519,
}

/// A key pair in a folder; the public half is beside it with `.pub`.
#[derive(Clone, Debug)]
pub struct KeyPair {
    private: PathBuf,
}

impl KeyPair {
    /// Makes a pair without a passphrase.
    pub fn generate(dir: &Path, name: &str, kind: KeyKind) -> Result<Self> {
        Self::with_passphrase(dir, name, kind, "")
    }

    /// Returns the key pair of this private half, which may not exist yet.
    pub fn at(private: PathBuf) -> Self {
        Self { private }
    }

    /// Makes a key pair that is protected by `phrase`.
    pub fn with_passphrase(dir: &Path, name: &str, kind: KeyKind, phrase: &str) -> Result<Self> {
        fs::create_dir_all(dir)?;
        let private = dir.join(name);
        let mut keygen = Command::new("ssh-keygen");
        keygen.args(["-q", "-N", phrase, "-C", name, "-f"]).arg(&private);
        keygen.args(match kind {
            KeyKind::RsaOpenSsh => &["-t", "rsa", "-b", "2048"][..],
            KeyKind::RsaPem => &["-t", "rsa", "-b", "2048", "-m", "PEM"],
            KeyKind::EcdsaOpenSsh => &["-t", "ecdsa"],
            KeyKind::EcdsaPem => &["-t", "ecdsa", "-m", "PEM"],
            KeyKind::Ed25519 => &["-t", "ed25519"],
        });
        let status = keygen.status().context("ssh-keygen is missing: run scripts/prepare")?;
        ensure!(status.success(), "{keygen:?}: {status}");
        Ok(Self { private })
    }

    /// Returns the private key file.
    pub fn private(&self) -> &Path {
        &self.private
    }

    /// Returns the public key as a line of `authorized_keys`.
    pub fn public(&self) -> Result<String> {
        Ok(fs::read_to_string(self.private.with_extension("pub"))?)
    }
}

/// Debian's path of sshd, which insists on being called by its whole path.
const SSHD: &str = "/usr/sbin/sshd";

/// The folder that root's sshd needs to separate its privileges.
const PRIVILEGE_SEPARATION: &str = "/run/sshd";

/// Hadoop's JSch knows no Ed25519 host keys, hence two.
const HOST_KEYS: [(&str, KeyKind); 2] =
    [("host_key", KeyKind::Ed25519), ("host_key_ecdsa", KeyKind::EcdsaPem)];

/// Folders of programs.
const PATH: [&str; 4] = ["/usr/bin", "/bin", "/usr/sbin", "/sbin"];

const LOG: &str = "sshd.log";

const START_TIMEOUT: Duration = Duration::from_secs(20);

const BANNER_TIMEOUT: Duration = Duration::from_secs(5);

/// An sshd with its own port, host keys and accepted keys; killed when dropped.
#[derive(Debug)]
pub struct Sshd {
    daemon: Option<Daemon>,
    dir: PathBuf,
    port: u16,
    lease: Option<PortLease>,
}

impl Sshd {
    /// Starts an sshd on its own loopback port. The `accepted` keys log in as the user that runs
    /// the test.
    pub fn start(dir: &Path, accepted: &[&KeyPair]) -> Result<Self> {
        Self::with_setting(dir, accepted, "")
    }

    /// Starts an sshd that runs `script` instead of every command, with the command in
    /// `SSH_ORIGINAL_COMMAND`.
    pub fn forcing(dir: &Path, accepted: &[&KeyPair], script: &str) -> Result<Self> {
        let path = dir.join("forced");
        fs::write(&path, format!("#!/bin/bash\n{script}\n"))?;
        let all_may_run = Permissions::from_mode(0o755);
        fs::set_permissions(&path, all_may_run.clone())?;
        // Another user must get there, too.
        fs::set_permissions(dir, all_may_run)?;
        Self::with_setting(dir, accepted, &format!("ForceCommand {}", path.display()))
    }

    /// Starts an sshd whose sessions can run only `tools` and the shell.
    pub fn with_only(dir: &Path, accepted: &[&KeyPair], tools: &[&str]) -> Result<Self> {
        Self::forcing(dir, accepted, &Self::script_with_only(dir, tools)?)
    }

    /// Links `tools` and the shell into `dir`, and returns a script for [`Self::forcing`] that
    /// makes only these programs available.
    pub fn script_with_only(dir: &Path, tools: &[&str]) -> Result<String> {
        let bin = dir.join("bin");
        fs::create_dir(&bin)?;
        for tool in tools.iter().chain(&["sh"]) {
            symlink(path_of(tool)?, bin.join(tool))?;
        }
        // Set again for the whole line: the commands themselves add the folders of administrators.
        Ok(format!(
            "PATH={0}; export PATH; exec {0}/sh -c \"$SSH_ORIGINAL_COMMAND\"",
            bin.display()
        ))
    }

    /// Returns a script for a forced command that passes exactly the two commands of Hadoop's
    /// sshfence as an argument to `run`, and runs `reject` for every other request.
    pub fn script_for_hadoops_commands(host: &str, port: u16, run: &str, reject: &str) -> String {
        format!(
            "case \"$SSH_ORIGINAL_COMMAND\" in \
             'PATH=$PATH:/sbin:/usr/sbin fuser -v -k -n tcp {port}' | 'nc -z {host} {port}') \
             {run} \"$SSH_ORIGINAL_COMMAND\";; *) {reject};; esac"
        )
    }

    /// Starts an sshd with an additional line in `sshd_config`.
    pub fn with_setting(dir: &Path, accepted: &[&KeyPair], setting: &str) -> Result<Self> {
        let lease = PortLease::take()?;
        configure(dir, &lease.address().to_string(), accepted, setting)?;
        let port = lease.port();
        let mut sshd = Self { daemon: None, dir: dir.to_owned(), port, lease: Some(lease) };
        sshd.run()?;
        Ok(sshd)
    }

    /// Starts an sshd on port 22 of a lab host, without waiting for it.
    pub fn on_host(launcher: &Launcher, dir: &Path, accepted: &[&KeyPair]) -> Result<Self> {
        configure(dir, "0.0.0.0:22", accepted, "")?;
        let daemon = Some(spawn(launcher, dir)?);
        Ok(Self { daemon, dir: dir.to_owned(), port: 22, lease: None })
    }

    /// Starts the server of a lab host again, with the same host keys.
    pub fn restart_on_host(&mut self, launcher: &Launcher) -> Result<()> {
        self.daemon = None;
        self.daemon = Some(spawn(launcher, &self.dir)?);
        Ok(())
    }

    /// Adds a line to `sshd_config`, for the next start.
    pub fn add_setting(&self, setting: &str) -> Result<()> {
        let file = self.dir.join("sshd_config");
        Ok(fs::write(&file, format!("{}{setting}\n", fs::read_to_string(&file)?))?)
    }

    /// Stops the listener, as `systemctl stop sshd` does. Existing logins stay open.
    pub fn stop_listening(&mut self) -> Result<()> {
        self.daemon.take().context("sshd is not running")?.terminate().map(drop)
    }

    /// Returns the port that it listens on.
    pub fn port(&self) -> u16 {
        self.port
    }

    /// Returns the number of logins by key.
    pub fn logins(&self) -> Result<usize> {
        let log = fs::read_to_string(self.dir.join(LOG))?;
        Ok(log.lines().filter(|line| line.starts_with("Accepted publickey")).count())
    }

    /// Restarts it on the same port with other host keys.
    pub fn restart_with_new_host_keys(&mut self) -> Result<()> {
        self.daemon = None;
        for (name, kind) in HOST_KEYS {
            fs::remove_file(self.dir.join(name))?;
            KeyPair::generate(&self.dir, name, kind)?;
        }
        self.run()
    }

    /// Returns the first public host key as a line of a known_hosts file.
    pub fn known_hosts_line(&self) -> Result<String> {
        let public = KeyPair::at(self.dir.join(HOST_KEYS[0].0)).public()?;
        Ok(format!("[127.0.0.1]:{} {public}", self.port))
    }

    fn run(&mut self) -> Result<()> {
        let address = self.lease.as_ref().context("a lab host's sshd is not started again")?;
        let address = address.address();
        let daemon = self.daemon.insert(spawn(&Launcher::here(), &self.dir)?);
        daemon.await_ready("banner", START_TIMEOUT, || banner(address).map(Some))
    }
}

fn configure(dir: &Path, listen: &str, accepted: &[&KeyPair], setting: &str) -> Result<()> {
    ensure!(Path::new(SSHD).exists(), "{SSHD} is missing: run scripts/prepare");
    if rustix::process::geteuid().is_root() {
        fs::create_dir_all(PRIVILEGE_SEPARATION)?;
    }
    fs::create_dir_all(dir)?;
    let keys: Vec<String> = accepted.iter().map(|key| key.public()).collect::<Result<_>>()?;
    fs::write(dir.join("authorized_keys"), keys.concat())?;
    for (name, kind) in HOST_KEYS {
        if !dir.join(name).exists() {
            KeyPair::generate(dir, name, kind)?;
        }
    }
    let host_keys =
        HOST_KEYS.map(|(name, _)| format!("HostKey {}\n", dir.join(name).display())).concat();
    // Not the real home: its startup files may take long, and one that is killed may leave a lock.
    let config = format!(
        "ListenAddress {listen}\n{host_keys}AuthorizedKeysFile {}/authorized_keys\nPidFile none\n\
         StrictModes no\nUsePAM no\nPasswordAuthentication no\nPermitRootLogin yes\n\
         MaxStartups 100\nSetEnv \"HOME={}\"\n{setting}\n",
        dir.display(),
        dir.display()
    );
    Ok(fs::write(dir.join("sshd_config"), config)?)
}

fn spawn(launcher: &Launcher, dir: &Path) -> Result<Daemon> {
    let mut command = launcher.command(SSHD);
    command.args(["-D", "-e", "-f"]).arg(dir.join("sshd_config"));
    Daemon::spawn("sshd", command, &dir.join(LOG))
}

fn path_of(tool: &str) -> Result<PathBuf> {
    let places = PATH.iter().map(|dir| Path::new(dir).join(tool));
    let found = places.into_iter().find(|path| path.exists());
    found.with_context(|| format!("{tool} is missing: run scripts/prepare"))
}

fn banner(address: SocketAddrV4) -> Result<()> {
    let mut stream = TcpStream::connect(address)?;
    stream.set_read_timeout(Some(BANNER_TIMEOUT))?;
    let mut banner = [0; 4];
    stream.read_exact(&mut banner)?;
    ensure!(&banner == b"SSH-", "no banner: {banner:?}");
    Ok(())
}

/// Longer than the kernel takes to end a process.
const EXIT_TIMEOUT: Duration = Duration::from_secs(20);

const LISTEN: &str = "$SIG{TERM} = 'IGNORE'; $| = 1; \
    my $s = IO::Socket::INET->new(Listen => 5, LocalAddr => '127.0.0.1') or die $!; \
    print $s->sockport, \"\\n\"; sleep 1 while 1;";

/// A process that listens, ignores SIGTERM, and does nothing else. Killed when dropped.
#[derive(Debug)]
pub struct Victim {
    child: Child,
    port: u16,
}

impl Victim {
    /// Starts a victim on its own loopback port.
    pub fn start() -> Result<Self> {
        let mut command = Launcher::here().command("perl");
        command.args(["-MIO::Socket::INET", "-e", LISTEN]);
        let mut child = command.stdout(Stdio::piped()).spawn().context("start perl")?;
        let mut line = String::new();
        BufReader::new(child.stdout.take().context("stdout was piped")?).read_line(&mut line)?;
        let port = line.trim().parse().with_context(|| format!("a port: {line:?}"))?;
        Ok(Self { child, port })
    }

    /// Returns the port that it listens on.
    pub fn port(&self) -> u16 {
        self.port
    }

    /// Returns its PID.
    pub fn pid(&self) -> u32 {
        self.child.id()
    }

    /// Whether the process is there.
    pub fn is_alive(&mut self) -> Result<bool> {
        Ok(self.child.try_wait()?.is_none())
    }

    /// Waits for the process to exit, and returns the signal that killed it.
    pub fn killed_by(&mut self) -> Result<Option<i32>> {
        let ended = || Ok(self.child.try_wait()?);
        Ok(wait_until("end of the victim", EXIT_TIMEOUT, ended)?.signal())
    }

    /// Whether it accepts connections.
    pub fn answers(&self) -> bool {
        TcpStream::connect((Ipv4Addr::LOCALHOST, self.port)).is_ok()
    }
}

impl Drop for Victim {
    fn drop(&mut self) {
        // Nothing is left to do on failure.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}
