//! Encodes operations as a NameNode of Hadoop 3 does, without the framing.

use rand::{Rng, SeedableRng};
use rand_chacha::ChaCha8Rng;

/// The opcode and the fields of an operation.
#[derive(Clone, Debug)]
pub struct Edit {
    /// The value of `FSEditLogOpCodes`.
    pub opcode: u8,
    /// The encoded fields.
    pub body: Vec<u8>,
}

/// The user and the client that make a change.
#[derive(Clone, Copy, Debug)]
pub struct Client(pub u8);

impl Edit {
    /// Starts an operation.
    pub fn new(opcode: u8) -> Self {
        Self { opcode, body: Vec::new() }
    }

    /// Appends bytes.
    #[must_use]
    pub fn raw(mut self, bytes: impl AsRef<[u8]>) -> Self {
        self.body.extend_from_slice(bytes.as_ref());
        self
    }

    /// Appends a string with a length of two bytes.
    #[must_use]
    pub fn text(self, text: &str) -> Self {
        self.raw((text.len() as u16).to_be_bytes()).raw(text)
    }

    /// Appends a number of eight bytes.
    #[must_use]
    pub fn long(self, number: u64) -> Self {
        self.raw(number.to_be_bytes())
    }

    /// `OP_SET_PERMISSIONS`, which has no timestamp.
    pub fn chmod(path: &str) -> Self {
        Self::new(7).text(path).raw([1, 0xC0])
    }

    /// `OP_TIMES`, whose times the client chooses.
    pub fn times(path: &str, at_ms: u64) -> Self {
        Self::new(13).text(path).long(at_ms).long(at_ms)
    }

    fn owned_by(self, client: Client) -> Self {
        let user = format!("user{}", client.0);
        self.raw([user.len() as u8]).raw(user).raw(b"\x06hadoop\x01\xA4")
    }

    fn called_by(self, client: Client) -> Self {
        self.raw([0, 16]).raw([client.0; 16]).raw([0, 1, 2, 3])
    }

    fn file(opcode: u8, path: &str, at_ms: u64) -> Self {
        let edit = Self::new(opcode).long(at_ms >> 12).text(path).raw([0, 3]);
        edit.long(at_ms).long(at_ms).long(128 << 20)
    }
}

impl Client {
    /// `OP_MKDIR`.
    pub fn mkdir(self, path: &str, at_ms: u64) -> Edit {
        Edit::new(3).long(at_ms >> 12).text(path).long(at_ms).long(at_ms).owned_by(self).raw([0; 5])
    }

    /// `OP_ADD`.
    pub fn create(self, path: &str, at_ms: u64) -> Edit {
        let edit = Edit::file(0, path, at_ms).raw([0; 4]).owned_by(self).raw([0; 5]);
        let edit = edit.text(&format!("DFSClient_NONMAPREDUCE_1234567{}_1", self.0));
        edit.text(&format!("10.0.0.{}", self.0)).raw([1, 0, 0]).called_by(self)
    }

    /// `OP_CLOSE` of a file with one block.
    pub fn close(self, path: &str, at_ms: u64, size: u64) -> Edit {
        let edit = Edit::file(9, path, at_ms).raw([0, 0, 0, 1]);
        edit.long((1 << 30) + size).long(size).long(1001).owned_by(self)
    }

    /// `OP_DELETE`.
    pub fn delete(self, path: &str, at_ms: u64) -> Edit {
        Edit::new(2).text(path).long(at_ms).called_by(self)
    }

    /// `OP_RENAME_OLD`, which `hdfs dfs -mv` writes.
    pub fn rename(self, from: &str, to: &str, at_ms: u64) -> Edit {
        Edit::new(1).text(from).text(to).long(at_ms).called_by(self)
    }
}

/// Returns an endless mixture of the operations of jobs, of uploads and of log collectors. About
/// `per_second` operations share each second from `start_ms` on.
pub fn workload(seed: u64, start_ms: u64, per_second: u64) -> impl Iterator<Item = Edit> {
    let mut random = ChaCha8Rng::seed_from_u64(seed);
    let mut count = 0;
    let step = move || {
        let at_ms = start_ms + count * 1000 / per_second;
        let client = Client(random.random_range(0..40));
        let directory = match random.random_range(0..4) {
            0 => format!("/user/user{}/out{}", client.0, random.random_range(0..50)),
            1 => format!("/logs/app-{}", random.random_range(0..200)),
            _ => {
                let table = random.random_range(0..300);
                format!("/data/db{}/table{table}/day={}", table % 7, count / 200_000)
            }
        };
        let path = format!("{directory}/part-{:05}.parquet", random.random_range(0..100_000));
        let edits = match random.random_range(0..20) {
            0..2 => vec![client.mkdir(&directory, at_ms)],
            2..6 => vec![client.delete(&path, at_ms)],
            6 => vec![Edit::chmod(&path)],
            7..10 => vec![Edit::times(&path, at_ms)],
            _ => {
                let staged = format!("{path}._COPYING_");
                let block = (1 << 30) + count;
                let added = Edit::new(33).text(&staged).raw([1]).long(block).raw([0, 100]);
                vec![
                    client.create(&staged, at_ms),
                    Edit::new(32).long(block),
                    Edit::new(31).long(1000 + count),
                    added.raw([0, 0, 0xFF, 0xFF, 0xFF, 0xFE]),
                    client.close(&staged, at_ms, random.random_range(1..128 << 20)),
                    client.rename(&staged, &path, at_ms),
                ]
            }
        };
        count += edits.len() as u64;
        edits
    };
    std::iter::repeat_with(step).flatten()
}
