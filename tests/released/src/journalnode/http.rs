//! The items of `fetch`, `http` and `overview` in `journalnode`.

mod fetch {
    use std::time::Duration;

    use journalnode::engine::Fetch;
    use journalnode::fetch::{
        ClientLogin, Credentials, FetchError, Introduction, KerberosLogin, SegmentFetcher, Ticket,
    };
    use journalnode::storage::disk::Blocking;
    use journalnode::storage::{JournalFiles, StorageError};
    use journalnode::types::{SegmentFile, TxId};

    variants!(FetchError:
        UnsupportedUrl, Connect, Timeout, Status, NoContentLength, NoSpace, Length, Digest,
        OtherSegment, Stopping, Storage,
    );
    fields!(FetchError::UnsupportedUrl { url: String });
    fields!(FetchError::Connect { url: String, reason: String });
    fields!(FetchError::Timeout { url: String, after: Duration });
    fields!(FetchError::Status { url: String, status: u16, reason: String });
    fields!(FetchError::NoContentLength { url: String });
    fields!(FetchError::NoSpace {
        url: String,
        needed_bytes: u64,
        free_bytes: u64,
        reserve_bytes: u64,
    });
    fields!(FetchError::Length { url: String, received: u64, advertised: u64 });
    fields!(FetchError::Digest { url: String, computed: String, advertised: String });
    fields!(FetchError::OtherSegment { url: String, found: Option<TxId>, expected: TxId });
    signatures! {
        FetchError::Storage(StorageError) -> FetchError;
        SegmentFetcher::showing(SegmentFetcher, &Credentials) -> SegmentFetcher;
        SegmentFetcher::reserving(SegmentFetcher, u64) -> SegmentFetcher;
        SegmentFetcher::new(Duration) -> SegmentFetcher;
        SegmentFetcher::throttled(Duration, Option<u64>) -> SegmentFetcher;
        SegmentFetcher::with_credentials(SegmentFetcher, &Credentials) -> SegmentFetcher;
        SegmentFetcher::with_reserve(SegmentFetcher, u64) -> SegmentFetcher;
        SegmentFetcher::stop(&SegmentFetcher) -> ();
        SegmentFetcher::fetch(&SegmentFetcher, &JournalFiles, &Fetch, Blocking).await
            -> Result<(), FetchError>;
        SegmentFetcher::fetch_finalized(
            &SegmentFetcher, &JournalFiles, SegmentFile, &str, Blocking,
        ).await -> Result<(), FetchError>;
        SegmentFetcher::fetch_copy(
            &SegmentFetcher, &JournalFiles, SegmentFile, usize, &str, Blocking,
        ).await -> Result<(), FetchError>;
        SegmentFetcher::refusal_page(&SegmentFetcher, &str).await -> Result<String, FetchError>;
    }
}

mod http {
    use std::collections::BTreeSet;
    use std::io;
    use std::net::{IpAddr, SocketAddr};
    use std::os::fd::OwnedFd;
    use std::path::Path;
    use std::sync::Arc;
    use std::time::{Duration, SystemTime};

    use axum::http::uri::Scheme;
    use axum::http::{HeaderName, HeaderValue};
    use hadoop_common::conf::{ConfError, Configuration};
    use hadoop_common::security::{AuthToLocal, GroupMapping, KerberosError};
    use hadoop_ipc::kerberos::Login;
    use hadoop_ipc::net;
    use hadoop_ipc::server::metrics::RpcMetrics;
    use journalnode::http::{
        Accepted, Access, Entrance, Filter, FilterOptions, HttpListener, HttpOptions, HttpServer,
        Kdc, Kind, KnownCallers, Negotiator, Requestors, Site, Spnego,
    };
    use journalnode::inspect::InspectState;
    use journalnode::logging::LogLevels;
    use journalnode::node::JournalNode;
    use journalnode::overview::OverviewRelay;
    use journalnode::tls::ServerTls;

    use crate::any;

