//! The `zkfc-rs` process: startup failures, shutdown, and systemd notifications (`sd_notify(3)`,
//! `WatchdogSec`).

use std::io::ErrorKind;
use std::net::{SocketAddr, TcpStream};
use std::os::unix::net::UnixDatagram;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use failover::namenode::CallOptions;
use failover::rpc::PeerController;
use hadoop_health::model::ControllerReport;
use hadoop_ipc::client::Target;
use rustix::process::{Pid, Signal, kill_process};
use serde_json::Value;
use system_tests::hadoop::http_body;
use system_tests::process::{PortLease, wait_until};
use system_tests::zookeeper::Chroot;
use tempfile::TempDir;
use test_support::namenode::{Answer, FakeNameNode};
use test_support::proxy::Proxy;

use crate::fixture::{EVENT_TIMEOUT, lock, settings, with_server};
use crate::secrets::report;
use crate::zkfc::Zkfc;

/// Hadoop's stop scripts send SIGKILL after this time.
const STOP_TIMEOUT: Duration = Duration::from_secs(5);

/// The controller of a NameNode that does not run, with an RPC port of its own.
struct LoneController {
    controller: Zkfc,
    port: PortLease,
}

impl LoneController {
    async fn formatted(server: &Chroot, methods: &str) -> Result<Self> {
        let lonely = Self::new(server, methods)?;
        lonely.controller.stderr(0, &["-formatZK"], "").await?;
        Ok(lonely)
    }

    fn new(server: &Chroot, methods: &str) -> Result<Self> {
        let port = PortLease::take()?;
        let keys = [
            ("dfs.namenode.rpc-address.nsd1907.nn1", "127.0.0.1:20101"),
            ("dfs.ha.zkfc.port", &port.address().port().to_string()),
            ("dfs.ha.fencing.methods", methods),
        ];
        Ok(Self { controller: Zkfc::of_nn1(server.address(), &keys)?, port })
    }

    fn start(&self) -> Result<Running> {
        self.start_into(Stdio::null())
    }

    fn start_into(&self, log: Stdio) -> Result<Running> {
        let mut command = self.controller.command(&[])?;
        let child = command.stdin(Stdio::null()).stderr(log).spawn()?;
        let address = self.port.address();
        let running = Running(child);
        wait_until("the RPC port is open", EVENT_TIMEOUT, || Ok(TcpStream::connect(address).ok()))?;
        Ok(running)
    }
}

/// A controller process that is killed when dropped.
struct Running(Child);

impl Running {
    fn signal(&self, signal: Signal) -> Result<()> {
        Ok(kill_process(Pid::from_child(&self.0), signal)?)
    }

