//! The GSSAPI declarations of the crate `libgssapi-sys`, loaded at run time instead of linked.
//!
//! `libgssapi-sys` links `libgssapi_krb5.so.2`, so a program would not start on a host without the
//! library. This crate loads the library on the first call. If the library is missing, calls fail
//! with `GSS_S_UNAVAILABLE`, and the error text names the package to install.
//!
//! This crate declares the items that `libgssapi` uses without optional features, and the
//! additional items that `gss-credentials` needs. Names and values are from MIT's `gssapi.h` and
//! `gssapi_ext.h`; RFC 2744 defines their meaning.

#![allow(non_camel_case_types)]

use std::{
    ffi::{c_char, c_int, c_void},
    sync::LazyLock,
};

use libloading::Library;

pub type OM_uint32 = u32;
pub type gss_qop_t = OM_uint32;
pub type gss_cred_usage_t = c_int;

/// Declares types that are opaque outside the library.
macro_rules! opaque {
    ($($name:ident, $pointer:ident;)*) => {
        $(
            #[repr(C)]
            #[derive(Debug, Clone, Copy)]
            pub struct $name {
                _unused: [u8; 0],
            }
            pub type $pointer = *mut $name;
        )*
    };
}

opaque! {
    gss_name_struct, gss_name_t;
    gss_cred_id_struct, gss_cred_id_t;
    gss_ctx_id_struct, gss_ctx_id_t;
}

#[repr(C)]
#[derive(Debug, Clone, Copy)]
pub struct gss_OID_desc {
    pub length: OM_uint32,
    pub elements: *mut c_void,
}
pub type gss_OID = *mut gss_OID_desc;

#[repr(C)]
#[derive(Debug, Clone, Copy)]
pub struct gss_OID_set_desc {
    pub count: usize,
    pub elements: gss_OID,
}
pub type gss_OID_set = *mut gss_OID_set_desc;

#[repr(C)]
#[derive(Debug, Clone, Copy)]
pub struct gss_buffer_desc_struct {
    pub length: usize,
    pub value: *mut c_void,
}
pub type gss_buffer_desc = gss_buffer_desc_struct;
pub type gss_buffer_t = *mut gss_buffer_desc;

#[repr(C)]
#[derive(Debug, Clone, Copy)]
pub struct gss_channel_bindings_struct {
    pub initiator_addrtype: OM_uint32,
    pub initiator_address: gss_buffer_desc,
    pub acceptor_addrtype: OM_uint32,
    pub acceptor_address: gss_buffer_desc,
    pub application_data: gss_buffer_desc,
}
pub type gss_channel_bindings_t = *mut gss_channel_bindings_struct;

#[repr(C)]
#[derive(Debug, Clone, Copy)]
pub struct gss_key_value_element_desc {
    pub key: *const c_char,
    pub value: *const c_char,
}

#[repr(C)]
#[derive(Debug, Clone, Copy)]
pub struct gss_key_value_set_desc {
    pub count: OM_uint32,
    pub elements: *mut gss_key_value_element_desc,
}
pub type gss_const_key_value_set_t = *const gss_key_value_set_desc;

pub const GSS_C_DELEG_FLAG: u32 = 1;
pub const GSS_C_MUTUAL_FLAG: u32 = 2;
pub const GSS_C_REPLAY_FLAG: u32 = 4;
pub const GSS_C_SEQUENCE_FLAG: u32 = 8;
pub const GSS_C_CONF_FLAG: u32 = 16;
pub const GSS_C_INTEG_FLAG: u32 = 32;
pub const GSS_C_ANON_FLAG: u32 = 64;
pub const GSS_C_PROT_READY_FLAG: u32 = 128;
pub const GSS_C_TRANS_FLAG: u32 = 256;
pub const GSS_C_DELEG_POLICY_FLAG: u32 = 32768;

pub const GSS_C_BOTH: u32 = 0;
pub const GSS_C_INITIATE: u32 = 1;
pub const GSS_C_ACCEPT: u32 = 2;
pub const GSS_C_QOP_DEFAULT: u32 = 0;
pub const _GSS_C_INDEFINITE: OM_uint32 = u32::MAX;

