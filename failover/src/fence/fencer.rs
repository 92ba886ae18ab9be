use std::future::{self, Pending};
use std::net::IpAddr;

use hadoop_conf::Configuration;
use hadoop_process::logging::without_error_codes;
use tokio::time::Instant;
use tracing::{info, warn};

use super::methods::{Method, Methods, SshLogin};
use super::shell::ShellMethod;
use super::ssh::{ControlDir, Login, SshMethod};
use super::{
    CheckDepth, CheckResult, FenceReport, FenceTarget, MethodAttempt, MethodKind, Outcome,
};
use crate::settings::{FenceConfigError, FenceOptions, NameNodeSettings};
use crate::simulation;

impl MethodKind {
    /// Returns the kind of a line of `dfs.ha.fencing.methods`, if the line has a usable method.
    pub(crate) fn of_line(line: &str) -> Option<Self> {
        Methods::parse(line).ok()?.list.first().map(Self::of)
    }

    fn of(method: &Method) -> Self {
        match method {
            _ if method.always_succeeds() => Self::True,
            Method::Shell { .. } => Self::Script,
            Method::Ssh { .. } | Method::Unusable { .. } => Self::Ssh,
        }
    }
}

/// The methods of `dfs.ha.fencing.methods`, ready to run. Corresponds to Hadoop's `NodeFencer`.
#[derive(Clone, Debug)]
pub struct Fencer {
    methods: Vec<Method>,
    options: FenceOptions,
    warnings: Vec<String>,
    scripts_outlive_parent: bool,
}

impl Fencer {
    /// Reads the value of `dfs.ha.fencing.methods`.
    pub fn parse(methods: &str, options: FenceOptions) -> Result<Self, FenceConfigError> {
        Ok(Self::new(Methods::parse(methods)?, options))
    }

    fn new(Methods { list, mut warnings }: Methods, options: FenceOptions) -> Self {
        for method in &list {
            if let Some(problem) = method.problem() {
                warnings.push(format!("the fencing method {method} will always fail: {problem}"));
            }
            if let Method::Shell { command } = method
                && let Err(why) = options.shell.comma.command(command)
            {
                warnings.push(format!("{method} will always fail: {why}"));
            }
        }
        Self { methods: list, options, warnings, scripts_outlive_parent: false }
    }

    /// Returns the fencer with the methods that are configured for this NameNode.
    pub(crate) fn configured(
        conf: &Configuration,
        namenode: &NameNodeSettings,
    ) -> Result<Self, FenceConfigError> {
        Self::for_namenode(namenode, &FenceOptions::of_this_host(conf, &namenode.id.nameservice))
    }

    /// Like [`Fencer::configured`], for options that are already parsed.
    pub(crate) fn for_namenode(
        namenode: &NameNodeSettings,
        options: &Result<FenceOptions, FenceConfigError>,
    ) -> Result<Self, FenceConfigError> {
        let options = options.clone()?;
        let methods = namenode.fencing_methods.as_deref().ok_or(FenceConfigError::NoMethods)?;
        Ok(Self::new(Methods::parse_like_hadoop(methods)?, options))
    }

    /// Returns the startup warnings about settings that are valid but suspicious.
    pub fn warnings(&self) -> &[String] {
        &self.warnings
    }

    /// Deletes the control sockets that killed controller processes have left behind.
    pub(crate) async fn delete_abandoned_files(&self) {
        if self.ssh_at(0).is_some() && simulation::host().is_none() {
            ControlDir::delete_abandoned(&self.options.ssh.run_dir).await;
        }
    }

    /// Returns the local problems that currently prevent fencing methods from working against any
    /// target.
    pub fn obstacles(&self) -> Vec<String> {
        if self.ssh_ports().is_empty() || simulation::host().is_some() {
            return Vec::new();
        }
        let missing = ControlDir::make(&self.options.ssh.run_dir).err();
        missing.map(|why| format!("sshfence will always fail: {why}")).into_iter().collect()
    }

    /// Returns the SSH ports that the methods connect to.
    pub(crate) fn ssh_ports(&self) -> Vec<u16> {
        let port = |method: &Method| match method {
            Method::Ssh { login, .. } => Some(login.port),
            Method::Shell { .. } | Method::Unusable { .. } => None,
        };
        self.methods.iter().filter_map(port).collect()
    }

    /// Prepares the first method by logging in, if that method is `sshfence`. This does not affect
    /// the target, so it is safe to call even if fencing turns out to be unnecessary.
    pub async fn begin(&self, target: &FenceTarget) -> PreparedLogin {
        self.log_in(0, target).await
    }

