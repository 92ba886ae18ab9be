use super::*;

const SESSION_TIMEOUT: Duration = Duration::from_secs(10);

const RELEASED_RECORD: &str =
    r#"{"namenode":"ns1/nn1","hostname":"nn01","breadcrumb_mzxid":7,"is_relied_on":false}"#;

#[test]
fn a_record_of_the_last_release_is_read_and_written_unchanged() {
    let record: LeaseRecord = serde_json::from_str(RELEASED_RECORD).unwrap();
    assert_eq!(encode(&record), RELEASED_RECORD);
    assert_eq!(record.max_age(SESSION_TIMEOUT), Duration::from_secs(35));
}

#[test]
fn lease_record_is_valid_for_two_renewals_plus_session_expiry() {
    let mut record: LeaseRecord = serde_json::from_str(RELEASED_RECORD).unwrap();
    record.terms = Some(LeaseTerms {
        renewal_interval_ms: 2000,
        process: (7, 9),
        journal_nodes: Vec::new(),
        epochs: Vec::new(),
    });
    assert_eq!(record.max_age(SESSION_TIMEOUT), Duration::from_secs(19));
}
