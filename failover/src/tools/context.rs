use std::io::{self, Write};

use anyhow::bail;
use hadoop_conf::keys::NAMESERVICES;
use hadoop_conf::nameservices::internal_nameservices;
use hadoop_conf::{Configuration, Environment, GenericOptions};
use hadoop_health::model::NameserviceInfo;
use hadoop_ipc::kerberos::{KerberosError, Login};
use hadoop_peers::web::Credentials;
use hadoop_process::logging::without_error_codes;
use hadoop_security::{Authentication, simple_user};

use crate::monitor::cluster::{Members, NameserviceSnapshot, TOOL_REQUEST_TIMEOUT, open};
use crate::monitor::overview::{ClusterSnapshot, Collector, Reader, credentials};
use crate::namenode::CallOptions;
use crate::settings::{NameserviceSettings, local_kerberos_options, local_namenode};
use crate::types::NameNodeId;
use crate::zookeeper::ledger::{LedgerError, ZooKeeperLedger};

/// The context that all tools share.
#[derive(Debug)]
pub struct Context {
    /// The configuration from the site files and the generic options.
    pub conf: Configuration,
    /// The nameservices with more than one NameNode.
    pub nameservices: Vec<NameserviceSettings>,
}

impl Context {
    pub(super) fn load(generic: Vec<String>) -> anyhow::Result<Self> {
        let options = GenericOptions::parse(generic)?;
        if let Some(argument) = options.remaining.first() {
            bail!("unknown argument {argument:?}");
        }
        let conf = options.load(Environment::of_process())?;
        let nameservices = NameserviceSettings::all(&conf)?;
        if nameservices.is_empty() {
            let missing = match internal_nameservices(&conf)?.first() {
                Some(name) => format!("dfs.ha.namenodes.{name}"),
                None => NAMESERVICES.to_owned(),
            };
            bail!(
                "there is nothing to check, because no nameservice in dfs.nameservices has two or \
                 more NameNodes in dfs.ha.namenodes.<nameservice>; {}",
                conf.advice_on(&missing)
            );
        }
        conf.warnings().iter().for_each(|warning| eprintln!("zkfc-rs: {warning}"));
        Ok(Self { conf, nameservices })
    }

    /// Returns the options for calls to NameNodes and JournalNodes. Fails in a secure cluster if
    /// the user cannot authenticate.
    pub(super) fn calls(&self) -> Result<CallOptions, String> {
        let options = self.plain_calls();
        let secure = Authentication::from_configuration(&self.conf);
        if !secure.map_err(|error| error.to_string())?.is_secure() {
            return Ok(options);
        }
        let login = self.login().map_err(|error| error.to_string())?;
        options.proved(&self.conf, &login).map_err(|error| error.to_string())
    }

    /// Creates a collector that polls these nameservices.
    pub(super) fn collector(
        &self,
        nameservices: Vec<NameserviceSettings>,
        reader: Reader,
    ) -> Collector {
        // Continue without a Kerberos ticket, because ZooKeeper and the web pages may still
        // respond.
        let calls = self.calls().unwrap_or_else(|why| {
            let why = without_error_codes(&why);
            eprintln!(
                "zkfc-rs: cannot authenticate, so NameNodes and JournalNodes will reject requests: \
                 {why}"
            );
            self.plain_calls()
        });
        let local = self.local().map(|local| local.nameservice);
        Collector::new(
            &self.conf,
            local.as_deref(),
            nameservices,
            &calls,
            &self.credentials(),
            reader,
        )
    }

    /// Polls one nameservice once.
    pub(crate) async fn poll_nameservice(
        &self,
        settings: &NameserviceSettings,
    ) -> NameserviceSnapshot {
        let mut own = NameserviceSettings::all(&self.conf).unwrap_or_default();
        own.retain(|one| one.name == settings.name);
        let ClusterSnapshot { cluster, mut nameservices } =
            self.collector(own, Reader::Tool).poll_settled().await;
        nameservices.pop().unwrap_or_else(|| NameserviceSnapshot {
            info: NameserviceInfo::new(settings.name.as_str().into()),
            election: Err(match cluster.foreign.first() {
                Some(foreign) => foreign.to_string(),
                None => {
                    format!("nameservice {} is not configured in the site files", settings.name)
                }
            }),
            members: Members::default(),
        })
    }

