//! Kerberos support based on the MIT Kerberos library.

use std::fs::File;
use std::io::Read;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use gss_credentials::{ServerContext, ServerKeys, with_default_credentials};
use hadoop_process::host::files;
use libgssapi::context::{ClientCtx, CtxFlags, SecurityContext};
use libgssapi::credential::{Cred, CredUsage};
use libgssapi::error::{Error, MajorFlags};
use libgssapi::name::Name;
use libgssapi::oid::{
    GSS_MECH_KRB5, GSS_MECH_SPNEGO, GSS_NT_HOSTBASED_SERVICE, GSS_NT_KRB5_PRINCIPAL, OidSet,
};
use libgssapi::util::Buf;
use parking_lot::{Mutex, MutexGuard};
use tracing::{debug, warn};

use super::library::{LIBRARY_FAILED, replay_cache_name};
use super::tickets::{KeytabLogin, Tickets};
use super::{KerberosCause, KerberosError, Mech, StartedContext};
use crate::sasl::{GssContext, GssStep, SaslError};

/// A server's principal and its key. An acceptor never contacts the KDC.
#[derive(Debug)]
pub struct Acceptor {
    keys: AcceptorKeys,
}

#[derive(Debug)]
enum AcceptorKeys {
    /// RPC needs no replay cache: an attacker who replays the first token cannot produce the second
    /// without the session key.
    Krb5(Arc<ServerKeys>),
    Spnego(Arc<SpnegoKeys>),
}

impl Acceptor {
    /// Creates an acceptor for a principal (`HTTP/host@REALM`) that has a key in the keytab.
    pub fn new(principal: &str, keytab: &Path, mech: Mech) -> Result<Self, KerberosError> {
        Self::with(ServerKeys::new, principal, keytab, mech)
    }

    /// Creates an acceptor for all principals of a service (`HTTP`) that have a key in the keytab.
    pub fn of_service(service: &str, keytab: &Path, mech: Mech) -> Result<Self, KerberosError> {
        Self::with(ServerKeys::of_service, service, keytab, mech)
    }

    fn with(find: FindKeys, name: &str, keytab: &Path, mech: Mech) -> Result<Self, KerberosError> {
        // Check the keytab with plain Kerberos, because SPNEGO hides the cause of an error.
        let plain = server_keys(find, name, keytab)?;
        let keys = match mech {
            Mech::Krb5 => AcceptorKeys::Krb5(Arc::new(plain)),
            Mech::Spnego => AcceptorKeys::Spnego(Arc::new(SpnegoKeys {
                find,
                name: name.to_owned(),
                keytab: file_name(keytab),
                opened: Mutex::default(),
            })),
        };
        Ok(Self { keys })
    }

    /// Creates a security context for one client.
    pub fn accept(&self) -> Arc<dyn GssContext> {
        let context = match &self.keys {
            AcceptorKeys::Krb5(keys) => Context::Accepting(ServerContext::new(Arc::clone(keys))),
            AcceptorKeys::Spnego(keys) => Context::AwaitingSpnego(Arc::clone(keys)),
        };
        context.shared()
    }

    /// Imports a security context that another process has exported.
    pub fn resume(&self, exported: &[u8]) -> Result<Arc<dyn GssContext>, SaslError> {
        Ok(Context::Accepting(ServerContext::resume(exported).map_err(sasl)?).shared())
    }
}

/// A web server's keys. They need a replay cache, because an HTTP request carries only one token.
///
/// Before version 1.18, the library reads the cache's file only once, when it acquires the keys.
/// The keys are therefore acquired for the first client. By then, the previous process of a
/// hand-over has recorded the tokens that it accepted while this process was starting.
#[derive(Debug)]
struct SpnegoKeys {
    find: FindKeys,
    name: String,
    keytab: String,
    opened: Mutex<Option<Arc<ServerKeys>>>,
}

