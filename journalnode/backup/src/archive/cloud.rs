//! Reads credentials and endpoints from the same variables and files as the cloud providers' own
//! tools.

use std::collections::BTreeMap;
use std::{env, fs};

use anyhow::{Result, anyhow, bail, ensure};
use configparser::ini::Ini;
use hadoop_process::host::files;
use hyper::Uri;
use hyper::header::HeaderValue;
use object_store::ObjectStoreScheme;
use url::Url;

type Variables = BTreeMap<String, String>;
type Sections = BTreeMap<String, Variables>;

const ENDPOINT: &str = "endpoint_url";

/// The AWS credential variables. They must all come from one source, because a session token is
/// valid only with the access key that it was issued for.
const AWS_CREDENTIALS: [&str; 3] =
    ["AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_SESSION_TOKEN"];

/// Profile keys for credential sources that `object_store` does not support. `object_store` would
/// silently fall back to the machine's role.
const UNSUPPORTED_KEYS: [&str; 6] = [
    "role_arn",
    "credential_process",
    "credential_source",
    "source_profile",
    "sso_session",
    "sso_start_url",
];

/// Further profile keys that select other credentials than the machine's role. Access keys take
/// precedence over them.
const OTHER_SOURCE_KEYS: [&str; 5] = [
    "aws_access_key_id",
    "login_session",
    "sso_account_id",
    "sso_role_name",
    "web_identity_token_file",
];

/// The section whose settings apply to all other sections of an AWS file.
const INHERITED_SECTION: &str = "DEFAULT";

/// The variables that `object_store` copies into HTTP headers without checking them.
const HEADER_VARIABLES: [&str; 6] = [
    "AWS_ACCESS_KEY_ID",
    "AWS_REGION",
    "AWS_SESSION_TOKEN",
    "AWS_TOKEN",
    "AZURE_STORAGE_ACCOUNT_NAME",
    "AZURE_STORAGE_TOKEN",
];

/// Returns the `object_store` options for a scheme; `None` unless the scheme is S3, Azure or GCS.
pub(super) fn options(scheme: &ObjectStoreScheme) -> Result<Option<Vec<(String, String)>>> {
    let variables = env::vars_os()
        .filter_map(|(key, value)| Some((key.into_string().ok()?, value.into_string().ok()?)));
    let mut variables: Variables = variables.collect();
    // Without HOME, the AWS CLI also finds the home directory in the user database.
    let home = env::home_dir().and_then(|home| home.into_os_string().into_string().ok());
    variables.extend(home.map(|home| ("HOME".to_owned(), home)));
    options_of(scheme, variables)
}

fn options_of(
    scheme: &ObjectStoreScheme,
    mut variables: Variables,
) -> Result<Option<Vec<(String, String)>>> {
    // A shell keeps the carriage returns of a CRLF file, and a secret that was created from a file
    // often ends with a line feed.
    for value in variables.values_mut() {
        value.truncate(value.trim_end_matches(['\r', '\n']).len());
    }
    variables.retain(|_, value| !value.is_empty());
    let prefix = match scheme {
        ObjectStoreScheme::AmazonS3 => {
            add_aws_files(&mut variables)?;
            "AWS_"
        }
        ObjectStoreScheme::MicrosoftAzure => {
            add_azure_variables(&mut variables);
            "AZURE_"
        }
        ObjectStoreScheme::GoogleCloudStorage => {
            add_google_key(&mut variables);
            "GOOGLE_"
        }
        _ => return Ok(None),
    };
    // Otherwise `object_store` would also read TOKEN, REGION or TIMEOUT, which belong to other
    // programs.
    variables.retain(|name, _| name.starts_with(prefix));
    check_request_values(&variables)?;
    // `object_store` rejects plain HTTP by default. Allow it if an endpoint starts with `http://`.
    let is_plain =
        variables.iter().any(|(name, url)| name.contains("ENDPOINT") && url.starts_with("http://"));
    // The default request timeout of `object_store` is 30 s, which would abort every download of a
    // large fsimage.
    let defaults = [("timeout", "24h"), ("read_timeout", "60s")].into_iter();
    // Some servers answer a bulk deletion with 404, which would read as "already deleted".
    let defaults = defaults.chain([("disable_bulk_delete", "true")]);
    let defaults = defaults.chain(is_plain.then_some(("allow_http", "true")));
    let defaults = defaults.map(|(key, value)| (key.to_owned(), value.to_owned()));
    Ok(Some(defaults.chain(variables).collect()))
}

