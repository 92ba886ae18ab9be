//! `zkfc-rs status`, `history`, `pause`, `resume` and `confirm-fenced` beside a real ensemble.

use anyhow::{Context, Result, ensure};
use failover::zookeeper::ZooKeeperSession;
use failover::zookeeper::ledger::{FailoverRecord, Outcome};
use serde_json::Value;
use system_tests::process::WorkDir;
use system_tests::zookeeper::ZooKeeperEnsemble;
use test_support::namenode::FakeNameNode;
use tokio::net::TcpListener;

use crate::coordination::ledger::failover;
use crate::fixture::{ACL, AUTH, PARENT, block_on, client, formatted, node, protected};
use crate::zkfc::Zkfc;

fn roles(status: &Value) -> Vec<String> {
    let servers = status["nameservices"][0]["zookeeper"]["servers"].as_array();
    let roles = servers.into_iter().flatten().filter_map(|server| server["role"].as_str());
    let mut roles: Vec<_> = roles.map(str::to_owned).collect();
    roles.sort();
    roles
}

/// Checks that the tools can inspect and control an ensemble that is protected by ACLs.
pub(crate) async fn check_operator_tools(ensemble: &mut ZooKeeperEnsemble) -> Result<()> {
    let lock = formatted(&protected(ensemble.quorum())?).await?;
    let active = FakeNameNode::active().await;
    let standby = FakeNameNode::standby().await;
    let zkfc1 = listener().await?;
    let zkfc2 = listener().await?;
    let holder = lock.open().await?;
    let nn1 = node("nsd1907", "nn1", active.address, zkfc1.local_addr()?.port());
    holder.create_lock(nn1.clone()).await?;
    holder.write_breadcrumb(nn1, None).await?;
    let open = [
        ("dfs.namenode.rpc-address.nsd1907.nn1", active.address.to_string()),
        ("dfs.namenode.rpc-address.nsd1907.nn2", standby.address.to_string()),
        ("dfs.ha.zkfc.port.nsd1907.nn1", zkfc1.local_addr()?.port().to_string()),
        ("dfs.ha.zkfc.port.nsd1907.nn2", zkfc2.local_addr()?.port().to_string()),
    ];
    let secret = [("ha.zookeeper.acl", ACL.to_owned()), ("ha.zookeeper.auth", AUTH.to_owned())];
    let stranger = Zkfc::tool(ensemble.quorum(), &open)?;
    let tool = Zkfc::tool(ensemble.quorum(), &[&open[..], &secret].concat())?;

    // Nothing is wrong with the election, but the controllers of this test only listen.
    let status = tool.json(1, &["status", "--json"]).await?;
    ensure!(roles(&status) == ["follower", "follower", "leader", "observer"], "{status:#}");
    ensure!(status["all_well"] == false && status["nameservices"][0]["zookeeper"]["voters"] == 3);
    let text = tool.stdout(1, &["status"]).await?;
    ensure!(text.contains("nn1 is active; see below") && text.contains("WARNING: nn1"), "{text}");
    let refused = stranger.json(1, &["status", "--json"]).await?;
    let why = refused["nameservices"][0]["election_error"].to_string();
    ensure!(why.contains("ha.zookeeper.auth"), "{refused:#}");

    paused_and_resumed(&tool, &*lock.open().await?).await?;
    let output = tool.stderr(1, &["confirm-fenced", "nn1", "--yes"], "").await?;
    ensure!(output.contains("reports that it is active"), "{output}");

    one_member_down(ensemble, &tool).await?;
    active.kill().await;
    drop(zkfc1);
    holder.close().await;
    dead_host(&tool, &lock.session().await?).await?;
    recorded(&tool, &*lock.open().await?).await?;
    let reader = client(ensemble.quorum()).await?;
    ensure!(reader.get_children(&format!("{PARENT}/zkfc-rs")).await.is_err(), "a stranger reads");
    Ok(())
}

async fn listener() -> Result<TcpListener> {
    Ok(TcpListener::bind("127.0.0.1:0").await?)
}

