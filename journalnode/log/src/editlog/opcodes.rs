//! The values of Hadoop's `FSEditLogOpCodes`.

macro_rules! opcodes {
    ($($name:ident = $code:literal,)*) => {
        $(#[doc = concat!("`OP_", stringify!($name), "`")] pub const $name: u8 = $code;)*

        /// Returns Hadoop's name for an opcode, or `None` if Hadoop 3.5 does not define the opcode.
        pub fn opcode_name(opcode: u8) -> Option<&'static str> {
            match opcode {
                $($code => Some(concat!("OP_", stringify!($name))),)*
                _ => None,
            }
        }
    };
}

opcodes! {
    ADD = 0,
    RENAME_OLD = 1,
    DELETE = 2,
    MKDIR = 3,
    SET_REPLICATION = 4,
    DATANODE_ADD = 5,
    DATANODE_REMOVE = 6,
    SET_PERMISSIONS = 7,
    SET_OWNER = 8,
    CLOSE = 9,
    SET_GENSTAMP_V1 = 10,
    SET_NS_QUOTA = 11,
    CLEAR_NS_QUOTA = 12,
    TIMES = 13,
    SET_QUOTA = 14,
    RENAME = 15,
    CONCAT_DELETE = 16,
    SYMLINK = 17,
    GET_DELEGATION_TOKEN = 18,
    RENEW_DELEGATION_TOKEN = 19,
    CANCEL_DELEGATION_TOKEN = 20,
    UPDATE_MASTER_KEY = 21,
    REASSIGN_LEASE = 22,
    END_LOG_SEGMENT = 23,
    START_LOG_SEGMENT = 24,
    UPDATE_BLOCKS = 25,
    CREATE_SNAPSHOT = 26,
    DELETE_SNAPSHOT = 27,
    RENAME_SNAPSHOT = 28,
    ALLOW_SNAPSHOT = 29,
    DISALLOW_SNAPSHOT = 30,
    SET_GENSTAMP_V2 = 31,
    ALLOCATE_BLOCK_ID = 32,
    ADD_BLOCK = 33,
    ADD_CACHE_DIRECTIVE = 34,
    REMOVE_CACHE_DIRECTIVE = 35,
    ADD_CACHE_POOL = 36,
    MODIFY_CACHE_POOL = 37,
    REMOVE_CACHE_POOL = 38,
    MODIFY_CACHE_DIRECTIVE = 39,
    SET_ACL = 40,
    ROLLING_UPGRADE_START = 41,
    ROLLING_UPGRADE_FINALIZE = 42,
    SET_XATTR = 43,
    REMOVE_XATTR = 44,
    SET_STORAGE_POLICY = 45,
    TRUNCATE = 46,
    APPEND = 47,
    SET_QUOTA_BY_STORAGETYPE = 48,
    ADD_ERASURE_CODING_POLICY = 49,
    ENABLE_ERASURE_CODING_POLICY = 50,
    DISABLE_ERASURE_CODING_POLICY = 51,
    REMOVE_ERASURE_CODING_POLICY = 52,
    INVALID = 255,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn opcode_names_match_hadoop() {
        for (opcode, name) in [
            (0, "OP_ADD"),
            (9, "OP_CLOSE"),
            (24, "OP_START_LOG_SEGMENT"),
            (47, "OP_APPEND"),
            (52, "OP_REMOVE_ERASURE_CODING_POLICY"),
            (255, "OP_INVALID"),
        ] {
            assert_eq!(opcode_name(opcode), Some(name));
        }
        assert_eq!((opcode_name(53), opcode_name(254)), (None, None));
    }
}
