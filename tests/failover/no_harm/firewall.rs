//! A firewall that rejects connections only briefly must not get a healthy NameNode killed.

use std::time::Duration;

use anyhow::ensure;
use system_tests::cluster::UserProcess;
use system_tests::hadoop::Site;
use system_tests::lab::PacketFilter;
use system_tests::process::wait_until;
use test_support::fault::Role::{Active, Standby};

use super::fixture::on_testbed;

const RPC_PORT: Option<u16> = Some(8020);
/// Longer than `sshfence` takes, and shorter than the pause before the retry.
const KILL_TIMEOUT: Duration = Duration::from_secs(2);

#[test]
fn a_namenode_steps_down_if_a_firewall_opens_before_hadoops_retry() {
    // With the default of 1 s, a busy machine could not remove the rules before the retry.
    let mut site = Site::new();
    site.set("ipc.client.connect.retry.interval", 8000);
    on_testbed("firewall", &site, |testbed| {
        testbed.recover()?;
        let (active, standby) = (testbed.host(Active), testbed.host(Standby));
        let hosts = &mut testbed.hosts;
        let (old, new) = (hosts.lab.host(active)?, hosts.lab.host(standby)?);
        let mut filter = PacketFilter::default();
        filter.reject_packets(new, old, RPC_PORT)?;
        // This rule fails the health check, which starts the failover.
        filter.reject_packets(old, old, RPC_PORT)?;
        hosts.await_logged(standby, "ms): nn01:8020: cannot connect")?;
        // The kill would follow the rejection at once.
        let is_killed = || Ok((!hosts.is_running(active, UserProcess::NameNode)?).then_some(()));
        ensure!(wait_until("a kill", KILL_TIMEOUT, is_killed).is_err(), "there was no retry");
        filter.remove()?;
        hosts.await_logged(standby, "failover from nsd1907/nn1 to nsd1907/nn2 done in ")?;
        ensure!(hosts.is_running(active, UserProcess::NameNode)?, "the NameNode was killed");
        Ok(())
    });
}
