//! Recognizes the host that an operator wants to stop, under any of its names.

use std::net::IpAddr;

use hadoop_ipc::net::{is_local_address, resolve};

use super::datanodes::DataNode;

/// A host from the command line.
pub enum WantedHost {
    /// The host on which this process runs.
    Local,
    /// The name of a host, and its IP addresses.
    Named(String, Vec<IpAddr>),
}

impl WantedHost {
    /// Resolves the name of a host. `None` means the local host.
    pub async fn new(name: Option<&str>) -> Self {
        match name {
            Some(name) => Self::Named(name.to_owned(), addresses_of(name).await),
            None => Self::Local,
        }
    }

    /// Whether a host name from the site files refers to this host.
    pub async fn is(&self, host: &str) -> bool {
        match self {
            Self::Named(name, _) if name.eq_ignore_ascii_case(host) => true,
            Self::Named(_, wanted) => addresses_of(host).await.iter().any(|it| wanted.contains(it)),
            Self::Local => addresses_of(host).await.into_iter().any(is_local_address),
        }
    }

    /// Whether a DataNode runs on this host. A cluster has too many DataNodes to resolve their names.
    pub fn runs(&self, node: &DataNode) -> bool {
        match self {
            Self::Named(name, _) if name.eq_ignore_ascii_case(&node.host) => true,
            Self::Named(_, wanted) => node.address.is_some_and(|it| wanted.contains(&it)),
            Self::Local => node.address.is_some_and(is_local_address),
        }
    }
}

async fn addresses_of(host: &str) -> Vec<IpAddr> {
    let addresses = resolve(host, 0).await.unwrap_or_default();
    addresses.into_iter().map(|address| address.ip()).collect()
}
