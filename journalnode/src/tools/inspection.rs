//! Code shared by the tools that use a node's inspection service.

use std::ffi::OsString;
use std::os::unix::ffi::OsStrExt;

use anyhow::{Context, bail};
use clap::Args;
use hadoop_conf::{Configuration, GenericOptions, HostPort};

use crate::inspect::{InspectClient, InspectClientError};
use crate::settings::{
    INSPECT_ADDRESS, INSPECT_NEEDS_TLS, inspect_host_port, inspect_tls, restricts_access,
};
use journalnode_client::quorums::quorums;

/// The node and the journal that a tool queries.
#[derive(Clone, Debug, Args)]
pub(super) struct NodeArguments {
    /// Query the inspection service at this address instead of the configured address.
    #[arg(long, value_name = "HOST:PORT")]
    pub(super) node: Option<String>,
    /// The journal ID; required if there are several journals.
    #[arg(long, value_name = "JOURNAL")]
    pub(super) journal: Option<String>,
    /// Hadoop's generic options: --config DIR, -conf FILE, -D KEY=VALUE.
    #[arg(last = true, hide = true)]
    pub(super) generic: Vec<String>,
}

impl NodeArguments {
    /// Connects to the node.
    pub(super) async fn connect(&self, conf: &Configuration) -> anyhow::Result<InspectClient> {
        let node = self.host_port(conf)?;
        let tls = inspect_tls(conf)?;
        let needs_tls = restricts_access(conf) && tls.is_none();
        match InspectClient::connect(&node, tls.as_ref()).await {
            // The node's configuration may differ from this one, so the connection is tried first.
            Err(InspectClientError::NobodyListens { .. }) if needs_tls => bail!(
                "nothing is listening on {node}. The inspection service is probably disabled, \
                 because {INSPECT_NEEDS_TLS} for the JournalNode and for this command"
            ),
            connected => Ok(connected?),
        }
    }

    fn host_port(&self, conf: &Configuration) -> anyhow::Result<HostPort> {
        let own = inspect_host_port(conf)?;
        let Some(text) = &self.node else {
            if conf.trimmed(INSPECT_ADDRESS)?.as_deref() == Some("off") {
                bail!(
                    "the inspection service is disabled ({INSPECT_ADDRESS} = off); enable it, or \
                     select another node with --node HOST:PORT"
                );
            }
            // A server that listens on the wildcard address is also reachable over loopback.
            let host = if own.is_wildcard() { "127.0.0.1".to_owned() } else { own.host };
            return Ok(HostPort { host, ..own });
        };
        HostPort::parse(text, own.port).context("invalid value for --node")
    }

    /// Returns the journal to query: the value of `--journal`, otherwise the node's only journal,
    /// otherwise the only journal in the configuration.
    pub(super) async fn journal(
        &self,
        conf: &Configuration,
        client: &mut InspectClient,
    ) -> anyhow::Result<String> {
        if let Some(journal) = &self.journal {
            return Ok(journal.clone());
        }
        let journals = client.status().await?.journals;
        let names: Vec<_> = journals.into_iter().map(|journal| journal.journal).collect();
        match names.as_slice() {
            [only] => return Ok(only.clone()),
            [] => {}
            several => bail!(
                "the JournalNode has several journals; select one with --journal: {}",
                several.join(", ")
            ),
        }
        match quorums(conf)?.as_slice() {
            [only] => Ok(only.uri.journal_id.clone()),
            _ => bail!(
                "the JournalNode has not loaded any journal yet; specify a journal with --journal"
            ),
        }
    }
}

