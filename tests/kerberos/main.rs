//! Tests Kerberos against a real KDC: logins, security contexts, and RPC between a Rust client and
//! a Rust server. `compat/namenode/secure.rs` covers Hadoop's clients and servers.

mod downloads;
mod libraries;
mod threads;

use std::fs;
use std::future::pending;
use std::net::{IpAddr, SocketAddr};
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use failover::namenode::{CallOptions, FaultKind, NameNode};
use failover::types::NameNodeId;
use hadoop_conf::{Configuration, Environment};
use hadoop_ipc::client::{
    Client, ClientError, ClientOptions, Identity, SecureClient, Target, connect_with_sasl_timeouts,
};
use hadoop_ipc::kerberos::{
    Acceptor, KerberosCause, KerberosError, KerberosMechanism, Login, Mech,
};
use hadoop_ipc::sasl::QopMask;
use hadoop_ipc::server::{Auth, Server, ServerOptions, disable_call_threads};
use hadoop_process::host::names::HostNames;
use hadoop_proto::JsonProto;

use crate::libraries::inner;

const JN: &str = "jn/localhost@HADOOP.TEST";
const NN: &str = "nn/localhost@HADOOP.TEST";

/// Authenticates a client and a server, which has its own keytab, to each other.
fn meet(mech: Mech, service: &str, target: &str, folder: &Path) {
    let login = Login::from_keytab(NN, &folder.join("nn.keytab")).unwrap();
    let principal = format!("{service}/localhost@HADOOP.TEST");
    let acceptor = Acceptor::new(&principal, &folder.join("http.keytab"), mech).unwrap();
    let client = login.initiate(target, mech).unwrap();
    let server = acceptor.accept();
    let answer = server.step(&client.token).unwrap();
    assert!(answer.complete && !client.complete);
    assert!(client.context.step(&answer.token.unwrap()).unwrap().complete);
    assert_eq!(server.peer().unwrap(), NN);
    // The name may lack the realm, if the client left the realm to the KDC.
    let peer = client.context.peer().unwrap();
    assert!(principal.starts_with(&peer), "{peer}");
    for confidential in [false, true] {
        let token = client.context.wrap(b"call", confidential).unwrap();
        assert_eq!(token.windows(4).any(|window| window == b"call"), !confidential);
        assert_eq!(server.unwrap(&token).unwrap(), "call");
        // Unwrapping the same token again is a replay.
        assert!(server.unwrap(&token).is_err());
    }
    if mech == Mech::Spnego {
        // This token is the only authentication that an HTTP request has.
        assert!(acceptor.accept().step(&client.token).is_err(), "a replay was let in");
    }
}

#[test]
fn both_ends_know_whom_they_talk_to() {
    let Some(folder) = inner("both_ends_know_whom_they_talk_to", |kdc| {
        kdc.keytab("nn", &["nn/localhost"]).unwrap();
        kdc.keytab("http", &["HTTP/localhost", "jn/localhost"]).unwrap();
    }) else {
        return;
    };
    meet(Mech::Krb5, "jn", "jn/localhost@HADOOP.TEST", &folder);
    meet(Mech::Spnego, "HTTP", "HTTP/localhost@HADOOP.TEST", &folder);
    meet(Mech::Spnego, "HTTP", "HTTP/localhost", &folder);
}

/// Fencing would otherwise take the open port for the end of a partition, and never kill.
#[tokio::test]
async fn a_hung_namenode_is_not_mistaken_for_a_silent_host() {
    let Some(folder) = inner("a_hung_namenode_is_not_mistaken_for_a_silent_host", |kdc| {
        kdc.keytab("nn", &["nn/localhost"]).unwrap();
    }) else {
        return;
    };
    let key = "dfs.namenode.kerberos.principal";
    let mut conf = Configuration::empty(Environment::of_process());
    conf.set(key, NN, "test");
    let login = Login::from_keytab(NN, &folder.join("nn.keytab")).unwrap();
    let options = CallOptions {
        identity: Identity::of(&conf, Some(login), key).unwrap(),
        connect_timeout: Duration::from_secs(2),
        ..CallOptions::new(None)
    };
    let hung = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let target = Target::new("127.0.0.1", hung.local_addr().unwrap().port());
    let namenode = NameNode::new(NameNodeId::new("ns1", "nn1"), target, &options);
    assert_eq!(namenode.connect().await.unwrap_err().kind, FaultKind::TimedOut);
}

