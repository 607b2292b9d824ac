//! The redo files: what was committed and sled may not have yet, in blocks that are written over again and again. A disk confirms such a
//! write in half the time that a file takes which grows. While sled takes over what is in one file, commits go into the other.
//!
//! **Invariants**: an entry is a whole commit or nothing, and begins a block of its own, so that writing one never touches another that was
//! confirmed. The entries of one round follow each other from the beginning of a file; what lies behind them is of earlier rounds. A file
//! begins a new round only when sled has the one before for good.

use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;
use std::path::Path;

use super::codec::CodecError;
use super::database::Writes;

/// The layout of entries that is written.
const VERSION: u8 = 1;
/// What disks write whole or not at all, and file systems too.
const BLOCK: usize = 4096;
/// The checksum of what follows, the length of the entry, the version, the round, the entry's number in it.
const HEADER: usize = 4 + 4 + 1 + 8 + 8;
/// In place of a value's length: the row is removed.
const REMOVED: u32 = u32::MAX;

/// Both files, one of which is written.
pub(super) struct Redo {
    files: [RedoFile; 2],
    round: u64,
    is_clear: bool,
}

/// Why a redo file cannot be read.
#[derive(Debug, thiserror::Error)]
pub(super) enum RedoError {
    #[error(transparent)]
    File(#[from] io::Error),
    #[error(transparent)]
    Codec(#[from] CodecError),
}

impl Redo {
    /// Opens the files in `dir`, or makes them. Answers what they have, the newest of each row. Until [`Redo::clear`] it stays there.
    pub(super) fn open(dir: &Path) -> Result<(Self, Writes), RedoError> {
        let mut found = Vec::new();
        let mut round = 0;
        let files = ["redo.0", "redo.1"].map(|name| {
            let (file, newest, writes) = RedoFile::open(&dir.join(name))?;
            round = round.max(newest);
            found.push((file.round, writes));
            Ok(file)
        });
        let [first, second] = files;
        let files: Result<_, RedoError> = first.and_then(|first| Ok([first, second?]));
        found.sort_by_key(|(round, _)| *round);
        let writes = found.into_iter().flat_map(|(_, writes)| writes);
        let writes = writes.collect::<Writes>();
        let redo = Self {
            files: files?,
            round,
            is_clear: writes.is_empty(),
        };
        Ok((redo, writes))
    }

    fn current(&mut self) -> &mut RedoFile {
        &mut self.files[usize::from(self.round % 2 == 1)]
    }

    /// Writes a commit. It lasts once [`Redo::sync`] has returned.
    pub(super) fn append(&mut self, writes: &Writes) -> io::Result<()> {
        self.is_clear = false;
        self.current().append(writes)
    }

    /// Makes what was written survive a power cut.
    pub(super) fn sync(&mut self) -> io::Result<()> {
        self.current().file.sync_data()
    }

    /// How much the file that is written has of this round.
    pub(super) fn bytes(&mut self) -> u64 {
        self.current().end
    }

    /// Whether the next start would read nothing.
    pub(super) fn is_clear(&self) -> bool {
        self.is_clear
    }

    /// Begins a new round in the other file, whose last one sled has for good.
    pub(super) fn turn(&mut self) {
        self.round += 1;
        let round = self.round;
        self.current().begin(round);
    }

    /// Sled has everything for good: the next start reads nothing here. What sled is given past these files would else be undone.
    pub(super) fn clear(&mut self) -> io::Result<()> {
        for _ in 0..self.files.len() {
            self.turn();
            self.append(&Writes::new())?;
            self.sync()?;
        }
        self.is_clear = true;
        Ok(())
    }
}

/// One file, and where its next entry goes.
struct RedoFile {
    file: File,
    round: u64,
    number: u64,
    end: u64,
}

impl RedoFile {
    /// Answers also the newest round of which there is anything, and what the last whole one has.
    fn open(path: &Path) -> Result<(Self, u64, Writes), RedoError> {
        let file = File::options()
            .create(true)
            .truncate(false)
            .read(true)
            .write(true)
            .open(path)?;
        let mut redo = Self {
            file,
            round: 0,
            number: 0,
            end: 0,
        };
        let length = redo.file.metadata()?.len();
        let mut written = Writes::new();
        while let Some(entry) = redo.entry_at(redo.end, length)? {
            let follows = entry.number == redo.number && entry.round == redo.round;
            if redo.number > 0 && !follows {
                break;
            }
            redo.round = entry.round;
            redo.number = entry.number + 1;
            redo.end += entry.blocks();
            written.extend(entry.writes()?);
        }
        let newest = redo.look_behind(path, length)?;
        Ok((redo, newest, written))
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
            bytes.extend(length(key)?.to_le_bytes());
            let value_length = value.as_deref().map_or(Ok(REMOVED), length)?;
            bytes.extend(value_length.to_le_bytes());
            bytes.extend(key);
            bytes.extend(value.as_deref().unwrap_or_default());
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

    /// The entry that begins there in a file of this length; `None` when there is no whole one.
    fn entry_at(&self, offset: u64, length: u64) -> Result<Option<Entry>, RedoError> {
        let left = length.saturating_sub(offset);
        let mut header = [0; HEADER];
        if left < HEADER as u64 {
            return Ok(None);
        }
        self.file.read_exact_at(&mut header, offset)?;
        let total = number(&header[4..8]);
        if total < HEADER || total as u64 > left {
            return Ok(None);
        }
        let mut bytes = vec![0; total];
        self.file.read_exact_at(&mut bytes, offset)?;
        if crc32fast::hash(&bytes[4..]).to_le_bytes() != bytes[..4] {
            return Ok(None);
        }
        if bytes[8] != VERSION {
            return Err(CodecError::Version(bytes[8]).into());
        }
        let (mut round, mut number) = ([0; 8], [0; 8]);
        round.copy_from_slice(&bytes[9..17]);
        number.copy_from_slice(&bytes[17..HEADER]);
        Ok(Some(Entry {
            round: u64::from_le_bytes(round),
            number: u64::from_le_bytes(number),
            bytes,
        }))
    }

    /// Reads on where the last round ends, and answers the newest there is: its number must not be given again. A round that goes on behind a
    /// gap was damaged later: commits were confirmed that cannot be read any more.
    fn look_behind(&self, path: &Path, length: u64) -> Result<u64, RedoError> {
        let (mut newest, mut is_damaged) = (self.round, false);
        for offset in (self.end..length).step_by(BLOCK) {
            if let Some(later) = self.entry_at(offset, length)? {
                newest = newest.max(later.round);
                is_damaged |= later.round == self.round && later.number > self.number;
            }
        }
        if is_damaged {
            let aside = path.with_extension("damaged");
            std::fs::copy(path, &aside)?;
            tracing::error!(copy = %aside.display(), "the redo file of the store is damaged: what was written last is lost");
            metrics::counter!("gavel_store_corruptions_total").increment(1);
        }
        Ok(newest)
    }
}

/// One commit as it lies in the file.
struct Entry {
    round: u64,
    number: u64,
    bytes: Vec<u8>,
}

impl Entry {
    fn blocks(&self) -> u64 {
        self.bytes.len().next_multiple_of(BLOCK) as u64
    }

    fn writes(&self) -> Result<Writes, CodecError> {
        let mut writes = Writes::new();
        let mut rest = &self.bytes[HEADER..];
        while !rest.is_empty() {
            let lengths = take(&mut rest, 8)?;
            let (key, value) = (number(&lengths[..4]), number(&lengths[4..]));
            let key = take(&mut rest, key)?.to_vec();
            let value = match value {
                removed if removed == REMOVED as usize => None,
                length => Some(take(&mut rest, length)?.to_vec()),
            };
            writes.insert(key, value);
        }
        Ok(writes)
    }
}

fn take<'a>(rest: &mut &'a [u8], length: usize) -> Result<&'a [u8], CodecError> {
    let (taken, left) = rest
        .split_at_checked(length)
        .ok_or(CodecError::Short(rest.len()))?;
    *rest = left;
    Ok(taken)
}

fn length(bytes: &[u8]) -> io::Result<u32> {
    let length = u32::try_from(bytes.len()).ok().filter(|it| *it != REMOVED);
    length.ok_or_else(|| io::Error::other("a commit is too large for the redo file"))
}

fn number(bytes: &[u8]) -> usize {
    let mut all = [0; 4];
    all.copy_from_slice(bytes);
    u32::from_le_bytes(all) as usize
}

#[cfg(test)]
mod tests {
    use std::path::PathBuf;