/// Rejects values with which `object_store` would panic while it signs a request. The errors omit
/// the values, which may be secret.
fn check_request_values(variables: &Variables) -> Result<()> {
    for name in HEADER_VARIABLES {
        ensure!(
            variables.get(name).is_none_or(|value| HeaderValue::from_str(value).is_ok()),
            "cannot use {name}, because it contains a line break or another character that is not \
             printable ASCII. Correct the value in the environment or in the profile"
        );
    }
    let is_url = |text: &str| {
        text.parse::<Uri>().is_ok() && Url::parse(text).is_ok_and(|url| url.has_host())
    };
    let mut endpoints = ["AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL"].into_iter();
    if let Some((name, endpoint)) = endpoints.find_map(|name| variables.get_key_value(name)) {
        ensure!(
            is_url(endpoint),
            "cannot use {name} (endpoint_url in a profile), because it is not a valid URL. Use \
             the form https://HOST:PORT, without spaces or quotes"
        );
    } else if let Some(region) = variables.get("AWS_REGION") {
        ensure!(
            is_url(&format!("https://s3.{region}.amazonaws.com")),
            "cannot use AWS_REGION (region in a profile), because it is not valid in a host name. \
             Use a name such as us-east-1, without spaces or quotes"
        );
    }
    Ok(())
}

fn add_aws_files(variables: &mut Variables) -> Result<()> {
    let uses_profile = !variables.contains_key(AWS_CREDENTIALS[0]);
    let named = ["AWS_DEFAULT_PROFILE", "AWS_PROFILE"]
        .into_iter()
        .find_map(|name| Some((name, variables.get(name)?.clone())));
    let profile = named.as_ref().map_or("default", |(_, profile)| profile);
    let home = variables.get("HOME").cloned().unwrap_or_default();
    for (alias, name) in
        [("AWS_DEFAULT_REGION", "AWS_REGION"), ("AWS_ENDPOINT", "AWS_ENDPOINT_URL")]
    {
        rename(variables, alias, name);
    }
    let files = [("AWS_SHARED_CREDENTIALS_FILE", "credentials"), ("AWS_CONFIG_FILE", "config")];
    let [credentials, config] = files.map(|(variable, file)| match variables.get(variable) {
        Some(path) => expand_home(path, &home),
        None => format!("{home}/.aws/{file}"),
    });
    let files = [(&credentials, read_sections(&credentials)?), (&config, read_sections(&config)?)];
    let profiles = [
        (&credentials, files[0].1.get(profile).cloned()),
        (&config, profile_in_config(&files[1].1, profile)),
    ];
    if let Some((variable, _)) = named.as_ref().filter(|_| profile != "default") {
        ensure!(
            profiles.iter().any(|(_, settings)| settings.is_some()),
            "{variable} is {profile}, but neither {credentials} nor {config} has that profile, or \
             this user cannot read those files. Correct the name, or unset {variable}"
        );
    }
    for (path, settings) in profiles.clone() {
        let has_credentials = variables.contains_key(AWS_CREDENTIALS[0]);
        let settings = settings.unwrap_or_default();
        if let Some(key) = unsupported_key(&settings).filter(|_| uses_profile) {
            bail!(
                "profile {profile} in {path} uses {key}, which is not supported. Set AWS_PROFILE \
                 to a profile with access keys, or use the IAM role of the instance or pod"
            );
        }
        for (key, value) in settings.into_iter().filter(|(_, value)| !value.is_empty()) {
            let name = format!("AWS_{}", key.to_ascii_uppercase().trim_start_matches("AWS_"));
            if !(has_credentials && AWS_CREDENTIALS.contains(&name.as_str())) {
                variables.entry(name).or_insert(value);
            }
        }
    }
    rename(variables, "AWS_EC2_METADATA_SERVICE_ENDPOINT", "AWS_METADATA_ENDPOINT");
    if let Some(endpoint) = variables.get_mut("AWS_METADATA_ENDPOINT") {
        endpoint.truncate(endpoint.trim_end_matches('/').len());
    }
    let has = |name: &str| variables.contains_key(name);
    if has(AWS_CREDENTIALS[0]) || has("AWS_WEB_IDENTITY_TOKEN_FILE") && has("AWS_ROLE_ARN") {
        return Ok(());
    }
    let in_profile = profiles.iter().find_map(|(path, settings)| {
        let key = source_key(settings.as_ref()?)?;
        Some(format!("profile {profile} in {path} has {key}, which is not supported or incomplete"))
    });
    let ignored = in_profile
        .or_else(|| files.iter().find_map(|(path, all)| ignored_in_file(path, all, profile)))
        .or_else(|| ignored_variable(variables))
        .or_else(|| ignored_boto_file(variables, &home));
    let Some(why) = ignored else { return Ok(()) };
    bail!(
        "no AWS credentials can be used, because {why}. Put access keys into the section \
         [{profile}] of a readable credentials file, or remove that setting to use the IAM role of \
         the instance or pod"
    )
}

