//! The items of `types` in `failover`.

use failover::types::{ActiveNode, BadActiveNode, Health, NameNodeId, ServiceState};

fields!(ActiveNode { id: NameNodeId, hostname: String, port: i32, zkfc_port: i32 });
fields!(BadActiveNode { reason: String, bytes: Vec<u8> });
variants!(Health: Initializing, Healthy, Unhealthy, NotResponding);
fields!(NameNodeId { nameservice: String, namenode: String });
variants!(ServiceState: Initializing, Active, Standby, Observer);
signatures! {
    ActiveNode::encode(&ActiveNode) -> Vec<u8>;
    ActiveNode::decode(&[u8]) -> Result<ActiveNode, BadActiveNode>;
    ServiceState::from_wire(i32) -> ServiceState;
}

fn name_node_id_new(nameservice: impl Into<String>, namenode: impl Into<String>) -> NameNodeId {
    NameNodeId::new(nameservice, namenode)
}
