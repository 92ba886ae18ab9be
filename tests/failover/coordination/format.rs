//! `zkfc-rs -formatZK`, and the statuses with which `zkfc-rs` does not start.

use std::process::Command;

use anyhow::{Result, ensure};
use failover::zookeeper::{AclEntry, Client, CreateMode};
use system_tests::process::{PortLease, built_binary};

use crate::fixture::{
    ACL, AUTH, JAVA_NN1, PARENT, authenticated_client, client, create_all, settings, with_server,
    world,
};
use crate::zkfc::{Zkfc, output_of};

async fn exists(client: &Client, path: &str) -> Result<bool> {
    client.sync(path).await?;
    Ok(client.exists(path).await?.is_some())
}

#[test]
fn fc_009_fc_045_fc_046_format_as_java_does() {
    with_server("failover-format", async |server| {
        let controller = Zkfc::of_nn1(server.address(), &[])?;
        let zookeeper = client(server.address()).await?;
        controller.stderr(3, &[], "").await?;
        controller.stderr(0, &["-formatZk"], "").await?;
        let (data, stat) = zookeeper.get_data(PARENT).await?;
        ensure!(data.is_empty() && stat.ephemeral_owner == 0);
        let breadcrumb = format!("{PARENT}/ActiveBreadCrumb");
        zookeeper.create(&breadcrumb, &JAVA_NN1, &world(), CreateMode::Persistent).await?;
        controller.stderr(2, &["-formatZK", "-nonInteractive"], "").await?;
        controller.stderr(2, &["-formatZK"], "maybe\nNO\n").await?;
        controller.stderr(2, &["-formatZK"], "").await?;
        ensure!(exists(&zookeeper, &breadcrumb).await?, "a no changed something");
        controller.stderr(0, &["-formatZK"], "what?\nYes\n").await?;
        ensure!(exists(&zookeeper, PARENT).await? && !exists(&zookeeper, &breadcrumb).await?);
        controller.stderr(0, &["-formatZK", "-force", "-nonInteractive"], "").await?;
        Ok(())
    });
}

#[test]
fn fc_011_format_keeps_the_znodes_of_other_applications() {
    with_server("failover-format-others", async |server| {
        let zookeeper = client(server.address()).await?;
        let others = [
            "/brokers/ids/22",
            "/yarn-leader-election/yarn-ha/ActiveStandbyElectorLock",
            "/rmstore/ZKRMStateRoot",
            "/hadoop-ha/other/ActiveBreadCrumb",
        ];
        for path in others {
            create_all(&zookeeper, path).await?;
        }
        let controller = Zkfc::of_nn1(server.address(), &[])?;
        controller.stderr(0, &["-formatZK"], "").await?;
        create_all(&zookeeper, &format!("{PARENT}/deep/er")).await?;
        controller.stderr(0, &["-formatZK", "-force"], "").await?;
        for path in others {
            ensure!(exists(&zookeeper, path).await?, "{path} is gone");
        }
        ensure!(!exists(&zookeeper, &format!("{PARENT}/deep")).await?);
        Ok(())
    });
}

#[test]
fn fc_010_the_acl_of_a_shared_ancestor_is_kept() {
    with_server("failover-format-acl", async |server| {
        let zookeeper = client(server.address()).await?;
        let theirs = AclEntry::parse_list("world:anyone:rc,ip:127.0.0.1:r")?;
        zookeeper.create("/hadoop-ha", b"", &theirs, CreateMode::Persistent).await?;
        let controller = Zkfc::of_nn1(server.address(), &[])?;
        let text = controller.stderr(0, &["-formatZK"], "").await?;
        ensure!(text.contains("/hadoop-ha already exists with ACL"), "{text}");
        ensure!(zookeeper.get_acl("/hadoop-ha").await?.0 == theirs);
        ensure!(zookeeper.get_acl(PARENT).await?.0 == world());
        Ok(())
    });
}

/// The manual's procedure for an ACL, on a cluster that has run with Hadoop's default ACL.
#[test]
fn fc_010_format_closes_an_open_parent_znode() {
    with_server("failover-format-open-parent", async |server| {
        let mut controller = Zkfc::of_nn1(server.address(), &[])?;
        controller.set("ha.zookeeper.parent-znode", "/apps/ha")?;
        controller.stderr(0, &["-formatZK"], "").await?;
        controller.set("ha.zookeeper.acl", ACL)?;
        controller.set("ha.zookeeper.auth", AUTH)?;
        controller.stderr(0, &["-formatZK", "-force"], "").await?;
        let zookeeper = authenticated_client(server.address(), AUTH).await?;
        ensure!(zookeeper.get_acl("/apps/ha").await?.0 == AclEntry::parse_list(ACL)?);
        ensure!(zookeeper.get_acl("/apps").await?.0 == world(), "a shared ancestor has changed");

        zookeeper.set_acl("/apps/ha", &world(), None).await?;
        let report = controller.json(1, &["doctor", "--json"]).await?;
        let mut rows = report["findings"].as_array().into_iter().flatten();
        let is_reported = rows.any(|row| {
            row["what"] == "/apps/ha" && row["found"].to_string().contains("any client")
        });
        ensure!(is_reported, "{report:#}");
        Ok(())
    });
}

