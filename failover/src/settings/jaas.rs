//! Parses the part of a Java login configuration (JAAS) that concerns the login to ZooKeeper.
//!
//! Hadoop's ZKFC gets this file through `-Djava.security.auth.login.config`. Entries that need a
//! JVM are reported as errors rather than ignored. Errors never show option values, because a value
//! may be a password.

use std::iter::Peekable;
use std::path::PathBuf;
use std::str::Chars;

/// A token of a login configuration.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Token {
    /// One of `{`, `}`, `;` and `=`.
    Mark(char),
    /// A word or a quoted string.
    Text(String),
}

/// Splits a text into tokens, each with its line number. Java treats an unquoted `/` as the start
/// of a comment, whereas this parser also allows it to start a path.
fn tokens(text: &str) -> Result<Vec<(usize, Token)>, String> {
    let mut reader = Reader { rest: text.chars().peekable(), line: 1 };
    let mut found = Vec::new();
    while let Some(token) = reader.next_token()? {
        found.push((reader.line, token));
    }
    Ok(found)
}

struct Reader<'a> {
    rest: Peekable<Chars<'a>>,
    line: usize,
}

impl Reader<'_> {
    fn next_token(&mut self) -> Result<Option<Token>, String> {
        loop {
            let Some(next) = self.take() else { return Ok(None) };
            match next {
                '{' | '}' | ';' | '=' => return Ok(Some(Token::Mark(next))),
                '"' | '\'' => return self.quoted(next).map(Some),
                '/' if self.rest.peek() == Some(&'/') => self.skip_line(),
                '/' if self.rest.peek() == Some(&'*') => self.skip_comment(),
                blank if blank.is_whitespace() => {}
                first => return Ok(Some(self.word(first))),
            }
        }
    }

    fn take(&mut self) -> Option<char> {
        let next = self.rest.next()?;
        self.line += usize::from(next == '\n' || next == '\r' && self.rest.peek() != Some(&'\n'));
        Some(next)
    }

    fn skip_line(&mut self) {
        while self.rest.next_if(|next| !matches!(next, '\n' | '\r')).is_some() {}
    }

    fn skip_comment(&mut self) {
        let mut before = ' ';
        // The asterisk that opens a comment cannot also close it.
        self.take();
        while let Some(next) = self.take() {
            if (before, next) == ('*', '/') {
                return;
            }
            before = next;
        }
    }

    fn word(&mut self, first: char) -> Token {
        let mut word = String::from(first);
        let is_part = |next: &char| !next.is_whitespace() && !"{};=\"'".contains(*next);
        while let Some(next) = self.rest.next_if(is_part) {
            word.push(next);
        }
        Token::Text(word)
    }

    fn quoted(&mut self, quote: char) -> Result<Token, String> {
        let line = self.line;
        let mut text = String::new();
        loop {
            match self.take() {
                None | Some('\n') => {
                    return Err(format!("line {line}: a quoted value has no closing quote"));
                }
                Some('\\') => match self.take() {
                    Some(escaped @ ('\\' | '"' | '\'')) => text.push(escaped),
                    escape => {
                        let escape = escape.unwrap_or('\n');
                        return Err(format!(
                            "line {line}: \\{escape} in a quoted value is not supported; use the \
                             literal character instead"
                        ));
                    }
                },
                Some(end) if end == quote => return Ok(Token::Text(text)),
                Some('{') if text.ends_with('$') => {
                    return Err(format!(
                        "line {line}: ${{…}} can only be expanded by a JVM; use the literal value"
                    ));
                }
                Some(other) => text.push(other),
            }
        }
    }
}

/// A login module in a section: its class, and its options in file order.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Module {
    class: String,
    options: Vec<(String, String)>,
}

impl Module {
    /// Returns an option. Names are written as in the modules' documentation.
    fn option(&self, name: &str) -> Option<&str> {
        let last = self.options.iter().rfind(|(known, _)| known == name);
        last.map(|(_, value)| value.as_str()).filter(|value| !value.is_empty())
    }

    fn is_on(&self, name: &str) -> bool {
        self.option(name).is_some_and(|value| value.eq_ignore_ascii_case("true"))
    }
}

