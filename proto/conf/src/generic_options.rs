use std::ffi::OsStr;
use std::path::{Path, PathBuf};

use super::{
    configuration::Configuration,
    defaults::{CORE, HDFS},
    environment::Environment,
    error::{ConfError, Warning},
};

/// The generic options, which every Hadoop command accepts before its own options.
///
/// Parsing stops at the first argument that is not a generic option. That argument and all later
/// ones go into `remaining`. Java: `GenericOptionsParser`, which uses commons-cli's `GnuParser` and
/// therefore accepts `--D k=v` and `-conf=FILE`. In Hadoop, `--config` is handled by the start
/// script.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct GenericOptions {
    /// `-D key=value`, in order.
    pub assignments: Vec<(String, String)>,
    /// `-conf FILE`, in order.
    pub conf_files: Vec<PathBuf>,
    /// `--config DIR`.
    pub conf_dir: Option<PathBuf>,
    /// The arguments left for the command itself.
    pub remaining: Vec<String>,
    warnings: Vec<Warning>,
}

/// The source that `/conf` shows for a `-D` value. The text matches Hadoop's.
pub(super) const COMMAND_LINE: &str = "from command line";

/// Options for MapReduce jobs. They are consumed with their argument, and have no effect on a
/// daemon.
const IGNORED: [&str; 6] = ["fs", "jt", "files", "libjars", "archives", "tokenCacheFile"];

impl GenericOptions {
    /// Reads the arguments after the program's name.
    pub fn parse(args: impl IntoIterator<Item = String>) -> Result<GenericOptions, ConfError> {
        let mut options = GenericOptions::default();
        let mut args = args.into_iter();
        while let Some(arg) = args.next() {
            if arg == "--" {
                break;
            }
            let Some((name, value)) = split_option(&arg) else {
                options.remaining.push(arg);
                break;
            };
            let value = value.map(str::to_owned).or_else(|| args.next());
            let value =
                value.ok_or_else(|| ConfError::OptionWithoutArgument { option: arg.clone() })?;
            options.take(name, value);
        }
        options.remaining.extend(args);
        Ok(options)
    }

    /// Separates the generic options and their values from a tool's own arguments. Hadoop's parser
    /// stops at the first unknown argument, but operators often mix the two kinds.
    pub fn split<A: AsRef<OsStr>>(args: impl IntoIterator<Item = A>) -> (Vec<A>, Vec<A>) {
        let (mut generic, mut own) = (Vec::new(), Vec::new());
        let mut args = args.into_iter();
        while let Some(arg) = args.next() {
            match arg.as_ref().to_str().and_then(split_option).map(|(_, value)| value.is_some()) {
                None => own.push(arg),
                Some(has_value) => {
                    generic.push(arg);
                    generic.extend(if has_value { None } else { args.next() });
                }
            }
        }
        (generic, own)
    }

    fn take(&mut self, name: &str, value: String) {
        match name {
            "D" => match value.split_once('=') {
                Some((key, value)) => self.assignments.push((key.to_owned(), value.to_owned())),
                None => self.warnings.push(Warning::NotAnAssignment { argument: value }),
            },
            "conf" => self.conf_files.push(PathBuf::from(value)),
            "config" => self.conf_dir = Some(PathBuf::from(value)),
            _ => self.warnings.push(Warning::OptionIgnored { option: format!("-{name} {value}") }),
        }
    }

    /// Loads a daemon's configuration in the same order as Hadoop: core-default, core-site,
    /// hdfs-default, hdfs-site, hdfs-rbf-site, the `-conf` files, and finally `-D`, which overrides
    /// them all. This function logs each warning once. The warnings remain available from
    /// [`Configuration::warnings`].
    ///
    /// Unlike in Hadoop, a `-conf` file that does not exist is an error.
    pub fn load(&self, environment: Environment) -> Result<Configuration, ConfError> {
        let conf = self.read(environment)?;
        conf.log_warnings();
        Ok(conf)
    }

