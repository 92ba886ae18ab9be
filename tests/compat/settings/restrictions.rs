//! A security setting is honoured, closes the part that it protects, or keeps the node from starting.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Output};
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use hadoop_ipc::client::Target;
use journalnode_log::types::{JournalId, LayoutVersion, StorageInfo};
use journalnode_test_support::quorum::{NamespaceInfo, QuorumAdmin, QuorumOptions};
use rustix::process::Signal;
use serde_json::Value;
use system_tests::cluster::secure_site;
use system_tests::hadoop::{Site, add_tickets};
use system_tests::kerberos::Kdc;
use system_tests::process::{Daemon, PortLease, WorkDir, built_binary, wait_until};

const FILTERS: &str = "hadoop.http.filter.initializers";
const RESOLVER: &str = "hadoop.security.saslproperties.resolver.class";
const WHITELIST: (&str, &str) = (RESOLVER, "org.apache.hadoop.security.WhitelistBasedResolver");
const MAPPING: &str = "hadoop.security.group.mapping";
const LDAP: (&str, &str) = (MAPPING, "org.apache.hadoop.security.LdapGroupsMapping");
const STATIC_MAPPING: &str = "hadoop.user.group.static.mapping.overrides";
const JOURNAL_ACL: &str = "security.qjournal.service.protocol.acl";
const AUTHORIZATION: (&str, &str) = ("hadoop.security.authorization", "true");
const WEB_KEYTAB: &str = "dfs.web.authentication.kerberos.keytab";
const POLICY: &str = "dfs.http.policy";
const TIMEOUT: Duration = Duration::from_secs(30);
const SEGMENT: &str = "/getJournal?jid=j&segmentTxId=1&user.name=nn/localhost@HADOOP.TEST";

/// A `journalnode` process, with site files that also describe a controller.
struct Host {
    daemon: Daemon,
    site: Site,
    conf_dir: PathBuf,
    ports: [PortLease; 5],
}

impl Host {
    fn start(root: &Path, base: &Site, settings: &[(&str, &str)]) -> Result<Self> {
        let mut host = Self::spawn(root, base, settings)?;
        host.await_start()?;
        Ok(host)
    }

    fn await_start(&mut self) -> Result<()> {
        let log = self.daemon.log().to_owned();
        self.daemon.await_ready("start", TIMEOUT, || {
            Ok(fs::read_to_string(&log)?.contains("serving RPC on ").then_some(()))
        })
    }

    /// Fails unless the node refuses to start because of `key`, and its check rates `key` as bad.
    fn refused(root: &Path, base: &Site, settings: &[(&str, &str)], key: &str) -> Result<Self> {
        let mut host = Self::spawn(root, base, settings)?;
        let status = wait_until("the node to start or exit", TIMEOUT, || {
            let has_started = host.log()?.contains("serving RPC on ");
            Ok(if has_started { Some(None) } else { host.daemon.exited()?.map(Some) })
        })?;
        ensure!(status.is_some_and(|status| !status.success()), "the node starts despite {key}");
        ensure!(host.log()?.contains("the JournalNode does not start"), "{}", host.log()?);
        ensure!(host.rejects("journalnode", key)?, "the check accepts {key}");
        Ok(host)
    }

    /// Adds the settings, and fails unless the node refuses a reload for `reason` and keeps serving.
    fn refuses_reload(&mut self, settings: &[(&str, &str)], reason: &str) -> Result<()> {
        for (key, value) in settings {
            self.site.set(*key, value);
        }
        self.site.write(&self.conf_dir)?;
        self.daemon.signal(Signal::USR2)?;
        let is_refusal = |line: &str| line.contains("hand-over") && line.contains(reason);
        wait_until("the refusal", TIMEOUT, || {
            Ok(self.log()?.lines().any(is_refusal).then_some(()))
        })
        .map_err(|error| self.daemon.explain(error))?;
        ensure!(self.status("/live")? == 200 && self.daemon.exited()?.is_none());
        Ok(())
    }

    fn log(&self) -> Result<String> {
        Ok(fs::read_to_string(self.daemon.log())?)
    }

