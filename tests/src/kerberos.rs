//! A real Kerberos KDC of a realm of its own, on loopback.

use std::fmt::Write as _;
use std::fs;
use std::io::Write as _;
use std::net::{SocketAddrV4, TcpStream};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use rustix::process::Signal;

use crate::process::{Daemon, Launcher, PortLease};

/// Writes the configuration of clients, Java's included. Host names are taken as they are written:
/// a test has no DNS.
fn write_client(file: &Path, kdc: SocketAddrV4) -> Result<()> {
    let text = format!(
        "[libdefaults]\n default_realm = {REALM}\n dns_lookup_kdc = false\n \
         dns_lookup_realm = false\n dns_canonicalize_hostname = false\n rdns = false\n\
         [realms]\n {REALM} = {{\n  kdc = {kdc}\n }}\n"
    );
    Ok(fs::write(file, text)?)
}

/// Writes the configuration of the KDC; its database is in `dir`.
fn write_server(file: &Path, dir: &Path, kdc: SocketAddrV4) -> Result<()> {
    let dir = dir.display();
    let text = format!(
        "[kdcdefaults]\n kdc_listen = {kdc}\n kdc_tcp_listen = {kdc}\n\
         [realms]\n {REALM} = {{\n  database_name = {dir}/principal\n  \
         key_stash_file = {dir}/stash\n  acl_file = {dir}/kadm5.acl\n  max_life = 1d\n  \
         supported_enctypes = aes256-cts-hmac-sha1-96:normal aes128-cts-hmac-sha1-96:normal\n }}\n\
         [logging]\n kdc = STDERR\n admin_server = STDERR\n"
    );
    Ok(fs::write(file, text)?)
}

/// The realm of every test.
pub const REALM: &str = "HADOOP.TEST";

/// Debian's folder for the programs of a KDC.
const SBIN: &str = "/usr/sbin";

const START_TIMEOUT: Duration = Duration::from_secs(20);

/// A KDC with a port and a database of its own; killed when dropped.
#[derive(Debug)]
pub struct Kdc {
    dir: PathBuf,
    port: PortLease,
    daemon: Option<Daemon>,
}

impl Kdc {
    /// Makes a realm without principals in a folder under `root`, and serves it.
    pub fn start(root: &Path) -> Result<Self> {
        let dir = root.join("kdc");
        fs::create_dir_all(&dir)?;
        let mut kdc = Self { dir, port: PortLease::take()?, daemon: None };
        write_client(&kdc.krb5_conf(), kdc.port.address())?;
        write_server(&kdc.dir.join("kdc.conf"), &kdc.dir, kdc.port.address())?;
        let mut create = kdc.program("kdb5_util");
        create.args(["create", "-s", "-P", "master"]);
        run(create, "")?;
        kdc.resume()?;
        Ok(kdc)
    }

    /// Returns the file that `KRB5_CONFIG`, or Java's `java.security.krb5.conf`, has to name.
    pub fn krb5_conf(&self) -> PathBuf {
        self.dir.join("krb5.conf")
    }

    /// Creates principals (such as `jn/localhost`, without the realm) and writes their keys to a
    /// new keytab with this name.
    pub fn keytab(&self, name: &str, principals: &[&str]) -> Result<PathBuf> {
        self.keytab_for(name, principals, Duration::from_hours(24))
    }

    /// Like [`Self::keytab`], for principals with the ticket lifetime `life`.
    pub fn keytab_for(&self, name: &str, principals: &[&str], life: Duration) -> Result<PathBuf> {
        let keytab = self.dir.join(format!("{name}.keytab"));
        let mut commands = String::new();
        for principal in principals {
            let life = life.as_secs();
            writeln!(commands, "addprinc -randkey -maxlife \"{life} seconds\" {principal}")?;
            writeln!(commands, "ktadd -k {} {principal}", keytab.display())?;
        }
        self.administer(&commands)?;
        ensure!(keytab.is_file(), "kadmin.local made no {}", keytab.display());
        Ok(keytab)
    }

    /// Runs lines of `kadmin`, such as `delprinc -force nn/localhost`.
    pub fn administer(&self, commands: &str) -> Result<String> {
        run(self.program("kadmin.local"), commands)
    }

    /// Makes a ticket cache for `KRB5CCNAME`, as `kinit` does for a user.
    pub fn ticket_cache(&self, keytab: &Path, principal: &str) -> Result<PathBuf> {
        let cache = self.dir.join(format!("{}.tickets", principal.replace('/', "-")));
        let mut kinit = Command::new("kinit");
        kinit.env("KRB5_CONFIG", self.krb5_conf());
        kinit.arg("-k").arg("-t").arg(keytab).arg("-c").arg(&cache).arg(principal);
        run(kinit, "")?;
        Ok(cache)
    }

    /// Stops the KDC and keeps its database.
    pub fn stop(&mut self) -> Result<()> {
        self.daemon.take().context("the KDC runs")?.kill()
    }

    /// Suspends the KDC, so that requests time out instead of being refused.
    pub fn suspend(&self) -> Result<()> {
        self.daemon.as_ref().context("the KDC runs")?.signal(Signal::STOP)
    }

    /// Serves the realm again.
    pub fn resume(&mut self) -> Result<()> {
        let mut command = Launcher::here().command(Path::new(SBIN).join("krb5kdc"));
        self.configure(&mut command);
        command.arg("-n");
        let mut daemon = Daemon::spawn("krb5kdc", command, &self.dir.join("kdc.log"))?;
        let address = self.port.address();
        daemon.await_ready("port", START_TIMEOUT, || Ok(Some(TcpStream::connect(address)?)))?;
        self.daemon = Some(daemon);
        Ok(())
    }

    fn program(&self, name: &str) -> Command {
        let mut command = Command::new(Path::new(SBIN).join(name));
        self.configure(&mut command);
        command
    }

    fn configure(&self, command: &mut Command) {
        command.env("KRB5_CONFIG", self.krb5_conf());
        command.env("KRB5_KDC_PROFILE", self.dir.join("kdc.conf"));
    }
}

/// Runs a program and returns its output.
fn run(mut command: Command, input: &str) -> Result<String> {
    command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut child = command
        .spawn()
        .with_context(|| format!("start {command:?}: scripts/prepare installs what it needs"))?;
    child.stdin.take().context("stdin was piped")?.write_all(input.as_bytes())?;
    let output = child.wait_with_output()?;
    let printed = [output.stdout, output.stderr].concat();
    let printed = String::from_utf8_lossy(&printed).into_owned();
    ensure!(output.status.success(), "{command:?}: {}: {printed}", output.status);
    Ok(printed)
}

#[cfg(test)]
mod tests {
    use std::time::Instant;

    use super::*;

    #[test]
    #[ignore = "needs a KDC: `scripts/test all`"]
    fn kdc_starts_quickly_and_issues_tickets() {
        let folder = tempfile::tempdir().unwrap();
        let started = Instant::now();
        let mut kdc = Kdc::start(folder.path()).unwrap();
        let keytab = kdc.keytab("jn", &["jn/localhost", "HTTP/localhost"]).unwrap();
        assert!(kdc.ticket_cache(&keytab, "HTTP/localhost").unwrap().is_file());
        assert!(started.elapsed() < START_TIMEOUT);
        kdc.stop().unwrap();
        assert!(kdc.ticket_cache(&keytab, "jn/localhost").is_err());
        kdc.resume().unwrap();
        kdc.ticket_cache(&keytab, "jn/localhost").unwrap();
    }
}