impl SpnegoKeys {
    /// Processes a client's first token. Returns the context and the reply token.
    fn accept(&self, token: &[u8]) -> Result<(ServerContext, Vec<u8>), Error> {
        // The lock is held throughout, because two open caches would overwrite each other's file.
        let mut opened = self.opened.lock();
        let keys = match &*opened {
            Some(keys) => keys,
            None => opened.insert(Arc::new(self.open()?)),
        };
        let mut context = ServerContext::new(Arc::clone(keys));
        let reply = context.step(token).inspect_err(|error| {
            // An old library does not recover from an I/O error until the cache is reopened.
            if is_replay_cache_error(&reason(error)) {
                *opened = None;
            }
        })?;
        Ok((context, reply))
    }

    fn open(&self) -> Result<ServerKeys, Error> {
        let replay_cache = format!("dfl:{}", replay_cache_name());
        let find = |is_spnego| (self.find)(&self.name, is_spnego, &self.keytab, &replay_cache);
        // Only plain Kerberos reports the cause of an error.
        find(true).map_err(|error| find(false).err().unwrap_or(error))
    }
}

/// Examines the message, because SPNEGO renumbers the error codes.
fn is_replay_cache_error(reason: &str) -> bool {
    let reason = reason.to_lowercase();
    let phrases = ["replay cache", "replay i/o", "replay information", "rcache"];
    phrases.iter().any(|phrase| reason.contains(phrase))
}

const NO_CONTEXT: Error = Error { major: MajorFlags::GSS_S_NO_CONTEXT, minor: 0 };

/// A GSSAPI context. Only one thread may use it at a time.
enum Context {
    /// A web server's context before the client's first token.
    AwaitingSpnego(Arc<SpnegoKeys>),
    Accepting(ServerContext),
    Initiating {
        context: ClientCtx,
        /// The cache that the context's credentials refer to. This field must be dropped last.
        _tickets: Option<Arc<Tickets>>,
    },
}

impl Context {
    fn shared(self) -> Arc<dyn GssContext> {
        Arc::new(Mutex::new(self))
    }

    fn step(&mut self, token: &[u8]) -> Result<Bytes, Error> {
        match self {
            Self::AwaitingSpnego(keys) => {
                let (context, reply) = keys.accept(token).inspect_err(|error| {
                    warn!(reason = reason(error), "cannot accept a SPNEGO token");
                })?;
                *self = Self::Accepting(context);
                Ok(reply.into())
            }
            Self::Accepting(context) => context.step(token).map(Bytes::from),
            Self::Initiating { context, .. } => {
                Ok(context.step(Some(token), None)?.map_or(Bytes::new(), copied))
            }
        }
    }

    fn is_complete(&mut self) -> bool {
        match self {
            Self::AwaitingSpnego(_) => false,
            Self::Accepting(context) => context.is_complete(),
            Self::Initiating { context, .. } => context.is_complete(),
        }
    }

    fn peer(&mut self) -> Result<String, Error> {
        match self {
            Self::AwaitingSpnego(_) => Ok(String::new()),
            Self::Accepting(context) => Ok(context.peer().unwrap_or_default().to_owned()),
            Self::Initiating { context, .. } => {
                let name = context.target_name()?;
                Ok(String::from_utf8_lossy(&name.display_name()?).into_owned())
            }
        }
    }
}

fn lock(context: &Mutex<Context>) -> MutexGuard<'_, Context> {
    context.lock()
}

impl GssContext for Mutex<Context> {
    fn step(&self, token: &[u8]) -> Result<GssStep, SaslError> {
        let mut context = lock(self);
        let token = context.step(token).map_err(|error| {
            // Reveal no more detail to the peer than Hadoop does.
            debug!(reason = reason(&error), "rejected a Kerberos token");
            SaslError::gss_initiate_failed()
        })?;
        let token = Some(token).filter(|token| !token.is_empty());
        Ok(GssStep { token, complete: context.is_complete() })
    }