    /// Returns this user's credentials for web servers. A user without a Kerberos ticket can still
    /// read pages that need no authentication.
    pub(super) fn credentials(&self) -> Credentials {
        let secure = Authentication::from_configuration(&self.conf);
        let is_secure = secure.is_ok_and(Authentication::is_secure);
        let login = is_secure.then(|| self.login().ok()).flatten();
        credentials(&self.conf, login)
    }

    fn plain_calls(&self) -> CallOptions {
        let options = CallOptions::new(simple_user(&self.conf)).without_retries();
        CallOptions { connect_timeout: TOOL_REQUEST_TIMEOUT, ..options }
    }

    /// Logs in from the user's ticket cache. Without a ticket, falls back to the local NameNode's
    /// keytab if the user may read it.
    fn login(&self) -> Result<Login, KerberosError> {
        Login::from_ticket_cache().or_else(|no_ticket| {
            let namenode = local_kerberos_options(&self.conf).ok_or(no_ticket.clone())?;
            Login::from_keytab(&namenode.principal, &namenode.keytab).map_err(|_| no_ticket)
        })
    }

    /// Returns the NameNode of this host, if it has one.
    pub(super) fn local(&self) -> Option<NameNodeId> {
        local_namenode(&self.conf)
    }

    /// Returns `user@host`, which identifies the operator in requests stored in ZooKeeper.
    pub(super) fn operator(&self) -> String {
        let user = self.conf.environment().property("user.name").unwrap_or("somebody");
        let uname = rustix::system::uname();
        format!("{user}@{}", uname.nodename().to_string_lossy())
    }

    /// Parses `nn1` or `nameservice/nn1`. The NameNode need not be configured.
    pub(super) fn namenode(
        &self,
        name: &str,
    ) -> anyhow::Result<(&NameserviceSettings, NameNodeId)> {
        let (nameservice, namenode) = match name.split_once('/') {
            Some((nameservice, namenode)) => (Some(nameservice), namenode),
            None if self.nameservices.len() > 1 => {
                bail!(
                    "multiple nameservices are configured; specify the NameNode as \
                     NAMESERVICE/{name}"
                )
            }
            None => (None, name),
        };
        let settings = self.nameservice(nameservice)?;
        Ok((settings, NameNodeId::new(&settings.name, namenode)))
    }

    /// Returns the nameservice of that name, or the only one if no name is given.
    pub(super) fn nameservice(&self, name: Option<&str>) -> anyhow::Result<&NameserviceSettings> {
        let names = || {
            let names = self.nameservices.iter().map(|settings| settings.name.as_str());
            names.collect::<Vec<_>>().join(", ")
        };
        match (name, self.nameservices.as_slice()) {
            (None, [only]) => Ok(only),
            (None, _) => {
                bail!(
                    "multiple nameservices are configured; use --nameservice to select one of: {}",
                    names()
                )
            }
            (Some(name), all) => match all.iter().find(|settings| settings.name == name) {
                Some(found) => Ok(found),
                None => {
                    bail!("{name:?} is not a configured HA nameservice; choose one of: {}", names())
                }
            },
        }
    }
}

/// Runs `request` on a nameservice's ledger in a new ZooKeeper session, and always closes the
/// session.
pub(super) async fn with_ledger<T>(
    settings: &NameserviceSettings,
    request: impl AsyncFnOnce(ZooKeeperLedger) -> Result<T, LedgerError>,
) -> anyhow::Result<T> {
    let session = open(settings).await.map_err(anyhow::Error::msg)?;
    let answer = request(session.ledger()).await;
    session.close().await;
    Ok(answer?)
}

/// Writes to standard output, without the numeric codes of operating system errors. Unlike
/// `print!`, it returns the error of a closed pipe.
pub(super) fn write_output(text: &str) -> io::Result<()> {
    let mut out = io::stdout().lock();
    out.write_all(without_error_codes(text).as_bytes())?;
    out.flush()
}
