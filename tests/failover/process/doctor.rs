//! `zkfc-rs doctor` and `check-fence` must find injected faults and suggest a fix for each.

use anyhow::{Context, Result, ensure};
use failover::types::{ActiveNode, NameNodeId};
use hadoop_ipc::client::Target;
use journalnode_log::types::{JournalId, LayoutVersion, StorageInfo};
use journalnode_test_support::quorum::{NamespaceInfo, QuorumAdmin, QuorumOptions};
use serde_json::Value;
use system_tests::hadoop::{JournalNode, JournalNodeKind, Site};
use system_tests::process::WorkDir;
use system_tests::ssh::{KeyKind, KeyPair, Sshd, Victim};

use crate::fixture::{block_on, formatted, settings, with_server};
use crate::zkfc::Zkfc;

fn finding<'a>(report: &'a Value, part: &str, what: &str) -> Result<&'a Value> {
    let all = report["findings"].as_array().context("findings")?;
    let about = |row: &&Value| {
        row["part"] == part && row["what"].as_str().is_some_and(|text| text.contains(what))
    };
    all.iter().find(about).with_context(|| format!("no row about {part}, {what}: {report:#}"))
}

fn expect(report: &Value, part: &str, what: &str, state: &str, remedy: &str) -> Result<()> {
    let row = finding(report, part, what)?;
    let remedy_text = row["remedy"].as_str().unwrap_or_default();
    ensure!(row["state"] == state && remedy_text.contains(remedy), "{row:#}");
    Ok(())
}

/// `systemctl reload` is refused only for a finding about the configuration.
#[test]
fn a_fencing_setting_that_prevents_the_start_is_a_fault_of_the_configuration() {
    with_server("failover-doctor-fencing", async |server| {
        let mode = ("dfs.ha.zkfc.rs.fencing.ssh.known-hosts", "yes".to_owned());
        let local = ("dfs.ha.namenode.id", "nn1".to_owned());
        let report =
            Zkfc::tool(server.address(), &[mode, local])?.json(1, &["doctor", "--json"]).await?;
        expect(&report, "configuration", "fencing", "bad", "does not start")
    });
}

#[test]
fn autopurge_is_requested_only_for_self_fencing() {
    with_server("failover-doctor-autopurge", async |server| {
        for (suffix, is_on) in [("", true), ("", false), (".nsd1907", true), (".nsd1907.nn2", true)]
        {
            let key = format!("dfs.ha.zkfc.rs.self-fencing{suffix}");
            let setting = (key.as_str(), is_on.to_string());
            let tool = Zkfc::tool(server.address(), &[setting])?;
            let report = tool.json(1, &["doctor", "--json"]).await?;
            ensure!(finding(&report, "zookeeper", "autopurge").is_ok() == is_on, "{report:#}");
            if is_on {
                expect(&report, "zookeeper", "autopurge", "unknown", "autopurge.purgeInterval")?;
            }
        }
        Ok(())
    });
}

#[test]
fn planted_faults_are_found_each_with_its_fix() {
    with_server("failover-doctor", async |server| {
        let lock = formatted(&settings(server.address())).await?;
        let renamed = ActiveNode {
            id: NameNodeId::new("nsd1907", "old1"),
            hostname: "nn01".to_owned(),
            port: 8020,
            zkfc_port: 8019,
        };
        lock.open().await?.write_breadcrumb(renamed.encode().into(), None).await?;
        let tool = Zkfc::tool(
            server.address(),
            &[
                ("dfs.namenode.rpc-address.nsd1907.nn2", "no-such-host.invalid:8020".to_owned()),
                (
                    "dfs.namenode.shared.edits.dir",
                    "qjournal://127.0.0.1:1;127.0.0.1:2;127.0.0.1:3/nsd1907".to_owned(),
                ),
                ("dfs.ha.fencing.ssh.private-key-files", "/nonexistent/id_rsa".to_owned()),
                ("dfs.ha.fencing.ssh.connect-timeout", "3000".to_owned()),
            ],
        )?;
        let report = tool.json(1, &["doctor", "--json"]).await?;
        ensure!(report["all_well"] == false);
        expect(&report, "names", "no-such-host.invalid", "bad", "/etc/hosts")?;
        expect(
            &report,
            "breadcrumb",
            "ActiveBreadCrumb",
            "doubtful",
            "confirm-fenced nsd1907/old1",
        )?;
        let row = finding(&report, "breadcrumb", "ActiveBreadCrumb")?.to_string();
        ensure!(row.contains("old1") && row.contains("nn1, nn2"), "the exact mismatch: {row}");
        expect(&report, "journalnodes", "majority", "bad", "start the missing JournalNodes")?;
        expect(&report, "fencing", "nsd1907/nn2", "bad", "")?;
        let fencing = finding(&report, "fencing", "nsd1907/nn2")?.to_string();
        ensure!(fencing.contains("/nonexistent/id_rsa"), "{fencing}");
        expect(&report, "zookeeper", "majority", "doubtful", "three voters")?;
        let data_dir = finding(&report, "zookeeper", "dataDir of")?;
        // If the repository is cloned into /tmp, ZooKeeper's data directory is there too.
        let is_in_tmp = data_dir["found"].as_str().is_some_and(|dir| dir.starts_with("/tmp/"));
        ensure!(data_dir["state"] == if is_in_tmp { "doubtful" } else { "ok" }, "{data_dir:#}");
        expect(&report, "znodes", "/hadoop-ha/nsd1907", "doubtful", "ha.zookeeper.acl")?;
        // No NameNode reports its version, so the settings for every version are printed.
        for (version, setting) in
            [("Hadoop 2.7", "ipc.client.ping=false"), ("Hadoop 3.4", "rpc-timeout.ms=120000")]
        {
            let row = finding(&report, "clients", version)?;
            ensure!(row["remedy"].as_str().is_some_and(|text| text.contains(setting)), "{row:#}");
        }
        let text = tool.stdout(1, &["doctor"]).await?;
        ensure!(text.contains("What to do") && text.contains(" bad, "), "{text}");
        Ok(())
    });
}

