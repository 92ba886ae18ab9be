//! A private network of hosts on one machine: a network namespace per host, joined by a bridge in a
//! namespace of its own, and for every process a mount namespace with the host's `/etc/hosts` and
//! `/var/hadoop`. Files that name hosts and absolute paths are used as they are.
//!
//! It needs root, iproute2 and iptables. What it makes has no trace outside its namespaces, and is
//! removed on drop.

mod impairments;
mod old_kernel;
mod slow_link;

use std::collections::BTreeSet;
use std::fs::File;
use std::io::ErrorKind;
use std::io::Write;
use std::os::fd::AsFd;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;
use std::{env, fs, thread};

use anyhow::{Context, Result, anyhow, bail, ensure};
use rustix::process::{Pid, Signal, kill_process};
use rustix::thread::{LinkNameSpaceType, move_into_link_name_space};

use crate::process::{Launcher, cache_dir, start_time, target_dir, wait_until};

pub use impairments::PacketFilter;
pub use slow_link::SlowLink;

/// Every namespace is named `<PREFIX>-<pid of the test runner>-<lab's number>-<host>`.
const PREFIX: &str = "hdfsha";

const BRIDGE: &str = "bridge0";

/// The directory in a host's `/var/hadoop` for [`LabHost::add_wrapper`].
const WRAPPERS: &str = "wrappers";

/// A MAC address that no host has, so packets sent to it are lost.
const UNUSED_MAC: &str = "02:00:00:00:00:99";

/// An address in the network that no host has.
const NO_HOST: &str = "10.77.0.250";

/// Timeout for killed processes to be gone.
const EXIT_TIMEOUT: Duration = Duration::from_secs(20);

/// Hosts on a private bridge. Dropping it removes the namespaces, and with them every device.
#[derive(Debug)]
pub struct Lab {
    switch: String,
    hosts: Vec<LabHost>,
}

impl Lab {
    /// Creates hosts by name, each with its files under `root/<name>`, all able to reach each
    /// other.
    pub fn create(root: &Path, names: &[&str]) -> Result<Self> {
        ensure!(rustix::process::geteuid().is_root(), "network namespaces need root");
        Self::remove_left_overs()?;
        let run = next_run();
        let mut hosts = Vec::new();
        for (index, name) in names.iter().enumerate() {
            hosts.push(LabHost::new(name, &run, index, root)?);
        }
        let lab = Self { switch: format!("{run}-switch"), hosts };
        lab.write_hosts_files()?;
        lab.wire()?;
        Ok(lab)
    }

    /// Returns all hosts.
    pub fn hosts(&self) -> &[LabHost] {
        &self.hosts
    }

    /// Returns the host of that name.
    pub fn host(&self, name: &str) -> Result<&LabHost> {
        let host = self.hosts.iter().find(|host| host.name == name);
        host.with_context(|| format!("no host {name} in the lab"))
    }

    /// Disconnects the host from the network.
    pub fn cut(&self, name: &str) -> Result<()> {
        ip(&["-n", &self.switch, "link", "set", &self.host(name)?.port, "down"])
    }

    /// Reconnects the host.
    pub fn heal(&self, name: &str) -> Result<()> {
        ip(&["-n", &self.switch, "link", "set", &self.host(name)?.port, "up"])
    }

    /// Sends SIGTERM to every process of the host, unless its command line starts with `spared`.
    pub fn terminate_processes(&self, name: &str, spared: &str) -> Result<()> {
        let mut pids = processes(&self.host(name)?.namespace)?;
        pids.retain(|pid| {
            fs::read(format!("/proc/{pid}/cmdline"))
                .is_ok_and(|line| !line.starts_with(spared.as_bytes()))
        });
        signal_all(&pids, Signal::TERM);
        Ok(())
    }

    /// Sends SIGSTOP to every process of the host. Its kernel still accepts connections.
    pub fn suspend_processes(&self, name: &str) -> Result<()> {
        signal_all(&processes(&self.host(name)?.namespace)?, Signal::STOP);
        Ok(())
    }

    /// Disconnects the host, and discards its processes and connections without telling any peer.
    pub fn power_off(&self, name: &str) -> Result<()> {
        self.cut(name)?;
        let namespace = &self.host(name)?.namespace;
        kill_processes(namespace)?;
        self.reset_connections(name, "dport > :0")?;
        // The resets are waiting for ARP, and would be delivered if the host returned at once.
        ip(&["-n", namespace, "neigh", "flush", "all"])
    }

    /// Aborts the host's TCP connections that match a filter in the syntax of `ss`.
    pub fn reset_connections(&self, name: &str, filter: &str) -> Result<()> {
        ip(&["netns", "exec", &self.host(name)?.namespace, "ss", "--kill", "-tn", filter])
    }

