//! Reads selected paths from an archived fsimage, without storing the fsimage.
//!
//! To check the renames of `--without` in advance, the tool reads the fsimage. It supports
//! uncompressed fsimages, `DefaultCodec` and `GzipCodec`, and otherwise says what it could not
//! check. With `--recover-into`, it keeps all directory paths in memory. To read a whole subtree,
//! it first keeps all inode IDs, because an fsimage has the inodes before the directory structure.

use std::collections::{HashMap, HashSet};
use std::io::{self, Cursor, Write};

use anyhow::{Context, Result, bail, ensure};
use flate2::write::MultiGzDecoder;
use flate2::{Decompress, FlushDecompress, Status};
use hadoop_proto::client_protocol::ZoneInfo;
use prost::Message;

use super::map::PathMap;
use crate::archive::catalog::Image;
use crate::archive::restorer::fsimage::{FileSummary, MAX_MESSAGE_BYTES};
use crate::archive::store::Store;

const DECODED_CHUNK_BYTES: usize = 64 << 10;

/// Hadoop limits the entries of a directory so that their message stays below 64 MiB. A message
/// that seems to be longer than this has a damaged length.
const MAX_SECTION_MESSAGE_BYTES: usize = 128 << 20;

const ROOT_ID: u64 = 16385;
const SECTIONS: [&str; 4] = ["INODE", "INODE_DIR", "INODE_REFERENCE", "SNAPSHOT"];

/// The bit in the encoded name of an xattr that marks the `raw` namespace.
const RAW_NAMESPACE_BIT: u32 = 1 << 5;

/// The properties of a file or directory that decide whether a rename is allowed, and whether a file
/// is newer than another.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Inode {
    pub(crate) id: u64,
    pub(crate) modified_ms: u64,
    pub(crate) length: u64,
    pub(crate) is_directory: bool,
    pub(crate) is_snapshottable: bool,
    pub(crate) is_zone: bool,
    pub(super) is_reencrypting: bool,
}

impl Inode {
    pub(super) fn set_zone(&mut self, zone: &ZoneInfo) {
        self.is_zone = true;
        self.is_reencrypting = zone.reencryption.is_some_and(|state| state.completed_ms.is_none());
    }
}

#[derive(Clone, PartialEq, Message)]
struct InodeProto {
    #[prost(uint64, tag = "2")]
    id: u64,
    #[prost(bytes = "vec", tag = "3")]
    name: Vec<u8>,
    #[prost(message, optional, tag = "4")]
    file: Option<FileProto>,
    #[prost(message, optional, tag = "5")]
    directory: Option<DirectoryProto>,
}

#[derive(Clone, PartialEq, Message)]
struct FileProto {
    #[prost(uint64, tag = "2")]
    modified_ms: u64,
    #[prost(message, repeated, tag = "6")]
    blocks: Vec<BlockProto>,
}

#[derive(Clone, Copy, PartialEq, Message)]
struct BlockProto {
    #[prost(uint64, tag = "3")]
    length: u64,
}

#[derive(Clone, PartialEq, Message)]
struct DirectoryProto {
    #[prost(uint64, tag = "1")]
    modified_ms: u64,
    #[prost(message, required, tag = "6")]
    xattrs: XAttrListProto,
}

#[derive(Clone, PartialEq, Message)]
struct XAttrListProto {
    #[prost(message, repeated, tag = "1")]
    entries: Vec<XAttrProto>,
}

#[derive(Clone, PartialEq, Message)]
struct XAttrProto {
    #[prost(fixed32, tag = "1")]
    name: u32,
    #[prost(bytes = "vec", tag = "2")]
    value: Vec<u8>,
}

#[derive(Clone, PartialEq, Message)]
struct ChildrenProto {
    #[prost(uint64, tag = "1")]
    parent: u64,
    #[prost(uint64, repeated, tag = "2")]
    ids: Vec<u64>,
    /// The positions in `INODE_REFERENCE` of the children that were renamed while in a snapshot.
    #[prost(uint32, repeated, tag = "3")]
    references: Vec<u32>,
}

#[derive(Clone, Copy, PartialEq, Message)]
struct ReferenceProto {
    #[prost(uint64, tag = "1")]
    id: u64,
}

#[derive(Clone, PartialEq, Message)]
struct SnapshotHeaderProto {
    #[prost(uint64, repeated, tag = "2")]
    snapshottable_ids: Vec<u64>,
}

