//! Models of the directory tree, with which the restorer follows paths through the edit log.

mod image;
mod index;
mod map;

pub(super) use self::index::{NameFilter, PathIndex};
pub(crate) use self::map::PathMap;
