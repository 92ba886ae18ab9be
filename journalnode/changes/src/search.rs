//! Turns the events of the reader into output, messages and an exit status.

use std::io::{self, Write, stdout};
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use hadoop_process::plural::counted;
use hadoop_process::tools::progress::Progress;
use hadoop_process::tools::time::utc;
use hadoop_process::tools::{ToolExit, report};
use journalnode_backup::reader::{Bookmark, Diverged, Edits, Event, Gap};
use journalnode_log::editlog::Operation;
use journalnode_log::editlog::opcodes::DELETE;
use journalnode_log::types::TxId;

use crate::change::{Change, Time};
use crate::cursor::{Cursor, has_incomplete_line};
use crate::format::Formatter;
use crate::held::HeldOperations;
use crate::period::Period;
use crate::selection::Selection;
use crate::top::Top;

/// A shorter search shows no progress line.
const PROGRESS_DELAY: Duration = Duration::from_secs(1);

/// The amount of output after which held operations are written.
const FLUSH_BYTES: usize = 256 << 10;

/// A search, with the destination of its results.
pub(crate) struct Search {
    selection: Selection,
    period: Period,
    /// The last timestamp that was read, even before a gap.
    earlier_ms: Option<u64>,
    /// The operations since that timestamp, unless that timestamp already puts them in the period.
    held: HeldOperations,
    /// Whether the period has begun. A cursor takes the place of `--since` in the next run, so the
    /// cursor must not be saved earlier.
    has_begun: bool,
    top: Option<Top>,
    cursor: Option<Cursor>,
    is_json: bool,
    formatter: Formatter,
    buffer: Vec<u8>,
    /// The position up to which the output has been flushed. No held operation precedes it.
    position: Option<Bookmark>,
    /// The position up to which the edits have been received.
    received: Option<Bookmark>,
    totals: Totals,
    progress: Progress,
    begun: Instant,
    exit: ToolExit,
}

#[derive(Default)]
struct Totals {
    expected: u64,
    /// The first and the last transaction that were read.
    txids: Option<(TxId, TxId)>,
    first_ms: Option<u64>,
    last_ms: Option<u64>,
    selected: u64,
    /// The selected operations that may have occurred before `--since`.
    possibly_early: u64,
    /// The operations that a filter has excluded without knowing their fields or paths.
    uncompared: u64,
    has_deletion: bool,
}

impl Search {
    pub(crate) fn new(
        selection: Selection,
        period: Period,
        top: Option<Top>,
        cursor: Option<Cursor>,
        is_json: bool,
    ) -> Self {
        Self {
            selection,
            period,
            earlier_ms: None,
            held: HeldOperations::default(),
            has_begun: period.since_ms.is_none(),
            top,
            cursor,
            is_json,
            formatter: Formatter::default(),
            buffer: Vec::new(),
            position: None,
            received: None,
            totals: Totals::default(),
            progress: Progress::on_terminal(),
            begun: Instant::now(),
            exit: ToolExit::Clean,
        }
    }

    pub(crate) fn run(mut self, events: impl Iterator<Item = Result<Event>>) -> Result<ToolExit> {
        let is_closed_pipe = |error: &io::Error| error.kind() == io::ErrorKind::BrokenPipe;
        match self.print(events) {
            Err(error) if !error.downcast_ref().is_some_and(is_closed_pipe) => Err(error),
            _ => Ok(self.exit),
        }
    }

    fn print(&mut self, events: impl Iterator<Item = Result<Event>>) -> Result<()> {
        if self.cursor.is_some() && has_incomplete_line() {
            self.buffer.push(b'\n');
        }
        let read = self.receive(events);
        self.progress.clear();
        if read.is_ok() && self.has_begun {
            self.catch_up()?;
        }
        self.save()?;
        match read {
            Err(error) if error.is::<Diverged>() => self.report_divergence(&error),
            read => read?,
        }
        match self.top.take() {
            Some(top) if self.is_json => top.json(&mut self.buffer),
            Some(top) => top.text(&mut self.buffer),
            None => {}
        }
        self.flush()?;
        self.totals.notes().iter().for_each(|note| report("journalnode", note));
        Ok(())
    }

    fn receive(&mut self, events: impl Iterator<Item = Result<Event>>) -> Result<()> {
        for event in events {
            match event? {
                Event::Started(position, expected) => {
                    self.position = Some(position);
                    self.totals.expected = expected;
                    self.save()?;
                }
                Event::Edits(edits) => {
                    self.select(&edits)?;
                    self.flush()?;
                    self.advance(&edits)?;
                }
                Event::Gap(gap) => {
                    self.report(&gap);
                    self.exit = ToolExit::Found;
                    if self.stops_at(&gap) {
                        return Ok(());
                    }
                }
                Event::Note(text) => self.report(text),
                Event::Retrying(why) => self.report(format_args!("{why}; retrying")),
                Event::Idle => {
                    self.has_begun = true;
                    self.catch_up()?;
                    self.totals.expected = 0;
                    self.progress.clear();
                    self.save()?;
                }
            }
        }
        Ok(())
    }

    fn select(&mut self, edits: &Edits) -> Result<()> {
        self.earlier_ms = edits.earlier_ms.or(self.earlier_ms);
        let mut latest_ms = edits.earlier_ms;
        let mut change = Change::default();
        for (txid, bytes) in edits.batch.ops() {
            change.replace(txid, bytes, &mut latest_ms);
            if let Time::Own(at_ms) = change.time {
                if !self.held.is_empty() {
                    self.release(Some(at_ms))?;
                }
                self.earlier_ms = Some(at_ms);
                if self.period.contains(at_ms) {
                    self.has_begun = true;
                    self.add(&change);
                }
            } else if self.period.includes_all_after(self.earlier_ms) {
                self.add(&change);
            } else if self.selection.selects(&change) || self.selection.may_miss(&change) {
                self.held.push(txid, latest_ms, bytes)?;
            }
        }
        Ok(())
    }

