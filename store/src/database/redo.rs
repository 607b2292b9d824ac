//! The redo files: a write-ahead log of the commits that sled may not have yet. Their blocks are
//! reused, because syncing an overwrite takes half as long as syncing a growing file. While one
//! file's commits are moved into sled, new commits go to the other. Each pass through a file is a
//! round.
//!
//! **Invariants**: an entry is a complete commit or is ignored. Each entry starts a new block, so
//! writing it never touches an acknowledged one. The entries of a round are contiguous from the
//! start of the file, and anything after them is from earlier rounds. A file starts a new round
//! only when its previous round is durable in sled.

use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;
use std::path::Path;

use crate::StoreError;
use crate::database::checkpoint::Commit;
use crate::database::tables::Writes;
use crate::schema::codec::CodecError;

const NAMES: [&str; 2] = ["redo.0", "redo.1"];
/// The layout of entries that is written.
const VERSION: u8 = 1;
/// The unit that disks and file systems write atomically.
const BLOCK: usize = 4096;
/// Header fields: checksum of the rest, entry length, version, round, and the entry's number in the
/// round.
const HEADER: usize = 4 + 4 + 1 + 8 + 8;
/// The value length that marks a removed row.
const REMOVED: u32 = u32::MAX;

/// The two redo files. One of them is being written.
pub(crate) struct Redo {
    files: [RedoFile; 2],
    round: u64,
    is_clear: bool,
}

/// What the redo files of a database hold.
#[derive(Debug, Default)]
pub(crate) struct RedoContents {
    /// The commits of the last round of each file, oldest first.
    pub(crate) entries: Vec<Writes>,
    /// Other readable entries: those of earlier rounds, and those after an unreadable one.
    others: Vec<Writes>,
    /// Whether the newest round continues after an unreadable entry, which a crash cannot cause.
    pub(crate) has_gap: bool,
    /// The newest round that any entry has. Its number must not be used again.
    newest_round: u64,
}

impl RedoContents {
    /// Whether sled may lack something, because the process has not ended in an orderly way.
    pub(crate) fn has_rows(&self) -> bool {
        self.entries.iter().any(|entry| !entry.is_empty())
    }

    /// The writes of all readable commits with numbers above `after`, even if some are missing.
    pub(crate) fn salvage(&self, after: u64) -> Writes {
        let number = |entry: &Writes| Commit::of(entry).map(|commit| commit.number);
        let others = self.others.iter().filter(|entry| number(entry).is_some());
        let mut entries = Vec::from_iter(self.entries.iter().chain(others));
        entries.retain(|entry| number(entry).is_none_or(|number| number > after));
        entries.sort_by_key(|entry| number(entry).unwrap_or(u64::MAX));
        entries.into_iter().flat_map(Clone::clone).collect()
    }
}

/// Reads the redo files in `dir` without changing them. A missing file is empty.
pub(crate) fn read(dir: &Path) -> Result<RedoContents, StoreError> {
    let mut contents = RedoContents::default();
    let mut rounds = Vec::new();
    let mut newest_stray = None;
    for path in NAMES.map(|name| dir.join(name)) {
        let bytes = match std::fs::read(&path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => continue,
            bytes => bytes.map_err(StoreError::file(&path))?,
        };
        // The round that starts the file, and where its next entry would be.
        let mut round = 0;
        let mut entries = Vec::new();
        let mut next = 0;
        let mut offset = 0;
        while offset < bytes.len() {
            let Some(entry) = Entry::parse(&bytes[offset..])? else {
                offset += BLOCK;
                continue;
            };
            round = if offset == 0 { entry.round } else { round };
            contents.newest_round = contents.newest_round.max(entry.round);
            let follows = offset == next && entry.round == round;
            offset += entry.bytes.next_multiple_of(BLOCK);
            if follows {
                entries.push(entry.writes);
                next = offset;
            } else {
                newest_stray = newest_stray.max(Some(entry.round));
                contents.others.push(entry.writes);
            }
        }
        rounds.push((round, entries));
    }
    // An older round can have gaps: a newer one was overwriting it.
    contents.has_gap = newest_stray == Some(contents.newest_round);
    rounds.sort_by_key(|(round, _)| *round);
    contents.entries = rounds
        .into_iter()
        .flat_map(|(_, entries)| entries)
        .collect();
    Ok(contents)
}

impl Redo {
    /// Opens or creates the files in `dir`, which hold `contents`. [`Redo::clear`] must be called
    /// before anything is appended.
    pub(crate) fn open(dir: &Path, contents: &RedoContents) -> io::Result<Self> {
        let [first, second] = NAMES.map(|name| RedoFile::open(&dir.join(name)));
        Ok(Self {
            files: [first?, second?],
            round: contents.newest_round,
            is_clear: false,
        })
    }

    fn current(&mut self) -> &mut RedoFile {
        &mut self.files[usize::from(self.round % 2 == 1)]
    }

