//! The file that `gavel admin backup` writes.
//!
//! **Invariants**: the file appears only when it is complete and durable, and an earlier file of
//! the same name stays until then. A backup never takes the disk space that the server reserves.

use std::fs::{self, File};
use std::io::{self, Write};
use std::os::unix::fs::{MetadataExt, OpenOptionsExt};
use std::path::{Path, PathBuf};

use anyhow::{Context, bail, ensure};
use gavel_service::views::times;

/// The start and the end of the names of backups in a directory.
const DATED: (&str, &str) = ("gavel-", "Z.tar");

/// A backup that is being written. It is removed when it is dropped before [`Self::finish`].
pub(super) struct ArchiveFile {
    file: File,
    partial: Option<PathBuf>,
    path: PathBuf,
    /// The data directory, if it is on the same file system.
    data: Option<PathBuf>,
}

impl ArchiveFile {
    /// Starts the file `target`, or a file named by the time if `target` is a directory.
    pub(super) fn create(target: &Path, data: &Path) -> anyhow::Result<Self> {
        let target = std::path::absolute(target)?;
        let (path, partial) = if target.is_dir() {
            (target.join(dated_name()), target.join("gavel.partial"))
        } else {
            ensure!(
                !target.exists() || target.is_file(),
                "{} is not a regular file: use - to write to standard output",
                target.display()
            );
            (target.clone(), target.with_added_extension("partial"))
        };
        let mut options = File::options();
        // The archive holds password hashes, keys and secret test data.
        options.create(true).write(true).mode(0o600);
        options.custom_flags(rustix::fs::OFlags::NOFOLLOW.bits().cast_signed());
        let file = options.open(&partial);
        let file = file.with_context(|| format!("failed to create {}", partial.display()))?;
        if matches!(file.try_lock(), Err(fs::TryLockError::WouldBlock)) {
            bail!("another backup is writing {}", partial.display());
        }
        file.set_len(0)?;
        let device = file.metadata()?.dev();
        let is_beside_data = data.metadata().is_ok_and(|it| it.dev() == device);
        Ok(Self {
            file,
            partial: Some(partial),
            path,
            data: is_beside_data.then(|| data.to_owned()),
        })
    }

    /// Makes the file durable and gives it its name, which is returned.
    pub(super) fn finish(mut self) -> io::Result<PathBuf> {
        self.file.sync_all()?;
        if let Some(partial) = &self.partial {
            fs::rename(partial, &self.path)?;
        }
        self.partial = None;
        File::open(self.path.parent().unwrap_or(&self.path))?.sync_all()?;
        Ok(self.path.clone())
    }
}

impl Write for ArchiveFile {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let leaves_space =
            |data: &PathBuf| store::disk_space::has_space_after(data, bytes.len() as u64);
        if !self.data.iter().all(leaves_space) {
            let reason = "the disk is nearly full, and the server needs the rest of it";
            return Err(io::Error::new(io::ErrorKind::StorageFull, reason));
        }
        self.file.write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl Drop for ArchiveFile {
    fn drop(&mut self) {
        if let Some(partial) = &self.partial {
            // The next backup overwrites it if this fails.
            let _ = fs::remove_file(partial);
        }
    }
}

/// Returns the name of a backup that starts now.
pub(super) fn dated_name() -> String {
    let time = times::iso(times::now()).replace(['-', ':'], "");
    let time = time.split(['.', 'Z']).next().unwrap_or_default();
    format!("{}{time}{}", DATED.0, DATED.1)
}

/// Whether a name has the form of [`dated_name`].
pub(super) fn is_dated(name: &str) -> bool {
    let is_number = |text: &str| text.bytes().all(|it| it.is_ascii_digit());
    let time = name
        .strip_prefix(DATED.0)
        .and_then(|it| it.strip_suffix(DATED.1)?.split_once('T'));
    time.is_some_and(|(day, clock)| {
        (day.len(), clock.len()) == (8, 6) && is_number(day) && is_number(clock)
    })
}

/// Deletes the dated backups in the directory of `newest`, except that one and the `keep - 1`
/// latest others.
pub(super) fn prune(newest: &Path, keep: usize) -> io::Result<()> {
    let mut others = Vec::new();
    for entry in fs::read_dir(newest.parent().unwrap_or(newest))? {
        let entry = entry?;
        if is_dated(&entry.file_name().to_string_lossy()) && entry.path() != newest {
            others.push(entry.path());
        }
    }
    others.sort();
    let excess = others.iter().rev().skip(keep.saturating_sub(1));
    excess.into_iter().try_for_each(fs::remove_file)
}
