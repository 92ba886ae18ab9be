//! The HTTP server: segments for NameNodes and peers (`/getJournal`), and pages for operators and
//! monitoring. Paths, status codes, texts and names match Hadoop's JournalNode.

mod activity;
mod authentication;
mod conf_page;
mod diagnostics;
mod get_journal;
mod jmx;
mod journal_metrics;
mod page;
mod prometheus;
mod readiness;
mod requestors;
mod router;
mod server;
pub(crate) mod site;
mod transfer_limits;
mod ui;

pub use authentication::{
    Accepted, Filter, FilterOptions, Kdc, Kind, KnownCallers, Negotiator, Spnego,
};
pub use requestors::Requestors;
pub use server::{HttpListener, HttpServer};
pub use site::{Access, HttpOptions, Site};