/// Formats the journal on all nodes, as `hdfs namenode -format` does.
async fn format(nodes: &[JournalNode]) -> Result<()> {
    let namespace = NamespaceInfo::of_storage(StorageInfo {
        layout_version: LayoutVersion::CURRENT,
        namespace_id: 12345,
        cluster_id: "CID-doctor".to_owned(),
        c_time: 0,
    });
    let target = |node: &JournalNode| {
        let address = node.rpc_address();
        Target::new(address.ip().to_string(), address.port())
    };
    let targets: Vec<_> = nodes.iter().map(target).collect();
    let options =
        QuorumOptions { identity: Some("hdfs".to_owned()).into(), ..QuorumOptions::default() };
    let journal = JournalId::new("nsd1907")?;
    let admin = QuorumAdmin::new(&journal, &targets, &namespace, options);
    admin.format_all(false).await?;
    Ok(())
}

#[test]
fn doctor_checks_each_journalnode_and_the_quorum() {
    WorkDir::run("failover-doctor-journalnodes", |root| {
        let mut nodes = Vec::new();
        for name in ["jn1", "jn2", "jn3"] {
            let mut node = JournalNode::new(name, JournalNodeKind::Rust, root)?;
            node.configure(&Site::new())?;
            node.start()?;
            nodes.push(node);
        }
        let addresses: Vec<_> = nodes.iter().map(|node| node.rpc_address().to_string()).collect();
        let uri = format!("qjournal://{}/nsd1907", addresses.join(";"));
        let tool = Zkfc::tool("127.0.0.1:1", &[("dfs.namenode.shared.edits.dir", uri)])?;
        block_on(async {
            let report = tool.json(1, &["doctor", "--json"]).await?;
            let row = finding(&report, "journalnodes", &addresses[0])?.to_string();
            ensure!(row.contains("not formatted"), "{row}");
            expect(&report, "journalnodes", "majority", "bad", "-initializeSharedEdits")?;
            format(&nodes).await?;
            let report = tool.json(1, &["doctor", "--json"]).await?;
            expect(&report, "journalnodes", "majority", "ok", "")?;
            let row = finding(&report, "journalnodes", &addresses[2])?;
            ensure!(row["found"] == "promised epoch 0", "{row:#}");
            expect(&report, "clocks", &addresses[0], "ok", "")?;
            nodes[0].kill()?;
            let report = tool.json(1, &["doctor", "--json"]).await?;
            expect(
                &report,
                "journalnodes",
                &addresses[0],
                "doubtful",
                "then start the JournalNode",
            )?;
            expect(&report, "journalnodes", "majority", "ok", "")?;
            nodes[1].kill()?;
            let report = tool.json(1, &["doctor", "--json"]).await?;
            expect(&report, "journalnodes", "majority", "bad", "start the missing JournalNodes")
        })
    });
}

#[test]
fn a_final_true_does_not_hide_a_broken_method() -> Result<()> {
    let tool = |methods: &str| {
        let settings = [
            ("dfs.ha.namenode.id", "nn1".to_owned()),
            ("dfs.ha.fencing.methods", methods.to_owned()),
            ("dfs.ha.fencing.ssh.private-key-files", "/nonexistent/id_rsa".to_owned()),
        ];
        Zkfc::tool("127.0.0.1:1", &settings)
    };
    // The Ansible role recognizes the finding by this text.
    let warning = "would report success without stopping the NameNode";
    block_on(async {
        for (methods, status) in [
            ("shell(/bin/true)", 0),
            ("shell(true)\nshell(/nonexistent)", 0),
            ("shell(/nonexistent)\nshell(/bin/echo)\nshell(true)", 0),
            ("sshfence(:1)\nshell(/bin/true)", 1),
            ("shell(/nonexistent)\nshell(true)\nshell(/bin/echo)", 1),
        ] {
            let text = tool(methods)?.stdout(status, &["check-fence"]).await?;
            ensure!(text.contains(warning) == (status == 1), "{text}");
        }
        let broken = tool("sshfence(:1)\nshell(/bin/true)")?;
        ensure!(broken.json(1, &["check-fence", "--json"]).await?["all_work"] == false);
        let report = broken.json(1, &["doctor", "--json"]).await?;
        let row = finding(&report, "fencing", "nsd1907/nn2")?;
        ensure!(row["state"] == "bad" && row.to_string().contains(warning), "{row:#}");
        Ok(())
    })
}

