//! Streams a problem package as a tar archive, so that memory use does not grow with the package.
//!
//! **Invariants**: a package yields the same bytes on any machine and at any time. The length is
//! known before the first byte. A file that shrinks during the transfer causes an error, never a
//! shorter archive. The receiver detects any other change through the hash.

use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

use judging::packages::{self, AllowedDeviations, PackageEntry, PackageEntryKind, PackageError};

/// A tar archive consists of blocks of this size.
const BLOCK: u64 = 512;
/// Two empty blocks end an archive.
const END: [u8; 1024] = [0; 1024];
/// Bytes per piece: large enough that system calls are negligible, and small enough for a thousand
/// connections.
pub(super) const CHUNK_BYTES: usize = 128 << 10;

/// A tar archive that is generated while it is read.
#[derive(Debug)]
pub struct PackageTar {
    members: std::vec::IntoIter<PackageEntry>,
    open: Option<Open>,
    length: u64,
    ended: bool,
}

/// The file that is being sent.
#[derive(Debug)]
struct Open {
    file: File,
    left: u64,
    padding: usize,
}

impl PackageTar {
    /// Lists the package in the directory `root`, with the `leniency` that it was loaded with.
    /// Blocks.
    ///
    /// # Errors
    /// [`PackageError`] when it cannot be listed.
    pub fn of(root: &Path, leniency: &AllowedDeviations) -> Result<Self, PackageError> {
        let members = packages::list_package_entries(root, leniency)?;
        let mut length = END.len() as u64;
        for member in &members {
            let header = header(member).map_err(|source| PackageError::Read {
                step: "pack",
                path: member.path.clone(),
                source,
            })?;
            length += header.len() as u64;
            if let PackageEntryKind::File { bytes, .. } = member.kind {
                length += bytes.next_multiple_of(BLOCK);
            }
        }
        Ok(Self {
            members: members.into_iter(),
            open: None,
            length,
            ended: false,
        })
    }

    /// Bytes of the whole archive.
    #[must_use]
    pub fn length(&self) -> u64 {
        self.length
    }

    /// The next piece; `None` after the last one. Blocks.
    ///
    /// # Errors
    /// When a file cannot be read, or is shorter than it was.
    pub fn next_chunk(&mut self) -> io::Result<Option<Vec<u8>>> {
        let mut piece = Vec::with_capacity(CHUNK_BYTES);
        while piece.len() < CHUNK_BYTES && !self.ended {
            match &mut self.open {
                Some(open) if open.left > 0 => open.read(&mut piece)?,
                Some(open) => {
                    piece.resize(piece.len() + open.padding, 0);
                    self.open = None;
                }
                None => self.next_member(&mut piece)?,
            }
        }
        Ok((!piece.is_empty()).then_some(piece))
    }

    fn next_member(&mut self, piece: &mut Vec<u8>) -> io::Result<()> {
        let Some(member) = self.members.next() else {
            piece.extend_from_slice(&END);
            self.ended = true;
            return Ok(());
        };
        piece.extend_from_slice(&header(&member)?);
        if let PackageEntryKind::File { real, bytes, .. } = &member.kind {
            let padding = bytes.next_multiple_of(BLOCK) - bytes;
            self.open = Some(Open {
                file: File::open(real)?,
                left: *bytes,
                padding: usize::try_from(padding).unwrap_or_default(),
            });
        }
        Ok(())
    }
}

impl Open {
    fn read(&mut self, piece: &mut Vec<u8>) -> io::Result<()> {
        let remaining = (CHUNK_BYTES - piece.len()) as u64;
        let read = (&mut self.file)
            .take(remaining.min(self.left))
            .read_to_end(piece)?;
        if read == 0 {
            let shorter = "a file of the package became shorter";
            return Err(io::Error::new(io::ErrorKind::UnexpectedEof, shorter));
        }
        self.left -= read as u64;
        Ok(())
    }
}

