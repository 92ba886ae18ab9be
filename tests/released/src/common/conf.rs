//! The configuration items of `hadoop-common`.

mod command_line {
    use std::io;
    use std::path::PathBuf;

    use hadoop_common::command_line::{
        BUILD, Documents, Shell, completions, generic_options, manual_pages, other_command,
        similar_name,
    };
    use hadoop_common::tools::ToolExit;

    constant!(BUILD: &str);
    variants!(Documents: Completions, ManPages);
    fields!(Documents::Completions { shell: _ });
    fields!(Documents::ManPages { directory: PathBuf });
    signatures! {
        Documents::write(&Documents, _) -> ToolExit;
        completions(_, _) -> String;
        generic_options() -> [_; 3];
        manual_pages(_) -> io::Result<Vec<(String, Vec<u8>)>>;
        other_command(&str, &str) -> Option<String>;
    }
}

mod conf {
    use std::collections::{BTreeMap, BTreeSet};
    use std::io;
    use std::net::SocketAddr;
    use std::path::{Path, PathBuf};
    use std::sync::{Arc, Mutex};
    use std::time::Duration;

    use hadoop_common::conf::{
        ConfError, Configuration, Environment, GenericOptions, HostPort, HostPortError,
        MAX_FILE_BYTES, MAX_INCLUDE_DEPTH, MAX_INCLUDES, MAX_SUBSTITUTIONS, Misspelling, Property,
        ProviderProblem, QuorumJournalUri, QuorumJournalUriError, TimeUnit, Warning, java_trim,
        trimmed_strings,
    };
    use hadoop_common::keystore::KeyStoreError;

