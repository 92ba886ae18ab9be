//! SPNEGO for the segment downloads of a `journalnode` process, and failures of the library.

use std::fs;
use std::path::PathBuf;
use std::process::Command;
use std::time::Duration;

use serde_json::Value;
use system_tests::cluster::secure_site;
use system_tests::hadoop::add_tickets;
use system_tests::kerberos::Kdc;
use system_tests::process::{Daemon, Launcher, PortLease, built_binary, wait_until};
use tempfile::TempDir;

use crate::libraries::{Library, with_each_library};

const TIMEOUT: Duration = Duration::from_secs(60);
/// The status for an authorized caller, because the journal has no segments.
const ADMITTED: &str = "404";
const REJECTED: &str = "cannot accept a SPNEGO token";
const WITH_TICKET: [&str; 3] = ["--negotiate", "-u", ":"];

struct Host {
    library: Library,
    kdc: Kdc,
    http: PortLease,
    rpc: PortLease,
    root: TempDir,
}

impl Host {
    fn new(library: Library, web_authentication: &str) -> Self {
        let root = tempfile::tempdir().unwrap();
        let kdc = Kdc::start(root.path()).unwrap();
        let http = PortLease::take().unwrap();
        let rpc = PortLease::take().unwrap();
        let mut site = secure_site(&kdc).unwrap();
        site.set("dfs.namenode.rpc-address", "localhost:0")
            .set("dfs.journalnode.rpc-address", format!("localhost:{}", rpc.port()))
            .set("dfs.journalnode.http-address", http.address())
            .set("dfs.journalnode.edits.dir", root.path().join("edits").display())
            .set("hadoop.http.authentication.type", web_authentication)
            .set("hadoop.http.authentication.kerberos.keytab", "${dfs.journalnode.keytab.file}");
        site.write(&root.path().join("conf")).unwrap();
        let current = root.path().join("edits/j/current");
        fs::create_dir_all(&current).unwrap();
        let version =
            "namespaceID=1\nstorageType=JOURNAL_NODE\ncTime=0\nclusterID=c\nlayoutVersion=-67\n";
        fs::write(current.join("VERSION"), version).unwrap();
        Self { library, kdc, http, rpc, root }
    }

    fn path(&self, name: &str) -> PathBuf {
        self.root.path().join(name)
    }

    fn journalnode(&self) -> Command {
        let mut command = Launcher::here().command(built_binary("journalnode").unwrap());
        command.env("HADOOP_CONF_DIR", self.path("conf")).env("KRB5_CONFIG", self.kdc.krb5_conf());
        // The daemon must keep its replay cache even if the environment disables the default cache.
        command.env("KRB5RCACHEDIR", self.path("replays")).env("KRB5RCACHETYPE", "none");
        self.library.select(&mut command);
        command
    }

    fn start(&self) -> Daemon {
        let mut node = Daemon::spawn("jn", self.journalnode(), &self.path("jn.log")).unwrap();
        let responds = || Ok((self.download(&[]).status != "000").then_some(()));
        node.await_ready("the web server", TIMEOUT, responds).unwrap();
        node
    }

    fn status(&self) -> String {
        let journal = format!("qjournal://localhost:{}/j", self.rpc.port());
        let mut status = self.journalnode();
        add_tickets(&mut status, &self.path("conf"));
        status.args(["status", "-D", &format!("dfs.namenode.shared.edits.dir={journal}")]);
        let output = status.output().unwrap();
        String::from_utf8([output.stdout, output.stderr].concat()).unwrap()
    }

    fn download(&self, options: &[&str]) -> Download {
        let mut curl = Command::new("curl");
        curl.args(["-sv", "--noproxy", "*", "-o", "/dev/null", "-w", "%{http_code}"]).args(options);
        add_tickets(&mut curl, &self.path("conf"));
        let port = self.http.port();
        curl.arg(format!("http://localhost:{port}/getJournal?jid=j&segmentTxId=1&user.name=jn"));
        let output = curl.output().unwrap();
        let trace = String::from_utf8(output.stderr).unwrap();
        let mut headers = trace.lines().filter_map(|line| line.strip_prefix("> "));
        let authorization = headers.rfind(|header| header.starts_with("Authorization:"));
        let status = String::from_utf8(output.stdout).unwrap();
        Download { status, authorization: authorization.map(str::to_owned) }
    }
}

struct Download {
    status: String,
    authorization: Option<String>,
}

/// Returns the findings that `journalnode check` rates as bad.
fn bad_findings(mut journalnode: Command) -> String {
    let output = journalnode.args(["check", "--json"]).output().unwrap();
    let report: Value = serde_json::from_slice(&output.stdout).unwrap();
    let findings = report["findings"].as_array().unwrap().iter();
    let is_bad = |finding: &&Value| finding["state"].as_str().unwrap().eq_ignore_ascii_case("bad");
    findings.filter(is_bad).map(Value::to_string).collect()
}