/// Builds a member's header, preceded by its long name if needed. It contains nothing that differs
/// between machines.
fn header(member: &PackageEntry) -> io::Result<Vec<u8>> {
    let mut header = tar::Header::new_gnu();
    header.set_mtime(0);
    header.set_uid(0);
    header.set_gid(0);
    match member.kind {
        PackageEntryKind::Directory => {
            header.set_entry_type(tar::EntryType::Directory);
            header.set_mode(0o755);
            header.set_size(0);
        }
        PackageEntryKind::File {
            bytes, executable, ..
        } => {
            header.set_entry_type(tar::EntryType::Regular);
            header.set_mode(if executable { 0o755 } else { 0o644 });
            header.set_size(bytes);
        }
    }
    let mut archive = tar::Builder::new(Vec::new());
    archive.append_data(&mut header, &member.path, io::empty())?;
    // Do not finish the archive here. The caller appends the content and the end marker.
    Ok(std::mem::take(archive.get_mut()))
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    fn package(dir: &Path) -> std::path::PathBuf {
        let root = dir.join("sum");
        let deep = root.join("data/secret").join("d".repeat(120));
        fs::create_dir_all(&deep).unwrap();
        fs::create_dir_all(root.join("submissions/accepted")).unwrap();
        fs::write(root.join("problem.yaml"), "name: Sum\n").unwrap();
        fs::write(deep.join("1.in"), vec![b'x'; 3 * CHUNK_BYTES + 7]).unwrap();
        fs::write(deep.join("1.ans"), vec![b'y'; 512]).unwrap();
        fs::write(deep.join("2.in"), "").unwrap();
        root
    }

    fn pack(root: &Path) -> Vec<u8> {
        let mut tar = PackageTar::of(root, &AllowedDeviations::default()).unwrap();
        let length = tar.length();
        let mut whole = Vec::new();
        while let Some(piece) = tar.next_chunk().unwrap() {
            assert!(piece.len() <= CHUNK_BYTES + 4096, "{}", piece.len());
            whole.extend(piece);
        }
        assert_eq!(whole.len() as u64, length);
        whole
    }

    #[test]
    fn packing_is_deterministic() {
        let one = tempfile::tempdir().unwrap();
        let other = tempfile::tempdir().unwrap();
        let first = pack(&package(one.path()));
        let second = package(other.path());
        let old = File::options()
            .write(true)
            .open(second.join("problem.yaml"))
            .unwrap();
        old.set_modified(std::time::UNIX_EPOCH).unwrap();
        assert!(first == pack(&second));
        let mut archive = tar::Archive::new(&first[..]);
        let names: Vec<String> = archive
            .entries()
            .unwrap()
            .map(|entry| {
                let entry = entry.unwrap();
                let path = entry.path().unwrap().display().to_string();
                format!("{} {}", path.replace(&"d".repeat(120), "d*"), entry.size())
            })
            .collect();
        assert_eq!(
            names,
            [
                "data 0",
                "data/secret 0",
                "data/secret/d* 0",
                "data/secret/d*/1.ans 512",
                "data/secret/d*/1.in 393223",
                "data/secret/d*/2.in 0",
                "problem.yaml 10",
                "submissions 0",
                "submissions/accepted 0",
            ]
        );
    }

    #[test]
    fn file_that_shrinks_during_packing_aborts_the_archive() {
        let dir = tempfile::tempdir().unwrap();
        let root = package(dir.path());
        let mut tar = PackageTar::of(&root, &AllowedDeviations::default()).unwrap();
        fs::write(root.join("problem.yaml"), "name\n").unwrap();
        let error = loop {
            match tar.next_chunk() {
                Ok(piece) => assert!(piece.is_some(), "it came to its end"),
                Err(error) => break error,
            }
        };
        assert_eq!(error.kind(), io::ErrorKind::UnexpectedEof);
    }
}
