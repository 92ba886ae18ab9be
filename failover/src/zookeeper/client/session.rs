use std::collections::BTreeSet;
use std::io;
use std::time::Duration;

use bytes::Bytes;
use hadoop_ipc::net::TcpStream;
use tokio::time::timeout;
use tracing::warn;

use super::connection::xid;
use super::operation::code;
use super::record::Record;
use super::servers::{Server, Servers, Unreached, read_timeout};
use super::{Connection, ServerRefusal};
use crate::zookeeper::{Ensemble, LockError, SessionId};

/// The number of rejections per server after which the client suspects that the ensemble has lost
/// its data.
const REJECTIONS_PER_SERVER: u32 = 3;

/// A session, with the data that servers need to resume it.
pub(super) struct Session {
    ensemble: Ensemble,
    servers: Servers,
    /// The session ID; 0 until the ensemble has assigned an ID.
    pub(super) id: SessionId,
    password: Bytes,
    /// The session timeout: the requested value until the ensemble has granted a timeout.
    pub(super) timeout: Duration,
    /// The last transaction that this client has seen. A server that has not seen it yet refuses
    /// the session.
    pub(super) zxid: i64,
    /// The number of consecutive servers that closed the connection during the session handshake.
    rejections: u32,
    /// The problems that were logged since the last connection.
    logged_faults: BTreeSet<String>,
    /// The reason why the login failed in the last attempt.
    login_failure: Option<LockError>,
}

impl Session {
    /// Returns a session that is not open yet, and its chroot path.
    pub(super) fn new(ensemble: Ensemble) -> Result<(Self, String), LockError> {
        let (servers, root) = Servers::parse(&ensemble.quorum)?;
        let session = Self {
            servers,
            id: SessionId(0),
            password: Bytes::from_static(&[0; 16]),
            timeout: ensemble.session_timeout,
            zxid: 0,
            rejections: 0,
            logged_faults: BTreeSet::new(),
            login_failure: None,
            ensemble,
        };
        Ok((session, root))
    }

    /// Resolves the servers in advance, so that slow DNS does not count against the timeout of the
    /// next [`connect`](Self::connect).
    pub(super) async fn look_up(&mut self) {
        let failures = self.servers.look_up().await;
        self.note(failures);
    }

    /// Tries the servers until one of them accepts the session or reports that the session has
    /// ended.
    pub(super) async fn connect(&mut self) -> Result<Connection, LockError> {
        loop {
            let (reached, failures) = self.servers.reach(self.timeout).await;
            self.note(failures);
            let Some((server, stream)) = reached else { continue };
            match self.connect_over(stream, &server).await {
                Ok(connection) => {
                    self.servers.found(server.address);
                    self.logged_faults.clear();
                    // Log the collected refusals now. They may explain a slow start, and are not
                    // reported anywhere else.
                    let refusals = self.ensemble.refusals.take().map(|refusals| refusals.text());
                    if let Some(refusals) = refusals.filter(|text| !text.is_empty()) {
                        warn!("some ZooKeeper servers could not be used: {refusals}");
                    }
                    return Ok(connection);
                }
                Err(ServerRefusal::Final(answer)) => return Err(answer),
                Err(refusal) => self.refused(&server.to_string(), refusal),
            }
        }
    }

    pub(super) fn has_other_servers(&self) -> bool {
        self.servers.count() > 1
    }

    fn note(&mut self, failures: Vec<Unreached>) {
        failures.into_iter().for_each(|(server, error)| self.refused(&server, error.into()));
    }

