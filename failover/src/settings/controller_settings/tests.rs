use std::path::{Path, PathBuf};
use std::time::Duration;

use hadoop_conf::{Environment, GenericOptions};

use super::super::host::tests::Table;
use super::*;
use crate::settings::SaslLogin;
use crate::zookeeper::AclEntry;

const NN1: &str = "10.0.0.1";
const NN2: &str = "10.0.0.2";

/// Returns the configuration from a real cluster's site files, which contain comments, and adds
/// `pairs` to it.
fn conf(pairs: &[(&str, &str)]) -> Configuration {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../proto/conf/src/testdata");
    let config = ["--config".to_owned(), folder.display().to_string()];
    let options = GenericOptions::parse(config).unwrap();
    let mut conf = options.load(Environment::empty()).unwrap();
    pairs.iter().for_each(|(key, value)| conf.set(key, value, "test"));
    conf
}

fn on(host: &str) -> Table {
    Table::of(host, &[("nn01", NN1), ("nn02", NN2)])
}

fn settings(pairs: &[(&str, &str)]) -> ControllerSettings {
    ControllerSettings::from_conf_on(&conf(pairs), &on(NN1)).unwrap()
}

fn failure(host: &str, pairs: &[(&str, &str)]) -> StartFailure {
    ControllerSettings::from_conf_on(&conf(pairs), &on(host)).unwrap_err()
}

fn value_failure(pairs: &[(&str, &str)]) -> String {
    let failure = failure(NN1, pairs);
    assert_eq!(failure.exit_code(), 1);
    failure.to_string()
}

/// Returns what `zkfc-rs doctor` reports about the settings that the controller ignores.
fn ignored(settings: &ControllerSettings) -> String {
    let findings = hadoop_health::checks::site_files::check(&settings.conf);
    findings.into_iter().map(|finding| finding.found).collect()
}

fn address(text: &str) -> HostPort {
    HostPort::parse(text, 0).unwrap()
}

#[test]
fn fc_048_each_host_finds_its_namenode_by_address() {
    for (host, namenode, other) in [(NN1, "nn1", "nn2"), (NN2, "nn2", "nn1")] {
        let settings = ControllerSettings::from_conf_on(&conf(&[]), &on(host)).unwrap();
        assert_eq!(settings.local.id, NameNodeId::new("nsd1907", namenode));
        let peers: Vec<_> = settings.peers.iter().map(|peer| peer.id.namenode.as_str()).collect();
        assert_eq!(peers, [other]);
    }
}

#[test]
fn site_files_of_a_real_cluster_give_hadoops_defaults() {
    let settings = settings(&[]);
    let local = &settings.local;
    assert_eq!(local.service_address, address("nn01:8020"));
    assert_eq!(local.health_address(), &address("nn01:8020"));
    assert_eq!(local.http_address, address("nn01:50070"));
    assert_eq!(local.fencing_methods.as_deref().map(str::trim), Some("sshfence"));
    assert_eq!(settings.peers[0].zkfc_address(), address("nn02:8019"));
    assert_eq!(settings.rpc_bind, address("nn01:8019"));
    assert_eq!(settings.http_address, PagesAddress::Default);
    let zookeeper = &settings.zookeeper;
    assert_eq!(zookeeper.quorum, "node1:2181,node2:2181,node3:2181");
    assert_eq!(zookeeper.parent, "/hadoop-ha/nsd1907");
    assert_eq!(zookeeper.session_timeout, Duration::from_secs(10));
    assert_eq!(zookeeper.acl, AclEntry::parse_list("world:anyone:rwcda").unwrap());
    assert_eq!((zookeeper.operation_retries, &zookeeper.tls), (3, &None));
    assert_eq!(settings.health.rpc_timeout, Duration::from_secs(45));
    assert_eq!(settings.health.thread_dump_timeout, Some(Duration::from_secs(20)));
    assert_eq!(settings.transitions.new_active_timeout, Duration::from_secs(60));
    assert_eq!(settings.transitions.graceful_fence_timeout, Duration::from_secs(5));
    let node = settings.active_node(8019);
    assert_eq!((node.hostname.as_str(), node.port, node.zkfc_port), ("nn01", 8020, 8019));
}

