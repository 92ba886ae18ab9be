use proptest::prelude::*;

use crate::xml::*;

struct OneFile;

impl Includes for OneFile {
    fn include(&mut self, href: &str) -> Result<Option<Vec<ParsedProperty>>, ConfError> {
        let key = "k".to_owned();
        let value = Some("inc".to_owned());
        let sources = Vec::new();
        let file = None;
        let property = ParsedProperty { key, value, is_final: false, sources, file };
        Ok((href == "inc.xml").then(|| vec![property]))
    }

    fn entity(&mut self, href: &str) -> Result<Option<String>, ConfError> {
        Ok((href == "ent.xml").then(|| "<property name='k' value='ent'/>".to_owned()))
    }
}

fn parse(body: &str) -> Result<String, ConfError> {
    parse_declared("", body)
}

/// Parses a file with these declarations in its DOCTYPE.
fn parse_declared(declarations: &str, body: &str) -> Result<String, ConfError> {
    let xi = "xmlns:xi=\"http://www.w3.org/2001/XInclude\"";
    let doctype = match declarations {
        "" => String::new(),
        _ => format!("<!DOCTYPE configuration [{declarations}]>"),
    };
    let text = format!("{doctype}<configuration {xi}>{body}</configuration>");
    let found = parse_properties(&text, Path::new("t.xml"), &mut OneFile)?;
    let shown = found.iter().map(|property| {
        let value = property.value.as_deref().unwrap_or("-");
        format!("[{}|{value}|{}]", property.key, property.is_final)
    });
    Ok(shown.collect())
}

/// JN-141, JN-142. Compared with Hadoop 3.4.3's own parser, file by file.
#[test]
fn properties_are_read_as_java_reads_them() {
    let rows = [
        ("<property><name> k </name><value> v </value></property>", "[k| v |false]"),
        ("<property><name>k</name><value/></property>", "[k|-|false]"),
        ("<property><name>k</name></property>", "[k|-|false]"),
        ("<property><name>k</name><value>a</value><final> true </final></property>", "[k|a|false]"),
        ("<property><name>k</name><value>a</value><final>true</final></property>", "[k|a|true]"),
        ("<property><name>k</name><final>true</final></property>", "[k|-|true]"),
        ("<property name='k' value='v'/>", "[k|v|false]"),
        ("<property name=' k ' value='v'/>", "[ k |v|false]"),
        ("<property name='k' value='v'><value>w</value></property>", "[k|w|false]"),
        ("<property name='k' value='v'><value/></property>", "[k|v|false]"),
        ("<property name='k' value=''/>", "[k||false]"),
        ("<property name='k' value='a' final='true'/>", "[k|a|true]"),
        ("<property name='k' value='a' final='TRUE'/>", "[k|a|false]"),
        ("<property><name>k</name> junk <value>v</value> junk </property>", "[k|v|false]"),
        (
            "<property><name>k</name><!-- c --><value>a<!-- c -->b</value></property>",
            "[k|ab|false]",
        ),
        ("<property><name>k</name><value>a<b>c</b>d</value></property>", "[k|acd|false]"),
        (
            "<property><name>k</name><value><![CDATA[a<b]]> &amp;c</value></property>",
            "[k|a<b &c|false]",
        ),
        (
            "<configuration><property><name>k</name><value>v</value></property></configuration>",
            "[k|v|false]",
        ),
        ("<property><value>v</value></property>", ""),
        ("<property><name>k</name><value>v</value><name>k2</name></property>", "[k2|v|false]"),
        ("<property><name></name><value>v</value></property>", ""),
        ("<foo><property><name>k</name><value>v</value></property></foo>", "[k|v|false]"),
        ("<property><value>v</value><name>k</name></property>", "[k|v|false]"),
        ("<property><name>k</name><value>a</value><value>b</value></property>", "[k|b|false]"),
        ("<property><name>k</name><value>a</value><value></value></property>", "[k|a|false]"),
        (
            "<property><name>k</name><value>a</value><tag>T</tag><description>d</description></property>",
            "[k|a|false]",
        ),
        ("<xi:include href='nope.xml'><xi:fallback/></xi:include>", ""),
        (
            "<xi:include href='nope.xml'><xi:fallback><property name='k' value='f'/></xi:fallback></xi:include>",
            "[k|f|false]",
        ),
        (
            "<xi:include href='inc.xml'><xi:fallback><property name='k' value='f'/></xi:fallback></xi:include>",
            "[k|inc|false]",
        ),
        ("<xi:include/>", ""),
        (
            "<property><name>k</name><value>a</value><xi:include href='inc.xml'/></property>",
            "[k|inc|false][k|a|false]",
        ),
    ];
    for (body, expected) in rows {
        assert_eq!(parse(body).unwrap(), expected, "{body}");
    }
}

