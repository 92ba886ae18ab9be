use std::{
    net::SocketAddr,
    sync::{
        Arc,
        atomic::{AtomicI32, Ordering::Relaxed},
    },
    time::Duration,
};

use hadoop_proto::{Message, Required};
use tokio::{
    sync::{Mutex, Semaphore},
    time::{Instant, timeout_at},
};

use super::{
    ClientError, ClientOptions, Target,
    link::{Link, PendingCall, look_up},
    negotiation::{SaslTimeouts, TicketRequests},
    request::{ClientId, call},
};
use crate::{call::CallId, net::Destination};

/// A client of one protocol on one server.
pub struct Client {
    target: Target,
    options: ClientOptions,
    /// The timeouts that apply if a call has to connect.
    call_sasl_timeouts: SaslTimeouts,
    tickets: TicketRequests,
    client_id: ClientId,
    next_call_id: AtomicI32,
    in_flight: Semaphore,
    link: Mutex<Option<Arc<Link>>>,
}

/// Describes how a connection ended, whether or not calls were in flight.
#[derive(Debug, Clone)]
pub struct Disconnected {
    /// The address of the server.
    pub peer: SocketAddr,
    /// The reason why the connection ended.
    pub error: ClientError,
}

impl Client {
    /// Creates a client with a new random ID. Nothing is sent before the first call.
    pub fn new(target: Target, options: ClientOptions) -> Self {
        Self {
            target,
            call_sasl_timeouts: SaslTimeouts::in_total(options.connect_timeout),
            tickets: TicketRequests::default(),
            client_id: rand::random(),
            next_call_id: AtomicI32::new(0),
            in_flight: Semaphore::new(options.max_calls_in_flight.max(1)),
            link: Mutex::new(None),
            options,
        }
    }

    /// The server that this client calls.
    pub fn target(&self) -> &Target {
        &self.target
    }

    /// Sends one call and waits for its reply. Calls may run concurrently. Dropping the future
    /// cancels the wait.
    pub async fn call<Req: Message, Resp: Required>(
        &self,
        method: &str,
        request: &Req,
    ) -> Result<Resp, ClientError> {
        self.call_within(self.options.call_timeout, method, request).await
    }

    /// Like [`call`](Self::call), with a separate timeout. The timeout starts once the server's
    /// name is resolved, because slow DNS does not indicate a slow server.
    pub async fn call_within<Req: Message, Resp: Required>(
        &self,
        limit: Duration,
        method: &str,
        request: &Req,
    ) -> Result<Resp, ClientError> {
        let there = self.look_up_if_needed().await?;
        let deadline = Instant::now() + limit;
        let timed_out = || self.timed_out(limit, self.tickets.is_any_pending());
        let turn = timeout_at(deadline, self.in_flight.acquire()).await;
        let _turn = turn.map_err(|_| timed_out())?;
        let waiting = timeout_at(deadline, self.begin(method, request, there))
            .await
            .unwrap_or_else(|_| Err(timed_out()))?;
        let answer =
            waiting.answer(deadline).await.ok_or_else(|| self.timed_out(limit, false))??;
        Ok(hadoop_proto::decode(answer)?)
    }

    /// Connects if there is no connection, within [`ClientOptions::connect_timeout`].
    pub async fn connect(&self) -> Result<(), ClientError> {
        let there = self.look_up_if_needed().await?;
        self.link(there, SaslTimeouts::in_total(self.options.connect_timeout)).await.map(drop)
    }

    /// Waits until the connection ends, whether or not calls are in flight. Returns immediately if
    /// the latest connection has already ended. Returns `None` if the client has never connected,
    /// or has not reconnected since `disconnect`.
    pub async fn disconnected(&self) -> Option<Disconnected> {
        let link = self.link.lock().await.clone()?;
        let error = link.pending.ended().await?;
        Some(Disconnected { peer: link.peer, error })
    }

    /// Returns the server address of the latest connection; `None` if the client has never
    /// connected, or has not reconnected since `disconnect`.
    pub async fn peer(&self) -> Option<SocketAddr> {
        self.link.lock().await.as_ref().map(|link| link.peer)
    }

    /// Closes the connection, if any. Calls in flight fail, and the next call resolves the name
    /// again.
    pub async fn disconnect(&self) {
        if let Some(link) = self.link.lock().await.take() {
            link.close("closed by this client");
        }
    }

    async fn begin(
        &self,
        method: &str,
        request: &impl Message,
        mut there: Option<Destination>,
    ) -> Result<PendingCall, ClientError> {
        // Negative IDs are reserved, so wrap around to zero.
        let call_id = CallId(self.next_call_id.fetch_add(1, Relaxed) & i32::MAX);
        let packet = call(self.client_id, call_id, &self.options, method, request);
        loop {
            let link = self.link(there.take(), self.call_sasl_timeouts).await?;
            // An idle connection may be closing at this moment. The next attempt opens a new
            // connection.
            if let Some(waiting) = link.begin(call_id, packet.clone()).await {
                return Ok(waiting);
            }
        }
    }

    fn timed_out(&self, after: Duration, awaits_ticket: bool) -> ClientError {
        ClientError::Timeout { target: self.target.clone(), after, awaits_ticket }
    }

    async fn destination(&self) -> Result<Destination, ClientError> {
        let found = look_up(&self.target, &self.options.identity).await;
        found.map_err(|error| ClientError::unconnected(&self.target, error))
    }

    /// Resolves the server's name, unless a connection is already open or another call is opening
    /// one.
    async fn look_up_if_needed(&self) -> Result<Option<Destination>, ClientError> {
        let is_needed = self.link.try_lock().is_ok_and(|slot| open_link(&slot).is_none());
        match is_needed {
            true => self.destination().await.map(Some),
            false => Ok(None),
        }
    }

    /// Returns the connection, and opens one if necessary.
    async fn link(
        &self,
        there: Option<Destination>,
        timeouts: SaslTimeouts,
    ) -> Result<Arc<Link>, ClientError> {
        let mut slot = self.link.lock().await;
        if let Some(link) = open_link(&slot) {
            return Ok(link);
        }
        let there = match there {
            Some(there) => there,
            None => self.destination().await?,
        };
        let link = Link::open(
            &self.target,
            &there,
            self.client_id,
            &self.options,
            timeouts,
            &self.tickets,
        )
        .await?;
        let link = Arc::new(link);
        *slot = Some(link.clone());
        Ok(link)
    }
}

/// Lets a call spend its whole timeout on authenticating, instead of only the connect timeout.
pub fn with_sasl_in_call_timeout(client: Client) -> Client {
    Client { call_sasl_timeouts: SaslTimeouts::in_total(Duration::MAX), ..client }
}

/// Like [`Client::connect`], but the connect timeout applies only to TCP. Each SASL `response` and
/// the Kerberos `ticket` have their own timeouts. A late ticket causes
/// [`ClientError::Authentication`], because the server has responded by then.
pub async fn connect_with_sasl_timeouts(
    client: &Client,
    response: Duration,
    ticket: Duration,
) -> Result<(), ClientError> {
    let there = client.look_up_if_needed().await?;
    client.link(there, SaslTimeouts { total: Duration::MAX, response, ticket }).await.map(drop)
}

fn open_link(slot: &Option<Arc<Link>>) -> Option<Arc<Link>> {
    slot.clone().filter(|link| !link.pending.is_closed())
}
