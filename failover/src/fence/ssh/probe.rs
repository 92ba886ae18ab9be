use std::collections::BTreeSet;
use std::iter;
use std::time::Duration;

use tokio::time::timeout;

use super::bare_host;
use super::connection::{CommandResult, Connection};
use crate::fence::FenceTarget;

/// Adds the sbin directories to the path, because some logins lack them. Hadoop does the same.
pub(super) const SBIN: &str = "PATH=$PATH:/sbin:/usr/sbin";

/// The command that lists all ports with a listener.
pub(super) const LIST: &str = "ss -ltn";

/// The command that prints the addresses of the SSH connection. They include sshd's port, which is
/// certain to be in use: by this connection, even if sshd's listener has stopped.
const VARIABLE: &str = "echo $SSH_CONNECTION";

/// The codes of socket states in `/proc/net/tcp`.
const TCP_ESTABLISHED: &str = "01";
const TCP_LISTEN: &str = "0A";

/// The timeout for a test connection. An attempt that is neither accepted nor refused proves
/// nothing.
pub(super) const CONNECT_TIMEOUT: Duration = Duration::from_secs(3);

/// How long to wait for a killed process to release its port. A large process is slow to exit.
pub(super) const EXIT_TIMEOUT: Duration = Duration::from_secs(10);
/// The interval between checks of the port.
pub(super) const CHECK_INTERVAL: Duration = Duration::from_millis(50);

/// The state of the port, according to a probe that works on the target.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Listening {
    /// The port is in use, according to the named probe.
    Yes(&'static str),
    /// The port is free, according to the named probe.
    No(&'static str),
    /// No probe works.
    Unknown(ProbeFailure),
}

/// The reason why the state of the port is unknown.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct ProbeFailure {
    /// The result of each probe that was tried.
    pub(super) why: String,
    /// Whether the login can run commands at all.
    pub(super) has_shell: bool,
}

/// The remedy for a login that runs neither the probes nor Hadoop's commands.
pub(super) const LOGIN_REMEDY: &str = "check that sshd lets the account run commands, that the \
    account's shell is not nologin, and that its password has not expired. If the login has a \
    forced command, make sure that it allows the fuser and nc commands of Hadoop's sshfence, or \
    that it runs every request with `sh -c \"$SSH_ORIGINAL_COMMAND\"`";

impl ProbeFailure {
    pub(super) fn remedy(&self) -> &'static str {
        if self.has_shell {
            "install ss on the target (iproute on RHEL, iproute2 on Debian)"
        } else {
            LOGIN_REMEDY
        }
    }
}

/// The addresses and the port to probe.
#[derive(Clone, Debug)]
pub(super) struct Probe {
    /// The addresses on which the NameNode may be listening. The first is its host name.
    pub(super) hosts: Vec<String>,
    pub(super) port: u16,
}

impl Probe {
    pub(super) fn of(target: &FenceTarget, port: u16) -> Self {
        let host = bare_host(target).to_owned();
        let ip = target.address.map(|address| address.ip().to_string()).filter(|ip| *ip != host);
        Self { hosts: iter::once(host).chain(ip).collect(), port }
    }

    /// Returns the name of the NameNode's host.
    pub(super) fn host(&self) -> &str {
        self.hosts.first().map_or("", String::as_str)
    }

    /// Whether `ss` shows a free port. Unlike [`check_port`](Self::check_port), this tries no other
    /// probe, so a login that rejects the command gets only one.
    pub(super) async fn is_free_by_ss(&self, connection: &Connection) -> bool {
        matches!(self.first_check(connection).await, Ok(Listening::No(_)))
    }

    /// Tries the probes in order until one of them gives a valid result.
    pub(super) async fn check_port(&self, connection: &Connection) -> Listening {
        let mut failed = Vec::new();
        match self.first_check(connection).await {
            Ok(listening) => return listening,
            Err(why) => failed.push(why),
        }
        let server = match connection.run(VARIABLE).await {
            CommandResult::Exited { status: 0, stdout, .. } => server_of(&stdout)
                .ok_or_else(|| "SSH_CONNECTION is not set on the target".to_owned()),
            other => Err(format!("cannot run echo on the target: {}", other.summary())),
        };
        let (address, sshd_port) = match server {
            Ok(server) => server,
            Err(why) => return Listening::Unknown(ProbeFailure { why, has_shell: false }),
        };
        let table = connection.run(&Table::Kernel.command(sshd_port)).await;
        match self.in_table(Table::Kernel, table, sshd_port) {
            Ok(listening) => return listening,
            Err(why) => failed.push(why),
        }
        for tool in [Tool::Bash, Tool::Nc] {
            match self.by_connect(connection, tool, &address, sshd_port).await {
                Ok(listening) => return listening,
                Err(why) => failed.push(why),
            }
        }
        Listening::Unknown(ProbeFailure { why: failed.join("; "), has_shell: true })
    }

