use futures_util::future::join_all;
use hadoop_conf::Configuration;

use crate::fence::{
    CheckDepth, CheckResult, CheckState, FenceTarget, Fencer, MethodKind, OPTIONAL_TOOL,
    SKIPPED_COMMANDS,
};
use crate::settings::{NameNodeSettings, NameserviceSettings};
use crate::types::NameNodeId;

/// The fencing checks for one NameNode, from this host.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct TargetCheck {
    /// The NameNode that would be fenced.
    pub(crate) id: NameNodeId,
    /// The check results in order, or the reason why no fencing method is available.
    pub(crate) rows: Result<Vec<CheckResult>, String>,
}

impl TargetCheck {
    /// Whether at least one fencing method has no failed check. `shell(true)` counts only if it is
    /// the first method, because it stops no NameNode.
    pub(crate) fn works(&self) -> bool {
        self.working_method().is_some()
    }

    /// Returns the first method without a failed check.
    pub(crate) fn working_method(&self) -> Option<&str> {
        self.first_method_without(|row| row.state == CheckState::Bad)
    }

    /// Returns the first method for which every check of the requested depth has passed.
    pub(crate) fn verified_method(&self) -> Option<&str> {
        self.first_method_without(is_unverified)
    }

    /// Whether the verified method is a shell command, which a check never runs.
    pub(crate) fn depends_on_script(&self) -> bool {
        let mut rows = self.rows.iter().flatten();
        let row = self.verified_method().and_then(|method| rows.find(|row| row.method == method));
        row.is_some_and(|row| matches!(row.kind, Some(MethodKind::Script | MethodKind::True)))
    }

    /// Returns the result which says that only the login of the verified method was tested.
    pub(crate) fn skipped_commands(&self) -> Option<&CheckResult> {
        let method = self.verified_method()?;
        let mut rows = self.rows.iter().flatten();
        rows.find(|row| row.method == method && row.subject == SKIPPED_COMMANDS)
    }

    /// Returns the check that could not be run, if no method is known to work or to fail.
    pub(crate) fn open_question(&self) -> Option<&CheckResult> {
        let method = self.working_method().filter(|_| self.verified_method().is_none())?;
        self.rows.iter().flatten().find(|row| row.method == method && is_unverified(row))
    }

    /// Returns a warning if all methods before a `shell(true)` are broken.
    pub(crate) fn false_success(&self) -> Option<String> {
        let index = self.first_true_row().filter(|_| !self.works())?;
        let method = &self.rows.as_ref().ok()?[index].method;
        // The Ansible role matches this text.
        Some(format!("{method} would report success without stopping the NameNode"))
    }

    /// Appends the warning of [`Self::false_success`], if any, to the description of a fault.
    pub(crate) fn with_consequence(&self, fault: String) -> String {
        match self.false_success() {
            Some(warning) => format!("{fault}; {warning}"),
            None => fault,
        }
    }

    /// Returns the index of the first row of a `shell(true)` that can run. No later method runs.
    fn first_true_row(&self) -> Option<usize> {
        let rows = self.rows.as_ref().ok()?;
        let is_broken = |method: &str| {
            rows.iter().any(|row| row.method == method && row.state == CheckState::Bad)
        };
        rows.iter().position(|row| row.kind == Some(MethodKind::True) && !is_broken(&row.method))
    }

    fn first_method_without(&self, has_fault: fn(&CheckResult) -> bool) -> Option<&str> {
        let rows = self.rows.as_ref().ok()?;
        let rows = &rows[..self.first_true_row().filter(|index| *index > 0).unwrap_or(rows.len())];
        let is_good = |method: &str| !rows.iter().any(|row| row.method == method && has_fault(row));
        rows.iter().map(|row| row.method.as_str()).find(|method| is_good(method))
    }
}

fn is_unverified(row: &CheckResult) -> bool {
    row.state != CheckState::Good
        && ![OPTIONAL_TOOL, SKIPPED_COMMANDS].contains(&row.subject.as_str())
}

/// Checks the fencing methods for every NameNode of a nameservice except the local NameNode. No
/// command runs on their hosts.
pub(crate) async fn check_fencing(
    conf: &Configuration,
    settings: &NameserviceSettings,
    local: Option<&NameNodeId>,
) -> Vec<TargetCheck> {
    join_all(
        fencing_targets(settings, local).map(|peer| check_target(conf, peer, CheckDepth::Login)),
    )
    .await
}

/// Returns the NameNodes that this host may have to fence.
pub(crate) fn fencing_targets<'a>(
    settings: &'a NameserviceSettings,
    local: Option<&NameNodeId>,
) -> impl Iterator<Item = &'a NameNodeSettings> {
    settings.good_namenodes().filter(move |namenode| Some(&namenode.id) != local)
}

pub(crate) async fn check_target(
    conf: &Configuration,
    namenode: &NameNodeSettings,
    depth: CheckDepth,
) -> TargetCheck {
    let rows = match Fencer::configured(conf, namenode) {
        Ok(fencer) => Ok(fencer.check(&FenceTarget::configured(namenode).await, depth).await),
        Err(error) => Err(error.to_string()),
    };
    TargetCheck { id: namenode.id.clone(), rows }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn row(method: &str, state: CheckState) -> CheckResult {
        CheckResult {
            method: method.to_owned(),
            kind: MethodKind::of_line(method),
            subject: "login".to_owned(),
            state,
            found: String::new(),
            remedy: None,
        }
    }

    #[test]
    fn one_method_that_works_is_enough() {
        let check = |rows| TargetCheck { id: NameNodeId::new("ns", "nn1"), rows };
        let good = row("sshfence", CheckState::Good);
        let bad = row("sshfence", CheckState::Bad);
        let other = row("shell(x)", CheckState::Doubtful);
        assert!(check(Ok(vec![good.clone()])).works());
        assert!(!check(Ok(vec![good.clone(), bad.clone()])).works());
        assert!(check(Ok(vec![good, bad, other])).works());
        assert!(!check(Ok(Vec::new())).works());
        assert!(!check(Err("nothing".to_owned())).works());
    }
}
