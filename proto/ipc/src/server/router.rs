use std::{collections::BTreeMap, future, io, net::SocketAddr, sync::Arc};

use bytes::Bytes;
use futures_util::{FutureExt, future::BoxFuture};
use hadoop_proto::{
    Message,
    common::{
        GetProtocolSignatureRequestProto, GetProtocolSignatureResponseProto,
        GetProtocolVersionsRequestProto, GetProtocolVersionsResponseProto, ProtocolSignatureProto,
        ProtocolVersionProto, RequestHeaderProto, rpc_response_header_proto::RpcErrorCodeProto,
    },
};

use crate::{
    call::{CallError, Failure, RpcException, decode_request},
    class_name,
    frame::split_delimited,
};

/// Routes each call to its protocol, and builds the error replies for calls that cannot be routed.
/// Source: `ProtobufRpcEngine2.Server.ProtoBufRpcInvoker`.
pub struct Router {
    /// The protocols by name and version, including `ProtocolMetaInfoPB`.
    protocols: BTreeMap<&'static str, BTreeMap<u64, Arc<dyn Protocol>>>,
}

impl Router {
    /// Creates a router for `protocols` and `ProtocolMetaInfoPB`. Each protocol may appear only
    /// once.
    pub fn new(protocols: Vec<Arc<dyn Protocol>>) -> io::Result<Self> {
        let descriptors = protocols.iter().map(|protocol| protocol.descriptor().clone());
        let descriptors = descriptors.chain([MetaInfo::DESCRIPTOR]).collect();
        let meta_info: Arc<dyn Protocol> = Arc::new(MetaInfo { descriptors });
        let mut router = Self { protocols: BTreeMap::new() };
        for protocol in protocols.into_iter().chain([meta_info]) {
            let ProtocolDescriptor { name, version, .. } = *protocol.descriptor();
            if router.protocols.entry(name).or_default().insert(version, protocol).is_some() {
                let text = format!("protocol {name} version {version} is registered twice");
                return Err(io::Error::new(io::ErrorKind::InvalidInput, text));
            }
        }
        Ok(router)
    }

    /// Splits the body of a packet into its method and its request, and selects the protocol that
    /// handles the call.
    pub fn route(
        &self,
        mut body: Bytes,
        caller: Arc<Caller>,
    ) -> Result<(Arc<dyn Protocol>, Call), Failure> {
        // Hadoop's server never replies to a call with a malformed method header. This server
        // replies with an error.
        let header = split_delimited(&mut body)
            .ok_or_else(|| invalid("RequestHeaderProto is missing or truncated"))?;
        let header: RequestHeaderProto =
            hadoop_proto::decode(header).map_err(|error| invalid(error.to_string()))?;
        let name = header.declaring_class_protocol_name;
        let version = header.client_protocol_version;
        let versions = self.protocols.get(name.as_str()).ok_or_else(|| unknown_protocol(&name))?;
        let protocol = versions.get(&version).cloned().ok_or_else(|| {
            let highest = versions.keys().next_back().copied().unwrap_or_default();
            version_mismatch(&name, version, highest)
        })?;
        let request = split_delimited(&mut body)
            .ok_or_else(|| invalid("the request message is missing or truncated"))?;
        Ok((protocol, Call { method: header.method_name, request, caller }))
    }
}

/// Builds the reply to a call whose handler returned an error.
pub(super) fn call_failure(error: CallError, method: &str, caller: &Caller) -> Failure {
    match error {
        CallError::Exception(exception) => {
            Failure { code: RpcErrorCodeProto::ErrorApplication, exception }
        }
        CallError::NoSuchMethod => {
            // Hadoop prints the protocol of the connection, not the protocol of the call.
            let protocol = caller.protocol.as_deref().unwrap_or("null");
            let text = format!("Unknown method {method} called on {protocol} protocol.");
            Failure::new(RpcErrorCodeProto::ErrorNoSuchMethod, class_name::RPC_NO_SUCH_METHOD, text)
        }
    }
}

fn unknown_protocol(name: &str) -> Failure {
    let text = format!("Unknown protocol: {name}");
    Failure::new(RpcErrorCodeProto::ErrorNoSuchProtocol, class_name::RPC_NO_SUCH_PROTOCOL, text)
}

fn version_mismatch(name: &str, client: u64, server: u64) -> Failure {
    let text = format!("Protocol {name} version mismatch. (client = {client}, server = {server})");
    Failure::new(RpcErrorCodeProto::ErrorRpcVersionMismatch, class_name::RPC_VERSION_MISMATCH, text)
}

fn invalid(message: impl Into<String>) -> Failure {
    Failure::new(RpcErrorCodeProto::ErrorApplication, class_name::INVALID_PROTOCOL_BUFFER, message)
}

const PROTOBUF_KIND: &str = "RPC_PROTOCOL_BUFFER";

