use std::cell::RefCell;
use std::fs;
use std::io::{BufRead, BufReader, Read, Write};
use std::net::{Ipv4Addr, Shutdown, SocketAddrV4, TcpStream};
use std::path::Path;
use std::process::{ChildStdin, Command};
use std::sync::Arc;
use std::sync::mpsc::{Receiver, RecvTimeoutError, channel};
use std::time::Duration;

use anyhow::{Context, Error, Result, anyhow, bail, ensure};
use serde_json::Value;

use super::{Jvm, Release, Site, has_tickets, java, java_on};
use crate::process::{Daemon, Launcher, Shared, start_time, wait_until};

/// Longer than a client's own retries through a failover.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(180);
/// Timeout for a controller to learn that its NameNode is healthy.
const HEALTHY_TIMEOUT: Duration = Duration::from_secs(30);

/// Hadoop's client and admin tools in a long-lived JVM (`tests/java/src/Driver.java`).
#[derive(Debug)]
pub struct HdfsClient {
    jvm: ClientJvm,
    answers: Receiver<String>,
}

#[derive(Debug)]
enum ClientJvm {
    Own { daemon: Daemon, commands: RefCell<ChildStdin> },
    Shared { sessions: Arc<Sessions>, commands: TcpStream },
}

impl HdfsClient {
    /// Creates a client with its site files and log in `folder`: a session of the JVM that all
    /// scenarios share, or a JVM of its own where the site asks for Kerberos or another release.
    pub fn open(folder: &Path, site: &Site) -> Result<Self> {
        let (conf_dir, log) = (folder.join("conf"), folder.join("client.log"));
        site.write(&conf_dir)?;
        if has_tickets(&conf_dir) || Release::of(&conf_dir)? != Release::of_this_run()? {
            return Self::start(&Launcher::here(), &conf_dir, &log);
        }
        let sessions = Sessions::of_this_process()?;
        // So the log is kept with those of the scenario's daemons.
        if !log.exists() {
            fs::hard_link(sessions.daemon.log(), &log)
                .with_context(|| log.display().to_string())?;
        }
        let mut commands = TcpStream::connect(sessions.address)?;
        commands.set_nodelay(true)?;
        commands.write_all(format!("{}\n", conf_dir.display()).as_bytes())?;
        let answers = lines_of(commands.try_clone()?);
        Self::ready(ClientJvm::Shared { sessions, commands }, answers)
    }

    /// Starts a JVM with the site files of `conf_dir`.
    pub fn start(launcher: &Launcher, conf_dir: &Path, log: &Path) -> Result<Self> {
        Self::start_on(Jvm::Quick, launcher, conf_dir, log)
    }

    /// Like [`Self::start`], with the given JVM setup.
    pub fn start_on(jvm: Jvm, launcher: &Launcher, conf_dir: &Path, log: &Path) -> Result<Self> {
        Self::start_driver(java_on(jvm, launcher, conf_dir, DRIVER)?, log)
    }

    /// Starts any program that reads commands and prints responses as `Driver.java` does.
    pub fn start_driver(command: Command, log: &Path) -> Result<Self> {
        let (daemon, commands, stdout) = Daemon::spawn_piped("client", command, log)?;
        let commands = RefCell::new(commands);
        Self::ready(ClientJvm::Own { daemon, commands }, lines_of(stdout))
    }

    fn ready(jvm: ClientJvm, answers: Receiver<String>) -> Result<Self> {
        let client = Self { jvm, answers };
        client.answer("start")?;
        Ok(client)
    }

    /// Sends one command and waits for its answer; an exception on the Java side is an error.
    ///
    /// Retries once if a connection was stale. Hadoop keeps idle connections for ten seconds, and
    /// only notices a NameNode restart at the next use.
    pub fn call(&self, words: &[&str]) -> Result<String> {
        match self.call_once(words) {
            Err(error) if error.to_string().contains("java.io.EOFException") => {
                self.call_once(words)
            }
            answered => answered,
        }
    }

