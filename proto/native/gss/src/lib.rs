//! The parts of GSSAPI that a daemon needs and `libgssapi` lacks.
//!
//! `libgssapi` reads credentials from files that environment variables name, so a process can have
//! only one keytab and one cache of each kind. [`acquire`] uses MIT's extension
//! `gss_acquire_cred_from`, which takes the names as arguments.
//!
//! A `libgssapi` context cannot be transferred to another process. A server that hands over to a
//! new process exports its contexts with [`ServerContext`].

mod memory_cache;

pub use memory_cache::{MemoryCache, unique_memory_name, with_default_credentials};

use std::{
    ffi::{CString, c_int},
    marker::PhantomData,
    ptr, slice,
    sync::Arc,
};

use libgssapi::{
    credential::Cred,
    error::{Error, MajorFlags},
};
use libgssapi_sys::{
    _GSS_C_INDEFINITE, _GSS_S_CONTINUE_NEEDED, GSS_C_ACCEPT, GSS_C_INITIATE, GSS_C_QOP_DEFAULT,
    GSS_S_COMPLETE, OM_uint32, gss_OID_desc, gss_OID_set_desc, gss_accept_sec_context,
    gss_acquire_cred_from, gss_buffer_desc, gss_cred_id_t, gss_cred_usage_t, gss_ctx_id_t,
    gss_delete_sec_context, gss_display_name, gss_export_sec_context, gss_import_name,
    gss_import_sec_context, gss_key_value_element_desc, gss_key_value_set_desc, gss_name_t,
    gss_release_buffer, gss_release_cred, gss_release_name, gss_unwrap, gss_wrap,
};

/// The mechanism OIDs of Kerberos (1.2.840.113554.1.2.2) and SPNEGO (1.3.6.1.5.5.2).
const KRB5: &[u8] = b"\x2a\x86\x48\x86\xf7\x12\x01\x02\x02";

const SPNEGO: &[u8] = b"\x2b\x06\x01\x05\x05\x02";

/// The source of credentials.
#[derive(Debug, Clone, Copy)]
pub enum Source<'a> {
    /// Acceptor credentials: the keys of a keytab, and a replay cache (`dfl:NAME` is the system's
    /// cache, and `none:` disables it).
    Accept {
        /// `FILE:/path`.
        keytab: &'a str,
        /// The replay cache.
        replay_cache: &'a str,
    },
    /// Initiator credentials: tickets that are obtained with a keytab, kept in a cache, and renewed
    /// after half their lifetime.
    Initiate {
        /// `FILE:/path`.
        keytab: &'a str,
        /// `MEMORY:name`.
        ticket_cache: &'a str,
    },
}

/// Acquires the credentials of a principal (`service/host@REALM`) for Kerberos or, if `spnego` is
/// set, for Kerberos inside SPNEGO. Acquiring initiator credentials may block on the KDC.
pub fn acquire(principal: &str, spnego: bool, source: Source<'_>) -> Result<Cred, Error> {
    let credentials = acquire_raw(&Principal::import(principal, PRINCIPAL_NAME)?, spnego, source)?;
    // SAFETY: the library has just created the credentials, and nothing else owns them.
    Ok(unsafe { Cred::from_c(credentials) })
}

/// Like [`acquire`], but returns the raw handle, which the caller must release.
fn acquire_raw(
    principal: &Principal,
    spnego: bool,
    source: Source<'_>,
) -> Result<gss_cred_id_t, Error> {
    let (usage, store) = match source {
        Source::Accept { keytab, replay_cache } => {
            (GSS_C_ACCEPT, Store::new(&[("keytab", keytab), ("rcache", replay_cache)])?)
        }
        Source::Initiate { keytab, ticket_cache } => {
            let entries = [("client_keytab", keytab), ("ccache", ticket_cache)];
            (GSS_C_INITIATE, Store::new(&entries)?)
        }
    };
    let mut raw_store = store.raw();
    let store = raw_store.set();
    let mut mechanism = oid(if spnego { SPNEGO } else { KRB5 });
    let mut mechanisms = gss_OID_set_desc { count: 1, elements: &mut mechanism };
    let (mut minor, mut credential) = (0, ptr::null_mut());
    // SAFETY: every pointer is to a live value of its type, or null where null means "not wanted".
    // The targets of `store` and `mechanisms` live until the end of this function, and the library
    // keeps copies.
    let major = unsafe {
        gss_acquire_cred_from(
            &mut minor,
            principal.raw(),
            _GSS_C_INDEFINITE,
            &mut mechanisms,
            usage as gss_cred_usage_t,
            &store,
            &mut credential,
            ptr::null_mut(),
            ptr::null_mut(),
        )
    };
    match major {
        GSS_S_COMPLETE => Ok(credential),
        _ => Err(error(major, minor)),
    }
}

