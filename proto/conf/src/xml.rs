use std::path::{Path, PathBuf};

use hadoop_process::host::files;
use roxmltree::{Document, Node, ParsingOptions};
use url::Url;

use super::encoding::{Entities, decode};
use super::error::{ConfError, MAX_ENTITIES, MAX_INCLUDE_DEPTH, MAX_INCLUDES, MAX_TOTAL_BYTES};
use super::values::java_trim;

/// One `<property>` element. Properties are kept in file order. A property without a value only
/// carries `is_final`.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct ParsedProperty {
    pub(super) key: String,
    pub(super) value: Option<String>,
    pub(super) is_final: bool,
    /// `<source>` elements, oldest first; the file itself is not among them.
    pub(super) sources: Vec<String>,
    /// The file that contains the property, which may be an included file; `None` for built-in
    /// defaults.
    pub(super) file: Option<PathBuf>,
}

impl ParsedProperty {
    fn bytes(&self) -> usize {
        [&self.key].into_iter().chain(&self.value).chain(&self.sources).map(String::len).sum()
    }
}

/// A reader for the files that a site file refers to. `None` means that a file does not exist.
pub(super) trait Includes {
    /// Reads the target of an `xi:include`. If it does not exist, `xi:fallback` applies.
    fn include(&mut self, href: &str) -> Result<Option<Vec<ParsedProperty>>, ConfError>;

    /// The text of an external entity.
    fn entity(&mut self, href: &str) -> Result<Option<String>, ConfError>;
}

/// The maximum number of XML nodes. It bounds memory use, and is far above the size of Hadoop's
/// files.
const MAX_NODES: u32 = 1_000_000;

/// The maximum numbers of an element's attributes, and of namespace bindings. The parser's time
/// grows with their square.
const MAX_ATTRIBUTES: u32 = 1000;
const MAX_NAMESPACES: u32 = 10_000;

/// Parses a configuration file. Elements are matched by local name at any position. Stray text and
/// comments between them are skipped, as in Hadoop's event reader. Java: `Configuration.Parser`.
pub(super) fn parse_properties(
    text: &str,
    path: &Path,
    includes: &mut dyn Includes,
) -> Result<Vec<ParsedProperty>, ConfError> {
    let refusal = || ConfError::EntitiesRefused { path: path.to_owned() };
    if text.matches("<!ENTITY").count() > MAX_ENTITIES {
        return Err(refusal());
    }
    let entities = Entities::read(text, |href| includes.entity(href))?;
    if entities.expand_too_far(text) {
        return Err(refusal());
    }
    let external = |_public: Option<&str>, href: &str| Ok(entities.external(href));
    let options = ParsingOptions {
        allow_dtd: true,
        nodes_limit: MAX_NODES,
        attributes_limit: MAX_ATTRIBUTES,
        namespaces_limit: MAX_NAMESPACES,
        entity_resolver: Some(&external),
    };
    let document = Document::parse_with_options(text, options).map_err(|e| malformed(path, &e))?;
    let mut parser = PropertyParser { path: path.to_owned(), ..PropertyParser::default() };
    // Iterate instead of recursing, because a deeply nested file could overflow the stack.
    let mut open: Vec<Node<'_, '_>> = Vec::new();
    for node in document.root_element().descendants() {
        while let Some(ended) = open.pop_if(|last| Some(*last) != node.parent()) {
            parser.close(ended)?;
        }
        parser.open(node, includes)?;
        open.push(node);
    }
    open.into_iter().rev().try_for_each(|ended| parser.close(ended))?;
    Ok(parser.found)
}

fn malformed(path: &Path, error: &roxmltree::Error) -> ConfError {
    let at = error.pos();
    let problem = match error {
        // The name may be the rest of a password that contains an ampersand.
        roxmltree::Error::UnknownEntityReference(..) => "unknown entity reference".to_owned(),
        _ => error.to_string(),
    };
    ConfError::Malformed { path: path.to_owned(), line: at.row, column: at.col, problem }
}

