//! Every key of `docs/reference/configuration.md` with many spellings of its value. Hadoop is the oracle.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use failover::namenode::CallOptions;
use failover::settings::FenceOptions;
use failover::settings::{ControllerSettings, pages_for_others};
use hadoop_conf::{Configuration, Environment, GenericOptions};
use hadoop_ipc::server::ServiceLevel;
use hadoop_security::{CachedGroups, NoGroups};
use journalnode::http::HttpOptions;
use journalnode::settings::{Settings, access};
use regex::Regex;
use system_tests::hadoop::{Release, Site, java};
use system_tests::process::{Launcher, PortLease, WorkDir, run_to_end};

const MANUAL: &str = concat!(
    include_str!("../../../docs/reference/configuration.md"),
    include_str!("../../keys.md")
);

/// Values for every key that is not an address. In all lists, `|` separates the values.
const ODD_VALUES: &str = "| |0|-1|99999999999|5s|${unset}";

/// Values for addresses. None of the values leads to another host.
const ADDRESSES: &str = "| |\n 127.0.0.1:0\t|LOCALHOST:0|localhost|127.0.0.1:|127.0.0.1:00|\
    http://127.0.0.1:0/|127.0.0.1:x|127.0.0.1:99999|::ffff:127.0.0.1|[::ffff:127.0.0.1]|\
    127.0.0.01:0";

/// More values for single keys.
const SPECIAL_VALUES: [(&str, &str); 7] = [
    (
        "hadoop.http.authentication.type",
        "ldap|org.apache.hadoop.security.authentication.server.PseudoAuthenticationHandler",
    ),
    ("hadoop.security.auth_to_local", r"RULE:[1:$1]s/(?<=a)b// DEFAULT|RULE:[1:$1](\Qa\E)"),
    (
        "dfs.namenode.shared.edits.dir",
        "file:///nfs|qjournal://127.0.0.1:x/ns|QJOURNAL://127.0.0.1:0;/ns/",
    ),
    ("dfs.nameservices", " ns ,|ns,ns|ns\nother"),
    ("dfs.ha.namenodes.ns", "a , b,|a\nb|a,b,c"),
    ("ha.zookeeper.quorum", " ${zookeeper} ,|${zookeeper}/|${zookeeper},127.0.0.01:0"),
    ("ha.zookeeper.acl", "world:anyone:rwcda,\n|world:anyone:rwcda,digest:a:b:r"),
];

/// Hadoop's getters, each with spellings that the getter reduces to a plain value.
const SPELLINGS: [(&str, &str); 5] = [
    ("integer", "\n 77\t|+77|077|0x4d|0X4E|-0x1|７７|${number}|${env.NOT_SET:-77}"),
    ("size", "77k| 77G "),
    ("duration", "77S| +2h |77000us"),
    ("boolean", "TRUE|\n False |yes|1"),
    ("mode", "0750| 1770 |u=rwx,g=rx,o=|a+rwxt, o-w|=rx,u+w|ug=rwx,"),
];

#[derive(Clone, Copy, Debug)]
enum Program {
    JournalNode,
    Zkfc,
}

impl Program {
    /// Reads the settings as the daemon does at startup, and describes them.
    fn read(self, conf: &Configuration) -> Result<String> {
        let groups = CachedGroups::from_configuration(conf, Arc::new(NoGroups))?;
        ServiceLevel::from_conf(conf, Arc::new(groups))?;
        match self {
            Self::JournalNode => {
                let all = Settings::from_conf(conf)?;
                let rpc = &all.rpc;
                let limits = (rpc.max_data_length_bytes, rpc.max_queued_calls, rpc.max_connections);
                let rpc = (limits, rpc.listen_backlog, rpc.purge_interval, rpc.idle);
                let web = (HttpOptions::from_conf(conf)?, access(conf, None)?.filter.is_some());
                let transfer = (all.transfer_timeout, all.transfer_bandwidth);
                Ok(format!("{:?}", (rpc, web, transfer, all.journals, all.sync, all.scrub)))
            }
            Self::Zkfc => {
                let all = ControllerSettings::from_conf(conf)?;
                failover::rpc::server_options(conf, None)?;
                CallOptions::from_conf(conf, None)?;
                let more = (FenceOptions::from_conf(conf)?, pages_for_others(conf)?);
                Ok(format!(
                    "{:?}",
                    (all.rpc_bind, all.zookeeper, all.health, all.transitions, more)
                ))
            }
        }
    }

    fn name(self) -> String {
        format!("{self:?}").to_lowercase()
    }
}

const PROGRAMS: [Program; 2] = [Program::JournalNode, Program::Zkfc];

/// Collects site files, which one JVM then examines (`SettingsOracle.java`).
struct Oracle {
    root: PathBuf,
    zookeeper: PortLease,
    site: Site,
    conf: Configuration,
    questions: usize,
}

