//! Parses the value of `dfs.ha.fencing.methods`.

use std::fmt;

use hadoop_conf::redact_command;

use crate::settings::FenceConfigError;

/// The characters that Java's `trim` removes.
const BLANK: fn(char) -> bool = |c| c <= ' ';

/// All methods in order, with warnings about suspicious lines.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Methods {
    pub(super) list: Vec<Method>,
    pub(super) warnings: Vec<String>,
}

impl Methods {
    /// Parses the value, like Hadoop's `NodeFencer.parseMethods`. Unlike in Hadoop, an empty list
    /// is an error, because it cannot fence a NameNode.
    pub(super) fn parse(value: &str) -> Result<Self, FenceConfigError> {
        let methods = Self::parse_like_hadoop(value)?;
        methods.list.iter().find_map(Method::problem).cloned().map_or(Ok(methods), Err)
    }

    /// Like [`Methods::parse`], but accepts the values with which Hadoop's ZKFC starts. A method
    /// that this controller cannot run always fails.
    pub(super) fn parse_like_hadoop(value: &str) -> Result<Self, FenceConfigError> {
        let mut methods = Self { list: Vec::new(), warnings: Vec::new() };
        for whole in value.split('\n') {
            let line = whole.split('#').next().unwrap_or_default().trim_matches(BLANK);
            if !line.is_empty() {
                methods.push(line)?;
                methods.suspect(whole);
            }
        }
        if methods.list.is_empty() {
            let problem = FenceConfigError::NoMethods;
            methods.list.push(Method::Unusable { text: "(none)".to_owned(), problem });
        }
        Ok(methods)
    }

    fn push(&mut self, line: &str) -> Result<(), FenceConfigError> {
        let method = match Method::parse(line) {
            Err(problem) if is_valid_for_hadoop(&problem) => {
                let redacted = line.split_once('(').map(|(name, _)| format!("{name}(…)"));
                Method::Unusable { text: redacted.unwrap_or_else(|| line.to_owned()), problem }
            }
            method => method?,
        };
        // After a method that always fails, a last resort such as `true` would report success while
        // the NameNode still serves.
        if matches!(method, Method::Shell { .. })
            && let Some(problem) = self.list.iter().find_map(Method::problem)
        {
            return Err(problem.clone());
        }
        self.list.push(method);
        Ok(())
    }

    fn suspect(&mut self, line: &str) {
        if let Some(method @ Method::Shell { .. }) = self.list.last()
            && line.contains('#')
        {
            self.warnings.push(format!(
                "dfs.ha.fencing.methods: the line of {method} is run only up to its '#', which \
                 starts a comment. If the '#' is part of the command, put the command in a script"
            ));
        }
    }
}

/// One line of `dfs.ha.fencing.methods`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Method {
    /// `shell(COMMAND)`.
    Shell {
        /// The command as written in the configuration.
        command: String,
    },
    /// `sshfence`, `sshfence(…)`.
    Ssh {
        /// The whole method as written in the configuration.
        text: String,
        /// The login that the argument describes.
        login: SshLogin,
    },
    /// A method that this controller cannot run, such as a Java class.
    Unusable {
        /// The method without its argument.
        text: String,
        /// The reason why the method always fails.
        problem: FenceConfigError,
    },
}

impl Method {
    /// Whether the method is a literal `true`, which reports success without fencing anything.
    pub(super) fn always_succeeds(&self) -> bool {
        matches!(self, Self::Shell { command } if matches!(command.trim(), "true" | "/bin/true" | "/usr/bin/true"))
    }

    pub(super) fn problem(&self) -> Option<&FenceConfigError> {
        if let Self::Unusable { problem, .. } = self { Some(problem) } else { None }
    }