/// The parser state. It mirrors Hadoop's parser so that both interpret unusual files identically,
/// such as files with a misplaced `<value>`, a repeated name, or elements within a value.
#[derive(Default)]
struct PropertyParser {
    path: PathBuf,
    in_token: bool,
    token: String,
    name: Option<String>,
    value: Option<String>,
    is_final: bool,
    sources: Vec<String>,
    href: String,
    fallback_allowed: bool,
    fallback_entered: bool,
    found: Vec<ParsedProperty>,
}

impl PropertyParser {
    fn open(&mut self, node: Node<'_, '_>, includes: &mut dyn Includes) -> Result<(), ConfError> {
        if node.is_text() && self.in_token {
            self.token.push_str(node.text().unwrap_or_default());
        }
        if !node.is_element() {
            return Ok(());
        }
        match node.tag_name().name() {
            "property" => self.open_property(node),
            "name" | "value" | "final" | "source" | "tag" => {
                self.in_token = true;
                self.token.clear();
            }
            "include" => self.open_include(node, includes)?,
            "fallback" => self.fallback_entered = true,
            _ => {}
        }
        Ok(())
    }

    fn open_property(&mut self, node: Node<'_, '_>) {
        (self.name, self.value, self.is_final) = (None, None, false);
        self.sources.clear();
        for attribute in node.attributes() {
            let text = attribute.value();
            match attribute.name() {
                "name" => self.name = Some(text.to_owned()),
                "value" => self.value = Some(text.to_owned()),
                "final" => self.is_final = text == "true",
                "source" => self.sources.push(text.to_owned()),
                _ => {}
            }
        }
    }

    fn open_include(
        &mut self,
        node: Node<'_, '_>,
        includes: &mut dyn Includes,
    ) -> Result<(), ConfError> {
        let Some(href) = node.attributes().find(|attribute| attribute.name() == "href") else {
            return Ok(());
        };
        href.value().clone_into(&mut self.href);
        match includes.include(&self.href)? {
            Some(properties) => self.found.extend(properties),
            None => self.fallback_allowed = true,
        }
        Ok(())
    }

    fn close(&mut self, node: Node<'_, '_>) -> Result<(), ConfError> {
        if !node.is_element() {
            return Ok(());
        }
        match node.tag_name().name() {
            "name" if !self.token.is_empty() => self.name = Some(java_trim(&self.token).to_owned()),
            "value" if !self.token.is_empty() => self.value = Some(self.token.clone()),
            "final" => self.is_final = self.token == "true",
            "source" => self.sources.push(self.token.clone()),
            "include" => return self.close_include(),
            "property" => self.close_property(),
            _ => {}
        }
        Ok(())
    }

    fn close_include(&mut self) -> Result<(), ConfError> {
        if self.fallback_allowed && !self.fallback_entered {
            let (path, href) = (self.path.clone(), self.href.clone());
            return Err(ConfError::IncludeMissing { path, href });
        }
        (self.fallback_allowed, self.fallback_entered) = (false, false);
        Ok(())
    }

    fn close_property(&mut self) {
        // A fallback applies only if the target of its include was not found.
        if self.fallback_entered && !self.fallback_allowed {
            return;
        }
        if let Some(key) = self.name.clone() {
            let (value, sources) = (self.value.clone(), self.sources.clone());
            let file = Some(self.path.clone());
            self.found.push(ParsedProperty { key, value, is_final: self.is_final, sources, file });
        }
    }
}

/// Reads one site file and all the files that it includes.
///
/// As in Hadoop, an included file is looked up first in the configuration directory (Hadoop uses
/// the class path), and then next to the site file. Finally, it is looked up next to the including
/// file, so that a tree of includes can live in a subdirectory, and in the working directory. URLs
/// other than `file:` are never fetched, and are treated as missing. Java:
/// `Configuration.Parser.handleInclude`.
pub(super) struct ResourceReader<'a> {
    conf_dir: Option<&'a Path>,
    /// Files being read, outermost first.
    open: Vec<PathBuf>,
    included: usize,
    /// The size of all files so far. A file counts with its properties if entities make it larger.
    total_bytes: usize,
}

