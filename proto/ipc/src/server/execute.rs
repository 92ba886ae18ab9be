use std::{
    io,
    panic::AssertUnwindSafe,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering::Relaxed},
    },
    time::{Duration, Instant},
};

use bytes::Bytes;
use futures_util::FutureExt;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tracing::{debug, error, warn};

use super::{
    Caller, IncomingCall, RpcMetrics, ServerOptions,
    metrics::CallTimes,
    router::{Router, call_failure},
    writer::Writer,
};
use crate::{
    call::{CallError, Failure, Response, ResponseTo, RpcException},
    class_name,
};

/// The state shared by all running calls.
pub(super) struct Executor {
    pub(super) router: Router,
    pub(super) metrics: Arc<RpcMetrics>,
    pub(super) max_response_size_bytes: usize,
}

/// A call that is waiting for its handler, with the timestamps of its stages.
pub(super) struct QueuedCall {
    pub(super) call: IncomingCall,
    pub(super) permits: Permits,
    pub(super) arrived: Instant,
    pub(super) queued: Instant,
}

/// A call whose handler has finished. The call counts as in flight until this value is dropped.
pub(super) struct Answered<'a> {
    pub(super) response: Response,
    to: ResponseTo,
    caller: Arc<Caller>,
    counted_as: String,
    succeeded: bool,
    times: CallTimes,
    handled: Instant,
    _in_flight: Gauge<'a>,
    _replying: OwnedSemaphorePermit,
}

impl Answered<'_> {
    pub(super) fn processing_time(&self) -> Duration {
        self.times.processing
    }
}

/// The result of a call, and the name under which it is counted.
struct Outcome {
    counted_as: String,
    result: Result<Bytes, Failure>,
}

impl Executor {
    /// Executes a call and writes its reply. The call keeps running if the connection is lost.
    pub(super) async fn execute(&self, queued: QueuedCall, writer: Arc<Writer>) {
        let answered = self.answer(queued).await;
        self.reply(answered, &writer).await;
    }

    /// Runs one call.
    pub(super) async fn answer(&self, queued: QueuedCall) -> Answered<'_> {
        let QueuedCall { call, permits, arrived, queued } = queued;
        let _in_flight = Gauge::enter(&self.metrics.calls_in_flight);
        self.metrics.call_queue_length.fetch_sub(1, Relaxed);
        let begun = Instant::now();
        let Outcome { counted_as, result } =
            self.handle(call.body, &call.caller, call.to.client_id.clone()).await;
        let handled = Instant::now();
        drop(permits.handling);

        let succeeded = result.is_ok();
        let response = match result {
            Ok(body) => Response::success(&call.to, body),
            Err(failure) => Response::error(&call.to, &failure),
        };
        if response.len() > self.max_response_size_bytes {
            warn!(
                call = %call.to.call_id, method = counted_as, bytes = response.len(),
                "sending an unusually large response"
            );
        }
        let times = CallTimes {
            enqueue: queued - arrived,
            queue: begun - queued,
            processing: handled - begun,
            response: Duration::ZERO,
        };
        Answered {
            response,
            to: call.to,
            caller: call.caller,
            counted_as,
            succeeded,
            times,
            handled,
            _in_flight,
            _replying: permits.replying,
        }
    }

    /// Writes the reply to a call.
    pub(super) async fn reply(&self, answered: Answered<'_>, writer: &Writer) {
        let sent = writer.send(answered.response.clone()).await;
        self.finish(answered, sent);
    }

    /// Records a call's metrics, whether or not its reply could be written.
    pub(super) fn finish(&self, answered: Answered<'_>, sent: io::Result<()>) {
        let Answered { to, caller, counted_as, succeeded, times, handled, .. } = &answered;
        if let Err(error) = sent {
            debug!(call = %to.call_id, peer = %caller.address, %error, "cannot send the response");
        }
        let times = CallTimes { response: handled.elapsed(), ..*times };
        self.metrics.finish_call(counted_as, *succeeded, times);
    }

    async fn handle(&self, body: Bytes, caller: &Arc<Caller>, client_id: Bytes) -> Outcome {
        let (protocol, call) = match self.router.route(body, caller.clone()) {
            Ok(routed) => routed,
            Err(failure) => return Outcome::failed(failure),
        };
        let method = call.method.clone();
        // Call the handler inside the future, so that a panic before its first await is caught too.
        let handler = async move { protocol.call_from(client_id, call).await };
        match AssertUnwindSafe(handler).catch_unwind().await {
            Ok(Ok(body)) => Outcome { counted_as: method, result: Ok(body) },
            Ok(Err(error)) => Outcome::failed(call_failure(error, &method, caller)),
            Err(panic) => {
                error!(method, panic = panic_text(&*panic), "handler panicked");
                let text = format!("the handler for {method} failed unexpectedly");
                let exception = CallError::Exception(RpcException::new(class_name::RUNTIME, text));
                Outcome::failed(call_failure(exception, &method, caller))
            }
        }
    }
}

