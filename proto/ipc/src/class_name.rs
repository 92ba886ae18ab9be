//! The names of Java exception classes as they appear on the wire. Hadoop clients instantiate these
//! classes by reflection, so each class must exist in Hadoop or in the JDK.

/// The client uses a different version of a protocol, or of RPC itself.
pub(crate) const RPC_VERSION_MISMATCH: &str = "org.apache.hadoop.ipc.RPC$VersionMismatch";

/// A connection-level failure in the RPC layer.
pub(crate) const IPC_EXCEPTION: &str = "org.apache.hadoop.ipc.IpcException";

/// A packet violates the RPC protocol.
pub(crate) const RPC_SERVER_EXCEPTION: &str = "org.apache.hadoop.ipc.RpcServerException";

/// The server does not implement the requested protocol.
pub const RPC_NO_SUCH_PROTOCOL: &str = "org.apache.hadoop.ipc.RpcNoSuchProtocolException";

/// The protocol does not have the requested method.
pub const RPC_NO_SUCH_METHOD: &str = "org.apache.hadoop.ipc.RpcNoSuchMethodException";

/// A message that cannot be decoded as its declared type.
pub(crate) const INVALID_PROTOCOL_BUFFER: &str =
    "org.apache.hadoop.thirdparty.protobuf.InvalidProtocolBufferException";

/// An authentication method that is not enabled.
pub const ACCESS_CONTROL: &str = "org.apache.hadoop.security.AccessControlException";

/// The user may not use the protocol, or may not impersonate another user.
pub const AUTHORIZATION: &str = "org.apache.hadoop.security.authorize.AuthorizationException";

/// Failures of a SASL negotiation.
pub const SASL: &str = "javax.security.sasl.SaslException";

/// An unhealthy NameNode.
pub const HEALTH_CHECK_FAILED: &str = "org.apache.hadoop.ha.HealthCheckFailedException";

/// An HA state transition failed.
pub const SERVICE_FAILED: &str = "org.apache.hadoop.ha.ServiceFailedException";

/// The server cannot handle the call yet, and the client should retry.
pub const RETRIABLE: &str = "org.apache.hadoop.ipc.RetriableException";

/// The NameNode does not support the operation while it is standby.
pub const STANDBY: &str = "org.apache.hadoop.ipc.StandbyException";

/// The server tried to connect to another server, and the connection was refused.
pub const CONNECT: &str = "java.net.ConnectException";

/// The server called another server, and the call timed out.
pub const SOCKET_TIMEOUT: &str = "java.net.SocketTimeoutException";

/// Any IO failure.
pub const IO: &str = "java.io.IOException";

/// A bad argument.
pub const ILLEGAL_ARGUMENT: &str = "java.lang.IllegalArgumentException";

/// A bug: an unexpected failure of the handler.
pub const RUNTIME: &str = "java.lang.RuntimeException";

/// A broken invariant.
pub const ASSERTION: &str = "java.lang.AssertionError";

/// An unknown class name.
pub(crate) const CLASS_NOT_FOUND: &str = "java.lang.ClassNotFoundException";