/// `GSS_KRB5_NT_PRINCIPAL_NAME`, 1.2.840.113554.1.2.2.1.
const PRINCIPAL_NAME: &[u8] = b"\x2a\x86\x48\x86\xf7\x12\x01\x02\x02\x01";

/// `GSS_C_NT_HOSTBASED_SERVICE`, 1.2.840.113554.1.2.1.4. A name without a host matches all hosts.
const SERVICE_NAME: &[u8] = b"\x2a\x86\x48\x86\xf7\x12\x01\x02\x01\x04";

/// A principal name that the library allocated; released when dropped.
struct Principal(gss_name_t);

impl Principal {
    fn import(text: &str, kind: &'static [u8]) -> Result<Self, Error> {
        let mut buffer = borrowed(text.as_bytes());
        let mut kind = oid(kind);
        let (mut minor, mut name) = (0, ptr::null_mut());
        // SAFETY: every pointer is to a live value of its type. The library copies the text and the
        // kind, and writes to neither.
        let major = unsafe { gss_import_name(&mut minor, &mut buffer, &mut kind, &mut name) };
        match major {
            GSS_S_COMPLETE => Ok(Self(name)),
            _ => Err(error(major, minor)),
        }
    }

    /// Takes ownership of a name that the library allocated, or of null.
    fn owned(name: gss_name_t) -> Self {
        Self(name)
    }

    /// Returns the full principal, `service/host@REALM`.
    fn text(&self) -> Result<String, Error> {
        let (mut minor, mut text) = (0, Buffer::empty());
        // SAFETY: `self` owns the name, and both pointers are to live values.
        let major = unsafe { gss_display_name(&mut minor, self.0, &mut text.0, ptr::null_mut()) };
        match major {
            GSS_S_COMPLETE => Ok(String::from_utf8_lossy(&text.to_vec()).into_owned()),
            _ => Err(error(major, minor)),
        }
    }

    /// Returns the raw name, which is valid for as long as `self` lives.
    fn raw(&self) -> gss_name_t {
        self.0
    }
}

impl Drop for Principal {
    fn drop(&mut self) {
        // SAFETY: the name is null or was allocated by the library, and is released only here.
        unsafe { gss_release_name(&mut 0, &mut self.0) };
    }
}

/// Wraps bytes in an OID descriptor, which the library must only read.
fn oid(bytes: &'static [u8]) -> gss_OID_desc {
    gss_OID_desc { length: bytes.len() as u32, elements: bytes.as_ptr().cast_mut().cast() }
}

/// The file names for `gss_acquire_cred_from`. This type owns their memory.
struct Store {
    texts: Vec<[CString; 2]>,
}

/// The C representation of a [`Store`], from which it borrows.
struct RawStore<'a> {
    elements: Vec<gss_key_value_element_desc>,
    _texts: PhantomData<&'a Store>,
}

impl Store {
    fn new(entries: &[(&str, &str)]) -> Result<Self, Error> {
        let text = |text: &str| CString::new(text).map_err(|_| zero_byte());
        let entry = |(key, value): &(&str, &str)| Ok([text(key)?, text(value)?]);
        Ok(Self { texts: entries.iter().map(entry).collect::<Result<_, _>>()? })
    }

    fn raw(&self) -> RawStore<'_> {
        let element = |[key, value]: &[CString; 2]| gss_key_value_element_desc {
            key: key.as_ptr(),
            value: value.as_ptr(),
        };
        RawStore { elements: self.texts.iter().map(element).collect(), _texts: PhantomData }
    }
}

impl RawStore<'_> {
    /// Returns the descriptor, which is valid for as long as `self` lives.
    fn set(&mut self) -> gss_key_value_set_desc {
        gss_key_value_set_desc {
            count: self.elements.len() as u32,
            elements: self.elements.as_mut_ptr(),
        }
    }
}

