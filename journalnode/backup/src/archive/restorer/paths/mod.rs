//! Models of the directory tree, with which the restorer follows paths through the edit log.

mod image;
mod index;
mod map;

pub(crate) use self::image::Inode;
pub(super) use self::index::NameFilter;
pub(crate) use self::index::PathIndex;
pub(crate) use self::map::PathMap;
