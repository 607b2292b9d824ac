//! Detects changes to a package from the metadata of its files, without opening them.
//!
//! **Invariant**: the fingerprint covers every file that loading reads. Writing a file or changing
//! its mode sets its ctime, which programs cannot set back (inode(7)).

use std::fs::{self, Metadata};
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::time::{Duration, SystemTime};

use super::hash::DOT_TIMELIMIT;
use super::tree::{AllowedDeviations, MAX_DEPTH, MAX_ENTRIES};

/// How long two changes can get the same ctime. The kernel's clock ticks at least every 10 ms.
const TICK: Duration = Duration::from_millis(20);
/// The same for file systems that store whole seconds.
const COARSE_TICK: Duration = Duration::from_secs(2);

/// The names, sizes, inodes and timestamps of the files of a package.
pub(super) struct Fingerprint {
    pub(super) bytes: Vec<u8>,
    /// The latest ctime, as seconds and nanoseconds.
    changed: (i64, i64),
    entries: u64,
}

impl Fingerprint {
    /// Takes the fingerprint of the package in `root`. Fails for a tree that loading would refuse
    /// or cannot list.
    pub(super) fn take(root: &Path, leniency: &AllowedDeviations) -> io::Result<Self> {
        let root = root.canonicalize()?;
        let mut fingerprint = Self {
            bytes: Vec::with_capacity(4096),
            changed: (0, 0),
            entries: 0,
        };
        fingerprint.bytes.push(u8::from(leniency.all_names));
        fingerprint.bytes.push(leniency.revision as u8);
        let mut places = vec![root.as_path()];
        places.extend(leniency.linked.iter().map(|path| path.as_path()));
        for place in &places {
            fingerprint.add_name(place.as_os_str().as_encoded_bytes());
        }
        fingerprint.add_directory(&root, &places, 0)?;
        Ok(fingerprint)
    }

    /// Returns whether any further change will alter the fingerprint, after waiting up to [`TICK`]
    /// for that. A change within the same tick as the last one would get the same ctime.
    pub(super) fn settle(&self) -> bool {
        let (seconds, nanos) = self.changed;
        let changed = Duration::new(seconds.max(0).cast_unsigned(), nanos as u32);
        let settled = changed + if nanos == 0 { COARSE_TICK } else { TICK };
        let now = SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default();
        let wait = settled.saturating_sub(now);
        if wait <= TICK {
            std::thread::sleep(wait);
        }
        wait <= TICK
    }

    /// Adds the entries in the file system's order, which is stable while they do not change. Links
    /// may point into `places`.
    fn add_directory(&mut self, dir: &Path, places: &[&Path], depth: usize) -> io::Result<()> {
        for entry in fs::read_dir(dir)? {
            let entry = entry?;
            let name = entry.file_name();
            let name = name.as_encoded_bytes();
            if matches!(name, [b'.' | b'-', ..]) && name != DOT_TIMELIMIT.as_bytes() {
                continue;
            }
            self.entries += 1;
            if self.entries > MAX_ENTRIES || depth > MAX_DEPTH {
                return Err(io::ErrorKind::InvalidData.into());
            }
            self.add_name(name);
            let metadata = entry.metadata()?;
            if metadata.is_dir() {
                self.add_directory(&entry.path(), places, depth + 1)?;
            } else if metadata.is_symlink() {
                self.add_file(&metadata);
                self.add_target(&entry.path(), places, depth)?;
            } else {
                self.add_file(&metadata);
            }
        }
        self.bytes.push(b'/');
        Ok(())
    }

    fn add_target(&mut self, link: &Path, places: &[&Path], depth: usize) -> io::Result<()> {
        let real = match link.canonicalize() {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(()),
            real => real?,
        };
        if !places.iter().any(|place| real.starts_with(place)) {
            return Err(io::ErrorKind::InvalidData.into());
        }
        self.add_name(real.as_os_str().as_encoded_bytes());
        let metadata = fs::metadata(&real)?;
        if metadata.is_dir() {
            return self.add_directory(&real, places, depth + 1);
        }
        self.add_file(&metadata);
        Ok(())
    }

    fn add_name(&mut self, name: &[u8]) {
        self.bytes.extend_from_slice(name);
        self.bytes.push(0);
    }

    fn add_file(&mut self, file: &Metadata) {
        let changed = (file.ctime(), file.ctime_nsec());
        self.changed = self.changed.max(changed);
        let fields = [
            file.ino().to_le_bytes(),
            file.size().to_le_bytes(),
            file.mtime().to_le_bytes(),
            file.mtime_nsec().to_le_bytes(),
            changed.0.to_le_bytes(),
            changed.1.to_le_bytes(),
        ];
        self.bytes.extend_from_slice(fields.as_flattened());
    }
}
