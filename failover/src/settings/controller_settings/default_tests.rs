//! Tests of the keys that Hadoop's ZKFC lacks.

use hadoop_conf::suffixes::OF_ZKFC_RS;
use test_support::manual::defaults::{DefaultsCheck, Pairs, Zero};

use super::*;
use crate::settings::LOCAL_PAGES;
use crate::settings::keys::{KEEP_LOGIN, SELF_FENCING};

const KERBEROS: [(&str, &str); 3] = [
    ("hadoop.security.authentication", "kerberos"),
    ("dfs.namenode.kerberos.principal", "nn/localhost@EXAMPLE.COM"),
    ("dfs.namenode.keytab.file", "/etc/nn.keytab"),
];

fn jaas_file() -> tempfile::NamedTempFile {
    let jaas = tempfile::NamedTempFile::new().unwrap();
    let section = |name| {
        let module = "org.apache.zookeeper.server.auth.DigestLoginModule";
        format!("{name} {{ {module} required username={name} password=secret; }};\n")
    };
    std::fs::write(&jaas, section("Client") + &section("other")).unwrap();
    jaas
}

fn parse(pairs: Pairs<'_>) -> Result<ControllerSettings, String> {
    let cluster = [
        ("dfs.nameservices", "ns"),
        ("dfs.ha.namenodes.ns", "nn1,nn2"),
        ("dfs.ha.namenode.id", "nn1"),
        ("dfs.namenode.rpc-address.ns.nn1", "localhost:8020"),
        ("dfs.namenode.rpc-address.ns.nn2", "localhost:8021"),
        ("dfs.namenode.shared.edits.dir", "qjournal://localhost:8485/ns"),
        ("dfs.ha.automatic-failover.enabled", "true"),
        ("ha.zookeeper.quorum", "localhost:2181"),
    ];
    let mut conf = Configuration::empty(Environment::empty());
    cluster.iter().chain(pairs).for_each(|(key, value)| conf.set(key, value, "test"));
    ControllerSettings::from_conf(&conf).map_err(|error| error.to_string())
}

fn describe(pairs: Pairs<'_>) -> Result<String, String> {
    let mut settings = parse(pairs)?;
    if !settings.disabled.is_empty() || settings.fence_options.is_err() {
        return Err(format!("{:?} {:?}", settings.disabled, settings.fence_options));
    }
    // Compare the parsed values, without the configurations from which they come.
    settings.conf = Configuration::default();
    let namenodes = settings.peers.iter_mut().chain([&mut settings.local]);
    namenodes.for_each(|one| one.properties.clear());
    if settings.http_address == PagesAddress::Default {
        let address = HostPort::parse(&LOCAL_PAGES.to_string(), 0).unwrap();
        settings.http_address = PagesAddress::Configured(address);
    }
    Ok(format!("{settings:?}"))
}

#[test]
fn the_manual_has_the_defaults_of_the_keys_that_hadoop_lacks() {
    let jaas = jaas_file();
    let login = [("dfs.ha.zkfc.rs.zookeeper.kerberos", "true")];
    let check = DefaultsCheck {
        prefix: "dfs.ha.zkfc.",
        describe: &describe,
        contexts: &[
            &KERBEROS,
            &[&KERBEROS[..], &login].concat(),
            &[("dfs.ha.zkfc.rs.zookeeper.jaas-file", jaas.path().to_str().unwrap())],
            &[("dfs.ha.zkfc.rs.fencing.ssh.known-hosts", "strict")],
        ],
        values_of_phrases: &[
            ("the default of `ssh`", ""),
            ("part of the command, unless the text could be two commands", ""),
        ],
    };
    check.run();
    let valid = |manual, setting| Zero { manual, setting };
    check.run_with_zero(&[
        (
            "dfs.ha.zkfc.rs.fencing.test-interval",
            valid("0 disables", "fencing_test_interval: None"),
        ),
        (
            "dfs.ha.zkfc.rs.fencing.graceful-connect-timeout.ms",
            valid("0 means no timeout", "graceful_connect_timeout: 2147483.647s"),
        ),
        (
            "dfs.ha.zkfc.rs.fencing.ssh.command-timeout",
            valid("0 means no timeout", "command_deadline: 0ns"),
        ),
        ("dfs.ha.zkfc.rs.fencing.shell.timeout", valid("0 means no timeout", " deadline: None")),
    ]);
}