#[test]
fn a_held_lock_is_cleared_only_when_forced_twice() {
    with_server("failover-format-locked", async |server| {
        let controller = Zkfc::of_nn1(server.address(), &[])?;
        controller.stderr(0, &["-formatZK"], "").await?;
        let holder = crate::fixture::lock(&settings(server.address()))?.open().await?;
        holder.create_lock(JAVA_NN1).await?;
        for arguments in [&["-formatZK"][..], &["-formatZK", "-force"]] {
            let text = controller.stderr(2, arguments, "y\n").await?;
            ensure!(text.contains("-force twice"), "{text}");
            ensure!(text.contains("its session has not expired yet"), "{text}");
        }
        ensure!(holder.stat_lock().await?.is_some());
        controller.stderr(0, &["-formatZK", "-force", "-force"], "").await?;
        ensure!(holder.stat_lock().await?.is_none());
        Ok(())
    });
}

#[test]
fn fc_003_the_chroot_must_exist_and_contains_all_znodes() {
    with_server("failover-format-chroot", async |server| {
        let zookeeper = client(server.address()).await?;
        let controller = Zkfc::of_nn1(format!("{}/root", server.address()), &[])?;
        controller.stderr(1, &["-formatZK"], "").await?;
        zookeeper.create("/root", b"", &world(), CreateMode::Persistent).await?;
        controller.stderr(0, &["-formatZK"], "").await?;
        ensure!(exists(&zookeeper, &format!("/root{PARENT}")).await?);
        ensure!(!exists(&zookeeper, "/hadoop-ha").await?);
        let lock = crate::fixture::lock(&settings(format!("{}/root", server.address())))?;
        let session = lock.open().await?;
        session.create_lock(JAVA_NN1).await?;
        ensure!(exists(&zookeeper, &format!("/root{PARENT}/ActiveStandbyElectorLock")).await?);
        Ok(())
    });
}

#[test]
fn fc_044_an_unknown_argument_exits_with_1_after_connecting_to_zookeeper() {
    with_server("failover-format-usage", async |server| {
        let controller = Zkfc::of_nn1(server.address(), &[])?;
        for arguments in [&["-format"][..], &["-formatZK", "-now"]] {
            let text = controller.stderr(1, arguments, "").await?;
            ensure!(text.contains("Usage: zkfc-rs"), "{text}");
        }
        let text = controller.stderr(1, &["stauts"], "").await?;
        ensure!(text.trim_end().ends_with("did you mean status?"), "{text}");
        Ok(())
    });
}

#[test]
fn fc_050_the_first_error_determines_the_exit_status() {
    let nobody = PortLease::take().unwrap();
    let status = |more: &[(&str, &str)], arguments: &[&str]| {
        let controller = Zkfc::of_nn1(nobody.address(), more).unwrap();
        let output = controller.output(arguments, "").unwrap();
        output.status.code()
    };
    let off = ("dfs.ha.automatic-failover.enabled", "false");
    assert_eq!(status(&[], &["-formatZK"]), Some(6));
    assert_eq!(status(&[], &["-nonsense"]), Some(6));
    assert_eq!(status(&[off], &["-formatZK"]), Some(5));
    assert_eq!(status(&[], &["-D", "dfs.ha.automatic-failover.enabled=false"]), Some(5));
    assert_eq!(status(&[("ha.zookeeper.acl", "bad")], &[]), Some(1));
    assert_eq!(status(&[off, ("dfs.ha.namenodes.nsd1907", "nn1")], &[]), Some(1));
    // Hadoop's options may follow the controller's.
    let off = "dfs.ha.automatic-failover.enabled=false";
    assert_eq!(status(&[], &["-formatZK", "-D", off]), Some(5));
    assert_eq!(status(&[], &["--", "-formatZK", "-force"]), Some(6));
    assert_eq!(status(&[], &["-formatZK", "-D"]), Some(1));
}

#[test]
fn completions_are_a_script_and_manual_pages_are_files() {
    let binary = built_binary("zkfc-rs").unwrap();
    let check = "set -o pipefail; \"$0\" completions bash | bash -n";
    assert!(Command::new("bash").args(["-c", check]).arg(&binary).status().unwrap().success());
    let directory = tempfile::tempdir().unwrap();
    let written = Command::new(&binary).arg("man-pages").arg(directory.path()).status().unwrap();
    assert!(written.success());
    assert!(directory.path().join("zkfc-rs-check-fence.1").is_file());
}

#[test]
fn fc_043_help_needs_no_configuration() {
    let nowhere = "/does/not/exist";
    for (arguments, answer) in [
        (&["-h"][..], "-formatZK"),
        (&["--help"], "-formatZK"),
        (&["--config", nowhere, "-h"], "confirm-fenced"),
        (&["--config", nowhere, "--version"], "zkfc-rs "),
    ] {
        let mut command = Command::new(built_binary("zkfc-rs").unwrap());
        command.args(arguments).env("HADOOP_CONF_DIR", nowhere);
        let output = output_of(command, "").unwrap();
        assert_eq!(output.status.code(), Some(0));
        assert!(String::from_utf8_lossy(&output.stdout).contains(answer));
        assert!(output.stderr.is_empty());
    }
}
