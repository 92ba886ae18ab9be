use hadoop_conf::Environment;

use super::*;
use crate::settings::keys::WRITE_TIMEOUT;

fn check(settings: &[(&str, &str)], versions: &[&str], is_namenode_host: bool) -> Vec<Finding> {
    check_site(settings, versions, SiteUse { is_namenode_host, ..SiteUse::default() })
}

fn check_site(
    settings: &[(&str, impl AsRef<str>)],
    versions: &[&str],
    site: SiteUse,
) -> Vec<Finding> {
    let mut conf = Configuration::empty(Environment::empty());
    settings.iter().for_each(|(key, value)| conf.set(key, value.as_ref(), "test"));
    let versions: Vec<_> = versions.iter().map(ToString::to_string).collect();
    findings(&conf, "ns", &versions, site)
}

#[test]
fn the_settings_for_daemons_cause_no_warning_on_a_namenode_host() {
    for (version, has_shell_method) in
        itertools::iproduct!(["2.7.2", "2.7.7", "2.10.2", "3.4.3"], [false, true])
    {
        let site = SiteUse { is_namenode_host: true, has_shell_method, ..SiteUse::default() };
        let warns = |settings: Vec<_>| {
            check_site(&settings, &[version], site).iter().any(|it| it.verdict > Verdict::Unknown)
        };
        assert!(!warns(settings_for_daemons(version, has_shell_method).unwrap()), "{version}");
        let can_share = version != "2.7.2" && !has_shell_method;
        assert_eq!(warns(recommended_settings(version).unwrap()), !can_share, "{version}");
    }
}

#[test]
fn omitting_a_key_that_prevents_harm_gets_a_warning_on_every_host() {
    for (version, omitted, harm) in [
        ("2.7.7", MAX_RETRIES_KEY, "a write fails after about 8.4 s"),
        ("3.4.3", MAX_RETRIES_KEY, "start-up safe mode"),
        ("2.7.7", IPC_CLIENT_RPC_TIMEOUT_MS, "miss a rebooted NameNode"),
    ] {
        let mut settings = recommended_settings(version).unwrap();
        settings.retain(|(key, _)| *key != omitted);
        for is_namenode_host in [false, true] {
            let site = SiteUse { is_namenode_host, ..SiteUse::default() };
            let row = check_site(&settings, &[version], site).remove(0);
            assert!(row.verdict == Verdict::Doubtful && row.found.contains(harm), "{row:?}");
            assert!(row.properties.iter().any(|(key, _)| *key == omitted));
        }
    }
}

#[test]
fn a_controller_with_its_own_connect_timeout_may_share_the_clients_timeout() {
    let site = SiteUse {
        is_namenode_host: true,
        has_shell_method: true,
        own_connect_timeout_ms: Some(20_000),
        ..SiteUse::default()
    };
    let rows = check_site(&recommended_settings("2.7.7").unwrap(), &["2.7.7"], site);
    assert!(rows.iter().all(|row| row.verdict == Verdict::Good), "{rows:?}");
    let site = SiteUse { own_connect_timeout_ms: Some(2000), ..site };
    let rows = check_site(&[] as &[(&str, &str)], &["2.7.7"], site);
    assert!(
        rows.iter().any(|row| row.found.contains("partition of 4 s instead of 40 s")),
        "{rows:?}"
    );
}

#[test]
fn the_wait_depends_on_the_version_and_the_site_files() {
    let (short, none) = ((IPC_CLIENT_RPC_TIMEOUT_MS, "5000"), (IPC_CLIENT_RPC_TIMEOUT_MS, "0"));
    let no_pings = (PING_KEY, "false");
    let cases: [(&str, &[_], &str); 10] = [
        ("3.4.3", &[], "120 s"),
        ("3.3.6", &[], "15 minutes or longer"),
        ("2.7.7", &[], "15 minutes or longer"),
        ("2.7.7", &[short], "15 minutes or longer"),
        ("2.10.2", &[short], "5 s"),
        ("3.4.3", &[none], "15 minutes or longer"),
        ("3.4.3", &[(IPC_CLIENT_RPC_TIMEOUT_MS, "90000")], "120 s"),
        ("3.4.3", &[no_pings], "120 s"),
        ("3.4.3", &[none, no_pings], "60 s"),
        ("2.6.0-cdh5.16.2", &[no_pings, (PING_INTERVAL_KEY, "2500")], "2.5 s"),
    ];
    for (version, settings, wait) in cases {
        let [row] = &check(settings, &[version], false)[..] else { panic!("{version}") };
        assert!(row.found.contains(&format!("connected client waits {wait} for")), "{row:?}");
        assert_eq!(row.verdict, Verdict::Doubtful, "{row:?}");
    }
}

