//! The cluster overview: the format of `/overview.json`, and the page that displays it. The
//! overview states how many more failures each nameservice can tolerate, and recommends repair
//! steps. This module does no I/O.

mod model;
mod responses;
#[cfg(feature = "testing")]
mod samples;
mod to_overview;

#[cfg(test)]
mod tests;

pub use model::{Journal, NameNode, Nameservice, Overview, ZooKeeper, ZooKeeperServer};
pub use responses::Response;
