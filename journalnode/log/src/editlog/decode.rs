//! The fields of every operation that Hadoop 2.7 to 3.5 writes (`FSEditLogOp`).
//!
//! The layout version is not needed. The two fields that later layouts have added are recognized
//! by the length of the rest of the operation. That also works for the edits of Hadoop 3.0 to 3.2
//! during a rolling upgrade, which have a newer layout than their header states (HDFS-13596).
//!
//! Secrets are skipped here, so that no caller can print them: the bytes and the ID of a master key,
//! and everything about a delegation token except for its owner and its expiry.

use super::fields::{Acl, Blocks, Fields, Text, Texts, XAttrs};
use super::format::{CHECKSUM_BYTES, PREFIX_BYTES};
use super::opcodes::*;

macro_rules! keys {
    ($($key:ident = $name:literal,)*) => {
        /// The name of a field. `docs/reference/changes.md` describes each field.
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub enum Key {
            $(#[doc = concat!("`", $name, "`")] $key,)*
        }

        impl Key {
            /// All keys.
            pub const ALL: &[Self] = &[$(Self::$key),*];

            /// Returns the key as it appears in JSON.
            #[inline]
            pub fn name(self) -> &'static str {
                match self {
                    $(Self::$key => $name,)*
                }
            }
        }
    };
}

keys! {
    Time = "time",
    Path = "path",
    Destination = "destination",
    Sources = "sources",
    LinkTarget = "link_target",
    InodeId = "inode_id",
    Owner = "owner",
    Group = "group",
    Mode = "mode",
    Acl = "acl",
    XAttrs = "xattrs",
    Replication = "replication",
    Size = "size",
    BlockSize = "block_size",
    Blocks = "blocks",
    BlockId = "block_id",
    GenerationStamp = "generation_stamp",
    ModificationTime = "modification_time_ms",
    AccessTime = "access_time_ms",
    ExpiryTime = "expiry_time_ms",
    Overwrite = "overwrite",
    ToTrash = "to_trash",
    NewBlock = "new_block",
    ClientName = "client_name",
    NewClientName = "new_client_name",
    ClientHost = "client_host",
    RpcClientId = "rpc_client_id",
    RpcCallId = "rpc_call_id",
    Snapshot = "snapshot",
    NewSnapshot = "new_snapshot",
    NameQuota = "name_quota",
    SpaceQuota = "space_quota",
    StorageType = "storage_type",
    StoragePolicyId = "storage_policy_id",
    DirectiveId = "directive_id",
    Pool = "pool",
    Limit = "limit",
    MaxTtl = "max_ttl_ms",
    EcPolicyId = "ec_policy_id",
    EcPolicy = "ec_policy",
    Codec = "codec",
    DataUnits = "data_units",
    ParityUnits = "parity_units",
    CellSize = "cell_size",
    CodecOptions = "codec_options",
}

