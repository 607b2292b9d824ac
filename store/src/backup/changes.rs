//! A temporary file with the commits that are made while an export runs.

use std::fs::File;
use std::io::{self, BufReader, BufWriter, Read, Seek, Write};

use parking_lot::Mutex;

use crate::StoreError;
use crate::database::redo;
use crate::database::tables::Writes;

/// The commits that are made during an export, each as its length and its encoded rows.
pub(crate) struct Changes(Mutex<io::Result<BufWriter<File>>>);

impl Changes {
    pub(crate) fn new(file: File) -> Self {
        Self(Mutex::new(Ok(BufWriter::new(file))))
    }

    /// Copies a commit. A failure ends the export and not the commit.
    pub(crate) fn append(&self, writes: &Writes) {
        let mut state = self.0.lock();
        let Ok(file) = &mut *state else { return };
        let mut rows = Vec::new();
        let appended = writes
            .iter()
            .try_for_each(|(key, value)| redo::encode_row(&mut rows, key, value.as_deref()))
            .and_then(|()| file.write_all(&rows.len().to_le_bytes()))
            .and_then(|()| file.write_all(&rows));
        if let Err(error) = appended {
            *state = Err(error);
        }
    }

    /// Stops copying commits, and calls `visit` with each row that they wrote.
    pub(crate) fn replay(
        &self,
        mut visit: impl FnMut(&[u8], Option<&[u8]>) -> Result<(), StoreError>,
    ) -> Result<(), StoreError> {
        let ended = Err(io::ErrorKind::BrokenPipe.into());
        let writer = std::mem::replace(&mut *self.0.lock(), ended);
        let rewind = |writer: BufWriter<File>| {
            let mut file = writer.into_inner()?;
            let length = file.stream_position()?;
            file.rewind()?;
            Ok(BufReader::new(file).take(length))
        };
        let mut file = writer.and_then(rewind).map_err(StoreError::Export)?;
        while file.limit() > 0 {
            let mut length = [0; size_of::<usize>()];
            file.read_exact(&mut length).map_err(StoreError::Export)?;
            let mut rows = vec![0; usize::from_le_bytes(length)];
            file.read_exact(&mut rows).map_err(StoreError::Export)?;
            redo::decode_rows(&rows, &mut visit)?;
        }
        Ok(())
    }
}
