//! Output that the tools show on a terminal and keep out of pipes and files.

use std::fs::File;
use std::io::Read;
use std::process::{Command, Stdio};

use rustix::pty::{OpenptFlags, ioctl_tiocgptpeer, openpt, unlockpt};
use rustix::termios::{Winsize, tcsetwinsize};
use tempfile::NamedTempFile;

use super::live::{GoldenCopy, tool};
use super::quorum::{ALL, Quorum};
use super::support::bare_command;

/// Removes the progress line.
const CLEAR: &str = "\r\u{1b}[2K";

/// Runs a tool whose standard error is a terminal of this width, and its standard output too
/// unless it goes into a file. Returns all that the terminal got.
fn on_terminal(mut command: Command, columns: u16, out: Option<File>) -> String {
    let flags = OpenptFlags::RDWR | OpenptFlags::NOCTTY | OpenptFlags::CLOEXEC;
    let mut terminal = File::from(openpt(flags).unwrap());
    unlockpt(&terminal).unwrap();
    let end = ioctl_tiocgptpeer(&terminal, flags).unwrap();
    tcsetwinsize(&end, Winsize { ws_row: 24, ws_col: columns, ws_xpixel: 0, ws_ypixel: 0 })
        .unwrap();
    let out = out.map_or_else(|| end.try_clone().unwrap().into(), Stdio::from);
    let mut child = command.stdin(Stdio::null()).stdout(out).stderr(end).spawn().unwrap();
    // The command also holds the tool's side of the terminal open.
    drop(command);
    let mut shown = Vec::new();
    // A read error means end of output: no process has the other side open any more.
    let _ = terminal.read_to_end(&mut shown);
    assert!(child.wait().unwrap().code().is_some());
    String::from_utf8(shown).unwrap().replace("\r\n", "\n")
}

fn command<'a>(arguments: impl IntoIterator<Item = &'a str>) -> Command {
    let mut command = bare_command();
    command.args(arguments).env("TERM", "xterm");
    command
}

/// The progress, and what is left on the terminal.
fn split(shown: &str) -> (&str, &str) {
    shown.rsplit_once(CLEAR).unwrap_or_else(|| panic!("no progress: {shown:?}"))
}

#[test]
fn verify_shows_its_progress_until_the_report() {
    let copy = GoldenCopy::of("accepted");
    let arguments = ["verify", copy.edits().to_str().unwrap()];
    let piped = tool(arguments);
    assert_eq!(piped.err, "");
    let shown = on_terminal(command(arguments), 80, None);
    let (progress, report) = split(&shown);
    assert!(progress.contains(" %, 227 B of 1.00 MiB"), "{progress:?}");
    assert!(report.contains("\u{1b}[32mclean\u{1b}[0m: 0 damage"), "{report:?}");

    let mut plain = command(arguments);
    plain.env("NO_COLOR", "1");
    assert_eq!(split(&on_terminal(plain, 80, None)).1, piped.out);
    let mut dumb = command(arguments);
    dumb.env("TERM", "dumb");
    assert_eq!(on_terminal(dumb, 80, None), piped.out);
}

#[test]
fn dump_shows_its_progress_while_the_list_goes_into_a_file() {
    let copy = GoldenCopy::of("live");
    let path = copy.file("edits_0000000000000000001-0000000000000000007");
    let arguments = ["dump", path.to_str().unwrap()];
    let piped = tool(arguments);
    assert_eq!((piped.status, piped.err.as_str()), (0, ""));
    let list = NamedTempFile::new().unwrap();
    let shown = on_terminal(command(arguments), 80, Some(list.reopen().unwrap()));
    let (progress, rest) = split(&shown);
    assert!(progress.contains("  2 %, 8 B of 394 B"), "{progress:?}");
    assert_eq!((rest, std::fs::read_to_string(list.path()).unwrap()), ("", piped.out.clone()));
    assert_eq!(on_terminal(command(arguments), 80, None), piped.out);
}

#[test]
fn scrub_shows_the_progress_of_the_node() {
    let mut quorum = Quorum::formatted(&[("dfs.journalnode.scrub.interval", "0")]);
    quorum.segment(&ALL, 1, 3);
    quorum.segment(&ALL, 4, 6);
    let config = quorum.config();
    let arguments = ["scrub", "--config", &config];
    let piped = tool(arguments);
    assert_eq!((piped.status, piped.err.as_str()), (0, ""));
    let shown = on_terminal(command(arguments), 80, None);
    let (progress, summary) = split(&shown);
    assert!(progress.contains("  0 %, 0 of 2 segments, 0 B"), "{progress:?}");
    assert_eq!(summary, piped.out);
}

#[test]
fn a_table_fits_the_terminal_and_is_whole_in_a_pipe() {
    let quorum = Quorum::formatted(&[]);
    let (config, uri) = (quorum.config(), quorum.uri());
    let arguments = ["status", "--config", &config, "-D", &uri];
    let piped = tool(arguments).out;
    let head = piped.lines().nth(1).unwrap();
    assert!(head.contains("  NODE  ") && head.ends_with("  VERSION"), "{piped}");
    for columns in [40, 80] {
        let mut plain = command(arguments);
        plain.env("NO_COLOR", "1");
        let shown = on_terminal(plain, columns, None);
        let mut table = shown.lines().skip(1).take_while(|line| !line.contains(": "));
        assert!(table.all(|line| line.len() <= usize::from(columns)), "{columns}:\n{shown}");
        // Each part of a divided table repeats the first column.
        let parts = shown.matches("  NODE  ").count();
        let first_column = 1 + ALL.len();
        let words = |text: &str| text.split_whitespace().count();
        assert_eq!(words(&shown), words(&piped) + (parts - 1) * first_column, "{shown}\n{piped}");
    }
    assert!(on_terminal(command(arguments), 80, None).contains("  \u{1b}[32min sync\u{1b}[0m  "));
}

#[test]
fn a_closed_pipe_is_no_failure_and_hides_no_problem() {
    let copy = GoldenCopy::of("live");
    let segment = copy.file("edits_0000000000000000001-0000000000000000007");
    let uri = "-Ddfs.namenode.shared.edits.dir=qjournal://127.0.0.1:1/j";
    for (arguments, status) in [
        (&["dump", segment.to_str().unwrap()][..], 0),
        (&["status", "--watch", uri], 0),
        (&["status", uri], 1),
    ] {
        let mut command = bare_command();
        command.args(arguments).stdout(std::io::pipe().unwrap().1);
        assert_eq!(command.output().unwrap().status.code(), Some(status), "{arguments:?}");
    }
}