    fn call_once(&self, words: &[&str]) -> Result<String> {
        let line = words.join(" ");
        let bytes = format!("{line}\n").into_bytes();
        let sent = match &self.jvm {
            ClientJvm::Own { commands, .. } => commands.borrow_mut().write_all(&bytes),
            ClientJvm::Shared { commands, .. } => (&*commands).write_all(&bytes),
        };
        sent.with_context(|| line.clone())?;
        self.answer(&line)
    }

    /// Runs `hdfs dfsadmin <args>` and returns its output.
    pub fn dfsadmin(&self, args: &[&str]) -> Result<String> {
        self.admin_tool("dfsadmin", args)
    }

    /// Runs `hdfs dfs <args>` and returns its output.
    pub fn dfs(&self, args: &[&str]) -> Result<String> {
        self.call(&[&["dfs"], args].concat())
    }

    /// Runs `hdfs haadmin <args>` and returns its output.
    pub fn haadmin(&self, args: &[&str]) -> Result<String> {
        self.admin_tool("haadmin", args)
    }

    /// Runs an administration tool, and retries while the NameNode is finishing its startup. A
    /// NameNode shows its HA state in JMX shortly before it accepts calls, and unlike the file
    /// system client, these tools do not retry by themselves.
    fn admin_tool(&self, tool: &str, args: &[&str]) -> Result<String> {
        wait_until("the NameNode to accept calls", HEALTHY_TIMEOUT, || {
            match self.call(&[&[tool], args].concat()) {
                Err(error) if format!("{error:#}").contains("still not started") => Err(error),
                output => Ok(Some(output)),
            }
        })?
    }

    /// Runs `hdfs haadmin -failover <from> <to>`. Retries while the controller of `to` has not yet
    /// checked the health of its newly started NameNode.
    pub fn fail_over(&self, from: &str, to: &str) -> Result<()> {
        let output = wait_until("a controller that knows its NameNode", HEALTHY_TIMEOUT, || {
            match self.haadmin(&["-failover", from, to]) {
                Err(refused) if is_not_healthy_yet(&refused) => Err(refused),
                output => Ok(Some(output)),
            }
        })??;
        ensure!(output.contains("successful"), "-failover {from} {to}: {output}");
        Ok(())
    }

    /// Creates a directory and its parents.
    pub fn mkdirs(&self, uri: &str, path: &str) -> Result<()> {
        match self.call(&["mkdirs", uri, path])?.as_str() {
            "true" => Ok(()),
            output => bail!("mkdirs {path}: {output}"),
        }
    }

    /// Whether the path is there.
    pub fn exists(&self, uri: &str, path: &str) -> Result<bool> {
        Ok(self.call(&["exists", uri, path])? == "true")
    }

    /// Returns `first last count` of the transactions Hadoop reads in an edit log file.
    pub fn read_segment(&self, file: &Path) -> Result<(u64, u64, u64)> {
        let output = self.call(&["segment", &file.display().to_string()])?;
        let numbers: Vec<u64> = output.split(' ').map(str::parse).collect::<Result<_, _>>()?;
        let [first, last, count] = numbers[..] else { bail!("{output}") };
        Ok((first, last, count))
    }

    /// Returns what Hadoop's JournalNode finds at the end of each file of a folder, one line per
    /// file: `name corrupt`, `name refused`, `name empty` or `name last`.
    pub fn scan_folder(&self, folder: &Path) -> Result<String> {
        self.call(&["scan-folder", &folder.display().to_string()])
    }

    fn answer(&self, question: &str) -> Result<String> {
        let daemon = match &self.jvm {
            ClientJvm::Own { daemon, .. } => daemon,
            ClientJvm::Shared { sessions, .. } => &sessions.daemon,
        };
        let line = self.answers.recv_timeout(RESPONSE_TIMEOUT).map_err(|why| {
            let why = match why {
                RecvTimeoutError::Timeout => format!("no answer within {RESPONSE_TIMEOUT:?}"),
                RecvTimeoutError::Disconnected => "the client has ended".to_owned(),
            };
            daemon.explain(anyhow!("`{question}`: {why}"))
        })?;
        let text = unescape(&line);
        match text.split_once(' ') {
            Some(("OK", output)) => Ok(output.to_owned()),
            _ => bail!("`{question}`: {text}"),
        }
    }
}