/// The value of a field.
#[derive(Clone, Copy, Debug)]
pub enum Value<'a> {
    /// A number.
    Number(i64),
    /// A boolean.
    Flag(bool),
    /// Permission bits.
    Mode(u16),
    /// A UUID.
    Uuid(&'a [u8; 16]),
    /// A path or a name.
    Text(Text<'a>),
    /// Several paths or names.
    Texts(Texts<'a>),
    /// The blocks of a file.
    Blocks(Blocks<'a>),
    /// An ACL.
    Acl(Acl<'a>),
    /// Extended attributes.
    XAttrs(XAttrs<'a>),
}

/// A receiver of the fields of an operation.
pub trait Visitor<'a> {
    /// Receives one field. If this method is inlined, a field that it ignores costs almost nothing.
    fn visit(&mut self, key: Key, value: Value<'a>);
}

/// Passes the fields of a whole operation to `visitor`, in their stored order. Returns false if the
/// operation is unknown, or has other fields than expected.
#[inline(always)]
pub fn decode<'a>(op: &'a [u8], visitor: &mut impl Visitor<'a>) -> bool {
    let Some(body) = op.get(PREFIX_BYTES..op.len().saturating_sub(CHECKSUM_BYTES)) else {
        return false;
    };
    let mut decoder = Decoder { fields: Fields(body), visitor };
    decoder.operation(op[0]).is_some() && decoder.fields.0.is_empty()
}

struct Decoder<'a, 'v, V> {
    fields: Fields<'a>,
    visitor: &'v mut V,
}

/// Reads the listed fields in order. Each is given as `method` or as `method(Key)`.
macro_rules! read {
    ($decoder:ident: $($method:ident $(($key:ident))?),*) => {{
        $($decoder.$method($(Key::$key)?)?;)*
        Some(())
    }};
}

// Every method is inlined, so that the visitor sees each key as a constant.
impl<'a, V: Visitor<'a>> Decoder<'a, '_, V> {
    #[inline(always)]
    fn operation(&mut self, opcode: u8) -> Option<()> {
        match opcode {
            ADD => read!(self: long(InodeId), file, blocks, permissions, attributes, client,
                flag(Overwrite), byte(StoragePolicyId), ec_policy_id, call),
            CLOSE => read!(self: unused_long, file, blocks_with_size, permissions),
            APPEND => read!(self: text(Path), client, flag(NewBlock), call),
            ADD_BLOCK | UPDATE_BLOCKS => read!(self: text(Path), compact_blocks, call),
            TRUNCATE => read!(self: text(Path), client, long(Size), long(Time), compact_blocks),
            CONCAT_DELETE => read!(self: text(Path), sources, long(Time), call),
            REASSIGN_LEASE => read!(self: text(ClientName), text(Path), text(NewClientName)),
            // The access time of a directory is a copy of its creation time.
            MKDIR => read!(self: long(InodeId), text(Path), long(Time), unused_long, permissions,
                attributes),
            SYMLINK => read!(self: long(InodeId), text(Path), text(LinkTarget), long(Time),
                long(AccessTime), permissions, call),
            DELETE => read!(self: text(Path), long(Time), call),
            RENAME_OLD => read!(self: text(Path), text(Destination), long(Time), call),
            RENAME => read!(self: text(Path), text(Destination), long(Time), rename_options, call),
            TIMES => read!(self: text(Path), long(ModificationTime), long(AccessTime)),
            SET_REPLICATION => read!(self: text(Path), short(Replication)),
            SET_PERMISSIONS => read!(self: text(Path), mode),
            SET_OWNER => read!(self: text(Path), changed_text(Owner), changed_text(Group)),
            SET_ACL => self.path_and_acl(),
            SET_XATTR | REMOVE_XATTR => read!(self: path_and_xattrs, call),
            SET_STORAGE_POLICY => read!(self: text(Path), byte(StoragePolicyId)),
            SET_QUOTA => read!(self: text(Path), long(NameQuota), long(SpaceQuota)),
            SET_NS_QUOTA => read!(self: text(Path), long(NameQuota)),
            SET_QUOTA_BY_STORAGETYPE => read!(self: text(Path), storage_type, long(SpaceQuota)),
            CLEAR_NS_QUOTA | ALLOW_SNAPSHOT | DISALLOW_SNAPSHOT => self.text(Key::Path),
            CREATE_SNAPSHOT | DELETE_SNAPSHOT => {
                read!(self: text(Path), text(Snapshot), snapshot_time, call)
            }
            RENAME_SNAPSHOT => {
                read!(self: text(Path), text(Snapshot), text(NewSnapshot), snapshot_time, call)
            }
            ALLOCATE_BLOCK_ID => self.long(Key::BlockId),
            SET_GENSTAMP_V1 | SET_GENSTAMP_V2 => self.long(Key::GenerationStamp),
            GET_DELEGATION_TOKEN | RENEW_DELEGATION_TOKEN => read!(self: token, long(ExpiryTime)),
            CANCEL_DELEGATION_TOKEN => self.token(),
            UPDATE_MASTER_KEY => self.master_key(),
            ADD_CACHE_DIRECTIVE | MODIFY_CACHE_DIRECTIVE => read!(self: cache_directive, call),
            REMOVE_CACHE_DIRECTIVE => read!(self: long(DirectiveId), call),
            ADD_CACHE_POOL | MODIFY_CACHE_POOL => read!(self: cache_pool, call),
            REMOVE_CACHE_POOL => read!(self: text(Pool), call),
            ADD_ERASURE_CODING_POLICY => read!(self: text(Codec), int(DataUnits),
                int(ParityUnits), int(CellSize), codec_options, call),
            ENABLE_ERASURE_CODING_POLICY
            | DISABLE_ERASURE_CODING_POLICY
            | REMOVE_ERASURE_CODING_POLICY => read!(self: text(EcPolicy), call),
            ROLLING_UPGRADE_START | ROLLING_UPGRADE_FINALIZE => self.long(Key::Time),
            START_LOG_SEGMENT | END_LOG_SEGMENT => Some(()),
            _ => None,
        }
    }

    #[inline(always)]
    fn emit(&mut self, key: Key, value: Value<'a>) -> Option<()> {
        self.visitor.visit(key, value);
        Some(())
    }

    #[inline(always)]
    fn long(&mut self, key: Key) -> Option<()> {
        let number = self.fields.long()?;
        self.emit(key, Value::Number(number))
    }

    #[inline(always)]
    fn unused_long(&mut self) -> Option<()> {
        self.fields.long().map(drop)
    }

    #[inline(always)]
    fn int(&mut self, key: Key) -> Option<()> {
        let number = self.fields.int()?;
        self.emit(key, Value::Number(number.into()))
    }

    #[inline(always)]
    fn short(&mut self, key: Key) -> Option<()> {
        let number = self.fields.short()?.cast_signed();
        self.emit(key, Value::Number(number.into()))
    }

    #[inline(always)]
    fn byte(&mut self, key: Key) -> Option<()> {
        let number = self.fields.byte()?.cast_signed();
        self.emit(key, Value::Number(number.into()))
    }

    #[inline(always)]
    fn flag(&mut self, key: Key) -> Option<()> {
        let is_set = self.fields.byte()? != 0;
        self.emit(key, Value::Flag(is_set))
    }

    #[inline(always)]
    fn mode(&mut self) -> Option<()> {
        let bits = self.fields.short()?;
        self.emit(Key::Mode, Value::Mode(bits))
    }

    #[inline(always)]
    fn text(&mut self, key: Key) -> Option<()> {
        let text = self.fields.text()?;
        self.emit(key, Value::Text(text))
    }

    /// Reads a text that is empty if the operation leaves the value unchanged.
    #[inline(always)]
    fn changed_text(&mut self, key: Key) -> Option<()> {
        let text = self.fields.text()?;
        if text.0.is_empty() { Some(()) } else { self.emit(key, Value::Text(text)) }
    }

    #[inline(always)]
    fn name(&mut self, key: Key) -> Option<()> {
        let name = self.fields.name()?;
        self.emit(key, Value::Text(name))
    }

    #[inline(always)]
    fn file(&mut self) -> Option<()> {
        read!(self: text(Path), short(Replication), long(Time), long(AccessTime), long(BlockSize))
    }

    #[inline(always)]
    fn permissions(&mut self) -> Option<()> {
        read!(self: name(Owner), name(Group), mode)
    }

    #[inline(always)]
    fn client(&mut self) -> Option<()> {
        read!(self: text(ClientName), text(ClientHost))
    }

    #[inline(always)]
    fn blocks(&mut self) -> Option<()> {
        let blocks = self.fields.blocks()?;
        self.emit(Key::Blocks, Value::Blocks(blocks))
    }

    #[inline(always)]
    fn blocks_with_size(&mut self) -> Option<()> {
        let blocks = self.fields.blocks()?;
        self.emit(Key::Blocks, Value::Blocks(blocks))?;
        self.emit(Key::Size, Value::Number(blocks.size()))
    }

    #[inline(always)]
    fn compact_blocks(&mut self) -> Option<()> {
        let blocks = self.fields.compact_blocks()?;
        self.emit(Key::Blocks, Value::Blocks(blocks))
    }

    #[inline(always)]
    fn attributes(&mut self) -> Option<()> {
        if let Some(acl) = self.fields.initial_acl()? {
            self.emit(Key::Acl, Value::Acl(acl))?;
        }
        if let Some(xattrs) = self.fields.initial_xattrs()? {
            self.emit(Key::XAttrs, Value::XAttrs(xattrs))?;
        }
        Some(())
    }

    #[inline(always)]
    fn path_and_acl(&mut self) -> Option<()> {
        let (path, acl) = self.fields.path_and_acl()?;
        self.emit(Key::Path, Value::Text(path))?;
        self.emit(Key::Acl, Value::Acl(acl))
    }

    #[inline(always)]
    fn path_and_xattrs(&mut self) -> Option<()> {
        let (path, xattrs) = self.fields.path_and_xattrs()?;
        self.emit(Key::Path, Value::Text(path))?;
        self.emit(Key::XAttrs, Value::XAttrs(xattrs))
    }

    #[inline(always)]
    fn sources(&mut self) -> Option<()> {
        let count = self.fields.int()?;
        let paths = self.fields.texts(count.into())?;
        self.emit(Key::Sources, Value::Texts(paths))
    }

    #[inline(always)]
    fn codec_options(&mut self) -> Option<()> {
        let pairs = self.fields.int()?;
        let texts = self.fields.texts(2 * i64::from(pairs))?;
        self.emit(Key::CodecOptions, Value::Texts(texts))
    }

    /// Reads the values of `Options.Rename`.
    #[inline(always)]
    fn rename_options(&mut self) -> Option<()> {
        let count = self.fields.int()?;
        let options = self.fields.bytes(count)?;
        self.emit(Key::Overwrite, Value::Flag(options.contains(&1)))?;
        self.emit(Key::ToTrash, Value::Flag(options.contains(&2)))
    }

    #[inline(always)]
    fn storage_type(&mut self) -> Option<()> {
        const NAMES: [&str; 6] = ["RAM_DISK", "SSD", "DISK", "ARCHIVE", "PROVIDED", "NVDIMM"];
        let name = NAMES.get(self.fields.int()? as usize).unwrap_or(&"unknown");
        self.emit(Key::StorageType, Value::Text(Text(name.as_bytes())))
    }

    /// Reads the IDs of the RPC call. They take 22 bytes, or 6 bytes if the NameNode has not logged
    /// them.
    #[inline(always)]
    fn call(&mut self) -> Option<()> {
        let Text(id) = self.fields.text()?;
        if id.is_empty() {
            return self.fields.int().map(drop);
        }
        self.emit(Key::RpcClientId, Value::Uuid(id.try_into().ok()?))?;
        self.int(Key::RpcCallId)
    }

    /// Reads a field that layout -64 has added before [`Self::call`].
    #[inline(always)]
    fn ec_policy_id(&mut self) -> Option<()> {
        if matches!(self.fields.0.len(), 7 | 23) { self.byte(Key::EcPolicyId) } else { Some(()) }
    }

    /// Reads a field that layout -66 has added before [`Self::call`].
    #[inline(always)]
    fn snapshot_time(&mut self) -> Option<()> {
        if matches!(self.fields.0.len(), 14 | 30) { self.long(Key::Time) } else { Some(()) }
    }

    #[inline(always)]
    fn token(&mut self) -> Option<()> {
        let _version = self.fields.byte()?;
        self.name(Key::Owner)?;
        let _renewer = self.fields.name()?;
        let _real_user = self.fields.name()?;
        (0..4).try_for_each(|_| self.fields.varint().map(drop))
    }

    #[inline(always)]
    fn master_key(&mut self) -> Option<()> {
        let _id = self.fields.varint()?;
        let expiry = self.fields.varint()?;
        let length = self.fields.varint()?.max(0);
        self.fields.bytes(length)?;
        self.emit(Key::ExpiryTime, Value::Number(expiry))
    }

    #[inline(always)]
    fn cache_directive(&mut self) -> Option<()> {
        self.long(Key::DirectiveId)?;
        let present = self.fields.int()?;
        (0..4).filter(|bit| present >> bit & 1 == 1).try_for_each(|bit| match bit {
            0 => self.text(Key::Path),
            1 => self.short(Key::Replication),
            2 => self.text(Key::Pool),
            _ => self.long(Key::ExpiryTime),
        })
    }

    #[inline(always)]
    fn cache_pool(&mut self) -> Option<()> {
        self.text(Key::Pool)?;
        let present = self.fields.int()?;
        (0..6).filter(|bit| present >> bit & 1 == 1).try_for_each(|bit| match bit {
            0 => self.text(Key::Owner),
            1 => self.text(Key::Group),
            2 => self.mode(),
            3 => self.long(Key::Limit),
            4 => self.long(Key::MaxTtl),
            _ => self.short(Key::Replication),
        })
    }
}

/// The fields by which operations are selected, counted and restored.
#[derive(Clone, Copy, Debug, Default)]
pub struct Operation<'a> {
    /// Whether the whole operation was understood. Otherwise only its first fields are set.
    pub is_decoded: bool,
    /// The time by the clock of the active NameNode. Many operations have no timestamp.
    pub at_ms: Option<u64>,
    /// The file or directory, or the source of a rename.
    pub path: Option<Text<'a>>,
    /// The destination of a rename.
    pub destination: Option<Text<'a>>,
    /// The files that were concatenated into `path`, as they were logged.
    pub logged_sources: Option<Texts<'a>>,
    /// The name of a snapshot of `path`.
    pub snapshot: Option<Text<'a>>,
    /// The new name of the snapshot.
    pub new_snapshot: Option<Text<'a>>,
    /// The owner of a file, a directory, a cache pool or a token.
    pub owner: Option<Text<'a>>,
    /// The name under which the client holds its leases.
    pub client_name: Option<Text<'a>>,
    /// The client's address.
    pub client_host: Option<Text<'a>>,
    /// The ID of the client's RPC layer.
    pub rpc_client_id: Option<&'a [u8; 16]>,
}

impl<'a> Operation<'a> {
    /// Decodes a whole operation.
    #[inline]
    pub fn of(op: &'a [u8]) -> Self {
        let mut operation = Self::default();
        operation.is_decoded = decode(op, &mut operation);
        operation
    }

    /// Returns the files that were concatenated into `path`.
    #[inline]
    pub fn sources(&self) -> impl Iterator<Item = Text<'a>> {
        self.logged_sources.into_iter().flat_map(Texts::iter).map(Text::without_raw_prefix)
    }
}

impl<'a> Visitor<'a> for Operation<'a> {
    #[inline(always)]
    fn visit(&mut self, key: Key, value: Value<'a>) {
        match (key, value) {
            (Key::Time, Value::Number(at)) => self.at_ms = (at > 0).then_some(at.cast_unsigned()),
            (Key::Path, Value::Text(text)) => self.path = Some(text.without_raw_prefix()),
            (Key::Destination, Value::Text(text)) => {
                self.destination = Some(text.without_raw_prefix());
            }
            (Key::Sources, Value::Texts(texts)) => self.logged_sources = Some(texts),
            (Key::Snapshot, Value::Text(text)) => self.snapshot = Some(text),
            (Key::NewSnapshot, Value::Text(text)) => self.new_snapshot = Some(text),
            (Key::Owner, Value::Text(text)) => self.owner = Some(text),
            (Key::ClientName, Value::Text(text)) => self.client_name = Some(text),
            (Key::ClientHost, Value::Text(text)) => self.client_host = Some(text),
            (Key::RpcClientId, Value::Uuid(id)) => self.rpc_client_id = Some(id),
            _ => {}
        }
    }
}

/// Returns one field of an operation.
pub(super) fn field(op: &[u8], key: Key) -> Option<Value<'_>> {
    struct Search<'a>(Key, Option<Value<'a>>);
    impl<'a> Visitor<'a> for Search<'a> {
        fn visit(&mut self, key: Key, value: Value<'a>) {
            if key == self.0 {
                self.1 = Some(value);
            }
        }
    }
    let mut search = Search(key, None);
    decode(op, &mut search);
    search.1
}
