//! Tables that tools print.

use std::iter::repeat_n;

use textwrap::core::display_width;
use textwrap::{Options, WordSplitter, wrap};

use super::terminal::{OutputStyle, Tone, printable};

/// The number of spaces between two columns.
const GAP: usize = 2;

/// The width that a last column of sentences keeps beside the other columns.
const ROOM_FOR_TEXT: usize = 32;

/// The width below which no other column is wrapped.
const MIN_WIDTH: usize = 16;

/// A cell of a table.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Cell {
    text: String,
    tone: Option<Tone>,
}

impl<T: Into<String>> From<T> for Cell {
    fn from(text: T) -> Self {
        Self { text: text.into(), tone: None }
    }
}

impl Cell {
    /// Creates a cell for a state. The tone is `None` if the state is neither good nor bad.
    pub fn state(text: impl Into<String>, tone: impl Into<Option<Tone>>) -> Self {
        Self { text: text.into(), tone: tone.into() }
    }
}

/// Aligns rows in columns, and truncates nothing. If the terminal is too narrow, long cells are
/// wrapped. Short columns that do not fit continue in another table, which repeats the first column.
pub fn render<const N: usize>(
    indent: usize,
    head: [&str; N],
    rows: &[[Cell; N]],
    style: OutputStyle,
) -> String {
    let shown = |cell: Cell| Cell { text: printable(&cell.text).into_owned(), ..cell };
    let rows = std::iter::once(head.map(Cell::from)).chain(rows.iter().cloned());
    let rows: Vec<_> = rows.map(|row| row.map(shown)).collect();
    let column = |index: usize| {
        let width = rows.iter().map(|row| display_width(&row[index].text)).max();
        Column { index, width: width.unwrap_or(0) }
    };
    let room = style.width.map_or(usize::MAX, |width| width.saturating_sub(indent));
    let tables = split((0..N).map(column).collect(), room).into_iter().map(|columns| {
        rows.iter().map(|row| render_row(row, indent, &columns, style)).collect::<String>()
    });
    tables.collect::<Vec<_>>().join("\n")
}

/// The value, or a dash if it is unknown.
pub fn shown(value: Option<impl ToString>) -> String {
    value.map_or_else(|| "-".to_owned(), |value| value.to_string())
}

#[derive(Clone, Copy, Debug)]
struct Column {
    index: usize,
    width: usize,
}

fn total_width(columns: &[Column]) -> usize {
    columns.iter().map(|column| column.width + GAP).sum::<usize>().saturating_sub(GAP)
}

/// Distributes the columns over tables that fit into `room`.
fn split(mut columns: Vec<Column>, room: usize) -> Vec<Vec<Column>> {
    if columns.last().is_some_and(|last| last.width > ROOM_FOR_TEXT) {
        let mut wrapped = columns.clone();
        narrow(&mut wrapped, room, MIN_WIDTH, ROOM_FOR_TEXT);
        if total_width(&wrapped) <= room {
            columns = wrapped;
        }
    }
    let mut tables: Vec<Vec<Column>> = Vec::new();
    for column in &columns {
        match tables.last_mut() {
            None => tables.push(vec![*column]),
            Some(table) if table.len() == 1 || total_width(table) + GAP + column.width <= room => {
                table.push(*column);
            }
            Some(_) => tables.push(vec![columns[0], *column]),
        }
    }
    tables.iter_mut().for_each(|table| narrow(table, room, 1, 1));
    tables
}

/// Narrows the column with the most width to spare, until the columns fit or none can be narrowed.
fn narrow(columns: &mut [Column], room: usize, min_width: usize, min_last_width: usize) {
    let last = columns.last().map(|column| column.index);
    let spare = |column: &Column| match Some(column.index) == last {
        true => column.width.saturating_sub(min_last_width),
        false => column.width.saturating_sub(min_width),
    };
    for _ in room..total_width(columns) {
        match columns.iter_mut().max_by_key(|column| spare(column)) {
            Some(widest) if spare(widest) > 0 => widest.width -= 1,
            _ => return,
        }
    }
}

fn render_row(row: &[Cell], indent: usize, columns: &[Column], style: OutputStyle) -> String {
    let cells: Vec<_> = columns.iter().map(|it| lines(&row[it.index], it.width.max(1))).collect();
    let mut text = String::new();
    for number in 0..cells.iter().map(Vec::len).max().unwrap_or(0) {
        let mut blanks = indent;
        for (column, lines) in columns.iter().zip(&cells) {
            let line = lines.get(number).map_or("", String::as_str);
            if !line.is_empty() {
                text.extend(repeat_n(' ', blanks));
                text += &style.paint(row[column.index].tone, line);
                blanks = 0;
            }
            blanks += column.width.saturating_sub(display_width(line)) + GAP;
        }
        text.push('\n');
    }
    text
}

