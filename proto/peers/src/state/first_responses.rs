//! Records which servers have responded while a poll is still waiting for the others.

use std::collections::BTreeMap;

use parking_lot::Mutex;

use super::poll_error::{PollErrorKind, Polled};
use super::text::{Text, list};

/// What each server has said so far, by host and by server. `None` stands for no response.
#[derive(Debug, Default)]
pub struct FirstResponses(Mutex<BTreeMap<Text, BTreeMap<Text, Option<Text>>>>);

impl FirstResponses {
    /// Runs a call to a server. `describe` turns the result into the rest of a sentence that begins
    /// with the server's name.
    pub async fn record<T>(
        &self,
        host: &str,
        server: &str,
        call: impl Future<Output = T>,
        describe: impl FnOnce(&T) -> Polled<String>,
    ) -> T {
        self.0.lock().entry(host.into()).or_default().entry(server.into()).or_default();
        let result = call.await;
        let response = match describe(&result) {
            Ok(response) => Some(response.into()),
            Err(error) if error.kind == PollErrorKind::Silent => None,
            Err(error) if error.kind == PollErrorKind::Refused => {
                Some("refuses connections".into())
            }
            Err(_) => Some("has not reported its state".into()),
        };
        self.0.lock().entry(host.into()).or_default().insert(server.into(), response);
        result
    }

    /// Describes the responses to several pollers: one line for the hosts on which no server has
    /// responded, and a line for each other host.
    pub fn describe<'a>(all: impl IntoIterator<Item = &'a Self>) -> String {
        let mut hosts = BTreeMap::<_, BTreeMap<_, _>>::new();
        for (host, servers) in all.into_iter().flat_map(|one| one.0.lock().clone()) {
            hosts.entry(host).or_default().extend(servers);
        }
        let (silent, others): (Vec<_>, Vec<_>) =
            hosts.iter().partition(|(_, servers)| servers.values().all(Option::is_none));
        let silent: Vec<_> = silent.iter().map(|(host, _)| host.to_string()).collect();
        let mut text = match silent.len() {
            0 => String::new(),
            1 => format!("  {} has not responded.\n", silent[0]),
            _ => format!("  {} have not responded.\n", list(&silent, "and")),
        };
        text.extend(others.into_iter().map(|(host, servers)| {
            let sentences = servers.iter().map(|(server, response)| {
                format!("{server} {}", response.as_deref().unwrap_or("has not responded"))
            });
            format!("  {host}: {}.\n", Vec::from_iter(sentences).join("; "))
        }));
        text
    }
}

#[cfg(test)]
mod tests {
    use std::future::{pending, ready};

    use futures_util::FutureExt;

    use super::*;
    use crate::state::PollError;

    #[test]
    fn silent_hosts_share_one_line() {
        let responses = FirstResponses::default();
        for (host, server) in [("nn01", "nn1"), ("node1", "ZooKeeper"), ("node2", "ZooKeeper")] {
            let call = responses.record(host, server, pending(), |()| Ok(String::new()));
            assert_eq!(call.now_or_never(), None);
        }
        for (host, server, response) in [
            ("node1", "JournalNode", Err(PollError::new(PollErrorKind::Silent, "no route"))),
            ("node2", "JournalNode", Err(PollError::new(PollErrorKind::Refused, "refused"))),
            ("nn02", "nn2", Ok("is standby".to_owned())),
        ] {
            responses.record(host, server, ready(()), |()| response).now_or_never().unwrap();
        }
        let expected = "  nn01 and node1 have not responded.
  nn02: nn2 is standby.
  node2: JournalNode refuses connections; ZooKeeper has not responded.
";
        assert_eq!(FirstResponses::describe([&responses]), expected);
    }
}
