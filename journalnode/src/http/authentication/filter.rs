use std::net::IpAddr;
use std::sync::Arc;

use axum::body::Body;
use axum::http::header::{AUTHORIZATION, SET_COOKIE, WWW_AUTHENTICATE};
use axum::http::request::Parts;
use axum::http::uri::Scheme;
use axum::http::{HeaderMap, HeaderName, HeaderValue, Response, StatusCode};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use hadoop_ipc::kerberos::check_replay_cache;
use hadoop_security::{AuthToLocal, is_whitelisted};
use tokio::task::spawn_blocking;
use tracing::{debug, warn};

use super::cookie::{self, AuthToken, KERBEROS, SIMPLE, Signer, millis_in};
use super::options::{FilterOptions, Kind, OWN_PATHS};
use super::{Caller, KnownCallers, Negotiator};
use crate::http::page::{Query, error_page};

const NEGOTIATE: &str = "Negotiate";

/// The scheme that Hadoop's clients expect for pseudo authentication.
const PSEUDO: &str = "PseudoAuth";
const CLOSED: &str = "This JournalNode cannot provide the authentication that \
    hadoop.http.authentication.type or hadoop.http.filter.initializers requires; \
    run `journalnode check` for the reason";

/// The equivalent of Hadoop's `AuthenticationFilter`. It admits callers that give a user name or
/// prove their identity.
#[derive(Debug)]
pub struct Filter {
    options: FilterOptions,
    signer: Option<Signer>,
    negotiator: Option<Arc<dyn Negotiator>>,
    /// Paths that require Kerberos even if a user name is enough for other paths.
    guarded: Vec<&'static str>,
    /// The callers that may access the `guarded` paths without a ticket while the KDC is
    /// unavailable.
    known: Option<Arc<KnownCallers>>,
    /// If set, all other paths are closed, except for whitelisted probes and metrics.
    only_path: Option<&'static str>,
    /// The error of the Kerberos library that has left the `guarded` paths without keys.
    library_failure: Option<String>,
    /// The rules that map a claimed principal to its user.
    local_users: Option<AuthToLocal>,
}

/// The peer address of the connection that a request came from.
#[derive(Clone, Copy, Debug)]
pub(in crate::http) struct PeerAddress(pub(in crate::http) IpAddr);

/// An admitted caller, with headers for the response.
#[derive(Debug, Default)]
pub(in crate::http) struct Admission {
    pub(in crate::http) caller: Caller,
    pub(in crate::http) headers: Vec<(HeaderName, HeaderValue)>,
}

/// The reason and status of a refused request.
struct Denial {
    status: StatusCode,
    challenge: Option<HeaderValue>,
    reason: String,
}

impl Filter {
    /// Creates a filter with these rules. `negotiator` verifies Kerberos tokens.
    ///
    /// If there is no secret file and the system provides no random numbers, the filter neither
    /// issues nor accepts cookies.
    pub fn new(options: FilterOptions, negotiator: Option<Arc<dyn Negotiator>>) -> Self {
        let signer = Signer::new(options.secret_file.as_deref()).ok();
        Self {
            options,
            signer,
            negotiator,
            guarded: Vec::new(),
            known: None,
            only_path: None,
            library_failure: None,
            local_users: None,
        }
    }

    /// Sets the rules of `hadoop.security.auth_to_local`.
    pub(crate) fn with_local_users(self, rules: AuthToLocal) -> Self {
        Self { local_users: Some(rules), ..self }
    }

    /// Returns the local user of a caller who claims a name. Hadoop's clients claim their full
    /// principal if the server does not ask for a ticket.
    pub(in crate::http) fn claimed_user(&self, caller: &Caller) -> Option<String> {
        let Caller::Claimed(name) = caller else { return None };
        self.local_users.as_ref()?.short_name(name).ok()
    }

    /// Whether the filter has a secret with which to sign cookies.
    pub(crate) fn has_secret(&self) -> bool {
        self.signer.is_some()
    }

    /// Whether the filter has keys with which to verify Kerberos tickets.
    pub(crate) fn verifies_tickets(&self) -> bool {
        self.negotiator.is_some()
    }

    /// Whether no caller can access the path.
    pub(crate) fn rejects_all(&self, path: &str) -> bool {
        let needs_ticket = self.kind(path) == Kind::Kerberos && !self.is_whitelisted(path);
        self.is_closed(path) || (needs_ticket && !self.verifies_tickets())
    }

