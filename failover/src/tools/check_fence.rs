//! `zkfc-rs check-fence` checks whether fencing would work. It kills nothing.

use std::io::{IsTerminal, stderr, stdin};

use anyhow::bail;
use clap::Args;
use futures_util::future::join_all;
use hadoop_process::tools::ToolExit;
use hadoop_process::tools::table::{self, Cell};
use hadoop_process::tools::terminal::{OutputStyle, Tone, line};
use serde_json::{Value, json};

use super::Context;
use super::context::write_output;
use crate::cli::confirm;
use crate::fence::{CheckDepth, CheckResult, CheckState, Fencer};
use crate::monitor::cluster::{TOOL_REQUEST_TIMEOUT, TargetCheck, check_target, fencing_targets};
use crate::namenode::{NameNode, rpc_target};
use crate::rpc::PeerController;
use crate::settings::NameNodeSettings;
use crate::types::ServiceState;

/// Check whether fencing would work against every other NameNode.
///
/// Checks the SSH keys, the login, the required tools and the permissions. This command sends no
/// kill command and runs no fencing script. Run it on each controller host, as the controller's
/// user.
///
/// The checks of the tools and the permissions run commands on the other host. If sshd has a
/// `ForceCommand` for the fencing account, sshd runs that command instead, which can kill the
/// NameNode. These checks therefore need a confirmation on a terminal, or --yes. Without the
/// confirmation, only the login is tested.
///
/// Exit status: 0 if no fault was found, 1 if at least one NameNode cannot be fenced, 2 if there is
/// no NameNode to check. A `shell(/bin/true)` after a broken method does not count as fencing.
#[derive(Clone, Debug, Args)]
#[command(after_help = "\
Example:
  sudo -u hdfs zkfc-rs check-fence")]
pub(crate) struct CheckFenceArgs {
    /// Print one JSON object instead of a table.
    #[arg(long)]
    json: bool,
    /// Run the test commands on the other hosts without asking.
    #[arg(long)]
    yes: bool,
}

pub(super) async fn run(context: &Context, options: &CheckFenceArgs) -> anyhow::Result<ToolExit> {
    let local = context.local();
    let mut checks = Vec::new();
    for settings in &context.nameservices {
        let mut targets = Vec::new();
        for namenode in fencing_targets(settings, local.as_ref()) {
            let may_run = options.yes || is_confirmed(context, namenode).await;
            let depth = if may_run { CheckDepth::Commands } else { CheckDepth::Login };
            targets.push(check_target(&context.conf, namenode, depth));
        }
        checks.extend(join_all(targets).await);
    }
    if checks.is_empty() {
        bail!("there is nothing to fence: no address is configured for a NameNode on another host");
    }
    notify_controller(context).await;
    let exit = match checks.iter().all(TargetCheck::works) {
        true => ToolExit::Clean,
        false => ToolExit::Found,
    };
    let text = match options.json {
        true => format!("{}\n", to_json(&checks)),
        false => render(&checks, OutputStyle::of_stdout()),
    };
    Ok(exit.after_output("zkfc-rs", write_output(&text)))
}

/// Describes the NameNode's role. A refused connection does not show that the NameNode is stopped,
/// because a firewall may refuse it.
async fn describe_role(context: &Context, namenode: &NameNodeSettings) -> &'static str {
    const UNKNOWN: &str = "may be active, because its role is unknown";
    let Ok(calls) = context.calls() else { return UNKNOWN };
    let client = NameNode::new(namenode.id.clone(), rpc_target(&namenode.service_address), &calls);
    match client.get_service_status(TOOL_REQUEST_TIMEOUT).await.map(|status| status.state) {
        Ok(ServiceState::Active) => "is active",
        Ok(ServiceState::Standby) => "is standby",
        Ok(ServiceState::Observer) => "is an observer",
        _ => UNKNOWN,
    }
}

/// Asks the operator if the test would run commands over SSH. The input of a script is never read.
async fn is_confirmed(context: &Context, namenode: &NameNodeSettings) -> bool {
    let fencer = Fencer::configured(&context.conf, namenode);
    if !stdin().is_terminal() || !fencer.is_ok_and(|fencer| !fencer.ssh_ports().is_empty()) {
        return false;
    }
    let role = describe_role(context, namenode).await;
    let host = &namenode.service_address.host;
    eprintln!(
        "{} {role}.\nIf sshd on {host} has a ForceCommand for the fencing account, each test \
         command runs that\ncommand instead, which can kill the NameNode. If you answer no, only \
         the login is tested.",
        namenode.id
    );
    let question = format!("Run the test commands on {host}?");
    confirm(&question, stdin().lock(), stderr()).unwrap_or(false)
}

