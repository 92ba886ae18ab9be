//! The list of web pages that need no authentication. Hadoop's daemons read the same list.

/// Returns the whitelist entry that opens `path`, or `None` if Hadoop would reject the entry.
pub fn whitelist_entry_for(path: &str) -> Option<&str> {
    match path {
        "/overview.json" => Some("/overview"),
        _ => is_accepted_by_hadoop(path).then_some(path),
    }
}

/// Whether one of the entries opens `path`. An entry that Hadoop rejects still opens its own path.
pub fn is_whitelisted(entries: &[String], path: &str) -> bool {
    entries.iter().any(|entry| entry == path || whitelist_entry_for(path) == Some(entry))
}

/// Whether Hadoop's `KerberosAuthenticationHandler` starts with this entry.
pub fn is_accepted_by_hadoop(entry: &str) -> bool {
    let name = entry.strip_prefix('/').unwrap_or_default();
    !name.is_empty() && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'_')
}
