//! The items of `hadoop-common`, with the types of their parameters and fields.

mod conf;
mod host;
mod overview;
mod security;
