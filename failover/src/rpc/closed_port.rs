use std::net::IpAddr;
use std::sync::Arc;

use hadoop_conf::{Configuration, Fallbacks};
use hadoop_ipc::server::Authorize;

/// Refuses every caller. Automatic failover needs no call to a controller, so a controller that
/// cannot enforce an access rule keeps running behind a closed port.
struct ClosedPort {
    key: String,
}

/// Returns the rules for a controller whose settings have a restriction that it cannot enforce.
pub(crate) fn closed_port(conf: &Configuration) -> Option<Arc<dyn Authorize>> {
    let (key, _) = conf.unenforceable()?;
    Some(Arc::new(ClosedPort { key }))
}

impl Authorize for ClosedPort {
    fn authorize(&self, _: Option<&str>, _: Option<&str>, _: IpAddr) -> Result<(), String> {
        Err(format!(
            "This controller refuses all callers, because it cannot enforce its ACL with the \
             configured {}. Run `zkfc-rs doctor` on the controller's host",
            self.key
        ))
    }
}
