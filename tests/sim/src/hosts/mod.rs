//! Programs on the hosts of the simulated network: real servers and real clients.

mod clients;
mod node;
mod untestable;
mod writer;

use std::cell::Cell;
use std::fmt;
use std::net::{IpAddr, Ipv4Addr};
use std::rc::Rc;
use std::time::{Duration, SystemTime};

use tokio::time::{advance, sleep};

pub(crate) use clients::{
    HTTP_PORT, JOURNAL, NODES, ROOT, RPC_PORT, format, journal, namespace, tail, targets,
};
pub(crate) use node::{EDITS, Node};
pub(crate) use writer::{WriterHost, write_on};

/// A host of the simulated network. It is identified by its address, without DNS.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Host {
    /// A JournalNode, by number.
    Node(usize),
    /// A NameNode that wants to be the writer, by number.
    Writer(usize),
    /// A standby that reads.
    Reader,
    /// A client that formats the journal and then exits.
    Operator,
    /// The writer that starts after all faults are healed.
    LastWriter,
}

impl Host {
    pub(crate) fn address(self) -> IpAddr {
        let last = match self {
            Self::Node(index) => 1 + index as u8,
            Self::Writer(index) => 101 + index as u8,
            Self::Reader => 201,
            Self::Operator => 202,
            Self::LastWriter => 203,
        };
        Ipv4Addr::new(192, 168, 0, last).into()
    }
}

impl fmt::Display for Host {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Node(index) => write!(f, "jn{}", index + 1),
            Self::Writer(index) => write!(f, "nn{}", index + 1),
            Self::Reader => f.write_str("reader"),
            Self::Operator => f.write_str("operator"),
            Self::LastWriter => f.write_str("last"),
        }
    }
}

/// The interval at which a host checks whether its clock is to jump.
const POLL_INTERVAL: Duration = Duration::from_millis(20);

thread_local! {
    /// How far ahead the wall clocks of all hosts simulated by this thread are.
    static WALL_CLOCK_JUMP: Cell<Duration> = const { Cell::new(Duration::ZERO) };
}

/// The monotonic clock of one host. A jump simulates that the host was suspended.
#[derive(Clone, Debug, Default)]
pub(crate) struct Clock(Rc<Cell<Option<Duration>>>);

impl Clock {
    /// Advances the host's clock by this much at once.
    pub(crate) fn jump(&self, by: Duration) {
        self.0.set(Some(by));
    }

    /// Applies the requested jumps to the clock of the host that runs this.
    pub(crate) async fn follow(&self) {
        loop {
            sleep(POLL_INTERVAL).await;
            if let Some(by) = self.0.take() {
                advance(by).await;
            }
        }
    }
}

/// Sets how far the wall clocks of this thread's simulation are ahead.
pub(crate) fn set_wall_clock_jump(ahead: Duration) {
    WALL_CLOCK_JUMP.set(ahead);
}

/// The current time.
fn wall_clock() -> SystemTime {
    let since_epoch = turmoil::since_epoch().unwrap_or_default();
    SystemTime::UNIX_EPOCH + since_epoch + WALL_CLOCK_JUMP.get()
}
