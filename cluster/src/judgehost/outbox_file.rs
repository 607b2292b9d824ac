//! The outbox file, an append-only log of this host's verdicts.
//!
//! A verdict is stored with a single `write` before it is published, so it survives a kill of this
//! process. A power cut may lose it. In that case its job was not acknowledged, and is redelivered
//! and judged again.
//!
//! **Invariants**: each record starts with its length and checksum, so it is either complete or
//! ignored. Opening reads up to the first incomplete record, and replaces the file with a new one
//! that holds the unconfirmed verdicts.

use std::collections::HashMap;
use std::fs::{self, File, OpenOptions};
use std::io::{self, Seek, SeekFrom, Write};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

use judging::ids::{ContentHash, JudgementId, SubmissionId};
use uuid::Uuid;

/// The file is compacted when it exceeds this size.
const MAX_BYTES: u64 = 64 << 20;
/// Maximum record size. A verdict with thousands of runs takes a few megabytes.
const MAX_RECORD: u32 = 64 << 20;
const HEADER: usize = 8;
/// Bytes of the record kind, submission id, generation and content hash.
const NAME: usize = 1 + 16 + 4 + 32;

const MADE: u8 = 1;
const CONFIRMED: u8 = 2;

/// Identifies a judged job. It includes the content hash because two clients can submit different
/// content with the same id, and both have a job until the fold picks one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct Name {
    pub(super) judgement: JudgementId,
    pub(super) content: ContentHash,
}

/// The open outbox file with its index.
pub(super) struct OutboxFile {
    path: PathBuf,
    file: File,
    end: u64,
    /// The position of each verdict in the file.
    index: HashMap<Name, Place>,
}

#[derive(Clone, Copy)]
struct Place {
    at: u64,
    bytes: usize,
    confirmed: bool,
}

impl OutboxFile {
    /// Opens or creates the file. Also returns the unconfirmed verdicts, oldest first.
    pub(super) fn open(path: &Path) -> io::Result<(Self, Vec<Name>)> {
        if let Some(parent) = path.parent() {
            fs::create_dir_all(parent)?;
        }
        let old = match fs::read(path) {
            Ok(bytes) => bytes,
            Err(error) if error.kind() == io::ErrorKind::NotFound => Vec::new(),
            Err(error) => return Err(error),
        };
        let open = unconfirmed(&old);
        let mut new = Self::create(path)?;
        for (name, body) in &open {
            new.made(*name, body)?;
        }
        new.replace()?;
        Ok((new, open.into_iter().map(|(name, _)| name).collect()))
    }

    fn create(path: &Path) -> io::Result<Self> {
        let next = path.with_extension("next");
        let file = OpenOptions::new()
            .read(true)
            .write(true)
            .create(true)
            .truncate(true)
            .open(next)?;
        Ok(Self {
            path: path.to_owned(),
            file,
            end: 0,
            index: HashMap::new(),
        })
    }

    fn replace(&self) -> io::Result<()> {
        self.file.sync_data()?;
        fs::rename(self.path.with_extension("next"), &self.path)
    }

    /// Stores a verdict.
    pub(super) fn made(&mut self, name: Name, body: &[u8]) -> io::Result<()> {
        let at = self.append(MADE, name, body)?;
        let place = Place {
            at,
            bytes: body.len(),
            confirmed: false,
        };
        self.index.insert(name, place);
        Ok(())
    }

    /// Marks a verdict as confirmed by the broker.
    pub(super) fn confirmed(&mut self, name: Name) -> io::Result<()> {
        if let Some(place) = self.index.get_mut(&name) {
            place.confirmed = true;
            self.append(CONFIRMED, name, &[])?;
        }
        if self.end > MAX_BYTES {
            self.compact()?;
        }
        Ok(())
    }

    /// Returns the verdicts in the file.
    pub(super) fn names(&self) -> impl ExactSizeIterator<Item = Name> {
        self.index.keys().copied()
    }

    /// Reads a verdict if it is still in the file.
    pub(super) fn read(&self, name: Name) -> Option<Vec<u8>> {
        let place = self.index.get(&name)?;
        let mut body = vec![0; place.bytes];
        self.file.read_exact_at(&mut body, place.at).ok()?;
        Some(body)
    }

    fn append(&mut self, kind: u8, name: Name, body: &[u8]) -> io::Result<u64> {
        let mut record = Vec::with_capacity(HEADER + NAME + body.len());
        let length = u32::try_from(NAME + body.len())
            .ok()
            .filter(|length| *length <= MAX_RECORD)
            .ok_or_else(|| io::Error::other("a verdict is too large to store"))?;
        record.extend_from_slice(&length.to_le_bytes());
        record.extend_from_slice(&[0; 4]);
        record.push(kind);
        record.extend_from_slice(name.judgement.submission.0.as_bytes());
        record.extend_from_slice(&name.judgement.generation.to_le_bytes());
        record.extend_from_slice(&name.content.0);
        record.extend_from_slice(body);
        let checksum = crc32fast::hash(&record[HEADER..]);
        record[4..HEADER].copy_from_slice(&checksum.to_le_bytes());
        self.file.seek(SeekFrom::Start(self.end))?;
        self.file.write_all(&record)?;
        let at = self.end + (HEADER + NAME) as u64;
        self.end += record.len() as u64;
        Ok(at)
    }