impl Oracle {
    fn new(root: &Path) -> Result<Self> {
        let zookeeper = PortLease::take()?;
        let mut site = Site::new();
        site.set("dfs.nameservices", "ns")
            .set("dfs.ha.namenodes.ns", "a,b")
            .set("dfs.ha.namenode.id", "a")
            .set("dfs.namenode.rpc-address.ns.a", "127.0.0.1:1")
            .set("dfs.namenode.rpc-address.ns.b", "127.0.0.1:2")
            .set("dfs.ha.automatic-failover.enabled", true)
            .set("dfs.ha.fencing.methods", "shell(true)")
            .set("dfs.ha.zkfc.port", 0)
            .set("dfs.ha.tail-edits.in-progress", true)
            .set("dfs.journalnode.rpc-address", "127.0.0.1:0")
            .set("dfs.journalnode.http-address", "127.0.0.1:0")
            .set("dfs.journalnode.edits.dir", root.join("edits").display())
            .set("hadoop.http.authentication.ldap.providerurl", "ldap://127.0.0.1:0")
            .set("hadoop.http.authentication.ldap.basedn", "dc=test")
            .set("ha.zookeeper.quorum", "${zookeeper}")
            .set("zookeeper", zookeeper.address())
            .set("number", 77);
        Site::new().with_release(Release::UNDER_TEST).write(&root.join("hadoop"))?;
        site.write(&root.join("conf"))?;
        let options = ["--config".to_owned(), root.join("conf").display().to_string()];
        let conf = GenericOptions::parse(options)?.read(Environment::empty())?;
        Ok(Self { root: root.to_owned(), zookeeper, site, conf, questions: 0 })
    }

    /// Returns the settings of a Rust daemon if a site file gives `key` this value.
    fn read(&self, program: Program, key: &str, value: &str) -> Result<String> {
        let file = self.root.join("change");
        fs::write(&file, Site::new().set(key, value).xml())?;
        let mut conf = self.conf.clone();
        conf.add_file(&file)?;
        program.read(&conf)
    }

    fn ask(&mut self, question: &str, key: &str, value: &str) -> Result<PathBuf> {
        let text = self.site.clone().set(key, value).xml();
        self.ask_about_file(question, &text)
    }

    fn ask_about_file(&mut self, question: &str, text: &str) -> Result<PathBuf> {
        self.questions += 1;
        let file = self.root.join(format!("{question}-{}.xml", self.questions));
        fs::write(&file, text)?;
        Ok(file)
    }

    fn run(&self) -> Result<()> {
        let mut command = java(&Launcher::here(), &self.root.join("hadoop"), "SettingsOracle")?;
        command.arg(&self.root).arg(self.zookeeper.address().port().to_string());
        run_to_end("oracle", command, &self.root.join("oracle.log"), Duration::from_secs(300))
    }
}

/// Returns Hadoop's answer, or `None` if Hadoop has refused the file.
fn answer(file: &Path) -> Option<String> {
    fs::read_to_string(file.with_extension("accepted")).ok()
}

/// Returns each key of the manual with its default.
fn documented_keys() -> Result<Vec<(&'static str, &'static str)>> {
    let row = Regex::new(r"(?m)^\| `([a-z]+\.[^`]+)`[ †‡§]* \| `?([^ `]+)")?;
    let keys: Vec<_> = row.captures_iter(MANUAL).map(|row| row.extract::<2>().1.into()).collect();
    ensure!(keys.len() > 150, "only {} keys", keys.len());
    Ok(keys)
}

fn cases() -> Result<BTreeSet<(&'static str, String)>> {
    let mut cases = BTreeSet::new();
    let mut lists = SPECIAL_VALUES.to_vec();
    for (key, default) in documented_keys()? {
        if key.ends_with("address") {
            lists.push((key, ADDRESSES));
        } else if key.ends_with("bind-host") {
            lists.push((key, "|\n 127.0.0.1 |LOCALHOST|::ffff:127.0.0.1|[::ffff:127.0.0.1]"));
        } else if key.ends_with("known-hosts") {
            // An invalid mode is one of the refusals in `tests/behaviours.md`.
            lists.push((key, "| |ACCEPT|\n accept-new "));
        } else if key.ends_with("shell.comma") {
            // An invalid rule is such a refusal too.
            lists.push((key, "| |JAVA|\n whole-text "));
        // Hadoop's ZKFC gets its JAAS file from a JVM option, and also needs a valid file.
        } else if !key.ends_with("quorum") && !key.ends_with("jaas-file") {
            lists.push((key, ODD_VALUES));
            let defaults =
                [default.to_uppercase(), default.to_lowercase(), format!("\n {default} ")];
            cases.extend(defaults.map(|value| (key, value)));
        }
    }
    for key in ["dfs.http.address", "dfs.namenode.servicerpc-address.ns.b"] {
        lists.push((key, ADDRESSES));
    }
    for (key, list) in lists {
        cases.extend(list.split('|').map(|value| (key, value.to_owned())));
    }
    Ok(cases)
}