    fn peer(&self) -> Result<String, SaslError> {
        lock(self).peer().map_err(sasl)
    }

    fn wrap(&self, plain: &[u8], confidential: bool) -> Result<Bytes, SaslError> {
        let wrapped = match &mut *lock(self) {
            Context::AwaitingSpnego(_) => Err(NO_CONTEXT),
            Context::Accepting(context) => context.wrap(plain, confidential).map(Bytes::from),
            Context::Initiating { context, .. } => context.wrap(confidential, plain).map(copied),
        };
        wrapped.map_err(sasl)
    }

    fn unwrap(&self, token: &[u8]) -> Result<Bytes, SaslError> {
        let plain = match &mut *lock(self) {
            Context::AwaitingSpnego(_) => Err(NO_CONTEXT),
            Context::Accepting(context) => context.unwrap(token).map(Bytes::from),
            Context::Initiating { context, .. } => context.unwrap(token).map(copied),
        };
        plain.map_err(sasl)
    }

    fn export(&self) -> Result<Bytes, SaslError> {
        match &mut *lock(self) {
            Context::AwaitingSpnego(_) => Err(sasl(NO_CONTEXT)),
            Context::Accepting(context) => context.export().map(Bytes::from).map_err(sasl),
            Context::Initiating { .. } => {
                Err(SaslError::sasl("cannot export the security context of a client"))
            }
        }
    }
}

fn copied(bytes: Buf) -> Bytes {
    Bytes::copy_from_slice(&bytes)
}

fn sasl(error: Error) -> SaslError {
    SaslError::sasl(reason(&error))
}

/// A function that finds keys in a keytab, given a name, the mechanism (Kerberos or SPNEGO) and a
/// replay cache.
type FindKeys = fn(&str, bool, &str, &str) -> Result<ServerKeys, Error>;

/// A server's keys for plain Kerberos, which are read from the keytab again for each client.
fn server_keys(
    find: FindKeys,
    principal: &str,
    keytab: &Path,
) -> Result<ServerKeys, KerberosError> {
    // Read from the file first, because the library's file errors are less specific.
    let read = File::open(keytab).and_then(|mut file| file.read(&mut [0]));
    read.map_err(|error| KerberosError::Keytab {
        path: keytab.to_owned(),
        source: Arc::new(files::explain(keytab, error)),
    })?;
    find(principal, false, &file_name(keytab), "none:").map_err(|error| {
        let reason = reason(&error);
        if is_missing_key(&error, &reason) {
            return KerberosError::NoKey { path: keytab.to_owned(), reason };
        }
        KerberosError::Login {
            principal: principal.to_owned(),
            reason: format!("{LIBRARY_FAILED}: {reason}{}", library_advice(&error)),
            trouble: KerberosCause::Other,
        }
    })
}

/// KG_KEYTAB_NOMATCH: the keytab has no key for the name.
const NO_MATCHING_KEY: u32 = 39_756_033;

/// Whether an error concerns the keytab's contents or the principal. The code alone is not enough,
/// because the library renumbers a code that another mechanism has already returned.
fn is_missing_key(error: &Error, reason: &str) -> bool {
    let reason = reason.to_lowercase();
    error.minor == NO_MATCHING_KEY
        || ["key table", "keytab", "principal"].iter().any(|phrase| reason.contains(phrase))
}

fn library_advice(error: &Error) -> &'static str {
    // If the library is missing, the reason already names the package to install.
    let is_missing = error.major.bits() == MajorFlags::GSS_S_UNAVAILABLE.bits();
    if is_missing { "" } else { ". Check krb5.conf and the files that it includes" }
}

/// Returns the name of a file in MIT's `FILE:` notation.
fn file_name(keytab: &Path) -> String {
    format!("FILE:{}", keytab.display())
}