    /// Compacts the file by writing the unconfirmed verdicts to a new one. Old confirmed verdicts
    /// are no longer requested.
    pub(super) fn compact(&mut self) -> io::Result<()> {
        let mut open: Vec<_> = self
            .index
            .iter()
            .filter(|(_, place)| !place.confirmed)
            .collect();
        open.sort_by_key(|(_, place)| place.at);
        let mut new = Self::create(&self.path)?;
        for (name, _) in open {
            if let Some(body) = self.read(*name) {
                new.made(*name, &body)?;
            }
        }
        new.replace()?;
        *self = new;
        Ok(())
    }
}

/// The verdicts of a file that were not confirmed, oldest first.
fn unconfirmed(bytes: &[u8]) -> Vec<(Name, Vec<u8>)> {
    let mut open: Vec<(Name, Vec<u8>)> = Vec::new();
    let mut rest = bytes;
    while let Some((kind, name, body)) = record(&mut rest) {
        open.retain(|(other, _)| *other != name);
        if kind == MADE {
            open.push((name, body.to_vec()));
        }
    }
    open
}

/// Parses the next complete record and advances `rest` past it.
fn record<'a>(rest: &mut &'a [u8]) -> Option<(u8, Name, &'a [u8])> {
    let (header, after) = rest.split_at_checked(HEADER)?;
    let length = u32::from_le_bytes(header[..4].try_into().ok()?);
    let (record, after) = after.split_at_checked(usize::try_from(length).ok()?)?;
    let checksum = u32::from_le_bytes(header[4..].try_into().ok()?);
    if crc32fast::hash(record) != checksum {
        return None;
    }
    let (name, body) = record.split_at_checked(NAME)?;
    let judgement = JudgementId {
        submission: SubmissionId(Uuid::from_slice(&name[1..17]).ok()?),
        generation: u32::from_le_bytes(name[17..21].try_into().ok()?),
    };
    let content = ContentHash(name[21..].try_into().ok()?);
    let named = Name { judgement, content };
    *rest = after;
    Some((name[0], named, body))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn id(n: u128) -> Name {
        let judgement = JudgementId {
            submission: SubmissionId(Uuid::from_u128(n)),
            generation: 1,
        };
        let content = ContentHash([7; 32]);
        Name { judgement, content }
    }

    #[test]
    fn unconfirmed_verdicts_are_recovered_after_a_kill() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("host/outbox");
        let (mut file, open) = OutboxFile::open(&path).unwrap();
        assert!(open.is_empty());
        for n in 1..=3 {
            file.made(id(n), format!("verdict {n}").as_bytes()).unwrap();
        }
        file.confirmed(id(2)).unwrap();
        assert_eq!(file.read(id(2)).unwrap(), b"verdict 2");
        drop(file);
        let (mut file, open) = OutboxFile::open(&path).unwrap();
        assert_eq!(open, [id(1), id(3)]);
        assert_eq!(file.read(id(3)).unwrap(), b"verdict 3");
        assert_eq!(file.read(id(2)), None);
        file.confirmed(id(1)).unwrap();
        let (_, open) = OutboxFile::open(&path).unwrap();
        assert_eq!(open, [id(3)]);
    }

    #[test]
    fn reading_stops_at_a_torn_or_corrupt_record() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("outbox");
        let (mut file, _) = OutboxFile::open(&path).unwrap();
        for n in 1..=3 {
            file.made(id(n), b"body").unwrap();
        }
        let bytes = fs::read(&path).unwrap();
        for cut in 0..bytes.len() {
            let whole = cut / (bytes.len() / 3);
            assert_eq!(unconfirmed(&bytes[..cut]).len(), whole, "{cut}");
            let mut spoilt = bytes.clone();
            spoilt[cut] ^= 1;
            assert!(unconfirmed(&spoilt).len() <= whole, "{cut}");
        }
    }

    #[test]
    fn outbox_file_stays_bounded() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("outbox");
        let (mut file, _) = OutboxFile::open(&path).unwrap();
        file.made(id(0), b"open").unwrap();
        let body = vec![b'x'; 4 << 20];
        for n in 1..40 {
            file.made(id(n), &body).unwrap();
            file.confirmed(id(n)).unwrap();
            assert!(fs::metadata(&path).unwrap().len() <= MAX_BYTES + (5 << 20));
        }
        assert_eq!(file.read(id(0)).unwrap(), b"open");
        assert_eq!(OutboxFile::open(&path).unwrap().1, [id(0)]);
    }
}