#[test]
fn fc_048_pinned_names_win_and_ambiguity_does_not_start() {
    let pinned = settings(&[("dfs.ha.namenode.id", "nn2")]);
    assert_eq!(pinned.local.id.namenode, "nn2");
    let both = failure(NN1, &[("dfs.namenode.rpc-address.nsd1907.nn2", "10.0.0.1:8021")]);
    assert_eq!(both.exit_code(), 1);
    assert!(both.to_string().contains("dfs.ha.namenode.id"), "{both}");
    let neither = failure("10.0.0.3", &[]);
    assert!(matches!(neither, StartFailure::NoNameNode { .. }), "{neither}");
}

#[test]
fn fc_048_one_of_several_nameservices_is_found_by_address() {
    let federation = [
        ("dfs.nameservices", "other,nsd1907"),
        ("dfs.ha.namenodes.other", "nn1,nn2"),
        ("dfs.namenode.rpc-address.other.nn1", "10.0.1.1:8020"),
        ("dfs.namenode.rpc-address.other.nn2", "10.0.1.2:8020"),
    ];
    assert_eq!(settings(&federation).local.id, NameNodeId::new("nsd1907", "nn1"));
    let elsewhere = failure("10.0.0.3", &federation);
    assert!(matches!(elsewhere, StartFailure::NoNameservice { .. }), "{elsewhere}");
    let pinned =
        [&federation[..], &[("dfs.nameservice.id", "other"), ("dfs.ha.namenode.id", "nn2")]];
    assert_eq!(settings(&pinned.concat()).local.id, NameNodeId::new("other", "nn2"));
}

#[test]
fn fc_049_one_namenode_is_not_ha() {
    for ids in ["nn1", "", "nn1,nn3"] {
        let failure = failure(NN1, &[("dfs.ha.namenodes.nsd1907", ids)]);
        assert!(matches!(failure, StartFailure::NotHighlyAvailable { .. }), "{ids}: {failure}");
        assert_eq!(failure.exit_code(), 1);
    }
}

#[test]
fn fc_050_disabled_automatic_failover_exits_with_5_and_is_set_per_nameservice() {
    let enabled = "dfs.ha.automatic-failover.enabled";
    assert_eq!(failure(NN1, &[(enabled, "false")]).exit_code(), 5);
    assert_eq!(
        failure(NN1, &[("dfs.ha.automatic-failover.enabled.nsd1907", "false")]).exit_code(),
        5
    );
    settings(&[(enabled, "false"), ("dfs.ha.automatic-failover.enabled.nsd1907", "true")]);
    // This key is checked before any ZooKeeper setting.
    assert_eq!(
        failure(NN1, &[(enabled, "false"), ("ha.zookeeper.acl", "nonsense")]).exit_code(),
        5
    );
}

#[test]
fn fc_015_own_zookeeper_keys_win_the_most_specific_first() {
    let settings = settings(&[
        ("ha.zookeeper.quorum.nsd1907", "a:2181"),
        ("ha.zookeeper.quorum.nsd1907.nn1", "b:2181"),
        ("ha.zookeeper.parent-znode.nsd1907", "/prod"),
        ("ha.zookeeper.session-timeout.ms.nsd1907.nn2", "1"),
    ]);
    assert_eq!(settings.zookeeper.quorum, "b:2181");
    assert_eq!(settings.zookeeper.parent, "/prod/nsd1907");
    assert_eq!(settings.zookeeper.session_timeout, Duration::from_secs(10));
}

#[test]
fn fc_002_a_slash_at_the_end_is_tolerated_and_two_are_not() {
    let parent = |value| settings(&[("ha.zookeeper.parent-znode", value)]).zookeeper.parent;
    assert_eq!(parent("/ha/"), "/ha/nsd1907");
    assert_eq!(parent("/"), "/nsd1907");
    for bad in ["relative", "/a//b", "//", "/a/../b", ""] {
        let message = value_failure(&[("ha.zookeeper.parent-znode", bad)]);
        assert!(message.contains("ha.zookeeper.parent-znode"), "{message}");
    }
}

#[test]
fn fc_066_the_service_address_comes_first_and_a_lifeline_is_for_health() {
    let settings = settings(&[
        ("dfs.namenode.servicerpc-address.nsd1907.nn1", "nn01:8040"),
        ("dfs.namenode.lifeline.rpc-address.nsd1907.nn1", "nn01:8050"),
    ]);
    assert_eq!(settings.local.service_address, address("nn01:8040"));
    assert_eq!(settings.local.health_address(), &address("nn01:8050"));
    assert_eq!(settings.active_node(1).port, 8040);
}

