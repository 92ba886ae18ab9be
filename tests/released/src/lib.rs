//! Uses what the first release offers to other crates: it compiles as long as nothing of that is
//! gone. A change that renames an item leaves an alias; nothing here is edited for it.

#![allow(deprecated, dead_code, unused_imports, clippy::all)]

/// Names methods without calling them.
macro_rules! methods {
    ($type:ident: $($method:ident),+) => {
        const _: fn() = || { $(_ = $type::$method;)+ };
    };
}

/// Matches all variants of an enum: one more would break a program that does so.
macro_rules! variants {
    ($type:ident: $($variant:ident),+ $(,)?) => {
        const _: fn($type) = |value| match value { $($type::$variant { .. } => {})+ };
    };
}

mod client;
mod failover;
mod ipc;
mod journalnode;
