//! An installation of Hadoop with the imitations of its scripts from `tests/hadoop`.

use std::ffi::OsStr;
use std::fs;
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};

use super::{ClassPath, Release, java_words};

const HDFS: &str = include_str!("../../hadoop/hdfs");
const HADOOP_DAEMON: &str = include_str!("../../hadoop/hadoop-daemon.sh");

/// A log4j configuration that keeps Hadoop's log lines from burying a tool's output.
const QUIET: &str = "log4j.rootLogger=WARN,console\n\
    log4j.appender.console=org.apache.log4j.ConsoleAppender\n\
    log4j.appender.console.target=System.err\n\
    log4j.appender.console.layout=org.apache.log4j.PatternLayout\n\
    log4j.appender.console.layout.ConversionPattern=%p %c{2}: %m%n\n\
    log4j.logger.org.apache.hadoop.util.NativeCodeLoader=ERROR\n";

/// Installs the release that `conf` names into `bin/hadoop-home`, and writes the commands `hdfs`
/// and `hadoop-daemon.sh` into `bin`. Each runs the shell commands in `prelude` first. Returns the
/// path of `hdfs`.
pub fn install_hadoop(bin: &Path, conf: &Path, prelude: &str) -> Result<PathBuf> {
    let home = bin.join("hadoop-home");
    if home.exists() {
        fs::remove_dir_all(&home)?;
    }
    fs::create_dir_all(&home)?;
    symlink(ClassPath::hadoop_jars(Release::of(conf)?.hadoop)?, home.join("lib"))?;
    write_java(&home, conf)?;
    for (directory, name, text) in
        [("bin", "hdfs", HDFS), ("sbin", "hadoop-daemon.sh", HADOOP_DAEMON)]
    {
        let script = home.join(directory).join(name);
        write_script(&script, text)?;
        let command = format!(
            "#!/bin/sh\n{prelude}\nexport JAVA_HOME={}\nexec {} \"$@\"\n",
            quoted(home.join("java")),
            quoted(script)
        );
        write_script(&bin.join(name), &command)?;
    }
    Ok(bin.join("hdfs"))
}

/// Writes a `java` that has the options and the class path of the harness.
fn write_java(home: &Path, conf: &Path) -> Result<()> {
    let quiet = home.join("log4j.properties");
    fs::write(&quiet, QUIET)?;
    let quiet = quoted(format!("-Dlog4j.configuration=file:{}", quiet.display()));
    let java = java_words(conf)?.iter().map(quoted).collect::<Vec<_>>().join(" ");
    let text = format!(
        "#!/bin/sh\n\
         case \"$1\" in *node | *zkfc) ;; *) set -- {quiet} \"$@\" ;; esac\n\
         exec {java} \"$@\"\n"
    );
    write_script(&home.join("java/bin/java"), &text)
}

pub(crate) fn write_script(path: &Path, text: &str) -> Result<()> {
    fs::create_dir_all(path.parent().context("a script needs a directory")?)?;
    fs::write(path, text)?;
    Ok(fs::set_permissions(path, fs::Permissions::from_mode(0o755))?)
}

/// Quotes one word for a shell, whatever is in it.
pub(crate) fn quoted(word: impl AsRef<OsStr>) -> String {
    format!("'{}'", word.as_ref().to_string_lossy().replace('\'', r"'\''"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quoted_text_is_one_shell_word() {
        assert_eq!(quoted("a b$c"), "'a b$c'");
        assert_eq!(quoted("it's"), r"'it'\''s'");
    }
}
