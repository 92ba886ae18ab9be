use std::{collections::HashMap, path::Path, sync::LazyLock};

use encoding_rs::{Encoding, UTF_8, UTF_16BE, UTF_16LE};
use hadoop_process::host::files::MAX_FILE_BYTES;
use regex::Regex;

use super::error::{ConfError, MAX_EXPANSIONS};

/// Decodes an XML file in the encoding that its first bytes indicate. Invalid UTF-8 is an error. In
/// any other encoding, invalid bytes, which usually occur in comments, become U+FFFD as in Java.
pub(super) fn decode(bytes: Vec<u8>, path: &Path) -> Result<String, ConfError> {
    let (encoding, mark) = match Encoding::for_bom(&bytes) {
        Some(found) => found,
        None => (declared(&bytes, path)?, 0),
    };
    if encoding != UTF_8 {
        return Ok(encoding.decode_without_bom_handling(&bytes[mark..]).0.into_owned());
    }
    String::from_utf8(bytes).map_err(|error| {
        let offset = error.utf8_error().valid_up_to();
        ConfError::NotUtf8 { path: path.to_owned(), offset }
    })
}

/// The encoding in `<?xml version="1.0" encoding="…"?>`; UTF-8 by default.
fn declared(bytes: &[u8], path: &Path) -> Result<&'static Encoding, ConfError> {
    match bytes {
        [b'<', 0, ..] => return Ok(UTF_16LE),
        [0, b'<', ..] => return Ok(UTF_16BE),
        _ => {}
    }
    let Some(name) = declared_name(bytes) else { return Ok(UTF_8) };
    match Encoding::for_label(name.as_bytes()) {
        // The declaration was readable as single bytes, so the declared wide encoding is wrong.
        Some(wide) if !wide.is_ascii_compatible() => Ok(UTF_8),
        Some(encoding) => Ok(encoding),
        // Java knows more names for encodings, such as `ISO8859_1`. They all agree on ASCII.
        None if bytes.is_ascii() => Ok(UTF_8),
        None => Err(ConfError::UnknownEncoding { path: path.to_owned(), name }),
    }
}

fn declared_name(bytes: &[u8]) -> Option<String> {
    let end = bytes.windows(2).take(1024).position(|two| two == b"?>")?;
    let declaration = str::from_utf8(&bytes[..end]).ok()?.strip_prefix("<?xml")?;
    let value = declaration.split_once("encoding")?.1.trim_start().strip_prefix('=')?.trim_start();
    let quote = value.chars().next().filter(|first| matches!(first, '"' | '\''))?;
    value[1..].split_once(quote).map(|(name, _)| name.to_owned())
}

/// The maximum depth to which the XML parser expands nested entities.
const MAX_DEPTH: usize = 10;

static DECLARATION: LazyLock<Regex> = LazyLock::new(|| {
    let quoted = r#"(?:"([^"]*)"|'([^']*)')"#;
    let public = r#"PUBLIC\s+(?:"[^"]*"|'[^']*')"#;
    pattern(&format!(r"<!ENTITY\s+([^\s%]\S*)\s+((?:SYSTEM|{public})\s+)?{quoted}"))
});

/// In the value of an entity, an escaped ampersand also starts a reference.
static REFERENCE: LazyLock<Regex> =
    LazyLock::new(|| pattern(r"&(?:#0*38;|#x0*26;)?([^#&;\s][^&;\s]*);"));

#[expect(clippy::unwrap_used, reason = "the patterns are constants, compiled by every test")]
fn pattern(text: &str) -> Regex {
    Regex::new(text).unwrap()
}

/// The entities that a site file declares.
pub(super) struct Entities {
    by_name: HashMap<String, String>,
    /// The contents of external entities, by the file name in their declaration.
    external: HashMap<String, String>,
}