    fn spawn(root: &Path, base: &Site, settings: &[(&str, &str)]) -> Result<Self> {
        let take = PortLease::take;
        let ports = [take()?, take()?, take()?, take()?, take()?];
        let [http, https, rpc, nn1, nn2] = ports.each_ref().map(|port| port.address().port());
        let conf_dir = root.join(format!("host-{}", fs::read_dir(root)?.count()));
        fs::create_dir(&conf_dir)?;
        let mut site = base.clone();
        for (key, port) in [
            ("dfs.journalnode.http-address", http),
            ("dfs.journalnode.https-address", https),
            ("dfs.journalnode.rpc-address", rpc),
            ("dfs.namenode.rpc-address.ns.nn1", nn1),
            ("dfs.namenode.rpc-address.ns.nn2", nn2),
            ("dfs.namenode.http-address", nn2),
            ("ha.zookeeper.quorum", nn2),
        ] {
            site.set(key, format!("localhost:{port}"));
        }
        site.set("dfs.journalnode.edits.dir", conf_dir.join("edits").display())
            .set("dfs.nameservices", "ns")
            .set("dfs.ha.namenodes.ns", "nn1,nn2")
            .set("dfs.ha.namenode.id", "nn1")
            .set("dfs.ha.automatic-failover.enabled", true)
            .set("dfs.ha.fencing.methods", "shell(true)")
            .set("dfs.ha.zkfc.port", nn2)
            .set("dfs.ha.zkfc.rs.http-address", "off")
            .set("ha.zookeeper.session-timeout.ms", 100);
        for (key, value) in settings {
            site.set(*key, value);
        }
        site.write(&conf_dir)?;
        fs::write(conf_dir.join("ssl-server.xml"), site.xml())?;
        let log = conf_dir.join("log");
        let daemon = Daemon::spawn("journalnode", command("journalnode", &conf_dir)?, &log)?;
        Ok(Self { daemon, site, conf_dir, ports })
    }

    fn get(&self, path: &str, options: &[&str]) -> Result<String> {
        curl(&format!("http://localhost:{}{path}", self.ports[0].address().port()), options)
    }

    fn status(&self, path: &str) -> Result<u16> {
        Ok(self.get(path, &[])?.split(' ').nth(1).context("no response")?.parse()?)
    }

    fn accepts_tls(&self, version: &str) -> Result<bool> {
        let url = format!("https://localhost:{}/live", self.ports[1].address().port());
        Ok(curl(&url, &["-k", "--tls-max", version])?.contains("200 OK"))
    }

    /// Whether the node lets this user call the NameNodes' protocol.
    fn admits_caller(&self, user: &str) -> Result<bool> {
        let target = Target::new("localhost".to_owned(), self.ports[2].address().port());
        let options =
            QuorumOptions { identity: Some(user.to_owned()).into(), ..QuorumOptions::default() };
        let namespace = NamespaceInfo::of_storage(StorageInfo {
            layout_version: LayoutVersion::CURRENT,
            namespace_id: 1,
            cluster_id: "CID-groups".to_owned(),
            c_time: 0,
        });
        let journal = JournalId::new("j")?;
        let format = async {
            QuorumAdmin::new(&journal, &[target], &namespace, options).format_all(true).await
        };
        match tokio::runtime::Runtime::new()?.block_on(format) {
            Ok(()) => Ok(true),
            Err(error) if format!("{error:?}").contains("is not authorized") => Ok(false),
            Err(error) => Err(error.into()),
        }
    }

    fn check(&self, daemon: &str) -> Result<Output> {
        let tool = if daemon == "journalnode" { "check" } else { "doctor" };
        Ok(command(daemon, &self.conf_dir)?.args([tool, "--json"]).output()?)
    }

    /// Whether the check of this daemon fails and rates `key` as bad.
    fn rejects(&self, daemon: &str, key: &str) -> Result<bool> {
        let output = self.check(daemon)?;
        let report: Value = serde_json::from_slice(&output.stdout)?;
        let rows = report["findings"].as_array().context("no findings")?;
        let is_bad = |row: &Value| row["state"].to_string().eq_ignore_ascii_case("\"bad\"");
        Ok(!output.status.success() && rows.iter().any(|row| row["what"] == key && is_bad(row)))
    }
}

fn command(daemon: &str, conf_dir: &Path) -> Result<Command> {
    let mut command = Command::new(built_binary(daemon)?);
    command.env("HADOOP_CONF_DIR", conf_dir);
    add_tickets(&mut command, conf_dir);
    Ok(command)
}