/// Returns the paths whose components all satisfy `selects(name, is_directory)`, and everything below
/// those of them that are in `subtrees`.
pub(super) async fn read_tree(
    store: &Store,
    image: &Image,
    selects: impl Fn(&[u8], bool) -> bool,
    subtrees: &PathMap<()>,
) -> Result<PathMap<Inode>> {
    let summary = read_summary(store, image).await?;
    let mut tree = TreeBuilder { keeps_all_ids: !subtrees.0.is_empty(), ..TreeBuilder::default() };
    read_sections(store, image, &summary, &mut tree, &selects).await?;
    if tree.keeps_all_ids {
        tree = TreeBuilder { selected_ids: tree.ids_within(subtrees)?, ..TreeBuilder::default() };
        read_sections(store, image, &summary, &mut tree, &selects).await?;
    }
    tree.take_paths()
}

async fn read_sections(
    store: &Store,
    image: &Image,
    FileSummary { codec, sections }: &FileSummary,
    tree: &mut TreeBuilder,
    selects: impl Fn(&[u8], bool) -> bool,
) -> Result<()> {
    let mut download = store.download(&image.name()).await?;
    let (mut chunk, mut chunk_offset) = (Vec::new(), 0);
    for section in sections.iter().filter(|one| SECTIONS.contains(&&*one.name) && one.length > 0) {
        let visit = |index, message: &[u8]| tree.add(&section.name, index, message, &selects);
        let mut messages = MessageSplitter { buffer: Vec::new(), count: 0, visit };
        let mut decoder = decoder(codec, &mut messages)?;
        let end = section.offset.saturating_add(section.length);
        loop {
            let clamp =
                |offset: u64| offset.saturating_sub(chunk_offset).min(chunk.len() as u64) as usize;
            decoder.write_all(&chunk[clamp(section.offset)..clamp(end)])?;
            if chunk_offset + chunk.len() as u64 >= end {
                break;
            }
            chunk_offset += chunk.len() as u64;
            chunk = download.next().await?.context("the fsimage is truncated")?;
        }
        decoder.flush()?;
        drop(decoder);
        ensure!(messages.buffer.is_empty(), "section {} of the fsimage is truncated", section.name);
    }
    Ok(())
}

/// Reads the table of sections, which is at the end of the fsimage.
async fn read_summary(store: &Store, image: &Image) -> Result<FileSummary> {
    const TAIL_BYTES: usize = MAX_MESSAGE_BYTES as usize;
    let (mut download, mut tail) = (store.download(&image.name()).await?, Vec::new());
    while let Some(chunk) = download.next().await? {
        tail.extend(chunk);
        if tail.len() > 4 * TAIL_BYTES {
            tail.drain(..tail.len() - TAIL_BYTES);
        }
    }
    FileSummary::read(&mut Cursor::new(tail)).context("the fsimage has an unknown format")
}

fn decoder<'a>(codec: &str, out: impl Write + 'a) -> Result<Box<dyn Write + 'a>> {
    Ok(match codec.trim_start_matches("org.apache.hadoop.io.compress.") {
        "" => Box::new(out),
        "DefaultCodec" | "DeflateCodec" => Box::new(MultiZlibDecoder(Decompress::new(true), out)),
        "GzipCodec" => Box::new(MultiGzDecoder::new(out)),
        other => bail!("the fsimage is compressed with {other}, which this tool cannot read"),
    })
}

/// Decodes consecutive zlib streams. A parallel fsimage has one stream for each part of a section.
struct MultiZlibDecoder<W>(Decompress, W);

impl<W: Write> Write for MultiZlibDecoder<W> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let Self(stream, out) = self;
        let (mut rest, mut buffer) = (bytes, Vec::with_capacity(DECODED_CHUNK_BYTES));
        while !rest.is_empty() || buffer.len() == buffer.capacity() {
            buffer.clear();
            let before = stream.total_in();
            let status = stream.decompress_vec(rest, &mut buffer, FlushDecompress::None)?;
            rest = &rest[(stream.total_in() - before) as usize..];
            out.write_all(&buffer)?;
            if status == Status::StreamEnd {
                stream.reset(true);
            }
        }
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        self.1.flush()
    }
}

/// Splits a stream into length-delimited messages, and visits each message with its position.
struct MessageSplitter<F> {
    buffer: Vec<u8>,
    count: usize,
    visit: F,
}

impl<F: FnMut(usize, &[u8]) -> io::Result<()>> Write for MessageSplitter<F> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.buffer.extend_from_slice(bytes);
        let (mut rest, mut used) = (&self.buffer[..], 0);
        while let Ok(length) = prost::decode_length_delimiter(&mut rest)
            && let Some(message) = rest.split_off(..length)
        {
            (self.visit)(self.count, message)?;
            self.count += 1;
            used = self.buffer.len() - rest.len();
        }
        self.buffer.drain(..used);
        if self.buffer.len() > MAX_SECTION_MESSAGE_BYTES {
            return Err(io::Error::other("the fsimage has a message with an invalid length"));
        }
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

