//! Output for terminals: how wide, in which colours, and without anything that controls them.

use std::borrow::Cow;
use std::env;
use std::ffi::OsStr;
use std::fmt::Display;
use std::io::{IsTerminal, stdout};
use std::os::fd::AsFd;

use rustix::termios::tcgetwinsize;

use crate::logging::escape_controls;

/// The style of a tool's output. The default is that of pipes and files: whole and plain.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct OutputStyle {
    /// The width that tables must fit, in columns of the terminal; `None` for any.
    pub width: Option<usize>,
    /// Whether states have colours.
    pub colours: bool,
}

/// The meaning of a state. Its colour only repeats its word.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Tone {
    /// As it should be: green.
    Good,
    /// In need of attention: yellow.
    Warning,
    /// Failed: red.
    Bad,
}

impl OutputStyle {
    /// The style that standard output takes now.
    pub fn of_stdout() -> Self {
        Self { width: columns(stdout()), colours: has_colours(&stdout()) }
    }

    /// The text in the colour of its meaning, where there are colours.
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

/// The width of a terminal in columns, if it is one and knows.
pub fn columns(terminal: impl AsFd) -> Option<usize> {
    let size = tcgetwinsize(terminal).ok()?;
    Some(usize::from(size.ws_col)).filter(|columns| *columns > 0)
}

/// Whether text can be erased there: on any terminal but a `dumb` one.
pub fn can_erase(stream: &impl IsTerminal) -> bool {
    stream.is_terminal() && !is_dumb(env::var_os("TERM").as_deref())
}

/// Whether text there may have colours: on a terminal, unless `NO_COLOR` (<https://no-color.org>)
/// or `TERM` is against it.
pub fn has_colours(stream: &impl IsTerminal) -> bool {
    can_erase(stream) && !forbids_colours(env::var_os("NO_COLOR").as_deref())
}

fn is_dumb(term: Option<&OsStr>) -> bool {
    term.is_some_and(|term| term == "dumb")
}

fn forbids_colours(no_color: Option<&OsStr>) -> bool {
    no_color.is_some_and(|value| !value.is_empty())
}

/// Text from anywhere, with its control characters spelled out.
pub fn printable(text: &str) -> Cow<'_, str> {
    escape_controls(text, |c| !c.is_control())
}

/// A line of a report, [printable] whatever is in it.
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
    fn only_states_are_painted_and_only_in_colour() {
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
