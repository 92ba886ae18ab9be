//! A browser shows the overview before, during and after a failover: from the controller that takes
//! over, and from a JournalNode.

use std::io::{BufRead, BufReader, Write};
use std::path::Path;
use std::process::{Child, ChildStdin, ChildStdout, Command, Stdio};

use anyhow::{Context, Result, ensure};
use system_tests::cluster::Cluster;
use system_tests::process::WorkDir;

use crate::kinds::rust;
use crate::lost_active::faults::{fence_refused, refusing};

#[test]
fn each_page_shows_a_failover_that_waits_for_fencing() {
    WorkDir::run("failover.overview", |root| {
        let mut cluster = Cluster::builder(root)
            .controllers(rust())
            .set("dfs.ha.fencing.methods", refusing(root))
            .set("dfs.ha.zkfc.rs.http-address", "127.0.0.1:0")
            .build()?;
        cluster.bring_up()?;
        let controller = cluster.controllers[1].http_address()?;
        let journalnode = cluster.journalnodes[0].http_address();
        let pages = [controller, journalnode].map(|page| format!("http://{page}/overview"));
        let mut browser = Browser::open(root, &pages)?;
        browser.expect("nn1 is active.")?;
        fence_refused(root, &mut cluster, || browser.expect("No NameNode is active."))?;
        browser.expect("nn2 is active.")
    });
}

/// A browser with some pages open. It exits when its standard input is closed.
struct Browser {
    _process: Child,
    input: ChildStdin,
    output: BufReader<ChildStdout>,
}

impl Browser {
    fn open(root: &Path, pages: &[String]) -> Result<Self> {
        let repository = Path::new(env!("CARGO_MANIFEST_DIR")).parent().context("no parent")?;
        let found = Command::new(repository.join("scripts/lib/browser")).output()?;
        ensure!(found.status.success(), "{}", String::from_utf8_lossy(&found.stderr));
        let found = String::from_utf8(found.stdout)?;
        let (browser, modules) = found.trim().split_once('\n').context("scripts/lib/browser")?;
        let mut process = Command::new("node")
            .arg(repository.join("tests/browser/failover.mjs"))
            .args([modules, browser])
            .arg(root.join("overview"))
            .args(pages)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()?;
        let input = process.stdin.take().context("no input")?;
        let output = BufReader::new(process.stdout.take().context("no output")?);
        Ok(Self { _process: process, input, output })
    }

    /// Waits until each page has this headline. The console must show no error, and axe-core must
    /// find no accessibility violation.
    fn expect(&mut self, headline: &str) -> Result<()> {
        writeln!(self.input, "{headline}")?;
        let mut answer = String::new();
        self.output.read_line(&mut answer)?;
        ensure!(answer.trim() == "ok", "{headline}: {answer}");
        Ok(())
    }
}
