//! `journalnode dump`: lists the operations in one edits file.

use std::ffi::OsStr;
use std::fmt;
use std::io::{self, BufWriter, Write};
use std::path::{Path, PathBuf};

use clap::Args;
use hadoop_process::plural::counted;
use hadoop_process::tools::progress::Progress;
use hadoop_process::tools::terminal::line;
use hadoop_process::tools::{ToolExit, report};
use journalnode_changes::{Change, Formatter};
use journalnode_log::editlog::{Damage, Record, Records, opcode_name};
use journalnode_log::storage::disk::{Disk, DiskError, DiskFile, OpenMode, RealDisk};
use journalnode_log::storage::layout;
use journalnode_log::types::TxId;
use rustix::fs::{FileType, fstat};
use serde_json::{Value, json};

/// List the operations in an edits file.
///
/// Exit status: 0 if the file is intact, 1 if it is damaged, 2 if it could not be read.
#[derive(Clone, Debug, Args)]
#[command(after_help = "\
Example:
  journalnode dump current/edits_0000000000000000001-0000000000000000003")]
pub struct DumpArgs {
    /// An edits file: edits_* or edits_inprogress_*
    file: PathBuf,
    /// Print one JSON object per line.
    #[arg(long)]
    json: bool,
    /// Continue after damage, at the position where Hadoop's reader would find the next operation.
    #[arg(long)]
    all: bool,
}

/// Prints the operations in the file to standard output.
pub fn run(options: &DumpArgs) -> ToolExit {
    let file = match RealDisk.open(&options.file, OpenMode::Read) {
        Ok(file) => file,
        Err(error) => return ToolExit::failed("journalnode", error),
    };
    let progress = if is_into_file() { Progress::on_terminal() } else { Progress::hidden() };
    progress.expect(file.len_bytes().unwrap_or(0));
    let out = BufWriter::with_capacity(128 << 10, io::stdout().lock());
    let (summary, formatter, line) = Default::default();
    let dump =
        Dump { options, out, progress: &progress, summary, formatter, latest_ms: None, line };
    let done = dump.run(file.as_ref());
    progress.clear();
    done.unwrap_or_else(|error| ToolExit::Clean.after_output("journalnode", Err(error)))
}

/// Whether standard output is a file. On a terminal or in a pager, the listing itself shows the
/// progress.
fn is_into_file() -> bool {
    let stat = fstat(io::stdout());
    stat.is_ok_and(|stat| FileType::from_raw_mode(stat.st_mode) == FileType::RegularFile)
}

struct Dump<'a, W: Write> {
    options: &'a DumpArgs,
    out: W,
    progress: &'a Progress,
    summary: Summary,
    formatter: Formatter,
    /// The last timestamp since the last damage.
    latest_ms: Option<u64>,
    line: Vec<u8>,
}

