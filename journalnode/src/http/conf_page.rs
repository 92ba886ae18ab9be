//! `/conf`: the configuration of the running daemon. Source: `ConfServlet`.

use std::collections::BTreeSet;
use std::sync::Arc;

use axum::body::Body;
use axum::extract::State;
use axum::http::header::ACCEPT;
use axum::http::{HeaderMap, Response, StatusCode, Uri};
use hadoop_conf::{Configuration, Property, secret_keys, trimmed_strings};
use regex::{Regex, RegexBuilder};
use serde_json::{Value, json};

use super::page::{ErrorPage, Query, escape, page};
use super::site::Shared;

const XML: &str = "text/xml;charset=utf-8";

const JSON: &str = "application/json;charset=utf-8";

pub(super) async fn conf(
    State(shared): State<Arc<Shared>>,
    uri: Uri,
    headers: HeaderMap,
) -> Response<Body> {
    let query = Query::parse(uri.query());
    let conf = &shared.site.conf;
    let listing = Listing { conf, redactor: &Redactor::new(conf) };
    let name = query.value("name").filter(|name| !name.is_empty());
    let is_meant = |property: &Property| name.is_none_or(|name| property.key == name);
    let properties: Vec<Property> = conf.properties().filter(is_meant).collect();
    let accept = headers.get(ACCEPT).and_then(|accept| accept.to_str().ok());
    match (name, properties.first()) {
        (Some(name), None) => {
            let (status, message) = (StatusCode::NOT_FOUND, &format!("Property {name} not found"));
            ErrorPage { status, message, path: uri.path(), servlet: "conf" }.response()
        }
        _ if !accept.unwrap_or_default().contains("json") => page(XML, listing.xml(&properties)),
        (Some(_), Some(property)) => page(JSON, listing.json_one(property)),
        (None, _) => page(JSON, listing.json(&properties)),
    }
}

const KEY: &str = "hadoop.security.sensitive-config-keys";

/// Matches the keys that are always hidden: ZooKeeper credentials (`scheme:user:password`), and a key
/// that only Hadoop 3.5 has in its default patterns.
const ALWAYS_HIDDEN: &str = r"(zk|zookeeper)[.-]auth$|fs.s3a.encryption.context";

/// The patterns that apply if none are configured.
const FALLBACK: &str = "secret$,password$,ssl.keystore.pass$,credential$,oauth.*token";

/// The maximum size of a compiled pattern, in bytes.
const MAX_PATTERN_BYTES: usize = 1 << 20;

/// Hides the values of keys that hold secrets (`ConfigRedactor`).
#[derive(Debug)]
struct Redactor {
    /// The compiled patterns, or `None` if a pattern is invalid and the sensitive keys therefore
    /// cannot be identified.
    patterns: Option<Vec<Regex>>,
    /// The keys whose values contain a secret, whatever their names are.
    secret_keys: BTreeSet<String>,
}

impl Redactor {
    fn new(conf: &Configuration) -> Self {
        let list = conf.string(KEY).ok().flatten().unwrap_or_else(|| FALLBACK.to_owned());
        let compile = |pattern: &String| {
            RegexBuilder::new(pattern).case_insensitive(true).size_limit(MAX_PATTERN_BYTES).build()
        };
        let mut patterns = trimmed_strings(&list);
        patterns.push(ALWAYS_HIDDEN.to_owned());
        let patterns = patterns.iter().map(compile).collect::<Result<_, _>>().ok();
        let by_name = Self { patterns, secret_keys: BTreeSet::new() };
        Self { secret_keys: secret_keys(conf, |key| by_name.hides(key)), ..by_name }
    }

    /// Whether the value of this key must not be shown.
    fn hides(&self, key: &str) -> bool {
        self.patterns.as_ref().is_none_or(|all| all.iter().any(|pattern| pattern.is_match(key)))
            || self.secret_keys.contains(key)
    }
}

/// Properties as `/conf` shows them.
struct Listing<'a> {
    conf: &'a Configuration,
    redactor: &'a Redactor,
}

