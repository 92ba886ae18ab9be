//! Parses the lists of directories in `dfs.namenode.name.dir` and `dfs.namenode.edits.dir`
//! (`Util.stringAsURI` and `NNStorage.setStorageDirectories`).
//!
//! The tools write to these directories, so the parser never guesses. It rejects an entry that a
//! NameNode would ignore, or would resolve to a directory that this process cannot determine.

use std::path::PathBuf;

use itertools::Itertools;

use crate::{ConfError, Configuration, trimmed_strings};

/// The ASCII characters that Java's `URI` accepts in a path, besides letters and digits.
const URI_PUNCTUATION: &str = "/%-_.!~*'():@&=+$,;";

/// A list of directories that cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum DirectoryError {
    /// The value cannot be read.
    #[error(transparent)]
    Conf(#[from] ConfError),
    /// An entry of the list does not identify a local directory.
    #[error("{name}: {entry} {problem}. Use the form /path or file:///path")]
    Entry {
        /// The key or the option that holds the list.
        name: String,
        /// The invalid entry.
        entry: String,
        /// The reason why the entry is invalid.
        problem: &'static str,
    },
}

/// Returns the directories of a key such as `dfs.namenode.name.dir`, without duplicates. A relative
/// path is an error, because it depends on the NameNode's working directory.
pub fn storage_directories(
    conf: &Configuration,
    key: &str,
) -> Result<Vec<PathBuf>, DirectoryError> {
    parse_list(key, &conf.string(key)?.unwrap_or_default(), |entry| {
        Some(parse_entry(entry)?).filter(|path| path.is_absolute()).ok_or("is a relative path")
    })
}

/// Like [`storage_directories`], but for the value of a command-line option, which may contain
/// relative paths.
pub fn parse_directories(option: &str, list: &str) -> Result<Vec<PathBuf>, DirectoryError> {
    parse_list(option, list, parse_entry)
}

fn parse_list(
    name: &str,
    list: &str,
    parse: impl Fn(&str) -> Result<PathBuf, &'static str>,
) -> Result<Vec<PathBuf>, DirectoryError> {
    let paths = trimmed_strings(list).into_iter().map(|entry| {
        parse(&entry).map_err(|problem| DirectoryError::Entry { name: name.into(), entry, problem })
    });
    paths.process_results(|paths| paths.unique().collect())
}

fn parse_entry(entry: &str) -> Result<PathBuf, &'static str> {
    // The NameNode's JVM may have a system property of that name.
    if entry.contains("${") {
        return Err("refers to a variable that is not defined");
    }
    let path = match entry.strip_prefix("file:") {
        Some(rest) => path_of_uri(rest)?,
        None if entry.contains("://") && !entry.starts_with('/') => {
            return Err("is not a local directory");
        }
        None => entry.to_owned(),
    };
    Ok(PathBuf::from(path).components().collect())
}

/// Returns the decoded path of a `file:` URI, given the text after the scheme.
fn path_of_uri(rest: &str) -> Result<String, &'static str> {
    // Hadoop treats a malformed URI as a relative path whose first component is `file:`.
    const MALFORMED: &str =
        "is not a valid URI, because it has a special character that is not percent-encoded";
    let path = rest.strip_prefix("//localhost").or(rest.strip_prefix("//")).unwrap_or(rest);
    if !path.starts_with('/') {
        return Err("names a host or has no absolute path");
    }
    let is_allowed = |c: char| match c.is_ascii() {
        true => c.is_ascii_alphanumeric() || URI_PUNCTUATION.contains(c),
        false => !c.is_control() && !c.is_whitespace(),
    };
    if !path.chars().all(is_allowed) {
        return Err(MALFORMED);
    }
    percent_decoded(path).ok_or(MALFORMED)
}

