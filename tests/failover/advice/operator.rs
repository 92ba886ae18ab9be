//! An operator who knows nothing about the faults, and does only what `zkfc-rs status` says.

use anyhow::{Context, Result, bail, ensure};
use hadoop_health::model::{Level, Step, Verdict};

/// The number of times that the operator may have to act on a status.
const MAX_ROUNDS: usize = 5;

/// What a step asks for.
#[derive(Clone, Debug)]
pub(super) enum Action {
    Run { host: String, command: String },
    FreeUpSpace { host: String },
    RemoveJournal { host: String },
    RecoverMajority,
    FillGap { first: u64, last: u64 },
}

/// A cluster that an operator can work on.
pub(super) trait Cluster {
    fn status(&mut self) -> Result<Verdict>;
    /// Fails if the action fails or does harm.
    fn perform(&mut self, action: &Action) -> Result<()>;
    /// Looks for the firewall rule that a step suspects.
    fn check_firewall(&mut self, _step: &str) -> Result<()> {
        Ok(())
    }
    /// Runs a command that only shows a fault, and repairs what the command shows.
    fn check_host(&mut self, _host: &str, _command: &str) -> Result<()> {
        Ok(())
    }
    /// Lets the daemons work, and fails if the operator has waited too long.
    fn wait(&mut self) -> Result<()>;
}

/// Follows the steps from top to bottom, and repeats that until the cluster is healthy.
pub(super) fn follow_advice(cluster: &mut impl Cluster) -> Result<()> {
    let mut rounds = 0;
    loop {
        let verdict = cluster.status()?;
        if verdict.level == Some(Level::Ok) {
            return Ok(());
        }
        let mut follow = || {
            for Step { text, command, host, .. } in &verdict.steps {
                if text.contains("firewall") {
                    cluster.check_firewall(text)?;
                }
                if let (Some(command), Some(host)) = (command, host) {
                    cluster.check_host(host, command)?;
                }
            }
            let actions = verdict.steps.iter().filter_map(|step| understand(step).transpose());
            let actions = actions.collect::<Result<Vec<_>>>()?;
            rounds += usize::from(!actions.is_empty());
            ensure!(rounds <= MAX_ROUNDS, "the advice does not help");
            for action in &actions {
                cluster.perform(action).with_context(|| format!("{action:?}"))?;
                // This procedure restarts all daemons, so the remaining steps are outdated.
                if matches!(action, Action::RecoverMajority) {
                    break;
                }
            }
            cluster.wait()
        };
        follow().with_context(|| verdict.to_string())?;
    }
}

/// Returns `None` for a step that changes nothing, or whose condition does not apply.
fn understand(Step { text, command, host, .. }: &Step) -> Result<Option<Action>> {
    const CHECKS: [&str; 10] = [
        "ps ",
        "zkServer.sh",
        "df",
        "journalctl",
        "iostat",
        "dmesg",
        "pgrep",
        "zkfc-rs doctor",
        "zkfc-rs check-fence",
        "pkill -QUIT",
    ];
    let host = host.as_deref().unwrap_or("client").to_owned();
    let numbers: Vec<u64> = text.split(' ').filter_map(|word| word.parse().ok()).collect();
    let has = |words| text.contains(words);
    let command = match command.as_deref() {
        _ if has("Free up disk space") => return Ok(Some(Action::FreeUpSpace { host })),
        _ if has("move the journal's directory elsewhere") => {
            return Ok(Some(Action::RemoveJournal { host }));
        }
        _ if has("Recover from the loss of a majority") || has("No NameNode fits the journal") => {
            return Ok(Some(Action::RecoverMajority));
        }
        // The NameNodes of these tests are known to need every segment.
        _ if has("The journal begins at") => {
            return Ok(Some(Action::FillGap { first: 1, last: numbers[0] - 1 }));
        }
        _ if has("Fill a gap in the journal") => {
            return Ok(Some(Action::FillGap { first: numbers[0], last: numbers[1] }));
        }
        _ if has("If you are converting") || text.starts_with("Wait") => return Ok(None),
        Some("systemctl status journalnode") => "systemctl start journalnode",
        Some(command)
            if command.contains(" status")
                || CHECKS.iter().any(|check| command.starts_with(check)) =>
        {
            return Ok(None);
        }
        Some(command) => command,
        None if has("firewall") => return Ok(None),
        None => bail!("the operator does not understand: {text}"),
    };
    Ok(Some(Action::Run { host, command: command.to_owned() }))
}
