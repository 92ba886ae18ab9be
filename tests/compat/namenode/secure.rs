//! A Kerberos cluster with real NameNodes, a real KDC, `journalnode` and Hadoop's JournalNode.

use std::fs;
use std::path::Path;
use std::process::{Command, Output};
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use hadoop_ipc::client::{Client, ClientOptions, Target};
use hadoop_proto::qjournal::{GetJournalStateRequestProto, GetJournalStateResponseProto};
use rustix::process::Signal;
use system_tests::cluster::{Cluster, NAMESERVICE};
use system_tests::hadoop::JournalNodeKind::Rust;
use system_tests::hadoop::{JournalNode, add_tickets, http_body};
use system_tests::kerberos::Kdc;
use system_tests::process::{Launcher, WorkDir, built_binary, wait_until};

use crate::kinds::two_rust_one_java;

const Q_JOURNAL: &str = "org.apache.hadoop.hdfs.qjournal.protocol.QJournalProtocol";
const PROTECTION: &str = "hadoop.rpc.protection";
/// Long enough for a few sync rounds with every peer.
const SYNC_TIMEOUT: Duration = Duration::from_secs(60);

// JN-029, JN-038
#[test]
fn every_connection_is_authenticated() {
    WorkDir::run("secure", |root| {
        let mut kdc = Kdc::start(root)?;
        let mut cluster = Cluster::builder(root)
            .journalnodes(two_rust_one_java())
            .secure(&kdc)?
            // Each NameNode is later configured with exactly one of these levels.
            .set(PROTECTION, "authentication,integrity,privacy")
            .set("dfs.journalnode.kdc-outage.allow-downloads", true)
            .set("dfs.journalnode.sync.interval", "1000")
            .set("dfs.journalnode.sync.format.wait", "1000")
            .build()?;
        cluster.start_journalnodes()?;
        refuse_strangers(root, &kdc, &cluster).context("strangers")?;
        start_namenodes(&mut cluster)?;
        write_and_replace(&mut cluster, "privacy")?;
        lose_kdc_and_active(root, &mut kdc, &mut cluster).context("without the KDC")?;

        protect(&cluster, 0, "authentication")?;
        cluster.namenodes[0].start(&[])?;
        write_and_replace(&mut cluster, "integrity")?;
        cluster.await_caught_up(0)?;
        cluster.deactivate(1)?;
        cluster.activate(0)?;
        write_and_replace(&mut cluster, "authentication")?;
        come_back_wiped(&mut cluster).context("a wiped node")?;
        cluster.ensure_segments_whole()?;
        let status = tool(&cluster, &["status"], None)?;
        let text = String::from_utf8_lossy(&status.stdout).into_owned();
        ensure!(status.status.success(), "{text}{}", String::from_utf8_lossy(&status.stderr));
        let changes = tool(&cluster, &["changes", "--follow", "--json", "--txid", "1-3"], None)?;
        let lines = String::from_utf8_lossy(&changes.stdout).lines().count();
        ensure!(lines == 3, "{lines} lines; {}", String::from_utf8_lossy(&changes.stderr));
        // The remaining majority is one `journalnode` and one Hadoop JournalNode.
        cluster.journalnodes[1].kill()?;
        cluster.archive().context("archive")?;
        serve_without_a_key_for_the_host(&kdc, &mut cluster).context("keys of a service")
    });
}

