//! The items of `fence` in `failover`.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;

use failover::fence::{
    CheckResult, CheckState, CommaRule, FenceConfigError, FenceOptions, FenceReport, FenceTarget,
    Fencer, HeadStart, KnownHosts, MethodAttempt, Outcome, PreparedLogin, ShellOptions, SshOptions,
};
use failover::types::ActiveNode;
use hadoop_common::conf::Configuration;

fields!(CheckResult {
    method: String, subject: String, state: CheckState, found: String, remedy: Option<String>,
});
variants!(CheckState: Good, Doubtful, Bad);
variants!(CommaRule: Unambiguous, Java, WholeText);
variants!(FenceConfigError:
    NoMethods, Unreadable, UnknownMethod, NoCommand, BadUserPort, BadValue, Conf,
);
fields!(FenceConfigError::Unreadable { line: String });
fields!(FenceConfigError::UnknownMethod { name: String });
fields!(FenceConfigError::BadUserPort { argument: String });
fields!(FenceConfigError::BadValue { key: &'static str, value: String, expected: &'static str });
fields!(FenceOptions { ssh: SshOptions, shell: ShellOptions });
fields!(FenceReport { fenced_by: Option<String>, attempts: Vec<MethodAttempt> });
fields!(FenceTarget {
    node: ActiveNode, address: Option<SocketAddr>, properties: Vec<(String, String)>,
});
variants!(KnownHosts: Accept, AcceptNew, Strict);
fields!(MethodAttempt { method: String, outcome: Outcome, took: Duration });
variants!(Outcome: Fenced, NotFenced);
fields!(ShellOptions { deadline: Option<Duration>, comma: CommaRule, export_secrets: bool });
constant!(ShellOptions::DEFAULT_DEADLINE: Duration);
fields!(SshOptions {
    key_files: Vec<PathBuf>, connect_timeout: Duration, command_deadline: Duration,
    known_hosts: KnownHosts, client_config: Option<PathBuf>, run_dir: PathBuf,
});
constant!(SshOptions::DEFAULT_CONNECT_TIMEOUT: Duration);
constant!(SshOptions::DEFAULT_COMMAND_DEADLINE: Duration);
signatures! {
    FenceConfigError::Conf(String) -> FenceConfigError;
    FenceOptions::from_conf(&Configuration) -> Result<FenceOptions, FenceConfigError>;
    FenceReport::is_fenced(&FenceReport) -> bool;
    Fencer::parse(&str, FenceOptions) -> Result<Fencer, FenceConfigError>;
    Fencer::warnings(&Fencer) -> &[String];
    Fencer::delete_abandoned_files(&Fencer).await -> ();
    Fencer::obstacles(&Fencer) -> Vec<String>;
    Fencer::ssh_ports(&Fencer) -> Vec<u16>;
    Fencer::begin(&Fencer, &FenceTarget).await -> PreparedLogin;
    Fencer::begin_ahead(&Fencer, &FenceTarget).await -> PreparedLogin;
    Fencer::fence(&Fencer, &FenceTarget).await -> FenceReport;
    Fencer::fence_from(&Fencer, PreparedLogin, &FenceTarget).await -> FenceReport;
    Fencer::check(&Fencer, &FenceTarget).await -> Vec<CheckResult>;
    KnownHosts::AcceptNew(Option<PathBuf>) -> KnownHosts;
    KnownHosts::Strict(Option<PathBuf>) -> KnownHosts;
    Outcome::Fenced(String) -> Outcome;
    Outcome::NotFenced(String) -> Outcome;
    Outcome::is_fenced(&Outcome) -> bool;
    PreparedLogin::is_open(&mut PreparedLogin) -> bool;
    PreparedLogin::is_unreachable(&PreparedLogin) -> bool;
    PreparedLogin::leads_to(&PreparedLogin, &FenceTarget) -> bool;
}

async fn fencer_fence_with(
    this: &Fencer,
    ready: Option<PreparedLogin>,
    fresh: impl Future<Output = PreparedLogin>,
    target: &FenceTarget,
) -> FenceReport {
    Fencer::fence_with(this, ready, fresh, target).await
}
