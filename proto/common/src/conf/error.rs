use std::{io, path::PathBuf};

use crate::keystore::KeyStoreError;

/// Largest configuration file read, in bytes. Hadoop's own hdfs-default.xml has 0.25 MB.
pub const MAX_FILE_BYTES: u64 = 16 << 20;

/// The maximum depth of nested `xi:include` elements.
pub const MAX_INCLUDE_DEPTH: usize = 16;

/// The maximum number of `xi:include` elements that one site file may lead to.
pub const MAX_INCLUDES: usize = 256;

/// Rounds of substitution; a value that still holds a variable after them is an error.
/// Java: `Configuration.MAX_SUBST`. The last round counts: 19 steps pass, 20 do not.
pub const MAX_SUBSTITUTIONS: usize = 20;

/// The sources of a credential provider's keystore password: an environment variable, a password
/// file, and the default.
pub(super) const STORE_PASSWORD_VARIABLE: &str = "HADOOP_CREDSTORE_PASSWORD";
pub(super) const STORE_PASSWORD_FILE: &str =
    "hadoop.security.credstore.java-keystore-provider.password-file";
pub(super) const STORE_PASSWORD: &str = "none";

/// The reason why a credential provider cannot be read.
#[derive(Debug, thiserror::Error)]
pub enum ProviderProblem {
    /// The provider has an unknown type, or is stored in HDFS, which may depend on this daemon.
    #[error(
        "only local providers (jceks://file/… and localjceks://file/…) are supported; copy the \
         provider to this host, and add the copy to hadoop.security.credential.provider.path"
    )]
    Elsewhere,
    /// The file with the keystore password cannot be read.
    #[error("{STORE_PASSWORD_FILE} names {}: {source}", path.display())]
    StorePassword {
        /// The file.
        path: PathBuf,
        /// The I/O error.
        source: io::Error,
    },
    /// The keystore cannot be read.
    #[error(
        "{0} (the keystore password is read from the variable {STORE_PASSWORD_VARIABLE} or from \
         the file named by {STORE_PASSWORD_FILE}, and defaults to {STORE_PASSWORD:?})"
    )]
    KeyStore(#[from] KeyStoreError),
}

