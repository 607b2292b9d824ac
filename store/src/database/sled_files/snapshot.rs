//! sled's snapshot: the file `snap.POSITION`, which says where the messages of each page were when
//! the log ended at that position. sled replays the log from there when it opens a database, and
//! writes a snapshot at no other time. [`advance_snapshot`] writes the same file while sled runs.
//!
//! sled reuses a segment when all its pages have been written again. If that has happened after the
//! snapshot's position, the snapshot has outdated entries for those pages.
//!
//! **Invariant**: the messages that replace those entries are durable before the snapshot counts,
//! so every replay corrects them.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, BufWriter, Write};
use std::path::{Path, PathBuf};

use super::log::{Kind, Log, SEGMENT_BYTES, State, push_varint, varint};

/// The content is followed by its length (8 bytes) and its checksum (4 bytes).
const TRAILER_BYTES: usize = 12;

/// Where a message is.
#[derive(Clone, Copy, Default)]
struct Location {
    /// Its position in the log.
    position: u64,
    /// Its offset in the file.
    offset: u64,
    /// The name of the file in `blobs/` that has its content.
    blob: Option<u64>,
    /// Its length with the header. The entry of a free page omits it.
    length: u64,
}

/// What a snapshot says about a page.
enum Entry {
    Free(Location),
    /// The message that replaced the page, and the links after it.
    Present(Vec<Location>),
}

/// The messages of each page since it was last replaced or freed, in the order of the log.
type Changes = BTreeMap<u64, Vec<(Kind, Location)>>;

/// The log position that the snapshot in `dir` summarises: 0 without a snapshot, and `None` if the
/// snapshot is damaged.
pub(crate) fn snapshot_position(dir: &Path) -> io::Result<Option<u64>> {
    let Some(path) = newest_file(dir)? else {
        return Ok(Some(0));
    };
    Ok(parse(&fs::read(path)?).map(|(position, _)| position))
}

/// Replaces the snapshot in `dir` with one for the position `end`, at which a durable message must
/// begin. sled may write meanwhile.
///
/// # Errors
/// Fails if the log or the snapshot is damaged, and with [`io::ErrorKind::Interrupted`] once
/// `must_stop` returns true. The database then opens as before.
pub(crate) fn advance_snapshot(
    dir: &Path,
    log: &Log,
    end: u64,
    must_stop: &dyn Fn() -> bool,
) -> io::Result<()> {
    let old_path = newest_file(dir)?;
    let old_bytes = old_path.as_ref().map(fs::read).transpose()?;
    let (start, entries) = match &old_bytes {
        Some(bytes) => parse(bytes).ok_or_else(damaged_snapshot)?,
        None => (0, &[][..]),
    };
    if end <= start {
        return Ok(());
    }
    let changes = read_changes(log, start, end, must_stop)?;
    let name = format!("snap.{end:016X}");
    let temporary = dir.join(format!("{name}.generating"));
    let installed = write(&temporary, &header(log, end), entries, changes)
        .and_then(|()| File::open(dir.join("db"))?.sync_data())
        .and_then(|()| fs::rename(&temporary, dir.join(name)));
    if let Err(error) = installed {
        // The next start removes it otherwise.
        let _ = fs::remove_file(&temporary);
        return Err(error);
    }
    File::open(dir)?.sync_all()?;
    old_path.map_or(Ok(()), fs::remove_file)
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

/// Encodes the position and the offset of its segment. sled adds one to both, and 0 means none.
fn header(log: &Log, end: u64) -> Vec<u8> {
    let segment = log.segments.get(&(end / SEGMENT_BYTES));
    let active = segment.filter(|_| !end.is_multiple_of(SEGMENT_BYTES));
    let mut bytes = Vec::from((end + 1).to_le_bytes());
    push_varint(&mut bytes, active.map_or(0, |segment| segment.offset + 1));
    bytes
}

fn read_changes(
    log: &Log,
    start: u64,
    end: u64,
    must_stop: &dyn Fn() -> bool,
) -> io::Result<Changes> {
    let mut changes = Changes::new();
    let numbers = start / SEGMENT_BYTES..end.div_ceil(SEGMENT_BYTES);
    for (&number, &segment) in log.segments.range(numbers) {
        if must_stop() {
            return Err(io::ErrorKind::Interrupted.into());
        }
        let contents = log.contents(number, segment)?;
        let position = |offset: usize| number * SEGMENT_BYTES + offset as u64;
        if contents.first_flaw.is_some_and(|at| position(at) < end) {
            if log.is_reused(number, segment)? {
                continue;
            }
            let offset = segment.offset;
            return Err(io::Error::other(format!(
                "the file `db` does not match its checksums after byte {offset}"
            )));
        }
        for message in &contents.messages {
            let is_blob = match message.kind {
                Kind::Node { is_blob } | Kind::Link { is_blob } | Kind::Meta { is_blob } => is_blob,
                Kind::Free => false,
                Kind::Padding | Kind::Other => continue,
            };
            if message.state != State::Intact || !(start..end).contains(&position(message.start)) {
                continue;
            }
            let mut body = &contents.bytes[message.body.clone()];
            let location = Location {
                position: position(message.start),
                offset: segment.offset + message.start as u64,
                blob: if is_blob { fixed(&mut body) } else { None },
                length: (message.body.end - message.start) as u64,
            };
            let of_page = changes.entry(message.page).or_default();
            if !matches!(message.kind, Kind::Link { .. }) {
                of_page.clear();
            }
            of_page.push((message.kind, location));
        }
    }
    Ok(changes)
}

/// Writes and syncs a snapshot. Its entries are in the order of the pages' ids, without gaps.
fn write(path: &Path, header: &[u8], mut old: &[u8], mut changes: Changes) -> io::Result<()> {
    let mut file = BufWriter::new(File::create(path)?);
    let mut checksum = crc32fast::Hasher::new();
    let mut length = 0;
    let mut append = |bytes: &[u8]| {
        checksum.update(bytes);
        length += bytes.len() as u64;
        file.write_all(bytes)
    };
    append(header)?;
    let mut encoded = Vec::new();
    let mut page = 0;
    while !old.is_empty() || !changes.is_empty() {
        let mut entry = match old {
            // This remains only if the page's messages were in reused segments.
            [] => Entry::Free(Location::default()),
            _ => Entry::decode(&mut old).ok_or_else(damaged_snapshot)?,
        };
        for (kind, location) in changes.remove(&page).unwrap_or_default() {
            entry.apply(kind, location);
        }
        encoded.clear();
        entry.encode(&mut encoded)?;
        append(&encoded)?;
        page += 1;
    }
    file.write_all(&length.to_le_bytes())?;
    file.write_all(&checksum.finalize().to_le_bytes())?;
    file.into_inner()?.sync_all()
}

impl Entry {
    fn apply(&mut self, kind: Kind, location: Location) {
        match (kind, self) {
            (Kind::Link { .. }, Self::Present(messages)) => messages.push(location),
            (Kind::Link { .. }, Self::Free(_)) => {}
            (Kind::Free, entry) => *entry = Self::Free(location),
            (_, entry) => *entry = Self::Present(vec![location]),
        }
    }

    fn decode(rest: &mut &[u8]) -> Option<Self> {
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

    fn encode(&self, out: &mut Vec<u8>) -> io::Result<()> {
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

fn damaged_snapshot() -> io::Error {
    io::Error::other("the file `snap.*` does not match its checksum")
}
