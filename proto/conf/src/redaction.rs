//! Keeps a site's secrets out of pages, reports and the output of tools.
//!
//! A password cannot be recognized in a fencing command or in its output. Reports therefore name
//! only the command's program, and never quote its arguments or its output.

use std::collections::BTreeSet;
use std::sync::LazyLock;

use regex::Regex;

use super::Configuration;

/// Whether a character may be part of a program's name. Assignments and URLs are not names.
fn is_name_char(c: char) -> bool {
    c.is_alphanumeric() || "_/.$~{}\"'-+".contains(c)
}

/// Returns the program that a shell command starts with, and `…` in place of everything else.
pub fn redact_command(command: &str) -> String {
    let command = command.trim();
    let mut words = command.split(|c: char| c.is_whitespace() || ";&|".contains(c));
    match words.next().filter(|word| !word.is_empty() && word.chars().all(is_name_char)) {
        Some(program) if program == command => program.to_owned(),
        Some(program) => format!("{program} …"),
        None => "…".to_owned(),
    }
}

/// Truncates a report of version 0.1.4 or earlier where it begins to quote a fencing command or its
/// output. The end of a quotation cannot be recognized. Returns `None` if there is no quotation.
pub fn redact_old_report(text: &str) -> Option<String> {
    const OUTPUT: &str = "; last line of output: ";
    const SHELL: &str = "shell(";
    const LINE: &str = ".fencing.methods: \"";
    const LOGIN: &str = "the argument of sshfence(";
    text.char_indices().find_map(|(at, _)| {
        let (before, rest) = text.split_at_checked(at)?;
        let after_name = || rest.trim_start().trim_start_matches(is_name_char).trim_start();
        if rest.starts_with(OUTPUT) {
            Some(format!("{before} …"))
        } else if rest.starts_with('…') {
            None
        } else if before.ends_with(SHELL) && !after_name().starts_with([')', '…']) {
            Some(format!("{before}{})", redact_command(rest)))
        } else if before.ends_with(LOGIN) || before.strip_suffix('(').is_some_and(ends_with_class) {
            Some(format!("{before}…)"))
        } else if before.ends_with(LINE) && !after_name().starts_with("is neither") {
            Some(format!("{before}…\""))
        } else {
            None
        }
    })
}

/// Whether a text ends with the name of a Java class that could be a site's own fencing method.
fn ends_with_class(text: &str) -> bool {
    let word = text.rsplit(' ').next().unwrap_or_default();
    word.rsplit_once('.').is_some_and(|(_, class)| {
        class.starts_with(char::is_uppercase) && class != "SshFenceByTcpPort"
    })
}

/// Matches a ZooKeeper digest, a URL with a password, and an option that sets a secret.
static CREDENTIALS: LazyLock<Option<Regex>> = LazyLock::new(|| {
    Regex::new(r"(?i-u:digest:|(password|passwd|secret|token|[?&]sig) *=)|://[^/: ]*:[^ ]*@").ok()
});

/// Returns the keys whose values a page must hide: the sensitive keys, the keys whose values contain
/// credentials or a fencing command, and the keys that share a secret with them through a variable.
pub fn secret_keys(conf: &Configuration, is_sensitive: impl Fn(&str) -> bool) -> BTreeSet<String> {
    let mut secrets = BTreeSet::new();
    let mut references = Vec::new();
    for property in conf.properties() {
        let raw = conf.raw(&property.key).unwrap_or_default();
        let has_credentials = |value: &str| {
            CREDENTIALS.as_ref().is_none_or(|pattern| pattern.is_match(value))
                || property.key.contains(".fencing.methods") && !is_plain_method_list(value)
        };
        if is_sensitive(&property.key) || has_credentials(raw) || has_credentials(&property.value) {
            secrets.insert(property.key.clone());
        }
        references.extend(variables(conf, raw).map(|name| (property.key.clone(), name)));
    }
    // First add the variables that a secret is built from, and then the other users of those.
    add_reachable(&mut secrets, references.iter().map(|(key, variable)| (key, variable)));
    add_reachable(&mut secrets, references.iter().map(|(key, variable)| (variable, key)));
    secrets
}