pub const GSS_C_GSS_CODE: u32 = 1;
pub const GSS_C_MECH_CODE: u32 = 2;

pub const GSS_C_CALLING_ERROR_OFFSET: u32 = 24;
pub const GSS_C_ROUTINE_ERROR_OFFSET: u32 = 16;
pub const _GSS_C_CALLING_ERROR_MASK: OM_uint32 = 0xff;
pub const _GSS_C_ROUTINE_ERROR_MASK: OM_uint32 = 0xff;

pub const GSS_S_COMPLETE: u32 = 0;

pub const _GSS_S_CONTINUE_NEEDED: OM_uint32 = 1;
pub const _GSS_S_DUPLICATE_TOKEN: OM_uint32 = 2;
pub const _GSS_S_OLD_TOKEN: OM_uint32 = 4;
pub const _GSS_S_UNSEQ_TOKEN: OM_uint32 = 8;
pub const _GSS_S_GAP_TOKEN: OM_uint32 = 16;

pub const _GSS_S_CALL_INACCESSIBLE_READ: OM_uint32 = 1 << GSS_C_CALLING_ERROR_OFFSET;
pub const _GSS_S_CALL_INACCESSIBLE_WRITE: OM_uint32 = 2 << GSS_C_CALLING_ERROR_OFFSET;
pub const _GSS_S_CALL_BAD_STRUCTURE: OM_uint32 = 3 << GSS_C_CALLING_ERROR_OFFSET;

pub const _GSS_S_BAD_MECH: OM_uint32 = 1 << GSS_C_ROUTINE_ERROR_OFFSET;
pub const _GSS_S_BAD_NAME: OM_uint32 = 2 << GSS_C_ROUTINE_ERROR_OFFSET;
pub const _GSS_S_BAD_NAMETYPE: OM_uint32 = 3 << GSS_C_ROUTINE_ERROR_OFFSET;
pub const _GSS_S_BAD_BINDINGS: OM_uint32 = 4 << GSS_C_ROUTINE_ERROR_OFFSET;
pub const _GSS_S_BAD_STATUS: OM_uint32 = 5 << GSS_C_ROUTINE_ERROR_OFFSET;
pub const _GSS_S_BAD_SIG: OM_uint32 = 6 << GSS_C_ROUTINE_ERROR_OFFSET;
pub const _GSS_S_BAD_MIC: OM_uint32 = _GSS_S_BAD_SIG;
pub const _GSS_S_NO_CRED: OM_uint32 = 7 << GSS_C_ROUTINE_ERROR_OFFSET;
pub const _GSS_S_NO_CONTEXT: OM_uint32 = 8 << GSS_C_ROUTINE_ERROR_OFFSET;
pub const _GSS_S_DEFECTIVE_TOKEN: OM_uint32 = 9 << GSS_C_ROUTINE_ERROR_OFFSET;
pub const _GSS_S_DEFECTIVE_CREDENTIAL: OM_uint32 = 10 << GSS_C_ROUTINE_ERROR_OFFSET;
pub const _GSS_S_CREDENTIALS_EXPIRED: OM_uint32 = 11 << GSS_C_ROUTINE_ERROR_OFFSET;
pub const _GSS_S_CONTEXT_EXPIRED: OM_uint32 = 12 << GSS_C_ROUTINE_ERROR_OFFSET;
pub const _GSS_S_FAILURE: OM_uint32 = 13 << GSS_C_ROUTINE_ERROR_OFFSET;
pub const _GSS_S_BAD_QOP: OM_uint32 = 14 << GSS_C_ROUTINE_ERROR_OFFSET;
pub const _GSS_S_UNAUTHORIZED: OM_uint32 = 15 << GSS_C_ROUTINE_ERROR_OFFSET;
pub const _GSS_S_UNAVAILABLE: OM_uint32 = 16 << GSS_C_ROUTINE_ERROR_OFFSET;
pub const _GSS_S_DUPLICATE_ELEMENT: OM_uint32 = 17 << GSS_C_ROUTINE_ERROR_OFFSET;
pub const _GSS_S_NAME_NOT_MN: OM_uint32 = 18 << GSS_C_ROUTINE_ERROR_OFFSET;
pub const _GSS_S_BAD_MECH_ATTR: OM_uint32 = 19 << GSS_C_ROUTINE_ERROR_OFFSET;

