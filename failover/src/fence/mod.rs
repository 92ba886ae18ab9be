//! Fencing of an old active NameNode.
//!
//! [`Fencer`] runs the methods of `dfs.ha.fencing.methods` in order, until one of them proves that
//! the NameNode is down. Without that proof, the NameNode does not count as fenced.
//!
//! # How `sshfence` verifies its result
//!
//! Like Hadoop, `sshfence` logs in and runs `fuser -v -k -n tcp PORT`. Whatever `fuser` returns,
//! fencing succeeds only if a probe on the target then finds the port free, or if the kernel is
//! still tearing down the killed process. A probe is trusted only if it also reports the port of
//! the sshd that serves this connection as in use. For the first two probes, an established
//! connection is enough, because a login that is kept open can outlive sshd's listener.
//!
//! | order | probe | reports "in use" | reports "free" |
//! |---|---|---|---|
//! | 1 | `ss -ltn` | the port is listed | the port is not listed, but sshd's port is |
//! | 2 | `/proc/net/tcp`, `tcp6` | as above | as above |
//! | 3 | bash's `/dev/tcp` | any address accepts | all addresses refuse, but sshd's port accepts |
//! | 4 | `nc -vz` | as above | as above |
//!
//! | `fuser` status | state of the port afterwards | outcome |
//! |---|---|---|
//! | 0: processes killed | free within ten seconds | fenced |
//! | 0 | in use, but `/proc` shows that the killed processes are still exiting | fenced |
//! | 0 | otherwise in use, or no probe works | not fenced (Hadoop: fenced) |
//! | 1: no process, or no permission | free | fenced |
//! | 1 or 127 | in use, but only by exiting threads of a process whose main thread has exited | fenced (Hadoop: not) |
//! | 1 | otherwise in use | not fenced; the reason names the user without permission |
//! | 1 | no probe works: no tool, a name that does not resolve | not fenced (Hadoop: fenced) |
//! | 127: no `fuser` | in use, owner known to `ss -ltnp` or `lsof`, killed, then free | fenced (Hadoop: not) |
//! | 127 | free | fenced (Hadoop: not) |
//! | 127 | anything else | not fenced |
//! | another status, a signal, a lost connection, the deadline | | not fenced |
//!
//! As in Hadoop, only the service port is checked. A NameNode that hangs after closing that port
//! counts as fenced.
//!
//! # A login that allows only Hadoop's commands
//!
//! If the login does not run the script above, `sshfence` sends exactly the commands of Hadoop's
//! `SshFenceByTcpPort`: `fuser`, and then `nc -z HOST PORT`. A forced command may reject a request
//! with any exit status, so an exit status alone proves nothing.
//!
//! | `fuser` | `nc` | connection from this host | outcome |
//! |---|---|---|---|
//! | 0, and prints PIDs | not run | not tried | fenced |
//! | 0 without PIDs | not run | refused within ten seconds | fenced |
//! | 0 without PIDs | not run | accepted, or no response | not fenced (Hadoop: fenced) |
//! | 1 | 1 | refused | fenced |
//! | 1 | 1 | accepted, or no response | not fenced (Hadoop: fenced) |
//! | 1 | another status | not tried | not fenced (Hadoop: fenced, unless the status is 0) |
//!
//! # When a command may run
//!
//! A `ForceCommand` in `sshd_config` replaces every command, may kill the NameNode, and is invisible
//! to a client. So no command runs on the target until fencing has begun, or an operator requests
//! [`CheckDepth::Commands`]. A login and a ping run nothing.

mod fencer;
mod methods;
mod process;
mod report;
pub(crate) mod sequence;
mod shell;
mod shell_check;
mod ssh;

pub use fencer::{Fencer, PreparedLogin};
pub use report::{
    CheckDepth, CheckResult, CheckState, FenceReport, FenceTarget, MethodAttempt, MethodKind,
    Outcome,
};
pub(crate) use ssh::{OPTIONAL_TOOL, SKIPPED_COMMANDS, is_plain_host};