/// By default, the downloads stay closed while the KDC is down, although a failover then fails.
// JN-129
#[test]
fn a_kdc_outage_opens_no_download() {
    WorkDir::run("secure.kdc-outage", |root| {
        let mut kdc = Kdc::start(root)?;
        let mut cluster = Cluster::builder(root).journalnodes([Rust; 3]).secure(&kdc)?.build()?;
        cluster.bring_up()?;
        // The standby has now called every node, and has downloaded a segment with a ticket.
        cluster.mkdirs("/before")?;
        cluster.await_caught_up(1)?;
        kdc.stop()?;
        for node in &cluster.journalnodes {
            let path = format!("/getJournal?jid={NAMESERVICE}&segmentTxId=1&user.name=jn");
            let response = http_body(node.http_address(), &path).map(|_| "a segment");
            let is_refused = response.as_ref().is_err_and(|why| why.to_string().contains(" 401"));
            ensure!(is_refused, "{} responded with {response:?}", node.name());
        }
        // This is the reason for `dfs.journalnode.kdc-outage.allow-downloads`.
        cluster.mkdirs("/during")?;
        cluster.namenodes[0].kill()?;
        ensure!(cluster.activate(1).is_err(), "the standby has read edits without a ticket");
        wait_until("the standby to exit", SYNC_TIMEOUT, || cluster.namenodes[1].daemon()?.exited())
            .map(drop)
    });
}

#[test]
fn a_hung_kdc_is_not_reported_as_silent_hosts() {
    WorkDir::run("secure.hung-kdc", |root| {
        let kdc = Kdc::start(root)?;
        let mut cluster = Cluster::builder(root).journalnodes([Rust; 3]).secure(&kdc)?.build()?;
        cluster.bring_up()?;
        // This ticket cache has no service tickets.
        let tickets = kdc.ticket_cache(&kdc.keytab("ops", &["ops/localhost"])?, "ops/localhost")?;
        kdc.suspend()?;
        for program in ["journalnode", "zkfc-rs"] {
            let status = run_tool(program, &cluster, &["status"], Some(&tickets))?;
            let text = String::from_utf8_lossy(&status.stdout);
            ensure!(text.matches("Check the KDC").count() <= 1, "{text}");
            ensure!(!status.status.success() && text.contains("check the KDC"), "{text}");
            for claim in ["not respond", "no response", "not allowed", "NO QUORUM", "cannot write"]
            {
                ensure!(!text.contains(claim), "{program} says {claim:?}: {text}");
            }
        }
        Ok(())
    });
}

/// Stackable's keytabs have an `HTTP/` principal for a host name that no caller uses. In that case
/// `user.name` must be accepted instead of a ticket, as it is by Hadoop's JournalNode.
fn serve_without_a_key_for_the_host(kdc: &Kdc, cluster: &mut Cluster) -> Result<()> {
    let mut site = cluster.site().clone();
    let own = kdc.krb5_conf().with_file_name("without-web-key.keytab");
    kdc.administer(&format!("ktadd -norandkey -k {} jn/localhost\n", own.display()))?;
    site.set("dfs.journalnode.keytab.file", own.display());
    site.set(
        "dfs.web.authentication.kerberos.keytab",
        kdc.keytab("service", &["HTTP/service"])?.display(),
    );
    cluster.journalnodes[1].configure(&site)?;
    cluster.journalnodes[1].start()?;
    let fetch = |node: &JournalNode, user: &str| {
        let first = node.journal_dir(NAMESERVICE).ranges()?[0].0;
        http_body(
            node.http_address(),
            &format!("/getJournal?jid={NAMESERVICE}&segmentTxId={first}&user.name={user}"),
        )
    };
    let (with_key, without) = (&cluster.journalnodes[0], &cluster.journalnodes[1]);
    fetch(without, "nn/localhost@HADOOP.TEST")?;
    ensure!(fetch(without, "ann").is_err(), "any name will do");
    ensure!(
        with_key.kind() != Rust || fetch(with_key, "nn/localhost@HADOOP.TEST").is_err(),
        "no ticket is needed"
    );
    Ok(())
}

/// Formats the JournalNodes and starts both NameNodes: nn1 (active) with `privacy`, and nn2 with
/// `integrity`.
fn start_namenodes(cluster: &mut Cluster) -> Result<()> {
    protect(cluster, 0, "privacy")?;
    cluster.namenodes[0].run(&["-format", "-nonInteractive"])?;
    cluster.namenodes[0].start(&[])?;
    cluster.start_client()?;
    cluster.namenodes[1].run(&["-bootstrapStandby", "-nonInteractive"])?;
    protect(cluster, 1, "integrity")?;
    cluster.namenodes[1].start(&[])?;
    cluster.activate(0)
}

