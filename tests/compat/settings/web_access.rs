//! Web authentication that only Java can provide must neither stop a node nor open its pages.

use std::process::Command;

use anyhow::{Result, ensure};
use system_tests::cluster::secure_site;
use system_tests::hadoop::JournalNodeKind::{Java, Rust};
use system_tests::hadoop::{JournalNode, Release, Site, add_tickets};
use system_tests::kerberos::Kdc;
use system_tests::process::WorkDir;

const TYPE: &str = "hadoop.http.authentication.type";
const SEGMENT: &str = "/getJournal?jid=j&segmentTxId=1&user.name=jn";

fn is_denied(node: &JournalNode, path: &str, options: &[&str]) -> Result<bool> {
    let mut curl = Command::new("curl");
    curl.args(["-sS", "--noproxy", "*", "-o", "/dev/null", "-w", "%{http_code}"]).args(options);
    add_tickets(&mut curl, &node.conf_dir());
    let output =
        curl.arg(format!("http://localhost:{}{path}", node.http_address().port())).output()?;
    ensure!(output.status.success(), "{output:?}");
    Ok(matches!(&output.stdout[..], b"401" | b"403"))
}

#[test]
fn with_ldap_both_journalnodes_start_and_reject_anonymous_callers() {
    WorkDir::run("settings-ldap", |root| {
        let mut site = Site::new();
        site.with_release(Release::UNDER_TEST)
            .set(TYPE, "ldap")
            .set("hadoop.http.authentication.ldap.providerurl", "ldap://127.0.0.1:0")
            .set("hadoop.http.authentication.ldap.basedn", "dc=test")
            .set("hadoop.http.authentication.kerberos.endpoint.whitelist", "/jmx,/live");
        for kind in [Java, Rust] {
            let mut node = JournalNode::new("jn", kind, root)?;
            node.configure(&site)?;
            node.start()?;
            for path in [SEGMENT, "/jmx", "/conf?user.name=root", "/metrics"] {
                ensure!(is_denied(&node, path, &[])?, "{kind} serves {path}");
            }
            ensure!(kind == Java || !is_denied(&node, "/live", &[])?, "probes are rejected");
            node.kill()?;
        }
        Ok(())
    });
}

#[test]
fn a_namenode_with_a_ticket_reaches_the_segments_whatever_protects_the_pages() {
    WorkDir::run("settings-handlers", |root| {
        let kdc = Kdc::start(root)?;
        let mut site = secure_site(&kdc)?;
        let keytab = "${dfs.journalnode.keytab.file}";
        let schemes = "hadoop.http.authentication.multi-scheme-auth-handler.schemes";
        site.set("dfs.namenode.rpc-address", "localhost:0")
            .set(schemes, "Basic,Negotiate")
            .set(format!("{schemes}.negotiate.handler"), "kerberos");
        let ticket = ["--negotiate", "-u", ":"];
        for (handler, keytab, are_pages_closed) in [
            ("ldap", keytab, true),
            ("org.example.Handler", keytab, true),
            ("kerberos", "/no/such.keytab", true),
            ("KERBEROS", keytab, false),
            ("multi-scheme", keytab, false),
        ] {
            site.set(TYPE, handler).set("hadoop.http.authentication.kerberos.keytab", keytab);
            let mut node = JournalNode::new("jn", Rust, root)?;
            node.configure(&site)?;
            node.start()?;
            ensure!(is_denied(&node, SEGMENT, &[])? && is_denied(&node, "/jmx", &[])?, "{handler}");
            ensure!(!is_denied(&node, SEGMENT, &ticket)?, "{handler}: no download");
            ensure!(is_denied(&node, "/jmx", &ticket)? == are_pages_closed, "{handler}: /jmx");
            node.kill()?;
        }
        Ok(())
    });
}
