use std::ffi::OsStr;
use std::fs;
use std::io::{BufRead, BufReader, Lines};
use std::path::{Path, PathBuf};
use std::process::{Child, ChildStdout, Command, Stdio};

use rustix::process::{Pid, Signal, kill_process};
use serde_json::Value;
use tempfile::TempDir;

use super::support::bare_command;
use super::support::directories::{golden, unpack};

/// A tool that runs until it is stopped; killed when dropped.
pub struct LiveTool {
    child: Child,
    lines: Option<Lines<BufReader<ChildStdout>>>,
}

impl LiveTool {
    pub fn start<'a>(arguments: impl IntoIterator<Item = &'a str>) -> Self {
        let mut command: Command = bare_command();
        command.args(arguments).stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
        let mut child = command.spawn().unwrap();
        let lines = BufReader::new(child.stdout.take().unwrap()).lines();
        Self { child, lines: Some(lines) }
    }

    /// The next line; waits for it.
    pub fn next(&mut self) -> Value {
        let line = self.lines.as_mut().unwrap().next().expect("it ended").unwrap();
        serde_json::from_str(&line).unwrap()
    }

    /// Closes its output, as `head` does.
    pub fn close_output(&mut self) {
        self.lines = None;
    }

    /// The next line on standard error; waits for it.
    pub fn next_output(&mut self) -> String {
        let mut stderr = self.child.stderr.take().unwrap();
        let mut line = Vec::new();
        let mut byte = [0];
        while !line.ends_with(b"\n") {
            std::io::Read::read_exact(&mut stderr, &mut byte).unwrap();
            line.push(byte[0]);
        }
        self.child.stderr = Some(stderr);
        String::from_utf8(line).unwrap()
    }

    /// Discards the rest of the output, and then acts like [`Self::end`].
    pub fn drain(mut self) -> (Option<i32>, String) {
        self.lines.take().unwrap().for_each(drop);
        self.end()
    }

    /// Waits for the end. Returns the exit status and the standard error.
    pub fn end(mut self) -> (Option<i32>, String) {
        let mut printed = String::new();
        let mut stderr = self.child.stderr.take().unwrap();
        std::io::Read::read_to_string(&mut stderr, &mut printed).unwrap();
        (self.child.wait().unwrap().code(), printed)
    }

    /// The peak of its resident memory so far, in KiB.
    pub fn peak_resident_kib(&self) -> u64 {
        let status = fs::read_to_string(format!("/proc/{}/status", self.child.id())).unwrap();
        let line = status.lines().find_map(|line| line.strip_prefix("VmHWM:")).unwrap();
        line.trim_end_matches("kB").trim().parse().unwrap()
    }

    pub fn signal(&self, signal: Signal) {
        kill_process(Pid::from_child(&self.child), signal).unwrap();
    }
}

impl Drop for LiveTool {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

/// The exit status and output of a tool.
#[derive(Debug)]
pub struct Ran {
    pub status: i32,
    pub out: String,
    pub err: String,
}

/// Runs a tool to its end.
pub fn tool<A: AsRef<OsStr>>(arguments: impl IntoIterator<Item = A>) -> Ran {
    let mut command = bare_command();
    command.args(arguments);
    run(command)
}

pub fn run(mut command: Command) -> Ran {
    let output = command.output().unwrap();
    let text = |bytes: Vec<u8>| String::from_utf8(bytes).unwrap();
    Ran {
        status: output.status.code().unwrap(),
        out: text(output.stdout),
        err: text(output.stderr),
    }
}

impl Ran {
    pub fn json(&self) -> Value {
        serde_json::from_str(&self.out).unwrap_or_else(|error| panic!("{error}: {self:?}"))
    }

    pub fn json_lines(&self) -> Vec<Value> {
        self.out.lines().map(|line| serde_json::from_str(line).unwrap()).collect()
    }

    /// The codes of the findings of `verify --json`, notes left out.
    pub fn codes(&self) -> Vec<String> {
        let json = self.json();
        let journals = json["journals"].as_array().unwrap();
        let findings = journals.iter().flat_map(|journal| journal["findings"].as_array().unwrap());
        let severe = findings.filter(|finding| finding["severity"] != "note");
        severe.map(|finding| finding["code"].as_str().unwrap().to_owned()).collect()
    }
}

/// A copy of a directory that Hadoop's JournalNode wrote, which a test may corrupt.
pub struct GoldenCopy {
    directory: TempDir,
}

impl GoldenCopy {
    pub fn of(name: &str) -> Self {
        let directory = TempDir::new_in("/dev/shm").or_else(|_| TempDir::new()).unwrap();
        unpack(&golden(name), &directory.path().join("journal"));
        // The file contains a stale PID. Only a lock on the file would be meaningful.
        let _ = fs::remove_file(directory.path().join("journal/in_use.lock"));
        Self { directory }
    }

    /// The edits directory.
    pub fn edits(&self) -> &Path {
        self.directory.path()
    }

    pub fn root(&self) -> PathBuf {
        self.directory.path().join("journal")
    }

    /// A file of `current`.
    pub fn file(&self, name: &str) -> PathBuf {
        self.root().join("current").join(name)
    }

    /// Changes a file of `current`.
    pub fn change(&self, name: &str, change: impl FnOnce(&mut Vec<u8>)) {
        let mut content = fs::read(self.file(name)).unwrap();
        change(&mut content);
        fs::write(self.file(name), content).unwrap();
    }

    /// Everything in it: names and contents.
    pub fn snapshot(&self) -> Vec<(PathBuf, Vec<u8>)> {
        let mut files = Vec::new();
        collect(self.directory.path(), &mut files);
        files.sort();
        files
    }
}

fn collect(directory: &Path, files: &mut Vec<(PathBuf, Vec<u8>)>) {
    for entry in fs::read_dir(directory).unwrap().map(Result::unwrap) {
        if entry.file_type().unwrap().is_dir() {
            collect(&entry.path(), files);
            files.push((entry.path(), Vec::new()));
        } else {
            files.push((entry.path(), fs::read(entry.path()).unwrap()));
        }
    }
}