    /// Writes a commit. It is durable once [`Redo::sync`] has returned.
    pub(crate) fn append(&mut self, writes: &Writes) -> io::Result<()> {
        self.is_clear = false;
        self.current().append(writes)
    }

    /// Makes the written commits durable.
    pub(crate) fn sync(&mut self) -> io::Result<()> {
        self.current().file.sync_data()
    }

    /// Returns the number of bytes written in the current round.
    pub(crate) fn bytes(&mut self) -> u64 {
        self.current().end
    }

    /// Whether the next start would have nothing to replay.
    pub(crate) fn is_clear(&self) -> bool {
        self.is_clear
    }

    /// Starts a new round in the other file, whose previous round must be durable in sled.
    pub(crate) fn turn(&mut self) {
        self.round += 1;
        let round = self.round;
        self.current().begin(round);
    }

    /// Marks both files as empty once everything is durable in sled. Otherwise a replay would undo
    /// later writes that bypass the redo files.
    pub(crate) fn clear(&mut self) -> io::Result<()> {
        for _ in 0..self.files.len() {
            self.turn();
            self.append(&Writes::new())?;
            self.sync()?;
        }
        self.is_clear = true;
        Ok(())
    }
}

/// One redo file and its write position.
struct RedoFile {
    file: File,
    round: u64,
    number: u64,
    end: u64,
}

impl RedoFile {
    fn open(path: &Path) -> io::Result<Self> {
        let mut options = File::options();
        Ok(Self {
            file: options
                .create(true)
                .truncate(false)
                .write(true)
                .open(path)?,
            round: 0,
            number: 0,
            end: 0,
        })
    }

    fn begin(&mut self, round: u64) {
        (self.round, self.number, self.end) = (round, 0, 0);
    }

    fn append(&mut self, writes: &Writes) -> io::Result<()> {
        let rows = writes
            .iter()
            .map(|(key, value)| 8 + key.len() + value.as_ref().map_or(0, Vec::len));
        let mut bytes = Vec::with_capacity(HEADER + rows.sum::<usize>() + BLOCK);
        bytes.resize(HEADER, 0);
        for (key, value) in writes {
            encode_row(&mut bytes, key, value.as_deref())?;
        }
        let total = length(&bytes)?;
        bytes[4..8].copy_from_slice(&total.to_le_bytes());
        bytes[8] = VERSION;
        bytes[9..17].copy_from_slice(&self.round.to_le_bytes());
        bytes[17..HEADER].copy_from_slice(&self.number.to_le_bytes());
        let checksum = crc32fast::hash(&bytes[4..]);
        bytes[..4].copy_from_slice(&checksum.to_le_bytes());
        bytes.resize(bytes.len().next_multiple_of(BLOCK), 0);
        self.file.write_all_at(&bytes, self.end)?;
        self.number += 1;
        self.end += bytes.len() as u64;
        Ok(())
    }
}

/// One commit as it is stored in a file.
struct Entry {
    round: u64,
    /// Its size without the padding.
    bytes: usize,
    writes: Writes,
}

impl Entry {
    /// The entry at the start of `bytes`, or `None` if there is no complete one.
    fn parse(bytes: &[u8]) -> Result<Option<Self>, StoreError> {
        let total = bytes.get(4..8).map(number).filter(|total| *total >= HEADER);
        let Some(bytes) = total.and_then(|total| bytes.get(..total)) else {
            return Ok(None);
        };
        if crc32fast::hash(&bytes[4..]).to_le_bytes() != bytes[..4] {
            return Ok(None);
        }
        if bytes[8] != VERSION {
            return Err(CodecError::Version(bytes[8]).into());
        }
        let mut round = [0; 8];
        round.copy_from_slice(&bytes[9..17]);
        let mut writes = Writes::new();
        decode_rows(&bytes[HEADER..], |key, value| {
            writes.insert(key.to_vec(), value.map(<[u8]>::to_vec));
            Ok(())
        })?;
        Ok(Some(Self {
            round: u64::from_le_bytes(round),
            bytes: bytes.len(),
            writes,
        }))
    }
}

/// Appends a row, or its removal: the lengths of the key and the value, then both.
pub(crate) fn encode_row(out: &mut Vec<u8>, key: &[u8], value: Option<&[u8]>) -> io::Result<()> {
    out.extend_from_slice(&length(key)?.to_le_bytes());
    out.extend_from_slice(&value.map_or(Ok(REMOVED), length)?.to_le_bytes());
    out.extend_from_slice(key);
    out.extend_from_slice(value.unwrap_or_default());
    Ok(())
}

/// Calls `visit` with each row that [`encode_row`] has written.
pub(crate) fn decode_rows(
    mut rest: &[u8],
    mut visit: impl FnMut(&[u8], Option<&[u8]>) -> Result<(), StoreError>,
) -> Result<(), StoreError> {
    while !rest.is_empty() {
        let lengths = take(&mut rest, 8)?;
        let key = take(&mut rest, number(&lengths[..4]))?;
        let value = match number(&lengths[4..]) {
            removed if removed == REMOVED as usize => None,
            length => Some(take(&mut rest, length)?),
        };
        visit(key, value)?;
    }
    Ok(())
}

