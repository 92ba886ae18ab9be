use std::collections::BTreeMap;
use std::ops::Range;

use hadoop_process::host::account;

use super::error::MAX_SUBSTITUTIONS;
use crate::keys::POLICY_FILE;

/// The values outside the configuration that `${…}` may refer to: environment variables
/// (`${env.X}`) and Java's system properties (`user.name`, `user.home`, `java.io.tmpdir`,
/// `hadoop.*`).
#[derive(Debug, Clone, Default)]
pub struct Environment {
    variables: BTreeMap<String, String>,
    properties: BTreeMap<String, String>,
}

/// The properties that Hadoop's start scripts derive from environment variables
/// (`hadoop-functions.sh`, `hadoop_finalize_hadoop_opts`).
const SCRIPT_PROPERTIES: [(&str, &str); 8] = [
    ("hadoop.home.dir", "HADOOP_HOME"),
    // Hadoop 2's name for `HADOOP_HOME`. It wins if both are set (`hadoop_deprecate_envvar`).
    ("hadoop.home.dir", "HADOOP_PREFIX"),
    ("hadoop.log.dir", "HADOOP_LOG_DIR"),
    ("hadoop.log.file", "HADOOP_LOGFILE"),
    ("hadoop.id.str", "HADOOP_IDENT_STRING"),
    ("hadoop.root.logger", "HADOOP_ROOT_LOGGER"),
    (POLICY_FILE, "HADOOP_POLICYFILE"),
    ("hadoop.security.logger", "HADOOP_SECURITY_LOGGER"),
];

impl Environment {
    /// Returns an environment without variables or properties, for tests.
    pub fn empty() -> Environment {
        Environment::default()
    }

    /// Returns the environment of this process. Variables that are not valid UTF-8 are omitted.
    pub fn of_process() -> Environment {
        let variables: BTreeMap<String, String> = std::env::vars_os()
            .filter_map(|(name, value)| Some((name.into_string().ok()?, value.into_string().ok()?)))
            .collect();
        let user = account(rustix::process::geteuid().as_raw());
        let mut environment = Environment { variables, properties: BTreeMap::new() };
        environment.fill_properties(user);
        environment
    }

    fn fill_properties(&mut self, user: Option<(String, String)>) {
        let (name, home) = user.unzip();
        let name = name.or_else(|| self.owned("USER"));
        let home = home.or_else(|| self.owned("HOME"));
        let directory =
            std::env::current_dir().ok().and_then(|dir| dir.into_os_string().into_string().ok());
        let known = [("user.name", name), ("user.home", home), ("user.dir", directory)];
        for (property, value) in known {
            self.properties.extend(value.map(|value| (property.to_owned(), value)));
        }
        for (property, value) in [
            ("java.io.tmpdir", "/tmp"),
            ("file.separator", "/"),
            ("path.separator", ":"),
            ("os.name", "Linux"),
        ] {
            self.properties.insert(property.to_owned(), value.to_owned());
        }
        for (property, variable) in SCRIPT_PROPERTIES {
            self.properties.extend(self.owned(variable).map(|value| (property.to_owned(), value)));
        }
    }

    /// Adds an environment variable.
    #[must_use]
    pub fn with_variable(mut self, name: &str, value: &str) -> Environment {
        self.variables.insert(name.to_owned(), value.to_owned());
        self
    }

    /// Adds a system property.
    #[must_use]
    pub fn with_property(mut self, name: &str, value: &str) -> Environment {
        self.properties.insert(name.to_owned(), value.to_owned());
        self
    }

    /// Returns the value of an environment variable.
    pub fn variable(&self, name: &str) -> Option<&str> {
        self.variables.get(name).map(String::as_str)
    }

    /// Returns the value of a Java system property.
    pub fn property(&self, name: &str) -> Option<&str> {
        self.properties.get(name).map(String::as_str)
    }

    fn owned(&self, variable: &str) -> Option<String> {
        self.variable(variable).map(str::to_owned)
    }
}

/// The value contains variables that refer to each other in a cycle.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct TooDeep;

/// Replaces each `${…}` in `text`, leftmost first. `raw` reads a key without substitution.
///
/// An unknown variable ends the evaluation: the result is the text so far, with later variables
/// unexpanded. If the value of a variable refers to itself, the result is the original text. Java:
/// `Configuration.substituteVars`.
pub(super) fn substitute(
    text: &str,
    environment: &Environment,
    raw: impl Fn(&str) -> Option<String>,
) -> Result<String, TooDeep> {
    let mut current = text.to_owned();
    for _ in 0..MAX_SUBSTITUTIONS {
        let Some(name) = find_variable(&current) else { return Ok(current) };
        let variable = &current[name.clone()];
        let Some(value) = outside_value(variable, environment).or_else(|| raw(variable)) else {
            return Ok(current);
        };
        let reference = name.start - 2..name.end + 1;
        if value.contains(&current[reference.clone()]) {
            return Ok(text.to_owned());
        }
        current.replace_range(reference, &value);
    }
    Err(TooDeep)
}

/// Returns the range of the name in the leftmost `${name}`. A name has at least one character, and
/// contains no `}`, `$` or space. Java: `Configuration.findSubVariable`.
fn find_variable(text: &str) -> Option<Range<usize>> {
    let bytes = text.as_bytes();
    let mut from = 0;
    while let Some(dollar) = text.get(from..)?.find("${").map(|at| from + at) {
        let start = dollar + 2;
        let stop = start + bytes[start..].iter().position(|b| matches!(b, b'}' | b'$' | b' '))?;
        if bytes[stop] == b'}' && stop > start {
            return Some(start..stop);
        }
        // A `$` may itself begin the next variable. Any other character is skipped.
        from = if bytes[stop] == b'$' { stop } else { stop + 1 };
    }
    None
}

