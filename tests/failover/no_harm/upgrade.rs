//! A rolling upgrade of the controllers from the latest release, and back.

use std::fs;
use std::path::Path;

use anyhow::{Result, ensure};
use rustix::process::Signal;
use system_tests::cluster::UserProcess;
use system_tests::compare::Testbed;
use system_tests::hadoop::Site;
use system_tests::process::{built_binary, released_binary, wait_until};
use test_support::fault::Fault::Partitioned;
use test_support::fault::Packets::Dropped;
use test_support::fault::Role::{Active, Standby};
use test_support::fault::{Peers, Role};

use super::fixture::{WAIT_TIMEOUT, ensure_logged, idle, on_testbed};

#[test]
fn controllers_are_upgraded_and_downgraded_without_a_failover() {
    let released = released_binary("zkfc-rs").unwrap();
    on_testbed("upgrade", &Site::new(), |testbed| {
        let current = built_binary("zkfc-rs")?;
        let active = testbed.host(Active);
        for (role, binary) in [
            (Standby, &released),
            (Active, &released),
            (Active, &current),
            (Standby, &current),
            (Active, &released),
        ] {
            reload(testbed, role, binary)?;
            ensure!(testbed.hosts.settled()? == Some(active), "{role:?} with {}", binary.display());
        }
        // The current standby relies on a lease record of the release.
        testbed.hosts.await_logged(active, "self-fencing is enabled")?;
        let outcome =
            testbed.run(&idle(&[Partitioned(Active, Peers::All, Dropped).during(0..20)]))?;
        ensure!(outcome.stale_reads == 0 && outcome.failovers == 1, "{outcome}");
        ensure_logged(&outcome, "using self-fencing", true)
    });
}

/// Does what `systemctl reload` does after a package was replaced.
fn reload(testbed: &mut Testbed, role: Role, binary: &Path) -> Result<()> {
    let (host, hosts) = (testbed.host(role), &mut testbed.hosts);
    hosts.signal(host, UserProcess::Controller, Signal::USR2)?;
    wait_until("the controller to exit", WAIT_TIMEOUT, || {
        Ok((!hosts.is_running(host, UserProcess::Controller)?).then_some(()))
    })?;
    let log = hosts.lab.host(host)?.log("zkfc");
    fs::rename(&log, log.with_extension("before.log"))?;
    hosts.start_controller_binary(host, binary)?;
    match role {
        Active => {
            // The rest of this message differs between the versions.
            hosts.await_logged(host, "took over the lock")?;
            hosts.await_logged(host, "the NameNode is active")
        }
        Standby | Role::Third => hosts.await_logged(host, "another node holds the lock"),
    }
}
