//! Lists the segments of each kind of source.

use std::path::PathBuf;

use anyhow::{Error, Result};
use hadoop_conf::Configuration;
use hadoop_conf::keys::JOURNALNODE_KERBEROS_PRINCIPAL;
use hadoop_ipc::client::Identity;
use hadoop_ipc::kerberos::Login;
use hadoop_security::{Authentication, SecurityError};
use journalnode_client::quorums::Quorum;
use journalnode_log::types::TxId;

use super::files::{self, Copies};
use super::node_copies::Servers;
use crate::archive::{
    DamagedEdits, Generation, JournalSource, Piece, SegmentCopy, Store, Timeline,
    download_credentials, is_damage,
};
use crate::restore::site::Site;

/// A place from which edits can be read.
pub struct Source(pub(super) Kind);

pub(super) enum Kind {
    Journal(JournalSource, Servers),
    Archive {
        timeline: Box<Timeline>,
        /// The number and the last upload of each earlier timeline, unless a timeline was chosen.
        unsearched: Vec<(u64, u64)>,
    },
    Files(Vec<PathBuf>),
}

/// Transactions that are stored together: a segment, or a part of a segment in an archive.
pub(super) struct Span {
    pub(super) first: TxId,
    /// `None` if the end is unknown.
    pub(super) last: Option<TxId>,
    /// The highest transaction that may be taken from the span.
    pub(super) limit: TxId,
    pub(super) location: Location,
}

pub(super) enum Location {
    Files(Copies),
    Object(Piece),
    /// The copies of a finalized segment, any of which is enough.
    Nodes(Vec<SegmentCopy>),
    /// The web servers of the JournalNodes, of which a majority must agree.
    Majority(Vec<String>),
}

/// The spans of a source, the oldest first.
pub(super) struct Listing {
    pub(super) spans: Vec<Span>,
    /// The last transaction that the JournalNodes may have committed.
    pub(super) end: Option<TxId>,
}

impl Span {
    fn new(first: TxId, last: Option<TxId>, location: Location) -> Self {
        Self { first, last, limit: last.unwrap_or(TxId::MAX), location }
    }

    /// Returns the first transaction of the span's segment, if that is known.
    pub(super) fn segment(&self) -> Option<TxId> {
        self.piece().is_none_or(|piece| piece.is_finished).then_some(self.first)
    }

    /// Returns the time at which the span was archived.
    pub(super) fn written_ms(&self) -> Option<u64> {
        self.piece().map(|piece| piece.written_ms)
    }

    /// Returns the span's object in an archive.
    pub(super) fn piece(&self) -> Option<&Piece> {
        if let Location::Object(piece) = &self.location { Some(piece) } else { None }
    }
}

impl Source {
    /// Reads from a majority of JournalNodes of either kind, with the tickets of this process's user.
    pub fn journal(Quorum { uri, nameservice }: &Quorum, conf: &Configuration) -> Result<Self> {
        let is_secure = Authentication::from_configuration(conf)?.is_secure();
        let login = is_secure.then(Login::from_ticket_cache).transpose();
        let login = login.map_err(SecurityError::from)?;
        let credentials = download_credentials(conf, login.as_ref());
        let identity = Identity::of(conf, login, JOURNALNODE_KERBEROS_PRINCIPAL)?;
        let journal = JournalSource::of(uri, nameservice.as_deref(), &identity, &credentials);
        Ok(Self(Kind::Journal(journal.with_keep_alive(&credentials), Servers::default())))
    }