#[test]
fn fc_067_bind_hosts_have_hadoops_precedence() {
    let rpc = ("dfs.namenode.rpc-bind-host.nsd1907.nn1", "0.0.0.0");
    let service = ("dfs.namenode.servicerpc-bind-host", "10.9.9.9");
    let port = ("dfs.ha.zkfc.port.nsd1907.nn1", "0");
    assert_eq!(settings(&[rpc, port]).rpc_bind, address("0.0.0.0:0"));
    assert_eq!(settings(&[rpc, service]).rpc_bind, address("10.9.9.9:8019"));
}

#[test]
fn fc_094_setting_for_one_namenode_does_not_apply_to_another() {
    let settings = settings(&[
        ("dfs.ha.fencing.methods.nsd1907.nn1", "shell(/bin/mine)"),
        ("dfs.ha.zkfc.port.nsd1907.nn1", "9999"),
    ]);
    assert_eq!(settings.local.fencing_methods.as_deref(), Some("shell(/bin/mine)"));
    assert_eq!(settings.local.zkfc_port, 9999);
    let peer = &settings.peers[0];
    assert_eq!(peer.fencing_methods.as_deref().map(str::trim), Some("sshfence"));
    assert_eq!(peer.zkfc_port, 8019);
    let of_peer = |key: &str| peer.properties.iter().find(|(name, _)| name == key).cloned();
    let (_, promoted) = of_peer("dfs.namenode.rpc-address").unwrap();
    assert_eq!(promoted, "nn02:8020");
    assert_eq!(of_peer("fs.defaultFS").unwrap().1, "hdfs://nn02:8020");
}

#[test]
fn fc_052_empty_fencing_methods_count_as_unset() {
    assert_eq!(settings(&[("dfs.ha.fencing.methods", "")]).local.fencing_methods, None);
}

#[test]
fn fc_006_ip_address_is_replaced_by_its_reverse_dns_name_if_any() {
    let settings = settings(&[
        ("dfs.namenode.rpc-address.nsd1907.nn1", "10.0.0.1:8020"),
        ("dfs.namenode.rpc-address.nsd1907.nn2", "10.0.0.9:8020"),
    ]);
    assert_eq!(settings.active_node(8019).hostname, "nn01");
    assert_eq!(super::host_name("10.0.0.9", &on(NN1)), "10.0.0.9");
}

#[test]
fn fc_014_acl_and_credentials_may_be_in_files() {
    let folder = tempfile::tempdir().unwrap();
    let file = |name: &str, text: &str| {
        let path = folder.path().join(name);
        std::fs::write(&path, text).unwrap();
        format!("@{}", path.display())
    };
    let (acl, auth) = (file("acl", " sasl:hdfs:rwcda\n"), file("auth", "digest:hdfs:hush\n"));
    let settings = settings(&[("ha.zookeeper.acl", &acl), ("ha.zookeeper.auth", &auth)]);
    assert_eq!(settings.zookeeper.acl[0].to_string(), "sasl:hdfs:rwcda");
    assert_eq!(settings.zookeeper.auth[0].credentials, "hdfs:hush");
    let missing = value_failure(&[("ha.zookeeper.auth", "@/does/not/exist")]);
    assert!(missing.contains("/does/not/exist"), "{missing}");
}

#[test]
fn fc_013_credentials_may_be_in_a_provider() {
    const FILE: &str = concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/../proto/conf/src/keystore/testdata/credentials.jceks"
    );
    // The lookup must skip a missing credential provider and a provider stored in HDFS.
    let provider =
        format!("jceks://file/no/such.jceks,jceks://hdfs/x.jceks,localjceks://file{FILE}");
    let settings = settings(&[("hadoop.security.credential.provider.path", &provider)]);
    assert_eq!(settings.zookeeper.auth[0].credentials, "hdfs-zkfcs:Schlüssel");
    assert_eq!(settings.warning(), None);
}

#[test]
fn credentials_that_may_be_in_a_provider_are_reported() {
    let provider = ("hadoop.security.credential.provider.path", "jceks://file/etc/zk.jceks");
    let reported = settings(&[provider]).warning().unwrap();
    for words in ["jceks://file/etc/zk.jceks", "ha.zookeeper.auth", "@FILE"] {
        assert!(reported.contains(words), "{reported}");
    }
    assert_eq!(settings(&[]).warning(), None);
    let given = settings(&[provider, ("ha.zookeeper.auth", "digest:hdfs:hush")]);
    assert_eq!(given.warning(), None, "it may be for something else");
}

