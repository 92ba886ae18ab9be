//! JN-129: access when callers must authenticate. Kerberos is mocked; `tests/compat` uses the real
//! one.

use std::collections::BTreeSet;
use std::sync::Arc;

use hadoop_conf::{Configuration, Environment};
use hadoop_security::{AuthToLocal, Mechanism};
use journalnode::http::{
    Accepted, Access, Filter, FilterOptions, Kdc, KnownCallers, Negotiator, Requestors,
};

use super::daemon::{Answer, Daemon, request_with};

const SEGMENT: &str = "/getJournal?jid=j1&segmentTxId=1";
/// `user/principal` in base64, which is the token format of the mock.
const NAMENODE: &str = "Authorization: Negotiate bm4vbm5Ubm4x\r\n";

/// A mock that accepts `user/principal` as a valid token.
#[derive(Debug)]
struct Trusting;

impl Negotiator for Trusting {
    fn accept(&self, token: &[u8]) -> Result<Accepted, String> {
        let text = String::from_utf8(token.to_vec()).map_err(|error| error.to_string())?;
        let (user, principal) = text.split_once('/').ok_or("no ticket")?;
        let (user, principal) = (user.to_owned(), principal.to_owned());
        Ok(Accepted { user, principal, answer: b"me too".to_vec() })
    }
}

/// A mock KDC that is either available or unavailable.
#[derive(Debug)]
struct Answers(bool);

impl Kdc for Answers {
    fn answers(&self) -> bool {
        self.0
    }
}

fn filter(settings: &[(&str, &str)]) -> Filter {
    let mut conf = Configuration::empty(Environment::empty());
    for (key, value) in settings {
        conf.set(&format!("hadoop.http.authentication.{key}"), value, "test");
    }
    let options = FilterOptions::from_conf(&conf).unwrap().unwrap();
    Filter::new(options, Some(Arc::new(Trusting)))
}

async fn start(filter: Filter) -> Daemon {
    let requestors =
        Requestors { principals: BTreeSet::from(["nnTnn1".to_owned()]), own_user: "jn".to_owned() };
    let access = Access { filter: Some(filter), requestors: Some(requestors) };
    let daemon = Daemon::start_guarded(access).await;
    daemon.filled("j1").await;
    daemon
}

async fn get(daemon: &Daemon, path: &str, headers: &str) -> Answer {
    request_with(daemon.address, "GET", path, headers).await
}

/// Returns the request header that sends the cookie back.
fn cookie(answer: &Answer) -> String {
    let set = answer.header("Set-Cookie").unwrap();
    format!("Cookie: {}\r\n", set.split(';').next().unwrap())
}

#[tokio::test(flavor = "multi_thread")]
async fn jn_129_an_unauthenticated_caller_is_asked_to_negotiate_on_every_route() {
    let daemon = start(filter(&[("type", "kerberos")])).await;
    for path in ["/jmx", SEGMENT, "/", "/journalnode.html", "/no/such/page"] {
        for headers in ["", "Authorization: Basic eA==\r\n", "Cookie: hadoop.auth=\"u=x&s=y\"\r\n"]
        {
            let answer = get(&daemon, path, headers).await;
            assert_eq!(answer.status, 401, "{path} {headers}");
            assert_eq!(answer.header("WWW-Authenticate"), Some("Negotiate"));
            assert_eq!(answer.header("Set-Cookie"), Some("hadoop.auth=; Path=/; HttpOnly"));
        }
    }
    // Hadoop's clients send this request first.
    let options = request_with(daemon.address, "OPTIONS", SEGMENT, "").await;
    assert_eq!(options.status, 401);
}

