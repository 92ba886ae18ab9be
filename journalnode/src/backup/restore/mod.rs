//! The procedures of `journalnode restore`, which recover deleted files or the whole namespace.

pub(crate) mod console;
pub(crate) mod deleted;
pub(crate) mod finish;
pub(crate) mod in_place;
pub(crate) mod join;
pub(crate) mod local_namenode;
pub(crate) mod point;
pub(crate) mod rehearsal;
mod shared_journal;
pub(crate) mod site;
pub(crate) mod statement;
mod time_input;
