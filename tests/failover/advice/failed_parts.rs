//! A part of a controller fails to start, and the controller continues without it.

use std::fs;
use std::net::{Ipv4Addr, SocketAddrV4};
use std::os::unix::fs::PermissionsExt;

use anyhow::{Context, Result, ensure};
use system_tests::cluster::{QUORUM, UserProcess};
use system_tests::hadoop::http_body;
use system_tests::process::{WorkDir, wait_until};

use super::console::{Console, WAIT_TIMEOUT};

const SELF_FENCING: &str = "dfs.ha.zkfc.rs.self-fencing";

/// Reloads a controller through a shell command, in which `"$@"` is the usual command line.
fn reload(console: &mut Console, host: &str, command: &str) -> Result<()> {
    let wrapper = console.hosts.lab.host(host)?.add_wrapper("fault")?;
    fs::write(&wrapper, format!("#!/bin/sh\nexec {command}\n"))?;
    fs::set_permissions(&wrapper, fs::Permissions::from_mode(0o755))?;
    console.run(host, "systemctl reload zkfc-rs")?;
    Ok(fs::remove_dir_all(wrapper.parent().context("the wrapper has no directory")?)?)
}

fn with_timer_error(error: &str) -> String {
    format!(
        "strace -D -f --seccomp-bpf -o /dev/null -e trace=timerfd_create \
         -e inject=timerfd_create:error={error} \"$@\""
    )
}

/// Waits until `status`, `doctor` and the metric that the alert quotes name a part and its cause.
fn await_failure(console: &Console, namenode: &str, part: &str, cause: &str) -> Result<()> {
    let subject = format!("controller for {namenode}, {part} is not working");
    console.repeat("client", &format!("zkfc-rs status | grep '{subject}.*{cause}'"))?;
    println!("{}", console.shell("client", "! zkfc-rs status")?);
    let doctor = console.hosts.tool_output("client", "zkfc-rs", &["doctor", "--json"])?;
    ensure!(
        doctor.contains(cause) && !doctor.contains("on all NameNode hosts, which risks"),
        "{doctor}"
    );
    let page = SocketAddrV4::new(Ipv4Addr::LOCALHOST, 8029);
    let is_alert = |line: &str| {
        ["zkfc_verdict{", "\"warning\"", &subject, cause].iter().all(|text| line.contains(text))
    };
    wait_until("the metric of the alert", WAIT_TIMEOUT, || {
        let metrics = console.hosts.lab.host("nn01")?.inside(|| http_body(page, "/metrics"))?;
        Ok(String::from_utf8(metrics)?.lines().any(is_alert).then_some(()))
    })
}

#[test]
#[ignore = "slow: see tests/release-steps.txt"]
fn a_failed_part_of_a_controller_is_named_with_its_cause() {
    WorkDir::run("failover.advice.failed_parts", |root| {
        let console = &mut Console::create(root)?;
        console.set_up(&QUORUM)?;
        for (host, namenode) in [("nn02", "nn2"), ("nn01", "nn1")] {
            reload(console, host, &with_timer_error("EMFILE"))?;
            await_failure(console, namenode, "self-fencing", "Too many open files")?;
            // Linux 3.10 refuses only the first timer, which uses the boot-time clock.
            reload(console, host, &with_timer_error("EINVAL:when=1"))?;
        }
        console.await_prediction("'s host", "ok")?;
        console.repeat("client", "zkfc-rs status")?;

        // A new watchdog reads the site files again, and finds a value that prevents its start.
        let controller = console.hosts.pid("nn01", UserProcess::Controller)?;
        let controller = controller.context("the controller has exited")?;
        console.set(SELF_FENCING, "false")?;
        let find = format!("pgrep -P {controller} -f ^hdfs-lease-watchdog");
        console.shell("nn01", &format!("kill -KILL $({find})"))?;
        await_failure(console, "nn1", "the lease watchdog", "disabled in the site files")?;
        console.set(SELF_FENCING, "true")?;
        console.repeat("client", "! zkfc-rs status | grep watchdog")?;

        let blind = "setpriv --regid 4711 --clear-groups --bounding-set -sys_ptrace \"$@\"";
        reload(console, "nn01", blind)?;
        await_failure(console, "nn1", "self-fencing", "cannot see the NameNode")?;
        console.run("nn01", "systemctl reload zkfc-rs")?;

        for (setting, part, cause) in [
            ("http-address=0.0.0.0:22", "the HTTP server", "cannot listen on"),
            ("fencing.test-interval=often", "the periodic fencing test", "often"),
        ] {
            reload(console, "nn02", &format!("\"$@\" -Ddfs.ha.zkfc.rs.{setting}"))?;
            await_failure(console, "nn2", part, cause)?;
        }
        let off = format!("\"$@\" -D{SELF_FENCING}=false -Ddfs.ha.zkfc.rs.http-address=off");
        reload(console, "nn02", &off)?;
        console.repeat("client", "zkfc-rs status")
    });
}
