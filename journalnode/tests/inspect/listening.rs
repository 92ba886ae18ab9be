use std::{
    net::{TcpListener, TcpStream},
    path::Path,
};

use journalnode::inspect::{InspectClient, TlsFiles};

use super::{
    inspected_node::{InspectedNode, host_port, soon},
    support::{Authority, ConfigDir, Node, Vouched},
};

const ADDRESS: &str = "dfs.journalnode.inspect-address";

fn metric(node: &Node) -> Option<String> {
    use std::io::{Read, Write};
    let mut stream = TcpStream::connect(node.http).unwrap();
    stream.write_all(b"GET /metrics HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n").unwrap();
    let mut page = String::new();
    stream.read_to_string(&mut page).unwrap();
    let line = page.lines().find(|line| line.starts_with("journalnode_inspect_listening "))?;
    Some(line.to_owned())
}

#[test]
fn the_service_listens_and_logs_its_address() {
    let config = ConfigDir::new(&[]);
    let node = Node::start(config.command());
    assert!(node.inspect.unwrap().ip().is_loopback());
    assert_eq!(metric(&node).as_deref(), Some("journalnode_inspect_listening 1"));
    assert!(!node.log().contains("accepts unauthenticated requests"), "{}", node.log());
}

#[test]
fn the_node_works_with_the_service_disabled() {
    let config = ConfigDir::new(&[(ADDRESS, "off")]);
    let node = Node::start(config.command());
    assert_eq!((node.inspect, metric(&node)), (None, None));
    assert!(node.log().contains("the inspection service is disabled"), "{}", node.log());
    assert!(!node.log().contains("ERROR"), "{}", node.log());
}

#[test]
fn the_service_needs_mutual_tls_if_the_other_ports_restrict_access() {
    let vouched = Authority::new();
    let node = vouched.vouch_for("node");
    let https = [
        ("dfs.http.policy", "HTTPS_ONLY"),
        ("dfs.journalnode.https-address", "127.0.0.1:0"),
        ("dfs.journalnode.https.tls.certificate", node.certificate.to_str().unwrap()),
        ("dfs.journalnode.https.tls.key", node.key.to_str().unwrap()),
        ("dfs.journalnode.https.tls.ca", node.authority.to_str().unwrap()),
    ];
    let with_certificates = [&https[..], &[("dfs.client.https.need-auth", "true")]].concat();
    for (settings, is_open) in [
        (&[("hadoop.security.authorization", "true")][..], false),
        (&[("hadoop.http.authentication.type", "ldap")], false),
        (&with_certificates, false),
        (&https, true),
    ] {
        let config = ConfigDir::new(settings);
        let node = Node::start(config.command());
        assert_eq!(node.inspect.is_some(), is_open, "{settings:?}");
        assert_eq!(node.log().contains("mutual TLS is required"), !is_open, "{}", node.log());
    }
}

#[test]
fn a_port_in_use_is_logged_as_an_error_and_everything_else_is_served() {
    let taken = TcpListener::bind("127.0.0.1:0").unwrap();
    let config = ConfigDir::new(&[(ADDRESS, &taken.local_addr().unwrap().to_string())]);
    let node = Node::start(config.command());
    assert_eq!(metric(&node).as_deref(), Some("journalnode_inspect_listening 0"));
    let log = node.log();
    let line = log.lines().find(|line| line.contains("ERROR")).unwrap();
    assert!(line.contains("the inspection service is unavailable"), "{line}");
    assert!(line.contains(ADDRESS) && line.contains("ss -ltnp"), "{line}");
    TcpStream::connect(node.rpc).unwrap();
}

#[test]
fn a_publicly_reachable_address_causes_a_warning() {
    let config = ConfigDir::new(&[(ADDRESS, "0.0.0.0:0")]);
    let node = Node::start(config.command());
    let log = node.log();
    let line = log.lines().find(|line| line.contains("accepts unauthenticated requests")).unwrap();
    assert!(line.contains("WARN") && line.contains("tls.certificate"), "{line}");
}

#[tokio::test]
async fn idle_callers_do_not_lock_out_other_callers() {
    let inspected = InspectedNode::start(&[]);
    // Open the maximum number of connections, and send nothing on them.
    let silent: Vec<_> =
        (0..31).map(|_| TcpStream::connect(inspected.address()).unwrap()).collect();
    let mut client = soon(inspected.client()).await;
    client.status().await.unwrap();
    // A connection above the limit is closed. A slot becomes free when another client disconnects.
    let extra: Vec<_> = (0..4).map(|_| TcpStream::connect(inspected.address()).unwrap()).collect();
    client.status().await.unwrap();
    drop((silent, extra));
    soon(async {
        let node = host_port(inspected.address());
        loop {
            let again = InspectClient::connect(&node, None).await;
            let Ok(mut again) = again else { continue };
            if again.status().await.is_ok() {
                return;
            }
        }
    })
    .await;
}

