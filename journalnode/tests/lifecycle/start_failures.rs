//! JN-145: an invalid setting ends the process with 255, and the log says what to do.

use std::fs;
use std::net::TcpListener;

use super::support::{ConfigDir, Ended, Node, bare_command, run_to_the_end, site_file};

fn end_of(settings: &[(&str, &str)]) -> Ended {
    run_to_the_end(ConfigDir::new(settings).command())
}

/// Asserts exit status 255, no panic, and all of these texts in the log.
fn assert_refused(ended: &Ended, texts: &[&str]) {
    assert_eq!(ended.status, Some(255), "{}", ended.log);
    assert!(!ended.log.contains("panicked"), "{}", ended.log);
    for text in texts {
        assert!(ended.log.contains(text), "no {text:?} in:\n{}", ended.log);
    }
}

#[test]
fn a_relative_edits_directory() {
    let ended = end_of(&[("dfs.journalnode.edits.dir", "edits")]);
    assert_refused(&ended, &["should be an absolute path", "dfs.journalnode.edits.dir"]);
}

#[test]
fn an_edits_directory_that_cannot_be_made() {
    let config = ConfigDir::new(&[]);
    fs::write(config.edits(), "a file").unwrap();
    let ended = run_to_the_end(config.command());
    let path = config.edits().to_str().unwrap().to_owned();
    assert_refused(&ended, &[&path, "Not a directory", "dfs.journalnode.edits.dir"]);
}

#[test]
fn the_directory_of_the_only_nameservice_is_checked_too() {
    let ended = end_of(&[
        ("dfs.nameservices", "ns1"),
        ("dfs.journalnode.edits.dir.ns1", "relative/of/ns1"),
    ]);
    assert_refused(&ended, &["relative/of/ns1", "absolute"]);
}

#[test]
fn ports_in_use_are_named_with_their_keys() {
    let taken = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = taken.local_addr().unwrap().to_string();
    for key in ["dfs.journalnode.rpc-address", "dfs.journalnode.http-address"] {
        let ended = end_of(&[(key, &address)]);
        assert_refused(&ended, &[key, &address, "in use"]);
    }
}

#[test]
fn an_address_of_another_machine() {
    // 240.0.0.0/4 is reserved: no host has it.
    let ended = end_of(&[("dfs.journalnode.rpc-bind-host", "240.0.0.1")]);
    assert_refused(&ended, &["240.0.0.1", "dfs.journalnode.rpc-bind-host"]);
}

#[test]
fn a_host_that_does_not_resolve() {
    let ended = end_of(&[("dfs.journalnode.rpc-address", "no-such-host.invalid:8485")]);
    assert_refused(&ended, &["no-such-host.invalid", "dfs.journalnode.rpc-address"]);
}

#[test]
fn a_secure_node_without_a_principal_or_its_key_does_not_start() {
    let secure = ("hadoop.security.authentication", "kerberos");
    let principal = ("dfs.journalnode.kerberos.principal", "jn/_HOST@EXAMPLE.COM");
    assert_refused(&end_of(&[secure]), &[principal.0, "is not set"]);
    assert_refused(&end_of(&[secure, principal]), &["dfs.journalnode.keytab.file", "is not set"]);
    let keytab = ("dfs.journalnode.keytab.file", "/no/such.keytab");
    let ended = end_of(&[secure, principal, keytab]);
    assert_refused(&ended, &["/no/such.keytab", "must belong to the user"]);
    // JN-142: Hadoop's JournalNode reads this key only from files, and starts without security.
    let config = ConfigDir::new(&[]);
    let mut command = config.command();
    command.args(["-D", "hadoop.security.authentication=kerberos"]);
    assert_refused(&run_to_the_end(command), &[principal.0, "is not set"]);
    let ended = end_of(&[("hadoop.security.authentication", "token")]);
    assert_refused(&ended, &["hadoop.security.authentication", "expected simple or kerberos"]);
}

#[test]
fn an_invalid_http_policy() {
    assert_refused(&end_of(&[("dfs.http.policy", "HTTP")]), &["dfs.http.policy", "HTTP_ONLY"]);
}

