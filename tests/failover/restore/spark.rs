//! Real Spark causes accidents, and judges the recoveries. The accidents are in `spark/`, and the
//! regular expression in `SPARK_ACCIDENTS` selects some of them by name.

use std::io::{BufRead, BufReader};
use std::process::Stdio;

use anyhow::{Context, ensure};
use system_tests::cluster::UserProcess;
use system_tests::hadoop::FailoverControllerKind::Rust;
use system_tests::hadoop::{JournalNodeKind, Site, installed_tool, table_formats_class_path};
use system_tests::process::WorkDir;

use super::fixture::Accident;

const SCRIPT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/failover/restore/spark/judge.py");

#[test]
#[ignore = "slow: see tests/release-steps.txt"]
fn spark_reads_the_lost_rows_and_all_later_work() {
    WorkDir::run("failover.restore.spark", |root| {
        let python = installed_tool("spark-submit")?.with_file_name("python");
        let mut site = Accident::prepare(root, Site::new(), Rust, JournalNodeKind::Rust)?;
        let _archiver = site.start_archiver("")?;
        let line = r#"cd "$WORK"; exec timeout 3600 "$PYTHON" -Bu "$SCRIPT" 2>spark.log"#;
        let mut command = site.command("client", line)?;
        command.env("WORK", root).env("PYTHON", python).env("SCRIPT", SCRIPT);
        let java = installed_tool("spark-java")?;
        command.env("JAVA_HOME", java.with_file_name("..").join("lib/jvm"));
        command.env("JARS", table_formats_class_path()?);
        let mut spark = command.stdout(Stdio::piped()).spawn()?;
        for line in BufReader::new(spark.stdout.take().context("no output")?).lines() {
            let line = line?;
            println!("{line}");
            if line == "kill the active NameNode" {
                site.hosts.kill("nn01", UserProcess::NameNode)?;
            }
        }
        ensure!(spark.wait()?.success(), "an accident has failed; see spark.log");
        ensure!(site.hosts.active() == Some("nn02"), "there was no failover");
        Ok(())
    });
}
