//! A JournalNode whose disk is reverted to a snapshot forgets its promise. Together with a node
//! that has missed the failover, it forms a majority that still reports the old writer's epoch.

use std::path::Path;
use std::process::Command;
use std::time::Duration;

use anyhow::{Result, ensure};
use hadoop_conf::HostPort;
use hadoop_ipc::client::{ClientError, Identity};
use hadoop_peers::file_system::FileSystemClient;
use system_tests::cluster::{JournalDisk, UserHosts, UserProcess};
use system_tests::hadoop::Site;
use system_tests::inspect::JournalDir;
use system_tests::lab::{Lab, PacketFilter};
use system_tests::process::{WorkDir, wait_until};
use tokio::runtime::Runtime;

pub(crate) const WAIT_TIMEOUT: Duration = Duration::from_secs(60);
const CALL_TIMEOUT: Duration = Duration::from_secs(2);

/// The time in which a controller reconnects after a partition, and could resume its NameNode.
const RECONNECT_TIMEOUT: Duration = Duration::from_secs(15);

const REVERTED: &str = "node3";

#[test]
fn a_fenced_namenode_does_not_write_again() {
    WorkDir::run("failover.reverted_disk", |root| {
        let mut hosts = start_cluster(root)?;
        let image = hosts.lab.host(REVERTED)?.var_hadoop().join(JournalDisk::IMAGE);
        let snapshot = root.join("snapshot.img");
        await_idle_writer(&hosts)?;
        hosts.end(REVERTED, UserProcess::JournalNode)?;
        copy_image_and_start(&mut hosts, &image, &snapshot)?;
        wait_until("node3 to be in sync, and nn1 to have a lease", WAIT_TIMEOUT, || {
            Ok((hosts.is_ready(REVERTED)? && hosts.has_lease("nn01")?).then_some(()))
        })?;
        await_idle_writer(&hosts)?;

        let whole_partition = partition(&hosts.lab, &[None])?;
        let zookeeper_partition = partition(&hosts.lab, &[2181, 2888, 3888].map(Some))?;
        // After a short partition, nn2's queued calls would still deliver the new epoch to node1.
        hosts.lab.lose("nn02", "node1")?;
        hosts.await_state("nn2", "active")?;
        hosts.client().mkdirs("hdfs://nn02:8020", "/by-nn2")?;
        hosts.kill(REVERTED, UserProcess::JournalNode)?;
        copy_image_and_start(&mut hosts, &snapshot, &image)?;
        let promised = |node| hosts.journal_dir(node)?.last_promised_epoch();
        ensure!(promised("node1")? < promised("node2")?, "node1 has not missed the failover");

        // At first, only the JournalNodes can tell the controller of nn1 about the failover.
        whole_partition.remove()?;
        let mut acknowledged = write_to_nn1(&mut hosts, "without-zookeeper");
        let was_active = is_nn1_active(&hosts)?;
        ensure!(hosts.client().exists("hdfs://nn02:8020", "/by-nn2")?);

        // Then that controller can take the lock, while the breadcrumb names nn2.
        hosts.kill("nn02", UserProcess::NameNode)?;
        zookeeper_partition.remove()?;
        acknowledged += write_to_nn1(&mut hosts, "with-zookeeper");
        let is_active = is_nn1_active(&hosts)?;
        ensure!(
            acknowledged == 0 && !was_active && !is_active,
            "nn1 acknowledged {acknowledged} writes; active beside nn2: {was_active}; active \
             after nn2 was killed: {is_active}"
        );
        Ok(())
    });
}

fn start_cluster(root: &Path) -> Result<UserHosts> {
    let mut site = Site::with_self_fencing();
    // A roll would finalize the segment that is in progress in the snapshot.
    site.set("dfs.ha.log-roll.period", -1);
    let mut hosts = UserHosts::builder(root).with_default_ticks().set_all(&site).build()?;
    JournalDisk::of(hosts.lab.host(REVERTED)?).create()?;
    hosts.bring_up()?;
    JournalDir::await_in_sync(&hosts.journal_dirs()?)?;
    Ok(hosts)
}

/// Waits until nn1 has closed its connections to the JournalNodes. A write on a broken connection
/// would abort nn1, whatever the JournalNodes do.
fn await_idle_writer(hosts: &UserHosts) -> Result<()> {
    let launcher = hosts.lab.host("nn01")?.launcher();
    let owner = format!("pid={},", hosts.namenode_pid("nn01")?);
    wait_until("nn1 to close its connections", WAIT_TIMEOUT, || {
        let sockets = launcher.command("ss").args(["-tnp", "dport = :8485"]).output()?;
        ensure!(sockets.status.success(), "ss: {}", sockets.status);
        Ok((!String::from_utf8(sockets.stdout)?.contains(&owner)).then_some(()))
    })
}

/// Copies a disk image, which preserves each file's ctime, and starts the stopped JournalNode.
fn copy_image_and_start(hosts: &mut UserHosts, from: &Path, to: &Path) -> Result<()> {
    // Creating a launcher waits until the image is unmounted.
    JournalDisk::of(hosts.lab.host(REVERTED)?).launcher()?;
    let status = Command::new("cp").arg("--sparse=always").args([from, to]).status()?;
    ensure!(status.success(), "cp: {status}");
    hosts.start_journalnode(REVERTED)?;
    hosts.await_journalnode(REVERTED)
}

/// Separates nn01 and node1 from the other servers on these ports. `None` stands for all ports.
pub(crate) fn partition(lab: &Lab, ports: &[Option<u16>]) -> Result<PacketFilter> {
    let mut filter = PacketFilter::default();
    for inside in [lab.host("nn01")?, lab.host("node1")?] {
        for outside in [lab.host("nn02")?, lab.host("node2")?, lab.host("node3")?] {
            for &port in ports {
                filter.drop_packets(inside, outside, port)?;
                filter.drop_packets(outside, inside, port)?;
            }
        }
    }
    Ok(filter)
}

/// Sends writes until nn1 exits or the time is up, and returns how many nn1 has acknowledged.
fn write_to_nn1(hosts: &mut UserHosts, name: &str) -> usize {
    let mut acknowledged = 0;
    // The timeout is not a failure, because nn1 may stay suspended.
    let _ = wait_until("nn1 to exit", RECONNECT_TIMEOUT, || {
        let path = format!("/{name}-{acknowledged}");
        let response = call_nn1(hosts, async |nn1| nn1.create_private_directory(&path).await)?;
        acknowledged += usize::from(response.is_some());
        Ok((!hosts.is_running("nn01", UserProcess::NameNode)?).then_some(()))
    });
    acknowledged
}

fn is_nn1_active(hosts: &UserHosts) -> Result<bool> {
    Ok(call_nn1(hosts, async |nn1| nn1.is_active().await)? == Some(true))
}

/// Calls nn1 once from the client's host. Returns `None` if nn1 refuses or does not respond.
fn call_nn1<T: Send>(
    hosts: &UserHosts,
    call: impl AsyncFnOnce(&FileSystemClient) -> Result<T, ClientError> + Send,
) -> Result<Option<T>> {
    let address = HostPort::parse(hosts.lab.host("nn01")?.address(), 8020)?;
    hosts.lab.host("client")?.inside(|| {
        let superuser = Identity::Claimed(Some("root".to_owned()));
        let client = FileSystemClient::new(&address, superuser, CALL_TIMEOUT);
        Ok(Runtime::new()?.block_on(call(&client)).ok())
    })
}