/// KRB5_CC_NOTFOUND: the ticket cache has no ticket-granting ticket.
const NO_TICKET_IN_CACHE: i32 = -1_765_328_243;

/// The principal of this process as a client, with its tickets.
#[derive(Debug, Clone)]
pub struct Login {
    principal: String,
    keytab: Option<Arc<KeytabLogin>>,
}

impl Login {
    /// Creates a daemon's login for `service/host@REALM`. Fails if the keytab has no key for that
    /// principal. The KDC is not contacted yet; see [`check`](Self::check).
    pub fn from_keytab(principal: &str, keytab: &Path) -> Result<Self, KerberosError> {
        server_keys(ServerKeys::new, principal, keytab)?;
        let keytab = Some(Arc::new(KeytabLogin::new(principal, file_name(keytab))));
        Ok(Self { principal: principal.to_owned(), keytab })
    }

    /// A user's login, with the tickets that `kinit` obtained.
    pub fn from_ticket_cache() -> Result<Self, KerberosError> {
        let no_ticket = |error: Error| KerberosError::NoTicket { reason: reason(&error) };
        let user = || Cred::acquire(None, None, CredUsage::Initiate, None)?.name()?.display_name();
        let user = with_default_credentials(user).map_err(no_ticket)?;
        Ok(Self { principal: String::from_utf8_lossy(&user).into_owned(), keytab: None })
    }

    /// The full principal.
    pub fn principal(&self) -> &str {
        &self.principal
    }

    /// Checks that tickets can be obtained. Blocks on the KDC, so it must not run on an async
    /// worker.
    pub fn check(&self) -> Result<(), KerberosError> {
        self.with_credentials(Mech::Krb5, |_, _| ()).map_err(|error| self.failed(&error))
    }

    /// Returns the remaining lifetime of the tickets, or `None` if there are none. Renews the
    /// tickets if they are due. Blocks on the KDC, so it must not run on an async worker.
    pub fn lifetime(&self) -> Option<Duration> {
        self.with_credentials(Mech::Krb5, |credentials, _| credentials.lifetime()).ok()?.ok()
    }

    /// Whether a KDC responds now, regardless of cached tickets. Blocks on the KDC, so it must not
    /// run on an async worker.
    pub fn reaches_kdc(&self) -> bool {
        let Some(keytab) = &self.keytab else { return self.check().is_ok() };
        !keytab.log_in().is_err_and(|error| self.failed(&error).may_pass())
    }

    /// Initiates a security context with a server. `target` is `service/host@REALM`, or
    /// `service/host` if krb5.conf determines the realm. May block on the KDC, so it must not run
    /// on an async worker.
    pub fn initiate(&self, target: &str, mech: Mech) -> Result<StartedContext, KerberosError> {
        let attempt = || {
            self.with_credentials(mech, |credentials, tickets| {
                begin(credentials, tickets, target, mech)
            })
        };
        let begun = match attempt().map_err(|error| self.failed(&error))? {
            // The user's cache was briefly empty while `kinit` renewed the tickets.
            Err(error) if error.minor as i32 == NO_TICKET_IN_CACHE => attempt().flatten(),
            begun => begun,
        };
        begun.map_err(|error| KerberosError::Target {
            target: target.to_owned(),
            reason: reason(&error),
            trouble: cause_of(&error),
        })
    }

    /// Calls `run` with credentials and, for a keytab login, with the tickets that they refer to.
    fn with_credentials<T>(
        &self,
        mech: Mech,
        run: impl FnOnce(Cred, Option<&Arc<Tickets>>) -> T,
    ) -> Result<T, Error> {
        let Some(keytab) = &self.keytab else {
            return with_default_credentials(|| {
                let mechs = OidSet::singleton(oid(mech))?;
                Ok(run(Cred::acquire(None, None, CredUsage::Initiate, Some(&mechs))?, None))
            });
        };
        let tickets = keytab.ensure_tickets()?;
        Ok(run(tickets.credentials(mech == Mech::Spnego)?, Some(&tickets)))
    }