impl Outcome {
    fn failed(failure: Failure) -> Self {
        let counted_as = failure.exception.simple_name().to_owned();
        Self { counted_as, result: Err(failure) }
    }
}

/// Increments a gauge, and decrements it again when dropped.
pub(super) struct Gauge<'a>(&'a AtomicU64);

impl<'a> Gauge<'a> {
    pub(super) fn enter(gauge: &'a AtomicU64) -> Self {
        gauge.fetch_add(1, Relaxed);
        Self(gauge)
    }
}

impl Drop for Gauge<'_> {
    fn drop(&mut self) {
        self.0.fetch_sub(1, Relaxed);
    }
}

fn panic_text(panic: &(dyn std::any::Any + Send)) -> &str {
    panic
        .downcast_ref::<String>()
        .map(String::as_str)
        .or_else(|| panic.downcast_ref::<&str>().copied())
        .unwrap_or("non-string panic payload")
}

/// The server-wide limits on queued calls and their size.
#[derive(Clone)]
pub(super) struct Limits {
    calls: Arc<Semaphore>,
    bytes: Arc<Semaphore>,
    max_queued_calls: usize,
    max_queued_bytes: u32,
}

/// A call's permits. Dropping a permit releases it.
pub(super) struct Permits {
    /// Held until the handler finishes, so a client that does not read its replies cannot tie up
    /// these permits.
    pub(super) handling: (OwnedSemaphorePermit, OwnedSemaphorePermit),
    /// Held until the reply is written.
    pub(super) replying: OwnedSemaphorePermit,
}

impl Limits {
    pub(super) fn new(options: &ServerOptions) -> Self {
        let max_queued_bytes = u32::try_from(options.max_queued_bytes).unwrap_or(u32::MAX).max(1);
        let max_queued_calls = options.max_queued_calls.max(1);
        Self {
            calls: Arc::new(Semaphore::new(max_queued_calls)),
            bytes: Arc::new(Semaphore::new(max_queued_bytes as usize)),
            max_queued_calls,
            max_queued_bytes,
        }
    }

    /// Acquires the permits for a call of `request_bytes`. The per-connection permit is acquired
    /// first, so that a connection at its own limit holds no permit that other connections need.
    ///
    /// The result is never `None`, because these semaphores are never closed.
    pub(super) async fn acquire(
        &self,
        connection: &Arc<Semaphore>,
        request_bytes: usize,
    ) -> Option<Permits> {
        let replying = connection.clone().acquire_owned().await.ok()?;
        let share = u32::try_from(request_bytes).unwrap_or(u32::MAX).min(self.max_queued_bytes);
        let bytes = self.bytes.clone().acquire_many_owned(share).await.ok()?;
        let call = self.calls.clone().acquire_owned().await.ok()?;
        Some(Permits { handling: (call, bytes), replying })
    }

    /// Whether no handler is running.
    pub(super) fn is_unused(&self) -> bool {
        self.calls.available_permits() == self.max_queued_calls
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt;

    use super::*;

    fn limits(max_queued_calls: usize, max_queued_bytes: usize) -> Limits {
        Limits::new(&ServerOptions { max_queued_calls, max_queued_bytes, ..Default::default() })
    }

    #[test]
    fn unread_replies_hold_nothing_others_need() {
        let limits = limits(1, 10);
        let (lazy, busy) = (Arc::new(Semaphore::new(1)), Arc::new(Semaphore::new(1)));
        let permits = limits.acquire(&lazy, 10).now_or_never().unwrap().unwrap();
        assert!(limits.acquire(&busy, 1).now_or_never().is_none());
        drop(permits.handling);
        assert!(limits.acquire(&busy, 1).now_or_never().is_some());
        assert!(limits.acquire(&lazy, 1).now_or_never().is_none());
        drop(permits.replying);
        assert!(limits.acquire(&lazy, 1).now_or_never().is_some());
    }

    #[test]
    fn a_request_above_the_budget_waits_for_all_of_it() {
        let limits = limits(9, 10);
        let own = Arc::new(Semaphore::new(9));
        let small = limits.acquire(&own, 1).now_or_never().unwrap();
        assert!(limits.acquire(&own, 1000).now_or_never().is_none());
        drop(small);
        assert!(limits.acquire(&own, 1000).now_or_never().is_some());
    }
}