/// Returns the headers and the body of the response, or nothing if the connection fails.
fn curl(url: &str, options: &[&str]) -> Result<String> {
    let mut curl = Command::new("curl");
    let output = curl.args(["-si", "--noproxy", "*", "-m", "20", url]).args(options).output()?;
    Ok(String::from_utf8_lossy(&output.stdout).into_owned())
}

fn https_site() -> Site {
    let keystore =
        concat!(env!("CARGO_MANIFEST_DIR"), "/../proto/conf/src/keystore/testdata/identity.p12");
    let mut site = Site::new();
    site.set(POLICY, "HTTPS_ONLY")
        .set("ssl.server.keystore.location", keystore)
        .set("ssl.server.keystore.password", "storepass");
    site
}

#[test]
fn only_a_custom_filter_closes_the_pages() {
    WorkDir::run("custom-filter", |root| {
        let standard = "org.apache.hadoop.security.AuthenticationFilterInitializer,\
            org.apache.hadoop.security.HttpCrossOriginFilterInitializer, \
            org.apache.hadoop.security.authentication.server.ProxyUserAuthenticationFilterInitializer";
        let open = Host::start(root, &Site::new(), &[(FILTERS, standard)])?;
        ensure!(open.status("/conf")? == 200 && !open.rejects("journalnode", FILTERS)?);
        let probes = ("hadoop.http.authentication.kerberos.endpoint.whitelist", "/live,/jmx");
        let kdc = Kdc::start(root)?;
        let secure = secure_site(&kdc)?;
        for class in ["org.example.Login", "org.apache.hadoop.http.SiteLogin"] {
            let host = Host::start(root, &secure, &[(FILTERS, class), probes])?;
            for path in ["/conf", "/jmx", "/logLevel?user.name=hdfs", "/overview.json"] {
                ensure!(host.status(path)? == 403, "{path} is open with {class}");
            }
            ensure!(host.status("/live")? == 200 && host.status(SEGMENT)? == 401);
            ensure!(!host.rejects("journalnode", FILTERS)?);
            Host::refused(root, &Site::new(), &[(FILTERS, class)], FILTERS)?;
        }
        let closed = [(FILTERS, "org.example.Login"), ("hadoop.http.authentication.type", "ldap")];
        ensure!(Host::start(root, &Site::new(), &closed)?.status(SEGMENT)? == 403);
        Ok(())
    });
}

#[test]
fn a_web_key_in_any_keytab_protects_the_segments() {
    WorkDir::run("web-keytab", |root| {
        let kdc = Kdc::start(root)?;
        let mut site = secure_site(&kdc)?;
        let unreadable = [(WEB_KEYTAB, "/no/such.keytab")];
        let no_principal = [
            ("dfs.journalnode.kerberos.internal.spnego.principal", " "),
            ("dfs.web.authentication.kerberos.principal", " "),
        ];
        for settings in [&unreadable[..], &no_principal] {
            ensure!(Host::start(root, &site, settings)?.status(SEGMENT)? == 401, "{settings:?}");
        }
        site.set("dfs.journalnode.keytab.file", kdc.keytab("own", &["jn/localhost"])?.display());
        ensure!(Host::start(root, &site, &unreadable)?.rejects("journalnode", WEB_KEYTAB)?);
        let keytab = kdc.keytab("other", &["jn/localhost", "HTTP/balancer"])?;
        site.set("dfs.journalnode.keytab.file", keytab.display());
        let host = Host::start(root, &site, &unreadable)?;
        ensure!(host.status(SEGMENT)? != 401 && host.rejects("journalnode", WEB_KEYTAB)?);
        Ok(())
    });
}

#[test]
fn a_missing_policy_file_fails_both_checks() {
    WorkDir::run("policy-file", |root| {
        let file = ("hadoop.policy.file", "misspelt.xml");
        let host = Host::start(root, &Site::new(), &[AUTHORIZATION, file])?;
        ensure!(host.rejects("journalnode", file.0)?);
        ensure!(host.rejects("zkfc-rs", file.0)?);
        Ok(())
    });
}

