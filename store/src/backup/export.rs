//! Exports a store for a backup while commits continue.
//!
//! sled's rows are read while they change. The commits that are made meanwhile are copied to a
//! temporary file and exported afterwards. Applying all of it in order gives the store as it was
//! at the end of the export.
//!
//! **Invariants**: no commit waits for an export or fails because of one. No stored file is
//! removed during an export, and a file that a row refers to is exported or the export fails.

use std::io;
use std::sync::Arc;

use judging::ids::ContentHash;

use crate::artifacts::Artifacts;
use crate::backup::changes::Changes;
use crate::database::inspection::WRONG_SNAPSHOT;
use crate::database::sled_files::{Log, Snapshot};
use crate::database::tables::Table;
use crate::database::{Database, redo};
use crate::schema::keys;
use crate::{Store, StoreError};

/// The size of the pieces in which rows are read and passed on.
const CHUNK_BYTES: usize = 1 << 20;

/// Receives the content of a store.
pub trait ExportSink {
    /// Receives encoded rows for [`crate::DatabaseLoader::add_exported_rows`].
    ///
    /// # Errors
    /// An error ends the export.
    fn rows(&mut self, rows: &[u8]) -> io::Result<()>;

    /// Receives a file of `artifacts/`. The same file may come more than once.
    ///
    /// # Errors
    /// An error ends the export.
    fn artifact(&mut self, hash: &ContentHash, content: &[u8]) -> io::Result<()>;
}

/// Passes rows to a sink, together with the files that they refer to.
pub(crate) struct Export<'a> {
    sink: &'a mut dyn ExportSink,
    artifacts: &'a Artifacts,
    /// Whether a recovery has marked a file as lost.
    is_lost: &'a dyn Fn(&ContentHash) -> Result<bool, StoreError>,
    chunk: Vec<u8>,
    /// The files that the rows of `chunk` refer to.
    files: Vec<ContentHash>,
}

impl<'a> Export<'a> {
    pub(crate) fn new(
        sink: &'a mut dyn ExportSink,
        artifacts: &'a Artifacts,
        is_lost: &'a dyn Fn(&ContentHash) -> Result<bool, StoreError>,
    ) -> Self {
        Self {
            sink,
            artifacts,
            is_lost,
            chunk: Vec::new(),
            files: Vec::new(),
        }
    }

    /// Exports a row, or its removal.
    pub(crate) fn row(&mut self, key: &[u8], value: Option<&[u8]>) -> Result<(), StoreError> {
        if crate::derived::is_derived(key) {
            return Ok(());
        }
        redo::encode_row(&mut self.chunk, key, value).map_err(StoreError::Export)?;
        let hash = key.strip_prefix(&[Table::Artifacts as u8]);
        if let (Some(Ok(hash)), Some(_)) = (hash.map(TryInto::try_into), value) {
            self.files.push(ContentHash(hash));
        }
        if self.chunk.len() < CHUNK_BYTES {
            return Ok(());
        }
        self.flush()
    }

    fn artifact(
        &mut self,
        hash: &ContentHash,
        content: Result<Vec<u8>, StoreError>,
    ) -> Result<(), StoreError> {
        match content {
            Ok(content) => self
                .sink
                .artifact(hash, &content)
                .map_err(StoreError::Export),
            Err(error) if !error.affects_only_one_record() => Err(error),
            Err(_) if (self.is_lost)(hash)? => Ok(()),
            Err(_) => {
                let reason = format!("the file `artifacts/{hash}` is missing or was changed");
                Err(StoreError::damaged(self.artifacts.directory(), reason))
            }
        }
    }

    pub(crate) fn flush(&mut self) -> Result<(), StoreError> {
        let artifacts = self.artifacts;
        let files = std::mem::take(&mut self.files);
        artifacts.read_each(&files, |hash, content| self.artifact(hash, content))?;
        self.sink.rows(&self.chunk).map_err(StoreError::Export)?;
        self.chunk.clear();
        Ok(())
    }
}

impl Store {
    /// Passes every row, and every file that a row refers to, to `sink`. The export has all that
    /// was committed before it began, including the files in the object store. Blocks.
    ///
    /// # Errors
    /// [`StoreError::Damaged`] if something is missing or does not match its checksum,
    /// [`StoreError::ExportRunning`] during another export, and [`StoreError::Export`] if `sink`
    /// fails.
    pub fn export_all(&self, sink: &mut dyn ExportSink) -> Result<(), StoreError> {
        let shared = &*self.shared;
        let _no_removals = shared.artifacts.pause_removals();
        let file = tempfile::tempfile_in(&shared.config.dir).map_err(StoreError::Export)?;
        let changes = Arc::new(Changes::new(file));
        let unsettled = shared.with(|database| database.copy_commits_to(&changes))?;
        self.compare_snapshot_with_log()?;
        let is_lost = |hash: &ContentHash| {
            shared.with(|database| Ok(database.get_full(&keys::lost(hash))?.is_some()))
        };
        let mut export = Export::new(sink, &shared.artifacts, &is_lost);
        for chunk in shared.settled_chunks(&unsettled, CHUNK_BYTES) {
            for (key, value) in &chunk? {
                export.row(key, Some(value))?;
            }
        }
        for (key, value) in &unsettled {
            export.row(key, value.as_deref())?;
        }
        // Files may take long to download, and the export should include the commits meanwhile.
        export.flush()?;
        // A database that was reopened meanwhile has not copied its commits.
        if !shared.with(|database| Ok(database.copies_commits_to(&changes)))? {
            return Err(StoreError::NotOpen);
        }
        changes.replay(|key, value| export.row(key, value))?;
        export.flush()
    }

    /// The rows come from sled's memory, but the next start will get them through the snapshot.
    fn compare_snapshot_with_log(&self) -> Result<(), StoreError> {
        let dir = self.shared.config.dir.join("store");
        let is_wrong = || match Snapshot::newest(&dir)? {
            Some(snapshot) => snapshot.omits_messages(&Log::open(&dir)?, 0),
            None => Ok(true),
        };
        if !is_wrong().map_err(StoreError::file(&dir))? {
            return Ok(());
        }
        self.shared.with(Database::doubt_snapshot)?;
        Err(StoreError::damaged(&dir, WRONG_SNAPSHOT))
    }
}
