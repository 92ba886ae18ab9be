//! `journalnode verify`: checks all files in a journal's directory. It is read-only and does not
//! contact other nodes.

mod journal;
mod journal_dir;
mod problem;
mod progress_reader;
mod segment;

use std::io::{self, BufWriter, Write};
use std::path::{Path, PathBuf};

use clap::Args;
use hadoop_process::tools::ToolExit;
use hadoop_process::tools::terminal::{OutputStyle, Tone, line, printable};
use journalnode_log::storage::disk::{Disk, DiskError, EntryKind, RealDisk};
use journalnode_log::storage::lock::holder;
use journalnode_log::types::TxId;
use problem::or_none;
use serde_json::{Value, json};

pub use hadoop_process::tools::progress::Progress;
pub use journal::{JournalFacts, check_journal};
pub use journal_dir::{JournalReport, verify_journal};
pub use problem::{Finding, Problem, Severity};
pub use segment::{SegmentFacts, check_segment};

/// The subdirectories whose presence identifies a journal directory, whatever the journal's state.
const MARKS: [&str; 4] = ["current", "previous", "previous.tmp", "removed.tmp"];

/// Check every segment, checksum and metadata file of a journal.
///
/// This tool is read-only and is safe to run while the JournalNode is running.
///
/// Exit status: 0 if no problem was found, 1 if a problem was found, 2 if a file could not be read.
#[derive(Clone, Debug, Args)]
#[command(after_help = "\
Examples:
  journalnode verify /var/hadoop/journal
  journalnode verify --json /var/hadoop/journal/nsd1907")]
pub struct VerifyArgs {
    /// A journal directory, or an edits directory that contains journals.
    directory: PathBuf,
    /// Print one JSON object instead of text.
    #[arg(long)]
    json: bool,
}

/// Checks the journals and prints to standard output.
pub fn run(options: &VerifyArgs) -> ToolExit {
    let journals = match journals(&options.directory) {
        Ok(journals) if journals.is_empty() => {
            let directory = options.directory.display();
            let why = format_args!(
                "there is no journal in {directory}: no `current` directory was found"
            );
            return ToolExit::failed("journalnode", why);
        }
        Ok(journals) => journals,
        Err(error) => return ToolExit::failed("journalnode", error),
    };
    let progress = Progress::on_terminal();
    let verify = |root: &PathBuf| verify_journal(root, holder(root), &progress);
    let reports: Vec<_> = journals.iter().map(verify).collect();
    progress.clear();
    let mut out = BufWriter::new(io::stdout().lock());
    let printed = if options.json {
        writeln!(out, "{}", to_json(&reports))
    } else {
        print(&mut out, &reports, OutputStyle::of_stdout())
    };
    exit(&reports).after_output("journalnode", printed.and_then(|()| out.flush()))
}

/// Returns `directory` itself if it is a journal directory, and otherwise the journal directories
/// that it contains.
pub(super) fn journals(directory: &Path) -> Result<Vec<PathBuf>, DiskError> {
    let entries = RealDisk.read_dir(directory)?;
    if entries.iter().any(|entry| MARKS.contains(&entry.name.as_str())) {
        return Ok(vec![directory.to_owned()]);
    }
    let mut found = Vec::new();
    for entry in entries {
        let path = directory.join(&entry.name);
        let is_directory = RealDisk.kind(&path)? == Some(EntryKind::Directory);
        if is_directory && MARKS.iter().any(|mark| path.join(mark).exists()) {
            found.push(path);
        }
    }
    found.sort();
    Ok(found)
}

/// Returns the exit status for these reports.
fn exit(reports: &[JournalReport]) -> ToolExit {
    let worst = reports.iter().flat_map(|report| &report.findings).map(|f| f.severity).max();
    match worst {
        None | Some(Severity::Note) => ToolExit::Clean,
        Some(Severity::Attention | Severity::Damage) => ToolExit::Found,
        Some(Severity::Unreadable) => ToolExit::Failed,
    }
}

