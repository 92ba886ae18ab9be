use std::collections::HashMap;
use std::path::Path;
use std::time::{Duration, UNIX_EPOCH};

use axum::http::HeaderMap;
use axum::http::header::COOKIE;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use hadoop_process::host::files;
use hadoop_process::tools::time::now_ms;
use ring::error::Unspecified;
use ring::hmac::{HMAC_SHA256, Key, sign, verify};
use ring::rand::SystemRandom;
use tracing::{info, warn};

use super::Caller;

const NAME: &str = "hadoop.auth";

/// The attributes of the authentication cookie.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct CookieRules {
    /// `cookie.domain`: the hosts that receive the cookie.
    pub(super) domain: Option<String>,
    /// `cookie.persistent`: whether the cookie outlives the browser session.
    pub(super) is_persistent: bool,
}

/// Returns the cookie value sent by a client, without quotes.
pub(super) fn shown(headers: &HeaderMap) -> Option<&str> {
    let lines = headers.get_all(COOKIE).iter().filter_map(|line| line.to_str().ok());
    let mut pairs = lines.flat_map(|line| line.split(';')).filter_map(|pair| pair.split_once('='));
    let (_, value) = pairs.find(|(name, _)| name.trim() == NAME)?;
    Some(value.trim().trim_matches('"'))
}

impl CookieRules {
    /// Returns the header that sets the cookie. An empty value deletes the cookie
    /// (`AuthenticationFilter.createAuthCookie`).
    pub(super) fn header(&self, value: &str, expires: i64, is_https: bool) -> String {
        let quote = if value.is_empty() { "" } else { "\"" };
        let end = u64::try_from(expires).ok().filter(|_| self.is_persistent);
        let end = end.map(|end| httpdate::fmt_http_date(UNIX_EPOCH + Duration::from_millis(end)));
        let attributes = [
            self.domain.as_ref().map(|domain| format!("; Domain={domain}")),
            end.map(|end| format!("; Expires={end}")),
            is_https.then(|| "; Secure".to_owned()),
        ];
        let attributes: String = attributes.into_iter().flatten().collect();
        format!("{NAME}={quote}{value}{quote}; Path=/{attributes}; HttpOnly")
    }
}

pub(super) const SIMPLE: &str = "simple";

pub(super) const KERBEROS: &str = "kerberos";

/// The content of the cookie, in the text format of Hadoop's `AuthToken`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct AuthToken {
    user: String,
    principal: String,
    kind: String,
    /// The deadline for the next request, in milliseconds since 1970.
    max_inactive: Option<i64>,
    /// The time of expiry.
    expires: i64,
}

impl AuthToken {
    /// Issues a token. Returns `None` if the caller has no name, or if the format cannot represent
    /// the name.
    pub(super) fn issue(caller: &Caller, expires: i64, max_inactive: Option<i64>) -> Option<Self> {
        let (user, principal, kind) = match caller {
            Caller::Anonymous => return None,
            Caller::Claimed(user) => (user, user, SIMPLE),
            Caller::Proven { user, principal } => (user, principal, KERBEROS),
        };
        let fits_in_cookie = |text: &&String| !text.is_empty() && !text.contains('&');
        let kept = |text| Some(text).filter(fits_in_cookie).cloned();
        let (user, principal) = (kept(user)?, kept(principal)?);
        Some(Self { user, principal, kind: kind.to_owned(), max_inactive, expires })
    }

    pub(super) fn parse(text: &str) -> Option<Self> {
        let parts = text.split('&').filter(|part| !part.is_empty());
        let parts: HashMap<_, _> = parts.map(|part| part.split_once('=')).collect::<Option<_>>()?;
        let filled =
            |name| parts.get(name).filter(|text| !text.is_empty()).map(ToString::to_string);
        let (user, principal, kind) = (filled("u")?, filled("p")?, filled("t")?);
        let max_inactive = parts.get("i").map(|millis| millis.parse()).transpose().ok()?;
        Some(Self { user, principal, kind, max_inactive, expires: filled("e")?.parse().ok()? })
    }

    pub(super) fn text(&self) -> String {
        let Self { user, principal, kind, max_inactive, expires } = self;
        let inactive = max_inactive.map(|millis| format!("i={millis}&")).unwrap_or_default();
        format!("u={user}&p={principal}&t={kind}&{inactive}e={expires}")
    }

    pub(super) fn expires(&self) -> i64 {
        self.expires
    }

    pub(super) fn is_expired(&self, now: i64) -> bool {
        let over = |millis: i64| millis != -1 && now > millis;
        over(self.expires) || self.max_inactive.is_some_and(over)
    }