    /// Logs in for the method with this index, if that method is `sshfence`.
    pub(crate) async fn log_in(&self, index: usize, target: &FenceTarget) -> PreparedLogin {
        match self.ssh_at(index) {
            Some(ssh) => PreparedLogin::new(ssh.log_in(target).await, target),
            None => PreparedLogin::default(),
        }
    }

    /// Like [`begin`](Self::begin), for a login that is kept until a failover. No command
    /// runs on the target.
    pub async fn begin_ahead(&self, target: &FenceTarget) -> PreparedLogin {
        match self.ssh_at(0) {
            Some(ssh) => PreparedLogin::new(ssh.log_in_ahead(target).await, target),
            None => PreparedLogin::default(),
        }
    }

    /// Returns the kind of each method.
    pub(crate) fn kinds(&self) -> impl Iterator<Item = MethodKind> {
        self.methods.iter().map(MethodKind::of)
    }

    fn ssh_at(&self, index: usize) -> Option<SshMethod<'_>> {
        let Some(Method::Ssh { login, .. }) = self.methods.get(index) else { return None };
        Some(self.ssh(login))
    }

    /// Runs the fencing methods in order until one of them proves that the NameNode is down. If a
    /// method fails for any reason, the next method runs. Dropping the future kills every process
    /// that it started.
    pub async fn fence(&self, target: &FenceTarget) -> FenceReport {
        self.fence_from(PreparedLogin::default(), target).await
    }

    /// Like [`fence`](Self::fence), but uses the login that [`begin`](Self::begin) has prepared.
    pub async fn fence_from(&self, head_start: PreparedLogin, target: &FenceTarget) -> FenceReport {
        self.fence_with(None, future::ready(head_start), target).await
    }

    /// Like [`fence_from`](Self::fence_from), but also uses the existing login `ready` if it still
    /// leads to the right host ([`PreparedLogin::leads_to`]). Both logins then try to fence the
    /// NameNode in parallel, and the first success counts.
    pub async fn fence_with(
        &self,
        ready: Option<PreparedLogin>,
        fresh: impl Future<Output = PreparedLogin>,
        target: &FenceTarget,
    ) -> FenceReport {
        let ready = ready.filter(|ready| ready.leads_to(target));
        let mut logins = Some((ready, fresh));
        let mut attempts = Vec::new();
        for index in 0..self.methods.len() {
            // The prepared logins belong to the first method only.
            let attempt = self.run_method(index, logins.take(), target).await;
            let fenced = attempt.outcome.is_fenced();
            attempts.push(attempt);
            if fenced {
                return FenceReport { fenced_by: Some(self.label(index)), attempts };
            }
        }
        FenceReport { fenced_by: None, attempts }
    }

    /// Performs a dry run of the fencing methods, which sends no kill and runs no script.
    pub async fn check(&self, target: &FenceTarget, depth: CheckDepth) -> Vec<CheckResult> {
        let mut rows = Vec::new();
        for (index, method) in self.methods.iter().enumerate() {
            let text = self.label(index);
            let results = match method {
                Method::Shell { command } => self.shell(command).check(&text, target).await,
                Method::Ssh { login, .. } => self.ssh(login).check(&text, target, depth).await,
                Method::Unusable { problem, .. } => {
                    let remedy = "correct dfs.ha.fencing.methods, and reload the controllers";
                    vec![CheckResult::bad(&text, "method", problem.to_string(), remedy)]
                }
            };
            let kind = Some(MethodKind::of(method));
            rows.extend(results.into_iter().map(|row| CheckResult { kind, ..row }));
        }
        rows
    }

    /// Runs the script with this index, which continues if this process exits.
    pub(crate) async fn run_script(self, index: usize, target: &FenceTarget) -> MethodAttempt {
        let fencer = Self { scripts_outlive_parent: true, ..self };
        fencer.run_method(index, None::<(_, Pending<_>)>, target).await
    }

    /// Runs the method with this index. `logins` are an open login and a new login for `sshfence`.
    pub(crate) async fn run_method(
        &self,
        index: usize,
        logins: Option<(Option<PreparedLogin>, impl Future<Output = PreparedLogin>)>,
        target: &FenceTarget,
    ) -> MethodAttempt {
        let (method, count) = (&self.methods[index], self.methods.len());
        info!("fencing {}: trying method {} of {count}, {method}", target.node, index + 1);
        let started = Instant::now();
        let outcome = match method {
            Method::Unusable { problem, .. } => Outcome::NotFenced(problem.to_string()),
            Method::Shell { command } => self.shell(command).fence(target).await,
            Method::Ssh { login, .. } => {
                let ssh = self.ssh(login);
                match logins {
                    None => ssh.fence(target).await,
                    Some((ready, fresh)) => {
                        let fresh = async {
                            match fresh.await.login {
                                Some(login) => login,
                                None => ssh.log_in(target).await,
                            }
                        };
                        match ready.and_then(|ready| ready.login) {
                            Some(ready) => ssh.race(ready, fresh, target).await,
                            None => ssh.fence_through(fresh.await, target).await,
                        }
                    }
                }
            }
        };
        // The reason is stored in the failover history and shown on the status pages.
        let outcome = match outcome {
            Outcome::NotFenced(why) => Outcome::NotFenced(without_error_codes(&why)),
            fenced @ Outcome::Fenced(_) => fenced,
        };
        let attempt = MethodAttempt { method: self.label(index), outcome, took: started.elapsed() };
        match attempt.outcome {
            Outcome::Fenced(_) => info!("fencing {}: {attempt}", target.node),
            Outcome::NotFenced(_) => warn!("fencing {}: {attempt}", target.node),
        }
        attempt
    }

    /// Returns the name of a method in reports. Check results are grouped by this name, so methods
    /// that differ only in their hidden arguments also get their position in the list.
    pub(crate) fn label(&self, index: usize) -> String {
        let method = &self.methods[index];
        let name = method.to_string();
        let is_ambiguous =
            self.methods.iter().any(|other| other != method && other.to_string() == name);
        if is_ambiguous { format!("{name} #{}", index + 1) } else { name }
    }

    fn shell<'a>(&'a self, argument: &'a str) -> ShellMethod<'a> {
        ShellMethod {
            argument,
            options: &self.options.shell,
            outlives_parent: self.scripts_outlive_parent,
        }
    }

    fn ssh<'a>(&'a self, login: &'a SshLogin) -> SshMethod<'a> {
        SshMethod { login, options: &self.options.ssh }
    }
}