    /// Silently drops all packets from one host to another. The opposite direction still works.
    pub fn lose(&self, from: &str, to: &str) -> Result<()> {
        let from = self.host(from)?;
        let to = self.host(to)?;
        ip(&[
            "-n",
            &from.namespace,
            "neigh",
            "replace",
            &to.address,
            "lladdr",
            UNUSED_MAC,
            "dev",
            "eth0",
            "nud",
            "permanent",
        ])
    }

    /// Stops dropping the packets that a host sends.
    pub fn deliver(&self, from: &str) -> Result<()> {
        let from = &self.host(from)?.namespace;
        ip(&["-n", from, "neigh", "flush", "dev", "eth0", "nud", "permanent"])
    }

    /// Removes the namespaces of runners that are gone, and what still runs in them.
    pub fn remove_left_overs() -> Result<()> {
        let Ok(list) = fs::read_dir("/var/run/netns") else { return Ok(()) };
        for entry in list {
            let name = entry?.file_name().to_string_lossy().into_owned();
            let runner =
                name.strip_prefix(&format!("{PREFIX}-")).and_then(|rest| rest.split_once('-'));
            let Some((pid, _)) = runner else { continue };
            let pid = pid.parse().ok().and_then(Pid::from_raw);
            if pid.and_then(start_time).is_none() {
                remove(&name)?;
            }
        }
        Ok(())
    }

    /// Adds a name that stands for several hosts to every host's `/etc/hosts`.
    pub fn name_together(&self, name: &str, members: &[&str]) -> Result<()> {
        for host in &self.hosts {
            let mut text = fs::read_to_string(host.hosts_file())?;
            for member in members {
                text.push_str(&format!("{} {name}\n", self.host(member)?.address));
            }
            fs::write(host.hosts_file(), text)?;
        }
        Ok(())
    }

    fn write_hosts_files(&self) -> Result<()> {
        let mut text = String::from("127.0.0.1 localhost\n");
        for host in &self.hosts {
            text.push_str(&format!("{} {}\n", host.address, host.name));
        }
        for host in &self.hosts {
            fs::write(host.hosts_file(), &text)?;
        }
        Ok(())
    }

    fn wire(&self) -> Result<()> {
        let switch = self.switch.as_str();
        ip(&["netns", "add", switch])?;
        ip(&["-n", switch, "link", "add", BRIDGE, "type", "bridge"])?;
        ip(&["-n", switch, "link", "set", BRIDGE, "up"])?;
        for host in &self.hosts {
            let space = host.namespace.as_str();
            let port = host.port.as_str();
            let address = format!("{}/24", host.address);
            ip(&["netns", "add", space])?;
            ip(&[
                "-n", space, "link", "add", "eth0", "type", "veth", "peer", "name", port, "netns",
                switch,
            ])?;
            ip(&["-n", switch, "link", "set", port, "master", BRIDGE, "up"])?;
            ip(&["-n", space, "addr", "add", &address, "dev", "eth0"])?;
            ip(&["-n", space, "link", "set", "eth0", "up"])?;
            ip(&["-n", space, "link", "set", "lo", "up"])?;
        }
        Ok(())
    }
}

impl Drop for Lab {
    fn drop(&mut self) {
        let spaces = self.hosts.iter().map(|host| &host.namespace).chain([&self.switch]);
        for space in spaces {
            if let Err(error) = remove(space) {
                eprintln!("remove namespace {space}: {error:#}");
            }
        }
    }
}

fn next_run() -> String {
    use std::sync::atomic::{AtomicU32, Ordering};
    static LABS: AtomicU32 = AtomicU32::new(0);
    format!("{PREFIX}-{}-{}", std::process::id(), LABS.fetch_add(1, Ordering::Relaxed))
}

fn exists(space: &str) -> bool {
    Path::new("/var/run/netns").join(space).exists()
}

/// Removes a namespace and its processes. Another lab may be removing the same left-over namespace.
fn remove(space: &str) -> Result<()> {
    kill_processes(space)?;
    match ip(&["netns", "del", space]) {
        Err(error) if exists(space) => Err(error),
        _ => Ok(()),
    }
}

fn kill_processes(space: &str) -> Result<()> {
    wait_until(&format!("the processes in {space} to end"), EXIT_TIMEOUT, || {
        if !exists(space) {
            return Ok(Some(()));
        }
        let pids = processes(space)?;
        signal_all(&pids, Signal::KILL);
        Ok(pids.is_empty().then_some(()))
    })
}

/// Returns the processes in a network namespace.
fn processes(space: &str) -> Result<Vec<Pid>> {
    let running = ip_output(&["netns", "pids", space])?;
    Ok(running.lines().filter_map(|line| line.parse().ok().and_then(Pid::from_raw)).collect())
}

fn signal_all(pids: &[Pid], signal: Signal) {
    for pid in pids {
        // The process may have exited in the meantime.
        let _ = kill_process(*pid, signal);
    }
}