fn expand_home(path: &str, home: &str) -> String {
    path.strip_prefix("~/").map_or(path.to_owned(), |rest| format!("{home}/{rest}"))
}

fn source_key(settings: &Variables) -> Option<&'static str> {
    UNSUPPORTED_KEYS.into_iter().chain(OTHER_SOURCE_KEYS).find(|key| settings.contains_key(*key))
}

/// Describes why a file may have credentials that were meant for the profile, but were not read.
fn ignored_in_file(path: &str, sections: &Sections, profile: &str) -> Option<String> {
    let has_variable = path.split('$').skip(1).any(|rest| !rest.starts_with('/'));
    if fs::metadata(path).is_ok() && fs::File::open(path).is_err() {
        return Some(format!("this user cannot read {path}"));
    } else if sections.is_empty() && (has_variable || path.starts_with('~')) {
        return Some(format!("only a leading ~/ is expanded in {path}"));
    }
    let mut titles = [INHERITED_SECTION, "default"].into_iter().filter(|_| profile == "default");
    titles.find_map(|title| {
        let key = source_key(sections.get(title)?)?;
        Some(format!("{path} has {key} under [{title}], which the default profile does not use"))
    })
}

/// Describes a variable with which the AWS CLI would not use the role that `object_store` uses.
fn ignored_variable(variables: &Variables) -> Option<String> {
    let has = |name: &str| variables.contains_key(name);
    let has_container_role = has("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI")
        || has("AWS_CONTAINER_CREDENTIALS_FULL_URI")
            && has("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE");
    let is_disabled = variables
        .get("AWS_EC2_METADATA_DISABLED")
        .is_some_and(|it| it.eq_ignore_ascii_case("true"));
    let why = if has("AWS_WEB_IDENTITY_TOKEN_FILE") {
        "AWS_WEB_IDENTITY_TOKEN_FILE is set without AWS_ROLE_ARN"
    } else if has("AWS_CREDENTIAL_FILE") {
        "AWS_CREDENTIAL_FILE is not supported"
    } else if has_container_role {
        return None;
    } else if has("AWS_CONTAINER_CREDENTIALS_FULL_URI") {
        "AWS_CONTAINER_CREDENTIALS_FULL_URI is set without AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE"
    } else if is_disabled {
        "AWS_EC2_METADATA_DISABLED is true"
    } else {
        return None;
    };
    Some(why.to_owned())
}

