//! `/jmx`: serves Hadoop's management beans under the same names, for existing monitoring tools.
//! Source: `JMXJsonServlet`.

mod bean;
pub(super) mod journal_beans;
mod process_beans;

use std::collections::BTreeMap;
use std::sync::Arc;

use axum::body::Body;
use axum::extract::State;
use axum::http::header::{ACCESS_CONTROL_ALLOW_METHODS, ACCESS_CONTROL_ALLOW_ORIGIN, USER_AGENT};
use axum::http::{HeaderMap, Response, Uri};
use axum::response::IntoResponse;
use bean::to_json;
use hadoop_peers::journal_client::JournalBeans;
use wildmatch::WildMatch;

use super::page::{Query, page};
use super::site::Shared;

pub(super) use bean::{Attribute, Bean, Kind, Value};

/// Hadoop writes `utf8` without a hyphen.
const JSON: &str = "application/json; charset=utf8";

pub(super) async fn jmx(
    State(shared): State<Arc<Shared>>,
    uri: Uri,
    headers: HeaderMap,
) -> Response<Body> {
    let query = Query::parse(uri.query());
    let mut beans = journal_beans::all(shared).await;
    if !is_from_cluster_poller(&uri, &headers) {
        beans.iter_mut().for_each(Bean::make_additions_numeric);
    }
    let answer = answer(&query, &beans);
    let headers = [(ACCESS_CONTROL_ALLOW_METHODS, "GET"), (ACCESS_CONTROL_ALLOW_ORIGIN, "*")];
    (headers, page(JSON, to_json(&answer))).into_response()
}

/// Whether a request comes from this project's daemons or tools, which would mistake a node without
/// `Standing` for Hadoop's JournalNode.
fn is_from_cluster_poller(uri: &Uri, headers: &HeaderMap) -> bool {
    headers.get_all("prefer").iter().any(|value| value == JournalBeans::TEXT_PREFERENCE)
        || is_from_release_0_2(uri, headers)
}

/// Release 0.2.0 sends no `Prefer` header, so it is recognized by its query and by the absence of a
/// user agent. With Kerberos, it appends its user name to that query.
fn is_from_release_0_2(uri: &Uri, headers: &HeaderMap) -> bool {
    uri.query().and_then(|query| query.split("&user.name=").next())
        == Some("qry=Hadoop:service=JournalNode,name=Journal*")
        && !headers.contains_key(USER_AGENT)
}

/// Handles a query. The status is always 200, because Hadoop sets an error status only after it has
/// sent the headers.
fn answer(query: &Query, beans: &[Bean]) -> Value {
    let shown = match query.value("get") {
        Some(wanted) => one_attribute(wanted, beans),
        None => by_name(query.value("qry").unwrap_or("*:*"), beans),
    };
    shown.unwrap_or(Value::Record(Vec::new()))
}

fn by_name(pattern: &str, beans: &[Bean]) -> Result<Value, MalformedName> {
    let pattern = ObjectName::parse(pattern)?;
    let matching = beans.iter().filter(|bean| pattern.matches(&bean.name));
    Ok(listed(matching.map(whole).collect()))
}

fn one_attribute(wanted: &str, beans: &[Bean]) -> Result<Value, MalformedName> {
    let Some((pattern, attribute)) = split(wanted) else {
        return Ok(Value::Record(error("query format is not as expected.").into()));
    };
    let pattern = ObjectName::parse(pattern)?;
    let mut shown = Vec::new();
    for bean in beans.iter().filter(|bean| pattern.matches(&bean.name)) {
        let found = bean.attributes.iter().find(|one| one.shown_name() == attribute);
        let mut fields = head(bean);
        match found.filter(|found| found.value != Value::Null) {
            Some(found) => fields.push((attribute.to_owned(), found.value.clone())),
            None => {
                fields.extend(error(&format!("No attribute with name {attribute} was found.")));
                // Hadoop stops at the first bean that lacks the attribute.
                shown.push(Value::Record(fields));
                break;
            }
        }
        shown.push(Value::Record(fields));
    }
    Ok(listed(shown))
}

/// Splits at `::` like Java's `split`, which drops empty parts at the end.
fn split(wanted: &str) -> Option<(&str, &str)> {
    let mut parts: Vec<&str> = wanted.split("::").collect();
    while parts.last().is_some_and(|part| part.is_empty()) {
        parts.pop();
    }
    match parts.as_slice() {
        [name, attribute] => Some((name, attribute)),
        _ => None,
    }
}

