//! The names and states that all parts of the controller share.

use hadoop_peers::ha_service::NameNodeState;
use hadoop_proto::hdfs::ActiveNodeInfo;
use hadoop_proto::{DecodeError, Message, decode};
use thiserror::Error;

/// The NameNode recorded in the lock and the breadcrumb (`ActiveNodeInfo`). The encoding is
/// byte-for-byte identical to Hadoop's.
#[derive(Clone, Debug, PartialEq, Eq, Hash, derive_more::Display)]
#[display("{id} at {hostname}:{port}")]
pub struct ActiveNode {
    /// The id of the NameNode.
    pub id: NameNodeId,
    /// The host of the NameNode's service address.
    pub hostname: String,
    /// The port of the NameNode's service address.
    pub port: i32,
    /// The RPC port of the NameNode's controller.
    pub zkfc_port: i32,
}

/// Bytes that are not a valid [`ActiveNode`].
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[error("cannot decode the znode data as a NameNode ({reason}): {}", hex::encode(.bytes))]
pub struct BadActiveNode {
    /// The reason why decoding failed.
    pub reason: String,
    /// The bytes that could not be decoded.
    pub bytes: Vec<u8>,
}

impl ActiveNode {
    /// Encodes the node as znode data.
    pub fn encode(&self) -> Vec<u8> {
        ActiveNodeInfo {
            nameservice_id: self.id.nameservice.clone(),
            namenode_id: self.id.namenode.clone(),
            hostname: self.hostname.clone(),
            port: self.port,
            zkfc_port: self.zkfc_port,
        }
        .encode_to_vec()
    }

    /// Decodes znode data.
    pub fn decode(bytes: &[u8]) -> Result<Self, BadActiveNode> {
        let bad = |error: DecodeError| BadActiveNode {
            reason: error.to_string(),
            bytes: bytes.to_owned(),
        };
        let info: ActiveNodeInfo = decode(bytes.to_vec().into()).map_err(bad)?;
        Ok(Self {
            id: NameNodeId::new(info.nameservice_id, info.namenode_id),
            hostname: info.hostname,
            port: info.port,
            zkfc_port: info.zkfc_port,
        })
    }
}

/// The health of a NameNode, as its controller sees it (`HealthMonitor.State`).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, derive_more::Display)]
pub enum Health {
    /// Not checked yet.
    #[display("INITIALIZING")]
    Initializing,
    /// The NameNode reports that it is healthy.
    #[display("SERVICE_HEALTHY")]
    Healthy,
    /// The NameNode reports that it is unhealthy.
    #[display("SERVICE_UNHEALTHY")]
    Unhealthy,
    /// The NameNode does not respond, or its response is invalid.
    #[display("SERVICE_NOT_RESPONDING")]
    NotResponding,
}

/// The ID of a NameNode: its nameservice and its name within that nameservice.
#[derive(Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, derive_more::Display)]
#[display("{nameservice}/{namenode}")]
pub struct NameNodeId {
    /// One of `dfs.nameservices`.
    pub nameservice: String,
    /// One of `dfs.ha.namenodes.<nameservice>`.
    pub namenode: String,
}

impl NameNodeId {
    /// Creates an ID from a nameservice and a NameNode name.
    pub fn new(nameservice: impl Into<String>, namenode: impl Into<String>) -> Self {
        Self { nameservice: nameservice.into(), namenode: namenode.into() }
    }
}

/// The HA state that a NameNode reports (`HAServiceState`).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, derive_more::Display)]
#[display(rename_all = "lowercase")]
pub enum ServiceState {
    /// The NameNode is starting or stopping, or reports an unknown state.
    Initializing,
    /// The NameNode accepts writes.
    Active,
    /// The NameNode tails the edit log and can become active.
    Standby,
    /// The NameNode tails the edit log and serves reads, but takes no part in elections.
    Observer,
}

impl From<NameNodeState> for ServiceState {
    fn from(state: NameNodeState) -> Self {
        match state {
            NameNodeState::Initializing => Self::Initializing,
            NameNodeState::Active => Self::Active,
            NameNodeState::Standby => Self::Standby,
            NameNodeState::Observer => Self::Observer,
        }
    }
}

/// Serializes names and states as the text that log lines use. Only a NameNode ID can be
/// deserialized, from `nameservice/namenode`. Neither part can contain a slash, because both are
/// used in paths or configuration keys.
pub(crate) mod as_text {
    use std::fmt::Display;

    use serde::de::Error;
    use serde::{Deserialize, Deserializer, Serializer};

    use super::NameNodeId;

    pub(crate) fn serialize<S: Serializer>(value: &impl Display, to: S) -> Result<S::Ok, S::Error> {
        to.collect_str(value)
    }

    pub(crate) fn deserialize<'de, D: Deserializer<'de>>(from: D) -> Result<NameNodeId, D::Error> {
        parse(&String::deserialize(from)?)
    }

    fn parse<E: Error>(text: &str) -> Result<NameNodeId, E> {
        let parts = text.split_once('/');
        let (nameservice, namenode) = parts.ok_or_else(|| {
            E::custom(format!("{text:?} is not of the form nameservice/namenode"))
        })?;
        Ok(NameNodeId::new(nameservice, namenode))
    }

    /// Serializes an optional name or state as text.
    pub(crate) mod optional {
        use super::{Deserialize, Deserializer, Display, NameNodeId, Serializer, parse};

        pub(crate) fn serialize<S: Serializer>(
            value: &Option<impl Display>,
            to: S,
        ) -> Result<S::Ok, S::Error> {
            match value {
                Some(value) => to.collect_str(value),
                None => to.serialize_none(),
            }
        }

        pub(crate) fn deserialize<'de, D: Deserializer<'de>>(
            from: D,
        ) -> Result<Option<NameNodeId>, D::Error> {
            Option::<String>::deserialize(from)?.map(|text| parse(&text)).transpose()
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The bytes that Hadoop's ZKFC wrote for this node.
    const JAVA: &str = "0a036e733112036e6e311a0f6e6e312e6578616d706c652e636f6d20d43e28d33e";

    fn nn1() -> ActiveNode {
        ActiveNode {
            id: NameNodeId::new("ns1", "nn1"),
            hostname: "nn1.example.com".to_owned(),
            port: 8020,
            zkfc_port: 8019,
        }
    }

    #[test]
    fn fc_004_encoding_matches_hadoops_zkfc() {
        assert_eq!(hex::encode(nn1().encode()), JAVA);
        assert_eq!(ActiveNode::decode(&nn1().encode()), Ok(nn1()));
    }

    #[test]
    fn fc_008_every_field_is_required() {
        let whole = nn1().encode();
        let cut = whole.len() - 3;
        let error = ActiveNode::decode(&whole[..cut]).unwrap_err();
        assert!(error.to_string().contains("zkfcPort"), "{error}");
        assert!(ActiveNode::decode(b"").is_err());
        assert!(ActiveNode::decode(b"\xff\xff").is_err());
    }
}
