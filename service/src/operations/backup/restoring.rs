//! Restores a backup into an empty data directory.
//!
//! **Invariants**: nothing is written before the whole archive has matched its checksum. A restore
//! that fails leaves the directory empty. One that is killed leaves it marked, so that no server
//! starts on it and the next restore starts over.

use std::fs::{self, DirBuilder};
use std::io::{self, BufReader, Read};
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};

use actors::problems::SharedFiles;
use judging::ids::ContentHash;
use store::{DatabaseLoader, Progress, RestoreGuard, artifact_path};

use super::archive::{
    Archive, BUFFER_BYTES, CHECKSUM, MANIFEST, Manifest, NO_STORE, ROWS, refused, size_and_rewind,
};
use super::{BackupError, PACKAGES};

/// Far above the size of the entries with rows that a backup writes.
const MAX_ROWS_BYTES: u64 = 64 << 20;

/// Restores a backup into `data`. `finish` is called when all files are written and
/// before a server can use them.
pub fn restore(
    mut archive: Archive,
    data: &Path,
    progress: &dyn Progress,
    finish: impl FnOnce() -> io::Result<()>,
) -> Result<Manifest, BackupError> {
    let failed = unpacking(data);
    let manifest = archive.verify(progress)?;
    // The directory will hold password hashes and keys.
    let created = DirBuilder::new().recursive(true).mode(0o700).create(data);
    created.map_err(&failed)?;
    let restoring = RestoreGuard::begin(data)?;
    let restored = unpack(archive, &manifest, data, progress).and_then(|()| {
        finish()
            .and_then(|()| restoring.complete())
            .map_err(&failed)
    });
    if restored.is_err() {
        // If this fails too, the directory stays marked as incomplete.
        let _ = restoring.abort();
    }
    restored.map(|()| manifest)
}

fn unpacking(data: &Path) -> impl Fn(io::Error) -> BackupError + '_ {
    move |source| BackupError::Unpack {
        path: data.to_owned(),
        source,
    }
}

fn unpack(
    archive: Archive,
    manifest: &Manifest,
    data: &Path,
    progress: &dyn Progress,
) -> Result<(), BackupError> {
    let path = archive.path.as_path();
    let mut file = archive.content;
    let unreadable = BackupError::reading(path);
    let total = size_and_rewind(&mut file).map_err(&unreadable)?;
    let mut loader = DatabaseLoader::create(&data.join("store"))?;
    let mut archive = tar::Archive::new(BufReader::with_capacity(BUFFER_BYTES, file));
    let mut has_rows = false;
    let mut copies = Copies::default();
    for entry in archive.entries().map_err(&unreadable)? {
        let mut entry = entry.map_err(&unreadable)?;
        progress.report("Restoring", entry.raw_file_position(), Some(total));
        let name = entry.path().map_err(&unreadable)?.into_owned();
        let is_restored = if name.starts_with(ROWS) {
            let mut rows = Vec::new();
            let read = entry.by_ref().take(MAX_ROWS_BYTES).read_to_end(&mut rows);
            read.map_err(&unreadable)?;
            loader.add_exported_rows(&rows)?;
            has_rows = true;
            entry.size() <= MAX_ROWS_BYTES
        } else if name == Path::new(MANIFEST) || name == Path::new(CHECKSUM) {
            true
        } else {
            // This refuses paths and links that lead out of the directory.
            entry.unpack_in(data).map_err(unpacking(data))?
        };
        if !is_restored {
            return Err(BackupError::Archive {
                path: path.to_owned(),
                reason: format!("its entry {name:?} is not valid"),
            });
        }
        if let Some(hash) = artifact_of(&name) {
            move_to_shard(data, &name, &hash).map_err(unpacking(data))?;
        }
        if !manifest.hard_links && name.starts_with(PACKAGES) {
            copies.merge(data, &name).map_err(unpacking(data))?;
        }
    }
    if !has_rows {
        return Err(refused(path, NO_STORE));
    }
    progress.report("Opening the restored store", 0, None);
    loader.mark_restored(supervision::clock::wall_now())?;
    Ok(loader.finish()?)
}

/// The restored files of one problem, from an archive that has a copy for each version.
#[derive(Default)]
struct Copies {
    problem: PathBuf,
    files: SharedFiles,
}

impl Copies {
    /// Makes a restored entry a link to an equal one of the same problem.
    fn merge(&mut self, data: &Path, entry: &Path) -> io::Result<()> {
        let problem: PathBuf = entry.components().take(2).collect();
        if problem != self.problem {
            (self.problem, self.files) = (problem, SharedFiles::default());
        }
        let path = data.join(entry);
        let file = path.symlink_metadata()?;
        if !self.files.link_duplicate(&path, &file, data) {
            self.files.register(&path, &file);
        }
        Ok(())
    }
}

fn artifact_of(entry: &Path) -> Option<ContentHash> {
    entry.strip_prefix("artifacts").ok()?.to_str()?.parse().ok()
}

fn move_to_shard(data: &Path, entry: &Path, hash: &ContentHash) -> io::Result<()> {
    let target = artifact_path(data, hash);
    let shard = target.parent().unwrap_or(data);
    if shard.is_symlink() {
        return Err(io::Error::other(
            "the archive has a link among its artifacts",
        ));
    }
    fs::create_dir_all(shard)?;
    fs::rename(data.join(entry), &target)
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::MetadataExt;

    use super::super::archive::Writer;
    use super::*;

    #[test]
    fn identical_files_in_an_old_archive_are_hard_linked_within_a_problem() {
        let manifest = br#"{"format":1,"version":"","createdAt":"","problems":[],"contests":[]}"#;
        let names = ["packages/a/1/in", "packages/a/2/in", "packages/b/1/in"];
        let data = tempfile::tempdir().unwrap();
        let mut bytes = Vec::new();
        let mut writer = Writer::new(&mut bytes, &(), 1);
        writer.add(MANIFEST, manifest).unwrap();
        writer.add("rows/1", b"").unwrap();
        for name in names {
            writer.add(name, b"1 2").unwrap();
        }
        writer.finish().unwrap();
        let archive = Archive::new("old.tar".into(), io::Cursor::new(bytes));
        restore(archive, data.path(), &(), || Ok(())).unwrap();
        let links = names.map(|it| data.path().join(it).metadata().unwrap().nlink());
        assert_eq!(links, [2, 2, 1]);
    }
}