/// During a hand-over, the old server exports its security contexts. It can still use them if the
/// new process fails to take over.
#[test]
fn a_context_continues_in_another_process() {
    let Some(folder) = inner("a_context_continues_in_another_process", |kdc| {
        kdc.keytab("nn", &["nn/localhost"]).unwrap();
        kdc.keytab("jn", &["jn/localhost"]).unwrap();
    }) else {
        return;
    };
    let login = Login::from_keytab(NN, &folder.join("nn.keytab")).unwrap();
    let principal = "jn/localhost@HADOOP.TEST";
    let acceptor = Acceptor::new(principal, &folder.join("jn.keytab"), Mech::Krb5).unwrap();
    let client = login.initiate(principal, Mech::Krb5).unwrap();
    let before = acceptor.accept();
    client.context.step(&before.step(&client.token).unwrap().token.unwrap()).unwrap();
    let seen = client.context.wrap(b"one", true).unwrap();
    assert_eq!(before.unwrap(&seen).unwrap(), "one");

    let after = acceptor.resume(&before.export().unwrap()).unwrap();
    let next = client.context.wrap(b"two", true).unwrap();
    for server in [&after, &before] {
        assert!(server.unwrap(&seen).is_err(), "what was seen before is a replay");
        assert_eq!(server.unwrap(&next).unwrap(), "two");
    }
    let answer = after.wrap(b"three", true).unwrap();
    assert_eq!(client.context.unwrap(&answer).unwrap(), "three");
    assert!(acceptor.resume(b"no context").is_err());
    assert!(client.context.export().is_err());
}

#[test]
fn a_web_server_takes_tickets_for_each_of_its_names() {
    let here = "a_web_server_takes_tickets_for_each_of_its_names";
    let Some(folder) = inner(here, |kdc| {
        kdc.keytab("nn", &["nn/localhost"]).unwrap();
        kdc.keytab("web", &["jn/localhost", "HTTP/localhost", "HTTP/other.name"]).unwrap();
    }) else {
        return;
    };
    let login = Login::from_keytab(NN, &folder.join("nn.keytab")).unwrap();
    let web = Acceptor::of_service("HTTP", &folder.join("web.keytab"), Mech::Spnego).unwrap();
    let is_let_in = |target: &str| {
        let client = login.initiate(target, Mech::Spnego).unwrap();
        let server = web.accept();
        server
            .step(&client.token)
            .is_ok_and(|answer| answer.complete && server.peer().unwrap() == NN)
    };
    assert!(is_let_in("HTTP/localhost") && is_let_in("HTTP/other.name@HADOOP.TEST"));
    assert!(!is_let_in("jn/localhost"), "another service");
    let error = Acceptor::of_service("HTTP", &folder.join("nn.keytab"), Mech::Spnego).unwrap_err();
    assert!(error.to_string().contains("klist -k"), "{error}");
}

