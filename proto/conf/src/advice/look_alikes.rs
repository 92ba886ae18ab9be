//! Finds characters in values that are invisible or look like other characters.

/// Describes the first look-alike character in a value, as in `'，' (U+FF0C) instead of ','`.
/// Returns `None` if there is none.
pub(crate) fn look_alike(value: &str) -> Option<String> {
    let (found, meant) = value.chars().find_map(|found| Some((found, meant(found)?)))?;
    let code = format!("U+{:04X}", u32::from(found));
    Some(match meant {
        Meant::Nothing => format!("an invisible character ({code})"),
        Meant::Letter => format!("{found:?} ({code}), which is not a Latin letter"),
        Meant::Plain(' ') => format!("a character that looks like a space ({code})"),
        Meant::Plain(plain) => format!("'{found}' ({code}) instead of '{plain}'"),
    })
}

/// The character that the operator probably intended.
enum Meant {
    Nothing,
    Letter,
    Plain(char),
}

fn meant(found: char) -> Option<Meant> {
    Some(match found {
        // The full-width forms of ASCII characters, which are in ASCII order.
        '\u{ff01}'..='\u{ff5e}' => Meant::Plain(char::from_u32(u32::from(found) - 0xfee0)?),
        '、' => Meant::Plain(','),
        '。' => Meant::Plain('.'),
        '‘' | '’' => Meant::Plain('\''),
        '“' | '”' => Meant::Plain('"'),
        '\u{2010}'..='\u{2015}' | '\u{2212}' => Meant::Plain('-'),
        '\u{a0}' | '\u{2000}'..='\u{200a}' | '\u{202f}' | '\u{205f}' | '\u{3000}' => {
            Meant::Plain(' ')
        }
        '\u{ad}' | '\u{200b}'..='\u{200f}' | '\u{202a}'..='\u{202e}' => Meant::Nothing,
        '\u{2060}'..='\u{2064}' | '\u{feff}' => Meant::Nothing,
        // Greek and Cyrillic have letters that look like Latin ones.
        '\u{370}'..='\u{52f}' => Meant::Letter,
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_looks_like_another_character_is_named_with_its_code() {
        for (value, found) in [
            ("node1:8485；node2:8485", "'；' (U+FF1B) instead of ';'"),
            ("ns1，ns2", "'，' (U+FF0C) instead of ','"),
            ("node1：8485", "'：' (U+FF1A) instead of ':'"),
            ("node1:８485", "'８' (U+FF18) instead of '8'"),
            ("“node1:8485”", "'“' (U+201C) instead of '\"'"),
            ("node1\u{a0}", "a character that looks like a space (U+00A0)"),
            ("node1\u{200b}:8485", "an invisible character (U+200B)"),
            ("nоde1:8485", "'о' (U+043E), which is not a Latin letter"),
        ] {
            assert_eq!(look_alike(value).as_deref(), Some(found), "{value}");
        }
    }

    #[test]
    fn plain_text_has_no_look_alike_characters() {
        for value in ["", "node1:8485,node2:848S", "\"node1:8485\"", "/数据/é"] {
            assert_eq!(look_alike(value), None, "{value}");
        }
    }
}
