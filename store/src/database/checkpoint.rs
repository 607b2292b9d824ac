//! The checkpoint: the last committed position of a database, kept in a file outside sled.
//!
//! Every commit has a number, which it also writes into the row `meta/commit`. A database whose row
//! is behind the checkpoint has lost commits.
//!
//! **Invariant**: the checkpoint is never ahead of what is durable. It is written after each commit
//! and synced only when sled is, so it is exact after `kill -9` and may lag after a power cut.

use std::fs::{self, File};
use std::io;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

use bincode::{Decode, Encode};

use crate::database::tables::{Table, Writes};
use crate::schema::codec::{CodecError, Record, decode, decode_payload, encode};
use crate::schema::keys;
use crate::schema::layouts::AppliedRecord;

/// The file has a fixed size of less than a sector, so that a disk writes it atomically.
const FILE_BYTES: usize = 128;

/// The value of the row `meta/commit`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub(crate) struct Commit {
    /// Random for each database. It also marks this row in sled's log.
    pub(crate) database: [u8; 16],
    pub(crate) number: u64,
}

impl Commit {
    /// The state of a database before its first numbered commit.
    pub(crate) fn first() -> Self {
        Self {
            database: uuid::Uuid::new_v4().into_bytes(),
            number: 0,
        }
    }

    pub(crate) fn next(self) -> Self {
        Self {
            number: self.number + 1,
            ..self
        }
    }

    /// The key of the row, with its table.
    pub(crate) fn key() -> Vec<u8> {
        Table::Meta.key(keys::COMMIT)
    }

    pub(crate) fn to_bytes(self) -> Vec<u8> {
        [&self.database[..], &self.number.to_be_bytes()].concat()
    }

    pub(crate) fn from_bytes(bytes: &[u8]) -> Option<Self> {
        let (database, number) = bytes.split_first_chunk()?;
        Some(Self {
            database: *database,
            number: u64::from_be_bytes(*number.first_chunk()?),
        })
    }

    /// The commit that these writes are. `None` for a redo entry without a number.
    pub(crate) fn of(writes: &Writes) -> Option<Self> {
        Self::from_bytes(writes.get(&Self::key())?.as_deref()?)
    }
}

/// What is known to be durable.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub(crate) struct Checkpoint {
    pub(crate) commit: Commit,
    /// The newest sequence number, so that a recovered store does not use one twice.
    pub(crate) seq: u64,
    /// The digest of all records, which shows whether salvaged credentials are current.
    pub(crate) records: [u8; 32],
    /// The position of sled's snapshot. The newest commit that sled has is in the log after it.
    pub(crate) snapshot: u64,
    /// The size of sled's file when it was last synced.
    pub(crate) log_bytes: u64,
    /// Whether the snapshot may omit messages, so that the next start checks the whole database.
    pub(crate) doubts_snapshot: bool,
}

impl Record for Checkpoint {
    /// A program refuses a database whose checkpoint has a later version than it knows.
    const VERSION: u8 = 3;

    fn upcast(version: u8, payload: &[u8]) -> Result<Self, CodecError> {
        let doubts_snapshot = match version {
            // Only sled wrote snapshots.
            1 => false,
            // Snapshots were advanced without being verified.
            2 => true,
            other => return Err(CodecError::Version(other)),
        };
        let (commit, seq, records, snapshot, log_bytes) = decode_payload(payload)?;
        Ok(Self {
            commit,
            seq,
            records,
            snapshot,
            log_bytes,
            doubts_snapshot,
        })
    }
}

impl Checkpoint {
    /// The file for the database in `dir`. It is outside `dir`, so that it stays when `dir` is
    /// deleted or replaced with an older copy.
    pub(crate) fn path(dir: &Path) -> PathBuf {
        let mut path = dir.as_os_str().to_owned();
        path.push(".checkpoint");
        path.into()
    }

