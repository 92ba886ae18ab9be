//! The items of `daemon`, `logging`, `settings`, `slow_disk` and `tls` in `journalnode`.

mod daemon {
    use std::io;
    use std::net::SocketAddr;
    use std::path::PathBuf;
    use std::sync::Arc;
    use std::time::Duration;

    use hadoop_common::conf::{ConfError, Configuration};
    use hadoop_common::security::{KerberosError, SecurityError};
    use hadoop_common::tls::TlsError;
    use journalnode::daemon::{
        Daemon, Exit, HandOverError, HandOverRequests, Predecessor, Program, Requests, StartError,
        raise_descriptor_limit, stop_signal,
    };
    use journalnode::journal::ExportError;
    use journalnode::logging::LogLevels;
    use journalnode::node::DirectoryError;
    use journalnode::settings::SettingsError;
    use journalnode::types::JournalId;

    variants!(Exit: StartFailed, Terminated, Interrupted, Replaced);
    variants!(HandOverError:
        Init, Start, Silent, Refused, Language, Busy, Journal, Channel, Stopped,
    );
    fields!(HandOverError::Start { program: PathBuf, source: io::Error });
    fields!(HandOverError::Silent { step: &'static str, limit: Duration, source: io::Error });
    fields!(HandOverError::Journal { id: JournalId, source: ExportError });
    variants!(StartError:
        Conf, Settings, Directory, Kerberos, Authorization, HandOver, Tls, NoEntrance, Bind,
    );
    fields!(StartError::Bind {
        address: SocketAddr, key: &'static str, bind_host_key: &'static str, source: io::Error,
    });
    signatures! {
        Daemon::start(Configuration, Arc<LogLevels>).await -> Result<Daemon, StartError>;
        Daemon::succeed(Configuration, Arc<LogLevels>, Predecessor).await
            -> Result<Daemon, StartError>;
        Daemon::rpc_address(&Daemon) -> SocketAddr;
        Daemon::http_address(&Daemon) -> SocketAddr;
        Daemon::inspect_address(&Daemon) -> Option<SocketAddr>;
        Daemon::replaceable(Daemon, Program, HandOverRequests) -> Daemon;
        Exit::status(Exit) -> u8;
        HandOverError::Refused(String) -> HandOverError;
        HandOverError::Language(String) -> HandOverError;
        HandOverError::Busy(Duration) -> HandOverError;
        HandOverError::Channel(io::Error) -> HandOverError;
        HandOverRequests::listen() -> io::Result<HandOverRequests>;
        Predecessor::of_process() -> io::Result<Option<Predecessor>>;
        Program::of_process() -> io::Result<Program>;
        StartError::Conf(ConfError) -> StartError;
        StartError::Settings(SettingsError) -> StartError;
        StartError::Directory(DirectoryError) -> StartError;
        StartError::Kerberos(KerberosError) -> StartError;
        StartError::Authorization(SecurityError) -> StartError;
        StartError::HandOver(HandOverError) -> StartError;
        StartError::Tls(TlsError) -> StartError;
        StartError::explain(&StartError, &Configuration) -> String;
        StartError::culprit(&StartError, &Configuration) -> Option<(Configuration, String)>;
        StartError::key(&StartError, &Configuration) -> Option<String>;
        raise_descriptor_limit() -> ();
    }

    async fn daemon_serve(this: Daemon, stop: impl Future<Output = Exit>) -> Exit {
        Daemon::serve(this, stop).await
    }

    fn call_stop_signal() -> io::Result<impl Future<Output = Exit>> {
        stop_signal()
    }
}

mod logging {
    use std::sync::Arc;

    use hadoop_common::logging::LogFormat;
    use journalnode::logging::{LevelName, LogLevels, LoggingError};
    use tracing::level_filters::LevelFilter;
    use tracing_subscriber::reload;
    use tracing_subscriber::util::TryInitError;

    fields!(LevelName { 0: LevelFilter });
    variants!(LoggingError: Installed, TooMany, Reload);
    signatures! {
        LevelName::parse(&str) -> Option<LevelName>;
        LogLevels::install(LogFormat) -> Result<Arc<LogLevels>, LoggingError>;
        LogLevels::effective(&LogLevels, &str) -> LevelName;
        LogLevels::set(&LogLevels, &str, LevelName) -> Result<(), LoggingError>;
        LoggingError::Installed(TryInitError) -> LoggingError;
        LoggingError::Reload(reload::Error) -> LoggingError;
    }
}

mod settings {
    use std::collections::BTreeMap;
    use std::io;
    use std::net::SocketAddr;
    use std::path::PathBuf;
    use std::time::Duration;

    use hadoop_cluster::web::Credentials;
    use hadoop_common::conf::{ConfError, Configuration, HostPort};
    use hadoop_common::security::{NameError, SecurityError};
    use hadoop_ipc::kerberos::{KerberosOptions, Login};
    use hadoop_ipc::server::ServerOptions;
    use journalnode::http::Access;
    use journalnode::index::IndexOptions;
    use journalnode::inspect::{InspectOptions, TlsFiles};
    use journalnode::journal::JournalOptions;
    use journalnode::node::EditsDirectories;
    use journalnode::scrub::ScrubOptions;
    use journalnode::settings::{
        EDITS_DIR, HTTP_ADDRESS, HTTP_BIND_HOST, HTTP_POLICY, HTTPS_ADDRESS, HTTPS_BIND_HOST,
        HttpsOptions, INSPECT_ADDRESS, INSPECT_TLS_CERTIFICATE, KEYTAB, PRINCIPAL, RPC_ADDRESS,
        RPC_BIND_HOST, Settings, SettingsError, WebOptions, access, credentials, inspect_host_port,
        inspect_tls, introduced, server_store, user_credentials,
    };
    use journalnode::sync::SyncOptions;
    use journalnode::tls::ServerTlsOptions;

    constant!(EDITS_DIR: &str);
    constant!(HTTPS_ADDRESS: &str);
    constant!(HTTPS_BIND_HOST: &str);
    constant!(HTTP_ADDRESS: &str);
    constant!(HTTP_BIND_HOST: &str);
    constant!(HTTP_POLICY: &str);
    fields!(HttpsOptions { address: SocketAddr, tls: ServerTlsOptions });
    constant!(INSPECT_ADDRESS: &str);
    constant!(INSPECT_TLS_CERTIFICATE: &str);
    constant!(KEYTAB: &str);
    constant!(PRINCIPAL: &str);
    constant!(RPC_ADDRESS: &str);
    constant!(RPC_BIND_HOST: &str);
    fields!(Settings {
        edits_dir: PathBuf, edits_dirs_by_nameservice: BTreeMap<String, PathBuf>,
        edits_dirs_at_start: Vec<Option<String>>, rpc_address: SocketAddr, web: WebOptions,
        credentials: Credentials, kerberos: Option<KerberosOptions>, rpc: ServerOptions,
        journals: JournalOptions, transfer_timeout: Duration, transfer_bandwidth: Option<u64>,
        sync: SyncOptions, scrub: ScrubOptions, index: IndexOptions, inspect: InspectOptions,
    });
    variants!(SettingsError: Conf, Value, Resolve, Security, Name, Missing, NoCertificate);
    fields!(SettingsError::Value { key: &'static str, value: String, reason: &'static str });
    fields!(SettingsError::Resolve { key: &'static str, host: String, source: io::Error });
    fields!(SettingsError::Missing { key: &'static str });
    fields!(WebOptions { http: Option<SocketAddr>, https: Option<HttpsOptions> });
    signatures! {
        Settings::from_conf(&Configuration) -> Result<Settings, SettingsError>;
        Settings::directories(&Settings) -> EditsDirectories;
        SettingsError::Conf(ConfError) -> SettingsError;
        SettingsError::Security(SecurityError) -> SettingsError;
        SettingsError::Name(NameError) -> SettingsError;
        SettingsError::NoCertificate(String) -> SettingsError;
        SettingsError::key(&SettingsError) -> Option<&str>;
        WebOptions::https_address(&WebOptions) -> Option<SocketAddr>;
        access(&Configuration, Option<&Login>) -> Result<Access, SettingsError>;
        credentials(&Configuration) -> Credentials;
        inspect_host_port(&Configuration) -> Result<HostPort, SettingsError>;
        inspect_tls(&Configuration) -> Result<Option<TlsFiles>, SettingsError>;
        introduced(&Configuration, &Credentials, Option<&Login>)
            -> Result<Credentials, SettingsError>;
        server_store(&Configuration) -> Option<Configuration>;
        user_credentials(&Configuration) -> Result<Credentials, SettingsError>;
    }
}

mod slow_disk {
    use std::sync::Arc;

    use journalnode::node::JournalNode;
    use journalnode::slow_disk::SlowDiskWatch;

    signatures! {
        SlowDiskWatch::new(Arc<JournalNode>) -> SlowDiskWatch;
        SlowDiskWatch::run(SlowDiskWatch).await -> ();
    }
}

mod tls {
    use std::time::Duration;

    use journalnode::tls::{
        CipherRules, ClientTls, ClientTlsOptions, HostCheck, IdentitySource, ServerTls,
        ServerTlsOptions, TlsError, TrustSource,
    };

    fields!(CipherRules { include: Vec<String>, exclude: Vec<String> });
    fields!(ServerTlsOptions {
        identity: IdentitySource, callers: Option<TrustSource>, ciphers: CipherRules,
        reload_interval: Option<Duration>,
    });
    signatures! {
        ServerTls::open(ServerTlsOptions) -> Result<ServerTls, TlsError>;
    }
}
