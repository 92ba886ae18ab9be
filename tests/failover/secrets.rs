//! Plants a marker in every place where a site keeps a secret, and searches the pages, reports,
//! znodes, logs and tool outputs for the markers.

use std::collections::BTreeSet;
use std::fs;
use std::net::SocketAddrV4;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use anyhow::{Result, ensure};
use hadoop_health::model::ControllerReport;
use hadoop_health::overview::Overview;
use hadoop_ipc::client::{Client, ClientOptions, Identity, Target};
use hadoop_peers::poll_error::is_access_denied;
use hadoop_proto::JsonProto;
use regex::Regex;
use system_tests::cluster::Cluster;
use system_tests::hadoop::{http_body, java};
use system_tests::process::{Launcher, WorkDir, built_binary, released_binary, wait_until};

use crate::fixture::{authenticated_client, block_on};
use crate::kinds::rust;
use crate::zkfc::output_of;

const CREDENTIALS: &str = "hdfs:MARKER_digest";
/// The hash of [`CREDENTIALS`] in ZooKeeper's ACLs.
const HASH: &str = "GqXcAEFGuz2UjRckZxvczaXVORQ=";
const METHODS: &str = "dfs.ha.fencing.methods";
const HISTORY: &str = "/hadoop-ha/ns1/zkfc-rs/history";
const REPORTS: [&str; 2] = [ControllerReport::METHOD, Overview::METHOD];
const VARIABLES: [&str; 2] = ["BMC=MARKER_variable", "HADOOP_CREDSTORE_PASSWORD=MARKER_provider"];
const TIMEOUT: Duration = Duration::from_secs(60);

#[test]
fn no_marker_leaves_a_cluster_in_a_failed_or_a_successful_failover() {
    WorkDir::run("failover.secrets", |root| {
        let mut cluster = marked_cluster(root)?;
        cluster.bring_up()?;
        let mut leaks = Leaks::default();
        fail_over(root, &mut cluster, |cluster| {
            leaks.search_daemons(cluster, &[0, 1])?;
            leaks.search_tools(cluster)?;
            leaks.search_znodes(cluster)
        })?;
        leaks.search_configuration_errors(root, &cluster)?;
        leaks.search_logs(&mut cluster)?;
        leaks.ensure_none()
    });
}

#[test]
fn reports_of_the_latest_release_are_redacted_and_its_history_can_be_cleared() {
    WorkDir::run("failover.old-secrets", |root| {
        let mut cluster = marked_cluster(root)?;
        cluster.controllers[1].use_binary(&released_binary("zkfc-rs")?);
        cluster.bring_up()?;
        let mut leaks = Leaks::default();
        fail_over(root, &mut cluster, |cluster| {
            leaks.search_daemons(cluster, &[0])?;
            leaks.search_tools(cluster)
        })?;
        // A new JournalNode process has no cached overview, and reaches only the old controller.
        cluster.controllers[0].kill()?;
        cluster.journalnodes[0].kill()?;
        cluster.journalnodes[0].start()?;
        leaks.search_daemons(&cluster, &[])?;

        // This is the procedure of docs/security.md.
        let conf_dir = cluster.controllers[1].conf_dir();
        let mut shell = java(&Launcher::here(), &conf_dir, "org.apache.zookeeper.ZooKeeperMain")?;
        shell.args(["-server", &cluster.zookeeper_quorum()?]);
        output_of(shell, &format!("addauth digest {CREDENTIALS}\ndelete {HISTORY}\nquit\n"))?;
        leaks.search_znodes(&cluster)?;
        let history = tool(&cluster, "zkfc-rs", &["history"])?;
        ensure!(!history.contains("nn2"), "{history}");
        cluster.ensure_owned_by(1)?;
        leaks.ensure_none()
    });
}