#[test]
fn https_without_a_certificate_says_what_is_missing() {
    const HTTPS: (&str, &str) = ("dfs.http.policy", "HTTPS_ONLY");
    let refused = |file: Option<&[(&str, &str)]>, texts: &[&str]| {
        let config = ConfigDir::new(&[HTTPS, ("dfs.journalnode.https-address", "127.0.0.1:0")]);
        if let Some(settings) = file {
            config.write("ssl-server.xml", &site_file(settings));
        }
        assert_refused(&run_to_the_end(config.command()), texts);
    };
    refused(None, &["ssl-server.xml was not found", "dfs.journalnode.https.tls.certificate"]);
    refused(Some(&[]), &["ssl-server.xml does not set ssl.server.keystore.location"]);
    let keystore = ("ssl.server.keystore.location", "/no/such/keystore");
    refused(Some(&[keystore]), &["/no/such/keystore", "No such file"]);
    let provider = ("hadoop.security.credential.provider.path", "jceks://file/x.jceks");
    refused(Some(&[keystore, provider]), &["jceks://file/x.jceks", "ssl.server.keystore.password"]);
    let half = end_of(&[HTTPS, ("dfs.journalnode.https.tls.key", "/k.pem")]);
    assert_refused(&half, &["/k.pem", "the certificate and the key to be set together"]);
}

#[test]
fn xml_that_is_not_well_formed() {
    let config = ConfigDir::new(&[]);
    config.write("core-site.xml", "<configuration>\n<property>\n</configuration>\n");
    let ended = run_to_the_end(config.command());
    assert_refused(&ended, &["core-site.xml:3", "not well-formed"]);
}

#[test]
fn values_that_make_no_sense() {
    for (key, value) in [
        ("dfs.journalnode.handler.count", "many"),
        ("dfs.journalnode.rpc-address", "127.0.0.1:99999"),
        ("dfs.journalnode.http-address", "host:port"),
        ("ipc.maximum.data.length", "12345678901"),
        ("ipc.server.max.connections", "x"),
        ("ipc.server.listen.queue.size", "${dfs.no.such.key}"),
    ] {
        let ended = end_of(&[(key, value)]);
        assert_refused(&ended, &[key, value]);
    }
}

#[test]
fn invalid_values_that_the_node_can_do_without_are_logged() {
    let invalid = [
        ("dfs.journalnode.edits.dir.perm", "rwx"),
        ("dfs.journalnode.free-space.reserve.bytes", "-1"),
        ("dfs.journalnode.edit-cache-size.bytes", "-5"),
        ("dfs.journalnode.index.dir", "relative"),
        ("dfs.journalnode.restart.shutdown-wait", "long"),
        ("dfs.image.transfer.timeout", "soon"),
        ("dfs.image.transfer.bandwidthPerSec", "fast"),
        ("ipc.server.purge.interval", "1 week"),
    ];
    let config =
        ConfigDir::new(&[&invalid[..], &[("dfs.ha.tail-edits.in-progress", "true")]].concat());
    let log = Node::start(config.command()).log();
    for (key, value) in invalid {
        let is_reported = |line: &str| ["WARN", key, value].iter().all(|text| line.contains(text));
        assert!(log.lines().any(is_reported), "no {key} in:\n{log}");
    }
}

#[test]
fn https_that_only_java_can_serve_closes_only_the_https_port() {
    let keystore =
        concat!(env!("CARGO_MANIFEST_DIR"), "/../proto/conf/src/keystore/testdata/identity.p12");
    let location = ("ssl.server.keystore.location", keystore);
    let password = ("ssl.server.keystore.password", "storepass");
    let ciphers = ("ssl.server.include.cipher.list", "TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA256");
    for settings in [
        &[location, password, ciphers][..],
        &[location, ("hadoop.security.credential.provider.path", "jceks://hdfs/ssl.jceks")],
        &[(location.0, "NONE"), ("ssl.server.keystore.type", "PKCS11")],
    ] {
        let config = ConfigDir::new(&[
            ("dfs.http.policy", "HTTP_AND_HTTPS"),
            ("dfs.journalnode.https-address", "127.0.0.1:0"),
        ]);
        config.write("ssl-server.xml", &site_file(settings));
        let log = Node::start(config.command()).log();
        assert!(log.contains("the HTTPS port rejects all clients"), "{log}");
    }
}

#[test]
fn configuration_that_was_named_must_exist() {
    let config = ConfigDir::new(&[]);
    let mut command = config.command();
    command.args(["-conf", "/no/such/file.xml"]);
    assert_refused(&run_to_the_end(command), &["/no/such/file.xml", "-conf"]);
    let mut command = bare_command();
    command.args(["--config", "/no/such/directory"]);
    assert_refused(&run_to_the_end(command), &["/no/such/directory", "--config"]);
    let mut command = bare_command();
    command.env("HADOOP_CONF_DIR", "/no/such/directory");
    assert_refused(&run_to_the_end(command), &["/no/such/directory", "HADOOP_CONF_DIR"]);
}
