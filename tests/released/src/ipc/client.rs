//! The items of `client` in `hadoop-ipc`.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use hadoop_common::conf::Configuration;
use hadoop_common::security::{HostNames, KerberosError, SecurityError};
use hadoop_ipc::call::RpcException;
use hadoop_ipc::client::{
    Client, ClientError, ClientOptions, Closed, Disconnected, HowClosed, Identity, RemoteException,
    SecureClient, Target,
};
use hadoop_ipc::frame::FrameError;
use hadoop_ipc::kerberos::Login;
use hadoop_ipc::sasl::SaslError;
use hadoop_proto::common::rpc_response_header_proto::RpcErrorCodeProto;
use hadoop_proto::{Message, Required};

variants!(ClientError:
    Remote, Connect, Authentication, Kerberos, Timeout, Closed, Frame, Malformed,
);
fields!(ClientError::Connect { target: Target, source: Arc<io::Error> });
fields!(ClientError::Timeout { target: Target, after: Duration });
fields!(ClientOptions {
    protocol: String,
    connection_protocol: String,
    version: u64,
    identity: Identity,
    connect_timeout: Duration,
    call_timeout: Duration,
    ping_interval: Duration,
    max_idle: Duration,
    max_calls_in_flight: usize,
    max_response_length_bytes: usize,
});
fields!(Closed { how: HowClosed, reason: Arc<str> });
fields!(Disconnected { peer: SocketAddr, error: ClientError });
variants!(HowClosed: HungUp, Reset, Broken, Here);
variants!(Identity: Claimed, Proved);
fields!(RemoteException { exception: RpcException, code: Option<RpcErrorCodeProto>, fatal: bool });
fields!(Target { host: String, port: u16 });
signatures! {
    Client::new(Target, ClientOptions) -> Client;
    Client::target(&Client) -> &Target;
    Client::connect(&Client).await -> Result<(), ClientError>;
    Client::disconnected(&Client).await -> Option<Disconnected>;
    Client::peer(&Client).await -> Option<SocketAddr>;
    Client::disconnect(&Client).await -> ();
    ClientError::Remote(RemoteException) -> ClientError;
    ClientError::Authentication(SaslError) -> ClientError;
    ClientError::Kerberos(KerberosError) -> ClientError;
    ClientError::Closed(Closed) -> ClientError;
    ClientError::Frame(FrameError) -> ClientError;
    ClientError::Malformed(Arc<str>) -> ClientError;
    Identity::Claimed(Option<String>) -> Identity;
    Identity::Proved(Arc<SecureClient>) -> Identity;
    Identity::of_user(&Configuration, &str) -> Result<Identity, SecurityError>;
    Identity::of(&Configuration, Option<Login>, &str) -> Result<Identity, SecurityError>;
    SecureClient::from_configuration(&Configuration, Login, &str, Arc<dyn HostNames>)
        -> Result<SecureClient, SecurityError>;
    SecureClient::login(&SecureClient) -> &Login;
}

async fn client_call<Req: Message, Resp: Required>(
    this: &Client,
    method: &str,
    request: &Req,
) -> Result<Resp, ClientError> {
    Client::call::<Req, Resp>(this, method, request).await
}

async fn client_call_within<Req: Message, Resp: Required>(
    this: &Client,
    limit: Duration,
    method: &str,
    request: &Req,
) -> Result<Resp, ClientError> {
    Client::call_within::<Req, Resp>(this, limit, method, request).await
}

fn client_options_new(
    protocol: impl Into<String>,
    version: u64,
    identity: impl Into<Identity>,
) -> ClientOptions {
    ClientOptions::new(protocol, version, identity)
}

fn target_new(host: impl Into<String>, port: u16) -> Target {
    Target::new(host, port)
}