    variants!(ConfError:
        Missing, BadValue, Provider, SubstitutionTooDeep, Malformed, Unreadable, TooLarge,
        NotUtf8, UnknownEncoding, EntitiesRefused, IncludeMissing, IncludeLoop, TooManyIncludes,
        NoSuchDirectory, NoSuchFile, OptionWithoutArgument,
    );
    fields!(ConfError::Missing { key: String });
    fields!(ConfError::BadValue { key: String, value: String, origin: String, expected: String });
    fields!(ConfError::Provider { key: String, provider: String, problem: Box<ProviderProblem> });
    fields!(ConfError::SubstitutionTooDeep { key: String, value: String, origin: String });
    fields!(ConfError::Malformed { path: PathBuf, line: u32, column: u32, problem: String });
    fields!(ConfError::Unreadable { path: PathBuf, source: io::Error });
    fields!(ConfError::TooLarge { path: PathBuf });
    fields!(ConfError::NotUtf8 { path: PathBuf, offset: usize });
    fields!(ConfError::UnknownEncoding { path: PathBuf, name: String });
    fields!(ConfError::EntitiesRefused { path: PathBuf });
    fields!(ConfError::IncludeMissing { path: PathBuf, href: String });
    fields!(ConfError::IncludeLoop { path: PathBuf, href: String });
    fields!(ConfError::TooManyIncludes { path: PathBuf });
    fields!(ConfError::NoSuchDirectory { path: PathBuf, origin: &'static str });
    fields!(ConfError::NoSuchFile { path: PathBuf });
    fields!(ConfError::OptionWithoutArgument { option: String });
    fields!(GenericOptions {
        assignments: Vec<(String, String)>, conf_files: Vec<PathBuf>, conf_dir: Option<PathBuf>,
        remaining: Vec<String>, ..
    });
    fields!(HostPort { host: String, port: u16 });
    fields!(HostPortError { text: String, reason: &'static str });
    constant!(MAX_FILE_BYTES: u64);
    constant!(MAX_INCLUDES: usize);
    constant!(MAX_INCLUDE_DEPTH: usize);
    constant!(MAX_SUBSTITUTIONS: usize);
    fields!(Misspelling { found: String, meant: String, place: String });
    fields!(Property { key: String, value: String, is_final: bool, resource: String });
    variants!(ProviderProblem: Elsewhere, StorePassword, KeyStore);
    fields!(ProviderProblem::StorePassword { path: PathBuf, source: io::Error });
    fields!(QuorumJournalUri { journal_nodes: Vec<HostPort>, journal_id: String });
    variants!(QuorumJournalUriError: Scheme, NoJournalNodes, Address, NoJournalId, BadJournalId);
    fields!(QuorumJournalUriError::Scheme { text: String });
    fields!(QuorumJournalUriError::NoJournalNodes { text: String });
    fields!(QuorumJournalUriError::Address { text: String, source: HostPortError });
    fields!(QuorumJournalUriError::NoJournalId { text: String });
    fields!(QuorumJournalUriError::BadJournalId { text: String, journal_id: String });
    variants!(TimeUnit: Nanoseconds, Microseconds, Milliseconds, Seconds, Minutes, Hours, Days);
    variants!(Warning:
        Deprecated, FinalKept, Unreachable, NoDirectory, NoSiteFile, OptionIgnored,
        NotAnAssignment,
    );
    fields!(Warning::Deprecated { key: String, replacement: &'static str, origin: String });
    fields!(Warning::FinalKept { key: String, ignored: String });
    fields!(Warning::Unreachable { key: String, origin: String });
    fields!(Warning::NoSiteFile { directory: PathBuf });
    fields!(Warning::OptionIgnored { option: String });
    fields!(Warning::NotAnAssignment { argument: String });
    signatures! {
        ConfError::key(&ConfError) -> Option<&str>;
        Configuration::misspellings(&Configuration) -> Vec<Misspelling>;
        Configuration::log_warnings(&Configuration) -> ();
        Configuration::place(&Configuration, &str) -> String;
        Configuration::shown_conf_dir(&Configuration) -> Option<String>;
        Configuration::advice_on(&Configuration, &str) -> String;
        Configuration::empty(Environment) -> Configuration;
        Configuration::derive(&Configuration) -> Configuration;
        Configuration::base(&Configuration) -> &Configuration;
        Configuration::set_conf_dir(&mut Configuration, &Path) -> ();
        Configuration::conf_dir(&Configuration) -> Option<&Path>;
        Configuration::environment(&Configuration) -> &Environment;
        Configuration::add_resource(&mut Configuration, &str) -> Result<bool, ConfError>;
        Configuration::add_file(&mut Configuration, &Path) -> Result<bool, ConfError>;
        Configuration::set(&mut Configuration, &str, &str, &str) -> ();
        Configuration::reset(&mut Configuration, &str) -> ();
        Configuration::warnings(&Configuration) -> &[Warning];
        Configuration::raw(&Configuration, &str) -> Option<&str>;
        Configuration::string(&Configuration, &str) -> Result<Option<String>, ConfError>;
        Configuration::is_final(&Configuration, &str) -> bool;
        Configuration::origin(&Configuration, &str) -> String;
        Configuration::is_default(&Configuration, &str) -> bool;
        Configuration::written(&Configuration) -> _;
        Configuration::properties(&Configuration) -> _;
        Configuration::password(&Configuration, &str) -> Result<Option<String>, ConfError>;
        Configuration::trimmed(&Configuration, &str) -> Result<Option<String>, ConfError>;
        Configuration::required(&Configuration, &str) -> Result<String, ConfError>;
        Configuration::int(&Configuration, &str) -> Result<i32, ConfError>;
        Configuration::int_or(&Configuration, &str, i32) -> Result<i32, ConfError>;
        Configuration::long(&Configuration, &str) -> Result<i64, ConfError>;
        Configuration::long_or(&Configuration, &str, i64) -> Result<i64, ConfError>;
        Configuration::long_bytes(&Configuration, &str) -> Result<i64, ConfError>;
        Configuration::long_bytes_or(&Configuration, &str, i64) -> Result<i64, ConfError>;
        Configuration::float(&Configuration, &str) -> Result<f64, ConfError>;
        Configuration::boolean_or(&Configuration, &str, bool) -> Result<bool, ConfError>;
        Configuration::boolean(&Configuration, &str) -> Result<bool, ConfError>;
        Configuration::duration(&Configuration, &str, TimeUnit) -> Result<Duration, ConfError>;
        Configuration::duration_or(&Configuration, &str, TimeUnit, Duration)
            -> Result<Duration, ConfError>;
        Configuration::duration_in(&Configuration, &str, TimeUnit) -> Result<i64, ConfError>;
        Configuration::strings(&Configuration, &str) -> Result<Vec<String>, ConfError>;
        Configuration::socket_address(&Configuration, &str, u16) -> Result<HostPort, ConfError>;
        Configuration::optional_address(&Configuration, &str, u16)
            -> Result<Option<HostPort>, ConfError>;
        Configuration::bind_address(&Configuration, &str, &str, u16) -> Result<HostPort, ConfError>;
        Configuration::bad_value(&Configuration, &str, &str, &str) -> ConfError;
        Environment::empty() -> Environment;
        Environment::of_process() -> Environment;
        Environment::with_variable(Environment, &str, &str) -> Environment;
        Environment::with_property(Environment, &str, &str) -> Environment;
        Environment::variable(&Environment, &str) -> Option<&str>;
        Environment::property(&Environment, &str) -> Option<&str>;
        GenericOptions::load(&GenericOptions, Environment) -> Result<Configuration, ConfError>;
        GenericOptions::read(&GenericOptions, Environment) -> Result<Configuration, ConfError>;
        HostPort::parse(&str, u16) -> Result<HostPort, HostPortError>;
        HostPort::is_wildcard(&HostPort) -> bool;
        HostPort::listen_address(&HostPort) -> io::Result<SocketAddr>;
        ProviderProblem::KeyStore(KeyStoreError) -> ProviderProblem;
        QuorumJournalUri::parse(&str) -> Result<QuorumJournalUri, QuorumJournalUriError>;
        TimeUnit::nanos(TimeUnit) -> i128;
        TimeUnit::convert(TimeUnit, i64, TimeUnit) -> i64;
        java_trim(&str) -> &str;
        trimmed_strings(&str) -> Vec<String>;
    }
}

mod conf_nameservices {

    use hadoop_common::conf::nameservices::{
        NAMENODE_RPC_PORT, NameNodeAddress, SharedEditsError, check_journal_addresses,
        effective_key, internal_nameservices, namenode_ids, namenode_rpc_addresses,
        namenode_web_servers, nameservices, shared_edits_dir, shared_journal, suffixed_key,
    };
    use hadoop_common::conf::{
        ConfError, Configuration, HostPort, QuorumJournalUri, QuorumJournalUriError,
    };

    constant!(NAMENODE_RPC_PORT: u16);
    fields!(NameNodeAddress {
        nameservice: Option<String>, namenode: Option<String>, address: HostPort,
    });
    variants!(SharedEditsError: Conf, Differing, Uri);
    fields!(SharedEditsError::Differing { nameservice: String, found: Vec<Option<String>> });
    signatures! {
        SharedEditsError::Conf(ConfError) -> SharedEditsError;
        SharedEditsError::Uri(QuorumJournalUriError) -> SharedEditsError;
        check_journal_addresses(&Configuration) -> Result<(), ConfError>;
        effective_key(&Configuration, &str, &str, Option<&str>) -> String;
        internal_nameservices(&Configuration) -> Result<Vec<String>, ConfError>;
        namenode_ids(&Configuration, &str) -> Result<Vec<String>, ConfError>;
        namenode_rpc_addresses(&Configuration) -> Result<Vec<NameNodeAddress>, ConfError>;
        namenode_web_servers(&Configuration, &NameNodeAddress) -> Result<Vec<String>, ConfError>;
        nameservices(&Configuration) -> Result<Vec<String>, ConfError>;
        shared_edits_dir(&Configuration, Option<&str>) -> Result<Option<String>, SharedEditsError>;
        shared_journal(&Configuration, Option<&str>)
            -> Result<Option<QuorumJournalUri>, SharedEditsError>;
        suffixed_key(&str, Option<&str>, Option<&str>) -> String;
    }
}

mod journal_nodes {

    use hadoop_common::conf::{Configuration, QuorumJournalUri};
    use hadoop_common::journal_nodes::{NoAddress, SharedJournal};

    fields!(SharedJournal { written: QuorumJournalUri, has_group_names: bool });
    signatures! {
        SharedJournal::new(&Configuration, QuorumJournalUri) -> SharedJournal;
        SharedJournal::resolve(&SharedJournal) -> Result<QuorumJournalUri, NoAddress>;
        SharedJournal::resolve_apart(&SharedJournal).await -> Result<QuorumJournalUri, NoAddress>;
    }
}