    /// Runs `ss`, which works nearly everywhere, and reads sshd's port to validate its output. The
    /// two steps share one remote command, because some login shells start slowly.
    async fn first_check(&self, connection: &Connection) -> Result<Listening, String> {
        let remote = connection.run(&format!("{VARIABLE}; {SBIN} {LIST}")).await;
        let variable = match &remote {
            CommandResult::Exited { stdout, .. } => stdout.as_str(),
            _ => "",
        };
        // Nothing listens on port 0, so the probe proves nothing unless sshd's port is known.
        let sshd_port = server_of(variable).map_or(0, |(_, port)| port);
        let has_run = sshd_port != 0 && matches!(remote, CommandResult::Exited { status: 0, .. });
        match self.in_table(Table::Ss, remote, sshd_port) {
            // sshd's listener may have stopped since the login.
            Err(_) if has_run => {
                let table = connection.run(&Table::Ss.command(sshd_port)).await;
                self.in_table(Table::Ss, table, sshd_port)
            }
            result => result,
        }
    }

    /// Returns the state of the port from the complete output of [`LIST`], or `None` if the output
    /// is not conclusive. `variable` is the value of `SSH_CONNECTION`.
    pub(super) fn judge_list(&self, list: &str, variable: &str) -> Option<Listening> {
        let (_, sshd_port) = server_of(variable)?;
        let (stdout, stderr) = (list.to_owned(), String::new());
        let remote = CommandResult::Exited { status: 0, stdout, stderr };
        self.in_table(Table::Ss, remote, sshd_port).ok()
    }

    fn in_table(
        &self,
        table: Table,
        remote: CommandResult,
        sshd_port: u16,
    ) -> Result<Listening, String> {
        let name = table.name();
        let output = match remote {
            CommandResult::Exited { status: 0, stdout, .. } => stdout,
            other => return Err(format!("{name}: {}", other.summary())),
        };
        let listed = table.ports(&output);
        if listed.contains(&self.port) {
            return Ok(Listening::Yes(name));
        }
        if listed.contains(&sshd_port) || table.has_connection(&output, sshd_port) {
            return Ok(Listening::No(name));
        }
        Err(format!("{name} is unreliable: it does not list sshd's port {sshd_port}"))
    }

    async fn by_connect(
        &self,
        connection: &Connection,
        tool: Tool,
        sshd: &str,
        sshd_port: u16,
    ) -> Result<Listening, String> {
        let name = tool.name();
        match tool.connect(connection, sshd, sshd_port).await {
            Connect::Accepted => {}
            other => return Err(format!("{name}: {}", other.why(sshd, sshd_port))),
        }
        let mut unclear = None;
        let own = iter::once(sshd).filter(|own| self.hosts.iter().all(|host| host != own));
        for host in self.hosts.iter().map(String::as_str).chain(own) {
            match tool.connect(connection, host, self.port).await {
                Connect::Accepted => return Ok(Listening::Yes(name)),
                Connect::Refused => {}
                other => unclear = Some(format!("{name}: {}", other.why(host, self.port))),
            }
        }
        unclear.map_or(Ok(Listening::No(name)), Err)
    }
}

/// Returns the last two words of the line `CLIENT_IP CLIENT_PORT SERVER_IP SERVER_PORT`. The login
/// shell may print a banner before that line.
fn server_of(output: &str) -> Option<(String, u16)> {
    output.lines().rev().find_map(|line| {
        let words: Vec<&str> = line.split_whitespace().collect();
        let [_, client_port, address, port] = words.as_slice() else { return None };
        (client_port.parse::<u16>().is_ok() && super::is_plain_host(address)).then_some(())?;
        Some(((*address).to_owned(), port.parse().ok()?))
    })
}

/// A method of listing all listening ports.
#[derive(Clone, Copy, Debug)]
enum Table {
    Ss,
    Kernel,
}

impl Table {
    fn name(self) -> &'static str {
        match self {
            Self::Ss => "ss",
            Self::Kernel => "/proc/net/tcp",
        }
    }

    /// Returns the command that prints all listening sockets, and the connections to sshd. The
    /// command for the kernel's table uses only shell built-ins.
    fn command(self, sshd_port: u16) -> String {
        match self {
            Self::Ss => format!("{SBIN} {LIST} && {SBIN} ss -tn sport = :{sshd_port}"),
            Self::Kernel => format!(
                "sh -c 'for f in /proc/net/tcp /proc/net/tcp6; do [ -r $f ] || continue; \
                 while read -r l; do case \"$l\" in *\" 0A \"*|*\":{sshd_port:04X} \"*) \
                 echo \"$l\";; esac; done <$f; done'"
            ),
        }
    }

    /// Whether the table has an established connection with this local port.
    fn has_connection(self, table: &str, port: u16) -> bool {
        table.lines().any(|line| match self {
            Self::Ss => port_in_ss(line, "ESTAB") == Some(port),
            Self::Kernel => port_in_proc(line, TCP_ESTABLISHED) == Some(port),
        })
    }

    fn ports(self, table: &str) -> BTreeSet<u16> {
        match self {
            Self::Ss => of_ss(table),
            Self::Kernel => of_proc(table),
        }
    }
}