async fn paused_and_resumed(tool: &Zkfc, other: &ZooKeeperSession) -> Result<()> {
    tool.stdout(0, &["pause", "--reason", "new disks"]).await?;
    let seen = other.ledger().paused().await?.context("a second client sees the pause")?;
    ensure!(seen.why == "new disks", "{seen:?}");
    let text = tool.stdout(1, &["status"]).await?;
    ensure!(text.contains(" paused automatic failover at "), "{text}");
    let text = tool.stdout(0, &["resume"]).await?;
    ensure!(text.contains("has been resumed"), "{text}");
    let text = tool.stdout(0, &["resume"]).await?;
    ensure!(text.contains("was not paused"), "{text}");
    ensure!(other.ledger().paused().await?.is_none());
    Ok(())
}

async fn one_member_down(ensemble: &mut ZooKeeperEnsemble, tool: &Zkfc) -> Result<()> {
    let leader = ensemble.leader()?;
    let follower = (0..3).find(|index| *index != leader).context("a follower")?;
    ensemble.server(follower).kill()?;
    let status = tool.json(1, &["status", "--json"]).await?;
    ensure!(roles(&status) == ["follower", "leader", "observer", "unreachable"], "{status:#}");
    ensure!(status["nameservices"][0]["to_be_fenced"].is_null(), "nn1 is active all the time");
    ensemble.heal()
}

async fn dead_host(tool: &Zkfc, winner: &failover::zookeeper::ZooKeeperSession) -> Result<()> {
    let text = tool.stdout(1, &["status"]).await?;
    ensure!(
        text.contains("No NameNode is active") && text.contains("must be fenced before another"),
        "{text}"
    );
    let other = tool.stderr(1, &["confirm-fenced", "nn2", "--yes"], "").await?;
    ensure!(other.contains("the breadcrumb refers to nsd1907/nn1"), "{other}");
    let asked = tool.stderr(1, &["confirm-fenced", "nn1"], "n\n").await?;
    ensure!(asked.contains("nn1 is down?") && asked.contains("nothing was changed"), "{asked}");
    ensure!(winner.ledger().confirmation().await?.is_none());
    let reason = ["confirm-fenced", "nsd1907/nn1", "--yes", "--reason", "power is off"];
    tool.stderr(0, &reason, "").await?;
    ensure!(
        tool.stdout(1, &["status"]).await?.contains("confirmed   nsd1907/nn1 was reported as down")
    );
    let taken = winner.ledger().take_confirmation(0).await?.context("the word is there")?;
    ensure!(taken.why == "power is off", "{taken:?}");
    ensure!(winner.ledger().take_confirmation(0).await?.is_none(), "it is used once");

    let still_active = FakeNameNode::active().await;
    let renamed = node("nsd1907", "old1", still_active.address, 8019);
    winner.write_breadcrumb(renamed, Some(0)).await?;
    let output = tool.stderr(1, &["confirm-fenced", "old1", "--yes"], "").await?;
    ensure!(output.contains("reports that it is active"), "where the breadcrumb has it: {output}");
    Ok(())
}

async fn recorded(tool: &Zkfc, winner: &ZooKeeperSession) -> Result<()> {
    ensure!(tool.stdout(0, &["history"]).await?.contains("no failovers have been recorded"));
    for (at_ms, outcome) in [(1, Outcome::Activated), (2, Outcome::Failed("no key".to_owned()))] {
        let record = FailoverRecord { outcome, ..failover(at_ms) };
        winner.ledger().record(record).await?;
    }
    let history = tool.json(1, &["history", "--limit", "1", "--json"]).await?;
    let failovers = &history["nameservices"][0]["failovers"];
    ensure!(failovers.as_array().is_some_and(|all| all.len() == 1), "{history:#}");
    ensure!(failovers[0]["outcome"]["failed"] == "no key" && failovers[0]["to"] == "nsd1907/nn2");
    Ok(())
}

#[test]
fn tools_exit_with_2_if_zookeeper_is_unreachable() {
    WorkDir::run("failover-tools-alone", |_| {
        block_on(async {
            let tool = Zkfc::tool("127.0.0.1:1", &[])?;
            let text = tool.stdout(2, &["status"]).await?;
            ensure!(text.contains("127.0.0.1:1 unreachable"), "{text}");
            tool.stderr(2, &["history"], "").await?;
            tool.stderr(2, &["pause"], "").await?;
            tool.stderr(2, &["status", "--no-such"], "").await?;
            Ok(())
        })
    });
}