/// The SSH login that [`Fencer::begin`](super::Fencer::begin) has attempted in advance for the
/// first method. It is empty if that method is not `sshfence`. The login has not affected the
/// NameNode yet. Dropping it closes the connection.
#[derive(Debug, Default)]
pub struct PreparedLogin {
    login: Option<Login>,
    /// The IP address of the NameNode's host at the time of the login.
    host: Option<IpAddr>,
}

impl PreparedLogin {
    fn new(login: Login, target: &FenceTarget) -> Self {
        Self { login: Some(login), host: target.address.map(|address| address.ip()) }
    }

    /// Whether an SSH connection appears to be open. The target is not contacted.
    pub fn is_open(&mut self) -> bool {
        self.login.as_mut().is_some_and(Login::is_open)
    }

    /// Waits, without a timeout, for a response from the target. Returns false if the connection is
    /// closed. No command runs on the target.
    pub async fn ping(&mut self) -> bool {
        let Some(login) = &mut self.login else { return false };
        login.ping().await;
        login.is_open()
    }

    /// Waits, without a timeout, for the target to show that no process listens on the NameNode's
    /// port. Only a login from [`Fencer::begin_ahead`] is used, and only if its key has no forced
    /// command. This runs a command, so the caller must be fencing a NameNode that seems to have
    /// exited.
    pub async fn shows_free_port(&self, target: &FenceTarget) -> bool {
        let Some(login) = &self.login else { return false };
        login.shows_free_port(target).await
    }

    /// Whether the login failed because the host is unreachable.
    pub fn is_unreachable(&self) -> bool {
        self.login.as_ref().is_some_and(Login::is_unreachable)
    }

