//! `scripts/bench failover`: how long a failover takes with Hadoop's ZKFC and with `zkfc-rs`.

use std::path::PathBuf;

use anyhow::{Context, Result, bail};
use system_tests::bench::{
    ClientSettings, Fault, Fencing, Figures, Selection, json, measure, table,
};
use system_tests::hadoop::FailoverControllerKind;
use system_tests::process::WorkDir;

const DEFAULT_ROUNDS: usize = 10;

const USAGE: &str = "usage: scripts/bench failover [ROUNDS] [--fault kill|kill-both|freeze|stop|\
    switch|lose-host] [--client default|recommended] [--fencing sshfence|shell] \
    [--set KEY=VALUE]... [--ours] [--json FILE]";

fn main() -> Result<()> {
    let Arguments { selection, file, is_ours_alone } = arguments()?;
    let mut both = [Figures::default(), Figures::default()];
    let kinds = [FailoverControllerKind::Java, FailoverControllerKind::Rust];
    for (kind, figures) in kinds.into_iter().zip(&mut both) {
        if kind == FailoverControllerKind::Java && is_ours_alone {
            continue;
        }
        WorkDir::run(&format!("failover-bench.{kind}"), |root| {
            *figures = measure(root, kind, &selection)?;
            Ok(())
        });
    }
    let [java, rust] = &both;
    println!("{}", table(java, rust));
    if let Some(file) = file {
        let text = serde_json::to_string_pretty(&json(java, rust))?;
        std::fs::write(&file, text).with_context(|| format!("write {}", file.display()))?;
    }
    Ok(())
}

struct Arguments {
    selection: Selection,
    file: Option<PathBuf>,
    is_ours_alone: bool,
}

fn arguments() -> Result<Arguments> {
    let selection = Selection { rounds: DEFAULT_ROUNDS, ..Selection::default() };
    let mut arguments = Arguments { selection, file: None, is_ours_alone: false };
    let mut words = std::env::args().skip(1);
    while let Some(word) = words.next() {
        let selection = &mut arguments.selection;
        let mut value = || words.next().context(USAGE);
        match word.as_str() {
            "--fault" => selection.fault = Some(fault(&value()?)?),
            "--client" => selection.client = client(&value()?)?,
            "--fencing" => selection.fencing = Some(fencing(&value()?)?),
            "--set" => {
                let setting = value()?;
                let (key, value) = setting.split_once('=').context(USAGE)?;
                selection.settings.push((key.to_owned(), value.to_owned()));
            }
            "--ours" => arguments.is_ours_alone = true,
            "--json" => arguments.file = Some(value()?.into()),
            number => match number.parse() {
                Ok(number) if number > 0 => selection.rounds = number,
                _ => bail!(USAGE),
            },
        }
    }
    let Selection { client, fault, .. } = arguments.selection;
    if client == ClientSettings::Recommended && fault != Some(Fault::LoseHost) {
        bail!("--client recommended requires --fault lose-host");
    }
    Ok(arguments)
}

fn client(name: &str) -> Result<ClientSettings> {
    Ok(match name {
        "default" => ClientSettings::Default,
        "recommended" => ClientSettings::Recommended,
        _ => bail!(USAGE),
    })
}

fn fault(name: &str) -> Result<Fault> {
    Ok(match name {
        "kill" => Fault::KillNameNode,
        "kill-both" => Fault::KillBoth,
        "freeze" => Fault::Freeze,
        "stop" => Fault::StopController,
        "switch" => Fault::Switch,
        "lose-host" => Fault::LoseHost,
        _ => bail!(USAGE),
    })
}

fn fencing(name: &str) -> Result<Fencing> {
    Ok(match name {
        "sshfence" => Fencing::Ssh,
        "shell" => Fencing::Shell,
        _ => bail!(USAGE),
    })
}
