//! The options for Hadoop's commands that can take longer than the clients' timeout.

/// Turns off the call timeout of `hdfs dfs` and `hdfs dfsadmin`. Otherwise a slow call fails, or is
/// sent again and again while the NameNode computes every copy.
///
/// Hadoop 2.7 times out if pings are off, and later releases also after their RPC timeout. The
/// options must precede the operation, such as `-saveNamespace`.
pub const NO_CALL_TIMEOUT: &str = "-D ipc.client.ping=true -D ipc.client.rpc-timeout.ms=0";