/// Prints the reports as text.
fn print(out: &mut impl Write, reports: &[JournalReport], style: OutputStyle) -> io::Result<()> {
    for report in reports {
        head(out, report)?;
        report.findings.iter().try_for_each(|finding| write_finding(out, finding, style))?;
        writeln!(out)?;
    }
    let count = |severity| {
        let all = reports.iter().flat_map(|report| &report.findings);
        all.filter(|finding| finding.severity == severity).count()
    };
    let (verdict, tone) = match exit(reports) {
        ToolExit::Clean => ("clean", Tone::Good),
        ToolExit::Found => ("not clean", Tone::Bad),
        ToolExit::Failed => ("some files could not be read", Tone::Bad),
    };
    let verdict = style.paint(Some(tone), verdict);
    let (damage, attention) = (count(Severity::Damage), count(Severity::Attention));
    let (unreadable, notes) = (count(Severity::Unreadable), count(Severity::Note));
    writeln!(
        out,
        "{verdict}: {damage} damage, {attention} attention, {unreadable} unreadable, {notes} notes"
    )
}

fn head(out: &mut impl Write, report: &JournalReport) -> io::Result<()> {
    let facts = &report.facts;
    write!(out, "{}", line(report.directory.display()))?;
    writeln!(
        out,
        "  segments: {}, operations: {}, transactions {} to {}, committed {}",
        facts.segments.len(),
        operations(report),
        or_none(facts.first()),
        or_none(facts.last()),
        or_none(facts.committed),
    )?;
    let layout = or_none(facts.layout_version);
    let (promised, writer) = (facts.promised_epoch, facts.writer_epoch);
    writeln!(out, "  promised epoch {promised}, writer epoch {writer}, layout version {layout}")
}

fn write_finding(out: &mut impl Write, finding: &Finding, style: OutputStyle) -> io::Result<()> {
    let Finding { path, problem, severity } = finding;
    let path = if path.is_empty() { "." } else { path };
    let tone = match severity {
        Severity::Note => None,
        Severity::Attention => Some(Tone::Warning),
        Severity::Damage | Severity::Unreadable => Some(Tone::Bad),
    };
    let severity = style.paint(tone, &severity.to_string());
    let text = format!("{path}: {problem} [{}]", problem.code());
    writeln!(out, "  {severity}: {}", printable(&text))?;
    writeln!(out, "      to do: {}", problem.advice())
}

fn operations(report: &JournalReport) -> u64 {
    report.facts.segments.iter().map(|segment| segment.operations).sum()
}

/// Returns the reports as JSON.
fn to_json(reports: &[JournalReport]) -> Value {
    let journals: Vec<Value> = reports.iter().map(journal_json).collect();
    json!({ "clean": exit(reports) == ToolExit::Clean, "journals": journals })
}

fn journal_json(report: &JournalReport) -> Value {
    let facts = &report.facts;
    let txid = |txid: Option<TxId>| txid.map(|txid| txid.0);
    let findings: Vec<Value> = report.findings.iter().map(finding_json).collect();
    json!({
        "directory": report.directory.display().to_string(),
        "in_use_by": report.holder,
        "layout_version": facts.layout_version.map(|version| version.0),
        "promised_epoch": facts.promised_epoch.0,
        "writer_epoch": facts.writer_epoch.0,
        "committed_txid": txid(facts.committed),
        "first_txid": txid(facts.first()),
        "last_txid": txid(facts.last()),
        "segments": facts.segments.len(),
        "operations": operations(report),
        "findings": findings,
    })
}

fn finding_json(finding: &Finding) -> Value {
    json!({
        "severity": finding.severity.to_string(),
        "code": finding.problem.code(),
        "path": finding.path,
        "text": finding.problem.to_string(),
        "to_do": finding.problem.advice(),
    })
}
