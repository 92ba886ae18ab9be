//! Tests of the client with a scripted server.

use std::collections::BTreeSet;
use std::io;
use std::time::Duration;

use bytes::Bytes;
use futures_util::{SinkExt, StreamExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::mpsc::{UnboundedReceiver, unbounded_channel};
use tokio_util::codec::{Framed, LengthDelimitedCodec};

use super::connection::xid;
use super::operation::{code, fault};
use super::record::{Fields, Record};
use super::worker::Change;
use super::{Client, CreateMode, Operation};
use crate::settings::{SaslLogin, ZooKeeperSettings};
use crate::zookeeper::{AclEntry, AuthEntry, Ensemble, LockError, SessionEvent};

const ID: i64 = 0x0100_0000_0000_0001;
const PASSWORD: &[u8] = b"sixteen letters!";

/// The server's side of a connection.
struct Peer(Framed<TcpStream, LengthDelimitedCodec>);

/// The first message of a client.
#[derive(Debug, PartialEq, Eq)]
struct Greeting {
    zxid: i64,
    id: i64,
    password: Vec<u8>,
}

struct Request {
    xid: i32,
    operation: i32,
    fields: Fields,
}

impl Peer {
    async fn accept(listener: &TcpListener) -> (Self, Greeting) {
        let (stream, _) = listener.accept().await.unwrap();
        let mut peer = Self(Framed::new(stream, LengthDelimitedCodec::new()));
        let mut greeting = peer.record().await.unwrap();
        assert_eq!(greeting.int().unwrap(), 0);
        let zxid = greeting.long().unwrap();
        assert_eq!(greeting.int().unwrap(), 10_000);
        let id = greeting.long().unwrap();
        let password = greeting.bytes().unwrap().unwrap().to_vec();
        (peer, Greeting { zxid, id, password })
    }

    /// Grants the session, and responds to the client's initial ping.
    async fn welcome(&mut self) {
        self.grant(ID, 10_000, false).await;
        self.pass(code::PING, xid::PING).await;
    }

    async fn grant(&mut self, id: i64, timeout_ms: i32, is_read_only: bool) {
        let grant = Record::default().int(0).int(timeout_ms).long(id).bytes(PASSWORD);
        self.send(grant.flag(is_read_only)).await;
    }

    /// Receives a request that the client sends automatically, and responds with success.
    async fn pass(&mut self, operation: i32, xid: i32) -> Fields {
        let request = self.request().await.unwrap();
        assert_eq!((request.operation, request.xid), (operation, xid));
        self.answer(xid, 0, 0, Record::default()).await;
        request.fields
    }

    async fn record(&mut self) -> Option<Fields> {
        Some(Fields(self.0.next().await?.ok()?.freeze()))
    }

    async fn request(&mut self) -> Option<Request> {
        let mut fields = self.record().await?;
        Some(Request { xid: fields.int().ok()?, operation: fields.int().ok()?, fields })
    }

    async fn answer(&mut self, xid: i32, zxid: i64, error: i32, record: Record) {
        self.send(Record::default().int(xid).long(zxid).int(error).record(&record)).await;
    }

    async fn send(&mut self, record: Record) {
        self.0.send(record.finish()).await.unwrap();
    }
}

async fn listen() -> (TcpListener, ZooKeeperSettings) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let settings = ZooKeeperSettings {
        quorum: listener.local_addr().unwrap().to_string(),
        session_timeout: Duration::from_secs(10),
        parent: "/hadoop-ha/ns1".to_owned(),
        acl: Vec::new(),
        auth: Vec::new(),
        operation_retries: 0,
        tls: None,
        sasl: None,
    };
    (listener, settings)
}

/// Opens a session while `server` runs.
async fn open<T>(
    settings: &ZooKeeperSettings,
    server: impl Future<Output = T>,
) -> (Result<Client, LockError>, UnboundedReceiver<SessionEvent>, T) {
    let (sender, events) = unbounded_channel();
    let ensemble = Ensemble::new(settings).unwrap();
    let (client, served) = tokio::join!(ensemble.open(sender), server);
    (client, events, served)
}