#[test]
fn a_daemon_refuses_only_the_values_that_hadoops_daemon_refuses() {
    WorkDir::run("settings-refusals", |root| {
        let mut oracle = Oracle::new(root)?;
        let mut refusals = Vec::new();
        let mut controls = Vec::new();
        for program in PROGRAMS {
            program.read(&oracle.conf)?;
            controls.push(oracle.ask(&program.name(), "key", "")?);
            for (key, value) in cases()? {
                if let Err(error) = oracle.read(program, key, &value) {
                    let file = oracle.ask(&program.name(), key, &value)?;
                    refusals.push((file, format!("{program:?}, {key} = {value:?}: {error}")));
                }
            }
        }
        oracle.run()?;
        ensure!(controls.iter().all(|file| answer(file).is_some()), "Hadoop refuses valid files");
        refusals.retain(|(file, _)| answer(file).is_some());
        let worse: Vec<_> = refusals.into_iter().map(|(_, refusal)| refusal).collect();
        ensure!(worse.is_empty(), "Hadoop starts in {} cases:\n{}", worse.len(), worse.join("\n"));
        Ok(())
    });
}

/// Whether the spellings of a getter apply to a key.
fn applies(getter: &str, key: &str, default: &str) -> bool {
    let is_mode = key.ends_with(".perm");
    let is_number = default.trim_end_matches(['s', 'm', 'd']).parse::<u64>().is_ok() && !is_mode;
    match getter {
        "mode" => is_mode,
        // Hadoop's web filter does not use the getter, and takes every invalid boolean for false.
        // An invalid value must not export secrets either.
        "boolean" => {
            default.parse::<bool>().is_ok()
                && !["anonymous.allowed", "export-secrets"].iter().any(|end| key.ends_with(end))
        }
        "size" => key.ends_with("PerSec") || key.ends_with(".bytes"),
        "duration" => key.ends_with(".period"),
        _ => is_number && !key.ends_with(".period"),
    }
}

#[test]
fn each_spelling_means_what_it_means_to_hadoop() {
    WorkDir::run("settings-spellings", |root| {
        let mut oracle = Oracle::new(root)?;
        let mut spellings = Vec::new();
        for (getter, list) in SPELLINGS {
            for value in list.split('|') {
                spellings.push((getter, value, oracle.ask(getter, "key", value)?));
            }
        }
        let files = site_files(root)?.into_iter().map(|text| oracle.ask_about_file("text", &text));
        let files = files.collect::<Result<Vec<_>>>()?;
        oracle.run()?;

        let keys = documented_keys()?;
        let mut wrong = Vec::new();
        for (getter, value, file) in spellings {
            let plain = answer(&file).with_context(|| format!("Hadoop refuses {value:?}"))?;
            for (key, default) in keys.iter().filter(|(key, default)| applies(getter, key, default))
            {
                let plain = if plain.is_empty() { default } else { plain.as_str() };
                let differs = |program| {
                    oracle.read(program, key, value).ok() != oracle.read(program, key, plain).ok()
                };
                if PROGRAMS.into_iter().any(differs) {
                    wrong.push(format!("{key} = {value:?} is not read as {plain}"));
                }
            }
        }
        for file in files {
            let text = fs::read_to_string(&file)?;
            let expected = answer(&file).with_context(|| format!("Hadoop refuses {text}"))?;
            let mut conf = Configuration::empty(Environment::empty());
            let loaded = conf.add_file(&file);
            if conf.raw("key") != Some(&expected) {
                wrong.push(format!("{text}: {loaded:?}"));
            }
        }
        ensure!(wrong.is_empty(), "{} differences:\n{}", wrong.len(), wrong.join("\n"));
        Ok(())
    });
}

/// Returns unusual site files that all set `key`.
fn site_files(root: &Path) -> Result<Vec<String>> {
    let body = "<configuration><property name='key' value='set'/></configuration>";
    fs::write(root.join("a b"), body)?;
    let prologs = [
        "<?xml version='1.1'?>",
        "<?xml version='1.0' encoding='UTF8' standalone='no' ?>",
        "<?xml version='1.0' encoding='ISO8859_1'?>",
        "<?xml version='1.0' encoding='MS936'?>",
        "<!DOCTYPE configuration [<!ELEMENT configuration ANY>]>",
    ];
    let root = root.display();
    let targets = [
        format!("{root}/a b"),
        format!("file:{root}/a%20b"),
        format!("FILE://localhost{root}/a b"),
    ];
    let includes =
        targets.map(|href| format!("<configuration><include href='{href}'/></configuration>"));
    Ok(prologs.iter().map(|prolog| format!("{prolog}{body}")).chain(includes).collect())
}