#[test]
fn a_download_needs_a_token_that_is_new_even_after_a_hand_over() {
    with_each_library(|library| {
        for web_authentication in ["simple", "kerberos"] {
            let host = Host::new(library, web_authentication);
            fs::create_dir(host.path("replays")).unwrap();
            let mut node = host.start();
            assert_eq!(host.download(&[]).status, "401");
            let first = host.download(&WITH_TICKET);
            assert_eq!(first.status, ADMITTED);
            let replay = ["-H", &first.authorization.unwrap()];
            assert_eq!(host.download(&replay).status, "403");
            assert_eq!(bad_findings(host.journalnode()), "");
            node.be_replaced(TIMEOUT).unwrap();
            assert_eq!(host.download(&replay).status, "403");
            assert_eq!(host.download(&WITH_TICKET).status, ADMITTED);
        }
    });
}

#[test]
fn an_unusable_replay_cache_is_reported_and_closes_downloads_until_it_is_repaired() {
    with_each_library(|library| {
        for web_authentication in ["simple", "kerberos"] {
            let host = Host::new(library, web_authentication);
            let found = bad_findings(host.journalnode());
            assert!(found.contains("replay cache") && found.contains("/replays"), "{found}");
            assert!(!found.contains("keytab") && !found.contains("the value"), "{found}");
            let node = host.start();
            assert_eq!(host.download(&[]).status, "401");
            assert_eq!(host.download(&WITH_TICKET).status, "403");
            let is_logged = || {
                let log = fs::read_to_string(node.log())?;
                let mut rejections = log.lines().filter(|line| line.contains(REJECTED));
                anyhow::ensure!(rejections.next().is_some_and(|line| line.contains("cache")), log);
                Ok(Some(()))
            };
            wait_until("the cause in the log", TIMEOUT, is_logged).unwrap();
            let is_reported = || {
                let status = host.status();
                anyhow::ensure!(status.contains("KRB5RCACHEDIR"), "{status}");
                Ok(Some(()))
            };
            wait_until("the cause in the status", TIMEOUT, is_reported).unwrap();
            fs::create_dir(host.path("replays")).unwrap();
            assert_eq!(host.download(&WITH_TICKET).status, ADMITTED);
        }
    });
}

#[test]
fn an_unusable_file_of_the_replay_cache_fails_the_check() {
    with_each_library(|library| {
        let host = Host::new(library, "simple");
        fs::create_dir(host.path("replays")).unwrap();
        let node = host.start();
        assert_eq!(host.download(&WITH_TICKET).status, ADMITTED);
        node.kill().unwrap();
        let cache = fs::read_dir(host.path("replays")).unwrap().next().unwrap().unwrap();
        fs::remove_file(cache.path()).unwrap();
        fs::create_dir(cache.path()).unwrap();
        let found = bad_findings(host.journalnode());
        assert!(found.contains(cache.file_name().to_str().unwrap()), "{found}");
    });
}

/// The JournalNode of Hadoop 3.4 needs no such key.
#[test]
fn downloads_work_without_a_key_for_the_web_server() {
    with_each_library(|library| {
        let host = Host::new(library, "simple");
        let keytab = host.path("kdc/jn.keytab");
        let removal = format!("ktremove -k {} HTTP/localhost all\n", keytab.display());
        host.kdc.administer(&removal).unwrap();
        let _node = host.start();
        assert_eq!(host.download(&[]).status, ADMITTED);
    });
}

#[test]
fn a_library_that_cannot_work_stops_the_daemon_and_no_setting_is_blamed() {
    with_each_library(|library| {
        let host = Host::new(library, "simple");
        fs::write(host.path("libgssapi_krb5.so.2"), "").unwrap();
        fs::write(host.path("broken.conf"), "includedir /no/such/directory\n").unwrap();
        for (variable, file, advice) in [
            ("LD_LIBRARY_PATH", "", "libgssapi-krb5-2"),
            ("KRB5_CONFIG", "broken.conf", "Check krb5.conf"),
        ] {
            let journalnode = || {
                let mut command = host.journalnode();
                command.env(variable, host.path(file));
                command
            };
            let found = bad_findings(journalnode());
            assert_eq!(found.matches(advice).count(), 1, "{found}");
            assert!(!found.contains("keytab") && !found.contains("the value"), "{found}");
            let mut node = Daemon::spawn("jn", journalnode(), &host.path("jn.log")).unwrap();
            assert_eq!(node.await_exit(TIMEOUT).unwrap().code(), Some(255));
        }
    });
}