    /// Records why the filter has no keys.
    pub(crate) fn with_library_failure(self, reason: String) -> Self {
        Self { library_failure: Some(reason), ..self }
    }

    /// Returns the reason why even valid tickets are rejected. May block on the file system.
    pub(crate) fn why_tickets_are_rejected(&self) -> Option<String> {
        if self.verifies_tickets() {
            check_replay_cache().err()
        } else {
            self.library_failure.clone()
        }
    }

    /// Closes every other path, even for authenticated callers.
    pub(crate) fn serving_only(self, path: &'static str) -> Self {
        Self { only_path: Some(path), ..self }
    }

    /// Requires Kerberos for these paths, whatever the configured type.
    #[must_use]
    pub fn guarding(self, paths: &[&'static str]) -> Self {
        Self { guarded: paths.to_vec(), ..self }
    }

    /// Allows `callers` to access Kerberos-protected paths without a ticket while the KDC is
    /// unavailable.
    #[must_use]
    pub fn knowing(self, callers: Arc<KnownCallers>) -> Self {
        Self { known: Some(callers), ..self }
    }

    /// Returns the callers admitted while the KDC is unavailable.
    pub(crate) fn known_callers(&self) -> Option<&Arc<KnownCallers>> {
        self.known.as_ref()
    }

    pub(in crate::http) async fn admit(
        &self,
        request: &Parts,
    ) -> Result<Admission, Box<Response<Body>>> {
        let path = request.uri.path();
        if self.is_closed(path) {
            return Err(Box::new(self.refuse(request, &Denial::forbid(CLOSED))));
        }
        let kind = self.kind(path);
        let (token, ignored) = match self.token(&request.headers, kind) {
            Ok(token) => (token, None),
            // The caller may still authenticate without the cookie.
            Err(reason) => (None, Some(reason)),
        };
        let admitted = match token {
            Some(token) => Ok(self.renew_cookie(token, kind, request)),
            None => self.authenticate(request, kind).await,
        };
        admitted.map_err(|denial| {
            let reason = ignored.unwrap_or(&denial.reason).to_owned();
            Box::new(self.refuse(request, &Denial { reason, ..denial }))
        })
    }

    /// Whether the configured authentication type is Kerberos.
    pub(in crate::http) fn is_kerberos(&self) -> bool {
        matches!(self.options.kind, Kind::Kerberos)
    }

    fn is_closed(&self, path: &str) -> bool {
        if self.only_path.is_some_and(|only| only != path) {
            return !(OWN_PATHS.contains(&path) && self.is_whitelisted(path));
        }
        self.options.is_closed && !self.guarded.contains(&path) && !self.is_whitelisted(path)
    }

    fn is_whitelisted(&self, path: &str) -> bool {
        is_whitelisted(&self.options.open_paths, path)
    }

    fn kind(&self, path: &str) -> Kind {
        if self.guarded.contains(&path) { Kind::Kerberos } else { self.options.kind }
    }

    fn token(&self, headers: &HeaderMap, kind: Kind) -> Result<Option<AuthToken>, &'static str> {
        let Some(shown) = cookie::shown(headers) else { return Ok(None) };
        if shown.is_empty() {
            return Err("Unauthorized access");
        }
        let text = self.signer.as_ref().and_then(|signer| signer.verified(shown));
        let text = text.ok_or("Invalid signature")?;
        let token = AuthToken::parse(text).ok_or("Invalid authentication token")?;
        if token.clone().caller(name(kind)).is_none() {
            return Err("Invalid AuthenticationToken type");
        }
        if token.is_expired(millis_in(std::time::Duration::ZERO)) {
            return Err("AuthenticationToken expired");
        }
        Ok(Some(token))
    }

    /// Admits the holder of a valid cookie. If an inactivity timeout is set and cookies are not
    /// persistent, each request gets a new cookie.
    fn renew_cookie(&self, token: AuthToken, kind: Kind, request: &Parts) -> Admission {
        let interval = self.options.max_inactive.filter(|_| !self.options.cookie.is_persistent);
        let renewed = interval.map(|interval| token.clone().renewed(millis_in(interval)));
        let headers = renewed.and_then(|token| self.set_cookie(&token, request));
        let caller = token.caller(name(kind)).unwrap_or(Caller::Anonymous);
        Admission { caller, headers: headers.into_iter().collect() }
    }