#[test]
fn restricted_reports_are_served_only_to_administrators_and_daemons() {
    WorkDir::run("failover.restricted-reports", |root| {
        let mut cluster = Cluster::builder(root)
            .controllers(rust())
            .set("hadoop.security.authorization", true)
            .set("hadoop.security.instrumentation.requires.admin", true)
            .set("dfs.cluster.administrators", "ann")
            .set("dfs.journalnode.kerberos.principal", "jn/_HOST@A")
            .build()?;
        cluster.format_zookeeper(&[])?;
        cluster.controllers[0].start()?;
        let address = cluster.controllers[0].rpc_address();
        for method in REPORTS {
            for user in ["ann", "jn/node1@A"] {
                report(address, user, method)?;
            }
            for user in ["eve", "eve/node1@A", "jn/node1@B"] {
                let is_denied = report(address, user, method)
                    .is_err_and(|error| error.downcast_ref().is_some_and(is_access_denied));
                ensure!(is_denied, "{method} was not denied to {user}");
            }
        }
        Ok(())
    });
}

/// Returns a cluster whose last fencing method fails until the file `allowed` exists.
fn marked_cluster(root: &Path) -> Result<Cluster> {
    let directory = root.display();
    let script = format!(
        "echo MARKER_stdout; echo MARKER_stderr >&2; echo $@ >{directory}/arguments\n\
                 test -e {directory}/allowed"
    );
    fs::write(root.join("power-off"), script)?;
    fs::write(root.join("auth"), format!("digest:{CREDENTIALS}"))?;
    let methods = format!(
        "shell(PASSWORD=MARKER_assignment false) # MARKER_comment\n\
         shell(false 'MARKER_syntax)\n\
         shell(false MARKER_comma,true)\n\
         shell(false a$MARKER_dollar)\n\
         shell(bash {directory}/power-off MARKER_literal ${{env.BMC}} ${{site.bmc}} $site_pdu \
         https://user:MARKER_url@localhost/)"
    );
    let mut cluster = Cluster::builder(root)
        .controllers(rust())
        .credentials(CREDENTIALS)
        .set(METHODS, methods)
        .set("site.bmc", "MARKER_key")
        .set("site.pdu", "MARKER_exported")
        .set("site.url", "https://user:MARKER_site_url@localhost/")
        .set("site.copy", "${ssl.server.keystore.password}")
        .set("ssl.server.keystore.password", "MARKER_keystore")
        .set("ssl.client.truststore.password", "MARKER_truststore")
        .set("hadoop.zk.ssl.keystore.password", "MARKER_zookeeper_keystore")
        .set("hadoop.zk.ssl.truststore.password", "MARKER_zookeeper_truststore")
        .set("fs.s3a.secret.key", "MARKER_bucket")
        .set("hadoop.zk.auth", "digest:yarn:MARKER_inline_digest")
        .set("ha.zookeeper.auth", format!("@{directory}/auth"))
        .set("ha.zookeeper.acl", format!("digest:hdfs:{HASH}:rwcda"))
        .set("dfs.ha.zkfc.rs.self-fencing", false)
        .set("dfs.ha.zkfc.rs.fencing.test-interval", "2s")
        .set("dfs.ha.zkfc.rs.http-address", "127.0.0.1:0")
        .build()?;
    for controller in &mut cluster.controllers {
        controller.launch_through(with_variables());
    }
    Ok(cluster)
}

fn with_variables() -> Launcher {
    Launcher::through(["env"]).then(VARIABLES)
}

