use std::{
    io,
    path::{Path, PathBuf},
};

use hadoop_process::host::files;
use url::Url;

use super::error::{STORE_PASSWORD, STORE_PASSWORD_FILE, STORE_PASSWORD_VARIABLE};
use super::{ConfError, Configuration, ProviderProblem};
use crate::keystore::{KeyStore, KeyStoreError, Passwords, Problem};

const PROVIDERS: &str = "hadoop.security.credential.provider.path";
const CLEAR_TEXT: &str = "hadoop.security.credential.clear-text-fallback";

impl Configuration {
    /// Returns the password that a credential provider stores under this key, falling back to the
    /// key's value in the configuration (`Configuration.getPassword`).
    ///
    /// A provider that is missing, remote or unreadable is skipped. If the password is not found
    /// anywhere else, [`ConfError::Provider`] names a skipped provider as the possible cause. If
    /// the password is optional, the caller should treat that error as `None`.
    pub fn password(&self, key: &str) -> Result<Option<String>, ConfError> {
        let is_allowed = self.boolean_or(CLEAR_TEXT, true)?;
        let value = if is_allowed { self.string(key)? } else { None };
        let value = value.filter(|value| !value.is_empty());
        let password_file = self.trimmed(STORE_PASSWORD_FILE)?;
        let mut skipped = Vec::new();
        for provider in self.strings(PROVIDERS)? {
            match self.secret(&provider, password_file.as_deref(), key) {
                Ok(None) => {}
                Ok(found) => return Ok(found),
                Err(problem) => skipped.push((provider, Box::new(problem))),
            }
        }
        // A missing file cannot contain the password, so prefer to report a provider that was
        // skipped for another reason.
        match skipped.into_iter().min_by_key(|(_, problem)| is_missing(problem)) {
            Some((provider, problem)) if value.is_none() => {
                Err(ConfError::Provider { key: key.to_owned(), provider, problem })
            }
            _ => Ok(value),
        }
    }

    fn secret(
        &self,
        provider: &str,
        password_file: Option<&str>,
        key: &str,
    ) -> Result<Option<String>, ProviderProblem> {
        let Some(path) = file_of(provider)? else { return Ok(None) };
        let password = self.store_password(password_file)?;
        let store = KeyStore::read(&path, &Passwords::one(&password))?;
        let secret = store.secrets.iter().find(|secret| secret.alias.eq_ignore_ascii_case(key));
        let text = secret.map(|secret| secret.open(&password)).transpose();
        Ok(text.map_err(|problem| KeyStoreError { path, problem })?)
    }

    /// Returns the keystore password, like `ProviderUtils.locatePassword`. Hadoop looks for the
    /// password file on its class path, which includes the configuration directory.
    fn store_password(&self, file: Option<&str>) -> Result<String, ProviderProblem> {
        if let Some(password) = self.environment().variable(STORE_PASSWORD_VARIABLE) {
            return Ok(password.to_owned());
        }
        let Some(name) = file else { return Ok(STORE_PASSWORD.to_owned()) };
        let path = self.conf_dir().unwrap_or(Path::new("")).join(name);
        match files::read_small_text(&path) {
            Ok(text) => Ok(text.trim().to_owned()),
            Err(source) => Err(ProviderProblem::StorePassword { path, source }),
        }
    }
}

fn is_missing(problem: &ProviderProblem) -> bool {
    matches!(
        problem,
        ProviderProblem::KeyStore(KeyStoreError { problem: Problem::Read(error), .. })
            if error.kind() == io::ErrorKind::NotFound
    )
}

/// Returns the keystore file of a provider's URI (`ProviderUtils.unnestUri`), or `None` for
/// `user:///`, which refers to the tokens of a job.
fn file_of(provider: &str) -> Result<Option<PathBuf>, ProviderProblem> {
    let (scheme, rest) = provider.split_once("://").unwrap_or_default();
    match (scheme, rest.split_once('/')) {
        ("user", _) => Ok(None),
        ("jceks" | "localjceks", Some(("file", path))) => {
            let url = Url::parse(&format!("file:///{path}")).ok();
            url.and_then(|url| url.to_file_path().ok()).ok_or(ProviderProblem::Elsewhere).map(Some)
        }
        _ => Err(ProviderProblem::Elsewhere),
    }
}

#[cfg(test)]
mod tests {
    use std::path::{Path, PathBuf};

    use super::*;
    use crate::Environment;

    const PROVIDERS: &str = "hadoop.security.credential.provider.path";
    const AUTH: &str = "ha.zookeeper.auth";

