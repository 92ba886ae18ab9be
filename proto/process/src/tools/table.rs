//! Tables that tools print.

use std::iter::repeat_n;

use textwrap::core::display_width;
use textwrap::{Options, WordSplitter, wrap};

use super::terminal::{OutputStyle, Tone, printable};

/// The number of spaces between two columns.
const GAP: usize = 2;

/// The additional indentation of columns that wrap onto the next line.
const BELOW: usize = 4;

/// The minimum width for wrapping the last column beside the other columns. If less space is left,
/// the column moves to the next line.
const ROOM_FOR_TEXT: usize = 24;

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

/// Aligns rows in columns. Columns that exceed the width move to the next line, and a long last
/// column is wrapped. Nothing is truncated.
pub fn render<const N: usize>(
    indent: usize,
    head: [&str; N],
    rows: &[[Cell; N]],
    style: OutputStyle,
) -> String {
    let shown = |cell: Cell| Cell { text: printable(&cell.text).into_owned(), ..cell };
    let rows = std::iter::once(head.map(Cell::from)).chain(rows.iter().cloned());
    let rows: Vec<_> = rows.map(|row| row.map(shown)).collect();
    let width = |column: usize| rows.iter().map(|row| display_width(&row[column].text)).max();
    let widths: Vec<_> = (0..N).map(|column| width(column).unwrap_or(0)).collect();
    let places = places(indent, &widths, style.width.unwrap_or(usize::MAX));
    let mut text = String::new();
    rows.iter().for_each(|row| write_row(&mut text, row, &places, style));
    text
}

/// The value, or a dash if it is unknown.
pub fn shown(value: Option<impl ToString>) -> String {
    value.map_or_else(|| "-".to_owned(), |value| value.to_string())
}

/// The position of a column in its row. A row may span several lines.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Place {
    line: usize,
    /// The number of spaces before the column.
    blanks: usize,
    width: usize,
}

fn places(indent: usize, widths: &[usize], terminal: usize) -> Vec<Place> {
    let (mut line, mut used) = (0, 0);
    let mut places = Vec::new();
    for (column, width) in widths.iter().enumerate() {
        let mut blanks = if column == 0 { indent } else { GAP };
        let room = terminal.saturating_sub(used + blanks);
        let is_wrapped = column + 1 == widths.len() && room >= ROOM_FOR_TEXT;
        if column > 0 && *width > room && !is_wrapped {
            (line, used, blanks) = (line + 1, 0, indent + BELOW);
        }
        let width = (*width).min(terminal.saturating_sub(used + blanks)).max(1);
        used += blanks + width;
        places.push(Place { line, blanks, width });
    }
    places
}

fn write_row(text: &mut String, row: &[Cell], places: &[Place], style: OutputStyle) {
    let mut cells = row.iter();
    for places in places.chunk_by(|one, next| one.line == next.line) {
        let wrapped =
            |(place, cell): (&Place, &Cell)| (*place, cell.tone, lines(cell, place.width));
        let cells: Vec<_> = places.iter().zip(cells.by_ref()).map(wrapped).collect();
        let height = cells.iter().map(|(_, _, lines)| lines.len()).max().unwrap_or(0);
        for number in 0..height {
            let mut blanks = 0;
            for (place, tone, lines) in &cells {
                let line = lines.get(number).map_or("", String::as_str);
                blanks += place.blanks;
                if !line.is_empty() {
                    text.extend(repeat_n(' ', blanks));
                    *text += &style.paint(*tone, line);
                    blanks = 0;
                }
                blanks += place.width.saturating_sub(display_width(line));
            }
            text.push('\n');
        }
    }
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
    fn a_long_text_is_wrapped_beside_the_other_columns_or_below_them() {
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
        let below = "  \
  PART    WHAT                 STATE
      FOUND
  znodes  /hadoop-ha/nsd-1907  doubtful
      every client that reaches
      ZooKeeper can take the lock or
      delete it
";
        assert_eq!(fitted(40, &rows), below);
    }

    #[test]
    fn many_short_columns_continue_below_the_first_ones() {
        let rows = [row(["127.0.0.1:24997", "out-of-step", "9223372036854775807", "3.4.3"])];
        let below = "  \
  PART             WHAT
      STATE                FOUND
  127.0.0.1:24997  out-of-step
      9223372036854775807  3.4.3
";
        assert_eq!(fitted(40, &rows), below);
    }

    #[test]
    fn text_wider_than_the_terminal_is_wrapped() {
        let rows = [row(["shell(/usr/local/sbin/power-off)", "x", "ok", ""])];
        let text = fitted(20, &rows);
        assert!(text.contains("  shell(/usr/local/s\n  bin/power-off)\n"), "{text}");
    }

    #[test]
    fn wide_characters_count_as_they_are_shown() {
        let rows = [row(["名前", "x", "ok", "値の説明がここに長く書かれている場合でも幅に収まる"])];
        let expected = "  \
  PART  WHAT  STATE  FOUND
  名前  x     ok     値の説明がここに長く書か
                     れている場合でも幅に収ま
                     る
";
        assert_eq!(fitted(45, &rows), expected);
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