impl Drop for HdfsClient {
    fn drop(&mut self) {
        if let ClientJvm::Shared { commands, .. } = &self.jvm {
            // Shut down explicitly, because the reader thread keeps the connection open.
            let _ = commands.shutdown(Shutdown::Both);
        }
    }
}

/// Whether Hadoop's ZKFC or `zkfc-rs` refused because its NameNode is not healthy yet.
fn is_not_healthy_yet(refused: &Error) -> bool {
    let why = format!("{refused:#}");
    why.contains("is not currently healthy") || why.contains("is not healthy")
}

const DRIVER: &str = "Driver";

/// The JVM that all scenarios share.
#[derive(Debug)]
struct Sessions {
    daemon: Daemon,
    address: SocketAddrV4,
}

impl Sessions {
    fn of_this_process() -> Result<Arc<Self>> {
        static JVM: Shared<Sessions> = Shared::new();
        JVM.get(|jvm| start_time(jvm.daemon.pid()).is_some(), Self::start)
    }

    fn start(folder: &Path) -> Result<Self> {
        let conf_dir = folder.join("conf");
        Site::new().write(&conf_dir)?;
        let mut command = java(&Launcher::here(), &conf_dir, DRIVER)?;
        command.arg("sessions");
        let (daemon, _, stdout) = Daemon::spawn_piped("client", command, &folder.join("log"))?;
        let output = lines_of(stdout).recv_timeout(RESPONSE_TIMEOUT);
        let port = output.ok().and_then(|line| line.strip_prefix("OK ")?.parse().ok());
        let port = port.ok_or_else(|| daemon.explain(anyhow!("the client names no port")))?;
        Ok(Self { daemon, address: SocketAddrV4::new(Ipv4Addr::LOCALHOST, port) })
    }
}

fn lines_of(answers: impl Read + Send + 'static) -> Receiver<String> {
    let (sender, receiver) = channel();
    std::thread::spawn(move || {
        for line in BufReader::new(answers).lines().map_while(std::io::Result::ok) {
            if sender.send(line).is_err() {
                return;
            }
        }
    });
    receiver
}

fn unescape(line: &str) -> String {
    let mut text = String::with_capacity(line.len());
    let mut chars = line.chars();
    while let Some(c) = chars.next() {
        match (c, if c == '\\' { chars.next() } else { None }) {
            ('\\', Some('n')) => text.push('\n'),
            ('\\', Some(other)) => text.push(other),
            (plain, _) => text.push(plain),
        }
    }
    text
}

/// A daemon that does not answer within this is not ready.
const TIMEOUT: Duration = Duration::from_secs(5);

/// Returns the body of `GET http://<address><path>`; any status but 200 is an error.
pub fn http_body(address: SocketAddrV4, path: &str) -> Result<Vec<u8>> {
    let mut stream = TcpStream::connect_timeout(&address.into(), TIMEOUT)?;
    stream.set_read_timeout(Some(TIMEOUT))?;
    // HTTP/1.0, so that the body ends with the connection and is never chunked.
    write!(stream, "GET {path} HTTP/1.0\r\nHost: {address}\r\nConnection: close\r\n\r\n")?;
    let mut answer = Vec::new();
    stream.read_to_end(&mut answer)?;
    let end = answer.windows(4).position(|four| four == b"\r\n\r\n").context("no end of head")?;
    let status = String::from_utf8_lossy(&answer[..end]);
    if status.split(' ').nth(1) != Some("200") {
        bail!("GET {path}: {}", status.lines().next().unwrap_or_default());
    }
    Ok(answer.split_off(end + 4))
}

/// Returns one bean of a daemon's `/jmx` by its full name.
pub fn jmx_bean(address: SocketAddrV4, name: &str) -> Result<Value> {
    let body = http_body(address, &format!("/jmx?qry={name}"))?;
    let mut answer: Value = serde_json::from_slice(&body)?;
    let bean = answer.pointer_mut("/beans/0").map(Value::take);
    bean.with_context(|| format!("no bean {name} at {address}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_escaped_backslash_is_not_a_line_feed() {
        assert_eq!(unescape(r"a\nb\\n"), "a\nb\\n");
    }
}