/// Returns the only login module of a section:
///
/// ```text
/// Client { com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true … ; };
/// ```
pub(super) fn find(text: &str, wanted: &str) -> Result<Module, String> {
    let mut parser = Parser { tokens: tokens(text)?.into_iter().peekable(), line: 1 };
    let mut others = Vec::new();
    while parser.tokens.peek().is_some() {
        let (name, mut modules) = parser.section()?;
        if name != wanted {
            others.push(name);
            continue;
        }
        return match modules.len() {
            1 => Ok(modules.remove(0)),
            count => {
                Err(format!("section {name} has {count} login modules, but must have exactly one"))
            }
        };
    }
    let others = if others.is_empty() { "none".to_owned() } else { others.join(", ") };
    Err(format!("the file has no section named {wanted} (sections found: {others})"))
}

struct Parser {
    tokens: std::iter::Peekable<std::vec::IntoIter<(usize, Token)>>,
    line: usize,
}

impl Parser {
    fn section(&mut self) -> Result<(String, Vec<Module>), String> {
        let name = self.text("a section name")?;
        self.mark('{', "an opening brace")?;
        let mut modules = Vec::new();
        while !self.has(&Token::Mark('}')) {
            modules.push(self.module()?);
        }
        self.mark(';', "a semicolon after the closing brace")?;
        Ok((name, modules))
    }

    fn module(&mut self) -> Result<Module, String> {
        let class = self.text("a login module class name")?;
        self.text("a control flag such as `required`")?;
        let mut options = Vec::new();
        while !self.has(&Token::Mark(';')) {
            let name = self.text("an option or a semicolon at the end of the module")?;
            self.mark('=', "an equals sign after the option name")?;
            options.push((name, self.text("an option value")?));
        }
        Ok(Module { class, options })
    }

    /// Consumes the next token if it equals `token`, and returns whether it did.
    fn has(&mut self, token: &Token) -> bool {
        self.tokens.next_if(|(_, next)| next == token).is_some()
    }

    fn mark(&mut self, mark: char, expected: &str) -> Result<(), String> {
        match self.next() {
            Some(Token::Mark(found)) if found == mark => Ok(()),
            _ => Err(self.missing(expected)),
        }
    }

    fn text(&mut self, expected: &str) -> Result<String, String> {
        match self.next() {
            Some(Token::Text(text)) => Ok(text),
            _ => Err(self.missing(expected)),
        }
    }

    fn missing(&self, expected: &str) -> String {
        let line = self.line;
        format!(
            "line {line}: expected {expected}; see the Java documentation on JAAS login \
             configuration files"
        )
    }

    fn next(&mut self) -> Option<Token> {
        let (line, token) = self.tokens.next()?;
        self.line = line;
        Some(token)
    }
}

const KERBEROS: &str = "Krb5LoginModule";

const DIGEST: &str = "DigestLoginModule";

/// A login method that a section can configure.
#[derive(Clone, PartialEq, Eq)]
pub(super) enum LoginModule {
    /// `org.apache.zookeeper.server.auth.DigestLoginModule`.
    Digest { user: String, password: String },
    /// `com.sun.security.auth.module.Krb5LoginModule` with a keytab.
    Keytab { principal: String, keytab: PathBuf },
}

impl LoginModule {
    /// Reads one section of a login configuration.
    pub(super) fn read(text: &str, section: &str) -> Result<Self, String> {
        let module = find(text, section)?;
        match module.class.rsplit('.').next().unwrap_or_default() {
            DIGEST => Ok(Self::Digest {
                user: needed(&module, DIGEST, "username")?,
                password: needed(&module, DIGEST, "password")?,
            }),
            KERBEROS if module.is_on("useKeyTab") => Ok(Self::Keytab {
                principal: needed(&module, KERBEROS, "principal")?,
                keytab: needed(&module, KERBEROS, "keyTab")?.into(),
            }),
            KERBEROS => Err(format!(
                "{KERBEROS} without useKeyTab=true relies on another program to renew tickets, \
                 which is not supported; set useKeyTab=true, keyTab=\"…\" and principal=\"…\""
            )),
            _ => Err(format!(
                "login module {} is not supported; use \
                 com.sun.security.auth.module.Krb5LoginModule or \
                 org.apache.zookeeper.server.auth.DigestLoginModule",
                module.class
            )),
        }
    }
}