#[tokio::test(flavor = "multi_thread")]
async fn with_kerberos_a_claimed_name_does_not_make_an_administrator() {
    let conf = [("hadoop.security.authorization", "true"), ("dfs.cluster.administrators", "root")];
    let whitelist = ("kerberos.endpoint.whitelist", "/logLevel");
    for (kind, status) in [("kerberos", 403), ("simple", 200)] {
        let access =
            Access { filter: Some(filter(&[("type", kind), whitelist])), requestors: None };
        let daemon = Daemon::start_guarded_with(access, &conf).await;
        assert_eq!(get(&daemon, "/logLevel?user.name=root", "").await.status, status, "{kind}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn jn_129_a_valid_token_yields_a_cookie_that_authenticates_later_requests() {
    let daemon = start(filter(&[("type", "kerberos")])).await;
    let answer = request_with(daemon.address, "OPTIONS", SEGMENT, NAMENODE).await;
    assert_eq!(answer.status, 200);
    assert_eq!(answer.header("WWW-Authenticate"), Some("Negotiate bWUgdG9v"));
    let set = answer.header("Set-Cookie").unwrap();
    assert!(set.starts_with("hadoop.auth=\"u=nn&p=nnTnn1&t=kerberos&e="), "{set}");
    let segment = get(&daemon, SEGMENT, &cookie(&answer)).await;
    assert_eq!((segment.status, segment.header("Set-Cookie")), (200, None));
    let forged = cookie(&answer).replace("u=nn", "u=jn");
    assert_eq!(get(&daemon, SEGMENT, &forged).await.status, 401);
    let broken = get(&daemon, SEGMENT, "Authorization: Negotiate eA==\r\n").await;
    assert_eq!(broken.status, 403, "an invalid token");
}

#[tokio::test(flavor = "multi_thread")]
async fn jn_129_segments_are_for_namenodes_and_journalnodes() {
    let daemon = start(filter(&[("type", "kerberos")])).await;
    // ann/annTx, jn/jnTjn2
    for (proof, status) in [("YW5uL2FublR4", 403), ("am4vam5Uam4y", 200)] {
        let headers = format!("Authorization: Negotiate {proof}\r\n");
        let answer = get(&daemon, SEGMENT, &headers).await;
        assert_eq!(answer.status, status, "{}", answer.text());
        assert_eq!(get(&daemon, "/jmx", &headers).await.status, 200);
    }
}

/// By default, a secure cluster's pages are open, and Hadoop's JournalNode trusts the user name in
/// a segment request.
#[tokio::test(flavor = "multi_thread")]
async fn segments_need_kerberos_even_where_a_user_name_is_enough_for_the_pages() {
    let simple = [("type", "simple"), ("simple.anonymous.allowed", "true")];
    let daemon = start(filter(&simple).guarding(&["/getJournal"])).await;
    assert_eq!(get(&daemon, "/jmx", "").await.status, 200);
    let named = get(&daemon, "/jmx?user.name=jn", "").await;
    assert!(named.header("Set-Cookie").unwrap().contains("t=simple"));
    let segment = format!("{SEGMENT}&user.name=jn");
    for headers in [String::new(), cookie(&named)] {
        let answer = get(&daemon, &segment, &headers).await;
        assert_eq!((answer.status, answer.header("WWW-Authenticate")), (401, Some("Negotiate")));
    }
    assert_eq!(get(&daemon, &segment, NAMENODE).await.status, 200);
}

/// A standby NameNode that cannot fetch segments terminates.
#[tokio::test(flavor = "multi_thread")]
async fn an_rpc_caller_needs_no_ticket_while_the_kdc_is_unavailable() {
    for (is_away, status) in [(false, 401), (true, 200)] {
        let names = AuthToLocal::new("DEFAULT", Mechanism::Hadoop, "R").unwrap();
        let callers = Arc::new(KnownCallers::new(Arc::new(Answers(!is_away)), names));
        let simple = filter(&[("type", "simple"), ("simple.anonymous.allowed", "true")]);
        let filter = simple.guarding(&["/getJournal"]).knowing(Arc::clone(&callers));
        let daemon = start(filter).await;
        assert_eq!(get(&daemon, SEGMENT, "").await.status, 401, "no caller is known yet");
        callers.remember([127, 0, 0, 2].into(), "nnTnn1");
        assert_eq!(get(&daemon, SEGMENT, "").await.status, 401, "another caller is known");
        callers.remember([127, 0, 0, 1].into(), "nnTnn1");
        assert_eq!(get(&daemon, SEGMENT, "").await.status, status);
        let named = format!("{SEGMENT}&user.name=nn");
        assert_eq!(get(&daemon, &named, "").await.status, status, "what Java's client says next");
        callers.remember([127, 0, 0, 1].into(), "annTx");
        assert_eq!(get(&daemon, SEGMENT, "").await.status, if is_away { 403 } else { 401 });
    }
}

/// A node without its own keys can only trust the caller, as Hadoop's JournalNode does.
#[tokio::test(flavor = "multi_thread")]
async fn jn_129_without_keys_a_user_name_is_accepted() {
    let daemon = start(filter(&[("simple.anonymous.allowed", "true")])).await;
    let nobody = get(&daemon, SEGMENT, "").await;
    assert_eq!(nobody.status, 500);
    assert!(nobody.text().contains("Security enabled but user not authenticated by filter"));
    assert_eq!(get(&daemon, &format!("{SEGMENT}&user.name=jn"), "").await.status, 200);
    let other = get(&daemon, &format!("{SEGMENT}&user.name=ann"), "").await;
    assert_eq!(other.status, 403);
    assert!(other.text().contains("Only Namenode and another JournalNode may access this"));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_client_that_needs_a_name_is_refused_with_the_reason() {
    let daemon = start(filter(&[("simple.anonymous.allowed", "false")])).await;
    let nobody = get(&daemon, "/jmx", "").await;
    assert_eq!((nobody.status, nobody.header("WWW-Authenticate")), (403, Some("PseudoAuth")));
    assert_eq!(get(&daemon, "/jmx?user.name=ann", "").await.status, 200);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_cookie_expires_and_a_frequently_used_cookie_is_renewed() {
    let ends = filter(&[("type", "kerberos"), ("token.validity", "0")]);
    let daemon = start(ends).await;
    let answer = get(&daemon, "/jmx", NAMENODE).await;
    assert_eq!(answer.status, 200);
    // The cookie expires within a millisecond.
    while get(&daemon, "/jmx", &cookie(&answer)).await.status != 401 {}

    let renewed = filter(&[("type", "kerberos"), ("token.max-inactive-interval", "60")]);
    let daemon = start(renewed).await;
    let answer = get(&daemon, "/jmx", NAMENODE).await;
    let again = get(&daemon, "/jmx", &cookie(&answer)).await;
    assert!(again.header("Set-Cookie").unwrap().contains("&i="));
}
