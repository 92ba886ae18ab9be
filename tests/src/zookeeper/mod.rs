//! Real ZooKeeper, 3.8.4 by default: one server, or three voters and an observer.

mod ensemble;
mod security;
mod server;

pub use ensemble::{ZooKeeperEnsemble, start_proxy};
pub use security::{Authority, Logins};
pub(crate) use server::mode;
pub use server::{Chroot, TICK, ZooKeeperServer, four_letter_word};
