use std::ffi::OsStr;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::Result;

use super::packages::run;
use super::{Site, java};
use crate::process::Launcher;

const PASSWORD: &str = "changeit";
/// The keys of the passwords, which are in a credential provider and in no site file.
const PROVIDED: [&str; 3] = [
    "ssl.server.keystore.password",
    "ssl.server.keystore.keypassword",
    "ssl.client.truststore.password",
];
const CREDENTIALS: &str = "org.apache.hadoop.security.alias.CredentialShell";
/// With Java's default iteration counts, an unoptimized daemon needs seconds of CPU time to open the
/// stores, and its first request can time out. The unit tests cover stores with the default counts.
const FEW_ITERATIONS: &str = "-Djdk.jceks.iterationCount=10000 \
    -Dkeystore.pkcs12.certPbeIterationCount=100 -Dkeystore.pkcs12.keyPbeIterationCount=100 \
    -Dkeystore.pkcs12.macIterationCount=100";

/// The format of a `keytool` keystore.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum StoreKind {
    /// The default since Java 9.
    Pkcs12,
    /// The default before Java 9.
    Jks,
}

impl StoreKind {
    fn name(self) -> &'static str {
        match self {
            Self::Pkcs12 => "PKCS12",
            Self::Jks => "JKS",
        }
    }
}

/// Keystores and truststores in both formats, created with the JDK's `keytool` as operators do.
/// They are for local daemons, which Java clients reach by host name and the Rust clients by
/// address.
#[derive(Debug)]
pub struct KeyStores {
    dir: PathBuf,
}

impl KeyStores {
    /// Creates a key with a self-signed certificate.
    pub fn make(root: &Path) -> Result<Self> {
        let dir = root.join("stores");
        fs::create_dir_all(&dir)?;
        let stores = Self { dir };
        let certificate = stores.dir.join("certificate");
        let (first, second) = (StoreKind::Pkcs12, StoreKind::Jks);
        keytool(&["-genkeypair", "-keyalg", "RSA", "-keysize", "2048", "-validity", "2"])
            .args(["-dname", "CN=localhost", "-ext", "san=dns:localhost,ip:127.0.0.1"])
            .store(first, &stores.keystore(first))?;
        keytool(&["-exportcert", "-file"])
            .arg(&certificate)
            .store(first, &stores.keystore(first))?;
        keytool(&[
            "-importkeystore",
            "-noprompt",
            "-srcstoretype",
            "PKCS12",
            "-deststoretype",
            "JKS",
        ])
        .args(["-srcstorepass", PASSWORD, "-deststorepass", PASSWORD, "-srckeystore"])
        .arg(stores.keystore(first))
        .arg("-destkeystore")
        .arg(stores.keystore(second))
        .run()?;
        for kind in [first, second] {
            keytool(&["-importcert", "-noprompt", "-file"])
                .arg(&certificate)
                .store(kind, &stores.truststore(kind))?;
        }
        stores.provide()?;
        Ok(stores)
    }

    /// Writes the passwords into the provider with `hadoop credential create`.
    fn provide(&self) -> Result<()> {
        for alias in PROVIDED {
            let mut command = java(&Launcher::here(), &self.dir, CREDENTIALS)?;
            command.args(["create", alias, "-value", PASSWORD, "-provider", &self.provider()]);
            command.env("JAVA_TOOL_OPTIONS", FEW_ITERATIONS);
            run(command, "hadoop credential")?;
        }
        Ok(())
    }

    fn provider(&self) -> String {
        format!("localjceks://file{}/credentials.jceks", self.dir.display())
    }

    /// Writes `ssl-server.xml` and `ssl-client.xml` that name stores of this kind.
    pub fn write(&self, conf_dir: &Path, kind: StoreKind) -> Result<()> {
        for side in ["server", "client"] {
            let mut site = Site::new();
            let stores = [("keystore", self.keystore(kind)), ("truststore", self.truststore(kind))];
            for (store, path) in stores {
                let of = |key: &str| format!("ssl.{side}.{store}.{key}");
                site.set(of("location"), path.display()).set(of("type"), kind.name());
            }
            let passwords = ["keystore.password", "keystore.keypassword", "truststore.password"];
            for key in passwords.map(|key| format!("ssl.{side}.{key}")) {
                if !PROVIDED.contains(&key.as_str()) {
                    site.set(key, PASSWORD);
                }
            }
            site.set("hadoop.security.credential.provider.path", self.provider());
            fs::write(conf_dir.join(format!("ssl-{side}.xml")), site.xml())?;
        }
        Ok(())
    }

    fn keystore(&self, kind: StoreKind) -> PathBuf {
        self.dir.join(format!("keystore.{}", kind.name()))
    }

    fn truststore(&self, kind: StoreKind) -> PathBuf {
        self.dir.join(format!("truststore.{}", kind.name()))
    }
}

/// A run of `keytool`.
struct KeyTool(Command);

fn keytool(arguments: &[&str]) -> KeyTool {
    let mut command = Command::new("keytool");
    command.args(arguments).env("JAVA_TOOL_OPTIONS", FEW_ITERATIONS);
    KeyTool(command)
}

impl KeyTool {
    fn arg(mut self, argument: impl AsRef<OsStr>) -> Self {
        self.0.arg(argument);
        self
    }

    fn args(mut self, arguments: impl IntoIterator<Item = &'static str>) -> Self {
        self.0.args(arguments);
        self
    }

    /// Runs it on the entry `node` of this store.
    fn store(mut self, kind: StoreKind, store: &Path) -> Result<()> {
        self.0.args(["-alias", "node", "-storetype", kind.name(), "-storepass", PASSWORD]);
        self.0.arg("-keystore").arg(store);
        self.run()
    }

    fn run(self) -> Result<()> {
        run(self.0, "keytool")
    }
}