fn listed(beans: Vec<Value>) -> Value {
    Value::Record(vec![("beans".to_owned(), Value::List(beans))])
}

fn whole(bean: &Bean) -> Value {
    let attributes = bean.attributes.iter().map(|one| (one.shown_name(), one.value.clone()));
    Value::Record(head(bean).into_iter().chain(attributes).collect())
}

fn head(bean: &Bean) -> Vec<(String, Value)> {
    let modeler_type = bean.modeler_type.as_str().into();
    vec![("name".to_owned(), bean.text.as_str().into()), ("modelerType".to_owned(), modeler_type)]
}

fn error(message: &str) -> [(String, Value); 2] {
    [("result".to_owned(), "ERROR".into()), ("message".to_owned(), message.into())]
}

/// A name that is not of the form `domain:key=value,…`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct MalformedName;

/// The name of a bean, or a pattern for names (`javax.management.ObjectName`).
#[derive(Clone, Debug, PartialEq, Eq)]
struct ObjectName {
    domain: String,
    properties: BTreeMap<String, String>,
    /// Whether the pattern allows additional properties.
    open: bool,
}

impl ObjectName {
    /// Creates the name of a bean. No character is treated as a wildcard.
    fn new(domain: &str, properties: &[(&str, &str)]) -> Self {
        let properties = properties
            .iter()
            .map(|(key, value)| ((*key).to_owned(), (*value).to_owned()))
            .collect();
        Self { domain: domain.to_owned(), properties, open: false }
    }

    /// Parses a name or a pattern. An empty string means `*:*`.
    fn parse(text: &str) -> Result<Self, MalformedName> {
        if text.is_empty() {
            return Self::parse("*:*");
        }
        let (domain, list) = text.split_once(':').ok_or(MalformedName)?;
        if domain.contains('\n') {
            return Err(MalformedName);
        }
        let mut name = Self { domain: domain.to_owned(), properties: BTreeMap::new(), open: false };
        let mut rest = Some(list);
        while let Some(list) = rest {
            rest = name.read_property(list)?;
        }
        Ok(name)
    }

    /// Whether a bean's name matches this pattern.
    fn matches(&self, name: &Self) -> bool {
        let fits = |(key, pattern): (&String, &String)| {
            name.properties.get(key).is_some_and(|value| WildMatch::new(pattern).matches(value))
        };
        WildMatch::new(&self.domain).matches(&name.domain)
            && (self.open || self.properties.len() == name.properties.len())
            && self.properties.iter().all(fits)
    }

    /// Reads the first property of a list and returns the rest of the list.
    fn read_property<'a>(&mut self, list: &'a str) -> Result<Option<&'a str>, MalformedName> {
        if let Some(rest) = list.strip_prefix('*') {
            if std::mem::replace(&mut self.open, true) {
                return Err(MalformedName);
            }
            return after_comma(rest);
        }
        let (key, list) = list.split_once('=').ok_or(MalformedName)?;
        if key.is_empty() || key.contains([',', ':', '*', '?', '\n']) {
            return Err(MalformedName);
        }
        let (value, rest) = list.split_at(value_length(list)?);
        match self.properties.insert(key.to_owned(), value.to_owned()) {
            None => after_comma(rest),
            Some(_) => Err(MalformedName),
        }
    }
}

fn after_comma(rest: &str) -> Result<Option<&str>, MalformedName> {
    match rest.strip_prefix(',') {
        Some(rest) => Ok(Some(rest)),
        None if rest.is_empty() => Ok(None),
        None => Err(MalformedName),
    }
}