impl<'a> ResourceReader<'a> {
    pub(super) fn new(conf_dir: Option<&'a Path>) -> ResourceReader<'a> {
        ResourceReader { conf_dir, open: Vec::new(), included: 0, total_bytes: 0 }
    }

    /// The properties of `path` and its includes; `None` if the file does not exist.
    pub(super) fn read(&mut self, path: &Path) -> Result<Option<Vec<ParsedProperty>>, ConfError> {
        let before = self.total_bytes;
        let Some(text) = read_text(path)? else { return Ok(None) };
        self.open.push(path.to_owned());
        let properties = self.count(before + text.len()).and_then(|()| {
            let properties = parse_properties(&text, path, self)?;
            self.count(before + properties.iter().map(ParsedProperty::bytes).sum::<usize>())?;
            Ok(properties)
        });
        self.open.pop();
        properties.map(Some)
    }

    fn count(&mut self, total_bytes: usize) -> Result<(), ConfError> {
        self.total_bytes = self.total_bytes.max(total_bytes);
        match self.open.first().filter(|_| self.total_bytes > MAX_TOTAL_BYTES) {
            Some(path) => Err(ConfError::IncludesTooLarge { path: path.clone() }),
            None => Ok(()),
        }
    }

    fn locate(&self, href: &str) -> Option<PathBuf> {
        let url = Url::parse(href).ok().filter(|url| url.scheme() == "file");
        let decoded = url.and_then(|url| url.to_file_path().ok());
        let href =
            href.strip_prefix("file://").or_else(|| href.strip_prefix("file:")).unwrap_or(href);
        if href.contains("://") {
            return decoded;
        }
        let beside = |file: Option<&PathBuf>| Some(file?.parent()?.join(href));
        let candidates = [
            self.conf_dir.map(|dir| dir.join(href)),
            beside(self.open.first()),
            beside(self.open.last()),
            Some(PathBuf::from(href)),
            decoded,
        ];
        candidates.into_iter().flatten().find(|path| path.is_file())
    }

    fn is_open(&self, path: &Path) -> bool {
        let same = |open: &PathBuf| open.canonicalize().ok() == path.canonicalize().ok();
        self.open.iter().any(same)
    }
}

impl Includes for ResourceReader<'_> {
    fn include(&mut self, href: &str) -> Result<Option<Vec<ParsedProperty>>, ConfError> {
        let path = self.open.last().cloned().unwrap_or_default();
        self.included += 1;
        if self.included > MAX_INCLUDES || self.open.len() > MAX_INCLUDE_DEPTH {
            return Err(ConfError::TooManyIncludes { path });
        }
        match self.locate(href) {
            Some(target) if self.is_open(&target) => {
                Err(ConfError::IncludeLoop { path, href: href.to_owned() })
            }
            Some(target) => self.read(&target),
            None => Ok(None),
        }
    }

    fn entity(&mut self, href: &str) -> Result<Option<String>, ConfError> {
        let text = self.locate(href).map_or(Ok(None), |path| read_text(&path))?;
        self.count(self.total_bytes + text.as_ref().map_or(0, String::len))?;
        Ok(text)
    }
}

fn read_text(path: &Path) -> Result<Option<String>, ConfError> {
    match files::read_small(path) {
        Ok(bytes) => decode(bytes, path).map(Some),
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => Ok(None),
        Err(error) => Err(ConfError::Unreadable {
            path: path.to_owned(),
            source: files::explain(path, error),
        }),
    }
}

#[cfg(test)]
mod xml_tests;

#[cfg(test)]
mod tests {
    use std::fs;

    use tempfile::TempDir;

    use super::*;

    const XI: &str = "xmlns:xi='http://www.w3.org/2001/XInclude'";

