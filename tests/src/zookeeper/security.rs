use std::fmt::Write as _;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, ensure};

/// A private OpenSSL configuration, because the system's would mark every certificate as a CA.
const CONFIG: &str = "openssl.cnf";

/// A certificate authority of a test's own; everything is in PEM files of one folder.
#[derive(Debug)]
pub struct Authority {
    dir: PathBuf,
    name: String,
}

impl Authority {
    /// Creates a self-signed CA.
    pub fn new(dir: &Path, name: &str) -> Result<Self> {
        fs::create_dir_all(dir)?;
        fs::write(dir.join(CONFIG), "[req]\ndistinguished_name = name\n[name]\n")?;
        let authority = Self { dir: dir.to_owned(), name: name.to_owned() };
        let mut command = authority.request(name);
        command.args(["-addext", "basicConstraints=critical,CA:TRUE"]);
        run(command.arg("-keyout").arg(authority.key()).arg("-out").arg(authority.certificate()))?;
        Ok(authority)
    }

    /// Returns its certificate: what is to be trusted.
    pub fn certificate(&self) -> PathBuf {
        self.dir.join(format!("{}.pem", self.name))
    }

    /// Creates a private key and a certificate for it, in one file, good for a server on loopback
    /// and for its clients.
    pub fn issue(&self, name: &str) -> Result<PathBuf> {
        let path = |kind: &str| self.dir.join(format!("{name}.{kind}"));
        let (key, certificate, both) = (path("key"), path("crt"), path("pem"));
        let mut command = self.request(name);
        command.args(["-addext", "basicConstraints=CA:FALSE"]);
        command.args(["-addext", "subjectAltName=IP:127.0.0.1,DNS:localhost"]);
        command.arg("-CA").arg(self.certificate()).arg("-CAkey").arg(self.key());
        run(command.arg("-keyout").arg(&key).arg("-out").arg(&certificate))?;
        fs::write(&both, fs::read_to_string(&key)? + &fs::read_to_string(&certificate)?)?;
        Ok(both)
    }

    fn key(&self) -> PathBuf {
        self.dir.join(format!("{}.key", self.name))
    }

    fn request(&self, name: &str) -> Command {
        let mut command = Command::new("openssl");
        command.args(["req", "-x509", "-newkey", "rsa:2048", "-noenc", "-days", "2"]);
        command.arg("-config").arg(self.dir.join(CONFIG)).args(["-subj", &format!("/CN={name}")]);
        command
    }
}

fn run(command: &mut Command) -> Result<()> {
    let output = command.output().context("openssl is missing: run scripts/prepare")?;
    let text = String::from_utf8_lossy(&output.stderr);
    ensure!(output.status.success(), "{command:?}: {}\n{text}", output.status);
    Ok(())
}

/// Login configurations (JAAS) in files of one folder, as ZooKeeper's servers and Java's clients
/// of it read them.
#[derive(Debug)]
pub struct Logins {
    dir: PathBuf,
}

impl Logins {
    /// Creates the folder `dir` for their files.
    pub fn new(dir: &Path) -> Result<Self> {
        fs::create_dir_all(dir)?;
        Ok(Self { dir: dir.to_owned() })
    }

    /// Writes a server's login file, with users and passwords.
    pub fn of_server(&self, users: &[(&str, &str)]) -> Result<PathBuf> {
        let mut options = String::new();
        for (user, password) in users {
            write!(options, " user_{user}=\"{password}\"")?;
        }
        self.write("server", "Server", &format!("{DIGEST} required{options}"))
    }

    /// Writes a client's login file.
    pub fn of_user(&self, user: &str, password: &str) -> Result<PathBuf> {
        let options = format!("{DIGEST} required username=\"{user}\" password=\"{password}\"");
        self.write(user, "Client", &options)
    }

    /// Writes the login file of a client or a server that has a key: `principal` is its full one.
    pub fn of_keytab(&self, section: &str, principal: &str, keytab: &Path) -> Result<PathBuf> {
        let module = format!(
            "{KERBEROS} required useKeyTab=true storeKey=true useTicketCache=false \
             keyTab=\"{}\" principal=\"{principal}\"",
            keytab.display()
        );
        self.write(&format!("kerberos-{section}"), section, &module)
    }

    fn write(&self, name: &str, section: &str, module: &str) -> Result<PathBuf> {
        let file = self.dir.join(format!("{name}.jaas"));
        fs::write(&file, format!("{section} {{\n  {module};\n}};\n"))?;
        Ok(file)
    }
}

const DIGEST: &str = "org.apache.zookeeper.server.auth.DigestLoginModule";

const KERBEROS: &str = "com.sun.security.auth.module.Krb5LoginModule";
