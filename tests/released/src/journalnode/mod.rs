//! The items of `journalnode`.

mod old_names;