/// Returns `None` if an escape is incomplete, or if the result is not UTF-8.
fn percent_decoded(text: &str) -> Option<String> {
    let (mut bytes, mut decoded) = (text.bytes(), Vec::new());
    while let Some(byte) = bytes.next() {
        let mut digit = || char::from(bytes.next()?).to_digit(16);
        decoded.push(if byte == b'%' { (digit()? * 16 + digit()?) as u8 } else { byte });
    }
    String::from_utf8(decoded).ok()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Environment;
    use crate::keys::NAMENODE_NAME_DIR;

    fn read(value: &str) -> Result<Vec<String>, String> {
        let mut conf = Configuration::empty(Environment::empty());
        conf.set("base", "/data", "test");
        conf.set(NAMENODE_NAME_DIR, value, "test");
        let paths = storage_directories(&conf, NAMENODE_NAME_DIR).map_err(|e| e.to_string())?;
        Ok(paths.iter().map(|path| path.display().to_string()).collect())
    }

    /// The expected paths are the directories that Hadoop 3.4.3's `NNStorage` uses.
    #[test]
    fn each_spelling_gives_the_directory_that_a_namenode_uses() {
        for (value, expected) in [
            ("/a/", "/a"),
            ("/a//b/./c", "/a/b/c"),
            ("//a/b", "/a/b"),
            ("/a b", "/a b"),
            ("/a%20b", "/a%20b"),
            ("/a#b", "/a#b"),
            ("/a?b", "/a?b"),
            ("/a$b", "/a$b"),
            ("/a:b", "/a:b"),
            ("file:/a", "/a"),
            ("file:///a/", "/a"),
            ("file:////a", "/a"),
            ("file://localhost/a", "/a"),
            ("file:///a/../b", "/a/../b"),
            ("file:///a%20b", "/a b"),
            ("file:///a%2Fb", "/a/b"),
            ("file:///%C3%A4", "/ä"),
            ("file:///ä", "/ä"),
            ("file:///a+b", "/a+b"),
            ("file:///a$b", "/a$b"),
            ("file:///a;b=c@d&e'(f)*!~", "/a;b=c@d&e'(f)*!~"),
        ] {
            assert_eq!(read(value), Ok(vec![expected.to_owned()]), "{value}");
        }
    }

    #[test]
    fn lists_are_split_at_commas_and_line_breaks_and_have_no_duplicates() {
        let paths = read(" file://${base}/a, ,/b\n /c,file:/b/,").unwrap();
        assert_eq!(paths, ["/data/a", "/b", "/c"]);
        assert_eq!(read(" "), Ok(Vec::new()));
    }

    #[test]
    fn entries_without_a_definite_local_directory_are_rejected() {
        for (problem, entries) in [
            ("is a relative path", &["d", "./d", "a:b", "[DISK]/a"][..]),
            ("is not a local directory", &["hdfs://nn/a", "FILE:///a"]),
            ("refers to a variable", &["/${x}/a", "file://${x}/a"]),
            ("names a host", &["file://host/a", "file://localhost2/a", "file:a", "file://"]),
            ("is not a valid URI", &["file:///a b", "file:///a[1]", "file:///a#b", "file:///a?b"]),
            ("is not a valid URI", &["file:///a%zz", "file:///a%+1", "file:///a%", "file:///%E4"]),
        ] {
            for entry in entries {
                let error = read(&format!("/good,{entry}")).unwrap_err();
                let expected = format!("{NAMENODE_NAME_DIR}: {entry} {problem}");
                assert!(error.starts_with(&expected), "{error}");
            }
        }
    }

    #[test]
    fn an_option_may_contain_relative_paths() {
        let expected = ["/a", "/b", "/c", "d"].map(PathBuf::from);
        let paths = parse_directories("--into", "file:///a, file:/b,\n  /c/,/c,d");
        assert_eq!(paths.unwrap(), expected);
        let error = parse_directories("--into", "hdfs://nn/a").unwrap_err();
        assert!(error.to_string().starts_with("--into: "), "{error}");
    }
}