/// A program that tests a port by connecting to it.
#[derive(Clone, Copy, Debug)]
enum Tool {
    Bash,
    Nc,
}

/// The result of a connection attempt.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Connect {
    Accepted,
    Refused,
    /// The attempt proves nothing, for example because of a missing route, host name or program.
    Unclear(String),
}

impl Tool {
    fn name(self) -> &'static str {
        match self {
            Self::Bash => "bash's /dev/tcp",
            Self::Nc => "nc",
        }
    }

    fn command(self, host: &str, port: u16) -> String {
        match self {
            Self::Bash => format!("LC_ALL=C bash -c '(exec 3<>/dev/tcp/{host}/{port})'"),
            Self::Nc => format!("LC_ALL=C {SBIN} nc -vz {host} {port}"),
        }
    }

    async fn connect(self, connection: &Connection, host: &str, port: u16) -> Connect {
        let line = self.command(host, port);
        match timeout(CONNECT_TIMEOUT, connection.run(&line)).await {
            Ok(remote) => judge(&remote),
            Err(_) => Connect::Unclear("no response".to_owned()),
        }
    }
}

/// Interprets a connection attempt. Hadoop takes any failure of `nc` to mean that the port is free,
/// but only a refused connection proves that.
fn judge(remote: &CommandResult) -> Connect {
    match remote {
        CommandResult::Exited { status: 0, .. } => Connect::Accepted,
        CommandResult::Exited { status: 1, stderr, .. } if stderr.contains("refused") => {
            Connect::Refused
        }
        other => Connect::Unclear(other.summary()),
    }
}

impl Connect {
    fn why(&self, host: &str, port: u16) -> String {
        match self {
            Self::Accepted => format!("{host}:{port} accepts connections"),
            Self::Refused => format!("{host}:{port} refuses connections"),
            Self::Unclear(why) => format!("{host}:{port}: {why}"),
        }
    }
}

/// Returns the ports with a listener, from `ss -ltn`.
pub(super) fn of_ss(table: &str) -> BTreeSet<u16> {
    table.lines().filter_map(listening_port).collect()
}

/// Like [`of_ss`], but parses the listening sockets in `/proc/net/tcp` and `tcp6`.
pub(super) fn of_proc(table: &str) -> BTreeSet<u16> {
    table.lines().filter_map(|line| port_in_proc(line, TCP_LISTEN)).collect()
}

/// Returns the local port in a line of `/proc/net/tcp`, if the socket is in this state.
fn port_in_proc(line: &str, state: &str) -> Option<u16> {
    let mut words = line.split_whitespace().skip(1);
    let (_, port) = words.next()?.rsplit_once(':')?;
    words.nth(1).filter(|found| *found == state)?;
    u16::from_str_radix(port, 16).ok()
}

/// Returns the processes that listen on `port`, from `ss -ltnp`; `None` unless every listener's
/// owner is visible.
pub(super) fn owners_in_ss(table: &str, port: u16) -> Option<BTreeSet<u32>> {
    let mut owners = BTreeSet::new();
    for line in table.lines().filter(|line| listening_port(line) == Some(port)) {
        let pids = pids_of(line);
        if pids.is_empty() {
            return None;
        }
        owners.extend(pids);
    }
    (!owners.is_empty()).then_some(owners)
}

/// Returns the process ids in the output of `lsof -t` or `fuser`.
pub(super) fn owners_in_list(list: &str) -> Option<BTreeSet<u32>> {
    let pids: Result<BTreeSet<u32>, _> = list.split_whitespace().map(str::parse).collect();
    pids.ok().filter(|pids| !pids.is_empty() && !pids.contains(&0))
}

/// Returns the PIDs that `fuser` has printed. The login shell may print a banner before them.
pub(super) fn owners_in_last_line(output: &str) -> Option<BTreeSet<u32>> {
    owners_in_list(output.lines().last()?)
}

/// Returns the local port in a line of `ss`, if the line describes a listening socket.
fn listening_port(line: &str) -> Option<u16> {
    port_in_ss(line, "LISTEN")
}

fn port_in_ss(line: &str, state: &str) -> Option<u16> {
    let address = line.split_whitespace().nth(3).filter(|_| line.starts_with(state))?;
    address.rsplit_once(':')?.1.parse().ok()
}