/// Wraps a cell into lines. An empty cell has no lines.
fn lines(cell: &Cell, width: usize) -> Vec<String> {
    // Do not break hyphenated names.
    let options = Options::new(width).word_splitter(WordSplitter::NoHyphenation);
    let lines = wrap(&cell.text, options).into_iter().map(|line| line.into_owned());
    lines.filter(|line| !line.is_empty()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    const HEAD: [&str; 4] = ["PART", "WHAT", "STATE", "FOUND"];

    fn fitted(width: usize, rows: &[[Cell; 4]]) -> String {
        let text = render(2, HEAD, rows, OutputStyle { width: Some(width), colours: false });
        assert!(text.lines().all(|line| display_width(line) <= width), "{width}:\n{text}");
        text
    }

    fn row(cells: [&str; 4]) -> [Cell; 4] {
        cells.map(Cell::from)
    }

    #[test]
    fn columns_line_up_and_rows_have_no_blanks_at_their_end() {
        let rows = [["é1", "x"], ["long", ""]].map(|row| row.map(Cell::from));
        let text = render(2, ["A", "B"], &rows, OutputStyle::default());
        assert_eq!(text, "  A     B\n  é1    x\n  long\n");
    }

    #[test]
    fn a_long_text_is_wrapped_beside_the_other_columns() {
        let found = "every client that reaches ZooKeeper can take the lock or delete it";
        let rows = [row(["znodes", "/hadoop-ha/nsd-1907", "doubtful", found])];
        let whole = "  \
  PART    WHAT                 STATE     FOUND
  znodes  /hadoop-ha/nsd-1907  doubtful  every client that reaches ZooKeeper can take the lock or delete it
";
        assert_eq!(fitted(200, &rows), whole);
        assert_eq!(render(2, HEAD, &rows, OutputStyle::default()), whole);
        let beside = "  \
  PART    WHAT                 STATE     FOUND
  znodes  /hadoop-ha/nsd-1907  doubtful  every client that reaches ZooKeeper can
                                         take the lock or delete it
";
        assert_eq!(fitted(80, &rows), beside);
    }

    #[test]
    fn one_long_name_does_not_fold_the_other_rows() {
        let key = "dfs.client.failover.proxy.provider.nameservice-1907";
        let found = "every client that reaches ZooKeeper can take the lock";
        let rows =
            [row(["clients", key, "doubtful", found]), row(["names", "nn01", "ok", "found"])];
        let text = fitted(80, &rows);
        let last: Vec<_> = text.lines().last().unwrap().split_whitespace().collect();
        assert_eq!(last, ["names", "nn01", "ok", "found"], "{text}");
    }

    #[test]
    fn short_columns_continue_in_a_table_that_repeats_the_first_column() {
        let rows = [row(["127.0.0.1:24997", "out-of-step", "922337203685", "3.4.3"])];
        let expected = "  \
  PART             WHAT
  127.0.0.1:24997  out-of-step

  PART             STATE         FOUND
  127.0.0.1:24997  922337203685  3.4.3
";
        assert_eq!(fitted(40, &rows), expected);
    }

    #[test]
    fn no_width_loses_a_character() {
        let cells = ["shell(/usr/local/sbin/power-off)", "#", "=", &"@@@ ".repeat(20)];
        for width in 8..130 {
            let text = fitted(width, &[row(cells)]);
            assert_eq!(['#', '=', '@'].map(|it| text.matches(it).count()), [1, 1, 60], "{text}");
        }
    }

    #[test]
    fn wide_characters_count_as_they_are_shown() {
        let rows = [row(["名前", "x", "ok", "値の説明がここに長く書かれている場合でも幅に収まる"])];
        let expected = "  \
  PART  WHAT  STATE  FOUND
  名前  x     ok     値の説明がここに長く書かれている場
                     合でも幅に収まる
";
        assert_eq!(fitted(55, &rows), expected);
    }

    #[test]
    fn control_characters_are_spelled_out() {
        let rows = [row(["a\u{1b}[2J", "b\nc", "ok", "d\r"])];
        let text = render(2, HEAD, &rows, OutputStyle::default());
        assert!(text.ends_with("  a\\u{1b}[2J  b\\nc  ok     d\\r\n"), "{text}");
    }

    #[test]
    fn colour_codes_do_not_count_towards_the_width() {
        let rows = [["x".into(), Cell::state("BAD", Tone::Bad), "y".into()]];
        let style = OutputStyle { width: Some(80), colours: true };
        let text = render(0, ["A", "STATE", "B"], &rows, style);
        assert_eq!(text, "A  STATE  B\nx  \x1b[31mBAD\x1b[0m    y\n");
    }
}
