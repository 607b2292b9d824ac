//! Version 2 of the snapshot format, which can be sent while it is written.
//!
//! After the header come frames: one byte for the kind, the length as eight bytes in little endian,
//! the hash of the content, and the content. A snapshot is complete only with its end frame.

use std::io::{self, BufRead, Write};

use judging::ids::ContentHash;

use super::parts::{Part, Visit, invalid, read_array, read_bytes};
use crate::{ExportSink, Store, StoreError};

pub(super) const MAGIC: &[u8; 17] = b"gavel-snapshot-2\n";
const ROWS: u8 = b'R';
const ARTIFACT: u8 = b'A';
const END: u8 = b'E';

pub(super) fn write(store: &Store, out: &mut dyn Write) -> Result<(), StoreError> {
    out.write_all(MAGIC).map_err(StoreError::Export)?;
    let mut frames = Frames(out);
    store.export_for_peer(&mut frames)?;
    let ended = frames.write(END, &ContentHash::of(&[]), &[]);
    ended.and_then(|()| out.flush()).map_err(StoreError::Export)
}

/// Reads what follows the header.
pub(super) fn read(input: &mut dyn BufRead, visit: Visit) -> Result<(), StoreError> {
    loop {
        let [kind] = read_array(input)?;
        let length = u64::from_le_bytes(read_array(input)?);
        let hash = ContentHash(read_array(input)?);
        let content = read_bytes(input, length)?;
        if ContentHash::of(&content) != hash {
            return Err(invalid("a part does not match its hash"));
        }
        match kind {
            ROWS => visit(Part::Rows(content))?,
            ARTIFACT => visit(Part::Artifact(hash, content))?,
            END if content.is_empty() => return Ok(()),
            _ => return Err(invalid("a part has an unknown kind")),
        }
    }
}

struct Frames<'a>(&'a mut dyn Write);

impl Frames<'_> {
    fn write(&mut self, kind: u8, hash: &ContentHash, content: &[u8]) -> io::Result<()> {
        let length = (content.len() as u64).to_le_bytes();
        self.0
            .write_all(&[&[kind][..], &length, &hash.0].concat())?;
        self.0.write_all(content)
    }
}

impl ExportSink for Frames<'_> {
    fn rows(&mut self, rows: &[u8]) -> io::Result<()> {
        self.write(ROWS, &ContentHash::of(rows), rows)
    }

    fn artifact(&mut self, hash: &ContentHash, content: &[u8]) -> io::Result<()> {
        self.write(ARTIFACT, hash, content)
    }
}