fn protect(cluster: &Cluster, namenode: usize, protection: &str) -> Result<()> {
    let mut site = cluster.site().clone();
    site.set(PROTECTION, protection);
    cluster.namenodes[namenode].configure(&site)
}

/// An authenticated connection must stay authenticated across a hand-over.
// JN-030, JN-031, JN-032
fn write_and_replace(cluster: &mut Cluster, name: &str) -> Result<()> {
    let load = cluster.start_load(name)?;
    load.await_more(50)?;
    for node in cluster.journalnodes.iter_mut().filter(|node| node.kind() == Rust) {
        node.hand_over().with_context(|| format!("with {name}"))?;
        load.await_more(20)?;
    }
    load.stop_without_failures()?;
    load.ensure_all_there(&cluster.active()?.uri())?;
    cluster.await_all_equal()
}

/// The KDC is down, so the standby cannot get a ticket for the web server, and must read edits with
/// its credentials from the RPC server. It has no cached ticket, because no segment was finalized
/// before.
///
/// The standby was idle while the JournalNodes were replaced. If any of its connections had broken,
/// it would abort on first using that connection.
fn lose_kdc_and_active(root: &Path, kdc: &mut Kdc, cluster: &mut Cluster) -> Result<()> {
    cluster.mkdirs("/before")?;
    kdc.stop()?;
    cluster.namenodes[0].kill()?;
    // The standby reads from one of the first nodes to reply, and Hadoop's node needs no ticket.
    cluster.journalnodes[2].daemon()?.signal(Signal::STOP)?;
    cluster.activate(1)?;
    cluster.journalnodes[2].daemon()?.signal(Signal::CONT)?;
    ensure!(cluster.exists("/before")?, "nn2 did not read what nn1 wrote");
    let logs = ["jn1", "jn2"].map(|node| root.join(node).join(format!("{node}-rust.log")));
    if cluster.journalnodes[0].kind() == Rust {
        wait_until("a download without a ticket", SYNC_TIMEOUT, || {
            let is_logged = logs.iter().any(|log| {
                let text = fs::read_to_string(log).unwrap_or_default();
                text.contains("the KDC is not responding; allowing nn/")
            });
            Ok(is_logged.then_some(()))
        })?;
    }
    cluster.mkdirs("/after")?;
    kdc.resume()
}

/// jn2 loses its directory under load and rejoins the quorum. It authenticates to its peers with
/// its own credentials, to fetch their state and their segments.
// HDFS-16690, with a majority.
fn come_back_wiped(cluster: &mut Cluster) -> Result<()> {
    // Hadoop's JournalNode can only do this since Hadoop 3.5, where it is off by default.
    if cluster.journalnodes[1].kind() != Rust {
        return Ok(());
    }
    let load = cluster.start_load("wipe")?;
    load.await_more(100)?;
    cluster.roll()?;
    load.await_more(100)?;
    let [other, dir] = [0, 1].map(|index| cluster.journal_dirs()[index].clone());
    cluster.journalnodes[1].kill()?;
    fs::remove_dir_all(dir.root())?;
    cluster.journalnodes[1].start()?;
    cluster.journalnodes[1].allow_rejoin()?;
    load.await_more(100)?;

    // The node must wait until the segment that it took part in is finalized.
    let open = other.in_progress()?.into_iter().max().context("no segment in progress")?;
    let log = cluster.journalnodes[1].daemon()?.log().to_owned();
    let waits =
        format!("the quorum yet: the segment that starts at txid {open} is still in progress");
    wait_until("the reason to wait", SYNC_TIMEOUT, || {
        Ok(fs::read_to_string(&log)?.contains(&waits).then_some(()))
    })?;
    ensure!(!dir.current().exists(), "a member before segment {open} is finished");
    cluster.roll()?;
    wait_until("it is formatted", SYNC_TIMEOUT, || {
        Ok(dir.current().join("VERSION").exists().then_some(()))
    })?;
    ensure!(
        dir.last_promised_epoch()? == other.last_promised_epoch()?,
        "another promise than the others'"
    );
    let here = dir.ranges()?;
    ensure!(here.iter().any(|(first, _)| *first == open), "{open} is missing: {here:?}");

    cluster.roll()?;
    cluster.await_all_in_sync()?;
    // It is in the quorum again: the load continues without another node.
    cluster.journalnodes[0].kill()?;
    load.await_more(100)?;
    cluster.journalnodes[0].start()?;
    cluster.roll()?;
    cluster.await_all_in_sync()?;
    load.stop_without_failures()?;
    load.ensure_all_there(&cluster.active()?.uri())
}

