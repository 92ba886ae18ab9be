//! The effects on a real directory.

mod append;
mod disk_failures;
mod fixture;
mod lock;
mod page_cache;
mod preallocation;
mod segments;
mod upgrade;
