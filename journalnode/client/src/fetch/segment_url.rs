//! The URL from which a JournalNode serves a segment.

use hadoop_conf::HostPort;
use journalnode_log::types::{StorageInfo, TxId};
use url::Url;

/// Returns the URL of a segment on a peer (`GetJournalEditServlet.buildPath`). The URL has the
/// scheme and port that the peer reports, but the configured host, because the peer may report its
/// own address as `0.0.0.0`.
pub fn peer_segment_url(
    from_url: &str,
    host: &str,
    journal: &str,
    first: TxId,
    namespace: &StorageInfo,
) -> Option<String> {
    let announced = Url::parse(from_url).ok()?;
    let port = announced.port_or_known_default().unwrap_or(0);
    let base = format!("{}://{}", announced.scheme(), HostPort { host: host.to_owned(), port });
    Some(segment_url(&base, journal, Some(namespace), first, false))
}

/// Returns the URL of the segment that starts at `first` (`GetJournalEditServlet.buildPath`). If
/// `storage` is `None`, the node does not check the namespace.
pub fn segment_url(
    base: &str,
    journal: &str,
    storage: Option<&StorageInfo>,
    first: TxId,
    in_progress_ok: bool,
) -> String {
    let storage_info = storage.map(|storage| {
        let StorageInfo { layout_version, namespace_id, cluster_id, c_time } = storage;
        ("storageInfo", format!("{layout_version}:{namespace_id}:{c_time}:{cluster_id}"))
    });
    let query = url::form_urlencoded::Serializer::new(String::new())
        .append_pair("jid", journal)
        .append_pair("segmentTxId", &first.to_string())
        .extend_pairs(storage_info)
        .append_pair("inProgressOk", if in_progress_ok { "true" } else { "false" })
        .finish();
    format!("{base}/getJournal?{query}")
}

#[cfg(test)]
mod tests {
    use journalnode_log::types::LayoutVersion;

    use super::*;

    #[test]
    fn jn_138_peer_url_uses_the_configured_host_and_the_reported_scheme_and_port() {
        let namespace = StorageInfo {
            layout_version: LayoutVersion(-67),
            namespace_id: 7,
            cluster_id: "CID-a".into(),
            c_time: 5,
        };
        let url = |from, host| peer_segment_url(from, host, "ns1", TxId(12), &namespace);
        let query = "jid=ns1&segmentTxId=12&storageInfo=-67%3A7%3A5%3ACID-a&inProgressOk=false";
        assert_eq!(
            url("http://0.0.0.0:8480", "jn2").unwrap(),
            format!("http://jn2:8480/getJournal?{query}")
        );
        let v6 = url("https://[::]:8481", "2001:db8::1").unwrap();
        assert!(v6.starts_with("https://[2001:db8::1]:8481/getJournal?"), "{v6}");
        assert_eq!(url("no address", "jn2"), None);
    }

    #[test]
    fn segment_url_matches_hadoop() {
        let storage = StorageInfo {
            layout_version: LayoutVersion(-67),
            namespace_id: 12345,
            cluster_id: "CID-1".into(),
            c_time: 0,
        };
        assert_eq!(
            segment_url("http://jn1:8480", "a b", Some(&storage), TxId(7), true),
            "http://jn1:8480/getJournal?jid=a+b&segmentTxId=7\
         &storageInfo=-67%3A12345%3A0%3ACID-1&inProgressOk=true"
        );
        assert_eq!(
            segment_url("http://jn1:8480", "a b", None, TxId(7), true),
            "http://jn1:8480/getJournal?jid=a+b&segmentTxId=7&inProgressOk=true"
        );
    }
}
