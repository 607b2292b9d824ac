//! Small files of the data directory that have a checksum in a second file, `NAME.checksum`.
//!
//! **Invariant**: a crash never leaves a checksum that does not match. It is removed before the
//! file is replaced, and a file without one counts as intact.

use std::fs::{self, File};
use std::io::{self, Write};
use std::path::{Path, PathBuf};

use judging::ids::ContentHash;

/// Replaces a file atomically and durably. Only its owner can read the new one.
///
/// # Errors
/// If the file system fails. The file has its old or its new content then.
pub fn write(path: &Path, content: &[u8]) -> io::Result<()> {
    let checksum = checksum_path(path);
    remove_if_present(&checksum)?;
    replace(path, content)?;
    replace(&checksum, line(content).as_bytes())
}

/// Removes a file and its checksum.
pub(crate) fn remove(path: &Path) -> io::Result<()> {
    remove_if_present(&checksum_path(path))?;
    remove_if_present(path)
}

/// Describes the damage if a file that has a checksum is missing or does not match it.
#[must_use]
pub fn describe_damage(path: &Path) -> Option<String> {
    let checksum = checksum_path(path);
    let expected = fs::read(&checksum).ok()?;
    let is_intact = fs::read(path).is_ok_and(|content| line(&content).as_bytes() == expected);
    // The server may have replaced both files between the two reads.
    let was_replaced = || fs::read(&checksum).ok() != Some(expected);
    (!is_intact && !was_replaced()).then(|| {
        format!(
            "{} is missing or was changed: restore it from a backup, or delete {} to accept it",
            path.display(),
            checksum.display()
        )
    })
}

/// Logs and counts [`describe_damage`]. Adds a checksum to a file that has none.
pub fn verify(path: &Path) {
    if let Some(damage) = describe_damage(path) {
        tracing::error!("{damage}");
        metrics::counter!("gavel_store_corruptions_total").increment(1);
    } else if !checksum_path(path).exists()
        && let Ok(content) = fs::read(path)
        && let Err(error) = replace(&checksum_path(path), line(&content).as_bytes())
    {
        tracing::warn!(file = %path.display(), %error, "failed to write a checksum");
    }
}

fn remove_if_present(path: &Path) -> io::Result<()> {
    match fs::remove_file(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        removed => removed,
    }
}

fn checksum_path(path: &Path) -> PathBuf {
    let mut path = path.as_os_str().to_owned();
    path.push(".checksum");
    path.into()
}

fn line(content: &[u8]) -> String {
    format!("{}\n", ContentHash::of(content))
}

fn replace(path: &Path, content: &[u8]) -> io::Result<()> {
    let path = std::path::absolute(path)?;
    let dir = path.parent().unwrap_or(&path);
    let mut file = tempfile::NamedTempFile::new_in(dir)?;
    file.write_all(content)?;
    file.as_file().sync_all()?;
    file.persist(&path)?;
    File::open(dir)?.sync_all()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn changed_or_missing_file_is_reported_until_its_checksum_is_deleted() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("key");
        assert_eq!(describe_damage(&path), None, "it never existed");
        write(&path, b"first").unwrap();
        write(&path, b"second").unwrap();
        assert_eq!(describe_damage(&path), None);
        fs::write(&path, b"secone").unwrap();
        verify(&path);
        assert!(describe_damage(&path).unwrap().contains("key.checksum"));
        fs::remove_file(checksum_path(&path)).unwrap();
        verify(&path);
        assert_eq!(describe_damage(&path), None);
        fs::remove_file(&path).unwrap();
        assert!(
            describe_damage(&path).is_some(),
            "verify has added a checksum"
        );
    }
}
