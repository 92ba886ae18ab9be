use std::fs;
use std::net::TcpListener;

use serde_json::Value;

use super::live::{Ran, tool};
use super::support::{ConfigDir, Node, RawConnection, requests, site_file};

fn check(config: &ConfigDir, options: &[&str]) -> Ran {
    let config = config.path().to_str().unwrap();
    tool(["check", "--config", config].iter().chain(options))
}

/// The row about something.
fn row<'a>(report: &'a Value, part: &str, what: &str) -> &'a Value {
    let rows = report["findings"].as_array().unwrap();
    let is_it = |row: &&Value| row["part"] == part && row["what"] == what;
    rows.iter().find(is_it).unwrap_or_else(|| panic!("no {part}, {what} in {report:#}"))
}

/// The tests keep their files in memory, or in /tmp.
fn without_tmp(mut report: Value) -> Value {
    let rows = report["findings"].as_array_mut().unwrap();
    rows.retain(|row| !row["found"].as_str().unwrap().contains("emptied on reboot"));
    report
}

#[test]
fn a_valid_configuration_passes_and_nothing_is_changed() {
    let config = ConfigDir::new(&[
        ("dfs.namenode.shared.edits.dir", "qjournal://127.0.0.1:1;127.0.0.1:2;127.0.0.1:3/j"),
        ("dfs.journalnode.restart.request-roll", "false"),
        ("dfs.journalnode.restart.shutdown-wait", "0"),
    ]);
    let ran = check(&config, &["--json"]);
    assert_eq!((ran.status, ran.err.as_str()), (0, ""), "{ran:?}");
    let report = without_tmp(ran.json());
    assert_eq!(report["all_well"], true);
    let rows = report["findings"].as_array().unwrap();
    assert!(rows.iter().all(|row| row["state"] == "ok"), "{report:#}");
    let directory = row(&report, "configuration", "directory")["found"].as_str().unwrap();
    assert_eq!(directory, format!("{} (from --config)", config.path().display()));
    assert!(!config.edits().exists(), "the directory was made");
}

#[test]
fn the_check_passes_and_reports_a_running_daemon() {
    let config = ConfigDir::new(&[]);
    let node = Node::start(config.command());
    RawConnection::open(node.rpc).call("format", &requests::format("j", false)).ok::<()>();
    let rpc = format!("dfs.journalnode.rpc-address={}", node.rpc);
    let ran = check(&config, &["-D", &rpc, "--json"]);
    assert_eq!(ran.status, 0, "{ran:?}");
    let report = ran.json();
    let who = format!("journalnode (process {})", node.pid());
    let port = row(&report, "ports", "dfs.journalnode.rpc-address");
    assert_eq!(port["found"], format!("{}: {who} is listening on that port", node.rpc));
    let journal = config.edits().join("j");
    let journal = row(&report, "directories", journal.to_str().unwrap());
    assert_eq!(journal["found"], format!("in use by {who}"));
}

#[test]
fn a_journal_that_the_site_files_do_not_name_is_reported() {
    let key = "dfs.namenode.shared.edits.dir";
    let config = ConfigDir::new(&[("dfs.journalnode.restart.request-roll", "false")]);
    let assert_reported = |options: &[&str], part, what, cause| {
        let report = check(&config, &[&["--json"], options].concat()).json();
        let row = row(&report, part, what);
        let found = row["found"].as_str().unwrap();
        assert!(row["state"] == "doubtful" && found.contains(cause), "{row:#}");
    };
    assert_reported(&[], "configuration", key, "name no journal");

    fs::create_dir_all(config.current("other")).unwrap();
    let named = format!("-D{key}=qjournal://127.0.0.1:1/j");
    assert_reported(&[&named], "configuration", key, "edits/other, so this node has no peers");
    assert_reported(&[&named], "restarts", "journal j", "NameNodes of this journal are unknown");
}

#[test]
fn every_mistake_is_found_at_once() {
    let taken = TcpListener::bind("127.0.0.1:0").unwrap();
    let taken = taken.local_addr().unwrap().to_string();
    let config = ConfigDir::new(&[
        ("dfs.journalnode.handler.count", "many"),
        ("dfs.journalnode.edits.dir.perm", "rwx"),
        ("hadoop.security.authentication", "kerberos"),
        ("dfs.journalnode.http-address", &taken),
        ("dfs.journalnode.sync.intervall", "5"),
        ("dfs.namenode.shared.edits.dir", "qjournal://no-such-host.invalid/j"),
    ]);
    fs::write(config.edits(), "a file").unwrap();
    let ran = check(&config, &["--json"]);
    assert_eq!(ran.status, 1, "{ran:?}");
    let report = ran.json();
    let file = config.path().join("hdfs-site.xml").display().to_string();
    for (part, what, state, remedy) in [
        ("configuration", "dfs.journalnode.handler.count", "bad", file.as_str()),
        ("configuration", "dfs.journalnode.edits.dir.perm", "doubtful", &file),
        ("configuration", "dfs.journalnode.kerberos.principal", "bad", "(from --config)"),
        ("configuration", "dfs.journalnode.keytab.file", "bad", "belongs in hdfs-site.xml"),
        ("configuration", "dfs.journalnode.sync.intervall", "doubtful", "sync.interval,"),
        ("directories", "dfs.journalnode.edits.dir", "bad", &file),
        ("ports", "dfs.journalnode.http-address", "bad", &file),
        ("names", "no-such-host.invalid", "doubtful", "/etc/hosts"),
    ] {
        let row = row(&report, part, what);
        let remedy_text = row["remedy"].as_str().unwrap();
        assert!(row["state"] == state && remedy_text.contains(remedy), "{row:#}");
    }
    let text = check(&config, &[]);
    assert_eq!(text.status, 1);
    assert!(text.out.contains("What to do") && text.out.contains(" bad, "), "{}", text.out);
}

