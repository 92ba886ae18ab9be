//! The items of `hadoop-ipc`.

mod old_names;
