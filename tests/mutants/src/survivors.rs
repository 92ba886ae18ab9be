//! The mutants that the random seeds are known not to catch, each with the reason.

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
    file: String,
    reason: String,
    mutants: Vec<String>,
}

impl Survivors {
    pub(crate) fn read() -> Result<Self> {
        toml::from_str(&copy::read(FILE)?).context(FILE)
    }

    /// Returns the reason why a mutant survives, if the mutant is listed.
    pub(crate) fn reason(&self, file: &str, name: &str) -> Option<&str> {
        let mut groups = self.survivor.iter().filter(|group| group.file == file);
        Some(&groups.find(|group| group.mutants.iter().any(|listed| listed == name))?.reason)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_listed_survivor_still_exists() {
        let conditions = crate::conditions::all().unwrap();
        for Group { file, mutants, .. } in Survivors::read().unwrap().survivor {
            let names: Vec<_> = conditions
                .iter()
                .filter(|condition| condition.file == file)
                .flat_map(|it| it.values().iter().map(|forced| it.mutant_name(*forced)))
                .collect();
            for name in mutants {
                assert!(names.contains(&name), "{file} has no `{name}`; update {FILE}");
            }
        }
    }
}