/// Runs a tool of `journalnode` with the superuser's tickets, or others.
fn tool(cluster: &Cluster, arguments: &[&str], tickets: Option<&Path>) -> Result<Output> {
    run_tool("journalnode", cluster, arguments, tickets)
}

fn run_tool(
    program: &str,
    cluster: &Cluster,
    arguments: &[&str],
    tickets: Option<&Path>,
) -> Result<Output> {
    let conf_dir = cluster.namenodes[0].conf_dir();
    let mut command: Command = Launcher::here().command(built_binary(program)?);
    command.args(arguments).arg("--config").arg(&conf_dir);
    add_tickets(&mut command, &conf_dir);
    if let Some(tickets) = tickets {
        command.env("KRB5CCNAME", tickets);
    }
    Ok(command.output()?)
}

/// Checks that unauthenticated callers and callers with the wrong principal are rejected.
// JN-008, JN-035
fn refuse_strangers(root: &Path, kdc: &Kdc, cluster: &Cluster) -> Result<()> {
    let refusal = call_unauthenticated(&cluster.journalnodes[0])?;
    ensure!(refusal.contains("SIMPLE authentication is not enabled.  Available:[KERBEROS]"));

    let nobody = tool(cluster, &["status"], Some(&root.join("no-tickets")))?;
    let text = String::from_utf8_lossy(&nobody.stderr).into_owned();
    ensure!(text.contains("Run kinit first"), "{text}");

    let keytab = kdc.keytab("other", &["other/localhost"])?;
    let tickets = kdc.ticket_cache(&keytab, "other/localhost")?;
    let other = tool(cluster, &["changes", "--follow"], Some(&tickets))?;
    let text = String::from_utf8_lossy(&other.stderr).into_owned();
    ensure!(text.contains("dfs.namenode.kerberos.principal"), "{text}");
    let other = tool(cluster, &["status"], Some(&tickets))?;
    let text = String::from_utf8_lossy(&other.stdout).into_owned();
    let refused = "User other/localhost@HADOOP.TEST (auth:KERBEROS) is not authorized";
    ensure!(text.contains(refused), "{text}");

    // A NameNode with another principal than the JournalNodes expect.
    let mut site = cluster.site().clone();
    site.set("dfs.namenode.kerberos.principal", "other/_HOST@HADOOP.TEST")
        .set("dfs.namenode.keytab.file", keytab.display());
    cluster.namenodes[0].configure(&site)?;
    let format = cluster.namenodes[0].run(&["-format", "-nonInteractive"]);
    ensure!(format.is_err(), "it formatted the journals");
    let log = fs::read_to_string(cluster.namenodes[0].log())?;
    ensure!(log.contains(refused), "{log}");
    Ok(())
}

fn call_unauthenticated(node: &JournalNode) -> Result<String> {
    let address = node.rpc_address();
    let target = Target::new(address.ip().to_string(), address.port());
    let client = Client::new(target, ClientOptions::new(Q_JOURNAL, 1, Some("hdfs".to_owned())));
    let request = GetJournalStateRequestProto {
        jid: hadoop_proto::qjournal::JournalIdProto { identifier: NAMESERVICE.to_owned() },
        name_service_id: None,
    };
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let answer: Result<GetJournalStateResponseProto, _> =
        runtime.block_on(client.call("getJournalState", &request));
    Ok(answer.err().context("an answer without a proof")?.to_string())
}