/// Describes a configuration file of boto 2 from which the AWS CLI would take access keys.
fn ignored_boto_file(variables: &Variables, home: &str) -> Option<String> {
    let named = variables.get("BOTO_CONFIG");
    let paths = named.map_or(vec!["/etc/boto.cfg", "~/.boto"], |path| vec![path]);
    paths.into_iter().map(|path| expand_home(path, home)).find_map(|path| {
        let sections = read_sections(&path).ok()?;
        let has_keys = sections.get("Credentials")?.contains_key("aws_access_key_id");
        has_keys.then(|| format!("the access keys in {path} are not supported"))
    })
}

fn unsupported_key(settings: &Variables) -> Option<&'static str> {
    let has = |name: &str| settings.contains_key(name);
    // `object_store` can assume a role if it has the web identity token of a pod.
    UNSUPPORTED_KEYS.into_iter().find(|key| has(key) && !has("web_identity_token_file"))
}

/// Translates the variable names of the `az` command into the names that `object_store` expects.
fn add_azure_variables(variables: &mut Variables) {
    rename(variables, "AZURE_STORAGE_ACCOUNT", "AZURE_STORAGE_ACCOUNT_NAME");
    rename(variables, "AZURE_STORAGE_KEY", "AZURE_STORAGE_ACCOUNT_KEY");
    let connection = variables.remove("AZURE_STORAGE_CONNECTION_STRING").unwrap_or_default();
    let part = |name: &str| {
        let mut parts = connection.split(';').filter_map(|part| part.trim().split_once('='));
        parts.find(|(key, _)| key.eq_ignore_ascii_case(name)).map(|(_, value)| value.to_owned())
    };
    let protocol = part("DefaultEndpointsProtocol").unwrap_or("https".to_owned());
    let of_suffix = |(name, suffix)| format!("{protocol}://{name}.blob.{suffix}");
    let endpoint = part("AccountName").zip(part("EndpointSuffix")).map(of_suffix);
    // A connection string with a shared access signature specifies an endpoint but no account name.
    // `object_store` requires an account name, but does not use it.
    let account = part("AccountName").or(part("BlobEndpoint").map(|_| "unused".to_owned()));
    let found = [
        ("ACCOUNT_NAME", account),
        ("ACCOUNT_KEY", part("AccountKey")),
        ("ENDPOINT", part("BlobEndpoint").or(endpoint)),
        ("SAS_TOKEN", part("SharedAccessSignature")),
        ("USE_EMULATOR", part("UseDevelopmentStorage")),
    ];
    for (name, value) in found {
        variables.extend(value.map(|value| (format!("AZURE_STORAGE_{name}"), value)));
    }
}

/// Reads the service account key, because `object_store` accepts the key file only as UTF-8 without
/// a byte order mark.
fn add_google_key(variables: &mut Variables) {
    let key = variables.get("GOOGLE_APPLICATION_CREDENTIALS").map(|path| read_text(path));
    let has_other = variables.keys().any(|name| name.starts_with("GOOGLE_SERVICE_ACCOUNT"));
    let key = key.filter(|key| key.contains("\"service_account\"") && !has_other);
    variables.extend(key.map(|key| ("GOOGLE_SERVICE_ACCOUNT_KEY".to_owned(), key)));
}

/// Reads a file as UTF-8, unless a byte order mark selects another encoding. A missing file is
/// treated as empty.
fn read_text(path: &str) -> String {
    encoding_rs::UTF_8.decode(&files::read_small(path).unwrap_or_default()).0.into_owned()
}

fn rename(variables: &mut Variables, alias: &str, name: &str) {
    if let Some(value) = variables.remove(alias) {
        variables.entry(name.to_owned()).or_insert(value);
    }
}