    async fn authenticate(&self, request: &Parts, kind: Kind) -> Result<Admission, Denial> {
        let (caller, answer) = match kind {
            Kind::Simple { anonymous } => (claimed(request.uri.query(), anonymous)?, None),
            Kind::Kerberos if self.is_whitelisted(request.uri.path()) => (Caller::Anonymous, None),
            Kind::Kerberos => match self.known(request).await {
                Some(caller) => return Ok(Admission { caller, headers: Vec::new() }),
                None => self.negotiate(&request.headers).await?,
            },
        };
        let expires = millis_in(self.options.validity);
        let inactive = self.options.max_inactive.map(millis_in);
        let token = AuthToken::issue(&caller, expires, inactive);
        let cookie = token.and_then(|token| self.set_cookie(&token, request));
        let answer = answer.map(|answer| (WWW_AUTHENTICATE, answer));
        Ok(Admission { caller, headers: cookie.into_iter().chain(answer).collect() })
    }

    async fn known(&self, request: &Parts) -> Option<Caller> {
        if !self.guarded.contains(&request.uri.path())
            || request.headers.contains_key(AUTHORIZATION)
        {
            return None;
        }
        self.known.as_ref()?.without_ticket(request.extensions.get::<PeerAddress>()?.0).await
    }

    async fn negotiate(
        &self,
        headers: &HeaderMap,
    ) -> Result<(Caller, Option<HeaderValue>), Denial> {
        let shown = headers.get(AUTHORIZATION).and_then(|value| value.to_str().ok());
        let Some(token) = shown.and_then(|value| value.strip_prefix(NEGOTIATE)) else {
            return Err(Denial::challenge());
        };
        let token = STANDARD.decode(token.trim()).map_err(|_| Denial::forbid("no token"))?;
        let negotiator = self.negotiator.clone().ok_or(Denial::forbid("no keys"))?;
        // Verifying a token may block, because the replay cache is a file.
        let accepted = spawn_blocking(move || negotiator.accept(&token)).await;
        let accepted = accepted.unwrap_or_else(|panic| Err(panic.to_string()));
        let accepted = accepted.map_err(|reason| {
            warn!("an HTTP client failed to authenticate: {reason}");
            Denial::forbid(&reason)
        })?;
        debug!("{} is {}", accepted.principal, accepted.user);
        let answer = format!("{NEGOTIATE} {}", STANDARD.encode(&accepted.answer));
        let answer = answer.parse().ok().filter(|_| !accepted.answer.is_empty());
        let (user, principal) = (accepted.user, accepted.principal);
        Ok((Caller::Proven { user, principal }, answer))
    }

    fn set_cookie(&self, token: &AuthToken, request: &Parts) -> Option<(HeaderName, HeaderValue)> {
        let signed = self.signer.as_ref()?.sign(&token.text());
        let value = self.options.cookie.header(&signed, token.expires(), is_https(request));
        Some((SET_COOKIE, value.parse().ok()?))
    }

    fn refuse(&self, request: &Parts, denial: &Denial) -> Response<Body> {
        let mut response = error_page(denial.status, &denial.reason, request.uri.path());
        if let Ok(cookie) = self.options.cookie.header("", 0, is_https(request)).parse() {
            response.headers_mut().insert(SET_COOKIE, cookie);
        }
        if let Some(challenge) = &denial.challenge {
            response.headers_mut().insert(WWW_AUTHENTICATE, challenge.clone());
        }
        response
    }
}

impl Denial {
    fn challenge() -> Self {
        Self {
            status: StatusCode::UNAUTHORIZED,
            challenge: Some(HeaderValue::from_static(NEGOTIATE)),
            reason: "Authentication required".to_owned(),
        }
    }

    fn forbid(reason: &str) -> Self {
        Self { status: StatusCode::FORBIDDEN, challenge: None, reason: reason.to_owned() }
    }
}

fn is_https(request: &Parts) -> bool {
    request.extensions.get() == Some(&Scheme::HTTPS)
}

fn name(kind: Kind) -> &'static str {
    match kind {
        Kind::Simple { .. } => SIMPLE,
        Kind::Kerberos => KERBEROS,
    }
}

fn claimed(query: Option<&str>, anonymous: bool) -> Result<Caller, Denial> {
    match Query::parse(query).value("user.name") {
        Some(user) if !user.is_empty() => Ok(Caller::Claimed(user.to_owned())),
        _ if anonymous => Ok(Caller::Anonymous),
        _ => Err(Denial {
            challenge: Some(HeaderValue::from_static(PSEUDO)),
            ..Denial::forbid("Authentication required")
        }),
    }
}
