use std::{
    io::{self, ErrorKind},
    net::SocketAddr,
    time::Duration,
};

use futures_util::{FutureExt, StreamExt, stream::FuturesUnordered};
use itertools::Itertools;
use tokio::time::{Instant, sleep_until};

/// The delay before the next address is tried in parallel with the earlier attempts (RFC 8305,
/// section 5).
pub(super) const DELAY: Duration = Duration::from_millis(250);

/// The result of connecting to several addresses in parallel.
#[derive(Debug)]
pub struct Race<T> {
    /// The first connection that succeeded.
    pub winner: Option<T>,
    /// The addresses that failed, with their errors. If there is no winner, this includes the
    /// addresses that timed out.
    pub failures: Vec<(SocketAddr, io::Error)>,
}

/// Tries the addresses in order until one connects (RFC 8305). Each attempt starts [`DELAY`] after
/// the previous attempt, or as soon as an attempt fails.
///
/// `served` is the address at which the server was last reached. If that address now refuses the
/// connection, the server process has exited. The other addresses then get only a short timeout,
/// because a host may have an address that never responds.
pub(super) async fn race<T, F: Future<Output = io::Result<T>>>(
    addresses: &[SocketAddr],
    served: Option<SocketAddr>,
    limit: Duration,
    connect: impl Fn(SocketAddr) -> F,
) -> Race<T> {
    let mut end = Instant::now() + limit;
    let mut waiting = addresses.iter().copied();
    let mut running = FuturesUnordered::new();
    let mut failures: Vec<(SocketAddr, io::Error)> = Vec::new();
    loop {
        match waiting.next() {
            Some(next) => running.push(connect(next).map(move |connected| (next, connected))),
            None if running.is_empty() => return Race { winner: None, failures },
            None => {}
        }
        let next_start = Instant::now() + DELAY;
        tokio::select! {
            biased;
            Some((address, connected)) = running.next() => match connected {
                Ok(winner) => return Race { winner: Some(winner), failures },
                Err(error) => {
                    if served == Some(address) && error.kind() == ErrorKind::ConnectionRefused {
                        end = end.min(Instant::now() + DELAY);
                    }
                    failures.push((address, error));
                }
            },
            () = sleep_until(end) => break,
            () = sleep_until(next_start), if waiting.len() > 0 => {}
        }
    }
    let tried = &addresses[..addresses.len() - waiting.len()];
    for address in tried {
        if failures.iter().all(|(failed, _)| failed != address) {
            let silence =
                io::Error::new(ErrorKind::TimedOut, format!("no response within {limit:?}"));
            failures.push((*address, silence));
        }
    }
    Race { winner: None, failures }
}

/// Alternates between IPv6 and IPv4, beginning with the family of the first address (RFC 8305,
/// section 4).
pub(super) fn interleave(addresses: Vec<SocketAddr>) -> Vec<SocketAddr> {
    let Some(first) = addresses.first().map(SocketAddr::is_ipv4) else { return addresses };
    let (same, other): (Vec<_>, Vec<_>) =
        addresses.into_iter().partition(|address| address.is_ipv4() == first);
    same.into_iter().interleave(other).collect()
}

#[cfg(test)]
mod tests {
    use parking_lot::Mutex;
    use tokio::time::sleep;

    use super::*;

    const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);

    /// The addresses `10.0.0.1` and so on.
    fn addresses(count: u8) -> Vec<SocketAddr> {
        (1..=count).map(|last| ([10, 0, 0, last], 1).into()).collect()
    }

    /// Races against simulated hosts. `Ok` connects after that many milliseconds, `Err` fails, and
    /// `None` never responds.
    async fn run(
        hosts: &[Option<Result<u64, ErrorKind>>],
        served: Option<SocketAddr>,
    ) -> (Race<usize>, Duration, Vec<u128>) {
        let addresses = addresses(hosts.len().try_into().unwrap());
        let (begun, starts) = (Instant::now(), Mutex::new(Vec::new()));
        let race = race(&addresses, served, CONNECT_TIMEOUT, |address| {
            starts.lock().push(begun.elapsed().as_millis());
            let index = addresses.iter().position(|other| *other == address).unwrap();
            async move {
                match hosts[index] {
                    Some(Ok(delay_ms)) => {
                        sleep(Duration::from_millis(delay_ms)).await;
                        Ok(index)
                    }
                    Some(Err(kind)) => Err(kind.into()),
                    None => std::future::pending().await,
                }
            }
        });
        let race = race.await;
        (race, begun.elapsed(), starts.into_inner())
    }

    #[tokio::test(start_paused = true)]
    async fn an_address_that_drops_packets_costs_a_quarter_of_a_second() {
        let (race, took, starts) = run(&[None, Some(Ok(10)), Some(Ok(0))], None).await;
        assert_eq!((race.winner, took.as_millis()), (Some(1), 260));
        assert_eq!(starts, [0, 250]);
    }

    #[tokio::test(start_paused = true)]
    async fn a_slow_first_address_still_wins_if_it_is_the_first_to_answer() {
        let (race, took, _) = run(&[Some(Ok(300)), None], None).await;
        assert_eq!((race.winner, took.as_millis()), (Some(0), 300));
    }

    #[tokio::test(start_paused = true)]
    async fn the_next_address_is_tried_at_once_after_a_failure() {
        let refused = Some(Err(ErrorKind::ConnectionRefused));
        let (race, took, _) = run(&[refused, refused, Some(Ok(1))], None).await;
        assert_eq!((race.winner, took.as_millis(), race.failures.len()), (Some(2), 1, 2));
        let (race, took, _) = run(&[refused, refused], None).await;
        assert_eq!((race.winner, took, race.failures.len()), (None, Duration::ZERO, 2));
    }

    #[tokio::test(start_paused = true)]
    async fn all_attempts_share_one_timeout() {
        let (race, took, _) = run(&[None, None], None).await;
        assert_eq!(took, CONNECT_TIMEOUT);
        assert!(race.failures.iter().all(|(_, error)| error.kind() == ErrorKind::TimedOut));
        assert_eq!(race.failures.len(), 2);
    }

    #[tokio::test(start_paused = true)]
    async fn a_refusal_at_the_last_working_address_ends_the_race() {
        let hosts = [Some(Err(ErrorKind::ConnectionRefused)), None];
        let (_, took, _) = run(&hosts, Some(addresses(1)[0])).await;
        assert_eq!(took, DELAY);
        // If no address has worked before, the server might be at the second address.
        assert_eq!(run(&hosts, None).await.1, CONNECT_TIMEOUT);
    }

    #[test]
    fn families_alternate() {
        let parse = |text: &str| -> Vec<SocketAddr> {
            text.split(' ').map(|address| address.parse().unwrap()).collect()
        };
        let mixed = parse("[::1]:1 [::2]:1 [::3]:1 1.1.1.1:1 1.1.1.2:1");
        assert_eq!(interleave(mixed), parse("[::1]:1 1.1.1.1:1 [::2]:1 1.1.1.2:1 [::3]:1"));
        assert_eq!(interleave(Vec::new()), []);
    }
}
