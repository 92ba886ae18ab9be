use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result};

use super::Release;
use crate::process::Launcher;

const KRB5_CONF: &str = "krb5.conf";
const TICKETS: &str = "tickets";

/// Properties of one Hadoop `*-site.xml`.
#[derive(Debug, Clone, Default)]
pub struct Site {
    properties: BTreeMap<String, String>,
    tickets: Option<Tickets>,
    release: Option<Release>,
}

/// The Kerberos files of a process, beside its site files.
#[derive(Debug, Clone)]
struct Tickets {
    krb5_conf: PathBuf,
    cache: PathBuf,
}

impl Site {
    /// Creates a site without properties.
    pub fn new() -> Self {
        Self::default()
    }

    /// Creates a site that has opted in to self-fencing.
    pub fn with_self_fencing() -> Self {
        let mut site = Self::new();
        site.set("dfs.ha.zkfc.rs.self-fencing", true);
        site
    }

    /// Sets a property, replacing what it was.
    pub fn set(&mut self, name: impl Into<String>, value: impl ToString) -> &mut Self {
        self.properties.insert(name.into(), value.to_string());
        self
    }

    /// Returns the value of a property.
    pub fn get(&self, name: &str) -> Option<&str> {
        self.properties.get(name).map(String::as_str)
    }

    /// Lets processes with these files use that realm, and those tickets unless they have a keytab.
    pub fn with_tickets(&mut self, krb5_conf: &Path, cache: &Path) -> &mut Self {
        let (krb5_conf, cache) = (krb5_conf.to_owned(), cache.to_owned());
        self.tickets = Some(Tickets { krb5_conf, cache });
        self
    }

    /// Lets processes with these files use that release instead of this run's.
    pub fn with_release(&mut self, release: Release) -> &mut Self {
        self.release = Some(release);
        self
    }

    /// Returns the release that runs with these files.
    pub fn release(&self) -> Result<Release> {
        self.release.map_or_else(Release::of_this_run, Ok)
    }

    /// Adds all of `other`, which wins where both name a property.
    pub fn extend(&mut self, other: &Site) -> &mut Self {
        self.properties.extend(other.properties.clone());
        self.tickets = other.tickets.clone().or(self.tickets.take());
        self.release = other.release.or(self.release);
        self
    }

    /// Returns the file as Hadoop reads it.
    pub fn xml(&self) -> String {
        let mut xml = String::from("<?xml version=\"1.0\"?>\n<configuration>\n");
        for (name, value) in &self.properties {
            let (name, value) = (escape(name), escape(value));
            let _ =
                writeln!(xml, "  <property><name>{name}</name><value>{value}</value></property>");
        }
        xml.push_str("</configuration>\n");
        xml
    }

    /// Writes `core-site.xml` and `hdfs-site.xml` into `conf_dir`, both with all properties:
    /// Hadoop does not care which file names a key.
    pub fn write(&self, conf_dir: &Path) -> Result<()> {
        fs::create_dir_all(conf_dir).with_context(|| format!("create {}", conf_dir.display()))?;
        for file in ["core-site.xml", "hdfs-site.xml"] {
            fs::write(conf_dir.join(file), self.xml())?;
        }
        if let Some(Tickets { krb5_conf, cache }) = &self.tickets {
            fs::copy(krb5_conf, conf_dir.join(KRB5_CONF))?;
            fs::copy(cache, conf_dir.join(TICKETS))?;
        }
        self.release()?.write(conf_dir)?;
        write_log4j(conf_dir)
    }
}

/// Whether processes with the site files of `conf_dir` use Kerberos.
pub(super) fn has_tickets(conf_dir: &Path) -> bool {
    conf_dir.join(KRB5_CONF).exists()
}

/// Passes the realm and the tickets beside its site files to a command, if there are any.
pub fn add_tickets(command: &mut Command, conf_dir: &Path) {
    if has_tickets(conf_dir) {
        let krb5_conf = conf_dir.join(KRB5_CONF);
        command.env("KRB5CCNAME", conf_dir.join(TICKETS));
        // The Java launcher reads its options, and the Kerberos library its file name, from the
        // environment.
        let option = format!("-Djava.security.krb5.conf={}", krb5_conf.display());
        command.env("JDK_JAVA_OPTIONS", option).env("KRB5_CONFIG", krb5_conf);
    }
}

/// Returns the command that runs `journalnode` or `zkfc-rs` with the site files of `conf_dir`.
pub(super) fn rust_command(launcher: &Launcher, binary: &Path, conf_dir: &Path) -> Command {
    let mut command = launcher.command(binary);
    command.arg("--config").arg(conf_dir);
    add_tickets(&mut command, conf_dir);
    command
}

/// Logs to standard error at INFO, which the harness sends to the process's log file.
pub fn write_log4j(conf_dir: &Path) -> Result<()> {
    let text = "log4j.rootLogger=INFO,console\n\
        log4j.appender.console=org.apache.log4j.ConsoleAppender\n\
        log4j.appender.console.target=System.err\n\
        log4j.appender.console.layout=org.apache.log4j.PatternLayout\n\
        log4j.appender.console.layout.ConversionPattern=%d{ISO8601} %p %c{2}: %m%n\n\
        log4j.logger.org.apache.hadoop.util.NativeCodeLoader=ERROR\n\
        log4j.logger.org.apache.hadoop.hdfs.server.namenode.FSNamesystem.audit=WARN\n";
    Ok(fs::write(conf_dir.join("log4j.properties"), text)?)
}

fn escape(text: &str) -> String {
    text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_are_escaped() {
        let mut site = Site::new();
        site.set("a", "1 < 2 & 3");
        assert!(site.xml().contains("<value>1 &lt; 2 &amp; 3</value>"));
    }
}