    /// Reads from the archive at `place`. The other arguments choose a history as in `restore`. By
    /// default, the newest timeline is read.
    pub async fn archive(
        place: &str,
        conf: Result<Configuration>,
        journal: Option<String>,
        namespace: Option<&str>,
        timeline: Option<u64>,
    ) -> Result<Self> {
        let site = Site::new(conf, journal, &[]);
        let restorer = site.namespace(&Store::open(place)?, namespace, timeline).await?;
        let (timeline, earlier) = restorer.into_newest()?;
        let last_upload = |one: &Timeline| Some((one.number, one.catalog.newest()?.written_ms));
        let unsearched = earlier.iter().filter_map(last_upload).collect();
        Ok(Self(Kind::Archive { timeline: Box::new(timeline), unsearched }))
    }

    /// Reads from edits files, and from the directories of NameNodes or journals.
    pub fn files(paths: Vec<PathBuf>) -> Self {
        Self(Kind::Files(paths))
    }

    pub(super) fn is_journal(&self) -> bool {
        matches!(self.0, Kind::Journal(..))
    }

    /// Returns the number and the last upload of each earlier timeline that is not read.
    pub(super) fn unsearched_timelines(&self) -> &[(u64, u64)] {
        if let Kind::Archive { unsearched, .. } = &self.0 { unsearched } else { &[] }
    }

    /// Returns a value that changes before any committed edit can be replaced. `known` is the value
    /// that was last returned.
    pub(super) async fn epoch(&self, known: Option<u64>) -> Result<u64> {
        match (&self.0, known) {
            (Kind::Journal(journal, _), Some(known)) => journal.epoch_expecting(known).await,
            (Kind::Journal(journal, _), None) => journal.epoch().await,
            (Kind::Archive { .. } | Kind::Files(_), _) => Ok(0),
        }
    }

    pub(super) async fn generation(&self, epoch: u64) -> Option<Generation> {
        match &self.0 {
            Kind::Journal(..) => Some(Generation::of_epoch(epoch)),
            Kind::Archive { timeline, .. } => {
                timeline.namespace(timeline.newest_image().ok()?).await.ok()?.generation
            }
            Kind::Files(_) => None,
        }
    }

    /// Lists at least the spans from `since` on. `open` is the segment that was last read. If it is
    /// given, the JournalNodes need not list their in-progress segments, which is expensive.
    pub(super) async fn list(&self, since: TxId, open: Option<TxId>) -> Result<Listing> {
        let spans = match &self.0 {
            Kind::Journal(journal, _) => return list_journal(journal, since, open).await,
            Kind::Archive { timeline, .. } => {
                let span =
                    |it: &Piece| Span::new(it.first, Some(it.last), Location::Object(it.clone()));
                timeline.catalog.current().map(span).collect()
            }
            Kind::Files(paths) => {
                let span = |copies: Copies| Span {
                    first: copies.first,
                    last: copies.last(),
                    limit: copies.last().unwrap_or(copies.limit),
                    location: Location::Files(copies),
                };
                files::list(paths).await?.into_iter().map(span).collect()
            }
        };
        Ok(Listing { spans, end: None })
    }

    /// Whether the error is due to the stored bytes, so that another attempt would fail too.
    pub(super) fn is_damage(&self, error: &Error) -> bool {
        match self.0 {
            Kind::Archive { .. } => is_damage(error),
            Kind::Journal(..) | Kind::Files(_) => error.is::<DamagedEdits>(),
        }
    }
}

async fn list_journal(journal: &JournalSource, since: TxId, open: Option<TxId>) -> Result<Listing> {
    let listing = journal.list(since, open.is_none()).await?;
    let open = match (open, listing.segments().next_back()) {
        (None, newest) => newest.filter(|it| it.last.is_none()).map(|it| it.first),
        (Some(_), Some(newest)) => newest.last.map(TxId::next),
        (open, None) => open,
    };
    let finalized = listing.segments().filter(|segment| segment.last.is_some());
    let finalized = finalized.map(|it| Span::new(it.first, it.last, Location::Nodes(it.copies)));
    let open = open.map(|it| Span::new(it, None, Location::Majority(listing.servers.clone())));
    Ok(Listing { spans: finalized.chain(open).collect(), end: listing.end })
}
