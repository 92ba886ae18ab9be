use std::fs::{self, File};
use std::io::{BufWriter, Write};
use std::os::unix::fs::{MetadataExt, PermissionsExt, chown};
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};
use hadoop_process::tools::shell::quote;
use journalnode_log::editlog::encode_header;
use journalnode_log::types::{LayoutVersion, TxId};
use md5::{Digest, Md5};
use rustix::process::geteuid;

use super::fsimage::ImageFacts;
use super::new_op::NewOp;
use super::undo::UndoneDeletion;
use crate::archive::catalog::{Image, Piece};
use crate::archive::edits::OpStream;
use crate::archive::namespace::Namespace;
use crate::archive::reservation;
use crate::archive::store::Store;

/// The name of the directory while it is being written, so that an incomplete directory is never
/// mistaken for a complete one.
pub(crate) const UNFINISHED: &str = "restoring";
pub(crate) const CURRENT: &str = "current";

/// The maximum number of transactions in a segment that a restore generates.
const SEGMENT_TXNS: usize = 1_000_000;

/// Fails if the directory already contains a namespace.
pub(crate) fn ensure_free(into: &Path) -> Result<()> {
    let current = into.join(CURRENT);
    let shown = quote(&current.to_string_lossy());
    ensure!(
        !current.exists(),
        "{shown} already exists and may still be needed; move it aside first (mv {shown} \
         {shown}.before)"
    );
    Ok(())
}

/// Copies an fsimage, and verifies it against the MD5 that the NameNode reported.
pub(super) async fn copy_image(store: &Store, image: &Image, out: &mut impl Write) -> Result<()> {
    let (mut download, mut hasher) = (store.download(&image.name()).await?, Md5::new());
    while let Some(part) = download.next().await? {
        hasher.update(&part);
        out.write_all(&part)?;
    }
    let found = hex::encode(hasher.finalize());
    ensure!(
        found == image.md5,
        "{store}/{} is damaged: unexpected MD5 checksum {found}",
        image.name()
    );
    Ok(())
}

/// A NameNode's `current` directory (`NNStorage`), while it is still named [`UNFINISHED`].
pub(crate) struct NameDirectory {
    parent: PathBuf,
    path: PathBuf,
    /// The last transaction written so far.
    last: TxId,
    /// The layout version of the most recently written edits.
    layout_version: LayoutVersion,
}

impl NameDirectory {
    /// Creates an empty directory, replacing any leftovers of an interrupted restore.
    pub(super) fn begin(parent: &Path, last: TxId, layout_version: LayoutVersion) -> Result<Self> {
        let path = parent.join(UNFINISHED);
        if path.exists() {
            fs::remove_dir_all(&path)?;
        }
        fs::create_dir_all(&path)?;
        fs::set_permissions(&path, fs::Permissions::from_mode(0o700))?;
        Ok(Self { parent: parent.to_owned(), path, last, layout_version })
    }

    pub(super) fn last(&self) -> TxId {
        self.last
    }

    pub(super) fn layout_version(&self) -> LayoutVersion {
        self.layout_version
    }

    /// Adds an fsimage. Its file name consists of `kind`, such as `fsimage_rollback`, and its
    /// transaction ID.
    pub(super) async fn add_image(
        &self,
        store: &Store,
        image: &Image,
        kind: &str,
    ) -> Result<ImageFacts> {
        let name = image_name(image, kind);
        let mut file = self.create(&name)?;
        copy_image(store, image, &mut file).await?;
        finish(file)?;
        self.write(&format!("{name}.md5"), format!("{} *{name}\n", image.md5).as_bytes())?;
        Ok(ImageFacts::read(File::open(self.path.join(name))?)?)
    }

    pub(super) fn remove_image(&self, image: &Image, kind: &str) -> Result<()> {
        let path = self.path.join(image_name(image, kind));
        fs::remove_file(path.with_extension("md5"))?;
        Ok(fs::remove_file(path)?)
    }

    /// Copies the next transactions from an archived range of edits, up to `last`, into a finalized
    /// segment.
    pub(super) async fn add_edits(
        &mut self,
        store: &Store,
        piece: &Piece,
        last: TxId,
        undone: &[UndoneDeletion],
    ) -> Result<()> {
        let mut ops = OpStream::of_piece(store, piece).await?;
        self.layout_version = ops.layout_version();
        let mut file = self.begin_segment(last)?;
        ops.skip_to(self.last.next()).await?;
        while let Some(op) = ops.next_op().await?.filter(|op| op.txid <= last) {
            match undone.binary_search_by_key(&op.txid, |deletion| deletion.txid) {
                Ok(index) => file.write_all(&undone[index].replacement(&op)?.bytes)?,
                Err(_) => file.write_all(&op.bytes)?,
            }
        }
        self.last = last;
        finish(file)
    }

