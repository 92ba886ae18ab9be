//! Hadoop's daemons share the site files, so they must start with every value that we advise.

use std::fs;
use std::path::Path;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use regex::Regex;
use system_tests::cluster::{Cluster, secure_site};
use system_tests::hadoop::{
    FailoverController, FailoverControllerKind, JournalNodeKind, Release, Site, Version, java,
};
use system_tests::kerberos::Kdc;
use system_tests::process::{Daemon, Launcher, WorkDir};
use system_tests::zookeeper::Chroot;

const REPOSITORY: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/..");
const DATANODE: &str = "org.apache.hadoop.hdfs.server.datanode.DataNode";
const START_TIMEOUT: Duration = Duration::from_secs(180);

#[test]
fn hadoop_2_7_starts() {
    try_sections(Release { hadoop: Version(2, 7, 7), zookeeper: Version(3, 4, 13) });
}

#[test]
fn hadoop_3_5_starts() {
    try_sections(Release { hadoop: Version(3, 5, 0), zookeeper: Version(3, 9, 7) });
}

fn try_sections(release: Release) {
    WorkDir::run(&format!("advised-values-{}", release.hadoop), |root| {
        let list = fs::read_to_string(format!("{REPOSITORY}/tests/source/advised_values.txt"))?;
        let mut advised = documented_defaults()?;
        advised.with_release(release);
        for section in list.split("\n[").skip(1) {
            let (name, lines) = section.split_once(']').context("a section without a name")?;
            if let Some(oldest) = name.strip_prefix("since ")
                && release.hadoop < oldest.parse::<Version>()?
            {
                continue;
            }
            for (key, value) in lines.lines().filter_map(|line| line.split_once(" = ")) {
                advised.set(key, value.replace("\\n", "\n"));
            }
            start_daemons(&root.join(name.replace(' ', "-")), &advised)
                .with_context(|| format!("with the values of [{name}]"))?;
        }
        Ok(())
    });
}

/// Returns the numeric and boolean defaults of Hadoop's keys, which operators copy as they are.
fn documented_defaults() -> Result<Site> {
    let page = fs::read_to_string(format!("{REPOSITORY}/docs/reference/configuration.md"))?
        + &fs::read_to_string(format!("{REPOSITORY}/tests/keys.md"))?;
    let row = Regex::new(r"(?m)^\| `([\w.-]+)` \| `?(\d[\w.]*|true|false)`?(?: \(\w+\))? \|")?;
    ensure!(row.find_iter(&page).count() > 50, "the format of the tables has changed");
    let mut site = Site::new();
    for found in row.captures_iter(&page) {
        site.set(&found[1], &found[2]);
    }
    Ok(site)
}

fn start_daemons(root: &Path, advised: &Site) -> Result<()> {
    fs::create_dir(root)?;
    let is_secure = advised.get("hadoop.security.authentication") == Some("kerberos");
    let kdc = is_secure.then(|| Kdc::start(root)).transpose()?;
    let zookeeper = Chroot::create()?;
    let mut cluster = Cluster::builder(root).journalnodes([JournalNodeKind::Java]).build()?;
    let mut zkfc = FailoverController::new("nn1", FailoverControllerKind::Java, root)?;
    let mut site = cluster.site().clone();
    site.extend(advised)
        .extend(&local_site(root, kdc.as_ref())?)
        .set("ha.zookeeper.quorum", zookeeper.address())
        .set("dfs.ha.zkfc.port", zkfc.rpc_address().port());
    let conf_dir = root.join("conf");
    site.set("dfs.journalnode.rpc-address", cluster.journalnodes[0].rpc_address());
    site.write(&conf_dir)?;
    let namenode = &mut cluster.namenodes[0];
    namenode.configure(&site)?;
    zkfc.configure(&site)?;
    for directory in [&conf_dir, &namenode.conf_dir()] {
        fs::write(directory.join("ssl-server.xml"), ssl_server().xml())?;
    }
    let spawn = |name: &str, class: &str| {
        let log = root.join(format!("{name}.log"));
        Daemon::spawn(name, java(&Launcher::here(), &conf_dir, class)?, &log)
    };

    let mut journalnode = spawn("jn", "org.apache.hadoop.hdfs.qjournal.server.JournalNode")?;
    ensure!(zkfc.run(&["-formatZK", "-nonInteractive"])?.success(), "{}", zkfc.logged()?);
    await_logged(&mut journalnode, "IPC Server listener on")?;
    namenode.run(&["-format", "-nonInteractive"])?;
    namenode.spawn(&[])?;
    let mut datanode = spawn("dn", DATANODE)?;
    await_logged(namenode.daemon()?, "Starting services required for")?;
    zkfc.spawn()?;
    let is_observer = site.get("dfs.namenode.observer.enabled") == Some("true");
    let outcome = if is_observer { "SERVICE_HEALTHY" } else { "to active state" };
    await_logged(zkfc.daemon()?, outcome)?;
    await_logged(&mut datanode, "successfully registered with NN")?;
    for daemon in [&mut journalnode, namenode.daemon()?, &mut datanode, zkfc.daemon()?] {
        ensure!(daemon.exited()?.is_none(), "a daemon has exited: {}", daemon.log().display());
    }
    Ok(())
}

/// The log shows a daemon's state even if the advised values close its web pages.
fn await_logged(daemon: &mut Daemon, text: &str) -> Result<()> {
    let log = daemon.log().to_owned();
    daemon.await_ready(text, START_TIMEOUT, || {
        Ok(fs::read_to_string(&log)?.contains(text).then_some(()))
    })
}

/// Creates the files of a site, and returns its addresses, paths and principals.
fn local_site(root: &Path, kdc: Option<&Kdc>) -> Result<Site> {
    fs::write(root.join("zk-auth"), "digest:hdfs:secret")?;
    fs::write(root.join("secret"), "secret")?;
    let mut site = Site::new();
    site.set("test.dir", root.display())
        .set("hadoop.tmp.dir", root.join("tmp").display())
        .set("dfs.journalnode.edits.dir", root.join("edits").display());
    for key in [
        "datanode.address",
        "datanode.ipc.address",
        "datanode.http.address",
        "datanode.https.address",
        "journalnode.http-address",
        "journalnode.https-address",
        "namenode.https-address.ns1.nn1",
    ] {
        site.set(format!("dfs.{key}"), "127.0.0.1:0");
    }
    site.set("dfs.namenode.https-address.ns1.nn2", "${dfs.namenode.http-address.ns1.nn2}");
    let Some(kdc) = kdc else { return Ok(site) };
    site.extend(&secure_site(kdc)?)
        .set("dfs.datanode.hostname", "localhost")
        .set("dfs.datanode.kerberos.principal", "${dfs.namenode.kerberos.principal}")
        .set("dfs.datanode.keytab.file", "${dfs.namenode.keytab.file}")
        .set("ignore.secure.ports.for.testing", true);
    for key in ["kerberos.principal", "kerberos.keytab"] {
        let value = format!("${{dfs.web.authentication.{key}}}");
        site.set(format!("hadoop.http.authentication.{key}"), value);
    }
    Ok(site)
}

fn ssl_server() -> Site {
    let keystore = format!("{REPOSITORY}/proto/conf/src/keystore/testdata/identity.p12");
    let mut site = Site::new();
    site.set("ssl.server.keystore.location", keystore)
        .set("ssl.server.keystore.type", "pkcs12")
        .set("ssl.server.keystore.password", "storepass")
        .set("ssl.server.keystore.keypassword", "storepass");
    site
}
