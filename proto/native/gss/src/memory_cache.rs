//! In-memory ticket caches. GSSAPI creates such a cache on first use, but only libkrb5 can free it.

use std::ffi::{CStr, CString, c_char, c_void};
use std::ptr;
use std::sync::LazyLock;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;

use libloading::Library;
use parking_lot::{Mutex, RwLock};

/// A shared lock means that the library may be searching the list of all caches. Old versions do
/// not notice if a cache is destroyed during the search.
static CACHE_LIST: RwLock<()> = RwLock::new(());

/// Runs a function that uses the user's default credentials, which the library seeks in all caches.
pub fn with_default_credentials<T>(run: impl FnOnce() -> T) -> T {
    let _searching = CACHE_LIST.read();
    run()
}

/// Returns an unused name for an in-memory ticket cache or keytab.
pub fn unique_memory_name() -> String {
    static COUNT: AtomicU64 = AtomicU64::new(0);
    format!("MEMORY:hadoop-{}", COUNT.fetch_add(1, Relaxed))
}

/// A ticket cache that is destroyed when dropped. It must outlive all credentials that use it.
#[derive(Debug)]
pub struct MemoryCache(String);

impl MemoryCache {
    /// Creates a cache without tickets.
    pub fn empty() -> Self {
        Self(unique_memory_name())
    }

    /// Returns the name, `MEMORY:...`.
    pub fn name(&self) -> &str {
        &self.0
    }
}

impl Drop for MemoryCache {
    fn drop(&mut self) {
        static DESTROYING: Mutex<()> = Mutex::new(());
        let _one_at_a_time = DESTROYING.lock();
        // A search may wait for the KDC. Leaking a few kilobytes is better than blocking.
        let Some(_exclusive) = CACHE_LIST.try_write() else { return };
        if let Ok(name) = CString::new(self.name()) {
            destroy(&name);
        }
    }
}

type Handle = *mut c_void;
type InitContext = unsafe extern "C" fn(*mut Handle) -> i32;
type FreeContext = unsafe extern "C" fn(Handle);
type ResolveCache = unsafe extern "C" fn(Handle, *const c_char, *mut Handle) -> i32;
type DestroyCache = unsafe extern "C" fn(Handle, Handle) -> i32;

static LIBKRB5: LazyLock<Option<Library>> = LazyLock::new(|| {
    // SAFETY: loading runs only the library's initializers, as in any program that links it.
    unsafe { Library::new("libkrb5.so.3") }.ok()
});

fn destroy(name: &CStr) -> Option<()> {
    let library = LIBKRB5.as_ref()?;
    // SAFETY: the type matches the declaration in krb5.h.
    let init_context = unsafe { library.get::<InitContext>(b"krb5_init_context") }.ok()?;
    // SAFETY: the type matches the declaration in krb5.h.
    let free_context = unsafe { library.get::<FreeContext>(b"krb5_free_context") }.ok()?;
    // SAFETY: the type matches the declaration in krb5.h.
    let resolve_cache = unsafe { library.get::<ResolveCache>(b"krb5_cc_resolve") }.ok()?;
    // SAFETY: the type matches the declaration in krb5.h.
    let destroy_cache = unsafe { library.get::<DestroyCache>(b"krb5_cc_destroy") }.ok()?;
    let (mut context, mut cache) = (ptr::null_mut(), ptr::null_mut());
    // SAFETY: the pointer is to a live value.
    if unsafe { init_context(&mut context) } != 0 {
        return None;
    }
    // SAFETY: the context is valid, and both pointers are to live values.
    if unsafe { resolve_cache(context, name.as_ptr(), &mut cache) } == 0 {
        // SAFETY: both handles are valid, and no credentials use the cache any longer.
        unsafe { destroy_cache(context, cache) };
    }
    // SAFETY: the context is valid, and is not used again.
    unsafe { free_context(context) };
    Some(())
}