    /// Logs why a server cannot be used. Each message is logged only once until a connection
    /// succeeds.
    fn refused(&mut self, server: &str, refusal: ServerRefusal) {
        let refusal = match refusal {
            ServerRefusal::Connection(error) => Ensemble::explain(error).into(),
            refusal => refusal,
        };
        self.login_failure = match &refusal {
            ServerRefusal::Login(why) => Some(why.clone()),
            _ => None,
        };
        let fault = format!("cannot establish a session with ZooKeeper server {server}: {refusal}");
        if !self.logged_faults.contains(&fault) {
            match &self.ensemble.refusals {
                Some(refusals) => refusals.add(format!("{server}: {refusal}")),
                None => warn!("{fault}"),
            }
            self.logged_faults.insert(fault);
        }
    }

    /// Returns the error to report when the connection attempts time out.
    pub(super) fn failure(&self) -> LockError {
        self.login_failure.clone().unwrap_or(LockError::ConnectionLoss)
    }

    async fn connect_over(
        &mut self,
        stream: TcpStream,
        server: &Server,
    ) -> Result<Connection, ServerRefusal> {
        let limit = self.servers.handshake_timeout(self.timeout);
        let name = &server.name;
        let transport = timeout(limit, self.ensemble.open_transport(&name.host, stream)).await;
        let transport = transport.map_err(|_| {
            io::Error::new(
                io::ErrorKind::TimedOut,
                format!("the TLS handshake timed out after {limit:?}"),
            )
        })??;
        // Prepare the login before the session starts or resumes, because a KDC can be slow.
        let login = match &self.ensemble.sasl {
            Some(sasl) => Some(sasl.prepare(&name.host, server.address.ip()).await?),
            None => None,
        };
        let mut connection = Connection::new(transport, limit);
        let granted = self.enter(&mut connection).await?;
        if let Some(login) = login {
            login.run(&mut connection).await?;
        }
        for auth in &self.ensemble.auth {
            let record = Record::default().int(0).text(&auth.scheme).text(&auth.credentials);
            connection.round_trip(xid::AUTH, code::AUTH, &record).await?;
        }
        // A server that requires a login reports this in the response to the next request.
        connection.round_trip(xid::PING, code::PING, &Record::default()).await?;
        (self.id, self.password, self.timeout) = granted;
        Ok(connection)
    }

    /// Starts or resumes the session with its id, password and timeout.
    ///
    /// A server disconnects a client whose zxid is newer than its own. If all servers do so
    /// repeatedly, the ensemble may have lost its data. The client then resets its zxid to 0,
    /// because otherwise no server would report that the session has expired. If the session is
    /// still alive, the `sync` before each read prevents stale reads.
    async fn enter(
        &mut self,
        connection: &mut Connection,
    ) -> Result<(SessionId, Bytes, Duration), ServerRefusal> {
        let timeout_ms = self.ensemble.session_timeout.as_millis();
        let is_ahead = self.rejections / self.servers.count() >= REJECTIONS_PER_SERVER;
        let request = Record::default()
            .int(0)
            .long(if is_ahead { 0 } else { self.zxid })
            .int(i32::try_from(timeout_ms).unwrap_or(i32::MAX))
            .long(self.id.0)
            .bytes(&self.password)
            .flag(false);
        connection.send(request).await?;
        let answer =
            timeout(self.servers.handshake_timeout(self.timeout), connection.record()).await;
        let answer = answer.map_err(|_| connection.silence())?;
        let mut answer =
            answer.inspect_err(|_| self.rejections = self.rejections.saturating_add(1))?;
        self.rejections = 0;
        let _version = answer.int()?;
        let timeout_ms = u64::try_from(answer.int()?).unwrap_or(0);
        let (id, password) = (SessionId(answer.long()?), answer.bytes()?.unwrap_or_default());
        if timeout_ms == 0 || id.0 == 0 {
            return Err(ServerRefusal::Final(LockError::SessionExpired));
        }
        if answer.flag().unwrap_or(false) {
            return Err(io::Error::other("the server is read-only because it has no quorum").into());
        }
        let timeout = Duration::from_millis(timeout_ms);
        connection.set_read_timeout(read_timeout(timeout));
        Ok((id, password, timeout))
    }
}