    /// Whether the login was made at the target's current IP address. If the DNS record has
    /// changed, the login may lead to another machine, where a free port proves nothing.
    pub fn leads_to(&self, target: &FenceTarget) -> bool {
        self.host.is_some() && self.host == target.address.map(|address| address.ip())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::types::{ActiveNode, NameNodeId};

    fn target() -> FenceTarget {
        let id = NameNodeId::new("ns1", "nn1");
        let node = ActiveNode { id, hostname: "nn01".to_owned(), port: 8020, zkfc_port: 8019 };
        FenceTarget { node, address: None, properties: Vec::new() }
    }

    /// A login on a host that the NameNode has left would find no process, and report success.
    #[test]
    fn a_login_leads_only_to_the_address_at_which_it_was_opened() {
        let leads = |host: &str, address: &str| {
            PreparedLogin { login: None, host: host.parse().ok() }
                .leads_to(&FenceTarget { address: address.parse().ok(), ..target() })
        };
        assert!(leads("127.0.0.1", "127.0.0.1:8020"));
        assert!(!leads("127.0.0.1", "127.0.0.2:8020"));
        assert!(!leads("unresolved", "unresolved"));
    }

    /// The test runs itself in a second process, which exits as soon as its script has started.
    #[tokio::test]
    async fn a_script_outlives_the_controller() {
        const DIRECTORY: &str = "SCRIPT_DIRECTORY";
        let appearance = async |path: std::path::PathBuf| {
            while !path.exists() {
                tokio::time::sleep(std::time::Duration::from_millis(10)).await;
            }
        };
        if let Ok(directory) = std::env::var(DIRECTORY) {
            // The last delay gives a wrong kill the time to arrive.
            let methods = format!(
                "shell(cd {directory}; touch started; until test -e exited; do sleep 0.01; done; \
                 sleep 0.3; touch finished)"
            );
            let fencer = Fencer::parse(&methods, FenceOptions::default()).unwrap();
            let target = target();
            tokio::select! {
                attempt = fencer.run_script(0, &target) => panic!("{attempt:?}"),
                () = appearance(format!("{directory}/started").into()) => std::process::exit(0),
            }
        }
        let directory = tempfile::tempdir().unwrap();
        let mut controller = std::process::Command::new(std::env::current_exe().unwrap());
        controller.arg("a_script_outlives_the_controller").env(DIRECTORY, directory.path());
        assert!(controller.stdout(std::process::Stdio::null()).status().unwrap().success());
        std::fs::write(directory.path().join("exited"), "").unwrap();
        let finished = appearance(directory.path().join("finished"));
        tokio::time::timeout(std::time::Duration::from_secs(10), finished).await.unwrap();
    }

    #[test]
    fn every_command_except_a_literal_true_is_a_script() {
        use MethodKind::*;
        let methods = "sshfence\nshell(off || true)\nshell(/opt/true)\nshell( /bin/true )";
        let fencer = Fencer::parse(methods, FenceOptions::default()).unwrap();
        assert!(fencer.kinds().eq([Ssh, Script, Script, True]));
        assert_eq!(
            MethodKind::of_line("org.apache.hadoop.ha.ShellCommandFencer(off)"),
            Some(Script)
        );
    }

    /// Hadoop 2.7 passed a command with a comma to bash unchanged.
    #[tokio::test]
    async fn fc_098_a_command_with_a_comma_fences() {
        let command = r#"test "$target_host" = nn01 -a a,b = a,b"#;
        let fencer = Fencer::parse(&format!("shell({command})"), FenceOptions::default()).unwrap();
        assert!(fencer.warnings().is_empty(), "{:?}", fencer.warnings());
        let rows = fencer.check(&target(), CheckDepth::Login).await;
        assert_eq!(rows[0].method, "shell(test …)");
        let report = fencer.fence(&target()).await;
        assert!(report.fenced_by.is_some(), "{report}");
    }

    #[tokio::test]
    async fn methods_that_differ_only_in_hidden_arguments_have_separate_results() {
        let fencer =
            Fencer::parse("shell(true 'a)\nshell(true b)", FenceOptions::default()).unwrap();
        let rows = fencer.check(&target(), CheckDepth::Login).await;
        assert_eq!([&rows[0].method, &rows[1].method], ["shell(true …) #1", "shell(true …) #2"]);
        assert_eq!(rows[1].kind, Some(MethodKind::Script));
    }

    #[test]
    fn a_method_that_always_fails_is_reported_at_start() {
        let fencer = Fencer::parse("shell(a,b)\nsshfence", FenceOptions::default()).unwrap();
        assert_eq!(fencer.warnings().len(), 1);
        assert!(fencer.warnings()[0].contains("always fail"));
        let calm = Fencer::parse("sshfence\nshell(a b)", FenceOptions::default()).unwrap();
        assert!(calm.warnings().is_empty());
    }

    #[tokio::test]
    async fn fc_093_an_unusable_method_fails_and_no_script_may_follow_it() {
        Methods::parse_like_hadoop("sshfence(:0)\nshell(true)").unwrap_err();
        let methods = Methods::parse_like_hadoop("sshfence(:0)\norg.example.Fencer").unwrap();
        let fencer = Fencer::new(methods, FenceOptions::default());
        let report = fencer.fence(&target()).await;
        assert!(!report.attempts[0].outcome.is_fenced(), "{report}");
        assert_eq!(report.attempts.len(), 2);
        assert_eq!(report.fenced_by, None);
    }
}
