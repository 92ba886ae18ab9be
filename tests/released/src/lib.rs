//! Uses what the releases offer to other crates, so this crate stops compiling if a change breaks
//! one of those uses. Do not edit it to make a change compile: keep the old item instead.
//!
//! `scripts/semver` finds most breaks by itself. It does not compare the types of parameters and
//! fields, and it does not follow re-exports from one crate into another. This crate does both.

#![allow(deprecated, dead_code, elided_lifetimes_in_paths, unused_imports, clippy::all)]

/// Names methods without calling them.
macro_rules! methods {
    ($type:ident: $($method:ident),+) => {
        const _: fn() = || { $(_ = $type::$method;)+ };
    };
}

/// Matches all variants of an enum, because a new variant would break a program that does so. If
/// the list ends with `..`, the enum is not exhaustive.
macro_rules! variants {
    ($type:ident: $($variant:ident,)+ ..) => {
        const _: fn($type) = |value| match value { $($type::$variant { .. } => {})+ _ => {} };
    };
    ($type:ident $(<$argument:ty>)?: $($variant:ident),+ $(,)?) => {
        const _: fn($type $(<$argument>)?) = |value| match value {
            $($type::$variant { .. } => {})+
        };
    };
}

/// Stands for a value of any type in code that is compiled but never run.
fn any<T>() -> T {
    unreachable!("this crate is only compiled")
}

/// Calls each function with these parameter types, and expects this result type. A generic function
/// is instead called from a wrapper with the same bounds, and a trait is implemented by a struct.
macro_rules! signatures {
    ($($($name:ident)::+($($parameter:ty),* $(,)?) $(.$await:tt)? -> $result:ty;)+) => {
        const _: fn() = || {$(
            _ = async {
                let _: $result = $($name)::+($(crate::any::<$parameter>()),*) $(.$await)?;
            };
        )+};
    };
}

/// Builds a struct or a variant from exactly these fields. If the list ends with `..`, the struct
/// has private fields too, and the listed fields are only read.
macro_rules! fields {
    ($name:ident { $($field:ident: $type:ty,)+ .. }) => {
        const _: fn($name) = |value| { $(let _: &$type = &value.$field;)+ };
    };
    ($($name:ident)::+ { $($field:tt: $type:ty),+ $(,)? }) => {
        const _: fn() = || _ = $($name)::+ { $($field: crate::any::<$type>()),+ };
    };
    ($name:ident<$argument:ty>::$variant:ident { $($field:tt: $type:ty),+ $(,)? }) => {
        const _: fn() -> $name<$argument> =
            || $name::$variant { $($field: crate::any::<$type>()),+ };
    };
}

/// Expects a constant of this type.
macro_rules! constant {
    ($($name:ident)::+: $type:ty) => {
        const _: fn() = || {
            let _: $type = $($name)::+;
        };
    };
}

/// Expects a type alias for this type.
macro_rules! alias {
    ($name:ty = $type:ty) => {
        const _: fn(&$name) -> &$type = |value| value;
    };
}

mod client;
mod cluster;
mod common;
mod failover;
mod ipc;
mod journalnode;
