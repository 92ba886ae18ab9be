//! The archiver uses the machine's role only if no other AWS credentials are configured. One mock
//! plays both the metadata service and S3.

use std::fs;
use std::sync::{Arc, Mutex};

use axum::http::{HeaderMap, StatusCode, Uri};
use tokio::net::TcpListener;
use tokio::runtime::Runtime;

use crate::support::{ConfigDir, run_to_the_end};

const KEYS: &str = "aws_access_key_id = OWN\naws_secret_access_key = hidden\n";
const ROLE: &str = r#"{"AccessKeyId": "ROLE", "SecretAccessKey": "s", "Token": "t",
    "Expiration": "2999-01-01T00:00:00Z"}"#;

/// Returns the access key that signs the first request to S3, or else the tool's output. A name in
/// `settings` is a file below the home directory if it starts with a dot, and otherwise a variable.
fn identity(settings: &[(&str, &str)]) -> String {
    let (runtime, signer) = (Runtime::new().unwrap(), Arc::new(Mutex::new(None)));
    let seen = Arc::clone(&signer);
    let serve = move |uri: Uri, headers: HeaderMap| async move {
        let Some(authorization) = headers.get("authorization") else {
            return (StatusCode::OK, if uri.path().ends_with("/name") { ROLE } else { "name" });
        };
        let key = authorization.to_str().unwrap().split(['=', '/']).nth(1).unwrap();
        seen.lock().unwrap().get_or_insert(key.to_owned());
        (StatusCode::FORBIDDEN, "")
    };
    let listener = runtime.block_on(TcpListener::bind("127.0.0.1:0")).unwrap();
    let mock = format!("http://{}", listener.local_addr().unwrap());
    runtime.spawn(axum::serve(listener, axum::Router::new().fallback(serve)).into_future());
    let home = ConfigDir::new(&[]);
    fs::create_dir(home.path().join(".aws")).unwrap();
    let mut command = home.command();
    command.args(["restore", "--from", "s3://bucket/hdfs", "--list"]).current_dir(home.path());
    command.env("AWS_ENDPOINT_URL", &mock).env("AWS_METADATA_ENDPOINT", &mock);
    command.env("HOME", home.path()).env("BOTO_CONFIG", ".boto").env("NO_PROXY", "127.0.0.1");
    for (name, value) in settings {
        let value = value.replace("KEYS", KEYS).replace("MOCK", &mock);
        match name.starts_with('.') {
            true => fs::write(home.path().join(name), value).unwrap(),
            false => drop(command.env(name, value)),
        }
    }
    let log = run_to_the_end(command).log;
    assert!(!log.contains("hidden"), "{log}");
    signer.lock().unwrap().take().unwrap_or(log)
}

#[test]
fn the_role_of_the_machine_never_replaces_other_credentials() {
    let [config, credentials] = [".aws/config", ".aws/credentials"];
    let login = (config, "[default]\nlogin_session = x");
    let cases: &[(&[(&str, &str)], &str)] = &[
        (&[], "ROLE"),
        (&[(config, "[default]\nregion = r\n[profile a]\nlogin_session = x")], "ROLE"),
        (&[(credentials, "[DEFAULT]\nKEYS[default]\n")], "OWN"),
        (&[(config, "[profile a]\n[DEFAULT]\nKEYS"), ("AWS_PROFILE", "a")], "OWN"),
        (&[(credentials, "[DEFAULT]\naws_access_key_id = other\n[default]\nKEYS")], "OWN"),
        (&[login, (credentials, "[default]\nKEYS")], "OWN"),
        (&[login], "login_session"),
        (&[(credentials, "[DEFAULT]\nKEYS")], "[DEFAULT]"),
        (&[(config, "[DEFAULT]\ncredential_process = x\n[default]\n")], "credential_process"),
        (&[(config, "[profile default]\nregion = r\n[default]\nKEYS")], "[default]"),
        (&[(config, "[default]\nsso_account_id = 1")], "sso_account_id"),
        (&[(config, "[default]\nweb_identity_token_file = x")], "web_identity_token_file"),
        (&[(credentials, "[default]\naws_access_key_id =")], "aws_access_key_id"),
        (&[(".boto", "[Credentials]\nKEYS")], ".boto"),
        (&[(".boto", "[Credentials]\ngs_access_key_id = x")], "ROLE"),
        (&[("AWS_WEB_IDENTITY_TOKEN_FILE", "x")], "AWS_WEB_IDENTITY_TOKEN_FILE"),
        (&[("AWS_CREDENTIAL_FILE", "x")], "AWS_CREDENTIAL_FILE"),
        (&[("AWS_CONTAINER_CREDENTIALS_FULL_URI", "MOCK")], "AWS_CONTAINER_CREDENTIALS_FULL_URI"),
        (&[("AWS_EC2_METADATA_DISABLED", "True")], "AWS_EC2_METADATA_DISABLED"),
        (&[("AWS_EC2_METADATA_DISABLED", "false")], "ROLE"),
        (&[(".keys", "[default]\nKEYS"), ("AWS_CONFIG_FILE", "$HOME/.keys")], "$HOME/.keys"),
    ];
    let results = cases.iter().map(|(settings, expected)| (settings, expected, identity(settings)));
    let wrong: Vec<_> = results.filter(|(_, expected, found)| !found.contains(*expected)).collect();
    assert!(wrong.is_empty(), "{wrong:#?}");
}