    /// Returns this token with a new inactivity deadline.
    pub(super) fn renewed(self, max_inactive: i64) -> Self {
        Self { max_inactive: Some(max_inactive), ..self }
    }

    /// Returns the caller that the token identifies, or `None` if the token was issued for another
    /// authentication type.
    pub(super) fn caller(self, kind: &str) -> Option<Caller> {
        let Self { user, principal, .. } = self;
        match self.kind == kind {
            true if kind == KERBEROS => Some(Caller::Proven { user, principal }),
            true => Some(Caller::Claimed(user)),
            false => None,
        }
    }
}

/// Returns the current time plus `later`, in milliseconds since the Unix epoch.
pub(super) fn millis_in(later: Duration) -> i64 {
    i64::try_from(u128::from(now_ms()) + later.as_millis()).unwrap_or(i64::MAX)
}

const SIGNATURE: &str = "&s=";

/// Signs cookies like Hadoop's `Signer`. Servers that share the secret accept each other's cookies.
#[derive(Debug)]
pub(super) struct Signer(Key);

impl Signer {
    /// Creates a signer with the secret from `signature.secret.file`, or with a random secret.
    /// Fails if a random secret is needed and the system provides no random numbers.
    pub(super) fn new(file: Option<&Path>) -> Result<Self, Unspecified> {
        Self::with_fallback(file, || Ok(ring::rand::generate(&SystemRandom::new())?.expose()))
    }

    fn with_fallback(
        file: Option<&Path>,
        random_secret: fn() -> Result<[u8; 32], Unspecified>,
    ) -> Result<Self, Unspecified> {
        match file.map(|path| (path, files::read_small(path))) {
            Some((_, Ok(secret))) if !secret.is_empty() => {
                return Ok(Self(Key::new(HMAC_SHA256, &decode_like_java(&secret))));
            }
            Some((path, Ok(_))) => {
                warn!(
                    "the signature secret file {} is empty, so authentication cookies issued by \
                     other hosts will be rejected",
                    path.display()
                );
            }
            Some((path, Err(error))) => info!(
                "cannot read the signature secret file {}: {error}; signing authentication cookies \
                 with a random secret that only this process knows",
                path.display()
            ),
            None => {}
        }
        Ok(Self(Key::new(HMAC_SHA256, &random_secret()?)))
    }

    pub(super) fn sign(&self, text: &str) -> String {
        format!("{text}{SIGNATURE}{}", STANDARD.encode(sign(&self.0, text.as_bytes())))
    }

    /// Returns the signed text, if its signature is valid.
    pub(super) fn verified<'a>(&self, signed: &'a str) -> Option<&'a str> {
        let (text, signature) = signed.rsplit_once(SIGNATURE)?;
        let signature = STANDARD.decode(signature).ok()?;
        verify(&self.0, text.as_bytes(), &signature).ok().map(|()| text)
    }
}

/// Decodes the secret as text, as Hadoop does, even though many secrets are random bytes. Java and
/// Rust both replace invalid UTF-8 with U+FFFD, but an encoded surrogate counts as one error in
/// Java and as three in Rust.
fn decode_like_java(secret: &[u8]) -> Vec<u8> {
    let mut text = Vec::new();
    let mut rest = secret;
    while let Some(at) = rest.windows(2).position(|two| two[0] == 0xed && two[1] >= 0xa0) {
        text.extend(String::from_utf8_lossy(&rest[..at]).as_bytes());
        let is_continued = |byte: &u8| (0x80..0xc0).contains(byte);
        let length = rest[at + 1..].iter().take(2).take_while(|byte| is_continued(byte)).count();
        text.extend("\u{fffd}".as_bytes());
        rest = &rest[at + 1 + length..];
    }
    text.extend(String::from_utf8_lossy(rest).as_bytes());
    text
}

#[cfg(test)]
mod tests {
    use tempfile::NamedTempFile;

    use super::*;

    #[test]
    fn the_cookie_header_matches_hadoop() {
        let plain = CookieRules::default();
        assert_eq!(plain.header("", 0, false), "hadoop.auth=; Path=/; HttpOnly");
        assert_eq!(plain.header("u=a", 5, true), "hadoop.auth=\"u=a\"; Path=/; Secure; HttpOnly");
        let kept = CookieRules { domain: Some("example.com".to_owned()), is_persistent: true };
        assert_eq!(
            kept.header("", 0, false),
            "hadoop.auth=; Path=/; Domain=example.com; Expires=Thu, 01 Jan 1970 00:00:00 GMT; \
         HttpOnly"
        );
    }

