//! Creates the object store client for a backup location.

use std::fs;
use std::path::PathBuf;
use std::sync::Arc;

use anyhow::{Context, Result, ensure};
use hadoop_process::host::files;
use object_store::aws::{AmazonS3Builder, Checksum};
use object_store::local::LocalFileSystem;
use object_store::path::Path;
use object_store::{Certificate, ClientOptions, ObjectStore, ObjectStoreScheme, parse_url_opts};
use url::Url;

use super::located_error;
use crate::archive::cloud;

/// The client of an object store, and the root path of the archive in that store.
#[derive(Clone, Debug)]
pub(super) struct Backend {
    pub(super) client: Arc<dyn ObjectStore>,
    pub(super) root: Path,
    /// The local directory of the archive; `None` if the archive is in a bucket.
    pub(super) directory: Option<PathBuf>,
    /// Whether every upload to S3 includes a checksum. Some S3-compatible servers reject checksums.
    pub(super) sends_checksums: bool,
}

impl Backend {
    /// Creates a client with the current credentials.
    pub(super) fn open(target: &str, sends_checksums: bool) -> Result<Self> {
        let path = target.strip_prefix("file://").unwrap_or(target);
        if path.contains("://") {
            let (client, root) = open_bucket(target, sends_checksums)?;
            return Ok(Self { client, root, directory: None, sends_checksums });
        }
        let found = fs::metadata(path).with_context(|| {
            format!(
                "cannot access the backup location {path} (create the directory or mount its \
                 disk)"
            )
        })?;
        ensure!(found.is_dir(), "{path} is not a directory");
        let client = LocalFileSystem::new_with_prefix(path);
        let client = client.map_err(|error| located_error(path, &error))?;
        // As in a bucket, a folder disappears when its last object is deleted.
        let client = Arc::new(client.with_fsync(true).with_automatic_cleanup(true));
        Ok(Self { client, root: Path::default(), directory: Some(path.into()), sends_checksums })
    }
}

fn open_bucket(target: &str, sends_checksums: bool) -> Result<(Arc<dyn ObjectStore>, Path)> {
    let authority = target.split_once("://").and_then(|(_, rest)| rest.split_once('@'));
    ensure!(
        !target.contains('?') && authority.is_none_or(|(user, _)| !user.contains(':')),
        "the backup location must not contain credentials, because logs and process lists would \
         show them; see docs/backup.md for how to supply credentials"
    );
    let invalid = || {
        format!("{target} is not a valid backup location: use a directory, s3://, gs:// or az://")
    };
    let url = Url::parse(target).with_context(invalid)?;
    let (scheme, root) = ObjectStoreScheme::parse(&url).ok().with_context(invalid)?;
    let options = cloud::options(&scheme)?.with_context(invalid)?;
    let unusable = format!("the credentials for {target} cannot be used (see docs/backup.md)");
    // The crypto provider is process-wide, and another module may already have installed it.
    let _ = hadoop_security::tls::crypto_provider().install_default();
    if scheme != ObjectStoreScheme::AmazonS3 {
        let (client, _) =
            parse_url_opts(&url, options).map_err(|error| located_error(&unusable, &error))?;
        return Ok((client.into(), root));
    }
    let mut builder =
        AmazonS3Builder::new().with_url(url).with_client_options(with_ca_bundle(&options)?);
    if sends_checksums {
        builder = builder.with_checksum_algorithm(Checksum::SHA256);
    }
    for (key, value) in options {
        if let Ok(key) = key.to_ascii_lowercase().parse() {
            builder = builder.with_config(key, value);
        }
    }
    Ok((Arc::new(builder.build().map_err(|error| located_error(&unusable, &error))?), root))
}

/// Returns options that also trust the CAs of `ca_bundle`.
fn with_ca_bundle(options: &[(String, String)]) -> Result<ClientOptions> {
    let Some((_, path)) = options.iter().find(|(key, _)| key == "AWS_CA_BUNDLE") else {
        return Ok(ClientOptions::new());
    };
    let invalid = || {
        format!(
            "ca_bundle (AWS_CA_BUNDLE) must point to a file that contains PEM certificates: {path}"
        )
    };
    let content = files::read_small(path).with_context(invalid)?;
    // A byte order mark would hide the first certificate.
    let (text, ..) = encoding_rs::UTF_8.decode(&content);
    let certificates = Certificate::from_pem_bundle(text.as_bytes()).with_context(invalid)?;
    ensure!(!certificates.is_empty(), invalid());
    Ok(certificates.into_iter().fold(ClientOptions::new(), ClientOptions::with_root_certificate))
}