#[tokio::test]
async fn all_requests_are_supported_by_zookeeper_3_4() {
    let (listener, settings) = listen().await;
    let serve = async {
        let (mut peer, greeting) = Peer::accept(&listener).await;
        assert_eq!((greeting.id, greeting.zxid), (0, 0));
        peer.welcome().await;
        peer
    };
    let (client, _events, mut peer) = open(&settings, serve).await;
    let client = client.unwrap();
    let server = tokio::spawn(async move {
        let mut asked = BTreeSet::new();
        while let Some(request) = peer.request().await {
            asked.insert(request.operation);
            let error = if request.operation == code::CLOSE_SESSION { 0 } else { fault::NO_NODE };
            peer.answer(request.xid, 1, error, Record::default()).await;
        }
        asked
    });
    let acl = [AclEntry::creator_all()];
    let missing = Err(LockError::NoNode);
    assert_eq!(client.create("/a", b"", &acl, CreateMode::Ephemeral).await, missing);
    assert_eq!(client.delete("/a", None).await, missing);
    assert_eq!(client.set_data("/a", b"x", Some(1)).await, missing);
    assert_eq!(client.set_acl("/a", &acl, None).await, missing);
    assert_eq!(client.sync("/a").await, missing);
    assert_eq!(client.multi(&[Operation::Check { path: "/a", version: 1 }]).await, missing);
    assert_eq!(client.get_data("/a").await.err(), missing.clone().err());
    assert_eq!(client.get_config().await.err(), missing.clone().err());
    assert_eq!(client.get_children("/a").await.err(), missing.clone().err());
    assert_eq!(client.get_acl("/a").await.err(), missing.err());
    assert_eq!(client.exists("/a").await, Ok(None));
    // A watch remains set on the server after its receiver is dropped.
    drop(client.watch("/a").await.unwrap());
    client.close().await;
    assert_eq!(client.exists("/a").await, Err(LockError::SessionExpired));
    let known = BTreeSet::from([-11, 1, 2, 3, 4, 5, 6, 7, 8, 9, 14]);
    assert_eq!(server.await.unwrap(), known);
}

#[tokio::test]
async fn a_session_continues_over_another_connection() {
    let (listener, mut settings) = listen().await;
    settings.auth = AuthEntry::parse_list("digest:hdfs:secret").unwrap();
    let serve = async || {
        let (mut peer, greeting) = Peer::accept(&listener).await;
        peer.grant(ID, 10_000, false).await;
        let mut auth = peer.pass(code::AUTH, xid::AUTH).await;
        assert_eq!((auth.int().unwrap(), auth.text().unwrap().as_str()), (0, "digest"));
        assert_eq!(auth.text().unwrap(), "hdfs:secret");
        peer.pass(code::PING, xid::PING).await;
        (peer, greeting)
    };
    let (client, mut events, (mut peer, _)) = open(&settings, serve()).await;
    let client = client.unwrap();
    let (watched, ()) = tokio::join!(client.watch("/lock"), async {
        let request = peer.request().await.unwrap();
        peer.answer(request.xid, 77, fault::NO_NODE, Record::default()).await;
    });
    let (stat, watch) = watched.unwrap();
    assert_eq!(stat, None);
    // The response to this request is lost.
    let (lost, ()) = tokio::join!(client.sync("/"), async {
        assert_eq!(peer.request().await.unwrap().operation, code::SYNC);
        drop(peer);
    });
    assert_eq!(lost, Err(LockError::ConnectionLoss));
    let (mut peer, greeting) = serve().await;
    assert_eq!(greeting, Greeting { zxid: 77, id: ID, password: PASSWORD.to_vec() });
    let mut watches = peer.pass(code::SET_WATCHES, xid::SET_WATCHES).await;
    assert_eq!(watches.long().unwrap(), 77);
    let lists = [(); 3].map(|()| watches.list(Fields::text).unwrap());
    assert_eq!(lists, [vec![], vec!["/lock".to_owned()], vec![]]);
    let notice = Record::default().int(1).int(3).text("/lock");
    peer.answer(xid::NOTICE, -1, 0, notice).await;
    assert_eq!(watch.await, Ok(Change::Created));
    assert_eq!(events.recv().await, Some(SessionEvent::Disconnected));
    assert_eq!(events.recv().await, Some(SessionEvent::Connected));
    drop(peer);
    let (mut peer, _) = Peer::accept(&listener).await;
    peer.grant(0, 0, false).await;
    assert_eq!(events.recv().await, Some(SessionEvent::Disconnected));
    assert_eq!(events.recv().await, Some(SessionEvent::Expired));
    assert_eq!(client.sync("/").await, Err(LockError::SessionExpired));
}

