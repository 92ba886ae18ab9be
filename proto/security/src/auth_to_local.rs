use hadoop_conf::keys::{SECURITY_AUTH_TO_LOCAL, SECURITY_AUTH_TO_LOCAL_MECHANISM};
use hadoop_conf::{Configuration, Fallbacks};
use regex::Regex;

use super::error::{Authentication, NameError, SecurityError};
use super::principal::KerberosName;
use super::replacement::Replacement;

/// The semantics of the rules: `hadoop.security.auth_to_local.mechanism`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Mechanism {
    /// Names with `/` or `@` are rejected, and a principal without a matching rule is an error.
    Hadoop,
    /// Any name is valid, and a principal without a matching rule keeps its full name.
    Mit,
}

/// Maps a Kerberos principal to a local user name. Java: `KerberosName.getShortName`,
/// `HadoopKerberosName.setConfiguration`.
#[derive(Debug, Clone)]
pub struct AuthToLocal {
    rules: Vec<AuthRule>,
    mechanism: Mechanism,
    default_realm: String,
}

/// The default rules without Kerberos: the first component of any principal.
const RULES_WITHOUT_SECURITY: &str = "RULE:[1:$1] RULE:[2:$1]";

const JAVA_ONLY: &str = "only Java supports the syntax of this regular expression";

impl AuthToLocal {
    /// Parses the rules. `default_realm` is the realm that the `DEFAULT` rule accepts, and is empty
    /// if Kerberos is not configured.
    pub fn new(
        rules: &str,
        mechanism: Mechanism,
        default_realm: &str,
    ) -> Result<AuthToLocal, SecurityError> {
        let rules = AuthRule::parse_all(rules)?;
        Ok(AuthToLocal { rules, mechanism, default_realm: default_realm.to_owned() })
    }

    /// Reads `hadoop.security.auth_to_local` and its `.mechanism`.
    pub fn from_configuration(
        conf: &Configuration,
        default_realm: Option<&str>,
    ) -> Result<AuthToLocal, SecurityError> {
        let fallback = match Authentication::from_configuration(conf)?.is_secure() {
            true => "DEFAULT",
            false => RULES_WITHOUT_SECURITY,
        };
        let rules = conf.string(SECURITY_AUTH_TO_LOCAL)?;
        let mechanism = match conf.trimmed(SECURITY_AUTH_TO_LOCAL_MECHANISM)? {
            None => Mechanism::Hadoop,
            Some(name) if name.eq_ignore_ascii_case("hadoop") => Mechanism::Hadoop,
            Some(name) if name.eq_ignore_ascii_case("mit") => Mechanism::Mit,
            Some(value) => return Err(SecurityError::UnknownMechanism { value }),
        };
        let rules = rules.as_deref().unwrap_or(fallback);
        let mapping = AuthToLocal::new(rules, mechanism, default_realm.unwrap_or_default())?;
        let rewrites = mapping.rules.iter().filter_map(|rule| rule.rewrite.as_ref());
        for pattern in rewrites.filter_map(|rewrite| rewrite.unsupported.as_ref()) {
            let message = format!(
                "{SECURITY_AUTH_TO_LOCAL}: {pattern}: {JAVA_ONLY}; a principal that needs this rule \
                 is not mapped to any user"
            );
            conf.note_ignored(SECURITY_AUTH_TO_LOCAL, message);
        }
        Ok(mapping)
    }

    /// Returns the short name of a principal. A name without a host and a realm is returned
    /// unchanged.
    pub fn short_name(&self, principal: &str) -> Result<String, NameError> {
        let name = KerberosName::parse(principal)?;
        if name.host.is_none() && name.realm.is_none() {
            return Ok(name.service);
        }
        // Hadoop prints a missing realm as "null".
        let realm = name.realm.as_deref().unwrap_or("null");
        let parts: Vec<&str> = [Some(realm), Some(&name.service), name.host.as_deref()]
            .into_iter()
            .flatten()
            .collect();
        for rule in &self.rules {
            let simple_only = self.mechanism == Mechanism::Hadoop;
            if let Some(short) = rule.apply(&parts, &self.default_realm, simple_only)? {
                return Ok(short);
            }
        }
        match self.mechanism {
            Mechanism::Hadoop => Err(NameError::NoMatchingRule(name.to_string())),
            Mechanism::Mit => Ok(name.to_string()),
        }
    }
}

/// One `auth_to_local` rule: `DEFAULT` or `RULE:[n:format](match)s/from/to/g/L`, of which only
/// the part in brackets is required. Java: `KerberosName.Rule`.
#[derive(Debug, Clone)]
struct AuthRule {
    text: String,
    /// `None` for `DEFAULT`.
    rewrite: Option<Rewrite>,
}

