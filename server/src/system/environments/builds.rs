//! Keeps the builds that this process uses, and deletes the files of those that nobody needs.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, Read};
use std::path::Path;
use std::time::{Duration, Instant};

use sandboxes::environments::{EnvironmentList, EnvironmentStore, GRACE_PERIOD};
use walkdir::WalkDir;

/// How much of each build is read into the page cache.
const MAX_PRELOAD_BYTES: u64 = 512 << 20;
/// The interval between searches for unused files.
const CLEAN_INTERVAL: Duration = Duration::from_mins(10);

/// The locks that keep builds from being deleted.
pub(super) struct PinnedBuilds {
    store: EnvironmentStore,
    /// Each lock with the last time at which its build was in use.
    locks: BTreeMap<String, (io::Result<File>, Instant)>,
    /// Whether the builds are still to be read into the page cache.
    must_preload: bool,
    cleaned_at: Instant,
}

impl PinnedBuilds {
    pub(super) fn new(store: EnvironmentStore, must_preload: bool) -> Self {
        Self {
            store,
            locks: BTreeMap::new(),
            must_preload,
            cleaned_at: Instant::now(),
        }
    }

    /// Keeps the builds of a list. Others are kept for the judgements that have started with them.
    pub(super) fn pin(&mut self, list: &EnvironmentList) {
        let now = Instant::now();
        for build in list.environments.iter().flat_map(|one| &one.build) {
            let entry = self.locks.entry(build.directory.clone());
            entry
                .or_insert_with_key(|name| (self.store.pin_build(name), now))
                .1 = now;
        }
        self.locks
            .retain(|_, (_, used_at)| now - *used_at < GRACE_PERIOD);
    }

    /// Starts the slow work that is due, on a thread that may block.
    pub(super) fn maintain(&mut self) {
        if std::mem::take(&mut self.must_preload) && !self.locks.is_empty() {
            let names = self.locks.keys();
            let builds = Vec::from_iter(names.map(|name| self.store.builds_dir().join(name)));
            tokio::spawn(supervision::blocking(move || {
                builds.iter().for_each(|build| preload(build));
            }));
        }
        if self.cleaned_at.elapsed() >= CLEAN_INTERVAL {
            self.cleaned_at = Instant::now();
            let store = self.store.clone();
            tokio::spawn(supervision::blocking(move || {
                if let Err(error) = store.delete_unused_files() {
                    tracing::info!(%error, "an old build remains until the next gavel env command");
                }
            }));
        }
    }
}

/// Reads the first files of a build. The kernel charges a page to its first reader, which should
/// not be a program with a memory limit.
fn preload(directory: &Path) {
    let mut budget = MAX_PRELOAD_BYTES;
    let entries = WalkDir::new(directory).into_iter().flatten();
    for entry in entries.filter(|entry| entry.file_type().is_file()) {
        let read = |file: File| io::copy(&mut file.take(budget), &mut io::sink());
        budget -= File::open(entry.path()).and_then(read).unwrap_or(0);
        if budget == 0 {
            break;
        }
    }
}
