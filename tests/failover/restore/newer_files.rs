//! Recoveries in which the edit log cannot tell a wrong reload from good later work.

use std::fs;
use std::time::UNIX_EPOCH;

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
fn nothing_is_recovered_next_to_newer_files_without_a_choice() {
    WorkDir::run("failover.restore.newer_files", |root| {
        let site = Accident::prepare(root, Site::new(), Rust, JournalNodeKind::Rust)?;
        site.expect("client", "journalnode archive --to $PLACE --once", 0, "archived")?;
        let results = [
            spared_readme(&site).context("spared README"),
            reload_in_three_jobs(&site).context("three jobs"),
            rebuilt_partition(&site).context("rebuilt partition"),
            joined_versions(&site).context("joined versions"),
            on_a_terminal(&site).context("terminal"),
            reload_during_the_copy(&site).context("reload during the copy"),
            expiry_between_steps(&site).context("expiry between steps"),
            expiry_during_the_copy(&site).context("expiry during the copy"),
        ];
        let errors = results.into_iter().filter_map(Result::err);
        let errors: Vec<_> = errors.map(|error| format!("{error:#}")).collect();
        ensure!(errors.is_empty(), "{}", errors.join("\n"));
        Ok(())
    });
}

/// The files are older than the edits that a recovery reads, so only its marks show their state.
#[test]
fn a_repeated_recovery_knows_which_copies_are_complete() {
    WorkDir::run("failover.restore.old_copies", |root| {
        let site = Accident::prepare_with_clocks(root, Site::new())?;
        replay(&site, "/old", "create /closed/f c; create /open/f o; reopen /open/f p")?;
        // An append has no time, so a later edit has to show its age.
        replay(&site, "/old", "mkdir /later")?;
        site.set_clocks(3 * 24 * 3600)?;
        replay(&site, "/old", "snapshot /.snapshot/s; rm /closed; rm /open")?;
        let apply = |name| format!("{DELETED} /old/{name} --apply --yes");
        run(&site, &apply("closed"), 0, "are in place")?;
        run(&site, &apply("open"), 1, "Missing or incomplete: 1 path")?;
        replay(&site, "/old", "unsnapshot /.snapshot/s")?;
        run(&site, &apply("closed"), 0, "already been recovered")?;
        run(&site, &apply("open"), 1, "Missing or incomplete: 1 path").map(drop)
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
    let search = format!("{DELETED} /csv/t");
    let answer = run(site, &search, 0, &format!("together with {count} newer files"))?;
    ensure!(answer.lines().count() <= 12, "{answer}");
    let output = run(
        site,
        &format!("{search} --apply --yes --newer replace --all"),
        1,
        "Nothing was changed",
    )?;
    ensure!(ODD_PATHS.iter().all(|path| output.contains(path)), "a name is garbled");
    run(site, &format!("{search} --apply --yes --newer keep"), 0, "are in place")?;
    replay(site, "/csv", "create /t/later.csv l; unsnapshot /.snapshot/s")?;
    let command = printed_command(&output)?;
    run(site, command, 2, "add --yes")?;
    run(site, &format!("LC_ALL=C {command} --yes"), 0, &format!("Moved {count} newer files"))?;
    run(site, &format!("{command} --yes"), 0, "all came back")?;
    ensure_files(site, "/csv", "1.csv 2.csv README later.csv", count)
}

/// Deletes a table, and lets three jobs fill it. Returns the command that recovers the table.
fn reload(site: &Accident, root: &str) -> Result<String> {
    let loss = replay(site, root, "create /t/old o; snapshot /.snapshot/s; !rm /t")?;
    for job in ["x", "y", "z"] {
        let steps = format!("create /t/_temporary/f w; mv /t/_temporary/f /t/{job}");
        replay(site, root, &format!("{steps}; rm /t/_temporary"))?;
    }
    Ok(format!("{DELETED} {root}/t --only {loss} --apply"))
}

fn reload_in_three_jobs(site: &Accident) -> Result<()> {
    let output = run(site, &reload(site, "/jobs")?, 1, "together with 3 newer files")?;
    replay(
        site,
        "/jobs",
        "create /t/_temporary/f w; mv /t/_temporary/f /t/unseen; rm /t/_temporary",
    )?;
    let command = printed_command(&output)?;
    run(site, &format!("{command} --yes"), 1, "have changed since they were listed")?;
    replay(site, "/jobs", "rm /t/unseen")?;
    let (two_groups, _) = command.rsplit_once(',').context("only one group")?;
    run(site, &format!("{two_groups} --yes"), 0, "Newer files to keep: 1.")?;
    ensure_files(site, "/jobs", "old z", 2)?;
    run(site, &format!("{command} --yes"), 0, "Moved 1 newer file")?;
    ensure_files(site, "/jobs", "old", 3)
}

/// The second loss is the reload that followed the first loss.
fn joined_versions(site: &Accident) -> Result<()> {
    let steps = "create /t/a a; snapshot /.snapshot/s; !rm /t/a; create /t/x x; \
                 snapshot /.snapshot/r; !rm /t/x; create /t/y y";
    let losses = replay(site, "/joined", steps)?;
    let line = format!("{DELETED} /joined/t --only {losses} --apply --yes");
    run(site, &format!("{line} --newer keep"), 1, "may have replaced the data")?;
    let output = run(site, &format!("{line} --force"), 1, "together with 1 newer file")?;
    ensure_files(site, "/joined", "y", 0)?;
    run(site, &format!("{} --yes", printed_command(&output)?), 0, "are in place")?;
    ensure_files(site, "/joined", "a x", 1)
}

fn on_a_terminal(site: &Accident) -> Result<()> {
    let terminal = format!("script -qec \"{}\" /dev/null", reload(site, "/asked")?);
    run(site, &format!(r"printf 'replace all\nno\n' | {terminal}"), 2, "cancelled")?;
    ensure_files(site, "/asked", "x y z", 0)?;
    run(site, &format!(r"printf 'y\nkeep\nreplace all\nyes\n' | {terminal}"), 0, "Moved 2 newer")?;
    ensure_files(site, "/asked", "old z", 2)
}

/// Returns a command that recovers `root` and runs `hdfs dfs ACTION` after the copy.
fn with_action_after_copy(site: &Accident, root: &str, action: &str) -> Result<String> {
    let wrapper = site.root.join("interfering-hdfs");
    let script = "#!/bin/bash -e\nhdfs \"$@\"\nif [[ $* = *' -cp '* ]]; then hdfs dfs ACTION; fi\n";
    fs::write(&wrapper, script.replace("ACTION", action))?;
    Ok(format!("chmod +x {0}; {DELETED} {root}/t --apply --yes --hdfs {0}", wrapper.display()))
}

fn reload_during_the_copy(site: &Accident) -> Result<()> {
    replay(site, "/race", "create /t/old o; snapshot /.snapshot/s; rm /t/old")?;
    let line = with_action_after_copy(site, "/race", "-touchz /race/t/reloaded")?;
    run(site, &line, 1, "newer files or jobs have appeared")?;
    ensure!(!site.hosts.client().exists(URI, "/race/t/old")?, "the old file is visible");
    Ok(())
}

fn rebuilt_partition(site: &Accident) -> Result<()> {
    let loss = replay(site, "/days", "create /t/d=99/old o; snapshot /.snapshot/s; !rm /t")?;
    for day in 0..100 {
        site.hosts.client().call(&["create", URI, &format!("/days/t/d={day}/wrong")])?;
    }
    replay(site, "/days", "rm /t/d=99; create /t/d=99/rebuilt r")?;
    let apply = format!("{DELETED} /days/t --only {loss} --apply --newer replace");
    let output = run(site, &apply, 1, "together with 100 newer files")?;
    run(site, &format!("{} --yes", printed_command(&output)?), 0, "are in place")?;
    ensure_files(site, "/days", "old", 100)
}

/// The name of the old file is in use, so that file waits in a hidden directory.
fn expiry_between_steps(site: &Accident) -> Result<()> {
    let steps = "create /t/d=1/old o; snapshot /.snapshot/s; !rm /t; create /t/d=1/old w";
    let loss = replay(site, "/expiry", steps)?;
    let apply = format!("{DELETED} /expiry/t --only {loss} --apply --yes");
    run(site, &format!("{apply} --newer keep"), 1, "NOT IN PLACE")?;
    replay(site, "/expiry", "unsnapshot /.snapshot/s")?;
    site.expect("client", &apply, 1, "may be in /expiry/.recovered-")?;
    run(site, &format!("{DELETED} /expiry/t"), 0, "all can come back")?;
    let output = run(site, &apply, 1, "Nothing was changed")?;
    run(site, &format!("{} --yes", printed_command(&output)?), 0, "are in place")?;
    run(site, &apply, 0, "already been recovered")?;
    ensure!(site.dfs("-cat /expiry/t/d=1/old")? == "o,", "the old file is not in place");
    ensure_files(site, "/expiry", "old", 1)
}

fn expiry_during_the_copy(site: &Accident) -> Result<()> {
    replay(site, "/late", "create /t/old o; snapshot /.snapshot/s; rm /t/old")?;
    let line = with_action_after_copy(site, "/late", "-deleteSnapshot /late s")?;
    let apply = format!("{DELETED} /late/t --apply --yes");
    run(site, &line, 2, "/late/.snapshot/s was deleted during the recovery")?;
    run(site, &apply, 1, "may be in /late/t/.journalnode-recovery-")?;
    ensure!(site.dfs("-cat /late/t/.journalnode-recovery-*/old")? == "o,", "the copy differs");
    let modified_ms: u128 = site.dfs("-stat %Y /late/t/.journalnode-recovery-*")?.trim().parse()?;
    ensure!(modified_ms <= UNIX_EPOCH.elapsed()?.as_millis(), "the directory has kept its mark");
    Ok(())
}