    fn write(dir: &TempDir, name: &str, body: &str) -> PathBuf {
        let path = dir.path().join(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(&path, format!("<configuration {XI}>{body}</configuration>")).unwrap();
        path
    }

    fn keys(found: Option<Vec<ParsedProperty>>) -> Vec<String> {
        found.unwrap().into_iter().map(|property| property.key).collect()
    }

    /// JN-141.
    #[test]
    fn includes_are_resolved_relative_to_the_including_file() {
        let dir = TempDir::new().unwrap();
        let site = write(&dir, "core-site.xml", "<xi:include href='sub/a.xml'/>");
        write(&dir, "sub/a.xml", "<xi:include href='b.xml'/><property name='a' value='1'/>");
        write(&dir, "sub/b.xml", "<property name='b' value='1'/>");
        assert_eq!(keys(ResourceReader::new(None).read(&site).unwrap()), ["b", "a"]);
    }

    #[test]
    fn the_configuration_directory_comes_first_and_file_urls_work() {
        let (conf, other) = (TempDir::new().unwrap(), TempDir::new().unwrap());
        write(&conf, "x.xml", "<property name='from-conf' value='1'/>");
        let absolute = write(&other, "y.xml", "<property name='by-url' value='1'/>");
        write(&other, "x.xml", "<property name='beside' value='1'/>");
        let body =
            format!("<xi:include href='x.xml'/><xi:include href='file://{}'/>", absolute.display());
        let site = write(&other, "site.xml", &body);
        let found = ResourceReader::new(Some(conf.path())).read(&site).unwrap();
        assert_eq!(keys(found), ["from-conf", "by-url"]);
    }

    #[test]
    fn an_include_loop_is_refused() {
        let dir = TempDir::new().unwrap();
        let site = write(&dir, "a.xml", "<xi:include href='b.xml'/>");
        write(&dir, "b.xml", "<xi:include href='./a.xml'/>");
        let error = ResourceReader::new(None).read(&site).unwrap_err();
        assert!(matches!(error, ConfError::IncludeLoop { .. }), "{error}");
    }

    #[test]
    fn includes_are_counted_and_never_fetched_from_the_network() {
        let dir = TempDir::new().unwrap();
        let many = "<xi:include href='x.xml'/>".repeat(MAX_INCLUDES + 1);
        write(&dir, "x.xml", "");
        let site = write(&dir, "many.xml", &many);
        assert!(matches!(
            ResourceReader::new(None).read(&site),
            Err(ConfError::TooManyIncludes { .. })
        ));
        let remote = "<xi:include href='http://127.0.0.1:1/x.xml'><xi:fallback/></xi:include>";
        let site = write(&dir, "remote.xml", remote);
        assert!(keys(ResourceReader::new(None).read(&site).unwrap()).is_empty());
    }

    #[test]
    fn includes_and_their_entities_have_a_common_size_limit() {
        let dir = TempDir::new().unwrap();
        let text = "x".repeat(1 << 20);
        let doctype = format!("<!DOCTYPE configuration [<!ENTITY x '{}'>]>", &text[..1 << 14]);
        let property =
            format!("<property><name>a</name><value>{}</value></property>", "&x;".repeat(64));
        write(&dir, "large.xml", &format!("<property name='a' value='{text}'/>"));
        let expanding = format!("{doctype}<configuration>{property}</configuration>");
        fs::write(dir.path().join("expanding.xml"), expanding).unwrap();
        for name in ["large.xml", "expanding.xml"] {
            let site = write(&dir, "site.xml", &format!("<xi:include href='{name}'/>").repeat(65));
            let refused = ResourceReader::new(None).read(&site).map(drop);
            assert!(matches!(&refused, Err(ConfError::IncludesTooLarge { path }) if *path == site));
        }
    }

    #[test]
    fn an_entity_may_be_defined_in_a_separate_file() {
        let dir = TempDir::new().unwrap();
        let path = dir.path().join("core-site.xml");
        let doctype = "<!DOCTYPE configuration [<!ENTITY common SYSTEM 'common.ent'>]>";
        fs::write(&path, format!("{doctype}<configuration>&common;</configuration>")).unwrap();
        let common = "<?xml version='1.0' encoding='UTF-8'?>\n<property name='a' value='1'/>";
        fs::write(dir.path().join("common.ent"), common).unwrap();
        assert_eq!(keys(ResourceReader::new(None).read(&path).unwrap()), ["a"]);
        assert!(ResourceReader::new(None).read(&dir.path().join("absent.xml")).unwrap().is_none());
    }
}