    /// Parses a line whose comment has been removed, like Hadoop's `NodeFencer.createFenceMethod`.
    fn parse(line: &str) -> Result<Self, FenceConfigError> {
        let unreadable = || FenceConfigError::Unreadable { line: line.to_owned() };
        let (name, argument) = match line.split_once('(') {
            None => (line, None),
            Some((name, rest)) => (name, Some(rest.strip_suffix(')').ok_or_else(unreadable)?)),
        };
        if !is_name(name) || argument.is_some_and(|text| !is_argument(text)) {
            return Err(unreadable());
        }
        match name {
            "shell" | "org.apache.hadoop.ha.ShellCommandFencer" => {
                let command = argument.ok_or(FenceConfigError::NoCommand)?.to_owned();
                Ok(Self::Shell { command })
            }
            "sshfence" | "org.apache.hadoop.ha.SshFenceByTcpPort" => {
                Ok(Self::Ssh { text: line.to_owned(), login: SshLogin::parse(argument)? })
            }
            _ => Err(FenceConfigError::UnknownMethod { name: name.to_owned() }),
        }
    }
}

/// Whether Hadoop's ZKFC may start despite this problem. A name without a package is taken for a
/// misspelling, not for a Java class.
fn is_valid_for_hadoop(problem: &FenceConfigError) -> bool {
    match problem {
        FenceConfigError::UnknownMethod { name } => name.contains('.') || name == "powershell",
        FenceConfigError::BadUserPort { argument } => {
            argument.split_once(':').is_none_or(|(_, port)| port.parse::<u32>().is_ok())
        }
        _ => false,
    }
}

fn is_name(text: &str) -> bool {
    let allowed = |byte: u8| byte.is_ascii_alphanumeric() || byte == b'.' || byte == b'$';
    !text.is_empty() && text.bytes().all(allowed)
}

/// Whether Hadoop's regular expression accepts the argument. In Java, `.` does not match a line
/// terminator.
fn is_argument(text: &str) -> bool {
    !text.is_empty() && !text.contains(['\r', '\n', '\u{85}', '\u{2028}', '\u{2029}'])
}

/// Omits the arguments of a command, because they may contain a password.
impl fmt::Display for Method {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Shell { command } => write!(f, "shell({})", redact_command(command)),
            Self::Ssh { text, .. } | Self::Unusable { text, .. } => f.write_str(text),
        }
    }
}

/// The default SSH port, as in Hadoop.
pub(super) const SSH_PORT: u16 = 22;

/// The user and the port with which `sshfence` logs in.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct SshLogin {
    /// The login user; `None` means the user that runs this process.
    pub(super) user: Option<String>,
    pub(super) port: u16,
}

impl SshLogin {
    /// Parses the argument of `sshfence`: `USER`, `:PORT` or `USER:PORT`.
    fn parse(argument: Option<&str>) -> Result<Self, FenceConfigError> {
        let Some(argument) = argument else { return Ok(Self { user: None, port: SSH_PORT }) };
        let bad = || FenceConfigError::BadUserPort { argument: argument.to_owned() };
        let (user, port) = match argument.split_once(':') {
            None => (argument, SSH_PORT),
            Some((user, port)) => (user, port_of(port).ok_or_else(bad)?),
        };
        // The name becomes an argument of ssh.
        if user.starts_with('-') || user.contains(char::is_whitespace) {
            return Err(bad());
        }
        Ok(Self { user: (!user.is_empty()).then(|| user.to_owned()), port })
    }
}

