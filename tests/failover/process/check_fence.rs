//! `zkfc-rs check-fence` runs commands on another host only if the operator confirms.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Result, ensure};
use system_tests::process::WorkDir;
use system_tests::ssh::{KeyKind, KeyPair, Sshd};
use test_support::namenode::{Answer, FakeNameNode};
use tokio::task::block_in_place;

use crate::fixture::block_on;
use crate::zkfc::{Zkfc, output_of};

const LOGIN_ONLY: &str = "only the SSH login was tested";

/// A host whose sshd records every request, and the tool that tests fencing against that host.
struct RecordingHost {
    tool: Zkfc,
    record: PathBuf,
    _sshd: Sshd,
}

impl RecordingHost {
    fn start(root: &Path, namenode: &FakeNameNode) -> Result<Self> {
        let key = KeyPair::generate(root, "key", KeyKind::Ed25519)?;
        let record = root.join("record");
        let script = format!("echo >>{}; exec sh -c \"$SSH_ORIGINAL_COMMAND\"", record.display());
        let sshd = Sshd::forcing(root, &[&key], &script)?;
        let settings = [
            ("dfs.ha.namenode.id", "nn1".to_owned()),
            ("dfs.namenode.rpc-address.nsd1907.nn2", namenode.address.to_string()),
            ("dfs.ha.fencing.methods", format!("sshfence(:{})", sshd.port())),
            ("dfs.ha.fencing.ssh.private-key-files", key.private().display().to_string()),
        ];
        Ok(Self { tool: Zkfc::tool("127.0.0.1:1", &settings)?, record, _sshd: sshd })
    }

    /// Runs the command, and checks whether sshd has run anything. Returns the output.
    fn run(&self, command: Command, input: &str, runs_commands: bool) -> Result<String> {
        let output = block_in_place(|| output_of(command, input))?;
        let text = String::from_utf8(output.stdout)?;
        ensure!(fs::remove_file(&self.record).is_ok() == runs_commands, "{text}");
        Ok(text)
    }

    fn check_fence(&self, arguments: &[&str], runs_commands: bool) -> Result<()> {
        let command = self.tool.command(&[&["check-fence"], arguments].concat())?;
        let text = self.run(command, "y\n", runs_commands)?;
        let verdict = if runs_commands { "can be fenced" } else { LOGIN_ONLY };
        ensure!(text.starts_with(&format!("nsd1907/nn2: {verdict}")), "{text}");
        Ok(())
    }

    /// Runs `check-fence` on a terminal, and answers its question.
    fn answer(&self, role: &str, answer: &str, runs_commands: bool) -> Result<()> {
        let tool = self.tool.command(&["check-fence"])?;
        let words = [tool.get_program()].into_iter().chain(tool.get_args());
        let line: Vec<_> = words.map(|word| format!("'{}'", word.display())).collect();
        let mut on_terminal = Command::new("script");
        on_terminal.args(["-qec", &line.join(" "), "/dev/null"]);
        let text = self.run(on_terminal, answer, runs_commands)?;
        ensure!(
            text.contains(&format!("nsd1907/nn2 {role}")) && text.contains("(Y or N)"),
            "{text}"
        );
        Ok(())
    }
}

#[test]
fn commands_need_a_confirmation_whatever_the_role_of_the_namenode() {
    WorkDir::run("failover-check-fence-roles", |root| {
        block_on(async {
            let busy = FakeNameNode::standby().await;
            busy.answer(Answer::Throw("java.io.IOException", "busy"));
            for (name, namenode, role) in [
                ("active", FakeNameNode::active().await, "is active"),
                ("standby", FakeNameNode::standby().await, "is standby"),
                ("busy", busy, "may be active"),
            ] {
                let host = RecordingHost::start(&root.join(name), &namenode)?;
                host.check_fence(&[], false)?;
                host.check_fence(&["--yes"], true)?;
                host.answer(role, "n\n", false)?;
                host.answer(role, "y\n", true)?;
                let report = host.tool.json(0, &["check-fence", "--json"]).await?;
                ensure!(report["targets"][0]["verified"] == false, "{report:#}");
                let text = host.run(host.tool.command(&["doctor"])?, "", false)?;
                ensure!(text.contains("the SSH login works; no command was run"), "{text}");
            }
            Ok(())
        })
    });
}

#[test]
fn a_slow_ssh_keygen_leaves_the_result_open() {
    WorkDir::run("failover.check_fence.slow_keygen", |root| {
        block_on(async {
            let namenode = FakeNameNode::standby().await;
            let host = RecordingHost::start(root, &namenode)?;
            let bin = root.join("bin");
            fs::create_dir(&bin)?;
            fs::write(bin.join("ssh-keygen"), "#!/bin/sh\nexec sleep 60\n")?;
            fs::set_permissions(bin.join("ssh-keygen"), PermissionsExt::from_mode(0o755))?;
            let mut command = host.tool.command(&["check-fence"])?;
            command.env("PATH", format!("{}:{}", bin.display(), std::env::var("PATH")?));
            let text = host.run(command, "", false)?;
            ensure!(text.starts_with("nsd1907/nn2: could not be checked completely"), "{text}");
            Ok(())
        })
    });
}
