//! Kerberos support based on the MIT Kerberos library.

use std::{
    env,
    fs::{self, File},
    path::Path,
    process,
    sync::{
        Arc, Mutex, MutexGuard, PoisonError,
        atomic::{AtomicU64, Ordering::Relaxed},
    },
    time::Duration,
};

use bytes::Bytes;
use gss_credentials::{ServerContext, ServerKeys, Source, acquire};
use hadoop_common::host::files;
use libgssapi::{
    context::{ClientCtx, CtxFlags, SecurityContext},
    credential::{Cred, CredUsage},
    error::{Error, MajorFlags},
    name::Name,
    oid::{
        GSS_MECH_KRB5, GSS_MECH_SPNEGO, GSS_NT_HOSTBASED_SERVICE, GSS_NT_KRB5_PRINCIPAL, OidSet,
    },
    util::Buf,
};
use tracing::debug;

use super::{KerberosCause, KerberosError, Mech, StartedContext};
use crate::sasl::{GssContext, GssStep, SaslError};

/// A server's principal and its key. An acceptor never contacts the KDC.
#[derive(Debug)]
pub struct Acceptor {
    keys: Arc<ServerKeys>,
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
        Ok(Self { keys: Arc::new(server_keys(find, name, keytab, mech)?) })
    }

    /// Creates a security context for one client.
    pub fn accept(&self) -> Arc<dyn GssContext> {
        Context::Accepting(ServerContext::new(Arc::clone(&self.keys))).shared()
    }

    /// Imports a security context that another process has exported.
    pub fn resume(&self, exported: &[u8]) -> Result<Arc<dyn GssContext>, SaslError> {
        Ok(Context::Accepting(ServerContext::resume(exported).map_err(sasl)?).shared())
    }
}

/// A GSSAPI context. Only one thread may use it at a time.
enum Context {
    Accepting(ServerContext),
    Initiating(ClientCtx),
}

impl Context {
    fn shared(self) -> Arc<dyn GssContext> {
        Arc::new(Mutex::new(self))
    }

    fn step(&mut self, token: &[u8]) -> Result<Bytes, Error> {
        match self {
            Self::Accepting(context) => context.step(token).map(Bytes::from),
            Self::Initiating(context) => {
                Ok(context.step(Some(token), None)?.map_or(Bytes::new(), copied))
            }
        }
    }

    fn is_complete(&mut self) -> bool {
        match self {
            Self::Accepting(context) => context.is_complete(),
            Self::Initiating(context) => context.is_complete(),
        }
    }

    fn peer(&mut self) -> Result<String, Error> {
        match self {
            Self::Accepting(context) => Ok(context.peer().unwrap_or_default().to_owned()),
            Self::Initiating(context) => {
                let name = context.target_name()?;
                Ok(String::from_utf8_lossy(&name.display_name()?).into_owned())
            }
        }
    }
}

