use std::time::UNIX_EPOCH;

use futures_util::future::join_all;
use hadoop_peers::state::JournalInfo;
use hadoop_peers::web::{Credentials, HttpClient};
use hadoop_process::tools::time;
use tokio::time::timeout;

use super::Finding;
use crate::monitor::cluster::TOOL_REQUEST_TIMEOUT;
use crate::settings::NameserviceSettings;

const AREA: &str = "clocks";

/// Clock skew up to this value is not reported: an HTTP date has a resolution of one second, and
/// the response takes time to arrive.
const TOLERANCE_SECONDS: i64 = 2;

/// A server's name with its clock offset in seconds (positive if ahead), or the error.
pub(super) type Clock = (String, Result<i64, String>);

/// Reads the clock of each NameNode and JournalNode from the `Date` header of its web server.
pub(super) async fn measure(
    settings: &NameserviceSettings,
    journal: &JournalInfo,
    credentials: &Credentials,
) -> Vec<Clock> {
    let namenodes = settings.good_namenodes();
    let namenodes = namenodes
        .map(|namenode| (namenode.id.namenode.clone(), namenode.web_servers().collect::<Vec<_>>()));
    let journalnodes = journal.nodes.iter().filter_map(|node| {
        Some((node.address.to_string(), vec![node.web_address.as_ref()?.to_string()]))
    });
    let client = HttpClient::new(TOOL_REQUEST_TIMEOUT, credentials);
    let servers = namenodes.chain(journalnodes);
    join_all(servers.map(async |(name, urls)| (name, first_clock_offset(&client, &urls).await)))
        .await
}

/// Returns the clock offset of the first server that responds, or else the first server's error.
async fn first_clock_offset(client: &HttpClient, servers: &[String]) -> Result<i64, String> {
    let mut answer = Err("no web address is configured".to_owned());
    for (index, server) in servers.iter().enumerate() {
        let clock = clock_offset(client, server).await;
        if index == 0 || clock.is_ok() {
            answer = clock;
        }
        if answer.is_ok() {
            break;
        }
    }
    answer
}

async fn clock_offset(client: &HttpClient, server: &str) -> Result<i64, String> {
    let url = format!("{server}/").parse().map_err(|error| format!("{server}: {error}"))?;
    let answer = timeout(TOOL_REQUEST_TIMEOUT, client.get(url)).await;
    let answer =
        answer.map_err(|_| format!("{server}: no response within {TOOL_REQUEST_TIMEOUT:?}"))?;
    let answer = answer.map_err(|error| format!("{server}: {error}"))?;
    let now = i64::try_from(time::now_ms() / 1000).unwrap_or(i64::MAX);
    let date = answer.headers().get("date").and_then(|date| seconds(date.to_str().ok()?));
    date.map(|date| date - now)
        .ok_or_else(|| format!("{server}: the response has no valid Date header"))
}

/// Returns a finding for each clock. Clock skew does not affect elections, because sessions and
/// timeouts measure only durations.
pub(super) fn check(clocks: &[Clock]) -> Vec<Finding> {
    let row = |(name, ahead): &Clock| match ahead {
        Err(why) => Finding::unknown(AREA, name, why),
        Ok(ahead) if ahead.abs() <= TOLERANCE_SECONDS => {
            Finding::good(AREA, name, "in sync, within the precision of an HTTP date")
        }
        Ok(ahead) => {
            let how = if *ahead > 0 { "ahead of" } else { "behind" };
            Finding::doubtful(
                AREA,
                name,
                format!("the clock is {} s {how} this host", ahead.abs()),
                "synchronize all clocks with chrony or ntpd; clock skew makes logs hard to \
                 compare, and Kerberos rejects a skew of more than five minutes",
            )
        }
    };
    clocks.iter().map(row).collect()
}

/// Converts an HTTP date to seconds since the Unix epoch.
fn seconds(date: &str) -> Option<i64> {
    let date = httpdate::parse_http_date(date.trim()).ok()?;
    i64::try_from(date.duration_since(UNIX_EPOCH).ok()?.as_secs()).ok()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tools::doctor::Verdict;

    #[test]
    fn only_clock_offsets_visible_in_a_date_header_are_reported() {
        let verdict = |ahead| check(&[("nn1".to_owned(), ahead)])[0].verdict;
        assert_eq!([Ok(0), Ok(-2), Ok(2)].map(verdict), [Verdict::Good; 3]);
        assert_eq!([Ok(-3), Ok(400)].map(verdict), [Verdict::Doubtful; 2]);
        assert_eq!(verdict(Err("refused".to_owned())), Verdict::Unknown);
    }

    #[test]
    fn date_header_of_a_response_is_parsed() {
        assert_eq!(seconds("Sun, 06 Nov 1994 08:49:37 GMT"), Some(784_111_777));
        assert_eq!(seconds(" Thu, 29 Feb 2024 00:00:00 GMT"), Some(1_709_164_800));
        assert_eq!(seconds("Thu, 01 Jan 1970 00:00:00 GMT"), Some(0));
        for date in ["", "now", "Thu, 01 Jun 99999 00:00:00 GMT", "Thu, 1 Foo 1999 0:0:0 GMT"] {
            assert_eq!(seconds(date), None, "{date}");
        }
    }
}