    fn failed(&self, error: &Error) -> KerberosError {
        match self.keytab {
            None => KerberosError::NoTicket { reason: reason(error) },
            Some(_) => KerberosError::Login {
                principal: self.principal.clone(),
                reason: reason(error),
                trouble: cause_of(error),
            },
        }
    }
}

fn begin(
    credentials: Cred,
    tickets: Option<&Arc<Tickets>>,
    target: &str,
    mech: Mech,
) -> Result<StartedContext, Error> {
    let flags = CtxFlags::GSS_C_MUTUAL_FLAG
        | CtxFlags::GSS_C_REPLAY_FLAG
        | CtxFlags::GSS_C_SEQUENCE_FLAG
        | CtxFlags::GSS_C_INTEG_FLAG
        | CtxFlags::GSS_C_CONF_FLAG;
    let mut context =
        ClientCtx::new(Some(credentials), server_name(target)?, flags, Some(oid(mech)));
    let token = context.step(None, None)?.map(copied).unwrap_or_default();
    let complete = context.is_complete();
    let context = Context::Initiating { context, _tickets: tickets.cloned() }.shared();
    Ok(StartedContext { context, token, complete })
}

fn server_name(target: &str) -> Result<Name, Error> {
    match target.split_once('/') {
        Some((service, host)) if !host.contains('@') => {
            let name = format!("{service}@{host}");
            Name::new(name.as_bytes(), Some(GSS_NT_HOSTBASED_SERVICE))
        }
        _ => Name::new(target.as_bytes(), Some(GSS_NT_KRB5_PRINCIPAL)),
    }
}

fn oid(mech: Mech) -> libgssapi::oid::Oid<'static> {
    match mech {
        Mech::Krb5 => GSS_MECH_KRB5,
        Mech::Spnego => GSS_MECH_SPNEGO,
    }
}

/// Maps the library's error code to a cause that an operator can act on.
fn cause_of(error: &Error) -> KerberosCause {
    // krb5.h defines the codes as negative 32-bit numbers.
    match error.minor as i32 {
        // KRB5_KDC_UNREACH, KRB5_REALM_CANT_RESOLVE
        -1_765_328_228 | -1_765_328_164 => KerberosCause::KdcUnreachable,
        // KRB5KDC_ERR_C_PRINCIPAL_UNKNOWN
        -1_765_328_378 => KerberosCause::UnknownClient,
        // KRB5KDC_ERR_S_PRINCIPAL_UNKNOWN
        -1_765_328_377 => KerberosCause::UnknownServer,
        // KRB5KDC_ERR_PREAUTH_FAILED, KRB5_PREAUTH_FAILED, KRB5KRB_AP_ERR_BAD_INTEGRITY
        -1_765_328_360 | -1_765_328_174 | -1_765_328_353 => KerberosCause::WrongKey,
        // KRB5KRB_AP_ERR_SKEW
        -1_765_328_347 => KerberosCause::ClockSkew,
        // KRB5KRB_AP_ERR_TKT_EXPIRED
        -1_765_328_352 => KerberosCause::Expired,
        _ => KerberosCause::Other,
    }
}

/// Returns the library's specific message, without the generic "unspecified failure" text.
fn reason(error: &Error) -> String {
    let text = error.to_string().replace('\0', "");
    // If the library is missing, both parts of the text are equal, and contain parentheses.
    let first_half = text.get(..text.len().saturating_sub(" ()".len()) / 2).unwrap_or_default();
    if text == format!("{first_half} ({first_half})") {
        return first_half.to_owned();
    }
    let own = text.split_once(" (").map(|(_, own)| own.strip_suffix(')').unwrap_or(own).trim());
    own.filter(|own| !own.is_empty() && error.minor != 0).unwrap_or(&text).to_owned()
}