fn ip(args: &[&str]) -> Result<()> {
    ip_output(args).map(drop)
}

fn ip_output(args: &[&str]) -> Result<String> {
    let output = match Command::new("ip").args(args).output() {
        Err(error) if error.kind() == ErrorKind::NotFound => {
            bail!("ip is not installed: apt-get install iproute2")
        }
        output => output.context("run ip")?,
    };
    if !output.status.success() {
        bail!("ip {}: {}", args.join(" "), String::from_utf8_lossy(&output.stderr).trim());
    }
    Ok(String::from_utf8_lossy(&output.stdout).into_owned())
}

/// Run by `sh` inside a process's own mount and host-name namespaces, with what stands for
/// `/var/hadoop`, the hosts file, the host name, what replaces entries of `/root` (or nothing),
/// the directories below `/var` that stay visible (one per line), and then the command as
/// arguments. The rest of `/var` is hidden by a tmpfs, so that the mount point needs no folder on
/// the machine itself. The shell's working directory still leads to the hidden files. `/root` is
/// put together from its own entries: what replaces some may lie in another one, and an overlay
/// refuses that. Outgoing connections keep off the ports of Hadoop 2, of which 50070 is in the
/// usual range.
const ENTER: &str = r#"set -e
mount --bind "$2" /etc/hosts
for file in resolv.conf nsswitch.conf; do
  if [ -e "${2%/*}/$file" ]; then mount --bind "${2%/*}/$file" "/etc/$file"; fi
done
cd /var
mount -t tmpfs tmpfs /var
mkdir -p /var/hadoop /var/tmp
printf %s "$5" | while IFS= read -r kept; do
  mkdir -p "/var/$kept"
  mount --no-canonicalize --rbind "./$kept" "/var/$kept"
done
cd "$OLDPWD" || cd /
mount --bind "$1" /var/hadoop
echo "$3" > /proc/sys/kernel/hostname
echo 51000 60999 > /proc/sys/net/ipv4/ip_local_port_range
if [ -n "$4" ]; then
  mkdir -p /var/.home
  cp -a "$4" /var/own
  mount --rbind /root /var/.home
  mount -t tmpfs -o mode=700 tmpfs /root
  cp -a /var/own/. /root/
  for entry in /var/.home/.[!.]* /var/.home/*; do
    place="/root/${entry##*/}"
    if [ -e "$place" ] || [ ! -e "$entry" ]; then continue; fi
    if [ -d "$entry" ]; then mkdir "$place"; else touch "$place"; fi
    mount --rbind "$entry" "$place"
  done
fi
shift 5
exec "$@""#;

/// Returns the directories below `/var` that a host's processes need, relative to `/var` and each
/// followed by a newline. A clone on a Jenkins agent, for example, is in `/var/lib/jenkins`.
fn needed_below_var(host_root: &Path) -> String {
    let needed = [
        host_root.parent().map(Path::to_owned),
        Path::new(env!("CARGO_MANIFEST_DIR")).parent().map(Path::to_owned),
        target_dir().ok(),
        cache_dir().ok(),
        env::home_dir(),
    ];
    let existing = needed.into_iter().flatten().filter(|path| path.is_dir());
    let paths = existing.flat_map(|path| [path.canonicalize().ok(), Some(path)]).flatten();
    let below_var: BTreeSet<_> = paths
        .filter_map(|path| Some(format!("{}\n", path.strip_prefix("/var").ok()?.display())))
        .collect();
    below_var.into_iter().collect()
}

/// One host of a lab.
#[derive(Debug)]
pub struct LabHost {
    name: String,
    namespace: String,
    /// The bridge port to which the host is connected.
    port: String,
    address: String,
    root: PathBuf,
}

impl LabHost {
    fn new(name: &str, run: &str, index: usize, root: &Path) -> Result<Self> {
        let root = root.join(name);
        fs::create_dir_all(root.join("var-hadoop"))
            .with_context(|| format!("create {}", root.display()))?;
        Ok(Self {
            name: name.to_owned(),
            namespace: format!("{run}-{name}"),
            port: format!("port{index}"),
            address: format!("10.77.0.{}", index + 11),
            root,
        })
    }

    /// Returns its name in every host's `/etc/hosts`.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Runs commands on this host.
    pub fn launcher(&self) -> Launcher {
        let net = format!("--net=/var/run/netns/{}", self.namespace);
        let var = self.var_hadoop();
        let hosts = self.hosts_file();
        let mut prefix = vec!["nsenter".to_owned(), net];
        let unshare = ["unshare", "--mount", "--uts", "--propagation", "private", "--"];
        prefix.extend(unshare.into_iter().map(str::to_owned));
        prefix.extend(["sh", "-c", ENTER, "enter"].map(str::to_owned));
        prefix.extend([var.display().to_string(), hosts.display().to_string(), self.name.clone()]);
        let home = self.home();
        prefix.push(if home.exists() { home.display().to_string() } else { String::new() });
        prefix.push(needed_below_var(&self.root));
        prefix.extend(self.wrappers());
        Launcher::through(prefix)
    }

