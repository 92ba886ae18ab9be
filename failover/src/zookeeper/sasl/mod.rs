//! SASL authentication to ZooKeeper, with a password (DIGEST-MD5) or with Kerberos (GSSAPI).

#[cfg(feature = "kerberos")]
mod kerberos;

use std::fmt;
use std::net::IpAddr;

use md5::{Digest, Md5};
use tracing::warn;

#[cfg(feature = "kerberos")]
use self::kerberos::{KerberosClient, KerberosLogin};
use super::client::{Connection, ServerRefusal};
use crate::settings::{SaslLogin, StartFailure};
use crate::zookeeper::LockError;

/// The SASL mechanism with which a session authenticates on each connection.
#[derive(Clone, Debug)]
pub(super) enum Sasl {
    Password(Credentials),
    #[cfg(feature = "kerberos")]
    Kerberos(std::sync::Arc<KerberosClient>),
}

/// A login that was prepared for one server.
pub(super) enum Login {
    Password(Credentials),
    #[cfg(feature = "kerberos")]
    Kerberos(KerberosLogin),
}

impl Sasl {
    /// Creates the mechanism and reads the keytab, if one is configured. No server is contacted.
    pub(super) fn new(login: &SaslLogin) -> Result<Self, StartFailure> {
        match login {
            SaslLogin::Password { user, password } => {
                let (user, password) = (user.clone(), password.clone());
                Ok(Self::Password(Credentials { user, password }))
            }
            #[cfg(feature = "kerberos")]
            SaslLogin::Kerberos { principal, keytab, servers } => {
                Ok(Self::Kerberos(KerberosClient::new(principal, keytab, servers)?))
            }
            #[cfg(not(feature = "kerberos"))]
            SaslLogin::Kerberos { .. } => Err(hadoop_ipc::kerberos::KerberosError::NotBuiltIn)?,
        }
    }

    /// Performs the steps of a login that do not need the server. This may contact the KDC.
    #[cfg_attr(
        not(feature = "kerberos"),
        expect(unused_variables, reason = "only Kerberos needs the server's host")
    )]
    pub(super) async fn prepare(
        &self,
        host: &str,
        address: IpAddr,
    ) -> Result<Login, ServerRefusal> {
        match self {
            Self::Password(credentials) => Ok(Login::Password(credentials.clone())),
            #[cfg(feature = "kerberos")]
            Self::Kerberos(client) => Ok(Login::Kerberos(client.prepare(host, address).await?)),
        }
    }
}

impl Login {
    /// Logs in. If the server does not support SASL, the session continues unauthenticated, as it
    /// does with ZooKeeper's Java client.
    pub(super) async fn run(self, connection: &mut Connection) -> Result<(), ServerRefusal> {
        let is_logged_in = match self {
            Self::Password(credentials) => by_password(&credentials, connection).await?,
            #[cfg(feature = "kerberos")]
            Self::Kerberos(login) => login.run(connection).await?,
        };
        if !is_logged_in {
            warn!(
                "continuing without a SASL login, because the ZooKeeper server is not configured \
                 for SASL"
            );
        }
        Ok(())
    }
}

/// Logs in with a password. Each side proves to the other that it knows the password. Returns
/// `false` if the server continues without a login.
async fn by_password(
    credentials: &Credentials,
    connection: &mut Connection,
) -> Result<bool, ServerRefusal> {
    let Some(challenge) = connection.log_in(b"").await? else { return Ok(false) };
    let challenge = String::from_utf8_lossy(&challenge);
    let cnonce = format!("{:032x}", rand::random::<u128>());
    let response = credentials.respond(&challenge, URI, &cnonce);
    let response =
        response.ok_or_else(|| failure("the server sent an invalid DIGEST-MD5 challenge"))?;
    let Some(proof) = connection.log_in(response.text.as_bytes()).await? else { return Ok(false) };
    match value(&String::from_utf8_lossy(&proof), "rspauth") {
        Some(proof) if proof == response.proof => Ok(true),
        _ => Err(failure(
            "the server's DIGEST-MD5 response is invalid, so the server could not be \
             authenticated",
        )),
    }
}

fn failure(why: impl ToString) -> ServerRefusal {
    ServerRefusal::Login(LockError::Other(format!("SASL login failed: {}", why.to_string())))
}

/// The digest URI that ZooKeeper clients use, regardless of the server's name.
const URI: &str = "zookeeper/zk-sasl-md5";

/// A user name and a password that are shared with the servers (DIGEST-MD5, RFC 2831).
#[derive(Clone)]
pub(in crate::zookeeper) struct Credentials {
    user: String,
    password: String,
}

/// The client's response to a challenge, and the reply with which the server must prove that it has
/// the same password.
#[derive(Debug, PartialEq, Eq)]
struct Response {
    text: String,
    proof: String,
}