const LIBRARY: &str = "libgssapi_krb5.so.2";
const ADVICE: &str = "install krb5-libs (Red Hat), libgssapi-krb5-2 (Debian) or krb5 (SUSE)";
/// The minor status if the library is missing. Any value works except 0, which means success.
const NO_LIBRARY: OM_uint32 = 1;

/// The functions, loaded on first use. If the library is missing, the error gives the remedy.
static FUNCTIONS: LazyLock<Result<Functions, String>> = LazyLock::new(|| {
    Functions::load().map_err(|error| {
        // Only the source contains the dynamic loader's message, which names the missing file.
        let cause = std::error::Error::source(&error).unwrap_or(&error);
        format!("{cause}; {ADVICE}")
    })
});

type DisplayStatus = unsafe extern "C" fn(
    *mut OM_uint32,
    OM_uint32,
    c_int,
    gss_OID,
    *mut OM_uint32,
    gss_buffer_t,
) -> OM_uint32;

/// Declares each function from its argument list. The list omits the first argument, which receives
/// the minor status.
macro_rules! functions {
    ($($name:ident($($argument:ident: $kind:ty),*);)*) => {
        struct Functions {
            gss_display_status: DisplayStatus,
            $($name: unsafe extern "C" fn(*mut OM_uint32, $($kind),*) -> OM_uint32,)*
            _library: Library,
        }

        impl Functions {
            fn load() -> Result<Self, libloading::Error> {
                // SAFETY: loading runs only the library's initializers, as in any program that
                // links it.
                let library = unsafe { Library::new(LIBRARY) }?;
                Ok(Self {
                    // SAFETY: the type matches the declaration in the C header.
                    gss_display_status: *unsafe { library.get(b"gss_display_status") }?,
                    // SAFETY: the types match the declarations in the C header.
                    $($name: *unsafe { library.get(stringify!($name).as_bytes()) }?,)*
                    _library: library,
                })
            }
        }

        $(
            /// # Safety
            ///
            /// The arguments must meet the requirements of RFC 2744.
            pub unsafe fn $name(minor: *mut OM_uint32, $($argument: $kind),*) -> OM_uint32 {
                match &*FUNCTIONS {
                    // SAFETY: the caller upholds the function's contract.
                    Ok(functions) => unsafe { (functions.$name)(minor, $($argument),*) },
                    Err(_) => {
                        // SAFETY: `minor` must be writable, because the library would write to it
                        // too.
                        unsafe { minor.write(NO_LIBRARY) };
                        _GSS_S_UNAVAILABLE
                    }
                }
            }
        )*
    };
}