#[derive(Debug, Clone)]
struct Rewrite {
    components: usize,
    format: String,
    matches: Option<Regex>,
    substitution: Option<Substitution>,
    to_lower_case: bool,
    /// A pattern of the rule that only Java can compile.
    unsupported: Option<String>,
}

#[derive(Debug, Clone)]
struct Substitution {
    from: Regex,
    /// Hadoop reports an invalid replacement only when it is applied, so a working configuration
    /// may contain one.
    to: Result<Replacement, String>,
    repeat: bool,
}

impl AuthRule {
    /// Parses a list of rules. Whitespace between the rules is optional.
    fn parse_all(text: &str) -> Result<Vec<AuthRule>, SecurityError> {
        let mut rules = Vec::new();
        let mut rest = text.trim();
        while !rest.is_empty() {
            let (rule, after) = parse_rule(rest.trim_start())?;
            rules.push(rule);
            rest = after;
        }
        Ok(rules)
    }

    /// Returns the name to which the rule maps a principal, or `None` if the rule does not apply.
    /// `parts` holds the realm, the service and, if present, the host. If `simple_only` is set,
    /// names that contain `/` or `@` are rejected.
    fn apply(
        &self,
        parts: &[&str],
        default_realm: &str,
        simple_only: bool,
    ) -> Result<Option<String>, NameError> {
        let result = match &self.rewrite {
            None => (parts[0] == default_realm).then(|| parts[1].to_owned()),
            Some(rewrite) if rewrite.components == parts.len() - 1 => rewrite.apply(parts)?,
            Some(_) => None,
        };
        let lowers_case = self.rewrite.as_ref().is_some_and(|rewrite| rewrite.to_lower_case);
        match result {
            Some(name) if simple_only && name.contains(['/', '@']) => {
                Err(NameError::NonSimple { name, rule: self.text.clone() })
            }
            Some(name) if lowers_case => Ok(Some(name.to_lowercase())),
            other => Ok(other),
        }
    }
}

impl Rewrite {
    fn apply(&self, parts: &[&str]) -> Result<Option<String>, NameError> {
        let base = fill(&self.format, parts)?;
        if self.matches.as_ref().is_some_and(|pattern| !pattern.is_match(&base)) {
            return Ok(None);
        }
        // Skipping the rule could map the principal to a more privileged user.
        if let Some(pattern) = self.unsupported.clone() {
            return Err(NameError::BadReplacement { pattern, reason: JAVA_ONLY.to_owned() });
        }
        match &self.substitution {
            Some(substitution) => substitution.apply(base).map(Some),
            None => Ok(Some(base)),
        }
    }
}

impl Substitution {
    fn apply(&self, base: String) -> Result<String, NameError> {
        if !self.from.is_match(&base) {
            return Ok(base);
        }
        let to = self.to.as_ref().map_err(|reason| NameError::BadReplacement {
            pattern: self.from.as_str().to_owned(),
            reason: reason.clone(),
        })?;
        Ok(to.apply(&base, &self.from, self.repeat))
    }
}

/// Replaces `$0`, `$1` and `$2` in `format` with the corresponding parts.
fn fill(format: &str, parts: &[&str]) -> Result<String, NameError> {
    let mut pieces = format.split('$');
    let mut result = pieces.next().unwrap_or_default().to_owned();
    for piece in pieces {
        let digits = piece.len() - piece.trim_start_matches(|c: char| c.is_ascii_digit()).len();
        let (parameter, rest) = piece.split_at(digits);
        let part = parameter.parse::<usize>().ok().and_then(|number| parts.get(number));
        let part = part.ok_or_else(|| NameError::BadFormat {
            format: format.to_owned(),
            parameter: parameter.to_owned(),
            last: parts.len() - 1,
        })?;
        result.push_str(part);
        result.push_str(rest);
    }
    Ok(result)
}

/// Parses the first rule in `text`. Returns the rule and the remaining text.
fn parse_rule(text: &str) -> Result<(AuthRule, &str), SecurityError> {
    let bad =
        |reason: &str| SecurityError::BadRule { rule: text.to_owned(), reason: reason.to_owned() };
    let (mut rewrite, rest) = match text.strip_prefix("DEFAULT") {
        Some(rest) => (None, rest),
        None => {
            let body =
                text.strip_prefix("RULE:[").ok_or_else(|| bad("expected DEFAULT or RULE:["))?;
            let (rewrite, rest) = parse_rewrite(body).map_err(|reason| bad(&reason))?;
            (Some(rewrite), rest)
        }
    };
    let rest = rest.strip_prefix('/').unwrap_or(rest);
    if let Some(rewrite) = &mut rewrite {
        rewrite.to_lower_case = rest.starts_with('L');
    }
    let rest = rest.strip_prefix('L').unwrap_or(rest);
    let text = text[..text.len() - rest.len()].to_owned();
    Ok((AuthRule { text, rewrite }, rest))
}