/// Returns the length in bytes of the first value in a list. A quoted value may contain any
/// character.
fn value_length(list: &str) -> Result<usize, MalformedName> {
    if !list.starts_with('"') {
        let value = list.split(',').next().unwrap_or_default();
        return if value.contains(['=', ':', '"', '\n']) {
            Err(MalformedName)
        } else {
            Ok(value.len())
        };
    }
    let mut escaped = false;
    for (index, c) in list.char_indices().skip(1) {
        match c {
            '\n' => break,
            _ if escaped => escaped = false,
            '\\' => escaped = true,
            '"' => return Ok(index + 1),
            _ => {}
        }
    }
    Err(MalformedName)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn ask(query: &str) -> String {
        let beans = [
            Bean::hadoop("One", None).plain("A", 1_u64).plain("N", Value::Null),
            Bean::hadoop("Two", None).plain("A", 2_u64),
        ];
        to_json(&answer(&Query::parse(Some(query)), &beans)).replace(['\n', ' '], "")
    }

    #[test]
    fn a_header_requests_the_text_attributes_for_any_query_and_user_agent() {
        let is_poller = |preference: &str| {
            let request = axum::http::Request::get("/jmx").header(USER_AGENT, "proxy");
            let request = request.header("Prefer", preference).body(()).unwrap();
            is_from_cluster_poller(request.uri(), request.headers())
        };
        assert_eq!(["text-attributes", "wait=5"].map(is_poller), [true, false]);
    }

    const ONE: &str = r#"{"name":"Hadoop:service=JournalNode,name=One","modelerType":"One""#;

    #[test]
    fn jn_133_qry_chooses_beans() {
        assert_eq!(
            ask("qry=Hadoop:service=JournalNode,name=One"),
            format!(r#"{{"beans":[{ONE},"A":1,"N":null}}]}}"#)
        );
        assert_eq!(ask("").matches("modelerType").count(), 2);
        assert_eq!(ask("qry=Hadoop:name=Three,*"), r#"{"beans":[]}"#);
        assert_eq!(ask("qry=nonsense"), "{}");
    }

    #[test]
    fn jn_133_get_chooses_an_attribute() {
        let name = "Hadoop:service=JournalNode,name=One";
        assert_eq!(ask(&format!("get={name}::A")), format!(r#"{{"beans":[{ONE},"A":1}}]}}"#));
        for absent in ["B", "N"] {
            let message = format!("Noattributewithname{absent}wasfound.");
            assert_eq!(
                ask(&format!("get={name}::{absent}")),
                format!(r#"{{"beans":[{ONE},"result":"ERROR","message":"{message}"}}]}}"#)
            );
        }
        let unexpected = r#"{"result":"ERROR","message":"queryformatisnotasexpected."}"#;
        assert_eq!(ask(&format!("get={name}")), unexpected);
        assert_eq!(ask(&format!("get={name}::")), unexpected);
        assert_eq!(ask("get=x::A"), "{}");
        assert_eq!(ask("get=*:*::A").matches("\"A\"").count(), 2);
    }

    fn hadoop(name: &str) -> ObjectName {
        ObjectName::new("Hadoop", &[("service", "JournalNode"), ("name", name)])
    }

    fn fits(pattern: &str, name: &str) -> bool {
        ObjectName::parse(pattern).unwrap().matches(&hadoop(name))
    }

    #[test]
    fn jn_133_names_fit_patterns_in_any_order_of_properties() {
        assert!(fits("*:*", "x") && fits("", "x"));
        assert!(fits("Hadoop:service=JournalNode,name=Journal-j1", "Journal-j1"));
        assert!(fits("Hadoop:name=Journal-j1,service=JournalNode", "Journal-j1"));
        assert!(fits("Hadoop:service=JournalNode,name=Journal-*", "Journal-j1"));
        assert!(fits("Had?op:*,name=*fo", "JournalNodeInfo"));
        assert!(!fits("Hadoop:service=JournalNode", "x"));
        assert!(fits("Hadoop:service=JournalNode,*", "x"));
        assert!(!fits("java.lang:*", "x"));
        assert!(!fits("Hadoop:service=JournalNode,name=journal-*", "Journal-j1"));
    }

    #[test]
    fn jn_133_malformed_names_are_reported() {
        for text in [
            "Hadoop",
            "Hadoop:",
            "Hadoop:x",
            "Hadoop:a=b,",
            "Hadoop:=b",
            "Hadoop:a=b,a=c",
            "Hadoop:a=b=c",
            "Hadoop:*,*",
            "Hadoop:a=\"b",
            "Hadoop:a=b:c",
            "Hadoop:*x",
        ] {
            assert_eq!(ObjectName::parse(text), Err(MalformedName), "{text}");
        }
        assert!(ObjectName::parse("d:a=\"b,\\\"=:\",c=d").is_ok());
    }

    proptest! {
        #[test]
        fn object_name_parser_never_panics(text in "\\PC{0,40}", name in "\\PC{0,20}") {
            if let Ok(pattern) = ObjectName::parse(&text) {
                pattern.matches(&hadoop(&name));
            }
        }

        #[test]
        fn text_matches_itself_with_any_part_replaced_by_a_wildcard(
            a in "[a-z]{0,8}",
            b in "[a-z]{0,8}",
            c in "[a-z]{0,8}",
        ) {
            let text = format!("{a}{b}{c}");
                        let pattern = format!("*:name={a}*{c},*");
            prop_assert!(fits(&pattern, &text));
        }
    }
}