#[test]
fn a_bad_credential_is_not_shown() {
    let message = value_failure(&[("ha.zookeeper.auth", "hush")]);
    assert!(message.contains("ha.zookeeper.auth") && !message.contains("hush"), "{message}");
}

type Pair<'a> = (&'a str, &'a str);

fn both<'a>(one: &[Pair<'a>], other: &[Pair<'a>]) -> Vec<Pair<'a>> {
    [one, other].concat()
}

#[test]
fn fc_016_tls_needs_four_keys_and_its_own_switch_wins() {
    let store = |what: &str, name: &str| format!("hadoop.zk.ssl.{what}.{name}");
    let keys: Vec<String> = ["keystore", "truststore"]
        .iter()
        .flat_map(|what| [store(what, "location"), store(what, "password")])
        .collect();
    let values = ["/k.pem", "p", "/t.PEM", "q"];
    let all: Vec<_> = keys.iter().map(String::as_str).zip(values).collect();
    let on_for_zkfc = ("dfs.ha.zkfc.client.ssl.enabled", "true");
    let tls = settings(&both(&all, &[on_for_zkfc])).zookeeper.tls.unwrap();
    let passwords = [tls.keystore_passwords.store, tls.truststore_passwords.store];
    assert_eq!(passwords.map(Option::unwrap), ["p", "q"]);
    assert_eq!((tls.keystore, tls.truststore), (PathBuf::from("/k.pem"), PathBuf::from("/t.PEM")));
    assert_eq!(
        settings(&both(&all, &[on_for_zkfc, ("hadoop.zk.ssl.enabled", "false")])).zookeeper.tls,
        None
    );
    for key in &keys {
        let message = value_failure(&both(&all, &[on_for_zkfc, (key, "")]));
        assert!(message.contains(key), "{message}");
    }
    let jks = settings(&both(&all, &[on_for_zkfc, (&keys[0], "/k.jks")]));
    assert_eq!(jks.zookeeper.tls.unwrap().keystore, Path::new("/k.jks"));
}

#[test]
fn numbers_are_parsed_as_java_ints() {
    let timeout = |value| settings(&[("ha.zookeeper.session-timeout.ms", value)]).zookeeper;
    assert_eq!(timeout("0x10").session_timeout, Duration::from_millis(16));
    for bad in ["10s", "0", "-1", "4294967296"] {
        value_failure(&[("ha.zookeeper.session-timeout.ms", bad)]);
    }
    value_failure(&[("ha.zookeeper.quorum", " ")]);
    value_failure(&[("dfs.ha.zkfc.port", "65536")]);
    let off = settings(&[("dfs.ha.zkfc.nn.http.timeout.ms", "0")]);
    assert_eq!(off.health.thread_dump_timeout, None);
}

#[test]
fn invalid_zookeeper_server_is_reported_at_startup() {
    const KEY: &str = "ha.zookeeper.quorum";
    for odd in ["zk_2:2181", "node2:0", "node2：2181", "node 2:2181", "'node2'"] {
        let reported = ignored(&settings(&[(KEY, &format!("node1:2181,{odd}"))]));
        assert!(reported.contains(&format!("{odd:?} is not a valid")), "{reported}");
    }
    for bad in ["node2:218l", "node2:99999"] {
        let reported = value_failure(&[(KEY, &format!("node1:2181,{bad},node3:2181/path"))]);
        assert!(
            reported.contains(&format!("{bad:?} is not a valid ZooKeeper address")),
            "{reported}"
        );
    }
    let read = settings(&[(KEY, " node1:2181, ,node2,")]).zookeeper.quorum;
    assert_eq!(read, "node1:2181,node2");
}

#[test]
fn fc_012_an_acl_with_a_password_is_refused_and_not_shown() {
    let reported = value_failure(&[("ha.zookeeper.acl", "digest:hdfs:secret:rwcda")]);
    assert!(reported.starts_with("ha.zookeeper.acl") && !reported.contains("secret"), "{reported}");
    assert!(reported.contains("openssl dgst") && !reported.contains("Rqc/eU"), "{reported}");
}

#[test]
fn fc_109_status_is_served_only_at_the_configured_address() {
    let at = |value| settings(&[(keys::STATUS_HTTP_ADDRESS, value)]).http_address;
    assert_eq!(at("127.0.0.1:8029"), PagesAddress::Configured(address("127.0.0.1:8029")));
    assert_eq!(at("OFF"), PagesAddress::Off);
    assert_eq!(at(""), PagesAddress::Default);
}

fn node(namenode: &str, hostname: &str, port: i32) -> ActiveNode {
    let id = NameNodeId::new("nsd1907", namenode);
    ActiveNode { id, hostname: hostname.to_owned(), port, zkfc_port: 9999 }
}

#[test]
fn fc_007_addresses_are_compared_as_they_resolve() {
    let settings = settings(&[]);
    for hostname in ["nn02", NN2] {
        let target = settings.target(&node("nn2", hostname, 8020), &on(NN1)).unwrap();
        assert_eq!(target.id.namenode, "nn2");
        assert_eq!(target.zkfc_address(), address("nn02:9999"));
    }
}

#[test]
fn fc_008_a_node_that_is_not_as_configured_is_refused() {
    let settings = settings(&[]);
    let refused = |node| settings.target(&node, &on(NN1)).unwrap_err();
    let elsewhere = [node("nn2", "nn02", 0), node("nn2", "nn01", 8020), node("nn2", "gone", 8020)];
    for node in elsewhere {
        assert!(matches!(refused(node), UnknownNode::Elsewhere { .. }));
    }
    assert!(matches!(refused(node("nn3", "nn02", 8020)), UnknownNode::Unknown { .. }));
}

/// A NameNode keeps its old port if `dfs.namenode.servicerpc-address` is added while it is active.
#[test]
fn a_namenode_is_found_at_its_older_port() {
    let service = ("dfs.namenode.servicerpc-address.nsd1907.nn2", "nn02:8040");
    let older = |more: &[(&str, &str)]| {
        settings(&both(&[service], more)).target(&node("nn2", "nn02", 8020), &on(NN1))
    };
    assert_eq!(older(&[]).unwrap().service_address, address("nn02:8020"));
    let neighbour = ("dfs.namenode.rpc-address.nsd1907.nn1", "nn02:8020");
    let pinned = [neighbour, ("dfs.ha.namenode.id", "nn1"), ("dfs.nameservice.id", "nsd1907")];
    assert!(matches!(older(&pinned), Err(UnknownNode::Elsewhere { .. })), "it is of nn1 now");
}

const SILENCE: &str = "dfs.ha.zkfc.rs.fencing.evidence.silence";

#[test]
fn the_key_of_fencing_by_evidence_gets_a_warning() {
    for key in [SILENCE.to_owned(), format!("{SILENCE}.nsd1907")] {
        assert!(ignored(&settings(&[(&key, "90s")])).contains("has been removed"), "{key}");
    }
}

#[test]
fn every_address_of_a_namenode_is_known() {
    let peer = &settings(&[("dfs.namenode.servicerpc-address.nsd1907.nn2", "nn02:8040")]).peers[0];
    let known = ["nn02:8040", "nn02:8020", "nn02:50070", "nn02:9871"];
    assert_eq!(peer.addresses, known.map(address));
}

/// Hadoop 2 used different default values than Hadoop 3.
#[test]
fn hadoop_2_defaults_are_tried_too_or_the_missing_setting_is_reported() {
    let mut conf = Configuration::empty(Environment::empty());
    for (key, value) in [
        ("dfs.federation.nameservices", "ns"),
        ("dfs.ha.namenodes.ns", "nn1,nn2"),
        ("dfs.namenode.rpc-address.ns.nn1", "nn01:8020"),
        ("dfs.namenode.rpc-address.ns.nn2", "nn02:8020"),
        ("dfs.ha.automatic-failover.enabled", "true"),
        ("ha.zookeeper.quorum", "node1:2181"),
    ] {
        conf.set(key, value, "test");
    }
    let read = |conf: &Configuration| ControllerSettings::from_conf_on(conf, &on(NN1)).unwrap();
    let settings = read(&conf);
    let web: Vec<_> = settings.local.web_addresses().cloned().collect();
    assert_eq!(web, ["nn01:9870", "nn01:50070"].map(address));
    assert!(settings.peers[0].addresses.contains(&address("nn02:50070")));
    let changed = settings.changed_default().unwrap();
    assert!(changed.contains("10000 ms. The default in Hadoop 2.7 was 5000 ms"), "{changed}");

    conf.set("ha.zookeeper.session-timeout.ms", "5000", "test");
    conf.set("dfs.http.address", "0.0.0.0:9870", "test");
    let settings = read(&conf);
    assert_eq!(settings.local.web_addresses().count(), 1);
    assert_eq!(settings.changed_default(), None);
}

#[test]
fn fc_088_the_controller_has_the_identity_of_its_namenode() {
    let secure = ("hadoop.security.authentication", "Kerberos");
    let keytab = ("dfs.namenode.keytab.file.nsd1907", "/etc/nn.keytab");
    let principal = ("dfs.namenode.kerberos.principal", "nn/_HOST@EX.COM");
    assert_eq!(settings(&[keytab, principal]).kerberos, None);
    let kerberos = settings(&[secure, keytab, principal]).kerberos.unwrap();
    assert_eq!(kerberos.principal, "nn/nn01@EX.COM");
    assert_eq!(kerberos.keytab, Path::new("/etc/nn.keytab"));
    assert!(value_failure(&[secure, principal]).starts_with("dfs.namenode.keytab.file"));
    assert!(value_failure(&[secure, keytab]).starts_with("dfs.namenode.kerberos.principal"));
    assert!(value_failure(&[(secure.0, "kerbros")]).contains("simple or kerberos"));
    let off = ("dfs.ha.automatic-failover.enabled", "false");
    assert_eq!(failure(NN1, &[secure, off]).exit_code(), 5);
}

#[test]
fn a_login_configuration_gives_the_controllers_identity_to_zookeeper() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("jaas.conf");
    let jaas = |text: &str| {
        std::fs::write(&file, text).unwrap();
        ("dfs.ha.zkfc.rs.zookeeper.jaas-file", file.to_str().unwrap().to_owned())
    };
    let (key, path) = jaas(
        "Client { com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true \
         keyTab=\"/k\" principal=\"nn/nn01@R\"; };",
    );
    let read = settings(&[(key, &path)]).zookeeper.sasl;
    let (principal, keytab) = ("nn/nn01@R".to_owned(), "/k".into());
    let servers = "zookeeper/_HOST".to_owned();
    assert_eq!(read, Some(SaslLogin::Kerberos { principal, keytab, servers }));
    assert!(value_failure(&[(key, "/no/such")]).contains("/no/such"));
    let own = ("dfs.ha.zkfc.rs.zookeeper.kerberos", "true");
    assert!(value_failure(&[own]).contains("has no Kerberos principal"));
    jaas("Server { };");
    assert!(value_failure(&[(key, &path)]).contains("no section named Client"));
    let lonely = settings(&[("ha.zookeeper.acl", "sasl:nn:rwcda")]).warning();
    assert!(lonely.unwrap().contains(key));
}

