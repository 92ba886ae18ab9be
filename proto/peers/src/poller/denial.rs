//! Avoids repeating calls that a server has denied. Hadoop logs each denial with a stack trace.

use std::time::{Duration, Instant};

use parking_lot::Mutex;

use crate::state::{PollError, PollErrorKind, Polled};

/// The time after which a denied call is made again, in case an operator has granted access.
const DENIAL_TTL: Duration = Duration::from_secs(3600);

/// Caches the most recent denial of one kind of call.
#[derive(Debug, Default)]
pub struct DenialCache(Mutex<Option<(PollError, Instant)>>);

impl DenialCache {
    /// Runs `call`, unless a recent denial is cached.
    pub async fn call<T>(&self, call: impl Future<Output = Polled<T>>) -> Polled<T> {
        if let Some((denial, _)) =
            self.0.lock().as_ref().filter(|(_, at)| at.elapsed() < DENIAL_TTL)
        {
            return Err(denial.clone());
        }
        let result = call.await;
        // Do not cache a missing Kerberos ticket: the call never reached the server, and the user
        // may run `kinit` at any time. Do cache a server's rejection of simple authentication.
        use PollErrorKind::{Denied, NotLoggedIn, UnknownProtocol};
        let is_final =
            |error: &&PollError| matches!(error.kind, Denied | NotLoggedIn | UnknownProtocol);
        let denial = result.as_ref().err().filter(is_final);
        *self.0.lock() = denial.map(|denial| (denial.clone(), Instant::now()));
        result
    }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use futures_util::FutureExt;

    use super::*;

    #[test]
    fn only_a_denied_call_is_not_repeated() {
        use PollErrorKind::{Denied, NoTicket, NotLoggedIn, Silent};
        let calls_of_three_polls = |kind| {
            let (cache, calls) = (DenialCache::default(), Cell::new(0));
            for _ in 0..3 {
                let call = async {
                    calls.set(calls.get() + 1);
                    Polled::<()>::Err(PollError::new(kind, "no"))
                };
                assert_eq!(cache.call(call).now_or_never().unwrap().unwrap_err().kind, kind);
            }
            calls.get()
        };
        assert_eq!([Denied, NotLoggedIn, NoTicket, Silent].map(calls_of_three_polls), [1, 1, 3, 3]);
    }
}
