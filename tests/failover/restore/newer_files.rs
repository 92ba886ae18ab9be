//! Recoveries in which the edit log cannot tell a wrong reload from good later work.

use std::fs;

use anyhow::{Context, Result, ensure};
use system_tests::hadoop::FailoverControllerKind::Rust;
use system_tests::hadoop::{JournalNodeKind, Site};
use system_tests::process::WorkDir;

use super::fixture::{Accident, URI};

const DELETED: &str = "journalnode restore --from $PLACE --deleted";
const MANY_FILES: usize = 2000;

/// Each name is a word of the shell, as the tool prints it.
const ODD_PATHS: [&str; 4] =
    ["'/csv/t/*[1]{a,b}?'", "'/csv/t/a b.csv'", r#"'/csv/t/it'\''s "$x"'"#, "'/csv/t/größe-表'"];

#[test]
fn newer_files_are_named_and_can_be_moved_aside_after_the_recovery() {
    WorkDir::run("failover.restore.newer_files", |root| {
        let site = Accident::prepare(root, Site::new(), Rust, JournalNodeKind::Rust)?;
        site.expect("client", "journalnode archive --to $PLACE --once", 0, "archived")?;
        let results = [
            spared_readme(&site).context("spared README"),
            reload_in_three_jobs(&site).context("three jobs"),
            rebuilt_partition(&site).context("rebuilt partition"),
            expiry_between_steps(&site).context("expiry between steps"),
            expiry_during_the_copy(&site).context("expiry during the copy"),
        ];
        let errors = results.into_iter().filter_map(Result::err);
        let errors: Vec<_> = errors.map(|error| format!("{error:#}")).collect();
        ensure!(errors.is_empty(), "{}", errors.join("\n"));
        Ok(())
    });
}

/// Returns the transactions of the steps that are marked with `!`.
fn replay(site: &Accident, root: &str, steps: &str) -> Result<String> {
    site.hosts.client().call(&["replay", URI, root, steps])
}

/// Updates the archive, and runs a command.
fn run(site: &Accident, line: &str, status: i32, text: &str) -> Result<String> {
    let line = format!("journalnode archive --to $PLACE --once >/dev/null; {line}");
    site.expect("client", &line, status, text)
}

fn printed_command(output: &str) -> Result<&str> {
    output.lines().find(|line| line.contains("--move-aside")).context("no command")
}

/// Checks the names of the files that a query reads, and the number of all other files.
fn ensure_files(site: &Accident, root: &str, expected: &str, aside: usize) -> Result<()> {
    let listing = site.dfs(&format!("-ls -R {root}"))?;
    let files = listing.lines().filter(|line| line.starts_with('-'));
    let (hidden, visible): (Vec<_>, Vec<_>) = files.partition(|line| line.contains("/.replaced-"));
    let names: Vec<_> = visible.iter().filter_map(|line| line.rsplit('/').next()).collect();
    ensure!(names.join(" ") == expected && hidden.len() == aside, "{listing}");
    Ok(())
}

fn spared_readme(site: &Accident) -> Result<()> {
    let steps = "create /t/README r; create /t/1.csv a; create /t/2.csv b; snapshot /.snapshot/s; \
                 rm /t/1.csv; rm /t/2.csv; create /t/wrong.csv w";
    replay(site, "/csv", steps)?;
    // `hdfs dfs` cannot create a name that is a glob pattern.
    let [glob, others @ ..] = ODD_PATHS;
    site.hosts.client().call(&["create", URI, glob.trim_matches('\'')])?;
    site.expect("client", &format!("hdfs dfs -touchz {}", others.join(" ")), 0, "")?;
    for number in 0..MANY_FILES {
        site.hosts.client().call(&["create", URI, &format!("/csv/t/part-{number}")])?;
    }
    let count = 1 + ODD_PATHS.len() + MANY_FILES;
    let warning = format!("WARNING: {count} newer files stay");
    let search = format!("{DELETED} /csv/t");
    let dry_run = run(site, &search, 0, &warning)?;
    let early = format!("{} --yes", printed_command(&dry_run)?);
    run(site, &early, 1, "No file was moved aside")?;
    run(site, &format!("{search} --apply"), 2, &warning)?;
    let output = run(site, &format!("{search} --apply --yes --newer replace"), 0, &warning)?;
    ensure!(output.matches("    stays: ").count() == count, "a file is not named");
    ensure!(ODD_PATHS.iter().all(|path| output.contains(path)), "a name is garbled");
    replay(site, "/csv", "create /t/later.csv l; unsnapshot /.snapshot/s")?;
    let command = printed_command(&output)?;
    run(site, command, 2, "add --yes")?;
    run(site, &format!("LC_ALL=C {command} --yes"), 0, &format!("Moved {count} newer files"))?;
    run(site, &format!("{command} --yes"), 0, "No file was moved aside")?;
    ensure_files(site, "/csv", "1.csv 2.csv README later.csv", count)
}

fn reload_in_three_jobs(site: &Accident) -> Result<()> {
    let loss = replay(site, "/jobs", "create /t/old o; snapshot /.snapshot/s; !rm /t")?;
    for job in ["x", "y", "z"] {
        let steps = format!("create /t/_temporary/f w; mv /t/_temporary/f /t/{job}");
        replay(site, "/jobs", &format!("{steps}; rm /t/_temporary"))?;
    }
    let apply = format!("{DELETED} /jobs/t --only {loss} --apply --yes");
    let output = run(site, &apply, 0, "WARNING: 2 newer files stay")?;
    let replace = output.lines().find(|line| line.starts_with("  hdfs ")).context("no swap")?;
    run(site, replace, 0, "")?;
    ensure_files(site, "/jobs", "old y z", 1)?;
    let group = output.split(", group ").nth(3).and_then(|rest| rest.split(':').next());
    let one_group = format!("{apply} --move-aside {}", group.context("no third group")?);
    run(site, &one_group, 0, "WARNING: 1 newer file stays")?;
    ensure_files(site, "/jobs", "old y", 2)?;
    run(site, &format!("{} --yes", printed_command(&output)?), 0, "Moved 1 newer file")?;
    ensure_files(site, "/jobs", "old", 3)
}

fn rebuilt_partition(site: &Accident) -> Result<()> {
    let loss = replay(site, "/days", "create /t/d=99/old o; snapshot /.snapshot/s; !rm /t")?;
    for day in 0..100 {
        site.hosts.client().call(&["create", URI, &format!("/days/t/d={day}/wrong")])?;
    }
    replay(site, "/days", "rm /t/d=99; create /t/d=99/rebuilt r")?;
    let apply = format!("{DELETED} /days/t --only {loss} --apply --newer replace");
    let output = run(site, &apply, 2, "moves aside: /days/t/d=99/rebuilt")?;
    ensure!(output.matches("    moves aside: ").count() == 100, "a file is not named");
    let output = run(site, &format!("{apply} --yes"), 0, "into place")?;
    ensure!(!output.contains("WARNING") && !output.contains("which --all shows"), "{output}");
    ensure_files(site, "/days", "old", 100)
}

fn expiry_between_steps(site: &Accident) -> Result<()> {
    let steps = "create /t/d=1/old o; snapshot /.snapshot/s; !rm /t; create /t/d=1/wrong w";
    let loss = replay(site, "/expiry", steps)?;
    let apply = format!("{DELETED} /expiry/t --only {loss} --apply --yes");
    run(site, &apply, 0, "NOT IN PLACE YET")?;
    replay(site, "/expiry", "unsnapshot /.snapshot/s")?;
    site.expect("client", &apply, 1, "may be in /expiry/.recovered-")?;
    run(site, &format!("{DELETED} /expiry/t"), 0, "all can come back")?;
    run(site, &format!("{apply} --newer replace"), 0, "Moved the old files into place")?;
    run(site, &apply, 0, "already been recovered")?;
    ensure_files(site, "/expiry", "old", 1)
}

fn expiry_during_the_copy(site: &Accident) -> Result<()> {
    replay(site, "/late", "create /t/old o; snapshot /.snapshot/s; rm /t/old")?;
    let wrapper = site.root.join("expiring-hdfs");
    let script = "#!/bin/bash -e\nhdfs \"$@\"\n\
                  if [[ $* = *' -cp '* ]]; then hdfs dfs -deleteSnapshot /late s; fi\n";
    fs::write(&wrapper, script)?;
    let apply = format!("{DELETED} /late/t --apply --yes");
    let line = format!("chmod +x {0}; {apply} --hdfs {0}", wrapper.display());
    run(site, &line, 2, "/late/.snapshot/s was deleted during the recovery")?;
    let output = run(site, &apply, 1, "may be in /late/t/.journalnode-recovery-")?;
    ensure!(!output.contains("GONE"), "{output}");
    ensure!(site.dfs("-cat /late/t/.journalnode-recovery-*/old")? == "o,", "the copy differs");
    Ok(())
}