#[test]
fn a_sasl_resolver_that_clients_cannot_satisfy_fails_both_checks() {
    WorkDir::run("sasl-resolver", |root| {
        let kdc = Kdc::start(root)?;
        let site = secure_site(&kdc)?;
        let custom = Host::refused(root, &site, &[(RESOLVER, "org.example.Levels")], RESOLVER)?;
        ensure!(custom.rejects("zkfc-rs", RESOLVER)?);
        let missing = root.join("no-such-list").display().to_string();
        let file = ("hadoop.security.sasl.fixedwhitelist.file", missing.as_str());
        let mut host = Host::start(root, &site, &[file])?;
        host.refuses_reload(&[WHITELIST], "unlisted hosts cannot write edits")?;
        ensure!(host.rejects("journalnode", RESOLVER)? && host.rejects("zkfc-rs", RESOLVER)?);
        let host = Host::start(root, &site, &[WHITELIST, ("hadoop.rpc.protection", "privacy")])?;
        ensure!(!host.rejects("journalnode", RESOLVER)?);
        Ok(())
    });
}

#[test]
fn separate_name_rules_for_the_web_prevent_the_start() {
    WorkDir::run("web-name-rules", |root| {
        let rules = ("hadoop.http.authentication.kerberos.name.rules", "RULE:[2:$1](nn)");
        let kerberos = ("hadoop.http.authentication.type", "kerberos");
        Host::refused(root, &Site::new(), &[kerberos, rules], rules.0).map(drop)
    });
}

#[test]
fn blocked_groups_of_an_unsupported_mapping_prevent_the_start_and_a_reload() {
    WorkDir::run("blocked-groups", |root| {
        let blocked = ("security.service.authorization.default.acl.blocked", "eve interns");
        let host = Host::refused(root, &Site::new(), &[AUTHORIZATION, LDAP, blocked], MAPPING)?;
        ensure!(host.rejects("zkfc-rs", MAPPING)?);
        let mut host = Host::start(root, &Site::new(), &[AUTHORIZATION, LDAP])?;
        host.refuses_reload(&[blocked], "blocked group interns")?;
        let null = (MAPPING, "org.apache.hadoop.security.NullGroupsMapping");
        let by_group = ("security.qjournal.service.protocol.acl", "nobody root");
        let mut host = Host::start(root, &Site::new(), &[AUTHORIZATION, by_group])?;
        host.refuses_reload(&[null], "does not admit the user root")?;
        for harmless in [
            &[LDAP, blocked][..],
            &[AUTHORIZATION, blocked],
            &[AUTHORIZATION, null, blocked],
            &[AUTHORIZATION, LDAP, (blocked.0, "eve")],
            &[AUTHORIZATION, LDAP, ("security.zkfc.protocol.acl.blocked", blocked.1)],
        ] {
            let host = Host::start(root, &Site::new(), harmless)?;
            ensure!(!host.rejects("journalnode", MAPPING)?, "{harmless:?}");
        }
        Ok(())
    });
}

#[test]
fn a_group_in_a_service_list_fails_the_checks_only_if_a_daemon_is_refused() {
    WorkDir::run("admitted-groups", |root| {
        let kdc = Kdc::start(root)?;
        let mut site = secure_site(&kdc)?;
        let rules = "RULE:[2:$1](nn)s/nn/root/ RULE:[2:$1](jn)s/jn/daemon/ DEFAULT";
        site.set("hadoop.security.auth_to_local", rules);
        site.set(STATIC_MAPPING, "root=fixed;daemon=fixed");
        for (key, list, rejecting) in [
            ("security.service.authorization.default.acl", " fixed", None),
            ("security.service.authorization.default.acl", "root,daemon unknown", None),
            ("security.interqjournal.service.protocol.acl", " daemon", Some("journalnode")),
            ("security.zkfc.protocol.acl", " root", Some("zkfc-rs")),
        ] {
            let host = Host::start(root, &site, &[LDAP, (key, list)])?;
            for daemon in ["journalnode", "zkfc-rs"] {
                let is_rejected = host.rejects(daemon, MAPPING)?;
                ensure!(is_rejected == (rejecting == Some(daemon)), "{daemon}: {key} = {list}");
                let report = String::from_utf8(host.check(daemon)?.stdout)?;
                ensure!(report.contains("does not admit the user") == rejecting.is_some());
            }
        }
        Host::refused(root, &site, &[LDAP, (JOURNAL_ACL, "daemon root")], MAPPING).map(drop)
    });
}

