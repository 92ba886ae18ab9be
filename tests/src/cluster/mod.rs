//! Real clusters.

mod loopback;
mod namespaces;

pub use loopback::*;
pub use namespaces::*;
