//! JN-147 and the generic options.

use std::ffi::OsStr;
use std::os::unix::ffi::OsStrExt;
use std::process::Command;

use super::support::{ConfigDir, Node, bare_command, run_to_the_end, site_file};

/// The edits directory of a node, from its log.
fn edits_of(node: &Node) -> String {
    let log = node.log();
    let line = log.lines().find(|line| line.contains("edits directory: ")).unwrap();
    line.split_once("edits directory: ").unwrap().1.to_owned()
}

/// JN-147: an operator's `-rollback` has never done anything.
#[test]
fn arguments_of_start_scripts_are_ignored_and_end_the_options() {
    let config = ConfigDir::new(&[]);
    let edits = config.edits().display().to_string();
    for arguments in [
        &["-rollback"][..],
        &["-rollback", "-D", "dfs.journalnode.edits.dir=relative"],
        &["start", ""],
        &["-regular", "-D"],
        &["-Xmx1g", "org.apache.hadoop.hdfs.qjournal.server.JournalNode"],
        &["--", "-D", "a"],
        &["-Dproc_journalnode", "-rollingUpgrade", "started"],
    ] {
        let mut command = config.command();
        command.args(arguments);
        assert_eq!(edits_of(&Node::start(command)), edits, "{arguments:?}");
    }
}

#[test]
fn mistyped_commands_start_nothing() {
    let config = ConfigDir::new(&[]);
    let lines = ["--json status", "--daemon stop", "-v", "--verison", "-Hx", "start --help -x=y é"];
    let lines = lines.map(|line| line.split(' ').map(OsStr::new).collect::<Vec<_>>());
    let not_utf_8 = vec![OsStr::new("-rollback"), OsStr::from_bytes(b"\xff\xfe")];
    for arguments in lines.into_iter().chain([not_utf_8]) {
        let mut command = config.command();
        command.args(&arguments);
        let ended = run_to_the_end(command);
        assert_eq!(ended.status, Some(2), "{arguments:?}: {}", ended.log);
        assert!(ended.log.contains("unexpected argument"), "{}", ended.log);
    }
}

#[test]
fn option_d_overrides_conf_and_conf_overrides_the_directory() {
    let config = ConfigDir::new(&[]);
    let (by_file, by_option) = (config.path().join("by-file"), config.path().join("by-option"));
    let key = "dfs.journalnode.edits.dir";
    config.write("extra.xml", &site_file(&[(key, by_file.to_str().unwrap())]));

    let mut command = config.command();
    command.arg("-conf").arg(config.path().join("extra.xml"));
    assert_eq!(edits_of(&Node::start(command)), by_file.display().to_string());

    let mut command = config.command();
    command.arg("-conf").arg(config.path().join("extra.xml"));
    command.arg("-D").arg(format!("{key}={}", by_option.display()));
    assert_eq!(edits_of(&Node::start(command)), by_option.display().to_string());

    let mut command = config.command();
    command.arg(format!("-D{key}={}", by_option.display()));
    assert_eq!(edits_of(&Node::start(command)), by_option.display().to_string());
}

#[test]
fn the_directory_is_found_as_hadoops_scripts_find_it() {
    let (config, other) = (ConfigDir::new(&[]), ConfigDir::new(&[]));
    let edits = config.edits().display().to_string();
    let mut command = bare_command();
    command.env("HADOOP_CONF_DIR", config.path());
    assert_eq!(edits_of(&Node::start(command)), edits);

    let mut command = config.command();
    command.env("HADOOP_CONF_DIR", other.path());
    assert_eq!(edits_of(&Node::start(command)), edits, "--config wins");

    let home = tempfile::tempdir().unwrap();
    let etc = home.path().join("etc/hadoop");
    std::fs::create_dir_all(&etc).unwrap();
    std::fs::copy(config.path().join("hdfs-site.xml"), etc.join("hdfs-site.xml")).unwrap();
    let mut command = bare_command();
    command.env("HADOOP_HOME", home.path());
    assert_eq!(edits_of(&Node::start(command)), edits);
}

#[test]
fn help_and_version_are_answered_without_starting() {
    for argument in ["--help", "-h"] {
        let mut command = bare_command();
        command.arg(argument);
        let ended = run_to_the_end(command);
        assert_eq!(ended.status, Some(0));
        for text in ["Usage", "--config", "-D", "-conf", "HADOOP_CONF_DIR"] {
            assert!(ended.log.contains(text), "no {text} in:\n{}", ended.log);
        }
    }
    let mut command = bare_command();
    command.arg("--version");
    let ended = run_to_the_end(command);
    assert_eq!(ended.status, Some(0));
    assert!(ended.log.contains(env!("CARGO_PKG_VERSION")), "{}", ended.log);
}

#[test]
fn help_after_a_directory_and_misspelled_tools_start_nothing() {
    for (arguments, status, text) in [
        (&["--config", "/no/such", "-h"][..], 0, "Usage: journalnode"),
        (&["--config", "/no/such", "--version"], 0, env!("CARGO_PKG_VERSION")),
        (&["verfy", "/no/such"], 2, "'verify'"),
    ] {
        let mut command = bare_command();
        command.args(arguments);
        let ended = run_to_the_end(command);
        assert_eq!(ended.status, Some(status), "{arguments:?}");
        assert!(ended.log.contains(text), "{}", ended.log);
    }
}

#[test]
fn ignored_arguments_are_reported_once() {
    let config = ConfigDir::new(&[]);
    let mut command = config.command();
    command.args(["-rollback", "-regular"]);
    let log = Node::start(command).log();
    assert_eq!(log.matches("unknown argument \"-rollback\"").count(), 1, "{log}");
    assert_eq!(log.matches("unknown argument").count(), 1, "{log}");
}

#[test]
fn options_after_a_leading_separator_are_applied() {
    let config = ConfigDir::new(&[]);
    let mut command = bare_command();
    command.arg("--").args(config.command().get_args());
    assert_eq!(edits_of(&Node::start(command)), config.edits().display().to_string());
}

#[test]
fn completions_are_a_script_and_manual_pages_are_files() {
    let binary = env!("CARGO_BIN_EXE_journalnode");
    let check = "set -o pipefail; \"$0\" completions bash | bash -n";
    // A host without bash has nothing to check it with.
    if let Ok(status) = Command::new("bash").args(["-c", check, binary]).status() {
        assert!(status.success());
    }
    let directory = tempfile::tempdir().unwrap();
    let mut command = bare_command();
    command.arg("man-pages").arg(directory.path().join("man1"));
    assert_eq!(run_to_the_end(command).status, Some(0));
    assert!(directory.path().join("man1/journalnode-verify.1").is_file());
}