#[tokio::test]
async fn anything_but_grpc_is_disconnected() {
    use std::io::{Read, Write};
    let inspected = InspectedNode::start(&[]);
    let mut stream = TcpStream::connect(inspected.address()).unwrap();
    stream.write_all(b"GET / HTTP/1.1\r\nHost: x\r\n\r\n").unwrap();
    let mut rest = Vec::new();
    // Closed, with or without a reset.
    let _ = stream.read_to_end(&mut rest);
    inspected.status().await;
}

#[tokio::test]
async fn a_request_that_is_too_long_is_refused_without_harm() {
    let inspected = InspectedNode::start(&[]);
    let mut client = inspected.client().await;
    let request = hadoop_proto::inspect::v1::HistoryRequest {
        journal: "j".repeat(100_000),
        ..Default::default()
    };
    let refused = client.history(request).await.unwrap_err().to_string();
    assert!(refused.contains("message length too large"), "{refused}");
    assert!(client.status().await.is_ok());
}

const KEYS: [&str; 3] = [
    "dfs.journalnode.inspect.tls.certificate",
    "dfs.journalnode.inspect.tls.key",
    "dfs.journalnode.inspect.tls.client-ca",
];

/// Converts the files to the type that the inspection service and its clients use.
fn files(Vouched { certificate, key, authority }: Vouched) -> TlsFiles {
    TlsFiles { certificate, key, client_ca: authority }
}

fn settings(files: &TlsFiles) -> Vec<(&'static str, String)> {
    let text = |path: &Path| path.to_str().unwrap().to_owned();
    let values = [text(&files.certificate), text(&files.key), text(&files.client_ca)];
    KEYS.into_iter().zip(values).collect()
}

fn node_with(files: &TlsFiles) -> InspectedNode {
    let owned = settings(files);
    let settings: Vec<_> = owned.iter().map(|(key, value)| (*key, value.as_str())).collect();
    InspectedNode::start(&settings)
}

async fn status(node: &InspectedNode, tls: Option<&TlsFiles>) -> Result<String, String> {
    let client = InspectClient::connect(&host_port(node.address()), tls).await;
    let mut client = client.map_err(|error| error.to_string())?;
    client.status().await.map(|status| status.version).map_err(|error| error.to_string())
}

#[tokio::test]
async fn only_a_client_with_a_certificate_from_the_ca_is_admitted() {
    let authority = Authority::new();
    let node = node_with(&files(authority.vouch_for("node")));
    let operator = files(authority.vouch_for("operator"));
    assert!(status(&node, Some(&operator)).await.unwrap().starts_with("3.4.3"));

    let refused = status(&node, None).await.unwrap_err();
    assert!(
        refused.contains("closed the connection") && refused.contains("requires TLS"),
        "{refused}"
    );

    let other = Authority::new();
    let stranger = files(other.vouch_for("stranger"));
    // This client trusts the node, but has no certificate that the node trusts.
    let stranger = TlsFiles { client_ca: operator.client_ca.clone(), ..stranger };
    let refused = status(&node, Some(&stranger)).await.unwrap_err();
    // The node's reason may come too late to be read.
    let says_so =
        ["TLS authentication between this tool and", "a client certificate that it trusts"];
    assert!(says_so.iter().any(|text| refused.contains(text)), "{refused}");
    assert!(status(&node, Some(&operator)).await.is_ok());
}

#[tokio::test]
async fn a_caller_refuses_an_untrusted_node() {
    let (authority, other) = (Authority::new(), Authority::new());
    let node = node_with(&files(authority.vouch_for("node")));
    let operator = files(other.vouch_for("operator"));
    let refused = status(&node, Some(&operator)).await.unwrap_err();
    assert!(refused.contains("TLS authentication between this tool and"), "{refused}");

    let plain = InspectedNode::start(&[]);
    let refused = status(&plain, Some(&operator)).await.unwrap_err();
    assert!(refused.contains("TLS authentication between this tool and"), "{refused}");
}

#[test]
fn invalid_tls_files_disable_the_service_instead_of_leaving_it_unprotected() {
    let authority = Authority::new();
    let good = files(authority.vouch_for("node"));
    let missing = TlsFiles { key: authority.path("no-such-file"), ..good.clone() };
    let nonsense = TlsFiles { certificate: authority.path("v3"), ..good };
    for (files, text) in
        [(missing, "no-such-file"), (nonsense, "do not contain a valid certificate and key")]
    {
        let owned = settings(&files);
        let settings: Vec<_> = owned.iter().map(|(key, value)| (*key, value.as_str())).collect();
        let config = ConfigDir::new(&settings);
        let node = Node::start(config.command());
        assert_eq!(node.inspect, None);
        let log = node.log();
        assert!(log.contains("ERROR") && log.contains(text), "{log}");
    }
}
