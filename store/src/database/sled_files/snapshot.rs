//! The format of sled's snapshot: the file `snap.POSITION`, which says where the messages of each
//! page were when the log ended at that position. sled trusts it when it opens a database, and
//! replays only the log from there on.

use std::fs;
use std::io;
use std::ops::Range;
use std::path::{Path, PathBuf};

use super::log::{Contents, Kind, SEGMENT_BYTES, Segment, push_varint, varint};

/// The content is followed by its length (8 bytes) and its checksum (4 bytes).
const TRAILER_BYTES: usize = 12;

/// A snapshot that matches its checksum. The default is that of an empty log.
#[derive(Default)]
pub(crate) struct Snapshot {
    pub(super) path: Option<PathBuf>,
    /// The log position that it summarises.
    pub(crate) position: u64,
    /// The encoded entries, in the order of the pages' ids and without gaps.
    pub(super) entries: Vec<u8>,
}

/// Where a message is.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct Location {
    /// Its position in the log.
    pub(super) position: u64,
    /// Its offset in the file.
    offset: u64,
    /// The name of the file in `blobs/` that has its content.
    blob: Option<u64>,
    /// Its length with the header, or 0 if it frees a page.
    length: u64,
}

/// What a snapshot says about a page.
pub(super) enum Entry {
    Free(Location),
    /// The message that replaced the page, and the links after it.
    Present(Vec<Location>),
}

/// A message that replaces, extends or frees a page.
pub(super) struct PageChange {
    pub(super) page: u64,
    pub(super) kind: Kind,
    pub(super) location: Location,
}

impl Snapshot {
    /// Reads the snapshot that sled would use in `dir`. Returns `None` if it is damaged.
    pub(crate) fn newest(dir: &Path) -> io::Result<Option<Self>> {
        let mut newest = newest_file(dir)?;
        while let Some(path) = newest {
            let read = Self::read(&path);
            // A running store may have replaced the file meanwhile.
            newest = newest_file(dir)?;
            if newest.as_ref() == Some(&path) {
                return read;
            }
        }
        Ok(Some(Self::default()))
    }

    /// Reads a file. Returns `None` if it is damaged.
    pub(super) fn read(path: &Path) -> io::Result<Option<Self>> {
        let file = fs::read(path)?;
        Ok(parse(&file).map(|(position, entries)| Self {
            path: Some(path.to_owned()),
            position,
            entries: entries.to_vec(),
        }))
    }
}

#[cfg(test)]
impl Snapshot {
    /// Returns its entries, with two in the middle exchanged.
    pub(crate) fn entries_with_two_pages_swapped(&self) -> Vec<u8> {
        let mut rest = &self.entries[..];
        let mut entries = Vec::from_iter(std::iter::from_fn(|| Entry::decode(&mut rest)));
        let middle = entries.len() / 2;
        entries.swap(middle, middle + 1);
        let mut encoded = Vec::new();
        for entry in entries {
            entry.encode(&mut encoded).unwrap();
        }
        encoded
    }
}

fn newest_file(dir: &Path) -> io::Result<Option<PathBuf>> {
    let entries = match fs::read_dir(dir) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        entries => entries?,
    };
    let mut newest = None;
    for entry in entries {
        let name = entry?.file_name().to_string_lossy().into_owned();
        if name.starts_with("snap.") && !name.ends_with(".generating") {
            newest = newest.max(Some(name));
        }
    }
    Ok(newest.map(|name| dir.join(name)))
}

/// Returns the position of a snapshot and its encoded entries, or `None` if it is damaged.
fn parse(file: &[u8]) -> Option<(u64, &[u8])> {
    let (mut content, trailer) = file.split_last_chunk::<TRAILER_BYTES>()?;
    if trailer[8..] != crc32fast::hash(content).to_le_bytes() {
        return None;
    }
    let position = fixed(&mut content)?.saturating_sub(1);
    let _active_segment = varint(&mut content)?;
    Some((position, content))
}

/// Encodes what precedes the entries, for a position between two segments.
pub(super) fn header(position: u64) -> Vec<u8> {
    // sled adds one to optional numbers, and 0 says that no segment is partly filled.
    let mut bytes = Vec::from((position + 1).to_le_bytes());
    push_varint(&mut bytes, 0);
    bytes
}

