//! A private host with one daemon, which runs as an ordinary user. See `host.sh`.

use std::fs;
use std::io::{BufRead, BufReader, Write};
use std::path::Path;
use std::process::{ChildStdin, ChildStdout};

use anyhow::{Result, anyhow, ensure};
use hadoop_process::host::ports;
use system_tests::hadoop::{Site, java_words};
use system_tests::process::{Daemon, Launcher, built_binary, cache_dir};

/// The working directory of the host's shell, which contains the daemon's directories.
pub(crate) const HOST_DIR: &str = "/run/host";

/// As in an installation, Hadoop's daemons log to a file.
const LOG4J: &str = "log4j.rootLogger=INFO,file\n\
    log4j.appender.file=org.apache.log4j.RollingFileAppender\n\
    log4j.appender.file.layout=org.apache.log4j.SimpleLayout\n\
    log4j.appender.file.File=";

/// The implementation of a daemon.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Kind {
    Rust,
    Java,
}

/// Dropping the host kills all its processes.
pub(crate) struct Host {
    shell: Daemon,
    input: ChildStdin,
    output: BufReader<ChildStdout>,
}

impl Host {
    /// Creates a host whose configuration is `site`, together with the files in `folder/conf`.
    pub(crate) fn create(
        daemon: ports::Daemon,
        kind: Kind,
        site: &Site,
        port: u16,
        folder: &Path,
    ) -> Result<Self> {
        let name = daemon.java_name;
        let conf = folder.join("conf");
        site.write(&conf)?;
        let log4j = format!("{LOG4J}{HOST_DIR}/logs/hadoop-hdfs-{name}-localhost.log\n");
        fs::write(conf.join("log4j.properties"), log4j)?;
        let tests = Path::new(env!("CARGO_MANIFEST_DIR"));
        let mut command = Launcher::here().command("unshare");
        command.args(["--mount", "--uts", "--pid", "--kill-child", "--mount-proc", "bash"]);
        command.arg(tests.join("habits/host.sh")).arg(name).arg(format!("{kind:?}").to_lowercase());
        command.arg(port.to_string()).arg(&conf).env("CACHE", cache_dir()?);
        command.env("SHIM", tests.join("../scripts/package/files/hadoop-daemon.sh"));
        match kind {
            Kind::Rust => command.arg(built_binary(daemon.program)?),
            Kind::Java => command.args(java_command(daemon, &conf)?),
        };
        let (shell, input, output) = Daemon::spawn_piped("host", command, &folder.join("log"))?;
        Ok(Self { shell, input, output: BufReader::new(output) })
    }

    /// Runs a shell command as root, and returns the lines of its output.
    pub(crate) fn run(&mut self, command: &str) -> Result<Vec<String>> {
        writeln!(self.input, "{command}")?;
        let mut lines = Vec::new();
        for line in (&mut self.output).lines() {
            let line = line?;
            if let Some(status) = line.strip_prefix("status ") {
                ensure!(status == "0", "`{command}` failed with status {status}");
                return Ok(lines);
            }
            lines.push(line);
        }
        Err(self.shell.explain(anyhow!("the host's shell has exited")))
    }
}

impl Drop for Host {
    fn drop(&mut self) {
        let _ = self.run("crash; print_logs");
    }
}

fn java_command(daemon: ports::Daemon, conf: &Path) -> Result<Vec<String>> {
    let mut words = java_words(conf)?;
    words.retain(|word| !word.starts_with("-Djava.io.tmpdir="));
    words.insert(1, format!("-Dproc_{}", daemon.java_name));
    words.push(daemon.java_class.to_owned());
    let outside = conf.display().to_string();
    Ok(words.iter().map(|word| word.replace(&outside, &format!("{HOST_DIR}/conf"))).collect())
}