#[test]
fn each_key_that_hadoop_lacks_takes_the_suffixes_of_the_local_namenode() {
    let jaas = jaas_file();
    let jaas = jaas.path().to_str().unwrap();
    let login = [&KERBEROS[..], &[("dfs.ha.zkfc.rs.zookeeper.kerberos", "true")]].concat();
    for key in OF_ZKFC_RS {
        let (context, value): (Pairs<'_>, _) = match key.rsplit('.').next().unwrap() {
            "known-hosts" => (&[], "strict"),
            "known-hosts-file" => (&[("dfs.ha.zkfc.rs.fencing.ssh.known-hosts", "strict")], "/a"),
            "comma" => (&[], "java"),
            "http-address" => (&[], "off"),
            "jaas-file" => (&[], jaas),
            "jaas-section" => (&[("dfs.ha.zkfc.rs.zookeeper.jaas-file", jaas)], "other"),
            "principal" => (&login, "other"),
            "keep-login" | "export-secrets" => (&[], "false"),
            "kerberos" => (&KERBEROS, "true"),
            "self-fencing" => (&[], "true"),
            _ => (&[], "77777"),
        };
        let with = |values: Pairs<'_>| {
            let keys: Vec<_> = values.iter().map(|(suffix, _)| format!("{key}{suffix}")).collect();
            let set = keys.iter().zip(values).map(|(key, (_, value))| (key.as_str(), *value));
            describe(&context.iter().copied().chain(set).collect::<Vec<_>>()).unwrap()
        };
        let (unset, set) = (with(&[]), with(&[("", value)]));
        assert_ne!(unset, set, "{key}");
        assert_eq!(with(&[("", "x y"), (".ns", value)]), set, "{key}");
        assert_eq!(with(&[("", "x y"), (".ns", "x y"), (".ns.nn1", value)]), set, "{key}");
        assert_eq!(with(&[(".ns.nn2", value), (".ns2", value), (".nn1", value)]), unset, "{key}");
    }
}

#[test]
fn a_suffixed_value_that_cannot_be_read_only_disables_its_feature() {
    let settings = parse(&with_endless_substitution(&format!("{SELF_FENCING}.ns"))).unwrap();
    assert!(settings.disabled[0].cause.contains(&format!("{SELF_FENCING}.ns")));
}

#[test]
fn the_tools_log_in_to_zookeeper_as_the_local_controller() {
    let jaas = jaas_file();
    let file = ("dfs.ha.zkfc.rs.zookeeper.jaas-file.ns.nn2", jaas.path().to_str().unwrap());
    for local in ["nn1", "nn2"] {
        let controller = parse(&[file, ("dfs.ha.namenode.id", local)]).unwrap();
        let tools = NameserviceSettings::all(controller.conf.base()).unwrap();
        assert_eq!(tools[0].first_zookeeper().unwrap().sasl.is_some(), local == "nn2");
    }
}

#[test]
fn self_fencing_needs_its_key_and_journalnodes() {
    let is_on = |pairs| parse(pairs).unwrap().self_fencing_journal().is_some();
    assert!(!is_on(&[]));
    assert!(is_on(&[(SELF_FENCING, "true")]));
    assert!(!is_on(&[(SELF_FENCING, "true"), ("dfs.namenode.shared.edits.dir", "file:///nfs")]));
}

/// Returns an invalid value for a boolean key. Any other text selects the key's default.
fn with_endless_substitution(key: &str) -> Vec<(&str, &str)> {
    vec![(key, "${a}"), ("a", "${b}"), ("b", "${a}")]
}

#[test]
fn an_invalid_value_for_self_fencing_disables_it_with_a_warning() {
    let settings = parse(&with_endless_substitution(SELF_FENCING)).unwrap();
    assert!(settings.disabled[0].cause.contains(SELF_FENCING));
    assert_eq!(settings.self_fencing_journal(), None);
}

#[test]
fn invalid_values_for_optional_features_disable_them_with_a_warning() {
    let interval = ("dfs.ha.zkfc.rs.fencing.test-interval", "often");
    let pairs = [with_endless_substitution(KEEP_LOGIN), vec![interval]].concat();
    let settings = parse(&pairs).unwrap();
    assert_eq!(settings.disabled.len(), 2, "{:?}", settings.disabled);
    assert_eq!((settings.keeps_logins, settings.fencing_test_interval), (false, None));
}