/// Calls `search` before a failover, while its fencing fails, and after it has succeeded.
fn fail_over(
    root: &Path,
    cluster: &mut Cluster,
    mut search: impl FnMut(&Cluster) -> Result<()>,
) -> Result<()> {
    cluster.await_logged(1, "fencing test ")?;
    search(cluster)?;
    cluster.namenodes[0].kill()?;
    cluster.await_logged(1, "FAILOVER STUCK")?;
    search(cluster)?;
    fs::write(root.join("allowed"), "")?;
    cluster.await_active(1)?;
    wait_until("the record of the failover", TIMEOUT, || {
        let history = tool(cluster, "zkfc-rs", &["history", "--json"])?;
        Ok((history.matches("\"activated\"").count() > 1).then_some(()))
    })?;
    let arguments = fs::read_to_string(root.join("arguments"))?;
    let expected = "MARKER_literal MARKER_variable MARKER_key MARKER_exported";
    ensure!(arguments.starts_with(expected), "the script got {arguments}");
    search(cluster)
}

pub(crate) fn report(controller: SocketAddrV4, user: &str, method: &str) -> Result<String> {
    block_on(async {
        let identity = Identity::Claimed(Some(user.to_owned()));
        let options = ClientOptions::new("org.apache.hadoop.ha.ZKFCProtocol", 1, identity);
        let target = Target::new(controller.ip().to_string(), controller.port());
        let client = Client::new(target, options);
        let JsonProto { json } = client.call_within(TIMEOUT, method, &JsonProto::default()).await?;
        Ok(json)
    })
}

/// Runs a tool on the host of nn2, and returns its output and its debug log.
fn tool(cluster: &Cluster, program: &str, arguments: &[&str]) -> Result<String> {
    let mut command = with_variables().command(built_binary(program)?);
    command.args(arguments).env("HADOOP_CONF_DIR", cluster.controllers[1].conf_dir());
    command.env("RUST_LOG", "debug");
    let output = output_of(command, "")?;
    let text = String::from_utf8([output.stdout, output.stderr].concat())?;
    ensure!(!text.is_empty() && !text.contains("Usage:"), "{program} {arguments:?}: {text}");
    Ok(text)
}

/// The markers that were found, each with its place.
#[derive(Default)]
struct Leaks(BTreeSet<String>);

impl Leaks {
    fn search(&mut self, place: &str, text: &str) -> Result<()> {
        let markers = Regex::new(&format!("MARKER[a-z_]*|{}", regex::escape(HASH)))?;
        self.0.extend(markers.find_iter(text).map(|found| format!("{place}: {}", found.as_str())));
        Ok(())
    }

    fn ensure_none(&self) -> Result<()> {
        ensure!(self.0.is_empty(), "{} leaks: {:#?}", self.0.len(), self.0);
        Ok(())
    }

    /// Searches a JournalNode, and the controllers with these indexes.
    fn search_daemons(&mut self, cluster: &Cluster, controllers: &[usize]) -> Result<()> {
        let journalnode = cluster.journalnodes[0].http_address();
        let pages = ["/conf", "/jmx", "/prom", "/stacks", "/logLevel"];
        self.search_pages("journalnode", journalnode, &pages)?;
        for controller in controllers.iter().map(|index| &cluster.controllers[*index]) {
            self.search_pages("zkfc-rs", controller.http_address()?, &["/status", "/active"])?;
            for method in REPORTS {
                self.search(method, &report(controller.rpc_address(), "eve", method)?)?;
            }
        }
        Ok(())
    }

    fn search_pages(&mut self, daemon: &str, address: SocketAddrV4, own: &[&str]) -> Result<()> {
        http_body(address, "/overview.json")?;
        for path in
            ["/", "/overview", "/overview.json", "/metrics", "/live", "/ready"].iter().chain(own)
        {
            for accept in ["Accept: */*", "Accept: application/json"] {
                let url = format!("http://{address}{path}");
                let page = Command::new("curl")
                    .args(["-si", "--noproxy", "*", "-H", accept, &url])
                    .output()?;
                ensure!(page.status.success(), "{url}: {}", page.status);
                self.search(&format!("{daemon} {path}"), &String::from_utf8(page.stdout)?)?;
            }
        }
        Ok(())
    }

