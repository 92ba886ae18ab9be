//! Replays the accidents of `recorded/cases.txt` on one cluster, and follows the advice of
//! `restore --deleted`. `RECOVERY_CASES` is a regular expression that selects cases by name.

use std::collections::BTreeSet;
use std::io::{BufRead, BufReader};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::UNIX_EPOCH;
use std::{env, fs};

use anyhow::{Context, Result, bail, ensure};
use regex::Regex;
use system_tests::hadoop::{Site, java};
use system_tests::process::{Daemon, WorkDir, built_binary};

use super::fixture::{Accident, URI};

const FILES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/failover/restore/recorded");

/// The pause between two cases. It keeps earlier cases out of most searches, which saves time.
const CASE_INTERVAL_SECONDS: i64 = 3 * 86_400;

#[test]
#[ignore = "slow: see tests/release-steps.txt"]
fn each_accident_ends_with_the_right_files() {
    WorkDir::run("failover.restore.recorded", |root| {
        let text = fs::read_to_string(format!("{FILES}/cases.txt"))?;
        let mut cases = parse_cases(&text)?;
        let selected = Regex::new(&env::var("RECOVERY_CASES").unwrap_or_default())?;
        cases.retain(|case| selected.is_match(case.name));
        ensure!(!cases.is_empty(), "nothing is selected");
        let mut cluster = Cluster::start(root)?;
        let mut failures = Vec::new();
        for case in &cases {
            failures.extend(cluster.run(case).context(case.name.to_owned())?);
        }
        ensure!(failures.is_empty(), "{}", failures.join("\n"));
        Ok(())
    });
}

/// A case of `cases.txt`, which explains the fields.
#[derive(Default)]
struct Case<'a> {
    name: &'a str,
    history: Vec<&'a str>,
    script: Vec<&'a str>,
    right_outcomes: Vec<Outcome>,
}

#[derive(Debug, PartialEq)]
struct Outcome {
    status: i32,
    /// `PATH:CONTENT` for each file in place, and `aside:CONTENT` for each file in a work directory.
    files: BTreeSet<String>,
}

fn parse_outcome(text: &str) -> Result<Outcome> {
    let mut words = text.split(' ');
    let status = words.next().context("no status")?.parse()?;
    Ok(Outcome { status, files: words.map(str::to_owned).collect() })
}

fn parse_cases(text: &str) -> Result<Vec<Case<'_>>> {
    let mut cases = Vec::new();
    let mut history = Vec::new();
    for line in text.lines().filter(|line| !line.starts_with('#')) {
        let (keyword, rest) = line.trim().split_once(' ').unwrap_or((line, ""));
        match (keyword, cases.last_mut()) {
            ("", _) => history.clear(),
            ("do", _) => history.extend(rest.split("; ")),
            ("case", _) => {
                cases.push(Case { name: rest, history: history.clone(), ..Case::default() });
            }
            ("run", Some(case)) => case.script.push(rest),
            ("expect" | "or", Some(case)) => case.right_outcomes.push(parse_outcome(rest)?),
            _ => bail!("cases.txt has an invalid line: {line}"),
        }
    }
    Ok(cases)
}

/// The run of one case.
struct Trial {
    /// The HDFS directory of the history.
    root: String,
    /// The local directory for the script's files.
    work: PathBuf,
    /// The transactions of the steps that are marked with `!`.
    marked: Vec<String>,
    script: Command,
}

struct Cluster {
    _daemons: [Daemon; 2],
    site: Accident,
    /// The port of the JVM that runs all `hdfs dfs` commands.
    shell_port: String,
    clock_offset_seconds: i64,
}

impl Cluster {
    fn start(root: &Path) -> Result<Self> {
        let mut settings = Site::new();
        // A roll could take the transaction ID that a replay expects for a marked step.
        settings.set("dfs.ha.log-roll.period", -1);
        // By default, closing a file often sleeps for 400 ms.
        settings.set("dfs.client.block.write.locateFollowingBlock.initial.delay.ms", 5);
        settings.set("dfs.client.block.write.locateFollowingBlock.retries", 12);
        let site = Accident::prepare_with_clocks(root, settings)?;
        let launcher = site.hosts.lab.host("client")?.launcher();
        let mut command = java(&launcher, site.hosts.conf(), "Driver")?;
        command.arg("sessions");
        let (shell, _, output) = Daemon::spawn_piped("shell", command, &root.join("shell.log"))?;
        let greeting = BufReader::new(output).lines().next().context("the JVM has exited")??;
        let shell_port = greeting.strip_prefix("OK ").context("no port")?.to_owned();
        site.expect("client", "journalnode archive --to $PLACE --once", 0, "archived")?;
        let archiver = site.start_archiver("")?;
        Ok(Self { _daemons: [shell, archiver], site, shell_port, clock_offset_seconds: 0 })
    }

