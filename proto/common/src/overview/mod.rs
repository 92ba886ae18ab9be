//! The state of a nameservice at one moment: NameNodes, JournalNodes, ZooKeeper, the last
//! failovers, and a verdict on how many more failures the service survives and what to do next.
//!
//! Daemons collect an [`Overview`] and serve it with [`Response::page`] and [`Response::data`]. Tools
//! print its verdicts, and alerts use their levels, so all of them show the same sentence. Nothing
//! here does I/O.

pub(crate) mod model;
mod reports;
mod responses;

#[cfg(test)]
mod tests;

use crate::cluster::{rules, sources, text, verdict};

pub use model::{
    Archive, Election, Failover, FencingTest, Hours, Journal, JournalNode, JournalNodeHours,
    JournalNodeState, Lock, NameNode, NameNodeState, Nameservice, OngoingFailover, Outcome,
    Overview, Pause, Phases, SilentSource, ZooKeeper, ZooKeeperServer,
};
pub use reports::{ArchiveReport, ControllerReport, JournalReport};
pub use responses::{Response, SharedOverview};
pub use sources::{Sources, without_code};
pub use text::Text;
pub use verdict::{Level, Margin, Margins, Step, Verdict};

impl Overview {
    /// Gives each nameservice its verdict, in place of any that it has.
    #[must_use]
    pub fn judge(mut self) -> Self {
        let verdicts: Vec<_> =
            self.nameservices.iter().map(|nameservice| rules::judge(&self, nameservice)).collect();
        for (nameservice, verdict) in self.nameservices.iter_mut().zip(verdicts) {
            nameservice.verdict = Some(verdict);
        }
        self
    }

    /// The verdicts and what to do, for a terminal. A nameservice that was not judged is left out.
    pub fn to_text(&self) -> String {
        let judged = self.nameservices.iter().filter_map(|nameservice| {
            Some(format!("{}: {}", nameservice.nameservice, nameservice.verdict.as_ref()?))
        });
        judged.collect()
    }
}
