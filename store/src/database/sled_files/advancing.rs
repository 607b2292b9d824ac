//! Advances sled's snapshot while sled runs. sled itself writes one only when it opens a database.
//!
//! sled reuses a segment when all its pages have been written again. If that has happened after the
//! snapshot's position, the snapshot has outdated entries for those pages.
//!
//! **Invariants**: the messages that replace those entries are durable before the snapshot counts,
//! so every replay corrects them. Only the file `db` says which segments exist. The new file is
//! read back and compared with the log before it replaces the old one.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, BufWriter, Write};
use std::ops::Range;
use std::path::Path;

use super::log::{Log, SEGMENT_BYTES};
use super::snapshot::{
    Entry, Location, PageChange, Snapshot, damaged_snapshot, header, page_changes_in,
};

/// The changes of each page since it was last replaced or freed, in the order of the log.
type Changes = BTreeMap<u64, Vec<PageChange>>;

/// Replaces the snapshot in `dir` with one of all segments that end by the position `durable`, and
/// returns its position. `log` must have been opened after they were written.
///
/// # Errors
/// Fails if the log or the snapshot is damaged, and with [`io::ErrorKind::Interrupted`] once
/// `must_stop` returns true. The database then opens as before.
pub(crate) fn advance_snapshot(
    dir: &Path,
    log: &Log,
    durable: u64,
    must_stop: &dyn Fn() -> bool,
) -> io::Result<u64> {
    let old = Snapshot::newest(dir)?.ok_or_else(damaged_snapshot)?;
    let end = durable / SEGMENT_BYTES * SEGMENT_BYTES;
    if end <= old.position {
        return Ok(old.position);
    }
    let changes = read_changes(log, old.position..end, must_stop)?;
    let name = format!("snap.{end:016X}");
    let temporary = dir.join(format!("{name}.generating"));
    let installed = write(&temporary, end, &old.entries, changes)
        .and_then(|()| verify(dir, &temporary, old.position))
        .and_then(|()| File::open(dir.join("db"))?.sync_data())
        .and_then(|()| fs::rename(&temporary, dir.join(name)));
    if let Err(error) = installed {
        // The next start removes it otherwise.
        let _ = fs::remove_file(&temporary);
        return Err(error);
    }
    File::open(dir)?.sync_all()?;
    old.path.map_or(Ok(()), fs::remove_file)?;
    Ok(end)
}

fn read_changes(log: &Log, range: Range<u64>, must_stop: &dyn Fn() -> bool) -> io::Result<Changes> {
    let mut changes = Changes::new();
    for (number, segment) in log.segments_in(&range) {
        if must_stop() {
            return Err(io::ErrorKind::Interrupted.into());
        }
        let contents = log.contents(number, segment)?;
        if contents.first_flaw.is_some() && !log.is_reused(number, segment)? {
            let offset = segment.offset;
            return Err(io::Error::other(format!(
                "the file `db` does not match its checksums after byte {offset}"
            )));
        }
        for change in page_changes_in(number, segment, &contents, range.clone()) {
            let of_page = changes.entry(change.page).or_default();
            if change.replaces_page() {
                of_page.clear();
            }
            of_page.push(change);
        }
    }
    Ok(changes)
}

/// Writes and syncs the snapshot for `position`, which is the entries `old` with their changes.
fn write(path: &Path, position: u64, mut old: &[u8], mut changes: Changes) -> io::Result<()> {
    let mut file = BufWriter::new(File::create(path)?);
    let mut checksum = crc32fast::Hasher::new();
    let mut length = 0;
    let mut append = |bytes: &[u8]| {
        checksum.update(bytes);
        length += bytes.len() as u64;
        file.write_all(bytes)
    };
    append(&header(position))?;
    let mut encoded = Vec::new();
    let mut page = 0;
    while !old.is_empty() || !changes.is_empty() {
        let mut entry = match old {
            // This remains only if the page's messages were in reused segments.
            [] => Entry::Free(Location::default()),
            _ => Entry::decode(&mut old).ok_or_else(damaged_snapshot)?,
        };
        for change in changes.remove(&page).unwrap_or_default() {
            entry.apply(change.kind, change.location);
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

/// Compares a new snapshot with the log after `start`. Both are read again from their files.
fn verify(dir: &Path, path: &Path, start: u64) -> io::Result<()> {
    let written = Snapshot::read(path)?.ok_or_else(damaged_snapshot)?;
    if written.omits_messages(&Log::open(dir)?, start)? {
        return Err(io::Error::other("the new snapshot differs from the log"));
    }
    Ok(())
}