    /// Runs a case, and returns the failure, if any.
    fn run(&mut self, case: &Case) -> Result<Option<String>> {
        self.advance_clocks(CASE_INTERVAL_SECONDS)?;
        let mut trial = self.prepare(case)?;
        let output = trial.script.output()?;
        let status = output.status.code().context("the script was killed")?;
        let outcome = Outcome { status, files: self.list_files(&trial.root)? };
        let is_right = case.right_outcomes.contains(&outcome);
        let summary =
            format!("{} is {}: {outcome:?}", case.name, if is_right { "right" } else { "wrong" });
        println!("== {summary}\n{}", String::from_utf8_lossy(&output.stdout));
        Ok((!is_right).then_some(summary))
    }

    /// Replays the history of a case in a new directory.
    fn prepare(&mut self, case: &Case) -> Result<Trial> {
        let root = format!("/{}", case.name);
        let work = self.site.root.join(format!("cases{root}"));
        fs::create_dir_all(&work)?;
        let line = format!("exec 2>&1; . \"$FILES/operator.sh\"\n{}", case.script.join("\n"));
        let mut script = self.site.command("client", &line)?;
        script.env("FILES", FILES).env("SHELL_PORT", &self.shell_port);
        let wrong = case.right_outcomes[0].files.iter().filter_map(|it| it.strip_prefix("aside:"));
        script
            .env("BINARY", built_binary("journalnode")?)
            .env("WRONG", Vec::from_iter(wrong).join(" "));
        script.env("R", &root).env("TMPDIR", &work);
        let mut trial = Trial { root, work, marked: Vec::new(), script };
        case.history.iter().try_for_each(|step| self.perform(&mut trial, step))?;
        trial.script.env("MARKED", trial.marked.join(","));
        Ok(trial)
    }

    fn perform(&mut self, trial: &mut Trial, step: &str) -> Result<()> {
        let root = &trial.root;
        match step.split(' ').collect::<Vec<_>>()[..] {
            ["wait", seconds] => self.advance_clocks(seconds.parse()?)?,
            ["note-time"] => {
                let now = UNIX_EPOCH.elapsed()?.as_secs().cast_signed() + self.clock_offset_seconds;
                trial.script.env("NOTED_SECONDS", now.to_string());
            }
            ["stop-archiver"] => {
                let place = trial.work.join("archive");
                fs::create_dir(&place)?;
                let line = format!("journalnode archive --to '{}' --once", place.display());
                self.site.expect("client", &line, 0, "archived")?;
                trial.script.env("PLACE", place);
            }
            ["snapshot", name] => self.replay(trial, &format!("snapshot /.snapshot/{name}"))?,
            ["trash", path] => {
                self.site.dfs(&format!("-D fs.trash.interval=60 -rm -r {root}{path}"))?;
            }
            ["put", path, content] => {
                let local = trial.work.join("content");
                fs::write(&local, format!("{content},"))?;
                self.site.dfs(&format!("-put -f {} {root}{path}", local.display()))?;
            }
            ["load", table, partition, name] => {
                let success = format!("{root}{table}/_SUCCESS");
                let pending = format!("{table}/_temporary/0/{partition}");
                let steps = format!(
                    "create {pending}/{name} {name}; mv {pending} {table}/{partition}; rm \
                     {table}/_temporary"
                );
                self.replay(trial, &steps)?;
                self.site.hosts.client().call(&["create", URI, &success])?;
            }
            _ => self.replay(trial, step)?,
        }
        Ok(())
    }

    fn replay(&self, trial: &mut Trial, steps: &str) -> Result<()> {
        let marked = self.site.hosts.client().call(&["replay", URI, &trial.root, steps])?;
        trial.marked.extend(Some(marked).filter(|marked| !marked.is_empty()));
        Ok(())
    }

    fn advance_clocks(&mut self, seconds: i64) -> Result<()> {
        self.clock_offset_seconds += seconds;
        self.site.set_clocks(self.clock_offset_seconds)
    }

    /// Returns the files that have content, and any work directories that are left without a need.
    fn list_files(&self, root: &str) -> Result<BTreeSet<String>> {
        let aside = Regex::new(r"/\.(recovered|replaced|journalnode)-")?;
        let mut files = BTreeSet::new();
        let mut work_directories = Vec::new();
        let listing = self.site.hosts.client().call(&["replay-describe", URI, root])?;
        for entry in listing.split_whitespace() {
            let [path, _mode, content] = entry.split(':').collect::<Vec<_>>()[..] else {
                bail!("the listing has an invalid entry: {entry}");
            };
            match (aside.is_match(path), content.strip_suffix(',')) {
                (false, None) => {}
                (false, Some(content)) => _ = files.insert(format!("{path}:{content}")),
                (true, None) => work_directories.push(path.to_owned()),
                (true, Some(content)) => _ = files.insert(format!("aside:{content}")),
            }
        }
        if !files.iter().any(|file| file.starts_with("aside:")) {
            files.extend(work_directories);
        }
        Ok(files)
    }
}