/// Returns the process ids in `users:(("java",pid=12,fd=5),("java",pid=13,fd=5))`. The `ss` of
/// early CentOS 7 releases prints `("java",12,5)` instead.
fn pids_of(line: &str) -> BTreeSet<u32> {
    let number = |rest: &str| rest.split(|c: char| !c.is_ascii_digit()).next()?.parse().ok();
    let after_names = line.split("\",").skip(1).map(|rest| rest.trim_start_matches("pid="));
    after_names.filter_map(number).filter(|pid| *pid != 0).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn exited(status: i32, stderr: &str) -> CommandResult {
        CommandResult::Exited { status, stdout: String::new(), stderr: stderr.to_owned() }
    }

    #[test]
    fn only_a_refusal_proves_that_nothing_listens() {
        assert_eq!(judge(&exited(0, "")), Connect::Accepted);
        let refused = "nc: connect to nn01 port 8020 (tcp) failed: Connection refused";
        assert_eq!(judge(&exited(1, refused)), Connect::Refused);
        let unclear = [
            exited(1, ""),
            exited(1, "nc: getaddrinfo for host \"nn01\" port 8020: Name or service not known"),
            exited(1, "nc: connect to nn01 port 8020 (tcp) failed: No route to host"),
            exited(126, "refused"),
            CommandResult::NoSuchCommand,
            CommandResult::Lost("signal".to_owned()),
        ];
        for remote in unclear {
            assert!(matches!(judge(&remote), Connect::Unclear(_)), "{remote:?}");
        }
    }

    #[test]
    fn the_sshd_of_the_connection_is_read_from_its_variable() {
        let of = |text: &str| server_of(text).map(|(address, port)| format!("{address} {port}"));
        assert_eq!(of("10.0.0.9 50000 10.0.0.1 22\n").as_deref(), Some("10.0.0.1 22"));
        assert_eq!(of("::1 50000 ::1 22").as_deref(), Some("::1 22"));
        for junk in ["", "\n", "a b c", "a 1 $(true) 22", "a 1 c 70000", "For help call 4711"] {
            assert_eq!(of(junk), None, "{junk}");
        }
    }

    const SS: &str = "\
State  Recv-Q Send-Q Local Address:Port  Peer Address:Port Process
LISTEN 0      128          0.0.0.0:22         0.0.0.0:*     users:((\"sshd\",pid=7,fd=3))
LISTEN 0      128      127.0.0.1%lo:8020      0.0.0.0:*     users:((\"java\",pid=12,fd=5),(\"java\",pid=13,fd=5))
LISTEN 0      50                  *:9870            *:*
LISTEN 0      50             [::1]:8020          [::]:*     users:((\"java\",pid=12,fd=6))
";

    const PROC: &str = "  \
   0: 0100007F:1F54 00000000:0000 0A 00000000:00000000 00:00000000 00000000     0        0 624 1
   1: 020200C0:DC9C 507100CB:01BB 01 00000000:00000000 00:00000000 00000000     0        0 584 1
   2: 00000000000000000000000001000000:0016 00000000000000000000000000000000:0000 0A 00000000:0
";

    #[test]
    fn listening_ports_are_read_and_nothing_else() {
        assert_eq!(of_ss(SS), BTreeSet::from([22, 8020, 9870]));
        assert_eq!(of_proc(PROC), BTreeSet::from([22, 8020]));
        for junk in ["", "LISTEN", "LISTEN a b c d", "a b 0A", ": : :", "bash: ss: not found"] {
            assert!(of_ss(junk).is_empty() && of_proc(junk).is_empty(), "{junk}");
        }
    }

    #[test]
    fn only_the_local_port_of_a_connection_validates_a_table() {
        let ss = "ESTAB 0 0 10.0.0.1:56476 10.0.0.2:443";
        for (table, text) in [(Table::Ss, ss), (Table::Kernel, PROC)] {
            assert!(table.has_connection(text, 56476) && !table.has_connection(text, 443));
        }
    }

    #[test]
    fn owners_count_only_if_all_are_visible() {
        assert_eq!(owners_in_ss(SS, 8020), Some(BTreeSet::from([12, 13])));
        assert_eq!(owners_in_ss(SS, 9870), None);
        assert_eq!(owners_in_ss(SS, 1), None);
        assert_eq!(owners_in_list("12\n13\n"), Some(BTreeSet::from([12, 13])));
        for junk in ["", "12 x", "-1", "0"] {
            assert_eq!(owners_in_list(junk), None, "{junk}");
        }
    }

    #[test]
    fn the_output_of_iproute_3_10_is_understood() {
        let table = "LISTEN 0 128 *:22 *:*\nLISTEN 0 128 :::8020 :::* users:((\"java\",12,5))\n";
        assert_eq!(of_ss(table), BTreeSet::from([22, 8020]));
        assert_eq!(owners_in_ss(table, 8020), Some(BTreeSet::from([12])));
    }
}