fn zero_byte() -> Error {
    Error { major: MajorFlags::GSS_S_CALL_BAD_STRUCTURE, minor: 0 }
}

/// Wraps bytes in a buffer descriptor, which the library must only read.
fn borrowed(bytes: &[u8]) -> gss_buffer_desc {
    gss_buffer_desc { length: bytes.len(), value: bytes.as_ptr().cast_mut().cast() }
}

/// A buffer that the library allocated; released when dropped.
struct Buffer(pub(crate) gss_buffer_desc);

impl Buffer {
    fn empty() -> Self {
        Self(gss_buffer_desc { length: 0, value: ptr::null_mut() })
    }

    fn to_vec(&self) -> Vec<u8> {
        if self.0.value.is_null() {
            return Vec::new();
        }
        // SAFETY: the library allocated `length` bytes at this address, and they have not been
        // released.
        unsafe { slice::from_raw_parts(self.0.value.cast::<u8>(), self.0.length) }.to_vec()
    }
}

impl Drop for Buffer {
    fn drop(&mut self) {
        // SAFETY: the bytes, if any, came from the library, and are released only here.
        unsafe { gss_release_buffer(&mut 0, &mut self.0) };
    }
}

/// The bits of a major status that report errors. The other bits are supplementary information.
const ERRORS: OM_uint32 = 0xffff_0000;

/// The acceptor credentials with which a server authenticates its clients.
#[derive(Debug)]
pub struct ServerKeys(gss_cred_id_t);

// SAFETY: credentials are immutable once created, and the library locks them during lookups.
unsafe impl Send for ServerKeys {}
// SAFETY: as for `Send`.
unsafe impl Sync for ServerKeys {}

impl ServerKeys {
    /// Acquires the keys of a principal (`service/host@REALM`) from a keytab (`FILE:/path`), for
    /// Kerberos or, if `spnego` is set, for Kerberos inside SPNEGO. `replay_cache` is `dfl:NAME`
    /// for the system's cache, or `none:`. The name is optional since MIT Kerberos 1.18.
    pub fn new(
        principal: &str,
        spnego: bool,
        keytab: &str,
        replay_cache: &str,
    ) -> Result<Self, Error> {
        let principal = Principal::import(principal, PRINCIPAL_NAME)?;
        acquire_raw(&principal, spnego, Source::Accept { keytab, replay_cache }).map(Self)
    }

    /// Acquires all keys of a service (`HTTP`) from a keytab, regardless of host and realm.
    pub fn of_service(
        service: &str,
        spnego: bool,
        keytab: &str,
        replay_cache: &str,
    ) -> Result<Self, Error> {
        let service = Principal::import(service, SERVICE_NAME)?;
        acquire_raw(&service, spnego, Source::Accept { keytab, replay_cache }).map(Self)
    }
}

impl Drop for ServerKeys {
    fn drop(&mut self) {
        // SAFETY: `self` is the sole owner of the credentials.
        unsafe { gss_release_cred(&mut 0, &mut self.0) };
    }
}

/// The server side of a security context. Unlike a `libgssapi` context, it can be resumed in
/// another process.
#[derive(Debug)]
pub struct ServerContext {
    raw: gss_ctx_id_t,
    /// The acceptor credentials, held until the client is authenticated. Always `None` for a
    /// context imported from another process.
    keys: Option<Arc<ServerKeys>>,
    peer: Option<String>,
}

// SAFETY: a context may be used by one thread at a time, but need not stay on the same thread.
unsafe impl Send for ServerContext {}

impl ServerContext {
    /// Creates a context for a client that has not yet sent its first token.
    pub fn new(keys: Arc<ServerKeys>) -> Self {
        Self { raw: ptr::null_mut(), keys: Some(keys), peer: None }
    }

    /// Resumes a context that another process has [exported](Self::export).
    pub fn resume(exported: &[u8]) -> Result<Self, Error> {
        Ok(Self { raw: import(exported)?, keys: None, peer: None })
    }