#[test]
fn a_dry_run_over_ssh_finds_what_is_missing_and_kills_no_process() {
    WorkDir::run("failover-check-fence", |root| {
        let key = KeyPair::generate(root, "key", KeyKind::Ed25519)?;
        let stranger = KeyPair::generate(root, "stranger", KeyKind::Ed25519)?;
        let (sshd, mut victim) = (Sshd::start(root, &[&key])?, Victim::start()?);
        let tool = |key: &KeyPair| {
            Zkfc::tool(
                "127.0.0.1:1",
                &[
                    ("dfs.ha.namenode.id", "nn1".to_owned()),
                    (
                        "dfs.namenode.rpc-address.nsd1907.nn2",
                        format!("127.0.0.1:{}", victim.port()),
                    ),
                    ("dfs.ha.fencing.methods", format!("sshfence(:{})", sshd.port())),
                    ("dfs.ha.fencing.ssh.private-key-files", key.private().display().to_string()),
                ],
            )
        };
        let (good, bad) = (tool(&key)?, tool(&stranger)?);
        block_on(async {
            let report = good.json(0, &["check-fence", "--json", "--yes"]).await?;
            ensure!(report["all_work"] == true, "{report:#}");
            ensure!(report["targets"].as_array().is_some_and(|all| all.len() == 1), "peers only");
            let text = bad.stdout(1, &["check-fence"]).await?;
            ensure!(text.contains("nsd1907/nn2: CANNOT BE FENCED"), "{text}");
            ensure!(text.contains("! login:"), "what to do: {text}");
            Ok(())
        })?;
        ensure!(victim.is_alive()? && victim.answers(), "nothing was killed");
        Ok(())
    });
}

#[test]
fn the_tools_check_host_keys_as_the_local_controller_does() {
    WorkDir::run("failover-suffixed-known-hosts", |root| {
        let key = KeyPair::generate(root, "key", KeyKind::Ed25519)?;
        let sshd = Sshd::start(root, &[&key])?;
        let known_hosts = root.join("known_hosts");
        let mode = "dfs.ha.zkfc.rs.fencing.ssh.known-hosts";
        for (suffix, is_known, works) in [
            ("nsd1907", false, false),
            ("nsd1907.nn1", false, false),
            ("nsd1907.nn2", false, true),
            ("nsd1907", true, true),
        ] {
            let line = if is_known { sshd.known_hosts_line()? } else { String::new() };
            std::fs::write(&known_hosts, line)?;
            let tool = Zkfc::tool(
                "127.0.0.1:1",
                &[
                    ("dfs.ha.namenode.id", "nn1".to_owned()),
                    ("dfs.ha.fencing.methods", format!("sshfence(:{})", sshd.port())),
                    ("dfs.ha.fencing.ssh.private-key-files", key.private().display().to_string()),
                    (&format!("{mode}.{suffix}"), "strict".to_owned()),
                    (&format!("{mode}-file.{suffix}"), known_hosts.display().to_string()),
                ],
            )?;
            block_on(async {
                tool.stdout(i32::from(!works), &["check-fence"]).await?;
                let report = tool.json(1, &["doctor", "--json"]).await?;
                expect(&report, "fencing", "nsd1907/nn2", if works { "ok" } else { "bad" }, "")
            })?;
        }
        Ok(())
    });
}

#[test]
fn a_suffix_without_an_effect_is_reported() -> Result<()> {
    let ineffective = [
        "dfs.ha.zkfc.rs.self-fencing.nsd1709",
        "dfs.ha.zkfc.rs.self-fencing.nn1",
        "dfs.ha.fencing.ssh.connect-timeout.nsd1907",
        "dfs.ha.automatic-failover.enabled.nsd1907.nn1",
    ];
    let invalid = "dfs.ha.zkfc.rs.fencing.shell.timeout.nsd1907";
    let mut settings = ineffective.map(|key| (key, "true".to_owned())).to_vec();
    settings.extend([("dfs.ha.namenode.id", "nn1".to_owned()), (invalid, "soon".to_owned())]);
    let tool = Zkfc::tool("127.0.0.1:1", &settings)?;
    block_on(async {
        let report = tool.json(1, &["doctor", "--json"]).await?;
        for key in ineffective {
            expect(&report, "configuration", key, "doubtful", "suffix")?;
        }
        // The remedy names the key that holds the invalid value.
        expect(&report, "configuration", "shell.timeout", "doubtful", invalid)
    })
}