#[test]
fn an_empty_credentials_file_is_reported() {
    let file = tempfile::NamedTempFile::new().unwrap();
    let path = file.path().display();
    let warning = settings(&[("ha.zookeeper.auth", &format!("@{path}"))]).warning().unwrap();
    assert!(warning.contains(&format!("the file {path} is empty")), "{warning}");
}

#[test]
fn a_peer_with_an_invalid_optional_key_remains_a_peer() {
    for key in ["dfs.ha.zkfc.port", "dfs.namenode.lifeline.rpc-address"] {
        let settings = settings(&[(&format!("{key}.nsd1907.nn2"), "nn02")]);
        assert_eq!(settings.peers[0].service_address, address("nn02:8020"));
        assert!(ignored(&settings).contains(key));
    }
}

#[test]
fn settings_that_can_cut_a_controller_off_from_zookeeper_block_a_reload() {
    use hadoop_health::checks::finding::Verdict;
    use hadoop_health::checks::site_files;
    for (key, value, verdict) in [
        ("ha.zookeeper.quorum", "a:2181;b:2181;c:2181", Verdict::Bad),
        ("ha.zookeeper.quorum", "zk_1:2181", Verdict::Doubtful),
        ("ha.zookeeper.acl", "ip:10.0.0.1:rwcda,ip:nn02:rwcda", Verdict::Bad),
        ("ha.zookeeper.acl", "ip:10.0.0.1:rwcda,ip:nn02:r", Verdict::Doubtful),
    ] {
        let findings = site_files::check(&settings(&[(key, value)]).conf);
        let finding = findings.iter().find(|finding| finding.subject == key).unwrap();
        assert_eq!(finding.verdict, verdict, "{value}");
    }
}