functions! {
    gss_acquire_cred(
        name: gss_name_t,
        seconds: OM_uint32,
        mechanisms: gss_OID_set,
        usage: gss_cred_usage_t,
        credential: *mut gss_cred_id_t,
        actual_mechanisms: *mut gss_OID_set,
        actual_seconds: *mut OM_uint32
    );
    gss_acquire_cred_from(
        name: gss_name_t,
        seconds: OM_uint32,
        mechanisms: gss_OID_set,
        usage: gss_cred_usage_t,
        store: gss_const_key_value_set_t,
        credential: *mut gss_cred_id_t,
        actual_mechanisms: *mut gss_OID_set,
        actual_seconds: *mut OM_uint32
    );
    gss_acquire_cred_with_password(
        name: gss_name_t,
        password: gss_buffer_t,
        seconds: OM_uint32,
        mechanisms: gss_OID_set,
        usage: gss_cred_usage_t,
        credential: *mut gss_cred_id_t,
        actual_mechanisms: *mut gss_OID_set,
        actual_seconds: *mut OM_uint32
    );
    gss_inquire_cred(
        credential: gss_cred_id_t,
        name: *mut gss_name_t,
        seconds: *mut OM_uint32,
        usage: *mut gss_cred_usage_t,
        mechanisms: *mut gss_OID_set
    );
    gss_release_cred(credential: *mut gss_cred_id_t);

    gss_init_sec_context(
        credential: gss_cred_id_t,
        context: *mut gss_ctx_id_t,
        target: gss_name_t,
        mechanism: gss_OID,
        flags: OM_uint32,
        seconds: OM_uint32,
        bindings: gss_channel_bindings_t,
        input: gss_buffer_t,
        actual_mechanism: *mut gss_OID,
        output: gss_buffer_t,
        actual_flags: *mut OM_uint32,
        actual_seconds: *mut OM_uint32
    );
    gss_accept_sec_context(
        context: *mut gss_ctx_id_t,
        credential: gss_cred_id_t,
        input: gss_buffer_t,
        bindings: gss_channel_bindings_t,
        source: *mut gss_name_t,
        mechanism: *mut gss_OID,
        output: gss_buffer_t,
        flags: *mut OM_uint32,
        seconds: *mut OM_uint32,
        delegated: *mut gss_cred_id_t
    );
    gss_inquire_context(
        context: gss_ctx_id_t,
        source: *mut gss_name_t,
        target: *mut gss_name_t,
        seconds: *mut OM_uint32,
        mechanism: *mut gss_OID,
        flags: *mut OM_uint32,
        initiated_here: *mut c_int,
        open: *mut c_int
    );
    gss_export_sec_context(context: *mut gss_ctx_id_t, token: gss_buffer_t);
    gss_import_sec_context(token: gss_buffer_t, context: *mut gss_ctx_id_t);
    gss_delete_sec_context(context: *mut gss_ctx_id_t, output: gss_buffer_t);

    gss_wrap(
        context: gss_ctx_id_t,
        confidential: c_int,
        qop: gss_qop_t,
        input: gss_buffer_t,
        actually_confidential: *mut c_int,
        output: gss_buffer_t
    );
    gss_unwrap(
        context: gss_ctx_id_t,
        input: gss_buffer_t,
        output: gss_buffer_t,
        confidential: *mut c_int,
        qop: *mut gss_qop_t
    );
    gss_get_mic(
        context: gss_ctx_id_t,
        qop: gss_qop_t,
        message: gss_buffer_t,
        mic: gss_buffer_t
    );
    gss_verify_mic(
        context: gss_ctx_id_t,
        message: gss_buffer_t,
        mic: gss_buffer_t,
        qop: *mut gss_qop_t
    );

    gss_import_name(text: gss_buffer_t, kind: gss_OID, name: *mut gss_name_t);
    gss_display_name(name: gss_name_t, text: gss_buffer_t, kind: *mut gss_OID);
    gss_export_name(name: gss_name_t, bytes: gss_buffer_t);
    gss_canonicalize_name(name: gss_name_t, mechanism: gss_OID, canonical: *mut gss_name_t);
    gss_duplicate_name(name: gss_name_t, copy: *mut gss_name_t);
    gss_release_name(name: *mut gss_name_t);

    gss_create_empty_oid_set(set: *mut gss_OID_set);
    gss_add_oid_set_member(member: gss_OID, set: *mut gss_OID_set);
    gss_test_oid_set_member(member: gss_OID, set: gss_OID_set, present: *mut c_int);
    gss_release_oid_set(set: *mut gss_OID_set);
    gss_release_buffer(buffer: gss_buffer_t);
}

/// If the library is missing, the text for every code explains why it could not be loaded. In that
/// case `gss_release_buffer` ignores the buffer.
///
/// # Safety
///
/// The arguments must meet the requirements of RFC 2744.
pub unsafe fn gss_display_status(
    minor: *mut OM_uint32,
    code: OM_uint32,
    kind: c_int,
    mechanism: gss_OID,
    more: *mut OM_uint32,
    text: gss_buffer_t,
) -> OM_uint32 {
    match &*FUNCTIONS {
        // SAFETY: the caller upholds the function's contract.
        Ok(functions) => unsafe {
            (functions.gss_display_status)(minor, code, kind, mechanism, more, text)
        },
        Err(reason) => {
            let value = reason.as_ptr().cast_mut().cast();
            // SAFETY: `text` must be writable, because the library would write to it too.
            unsafe { text.write(gss_buffer_desc { length: reason.len(), value }) };
            GSS_S_COMPLETE
        }
    }
}
