use serde::{Deserialize, Serialize};

/// Untrusted text that has been sanitized for a page, a terminal or a log: one line of at most
/// [`Text::MAX_CHARS`] characters, without control characters or bidirectional formatting
/// characters. It may still contain markup and quotes.
#[derive(
    Clone,
    Debug,
    Default,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Hash,
    Serialize,
    Deserialize,
    derive_more::Deref,
    derive_more::Display,
)]
#[deref(forward)]
#[serde(from = "String")]
pub struct Text(String);

impl Text {
    /// The length at which text is truncated. Any host name fits within this limit.
    pub const MAX_CHARS: usize = 500;
}

impl From<&str> for Text {
    fn from(text: &str) -> Self {
        let text = text.trim();
        let chars: Vec<_> = text.chars().take(Self::MAX_CHARS).collect();
        let clean = |(at, c): (usize, &char)| if is_joiner(&chars, at) { *c } else { harmless(*c) };
        let mut clean: String = chars.iter().enumerate().map(clean).collect();
        if text.chars().nth(Self::MAX_CHARS).is_some() {
            clean.pop();
            clean.push('…');
        }
        Self(clean)
    }
}

impl From<String> for Text {
    fn from(text: String) -> Self {
        Self::from(text.as_str())
    }
}

/// Whether a character is a joiner or a non-joiner, which emoji and scripts such as Persian need.
/// Between two ASCII characters, it would only make two names look alike.
fn is_joiner(chars: &[char], at: usize) -> bool {
    let is_invisible = |c: &char| harmless(*c) == char::REPLACEMENT_CHARACTER;
    let neighbours = at.checked_sub(1).and_then(|before| chars.get(before)).zip(chars.get(at + 1));
    matches!(chars[at], '\u{200c}' | '\u{200d}')
        && neighbours.is_some_and(|(a, b)| [a, b].iter().any(|c| !c.is_ascii() && !is_invisible(c)))
}

/// Returns the character, or a replacement if it is whitespace, a control character or invisible.
fn harmless(c: char) -> char {
    match c {
        _ if c.is_whitespace() => ' ',
        _ if c.is_control() => char::REPLACEMENT_CHARACTER,
        // Bidirectional marks, zero-width characters and tag characters.
        '\u{61c}'
        | '\u{200b}'..='\u{200f}'
        | '\u{202a}'..='\u{202e}'
        | '\u{2060}'..='\u{206f}'
        | '\u{feff}'
        | '\u{fff9}'..='\u{fffb}'
        | '\u{e0000}'..='\u{e007f}' => char::REPLACEMENT_CHARACTER,
        _ => c,
    }
}

/// Joins words as in `nn1`, `nn1 and nn2` or `nn1, nn2 and nn3`.
pub fn list(words: &[String], last: &str) -> String {
    match words {
        [] => String::new(),
        [only] => only.clone(),
        [rest @ .., end] => format!("{} {last} {end}", rest.join(", ")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn terminal_and_bidi_control_characters_are_replaced() {
        let shown = |text: &str| Text::from(text).to_string();
        assert_eq!(shown("nn\u{202e}1\u{1b}[2J\u{0}"), "nn\u{fffd}1\u{fffd}[2J\u{fffd}");
        assert_eq!(shown("two\nlines\u{2028}and a\ttab\r\n"), "two lines and a tab");
        assert_eq!(shown("<b>\"é\" & 'דג'</b>"), "<b>\"é\" & 'דג'</b>");
    }

    #[test]
    fn joiners_stay_only_where_a_script_needs_them() {
        for text in
            ["\u{1f469}\u{200d}\u{1f4bb}", "\u{645}\u{6cc}\u{200c}\u{631}", "PDF\u{200c}\u{647}"]
        {
            assert_eq!(*Text::from(text), *text);
        }
        assert_eq!(&*Text::from("nn\u{200d}\u{200c}1"), "nn\u{fffd}\u{fffd}1");
    }

    #[test]
    fn long_text_is_truncated_once() {
        let cut = Text::from("é".repeat(10_000));
        assert_eq!(cut.chars().count(), Text::MAX_CHARS);
        assert!(cut.ends_with("é…"));
        assert_eq!(Text::from(cut.to_string()), cut);
        let whole = "x".repeat(Text::MAX_CHARS);
        assert_eq!(*Text::from(whole.as_str()), *whole);
    }
}