fn lock(context: &Mutex<Context>) -> MutexGuard<'_, Context> {
    context.lock().unwrap_or_else(PoisonError::into_inner)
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
            Context::Accepting(context) => context.wrap(plain, confidential).map(Bytes::from),
            Context::Initiating(context) => context.wrap(confidential, plain).map(copied),
        };
        wrapped.map_err(sasl)
    }

    fn unwrap(&self, token: &[u8]) -> Result<Bytes, SaslError> {
        let plain = match &mut *lock(self) {
            Context::Accepting(context) => context.unwrap(token).map(Bytes::from),
            Context::Initiating(context) => context.unwrap(token).map(copied),
        };
        plain.map_err(sasl)
    }

    fn export(&self) -> Result<Bytes, SaslError> {
        match &mut *lock(self) {
            Context::Accepting(context) => context.export().map(Bytes::from).map_err(sasl),
            Context::Initiating(_) => {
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

/// A server's keys, which are read from the keytab again for each client.
fn server_keys(
    find: FindKeys,
    principal: &str,
    keytab: &Path,
    mech: Mech,
) -> Result<ServerKeys, KerberosError> {
    // Open the file first, because the library's file errors are less specific.
    File::open(keytab).map_err(|error| KerberosError::Keytab {
        path: keytab.to_owned(),
        source: Arc::new(files::explain(keytab, error)),
    })?;
    let is_spnego = mech == Mech::Spnego;
    let keys = find(principal, is_spnego, &name(keytab), replay_cache(mech));
    keys.map_err(|error| {
        let reason = reason(&error);
        // The Kerberos library is not installed on this host, so the keytab was not read.
        if error.major.bits() == MajorFlags::GSS_S_UNAVAILABLE.bits() {
            let principal = principal.to_owned();
            return KerberosError::Login { principal, reason, trouble: KerberosCause::Other };
        }
        KerberosError::NoKey { path: keytab.to_owned(), reason }
    })
}

/// Returns the name of a file in MIT's `FILE:` notation.
fn name(keytab: &Path) -> String {
    format!("FILE:{}", keytab.display())
}

/// Returns the replay cache for a mechanism. RPC needs none: an attacker who replays the first
/// token cannot produce the second without the session key. HTTP needs one, because a request
/// carries only the first token.
fn replay_cache(mech: Mech) -> &'static str {
    match mech {
        Mech::Krb5 => "none:",
        Mech::Spnego => "dfl:",
    }
}

/// KRB5_CC_NOTFOUND: the ticket cache has no ticket-granting ticket.
const NO_TICKET_IN_CACHE: i32 = -1_765_328_243;

/// A counter that numbers the logins of this process. Each login has its own in-memory ticket
/// cache.
static LOGINS: AtomicU64 = AtomicU64::new(0);

/// The principal of this process as a client, with its tickets.
#[derive(Debug, Clone)]
pub struct Login {
    principal: String,
    keytab: Option<Keytab>,
}

#[derive(Debug, Clone)]
struct Keytab {
    file: String,
    ticket_cache: String,
}

impl Login {
    /// Creates a daemon's login for `service/host@REALM`. Fails if the keytab has no key for that
    /// principal. The KDC is not contacted yet; see [`check`](Self::check).
    pub fn from_keytab(principal: &str, keytab: &Path) -> Result<Self, KerberosError> {
        server_keys(ServerKeys::new, principal, keytab, Mech::Krb5)?;
        let ticket_cache = format!("MEMORY:hadoop-{}", LOGINS.fetch_add(1, Relaxed));
        let keytab = Some(Keytab { file: name(keytab), ticket_cache });
        Ok(Self { principal: principal.to_owned(), keytab })
    }

    /// A user's login, with the tickets that `kinit` obtained.
    pub fn from_ticket_cache() -> Result<Self, KerberosError> {
        let no_ticket = |error: Error| KerberosError::NoTicket { reason: reason(&error) };
        let user = || Cred::acquire(None, None, CredUsage::Initiate, None)?.name()?.display_name();
        let user = user().map_err(no_ticket)?;
        Ok(Self { principal: String::from_utf8_lossy(&user).into_owned(), keytab: None })
    }

    /// The full principal.
    pub fn principal(&self) -> &str {
        &self.principal
    }

    /// Checks that tickets can be obtained. Blocks on the KDC, so it must not run on an async
    /// worker.
    pub fn check(&self) -> Result<(), KerberosError> {
        self.credentials(Mech::Krb5).map(drop).map_err(|error| self.failed(&error))
    }

    /// Returns the remaining lifetime of the tickets, or `None` if there are none. Renews the
    /// tickets if they are due. Blocks on the KDC, so it must not run on an async worker.
    pub fn lifetime(&self) -> Option<Duration> {
        self.credentials(Mech::Krb5).ok()?.lifetime().ok()
    }

    /// Whether a KDC responds now, regardless of cached tickets. Blocks on the KDC, so it must not
    /// run on an async worker.
    pub fn reaches_kdc(&self) -> bool {
        let Some(Keytab { file: keytab, .. }) = &self.keytab else { return self.check().is_ok() };
        // Use a file, because an in-memory cache would never be freed.
        let number = LOGINS.fetch_add(1, Relaxed);
        let file = env::temp_dir().join(format!("hadoop-{}-{number}.tickets", process::id()));
        let source = Source::Initiate { keytab, ticket_cache: &name(&file) };
        let asked = acquire(&self.principal, false, source).map_err(|error| self.failed(&error));
        // The file does not exist if the KDC did not answer.
        let _ = fs::remove_file(&file);
        !asked.is_err_and(|error| error.may_pass())
    }

    /// Initiates a security context with a server. `target` is `service/host@REALM`, or
    /// `service/host` if krb5.conf determines the realm. May block on the KDC, so it must not run
    /// on an async worker.
    pub fn initiate(&self, target: &str, mech: Mech) -> Result<StartedContext, KerberosError> {
        let credentials = self.credentials(mech).map_err(|error| self.failed(&error))?;
        let first = begin(credentials, target, mech);
        let begun = match first {
            // The cache was briefly empty while another thread renewed the tickets.
            Err(error) if error.minor as i32 == NO_TICKET_IN_CACHE => {
                self.credentials(mech).and_then(|credentials| begin(credentials, target, mech))
            }
            begun => begun,
        };
        begun.map_err(|error| KerberosError::Target {
            target: target.to_owned(),
            reason: reason(&error),
            trouble: cause_of(&error),
        })
    }

    /// Returns credentials with fresh tickets. The library renews tickets after half their
    /// lifetime, and keeps the old tickets while the KDC is unreachable.
    fn credentials(&self, mech: Mech) -> Result<Cred, Error> {
        let spnego = mech == Mech::Spnego;
        match &self.keytab {
            Some(Keytab { file, ticket_cache }) => {
                acquire(&self.principal, spnego, Source::Initiate { keytab: file, ticket_cache })
            }
            None => {
                let mechs = OidSet::singleton(oid(mech))?;
                Cred::acquire(None, None, CredUsage::Initiate, Some(&mechs))
            }
        }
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

fn begin(credentials: Cred, target: &str, mech: Mech) -> Result<StartedContext, Error> {
    let flags = CtxFlags::GSS_C_MUTUAL_FLAG
        | CtxFlags::GSS_C_REPLAY_FLAG
        | CtxFlags::GSS_C_SEQUENCE_FLAG
        | CtxFlags::GSS_C_INTEG_FLAG
        | CtxFlags::GSS_C_CONF_FLAG;
    let mut context =
        ClientCtx::new(Some(credentials), server_name(target)?, flags, Some(oid(mech)));
    let token = context.step(None, None)?.map(copied).unwrap_or_default();
    let complete = context.is_complete();
    Ok(StartedContext { context: Context::Initiating(context).shared(), token, complete })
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
    let text = error.to_string();
    let own = text.split_once(" (").map(|(_, own)| own.strip_suffix(')').unwrap_or(own).trim());
    own.filter(|own| !own.is_empty() && error.minor != 0).unwrap_or(&text).to_owned()
}