    /// Like [`load`](Self::load), but logs nothing, so that a daemon that cannot start can report
    /// the reason first.
    pub fn read(&self, environment: Environment) -> Result<Configuration, ConfError> {
        let found = conf_dir(self.conf_dir.as_deref(), &environment)?;
        let mut conf = Configuration::empty(environment);
        self.warnings.iter().for_each(|warning| conf.warn(warning.clone()));
        if let Some((directory, origin)) = &found {
            conf.set_conf_dir(directory);
            conf.conf_dir_origin = Some(*origin);
        }
        if !load_site_files(&mut conf)? && self.conf_files.is_empty() {
            conf.warn(match found {
                None => Warning::NoDirectory,
                Some((directory, _)) => Warning::NoSiteFile { directory },
            });
        }
        for path in &self.conf_files {
            if !conf.add_file(path)? {
                return Err(ConfError::NoSuchFile { path: path.clone() });
            }
        }
        for (key, value) in &self.assignments {
            conf.set(key, value, COMMAND_LINE);
        }
        Ok(conf)
    }
}

/// Loads the site files. Returns whether core-site.xml or hdfs-site.xml exists.
fn load_site_files(conf: &mut Configuration) -> Result<bool, ConfError> {
    conf.add_defaults(&CORE);
    let core = conf.add_resource("core-site.xml")?;
    conf.add_defaults(&HDFS);
    let hdfs = conf.add_resource("hdfs-site.xml")?;
    conf.add_resource("hdfs-rbf-site.xml")?;
    Ok(core || hdfs)
}

/// Returns the name of a generic option, and its value if that is part of the same argument.
fn split_option(arg: &str) -> Option<(&'static str, Option<&str>)> {
    let bare = arg.strip_prefix("--").or_else(|| arg.strip_prefix('-'))?;
    let (name, value) = bare.split_once('=').map_or((bare, None), |(n, v)| (n, Some(v)));
    let known = IGNORED.into_iter().chain(["conf", "config", "D"]).find(|known| *known == name);
    match known {
        Some(known) => Some((known, value)),
        None => Some(("D", Some(arg.strip_prefix("-D").filter(|rest| !rest.is_empty())?))),
    }
}

/// Returns the configuration directory, and the option or variable that specifies it. The order of
/// precedence is `--config`, `HADOOP_CONF_DIR`, `etc/hadoop` under `HADOOP_PREFIX` (Hadoop 2) or
/// `HADOOP_HOME`, and `/etc/hadoop/conf`. A directory given by `--config` or `HADOOP_CONF_DIR` must
/// exist. The remaining candidates are skipped if they do not exist.
pub(super) fn conf_dir(
    option: Option<&Path>,
    environment: &Environment,
) -> Result<Option<(PathBuf, &'static str)>, ConfError> {
    if let Some(path) = option {
        return existing(path.to_owned(), "--config").map(Some);
    }
    let set = |name| environment.variable(name).filter(|value| !value.is_empty());
    if let Some(path) = set("HADOOP_CONF_DIR") {
        return existing(PathBuf::from(path), "HADOOP_CONF_DIR").map(Some);
    }
    let homes = ["HADOOP_PREFIX", "HADOOP_HOME"];
    let homes = homes.into_iter().filter_map(|name| Some((set(name)?, name)));
    let under_home = homes.map(|(home, name)| (Path::new(home).join("etc/hadoop"), name));
    let default = (PathBuf::from("/etc/hadoop/conf"), BY_DEFAULT);
    Ok(under_home.chain([default]).find(|(path, _)| path.is_dir()))
}

/// The origin of the default directory.
pub(super) const BY_DEFAULT: &str = "default";

