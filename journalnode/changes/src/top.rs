//! `--top`: counts the selected operations.

use std::cmp::Reverse;

use clap::ValueEnum;
use foldhash::HashMap;
use itertools::Itertools;
use journalnode_log::editlog::{Operation, Text};

use crate::change::Change;
use crate::format::{json_string, uuid, word};
use crate::operations::short_name;
use crate::subtrees::Subtrees;

/// The number of rows in the text output.
const ROWS: usize = 20;

/// What the operations are grouped by.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum Grouping {
    /// The name of the operation.
    Operation,
    /// The subtree that contains the operation's path.
    Directory,
    /// The owner that the operation records.
    Owner,
    /// The RPC client ID, or else the client's name.
    Client,
}

/// The counts of a search.
pub(crate) struct Top {
    grouping: Grouping,
    by_opcode: Vec<u64>,
    by_name: HashMap<Vec<u8>, u64>,
    by_client_id: HashMap<[u8; 16], Row>,
    subtrees: Subtrees,
    /// The number of operations that lack the field.
    others: u64,
}

#[derive(Default)]
struct Row {
    count: u64,
    /// The name and the host that were logged together with an RPC client ID. A value is empty if
    /// the ID has several, as the ID of a Router or of a JVM with several file systems has.
    client: Option<[Vec<u8>; 2]>,
}

impl Row {
    fn add_client(&mut self, logged: [Text<'_>; 2]) {
        let known = self.client.get_or_insert_with(|| logged.map(|text| text.0.to_vec()));
        let differing = known.iter_mut().zip(logged).filter(|(known, text)| **known != text.0);
        differing.for_each(|(known, _)| known.clear());
    }

    fn client(&self) -> impl Iterator<Item = (&str, Text<'_>)> {
        let values = self.client.iter().flatten().map(|value| Text(value));
        ["client_name", "client_host"].into_iter().zip(values).filter(|(_, it)| !it.0.is_empty())
    }
}

impl Top {
    pub(crate) fn new(grouping: Grouping) -> Self {
        let (by_name, by_client_id, subtrees) = Default::default();
        Self { grouping, by_opcode: vec![0; 256], by_name, by_client_id, subtrees, others: 0 }
    }

    #[inline]
    pub(crate) fn add(&mut self, change: &Change<'_>) {
        let Operation { path, owner, client_name, client_host, rpc_client_id, .. } =
            change.operation;
        let name = match (self.grouping, rpc_client_id) {
            (Grouping::Operation, _) => return self.by_opcode[usize::from(change.opcode())] += 1,
            (Grouping::Directory, _) if let Some(Text(path)) = path => {
                return self.subtrees.add(path);
            }
            (Grouping::Directory, _) => None,
            (Grouping::Owner, _) => owner,
            (Grouping::Client, None) => client_name,
            (Grouping::Client, Some(id)) => {
                let row = self.by_client_id.entry(*id).or_default();
                row.count += 1;
                if let (Some(name), Some(host)) = (client_name, client_host) {
                    row.add_client([name, host]);
                }
                return;
            }
        };
        let Some(Text(name)) = name else { return self.others += 1 };
        match self.by_name.get_mut(name) {
            Some(count) => *count += 1,
            None => drop(self.by_name.insert(name.to_vec(), 1)),
        }
    }

    /// Returns the rows, the highest count first.
    fn rows(&mut self) -> Vec<(Vec<u8>, Row)> {
        for (opcode, count) in (0..=u8::MAX).zip(&self.by_opcode).filter(|(_, count)| **count > 0) {
            *self.by_name.entry(short_name(opcode).into()).or_default() += count;
        }
        let named = self.by_name.drain().chain(self.subtrees.rows());
        let named = named.map(|(name, count)| (name, Row { count, client: None }));
        let clients = self.by_client_id.drain().map(|(id, row)| (uuid(&id).to_vec(), row));
        let mut rows = named.chain(clients).collect_vec();
        rows.sort_unstable_by(|a, b| (Reverse(a.1.count), &a.0).cmp(&(Reverse(b.1.count), &b.0)));
        rows
    }

    fn key(&self) -> String {
        format!("{:?}", self.grouping).to_lowercase()
    }

    /// Appends one JSON line for each group.
    pub(crate) fn json(mut self, out: &mut Vec<u8>) {
        let key = self.key();
        for (name, row) in self.rows() {
            out.extend(format!("{{\"count\":{},\"{key}\":", row.count).bytes());
            json_string(out, Text(&name));
            for (key, value) in row.client() {
                out.extend(format!(",\"{key}\":").bytes());
                json_string(out, value);
            }
            out.extend_from_slice(b"}\n");
        }
        if self.others > 0 {
            out.extend(format!("{{\"count\":{},\"{key}\":null}}\n", self.others).bytes());
        }
    }

    /// Appends a table of the largest groups.
    pub(crate) fn text(mut self, out: &mut Vec<u8>) {
        let key = self.key();
        let rows = self.rows();
        let sum = |rows: &[(Vec<u8>, Row)]| rows.iter().map(|(_, row)| row.count).sum::<u64>();
        let total = (sum(&rows) + self.others) as f64;
        let counted = |count: u64| format!("{count:>12} {:>6.1}%  ", 100.0 * count as f64 / total);
        out.extend(format!("{:>12} {:>7}  {key}\n", "operations", "share").bytes());
        let (shown, rest) = rows.split_at(rows.len().min(ROWS));
        for (name, row) in shown {
            out.extend(counted(row.count).bytes());
            word(out, Text(name));
            for (_, text) in row.client() {
                out.push(b' ');
                word(out, text);
            }
            out.push(b'\n');
        }
        if !rest.is_empty() {
            let line = format!("({} more, which --json lists)\n", rest.len());
            out.extend((counted(sum(rest)) + &line).bytes());
        }
        if self.others > 0 {
            out.extend(format!("{}(no {key} is logged)\n", counted(self.others)).bytes());
        }
    }
}
