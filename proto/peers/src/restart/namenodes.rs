//! Queries the roles of one nameservice's NameNodes, and requests edit log rolls.
//!
//! A roll uses `ClientProtocol.rollEdits`, because service-level authorization reserves
//! `NamenodeProtocol` for NameNodes. A roll holds the NameNode's write lock, so the node backs off
//! between requests.
//!
//! Hadoop uses `RetriableException` and `StandbyException` for a full call queue too, so the
//! message decides. An observer serves reads, so a successful read does not identify the active
//! NameNode.

use std::io::ErrorKind;
use std::time::Duration;

use crate::configured::RpcAddresses;
use crate::file_system::{CLIENT_PROTOCOL, FileSystemClient, roll_edits};
use crate::ha_service::{HA_PROTOCOL, NameNodeState, service_status};
use crate::poll_error::is_access_denied;
use crate::reason;
use crate::refusal::{is_busy, is_not_active, retry_while_busy};
use futures_util::future::join_all;
use hadoop_conf::HostPort;
use hadoop_ipc::client::{
    Client, ClientError, ClientOptions, Identity, Target, with_sasl_in_call_timeout,
};
use hadoop_proto::Message;
use hadoop_proto::client_protocol::{EmptyProto, TxIdRequest};

use super::quorum::WriterState;

/// A NameNode that accepts no connection in this time does not delay a shutdown.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(1);
/// If a NameNode does not respond in this time, the node requests no roll, and a shutdown waits.
const CALL_TIMEOUT: Duration = Duration::from_secs(2);

/// Longer than a NameNode waits for its JournalNodes, so that repeated reads never occupy more than
/// one of its handlers.
const READ_TIMEOUT: Duration = Duration::from_secs(60);

/// The NameNodes of one journal.
#[derive(Clone, Debug)]
pub struct NameNodes {
    addresses: Vec<RpcAddresses>,
    identity: Identity,
}

/// The reason why a NameNode did not roll the edit log.
#[derive(Debug, derive_more::Display)]
pub enum RollError {
    /// The caller is not an HDFS superuser.
    Denied(String),
    /// The NameNode definitely did not roll, and may accept the request later.
    Unavailable(String),
    /// The NameNode may have rolled.
    Failed(String),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Role {
    Active,
    /// The NameNode is starting, standby or observer.
    NotActive,
    /// The host refuses the connection.
    Stopped,
    /// The NameNode accepts connections, but does not report its role.
    Unresponsive,
    Unreachable,
}

/// `GetDatanodeReportRequestProto`.
#[derive(Clone, Copy, PartialEq, Message)]
struct DatanodeReportRequest {
    #[prost(int32, required, tag = "1")]
    kind: i32,
}

/// The DataNode report type to request, chosen because that report is usually empty.
const DECOMMISSIONING: i32 = 4;

impl NameNodes {
    /// Creates the client without calling any server.
    pub fn new(addresses: Vec<RpcAddresses>, identity: Identity) -> Self {
        Self { addresses, identity }
    }

    /// Polls all NameNodes for their roles.
    pub async fn writer(&self) -> WriterState {
        let polled =
            join_all(self.addresses.iter().map(|addresses| self.find_role(addresses))).await;
        let (addresses, roles): (Vec<_>, Vec<_>) = polled.into_iter().unzip();
        writer_among(&addresses, &roles)
    }

    /// Returns a NameNode's role, and the address to use for further calls. The service address is
    /// preferred, but a firewall may reserve it for DataNodes.
    async fn find_role(&self, RpcAddresses { client, service }: &RpcAddresses) -> (HostPort, Role) {
        let mut is_running = false;
        if let Some(service) = service {
            match self.role(service).await {
                role @ (Role::Active | Role::NotActive) => return (service.clone(), role),
                role => is_running = role == Role::Unresponsive,
            }
        }
        let role = match self.role(client).await {
            Role::Stopped | Role::Unreachable if is_running => Role::Unresponsive,
            role => role,
        };
        (client.clone(), role)
    }

