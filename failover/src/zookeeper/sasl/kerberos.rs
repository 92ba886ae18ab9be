use std::net::IpAddr;
use std::path::Path;
use std::sync::Arc;

use hadoop_ipc::kerberos::{KerberosError, Login, Mech, StartedContext};
use hadoop_process::host::names::{HostNames, SystemHostNames};
use hadoop_process::task;

use super::super::client::{Connection, ServerRefusal};
use super::failure;

/// The placeholder for the host in the servers' principal.
const HOST: &str = "_HOST";
/// The SASL flag for "no security layer", which is the only option that ZooKeeper supports.
const NO_LAYER: u8 = 1;

/// The Kerberos identity with which the controller logs in to the servers.
#[derive(Debug)]
pub(in crate::zookeeper) struct KerberosClient {
    login: Login,
    servers: String,
    names: SystemHostNames,
}

/// The client side of the RFC 4752 exchange, starting with the first token.
pub(in crate::zookeeper) struct KerberosLogin(StartedContext);

impl KerberosClient {
    pub(super) fn new(
        principal: &str,
        keytab: &Path,
        servers: &str,
    ) -> Result<Arc<Self>, KerberosError> {
        let login = Login::from_keytab(principal, keytab)?;
        Ok(Arc::new(Self { login, servers: servers.to_owned(), names: SystemHostNames::new() }))
    }

    /// Starts a GSS context with the server that is configured as `host` and was reached at
    /// `address`. This may wait for the KDC.
    pub(super) async fn prepare(
        self: &Arc<Self>,
        host: &str,
        address: IpAddr,
    ) -> Result<KerberosLogin, ServerRefusal> {
        let (client, host) = (Arc::clone(self), host.to_owned());
        let begun = task::spawn_blocking(move || {
            client.login.initiate(&client.server(&host, address), Mech::Krb5).map_err(failure)
        });
        Ok(KerberosLogin(begun.await.map_err(failure)??))
    }

    fn server(&self, host: &str, address: IpAddr) -> String {
        match self.servers.contains(HOST) {
            true => self.servers.replace(HOST, &canonical(host, address, &self.names)),
            false => self.servers.clone(),
        }
    }
}

impl KerberosLogin {
    /// Logs in. Returns `false` if the server continues without a login.
    pub(super) async fn run(self, connection: &mut Connection) -> Result<bool, ServerRefusal> {
        let StartedContext { context, mut token, mut complete } = self.0;
        while !complete {
            let Some(answer) = connection.log_in(&token).await? else { return Ok(false) };
            let step = context.step(&answer).map_err(failure)?;
            (token, complete) = (step.token.unwrap_or_default(), step.complete);
        }
        let Some(offer) = connection.log_in(&token).await? else { return Ok(false) };
        let offer = context.unwrap(&offer).map_err(failure)?;
        if offer.first().is_none_or(|layers| layers & NO_LAYER == 0) {
            return Err(failure(
                "the server requires a SASL security layer, which is not supported",
            ));
        }
        let choice = context.wrap(&[NO_LAYER, 0, 0, 0], false).map_err(failure)?;
        connection.log_in(&choice).await?;
        Ok(true)
    }
}

/// Returns the reverse DNS name of a server's address, or the configured name if the address has no
/// name (`SaslServerPrincipal.getServerPrincipal`).
fn canonical(host: &str, address: IpAddr, names: &dyn HostNames) -> String {
    let name = names.name_of(address);
    if name.parse::<IpAddr>().is_ok() { host.to_owned() } else { name }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A mock resolver in which 10.0.0.1 is node1.example and 10.0.0.2 has no name.
    #[derive(Debug)]
    struct Names;

    impl HostNames for Names {
        fn addresses_of(&self, _: &str) -> Vec<IpAddr> {
            Vec::new()
        }

        fn name_of(&self, address: IpAddr) -> String {
            match address.to_string().as_str() {
                "10.0.0.1" => "node1.example".to_owned(),
                unnamed => unnamed.to_owned(),
            }
        }

        fn local_name(&self) -> String {
            String::new()
        }
    }

    #[test]
    fn the_server_name_comes_from_reverse_dns() {
        let address = |last| IpAddr::from([10, 0, 0, last]);
        assert_eq!(canonical("zk", address(1), &Names), "node1.example");
        assert_eq!(canonical("zk", address(2), &Names), "zk");
    }
}
