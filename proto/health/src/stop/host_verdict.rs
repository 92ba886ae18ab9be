//! The result of both `ok-to-stop` commands, as text and as JSON.

use std::time::Duration;

use hadoop_process::tools::terminal::line;
use itertools::Itertools;
use serde::Serialize;

/// Hadoop's JournalNodes cache their metrics for 10 s by default, so some seem to lag after each
/// roll. The evidence of that roll must outlast this time.
const APPARENT_LAG_TIMEOUT: Duration = Duration::from_secs(30);

/// The result for one role of the host.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct RoleVerdict {
    /// `journalnode`, `zookeeper`, `namenode` or `datanode`.
    pub role: &'static str,
    /// The nameservice, unless the role serves all nameservices.
    pub nameservice: Option<String>,
    /// Whether the cluster survives the loss of the role.
    pub ok_to_stop: bool,
    /// Whether the host is refused only because something could not be checked.
    pub unknown: bool,
    /// Whether a client's write would settle the result.
    pub needs_write: bool,
    /// What the cluster would keep without the host.
    pub summary: String,
    /// The other servers that do not count, and any other obstacle or warning.
    pub problems: Vec<String>,
    /// The command that removes the obstacle, if the NameNode is active and a standby is ready.
    pub failover: Option<String>,
    /// What the result does not cover.
    pub not_checked: Vec<String>,
}

impl RoleVerdict {
    /// Whether waiting is useless, because the role can be stopped or needs only a failover.
    pub(super) fn is_settled(&self) -> bool {
        self.ok_to_stop || self.failover.is_some()
    }
}

/// The result for one journal, with the counts that a [`RoleVerdict`] has only as text.
#[derive(Clone, Debug, Serialize)]
pub struct JournalVerdict {
    pub(super) nameservice: Option<String>,
    pub(super) journal: String,
    /// The address of the node to be stopped.
    pub(super) node: String,
    pub(super) ok_to_stop: bool,
    pub(super) unknown: bool,
    pub(super) needs_write: bool,
    /// The number of nodes on other hosts that count towards the majority.
    pub(super) remaining: usize,
    pub(super) needed: usize,
    #[serde(skip)]
    pub(super) size: usize,
    pub(super) problems: Vec<String>,
    /// The reason why the writer's connections were not tested.
    pub(super) not_checked: Option<&'static str>,
}

impl JournalVerdict {
    fn role(&self) -> RoleVerdict {
        let Self { journal, remaining, size, needed, .. } = self;
        let untested = self.not_checked.map(|why| {
            format!(
                "whether the active NameNode can write to the other JournalNodes, because {why}"
            )
        });
        RoleVerdict {
            role: "journalnode",
            nameservice: self.nameservice.clone(),
            ok_to_stop: self.ok_to_stop,
            unknown: self.unknown,
            needs_write: self.needs_write,
            summary: format!(
                "Journal {journal} would keep {remaining} of {size} JournalNodes, and needs {needed}."
            ),
            problems: self.problems.clone(),
            failover: None,
            not_checked: Vec::from_iter(untested),
        }
    }
}

/// The result for all roles of a host that a command covers. This is also the format of `--json`.
#[derive(Debug, Serialize)]
pub struct HostVerdict {
    pub(super) ok_to_stop: bool,
    pub(super) roles: Vec<RoleVerdict>,
    journals: Vec<JournalVerdict>,
    not_checked: Vec<String>,
}

impl HostVerdict {
    /// `skipped` describes the checks that apply to no known role. Returns `None` if the host has
    /// no role, because approving its stop would hide a misspelled name.
    pub fn new(
        journals: Vec<JournalVerdict>,
        other_roles: Vec<RoleVerdict>,
        skipped: Vec<String>,
    ) -> Option<Self> {
        let roles: Vec<_> = journals.iter().map(JournalVerdict::role).chain(other_roles).collect();
        let checks = roles.iter().flat_map(|role| role.not_checked.clone()).unique();
        let not_checked = checks.chain(skipped).collect();
        let ok_to_stop = roles.iter().all(|role| role.ok_to_stop);
        (!roles.is_empty()).then_some(Self { ok_to_stop, roles, journals, not_checked })
    }

    /// Whether a journal waits for more than new edits.
    pub(super) fn has_blocked_journal(&self) -> bool {
        let mut journals = self.roles[..self.journals.len()].iter();
        journals.any(|role| !role.is_settled() && !role.unknown && !role.needs_write)
    }

    /// Whether the next approval must rest on new edits, because the command waits for something
    /// else. `blocked_for` is the time for which [`Self::has_blocked_journal`] has held. Each journal
    /// of a federation keeps its evidence while another journal only waits for its roll.
    pub(super) fn outdates_evidence(&self, blocked_for: Duration) -> bool {
        let mut others = self.roles[self.journals.len()..].iter();
        blocked_for > APPARENT_LAG_TIMEOUT
            || others.any(|role| !role.is_settled() && !role.needs_write)
    }

    pub(super) fn to_text(&self, host: &str) -> String {
        let answer = if self.ok_to_stop { "can be stopped" } else { "must NOT be stopped" };
        let mut text = line(format_args!("{host} {answer}."));
        for role in &self.roles {
            let mark = match role {
                RoleVerdict { ok_to_stop: true, .. } => "ok:     ",
                RoleVerdict { unknown: true, .. } => "UNKNOWN:",
                _ => "BLOCKED:",
            };
            text += &line(format_args!("  {mark} {}", role.summary));
            text.extend(role.problems.iter().map(|it| line(format_args!("           {it}"))));
            text.extend(
                role.failover.iter().map(|it| line(format_args!("           First run: {it}"))),
            );
        }
        text.extend(self.not_checked.iter().map(|it| line(format_args!("  Not checked: {it}."))));
        text
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn evidence_outlasts_an_idle_or_briefly_blocked_journal_but_no_other_obstacle() {
        let journal = |ok_to_stop, unknown| JournalVerdict {
            nameservice: None,
            journal: "j".to_owned(),
            node: "n1:8485".to_owned(),
            ok_to_stop,
            unknown,
            needs_write: false,
            remaining: 2,
            needed: 2,
            size: 3,
            problems: Vec::new(),
            not_checked: None,
        };
        let verdict = |second, others| {
            HostVerdict::new(vec![journal(true, false), second], others, Vec::new()).unwrap()
        };
        let idle = verdict(journal(false, true), Vec::new());
        assert!(!idle.has_blocked_journal() && !idle.outdates_evidence(Duration::ZERO));
        let blocked = verdict(journal(false, false), Vec::new());
        assert!(blocked.has_blocked_journal());
        assert!(!blocked.outdates_evidence(Duration::from_secs(10)));
        assert!(blocked.outdates_evidence(Duration::from_secs(60)));
        let unknown = RoleVerdict { unknown: true, ..RoleVerdict::default() };
        assert!(verdict(journal(false, true), vec![unknown]).outdates_evidence(Duration::ZERO));
    }
}
