//! Reads the values that a restore needs from an fsimage (`FSImageFormatProtobuf`).

use std::io::{self, Read, Seek, SeekFrom};

use prost::Message;

use crate::archive::reservation::sequence_number;

/// The minimum size of a block's entry in an uncompressed fsimage, and in a compressed fsimage.
const MIN_BLOCK_BYTES: u64 = 12;
const MIN_COMPRESSED_BLOCK_BYTES: u64 = 3;

/// The maximum message size. The summary and the `NS_INFO` section are normally a few hundred bytes
/// long.
pub(super) const MAX_MESSAGE_BYTES: u64 = 1 << 20;

/// Values read from an fsimage. For a compressed fsimage, only the upper bound `max_blocks` is
/// known.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(in crate::archive) struct ImageFacts {
    /// The highest block ID or generation stamp.
    pub(super) highest_id: i64,
    pub(super) max_blocks: u64,
    pub(super) rolling_upgrade_start_ms: Option<u64>,
}

#[derive(Clone, PartialEq, Message)]
pub(super) struct FileSummary {
    #[prost(string, tag = "3")]
    pub(super) codec: String,
    #[prost(message, repeated, tag = "4")]
    pub(super) sections: Vec<Section>,
}

#[derive(Clone, PartialEq, Message)]
pub(super) struct Section {
    #[prost(string, tag = "1")]
    pub(super) name: String,
    #[prost(uint64, tag = "2")]
    pub(super) length: u64,
    #[prost(uint64, tag = "3")]
    pub(super) offset: u64,
}

#[derive(Clone, Copy, PartialEq, Message)]
struct NameSystemSection {
    #[prost(int64, tag = "3")]
    generation_stamp: i64,
    #[prost(int64, tag = "5")]
    last_block_id: i64,
    #[prost(uint64, optional, tag = "7")]
    rolling_upgrade_start_time: Option<u64>,
    #[prost(int64, tag = "8")]
    last_striped_block_id: i64,
}

impl ImageFacts {
    pub(in crate::archive) fn read(mut image: impl Read + Seek) -> io::Result<Self> {
        let bytes = image.seek(SeekFrom::End(0))?;
        let Some(info) = name_system(&mut image) else {
            return Ok(Self { max_blocks: bytes / MIN_COMPRESSED_BLOCK_BYTES, ..Self::default() });
        };
        let ids = [info.generation_stamp, info.last_block_id, info.last_striped_block_id];
        Ok(Self {
            highest_id: ids.map(sequence_number).into_iter().max().unwrap_or(0),
            max_blocks: bytes / MIN_BLOCK_BYTES,
            rolling_upgrade_start_ms: info.rolling_upgrade_start_time,
        })
    }
}

impl FileSummary {
    pub(super) fn read(image: &mut (impl Read + Seek)) -> Option<Self> {
        let end = image.seek(SeekFrom::End(0)).ok()?.checked_sub(4)?;
        let length = u32::from_be_bytes(read_at(image, end, 4)?.try_into().ok()?).into();
        Self::decode_length_delimited(&read_at(image, end.checked_sub(length)?, length)?[..]).ok()
    }
}

fn name_system(image: &mut (impl Read + Seek)) -> Option<NameSystemSection> {
    let summary = FileSummary::read(image)?;
    let mut sections = summary.sections.iter().filter(|_| summary.codec.is_empty());
    let section = sections.find(|section| section.name == "NS_INFO")?;
    let content = read_at(image, section.offset, section.length)?;
    NameSystemSection::decode_length_delimited(&content[..]).ok()
}

fn read_at(image: &mut (impl Read + Seek), offset: u64, length: u64) -> Option<Vec<u8>> {
    let mut content = Vec::new();
    image.seek(SeekFrom::Start(offset)).ok()?;
    image.take(length.min(MAX_MESSAGE_BYTES)).read_to_end(&mut content).ok()?;
    Some(content)
}
