//! Keeps the manual's reference pages consistent with the code. The tests of both daemons call
//! these functions, because only those tests can reach the daemons' private items.

pub mod defaults;
pub mod metrics;