/// Reorders the arguments so that Hadoop's generic options follow the tool's own options. The user
/// may give generic options anywhere after the program name.
pub(super) fn sort_arguments(arguments: impl IntoIterator<Item = OsString>) -> Vec<OsString> {
    let mut arguments = arguments.into_iter();
    let mut sorted: Vec<OsString> = arguments.by_ref().take(1).collect();
    let arguments: Vec<_> = arguments.collect();
    let (mut generic, mut own) = GenericOptions::split(&arguments);
    if own.first().is_some_and(|tool| *tool == "changes") {
        // Hadoop reads `--files` as its option for jobs, but this tool has an option of that name.
        let is_files =
            |word: &OsString| word == "--files" || word.as_bytes().starts_with(b"--files=");
        (generic, own) = (Vec::new(), Vec::new());
        for part in arguments.chunk_by(|_, next| !is_files(next)) {
            let (option, rest) = part.split_at(usize::from(is_files(&part[0])));
            let (found, others) = GenericOptions::split(rest);
            own.extend(option.iter().chain(others));
            generic.extend(found);
        }
    }
    sorted.extend(own.into_iter().cloned());
    if !generic.is_empty() && !sorted.iter().any(|argument| argument == "--") {
        sorted.push("--".into());
    }
    sorted.extend(generic.into_iter().cloned());
    sorted
}

#[cfg(test)]
mod tests {
    use super::*;

    fn asked(node: Option<&str>, pairs: &[(&str, &str)]) -> anyhow::Result<String> {
        let conf = hadoop_conf::Configuration::of_pairs(pairs);
        let node = node.map(str::to_owned);
        let asked = NodeArguments { node, journal: None, generic: Vec::new() };
        Ok(asked.host_port(&conf)?.to_string())
    }

    #[test]
    fn local_node_is_queried_unless_another_is_named() {
        let key = INSPECT_ADDRESS;
        assert_eq!(asked(None, &[]).unwrap(), "127.0.0.1:8486");
        assert_eq!(asked(None, &[(key, "0.0.0.0:9")]).unwrap(), "127.0.0.1:9");
        assert_eq!(asked(None, &[(key, "jn1:9")]).unwrap(), "jn1:9");
        assert_eq!(asked(Some("jn2"), &[(key, "jn1:9")]).unwrap(), "jn2:9");
        assert_eq!(asked(Some("jn2:7"), &[(key, "off")]).unwrap(), "jn2:7");
        assert!(asked(None, &[(key, "off")]).unwrap_err().to_string().contains("--node"));
        assert!(asked(Some("jn2:x"), &[]).is_err());
    }

    #[tokio::test]
    async fn failed_connection_on_a_secure_cluster_names_the_missing_keys() {
        // A socket that is bound but does not listen refuses connections.
        let socket = tokio::net::TcpSocket::new_v4().unwrap();
        socket.bind("127.0.0.1:0".parse().unwrap()).unwrap();
        let node = Some(socket.local_addr().unwrap().to_string());
        let arguments = NodeArguments { node, journal: None, generic: Vec::new() };
        for (authentication, names_keys) in [("kerberos", true), ("simple", false)] {
            let conf = hadoop_conf::Configuration::of_pairs(&[(
                "hadoop.security.authentication",
                authentication,
            )]);
            let error = arguments.connect(&conf).await.err().unwrap().to_string();
            assert!(error.starts_with("nothing is listening on 127.0.0.1:"), "{error}");
            assert_eq!(error.contains("inspect.tls.certificate"), names_keys, "{error}");
        }
    }

    #[test]
    fn generic_options_are_moved_to_the_end() {
        let sorted = |arguments: &[&str]| {
            let arguments = ["journalnode", "scrub"].iter().chain(arguments);
            let sorted = sort_arguments(arguments.map(OsString::from));
            sorted.iter().skip(2).map(|a| a.to_str().unwrap().to_owned()).collect::<Vec<_>>()
        };
        let mixed = ["--config", "d", "--json", "-D", "a=b", "--node", "n:1", "-Dc=d", "-conf=f"];
        let expected = ["--json", "--node", "n:1", "--", "--config", "d", "-D", "a=b", "-Dc=d"];
        assert_eq!(sorted(&mixed)[..9], expected);
        assert_eq!(sorted(&["--json"]), ["--json"]);
        assert_eq!(sorted(&["-D"]), ["--", "-D"]);
        assert!(sort_arguments([OsString::from("journalnode")]).len() == 1);
    }
}
