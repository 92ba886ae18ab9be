//! `sshfence`: logs in to the target host and kills the process that owns the port.

mod channel;
mod check;
mod connection;
mod control_master;
mod exiting;
mod kill;
mod output;
mod place;
mod private_key;
mod probe;
mod restricted;

use std::pin::pin;
use std::time::Duration;

use channel::Channel;
use check::Check;
use connection::Connection;
use control_master::Remarks;
use probe::Probe;
use tokio::time::{Instant, timeout, timeout_at};

use super::methods::SshLogin;
use super::{CheckDepth, CheckResult, FenceTarget, Outcome};
use crate::settings::SshOptions;
pub(crate) use check::{OPTIONAL_TOOL, SKIPPED_COMMANDS};
pub(super) use control_master::ControlDir;

/// How long an existing login may keep trying to fence a host that new logins cannot reach,
/// measured from the start of fencing. An unreachable host is down, unless a firewall allows only
/// established connections.
const GRACE_PERIOD: Duration = Duration::from_secs(3);

/// The ssh error messages that indicate an unreachable host.
const UNREACHABLE: [&str; 3] = ["No route to host", "Network is unreachable", "Host is down"];

/// Further error messages for which the network or a stopped sshd may be responsible.
const NO_CONNECTION: [&str; 4] =
    ["connect to host", "Connection refused", "timed out", "no response within"];

/// The method `sshfence`.
#[derive(Clone, Copy, Debug)]
pub(super) struct SshMethod<'a> {
    pub(super) login: &'a SshLogin,
    pub(super) options: &'a SshOptions,
}

impl SshMethod<'_> {
    /// Logs in, kills the NameNode and verifies the result. Corresponds to Hadoop's
    /// `SshFenceByTcpPort.tryFence`.
    pub(super) async fn fence(self, target: &FenceTarget) -> Outcome {
        self.fence_through(self.log_in(target).await, target).await
    }

    /// Logs in. This changes nothing on the target.
    pub(super) async fn log_in(self, target: &FenceTarget) -> Login {
        Login(channel::open(self, target, Remarks::Ignored).await)
    }

    /// Like [`log_in`](Self::log_in), for a login that is kept open until a failover. Such a
    /// login also finds out whether the key has a forced command.
    pub(super) async fn log_in_ahead(self, target: &FenceTarget) -> Login {
        Login(channel::open(self, target, Remarks::Kept).await)
    }

    /// Kills the owner of the port through an existing login.
    pub(super) async fn fence_through(self, login: Login, target: &FenceTarget) -> Outcome {
        let kill = async {
            match login.0.and_then(|channel| Ok((channel, port_of(target)?))) {
                Err(why) => Outcome::NotFenced(why),
                Ok((channel, port)) => channel.kill(target, port, self.user()).await,
            }
        };
        if self.options.command_deadline.is_zero() {
            return kill.await;
        }
        // A hung command keeps its channel open. The timeout drops the login, which terminates ssh.
        let outcome = timeout(self.options.command_deadline, kill).await;
        outcome.unwrap_or_else(|_| Outcome::NotFenced(self.timeout_message(target)))
    }

    /// Fences through the existing login `ready` and a `fresh` login in parallel, because the
    /// existing connection may be dead. The first success counts.
    pub(super) async fn race(
        self,
        ready: Login,
        fresh: impl Future<Output = Login>,
        target: &FenceTarget,
    ) -> Outcome {
        let begun = Instant::now();
        let mut by_ready = pin!(self.fence_through(ready, target));
        let mut by_fresh = pin!(async {
            let login = fresh.await;
            let is_unreachable = login.is_unreachable();
            (self.fence_through(login, target).await, is_unreachable)
        });
        tokio::select! {
            outcome = &mut by_ready => match outcome {
                fenced @ Outcome::Fenced(_) => fenced,
                Outcome::NotFenced(ready) => match by_fresh.await.0 {
                    fenced @ Outcome::Fenced(_) => fenced,
                    Outcome::NotFenced(fresh) => both_failed(&ready, fresh),
                },
            },
            (outcome, is_unreachable) = &mut by_fresh => match outcome {
                fenced @ Outcome::Fenced(_) => fenced,
                // A host can refuse new logins and still serve an existing connection.
                Outcome::NotFenced(fresh) => {
                    let grace_period =
                        if is_unreachable { GRACE_PERIOD } else { self.options.connect_timeout };
                    match timeout_at(begun + grace_period, by_ready).await {
                        Ok(fenced @ Outcome::Fenced(_)) => fenced,
                        Ok(Outcome::NotFenced(ready)) => both_failed(&ready, fresh),
                        Err(_) => both_failed("no result in time, so the kill is unconfirmed", fresh),
                    }
                }
            },
        }
    }

    pub(super) async fn check(
        self,
        method: &str,
        target: &FenceTarget,
        depth: CheckDepth,
    ) -> Vec<CheckResult> {
        let mut check = Check::new(method);
        check.keys(&self.options.key_files).await;
        if !check.run_dir(&self.options.run_dir) {
            return check.rows;
        }
        match self.connect(target, Remarks::Kept).await {
            Err(why) => check.bad("login", &why, &self.login_remedy(target, &why)),
            Ok(connection) => {
                check.good("login", format!("{} accepts the key", self.place(target)));
                match connection.has_forced_command() {
                    Some(true) => check.forced_command(),
                    _ if depth == CheckDepth::Login => check.skip_commands(),
                    None => check.unwritable_log(&self.options.run_dir),
                    Some(false) => {
                        // A test must end even if fencing has no timeout.
                        let limit = match self.options.command_deadline {
                            Duration::ZERO => SshOptions::DEFAULT_COMMAND_DEADLINE,
                            limit => limit,
                        };
                        let probe = Probe::of(target, port_of(target).unwrap_or_default());
                        let checking = check.target(&connection, &probe, self.user());
                        if timeout(limit, checking).await.is_err() {
                            check.hangs(limit);
                        }
                    }
                }
                connection.close().await;
            }
        }
        check.rows
    }

    async fn connect(self, target: &FenceTarget, remarks: Remarks) -> Result<Connection, String> {
        let host = bare_host(target);
        if !is_plain_host(host) {
            return Err(format!(
                "{host:?} is not a valid host name, so no command was run; find out which client \
                 wrote the breadcrumb in ZooKeeper"
            ));
        }
        port_of(target)?;
        let connection = Connection::open(host, self.login, self.options, remarks).await;
        connection.map_err(|why| format!("cannot log in to {}: {why}", self.place(target)))
    }

    fn timeout_message(&self, target: &FenceTarget) -> String {
        format!(
            "the commands on {} did not finish within {} ms; check whether a program or a startup \
             file of the login shell hangs on that host",
            self.place(target),
            self.options.command_deadline.as_millis()
        )
    }

    fn user(&self) -> &str {
        self.login.user.as_deref().unwrap_or("the controller's user")
    }

    /// Returns a suggested fix for a failed login, including the ssh command that reproduces the
    /// failure.
    fn login_remedy(&self, target: &FenceTarget, why: &str) -> String {
        let host = &target.node.hostname;
        let port = self.login.port;
        let user = self.login.user.as_ref().map(|user| format!("{user}@")).unwrap_or_default();
        let key = self.options.key_files.first();
        let key = key.map_or_else(|| "KEY".to_owned(), |key| key.display().to_string());
        let what = if why.contains("Permission denied (") {
            format!("add the public key of {key} to authorized_keys on {host}")
        } else if why.contains("Host key verification failed") {
            format!("check whether {host} has a new host key, and update known_hosts on this host")
        } else if why.contains("Too many authentication failures") {
            format!("configure fewer keys, or raise MaxAuthTries in sshd_config on {host}")
        } else if UNREACHABLE.iter().chain(&NO_CONNECTION).any(|text| why.contains(text)) {
            format!(
                "check that {host} is up, that its sshd is listening on port {port}, and that no \
                 firewall blocks that port"
            )
        } else {
            format!("correct the reported error; if it names no cause, read sshd's log on {host}")
        };
        format!(
            "{what}. To test the login, run the following command on this host as the same user: \
             ssh -p {port} -i {key} {user}{host} true"
        )
    }

    fn place(&self, target: &FenceTarget) -> String {
        let user = self.login.user.as_ref().map(|user| format!("{user}@")).unwrap_or_default();
        format!("{user}{}:{}", target.node.hostname, self.login.port)
    }
}

