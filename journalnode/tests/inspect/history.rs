use hadoop_proto::inspect::v1::{HistoryEvent, HistoryRequest};

use super::inspected_node::{InspectedNode, J, soon};

#[tokio::test]
async fn the_loaded_journals_are_listed() {
    let mut inspected = InspectedNode::start(&[]);
    let mut client = inspected.client().await;
    assert!(client.journals().await.unwrap().is_empty());
    inspected.writer.format();
    assert_eq!(client.journals().await.unwrap(), [J]);
}

async fn history(inspected: &InspectedNode) -> Vec<HistoryEvent> {
    let request = HistoryRequest { journal: J.to_owned(), limit: 0 };
    inspected.client().await.history(request).await.unwrap().events
}

/// Waits for an event, because events are recorded asynchronously. Building the index is an event
/// too.
async fn until_it_has(inspected: &InspectedNode, what: &str) -> Vec<HistoryEvent> {
    soon(async {
        loop {
            let events = history(inspected).await;
            if events.iter().any(|event| event.what == what) {
                return events;
            }
            tokio::task::yield_now().await;
        }
    })
    .await
}

#[tokio::test]
async fn epochs_and_segments_are_listed_with_times_and_peers() {
    let mut inspected = InspectedNode::formatted(&[]);
    inspected.writer.segment(1, 3);
    let events = until_it_has(&inspected, "segment-finalized").await;
    let event = |what: &str| events.iter().find(|event| event.what == what).unwrap();
    assert!(event("formatted").note.as_ref().unwrap().contains("CID-test"));
    assert_eq!(event("promised").epoch, Some(1));
    assert!(event("promised").peer.as_ref().unwrap().starts_with("127.0.0.1:"));
    assert_eq!(event("writer-epoch").epoch, Some(1));
    assert_eq!(event("segment-started").first_txid, Some(1));
    let finalized = event("segment-finalized");
    assert_eq!((finalized.first_txid, finalized.last_txid), (Some(1), Some(3)));
    assert!(events.windows(2).all(|two| two[0].seq < two[1].seq && two[0].at_ms <= two[1].at_ms));
}