fn needed(module: &Module, name: &str, option: &str) -> Result<String, String> {
    let value = module.option(option).map(str::to_owned);
    value.ok_or_else(|| format!("{name} requires the option {option}=\"…\""))
}

#[cfg(test)]
mod tests {
    use super::*;

    const FILE: &str = r#"
    // A section for servers.
    Server { org.apache.zookeeper.server.auth.DigestLoginModule required user_a="b"; };
    /* For their
       clients. */
    Client{
      com.sun.security.auth.module.Krb5LoginModule required
      useKeyTab=true keyTab="/etc/security/nn.keytab"
      debug='false'
      principal="nn/nn01.example@EXAMPLE" ;
    };
    Two { a.B required; c.D optional; };"#;

    #[test]
    fn every_kind_of_line_ending_ends_a_comment() {
        for ending in ["\r", "\r\n"] {
            assert!(find(&FILE.replace('\n', ending), "Client").unwrap().is_on("useKeyTab"));
        }
    }

    #[test]
    fn a_section_is_found_among_others_and_comments() {
        let module = find(FILE, "Client").unwrap();
        assert_eq!(module.class, "com.sun.security.auth.module.Krb5LoginModule");
        assert_eq!(module.option("keyTab"), Some("/etc/security/nn.keytab"));
        assert_eq!(module.option("principal"), Some("nn/nn01.example@EXAMPLE"));
        assert!(module.is_on("useKeyTab") && !module.is_on("debug") && !module.is_on("storeKey"));
    }

    #[test]
    fn syntax_errors_are_reported_with_their_line() {
        let failure = |text: &str| find(text, "Client").unwrap_err();
        assert!(failure("Server { a.B required; };").contains("Client (sections found: Server)"));
        assert!(failure("").contains("sections found: none"));
        assert!(failure("Client {\n a.B required x=\"1\n\";};").starts_with("line 2: a quoted"));
        assert!(failure("Client {\n a.B required x=\"${home}/k\";};").contains("by a JVM"));
        assert!(failure("Client { a.B required x=\"\\n\"; };").contains("\\n in a quoted value"));
        assert!(
            failure("Client {\n a.B required x=1 }")
                .starts_with("line 2: expected an option or a semicolon")
        );
        assert!(
            failure("Client { a.B required; }").contains("a semicolon after the closing brace")
        );
        assert!(failure("Client { };").contains("has 0 login modules"));
        assert!(find(FILE, "Two").unwrap_err().contains("has 2 login modules"));
    }

    #[test]
    fn quoted_password_may_contain_special_characters() {
        let module = find(r#"Client { m required password="a;b{c}=//\"\\" ; };"#, "Client");
        assert_eq!(module.unwrap().option("password"), Some(r#"a;b{c}=//"\"#));
    }

    fn read(module: &str) -> Result<LoginModule, String> {
        let text = format!("Client {{ {module} ; }};");
        LoginModule::read(&text, "Client")
    }

    #[test]
    fn both_modules_that_zookeepers_client_uses_are_read() {
        let keytab = read(
            "com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true \
         keyTab=\"/k\" storeKey=true useTicketCache=false principal=\"nn/h@R\"",
        );
        let expected = LoginModule::Keytab { principal: "nn/h@R".to_owned(), keytab: "/k".into() };
        assert!(keytab.as_ref() == Ok(&expected));
        let digest = read(
            "org.apache.zookeeper.server.auth.DigestLoginModule required username=\"zkfc\" \
         password=\"hush\"",
        );
        let (user, password) = ("zkfc".to_owned(), "hush".to_owned());
        assert!(digest.as_ref() == Ok(&LoginModule::Digest { user, password }));
    }

    #[test]
    fn missing_settings_are_named_in_the_error() {
        let failure = |module: &str| read(module).err().unwrap();
        assert!(failure("x.Krb5LoginModule required useTicketCache=true").contains("useKeyTab"));
        let no_keytab = failure("x.Krb5LoginModule required useKeyTab=true principal=\"a@R\"");
        assert!(no_keytab.contains("requires the option keyTab"));
        assert!(
            failure("x.DigestLoginModule required username=a")
                .contains("requires the option password")
        );
        assert!(
            failure("a.JndiLoginModule required").contains("a.JndiLoginModule is not supported")
        );
    }
}