/// Reports the failures of both logins, because either login may have killed the NameNode.
fn both_failed(ready: &str, fresh: String) -> Outcome {
    if ready == fresh {
        return Outcome::NotFenced(fresh);
    }
    Outcome::NotFenced(format!("{fresh}; through the login that was already open: {ready}"))
}

fn port_of(target: &FenceTarget) -> Result<u16, String> {
    let port = u16::try_from(target.node.port).ok().filter(|port| *port != 0);
    port.ok_or_else(|| format!("{} is not a valid port", target.node.port))
}

/// Returns the host without the brackets of an IPv6 address.
fn bare_host(target: &FenceTarget) -> &str {
    target.node.hostname.trim_matches(['[', ']'])
}

/// The result of logging in on the target: a connection, or the reason for the failure. Dropping it
/// closes the connection.
#[derive(Debug)]
pub(super) struct Login(Result<Box<dyn Channel>, String>);

impl Login {
    /// Whether the connection appears to be open. The target is not contacted.
    pub(super) fn is_open(&mut self) -> bool {
        self.0.as_mut().is_ok_and(|channel| channel.is_open())
    }

    /// Waits until the target responds or the connection closes.
    pub(super) async fn ping(&self) {
        if let Ok(channel) = &self.0 {
            channel.ping().await;
        }
    }

    /// Whether the target shows that the NameNode's port is free. No command runs if the key may
    /// have a forced command.
    pub(super) async fn shows_free_port(&self, target: &FenceTarget) -> bool {
        match (&self.0, port_of(target)) {
            (Ok(channel), Ok(port)) => channel.shows_free_port(target, port).await,
            _ => false,
        }
    }

    /// Whether the login failed because the host is unreachable.
    pub(super) fn is_unreachable(&self) -> bool {
        let is_unreachable = |why: &String| UNREACHABLE.iter().any(|text| why.contains(text));
        self.0.as_ref().err().is_some_and(is_unreachable)
    }
}

/// Whether a host name from the breadcrumb is safe to use in shell commands. By default every
/// ZooKeeper client can write the breadcrumb, so the name must not allow command injection.
pub(crate) fn is_plain_host(host: &str) -> bool {
    let allowed = |c: char| c.is_ascii_alphanumeric() || matches!(c, '.' | '-' | '_' | ':' | '%');
    !host.is_empty() && !host.starts_with('-') && host.chars().all(allowed)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_host_names_and_ip_addresses_are_accepted() {
        for host in ["nn01.example.com", "10.0.0.1", "fe80::1%eth0", "my_host"] {
            assert!(is_plain_host(host), "{host}");
        }
        for host in ["", "-oProxyCommand=x", "a;true", "a b", "$(x)", "a'b", "a\nb"] {
            assert!(!is_plain_host(host), "{host}");
        }
    }
}
