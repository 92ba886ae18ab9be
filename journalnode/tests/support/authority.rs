use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use hadoop_conf::{Environment, GenericOptions};
use journalnode::settings::credentials;
use journalnode_client::fetch::SegmentFetcher;
use tempfile::TempDir;

/// A certificate authority and the certificates that it signed.
pub struct Authority {
    directory: TempDir,
}

/// The PEM files of a certificate, its key and its CA.
#[derive(Clone, Debug)]
pub struct Vouched {
    pub certificate: PathBuf,
    pub key: PathBuf,
    pub authority: PathBuf,
}

const NEW_KEY: [&str; 6] =
    ["req", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes"];

impl Authority {
    pub fn new() -> Self {
        let authority = Self { directory: TempDir::new().unwrap() };
        let own = ["-x509", "-keyout", "ca.key", "-out", "ca.pem", "-days", "2"];
        authority.openssl(&[&NEW_KEY[..], &own, &["-subj", "/CN=authority"]].concat());
        authority
    }

    pub fn path(&self, name: &str) -> PathBuf {
        self.directory.path().join(name)
    }

    /// Issues a certificate for the loopback address that both servers and clients can present.
    pub fn vouch_for(&self, name: &str) -> Vouched {
        self.vouch(name, "/CN=x", "subjectAltName=IP:127.0.0.1")
    }

    /// A certificate with this subject and this extension.
    pub fn vouch(&self, name: &str, subject: &str, extension: &str) -> Vouched {
        let [key, request, certificate] =
            ["key", "csr", "pem"].map(|suffix| format!("{name}.{suffix}"));
        let asked = ["-keyout", &key, "-out", &request, "-subj", subject];
        self.openssl(&[&NEW_KEY[..], &asked].concat());
        fs::write(self.path("v3"), format!("{extension}\nbasicConstraints=CA:FALSE\n")).unwrap();
        let signed = ["x509", "-req", "-in", &request, "-CA", "ca.pem", "-CAkey", "ca.key"];
        let details = ["-CAcreateserial", "-days", "2", "-extfile", "v3", "-out", &certificate];
        self.openssl(&[&signed[..], &details].concat());
        Vouched {
            certificate: self.path(&certificate),
            key: self.path(&key),
            authority: self.path("ca.pem"),
        }
    }

    fn openssl(&self, arguments: &[&str]) {
        let ran = Command::new("openssl")
            .args(arguments)
            .current_dir(self.directory.path())
            .output()
            .expect("openssl is needed");
        assert!(ran.status.success(), "{}", String::from_utf8_lossy(&ran.stderr));
    }
}

impl Vouched {
    /// Settings of a node that uses this certificate for HTTPS and trusts the same authority.
    pub fn https(&self) -> Vec<(&'static str, String)> {
        let text = |path: &Path| path.to_str().unwrap().to_owned();
        vec![
            ("dfs.journalnode.https-address", "127.0.0.1:0".to_owned()),
            ("dfs.journalnode.https.tls.certificate", text(&self.certificate)),
            ("dfs.journalnode.https.tls.key", text(&self.key)),
            ("dfs.journalnode.https.tls.ca", text(&self.authority)),
        ]
    }

    /// Fetches a page from a node with this certificate, and trusts the same authority.
    pub async fn page(&self, url: &str) -> Result<String, String> {
        let own = self.https();
        let options =
            own.iter().flat_map(|(key, value)| ["-D".to_owned(), format!("{key}={value}")]);
        let conf = GenericOptions::parse(options).unwrap().load(Environment::empty()).unwrap();
        let fetcher =
            SegmentFetcher::new(Duration::from_secs(10)).with_credentials(&credentials(&conf));
        fetcher.refusal_page(url).await.map_err(|error| error.to_string())
    }
}