    use super::*;

    fn writes(key: u8, value: Option<&[u8]>) -> Writes {
        [(vec![key], value.map(<[u8]>::to_vec))].into()
    }

    fn read(dir: &Path) -> Writes {
        Redo::open(dir).expect("it opens").1
    }

    /// Writes a round, and answers in which file.
    fn written(dir: &Path, all: &[Writes]) -> (Redo, PathBuf) {
        let (mut redo, _) = Redo::open(dir).expect("it opens");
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
    fn half_an_entry_is_none() {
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
        }
        assert!(!path.with_extension("damaged").exists());
    }

    #[test]
    fn what_is_damaged_in_the_middle_is_told_and_kept() {
        let dir = tempfile::tempdir().expect("a directory");
        let all = [1, 2, 3].map(|key| writes(key, Some(b"value")));
        let (_, path) = written(dir.path(), &all);
        let mut bytes = std::fs::read(&path).expect("it reads");
        bytes[2 * BLOCK + HEADER] ^= 1;
        std::fs::write(&path, &bytes).expect("it writes");
        assert_eq!(read(dir.path()), all[0]);
        let kept = std::fs::read(path.with_extension("damaged")).expect("it reads");
        assert_eq!(kept, bytes);
    }

    #[test]
    fn what_a_newer_program_wrote_is_refused() {
        let dir = tempfile::tempdir().expect("a directory");
        let (_, path) = written(dir.path(), &[]);
        let mut bytes = std::fs::read(&path).expect("it reads");
        bytes[8] = VERSION + 1;
        let checksum = crc32fast::hash(&bytes[4..HEADER]);
        bytes[..4].copy_from_slice(&checksum.to_le_bytes());
        std::fs::write(&path, &bytes).expect("it writes");
        let opened = Redo::open(dir.path()).map(|_| ());
        let newer = RedoError::Codec(CodecError::Version(VERSION + 1));
        assert_eq!(opened.unwrap_err().to_string(), newer.to_string());
    }
}