/// The JournalNode of Hadoop 2 also starts in this case.
#[test]
fn a_journalnode_starts_without_a_key_for_its_pages() {
    let here = "a_journalnode_starts_without_a_key_for_its_pages";
    let Some(folder) = inner(here, |kdc| drop(kdc.keytab("jn", &["jn/localhost"]).unwrap())) else {
        return;
    };
    let access = |keytab: &str| {
        let mut conf = Configuration::empty(Environment::empty());
        conf.set("hadoop.http.authentication.type", "kerberos", "test");
        conf.set("hadoop.http.authentication.kerberos.principal", "jn/_HOST@HADOOP.TEST", "test");
        let keytab = folder.join(keytab).display().to_string();
        conf.set("hadoop.http.authentication.kerberos.keytab", &keytab, "test");
        journalnode::settings::access(&conf, None)
    };
    assert!(access("jn.keytab").unwrap().filter.is_some());
    assert!(access("no.keytab").unwrap().filter.is_some());
}

#[test]
fn a_ticket_for_another_service_is_refused() {
    let Some(folder) = inner("a_ticket_for_another_service_is_refused", |kdc| {
        kdc.keytab("nn", &["nn/localhost"]).unwrap();
        kdc.keytab("http", &["HTTP/localhost", "jn/localhost"]).unwrap();
    }) else {
        return;
    };
    let login = Login::from_keytab(NN, &folder.join("nn.keytab")).unwrap();
    let keytab = folder.join("http.keytab");
    let jn = Acceptor::new("jn/localhost@HADOOP.TEST", &keytab, Mech::Krb5).unwrap();
    let for_http = login.initiate("HTTP/localhost@HADOOP.TEST", Mech::Krb5).unwrap();
    let refused = jn.accept().step(&for_http.token).err().unwrap();
    assert_eq!(refused.to_string(), "GSS initiate failed");
    assert!(jn.accept().step(b"no token at all").is_err());
    let nobody = login.initiate("jn/elsewhere@HADOOP.TEST", Mech::Krb5).unwrap_err();
    let KerberosError::Target { trouble: KerberosCause::UnknownServer, .. } = nobody else {
        panic!("{nobody}");
    };
}

#[test]
fn a_login_that_cannot_work_says_what_to_do() {
    let here = "a_login_that_cannot_work_says_what_to_do";
    let Some(folder) = inner(here, |kdc| {
        let keytab = kdc.keytab("jn", &["jn/localhost"]).unwrap();
        kdc.keytab("gone", &["gone/localhost"]).unwrap();
        kdc.administer("delprinc -force gone/localhost\n").unwrap();
        // `cpw` below changes the key in the KDC, so that the keytab is out of date.
        fs::copy(&keytab, keytab.with_file_name("old.keytab")).unwrap();
        kdc.keytab("nn", &["nn/localhost"]).unwrap();
        kdc.administer("cpw -randkey nn/localhost\n").unwrap();
    }) else {
        return;
    };
    let login = |principal, keytab| Login::from_keytab(principal, &folder.join(keytab));
    let text = |error: KerberosError| error.to_string();

    let missing = text(login(JN, "no.keytab").unwrap_err());
    assert!(missing.contains("no.keytab") && missing.contains("No such file"), "{missing}");
    let other = text(login(NN, "jn.keytab").unwrap_err());
    assert!(other.contains(NN) && other.contains("klist -k"), "{other}");

    for contents in [&b""[..], b"text", b"\x05\x02", b"\x05\x02\0\0\0\x40\0"] {
        fs::write(folder.join("damaged.keytab"), contents).unwrap();
        let damaged = text(login(JN, "damaged.keytab").unwrap_err());
        assert!(damaged.contains("klist -k"), "{damaged}");
    }

    login(JN, "jn.keytab").unwrap().check().unwrap();
    let gone = login("gone/localhost@HADOOP.TEST", "gone.keytab").unwrap().check().unwrap_err();
    assert!(
        matches!(gone, KerberosError::Login { trouble: KerberosCause::UnknownClient, .. }),
        "{gone}"
    );
    let changed = login(NN, "nn.keytab").unwrap().check().unwrap_err();
    assert!(
        matches!(changed, KerberosError::Login { trouble: KerberosCause::WrongKey, .. }),
        "{changed}"
    );
    assert!(!gone.may_pass() && !changed.may_pass());
}

