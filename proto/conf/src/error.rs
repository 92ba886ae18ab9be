use std::{io, path::PathBuf};

use hadoop_process::host::files::MAX_FILE_BYTES;

use crate::keystore::KeyStoreError;

/// The maximum numbers of entities that a file declares, and of their expansions. The XML parser
/// searches all declarations for each expansion. Hadoop's parser has the same limit for expansions.
pub(crate) const MAX_ENTITIES: usize = 1000;
pub(crate) const MAX_EXPANSIONS: u64 = 100_000;

/// The maximum size of a site file together with all that it includes, in bytes.
pub(crate) const MAX_TOTAL_BYTES: usize = 64 << 20;

/// The maximum depth of nested `xi:include` elements.
pub const MAX_INCLUDE_DEPTH: usize = 16;

/// The maximum number of `xi:include` elements that are processed for one site file.
pub const MAX_INCLUDES: usize = 256;

/// The maximum number of substitution rounds. A value that still contains a variable afterwards is
/// an error. The final check counts as a round, so 19 substitutions succeed and 20 fail. Java:
/// `Configuration.MAX_SUBST`.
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
    /// The provider has an unknown type or is stored in HDFS. HDFS providers are unsupported
    /// because HDFS may depend on this daemon.
    #[error(
        "only local providers (jceks://file/… and localjceks://file/…) are supported; copy the \
         provider to this host, and add the copy to hadoop.security.credential.provider.path"
    )]
    Elsewhere,
    /// The file with the keystore password cannot be read.
    #[error("{STORE_PASSWORD_FILE}: cannot read {}: {source}", path.display())]
    StorePassword {
        /// The file.
        path: PathBuf,
        /// The I/O error.
        source: io::Error,
    },
    /// The keystore cannot be read.
    #[error(
        "{0} (the keystore password is read from the environment variable \
         {STORE_PASSWORD_VARIABLE} or from the file named by {STORE_PASSWORD_FILE}, and defaults \
         to {STORE_PASSWORD:?})"
    )]
    KeyStore(#[from] KeyStoreError),
}

