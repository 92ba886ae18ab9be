//! The log of a daemon: plain text or JSON, and never more than one line per event.

use std::{
    borrow::Cow,
    fmt::Write as _,
    io::{self, Write},
};

/// The format of the log, which goes to stderr.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum LogFormat {
    /// Plain text.
    #[default]
    Text,
    /// One JSON object per line.
    Json,
}

impl LogFormat {
    /// Reads the format from an environment variable: `json` selects JSON, anything else selects
    /// text.
    pub fn of_process(variable: &str) -> Self {
        Self::named(std::env::var(variable).ok().as_deref())
    }

    fn named(name: Option<&str>) -> Self {
        match name {
            Some(name) if name.trim().eq_ignore_ascii_case("json") => Self::Json,
            _ => Self::Text,
        }
    }
}

/// A writer that puts each event on one line. Names, addresses and URLs come from the network, and
/// must not be able to forge log lines or send control sequences to a terminal.
#[derive(Debug)]
pub struct OneLine<W> {
    to: W,
    /// Whether escape sequences for colours are allowed through.
    escape_sequences: bool,
}

impl<W> OneLine<W> {
    /// Wraps `to` in a writer that either passes through or escapes colour escape sequences.
    pub fn new(to: W, escape_sequences: bool) -> Self {
        Self { to, escape_sequences }
    }

    fn escaped<'a>(&self, event: &'a str) -> Cow<'a, str> {
        escape_controls(event, |c| !c.is_control() || (self.escape_sequences && c == '\u{1b}'))
    }
}

/// Removes every ` (os error N)`, which adds nothing to the system's description of an error.
pub fn without_error_codes(text: &str) -> String {
    let mut parts = text.split(" (os error ");
    let first = parts.next().unwrap_or_default().to_owned();
    parts.fold(first, |kept, part| match part.split_once(')') {
        Some((code, rest)) if code.parse::<u16>().is_ok() => kept + rest,
        _ => kept + " (os error " + part,
    })
}

/// Escapes the control characters in `text`, except those that `passes` accepts.
pub(crate) fn escape_controls(text: &str, passes: impl Fn(char) -> bool) -> Cow<'_, str> {
    if text.chars().all(&passes) {
        return text.into();
    }
    let mut escaped = String::with_capacity(text.len() + 8);
    for c in text.chars() {
        if passes(c) {
            escaped.push(c);
        } else {
            let _ = write!(escaped, "{}", c.escape_default());
        }
    }
    escaped.into()
}

impl<W: Write> Write for OneLine<W> {
    /// Writes one whole event. The formatter calls this once per event.
    fn write(&mut self, event: &[u8]) -> io::Result<usize> {
        let text = String::from_utf8_lossy(event);
        let (body, end) = text.strip_suffix('\n').map_or((&*text, ""), |body| (body, "\n"));
        self.to
            .write_all(format!("{}{end}", self.escaped(&without_error_codes(body))).as_bytes())?;
        Ok(event.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        self.to.flush()
    }
}

/// Returns the text of a system error up to its ` (os error N)`.
pub fn without_code(error: &str) -> &str {
    error.split(" (os error ").next().unwrap_or(error)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn error_codes_are_removed_and_the_text_after_them_stays() {
        let text = "refused (os error 111), reset (os error 104); see /a (os error b)";
        assert_eq!(without_error_codes(text), "refused, reset; see /a (os error b)");
    }

    #[test]
    fn json_logging_is_selected_by_name() {
        assert_eq!(LogFormat::named(Some("JSON")), LogFormat::Json);
        assert_eq!(LogFormat::named(Some("xml")), LogFormat::Text);
        assert_eq!(LogFormat::named(None), LogFormat::Text);
    }

    fn written(event: &str, escape_sequences: bool) -> String {
        let mut out = Vec::new();
        OneLine::new(&mut out, escape_sequences).write_all(event.as_bytes()).unwrap();
        String::from_utf8(out).unwrap()
    }

    #[test]
    fn an_event_cannot_forge_a_line() {
        assert_eq!(written("journal=a\nERROR b\r\n", false), "journal=a\\nERROR b\\r\n");
        assert_eq!(written("INFO plain ünï\n", false), "INFO plain ünï\n");
    }

    #[test]
    fn colours_pass_only_where_they_are_wanted() {
        assert_eq!(written("\u{1b}[31m\u{7}\n", true), "\u{1b}[31m\\u{7}\n");
        assert_eq!(written("\u{1b}[31m\n", false), "\\u{1b}[31m\n");
    }
}
