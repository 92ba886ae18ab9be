use std::fs::{self, File};
use std::io::{BufWriter, Write};
use std::os::unix::fs::{MetadataExt, PermissionsExt, chown};
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};
use hadoop_common::tools::time::now_ms;
use md5::{Digest, Md5};

use crate::archive::catalog::{Image, Piece};
use crate::archive::edits::OpStream;
use crate::archive::namespace::Namespace;
use crate::archive::operation::Meaning;
use crate::archive::reservation::{self, START_LOG_SEGMENT};
use crate::archive::store::Store;
use crate::editlog::{encode_header, encode_op};
use crate::types::{LayoutVersion, TxId};

/// The directory while it is written, so that half of it is never taken for a whole one.
const UNFINISHED: &str = "restoring";
const CURRENT: &str = "current";

/// Refuses a directory with a namespace.
pub(super) fn ensure_free(into: &Path) -> Result<()> {
    let current = into.join(CURRENT);
    let shown = current.display();
    ensure!(
        !current.exists(),
        "{shown} exists: move it aside first (mv {shown} {shown}.before), as it may still be needed"
    );
    Ok(())
}

/// Copies an image, and checks that it is the one that a NameNode sent.
pub(super) async fn copy_image(store: &Store, image: &Image, out: &mut impl Write) -> Result<()> {
    let (mut download, mut hasher) = (store.download(&image.name()).await?, Md5::new());
    while let Some(part) = download.next().await? {
        hasher.update(&part);
        out.write_all(&part)?;
    }
    let found = hex::encode(hasher.finalize());
    ensure!(found == image.md5, "{store}/{} is damaged: its MD5 is {found}", image.name());
    Ok(())
}

/// `current` of a NameNode (`NNStorage`).
pub(super) struct NameDirectory {
    parent: PathBuf,
    path: PathBuf,
    /// Of the last edits.
    layout_version: Option<LayoutVersion>,
    /// The time of the last operation that has one.
    pub(super) at_ms: Option<u64>,
}

impl NameDirectory {
    /// Begins an empty one, in the place of what an interrupted restore left.
    pub(super) fn begin(parent: &Path) -> Result<Self> {
        let path = parent.join(UNFINISHED);
        if path.exists() {
            fs::remove_dir_all(&path)?;
        }
        fs::create_dir_all(&path)?;
        fs::set_permissions(&path, fs::Permissions::from_mode(0o700))?;
        Ok(Self { parent: parent.to_owned(), path, layout_version: None, at_ms: None })
    }

    pub(super) async fn add_image(&self, store: &Store, image: &Image) -> Result<()> {
        let name = format!("fsimage_{:019}", image.txid.0);
        let mut file = self.create(&name)?;
        copy_image(store, image, &mut file).await?;
        finish(file)?;
        self.write(&format!("{name}.md5"), format!("{} *{name}\n", image.md5).as_bytes())
    }

    /// Writes these transactions of a piece as a finished segment.
    pub(super) async fn add_edits(
        &mut self,
        store: &Store,
        piece: &Piece,
        (first, last): (TxId, TxId),
        without: Option<TxId>,
    ) -> Result<()> {
        let mut ops = OpStream::of_piece(store, piece).await?;
        let layout_version = ops.layout_version();
        let mut file = self.create(&segment(first, last))?;
        file.write_all(&encode_header(layout_version))?;
        ops.skip_to(first).await?;
        while let Some(op) = ops.next_op().await?.filter(|op| op.txid <= last) {
            self.at_ms = Meaning::of(&op).at_ms.or(self.at_ms);
            if Some(op.txid) == without {
                // Does nothing, and keeps the numbers together.
                file.write_all(&encode_op(START_LOG_SEGMENT, op.txid, &[]))?;
            } else {
                file.write_all(&op.bytes)?;
            }
        }
        self.layout_version = Some(layout_version);
        finish(file)
    }

    /// Ends the log behind a transaction, and gives the directory its name.
    pub(super) fn finish(self, last: TxId, namespace: &Namespace) -> Result<()> {
        let layout_version = self.layout_version.unwrap_or(LayoutVersion(namespace.layout_version));
        let (content, end) = reservation::segment(last.next(), layout_version, now_ms());
        self.write(&segment(last.next(), end), &content)?;
        self.write("seen_txid", format!("{end}\n").as_bytes())?;
        self.write("VERSION", namespace.version_file().as_bytes())?;
        self.give_to_owner_of(&self.parent)?;
        File::open(&self.path)?.sync_all()?;
        fs::rename(&self.path, self.parent.join(CURRENT))?;
        Ok(File::open(&self.parent)?.sync_all()?)
    }

    fn create(&self, name: &str) -> Result<BufWriter<File>> {
        let path = self.path.join(name);
        let file = File::create_new(&path);
        Ok(BufWriter::new(file.with_context(|| format!("cannot write {}", path.display()))?))
    }

    fn write(&self, name: &str, content: &[u8]) -> Result<()> {
        let mut file = self.create(name)?;
        file.write_all(content)?;
        finish(file)
    }

    /// A NameNode cannot start from files of root.
    fn give_to_owner_of(&self, directory: &Path) -> Result<()> {
        let owner = fs::metadata(directory)?;
        let (user, group) = (Some(owner.uid()), Some(owner.gid()));
        for entry in fs::read_dir(&self.path)? {
            chown(entry?.path(), user, group)?;
        }
        Ok(chown(&self.path, user, group)?)
    }
}

fn segment(first: TxId, last: TxId) -> String {
    format!("edits_{:019}-{:019}", first.0, last.0)
}

fn finish(file: BufWriter<File>) -> Result<()> {
    Ok(file.into_inner()?.sync_all()?)
}