#[test]
fn a_certificate_that_cannot_be_read_is_found() {
    let config = ConfigDir::new(&[
        ("dfs.http.policy", "HTTP_AND_HTTPS"),
        ("dfs.journalnode.https-address", "127.0.0.1:0"),
    ]);
    let keystore = ("ssl.server.keystore.location", "/no/such/keystore");
    config.write("ssl-server.xml", &site_file(&[keystore]));
    let report = check(&config, &["--json"]).json();
    let row = row(&report, "security", keystore.0);
    assert!(row["found"].as_str().unwrap().contains(keystore.1), "{row:#}");
    assert!(row["remedy"].as_str().unwrap().ends_with("/ssl-server.xml"), "{row:#}");
}

#[test]
fn two_servers_on_one_port_are_found() {
    let config = ConfigDir::new(&[
        ("dfs.journalnode.rpc-address", "127.0.0.1:1"),
        ("dfs.journalnode.http-address", "0.0.0.0:1"),
    ]);
    let report = check(&config, &["--json"]).json();
    let row = row(&report, "ports", "dfs.journalnode.http-address");
    assert_eq!(row["found"], "0.0.0.0:1 is also used by dfs.journalnode.rpc-address");
}

#[test]
fn unreadable_input_is_a_finding_and_a_wrong_option_exits_with_2() {
    let config = ConfigDir::new(&[]);
    config.write("core-site.xml", "<configuration>\n<property>\n</configuration>\n");
    let ran = check(&config, &["--json"]);
    assert_eq!(ran.status, 1, "{ran:?}");
    let found = ran.json()["findings"][0]["found"].to_string();
    assert!(found.contains("core-site.xml:3"), "{found}");
    assert_eq!(check(&config, &["--jsn"]).status, 2);
}

#[test]
fn an_authentication_type_that_locks_out_the_namenodes_is_bad() {
    let key = "hadoop.http.authentication.type";
    let report = check(&ConfigDir::new(&[(key, "ldap")]), &["--json"]).json();
    let row = row(&report, "configuration", key);
    let found = row["found"].as_str().unwrap();
    assert!(row["state"] == "bad" && found.contains("NameNodes cannot download"), "{row:#}");
}

#[test]
fn the_advice_for_shared_keys_keeps_hadoops_daemons_working() {
    let ldap = "org.apache.hadoop.security.LdapGroupsMapping";
    for (key, value, advice) in [
        ("dfs.journalnode.edit-cache-size.bytes", "64m", "write 67108864"),
        ("dfs.journalnode.edit-cache-size.bytes", "2g", "write 2000000000,"),
        ("hadoop.security.group.mapping", ldap, "keep the mapping"),
        ("hadoop.http.authentication.kerberos.endpoint.whitelist", "metrics", "with /metrics"),
    ] {
        let config = ConfigDir::new(&[(key, value), ("dfs.ha.tail-edits.in-progress", "true")]);
        let report = config.command().args(["check", "--json"]).output().unwrap().stdout;
        let report = String::from_utf8(report).unwrap();
        assert!(report.contains(advice), "{report}");
    }
}

#[test]
fn the_remedy_for_a_blocked_group_is_to_replace_the_group() {
    let key = "hadoop.security.group.mapping";
    let config = ConfigDir::new(&[
        (key, "org.apache.hadoop.security.LdapGroupsMapping"),
        ("hadoop.security.authorization", "true"),
        ("security.qjournal.service.protocol.acl.blocked", "guest contractors"),
    ]);
    let report = check(&config, &["--json"]).json();
    let row = row(&report, "configuration", key).to_string();
    assert!(row.contains("blocked group contractors"), "{row}");
    assert!(row.contains("replace the groups in the service-level ACLs with user names"), "{row}");
}

#[test]
fn a_suffix_without_an_effect_is_reported() {
    for (key, is_reported) in [
        ("dfs.journalnode.scrub.interval.ns", true),
        ("dfs.journalnode.rpc-address.ns", true),
        ("hadoop.security.authorization.ns", true),
        ("dfs.namenode.shared.edits.dir.sn", true),
        ("dfs.ha.zkfc.rs.self-fencing.sn", true),
        ("dfs.ha.zkfc.rs.self-fencing.ns", false),
        ("dfs.client.failover.proxy.provider.ns", false),
    ] {
        let config = ConfigDir::new(&[("dfs.nameservices", "ns"), (key, "true")]);
        let report = check(&config, &["--json"]).json();
        let is_warning = |row: &Value| row["what"] == key && row["state"] == "doubtful";
        let rows = report["findings"].as_array().unwrap();
        assert_eq!(rows.iter().any(is_warning), is_reported, "{key}: {report:#}");
    }
}