#[test]
fn a_lockout_of_the_namenodes_prevents_the_start_and_a_reload() {
    WorkDir::run("locked-out-namenodes", |root| {
        for list in [" root", " unknown", "ann root"] {
            let acl = (JOURNAL_ACL, list);
            Host::refused(root, &Site::new(), &[AUTHORIZATION, LDAP, acl], MAPPING)?;
            let mut host = Host::start(root, &Site::new(), &[AUTHORIZATION, acl])?;
            host.refuses_reload(&[LDAP], "NameNodes and controllers are locked out")?;
        }
        // The NameNodes may run as `nn`.
        Host::start(root, &Site::new(), &[AUTHORIZATION, LDAP, (JOURNAL_ACL, "nn unknown")])?;
        Ok(())
    });
}

#[test]
fn a_local_group_admits_an_rpc_caller_only_if_the_systems_groups_are_chosen() {
    WorkDir::run("local-groups-rpc", |root| {
        let acl = (JOURNAL_ACL, "root daemon");
        let settings = [AUTHORIZATION, LDAP, acl, (STATIC_MAPPING, "ann=daemon")];
        let mut host = Host::start(root, &Site::new(), &settings)?;
        ensure!(!host.admits_caller("daemon")?, "the local group admits its member");
        ensure!(host.admits_caller("root")? && host.admits_caller("ann")?);
        host.daemon.signal(Signal::KILL)?;
        wait_until("the node to exit", TIMEOUT, || host.daemon.exited())?;
        let mut command = command("journalnode", &host.conf_dir)?;
        command.arg(format!("-D{MAPPING}=org.apache.hadoop.security.ShellBasedUnixGroupsMapping"));
        host.daemon = Daemon::spawn("journalnode", command, &host.conf_dir.join("second-log"))?;
        host.await_start()?;
        ensure!(host.admits_caller("daemon")? && !host.admits_caller("nobody")?);
        Ok(())
    });
}

#[test]
fn a_local_group_makes_an_administrator_only_with_a_mapping_of_the_systems_groups() {
    WorkDir::run("local-groups", |root| {
        let admins = ("dfs.cluster.administrators", "ann root");
        for (class, status, has_warning) in [
            ("ShellBasedUnixGroupsMapping", 200, false),
            ("ShellBasedUnixGroupsNetgroupMapping", 200, false),
            ("LdapGroupsMapping", 403, true),
            ("CompositeGroupsMapping", 403, true),
            ("SiteMapping", 403, true),
            ("NullGroupsMapping", 403, false),
        ] {
            let class = format!("org.apache.hadoop.security.{class}");
            let settings = [AUTHORIZATION, admins, (MAPPING, &class), (STATIC_MAPPING, "bob=root")];
            let host = Host::start(root, &Site::new(), &settings)?;
            ensure!(host.status("/logLevel?user.name=root")? == status, "{class}");
            ensure!(host.status("/logLevel?user.name=ann")? == 200);
            ensure!(host.status("/logLevel?user.name=bob")? == 200);
            ensure!(host.status("/logLevel?user.name=daemon")? == 403);
            ensure!(!host.rejects("journalnode", MAPPING)?);
            let warning = "root in dfs.cluster.administrators";
            ensure!(host.log()?.contains(warning) == has_warning, "{class}");
        }
        Ok(())
    });
}

#[test]
fn a_group_in_a_service_list_does_not_enable_disabled_groups() {
    WorkDir::run("null-groups", |root| {
        let settings = [
            AUTHORIZATION,
            (MAPPING, "org.apache.hadoop.security.NullGroupsMapping"),
            ("dfs.cluster.administrators", "ann root"),
            ("security.qjournal.service.protocol.acl", "nn root"),
        ];
        let host = Host::start(root, &Site::new(), &settings)?;
        ensure!(host.status("/logLevel?user.name=root")? == 403);
        Ok(())
    });
}

