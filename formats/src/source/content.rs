//! The bytes of a file of an imported problem, wherever they are.

use std::fs;
use std::io::{self, Read};
use std::path::PathBuf;
use std::sync::Arc;

use judging::packages::tree::File;

use super::archive::Member;

/// A file of the problem, a member of an archive in it, or bytes that an importer made. It is
/// cheap to clone. Only a [`super::ProblemDir`] can point it at a file.
#[derive(Clone, Debug)]
pub struct Content(Arc<Inner>);

#[derive(Debug)]
struct Inner {
    path: String,
    size: u64,
    origin: Origin,
}

#[derive(Debug)]
enum Origin {
    File(PathBuf),
    Bytes(Vec<u8>),
    Member(Member),
}

impl Content {
    /// Returns these bytes or this text.
    #[must_use]
    pub fn from_bytes(bytes: impl Into<Vec<u8>>) -> Self {
        let bytes = bytes.into();
        Self::new(String::new(), bytes.len() as u64, Origin::Bytes(bytes))
    }

    /// Returns an empty file.
    #[must_use]
    pub fn empty() -> Self {
        Self::from_bytes("")
    }

    pub(super) fn of_file(file: File) -> Self {
        let path = file.path.to_string_lossy().into_owned();
        Self::new(path, file.bytes, Origin::File(file.real))
    }

    pub(super) fn of_member(path: String, size: u64, member: Member) -> Self {
        Self::new(path, size, Origin::Member(member))
    }

    fn new(path: String, size: u64, origin: Origin) -> Self {
        Self(Arc::new(Inner { path, size, origin }))
    }

    /// Returns its path in the problem. It is empty for bytes that an importer made.
    #[must_use]
    pub fn path(&self) -> &str {
        &self.0.path
    }

    /// Returns its size in bytes.
    #[must_use]
    pub fn size(&self) -> u64 {
        self.0.size
    }

    /// Returns a key that all links and paths to one file or member share.
    #[must_use]
    pub fn canonical_path(&self) -> Option<PathBuf> {
        match &self.0.origin {
            Origin::File(real) => Some(real.clone()),
            Origin::Member(_) => Some(self.path().into()),
            Origin::Bytes(_) => None,
        }
    }

    /// Reads at most `max` bytes from its start, unchanged.
    pub fn read_prefix(&self, max: u64) -> io::Result<Vec<u8>> {
        let mut bytes = Vec::new();
        self.read_with(|from| from.take(max).read_to_end(&mut bytes))?;
        Ok(bytes)
    }

    /// Calls `read` with a reader of the bytes.
    pub(crate) fn read_with<T>(
        &self,
        read: impl FnOnce(&mut dyn Read) -> io::Result<T>,
    ) -> io::Result<T> {
        match &self.0.origin {
            Origin::File(real) => read(&mut fs::File::open(real)?),
            Origin::Bytes(bytes) => read(&mut bytes.as_slice()),
            Origin::Member(member) => member.read_with(self.size(), read),
        }
    }
}