/// An invalid configuration. Each message names the place and the remedy.
#[derive(Debug, thiserror::Error)]
pub enum ConfError {
    /// A required setting that is missing.
    #[error("{key} is not set and has no default: add it to the site files, or pass it with -D")]
    Missing {
        /// The key asked for.
        key: String,
    },
    /// A value that is not of the type its reader wants.
    #[error("{key} = {value:?}, set by {origin}, is not valid: expected {expected}")]
    BadValue {
        /// The key asked for.
        key: String,
        /// Its value after substitution.
        value: String,
        /// The file or option that set it.
        origin: String,
        /// The form the value should have.
        expected: String,
    },
    /// A password that may be in a credential provider that cannot be read.
    #[error(
        "{key} has no value, and the credential provider {provider} cannot provide it: {problem}"
    )]
    Provider {
        /// The key asked for.
        key: String,
        /// The provider's address.
        provider: String,
        /// The reason why it cannot be read.
        problem: Box<ProviderProblem>,
    },
    /// Variables refer to each other endlessly, as when `${a}` expands to `${b}` and back.
    #[error(
        "{key} = {value:?}, set by {origin}: still contains variables after {MAX_SUBSTITUTIONS} \
         substitutions; check for variables that refer to each other"
    )]
    SubstitutionTooDeep {
        /// The key asked for.
        key: String,
        /// Its value before substitution.
        value: String,
        /// The file or option that set it.
        origin: String,
    },
    /// The file is not well-formed XML.
    #[error("{}:{line}:{column}: not well-formed XML: {problem}; correct the file (`xmllint --noout \
         {}` shows the error in context)", path.display(), path.display())]
    Malformed {
        /// The file.
        path: PathBuf,
        /// Line, from 1.
        line: u32,
        /// Column, from 1.
        column: u32,
        /// The XML parser's message.
        problem: String,
    },
    /// The file exists and cannot be read.
    #[error("cannot read configuration file {}: {source}", path.display())]
    Unreadable {
        /// The file.
        path: PathBuf,
        /// The I/O error.
        source: io::Error,
    },
    /// Larger than [`MAX_FILE_BYTES`].
    #[error("configuration file {} is larger than {MAX_FILE_BYTES} bytes; check that it is the right \
         file", path.display())]
    TooLarge {
        /// The file.
        path: PathBuf,
    },
    /// Not UTF-8, and no other encoding is declared.
    #[error("configuration file {} is not UTF-8 from byte {offset} on: save it as UTF-8, or name its encoding in its first line, as in <?xml version=\"1.0\" encoding=\"GBK\"?>", path.display())]
    NotUtf8 {
        /// The file.
        path: PathBuf,
        /// Offset of the first bad byte.
        offset: usize,
    },
    /// Declared in an encoding that is not known.
    #[error("configuration file {} declares the encoding {name:?}, which is not supported: save it as \
         UTF-8 and declare that in its first line", path.display())]
    UnknownEncoding {
        /// The file.
        path: PathBuf,
        /// The declared name.
        name: String,
    },
    /// Entities that expand to more than [`MAX_FILE_BYTES`].
    #[error("the entities (<!ENTITY>) of configuration file {} expand to more than {MAX_FILE_BYTES} \
         bytes; check that it is the right file", path.display())]
    EntitiesRefused {
        /// The file.
        path: PathBuf,
    },
    /// `xi:include` of something that is not there, without `xi:fallback`.
    #[error("{}: xi:include of {href:?} found nothing and has no <xi:fallback>", path.display())]
    IncludeMissing {
        /// The including file.
        path: PathBuf,
        /// The value of `href`.
        href: String,
    },
    /// A file that includes itself, directly or through others.
    #[error("{}: xi:include of {href:?} forms an include cycle", path.display())]
    IncludeLoop {
        /// The including file.
        path: PathBuf,
        /// The value of `href`.
        href: String,
    },
    /// There are too many includes, or they are nested too deeply.
    #[error("{}: more than {MAX_INCLUDES} xi:include elements, or nested deeper than {MAX_INCLUDE_DEPTH}", path.display())]
    TooManyIncludes {
        /// The including file.
        path: PathBuf,
    },
    /// `--config` or `HADOOP_CONF_DIR` names no directory.
    #[error("configuration directory {} (from {origin}) does not exist or is not a directory; correct {origin}", path.display())]
    NoSuchDirectory {
        /// The directory.
        path: PathBuf,
        /// The option or variable that names it.
        origin: &'static str,
    },
    /// `-conf` names no file.
    #[error("configuration file {} (from -conf) does not exist", path.display())]
    NoSuchFile {
        /// The file.
        path: PathBuf,
    },
    /// A generic option at the end of the line, its argument missing.
    #[error("option {option} needs an argument")]
    OptionWithoutArgument {
        /// The option as it was written.
        option: String,
    },
}

impl ConfError {
    /// The key that is to be corrected, if the fault is in a value.
    pub fn key(&self) -> Option<&str> {
        match self {
            ConfError::Missing { key }
            | ConfError::BadValue { key, .. }
            | ConfError::Provider { key, .. }
            | ConfError::SubstitutionTooDeep { key, .. } => Some(key),
            _ => None,
        }
    }
}

/// Something an operator should know about a configuration that was nevertheless loaded.
#[derive(Debug, Clone, PartialEq, Eq, derive_more::Display)]
pub enum Warning {
    /// A key that has a newer name; reported once per key.
    #[display("{key} (set by {origin}) is deprecated: use {replacement}")]
    Deprecated {
        /// The old name, as found.
        key: String,
        /// The name to use.
        replacement: &'static str,
        /// The file or option that used the old name.
        origin: String,
    },
    /// A value ignored because an earlier file marked the key `<final>`.
    #[display("{key} is final: the value from {ignored} is ignored")]
    FinalKept {
        /// The key.
        key: String,
        /// The file whose value was ignored.
        ignored: String,
    },
    /// A key with surrounding whitespace, which no lookup can find. The whitespace is kept only if
    /// the name is written as an attribute.
    #[display(
        "{key:?} in {origin} has no effect, here or in Hadoop's daemons, because its name has \
         leading or trailing whitespace; remove the whitespace"
    )]
    Unreachable {
        /// The key.
        key: String,
        /// The file.
        origin: String,
    },
    /// The configuration directory is missing: built-in defaults only.
    #[display(
        "no configuration directory (HADOOP_CONF_DIR, $HADOOP_HOME/etc/hadoop, /etc/hadoop/conf): \
         running on built-in defaults"
    )]
    NoDirectory,
    /// The configuration directory holds neither core-site.xml nor hdfs-site.xml.
    #[display("{} contains neither core-site.xml nor hdfs-site.xml: running on built-in defaults", directory.display())]
    NoSiteFile {
        /// The directory.
        directory: PathBuf,
    },
    /// A generic option that means nothing to a daemon.
    #[display("option {option} is ignored")]
    OptionIgnored {
        /// The option as it was written.
        option: String,
    },
    /// `-D something` without `=`.
    #[display("-D {argument} is ignored: it has no '='")]
    NotAnAssignment {
        /// The argument of `-D`.
        argument: String,
    },
}