    fields!(Accepted { principal: String, user: String, answer: Vec<u8> });
    fields!(Access { filter: Option<Filter>, requestors: Option<Requestors> });
    fields!(HttpOptions {
        idle_timeout: Duration, max_header_bytes: usize, max_connections: usize,
        extra_headers: Vec<(HeaderName, HeaderValue)>,
    });
    variants!(Kind: Simple, Kerberos);
    fields!(Kind::Simple { anonymous: bool });
    fields!(Requestors { principals: BTreeSet<String>, own_user: String });
    fields!(Site {
        node: Arc<JournalNode>, rpc: Arc<RpcMetrics>, rpc_address: SocketAddr, conf: Configuration,
        groups: Arc<dyn GroupMapping>, logging: Arc<LogLevels>, started: SystemTime,
        bandwidth: Option<u64>, inspect: InspectState, access: Access,
    });
    signatures! {
        Filter::new(FilterOptions, Option<Arc<dyn Negotiator>>) -> Filter;
        Filter::guarding(Filter, &[&'static str]) -> Filter;
        Filter::knowing(Filter, Arc<KnownCallers>) -> Filter;
        Filter::known_callers(&Filter) -> Option<&Arc<KnownCallers>>;
        FilterOptions::from_conf(&Configuration) -> Result<Option<FilterOptions>, ConfError>;
        FilterOptions::is_open(&FilterOptions) -> bool;
        FilterOptions::kind(&FilterOptions) -> Kind;
        HttpListener::bind(SocketAddr, Option<ServerTls>) -> io::Result<HttpListener>;
        HttpListener::on(net::TcpListener, Option<ServerTls>) -> io::Result<HttpListener>;
        HttpListener::address(&HttpListener) -> SocketAddr;
        HttpListener::scheme(&HttpListener) -> Scheme;
        HttpListener::listener(&HttpListener) -> io::Result<OwnedFd>;
        HttpOptions::from_conf(&Configuration) -> Result<HttpOptions, ConfError>;
        HttpServer::main_entrance(&HttpServer) -> &HttpListener;
        HttpServer::bind(SocketAddr, HttpOptions).await -> io::Result<HttpServer>;
        HttpServer::on(HttpListener, Option<HttpListener>, HttpOptions) -> HttpServer;
        HttpServer::showing(HttpServer, Arc<OverviewRelay>) -> HttpServer;
        HttpServer::logged_in(HttpServer, Option<Login>) -> HttpServer;
        HttpServer::main_listener(&HttpServer) -> &HttpListener;
        HttpServer::local_addr(&HttpServer) -> SocketAddr;
        KnownCallers::new(Arc<dyn Kdc>, AuthToLocal) -> KnownCallers;
        KnownCallers::remember(&KnownCallers, IpAddr, &str) -> ();
        Spnego::new(&str, &Path, AuthToLocal) -> Result<Spnego, KerberosError>;
        Spnego::with_all_keys(&Path, AuthToLocal) -> Result<Spnego, KerberosError>;
    }

    fn http_server_entrances(this: &HttpServer) -> impl Iterator<Item = &HttpListener> {
        HttpServer::entrances(this)
    }

    fn http_server_listeners(this: &HttpServer) -> impl Iterator<Item = &HttpListener> {
        HttpServer::listeners(this)
    }

    async fn http_server_serve(
        this: HttpServer,
        site: Arc<Site>,
        shutdown: impl Future<Output = ()>,
    ) {
        HttpServer::serve(this, site, shutdown).await;
    }

    #[derive(Debug)]
    struct CustomKdc;

    impl Kdc for CustomKdc {
        fn answers(&self) -> bool {
            any()
        }
    }

    #[derive(Debug)]
    struct CustomNegotiator;

    impl Negotiator for CustomNegotiator {
        fn accept(&self, _: &[u8]) -> Result<Accepted, String> {
            any()
        }
    }
}

mod overview {
    use std::sync::Arc;

    use hadoop_common::conf::Configuration;
    use hadoop_common::overview::Response;
    use hadoop_ipc::client::Identity;
    use journalnode::node::JournalNode;
    use journalnode::overview::OverviewRelay;

    signatures! {
        OverviewRelay::new(&Configuration, Arc<JournalNode>, &Identity, &Identity) -> OverviewRelay;
        OverviewRelay::read(&OverviewRelay).await -> Response;
    }
}
