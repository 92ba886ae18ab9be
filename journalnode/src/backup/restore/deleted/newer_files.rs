//! The operator's choice between the lost files and the files that have taken their place.

use std::collections::HashSet;

use super::planner::{Exchange, NewerGroup, Plan, Swap, group_newer};

/// What happens to the files that have taken the place of the lost files.
#[derive(Clone, Copy, Debug, PartialEq, Eq, derive_more::Display)]
pub(crate) enum NewerFiles {
    #[display("replace")]
    Replace,
    #[display("keep")]
    Keep,
}

impl NewerFiles {
    /// Returns the newer files of a plan, with what this choice does to them.
    pub(crate) fn fates(self, plan: &Plan) -> Vec<NewerGroup<'_>> {
        let exchanges = self.exchanges(&plan.placement.swaps);
        let displaced: HashSet<_> = exchanges.iter().flat_map(|it| it.displaced.keys()).collect();
        group_newer(&plan.newer, |file| displaced.contains(&file.path))
    }

    fn exchange(self, swap: &Swap) -> Option<&Exchange> {
        let replace = swap.replace.as_ref();
        match self {
            Self::Replace => replace,
            Self::Keep => swap.keep.as_ref().or(replace.filter(|it| it.displaced.is_empty())),
        }
    }

    pub(crate) fn exchanges(self, swaps: &[Swap]) -> Vec<&Exchange> {
        swaps.iter().filter_map(|swap| self.exchange(swap)).collect()
    }
}
