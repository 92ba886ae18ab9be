//! The rules that judge a cluster.

pub(crate) mod rules;
pub(crate) mod sources;
pub(crate) mod text;
pub(crate) mod verdict;
