//! Tests the whole daemon from a client's point of view, over real sockets: one call of each
//! method, authorization, HTTPS, and behaviour that only the whole daemon has. The decision logic
//! is tested in `src/engine`, and the files in `directory`.

mod calls;
mod doors;
mod https;
mod recovery;

use crate::support::{self, served};