    /// Processes a token from the client. Returns the reply token, which may be empty.
    pub fn step(&mut self, token: &[u8]) -> Result<Vec<u8>, Error> {
        let Some(keys) = &self.keys else { return Ok(Vec::new()) };
        let (mut minor, mut peer) = (0, ptr::null_mut());
        let (mut input, mut output) = (borrowed(token), Buffer::empty());
        // SAFETY: every pointer is to a live value of its type, or null where null means "not
        // wanted". The library does not write to the input.
        let major = unsafe {
            gss_accept_sec_context(
                &mut minor,
                &mut self.raw,
                keys.0,
                &mut input,
                ptr::null_mut(),
                &mut peer,
                ptr::null_mut(),
                &mut output.0,
                ptr::null_mut(),
                ptr::null_mut(),
                ptr::null_mut(),
            )
        };
        let peer = Principal::owned(peer);
        check(major, minor)?;
        if major & _GSS_S_CONTINUE_NEEDED == 0 {
            self.peer = Some(peer.text()?);
            self.keys = None;
        }
        Ok(output.to_vec())
    }

    /// Whether the client is authenticated.
    pub fn is_complete(&self) -> bool {
        self.keys.is_none()
    }

    /// Returns the client's principal, which is available only in the process that authenticated
    /// the client.
    pub fn peer(&self) -> Option<&str> {
        self.peer.as_deref()
    }

    /// Signs a message, and also encrypts it if `confidential` is set.
    pub fn wrap(&mut self, plain: &[u8], confidential: bool) -> Result<Vec<u8>, Error> {
        let (mut minor, mut input, mut output) = (0, borrowed(plain), Buffer::empty());
        let confidential = c_int::from(confidential);
        // SAFETY: every pointer is to a live value of its type, or null where null means "not
        // wanted". The library does not write to the input, and refuses a null context.
        let major = unsafe {
            gss_wrap(
                &mut minor,
                self.raw,
                confidential,
                GSS_C_QOP_DEFAULT,
                &mut input,
                ptr::null_mut(),
                &mut output.0,
            )
        };
        check(major, minor)?;
        Ok(output.to_vec())
    }

    /// Verifies and decodes a token. A repeated token is rejected as a replay.
    pub fn unwrap(&mut self, token: &[u8]) -> Result<Vec<u8>, Error> {
        let (mut minor, mut input, mut output) = (0, borrowed(token), Buffer::empty());
        // SAFETY: as in `wrap`.
        let major = unsafe {
            gss_unwrap(
                &mut minor,
                self.raw,
                &mut input,
                &mut output.0,
                ptr::null_mut(),
                ptr::null_mut(),
            )
        };
        // The library reports a duplicate or out-of-order token only as supplementary information.
        match major {
            GSS_S_COMPLETE => Ok(output.to_vec()),
            _ => Err(error(major, minor)),
        }
    }

    /// Exports the context, including its keys, for another process. This context stays usable in
    /// case that process does not take over.
    pub fn export(&mut self) -> Result<Vec<u8>, Error> {
        let (mut minor, mut token) = (0, Buffer::empty());
        // SAFETY: both pointers are to live values. The library deletes the context that it
        // exports, and leaves null in its place.
        let major = unsafe { gss_export_sec_context(&mut minor, &mut self.raw, &mut token.0) };
        check(major, minor)?;
        let token = token.to_vec();
        self.raw = import(&token)?;
        Ok(token)
    }
}

impl Drop for ServerContext {
    fn drop(&mut self) {
        // SAFETY: `self` is the sole owner of the context, and a null context is allowed.
        unsafe { gss_delete_sec_context(&mut 0, &mut self.raw, ptr::null_mut()) };
    }
}

fn import(exported: &[u8]) -> Result<gss_ctx_id_t, Error> {
    let (mut minor, mut input, mut context) = (0, borrowed(exported), ptr::null_mut());
    // SAFETY: every pointer is to a live value of its type, and the library does not write to the
    // input.
    let major = unsafe { gss_import_sec_context(&mut minor, &mut input, &mut context) };
    check(major, minor)?;
    Ok(context)
}

fn check(major: OM_uint32, minor: OM_uint32) -> Result<(), Error> {
    if major & ERRORS == 0 { Ok(()) } else { Err(error(major, minor)) }
}

fn error(major: OM_uint32, minor: OM_uint32) -> Error {
    Error { major: MajorFlags::from_bits_retain(major), minor }
}