#[test]
fn the_printed_settings_satisfy_the_check_for_their_version_and_later_ones() {
    for (version, other, verdict) in [
        ("2.7.7", "3.4.3", Verdict::Good),
        ("3.4.3", "2.7.7", Verdict::Doubtful),
        ("3.3.6", "2.7.7", Verdict::Doubtful),
    ] {
        let recommended = recommended_settings(version).unwrap();
        let settings: Vec<_> = recommended.iter().map(|(key, value)| (*key, &**value)).collect();
        assert_eq!(check(&[], &[version], false).remove(0).properties, recommended);
        assert_eq!(check(&settings, &[version], false)[0].verdict, Verdict::Good);
        assert_eq!(check(&settings, &[other], false)[0].verdict, verdict);
    }
}

#[test]
fn a_timeout_that_can_lose_an_edit_is_doubtful_and_its_remedy_is_safe() {
    let rpc = IPC_CLIENT_RPC_TIMEOUT_MS;
    let (interval, health) = (PING_INTERVAL_KEY, "ha.health-monitor.rpc-timeout.ms");
    let cases: [(&str, &[_], _); 11] = [
        ("3.4.3", &[(rpc, "5000")], (rpc, "120000")),
        ("3.4.3", &[(rpc, "30000")], (rpc, "120000")),
        ("3.3.6", &[(rpc, "0"), (PING_KEY, "false"), (interval, "5000")], (rpc, "120000")),
        ("3.4.3", &[(PING_KEY, "false"), (interval, "30000")], (PING_KEY, "true")),
        ("2.7.7", &[(interval, "30000")], (interval, "120000")),
        ("2.7.7", &[(interval, "119999")], (interval, "120000")),
        ("2.7.7", &[(WRITE_TIMEOUT, "60000")], (interval, "160000")),
        ("3.4.3", &[(WRITE_TIMEOUT, "60000")], (rpc, "180000")),
        ("2.7.7", &[(health, "300000")], (interval, "630000")),
        ("2.7.7", &[("dfs.ha.zkfc.nn.http.timeout.ms", "50000")], (interval, "150000")),
        ("3.4.3", &[(health, "0")], (rpc, "0")),
    ];
    for (version, changes, (key, value)) in cases {
        let recommended = recommended_settings(version).unwrap();
        let mut settings: Vec<_> =
            recommended.iter().map(|(key, value)| (*key, &**value)).collect();
        settings.extend_from_slice(changes);
        for is_namenode_host in [false, true] {
            let row = check(&settings, &[version], is_namenode_host).remove(0);
            assert_eq!(row.verdict, Verdict::Doubtful, "{row:?}");
            assert!(row.found.contains("lost edit"), "{row:?}");
            assert!(row.properties.contains(&(key, value.to_owned())), "{row:?}");
        }
        let printed = check(&settings, &[version], false).remove(0).properties;
        settings.extend(printed.iter().map(|(key, value)| (*key, &**value)));
        let rows = check(&settings, &[version], true);
        assert!(rows.iter().all(|row| row.verdict == Verdict::Good), "{rows:?}");
    }
}

#[test]
fn with_hadoops_zkfc_no_timeout_is_advised() {
    let site = SiteUse { lacks_stall_failover: true, ..SiteUse::default() };
    for version in ["2.7.2", "2.7.7", "3.3.6", "3.4.3"] {
        let mut settings = recommended_settings(version).unwrap();
        let row = check_site(&settings, &[version], site).remove(0);
        assert!(row.verdict == Verdict::Doubtful && row.found.contains("lost edit"), "{row:?}");
        settings.extend(row.properties);
        let row = check_site(&settings, &[version], site).remove(0);
        assert!(row.verdict == Verdict::Good && row.found.contains("15 minutes"), "{row:?}");
    }
    let warns_by_default = |version| {
        check_site(&[] as &[(&str, &str)], &[version], site)[0].found.contains("lost edit")
    };
    assert_eq!(["2.7.7", "3.4.3"].map(warns_by_default), [false, true]);
    let for_spark = check_site(&[(IPC_CLIENT_RPC_TIMEOUT_MS, "30000")], &["2.7.7"], site);
    assert!(for_spark[0].found.contains("lost edit"), "{for_spark:?}");
}

