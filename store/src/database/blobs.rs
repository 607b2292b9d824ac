//! Syncs sled's blob files. sled writes each page over 128 KiB to a separate file and never syncs
//! it. Such pages are rare because values are kept small, but a group commit of a dozen submissions
//! with many long file names can produce one.

use std::collections::BTreeSet;
use std::ffi::OsString;
use std::fs::{self, File};
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use parking_lot::Mutex;

/// sled's blob directory.
pub(crate) struct Blobs {
    dir: PathBuf,
    /// The files that have been synced.
    synced: Mutex<BTreeSet<OsString>>,
}

impl Blobs {
    /// Tracks the blobs of the newly opened database in `store`.
    pub(crate) fn of(store: &Path) -> Self {
        Self {
            dir: store.join("blobs"),
            synced: Mutex::default(),
        }
    }

    /// Syncs all existing blobs, so that they survive a power cut.
    pub(crate) fn sync(&self) -> io::Result<()> {
        let mut synced = self.synced.lock();
        let mut there = BTreeSet::new();
        let entries = match fs::read_dir(&self.dir) {
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(()),
            entries => entries?,
        };
        let mut any = false;
        for entry in entries {
            let name = entry?.file_name();
            if !synced.contains(&name) {
                match File::open(self.dir.join(&name)).and_then(|blob| blob.sync_all()) {
                    // sled has rewritten the page in the meantime.
                    Err(error) if error.kind() == ErrorKind::NotFound => continue,
                    done => done?,
                }
                any = true;
            }
            there.insert(name);
        }
        if any {
            File::open(&self.dir)?.sync_all()?;
        }
        *synced = there;
        Ok(())
    }

    #[cfg(test)]
    pub(crate) fn synced(&self) -> usize {
        self.synced.lock().len()
    }
}