impl<W: Write> Dump<'_, W> {
    fn run(mut self, file: &(dyn DiskFile + 'static)) -> io::Result<ToolExit> {
        let mut records = match Records::open(file) {
            Ok(Ok(records)) => records,
            Ok(Err(fault)) => {
                self.report(format_args!("{}: {fault}", self.path().display()));
                return Ok(ToolExit::Found);
            }
            Err(error) => return Ok(self.failed(&error)),
        };
        self.begin(records.layout_version().0)?;
        loop {
            self.progress.reached(records.offset());
            match records.next_record() {
                Ok(Some(record @ Record::Op { offset, len_bytes, txid, .. })) => {
                    self.summary.note(&record);
                    match records.op_bytes(offset, len_bytes) {
                        Ok(op) => self.show_op(TxId(txid), offset, &op)?,
                        Err(error) => return self.out.flush().map(|()| self.failed(&error)),
                    }
                }
                Ok(Some(record)) if self.show(&record)? => {}
                Ok(_) => break,
                Err(error) => return self.out.flush().map(|()| self.failed(&error)),
            }
        }
        self.end()
    }

    fn path(&self) -> &Path {
        &self.options.file
    }

    /// Clears the progress line and prints a message.
    fn report(&self, text: impl fmt::Display) {
        self.progress.clear();
        report("journalnode", text);
    }

    fn failed(&self, error: &DiskError) -> ToolExit {
        self.report(error);
        ToolExit::Failed
    }

    fn begin(&mut self, layout_version: i32) -> io::Result<()> {
        if self.options.json {
            return Ok(());
        }
        let path = self.options.file.display();
        write!(self.out, "{}", line(format_args!("{path}: layout version {layout_version}")))?;
        writeln!(self.out, "{:>19} {:>12} {:>9}  checksum  operation", "txid", "offset", "length")
    }

    fn show_op(&mut self, txid: TxId, offset: u64, op: &[u8]) -> io::Result<()> {
        let Self { formatter, line, .. } = self;
        let change = Change::new(txid, op, &mut self.latest_ms);
        let length = op.len();
        line.clear();
        if self.options.json {
            formatter.open_json(line, &change);
            write!(line, ",\"offset\":{offset},\"length\":{length},\"checksum_ok\":true}}")?;
        } else {
            let name = name(op.first().copied().unwrap_or_default());
            write!(line, "{:>19} {offset:>12} {length:>9}  ok        {name}", txid.0)?;
            formatter.text_fields(line, &change);
        }
        line.push(b'\n');
        self.out.write_all(line)
    }

    /// Prints damage or the padding. Returns whether to continue.
    fn show(&mut self, record: &Record) -> io::Result<bool> {
        self.summary.note(record);
        self.latest_ms = None;
        if let Some(json) = json(record).filter(|_| self.options.json) {
            writeln!(self.out, "{json}")?;
        } else if let Record::Damage { offset, reason, resumes_at } = record {
            self.out.flush()?;
            let text = damage_text(*offset, reason, self.summary.last, *resumes_at);
            self.report(format_args!("{}: {text}", self.path().display()));
            if !self.options.all && resumes_at.is_some() {
                self.report(
                    "stopped at the first damaged operation; use --all to continue past it",
                );
            }
        }
        Ok(self.options.all || !matches!(record, Record::Damage { .. }))
    }

    fn end(mut self) -> io::Result<ToolExit> {
        if !self.options.json {
            writeln!(self.out, "{}", self.summary)?;
        }
        self.out.flush()?;
        if self.summary.damaged > 0 {
            return Ok(ToolExit::Found);
        }
        // A file that was cut between two operations has no damaged range.
        let named = self.path().file_name().and_then(OsStr::to_str).and_then(layout::segment);
        let Some(last) = named.and_then(|segment| segment.last) else { return Ok(ToolExit::Clean) };
        if self.summary.last >= Some(last.0) {
            return Ok(ToolExit::Clean);
        }
        let path = self.path().display();
        self.report(format_args!(
            "{path}: the file ends before transaction {last}, which its name specifies"
        ));
        Ok(ToolExit::Found)
    }
}

/// Returns Hadoop's name for an opcode, or the number if the opcode is unknown.
fn name(opcode: u8) -> String {
    opcode_name(opcode).map_or_else(|| format!("opcode {opcode}"), str::to_owned)
}

/// Formats a damaged range as a line of text.
fn damage_text(
    offset: u64,
    reason: &Damage,
    after: Option<i64>,
    resumes_at: Option<u64>,
) -> String {
    let after = after.map_or_else(
        || "before the first transaction".to_owned(),
        |t| format!("after transaction {t}"),
    );
    let next = resumes_at.map_or_else(
        || "no valid operation follows".to_owned(),
        |at| format!("the next operation is at byte {at}"),
    );
    format!("invalid operation at byte {offset}, {after}: {reason}; {next}")
}

/// Formats damage or the padding as a line of JSON.
fn json(record: &Record) -> Option<Value> {
    Some(match record {
        Record::Op { .. } => return None,
        Record::Damage { offset, resumes_at, reason } => json!({
            "damage": reason.to_string(),
            "offset": offset,
            "resumes_at": resumes_at,
            "checksum_ok": false,
        }),
        Record::Padding { offset, len_bytes, stray } => json!({
            "end": true,
            "offset": offset,
            "padding": len_bytes,
            "stray_byte_at": stray,
        }),
    })
}

/// The totals for an edits file.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct Summary {
    operations: u64,
    damaged: u64,
    first: Option<i64>,
    last: Option<i64>,
    padding_bytes: u64,
}

impl Summary {
    fn note(&mut self, record: &Record) {
        match record {
            Record::Op { txid, .. } => {
                self.operations += 1;
                self.first = self.first.or(Some(*txid));
                self.last = Some(*txid);
            }
            Record::Damage { .. } => self.damaged += 1,
            Record::Padding { len_bytes, .. } => self.padding_bytes = *len_bytes,
        }
    }
}

impl fmt::Display for Summary {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { operations, damaged, padding_bytes, .. } = self;
        write!(f, "operations: {operations}")?;
        if let (Some(first), Some(last)) = (self.first, self.last) {
            write!(f, ", transactions {first} to {last}")?;
        }
        write!(f, "; damaged ranges: {damaged}; {} of padding", counted(padding_bytes, "byte"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn damage_is_reported_with_the_surrounding_operations() {
        let text = damage_text(50, &Damage::Checksum, Some(7), Some(90));
        assert_eq!(
            text,
            "invalid operation at byte 50, after transaction 7: the checksum does not match; the next \
             operation is at byte 90"
        );
        let text = damage_text(8, &Damage::CutOff, None, None);
        assert!(
            text.contains("before the first transaction")
                && text.contains("no valid operation follows"),
            "{text}"
        );
    }
}