fn outside_value(variable: &str, environment: &Environment) -> Option<String> {
    match variable.strip_prefix("env.") {
        Some(name) if !name.is_empty() => env_value(name, environment),
        _ => environment.property(variable).map(str::to_owned),
    }
}

/// Evaluates `X`, `X-default` (default if unset) or `X:-default` (default if unset or empty), as a
/// shell does.
fn env_value(name: &str, environment: &Environment) -> Option<String> {
    let Some((name, default)) = name.split_once('-') else { return environment.owned(name) };
    let value = match name.strip_suffix(':') {
        Some(name) => environment.variable(name).filter(|value| !value.is_empty()),
        None => environment.variable(name),
    };
    Some(value.unwrap_or(default).to_owned())
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use proptest::prelude::*;

    use super::*;

    #[test]
    fn the_process_has_the_properties_that_hadoop_files_refer_to() {
        let environment = Environment::of_process();
        assert!(environment.property("user.name").is_some_and(|name| !name.is_empty()));
        assert_eq!(environment.property("java.io.tmpdir"), Some("/tmp"));
    }

    fn keys() -> BTreeMap<String, String> {
        let mut keys: BTreeMap<String, String> = [
            ("a", "A"),
            ("b", "${a}B"),
            ("empty", ""),
            ("n", "a"),
            ("self", "${self}"),
            ("x", "${y}"),
            ("y", "${x}"),
            ("withref", "pre ${withref2}"),
            ("withref2", "${a}"),
            ("é", "E"),
            ("{a", "brace"),
            ("a{b", "brace2"),
            ("d19", "end"),
        ]
        .map(|(key, value)| (key.to_owned(), value.to_owned()))
        .into();
        keys.extend((0..19).map(|i| (format!("d{i}"), format!("${{d{}}}", i + 1))));
        keys
    }

    fn evaluate(text: &str) -> Result<String, TooDeep> {
        let keys = keys();
        let environment = Environment::empty()
            .with_variable("CT_SET", "S")
            .with_variable("CT_EMPTY", "")
            .with_property("user.name", "root");
        substitute(text, &environment, |key| keys.get(key).cloned())
    }

    /// JN-141. The expected values come from Hadoop 3.4.3's `Configuration`.
    #[test]
    fn variables_are_replaced_as_java_replaces_them() {
        let rows = [
            ("${a}", "A"),
            ("x${a}y", "xAy"),
            ("${b}", "AB"),
            ("${b}${b}", "ABAB"),
            ("${missing}", "${missing}"),
            ("${a}${missing}${a}", "A${missing}${a}"),
            ("${missing}${a}", "${missing}${a}"),
            ("${${n}}", "A"),
            ("${a", "${a"),
            ("$a}", "$a}"),
            ("${}", "${}"),
            ("${}${a}", "${}A"),
            ("${ a}", "${ a}"),
            ("${a b}${a}", "${a b}A"),
            ("$${a}", "$A"),
            ("${empty}x", "x"),
            ("${self}", "${self}"),
            ("z${self}", "z${self}"),
            ("${env.CT_SET}", "S"),
            ("${env.CT_UNSET}", "${env.CT_UNSET}"),
            ("${env.CT_UNSET:-d}", "d"),
            ("${env.CT_EMPTY:-d}", "d"),
            ("${env.CT_EMPTY-d}", ""),
            ("${env.CT_UNSET-d}", "d"),
            ("${env.CT_SET:-d}", "S"),
            ("${env.CT_SET-d}", "S"),
            ("${env.CT_UNSET:-}", ""),
            ("${env.CT_UNSET-}", ""),
            ("${env.CT_UNSET:-${a}}", "A"),
            ("${env.}", "${env.}"),
            ("${env.CT_UNSET:}", "${env.CT_UNSET:}"),
            ("${env.CT_UNSET:d}", "${env.CT_UNSET:d}"),
            ("${env.A-B:-c}", "B:-c"),
            ("${env.CT_UNSET-x-y}", "x-y"),
            ("${user.name}", "root"),
            ("${withref}", "pre A"),
            ("{${a}}", "{A}"),
            ("${a}}", "A}"),
            ("${{a}}", "brace}"),
            ("${a{b}", "brace2"),
            ("${a}{${b}", "A{AB"),
            ("{a}${a}", "{a}A"),
            ("{", "{"),
            ("${", "${"),
            ("x{", "x{"),
            ("${é}", "E"),
            ("${d1}", "end"),
        ];
        for (text, value) in rows {
            assert_eq!(evaluate(text).as_deref(), Ok(value), "{text:?}");
        }
    }

    /// JN-141: the substitution limit, including a cycle of two keys that would otherwise never
    /// end.
    #[test]
    fn variable_expansion_fails_at_twenty_rounds() {
        assert_eq!(evaluate("${d0}"), Err(TooDeep));
        assert_eq!(evaluate("${x}"), Err(TooDeep));
    }

    proptest! {
        #[test]
        fn no_text_makes_it_panic(text in "(\\$\\{|\\}|env\\.|:-|-|[ab$é ]){0,24}") {
            let _ = evaluate(&text);
        }
    }
}