fn take<'a>(rest: &mut &'a [u8], length: usize) -> Result<&'a [u8], CodecError> {
    let (taken, left) = rest
        .split_at_checked(length)
        .ok_or(CodecError::Short(rest.len()))?;
    *rest = left;
    Ok(taken)
}

fn length(bytes: &[u8]) -> io::Result<u32> {
    let length = u32::try_from(bytes.len())
        .ok()
        .filter(|length| *length != REMOVED);
    length.ok_or_else(|| io::Error::other("a commit is too large for the redo file"))
}

fn number(bytes: &[u8]) -> usize {
    let mut all = [0; 4];
    all.copy_from_slice(bytes);
    u32::from_le_bytes(all) as usize
}

#[cfg(test)]
mod tests {
    use std::assert_matches;
    use std::path::PathBuf;

    use super::*;

    fn writes(key: u8, value: Option<&[u8]>) -> Writes {
        [(vec![key], value.map(<[u8]>::to_vec))].into()
    }

    fn read(dir: &Path) -> Writes {
        let contents = super::read(dir).expect("it reads");
        contents.entries.into_iter().flatten().collect()
    }

    fn has_gap(dir: &Path) -> bool {
        super::read(dir).expect("it reads").has_gap
    }

    /// Writes a round and returns the path of its file.
    fn written(dir: &Path, all: &[Writes]) -> (Redo, PathBuf) {
        let mut redo = Redo::open(dir, &RedoContents::default()).expect("it opens");
        redo.clear().expect("it clears");
        for writes in all {
            redo.append(writes).expect("it writes");
        }
        let name = format!("redo.{}", redo.round % 2);
        (redo, dir.join(name))
    }

    #[test]
    fn both_files_are_read_back_until_they_are_cleared() {
        let dir = tempfile::tempdir().expect("a directory");
        let long = vec![7; 3 * BLOCK];
        let first = [
            writes(1, Some(&long)),
            writes(2, Some(b"")),
            writes(1, None),
        ];
        let (mut redo, _) = written(dir.path(), &first);
        for round in 3..6 {
            redo.turn();
            redo.append(&writes(round, Some(b"old")))
                .expect("it writes");
            redo.append(&writes(round, Some(b"new")))
                .expect("it writes");
        }
        let expected: Writes = [4, 5].map(|key| (vec![key], Some(b"new".to_vec()))).into();
        assert_eq!(
            read(dir.path()),
            expected,
            "the last round and the one before"
        );
        redo.clear().expect("it clears");
        assert_eq!(read(dir.path()), Writes::new());
        redo.append(&writes(9, None)).expect("it writes");
        assert_eq!(read(dir.path()), writes(9, None));
    }

    /// A power cut leaves any part of the last entry.
    #[test]
    fn partly_written_entry_is_ignored() {
        let dir = tempfile::tempdir().expect("a directory");
        let all = [writes(1, Some(b"kept")), writes(2, Some(&[7; 2 * BLOCK]))];
        let (_, path) = written(dir.path(), &all);
        let whole = std::fs::read(&path).expect("it reads");
        for end in [2 * BLOCK, 2 * BLOCK + 1, 3 * BLOCK, 4 * BLOCK] {
            std::fs::write(&path, &whole[..end]).expect("it writes");
            assert_eq!(read(dir.path()), all[0], "cut at {end}");
            let mut zeroed = whole.clone();
            zeroed[end..].fill(0);
            std::fs::write(&path, &zeroed).expect("it writes");
            assert_eq!(read(dir.path()), all[0], "zeros from {end}");
            assert!(!has_gap(dir.path()));
        }
    }

    #[test]
    fn an_unreadable_entry_before_later_ones_is_damage() {
        let dir = tempfile::tempdir().expect("a directory");
        let all = [1, 2, 3].map(|key| writes(key, Some(b"value")));
        let (_, path) = written(dir.path(), &all);
        let mut bytes = std::fs::read(&path).expect("it reads");
        bytes[2 * BLOCK + HEADER] ^= 1;
        std::fs::write(&path, &bytes).expect("it writes");
        assert_eq!(read(dir.path()), all[0]);
        assert!(has_gap(dir.path()));
    }

    #[test]
    fn file_of_a_newer_version_is_refused() {
        let dir = tempfile::tempdir().expect("a directory");
        let (_, path) = written(dir.path(), &[]);
        let mut bytes = std::fs::read(&path).expect("it reads");
        bytes[8] = VERSION + 1;
        let checksum = crc32fast::hash(&bytes[4..HEADER]);
        bytes[..4].copy_from_slice(&checksum.to_le_bytes());
        std::fs::write(&path, &bytes).expect("it writes");
        let error = super::read(dir.path()).unwrap_err();
        assert_matches!(error, StoreError::Codec(CodecError::Version(2)));
    }
}