    async fn role(&self, address: &HostPort) -> Role {
        // A NameNode whose Kerberos handshake is slow has accepted the connection, so the timeout
        // must not be reported as a failure to connect.
        let client = with_sasl_in_call_timeout(self.client(HA_PROTOCOL, address));
        let error = match retry_while_busy(|| service_status(&client, CALL_TIMEOUT)).await {
            Ok(status) if status.state == NameNodeState::Active => return Role::Active,
            Ok(_) => return Role::NotActive,
            Err(error) => error,
        };
        if !matches!(error, ClientError::Remote(_)) || is_busy(&error) {
            return role_after(&error);
        }
        // In Hadoop 2, only superusers may query the HA status, and a NameNode without HA has no
        // such status.
        match self.file_system(address).is_active().await {
            Ok(true) => Role::Active,
            Ok(false) => Role::NotActive,
            Err(error) if is_not_active(&error) => Role::NotActive,
            // The NameNode has responded to the first call, so it is running.
            Err(_) => Role::Unresponsive,
        }
    }

    /// Whether the writer is known to be in safe mode, in which it refuses to roll.
    pub async fn is_in_safe_mode(&self, writer: &WriterState) -> bool {
        let WriterState::Active(active) = writer else { return false };
        self.file_system(active).is_in_safe_mode().await.unwrap_or(false)
    }

    /// Makes the NameNode read an edit, as an inotify client does. The NameNode calls every
    /// JournalNode on the connection that it uses for writing, and waits for a majority. If those
    /// calls fail, the NameNode neither excludes a node nor aborts.
    pub async fn read_edit(&self, active: &HostPort, txid: u64) -> Result<(), RollError> {
        let client = self.client(CLIENT_PROTOCOL, active);
        let request = TxIdRequest { txid };
        match retry_while_busy(|| client.call_within(READ_TIMEOUT, "getEditsFromTxid", &request))
            .await
        {
            Ok(EmptyProto {}) => Ok(()),
            Err(error) => Err(read_error(&error)),
        }
    }

    /// Requests a roll. The NameNode aborts if no majority of JournalNodes is in sync.
    pub async fn roll(&self, active: &HostPort) -> Result<(), RollError> {
        roll_edits(target(active), self.identity.clone()).await.map_err(|error| roll_error(&error))
    }

    /// Checks whether this process is allowed to request a roll, by making a read-only call that
    /// requires superuser privileges.
    pub async fn check_roll_permission(&self, active: &HostPort) -> Result<(), RollError> {
        let client = self.client(CLIENT_PROTOCOL, active);
        let request = DatanodeReportRequest { kind: DECOMMISSIONING };
        match retry_while_busy(|| client.call("getDatanodeReport", &request)).await {
            Ok(EmptyProto {}) => Ok(()),
            Err(error) => Err(read_error(&error)),
        }
    }

    fn file_system(&self, address: &HostPort) -> FileSystemClient {
        FileSystemClient::new(address, self.identity.clone(), CALL_TIMEOUT)
    }