    fn stop(mut self, signal: Signal) -> Result<(Option<i32>, Duration)> {
        let begun = Instant::now();
        self.signal(signal)?;
        Ok((self.0.wait()?.code(), begun.elapsed()))
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

#[test]
fn fc_052_without_a_fencing_method_the_controller_exits_with_4() {
    with_server("failover-daemon-fencer", async |server| {
        for methods in ["", "sshfence()", "SshFence", "org.example.Fencer\nshell(true)"] {
            let lonely = LoneController::new(&server, methods)?;
            lonely.controller.stderr(0, &["-formatZK", "-force"], "").await?;
            let text = lonely.controller.stderr(4, &[], "").await?;
            ensure!(text.contains("dfs.ha.fencing.methods"), "{text}");
        }
        Ok(())
    });
}

#[test]
fn fc_093_a_method_that_cannot_run_is_reported_and_the_controller_starts() {
    with_server("failover-daemon-class", async |server| {
        for methods in ["# later", "org.example.Fencer", "powershell(x)", "sshfence(u:65536)"] {
            let lonely = LoneController::new(&server, methods)?;
            lonely.controller.stderr(0, &["-formatZK", "-force"], "").await?;
            let log = tempfile::NamedTempFile::new()?;
            let _running = tokio::task::block_in_place(|| lonely.start_into(log.reopen()?.into()))?;
            wait_until("the warning", EVENT_TIMEOUT, || {
                Ok(std::fs::read_to_string(log.path())?.contains("will always fail").then_some(()))
            })?;
        }
        Ok(())
    });
}

/// Hadoop's ZKFC also logs in to Kerberos at this point.
#[test]
fn fc_088_a_controller_that_cannot_log_in_to_kerberos_does_not_start() {
    with_server("failover-daemon-kerberos", async |server| {
        let mut lonely = LoneController::formatted(&server, "shell(true)").await?;
        lonely.controller.set("dfs.namenode.kerberos.principal", "nn/_HOST@HADOOP.TEST")?;
        lonely.controller.set("dfs.namenode.keytab.file", "/no/such.keytab")?;
        for (value, says) in [("kerberos", "/no/such.keytab"), ("kerbros", "simple or kerberos")] {
            lonely.controller.set("hadoop.security.authentication", value)?;
            for arguments in [&[][..], &["-formatZK", "-force"]] {
                let text = lonely.controller.stderr(1, arguments, "").await?;
                ensure!(text.contains(says), "{text}");
            }
        }
        Ok(())
    });
}

#[test]
fn fc_053_a_second_controller_of_the_namenode_never_joins() {
    with_server("failover-daemon-port", async |server| {
        let lonely = LoneController::formatted(&server, "shell(true)").await?;
        let _first = tokio::task::block_in_place(|| lonely.start())?;
        let text = lonely.controller.stderr(1, &[], "").await?;
        let line = text.lines().next().context("it says nothing")?;
        for words in ["cannot listen on", "zkfc-rs (process ", "dfs.ha.zkfc.port is set by /"] {
            ensure!(line.contains(words), "no {words:?} in the first line: {text}");
        }
        let session = lock(&settings(server.address()))?.open().await?;
        ensure!(session.stat_lock().await?.is_none(), "a node joined the election");
        Ok(())
    });
}

#[test]
fn fc_055_signals_cause_a_prompt_exit_with_hadoops_status() {
    with_server("failover-daemon-signals", async |server| {
        let lonely = LoneController::formatted(&server, "shell(true)").await?;
        for (signal, status) in [(Signal::TERM, 143), (Signal::INT, 130), (Signal::HUP, 129)] {
            let ended = tokio::task::block_in_place(|| lonely.start()?.stop(signal));
            let (code, took) = ended.context("start or stop")?;
            ensure!(code == Some(status), "{signal:?}: {code:?}");
            ensure!(took < STOP_TIMEOUT / 2, "{signal:?}: {took:?}");
        }
        Ok(())
    });
}

#[test]
fn a_missing_run_directory_is_reported_at_start() {
    with_server("failover-daemon-run-dir", async |server| {
        let mut lonely = LoneController::formatted(&server, "sshfence").await?;
        lonely.controller.set("dfs.ha.zkfc.rs.run-dir", "/no/such/directory")?;
        let log = tempfile::NamedTempFile::new()?;
        let running = tokio::task::block_in_place(|| lonely.start_into(log.reopen()?.into()))?;
        running.stop(Signal::TERM)?;
        let text = std::fs::read_to_string(log.path())?;
        for words in ["sshfence will always fail", "dfs.ha.zkfc.rs.run-dir", "/no/such/directory"] {
            ensure!(text.contains(words), "{text}");
        }
        Ok(())
    });
}

#[test]
fn a_blocked_group_of_an_unsupported_mapping_closes_the_port() {
    with_server("failover-daemon-closed-port", async |server| {
        for (protocol, is_closed) in [("zkfc", true), ("qjournal.service", false)] {
            let mut lonely = LoneController::new(&server, "shell(true)")?;
            lonely.controller.stderr(0, &["-formatZK", "-force"], "").await?;
            lonely.controller.set("hadoop.security.authorization", true)?;
            lonely.controller.set("hadoop.security.group.mapping", "org.example.Ldap")?;
            lonely.controller.set(&format!("security.{protocol}.protocol.acl.blocked"), "a b")?;
            lonely.controller.set("dfs.cluster.administrators", "ann")?;
            let running = tokio::task::block_in_place(|| lonely.start())?;
            let address = lonely.port.address();
            let target = Target::new(address.ip().to_string(), address.port());
            let peer = PeerController::new(target, &CallOptions::new(Some("ann".to_owned())));
            let response = format!("{:?}", peer.cede_active(0, STOP_TIMEOUT).await);
            let expected = if is_closed { "refuses all callers" } else { "Ok(" };
            ensure!(response.contains(expected), "{protocol}: {response}");
            running.stop(Signal::TERM)?;
        }
        Ok(())
    });
}

#[test]
fn a_local_group_admits_no_caller_under_an_unsupported_mapping() {
    with_server("failover-daemon-local-groups", async |server| {
        let (acl, admins) = ("security.zkfc.protocol.acl", "dfs.cluster.administrators");
        for (restricted, open, refusal) in
            [(acl, admins, "not authorized"), (admins, acl, "Not listed")]
        {
            let mut lonely = LoneController::new(&server, "shell(true)")?;
            lonely.controller.stderr(0, &["-formatZK", "-force"], "").await?;
            lonely.controller.set("hadoop.security.authorization", true)?;
            lonely.controller.set("hadoop.security.group.mapping", "org.example.Ldap")?;
            lonely.controller.set("hadoop.user.group.static.mapping.overrides", "bob=daemon")?;
            lonely.controller.set(restricted, "ann daemon,root")?;
            lonely.controller.set(open, "*")?;
            let running = tokio::task::block_in_place(|| lonely.start())?;
            let address = lonely.port.address();
            for (user, expected) in [("daemon", refusal), ("ann", "Ok("), ("bob", "Ok(")] {
                let target = Target::new(address.ip().to_string(), address.port());
                let peer = PeerController::new(target, &CallOptions::new(Some(user.to_owned())));
                let response = format!("{:?}", peer.cede_active(0, STOP_TIMEOUT).await);
                ensure!(response.contains(expected), "{restricted}, {user}: {response}");
            }
            running.stop(Signal::TERM)?;
        }
        Ok(())
    });
}

#[test]
fn fc_110_allowed_and_refused_callers_are_logged() {
    with_server("failover-daemon-audit", async |server| {
        let mut lonely = LoneController::formatted(&server, "shell(true)").await?;
        lonely.controller.set("hadoop.security.authorization", true)?;
        lonely.controller.set("security.zkfc.protocol.acl", "ann,bob")?;
        lonely.controller.set("dfs.cluster.administrators", "ann")?;
        let log = tempfile::NamedTempFile::new()?;
        let running = tokio::task::block_in_place(|| lonely.start_into(log.reopen()?.into()))?;
        let address = lonely.port.address();
        for user in ["ann", "bob", "eve"] {
            let target = Target::new(address.ip().to_string(), address.port());
            let peer = PeerController::new(target, &CallOptions::new(Some(user.to_owned())));
            let answer = peer.cede_active(0, STOP_TIMEOUT).await;
            ensure!(answer.is_ok() == (user == "ann"), "{user}: {answer:?}");
        }
        running.stop(Signal::TERM)?;
        let text = std::fs::read_to_string(log.path())?;
        let lines = |words: &[&str]| {
            text.lines().filter(|line| words.iter().all(|word| line.contains(word))).count()
        };
        let peer = ["peer=127.0.0.1", "protocol=\"org.apache.hadoop.ha.ZKFCProtocol\""];
        for (verdict, user) in [("successful", "ann"), ("successful", "bob"), ("failed", "eve")] {
            let decision = format!("authorization {verdict}");
            let who = format!("user=\"{user}\"");
            let found = lines(&[&decision, &who, peer[0], peer[1]]);
            ensure!(found == 1, "{found} lines on {user}: {text}");
        }
        ensure!(lines(&[" Allowed RPC access from ann (auth:SIMPLE) at 127.0.0.1"]) == 1, "{text}");
        let refused = " Disallowed RPC access from bob (auth:SIMPLE) at 127.0.0.1. Not listed in";
        ensure!(lines(&[refused]) == 1 && lines(&["RPC access from eve"]) == 0, "{text}");
        Ok(())
    });
}

#[test]
fn fc_109_http_endpoints_are_served_at_the_configured_address() {
    with_server("failover-daemon-pages", async |server| {
        let mut lonely = LoneController::formatted(&server, "shell(true)").await?;
        let web = PortLease::take()?;
        lonely.controller.set("dfs.ha.zkfc.rs.http-address", web.address())?;
        tokio::task::block_in_place(|| {
            let _running = lonely.start()?;
            // The HTTP port opens after the RPC port.
            let live = wait_until("the pages", EVENT_TIMEOUT, || {
                Ok(http_body(web.address(), "/live").ok())
            })?;
            ensure!(live == b"ok");
            wait_until("a session", EVENT_TIMEOUT, || {
                let metrics = String::from_utf8(http_body(web.address(), "/metrics")?)?;
                Ok(metrics.contains("zkfc_session_connected 1\n").then_some(()))
            })?;
            let status = http_body(web.address(), "/status")?;
            let status: Value = serde_json::from_slice(&status)?;
            ensure!(status["namenode"] == "nsd1907/nn1", "{status}");
            ensure!(status["in_election"] == false, "{status}");
            let unready = http_body(web.address(), "/ready").err().context("ready alone")?;
            ensure!(unready.to_string().contains("503"), "{unready}");
            Ok(())
        })
    });
}

/// A controller opens a new session each time it joins the election. Until that attempt has failed,
/// nothing shows that ZooKeeper is unreachable.
#[test]
fn zookeeper_is_reported_unreachable_only_after_a_failed_attempt_to_connect() {
    with_server("failover-daemon-connecting", async |server| {
        let mut lonely = LoneController::formatted(&server, "shell(true)").await?;
        let quorum = server.address();
        let (address, chroot) = quorum.split_once('/').context("no chroot")?;
        let proxy = Proxy::start(address.parse::<SocketAddr>()?)?;
        let namenode = FakeNameNode::standby().await;
        let unhealthy = "org.apache.hadoop.ha.HealthCheckFailedException";
        namenode.answer(Answer::FailExceptStatus(unhealthy, "no resources"));
        lonely.controller.set("dfs.namenode.rpc-address.nsd1907.nn1", namenode.address)?;
        lonely.controller.set("ha.zookeeper.quorum", format!("{}/{chroot}", proxy.address()))?;
        lonely.controller.set("ha.zookeeper.session-timeout.ms", 10_000)?;
        let await_faults = |what: &str, is_awaited: fn(&Value) -> bool| {
            wait_until(what, EVENT_TIMEOUT, || {
                let json = report(lonely.port.address(), "hdfs", ControllerReport::METHOD)?;
                let faults = serde_json::from_str::<Value>(&json)?["host_faults"].take();
                Ok(is_awaited(&faults).then_some(faults))
            })
        };
        tokio::task::block_in_place(|| {
            let _running = lonely.start()?;
            await_faults("a failed health check", |one| is_absent(one, "health checks fail"))?;
            proxy.pause();
            namenode.answer(Answer::Normal);
            let faults = await_faults("an attempt to join", |one| {
                one["lacks_zookeeper"] == true || is_absent(one, "it is connecting to ZooKeeper")
            })?;
            ensure!(faults["lacks_zookeeper"] == false, "{faults}");
            await_faults("the failure", |one| one["lacks_zookeeper"] == true)?;
            proxy.resume();
            await_faults("a session", |one| {
                one["lacks_zookeeper"] == false && one["absence"].is_null()
            })?;
            Ok(())
        })
    });
}

fn is_absent(faults: &Value, reason: &str) -> bool {
    faults["absence"].as_str().is_some_and(|absence| absence.contains(reason))
}

#[test]
fn the_daemon_logs_json_if_configured() {
    with_server("failover-daemon-json", async |server| {
        let lonely = LoneController::new(&server, "")?;
        let mut command: Command = lonely.controller.command(&[])?;
        command.env("ZKFC_RS_LOG_FORMAT", "json").stdin(Stdio::null());
        let output = tokio::task::block_in_place(|| command.output())?;
        ensure!(output.status.code() == Some(3), "{}", output.status);
        let text = String::from_utf8(output.stderr)?;
        for line in text.lines() {
            let event: Value = serde_json::from_str(line).context(line.to_owned())?;
            ensure!(event["message"].is_string() && event["level"].is_string(), "{line}");
        }
        ensure!(text.contains("-formatZK"), "{text}");
        Ok(())
    });
}

/// `WatchdogSec`. A ping is due every quarter of it.
const WATCHDOG: Duration = Duration::from_secs(1);

/// A controller with the socket on which it notifies its supervisor.
struct Supervised {
    running: Running,
    socket: UnixDatagram,
    _folder: TempDir,
}

impl Supervised {
    fn start(controller: &Zkfc) -> Result<Self> {
        let folder = tempfile::tempdir()?;
        let path = folder.path().join("notify");
        let socket = UnixDatagram::bind(&path)?;
        let mut command = controller.command(&[])?;
        command.env("NOTIFY_SOCKET", &path);
        command.env("WATCHDOG_USEC", WATCHDOG.as_micros().to_string());
        let child = command.stdin(Stdio::null()).stderr(Stdio::null()).spawn()?;
        let supervised = Self { running: Running(child), socket, _folder: folder };
        supervised.await_message("READY=1")?;
        Ok(supervised)
    }

    /// Returns the next message, if there is one in time.
    fn receive_within(&self, limit: Duration) -> Result<Option<String>> {
        self.socket.set_read_timeout(Some(limit))?;
        let mut message = [0; 64];
        loop {
            return match self.socket.recv(&mut message) {
                Ok(length) => Ok(Some(String::from_utf8(message[..length].to_vec())?)),
                Err(error) if error.kind() == ErrorKind::WouldBlock => Ok(None),
                // The exit of another test's child process interrupts the call.
                Err(error) if error.kind() == ErrorKind::Interrupted => continue,
                Err(error) => Err(error.into()),
            };
        }
    }

    fn await_message(&self, expected: &str) -> Result<()> {
        while self.receive_within(EVENT_TIMEOUT)?.context(expected.to_owned())? != expected {}
        Ok(())
    }

    fn expect_pings(&self, count: usize) -> Result<()> {
        for _ in 0..count {
            let heard = self.receive_within(WATCHDOG)?;
            ensure!(heard.as_deref() == Some("WATCHDOG=1"), "{heard:?}");
        }
        Ok(())
    }
}

#[test]
fn the_daemon_notifies_systemd_while_running_and_when_stopping() {
    with_server("failover-supervised", async |server| {
        let lonely = LoneController::formatted(&server, "shell(true)").await?;
        tokio::task::block_in_place(|| {
            let supervised = Supervised::start(&lonely.controller)?;
            supervised.expect_pings(8)?;
            supervised.running.signal(Signal::STOP)?;
            while supervised.receive_within(WATCHDOG)?.is_some() {}
            supervised.running.signal(Signal::CONT)?;
            supervised.expect_pings(2)?;
            supervised.running.signal(Signal::TERM)?;
            supervised.await_message("STOPPING=1")
        })
    });
}