/// Returns the changes in a range of the log that sled would read from a segment.
pub(super) fn page_changes_in(
    number: u64,
    segment: Segment,
    contents: &Contents,
    range: Range<u64>,
) -> impl Iterator<Item = PageChange> {
    let first_flaw = contents.first_flaw.unwrap_or(usize::MAX);
    let messages = contents.messages.iter();
    let messages = messages.take_while(move |message| message.start < first_flaw);
    let changes = messages.filter_map(move |message| {
        let mut body = &contents.bytes[message.body.clone()];
        let (is_blob, length) = match message.kind {
            Kind::Node { is_blob } | Kind::Link { is_blob } | Kind::Meta { is_blob } => {
                (is_blob, message.body.end - message.start)
            }
            Kind::Free => (false, 0),
            Kind::Padding | Kind::Other => return None,
        };
        let location = Location {
            position: number * SEGMENT_BYTES + message.start as u64,
            offset: segment.offset + message.start as u64,
            blob: if is_blob { fixed(&mut body) } else { None },
            length: length as u64,
        };
        Some(PageChange {
            page: message.page,
            kind: message.kind,
            location,
        })
    });
    changes.filter(move |change| range.contains(&change.location.position))
}

impl PageChange {
    /// Whether it makes the earlier messages of its page obsolete.
    pub(super) fn replaces_page(&self) -> bool {
        !matches!(self.kind, Kind::Link { .. })
    }
}

impl Entry {
    /// The messages that the entry names, in the order of the log.
    pub(super) fn locations(&self) -> &[Location] {
        match self {
            Self::Free(location) => std::slice::from_ref(location),
            Self::Present(messages) => messages,
        }
    }

    pub(super) fn apply(&mut self, kind: Kind, location: Location) {
        match (kind, self) {
            (Kind::Link { .. }, Self::Present(messages)) => messages.push(location),
            (Kind::Link { .. }, Self::Free(_)) => {}
            (Kind::Free, entry) => *entry = Self::Free(location),
            (_, entry) => *entry = Self::Present(vec![location]),
        }
    }

    pub(super) fn decode(rest: &mut &[u8]) -> Option<Self> {
        let count = *rest.split_off_first()?;
        if count == 0 {
            return Location::decode(rest).map(Self::Free);
        }
        let mut messages = Vec::with_capacity(count.into());
        for _ in 0..count {
            let mut location = Location::decode(rest)?;
            location.length = varint(rest)?;
            messages.push(location);
        }
        Some(Self::Present(messages))
    }

    pub(super) fn encode(&self, out: &mut Vec<u8>) -> io::Result<()> {
        match self {
            Self::Free(location) => {
                out.push(0);
                location.encode(out);
            }
            Self::Present(messages) => {
                let count = u8::try_from(messages.len());
                out.push(count.map_err(|_| io::Error::other("a page has too many links"))?);
                for location in messages {
                    location.encode(out);
                    push_varint(out, location.length);
                }
            }
        }
        Ok(())
    }
}

impl Location {
    /// Reads all fields but the length.
    fn decode(rest: &mut &[u8]) -> Option<Self> {
        let position = fixed(rest)?;
        let is_blob = *rest.split_off_first()? == 1;
        let offset = varint(rest)?;
        let blob = if is_blob { Some(fixed(rest)?) } else { None };
        Some(Self {
            position,
            offset,
            blob,
            length: 0,
        })
    }

    /// Writes all fields but the length.
    fn encode(&self, out: &mut Vec<u8>) {
        out.extend_from_slice(&self.position.to_le_bytes());
        out.push(self.blob.is_some().into());
        push_varint(out, self.offset);
        if let Some(blob) = self.blob {
            out.extend_from_slice(&blob.to_le_bytes());
        }
    }
}

/// Reads an integer of eight bytes.
fn fixed(rest: &mut &[u8]) -> Option<u64> {
    let (bytes, after) = rest.split_first_chunk()?;
    *rest = after;
    Some(u64::from_le_bytes(*bytes))
}

pub(super) fn damaged_snapshot() -> io::Error {
    io::Error::other("the file `snap.*` is damaged")
}