impl Listing<'_> {
    /// Returns the properties in Hadoop's XML format, without expanding variables.
    fn xml(&self, properties: &[Property]) -> String {
        const HEAD: &str = r#"<?xml version="1.0" encoding="UTF-8" standalone="no"?>"#;
        let lines: String = properties.iter().map(|one| self.xml_property(one) + "\n").collect();
        format!("{HEAD}<configuration>\n{lines}</configuration>")
    }

    fn xml_property(&self, property: &Property) -> String {
        let raw = self.conf.raw(&property.key).unwrap_or(&property.value);
        let value = if self.redactor.hides(&property.key) { "******" } else { raw };
        format!(
            "<property><name>{}</name><value>{}</value><final>{}</final><source>{}</source></property>",
            xml_text(&property.key),
            xml_text(value),
            property.is_final,
            xml_text(&property.resource),
        )
    }

    /// Returns all properties as JSON, with variables expanded.
    fn json(&self, properties: &[Property]) -> String {
        let all: Vec<Value> = properties.iter().map(|one| self.json_property(one)).collect();
        json!({ "properties": all }).to_string()
    }

    /// Returns one property as JSON.
    fn json_one(&self, property: &Property) -> String {
        json!({ "property": self.json_property(property) }).to_string()
    }

    fn json_property(&self, property: &Property) -> Value {
        let hidden = self.redactor.hides(&property.key);
        let value = if hidden { "<redacted>" } else { property.value.as_str() };
        json!({
            "key": property.key,
            "value": value,
            "isFinal": property.is_final,
            "resource": property.resource,
        })
    }
}

/// Escapes text, and drops the control characters that XML 1.0 forbids even in escaped form.
fn xml_text(text: &str) -> String {
    let allowed: String =
        text.chars().filter(|c| !c.is_control() || matches!(c, '\t' | '\n' | '\r')).collect();
    escape(&allowed)
}

#[cfg(test)]
mod tests {
    use hadoop_conf::Environment;

    use super::*;

    fn redactor(list: Option<&str>) -> Redactor {
        let mut conf = Configuration::empty(Environment::empty());
        if let Some(list) = list {
            conf.set(KEY, list, "test");
        }
        Redactor::new(&conf)
    }

    #[test]
    fn secrets_are_hidden_by_the_name_of_their_key() {
        let redactor = redactor(None);
        assert!(redactor.hides("ssl.server.keystore.password"));
        assert!(redactor.hides("x.secret"));
        assert!(redactor.hides("javax.net.ssl.trustStorePassword"));
        assert!(!redactor.hides("dfs.journalnode.rpc-address"));
        assert!(!redactor.hides("password.file"));
    }

    #[test]
    fn configured_patterns_replace_the_defaults() {
        let redactor = redactor(Some("token\n, ^my\\."));
        assert!(redactor.hides("a.token.b") && redactor.hides("my.key"));
        assert!(!redactor.hides("password"));
        for key in ["ha.zookeeper.auth", "hadoop.zk.auth", "yarn.resourcemanager.zk-auth"] {
            assert!(redactor.hides(key), "{key}");
        }
    }

    #[test]
    fn a_broken_pattern_hides_everything() {
        assert!(redactor(Some("(")).hides("dfs.journalnode.rpc-address"));
    }

    fn conf() -> Configuration {
        let mut conf = Configuration::empty(Environment::empty());
        conf.set("b.password", "geheim", "site");
        conf.set("a", "<${c}>", "site");
        conf.set("c", "1", "site");
        conf
    }

    #[test]
    fn jn_131_xml_shows_raw_values_sorted_and_escaped() {
        let conf = conf();
        let listing = Listing { conf: &conf, redactor: &Redactor::new(&conf) };
        let properties: Vec<Property> = conf.properties().collect();
        let xml = listing.xml(&properties);
        assert!(xml.contains("<name>a</name><value>&lt;${c}&gt;</value><final>false</final>"));
        assert!(xml.contains("<name>b.password</name><value>******</value>"));
        assert!(!xml.contains("geheim"));
        assert!(xml.find("<name>a<") < xml.find("<name>c<"));
    }

    #[test]
    fn jn_131_json_shows_expanded_values() {
        let conf = conf();
        let listing = Listing { conf: &conf, redactor: &Redactor::new(&conf) };
        let properties: Vec<Property> = conf.properties().collect();
        let json: Value = serde_json::from_str(&listing.json(&properties)).unwrap();
        let first = json!({"key": "a", "value": "<1>", "isFinal": false, "resource": "site"});
        assert_eq!(json["properties"][0], first);
        assert_eq!(json["properties"][1]["value"], "<redacted>");
        assert_eq!(
            serde_json::from_str::<Value>(&listing.json_one(&properties[0])).unwrap(),
            json!({ "property": first })
        );
    }
}
