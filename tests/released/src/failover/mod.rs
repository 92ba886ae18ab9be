//! The items of `failover`.

mod old_names;