#[tokio::test]
async fn session_ends_if_the_ensemble_has_lost_its_data() {
    let (listener, settings) = listen().await;
    let serve = async {
        let (mut peer, _) = Peer::accept(&listener).await;
        peer.welcome().await;
        peer
    };
    let (client, mut events, mut peer) = open(&settings, serve).await;
    let client = client.unwrap();
    let (seen, ()) = tokio::join!(client.exists("/a"), async {
        let request = peer.request().await.unwrap();
        peer.answer(request.xid, 77, fault::NO_NODE, Record::default()).await;
    });
    assert_eq!(seen, Ok(None));
    drop(peer);
    // A server disconnects a client that has seen a newer zxid than its own.
    for _ in 0..3 {
        assert_eq!(Peer::accept(&listener).await.1.zxid, 77);
    }
    let (mut peer, greeting) = Peer::accept(&listener).await;
    assert_eq!((greeting.zxid, greeting.id), (0, ID));
    peer.grant(0, 0, false).await;
    assert_eq!(events.recv().await, Some(SessionEvent::Disconnected));
    assert_eq!(events.recv().await, Some(SessionEvent::Expired));
}

#[tokio::test]
async fn unusable_servers_are_skipped() {
    let (listener, settings) = listen().await;
    let serve = async {
        let (mut read_only, _) = Peer::accept(&listener).await;
        read_only.grant(ID, 10_000, true).await;
        let (mut odd, _) = Peer::accept(&listener).await;
        odd.send(Record::default().text("HTTP/1.1 400 Bad Request")).await;
        let (mut refusing, _) = Peer::accept(&listener).await;
        refusing.grant(ID, 10_000, false).await;
        let ping = refusing.request().await.unwrap();
        refusing.answer(ping.xid, 0, -6, Record::default()).await;
        let (mut good, greeting) = Peer::accept(&listener).await;
        good.welcome().await;
        greeting.id
    };
    let (client, _events, asked) = open(&settings, serve).await;
    // A session whose handshake never completed is left to expire.
    assert_eq!((client.unwrap().id().0, asked), (ID, 0));
}

#[tokio::test]
async fn invalid_responses_only_cause_a_reconnect() {
    let (listener, settings) = listen().await;
    let serve = async || {
        let (mut peer, _) = Peer::accept(&listener).await;
        peer.welcome().await;
        peer
    };
    let (client, _events, mut peer) = open(&settings, serve()).await;
    let client = client.unwrap();
    let answers = [
        // The bad responses: too short for a header, for a request that was never sent, longer than
        // the limit, and an expiry that the next server does not confirm.
        Record::default().int(1),
        Record::default().int(999).long(1).int(0),
        Record::default().int(xid::NOTICE).long(1).int(0).int(1).int(3).int(i32::MAX),
        Record::default().int(2).long(1).int(fault::SESSION_EXPIRED),
    ];
    for answer in answers {
        let (lost, ()) = tokio::join!(client.exists("/a"), async {
            peer.request().await.unwrap();
            peer.send(answer).await;
        });
        assert_eq!(lost, Err(LockError::ConnectionLoss));
        peer = serve().await;
    }
    let (lost, ()) = tokio::join!(client.get_data("/a"), async {
        let request = peer.request().await.unwrap();
        peer.answer(request.xid, 1, 0, Record::default().int(i32::MAX)).await;
    });
    assert_eq!(lost.err(), Some(LockError::ConnectionLoss));
    let stream = peer.0.into_inner();
    stream.writable().await.unwrap();
    let (lost, written) = tokio::join!(client.exists("/a"), async {
        stream.readable().await?;
        stream.try_write(&u32::MAX.to_be_bytes())
    });
    assert_eq!((lost, io::Result::ok(written)), (Err(LockError::ConnectionLoss), Some(4)));
}

#[tokio::test]
async fn a_refused_login_is_reported() {
    let (listener, mut settings) = listen().await;
    let login = SaslLogin::Password { user: "zkfc".to_owned(), password: "wrong".to_owned() };
    settings.sasl = Some(login);
    settings.session_timeout = Duration::from_secs(10);
    let serve = async {
        // Refuse the login as ZooKeeper 3.4 does. Another server may still accept it.
        let (mut old, _) = Peer::accept(&listener).await;
        old.grant(ID, 10_000, false).await;
        assert_eq!(old.request().await.unwrap().operation, code::SASL);
        drop(old);
        let (mut new, _) = Peer::accept(&listener).await;
        new.grant(ID, 10_000, false).await;
        let begun = new.request().await.unwrap();
        let challenge = Record::default().bytes(b"realm=\"zk-sasl-md5\",nonce=\"n\",charset=utf-8");
        new.answer(begun.xid, 0, 0, challenge).await;
        let mut response = new.request().await.unwrap();
        let text = response.fields.bytes().unwrap().unwrap_or_else(Bytes::new);
        assert!(String::from_utf8_lossy(&text).contains("username=\"zkfc\""));
        new.answer(response.xid, 0, fault::AUTH_FAILED, Record::default()).await;
    };
    let (client, _events, ()) = open(&settings, serve).await;
    assert_eq!(client.err(), Some(LockError::AuthFailed));
}