fn port_of(text: &str) -> Option<u16> {
    let is_number = text.bytes().all(|byte| byte.is_ascii_digit());
    text.parse().ok().filter(|port| is_number && *port != 0)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shown(value: &str) -> Vec<String> {
        let whole = |method: &Method| match method {
            Method::Shell { command } => format!("shell({command})"),
            _ => method.to_string(),
        };
        Methods::parse(value).unwrap().list.iter().map(whole).collect()
    }

    fn login(value: &str) -> SshLogin {
        match &Methods::parse(value).unwrap().list[0] {
            Method::Ssh { login, .. } => login.clone(),
            _ => panic!("{value} is not sshfence"),
        }
    }

    fn refused(value: &str) -> FenceConfigError {
        Methods::parse(value).unwrap_err()
    }

    #[test]
    fn fc_093_sshfence_takes_user_and_port() {
        let of = |user: Option<&str>, port| SshLogin { user: user.map(str::to_owned), port };
        assert_eq!(login("sshfence"), of(None, 22));
        assert_eq!(login("sshfence(u)"), of(Some("u"), 22));
        assert_eq!(login("sshfence(:2222)"), of(None, 2222));
        assert_eq!(login("sshfence(u:2222)"), of(Some("u"), 2222));
    }

    #[test]
    fn fc_093_lines_that_hadoop_cannot_parse_are_refused() {
        for value in
            ["sshfence()", "shell()", "shell (x)", "shell(x", "shell(echo '#x')", "shell(a\nb)"]
        {
            let error = refused(value);
            assert!(matches!(error, FenceConfigError::Unreadable { .. }), "{value}: {error}");
        }
        assert_eq!(refused("shell"), FenceConfigError::NoCommand);
        for argument in ["u:", "u:1:2", "u:65536", ":99999999999", "u:x", "u:+1", ":0"] {
            let error = refused(&format!("sshfence({argument})"));
            assert!(matches!(error, FenceConfigError::BadUserPort { .. }), "{argument}: {error}");
        }
    }

    #[test]
    fn fc_093_unknown_method_names_are_refused_with_a_remedy() {
        for value in ["Shell(x)", "powershell(x)", "org.example.Fencer", "SshFence"] {
            let error = refused(value);
            assert!(matches!(error, FenceConfigError::UnknownMethod { .. }), "{value}: {error}");
            assert!(error.to_string().contains("shell(/path/to/script)"), "{error}");
        }
    }

    #[test]
    fn fc_093_argument_extends_to_the_last_parenthesis() {
        assert_eq!(shown("shell(a) shell(b)"), ["shell(a) shell(b)"]);
        assert_eq!(shown("shell(a),shell(b)"), ["shell(a),shell(b)"]);
    }

    #[test]
    fn fc_093_lines_comments_and_blanks() {
        let value = "\r\n  sshfence # first\r\n# nothing\n\n\tshell(/bin/a b)  ";
        assert_eq!(shown(value), ["sshfence", "shell(/bin/a b)"]);
    }

    #[test]
    fn class_names_stand_for_the_built_in_methods() {
        let ssh = "org.apache.hadoop.ha.SshFenceByTcpPort(u:2222)";
        assert_eq!(login(ssh), SshLogin { user: Some("u".to_owned()), port: 2222 });
        assert_eq!(shown("org.apache.hadoop.ha.ShellCommandFencer(x)"), ["shell(x)"]);
    }

    #[test]
    fn empty_method_list_can_never_fence() {
        for value in ["", " \n\t", "# sshfence"] {
            assert_eq!(refused(value), FenceConfigError::NoMethods);
        }
        assert!(FenceConfigError::NoMethods.to_string().contains("cannot fence"));
    }

    #[test]
    fn a_command_cut_by_a_comment_is_reported() {
        let methods = Methods::parse("shell(a) # b)\nsshfence # fine").unwrap();
        assert_eq!(methods.warnings.len(), 1);
        assert!(methods.warnings[0].contains("'#'"));
    }

    #[test]
    fn a_user_cannot_smuggle_options_into_ssh() {
        for argument in ["-oProxyCommand=x", "a b"] {
            let error = refused(&format!("sshfence({argument})"));
            assert!(matches!(error, FenceConfigError::BadUserPort { .. }), "{error}");
        }
    }

    #[test]
    fn fc_093_a_java_class_is_refused_only_before_a_script() {
        let parse = |next| Methods::parse_like_hadoop(&format!("org.example.Power(a)\n{next}"));
        for next in ["", "sshfence"] {
            assert!(parse(next).unwrap().list[0].problem().is_some(), "{next}");
        }
        for next in ["shell(/bin/true)", "sshfence\nshell(true)", "shell(/opt/page)"] {
            assert!(matches!(parse(next), Err(FenceConfigError::UnknownMethod { .. })), "{next}");
        }
    }
}