    /// Returns a provider for a keystore that Hadoop 3.4.3 wrote with `hadoop credential create`.
    fn provider() -> String {
        let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("src/keystore/testdata");
        format!("localjceks://file{}/credentials.jceks", folder.display())
    }

    fn conf(values: &[(&str, &str)]) -> Configuration {
        conf_with(Environment::empty(), values)
    }

    fn conf_with(environment: Environment, values: &[(&str, &str)]) -> Configuration {
        let mut conf = Configuration::empty(environment);
        for (key, value) in values {
            conf.set(key, value, "core-site.xml");
        }
        conf
    }

    fn failure(values: &[(&str, &str)]) -> String {
        conf(values).password(AUTH).unwrap_err().to_string()
    }

    #[test]
    fn a_password_comes_from_the_first_provider_that_has_it() {
        let providers = format!("user:///, {}", provider());
        let conf =
            conf(&[(PROVIDERS, &providers), (AUTH, "digest:old:old"), ("other", "its value")]);
        assert_eq!(conf.password(AUTH).unwrap().unwrap(), "digest:hdfs-zkfcs:Schlüssel");
        assert_eq!(conf.password("ssl.server.keystore.PASSWORD").unwrap().unwrap(), "storepass");
        assert_eq!(conf.password("other").unwrap().unwrap(), "its value");
        assert_eq!(conf.password("nothing").unwrap(), None);
    }

    #[test]
    fn the_lookup_continues_after_a_provider_that_cannot_be_read() {
        let empty = tempfile::NamedTempFile::new().unwrap();
        let empty = format!("localjceks://file{}", empty.path().display());
        for skipped in ["jceks://file/no/such.jceks", "jceks://hdfs@nn1/x.jceks", &empty] {
            let providers = format!("{skipped},{}", provider());
            let found = conf(&[(PROVIDERS, &providers)]).password(AUTH);
            assert_eq!(found.unwrap().unwrap(), "digest:hdfs-zkfcs:Schlüssel", "{skipped}");
        }
    }

    #[test]
    fn the_error_names_the_provider_that_may_hold_the_password() {
        let message = failure(&[(PROVIDERS, "jceks://file/no/such.jceks,jceks://hdfs/x.jceks")]);
        assert!(message.contains("jceks://hdfs/x.jceks"), "{message}");
    }

    #[test]
    fn clear_text_can_be_forbidden() {
        let forbidden = ("hadoop.security.credential.clear-text-fallback", "false");
        assert_eq!(conf(&[forbidden, (AUTH, "text")]).password(AUTH).unwrap(), None);
        assert_eq!(conf(&[(AUTH, "text")]).password(AUTH).unwrap().unwrap(), "text");
    }

    #[test]
    fn an_unusable_provider_matters_only_without_a_value() {
        for (address, words) in [
            ("jceks://hdfs@nn1:8020/x.jceks", "only local providers"),
            ("bcfks://file/x.bcfks", "only local providers"),
            ("nonsense", "only local providers"),
            ("jceks://file/no/such.jceks", "/no/such.jceks: No such file"),
        ] {
            let message = failure(&[(PROVIDERS, address)]);
            for word in [AUTH, address, words] {
                assert!(message.contains(word), "{message}");
            }
            let value = conf(&[(PROVIDERS, address), (AUTH, "text")]).password(AUTH);
            assert_eq!(value.unwrap().unwrap(), "text");
        }
    }

    #[test]
    fn the_keystore_has_a_password_of_its_own() {
        const FILE: &str = "hadoop.security.credstore.java-keystore-provider.password-file";
        let folder = tempfile::tempdir().unwrap();
        std::fs::write(folder.path().join("store.password"), "none\n").unwrap();
        let provider = provider();
        let in_file = [(PROVIDERS, &provider[..]), ("name", "store"), (FILE, "${name}.password")];
        let mut conf = conf(&in_file);
        conf.set_conf_dir(folder.path());
        assert!(conf.password(AUTH).unwrap().is_some());
        assert!(failure(&in_file).contains("store.password: No such file"));
        let wrong = Environment::empty().with_variable("HADOOP_CREDSTORE_PASSWORD", "wrong");
        let message = conf_with(wrong, &in_file).password(AUTH).unwrap_err().to_string();
        assert!(
            message.contains("keystore password is wrong")
                && message.contains("HADOOP_CREDSTORE_PASSWORD")
        );
        let escaped = PathBuf::from("/a b/c.jceks");
        assert_eq!(file_of("jceks://file/a%20b/c.jceks").unwrap(), Some(escaped));
    }
}