fn existing(path: PathBuf, origin: &'static str) -> Result<(PathBuf, &'static str), ConfError> {
    match path.is_dir() {
        true => Ok((path, origin)),
        false => Err(ConfError::NoSuchDirectory { path, origin }),
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use tempfile::TempDir;

    use super::*;
    use crate::nameservices;

    fn parse(args: &[&str]) -> GenericOptions {
        GenericOptions::parse(args.iter().map(|arg| (*arg).to_owned())).unwrap()
    }

    fn load(args: &[&str]) -> Configuration {
        parse(args).load(Environment::empty().with_property("user.name", "hdfs")).unwrap()
    }

    fn site(dir: &TempDir, name: &str, body: &str) -> String {
        let path = dir.path().join(name);
        fs::write(&path, format!("<configuration>{body}</configuration>")).unwrap();
        path.to_str().unwrap().to_owned()
    }

    /// Compared with Hadoop 3.4.3's GenericOptionsParser.
    #[test]
    fn assignments_are_read_as_java_reads_them() {
        type Row<'a> = (&'a [&'a str], &'a [(&'a str, &'a str)], &'a [&'a str]);
        let rows: [Row<'_>; 12] = [
            (&["-D", "k=v", "x"], &[("k", "v")], &["x"]),
            (&["-Dk=v"], &[("k", "v")], &[]),
            (&["-D", "k"], &[], &[]),
            (&["-D", "k=v=w"], &[("k", "v=w")], &[]),
            (&["-Dk="], &[("k", "")], &[]),
            (&["--D", "k=v"], &[("k", "v")], &[]),
            (&["x", "-D", "k=v"], &[], &["x", "-D", "k=v"]),
            (&["--", "-D", "k=v"], &[], &["-D", "k=v"]),
            (&["-rollback", "-D", "k=v"], &[], &["-rollback", "-D", "k=v"]),
            (&["-D", "-x"], &[], &[]),
            (&["-fs", "hdfs://a", "-jt", "local", "r"], &[], &["r"]),
            (&["-fsx"], &[], &["-fsx"]),
        ];
        for (args, assignments, remaining) in rows {
            let options = parse(args);
            let found: Vec<(&str, &str)> =
                options.assignments.iter().map(|(k, v)| (k.as_str(), v.as_str())).collect();
            assert_eq!(
                (found.as_slice(), &options.remaining[..]),
                (assignments, &owned(remaining)[..]),
                "{args:?}"
            );
        }
    }

    fn owned(args: &[&str]) -> Vec<String> {
        args.iter().map(|arg| (*arg).to_owned()).collect()
    }

    #[test]
    fn an_option_without_its_argument_is_an_error() {
        for option in ["-D", "-conf", "--config", "-libjars"] {
            assert!(GenericOptions::parse([option.to_owned()]).is_err(), "{option}");
        }
    }

    #[test]
    fn both_spellings_of_the_files_are_taken() {
        let options = parse(&["--config", "/etc/h", "-conf", "a.xml", "-conf=b.xml", "-formatZK"]);
        assert_eq!(options.conf_dir, Some(PathBuf::from("/etc/h")));
        assert_eq!(options.conf_files, [PathBuf::from("a.xml"), PathBuf::from("b.xml")]);
        assert_eq!(options.remaining, ["-formatZK"]);
        assert_eq!(parse(&["--config=/etc/h"]).conf_dir, Some(PathBuf::from("/etc/h")));
    }

    /// JN-141: core-site < hdfs-default < hdfs-site < hdfs-rbf-site < -conf < -D.
    #[test]
    fn each_layer_overrides_the_one_before() {
        let dir = TempDir::new().unwrap();
        let config = dir.path().to_str().unwrap();
        let value =
            |v: &str| format!("<property name='dfs.journalnode.handler.count' value='{v}'/>");
        let read = |args: &[&str]| load(args).int("dfs.journalnode.handler.count").unwrap();
        site(&dir, "core-site.xml", &value("11"));
        assert_eq!(read(&["--config", config]), 5, "hdfs-default comes after core-site");
        site(&dir, "hdfs-site.xml", &value("12"));
        assert_eq!(read(&["--config", config]), 12);
        site(&dir, "hdfs-rbf-site.xml", &value("13"));
        assert_eq!(read(&["--config", config]), 13);
        let extra = site(&dir, "extra.xml", &value("14"));
        assert_eq!(read(&["--config", config, "-conf", &extra]), 14);
        let all = ["--config", config, "-D", "dfs.journalnode.handler.count=15", "-conf", &extra];
        assert_eq!(read(&all), 15);
    }

    /// JN-142.
    #[test]
    fn an_assignment_beats_final() {
        let dir = TempDir::new().unwrap();
        site(
            &dir,
            "hdfs-site.xml",
            "<property name='dfs.journalnode.rpc-address' value='a:1' final='true'/>",
        );
        let config = dir.path().to_str().unwrap();
        let conf = load(&["--config", config, "-Ddfs.journalnode.rpc-address=b:2"]);
        assert_eq!(conf.string("dfs.journalnode.rpc-address").unwrap().as_deref(), Some("b:2"));
        assert_eq!(conf.origin("dfs.journalnode.rpc-address"), "from command line");
    }

    #[test]
    fn what_is_missing_is_warned_about_or_refused() {
        let dir = TempDir::new().unwrap();
        let config = dir.path().to_str().unwrap();
        let conf = load(&["--config", config, "-fs", "x", "-D", "oops"]);
        let shown: Vec<String> = conf.warnings().iter().map(ToString::to_string).collect();
        assert!(shown.iter().any(|w| w.contains("neither core-site.xml")), "{shown:?}");
        assert!(
            shown.iter().any(|w| w.contains("-fs x")) && shown.iter().any(|w| w.contains("oops"))
        );
        assert_eq!(conf.string("hadoop.tmp.dir").unwrap().as_deref(), Some("/tmp/hadoop-hdfs"));
        let absent =
            parse(&["--config", config, "-conf", "/no/such.xml"]).load(Environment::empty());
        assert!(matches!(absent, Err(ConfError::NoSuchFile { .. })));
        let absent = parse(&["--config", "/no/such/dir"]).load(Environment::empty());
        assert!(matches!(absent, Err(ConfError::NoSuchDirectory { .. })));
    }

    /// The files come from a real cluster, and have an administrator's notes between the elements.
    #[test]
    fn a_real_clusters_files_are_read_key_by_key() {
        let dir = TempDir::new().unwrap();
        fs::write(dir.path().join("core-site.xml"), include_str!("testdata/core-site.xml"))
            .unwrap();
        fs::write(dir.path().join("hdfs-site.xml"), include_str!("testdata/hdfs-site.xml"))
            .unwrap();
        let conf = load(&["--config", dir.path().to_str().unwrap()]);
        assert_eq!(conf.warnings(), []);
        let expected = [
            ("fs.defaultFS", "hdfs://nsd1907"),
            ("hadoop.tmp.dir", "/var/hadoop"),
            ("ha.zookeeper.quorum", "node1:2181,node2:2181,node3:2181"),
            ("hadoop.proxyuser.nfsuser.groups", "*"),
            ("hadoop.proxyuser.nfsuser.hosts", "*"),
            ("dfs.nameservices", "nsd1907"),
            ("dfs.ha.namenodes.nsd1907", "nn1,nn2"),
            ("dfs.namenode.rpc-address.nsd1907.nn1", "nn01:8020"),
            ("dfs.namenode.rpc-address.nsd1907.nn2", "nn02:8020"),
            ("dfs.namenode.http-address.nsd1907.nn1", "nn01:50070"),
            ("dfs.namenode.http-address.nsd1907.nn2", "nn02:50070"),
            (
                "dfs.namenode.shared.edits.dir",
                "qjournal://node1:8485;node2:8485;node3:8485/nsd1907",
            ),
            ("dfs.journalnode.edits.dir", "/var/hadoop/journal"),
            (
                "dfs.client.failover.proxy.provider.nsd1907",
                "org.apache.hadoop.hdfs.server.namenode.ha.ConfiguredFailoverProxyProvider",
            ),
            ("dfs.ha.fencing.methods", "sshfence"),
            ("dfs.ha.fencing.ssh.private-key-files", "/root/.ssh/id_rsa"),
            ("dfs.ha.automatic-failover.enabled", "true"),
            ("dfs.replication", "2"),
            ("dfs.hosts.exclude", "/usr/local/hadoop/etc/hadoop/exclude"),
        ];
        for (key, value) in expected {
            assert_eq!(conf.string(key).unwrap().as_deref(), Some(value), "{key}");
        }
        let from_site = conf.properties().filter(|p| p.resource.ends_with("-site.xml")).count();
        assert_eq!(from_site, expected.len());
        let journal = nameservices::shared_journal(&conf, None).unwrap().unwrap();
        assert_eq!((journal.journal_nodes.len(), journal.journal_id.as_str()), (3, "nsd1907"));
        let namenodes = nameservices::namenode_rpc_addresses(&conf).unwrap();
        let shown: Vec<String> = namenodes.iter().map(|n| n.address.to_string()).collect();
        assert_eq!(shown, ["nn01:8020", "nn02:8020"]);
    }

    #[test]
    fn the_option_beats_the_variable_and_the_variable_beats_the_home() {
        let (a, b, home) =
            (TempDir::new().unwrap(), TempDir::new().unwrap(), TempDir::new().unwrap());
        let etc = home.path().join("etc/hadoop");
        std::fs::create_dir_all(&etc).unwrap();
        let environment =
            Environment::empty().with_variable("HADOOP_HOME", home.path().to_str().unwrap());
        assert_eq!(conf_dir(None, &environment).unwrap(), Some((etc, "HADOOP_HOME")));
        let environment = environment.with_variable("HADOOP_CONF_DIR", b.path().to_str().unwrap());
        let of_variable = Some((b.path().to_owned(), "HADOOP_CONF_DIR"));
        assert_eq!(conf_dir(None, &environment).unwrap(), of_variable);
        let of_option = Some((a.path().to_owned(), "--config"));
        assert_eq!(conf_dir(Some(a.path()), &environment).unwrap(), of_option);
    }

    #[test]
    fn the_home_may_have_the_name_that_hadoop_2_gave_it() {
        let [home, prefix] = [(); 2].map(|()| {
            let folder = TempDir::new().unwrap();
            std::fs::create_dir_all(folder.path().join("etc/hadoop")).unwrap();
            folder
        });
        let found = |environment: &Environment| conf_dir(None, environment).unwrap().unwrap();
        let environment =
            Environment::empty().with_variable("HADOOP_PREFIX", prefix.path().to_str().unwrap());
        assert_eq!(found(&environment), (prefix.path().join("etc/hadoop"), "HADOOP_PREFIX"));
        let both = environment.with_variable("HADOOP_HOME", home.path().to_str().unwrap());
        assert_eq!(found(&both), (prefix.path().join("etc/hadoop"), "HADOOP_PREFIX"));
    }

    #[test]
    fn a_directory_that_was_named_must_exist() {
        let environment = Environment::empty().with_variable("HADOOP_CONF_DIR", "/no/such/dir");
        let error = conf_dir(None, &environment).unwrap_err().to_string();
        assert!(error.contains("/no/such/dir") && error.contains("HADOOP_CONF_DIR"), "{error}");
        assert!(conf_dir(Some(Path::new("/no/such/dir")), &environment).is_err());
    }

    #[test]
    fn generic_options_are_found_among_those_of_a_tool() {
        let args =
            ["--json", "-D", "a=b", "ns1", "-Dc=d", "--config", "/etc", "-conf=x", "--", "-n", "3"];
        let (generic, own) = GenericOptions::split(args);
        assert_eq!(generic, ["-D", "a=b", "-Dc=d", "--config", "/etc", "-conf=x"]);
        assert_eq!(own, ["--json", "ns1", "--", "-n", "3"]);
    }
}
