//! The parts of a snapshot, and the functions that read them.

use std::io::Read;

use judging::ids::ContentHash;

use crate::StoreError;

/// Maximum size of an artifact or a chunk of rows.
const MAX_PART_BYTES: u64 = 1 << 30;

/// A piece of a snapshot that is being read.
pub(super) enum Part {
    /// Rows as [`crate::ExportSink::rows`] receives them.
    Rows(Vec<u8>),
    Artifact(ContentHash, Vec<u8>),
}

pub(super) type Visit<'a> = &'a mut dyn FnMut(Part) -> Result<(), StoreError>;

pub(super) fn invalid(reason: impl std::fmt::Display) -> StoreError {
    StoreError::Broken(format!("the snapshot cannot be read: {reason}"))
}

pub(super) fn read_array<const N: usize>(input: &mut dyn Read) -> Result<[u8; N], StoreError> {
    let mut bytes = [0; N];
    input.read_exact(&mut bytes).map_err(invalid)?;
    Ok(bytes)
}

pub(super) fn read_bytes(input: &mut dyn Read, length: u64) -> Result<Vec<u8>, StoreError> {
    if length > MAX_PART_BYTES {
        return Err(invalid("a part is too large"));
    }
    let mut bytes = Vec::new();
    let read = input.take(length).read_to_end(&mut bytes);
    if read.map_err(invalid)? as u64 != length {
        return Err(invalid("it is incomplete"));
    }
    Ok(bytes)
}