/// Reads an AWS `credentials` or `config` file by the rules of Python's `configparser`, which the
/// AWS CLI uses.
fn read_sections(path: &str) -> Result<Sections> {
    let text = read_text(path).replace("\r\n", "\n").replace('\r', "\n");
    let mut sections = parse_sections(text)
        .map_err(|why| anyhow!("cannot read {path}: {why}. Correct that line"))?;
    for (key, value) in sections.get(INHERITED_SECTION).cloned().unwrap_or_default() {
        for settings in sections.values_mut() {
            settings.entry(key.clone()).or_insert_with(|| value.clone());
        }
    }
    Ok(sections)
}

fn parse_sections(text: String) -> Result<Sections, String> {
    let mut syntax = Ini::new_cs().defaults();
    syntax.default_section = String::new();
    (syntax.multiline, syntax.enable_inline_comments) = (true, false);
    let sections =
        Ini::new_from_defaults(syntax).read(text)?.into_iter().map(|(name, settings)| {
            let settings = settings.into_iter();
            (name, settings.filter_map(|(key, value)| Some((key.to_lowercase(), value?))).collect())
        });
    Ok(sections.collect())
}

/// Returns the settings of a profile, with the S3 endpoint of the profile's `services` section.
fn profile_in_config(sections: &Sections, profile: &str) -> Option<Variables> {
    let section = |kind: &str, name: &str| {
        let is_meant = |title: &str| {
            let words = title.split_once(char::is_whitespace);
            words.is_some_and(|it| (it.0, it.1.trim().trim_matches(['"', '\''])) == (kind, name))
        };
        sections.iter().find(|(title, _)| is_meant(title)).map(|(_, settings)| settings)
    };
    let default = || sections.get("default").filter(|_| profile == "default");
    let mut settings = section("profile", profile).or_else(default)?.clone();
    let s3 = settings.get("services").and_then(|name| section("services", name)?.get("s3"));
    let endpoint = s3.and_then(|s3| parse_sections(s3.clone()).ok()?.remove("")?.remove(ENDPOINT));
    settings.extend(endpoint.map(|url| (ENDPOINT.to_owned(), url)));
    Some(settings)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn chosen(scheme: &ObjectStoreScheme, variables: &[(&str, &str)]) -> Vec<String> {
        let variables =
            variables.iter().map(|(key, value)| ((*key).to_owned(), (*value).to_owned()));
        let options = options_of(scheme, variables.collect()).unwrap().unwrap();
        options[3..].iter().map(|(key, value)| format!("{key}={value}")).collect()
    }

    #[test]
    fn credentials_come_from_one_source_and_unrelated_variables_are_ignored() {
        let home = tempfile::tempdir().unwrap();
        fs::create_dir(home.path().join(".aws")).unwrap();
        let file =
            "\u{feff}[default]\r\naws_access_key_id=old\r\naws_session_token=t\r\nregion=eu-1\r\n";
        let as_powershell_saves: Vec<u8> = file.encode_utf16().flat_map(u16::to_le_bytes).collect();
        fs::write(home.path().join(".aws/credentials"), as_powershell_saves).unwrap();
        let variables =
            [("HOME", home.path().to_str().unwrap()), ("TOKEN", "x"), ("AWS_ACCESS_KEY_ID", "new")];
        assert_eq!(
            chosen(&ObjectStoreScheme::AmazonS3, &variables),
            ["AWS_ACCESS_KEY_ID=new", "AWS_REGION=eu-1"]
        );
    }

    #[test]
    fn a_profile_whose_credentials_would_be_ignored_is_refused_by_name() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let options = |profile: &str, more: &[(&str, &str)]| {
            fs::write(&file, format!("[default]\n{profile}")).unwrap();
            let variables = [&[("AWS_CONFIG_FILE", file.path().to_str().unwrap())], more].concat();
            let owned = variables.iter().map(|(key, value)| ((*key).into(), (*value).into()));
            options_of(&ObjectStoreScheme::AmazonS3, owned.collect())
        };
        for key in UNSUPPORTED_KEYS {
            let refusal = options(&format!("{key} = x"), &[]).unwrap_err().to_string();
            assert!(refusal.contains(key), "{refusal}");
            assert!(options(&format!("{key} = x"), &[("AWS_ACCESS_KEY_ID", "a")]).is_ok());
        }
        assert!(options("role_arn = x\nweb_identity_token_file = y", &[]).is_ok());
    }

    #[test]
    fn the_metadata_endpoint_of_the_aws_cli_is_used() {
        let variables = [("AWS_EC2_METADATA_SERVICE_ENDPOINT", "https://h/"), ("BOTO_CONFIG", "/")];
        let options = chosen(&ObjectStoreScheme::AmazonS3, &variables);
        assert_eq!(options, ["AWS_METADATA_ENDPOINT=https://h"]);
    }

    #[test]
    fn line_ends_of_a_sourced_crlf_file_are_removed() {
        let variables = [
            ("AWS_ACCESS_KEY_ID", "a\r"),
            ("AWS_ENDPOINT_URL", "\r"),
            ("AWS_SESSION_TOKEN", "t\r\n"),
        ];
        assert_eq!(
            chosen(&ObjectStoreScheme::AmazonS3, &variables),
            ["AWS_ACCESS_KEY_ID=a", "AWS_SESSION_TOKEN=t"]
        );
    }

    #[test]
    fn a_value_that_cannot_be_sent_is_refused_without_being_shown() {
        use ObjectStoreScheme::{AmazonS3, MicrosoftAzure};
        for (scheme, name, value) in [
            (AmazonS3, "AWS_ACCESS_KEY_ID", "hidden\u{1b}[0m"),
            (AmazonS3, "AWS_SESSION_TOKEN", "hidden\nwrapped"),
            (AmazonS3, "AWS_REGION", "hidden # comment"),
            (AmazonS3, "AWS_ENDPOINT_URL", "hidden:9000"),
            (AmazonS3, "AWS_ENDPOINT_URL", "http://hidden:90000"),
            (AmazonS3, "AWS_ENDPOINT_URL_S3", "http://hidden "),
            (MicrosoftAzure, "AZURE_STORAGE_TOKEN", "hidden\nwrapped"),
        ] {
            let variables = Variables::from([(name.to_owned(), value.to_owned())]);
            let refusal = options_of(&scheme, variables).unwrap_err().to_string();
            assert!(refusal.contains(name) && !refusal.contains("hidden"), "{refusal}");
        }
        let multiline = [("AWS_PROXY_CA_CERTIFICATE", "a\nb"), ("AWS_UNRELATED", "a\nb")];
        assert_eq!(chosen(&AmazonS3, &multiline).len(), 2);
    }

    #[test]
    fn azure_connection_string_is_parsed() {
        let text =
            "DefaultEndpointsProtocol=http;AccountName=a;AccountKey=k==;BlobEndpoint=http://h/a;";
        assert_eq!(
            chosen(
                &ObjectStoreScheme::MicrosoftAzure,
                &[("AZURE_STORAGE_CONNECTION_STRING", text)]
            ),
            [
                "allow_http=true",
                "AZURE_STORAGE_ACCOUNT_KEY=k==",
                "AZURE_STORAGE_ACCOUNT_NAME=a",
                "AZURE_STORAGE_ENDPOINT=http://h/a"
            ]
        );
    }

    #[test]
    fn every_kind_of_connection_string_yields_its_endpoint() {
        let read = |text| {
            chosen(&ObjectStoreScheme::MicrosoftAzure, &[("AZURE_STORAGE_CONNECTION_STRING", text)])
        };
        let china = read("AccountName=a;AccountKey=k;endpointsuffix=core.chinacloudapi.cn");
        assert_eq!(china[2], "AZURE_STORAGE_ENDPOINT=https://a.blob.core.chinacloudapi.cn");
        assert_eq!(
            read("BlobEndpoint=https://h/;SharedAccessSignature=sv=1&sig=s"),
            [
                "AZURE_STORAGE_ACCOUNT_NAME=unused",
                "AZURE_STORAGE_ENDPOINT=https://h/",
                "AZURE_STORAGE_SAS_TOKEN=sv=1&sig=s"
            ]
        );
        assert_eq!(read("UseDevelopmentStorage=true"), ["AZURE_STORAGE_USE_EMULATOR=true"]);
    }

    #[test]
    fn google_key_file_may_start_with_a_byte_order_mark() {
        let (file, key) =
            (tempfile::NamedTempFile::new().unwrap(), r#"{"type": "service_account"}"#);
        fs::write(&file, format!("\u{feff}{key}")).unwrap();
        let variables = [("GOOGLE_APPLICATION_CREDENTIALS", file.path().to_str().unwrap())];
        let options = chosen(&ObjectStoreScheme::GoogleCloudStorage, &variables);
        assert_eq!(options[1], format!("GOOGLE_SERVICE_ACCOUNT_KEY={key}"));
    }

    /// Returns the options for a profile, or the error.
    fn of_files(credentials: &str, config: &str, profile: &str) -> String {
        let home = tempfile::tempdir().unwrap();
        fs::create_dir(home.path().join(".aws")).unwrap();
        fs::write(home.path().join(".aws/credentials"), credentials).unwrap();
        fs::write(home.path().join(".aws/config"), config).unwrap();
        let variables = [("HOME", home.path().to_str().unwrap()), ("AWS_PROFILE", profile)];
        let variables = variables.map(|(key, value)| (key.to_owned(), value.to_owned()));
        match options_of(&ObjectStoreScheme::AmazonS3, variables.into()) {
            Ok(options) => {
                let shown = ["AWS_ACCESS_KEY_ID", "AWS_ENDPOINT_URL", "AWS_REGION"];
                let options = options.unwrap().into_iter().filter(|it| shown.contains(&&*it.0));
                options.map(|(_, value)| value).collect::<Vec<_>>().join(" ")
            }
            Err(error) => error.to_string(),
        }
    }

    /// The expected values are those of botocore, except that botocore rejects a byte order mark.
    #[test]
    fn profiles_are_read_as_the_aws_cli_reads_them() {
        let keys = "[a]\naws_access_key_id = A\n[b] # backup\naws_access_key_id = B\n";
        let services = "[profile a]\nservices = s\nendpoint_url = http://all\n\
                        [services s]\ns3 =\n  endpoint_url = http://s3\n";
        for (credentials, config, profile, expected) in [
            (keys, "", "a", "A"),
            (keys, "", "b", "B"),
            ("[a];old\n  AWS_ACCESS_KEY_ID: A\n  region = r\n", "", "a", "A r"),
            ("\u{feff}[default]\r\naws_access_key_id = A\r\n# region = r\r\n", "", "", "A"),
            ("", "[profile  \"a b\"]\rregion=r\r", "a b", "r"),
            ("", "[profile default]\nregion=r", "", "r"),
            (keys, "[a]\nregion = r\n[profile A]\nregion = r", "a", "A"),
            (keys, "[profile a]\ns3 =\n  region = nested\nregion = r", "a", "A r"),
            (keys, services, "a", "A http://s3"),
            ("[a]\n[DEFAULT]\naws_access_key_id = A", "[DEFAULT]\nregion = r", "a", "A"),
            (keys, "[DEFAULT]\nregion = r\n[profile a]\nregion = own", "a", "A own"),
        ] {
            assert_eq!(of_files(credentials, config, profile), expected, "{credentials}{config}");
        }
    }

    #[test]
    fn a_missing_profile_does_not_fall_back_to_the_role_of_the_machine() {
        for (credentials, config) in [("[backup]\n", ""), ("[profile bakup]\n", "[bakup]\n")] {
            assert!(of_files(credentials, config, "bakup").starts_with("AWS_PROFILE is bakup"));
        }
        assert!(of_files("[a\n", "", "a").contains("credentials: line 1"));
    }
}
