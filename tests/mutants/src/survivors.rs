//! The mutants that the random seeds are known not to catch, each with the reason.

use std::collections::BTreeMap;

use anyhow::{Context, Result};
use serde::Deserialize;

use crate::copy;

pub(crate) const FILE: &str = "tests/mutants/survivors.toml";

#[derive(Deserialize)]
pub(crate) struct Survivors {
    survivor: Vec<Group>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Group {
    /// Whether some of these mutants can cause a split-brain, an outage, a missed failover or a
    /// needless kill. If so, the group describes a gap in the simulation.
    can_harm: bool,
    #[expect(dead_code, reason = "the reason is required, but only people read it")]
    reason: String,
    /// The names of the mutants, by file.
    mutants: BTreeMap<String, Vec<String>>,
}

impl Survivors {
    pub(crate) fn read() -> Result<Self> {
        toml::from_str(&copy::read(FILE)?).context(FILE)
    }

    pub(crate) fn contains(&self, file: &str, name: &str) -> bool {
        let mut lists = self.survivor.iter().filter_map(|group| group.mutants.get(file));
        lists.any(|names| names.iter().any(|listed| listed == name))
    }

    /// Returns the number of listed mutants that can, or cannot, do harm.
    pub(crate) fn count(&self, can_harm: bool) -> usize {
        let groups = self.survivor.iter().filter(|group| group.can_harm == can_harm);
        groups.flat_map(|group| group.mutants.values()).map(Vec::len).sum()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_listed_survivor_still_exists() {
        let conditions = crate::conditions::all().unwrap();
        let groups = Survivors::read().unwrap().survivor;
        let mut missing = Vec::new();
        for (file, mutants) in groups.into_iter().flat_map(|group| group.mutants) {
            let names: Vec<_> = conditions
                .iter()
                .filter(|condition| condition.file == file)
                .flat_map(|it| it.values().iter().map(|forced| it.mutant_name(*forced)))
                .collect();
            for name in mutants {
                if !names.contains(&name) {
                    missing.push(format!("{file}: {name}"));
                }
            }
        }
        assert!(missing.is_empty(), "remove these from {FILE}:\n{}", missing.join("\n"));
    }
}
