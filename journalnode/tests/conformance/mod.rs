//! What a client sees of the whole daemon, over real sockets: one call of each method, who may call,
//! HTTPS, and the behaviours that no smaller part has. The decisions are tested in `src/engine`, the
//! files in `directory`.

mod calls;
mod doors;
mod https;
mod recovery;

use crate::support::{self, served};