/// Makes the local controller repeat its fencing test, because its last result may be stale.
async fn notify_controller(context: &Context) {
    let Some(local) = context.local() else { return };
    let mut namenodes = context.nameservices.iter().flat_map(|settings| settings.good_namenodes());
    let own = namenodes.find(|namenode| namenode.id == local);
    if let (Some(own), Ok(calls)) = (own, context.calls()) {
        let controller = PeerController::new(rpc_target(&own.zkfc_address()), &calls);
        // Ignore errors: Hadoop's ZKFC runs no fencing tests, and a stopped controller has no
        // result.
        let _ = controller.test_fencing(TOOL_REQUEST_TIMEOUT).await;
    }
}

/// Returns the checks of all targets as text.
fn render(checks: &[TargetCheck], style: OutputStyle) -> String {
    let mut text = String::new();
    for check in checks {
        let (verdict, tone) = match check.works() {
            true if check.open_question().is_some() => {
                ("could not be checked completely", Tone::Warning)
            }
            true if check.skipped_commands().is_some() => {
                ("only the SSH login was tested", Tone::Warning)
            }
            true if check.depends_on_script() => {
                ("depends on a script that was not run", Tone::Warning)
            }
            true => ("can be fenced", Tone::Good),
            false => ("CANNOT BE FENCED", Tone::Bad),
        };
        text += &format!("{}: {} from this host\n", check.id, style.paint(Some(tone), verdict));
        match &check.rows {
            Err(why) => text += &line(format_args!("  {why}")),
            Ok(rows) => {
                let cells: Vec<_> = rows.iter().map(cells).collect();
                text += &table::render(2, ["METHOD", "WHAT", "STATE", "FOUND"], &cells, style);
                for row in rows {
                    if let Some(remedy) = &row.remedy {
                        text += &line(format_args!("  ! {}: {remedy}", row.subject));
                    }
                }
            }
        }
        if let Some(warning) = check.false_success() {
            text += &line(format_args!("  A failover would continue, because {warning}."));
        }
    }
    text
}

fn cells(row: &CheckResult) -> [Cell; 4] {
    let tone = match row.state {
        CheckState::Good => Tone::Good,
        CheckState::Doubtful => Tone::Warning,
        CheckState::Bad => Tone::Bad,
    };
    let state = Cell::state(row.state.to_string(), tone);
    [row.method.as_str().into(), row.subject.as_str().into(), state, row.found.as_str().into()]
}

/// Returns the checks of all targets as JSON.
fn to_json(checks: &[TargetCheck]) -> Value {
    let all: Vec<_> = checks.iter().map(check_json).collect();
    json!({ "all_work": checks.iter().all(TargetCheck::works), "targets": all })
}

fn check_json(check: &TargetCheck) -> Value {
    let row = |row: &CheckResult| {
        json!({
            "method": row.method,
            "what": row.subject,
            "state": row.state.to_string().to_ascii_lowercase(),
            "found": row.found,
            "remedy": row.remedy,
        })
    };
    let rows = check.rows.as_ref();
    json!({
        "namenode": check.id.to_string(),
        "works": check.works(),
        "verified": check.verified_method().is_some() && check.skipped_commands().is_none(),
        "checks": rows.ok().map(|rows| rows.iter().map(row).collect::<Vec<_>>()),
        "error": rows.err(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fence::CheckState;
    use crate::types::NameNodeId;

    #[test]
    fn remedies_are_printed_below_the_table() {
        let row = CheckResult {
            method: "sshfence".to_owned(),
            kind: Some(crate::fence::MethodKind::Ssh),
            subject: "login".to_owned(),
            state: CheckState::Bad,
            found: "Permission denied".to_owned(),
            remedy: Some("add the public key".to_owned()),
        };
        let id = NameNodeId::new("nsd1907", "nn2");
        let none = TargetCheck { id: id.clone(), rows: Err("no method".to_owned()) };
        let expected = "\
nsd1907/nn2: CANNOT BE FENCED from this host
  METHOD    WHAT   STATE  FOUND
  sshfence  login  BAD    Permission denied
  ! login: add the public key
nsd1907/nn2: CANNOT BE FENCED from this host
  no method
";
        let checks = [TargetCheck { id, rows: Ok(vec![row]) }, none];
        assert_eq!(render(&checks, OutputStyle::default()), expected);
    }
}