#[test]
fn a_claimed_principal_counts_as_its_local_user() {
    WorkDir::run("claimed-principal", |root| {
        let kdc = Kdc::start(root)?;
        let mut site = secure_site(&kdc)?;
        let keytab = kdc.keytab("own", &["jn/localhost"])?;
        site.set("dfs.journalnode.keytab.file", keytab.display()).set(WEB_KEYTAB, keytab.display());
        site.set("hadoop.security.auth_to_local", "RULE:[2:$1](peer)s/peer/jn/ DEFAULT");
        let host = Host::start(root, &site, &[("dfs.cluster.administrators", "jn")])?;
        for page in ["/logLevel?", "/getJournal?jid=j&segmentTxId=1&"] {
            let status = |name| host.status(&format!("{page}user.name={name}"));
            let admitted = status("jn")?;
            ensure!(admitted != 403);
            for (name, expected) in [
                ("jn/other@HADOOP.TEST", admitted),
                ("peer/other@OTHER.TEST", admitted),
                ("jn/other@OTHER.TEST", 403),
                ("eve/other@HADOOP.TEST", 403),
            ] {
                ensure!(status(name)? == expected, "{name} on {page}");
            }
        }
        Ok(())
    });
}

#[test]
fn a_whitelist_passes_both_checks_if_it_includes_the_namenodes() {
    WorkDir::run("sasl-whitelist", |root| {
        let kdc = Kdc::start(root)?;
        let file = root.join("whitelist");
        let nn2 = PortLease::take()?;
        let nn2 = format!("127.0.0.2:{}", nn2.address().port());
        let mut site = secure_site(&kdc)?;
        site.set("hadoop.security.sasl.fixedwhitelist.file", file.display());
        for (list, is_bad) in [("127.0.0.2", false), ("127.0.0.3", true), ("127.0.0.2\na/b", true)]
        {
            fs::write(&file, list)?;
            let settings = [WHITELIST, ("dfs.namenode.rpc-address.ns.nn2", &nn2)];
            let host = Host::start(root, &site, &settings)?;
            ensure!(host.rejects("zkfc-rs", RESOLVER)? == is_bad, "{list:?}");
            ensure!(host.rejects("journalnode", RESOLVER)? == is_bad, "{list:?}");
        }
        Ok(())
    });
}

#[test]
fn tls_1_2_can_be_disabled() {
    WorkDir::run("tls-versions", |root| {
        for (versions, has_1_2) in [("TLSv1", true), ("TLSv1.2,TLSv1.3", true), ("TLSv1.3", false)]
        {
            let host =
                Host::start(root, &https_site(), &[("hadoop.ssl.enabled.protocols", versions)])?;
            ensure!(host.accepts_tls("1.3")? && host.accepts_tls("1.2")? == has_1_2, "{versions}");
        }
        Ok(())
    });
}

#[test]
fn an_unsupported_https_restriction_closes_the_port_or_prevents_the_start() {
    WorkDir::run("https-restrictions", |root| {
        let sni = ("hadoop.http.sni.host.check.enabled", "true");
        let ciphers = ("ssl.server.exclude.cipher.list", "^(?!.*AES_256).*$");
        let factory = ("hadoop.ssl.keystores.factory.class", "org.example.Stores");
        let resource = "dfs.https.server.keystore.resource";
        for (setting, key) in [(sni, sni.0), (ciphers, resource), (factory, factory.0)] {
            Host::refused(root, &https_site(), &[setting], key)?;
        }
        let host = Host::start(root, &https_site(), &[sni, (POLICY, "HTTP_AND_HTTPS")])?;
        ensure!(!host.accepts_tls("1.3")? && host.status("/live")? == 200);
        Ok(())
    });
}

#[test]
fn the_secret_file_signs_cookies_only_for_the_file_provider() {
    WorkDir::run("cookie-secret", |root| {
        fs::write(root.join("secret"), "shared")?;
        let mut site = Site::new();
        site.set("hadoop.http.authentication.signature.secret.file", root.join("secret").display())
            .set("hadoop.http.authentication.simple.anonymous.allowed", false);
        let jar = root.join("cookies").display().to_string();
        Host::start(root, &site, &[])?.get("/live?user.name=ann", &["-c", &jar])?;
        for provider in ["file", "random"] {
            let setting = ("hadoop.http.authentication.signer.secret.provider", provider);
            let response = Host::start(root, &site, &[setting])?.get("/live", &["-b", &jar])?;
            ensure!(response.contains("200 OK") == (provider == "file"), "{provider}");
        }
        Ok(())
    });
}

#[test]
fn the_configured_frame_option_is_sent() {
    WorkDir::run("frame-option", |root| {
        let host = Host::start(root, &Site::new(), &[("dfs.xframe.value", "DENY")])?;
        ensure!(host.get("/live", &[])?.to_lowercase().contains("x-frame-options: deny"));
        Ok(())
    });
}