    pub(super) fn add_reservation(&mut self, reserved_id: i64) -> Result<()> {
        let (content, last) =
            reservation::segment(self.last.next(), self.layout_version, reserved_id);
        self.write(&segment(self.last.next(), last), &content)?;
        self.last = last;
        Ok(())
    }

    /// Appends operations in separate finalized segments.
    pub(super) fn add_operations(&mut self, ops: impl IntoIterator<Item = NewOp>) -> Result<()> {
        let mut ops = ops.into_iter().peekable();
        while ops.peek().is_some() {
            let (mut content, mut last) = (Vec::new(), self.last);
            for op in ops.by_ref().take(SEGMENT_TXNS) {
                last = last.next();
                content.extend(op.encode(last));
            }
            let mut file = self.begin_segment(last)?;
            file.write_all(&content)?;
            finish(file)?;
            self.last = last;
        }
        Ok(())
    }

    /// Writes the files that make the directory valid.
    pub(super) fn complete(&self, namespace: &Namespace) -> Result<()> {
        self.write("seen_txid", format!("{}\n", self.last).as_bytes())?;
        self.write("VERSION", namespace.version_file().as_bytes())?;
        self.hand_over()
    }

    /// Copies the complete directory into another parent directory. The fsimages can be omitted for
    /// an edits-only directory.
    pub(crate) fn copy_to(&self, parent: &Path, with_images: bool) -> Result<()> {
        let copied = || {
            let copy = Self::begin(parent, self.last, self.layout_version)?;
            for entry in fs::read_dir(&self.path)? {
                let name = entry?.file_name();
                if with_images || !name.to_string_lossy().starts_with("fsimage") {
                    fs::copy(self.path.join(&name), copy.path.join(&name))?;
                    File::open(copy.path.join(&name))?.sync_all()?;
                }
            }
            copy.hand_over()
        };
        copied().with_context(|| format!("cannot restore to {}", parent.display()))
    }

    /// Renames the complete directory in `parent` to `current`.
    pub(crate) fn activate(parent: &Path) -> Result<()> {
        fs::rename(parent.join(UNFINISHED), parent.join(CURRENT))
            .and_then(|()| File::open(parent)?.sync_all())
            .with_context(|| format!("cannot rename {}", parent.join(UNFINISHED).display()))
    }

    fn hand_over(&self) -> Result<()> {
        self.give_to_owner_of(&self.parent)?;
        File::open(&self.path)?.sync_all()?;
        Ok(File::open(&self.parent)?.sync_all()?)
    }

    fn begin_segment(&self, last: TxId) -> Result<BufWriter<File>> {
        let mut file = self.create(&segment(self.last.next(), last))?;
        file.write_all(&encode_header(self.layout_version))?;
        Ok(file)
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

    /// Changes the owner of all files, because a NameNode cannot start from files that belong to
    /// root.
    fn give_to_owner_of(&self, directory: &Path) -> Result<()> {
        let owner = fs::metadata(directory)?;
        // An ordinary user cannot assign a group that the user does not belong to, such as root.
        // The owner can read the files with any group.
        let (user, group) = (Some(owner.uid()), geteuid().is_root().then(|| owner.gid()));
        for entry in fs::read_dir(&self.path)? {
            chown(entry?.path(), user, group)?;
        }
        Ok(chown(&self.path, user, group)?)
    }
}

fn image_name(image: &Image, kind: &str) -> String {
    format!("{kind}_{:019}", image.txid.0)
}

fn segment(first: TxId, last: TxId) -> String {
    format!("edits_{:019}-{:019}", first.0, last.0)
}

fn finish(file: BufWriter<File>) -> Result<()> {
    Ok(file.into_inner()?.sync_all()?)
}

#[cfg(test)]
mod tests {
    use rustix::process::{Gid, Uid};
    use rustix::thread::{set_thread_gid, set_thread_groups, set_thread_uid};

    use super::*;

    const NOBODY: u32 = 65534;

    #[test]
    fn the_owner_of_a_directory_need_not_belong_to_its_group() {
        let parent = tempfile::tempdir().unwrap();
        // Only this thread changes its user.
        let restore = || {
            if geteuid().is_root() {
                chown(parent.path(), Some(NOBODY), Some(0)).unwrap();
                set_thread_groups(&[]).unwrap();
                set_thread_gid(Gid::from_raw(NOBODY)).unwrap();
                set_thread_uid(Uid::from_raw(NOBODY)).unwrap();
            }
            let directory = NameDirectory::begin(parent.path(), TxId(1), LayoutVersion(-66))?;
            directory.write("seen_txid", b"1\n")?;
            directory.hand_over()
        };
        std::thread::scope(|scope| scope.spawn(restore).join().unwrap()).unwrap();
        let owner = |path: PathBuf| fs::metadata(path).unwrap().uid();
        assert_eq!(owner(parent.path().join("restoring/seen_txid")), owner(parent.path().into()));
    }
}