/// An invalid configuration. Each message says where the problem is and how to fix it.
#[derive(Debug, thiserror::Error)]
pub enum ConfError {
    /// A required setting is missing.
    #[error("{key} is not set and has no default: add it to the site files, or pass it with -D")]
    Missing {
        /// The requested key.
        key: String,
    },
    /// A value does not have the expected type.
    #[error("{key} = {value:?}, set by {origin}, is not valid: expected {expected}")]
    BadValue {
        /// The requested key.
        key: String,
        /// The value after substitution.
        value: String,
        /// The file or option that set the key.
        origin: String,
        /// The form the value should have.
        expected: String,
    },
    /// A password was not found, and a credential provider that may contain it cannot be read.
    #[error("{key} is not set, and the credential provider {provider} cannot be read: {problem}")]
    Provider {
        /// The requested key.
        key: String,
        /// The provider's address.
        provider: String,
        /// Why the provider cannot be read.
        problem: Box<ProviderProblem>,
    },
    /// Variables refer to each other in a cycle, as when `${a}` expands to `${b}` and back.
    #[error(
        "{key}, set by {origin}, still contains variables after {MAX_SUBSTITUTIONS} \
         substitutions; check for variables that refer to each other"
    )]
    SubstitutionTooDeep {
        /// The requested key.
        key: String,
        /// The value before substitution. The message omits it, because it may be a secret.
        value: String,
        /// The file or option that set the key.
        origin: String,
    },
    /// The file is not well-formed XML.
    #[error(
        "{}:{line}:{column}: not well-formed XML: {problem}; correct the file (`xmllint --noout \
         {}` shows the error in context)",
        path.display(),
        path.display()
    )]
    Malformed {
        /// The file.
        path: PathBuf,
        /// The line number, starting at 1.
        line: u32,
        /// The column number, starting at 1.
        column: u32,
        /// The XML parser's message.
        problem: String,
    },
    /// The file exists but cannot be read.
    #[error("cannot read configuration file {}: {source}", path.display())]
    Unreadable {
        /// The file.
        path: PathBuf,
        /// The I/O error.
        source: io::Error,
    },
    /// The file is not valid UTF-8, and declares no other encoding.
    #[error(
        "configuration file {} contains invalid UTF-8 at byte {offset}; save the file as UTF-8, \
         or declare its encoding on the first line, as in <?xml version=\"1.0\" encoding=\"GBK\"?>",
        path.display()
    )]
    NotUtf8 {
        /// The file.
        path: PathBuf,
        /// Offset of the first bad byte.
        offset: usize,
    },
    /// The file declares an unknown encoding.
    #[error(
        "configuration file {} declares the unsupported encoding {name:?}; save the file as UTF-8 \
         and update the declaration on the first line",
        path.display()
    )]
    UnknownEncoding {
        /// The file.
        path: PathBuf,
        /// The declared name.
        name: String,
    },
    /// The file has too many entities, or they expand too far.
    #[error(
        "configuration file {} declares more than {MAX_ENTITIES} entities (<!ENTITY>), uses them \
         more than {MAX_EXPANSIONS} times, or expands to more than {MAX_FILE_BYTES} bytes; check that it is the right file",
        path.display()
    )]
    EntitiesRefused {
        /// The file.
        path: PathBuf,
    },
    /// The target of an `xi:include` does not exist, and there is no `xi:fallback`.
    #[error(
        "{}: the included file {href:?} was not found, and the xi:include has no xi:fallback",
        path.display()
    )]
    IncludeMissing {
        /// The including file.
        path: PathBuf,
        /// The value of `href`.
        href: String,
    },
    /// A file includes itself, directly or indirectly.
    #[error("{}: including {href:?} would create an xi:include cycle", path.display())]
    IncludeLoop {
        /// The including file.
        path: PathBuf,
        /// The value of `href`.
        href: String,
    },
    /// A site file and its includes are too large together.
    #[error(
        "configuration file {} and its includes are larger than {MAX_TOTAL_BYTES} bytes together; \
         check that it includes the right files",
        path.display()
    )]
    IncludesTooLarge {
        /// The site file.
        path: PathBuf,
    },
    /// There are too many includes, or they are nested too deeply.
    #[error(
        "{}: too many xi:include elements (the limits are {MAX_INCLUDES} elements and \
         {MAX_INCLUDE_DEPTH} levels of nesting)",
        path.display()
    )]
    TooManyIncludes {
        /// The including file.
        path: PathBuf,
    },
    /// The directory given by `--config` or `HADOOP_CONF_DIR` does not exist.
    #[error(
        "configuration directory {} (from {origin}) does not exist or is not a directory; correct \
         {origin}",
        path.display()
    )]
    NoSuchDirectory {
        /// The directory.
        path: PathBuf,
        /// The option or environment variable that specified the directory.
        origin: &'static str,
    },
    /// The file given by `-conf` does not exist.
    #[error("configuration file {} (from -conf) does not exist", path.display())]
    NoSuchFile {
        /// The file.
        path: PathBuf,
    },
    /// A generic option at the end of the command line is missing its argument.
    #[error("option {option} requires an argument")]
    OptionWithoutArgument {
        /// The option as it was written.
        option: String,
    },
}

impl ConfError {
    /// Returns the key that needs correcting, if the error is about a value.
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

/// A problem that did not prevent the configuration from loading, but that an operator should know
/// about.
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
    #[display("{key} is marked final, so the value from {ignored} is ignored")]
    FinalKept {
        /// The key.
        key: String,
        /// The file whose value was ignored.
        ignored: String,
    },
    /// A key with surrounding whitespace, which no lookup can find. The whitespace is kept only if
    /// the name is written as an attribute.
    #[display(
        "{key:?} in {origin} is ignored by this program and by Hadoop, because its name has \
         leading or trailing whitespace; remove the whitespace"
    )]
    Unreachable {
        /// The key.
        key: String,
        /// The file.
        origin: String,
    },
    /// The configuration directory is missing, so only the built-in defaults apply.
    #[display(
        "no configuration directory found (tried HADOOP_CONF_DIR, $HADOOP_HOME/etc/hadoop and \
         /etc/hadoop/conf); using the built-in defaults"
    )]
    NoDirectory,
    /// The configuration directory holds neither core-site.xml nor hdfs-site.xml.
    #[display(
        "{} contains neither core-site.xml nor hdfs-site.xml; using the built-in defaults",
        directory.display()
    )]
    NoSiteFile {
        /// The directory.
        directory: PathBuf,
    },
    /// A generic option that has no effect on a daemon.
    #[display("option {option} is ignored")]
    OptionIgnored {
        /// The option as it was written.
        option: String,
    },
    /// `-D something` without `=`.
    #[display("-D {argument} is ignored: expected KEY=VALUE")]
    NotAnAssignment {
        /// The argument of `-D`.
        argument: String,
    },
}