impl Entities {
    /// Reads the entity declarations, and uses `read` to load the files that they refer to.
    pub(super) fn read(
        text: &str,
        mut read: impl FnMut(&str) -> Result<Option<String>, ConfError>,
    ) -> Result<Self, ConfError> {
        let mut found = Self { by_name: HashMap::new(), external: HashMap::new() };
        for declaration in DECLARATION.captures_iter(text) {
            let value =
                declaration.get(3).or(declaration.get(4)).map_or("", |value| value.as_str());
            let value = match declaration.get(2) {
                None => value.to_owned(),
                Some(_) => match read(value)? {
                    None => continue,
                    Some(text) => found.external.entry(value.to_owned()).or_insert(text).clone(),
                },
            };
            // If a name is declared twice, the first declaration wins.
            found.by_name.entry(declaration[1].to_owned()).or_insert(value);
        }
        Ok(found)
    }

    /// Returns the content of an external entity.
    pub(super) fn external(&self, href: &str) -> Option<&str> {
        self.external.get(href).map(String::as_str)
    }

    /// Whether `text` would need too many expansions, or would then exceed the size limit of a site
    /// file. The XML parser limits only the nesting of entities.
    pub(super) fn expand_too_far(&self, text: &str) -> bool {
        !self.by_name.is_empty()
            && (self.total(text, str::len) > MAX_FILE_BYTES
                || self.total(text, |_| 1) > MAX_EXPANSIONS + 1)
    }

    /// Adds up the weight of `text` and of each entity that is expanded in it.
    fn total(&self, text: &str, weight: fn(&str) -> usize) -> u64 {
        let total = |text: &str, entities: &HashMap<&str, u64>| {
            let references = REFERENCE.captures_iter(text);
            let totals = references.filter_map(|reference| entities.get(&reference[1]).copied());
            totals.fold(weight(text) as u64, u64::saturating_add)
        };
        let mut totals = HashMap::new();
        for _ in 0..MAX_DEPTH {
            let entities = self.by_name.iter();
            totals = entities.map(|(name, value)| (name.as_str(), total(value, &totals))).collect();
        }
        total(text, &totals)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn file(declared: &str) -> String {
        format!(
            "<?xml version=\"1.0\" encoding=\"{declared}\"?><configuration>ü 中</configuration>"
        )
    }

    fn read(bytes: &[u8]) -> String {
        decode(bytes.to_owned(), Path::new("core-site.xml")).unwrap()
    }

    #[test]
    fn a_file_is_read_in_the_encoding_it_declares() {
        for label in ["GBK", "gb2312", "GB18030", "UTF-8", "utf8"] {
            let text = file(label);
            let encoding = Encoding::for_label(label.as_bytes()).unwrap();
            assert_eq!(read(&encoding.encode(&text).0), text, "{label}");
        }
        for label in ["ISO-8859-1", "windows-1252", "latin1"] {
            let text = file(label).replace(" 中", "");
            let encoding = Encoding::for_label(label.as_bytes()).unwrap();
            assert_eq!(read(&encoding.encode(&text).0), text, "{label}");
        }
    }

    #[test]
    fn utf_16_is_detected_by_its_bom_and_by_its_first_character() {
        let text = file("UTF-16");
        let little: Vec<u8> = text.encode_utf16().flat_map(u16::to_le_bytes).collect();
        let big: Vec<u8> = text.encode_utf16().flat_map(u16::to_be_bytes).collect();
        for bytes in [
            &little[..],
            &big,
            &[b"\xff\xfe", &little[..]].concat(),
            &[b"\xfe\xff", &big[..]].concat(),
        ] {
            assert_eq!(read(bytes), text);
        }
        assert_eq!(read(text.as_bytes()), text, "declared as UTF-16 and saved as UTF-8");
    }

    #[test]
    fn the_error_for_an_unreadable_encoding_says_how_to_save_the_file() {
        let refused = |bytes: &[u8]| decode(bytes.to_owned(), Path::new("t.xml")).unwrap_err();
        let undeclared = refused(b"<configuration>\xd6\xd0</configuration>");
        assert!(matches!(undeclared, ConfError::NotUtf8 { offset: 15, .. }), "{undeclared}");
        let unknown = refused(file("IBM-1047").as_bytes());
        assert!(unknown.to_string().contains("\"IBM-1047\""), "{unknown}");
    }
}
