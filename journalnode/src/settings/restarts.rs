//! The settings of safe restarts.

use std::os::unix::process::parent_id;
use std::time::Duration;
use std::{fs, process};

use hadoop_conf::{ConfError, Configuration, Environment, TimeUnit};

use crate::restart::RestartOptions;

/// Whether a node that the writer has excluded requests a roll of the edit log.
pub(crate) const REQUEST_ROLL: &str = "dfs.journalnode.restart.request-roll";
/// The maximum time that a shutdown waits for the quorum; 0 for no wait.
const SHUTDOWN_WAIT: &str = "dfs.journalnode.restart.shutdown-wait";
/// Whether a clean shutdown lets the next process resume the in-progress segment.
const RESUME_SEGMENT: &str = "dfs.journalnode.restart.resume-segment";

/// The default wait at shutdown. It must end before the process is killed, which Kubernetes does
/// 30 s after the stop signal by default, and the packaged systemd unit after 45 s.
const DEFAULT_SHUTDOWN_WAIT: Duration = Duration::from_secs(20);
/// The default wait under Docker and podman, which kill the process after 10 s. A node that was
/// killed cannot resume its segment.
const DOCKER_SHUTDOWN_WAIT: Duration = Duration::from_secs(8);
/// The programs that `docker run --init` and `podman run --init` start as PID 1.
const CONTAINER_INITS: [&str; 2] = ["docker-init", "podman-init"];

pub(crate) fn restart_options(conf: &Configuration) -> Result<RestartOptions, ConfError> {
    Ok(RestartOptions {
        resumes_segments: conf.boolean_or(RESUME_SEGMENT, true)?,
        requests_rolls: conf.boolean_or(REQUEST_ROLL, true)?,
        shutdown_wait: conf.duration_or(
            SHUTDOWN_WAIT,
            TimeUnit::Milliseconds,
            default_shutdown_wait(is_main_process_of_container(), conf.environment()),
        )?,
    })
}

fn default_shutdown_wait(is_in_container: bool, environment: &Environment) -> Duration {
    let is_in_kubernetes = environment.variable("KUBERNETES_SERVICE_HOST").is_some();
    if is_in_container && !is_in_kubernetes { DOCKER_SHUTDOWN_WAIT } else { DEFAULT_SHUTDOWN_WAIT }
}

fn is_main_process_of_container() -> bool {
    let has_container_init = || {
        let name = fs::read_to_string("/proc/1/comm").unwrap_or_default();
        CONTAINER_INITS.contains(&name.trim_end())
    };
    process::id() == 1 || (parent_id() == 1 && has_container_init())
}

#[cfg(test)]
mod tests {
    use hadoop_conf::GenericOptions;
    use hadoop_security::tls::{pem_authorities, pem_identity};
    use test_support::manual::defaults::{DefaultsCheck, Pairs, Zero};

    use super::*;
    use crate::http::HttpOptions;
    use crate::settings::access::admits_known_callers;
    use crate::settings::{Settings, keys};

    fn describe(pairs: Pairs<'_>) -> anyhow::Result<String> {
        let mut conf = GenericOptions::parse([])?.load(Environment::empty())?;
        pairs.iter().for_each(|(key, value)| conf.set(key, value, "test"));
        let settings = Settings::from_conf(&conf)?;
        let Settings { journals, sync, scrub, index, inspect, .. } = &settings;
        let settings = (&settings.restart, admits_known_callers(&conf)?);
        let web = (HttpOptions::from_conf(&conf)?, pem_identity(&conf)?, pem_authorities(&conf)?);
        Ok(format!("{:?}", (&settings, journals, sync, scrub, index, inspect, web)))
    }

    #[test]
    fn the_shutdown_wait_ends_before_each_supervisor_sends_sigkill() {
        let plain = Environment::empty();
        let pod = Environment::empty().with_variable("KUBERNETES_SERVICE_HOST", "10.96.0.1");
        assert!(default_shutdown_wait(true, &plain) < Duration::from_secs(10));
        assert!(default_shutdown_wait(true, &pod) < Duration::from_secs(30));
        assert_eq!(default_shutdown_wait(true, &pod), default_shutdown_wait(false, &plain));
    }

    #[test]
    fn the_manual_has_the_defaults_of_the_keys_that_hadoop_lacks() {
        let check = DefaultsCheck {
            prefix: "dfs.journalnode.",
            describe: &|pairs| describe(pairs).map_err(|error| error.to_string()),
            contexts: &[&[(keys::EDITS_DIR, "/data/jn"), (keys::LOG_ROLL_PERIOD, "100s")]],
            values_of_phrases: &[
                ("2 × `dfs.ha.log-roll.period`", "200s"),
                ("the edits directory + `-index`", "/data/jn-index"),
            ],
        };
        check.run();
        let valid = |manual, setting| Zero { manual, setting };
        check.run_with_zero(&[
            (keys::IDLE_AFTER, valid("With 0, every journal", "idle_after: 0ns")),
            (SHUTDOWN_WAIT, valid("0 disables", "shutdown_wait: 0ns")),
            (keys::SYNC_FORMAT_WAIT, valid("0 disables", "settle: 0ns")),
            (keys::SCRUB_INTERVAL, valid("0 disables", "ScrubOptions { interval: None")),
        ]);
    }
}