#[test]
fn a_kdc_that_is_away_may_come_back() {
    let here = "a_kdc_that_is_away_may_come_back";
    let Some(folder) = inner(here, |kdc| {
        kdc.keytab("jn", &["jn/localhost"]).unwrap();
        kdc.stop().unwrap();
    }) else {
        return;
    };
    let login = Login::from_keytab(JN, &folder.join("jn.keytab")).unwrap();
    let away = login.check().unwrap_err();
    assert!(away.may_pass(), "{away}");
    assert!(login.initiate("HTTP/localhost", Mech::Spnego).unwrap_err().may_pass());
    assert!(!login.reaches_kdc());
    assert!(away.to_string().contains("KDCs in krb5.conf"), "{away}");
}

#[test]
fn tickets_are_renewed_before_they_expire_and_after() {
    let here = "tickets_are_renewed_before_they_expire_and_after";
    let life = Duration::from_secs(2);
    let Some(folder) = inner(here, |kdc| {
        kdc.keytab_for("jn", &["jn/localhost"], life).unwrap();
        kdc.keytab("nn", &["nn/localhost"]).unwrap();
    }) else {
        return;
    };
    let login = Login::from_keytab(JN, &folder.join("jn.keytab")).unwrap();
    let started = Instant::now();
    while started.elapsed() < 2 * life {
        login.initiate(NN, Mech::Krb5).unwrap();
        std::thread::sleep(Duration::from_millis(100));
    }
    std::thread::sleep(life + Duration::from_secs(1));
    login.initiate(NN, Mech::Krb5).unwrap();
}

#[test]
fn threads_that_renew_at_the_same_time_do_not_disturb_each_other() {
    let here = "threads_that_renew_at_the_same_time_do_not_disturb_each_other";
    let life = Duration::from_secs(6);
    let Some(folder) = inner(here, |kdc| {
        kdc.keytab_for("jn", &["jn/localhost"], life).unwrap();
        kdc.keytab("nn", &["nn/localhost"]).unwrap();
    }) else {
        return;
    };
    let login = Login::from_keytab(JN, &folder.join("jn.keytab")).unwrap();
    let started = Instant::now();
    std::thread::scope(|scope| {
        for _ in 0..8 {
            scope.spawn(|| {
                while started.elapsed() < life * 2 / 3 {
                    login.initiate(NN, Mech::Krb5).unwrap();
                }
            });
        }
    });
}

const SHORT_TIMEOUT: Duration = Duration::from_millis(500);
const LONG_TIMEOUT: Duration = Duration::from_secs(60);

/// Delays each ticket, as a slow KDC would.
#[derive(Debug)]
struct SlowNames;

impl HostNames for SlowNames {
    fn name_of(&self, _: IpAddr) -> String {
        std::thread::sleep(SHORT_TIMEOUT * 3);
        self.local_name()
    }

    fn addresses_of(&self, _: &str) -> Vec<IpAddr> {
        Vec::new()
    }

    fn local_name(&self) -> String {
        "localhost".to_owned()
    }
}

fn identity_with_slow_tickets(keytab: &Path) -> Identity {
    let key = "dfs.namenode.kerberos.principal";
    let mut conf = Configuration::empty(Environment::of_process());
    conf.set(key, "nn/_HOST@HADOOP.TEST", "test");
    conf.set(&format!("{key}.pattern"), "", "test");
    let login = Login::from_keytab(NN, keytab).unwrap();
    let secure = SecureClient::from_configuration(&conf, login, key, Arc::new(SlowNames));
    Identity::Proved(Arc::new(secure.unwrap()))
}

