//! Checks that Hadoop's slow commands are advised only with the options that turn off the clients'
//! timeout. The scenario `advice::slow_commands` runs them with those options.

use hadoop_health::model::NO_CALL_TIMEOUT;
use regex::Regex;

use super::advice::passages;

/// The operations that are one call, whose duration grows with the size of the namespace.
const SLOW_OPERATIONS: &str = "saveNamespace|finalizeUpgrade|deleteSnapshot|count|du";

#[test]
fn every_slow_command_turns_off_the_call_timeout() {
    let command = Regex::new(&format!(r"dfs(?:admin)?\b[^`\n;&|]*?-(?:{SLOW_OPERATIONS})\b"));
    let command = command.unwrap();
    let mut with_timeout = Vec::new();
    for passage in passages() {
        let text = passage.text.replace("{NO_CALL_TIMEOUT}", NO_CALL_TIMEOUT);
        let found = command.find_iter(&text).map(|found| found.as_str());
        let found = found.filter(|line| !line.contains(NO_CALL_TIMEOUT));
        with_timeout.extend(found.map(|line| format!("{line} in {}", passage.file)));
    }
    assert!(with_timeout.is_empty(), "add `{NO_CALL_TIMEOUT}` to these: {with_timeout:#?}");
}