#[test]
fn a_timeout_is_not_approved_beside_an_unknown_controller() {
    let site = SiteUse { has_unknown_controller: true, ..SiteUse::default() };
    let rows = check_site(&recommended_settings("2.7.7").unwrap(), &["2.7.7"], site);
    assert_eq!(rows[0].verdict, Verdict::Unknown);
}

#[test]
fn the_advised_timeout_does_not_shorten_a_journal_recovery() {
    let row = check(&[("dfs.qjournal.accept-recovery.timeout.ms", "300000")], &["3.3.6"], true);
    assert!(row[0].properties.contains(&(IPC_CLIENT_RPC_TIMEOUT_MS, "300000".to_owned())));
}

#[test]
fn every_generation_is_reported_if_no_version_is_known() {
    let subjects = |versions| -> Vec<_> {
        check(&[], versions, false).into_iter().map(|row| row.subject).collect()
    };
    let all = [
        "ns, Hadoop before 2.7.3",
        "ns, Hadoop 2.7.3 to 2.7.7",
        "ns, Hadoop 2.8 to 3.3",
        "ns, Hadoop 3.4 and later",
    ];
    assert_eq!(subjects(&[]), all);
    assert_eq!(subjects(&["Unknown", "3"]), all);
    assert_eq!(subjects(&["3.4.3", "3.4.3"]), ["ns, Hadoop 3.4.3"]);
    assert_eq!(subjects(&["3.4.3", "2.7.7"]), ["ns, Hadoop 2.7.7", "ns, Hadoop 3.4.3"]);
}

#[test]
fn a_short_rpc_timeout_is_doubtful_on_a_namenode_host() {
    let warning = |timeout, is_namenode_host| {
        let rows = check(&[(IPC_CLIENT_RPC_TIMEOUT_MS, timeout)], &["2.7.7"], is_namenode_host);
        rows.into_iter().find(|row| row.subject == IPC_CLIENT_RPC_TIMEOUT_MS)
    };
    let row = warning("20000", true).unwrap();
    assert!(row.verdict == Verdict::Doubtful && row.found.contains("than 20 s"), "{row:?}");
    assert_eq!([warning("20000", false), warning("0", true)], [None, None]);
    assert_eq!(warning("120000", true), None);
}

#[test]
fn a_namenode_host_gets_the_settings_without_a_verdict_on_the_clients() {
    let [row] = &check(&[], &["3.4.3"], true)[..] else { panic!() };
    assert!(row.verdict == Verdict::Unknown && row.remedy.is_some(), "{row:?}");
}

#[test]
fn short_sleeps_need_more_attempts() {
    let settings = [
        (IPC_CLIENT_RPC_TIMEOUT_MS, "20000"),
        (IPC_CLIENT_CONNECT_TIMEOUT, "2000"),
        (MAX_SLEEP_KEY, "1000"),
    ];
    let row = check(&settings, &["3.4.3"], false).remove(0);
    assert_eq!(row.verdict, Verdict::Doubtful);
    assert!(row.found.ends_with("stops retrying after about 15 s"), "{row:?}");
}

#[test]
fn an_invalid_value_is_reported_with_its_key() {
    let [row] = &check(&[(MAX_ATTEMPTS_KEY, "many")], &[], false)[..] else { panic!() };
    assert!(row.found.contains(MAX_ATTEMPTS_KEY), "{row:?}");
}

#[test]
fn the_version_is_read_from_the_jmx_page() {
    let page = br#"{"beans":[{"name":"x","SoftwareVersion":"2.7.7"}]}"#;
    assert_eq!(parse_version(page).as_deref(), Some("2.7.7"));
    assert_eq!([parse_version(b"<html>"), parse_version(br#"{"beans":[]}"#)], [None, None]);
}
