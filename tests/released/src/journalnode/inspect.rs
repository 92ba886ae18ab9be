//! The items of `inspect` in `journalnode`.

use std::net::SocketAddr;
use std::os::fd::OwnedFd;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::SystemTime;
use std::{io, net};

use hadoop_common::conf::HostPort;
use hadoop_proto::inspect::v1::{
    HistoryRequest, HistoryResponse, ScrubRequest, ScrubResponse, StatusResponse, TailRequest,
    TailResponse, Transaction, WatchRequest,
};
use journalnode::inspect::{
    Describer, InspectAddress, InspectClient, InspectClientError, InspectContext, InspectError,
    InspectOptions, InspectServer, InspectState, Inspected, Reachable, TlsFiles,
    TransactionDescriber,
};
use journalnode::node::JournalNode;
use journalnode::quorum::engine::Op;
use journalnode::scrub::Scrubber;
use journalnode::types::TxId;
use tonic::{Status, Streaming};

fields!(InspectAddress { address: SocketAddr, tls: Option<TlsFiles> });
variants!(InspectClientError: NobodyListens, Unreachable, HungUp, Tls, Identity, Older, Refused);
fields!(InspectClientError::NobodyListens { node: HostPort });
fields!(InspectClientError::Unreachable { node: HostPort, reason: String });
fields!(InspectClientError::HungUp { node: HostPort, reason: String });
fields!(InspectClientError::Tls { node: HostPort, reason: String });
fields!(InspectClientError::Older { node: HostPort, call: &'static str });
fields!(InspectClientError::Refused { node: HostPort, reason: String });
fields!(InspectContext {
    node: Arc<JournalNode>, scrubber: Arc<Scrubber>, rpc_address: SocketAddr,
    http_address: SocketAddr, started: SystemTime,
});
variants!(InspectError: Bind, Read, Tls);
fields!(InspectError::Bind { address: SocketAddr, source: io::Error });
fields!(InspectError::Read { path: PathBuf, source: io::Error });
variants!(InspectOptions: Off, On);
fields!(InspectOptions::Off { reason: String, asked_for: bool });
variants!(InspectState: Off, Yes, Failed);
fields!(TlsFiles { certificate: PathBuf, key: PathBuf, client_ca: PathBuf });
signatures! {
    InspectAddress::is_open_to_all(&InspectAddress) -> bool;
    InspectClient::connect(&HostPort, Option<&TlsFiles>).await
        -> Result<InspectClient, InspectClientError>;
    InspectClient::status(&mut InspectClient).await -> Result<StatusResponse, InspectClientError>;
    InspectClient::watch(&mut InspectClient, WatchRequest).await
        -> Result<Streaming<StatusResponse>, InspectClientError>;
    InspectClient::history(&mut InspectClient, HistoryRequest).await
        -> Result<HistoryResponse, InspectClientError>;
    InspectClient::tail(&mut InspectClient, TailRequest).await
        -> Result<Streaming<TailResponse>, InspectClientError>;
    InspectClient::scrub(&mut InspectClient, ScrubRequest).await
        -> Result<Streaming<ScrubResponse>, InspectClientError>;
    InspectClient::failed(&InspectClient, &'static str, &Status) -> InspectClientError;
    InspectClientError::Identity(InspectError) -> InspectClientError;
    InspectError::Tls(String) -> InspectError;
    InspectOptions::On(InspectAddress) -> InspectOptions;
    InspectOptions::address(&InspectOptions) -> Option<SocketAddr>;
    InspectServer::bind(&InspectAddress).await -> Result<InspectServer, InspectError>;
    InspectServer::resume(net::TcpListener, &InspectAddress) -> Result<InspectServer, InspectError>;
    InspectServer::listener(&InspectServer) -> io::Result<OwnedFd>;
    InspectServer::local_addr(&InspectServer) -> SocketAddr;
    TlsFiles::check(&TlsFiles) -> Result<(), InspectError>;
    TransactionDescriber::within(Option<TxId>) -> TransactionDescriber;
    TransactionDescriber::describe(&mut TransactionDescriber, &Op, bool) -> Transaction;
}

async fn inspect_server_serve(
    this: InspectServer,
    inspected: Arc<InspectContext>,
    stop: impl Future<Output = ()> + Send,
) {
    InspectServer::serve(this, inspected, stop).await;
}
