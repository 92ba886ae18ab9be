//! A standby relies on a lease only if the site has opted in, and only a quorum renews the lease.

use std::fs;
use std::net::{Ipv4Addr, SocketAddrV4};
use std::time::Instant;

use anyhow::{Context, Result, ensure};
use rustix::process::Signal;
use system_tests::cluster::{QUORUM, UserHosts, UserProcess};
use system_tests::compare::{Daemons, Testbed};
use system_tests::hadoop::FailoverControllerKind::Rust;
use system_tests::hadoop::Site;
use system_tests::lab::PacketFilter;
use system_tests::process::{WorkDir, wait_until};
use system_tests::zookeeper::four_letter_word;
use test_support::fault::Fault::Partitioned;
use test_support::fault::Packets::Rejected;
use test_support::fault::Peers;
use test_support::fault::Role::Active;
use test_support::schedule::Schedule;

use super::fixture::{WAIT_TIMEOUT, ensure_logged, ensure_unharmed, idle};

/// The controller and any watchdog die during a partition, as they do when their container exits.
#[test]
fn by_default_no_standby_trusts_a_lease() {
    WorkDir::run("failover.no_harm.no_lease", |root| {
        let schedule: Schedule = "idle; no lease; Partitioned(Active, All, Dropped) 6..32; \
                                  ControllerDown(Active, Crash) 7..32"
            .parse()
            .map_err(anyhow::Error::msg)?;
        let mut testbed = Testbed::start_for(root, Daemons::Ours, &schedule)?;
        let doctor = testbed.hosts.tool_output("client", "zkfc-rs", &["doctor", "--json"])?;
        // ZooKeeper logs the end of a tool's session as a transaction, so the quiet period may begin late.
        let mut last = (String::new(), Instant::now());
        wait_until("15 s without a write to ZooKeeper", WAIT_TIMEOUT, || {
            let transaction = read_last_transaction(&testbed.hosts)?;
            if transaction != last.0 {
                last = (transaction, Instant::now());
            }
            Ok((last.1.elapsed().as_secs() >= 15).then_some(()))
        })?;
        let mut has_watchdog = false;
        let outcome = testbed.run_observed(&schedule, |testbed, _| {
            has_watchdog |= testbed.signal_watchdog(Active, Signal::KILL).is_ok();
            Ok(())
        })?;
        ensure_unharmed(&schedule, &outcome)?;
        ensure!(!has_watchdog);
        ensure_logged(&outcome, "self-fencing is disabled", true)?;
        for text in ["no standby would take over", "power fencing script", "self-fencing=true"] {
            ensure!(doctor.contains(text), "{doctor}");
        }
        Ok(())
    });
}

fn query_zookeeper(hosts: &UserHosts, host: &str, word: &str) -> Result<String> {
    let address = SocketAddrV4::new(Ipv4Addr::LOCALHOST, 2181);
    hosts.lab.host(host)?.inside(|| four_letter_word(address, word))
}

fn read_last_transaction(hosts: &UserHosts) -> Result<String> {
    let state = query_zookeeper(hosts, "node1", "srvr")?;
    Ok(state.lines().find(|line| line.starts_with("Zxid")).context("no zxid")?.to_owned())
}

/// The followers elect a new leader at once, whereas the old leader responds to `sync` for up to
/// five ticks (ZOOKEEPER-1675).
#[test]
fn a_deposed_zookeeper_leader_does_not_renew_the_lease() {
    WorkDir::run("failover.no_harm.deposed_leader", |root| {
        let mut site = Site::with_self_fencing();
        site.set("ha.zookeeper.session-timeout.ms", 5000);
        let mut hosts = UserHosts::builder(root).with_default_ticks().set_all(&site).build()?;
        make_nn01_the_leader(&mut hosts)?;
        hosts.bring_up()?;
        hosts.kill_controller("nn01")?;
        hosts.start_controller_with("nn01", Rust, &["-Dha.zookeeper.quorum=nn01:2181".into()])?;
        hosts.await_logged("nn01", "took over the lock")?;
        let mut testbed = Testbed::adopt(hosts);
        testbed.recover()?;
        let znodes = testbed.hosts.look_at_znodes()?;
        wait_until("the record", WAIT_TIMEOUT, || Ok(znodes.has_lease_record()?.then_some(())))?;
        ensure!(testbed.host(Active) == "nn01");

        let mut filter = PacketFilter::default();
        let lab = &testbed.hosts.lab;
        for other in QUORUM {
            filter.reject_and_hide_resets(lab.host(other)?, lab.host("nn01")?)?;
        }
        let schedule = idle(&[Partitioned(Active, Peers::NameNodeHosts, Rejected).during(0..60)]);
        let outcome = testbed.run_until_takeover(&schedule, |_| Ok(()))?;
        println!("{outcome}; the standby served after {:?}", outcome.failover_at);
        ensure!(outcome.stale_reads == 0, "{outcome}\n{}", outcome.controller_logs);
        ensure_logged(&outcome, "using self-fencing", true)
    });
}

/// Gives the observer on nn01 a vote. It has the highest ID, so it wins an election that needs it.
fn make_nn01_the_leader(hosts: &mut UserHosts) -> Result<()> {
    for name in QUORUM.into_iter().chain(["nn01"]) {
        hosts.kill(name, UserProcess::ZooKeeper)?;
        let file = hosts.lab.host(name)?.var_hadoop().join("zoo.cfg");
        fs::write(&file, fs::read_to_string(&file)?.replace(":observer", ""))?;
    }
    for name in ["nn01", "node1", "node2"] {
        hosts.start(name, UserProcess::ZooKeeper)?;
    }
    wait_until("a quorum", WAIT_TIMEOUT, || hosts.zookeeper_role("nn01").map(Some))?;
    hosts.start("node3", UserProcess::ZooKeeper)?;
    let roles = wait_until("all servers", WAIT_TIMEOUT, || hosts.zookeeper_roles().map(Some))?;
    let leader = roles.iter().find(|(_, role)| role == "leader").context("no leader")?;
    ensure!(leader.0 == "nn01", "{roles:?}");
    Ok(())
}