/// Parses `n:format](match)s/from/to/g`, the part of a rule after the opening bracket.
fn parse_rewrite(body: &str) -> Result<(Rewrite, &str), String> {
    let (components, rest) =
        body.split_once(':').ok_or("expected ':' after the number of components")?;
    let components =
        components.parse().map_err(|_| "expected the number of components after '['")?;
    let (format, rest) = rest.split_once(']').ok_or("expected ']' after the format")?;
    let mut unsupported = None;
    let (matches, rest) = match rest.strip_prefix('(').and_then(|inner| inner.split_once(')')) {
        Some((pattern, rest)) => (compile(&format!(r"\A(?:{pattern})\z"), &mut unsupported)?, rest),
        None => (None, rest),
    };
    let (substitution, rest) = parse_substitution(rest, &mut unsupported)?;
    let format = format.to_owned();
    Ok((
        Rewrite { components, format, matches, substitution, to_lower_case: false, unsupported },
        rest,
    ))
}

fn parse_substitution<'a>(
    text: &'a str,
    unsupported: &mut Option<String>,
) -> Result<(Option<Substitution>, &'a str), String> {
    let mut fields = text.splitn(4, '/');
    let (Some("s"), Some(from), Some(to), Some(rest)) =
        (fields.next(), fields.next(), fields.next(), fields.next())
    else {
        return Ok((None, text));
    };
    let (repeat, rest) = rest.strip_prefix('g').map_or((false, rest), |rest| (true, rest));
    let Some(from) = compile(from, unsupported)? else { return Ok((None, rest)) };
    let to = Replacement::parse(to, &from);
    Ok((Some(Substitution { from, to, repeat }), rest))
}

/// Compiles a pattern. A pattern with look-around, a back reference or one of Java's own escapes is
/// stored in `unsupported` instead.
fn compile(pattern: &str, unsupported: &mut Option<String>) -> Result<Option<Regex>, String> {
    let java_syntax = || Regex::new(r"\(\?(?:[=!>]|<[=!])|\\[0-9QGHPRVXZcehkp]");
    match Regex::new(pattern) {
        Ok(compiled) => Ok(Some(compiled)),
        Err(_) if java_syntax().is_ok_and(|syntax| syntax.is_match(pattern)) => {
            *unsupported = Some(pattern.to_owned());
            Ok(None)
        }
        Err(error) => Err(error.to_string()),
    }
}

#[cfg(test)]
mod tests {
    use hadoop_conf::Environment;
    use proptest::prelude::*;

    use super::*;

    fn short(rules: &str, mechanism: Mechanism, principal: &str) -> Option<String> {
        AuthToLocal::new(rules, mechanism, "EX.COM").ok()?.short_name(principal).ok()
    }

