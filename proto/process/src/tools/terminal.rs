//! Terminal output: width, colours, and the escaping of control characters.

use std::borrow::Cow;
use std::env;
use std::ffi::OsStr;
use std::fmt::Display;
use std::io::{IsTerminal, stdout};
use std::os::fd::AsFd;

use rustix::termios::tcgetwinsize;

use crate::logging::escape_controls;

/// The style of a tool's output. The default suits pipes and files: no wrapping and no colours.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct OutputStyle {
    /// The maximum width of a table, in terminal columns; `None` means unlimited.
    pub width: Option<usize>,
    /// Whether states are shown in colour.
    pub colours: bool,
}

/// The severity of a state. The colour never carries information that the text lacks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Tone {
    /// Healthy: green.
    Good,
    /// In need of attention: yellow.
    Warning,
    /// Failed: red.
    Bad,
}

impl OutputStyle {
    /// Detects the style that standard output supports.
    pub fn of_stdout() -> Self {
        Self { width: columns(stdout()), colours: has_colours(&stdout()) }
    }

    /// Returns the text in the colour of its tone, if colours are enabled.
    pub fn paint(self, tone: Option<Tone>, text: &str) -> String {
        let colour = match tone.filter(|_| self.colours) {
            None => return text.to_owned(),
            Some(Tone::Good) => 32,
            Some(Tone::Warning) => 33,
            Some(Tone::Bad) => 31,
        };
        format!("\x1b[{colour}m{text}\x1b[0m")
    }
}

/// Returns the width in columns, if the stream is a terminal that reports its size.
fn columns(terminal: impl AsFd) -> Option<usize> {
    let size = tcgetwinsize(terminal).ok()?;
    Some(usize::from(size.ws_col)).filter(|columns| *columns > 0)
}

/// Whether the stream can erase text, which is true of every terminal except a `dumb` one.
pub fn can_erase(stream: &impl IsTerminal) -> bool {
    stream.is_terminal() && !is_dumb(env::var_os("TERM").as_deref())
}

/// Whether the stream is a terminal, and neither `NO_COLOR` (<https://no-color.org>) nor `TERM`
/// disables colours.
pub fn has_colours(stream: &impl IsTerminal) -> bool {
    can_erase(stream) && !forbids_colours(env::var_os("NO_COLOR").as_deref())
}

fn is_dumb(term: Option<&OsStr>) -> bool {
    term.is_some_and(|term| term == "dumb")
}

fn forbids_colours(no_color: Option<&OsStr>) -> bool {
    no_color.is_some_and(|value| !value.is_empty())
}

/// Escapes the control characters in untrusted text.
pub fn printable(text: &str) -> Cow<'_, str> {
    escape_controls(text, |c| !c.is_control())
}

/// Returns one line of a report, escaped with [`printable`].
pub fn line(text: impl Display) -> String {
    printable(&text.to_string()).into_owned() + "\n"
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn colours_are_refused_by_a_value_and_by_a_dumb_terminal() {
        let forbids = |value: Option<&str>| forbids_colours(value.map(OsStr::new));
        assert_eq!([None, Some(""), Some("0"), Some("1")].map(forbids), [false, false, true, true]);
        let dumb = |value: Option<&str>| is_dumb(value.map(OsStr::new));
        assert_eq!([None, Some("xterm"), Some("dumb")].map(dumb), [false, false, true]);
    }

    #[test]
    fn a_file_has_neither_width_nor_colours() {
        let file = tempfile::tempfile().unwrap();
        assert_eq!((columns(&file), can_erase(&file), has_colours(&file)), (None, false, false));
    }

    #[test]
    fn only_states_are_coloured_and_only_if_colour_is_enabled() {
        let colours = OutputStyle { width: None, colours: true };
        assert_eq!(colours.paint(Some(Tone::Bad), "BAD"), "\x1b[31mBAD\x1b[0m");
        assert_eq!(colours.paint(None, "nn1"), "nn1");
        assert_eq!(OutputStyle::default().paint(Some(Tone::Bad), "BAD"), "BAD");
    }

    #[test]
    fn no_text_controls_the_terminal() {
        assert_eq!(printable("nn1 名"), "nn1 名");
        assert_eq!(line("a\u{1b}]0;b\u{7}\n\u{9b}2J"), "a\\u{1b}]0;b\\u{7}\\n\\u{9b}2J\n");
    }
}