#[test]
fn a_missing_include_is_fatal_without_fallback() {
    assert!(matches!(
        parse("<xi:include href='nope.xml'/>"),
        Err(ConfError::IncludeMissing { .. })
    ));
}

#[test]
fn a_syntax_error_is_reported_with_its_position() {
    let text = "<configuration>\n  <property>\n    <name>k</nam>\n</configuration>";
    let error = parse_properties(text, Path::new("hdfs-site.xml"), &mut OneFile).unwrap_err();
    assert!(error.to_string().starts_with("hdfs-site.xml:3:"), "{error}");
}

/// Compared with Hadoop 3.4.3's own parser.
#[test]
fn entities_expand_to_their_text() {
    let rows = [
        (
            "<!ENTITY h 'nn1.example.com'>",
            "<value>&h;:8020</value>",
            "[k|nn1.example.com:8020|false]",
        ),
        ("<!ENTITY a 'x'><!ENTITY b '&a;y'>", "<value>&b;&lt;&#65;</value>", "[k|xy<A|false]"),
        ("<!ENTITY v '<value>v</value>'>", "&v;", "[k|v|false]"),
        ("<!ENTITY gone SYSTEM 'gone.xml'>", "<value>v</value>", "[k|v|false]"),
    ];
    for (declared, value, expected) in rows {
        let found =
            parse_declared(declared, &format!("<property><name>k</name>{value}</property>"));
        assert_eq!(found.unwrap(), expected, "{declared}");
    }
    let found = parse_declared("<!ENTITY e SYSTEM \"ent.xml\">", "&e;");
    assert_eq!(found.unwrap(), "[k|ent|false]");
    let missing = parse_declared("<!ENTITY e SYSTEM 'gone.xml'>", "&e;").unwrap_err();
    assert!(missing.to_string().contains("unknown entity reference"), "{missing}");
}

#[test]
fn entities_that_expand_without_bound_are_refused() {
    let tenfold =
        |name: char, of: char| format!("<!ENTITY {name} '{}'>", format!("&{of};").repeat(10));
    let levels: String = ('b'..='h').zip('a'..).map(|(name, of)| tenfold(name, of)).collect();
    let in_depth = (format!("<!ENTITY a 'aaaaaaaaaa'>{levels}"), "&h;".to_owned());
    let in_breadth = (format!("<!ENTITY a '{}'>", "a".repeat(100_000)), "&a;".repeat(1000));
    let in_circles = ("<!ENTITY a '&b;&b;'><!ENTITY b '&a;&a;'>".to_owned(), "&a;".repeat(100_000));
    let escaped = ["&#38;", "&#x026;"].map(|ampersand| {
        let hundredfold = format!("{ampersand}a;").repeat(100);
        (format!("{}<!ENTITY b '{hundredfold}'>", in_breadth.0), "&b;".repeat(10))
    });
    let many = ((0..1001).map(|n| format!("<!ENTITY e{n} ''>")).collect(), String::new());
    let often = ("<!ENTITY a ''>".to_owned(), "&a;".repeat(100_001));
    for (declared, body) in
        [in_depth, in_breadth, in_circles, many, often].into_iter().chain(escaped)
    {
        let error = parse_declared(&declared, &body).unwrap_err();
        assert!(matches!(error, ConfError::EntitiesRefused { .. }), "{error}");
    }
}

#[test]
fn deep_nesting_is_survived() {
    let parse_nested = |depth: usize| {
        let text = format!("{}{}", "<a>".repeat(depth), "</a>".repeat(depth));
        parse_properties(&text, Path::new("deep.xml"), &mut OneFile)
    };
    assert!(parse_nested(65_000).is_ok_and(|properties| properties.is_empty()));
    // The XML parser allows 65,535 levels.
    assert!(parse_nested(200_000).is_err_and(|error| error.to_string().contains("deep.xml")));
}

proptest! {
    #[test]
    fn no_text_makes_it_panic(
        text in "(<configuration>|<property>|</property>|<name>|</name>|<value|/>|>|<|&|;|<!--|-->|<!\\[CDATA\\[|\\]\\]>|<!DOCTYPE|[ak é'\"=]){0,24}"
    ) {
        let _ = parse_properties(&text, Path::new("t.xml"), &mut OneFile);
    }
}

#[test]
fn thousands_of_attributes_or_namespaces_are_refused() {
    for (name, count) in [("a", 1001), ("xmlns:a", 10_001)] {
        let attributes: String = (0..count).map(|n| format!(" {name}{n}='{n}'")).collect();
        let error = parse_declared("", &format!("<x{attributes}/>")).unwrap_err();
        assert!(matches!(error, ConfError::Malformed { .. }), "{error}");
    }
}