    /// Returns the path at which the caller must create a program. That program then precedes each
    /// command that is started on this host, inside the host's namespaces. Several wrappers run in
    /// the order of their names.
    pub fn add_wrapper(&self, name: &str) -> Result<PathBuf> {
        let directory = self.var_hadoop().join(WRAPPERS).join(name);
        fs::create_dir_all(&directory)?;
        Ok(directory.join("run"))
    }

    fn wrappers(&self) -> BTreeSet<String> {
        let entries = fs::read_dir(self.var_hadoop().join(WRAPPERS)).into_iter().flatten();
        let names = entries.flatten().map(|entry| entry.file_name());
        names.map(|name| format!("/var/hadoop/{WRAPPERS}/{}/run", name.display())).collect()
    }

    /// Runs `work` on a new thread in the host's network namespace. Sockets that it creates stay in
    /// that namespace.
    pub fn inside<T: Send>(&self, work: impl FnOnce() -> Result<T> + Send) -> Result<T> {
        let space = File::open(format!("/var/run/netns/{}", self.namespace))?;
        run_in(&space, work)
    }

    /// Returns its address in every host's `/etc/hosts`.
    pub fn address(&self) -> &str {
        &self.address
    }

    /// Returns the folder that its processes see as `/var/hadoop`.
    pub fn var_hadoop(&self) -> PathBuf {
        self.root.join("var-hadoop")
    }

    /// Returns the folder whose entries its processes see in `/root` beside the machine's own, if
    /// it exists when they start.
    pub fn home(&self) -> PathBuf {
        self.root.join("home")
    }

    /// Gives processes that start from now on resolver files of this host's own, which use only the
    /// hosts file. [`Self::ask_dead_name_server`] then also affects them while they run.
    pub fn ask_hosts_file_only(&self) -> Result<()> {
        fs::write(self.root.join("resolv.conf"), "")?;
        Ok(fs::write(self.root.join("nsswitch.conf"), "hosts: files\n")?)
    }

    /// Makes processes started from now on query an unresponsive DNS server before the hosts file.
    pub fn ask_dead_name_server(&self) -> Result<()> {
        let dead = format!("nameserver {NO_HOST}\noptions timeout:3 attempts:1\n");
        fs::write(self.root.join("resolv.conf"), dead)?;
        Ok(fs::write(self.root.join("nsswitch.conf"), "hosts: dns files\n")?)
    }

    /// Adds a name for another host to the `/etc/hosts` of this host only.
    pub fn add_alias(&self, alias: &str, other: &Self) -> Result<()> {
        let mut file = File::options().append(true).open(self.hosts_file())?;
        Ok(writeln!(file, "{} {alias}", other.address)?)
    }

    /// Returns a log file for one of its processes.
    pub fn log(&self, process: &str) -> PathBuf {
        self.root.join(format!("{process}.log"))
    }

    fn hosts_file(&self) -> PathBuf {
        self.root.join("hosts")
    }
}

fn run_in<T: Send>(space: &File, work: impl FnOnce() -> Result<T> + Send) -> Result<T> {
    let there = || {
        move_into_link_name_space(space.as_fd(), Some(LinkNameSpaceType::Network))?;
        work()
    };
    let done = thread::scope(|scope| scope.spawn(there).join());
    done.map_err(|_| anyhow!("what was done in a host's network panicked"))?
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    #[ignore = "needs root: `scripts/test all`"]
    fn a_lab_below_var_sees_its_own_files_and_no_others() {
        let folder = tempfile::tempdir_in("/var/tmp").unwrap();
        let lab = Lab::create(folder.path(), &["a"]).unwrap();
        let exists = |path: &Path| {
            let mut test = lab.host("a").unwrap().launcher().command("test");
            test.arg("-e").arg(path).status().unwrap().success()
        };
        assert!(exists(&lab.host("a").unwrap().var_hadoop()));
        assert!(!exists(tempfile::tempdir_in("/var/tmp").unwrap().path()));
    }

    /// Labs that start together all remove the namespaces of a killed test runner.
    #[test]
    #[ignore = "needs root: `scripts/test all`"]
    fn a_namespace_that_another_lab_has_removed_has_no_processes_to_kill() {
        let folder = tempfile::tempdir().unwrap();
        let lab = Lab::create(folder.path(), &["a"]).unwrap();
        let namespace = &lab.host("a").unwrap().namespace;
        remove(namespace).unwrap();
        kill_processes(namespace).unwrap();
    }
}