    fn client(&self, protocol: &str, address: &HostPort) -> Client {
        let options = ClientOptions {
            connect_timeout: CONNECT_TIMEOUT,
            call_timeout: CALL_TIMEOUT,
            ..ClientOptions::new(protocol, 1, self.identity.clone())
        };
        Client::new(target(address), options)
    }
}

fn target(address: &HostPort) -> Target {
    Target::new(address.host.clone(), address.port)
}

fn role_after(error: &ClientError) -> Role {
    match error {
        ClientError::Connect { source, .. } if source.kind() == ErrorKind::ConnectionRefused => {
            Role::Stopped
        }
        ClientError::Connect { .. } => Role::Unreachable,
        _ if is_not_active(error) => Role::NotActive,
        _ => Role::Unresponsive,
    }
}

/// Classifies the failure of a read-only call, which cannot have rolled the edit log.
fn read_error(error: &ClientError) -> RollError {
    match is_access_denied(error) {
        true => RollError::Denied(reason(error)),
        false => RollError::Unavailable(reason(error)),
    }
}

fn roll_error(error: &ClientError) -> RollError {
    let why = reason(error);
    match error {
        ClientError::Remote(remote)
            if ["SafeModeException", "RetriableException", "StandbyException"]
                .contains(&remote.exception.simple_name()) =>
        {
            RollError::Unavailable(why)
        }
        ClientError::Connect { .. } => RollError::Unavailable(why),
        _ if is_access_denied(error) => RollError::Denied(why),
        _ => RollError::Failed(why),
    }
}

fn writer_among(addresses: &[HostPort], roles: &[Role]) -> WriterState {
    let mut active = addresses.iter().zip(roles).filter(|(_, role)| **role == Role::Active);
    match (active.next(), active.next()) {
        (Some((address, _)), None) => WriterState::Active(address.clone()),
        (Some(_), Some(_)) => WriterState::Uncertain,
        _ if roles.contains(&Role::Unresponsive) => WriterState::Uncertain,
        _ if roles.contains(&Role::Unreachable) || roles.is_empty() => WriterState::Unreachable,
        _ => WriterState::None,
    }
}

#[cfg(test)]
mod tests {
    use hadoop_ipc::call::RpcException;
    use hadoop_ipc::call::class_name::{ACCESS_CONTROL, STANDBY};
    use hadoop_ipc::client::RemoteException;

    use super::Role::{Active, NotActive, Unreachable, Unresponsive};
    use super::*;

    fn address(index: usize) -> HostPort {
        HostPort { host: format!("nn{index}"), port: 8020 }
    }

    #[test]
    fn only_a_refused_connection_shows_that_a_namenode_is_stopped() {
        for (kind, role) in
            [(ErrorKind::ConnectionRefused, Role::Stopped), (ErrorKind::TimedOut, Unreachable)]
        {
            let source = std::io::Error::from(kind).into();
            let target = Target::new("nn1", 8020);
            assert_eq!(role_after(&ClientError::Connect { target, source }), role);
        }
    }

    #[tokio::test]
    async fn a_silent_service_port_shows_that_a_namenode_is_running() {
        let bind = || {
            let socket = tokio::net::TcpSocket::new_v4().unwrap();
            socket.bind(([127, 0, 0, 1], 0).into()).unwrap();
            let port = socket.local_addr().unwrap().port();
            (socket, HostPort { host: "127.0.0.1".to_owned(), port })
        };
        let (_refusing, client) = bind();
        let (silent, service) = bind();
        let _listener = silent.listen(1).unwrap();
        let addresses = vec![RpcAddresses { client, service: Some(service) }];
        let namenodes = NameNodes::new(addresses, Identity::Claimed(None));
        assert_eq!(namenodes.writer().await, WriterState::Uncertain);
    }

    #[test]
    fn an_unknown_exception_counts_neither_as_a_denial_nor_as_a_standby() {
        use RollError::{Denied, Failed, Unavailable};
        let classify = |class| {
            let exception = RpcException::new(class, "");
            let error =
                ClientError::Remote(RemoteException { exception, code: None, fatal: false });
            (roll_error(&error), read_error(&error), role_after(&error))
        };
        assert!(matches!(classify("IOException"), (Failed(_), Unavailable(_), Unresponsive)));
        assert!(matches!(classify(STANDBY), (Unavailable(_), Unavailable(_), NotActive)));
        assert!(matches!(classify(ACCESS_CONTROL), (Denied(_), Denied(_), Unresponsive)));
    }

    #[test]
    fn a_roll_has_a_target_only_if_exactly_one_namenode_is_active() {
        for (roles, writer) in [
            (&[NotActive, Active][..], WriterState::Active(address(1))),
            (&[Active, Unresponsive], WriterState::Active(address(0))),
            (&[Active, Active], WriterState::Uncertain),
            (&[NotActive, Unresponsive], WriterState::Uncertain),
            (&[NotActive, Unreachable], WriterState::Unreachable),
            (&[Role::Stopped, Unreachable], WriterState::Unreachable),
            (&[], WriterState::Unreachable),
            (&[NotActive, NotActive], WriterState::None),
        ] {
            assert_eq!(writer_among(&[address(0), address(1)], roles), writer, "{roles:?}");
        }
    }
}