#[derive(Default)]
struct TreeBuilder {
    inodes: HashMap<u64, (Vec<u8>, Inode)>,
    children: HashMap<u64, ChildrenProto>,
    referred_ids: Vec<u64>,
    /// The inodes that are selected whatever their names.
    selected_ids: HashSet<u64>,
    /// Whether `children` also has the inodes that are not selected.
    keeps_all_ids: bool,
}

impl TreeBuilder {
    fn add(
        &mut self,
        section: &str,
        index: usize,
        message: &[u8],
        selects: impl Fn(&[u8], bool) -> bool,
    ) -> io::Result<()> {
        match (section, index) {
            ("INODE", 1..) => {
                let InodeProto { id, name, file, directory } = Message::decode(message)?;
                let FileProto { modified_ms, blocks } = file.unwrap_or_default();
                let mut inode = Inode {
                    id,
                    modified_ms: directory.as_ref().map_or(modified_ms, |it| it.modified_ms),
                    length: blocks.iter().map(|block| block.length).fold(0, u64::saturating_add),
                    is_directory: directory.is_some(),
                    ..Inode::default()
                };
                let xattrs = directory.iter().flat_map(|directory| &directory.xattrs.entries);
                xattrs
                    .filter(|xattr| xattr.name & RAW_NAMESPACE_BIT != 0)
                    .filter_map(|xattr| ZoneInfo::decode(&xattr.value[..]).ok())
                    .filter(|zone| !zone.key_name.is_empty())
                    .for_each(|zone| inode.set_zone(&zone));
                if id == ROOT_ID
                    || self.selected_ids.contains(&id)
                    || selects(&name, inode.is_directory)
                {
                    self.inodes.insert(id, (name, inode));
                }
            }
            ("INODE_DIR", _) => {
                let mut children = ChildrenProto::decode(message)?;
                if self.keeps_all_ids || self.inodes.contains_key(&children.parent) {
                    children.ids.retain(|id| self.keeps_all_ids || self.inodes.contains_key(id));
                    children.ids.shrink_to_fit();
                    self.children.insert(children.parent, children);
                }
            }
            ("INODE_REFERENCE", _) => self.referred_ids.push(ReferenceProto::decode(message)?.id),
            ("SNAPSHOT", 0) => {
                for id in SnapshotHeaderProto::decode(message)?.snapshottable_ids {
                    self.inodes.entry(id).and_modify(|(_, inode)| inode.is_snapshottable = true);
                }
            }
            _ => {}
        }
        Ok(())
    }

    fn child_ids(&self, parent: u64) -> Vec<u64> {
        let Some(ChildrenProto { ids, references, .. }) = self.children.get(&parent) else {
            return Vec::new();
        };
        let referred = references.iter().filter_map(|index| self.referred_ids.get(*index as usize));
        ids.iter().chain(referred).copied().collect()
    }

    fn ids_within(mut self, subtrees: &PathMap<()>) -> Result<HashSet<u64>> {
        let (paths, mut ids) = (self.take_paths()?, HashSet::new());
        let mut pending: Vec<_> =
            subtrees.0.keys().filter_map(|path| Some(paths.0.get(path)?.id)).collect();
        while let Some(id) = pending.pop() {
            if ids.insert(id) {
                pending.extend(self.child_ids(id));
            }
        }
        Ok(ids)
    }

    fn take_paths(&mut self) -> Result<PathMap<Inode>> {
        let (_, root) =
            self.inodes.remove(&ROOT_ID).context("the fsimage has no root directory")?;
        let (mut tree, mut pending) = (PathMap::default(), vec![(ROOT_ID, String::new(), root)]);
        while let Some((id, path, inode)) = pending.pop() {
            for id in self.child_ids(id) {
                if let Some((name, child)) = self.inodes.remove(&id) {
                    pending.push((id, format!("{path}/{}", String::from_utf8_lossy(&name)), child));
                }
            }
            tree.0.insert(path, inode);
        }
        Ok(tree)
    }
}

#[cfg(test)]
mod tests {
    use flate2::Compression;
    use flate2::write::ZlibEncoder;

    use super::*;

    #[test]
    fn all_zlib_streams_of_a_section_are_decoded() {
        let parts = [vec![1; 3 * DECODED_CHUNK_BYTES], Vec::new(), b"end".to_vec()];
        let streams = parts.iter().flat_map(|part| {
            let mut encoder = ZlibEncoder::new(Vec::new(), Compression::default());
            encoder.write_all(part).unwrap();
            encoder.finish().unwrap()
        });
        let section: Vec<_> = streams.collect();
        for chunk_bytes in [1, 7, section.len()] {
            let mut decoded = Vec::new();
            let mut decoder = decoder("DefaultCodec", &mut decoded).unwrap();
            section.chunks(chunk_bytes).for_each(|chunk| decoder.write_all(chunk).unwrap());
            drop(decoder);
            assert!(decoded == parts.concat(), "{chunk_bytes}");
        }
    }
}