    /// The expected values come from Hadoop 3.4.3's `KerberosName` with the default realm EX.COM.
    /// Each row has the results for the `hadoop` and `MIT` mechanisms. A result is absent if Hadoop
    /// throws an exception for the rule or the name.
    #[test]
    fn principals_are_mapped_as_java_maps_them() {
        let rows = [
            ("DEFAULT", "u@EX.COM", Some("u"), Some("u")),
            ("DEFAULT", "nn/h@EX.COM", Some("nn"), Some("nn")),
            ("DEFAULT", "u@OTHER", None, Some("u@OTHER")),
            ("DEFAULT", "u", Some("u"), Some("u")),
            ("DEFAULT", "a/b/c@R", None, None),
            ("DEFAULT", "u/h", None, Some("u/h")),
            ("RULE:[1:$1] RULE:[2:$1]", "nn/h@OTHER", Some("nn"), Some("nn")),
            (
                "RULE:[2:$1@$0](nn@EX.COM)s/.*/hdfs/ DEFAULT",
                "nn/h@EX.COM",
                Some("hdfs"),
                Some("hdfs"),
            ),
            ("RULE:[2:$1@$0](n@EX.COM)s/.*/hdfs/ DEFAULT", "nn/h@EX.COM", Some("nn"), Some("nn")),
            ("RULE:[2:$1@$0]([nj]n@.*)s/.*/hdfs/", "jn/h@X", Some("hdfs"), Some("hdfs")),
            ("RULE:[1:$1@$0](.*@X)s/@.*//", "bob@X", Some("bob"), Some("bob")),
            ("RULE:[1:$1@$0](.*@X)s/@.*///L", "BOB@X", Some("bob"), Some("bob")),
            ("RULE:[1:$1](.*)s/o/0/g", "foo@X", Some("f00"), Some("f00")),
            ("RULE:[1:$1]/L", "FOO@X", Some("foo"), Some("foo")),
            ("RULE:[1:$1]L", "FOO@X", Some("foo"), Some("foo")),
            ("RULE:[1:$1@$0]", "foo@X", None, Some("foo@X")),
            ("RULE:[2:$2;$1]", "a/b@X", Some("b;a"), Some("b;a")),
            ("RULE:[1:$3]", "foo@X", None, None),
            ("RULE:[1:$]", "foo@X", None, None),
            ("RULE:[1:a$1b$1c]", "foo@X", Some("afoobfooc"), Some("afoobfooc")),
            ("RULE:[1:$1](f(o+))s/f(o+)/$1x/", "foo@X", None, None),
            ("RULE:[1:$1](.*)s/(f)/$2/", "foo@X", None, None),
            ("RULE:[1:$1](.*)s/x/$2/", "foo@X", Some("foo"), Some("foo")),
            ("RULE:[2:$1](.*)s/f/$/ RULE:[1:$1]", "foo@X", Some("foo"), Some("foo")),
            ("RULE:[:$1]", "foo@X", None, None),
            ("BAD", "foo@X", None, None),
            ("DEFAULT BAD", "foo@X", None, None),
            ("", "foo@X", None, Some("foo@X")),
            ("DEFAULTDEFAULT", "u@EX.COM", Some("u"), Some("u")),
            (
                "\n  RULE:[1:$1](a.*)\n  RULE:[1:$1](f.*)s/$/_x/\n ",
                "foo@X",
                Some("foo_x"),
                Some("foo_x"),
            ),
            ("RULE:[0:x]", "foo@X", None, Some("foo@X")),
            ("RULE:[1:$0]", "foo@X", Some("X"), Some("X")),
            ("RULE:[2:$0]", "a/b", Some("null"), Some("null")),
            ("RULE:[1:$1](foo|)", "f@X", None, Some("f@X")),
            ("RULE:[1:$1](fo|foo)", "foo@X", Some("foo"), Some("foo")),
            ("RULE:[1:$1](.*)s/a/b", "foo@X", None, None),
            ("RULE:[99999999999999999999:$1]", "foo@X", None, None),
            ("RULE:[1:$99999999999999999999]", "foo@X", None, None),
        ];
        for (rules, principal, hadoop, mit) in rows {
            let found = (
                short(rules, Mechanism::Hadoop, principal),
                short(rules, Mechanism::Mit, principal),
            );
            let expected = (hadoop.map(str::to_owned), mit.map(str::to_owned));
            assert_eq!(found, expected, "{rules:?} {principal}");
        }
    }

    #[test]
    fn without_security_everybody_has_a_short_name() {
        let mut conf = Configuration::empty(Environment::empty());
        let rules = AuthToLocal::from_configuration(&conf, None).unwrap();
        assert_eq!(rules.short_name("nn/h@ANY").unwrap(), "nn");
        conf.set("hadoop.security.authentication", "kerberos", "test");
        let rules = AuthToLocal::from_configuration(&conf, Some("EX.COM")).unwrap();
        assert!(rules.short_name("nn/h@ANY").is_err());
        conf.set("hadoop.security.auth_to_local.mechanism", "heimdal", "test");
        assert!(AuthToLocal::from_configuration(&conf, None).is_err());
    }

    proptest! {
        #[test]
        fn no_rules_make_it_panic(
            rules in "(RULE:|\\[|\\]|[12]:|\\$[0-9]?|\\(|\\)|s/|/|g|L|DEFAULT|[.*a{}é\\\\ ]){0,16}",
            principal in "[a/@é]{0,8}",
        ) {
            let _ = short(&rules, Mechanism::Hadoop, &principal);
            let _ = short(&rules, Mechanism::Mit, &principal);
        }
    }

    #[test]
    fn a_rule_that_only_java_can_evaluate_excludes_only_its_own_principals() {
        let rules = "RULE:[2:$1@$0](etl.*@R)s/(?<=etl).*// DEFAULT";
        let rules = AuthToLocal::new(rules, Mechanism::Hadoop, "R").unwrap();
        assert_eq!(rules.short_name("nn/host@R").unwrap(), "nn");
        assert!(rules.short_name("etl1/host@R").is_err());
    }
}
