//! A cluster with an operator's fencing script.

use std::fs;
use std::path::Path;

use anyhow::Result;
use system_tests::compare::Testbed;
use system_tests::hadoop::Site;
use system_tests::process::WorkDir;

use super::fixture::daemons;

/// The placeholder for the script in a list of fencing methods.
pub(super) const SCRIPT: &str = "SCRIPT";

/// Waits for [`FencingScript::release`]. The output shows that the script's pipes stay open.
pub(super) const AWAIT_RELEASE: &str = "until [ -e released ]; do echo; sleep 0.5; done";

/// A fencing script that a scenario can replace at any time.
pub(super) struct FencingScript<'a> {
    directory: &'a Path,
}

impl FencingScript<'_> {
    pub(super) fn install(&self, command: &str) -> Result<()> {
        fs::write(self.directory.join("events"), "")?;
        let text = format!("echo start >>events\n{command}\necho end >>events\n");
        Ok(fs::write(self.directory.join("fence.sh"), text)?)
    }

    /// Returns a line for each start and each successful end since the installation.
    pub(super) fn events(&self) -> Result<String> {
        Ok(fs::read_to_string(self.directory.join("events"))?)
    }

    pub(super) fn has_started(&self) -> Result<bool> {
        Ok(!self.events()?.is_empty())
    }

    /// Lets [`AWAIT_RELEASE`] finish.
    pub(super) fn release(&self) -> Result<()> {
        Ok(fs::write(self.directory.join("released"), "")?)
    }
}

/// Runs a scenario on a new cluster with these fencing methods, one of which is [`SCRIPT`].
pub(super) fn with_methods(
    name: &str,
    methods: &[&str],
    scenario: impl FnOnce(&mut Testbed, &FencingScript<'_>) -> Result<()>,
) {
    with_site(name, Site::new(), methods, scenario);
}

/// Like [`with_methods`], with further properties.
pub(super) fn with_site(
    name: &str,
    mut site: Site,
    methods: &[&str],
    scenario: impl FnOnce(&mut Testbed, &FencingScript<'_>) -> Result<()>,
) {
    WorkDir::run(&format!("failover.no_harm.{name}"), |root| {
        let script = format!("shell(cd {} && bash -e fence.sh)", root.display());
        site.set("dfs.ha.fencing.methods", methods.join("\n").replace(SCRIPT, &script));
        let mut testbed = Testbed::start(root, daemons(), &site)?;
        scenario(&mut testbed, &FencingScript { directory: root })
    });
}
