//! The items of `rpc` in `journalnode`.

use std::net::SocketAddr;
use std::sync::Arc;

use journalnode::http::{HttpListener, KnownCallers};
use journalnode::node::JournalNode;
use journalnode::rpc::{HttpAddress, InterQJournalProtocol, QJournalProtocol};

fields!(HttpAddress { port: u16, url: String });
signatures! {
    HttpAddress::http(SocketAddr) -> HttpAddress;
    HttpAddress::of(&HttpListener) -> HttpAddress;
    InterQJournalProtocol::new(Arc<JournalNode>, HttpAddress) -> InterQJournalProtocol;
    QJournalProtocol::telling(QJournalProtocol, Option<Arc<KnownCallers>>) -> QJournalProtocol;
    QJournalProtocol::new(Arc<JournalNode>, HttpAddress) -> QJournalProtocol;
    QJournalProtocol::with_known_callers(QJournalProtocol, Option<Arc<KnownCallers>>)
        -> QJournalProtocol;
}
