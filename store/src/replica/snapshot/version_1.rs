//! Version 1 of the snapshot format, for exchanges with older gateways.
//!
//! After the header come the rows, as key and value with their lengths, then an end marker, and
//! then each artifact as hash, length and content. The format cannot remove a row, so the export is
//! first applied to a temporary database.

use std::fs::File;
use std::io::{self, BufRead, Seek, Write};
use std::path::Path;

use judging::ids::ContentHash;

use super::parts::{Part, Visit, invalid, read_array, read_bytes};
use crate::database::Database;
use crate::{ExportSink, Loader, Store, StoreError};

pub(super) const MAGIC: &[u8; 17] = b"gavel-snapshot-1\n";
/// Marks the end of the rows.
const END: u32 = u32::MAX;

pub(super) fn write(store: &Store, out: &mut dyn Write) -> Result<(), StoreError> {
    let dir = store.directory().join("snapshot.rows");
    Loader::discard(&dir)?;
    write_through(store, &dir, out).and(Loader::discard(&dir))
}

fn write_through(store: &Store, dir: &Path, out: &mut dyn Write) -> Result<(), StoreError> {
    let mut copy = TemporaryCopy {
        rows: Loader::create(dir)?,
        artifacts: tempfile::tempfile_in(store.directory()).map_err(StoreError::Export)?,
    };
    store.export_for_peer(&mut copy)?;
    copy.rows.finish()?;
    let database = Database::open(dir, store.shared.config.cache_bytes)?;
    database.settle()?;
    let mut write = |bytes: &[u8]| out.write_all(bytes).map_err(StoreError::Export);
    write(MAGIC)?;
    for row in database.everything() {
        let (key, value) = row?;
        for part in [&key, &value] {
            write(&u32::try_from(part.len()).unwrap_or(END - 1).to_le_bytes())?;
            write(part)?;
        }
    }
    write(&END.to_le_bytes())?;
    copy.artifacts
        .rewind()
        .and_then(|()| io::copy(&mut copy.artifacts, out))
        .and_then(|_| out.flush())
        .map_err(StoreError::Export)
}

/// Reads what follows the header.
pub(super) fn read(input: &mut dyn BufRead, visit: Visit) -> Result<(), StoreError> {
    loop {
        let length = u32::from_le_bytes(read_array(input)?);
        if length == END {
            break;
        }
        let key = read_bytes(input, length.into())?;
        let length = u32::from_le_bytes(read_array(input)?);
        visit(Part::Row(key, read_bytes(input, length.into())?))?;
    }
    while !input.fill_buf().map_err(invalid)?.is_empty() {
        let hash = ContentHash(read_array(input)?);
        let length = u64::from_le_bytes(read_array(input)?);
        let content = read_bytes(input, length)?;
        if ContentHash::of(&content) != hash {
            return Err(invalid("an artifact does not match its hash"));
        }
        visit(Part::Artifact(hash, content))?;
    }
    Ok(())
}

struct TemporaryCopy {
    rows: Loader,
    artifacts: File,
}

impl ExportSink for TemporaryCopy {
    fn rows(&mut self, rows: &[u8]) -> io::Result<()> {
        self.rows.add_exported(rows).map_err(io::Error::other)
    }

    fn artifact(&mut self, hash: &ContentHash, content: &[u8]) -> io::Result<()> {
        let length = (content.len() as u64).to_le_bytes();
        self.artifacts.write_all(&[&hash.0[..], &length].concat())?;
        self.artifacts.write_all(content)
    }
}