    fn search_tools(&mut self, cluster: &Cluster) -> Result<()> {
        for name in ["status", "history", "doctor", "check-fence"] {
            self.search(name, &tool(cluster, "zkfc-rs", &[name])?)?;
            self.search(name, &tool(cluster, "zkfc-rs", &[name, "--json"])?)?;
        }
        for name in ["status", "check"] {
            self.search(&format!("journalnode {name}"), &tool(cluster, "journalnode", &[name])?)?;
        }
        Ok(())
    }

    fn search_configuration_errors(&mut self, root: &Path, cluster: &Cluster) -> Result<()> {
        let file = root.join("broken");
        let path = file.display().to_string();
        fs::write(&file, "Client { a.DigestLoginModule required password=\"MARKER_jaas\" }")?;
        for settings in [
            format!("{METHODS}=shell(off MARKER_unclosed#)"),
            format!("{METHODS}=org.example.Power(MARKER_class)"),
            format!("{METHODS}=sshfence(hdfs:MARKER_port)"),
            format!("{METHODS}=shell(off MARKER_cycle ${{a}});a=${{b}};b=${{a}}"),
            format!("ha.zookeeper.acl=digest:{CREDENTIALS}:rwcda"),
            "ha.zookeeper.auth=MARKER_no_scheme".to_owned(),
            "ha.zookeeper.acl=digest:hdfs:MARKER_no_permissions".to_owned(),
            format!("dfs.ha.zkfc.rs.zookeeper.jaas-file={path}"),
            format!("hadoop.security.credential.provider.path=jceks://file{path}"),
            format!(
                "hadoop.zk.ssl.enabled=true;hadoop.zk.ssl.keystore.location={path};\
                 hadoop.zk.ssl.truststore.location={path}"
            ),
        ] {
            let mut arguments = vec!["doctor", "--json"];
            arguments.extend(settings.split(';').flat_map(|setting| ["-D", setting]));
            self.search("a configuration error", &tool(cluster, "zkfc-rs", &arguments)?)?;
        }
        fs::write(&file, "<configuration>a&MARKER_entity;</configuration>")?;
        self.search("an XML error", &tool(cluster, "zkfc-rs", &["doctor", "--conf", &path])?)?;
        // `-formatZK` logs an existing ACL that differs from the configured ACL.
        let parent = "ha.zookeeper.parent-znode=/hadoop-ha/other";
        let arguments = ["-D", parent, "-D", "ha.zookeeper.acl=world:anyone:rwcda", "-formatZK"];
        self.search("-formatZK", &tool(cluster, "zkfc-rs", &arguments)?)
    }

    fn search_znodes(&mut self, cluster: &Cluster) -> Result<()> {
        block_on(async {
            let auth = format!("digest:{CREDENTIALS}");
            let client = authenticated_client(cluster.zookeeper_quorum()?, &auth).await?;
            let mut paths = vec!["/hadoop-ha".to_owned()];
            while let Some(path) = paths.pop() {
                let read = tokio::try_join!(client.get_data(&path), client.get_children(&path));
                // The lock comes and goes while fencing fails.
                if matches!(read, Err(failover::zookeeper::LockError::NoNode)) {
                    continue;
                }
                let ((data, _), children) = read?;
                self.search(&path, &String::from_utf8_lossy(&data))?;
                paths.extend(children.iter().map(|child| format!("{path}/{child}")));
            }
            Ok(())
        })
    }

    /// Skips the output of fencing commands, which Hadoop's ZKFC logs too.
    fn search_logs(&mut self, cluster: &mut Cluster) -> Result<()> {
        let mut log = fs::read_to_string(cluster.journalnodes[0].daemon()?.log())?;
        for controller in &cluster.controllers {
            log += &controller.logged()?;
        }
        ensure!(log.contains("MARKER_stderr"), "the script's output is not in the log");
        let output_line = Regex::new(r"(?m)^.*fence::process.*$")?;
        self.search("a log", &output_line.replace_all(&log, ""))
    }
}