    /// Completes the output for the received edits, without waiting for another timestamp.
    fn catch_up(&mut self) -> Result<()> {
        self.release(None)?;
        self.flush()?;
        self.position = self.received.or(self.position);
        Ok(())
    }

    /// Prints or drops the held operations. `later_ms` is the next timestamp, if there is one.
    fn release(&mut self, later_ms: Option<u64>) -> Result<()> {
        if !self.period.overlaps(self.earlier_ms, later_ms) {
            self.held.clear();
            return Ok(());
        }
        self.has_begun = true;
        std::mem::take(&mut self.held).replay(|change| {
            self.add(change);
            if self.buffer.len() >= FLUSH_BYTES { self.flush() } else { Ok(()) }
        })
    }

    /// Adds an operation of the period to the result, if the operation passes the other filters.
    #[inline(always)]
    fn add(&mut self, change: &Change<'_>) {
        let Self { selection, period, top, formatter, buffer, totals, .. } = self;
        if !selection.selects(change) {
            totals.uncompared += u64::from(selection.may_miss(change));
            return;
        }
        totals.selected += 1;
        totals.possibly_early += u64::from(period.may_precede(change.time));
        if let Some(top) = top {
            top.add(change);
        } else if self.is_json {
            formatter.json_line(buffer, change);
        } else {
            totals.has_deletion |= change.opcode() == DELETE;
            formatter.text_line(buffer, change);
        }
    }

    fn advance(&mut self, Edits { batch, end, .. }: &Edits) -> Result<()> {
        let totals = &mut self.totals;
        let first = totals.txids.map_or(batch.first(), |(first, _)| first);
        totals.txids = Some((first, batch.last()));
        let first_time = || batch.ops().find_map(|(_, op)| Operation::of(op).at_ms);
        totals.first_ms = totals.first_ms.or_else(first_time);
        totals.last_ms = end.time_ms().or(totals.last_ms);
        let done = batch.last().0.abs_diff(first.0);
        if done < totals.expected && self.begun.elapsed() > PROGRESS_DELAY {
            self.progress.counted(done as usize, totals.expected as usize, "transactions");
        }
        self.received = Some(*end);
        if self.held.is_empty() {
            self.position = self.received;
        }
        if self.cursor.as_ref().is_some_and(Cursor::is_due) { self.save() } else { Ok(()) }
    }

    fn flush(&mut self) -> Result<()> {
        if !self.buffer.is_empty() {
            self.progress.clear();
            stdout().write_all(&self.buffer).context("cannot write the output")?;
            self.buffer.clear();
        }
        Ok(())
    }

    fn save(&mut self) -> Result<()> {
        let position = self.position.filter(|_| self.has_begun);
        self.cursor.as_mut().zip(position).map_or(Ok(()), |(cursor, at)| cursor.save(at))
    }

    /// A cursor never moves over a gap, so that its user decides what to do.
    fn stops_at(&self, gap: &Gap) -> bool {
        let (Some(cursor), Gap::Missing(..) | Gap::Damaged(..)) = (&self.cursor, gap) else {
            return false;
        };
        let later = match gap {
            Gap::Missing(_, last) => last.next().to_string(),
            _ => "TXID".to_owned(),
        };
        self.report(format_args!(
            "stopped before the gap. To read the missing edits, run this command with --from and \
             the archive instead of --follow. To skip them, delete {} and add --txid {later}-",
            cursor.path.display()
        ));
        true
    }

    fn report_divergence(&mut self, error: &anyhow::Error) {
        self.exit = ToolExit::Found;
        let advice = self.cursor.as_ref().map_or(String::new(), |cursor| {
            format!(". To follow the new history, delete {}", cursor.path.display())
        });
        self.report(format_args!("{error}{advice}"));
    }

    fn report(&self, text: impl std::fmt::Display) {
        self.progress.clear();
        report("journalnode", text);
    }
}

impl Totals {
    fn notes(&self) -> Vec<String> {
        let Some((first, last)) = self.txids else {
            return vec!["the range contains no transactions".to_owned()];
        };
        let times = self.first_ms.zip(self.last_ms);
        let times = times.map_or(String::new(), |(a, b)| format!(" ({} to {})", utc(a), utc(b)));
        let found = counted(self.selected, "operation");
        let mut notes = Vec::new();
        if self.possibly_early > 0 {
            notes.push(format!(
                "{} without a timestamp may have occurred before --since",
                counted(self.possibly_early, "operation")
            ));
        }
        if self.uncompared > 0 {
            notes.push(format!(
                "{} could not be compared with the filters, because the fields are unknown or a \
                 path is given by inode ID. To list them, search with --op unknown, and for the \
                 path /.reserved/.inodes",
                counted(self.uncompared, "operation")
            ));
        }
        if self.has_deletion {
            notes.push(
                "the edit log does not record who has deleted a path; pass its rpc_client_id to \
                 --client, which may show the client's host and the owner of its files. Only an \
                 audit log has the user, and Hadoop 2.7 writes none by default"
                    .to_owned(),
            );
        }
        notes.push(format!("found {found} in transactions {first} to {last}{times}"));
        notes
    }
}