impl Credentials {
    /// Returns the response to a challenge, or `None` if the challenge is invalid.
    fn respond(&self, challenge: &str, uri: &str, cnonce: &str) -> Option<Response> {
        let (nonce, realm) = (value(challenge, "nonce")?, value(challenge, "realm"));
        let realm = realm.unwrap_or_default();
        let secret = [&self.user, &realm, &self.password].map(|text| latin1_or_utf8(text));
        let secret = Md5::digest(secret.join(&b':'));
        let session = Md5::new().chain_update(secret).chain_update(format!(":{nonce}:{cnonce}"));
        let session = hex::encode(session.finalize());
        let answer = |to: &str| {
            let to = hex::encode(Md5::digest(format!("{to}:{uri}")));
            hex::encode(Md5::digest(format!("{session}:{nonce}:00000001:{cnonce}:auth:{to}")))
        };
        let (user, realm, nonce) = (quoted(&self.user), quoted(&realm), quoted(&nonce));
        let text = format!(
            "charset=utf-8,username={user},realm={realm},nonce={nonce},nc=00000001,\
             cnonce=\"{cnonce}\",digest-uri=\"{uri}\",response={},qop=auth",
            answer("AUTHENTICATE")
        );
        Some(Response { text, proof: answer("") })
    }
}

impl fmt::Debug for Credentials {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Credentials").field("user", &self.user).finish_non_exhaustive()
    }
}

/// Returns the first value for `name` in a list of `name=value` and `name="value"` pairs.
fn value(list: &str, name: &str) -> Option<String> {
    let mut rest = list;
    loop {
        let (found, after) = rest.trim_start_matches([',', ' ']).split_once('=')?;
        let mut value = String::new();
        let mut letters = after.char_indices();
        let mut is_quoted = false;
        let end = loop {
            match letters.next() {
                Some((_, '"')) => is_quoted = !is_quoted,
                Some((_, '\\')) if is_quoted => value.extend(letters.next().map(|(_, next)| next)),
                Some((at, ',')) if !is_quoted => break at,
                Some((_, letter)) => value.push(letter),
                None => break after.len(),
            }
        };
        if found == name {
            return Some(value);
        }
        rest = &after[end..];
    }
}

fn quoted(text: &str) -> String {
    format!("\"{}\"", text.replace('\\', "\\\\").replace('"', "\\\""))
}

/// Encodes a string for hashing, in Latin-1 if possible (RFC 2831).
fn latin1_or_utf8(text: &str) -> Vec<u8> {
    let latin1: Option<_> =
        text.chars().map(|letter| u8::try_from(u32::from(letter)).ok()).collect();
    latin1.unwrap_or_else(|| text.as_bytes().to_vec())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn credentials(user: &str, password: &str) -> Credentials {
        Credentials { user: user.to_owned(), password: password.to_owned() }
    }

    #[test]
    fn the_response_matches_the_rfc_example() {
        let challenge = "realm=\"elwood.innosoft.com\",nonce=\"OA6MG9tEQGm2hh\",qop=\"auth\",\
                         algorithm=md5-sess,charset=utf-8";
        let uri = "imap/elwood.innosoft.com";
        let response = credentials("chris", "secret").respond(challenge, uri, "OA6MHXh6VqTrRk");
        let response = response.unwrap();
        assert_eq!(value(&response.text, "response").unwrap(), "d388dad90d4bbd760a152321f2143af7");
        assert_eq!(response.proof, "ea40f60335c427b5527b84dbabcdfffd");
    }

    #[test]
    fn quotes_and_commas_are_part_of_a_value() {
        let list = r#"a="x,\"y\\",b=z , c=""#;
        assert_eq!(value(list, "a").unwrap(), r#"x,"y\"#);
        assert_eq!(value(list, "b").unwrap().trim(), "z");
        assert_eq!(value(list, "c").unwrap(), "");
        assert_eq!(value(list, "d"), None);
        let user = r#"o"hara\"#;
        let response = credentials(user, "").respond("nonce=n", URI, "c").unwrap();
        assert_eq!(value(&response.text, "username").unwrap(), user);
    }

    #[test]
    fn an_invalid_challenge_gets_no_response() {
        for challenge in ["", "=", ",,,", "realm=\"x\"", "nonce"] {
            assert_eq!(credentials("u", "p").respond(challenge, URI, "c"), None, "{challenge}");
        }
        assert_eq!(latin1_or_utf8("é"), [0xe9]);
        assert_eq!(latin1_or_utf8("é€"), "é€".as_bytes());
    }

    #[test]
    fn a_password_is_never_shown() {
        assert!(!format!("{:?}", credentials("zkfc", "hush")).contains("hush"));
    }
}