/// `ProtocolMetaInfoPB`: which protocols, versions and methods this server has.
struct MetaInfo {
    descriptors: Vec<ProtocolDescriptor>,
}

impl MetaInfo {
    const DESCRIPTOR: ProtocolDescriptor = ProtocolDescriptor {
        name: "org.apache.hadoop.ipc.ProtocolMetaInfoPB",
        version: 1,
        pb_class: "org.apache.hadoop.ipc.ProtocolMetaInfoPB",
        method_hashes: &[2899739261, 1444443140],
    };

    fn answer(&self, call: Call) -> Result<Bytes, CallError> {
        match call.method.as_str() {
            "getProtocolVersions" => self.versions(decode_request(call.request)?),
            "getProtocolSignature" => self.signature(decode_request(call.request)?),
            _ => Err(CallError::NoSuchMethod),
        }
    }

    /// Returns the supported versions of a protocol. Hadoop's own implementation always fails,
    /// because it omits the required `rpcKind`.
    fn versions(&self, request: GetProtocolVersionsRequestProto) -> Result<Bytes, CallError> {
        let versions = self.versions_of(&request.protocol)?;
        let response = GetProtocolVersionsResponseProto {
            protocol_versions: vec![ProtocolVersionProto {
                rpc_kind: PROTOBUF_KIND.into(),
                versions: versions.iter().map(|descriptor| descriptor.version).collect(),
            }],
        };
        Ok(response.encode_to_vec().into())
    }

    fn signature(&self, request: GetProtocolSignatureRequestProto) -> Result<Bytes, CallError> {
        let mut versions = self.versions_of(&request.protocol)?;
        if request.rpc_kind != PROTOBUF_KIND {
            versions.clear();
        }
        let signature = |descriptor: &ProtocolDescriptor| ProtocolSignatureProto {
            version: descriptor.version,
            methods: descriptor.method_hashes.to_vec(),
        };
        let protocol_signature = versions.into_iter().map(signature).collect();
        Ok(GetProtocolSignatureResponseProto { protocol_signature }.encode_to_vec().into())
    }

    fn versions_of(&self, pb_class: &str) -> Result<Vec<&ProtocolDescriptor>, CallError> {
        let found: Vec<_> =
            self.descriptors.iter().filter(|known| known.pb_class == pb_class).collect();
        if found.is_empty() {
            return Err(RpcException::new(class_name::CLASS_NOT_FOUND, pb_class).into());
        }
        Ok(found)
    }
}

impl Protocol for MetaInfo {
    fn descriptor(&self) -> &ProtocolDescriptor {
        &Self::DESCRIPTOR
    }

    fn call(self: Arc<Self>, call: Call) -> BoxFuture<'static, Result<Bytes, CallError>> {
        future::ready(self.answer(call)).boxed()
    }
}

/// The identifiers by which clients refer to a protocol.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ProtocolDescriptor {
    /// The value of `declaringClassProtocolName` in calls.
    pub name: &'static str,
    /// The value of `clientProtocolVersion` in calls.
    pub version: u64,
    /// The Java class of the protobuf interface, which `ProtocolMetaInfoPB` requests refer to.
    pub pb_class: &'static str,
    /// Hadoop's fingerprints of the methods, in the order in which Hadoop lists them.
    pub method_hashes: &'static [u32],
}

/// A protocol that this server implements.
pub trait Protocol: Send + Sync + 'static {
    /// Returns the protocol's name, version and method fingerprints.
    fn descriptor(&self) -> &ProtocolDescriptor;

    /// Executes a call, and returns the encoded response message without a delimiter.
    ///
    /// The calls of one connection run concurrently, and each reply is sent when its call finishes.
    /// A call keeps running if its connection is lost.
    fn call(self: Arc<Self>, call: Call) -> BoxFuture<'static, Result<Bytes, CallError>>;

    /// Like [`call`](Self::call), for a protocol that must recognize a client across connections.
    /// A client chooses its ID at random, and sends it with every call.
    fn call_from(
        self: Arc<Self>,
        _client_id: Bytes,
        call: Call,
    ) -> BoxFuture<'static, Result<Bytes, CallError>> {
        self.call(call)
    }
}

/// One call of a method.
#[derive(Debug, Clone)]
pub struct Call {
    /// The method name on the wire, such as `newEpoch`.
    pub method: String,
    /// The encoded request message, without its delimiter; a slice of the packet.
    pub request: Bytes,
    /// The client that made the call.
    pub caller: Arc<Caller>,
}

/// The client of a connection.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Caller {
    /// The claimed user name (SIMPLE) or the authenticated principal (Kerberos); `None` for an
    /// anonymous client.
    pub user: Option<String>,
    /// The client's address.
    pub address: SocketAddr,
    /// The protocol named in the connection context.
    pub protocol: Option<String>,
}