    #[test]
    fn cookie_is_found_among_others_with_or_without_quotes() {
        let mut headers = HeaderMap::new();
        assert_eq!(shown(&headers), None);
        headers.append(COOKIE, "a=b; hadoop.auth=\"u=x&s=y=\"; c=d".parse().unwrap());
        assert_eq!(shown(&headers), Some("u=x&s=y="));
        headers.clear();
        headers.append(COOKIE, "hadoop.auth=u=x".parse().unwrap());
        assert_eq!(shown(&headers), Some("u=x"));
    }

    const JAVA: &str = "u=hdfs&p=nn/nn1.example.com@EXAMPLE.COM&t=kerberos&e=1795397753847";

    fn namenode() -> Caller {
        let principal = "nn/nn1.example.com@EXAMPLE.COM".to_owned();
        Caller::Proven { user: "hdfs".to_owned(), principal }
    }

    #[test]
    fn the_token_text_round_trips_in_hadoops_format() {
        let token = AuthToken::issue(&namenode(), 1_795_397_753_847, None).unwrap();
        assert_eq!(token.text(), JAVA);
        assert_eq!(AuthToken::parse(JAVA), Some(token.clone()));
        assert_eq!(token.clone().caller(KERBEROS), Some(namenode()));
        assert_eq!(token.clone().caller(SIMPLE), None);
        let renewed = token.renewed(5);
        assert!(renewed.text().contains("&i=5&e="));
        assert_eq!(AuthToken::parse(&renewed.text()), Some(renewed));
    }

    #[test]
    fn an_invalid_token_is_none() {
        for text in ["", "u=a", "u=a&p=a&t=simple", "u=&p=a&t=simple&e=1", "u=a&p&t=simple&e=1"] {
            assert_eq!(AuthToken::parse(text), None, "{text}");
        }
        assert_eq!(AuthToken::issue(&Caller::Claimed("a&b".to_owned()), 1, None), None);
        assert_eq!(AuthToken::issue(&Caller::Anonymous, 1, None), None);
    }

    #[test]
    fn a_token_expires_by_age_and_by_inactivity() {
        let token = AuthToken::parse("u=a&p=a&t=simple&i=10&e=20").unwrap();
        assert_eq!([5, 15, 25].map(|now| token.is_expired(now)), [false, true, true]);
        assert!(!AuthToken::parse("u=a&p=a&t=simple&e=-1").unwrap().is_expired(i64::MAX));
    }

    /// Signed by Hadoop 3.4.3's `Signer` with the secret `secret\n`.
    const SIGNED_BY_JAVA: &str =
        "u=hdfs&p=hdfs&t=simple&e=1795397753847&s=uhu9gmdBv0UTWIOQjMiB5Dl3GA43j8Fb/0iGBeLAS4g=";

    #[test]
    fn nodes_with_the_same_secret_produce_the_same_signature() {
        let file = NamedTempFile::new().unwrap();
        std::fs::write(&file, "secret\n").unwrap();
        let (ours, other) = (Signer::new(Some(file.path())).unwrap(), Signer::new(None).unwrap());
        let text = ours.verified(SIGNED_BY_JAVA).unwrap();
        assert_eq!(text, "u=hdfs&p=hdfs&t=simple&e=1795397753847");
        assert_eq!(ours.sign(text), SIGNED_BY_JAVA);
        assert_eq!(other.verified(SIGNED_BY_JAVA), None);
        for forged in [
            SIGNED_BY_JAVA.replace("hdfs", "root"),
            "u=hdfs".to_owned(),
            format!("{SIGNED_BY_JAVA}="),
        ] {
            assert_eq!(ours.verified(&forged), None, "{forged}");
        }
    }

    #[test]
    fn without_random_numbers_a_signer_requires_a_secret_file() {
        let file = NamedTempFile::new().unwrap();
        let create = |file| Signer::with_fallback(file, || Err(Unspecified));
        assert!(create(None).is_err());
        assert!(create(Some(file.path())).is_err());
        std::fs::write(&file, "secret\n").unwrap();
        assert!(create(Some(file.path())).unwrap().verified(SIGNED_BY_JAVA).is_some());
    }

    #[test]
    fn binary_secret_is_decoded_as_in_java() {
        let read = |bytes: &[u8]| String::from_utf8(decode_like_java(bytes)).unwrap();
        for (bytes, text) in [
            (&b"a\xed\xa0\x80b"[..], "a\u{fffd}b"),
            (b"\xed\xbf", "\u{fffd}"),
            (b"\xed\xa0a", "\u{fffd}a"),
            (b"\xed\x9f\xbf", "\u{d7ff}"),
            (b"\xe0\x80\x80", "\u{fffd}\u{fffd}\u{fffd}"),
            (b"\xf0\x9f\x98", "\u{fffd}"),
            (b"\xff\xc3\xa9", "\u{fffd}\u{e9}"),
        ] {
            assert_eq!(read(bytes), text, "{bytes:x?}");
        }
    }
}
