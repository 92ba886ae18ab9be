use std::{net::SocketAddr, sync::Arc, time::Duration};

use hadoop_proto::common::RpcSaslProto;
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    task::spawn_blocking,
    time::timeout,
};

use super::{
    ClientError, Closed, SecureClient, Target,
    error::SaslTimedOut,
    reply::Replies,
    request::{ClientId, sasl},
};
use crate::{
    call::CallId,
    frame::Preamble,
    kerberos::{Mech, StartedContext},
    net::{OwnedReadHalf, OwnedWriteHalf},
    sasl::{Established, Offer, SaslClient, SaslError, SaslProgress},
};

/// The maximum size of a SASL message, in bytes. A ticket that lists its owner's groups can be 64
/// KiB.
const MAX_MESSAGE_BYTES: usize = 1024 * 1024;

/// The timeouts of a SASL negotiation.
#[derive(Clone, Copy)]
pub(super) struct SaslTimeouts {
    /// The timeout of the whole negotiation.
    pub(super) total: Duration,
    /// The timeout for each response of the server.
    pub(super) response: Duration,
    /// The timeout for obtaining a ticket, which depends on DNS and the KDC but not on the server.
    pub(super) ticket: Duration,
}

impl SaslTimeouts {
    pub(super) fn in_total(total: Duration) -> Self {
        Self { total, response: Duration::MAX, ticket: Duration::MAX }
    }
}

/// Counts the ticket requests of one client. A request outlives a call that times out, so the calls
/// that have waited for the same connection also learn the cause.
#[derive(Debug, Default)]
pub(super) struct TicketRequests(Arc<()>);

impl TicketRequests {
    pub(super) fn is_any_pending(&self) -> bool {
        Arc::strong_count(&self.0) > 1
    }
}

fn ticket_timed_out(limit: Duration) -> ClientError {
    let message = format!("no Kerberos ticket within {limit:?}; check the KDC and reverse DNS");
    SaslError::Sasl(message).into()
}

/// Authenticates to the server. Returns `None` if the server does not require authentication and
/// the client may fall back to SIMPLE.
pub(super) async fn negotiate(
    secure: &SecureClient,
    client_id: ClientId,
    target: &Target,
    server: SocketAddr,
    timeouts: SaslTimeouts,
    tickets: &TicketRequests,
    (reader, writer): (&mut OwnedReadHalf, &mut OwnedWriteHalf),
) -> Result<Option<Established>, ClientError> {
    let mut client = SaslClient::new(secure.protections);
    let mut replies = Replies::new(client_id, MAX_MESSAGE_BYTES, None);
    writer.write_all(&Preamble::sasl_client()).await?;
    writer.write_all(&sasl(&client.negotiate())).await?;
    loop {
        let message = timeout(timeouts.response, receive(&mut replies, reader)).await;
        let timed_out = SaslTimedOut { awaits_ticket: false };
        let message = message.map_err(|_| ClientError::unconnected(target, timed_out))??;
        let answer = match client.process(message)? {
            SaslProgress::Respond(answer) => answer,
            SaslProgress::Initiate(offer) => {
                let started =
                    timeout(timeouts.ticket, initiate(secure, offer, server, tickets)).await;
                let StartedContext { context, token, .. } =
                    started.map_err(|_| ticket_timed_out(timeouts.ticket))??;
                client.initiate(context, token)
            }
            SaslProgress::Established(established) => return Ok(Some(established)),
            SaslProgress::SwitchToSimple(_) if !secure.falls_back => return Err(no_fallback()),
            SaslProgress::SwitchToSimple(answer) => {
                if let Some(answer) = answer {
                    writer.write_all(&sasl(&answer)).await?;
                }
                return Ok(None);
            }
        };
        writer.write_all(&sasl(&answer)).await?;
    }
}

/// Gets a ticket for the server, after checking its principal.
async fn initiate(
    secure: &SecureClient,
    offer: Offer,
    server: SocketAddr,
    tickets: &TicketRequests,
) -> Result<StartedContext, ClientError> {
    let secure = secure.clone();
    let request = tickets.0.clone();
    // This blocks on DNS and on the KDC.
    let initiated = spawn_blocking(move || {
        let _request = request;
        let advertised = format!("{}/{}", offer.protocol, offer.server_id);
        let target = secure.server.check(&advertised, server.ip(), secure.names.as_ref());
        let target = target.map_err(SaslError::Sasl)?;
        secure.login.initiate(&target, Mech::Krb5).map_err(ClientError::from)
    });
    initiated.await.map_err(|error| ClientError::closed(error.to_string()))?
}

fn no_fallback() -> ClientError {
    SaslError::AccessControl(
        "Server asks us to fall back to SIMPLE auth, but this client is configured to only allow \
         secure connections (ipc.client.fallback-to-simple-auth-allowed)."
            .to_owned(),
    )
    .into()
}

/// Reads the next message from the server.
async fn receive(
    replies: &mut Replies,
    reader: &mut OwnedReadHalf,
) -> Result<RpcSaslProto, ClientError> {
    loop {
        if let Some(reply) = replies.next()? {
            if reply.call_id != CallId::SASL {
                return Err(ClientError::malformed("Non-SASL response during negotiation"));
            }
            let message = reply.outcome.map_err(ClientError::Remote)?;
            return Ok(hadoop_proto::decode(message)?);
        }
        if reader.read_buf(&mut replies.room()).await? == 0 {
            return Err(ClientError::Closed(Closed::hung_up()));
        }
    }
}