    /// Returns `None` if there is no file, and an inner error if the file cannot be decoded.
    pub(crate) fn read(dir: &Path) -> io::Result<Option<Result<Self, CodecError>>> {
        let bytes = match fs::read(Self::path(dir)) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
            bytes => bytes?,
        };
        // An empty file remains if the process ended while it created the file.
        Ok(bytes.split_first().map(|(length, rest)| {
            let record = rest.get(..usize::from(*length));
            decode(record.ok_or(CodecError::Short(rest.len()))?)
        }))
    }

    /// Takes the commit number, the sequence number and the digest from writes that are durable.
    pub(crate) fn advance(&mut self, writes: &Writes) {
        let meta = |key| writes.get(&Table::Meta.key(key))?.as_deref();
        self.commit = Commit::of(writes).unwrap_or(self.commit);
        if let Some(Ok(applied)) = meta(keys::APPLIED).map(decode::<AppliedRecord>) {
            self.seq = applied.seq;
        }
        if let Some(Ok(digest)) = meta(keys::RECORDS).map(TryInto::try_into) {
            self.records = digest;
        }
    }
}

/// A checkpoint and its open file.
pub(crate) struct CheckpointFile {
    file: File,
    pub(crate) checkpoint: Checkpoint,
}

impl CheckpointFile {
    /// Opens or creates the file of the database in `dir` without changing its content.
    pub(crate) fn open(dir: &Path, checkpoint: Checkpoint) -> io::Result<Self> {
        let mut options = File::options();
        options.create(true).truncate(false).write(true);
        let file = options.open(Checkpoint::path(dir))?;
        Ok(Self { file, checkpoint })
    }

    /// Writes the checkpoint without waiting for the disk.
    pub(crate) fn write(&self) -> io::Result<()> {
        let record = encode(&self.checkpoint).map_err(io::Error::other)?;
        let mut bytes = [0; FILE_BYTES];
        bytes[0] = u8::try_from(record.len()).map_err(io::Error::other)?;
        bytes[1..=record.len()].copy_from_slice(&record);
        self.file.write_all_at(&bytes, 0)
    }

    /// A handle with which the file can be synced while commits continue.
    pub(crate) fn handle(&self) -> io::Result<File> {
        self.file.try_clone()
    }
}

#[cfg(test)]
mod tests {

    use super::*;

    #[derive(Encode, Decode)]
    struct Earlier<const VERSION: u8>(Commit, u64, [u8; 32], u64, u64);

    impl<const VERSION: u8> Record for Earlier<VERSION> {
        const VERSION: u8 = VERSION;
    }

    impl<const VERSION: u8> From<Checkpoint> for Earlier<VERSION> {
        fn from(new: Checkpoint) -> Self {
            Self(
                new.commit,
                new.seq,
                new.records,
                new.snapshot,
                new.log_bytes,
            )
        }
    }

    #[test]
    fn earlier_versions_are_read_and_only_version_2_doubts_its_snapshot() {
        let checkpoint = Checkpoint {
            seq: 7,
            snapshot: 8,
            log_bytes: 9,
            ..Checkpoint::default()
        };
        let first = encode(&Earlier::<1>::from(checkpoint)).unwrap();
        assert_eq!(decode::<Checkpoint>(&first).unwrap(), checkpoint);
        let second = encode(&Earlier::<2>::from(checkpoint)).unwrap();
        let doubting = Checkpoint {
            doubts_snapshot: true,
            ..checkpoint
        };
        assert_eq!(decode::<Checkpoint>(&second).unwrap(), doubting);
        let refused = decode::<Earlier<2>>(&encode(&checkpoint).unwrap());
        assert!(matches!(refused, Err(CodecError::Version(3))));
    }

    #[test]
    fn the_largest_checkpoint_fits_and_every_flipped_bit_is_noticed_or_harmless() {
        let dir = tempfile::tempdir().unwrap();
        let store = dir.path().join("store");
        let largest = Checkpoint {
            commit: Commit {
                database: [255; 16],
                number: u64::MAX,
            },
            seq: u64::MAX,
            records: [255; 32],
            snapshot: u64::MAX,
            log_bytes: u64::MAX,
            doubts_snapshot: true,
        };
        let file = CheckpointFile::open(&store, largest).unwrap();
        assert!(Checkpoint::read(&store).unwrap().is_none());
        file.write().unwrap();
        let read = || Checkpoint::read(&store).unwrap().unwrap().ok();
        assert_eq!(read(), Some(largest));
        let intact = fs::read(Checkpoint::path(&store)).unwrap();
        for bit in 0..intact.len() * 8 {
            let mut bytes = intact.clone();
            bytes[bit / 8] ^= 1 << (bit % 8);
            fs::write(Checkpoint::path(&store), bytes).unwrap();
            assert!(
                read().is_none_or(|checkpoint| checkpoint == largest),
                "bit {bit}"
            );
        }
    }
}