/// Whether a list of fencing methods has neither comments nor arguments that could be secret.
fn is_plain_method_list(methods: &str) -> bool {
    methods.split_whitespace().all(|method| {
        let command = method.strip_prefix("shell(").and_then(|rest| rest.strip_suffix(')'));
        method == "sshfence" || command.is_some_and(|command| command.chars().all(is_name_char))
    })
}

/// Returns the environment variables and the site's own keys that a value refers to. A fencing
/// command can also read the key `a.b` as the shell variable `$a_b`.
fn variables<'a>(conf: &'a Configuration, value: &'a str) -> impl Iterator<Item = String> {
    value.split('$').skip(1).flat_map(move |rest| {
        let rest = rest.trim_start_matches('{');
        let name = rest.split(['}', ':']).next().unwrap_or_default();
        let shell_name = rest.split(|c: char| !c.is_alphanumeric() && c != '_').next();
        let keys = conf.written().map(|(key, _)| key).filter(move |key| {
            (*key == name || Some(&*key.replace(['.', '-'], "_")) == shell_name)
                && !conf.is_default(key)
        });
        keys.chain(name.starts_with("env.").then_some(name)).map(str::to_owned)
    })
}

fn add_reachable<'a>(
    names: &mut BTreeSet<String>,
    edges: impl Iterator<Item = (&'a String, &'a String)> + Clone,
) {
    while let Some((_, to)) =
        edges.clone().find(|(from, to)| names.contains(*from) && !names.contains(*to))
    {
        names.insert(to.clone());
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Environment;

    #[test]
    fn an_old_report_is_truncated_at_its_first_quotation() {
        for (old, expected) in [
            ("shell(a) (1 ms); shell(/off -P x) y) (2 ms)", "shell(a) (1 ms); shell(/off …)"),
            ("shell(PASSWORD=x /off)", "shell(…)"),
            ("shell(/off<<<x)", "shell(…)"),
            ("shell(/off): failed; last line of output: x", "shell(/off): failed …"),
            ("org.example.Power(x) (0 ms)", "org.example.Power(…)"),
            ("dfs.ha.fencing.methods: \"Shell (a x\" is not", "dfs.ha.fencing.methods: \"…\""),
            ("the argument of sshfence(u:x) must", "the argument of sshfence(…)"),
        ] {
            assert_eq!(redact_old_report(old).as_deref(), Some(expected));
            assert_eq!(redact_old_report(expected), None);
        }
        for harmless in ["sshfence(u:22); shell( true )", "shell(/of…", "at a.B.c(B.java:1)"] {
            assert_eq!(redact_old_report(harmless), None);
        }
    }

    #[test]
    fn secrets_are_followed_through_variables() {
        let secret = [
            ("dfs.ha.fencing.methods.ns", "shell(off ${bmc.a} $bmc_b ${env.BMC})"),
            ("bmc.a", "${bmc.c}"),
            ("bmc.b", "x"),
            ("bmc.c", "x"),
            ("copy.of.variable", "${env.BMC}"),
            ("sensitive", "x"),
            ("copy.of.key", "${sensitive} ${port}"),
            ("acl", "digest:hdfs:x=:rwcda"),
            ("url", "https://user:x@host/"),
            ("options", "-Djavax.net.ssl.keyStorePassword=x"),
        ];
        let public = [
            ("dfs.ha.fencing.methods", "sshfence\nshell(/bin/true)"),
            ("journal", "qjournal://a:${port};b:8485/ns"),
            ("port", "8485"),
        ];
        let mut conf = Configuration::empty(Environment::empty());
        secret.iter().chain(&public).for_each(|(key, value)| conf.set(key, value, "test"));
        let hidden = secret_keys(&conf, |key| key == "sensitive");
        assert!(secret.iter().all(|(key, _)| hidden.contains(*key)), "{hidden:?}");
        assert!(public.iter().all(|(key, _)| !hidden.contains(*key)), "{hidden:?}");
    }
}
