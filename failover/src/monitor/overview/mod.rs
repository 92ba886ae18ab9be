//! Collects the cluster overview for the controller and the tools.
//!
//! A [`Collector`] polls the cluster when the overview is read, and only then. [`FencingTests`]
//! tests in advance whether another NameNode could be fenced.

mod collector;
mod election;
mod fencing_checks;
mod host_check;
mod local_namenode;
mod observer;
mod reporter;
mod scrapes;

use hadoop_conf::Configuration;
use hadoop_ipc::kerberos::Login;
use hadoop_peers::web::{Credentials, KerberosLogin};

pub(crate) use collector::{ClusterSnapshot, Collector};
pub(crate) use fencing_checks::FencingTests;
pub(crate) use hadoop_peers::poller::Reader;
pub(crate) use observer::Observer;
pub(crate) use reporter::Reporter;

/// Returns the credentials for web servers. A login that cannot be set up is ignored, because the
/// servers may respond without it.
pub(crate) fn credentials(conf: &Configuration, login: Option<Login>) -> Credentials {
    let credentials = Credentials::from_conf(conf);
    match login.and_then(|login| KerberosLogin::from_conf(conf, login).ok()) {
        Some(login) => credentials.logged_in(login),
        None => credentials,
    }
}