/// Starts a server without protocols, which responds to every call with an exception.
async fn start_server(keytab: &Path) -> Target {
    let conf = Configuration::empty(Environment::empty());
    let protections = QopMask::from_configuration(&conf).unwrap();
    let mechanism = KerberosMechanism::new(NN, keytab, protections).unwrap();
    let options = ServerOptions { auth: Auth::Sasl(Arc::new(mechanism)), ..Default::default() };
    let any_port = SocketAddr::from(([127, 0, 0, 1], 0));
    let server = Server::bind(any_port, options, Vec::new()).await.unwrap();
    disable_call_threads(&server);
    let target = Target::new("127.0.0.1", server.local_addr().port());
    tokio::spawn(server.serve(pending::<()>()));
    target
}

#[tokio::test]
async fn a_slow_ticket_is_not_mistaken_for_a_hung_server() {
    let here = "a_slow_ticket_is_not_mistaken_for_a_hung_server";
    let Some(folder) = inner(here, |kdc| drop(kdc.keytab("nn", &["nn/localhost"]).unwrap())) else {
        return;
    };
    let keytab = folder.join("nn.keytab");
    let identity = identity_with_slow_tickets(&keytab);
    let target = start_server(&keytab).await;
    let defaults = ClientOptions::new("protocol", 1, identity.clone());
    let options = ClientOptions { connect_timeout: SHORT_TIMEOUT, ..defaults };

    let hung = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let hung_target = Target::new("127.0.0.1", hung.local_addr().unwrap().port());
    let client = Client::new(hung_target, options.clone());
    let error = connect_with_sasl_timeouts(&client, SHORT_TIMEOUT, LONG_TIMEOUT).await.unwrap_err();
    assert!(matches!(error, ClientError::Connect { .. }), "{error}");

    // The second call waits for the connection that the first call opens.
    let awaits_ticket = async |client: &Client| {
        let reply: Result<JsonProto, _> =
            client.call_within(SHORT_TIMEOUT, "method", &JsonProto::default()).await;
        reply.unwrap_err().is_ticket_late()
    };
    assert!(!awaits_ticket(&client).await);
    let client = Client::new(target.clone(), options.clone());
    assert_eq!(tokio::join!(awaits_ticket(&client), awaits_ticket(&client)), (true, true));

    let client = Client::new(target.clone(), options);
    let error = client.connect().await.unwrap_err();
    assert!(matches!(error, ClientError::Connect { .. }) && error.is_ticket_late(), "{error}");
    let error = connect_with_sasl_timeouts(&client, LONG_TIMEOUT, SHORT_TIMEOUT).await.unwrap_err();
    assert!(matches!(error, ClientError::Authentication(_)), "{error}");
    connect_with_sasl_timeouts(&client, LONG_TIMEOUT, LONG_TIMEOUT).await.unwrap();

    let options =
        CallOptions { identity, connect_timeout: SHORT_TIMEOUT, ..CallOptions::new(None) };
    let namenode = NameNode::new(NameNodeId::new("ns1", "nn1"), target, &options);
    let fault = namenode.monitor_health(LONG_TIMEOUT).await.unwrap_err();
    assert_eq!(fault.kind, FaultKind::Remote, "{fault}");
}

#[test]
fn a_tool_uses_the_tickets_from_kinit() {
    let Some(folder) = inner("a_tool_uses_the_tickets_from_kinit", |kdc| {
        let keytab = kdc.keytab("both", &["jn/localhost", "nn/localhost"]).unwrap();
        kdc.ticket_cache(&keytab, "nn/localhost").unwrap();
    }) else {
        return;
    };
    let keytab = folder.join("both.keytab");
    // `zkfc-rs doctor` also logs in with a keytab.
    assert!(Login::from_keytab(JN, &keytab).unwrap().reaches_kdc());
    let login = Login::from_ticket_cache().unwrap();
    for mech in [Mech::Krb5, Mech::Spnego] {
        let server = Acceptor::new(JN, &keytab, mech).unwrap().accept();
        server.step(&login.initiate(JN, mech).unwrap().token).unwrap();
        assert_eq!(server.peer().unwrap(), NN);
    }
}
