//! Quotes user-supplied text for commands that can be pasted into a shell.

use std::fmt::Write;

/// Quotes text as one bash word. Control characters are escaped, so they never reach the terminal.
pub fn quote(text: &str) -> String {
    let is_plain = |c: char| c.is_ascii_alphanumeric() || "/._-:=,@+".contains(c);
    if !text.is_empty() && text.chars().all(is_plain) {
        return text.to_owned();
    }
    if !text.chars().any(char::is_control) {
        return format!("'{}'", text.replace('\'', r"'\''"));
    }
    let mut word = "$'".to_owned();
    for c in text.chars() {
        if c.is_control() || c == '\'' || c == '\\' {
            for byte in c.encode_utf8(&mut [0; 4]).bytes() {
                let _ = write!(word, "\\x{byte:02x}");
            }
        } else {
            word.push(c);
        }
    }
    word + "'"
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use super::*;

    #[test]
    fn bash_reads_back_the_text_and_no_control_character_is_printed() {
        for text in
            ["/a/b=1", "", "/a b", "/it's", "/$(id) `id`;", "/a\nb\u{1b}[2J\u{9b}'\\1", "/名"]
        {
            let word = quote(text);
            assert!(!word.chars().any(char::is_control), "{word:?}");
            let echo = Command::new("bash").arg("-c").arg(format!("printf %s {word}")).output();
            assert_eq!(String::from_utf8(echo.unwrap().stdout).unwrap(), text);
        }
    }
}
