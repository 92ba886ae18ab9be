use std::collections::HashSet;
use std::fs;
use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::time::Duration;

use anyhow::{Context, Result, bail};

use super::{Checker, Violation};
use crate::hadoop::HdfsClient;
use crate::process::wait_until;

const ID: &str = "chaos";

const CLIENTS: &str = "3";

/// Much longer than a client takes to give up on an operation and try the next.
const PROGRESS_TIMEOUT: Duration = Duration::from_secs(180);

/// Clients that write continuously through the nameservice, and their history. They work in shifts.
/// Each shift has its own folder, so that it can be checked or removed separately.
#[derive(Debug)]
pub struct Clients {
    client: Rc<HdfsClient>,
    root: PathBuf,
    shift: usize,
}

impl Clients {
    /// The folder of all their paths.
    pub const FOLDER: &str = "/chaos";
    /// Their nameservice.
    pub const URI: &str = "hdfs://nsd1907";

    /// Starts the clients. Their history is written to `root/history`.
    pub fn start(client: Rc<HdfsClient>, root: &Path) -> Result<Self> {
        let clients = Self { client, root: root.to_owned(), shift: 1 };
        let history = clients.file("history");
        clients.client.call(&["history-start", ID, Self::URI, Self::FOLDER, &history, CLIENTS])?;
        Ok(clients)
    }

    /// Returns the run's folder.
    pub fn root(&self) -> &Path {
        &self.root
    }

    /// Waits until that many more operations were acknowledged.
    pub fn await_more(&self, more: u64) -> Result<()> {
        let goal = self.acknowledged()? + more;
        wait_until(&format!("{goal} acknowledged operations"), PROGRESS_TIMEOUT, || {
            Ok((self.acknowledged()? >= goal).then_some(()))
        })
    }

    /// Returns the number of operations acknowledged so far.
    pub fn acknowledged(&self) -> Result<u64> {
        Ok(self.client.call(&["history-acknowledged", ID])?.parse()?)
    }

    /// Returns the number of the shift, from 1 on.
    pub fn shift(&self) -> usize {
        self.shift
    }

    /// Begins the next shift. Operations in flight still count for the previous shift.
    pub fn next_shift(&mut self) -> Result<()> {
        self.client.call(&["history-shift", ID])?;
        self.shift += 1;
        Ok(())
    }

    /// Stops the clients after their current operations.
    pub fn stop(&self) -> Result<()> {
        self.client.call(&["history-stop", ID]).map(drop)
    }

    /// Returns their operations so far.
    pub fn history(&self) -> Result<Vec<Operation>> {
        Self::recorded(&self.root)
    }

    /// Returns the operations of the clients of a run.
    pub fn recorded(root: &Path) -> Result<Vec<Operation>> {
        Operation::history(&fs::read_to_string(root.join("history"))?)
    }

    /// Returns the operations of these shifts that were acknowledged and are not in the file
    /// system.
    pub fn vanished(&self, shifts: RangeInclusive<usize>) -> Result<Vec<Violation>> {
        let mut history = self.history()?;
        history.retain(|operation| shifts.contains(&operation.shift()));
        Ok(Checker::listing(&history, &self.held(shifts)?))
    }

    /// Returns the names from these shifts that currently exist in the file system.
    pub fn held(&self, shifts: RangeInclusive<usize>) -> Result<HashSet<String>> {
        let folders: Vec<String> = shifts.map(|shift| shift.to_string()).collect();
        let file = self.file("held");
        let mut words = vec!["list", Self::URI, Self::FOLDER, &file];
        words.extend(folders.iter().map(String::as_str));
        self.client.call(&words)?;
        Self::listed(&self.root)
    }

    /// Removes what a shift has written from the file system.
    pub fn remove(&self, shift: usize) -> Result<()> {
        let folder = format!("{}/{shift}", Self::FOLDER);
        self.client.dfs(&["-fs", Self::URI, "-rm", "-r", "-f", "-skipTrash", &folder]).map(drop)
    }

    /// Returns the names from the most recent listing of a run's file system.
    pub fn listed(root: &Path) -> Result<HashSet<String>> {
        Ok(fs::read_to_string(root.join("held"))?.lines().map(str::to_owned).collect())
    }

    fn file(&self, name: &str) -> String {
        self.root.join(name).display().to_string()
    }
}

/// The operation that a client requested. Its path is unique: no other operation uses it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum OperationKind {
    /// `mkdirs path`.
    Mkdir,
    /// `create path`, which must not exist, and close.
    Create,
    /// `mkdirs path.from`, and then `rename path.from path`.
    Rename,
}

/// The outcome as the client knows it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Answer {
    /// The operation succeeded.
    Acknowledged,
    /// The operation failed or got no response, so it may or may not have been applied.
    Unknown,
    /// It was refused because its effect already exists: an earlier attempt succeeded.
    DoneBefore,
}

/// One line of a client's history: `kind name from_ms to_ms answer [why]`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Operation {
    /// The kind of the operation.
    pub kind: OperationKind,
    /// The last parts of its path: the shift's folder and its own name.
    pub name: String,
    /// The time of the request, in milliseconds since the Unix epoch.
    pub from_ms: u64,
    /// When the client learned the outcome.
    pub to_ms: u64,
    /// The response that the client received.
    pub answer: Answer,
}

impl Operation {
    /// Returns the operations of a history. The last line may be half written.
    pub fn history(text: &str) -> Result<Vec<Self>> {
        let whole = text.rsplit_once('\n').map_or("", |(whole, _)| whole);
        whole.lines().map(|line| Self::parse(line).with_context(|| line.to_owned())).collect()
    }

    /// Returns the shift in which the operation was requested, or 0 if the shift is unknown.
    pub fn shift(&self) -> usize {
        let folder = self.name.split_once('/').map(|(folder, _)| folder);
        folder.and_then(|folder| folder.parse().ok()).unwrap_or_default()
    }

    fn parse(line: &str) -> Result<Self> {
        let mut words = line.split(' ');
        let mut word = || words.next().context("a field is missing in the client history");
        let kind = match word()? {
            "mkdir" => OperationKind::Mkdir,
            "create" => OperationKind::Create,
            "rename" => OperationKind::Rename,
            other => bail!("unexpected value in the client history: {other}"),
        };
        let name = word()?.to_owned();
        let (from_ms, to_ms) = (word()?.parse()?, word()?.parse()?);
        let answer = match word()? {
            "ok" => Answer::Acknowledged,
            "unknown" => Answer::Unknown,
            "before" => Answer::DoneBefore,
            other => bail!("unexpected value in the client history: {other}"),
        };
        Ok(Self { kind, name, from_ms, to_ms, answer })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn incomplete_last_line_is_ignored() {
        let text =
            "mkdir 7/t0-0000001 5 9 ok\nrename 7/t1-0000002 6 10 unknown java.io\ncreate 7/t0-";
        let history = Operation::history(text).unwrap();
        assert_eq!(history.len(), 2);
        assert_eq!(
            (history[0].kind, history[0].answer),
            (OperationKind::Mkdir, Answer::Acknowledged)
        );
        assert_eq!((history[1].from_ms, history[1].to_ms, history[1].shift()), (6, 10, 7));
        assert!(Operation::history("mkdir t0-0000001 5 9 perhaps\n").is_err());
    }
}
